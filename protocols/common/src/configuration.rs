//! Cluster configurations: the voters of a replicated log.
//!
//! A decision needs a majority, and any two majorities of one set of voters intersect. During a
//! membership change by joint consensus there are two sets, and a decision needs a majority of each
//! (Ongaro & Ousterhout 2014, Section 6).

use std::fmt;
use std::sync::Arc;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedSet;

use crate::digest;
use crate::events::consensus::Voter;

/// A set of voters, sorted by node ID. Clones share one allocation.
#[allow(clippy::derived_hash_with_manual_eq, reason = "equality is still by content")]
#[derive(Clone, Default, Eq, PartialOrd, Ord, Hash)]
pub struct Members(Arc<[NodeId]>);

/// Compares pointers first, so that comparing two clones takes constant time.
impl PartialEq for Members {
    fn eq(&self, other: &Members) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.0 == other.0
    }
}

impl Members {
    /// Creates a set from nodes in any order, ignoring duplicates.
    pub fn of(nodes: impl IntoIterator<Item = NodeId>) -> Members {
        let nodes: SortedSet<NodeId> = nodes.into_iter().collect();
        Members(nodes.into_iter().collect())
    }

    /// Iterates over the voters in order of node ID.
    pub fn iter(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.0.iter().copied()
    }

    /// Iterates over all voters except `one`.
    pub fn except(self, one: NodeId) -> impl Iterator<Item = NodeId> {
        let Members(nodes) = self;
        (0..nodes.len()).map(move |index| nodes[index]).filter(move |node| *node != one)
    }

    /// The number of voters.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the set has no voters.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether `node` is in the set.
    pub fn contains(&self, node: NodeId) -> bool {
        self.0.binary_search(&node).is_ok()
    }

    /// The size of the smallest majority.
    pub fn majority(&self) -> usize {
        self.len() / 2 + 1
    }

    /// Returns a copy of the set with `node` added.
    #[must_use]
    pub fn with(&self, node: NodeId) -> Members {
        Members::of(self.iter().chain([node]))
    }

    /// Returns a copy of the set with `node` removed.
    #[must_use]
    pub fn without(&self, node: NodeId) -> Members {
        Members::of(self.iter().filter(|member| *member != node))
    }

    /// Whether a majority of the voters satisfies the predicate. Always false for an empty set.
    pub fn has_majority(&self, predicate: impl Fn(NodeId) -> bool) -> bool {
        self.iter().filter(|node| predicate(*node)).count() >= self.majority()
    }

    /// Whether every majority of `self` intersects every majority of `other`. This holds if and
    /// only if the two majorities together need more shared voters than there are.
    pub fn quorums_intersect(&self, other: &Members) -> bool {
        let both = self.iter().filter(|node| other.contains(*node)).count();
        // The minimum number of shared voters in any majority of `set`.
        let least = |set: &Members| set.majority().saturating_sub(set.len() - both);
        least(self) + least(other) > both
    }
}

/// Formats as `n1,n2,n3`.
impl fmt::Debug for Members {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<String> = self.iter().map(|node| Voter(node).to_string()).collect();
        f.write_str(&names.join(","))
    }
}

/// The voters of a cluster. During joint consensus it holds both the old and the new set.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Configuration {
    /// The voters. During joint consensus this is the new set, C_new.
    pub voters: Members,
    /// The old set, C_old, during joint consensus.
    pub outgoing: Option<Members>,
}

impl Configuration {
    /// Creates a configuration with a single set of voters.
    pub fn of(voters: Members) -> Configuration {
        Configuration { voters, outgoing: None }
    }

    /// The one or two sets of voters. A quorum needs a majority of each.
    pub fn sets(&self) -> impl Iterator<Item = &Members> {
        [Some(&self.voters), self.outgoing.as_ref()].into_iter().flatten()
    }

    /// The union of the old and the new voters.
    pub fn all_voters(&self) -> Members {
        match &self.outgoing {
            Some(outgoing) => Members::of(self.voters.iter().chain(outgoing.iter())),
            None => self.voters.clone(),
        }
    }

    /// Whether `node` is a voter in either set.
    pub fn contains(&self, node: NodeId) -> bool {
        self.sets().any(|set| set.contains(node))
    }

    /// Whether there are no voters, as on a node that has not received a configuration yet.
    pub fn is_empty(&self) -> bool {
        self.voters.is_empty()
    }

    /// Whether a majority of each set satisfies the predicate. Always false without voters.
    pub fn has_quorum(&self, predicate: impl Fn(NodeId) -> bool) -> bool {
        self.sets().all(|set| set.has_majority(&predicate))
    }

    /// Whether every quorum of `self` is certain to intersect every quorum of `other`. A quorum
    /// contains a majority of each set, so one pair of sets with intersecting majorities suffices.
    pub fn quorums_intersect(&self, other: &Configuration) -> bool {
        self.sets().any(|mine| other.sets().any(|theirs| mine.quorums_intersect(theirs)))
    }

    /// A stable digest.
    pub fn digest(&self) -> u64 {
        self.sets().fold(digest::EMPTY, |sum, set| {
            let sum = digest::mix(sum, set.len() as u64);
            set.iter().fold(sum, |sum, node| digest::mix(sum, u64::from(node.0)))
        })
    }

    /// The encoded size in bytes: 8 per voter.
    pub fn size(&self) -> u32 {
        self.sets().map(|set| u32::try_from(set.len()).unwrap_or(u32::MAX).saturating_mul(8)).sum()
    }
}

/// Formats as `n1,n2,n3`, or as `n1,n2,n3 to n1,n4` during joint consensus.
impl fmt::Debug for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.outgoing {
            Some(outgoing) => write!(f, "{outgoing:?} to {:?}", self.voters),
            None => write!(f, "{:?}", self.voters),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(bits: u32) -> Members {
        Members::of((0..6).filter(|node| bits >> node & 1 == 1).map(NodeId))
    }

    /// Compares the closed form with brute force for every pair of subsets of six nodes.
    #[test]
    fn majority_intersection_matches_brute_force() {
        let majorities = |set: u32| {
            (0u32..64).filter(move |votes| (votes & set).count_ones() * 2 > set.count_ones())
        };
        for one in 1..64 {
            for other in 1..64 {
                let intersect = majorities(one).all(|a| majorities(other).all(|b| a & b & 63 != 0));
                assert_eq!(
                    members(one).quorums_intersect(&members(other)),
                    intersect,
                    "{one:b} {other:b}"
                );
            }
        }
    }

    #[test]
    fn a_joint_quorum_needs_a_majority_of_each_set() {
        let joint = Configuration { voters: members(0b11000), outgoing: Some(members(0b00111)) };
        let votes = |bits: u32| joint.has_quorum(|node| bits >> node.0 & 1 == 1);
        assert!(votes(0b11011) && !votes(0b00111) && !votes(0b11001) && !votes(0b01111));
        assert!(joint.quorums_intersect(&Configuration::of(members(0b00111))));
        assert!(joint.quorums_intersect(&Configuration::of(members(0b11000))));
        assert!(
            !Configuration::of(members(0b11000)).quorums_intersect(&Configuration::of(members(7)))
        );
        assert!(!Configuration::default().has_quorum(|_| true), "an empty set has no quorum");
        assert_eq!(format!("{joint:?}"), "n1,n2,n3 to n4,n5");
    }
}
