//! A node that hosts one pod at a time, and takes it through its life cycle:
//!
//! ```text
//!   created -> startup -> ready -> deleted -> preStop sleep -> SIGTERM -> drain -> exit
//!                                     '------------ grace period ---------> SIGKILL
//! ```

use std::sync::Arc;

use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::{Phase, PodSpec, PodStatus, Usage, seconds};
use crate::services::config::Deployment;
use crate::services::message::{Event, Message, Status, Timer};
use crate::services::replica::Replica;
use crate::services::timing::Timing;
use crate::services::{Fx, Services};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Pod {
    service: usize,
    number: u32,
    /// The version of the latest [`PodSpec`].
    version: u64,
    phase: Phase,
    /// The application, from the end of its startup until it exits.
    pub(crate) replica: Option<Replica>,
    /// The number of applications that have run since this node started.
    starts: u64,
    is_draining: bool,
    /// Whether the node itself is shutting down, because of a `stop` fault.
    is_stopping: bool,
    ready_since: LocalTime,
    /// The time of the latest step, the number of busy workers since, and their total busy time.
    worker_time: (LocalTime, u32, u128),
    /// The latest endpoints of each callee with their version, for the next pod.
    endpoints: SortedMap<usize, (u64, Arc<[bool]>)>,
}

impl Pod {
    pub(crate) fn new(service: usize, fx: &mut Fx<'_>) -> Pod {
        let graph = &fx.config().graph;
        let mut pod = Pod {
            service,
            number: 0,
            version: 0,
            phase: Phase::Absent,
            replica: None,
            starts: 0,
            is_draining: false,
            is_stopping: false,
            ready_since: fx.now(),
            worker_time: (fx.now(), 0, 0),
            endpoints: SortedMap::new(),
        };
        let is_initial = fx.me().0 - graph.first_node(service) < graph.services[service].replicas;
        if is_initial && fx.incarnation() == 0 {
            pod.run(fx).warm_up(fx);
        }
        pod
    }

    fn config<'a>(&self, fx: &Fx<'a>) -> &'a Deployment {
        fx.config().graph.deployment(self.service)
    }

    fn run(&mut self, fx: &mut Fx<'_>) -> &mut Replica {
        // A late response to an earlier pod must not match an attempt of this one.
        let epoch = 64 * fx.incarnation() + self.starts;
        let mut replica = Replica::new(self.service, Vec::new(), epoch, fx);
        for (service, (version, ready)) in &self.endpoints {
            replica.caller.on_endpoints(*service, *version, ready, fx);
        }
        self.starts += 1;
        (self.phase, self.is_draining, self.ready_since) = (Phase::Ready, false, fx.now());
        self.worker_time = (fx.now(), 0, 0);
        self.replica.insert(replica)
    }

    pub(crate) fn step(&mut self, input: Input<Services>, fx: &mut Fx<'_>) {
        let is_listening = self.replica.is_some() && !self.is_draining;
        match input {
            Input::Message { body: Message::Pod { version, spec }, .. } => {
                if version > self.version && !self.is_stopping {
                    self.version = version;
                    self.apply(spec, fx);
                }
                self.report(fx);
            }
            Input::Message { body: Message::Endpoints { service, version, ready }, .. } => {
                if self.endpoints.get(&service).is_none_or(|(known, _)| *known < version) {
                    if let Some(replica) = &mut self.replica {
                        replica.caller.on_endpoints(service, version, &ready, fx);
                    }
                    self.endpoints.insert(service, (version, ready));
                }
            }
            Input::Message { from, body } if !is_listening && refuse(from, &body, fx) => {}
            Input::Timer(Timer::PodReady) => {
                fx.emit(Event::Restarted);
                fx.count("pods_started", 1);
                self.run(fx);
                self.report(fx);
            }
            Input::Timer(Timer::Sigterm) => self.terminate(fx),
            Input::Timer(Timer::Sigkill) => self.exit(fx),
            input => {
                if let Some(replica) = &mut self.replica {
                    replica.step(input, fx);
                }
            }
        }
    }

    fn apply(&mut self, spec: PodSpec, fx: &mut Fx<'_>) {
        let config = self.config(fx);
        if spec.number != self.number || spec.is_deleted && self.phase == Phase::Starting {
            self.exit(fx);
            self.number = spec.number;
        }
        match (self.phase, spec.is_deleted) {
            (Phase::Absent, false) => {
                self.phase = Phase::Starting;
                let startup = Span(fx.sample(config.startup_time.sampler()));
                fx.arm(Timer::PodReady, startup);
            }
            (Phase::Ready, true) => {
                self.phase = Phase::Terminating;
                fx.arm(Timer::Sigterm, seconds(config.pre_stop_sleep_seconds));
                fx.arm(Timer::Sigkill, seconds(config.termination_grace_period_seconds));
            }
            _ => {}
        }
    }

    /// Handles the SIGTERM of a `stop` fault, which ends the node's process as well as its pod.
    pub(crate) fn stop(&mut self, fx: &mut Fx<'_>) {
        (self.is_stopping, self.phase) = (true, Phase::Terminating);
        self.report(fx);
        self.terminate(fx);
    }

    fn terminate(&mut self, fx: &mut Fx<'_>) {
        self.is_draining = true;
        if !self.config(fx).graceful_shutdown || self.replica.is_none() {
            self.exit(fx);
        }
    }

    fn exit(&mut self, fx: &mut Fx<'_>) {
        for one in [Timer::PodReady, Timer::Sigterm, Timer::Sigkill] {
            fx.disarm(one);
        }
        if let Some(replica) = self.replica.take() {
            replica.abort(fx);
        }
        self.phase = Phase::Absent;
        self.report(fx);
        if self.is_stopping {
            fx.exit("SIGTERM");
        }
    }

    pub(crate) fn settle(&mut self, fx: &mut Fx<'_>) {
        let Some(replica) = &mut self.replica else { return };
        replica.settle(fx);
        let (busy, is_idle) = (replica.workers.busy(), replica.is_idle());
        self.worker_time = (fx.now(), busy, self.busy_worker_nanos(fx.now()));
        if self.is_draining && is_idle {
            self.exit(fx);
        }
    }

    fn busy_worker_nanos(&self, now: LocalTime) -> u128 {
        let (since, busy, total) = self.worker_time;
        total + u128::from(now.since(since).0) * u128::from(busy)
    }

    fn report(&mut self, fx: &mut Fx<'_>) {
        let (graph, now) = (&fx.config().graph, fx.now());
        let service = &graph.services[self.service];
        let cores = service.cores.unwrap_or(u32::MAX).min(service.concurrency);
        let cpu = self.replica.as_mut().map_or(0, |replica| replica.workers.cpu_nanos(now));
        let workers = self.busy_worker_nanos(now) / u128::from(service.concurrency);
        let busy = [Span(cpu / u64::from(cores)), Span(workers as u64)];
        let usage = Usage { since: self.ready_since, uptime: now.since(self.ready_since), busy };
        let status = PodStatus { number: self.number, phase: self.phase, usage };
        fx.send(graph.controller(), Message::PodStatus(status));
    }

    /// False until the control plane has assigned this node's pod, and that pod has started.
    pub(crate) fn is_healthy(&self) -> bool {
        self.phase == Phase::Ready || self.phase != Phase::Starting && self.version > 0
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.field("pod", format!("{:?}", self.phase).to_lowercase());
        if let Some(replica) = &self.replica {
            replica.view(view);
        }
    }
}

/// Refuses a message that needs a listening socket. Returns false for any other message.
fn refuse(from: NodeId, message: &Message, fx: &mut Fx<'_>) -> bool {
    match *message {
        Message::Request { id, .. } => {
            fx.count("requests_refused", 1);
            fx.send(
                from,
                Message::Response { id, status: Status::Error, timing: Timing::default() },
            );
        }
        Message::Connect => fx.send(from, Message::Refuse),
        _ => return false,
    }
    true
}
