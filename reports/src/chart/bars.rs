//! Horizontal bar charts, which have room for long category names.

use maud::html;

use super::axis::Axis;
use super::canvas::{Area, Canvas, layer};
use super::legend::Legend;
use super::table::Table;
use super::{BLUE, Chart, Color, FONT, INK, Pen, Quantity, WIDTH, X0, paragraph, text};
use crate::format::{text_width, wrap};

const TOP: f64 = 6.0;
/// Longer labels are wrapped.
const MAX_LABEL_WIDTH: f64 = 320.0;

#[derive(Debug)]
pub(crate) struct Bar {
    pub(crate) label: String,
    pub(crate) value: f64,
    /// The ends of the error bar.
    pub(crate) range: Option<[f64; 2]>,
    pub(crate) color: Color,
}

impl Bar {
    pub(crate) fn new(label: &str, value: f64) -> Bar {
        Bar { label: label.to_owned(), value, range: None, color: BLUE }
    }
}

/// An axis that covers the bars.
pub(crate) fn axis(quantity: Quantity, bars: &[Bar]) -> Axis {
    let values = bars.iter().flat_map(|bar| bar.range.into_iter().flatten().chain([bar.value]));
    Axis::from_zero(quantity, &values.collect::<Vec<_>>())
}

/// Draws a bar chart. `category` is the CSV heading of the labels, and `range` has the headings of
/// the error bars' two ends.
pub(crate) fn draw(category: &str, axis: &Axis, bars: &[Bar], range: Option<[&str; 2]>) -> Chart {
    let widest = bars.iter().map(|bar| text_width(&bar.label, FONT)).fold(0.0, f64::max);
    let (left, right) = ((widest.min(MAX_LABEL_WIDTH) + 16.0).max(X0), WIDTH - 96.0);
    let pitch = (280.0 / bars.len() as f64).clamp(20.0, 56.0);
    let label_height =
        |bar: &Bar| wrap(&bar.label, MAX_LABEL_WIDTH, FONT).len() as f64 * FONT * 1.3;
    let row_height = |bar: &Bar| pitch.max(label_height(bar) + 4.0);
    let total: f64 = bars.iter().map(row_height).sum();
    let area = Area { left, right, top: TOP, bottom: TOP + total };
    let canvas = Canvas { x: axis, y: &Axis::bare(total), area };
    let (mut shapes, mut labels, mut top) = (Vec::new(), Vec::new(), TOP);
    let origin = axis.origin();
    for bar in bars {
        let middle = top + row_height(bar) / 2.0;
        let (y, half) = (area.bottom - middle, pitch * 0.32);
        if !bar.value.is_nan() {
            shapes.push(canvas.bar([(origin, y - half), (bar.value, y + half)], 0.0, bar.color));
        }
        if let Some([low, high]) = bar.range {
            shapes.push(canvas.line(&[(low, y), (high, y)], Pen::solid(INK, 2.0)));
        }
        let mut label_top = middle - label_height(bar) / 2.0;
        labels.push(html! {
            (paragraph(left - 10.0, &mut label_top, MAX_LABEL_WIDTH, FONT, "end", &bar.label))
            (text((right + 10.0, middle + 5.0), FONT, "start", &axis.format(bar.value)))
        });
        top += row_height(bar);
    }
    shapes.push(canvas.line(&[(origin, 0.0), (origin, total)], Pen::THIN));
    let (axes, height) = canvas.axes();
    let shapes = layer(&html! { @for shape in shapes { (shape) } });
    let body = html! { (axes) (shapes) @for label in labels { (label) } };
    Chart { body, height, legend: Legend::default(), table: table(category, axis, bars, range) }
}

fn table(category: &str, axis: &Axis, bars: &[Bar], range: Option<[&str; 2]>) -> Table {
    let quantity = &axis.quantity;
    let mut table = Table::new(&[category, &quantity.heading()]);
    table.headings.extend(range.iter().flatten().map(|name| quantity.heading_for(name)));
    for bar in bars {
        let mut cells = vec![bar.label.as_str().into(), quantity.cell(bar.value)];
        if range.is_some() {
            cells.extend(bar.range.unwrap_or([f64::NAN; 2]).map(|end| quantity.cell(end)));
        }
        table.rows.push(cells);
    }
    table
}
