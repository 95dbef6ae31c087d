//! The result of hunting one bug.

use rehearsal_sim::record::ViolationKind;
use rehearsal_sim::vocabulary::Aliases;
use serde::Serialize;

use crate::statistics::{Proportion, Ratio};

/// The detection statistics of one planted bug.
#[derive(Serialize)]
pub struct Row {
    pub protocol: &'static str,
    pub bug: &'static str,
    pub id: Option<&'static str>,
    pub sentence: &'static str,
    pub source: &'static str,
    pub scenario: String,
    /// The property that the bug is declared to violate.
    pub expected: &'static str,
    /// The standard names of the properties.
    #[serde(skip)]
    pub labels: Aliases,
    /// The property that the most seeds violated.
    pub property: Option<String>,
    pub kind: Option<ViolationKind>,
    /// Each violated property, with the number of seeds that violated it.
    pub caught_by: Vec<(String, u64)>,
    pub outcome: Outcome,
    /// The number of seeds that ran.
    pub seeds: u64,
    /// The number of seeds that detected the bug.
    pub found: u64,
    pub inconclusive: u64,
    /// The number of failing seeds that also fail without the bug. They do not count as detections.
    pub unrelated_failures: u64,
    /// The lowest seed that detected the bug.
    pub first_seed: Option<u64>,
    pub rate: Proportion,
    /// How many times the code of the bug ran, over all seeds. `reached` counts the seeds in which
    /// it ran.
    pub evaluations: u64,
    pub reached: u64,
    pub shortest: Option<Shortest>,
    /// The fault families that significantly raise the detection rate.
    pub triggers: Vec<Ratio>,
    /// The fault families that significantly lower the detection rate.
    pub suppressors: Vec<Ratio>,
}

/// How the hunt for a bug ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// At least one seed detected the bug.
    Found,
    /// The code of the bug ran, but no property was violated.
    NotFound,
    /// The code of the bug never ran, so the runs did not test it.
    NeverReached,
    /// Every seed that failed also fails without the bug.
    FailsWithoutBug,
}

/// The size of the minimized scenario that detects the bug.
#[derive(Serialize)]
pub struct Shortest {
    /// The seed of the minimized scenario.
    pub seed: u64,
    pub fault_operations: u64,
    pub servers: u64,
    pub clients: u64,
    pub operations: u64,
    pub events: u64,
}
