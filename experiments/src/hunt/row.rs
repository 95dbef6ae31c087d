//! The result of hunting one bug.

use rehearsal_sim::record::ViolationKind;
use serde::Serialize;

use crate::statistics::{Ratio, Share};

/// A bug.
#[derive(Serialize)]
pub struct Row {
    pub protocol: &'static str,
    pub bug: &'static str,
    pub id: Option<&'static str>,
    pub sentence: &'static str,
    pub source: &'static str,
    pub scenario: String,
    /// The property that is known to catch it.
    pub expected: &'static str,
    /// The property that most seeds broke.
    pub property: Option<String>,
    pub kind: Option<ViolationKind>,
    /// Every property that was broken, and by how many seeds.
    pub caught_by: Vec<(String, u64)>,
    pub outcome: Outcome,
    /// How many seeds ran.
    pub seeds: u64,
    /// How many of them found it.
    pub found: u64,
    pub inconclusive: u64,
    /// How many seeds also fail without the bug. They do not count as found.
    pub unrelated_failures: u64,
    /// The lowest seed that found it.
    pub first_seed: Option<u64>,
    pub rate: Share,
    /// How often the planted decision was taken, and in how many seeds.
    pub evaluations: u64,
    pub reached: u64,
    pub shortest: Option<Shortest>,
    /// Families of faults with which it is found more often than without.
    pub triggers: Vec<Ratio>,
    /// Families with which it is found less often.
    pub suppressors: Vec<Ratio>,
}

/// How the hunt for a bug ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// A seed found it.
    Found,
    /// The planted decision was taken, and nothing came of it.
    NotFound,
    /// The planted decision was never taken: nothing is proved.
    NeverReached,
    /// Every seed that failed also fails without the bug.
    FailsWithoutBug,
}

/// The smallest plan that shows the bug.
#[derive(Serialize)]
pub struct Shortest {
    /// The seed that was made smaller.
    pub seed: u64,
    pub fault_operations: u64,
    pub servers: u64,
    pub clients: u64,
    pub operations: u64,
    pub events: u64,
}
