//! Runs guided search on a scenario, in parallel.

mod space;

use std::sync::Arc;
use std::time::Instant;

use rehearsal_scenarios::{Loaded, SearchSpace};
use rehearsal_sim::observe::ObservedRun;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Check, CheckStatus, RunSummary, RunVerdict, ViolationKind};

use self::space::Setups;
use super::engine::{Candidate, Observed, SEEDS, Search, Setup, Trial};
use super::{Counterexample, Exploration, Guided};
use crate::error::Failure;
use crate::evidence::{Total, Totals};
use crate::findings::Findings;
use crate::progress::Task;
use crate::runner::{Event, Options, Runner};
use crate::{exec, panics, planted, violations};

/// The minimum and maximum number of runs in a generation, which is a batch of parallel runs. All
/// its schedules are chosen before any of them runs, so the thread count cannot affect the search.
/// The first generations are small, so that their results guide the search early.
const GENERATION: [u64; 2] = [8, 64];
/// The search gives up after this many runs that also fail without the planted bug.
const MAX_UNRELATED: u64 = 64;

struct Outcome {
    observed: Observed,
    evidence: Totals,
    counterexample: Option<Counterexample>,
}

pub(super) fn search(
    loaded: &Loaded,
    guided: Guided,
    watch: &mut dyn FnMut(&Exploration),
) -> Result<Exploration, Failure> {
    let Guided { runs, options, keeps_going, .. } = guided;
    let seed = guided.seed.unwrap_or(loaded.plan.seed);
    let deadline = guided.time_budget.and_then(|budget| Instant::now().checked_add(budget));
    let is_late = || deadline.is_some_and(|deadline| Instant::now() >= deadline);
    let mut findings = Findings::accepting(guided.accepted.iter().copied());
    let mut setups = Setups::new(loaded)?;
    setups.find_subtypes(seed)?;
    let observe = (loaded.entry.stage)(&loaded.plan).observed_run().ok_or_else(|| {
        Failure::new("this catalog entry cannot record coverage", "create it with `Entry::of`")
    })?;
    let mut result =
        Exploration { skipped_expectations: setups.skipped.clone(), ..Exploration::default() };
    let (mut search, mut latest) = (Search::new(seed), None);
    let mut indicator = deadline.is_none().then(|| (options.progress)(Task::Runs(runs)));
    while result.runs < runs
        && (keeps_going || result.counterexample.is_none())
        && (result.runs == 0 || !is_late())
        && result.unrelated_runs < MAX_UNRELATED
    {
        let count = (result.runs / 8).clamp(GENERATION[0], GENERATION[1]).min(runs - result.runs);
        let mut trials = Vec::new();
        for _ in 0..count {
            let candidate = next(&mut search, &setups, &mut latest)?;
            let mut trial = search.prepare(candidate);
            // An early end relies on successful client operations to detect recovery. Without a
            // workload, as in a streaming job, run to the end.
            trial.is_full_length |= trial.plan.workload.is_none();
            trials.push(trial);
        }
        let trial = |index| &trials[usize::try_from(index).expect("within a generation")];
        let known = findings.clone();
        Runner::new(0..count, options.jobs).run(
            |index| panics::quietly(|| run(loaded, observe, trial(index), &known, options)),
            |outcome| (outcome.counterexample.is_some() && !keeps_going) || is_late(),
            |event| {
                if let Event::Next(index, outcome) = event {
                    if let Some(indicator) = &mut indicator {
                        indicator.finished(false);
                    }
                    search.add(trial(index), &outcome.observed);
                    result.add(outcome, &mut findings);
                    result.states = search.states() as u64;
                    result.useful_runs = search.counts.useful;
                    watch(&result);
                }
                Ok(())
            },
        )?;
    }
    result.accepted = findings.accepted;
    Ok(result)
}

/// Chooses the next run: a mutation of an earlier one, or a random schedule. A random schedule gets
/// new settings if the scenario has a swarm.
fn next(
    search: &mut Search,
    setups: &Setups<'_>,
    latest: &mut Option<Arc<Setup>>,
) -> Result<Candidate, Failure> {
    if let Some(mutation) = search.mutation() {
        return Ok(mutation);
    }
    let setup = match latest.take() {
        Some(setup) if !setups.vary() => setup,
        _ => setups.get(search.rng.below(SEEDS), search.rng.percent(6))?,
    };
    Ok(search.random(Arc::clone(latest.insert(setup))))
}

fn run(
    loaded: &Loaded,
    observe: ObservedRun,
    trial: &Trial,
    known: &Findings,
    options: Options,
) -> Result<Outcome, Failure> {
    let observed = trial.run(observe, &options.run_options());
    let (head, seed) = (&observed.record.head, trial.candidate.seed);
    let mut counterexample = None;
    if head.verdict == RunVerdict::Fail
        && !known.knows(&head.violations)
        && !planted::is_unrelated(&loaded.entry, &trial.plan, head, &options.run_options())?
    {
        // Reload and rerun the scenario text, so that the reported run is exactly the one that the
        // saved file reproduces.
        let scenario = trial.candidate.text();
        let plan = SearchSpace(loaded).reload(&scenario);
        let plan = plan.map_err(|report| exec::invalid_swarm(seed, &report))?;
        let watch = RunOptions { check_budget: options.check_budget, ..RunOptions::TRACED };
        let mut record = exec::run(&loaded.entry, &plan, seed, &watch)?;
        // A single run cannot show nondeterminism.
        if head.violations.iter().any(|one| one.kind == ViolationKind::Nondeterminism) {
            record.head.clone_from(head);
        }
        if record.head.verdict != RunVerdict::Fail {
            return Err(Failure::new(
                format!("a violation of {} did not reproduce", head.violations[0].property),
                "check that the protocol is deterministic with `run --twice`",
            ));
        }
        let panic = panics::take_last().filter(|panic| panic.is(&record.head.violations[0]));
        let panic_location = panic.map(|panic| panic.location);
        counterexample = Some(Counterexample { scenario, record, panic_location });
    }
    Ok(Outcome { evidence: decided_evidence(head), observed, counterexample })
}

/// Returns how many items each check examined in a run. An inconclusive property counts as having
/// examined none.
fn decided_evidence(head: &RunSummary) -> Totals {
    let mut totals = Totals::of(head);
    for check in head.property_checks() {
        if check.status == CheckStatus::Inconclusive {
            totals.properties.insert(check.name, Total::default());
        }
    }
    totals
}

impl Exploration {
    fn add(
        &mut self,
        Outcome { observed, evidence, counterexample }: Outcome,
        findings: &mut Findings,
    ) {
        let head = observed.record.head;
        self.runs += 1;
        if findings.count_if_known(&head.violations) {
            return;
        }
        self.evidence.add(&evidence);
        self.called_operations += head.operations.called;
        self.successful_operations += head.operations.ok;
        self.passed_runs += u64::from(head.verdict == RunVerdict::Pass);
        if let Some(found) = counterexample {
            findings.report(&head.violations);
            match self.counterexample {
                None => self.counterexample = Some(found),
                Some(_) => self.others.push(found),
            }
        } else if head.verdict == RunVerdict::Fail {
            self.unrelated_runs += 1;
            self.unrelated = self.unrelated.take().or_else(|| violations::reasons(&head).next());
        }
        if head.verdict == RunVerdict::Inconclusive {
            let is_undecided = |check: &Check| {
                check.status != CheckStatus::Holds
                    && check.evidence.as_ref().is_some_and(|evidence| evidence.count > 0)
            };
            self.undecided_runs += u64::from(head.expectation_checks().iter().any(is_undecided));
            self.first_reason =
                self.first_reason.take().or_else(|| violations::reasons(&head).next());
        }
    }
}
