//! The standard measures of a run, and their distribution over seeds.

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::metrics::MetricDefinition;
use rehearsal_sim::record::RunSummary;

use crate::chart::axis::real;
use crate::chart::xy::Point;
use crate::format::Unit;

/// A quantity that is computed for every run, such as throughput or p99 latency.
#[derive(Clone, Copy, Debug)]
pub struct Measure {
    /// The key in JSON output, such as `p99_ns`.
    pub key: &'static str,
    /// The display name, such as `p99`.
    pub name: &'static str,
    /// The unit of the values.
    pub unit: Unit,
    /// Extracts the value from a run. Returns `None` if it is undefined, as latency is when no
    /// operation succeeded.
    pub of: fn(&RunSummary) -> Option<f64>,
}

/// The measures of operations in the JSON output of matrices and comparisons.
pub const MEASURES: &[Measure] = &[
    Measure {
        key: "ok_per_s",
        name: "ok/s",
        unit: Unit::Rate,
        of: |head| Some(head.throughput_per_s),
    },
    latency("mean_ns", "mean latency", |head| latency_of(head, head.latency_ns.mean)),
    latency("p50_ns", "p50", |head| latency_of(head, head.latency_ns.p50)),
    latency("p90_ns", "p90", |head| latency_of(head, head.latency_ns.p90)),
    latency("p99_ns", "p99", |head| latency_of(head, head.latency_ns.p99)),
    latency("p999_ns", "p99.9", |head| latency_of(head, head.latency_ns.p999)),
    latency("max_ns", "max", |head| latency_of(head, head.latency_ns.max)),
    latency("unavailable_ns", "unavailable", |head| {
        let called = head.operations.called > 0;
        head.metrics.get("unavailable_ns").filter(|_| called).map(|ns| signed(*ns))
    }),
    count("failed", "failed", |head| Some(real(head.operations.failed))),
    count("unknown", "unknown", |head| Some(real(head.operations.unknown))),
    count("messages_sent", "messages sent", |head| Some(real(head.messages.sent))),
];

const fn latency(
    key: &'static str,
    name: &'static str,
    of: fn(&RunSummary) -> Option<f64>,
) -> Measure {
    Measure { key, name, unit: Unit::Span, of }
}

const fn count(
    key: &'static str,
    name: &'static str,
    of: fn(&RunSummary) -> Option<f64>,
) -> Measure {
    Measure { key, name, unit: Unit::Count, of }
}

/// Returns the measure with this key.
///
/// # Panics
/// If no measure has the key. Callers pass string literals, so that is a programming error.
pub fn measure(key: &str) -> &'static Measure {
    MEASURES.iter().find(|measure| measure.key == key).expect("the key names a measure")
}

fn latency_of(head: &RunSummary, ns: u64) -> Option<f64> {
    (head.latency_ns.count > 0).then(|| real(ns))
}

#[expect(clippy::cast_precision_loss, reason = "only three digits are displayed")]
fn signed(n: i64) -> f64 {
    n as f64
}

/// The median and the 5th and 95th percentiles of a value over seeds.
///
/// Percentiles use the nearest-rank method, so each is an observed value. With fewer than 20 seeds,
/// `p5` and `p95` are the minimum and maximum.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Spread {
    /// The 5th percentile.
    pub p5: f64,
    /// The median.
    pub median: f64,
    /// The 95th percentile.
    pub p95: f64,
}

impl Spread {
    /// Returns `point` with the median as its y value, and p5 to p95 as its range.
    pub(crate) fn at(&self, point: Point) -> Point {
        Point { y: self.median, range: Some([self.p5, self.p95]), flagged: false, ..point }
    }

    /// Converts stored values for display.
    pub(crate) fn scaled(self, metric: &MetricDefinition) -> Spread {
        let [p5, median, p95] = [self.p5, self.median, self.p95].map(|value| metric.scaled(value));
        Spread { p5, median, p95 }
    }

    /// Computes the percentiles, or returns `None` if there are no numbers.
    pub fn of(numbers: impl IntoIterator<Item = f64>) -> Option<Spread> {
        let mut sorted: Vec<f64> = numbers.into_iter().collect();
        sorted.compact_sort_by(f64::total_cmp);
        let at = |percent: usize| {
            let rank = (sorted.len() * percent).div_ceil(100);
            sorted.get(rank.saturating_sub(1)).copied()
        };
        Some(Spread { p5: at(5)?, median: at(50)?, p95: at(95)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spreads_are_by_nearest_rank() {
        let of = |count: u32| Spread::of((1..=count).rev().map(f64::from));
        assert_eq!(of(0), None);
        assert_eq!(of(1), Some(Spread { p5: 1.0, median: 1.0, p95: 1.0 }));
        assert_eq!(of(10), Some(Spread { p5: 1.0, median: 5.0, p95: 10.0 }));
        assert_eq!(of(100), Some(Spread { p5: 5.0, median: 50.0, p95: 95.0 }));
    }
}
