//! Latency plots: operations over time and by percentile, and the end-to-end latency of streams.

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::record::{ComponentSeries, CurvePoint, Record};

use super::is_time_series;
use crate::chart::axis::{Axis, percentile, real};
use crate::chart::bars::{self, Bar};
use crate::chart::steps::Steps;
use crate::chart::timeline::Timeline;
use crate::chart::xy::{self, Plot, Point, Series, Style};
use crate::chart::{Figure, Pen, Quantity};
use crate::format::{count, plural, span};

/// A percentile is flagged as unreliable if fewer samples than this exceed it.
const MIN_TAIL_SAMPLES: u64 = 10;

/// The series in which a protocol reports the latency of a real system. Lane `n` holds the latency
/// that one request in `n` exceeded.
pub(super) const OBSERVED: &str = "observed_latency_ns";

/// A percentile (100 is the maximum) and its value in each time bucket.
type Column = (u32, Vec<Option<u64>>);

pub(super) fn over_time(record: &Record) -> Vec<Figure> {
    let data = &record.series;
    let columns = [(50, &data.p50_ns), (99, &data.p99_ns), (100, &data.max_ns)];
    let columns = columns.map(|(percentile, values)| (percentile, values.clone()));
    let subject = "Latency of successful client operations, by completion time";
    Vec::from_iter(time_plot(record, data.bucket_ns, &columns, "Latency", subject))
}

/// A time plot for each sink, or a bar if all its results arrived in one bucket.
pub(super) fn end_to_end(record: &Record) -> Vec<Figure> {
    let courses: Vec<&ComponentSeries> =
        record.courses.iter().filter(|course| course.percentile.is_some()).collect();
    let mut figures = Vec::new();
    for group in courses.chunk_by(|a, b| a.name == b.name) {
        let (name, subject) = match group[0].name.as_str() {
            "latency_ns" if !record.courses.iter().any(|course| course.name == "behind_ns") => {
                ("End-to-end latency".to_owned(), "Time from the source to visible output")
            }
            "latency_ns" => (
                "End-to-end latency".to_owned(),
                "Time from the source (for a window, from its closing watermark) to visible output",
            ),
            other => (super::operators::title(other), "Percentiles"),
        };
        let mut bars = Vec::new();
        for (sink, buckets) in &group[0].lanes {
            let column = |course: &&ComponentSeries| {
                let (_, values) = course.lanes.iter().find(|(name, _)| name == sink)?;
                let values = values.iter().map(|value| (*value > 0).then_some(*value));
                Some((course.percentile?, values.collect()))
            };
            let columns: Vec<Column> = group.iter().filter_map(column).collect();
            let first = |at: usize| columns.get(at)?.1.iter().find_map(|value| value.map(real));
            if is_time_series(buckets) {
                let is_only = group[0].lanes.len() == 1;
                let title = if is_only { name.clone() } else { format!("{name}: {sink}") };
                figures.extend(time_plot(record, group[0].bucket_ns, &columns, &title, subject));
            } else if let Some(median) = first(0) {
                let range = first(1).zip(first(2)).map(Into::into);
                bars.push(Bar { range, ..Bar::new(sink, median) });
            }
        }
        if !bars.is_empty() {
            bars.compact_sort_by(|a, b| a.label.cmp(&b.label));
            let axis = bars::axis(Quantity::duration("p50 latency"), &bars);
            let chart = bars::draw("Sink", &axis, &bars, Some(["p95 latency", "p99 latency"]));
            let caption = format!("{subject}. Bars show p50, and lines span p95 to p99.");
            figures.push(chart.titled(&format!("{name} by sink"), &caption));
        }
    }
    figures
}

fn time_plot(
    record: &Record,
    bucket_ns: u64,
    columns: &[Column],
    title: &str,
    subject: &str,
) -> Option<Figure> {
    let steps = Steps::new(columns.first()?.1.len(), bucket_ns, record.head.virtual_ns);
    let line = |(index, (percentile, values)): (usize, &Column)| {
        let name = if *percentile == 100 { "max".to_owned() } else { format!("p{percentile}") };
        Series::new(&name, Pen::nth(index), Style::Steps, steps.latencies(values, *percentile))
    };
    let mut series: Vec<Series> = columns.iter().enumerate().map(line).collect();
    let (y, note) = axis(&series)?;
    let mut caption = format!("{subject}, {}.{note}", steps.describe());
    let table = xy::over_time(&Timeline::of(record), &y, &series).table;
    let peak = xy::y_values(&series).into_iter().fold(0.0, f64::max);
    // Two lines in one place would blend into a third colour.
    if let [.., lower, top] = series.as_mut_slice() {
        let has_max = columns.last().is_some_and(|(percentile, _)| *percentile == 100);
        let (p99, other, name) = if has_max { (lower, top, "max") } else { (top, lower, "p95") };
        let is_apart =
            |a: f64, b: f64| (a - b).abs() > if y.is_log() { 0.15 * a } else { 0.02 * peak };
        let mut tail = p99.points.iter();
        other.points.retain(|point| tail.next().is_none_or(|tail| is_apart(tail.y, point.y)));
        if other.points.len() < p99.points.len() {
            caption += &format!(" The line for {name} is left out where it would cover p99.");
        }
    }
    if steps.is_merged() {
        caption += " Each interval shows the median p50 and the highest tail of its sub-intervals.";
    }
    let mut chart = xy::over_time(&Timeline::of(record), &y, &series);
    chart.table = table;
    Some(chart.titled(title, &caption))
}

pub(super) fn by_percentile(record: &Record) -> Vec<Figure> {
    let simulated = curve(&record.latency_curve);
    let Some(last) = simulated.last().map(|point| point.x) else { return Vec::new() };
    let mut observed = observed(record);
    observed.retain(|(x, _)| *x <= last);
    let mut caption = plural(record.head.latency_ns.count, "sample");
    if let Some(p99) = record.latency_curve.iter().find(|point| point.one_in == 100) {
        caption += &format!("; {} above p99", count(p99.beyond));
    }
    let mut series = Vec::new();
    if let Some(median) = observed.first() {
        caption += &format!(
            ". The simulated p50 is {}, and the observed p50 is {}",
            span(record.head.latency_ns.p50),
            span(median.1)
        );
    }
    let name = if observed.is_empty() { "" } else { "simulated" };
    series.push(Series::new(name, Pen::nth(0), Style::LineAndMarkers, simulated));
    if !observed.is_empty() {
        let points = observed.iter().map(|(x, nanos)| Point::new(*x, real(*nanos))).collect();
        series.push(Series::new("observed", Pen::nth(1), Style::LineAndMarkers, points));
    }
    let Some((y, note)) = axis(&series) else { return Vec::new() };
    let flag = &format!("fewer than {MIN_TAIL_SAMPLES} slower samples");
    let chart = Plot { x: &Axis::percentiles(last), y: &y, series: &series, flag }.draw();
    vec![chart.titled("Latency by percentile", &format!("{caption}.{note}"))]
}

/// The observed percentiles and their latencies, in ascending order.
fn observed(record: &Record) -> Vec<(f64, u64)> {
    let courses = record.courses.iter().filter(|course| course.name == OBSERVED);
    let point = |(one_in, values): &(String, Vec<u64>)| {
        let one_in = one_in.parse().ok().filter(|one_in| *one_in >= 2)?;
        Some((percentile(one_in), *values.iter().max()?))
    };
    let mut points: Vec<_> = courses.flat_map(|course| &course.lanes).filter_map(point).collect();
    points.compact_sort_by(|a, b| a.0.total_cmp(&b.0));
    points
}

pub(crate) fn curve(curve: &[CurvePoint]) -> Vec<Point> {
    let point = |at: &CurvePoint| Point {
        flagged: at.beyond < MIN_TAIL_SAMPLES,
        ..Point::new(percentile(at.one_in), real(at.latency_ns))
    };
    let mut points: Vec<Point> = curve.iter().filter(|at| at.one_in >= 2).map(point).collect();
    points.compact_sort_by(|a, b| a.x.total_cmp(&b.x));
    points
}

/// The latency axis and a note for the caption. `None` if there is no line to draw.
fn axis(series: &[Series]) -> Option<(Axis, &'static str)> {
    let values = xy::y_values(series);
    series.iter().find(|series| series.points.len() > 1)?;
    values.iter().find(|value| **value > 0.0)?;
    let axis = Axis::auto(Quantity::duration("Latency"), &values);
    let clips_zero = axis.is_log() && values.contains(&0.0);
    Some((axis, if clips_zero { " Zero is drawn at the bottom of the log scale." } else { "" }))
}
