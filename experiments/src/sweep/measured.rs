//! The statistics that a sweep shows in place of those in its `measures` and `metrics`: the measures
//! of its work, and metrics without the runs that have no data.

use std::collections::BTreeMap;

use super::aggregate::{Measured, unit};
use super::column::{Band, Column, Distribution};
use super::row::{Row, Unit};
use super::summary::Baseline;

#[derive(Debug, Default)]
pub(super) struct MeasuredColumns {
    work: BTreeMap<String, Measured>,
    /// The metrics for which some run had no data.
    with_gaps: BTreeMap<String, Measured>,
}

impl MeasuredColumns {
    /// Adds a row. `metrics` has the values of the `runs` earlier rows.
    pub(super) fn add(&mut self, row: &Row, metrics: &BTreeMap<String, Column>, runs: u64) {
        for name in &row.no_data {
            if !self.with_gaps.contains_key(name) {
                let column = metrics.get(name).cloned().unwrap_or_default();
                self.with_gaps.insert(name.clone(), Measured { column, runs });
            }
        }
        for (name, measured) in &mut self.with_gaps {
            if !row.no_data.contains(name) {
                measured.add(row.metrics.get(name).copied().unwrap_or(0), row.seed);
            }
        }
        for (name, value) in row.work() {
            self.work.entry(name.to_owned()).or_default().add(value, row.seed);
        }
    }

    pub(super) fn distributions(mut self) -> Vec<Distribution> {
        self.with_gaps.retain(|name, _| !self.work.contains_key(name));
        let work = self.work.into_iter().map(|one| (one.0.ends_with("_per_s"), one));
        let all = work.chain(self.with_gaps.into_iter().map(|one| (false, one)));
        all.map(|(is_rate, (name, Measured { column, runs }))| {
            column.distribution(&name, if is_rate { Unit::MilliPerS } else { unit(&name) }, runs)
        })
        .collect()
    }
}

/// The name under which an entry of `measures` is defined.
pub(super) fn defined_name(measure: &str) -> &str {
    match measure {
        "throughput" => "ok_per_s",
        "operations_failed" => "failed",
        "operations_unknown" => "unknown",
        "events" => "simulator_events",
        "virtual_ns" => "simulated_time_ns",
        name => name,
    }
}

/// Whether a measure or metric is hidden, because one of `measured` takes its place.
pub(super) fn is_replaced(name: &str, measured: &[Band]) -> bool {
    let is_throughput =
        ["ok_per_s", rehearsal_sim::record::Record::ACTIVE_THROUGHPUT].contains(&name);
    (is_throughput && !measured.is_empty()) || measured.iter().any(|band| band.name == name)
}

impl Baseline {
    /// The statistics to show, under the names of their definitions.
    pub fn shown(&self) -> Vec<Band> {
        self.replaced_by(&self.measured)
    }

    pub(super) fn replaced_by(&self, measured: &[Band]) -> Vec<Band> {
        let rename =
            |band: &Band| Band { name: defined_name(&band.name).to_owned(), ..band.clone() };
        let all = self.measures.iter().map(rename).chain(self.metrics.iter().cloned());
        let kept = all.filter(|band| !is_replaced(&band.name, measured));
        measured.iter().cloned().chain(kept).collect()
    }
}
