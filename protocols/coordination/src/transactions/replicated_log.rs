//! The decision log on Raft: a write-once key for each transaction.
//!
//! Only the leader that collected the votes proposes a commit. A later leader proposes an abort and
//! reads the key. The first proposal in the log wins, so a deposed leader cannot contradict it.

use rehearsal_protocols_common::kv::{KeyValue, Operation, Reply};
use rehearsal_protocols_common::session::Session;
use rehearsal_protocols_consensus::raft;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::protocol::{Boot, Input, NodeId, NodeStatus, Protocol, RecoveredRecord};

use super::message::{Decision, Record};
use super::service::TxnId;
use super::{Fx, Role};

pub(super) type Raft = raft::Raft<KeyValue>;

// The serial numbers of the Raft requests for one transaction. A commit or abort also writes its
// serial number as the key's value, which records the decision.
const COMMIT: u64 = 1;
const ABORT: u64 = 2;
const READ: u64 = 3;

#[derive(Debug)]
pub(super) struct ReplicatedLog(Box<Raft>);

fn with_raft<R>(fx: &mut Fx<'_>, code: impl FnOnce(&mut Effects<'_, Raft>) -> R) -> R {
    let role =
        |role| if role == Role::Coordinator { raft::Role::Server } else { raft::Role::Client };
    let config = raft::Config { check_quorum: true, ..raft::Config::default() };
    fx.nest(&config, role, code).0
}

impl ReplicatedLog {
    pub(super) fn new(disk: &[RecoveredRecord<Record>], fx: &mut Fx<'_>) -> ReplicatedLog {
        let disk = Vec::from_iter(disk.iter().map(|record| match record {
            RecoveredRecord::Intact(Record::Raft(record)) => {
                RecoveredRecord::Intact(record.clone())
            }
            RecoveredRecord::Torn => RecoveredRecord::Torn,
            _ => RecoveredRecord::Damaged,
        }));
        let boot = Boot { role: raft::Role::Server, disk: &disk };
        ReplicatedLog(Box::new(with_raft(fx, |fx| Raft::boot(boot, fx))))
    }

    pub(super) fn status(&self) -> NodeStatus {
        self.0.standing()
    }

    /// The decision with the highest transaction ID that this replica has applied.
    pub(super) fn latest_decision(&self) -> Option<(TxnId, Decision)> {
        let Raft::Server(server) = &*self.0 else { return None };
        let (key, value) = server.machine().values().next_back()?;
        let decision = if value.tokens() == [COMMIT] { Decision::Commit } else { Decision::Abort };
        Some((TxnId(key.try_into().ok()?), decision))
    }

    pub(super) fn step(&mut self, input: Input<Raft>, fx: &mut Fx<'_>) {
        with_raft(fx, |fx| self.0.step(input, fx));
    }

    pub(super) fn propose(&mut self, id: TxnId, decision: Decision, fx: &mut Fx<'_>) {
        let session = Session { client: fx.me(), incarnation: fx.incarnation(), slot: id.0 };
        let key = id.0.into();
        let serials: &[u64] = if decision == Decision::Commit { &[COMMIT] } else { &[ABORT, READ] };
        for &serial in serials {
            let operation = match serial {
                READ => Operation::Get { key },
                token => Operation::Cas { key, expected: None, token },
            };
            let body = raft::Message::Request { session, serial, operation };
            self.step(Input::Message { from: fx.me(), body }, fx);
        }
    }

    /// Handles a Raft message, and returns the decision if it answers a proposal.
    pub(super) fn receive(
        &mut self,
        from: NodeId,
        body: raft::Message<KeyValue>,
        fx: &mut Fx<'_>,
    ) -> Option<(TxnId, Decision)> {
        let raft::Message::Response { session, serial, reply } = body else {
            self.step(Input::Message { from, body }, fx);
            return None;
        };
        let is_commit = match reply {
            Reply::Value(value) => value.tokens() == [COMMIT],
            _ if serial == COMMIT => reply == Reply::Done,
            _ => return None,
        };
        Some((TxnId(session.slot), if is_commit { Decision::Commit } else { Decision::Abort }))
    }
}
