//! A map from keys to values that iterates in insertion order.

use std::slice;

use rehearsal_sim::sorted::SortedMap;

use super::service::Key;

/// Workloads number their keys from zero, so most are below this and need no search.
const DENSE_KEYS: usize = 1 << 12;

#[derive(Debug, Default)]
pub(super) struct KeyMap<V> {
    index: Index,
    entries: Vec<(Key, V)>,
}

#[derive(Debug, Default)]
struct Index {
    dense: Vec<Option<usize>>,
    sparse: SortedMap<u64, usize>,
}

impl Index {
    fn get_or_insert(&mut self, key: Key, next: usize) -> usize {
        let Ok(key @ ..DENSE_KEYS) = usize::try_from(key.0) else {
            return *self.sparse.entry(key.0).or_insert(next);
        };
        if key >= self.dense.len() {
            self.dense.resize(key + 1, None);
        }
        *self.dense[key].get_or_insert(next)
    }
}

impl<V: Default> KeyMap<V> {
    /// The key's value, which starts as the default.
    pub(super) fn entry(&mut self, key: Key) -> &mut V {
        let index = self.index.get_or_insert(key, self.entries.len());
        if index == self.entries.len() {
            self.entries.push((key, V::default()));
        }
        &mut self.entries[index].1
    }

    pub(super) fn iter(&self) -> slice::Iter<'_, (Key, V)> {
        self.entries.iter()
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (Key, &mut V)> {
        self.entries.iter_mut().map(|(key, value)| (*key, value))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_and_large_keys_keep_their_insertion_order() {
        let mut map = KeyMap::<u32>::default();
        for key in [u64::MAX, 7, 0, 7, u64::MAX] {
            *map.entry(Key(key)) += 1;
        }
        assert_eq!(map.iter().as_slice(), [(Key(u64::MAX), 2), (Key(7), 2), (Key(0), 1)]);
    }
}
