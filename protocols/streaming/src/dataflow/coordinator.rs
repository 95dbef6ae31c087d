//! The coordinator: decides where tasks run, begins checkpoints, and starts again what has failed. What it must
//! not forget is on its disk; all else it asks for.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{NodeId, Standing};
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::{LocalTime, Span};

use super::config::{Failover, Mode};
use super::contender::{JOB_FAILED, Known};
use super::graph::Graph;
use super::job::Sink;
use super::message::{Cut, Deployment, Done, Message, Put};
use super::region::{Pending, Region, goes_back_to, lane, workers_of};
use super::restarts::Restarts;
use super::worker::one_of;
use super::{Bug, Event, Fx, Kept, Role, Timer};
use crate::windowing::EventTime;

const BY_ITSELF: &str = "a task failed by itself";

/// A coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Coordinator {
    salt: u64,
    /// The newest checkpoint that is complete, and how many savepoints were behind the job when it was taken.
    complete: Option<(u64, usize)>,
    /// How many savepoints are behind the job now.
    savepoints: usize,
    /// The number of the next checkpoint.
    next: u64,
    attempt: u64,
    phase: Phase,
    regions: Vec<Region>,
    /// The workers that are there: the life each is in, and when it was heard last.
    workers: SortedMap<NodeId, (u64, LocalTime)>,
    /// Checkpoints under way.
    pending: SortedMap<u64, Pending>,
    /// Whether a checkpoint is due and waits for one in progress.
    is_queued: bool,
    /// How many failed since the last that was complete.
    expired: u32,
    /// Sinks that have heard the end of their streams, and what they have committed.
    ended: SortedMap<usize, u64>,
    /// The first checkpoint that was begun after that: it has everything in it.
    last: Option<u64>,
    restarts: Restarts,
    /// The restarts of each region since the last complete checkpoint.
    restarted: SortedMap<usize, i64>,
    /// Up to where sources have read that wait for each other.
    reached: SortedMap<usize, EventTime>,
    /// The number of its lease, where it is not the only coordinator.
    pub(super) lease: Option<u64>,
    /// A complete checkpoint of which the store may not know yet, and how long it took.
    writing: Option<(Cut, Span)>,
}

/// What the job is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// Runs, or tries to.
    Running,
    /// Is done: the results are being looked at, or have been.
    Finished { is_judged: bool },
    /// Failed permanently. With several coordinators, the store must acknowledge that.
    Failed { is_stored: bool },
}

impl Coordinator {
    /// The first start, and every restart: from what the disk kept.
    pub(super) fn boot(records: &[&Kept], fx: &mut Fx<'_>) -> Coordinator {
        let (mut begun, mut known) = (None, Known::default());
        for record in records {
            match record {
                Kept::Begun(salt) => begun = Some(*salt),
                Kept::Complete { checkpoint, savepoints, is_savepoint } => {
                    known.complete(*checkpoint, *savepoints, *is_savepoint);
                }
                _ => {}
            }
        }
        known.salt = begun.unwrap_or_else(|| {
            let salt = fx.pick(u64::MAX);
            fx.append(Kept::Begun(salt));
            salt
        });
        // A checkpoint's number includes the incarnation that completed it.
        let checkpointed_in = known.complete.map_or(0, |(checkpoint, _)| checkpoint >> 32);
        let restarts = fx.incarnation().saturating_sub(checkpointed_in);
        fx.gauge("consecutive_restarts", restarts.cast_signed());
        Coordinator::begin(known, fx.incarnation(), None, fx)
    }

    /// Begins to lead, or begins anew: nobody before had such a number.
    pub(super) fn begin(
        known: Known,
        life: u64,
        lease: Option<u64>,
        fx: &mut Fx<'_>,
    ) -> Coordinator {
        let Known { salt, complete, savepoints } = known;
        let regions = fx.config().graph(savepoints).regions;
        let has_failed = known.has_failed();
        if life > 0 && !has_failed {
            fx.band(&goes_back_to(complete), "recovery", true);
        }
        let coordinator = Coordinator {
            salt,
            complete: complete.filter(|_| !has_failed),
            savepoints,
            // Numbers of a former life are not used again: their snapshots may still be on their way.
            next: (life << 32) + 1,
            attempt: life << 32,
            phase: if has_failed { Phase::Failed { is_stored: true } } else { Phase::Running },
            regions: vec![Region::Gathering(fx.now()); regions],
            workers: SortedMap::new(),
            pending: SortedMap::new(),
            is_queued: false,
            expired: 0,
            ended: SortedMap::new(),
            last: None,
            restarts: Restarts::new(fx.now()),
            restarted: SortedMap::new(),
            reached: SortedMap::new(),
            lease,
            writing: None,
        };
        fx.arm_synced(Timer::Repeat, Span::ZERO);
        if let Some(at) = fx.config().savepoints.get(savepoints) {
            fx.arm(Timer::Savepoint, Span(at.0.saturating_sub(fx.now().0)));
        }
        coordinator
    }

    fn graph<'a>(&self, fx: &Fx<'a>) -> &'a Graph {
        fx.config().graph(self.savepoints)
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: &Message, fx: &mut Fx<'_>) {
        match *body {
            Message::Here(life) => self.hear(from, life, fx),
            Message::Ready(attempt) => self.on_ready(from, attempt, false, fx),
            Message::Going(attempt) => self.on_ready(from, attempt, true, fx),
            Message::Lost { attempt, by_itself } => {
                if let Some(region) = self.region_at(attempt) {
                    let why = if by_itself { BY_ITSELF } else { "a worker is down" };
                    self.fail(&[region], why, fx);
                }
            }
            Message::Saved { attempt, checkpoint, task } if self.region_at(attempt).is_some() => {
                self.on_saved(checkpoint, task, fx);
            }
            Message::Ended { attempt, task, committed } if self.region_at(attempt).is_some() => {
                self.ended.insert(task, committed);
                self.end(fx);
            }
            Message::Reached { attempt, task, watermark } if self.region_at(attempt).is_some() => {
                self.reached.insert(task, watermark);
                let graph = self.graph(fx);
                let mut all = (0..graph.tasks.len()).filter(|task| graph.drift(*task).is_some());
                if all.all(|task| self.reached.contains_key(&task))
                    && let Some(slowest) = self.reached.values().min()
                {
                    fx.send(from, Message::Slowest { attempt, watermark: *slowest });
                }
            }
            Message::Kept(Done::Newest(JOB_FAILED)) => {
                self.phase = Phase::Failed { is_stored: true }
            }
            Message::Kept(Done::Newest(checkpoint)) => {
                let is_it = |(cut, _): &mut (Cut, Span)| cut.checkpoint == checkpoint;
                if let Some((cut, took)) = self.writing.take_if(is_it) {
                    self.completed(&cut, took, fx);
                }
            }
            Message::Judged => {
                if let Phase::Finished { is_judged } = &mut self.phase {
                    *is_judged = true;
                }
            }
            _ => {}
        }
    }

    /// Which region is at an attempt.
    fn region_at(&self, attempt: u64) -> Option<usize> {
        let is_at = |region: &Region| region.deployment().is_some_and(|of| of.attempt == attempt);
        self.regions.iter().position(is_at).filter(|_| self.phase == Phase::Running)
    }

    /// The regions that have tasks on a worker.
    fn regions_on(&self, worker: NodeId, fx: &Fx<'_>) -> Vec<usize> {
        let graph = self.graph(fx);
        let has = |region: &Region| {
            region.deployment().is_some_and(|of| workers_of(graph, of).any(|one| one == worker))
        };
        (0..self.regions.len()).filter(|at| has(&self.regions[*at])).collect()
    }

    /// A worker is there. One that is in another life than before has lost its tasks.
    fn hear(&mut self, worker: NodeId, life: u64, fx: &mut Fx<'_>) {
        let known = self.workers.insert(worker, (life, fx.now()));
        if matches!(self.phase, Phase::Failed { .. }) {
            // The word that the job is given up may have been lost.
            fx.send(worker, Message::Cancel(Message::EVERYTHING));
        }
        let hit = self.regions_on(worker, fx);
        if !hit.is_empty() && known.is_some_and(|(before, _)| before != life) {
            self.fail(&hit, "a worker started anew", fx);
        } else if let (Some(cut), Some((checkpoint, _))) = (self.cut(0, false), self.complete) {
            fx.send(worker, Message::Complete(Cut { checkpoint, ..cut }));
        }
    }

    /// A checkpoint over all regions, if all of them run.
    fn cut(&self, checkpoint: u64, is_savepoint: bool) -> Option<Cut> {
        let attempt = |region: &Region| match region {
            Region::Running(of) => Some(of.attempt),
            _ => None,
        };
        let attempts: Option<Vec<u64>> = self.regions.iter().map(attempt).collect();
        Some(Cut { checkpoint, is_savepoint, attempts: Arc::new(attempts?) })
    }

    /// Gives the tasks of a region to the workers with the fewest, when there are enough slots.
    fn deploy(&mut self, region: usize, fx: &mut Fx<'_>) {
        let (graph, slots) = (self.graph(fx), fx.config().slots);
        let mut free: SortedMap<NodeId, u32> = self.workers.keys().map(|one| (*one, 0)).collect();
        for of in self.regions.iter().filter_map(Region::deployment) {
            for worker in workers_of(graph, of) {
                free.entry(worker).and_modify(|tasks| *tasks += 1);
            }
        }
        // Somebody has to stand for those of other regions; nobody asks.
        let Some(anybody) = free.keys().next().copied() else { return };
        let mut workers = vec![anybody; graph.tasks.len()];
        for (task, worker) in graph.tasks.iter().zip(&mut workers) {
            if task.region == region {
                let Some((one, tasks)) = free.iter_mut().min_by_key(|(_, tasks)| **tasks) else {
                    return;
                };
                if *tasks >= slots {
                    return; // there will be more workers
                }
                *tasks += 1;
                *worker = *one;
            }
        }
        self.attempt += 1;
        let (attempt, savepoints, restore) = (self.attempt, self.savepoints, self.complete);
        let lives = self.workers.iter().map(|(worker, (life, _))| (*worker, *life)).collect();
        let (workers, lives, salt) = (Arc::new(workers), Arc::new(lives), self.salt);
        let of = Deployment { attempt, region, savepoints, workers, lives, restore, salt };
        let restore = restore.map(|(checkpoint, _)| checkpoint);
        fx.note(Event::Deployed { attempt, region, restore });
        let waiting = workers_of(graph, &of).collect();
        self.regions[region] = Region::Deploying { of: Arc::new(of), is_going: false, waiting };
        self.tell(region, fx);
    }

    /// A worker has its tasks, or has begun with them.
    fn on_ready(&mut self, worker: NodeId, attempt: u64, has_begun: bool, fx: &mut Fx<'_>) {
        let Some(region) = self.region_at(attempt) else { return };
        let graph = self.graph(fx);
        let Region::Deploying { of, is_going, waiting } = &mut self.regions[region] else { return };
        if *is_going != has_begun || !waiting.remove(&worker) || !waiting.is_empty() {
            return;
        }
        if !has_begun {
            *is_going = true;
            *waiting = workers_of(graph, of).collect();
            self.tell(region, fx);
            return;
        }
        self.regions[region] = Region::Running(of.clone());
        self.restarts.runs(fx.now());
        fx.count("attempts", 1);
        if self.cut(0, false).is_some() {
            fx.band(&goes_back_to(self.complete), "recovery", false);
            if let Some(rhythm) = fx.config().rhythm() {
                fx.arm(Timer::Checkpoint, rhythm);
            }
        }
    }

    /// Tells workers what a region waits for.
    fn tell(&self, region: usize, fx: &mut Fx<'_>) {
        let Region::Deploying { of, is_going, waiting } = &self.regions[region] else { return };
        for worker in waiting {
            let message = match is_going {
                false => Message::Deploy(of.clone()),
                true => Message::Go(of.attempt),
            };
            fx.send(*worker, message);
        }
    }

    /// Says again what workers have not confirmed.
    fn repeat(&mut self, fx: &mut Fx<'_>) {
        fx.arm(Timer::Repeat, fx.config().resend);
        if let Phase::Finished { is_judged: false } = self.phase {
            for outlet in fx.all(Role::Outlet) {
                let (salt, savepoints) = (self.salt, self.savepoints);
                fx.send(outlet, Message::Judge { salt, savepoints });
            }
        }
        if self.phase != Phase::Running {
            return self.store_failure(fx);
        }
        self.write(fx);
        for region in 0..self.regions.len() {
            if let Region::Gathering(since) = self.regions[region] {
                let known = |worker: &NodeId| self.workers.contains_key(worker);
                let missing: Vec<NodeId> =
                    fx.all(Role::Worker).filter(|worker| !known(worker)).collect();
                let waited = fx.now().since(since).0 >= fx.config().resend.0.saturating_mul(3);
                missing.iter().for_each(|worker| fx.send(*worker, Message::Hello));
                if (missing.is_empty() || waited) && self.writing.is_none() {
                    self.deploy(region, fx);
                }
            }
            self.tell(region, fx);
        }
        let workers: SortedSet<NodeId> = self.all_workers(fx);
        for pending in self.pending.values() {
            for worker in &workers {
                fx.send(*worker, Message::Trigger(pending.cut.clone()));
            }
        }
        let limit = fx.config().heartbeat_timeout;
        let is_late = |(_, heard): &(u64, LocalTime)| fx.now().since(*heard) > limit;
        let silent = workers.iter().filter(|one| self.workers.get(one).is_none_or(is_late));
        let mut hit: Vec<usize> = silent.flat_map(|worker| self.regions_on(*worker, fx)).collect();
        hit.sort_unstable();
        hit.dedup();
        self.workers.retain(|_, known| !is_late(known));
        if !hit.is_empty() {
            self.fail(&hit, "a worker is silent", fx);
        }
    }

    /// The workers that run something.
    fn all_workers(&self, fx: &Fx<'_>) -> SortedSet<NodeId> {
        let deployments = self.regions.iter().filter_map(Region::deployment);
        deployments.flat_map(|of| workers_of(self.graph(fx), of)).collect()
    }

    /// Something failed: these regions start again from the last checkpoint, if they may.
    fn fail(&mut self, regions: &[usize], why: &'static str, fx: &mut Fx<'_>) {
        fx.count("failures", 1);
        fx.note(Event::Failed { why, by_itself: why == BY_ITSELF });
        self.abandon(fx);
        let after = self.restarts.fail(&fx.config().restart(), fx.now());
        let is_full = after.is_none() || fx.config().failover == Failover::Full;
        let graph = self.graph(fx);
        for region in (0..self.regions.len()).filter(|at| is_full || regions.contains(at)) {
            if let Some(of) = self.regions[region].deployment() {
                let workers: SortedSet<NodeId> = workers_of(graph, of).collect();
                workers.iter().for_each(|worker| fx.send(*worker, Message::Cancel(of.attempt)));
            }
            if after.is_some() && self.regions[region].deployment().is_some() {
                let restarts = self.restarted.entry(region).or_default();
                *restarts += 1;
                fx.gauge("consecutive_restarts", *restarts);
            }
            self.regions[region] = Region::Backing;
            self.ended.retain(|task, _| graph.tasks[*task].region != region);
        }
        fx.band(&goes_back_to(self.complete), "recovery", after.is_some());
        let Some(after) = after else {
            self.phase = Phase::Failed { is_stored: false };
            self.store_failure(fx);
            fx.count("jobs_failed", 1);
            return;
        };
        self.last = None;
        self.reached.clear();
        fx.arm(Timer::Restart, after);
    }

    /// Persists a permanent failure, so that no later coordinator restarts the job.
    fn store_failure(&mut self, fx: &mut Fx<'_>) {
        let Phase::Failed { is_stored: is_stored @ false } = &mut self.phase else { return };
        let (checkpoint, savepoints, is_savepoint) = (JOB_FAILED, self.savepoints, false);
        if let Some(epoch) = self.lease {
            let failure = Put::Newest { epoch, checkpoint, savepoints, is_savepoint };
            fx.send(one_of(Role::Store, 0, fx), Message::Put(failure));
        } else {
            fx.append(Kept::Complete { checkpoint, savepoints, is_savepoint });
            *is_stored = true;
        }
    }

    /// Starts the queued checkpoint if it can start. A savepoint that is due goes first.
    fn start_queued(&mut self, fx: &mut Fx<'_>) {
        let is_savepoint =
            fx.config().savepoints.get(self.savepoints).is_some_and(|at| at.0 <= fx.now().0);
        if self.is_queued && self.checkpoint(is_savepoint, fx) && is_savepoint {
            fx.disarm(Timer::Savepoint);
        }
    }

    /// Aborts the checkpoints in progress and the queued one.
    fn abandon(&mut self, fx: &mut Fx<'_>) {
        self.is_queued = false;
        for checkpoint in std::mem::take(&mut self.pending).into_keys() {
            fx.stage(&lane(checkpoint), "aborted");
            fx.disarm(Timer::Expire(checkpoint));
        }
    }

    /// Begins a checkpoint, if there may be another one; gives back whether it has.
    fn checkpoint(&mut self, is_savepoint: bool, fx: &mut Fx<'_>) -> bool {
        let config = &fx.config().checkpointing;
        let most = if is_savepoint { 1 } else { config.max_concurrent as usize };
        let stops = self.pending.values().any(|pending| pending.cut.is_savepoint);
        let may = self.phase == Phase::Running
            && !stops
            && self.writing.is_none()
            && self.pending.len() < most;
        let Some(cut) = self.cut(self.next, is_savepoint).filter(|_| may) else { return false };
        self.next += 1;
        self.is_queued = false;
        if !fx.config().has_batches() {
            fx.arm(Timer::Expire(cut.checkpoint), config.timeout); // a batch takes what it takes
        }
        for worker in self.all_workers(fx) {
            fx.send(worker, Message::Trigger(cut.clone()));
        }
        fx.stage(&lane(cut.checkpoint), "triggered");
        let (since, missing) = (fx.now(), (0..self.graph(fx).tasks.len()).collect());
        self.pending.insert(cut.checkpoint, Pending { cut, since, missing });
        true
    }

    /// A task's part of a checkpoint is safe; with the last one the checkpoint is complete.
    fn on_saved(&mut self, checkpoint: u64, task: usize, fx: &mut Fx<'_>) {
        let Some(pending) = self.pending.get_mut(&checkpoint) else { return };
        let is_first = pending.missing.len() == fx.config().graph(self.savepoints).tasks.len();
        if pending.missing.remove(&task) && is_first {
            fx.stage(&lane(checkpoint), "partly acknowledged");
        }
        let most = mutant!(fx, Bug::CompleteWithoutOne, 0, 1);
        if pending.missing.len() > most {
            return;
        }
        let took = fx.now().since(pending.since);
        let cut = pending.cut.clone();
        let older: Vec<u64> =
            self.pending.range(..=checkpoint).map(|(number, _)| *number).collect();
        for number in older {
            fx.stage(&lane(number), if number == checkpoint { "complete" } else { "subsumed" });
            self.pending.remove(&number);
            fx.disarm(Timer::Expire(number));
        }
        self.expired = 0;
        if self.lease.is_some() {
            self.writing = Some((cut, took));
            return self.write(fx);
        }
        let (savepoints, is_savepoint) = (self.savepoints, cut.is_savepoint);
        fx.append(Kept::Complete { checkpoint, savepoints, is_savepoint });
        self.completed(&cut, took, fx);
    }

    /// Has the store write down which checkpoint is the newest. Until it is known whether it has, there is nothing
    /// to go back to.
    fn write(&self, fx: &mut Fx<'_>) {
        if let (Some((cut, _)), Some(epoch)) = (&self.writing, self.lease) {
            let Cut { checkpoint, is_savepoint, .. } = *cut;
            let savepoints = self.savepoints;
            let newest = Put::Newest { epoch, checkpoint, savepoints, is_savepoint };
            fx.send(one_of(Role::Store, 0, fx), Message::Put(newest));
        }
    }

    /// Leads no more.
    pub(super) fn stop(&mut self, fx: &mut Fx<'_>) {
        self.abandon(fx);
        let timers = [Timer::Repeat, Timer::Checkpoint, Timer::Savepoint, Timer::Restart];
        timers.into_iter().for_each(|timer| fx.disarm(timer));
    }

    /// A checkpoint is complete, and that will not be forgotten.
    fn completed(&mut self, cut: &Cut, took: Span, fx: &mut Fx<'_>) {
        let Cut { checkpoint, is_savepoint, .. } = *cut;
        self.complete = Some((checkpoint, self.savepoints));
        let exactly = fx.config().checkpointing.mode == Mode::ExactlyOnce;
        let tasks = self.graph(fx).tasks.len();
        fx.note_synced(Event::Complete { checkpoint, exactly, tasks });
        fx.count("checkpoints", 1);
        self.restarted.clear();
        fx.gauge("checkpoint_ms", (took.0 / 1_000_000).cast_signed());
        for worker in fx.all(Role::Worker) {
            fx.send_synced(worker, Message::Complete(cut.clone()));
        }
        for store in fx.all(Role::Store) {
            fx.send_synced(store, Message::Forget(checkpoint));
        }
        if is_savepoint {
            self.reshape(fx);
        }
        let pause = fx.config().checkpointing.min_pause;
        if pause > Span::ZERO || fx.config().has_batches() {
            let rhythm = fx.config().rhythm().unwrap_or_default();
            let rhythm = Span(rhythm.0.saturating_sub(took.0)).max(Span::millis(1));
            fx.arm(Timer::Checkpoint, rhythm.max(pause));
        }
        self.end(fx);
        self.start_queued(fx);
    }

    /// A savepoint is complete: the job goes on from it in its next shape.
    fn reshape(&mut self, fx: &mut Fx<'_>) {
        self.savepoints += 1;
        fx.count("savepoints", 1);
        self.abandon(fx);
        self.ended.clear();
        self.reached.clear();
        self.last = None;
        self.regions = vec![Region::Gathering(fx.now()); self.graph(fx).regions];
        fx.arm_synced(Timer::Repeat, Span::ZERO);
        if let Some(at) = fx.config().savepoints.get(self.savepoints) {
            fx.arm(Timer::Savepoint, Span(at.0.saturating_sub(fx.now().0)));
        }
    }

    /// The job is done when all sinks have heard the end, and a checkpoint that was begun after that is complete
    /// and committed.
    fn end(&mut self, fx: &mut Fx<'_>) {
        let graph = self.graph(fx);
        let sinks = || (0..graph.tasks.len()).filter(|task| graph.sink(*task).is_some());
        if self.phase != Phase::Running || !sinks().all(|sink| self.ended.contains_key(&sink)) {
            return;
        }
        if fx.config().rhythm().is_some() {
            let last = *self.last.get_or_insert(self.next);
            if last == self.next && !fx.config().has_batches() {
                // The final checkpoint does not wait for the interval.
                self.is_queued = true;
                self.start_queued(fx);
            }
            let is_safe = |sink: usize| {
                graph.sink(sink) != Some(Sink::Transactional) || self.ended[&sink] >= last
            };
            let is_complete = self.complete.is_some_and(|(complete, _)| complete >= last);
            if !is_complete || !sinks().all(is_safe) {
                return;
            }
        }
        self.phase = Phase::Finished { is_judged: false };
        self.abandon(fx);
        fx.count("jobs_finished", 1);
        self.repeat(fx);
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        // A checkpoint that expires or never completes has taken at least this long.
        if let Some(oldest) = self.pending.values().next() {
            fx.gauge("checkpoint_ms", (fx.now().since(oldest.since).0 / 1_000_000).cast_signed());
        }
        match timer {
            Timer::Repeat => self.repeat(fx),
            Timer::Checkpoint => {
                // After a batch or a minimum pause, `completed` sets this timer again.
                let can_queue =
                    !fx.config().has_batches() && fx.config().checkpointing.min_pause == Span::ZERO;
                if !self.checkpoint(false, fx) && can_queue {
                    self.is_queued |= !self.pending.is_empty() || self.writing.is_some();
                }
                if let Some(rhythm) = fx.config().rhythm().filter(|_| !fx.config().has_batches()) {
                    fx.arm(Timer::Checkpoint, rhythm);
                }
            }
            Timer::Savepoint => self.savepoint(fx),
            Timer::Expire(checkpoint) => {
                let Some(pending) = self.pending.remove(&checkpoint) else { return };
                fx.count("checkpoints_expired", 1);
                fx.stage(&lane(checkpoint), "expired");
                self.expired += 1;
                let tolerable = fx.config().checkpointing.tolerable_failures;
                if self.expired > tolerable || pending.cut.is_savepoint {
                    let all: Vec<usize> = (0..self.regions.len()).collect();
                    self.fail(&all, "a checkpoint took too long", fx);
                }
                if pending.cut.is_savepoint {
                    fx.arm(Timer::Savepoint, fx.config().resend);
                }
                self.start_queued(fx);
            }
            Timer::Restart if self.phase == Phase::Running => {
                for region in &mut self.regions {
                    if *region == Region::Backing {
                        *region = Region::Gathering(fx.now());
                    }
                }
                self.repeat(fx);
            }
            _ => {} // the workers'
        }
    }

    /// Stops the job with a savepoint, now or as soon as it can.
    fn savepoint(&mut self, fx: &mut Fx<'_>) {
        if self.phase == Phase::Running && !self.checkpoint(true, fx) {
            fx.arm(Timer::Savepoint, fx.config().resend);
        }
    }

    pub(super) fn on_refused(&mut self, to: NodeId, fx: &mut Fx<'_>) {
        self.workers.remove(&to);
        let hit = self.regions_on(to, fx);
        if !hit.is_empty() && self.phase == Phase::Running {
            self.fail(&hit, "a worker is down", fx);
        }
    }

    pub(super) fn standing(&self) -> Standing {
        let is = |what: fn(&Region) -> bool| self.regions.iter().any(what);
        let rank = match self.phase {
            Phase::Finished { .. } => "finished",
            Phase::Failed { .. } => "failed",
            Phase::Running if is(|region| matches!(region, Region::Backing)) => "backing-off",
            Phase::Running if is(|region| matches!(region, Region::Gathering(_))) => "gathering",
            Phase::Running if is(|region| matches!(region, Region::Deploying { .. })) => {
                "deploying"
            }
            Phase::Running => "running",
        };
        Standing { rank, epoch: self.attempt }
    }

    pub(super) fn view(&self, view: &mut rehearsal_sim::view::View) {
        let checkpoint = self.complete.map_or(0, |(checkpoint, _)| checkpoint);
        view.field("complete", checkpoint);
        view.field("pending", self.pending.len());
        view.field("savepoints", self.savepoints);
        view.replay_field("job::status", self.standing().rank);
        view.replay_field("job::last checkpoint", checkpoint);
        view.replay_field("job::checkpoints in progress", self.pending.len());
        view.replay_field("landmark::checkpoint", checkpoint);
    }
}
