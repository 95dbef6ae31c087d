//! Messages between the nodes of a job. Every request is repeated until it takes effect.

use std::sync::Arc;

use rehearsal_protocols_messaging::kafka;
use rehearsal_protocols_streaming::windowing::EventTime;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::simulation::Digest;

use super::flink::{ChannelId, Deployment, Element, Snapshot};
use super::job::{Aggregator, Items};
use super::spark::Task;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Message {
    Kafka(kafka::Message),
    /// The coordinator's heartbeat. It cancels Flink attempts and Spark tasks below `oldest`.
    Ping {
        oldest: u64,
    },
    Pong {
        incarnation: u64,
    },
    Deploy(Arc<Deployment>),
    Running {
        attempt: u64,
    },
    TaskFailed {
        attempt: u64,
    },
    TriggerCheckpoint {
        attempt: u64,
        checkpoint: u64,
    },
    AcknowledgeCheckpoint {
        attempt: u64,
        subtask: usize,
        snapshot: Arc<Snapshot>,
    },
    CheckpointComplete {
        attempt: u64,
        checkpoint: u64,
    },
    Data {
        channel: ChannelId,
        sequence: u64,
        element: Element,
    },
    Credit {
        channel: ChannelId,
        consumed: u64,
    },
    LaunchTask {
        id: u64,
        task: Arc<Task>,
    },
    /// A Spark task has finished. A reduce task includes its new state.
    TaskFinished {
        id: u64,
        state: Option<Arc<Aggregator>>,
    },
    FetchShuffle {
        map: u64,
        reduce: u64,
        partition: usize,
    },
    ShuffleBlock {
        map: u64,
        reduce: u64,
        items: Items,
        max_time: EventTime,
    },
    /// Identifies the process that runs the receiver. All other processes stop theirs.
    StartReceiver {
        id: u64,
        executor: NodeId,
        incarnation: u64,
    },
    AddBlock {
        receiver: u64,
        sequence: u64,
        items: Items,
    },
    BlockStored {
        receiver: u64,
        sequence: u64,
    },
    /// The subtasks are deployed, but their sinks are still aborting the transactions of earlier
    /// attempts.
    Initializing {
        attempt: u64,
    },
    /// Cancels a region's attempts below `before`.
    Cancel {
        region: usize,
        before: u64,
    },
    Cancelled {
        region: usize,
        before: u64,
    },
    Triggered {
        attempt: u64,
        checkpoint: u64,
    },
    /// The job manager sends this to itself when a checkpoint is durable.
    CheckpointStored {
        checkpoint: u64,
    },
    /// A worker is shutting down.
    Disconnect {
        incarnation: u64,
    },
}
kinds!(Message {
    in Kafka(kafka::Message),
    Ping, Pong, Deploy, Running, TaskFailed, TriggerCheckpoint, AcknowledgeCheckpoint,
    CheckpointComplete, Data, Credit, LaunchTask, TaskFinished, FetchShuffle, ShuffleBlock,
    StartReceiver, AddBlock, BlockStored, Initializing, Cancel, Cancelled, Triggered,
    CheckpointStored, Disconnect,
});

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        let entries = match self {
            Message::Kafka(message) => return message.size(),
            Message::Data { element: Element::Records(items), .. }
            | Message::ShuffleBlock { items, .. }
            | Message::AddBlock { items, .. } => items.len(),
            Message::Deploy(deployment) => deployment.entries(),
            Message::AcknowledgeCheckpoint { snapshot, .. } => snapshot.entries(),
            Message::LaunchTask { task, .. } => task.entries(),
            Message::TaskFinished { state: Some(state), .. } => state.entries(),
            _ => 0,
        };
        u32::try_from(64 + 24 * entries).unwrap_or(u32::MAX)
    }

    fn quote(&self) -> u64 {
        if let Message::Kafka(message) = self { message.quote() } else { 0 }
    }

    fn digest(&self, digest: &mut Digest) {
        if let Message::Kafka(message) = self {
            message.digest(digest);
        }
    }

    fn fmt_message(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if let Message::Kafka(message) = self {
            message.fmt_message(f)
        } else {
            write!(f, "{self:?}")
        }
    }
}
