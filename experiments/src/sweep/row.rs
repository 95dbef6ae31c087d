//! The data that a sweep keeps for each run, and stores as one line of its journal.

use std::collections::BTreeMap;

use rehearsal_sim::metrics::Histogram;
use rehearsal_sim::record::{Record, RunSummary, RunVerdict, Series};
use serde::{Deserialize, Serialize};

use super::pooled::PooledLatencies;
use crate::evidence::Totals;

/// A measure that is reported for every run.
pub(super) struct Measure {
    /// The name in JSON output.
    pub(super) name: &'static str,
    pub(super) unit: Unit,
    /// Extracts the value from a run's summary; `None` if the run has no such value.
    of: fn(&RunSummary) -> Option<i64>,
}

/// The unit of a measure or metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unit {
    /// Nanoseconds.
    Ns,
    /// A dimensionless count.
    Count,
    /// Thousandths of an operation per second, so that rates are integers and compare exactly.
    MilliPerS,
}

pub(super) const MEASURES: [Measure; 14] = [
    Measure { name: "p50_ns", unit: Unit::Ns, of: |head| latency(head, head.latency_ns.p50) },
    Measure { name: "p90_ns", unit: Unit::Ns, of: |head| latency(head, head.latency_ns.p90) },
    Measure { name: "p99_ns", unit: Unit::Ns, of: |head| latency(head, head.latency_ns.p99) },
    Measure { name: "p999_ns", unit: Unit::Ns, of: |head| latency(head, head.latency_ns.p999) },
    Measure { name: "max_ns", unit: Unit::Ns, of: |head| latency(head, head.latency_ns.max) },
    Measure { name: "throughput", unit: Unit::MilliPerS, of: throughput },
    Measure {
        name: "unavailable_ns",
        unit: Unit::Ns,
        of: |head| head.metrics.get(UNAVAILABLE).copied(),
    },
    Measure {
        name: "operations_called",
        unit: Unit::Count,
        of: |head| count(head.operations.called),
    },
    Measure {
        name: "operations_failed",
        unit: Unit::Count,
        of: |head| count(head.operations.failed),
    },
    Measure {
        name: "operations_unknown",
        unit: Unit::Count,
        of: |head| count(head.operations.unknown),
    },
    Measure { name: "messages_sent", unit: Unit::Count, of: |head| count(head.messages.sent) },
    Measure {
        name: "messages_dropped",
        unit: Unit::Count,
        of: |head| count(head.messages.dropped.total()),
    },
    Measure { name: "events", unit: Unit::Count, of: |head| count(head.events) },
    Measure { name: "virtual_ns", unit: Unit::Ns, of: |head| count(head.virtual_ns) },
];

/// A metric that is also one of the [`MEASURES`].
const UNAVAILABLE: &str = "unavailable_ns";
/// The metrics that a row omits, because they are among the [`MEASURES`].
const METRICS_IN_MEASURES: [&str; 2] = [UNAVAILABLE, "messages_sent"];

fn count(n: u64) -> Option<i64> {
    Some(i64::try_from(n).unwrap_or(i64::MAX))
}

fn latency(head: &RunSummary, ns: u64) -> Option<i64> {
    count(ns).filter(|_| head.latency_ns.count > 0)
}

fn throughput(head: &RunSummary) -> Option<i64> {
    Some(integer("ok_per_s", head.throughput_per_s))
}

/// Converts a measure to an integer, which for a rate is in thousandths.
#[allow(clippy::cast_possible_truncation, reason = "measures fit in 63 bits")]
fn integer(name: &str, value: f64) -> i64 {
    (if name.ends_with("_per_s") { value * 1000.0 } else { value }).round() as i64
}

/// The results of one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Row {
    pub(super) seed: u64,
    pub(super) verdict: RunVerdict,
    /// Whether operations were stalled at the end for a legitimate reason, such as a missing
    /// quorum.
    pub(super) stuck: bool,
    /// Whether the seed was run twice to check determinism.
    pub(super) repeated: bool,
    /// The digest of all events of the run.
    pub(super) digest: String,
    /// One value for each of the [`MEASURES`].
    pub(super) numbers: [Option<i64>; MEASURES.len()],
    /// The nonzero metrics, except those that are also measures.
    pub(super) metrics: BTreeMap<String, i64>,
    /// The metrics that have no data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) no_data: Vec<String>,
    /// The measures of the run's work.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    work: Vec<(String, i64)>,
    /// The number of items that each check examined.
    #[serde(default)]
    pub(super) evidence: Totals,
    /// The latency histogram of the run's operations.
    pub(super) latencies: PooledLatencies,
    /// The name and label of each metric that the protocol highlights in reports
    /// (`Protocol::KEY_FIGURES`).
    #[serde(default)]
    pub(super) key_figures: Vec<(String, String)>,
    /// The numbers of called and successful operations in the second half of the workload.
    #[serde(default)]
    pub(super) steady_state: [u64; 2],
    /// The full result, if the run did not pass.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) head: Option<Box<RunSummary>>,
}

impl Row {
    /// The measures of the run's work. The journals of versions up to 0.1.2 have only throughput.
    pub(super) fn work(&self) -> impl Iterator<Item = (&str, i64)> {
        let stored_throughput = || {
            let whole = self.numbers[MEASURES.iter().position(|one| one.name == "throughput")?];
            let active = self.metrics.get(Record::ACTIVE_THROUGHPUT).copied();
            Some(("active_ok_per_s", active.or(whole)?))
        };
        let is_old = self.work.is_empty() && self.no_data.is_empty();
        let work = self.work.iter().map(|(name, value)| (name.as_str(), *value));
        work.chain(is_old.then(stored_throughput).flatten())
    }

    pub(super) fn of(
        head: RunSummary,
        latencies: &Histogram,
        series: &Series,
        repeated: bool,
    ) -> Row {
        let counted = head.counters().filter(|(_, value)| *value != 0);
        let counted = counted.filter(|(name, _)| !METRICS_IN_MEASURES.contains(name));
        let work = head.work_measures().into_iter();
        Row {
            seed: head.seed,
            verdict: head.verdict,
            stuck: head.legally_stuck.is_some(),
            repeated,
            digest: head.digest.clone(),
            numbers: MEASURES.map(|measure| (measure.of)(&head)),
            metrics: counted.map(|(name, value)| (name.to_owned(), value)).collect(),
            no_data: head.metrics_without_data().into_iter().map(str::to_owned).collect(),
            work: work.map(|(name, value)| (name.to_owned(), integer(name, value))).collect(),
            evidence: Totals::of(&head),
            latencies: PooledLatencies::of(latencies, &head.latency_ns),
            key_figures: head
                .key_figures()
                .into_iter()
                .map(|one| (one.metric, one.label))
                .collect(),
            steady_state: series.steady_state(),
            head: (head.verdict != RunVerdict::Pass).then(|| Box::new(head)),
        }
    }
}
