//! A hash map with `u64` keys, such as slots or digests, for the state of monitors.
//!
//! Lookups take constant time however long the run is. Iteration is only possible in key order, so
//! the hash layout cannot affect a result.

use std::hash::{Hash, Hasher};

/// An open-addressing hash map from `u64` to `V`.
#[derive(Clone, Debug)]
pub(crate) struct Table<V> {
    /// The buckets, searched by linear probing. Their number is a power of two, and at most three
    /// quarters are occupied.
    buckets: Vec<Option<(u64, V)>>,
    count: usize,
}

impl<V> Default for Table<V> {
    fn default() -> Table<V> {
        Table { buckets: Vec::new(), count: 0 }
    }
}

impl<V: Hash> Hash for Table<V> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.sorted(|value| value).hash(hasher);
    }
}

impl<V> Table<V> {
    pub(crate) fn count(&self) -> usize {
        self.count
    }

    /// Returns each key with `project` applied to its value, sorted by key.
    pub(crate) fn sorted<'a, T>(&'a self, project: impl Fn(&'a V) -> T) -> Vec<(u64, T)> {
        let mut sorted: Vec<(u64, T)> = Vec::new();
        for (key, value) in self.buckets.iter().flatten() {
            sorted.insert(sorted.partition_point(|(other, _)| other < key), (*key, project(value)));
        }
        sorted
    }

    /// Returns the bucket that holds `key`, or the empty bucket where it belongs. The table must
    /// have at least one bucket.
    fn bucket(&self, key: u64) -> usize {
        let last = self.buckets.len() - 1;
        // Fibonacci hashing spreads consecutive keys over the table (Knuth, The Art of Computer
        // Programming, volume 3, section 6.4).
        let spread = key.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
        let mut bucket = usize::try_from(spread).expect("the hash has 32 bits") & last;
        while self.buckets[bucket].as_ref().is_some_and(|(other, _)| *other != key) {
            bucket = (bucket + 1) & last;
        }
        bucket
    }

    pub(crate) fn get(&self, key: u64) -> Option<&V> {
        if self.buckets.is_empty() {
            return None;
        }
        self.buckets[self.bucket(key)].as_ref().map(|(_, value)| value)
    }

    /// Returns the value of `key`, first inserting `new()` if the key is absent.
    pub(crate) fn entry(&mut self, key: u64, new: impl FnOnce() -> V) -> &mut V {
        if self.count * 4 >= self.buckets.len() * 3 {
            self.grow();
        }
        let bucket = self.bucket(key);
        let bucket = &mut self.buckets[bucket];
        if bucket.is_none() {
            self.count += 1;
        }
        let (_, value) = bucket.get_or_insert_with(|| (key, new()));
        value
    }

    /// Inserts the value and returns `true` if the key is absent. Otherwise keeps the existing
    /// value and returns `false`.
    pub(crate) fn insert(&mut self, key: u64, value: V) -> bool {
        let old = self.count;
        self.entry(key, || value);
        self.count > old
    }

    #[cold]
    fn grow(&mut self) {
        let capacity = (self.buckets.len() * 2).max(16);
        let mut old = std::mem::take(&mut self.buckets);
        self.buckets.resize_with(capacity, || None);
        for (key, value) in old.drain(..).flatten() {
            let bucket = self.bucket(key);
            self.buckets[bucket] = Some((key, value));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use rehearsal_protocols_common::digest;

    #[test]
    fn behaves_like_a_btree_map() {
        let (mut table, mut tree) = (Table::default(), BTreeMap::new());
        assert_eq!(table.get(0), None);
        let numbers = (0..2_000).map(|n| if n % 2 == 0 { n / 4 } else { digest::of(&[n % 300]) });
        for (value, key) in (0_u64..).zip(numbers) {
            assert_eq!(table.insert(key, value), !tree.contains_key(&key));
            tree.entry(key).or_insert(value);
            *table.entry(key, || 0) += 1;
            *tree.get_mut(&key).unwrap() += 1;
        }
        assert_eq!(table.count, tree.len());
        assert!(tree.iter().all(|(key, value)| table.get(*key) == Some(value)));
        assert!((0..999).all(|n| tree.contains_key(&n) == table.get(n).is_some()));
    }
}
