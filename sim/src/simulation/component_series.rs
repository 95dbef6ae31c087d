//! Time series for components other than nodes, such as a job's operators or checkpoints. The
//! series are kept only if the run is plotted.

use std::sync::Arc;

use rehearsal_core::sorted::{SortedMap, SortedSet};

use super::slowest_request::SlowestRequest;
use crate::effects::SeriesUpdate;
use crate::metrics::Histogram;
use crate::record::{ComponentSeries, StageChange};
use crate::time::SimTime;

/// Stage changes beyond this number are discarded.
const MAX_STAGES: usize = 2_000;
/// A range of samples is approximated by values this far apart, within the bounds of [`GROUPS`].
const RESOLUTION_NS: u64 = 25_000_000;
const GROUPS: (u64, u64) = (8, 256);
/// The plotted percentiles, as pairs `(percentile, n)` where one sample in `n` exceeds the
/// percentile.
const PERCENTILES: [(u32, u64); 3] = [(50, 2), (95, 20), (99, 100)];

/// The bucketed time series and the stage changes of all components.
#[derive(Debug)]
pub(crate) struct ComponentSeriesSet {
    width: u64,
    slowest: SlowestRequest,
    series: Vec<ComponentSeries>,
    stages: Vec<StageChange>,
    /// The highest sequence number processed, by metric, component and numbered sequence (such as a
    /// partition). Items with lower numbers count as reprocessed.
    high_water: SortedMap<(&'static str, Arc<str>, u64), u64>,
    /// One histogram per bucket, by metric and component.
    histograms: Vec<(&'static str, Arc<str>, Vec<Histogram>)>,
    /// Each gauge's current value and buckets.
    levels: SortedMap<GaugeKey, (u64, Vec<u64>)>,
    /// 1 for each bucket in which a maximum or a gauge has no value.
    gaps: SortedMap<GaugeKey, Vec<u64>>,
}

/// A gauge's name, whether it keeps minima, and its component.
type GaugeKey = (&'static str, bool, Arc<str>);

/// Approximates `count` evenly spread samples by a few values, each with its number of samples.
pub(super) fn samples(count: u64, min: u64, max: u64) -> impl Iterator<Item = (u64, u64)> {
    let groups =
        count.clamp(1, (max.saturating_sub(min) / RESOLUTION_NS).clamp(GROUPS.0, GROUPS.1));
    let step = max.saturating_sub(min) / groups;
    (0..groups).map(move |group| {
        (min + step * group + step / 2, count * (group + 1) / groups - count * group / groups)
    })
}

fn stored_name(name: &str, is_min: bool) -> String {
    [name, if is_min { ":min" } else { "" }].concat()
}

/// Returns a bucket, growing the vector if necessary.
fn bucket_mut<T: Clone + Default>(buckets: &mut Vec<T>, number: usize) -> &mut T {
    if buckets.len() <= number {
        buckets.resize(number + 1, T::default());
    }
    &mut buckets[number]
}

/// Returns the buckets of one component, adding the component if it is new.
fn lane<'a>(lanes: &'a mut Vec<(String, Vec<u64>)>, of: &str) -> &'a mut Vec<u64> {
    let lane = lanes.iter().position(|(known, _)| known == of).unwrap_or_else(|| {
        lanes.push((of.to_owned(), Vec::new()));
        lanes.len() - 1
    });
    &mut lanes[lane].1
}

impl ComponentSeriesSet {
    /// Creates an empty set with buckets of `width` nanoseconds.
    pub(crate) fn new(width: u64) -> ComponentSeriesSet {
        let (slowest, series, stages, high_water, histograms, levels, gaps) = Default::default();
        ComponentSeriesSet { width, slowest, series, stages, high_water, histograms, levels, gaps }
    }

    pub(crate) fn update(&mut self, now: SimTime, of: &Arc<str>, update: SeriesUpdate) {
        let number =
            usize::try_from(now.0 / self.width).expect("a run has about a hundred buckets");
        match update {
            SeriesUpdate::Sum { name, by } => {
                let bucket = bucket_mut(lane(&mut self.series_mut(name, true).lanes, of), number);
                *bucket = bucket.saturating_add(by);
            }
            SeriesUpdate::Numbered { name, line, from, to } => {
                let high_water = self.high_water.entry((name, of.clone(), line)).or_default();
                let again = to.min(*high_water).saturating_sub(from);
                *high_water = to.max(*high_water);
                let series = self.series_mut(name, true);
                *bucket_mut(lane(&mut series.lanes, of), number) += to - from;
                if again > 0 {
                    *bucket_mut(lane(&mut series.again, of), number) += again;
                }
            }
            SeriesUpdate::Most { name, value } => {
                let bucket = bucket_mut(lane(&mut self.series_mut(name, false).lanes, of), number);
                *bucket = value.max(*bucket);
                let gaps = self.gaps.entry((name, false, of.clone())).or_default();
                gaps.resize(number, 1);
                gaps.push(0);
            }
            SeriesUpdate::Level { name, value, is_min } => {
                self.gaps.entry((name, is_min, of.clone())).or_insert_with(|| vec![1; number]);
                let level = self.levels.entry((name, is_min, of.clone()));
                let (current, buckets) = level.or_insert_with(|| (value, vec![0; number]));
                buckets.resize(number + 1, *current);
                let bucket = &mut buckets[number];
                *bucket = if is_min { value.min(*bucket) } else { value.max(*bucket) };
                *current = value;
            }
            SeriesUpdate::Spread { name, count, least, most, .. } => {
                let matches = |(known, component, _): &&mut (&'static str, Arc<str>, _)| {
                    *known == name && component == of
                };
                let buckets = match self.histograms.iter_mut().find(matches) {
                    Some((.., buckets)) => buckets,
                    None => {
                        self.histograms.push((name, of.clone(), Vec::new()));
                        &mut self.histograms.last_mut().expect("the entry was just pushed").2
                    }
                };
                let bucket = bucket_mut(buckets, number);
                samples(count, least, most)
                    .for_each(|(value, count)| bucket.record_many(value, count));
            }
            SeriesUpdate::Part { nanos, total } => self.slowest.add(number, of, nanos, total),
            SeriesUpdate::Stage(stage) => self.stage(now, of, stage, None),
            SeriesUpdate::Band { name, begins } => self.stage(now, of, name, Some(begins)),
            SeriesUpdate::Log | SeriesUpdate::Busy(_) => {}
        }
    }

    fn stage(&mut self, now: SimTime, of: &str, stage: &str, begins: Option<bool>) {
        if self.stages.len() < MAX_STAGES {
            let (of, stage) = (of.to_owned(), stage.to_owned());
            self.stages.push(StageChange { at_ns: now.0, of, stage, begins });
        }
    }

    fn series_mut(&mut self, name: &str, is_sum: bool) -> &mut ComponentSeries {
        let index = self.series.iter().position(|series| series.name == name);
        let index = index.unwrap_or_else(|| {
            let (name, bucket_ns) = (name.to_owned(), self.width);
            self.series.push(ComponentSeries {
                name,
                is_sum,
                bucket_ns,
                ..ComponentSeries::default()
            });
            self.series.len() - 1
        });
        &mut self.series[index]
    }

    /// Returns the series and the stage changes of a run that ends at `end`.
    pub(crate) fn finish(mut self, end: SimTime) -> (Vec<ComponentSeries>, Vec<StageChange>) {
        let count = usize::try_from(end.0.div_ceil(self.width)).unwrap_or(0);
        let others = self.series.len();
        for ((name, is_min, of), (current, mut buckets)) in std::mem::take(&mut self.levels) {
            buckets.resize(count.max(buckets.len()), current);
            self.series_mut(&stored_name(name, is_min), false)
                .lanes
                .push((of.to_string(), buckets));
        }
        // Gauges, such as lag, are plotted first.
        self.series.rotate_left(others);
        let names: SortedSet<&str> = self.histograms.iter().map(|(name, ..)| *name).collect();
        for name in names {
            for (percentile, one_in) in PERCENTILES {
                let matching = self.histograms.iter().filter(|(known, ..)| *known == name);
                let lanes = matching.map(|(_, of, buckets)| {
                    (of.to_string(), buckets.iter().map(|bucket| bucket.one_in(one_in)).collect())
                });
                self.series.push(ComponentSeries {
                    name: name.to_owned(),
                    percentile: Some(percentile),
                    bucket_ns: self.width,
                    lanes: lanes.collect(),
                    ..ComponentSeries::default()
                });
            }
        }
        self.series.extend(self.slowest.series_mut(self.width));
        for ((name, is_min, of), gaps) in std::mem::take(&mut self.gaps) {
            if gaps.contains(&1) {
                let name = ComponentSeries::gaps_of(&stored_name(name, is_min));
                self.series_mut(&name, false).lanes.push((of.to_string(), gaps));
            }
        }
        (self.series, self.stages)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_level_holds_between_reports_and_keeps_short_extremes() {
        let (mut series, partition) = (ComponentSeriesSet::new(10), Arc::<str>::from("orders-0"));
        for (now, value) in [(11, 3), (31, 1), (32, 2)] {
            for is_min in [false, true] {
                series.update(
                    SimTime(now),
                    &partition,
                    SeriesUpdate::Level { name: "ISR", value, is_min },
                );
            }
        }
        let (found, _) = series.finish(SimTime(60));
        assert_eq!((&*found[0].name, &*found[1].name), ("ISR", "ISR:min"));
        assert_eq!(found[0].lanes[0].1, [0, 3, 3, 3, 2, 2]);
        assert_eq!(found[1].lanes[0].1, [0, 3, 3, 1, 2, 2]);
    }

    #[test]
    fn buckets_keep_sums_and_maxima() {
        let mut series = ComponentSeriesSet::new(10);
        let [lines, metadata] = ["lines", "words"].map(Arc::<str>::from);
        for (at, of, by) in [(1, &lines, 3), (9, &lines, 4), (12, &metadata, 5)] {
            series.update(SimTime(at), of, SeriesUpdate::Sum { name: "records", by });
            series.update(SimTime(at), of, SeriesUpdate::Most { name: "behind_ns", value: by });
        }
        series.update(SimTime(20), &metadata, SeriesUpdate::Stage("over"));
        let (found, stages) = series.finish(SimTime(30));
        let lanes = |lines, metadata| {
            vec![("lines".to_owned(), vec![lines]), ("words".to_owned(), vec![0, metadata])]
        };
        assert_eq!((&found[0].lanes, &found[1].lanes), (&lanes(7, 5), &lanes(4, 5)));
        assert_eq!((stages[0].at_ns, &*stages[0].stage), (20, "over"));
    }

    #[test]
    fn repeated_sequence_numbers_count_as_reprocessed() {
        let (mut series, lines) = (ComponentSeriesSet::new(10), Arc::<str>::from("lines"));
        let update = [(1, 0, 0, 10), (2, 1, 0, 4), (11, 0, 6, 12), (12, 1, 4, 6), (25, 0, 0, 1)];
        for (now, line, from, to) in update {
            series.update(
                SimTime(now),
                &lines,
                SeriesUpdate::Numbered { name: "records", line, from, to },
            );
        }
        let (found, _) = series.finish(SimTime(30));
        assert_eq!(found[0].lanes, [("lines".to_owned(), vec![14, 8, 1])]);
        assert_eq!(found[0].again, [("lines".to_owned(), vec![0, 4, 1])]);
    }

    #[test]
    fn percentiles_of_a_range_lie_within_it() {
        let (mut series, out) = (ComponentSeriesSet::new(10), Arc::<str>::from("out"));
        for (count, least, most) in [(900, 0, 800), (100, 1_600, 1_600)] {
            let update =
                SeriesUpdate::Spread { name: "latency_ns", partition: 0, count, least, most };
            series.update(SimTime(15), &out, update);
        }
        let (found, _) = series.finish(SimTime(30));
        let values = found.iter().map(|one| (one.percentile, one.lanes[0].1[1]));
        let values: Vec<_> = values.collect();
        assert_eq!(values[1..], [(Some(95), 1_600), (Some(99), 1_600)]);
        assert!((400..=500).contains(&values[0].1), "{values:?}");
        assert_eq!(found[0].lanes[0].1[0], 0, "the first bucket has no samples");
    }
}
