//! The search loop: choose schedules, run them, and keep those that reach rare abstract states.

mod corpus;
mod coverage;
mod faults;
mod lineage;
mod mutate;
mod random;
mod schedule;
mod space;

use rehearsal_scenarios::Loaded;
use rehearsal_sim::observe::{ObservedRun, Window};
use rehearsal_sim::plan::Watch;
use rehearsal_sim::record::{Check, CheckStatus, Head, Judgement};
use rehearsal_sim::time::SimTime;

use self::corpus::Corpus;
use self::coverage::Visit;
use self::random::Rng;
use self::schedule::Schedule;
use self::space::Space;
use super::{Counterexample, Exploration};
use crate::error::Failure;
use crate::evidence::{Total, Totals};
use crate::progress::Task;
use crate::runner::{Event, Options, Runner};
use crate::{exec, planted, violations};

/// Schedules per generation. All are chosen before any runs, so threads cannot affect the search.
const GENERATION: u64 = 64;
/// One run in this many continues to its end although the workload has finished.
const FULL_LENGTH_EVERY: u64 = 8;
/// Bounds the memory that a long run needs for coverage.
const MAX_STEPS: usize = 200_000;
/// The search gives up after this many runs that also fail without the planted bug.
const MAX_UNRELATED: u64 = 64;

struct Outcome {
    head: Head,
    evidence: Totals,
    visits: Vec<Visit>,
    counterexample: Option<Counterexample>,
}

pub(super) fn search(
    loaded: &Loaded,
    seed: u64,
    runs: u64,
    options: Options,
) -> Result<Exploration, Failure> {
    let space = Space::new(loaded)?;
    let observe = (loaded.entry.stage)(&loaded.plan).observed_run().ok_or_else(|| {
        Failure::new("this catalog entry cannot record coverage", "create it with `Entry::of`")
    })?;
    let mut result =
        Exploration { skipped_expectations: space.skipped.clone(), ..Exploration::default() };
    let (mut corpus, mut rng) = (Corpus::default(), Rng::new(seed));
    let mut indicator = (options.progress)(Task::Runs(runs));
    while result.runs < runs
        && result.counterexample.is_none()
        && result.unrelated_runs < MAX_UNRELATED
    {
        let count = GENERATION.min(runs - result.runs);
        let schedules: Vec<_> =
            (0..count).map(|_| mutate::next(&space, &mut corpus, &mut rng)).collect();
        let schedule = |index| &schedules[usize::try_from(index).expect("within a generation")];
        Runner::new(0..count, options.jobs).run(
            |index| run(&space, observe, schedule(index), index % FULL_LENGTH_EVERY != 0, options),
            |outcome| outcome.counterexample.is_some(),
            |event| {
                if let Event::Next(index, outcome) = event {
                    indicator.finished(false);
                    corpus.add(schedule(index), &outcome.visits, &mut rng);
                    result.add(outcome);
                }
                Ok(())
            },
        )?;
    }
    result.states = corpus.len() as u64;
    Ok(result)
}

fn run(
    space: &Space<'_>,
    observe: ObservedRun,
    schedule: &Schedule,
    stop_when_idle: bool,
    options: Options,
) -> Result<Outcome, Failure> {
    let (scenario, plan) = space.load(schedule)?;
    let window = Window { until: SimTime(space.heal), max_steps: MAX_STEPS, stop_when_idle };
    let (record, steps) = observe(&plan, schedule.seed, &options.watch(), window);
    let mut head = record.head;
    let mut counterexample = None;
    if head.verdict == Judgement::Fail {
        // Only an ordinary run counts: stopping early can fail a check of the final state.
        let watch = Watch { check_budget: options.check_budget, ..Watch::TRACED };
        let record = exec::run(space.entry(), &plan, schedule.seed, &watch)?;
        if record.head.verdict != Judgement::Fail && !stop_when_idle {
            return Err(Failure::new(
                format!("a violation of {} did not reproduce", head.violations[0].property),
                "check that the protocol is deterministic with `run --twice`",
            ));
        }
        head = record.head.clone();
        let is_found = head.verdict == Judgement::Fail
            && !planted::is_unrelated(space.entry(), &plan, &head, &options.watch())?;
        counterexample = is_found.then_some(Counterexample { scenario, record });
    }
    let visits = coverage::visits(&plan, &steps);
    Ok(Outcome { evidence: decided_evidence(&head), head, visits, counterexample })
}

/// The evidence of a run, without that of properties that it left undecided.
fn decided_evidence(head: &Head) -> Totals {
    let mut totals = Totals::of(head);
    for check in head.property_checks() {
        if check.status == CheckStatus::Inconclusive {
            totals.properties.insert(check.name, Total::default());
        }
    }
    totals
}

impl Exploration {
    fn add(&mut self, Outcome { head, evidence, counterexample, .. }: Outcome) {
        self.runs += 1;
        self.evidence.add(&evidence);
        self.counterexample = counterexample;
        self.called_operations += head.operations.called;
        self.successful_operations += head.operations.ok;
        self.passed_runs += u64::from(head.verdict == Judgement::Pass);
        if head.verdict == Judgement::Fail && self.counterexample.is_none() {
            self.unrelated_runs += 1;
            self.unrelated = self.unrelated.take().or_else(|| violations::reasons(&head).next());
        }
        if head.verdict == Judgement::Inconclusive {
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
