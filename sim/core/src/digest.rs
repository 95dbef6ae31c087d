//! A hash of every event that the engine processes in a run. Comparing the digests of two runs
//! shows whether they behaved identically.

use std::fmt;

/// An incremental 64-bit hash for checking determinism. It is not cryptographic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digest(u64);

impl Default for Digest {
    fn default() -> Digest {
        Digest(0x9e37_79b9_7f4a_7c15)
    }
}

impl Digest {
    /// Adds a 64-bit word to the digest.
    ///
    /// One folded multiplication (the XOR of the halves of a 128-bit product) mixes the word into
    /// all bits of the state.
    #[inline]
    pub fn word(&mut self, word: u64) {
        let product = u128::from(self.0 ^ word) * 0xe703_7ed1_a0b4_28db;
        #[allow(clippy::cast_possible_truncation, reason = "both halves are used")]
        let folded = (product as u64) ^ ((product >> 64) as u64);
        self.0 = folded.rotate_left(23) ^ word;
    }

    /// Adds two words with a single multiplication. `b` must differ from the multiplier constant,
    /// or the product would be zero. The engine's values of `b` always differ from it, because
    /// their highest byte is a small tag.
    #[inline(always)]
    #[doc(hidden)]
    pub fn pair(&mut self, a: u64, b: u64) {
        let product = u128::from(self.0 ^ a) * u128::from(b ^ 0xe703_7ed1_a0b4_28db);
        #[allow(clippy::cast_possible_truncation, reason = "both halves are used")]
        let folded = (product as u64) ^ ((product >> 64) as u64);
        self.0 = folded.rotate_left(23) ^ b;
    }

    /// Returns the current hash value.
    #[doc(hidden)]
    pub fn value(self) -> u64 {
        self.0
    }

    /// Adds the UTF-8 bytes of a string to the digest.
    pub fn text(&mut self, text: &str) {
        self.bytes(text.as_bytes());
    }

    /// Adds a byte string to the digest, prefixed with its length.
    pub fn bytes(&mut self, bytes: &[u8]) {
        self.word(bytes.len() as u64);
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.word(u64::from_le_bytes(*word));
        }
        if !rest.is_empty() {
            self.word(rest.iter().rfold(0, |word, byte| word << 8 | u64::from(*byte)));
        }
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::Digest;

    /// Flipping any of the low 56 bits of either word, or swapping the words, changes the digest.
    #[test]
    fn pair_depends_on_every_bit_and_on_order() {
        let of = |a: u64, b: u64| {
            let mut digest = Digest::default();
            digest.pair(a, b);
            digest.0
        };
        let mut seen: Vec<u64> =
            (0..56).flat_map(|bit| [of(1 << bit, 0), of(0, 1 << bit)]).collect();
        seen.extend([of(0, 0), of(3, 5), of(5, 3)]);
        let count = seen.len();
        seen.sort_unstable();
        seen.dedup();
        assert_eq!(seen.len(), count);
    }

    #[test]
    fn bytes_are_prefixed_with_their_length() {
        let of = |bytes: &[u8]| {
            let mut digest = Digest::default();
            digest.bytes(bytes);
            digest.to_string()
        };
        let mut text = Digest::default();
        text.text("nine is 9");
        assert_eq!(text.to_string(), of(b"nine is 9"));
        assert_ne!(of(b""), of(b"\0"));
        assert_ne!(of(b"12345678"), of(b"12345678\0"));
    }

    #[test]
    fn digest_depends_on_order_and_content() {
        let of = |words: &[u64]| {
            let mut digest = Digest::default();
            for word in words {
                digest.word(*word);
            }
            digest
        };
        assert_eq!(of(&[1, 2, 3]), of(&[1, 2, 3]));
        assert_ne!(of(&[1, 2, 3]), of(&[1, 3, 2]));
        assert_ne!(of(&[1, 2, 3]), of(&[1, 2]));
        assert_ne!(of(&[0]), of(&[0, 0]));
        assert_eq!(of(&[1, 2, 3]).to_string(), "a933875b6c41d6bf");
    }
}
