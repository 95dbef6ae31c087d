//! Plots with one line for each variant: latency by percentile, and throughput and latency over time.

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::record::FaultBand;

use super::{Comparison, Spread, TimeSeries};
use crate::chart::axis::{Axis, extent, real};
use crate::chart::steps::Steps;
use crate::chart::timeline::Timeline;
use crate::chart::xy::{self, Plot, Point, Series, Style};
use crate::chart::{Figure, MAX_SERIES, Pen, Quantity};
use crate::grid::{END_TO_END, Grid};
use crate::plot::latency;

/// Maximum number of charts into which one plot is split.
const MAX_GROUPS: usize = 6;
/// Maximum number of intervals of a plot over time.
const MAX_INTERVALS: u64 = 352;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Percentiles,
    Throughput,
    P50,
    P99,
}

impl Kind {
    fn points(self, course: &TimeSeries) -> Vec<Point> {
        let series = &course.series;
        let steps = Steps::new(series.ok.len(), series.bucket_ns, course.virtual_ns);
        match self {
            Kind::Percentiles => latency::curve(&course.curve),
            Kind::Throughput => steps.rates(&series.ok),
            Kind::P50 => steps.latencies(&series.p50_ns, 50),
            Kind::P99 => steps.latencies(&series.p99_ns, 99),
        }
    }

    /// Converts steps to intervals of `width`, because each run chooses its own bucket width. An
    /// interval gets the mean of the steps that overlap it, or for p99 their maximum.
    fn resample(self, steps: &[Point], width: f64, end: f64) -> Vec<Point> {
        let starts = (0..).map(|index| real(index) * width).take_while(|from| *from < end);
        let interval = |from: f64| {
            let to = end.min(from + width);
            let rest = &steps[steps.partition_point(|step| step.end <= from)..];
            let (mut sum, mut time, mut max) = (0.0, 0.0, 0.0_f64);
            for step in rest.iter().take_while(|step| step.x < to) {
                let share = (step.end.min(to) - step.x.max(from)) / width;
                (sum, time, max) = (sum + step.y * share, time + share, max.max(step.y));
            }
            let y = if self == Kind::P99 { max } else { sum / time };
            (time > 0.0).then(|| Point { end: to, ..Point::new(from, y) })
        };
        starts.filter_map(interval).collect()
    }

    fn axis(self, values: &[f64], grid: &Grid<'_>) -> (String, Axis) {
        let [p50, p99] = if grid.is_job() { END_TO_END } else { ["p50_ns", "p99_ns"] };
        let quantity = match self {
            Kind::Percentiles => Quantity::duration("Latency"),
            Kind::Throughput => grid.quantity(grid.throughput()),
            Kind::P50 => grid.quantity(p50),
            Kind::P99 => grid.quantity(p99),
        };
        let along = if self == Kind::Percentiles { "by percentile" } else { "over time" };
        let is_latency = self != Kind::Throughput;
        let axis = if is_latency { Axis::auto } else { Axis::from_zero };
        (
            format!("{} {along}", quantity.name),
            axis(
                if is_latency && grid.is_job() { Quantity::duration("Latency") } else { quantity },
                values,
            ),
        )
    }

    /// The median over seeds with its p5 to p95 band, at each x where at least half of the runs
    /// have a value.
    fn series(self, name: &str, pen: Pen, courses: &[&TimeSeries], width_ns: u64) -> Series {
        let points = |course: &&TimeSeries| match self {
            Kind::Percentiles => self.points(course),
            _ => self.resample(&self.points(course), real(width_ns), real(course.virtual_ns)),
        };
        let mut all: Vec<Point> = courses.iter().flat_map(points).collect();
        all.compact_sort_by(|a, b| a.x.total_cmp(&b.x));
        let points = all
            .chunk_by(|a, b| a.x == b.x)
            .filter(|runs| runs.len() * 2 >= courses.len())
            .filter_map(|runs| Some(Spread::of(runs.iter().map(|point| point.y))?.at(runs[0])));
        let style = if self == Kind::Percentiles { Style::Line } else { Style::Steps };
        Series::new(name, pen, style, points.collect())
    }
}

pub(super) fn figures(comparison: &Comparison, grid: &Grid<'_>) -> Vec<Figure> {
    let variants = &comparison.variants;
    let end_ns = variants.iter().flat_map(|one| &one.courses).map(|one| one.virtual_ns).max();
    let faults = shared_faults(comparison);
    let timeline = Timeline::new(faults.as_deref().unwrap_or_default(), end_ns.unwrap_or(0));
    let mut caption = "Median over seeds; shading spans the 5th to 95th percentile.".to_owned();
    let is_work = |course: &&TimeSeries| course.is_output() == grid.is_job();
    let courses: Vec<Vec<&TimeSeries>> =
        variants.iter().map(|one| one.courses.iter().filter(is_work).collect()).collect();
    let widths = courses.iter().flatten().map(|course| course.series.bucket_ns);
    let width_ns = widths.fold(end_ns.unwrap_or(0) / MAX_INTERVALS + 1, u64::max);
    if variants.iter().zip(&courses).any(|(variant, own)| own.len() < variant.heads.len()) {
        let most = courses.iter().map(Vec::len).max().unwrap_or(0);
        caption += &format!(" Only complete runs are used, at most {most} per line.");
    }
    let note = if faults.is_none() { " Faults differ between runs and are not shown." } else { "" };
    let note = format!(" Each interval is {}.{note}", crate::format::span(width_ns));
    let (split, groups) = groups(comparison);
    let mut figures = Vec::new();
    for kind in [Kind::Percentiles, Kind::Throughput, Kind::P50, Kind::P99] {
        let line = |(index, member): (usize, &usize)| {
            let name = grid.describe(&grid.points[*member], split);
            kind.series(&name, Pen::nth(index), &courses[*member], width_ns)
        };
        let charts: Vec<Vec<Series>> =
            groups.iter().map(|members| members.iter().enumerate().map(line).collect()).collect();
        let values: Vec<f64> = charts.iter().flat_map(|series| xy::y_values(series)).collect();
        let (title, y) = kind.axis(&values, grid);
        for (members, series) in groups.iter().zip(&charts) {
            if !series.iter().any(|one| one.points.iter().filter(|at| at.y > 0.0).count() > 1) {
                continue;
            }
            let setting = split.map(|axis| grid.setting(axis, &grid.points[members[0]]));
            let title = setting.map_or(title.clone(), |setting| format!("{title}: {setting}"));
            figures.push(if kind == Kind::Percentiles {
                let [_, last] = extent(xy::x_values(series).into_iter()).unwrap_or_default();
                let x = Axis::percentiles(last);
                Plot { x: &x, y: &y, series, flag: "" }.draw().titled(&title, &caption)
            } else {
                xy::over_time(&timeline, &y, series).titled(&title, &format!("{caption}{note}"))
            });
        }
    }
    figures
}

/// Splits the variants over charts. Returns the matrix axis used to split them, if any, and each
/// chart's variant indices. There are no charts if there are too many variants.
fn groups(comparison: &Comparison) -> (Option<usize>, Vec<Vec<usize>>) {
    let count = comparison.variants.len();
    if count <= MAX_SERIES {
        return (None, vec![(0..count).collect()]);
    }
    let sizes = comparison.axes.iter().map(|axis| axis.values.len()).zip(0..);
    let fitting = sizes.filter(|(size, _)| *size <= MAX_GROUPS && count <= size * MAX_SERIES);
    let Some((size, axis)) = fitting.min() else { return (None, Vec::new()) };
    let mut groups = vec![Vec::new(); size];
    for (index, variant) in comparison.variants.iter().enumerate() {
        let value: usize = variant.values[axis];
        groups[value].push(index);
    }
    (Some(axis), groups)
}

/// Returns the faults that all runs share, or `None` if their kinds or times differ. Their targets
/// may differ.
fn shared_faults(comparison: &Comparison) -> Option<Vec<FaultBand>> {
    let mut courses = comparison.variants.iter().flat_map(|variant| &variant.courses);
    let Some(first) = courses.next() else { return Some(Vec::new()) };
    let mut shared = first.faults.clone();
    for course in courses {
        if course.faults.len() != shared.len() {
            return None;
        }
        for (fault, other) in shared.iter_mut().zip(&course.faults) {
            let when = |fault: &FaultBand| (fault.kind.clone(), fault.from_ns, fault.to_ns);
            if when(fault) != when(other) {
                return None;
            }
            if fault.label != other.label {
                "varies by run".clone_into(&mut fault.label);
                fault.nodes.clear();
            }
        }
    }
    Some(shared)
}
