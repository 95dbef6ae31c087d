//! Per-component metrics over time, such as lag and backpressure. A series' name gives its title,
//! its unit and whether its buckets hold minima: `ISR size (replicas):min`.

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::metrics::is_span;
use rehearsal_sim::record::{ComponentSeries, Record};

use super::is_time_series;
use crate::chart::axis::real;
use crate::chart::lanes::{self, AreaLane};
use crate::chart::timeline::Timeline;
use crate::chart::{Figure, Quantity};
use crate::format::{capitalize, span};

/// A plot with more series shows only the most extreme ones.
const MAX_LANES: usize = 64;

/// The stored name, title and description of each standard series.
const STANDARD: [(&str, &str, &str); 5] = [
    ("records", "Throughput", "Records processed at each stage."),
    ("replayed_records", "Replayed records", "Records processed again after a recovery."),
    ("behind_ns", "Watermark lag", "How far each operator's watermark trails the clock."),
    ("held_up_ns", "Backpressure", "Tasks that are blocked because their output is full."),
    ("alignment_ns", "Checkpoint alignment time", "Time spent waiting for all input barriers."),
];

pub(super) fn is_throughput(course: &ComponentSeries) -> bool {
    course.is_sum && course.name == "records"
}

pub(super) fn title(name: &str) -> String {
    match STANDARD.iter().find(|(known, ..)| *known == name) {
        Some((_, title, _)) => (*title).to_owned(),
        None => capitalize(&name.trim_end_matches("_ns").replace('_', " ")),
    }
}

pub(super) fn draw(record: &Record) -> Vec<Figure> {
    let mut figures = Vec::new();
    if !all_lanes(record).any(|(_, buckets)| is_time_series(buckets)) {
        return figures;
    }
    for course in
        record.courses.iter().filter(|course| course.percentile.is_none() && !course.is_auxiliary())
    {
        if !is_throughput(course) && !super::calls::is_drawn_here(course) {
            figures.extend(figure(record, course));
        }
        let (name, lanes) = (format!("replayed_{}", course.name), course.again.clone());
        figures
            .extend(figure(record, &ComponentSeries { name, lanes, again: Vec::new(), ..*course }));
    }
    figures
}

fn all_lanes(record: &Record) -> impl Iterator<Item = &(String, Vec<u64>)> {
    record.courses.iter().filter(|course| !course.is_auxiliary()).flat_map(|course| &course.lanes)
}

/// Selects the lanes to draw. If some are omitted, also returns a caption sentence about that.
fn select(lanes: &[(String, Vec<u64>)], is_min: bool) -> (Vec<&(String, Vec<u64>)>, String) {
    if lanes.len() <= MAX_LANES {
        return (lanes.iter().collect(), String::new());
    }
    let rank = |(index, (_, buckets)): (usize, &(String, Vec<u64>))| {
        if is_min {
            (buckets.iter().fold(0, |sum: u64, value| sum.saturating_add(*value)), index)
        } else {
            (u64::MAX - buckets.iter().max().unwrap_or(&0), index)
        }
    };
    let mut ranks: Vec<_> = lanes.iter().enumerate().map(rank).collect();
    ranks.compact_sort_by_key(|rank| *rank);
    let criterion = if is_min { "lowest mean" } else { "highest peak" };
    let omission =
        format!(" Shows the {MAX_LANES} of {} series with the {criterion}.", lanes.len());
    (ranks[..MAX_LANES].iter().map(|(_, index)| &lanes[*index]).collect(), omission)
}

pub(super) fn figure(record: &Record, course: &ComponentSeries) -> Option<Figure> {
    let is_min = course.name.ends_with(":min");
    let name = course.name.trim_end_matches(":min");
    let with_unit = name.strip_suffix(')').and_then(|name| name.rsplit_once(" ("));
    let (name, unit) = with_unit.map_or((name, None), |(name, unit)| (name, Some(unit)));
    let (title, bucket) = (title(name), real(course.bucket_ns.max(1)));
    let (quantity, divisor) = match (course.is_sum, unit) {
        (true, Some(unit)) => (Quantity::new(&title, &format!("{unit}/s")), bucket / 1e9),
        (false, Some(unit)) => (Quantity::new(&title, unit), 1.0),
        (true, None) if is_span(name) => (Quantity::new(&title, "tasks"), bucket),
        (true, None) => {
            let unit = if course.name.ends_with("records") { "records/s" } else { "1/s" };
            (Quantity::new(&title, unit), bucket / 1e9)
        }
        (false, None) => (Quantity::metric(name, &title), 1.0),
    };
    let (shown, omission) = select(&course.lanes, is_min);
    let gaps = record.courses.iter().find(|one| one.name == ComponentSeries::gaps_of(&course.name));
    let values = |name: &str, buckets: &[u64]| -> Vec<f64> {
        let gaps = gaps.and_then(|gaps| gaps.lanes.iter().find(|(of, _)| of == name));
        let is_gap = |at| gaps.is_some_and(|(_, gaps)| gaps.get(at) == Some(&1));
        let value =
            |(at, value): (usize, &u64)| if is_gap(at) { f64::NAN } else { real(*value) / divisor };
        buckets.iter().enumerate().map(value).collect()
    };
    let mut lanes = Vec::new();
    for (name, buckets) in shown {
        let mut values = values(name, buckets);
        // A maximum is stored only up to its last sample.
        values.extend(
            (!course.is_sum && bucket * (values.len() as f64) < real(record.head.virtual_ns))
                .then_some(f64::NAN),
        );
        lanes.push(AreaLane { name, layers: vec![values] });
    }
    // Every plot lists the operators in the same order.
    lanes.compact_sort_by_key(|lane| all_lanes(record).position(|(name, _)| name == lane.name));
    let standard = STANDARD.iter().find(|(name, ..)| *name == course.name);
    let caption = format!(
        "{} {} per {} interval; all lanes use the same scale.{omission}",
        standard.map_or("", |(.., description)| description),
        if course.is_sum {
            "Mean"
        } else if is_min {
            "Minimum"
        } else {
            "Maximum"
        },
        span(course.bucket_ns)
    );
    let layers = [quantity];
    let mut chart = lanes::areas(&Timeline::of(record), course.bucket_ns, &layers, &lanes)?;
    let time = Quantity::time();
    let point = |(bucket, value): (u64, f64)| {
        let start = real(course.bucket_ns.saturating_mul(bucket));
        (time.cell(start), layers[0].cell(value))
    };
    for (name, buckets) in &course.lanes {
        if lanes.iter().all(|lane| lane.name != name) {
            chart
                .table
                .undrawn
                .push((name.clone(), (0..).zip(values(name, buckets)).map(point).collect()));
        }
    }
    Some(chart.titled(&title, caption.trim_start()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_most_extreme_lanes_are_drawn() {
        let mut lanes: Vec<_> = (0..200).map(|number| (format!("p{number}"), vec![3, 3])).collect();
        (lanes[150].1, lanes[199].1) = (vec![3, 9], vec![3, 1]);
        for (is_min, name) in [(false, "p150"), (true, "p199")] {
            let (shown, caption) = select(&lanes, is_min);
            assert_eq!((shown.len(), shown[0].0.as_str()), (MAX_LANES, name));
            assert!(caption.contains("64 of 200"), "{caption}");
        }
        assert_eq!(select(&lanes[..MAX_LANES], false).1, "");
    }
}
