//! Files, blocks and leases: the state that a NameNode rebuilds from the edit log.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::LocalTime;

use super::lease_recovery::Recovery;
use super::{Block, BlockId};
use crate::hadoop::Fx;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Edit {
    Open {
        stream: u64,
        file: u64,
        holder: u64,
    },
    NewStamp,
    /// Adds a block, reopens the last one, or changes the pipeline of an open one.
    SetPipeline {
        file: u64,
        block: Block,
        nodes: Vec<NodeId>,
    },
    /// Fixes the length of the file's open block. An empty one is dropped.
    Close {
        file: u64,
        block: Block,
    },
    RevokeLease(u64),
    /// Closes the file.
    Release(u64),
    EndSegment,
}

/// The right to write a file.
#[derive(Debug)]
pub(super) struct Lease {
    pub(super) stream: u64,
    pub(super) holder: u64,
    /// The block under construction. Each node of its pipeline has every acknowledged packet.
    pub(super) open: Option<(Block, Vec<NodeId>)>,
    /// Set once the lease is revoked.
    pub(super) recovery: Option<Recovery>,
}

#[derive(Debug, Default)]
pub(super) struct Namespace {
    /// Each block as it was last closed, indexed by ID. A block that was never closed is empty.
    pub(super) blocks: Vec<Block>,
    /// The lease on each open file.
    pub(super) leases: SortedMap<u64, Lease>,
    /// When each client last renewed its leases or opened a file.
    pub(super) renewals: SortedMap<u64, LocalTime>,
    /// Every stream that was opened, and whether its writer closed it.
    pub(super) retry_cache: SortedMap<u64, bool>,
    /// The latest generation stamp.
    pub(super) stamp: u32,
    last_blocks: SortedMap<u64, BlockId>,
}

impl Namespace {
    pub(super) fn load(edits: &[Edit], fx: &Fx<'_>) -> Namespace {
        let blocks = (0..fx.config().input_blocks).map(|id| Block::input(id, fx)).collect();
        let mut namespace = Namespace { blocks, ..Namespace::default() };
        for edit in edits {
            namespace.apply(edit.clone(), fx.now());
        }
        namespace
    }

    pub(super) fn apply(&mut self, edit: Edit, now: LocalTime) {
        match edit {
            Edit::Open { stream, file, holder } => {
                self.retry_cache.insert(stream, false);
                self.renewals.insert(holder, now);
                self.leases.insert(file, Lease { stream, holder, open: None, recovery: None });
            }
            Edit::NewStamp => self.stamp += 1,
            Edit::SetPipeline { file, block, nodes } => {
                if block.id as usize == self.blocks.len() {
                    self.blocks.push(block);
                }
                self.stamp = self.stamp.max(block.stamp);
                if let Some(lease) = self.leases.get_mut(&file) {
                    lease.open = Some((block, nodes));
                }
            }
            Edit::Close { file, block } => {
                if let Some(lease) = self.leases.get_mut(&file) {
                    lease.open = None;
                }
                self.blocks[block.id as usize] = block;
                if block.bytes > 0 {
                    self.last_blocks.insert(file, block.id);
                }
            }
            Edit::RevokeLease(file) => {
                self.stamp += 1;
                if let Some(lease) = self.leases.get_mut(&file) {
                    lease.recovery = Some(Recovery::new(self.stamp));
                }
            }
            Edit::Release(file) => {
                if let Some(lease) = self.leases.remove(&file) {
                    self.retry_cache.insert(lease.stream, lease.recovery.is_none());
                }
            }
            Edit::EndSegment => {}
        }
    }

    /// The stream's lease, unless it was revoked.
    pub(super) fn held_lease(&self, file: u64, stream: u64) -> Option<&Lease> {
        self.leases.get(&file).filter(|lease| lease.stream == stream && lease.recovery.is_none())
    }

    pub(super) fn last_block(&self, file: u64, fx: &Fx<'_>) -> Option<Block> {
        let input = u32::try_from(file).ok().filter(|id| *id < fx.config().input_blocks);
        self.last_blocks.get(&file).copied().or(input).map(|id| self.blocks[id as usize])
    }

    /// The pipeline of a block under construction.
    pub(super) fn pipeline(&self, id: BlockId) -> Option<&[NodeId]> {
        let mut open = self.leases.values().filter_map(|lease| lease.open.as_ref());
        open.find(|(block, _)| block.id == id).map(|(_, nodes)| &nodes[..])
    }

    pub(super) fn complete_blocks(&self) -> impl Iterator<Item = Block> {
        let mut blocks = self.blocks.clone();
        for (open, _) in self.leases.values().filter_map(|lease| lease.open.as_ref()) {
            blocks[open.id as usize].bytes = 0;
        }
        blocks.into_iter().filter(|block| block.bytes > 0)
    }
}
