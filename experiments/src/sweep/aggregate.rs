//! Aggregates the rows of a sweep in seed order.

use std::collections::BTreeMap;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::metrics::is_span;
use rehearsal_sim::record::{RunSummary, RunVerdict};
use rehearsal_sim::simulation::Digest;
use serde::{Deserialize, Serialize};

use super::column::{Band, Column, Distribution};
use super::measured::{MeasuredColumns, defined_name, is_replaced};
use super::pooled::PooledLatencies;
use super::row::{MEASURES, Row, Unit};
use super::summary::PlotData;
use crate::evidence::{Totals, is_unexercised};

/// The running totals of a sweep. Each run needs eight bytes for its digest, and eight for each
/// nonzero value.
#[derive(Debug, Default)]
pub(super) struct Aggregate {
    /// The number of rows added.
    pub(super) runs: u64,
    /// The failed seeds, in ascending order.
    pub(super) failed: Vec<u64>,
    /// The inconclusive seeds, in ascending order.
    pub(super) inconclusive: Vec<u64>,
    /// The number of runs that ended stalled for a legitimate reason, such as a missing quorum.
    pub(super) stalled: u64,
    /// The number of seeds that were run twice to check determinism.
    pub(super) repeated: u64,
    /// The digest of each run, in seed order.
    pub(super) digests: Vec<u64>,
    digest: Digest,
    pub(super) evidence: Totals,
    /// The seeds that are inconclusive only because an expectation had nothing to examine, in
    /// ascending order.
    pub(super) unexercised: Vec<u64>,
    /// The seeds that are inconclusive only because a scripted fault had no effect.
    pub(super) missed_faults: Vec<u64>,
    pub(super) latencies: PooledLatencies,
    pub(super) plot_data: PlotData,
    mean_latency: Measured,
    measured: [Measured; MEASURES.len()],
    metrics: BTreeMap<String, Column>,
    shown: MeasuredColumns,
}

/// The values of a measure, and the number of runs that have one.
#[derive(Debug, Default)]
pub(super) struct Measured {
    pub(super) column: Column,
    pub(super) runs: u64,
}

impl Measured {
    pub(super) fn add(&mut self, value: i64, seed: u64) {
        self.column.add(value, seed);
        self.runs += 1;
    }
}

/// How often the runs of a sweep hit one coverage probe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hits {
    pub name: String,
    /// The probe's description.
    pub sentence: String,
    /// The number of seeds that hit the probe.
    pub seeds: u64,
    /// The total number of hits over all seeds.
    pub hits: i64,
    /// The first seed with the most hits; `None` if the probe was never hit.
    pub most_seed: Option<u64>,
}

/// The summary statistics of every measure, metric and probe.
#[derive(Debug)]
pub(super) struct Statistics {
    pub(super) measures: Vec<Band>,
    pub(super) metrics: Vec<Band>,
    pub(super) measured: Vec<Band>,
    pub(super) probes: Vec<Hits>,
}

impl Aggregate {
    /// Adds the row of the next seed.
    pub(super) fn add(&mut self, row: &Row) {
        let seed = row.seed;
        self.shown.add(row, &self.metrics, self.runs);
        self.runs += 1;
        match row.verdict {
            RunVerdict::Pass => {}
            RunVerdict::Fail => self.failed.push(seed),
            RunVerdict::Inconclusive => self.inconclusive.push(seed),
        }
        self.stalled += u64::from(row.stuck);
        let dependent = row.metrics.get(crate::determinism::HOST_DEPENDENT);
        self.repeated += u64::from(row.repeated && dependent.is_none_or(|count| *count == 0));
        self.digests.push(u64::from_str_radix(&row.digest, 16).expect("a digest is hexadecimal"));
        self.digest.text(&row.digest);
        self.unexercised.extend(row.head.as_deref().is_some_and(is_unexercised).then_some(seed));
        self.missed_faults.extend(
            row.head.as_deref().is_some_and(RunSummary::only_missed_faults).then_some(seed),
        );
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
                measured.add(number, seed);
            }
        }
        for (name, value) in &row.metrics {
            match self.metrics.get_mut(name) {
                Some(column) => column.add(*value, seed),
                None => self.metrics.entry(name.clone()).or_default().add(*value, seed),
            }
        }
    }

    /// The digest of the digests of all runs, in seed order.
    pub(super) fn digest(&self) -> String {
        self.digest.to_string()
    }

    /// Computes the summary statistics. This consumes the stored values, so call it only once.
    pub(super) fn numbers(&mut self, entry: &Entry) -> Statistics {
        let runs = self.runs;
        let mut keep = |distribution: Distribution| {
            let band = distribution.band.clone();
            self.plot_data.distributions.push(distribution);
            band
        };
        let probes = entry.probes.iter().map(|probe| {
            let column = self.metrics.remove(probe.name).unwrap_or_default();
            let (seeds, hits) = (column.nonzero_count(), column.sum());
            let most_seed = keep(column.distribution(probe.name, Unit::Count, runs)).most_seed;
            let (name, sentence) = (probe.name.to_owned(), probe.sentence.to_owned());
            Hits { name, sentence, seeds, hits, most_seed }
        });
        let probes = probes.collect();
        let mean = std::mem::take(&mut self.mean_latency);
        keep(mean.column.distribution("mean_ns", Unit::Ns, mean.runs));
        let measures = MEASURES.iter().zip(std::mem::take(&mut self.measured));
        let measures = measures.map(|(measure, found)| {
            let shown =
                found.column.distribution(defined_name(measure.name), measure.unit, found.runs);
            Band { name: measure.name.to_owned(), ..keep(shown) }
        });
        let measures = measures.collect();
        let metrics = std::mem::take(&mut self.metrics).into_iter();
        let metrics =
            metrics.map(|(name, column)| keep(column.distribution(&name, unit(&name), runs)));
        let metrics = metrics.collect();
        let shown = std::mem::take(&mut self.shown).distributions();
        let measured: Vec<Band> = shown.iter().map(|one| one.band.clone()).collect();
        let all = &mut self.plot_data.distributions;
        // Move the probes to the end, because the HTML report lists the measures first.
        all.rotate_left(entry.probes.len());
        all.retain(|one| !is_replaced(&one.band.name, &measured));
        all.splice(..0, shown);
        Statistics { measures, metrics, measured, probes }
    }
}

/// Infers the unit of a metric from its name.
pub(super) fn unit(metric: &str) -> Unit {
    if is_span(metric) { Unit::Ns } else { Unit::Count }
}
