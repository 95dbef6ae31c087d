//! The hash tables of the engine and the checkers. Not a stable API.
//!
//! They iterate in an order that depends only on the sequence of operations, never on hashes.

use std::hash::{BuildHasherDefault, Hash, Hasher};

/// A hash map that keeps its entries in one vector.
pub type Map<K, V> = indexmap::IndexMap<K, V, BuildHasherDefault<WordHasher>>;
/// A hash set that keeps its values in one vector.
pub type Set<T> = indexmap::IndexSet<T, BuildHasherDefault<WordHasher>>;

/// A multiplicative hasher that also counts the words that it hashes, for memory estimates.
#[derive(Default)]
pub struct WordHasher {
    hash: u64,
    /// The number of words so far.
    pub words: usize,
}

impl Hasher for WordHasher {
    #[inline]
    fn write_u64(&mut self, word: u64) {
        // Multiplication propagates bits only upwards, so the high half is folded into the low one.
        let product = (self.hash ^ word).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.hash = product ^ product >> 32;
        self.words += 1;
    }

    #[inline]
    fn write_u32(&mut self, word: u32) {
        self.write_u64(word.into());
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.write_u64(u64::from_le_bytes(*word));
        }
        if !rest.is_empty() {
            self.write_u64(rest.iter().rfold(0, |word, byte| word << 8 | u64::from(*byte)));
        }
    }

    #[inline]
    fn finish(&self) -> u64 {
        self.hash
    }
}

/// A fast hash that is not resistant to chosen keys.
#[inline]
pub fn hash_of(value: &impl Hash) -> u64 {
    let mut hasher = WordHasher::default();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Assigns consecutive IDs to distinct values, in order of first use.
pub struct Interner<T>(Set<T>);

impl<T> Default for Interner<T> {
    fn default() -> Interner<T> {
        Interner(Set::default())
    }
}

impl<T: Hash + Eq> Interner<T> {
    /// Creates an interner with room for `count` values.
    pub fn with_capacity(count: usize) -> Interner<T> {
        Interner(Set::with_capacity_and_hasher(count, BuildHasherDefault::new()))
    }

    /// Returns the ID of `value`, which is the next free one if the value is new.
    pub fn intern(&mut self, value: T) -> u32 {
        narrow(self.0.insert_full(value).0)
    }

    /// Returns the ID of `value` if it has been interned.
    pub fn find(&self, value: &T) -> Option<u32> {
        self.0.get_index_of(value).map(narrow)
    }
}

impl<T> Interner<T> {
    /// The value with this ID.
    pub fn get(&self, id: u32) -> &T {
        &self.0[id as usize]
    }

    /// The number of values.
    #[allow(clippy::len_without_is_empty, reason = "this is the next ID")]
    pub fn len(&self) -> usize {
        self.0.len()
    }
}

#[inline]
fn narrow(index: usize) -> u32 {
    u32::try_from(index).expect("fewer than 2^32 values")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn only_equal_values_share_an_id() {
        let mut interner = Interner::default();
        for round in 0..2 {
            for value in 0..5_000_u64 {
                let number = interner.intern((value, vec![value % 7; 3]));
                assert_eq!(u64::from(number), value, "round {round}");
            }
        }
        assert_eq!(interner.len(), 5_000);
        assert_eq!(interner.get(17), &(17, vec![3; 3]));
        assert_eq!(interner.find(&(18, vec![4; 3])), Some(18));
        assert_eq!(interner.find(&(18, vec![5; 3])), None);
        assert_eq!(Interner::<u64>::default().find(&1), None);
    }

    /// The table takes a bucket from the low bits of a hash, and a tag from its top seven.
    #[test]
    fn values_that_differ_in_a_few_bits_spread_over_buckets_and_tags() {
        for shift in [0, 20, 32] {
            let hashes = Vec::from_iter((0..2_048_u64).map(|value| hash_of(&(value << shift))));
            let buckets = BTreeSet::from_iter(hashes.iter().map(|hash| hash % 4_096));
            let tags = BTreeSet::from_iter(hashes.iter().map(|hash| hash >> 57));
            assert!(buckets.len() > 1_024 && tags.len() == 128, "{shift}: {}", buckets.len());
        }
    }
}
