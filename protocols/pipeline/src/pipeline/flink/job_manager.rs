//! The Flink coordinator: deploys subtasks, completes checkpoints and restarts the job.

use std::sync::Arc;

use rehearsal_protocols_streaming::dataflow::restarts::Restarts;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::LocalTime;
use rehearsal_sim::view::View;

use super::{Deployment, Metadata, Snapshot};
use crate::pipeline::membership::Membership;
use crate::pipeline::{Application, Event, Fx, Message, Role, Stored, Timer, gauge_ms};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct JobManager {
    metadata: Metadata,
    workers: Membership,
    restarts: Restarts,
    is_backing_off: bool,
    deployment: Option<Arc<Deployment>>,
    /// Workers whose subtasks are not running yet.
    starting: SortedSet<NodeId>,
    is_checkpoint_due: bool,
    /// The start of the checkpoint in progress, and the snapshots received for it.
    pending: Option<(LocalTime, SortedMap<usize, Arc<Snapshot>>)>,
}

impl JobManager {
    pub(crate) fn boot(stored: Option<Stored>, fx: &mut Fx<'_>) -> JobManager {
        fx.arm(Timer::JobInterval, fx.config().flink.interval);
        JobManager {
            metadata: if let Some(Stored::Flink(metadata)) = stored {
                metadata
            } else {
                Metadata::default()
            },
            workers: Membership::default(),
            restarts: Restarts::new(fx.now()),
            is_backing_off: false,
            deployment: None,
            starting: SortedSet::new(),
            is_checkpoint_due: false,
            pending: None,
        }
    }

    fn completed(&self) -> u64 {
        self.metadata.snapshots.first().map_or(0, |snapshot| snapshot.checkpoint)
    }

    /// The attempt that is running or will run next.
    fn live_attempt(&self) -> u64 {
        self.metadata.attempt + u64::from(self.deployment.is_none())
    }

    fn persist(&self, fx: &mut Fx<'_>) {
        fx.rewrite(vec![Stored::Flink(self.metadata.clone())]);
    }

    fn deployed_workers(&self) -> SortedSet<NodeId> {
        self.deployment
            .iter()
            .flat_map(|deployment| &deployment.workers)
            .map(|(worker, _)| *worker)
            .collect()
    }

    fn broadcast(&self, message: &Message, fx: &mut Fx<'_>) {
        self.deployed_workers()
            .into_iter()
            .for_each(|worker| fx.send_synced(worker, message.clone()));
    }

    fn deploy(&mut self, fx: &mut Fx<'_>) {
        if self.deployment.is_none() && !self.is_backing_off && !self.metadata.has_failed {
            let placement =
                (0..fx.config().flink.parallelism).map(|index| self.workers.place(index));
            let Some(workers) = placement.collect() else { return };
            fx.count("job_restarts", (self.metadata.attempt > 0).into());
            let restarts = self.metadata.attempt + 1 - self.metadata.checkpointed_in.max(1);
            fx.gauge("consecutive_restarts", restarts.cast_signed());
            self.metadata.attempt += 1;
            self.persist(fx);
            let Metadata { attempt, snapshots, .. } = self.metadata.clone();
            self.deployment = Some(Arc::new(Deployment { attempt, workers, snapshots }));
            self.starting = self.deployed_workers();
            self.restarts.runs(fx.now());
        }
        if let Some(deployment) = &self.deployment {
            self.starting
                .iter()
                .for_each(|worker| fx.send_synced(*worker, Message::Deploy(deployment.clone())));
        }
    }

    fn fail(&mut self, fx: &mut Fx<'_>) {
        self.stage("aborted", fx);
        (self.deployment, self.pending, self.is_backing_off) = (None, None, true);
        fx.all(Role::Worker)
            .for_each(|worker| fx.send(worker, Message::Ping { oldest: self.live_attempt() }));
        match self.restarts.fail(&fx.config().flink.restart, fx.now()) {
            Some(delay) => fx.arm(Timer::JobRestart, delay),
            None => {
                self.metadata.has_failed = true;
                self.persist(fx);
                fx.count("jobs_failed", 1);
            }
        }
    }

    fn stage(&self, stage: &'static str, fx: &mut Fx<'_>) {
        if self.pending.is_some() {
            fx.stage(
                &format!("checkpoint {}.{}", self.metadata.attempt, self.completed() + 1).into(),
                stage,
            );
        }
    }

    fn trigger(&self, fx: &mut Fx<'_>) {
        self.broadcast(
            &Message::TriggerCheckpoint {
                attempt: self.metadata.attempt,
                checkpoint: self.completed() + 1,
            },
            fx,
        );
    }

    fn on_snapshot(&mut self, subtask: usize, snapshot: Arc<Snapshot>, fx: &mut Fx<'_>) {
        let checkpoint = self.completed() + 1;
        let Some((started, snapshots)) =
            self.pending.as_mut().filter(|_| snapshot.checkpoint == checkpoint)
        else {
            return;
        };
        snapshots.insert(subtask, snapshot);
        if snapshots.len() < fx.config().flink.parallelism {
            return;
        }
        gauge_ms("commit_ms", fx.now().since(*started), fx);
        let snapshots = snapshots.values().cloned().collect();
        self.stage("complete", fx);
        (self.metadata.snapshots, self.pending) = (snapshots, None);
        self.metadata.checkpointed_in = self.metadata.attempt;
        self.persist(fx);
        fx.count("job_commits", 1);
        let snapshots = || self.metadata.snapshots.iter();
        fx.note_synced(Event::JobCommitted {
            offsets: snapshots().flat_map(|one| one.source.offsets.clone()).collect(),
            written: Some(snapshots().flat_map(|one| &one.sink.written).copied().collect()),
        });
        self.broadcast(
            &Message::CheckpointComplete { attempt: self.metadata.attempt, checkpoint },
            fx,
        );
    }

    pub(crate) fn status(&self) -> &'static str {
        match self.deployment {
            None if self.metadata.has_failed => "failed",
            None => "waiting",
            Some(_) if self.starting.is_empty() => "running",
            Some(_) => "restoring",
        }
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.field("attempt", self.metadata.attempt);
        view.field("checkpoint", self.completed());
        view.replay_field("landmark::checkpoint", self.completed());
    }
}

impl Application for JobManager {
    fn on_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        let current = self.deployment.as_ref().map(|deployment| deployment.attempt);
        match message {
            Message::Pong { incarnation } => self.workers.insert((from, incarnation), fx.now()),
            Message::Running { attempt } if Some(attempt) == current => {
                self.starting.remove(&from);
            }
            Message::TaskFailed { attempt } if Some(attempt) == current => self.fail(fx),
            Message::AcknowledgeCheckpoint { attempt, subtask, snapshot }
                if Some(attempt) == current =>
            {
                self.on_snapshot(subtask, snapshot, fx);
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        let config = &fx.config().flink;
        if timer == Timer::JobInterval {
            self.is_checkpoint_due = true;
            return fx.arm(timer, config.interval);
        }
        self.is_backing_off &= timer != Timer::JobRestart;
        self.workers.tick(config.heartbeat_timeout, self.live_attempt(), fx);
        self.deploy(fx);
        match self.pending {
            Some((started, _)) if fx.now().since(started) > config.timeout => self.fail(fx),
            Some((started, _)) if started < fx.now() => self.trigger(fx),
            _ => {}
        }
    }

    fn on_disconnect(&mut self, peer: NodeId) {
        self.workers.remove(peer);
    }

    fn advance(&mut self, fx: &mut Fx<'_>) {
        let Some(deployment) = &self.deployment else { return };
        if !deployment.workers.iter().all(|worker| self.workers.contains(*worker)) {
            self.fail(fx);
        } else if self.is_checkpoint_due && self.pending.is_none() && self.starting.is_empty() {
            self.is_checkpoint_due = false;
            self.pending = Some((fx.now(), SortedMap::new()));
            self.stage("in progress", fx);
            self.trigger(fx);
        }
    }
}
