//! Time plots with one lane for each node, operator or task.

use maud::{Markup, html};

use super::axis::{Axis, real};
use super::canvas::{self, Area, Canvas};
use super::legend::Legend;
use super::table::Table;
use super::timeline::Timeline;
use super::{Chart, Pen, Quantity, SMALL, X0, X1, paragraph, text};
use crate::format::{px, text_width};

const NO_DATA: &str = "no data";

/// The height of each of `count` lanes.
pub(crate) fn height(count: usize) -> f64 {
    match count {
        0..=10 => 32.0,
        11..=24 => 26.0,
        _ => 14.0,
    }
}

/// Stacks named lanes. The content of each is drawn between 0 and `height`.
pub(crate) fn stack(
    timeline: &Timeline<'_>,
    lanes: &[(&str, Markup)],
    height: f64,
    legend: Legend,
    table: Table,
) -> Chart {
    let names_fit = lanes.iter().all(|(name, _)| text_width(name, SMALL) <= X0);
    let top = timeline.area(0.0).top;
    let mut y = top;
    let mut lane = |name: &str, content: &Markup| {
        let drawn = html! {
            @if names_fit {
                (text((X0 - 8.0, y + height - 4.0), SMALL, "end", name))
            } @else {
                (paragraph(X0 + 3.0, &mut y, X1 - X0, SMALL, "start", name))
            }
            g transform=(format!("translate(0 {})", px(y))) { (content) }
        };
        y += height;
        drawn
    };
    let content = html! { @for (name, content) in lanes { (lane(name, content)) } };
    timeline.frame(&Axis::bare(1.0), timeline.area(y - top + 4.0), &content, legend, table)
}

/// A lane of stacked areas.
pub(crate) struct AreaLane<'a> {
    pub(crate) name: &'a str,
    /// A value per time bucket for each layer, from the bottom up. NaN means no data, and in the
    /// last bucket it lasts to the end.
    pub(crate) layers: Vec<Vec<f64>>,
}

impl AreaLane<'_> {
    /// The sum of the lowest `count` layers.
    fn sums(&self, count: usize) -> Vec<f64> {
        let buckets = self.layers.iter().map(Vec::len).max().unwrap_or(0);
        let sum = |at| self.layers[..count].iter().filter_map(|layer| layer.get(at)).sum();
        (0..buckets).map(|at: usize| sum(at)).collect()
    }

    fn peak(&self) -> f64 {
        self.sums(self.layers.len()).into_iter().fold(0.0, f64::max)
    }
}

/// Area lanes on a common scale, each labelled with its peak. `None` if all values are zero.
pub(crate) fn areas(
    timeline: &Timeline<'_>,
    bucket_ns: u64,
    layers: &[Quantity],
    lanes: &[AreaLane<'_>],
) -> Option<Chart> {
    let max = lanes.iter().map(AreaLane::peak).reduce(f64::max).filter(|max| *max > 0.0)?;
    // Scale to at least one task, so that a mean of 0.01 blocked tasks does not fill the lane.
    let max = if layers[0].unit == "tasks" { max.max(1.0) } else { max };
    let (height, time) = (height(lanes.len()), Quantity::time());
    let area = Area { left: X0, right: X1, top: 4.0, bottom: height };
    let canvas = Canvas { x: &timeline.axis, y: &Axis::bare(max), area };
    let start = |bucket: usize| real(bucket_ns.saturating_mul(bucket as u64));
    let steps = |values: Vec<f64>| -> Vec<(f64, f64)> {
        let step = |(bucket, value)| [(start(bucket), value), (start(bucket + 1), value)];
        values.into_iter().map(|value| value.max(0.0)).enumerate().flat_map(step).collect()
    };
    let (mut legend, mut table) = (Legend::default(), Table::new(&["Series", &time.heading()]));
    for (index, layer) in layers.iter().enumerate() {
        legend.add_color(&layer.label(), Pen::nth(index).color);
        table.headings.push(layer.heading());
    }
    let (mut drawn, mut has_gaps) = (Vec::new(), false);
    for lane in lanes {
        let sums = lane.sums(layers.len());
        for bucket in 0..sums.len() - usize::from(sums.last().is_some_and(|last| last.is_nan())) {
            let mut row = vec![lane.name.into(), time.cell(start(bucket))];
            let values = lane.layers.iter().map(|layer| layer.get(bucket).copied().unwrap_or(0.0));
            row.extend(values.zip(layers).map(|(value, layer)| layer.cell(value)));
            table.rows.push(row);
        }
        let peak = format!("max {}", layers[0].format(lane.peak()));
        let shapes = html! {
            (canvas.line(&[(0.0, 0.0), (timeline.axis.hi, 0.0)], Pen::solid(super::GREY, 0.5)))
            @for index in (0..layers.len()).rev() {
                (canvas.area_under(&steps(lane.sums(index + 1)), Pen::nth(index).color))
            }
        };
        let (mut gaps, mut at) = (Vec::new(), 0);
        for run in sums.chunk_by(|a, b| a.is_nan() == b.is_nan()) {
            let x = |at: usize| {
                if at == sums.len() { X1 } else { timeline.x(bucket_ns.saturating_mul(at as u64)) }
            };
            gaps.extend(run[0].is_nan().then(|| [x(at), x(at + run.len())]));
            at += run.len();
        }
        has_gaps |= !gaps.is_empty();
        let content = html! {
            @for gap in gaps { (super::bar(gap, height / 2.0 + 2.0, height - 4.0, super::GRID, NO_DATA)) }
            (canvas::layer(&shapes))
            (text((X1 + 4.0, height - 4.0), SMALL - 0.5, "start", &peak))
        };
        drawn.push((lane.name, content));
    }
    if has_gaps {
        legend.add_color(NO_DATA, super::GRID);
    }
    Some(stack(timeline, &drawn, height, legend, table))
}
