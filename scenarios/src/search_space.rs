//! Gives guided search access to a scenario's settings, and loads the variants that it derives.

use rehearsal_sim::plan::Plan;
use rehearsal_sim::time::Span;
use serde_json::{Map, Value};

use crate::load::{Loaded, load_derived};
use crate::report::Report;
use crate::sizes::Sizes;
use crate::swarm::{self, Swarm, heal_time};
use crate::toml_text;

/// Generates and loads variants of a scenario as JSON documents. Unstable.
#[derive(Clone, Copy, Debug)]
pub struct SearchSpace<'a>(pub &'a Loaded);

impl SearchSpace<'_> {
    /// The scenario as written, with its overrides and without `[swarm]`.
    pub fn base(self) -> Map<String, Value> {
        let mut base = self.0.whole.as_object().expect("a scenario is a table").clone();
        base.remove("swarm");
        base
    }

    /// The scenario that `[swarm]` generates for a seed, without the random faults. It keeps the
    /// scenario's own faults and may add a restart at `heal`. `None` without a swarm.
    pub fn generate(self, seed: u64) -> Option<Map<String, Value>> {
        Some(self.0.swarm.as_ref()?.settings(seed))
    }

    /// Whether the command line or the matrix sets a key, so that `[swarm]` does not vary it.
    pub fn is_fixed(self, table: &str, key: &str) -> bool {
        self.0.swarm.as_ref().is_some_and(|swarm| swarm.fixed_value(table, key).is_some())
    }

    /// The fault budget that `[swarm]` sets.
    pub fn budget(self) -> Option<u32> {
        self.0.swarm.as_ref()?.budget
    }

    /// Whether the cluster as written has a size that `[swarm]` does not list.
    pub fn has_undeclared_size(self) -> bool {
        let servers = self.0.plan.nodes.iter().filter(|node| node.role == 0).count();
        let plural = (self.0.entry.roles)()[0].plural;
        let is_undeclared = |swarm: &Swarm| !swarm.declared_sizes().permits(0, plural, servers);
        !self.0.entry.has_node_groups() && self.0.swarm.as_deref().is_some_and(is_undeclared)
    }

    /// The fault families that the search may inject: those of `[swarm]`, or the default ones
    /// without it.
    pub fn families(self) -> Vec<&'static str> {
        match &self.0.swarm {
            Some(swarm) => swarm.family_names(),
            None => swarm::families()
                .filter_map(|(name, is_default, _)| is_default.then_some(name))
                .collect(),
        }
    }

    /// The time at which faults stop.
    pub fn heal(self) -> Span {
        heal_time(&self.0.plan)
    }

    /// Writes a variant as a scenario file and loads the plan from that text.
    ///
    /// # Errors
    /// Returns the diagnostics of an invalid variant.
    pub fn load(self, variant: &Map<String, Value>, seed: u64) -> Result<(String, Plan), Report> {
        let name = &self.0.plan.scenario;
        let mut variant = variant.clone();
        variant.insert(crate::generated::KEY.to_owned(), true.into());
        let text = format!(
            "# Scenario generated from {} with the settings of seed {seed}: profile guided.\n{}\n{}",
            name.replace(char::is_control, " "),
            self.sizes(),
            toml_text::document(&variant)
        );
        let plan = self.reload(&text)?;
        Ok((text, plan))
    }

    /// Loads the plan of a variant's text.
    ///
    /// # Errors
    /// Returns the diagnostics of an invalid variant.
    pub fn reload(self, text: &str) -> Result<Plan, Report> {
        Ok(load_derived(text, &self.0.plan.scenario, &self.0.catalog)?.plan)
    }

    /// Returns the cluster sizes that a variant may shrink to, which are those of the original
    /// scenario.
    fn sizes(self) -> Sizes {
        match (&self.0.swarm, &self.0.sizes) {
            (Some(swarm), _) => swarm.declared_sizes(),
            (None, Some(sizes)) => sizes.clone(),
            (None, None) => {
                let servers = self.0.plan.nodes.iter().filter(|node| node.role == 0).count();
                Sizes::default().with((self.0.entry.roles)()[0].plural, (1..).take(servers))
            }
        }
    }
}
