//! Messages, timers, log records and events.

use std::fmt;
use std::sync::Arc;

use rehearsal_protocols_common::events::consensus;
use rehearsal_protocols_common::kv::KeyValue;
use rehearsal_protocols_consensus::raft;
use rehearsal_sim::check::transactions::MicroOp;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::time::LocalTime;

use super::config::Mode;
use super::saga::Progress;
use super::service::{Txn, TxnId};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Decision {
    Abort,
    Commit,
}

impl Decision {
    pub(super) fn message(self, id: TxnId) -> Message {
        match self {
            Decision::Abort => Message::Abort(id),
            Decision::Commit => Message::Commit(id),
        }
    }

    pub(super) fn outcome(self) -> &'static str {
        match self {
            Decision::Abort => "aborted",
            Decision::Commit => "committed",
        }
    }
}

/// A decision, and the accesses with the values read. A coordinator does not log those values.
pub(super) type TxnResult = (Decision, Arc<[MicroOp]>);

/// A ballot number, which orders the attempts to finish a three-phase commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ballot(pub(super) u32, pub(super) Option<NodeId>);

impl Ballot {
    pub(super) const COORDINATOR: Ballot = Ballot(0, None);
}

#[derive(Clone, Debug)]
pub(crate) enum Message {
    Raft(raft::Message<KeyValue>),
    Begin(TxnId),
    Begun {
        id: TxnId,
        epoch: u64,
    },
    Submit(Arc<Txn>),
    Result(TxnId, TxnResult),
    Prepare(Arc<Txn>),
    Yes(TxnId, MicroOp),
    No(TxnId),
    Commit(TxnId),
    Abort(TxnId),
    /// Confirms a commit or a compensation.
    Ack(TxnId),
    /// Asks for the decision.
    Query(Arc<Txn>),
    PreCommit(TxnId, Ballot),
    PreAbort(TxnId, Ballot),
    PreAck(TxnId, Ballot),
    StateRequest {
        id: TxnId,
        ballot: Ballot,
        has_restarted: bool,
    },
    State(TxnId, Ballot, Option<(Ballot, Decision)>),
    Step(Arc<Txn>),
    Compensate(Arc<Txn>),
}
kinds!(Message {
    in Raft(raft::Message<KeyValue>), Begin, Begun, Submit, Result, Prepare, Yes, No, Commit, Abort,
    Ack, Query, PreCommit, PreAbort, PreAck, StateRequest, State, Step, Compensate
});

impl protocol::Message for Message {
    fn fmt_message(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Raft(message) => message.fmt_message(f),
            Message::Result(id, (decision, _)) => write!(f, "Result {id:?} {}", decision.outcome()),
            Message::Yes(id, MicroOp::ReadList { values: Some(values), .. }) => {
                write!(f, "Yes {id:?} read {values:?}")
            }
            Message::Yes(id, _) => write!(f, "Yes({id:?})"),
            _ => fmt::Debug::fmt(self, f),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Raft(raft::Timer),
    Resend(TxnId),
    Timeout(TxnId),
    LockWait(TxnId),
    /// The coordinator's commit record is durable.
    Synced(TxnId),
}
kinds!(Timer { in Raft(raft::Timer), Resend, Timeout, LockWait, Synced });

#[derive(Clone, Debug)]
pub(crate) enum Record {
    // Records of coordinators.
    Raft(raft::Record<KeyValue>),
    Commit(Arc<Txn>),
    End(TxnId),
    Saga(Arc<Txn>, Progress),
    // Records of participants.
    Prepared(Arc<Txn>, LocalTime),
    Promised(TxnId, Ballot),
    Accepted(TxnId, Ballot, Decision),
    Decided(TxnId, Decision),
    Applied(Arc<Txn>),
    Compensated(Arc<Txn>),
}

impl From<raft::Record<KeyValue>> for Record {
    fn from(record: raft::Record<KeyValue>) -> Record {
        Record::Raft(record)
    }
}

#[derive(Debug)]
pub(crate) enum Event {
    Raft(#[expect(dead_code, reason = "only traces show it")] consensus::Event),
    Submitted(Arc<Txn>, Mode),
    /// The client received the result.
    Finished(TxnId, TxnResult),
    VotedYes(TxnId),
    /// A participant's timer fired while it was in doubt.
    Blocked,
    Decided(TxnId, Decision),
    Acknowledged(TxnId),
    Applied(TxnId),
    Compensated(TxnId),
    SagaEnded(TxnId, Decision),
    /// What a participant found in its log, in ascending order.
    Recovered {
        prepared: Vec<TxnId>,
        committed: Vec<TxnId>,
    },
}
kinds!(Event {
    Raft,
    Submitted,
    Finished,
    VotedYes,
    Blocked,
    Decided,
    Acknowledged,
    Applied,
    Compensated,
    SagaEnded,
    Recovered
});

impl From<consensus::Event> for Event {
    fn from(event: consensus::Event) -> Event {
        Event::Raft(event)
    }
}
