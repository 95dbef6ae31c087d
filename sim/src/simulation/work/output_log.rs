//! A log of the records that sinks and consumers output, and of a job's restarts.

use rehearsal_core::sorted::SortedMap;

use super::{Period, bucket_for, length};
use crate::effects::SeriesUpdate;
use crate::metrics::Metrics;
use crate::record::{ComponentSeries, Latency};
use crate::simulation::component_series::samples;
use crate::simulation::operation_log::ALL_TIME;
use crate::time::{SimTime, Span};

/// Records that one partition output at one instant. Their latencies are spread evenly from `least`
/// to `most`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Batch {
    pub(super) at: SimTime,
    pub(super) partition: u32,
    pub(super) count: u32,
    pub(super) least: Span,
    pub(super) most: Span,
}

impl Batch {
    /// When the oldest record was created.
    pub(super) fn created(&self) -> SimTime {
        SimTime(self.at.0.saturating_sub(self.most.0))
    }
}

#[derive(Debug, Default)]
pub(crate) struct OutputLog {
    pub(super) batches: Vec<Batch>,
    /// When each failure was detected, and when the job ran again.
    pub(super) restarts: Vec<(SimTime, Option<SimTime>)>,
}

impl OutputLog {
    #[inline(never)]
    pub(crate) fn record(&mut self, at: SimTime, update: SeriesUpdate) {
        match update {
            SeriesUpdate::Spread {
                name: "latency_ns",
                partition,
                count: count @ 1..,
                least,
                most,
            } => {
                let count = u32::try_from(count).unwrap_or(u32::MAX);
                let (least, most) = (Span(least), Span(most));
                self.batches.push(Batch { at, partition, count, least, most });
            }
            SeriesUpdate::Band { name: "recovery", begins } => match self.restarts.last_mut() {
                Some((_, restored @ None)) => *restored = (!begins).then_some(at),
                _ => self.restarts.extend(begins.then_some((at, None))),
            },
            _ => {}
        }
    }

    pub(super) fn within(&self, (from, to): Period) -> &[Batch] {
        let index = |at: SimTime| self.batches.partition_point(|batch| batch.at < at);
        &self.batches[index(from)..index(to.max(from))]
    }

    pub(super) fn highest_latency(&self, window: Period) -> Span {
        self.within(window).iter().map(|batch| batch.most).max().unwrap_or_default()
    }

    /// The latency that is reached in each third of a window that has output. Unlike the highest
    /// latency, it ignores a single retransmission.
    pub(super) fn lasting_latency(&self, window: Period) -> Span {
        let at = |third: u64| window.0.after(Span(length(window).0 / 3 * third));
        let highest = (0..3).map(|third| self.highest_latency((at(third), at(third + 1))));
        highest.filter(|latency| *latency > Span::ZERO).min().unwrap_or_default()
    }

    pub(super) fn count(&self, window: Period) -> u64 {
        self.within(window).iter().map(|batch| u64::from(batch.count)).sum()
    }

    /// The mean latency of the output in a window, and a function from `n` to the latency that one
    /// record in `n` exceeds, by nearest rank and to three significant digits. `waiting` holds the
    /// age and number of records that were not output. They can only raise a percentile.
    pub(super) fn distribution(
        &self,
        window: Period,
        waiting: &[(u64, u64)],
    ) -> (u64, impl Fn(u64) -> u64) {
        let (mut done, mut sum) = (SortedMap::<u64, u64>::new(), 0);
        for batch in self.within(window) {
            for (value, count) in samples(batch.count.into(), batch.least.0, batch.most.0) {
                let unit = 10_u64.pow(value.max(100).ilog10() - 2);
                *done.entry(value.saturating_add(unit / 2) / unit * unit).or_default() += count;
                sum += u128::from(value) * u128::from(count);
            }
        }
        let done: Vec<_> = done.into_iter().collect();
        let mut waiting = waiting.to_vec();
        waiting.sort_unstable();
        let count = self.count(window);
        let total = waiting.iter().fold(count, |total, one| total.saturating_add(one.1));
        let mean = u64::try_from(sum / u128::from(count.max(1))).unwrap_or(u64::MAX);
        (mean, move |one_in| below(&done, count / one_in).max(below(&waiting, total / one_in)))
    }

    /// Summarizes [`OutputLog::distribution`].
    pub(super) fn latency(&self, window: Period, waiting: &[(u64, u64)]) -> Latency {
        let (mean, at) = self.distribution(window, waiting);
        let [p50, p90, p99, p999, max] = [2, 10, 100, 1000, u64::MAX].map(at);
        let max = self.within(window).iter().fold(max, |max, batch| max.max(batch.most.0));
        Latency { count: self.count(window), mean, p50, p90, p99, p999, max }
    }

    /// Sets the percentile metrics that the protocol declares.
    pub(crate) fn report(&self, metrics: &mut Metrics) {
        if self.batches.is_empty() {
            return;
        }
        let latency = self.latency(ALL_TIME, &[]);
        for (name, value) in [("latency_p50_ns", latency.p50), ("latency_p99_ns", latency.p99)] {
            if let Some(metric) = metrics.get_mut(name) {
                *metric = i64::try_from(value).unwrap_or(i64::MAX);
            }
        }
    }

    /// The output over time, up to the end of `period`, in a run that ends at `end`.
    pub(crate) fn series(&self, period: Period, end: SimTime) -> ComponentSeries {
        let width = bucket_for(self.count(ALL_TIME), period, end.min(period.1));
        let edge = |index: u64| SimTime(index.saturating_mul(width));
        let bucket = |index| self.latency((edge(index), edge(index + 1)), &[]);
        let buckets: Vec<_> = (0..period.1.0.div_ceil(width)).map(bucket).collect();
        ComponentSeries::of_output(width, &buckets)
    }
}

/// The largest of some sorted, counted values after skipping the `skip` largest; 0 if there is none.
fn below(values: &[(u64, u64)], skip: u64) -> u64 {
    let mut seen = 0_u64;
    let found = values.iter().rev().find(|(_, count)| {
        seen = seen.saturating_add(*count);
        seen > skip
    });
    found.map_or(0, |(value, _)| *value)
}
