//! Minimizes counterexamples.
//!
//! Given a scenario and a seed that violate a property, [`shrink`] searches for the smallest
//! scenario that still violates it. The result is an ordinary scenario file with an explanation.
//!
//! Each candidate is loaded and run, and is kept if it has a violation of the same property and
//! kind. The random choices for a message are keyed by that message, so removing a fault leaves
//! most of the run unchanged. Passes over the faults, settings, cluster, workload and times repeat
//! until none makes progress or the budget is exhausted.
//!
//! This module uses no files, threads or clocks. The caller runs the plans through a [`Runner`].

mod candidate;
mod cluster;
mod ddmin;
mod expansion;
mod explanation;
mod faults;
mod file;
mod occurrences;
mod operations;
mod search;
mod settings;
mod times;
mod windows;
mod workload;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Plan;
use rehearsal_sim::record::{Record, RunVerdict, Violation, ViolationKind};

use self::candidate::Candidate;
use self::search::ShrinkSearch;
use crate::control::Control;
use crate::load::{Loaded, load_candidate};
use crate::report::Report;

/// Runs plans on behalf of the shrinker.
pub trait Runner {
    /// Runs a plan with its own seed, without a trace. Return `None` to stop the search, for
    /// example after an interrupt or a timeout.
    fn run(&mut self, plan: &Plan) -> Option<Record>;

    /// Runs a plan with a trace, to list its operations or explain its failure. With `None`,
    /// individual operations are not removed and the explanation is empty.
    fn trace(&mut self, plan: &Plan) -> Option<Record>;

    /// Called whenever the best scenario changes, with its text, its size and the cost so far.
    fn smaller(&mut self, text: &str, size: &Size, spent: ShrinkCost) {
        let _ = (text, size, spent);
    }
}

/// Limits on the cost of shrinking. They count work instead of time, so that a search stops at the
/// same point on every machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// The maximum number of runs.
    pub runs: u64,
    /// The maximum number of events over all runs. The run that reaches this limit is the last.
    pub events: u64,
}

impl Default for Budget {
    fn default() -> Budget {
        Budget { runs: 10_000, events: 12_000_000 }
    }
}

/// The work that a shrink search has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct ShrinkCost {
    /// The number of runs, including that of the original scenario.
    pub runs: u64,
    /// The total number of events in those runs.
    pub events: u64,
}

/// The reason why a shrink search stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum StopReason {
    /// No pass can make the scenario smaller.
    Smallest,
    /// The budget was exhausted, or a recurring fault could not be replaced with its occurrences.
    Budget,
    /// The [`Runner`] stopped the search.
    Stopped,
}

/// The size of a counterexample.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Size {
    /// The number of fault operations in the run. Each injection that had an effect counts as one,
    /// and so does its end, such as a restart, if that came before the run ended.
    pub fault_operations: u64,
    /// The number of `[[fault]]` tables.
    pub faults: u64,
    /// The number of nodes in the protocol's first role.
    pub servers: u64,
    /// The number of nodes in all other roles.
    pub clients: u64,
    /// The number of client operations invoked.
    pub operations: u64,
    /// The scenario's `duration`, in nanoseconds.
    pub duration_ns: u64,
    /// The number of simulation events until the violation.
    pub events: u64,
}

impl Size {
    pub(crate) fn of(plan: &Plan, record: &Record) -> Size {
        let servers = plan.nodes.iter().filter(|node| node.role == 0).count() as u64;
        Size {
            fault_operations: record.strikes.iter().map(|occurrence| occurrence.operations()).sum(),
            faults: plan.faults.len() as u64,
            servers,
            clients: plan.nodes.len() as u64 - servers,
            operations: record.head.operations.called,
            duration_ns: plan.duration.0,
            events: record.head.events,
        }
    }
}

/// A minimized counterexample.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// A scenario file that reproduces the violation, with the explanation in a header comment.
    pub text: String,
    /// An explanation of the failure, one sentence per item. It lists no events if the final run
    /// was not traced.
    pub story: Vec<String>,
    /// The violation in the minimized run.
    pub violation: Violation,
    /// The digest of the original run.
    pub digest: String,
    /// The seed of the minimized scenario. It differs from the original if another seed gave a
    /// smaller failure.
    pub seed: u64,
    /// The size of the original counterexample.
    pub before: Size,
    /// The size of the minimized counterexample.
    pub after: Size,
    /// The cost of the search.
    pub spent: ShrinkCost,
    /// Why the search stopped.
    pub ended: StopReason,
}

/// The reason why a scenario cannot be shrunk.
#[derive(Clone, Debug)]
pub enum ShrinkError {
    /// The run passes.
    Passes,
    /// The run is inconclusive, for these reasons.
    Inconclusive(Vec<String>),
    /// The scenario, or the one that its swarm generates, is invalid.
    NoScenario(Report),
    /// The [`Runner`] stopped the search before the first run finished.
    Stopped,
}

/// Minimizes a scenario that fails with `seed`.
///
/// The search starts from the scenario merged with its base files and overrides or, for a swarm,
/// from the scenario generated for `seed`. `catalog` must contain its protocol.
///
/// The cluster stays within the sizes that a generator declared. If the run passes without its
/// planted bug, so does the result; `runner` also receives these control runs, which the budget
/// does not count.
///
/// # Errors
/// Returns a [`ShrinkError`] if there is no failing run to start from.
pub fn shrink(
    loaded: &Loaded,
    seed: u64,
    catalog: &[Entry],
    budget: Budget,
    runner: &mut dyn Runner,
) -> Result<Shrunk, ShrinkError> {
    let name = loaded.plan.scenario.as_str();
    let text = loaded.standalone_text(seed).map_err(ShrinkError::NoScenario)?;
    let start = load_candidate(&text, name, catalog);
    let start = start.map_err(ShrinkError::NoScenario)?;
    let record = runner.run(&start.plan).ok_or(ShrinkError::Stopped)?;
    let Some(violation) = record.head.violations.first() else {
        return Err(error_without_violation(&record));
    };
    let (candidate, goal) = (Candidate::new(&start.whole), violation.clone());
    let (before, digest) = (Size::of(&start.plan, &record), record.head.digest.clone());
    let mut search =
        ShrinkSearch::new((name, catalog), &start, (candidate, record), goal, (budget, runner));
    search.report_progress();
    run_passes(&mut search);
    let traced = search.trace();
    let story = traced.as_ref().map(|record| explanation::sentences(record, search.violation()));
    let note = search.control.and_then(explanation::control).map(str::to_owned);
    let is_incomplete = search.ended.is_none() && expansion::has_recurring(&search.best);
    let caveat = is_incomplete.then(|| explanation::RECURRING.to_owned());
    if is_incomplete {
        search.ended = Some(StopReason::Budget);
    }
    let story: Vec<String> =
        note.into_iter().chain(caveat).chain(story.unwrap_or_default()).collect();
    let from = file::Origin { scenario: name, seed };
    Ok(Shrunk {
        text: file::write(&search, &from, &story, before),
        story,
        violation: search.violation().clone(),
        digest,
        seed: search.best.plan.seed,
        before,
        after: search.size(),
        spent: search.spent,
        ended: search.ended.unwrap_or(StopReason::Smallest),
    })
}

fn error_without_violation(record: &Record) -> ShrinkError {
    if record.head.verdict == RunVerdict::Pass {
        return ShrinkError::Passes;
    }
    let undecided = record.head.expectations.iter().filter(|measured| measured.holds.is_none());
    ShrinkError::Inconclusive(
        undecided.map(|one| format!("{}: {}", one.expect, one.measured)).collect(),
    )
}

/// The maximum number of rounds of all passes. Three or four are typical.
const MAX_ROUNDS: u32 = 32;

/// Runs all shrink passes. Most are repeated, because one reduction can enable another.
///
/// A failed expectation on a measurement, such as throughput, would fail trivially without load.
/// For such a failure, the cluster, the workload and the duration are left unchanged.
fn run_passes(search: &mut ShrinkSearch<'_>) {
    let is_measured = search.goal.kind == ViolationKind::Expectation;
    let budget = search.budget;
    // Each phase may use the budget up to this many twelfths, so that a slow one leaves some for the
    // others. Returns whether the phase before was cut short.
    let allow = |search: &mut ShrinkSearch<'_>, twelfths: u64| {
        let [runs, events] =
            [budget.runs, budget.events].map(|all| all - all / 12 * (12 - twelfths));
        search.budget = Budget { runs, events };
        search.ended.take_if(|ended| *ended == StopReason::Budget).is_some()
    };
    // Operations are removed last, since faults are easier to remove under a dense workload.
    let has_operations = !is_measured && search.size().operations > 1;
    allow(search, if has_operations { 7 } else { 10 });
    if !is_measured && search.control == Some(Control::FailsAlike) {
        search.attempt_without(&["bug"]);
    }
    settings::remove_other_expectations(search);
    faults::remove_idle_faults(search);
    if !is_measured {
        settings::shorten_run(search);
    }
    faults::remove_fault_types(search);
    settings::remove_noise(search);
    faults::remove_faults(search);
    expansion::expand(search);
    windows::force_probabilities(search);
    repeat_passes(search, is_measured);
    let mut is_unfinished = allow(search, 10);
    while !is_measured
        && (operations::remove_operations(search) || std::mem::take(&mut is_unfinished))
    {
        repeat_passes(search, is_measured);
        is_unfinished = false;
    }
    is_unfinished |= allow(search, 12);
    // Rounding takes many runs and rarely enables another reduction, so it comes last.
    times::round_times(search);
    faults::remove_faults(search);
    if !is_measured {
        settings::shorten_run(search);
        workload::remove_unused_keys(search);
    }
    faults::sort_by_time(search);
    if is_unfinished {
        search.ended.get_or_insert(StopReason::Budget);
    }
}

fn repeat_passes(search: &mut ShrinkSearch<'_>, is_measured: bool) {
    // Two passes can undo each other's changes, so stop when a candidate repeats.
    let mut seen = Vec::new();
    for _ in 0..MAX_ROUNDS {
        seen.push(search.best.candidate.clone());
        faults::remove_faults(search);
        faults::remove_budgets(search);
        if expansion::has_recurring(&search.best) {
            expansion::expand(search);
        }
        windows::fuse_repeats(search);
        windows::widen(search);
        windows::merge_pairs(search);
        faults::shorten_durations(search);
        if !is_measured {
            settings::shorten_run(search);
        }
        settings::reset_to_defaults(search);
        if !is_measured {
            cluster::reduce_nodes(search);
            workload::reduce(search);
        }
        faults::merge_targets(search);
        faults::remove_targets(search);
        faults::reduce_counts(search);
        faults::remove_pairs(search);
        faults::try_other_seeds(search);
        faults::sort_by_time(search);
        if !is_measured {
            settings::shorten_run(search);
        }
        if seen.contains(&search.best.candidate) || search.ended.is_some() {
            return;
        }
    }
    search.ended = Some(StopReason::Budget);
}

impl Loaded {
    /// Returns a self-contained scenario file for `seed`, with the base files, overrides and matrix
    /// point merged in. For a swarm, this is the generated scenario.
    ///
    /// # Errors
    /// See [`Loaded::plan_for`].
    pub fn standalone_text(&self, seed: u64) -> Result<String, Report> {
        if let Some(generated) = self.swarm_scenario(seed) {
            return Ok(generated?.text);
        }
        let candidate = Candidate::new(&self.whole).with(&["seed"], serde_json::json!(seed));
        Ok(candidate
            .with(&["title"], serde_json::json!(self.plan.title))
            .text_with(self.sizes.as_ref(), self.generated))
    }
}

// Names from earlier releases, kept for compatibility.
#[doc(hidden)]
pub use self::{ShrinkCost as Spent, ShrinkError as Refused, StopReason as Ended};
