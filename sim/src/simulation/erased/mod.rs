//! Runs any protocol on one shared copy of the engine, by boxing the values that pass between them.

mod values;

use std::fmt;
use std::marker::PhantomData;
use std::rc::Rc;

use values::{Erased, MessageBoxes, TimerBoxes, Value, WithKind, borrow, borrow_mut, unbox};

use super::Simulation;
use super::direct::Direct;
use super::engine::Engine;
use super::environment::Environment;
use super::host::{Checker, Context, Host, Input, Liveness, States};
use super::setup::{Build, environment_of};
use super::workload::NextOperation;
use crate::effects::{BufferedEffect, Effect, map_reply};
use crate::history::CallId;
use crate::invariant::ObservedEvent;
use crate::plan::Plan;
use crate::protocol::{Defect, Kinds as _, NodeId, NodeStatus, Protocol, RecoveredRecord};
use crate::service::{Operation as _, Outcome};
use crate::time::SimTime;

/// Builds the shared engine for the protocol `P`.
pub(crate) struct Shared<P>(PhantomData<P>);

impl<P: Protocol> Build for Shared<P> {
    #[inline(never)]
    fn build(plan: &Plan, seed: u64, trace_rows: usize) -> Box<dyn Engine<'_> + '_> {
        let env = environment_of::<P>(plan, seed, trace_rows);
        let host = Adapter::<P> {
            direct: Direct::new(plan, &env),
            buffer: Vec::new(),
            messages: MessageBoxes::new(),
            timers: TimerBoxes::new(),
        };
        engine(plan, env, Box::new(host))
    }
}

/// Builds the type-erased engine. This function is not generic, so that the engine is compiled
/// once, in this crate.
#[inline(never)]
fn engine<'a>(
    plan: &'a Plan,
    env: Environment,
    host: Box<dyn Host<Erased> + 'a>,
) -> Box<dyn Engine<'a> + 'a> {
    Box::new(Simulation::<Erased>::with(plan, env, host))
}

/// Unboxes a step's input and boxes its effects.
struct Adapter<'a, P: Protocol> {
    direct: Direct<'a, P>,
    buffer: Vec<BufferedEffect<P>>,
    messages: MessageBoxes<P::Message>,
    timers: TimerBoxes,
}

impl<P: Protocol> Adapter<'_, P> {
    fn box_effects(&mut self, out: &mut Vec<BufferedEffect<Erased>>) {
        for BufferedEffect { effect, held } in self.buffer.drain(..) {
            let effect = effect.map::<Erased>(
                |body| self.messages.pack(body),
                |timer| self.timers.pack(timer),
                |record| Rc::new(record),
                |event| WithKind { kind: event.kind(), body: Box::new(event) },
                |reply| Box::new(reply),
            );
            out.push(BufferedEffect { effect, held });
        }
    }
}

fn typed<P: Protocol>(state: Option<&Erased>) -> Option<&P> {
    Some(borrow(&*state?.0))
}

impl<P: Protocol> Host<Erased> for Adapter<'_, P> {
    fn checker(&self) -> &dyn Checker {
        &self.direct
    }

    fn checker_mut(&mut self) -> &mut dyn Checker {
        &mut self.direct
    }

    fn take_effects(&mut self, out: &mut Vec<BufferedEffect<Erased>>) {
        // Only log lines are needed. Boxing the rest could call protocol code that panics again.
        self.buffer.retain(|buffered| matches!(buffered.effect, Effect::Tell { .. }));
        self.box_effects(out);
    }

    fn boot(
        &mut self,
        disk: &[RecoveredRecord<Rc<dyn Value>>],
        context: Context<'_>,
        out: &mut Vec<BufferedEffect<Erased>>,
    ) -> Erased {
        let mut records = Vec::new();
        for survivor in disk {
            records.push(match survivor {
                RecoveredRecord::Intact(record) => {
                    RecoveredRecord::Intact(borrow::<P::Record>(&**record).clone())
                }
                RecoveredRecord::Torn => RecoveredRecord::Torn,
                RecoveredRecord::Damaged => RecoveredRecord::Damaged,
            });
        }
        // Discard any effects left by a step that panicked.
        self.buffer.clear();
        let state = self.direct.boot(&records, context, &mut self.buffer);
        self.box_effects(out);
        Erased(Box::new(state))
    }

    fn step(
        &mut self,
        state: &mut Erased,
        input: Input<Erased>,
        context: Context<'_>,
        out: &mut Vec<BufferedEffect<Erased>>,
    ) -> NodeStatus {
        let input = match input {
            Input::Message { from, body } => {
                Input::<P>::Message { from, body: self.messages.unpack(body) }
            }
            Input::Timer(timer) => Input::Timer(timer.get()),
            Input::Call { id, operation } => Input::Call { id, operation: unbox(operation.body) },
            Input::Refused { to, kind, correlation_id } => {
                Input::Refused { to, kind, correlation_id }
            }
            Input::WriteFailed { lost } => Input::WriteFailed { lost },
            Input::Connection(peer, event) => Input::Connection(peer, event),
            Input::Stream(peer, stream, event) => Input::Stream(peer, stream, event),
            Input::Stop => Input::Stop,
        };
        self.buffer.clear();
        let status = self.direct.step(borrow_mut(&mut *state.0), input, context, &mut self.buffer);
        self.box_effects(out);
        status
    }

    fn page_cache(&self, state: &Erased) -> Vec<Rc<dyn Value>> {
        let mut records = Vec::<Rc<dyn Value>>::new();
        for record in borrow::<P>(&*state.0).page_cache() {
            records.push(Rc::new(record));
        }
        records
    }

    fn salvage(&self, written: &Rc<dyn Value>, defect: Defect) -> Option<Rc<dyn Value>> {
        Some(Rc::new(P::salvage(borrow(&**written), defect)?))
    }

    fn values_in_record(&self, record: &Rc<dyn Value>) -> u64 {
        P::values_in_record(borrow(&**record))
    }

    fn value_size(&self, node: NodeId) -> u64 {
        self.direct.value_size(node)
    }

    fn begin_call(
        &mut self,
        call: CallId,
        client: u32,
        now: SimTime,
        next_operation: NextOperation,
    ) -> WithKind<dyn Value> {
        let operation = self.direct.begin_call(call, client, now, next_operation);
        WithKind { kind: operation.kind(), body: Box::new(operation) }
    }

    fn end_call(&mut self, env: &mut Environment, call: CallId, outcome: Outcome<Box<dyn Value>>) {
        self.direct.end_call(env, call, map_reply(outcome, |reply| unbox(reply)));
    }

    fn emit_event<'s>(
        &'s mut self,
        env: &mut Environment,
        observed: &ObservedEvent<'_, WithKind<dyn Value>>,
        states: States<'s, Erased>,
    ) {
        let ObservedEvent { nth, at, node, event } = *observed;
        let observed = ObservedEvent { nth, at, node, event: borrow(&*event.body) };
        self.direct.emit_event(env, &observed, &|id| typed(states(id)));
    }

    fn fmt_event(&self, event: &WithKind<dyn Value>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        P::fmt_event(borrow(&*event.body), f)
    }

    fn checks_states(&self) -> bool {
        self.direct.checks_states()
    }

    fn check_states<'s>(
        &'s mut self,
        env: &mut Environment,
        node: NodeId,
        states: States<'s, Erased>,
    ) {
        self.direct.check_states(env, node, &|id| typed(states(id)));
    }

    fn missing_quorum<'s>(
        &'s self,
        nodes: &Liveness<'s>,
        states: States<'s, Erased>,
    ) -> Option<String> {
        self.direct.missing_quorum(nodes, &|id| typed(states(id)))
    }
}
