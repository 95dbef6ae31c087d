//! Swarm testing: generates a random fault schedule for each seed.
//!
//! Varying which faults occur finds more bugs than varying only their rates, because a fault family
//! that is always enabled can mask bugs that appear without it (Groce, Zhang, Eide, Chen and Regehr
//! 2012, "Swarm testing"). A typical run therefore disables about half of the families and samples
//! the rates of the others from wide ranges. It also randomizes the cluster size and the protocol's
//! limits.
//!
//! The generator produces ordinary scenario text, and the plan is loaded from that text. It can
//! therefore be printed, saved or edited, and rerunning it gives the same digest.

mod budgeted;
mod families;
mod generate;
mod rng;
mod roles;

use std::fmt;
use std::sync::Arc;

use rehearsal_sim::catalog::{ENGINE_METRICS, Entry};
use rehearsal_sim::plan::{ErasedConfig, Plan, PlannedNode};
use rehearsal_sim::time::Span;
use serde_json::{Map, Value};

use crate::diagnose;
use crate::language::{Profiles, SwarmTable};
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::Report;
use crate::resolve::with_paths;
use crate::round_trips::longest;
use crate::sizes::Sizes;
use crate::values::Names;
use families::{FAMILIES, Family};
use rng::SwarmRng;
use roles::Roles;

pub(crate) use families::{families, names};

/// Generates a random scenario for each seed, as configured by a `[swarm]` table.
pub struct Swarm {
    /// The scenario without its `[swarm]` table.
    base: Value,
    /// The keys that the command line or the matrix sets. They are not randomized.
    fixed_keys: Vec<Path>,
    /// The scenario's median round-trip time, which applies if the latency is not randomized.
    round_trip: Span,
    /// The longest round trip between regions, or zero.
    wan_round_trip: Span,
    /// The name of the generated scenarios.
    scenario: String,
    catalog: Vec<Entry>,
    entry: Entry,
    profiles: [u32; 4],
    families: Vec<&'static Family>,
    roles: Roles,
    sizes: Vec<u32>,
    limits: bool,
    pub(crate) budget: Option<u32>,
    reaches: Vec<String>,
    heal: Span,
    /// The number of the scenario's own faults, which precede the generated ones.
    scripted_faults: usize,
    config: ErasedConfig,
    /// The name and parameters of each node that overrides protocol parameters.
    node_configs: Vec<(String, ErasedConfig)>,
}

impl fmt::Debug for Swarm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Swarm").field("scenario", &self.scenario).finish_non_exhaustive()
    }
}

/// The profile names, in the same order as [`DEFAULT_WEIGHTS`].
const PROFILES: [&str; 4] = ["swarm", "everything", "points", "calm"];
/// The default profile weights, in percent. Enabling all families finds common bugs, random subsets
/// find rare ones, and faults triggered by protocol events find the rarest.
const DEFAULT_WEIGHTS: [u32; 4] = [60, 15, 20, 5];
/// Generated timeouts are multiples of the round trip. This cap keeps them from overflowing.
const MAX_ROUND_TRIP: Span = Span::secs(30 * 24 * 3600);
/// A sweep must hit every coverage goal if it has at least this many seeds.
const MIN_COVERAGE_SEEDS: u64 = 1_000;
/// Ids of the random streams that do not belong to a fault family.
const STREAM_PROFILE: u32 = 1_000;
const STREAM_SIZE: u32 = 1_001;
const STREAM_LATENCY: u32 = 1_002;
const STREAM_LIMITS: u32 = 1_003;
const STREAM_POINTS: u32 = 1_004;
/// Added to a family's number to get the random stream that decides whether it is enabled.
const STREAM_IS_ON: u32 = 2_000;
/// Added to a family's number to get the random stream for its faults on the roles in
/// `swarm.roles`.
const STREAM_ROLES: u32 = 3_000;

/// The scenario that a swarm generated for one seed.
#[derive(Clone, Debug)]
pub struct SwarmScenario {
    /// The plan to run.
    pub plan: Plan,
    /// The equivalent scenario file, which can be saved and rerun.
    pub text: String,
    /// The chosen profile: `swarm`, `everything`, `points` or `calm`.
    pub profile: &'static str,
    /// The names of the enabled fault families.
    pub families: Vec<&'static str>,
}

impl Swarm {
    /// Returns the probes and metrics that must be nonzero in at least one run of a sweep over
    /// `seeds` seeds. The list is empty for fewer than 1000 seeds.
    pub fn coverage_goals(&self, seeds: u64) -> &[String] {
        if seeds < MIN_COVERAGE_SEEDS { &[] } else { &self.reaches }
    }

    /// Reads `[swarm]`, if there is one.
    pub(crate) fn read(
        ctx: &mut LoadContext<'_>,
        plan: &Plan,
        entry: &Entry,
        catalog: &[Entry],
        fixed_keys: &[Path],
    ) -> Option<Arc<Swarm>> {
        let path = Path::of("swarm");
        ctx.tree.at(&path)?;
        let table = ctx.read::<SwarmTable>(&path)?;
        let profiles = profiles(ctx, &path.key("profiles"), table.profiles.as_ref())?;
        let all = || FAMILIES.iter().filter(|family| family.is_default).collect();
        let families = match &table.families {
            None => Some(all()),
            Some(names) => read_families(ctx, names, &path.key("families")),
        };
        let without = match &table.without {
            None => Some(Vec::new()),
            Some(names) => read_families(ctx, names, &path.key("without")),
        };
        let with = match &table.with {
            None => Some(Vec::new()),
            Some(names) => read_families(ctx, names, &path.key("with")),
        };
        let (mut families, without): (Vec<&Family>, _) = (families?, without?);
        for family in with? {
            if !families.iter().any(|other| other.name == family.name) {
                families.push(family);
            }
        }
        families.retain(|family| !without.iter().any(|other| other.name == family.name));
        let is_calm =
            PROFILES.iter().zip(profiles).all(|(name, weight)| *name == "calm" || weight == 0);
        if table.budget.is_some() && (is_calm || families.is_empty()) {
            ctx.report(diagnose::budget_without_faults(ctx.site(&path.key("budget"))));
        }
        let sizes = table.sizes.unwrap_or_else(|| (1..=7).collect());
        if sizes.is_empty() || sizes.iter().any(|size| !(1..=100).contains(size)) {
            ctx.report(diagnose::sizes_out_of_range(ctx.site(&path.key("sizes"))));
            return None;
        }
        let reaches = match &table.reaches {
            None => Vec::new(),
            Some(names) => read_coverage_goals(ctx, names, &path.key("reaches"), entry)?,
        };
        let roles = match &table.roles {
            None => Roles::default(),
            Some(names) => Roles::read(ctx, names, plan, entry)?,
        };
        let heal = heal_time(plan);
        let mut base = ctx.tree.to_json();
        for key in ["swarm", "matrix", "extends"] {
            base.as_object_mut().expect("a scenario is a table").remove(key);
        }
        Some(Arc::new(Swarm {
            base,
            fixed_keys: fixed_keys.to_vec(),
            round_trip: Span(plan.network.latency.median().0.saturating_mul(2)).min(MAX_ROUND_TRIP),
            wan_round_trip: longest(&plan.network, plan.settings(), &|_| true).min(MAX_ROUND_TRIP),
            scenario: plan.scenario.clone(),
            catalog: catalog.to_vec(),
            entry: entry.with_kinds_of(plan),
            profiles,
            families,
            roles,
            sizes,
            limits: table.limits.unwrap_or(true),
            budget: table.budget.map(u32::from),
            reaches,
            heal,
            scripted_faults: plan.faults.len(),
            config: plan.config.clone(),
            node_configs: node_configs(plan),
        }))
    }

    pub(crate) fn declared_sizes(&self) -> Sizes {
        Sizes::default().with((self.entry.roles)()[0].plural, self.sizes.iter().copied())
    }

    /// The scenario of a seed without its random faults.
    pub(crate) fn settings(&self, seed: u64) -> Map<String, Value> {
        generate::scenario_json(self, seed, self.profile(seed), false).0
    }

    pub(crate) fn family_names(&self) -> Vec<&'static str> {
        self.families.iter().map(|family| family.name).collect()
    }

    fn profile(&self, seed: u64) -> &'static str {
        PROFILES[SwarmRng::new(seed, STREAM_PROFILE).weighted(&self.profiles)]
    }

    /// Generates the scenario of a seed. `load` takes its text, name and catalog.
    pub(crate) fn generate(
        &self,
        seed: u64,
        load: fn(&str, &str, &[Entry]) -> Result<Plan, Report>,
    ) -> Result<SwarmScenario, Report> {
        let profile = self.profile(seed);
        let (text, families) = generate::scenario_text(self, seed, profile);
        let mut plan = load(&text, &self.scenario, &self.catalog)?;
        plan.fault_check_mut().scripted = self.scripted_faults;
        let mut generated = SwarmScenario { plan, text, profile, families };
        if let Some(budget) = self.budget {
            budgeted::add_faults(self, &mut generated, seed, budget);
        }
        Ok(generated)
    }

    /// Returns the value of a setting if the command line or the matrix sets it.
    pub(crate) fn fixed_value(&self, table: &str, key: &str) -> Option<&Value> {
        let path = Path::of(table).key(key);
        let covers = |fixed: &Path| fixed.is_prefix_of(&path) || path.is_prefix_of(fixed);
        self.fixed_keys.iter().any(covers).then(|| self.base.get(table)?.get(key)).flatten()
    }

    /// Whether `family` is enabled for this profile and seed.
    fn is_on(&self, profile: &str, family: &Family, seed: u64) -> bool {
        match profile {
            "calm" => false,
            "everything" => true,
            _ => SwarmRng::new(seed, STREAM_IS_ON + family.number).percent(50),
        }
    }
}

pub(crate) fn heal_time(plan: &Plan) -> Span {
    plan.heal.map_or(Span(plan.duration.0 / 10 * 6), |heal| Span(heal.0))
}

fn node_configs(plan: &Plan) -> Vec<(String, ErasedConfig)> {
    let own = |node: &PlannedNode| Some((node.name.clone(), node.config.clone()?));
    plan.nodes.iter().filter_map(own).collect()
}

fn profiles(ctx: &mut LoadContext<'_>, path: &Path, table: Option<&Profiles>) -> Option<[u32; 4]> {
    let Some(table) = table else { return Some(DEFAULT_WEIGHTS) };
    let weights = [table.swarm, table.everything, table.points, table.calm];
    let weights = weights.map(|weight| weight.unwrap_or(0));
    if weights.iter().all(|weight| *weight == 0) {
        ctx.report(diagnose::empty_profiles(ctx.site(path)));
        return None;
    }
    Some(weights)
}

fn read_families(
    ctx: &mut LoadContext<'_>,
    names: &Names,
    path: &Path,
) -> Option<Vec<&'static Family>> {
    let mut families = Some(Vec::new());
    for (name, at) in with_paths(names, path) {
        match (FAMILIES.iter().find(|family| family.name == name), &mut families) {
            (Some(family), Some(families)) => families.push(family),
            (Some(_), None) => {}
            (None, _) => {
                ctx.report(diagnose::unknown_family(ctx.site(&at), name, &all_names()));
                families = None;
            }
        }
    }
    families
}

/// Checks that each coverage goal in `swarm.reaches` names a probe or a simulator metric.
fn read_coverage_goals(
    ctx: &mut LoadContext<'_>,
    names: &Names,
    path: &Path,
    entry: &Entry,
) -> Option<Vec<String>> {
    let probes = entry.probes.iter().map(|probe| probe.name);
    let known: Vec<&str> = probes.chain(ENGINE_METRICS.iter().copied()).collect();
    let mut all = Some(Vec::new());
    for (name, at) in with_paths(names, path) {
        if !known.contains(&name) {
            ctx.report(diagnose::unknown_metric(ctx.site(&at), name, &known));
            all = None;
        }
        if let Some(all) = &mut all {
            all.push(name.to_owned());
        }
    }
    all
}

fn all_names() -> Vec<&'static str> {
    names().collect()
}
