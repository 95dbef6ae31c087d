//! Runs generated scenarios, and minimizes and saves those that fail.

use std::cell::RefCell;
use std::fmt::Debug;
use std::path::PathBuf;
use std::time::Duration;

use proptest::strategy::BoxedStrategy;
use proptest::test_runner::{Config, RngAlgorithm, TestCaseError, TestError, TestRng, TestRunner};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Plan;
use rehearsal_sim::record::{Record, RunSummary, Violation};

use super::counterexample::Counterexample;
use super::coverage::Coverage;
use super::failure::TestFailure;
use super::generated_scenario::GeneratorConfig;
use super::pace::{self, Pace};
use super::regressions;
use super::run::Run;
use crate::case::{CaseOutcome, InconclusiveRuns};
use crate::findings::Findings;
use crate::panics;
use crate::property::Source;
use crate::text::{counted, escape_controls};

const DEFAULT_CASES: u32 = 128;

#[derive(Clone, Debug)]
pub(super) struct Search {
    pub(super) cases: Option<u32>,
    pub(super) seed: u64,
    /// How many smaller values of the strategy to try after a failure.
    pub(super) shrink_runs: u32,
    pub(super) regressions: Option<PathBuf>,
    pub(super) time_budget: Option<Duration>,
    pub(super) keeps_going: bool,
    /// The names of the accepted failures.
    pub(super) accepted: Vec<String>,
}

impl Default for Search {
    fn default() -> Search {
        let regressions = Some(PathBuf::from("tests/regressions"));
        let (cases, time_budget, keeps_going, accepted) = Default::default();
        Search {
            cases,
            seed: 0,
            shrink_runs: 2_048,
            regressions,
            time_budget,
            keeps_going,
            accepted,
        }
    }
}

/// A value of a strategy that stands for a scenario file.
pub(super) trait Generated: Debug {
    fn text(&self) -> String;
}

impl Generated for String {
    fn text(&self) -> String {
        self.clone()
    }
}

impl Search {
    /// Replays the regression files, then calls `check` for each generated case until the `State`
    /// has ended. A counterexample is minimized and saved.
    pub(super) fn run<T: Generated>(
        &self,
        config: &GeneratorConfig,
        cases: &BoxedStrategy<T>,
        catalog: &[Entry],
        check: &mut dyn FnMut(&mut State<'_>, &T),
    ) -> Result<Coverage, TestFailure> {
        panics::quietly(|| {
            let mut state = State::new(self, config, catalog);
            if let Some(folder) = &self.regressions {
                let report =
                    &mut |found: &[Violation], failure| state.add_regression(found, failure);
                regressions::replay(folder, config, catalog, report)?;
            }
            let shared = RefCell::new((state, check));
            let outcome = self.runner().run(cases, |case| {
                let (state, check) = &mut *shared.borrow_mut();
                let has_ended = state.has_ended();
                let fails = match &mut state.smallest {
                    Some(smallest) => smallest.shrink_to(&case, catalog),
                    None if has_ended => return Err(TestCaseError::reject("ended")),
                    None => {
                        state.coverage.cases += 1;
                        check(state, &case);
                        state.smallest.is_some()
                    }
                };
                if fails { Err(TestCaseError::fail("violated")) } else { Ok(()) }
            });
            let state = shared.into_inner().0;
            match outcome {
                Err(TestError::Abort(why)) if !state.has_ended() => {
                    Err(TestFailure::inconclusive(why.to_string()))
                }
                // proptest caught a panic. The engine reports a protocol's panic as a violation, so
                // this one came from other code.
                Err(TestError::Fail(why, case)) if state.smallest.is_none() => {
                    panic!("{why}\n\n{}", case.text())
                }
                _ => state.finish(),
            }
        })
    }

    /// The seed of the generator.
    pub(super) fn seed(&self) -> u64 {
        match std::env::var("REHEARSAL_CASES_SEED") {
            Ok(text) if !text.is_empty() => text
                .parse()
                .unwrap_or_else(|_| panic!("REHEARSAL_CASES_SEED is not a number: {text:?}")),
            _ => self.seed,
        }
    }

    fn runner(&self) -> TestRunner {
        let cases = std::env::var("PROPTEST_CASES").ok().and_then(|text| text.parse().ok());
        let config = Config {
            cases: cases.or(self.cases).unwrap_or(match self.time_budget {
                Some(_) => u32::MAX,
                None => DEFAULT_CASES,
            }),
            // Rejecting a case is how a test ends early.
            max_global_rejects: 0,
            failure_persistence: None,
            // Set proptest's limit high, because it prints a warning on reaching it. `shrink_runs`
            // limits shrinking instead.
            max_shrink_iters: 100_000,
            ..Config::default()
        };
        let mut seed = [0; 32];
        seed[..8].copy_from_slice(&self.seed().to_le_bytes());
        TestRunner::new_with_rng(config, TestRng::from_seed(RngAlgorithm::ChaCha, &seed))
    }
}

/// What a test has found so far.
pub(super) struct State<'a> {
    search: &'a Search,
    config: &'a GeneratorConfig,
    catalog: &'a [Entry],
    pub(super) coverage: Coverage,
    /// How many smaller values of the strategy to try after a failure.
    pub(super) shrink_runs: u32,
    pub(super) findings: Findings,
    pace: Pace,
    misses: InconclusiveRuns,
    /// The counterexample that ends the test.
    smallest: Option<Counterexample>,
    /// The failures of a test that keeps going.
    failures: Vec<TestFailure>,
    /// The diagnostics of a scenario that does not load.
    invalid: Option<String>,
}

impl<'a> State<'a> {
    fn new(search: &'a Search, config: &'a GeneratorConfig, catalog: &'a [Entry]) -> State<'a> {
        let entry = catalog.iter().find(|entry| entry.name == config.protocol);
        State {
            search,
            config,
            catalog,
            coverage: entry.map(Coverage::new).unwrap_or_default(),
            shrink_runs: search.shrink_runs,
            findings: Findings::accepting(&search.accepted),
            pace: Pace::start(search.time_budget),
            misses: InconclusiveRuns::default(),
            smallest: None,
            failures: Vec::new(),
            invalid: None,
        }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.smallest.is_some() || self.invalid.is_some() || self.pace.is_over()
    }

    /// Returns whether a run has an accepted or reported failure, and counts it if so.
    pub(super) fn skips(&mut self, head: &RunSummary) -> bool {
        let failures = counted(self.failures.len() as u64, "failure");
        self.pace.report(|| format!("{}, and {failures}", self.coverage.progress()));
        let is_known = self.findings.count_if_known(&head.violations);
        self.coverage.runs += u64::from(is_known);
        is_known
    }

    fn add_regression(
        &mut self,
        found: &[Violation],
        failure: TestFailure,
    ) -> Result<(), TestFailure> {
        match self.findings.count_if_known(found) {
            true => {}
            false if self.search.keeps_going => self.add_failure(found, failure),
            false => return Err(failure),
        }
        Ok(())
    }

    /// Announces a failure at once, so that an interrupted test has reported it.
    fn add_failure(&mut self, found: &[Violation], failure: TestFailure) {
        let what = found.first().map_or_else(String::new, |violation| {
            escape_controls(&format!("{}: {}", violation.property, violation.message))
        });
        let file = failure.file.as_ref().map(|file| format!("\n  saved as {}", file.display()));
        pace::print(&format!("{}: found {what}{}", self.config.protocol, file.unwrap_or_default()));
        self.findings.report(found);
        self.failures.push(failure);
    }

    /// Minimizes a counterexample, and saves it if regression files are enabled.
    fn minimize(&self, found: Counterexample) -> TestFailure {
        let mut failure = found.minimize(self.coverage.cases, self.catalog);
        if let (Some(folder), Some(property), Some(text)) =
            (&self.search.regressions, &failure.property, &failure.scenario)
        {
            let path = regressions::path(folder, &self.config.protocol, property, &self.failures);
            failure.details.message =
                regressions::keep(&path, property, text, &failure.details.message, self.catalog);
            failure.file = Some(path).filter(|path| path.exists());
        }
        failure
    }

    fn finish(mut self) -> Result<Coverage, TestFailure> {
        if let Some(smallest) = self.smallest.take() {
            return Err(self.minimize(smallest));
        }
        let State { mut coverage, misses, failures, invalid, findings, .. } = self;
        coverage.accepted = findings.accepted;
        let distinct = counted(failures.len() as u64, "distinct failure");
        let summary = format!("{} had {distinct}{}", coverage.progress(), coverage.notes());
        let failure = TestFailure::combine(failures, &summary);
        if let Some(failure) = invalid.map(TestFailure::invalid).or(failure) {
            return Err(failure);
        }
        let runs = counted(coverage.cases.into(), "generated scenario");
        let reason = misses.why_inconclusive(self.config.has_bug(), &runs).or_else(|| {
            let name = coverage.evidence.unexercised()?;
            Some(format!(
                "inconclusive: `{name}` examined nothing in {runs}{}",
                coverage.warnings()
            ))
        });
        reason.map(TestFailure::inconclusive).map_or(Ok(coverage), Err)
    }

    /// Loads and runs a scenario, and records the result.
    pub(super) fn check_text(&mut self, mut text: String) {
        if let Some(Run { entry, plan, record, case, .. }) = self.run_text(&mut text) {
            self.add((&entry, &plan, &record), &case, &|| text.clone());
        }
    }

    /// Loads and runs a scenario. Records a failure, and returns any other run.
    pub(super) fn run_text(&mut self, text: &mut String) -> Option<Run> {
        let is_traced = !self.coverage.missed_messages.is_empty();
        match Run::until_decided(text, self.catalog, is_traced) {
            Err(diagnostics) => self.invalid = Some(diagnostics),
            Ok(run) if self.skips(&run.record.head) => {}
            Ok(Run { case: CaseOutcome::Violated(violation, control), record, .. }) => {
                let (text, runs_left) = (text.clone(), self.shrink_runs);
                let found = Counterexample { violation, control, text, runs_left };
                if self.search.keeps_going {
                    self.coverage.runs += 1;
                    self.add_failure(&record.head.violations, self.minimize(found));
                } else {
                    self.smallest = Some(found);
                }
            }
            Ok(run) => return Some(run),
        }
        None
    }

    /// Records the coverage and outcome of a run that is not a counterexample.
    pub(super) fn add(
        &mut self,
        (entry, plan, record): (&Entry, &Plan, &Record),
        case: &CaseOutcome,
        text: &dyn Fn() -> String,
    ) {
        self.coverage.add(entry, plan, record);
        let name = format!("generated scenario {}", self.coverage.cases);
        let reproduce = || Source::Text(&text()).reproduce(&record.head, None);
        self.misses.add(case, &record.head, &name, reproduce);
    }
}

/// Panics on a failure, and prints any gaps in the coverage and any warnings.
#[track_caller]
pub(super) fn conclude(result: Result<Coverage, String>) {
    match result {
        Err(failure) => panic!("{failure}"),
        Ok(coverage) if coverage.is_complete() && coverage.notes().is_empty() => {}
        Ok(coverage) => pace::print(&coverage.to_string()),
    }
}
