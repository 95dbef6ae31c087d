//! The overlay along which rumours travel.

use rehearsal_sim::protocol::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Fx;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum Topology {
    /// Every node is a neighbour of every other.
    Full,
    /// A chain in the order of the node numbers.
    Line,
    /// A square grid, filled row by row.
    Grid,
    /// A binary tree with `n1` at its root.
    Tree,
}

impl Topology {
    pub(super) fn neighbours(self, NodeId(me): NodeId, count: u32) -> Vec<NodeId> {
        let candidates = match self {
            Topology::Full => (0..count).collect(),
            Topology::Line => vec![me.wrapping_sub(1), me + 1],
            Topology::Tree => vec![me.saturating_sub(1) / 2, 2 * me + 1, 2 * me + 2],
            Topology::Grid => {
                let width = (count - 1).isqrt() + 1;
                let row = [me.wrapping_sub(1), me + 1]
                    .into_iter()
                    .filter(|node| node / width == me / width);
                row.chain([me.wrapping_sub(width), me + width]).collect()
            }
        };
        candidates.into_iter().filter(|node| *node != me && *node < count).map(NodeId).collect()
    }

    pub(super) fn random_neighbour(self, count: u32, fx: &mut Fx<'_>) -> Option<NodeId> {
        if count == 1 {
            return None;
        }
        if self == Topology::Full {
            let offset = u32::try_from(fx.pick(u64::from(count - 1))).ok()?;
            return Some(NodeId((fx.me().0 + 1 + offset) % count));
        }
        let neighbours = self.neighbours(fx.me(), count);
        Some(neighbours[usize::try_from(fx.pick(neighbours.len() as u64)).ok()?])
    }
}
