//! Starts and cancels a worker's uploads of declared state.

use rehearsal_sim::time::Span;

use super::message::{Part, StateMessage};
use super::{Purpose, sizes};
use crate::dataflow::snapshots::UploadStatus;
use crate::dataflow::worker::{Worker, node_for, send_to_coordinators};
use crate::dataflow::{Fx, Role};

/// The declared state in a task's snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct DeclaredSnapshot {
    /// The time since the start of the run at which the snapshot was taken.
    taken: Span,
    is_incremental: bool,
    /// The size of the upload, once it has started.
    bytes: Option<u64>,
}

impl DeclaredSnapshot {
    pub(crate) fn new(is_savepoint: bool, fx: &Fx<'_>) -> DeclaredSnapshot {
        let is_incremental = fx.config().checkpointing.incremental && !is_savepoint;
        DeclaredSnapshot { taken: fx.elapsed(), is_incremental, bytes: None }
    }

    pub(crate) fn report_size(&self, checkpoint: u64, task: usize, fx: &mut Fx<'_>) {
        if let Some(bytes) = self.bytes {
            send_to_coordinators(&StateMessage::Size { checkpoint, task, bytes }.into(), fx);
        }
    }
}

impl Worker {
    /// Cancels the transfers whose snapshot or restore is gone, and starts the uploads that can
    /// start.
    pub(crate) fn update_transfers(&mut self, fx: &mut Fx<'_>) {
        let is_needed = |task, purpose| match purpose {
            Purpose::Checkpoint(checkpoint) => self.snapshots.contains_key(&(checkpoint, task)),
            Purpose::Restore => self.fetching.contains_key(&task),
        };
        self.transfers.retain(is_needed, fx);
        let waiting = self.snapshots.iter().filter(|(_, it)| it.status == UploadStatus::Declared);
        for (checkpoint, task) in Vec::from_iter(waiting.map(|(key, _)| *key)) {
            self.upload_declared(checkpoint, task, fx);
        }
    }

    fn upload_declared(&mut self, checkpoint: u64, id: usize, fx: &mut Fx<'_>) {
        // A barrier can overtake the outcome of the checkpoint whose end allowed it to start. That
        // outcome decides what an incremental upload builds on.
        let ended = checkpoint.saturating_sub(fx.config().checkpointing.max_concurrent.into());
        let lacks_outcome = self.snapshots.contains_key(&(ended, id));
        let upload = self.snapshots.get_mut(&(checkpoint, id));
        let Some(declared) = upload.and_then(|upload| upload.declared.as_mut()) else { return };
        if declared.bytes.is_some() || declared.is_incremental && lacks_outcome {
            return;
        }
        let task = &self.tasks[&id];
        let base = task.changed_since.filter(|_| declared.is_incremental);
        let period = base.map(|base| Span(declared.taken.0.saturating_sub(base.0)));
        let bytes = sizes::upload(task.graph(fx), id, period, fx);
        declared.bytes = Some(bytes);
        declared.report_size(checkpoint, id, fx);
        let store = node_for(Role::Store, id, fx);
        self.transfers.start((id, Purpose::Checkpoint(checkpoint)), store, bytes, fx);
        if bytes == 0 {
            self.store_snapshot(checkpoint, id, fx);
        }
    }

    pub(crate) fn on_part_served(&mut self, part: Part, fx: &mut Fx<'_>) {
        match self.transfers.on_response(part, fx) {
            Some((task, Purpose::Checkpoint(number))) => self.store_snapshot(number, task, fx),
            Some((_, Purpose::Restore)) => self.fetch(fx),
            None => {}
        }
    }

    /// Makes a complete checkpoint the base of later incremental uploads.
    pub(crate) fn advance_bases(&mut self, complete: u64) {
        for task in self.tasks.values_mut() {
            let declared = self.snapshots.get(&(complete, task.id)).and_then(|it| it.declared);
            task.changed_since = declared.map(|it| it.taken).or(task.changed_since);
        }
    }

    /// Cancels the uploads of a checkpoint (Flink's `notifyCheckpointAborted`).
    pub(crate) fn on_checkpoint_aborted(&mut self, aborted: u64, fx: &mut Fx<'_>) {
        self.snapshots.retain(|(checkpoint, _), _| *checkpoint != aborted);
        self.update_transfers(fx);
    }
}
