//! A sorted map that costs the compiler little.
//!
//! The engine is compiled for each protocol, and each has timers of its own type. A `BTreeMap` of a
//! new type is six thousand lines of the compiler's intermediate code, this a tenth of that.

/// Values by key, in the order of the keys: a tree of two levels. What is put in or taken out moves at
/// most [`MOST`] others, and the list of the boards.
#[derive(Debug)]
pub(crate) struct Shelf<K, V> {
    /// None is empty.
    boards: Vec<Vec<(K, V)>>,
}

/// At most so many on one board.
const MOST: usize = 64;

impl<K, V> Default for Shelf<K, V> {
    fn default() -> Shelf<K, V> {
        Shelf { boards: Vec::new() }
    }
}

impl<K: Ord, V> Shelf<K, V> {
    /// The board of a key, and its place there, or where it would be.
    fn place(&self, key: &K) -> (usize, Result<usize, usize>) {
        let next = self.boards.partition_point(|board| board[0].0 <= *key);
        let board = next.saturating_sub(1);
        let place = |board: &Vec<(K, V)>| board.binary_search_by(|(other, _)| other.cmp(key));
        (board, self.boards.get(board).map_or(Err(0), place))
    }

    /// Puts a value under a key; gives back the one that was there.
    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        let (nth, place) = self.place(&key);
        if self.boards.is_empty() {
            self.boards.push(Vec::new());
        }
        let board = &mut self.boards[nth];
        match place {
            Ok(place) => return Some(std::mem::replace(&mut board[place].1, value)),
            Err(place) => board.insert(place, (key, value)),
        }
        if board.len() > MOST {
            let rest = board.split_off(MOST / 2);
            self.boards.insert(nth + 1, rest);
        }
        None
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        let (nth, Ok(place)) = self.place(key) else { return None };
        let (_, value) = self.boards[nth].remove(place);
        if self.boards[nth].is_empty() {
            self.boards.remove(nth);
        }
        Some(value)
    }

    /// Takes out the last.
    pub(crate) fn pop(&mut self) -> Option<(K, V)> {
        let board = self.boards.last_mut()?;
        let last = board.pop();
        if board.is_empty() {
            self.boards.pop();
        }
        last
    }

    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let (nth, Ok(place)) = self.place(key) else { return None };
        Some(&mut self.boards[nth][place].1)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &(K, V)> {
        self.boards.iter().flatten()
    }

    pub(crate) fn clear(&mut self) {
        self.boards.clear();
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// It holds what a tree would hold.
        #[test]
        fn a_shelf_is_a_sorted_map(moves in proptest::collection::vec((0u16..400, 0u8..3), 0..1_500)) {
            let (mut shelf, mut model) = (Shelf::default(), BTreeMap::new());
            for (nth, (key, what)) in moves.into_iter().enumerate() {
                if what > 0 {
                    prop_assert_eq!(shelf.insert(key, nth), model.insert(key, nth));
                } else {
                    prop_assert_eq!(shelf.remove(&key), model.remove(&key));
                }
                prop_assert_eq!(shelf.get_mut(&key), model.get_mut(&key));
            }
            prop_assert!(shelf.iter().map(|(key, value)| (key, value)).eq(model.iter()));
            prop_assert!(shelf.boards.iter().all(|board| (1..=MOST).contains(&board.len())));
            shelf.clear();
            prop_assert_eq!(shelf.iter().count(), 0);
        }
    }
}
