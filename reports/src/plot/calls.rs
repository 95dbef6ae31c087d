//! Plots of a service call graph. They apply to any protocol that reports the series in
//! [`EDGE_SERIES`], with lanes named `caller -> callee`. The plot of the slowest request uses the
//! data passed to `Effects::slow_request`.

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::record::{ComponentSeries, Record};

use super::is_time_series;
use crate::chart::axis::{Axis, real};
use crate::chart::bars::{self, Bar};
use crate::chart::graph::{self, Arrow};
use crate::chart::steps::Steps;
use crate::chart::table::{Cell, Table};
use crate::chart::timeline::Timeline;
use crate::chart::xy::{self, Point, Series, Style};
use crate::chart::{BLUE, Figure, MAX_SERIES, Pen, Quantity, VERMILION};
use crate::format;

const EDGE_SERIES: [&str; 4] = ["edge_calls", "edge_attempts", "edge_errors", "edge_rejections"];
const SLOWEST: &str = "slowest_request_ns";
const MAX_ARROWS: usize = 40;

/// Whether a series has a plot of its own.
pub(super) fn is_drawn_here(course: &ComponentSeries) -> bool {
    [SLOWEST, super::latency::OBSERVED].contains(&course.name.as_str())
        || EDGE_SERIES.contains(&course.name.as_str())
}

/// The most buckets that a run has.
const MAX_BUCKETS: u64 = 100;

/// An edge's counts per time bucket.
struct Edge<'a> {
    from: &'a str,
    to: &'a str,
    calls: &'a [u64],
    /// Requests that were sent, including retries and hedges.
    attempts: &'a [u64],
    errors: &'a [u64],
    /// Attempts that the caller rejected locally, without sending them.
    rejections: &'a [u64],
}

fn course<'a>(record: &'a Record, name: &str) -> Option<&'a ComponentSeries> {
    record.courses.iter().find(|course| course.name == name)
}

fn total(counts: &[u64]) -> u64 {
    counts.iter().copied().fold(0, u64::saturating_add)
}

/// The edges, busiest first.
fn edges(record: &Record) -> Vec<Edge<'_>> {
    let lanes = |name| course(record, name).into_iter().flat_map(|course| &course.lanes);
    let mut edges = Vec::new();
    for (label, _) in lanes(EDGE_SERIES[0]) {
        let Some((from, to)) = label.split_once(" -> ") else { continue };
        let [calls, attempts, errors, rejections] = EDGE_SERIES.map(|name| {
            lanes(name).find(|lane| lane.0 == *label).map_or(&[][..], |(_, counts)| counts)
        });
        edges.push(Edge { from, to, calls, attempts, errors, rejections });
    }
    edges.compact_sort_by(|a, b| total(b.attempts).cmp(&total(a.attempts)));
    edges
}

/// Converts counts to rates over the whole run. The record omits trailing empty buckets, so they
/// are restored first.
fn rates(record: &Record, counts: &[u64], bucket_ns: u64) -> Vec<Point> {
    let (mut counts, end_ns) = (counts.to_vec(), record.head.virtual_ns);
    let buckets = end_ns.div_ceil(bucket_ns.max(1)).min(MAX_BUCKETS);
    counts.resize(counts.len().max(usize::try_from(buckets).unwrap_or(0)), 0);
    Steps::new(counts.len(), bucket_ns, end_ns).rates(&counts)
}

fn edge_bucket(record: &Record) -> u64 {
    course(record, EDGE_SERIES[0]).map_or(0, |course| course.bucket_ns)
}

pub(super) fn graph(record: &Record) -> Vec<Figure> {
    let edges = edges(record);
    let Some(busiest) = edges.first().map(|edge| total(edge.attempts)) else { return Vec::new() };
    let mut table = Table::new(&["Caller", "Callee"]);
    let counts = ["Calls", "Attempts", "Failed attempts", "Rejected locally"];
    table.headings.extend(counts.map(|name| Quantity::new(name, "count").heading()));
    let mut arrows = Vec::new();
    for &Edge { from, to, calls, attempts, errors, rejections } in &edges {
        let totals = [calls, attempts, errors, rejections].map(total);
        let numbers = totals.map(|count| Cell::Number(real(count)));
        table.rows.push([from.into(), to.into()].into_iter().chain(numbers).collect());
        let [_, attempts, errors, rejections] = totals;
        let per_second = |count| format::rate(real(count) * 1e9 / real(record.head.virtual_ns));
        let mut label = [format!("{}/s", per_second(attempts)), "no errors".to_owned()];
        if rejections > 0 {
            label[0] += &format!(", {}/s rejected", per_second(rejections));
        }
        if errors > 0 {
            label[1] = format!("{} errors", format::share(errors, attempts));
        }
        let color = if errors.max(rejections) > attempts / 100 { VERMILION } else { BLUE };
        let width = 1.0 + (3.0 * real(attempts) / real(busiest.max(1))).round();
        arrows.push(Arrow { from, to, label, pen: Pen::solid(color, width) });
    }
    let mut caption =
        "Attempts per second over the whole run, and the share that failed or timed out. \
        Rejected attempts were not sent. Edges with more than 1 % of either are orange."
            .to_owned();
    if arrows.len() > MAX_ARROWS {
        caption += &format!(" Only the {MAX_ARROWS} busiest of {} edges are drawn.", arrows.len());
        arrows.truncate(MAX_ARROWS);
    }
    vec![graph::draw(&arrows, table).titled("Call graph", &caption)]
}

pub(super) fn goodput(record: &Record) -> Vec<Figure> {
    let edges = edges(record);
    let entry = edges.iter().find(|edge| edges.iter().all(|other| other.to != edge.from));
    let Some(entry) = entry.filter(|edge| is_time_series(edge.attempts)) else { return Vec::new() };
    let series = [
        ("offered", Pen::THIN, &record.series.called[..], record.series.bucket_ns),
        ("goodput", Pen::nth(0), &record.series.ok, record.series.bucket_ns),
        ("attempts sent", Pen::nth(1), entry.attempts, edge_bucket(record)),
    ]
    .map(|(name, pen, counts, width)| {
        Series::new(name, pen, Style::Steps, rates(record, counts, width))
    });
    let y = Axis::from_zero(Quantity::new("Rate", "1/s"), &xy::y_values(&series));
    let caption = format!(
        "Goodput counts operations that succeeded before their client gave up. Attempts are the \
         load on {}, including retries and hedges.",
        entry.to
    );
    vec![
        xy::over_time(&Timeline::of(record), &y, &series)
            .titled("Goodput and offered load", &caption),
    ]
}

pub(super) fn amplification(record: &Record) -> Vec<Figure> {
    let mut edges = edges(record);
    edges.retain(|edge| is_time_series(edge.calls) && edge.attempts != edge.calls);
    let mut series = Vec::new();
    for edge in edges.iter().take(MAX_SERIES) {
        let [attempts, calls] =
            [edge.attempts, edge.calls].map(|counts| rates(record, counts, edge_bucket(record)));
        let pairs = attempts.into_iter().zip(calls);
        let points = pairs.filter(|(_, calls)| calls.y > 0.0);
        let points = points.map(|(attempts, calls)| Point { y: attempts.y / calls.y, ..calls });
        let name = format!("{} → {}", edge.from, edge.to);
        series.push(Series::new(&name, Pen::nth(series.len()), Style::Steps, points.collect()));
    }
    if series.is_empty() {
        return Vec::new();
    }
    let y =
        Axis::from_zero(Quantity::new("Amplification", "attempts/call"), &xy::y_values(&series));
    let caption = "Attempts sent per new call, for the busiest edges on which they differ. The factors \
        multiply along a path. Below 1, the caller rejects calls locally.";
    vec![xy::over_time(&Timeline::of(record), &y, &series).titled("Retry amplification", caption)]
}

pub(super) fn slowest(record: &Record) -> Vec<Figure> {
    let Some(course) = course(record, SLOWEST) else { return Vec::new() };
    let Some((_, buckets)) = course.lanes.first() else { return Vec::new() };
    let parts: Vec<u64> = course.lanes.iter().map(|(_, buckets)| total(buckets)).collect();
    let bars = course.lanes.iter().zip(&parts).map(|(lane, nanos)| Bar::new(&lane.0, real(*nanos)));
    let bars: Vec<Bar> = bars.collect();
    let caption = format!(
        "The critical path of the slowest successful request, which took {} and ended shortly before {}.",
        format::span(total(&parts)),
        format::span(course.bucket_ns.saturating_mul(buckets.len() as u64))
    );
    let axis = bars::axis(Quantity::duration("Time spent"), &bars);
    vec![bars::draw("Part", &axis, &bars, None).titled("Slowest request", &caption)]
}
