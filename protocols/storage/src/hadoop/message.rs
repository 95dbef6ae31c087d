//! Messages, timers, disk records and events.

use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};

use super::hdfs::namespace::Edit;
use super::hdfs::{Block, BlockId, PACKETS, Packet, Request, Response, Version};
use super::mapreduce::words::Counts;
use super::mapreduce::{Attempt, MapLocations, Status, TaskId};

#[derive(Clone, Debug)]
pub(crate) enum Message {
    // Between clients and NameNodes. `op` identifies the client's operation.
    Request {
        op: u64,
        request: Request,
    },
    Response {
        op: u64,
        response: Response,
    },
    RenewLease(BlockId),

    // Block data.
    Packet(Packet),
    PacketAck {
        op: u64,
        block: Block,
        failed: Option<NodeId>,
    },
    ReadBlock {
        op: u64,
        block: Block,
    },
    BlockData {
        op: u64,
        replica: Option<Block>,
    },
    /// Stands for the partial data of a slow read, write or fetch, which restarts its timeout.
    Streaming(u64),
    Transfer(Block),
    /// From a DataNode to itself, when its disk has written a transferred block.
    TransferWritten(Block),

    // Between DataNodes and NameNodes.
    Heartbeat(Version),
    RequestReport,
    BlockReport(Version, Vec<Block>),
    IncrementalReport(Version, Block),
    Replicate {
        block: Block,
        target: NodeId,
    },
    Invalidate {
        replica: Block,
        block: Block,
    },
    RecoverBlock(Block),
    ReplicaFenced(Block),

    // Between NameNodes and JournalNodes.
    GetJournalState,
    JournalState {
        promised: u64,
        is_unlocked: bool,
    },
    NewEpoch {
        epoch: u64,
        incarnation: u64,
    },
    Promise {
        epoch: u64,
        incarnation: u64,
        writer_epoch: u64,
        edits: Vec<Edit>,
    },
    Journal {
        epoch: u64,
        first: usize,
        edits: Vec<Edit>,
    },
    JournalAck {
        epoch: u64,
        length: usize,
    },
    Fenced {
        promised: u64,
    },

    // MapReduce.
    GetSplits,
    Splits(Vec<Vec<NodeId>>),
    TaskStatus(Status),
    /// Every attempt that the worker should run, in response to the status with this version.
    Assignment {
        version: Version,
        attempts: Vec<Attempt>,
        maps: Option<MapLocations>,
    },
    JobEnded,
    Fetch {
        attempt: Attempt,
        maps: Vec<TaskId>,
    },
    MapOutput {
        attempt: u64,
        parts: Vec<(TaskId, Counts)>,
        bytes: u64,
    },
}
kinds!(Message {
    Request,
    Response,
    RenewLease,
    Packet,
    PacketAck,
    ReadBlock,
    BlockData,
    Streaming,
    Transfer,
    TransferWritten,
    Heartbeat,
    RequestReport,
    BlockReport,
    IncrementalReport,
    Replicate,
    Invalidate,
    RecoverBlock,
    ReplicaFenced,
    GetJournalState,
    JournalState,
    NewEpoch,
    Promise,
    Journal,
    JournalAck,
    Fenced,
    GetSplits,
    Splits,
    TaskStatus,
    Assignment,
    JobEnded,
    Fetch,
    MapOutput,
});

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        let payload = match self {
            Self::Packet(packet) => (packet.block.bytes / PACKETS).into(),
            Self::BlockData { replica: Some(block), .. } | Self::Transfer(block) => block.size(),
            Self::BlockReport(_, blocks) => 24 * blocks.len() as u64,
            Self::Promise { edits, .. } | Self::Journal { edits, .. } => 32 * edits.len() as u64,
            Self::MapOutput { bytes, .. } => *bytes,
            _ => 0,
        };
        u32::try_from(64 + payload).unwrap_or(u32::MAX)
    }

    fn quote(&self) -> u64 {
        match self {
            Self::Request { op, .. } | Self::ReadBlock { op, .. } => *op,
            Self::Packet(packet) => packet.op,
            Self::Fetch { attempt, .. } => attempt.id,
            _ => 0,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Heartbeat,
    Disk,
    Streaming,
    DownstreamAck(u64),
    Operation(u64),
    RenewLease(u64),
    Journal,
    Redundancy,
    DeadNodes,
    TaskStatus,
    Computed(u64),
    Schedule,
}
kinds!(Timer {
    Heartbeat,
    Disk,
    Streaming,
    DownstreamAck,
    Operation,
    RenewLease,
    Journal,
    Redundancy,
    DeadNodes,
    TaskStatus,
    Computed,
    Schedule,
});

#[derive(Clone, Debug)]
pub(crate) enum Record {
    /// Stands for a DataNode's replicas of the input blocks.
    Input,
    Replica(Block),
    Promised(u64),
    /// Replaces the edit log from position `first` on.
    Edits {
        epoch: u64,
        first: usize,
        edits: Vec<Edit>,
    },
    TaskSucceeded {
        task: TaskId,
        node: NodeId,
        output: Counts,
    },
    JobEnded,
}

#[derive(Debug)]
pub(crate) enum Event {
    EditCommitted {
        epoch: u64,
        txid: usize,
        edit: Edit,
    },
    /// A replica is durable.
    ReplicaStored(Block),
    /// A DataNode deleted its replica of this complete block.
    ReplicaDeleted(Block),
    /// A DataNode restarted with an empty or corrupt disk.
    VolumeFailed,
    /// A writer received the acknowledgement of its whole pipeline.
    PacketAcknowledged {
        block: Block,
        pipeline: Vec<NodeId>,
    },
    ReadStarted {
        op: u64,
        file: u64,
    },
    /// A reader received a file's last block from the NameNode with this epoch.
    BlockLocated {
        op: u64,
        epoch: u64,
        last: Option<BlockId>,
    },
    BlockRead {
        block: Block,
        replica: Block,
    },
    DataNodeDead,
    JobSucceeded(Counts),
}
kinds!(Event {
    EditCommitted,
    ReplicaStored,
    ReplicaDeleted,
    VolumeFailed,
    PacketAcknowledged,
    ReadStarted,
    BlockLocated,
    BlockRead,
    DataNodeDead,
    JobSucceeded,
});
