//! How often an item came.
//!
//! Every item counts in one counter of each row, chosen by a hash. Others count there, too, so each counter is
//! an upper bound, and the least of them the best (Cormode & Muthukrishnan 2005, *An improved data stream
//! summary: the Count-Min sketch and its applications*, section 3, theorem 1).

use super::{hashes, place};

/// A sketch of how often each item came.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CountMin {
    width: usize,
    seed: u32,
    /// Row by row.
    counters: Vec<u64>,
}

impl CountMin {
    /// With `depth` rows of `width` counters. An answer is never too small, and with probability 1 - e^-depth
    /// at most e/width of all items too large: width 272 and depth 5 are off by 1 % in one case of a hundred.
    ///
    /// # Panics
    /// There are no counters.
    #[must_use]
    pub fn new(width: usize, depth: usize, seed: u32) -> CountMin {
        assert!(width > 0 && depth > 0, "{depth} rows of {width} counters count nothing");
        CountMin { width, seed, counters: vec![0; width * depth] }
    }

    /// The counters of an item, one in each row. Each row has a hash of its own: rows that share one would
    /// all be wrong together.
    fn places<'a>(&self, item: &'a [u8]) -> impl Iterator<Item = usize> + use<'a> {
        let (width, mut seed) = (self.width, self.seed);
        (0..self.counters.len() / width).map(move |row| {
            let [hash, _] = hashes(item, seed);
            seed = seed.wrapping_add(1);
            row * width + place(hash, width)
        })
    }

    /// Counts an item so many times.
    pub fn add(&mut self, item: &[u8], times: u64) {
        for place in self.places(item) {
            self.counters[place] += times;
        }
    }

    /// At least how often the item came.
    #[must_use]
    pub fn estimate(&self, item: &[u8]) -> u64 {
        self.places(item).map(|place| self.counters[place]).min().unwrap_or(0)
    }

    /// Takes everything that another sketch has counted.
    ///
    /// # Panics
    /// The other one has another size or seed.
    pub fn merge(&mut self, other: &CountMin) {
        let ours = (self.width, self.counters.len(), self.seed);
        let theirs = (other.width, other.counters.len(), other.seed);
        assert!(ours == theirs, "sketches of two kinds do not add up");
        for (ours, theirs) in self.counters.iter_mut().zip(&other.counters) {
            *ours += theirs;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_count_is_never_too_small_and_halves_add_up() {
        let [mut one, mut other, mut whole] = [1; 3].map(|seed| CountMin::new(50, 4, seed));
        for item in 0..500_u64 {
            let half = if item % 2 == 0 { &mut one } else { &mut other };
            half.add(&item.to_le_bytes(), item);
            whole.add(&item.to_le_bytes(), item);
        }
        one.merge(&other);
        assert_eq!(one, whole);
        let too_large = |item: u64| whole.estimate(&item.to_le_bytes()).checked_sub(item);
        let surplus: Vec<u64> =
            (0..500).map(|item| too_large(item).expect("never too small")).collect();
        assert!(surplus.iter().any(|more| *more > 0), "200 counters are few for 500 items");
    }
}
