//! Messages, timers, disk records and events.

use rehearsal_protocols_common::events::consensus;
use rehearsal_protocols_common::swim;
use rehearsal_protocols_consensus::raft;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::time::LocalTime;

use super::state::{Lock, Request, Response, SessionId, State};

pub(super) type RaftMessage = raft::Message<State>;
/// An app's incarnation and a sequence number.
pub(super) type HttpId = (u64, u64);

#[derive(Clone, Debug)]
pub(crate) enum Message {
    /// Replication between servers, and the agents' RPCs.
    Raft(RaftMessage),
    Serf(swim::Message),
    Http(HttpId, Request),
    HttpResponse(HttpId, Response),
    Check,
    CheckPassed,
    ServiceCall(u64),
    ServiceResponse(u64),
    Write(Lock),
}
kinds!(Message {
    in Raft(RaftMessage),
    Serf, Http, HttpResponse, Check, CheckPassed, ServiceCall, ServiceResponse, Write,
});

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        match self {
            Message::Raft(message) => message.size(),
            Message::Serf(message) => message.size(),
            _ => 64,
        }
    }

    fn is_datagram(&self) -> bool {
        matches!(self, Message::Serf(_))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Raft(raft::Timer),
    Serf(swim::Timer),
    ContactCheck,
    SessionTtl(SessionId),
    RpcRetry(u32),
    Check(NodeId),
    CheckTimeout(NodeId),
    AntiEntropy,
    Lookup,
    CallTimeout(u64),
    LockRequest,
    Renew,
    Write,
    Leave,
    Autopilot,
}
kinds!(Timer {
    in Raft(raft::Timer),
    Serf, ContactCheck, SessionTtl, RpcRetry, Check, CheckTimeout, AntiEntropy, Lookup, CallTimeout,
    LockRequest, Renew, Write, Leave, Autopilot,
});

#[derive(Clone, Debug)]
pub(crate) enum Record {
    Raft(raft::Record<State>),
    LockIndex(u64),
}

impl From<raft::Record<State>> for Record {
    fn from(record: raft::Record<State>) -> Record {
        Record::Raft(record)
    }
}

#[derive(Debug)]
pub(crate) enum Event {
    Raft(consensus::Event),
    /// This agent's Serf has declared a member dead.
    MemberFailed(#[expect(dead_code, reason = "shown in traces")] NodeId),
    CheckPassed(NodeId),
    Discovered(NodeId),
    LeaderEstablished {
        term: u64,
    },
    SessionRenewed {
        id: SessionId,
        term: u64,
    },
    SessionExpired {
        id: SessionId,
        term: u64,
    },
    /// A server has applied an invalidation of the holder's session, at this time on its clock.
    LockRevoked(LocalTime),
    /// The leader has passed an acquire request to Raft.
    AcquireProposed(LocalTime),
    LockAcquired(SessionId, Lock),
    /// The store has accepted a write from the holder that acquired the lock at this modify index.
    Written(u64),
    /// This agent's Serf has received a member's announcement that it leaves.
    MemberLeft(#[expect(dead_code, reason = "shown in traces")] NodeId),
}
kinds!(Event {
    in Raft(consensus::Event),
    MemberFailed, CheckPassed, Discovered, LeaderEstablished, SessionRenewed, SessionExpired,
    LockRevoked, AcquireProposed, LockAcquired, Written, MemberLeft,
});

impl From<consensus::Event> for Event {
    fn from(event: consensus::Event) -> Event {
        Event::Raft(event)
    }
}
