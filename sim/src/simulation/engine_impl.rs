//! Implements [`Engine`] for [`Simulation`]: the operations that need the protocol's types.

use rehearsal_core::sort::CompactSort;

use super::disk::Write;
use super::engine::{DynNode, Engine, EventSummary};
use super::environment::{Environment, Tag};
use super::event::UntypedEvent;
use super::host::{Checker, Host as _, Input, Liveness, State};
use super::network::{DeliveryDecision, MessageId, MessageSamples};
use super::processor::Processor;
use super::queue::{EventQueue, Handle};
use super::run::LIVELOCK_LIMIT;
use super::step_recorder::Recorder;
use super::timers::Timers;
use super::workload::NextOperation;
use super::{Event, InFlightMessage, Simulation, StepCause, TraceState, versions};
use crate::assessment::Assessment;
use crate::plan::Plan;
use crate::protocol::{
    ConnectionEvent, Kinds as _, Message as _, NodeId, RecoveredRecord, StreamId,
};
use crate::record::{Detail, NodeFault, RowKind};
use crate::service::Outcome;
use crate::time::{LocalTime, SimTime, Span};

impl<'a, P: State> Engine<'a> for Simulation<'a, P> {
    fn plan(&self) -> &'a Plan {
        self.plan
    }

    fn env(&self) -> &Environment {
        &self.env
    }

    fn env_mut(&mut self) -> &mut Environment {
        &mut self.env
    }

    fn node(&self, id: NodeId) -> &dyn DynNode {
        &self.nodes[id.index()]
    }

    fn node_mut(&mut self, id: NodeId) -> &mut dyn DynNode {
        &mut self.nodes[id.index()]
    }

    fn checker(&self) -> &dyn Checker {
        self.host.checker()
    }

    fn checker_mut(&mut self) -> &mut dyn Checker {
        self.host.checker_mut()
    }

    fn enter_script_mode(&mut self) {
        self.env.is_scripted = true;
        for (node, planned) in self.nodes.iter_mut().zip(&self.plan.nodes) {
            node.overrides = None;
            // A node uses its own settings and bugs only if its `overrides` is set, so create it.
            if versions::has_own(planned) {
                node.overrides();
            }
        }
    }

    fn record_steps(&mut self, recorder: Recorder) {
        self.traced.insert(Box::new(TraceState::new(self.nodes.len()))).recorder = Some(recorder);
        // Enabling message triggers also makes deliveries set `last_delivery`.
        self.env.faults.triggers.on_messages = true;
    }

    fn schedule(&mut self, at: SimTime, due: UntypedEvent) -> Handle {
        self.queue.push(at, Event::Untyped(due))
    }

    fn cancel(&mut self, handle: Handle) {
        self.queue.cancel(handle);
    }

    fn run(&mut self) {
        self.run_loop();
    }

    fn dispatch_next(
        &mut self,
        last: SimTime,
        at_this_instant: &mut u64,
        seen: &mut Option<EventSummary>,
    ) -> bool {
        let Some(index) = self.next_event(last, at_this_instant) else { return false };
        let event = self.queue.event(index);
        *seen = Some(EventSummary { at: self.env.now, what: event.what(), node: event.node() });
        self.dispatch_cold(index);
        self.check_message_limit();
        true
    }

    fn drain_instant(&mut self) {
        let mut events = 0;
        while let Some((_, event)) = self.queue.pop_until(self.env.now) {
            events += 1;
            match (events, event) {
                (..LIVELOCK_LIMIT, Event::ArriveSelf(message)) => self.arrive_self(message),
                (..LIVELOCK_LIMIT, Event::Untyped(due)) => self.engine().dispatch_untyped(due),
                (..LIVELOCK_LIMIT, _) => unreachable!("a script parks messages and timers"),
                (LIVELOCK_LIMIT, event) => self.engine().report_livelock(event.node()),
                _ => {}
            }
        }
    }

    fn boot(&mut self, id: NodeId) {
        Simulation::boot(self, id);
        if self.env.is_scripted && self.nodes[id.index()].incarnation == 0 {
            self.engine().listen(id);
        }
    }

    fn discard_process(&mut self, id: NodeId) {
        let now = self.env.now;
        self.host.checker_mut().crashed(id, now);
        let node = &mut self.nodes[id.index()];
        node.state = None;
        node.pause(None, now);
        node.incarnation += 1;
        node.inbox.clear();
        node.disk.lose_process(now);
        self.unschedule_timers(id);
        self.nodes[id.index()].timers = Timers::default();
        self.discard_processor_jobs(id);
    }

    fn write_page_cache(&mut self, id: NodeId) {
        let node = &mut self.nodes[id.index()];
        for record in node.state.iter().flat_map(|state| self.host.page_cache(state)) {
            node.disk.submit_write(self.env.now, Write::Append(record));
            self.env.causes(|causes| causes.on_write(id));
        }
        self.begin_sync(id);
    }

    fn lose_unsynced_writes(&mut self, id: NodeId) -> u64 {
        self.env.causes(|causes| causes.on_writes_lost(id));
        let node = &mut self.nodes[id.index()];
        if let Some(sync) = node.sync.take() {
            self.queue.cancel(sync);
        }
        node.disk.crash(self.env.now) as u64
    }

    fn terminate(&mut self, id: NodeId) {
        self.step(id, Input::Stop);
    }

    fn abandon_calls(&mut self, id: NodeId) {
        for call in self.env.operation_log.open_at(id) {
            self.end_call(id, call, Outcome::Unknown);
        }
    }

    fn drain_inbox(&mut self, id: NodeId) {
        while let Some(input) = self.nodes[id.index()].inbox.pop_front() {
            self.trace_take(id);
            self.step(id, input);
        }
    }

    fn schedule_timers(&mut self, id: NodeId) {
        let now = self.env.now;
        let node = &mut self.nodes[id.index()];
        // Timers with equal deadlines must fire in the order in which they were armed.
        let mut timers = Vec::new();
        for timer in node.timers.in_order() {
            timers
                .push((node.timers.get_mut(&timer).map_or(LocalTime(0), |it| it.deadline), timer));
        }
        // After a freeze, overdue timers fire in the order of their deadlines.
        let clock = node.clock(now);
        timers.compact_sort_by_key(|(deadline, _)| clock.min(*deadline));
        for (deadline, timer) in timers {
            let scheduled =
                self.queue.push(node.when(now, deadline), Event::Timer(id, timer.clone()));
            node.timers.get_mut(&timer).expect("the timer is armed").scheduled = Some(scheduled);
        }
    }

    fn unschedule_timers(&mut self, id: NodeId) {
        let timers = &mut self.nodes[id.index()].timers;
        for timer in timers.in_order() {
            let handle = timers.get_mut(&timer).and_then(|armed| armed.scheduled.take());
            if let Some(handle) = handle {
                self.queue.cancel(handle);
            }
        }
    }

    fn fire_nth(&mut self, id: NodeId, nth: usize) {
        self.fire_cold(id, self.nodes[id.index()].timers.names().swap_remove(nth));
    }

    fn fire_first(&mut self, id: NodeId, kind: usize) -> bool {
        let node = &mut self.nodes[id.index()];
        let is_due = |timer: &P::Timer| timer.kind() == kind;
        let due = node.timers.in_order().into_iter().filter(is_due);
        let first = due.min_by_key(|timer| node.timers.get_mut(timer).map(|armed| armed.deadline));
        let Some(timer) = first.filter(|_| node.paused.is_none()) else { return false };
        let scheduled = node.timers.get_mut(&timer).and_then(|armed| armed.scheduled);
        self.unschedule(scheduled);
        self.env.count("timers_fired", 1);
        self.fire_cold(id, timer);
        true
    }

    fn synced(&mut self, id: NodeId) {
        Simulation::synced(self, id);
    }

    fn resume_sync(&mut self, id: NodeId) {
        self.release(id);
        self.begin_sync(id);
    }

    fn notify_write_failure(&mut self, id: NodeId, lost: u64) {
        if !self.nodes[id.index()].is_up() {
            return self.nodes[id.index()].disk.lose_process(self.env.now);
        }
        self.discard_synced_output(id);
        self.step(id, Input::WriteFailed { lost });
    }

    fn ensure_processor(&mut self, id: NodeId) {
        if self.nodes[id.index()].processor().is_some() {
            return;
        }
        let Environment { compiled, seed, now, .. } = &self.env;
        let (rng_key, now) = (compiled.rng_keys[id.index()], *now);
        let mut processor = Processor::new(std::sync::Arc::default(), rng_key, *seed);
        // Inputs that arrived during a pause go first.
        for input in std::mem::take(&mut self.nodes[id.index()].inbox) {
            let row = self.pop_inbox_row(id);
            processor.enter(now, input, row);
        }
        self.nodes[id.index()].overrides().processor = Some(processor);
    }

    fn run_processor(&mut self, id: NodeId) {
        Simulation::run_processor(self, id);
    }

    fn notify_refusal(&mut self, msg_id: MessageId, correlation_id: u64) {
        self.step(
            msg_id.from(),
            Input::Refused { to: msg_id.to(), kind: msg_id.kind(), correlation_id },
        );
    }

    fn report_unreachable(&mut self, msg_id: MessageId, correlation_id: u64) {
        if !self.env.is_scripted
            && self.env.transport.is_none()
            && let Some(sender) = &self.nodes[msg_id.from().index()].state
            && let Some(timer) = sender.unreachable_timer(msg_id.kind(), correlation_id)
        {
            self.trace_armed_by_drop(msg_id.from(), &timer);
            self.arm(msg_id.from(), &timer, Span::ZERO.into());
        }
    }

    fn connection_event(&mut self, id: NodeId, peer: NodeId, event: ConnectionEvent) {
        self.step(id, Input::Connection(peer, event));
    }

    fn stream_event(&mut self, id: NodeId, peer: NodeId, stream: StreamId, event: ConnectionEvent) {
        self.step(id, Input::Stream(peer, stream, event));
    }

    fn call(&mut self, client: NodeId, user: Option<u32>, next: NextOperation) {
        Simulation::call(self, client, user, next);
    }

    fn schedule_held_arrival(
        &mut self,
        at: SimTime,
        number: u32,
        msg_id: MessageId,
        sent: SimTime,
    ) {
        let body = self.held_bodies[number as usize].take();
        self.queue.push(at, Event::Arrive(InFlightMessage { msg_id, sent, body }));
    }

    fn discard_held_message(&mut self, number: u32) -> u64 {
        self.held_bodies[number as usize].take().map_or(0, |body| body.quote())
    }

    fn cancel_arrival(&mut self, handle: Handle) -> u64 {
        let Some(Event::Arrive(in_flight)) = self.queue.cancel(handle) else {
            unreachable!("the handle names an arrival")
        };
        in_flight.body().quote()
    }

    fn deliver_held_message(&mut self, number: u32) {
        let in_flight = self.take_held_message(number);
        self.deliver_cold(in_flight);
    }

    fn held_correlation_id(&self, number: u32) -> u64 {
        self.held_body(number).quote()
    }

    fn parked(&self) -> Vec<(u32, MessageId)> {
        if let Some(transport) = &self.env.transport {
            return transport.parked(&self.env.held_messages);
        }
        self.parked.iter().map(|(number, in_flight)| (*number, in_flight.msg_id)).collect()
    }

    fn format_parked(&self, number: u32) -> String {
        if let Some(transport) = &self.env.transport {
            return format!("{:?}", self.held_body(transport.message_in(number)));
        }
        format!("{:?}", self.parked[self.parked_index(number)].1.body())
    }

    fn unpark(&mut self, number: u32) -> (MessageId, SimTime, u64) {
        let in_flight = if self.env.transport.is_some() {
            let message = self.engine().break_connection(number);
            self.take_held_message(message)
        } else {
            self.parked.remove(self.parked_index(number)).1
        };
        (in_flight.msg_id, in_flight.sent, in_flight.body().quote())
    }

    fn deliver_parked(&mut self, number: u32) {
        if self.env.transport.is_some() {
            return self.engine().packet_arrives(number);
        }
        let (_, in_flight) = self.parked.remove(self.parked_index(number));
        self.deliver_cold(in_flight);
    }

    fn duplicate_parked(&mut self, number: u32) {
        if self.env.transport.is_some() {
            return self.env.trace(RowKind::Fault, None, Detail::DuplicateDiscarded, "");
        }
        let (_, in_flight) = &self.parked[self.parked_index(number)];
        let (msg_id, body) = (in_flight.msg_id, in_flight.body().clone());
        self.env.messages.duplicated += 1;
        self.env.trace_message(RowKind::Duplicate, msg_id, Detail::Duplicate);
        self.send_copy(msg_id.copied(), MessageSamples::default(), body);
    }

    fn take_panic_context(&mut self) -> Option<(NodeId, StepCause)> {
        if let Some((id, _)) = self.current_step {
            self.host.take_effects(&mut self.buffer);
            self.trace_logs(id);
        }
        self.buffer.clear();
        self.current_step.take()
    }

    fn missing_quorum(&self, without: &[NodeId]) -> Option<String> {
        let runs = |id: NodeId| {
            let node = &self.nodes[id.index()];
            node.is_up() && node.paused.is_none() && !without.contains(&id)
        };
        let clients = (0u32..).map(NodeId).zip(&self.env.compiled.clients);
        let mut serving = clients.filter(|(_, client)| **client == 0).peekable();
        if serving.peek().is_some() && !serving.any(|(id, _)| runs(id)) {
            return Some("all servers are down".to_owned());
        }
        let nodes = Liveness {
            up: &runs,
            status: &|id| self.nodes[id.index()].status,
            passes: &|a, b| self.env.network.reaches(a, b),
        };
        self.host.missing_quorum(&nodes, &|id| self.nodes[id.index()].state.as_ref())
    }

    fn assess(&mut self, run: &mut Assessment) {
        self.host.checker_mut().assess(&mut self.env, run);
        self.nodes
            .iter()
            .filter_map(|node| node.state.as_ref())
            .for_each(|node| node.annotate(run));
    }

    fn scheduled_arrivals(&self) -> Vec<(Handle, MessageId, SimTime)> {
        let arrival = |(handle, event): (Handle, &Event<P>)| match event {
            Event::Arrive(in_flight) => Some((handle, in_flight.msg_id, in_flight.sent)),
            _ => None,
        };
        self.queue.entries().filter_map(arrival).collect()
    }

    fn into_env(self: Box<Self>) -> Environment {
        self.env
    }
}

impl<P: State> Simulation<'_, P> {
    /// Stores a message until a script command delivers or drops it.
    pub(super) fn park(&mut self, in_flight: InFlightMessage<P::Message>) {
        let number = self.parked.last().map_or(0, |(last, _)| last + 1);
        self.parked.push((number, in_flight));
    }

    fn held_body(&self, number: u32) -> &P::Message {
        self.held_bodies[number as usize].as_ref().expect("the slot holds a message")
    }

    fn take_held_message(&mut self, number: u32) -> InFlightMessage<P::Message> {
        let (msg_id, sent) = self.env.held_messages.remove(number);
        InFlightMessage { msg_id, sent, body: self.held_bodies[number as usize].take() }
    }

    fn parked_index(&self, number: u32) -> usize {
        let index = self.parked.binary_search_by_key(&number, |(number, _)| *number);
        index.expect("a message that was selected is in flight")
    }

    /// Sends a message whose arrival cannot be scheduled directly, because it uses a connection,
    /// must wait, crosses several links or is corrupt.
    #[inline(never)]
    pub(super) fn hold_message(
        &mut self,
        msg_id: MessageId,
        decision: DeliveryDecision,
        body: P::Message,
    ) {
        let payload = match self.host.value_size(msg_id.from()) {
            0 => 0,
            each => u32::try_from(each.saturating_mul(body.value_count())).unwrap_or(u32::MAX),
        };
        let size = body.size().saturating_add(payload);
        let number = self.engine().hold_message(msg_id, &decision, size);
        let index = number as usize;
        if index >= self.held_bodies.len() {
            self.held_bodies.resize_with(index + 1, || None);
        }
        let (needs_connection, stream) = (self.needs_connection(&body), body.stream());
        self.held_bodies[index] = Some(body);
        if needs_connection {
            self.engine().send_on_connection(number, stream);
        } else {
            self.engine().depart(number, decision);
        }
    }

    /// Counts and traces the records that a booting node could not read because of a read error.
    pub(super) fn report_read_errors(&mut self, id: NodeId, read: &[RecoveredRecord<P::Record>]) {
        let unread = self.nodes[id.index()].disk.count_read_errors(read);
        if unread > 0 {
            self.env.digest(Tag::Damage, u64::from(id.0), 4, unread);
            self.env.count("records_misread", unread);
            self.env.trace_fault(id, NodeFault::ReadError(unread), "");
        }
    }

    fn discard_synced_output(&mut self, id: NodeId) {
        if let Some(processor) = self.nodes[id.index()].processor_mut() {
            processor.discard_synced_output();
        }
    }

    /// Builds the `WriteFailed` input. Writes submitted since the failed sync are lost too, and are
    /// added to `lost`.
    #[cold]
    pub(super) fn write_failed_input(&mut self, id: NodeId, lost: u64) -> Input<P> {
        self.discard_synced_output(id);
        let more = self.nodes[id.index()].disk.acknowledge_failure(self.env.now);
        self.env.count("writes_failed", more);
        Input::WriteFailed { lost: lost + more }
    }
}
