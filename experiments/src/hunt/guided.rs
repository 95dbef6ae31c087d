//! Hunts a planted bug with guided search, and with the plain swarm for comparison.

use rehearsal_scenarios::Loaded;
use rehearsal_sim::vocabulary::Aliases;
use serde::Serialize;

use super::Target;
use super::campaign::Detections;
use crate::error::Failure;
use crate::explore::Guided;
use crate::runner::Options;

/// The settings of a guided hunt.
#[derive(Clone, Copy, Serialize)]
pub struct Limits {
    pub seed: u64,
    pub runs: u64,
    /// The run limit for unguided swarm testing, which serves as the baseline. 0 skips the
    /// baseline.
    pub swarm_runs: u64,
}

/// The number of runs that each search strategy needed to detect one bug.
#[derive(Serialize)]
#[non_exhaustive]
pub struct Row {
    pub bug: &'static str,
    pub scenario: String,
    pub property: Option<String>,
    /// The standard names of the properties.
    #[serde(skip)]
    pub labels: Aliases,
    pub guided: Option<u64>,
    pub swarm: Option<u64>,
    /// Why the guided search was inconclusive, if it was.
    pub inconclusive: Option<String>,
}

impl Target {
    /// Selects the protocol's `explore` scenario in place of the scenario that the bug names.
    pub fn use_explore_scenario(&mut self) {
        self.scenario = format!("{}/explore", self.entry.name);
    }

    /// Searches the scenario that [`Target::load`] returned.
    pub fn hunt_guided(
        &self,
        loaded: &Loaded,
        limits: Limits,
        options: Options,
    ) -> Result<Row, Failure> {
        let result = Guided::default()
            .seed(limits.seed)
            .runs(limits.runs)
            .options(options)
            .search(loaded)?;
        let violation =
            result.counterexample.as_ref().and_then(|found| found.record.head.violations.first());
        let property = violation.map(|one| one.property.clone());
        let mut detections = Detections::default();
        if limits.swarm_runs > 0 {
            detections.run(loaded, 0..limits.swarm_runs, true, options)?;
        }
        Ok(Row {
            bug: self.bug.slug,
            labels: self.entry.vocabulary().properties,
            scenario: self.scenario.clone(),
            guided: property.is_some().then_some(result.runs),
            property,
            swarm: detections.found.first().map(|seed| seed + 1),
            inconclusive: result.why_inconclusive(),
        })
    }
}
