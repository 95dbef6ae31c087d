//! The sentences that open a run's report: what happened, and what it cost.

use rehearsal_sim::record::{Record, Recovery, RunVerdict, ViolationKind, Work, WorkUnit};

use crate::format::{capitalize, count, plural, rate, span};

pub(super) fn answer(record: &Record) -> String {
    let (head, mut sentences) = (&record.head, Vec::new());
    if let Some(first) = head.timed_violations().first() {
        let expected = if first.is_expected { "as expected, " } else { "" };
        // A long message is printed below, in full.
        let is_short = first.message.len() <= 100 && !first.message.contains('\n');
        let message = if is_short {
            first.message
        } else {
            &format!("{} was violated", head.labelled(first.property))
        };
        sentences.push(format!("{expected}a check failed at {}: {message}", span(first.at_ns)));
    } else if let Some(first) = head.violations.first() {
        let subject = if first.kind == ViolationKind::Expectation { "the scenario " } else { "" };
        sentences.push(format!("{subject}{}", first.message.lines().next().unwrap_or_default()));
    } else if head.verdict == RunVerdict::Inconclusive {
        sentences.push("the run could not decide every expectation".to_owned());
    }
    match head.work() {
        Some(work) => {
            sentences.extend(work.recovery.map(recovery).or_else(|| outage(record, &work)));
            sentences.push(service(record, &work));
        }
        None if sentences.is_empty() => {
            sentences
                .push(format!("no check failed in {} of simulated time", span(head.virtual_ns)));
        }
        None => {}
    }
    let sentences = sentences.iter().map(|one| capitalize(one.trim_end_matches('.')) + ".");
    sentences.collect::<Vec<_>>().join(" ")
}

fn recovery(recovery: Recovery) -> String {
    let failure = format!("the failure at {}", span(recovery.failed_ns));
    let Some(total) = recovery.total_ns() else {
        return format!("the output had not recovered from {failure} when the run ended");
    };
    let phases = recovery.phases().into_iter().map(|(name, ns)| format!("{} for {name}", span(ns)));
    let phases = phases.collect::<Vec<_>>().join(", ");
    let colon = if phases.is_empty() { "" } else { ": " };
    format!("the output recovered {} after {failure}{colon}{phases}", span(total))
}

fn outage(record: &Record, work: &Work) -> Option<String> {
    let faults = match record.faults.as_slice() {
        [] => return None,
        [one] => format!("one fault at {} ({} {})", span(one.from_ns), one.kind, one.label),
        all => plural(all.len() as u64, "fault"),
    };
    let (outage, series) = (record.notable_outage(work)?, &record.series);
    // A slow node delays its share of the operations, and the others keep the outage short.
    let calm = usize::try_from(record.faults[0].from_ns / series.bucket_ns.max(1)).ok()?;
    let before = series.max_ns.iter().take(calm).flatten().max();
    let slowest = record.head.latency_ns.max;
    Some(match before.filter(|before| slowest / 4 > outage.max(**before)) {
        Some(before) => format!(
            "with {faults}, the highest latency rose from {} to {}, and the longest outage was {}",
            span(*before),
            span(slowest),
            span(outage)
        ),
        None => format!("with {faults}, the longest outage was {}", span(outage)),
    })
}

fn service(record: &Record, work: &Work) -> String {
    let done = work.latency_ns.map_or(0, |latency| latency.count);
    let text = match work.unit {
        WorkUnit::Records => {
            format!("the system output {}", plural(work.completed, "distinct record"))
        }
        _ => format!(
            "{} of {} succeeded",
            count(done),
            plural(record.head.operations.called, "operation")
        ),
    };
    match work.latency_ns.filter(|_| done > super::FEW_OPERATIONS) {
        Some(latency) => format!(
            "{text}, at {} per second, and their p99 latency was {}",
            rate(work.throughput_per_s),
            span(latency.p99)
        ),
        None => text,
    }
}
