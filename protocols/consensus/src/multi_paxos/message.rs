//! The messages of Multi-Paxos: both phases, snapshot transfer and client requests.

use std::fmt;
use std::sync::Arc;

use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::events::consensus::Voter;
use rehearsal_protocols_common::session::{Request, Session};
use rehearsal_protocols_common::state_machine::{Machine, ReplyOf};
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::service::Service;
use rehearsal_sim::simulation::Digest;

use super::log::{Proposal, Snapshot, Values};

/// The accepted proposals that an acceptor reports in a promise, each with its slot.
pub type Reports<M> = Arc<[(u64, Proposal<M>)]>;

/// A Multi-Paxos message.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Message<M: Machine> {
    /// Phase 1a: a candidate requests a promise that covers all slots.
    Prepare {
        /// The candidate's ballot.
        ballot: Ballot,
        /// The first slot whose chosen value the candidate does not know.
        first: u64,
    },
    /// Phase 1b: an acceptor promises to reject lower ballots, and reports what it has accepted.
    Promise {
        /// The promised ballot.
        ballot: Ballot,
        /// The proposals accepted in the `first` slot of the `Prepare` and in later slots.
        accepted: Reports<M>,
        /// The acceptor's snapshot, if it covers any of the requested slots.
        snapshot: Option<Arc<Snapshot<M>>>,
    },
    /// Rejects a `Prepare`, `Accept` or `Install` because the acceptor has promised a higher
    /// ballot.
    Reject {
        /// The rejected ballot.
        ballot: Ballot,
        /// The ballot that the acceptor has promised.
        promised: Ballot,
    },
    /// Phase 2a: the leader proposes values for consecutive slots. Without values, it is a
    /// heartbeat.
    Accept {
        /// The leader's ballot.
        ballot: Ballot,
        /// The slot of the first value.
        first: u64,
        /// The proposed values.
        values: Values<M>,
        /// The leader's commit index: all slots up to this one are chosen.
        commit: u64,
    },
    /// Phase 2b: an acceptor has durably accepted consecutive slots. A leader also sends this to
    /// itself when its own acceptance is durable.
    Accepted {
        /// The ballot of the `Accept`.
        ballot: Ballot,
        /// The first accepted slot.
        first: u64,
        /// The number of accepted slots.
        count: u64,
        /// The acceptor's commit index: it has learned all slots up to this one.
        commit: u64,
    },
    /// Sends the leader's snapshot to a follower that needs slots which the leader has compacted.
    Install {
        /// The leader's ballot.
        ballot: Ballot,
        /// The snapshot.
        snapshot: Arc<Snapshot<M>>,
    },
    /// A client request, or a retry of one.
    Request(Request<M>),
    /// The result of a client request.
    Response {
        /// The client's session.
        session: Session,
        /// The operation's sequence number in its session.
        serial: u64,
        /// The state machine's output.
        reply: ReplyOf<M>,
    },
    /// Rejects a client request because the server is not the leader.
    Redirect {
        /// The client's session.
        session: Session,
        /// The operation's sequence number in its session.
        serial: u64,
        /// The current leader, if the server knows it.
        leader: Option<NodeId>,
    },
}

kinds!(Message<M: Machine> {
    Prepare,
    Promise,
    Reject,
    Accept,
    Accepted,
    Install,
    Request,
    Response,
    Redirect,
});

/// The modelled size of a snapshot, in bytes per client session.
const SESSION_SIZE: usize = 64;

impl<M: Machine> protocol::Message for Message<M> {
    /// Models a 48-byte header plus the payload. Each value adds 16 bytes in an `Accept` and 24 in
    /// a `Promise`.
    fn size(&self) -> u32 {
        let snapshot = |snapshot: &Snapshot<M>| {
            u32::try_from(snapshot.replica.sessions() * SESSION_SIZE).unwrap_or(u32::MAX)
        };
        let body = match self {
            Message::Promise { accepted, snapshot: base, .. } => {
                let values: u32 = accepted.iter().map(|(_, one)| 24 + one.value.size()).sum();
                values.saturating_add(base.as_deref().map_or(0, snapshot))
            }
            Message::Accept { values, .. } => {
                values.as_slice().iter().map(|value| 16 + value.size()).sum()
            }
            Message::Install { snapshot: base, .. } => snapshot(base),
            Message::Request(request) => request.size(),
            _ => 0,
        };
        body.saturating_add(48)
    }

    fn value_count(&self) -> u64 {
        let stored = |snapshot: &Snapshot<M>| snapshot.replica.machine().stored_values();
        match self {
            Message::Promise { accepted, snapshot, .. } => {
                let values = accepted.iter().map(|(_, proposal)| proposal.value.value_count());
                values.chain(snapshot.as_deref().map(stored)).sum()
            }
            Message::Accept { values, .. } => {
                values.as_slice().iter().map(|value| value.value_count()).sum()
            }
            Message::Install { snapshot, .. } => stored(snapshot),
            Message::Request(request) => M::values_in_operation(&request.operation),
            Message::Response { reply, .. } => M::values_in_reply(reply),
            _ => 0,
        }
    }

    fn digest(&self, digest: &mut Digest) {
        let mut words = |words: &[u64]| words.iter().for_each(|word| digest.word(*word));
        match self {
            Message::Prepare { ballot, first } => {
                words(&ballot.digest_fields());
                words(&[*first]);
            }
            Message::Promise { ballot, accepted, snapshot } => {
                words(&ballot.digest_fields());
                for (slot, proposal) in accepted.iter() {
                    words(&[*slot, proposal.value.digest()]);
                    words(&proposal.ballot.digest_fields());
                }
                words(&[snapshot.as_ref().map_or(0, |snapshot| snapshot.slot)]);
            }
            Message::Reject { ballot, promised } => {
                words(&ballot.digest_fields());
                words(&promised.digest_fields());
            }
            Message::Accept { ballot, first, values, commit } => {
                words(&ballot.digest_fields());
                words(&[*first, *commit]);
                values.as_slice().iter().for_each(|value| words(&[value.digest()]));
            }
            Message::Accepted { ballot, first, count, commit } => {
                words(&ballot.digest_fields());
                words(&[*first, *count, *commit]);
            }
            Message::Install { ballot, snapshot } => {
                words(&ballot.digest_fields());
                words(&[snapshot.slot, snapshot.prefix]);
            }
            Message::Request(request) => words(&[request.digest()]),
            Message::Response { session, serial, reply } => {
                words(&session.digest_fields());
                words(&[*serial]);
                M::Service::digest(reply, digest);
            }
            Message::Redirect { session, serial, leader } => {
                words(&session.digest_fields());
                words(&[*serial, leader.map_or(u64::MAX, |leader| u64::from(leader.0))]);
            }
        }
    }
}

/// Formats a message for traces: `Accept 2.n1 5 [put(k1, 7), noop] commit=4`.
impl<M: Machine> fmt::Debug for Message<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Prepare { ballot, first } => write!(f, "Prepare {ballot:?} from={first}"),
            Message::Promise { ballot, accepted, snapshot } => {
                write!(f, "Promise {ballot:?} accepted=[")?;
                let shown = accepted
                    .iter()
                    .take(SHOWN)
                    .map(|(slot, one)| format!("{slot}@{:?} {:?}", one.ballot, one.value));
                write_list(f, shown, accepted.len())?;
                match snapshot {
                    Some(snapshot) => write!(f, "] snapshot={}", snapshot.slot),
                    None => write!(f, "]"),
                }
            }
            Message::Reject { ballot, promised } => {
                write!(f, "Reject {ballot:?} promised={promised:?}")
            }
            Message::Accept { ballot, first, values, commit } if values.is_empty() => {
                let _ = first;
                write!(f, "Accept {ballot:?} [] commit={commit}")
            }
            Message::Accept { ballot, first, values, commit } => {
                write!(f, "Accept {ballot:?} {first} [")?;
                let shown = values.as_slice().iter().take(SHOWN).map(|value| format!("{value:?}"));
                write_list(f, shown, values.as_slice().len())?;
                write!(f, "] commit={commit}")
            }
            Message::Accepted { ballot, count: 0, commit, .. } => {
                write!(f, "Accepted {ballot:?} nothing commit={commit}")
            }
            Message::Accepted { ballot, first, count: 1, commit } => {
                write!(f, "Accepted {ballot:?} {first} commit={commit}")
            }
            Message::Accepted { ballot, first, count, commit } => {
                write!(f, "Accepted {ballot:?} {first}..{} commit={commit}", first + count - 1)
            }
            Message::Install { ballot, snapshot } => {
                write!(f, "Install {ballot:?} snapshot={}", snapshot.slot)
            }
            Message::Request(Request { session, serial, operation }) => {
                write!(f, "Request {session:?}#{serial} {operation:?}")
            }
            Message::Response { session, serial, reply } => {
                write!(f, "Response {session:?}#{serial} {reply:?}")
            }
            Message::Redirect { session, serial, leader: Some(leader) } => {
                write!(f, "Redirect {session:?}#{serial} to {}", Voter(*leader))
            }
            Message::Redirect { session, serial, leader: None } => {
                write!(f, "Redirect {session:?}#{serial} to nobody")
            }
        }
    }
}

/// The number of list items that a formatted message shows.
const SHOWN: usize = 2;

/// Writes the `shown` items of a list of `len` items, and the number of omitted ones.
fn write_list(
    f: &mut fmt::Formatter<'_>,
    shown: impl Iterator<Item = String>,
    len: usize,
) -> fmt::Result {
    f.write_str(&shown.collect::<Vec<_>>().join(", "))?;
    match len.saturating_sub(SHOWN) {
        0 => Ok(()),
        more => write!(f, ", {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::super::log::Value;
    use super::*;
    use rehearsal_protocols_common::kv::{KeyValue, Operation};

    type Message = super::Message<KeyValue>;

    #[test]
    fn messages_have_a_compact_trace_format() {
        let ballot = Ballot { round: 2, node: NodeId(0) };
        let session = Session { client: NodeId(5), incarnation: 0, slot: 2 };
        let operation = Operation::Put { key: 1, token: 7 };
        let put = Value::Request(Request { session, serial: 9, operation });
        let one = Proposal { ballot, value: put.clone() };
        let many = |count| Values::of(vec![put.clone(); count]);
        let printed = [
            Message::Prepare { ballot, first: 3 },
            Message::Promise { ballot, accepted: vec![(3, one)].into(), snapshot: None },
            Message::Reject { ballot, promised: ballot },
            Message::Accept { ballot, first: 5, values: many(0), commit: 4 },
            Message::Accept { ballot, first: 5, values: many(3), commit: 4 },
            Message::Accepted { ballot, first: 5, count: 3, commit: 4 },
            Message::Accepted { ballot, first: 5, count: 1, commit: 4 },
        ]
        .map(|message| format!("{message:?}").replace("NodeId(0)", "n1"));
        let expected = [
            "Prepare 2.n1 from=3",
            "Promise 2.n1 accepted=[3@2.n1 put(k1, 7)]",
            "Reject 2.n1 promised=2.n1",
            "Accept 2.n1 [] commit=4",
            "Accept 2.n1 5 [put(k1, 7), put(k1, 7), 1 more] commit=4",
            "Accepted 2.n1 5..7 commit=4",
            "Accepted 2.n1 5 commit=4",
        ];
        assert_eq!(printed, expected);
    }

    #[test]
    fn messages_stay_small() {
        assert!(size_of::<Message>() <= 64, "{} bytes", size_of::<Message>());
    }
}
