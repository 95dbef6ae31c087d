//! Paired differences between two candidates, with confidence intervals.

use maud::{Markup, html};

use crate::chart::axis::Axis;
use crate::chart::bars::{self, Bar};
use crate::chart::table::{Cell, Table};
use crate::chart::{BLUE, Figure, GREY};
use crate::format::{self, Unit, format_value};
use crate::grid::Grid;
use crate::html::parts::scrollable;
use crate::measure::MEASURES;

/// The paired difference in one measure between candidates A and B.
#[derive(Clone, Debug, PartialEq)]
pub struct Difference {
    /// The display name of the measure.
    pub name: String,
    /// The unit of the measure.
    pub unit: Unit,
    /// The number of seeds for which both candidates have a value.
    pub pairs: u64,
    /// The mean of candidate A over the paired seeds.
    pub mean_a: f64,
    /// The mean of candidate B over the paired seeds.
    pub mean_b: f64,
    /// The mean difference, B minus A.
    pub mean: f64,
    /// The 99 % confidence interval of `mean`, or `None` with fewer than two pairs.
    pub interval: Option<Interval>,
    /// Whether the difference is significant, and in which direction.
    pub verdict: Verdict,
}

/// A confidence interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Interval {
    /// The lower bound.
    pub low: f64,
    /// The upper bound.
    pub high: f64,
}

/// The statistical conclusion about a difference between candidates A and B.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The values are equal for every seed.
    Same,
    /// The confidence interval contains zero.
    NotDistinguishable,
    /// B is significantly higher than A.
    Higher,
    /// B is significantly lower than A.
    Lower,
    /// There are too few pairs for a confidence interval.
    TooFew,
}

impl Verdict {
    /// Returns the text that reports show for this verdict.
    pub fn label(self) -> &'static str {
        match self {
            Verdict::Same => "the same in every seed",
            Verdict::NotDistinguishable => "not distinguishable",
            Verdict::Higher => "higher",
            Verdict::Lower => "lower",
            Verdict::TooFew => "too few seeds",
        }
    }
}

impl Difference {
    /// The name under which the measure is defined. Not a stable API.
    #[doc(hidden)]
    pub fn key(&self) -> &str {
        MEASURES.iter().find(|one| one.name == self.name).map_or(&self.name, |one| one.key)
    }

    pub(super) fn is_significant(&self) -> bool {
        matches!(self.verdict, Verdict::Higher | Verdict::Lower)
    }

    /// Returns `difference` as a fraction of A's mean, or `None` if that mean is zero.
    pub fn relative(&self, difference: f64) -> Option<f64> {
        (self.mean_a != 0.0).then(|| difference / self.mean_a.abs())
    }
}

/// Plots the ratios of B to A, omitting the measures that are equal for every seed.
pub(super) fn figure(differences: &[Difference], grid: &Grid<'_>) -> Option<Figure> {
    let leading = grid.leading();
    let bar = |one: &Difference| {
        let interval = one.interval.filter(|_| one.verdict != Verdict::Same)?;
        let ratio = |difference| 1.0 + difference / one.mean_a;
        (one.mean_a > 0.0 && one.mean_b > 0.0).then(|| Bar {
            range: Some([ratio(interval.low), ratio(interval.high)]),
            color: if one.is_significant() { BLUE } else { GREY },
            ..Bar::new(&grid.quantity(one.key()).name, ratio(one.mean))
        })
    };
    let all: Vec<Bar> = differences.iter().filter_map(bar).collect();
    all.first()?;
    let mut caption = "Ratio of the means over the same seeds; lines show the 99\u{a0}% \
                       confidence interval. About one measure in 100 is significant by chance."
        .to_owned();
    let main =
        differences.iter().filter(|one| leading.contains(&one.key()) || one.is_significant());
    let mut bars: Vec<Bar> = main.filter_map(bar).collect();
    if bars.is_empty() {
        bars = all;
    } else if bars.len() < all.len() {
        let (shown, all) = (bars.len(), all.len());
        caption += &format!(" The main and the significant measures are shown: {shown} of {all}.");
    }
    let no_ratio = differences.iter().filter(|one| one.is_significant() && bar(one).is_none());
    let no_ratio: Vec<String> = no_ratio.map(|one| grid.definitions.get(one.key()).label).collect();
    if !no_ratio.is_empty() {
        caption += &format!(" Significant, but zero on one side: {}.", no_ratio.join(", "));
    }
    let ends = bars.iter().flat_map(|bar| bar.range.into_iter().flatten().chain([bar.value]));
    let (mut ends, below_zero): (Vec<f64>, Vec<f64>) = ends.partition(|end| *end > 0.0);
    if !below_zero.is_empty() {
        caption += " An interval that reaches the left edge includes zero.";
        ends.push(ends.iter().copied().fold(1.0, f64::min) / 2.0);
    }
    let mut chart = bars::draw("Measure", &Axis::ratio("B relative to A", &ends), &bars, None);
    chart.table = export(differences, grid);
    chart.legend.add_color("significant", BLUE);
    chart.legend.add_color("not significant", GREY);
    Some(chart.titled("Change from A to B", &caption))
}

/// Every change, in percent and as a ratio.
fn export(differences: &[Difference], grid: &Grid<'_>) -> Table {
    let row = |one: &Difference| {
        let Interval { low, high } = one.interval.filter(|_| one.verdict != Verdict::Same)?;
        let percent = |difference| Some(Cell::Number(100.0 * one.relative(difference)?));
        let ratio = Cell::Number(one.mean_b / one.mean_a);
        let label = Cell::Text(grid.definitions.get(one.key()).label);
        Some(vec![
            if one.name == crate::grid::THROUGHPUT { "ok/s" } else { &one.name }.into(),
            percent(one.mean)?,
            percent(low)?,
            percent(high)?,
            ratio,
            label,
        ])
    };
    let headings = [
        "Measure",
        "Change from A to B (%)",
        "Lower bound (%)",
        "Upper bound (%)",
        "B relative to A (ratio)",
        "Label",
    ];
    Table { rows: differences.iter().filter_map(row).collect(), ..Table::new(&headings) }
}

pub(super) fn table(differences: &[Difference], grid: &Grid<'_>) -> Markup {
    let headings = html! {
        th scope="col" { "Measure" }
        @for name in ["Mean of A", "Mean of B", "B − A", "99 % interval", "Change", "Pairs"] {
            th scope="col" class="number" { (name) }
        }
        th scope="col" { "B is" }
    };
    let rows = html! { @for difference in differences { (row(difference, grid)) } };
    html! {
        @if !differences.is_empty() {
            section id="differences" {
                h2 { "Differences" }
                (scrollable("Differences", &headings, &rows))
            }
        }
    }
}

fn row(one: &Difference, grid: &Grid<'_>) -> Markup {
    let metric = grid.definitions.get(one.key());
    let is_significant = one.is_significant();
    let number = |number: f64| format_value(one.unit, number);
    html! {
        tr {
            th scope="row" title=(format::tooltip(&metric)) { (format::capitalize(&metric.heading())) }
            td class="number" { (number(one.mean_a)) }
            td class="number" { (number(one.mean_b)) }
            td class="number" { (number(one.mean)) }
            td class="number" {
                @match one.interval.filter(|_| one.verdict != Verdict::Same) {
                    Some(Interval { low, high }) => { (number(low)) " … " (number(high)) }
                    None => "–",
                }
            }
            td class="number" { (one.relative(one.mean).map_or("–".to_owned(), format::change)) }
            td class="number" { (one.pairs) }
            td class="short" { @if is_significant { strong { (one.verdict.label()) } } @else { (one.verdict.label()) } }
        }
    }
}
