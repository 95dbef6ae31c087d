//! Flink: Kafka offsets and operator state in aligned checkpoints, and a two-phase commit sink.
//!
//! Each subtask chains a Kafka source to the stateless operators and, after the shuffle, the
//! aggregation to a Kafka sink. Any failure restarts all subtasks from the last checkpoint.

mod channel;
mod job_manager;
mod sink;
mod subtask;
mod task_manager;

use std::sync::Arc;

use rehearsal_protocols_messaging::kafka::{Offsets, TopicPartition};
use rehearsal_protocols_streaming::windowing::EventTime;
use rehearsal_sim::sorted::SortedMap;

pub(crate) use channel::{ChannelId, Element};
pub(crate) use job_manager::JobManager;
pub(crate) use task_manager::TaskManager;

use super::job::Aggregator;
use super::membership::Process;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct SourceState {
    offsets: Offsets,
    max_times: SortedMap<TopicPartition, EventTime>,
}

/// One subtask's part of a checkpoint.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Snapshot {
    checkpoint: u64,
    source: SourceState,
    aggregator: Aggregator,
    sink: sink::SinkState,
}

impl Snapshot {
    pub(super) fn entries(&self) -> usize {
        self.aggregator.entries()
    }
}

/// The job manager's durable state.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Metadata {
    attempt: u64,
    /// The last completed checkpoint, by subtask. Empty before the first.
    snapshots: Vec<Arc<Snapshot>>,
    /// The attempt that completed it.
    checkpointed_in: u64,
    has_failed: bool,
}

/// Omits what only the accounting needs. Scripts hold this text, so it must not change.
impl std::fmt::Debug for Metadata {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Metadata")
            .field("attempt", &self.attempt)
            .field("snapshots", &self.snapshots)
            .field("has_failed", &self.has_failed)
            .finish()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Deployment {
    attempt: u64,
    /// The worker of each subtask.
    workers: Vec<Process>,
    snapshots: Vec<Arc<Snapshot>>,
}

impl Deployment {
    pub(super) fn entries(&self) -> usize {
        self.snapshots.iter().map(|snapshot| snapshot.entries()).sum()
    }
}
