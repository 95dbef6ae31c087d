//! The token ring, and replica placement by `NetworkTopologyStrategy`.

use std::ops::Range;

use rehearsal_protocols_common::hashing::functions::murmur3_128;
use rehearsal_protocols_common::hashing::ring::Ring;
use rehearsal_protocols_common::hashing::{Placement, Server};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::view::View;

use super::config::Config;
use super::service::Key;

/// The token of `Murmur3Partitioner`, as an unsigned number.
fn token(key: &str) -> u64 {
    murmur3_128(key.as_bytes(), 0)[0]
}

pub(super) fn key_token(key: Key) -> u64 {
    token(&format!("{key:?}"))
}

#[derive(Debug)]
pub(super) struct TokenRing {
    ring: Ring,
    /// The servers that own tokens.
    pub(super) owners: Range<u32>,
    /// Per datacenter, the number of replicas that must share a rack with another.
    rack_repeats: Vec<u32>,
}

impl TokenRing {
    pub(super) fn new(servers: u32, config: &Config) -> TokenRing {
        let owners = config.coordinator_only_nodes..servers;
        let servers: Vec<Server> =
            (0..servers).map(|id| Server::new(id + 1, owners.contains(&id).into())).collect();
        let mut rack_repeats = vec![config.replication_factor; config.datacenters as usize];
        for id in owners.clone().take((config.datacenters * config.racks) as usize) {
            let repeats = &mut rack_repeats[config.datacenter(NodeId(id)) as usize];
            *repeats = repeats.saturating_sub(1);
        }
        TokenRing { ring: Ring::new(&servers, config.num_tokens), owners, rack_repeats }
    }

    /// Walks clockwise from a token to the first virtual node whose owner is accepted.
    pub(super) fn find(
        &self,
        token: u64,
        accept: &mut dyn FnMut(NodeId) -> bool,
    ) -> Option<NodeId> {
        let node = |index| NodeId(u32::try_from(index).unwrap_or(u32::MAX));
        self.ring.find(token, &mut |index| accept(node(index))).map(node)
    }

    /// The first `replication_factor` owners in each datacenter, on as many racks as possible.
    pub(super) fn replicas(&self, token: u64, distinct: bool, config: &Config) -> Vec<NodeId> {
        let mut replicas = Vec::new();
        let mut left = vec![config.replication_factor; self.rack_repeats.len()];
        let mut repeats = self.rack_repeats.clone();
        self.find(token, &mut |node| {
            let datacenter = config.datacenter(node) as usize;
            let shares_rack = replicas.iter().any(|other| config.rack(*other) == config.rack(node));
            let is_skipped = left[datacenter] == 0
                || shares_rack && repeats[datacenter] == 0
                || distinct && replicas.contains(&node);
            if !is_skipped {
                left[datacenter] -= 1;
                repeats[datacenter] -= u32::from(shares_rack);
                replicas.push(node);
            }
            replicas.len() == config.replicas() as usize
        });
        replicas
    }

    pub(super) fn view(&self, view: &mut View) {
        let places = (0..64).map(|place| self.ring.owner(place << 58));
        view.ring("tokens", (0..self.owners.end).map(NodeId), places);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_match_cassandra() {
        assert_eq!(token("a").cast_signed(), -8_839_064_797_231_613_815);
        assert_eq!(token("b").cast_signed(), 8_833_996_863_197_925_870);
    }

    #[test]
    fn replicas_span_datacenters_and_racks() {
        for racks in 1..=8 {
            let config =
                Config { datacenters: 2, racks, coordinator_only_nodes: 1, ..Config::default() };
            let ring = TokenRing::new(14, &config);
            for key in 0..100 {
                let replicas = ring.replicas(token(&key.to_string()), true, &config);
                let in_first = replicas.iter().filter(|node| config.datacenter(**node) == 0);
                assert_eq!((replicas.len(), in_first.count()), (6, 3));
                assert!(!replicas.contains(&NodeId(0)));
                let used = replicas.iter().fold(0_u32, |bits, node| bits | 1 << config.rack(*node));
                assert_eq!(used.count_ones(), 2 * racks.min(3));
            }
        }
    }
}
