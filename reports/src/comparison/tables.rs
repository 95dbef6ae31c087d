//! The table of all metrics, with a column for each variant.

use std::collections::BTreeSet;

use maud::{Markup, html};
use rehearsal_sim::metrics::{MetricDefinitions, NO_DATA};

use crate::format::{capitalize, scaled, tooltip};
use crate::grid::Grid;
use crate::html::parts::scrollable;

/// The table is omitted if there are more variants than this.
const MAX_COLUMNS: usize = 8;

pub(super) fn metrics(grid: &Grid<'_>) -> Markup {
    let variants = &grid.points;
    let mut names = BTreeSet::<&str>::new();
    names.extend(variants.iter().flat_map(|one| one.spreads.keys()));
    names.retain(|name| {
        grid.is_nonzero(name) && MetricDefinitions::measures().all(|one| one != *name)
    });
    if names.is_empty() || variants.len() > MAX_COLUMNS {
        return html! {};
    }
    let headings = html! {
        th scope="col" { "Median over seeds" }
        @for variant in variants {
            th scope="col" class="number" { @if !grid.axes.is_empty() { "Point " } (variant.label) }
        }
    };
    let rows = html! {
        @for name in names {
            @let metric = grid.definitions.get(name);
            tr {
                th scope="row" title=(tooltip(&metric)) { (capitalize(&metric.label)) }
                @for variant in variants {
                    @let median = variant.spreads.get(name).map(|all| scaled(&metric, all.median));
                    td class="number" { (median.as_deref().unwrap_or(NO_DATA)) }
                }
            }
        }
    };
    html! { section id="metrics" { h2 { "Metrics" } (scrollable("Metrics", &headings, &rows)) } }
}
