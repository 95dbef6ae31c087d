//! Partition assignors, which the group's leader runs.

use std::cmp::Reverse;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sort::CompactSort;
use rehearsal_sim::sorted::SortedMap;

use crate::kafka::config::Strategy;
use crate::kafka::partition_map::sorted;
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
            Strategy::Range | Strategy::Custom => range(members, partitions),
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
    let any = sorted(&Vec::from_iter(members.iter().flat_map(|member| &member.owned).copied()));
    for (member, share) in members.iter().zip(&mut target) {
        let own = sorted(&member.owned);
        share.retain(|id| own.binary_search(id).is_ok() || any.binary_search(id).is_err());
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
    let owned: Vec<_> = members.iter().map(|member| sorted(&member.owned)).collect();
    for partition in partitions {
        let owner = subscribers(members, partition.topic)
            .find(|index| owned[*index].binary_search(partition).is_ok());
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
    // The most loaded member gives up its highest partition number first.
    let rank = |id: &TopicPartition| (id.partition, id.topic);
    for share in &mut shares {
        share.compact_sort_by_key(rank);
    }
    loop {
        let mut takers = SortedMap::new();
        let mut taker =
            |topic| *takers.entry(topic).or_insert_with(|| least_loaded(&shares, topic));
        let least = shares.iter().map(Vec::len).min().unwrap_or(0);
        let givers = shares.iter().enumerate().filter(|(_, share)| share.len() > least + 1);
        let moves = givers.filter_map(|(from, share)| {
            share.iter().enumerate().rev().find_map(|(index, id)| {
                let to = taker(id.topic).filter(|to| share.len() > shares[*to].len() + 1)?;
                Some((Reverse((share.len(), rank(id))), from, index, to))
            })
        });
        let Some((_, from, index, to)) = moves.min() else { break };
        let partition = shares[from].remove(index);
        let place = shares[to].partition_point(|other| rank(other) < rank(&partition));
        shares[to].insert(place, partition);
    }
    for share in &mut shares {
        share.sort_unstable();
    }
    shares
}
