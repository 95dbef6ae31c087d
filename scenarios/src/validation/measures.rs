//! The measures of a run that formulas can use, mostly named as in `run --json`.

use rehearsal_sim::catalog::ENGINE_METRICS;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Latency, Record, RowKind, RunSummary};

use super::Formula;
use crate::load::Loaded;

/// The name of the determinism measure. It is 1 if a traced rerun of the seed on another thread has
/// a different digest, and otherwise 0.
pub const RERUN_DIFFERS: &str = "again.differs";
const TRACE: &str = "trace.";
const FIRST_KEY: &str = "operations.on_first_key";

/// Extracts a measure from a run summary. Returns `None` if the run has no value for it.
type SummaryMeasure = fn(&RunSummary) -> Option<f64>;

/// A measure that needs the whole record.
type RecordMeasure = fn(&Record) -> Option<f64>;

const RECORD_MEASURES: &[(&str, RecordMeasure)] = &[
    // Latencies are kept with three significant digits.
    ("latency_ns.min", |record| record.latencies.recorded().next().map(|(ns, _)| ns as f64)),
    ("latency_ns.sd", deviation),
    (FIRST_KEY, on_first_key),
    ("trace.backwards", |record| Some(order(record).backwards)),
    ("trace.at_one_instant", |record| Some(order(record).compared)),
    ("trace.out_of_order", |record| Some(order(record).overtaken)),
];

const SUMMARY_MEASURES: &[(&str, SummaryMeasure)] = &[
    // The first 48 bits of the digest, which an `f64` holds exactly.
    ("digest", |head| whole(u64::from_str_radix(head.digest.get(..12)?, 16).ok()?)),
    ("events", |head| whole(head.events)),
    ("expectations.held", |head| {
        whole(head.expectations.iter().filter(|one| one.holds == Some(true)).count() as u64)
    }),
    ("latency_ns.count", |head| whole(head.latency_ns.count)),
    ("latency_ns.max", |head| latency(head, |of| of.max)),
    ("latency_ns.mean", |head| latency(head, |of| of.mean)),
    ("latency_ns.p50", |head| latency(head, |of| of.p50)),
    ("latency_ns.p90", |head| latency(head, |of| of.p90)),
    ("latency_ns.p99", |head| latency(head, |of| of.p99)),
    ("latency_ns.p999", |head| latency(head, |of| of.p999)),
    ("messages.delivered", |head| whole(head.messages.delivered)),
    ("messages.dropped", |head| whole(head.messages.dropped.total())),
    ("messages.dropped.corrupt", |head| whole(head.messages.dropped.corrupt)),
    ("messages.dropped.cut", |head| whole(head.messages.dropped.cut)),
    ("messages.dropped.down", |head| whole(head.messages.dropped.down)),
    ("messages.dropped.loss", |head| whole(head.messages.dropped.loss)),
    ("messages.dropped.no_route", |head| whole(head.messages.dropped.no_route)),
    ("messages.dropped.overflow", |head| whole(head.messages.dropped.overflow)),
    ("messages.dropped.refused", |head| whole(head.messages.dropped.refused)),
    ("messages.duplicated", |head| whole(head.messages.duplicated)),
    ("messages.in_flight", |head| whole(head.messages.in_flight)),
    ("messages.sent", |head| whole(head.messages.sent)),
    ("operations.called", |head| whole(head.operations.called)),
    ("operations.failed", |head| whole(head.operations.failed)),
    ("operations.ok", |head| whole(head.operations.ok)),
    ("operations.unknown", |head| whole(head.operations.unknown)),
    ("throughput_per_s", |head| Some(head.throughput_per_s)),
    ("violations", |head| whole(head.violations.len() as u64)),
    ("virtual_ns", |head| whole(head.virtual_ns)),
];

fn whole(number: u64) -> Option<f64> {
    Some(number as f64)
}

/// Returns a latency statistic, or `None` if the run has no latency samples.
fn latency(head: &RunSummary, of: fn(&Latency) -> u64) -> Option<f64> {
    (head.latency_ns.count > 0).then(|| of(&head.latency_ns) as f64)
}

/// The standard deviation of the latencies.
fn deviation(record: &Record) -> Option<f64> {
    let all = || record.latencies.recorded().map(|(ns, count)| (ns as f64, count as f64));
    let n: f64 = all().map(|(_, count)| count).sum();
    let mean = all().map(|(ns, count)| ns * count).sum::<f64>() / n;
    let squares: f64 = all().map(|(ns, count)| (ns - mean) * (ns - mean) * count).sum();
    (n > 1.0).then(|| (squares / (n - 1.0)).sqrt())
}

/// Counts the operations on key 0, the most frequent key of a skewed distribution.
fn on_first_key(record: &Record) -> Option<f64> {
    let calls = &record.told.as_ref()?.calls;
    whole(calls.iter().filter(|call| call.call.key == Some(0)).count() as u64)
}

/// Event ordering counts from a trace.
#[derive(Default)]
struct Order {
    /// The number of trace rows whose timestamp is earlier than that of the previous row.
    backwards: f64,
    /// The number of pairs of consecutive deliveries, or consecutive timers, with the same
    /// timestamp.
    compared: f64,
    /// The number of same-timestamp pairs that ran in a different order than they were scheduled.
    overtaken: f64,
}

fn order(record: &Record) -> Order {
    let mut order = Order::default();
    let mut last = 0;
    let mut before: [Option<(u64, u64)>; 2] = [None; 2];
    for row in record.trace.rows() {
        order.backwards += f64::from(u8::from(row.at_ns < last));
        last = row.at_ns;
        let slot = match row.kind {
            RowKind::Deliver => 0,
            RowKind::Timer => 1,
            _ => continue,
        };
        let Some(cause) = row.cause else { continue };
        if let Some((at_ns, earlier)) = before[slot].replace((row.at_ns, cause))
            && at_ns == row.at_ns
        {
            order.compared += 1.0;
            order.overtaken += f64::from(u8::from(cause < earlier));
        }
    }
    order
}

/// Returns the named measure of a run.
pub fn measure(record: &Record, name: &str) -> Option<f64> {
    let head = &record.head;
    if let Some(metric) = name.strip_prefix("metric.") {
        return head.metrics.get(metric).map(|count| *count as f64);
    }
    let of_record = RECORD_MEASURES.iter().find(|(known, _)| *known == name);
    let number = SUMMARY_MEASURES.iter().find(|(known, _)| *known == name);
    of_record.and_then(|(_, of)| of(record)).or_else(|| number.and_then(|(_, of)| of(head)))
}

/// The run options that these formulas need.
pub fn run_options(formulas: &[&Formula]) -> RunOptions {
    let names = || formulas.iter().flat_map(|formula| formula.names());
    let quiet = if names().any(|name| name.starts_with(TRACE)) {
        RunOptions::TRACED
    } else {
        RunOptions::QUIET
    };
    RunOptions { keeps_history: names().any(|name| name == FIRST_KEY), ..quiet }
}

/// Per-node metrics are available in clusters up to this size.
const MAX_NAMED_NODES: usize = 1_100;

/// Returns the names of all measures that a run of this scenario provides, metrics first.
pub(crate) fn names(loaded: &Loaded) -> Vec<String> {
    let entry = &loaded.entry;
    let probes = entry.probes.iter().map(|probe| &probe.name);
    let metrics = entry.metrics.iter().chain(probes).chain(ENGINE_METRICS);
    let metrics = metrics.map(|name| format!("metric.{name}"));
    // Any protocol metric may have a per-node form: `served_n3`, `busy_n3_mean_milli`.
    let nodes = loaded.plan.nodes.iter().filter(|_| loaded.plan.nodes.len() <= MAX_NAMED_NODES);
    let of_node = |node: &str| {
        let own = |metric: &&str| match metric.strip_suffix("_mean_milli") {
            Some(level) => format!("metric.{level}_{node}_mean_milli"),
            None => format!("metric.{metric}_{node}"),
        };
        entry.metrics.iter().map(own).collect::<Vec<_>>()
    };
    let by_node = nodes.flat_map(|node| of_node(&node.name));
    let numbers = SUMMARY_MEASURES.iter().map(|(name, _)| *name);
    let others =
        numbers.chain(RECORD_MEASURES.iter().map(|(name, _)| *name)).chain([RERUN_DIFFERS]);
    metrics.chain(others.map(str::to_owned)).chain(by_node).collect()
}
