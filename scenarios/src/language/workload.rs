//! The `[workload]` table of a scenario file.

use std::collections::BTreeMap;

use rehearsal_sim::distribution::{Distribution, KeyDistribution};
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::Deserialize;

use super::size::RequestSize;
use crate::values::{Names, Rate, Weight};

pub(crate) const MAX_USERS: u32 = 2_000_000;

/// Client workload. Without this table, no operations are invoked. Exactly one of `rate`,
/// `recorded` and `think` is required.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct WorkloadTable {
    /// Open-loop arrival rate: operations arrive whether or not earlier ones have completed.
    /// Latency is measured from arrival.
    pub(crate) rate: Option<Rate>,
    /// Arrival process for `rate`.
    #[schemars(extend("default" = "poisson"))]
    pub(crate) arrivals: Option<Arrivals>,
    /// Variation of `rate` over time: exactly one of `steps`, `ramp`, `spike`, `daily` and
    /// `bursts`. Times are relative to `start`.
    pub(crate) pattern: Option<PatternTable>,
    /// Recorded open-loop arrivals: a CSV file in the scenario's folder, or a list of times
    /// relative to `start`, in any order. `docs/guides/input-files.md` describes the file format.
    pub(crate) recorded: Option<Names>,
    /// Closed-loop think time: the delay between the completion of a user's operation and the start
    /// of the next.
    pub(crate) think: Option<Distribution>,
    /// Number of closed-loop users. Defaults to one per node that accepts operations.
    #[schemars(range(min = 1, max = MAX_USERS))]
    pub(crate) users: Option<u32>,
    /// Number of keys, or a key distribution.
    #[schemars(extend("default" = 100))]
    pub(crate) keys: Option<KeyDistribution>,
    /// Hot keys that receive a fixed share of operations, regardless of the `keys` distribution.
    /// They are the last keys, which are the least popular under a Zipf distribution.
    pub(crate) hot: Option<HotTable>,
    /// Request size, for protocols that use it: a fixed size, a range or a distribution.
    pub(crate) size: Option<RequestSize>,
    /// Relative weight of each operation type. Defaults to equal weights.
    #[schemars(extend("x-range" = "weights of 0 or more, at least one above 0"))]
    pub(crate) mix: Option<BTreeMap<String, Weight>>,
    /// Time at which the workload starts.
    #[schemars(extend("default" = "0s"))]
    pub(crate) start: Option<Span>,
    /// Time at which the workload stops invoking operations (exclusive). Defaults to the end of the
    /// run.
    pub(crate) stop: Option<Span>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Arrivals {
    /// Independent arrivals with exponential inter-arrival times.
    Poisson,
    /// Evenly spaced arrivals.
    Constant,
}

/// Variation of `rate` over time.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PatternTable {
    /// Multiplies `rate` by `times` (0 to 1000000) from each point onward:
    /// `[{ at = "10s", times = 5 }]`. The multiplier is 1 before the first point.
    pub(crate) steps: Option<Vec<PointTable>>,
    /// Interpolates the multiplier linearly between points, then holds the last value:
    /// `[{ at = "0s", times = 0 }, { at = "30s", times = 2 }]`.
    pub(crate) ramp: Option<Vec<PointTable>>,
    /// Multiplies `rate` for a limited time.
    pub(crate) spike: Option<SpikeTable>,
    /// A daily cycle that starts at its minimum and peaks half a period later.
    pub(crate) daily: Option<DailyTable>,
    /// Switches randomly between two or more phases (a Markov-modulated Poisson process). It starts
    /// in the first phase and chooses each next phase uniformly from the others. `lasts` is the
    /// mean phase duration: `[{ times = 0.5, lasts = "2s" }, { times = 10, lasts = "100ms" }]`.
    pub(crate) bursts: Option<Vec<BurstPhase>>,
}

/// A point of a rate pattern. The multiplier is 1 before the first point.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PointTable {
    /// Time of this point.
    pub(crate) at: Span,
    /// Multiplier for `rate`.
    #[schemars(range(min = 0, max = 1_000_000))]
    pub(crate) times: f64,
}

/// A temporary load spike.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SpikeTable {
    /// Start time of the spike.
    pub(crate) at: Span,
    /// Duration of the spike.
    #[serde(rename = "for")]
    #[schemars(extend("x-range" = "above 0"))]
    pub(crate) lasts: Span,
    /// Multiplier for `rate`.
    #[schemars(range(min = 0, max = 1_000_000))]
    pub(crate) times: f64,
}

/// A daily load cycle.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DailyTable {
    /// Period of the cycle.
    #[serde(default = "a_day")]
    #[schemars(extend("x-range" = "1us or more"))]
    pub(crate) day: Span,
    /// Minimum multiplier for `rate`.
    #[schemars(range(min = 0, max = 1_000_000))]
    pub(crate) low: f64,
    /// Maximum multiplier for `rate`.
    #[schemars(range(min = 0, max = 1_000_000))]
    pub(crate) high: f64,
}

fn a_day() -> Span {
    Span::secs(24 * 3600)
}

/// One phase of a bursty workload.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct BurstPhase {
    /// Multiplier for `rate`.
    #[schemars(range(min = 0, max = 1_000_000))]
    pub(crate) times: f64,
    /// Mean of the exponentially distributed phase duration.
    #[schemars(extend("x-range" = "above 0"))]
    pub(crate) lasts: Span,
}

/// Hot keys.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct HotTable {
    /// Number of hot keys, accessed uniformly.
    #[serde(default = "one")]
    #[schemars(range(min = 1), extend("x-range" = "1 to the number of keys"))]
    pub(crate) keys: u64,
    /// Fraction of operations that access a hot key.
    pub(crate) share: Probability,
    /// Time at which the keys become hot, relative to the start of the run.
    #[serde(default)]
    pub(crate) from: Span,
    /// How long the keys stay hot. Defaults to the rest of the run.
    #[serde(rename = "for")]
    #[schemars(extend("x-range" = "above 0"))]
    pub(crate) lasts: Option<Span>,
}

fn one() -> u64 {
    1
}

/// One operation at a fixed time, in addition to those of `[workload]`, which is then optional.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RequestTable {
    /// The time of the call.
    pub(crate) at: Span,
    /// The node that is called. Defaults to the first node that accepts operations.
    pub(crate) client: Option<String>,
    /// The operation type, as in `workload.mix`. Required if the protocol has several.
    pub(crate) operation: Option<String>,
    /// The number of the key.
    #[schemars(extend("default" = 0))]
    pub(crate) key: Option<u32>,
}
