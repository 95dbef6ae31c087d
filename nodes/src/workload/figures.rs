//! Maelstrom's figures: messages per operation, and the figures of Jepsen's `set-full` checker.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::{SimTime, Span};

use super::check::Calls;
use crate::request::{Reply, Request};
use crate::session::Session;

pub(crate) const MESSAGES_PER_OP: &str = "messages_per_op_milli";
/// Each metric with its percentile.
pub(crate) const STABLE_LATENCY: [(&str, usize); 4] = [
    ("stable_latency_p50_ns", 50),
    ("stable_latency_p95_ns", 95),
    ("stable_latency_p99_ns", 99),
    ("stable_latency_max_ns", 100),
];
pub(crate) const STABLE: &str = "stable_values";
pub(crate) const STALE: &str = "stale_values";
pub(crate) const LOST: &str = "lost_values";
pub(crate) const NEVER_READ: &str = "never_read_values";

/// A successful read of a set.
struct Read<'a> {
    called: SimTime,
    ended: SimTime,
    values: &'a [u64],
    is_final: bool,
}

/// What the reads showed of one value. Reads are numbered in the order of their calls.
#[derive(Clone, Default)]
struct Value {
    /// When its update was acknowledged or a read first returned it, whichever came first.
    known: Option<SimTime>,
    last_present: Option<usize>,
    last_absent: Option<usize>,
}

#[derive(Debug, PartialEq)]
enum Fate {
    /// Every read that began after this time since the value became known has returned it.
    Stable(Span),
    Lost,
    NeverRead,
}

/// Sets the metrics, and marks those that the run did not measure.
pub(super) fn report(
    calls: &Calls,
    final_reads: &[(SimTime, &Reply)],
    session: &Session,
    run: &mut Assessment,
) {
    // Maelstrom counts one final read per client as an operation.
    let final_operations = if session.workload.converges() { session.clients } else { 0 };
    let operations = calls.len() as u64 + u64::from(final_operations);
    let has_failed = session.failure.get().is_some();
    if has_failed || calls.is_empty() {
        let reason = if has_failed { "a program failed" } else { "there was no operation" };
        run.unchecked(&[MESSAGES_PER_OP], reason);
    } else {
        run.set_metric(MESSAGES_PER_OP, session.internal_messages.get() * 1000 / operations);
    }
    let latency_metrics = STABLE_LATENCY.map(|(name, _)| name);
    if has_failed || !session.workload.has_elements() {
        let reason = if has_failed { "a program failed" } else { "it needs broadcast or g-set" };
        run.unchecked(&[STABLE, STALE, LOST, NEVER_READ], reason);
        return run.unchecked(&latency_metrics, reason);
    }
    let fates = fates(calls, final_reads);
    let stable = |fate: &Fate| if let Fate::Stable(latency) = fate { Some(*latency) } else { None };
    let mut latencies = Vec::from_iter(fates.iter().filter_map(stable));
    latencies.sort_unstable();
    let count = |fate: Fate| fates.iter().filter(|other| **other == fate).count() as u64;
    run.set_metric(STABLE, latencies.len() as u64);
    run.set_metric(STALE, latencies.len() as u64 - count(Fate::Stable(Span::ZERO)));
    run.set_metric(LOST, count(Fate::Lost));
    run.set_metric(NEVER_READ, count(Fate::NeverRead));
    let Some(last) = latencies.len().checked_sub(1) else {
        return run.unchecked(&latency_metrics, "no value became stable");
    };
    for (name, percent) in STABLE_LATENCY {
        run.set_metric(name, latencies[(latencies.len() * percent / 100).min(last)].0);
    }
}

/// The fate of each value that a client tried to add.
fn fates(calls: &Calls, final_reads: &[(SimTime, &Reply)]) -> Vec<Fate> {
    // Indexed by value. Values are serial numbers of calls, so the list is short.
    let mut values: Vec<Option<Value>> = Vec::new();
    let mut reads = Vec::new();
    for call in calls {
        match (&call.operation, &call.outcome, call.ended) {
            (Request::Broadcast(value) | Request::Insert(value), outcome, ended) => {
                let Ok(index) = usize::try_from(*value) else { continue };
                values.resize(values.len().max(index + 1), None);
                let known = ended.filter(|_| matches!(outcome, Outcome::Ok(_)));
                values[index] = Some(Value { known, ..Value::default() });
            }
            (_, Outcome::Ok(Reply::Elements(values)), Some(ended)) => {
                reads.push(Read { called: call.called, ended, values, is_final: false });
            }
            _ => {}
        }
    }
    for (at, reply) in final_reads {
        let Reply::Elements(values) = reply else { continue };
        reads.push(Read { called: *at, ended: *at, values, is_final: true });
    }
    for (number, read) in reads.iter().enumerate() {
        for index in read.values.iter().filter_map(|value| usize::try_from(*value).ok()) {
            let Some(Some(value)) = values.get_mut(index) else { continue };
            value.last_present = Some(number);
            value.known = Some(value.known.map_or(read.ended, |known| known.min(read.ended)));
        }
        let absent = values.iter_mut().flatten().filter(|value| value.last_present != Some(number));
        absent.for_each(|value| value.last_absent = Some(number));
    }
    values.iter().flatten().map(|value| fate(value, &reads)).collect()
}

fn fate(value: &Value, reads: &[Read<'_>]) -> Fate {
    let Some(known) = value.known else { return Fate::NeverRead };
    let absent = value.last_absent.map(|number| &reads[number]);
    let staleness = absent.map_or(0, |read| read.called.0.saturating_sub(known.0));
    // The final reads are concurrent, so their order does not matter.
    if absent.is_some_and(|read| read.is_final) {
        Fate::Lost
    } else if value.last_present > value.last_absent {
        // Jepsen rounds down to milliseconds.
        Fate::Stable(Span::millis(staleness / Span::millis(1).0))
    } else if staleness > 0 {
        Fate::Lost
    } else {
        Fate::NeverRead
    }
}

#[cfg(test)]
mod tests {
    use rehearsal_sim::history::History;

    use super::*;

    #[test]
    fn values_are_stable_after_the_last_read_that_lacks_them() {
        let at = |ms| SimTime(Span::millis(ms).0);
        let read = |values: &[u64]| (Request::Read, Outcome::Ok(Reply::Elements(values.to_vec())));
        let add = |value, outcome| (Request::Broadcast(value), outcome);
        let mut history = History::default();
        for (called, ended, (request, outcome)) in [
            (0, 10, add(1, Outcome::Ok(Reply::Done))),
            (0, 10, add(2, Outcome::Ok(Reply::Done))),
            (0, 900, add(3, Outcome::Unknown)),
            (0, 10, add(4, Outcome::Ok(Reply::Done))),
            (0, 900, add(5, Outcome::Unknown)),
            (20, 30, read(&[1, 2, 3, 4, u64::MAX])),
            (50, 90, read(&[1, 4])),
        ] {
            let id = history.call(1, request, at(called));
            history.end(id, outcome, at(ended));
        }
        let finals = [vec![1, 2, 3], vec![1, 2, 3, 4]].map(Reply::Elements);
        let stable = |ms| Fate::Stable(Span::millis(ms));
        assert_eq!(
            fates(&history.calls, &finals.each_ref().map(|reply| (at(1000), reply))),
            [stable(0), stable(40), stable(20), Fate::Lost, Fate::NeverRead]
        );
    }
}
