//! The `[theory]` table of a scenario file.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::formula::Formula;

/// Theoretical latency curves, plotted over the measurements of a matrix run. Each is a formula in
/// `x`, the axis value as a plain number (`"50/s"` is 50, and durations are in nanoseconds). The
/// syntax is the same as for `rehearsal validate`.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TheoryTable {
    /// Mean latency: `"10ms / (1 - x / 100)"`.
    #[schemars(with = "Option<String>")]
    pub(crate) mean: Option<Formula>,
    /// Median latency.
    #[schemars(with = "Option<String>")]
    pub(crate) p50: Option<Formula>,
    /// 90th percentile latency.
    #[schemars(with = "Option<String>")]
    pub(crate) p90: Option<Formula>,
    /// 99th percentile latency.
    #[schemars(with = "Option<String>")]
    pub(crate) p99: Option<Formula>,
    /// 99.9th percentile latency.
    #[schemars(with = "Option<String>")]
    pub(crate) p999: Option<Formula>,
}

impl TheoryTable {
    /// The formulas that are set, each with its key and measure name.
    pub(crate) fn formulas(self) -> impl Iterator<Item = (&'static str, &'static str, Formula)> {
        let TheoryTable { mean, p50, p90, p99, p999 } = self;
        let all = [
            ("mean", "mean_ns", mean),
            ("p50", "p50_ns", p50),
            ("p90", "p90_ns", p90),
            ("p99", "p99_ns", p99),
            ("p999", "p999_ns", p999),
        ];
        all.into_iter().filter_map(|(key, measure, formula)| Some((key, measure, formula?)))
    }
}
