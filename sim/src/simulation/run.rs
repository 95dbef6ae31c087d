//! The event loop, and the construction of the run record.

use std::any::Any;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use super::causes::Causes;
use super::component_series::ComponentSeriesSet;
use super::engine::Engine;
use super::event::UntypedEvent;
use super::host::State;
use super::littles_law::LittlesLawCheck;
use super::operation_log::{OperationLog, bucket, latency};
use super::queue::EventQueue;
use super::work::Resource;
use super::{Build, Event, InFlightMessage, Simulation, StepCause};
use crate::metrics::Histogram;
use crate::plan::{Plan, RunOptions};
use crate::protocol::NodeId;
use crate::record::{Glossary, Record, RunSummary, RunVerdict, ViolationKind};
use crate::time::SimTime;

/// The number of events at one instant beyond which a run counts as a livelock.
pub(super) const LIVELOCK_LIMIT: u64 = 1_000_000;

/// Per-node series are kept up to this cluster size. A plot of more nodes would be unreadable.
const MAX_PLOTTED_NODES: usize = 64;

/// The number of events between two progress reports.
pub(super) const PROGRESS_INTERVAL: u64 = 1 << 14;

/// Runs a plan with a seed.
#[inline(never)]
pub(crate) fn run<B: Build>(plan: &Plan, seed: u64, options: &RunOptions) -> Record {
    run_engine(B::build(plan, seed, options.trace_rows), seed, options)
}

pub(super) fn run_engine<'a>(
    mut engine: Box<dyn Engine<'a> + 'a>,
    seed: u64,
    options: &RunOptions,
) -> Record {
    let nodes = engine.plan().nodes.len();
    let env = engine.env_mut();
    env.progress = options.progress;
    if options.is_drawn && nodes <= MAX_PLOTTED_NODES {
        env.node_metrics.keep_series(bucket(env.end));
    }
    if options.is_drawn {
        env.component_series = Some(ComponentSeriesSet::new(bucket(env.end)));
    }
    if options.keeps_history {
        engine.checker_mut().keep_history();
    }
    if !options.invariants {
        engine.checker_mut().disable_invariants();
    }
    // Catching the panic is safe: afterwards only the counters are read, and they are updated
    // before protocol code is called.
    if let Err(panic) = catch_unwind(AssertUnwindSafe(|| engine.run())) {
        engine.handle_panic(panic);
    }
    finish(engine, seed, options)
}

impl<P: State> Simulation<'_, P> {
    /// The event loop. Runs to the end of the plan, or until a violation or the stop condition.
    pub(super) fn run_loop(&mut self) {
        let last = self.engine().begin();
        let mut at_this_instant = 0;
        while let Some(index) = self.next_event(last, &mut at_this_instant) {
            self.dispatch(index);
            self.check_message_limit();
        }
        self.engine().advance_to_end();
    }

    /// Advances the clock to the next event and returns its index in the queue's arena, or `None`
    /// if the run is over. `at_this_instant` counts the events since the clock last moved.
    #[inline(always)]
    pub(super) fn next_event(&mut self, last: SimTime, at_this_instant: &mut u64) -> Option<u32> {
        if self.env.stopped {
            return None;
        }
        let (at, index) = self.queue.next(last)?;
        if at == self.env.now {
            *at_this_instant += 1;
            if *at_this_instant > LIVELOCK_LIMIT {
                // Leave the event in the queue's arena. If it is a message, the final accounting
                // must still count it as in flight.
                let node = self.queue.event(index).node();
                self.engine().report_livelock(node);
                return None;
            }
        } else {
            *at_this_instant = 0;
        }
        self.env.now = at;
        self.env.events += 1;
        if self.env.events == self.env.next_progress_at {
            self.env.report_progress();
        }
        Some(index)
    }

    #[inline(always)]
    pub(super) fn check_message_limit(&mut self) {
        if self.env.messages.in_flight > self.env.in_flight_limit {
            self.engine().report_message_limit();
        }
    }

    /// Dispatches an event. Timers and message arrivals are the common cases, and are inlined.
    #[inline(always)]
    fn dispatch(&mut self, index: u32) {
        match *self.queue.event(index) {
            Event::Timer(id, ref timer) => {
                let timer = timer.clone();
                self.queue.vacate(index);
                self.fire::<true>(id, timer);
            }
            Event::Arrive(InFlightMessage { msg_id, sent, ref mut body }) => {
                let body = body.take().expect("a message arrives once");
                self.queue.vacate(index);
                self.arrive::<true>(msg_id, sent, body);
            }
            _ => self.dispatch_cold(index),
        }
    }

    #[inline(never)]
    pub(super) fn dispatch_cold(&mut self, index: u32) {
        match self.queue.vacate(index).expect("the arena entry holds an event") {
            Event::Timer(id, timer) => self.fire_cold(id, timer),
            Event::Arrive(in_flight) => self.deliver_cold(in_flight),
            Event::ArriveSelf(message) => self.arrive_self(message),
            Event::Untyped(UntypedEvent::Synced(id)) => self.synced(id),
            Event::Untyped(UntypedEvent::Served(id)) => self.served(id),
            Event::Untyped(UntypedEvent::Arrival) => self.arrival(None),
            Event::Untyped(UntypedEvent::User(user)) => self.arrival(Some(user)),
            Event::Untyped(UntypedEvent::Request(client, index)) => self.request(client, index),
            Event::Untyped(event) => self.engine().dispatch_untyped(event),
        }
    }

    /// Invokes the workload's next operation. In an open loop, also schedules the following one.
    fn arrival(&mut self, user: Option<u32>) {
        let workload = self.env.workload.as_mut().expect("only a workload schedules arrivals");
        if !workload.is_open(self.env.now) {
            return;
        }
        let Some(client) = workload.client(user) else { return };
        let next_operation = workload.next_operation(self.env.now);
        if user.is_none()
            && let Some(next) = workload.next_arrival(self.env.now)
        {
            self.queue.push(next, Event::Untyped(UntypedEvent::Arrival));
        }
        self.call(client, user, next_operation);
    }

    #[cold]
    fn request(&mut self, client: NodeId, index: u32) {
        let request = &self.plan.settings().requests[index as usize];
        let workload = self.env.workload.as_mut().expect("only a workload schedules requests");
        let next_operation = workload.operation(request.kind, request.key);
        self.call(client, None, next_operation);
    }
}

impl<'a> dyn Engine<'a> + '_ {
    /// Schedules the plan's faults, boots the nodes and starts the workload. Returns the last
    /// instant at which an event may run.
    pub(super) fn begin(&mut self) -> SimTime {
        self.schedule_faults();
        self.all().into_iter().for_each(|id| self.boot(id));
        self.start_workload();
        let env = self.env_mut();
        let is_polled = env.progress.is_some() || env.later_in_flight_limit.is_some();
        env.next_progress_at = if is_polled { PROGRESS_INTERVAL } else { u64::MAX };
        // The end time is exclusive.
        SimTime(env.end.0.saturating_sub(1))
    }

    fn start_workload(&mut self) {
        let Some(workload) = &mut self.env_mut().workload else { return };
        let start = workload.start();
        let first: Vec<(SimTime, UntypedEvent)> = match workload.users() {
            None => workload
                .next_arrival(start)
                .map(|at| (at, UntypedEvent::Arrival))
                .into_iter()
                .collect(),
            Some(users) => {
                let first = |user| (start.after(workload.think(user)), UntypedEvent::User(user));
                (0..users).map(first).collect()
            }
        };
        for (at, event) in first {
            self.schedule(at, event);
        }
        let plan = self.plan();
        for (index, request) in (0..).zip(&plan.settings().requests) {
            let mut nodes = (0..).map(NodeId).zip(&plan.nodes);
            if let Some((client, _)) = nodes.find(|(_, node)| node.name == request.client) {
                self.schedule(request.at, UntypedEvent::Request(client, index));
            }
        }
    }

    /// Advances the clock to the plan's end time, unless the run was stopped early.
    pub(super) fn advance_to_end(&mut self) {
        let env = self.env_mut();
        if !env.stopped {
            env.now = env.end;
        }
    }

    /// Whether a violation ended the run, as opposed to its duration or its stop condition.
    pub(super) fn is_cut_short(&self) -> bool {
        self.env().stopped && !self.faults().triggers.ended
    }

    /// Dispatches an infrequent event that does not depend on the protocol's types.
    #[inline(never)]
    pub(super) fn dispatch_untyped(&mut self, event: UntypedEvent) {
        match event {
            UntypedEvent::HopEnds(number) => self.on_hop_end(number),
            UntypedEvent::Transmitted(number) => self.on_transmitted(number),
            UntypedEvent::Retransmit(socket) => self.retransmit_timer_fires(socket),
            UntypedEvent::SocketTimeout(socket) => self.timeout_timer_fires(socket),
            UntypedEvent::Reset { node, peer, incarnation } => {
                self.reset_arrives(node, peer, incarnation);
            }
            UntypedEvent::Refused(msg_id, incarnation, correlation_id) => {
                self.refused(msg_id, incarnation, correlation_id);
            }
            UntypedEvent::Swizzle { occurrence, node, clogs } => {
                self.step_swizzle(occurrence as usize, node, clogs);
            }
            UntypedEvent::Started(id) => self.started(id),
            UntypedEvent::CrashLoopStep(occurrence, id) => {
                self.step_crash_loop(occurrence as usize, id);
            }
            UntypedEvent::FaultBegins(occurrence) => {
                self.env_mut().causes(|causes| causes.on_fault_begin(occurrence));
                self.fault_begins(occurrence as usize);
                self.env_mut().causes(Causes::on_fault_handled);
            }
            UntypedEvent::FaultEnds(occurrence) => {
                self.env_mut().causes(|causes| causes.on_fault_end(occurrence));
                self.fault_ends(occurrence as usize);
                self.env_mut().causes(Causes::on_fault_handled);
            }
            UntypedEvent::SupervisorRestart(id, incarnation) => {
                self.supervisor_restart(id, incarnation);
            }
            UntypedEvent::GraceEnds(id, incarnation) => self.grace_ends(id, incarnation),
            UntypedEvent::RestartStopped(occurrence, id) => {
                self.restart_stopped(occurrence as usize, id);
            }
            UntypedEvent::Rollout(occurrence) => self.continue_rollout(occurrence as usize),
            UntypedEvent::Synced(_)
            | UntypedEvent::Served(_)
            | UntypedEvent::Arrival
            | UntypedEvent::Request(..)
            | UntypedEvent::User(_) => {
                unreachable!("`dispatch_cold` handles these events")
            }
        }
    }

    /// Stops a run in which events no longer advance time. `node` is the node of the last event.
    pub(super) fn report_livelock(&mut self, node: Option<NodeId>) {
        let nodes: Vec<NodeId> = node.into_iter().collect();
        let message = format!("{LIVELOCK_LIMIT} events at one instant");
        self.stop_with_violation("livelock", ViolationKind::Liveness, &nodes, message);
    }

    /// Stops a run that exceeds `limits.in_flight`, before it exhausts memory.
    #[cold]
    fn report_message_limit(&mut self) {
        let message = format!("more than {} messages are in flight", self.env().in_flight_limit);
        self.stop_with_violation("message_storm", ViolationKind::Liveness, &[], message);
    }

    /// Stops a run in which a node's input queue exceeds `limits.waiting`, before it exhausts
    /// memory.
    #[cold]
    pub(super) fn report_inbox_limit(&mut self, id: NodeId) {
        let most = self.plan().limits.waiting;
        let message = format!("more than {most} inputs are queued at {}", self.env().name(id));
        self.stop_with_violation("queue_growth", ViolationKind::Liveness, &[id], message);
    }

    /// Records a violation of a built-in property and stops the run.
    pub(super) fn stop_with_violation(
        &mut self,
        property: &str,
        kind: ViolationKind,
        nodes: &[NodeId],
        message: String,
    ) {
        let env = self.env_mut();
        env.violate(property, kind, nodes, message, "");
        env.stopped = true;
    }

    /// Records a panic in the protocol as a violation, and returns the node. A panic in the engine
    /// is propagated.
    pub(super) fn handle_panic(&mut self, panic: Box<dyn Any + Send>) -> NodeId {
        let Some((id, step_cause)) = self.take_panic_context() else { resume_unwind(panic) };
        // A harness unwinds with a property and a message, because its inputs mean nothing to users.
        if let Some((property, text)) = panic.downcast_ref::<(&str, String)>() {
            let message = format!("on {}, {text}", self.env().name(id));
            self.stop_with_violation(property, ViolationKind::Panic, &[id], message);
            return id;
        }
        let panic_text = panic
            .downcast_ref::<&str>()
            .map(|text| (*text).to_owned())
            .or_else(|| panic.downcast_ref::<String>().cloned())
            .unwrap_or_else(|| "no message".to_owned());
        let env = self.env();
        let metadata = &env.metadata;
        let what = match step_cause {
            StepCause::Boot => "while booting".to_owned(),
            StepCause::Message(from, kind) => {
                format!("on a message {} from {}", metadata.messages[kind], env.name(from))
            }
            StepCause::Timer(kind) => format!("on the timer {}", metadata.timers[kind]),
            StepCause::Refusal(to, kind) => {
                let (to, kind) = (env.name(to), metadata.messages[kind]);
                format!("when {to} refused a message {kind}")
            }
            StepCause::Connection(peer, event) => {
                format!("on the event {event:?} of its connection with {}", env.name(peer))
            }
            StepCause::Call(kind) => format!("on a call of {}", metadata.operations[kind]),
            StepCause::WriteFailed => "on a failed write".to_owned(),
            StepCause::Stop => "on SIGTERM".to_owned(),
        };
        let message = format!("{} panicked {what}: {panic_text}", env.name(id));
        self.stop_with_violation("panicked", ViolationKind::Panic, &[id], message);
        id
    }

    /// Asserts that no message was lost from the counters, and that Little's law holds exactly for
    /// every queue. A failure is a bug in the simulator.
    fn assert_conservation(&mut self) {
        let mut send_times: Vec<_> =
            self.scheduled_arrivals().iter().map(|(.., sent)| *sent).collect();
        let plan = self.plan();
        let env = self.env_mut();
        send_times.extend(env.held_messages.sent());
        let now = env.now;
        let m = &env.messages;
        let (entered, accounted) =
            (m.sent + m.duplicated, m.delivered + m.dropped.total() + m.in_flight);
        assert_eq!(
            entered, accounted,
            "messages: sent + duplicated is {entered}, but delivered + dropped + in flight is {accounted}"
        );
        std::mem::take::<LittlesLawCheck>(&mut env.littles_law).close(
            "messages",
            now,
            send_times.into_iter(),
        );
        env.network.close_link_queues(now, &mut env.busy_times);
        env.operation_log.close(now);
        for (id, planned) in (0u32..).zip(&plan.nodes) {
            let busy = self.node_mut(NodeId(id)).close(&planned.name, now);
            if let Some(times) = &mut self.env_mut().busy_times {
                times.0.push((Resource::Processor(NodeId(id)), busy));
            }
        }
    }
}

/// Checks the accounting, computes the verdict and builds the record.
pub(super) fn finish<'a>(
    mut engine: Box<dyn Engine<'a> + 'a>,
    seed: u64,
    options: &RunOptions,
) -> Record {
    engine.assert_conservation();
    // No step causes the violations that are found at the end of a run.
    engine.env_mut().causes(|causes| causes.set_current(None));
    let outcome = engine.compute_verdict(options);
    let history = if options.keeps_history { engine.checker().export_history() } else { None };
    let plan = engine.plan();
    let mut env = engine.into_env();
    let operations = env.operation_log.counts();
    let seconds = env.now.0 as f64 / 1e9;
    let throughput = if seconds > 0.0 { operations.ok as f64 / seconds } else { 0.0 };
    let series = env.operation_log.series(env.now);
    let node_metrics = env.node_metrics.series(env.now);
    let (mut component_series, stages) =
        env.component_series.map(|all| all.finish(env.now)).unwrap_or_default();
    let output = outcome.output_period.filter(|_| options.is_drawn);
    component_series.extend(output.map(|period| env.output_log.series(period, env.now)));
    let latencies = env.operation_log.sorted_latencies();
    let tracer = env.tracer.or(env.checksum.map(|checksum| checksum.finish(env.now)));
    let mut trace = tracer.map(super::trace::Tracer::finish);
    if let Some(trace) = &mut trace {
        trace.narration.glossary = Glossary::new(env.metadata.vocabulary, &[]);
    }
    Record {
        head: RunSummary {
            scenario: plan.scenario.clone(),
            title: plan.title.clone(),
            protocol: env.metadata.protocol.to_owned(),
            seed,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            verdict: outcome.verdict,
            violations: outcome.violations,
            expectations: outcome.measured,
            legally_stuck: outcome.missing_quorum,
            digest: env.digest.to_string(),
            events: env.events,
            virtual_ns: env.now.0,
            messages: env.messages,
            operations,
            latency_ns: latency(&latencies),
            throughput_per_s: throughput,
            metrics: outcome.metrics,
        },
        duration_ns: plan.duration.0,
        nodes: env.compiled.infos.clone(),
        faults: env.bands,
        strikes: env.fault_log,
        series,
        by_node: node_metrics,
        courses: component_series,
        stages,
        latency_curve: OperationLog::curve(&latencies),
        latencies: Histogram::of_sorted(&latencies),
        standings: env.status_changes,
        told: history,
        trace: trace.unwrap_or_default(),
    }
}

/// The verdict of a run, with the violations and measurements behind it.
pub(super) struct RunOutcome {
    pub(super) verdict: RunVerdict,
    pub(super) violations: Vec<crate::record::Violation>,
    pub(super) measured: Vec<crate::record::Measured>,
    pub(super) missing_quorum: Option<String>,
    pub(super) metrics: BTreeMap<Cow<'static, str>, i64>,
    /// The active period of the output, if that is the run's work.
    pub(super) output_period: Option<(SimTime, SimTime)>,
}
