//! The search of [`Scenarios`](super::scenarios::Scenarios): proptest generates the settings and a
//! first schedule of each case, and the search engine adds further runs.

use std::fmt;
use std::sync::Arc;

use proptest::prelude::*;
use rehearsal_scenarios::schedule::{Kind, Rng, Space};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::observe::ObservedRun;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::RunSummary;

use super::coverage::Coverage;
use super::failure::TestFailure;
use super::faults::FaultKind;
use super::search::{Generated, State};
use super::{FirstRoleScenario, FirstRoleScenarios, model_check, settings};
use crate::case::{CaseOutcome, InconclusiveRuns, load_case};
use crate::determinism::is_repeatable;
use crate::explore::engine::{Candidate, Observed, Search, Setup, Trial, random_schedule};
use crate::overtime::may_recover;
use crate::property::Source;

/// A case gets further runs until it has simulated this many events for each abstract state reached
/// so far and each ordered pair of message kinds. A complex protocol is therefore searched for longer
/// than a simple one.
const EVENTS_PER_STATE: u64 = 2;
/// A case gets no further runs after this many events, or after `MAX_RUNS` runs.
const MAX_EVENTS: u64 = 50_000;
const MAX_RUNS: u64 = 24;
/// At each of these numbers of messages in flight, a run is checked for a cycle of messages. A storm
/// would take a minute to reach the default limit.
const SUSPECTED_STORMS: [u64; 3] = [2_000, 8_000, 32_000];

/// The faults that a test permits.
#[derive(Clone)]
pub(super) struct Faults {
    pub(super) kinds: Vec<FaultKind>,
    /// The indexes of the roles that are exempt from crashes, pauses and disk stalls.
    pub(super) spared: Vec<usize>,
    pub(super) max_faults: Option<usize>,
    /// A fault budget for every run: how many nodes of a role may be unavailable at once.
    pub(super) budget: Option<u32>,
    /// Whether the test uses the default network strategy, in which case any run may inject
    /// duplicates. With a custom strategy, a run may do so only if its network already duplicates
    /// messages.
    pub(super) has_default_network: bool,
}

impl Default for Faults {
    fn default() -> Faults {
        Faults {
            kinds: [FaultKind::ALL, FaultKind::CONDITIONS].concat(),
            spared: Vec::new(),
            max_faults: None,
            budget: None,
            has_default_network: true,
        }
    }
}

impl Faults {
    fn permits(&self, kind: FaultKind) -> bool {
        self.kinds.contains(&kind)
    }

    /// Removes the network and disk conditions that the test has disabled.
    fn restrict(&self, mut scenario: FirstRoleScenario) -> FirstRoleScenario {
        scenario.network.duplicate *= u32::from(self.permits(FaultKind::Duplication));
        scenario.network.loss *= u32::from(self.permits(FaultKind::BackgroundLoss));
        scenario.network.is_fifo |= !self.permits(FaultKind::Reordering);
        scenario.tears_writes &= self.permits(FaultKind::TornWrite);
        scenario
    }
}

/// A value that proptest generates: the settings and the first fault schedule of a case.
pub(super) struct GeneratedCase {
    pub(super) seed: u64,
    /// The case's first run, or the scenario text if it is invalid.
    first: Result<Candidate, String>,
}

impl Generated for GeneratedCase {
    fn text(&self) -> String {
        self.first.as_ref().map_or_else(String::clone, Candidate::text)
    }
}

impl fmt::Debug for GeneratedCase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text())
    }
}

/// Generates settings and a schedule. Shrinking removes faults and simplifies the settings.
pub(super) fn strategy(
    entry: Entry,
    base: &FirstRoleScenarios,
    faults: &Faults,
) -> BoxedStrategy<GeneratedCase> {
    let (faults, varies) = (faults.clone(), settings::are_varied(&entry));
    // Fault `i` is kept if bit `i % 64` of this mask is set. All bits start set, and proptest
    // shrinks the schedule by clearing them.
    let kept = proptest::bits::u64::sampled(64..=64, 0..64);
    let schedule = (any::<u64>().no_shrink(), kept);
    let case = move |((seed, kept), tears_writes, day): ((u64, u64), bool, FirstRoleScenario)| {
        let day = faults.restrict(FirstRoleScenario { tears_writes, ..day });
        let first = setup(entry, &day, &faults, varies).map(|setup| {
            let mut schedule = random_schedule(&setup, false, &mut Rng::new(seed));
            let mut bits = (0..64).cycle().map(|bit| kept >> bit & 1 == 1);
            schedule.injections.retain(|_| bits.next() == Some(true));
            Candidate { setup, seed: day.seed, schedule }
        });
        GeneratedCase { seed: day.seed, first }
    };
    (schedule, any::<bool>(), base.strategy()).prop_map(case).boxed()
}

fn setup(
    entry: Entry,
    day: &FirstRoleScenario,
    faults: &Faults,
    varies_settings: bool,
) -> Result<Arc<Setup>, String> {
    let load = |text: String| match load_case(&text, &[entry]) {
        Ok((_, plan, _)) => Ok((text, plan)),
        Err(_) => Err(text),
    };
    let (mut text, mut plan) = load(day.toml())?;
    if varies_settings {
        (text, plan) = load(settings::vary(&entry, &plan, &text))?;
    }
    let mut kinds: Vec<Kind> = faults.kinds.iter().flat_map(|kind| kind.parts()).copied().collect();
    let may_duplicate = day.network.duplicate > 0 || faults.has_default_network;
    if may_duplicate && faults.permits(FaultKind::Duplication) && !kinds.is_empty() {
        kinds.push(Kind::Duplicate);
    }
    let mut space = Space::new(entry, &plan, kinds, plan.duration.0 / 5 * 2);
    space.spared.clone_from(&faults.spared);
    space.reorders = faults.permits(FaultKind::Reordering);
    if let Some(max_faults) = faults.max_faults {
        (space.max_faults, space.max_times) = (max_faults, 1);
    }
    let budget = faults.budget.unwrap_or_else(|| space.minority());
    Ok(Arc::new(Setup { text, plan, space, budget }))
}

pub(super) fn run(
    entry: Entry,
    base: &FirstRoleScenarios,
    faults: &Faults,
) -> Result<Coverage, TestFailure> {
    let (full_length_runs, undecided, smallest) = Default::default();
    let search = Search::new(base.search.seed());
    let mut campaign = Campaign { entry, faults, search, full_length_runs, undecided, smallest };
    let mut check = |state: &mut State<'_>, case: &GeneratedCase| campaign.case(state, case);
    let mut coverage =
        base.search.run(&base.config, &strategy(entry, base, faults), &[entry], &mut check)?;
    // A harness checks its own runs.
    if let Some(setup) = campaign.smallest.as_ref().filter(|_| !coverage.is_harness) {
        let run = || (entry.run)(&setup.plan, setup.plan.seed, &RunOptions::QUIET).head;
        let (first, second) = (run(), run());
        coverage.is_nondeterministic = is_repeatable(&first) && first.digest != second.digest;
    }
    let Coverage { evidence, cases, .. } = &coverage;
    // The model checker stops at its first violation, which may be an accepted one.
    if let Some(setup) = campaign.smallest.as_ref().filter(|_| base.search.accepted.is_empty()) {
        model_check::run(entry, &setup.text, faults, *cases)?;
    }
    // Dense faults leave a few runs undecided by chance, so the test is inconclusive only if more
    // than a quarter of the full-length runs are undecided.
    let (count, misses) = campaign.undecided;
    if let Some(reason) =
        misses.why_inconclusive(false, "").filter(|_| count * 4 > campaign.full_length_runs)
    {
        return Err(TestFailure::inconclusive(reason));
    }
    if evidence.properties.values().chain(evidence.expectations.values()).all(|all| all.runs == 0) {
        let reason = format!("inconclusive: nothing was checked in {cases} generated scenarios");
        return Err(TestFailure::inconclusive(reason + &coverage.notes()));
    }
    Ok(coverage)
}

struct Campaign<'a> {
    entry: Entry,
    faults: &'a Faults,
    search: Search,
    full_length_runs: u64,
    /// The number of full-length runs that were undecided, and a description of the first.
    undecided: (u64, InconclusiveRuns),
    /// The setup for the final model check: the smallest cluster, with at least two nodes if
    /// possible.
    smallest: Option<Arc<Setup>>,
}

impl Campaign<'_> {
    fn case(&mut self, state: &mut State<'_>, case: &GeneratedCase) {
        let first = case.first.as_ref().ok();
        let observe = first.and_then(|first| (self.entry.stage)(&first.setup.plan).observed_run());
        let (Some(first), Some(observe)) = (first, observe) else {
            return state.check_text(case.text());
        };
        // Rank a single node last, because it has few interleavings for the model checker to
        // explore.
        let size = |setup: &Setup| (setup.plan.nodes.len() < 2, setup.plan.nodes.len());
        if self.smallest.as_ref().is_none_or(|smallest| size(&first.setup) < size(smallest)) {
            self.smallest = Some(Arc::clone(&first.setup));
        }
        if state.coverage.runs == 0 {
            state.coverage.missed_tables = (0..first.setup.plan.faults.len()).collect();
        }
        let mut events = self.run(state, observe, first.clone());
        // Disable proptest's shrinking for the following runs. They come from the search engine, so
        // the strategy cannot shrink them.
        let shrink_runs = std::mem::take(&mut state.shrink_runs);
        let pairs = (self.entry.messages.len() as u64).max(2).pow(2);
        let allowance = (self.search.states() as u64 * pairs * EVENTS_PER_STATE).min(MAX_EVENTS);
        // A case's first run always respects the fault budget. Give every second case at least one
        // more run, so that even a protocol with few states is tested beyond the budget.
        let min_runs = 1 + u64::from(state.coverage.cases % 2);
        for runs in 1..MAX_RUNS {
            if state.has_ended() || (runs >= min_runs && events >= allowance) {
                break;
            }
            let mutation = self.search.mutation();
            let mut candidate =
                mutation.unwrap_or_else(|| self.search.random(Arc::clone(&first.setup)));
            candidate.schedule.budget = self.faults.budget.or(candidate.schedule.budget);
            events += self.run(state, observe, candidate);
        }
        state.shrink_runs = shrink_runs;
    }

    /// Runs a trial, and ends a message storm early. Also returns the `[limits]` table that the
    /// scenario needs for that.
    fn observe(
        &self,
        state: &State<'_>,
        run: ObservedRun,
        trial: &mut Trial,
    ) -> (Observed, String) {
        let has_limits = trial.candidate.setup.text.contains("[limits]");
        for limit in SUSPECTED_STORMS.into_iter().filter(|_| !has_limits) {
            let default = std::mem::replace(&mut trial.plan.limits.in_flight, limit);
            let observed = trial.run(run, &RunOptions::QUIET);
            let RunSummary { violations, seed, .. } = &observed.record.head;
            if violations.iter().all(|violation| violation.property != "message_storm") {
                trial.plan.limits.in_flight = default;
                return (observed, String::new());
            }
            let traced = || (self.entry.run)(&trial.plan, *seed, &RunOptions::TRACED);
            if state.findings.knows(violations) || traced().has_sustained_storm() {
                return (observed, format!("\n[limits]\nin_flight = {limit}\n"));
            }
            trial.plan.limits.in_flight = default;
        }
        (trial.run(run, &RunOptions::QUIET), String::new())
    }

    /// Runs a candidate, adds its result to the search and to `state`, and returns its number of
    /// events.
    fn run(&mut self, state: &mut State<'_>, observe: ObservedRun, candidate: Candidate) -> u64 {
        let mut trial = self.search.prepare(candidate);
        let (observed, limits) = self.observe(state, observe, &mut trial);
        self.search.add(&trial, &observed);
        self.full_length_runs += u64::from(trial.is_full_length);
        let (entry, head) = (&self.entry, &observed.record.head);
        let delivered = entry.messages.iter().zip(&observed.delivered).filter(|(_, was)| **was);
        for (kind, _) in delivered {
            state.coverage.missed_messages.retain(|missed| missed != kind);
        }
        let events = head.events;
        if state.skips(head) {
            return events;
        }
        let mut case = CaseOutcome::of(entry, &trial.plan, head, true);
        let mut is_unserved = false;
        let is_stalled = may_recover(&trial.plan, head);
        let is_violated = matches!(case, CaseOutcome::Violated(..));
        // The stall would either end or be accepted, and finding out is expensive.
        if is_stalled && !is_violated && state.findings.accepts("progress") {
            state.coverage.runs += 1;
            return events;
        }
        // Rerun the scenario from its text, so that a counterexample is exactly the run that the
        // saved file reproduces.
        let record = if is_violated || is_stalled {
            let Some(run) = state.run_text(&mut (trial.candidate.text() + &limits)) else {
                return events;
            };
            is_unserved = run.continuation.is_some_and(|later| later.has_unserved_operations());
            case = run.case;
            run.record
        } else {
            observed.record
        };
        let head = &record.head;
        let case = match case {
            CaseOutcome::Undecided if is_unserved => CaseOutcome::Undecided,
            CaseOutcome::Undecided if trial.is_full_length => {
                let name = format!("generated scenario {}", state.coverage.cases);
                let reproduce = || Source::Text(&trial.candidate.text()).reproduce(head, None);
                self.undecided.0 += 1;
                self.undecided.1.add(&CaseOutcome::Undecided, head, &name, reproduce);
                CaseOutcome::Passed
            }
            CaseOutcome::Undecided => CaseOutcome::Passed,
            case => case,
        };
        state.add((entry, &trial.plan, &record), &case, &|| trial.candidate.text());
        events
    }
}
