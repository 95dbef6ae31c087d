//! Assigns consecutive IDs to distinct values, in order of first use.

use std::hash::{Hash, Hasher};
use std::ops::Index;

use rehearsal_core::hash::{Map, Set, WordHasher};

/// The memory of a map, without what its keys and values point to.
pub(super) fn map_bytes<K, V>(map: &Map<K, V>) -> usize {
    map.capacity() * (size_of::<(K, V)>() + INDEX_BYTES)
}

/// The overhead of an `IndexMap` entry in bytes: a hash, an index and a control byte.
const INDEX_BYTES: usize = 18;

/// Hashes an encoded state. The result is the same on every platform.
#[inline]
pub(super) fn hash_bytes(bytes: &[u8]) -> u64 {
    let mut hasher = WordHasher::default();
    hasher.write(bytes);
    hasher.write_u64(bytes.len() as u64);
    hasher.finish()
}

/// Records everything that is hashed, to compare values exactly through a `dyn Hasher`.
#[derive(Default, PartialEq, Eq, Hash)]
pub(super) struct Key(Vec<u8>);

impl Key {
    pub(super) fn of(value: &impl Hash) -> Key {
        let mut key = Key::default();
        value.hash(&mut key);
        key
    }
}

impl Hasher for Key {
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn write_u64(&mut self, word: u64) {
        match u8::try_from(word) {
            Ok(small) if small < u8::MAX => self.0.push(small),
            _ => self.0.extend([u8::MAX].into_iter().chain(word.to_le_bytes())),
        }
    }

    fn write_usize(&mut self, word: usize) {
        self.write_u64(word as u64);
    }

    fn finish(&self) -> u64 {
        hash_bytes(&self.0)
    }
}

pub(super) struct Interner<T> {
    values: Set<T>,
    hashed_words: usize,
}

impl<T> Default for Interner<T> {
    fn default() -> Self {
        Interner { values: Set::default(), hashed_words: 0 }
    }
}

impl<T: Eq + Hash> Interner<T> {
    #[inline(never)]
    pub(super) fn intern(&mut self, value: T) -> u32 {
        let (index, is_new) = self.values.insert_full(value);
        if is_new {
            let mut hasher = WordHasher::default();
            self.values[index].hash(&mut hasher);
            self.hashed_words += hasher.words;
        }
        u32::try_from(index).expect("the memory limit is reached first")
    }

    /// The values from the ID `first` on.
    pub(super) fn since(&self, first: usize) -> impl Iterator<Item = &T> {
        self.values[first..].iter()
    }

    /// Estimates a value's heap memory as three times the data that it hashes.
    pub(super) fn bytes(&self) -> usize {
        self.values.capacity() * (size_of::<T>() + INDEX_BYTES) + 3 * 8 * self.hashed_words
    }
}

impl<T> Index<u32> for Interner<T> {
    type Output = T;

    fn index(&self, id: u32) -> &T {
        &self.values[id as usize]
    }
}

/// Interns by key, and keeps the first value for each key.
pub(super) struct Representatives<V> {
    keys: Interner<Key>,
    values: Vec<V>,
}

impl<V> Representatives<V> {
    pub(super) fn new() -> Self {
        Representatives { keys: Interner::default(), values: Vec::new() }
    }

    pub(super) fn intern(&mut self, key: Key, value: V) -> u32 {
        let id = self.keys.intern(key);
        if id as usize == self.values.len() {
            self.values.push(value);
        }
        id
    }

    pub(super) fn get(&self, id: u32) -> &V {
        &self.values[id as usize]
    }

    pub(super) fn len(&self) -> usize {
        self.values.len()
    }

    /// Estimates the memory in use. `heap` is an estimate of the memory that one value points to.
    pub(super) fn bytes(&self, heap: usize) -> usize {
        self.keys.bytes() + self.len() * (size_of::<V>() + heap)
    }
}
