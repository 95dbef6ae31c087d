//! Spark: micro-batches with a map stage and a reduce stage.
//!
//! The driver writes a batch to the offset log before it runs and to the commit log afterwards, so
//! a restarted driver repeats the same batch on the same state. Shuffle output that is lost with an
//! executor is recomputed. The Kafka sink has no transactions: a repeated task repeats its output.

mod driver;
mod executor;
mod receiver;

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use rehearsal_protocols_messaging::kafka::{Offsets, TopicPartition};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::LocalTime;

pub(crate) use driver::Driver;
pub(crate) use executor::Executor;

use super::job::{Aggregator, Items};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Task {
    MapRange(TopicPartition, Range<u64>),
    MapBlock(Items),
    /// `maps` lists each map task's ID and executor.
    Reduce {
        partition: usize,
        maps: Vec<(u64, NodeId)>,
        state: Arc<Aggregator>,
    },
}

impl Task {
    pub(super) fn entries(&self) -> usize {
        match self {
            Task::MapRange(..) => 0,
            Task::MapBlock(items) => items.len(),
            Task::Reduce { state, .. } => state.entries(),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Batch {
    planned: LocalTime,
    maps: Arc<[Arc<Task>]>,
}

/// The contents of the checkpoint directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Logs {
    /// The offset log: uncommitted batches, and the end offsets of the newest batch.
    planned: VecDeque<Batch>,
    offsets: Offsets,
    /// Whether the newest batch has records, and so may move the watermark.
    has_new_data: bool,
    /// The commit log: the number of finished batches, and each partition's state after them.
    committed: u64,
    states: Vec<Arc<Aggregator>>,
    /// Received blocks that are in no batch yet.
    blocks: Vec<Arc<Task>>,
}
