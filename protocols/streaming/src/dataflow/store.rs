//! Checkpoint storage: keeps task snapshots on a separate node, so that they survive worker
//! failures.

use std::sync::Arc;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;

use super::large_state::{StateMessage, StoreQueue};
use super::leader_election::Lease;
use super::message::{Message, Snapshot, StoreAck, StoreRequest};
use super::{DiskRecord, Fx, Timer};

/// The state of a storage node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Store {
    /// The snapshots, keyed by checkpoint and task. Incremental ones are already merged with their
    /// base.
    snapshots: SortedMap<(u64, usize), Arc<Snapshot>>,
    /// The leader lease, for coordinators with high availability.
    pub(super) lease: Lease,
    /// The sender, checkpoint and task of each snapshot that may not be durable yet, by write
    /// number.
    unsynced: SortedMap<u64, (NodeId, u64, usize)>,
    writes: u64,
    parts: StoreQueue,
}

impl Store {
    pub(super) fn boot(records: &[&DiskRecord]) -> Store {
        let mut store = Store::default();
        for record in records {
            store.lease.restore(record);
            if let DiskRecord::Snapshot { checkpoint, task, base, snapshot } = record
                && let Some(full) = store.full_snapshot(*task, *base, snapshot)
            {
                store.snapshots.insert((*checkpoint, *task), full);
            }
        }
        store
    }

    /// Returns the full snapshot, after applying an incremental one to its base. Returns `None` if
    /// the base is missing.
    fn full_snapshot(
        &self,
        task: usize,
        base: Option<u64>,
        snapshot: &Arc<Snapshot>,
    ) -> Option<Arc<Snapshot>> {
        let Some(base) = base else { return Some(snapshot.clone()) };
        let known = self.snapshots.get(&(base, task))?;
        let state = snapshot.state.apply_to(&known.state);
        Some(Arc::new(Snapshot { state, ..(**snapshot).clone() }))
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        if let Some(StateMessage::Request(part)) = StateMessage::of(&body) {
            return self.parts.on_request(from, part, fx);
        }
        match body {
            Message::Put(StoreRequest::Snapshot { checkpoint, task, base, snapshot }) => {
                if !self.snapshots.contains_key(&(checkpoint, task)) {
                    let Some(full) = self.full_snapshot(task, base, &snapshot) else {
                        fx.send(from, Message::Incomplete { checkpoint, task });
                        return;
                    };
                    fx.append(DiskRecord::Snapshot { checkpoint, task, base, snapshot });
                    self.snapshots.insert((checkpoint, task), full);
                    self.writes += 1;
                    self.unsynced.insert(self.writes, (from, checkpoint, task));
                    fx.arm_synced(Timer::Again(self.writes), Span::ZERO);
                }
                fx.send_synced(from, Message::Kept(StoreAck::Snapshot { checkpoint, task }));
            }
            Message::Get { checkpoint, task } => {
                if let Some(snapshot) = self.snapshots.get(&(checkpoint, task)).cloned() {
                    fx.send(from, Message::Got { checkpoint, task, snapshot });
                }
            }
            Message::Forget(before)
                if self.snapshots.keys().any(|(checkpoint, _)| *checkpoint < before) =>
            {
                self.snapshots.retain(|(checkpoint, _), _| *checkpoint >= before);
                let record = |((checkpoint, task), snapshot): (&(u64, usize), &Arc<Snapshot>)| {
                    let (checkpoint, task, base) = (*checkpoint, *task, None);
                    DiskRecord::Snapshot { checkpoint, task, base, snapshot: snapshot.clone() }
                };
                fx.rewrite(
                    self.lease
                        .disk_record()
                        .into_iter()
                        .chain(self.snapshots.iter().map(record))
                        .collect(),
                );
            }
            Message::Put(other) => self.lease.on_request(from, &other, fx),
            Message::Cancel(epoch) => self.lease.release(epoch, fx),
            _ => {}
        }
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        match timer {
            Timer::Again(durable) => self.unsynced.retain(|write, _| *write > durable),
            StoreQueue::TIMER => self.parts.on_served(fx),
            _ => self.lease.expire(fx),
        }
    }

    /// Handles a disk write failure: drops the snapshots that were not durable and notifies their
    /// senders. The store keeps running.
    pub(super) fn on_write_failed(&mut self, fx: &mut Fx<'_>) {
        self.lease.is_dirty = true;
        for (worker, checkpoint, task) in std::mem::take(&mut self.unsynced).into_values() {
            self.snapshots.remove(&(checkpoint, task));
            fx.send(worker, Message::Forget(checkpoint));
        }
    }

    pub(super) fn view(&self, view: &mut rehearsal_sim::view::View) {
        view.field("snapshots", self.snapshots.len());
    }
}
