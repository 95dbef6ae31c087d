//! Files, blocks and leases: the state that a NameNode rebuilds from the edit log.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::LocalTime;

use super::{Block, BlockId};
use crate::hadoop::Fx;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Edit {
    AddBlock { op: u64, file: u64, block: Block, pipeline: Vec<NodeId> },
    UpdatePipeline { id: BlockId, pipeline: Vec<NodeId> },
    RevokeLease(BlockId),
    Close { file: u64, block: Block },
}

/// The right to write a file's block under construction.
#[derive(Debug)]
pub(super) struct Lease {
    pub(super) file: u64,
    pub(super) block: Block,
    /// Each of these nodes has every acknowledged packet.
    pub(super) pipeline: Vec<NodeId>,
    pub(super) renewed: LocalTime,
    /// Once the lease is revoked, the fenced replicas and their lengths.
    pub(super) recovery: Option<Vec<(NodeId, u32)>>,
}

#[derive(Debug, Default)]
pub(super) struct Namespace {
    /// By ID. A block has no packets here until it is closed.
    pub(super) blocks: Vec<Block>,
    pub(super) leases: Vec<Lease>,
    /// The block that each client operation was given.
    pub(super) retry_cache: SortedMap<u64, BlockId>,
    last_blocks: SortedMap<u64, BlockId>,
}

impl Namespace {
    pub(super) fn load(edits: &[Edit], fx: &Fx<'_>) -> Namespace {
        let blocks = (0..fx.config().input_blocks).map(|id| Block::input(id, fx)).collect();
        let mut namespace = Namespace { blocks, ..Namespace::default() };
        edits.iter().for_each(|edit| namespace.apply(edit.clone(), fx.now()));
        namespace
    }

    pub(super) fn apply(&mut self, edit: Edit, now: LocalTime) {
        match edit {
            Edit::AddBlock { op, file, block, pipeline } => {
                self.blocks.push(block);
                self.retry_cache.insert(op, block.id);
                self.leases.push(Lease { file, block, pipeline, renewed: now, recovery: None });
            }
            Edit::UpdatePipeline { id, pipeline } => {
                if let Some(lease) = self.lease(id) {
                    lease.block.stamp += 1;
                    lease.pipeline = pipeline;
                }
            }
            Edit::RevokeLease(id) => {
                if let Some(lease) = self.lease(id) {
                    lease.block.stamp += 1;
                    lease.recovery = Some(Vec::new());
                }
            }
            Edit::Close { file, block } => {
                self.leases.retain(|lease| lease.block.id != block.id);
                self.blocks[block.id as usize] = block;
                if block.packets > 0 {
                    self.last_blocks.insert(file, block.id);
                }
            }
        }
    }

    pub(super) fn lease(&mut self, id: BlockId) -> Option<&mut Lease> {
        self.leases.iter_mut().find(|lease| lease.block.id == id)
    }

    /// The block's lease, unless it was revoked.
    pub(super) fn held_lease(&self, id: BlockId) -> Option<&Lease> {
        self.leases.iter().find(|lease| lease.block.id == id && lease.recovery.is_none())
    }

    pub(super) fn last_block(&self, file: u64, fx: &Fx<'_>) -> Option<BlockId> {
        let input = u32::try_from(file).ok().filter(|id| *id < fx.config().input_blocks);
        self.last_blocks.get(&file).copied().or(input)
    }

    pub(super) fn complete_blocks(&self) -> impl Iterator<Item = Block> {
        self.blocks.iter().copied().filter(|block| block.packets > 0)
    }
}
