//! The page for variants of a scenario that ran with the same seeds: the points of a matrix, or
//! two candidates.

mod differences;
mod measure;
mod overlay;
mod page;
mod tables;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use rehearsal_sim::record::{CurvePoint, FaultBand, Head, Judgement, Record, Series};

use crate::grid::{Grid, GridPoint, Load};
use crate::page::outcomes::Outcomes;

pub use differences::{Difference, Interval, Verdict};
pub(crate) use measure::shown;
pub use measure::{MEASURES, Measure, Spread, Unit, measure};
pub use page::{comparison, plots};

/// What is compared.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The heading of the page.
    pub title: String,
    /// The scenario, or the two of them.
    pub scenario: String,
    /// The version of the simulator.
    pub version: String,
    /// The first seed, and the one behind the last.
    pub seeds: [u64; 2],
    /// The axes of the matrix; none where two candidates are compared.
    pub axes: Vec<Axis>,
    /// What theory says along an axis whose values are numbers.
    pub theory: Vec<Theory>,
    /// The variants; those of a matrix are all combinations of its axes, the last axis running
    /// fastest.
    pub variants: Vec<Variant>,
    /// What holds of all of it, like arrivals that were the same. A sentence each.
    pub notes: Vec<String>,
    /// What readers have to bear in mind, like arrivals that were not. A sentence each.
    pub warnings: Vec<String>,
    /// The differences between two candidates, measure by measure.
    pub differences: Vec<Difference>,
    /// The line that makes this page again.
    pub command: String,
}

/// An axis of a matrix.
#[derive(Clone, Debug)]
pub struct Axis {
    /// The key of its setting.
    pub key: String,
    /// Its values as text.
    pub values: Vec<String>,
}

/// What theory says of a measure.
#[derive(Clone)]
pub struct Theory {
    /// The measure's key: `mean_ns`.
    pub key: &'static str,
    /// What it is where the setting of the axis has this value.
    pub of: Arc<dyn Fn(f64) -> Option<f64> + Send + Sync>,
}

impl fmt::Debug for Theory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Theory").field("key", &self.key).finish_non_exhaustive()
    }
}

/// One of the things that are compared, with its runs.
#[derive(Clone, Debug)]
pub struct Variant {
    /// Its number or letter.
    pub label: String,
    /// What it is, in a line.
    pub name: String,
    /// For each axis, which of its values it has.
    pub values: Vec<usize>,
    /// Its protocol.
    pub protocol: String,
    /// The facts of its runs, in the order of the seeds.
    pub heads: Vec<Head>,
    /// The courses of its first runs, without those that a violation ended; they are what is drawn.
    pub courses: Vec<Course>,
    /// The line that runs it with the first seed.
    pub reproduce: String,
    /// The runs that did not pass, in the order of the seeds; not more than are worth showing.
    pub failures: Vec<Failure>,
}

/// A run over time.
#[derive(Clone, Debug)]
pub struct Course {
    /// How far simulated time got.
    pub virtual_ns: u64,
    /// The faults that happened.
    pub faults: Vec<FaultBand>,
    /// Operations in buckets of time.
    pub series: Series,
    /// Latency by percentile.
    pub curve: Vec<CurvePoint>,
}

impl Course {
    /// The course of a run.
    pub fn of(record: &Record) -> Course {
        Course {
            virtual_ns: record.head.virtual_ns,
            faults: record.faults.clone(),
            series: record.series.clone(),
            curve: record.latency_curve.clone(),
        }
    }
}

/// A run that did not pass.
#[derive(Clone, Debug)]
pub struct Failure {
    /// Its seed.
    pub seed: u64,
    /// How it was judged.
    pub verdict: Judgement,
    /// What was broken, or could not be judged.
    pub what: String,
    /// The line that runs it again.
    pub reproduce: String,
}

impl Variant {
    /// How many runs passed, failed and could not be judged.
    pub fn verdicts(&self) -> [u64; 3] {
        let count = |verdict| self.heads.iter().filter(|head| head.verdict == verdict).count();
        [Judgement::Pass, Judgement::Fail, Judgement::Inconclusive].map(|one| count(one) as u64)
    }

    /// A measure over the seeds; `None` where no run has it.
    pub fn spread(&self, measure: &Measure) -> Option<Spread> {
        Spread::of(self.heads.iter().filter_map(measure.of))
    }

    /// The median of a metric over the runs that have it, by nearest rank; `None` where none has.
    pub fn median(&self, metric: &str) -> Option<i64> {
        let all = self.heads.iter().filter_map(|head| head.evaluated_metric(metric));
        let mut values: Vec<i64> = all.copied().collect();
        values.sort_unstable();
        values.get(values.len().saturating_sub(1) / 2).copied()
    }

    fn grid_point(&self) -> GridPoint<'_> {
        let (mut names, mut spreads) = (BTreeSet::new(), BTreeMap::new());
        names.extend(self.heads.iter().flat_map(Head::counters).map(|(name, _)| name));
        for name in names {
            let values = self.heads.iter().filter_map(|head| head.evaluated_metric(name));
            spreads.extend(Spread::of(values.map(|value| *value as f64)).map(|all| (name, all)));
        }
        spreads.extend(MEASURES.iter().filter_map(|one| Some((one.key, self.spread(one)?))));
        let [offered, succeeded] =
            [0, 1].map(|at| self.courses.iter().map(|run| run.series.steady_state()[at]).sum());
        let has_failures = self.courses.iter().any(|run| !run.faults.is_empty())
            || self
                .heads
                .iter()
                .any(|run| run.operations.failed > 0 || run.messages.dropped.total() > 0);
        let mut outcomes = Outcomes::default();
        self.heads.iter().for_each(|head| outcomes.add_run(head));
        GridPoint {
            label: self.label.clone(),
            name: &self.name,
            link: None,
            values: &self.values,
            outcomes,
            violated: self
                .heads
                .iter()
                .flat_map(|run| &run.violations)
                .map(|one| &*one.property)
                .collect(),
            spreads,
            load: Load { offered, succeeded, has_failures },
        }
        .normalized()
    }
}

impl Comparison {
    /// The metric and label of each key figure that any run has.
    pub fn key_figures(&self) -> Vec<(String, String)> {
        let mut all: Vec<(String, String)> = Vec::new();
        for figure in self.variants.iter().flat_map(|one| &one.heads).flat_map(Head::key_figures) {
            if all.iter().all(|(metric, _)| *metric != figure.metric) {
                all.push((figure.metric, figure.label));
            }
        }
        all
    }

    fn grid(&self) -> Grid<'_> {
        let points = self.variants.iter().map(Variant::grid_point).collect();
        Grid { axes: &self.axes, theory: &self.theory, points, key_figures: self.key_figures() }
    }
}
