//! Throughput over time: operations per second, or records per second for a stream job.

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::record::{ComponentSeries, Record, Work, WorkUnit};

use super::{is_time_series, operators};
use crate::chart::axis::{Axis, real};
use crate::chart::bars::{self, Bar};
use crate::chart::steps::Steps;
use crate::chart::timeline::Timeline;
use crate::chart::xy::{self, Series, Style};
use crate::chart::{Figure, MAX_SERIES, Pen, Quantity};
use crate::format;

pub(super) fn draw(record: &Record) -> Vec<Figure> {
    let streams = record.courses.iter().filter(|course| operators::is_throughput(course));
    let stages = streams.filter_map(|one| records(record, one));
    output(record).into_iter().chain(operations(record)).chain(stages).collect()
}

fn mean(work: &Work) -> String {
    let (from, to) = (format::span(work.from_ns), format::span(work.to_ns));
    format!(
        "From {from} to {to}, the mean is {} {}.",
        format::rate(work.throughput_per_s),
        work.rate_unit()
    )
}

fn output(record: &Record) -> Option<Figure> {
    let (data, work) = (record.output_series()?, record.head.work()?);
    let steps = Steps::new(data.ok.len(), data.bucket_ns, record.head.virtual_ns);
    let series = [Series::new("output", Pen::nth(0), Style::Steps, steps.rates(&data.ok))];
    let caption = format!(
        "Records that became visible, {}. {} The line includes duplicates, and the mean does not.",
        steps.describe(),
        mean(&work)
    );
    is_time_series(&data.ok)
        .then(|| figure(record, "Output throughput", "records/s", &series, &caption))
}

fn operations(record: &Record) -> Option<Figure> {
    let data = &record.series;
    let mut columns =
        vec![("offered", Pen::THIN, &data.called), ("succeeded", Pen::nth(0), &data.ok)];
    if data.failed.iter().any(|count| *count > 0) {
        columns.push(("failed", Pen::nth(1), &data.failed));
    }
    columns.iter().find(|(.., counts)| is_time_series(counts))?;
    let steps = Steps::new(data.called.len(), data.bucket_ns, record.head.virtual_ns);
    let series: Vec<Series> = columns
        .iter()
        .map(|(name, pen, counts)| Series::new(name, *pen, Style::Steps, steps.rates(counts)))
        .collect();
    let note = match record.head.work() {
        Some(work) if work.unit == WorkUnit::Operations => mean(&work),
        _ => "These are client operations, not the job's output.".to_owned(),
    };
    Some(figure(
        record,
        "Throughput",
        "ops/s",
        &series,
        &format!("Measured {}. {note}", steps.describe()),
    ))
}

fn records(record: &Record, course: &ComponentSeries) -> Option<Figure> {
    if !course.lanes.iter().any(|(_, counts)| is_time_series(counts)) {
        return totals(course);
    }
    if course.lanes.len() > MAX_SERIES {
        return operators::figure(record, course);
    }
    let end_ns = record.head.virtual_ns;
    let buckets = course.lanes.iter().map(|(_, counts)| counts.len()).max()?;
    let steps = Steps::new(buckets, course.bucket_ns, end_ns);
    let line = |(index, (name, counts)): (usize, &(String, Vec<u64>))| {
        let mut points = steps.rates(counts);
        // The record omits trailing empty buckets, so extend the line at zero to the end of the
        // run.
        let idle = xy::Point::new(points.last().map_or(0.0, |last| last.end), 0.0);
        points.extend((idle.x < real(end_ns)).then_some(xy::Point { end: real(end_ns), ..idle }));
        Series::new(name, Pen::nth(index), Style::Steps, points)
    };
    let series: Vec<Series> = course.lanes.iter().enumerate().map(line).collect();
    let mut caption = format!("Records processed at each stage, measured {}.", steps.describe());
    if !course.again.is_empty() {
        caption += " After a recovery, the job replays records and works off its backlog.";
    }
    let is_finished = record.head.metrics.get("jobs_finished").is_some_and(|jobs| *jobs > 0);
    if is_finished && course.lanes.iter().any(|(_, counts)| ends_with_peak(counts)) {
        caption +=
            " The final peak includes buffered records, which are flushed when the input ends.";
    }
    Some(figure(record, "Throughput", "records/s", &series, &caption))
}

/// Whether either of the last two buckets exceeds all earlier ones by more than 25 %.
fn ends_with_peak(counts: &[u64]) -> bool {
    let max = |skip, take| counts.iter().rev().skip(skip).take(take).max().copied().map(real);
    max(0, 2)
        .zip(max(2, usize::MAX))
        .is_some_and(|(last, before)| before > 0.0 && last > 1.25 * before)
}

fn figure(record: &Record, title: &str, unit: &str, series: &[Series], caption: &str) -> Figure {
    let y = Axis::from_zero(Quantity::new("Throughput", unit), &xy::y_values(series));
    xy::over_time(&Timeline::of(record), &y, series).titled(title, caption)
}

fn totals(course: &ComponentSeries) -> Option<Figure> {
    let total = |(name, counts): &(String, Vec<u64>)| {
        Bar::new(name, counts.iter().copied().map(real).sum())
    };
    let mut bars: Vec<Bar> = course.lanes.iter().map(total).collect();
    bars.compact_sort_by(|a, b| a.label.cmp(&b.label));
    bars.iter().find(|bar| bar.value > 0.0)?;
    let axis = bars::axis(Quantity::new("Records processed", "count"), &bars);
    let caption = "Totals, because the job was too short for a plot over time.";
    Some(bars::draw("Operator", &axis, &bars, None).titled("Records by operator", caption))
}
