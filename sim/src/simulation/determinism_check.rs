//! The determinism check, which runs one plan and seed twice in lockstep and compares the runs.
//!
//! Both simulations exist at the same time, so any memory address, hash seed, global counter or
//! real clock that leaks into a protocol differs between them. After each event, the check compares
//! the event, the trace rows with their payloads, the digest, the metrics and the node statuses.
//! Rows are discarded once compared, except for the last few and those that the run options
//! request.

use std::any::Any;
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::Build;
use super::engine::{Engine, EventSummary};
use super::run::finish;
use super::trace::Tracer;
use crate::divergence::{COMMON_ROWS, Divergence, Side};
use crate::plan::{Plan, RunOptions};
use crate::protocol::NodeId;
use crate::record::{Record, TraceRow};
use crate::time::SimTime;

/// Runs a plan twice in lockstep. Returns the record of one run, or the first difference between
/// them.
#[inline(never)]
pub(crate) fn check_determinism<B: Build>(
    plan: &Plan,
    seed: u64,
    options: &RunOptions,
) -> Result<Record, Box<Divergence>> {
    let run = || LockstepRun::new(B::build(plan, seed, usize::MAX));
    lockstep(run(), run(), seed, options)
}

fn lockstep<'a>(
    mut first: LockstepRun<'a>,
    mut second: LockstepRun<'a>,
    seed: u64,
    options: &RunOptions,
) -> Result<Record, Box<Divergence>> {
    first.simulation.env_mut().progress = options.progress;
    first.kept = (options.trace_rows > 0).then(|| Tracer::new(options.trace_rows));
    if let Some(tracer) = &mut first.kept {
        tracer.keeps_first_failure = first.simulation.plan().faults.is_empty();
    }
    let mut common = VecDeque::new();
    first.begin();
    second.begin();
    loop {
        if let Some(sides) = difference(&first, &second) {
            return Err(Box::new(describe(&first, &second, common, sides)));
        }
        common.extend(first.rows.drain(..));
        common.drain(..common.len().saturating_sub(COMMON_ROWS));
        first.mark_compared();
        second.mark_compared();
        if first.latest_event.is_none() && first.begun {
            break;
        }
        first.advance();
        second.advance();
    }
    first.simulation.advance_to_end();
    let mut record = finish(first.simulation, seed, options);
    if let Some(kept) = &mut first.kept {
        record.trace.rows().for_each(|row| kept.copy(&row));
    }
    let mut trace = first.kept.map(Tracer::finish).unwrap_or_default();
    if !trace.is_empty() {
        trace.copy_citations(&record.trace);
    }
    record.trace = trace;
    Ok(record)
}

/// One of the two runs that are compared.
struct LockstepRun<'a> {
    simulation: Box<dyn Engine<'a> + 'a>,
    last: SimTime,
    at_this_instant: u64,
    /// Whether the first event has been requested. It is `false` while the nodes boot.
    begun: bool,
    /// The latest event, or `None` before the first and after the last.
    latest_event: Option<EventSummary>,
    /// The trace rows of the latest event.
    rows: Vec<TraceRow>,
    /// The trace for the record, if the run options request one.
    kept: Option<Tracer>,
    /// The number of status changes that have been compared.
    status_changes: usize,
}

impl<'a> LockstepRun<'a> {
    fn new(simulation: Box<dyn Engine<'a> + 'a>) -> LockstepRun<'a> {
        LockstepRun {
            simulation,
            last: SimTime::ZERO,
            at_this_instant: 0,
            begun: false,
            latest_event: None,
            rows: Vec::new(),
            kept: None,
            status_changes: 0,
        }
    }

    /// Boots the nodes.
    fn begin(&mut self) {
        let LockstepRun { simulation, last, .. } = self;
        let result = catch_unwind(AssertUnwindSafe(|| *last = simulation.begin()));
        self.collect_rows(result);
    }

    /// Dispatches one event.
    fn advance(&mut self) {
        self.begun = true;
        let LockstepRun { simulation, last, at_this_instant, latest_event, .. } = self;
        *latest_event = None;
        let result = catch_unwind(AssertUnwindSafe(|| {
            simulation.dispatch_next(*last, at_this_instant, latest_event);
        }));
        self.collect_rows(result);
    }

    /// Collects the trace rows of an event. A protocol panic becomes a violation, which is compared
    /// like any other row.
    fn collect_rows(&mut self, result: Result<(), Box<dyn Any + Send>>) {
        if let Err(panic) = result {
            self.simulation.handle_panic(panic);
        }
        let tracer = self.simulation.env_mut().tracer.as_mut().expect("both runs are traced");
        self.rows = tracer.drain_into(self.kept.as_mut());
    }

    /// Marks the results of the latest event as compared.
    fn mark_compared(&mut self) {
        self.rows.clear();
        self.status_changes = self.simulation.env().status_changes.len();
    }

    /// Describes the latest event, or its absence.
    fn event(&self) -> String {
        let Some(EventSummary { at, what, node }) = self.latest_event else {
            return "nothing more happens".to_owned();
        };
        let location = node
            .map_or_else(String::new, |node| format!(" on {}", self.simulation.env().name(node)));
        // Print nanoseconds, because the two times may differ by only one.
        format!("at {}.{:09}s {what}{location}", at.0 / 1_000_000_000, at.0 % 1_000_000_000)
    }
}

/// Compares two runs after the same number of events. Returns `None` if they agree.
fn difference<'a>(first: &LockstepRun<'a>, second: &LockstepRun<'a>) -> Option<[Side; 2]> {
    let same = first.rows.iter().zip(&second.rows).take_while(|(a, b)| a == b).count();
    let pair = [first, second];
    if first.latest_event != second.latest_event {
        return Some(pair.map(|run| Side { fact: run.event(), rows: run.rows.clone() }));
    }
    if same < first.rows.len() || same < second.rows.len() {
        return Some(pair.map(|run| match &run.rows[same..] {
            [] => Side::fact("nothing more happens in this event"),
            rows => Side { fact: String::new(), rows: rows.to_vec() },
        }));
    }
    let envs = pair.map(|run| run.simulation.env());
    let [a, b] = envs;
    if a.digest != b.digest {
        return Some(envs.map(|env| Side::fact(format!("the digest is {}", env.digest))));
    }
    for (x, y) in [(&a.metrics, &b.metrics), (&a.gauges, &b.gauges)] {
        if x == y {
            continue;
        }
        let mut names = x.iter().chain(y.iter()).map(|(name, _)| name);
        if let Some(name) = names.find(|name| x.get(name) != y.get(name)) {
            return Some([x, y].map(|counters| match counters.get(name) {
                Some(value) => Side::fact(format!("the metric {name} is {value}")),
                None => Side::fact(format!("there is no metric {name}")),
            }));
        }
    }
    let new_changes = pair.map(|run| &run.simulation.env().status_changes[run.status_changes..]);
    (new_changes[0] != new_changes[1]).then(|| {
        let [a, b] = new_changes;
        let same = a.iter().zip(b).take_while(|(a, b)| a == b).count();
        new_changes.map(|changes| {
            Side::fact(match changes.get(same) {
                Some(now) => {
                    let rank = if now.rank.is_empty() { "without a role" } else { &now.rank };
                    let name = first.simulation.env().name(NodeId(now.node));
                    format!("{name} is {rank} in epoch {}", now.epoch)
                }
                None => "no further node status changes".to_owned(),
            })
        })
    })
}

/// Builds the report of where two runs diverge, with the last rows that they had in common.
fn describe<'a>(
    first: &LockstepRun<'a>,
    second: &LockstepRun<'a>,
    mut common: VecDeque<TraceRow>,
    sides: [Side; 2],
) -> Divergence {
    if first.latest_event == second.latest_event {
        let same = first.rows.iter().zip(&second.rows).take_while(|(a, b)| a == b);
        common.extend(same.map(|(row, _)| row.clone()));
        common.drain(..common.len().saturating_sub(COMMON_ROWS));
    }
    let pair = [first, second];
    let next = pair.into_iter().filter_map(|run| run.latest_event).min_by_key(|next| next.at);
    let of_row = sides.iter().find_map(|side| side.rows.first()?.node);
    let of_event = next.and_then(|next| next.node).map(|node| node.0);
    let changed =
        first.simulation.env().status_changes.get(first.status_changes).map(|change| change.node);
    let is_same_event = first.latest_event == second.latest_event;
    let [one, other] = sides;
    let events = pair.map(|run| run.simulation.env().events);
    Divergence {
        event: Some(events[0].max(events[1])),
        at_ns: next.map_or(SimTime::ZERO, |next| next.at).0,
        node: of_row.filter(|_| is_same_event).or(of_event).or(changed),
        common: common.into(),
        first: one,
        second: other,
    }
}
