//! Aggregates the rows of a sweep in seed order.

use std::collections::BTreeMap;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::metrics::is_span;
use rehearsal_sim::record::{Head, Judgement};
use rehearsal_sim::simulation::Digest;
use serde::{Deserialize, Serialize};

use super::column::{Band, Column, Distribution};
use super::pooled::Pooled;
use super::row::{MEASURES, Row, Unit};
use super::summary::PlotData;
use crate::evidence::{Totals, is_unexercised};

/// What the rows said so far. A run takes eight bytes and eight for each number that is not zero.
#[derive(Debug, Default)]
pub(super) struct Tally {
    /// Rows taken.
    pub(super) runs: u64,
    /// Seeds that failed, in order.
    pub(super) failed: Vec<u64>,
    /// Seeds that could not be judged, in order.
    pub(super) inconclusive: Vec<u64>,
    /// Runs in which operations rightly waited at the end.
    pub(super) stuck: u64,
    /// Runs that were repeated and compared.
    pub(super) repeated: u64,
    /// Of each run.
    pub(super) digests: Vec<u64>,
    digest: Digest,
    pub(super) evidence: Totals,
    /// The inconclusive seeds that only lacked evidence, in order.
    pub(super) unexercised: Vec<u64>,
    /// Inconclusive seeds in which a scripted fault happened to have no effect.
    pub(super) missed_faults: Vec<u64>,
    pub(super) latencies: Pooled,
    pub(super) plot_data: PlotData,
    mean_latency: Measured,
    measured: [Measured; MEASURES.len()],
    metrics: BTreeMap<String, Column>,
}

/// A measure, and how many runs have it.
#[derive(Debug, Default)]
struct Measured {
    column: Column,
    runs: u64,
}

/// How often a probe was hit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hits {
    /// The probe.
    pub name: String,
    /// What it stands for.
    pub sentence: String,
    /// In how many seeds.
    pub seeds: u64,
    /// How often in all of them together.
    pub hits: i64,
    /// The first seed that had the most hits; `null` when it was never hit.
    pub most_seed: Option<u64>,
}

/// The numbers of all runs, each name with its statistics.
#[derive(Debug)]
pub(super) struct Numbers {
    pub(super) measures: Vec<Band>,
    pub(super) metrics: Vec<Band>,
    pub(super) probes: Vec<Hits>,
}

impl Tally {
    /// Takes the row of the next seed in.
    pub(super) fn take(&mut self, row: &Row) {
        let seed = row.seed;
        self.runs += 1;
        match row.verdict {
            Judgement::Pass => {}
            Judgement::Fail => self.failed.push(seed),
            Judgement::Inconclusive => self.inconclusive.push(seed),
        }
        self.stuck += u64::from(row.stuck);
        let dependent = row.metrics.get(crate::determinism::HOST_DEPENDENT);
        self.repeated += u64::from(row.repeated && dependent.is_none_or(|count| *count == 0));
        self.digests.push(u64::from_str_radix(&row.digest, 16).expect("a digest is hexadecimal"));
        self.digest.text(&row.digest);
        self.unexercised.extend(row.head.as_deref().is_some_and(is_unexercised).then_some(seed));
        self.missed_faults
            .extend(row.head.as_deref().is_some_and(Head::only_missed_faults).then_some(seed));
        self.evidence.add(&row.evidence);
        self.latencies.merge(&row.latencies);
        let PlotData { key_figures, steady_state, violated, .. } = &mut self.plot_data;
        violated.extend(
            row.head.iter().flat_map(|head| &head.violations).map(|one| one.property.clone()),
        );
        *steady_state = [0, 1].map(|at| steady_state[at] + row.steady_state[at]);
        for figure in &row.key_figures {
            if !key_figures.contains(figure) {
                key_figures.push(figure.clone());
            }
        }
        let mean = (&mut self.mean_latency, row.latencies.mean());
        for (measured, number) in self.measured.iter_mut().zip(row.numbers).chain([mean]) {
            if let Some(number) = number {
                measured.column.take(number, seed);
                measured.runs += 1;
            }
        }
        for (name, value) in &row.metrics {
            match self.metrics.get_mut(name) {
                Some(column) => column.take(*value, seed),
                None => self.metrics.entry(name.clone()).or_default().take(*value, seed),
            }
        }
    }

    /// Over the digests of all runs, in order.
    pub(super) fn digest(&self) -> String {
        self.digest.to_string()
    }

    /// The statistics; the columns are used up.
    pub(super) fn numbers(&mut self, entry: &Entry) -> Numbers {
        let runs = self.runs;
        let mut keep = |distribution: Distribution| {
            let band = distribution.band.clone();
            self.plot_data.distributions.push(distribution);
            band
        };
        let probes = entry.probes.iter().map(|probe| {
            let column = self.metrics.remove(probe.name).unwrap_or_default();
            let (seeds, hits) = (column.hits(), column.sum());
            let most_seed = keep(column.distribution(probe.name, Unit::Count, runs)).most_seed;
            let (name, sentence) = (probe.name.to_owned(), probe.sentence.to_owned());
            Hits { name, sentence, seeds, hits, most_seed }
        });
        let probes = probes.collect();
        let mean = std::mem::take(&mut self.mean_latency);
        keep(mean.column.distribution("mean_ns", Unit::Ns, mean.runs));
        let measures = MEASURES.iter().zip(std::mem::take(&mut self.measured));
        let measures = measures.map(|(measure, found)| {
            keep(found.column.distribution(measure.name, measure.unit, found.runs))
        });
        let measures = measures.collect();
        let metrics = std::mem::take(&mut self.metrics).into_iter();
        let metrics =
            metrics.map(|(name, column)| keep(column.distribution(&name, unit(&name), runs)));
        let numbers = Numbers { measures, metrics: metrics.collect(), probes };
        // The page lists the measures first.
        self.plot_data.distributions.rotate_left(entry.probes.len());
        numbers
    }
}

/// What a metric counts; its name tells.
fn unit(metric: &str) -> Unit {
    if is_span(metric) { Unit::Ns } else { Unit::Count }
}
