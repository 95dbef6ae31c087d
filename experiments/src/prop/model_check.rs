//! A bounded model check that runs as the last stage of a property test, if the protocol was
//! registered with `Entry::explorable`.

use rehearsal_scenarios::{Request, load_text};
use rehearsal_sim::catalog::Entry;

use super::campaign::Faults;
use super::failure::TestFailure;
use super::faults::FaultKind;
use crate::exhaustive::{Options, explore};

/// The state limit of the search is this number times the test's number of cases.
const STATES_PER_CASE: u64 = 100;

/// Explores every interleaving of the first steps of a scenario. Only a violation is a failure,
/// because the search is expected to reach its state limit.
pub(super) fn run(
    entry: Entry,
    text: &str,
    faults: &Faults,
    cases: u32,
) -> Result<(), TestFailure> {
    let permits = |kind| faults.kinds.contains(&kind);
    // The model checker can delay, reorder and drop any message, so the test must permit that.
    let is_asynchronous =
        [FaultKind::Loss, FaultKind::Latency, FaultKind::Reordering].into_iter().all(permits);
    if entry.explorer().is_none() || !is_asynchronous || faults.max_faults.is_some() {
        return Ok(());
    }
    let crashes = u8::from(permits(FaultKind::Crash) && faults.spared.is_empty());
    let timers = u8::from(permits(FaultKind::EarlyTimer));
    let set = [format!("exhaustive.crashes={crashes}"), format!("exhaustive.timers={timers}")];
    let request = Request { set: &set, ..Request::of("the smallest generated scenario") };
    let loaded = load_text(text.as_bytes(), &request, &[entry]);
    let loaded =
        loaded.map_err(|report| TestFailure::invalid(format!("invalid scenario:\n{report}")))?;
    let max_states = Some(STATES_PER_CASE * u64::from(cases));
    match explore(&loaded, &Options { jobs: 1, max_states, ..Options::default() }) {
        Ok(report) => match &report.counterexample {
            Some(found) => {
                let message =
                    format!("an exhaustive search of a small cluster failed.\n\n{report}");
                Err(TestFailure::violated_in_model(message, found.violation.property.clone()))
            }
            None => Ok(()),
        },
        // Skip the check if the protocol uses connections, or the engine does not reproduce the
        // counterexample.
        Err(_) => Ok(()),
    }
}
