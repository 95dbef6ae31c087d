//! Converts node IDs for libraries that count servers from 1, and use 0 for none.

use rehearsal::replicated_log::NodeId;

pub(crate) fn their_id(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

pub(crate) fn our_id(id: u64) -> Option<NodeId> {
    id.checked_sub(1).and_then(|node| u32::try_from(node).ok()).map(NodeId)
}
