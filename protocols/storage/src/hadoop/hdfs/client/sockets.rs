//! A client's sockets to DataNodes.

use rehearsal_sim::protocol::{ConnectionEvent, NodeId};
use rehearsal_sim::time::LocalTime;

use crate::hadoop::Fx;
use crate::hadoop::config::millis;

#[derive(Debug, Default)]
pub(super) struct Sockets {
    /// The peers with an established connection. `None` on a network without connections.
    connected: Option<Vec<NodeId>>,
    /// The sockets of finished reads, oldest first.
    cache: Vec<(NodeId, LocalTime)>,
}

impl Sockets {
    pub(super) fn update(&mut self, peer: NodeId, event: ConnectionEvent) {
        let connected = self.connected.get_or_insert_default();
        connected.retain(|other| *other != peer);
        connected.extend((event == ConnectionEvent::Established).then_some(peer));
    }

    pub(super) fn is_connected(&self, peer: NodeId, fx: &Fx<'_>) -> bool {
        peer == fx.me() || self.connected.as_ref().is_none_or(|peers| peers.contains(&peer))
    }

    pub(super) fn close(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        fx.close(peer);
        self.connected.iter_mut().for_each(|peers| peers.retain(|other| *other != peer));
    }

    pub(super) fn cache(&mut self, peer: NodeId, fx: &Fx<'_>) {
        self.cache.push((peer, fx.now()));
        if self.cache.len() > fx.config().cache_capacity as usize {
            self.cache.remove(0);
        }
    }

    /// Removes a socket from the cache. Returns whether there was one.
    pub(super) fn take_cached(&mut self, peer: NodeId, fx: &Fx<'_>) -> bool {
        self.cache
            .retain(|(_, since)| fx.now().since(*since) < millis(fx.config().cache_expiry_ms));
        let position = self.cache.iter().position(|(other, _)| *other == peer);
        position.map(|at| self.cache.remove(at)).is_some()
    }
}
