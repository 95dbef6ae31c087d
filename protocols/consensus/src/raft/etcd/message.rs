//! The messages and timers that etcd adds to Raft's.

use std::fmt;

use rehearsal_protocols_common::events::consensus::Voter;
use rehearsal_protocols_common::kv::KeyValue;
use rehearsal_protocols_common::session::{Request, Session};
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, Kinds, NodeId};
use rehearsal_sim::simulation::Digest;

use super::RaftMessage;
use crate::raft;

#[derive(Clone)]
pub(super) enum Message {
    Raft(RaftMessage),
    /// A write that a follower forwards (`MsgProp`).
    Proposal(Request<KeyValue>),
    /// Asks the leader for an index that covers all acknowledged writes.
    ReadIndex {
        member: NodeId,
        id: u64,
    },
    ReadIndexReply {
        id: u64,
        index: u64,
    },
    /// The index in etcd's heartbeat: committed, and acknowledged by the receiver. It is sent only
    /// to a follower that seems to have lost entries.
    CommitTo {
        index: u64,
    },
    /// Opens the link to a peer, or keeps it alive.
    LinkHeartbeat,
    /// The receiver is not a member at this log index.
    Removed {
        index: u64,
    },
    /// Opens a gRPC connection. A member that serves clients returns it.
    Hello,
    /// The member accepts no further requests. The client acknowledges this by returning it.
    GoAway,
    /// The client's deadline has passed.
    Cancel(Request<KeyValue>),
    Error {
        session: Session,
        serial: u64,
        error: Error,
    },
}

kinds!(Message { in Raft(RaftMessage), Proposal, ReadIndex, ReadIndexReply, CommitTo, LinkHeartbeat, Removed, Hello, GoAway, Cancel, Error });

/// Why a member fails a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Error {
    TimedOut,
    /// A write timed out while it waited for a leader. Unlike 3.4, 3.7 reports this with the gRPC
    /// code `DeadlineExceeded`, which the client retries.
    NeverProposed,
    LeaderChanged,
    ProposalDropped,
}

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        match self {
            Message::Raft(inner) => inner.size(),
            Message::Proposal(request) => 48 + request.size(),
            _ => 48,
        }
    }

    fn value_count(&self) -> u64 {
        match self {
            Message::Raft(inner) => inner.value_count(),
            Message::Proposal(request) => KeyValue::values_in_operation(&request.operation),
            _ => 0,
        }
    }

    fn digest(&self, digest: &mut Digest) {
        match self {
            Message::Raft(inner) => inner.digest(digest),
            Message::Proposal(request) | Message::Cancel(request) => digest.word(request.digest()),
            Message::ReadIndex { id, .. } => digest.word(*id),
            Message::ReadIndexReply { index, .. }
            | Message::CommitTo { index }
            | Message::Removed { index } => digest.word(*index),
            Message::Error { error, .. } => digest.word(*error as u64),
            Message::LinkHeartbeat | Message::Hello | Message::GoAway => {}
        }
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = Message::KINDS[self.kind()];
        match self {
            Message::Raft(inner) => inner.fmt(f),
            Message::Proposal(request) | Message::Cancel(request) => {
                write!(f, "{kind} {request:?}")
            }
            Message::ReadIndex { member, id } => write!(f, "{kind} {id} of {}", Voter(*member)),
            Message::ReadIndexReply { id, index } => write!(f, "{kind} {id} index={index}"),
            Message::CommitTo { index } | Message::Removed { index } => {
                write!(f, "{kind} index={index}")
            }
            Message::Error { session, serial, error } => {
                write!(f, "{kind} {session:?}#{serial} {error:?}")
            }
            Message::LinkHeartbeat | Message::Hello | Message::GoAway => f.write_str(kind),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Timer {
    Raft(raft::Timer),
    /// The leader's latest entries are durable.
    Synced,
    /// A member's oldest write times out.
    WriteTimeout,
    ReadIndexRetry,
    /// A member's next heartbeat or connection attempt to a peer.
    Link(NodeId),
    /// A phase of the shutdown times out.
    Shutdown,
    /// A client's connection attempt times out, or its backoff ends.
    Connect(NodeId),
    /// The deadline of the operation in a client's session.
    Deadline(u32),
}

kinds!(Timer { in Raft(raft::Timer), Synced, WriteTimeout, ReadIndexRetry, Link, Shutdown, Connect, Deadline });

impl fmt::Debug for Timer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = Timer::KINDS[self.kind()];
        match self {
            Timer::Raft(inner) => inner.fmt(f),
            Timer::Link(peer) | Timer::Connect(peer) => write!(f, "{kind}({})", Voter(*peer)),
            Timer::Deadline(slot) => write!(f, "{kind}({slot})"),
            _ => f.write_str(kind),
        }
    }
}
