//! Partition assignors, which the group's leader runs.

use std::cmp::Reverse;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sort::CompactSort;

use crate::kafka::config::Strategy;
use crate::kafka::{TopicId, TopicPartition};

/// What a member reports when it joins a group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Subscription {
    /// The member's node.
    pub node: NodeId,
    /// The topics that it wants.
    pub topics: Vec<TopicId>,
    /// Its previous assignment.
    pub owned: Vec<TopicPartition>,
    /// Data for a custom assignor.
    pub user_data: Vec<u64>,
}

impl Subscription {
    /// Creates the subscription of a member without partitions.
    pub fn new(node: NodeId, topics: Vec<TopicId>) -> Self {
        Subscription { node, topics, owned: Vec::new(), user_data: Vec::new() }
    }
}

/// Divides sorted partitions among members that are sorted by ID, and returns one list per member.
pub type Assignor = fn(&[Subscription], &[TopicPartition]) -> Vec<Vec<TopicPartition>>;

impl Strategy {
    /// Computes one round of assignment; see [`Assignor`].
    pub fn assign(
        self,
        members: &[Subscription],
        partitions: &[TopicPartition],
    ) -> Vec<Vec<TopicPartition>> {
        match self {
            Strategy::Range => range(members, partitions),
            Strategy::RoundRobin => round_robin(members, partitions),
            Strategy::Sticky => sticky(members, partitions),
            Strategy::CooperativeSticky => withhold_moved(members, sticky(members, partitions)),
        }
    }
}

/// Leaves a moving partition unassigned until its owner has revoked it and rejoined (KIP-429).
pub(super) fn withhold_moved(
    members: &[Subscription],
    mut target: Vec<Vec<TopicPartition>>,
) -> Vec<Vec<TopicPartition>> {
    for (member, share) in members.iter().zip(&mut target) {
        share.retain(|id| {
            member.owned.contains(id) || members.iter().all(|other| !other.owned.contains(id))
        });
    }
    target
}

fn subscribers(members: &[Subscription], topic: TopicId) -> impl Iterator<Item = usize> {
    (0..members.len()).filter(move |index| members[*index].topics.contains(&topic))
}

/// Divides each topic separately, so the first members get the remainder of every topic.
fn range(members: &[Subscription], partitions: &[TopicPartition]) -> Vec<Vec<TopicPartition>> {
    let mut shares = vec![Vec::new(); members.len()];
    for mut rest in partitions.chunk_by(|a, b| a.topic == b.topic) {
        let takers: Vec<_> = subscribers(members, rest[0].topic).collect();
        for (served, member) in takers.iter().enumerate() {
            let (share, others) = rest.split_at(rest.len().div_ceil(takers.len() - served));
            shares[*member].extend(share);
            rest = others;
        }
    }
    shares
}

fn round_robin(
    members: &[Subscription],
    partitions: &[TopicPartition],
) -> Vec<Vec<TopicPartition>> {
    let (mut shares, mut next) = (vec![Vec::new(); members.len()], 0);
    for partition in partitions {
        if let Some(member) =
            subscribers(members, partition.topic).min_by_key(|index| *index < next)
        {
            shares[member].push(*partition);
            next = member + 1;
        }
    }
    shares
}

/// Keeps previous owners, gives the rest to the least loaded members, and moves partitions only
/// while two loads differ by more than one.
fn sticky(members: &[Subscription], partitions: &[TopicPartition]) -> Vec<Vec<TopicPartition>> {
    let (mut shares, mut unowned) = (vec![Vec::new(); members.len()], Vec::new());
    for partition in partitions {
        let owner = subscribers(members, partition.topic)
            .find(|index| members[*index].owned.contains(partition));
        owner.map_or(&mut unowned, |owner| &mut shares[owner]).push(*partition);
    }
    let least_loaded = |shares: &[Vec<_>], topic| {
        subscribers(members, topic).min_by_key(|index| shares[*index].len())
    };
    unowned.compact_sort_by_key(|partition| subscribers(members, partition.topic).count());
    for partition in unowned {
        if let Some(member) = least_loaded(&shares, partition.topic) {
            shares[member].push(partition);
        }
    }
    loop {
        let held =
            (0..shares.len()).flat_map(|from| shares[from].iter().map(move |id| (from, *id)));
        let best = held
            .filter_map(|(from, id)| Some((from, least_loaded(&shares, id.topic)?, id)))
            .filter(|(from, to, _)| shares[*from].len() > shares[*to].len() + 1)
            .min_by_key(|(from, _, id)| Reverse((shares[*from].len(), id.partition, id.topic)));
        let Some((from, to, partition)) = best else { break };
        shares[from].retain(|other| *other != partition);
        shares[to].push(partition);
    }
    shares.iter_mut().for_each(|share| share.sort_unstable());
    shares
}
