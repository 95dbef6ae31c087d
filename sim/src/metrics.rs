//! The definitions and naming conventions of metrics, and latency histograms.
//!
//! A single run keeps every operation, so its percentiles are exact. Sweeps merge thousands of runs
//! and use histograms instead, which take a few kilobytes and keep three significant digits.

mod definitions;
pub(crate) mod latency;
#[doc(hidden)]
pub mod places;

use std::borrow::Cow;
use std::collections::BTreeMap;

#[doc(hidden)]
pub use self::definitions::MetricDefinition;
pub use self::definitions::MetricDefinitions;
pub(crate) use self::definitions::as_field;
use self::latency::Latency;

pub(crate) type Metrics = BTreeMap<Cow<'static, str>, i64>;

/// The text that stands for a metric without a sample. Not a stable API.
#[doc(hidden)]
pub const NO_DATA: &str = "no data";

/// The name suffixes of measurements. Unlike a counter, a measurement is meaningless without a
/// sample.
pub(crate) const UNITS: [&str; 6] = ["_ns", "_us", "_ms", "_milli", "_max", "_min"];

/// Whether a metric has no value until it is reported. A time average starts at zero.
pub(crate) fn needs_sample(metric: &str) -> bool {
    UNITS.iter().any(|unit| metric.ends_with(unit)) && !metric.ends_with("_mean_milli")
}

/// Whether a metric is a duration in nanoseconds. The name of such a metric ends with `_ns`, or
/// with `_ns_max` for the maximum of a gauge. The latencies of a place are durations too.
///
/// ```
/// use rehearsal_sim::metrics::is_span;
///
/// assert!(is_span("unavailable_ns") && is_span("queue_wait_ns_max"));
/// assert!(!is_span("elections") && !is_span("log_length_max"));
/// ```
pub fn is_span(metric: &str) -> bool {
    metric.strip_suffix("_max").unwrap_or(metric).ends_with("_ns") || places::is_latency(metric)
}

/// The time units that can appear as an underscore-separated word in a metric's name.
#[doc(hidden)]
pub const TIME_UNITS: [&str; 3] = ["ns", "us", "ms"];

/// The unit of a metric that is a duration, such as `ms` for `repair_ms_max`.
#[doc(hidden)]
pub fn time_unit(metric: &str) -> Option<&str> {
    metric.split('_').skip(1).find(|word| TIME_UNITS.contains(word))
}

/// An HDR histogram of durations in nanoseconds, with three significant digits, up to 2^62 ns.
///
/// It does not allocate until the first value is recorded.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Histogram {
    counts: Option<hdrhistogram::Histogram<u64>>,
    sum: u128,
}

/// The largest value that a histogram can represent, in nanoseconds (146 years). Larger ones are
/// clamped.
const MAX_NANOS: u64 = 1 << 62;

fn empty() -> hdrhistogram::Histogram<u64> {
    hdrhistogram::Histogram::new(3).expect("three significant digits are supported")
}

impl Histogram {
    /// Builds a histogram from sorted durations. This is faster than recording them one by one,
    /// because the values of each bucket are added together.
    pub fn of_sorted(spans: &[u64]) -> Histogram {
        let mut histogram = Histogram::default();
        let mut rest = spans;
        // Record the largest value with a count of zero, so that the histogram is resized only
        // once.
        spans.last().into_iter().for_each(|longest| histogram.record_many(*longest, 0));
        while let Some(first) = rest.first().map(|first| (*first).min(MAX_NANOS)) {
            let counts = histogram.counts.get_or_insert_with(empty);
            let last = counts.highest_equivalent(first);
            let (same_bucket, longer) =
                rest.split_at(rest.partition_point(|span| *span.min(&MAX_NANOS) <= last));
            counts
                .record_n(first, same_bucket.len() as u64)
                .expect("the histogram resizes automatically");
            histogram.sum += same_bucket.iter().map(|span| u128::from(*span)).sum::<u128>();
            rest = longer;
        }
        histogram
    }

    /// Records a duration.
    pub fn record(&mut self, nanos: u64) {
        self.record_many(nanos, 1);
    }

    /// Records a duration `count` times.
    pub fn record_many(&mut self, nanos: u64, count: u64) {
        let counts = self.counts.get_or_insert_with(empty);
        counts.record_n(nanos.min(MAX_NANOS), count).expect("the histogram resizes automatically");
        self.sum += u128::from(nanos) * u128::from(count);
    }

    /// Returns the duration that one in `one_in` samples exceeds: 20 gives the 95th percentile.
    /// Returns zero for an empty histogram.
    pub fn one_in(&self, one_in: u64) -> u64 {
        let of = |counts: &hdrhistogram::Histogram<u64>| {
            value_at_rank(counts, counts.len() - counts.len() / one_in)
        };
        self.counts.as_ref().map_or(0, of)
    }

    /// Returns the value and count of each non-empty bucket, in ascending order.
    pub fn recorded(&self) -> impl Iterator<Item = (u64, u64)> {
        let mut recorded = Vec::new();
        if let Some(counts) = &self.counts {
            recorded.extend(
                counts
                    .iter_recorded()
                    .map(|step| (step.value_iterated_to(), step.count_at_value())),
            );
        }
        recorded.into_iter()
    }

    /// Returns the count, mean, percentiles and maximum. The percentiles and the maximum have three
    /// significant digits.
    pub fn summary(&self) -> Latency {
        let Some(counts) = &self.counts else { return Latency::default() };
        let count = counts.len();
        let at = |one_in: u64| value_at_rank(counts, count - count / one_in);
        let mean = u64::try_from(self.sum / u128::from(count))
            .expect("the mean of u64 values fits in a u64");
        let (p50, p90, p99, p999) = (at(2), at(10), at(100), at(1000));
        Latency { count, mean, p50, p90, p99, p999, max: counts.max() }
    }
}

/// Returns the `rank`-th smallest value. Ranks are integers, so floating-point rounding cannot
/// change a percentile.
fn value_at_rank(counts: &hdrhistogram::Histogram<u64>, rank: u64) -> u64 {
    let mut seen = 0;
    for step in counts.iter_recorded() {
        seen += step.count_at_value();
        if seen >= rank.max(1) {
            return step.value_iterated_to();
        }
    }
    counts.max()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn of(values: impl IntoIterator<Item = u64>) -> Histogram {
        let mut histogram = Histogram::default();
        values.into_iter().for_each(|value| histogram.record(value));
        histogram
    }

    #[test]
    fn percentiles_have_three_significant_digits() {
        let latency = of((1..=100_000).map(|i| i * 1_000)).summary();
        let near = |value: u64, exact: u64| value.abs_diff(exact) * 1_000 <= exact;
        assert_eq!(latency.count, 100_000);
        assert_eq!(latency.mean, 50_000_500);
        assert!(near(latency.p50, 50_000_000), "{latency:?}");
        assert!(near(latency.p99, 99_000_000), "{latency:?}");
        assert!(near(latency.p999, 99_900_000), "{latency:?}");
        assert!(near(latency.max, 100_000_000), "{latency:?}");
        assert_eq!(Histogram::default().summary(), Latency::default());
        assert_eq!(of([u64::MAX]).summary().count, 1);
    }

    proptest! {
        #[test]
        #[ignore = "full tier"]
        fn sorted_input_matches_recording_one_by_one(
            spans in proptest::collection::vec((0u32..64, 0u64..5_000), 0..200)
        ) {
            let mut spans: Vec<u64> = spans.iter().map(|(shift, span)| span << shift).collect();
            let one_by_one = of(spans.iter().copied());
            spans.sort_unstable();
            let together = Histogram::of_sorted(&spans);
            prop_assert_eq!(together.summary(), one_by_one.summary());
            prop_assert!(together.recorded().eq(one_by_one.recorded()));
        }
    }

    #[test]
    fn recorded_lists_non_empty_buckets() {
        let found: Vec<(u64, u64)> = of([5, 900, 5, 7]).recorded().collect();
        assert_eq!(found, [(5, 2), (7, 1), (900, 1)]);
        assert_eq!(Histogram::default().recorded().count(), 0);
    }
}
