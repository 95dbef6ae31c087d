//! Statistics over seeds for each point of a matrix, shared by the matrix, compare and sweep pages.
//!
//! A *measure* is a quantity that every protocol has, such as p99 latency. A *metric* is a counter
//! of the engine or the protocol, and a *key figure* is a metric that the protocol highlights.

mod answer;
mod failures;
mod layout;
mod overload;
mod places;
mod plots;
mod table;

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_sim::metrics::MetricDefinitions;

pub(crate) use self::overload::Load;
use crate::chart::Quantity;
use crate::html::outcomes::Outcomes;
use crate::measure::Spread;
use std::fmt;
use std::sync::Arc;

pub(crate) const THROUGHPUT: &str = "active_ok_per_s";
pub(crate) const OUTPUT: &str = "output_per_s";
pub(crate) const OUTAGES: [&str; 2] = ["unavailable_ns", "output_outage_ns"];
pub(crate) const LATENCIES: [&str; 3] = ["p99_ns", "mean_ns", "p50_ns"];
/// The end-to-end latency metrics of a stream job.
pub(crate) const END_TO_END: [&str; 2] = ["latency_p50_ns", "latency_p99_ns"];
/// The main measures of client operations, and of a job's output.
const OF_OPERATIONS: &[&str] = &[THROUGHPUT, "p50_ns", "p99_ns", OUTAGES[0], "failed"];
const OF_OUTPUT: &[&str] =
    &[OUTPUT, END_TO_END[0], END_TO_END[1], "recovery_ns", OUTAGES[1], "unrecovered"];
/// Maximum number of metrics shown in place of latency and throughput.
const MAX_METRICS: usize = 8;

pub(crate) struct Grid<'a> {
    /// The axes of the matrix. Empty when two candidates are compared.
    pub(crate) axes: &'a [Axis],
    pub(crate) theory: &'a [Theory],
    pub(crate) points: Vec<GridPoint<'a>>,
    /// The name and label of each metric that the protocol highlights.
    pub(crate) key_figures: Vec<(String, String)>,
    pub(crate) definitions: MetricDefinitions,
}

pub(crate) struct GridPoint<'a> {
    pub(crate) label: String,
    pub(crate) name: &'a str,
    /// The link to the point's own page.
    pub(crate) link: Option<&'a str>,
    /// An index into the values of each axis.
    pub(crate) values: &'a [usize],
    pub(crate) outcomes: Outcomes,
    /// The properties that any run violated.
    pub(crate) violated: BTreeSet<&'a str>,
    /// The percentiles over seeds, by measure key or metric name.
    pub(crate) spreads: BTreeMap<&'a str, Spread>,
    pub(crate) load: Load,
}

/// The main measures of the work, then the key figures.
pub(crate) fn leading(is_job: bool, key_figures: &[(String, String)]) -> Vec<&str> {
    let work = if is_job { OF_OUTPUT } else { OF_OPERATIONS };
    let figures = key_figures.iter().map(|(metric, _)| metric.as_str());
    work.iter().copied().chain(figures.filter(|key| !work.contains(key))).collect()
}

/// The measure that is shown for a key. Pages have one throughput: that of the active period.
pub(crate) fn shown_key(key: &str) -> &str {
    if key == "ok_per_s" { THROUGHPUT } else { key }
}

impl GridPoint<'_> {
    /// A label such as `violates linearizable`, if the scenario expects this point to violate
    /// properties.
    pub(crate) fn expected_violations(&self) -> Option<String> {
        let properties: Vec<&str> = self.outcomes.expected_violations().collect();
        (!properties.is_empty()).then(|| format!("violates {}", properties.join(", ")))
    }
}

impl Grid<'_> {
    /// Converts the points' stored values for display.
    pub(crate) fn scaled(mut self) -> Self {
        let mut metrics = BTreeMap::new();
        for (key, spread) in self.points.iter_mut().flat_map(|point| &mut point.spreads) {
            *spread =
                spread.scaled(metrics.entry(*key).or_insert_with(|| self.definitions.get(key)));
        }
        self
    }

    fn has(&self, key: &str) -> bool {
        self.points.iter().any(|point| point.spreads.contains_key(key))
    }

    /// Whether the work is a job's output, rather than client operations.
    pub(crate) fn is_job(&self) -> bool {
        self.has(OUTPUT)
    }

    pub(crate) fn throughput(&self) -> &'static str {
        if self.is_job() { OUTPUT } else { THROUGHPUT }
    }

    /// Those of the [`leading`] measures that have data. Without failures, an outage is only the
    /// longest pause between two results.
    pub(crate) fn leading(&self) -> Vec<&str> {
        let mut keys = leading(self.is_job(), &self.key_figures);
        keys.retain(|key| self.has(key) && (self.has_failures() || !OUTAGES.contains(key)));
        keys
    }

    pub(crate) fn is_key_figure(&self, key: &str) -> bool {
        self.key_figures.iter().any(|(metric, _)| metric == key)
    }

    fn has_failures(&self) -> bool {
        self.points.iter().any(|point| point.load.has_failures)
    }

    fn throughput_note(&self) -> String {
        let note =
            format!(" Throughput is measured {}.", self.definitions.get(self.throughput()).window);
        if self.has(self.throughput()) { note } else { String::new() }
    }

    pub(crate) fn quantity(&self, key: &str) -> Quantity {
        Quantity::of(&self.definitions.get(key))
    }

    /// Returns the measure or metric that an expectation limits: `p99_ns` for `p99_at_most`.
    fn bounded_by<'a>(&'a self, expectation: &'a str) -> Option<&'a str> {
        let key = expectation.split(' ').next()?;
        if let Some(name) = key.strip_prefix("metric.") {
            return self.definitions.with_alias(name).filter(|_| !self.has(name)).or(Some(name));
        }
        match (key.split_once("_at_").map_or(key, |(measure, _)| measure), self.is_job()) {
            ("throughput", _) => Some(self.throughput()),
            ("unavailable", is_job) => Some(OUTAGES[usize::from(is_job)]),
            ("recovered_within", true) => Some("recovery_ns"),
            ("p50", true) => Some(END_TO_END[0]),
            ("p99", true) => Some(END_TO_END[1]),
            (name, _) => {
                MetricDefinitions::measures().find(|key| key.strip_suffix("_ns") == Some(name))
            }
        }
    }

    pub(crate) fn is_nonzero(&self, key: &str) -> bool {
        let mut spreads = self.points.iter().filter_map(|point| point.spreads.get(key));
        spreads.any(|spread| spread.p5 != 0.0 || spread.p95 != 0.0)
    }

    fn varies(&self, key: &str) -> bool {
        let median = |point: &GridPoint<'_>| point.spreads.get(key).map(|one| one.median);
        self.points.windows(2).any(|pair| median(&pair[0]) != median(&pair[1]))
    }

    fn has_operations(&self) -> bool {
        [THROUGHPUT, "p50_ns", "failed", "unknown"].iter().any(|key| self.is_nonzero(key))
    }

    /// Returns the measures and metrics whose expectations differ between points. The scenario
    /// exists to compare these, so they are plotted first.
    fn contrasted(&self) -> Vec<&str> {
        let is_shared = |check: &str| {
            self.points.iter().all(|point| point.outcomes.checks().any(|other| other == check))
        };
        let checks: BTreeSet<&str> =
            self.points.iter().flat_map(|one| one.outcomes.checks()).collect();
        checks
            .into_iter()
            .filter(|check| !is_shared(check))
            .filter_map(|check| self.bounded_by(check))
            .collect()
    }

    /// Selects the metrics to show: end-to-end latency, and those key figures and
    /// [`Grid::contrasted`] metrics that vary between points.
    ///
    /// If there are no client operations, any other varying metrics follow. If none varies either,
    /// all nonzero key figures are shown.
    fn metrics(&self) -> Vec<&str> {
        let figures = || self.key_figures.iter().map(|(metric, _)| metric.as_str());
        let mut keys: Vec<&str> = figures().collect();
        let mut others = self.contrasted();
        if !self.has_operations() {
            let all: BTreeSet<_> = self.points.iter().flat_map(|one| one.spreads.keys()).collect();
            others.extend(all);
        }
        for key in others {
            if !keys.contains(&key) {
                keys.push(key);
            }
        }
        let work = leading(self.is_job(), &[]);
        keys.retain(|key| {
            !work.contains(key) && MetricDefinitions::measures().all(|one| one != *key)
        });
        keys.retain(|key| self.varies(key) || END_TO_END.contains(key));
        if !keys.iter().any(|key| self.varies(key)) && !self.has_operations() {
            keys = figures().filter(|key| self.is_nonzero(key) && !work.contains(key)).collect();
        }
        keys.truncate(MAX_METRICS);
        keys
    }

    /// Returns the axes that have several values, skipping the one at index `except`.
    fn varying(&self, except: Option<usize>) -> impl Iterator<Item = (usize, &Axis)> {
        let axes = self.axes.iter().enumerate();
        axes.filter(move |(index, axis)| Some(*index) != except && axis.values.len() > 1)
    }

    /// Describes a point by its settings, without the axis `except`.
    pub(crate) fn describe(&self, point: &GridPoint<'_>, except: Option<usize>) -> String {
        if self.axes.is_empty() {
            return format!("{}: {}", point.label, point.name);
        }
        let settings = self.varying(except).map(|(index, _)| self.setting(index, point));
        settings.collect::<Vec<_>>().join(", ")
    }

    /// Formats a point's value on one axis. A name stands alone (`round_robin`), and other values
    /// follow the setting's key (`servers = 3`).
    pub(crate) fn setting(&self, axis: usize, point: &GridPoint<'_>) -> String {
        let Axis { key, values } = &self.axes[axis];
        let (value, short) = (&values[point.values[axis]], key.rsplit('.').next().unwrap_or(key));
        let is_name = |value: &String| {
            value.starts_with(char::is_alphabetic) && value.parse::<bool>().is_err()
        };
        let others = || self.varying(Some(axis)).map(|(_, other)| other);
        if others().any(|other| other.key.ends_with(short)) {
            format!("{key} = {value}")
        } else if values.iter().all(is_name) {
            value.clone()
        } else {
            format!("{short} = {value}")
        }
    }
}

/// An axis of a matrix.
#[derive(Clone, Debug)]
pub struct Axis {
    /// The key of the setting that varies, such as `workload.rate`.
    pub key: String,
    /// The setting's values, as text.
    pub values: Vec<String>,
}

/// A theoretical prediction for one measure.
#[derive(Clone)]
pub struct Theory {
    /// The measure's key, such as `mean_ns`.
    pub key: &'static str,
    /// Maps a value of the axis to the predicted value, if there is one.
    pub of: Arc<dyn Fn(f64) -> Option<f64> + Send + Sync>,
}

impl fmt::Debug for Theory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Theory").field("key", &self.key).finish_non_exhaustive()
    }
}
