//! Property tests over scenarios and seeds, for `#[test]` functions.

use std::fmt::Write as _;

use rehearsal_scenarios::shrink::{Budget, Refused, Runner, Shrunk};
use rehearsal_scenarios::{Loaded, Request, Variants, load_all, load_all_text, load_text};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Plan, Watch};
use rehearsal_sim::record::{Head, Judgement, Record, ViolationKind};

use crate::determinism::{self, REPEAT};
use crate::evidence::{Totals, is_unexercised};
use crate::text::path_argument;
use crate::violations::violations;

/// The shrinking budget of a failed test. It is small because proptest reruns failures many times.
pub(crate) const BUDGET: Budget = Budget { runs: 600, events: 600_000 };

/// Runs a scenario, given as text, with every seed and asserts its properties and expectations.
///
/// A scenario with a matrix runs at every point. The crate documentation has an example.
///
/// # Panics
/// On the first failing seed. The message contains the violation, its causal chain, a minimized
/// scenario and the command to reproduce it. Also panics if a property is inconclusive, the scenario is
/// invalid, or there are no seeds.
#[track_caller]
pub fn check(scenario: &str, seeds: impl IntoIterator<Item = u64>, catalog: &[Entry]) {
    if let Err(failure) = check_text(scenario, &mut seeds.into_iter(), catalog, Some(BUDGET)) {
        panic!("{failure}");
    }
}

/// Like [`check`], but returns the failure, for example to assert that a planted bug is caught. It does
/// not shrink, because generators such as proptest do that themselves.
///
/// # Errors
/// The message that [`check`] panics with.
pub fn try_check(
    scenario: &str,
    seeds: impl IntoIterator<Item = u64>,
    catalog: &[Entry],
) -> Result<(), String> {
    check_text(scenario, &mut seeds.into_iter(), catalog, None)
}

/// Searches for the smallest scenario that violates the same property as `scenario` does with `seed`.
/// The resulting text starts with an explanation of the failure.
///
/// # Errors
/// If the scenario is invalid or the run does not fail; see [`Refused`].
pub fn shrink(
    scenario: &str,
    seed: u64,
    catalog: &[Entry],
    budget: Budget,
) -> Result<Shrunk, Refused> {
    let request = Request::of("the scenario");
    let loaded = load_text(scenario.as_bytes(), &request, catalog).map_err(Refused::NoScenario)?;
    shrink_loaded(&loaded, seed, catalog, budget)
}

/// Runs plans without catching panics or reporting progress.
struct Plain(Entry);

impl Runner for Plain {
    fn run(&mut self, plan: &Plan) -> Option<Record> {
        Some((self.0.run)(plan, plan.seed, &Watch::QUIET))
    }

    fn trace(&mut self, plan: &Plan) -> Option<Record> {
        Some((self.0.run)(plan, plan.seed, &Watch::TRACED))
    }
}

/// Like [`shrink`], for a scenario that is already loaded, such as one point of a matrix.
///
/// # Errors
/// As [`shrink`].
pub fn shrink_loaded(
    loaded: &Loaded,
    seed: u64,
    catalog: &[Entry],
    budget: Budget,
) -> Result<Shrunk, Refused> {
    rehearsal_scenarios::shrink::shrink(loaded, seed, catalog, budget, &mut Plain(loaded.entry))
}

/// The minimized scenario as part of a failure message; empty if there is none.
fn smaller(loaded: &Loaded, head: &Head, search: Search<'_>) -> String {
    let Some((catalog, budget)) = search else { return String::new() };
    match shrink_loaded(loaded, head.seed, catalog, budget) {
        Ok(small) => {
            format!("\nthe smallest scenario found with the same violation:\n\n{}", small.text)
        }
        Err(_) => String::new(),
    }
}

/// The catalog and budget for shrinking, if it is enabled.
type Search<'a> = Option<(&'a [Entry], Budget)>;

fn check_text(
    scenario: &str,
    seeds: &mut dyn Iterator<Item = u64>,
    catalog: &[Entry],
    budget: Option<Budget>,
) -> Result<(), String> {
    let request = Request::of("the scenario below");
    let variants = load_all_text(scenario.as_bytes(), &request, catalog)
        .map_err(|report| format!("invalid scenario:\n{report}"))?;
    let search = budget.map(|budget| (catalog, budget));
    check_points(&variants, seeds, "FILE", search).map_err(|failure| {
        format!("{failure}where FILE has this text:\n\n{}\n", scenario.trim_end())
    })
}

/// Like [`check`], for a scenario file (relative to the crate under test) or a bundled scenario
/// such as `raft/leader-crash`.
///
/// # Panics
/// As [`check`] does.
#[track_caller]
pub fn check_file(source: &str, seeds: impl IntoIterator<Item = u64>, catalog: &[Entry]) {
    let result = load_all(&Request::of(source), catalog)
        .map_err(|report| format!("{source} is not a valid scenario:\n{report}"))
        .and_then(|variants| {
            check_points(
                &variants,
                &mut seeds.into_iter(),
                &path_argument(source),
                Some((catalog, BUDGET)),
            )
        });
    if let Err(failure) = result {
        panic!("{failure}");
    }
}

/// Loads a generated scenario and plans the run with its own seed.
#[cfg(feature = "prop")]
pub(crate) fn load_case(scenario: &str, catalog: &[Entry]) -> Result<(Entry, Plan, u64), String> {
    let loaded = load_text(scenario.as_bytes(), &Request::of("the scenario below"), catalog)
        .map_err(|report| format!("invalid scenario:\n{report}"))?;
    let seed = loaded.plan.seed;
    let plan = loaded.plan_for(seed).map_err(|report| report.to_string())?;
    Ok((loaded.entry, Plan::clone(&plan), seed))
}

/// The first violated property or undecided expectation of a generated scenario. Random faults can
/// leave an expectation with nothing to examine, which is no counterexample.
#[cfg(feature = "prop")]
pub(crate) fn violated(head: &Head) -> Option<String> {
    let undecided =
        head.expectations.iter().find(|one| one.holds.is_none() && !is_unexercised(head));
    head.violations
        .first()
        .map(|one| one.property.clone())
        .or(undecided.map(|one| one.expect.clone()))
}

/// Checks a generated scenario with its own seed.
#[cfg(feature = "prop")]
pub(crate) fn try_check_own_seed(scenario: &str, catalog: &[Entry]) -> Result<(), String> {
    let (entry, plan, seed) = load_case(scenario, catalog)?;
    let head = (entry.run)(&plan, seed, &Watch::QUIET).head;
    violated(&head).map_or(Ok(()), |_| try_check(scenario, [head.seed], catalog))
}

/// Every point of the scenario's matrix, or the scenario itself where it has none.
fn check_points(
    variants: &Variants,
    seeds: &mut dyn Iterator<Item = u64>,
    file: &str,
    search: Search<'_>,
) -> Result<(), String> {
    if let [only] = variants.points.as_slice() {
        return check_seeds(only, seeds, file, search);
    }
    let seeds: Vec<u64> = seeds.collect();
    let mut points = variants.points.iter();
    points.try_for_each(|loaded| check_seeds(loaded, &mut seeds.iter().copied(), file, search))
}

fn check_seeds(
    loaded: &Loaded,
    seeds: &mut dyn Iterator<Item = u64>,
    file: &str,
    search: Search<'_>,
) -> Result<(), String> {
    let (mut count, mut evidence) = (0, Totals::default());
    for seed in seeds {
        count += 1;
        let plan = loaded.plan_for(seed);
        let plan = plan.map_err(|report| {
            format!("the scenario generated for seed {seed} is invalid:\n{report}")
        })?;
        let run = |watch: &Watch| (loaded.entry.run)(&plan, seed, watch);
        let record = match count % REPEAT {
            0 => determinism::run_twice::<String>(&Watch::QUIET, |watch| Ok(run(watch)))?,
            _ => run(&Watch::QUIET),
        };
        evidence.add(&Totals::of(&record.head));
        let is_excused = loaded.swarm.is_some() && is_unexercised(&record.head);
        if record.head.verdict != Judgement::Pass && !is_excused {
            // The causal chain needs a trace.
            let (told, reproduce) = failure(loaded, &record.head, &run(&Watch::TRACED), file);
            return Err(told + &smaller(loaded, &record.head, search) + &reproduce);
        }
    }
    if let Some(name) = evidence.unexercised() {
        return Err(format!("inconclusive: `{name}` examined nothing with any seed\n"));
    }
    if count == 0 { Err("there are no seeds to run".to_owned()) } else { Ok(()) }
}

/// The description of a run that did not pass, and the command to reproduce it.
fn failure(loaded: &Loaded, head: &Head, traced: &Record, file: &str) -> (String, String) {
    let mut text = format!("{} (seed {})\n", head.title, head.seed);
    text += &violations(traced, &head.violations, None);
    if head.violations.is_empty() {
        for measured in head.expectations.iter().filter(|measured| measured.holds.is_none()) {
            writeln!(text, "\nundecided: {}\n  what:     {}", measured.expect, measured.measured)
                .expect("a string takes text");
        }
    }
    let is_random = |kind| kind == ViolationKind::Nondeterminism;
    let twice = if head.violations.iter().any(|one| is_random(one.kind)) { " --twice" } else { "" };
    let seed = head.seed;
    let point = loaded.point.as_ref().map(|point| format!(" --point {}", point.number));
    let point = point.unwrap_or_default();
    let reproduce = format!("\nreproduce: cargo run -- run {file} --seed {seed}{point}{twice}\n");
    (anstream::adapter::strip_str(&text).to_string(), reproduce)
}
