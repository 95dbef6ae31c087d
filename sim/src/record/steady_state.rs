//! What a run under constant load did after its warm-up. Not a stable API.

use super::{EvidenceWriter, RunSummary};

const FIGURE: &str = "steady|";
const BUSIEST: &str = "steady_busiest|";
const QUEUE: &str = "steady_queue|";

/// The last three quarters of the period in which a run had load.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SteadyState {
    /// The number of calls. For a job, the nanoseconds of input that arrived.
    pub offered: u64,
    /// How much work was completed meanwhile, in the same unit.
    pub completed: u64,
    /// The p50 and p99 latency, if anything was completed.
    pub latency_ns: Option<[u64; 2]>,
    /// The busiest processor, link or task, with its utilisation in thousandths.
    pub busiest: Option<(String, u64)>,
    /// The node with the highest mean of the level `waiting`, in thousandths.
    pub longest_queue: Option<(String, u64)>,
}

impl EvidenceWriter<'_> {
    pub(crate) fn steady_state(&mut self, state: &SteadyState) {
        let values = [state.offered, state.completed].into_iter();
        for (index, value) in values.chain(state.latency_ns.into_iter().flatten()).enumerate() {
            self.put(FIGURE, &index.to_string(), "", value);
        }
        for (kind, resource) in [(BUSIEST, &state.busiest), (QUEUE, &state.longest_queue)] {
            resource.iter().for_each(|(name, value)| self.put(kind, "", name, *value));
        }
    }
}

#[doc(hidden)]
impl RunSummary {
    /// The steady state, if the plan asked for it and the run reached its end.
    pub fn steady_state(&self) -> Option<SteadyState> {
        let mut values = self.stored(FIGURE).map(|(.., value)| value);
        let named = |kind| self.stored(kind).next().map(|(_, name, value)| (name.into(), value));
        Some(SteadyState {
            offered: values.next()?,
            completed: values.next()?,
            latency_ns: values.next().zip(values.next()).map(Into::into),
            busiest: named(BUSIEST),
            longest_queue: named(QUEUE),
        })
    }
}
