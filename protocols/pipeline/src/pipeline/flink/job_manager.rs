//! The Flink coordinator: deploys regions, stores checkpoints and handles failures.

use std::ops::Range;
use std::sync::Arc;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::LocalTime;
use rehearsal_sim::view::View;

use super::backoff::{Backoff, Decision};
use super::checkpoints::Checkpoints;
use super::region::Region;
use super::registry::Registry;
use super::settings::{Availability, Failover};
use super::{Metadata, Snapshot};
use crate::pipeline::accounting::count_restart;
use crate::pipeline::membership::Process;
use crate::pipeline::{Application, Event, Fx, Message, Role, Stored, Timer};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct JobManager {
    metadata: Metadata,
    /// Whether the latest write of the metadata failed.
    is_unsaved: bool,
    /// When the previous process's leadership expires. `None` if there is no job to recover.
    leads_from: Option<LocalTime>,
    workers: Registry,
    regions: Vec<Region>,
    backoff: Backoff,
    checkpoints: Checkpoints,
}

impl Metadata {
    fn completed(&self) -> u64 {
        self.snapshots.first().map_or(0, |snapshot| snapshot.checkpoint)
    }

    fn count_restart(&mut self, fx: &mut Fx<'_>) {
        self.restarts += 1;
        fx.band(&"restart".into(), "recovery", true);
        count_restart(self.restarts, fx);
    }
}

impl JobManager {
    pub(crate) fn boot(stored: Option<Stored>, fx: &mut Fx<'_>) -> JobManager {
        let metadata =
            if let Some(Stored::Flink(metadata)) = stored { metadata } else { Metadata::default() };
        let (config, parallelism) = (fx.config(), fx.config().flink.parallelism);
        let size = if config.job.count { parallelism } else { 1 };
        let is_gone = fx.incarnation() > 0 && config.flink.leadership().is_none();
        let mut manager = JobManager {
            is_unsaved: false,
            leads_from: (!is_gone && !metadata.has_failed)
                .then_some(metadata.leads_until.max(fx.now())),
            workers: Registry::default(),
            regions: (0..parallelism).step_by(size).map(|at| Region::new(at..at + size)).collect(),
            backoff: Backoff::new(fx.now()),
            checkpoints: Checkpoints::new(metadata.completed(), fx),
            metadata,
        };
        if is_gone {
            manager.give_up(fx);
        } else if manager.leads_from.is_some() && manager.metadata.attempt > 0 {
            manager.metadata.count_restart(fx);
        }
        manager
    }

    fn is_leader(&self, fx: &Fx<'_>) -> bool {
        self.leads_from.is_some_and(|from| from <= fx.now())
    }

    /// The attempt of a region that is running or will run next.
    fn live_attempt(&self, region: &Region) -> u64 {
        region.attempt().unwrap_or(self.metadata.attempt + 1)
    }

    fn oldest_attempt(&self) -> u64 {
        self.regions.iter().map(|region| self.live_attempt(region)).min().unwrap_or(0)
    }

    fn region_of(&self, attempt: u64) -> Option<usize> {
        self.regions.iter().position(|region| region.attempt() == Some(attempt))
    }

    fn persist(&mut self, fx: &mut Fx<'_>) {
        let mut metadata = self.metadata.clone();
        if let Some(snapshots) = self.checkpoints.storing() {
            (metadata.snapshots, metadata.restarts) = (snapshots, 0);
        }
        self.is_unsaved = false;
        fx.rewrite(vec![Stored::Flink(metadata)]);
    }

    /// Renews the leadership three times per lease duration. Also retries a failed metadata write,
    /// because a successor must find the latest attempt.
    fn renew_leadership(&mut self, fx: &mut Fx<'_>) {
        let Some(duration) = fx.config().flink.leadership() else { return };
        let remaining = self.metadata.leads_until.max(fx.now()).since(fx.now());
        if self.is_unsaved || remaining.0 <= duration.0 / 3 * 2 {
            self.metadata.leads_until = fx.now() + duration;
            self.persist(fx);
        }
    }

    /// Deploys the regions that wait for slots, once it is known which checkpoint is the latest.
    fn schedule(&mut self, fx: &mut Fx<'_>) {
        for index in 0..self.regions.len() {
            let region = &self.regions[index];
            if !region.is_scheduled() || self.checkpoints.storing().is_some() {
                continue;
            }
            let others = self.regions.iter().filter(|other| other.subtasks != region.subtasks);
            let taken = others.flat_map(|other| other.slots.iter().copied()).collect();
            let startup = self.leads_from.map(|from| fx.now().since(from));
            if let Some(slots) =
                self.workers.allocate(region.subtasks.len(), &region.slots, taken, fx)
            {
                self.metadata.attempt += 1;
                self.persist(fx);
                self.regions[index].deploy(slots, &self.metadata, fx);
            } else if startup >= Some(fx.config().flink.slot_timeout) {
                self.fail_region(index, fx);
            }
        }
    }

    fn fail_region(&mut self, index: usize, fx: &mut Fx<'_>) {
        match fx.config().flink.failover {
            Failover::Region => self.fail(index..index + 1, fx),
            Failover::Full => self.fail(0..self.regions.len(), fx),
        }
    }

    fn fail(&mut self, regions: Range<usize>, fx: &mut Fx<'_>) {
        self.checkpoints.stop(fx);
        let at = match self.backoff.on_failure(fx) {
            Decision::GiveUp => return self.give_up(fx),
            Decision::Merge(at) => at,
            Decision::Restart(at) => {
                self.metadata.count_restart(fx);
                at
            }
        };
        for region in &mut self.regions[regions] {
            region.cancel(self.metadata.attempt + 1, Some(at), fx);
        }
        self.arm_restart(fx);
    }

    fn arm_restart(&self, fx: &mut Fx<'_>) {
        let times = self.regions.iter().filter_map(Region::restarts_at);
        if let Some(next) = times.filter(|at| *at > fx.now()).min() {
            fx.arm(Timer::JobRestart, next.since(fx.now()));
        }
    }

    fn give_up(&mut self, fx: &mut Fx<'_>) {
        fx.count("jobs_failed", (!self.metadata.has_failed).into());
        self.metadata.has_failed = true;
        self.persist(fx);
        for region in &mut self.regions {
            region.cancel(self.metadata.attempt + 1, None, fx);
        }
    }

    /// Registers a worker, and cancels its outdated attempts. [`Message::Ping`] cancels only those
    /// below the oldest live attempt, so a region that is further ahead needs its own `Cancel`.
    fn on_heartbeat(&mut self, process: Process, fx: &mut Fx<'_>) {
        let oldest = self.oldest_attempt();
        if process.1 > 0 && !self.workers.contains(process) {
            fx.send(process.0, Message::Ping { oldest });
        }
        self.workers.on_heartbeat(process, fx);
        for region in &self.regions {
            let (region, before) = (region.subtasks.start, self.live_attempt(region));
            if before > oldest {
                fx.send(process.0, Message::Cancel { region, before });
            }
        }
    }

    /// Stores a checkpoint, and announces it once it is durable.
    fn store(&mut self, checkpoint: u64, snapshots: &[Arc<Snapshot>], fx: &mut Fx<'_>) {
        // Any request renews a ZooKeeper session. A Kubernetes lease has only its own schedule.
        let config = &fx.config().flink;
        if matches!(config.availability, Availability::Zookeeper) {
            self.metadata.leads_until = fx.now() + config.session_timeout;
        }
        self.persist(fx);
        fx.emit_synced(Event::JobCommitted {
            offsets: snapshots.iter().flat_map(|one| one.source.offsets.clone()).collect(),
            written: Some(snapshots.iter().flat_map(|one| &one.sink.written).copied().collect()),
        });
        for region in &self.regions {
            let Some(attempt) = region.attempt() else { continue };
            for worker in region.workers() {
                fx.send_synced(worker, Message::CheckpointComplete { attempt, checkpoint });
            }
        }
        fx.send_synced(fx.me(), Message::CheckpointStored { checkpoint });
    }

    pub(crate) fn status(&self) -> &'static str {
        if self.metadata.has_failed {
            "failed"
        } else if self.regions.iter().any(|region| region.attempt().is_none()) {
            "waiting"
        } else if self.regions.iter().all(Region::is_running) {
            "running"
        } else {
            "restoring"
        }
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.field("attempt", self.metadata.attempt);
        view.field("checkpoint", self.metadata.completed());
        view.replay_field("landmark::checkpoint", self.metadata.completed());
    }
}

impl Application for JobManager {
    fn on_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        match message {
            _ if !self.is_leader(fx) => {}
            Message::Pong { incarnation } => self.on_heartbeat((from, incarnation), fx),
            Message::Disconnect { incarnation } => self.workers.remove((from, incarnation)),
            Message::Initializing { attempt } | Message::Running { attempt } => {
                if let Some(index) = self.region_of(attempt) {
                    let was_running = self.regions[index].is_running();
                    self.regions[index].on_deployed(from, message == Message::Running { attempt });
                    if !was_running && self.regions.iter().all(Region::is_running) {
                        fx.band(&"restart".into(), "recovery", false);
                    }
                }
            }
            Message::TaskFailed { attempt } => {
                if let Some(index) = self.region_of(attempt) {
                    self.fail_region(index, fx);
                }
            }
            Message::Cancelled { region, before } => {
                if let Some(one) = self.regions.iter_mut().find(|one| one.subtasks.start == region)
                {
                    one.on_cancelled(from, before);
                }
            }
            Message::Triggered { attempt, checkpoint } if self.region_of(attempt).is_some() => {
                self.checkpoints.on_triggered(from, checkpoint);
            }
            Message::AcknowledgeCheckpoint { attempt, subtask, snapshot }
                if self.region_of(attempt).is_some() =>
            {
                let checkpoint = snapshot.checkpoint;
                self.checkpoints.on_triggered(from, checkpoint);
                if self.checkpoints.on_snapshot(subtask, snapshot, fx) {
                    self.store(checkpoint, &self.checkpoints.storing().unwrap_or_default(), fx);
                }
            }
            Message::CheckpointStored { checkpoint } => {
                if let Some(snapshots) = self.checkpoints.on_stored(checkpoint, fx) {
                    (self.metadata.snapshots, self.metadata.restarts) = (snapshots, 0);
                }
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        match timer {
            Timer::JobInterval => self.checkpoints.on_interval(fx),
            Timer::JobRestart => self.arm_restart(fx),
            _ if self.is_leader(fx) => {
                self.renew_leadership(fx);
                self.workers.tick(self.oldest_attempt(), fx);
                self.regions.iter().for_each(|region| region.call(fx));
                self.checkpoints.tick(&self.regions, fx);
                // Resend `CheckpointStored`, in case an overloaded inbox dropped it.
                if let Some(snapshot) = self.checkpoints.storing().and_then(|mut all| all.pop()) {
                    let checkpoint = snapshot.checkpoint;
                    fx.send_synced(fx.me(), Message::CheckpointStored { checkpoint });
                }
                self.schedule(fx);
            }
            _ => {}
        }
    }

    fn on_disconnect(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        self.workers.fail_heartbeats(peer, u64::MAX, fx);
        self.checkpoints.on_unreachable(peer, fx);
        for index in 0..self.regions.len() {
            if self.regions[index].on_unreachable(peer) {
                self.fail_region(index, fx);
            }
        }
    }

    fn on_write_failed(&mut self, fx: &mut Fx<'_>) {
        self.is_unsaved = true;
        self.checkpoints.on_write_failed(fx);
        // Restart the call timeouts, because the calls that waited for the failed write were never
        // sent.
        for region in self.regions.iter_mut().filter(|region| region.attempt().is_some()) {
            region.called = fx.now();
        }
    }

    /// Disconnects the workers, which cancel their subtasks, and releases the leadership.
    fn stop(&mut self, fx: &mut Fx<'_>) {
        if self.is_leader(fx) {
            let oldest = self.metadata.attempt + 1;
            fx.all(Role::Worker).for_each(|worker| fx.send(worker, Message::Ping { oldest }));
            self.metadata.leads_until = fx.now();
            if fx.config().flink.leadership().is_some() {
                self.persist(fx);
            } else {
                self.give_up(fx);
            }
        }
        self.leads_from = None;
        fx.exit("SIGTERM");
    }

    fn advance(&mut self, fx: &mut Fx<'_>) {
        if !self.is_leader(fx) {
            return;
        }
        if self.checkpoints.take_intolerable(fx) && !self.metadata.has_failed {
            self.fail(0..self.regions.len(), fx);
        }
        let mut is_due = false;
        for index in 0..self.regions.len() {
            if self.regions[index].is_broken(&self.workers, fx) {
                self.fail_region(index, fx);
            }
            is_due |= self.regions[index].finish_waiting(&self.workers, fx);
        }
        if is_due {
            self.renew_leadership(fx);
            self.schedule(fx);
        }
        self.checkpoints.advance(self.metadata.attempt, &self.regions, fx);
    }
}
