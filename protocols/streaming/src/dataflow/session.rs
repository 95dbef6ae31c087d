//! A worker's connection to its coordinator: registration, heartbeats and failure reports.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::time::Span;

use super::message::{Deployment, Message};
use super::options::Options;
use super::retry::Retry;
use super::worker::{Worker, send_to_coordinators};
use super::{DiskRecord, Fx, Role, Timer};
use crate::windowing::EventTime;

/// The longest wait between registration attempts (Flink 2.3, `cluster.registration.max-timeout`).
const MAX_REGISTRATION_TIMEOUT: Span = Span::secs(30);

/// A worker's registration with the leading coordinator.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Session {
    /// This process's ID: the resource ID (Flink's ID for a task manager) in the upper 32 bits, and
    /// the incarnation number in the lower 32.
    pub(super) process_id: u64,
    /// The coordinator with which this worker is registered.
    leader: Option<NodeId>,
    /// The highest coordinator term that this worker has seen.
    term: u64,
    registration: Retry,
    /// The failed attempts that this worker keeps reporting until the coordinator cancels them.
    failures: SortedSet<u64>,
}

impl Session {
    pub(super) fn boot(records: &[&DiskRecord], fx: &mut Fx<'_>) -> Session {
        let exits = records.iter().filter(|record| matches!(record, DiskRecord::Begun(_)));
        let resource_id = match Options::of(fx).fixed_resource_id {
            Some(true) => 0,
            Some(false) => fx.incarnation(),
            None => exits.count() as u64,
        };
        let process_id = resource_id << 32 | fx.incarnation();
        send_to_coordinators(&Message::Here(process_id), fx);
        Session { process_id, registration: Retry::sent(fx.now()), ..Session::default() }
    }

    /// Returns the record that `kill` and `stop` leave on disk, so that the next process gets a new
    /// resource ID.
    pub(super) fn exit_record(&self) -> DiskRecord {
        DiskRecord::Begun(self.process_id)
    }

    pub(super) fn retransmit(&mut self, fx: &mut Fx<'_>) {
        let (now, first) = (fx.now(), fx.config().resend);
        if self.leader.is_none() && self.registration.fires(now, first, MAX_REGISTRATION_TIMEOUT) {
            send_to_coordinators(&Message::Here(self.process_id), fx);
        }
        for &attempt in &self.failures {
            send_to_coordinators(&Message::Lost { attempt, by_itself: false }, fx);
        }
    }
}

impl Worker {
    pub(super) fn is_healthy(&self) -> bool {
        self.session.leader.is_some() && self.fetching.is_empty()
    }

    /// Accepts a coordinator as the leader, or returns `false` if its term is stale. A new term
    /// cancels the tasks of earlier terms.
    pub(super) fn follow(&mut self, leader: NodeId, term: u64, fx: &mut Fx<'_>) -> bool {
        if term < self.session.term {
            return false;
        }
        if term > self.session.term {
            self.cancel_tasks(|deployment| deployment.attempt >> 32 < term, fx);
            self.session.failures.clear();
        }
        (self.session.leader, self.session.term) = (Some(leader), term);
        fx.arm(Timer::Beat, fx.config().heartbeat_timeout.max(Span::millis(1)));
        true
    }

    /// Answers a heartbeat request, and also reports the running attempts and the progress of their
    /// sources.
    pub(super) fn on_heartbeat(&mut self, from: NodeId, term: u64, fx: &mut Fx<'_>) {
        if !self.follow(from, term, fx) {
            return;
        }
        fx.send(from, Message::Here(self.session.process_id));
        for deployment in self.deployments.values() {
            let attempt = deployment.attempt;
            let running = self
                .tasks
                .values()
                .filter(|task| task.deployment.attempt == attempt && task.is_running);
            if running.clone().next().is_some() {
                fx.send(from, Message::Going(attempt));
            }
            if let Some(oldest) = running.filter_map(|task| task.oldest_unread(fx)).min() {
                let watermark = EventTime::default().plus(oldest);
                fx.send(from, Message::Slowest { attempt, watermark });
            }
        }
        self.tasks.values().for_each(|task| Worker::report_sink_end(task, fx));
    }

    pub(super) fn on_cancel(&mut self, from: NodeId, attempt: u64, fx: &mut Fx<'_>) {
        if attempt != Message::EVERYTHING {
            self.cancel_tasks(|deployment| deployment.attempt == attempt, fx);
            self.session.failures.remove(&attempt);
            fx.send(from, Message::Cancel(attempt));
        } else if self.session.leader == Some(from) || fx.role_of(from) == Role::Store {
            self.disconnect(fx);
        }
    }

    /// Handles the loss of the coordinator connection: fails all tasks, and tries to register
    /// again.
    pub(super) fn disconnect(&mut self, fx: &mut Fx<'_>) {
        let attempts: Vec<u64> =
            self.deployments.values().map(|deployment| deployment.attempt).collect();
        for attempt in attempts {
            self.fail(attempt, fx);
        }
        (self.session.leader, self.session.registration) = (None, Retry::sent(fx.now()));
        fx.disarm(Timer::Beat);
        send_to_coordinators(&Message::Here(self.session.process_id), fx);
    }

    /// Whether this worker is restoring or running any task of the given deployment attempt.
    pub(super) fn hosts(&self, attempt: u64) -> bool {
        let is_it = |deployment: &Deployment| deployment.attempt == attempt;
        self.tasks.values().any(|task| is_it(&task.deployment))
            || self.fetching.values().any(|restore| is_it(&restore.deployment))
    }

    /// Cancels this worker's tasks of an attempt, and reports the failure to the coordinator.
    pub(super) fn fail(&mut self, attempt: u64, fx: &mut Fx<'_>) {
        if self.hosts(attempt) {
            self.cancel_tasks(|deployment| deployment.attempt == attempt, fx);
            self.session.failures.insert(attempt);
            send_to_coordinators(&Message::Lost { attempt, by_itself: false }, fx);
        }
    }
}
