//! The checkpoint coordinator: triggers checkpoints, collects their acknowledgements and completes
//! them. The first `impl` block is the basic protocol. The others add scheduling, failure handling,
//! savepoints and high availability.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::{LocalTime, Span};

use super::config::Mode;
use super::coordinator::{Coordinator, Phase};
use super::large_state::sizes::MB;
use super::message::{Cut, Message, StoreRequest};
use super::options::Options;
use super::region::{Region, after, checkpoint_label};
use super::registry::Process;
use super::slots::Slots;
use super::worker::node_for;
use super::{Bug, DiskRecord, Event, Fx, Role, Timer};

/// The maximum number of checkpoint requests that can be queued (Flink's
/// `CheckpointRequestDecider`).
const MAX_QUEUED: u32 = 1000;

/// A checkpoint that has been triggered but is not complete.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Pending {
    cut: Cut,
    since: LocalTime,
    /// Workers with sources that have not acknowledged the trigger.
    untriggered: SortedSet<NodeId>,
    /// Whether the checkpoint's timer is currently armed for the trigger's RPC timeout, rather than
    /// for the longer checkpoint timeout.
    is_triggering: bool,
    /// The tasks that have not acknowledged the checkpoint.
    missing: SortedSet<usize>,
    /// The bytes of declared state that each task uploads.
    sizes: SortedMap<usize, u64>,
}

/// The state of the periodic checkpoint timer. In Flink 2.3, only a job's first failure stops that
/// timer (`ExecutionTrackingCheckpointCoordinatorDeActivator`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Schedule {
    /// The timer has never run. It starts once all tasks are running.
    #[default]
    New,
    /// The timer runs, and the job's first failure will stop it.
    Started,
    /// A failure has stopped the timer. It restarts once any task is running.
    Stopped,
    /// The timer runs, and further failures do not stop it.
    Restarted,
}

/// The checkpoint coordinator's state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Checkpoints {
    /// The number of the next checkpoint.
    next: u64,
    pending: SortedMap<u64, Pending>,
    schedule: Schedule,
    /// The number of periodic requests that are waiting for a checkpoint in progress to end.
    queued: u32,
    /// The number of consecutive failed checkpoints. It resets when a checkpoint completes, and
    /// when it exceeds `tolerable_failures`.
    failures: u32,
    /// The end of the minimum pause after the last complete checkpoint.
    paused_until: LocalTime,
    /// The number of the job's final checkpoint: the first one triggered after the end of the
    /// input.
    last: Option<u64>,
    /// With high availability, a checkpoint whose completion the store has yet to record, and its
    /// duration.
    writing: Option<(Cut, Span)>,
}

/// The steps of a successful checkpoint, in order.
impl Coordinator {
    /// Starts a checkpoint by asking every source to inject a barrier. Returns `false` if no
    /// checkpoint can start at the moment.
    fn trigger_checkpoint(&mut self, is_savepoint: bool, fx: &mut Fx<'_>) -> bool {
        let (config, graph) = (fx.config(), self.graph(fx));
        let checkpoint = self.checkpoints.next;
        if !self.may_trigger(is_savepoint, fx) {
            return false;
        }
        let Some(cut) = self.running_cut(checkpoint, is_savepoint) else { return false };
        self.checkpoints.next += 1;
        let (untriggered, is_refused) = self.send_triggers(&cut, fx);
        // The timer first enforces the trigger's RPC timeout, and then the checkpoint timeout.
        let (rpc_timeout, timeout) = (Options::of(fx).rpc_timeout(), config.checkpointing.timeout);
        if !config.has_batches() {
            fx.arm(Timer::Expire(checkpoint), rpc_timeout.min(timeout));
        }
        fx.stage(&checkpoint_label(checkpoint), "triggered");
        let (since, missing) = (fx.now(), (0..graph.tasks.len()).collect());
        let is_triggering = rpc_timeout < timeout;
        let pending =
            Pending { cut, since, untriggered, is_triggering, missing, sizes: SortedMap::new() };
        self.checkpoints.pending.insert(checkpoint, pending);
        if is_refused {
            self.abort_trigger(checkpoint, fx);
        }
        true
    }

    /// Sends the trigger to every worker that runs a source. Returns those workers, and whether any
    /// source's worker has restarted since the deployment, which counts as a refused trigger.
    fn send_triggers(&mut self, cut: &Cut, fx: &mut Fx<'_>) -> (SortedSet<NodeId>, bool) {
        let tasks = self.graph(fx).tasks.iter().enumerate();
        let (mut workers, mut is_refused) = (SortedSet::new(), false);
        for (id, task) in tasks.filter(|(_, task)| task.inputs.is_empty()) {
            let Some(deployment) = self.regions[task.region].deployment() else { continue };
            let node = deployment.workers[id];
            if self.workers.is_superseded(Process { node, process_id: deployment.lives[&node] }) {
                is_refused = true;
            } else if workers.insert(node) {
                self.workers.call(node, Message::Trigger(cut.clone()), fx);
            }
        }
        (workers, is_refused)
    }

    /// Handles a task's acknowledgement that its snapshot is durable. The last acknowledgement
    /// completes the checkpoint.
    pub(super) fn on_acknowledged(&mut self, checkpoint: u64, task: usize, fx: &mut Fx<'_>) {
        let Some(pending) = self.checkpoints.pending.get_mut(&checkpoint) else { return };
        let is_first = pending.missing.len() == fx.config().graph(self.savepoints).tasks.len();
        if pending.missing.remove(&task) && is_first {
            fx.stage(&checkpoint_label(checkpoint), "partly acknowledged");
        }
        if pending.missing.len() <= mutant!(fx, Bug::CompleteWithoutOne, 0, 1) {
            let (cut, duration) = (pending.cut.clone(), fx.now().since(pending.since));
            pending.report_size(duration, fx);
            self.complete_checkpoint(cut, duration, fx);
        }
    }

    /// Records durably that a checkpoint is complete. This is the commit point: from here on,
    /// recovery restores this checkpoint, which subsumes any older ones that are still pending.
    fn complete_checkpoint(&mut self, cut: Cut, duration: Span, fx: &mut Fx<'_>) {
        let checkpoint = cut.checkpoint;
        let older: Vec<u64> =
            self.checkpoints.pending.range(..=checkpoint).map(|(number, _)| *number).collect();
        for number in older {
            let outcome = if number == checkpoint { "complete" } else { "subsumed" };
            self.checkpoints.remove(number, outcome, fx);
        }
        self.checkpoints.failures = 0;
        if self.lease.is_some() {
            // With high availability, record the completion in the store instead of on the local
            // disk.
            self.checkpoints.writing = Some((cut, duration));
            return self.store_completion(fx);
        }
        let (savepoints, is_savepoint) = (self.savepoints, cut.is_savepoint);
        fx.append(DiskRecord::Complete { checkpoint, savepoints, is_savepoint });
        self.announce_completion(&cut, duration, fx);
    }

    /// Announces a complete checkpoint once its completion is durable. Workers then commit their
    /// sinks' transactions, and stores discard older snapshots.
    fn announce_completion(&mut self, cut: &Cut, duration: Span, fx: &mut Fx<'_>) {
        let Cut { checkpoint, is_savepoint, .. } = *cut;
        self.complete = Some((checkpoint, self.savepoints));
        let exactly = fx.config().checkpointing.mode == Mode::ExactlyOnce;
        let tasks = self.graph(fx).tasks.len();
        fx.emit_synced(Event::Complete { checkpoint, exactly, tasks });
        fx.count("checkpoints", 1);
        self.restarted.clear();
        report_duration(duration, fx);
        for worker in fx.all(Role::Worker) {
            fx.send_synced(worker, Message::Complete(cut.clone()));
        }
        for store in fx.all(Role::Store) {
            fx.send_synced(store, Message::Forget(checkpoint));
        }
        if is_savepoint {
            self.redeploy_from_savepoint(fx);
        }
        self.start_pause(duration, fx);
        self.finish_if_done(fx);
        self.start_queued(fx);
    }

    /// Repeats the completion notification for the latest checkpoint, which a worker may have
    /// missed.
    pub(super) fn repeat_completion(&self, worker: NodeId, fx: &mut Fx<'_>) {
        if let Some(cut) =
            self.complete.and_then(|(checkpoint, _)| self.running_cut(checkpoint, false))
        {
            fx.send(worker, Message::Complete(cut));
        }
    }

    /// Describes a checkpoint of the current attempts. Returns `None` unless all regions are
    /// running.
    fn running_cut(&self, checkpoint: u64, is_savepoint: bool) -> Option<Cut> {
        let attempt = |region: &Region| match region {
            Region::Running(deployment) => Some(deployment.attempt),
            _ => None,
        };
        let attempts: Option<Vec<u64>> = self.regions.iter().map(attempt).collect();
        Some(Cut { checkpoint, is_savepoint, attempts: Arc::new(attempts?) })
    }
}

/// Scheduling: when the next checkpoint starts.
impl Coordinator {
    /// Handles the periodic checkpoint timer. In batch execution, the timer is rearmed when the
    /// checkpoint completes instead.
    pub(super) fn on_interval(&mut self, fx: &mut Fx<'_>) {
        let config = fx.config();
        if config.has_batches() {
            self.trigger_checkpoint(false, fx);
        } else if let Some(interval) =
            config.checkpoint_interval().filter(|_| self.phase == Phase::Running)
        {
            fx.arm(Timer::Checkpoint, interval.max(config.checkpointing.min_pause));
            if self.is_running() {
                self.checkpoints.queued = (self.checkpoints.queued + 1).min(MAX_QUEUED);
                self.start_queued(fx);
            }
        }
    }

    /// Requests a checkpoint that covers all input, without waiting for the interval, and returns
    /// its number.
    pub(super) fn request_final_checkpoint(&mut self, fx: &mut Fx<'_>) -> u64 {
        let last = *self.checkpoints.last.get_or_insert(self.checkpoints.next);
        self.start_queued(fx);
        last
    }

    /// Starts a queued or final checkpoint if the limits allow it. A savepoint that is due takes
    /// precedence.
    fn start_queued(&mut self, fx: &mut Fx<'_>) {
        let (config, checkpoints) = (fx.config(), &mut self.checkpoints);
        let is_final = checkpoints.last == Some(checkpoints.next);
        if config.has_batches() || checkpoints.queued == 0 && !is_final {
            return;
        }
        let is_savepoint =
            config.savepoints.get(self.savepoints).is_some_and(|at| at.0 <= fx.now().0);
        if !is_savepoint && !is_final && fx.now() < checkpoints.paused_until {
            checkpoints.queued = 0;
            return fx.arm(Timer::Checkpoint, checkpoints.paused_until.since(fx.now()));
        }
        if self.trigger_checkpoint(is_savepoint, fx) {
            self.checkpoints.queued = self.checkpoints.queued.saturating_sub(1);
        }
    }

    /// Whether the job's status and the limit on concurrent checkpoints allow another one.
    fn may_trigger(&self, is_savepoint: bool, fx: &Fx<'_>) -> bool {
        let max = if is_savepoint { 1 } else { fx.config().checkpointing.max_concurrent as usize };
        self.phase == Phase::Running
            && !self.checkpoints.has_savepoint()
            && !self.checkpoints.is_writing()
            && self.checkpoints.in_progress() < max
    }

    /// Starts the minimum pause after a checkpoint that took `duration`. In batch execution, also
    /// schedules the next batch.
    fn start_pause(&mut self, duration: Span, fx: &mut Fx<'_>) {
        let pause = fx.config().checkpointing.min_pause;
        self.checkpoints.paused_until = after(fx.now(), pause);
        if fx.config().has_batches() {
            let interval = fx.config().checkpoint_interval().unwrap_or_default();
            let interval = Span(interval.0.saturating_sub(duration.0)).max(Span::millis(1));
            fx.arm(Timer::Checkpoint, interval.max(pause));
        }
    }
}

/// Checkpoints that fail or time out.
impl Coordinator {
    /// Handles a checkpoint's timer, which first checks that the triggers were acknowledged and
    /// then enforces the checkpoint timeout.
    pub(super) fn on_checkpoint_timer(&mut self, checkpoint: u64, fx: &mut Fx<'_>) {
        let Some(pending) = self.checkpoints.pending.get_mut(&checkpoint) else { return };
        if !std::mem::take(&mut pending.is_triggering) {
            fx.count("checkpoints_expired", 1);
            self.count_failure(checkpoint, "expired", None, fx);
        } else if pending.untriggered.is_empty() {
            let deadline = after(pending.since, fx.config().checkpointing.timeout);
            fx.arm(Timer::Expire(checkpoint), deadline.since(fx.now()));
        } else {
            self.on_trigger_failed(checkpoint, fx);
        }
    }

    /// Handles a `Trigger` message that was refused or has timed out.
    pub(super) fn on_trigger_failed(&mut self, checkpoint: u64, fx: &mut Fx<'_>) {
        self.abort_trigger(checkpoint, fx);
        self.start_queued(fx);
    }

    /// Aborts a checkpoint whose trigger failed. As in Flink, this does not count against
    /// `tolerable_failures`. In batch execution, the checkpoint instead stays pending until the
    /// worker is declared lost.
    fn abort_trigger(&mut self, checkpoint: u64, fx: &mut Fx<'_>) {
        if fx.config().has_batches() {
            return;
        }
        let Some(cut) = self.checkpoints.remove(checkpoint, "aborted", fx) else { return };
        fx.count("checkpoint_triggers_failed", 1);
        if cut.is_savepoint {
            self.fail_region(None, "a savepoint failed", fx);
        }
    }

    /// Handles a task that declines a checkpoint because its snapshot could not be written.
    pub(super) fn on_declined(&mut self, checkpoint: u64, task: usize, fx: &mut Fx<'_>) {
        if self.checkpoints.pending.contains_key(&checkpoint) {
            fx.count("checkpoints_declined", 1);
            let region = self.graph(fx).tasks[task].region;
            self.count_failure(checkpoint, "aborted", Some(region), fx);
        }
    }

    /// Aborts a checkpoint and counts the failure. Exceeding `tolerable_failures` restarts
    /// `region`, or the whole job if it is `None`.
    fn count_failure(
        &mut self,
        checkpoint: u64,
        outcome: &'static str,
        region: Option<usize>,
        fx: &mut Fx<'_>,
    ) {
        let Some(cut) = self.checkpoints.remove(checkpoint, outcome, fx) else { return };
        if cut.is_savepoint {
            return self.fail_region(None, "a savepoint failed", fx);
        }
        if fx.config().has_batches() {
            return self.fail_region(None, "a batch could not be saved", fx);
        }
        self.checkpoints.failures += 1;
        if self.checkpoints.failures > fx.config().checkpointing.tolerable_failures {
            self.checkpoints.failures = 0;
            self.fail_region(region, "too many checkpoints failed", fx);
        }
        self.start_queued(fx);
    }
}

/// Declared state.
impl Coordinator {
    /// Records the size of a task's upload, or repeats the outcome of its checkpoint.
    pub(super) fn on_upload_size(
        &mut self,
        worker: NodeId,
        checkpoint: u64,
        (task, bytes): (usize, u64),
        fx: &mut Fx<'_>,
    ) {
        if let Some(pending) = self.checkpoints.pending.get_mut(&checkpoint) {
            pending.sizes.insert(task, bytes);
            fx.gauge("checkpoint_bytes", pending.sizes.values().sum::<u64>().cast_signed());
        } else if self.complete.is_some_and(|(complete, _)| complete >= checkpoint) {
            self.repeat_completion(worker, fx);
        } else if checkpoint < self.checkpoints.next && !self.checkpoints.is_writing() {
            fx.send(worker, Message::Forget(checkpoint));
        }
    }
}

impl Pending {
    /// Reports the declared state of a complete checkpoint.
    fn report_size(&self, duration: Span, fx: &mut Fx<'_>) {
        if self.sizes.is_empty() {
            return;
        }
        let bytes: u64 = self.sizes.values().sum();
        fx.series_max_level(&"job".into(), "Size of the last checkpoint (MB)", bytes.div_ceil(MB));
        if fx.config().checkpointing.incremental && bytes < Options::of(fx).state_bytes() {
            fx.gauge("incremental_bytes", bytes.cast_signed());
            fx.gauge("incremental_ms", (duration.0 / 1_000_000).cast_signed());
        }
    }
}

/// Savepoints and high availability.
impl Coordinator {
    pub(super) fn schedule_savepoint(&self, fx: &mut Fx<'_>) {
        if let Some(at) = fx.config().savepoints.get(self.savepoints) {
            let wait = at.0.checked_sub(fx.now().0).map_or(fx.config().resend, Span);
            fx.arm(Timer::Savepoint, wait);
        }
    }

    /// Triggers a savepoint, which stops the job. Retries later if it cannot start yet.
    pub(super) fn trigger_savepoint(&mut self, fx: &mut Fx<'_>) {
        if self.phase == Phase::Running && !self.trigger_checkpoint(true, fx) {
            fx.arm(Timer::Savepoint, fx.config().resend);
        }
    }

    /// Redeploys the job from the savepoint that has just completed, with each operator's next
    /// parallelism.
    fn redeploy_from_savepoint(&mut self, fx: &mut Fx<'_>) {
        self.savepoints += 1;
        fx.count("savepoints", 1);
        self.checkpoints.abort_all(fx);
        self.checkpoints = Checkpoints { next: self.checkpoints.next, ..Checkpoints::default() };
        self.ended.clear();
        self.source_watermarks.clear();
        self.slots = Slots::default();
        self.regions = vec![Region::AwaitingSlots(fx.now()); self.graph(fx).regions];
        self.started = None;
        fx.arm_synced(Timer::Repeat, Span::ZERO);
        fx.disarm(Timer::Savepoint);
        self.schedule_savepoint(fx);
    }

    /// Asks the store to record the latest complete checkpoint, so that later leaders can find it.
    pub(super) fn store_completion(&self, fx: &mut Fx<'_>) {
        if let (Some((cut, _)), Some(epoch)) = (&self.checkpoints.writing, self.lease) {
            let Cut { checkpoint, is_savepoint, .. } = *cut;
            let savepoints = self.savepoints;
            let newest = StoreRequest::Newest { epoch, checkpoint, savepoints, is_savepoint };
            fx.send(node_for(Role::Store, 0, fx), Message::Put(newest));
        }
    }

    /// Handles the store's confirmation that it has recorded a complete checkpoint.
    pub(super) fn on_completion_stored(&mut self, checkpoint: u64, fx: &mut Fx<'_>) {
        let is_confirmed = |(cut, _): &mut (Cut, Span)| cut.checkpoint == checkpoint;
        if let Some((cut, duration)) = self.checkpoints.writing.take_if(is_confirmed) {
            self.announce_completion(&cut, duration, fx);
        }
    }
}

impl Checkpoints {
    /// Creates the state for a new coordinator, with `term` in the upper 32 bits of its checkpoint
    /// numbers. Numbers of earlier terms must not be reused, because their snapshots may still be
    /// in flight.
    pub(super) fn new(term: u64) -> Checkpoints {
        Checkpoints { next: (term << 32) + 1, ..Checkpoints::default() }
    }

    pub(super) fn in_progress(&self) -> usize {
        self.pending.len()
    }

    /// Whether the store has yet to confirm a checkpoint's completion. Until it does, it is unknown
    /// which checkpoint a restart must restore.
    pub(super) fn is_writing(&self) -> bool {
        self.writing.is_some()
    }

    pub(super) fn has_savepoint(&self) -> bool {
        self.pending.values().any(|pending| pending.cut.is_savepoint)
    }

    /// Returns the unacknowledged `Trigger` messages, for retransmission.
    pub(super) fn requests(&self) -> impl Iterator<Item = (NodeId, Message)> + use<'_> {
        self.pending.values().flat_map(|pending| {
            pending.untriggered.iter().map(|to| (*to, Message::Trigger(pending.cut.clone())))
        })
    }

    pub(super) fn on_triggered(&mut self, worker: NodeId, checkpoint: u64) {
        if let Some(pending) = self.pending.get_mut(&checkpoint) {
            pending.untriggered.remove(&worker);
        }
    }

    /// Reports the age of the oldest pending checkpoint, so that the duration metric also covers
    /// checkpoints that never complete.
    pub(super) fn measure(&self, fx: &mut Fx<'_>) {
        if let Some(oldest) = self.pending.values().next() {
            fx.gauge("checkpoint_ms", (fx.now().since(oldest.since).0 / 1_000_000).cast_signed());
        }
    }

    /// Starts the periodic checkpoint timer. The first start needs all tasks to be running
    /// (`all_run`), but a restart after a failure needs only one.
    ///
    /// The timer first fires after `min_pause`. Flink's random initial delay is not modelled,
    /// because it elapses before any task is scheduled.
    pub(super) fn on_task_running(&mut self, all_run: bool, fx: &mut Fx<'_>) {
        let Some(interval) = fx.config().checkpoint_interval() else { return };
        if fx.config().has_batches() {
            if all_run {
                fx.arm(Timer::Checkpoint, interval);
            }
            return;
        }
        self.schedule = match self.schedule {
            Schedule::New if all_run => Schedule::Started,
            Schedule::Stopped => Schedule::Restarted,
            _ => return,
        };
        fx.arm(Timer::Checkpoint, fx.config().checkpointing.min_pause);
    }

    /// Handles a task failure: aborts all pending checkpoints, and stops the periodic timer if this
    /// is the job's first failure.
    pub(super) fn on_failure(&mut self, fx: &mut Fx<'_>) {
        self.abort_all(fx);
        self.last = None;
        if self.schedule != Schedule::Restarted {
            self.schedule = Schedule::Stopped;
            fx.disarm(Timer::Checkpoint);
        }
    }

    /// Aborts the checkpoints in progress and the queued requests.
    pub(super) fn abort_all(&mut self, fx: &mut Fx<'_>) {
        self.queued = 0;
        for checkpoint in self.pending.keys().copied().collect::<Vec<_>>() {
            self.remove(checkpoint, "aborted", fx);
        }
    }

    /// Removes a pending checkpoint, cancels its timeout, and records its outcome for timeline
    /// plots.
    fn remove(&mut self, checkpoint: u64, outcome: &'static str, fx: &mut Fx<'_>) -> Option<Cut> {
        let pending = self.pending.remove(&checkpoint)?;
        fx.stage(&checkpoint_label(checkpoint), outcome);
        report_duration(fx.now().since(pending.since), fx);
        fx.disarm(Timer::Expire(checkpoint));
        if !pending.sizes.is_empty() && !pending.missing.is_empty() {
            fx.broadcast(Role::Worker, Message::Forget(checkpoint));
        }
        Some(pending.cut)
    }
}

/// Reports the duration of a checkpoint that has completed or was aborted.
fn report_duration(duration: Span, fx: &mut Fx<'_>) {
    for gauge in ["checkpoint_ms", "ended_checkpoint_ms"] {
        fx.gauge(gauge, (duration.0 / 1_000_000).cast_signed());
    }
}
