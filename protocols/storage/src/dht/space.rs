//! The 64-bit identifier space of nodes and keys.

use std::fmt;

use rehearsal_protocols_common::digest::mix;
use rehearsal_sim::protocol::NodeId;

use super::Fx;
use super::config::{Algorithm, Config};

/// A position on the ring. It is displayed as a percentage of the full circle.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Id(pub(super) u64);

impl Id {
    pub(super) fn of_key(key: u64) -> Id {
        Id(mix(0, key))
    }

    /// The number of positions strictly between this one and `end`, clockwise. From a position to
    /// itself, that is the whole ring.
    pub(super) fn gap(self, end: Id) -> u64 {
        end.0.wrapping_sub(self.0).wrapping_sub(1)
    }

    /// Whether this position is in the clockwise interval `(start, end]`.
    pub(super) fn is_in(self, start: Id, end: Id) -> bool {
        start.gap(self) <= start.gap(end)
    }
}

impl fmt::Debug for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hundredths = ((self.0 >> 32) * 10_000) >> 32;
        write!(f, "{}.{:02}%", hundredths / 100, hundredths % 100)
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Space {
    pub(super) me: NodeId,
    pub(super) nodes: u32,
    pub(super) algorithm: Algorithm,
    salt: u64,
}

impl Space {
    pub(super) fn new(me: NodeId, nodes: u32, config: &Config) -> Space {
        Space { me, nodes, algorithm: config.algorithm, salt: mix(1, config.id_seed.into()) }
    }

    /// The hash of a node's address. The hash is a bijection, so IDs are distinct.
    pub(super) fn id(&self, node: NodeId) -> Id {
        Id(mix(self.salt, node.0.into()))
    }

    pub(super) fn own_id(&self) -> Id {
        self.id(self.me)
    }

    /// The distance that a lookup minimises. Chord approaches the target's predecessor.
    pub(super) fn distance(&self, node: NodeId, target: Id) -> u64 {
        match self.algorithm {
            Algorithm::Chord => self.id(node).gap(target),
            Algorithm::Kademlia => self.id(node).0 ^ target.0,
        }
    }

    /// The `count` distinct nodes that are closest to `target`, closest first.
    pub(super) fn closest(
        &self,
        nodes: &mut dyn Iterator<Item = NodeId>,
        target: Id,
        count: usize,
    ) -> Vec<NodeId> {
        let mut nodes: Vec<_> = nodes.map(|node| (self.distance(node, target), node)).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.iter().take(count).map(|(_, node)| *node).collect()
    }

    /// The address of another node, if there is one, as a bootstrap service would supply it.
    pub(super) fn random_peer(&self, fx: &mut Fx<'_>) -> NodeId {
        let offset = u32::try_from(fx.pick(u64::from(self.nodes - 1).max(1))).unwrap_or(0);
        NodeId((self.me.0 + 1 + offset) % self.nodes)
    }
}
