//! Plots of each measure across a matrix: lines for a numeric axis, and bars otherwise.

use rehearsal_core::sort::CompactSort;

use super::layout::Layout;
use super::{END_TO_END, Grid, GridPoint, LATENCIES, OF_OUTPUT, THROUGHPUT, shown_key};
use crate::chart::axis::Axis;
use crate::chart::bars::{self, Bar};
use crate::chart::xy::{self, Plot, Point, SEED_RANGE, Series, Style};
use crate::chart::{Figure, MAX_SERIES, Pen, Quantity};
use crate::format::plural;

/// Number of segments in a theoretical curve.
const THEORY_STEPS: u32 = 200;
/// The metrics of a failure detector, which are plotted against each other.
const DETECTION_TIME: &str = "detection_mean_ns";
const FALSE_POSITIVES: &str = "false_positives";

/// The quantity on the horizontal axis of a line chart.
#[derive(Clone, Copy, PartialEq, Eq)]
enum XAxis {
    Setting,
    Throughput,
    /// Another metric, to show a trade-off.
    Metric(&'static str),
}

impl Grid<'_> {
    /// Plots latency, throughput and the protocol's own metrics. Metrics whose expectations differ
    /// between points come first, and constant ones last.
    pub(crate) fn figures(&self) -> Vec<Figure> {
        if self.points.len() < 2 {
            return Vec::new();
        }
        let layout = Layout::of(self);
        let is_load = layout.as_ref().is_some_and(|layout| layout.is_load);
        let mut keys: Vec<&str> = self.theory.iter().map(|theory| shown_key(theory.key)).collect();
        let (mut others, p99) = if self.is_job() {
            ([OF_OUTPUT, &self.metrics(), &LATENCIES].concat(), END_TO_END[1])
        } else {
            ([&LATENCIES[..], &[THROUGHPUT], &self.metrics()].concat(), "p99_ns")
        };
        let contrasted = self.contrasted();
        if self.has_failures() && !others.contains(&"unavailable_ns") {
            others.push("unavailable_ns");
        }
        others.compact_sort_by_key(|key| !contrasted.contains(key));
        others.retain(|key| !keys.contains(key));
        keys.extend(others);
        keys.retain(|key| self.is_nonzero(key));
        keys.compact_sort_by_key(|key| !self.varies(key));
        let mut figures = Vec::new();
        if let Some(layout) = &layout
            && self.varies(DETECTION_TIME)
            && self.varies(FALSE_POSITIVES)
        {
            figures = self.line_charts(layout, FALSE_POSITIVES, XAxis::Metric(DETECTION_TIME));
        }
        for key in keys {
            let Some(layout) = &layout else {
                figures.push(self.bar_chart(key));
                continue;
            };
            if key == self.throughput() && is_load && self.is_nonzero(p99) {
                figures.extend(self.line_charts(layout, p99, XAxis::Throughput));
            }
            figures.extend(self.line_charts(layout, key, XAxis::Setting));
        }
        figures
    }

    fn caption(&self, spread: &str, shows_throughput: bool) -> String {
        let seeds =
            self.points.iter().map(|point| point.outcomes.verdicts.iter().sum()).max().unwrap_or(0);
        let method = match seeds {
            1 => "One seed per point.".to_owned(),
            _ => {
                format!("Median of {}; {spread} the 5th to 95th percentile.", plural(seeds, "seed"))
            }
        };
        method
            + &if shows_throughput { self.throughput_note() } else { String::new() }
            + &self.overload_note()
    }

    fn bar_chart(&self, key: &str) -> Figure {
        let mut bars = Vec::new();
        for (index, (point, is_overloaded)) in self.points.iter().zip(self.overloaded()).enumerate()
        {
            let spread = point.spreads.get(key);
            let remark = point.expected_violations().or(is_overloaded.then(|| "overloaded".into()));
            bars.push(Bar {
                label: self.describe(point, None)
                    + &remark.map_or_else(String::new, |remark| format!(" ({remark})")),
                value: spread.map_or(f64::NAN, |spread| spread.median),
                range: spread.map(|spread| [spread.p5, spread.p95]),
                color: Pen::nth(if self.points.len() <= MAX_SERIES { index } else { 0 }).color,
            });
        }
        let keys: Vec<&str> = self.varying(None).map(|(_, axis)| axis.key.as_str()).collect();
        let category = if keys.is_empty() { "candidate".to_owned() } else { keys.join(" and ") };
        let quantity = self.quantity(key);
        let title = format!("{} by {category}", quantity.name);
        bars::draw(&category, &bars::axis(quantity, &bars), &bars, Some(SEED_RANGE))
            .titled(&title, &self.caption("lines span", key == self.throughput()))
            .of_metric(key, &self.quantity(key), &self.key_figures)
    }

    /// One chart, or several with the same axes if there are too many lines.
    fn line_charts(&self, layout: &Layout, key: &str, x_axis: XAxis) -> Vec<Figure> {
        let overloaded = self.overloaded();
        let theory = || self.theory_line(layout, key).filter(|_| x_axis == XAxis::Setting);
        let style = if theory().is_some() { Style::Markers } else { Style::LineAndMarkers };
        let point = |&(position, index): &(f64, usize)| {
            let GridPoint { spreads, .. } = &self.points[index];
            let x = match x_axis {
                XAxis::Setting => position,
                XAxis::Throughput => spreads.get(self.throughput())?.median,
                XAxis::Metric(metric) => spreads.get(metric).filter(|x| x.median > 0.0)?.median,
            };
            Some(Point { flagged: overloaded[index], ..spreads.get(key)?.at(Point::new(x, 0.0)) })
        };
        let line = |(index, line): (usize, &Vec<(f64, usize)>)| {
            let name = self.describe(&self.points[line[0].1], Some(layout.axis));
            let name =
                if name.is_empty() && style == Style::Markers { "simulation" } else { &name };
            Series::new(name, Pen::nth(index), style, line.iter().filter_map(point).collect())
        };
        let count = layout.lines.len();
        let chunks = layout.lines.chunks(count.div_ceil(count.div_ceil(MAX_SERIES)));
        let mut charts: Vec<Vec<Series>> =
            chunks.map(|all| all.iter().enumerate().map(line).chain(theory()).collect()).collect();
        charts.retain(|series| series.iter().any(|series| !series.points.is_empty()));
        let all = |values: fn(&[Series]) -> Vec<f64>| -> Vec<f64> {
            charts.iter().flat_map(|series| values(series)).collect()
        };
        let x = match x_axis {
            XAxis::Setting => layout.quantity.clone(),
            XAxis::Throughput => {
                Quantity::new("Achieved throughput", &self.definitions.get(self.throughput()).unit)
            }
            XAxis::Metric(metric) => self.quantity(metric),
        };
        let y = self.quantity(key);
        let title = format!("{} by {}", y.name, x.name.to_lowercase());
        let x = Axis::horizontal(x, &all(xy::x_values));
        let values = all(xy::y_values);
        let has_zero = values.contains(&0.0);
        let may_be_log =
            matches!(x_axis, XAxis::Metric(_)) || (key.ends_with("_ns") || x.is_log()) && !has_zero;
        let y = if may_be_log { Axis::auto(y, &values) } else { Axis::from_zero(y, &values) };
        let caption = self.caption(
            if style == Style::Markers { "bars span" } else { "shading spans" },
            key == self.throughput() || x_axis == XAxis::Throughput,
        ) + if y.is_log() && has_zero {
            " Zero is drawn at the bottom of the axis."
        } else {
            ""
        };
        let flag = if self.has_operations() { "overloaded" } else { "" };
        let figure = |(number, series): (u32, &Vec<Series>)| {
            let title = match charts.len() {
                1 => title.clone(),
                count => format!("{title} ({number} of {count})"),
            };
            Plot { x: &x, y: &y, series, flag }.draw().titled(&title, &caption).of_metric(
                key,
                &self.quantity(key),
                &self.key_figures,
            )
        };
        (1..).zip(&charts).map(figure).collect()
    }

    fn theory_line(&self, layout: &Layout, key: &str) -> Option<Series> {
        let theory = self.theory.iter().find(|theory| shown_key(theory.key) == key)?;
        let line = layout.lines.first()?;
        let (from, to) = (line.first()?.0, line.last()?.0);
        let point = |step: u32| {
            let x = from + (to - from) * f64::from(step) / f64::from(THEORY_STEPS);
            Some(Point::new(x, (theory.of)(x).filter(|y| y.is_finite() && *y > 0.0)?))
        };
        let points = (0..=THEORY_STEPS).filter_map(point).collect();
        Some(Series::new("theory", Pen::THIN, Style::Line, points))
    }
}
