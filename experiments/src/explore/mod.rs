//! Coverage-guided search for violations. `docs/guides/explore.md` describes the algorithm.

pub(crate) mod engine;
mod guided;

use std::time::Duration;

use rehearsal_scenarios::Loaded;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Record, RunVerdict};

use crate::error::Failure as SearchError;
use crate::evidence::Totals;
use crate::planted::UNRELATED;
use crate::runner::Options;

/// A guided search. Its result depends only on the scenario, the seed and the number of runs.
///
/// ```
/// use rehearsal_experiments::explore::Guided;
/// use rehearsal_experiments::prelude::*;
///
/// fn assert_no_violation(scenario: &Loaded) {
///     let result = Guided::default().runs(2_000).search(scenario).unwrap();
///     if let Some(found) = &result.counterexample {
///         panic!("{:?}\n{}", found.record.head.violations, found.scenario);
///     }
///     assert_eq!(result.verdict(), RunVerdict::Pass);
/// }
/// ```
#[derive(Clone, Copy)]
#[must_use]
pub struct Guided {
    seed: Option<u64>,
    runs: u64,
    options: Options,
    time_budget: Option<Duration>,
    keeps_going: bool,
    accepted: &'static [&'static str],
}

impl Default for Guided {
    fn default() -> Guided {
        let check_budget = RunOptions::QUIET.check_budget;
        let options = Options { jobs: None, check_budget, progress: |_| Box::new(()) };
        let (seed, time_budget, keeps_going, accepted) = Default::default();
        Guided { seed, runs: Guided::DEFAULT_RUNS, options, time_budget, keeps_going, accepted }
    }
}

impl Guided {
    /// The default limit on the number of runs.
    pub const DEFAULT_RUNS: u64 = 20_000;

    /// Sets the seed of the search. The default is the scenario's seed.
    pub fn seed(self, seed: u64) -> Guided {
        Guided { seed: Some(seed), ..self }
    }

    /// Limits the number of runs.
    pub fn runs(self, runs: u64) -> Guided {
        Guided { runs, ..self }
    }

    /// Also ends the search after this much real time. The number of runs then depends on the machine.
    pub fn time_budget(self, budget: Duration) -> Guided {
        Guided { time_budget: Some(budget), ..self }
    }

    /// Continues after a violation, and returns each distinct one once: a violated property, or a
    /// panic with its message.
    pub fn keep_going(self) -> Guided {
        Guided { keeps_going: true, ..self }
    }

    /// Accepts known failures. A name is a property, such as `message_storm`, or a property and a
    /// part of its message, such as `panicked: out of range`.
    pub fn accept(self, names: &'static [&'static str]) -> Guided {
        Guided { accepted: names, ..self }
    }

    /// Sets the number of threads. The default is one per core.
    pub fn jobs(self, jobs: u16) -> Guided {
        self.options(Options { jobs: Some(jobs), ..self.options })
    }

    #[doc(hidden)]
    pub fn options(self, options: Options) -> Guided {
        Guided { options, ..self }
    }

    /// Searches until the first violation or the run limit. With a planted bug, a violation counts only
    /// if the schedule does not fail without the bug.
    ///
    /// # Errors
    /// Fails if generated settings conflict with the scenario, or if a violation does not
    /// reproduce because the protocol is not deterministic.
    pub fn search(self, scenario: &Loaded) -> Result<Exploration, SearchError> {
        self.search_and_watch(scenario, &mut |_| {})
    }

    /// Like [`Guided::search`], and calls `watch` with the result so far after each run.
    #[doc(hidden)]
    pub fn search_and_watch(
        self,
        scenario: &Loaded,
        watch: &mut dyn FnMut(&Exploration),
    ) -> Result<Exploration, SearchError> {
        guided::search(scenario, self, watch)
    }
}

/// The result of a guided search.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Exploration {
    /// The number of schedules that ran, including the one that failed.
    pub runs: u64,
    /// The runs that did useful work: an operation succeeded under the faults, if any was called,
    /// and the run did not end stalled.
    pub useful_runs: u64,
    /// The runs in which a check was undecided, usually because the history checker exceeded its
    /// budget. The search is inconclusive if they are more than a quarter of all runs.
    pub undecided_runs: u64,
    /// The number of distinct abstract states and transitions reached.
    pub states: u64,
    /// The first violation.
    pub counterexample: Option<Counterexample>,
    /// The further distinct violations of a search that [keeps going](Guided::keep_going).
    pub others: Vec<Counterexample>,
    /// Each [accepted](Guided::accept) failure, with the number of runs that had it.
    pub accepted: Vec<(String, u64)>,
    /// Expectations that were not checked, because injected faults can legitimately violate them.
    pub skipped_expectations: Vec<String>,
    /// How many items each check examined, summed over all runs.
    #[doc(hidden)]
    pub evidence: Totals,
    passed_runs: u64,
    /// The first violation of a schedule that also fails without its planted bug.
    unrelated: Option<String>,
    unrelated_runs: u64,
    called_operations: u64,
    successful_operations: u64,
    /// Why the first inconclusive run was inconclusive.
    first_reason: Option<String>,
}

/// A run that violates a property.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Counterexample {
    /// The text of a scenario file that reproduces the run. It includes the seed.
    pub scenario: String,
    /// The run, with its trace.
    pub record: Record,
    /// The source location, if the violation is a panic.
    pub panic_location: Option<String>,
}

impl Exploration {
    /// Every distinct violation, in the order in which they were found.
    pub fn counterexamples(&self) -> impl Iterator<Item = &Counterexample> {
        self.counterexample.iter().chain(&self.others)
    }

    /// The verdict. A pass means that no run found a violation, not that none exists.
    pub fn verdict(&self) -> RunVerdict {
        match (&self.counterexample, self.why_inconclusive()) {
            (Some(_), _) => RunVerdict::Fail,
            (None, Some(_)) => RunVerdict::Inconclusive,
            (None, None) => RunVerdict::Pass,
        }
    }

    /// Why a search without a counterexample is not a pass.
    pub fn why_inconclusive(&self) -> Option<String> {
        let Totals { properties, expectations, .. } = &self.evidence;
        if self.counterexample.is_some() {
            None
        } else if let Some(violation) = &self.unrelated {
            Some(format!("a schedule {UNRELATED}, so search without the bug first; {violation}"))
        } else if self.passed_runs == 0 && self.accepted.iter().any(|(_, runs)| *runs > 0) {
            Some("no run passed, and some ended with an accepted failure".to_owned())
        } else if self.undecided_runs * 4 > self.runs {
            Some(format!("a check was undecided in {} of {} runs", self.undecided_runs, self.runs))
        } else if let Some(expectation) = self.evidence.unexercised() {
            Some(format!("no run exercised `{expectation}`"))
        } else if self.called_operations > 0 && self.successful_operations == 0 {
            Some("no operation succeeded in any run".to_owned())
        } else if properties.values().chain(expectations.values()).all(|total| total.runs == 0) {
            Some("nothing was checked".to_owned())
        } else {
            let reason = self.first_reason.as_ref().filter(|_| self.passed_runs == 0)?;
            Some(format!("every run was inconclusive; {reason}"))
        }
    }
}
