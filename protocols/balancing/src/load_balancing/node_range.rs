//! The nodes of one role, addressed by index.

use rehearsal_sim::protocol::NodeId;

use super::{Fx, Role};

/// The nodes of one role, whose IDs are consecutive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct NodeRange {
    first: u32,
    count: u32,
}

impl NodeRange {
    pub(super) fn of(role: Role, fx: &Fx<'_>) -> NodeRange {
        let first = fx.all(role).next().map_or(0, |node| node.0);
        NodeRange { first, count: fx.all(role).count() as u32 }
    }

    /// The number of nodes.
    pub fn count(&self) -> usize {
        self.count as usize
    }

    /// The node with this index, which must be below [`NodeRange::count`].
    pub fn at(&self, index: usize) -> NodeId {
        NodeId(self.first + index as u32)
    }

    /// The index of a node, or `None` if it has another role.
    pub fn index_of(&self, node: NodeId) -> Option<usize> {
        let index = node.0.checked_sub(self.first)?;
        (index < self.count).then_some(index as usize)
    }

    /// The node with index `n` modulo the number of nodes, or `None` if the range is empty.
    pub(super) fn wrapping_nth(&self, n: u64) -> Option<NodeId> {
        n.checked_rem(self.count.into()).map(|index| self.at(index as usize))
    }

    pub(super) fn random(&self, fx: &mut Fx<'_>) -> Option<NodeId> {
        (self.count > 0).then(|| self.at(fx.pick(self.count.into()) as usize))
    }

    pub(super) fn iter(self) -> impl Iterator<Item = NodeId> {
        (self.first..self.first + self.count).map(NodeId)
    }
}
