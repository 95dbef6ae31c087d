//! Collections of partitions for hot paths, whose cost must not grow with the partition count.

use std::ops::Index;

use rehearsal_sim::protocol::NodeId;

use super::record::OFFSETS;
use super::{TopicId, TopicPartition};

/// The number of internal topics, which have the highest IDs.
const INTERNAL: u16 = TopicId::MAX - OFFSETS + 1;

/// A map with constant-time lookup. It iterates in the order of the partitions.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct PartitionMap<T> {
    /// Indexed by `row(topic)`, then by partition number.
    rows: Vec<Vec<Option<Box<T>>>>,
    len: usize,
}

/// Maps a topic to its row. The internal topics have the highest IDs, which wrap around to the
/// first rows.
fn row(topic: TopicId) -> usize {
    topic.wrapping_add(INTERNAL).into()
}

impl<T> Default for PartitionMap<T> {
    fn default() -> Self {
        PartitionMap { rows: (0..INTERNAL).map(|_| Vec::new()).collect(), len: 0 }
    }
}

impl<T> PartitionMap<T> {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// One more than the topic's highest partition number, or 0.
    pub(super) fn end(&self, topic: TopicId) -> usize {
        self.rows.get(row(topic)).map_or(0, Vec::len)
    }

    #[inline]
    pub(super) fn get(&self, id: &TopicPartition) -> Option<&T> {
        self.rows.get(row(id.topic))?.get(usize::from(id.partition))?.as_deref()
    }

    #[inline]
    pub(super) fn get_mut(&mut self, id: &TopicPartition) -> Option<&mut T> {
        self.rows.get_mut(row(id.topic))?.get_mut(usize::from(id.partition))?.as_deref_mut()
    }

    pub(super) fn get_or_insert_with(
        &mut self,
        id: TopicPartition,
        new: impl FnOnce() -> T,
    ) -> &mut T {
        let slot = slot(slot(&mut self.rows, row(id.topic)), id.partition.into());
        self.len += usize::from(slot.is_none());
        slot.get_or_insert_with(|| Box::new(new()))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (TopicPartition, &T)> {
        let (internal, others) = self.rows.split_at(INTERNAL.into());
        let topics = (0..).zip(others).chain((OFFSETS..=TopicId::MAX).zip(internal));
        topics.flat_map(|(topic, row)| {
            row.iter().zip(0..=u16::MAX).filter_map(move |(value, number)| {
                Some((TopicPartition::new(topic, number), value.as_deref()?))
            })
        })
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = TopicPartition> {
        self.iter().map(|(id, _)| id)
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &T> {
        let (internal, others) = self.rows.split_at(INTERNAL.into());
        others.iter().chain(internal).flatten().filter_map(Option::as_deref)
    }

    pub(super) fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        let (internal, others) = self.rows.split_at_mut(INTERNAL.into());
        others.iter_mut().chain(internal).flatten().filter_map(Option::as_deref_mut)
    }
}

impl<T> Index<&TopicPartition> for PartitionMap<T> {
    type Output = T;

    #[inline]
    fn index(&self, id: &TopicPartition) -> &T {
        self.get(id).expect("the map has this partition")
    }
}

/// Partitions grouped by their leader. Each group is sorted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ByLeader(Vec<Vec<TopicPartition>>);

fn group(leader: Option<NodeId>) -> usize {
    leader.map_or(0, |broker| broker.index() + 1)
}

impl ByLeader {
    #[inline]
    pub(super) fn of(&self, leader: Option<NodeId>) -> &[TopicPartition] {
        self.0.get(group(leader)).map_or(&[], Vec::as_slice)
    }

    /// All partitions, one group after the other.
    pub(super) fn iter(&self) -> impl Iterator<Item = TopicPartition> {
        self.0.iter().flatten().copied()
    }

    pub(super) fn insert(&mut self, leader: Option<NodeId>, id: TopicPartition) {
        insert_sorted(slot(&mut self.0, group(leader)), id);
    }

    pub(super) fn remove(&mut self, leader: Option<NodeId>, id: TopicPartition) {
        let partitions = slot(&mut self.0, group(leader));
        if let Ok(index) = partitions.binary_search(&id) {
            partitions.remove(index);
        }
    }
}

/// Adds a partition to a sorted list that lacks it.
pub(super) fn insert_sorted(partitions: &mut Vec<TopicPartition>, id: TopicPartition) {
    if let Err(index) = partitions.binary_search(&id) {
        partitions.insert(index, id);
    }
}

/// Returns a sorted copy of a list, for binary search.
pub(super) fn sorted(partitions: &[TopicPartition]) -> Vec<TopicPartition> {
    let mut copy = partitions.to_vec();
    copy.sort_unstable();
    copy
}

/// Grows a list until it has this index.
fn slot<T: Default>(list: &mut Vec<T>, index: usize) -> &mut T {
    if index >= list.len() {
        list.resize_with(index + 1, T::default);
    }
    &mut list[index]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kafka::record::TRANSACTIONS;

    #[test]
    fn a_map_iterates_in_the_order_of_its_keys() {
        let ids = [(TRANSACTIONS, 1), (2, u16::MAX), (OFFSETS, 0), (0, 7), (0, 3), (0, 7)]
            .map(|(topic, number)| TopicPartition::new(topic, number));
        let mut map = PartitionMap::default();
        for id in &ids {
            _ = map.get_or_insert_with(*id, || *id);
        }
        let mut expected = sorted(&ids);
        expected.dedup();
        assert_eq!(Vec::from_iter(map.keys()), expected);
        assert_eq!(Vec::from_iter(map.values().copied()), expected);
        assert_eq!(Vec::from_iter(map.values_mut().map(|id| *id)), expected);
        assert_eq!((map.len(), map.end(0), map.end(1), map.end(9)), (5, 8, 0, 0));
        assert_eq!(map.get(&TopicPartition::new(0, 4)), None);
    }
}
