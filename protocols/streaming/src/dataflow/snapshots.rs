//! A worker's part in a checkpoint: injects barriers at its sources, uploads the snapshots of its
//! tasks, acknowledges them to the coordinator, and commits its sinks' transactions on completion.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;

use super::barriers::PendingSnapshot;
use super::job::Sink;
use super::large_state::DeclaredSnapshot;
use super::message::{Cut, Message, Snapshot, StoreRequest};
use super::record::{Barrier, Mark};
use super::task::Task;
use super::worker::{Worker, copy_timer, node_for, send_to_coordinators};
use super::{Bug, Fx, Role};

/// A task's snapshot, and the progress of its upload to the store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct SnapshotUpload {
    attempt: u64,
    snapshot: Arc<Snapshot>,
    /// Whether to upload the full snapshot, because the store lacks the base of the incremental
    /// one.
    needs_full: bool,
    pub(super) declared: Option<DeclaredSnapshot>,
    pub(super) status: UploadStatus,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum UploadStatus {
    /// The declared state, if there is any, has yet to reach the store.
    Declared,
    InProgress,
    Done,
    Failed,
}

impl Worker {
    /// Returns the snapshot that a task has taken for its current checkpoint, if any.
    pub(super) fn current_snapshot(&self, task: &Task) -> Option<&Snapshot> {
        let checkpoint = task.barriers.newest();
        let upload = self.snapshots.get(&(checkpoint, task.id)).map(|upload| &*upload.snapshot);
        let stored = self.bases.get(&task.id).filter(|(base, _)| *base == checkpoint);
        upload.or(stored.map(|(_, snapshot)| &**snapshot))
    }
}

/// The steps of a successful checkpoint, in order.
impl Worker {
    /// Handles the coordinator's trigger: starts the checkpoint at each of this worker's sources,
    /// and echoes the trigger as an acknowledgement.
    pub(super) fn on_trigger(&mut self, from: NodeId, cut: Cut, fx: &mut Fx<'_>) {
        let is_source =
            |task: &&Task| task.inputs.is_empty() && task.is_running && cut.covers(task);
        let sources: Vec<usize> =
            self.tasks.values().filter(is_source).map(|task| task.id).collect();
        let mut is_accepted = true;
        for id in sources {
            if fx.config().has_batches() {
                is_accepted &= self.start_batch(id, cut.checkpoint, fx);
            } else {
                self.inject_barrier(id, &cut, fx);
            }
        }
        if is_accepted {
            fx.send(from, Message::Trigger(cut));
        }
    }

    /// Makes a source snapshot its offsets and emit a barrier at its current position.
    fn inject_barrier(&mut self, id: usize, cut: &Cut, fx: &mut Fx<'_>) {
        let Some(task) = self.tasks.get_mut(&id) else { return };
        let Cut { checkpoint, is_savepoint, .. } = *cut;
        if task.barriers.newest() >= checkpoint {
            return; // The trigger is a duplicate, or a newer one has overtaken it.
        }
        let latest = task.max_event_time();
        task.take_snapshot(Barrier { checkpoint, is_savepoint, latest }, fx);
        task.is_running = !is_savepoint;
        self.after_task_work(id, fx);
    }

    /// Starts uploading a task's snapshots whose synchronous phase has ended, and arms a timer for
    /// any others.
    pub(super) fn upload_ready_snapshots(&mut self, id: usize, fx: &mut Fx<'_>) {
        let Some(task) = self.tasks.get_mut(&id) else { return };
        for pending in task.barriers.take_ready(fx.now()) {
            // A sink's snapshot must wait until the external system has acknowledged all output
            // that precedes the barrier, because recovery will not produce that output again.
            let task = &self.tasks[&id];
            let is_unflushed = task.graph(fx).sink(id).is_some()
                && !task.outputs[0].is_acknowledged(pending.flushed);
            if is_unflushed && mutant!(fx, Bug::SavedBeforeFlushed, true, false) {
                self.unflushed.insert((id, pending.checkpoint), pending);
            } else {
                self.start_upload(id, pending, fx);
            }
        }
        if let Some(next) = self.tasks[&id].barriers.next_ready() {
            fx.arm(copy_timer(id), next.since(fx.now()));
        }
    }

    /// Starts uploading a sink's held-back snapshots whose barriers the external system has
    /// received. `acknowledged` is the sequence number of the first buffer that it has not
    /// acknowledged.
    pub(super) fn upload_flushed_snapshots(
        &mut self,
        id: usize,
        acknowledged: u64,
        fx: &mut Fx<'_>,
    ) {
        let waiting = self.unflushed.range((id, 0)..(id + 1, 0));
        let flushed = waiting.filter(|(_, pending)| pending.flushed <= acknowledged);
        let flushed: Vec<(usize, u64)> = flushed.map(|(key, _)| *key).collect();
        for key in flushed {
            if let Some(pending) = self.unflushed.remove(&key) {
                self.start_upload(id, pending, fx);
            }
        }
    }

    /// Starts the asynchronous phase of a snapshot, which uploads it to the store while the task
    /// keeps running.
    fn start_upload(&mut self, id: usize, pending: PendingSnapshot, fx: &mut Fx<'_>) {
        let PendingSnapshot { checkpoint, snapshot, declared, .. } = pending;
        let task = &self.tasks[&id];
        fx.gauge("in_flight_records", snapshot.in_flight().cast_signed());
        fx.gauge("state_entries", i64::try_from(snapshot.state.entries()).unwrap_or(i64::MAX));
        let (attempt, snapshot) = (task.deployment.attempt, Arc::new(snapshot));
        let upload = SnapshotUpload {
            attempt,
            snapshot,
            needs_full: false,
            declared,
            status: UploadStatus::Declared,
        };
        let is_transactional = task.graph(fx).sink(id) == Some(Sink::Transactional);
        self.snapshots.insert((checkpoint, id), upload);
        match declared {
            Some(_) => self.update_transfers(fx),
            None => self.store_snapshot(checkpoint, id, fx),
        }
        if is_transactional && mutant!(fx, Bug::CommitsAtSnapshot, false, true) {
            let task = self.tasks.get_mut(&id).expect("the task is running");
            task.broadcast(Mark::Commit(checkpoint));
        }
    }

    /// Sends a snapshot to the store for the first time.
    pub(super) fn store_snapshot(&mut self, checkpoint: u64, task: usize, fx: &mut Fx<'_>) {
        let Some(upload) = self.snapshots.get_mut(&(checkpoint, task)) else { return };
        upload.status = UploadStatus::InProgress;
        self.send_snapshot(checkpoint, task, fx);
    }

    /// Handles the store's confirmation that a snapshot is durable, by acknowledging the checkpoint
    /// to the coordinator.
    pub(super) fn on_snapshot_stored(&mut self, checkpoint: u64, task: usize, fx: &mut Fx<'_>) {
        let Some(upload) = self.snapshots.get_mut(&(checkpoint, task)) else { return };
        if std::mem::replace(&mut upload.status, UploadStatus::Done) != UploadStatus::Done {
            fx.emit(self.tasks[&task].snapshot_event(checkpoint, &upload.snapshot, fx));
            self.bases.insert(task, (checkpoint, upload.snapshot.clone()));
        }
        self.acknowledge_checkpoint(checkpoint, task, fx);
    }

    /// Reports to the coordinator that a task's snapshot is durable.
    fn acknowledge_checkpoint(&self, checkpoint: u64, task: usize, fx: &mut Fx<'_>) {
        if let Some(upload) = self.snapshots.get(&(checkpoint, task)) {
            let attempt = upload.attempt;
            send_to_coordinators(&Message::Saved { attempt, checkpoint, task }, fx);
        }
    }

    /// Handles the notification that a checkpoint is complete (Flink's `notifyCheckpointComplete`).
    /// Each transactional sink commits the output that it wrote before the checkpoint's barrier.
    pub(super) fn on_checkpoint_complete(&mut self, cut: &Cut, fx: &mut Fx<'_>) {
        // Notifications can be repeated or reordered, so there may be nothing left to commit.
        let is_new = cut.checkpoint > self.complete;
        self.complete = self.complete.max(cut.checkpoint);
        self.advance_bases(cut.checkpoint);
        self.snapshots.retain(|(checkpoint, _), _| *checkpoint > cut.checkpoint);
        self.update_transfers(fx);
        for task in self.tasks.values_mut() {
            if task.graph(fx).sink(task.id) != Some(Sink::Transactional) || !cut.covers(task) {
                continue;
            }
            if is_new {
                task.committed = cut.checkpoint;
                task.broadcast(Mark::Commit(cut.checkpoint));
                task.send_buffers(fx);
            } else if mutant!(fx, Bug::CommitNeedsTransaction, false, true) {
                let attempt = task.deployment.attempt;
                return send_to_coordinators(&Message::Lost { attempt, by_itself: true }, fx);
            }
        }
    }
}

/// Incremental snapshots, lost messages, storage failures and batch execution.
impl Worker {
    /// Sends a snapshot to the store. With incremental checkpoints, it sends only the changes since
    /// the task's last stored snapshot, if possible.
    fn send_snapshot(&self, checkpoint: u64, task: usize, fx: &mut Fx<'_>) {
        let Some(upload) = self.snapshots.get(&(checkpoint, task)) else { return };
        let base =
            self.bases.get(&task).filter(|(base, _)| *base < checkpoint && !upload.needs_full);
        let base = base.filter(|_| fx.config().checkpointing.incremental);
        let changed = base.and_then(|(base, known)| {
            Some((*base, upload.snapshot.state.changes_since(&known.state)?))
        });
        let store = node_for(Role::Store, task, fx);
        let (base, snapshot) = match changed {
            None => (None, upload.snapshot.clone()),
            Some((base, state)) => {
                (Some(base), Arc::new(Snapshot { state, ..(*upload.snapshot).clone() }))
            }
        };
        fx.send(store, Message::Put(StoreRequest::Snapshot { checkpoint, task, base, snapshot }));
    }

    /// Uploads a snapshot again in full, because the store lacks the base of the incremental one.
    pub(super) fn on_base_missing(&mut self, checkpoint: u64, task: usize, fx: &mut Fx<'_>) {
        if let Some(upload) = self.snapshots.get_mut(&(checkpoint, task)) {
            upload.needs_full = true;
            self.send_snapshot(checkpoint, task, fx);
        }
    }

    /// Declines a checkpoint for the tasks that are still uploading, because the store failed to
    /// write one of its snapshots.
    pub(super) fn decline_checkpoint(&mut self, failed: u64, fx: &mut Fx<'_>) {
        for (&(checkpoint, task), upload) in &mut self.snapshots {
            if checkpoint == failed && upload.status == UploadStatus::InProgress {
                upload.status = UploadStatus::Failed;
                send_to_coordinators(&Message::Incomplete { checkpoint, task }, fx);
            }
        }
    }

    /// Repeats the latest message about each snapshot whose checkpoint is not known to be complete.
    pub(super) fn retransmit_snapshots(&self, fx: &mut Fx<'_>) {
        for (&(checkpoint, task), upload) in &self.snapshots {
            upload.declared.iter().for_each(|it| it.report_size(checkpoint, task, fx));
            match upload.status {
                UploadStatus::Declared => {}
                UploadStatus::InProgress => self.send_snapshot(checkpoint, task, fx),
                UploadStatus::Done => self.acknowledge_checkpoint(checkpoint, task, fx),
                UploadStatus::Failed => {
                    send_to_coordinators(&Message::Incomplete { checkpoint, task }, fx);
                }
            }
        }
    }

    /// Makes a source start reading the batch that `checkpoint` will end. Returns `false` if the
    /// source is still reading an earlier batch. The caller then leaves the trigger unacknowledged,
    /// so the coordinator repeats it.
    fn start_batch(&mut self, id: usize, checkpoint: u64, fx: &mut Fx<'_>) -> bool {
        let Some(task) = self.tasks.get_mut(&id) else { return true };
        if let Some((current, _)) = task.source.batch {
            return current >= checkpoint;
        }
        if task.barriers.newest() < checkpoint {
            task.plan_batch(checkpoint, fx);
            self.read(id, fx);
        }
        true
    }
}

impl Cut {
    /// Whether the task belongs to one of the attempts that this checkpoint covers.
    fn covers(&self, task: &Task) -> bool {
        self.attempts.get(task.deployment.region) == Some(&task.deployment.attempt)
    }
}
