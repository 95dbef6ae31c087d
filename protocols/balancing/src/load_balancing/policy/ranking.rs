//! A sorted list that is quick at its ends.

use std::collections::VecDeque;

/// Keys in order.
///
/// Policies of turns take out the first and put it back behind the others, and policies of least load do
/// nearly that: this costs the same however many backends there are. A key that belongs elsewhere moves the
/// shorter of the two sides by a place.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Ranking<K>(VecDeque<K>);

impl<K> Default for Ranking<K> {
    fn default() -> Ranking<K> {
        Ranking(VecDeque::new())
    }
}

impl<K: Copy + Ord> Ranking<K> {
    pub(super) fn first(&self) -> Option<&K> {
        self.0.front()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    #[cfg(test)]
    pub(super) fn iter(&self) -> impl Iterator<Item = &K> {
        self.0.iter()
    }

    /// Puts in a key that is not there yet.
    pub(super) fn insert(&mut self, key: K) {
        if self.0.back().is_none_or(|last| *last < key) {
            return self.0.push_back(key);
        }
        let place = self.0.partition_point(|other| *other < key);
        self.0.insert(place, key);
    }

    /// Takes out a key that is there.
    pub(super) fn remove(&mut self, key: &K) {
        let place = if self.0.front() == Some(key) {
            0
        } else {
            self.0.binary_search(key).expect("it is in the list")
        };
        self.0.remove(place);
    }
}
