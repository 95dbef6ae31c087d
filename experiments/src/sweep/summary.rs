//! The result of a sweep as one JSON object. `--json` prints it, `sweep.json` stores it, and
//! `--against` reads it as a baseline.

use std::collections::BTreeSet;

use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::record::{Latency, RunSummary, RunVerdict};
use rehearsal_sim::vocabulary::Aliases;
use serde::{Deserialize, Serialize};

use super::aggregate::Hits;
use super::baseline::BaselineDiff;
use super::column::{Band, Distribution};
use crate::evidence::Totals;
use crate::host::Host;

/// The aggregated result of a sweep.
#[derive(Serialize)]
pub struct Summary {
    #[serde(flatten)]
    pub facts: Baseline,
    pub passed: u64,
    pub failed: u64,
    pub inconclusive: u64,
    /// The inconclusive seeds that do not affect the verdict, because other seeds supply their
    /// missing evidence. In these seeds, a swarm's expectation had nothing to examine, or a
    /// scripted fault had no effect.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unexercised_seeds: Vec<u64>,
    pub legally_stuck: u64,
    /// The number of seeds that were run twice to check determinism.
    pub repeated: u64,
    /// The latencies of all operations of all seeds. Percentiles are accurate to 1.6 %.
    pub latency_ns: Latency,
    /// The evidence of each check, and the warnings, summed over all seeds.
    pub evidence: Totals,
    pub probes: Vec<Hits>,
    /// The swarm's coverage goals that no seed reached.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreached: Vec<String>,
    /// The digest of the digests of all runs, in seed order.
    pub digest: String,
    /// Details of the first runs that did not pass: failed runs, then inconclusive runs, each in
    /// seed order.
    pub failures: Vec<Outcome>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub against: Option<BaselineDiff>,
    /// The machine-dependent fields.
    pub host: Host,
    #[serde(skip)]
    pub definitions: MetricDefinitions,
    /// The standard names of the properties.
    #[serde(skip)]
    pub labels: Aliases,
    #[serde(skip)]
    pub plot_data: PlotData,
}

/// The data that only the HTML report of a sweep needs.
#[derive(Debug, Default)]
pub struct PlotData {
    pub distributions: Vec<Distribution>,
    /// The properties that any run violated.
    pub violated: BTreeSet<String>,
    /// The name and label of each metric that the protocol highlights in reports
    /// (`Protocol::KEY_FIGURES`).
    pub key_figures: Vec<(String, String)>,
    /// The numbers of called and successful operations in the second half of the workload, summed
    /// over all runs.
    pub steady_state: [u64; 2],
}

/// The part of a summary that a later sweep can use as its baseline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Baseline {
    /// The scenario's name or path, as the user wrote it.
    pub scenario: String,
    pub protocol: String,
    pub version: String,
    /// The fingerprint of the resolved scenario, including its overrides and planted bugs.
    pub fingerprint: String,
    /// The half-open range of the seeds that ran.
    pub seeds: [u64; 2],
    /// The requested seed range, if `--fail-fast` stopped the sweep before its end.
    pub asked: Option<[u64; 2]>,
    pub measures: Vec<Band>,
    /// A run without data counts as zero.
    pub metrics: Vec<Band>,
    /// The measures of the work, and each metric for which some run has no data, over the other runs.
    #[serde(default)]
    pub measured: Vec<Band>,
    pub failed_seeds: Vec<u64>,
    pub inconclusive_seeds: Vec<u64>,
    /// The digest of each run, in seed order.
    pub digests: Vec<String>,
}

/// A run that did not pass.
#[derive(Serialize)]
pub struct Outcome {
    pub head: RunSummary,
    pub reproduce: String,
    /// The command that runs the minimized scenario, if this failure was shrunk.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub minimal: Option<String>,
}

impl Summary {
    /// The overall verdict of the sweep.
    pub fn verdict(&self) -> RunVerdict {
        if !self.unreached.is_empty() {
            return RunVerdict::Fail;
        }
        match (self.failed, self.inconclusive - self.unexercised_seeds.len() as u64) {
            (0, 0) => RunVerdict::Pass,
            (0, _) => RunVerdict::Inconclusive,
            _ => RunVerdict::Fail,
        }
    }
}
