//! What a sweep found, as one JSON object: `--json` prints it, `sweep.json` holds it, and
//! `--against` reads it.

use std::collections::BTreeSet;

use rehearsal_sim::record::{Head, Judgement, Latency};
use serde::{Deserialize, Serialize};

use super::against::Against;
use super::column::{Band, Distribution};
use super::tally::Hits;
use crate::evidence::Totals;
use crate::host::Host;

/// What a sweep found, in the order of the seeds.
#[derive(Serialize)]
pub struct Summary {
    #[serde(flatten)]
    pub facts: Facts,
    pub passed: u64,
    pub failed: u64,
    pub inconclusive: u64,
    /// The inconclusive seeds that lacked evidence which other seeds provide: for an expectation of a
    /// swarm, or for the effect of a scripted fault. They do not affect the verdict.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unexercised_seeds: Vec<u64>,
    pub legally_stuck: u64,
    /// How many seeds were run twice and compared.
    pub repeated: u64,
    /// The latencies of all operations of all seeds together, percentiles to 1.6 %.
    pub latency_ns: Latency,
    /// What the checks examined, and the warnings, over all seeds.
    pub evidence: Totals,
    pub probes: Vec<Hits>,
    /// What the scenario's swarm has to reach, and did not.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreached: Vec<String>,
    /// Over the digests of all seeds, in order.
    pub digest: String,
    /// Those that are described, the lowest seeds first.
    pub failures: Vec<Outcome>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub against: Option<Against>,
    /// What depends on the machine.
    pub host: Host,
    #[serde(skip)]
    pub plot_data: PlotData,
}

/// The data that only the page of a sweep needs.
#[derive(Debug, Default)]
pub struct PlotData {
    pub distributions: Vec<Distribution>,
    /// The properties that any run violated.
    pub violated: BTreeSet<String>,
    /// The metric and label of each key figure.
    pub key_figures: Vec<(String, String)>,
    /// Operations called, and successful, in the second half of each workload.
    pub steady_state: [u64; 2],
}

/// What a later sweep can be compared with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts {
    /// The scenario's name or path, as the user wrote it.
    pub scenario: String,
    pub protocol: String,
    pub version: String,
    /// Over the scenario with all it is made of.
    pub fingerprint: String,
    /// The first seed, and the one behind the last.
    pub seeds: [u64; 2],
    /// Set when `--fail-fast` ended the sweep here: the seeds that were asked for.
    pub asked: Option<[u64; 2]>,
    pub measures: Vec<Band>,
    pub metrics: Vec<Band>,
    pub failed_seeds: Vec<u64>,
    pub inconclusive_seeds: Vec<u64>,
    /// Of each seed, in order.
    pub digests: Vec<String>,
}

/// A run that did not pass.
#[derive(Serialize)]
pub struct Outcome {
    pub head: Head,
    pub reproduce: String,
    /// The line that runs the smallest scenario that fails the same, where it was looked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub minimal: Option<String>,
}

impl Summary {
    /// The judgement over all seeds.
    pub fn verdict(&self) -> Judgement {
        if !self.unreached.is_empty() {
            return Judgement::Fail;
        }
        match (self.failed, self.inconclusive - self.unexercised_seeds.len() as u64) {
            (0, 0) => Judgement::Pass,
            (0, _) => Judgement::Inconclusive,
            _ => Judgement::Fail,
        }
    }
}
