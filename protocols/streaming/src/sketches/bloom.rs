//! Whether an item was there.
//!
//! Each item sets k bits, chosen by hashes. Whoever finds one of its bits clear was not there (Bloom 1970,
//! *Space/time trade-offs in hash coding with allowable errors*, method 2). Two hashes are enough for all k
//! bits (Kirsch & Mitzenmacher 2006, *Less hashing, same performance*).

use super::{hashes, place};

/// A sketch of which items there were.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Bloom {
    bits: usize,
    functions: u32,
    seed: u32,
    words: Vec<u64>,
}

impl Bloom {
    /// With so many bits, of which every item sets as many as there are functions. With n items an answer
    /// `true` is wrong with probability (1 - e^(-functions n / bits))^functions, which is least with
    /// 0.69 bits / n functions: 10 bits an item and 7 functions are wrong in 0.8 %.
    ///
    /// # Panics
    /// There are no bits or no functions.
    #[must_use]
    pub fn new(bits: usize, functions: u32, seed: u32) -> Bloom {
        assert!(bits > 0 && functions > 0, "{functions} functions on {bits} bits tell nothing");
        Bloom { bits, functions, seed, words: vec![0; bits.div_ceil(64)] }
    }

    /// The bits of an item: their word, and their place in it.
    fn places(&self, item: &[u8]) -> impl Iterator<Item = (usize, u64)> + use<> {
        let [first, step] = hashes(item, self.seed);
        let bits = self.bits;
        // An odd step never comes back to where it was.
        let hash =
            move |function: u32| first.wrapping_add(u64::from(function).wrapping_mul(step | 1));
        let places = (0..self.functions).map(move |function| place(hash(function), bits));
        places.map(|place| (place / 64, 1 << (place % 64)))
    }

    /// Takes an item.
    pub fn add(&mut self, item: &[u8]) {
        for (word, bit) in self.places(item) {
            self.words[word] |= bit;
        }
    }

    /// Whether the item may have been there; `false` is certain.
    #[must_use]
    pub fn may_have(&self, item: &[u8]) -> bool {
        self.places(item).all(|(word, bit)| self.words[word] & bit != 0)
    }

    /// Takes everything that another sketch has seen.
    ///
    /// # Panics
    /// The other one has another size, seed, or number of functions.
    pub fn merge(&mut self, other: &Bloom) {
        let ours = (self.bits, self.functions, self.seed);
        let theirs = (other.bits, other.functions, other.seed);
        assert!(ours == theirs, "sketches of two kinds do not add up");
        for (ours, theirs) in self.words.iter_mut().zip(&other.words) {
            *ours |= theirs;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_is_forgotten_and_halves_give_the_whole() {
        let [mut one, mut other, mut whole] = [1; 3].map(|seed| Bloom::new(1_000, 7, seed));
        for item in 0..100_u64 {
            let half = if item < 60 { &mut one } else { &mut other };
            half.add(&item.to_le_bytes());
            whole.add(&item.to_le_bytes());
        }
        one.merge(&other);
        assert_eq!(one, whole);
        assert!((0..100_u64).all(|item| whole.may_have(&item.to_le_bytes())));
        let strangers = (100..10_100_u64).filter(|item| whole.may_have(&item.to_le_bytes()));
        let wrong = strangers.count();
        assert!((1..300).contains(&wrong), "{wrong} of 10 000, and theory says 82");
    }
}
