//! The summary of a set of latencies.

use serde::{Deserialize, Serialize};

/// A latency summary in nanoseconds, with nearest-rank percentiles. It is exact for a single run.
/// All fields are zero if there are no samples.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Latency {
    /// The number of samples.
    pub count: u64,
    /// Arithmetic mean, rounded down.
    pub mean: u64,
    /// Median.
    pub p50: u64,
    /// 90th percentile.
    pub p90: u64,
    /// 99th percentile.
    pub p99: u64,
    /// 99.9th percentile.
    pub p999: u64,
    /// Maximum.
    pub max: u64,
}
