//! Numbers distinct texts in the order in which they first appear.

use std::collections::HashMap;

/// The number of cache slots.
const SLOTS: usize = 128;

/// A table of texts. A run repeats a few texts all the time, so a cache spares most lookups.
#[derive(Debug, Default)]
pub(super) struct Names {
    pub(super) texts: Vec<Vec<u8>>,
    numbers: HashMap<Vec<u8>, usize>,
    /// By hash, the number of the text that was last looked up.
    cache: Vec<usize>,
}

impl Names {
    /// The number of a text. A new text gets the next one. `hash` may be any function of the text.
    pub(super) fn number(&mut self, text: &[u8], hash: usize) -> usize {
        self.cached(text, hash).unwrap_or_else(|| self.look_up(text, hash % SLOTS))
    }

    /// The number of a text, if it was looked up recently.
    #[inline(always)]
    pub(super) fn cached(&self, text: &[u8], hash: usize) -> Option<usize> {
        let number = *self.cache.get(hash % SLOTS)?;
        (*self.texts[number] == *text).then_some(number)
    }

    fn look_up(&mut self, text: &[u8], slot: usize) -> usize {
        let number = self.numbers.get(text).copied().unwrap_or_else(|| {
            self.numbers.insert(text.to_vec(), self.texts.len());
            self.texts.push(text.to_vec());
            self.texts.len() - 1
        });
        self.cache.resize(SLOTS, 0);
        self.cache[slot] = number;
        number
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_with_one_hash_keep_their_numbers() {
        let mut names = Names::default();
        let numbers = ["a", "b", "b", "a", ""].map(|text| names.number(text.as_bytes(), 7));
        assert_eq!(numbers, [0, 1, 1, 0, 2]);
    }
}
