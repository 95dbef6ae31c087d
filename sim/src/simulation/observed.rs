//! Records a summary of each step. It shares the hooks of tracing, so other runs pay nothing for it.

use std::cell::RefCell;
use std::rc::Rc;

use super::host::State;
use super::run::run_engine;
use super::world::World;
use super::{Build, Digest, Occasion, Simulation, bit};
use crate::effects::Effect;
use crate::observe::{Cause, Step, Window};
use crate::plan::{Plan, Watch};
use crate::protocol::{Kinds, NodeId, Standing};
use crate::record::Record;
use crate::time::{SimTime, Span};
use crate::view::View;

/// The interval between two checks for an idle workload.
const IDLE_CHECK: Span = Span::millis(100);
/// Views can be expensive. Until one shows a log, only one step in this many is sampled.
const LOG_CHECK: usize = 64;

pub(crate) struct Recorder {
    window: Window,
    next_idle_check: SimTime,
    /// Whether any view has shown a log.
    has_logs: bool,
    /// Shared with [`run`], because the run consumes the simulation.
    steps: Rc<RefCell<Vec<Step>>>,
}

#[inline(never)]
pub(super) fn run<B: Build>(
    plan: &Plan,
    seed: u64,
    watch: &Watch,
    window: Window,
) -> (Record, Vec<Step>) {
    let steps = Rc::default();
    let mut simulation = B::build(plan, seed, 0);
    simulation.record_steps(Recorder {
        window,
        next_idle_check: window.until,
        has_logs: false,
        steps: Rc::clone(&steps),
    });
    (run_engine(simulation, seed, watch), steps.take())
}

impl Recorder {
    /// Returns a step without effects, or `None` outside the window.
    fn begin(&mut self, world: &mut World, node: NodeId, occasion: Occasion) -> Option<Step> {
        let at = world.now;
        if self.window.stop_when_idle && at >= self.next_idle_check {
            self.next_idle_check = at.after(IDLE_CHECK);
            let has_stopped = world.workload.as_ref().is_some_and(|load| !load.is_open(at));
            if has_stopped && world.ledger.open().next().is_none() {
                world.faults.triggers.ended = true;
                world.stopped = true;
            }
        }
        let cause = match occasion {
            Occasion::Boot => Cause::Boot,
            Occasion::Message(from, kind) => Cause::Message(from, kind),
            Occasion::Timer(kind) => Cause::Timer(kind),
            Occasion::Call(kind) => Cause::Call(kind),
            _ => Cause::Other,
        };
        let has_room = self.steps.borrow().len() < self.window.max_steps;
        (at < self.window.until && has_room).then_some(Step {
            at,
            node,
            cause,
            status: Standing::NONE,
            sent: 0,
            events: 0,
            timers: 0,
            counters: 0,
            writes: 0,
            log: None,
        })
    }
}

fn counter_bits(name: &str) -> u64 {
    let mut digest = Digest::default();
    digest.text(name);
    1 << (digest.value() % 64) | 1 << (digest.value() >> 58)
}

impl<P: State> Simulation<'_, P> {
    /// Records the step whose effects are in the buffer.
    pub(super) fn record_step(&mut self, id: NodeId, occasion: Occasion) {
        let recorder = self.traced.as_mut().and_then(|traced| traced.recorder.as_mut());
        let (Some(recorder), Some(state)) = (recorder, &self.nodes[id.index()].state) else {
            return;
        };
        let Some(mut step) = recorder.begin(&mut self.world, id, occasion) else { return };
        for recorded in &self.buffer {
            match &recorded.effect {
                Effect::Send { to, body } if *to != id => step.sent |= bit(body.kind()),
                Effect::Note(event) => step.events |= bit(event.kind()),
                Effect::Arm { timer, .. } => step.timers |= bit(timer.kind()),
                Effect::Count { name, by: 1.. } => step.counters |= counter_bits(name),
                Effect::Append(_) => step.writes |= 1,
                Effect::Truncate { .. } => step.writes |= 2,
                Effect::Rewrite(_) => step.writes |= 4,
                _ => {}
            }
        }
        self.inside = Some((id, occasion));
        step.status = state.standing();
        let is_due = recorder.has_logs || recorder.steps.borrow().len().is_multiple_of(LOG_CHECK);
        if step.cause == Cause::Boot || is_due && (step.writes != 0 || step.events != 0) {
            step.log = View::log_extent(|view| state.view(view));
            recorder.has_logs |= step.log.is_some();
        }
        self.inside = None;
        recorder.steps.borrow_mut().push(step);
    }
}
