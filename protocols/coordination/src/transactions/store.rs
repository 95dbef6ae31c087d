//! A participant's durable state: the result of replaying its log.

use std::sync::Arc;

use rehearsal_sim::check::transactions::MicroOp;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::LocalTime;

use super::Fx;
use super::message::{Decision, Record};
use super::service::{Txn, TxnId, row};
use super::termination::Termination;

/// A transaction in doubt.
#[derive(Debug)]
pub(super) struct Prepared {
    pub(super) txn: Arc<Txn>,
    pub(super) since: LocalTime,
    /// The locked row. The lock is exclusive for a write and shared for a read.
    pub(super) lock: Option<u64>,
    pub(super) termination: Termination,
}

#[derive(Debug, Default)]
pub(super) struct Store {
    lists: SortedMap<u64, Vec<u64>>,
    pub(super) prepared: SortedMap<TxnId, Prepared>,
    /// Indexed by transaction ID. A saga's step counts as committed until it is compensated.
    decisions: Vec<Option<Decision>>,
}

impl Store {
    pub(super) fn log(&mut self, record: Record, fx: &mut Fx<'_>) {
        fx.append(record.clone());
        self.apply(record, fx.me());
    }

    pub(super) fn apply(&mut self, record: Record, me: NodeId) {
        match record {
            Record::Prepared(txn, since) => {
                let (lock, termination) = (Some(row(txn.access(me))), Termination::default());
                self.prepared.insert(txn.id, Prepared { txn, since, lock, termination });
            }
            Record::Promised(id, _) | Record::Accepted(id, ..) => {
                self.prepared.entry(id).and_modify(|prepared| prepared.termination.apply(&record));
            }
            Record::Decided(id, decision) => {
                *id.entry(&mut self.decisions) = Some(decision);
                if let (Some(prepared), Decision::Commit) = (self.prepared.remove(&id), decision) {
                    self.apply(Record::Applied(prepared.txn), me);
                }
            }
            Record::Applied(txn) => {
                *txn.id.entry(&mut self.decisions) = Some(Decision::Commit);
                if let MicroOp::Append { key, value } = *txn.access(me) {
                    self.lists.entry(key).or_default().push(value);
                }
            }
            Record::Compensated(txn) => {
                *txn.id.entry(&mut self.decisions) = Some(Decision::Abort);
                if let MicroOp::Append { key, value } = *txn.access(me) {
                    self.lists.entry(key).or_default().retain(|other| *other != value);
                }
            }
            _ => unreachable!("a coordinator's record"),
        }
    }

    pub(super) fn decision(&self, id: TxnId) -> Option<Decision> {
        *self.decisions.get(id.0 as usize)?
    }

    /// The decided transaction with the highest ID.
    pub(super) fn latest_decision(&self) -> Option<(TxnId, Decision)> {
        TxnId::last_entry(&self.decisions).map(|(id, decision)| (id, *decision))
    }

    pub(super) fn committed(&self) -> Vec<TxnId> {
        let ids = (0..).map(TxnId).take(self.decisions.len());
        ids.filter(|id| self.decision(*id) == Some(Decision::Commit)).collect()
    }

    /// Whether a prepared transaction holds a lock that conflicts with this one.
    pub(super) fn is_locked(&self, txn: &Txn, me: NodeId) -> bool {
        let access = txn.access(me);
        let mut holders = self.prepared.values().filter(|other| other.lock == Some(row(access)));
        holders.any(|holder| access.written().or(holder.txn.access(me).written()).is_some())
    }

    /// Returns the access, with the current value if it is a read.
    pub(super) fn result(&self, access: &MicroOp) -> MicroOp {
        let MicroOp::ReadList { key, .. } = *access else { return access.clone() };
        MicroOp::ReadList { key, values: Some(self.lists.get(&key).cloned().unwrap_or_default()) }
    }
}
