//! The `[[expect]]` tables of a scenario file.

use std::collections::BTreeMap;

use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::values::{Rate, Window};

/// A condition that the run must satisfy. Each entry has exactly one key other than `during` and
/// `where`. The key can also be a protocol invariant, such as `election_safety = true`. Invariants
/// are checked in every run; listing one adds it to the report.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ExpectTable {
    /// The operation history is linearizable.
    #[schemars(extend("const" = true))]
    #[allow(dead_code)] // The value is read from the tree, as for an invariant.
    pub(crate) linearizable: Option<bool>,
    /// Operations still succeed at the end of the run, or the job has finished. This is required
    /// even if no quorum is available.
    #[schemars(extend("const" = true))]
    #[allow(dead_code)] // The value is read from the tree, as for an invariant.
    pub(crate) progress: Option<bool>,
    /// A property that must be violated: a protocol invariant, `linearizable`, `progress` or
    /// `panicked`.
    pub(crate) violates: Option<String>,
    /// Upper bound on the median latency. In all upper bounds on latency, an operation that is
    /// pending, failed or timed out counts once it has waited longer than the bound.
    pub(crate) p50_at_most: Option<Span>,
    /// Upper bound on the 90th percentile latency.
    pub(crate) p90_at_most: Option<Span>,
    /// Upper bound on the 95th percentile latency.
    pub(crate) p95_at_most: Option<Span>,
    /// Upper bound on the 99th percentile latency.
    pub(crate) p99_at_most: Option<Span>,
    /// Upper bound on the 99.9th percentile latency.
    pub(crate) p999_at_most: Option<Span>,
    /// Lower bound on the median latency of successful operations, for demonstrating the cost of a
    /// poor configuration.
    pub(crate) p50_at_least: Option<Span>,
    /// Lower bound on the 95th percentile latency of successful operations.
    pub(crate) p95_at_least: Option<Span>,
    /// Lower bound on the 99th percentile latency of successful operations.
    pub(crate) p99_at_least: Option<Span>,
    /// Minimum rate of successful operations while the workload is active. For a stream job, all
    /// limits on throughput, latency, outage and recovery judge its output records.
    pub(crate) throughput_at_least: Option<Rate>,
    /// Maximum fraction of operations that fail or get no response. Pending operations invoked in
    /// the last second of the run are excluded.
    pub(crate) error_rate_at_most: Option<Probability>,
    /// Maximum length of a period in which operations are pending or failing and none succeeds.
    pub(crate) unavailable_at_most: Option<Span>,
    /// Maximum time from the end of the last fault until operations succeed again and no longer fail
    /// much more often than before the first fault. If the last fault lasts until the run ends, the
    /// time is measured from its start.
    pub(crate) recovered_within: Option<Span>,
    /// Maximum number of simultaneous live leaders in the same epoch (term or ballot).
    pub(crate) leaders_at_most: Option<u32>,
    /// Bounds on a protocol metric: `metric.elections = { min = 2 }`. Simulator metrics are also
    /// available. For leader-based protocols these include `leaderless_ns`, the longest period
    /// without a leader, and `failover_ns`, the longest such period that a crash, `kill`, `stop` or
    /// `freeze` began.
    /// A metric with `_ns`, `_us` or `_ms` in its name also takes durations: `{ max = "5s" }`.
    pub(crate) metric: Option<BTreeMap<String, Bounds>>,
    /// Time window to check, such as `"5s..10s"`. Applies to latency, throughput, error rate,
    /// unavailability and leader count. Defaults to the whole run.
    pub(crate) during: Option<Window>,
    /// Restricts the expectation to matrix points with these settings: `{ "network.loss" = 0 }`. A
    /// list matches any of its values. Defaults to all points.
    #[serde(rename = "where")]
    #[allow(dead_code)] // The value is read from the tree, which has its source locations.
    pub(crate) only_where: Option<BTreeMap<String, Value>>,
}

/// Inclusive bounds on a metric. At least one is required.
#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Bounds {
    /// Minimum value.
    pub(crate) min: Option<i64>,
    /// Maximum value.
    pub(crate) max: Option<i64>,
}
