//! Messages, timers, disk records and events.

use std::fmt;

use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, Kinds, NodeId};
use rehearsal_sim::time::Span;

use super::hdfs::namespace::Edit;
use super::hdfs::{Block, Packet, Part, Request, Response, Version};
use super::mapreduce::words::Counts;
use super::mapreduce::{Attempt, MapLocations, Status, TaskId};

#[derive(Clone, Debug)]
pub(crate) enum Message {
    // Between clients and NameNodes. `op` identifies the call.
    Request {
        op: u64,
        request: Request,
    },
    Response {
        op: u64,
        response: Response,
    },
    RenewLease {
        op: u64,
        holder: u64,
    },

    // Block data. `op` identifies the client's read or append.
    /// Sets up a pipeline that continues `block` from its current length.
    WriteBlock {
        op: u64,
        block: Block,
        downstream: Vec<NodeId>,
    },
    Packet(Packet),
    PacketAck {
        op: u64,
        block: Block,
        part: Part,
        failed: Option<NodeId>,
    },
    /// Requests a copy for the node that replaces a failed one in a pipeline.
    TransferBlock {
        op: u64,
        block: Block,
        target: NodeId,
    },
    TransferResult {
        op: u64,
        target: NodeId,
        is_ok: bool,
    },
    ReadBlock {
        op: u64,
        block: Block,
        offset: u32,
    },
    /// Block data: the `bytes` that end at the offset `end`. `replica` is `None` if the DataNode
    /// lacks the block.
    BlockData {
        op: u64,
        replica: Option<Block>,
        end: u32,
        bytes: u32,
    },
    /// Models the header or partial data of a read or fetch, which restarts the receiver's timeout.
    Streaming(u64),
    /// Opens the sockets for a `Transfer`, which is expected within the given time.
    TransferHeader(Block, Vec<NodeId>, Span),
    /// A copy of a block, and the further nodes that need one.
    Transfer(Block, Vec<NodeId>),
    /// From a DataNode to itself, when its disk has written a copy from this source.
    TransferWritten(Block, NodeId),
    TransferAck(Block),

    // Between DataNodes and NameNodes.
    Heartbeat {
        version: Version,
        transfers: usize,
        /// The threads that serve reads and writes.
        load: usize,
    },
    /// The NameNode has restarted, or had declared this DataNode dead.
    Register,
    RequestReport,
    BlockReport(Version, Vec<Block>),
    IncrementalReport(Version, Block),
    Replicate {
        block: Block,
        targets: Vec<NodeId>,
    },
    Invalidate {
        replica: Block,
        block: Block,
    },
    RecoverBlock(Block),
    ReplicaFenced(Block),

    // The election, for which the JournalNodes stand in for ZooKeeper.
    /// Renews a failover controller's session, and requests the lock.
    GetJournalState {
        has_lock: bool,
    },
    /// The lock's holder, and the NameNode that was active last.
    JournalState {
        holder: Option<NodeId>,
        previous: Option<NodeId>,
    },
    HealthCheck {
        has_timed_out: bool,
    },
    SshFence,

    // Between NameNodes and JournalNodes.
    TailEdits,
    Edits(Vec<Edit>),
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
        starts_segment: bool,
    },
    OutOfSync {
        epoch: u64,
    },
    JournalAck {
        epoch: u64,
        length: usize,
    },
    Fenced {
        promised: u64,
    },

    // Messages of MapReduce.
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
    WriteBlock,
    TransferBlock,
    TransferResult,
    TransferAck,
    HealthCheck,
    SshFence,
    TailEdits,
    Edits,
    OutOfSync,
    Register,
    TransferHeader,
});

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        let payload = match self {
            Self::Packet(packet) => packet.bytes.into(),
            Self::BlockData { bytes, .. } => (*bytes).into(),
            Self::Transfer(block, _) => block.bytes.into(),
            Self::BlockReport(_, blocks) => 24 * blocks.len() as u64,
            Self::Promise { edits, .. } | Self::Journal { edits, .. } | Self::Edits(edits) => {
                32 * edits.len() as u64
            }
            Self::MapOutput { bytes, .. } => *bytes,
            _ => 0,
        };
        u32::try_from(64 + payload).unwrap_or(u32::MAX)
    }

    fn quote(&self) -> u64 {
        match self {
            Self::Request { op, .. }
            | Self::RenewLease { op, .. }
            | Self::ReadBlock { op, .. }
            | Self::WriteBlock { op, .. }
            | Self::TransferBlock { op, .. } => *op,
            Self::Packet(packet) => packet.op,
            Self::Fetch { attempt, .. } => attempt.id,
            Self::Journal { epoch, .. } => *epoch,
            _ => 0,
        }
    }

    fn fmt_message(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = Self::KINDS[self.kind()];
        match self {
            Self::Request { request, .. } => write!(f, "{kind} {request:?}"),
            Self::Response { response, .. } => write!(f, "{kind} {response:?}"),
            Self::Heartbeat { .. } | Self::RenewLease { .. } | Self::Streaming(_) => {
                f.write_str(kind)
            }
            Self::WriteBlock { block, downstream: nodes, .. }
            | Self::TransferHeader(block, nodes, _)
            | Self::Transfer(block, nodes)
            | Self::Replicate { block, targets: nodes } => {
                write!(f, "{kind} {block}")?;
                if nodes.is_empty() { Ok(()) } else { write!(f, ", for {nodes:?}") }
            }
            Self::ReadBlock { block, .. }
            | Self::BlockData { replica: Some(block), .. }
            | Self::TransferWritten(block, _)
            | Self::TransferAck(block)
            | Self::IncrementalReport(_, block)
            | Self::Invalidate { replica: block, .. }
            | Self::RecoverBlock(block)
            | Self::ReplicaFenced(block) => write!(f, "{kind} {block}"),
            Self::BlockReport(_, blocks) => write!(f, "{kind} {} blocks", blocks.len()),
            Self::Splits(splits) => write!(f, "{kind} {} input blocks", splits.len()),
            Self::TaskStatus(status) => write!(f, "{kind} {status}"),
            Self::Assignment { attempts, .. } if attempts.is_empty() => {
                write!(f, "{kind} no tasks")
            }
            Self::Assignment { attempts, .. } => {
                let tasks = Vec::from_iter(attempts.iter().map(Attempt::to_string));
                write!(f, "{kind} {}", tasks.join(", "))
            }
            Self::Fetch { maps, .. } => write!(f, "{kind} output of maps {maps:?}"),
            Self::MapOutput { parts, bytes, .. } => {
                write!(f, "{kind} {} maps, {bytes} bytes", parts.len())
            }
            _ => write!(f, "{self:?}"),
        }
    }
}

/// Declares `Timer` and its kinds.
macro_rules! timers {
    ($($kind:ident $(($id:ty))?,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub(crate) enum Timer {
            $($kind $(($id))?,)*
        }
        kinds!(Timer { $($kind),* });
    };
}

timers! {
    Heartbeat,
    Disk,
    Streaming,
    DownstreamAck(u64),
    Operation(u64),
    RenewLease,
    Journal,
    Redundancy,
    DeadNodes,
    TaskStatus,
    Computed(u64),
    Schedule,
    Reconnect(NodeId),
    BlockReport(NodeId),
    WriteBack,
    PipelineHeartbeat(u64),
    NextWrite(u64),
    Ipc(NodeId),
    Retry(u64),
    RollEditLog,
    Leases,
    SafeMode,
    Session,
    HealthCheck,
    Fencing,
    SessionExpiry,
    ProbeHost,
    HealthTimeout,
    Registration(u64),
    Flush(u64),
}

#[derive(Clone, Debug)]
pub(crate) enum Record {
    /// Marks that the disk holds the DataNode's initial replicas of the input blocks.
    Input,
    Replica(Block),
    /// The page cache outlived this incarnation of a DataNode.
    PageCacheKept(u64),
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
    /// A replica is durable, or without `hsync` in the page cache.
    ReplicaStored(Block),
    /// A DataNode deleted its replica of this complete block.
    ReplicaDeleted(Block),
    /// A DataNode restarted with an empty or corrupt disk.
    VolumeFailed,
    /// A DataNode restarted without its page cache.
    PageCacheLost,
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
        last: Option<Block>,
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
    PageCacheLost,
});
