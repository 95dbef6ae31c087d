//! The page of a matrix run or a comparison.

use maud::{Markup, html};

use super::{Comparison, Failure, Variant, differences, overlay, tables};
use crate::chart::{Figure, section};
use crate::export::{self, ExportedPlot};
use crate::grid::Grid;
use crate::html::outcomes::{Outcomes, failure_card};
use crate::html::parts::commands;
use crate::html::shell;

const MAX_FAILURES: usize = 20;
const MAX_FAILURES_PER_VARIANT: usize = 3;
/// Maximum number of variants whose commands are listed.
const MAX_COMMANDS: usize = 24;

/// Renders a self-contained HTML page. The output is deterministic.
pub fn comparison(comparison: &Comparison) -> String {
    let Comparison { title, scenario, variants, seeds: [first, end], .. } = comparison;
    let grid = comparison.grid();
    let [leading, detailed] = figures(comparison, &grid);
    let mut outcomes = Outcomes::default();
    grid.points.iter().for_each(|point| outcomes.add(&point.outcomes));
    let mut protocols: Vec<&str> = Vec::new();
    for variant in variants {
        if !protocols.contains(&variant.protocol.as_str()) {
            protocols.push(&variant.protocol);
        }
    }
    let (protocols, points) = (protocols.join(", "), variants.len().to_string());
    let seeds = format!("{first} to {}", end.saturating_sub(1));
    let mut facts: Vec<(&str, &str)> = match grid.axes {
        [] => variants.iter().map(|one| (&*one.label, &*one.name)).collect(),
        _ => vec![("scenario", scenario), ("points", &points)],
    };
    facts.extend([("protocol", &*protocols), ("seeds", &*seeds)]);
    let cards: Vec<Markup> = variants.iter().flat_map(failure_cards).take(MAX_FAILURES).collect();
    let body = html! {
        main {
            (outcomes.header(title, &facts, &comparison.answer_from(&grid)))
            (grid.failing_points())
            (grid.violating_points())
            @for warning in &comparison.warnings { p class="note" { (warning) } }
            (section("along", &leading))
            (outcomes.failures(&cards, &html! {}))
            (grid.table())
            @for note in &comparison.notes { p class="nothing" { (note) } }
            (differences::table(&comparison.differences, &grid))
            (outcomes.evidence_table())
            (section("details", &detailed))
            (tables::metrics(&grid))
            (footer(comparison))
        }
    };
    shell(&format!("{title} · {scenario}"), &comparison.version, "", &body)
}

/// Exports the plots of the page.
pub fn plots(comparison: &Comparison) -> Vec<ExportedPlot> {
    let all: Vec<Figure> = figures(comparison, &comparison.grid()).into_iter().flatten().collect();
    export::all(&all, &comparison.title)
}

/// The charts above the tables, and those below them.
fn figures(comparison: &Comparison, grid: &Grid<'_>) -> [Vec<Figure>; 2] {
    let (summary, mut overlays) = (grid.figures(), overlay::figures(comparison, grid));
    if !comparison.axes.is_empty() && !summary.is_empty() {
        return [summary, overlays];
    }
    overlays.splice(..0, differences::figure(&comparison.differences, grid));
    if overlays.is_empty() { [summary, overlays] } else { [overlays, summary] }
}

fn failure_cards(variant: &Variant) -> impl Iterator<Item = Markup> {
    let runs = variant.failures.iter().take(MAX_FAILURES_PER_VARIANT);
    runs.map(|run| {
        failure_card(
            &Failure { what: variant.labelled(&run.what), ..run.clone() },
            &variant.name,
            "",
        )
    })
}

fn footer(comparison: &Comparison) -> Markup {
    let variants = comparison.variants.iter().take(MAX_COMMANDS);
    let lines: Vec<(&str, &str)> = variants.map(|one| (&*one.label, &*one.reproduce)).collect();
    html! {
        footer {
            h2 { "Reproduce" }
            (commands(&[("all runs", &comparison.command)]))
            p { "For the full report of a single run (version " (comparison.version) "):" }
            (commands(&lines))
            @if comparison.variants.len() > MAX_COMMANDS {
                p class="nothing" { "The points continue up to " (comparison.variants.len()) "." }
            }
        }
    }
}
