//! Records a summary of each step. It reuses the tracing hooks, so it adds no cost to other runs.

use std::cell::RefCell;
use std::fmt::{self, Write as _};
use std::rc::Rc;

use super::environment::Environment;
use super::host::State;
use super::operation_log::Status;
use super::partial_outage::awaits_recovery;
use super::run::run_engine;
use super::{Build, Digest, Simulation, StepCause, bit};
use crate::effects::Effect;
use crate::observe::{Cause, EarlyEnd, Step, Window};
use crate::plan::{Plan, RunOptions};
use crate::protocol::{Kinds, NodeId, NodeStatus};
use crate::record::Record;
use crate::time::{SimTime, Span};

/// The interval between two checks for an early end.
const END_CHECK: Span = Span::millis(20);
/// The same interval while only some clients, kinds or keys have recovered.
const PARTIAL_CHECK: Span = Span::millis(250);
/// The approximate number of bytes of a disk record's `Debug` text to hash. Snapshots can be large.
const RECORD_BYTES: usize = 256;

pub(crate) struct Recorder {
    window: Window,
    next_end_check: SimTime,
    /// The latest time at which an operation called before the faults ended was found to be still
    /// pending.
    draining_at: SimTime,
    /// Shared with [`run`], because the run consumes the simulation.
    steps: Rc<RefCell<Vec<Step>>>,
}

#[inline(never)]
pub(super) fn run<B: Build>(
    plan: &Plan,
    seed: u64,
    options: &RunOptions,
    window: Window,
) -> (Record, Vec<Step>) {
    let steps = Rc::default();
    let mut simulation = B::build(plan, seed, 0);
    simulation.record_steps(Recorder {
        window,
        next_end_check: window.early_end.map_or(SimTime(u64::MAX), |end| end.after),
        draining_at: SimTime::ZERO,
        steps: Rc::clone(&steps),
    });
    (run_engine(simulation, seed, options), steps.take())
}

impl Recorder {
    fn has_recovered(&mut self, env: &Environment, end: EarlyEnd) -> bool {
        let (now, since) = (env.now, end.after.max(env.last_fault_end));
        let is_patient = now.since(since) < end.patience;
        let Some(workload) = &env.workload else { return !is_patient };
        let oldest = env.operation_log.open().next().map(|row| row.called);
        if !workload.is_open(now) {
            return oldest.is_none();
        }
        // If the workload stops before the run ends, a single pending operation can violate
        // `progress`. In that case, wait for pending operations without a time limit.
        let will_stop = !workload.is_open(SimTime(env.end.0.saturating_sub(1)));
        if oldest.is_some_and(|called| called < since) && (is_patient || will_stop) {
            self.draining_at = now;
            return false;
        }
        let recent = env.operation_log.rows.iter().rev();
        let recent = recent.take_while(|row| row.called >= since.max(self.draining_at));
        if recent.filter(|row| row.status == Status::Ok).count() < end.successes {
            return false;
        }
        self.next_end_check = now.after(PARTIAL_CHECK);
        !awaits_recovery(&env.operation_log, since, now)
    }

    /// Returns a step without effects, or `None` outside the window.
    fn begin(
        &mut self,
        (env, plan): (&mut Environment, &Plan),
        node: NodeId,
        step_cause: StepCause,
    ) -> Option<Step> {
        let at = env.now;
        if let Some(end) = self.window.early_end.filter(|_| at >= self.next_end_check) {
            self.next_end_check = at.after(END_CHECK);
            if !env.faults.has_temporary(plan) && self.has_recovered(env, end) {
                env.faults.triggers.ended = true;
                env.stopped = true;
            }
        }
        let (sent_at, selector) = env.last_delivery.take().unzip();
        let cause = match step_cause {
            StepCause::Boot => Cause::Boot,
            StepCause::Message(from, kind) => {
                let subtype = selector.filter(|it| *it >= env.metadata.messages.len());
                Cause::Message(from, subtype.unwrap_or(kind))
            }
            StepCause::Timer(kind) => Cause::Timer(kind),
            StepCause::Call(kind) => Cause::Call(kind),
            _ => Cause::Other,
        };
        let has_room = self.steps.borrow().len() < self.window.max_steps;
        (at < self.window.until && has_room).then_some(Step {
            at,
            node,
            cause,
            sent_at: sent_at.filter(|_| matches!(cause, Cause::Message(..))).unwrap_or(at),
            status: NodeStatus::NONE,
            sent: 0,
            events: 0,
            timers: 0,
            counters: 0,
            replied: false,
            writes: 0,
            record: 0,
        })
    }
}

fn hash_record(record: &dyn fmt::Debug) -> u64 {
    struct Hasher(Digest, usize);
    impl fmt::Write for Hasher {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            self.0.text(text);
            self.1 += text.len();
            if self.1 < RECORD_BYTES { Ok(()) } else { Err(fmt::Error) }
        }
    }
    let mut hasher = Hasher(Digest::default(), 0);
    // An error only means that `RECORD_BYTES` bytes have been hashed.
    let _ = write!(hasher, "{record:?}");
    hasher.0.value() | 1
}

fn counter_bits(name: &str) -> u64 {
    let mut digest = Digest::default();
    digest.text(name);
    1 << (digest.value() % 64) | 1 << (digest.value() >> 58)
}

impl<P: State> Simulation<'_, P> {
    /// Records the step whose effects are in the buffer.
    pub(super) fn record_step(&mut self, id: NodeId, step_cause: StepCause) {
        let recorder = self.traced.as_mut().and_then(|traced| traced.recorder.as_mut());
        let (Some(recorder), Some(state)) = (recorder, &self.nodes[id.index()].state) else {
            return;
        };
        let Some(mut step) = recorder.begin((&mut self.env, self.plan), id, step_cause) else {
            return;
        };
        let mut record = None;
        for recorded in &self.buffer {
            match &recorded.effect {
                Effect::Send { to, body } if *to != id => {
                    step.sent |= bit(self.env.selector(body.kind(), self.env.subtype_of(body)));
                }
                Effect::Note(event) => step.events |= bit(event.kind()),
                Effect::Arm { timer, .. } => step.timers |= bit(timer.kind()),
                Effect::Count { name, by: 1.. } => step.counters |= counter_bits(name),
                Effect::Reply { .. } => step.replied = true,
                Effect::Append(last) => (step.writes, record) = (step.writes | 1, Some(last)),
                Effect::Truncate { .. } => step.writes |= 2,
                Effect::Rewrite(_) => step.writes |= 4,
                _ => {}
            }
        }
        self.current_step = Some((id, step_cause));
        step.status = state.status();
        step.record = record.map_or(0, |record| hash_record(record));
        self.current_step = None;
        recorder.steps.borrow_mut().push(step);
    }
}
