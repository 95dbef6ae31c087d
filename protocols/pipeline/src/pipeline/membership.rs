//! The Spark driver's view of which executors are alive.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::{Fx, Message, Role};

/// A worker and its incarnation number.
pub(super) type Process = (NodeId, u64);

/// Each live worker's incarnation and the time of its last heartbeat.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Membership(SortedMap<NodeId, (u64, LocalTime)>);

impl Membership {
    /// Removes silent workers and requests heartbeats, five per timeout.
    pub(super) fn tick(&mut self, timeout: Span, oldest: u64, fx: &mut Fx<'_>) {
        self.0.retain(|_, (_, seen)| fx.now().since(*seen) <= timeout);
        for worker in fx.all(Role::Worker) {
            if self.0.get(&worker).is_none_or(|(_, seen)| fx.now().since(*seen).0 >= timeout.0 / 5)
            {
                fx.send(worker, Message::Ping { oldest });
            }
        }
    }

    pub(super) fn insert(&mut self, (worker, incarnation): Process, now: LocalTime) {
        self.0.insert(worker, (incarnation, now));
    }

    pub(super) fn remove(&mut self, worker: NodeId) {
        self.0.remove(&worker);
    }

    pub(super) fn contains(&self, (worker, incarnation): Process) -> bool {
        self.0.get(&worker).is_some_and(|(known, _)| *known == incarnation)
    }

    /// Places the task with this index, round robin.
    pub(super) fn place(&self, index: usize) -> Option<Process> {
        let (worker, (incarnation, _)) = self.0.iter().nth(index.checked_rem(self.0.len())?)?;
        Some((*worker, *incarnation))
    }
}
