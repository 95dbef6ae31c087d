//! HDFS. The active NameNode keeps the namespace, and logs its changes to a quorum of JournalNodes.
//! Clients exchange block data directly with DataNodes.

mod block_manager;
pub(super) mod client;
pub(super) mod datanode;
pub(super) mod disk;
mod edit_log;
pub(super) mod journalnode;
pub(super) mod namenode;
pub(super) mod namespace;
pub(super) mod placement;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;

use super::Fx;
use super::bugs::Bug;

pub(super) type BlockId = u32;

/// Orders a node's reports: its incarnation and a sequence number.
pub(super) type Version = (u64, u64);

/// A block is written in this many packets, whatever its size.
pub(super) const PACKETS: u32 = 4;

/// A block, or one replica of it. Only the size of its data is simulated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Block {
    pub(super) id: BlockId,
    /// The generation stamp, which every pipeline or lease recovery increments.
    stamp: u32,
    /// The packets written so far.
    pub(super) packets: u32,
    /// The size when all packets are written.
    pub(super) bytes: u32,
}

impl Block {
    fn input(id: BlockId, fx: &Fx<'_>) -> Block {
        Block { id, stamp: 0, packets: PACKETS, bytes: fx.config().block_size }
    }

    pub(super) fn size(self) -> u64 {
        u64::from(self.bytes) * u64::from(self.packets) / u64::from(PACKETS)
    }

    fn is_replica_of(self, block: Block, fx: &Fx<'_>) -> bool {
        let is_current = self.stamp == block.stamp && self.packets >= block.packets;
        mutant!(fx, Bug::StaleReplicaAccepted, is_current, self.packets > 0)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Packet {
    pub(super) op: u64,
    /// The block, up to and including this packet.
    pub(super) block: Block,
    /// The rest of the pipeline after the receiver.
    downstream: Vec<NodeId>,
}

#[derive(Clone, Debug)]
pub(crate) enum Request {
    LocateFile(u64),
    LocateInput(BlockId),
    /// Acquires the file's lease and allocates a block.
    AddBlock {
        file: u64,
        bytes: u32,
    },
    UpdatePipeline {
        block: Block,
        failed: Vec<NodeId>,
    },
    Complete(Block),
}

#[derive(Clone, Debug)]
pub(crate) enum Response {
    /// The block, unless the file is empty, and its replicas, nearest first.
    Located {
        epoch: u64,
        block: Option<Block>,
        nodes: Vec<NodeId>,
    },
    Pipeline(Block, Vec<NodeId>),
    Completed,
    Standby,
    RetryLater,
    /// The client does not hold the lease, or no DataNode is left to write to.
    Denied,
}

/// The entry of a table that is indexed by block ID and grows on demand.
pub(super) fn grow<T: Default>(table: &mut Vec<T>, id: BlockId) -> &mut T {
    table.resize_with(table.len().max(id as usize + 1), T::default);
    &mut table[id as usize]
}
