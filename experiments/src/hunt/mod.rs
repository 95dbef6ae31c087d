//! Searches for planted bugs. Reports which property detects each bug, how often, and which faults
//! make detection more likely.

mod campaign;
pub mod guided;
mod row;

use std::collections::BTreeSet;
use std::ops::Range;

use rehearsal_scenarios::shrink::Budget;
use rehearsal_scenarios::{Loaded, Request, did_you_mean, load, similar};
use rehearsal_sim::bug::BugInfo;
use rehearsal_sim::catalog::Entry;

use self::campaign::Detections;
use crate::error::Failure;
use crate::runner::Options;
use crate::shrinker::Shrinker;
use crate::statistics::{Proportion, Ratio};
use crate::text::escape_controls;

pub use row::{Outcome, Row, Shortest};

/// The settings of a hunt.
pub struct Config {
    pub seeds: Range<u64>,
    /// If no seed finds the bug, continue up to this seed or the first detection.
    pub rare: Option<u64>,
    /// Stop at the lowest seed that finds the bug.
    pub until_found: bool,
    /// Shrink the first failing seed.
    pub shrink: bool,
    pub options: Options,
}

/// A planted bug and the scenario to hunt it with.
pub struct Target {
    entry: Entry,
    bug: BugInfo,
    scenario: String,
}

/// Checks that violations are reported at all. `canary` is a scenario that must violate `property`
/// with every seed.
pub fn check_canary(canary: &Loaded, property: &str, options: Options) -> Result<(), Failure> {
    let seeds = 0..4;
    let mut detections = Detections::default();
    detections.run(canary, seeds.clone(), false, Options { jobs: Some(1), ..options })?;
    let caught_by = detections.property().map(|(property, _)| property);
    if detections.found.len() as u64 == seeds.end && caught_by == Some(property) {
        return Ok(());
    }
    Err(Failure::OwnPanic(format!(
        "the canary must fail with every seed, but failed with {} of {}: violations are not \
         being reported",
        detections.found.len(),
        seeds.end
    )))
}

/// Looks up bugs by name or id, or returns all bugs if `bugs` is empty. `scenario` overrides each
/// bug's default scenario.
pub fn targets(
    catalog: &[Entry],
    bugs: &[String],
    scenario: Option<&str>,
) -> Result<Vec<Target>, Failure> {
    let all = catalog.iter().flat_map(|entry| (entry.bugs)().into_iter().map(|bug| (*entry, bug)));
    // The catalog may list a protocol with several state machines. Use the first entry for each
    // bug.
    let mut slugs = BTreeSet::new();
    let all: Vec<(Entry, BugInfo)> = all.filter(|(_, bug)| slugs.insert(bug.slug)).collect();
    let target = |(entry, bug): &(Entry, BugInfo)| {
        let swarm = || format!("{}/swarm", entry.name);
        let named = scenario.or(bug.hunt).map(str::to_owned);
        Target { entry: *entry, bug: *bug, scenario: named.unwrap_or_else(swarm) }
    };
    if all.is_empty() {
        return Err(Failure::new("no protocol has a planted bug", "see `list protocols`"));
    }
    if bugs.is_empty() {
        return Ok(all.iter().map(target).collect());
    }
    let mut found = Vec::new();
    for name in bugs {
        let has_name = |(entry, bug): &&(Entry, BugInfo)| entry.names_bug(name, bug);
        let Some(one) = all.iter().find(has_name) else {
            let known = all.iter().flat_map(|(_, bug)| [Some(bug.slug), bug.id]).flatten();
            let help = match did_you_mean(&similar(name, BTreeSet::from_iter(known)), '`') {
                Some(question) => format!("{question} `list bugs` shows all"),
                None => "`list bugs` shows all".to_owned(),
            };
            return Err(Failure::new(format!("there is no bug {}", escape_controls(name)), help));
        };
        found.push(target(one));
    }
    Ok(found)
}

impl Target {
    /// Loads the scenario with the bug enabled.
    pub fn load(&self, catalog: &[Entry]) -> Result<Loaded, Failure> {
        let bug = [self.bug.slug.to_owned()];
        let request = Request { bug: &bug, ..Request::of(&self.scenario) };
        load(&request, catalog).map_err(|report| {
            let text = report.render(true);
            let (slug, text) = (self.bug.slug, text.trim_end());
            Failure::Diagnosed(format!(
                "{text}\n(to hunt {slug}; name another scenario with --scenario)"
            ))
        })
    }

    /// Hunts the bug in the scenario that [`Target::load`] returned.
    pub fn hunt(
        &self,
        loaded: &Loaded,
        catalog: &[Entry],
        config: &Config,
    ) -> Result<Row, Failure> {
        let mut detections = Detections::default();
        detections.run(loaded, config.seeds.clone(), config.until_found, config.options)?;
        let end = config.seeds.end;
        if let Some(rare) = config.rare.filter(|rare| *rare > end && detections.found.is_empty()) {
            detections.run(loaded, end..rare, true, config.options)?;
        }
        let first = detections.found.first().copied().filter(|_| config.shrink);
        let shortest = match first {
            Some(seed) => shortest(loaded, seed, catalog, config.options)?,
            None => None,
        };
        Ok(self.row(&detections, shortest))
    }

    fn row(&self, detections: &Detections, shortest: Option<Shortest>) -> Row {
        let found = detections.found.len() as u64;
        let (triggers, suppressors) = detections.ratios().into_iter().partition(Ratio::is_trigger);
        let outcome = match (found, detections.evaluations) {
            (0, 0) => Outcome::NeverReached,
            (0, _) if detections.unrelated > 0 => Outcome::FailsWithoutBug,
            (0, _) => Outcome::NotFound,
            _ => Outcome::Found,
        };
        let property = detections.property();
        Row {
            protocol: self.entry.name,
            bug: self.bug.slug,
            labels: self.entry.vocabulary().properties,
            id: self.bug.id,
            sentence: self.bug.sentence,
            source: self.bug.source,
            scenario: self.scenario.clone(),
            expected: self.bug.property,
            property: property.map(|(property, _)| property.to_owned()),
            kind: property.map(|(_, kind)| kind),
            caught_by: detections
                .caught_by
                .iter()
                .map(|(property, (_, seeds))| (property.clone(), *seeds))
                .collect(),
            outcome,
            seeds: detections.seeds,
            found,
            inconclusive: detections.inconclusive,
            unrelated_failures: detections.unrelated,
            first_seed: detections.found.first().copied(),
            rate: Proportion::of(found, detections.seeds),
            evaluations: detections.evaluations,
            reached: detections.reached,
            shortest,
            triggers,
            suppressors,
        }
    }
}

/// Shrinks the failing run of `seed`, and returns the size of the result.
fn shortest(
    loaded: &Loaded,
    seed: u64,
    catalog: &[Entry],
    options: Options,
) -> Result<Option<Shortest>, Failure> {
    let found = Shrinker::new(loaded, options, Budget::default(), None).shrink(seed, catalog)?;
    Ok(found.ok().map(|shrunk| Shortest {
        seed: shrunk.seed,
        fault_operations: shrunk.after.fault_operations,
        servers: shrunk.after.servers,
        clients: shrunk.after.clients,
        operations: shrunk.after.operations,
        events: shrunk.after.events,
    }))
}
