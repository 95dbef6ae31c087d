//! Runs generated scenarios until one fails, then minimizes and saves it.

use std::cell::RefCell;
use std::fmt::Debug;
use std::io::Write as _;
use std::path::PathBuf;

use proptest::strategy::BoxedStrategy;
use proptest::test_runner::{Config, RngAlgorithm, TestCaseError, TestError, TestRng, TestRunner};
use rehearsal_scenarios::control::{Control, is_same_failure};
use rehearsal_scenarios::{Request, load_text};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Plan;
use rehearsal_sim::record::{Record, Violation, ViolationKind};

use super::coverage::Coverage;
use super::failure::TestFailure;
use super::generated_scenario::GeneratorConfig;
use super::regressions;
use super::run::Run;
use crate::case::{CaseOutcome, InconclusiveRuns};
use crate::property::{self, Source};
use crate::text::counted;

#[derive(Clone, Debug)]
pub(super) struct Search {
    pub(super) cases: u32,
    pub(super) seed: u64,
    /// How many smaller values of the strategy to try after a failure.
    pub(super) shrink_runs: u32,
    pub(super) regressions: Option<PathBuf>,
}

impl Default for Search {
    fn default() -> Search {
        let regressions = Some(PathBuf::from("tests/regressions"));
        Search { cases: 128, seed: 0, shrink_runs: 2_048, regressions }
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
    /// Replays the regression files, then calls `check` for each generated case until `check`
    /// records a failure in the `State`. A counterexample is minimized and saved.
    pub(super) fn run<T: Generated>(
        &self,
        config: &GeneratorConfig,
        cases: &BoxedStrategy<T>,
        catalog: &[Entry],
        check: &mut dyn FnMut(&mut State<'_>, &T),
    ) -> Result<Coverage, TestFailure> {
        if let Some(folder) = &self.regressions {
            regressions::replay(folder, config, catalog)?;
        }
        let entry = catalog.iter().find(|entry| entry.name == config.protocol);
        let coverage = entry.map(Coverage::new).unwrap_or_default();
        let state = State { catalog, coverage, shrink_runs: self.shrink_runs, ..State::default() };
        let shared = RefCell::new((state, check));
        let outcome = self.runner().run(cases, |case| {
            let (state, check) = &mut *shared.borrow_mut();
            let fails = match &mut state.smallest {
                Some(smallest) => smallest.shrink_to(&case, catalog),
                None if state.invalid.is_some() => false,
                None => {
                    state.coverage.cases += 1;
                    check(state, &case);
                    state.has_failed()
                }
            };
            if fails { Err(TestCaseError::fail("violated")) } else { Ok(()) }
        });
        let State { coverage, misses, smallest, invalid, .. } = shared.into_inner().0;
        let runs = counted(coverage.cases.into(), "generated scenario");
        let reason = match (outcome, smallest, invalid) {
            (_, Some(smallest), _) => {
                return Err(self.save(
                    &config.protocol,
                    smallest.minimize(coverage.cases, catalog),
                    catalog,
                ));
            }
            (_, _, Some(diagnostics)) => return Err(TestFailure::invalid(diagnostics)),
            (Err(TestError::Abort(why)), ..) => Some(why.to_string()),
            // proptest caught a panic. The engine reports a protocol's panic as a violation, so
            // this one came from other code.
            (Err(TestError::Fail(why, case)), ..) => panic!("{why}\n\n{}", case.text()),
            (Ok(()), ..) => misses.why_inconclusive(config.has_bug(), &runs).or_else(|| {
                let name = coverage.evidence.unexercised()?;
                Some(format!(
                    "inconclusive: `{name}` examined nothing in {runs}{}",
                    coverage.warnings()
                ))
            }),
        };
        reason.map(TestFailure::inconclusive).map_or(Ok(coverage), Err)
    }

    /// Saves a counterexample if regression files are enabled.
    fn save(&self, protocol: &str, mut failure: TestFailure, catalog: &[Entry]) -> TestFailure {
        if let (Some(folder), Some(property), Some(text)) =
            (&self.regressions, &failure.property, &failure.scenario)
        {
            failure.message =
                regressions::keep(folder, protocol, property, text, &failure.message, catalog)
                    .into();
            failure.file =
                Some(regressions::path(folder, protocol, property)).filter(|it| it.exists());
        }
        failure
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
            cases: cases.unwrap_or(self.cases),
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
#[derive(Default)]
pub(super) struct State<'a> {
    catalog: &'a [Entry],
    pub(super) coverage: Coverage,
    /// How many smaller values of the strategy to try after a failure.
    pub(super) shrink_runs: u32,
    misses: InconclusiveRuns,
    smallest: Option<Counterexample>,
    /// The diagnostics of a scenario that does not load.
    invalid: Option<String>,
}

impl State<'_> {
    pub(super) fn has_failed(&self) -> bool {
        self.smallest.is_some() || self.invalid.is_some()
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
            Ok(Run { case: CaseOutcome::Violated(violation, control), .. }) => {
                let (text, runs_left) = (text.clone(), self.shrink_runs);
                self.smallest = Some(Counterexample { violation, control, text, runs_left });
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

struct Counterexample {
    violation: Box<Violation>,
    control: Option<Control>,
    text: String,
    runs_left: u32,
}

impl Counterexample {
    /// Shrinking a nondeterministic scenario would end at one that fails only sometimes.
    fn is_repeatable(&self) -> bool {
        self.violation.kind != ViolationKind::Nondeterminism
    }

    /// Adopts a smaller scenario if it has the same failure, and returns whether it did. With a
    /// planted bug, its control run (without the bug) must show at least as clearly that the bug is
    /// the cause.
    fn shrink_to(&mut self, case: &dyn Generated, catalog: &[Entry]) -> bool {
        // The scenario shrinker needs fewer of these long runs.
        let is_slow = property::is_spin(&self.violation) || self.violation.property == "progress";
        if self.runs_left == 0 || !self.is_repeatable() || is_slow {
            return false;
        }
        self.runs_left -= 1;
        let text = case.text();
        match Run::of(&text, catalog, false).map(|run| run.case) {
            Ok(CaseOutcome::Violated(violation, control))
                if is_same_failure(&violation, &self.violation) && control <= self.control =>
            {
                (self.text, self.control) = (text, control);
                true
            }
            _ => false,
        }
    }

    /// Minimizes the scenario further with the scenario shrinker, and builds the test's failure
    /// from the result.
    fn minimize(self, cases: u32, catalog: &[Entry]) -> TestFailure {
        let (property, is_repeatable) = (&self.violation.property, self.is_repeatable());
        let seed = property::load_case(&self.text, catalog).map_or(0, |(.., seed)| seed);
        let budget = property::budget(&self.violation);
        let shrink = || {
            let loaded =
                load_text(self.text.as_bytes(), &Request::of("the scenario"), catalog).ok()?;
            property::shrink_failure(&loaded, seed, catalog, budget).ok()
        };
        let (hint, text) = match is_repeatable.then(shrink) {
            Some(Some(small)) if small.violation.property == *property => {
                (property::budget_hint(&small, budget), small.text)
            }
            _ => (String::new(), self.text),
        };
        let run = Run::of(&text, catalog, false).ok();
        let Some((failure, run)) = run.and_then(|run| Some((run.failure(&text)?, run))) else {
            return TestFailure::inconclusive(format!(
                "{property} was violated, but not when the scenario ran again:\n\n{text}"
            ));
        };
        let minimized = if is_repeatable { " and was minimized" } else { "" };
        let message = format!("generated scenario {cases} failed{minimized}.\n{hint}\n{failure}");
        let mut failure = TestFailure::violated(message, &run.record.head, text, None);
        failure.case = Some(cases);
        failure
    }
}

/// Panics on a failure, and prints any gaps in the coverage and any warnings.
#[track_caller]
pub(super) fn conclude(result: Result<Coverage, String>) {
    match result {
        Err(failure) => panic!("{failure}"),
        Ok(coverage) if coverage.is_complete() && coverage.warnings().is_empty() => {}
        // Write to stderr directly, because the test harness hides the `eprintln!` output of a
        // passing test.
        Ok(coverage) => drop(writeln!(std::io::stderr(), "{coverage}")),
    }
}
