//! The table of latency by the place of the client.

use std::collections::BTreeSet;

use maud::{Markup, html};
use rehearsal_sim::metrics::places::{CALLS, P50, P99};

use super::Grid;
use crate::html::parts::scrollable;

const TITLE: &str = "Latency by client location";

impl Grid<'_> {
    pub(super) fn place_table(&self) -> Markup {
        let keys = self.points.iter().flat_map(|point| point.spreads.keys());
        let places: BTreeSet<&str> = keys
            .filter_map(|key| key.strip_prefix(CALLS).filter(|_| self.is_nonzero(key)))
            .collect();
        let keys =
            [P50, P99].map(|prefix| places.iter().map(move |place| [prefix, place].concat()));
        let keys: Vec<String> = keys.into_iter().flatten().collect();
        let head = html! {
            (self.identity_headings())
            @for key in &keys { th scope="col" class="number" { (self.quantity(key).label()) } }
        };
        let rows = html! {
            @for point in &self.points {
                tr {
                    (self.identity(point))
                    @for key in &keys { td class="number" { (self.cell(point, key)) } }
                }
            }
        };
        html! {
            @if places.len() > 1 { section id="places" { h2 { (TITLE) } (scrollable(TITLE, &head, &rows)) } }
        }
    }
}
