//! A small bar chart that compares one measurement across runs.

use maud::{Markup, html};

use super::{Measurement, thumbnail_svg};
use crate::chart::axis::real;
use crate::format::{fit, px, text_width};

const WIDTH: u32 = 480;
const ROW: f64 = 25.0;
const FONT: f64 = 13.0;
/// Maximum number of bars that are legible in a small chart.
const MAX_BARS: usize = 12;
/// Maximum width of a label.
const MAX_LABEL_WIDTH: f64 = 270.0;

/// Renders the chart as SVG. Returns `None` if there are no values, or too many.
pub(super) fn draw(number: &Measurement) -> Option<String> {
    let values = &number.values;
    if values.is_empty() || values.len() > MAX_BARS {
        return None;
    }
    let widest = values.iter().map(|value| text_width(&value.of, FONT)).fold(0.0, f64::max);
    let left = widest.min(MAX_LABEL_WIDTH) + 10.0;
    let room = f64::from(WIDTH) - left - 78.0;
    let mut y = 24.0;
    let mut rows = Vec::new();
    for (value, share) in values.iter().zip(shares(number)) {
        let length = value.number.map_or(0.0, |_| (room * share).max(1.5));
        rows.push(html! {
            text class="of" x=(px(left - 8.0)) y=(px(y + 15.0)) text-anchor="end" {
                (fit(&value.of, MAX_LABEL_WIDTH, FONT).unwrap_or_default())
            }
            rect class="bar" x=(px(left)) y=(px(y + 3.0)) width=(px(length)) height=(px(ROW - 9.0))
                rx="2" {}
            text class="value" x=(px(left + length + 6.0)) y=(px(y + 15.0)) { (value.format()) }
        });
        y += ROW;
    }
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "at most 12 rows")]
    let height = y as u32 + 4;
    let content: Markup = html! {
        text class="what" x="4" y="15" { (number.name) }
        @for row in rows { (row) }
    };
    Some(thumbnail_svg(WIDTH, height, &number.name, &content))
}

/// Renders the bars under the name of their measurement, for the table of contents.
pub(super) fn thumbnail(number: &Measurement) -> Option<String> {
    if number.values.is_empty() {
        return None;
    }
    let row = 62.0 / real(number.values.len() as u64);
    let content = html! {
        text class="measure" x="6" y="16" { (fit(&number.name, 108.0, 11.0).unwrap_or_default()) }
        @for (index, share) in (0..).zip(shares(number)) {
            rect class="bar" x="10" y=(px(22.0 + row * (real(index) + 0.2))) rx="1"
                width=(px((100.0 * share).max(1.0))) height=(px(row * 0.6)) {}
        }
    };
    Some(thumbnail_svg(120, 90, &number.name, &content))
}

/// Each value as a fraction of the largest.
fn shares(number: &Measurement) -> impl Iterator<Item = f64> {
    let values = number.values.iter().map(|value| value.number.unwrap_or(0.0).max(0.0));
    let largest = values.clone().fold(f64::MIN_POSITIVE, f64::max);
    values.map(move |value| value / largest)
}
