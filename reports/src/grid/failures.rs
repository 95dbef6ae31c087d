//! The summary of failing and violating points at the top of a page.

use std::collections::BTreeSet;

use maud::{Markup, html};

use super::Grid;
use crate::format::{count, plural};
use crate::html::outcomes::Outcomes;

/// Maximum number of points that are described in full. A further failing point is described only
/// if it violates a property that has not been listed yet.
const MAX_DESCRIBED: usize = 6;

impl Grid<'_> {
    /// For each property that some points violate as expected, lists the points that violate it and
    /// those where it holds.
    pub(crate) fn violating_points(&self) -> Markup {
        let properties: BTreeSet<&str> =
            self.points.iter().flat_map(|point| point.outcomes.expected_violations()).collect();
        html! {
            @for property in properties {
                @let violating = self.list(&|one| one.expected_violations().any(|it| it == property));
                @let holding = self.list(&|one| one.held(property));
                @if !holding.is_empty() {
                    p class="note" {
                        code { (property) } " is violated with " strong { (violating) }
                        ", and holds with " strong { (holding) } "."
                    }
                }
            }
        }
    }

    fn list(&self, includes: &dyn Fn(&Outcomes) -> bool) -> String {
        let points = self.points.iter().filter(|point| includes(&point.outcomes));
        let mut names: Vec<String> = points.map(|point| self.describe(point, None)).collect();
        if let Some(more @ 1..) = names.len().checked_sub(MAX_DESCRIBED) {
            names.truncate(MAX_DESCRIBED);
            names.push(plural(more as u64, "other point"));
        }
        names.join("; ")
    }

    pub(crate) fn failing_points(&self) -> Markup {
        let (mut described, mut others) = (Vec::new(), Vec::new());
        let mut named = BTreeSet::new();
        for point in self.points.iter().filter(|point| point.outcomes.verdicts[1] > 0) {
            if described.len() < MAX_DESCRIBED || !point.violated.is_subset(&named) {
                named.extend(point.violated.iter().copied());
                described.push(point);
            } else {
                others.push(point.label.as_str());
            }
        }
        html! {
            @if !described.is_empty() {
                div class="violation" {
                    @for point in described {
                        p {
                            strong {
                                @if !self.axes.is_empty() { "Point " (point.label) }
                                @if self.varying(None).next().is_some() { ": " }
                                (self.describe(point, None))
                            }
                            " failed in " (count(point.outcomes.verdicts[1]))
                            " of " (plural(point.outcomes.verdicts.iter().sum(), "run"))
                            @for (index, property) in point.violated.iter().enumerate() {
                                (if index == 0 { ", violating " } else { ", " }) code { (property) }
                            }
                        }
                    }
                    @if !others.is_empty() { p { "Other failing points: " (others.join(", ")) } }
                }
            }
        }
    }
}
