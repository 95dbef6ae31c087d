//! The overview page of a matrix sweep, in which every point runs with many seeds.

use maud::{Markup, html};

use super::SweepReport;
use crate::chart::section;
use crate::comparison::{Axis, Theory};
use crate::export::{self, ExportedPlot};
use crate::grid::{Grid, GridPoint, Load};

const MAX_FAILURES: usize = 20;

/// The sweeps of the points of a matrix.
#[derive(Clone, Debug)]
pub struct MatrixSweep {
    axes: Vec<Axis>,
    theory: Vec<Theory>,
    /// The page's header fields, and the outcomes summed over all points.
    total: SweepReport,
    /// The axis values, link and results of each point.
    points: Vec<(Vec<usize>, String, SweepReport)>,
}

impl MatrixSweep {
    /// Creates an empty overview. `command` repeats the whole sweep.
    pub fn new(
        title: String,
        command: String,
        axes: Vec<Axis>,
        theory: Vec<Theory>,
    ) -> MatrixSweep {
        let total = SweepReport { title, command, ..SweepReport::default() };
        MatrixSweep { axes, theory, total, points: Vec::new() }
    }

    /// Adds the next point, with an index into the values of each axis and a link to its page.
    pub fn push(&mut self, values: Vec<usize>, link: String, sweep: SweepReport) {
        let total = &mut self.total;
        if self.points.is_empty() {
            (total.scenario, total.protocol) = (sweep.scenario.clone(), sweep.protocol.clone());
            total.seeds = sweep.seeds;
        } else if self.points.iter().all(|(.., known)| known.protocol != sweep.protocol) {
            total.protocol += &format!(", {}", sweep.protocol);
        }
        total.outcomes.add(&sweep.outcomes);
        total.definitions.merge(sweep.definitions.clone());
        for figure in &sweep.key_figures {
            if total.key_figures.iter().all(|(metric, _)| *metric != figure.0) {
                total.key_figures.push(figure.clone());
            }
        }
        self.points.push((values, link, sweep));
    }

    /// Renders a self-contained page.
    pub fn page(&self) -> String {
        let (grid, outcomes) = (self.grid(), &self.total.outcomes);
        let first_failures =
            self.points.iter().zip(&grid.points).filter_map(|((.., sweep), at)| {
                sweep
                    .failure_cards(&format!("point {}: {}", at.label, grid.describe(at, None)))
                    .next()
            });
        let cards: Vec<Markup> = first_failures.take(MAX_FAILURES).collect();
        let content = html! {
            (grid.failing_points())
            (grid.violating_points())
            (section("along", &grid.figures()))
            (outcomes.failures(&cards, &html! {}))
            (grid.table())
            p class="nothing" { "Each point's number links to its distributions and failing seeds." }
            (outcomes.evidence_table())
        };
        self.total.frame(&grid.answer(), &content)
    }

    /// The result in a sentence. Not a stable API.
    #[doc(hidden)]
    pub fn answer(&self) -> String {
        self.grid().answer()
    }

    /// Exports the plots of the page.
    pub fn plots(&self) -> Vec<ExportedPlot> {
        export::all(&self.grid().figures(), &self.total.title)
    }

    fn grid(&self) -> Grid<'_> {
        let points = (1_u32..).zip(&self.points).map(|(number, (values, link, sweep))| {
            let [offered, succeeded] = sweep.steady_state;
            let has_failures = sweep.has_faults
                || ["failed", "messages_dropped"].iter().any(|key| sweep.nonzero(key).is_some());
            let samples = sweep.samples.iter().filter(|sample| sample.runs() > 0);
            GridPoint {
                label: number.to_string(),
                name: &sweep.title,
                link: Some(link),
                values,
                outcomes: sweep.outcomes.clone(),
                violated: sweep.violated.iter().map(String::as_str).collect(),
                spreads: samples.map(|sample| (sample.key.as_str(), sample.spread())).collect(),
                load: Load { offered, succeeded, has_failures },
            }
        });
        let (key_figures, definitions) = (self.total.key_figures.clone(), self.total.labelled());
        Grid {
            axes: &self.axes,
            theory: &self.theory,
            points: points.collect(),
            key_figures,
            definitions,
        }
        .scaled()
    }
}
