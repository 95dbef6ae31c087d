//! Property tests over scenarios and seeds, for `#[test]` functions.

use std::borrow::Cow;
use std::io::Write as _;

use rehearsal_scenarios::shrink::{Budget, Runner, ShrinkError, Shrunk, StopReason};
use rehearsal_scenarios::{Loaded, Request, Variants, load_all, load_all_text, load_text};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Plan, RunOptions};
use rehearsal_sim::record::{Record, RunSummary, RunVerdict, Violation, ViolationKind};

use crate::case::{CaseOutcome, IN_MEMORY, InconclusiveRuns, inconclusive_error, sets_bug_key};
use crate::determinism::{self, REPEAT_INTERVAL};
use crate::evidence::Totals;
use crate::overtime::{Overtime, continue_stalled, violates_progress};
use crate::planted::is_bug_search;
pub(crate) use crate::reproduce::Source;
use crate::text::{counted, escape_controls, plain};
use crate::{page, panics, violations};

/// The environment variable that sets the shrinking budget of a failed test.
const SHRINK_RUNS: &str = "REHEARSAL_SHRINK_RUNS";

/// Runs a scenario, given as text, with every seed and asserts its properties and expectations.
///
/// A scenario with a matrix runs at every point.
///
/// # Panics
/// On the first failing seed. The message contains the violation, its causal chain, a minimized
/// scenario and the call that replays it. Also panics if a property is inconclusive, the scenario is
/// invalid, or there are no seeds. With a planted bug, a seed that never reaches it is skipped, but
/// some seed must reach it.
#[track_caller]
pub fn check(scenario: &str, seeds: impl IntoIterator<Item = u64>, catalog: &[Entry]) {
    if let Err(failure) = check_text(scenario, &mut seeds.into_iter(), catalog, true) {
        panic!("{failure}");
    }
}

/// Like [`check`], but returns the failure, for example to assert that a planted bug is caught. It does
/// not shrink, because generators such as proptest do that themselves.
///
/// # Errors
/// The message that [`check`] panics with.
///
/// # Panics
/// With a planted bug, an error always means that the bug was found: a seed fails with it and not without
/// it. Any other failure panics, such as an invalid scenario or a bug that no seed reached. This does not
/// apply to a valid scenario that expects `violates`, where `Ok` means that the bug was found.
#[track_caller]
pub fn try_check(
    scenario: &str,
    seeds: impl IntoIterator<Item = u64>,
    catalog: &[Entry],
) -> Result<(), String> {
    check_text(scenario, &mut seeds.into_iter(), catalog, false)
}

/// Searches for the smallest scenario that violates the same property as `scenario` does with
/// `seed`. The resulting text starts with an explanation of the failure.
///
/// # Errors
/// If the scenario is invalid or the run does not fail; see [`ShrinkError`].
pub fn shrink(
    scenario: &str,
    seed: u64,
    catalog: &[Entry],
    budget: Budget,
) -> Result<Shrunk, ShrinkError> {
    let request = Request::of("the scenario");
    let loaded =
        load_text(scenario.as_bytes(), &request, catalog).map_err(ShrinkError::NoScenario)?;
    shrink_loaded(&loaded, seed, catalog, budget)
}

/// A runner for the shrinker that neither catches panics nor reports progress.
struct Plain(Entry);

impl Runner for Plain {
    fn run(&mut self, plan: &Plan) -> Option<Record> {
        Some((self.0.run)(plan, plan.seed, &RunOptions::QUIET))
    }

    fn trace(&mut self, plan: &Plan) -> Option<Record> {
        Some((self.0.run)(plan, plan.seed, &RunOptions::TRACED))
    }
}

/// Like [`shrink`], for a scenario that is already loaded, such as one point of a matrix.
///
/// # Errors
/// If the run does not fail, as for [`shrink`].
pub fn shrink_loaded(
    loaded: &Loaded,
    seed: u64,
    catalog: &[Entry],
    budget: Budget,
) -> Result<Shrunk, ShrinkError> {
    rehearsal_scenarios::shrink::shrink(loaded, seed, catalog, budget, &mut Plain(loaded.entry))
}

/// A runner for the shrinker under which a temporary stall is no violation.
struct Patient(Plain);

impl Runner for Patient {
    fn run(&mut self, plan: &Plan) -> Option<Record> {
        let record = self.0.run(plan)?;
        let later = || continue_stalled(&self.0.0, plan, &record.head);
        match violates_progress(&record.head).then(later).flatten() {
            Some(Overtime::Recovers(excused)) => self.0.run(&excused),
            _ => Some(record),
        }
    }

    fn trace(&mut self, plan: &Plan) -> Option<Record> {
        self.0.trace(plan)
    }
}

/// Shrinks the counterexample of a property test. A lasting stall does not shrink to a temporary one.
pub(crate) fn shrink_failure(
    loaded: &Loaded,
    seed: u64,
    catalog: &[Entry],
    budget: Budget,
) -> Result<Shrunk, ShrinkError> {
    // Continuing every candidate is slow, so first check only the result.
    let small = shrink_loaded(loaded, seed, catalog, budget)?;
    let mut runner = Patient(Plain(loaded.entry));
    let mut is_lasting = || {
        let result = load_text(small.text.as_bytes(), &Request::of(IN_MEMORY), catalog).ok();
        let record = result.and_then(|result| runner.run(&result.plan));
        record.is_some_and(|record| violates_progress(&record.head))
    };
    if small.violation.property != "progress" || is_lasting() {
        return Ok(small);
    }
    rehearsal_scenarios::shrink::shrink(loaded, seed, catalog, budget, &mut runner)
}

/// Whether a task of a harness spins. Such a run is slow although it has few events.
pub(crate) fn is_spin(violation: &Violation) -> bool {
    violation.kind == ViolationKind::Panic && violation.property == "livelock"
}

/// The shrinking budget of a failed test. It is small if the test has a planted bug, and so is meant
/// to fail.
pub(crate) fn budget(violation: &Violation, has_bug: bool) -> Budget {
    let runs = match std::env::var(SHRINK_RUNS) {
        Ok(text) if !text.is_empty() => {
            text.parse().unwrap_or_else(|_| panic!("{SHRINK_RUNS} is not a number: {text:?}"))
        }
        _ if is_spin(violation) => 12,
        _ if has_bug => 600,
        _ => 6_000_u64,
    };
    Budget { runs, events: runs.max(600).saturating_mul(1_000) }
}

/// A line that explains how to raise the budget; empty unless shrinking used it up.
pub(crate) fn budget_hint(small: &Shrunk, budget: Budget) -> String {
    if small.ended != StopReason::Budget
        || (small.spent.runs * 2 < budget.runs && small.spent.events * 2 < budget.events)
    {
        return String::new();
    }
    let more = budget.runs.max(1).saturating_mul(10);
    format!("hint: shrinking used up its budget. To raise it, set {SHRINK_RUNS}={more}\n")
}

/// The minimized scenario as part of a failure message; empty if there is none.
fn smaller(loaded: &Loaded, head: &RunSummary, search: Search<'_>) -> String {
    let Some(catalog) = search else { return String::new() };
    let budget = budget(&head.violations[0], is_bug_search(&loaded.plan));
    let Ok(small) = shrink_failure(loaded, head.seed, catalog, budget) else {
        return String::new();
    };
    let hint = budget_hint(&small, budget);
    format!("\n{hint}the smallest scenario found with the same violation:\n\n{}", small.text)
}

/// The catalog for shrinking, if it is enabled.
type Search<'a> = Option<&'a [Entry]>;

#[track_caller]
fn check_text(
    scenario: &str,
    seeds: &mut dyn Iterator<Item = u64>,
    catalog: &[Entry],
    shrinks: bool,
) -> Result<(), String> {
    let variants = match load_all_text(scenario.as_bytes(), &Request::of(IN_MEMORY), catalog) {
        Ok(variants) => variants,
        Err(report) => {
            return Err(inconclusive_error(
                format!("invalid scenario:\n{report}"),
                sets_bug_key(scenario),
            ));
        }
    };
    check_points(&variants, seeds, Source::Text(scenario), shrinks.then_some(catalog))
}

/// Like [`check`], for a scenario file (relative to the crate under test) or a bundled scenario
/// such as `raft/leader-crash`.
///
/// # Panics
/// As [`check`] does.
#[track_caller]
pub fn check_file(source: &str, seeds: impl IntoIterator<Item = u64>, catalog: &[Entry]) {
    let result = match load_all(&Request::of(source), catalog) {
        Ok(variants) => {
            check_points(&variants, &mut seeds.into_iter(), Source::File(source), Some(catalog))
        }
        Err(report) => Err(format!("{source} is not a valid scenario:\n{report}")),
    };
    if let Err(failure) = result {
        panic!("{failure}");
    }
}

/// Checks every point of the scenario's matrix, or the scenario itself if it has none. A counterexample
/// at any point takes precedence over an inconclusive point.
#[track_caller]
fn check_points(
    variants: &Variants,
    seeds: &mut dyn Iterator<Item = u64>,
    source: Source<'_>,
    search: Search<'_>,
) -> Result<(), String> {
    let mut reason = None;
    if let [only] = variants.points.as_slice() {
        reason = panics::quietly(|| check_seeds(only, seeds, source, search))?;
    } else {
        let seeds: Vec<u64> = seeds.collect();
        for loaded in &variants.points {
            let check = || check_seeds(loaded, &mut seeds.iter().copied(), source, search);
            reason = reason.or(panics::quietly(check)?);
        }
    }
    let Some(reason) = reason else { return Ok(()) };
    Err(inconclusive_error(
        reason,
        variants.points.iter().any(|loaded| is_bug_search(&loaded.plan)),
    ))
}

/// Runs one scenario with every seed. Returns `Err` for a counterexample, `Ok(Some(reason))` if the
/// test is inconclusive, and `Ok(None)` if it passes.
fn check_seeds(
    loaded: &Loaded,
    seeds: &mut dyn Iterator<Item = u64>,
    source: Source<'_>,
    search: Search<'_>,
) -> Result<Option<String>, String> {
    let (mut count, mut evidence, mut misses) = (0, Totals::default(), InconclusiveRuns::default());
    let (mut faults_acted, mut is_harness) = (false, false);
    let point = loaded.point.as_ref().map(|point| point.number);
    for seed in seeds {
        count += 1;
        let mut plan = match loaded.plan_for(seed) {
            Ok(plan) => plan,
            Err(report) => {
                let reason =
                    format!("the scenario generated for seed {seed} is invalid:\n{report}");
                return Ok(Some(reason));
            }
        };
        let run = |run_options: &RunOptions| (loaded.entry.run)(&plan, seed, run_options);
        let mut record = match count % REPEAT_INTERVAL {
            0 => determinism::run_twice::<String>(&RunOptions::QUIET, |run_options| {
                Ok(run(run_options))
            })?,
            _ => run(&RunOptions::QUIET),
        };
        if record.head.verdict != RunVerdict::Pass
            && let Some(Overtime::Recovers(excused)) =
                continue_stalled(&loaded.entry, &plan, &record.head)
        {
            plan = Cow::Owned(*excused);
            record = (loaded.entry.run)(&plan, seed, &RunOptions::QUIET);
        }
        let head = &record.head;
        evidence.add(&Totals::of(head));
        faults_acted |= !head.only_missed_faults();
        is_harness |= head.harness().is_some();
        let reproduce = || source.reproduce(head, point);
        let case = CaseOutcome::of(&loaded.entry, &plan, head, loaded.swarm.is_some());
        if let CaseOutcome::Violated(..) = case {
            let traced = (loaded.entry.run)(&plan, seed, &RunOptions::TRACED);
            let mut failure = describe(head, &traced) + &smaller(loaded, head, search);
            // Write an HTML replay only if shrinking is enabled. That excludes `try_check`, which a
            // generator such as proptest may call for many failing cases.
            if search.is_some() {
                failure += &page::in_build_folder(&traced, &source.call(head, point));
            }
            return Err(failure + &reproduce());
        }
        misses.add(&case, head, &name(head), reproduce);
    }
    if count == 0 {
        return Ok(Some("there are no seeds to run".to_owned()));
    }
    let runs = format!("{} of {}", counted(count, "seed"), loaded.plan.title);
    let warnings = evidence.test_warnings(count, loaded.swarm.is_some());
    if is_harness && search.is_some() && !warnings.is_empty() {
        // The test harness would hide `eprintln!` in a passing test.
        _ = writeln!(std::io::stderr(), "{}:{warnings}", escape_controls(&runs));
    }
    Ok(misses.why_inconclusive(is_bug_search(&loaded.plan), &runs).or_else(|| {
        if !faults_acted {
            return Some(format!("inconclusive: a fault had no effect in each of {runs}\n"));
        }
        let name = evidence.unexercised()?;
        Some(format!("inconclusive: `{name}` examined nothing with any seed\n"))
    }))
}

pub(crate) fn name(head: &RunSummary) -> String {
    format!("{} (seed {})", escape_controls(&head.title), head.seed)
}

/// Describes the violations of a run. It repeats the run, because a causal chain needs a trace.
#[cfg(feature = "prop")]
pub(crate) fn failure(entry: &Entry, plan: &Plan, head: &RunSummary) -> String {
    describe(head, &(entry.run)(plan, head.seed, &RunOptions::TRACED))
}

/// Describes the violations in `head`, with the causal chains of a traced run.
pub(crate) fn describe(head: &RunSummary, traced: &Record) -> String {
    let (mut found, mut backtrace) = (head.violations.clone(), String::new());
    if let Some(panic) = panics::take_last()
        && let Some(violation) = found.iter_mut().find(|violation| panic.is(violation))
    {
        violation.message += &format!(" (at {})", panic.location);
        backtrace = panic.backtrace();
    }
    format!("{}\n{}{backtrace}", name(head), plain(&violations::for_test(traced, &found)))
}
