//! Minimizes a failing scenario, first with proptest and then with the scenario shrinker.

use rehearsal_scenarios::control::{Control, is_same_failure};
use rehearsal_scenarios::{Request, load_text};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::{Violation, ViolationKind};

use super::coverage::NONDETERMINISM;
use super::failure::TestFailure;
use super::run::Run;
use super::search::Generated;
use crate::case::{self, CaseOutcome};
use crate::property;

pub(super) struct Counterexample {
    pub(super) violation: Box<Violation>,
    pub(super) control: Option<Control>,
    pub(super) text: String,
    pub(super) runs_left: u32,
}

impl Counterexample {
    /// Shrinking a nondeterministic scenario would end at one that fails only sometimes.
    fn is_repeatable(&self) -> bool {
        self.violation.kind != ViolationKind::Nondeterminism
    }

    /// Adopts a smaller scenario if it has the same failure, and returns whether it did. With a
    /// planted bug, its control run (without the bug) must show at least as clearly that the bug is
    /// the cause.
    pub(super) fn shrink_to(&mut self, case: &dyn Generated, catalog: &[Entry]) -> bool {
        // The scenario shrinker needs fewer of these long runs.
        let is_slow =
            property::is_spin(&self.violation) || self.violation.kind == ViolationKind::Liveness;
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
    pub(super) fn minimize(self, cases: u32, catalog: &[Entry]) -> TestFailure {
        let (property, is_repeatable) = (&self.violation.property, self.is_repeatable());
        let seed = case::load_case(&self.text, catalog).map_or(0, |(.., seed)| seed);
        let budget = property::budget(&self.violation, self.control.is_some());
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
                "{property} was violated, but not when the scenario ran again. The protocol is not \
                 deterministic: {NONDETERMINISM}.\n\n{text}"
            ));
        };
        let minimized = if is_repeatable { " and was minimized" } else { "" };
        let message = format!("generated scenario {cases} failed{minimized}.\n{hint}\n{failure}");
        let mut failure = TestFailure::violated(message, &run.record.head, text, None);
        failure.case = Some(cases);
        failure
    }
}
