//! Lag, stalls and restart loops.

use rehearsal_protocols_messaging::kafka::Partitioner;
use rehearsal_protocols_messaging::kafka::checks::shared::{Waits, bound_latency};
use rehearsal_protocols_streaming::dataflow::restarts::LOOP;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::SimTime;

use super::outcomes::{Outcome, Outcomes};
use crate::pipeline::config::{INPUT, OUTPUT, REPARTITION};

/// What can stall: the whole pipeline, or one partition of its input or output.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    All,
    Input(u16),
    Output(u16),
}

pub(super) fn report(outcomes: &Outcomes<'_>, run: &mut Assessment) {
    report_stalls(outcomes, run);
    let (mut input, mut output) = (0, 0);
    for (id, log) in outcomes.ledger.logs.iter() {
        match id.topic {
            INPUT | REPARTITION => input = input.max(log.max_commit_lag),
            OUTPUT => output = output.max(log.max_lag),
            _ => {}
        }
    }
    run.set_metric("input_lag_max", input);
    run.set_metric("output_lag_max", output);
    run.set_metric("consumer_lag_max", input.max(output));
    let counted = run.metric("consecutive_restarts_max").unsigned_abs();
    let (most, last) = crash_loop(outcomes);
    run.set_metric("consecutive_restarts_max", counted.max(most));
    let is_looping = last >= LOOP.unsigned_abs() || !outcomes.ledger.looping.is_empty();
    if is_looping && outcomes.has_backlog() {
        run.set_metric("restart_loop", 1);
    }
}

/// `output_stall_ns` counts a record's whole wait. An outage counts only the part after its result
/// was due, which excludes the time in an open window.
fn report_stalls(outcomes: &Outcomes<'_>, run: &mut Assessment) {
    let ledger = outcomes.ledger;
    let (mut scopes, mut ages, mut delivered) = (SortedMap::<_, Waits>::new(), Vec::new(), 0);
    let (mut overdue, mut failed) = (SortedMap::<_, Waits>::new(), 0);
    for (id, record, item) in ledger.items() {
        let (outcome, until) = outcomes.of_item(id, record, item);
        if outcome == Outcome::Late {
            continue;
        }
        delivered += u64::from(item.consumed.is_some());
        ages.extend(item.consumed.is_none().then(|| until.since(record.sent)));
        let due = match record.read {
            Some(_) => ledger.closed(item.row).map_or(until, |at| at.min(until)).max(record.sent),
            None => record.sent,
        };
        if until == outcomes.end && outcome != Outcome::InOpenWindow {
            run.output().unread = run.output().unread.max(until.since(due));
        }
        failed += u64::from(outcome == Outcome::Unacknowledged);
        let output = Partitioner::Murmur2Random.partition(item.row.0, ledger.setup.partitions);
        let scopes_of_item =
            [Some(Scope::All), record.partition.map(Scope::Input), Some(Scope::Output(output))];
        for scope in scopes_of_item.into_iter().flatten() {
            scopes.entry(scope).or_default().add(record.sent, until, item.consumed.is_some());
            overdue.entry(scope).or_default().add(due, until, item.consumed.is_some());
        }
    }
    let (longest, _) = Waits::report(scopes.into_values(), run);
    run.set_metric("output_stall_ns", longest.0);
    // Throughput is measured from the first stall, so an empty one marks the start of the input.
    let start = run.output().stalls.iter().flatten().map(|stall| stall.0).min();
    Waits::report(overdue.into_values(), run);
    run.output().stalls.get_or_insert_default().extend(start.map(|at| (at, at)));
    bound_latency(run, delivered, failed, ages);
}

/// Returns the highest number of crashes of one job process between two commits, and the highest
/// number since the last commit. A process cannot count its own crashes.
fn crash_loop(outcomes: &Outcomes<'_>) -> (u64, u64) {
    let (ledger, mut most, mut last) = (outcomes.ledger, 0, 0);
    let mut sent = ledger.items().map(|(_, record, _)| record.sent).peekable();
    let begins = std::iter::once(SimTime::ZERO).chain(ledger.commits.iter().copied());
    let ends = ledger.commits.iter().copied().chain([outcomes.end]);
    for (begin, end) in begins.zip(ends) {
        // An idle job does not commit, so crashes count only after new input.
        while sent.next_if(|at| *at < begin).is_some() {}
        let is_behind = end == outcomes.end && outcomes.has_backlog();
        let Some(first) = is_behind.then_some(begin).or(sent.peek().copied()) else { continue };
        for node in &ledger.setup.job_nodes {
            let crashes = outcomes.crashes.since(*node, first).partition_point(|at| *at < end);
            most = most.max(crashes);
            if end == outcomes.end {
                last = last.max(crashes);
            }
        }
    }
    (most as u64, last as u64)
}
