//! What servers that run raft-rs say to each other.

use std::fmt;

use protobuf::Message as _;
use raft::eraftpb::{self, Entry};
use rehearsal::prelude::*;
use rehearsal::sim::simulation::Digest;

/// A message of the library, or of a server to itself.
#[derive(Clone)]
pub enum Message {
    /// The library's.
    Raft(eraftpb::Message),
    /// The disk has what a `Ready` wanted to be written, and all that came before it.
    Persisted {
        /// Its number.
        ready: u64,
    },
}

impl Kinds for Message {
    /// The library's have the names that they have there, in its order.
    const KINDS: &'static [&'static str] = &[
        "Request",
        "Response",
        "Redirect",
        "Persisted",
        "MsgHup",
        "MsgBeat",
        "MsgPropose",
        "MsgAppend",
        "MsgAppendResponse",
        "MsgRequestVote",
        "MsgRequestVoteResponse",
        "MsgSnapshot",
        "MsgHeartbeat",
        "MsgHeartbeatResponse",
        "MsgUnreachable",
        "MsgSnapStatus",
        "MsgCheckQuorum",
        "MsgTransferLeader",
        "MsgTimeoutNow",
        "MsgReadIndex",
        "MsgReadIndexResp",
        "MsgRequestPreVote",
        "MsgRequestPreVoteResponse",
    ];
    fn kind(&self) -> usize {
        match self {
            Message::Persisted { .. } => 3,
            Message::Raft(message) => 4 + message.get_msg_type() as usize,
        }
    }
}

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        match self {
            Message::Raft(message) => message.compute_size(),
            Message::Persisted { .. } => 0,
        }
    }
    fn digest(&self, digest: &mut Digest) {
        match self {
            Message::Raft(message) => {
                let bytes = message.write_to_bytes().expect("every field is there");
                digest.bytes(&bytes);
            }
            Message::Persisted { ready } => digest.word(*ready),
        }
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Raft(message) => {
                let eraftpb::Message { term, log_term, index, commit, reject, .. } = message;
                write!(f, "{} term={term} {index}@{log_term}", Self::KINDS[self.kind()])?;
                if *commit > 0 {
                    write!(f, " commit={commit}")?;
                }
                if *reject {
                    f.write_str(" reject")?;
                }
                if !message.entries.is_empty() {
                    f.write_str(" ")?;
                    list(&message.entries, f)?;
                }
                Ok(())
            }
            Message::Persisted { ready } => write!(f, "Persisted {ready}"),
        }
    }
}

/// Entries, by index and term.
pub(super) fn list(entries: &[Entry], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match entries {
        [] => Ok(()),
        [one] => write!(f, "entry {}@{}", one.index, one.term),
        [first, .., last] => {
            write!(f, "entries {}@{} to {}@{}", first.index, first.term, last.index, last.term)
        }
    }
}
