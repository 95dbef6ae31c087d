//! The page for variants of a scenario that ran with the same seeds: the points of a matrix, or
//! two candidates.

mod answer;
mod differences;
mod overlay;
mod page;
mod tables;

use std::collections::BTreeMap;

use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::record::{CurvePoint, FaultBand, Record, RunSummary, RunVerdict, Series};

pub use crate::format::Unit;
pub use crate::grid::{Axis, Theory};
use crate::grid::{Grid, GridPoint, Load};
pub use crate::html::outcomes::Failure;
use crate::html::outcomes::Outcomes;
pub use crate::measure::{MEASURES, Measure, Spread, measure};

pub use differences::{Difference, Interval, Verdict};
pub use page::{comparison, plots};

/// The input for a comparison page: the variants and their results.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The heading of the page.
    pub title: String,
    /// The scenario's name, or both names if two scenarios are compared.
    pub scenario: String,
    /// The version of the simulator.
    pub version: String,
    /// The seed range, with an exclusive end.
    pub seeds: [u64; 2],
    /// The axes of the matrix. Empty when two candidates are compared.
    pub axes: Vec<Axis>,
    /// Theoretical predictions to plot along a numeric axis.
    pub theory: Vec<Theory>,
    /// The variants. For a matrix, these are all combinations of the axes' values, with the last
    /// axis varying fastest.
    pub variants: Vec<Variant>,
    /// Sentences about the whole comparison, for example that all variants had the same arrivals.
    pub notes: Vec<String>,
    /// Caveats, one sentence each, for example that the variants had different arrivals.
    pub warnings: Vec<String>,
    /// The difference between two candidates in each measure.
    pub differences: Vec<Difference>,
    /// The command that regenerates this page.
    pub command: String,
}

/// One matrix point or candidate, with the results of its runs.
#[derive(Clone, Debug)]
pub struct Variant {
    /// The point's number or the candidate's letter.
    pub label: String,
    /// A one-line description.
    pub name: String,
    /// An index into the values of each axis.
    pub values: Vec<usize>,
    /// The protocol's name.
    pub protocol: String,
    /// The summary of each run, in seed order.
    pub heads: Vec<RunSummary>,
    /// The time series to plot. They cover the first seeds, except for runs that ended early.
    pub courses: Vec<TimeSeries>,
    /// The command that runs this variant with the first seed.
    pub reproduce: String,
    /// The first few runs that did not pass, in seed order.
    pub failures: Vec<Failure>,
}

/// The data of one run that the comparison plots.
#[derive(Clone, Debug)]
pub struct TimeSeries {
    /// The simulated time at which the run ended.
    pub virtual_ns: u64,
    /// The injected faults.
    pub faults: Vec<FaultBand>,
    /// Operation counts and latencies per time bucket.
    pub series: Series,
    /// Latency by percentile.
    pub curve: Vec<CurvePoint>,
}

impl TimeSeries {
    /// Extracts the data from a run's record.
    pub fn of(record: &Record) -> TimeSeries {
        TimeSeries {
            virtual_ns: record.head.virtual_ns,
            faults: record.faults.clone(),
            series: record.series.clone(),
            curve: record.latency_curve.clone(),
        }
    }

    /// Extracts a job's output, which the page then plots instead of operations. Not a stable API.
    #[doc(hidden)]
    pub fn of_output(record: &Record) -> Option<TimeSeries> {
        Some(TimeSeries {
            series: record.output_series()?,
            curve: Vec::new(),
            ..TimeSeries::of(record)
        })
    }

    fn is_output(&self) -> bool {
        self.series.called.is_empty() && !self.series.ok.is_empty()
    }
}

impl Variant {
    /// Gives the properties in a text their standard names. Not a stable API.
    #[doc(hidden)]
    pub fn labelled(&self, text: &str) -> String {
        self.heads.first().map_or_else(|| text.to_owned(), |head| head.labelled(text))
    }

    /// Returns the numbers of passed, failed and inconclusive runs.
    pub fn verdicts(&self) -> [u64; 3] {
        let count = |verdict| self.heads.iter().filter(|head| head.verdict == verdict).count();
        [RunVerdict::Pass, RunVerdict::Fail, RunVerdict::Inconclusive].map(|one| count(one) as u64)
    }

    /// Returns the percentiles of a measure over seeds, or `None` if no run has a value.
    pub fn spread(&self, measure: &Measure) -> Option<Spread> {
        Spread::of(self.heads.iter().filter_map(measure.of))
    }

    /// Returns the nearest-rank median of a metric over the runs that report it, or `None` if none
    /// does.
    pub fn median(&self, metric: &str) -> Option<i64> {
        let all = self.heads.iter().filter_map(|head| head.evaluated_metric(metric));
        let mut values: Vec<i64> = all.copied().collect();
        values.sort_unstable();
        values.get(values.len().saturating_sub(1) / 2).copied()
    }

    /// The percentiles of each measure and metric in its stored unit, over the runs that have data.
    /// Not a stable API.
    #[doc(hidden)]
    pub fn spreads(&self) -> BTreeMap<&str, Spread> {
        let mut columns: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
        for (name, value) in self.heads.iter().flat_map(RunSummary::values) {
            columns.entry(name).or_default().push(value);
        }
        let mut spreads = BTreeMap::new();
        spreads
            .extend(columns.into_iter().filter_map(|(name, all)| Some((name, Spread::of(all)?))));
        spreads
    }

    fn grid_point(&self) -> GridPoint<'_> {
        let [offered, succeeded] =
            [0, 1].map(|at| self.courses.iter().map(|run| run.series.steady_state()[at]).sum());
        let has_failures = self.courses.iter().any(|run| !run.faults.is_empty())
            || self.heads.iter().any(|run| {
                run.operations.failed > 0
                    || (self.courses.is_empty() && run.metrics.get("crashes") > Some(&0))
                    || run.messages.dropped.total() > 0
            });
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
                .flat_map(|run| run.violations.iter().map(|one| run.label(&one.property)))
                .collect(),
            spreads: self.spreads(),
            load: Load { offered, succeeded, has_failures },
        }
    }
}

impl Comparison {
    /// The name and label of each key figure (a metric that the protocol highlights) that any run
    /// reports.
    pub fn key_figures(&self) -> Vec<(String, String)> {
        let mut all: Vec<(String, String)> = Vec::new();
        for figure in
            self.variants.iter().flat_map(|one| &one.heads).flat_map(RunSummary::key_figures)
        {
            if all.iter().all(|(metric, _)| *metric != figure.metric) {
                all.push((figure.metric, figure.label));
            }
        }
        all
    }

    /// The definitions that the first run of each variant stores. Not a stable API.
    #[doc(hidden)]
    pub fn definitions(&self) -> MetricDefinitions {
        let mut all = MetricDefinitions::default();
        let heads = self.variants.iter().filter_map(|variant| variant.heads.first());
        heads.for_each(|head| all.merge(head.definitions()));
        self.key_figures().iter().for_each(|(name, label)| all.set_label(name, label));
        all
    }

    /// The measures of the work, then the key figures. Not a stable API.
    #[doc(hidden)]
    pub fn leading(&self) -> Vec<String> {
        self.grid().leading().into_iter().map(str::to_owned).collect()
    }

    /// The result in a sentence. Not a stable API.
    #[doc(hidden)]
    pub fn answer(&self) -> String {
        self.answer_from(&self.grid())
    }

    fn answer_from(&self, grid: &Grid<'_>) -> String {
        if self.axes.is_empty() { answer::sentence(&self.differences, grid) } else { grid.answer() }
    }

    fn grid(&self) -> Grid<'_> {
        let points = self.variants.iter().map(Variant::grid_point).collect();
        let (key_figures, definitions) = (self.key_figures(), self.definitions());
        Grid { axes: &self.axes, theory: &self.theory, points, key_figures, definitions }.scaled()
    }
}

// A former name, kept for compatibility.
#[doc(hidden)]
pub use self::TimeSeries as Course;
