//! The table with one row for each point.

use maud::{Markup, html};
use rehearsal_sim::metrics::{NO_DATA, places};

use super::{Grid, GridPoint, OF_OUTPUT, THROUGHPUT};
use crate::html::parts::scrollable;
use crate::measure::Spread;

const MEASURES: [&str; 8] =
    [THROUGHPUT, "p50_ns", "mean_ns", "p99_ns", "p999_ns", "unavailable_ns", "failed", "unknown"];
/// Maximum length, in characters, of a setting that is kept on one line.
const MAX_UNWRAPPED: usize = 20;

impl Grid<'_> {
    pub(crate) fn table(&self) -> Markup {
        let mut keys = if self.is_job() {
            [OF_OUTPUT, &["p99_ns", "failed"]].concat()
        } else {
            MEASURES.to_vec()
        };
        // The table of differences has the metrics of two candidates.
        if !self.axes.is_empty() || !self.has(self.throughput()) {
            keys.extend(self.metrics());
        }
        keys.retain(|key| self.is_nonzero(key) && places::place_of(key).is_none());
        let title = if self.axes.is_empty() { "Candidates" } else { "Points" };
        let head = html! {
            (self.identity_headings())
            th scope="col" { "Runs" }
            @for key in &keys { th scope="col" class="number" { (self.quantity(key).label()) } }
        };
        let rows = html! {
            @for (point, is_overloaded) in self.points.iter().zip(self.overloaded()) {
                tr {
                    (self.identity(point))
                    (verdicts(point, is_overloaded))
                    @for key in &keys { td class="number" { (self.cell(point, key)) } }
                }
            }
        };
        html! {
            section id="variants" {
                h2 { (title) }
                (scrollable(title, &head, &rows))
                p class="nothing" {
                    "Medians over seeds, with the 5th to 95th percentile below."
                    (self.throughput_note()) (self.overload_note())
                }
            }
            (self.place_table())
        }
    }

    pub(super) fn identity_headings(&self) -> Markup {
        html! {
            th scope="col" {}
            @if self.axes.is_empty() { th scope="col" { "Candidate" } }
            @for axis in self.axes {
                th scope="col" { @for part in axis.key.split_inclusive(['.', ',']) { (part) wbr; } }
            }
        }
    }

    pub(super) fn identity(&self, point: &GridPoint<'_>) -> Markup {
        html! {
            th scope="row" {
                @if let Some(link) = point.link { a href=(link) { (point.label) } }
                @else { (point.label) }
            }
            @if self.axes.is_empty() { td class="candidate" { (point.name) } }
            @for (axis, index) in self.axes.iter().zip(point.values) {
                @let value = &axis.values[*index];
                @let is_short = value.chars().count() <= MAX_UNWRAPPED;
                td class=(if is_short { "short" } else { "candidate" }) { (value) }
            }
        }
    }

    pub(super) fn cell(&self, point: &GridPoint<'_>, key: &str) -> Markup {
        let Some(&Spread { p5, median, p95 }) = point.spreads.get(key) else {
            return html! { (NO_DATA) };
        };
        let quantity = self.quantity(key);
        let [low, median, high] = [p5, median, p95].map(|value| quantity.format(value));
        html! { (median) @if low != high { span class="reach" { (range(&low, &high)) } } }
    }
}

fn verdicts(point: &GridPoint<'_>, is_overloaded: bool) -> Markup {
    let [passed, failed, inconclusive] = point.outcomes.verdicts;
    let class = match (failed, inconclusive) {
        (0, 0) => "pass",
        (0, _) => "inconclusive",
        _ => "fail",
    };
    html! {
        td class=(format!("verdict {class}")) {
            @if passed > 0 { span { "✓ " (passed) " passed" } }
            @if failed > 0 { span { "✗ " (failed) " failed" } }
            @if inconclusive > 0 { span { "? " (inconclusive) " inconclusive" } }
            @if let Some(violations) = point.expected_violations() { span { strong { (violations) } } }
            @if is_overloaded { strong { "overloaded" } }
        }
    }
}

/// Formats a range, writing a shared unit only once: `85.8–263 ms`.
fn range(from: &str, to: &str) -> String {
    let unit = to.find(char::is_alphabetic).map_or("", |at| &to[at..]);
    format!("{}–{to}", from.strip_suffix(&format!("\u{a0}{unit}")).unwrap_or(from))
}

#[cfg(test)]
mod tests {
    use super::range;

    #[test]
    fn a_common_unit_appears_once() {
        assert_eq!(range("85.8\u{a0}ms", "263\u{a0}ms"), "85.8–263\u{a0}ms");
        assert_eq!(range("85.8\u{a0}ms", "1.2\u{a0}s"), "85.8\u{a0}ms–1.2\u{a0}s");
        assert_eq!(range("156", "176"), "156–176");
    }
}
