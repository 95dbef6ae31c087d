//! HDFS. The active NameNode keeps the namespace, and logs its changes to a quorum of JournalNodes.
//! Clients exchange block data directly with DataNodes.

mod block_manager;
pub(super) mod client;
pub(super) mod datanode;
pub(super) mod disk;
mod edit_log;
mod election;
mod failover;
mod ipc;
pub(super) mod journalnode;
mod lease_recovery;
mod load;
pub(super) mod namenode;
pub(super) mod namespace;
mod pipeline;
pub(super) mod placement;
mod replicas;

use std::fmt;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::Span;

use super::Fx;
use super::bugs::Bug;

pub(super) type BlockId = u32;

/// Orders a node's reports: its incarnation and a sequence number.
pub(super) type Version = (u64, u64);

/// After this time without a renewal, another writer can recover a lease.
const LEASE_SOFT_LIMIT: Span = Span::secs(60);

/// `ipc.client.connect.max.retries`: how often a server retries a refused connection.
const CONNECT_RETRIES: u32 = 10;

/// A block, or one replica of it. Only the length of its data is simulated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Block {
    pub(super) id: BlockId,
    /// The generation stamp, which every append and recovery raises.
    stamp: u32,
    pub(super) bytes: u32,
}

impl fmt::Display for Block {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "block {}", self.id)?;
        if self.stamp > 0 {
            write!(f, ", stamp {}, {} bytes", self.stamp, self.bytes)
        } else {
            Ok(())
        }
    }
}

impl Block {
    fn input(id: BlockId, fx: &Fx<'_>) -> Block {
        Block { id, stamp: 0, bytes: fx.config().block_size }
    }

    fn is_replica_of(self, block: Block, fx: &Fx<'_>) -> bool {
        let is_current = self.stamp >= block.stamp && self.bytes >= block.bytes;
        mutant!(fx, Bug::StaleReplicaAccepted, is_current, self.bytes > 0)
    }
}

/// The parts of a block's write, each of which the whole pipeline acknowledges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Setup,
    Data,
    Heartbeat,
    /// The empty packet that finalizes the replicas.
    Last,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Packet {
    pub(super) op: u64,
    /// The block, up to and including this packet.
    block: Block,
    part: Part,
    pub(super) bytes: u32,
}

#[derive(Clone, Debug)]
pub(crate) enum Request {
    LocateFile(u64),
    LocateBlock(BlockId),
    /// Acquires the file's lease for an output stream of the client `holder`.
    Append {
        stream: u64,
        file: u64,
        holder: u64,
    },
    Write {
        stream: u64,
        file: u64,
        call: WriteCall,
    },
    TransitionToStandby,
}

/// The calls that need the file's lease.
#[derive(Clone, Debug)]
pub(crate) enum WriteCall {
    /// Closes the previous block, or abandons it if it is empty, and allocates the next.
    AddBlock {
        previous: Option<Block>,
        excluded: Vec<NodeId>,
    },
    AddDataNode {
        nodes: Vec<NodeId>,
        excluded: Vec<NodeId>,
    },
    NewStamp,
    UpdatePipeline(Block, Vec<NodeId>),
    Complete(Option<Block>),
}

#[derive(Clone, Debug)]
pub(crate) enum Response {
    /// The block, unless the file is empty, and its replicas, nearest first.
    Located {
        epoch: u64,
        block: Option<Block>,
        nodes: Vec<NodeId>,
    },
    /// The partial block that the append continues, and its replicas.
    Opened(Option<(Block, Vec<NodeId>)>),
    Pipeline(Block, Vec<NodeId>),
    DataNode(Option<NodeId>),
    Stamp(u32),
    Done,
    /// No DataNode has reported the last block yet.
    NotReplicated,
    Standby,
    SafeMode,
    /// Any other error, including a call that has used up its retries.
    Failed,
}

/// A random index into a list of this length.
fn pick_index(length: usize, fx: &mut Fx<'_>) -> usize {
    usize::try_from(fx.pick(length as u64)).unwrap_or(0)
}

fn count<T>(list: &[T]) -> u32 {
    u32::try_from(list.len()).unwrap_or(u32::MAX)
}

/// The entry of a table that is indexed by block ID and grows on demand.
pub(super) fn grow<T: Default>(table: &mut Vec<T>, id: BlockId) -> &mut T {
    table.resize_with(table.len().max(id as usize + 1), T::default);
    &mut table[id as usize]
}
