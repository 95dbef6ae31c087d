//! The coordinator (Flink's job manager): dispatches its messages and timers, monitors the workers
//! and tracks the job's status. Deployment and restarts are in `scheduler.rs`, and checkpoint
//! coordination is in `checkpoints.rs`.

use rehearsal_sim::protocol::{Kinds, NodeId, NodeStatus};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::checkpoints::Checkpoints;
use super::graph::Graph;
use super::job::Sink;
use super::large_state::StateMessage;
use super::leader_election::{JOB_FAILED, JOB_FINISHED, RecoveryMetadata};
use super::message::{Message, StoreAck, StoreRequest};
use super::options::Options;
use super::region::{Region, recovery_label};
use super::registry::{Process, Registry};
use super::restarts::Restarts;
use super::slots::Slots;
use super::worker::node_for;
use super::{DiskRecord, Fx, Role, Timer};
use crate::windowing::EventTime;

/// The timer that fires when the worker with the oldest heartbeat may have timed out.
const HEARTBEAT_TIMEOUT: Timer = Timer::Again(0);

/// The state of the leading coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Coordinator {
    pub(super) salt: u64,
    /// The newest complete checkpoint, and the number of savepoints before it.
    pub(super) complete: Option<(u64, usize)>,
    /// The number of savepoints so far.
    pub(super) savepoints: usize,
    /// The number of the latest attempt. Its upper 32 bits are this coordinator's term.
    pub(super) attempt: u64,
    pub(super) phase: Phase,
    /// `JOB_FINISHED` or `JOB_FAILED`, while the store has yet to acknowledge that outcome.
    unstored: Option<u64>,
    /// The time at which scheduling began, which is after the job's submission became durable.
    pub(super) started: Option<LocalTime>,
    pub(super) regions: Vec<Region>,
    pub(super) workers: Registry,
    /// The time of the last round of heartbeat requests.
    polled: LocalTime,
    pub(super) slots: Slots,
    pub(super) checkpoints: Checkpoints,
    /// The sink tasks that have reached the end of their input, with the last checkpoint that each
    /// has committed.
    pub(super) ended: SortedMap<usize, u64>,
    pub(super) restarts: Restarts,
    /// The restarts of each region since the last complete checkpoint.
    pub(super) restarted: SortedMap<usize, i64>,
    /// The watermarks of the sources that take part in watermark alignment.
    pub(super) source_watermarks: SortedMap<usize, EventTime>,
    /// With high availability, the epoch of this coordinator's lease.
    pub(super) lease: Option<u64>,
}

/// The job's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    /// The job is running, starting or recovering.
    Running,
    /// The job has processed all input. `is_checked` is set once the external sink has checked the
    /// output.
    Finished { is_checked: bool },
    /// The job has failed permanently.
    Failed,
}

impl Coordinator {
    /// Starts a coordinator that has no lease. Without high availability, a restart loses the job.
    pub(super) fn boot(records: &[&DiskRecord], fx: &mut Fx<'_>) -> Coordinator {
        let (mut stored_salt, mut metadata) = (None, RecoveryMetadata::default());
        for record in records {
            match record {
                DiskRecord::Begun(salt) => stored_salt = Some(*salt),
                DiskRecord::Complete { checkpoint, savepoints, is_savepoint } => {
                    metadata.complete(*checkpoint, *savepoints, *is_savepoint);
                }
                _ => {}
            }
        }
        metadata.salt = stored_salt.unwrap_or_else(|| {
            let salt = fx.pick(u64::MAX);
            fx.append(DiskRecord::Begun(salt));
            salt
        });
        if stored_salt.is_some() && !metadata.has_ended() && !Options::is_highly_available(fx) {
            let (checkpoint, savepoints) = (JOB_FAILED, metadata.savepoints);
            metadata.complete(checkpoint, savepoints, false);
            fx.append(DiskRecord::Complete { checkpoint, savepoints, is_savepoint: false });
            fx.count("jobs_failed", 1);
        }
        Coordinator::begin(metadata, fx.incarnation(), None, fx)
    }

    /// Starts leading the job from its recovery metadata. `term` must be higher than that of any
    /// earlier coordinator.
    pub(super) fn begin(
        metadata: RecoveryMetadata,
        term: u64,
        lease: Option<u64>,
        fx: &mut Fx<'_>,
    ) -> Coordinator {
        let RecoveryMetadata { salt, complete, savepoints } = metadata;
        let phase = match complete {
            Some((JOB_FAILED, _)) => Phase::Failed,
            Some((JOB_FINISHED, _)) => Phase::Finished { is_checked: false },
            _ => Phase::Running,
        };
        if term > 0 && phase == Phase::Running {
            fx.band(&recovery_label(complete), "recovery", true);
            // A checkpoint's number includes the term in which it completed.
            let checkpointed_in = complete.map_or(0, |(checkpoint, _)| checkpoint >> 32);
            fx.gauge("consecutive_restarts", term.saturating_sub(checkpointed_in).cast_signed());
        }
        if let planned @ 1.. = Options::of(fx).planned_exceptions() {
            fx.gauge("task_exceptions_planned", (planned as u64).cast_signed());
        }
        let coordinator = Coordinator {
            salt,
            complete: complete.filter(|_| phase == Phase::Running),
            savepoints,
            attempt: term << 32,
            phase,
            unstored: None,
            started: None,
            regions: vec![Region::AwaitingSlots(fx.now()); fx.config().graph(savepoints).regions],
            workers: Registry::default(),
            polled: LocalTime(0),
            slots: Slots::default(),
            checkpoints: Checkpoints::new(term),
            ended: SortedMap::new(),
            restarts: Restarts::new(fx.now()),
            restarted: SortedMap::new(),
            source_watermarks: SortedMap::new(),
            lease,
        };
        fx.arm_synced(Timer::Repeat, Span::ZERO);
        fx.arm(Timer::Beat, fx.config().heartbeat);
        coordinator.schedule_savepoint(fx);
        coordinator
    }

    pub(super) fn graph<'a>(&self, fx: &Fx<'a>) -> &'a Graph {
        fx.config().graph(self.savepoints)
    }

    fn term(&self) -> u64 {
        self.attempt >> 32
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: &Message, fx: &mut Fx<'_>) {
        use Message::{Cancel, Deploy, Going, Trigger};
        if matches!(body, Deploy(_) | Going(_) | Cancel(_) | Trigger(_)) {
            self.workers.answered(from);
        }
        if let Some(StateMessage::Size { checkpoint, task, bytes }) = StateMessage::of(body) {
            return self.on_upload_size(from, checkpoint, (task, bytes), fx);
        }
        match *body {
            Message::Here(process_id) => self.on_heartbeat(Process { node: from, process_id }, fx),
            Message::Cancel(Message::EVERYTHING) => {
                if let Some(worker) = self.workers.newest(from) {
                    self.remove_worker(worker, "a worker shut down", fx);
                }
            }
            Message::Cancel(attempt) => self.on_cancelled(from, attempt, fx),
            Message::Deploy(ref deployment) => self.on_accepted(from, deployment.attempt),
            Message::Ready(attempt) => self.on_ready(from, attempt, false, fx),
            Message::Going(attempt) | Message::Lost { attempt, .. }
                if self.region_at(attempt).is_none() && attempt <= self.attempt =>
            {
                fx.send(from, Message::Cancel(attempt));
            }
            Message::Going(attempt) => self.on_ready(from, attempt, true, fx),
            Message::Lost { attempt, by_itself } => self.on_task_failure(attempt, by_itself, fx),
            Message::Trigger(ref cut) => self.checkpoints.on_triggered(from, cut.checkpoint),
            Message::Saved { attempt, checkpoint, task } if self.region_at(attempt).is_some() => {
                self.on_acknowledged(checkpoint, task, fx);
            }
            Message::Incomplete { checkpoint, task } => self.on_declined(checkpoint, task, fx),
            Message::Ended { attempt, task, committed } if self.region_at(attempt).is_some() => {
                self.ended.insert(task, committed);
                self.finish_if_done(fx);
            }
            Message::Reached { attempt, task, watermark } if self.region_at(attempt).is_some() => {
                self.source_watermarks.insert(task, watermark);
                let graph = self.graph(fx);
                let mut all = (0..graph.tasks.len()).filter(|task| graph.drift(*task).is_some());
                if all.all(|task| self.source_watermarks.contains_key(&task))
                    && let Some(slowest) = self.source_watermarks.values().min()
                {
                    fx.send(from, Message::Slowest { attempt, watermark: *slowest });
                }
            }
            // A source cannot update the lag metric while it is blocked or paused, so the
            // coordinator updates it too. In this direction, `watermark` is the append time of the
            // worker's oldest unread record.
            Message::Slowest { attempt, watermark } if self.region_at(attempt).is_some() => {
                let polled = EventTime::default().plus(Span(self.polled.0));
                fx.gauge("lag_ms", polled.0.saturating_sub(watermark.0).max(0));
            }
            Message::Kept(StoreAck::Newest(outcome)) if self.unstored == Some(outcome) => {
                self.unstored = None;
            }
            Message::Kept(StoreAck::Newest(checkpoint)) => {
                self.on_completion_stored(checkpoint, fx);
            }
            Message::Judged => {
                if let Phase::Finished { is_checked } = &mut self.phase {
                    *is_checked = true;
                }
            }
            _ => {}
        }
    }

    /// Handles a registration or the response to a heartbeat request.
    fn on_heartbeat(&mut self, worker: Process, fx: &mut Fx<'_>) {
        if self.workers.is_superseded(worker) {
            return;
        }
        let predecessor = self.workers.predecessor(worker);
        if self.workers.heartbeat(worker, fx.now()) {
            fx.send(worker.node, Message::Here(self.term()));
            self.expire_heartbeats(fx);
        }
        if let Some(predecessor) = predecessor {
            self.remove_worker(predecessor, "a worker restarted", fx);
        }
        self.repeat_completion(worker.node, fx);
    }

    fn on_heartbeat_refused(&mut self, worker: Process, fx: &mut Fx<'_>) {
        let refusals = self.workers.count_refusal(worker);
        if Options::of(fx).rpc_failure_threshold().is_some_and(|threshold| refusals >= threshold) {
            self.remove_worker(worker, "a worker is unreachable", fx);
        }
    }

    /// Disconnects the workers whose heartbeats have timed out, and arms the timer for the next
    /// possible timeout.
    fn expire_heartbeats(&mut self, fx: &mut Fx<'_>) {
        // Wait at least 1 ms. With a timeout of zero, a worker would register and time out in a
        // tight loop.
        let timeout = fx.config().heartbeat_timeout.max(Span::millis(1));
        while let Some((worker, silence)) = self.workers.oldest_heartbeat(fx.now()) {
            if silence < timeout {
                return fx.arm(HEARTBEAT_TIMEOUT, Span(timeout.0 - silence.0));
            }
            if !self.workers.is_superseded(worker) {
                fx.send(worker.node, Message::Cancel(Message::EVERYTHING));
            }
            self.remove_worker(worker, "a worker's heartbeat timed out", fx);
        }
    }

    /// Retransmits unacknowledged requests, and deploys the regions for which slots are available.
    fn retransmit_and_deploy(&mut self, fx: &mut Fx<'_>) {
        fx.arm(Timer::Repeat, fx.config().resend);
        self.started.get_or_insert(fx.now());
        let mut requests = Vec::new();
        if self.phase == Phase::Running {
            requests.extend(self.regions.iter().flat_map(super::scheduler::requests));
            requests.extend(self.checkpoints.requests());
        }
        self.workers.retransmit(requests, self.term(), fx);
        if self.phase != Phase::Running {
            return self.report_outcome(fx);
        }
        for worker in fx.all(Role::Worker).filter(|worker| !self.workers.knows(*worker)) {
            fx.send(worker, Message::Hello);
        }
        self.store_completion(fx);
        self.advance(fx);
    }

    /// Ends the job, and persists the outcome so that no later coordinator restarts it.
    pub(super) fn end_job(&mut self, phase: Phase, fx: &mut Fx<'_>) {
        let (checkpoint, metric) = match phase {
            Phase::Failed => (JOB_FAILED, "jobs_failed"),
            _ => (JOB_FINISHED, "jobs_finished"),
        };
        self.phase = phase;
        self.checkpoints.abort_all(fx);
        fx.count(metric, 1);
        if self.lease.is_some() {
            self.unstored = Some(checkpoint);
        } else {
            let savepoints = self.savepoints;
            fx.append(DiskRecord::Complete { checkpoint, savepoints, is_savepoint: false });
        }
        self.report_outcome(fx);
    }

    fn report_outcome(&self, fx: &mut Fx<'_>) {
        let (salt, savepoints) = (self.salt, self.savepoints);
        if let (Some(checkpoint), Some(epoch)) = (self.unstored, self.lease) {
            let outcome =
                StoreRequest::Newest { epoch, checkpoint, savepoints, is_savepoint: false };
            fx.send(node_for(Role::Store, 0, fx), Message::Put(outcome));
        }
        if self.phase == (Phase::Finished { is_checked: false }) {
            for outlet in fx.all(Role::Outlet) {
                fx.send(outlet, Message::Judge { salt, savepoints });
            }
        }
    }

    /// Gives up leadership and disconnects the workers, which then cancel their tasks.
    pub(super) fn stop(&mut self, fx: &mut Fx<'_>) {
        self.checkpoints.abort_all(fx);
        for worker in self.workers.current() {
            fx.send(worker.node, Message::Cancel(Message::EVERYTHING));
        }
        use Timer::{Beat, Checkpoint, Repeat, Restart, Savepoint};
        for timer in [Repeat, Checkpoint, Savepoint, Restart, Beat, HEARTBEAT_TIMEOUT] {
            fx.disarm(timer);
        }
    }

    /// Finishes the job if all sinks have reached the end of their input, and a checkpoint
    /// triggered after that is complete and committed.
    pub(super) fn finish_if_done(&mut self, fx: &mut Fx<'_>) {
        let graph = self.graph(fx);
        let sinks = || (0..graph.tasks.len()).filter(|task| graph.sink(*task).is_some());
        if self.phase != Phase::Running || !sinks().all(|sink| self.ended.contains_key(&sink)) {
            return;
        }
        if fx.config().checkpoint_interval().is_some() {
            let last = self.request_final_checkpoint(fx);
            let is_safe = |sink: usize| {
                graph.sink(sink) != Some(Sink::Transactional) || self.ended[&sink] >= last
            };
            let is_complete = self.complete.is_some_and(|(complete, _)| complete >= last);
            if !is_complete || !sinks().all(is_safe) {
                return;
            }
        }
        self.end_job(Phase::Finished { is_checked: false }, fx);
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        self.checkpoints.measure(fx);
        match timer {
            Timer::Repeat => self.retransmit_and_deploy(fx),
            Timer::Beat => {
                fx.arm(Timer::Beat, fx.config().heartbeat);
                self.polled = LocalTime(fx.elapsed().0);
                for worker in self.workers.request_heartbeats(self.term(), fx) {
                    self.on_heartbeat_refused(worker, fx);
                }
            }
            HEARTBEAT_TIMEOUT => self.expire_heartbeats(fx),
            Timer::Checkpoint => self.on_interval(fx),
            Timer::Savepoint => self.trigger_savepoint(fx),
            Timer::Expire(checkpoint) => self.on_checkpoint_timer(checkpoint, fx),
            Timer::Restart => self.advance(fx),
            _ => {}
        }
    }

    /// Handles a refused connection by failing the RPC immediately. Only refused heartbeats cause
    /// the worker to be unregistered.
    pub(super) fn on_refused(&mut self, to: NodeId, kind: usize, quote: u64, fx: &mut Fx<'_>) {
        self.workers.answered(to);
        match Message::KINDS[kind] {
            "Here" => {
                if let Some(worker) = self.workers.end_heartbeat_wait(to) {
                    self.on_heartbeat_refused(worker, fx);
                }
            }
            "Deploy" | "Go" => self.on_deployment_refused(quote, fx),
            "Cancel" => self.on_cancelled(to, quote, fx),
            "Trigger" => self.on_trigger_failed(quote, fx),
            _ => {}
        }
    }

    /// Whether the job has ended or all of its regions are running.
    pub(super) fn is_healthy(&self) -> bool {
        self.phase != Phase::Running || self.is_running()
    }

    pub(super) fn standing(&self) -> NodeStatus {
        let is = |what: fn(&Region) -> bool| self.regions.iter().any(what);
        let rank = match self.phase {
            Phase::Finished { .. } => "finished",
            Phase::Failed => "failed",
            Phase::Running if is(|region| matches!(region, Region::BackingOff { .. })) => {
                "backing-off"
            }
            Phase::Running if is(|region| matches!(region, Region::AwaitingSlots(_))) => {
                "gathering"
            }
            Phase::Running if is(|region| matches!(region, Region::Deploying { .. })) => {
                "deploying"
            }
            Phase::Running => "running",
        };
        NodeStatus { rank, epoch: self.attempt }
    }

    pub(super) fn view(&self, view: &mut rehearsal_sim::view::View) {
        let checkpoint = self.complete.map_or(0, |(checkpoint, _)| checkpoint);
        view.field("complete", checkpoint);
        view.field("pending", self.checkpoints.in_progress());
        view.field("savepoints", self.savepoints);
        view.replay_field("job::status", self.standing().rank);
        view.replay_field("job::last checkpoint", checkpoint);
        view.replay_field("job::checkpoints in progress", self.checkpoints.in_progress());
        view.replay_field("landmark::checkpoint", checkpoint);
        view.values(self.complete.map(|(checkpoint, _)| ("last complete checkpoint", checkpoint)));
    }
}
