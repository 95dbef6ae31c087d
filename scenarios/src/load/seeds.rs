//! The plan of each seed, which a swarm generates as text and the loader reads.

use std::borrow::Cow;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Plan;

use super::{Loaded, load_derived};
use crate::report::Report;
use crate::swarm::SwarmScenario;

impl Loaded {
    /// Returns the plan to run with `seed`: the one that the swarm generates, or the scenario's own
    /// if it has no swarm.
    ///
    /// # Errors
    /// Returns the diagnostics of an invalid generated scenario. The generator is designed not to
    /// produce one.
    pub fn plan_for(&self, seed: u64) -> Result<Cow<'_, Plan>, Report> {
        match &self.swarm {
            None => Ok(Cow::Borrowed(&self.plan)),
            Some(swarm) => Ok(Cow::Owned(swarm.generate(seed, plan_of)?.plan)),
        }
    }

    /// Returns the scenario that the swarm generates for `seed`, or `None` if there is no swarm.
    ///
    /// # Errors
    /// See [`Loaded::plan_for`].
    pub fn swarm_scenario(&self, seed: u64) -> Option<Result<SwarmScenario, Report>> {
        self.swarm.as_ref().map(|swarm| swarm.generate(seed, plan_of))
    }
}

fn plan_of(text: &str, name: &str, catalog: &[Entry]) -> Result<Plan, Report> {
    Ok(load_derived(text, name, catalog)?.plan)
}
