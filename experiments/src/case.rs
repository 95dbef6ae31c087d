//! Classifies the runs of a property test. If none is a counterexample, decides whether the test
//! passes or is inconclusive.

use rehearsal_scenarios::control::Control;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Plan, RunOptions};
use rehearsal_sim::record::{RunSummary, RunVerdict, Violation};

use crate::evidence::is_unexercised;
use crate::planted::{self, UNRELATED};
use crate::violations::reasons;
#[cfg(feature = "prop")]
use rehearsal_scenarios::{Request, load_text};
#[cfg(feature = "prop")]
use rehearsal_sim::plan::FaultCheck;

/// The name of a scenario that is given as text.
pub(crate) const IN_MEMORY: &str = "the scenario below";

/// The outcome of one run of a property test.
pub(crate) enum CaseOutcome {
    Passed,
    /// The run is a counterexample. If the test searches for a planted bug, this also holds the
    /// result of the control run, which omits the bug.
    #[cfg_attr(not(feature = "prop"), allow(dead_code, reason = "only generated tests read it"))]
    Violated(Box<Violation>, Option<Control>),
    /// Nothing failed, and the code of the planted bug never ran.
    Unreached,
    /// The run failed, but not because of the planted bug.
    Unrelated,
    /// The run failed, but a second run with the same seed differed.
    Unrepeatable,
    Undecided,
}

impl CaseOutcome {
    /// Classifies a run. Two kinds of inconclusive run count as passed, because they occur by
    /// chance: a fault had no effect, or generated faults left an expectation with nothing to
    /// examine.
    pub(crate) fn of(
        entry: &Entry,
        plan: &Plan,
        head: &RunSummary,
        is_generated: bool,
    ) -> CaseOutcome {
        let is_search = planted::is_bug_search(plan);
        match head.violations.first() {
            Some(_) if is_search && !planted::repeats(entry, plan, head) => {
                CaseOutcome::Unrepeatable
            }
            Some(violation) if is_search => {
                let control = planted::control((entry, plan), head, violation, &RunOptions::QUIET)
                    .expect("the engine catches panics of the protocol");
                if control.is_detection() {
                    CaseOutcome::Violated(violation.clone().into(), Some(control))
                } else {
                    CaseOutcome::Unrelated
                }
            }
            Some(violation) => CaseOutcome::Violated(violation.clone().into(), None),
            None if is_search && planted::evaluations(head) == Some(0) => CaseOutcome::Unreached,
            None if planted::violates_anyway(entry, plan, head) => CaseOutcome::Unrelated,
            None if head.verdict == RunVerdict::Pass || head.only_missed_faults() => {
                CaseOutcome::Passed
            }
            None if is_generated && is_unexercised(head) => CaseOutcome::Passed,
            None => CaseOutcome::Undecided,
        }
    }
}

/// Collects the reasons why a test without a counterexample may be inconclusive.
#[derive(Default)]
pub(crate) struct InconclusiveRuns {
    has_reached_bug: bool,
    /// A description of the first run that failed without detecting the planted bug.
    unrelated: Option<String>,
    undecided: Option<String>,
}

impl InconclusiveRuns {
    /// Adds a run. `name` identifies it, and `reproduce` returns the instructions to repeat it.
    pub(crate) fn add(
        &mut self,
        case: &CaseOutcome,
        head: &RunSummary,
        name: &str,
        reproduce: impl FnOnce() -> String,
    ) {
        self.has_reached_bug |= planted::evaluations(head).is_some_and(|count| count > 0);
        match case {
            CaseOutcome::Unrelated if self.unrelated.is_none() => {
                let reasons: String = reasons(head).map(|line| format!("  {line}\n")).collect();
                self.unrelated = Some(format!(
                    "inconclusive: {name} {UNRELATED}, so it is no detection. Run the test without \
                     the bug first.\n{reasons}{}",
                    reproduce()
                ));
            }
            CaseOutcome::Unrepeatable if self.unrelated.is_none() => {
                self.unrelated = Some(format!(
                    "inconclusive: {name} failed, but a second run differed, so it is no detection. \
                     Replay it twice and compare the runs.\n{}",
                    reproduce()
                ));
            }
            CaseOutcome::Undecided if self.undecided.is_none() => {
                let undecided = head.expectations.iter().filter(|one| one.holds.is_none());
                let undecided: String = undecided
                    .map(|one| {
                        format!("\nundecided: {}\n  what:     {}\n", one.expect, one.measured)
                    })
                    .collect();
                self.undecided = Some(format!("inconclusive: {name}\n{undecided}{}", reproduce()));
            }
            _ => {}
        }
    }

    /// Returns why the test is inconclusive, or `None` if it passes. `runs` describes the runs for
    /// the message, such as `3 seeds`.
    pub(crate) fn why_inconclusive(self, has_bug: bool, runs: &str) -> Option<String> {
        let unreached = (has_bug && !self.has_reached_bug)
            .then(|| format!("inconclusive: the planted bug was never reached in {runs}\n"));
        match (unreached, self.unrelated) {
            (Some(unreached), unrelated) => Some(unreached + &unrelated.unwrap_or_default()),
            (None, unrelated) => unrelated.or(self.undecided),
        }
    }
}

/// Returns `message` as the error of a test that neither passed nor found a counterexample.
///
/// # Panics
/// If the test has a planted bug, because the caller would treat any error as a detection.
#[track_caller]
pub(crate) fn inconclusive_error(message: String, has_bug: bool) -> String {
    assert!(!has_bug, "{message}");
    message
}

/// Whether scenario text, which may be invalid, sets a key named `bug`.
pub(crate) fn sets_bug_key(text: &str) -> bool {
    let code = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    code.flat_map(|line| line.rsplit('=').skip(1)).any(|before| {
        let key = before.trim_end().trim_end_matches(['"', '\'']);
        key.rsplit([' ', '\t', '.', '{', ',', '"', '\'', '\u{feff}']).next() == Some("bug")
    })
}

/// Loads a generated scenario and plans the run with its own seed.
#[cfg(feature = "prop")]
pub(crate) fn load_case(scenario: &str, catalog: &[Entry]) -> Result<(Entry, Plan, u64), String> {
    let request = Request::of(IN_MEMORY);
    let loaded = load_text(scenario.as_bytes(), &request, catalog)
        .map_err(|report| format!("invalid scenario:\n{report}"))?;
    let seed = loaded.plan.seed;
    let mut plan = loaded.plan_for(seed).map_err(|report| report.to_string())?.into_owned();
    *plan.fault_check_mut() = FaultCheck { is_generated: true, ..FaultCheck::default() };
    Ok((loaded.entry, plan, seed))
}

#[cfg(test)]
mod tests {
    use super::sets_bug_key;

    #[test]
    fn a_bug_key_is_recognised_in_any_table() {
        for text in ["bug='a'", "[matrix]\n\"bug\" = [", "node.n1.bug = 1", "n1 = {bug = 'a'}"] {
            assert!(sets_bug_key(text), "{text}");
        }
        for text in ["debug = true", "# bug = 'a'", "title = 'a bug'", "bugs_found = 1"] {
            assert!(!sets_bug_key(text), "{text}");
        }
    }
}
