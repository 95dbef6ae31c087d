//! Draws a non-linearizable history. Each client has a lane, and each operation is a bar from its
//! invocation to its response. Numbered points show the longest valid partial linearization, and
//! the operation that cannot be linearized is highlighted.

mod layout;
mod page;

use maud::{Markup, html};
use rehearsal_sim::check::Explanation;

use crate::format::{fit, px};
use layout::{BAR, Bar, LEFT, Layout, RIGHT, ROW, TOP, WIDTH};

pub use page::{CheckedHistory, SummaryTile, page};
use rehearsal_core::sort::CompactSort;

/// Maximum number of time labels below the diagram.
const MAX_TICKS: usize = 10;
/// The font size.
const FONT: f64 = 12.5;

/// The time and client labels for an [`Explanation`], with one entry for each operation in its
/// timeline.
#[derive(Clone, Debug, Default)]
pub struct Labels {
    /// The labels of each operation's invocation and, if it completed, its response.
    pub moments: Vec<(String, Option<String>)>,
    /// The name of each operation's client.
    pub clients: Vec<String>,
}

impl Labels {
    /// Returns the labels for a simulated run, with names such as `client2` and simulated times.
    pub(crate) fn plain(explanation: &Explanation) -> Labels {
        let instant = crate::format::instant;
        let bars = &explanation.bars;
        let moments = bars.iter().map(|bar| (instant(bar.called_ns), bar.ended_ns.map(instant)));
        let clients = bars.iter().map(|bar| format!("client{}", bar.client));
        Labels { moments: moments.collect(), clients: clients.collect() }
    }
}

/// Renders the diagram and a table of the partial linearization. Renders nothing if the explanation
/// has no timeline.
pub(crate) fn draw(explanation: &Explanation, labels: &Labels) -> Markup {
    if explanation.bars.is_empty() {
        return html! {};
    }
    let layout = Layout::new(explanation, labels);
    html! {
        figure class="order" {
            (diagram(&layout))
            figcaption {
                "Events are in time order, but not to scale. "
                @if layout.has_places() {
                    "The numbered points are the longest valid partial linearization. "
                }
                "The operation marked ✗ violates the checked property."
                @if !explanation.expected.is_empty() { " Expected: " (expected(explanation)) }
                @if layout.has_open() {
                    " Operations that fade out have an unknown outcome."
                }
            }
        }
        (steps(explanation, labels))
    }
}

/// Returns the expected result, with exactly one final full stop.
fn expected(explanation: &Explanation) -> String {
    let text = explanation.expected.trim().trim_end_matches('.');
    format!("{text}.")
}

fn diagram(layout: &Layout) -> Markup {
    let height = layout.height();
    let label = "Operations over time, with the longest valid partial linearization";
    html! {
        svg class="chart order" viewBox=(format!("0 0 {} {}", px(WIDTH), px(height)))
            role="img" aria-label=(label) {
            defs {
                linearGradient id="order-fade" {
                    stop class="fade-from" offset="0" {}
                    stop class="fade-from" offset="0.25" {}
                    stop class="fade-to" offset="1" {}
                }
            }
            @for lane in &layout.lanes {
                @if lane.is_odd {
                    rect class="lane" x="0" y=(px(lane.top)) width=(px(WIDTH)) height=(px(lane.height)) {}
                }
                @let name = fit(&lane.client, LEFT - 18.0, FONT).unwrap_or_default();
                text class="node-name" x="8" y=(px(lane.top + ROW / 2.0 + 4.0)) { (name) }
            }
            @for (at, label) in ticks(layout) {
                line class="tick" x1=(px(at)) x2=(px(at)) y1=(px(TOP)) y2=(px(height - 22.0)) {}
                @let anchor = if at > WIDTH - RIGHT - 60.0 { "end" } else { "middle" };
                text class="moment" x=(px(at)) y=(px(height - 8.0)) text-anchor=(anchor) { (label) }
            }
            @for bar in &layout.bars { (operation(bar)) }
            @let line = layout.line();
            @if line.len() > 1 {
                @let points: Vec<String> =
                    line.iter().map(|(x, y, _)| format!("{},{}", px(*x), px(*y))).collect();
                polyline class="way" points=(points.join(" ")) {}
            }
            @for bar in &layout.bars { (operation_label(bar)) }
            @for (x, y, place) in &line {
                g class="place" {
                    circle cx=(px(*x)) cy=(px(*y)) r=(if *place > 99 { "11" } else { "9" }) {}
                    text x=(px(*x)) y=(px(*y + 4.0)) text-anchor="middle" { (place) }
                }
            }
        }
    }
}

fn class(bar: &Bar) -> &'static str {
    match (bar.is_blamed, bar.place) {
        (true, _) => " blamed",
        (false, None) => " unplaced",
        (false, Some(_)) => "",
    }
}

/// Draws an operation's label above its bar.
fn operation_label(bar: &Bar) -> Markup {
    let (text_at, anchor) = if bar.is_text_at_end { (bar.to, "end") } else { (bar.from, "start") };
    html! {
        text class=(format!("halo name{}", class(bar))) x=(px(text_at)) y=(px(bar.top - 6.0)) text-anchor=(anchor) {
            @if bar.is_blamed { "✗ " }
            (bar.text)
        }
    }
}

/// Draws an operation's bar.
fn operation(bar: &Bar) -> Markup {
    html! {
        g class=(format!("bar{}{}", class(bar), if bar.is_open { " open" } else { "" })) {
            title { (bar.title) }
            rect x=(px(bar.from)) y=(px(bar.top)) width=(px(bar.to - bar.from)) height=(px(BAR)) rx="4" {}
            line class="edge" x1=(px(bar.from)) x2=(px(bar.from)) y1=(px(bar.top - 2.0)) y2=(px(bar.top + BAR + 2.0)) {}
            @if !bar.is_open {
                line class="edge" x1=(px(bar.to)) x2=(px(bar.to)) y1=(px(bar.top - 2.0)) y2=(px(bar.top + BAR + 2.0)) {}
            }
        }
    }
}

/// Selects evenly spaced timestamps, few enough that their labels fit.
fn ticks(layout: &Layout) -> Vec<(f64, String)> {
    let step = layout.instants.len().div_ceil(MAX_TICKS).max(1);
    let all = layout.instants.iter().enumerate();
    all.filter(|(number, _)| number % step == 0).map(|(_, instant)| instant.clone()).collect()
}

/// Renders the partial linearization as a table, with the object's state after each operation.
fn steps(explanation: &Explanation, labels: &Labels) -> Markup {
    let mut placed: Vec<_> = explanation.bars.iter().enumerate().collect();
    placed.retain(|(_, bar)| bar.place.is_some());
    placed.compact_sort_by_key(|(_, bar)| bar.place);
    let blamed = explanation.bars.iter().enumerate().find(|(_, bar)| bar.is_blamed);
    let client = |index: usize| labels.clients.get(index).map_or("", String::as_str);
    html! {
        @if !placed.is_empty() {
            table class="steps" {
                thead {
                    tr {
                        th scope="col" { "" } th scope="col" { "operation" } th scope="col" { "client" }
                        th scope="col" { "resulting state" }
                    }
                }
                tbody {
                    @for (index, bar) in placed {
                        tr {
                            td class="number" { (bar.place.unwrap_or_default()) }
                            td { (bar.text) } td { (client(index)) }
                            td { (bar.state_after.as_deref().unwrap_or("")) }
                        }
                    }
                    @if let Some((index, bar)) = blamed.filter(|(_, bar)| bar.place.is_none()) {
                        tr class="broken" {
                            td class="number" { "✗" }
                            td { (bar.text) } td { (client(index)) }
                            td { "cannot be linearized" }
                        }
                    }
                }
            }
        }
    }
}

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{CheckedHistory as Checked, Labels as Words, SummaryTile as Fact};
