//! Compact state IDs for append-only objects.
//!
//! A read of such an object reveals all earlier versions, so only prefixes of observed sequences
//! matter. A prefix is represented by its length and the range of sorted observed sequences that
//! start with it, like a node in a trie. An append compares its elements with the continuations in
//! that range, and never builds a sequence.

use super::encoded::UNOBSERVED;
use rehearsal_core::hash::Interner;

/// The versions of an append-only object: the prefixes of the sequences that replies contain.
pub(super) struct Versions {
    /// The observed sequences, concatenated. A sequence that is a prefix of another is omitted.
    observed: Vec<u64>,
    /// The range of each sequence in `observed`, in lexicographic order.
    spans: Vec<(usize, usize)>,
    /// For each version, the index of the first sequence that starts with it, and the version's
    /// length.
    nodes: Interner<(u32, u32)>,
    /// For each version, the index after the last sequence that starts with it.
    ends: Vec<u32>,
    /// The elements of all append operations, concatenated. `symbols` holds the range of each
    /// operation.
    added: Vec<u64>,
    symbols: Vec<(usize, usize)>,
}

impl Versions {
    /// Indexes the observed sequences.
    pub(super) fn new<'a>(observed: impl Iterator<Item = &'a [u64]>) -> Versions {
        let mut sorted: Vec<&[u64]> = observed.collect();
        sorted.sort();
        let mut versions = Versions {
            observed: Vec::new(),
            spans: Vec::new(),
            nodes: Interner::default(),
            ends: Vec::new(),
            added: Vec::new(),
            symbols: Vec::new(),
        };
        for (index, one) in sorted.iter().enumerate() {
            if sorted.get(index + 1).is_none_or(|next| !next.starts_with(one)) {
                let begin = versions.observed.len();
                versions.observed.extend_from_slice(one);
                versions.spans.push((begin, versions.observed.len()));
            }
        }
        versions
    }

    /// Registers the elements of the next append operation.
    pub(super) fn add(&mut self, added: &[u64]) {
        let begin = self.added.len();
        self.added.extend_from_slice(added);
        self.symbols.push((begin, self.added.len()));
    }

    /// The number of state IDs in use.
    pub(super) fn len(&self) -> usize {
        self.nodes.len() + 1
    }

    /// The ID of `sequence`, or [`UNOBSERVED`] if no observed sequence starts with it.
    pub(super) fn find(&mut self, sequence: &[u64]) -> u32 {
        match self.range(0, self.spans.len(), 0, sequence) {
            Some((begin, end)) => self.node(begin, end, sequence.len()),
            None => UNOBSERVED,
        }
    }

    /// The version after applying the append operation `symbol` to the version `state`.
    pub(super) fn append(&mut self, state: u32, symbol: u32) -> u32 {
        let node = state - 1;
        let (begin, length) = *self.nodes.get(node);
        let (from, to) = self.symbols[symbol as usize];
        let (begin, end) = (begin as usize, self.ends[node as usize] as usize);
        let length = length as usize;
        let found = match end - begin {
            1 => {
                self.rest(begin, length).starts_with(&self.added[from..to]).then_some((begin, end))
            }
            _ => self.range(begin, end, length, &self.added[from..to]),
        };
        match found {
            Some((begin, end)) => self.node(begin, end, length + to - from),
            None => UNOBSERVED,
        }
    }

    fn rest(&self, index: usize, length: usize) -> &[u64] {
        let (begin, end) = self.spans[index];
        &self.observed[(begin + length).min(end)..end]
    }

    /// Narrows the sequences `begin..end` to those that continue with `next` after `length`
    /// elements.
    fn range(
        &self,
        begin: usize,
        end: usize,
        length: usize,
        next: &[u64],
    ) -> Option<(usize, usize)> {
        let (mut low, mut high) = (begin, end);
        while low < high {
            let middle = low + (high - low) / 2;
            if self.rest(middle, length) < next { low = middle + 1 } else { high = middle }
        }
        let first = low;
        high = end;
        while low < high {
            let middle = low + (high - low) / 2;
            if self.rest(middle, length).starts_with(next) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        (first < low).then_some((first, low))
    }

    fn node(&mut self, begin: usize, end: usize, length: usize) -> u32 {
        let number = |n: usize| u32::try_from(n).expect("a history fits into memory");
        let node = self.nodes.intern((number(begin), number(length)));
        if node as usize == self.ends.len() {
            self.ends.push(number(end));
        }
        node + 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_prefixes_of_observed_sequences() {
        let observed: [&[u64]; 4] = [&[1, 2, 3], &[1], &[1, 2, 4], &[7]];
        let mut versions = Versions::new(observed.into_iter());
        for added in [&[2][..], &[3], &[2, 4], &[9]] {
            versions.add(added);
        }
        let empty = versions.find(&[]);
        let one = versions.find(&[1]);
        assert!(empty != UNOBSERVED && one != UNOBSERVED && empty != one);
        let two = versions.append(one, 0);
        assert_eq!(two, versions.find(&[1, 2]));
        assert_eq!(versions.append(two, 1), versions.find(&[1, 2, 3]));
        assert_eq!(versions.append(one, 2), versions.find(&[1, 2, 4]));
        assert_eq!(versions.append(one, 1), UNOBSERVED);
        assert_eq!(versions.append(two, 3), UNOBSERVED);
        assert_eq!(versions.find(&[1, 3]), UNOBSERVED);
        let seven = versions.find(&[7]);
        assert_eq!(versions.append(seven, 0), UNOBSERVED);
    }

    #[test]
    fn without_observations_every_state_is_unobserved() {
        let mut versions = Versions::new(std::iter::empty());
        assert_eq!(versions.find(&[]), UNOBSERVED);
        assert_eq!(versions.len(), 1);
    }
}
