//! Runs the steps of nodes and applies their effects. This is the engine's hot path.

use std::fmt;

use super::disk::Write;
use super::environment::Tag;
use super::event::UntypedEvent;
use super::host::{Host as _, Input, State};
use super::network::{DeliveryDecision, MessageId, MessageSamples};
use super::queue::{EventQueue, Handle};
use super::timers::Armed;
use super::{Event, InFlightMessage, SelfMessage, Simulation, StepCause};
use crate::authoring::disk::discard_failed_boot;
use crate::effects::{BufferedEffect, Effect, SeriesUpdate};
use crate::invariant::ObservedEvent;
use crate::protocol::{Kinds, Message, NodeId, NodeStatus};
use crate::record::{Detail, DropReason, RowKind};
use crate::service::Outcome;
use crate::time::{LocalTime, SimTime, Span, SpanRange};

/// The cluster size from which receivers are prefetched. Smaller clusters stay in the CPU cache.
const PREFETCH_MIN_NODES: usize = 64;

impl<P: State> Simulation<'_, P> {
    /// Starts or restarts a node's process from the contents of its disk.
    pub(super) fn boot(&mut self, id: NodeId) {
        let node = &mut self.nodes[id.index()];
        assert!(!node.is_up(), "a node that is up does not boot");
        let mut survivors = node.disk.read();
        let incarnation = node.incarnation;
        self.env.digest(Tag::Boot, u64::from(id.0), incarnation, survivors.len() as u64);
        self.report_read_errors(id, &survivors);
        let salvage = |written: &P::Record, defect| self.host.salvage(written, defect);
        self.nodes[id.index()].disk.salvage(&mut survivors, salvage);
        self.trace_boot(id);
        if self.env.is_observed {
            let (detail, clock_error) = match (incarnation, survivors.len() as u64) {
                (0, 0) => (Detail::Boot, self.nodes[id.index()].clock_error()),
                (_, records) => (Detail::Restart { records }, String::new()),
            };
            self.env.trace(RowKind::Boot, Some(id), detail, &clock_error);
        }
        let (state, context) = self.nodes[id.index()].enter(id, self.env.now);
        self.current_step = Some((id, StepCause::Boot));
        let status = state.insert(self.host.boot(&survivors, context, &mut self.buffer)).status();
        self.current_step = None;
        discard_failed_boot(&mut self.buffer);
        if self.traced.is_some() {
            self.trace_step(id, StepCause::Boot);
        }
        self.update_status(id, status, true);
        self.apply_effects(id);
        self.check_states(id);
    }

    /// Passes an input to a node. The input is queued if the node is paused or its processor is
    /// busy.
    #[inline(never)]
    pub(super) fn step(&mut self, id: NodeId, input: Input<P>) {
        if self.nodes[id.index()].overrides.is_some() {
            self.enqueue_input(id, input);
        } else {
            self.step_now(id, input);
        }
    }

    /// Runs a step without going through the node's processor queue.
    #[inline(never)]
    pub(super) fn step_now(&mut self, id: NodeId, input: Input<P>) {
        self.step_inline(id, input);
    }

    /// The body of a step, inlined so that it is specialised for the kind of input. Besides
    /// `step_now`, only the event loop inlines it, because each use adds a copy for every protocol.
    #[inline(always)]
    fn step_inline(&mut self, id: NodeId, input: Input<P>) {
        let node = &mut self.nodes[id.index()];
        if node.paused.is_some() {
            node.inbox.push_back(input);
            if node.inbox.len() as u64 > self.plan.limits.waiting {
                self.engine().report_inbox_limit(id);
            }
            self.trace_wait(id);
            return;
        }
        assert!(node.is_up(), "only nodes that are up take steps");
        let input = match input {
            Input::WriteFailed { lost } => self.write_failed_input(id, lost),
            input => input,
        };
        let step_cause = match &input {
            Input::Message { from, body } => StepCause::Message(*from, body.kind()),
            Input::Timer(timer) => StepCause::Timer(timer.kind()),
            Input::Call { operation, .. } => StepCause::Call(P::operation_kind(operation)),
            Input::Refused { to, kind, .. } => StepCause::Refusal(*to, *kind),
            Input::WriteFailed { .. } => StepCause::WriteFailed,
            Input::Connection(peer, event) | Input::Stream(peer, _, event) => {
                StepCause::Connection(*peer, *event)
            }
            Input::Stop => StepCause::Stop,
        };
        let (state, context) = self.nodes[id.index()].enter(id, self.env.now);
        let state = state.as_mut().expect("the node is up");
        self.current_step = Some((id, step_cause));
        let status = self.host.step(state, input, context, &mut self.buffer);
        self.current_step = None;
        if self.traced.is_some() {
            self.trace_step(id, step_cause);
        }
        self.update_status(id, status, false);
        self.apply_effects(id);
        self.check_states(id);
    }

    /// Evaluates the invariants over the cluster's state, after a step of this node.
    #[inline(always)]
    fn check_states(&mut self, id: NodeId) {
        if self.host.checks_states() {
            let states = |id: NodeId| self.nodes[id.index()].state.as_ref();
            self.host.check_states(&mut self.env, id, &states);
        }
    }

    /// Applies the effects that a step buffered, in order.
    #[inline(always)]
    fn apply_effects(&mut self, id: NodeId) {
        // Take the buffer out of `self`, so that the effects can be read in place.
        let mut recorded = std::mem::take(&mut self.buffer);
        let mut remaining = &mut recorded[..];
        while let [BufferedEffect { effect, held }, rest @ ..] = remaining {
            match effect {
                // The two most frequent effects have a fast path.
                Effect::Arm { timer, after } if !*held => self.arm(id, timer, *after),
                Effect::Send { .. } if !*held => self.apply_send(id, effect),
                Effect::Work(work) => self.begin_work(id, *work, rest),
                _ => self.apply_or_hold(id, effect, *held),
            }
            remaining = rest;
        }
        recorded.clear();
        self.buffer = recorded;
        if self.traced.is_some() {
            self.trace_countdown(id);
        }
        if let Some(reason) = self.exiting.take() {
            return self.engine().exit(id, reason);
        }
        self.begin_sync(id);
    }

    /// Applies the effects that were deferred until the step's declared processing time had passed.
    #[inline(never)]
    pub(super) fn apply_deferred(&mut self, id: NodeId, mut effects: Vec<BufferedEffect<P>>) {
        self.buffer.append(&mut effects);
        self.apply_effects(id);
    }

    /// Applies an effect. A `held` effect first waits until all earlier writes are durable.
    #[inline(never)]
    fn apply_or_hold(&mut self, id: NodeId, effect: &mut Effect<P>, held: bool) {
        if !held {
            self.apply_effect(id, effect);
        } else if let Some(mut effect) =
            self.nodes[id.index()].disk.hold(std::mem::replace(effect, Effect::Done))
        {
            self.apply_effect(id, &mut effect);
        }
    }

    /// Applies an effect. Its payload may be moved out, so the caller must not use it again.
    #[inline(always)]
    fn apply_effect(&mut self, id: NodeId, effect: &mut Effect<P>) {
        let now = self.env.now;
        if self.traced.is_some() {
            self.trace_effect(id, effect);
        }
        match effect {
            Effect::Note(event) => self.emit_event(id, event),
            Effect::Count { name, by } => self.env.count(name, *by),
            Effect::Level { name, value } => self.env.node_metrics.level(now, id, name, *value),
            Effect::Share { of, name, by } => self.env.node_metrics.count(now, *of, name, *by),
            Effect::Reply { call, outcome } => {
                let outcome = std::mem::replace(outcome, Outcome::Failed);
                self.reply(id, *call, outcome);
            }
            Effect::Send { .. } => self.apply_send(id, effect),
            Effect::Arm { timer, after } => self.arm(id, timer, *after),
            Effect::Disarm(timer) => self.disarm(id, timer),
            Effect::Gauge { name, value } => {
                let max = self.env.gauges.entry(name, *value);
                *max = (*max).max(*value);
            }
            Effect::Tell { of, told: SeriesUpdate::Busy(busy) } => {
                self.env.busy_times.iter_mut().for_each(|all| all.add_task(id, of, *busy));
            }
            Effect::Tell { of, told } => {
                self.env.output_log.record(now, *told);
                self.env
                    .component_series
                    .iter_mut()
                    .for_each(|series| series.update(now, of, *told));
            }
            Effect::Exit(reason) => self.exiting = Some(reason),
            Effect::Connect(peer) => self.engine().connect(id, *peer),
            Effect::Close(peer) => self.engine().disconnect(id, *peer),
            Effect::Stream(effect) => self.engine().apply_stream_effect(id, *effect),
            Effect::Work(_) => unreachable!("work never waits for the disk"),
            Effect::Done => {}
            Effect::Append(_) | Effect::Truncate { .. } | Effect::Rewrite(_) => {
                self.submit_write(id, std::mem::replace(effect, Effect::Done));
            }
        }
    }

    /// Submits an append, truncation or rewrite to a node's disk.
    fn submit_write(&mut self, id: NodeId, effect: Effect<P>) {
        let write = match effect {
            Effect::Append(record) => Write::Append(record),
            Effect::Truncate { keep } => Write::Truncate { keep },
            Effect::Rewrite(records) => Write::Rewrite(records),
            _ => unreachable!("the effect is a disk write"),
        };
        self.nodes[id.index()].disk.submit_write(self.env.now, write);
    }

    #[inline(always)]
    fn apply_send(&mut self, id: NodeId, effect: &mut Effect<P>) {
        let sent = std::mem::replace(effect, Effect::Done);
        let Effect::Send { to, body } = sent else { unreachable!("the effect is a send") };
        self.send(id, to, body);
    }

    fn send_self(&mut self, id: NodeId, body: P::Message) {
        let incarnation = self.nodes[id.index()].incarnation;
        self.env.causes(|causes| causes.on_self_send());
        let message = SelfMessage { node: id, incarnation, body };
        self.queue.push(self.env.now, Event::ArriveSelf(message));
    }

    #[inline(never)]
    fn send(&mut self, from: NodeId, to: NodeId, body: P::Message) {
        if from == to {
            return self.send_self(from, body);
        }
        let env = &mut self.env;
        let (msg_id, samples) = env.network.assign_id(from, to, body.kind());
        let msg_id = msg_id.with_subtype(env.subtype_of(&body));
        env.messages.sent += 1;
        env.digest_message(Tag::Send, msg_id, u64::from(body.size()));
        body.digest(&mut env.digest);
        env.trace_send(msg_id, &body);
        if self.env.faults.triggers.on_messages {
            self.engine().message_sent(msg_id);
        }
        if self.needs_connection(&body) {
            return self.hold_message(msg_id, DeliveryDecision::Undecided, body);
        }
        let env = &mut self.env;
        // A message that a partition blocks is never duplicated.
        if env.is_scripted || !env.network.duplicates(msg_id) || env.network.is_cut(from, to) {
            self.route_message(msg_id, samples, body);
            return;
        }
        self.send_with_duplicate(msg_id, samples, body);
    }

    #[inline(always)]
    pub(super) fn needs_connection(&self, body: &P::Message) -> bool {
        let Some(transport) = &self.env.transport else { return false };
        let is_datagram =
            if transport.has_streams { body.stream().is_none() } else { body.is_datagram() };
        !is_datagram || self.env.is_scripted
    }

    /// Sends a message and its duplicate, each with its own latency and loss.
    #[cold]
    fn send_with_duplicate(
        &mut self,
        msg_id: MessageId,
        samples: MessageSamples,
        body: P::Message,
    ) {
        self.send_copy(msg_id, samples, body.clone());
        let env = &mut self.env;
        env.messages.duplicated += 1;
        env.digest_message(Tag::Duplicate, msg_id, 0);
        env.trace_message(RowKind::Duplicate, msg_id, Detail::Duplicate);
        let copied = msg_id.copied();
        let samples = env.network.samples(copied);
        self.send_copy(copied, samples, body);
    }

    /// Sends one copy of a duplicated message.
    #[inline(never)]
    pub(super) fn send_copy(
        &mut self,
        msg_id: MessageId,
        samples: MessageSamples,
        body: P::Message,
    ) {
        self.route_message(msg_id, samples, body);
    }

    /// Asks the network whether and when a message arrives, then schedules, holds or drops it.
    #[inline(always)]
    fn route_message(&mut self, msg_id: MessageId, samples: MessageSamples, body: P::Message) {
        let env = &mut self.env;
        let now = env.now;
        let decision = match env.is_scripted {
            true if env.network.is_cut(msg_id.from(), msg_id.to()) => DeliveryDecision::Cut,
            true => DeliveryDecision::Arrives(now),
            false => env.network.decide(now, msg_id, samples),
        };
        match decision {
            DeliveryDecision::Arrives(arrival) => {
                env.littles_law.enter(now);
                env.messages.in_flight += 1;
                if self.nodes.len() >= PREFETCH_MIN_NODES {
                    self.nodes[msg_id.to().index()].prefetch(msg_id.from(), &body);
                }
                let in_flight = || InFlightMessage { msg_id, sent: now, body: Some(body) };
                if env.is_scripted {
                    self.park(in_flight());
                } else {
                    self.queue.push_with(arrival, || Event::Arrive(in_flight()));
                }
            }
            DeliveryDecision::Lost => {
                env.messages.dropped.loss += 1;
                env.record_drop(msg_id, 1, DropReason::Lost);
            }
            DeliveryDecision::Cut => {
                env.messages.dropped.cut += 1;
                env.record_drop(msg_id, 2, DropReason::Partition);
                self.engine().report_unreachable(msg_id, body.quote());
            }
            decision @ (DeliveryDecision::Corrupt(_) | DeliveryDecision::Undecided) => {
                self.hold_message(msg_id, decision, body);
            }
        }
    }

    /// Delivers a message without inlining the step, for callers off the hot path.
    #[inline(never)]
    pub(super) fn deliver_cold(&mut self, in_flight: InFlightMessage<P::Message>) {
        let InFlightMessage { msg_id, sent, body } = in_flight;
        self.arrive::<false>(msg_id, sent, body.expect("a message arrives once"));
    }

    /// Delivers a message, or drops it if the receiver is down. `HOT` inlines the step.
    #[inline(always)]
    pub(super) fn arrive<const HOT: bool>(
        &mut self,
        msg_id: MessageId,
        sent: SimTime,
        body: P::Message,
    ) {
        let env = &mut self.env;
        env.littles_law.leave(env.now, sent);
        env.messages.in_flight -= 1;
        let receiver = &self.nodes[msg_id.to().index()];
        if !receiver.is_up() {
            return self.engine().arrive_at_down_node(msg_id, body.quote());
        }
        if receiver.overrides.is_some() {
            return self.arrive_with_overrides(msg_id, body);
        }
        env.messages.delivered += 1;
        env.digest_message(Tag::Deliver, msg_id, 0);
        if env.tracer.is_some() {
            env.trace_delivery(msg_id, &body, receiver.wait_reason());
        }
        if self.env.faults.triggers.on_messages {
            self.env.last_delivery =
                Some((sent, self.env.selector(msg_id.kind(), msg_id.subtype())));
            self.engine().message_delivered(msg_id);
        }
        let input = Input::Message { from: msg_id.from(), body };
        if HOT {
            self.step_inline(msg_id.to(), input);
        } else {
            self.step_now(msg_id.to(), input);
        }
    }

    pub(super) fn arrive_self(&mut self, message: SelfMessage<P::Message>) {
        let SelfMessage { node: id, incarnation, body } = message;
        let node = &self.nodes[id.index()];
        self.env.causes(|causes| causes.on_self_message());
        if node.is_up() && node.incarnation == incarnation {
            self.env.digest(Tag::SelfMessage, u64::from(id.0), body.kind() as u64, 0);
            if self.env.is_observed {
                let detail = node.wait_reason().map_or(Detail::Plain, Detail::Queued);
                self.env.trace_value(RowKind::SelfMessage, id, detail, &body);
            }
            self.step(id, Input::Message { from: id, body });
        }
    }

    #[inline(never)]
    pub(super) fn arm(&mut self, id: NodeId, timer: &P::Timer, after: SpanRange) {
        let node = &mut self.nodes[id.index()];
        let outer = if P::MAY_EMBED { node.outer.as_mut() } else { None };
        let rng = match outer.filter(|_| timer.kind() >= self.env.metadata.embedded_timers) {
            Some(outer) => &mut outer.timers,
            None => &mut node.timer_rng,
        };
        let span = rng.span_in(after);
        let clock = node.clock(self.env.now);
        let deadline = LocalTime(clock.0.saturating_add(span.0));
        self.timers_armed += 1;
        let nth = self.timers_armed;
        // A timer is not scheduled in a script, where a command fires it, or while its node is
        // paused.
        let waits = self.env.is_scripted || node.paused.is_some();
        let scheduled = if waits {
            None
        } else {
            let at = match node.overrides {
                None => self.env.now.after(span),
                Some(_) => node.when(self.env.now, deadline),
            };
            Some(self.queue.push_with(at, || Event::Timer(id, timer.clone())))
        };
        let timers = &mut self.nodes[id.index()].timers;
        if let Some(before) = timers.set(timer, Armed { scheduled, deadline, nth }) {
            debug_assert!(!waits, "a timer of a paused node was in the event queue");
            self.queue.cancel(before);
        }
        if self.nodes[id.index()].overrides.is_some() {
            self.discard_fired_timer(id, timer);
        }
    }

    fn disarm(&mut self, id: NodeId, timer: &P::Timer) {
        if let Some(armed) = self.nodes[id.index()].timers.remove(timer) {
            self.unschedule(armed.scheduled);
        }
        if self.nodes[id.index()].overrides.is_some() {
            self.discard_fired_timer(id, timer);
        }
    }

    /// Cancels a timer's event, if it is scheduled.
    pub(super) fn unschedule(&mut self, scheduled: Option<Handle>) {
        if let Some(handle) = scheduled {
            self.queue.cancel(handle);
        }
    }

    /// Fires a timer outside the main loop.
    #[inline(never)]
    pub(super) fn fire_cold(&mut self, id: NodeId, timer: P::Timer) {
        self.fire::<false>(id, timer);
    }

    /// Disarms a timer and delivers it to its node. `HOT` inlines the step.
    #[inline(always)]
    pub(super) fn fire<const HOT: bool>(&mut self, id: NodeId, timer: P::Timer) {
        self.nodes[id.index()].timers.remove(&timer);
        self.env.digest_timer(id, timer.kind());
        if self.traced.is_some() {
            self.trace_timer(id, &timer);
        }
        if HOT && self.nodes[id.index()].overrides.is_none() {
            self.step_inline(id, Input::Timer(timer));
        } else {
            self.step(id, Input::Timer(timer));
        }
    }

    /// Starts a sync if the node has unsynced writes and no sync is in progress.
    #[inline(always)]
    pub(super) fn begin_sync(&mut self, id: NodeId) {
        if self.nodes[id.index()].disk.begin_sync() && !self.env.is_scripted {
            self.schedule_sync(id);
        }
    }

    /// The nanoseconds that a disk needs to write the values of the sync that is beginning.
    #[cold]
    fn write_time(&self, id: NodeId) -> u64 {
        let name = &self.plan.nodes[id.index()].name;
        let Some(bandwidth) = self.plan.settings().disk_bandwidths.get(name) else { return 0 };
        let records = self.nodes[id.index()].disk.pending_records();
        let values: u64 = records.map(|record| self.host.values_in_record(record)).sum();
        let bits = u128::from(values.saturating_mul(self.host.value_size(id))) * 8;
        u64::try_from(bits * 1_000_000_000 / u128::from(bandwidth.get())).unwrap_or(u64::MAX)
    }

    fn schedule_sync(&mut self, id: NodeId) {
        let is_unlimited = self.plan.settings().disk_bandwidths.is_empty();
        let write_time = if is_unlimited { 0 } else { self.write_time(id) };
        let node = &mut self.nodes[id.index()];
        let draw = node.disk_rng.next_u64();
        let latency =
            node.disk.sync_latency_override().unwrap_or(self.env.compiled.sync_of(id)).draw(draw);
        let latency = latency.saturating_add(write_time);
        let at = self.env.now.after(Span(latency));
        let at =
            if self.env.busy_times.is_some() { self.engine().measure_sync(id, at) } else { at };
        self.nodes[id.index()].sync =
            Some(self.queue.push(at, Event::Untyped(UntypedEvent::Synced(id))));
        if self.env.faults.triggers.is_set {
            self.engine().sync_began(id);
        }
    }

    /// Completes a sync, and applies the effects that waited for it unless the node is paused.
    pub(super) fn synced(&mut self, id: NodeId) {
        let node = &mut self.nodes[id.index()];
        node.sync = None;
        if node.disk.check_stall() {
            return; // the sync completes when the stall ends
        }
        let writes = match node.disk.end_sync(self.env.now) {
            Ok(writes) => writes,
            Err(lost) => return self.engine().writes_failed(id, lost),
        };
        self.env.digest(Tag::Sync, u64::from(id.0), writes, 0);
        self.env.causes(|causes| causes.on_sync(id, writes));
        if self.env.tracer.is_some() {
            self.env.trace(RowKind::Sync, Some(id), Detail::Synced { writes }, "");
        }
        if self.nodes[id.index()].paused.is_none() {
            self.release(id);
        }
        self.begin_sync(id);
    }

    /// Applies the held effects whose writes are durable.
    pub(super) fn release(&mut self, id: NodeId) {
        while let Some(mut effect) = self.nodes[id.index()].disk.release() {
            self.apply_or_hold(id, &mut effect, false);
        }
        if self.traced.is_some() {
            self.trace_countdown(id);
        }
    }

    /// Passes a protocol event to the digest, the trace, the fault triggers and the invariants.
    pub(super) fn emit_event(&mut self, id: NodeId, event: &P::Event) {
        let env = &mut self.env;
        if event.kind() < env.metadata.digested_events {
            env.digest(Tag::Note, u64::from(id.0), event.kind() as u64, 0);
        }
        if env.is_observed {
            self.trace_event(id, event);
        }
        if self.env.faults.triggers.is_set {
            self.engine().on_protocol_event(event.kind(), id);
        }
        let env = &mut self.env;
        self.emitted_events += 1;
        let observed = ObservedEvent { nth: self.emitted_events, at: env.now, node: id, event };
        self.host.emit_event(env, &observed, &|id| self.nodes[id.index()].state.as_ref());
    }

    /// Adds a trace row for the protocol event that is about to be numbered.
    #[cold]
    #[inline(never)]
    fn trace_event(&mut self, id: NodeId, event: &P::Event) {
        let formatted = FormattedEvent::<P>(&*self.host, event);
        // Scripts store their expected output, so they keep the stable `Debug` form.
        let text: &dyn fmt::Debug = if self.env.is_scripted { event } else { &formatted };
        self.env.trace_value(RowKind::Note, id, Detail::Plain, text);
        if let Some(tracer) = &mut self.env.tracer {
            tracer.mark_event(self.emitted_events + 1);
        }
    }

    /// Records a node's status if it has changed, or if `always` is set.
    #[inline(always)]
    fn update_status(&mut self, id: NodeId, status: NodeStatus, always: bool) {
        let node = &self.nodes[id.index()];
        if !always && status.fast_eq(node.status) {
            return;
        }
        self.record_status_change(id, status, always);
    }

    #[cold]
    fn record_status_change(&mut self, id: NodeId, status: NodeStatus, always: bool) {
        let health = self.nodes[id.index()].health();
        let before = std::mem::replace(&mut self.nodes[id.index()].status, status);
        if status.rank != before.rank && self.env.faults.triggers.is_set {
            self.engine().on_role_change(status.rank, id);
        }
        self.env.record_status(id, health, status);
        self.env.mark_status();
        if self.env.is_scripted && !always {
            let detail = Detail::Status { epoch: status.epoch };
            self.env.trace(RowKind::Note, Some(id), detail, status.rank);
        }
    }
}

struct FormattedEvent<'a, 'h, P: State>(&'a P::Host<'h>, &'a P::Event);

impl<P: State> fmt::Debug for FormattedEvent<'_, '_, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt_event(self.1, f)
    }
}
