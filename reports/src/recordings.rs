//! The page of `validate recordings`: real and simulated measurements side by side. Not a stable
//! API.

use maud::{Markup, html};
use rehearsal_sim::record::RunVerdict;

use crate::chart::bars::{self, Bar};
use crate::chart::{BLUE, Figure, Quantity, VERMILION, section};
use crate::html::parts::{Headline, scrollable};
use crate::html::shell;

/// One metric of one scenario.
#[derive(Clone, Debug)]
pub struct Pair {
    /// The product and its version.
    pub product: String,
    /// The scenario's title.
    pub title: String,
    /// The metric's name.
    pub metric: String,
    /// Whether the values are nanoseconds.
    pub is_time: bool,
    /// The minimum, median and maximum of the real runs, and those of the simulated ones.
    pub values: [Option<[f64; 3]>; 2],
    /// The table's cells: real, simulated and result.
    pub cells: [String; 3],
}

/// Renders a self-contained page with a chart for each metric, and a table.
pub fn page(pairs: &[Pair], verdict: RunVerdict, summary: &str, version: &str) -> String {
    let title = "The simulation beside real clusters";
    let mut metrics: Vec<&Pair> = Vec::new();
    for is_time in [true, false] {
        for pair in pairs.iter().filter(|pair| pair.is_time == is_time) {
            if metrics.iter().all(|known| known.metric != pair.metric) {
                metrics.push(pair);
            }
        }
    }
    let figures: Vec<Figure> = metrics.iter().filter_map(|first| chart(first, pairs)).collect();
    let headline = Headline { title, facts: &[], verdict, detail: "", has_warnings: false };
    let body = html! {
        main {
            header { (headline.draw()) p { (summary) } }
            (section("charts", &figures))
            section id="figures" { h2 { "All figures" } (table(pairs)) }
        }
    };
    shell(title, version, "", &body)
}

/// Plots the metric of `first` for every scenario in which its real or simulated value is positive.
fn chart(first: &Pair, pairs: &[Pair]) -> Option<Figure> {
    let is_shown = |pair: &&Pair| {
        pair.metric == first.metric && pair.values.iter().flatten().any(|[.., max]| *max > 0.0)
    };
    let mut all = Vec::new();
    for pair in pairs.iter().filter(is_shown) {
        let real = format!("{} ({})", pair.title, pair.product);
        for (values, (label, color)) in
            pair.values.iter().zip([(&*real, VERMILION), ("simulated", BLUE)])
        {
            let Some([min, median, max]) = *values else { continue };
            all.push(Bar { range: Some([min, max]), color, ..Bar::new(label, median) });
        }
    }
    all.first()?;
    let quantity =
        if first.is_time { Quantity::duration("Time") } else { Quantity::new("Count", "") };
    let chart = bars::draw("Scenario", &bars::axis(quantity, &all), &all, Some(["min", "max"]));
    let caption = "Orange is the real product, and blue the simulation. Bars are medians and lines are \
        ranges. Scenarios in which both are zero are omitted.";
    Some(chart.titled(&first.metric, caption))
}

fn table(pairs: &[Pair]) -> Markup {
    let names = ["Scenario", "Product", "Metric", "Real", "Simulated", "Result"];
    let rows = html! {
        @for pair in pairs {
            tr {
                @for cell in [&pair.title, &pair.product, &pair.metric].into_iter().chain(&pair.cells) {
                    td { (cell) }
                }
            }
        }
    };
    scrollable("All figures", &html! { @for name in names { th { (name) } } }, &rows)
}
