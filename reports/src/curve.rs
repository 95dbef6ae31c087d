//! The page of `rehearsal curve`: latency against achieved throughput. Not a stable API.

use maud::{Markup, html};
use rehearsal_sim::record::RunVerdict;

use crate::chart::axis::Axis;
use crate::chart::xy::{self, Plot, Point, Series, Style};
use crate::chart::{Figure, MAX_SERIES, Pen, Quantity, section};
use crate::export::{self, ExportedPlot};
use crate::format::{Unit, format_value, plural, rate};
use crate::html::parts::{Headline, commands, scrollable};
use crate::html::shell;
use crate::measure::Spread;

/// The measurements at one load.
#[derive(Debug)]
pub struct Row {
    /// The offered load per second.
    pub offered: f64,
    /// The achieved throughput per second.
    pub throughput: f64,
    /// The p50 and p99 latency over the seeds, in nanoseconds.
    pub latency: [Option<Spread>; 2],
    /// Whether the load was not sustained.
    pub is_overloaded: bool,
}

/// One curve.
#[derive(Debug)]
pub struct Line {
    /// The settings of its matrix point, or empty.
    pub name: String,
    /// Its result in a sentence.
    pub answer: String,
    /// The measurements, in the order of their loads.
    pub rows: Vec<Row>,
}

/// The curves of a scenario.
#[derive(Debug)]
pub struct Curves<'a> {
    /// The scenario's title.
    pub title: &'a str,
    /// The unit of load and throughput.
    pub unit: &'a str,
    /// The number of seeds for each load.
    pub seeds: u64,
    /// Whether every capacity was found, without a violation.
    pub verdict: RunVerdict,
    /// One for each matrix point.
    pub lines: Vec<Line>,
    /// Sentences about the method.
    pub notes: Vec<String>,
    /// The command that repeats the measurement.
    pub command: String,
}

impl Curves<'_> {
    /// Renders a self-contained page, and its plots for export.
    pub fn render(&self, version: &str) -> (String, Vec<ExportedPlot>) {
        let (title, verdict, figures) = (self.title, self.verdict, self.figures());
        let headline = Headline { title, facts: &[], verdict, detail: "", has_warnings: false };
        let body = html! {
            main {
                header {
                    (headline.draw())
                    @for line in &self.lines { p class="answer" { (line.answer) } }
                    @for note in &self.notes { p class="nothing" { (note) } }
                }
                (section("charts", &figures))
                section id="figures" {
                    @for line in self.lines.iter().filter(|line| !line.rows.is_empty()) {
                        h2 { @if line.name.is_empty() { "Measurements" } @else { (line.name) } }
                        (self.table(line))
                    }
                    (commands(&[("Reproduce", &self.command)]))
                }
            }
        };
        (shell(title, version, "", &body), export::all(&figures, title))
    }

    /// One chart for each percentile, or several if there are too many lines. All share their axes.
    fn figures(&self) -> Vec<Figure> {
        let mut charts: Vec<(&str, Vec<Series>)> = Vec::new();
        for (percentile, name) in ["p50 latency", "p99 latency"].into_iter().enumerate() {
            let point = |row: &Row| {
                let point = row.latency[percentile]?.at(Point::new(row.throughput, 0.0));
                Some(point).filter(|_| !row.is_overloaded)
            };
            let series = |(index, line): (usize, &Line)| {
                let points = line.rows.iter().filter_map(point).collect();
                Series::new(&line.name, Pen::nth(index), Style::LineAndMarkers, points)
            };
            let chunks = self.lines.chunks(MAX_SERIES);
            charts
                .extend(chunks.map(|lines| (name, lines.iter().enumerate().map(series).collect())));
        }
        charts.retain(|(_, series)| series.iter().any(|one| !one.points.is_empty()));
        let [x, y] = [xy::x_values, xy::y_values]
            .map(|values| Vec::from_iter(charts.iter().flat_map(|(_, series)| values(series))));
        let caption = format!(
            "Median of {}; shading spans the 5th to 95th percentile. Each curve ends at the highest \
             sustained load.",
            plural(self.seeds, "seed")
        );
        let figure = |(name, series): &(&str, Vec<Series>)| {
            let x = &Axis::from_zero(Quantity::new("Achieved throughput", self.unit), &x);
            let y = &Axis::auto(Quantity::duration(name), &y);
            let title = format!("{name} by achieved throughput");
            Plot { x, y, series, flag: "" }.draw().titled(&title, &caption)
        };
        charts.iter().map(figure).collect()
    }

    fn table(&self, line: &Line) -> Markup {
        let head = html! {
            @for name in ["Offered load", "Achieved throughput"] {
                th scope="col" class="number" { (name) " (" (self.unit) ")" }
            }
            @for name in ["p50 latency", "p99 latency", "Sustained"] { th scope="col" class="number" { (name) } }
        };
        let rows = html! {
            @for row in &line.rows {
                tr {
                    @for value in [row.offered, row.throughput] { td class="number" { (rate(value)) } }
                    @for latency in row.latency {
                        td class="number" { @if let Some(one) = latency { (format_value(Unit::Span, one.median)) } }
                    }
                    td class="number" { @if row.is_overloaded { "no" } @else { "yes" } }
                }
            }
        };
        scrollable("Measurements", &head, &rows)
    }
}
