//! Shrinks the first failures of a sweep.

use rehearsal_scenarios::shrink::Budget;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::{Judgement, ViolationKind};

use super::{Outcome, Summary, Sweep};
use crate::error::Failure;
use crate::exec;
use crate::shrinker::Shrinker;

/// How many failures are made smaller.
const FIRST: usize = 3;
/// What each of them may cost: a second or so.
const BUDGET: Budget = Budget { runs: 1_000, events: 2_000_000 };

impl Sweep<'_> {
    /// Shrinks the first failures. `save` receives the seed and the minimal scenario, and returns the
    /// command that runs it. The budget counts runs and events, so the result is deterministic.
    pub fn shrink_failures(
        &self,
        summary: &mut Summary,
        catalog: &[Entry],
        save: &dyn Fn(u64, &str) -> Option<String>,
    ) -> Result<(), Failure> {
        let failed = summary.failures.iter_mut().filter(|outcome| is_shrinkable(outcome));
        for outcome in failed.take(FIRST) {
            let seed = outcome.head.seed;
            let shrinker = Shrinker::new(self.loaded, self.config.options, BUDGET, None);
            outcome.minimal =
                shrinker.shrink(seed, catalog)?.ok().and_then(|shrunk| save(seed, &shrunk.text));
        }
        // Discard the panic of a shrink candidate, so that it is not attributed to the sweep.
        exec::last_panic();
        Ok(())
    }
}

/// A nondeterministic failure cannot be shrunk.
fn is_shrinkable(outcome: &Outcome) -> bool {
    let is_random = |kind| kind == ViolationKind::Nondeterminism;
    outcome.head.verdict == Judgement::Fail
        && !outcome.head.violations.iter().any(|one| is_random(one.kind))
}
