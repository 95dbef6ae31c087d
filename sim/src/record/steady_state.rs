//! What a run under constant load did after its warm-up. Not a stable API.

use super::{EvidenceWriter, RunSummary};

const FIGURE: &str = "steady|";

/// Something that can limit throughput.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResourceKind {
    /// A node's cores.
    Processor,
    /// One direction of a link with a bandwidth.
    Link,
    /// A part of a node that reports its own busy time.
    Task,
    /// A node's disk, which is busy while it syncs.
    Disk,
    /// The workers of a node that reports the level `waiting`.
    Workers,
}

/// The kinds in the order of their declaration, with the keys under which they are stored.
const KINDS: [(ResourceKind, &str); 5] = [
    (ResourceKind::Processor, "steady_processor|"),
    (ResourceKind::Link, "steady_link|"),
    (ResourceKind::Task, "steady_task|"),
    (ResourceKind::Disk, "steady_disk|"),
    (ResourceKind::Workers, "steady_workers|"),
];

/// The load on one resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResourceUsage {
    /// The type of the resource.
    pub kind: ResourceKind,
    /// Identifies it within its kind, such as `n1` or `n1 to n2`.
    pub name: String,
    /// The utilisation, or for workers the mean queue length, in thousandths.
    pub load: u64,
}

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
    /// Every resource that was used.
    pub resources: Vec<ResourceUsage>,
}

impl EvidenceWriter<'_> {
    pub(crate) fn steady_state(&mut self, state: &SteadyState) {
        let values = [state.offered, state.completed].into_iter();
        for (index, value) in values.chain(state.latency_ns.into_iter().flatten()).enumerate() {
            self.put(FIGURE, &index.to_string(), "", value);
        }
        for (index, usage) in state.resources.iter().enumerate() {
            self.put(KINDS[usage.kind as usize].1, &format!("{index:08}"), &usage.name, usage.load);
        }
    }
}

#[doc(hidden)]
impl RunSummary {
    /// The steady state, if the plan asked for it and the run reached its end.
    pub fn steady_state(&self) -> Option<SteadyState> {
        let mut values = self.stored(FIGURE).map(|(.., value)| value);
        let mut resources = Vec::new();
        for (kind, key) in KINDS {
            let stored = self.stored(key);
            resources.extend(stored.map(|(_, name, load)| ResourceUsage {
                kind,
                name: name.into(),
                load,
            }));
        }
        Some(SteadyState {
            offered: values.next()?,
            completed: values.next()?,
            latency_ns: values.next().zip(values.next()).map(Into::into),
            resources,
        })
    }
}
