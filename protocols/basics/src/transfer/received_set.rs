//! Tracks which packets of a file have arrived.

use std::collections::BTreeMap;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedSet;

/// A set of packet numbers. The contiguous prefix is stored as one number, so only packets after a
/// gap use memory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub struct ReceivedSet {
    first_missing: u32,
    out_of_order: SortedSet<u32>,
    /// The receiver's [`total`] if this is its first file, and otherwise 0. The released variant
    /// `Transfer::Receiver` cannot gain a field for it.
    total: u64,
}

type Files = BTreeMap<(NodeId, u64), ReceivedSet>;

/// The number of packets before the first gap, summed over all files.
pub(super) fn total(files: &Files) -> u64 {
    files.values().next().map_or(0, |first| first.total)
}

/// Changes the set of one file, which may be new, and keeps the [`total`] up to date.
pub(super) fn update(
    files: &mut Files,
    file: (NodeId, u64),
    change: impl FnOnce(&mut ReceivedSet),
) {
    let total = files.values_mut().next().map_or(0, |first| std::mem::take(&mut first.total));
    let set = files.entry(file).or_default();
    let before = set.first_missing;
    change(set);
    let added = u64::from(set.first_missing - before);
    files.values_mut().next().expect("there is a file").total = total + added;
}

impl ReceivedSet {
    /// Adds a packet. Returns `false` if it is a duplicate.
    pub(crate) fn insert(&mut self, packet: u32) -> bool {
        if packet < self.first_missing || !self.out_of_order.insert(packet) {
            return false;
        }
        while self.out_of_order.remove(&self.first_missing) {
            self.first_missing += 1;
        }
        true
    }

    /// Adds the first missing packet, regardless of which one arrived. Only the planted bug calls
    /// this.
    pub(crate) fn insert_first_missing(&mut self) -> bool {
        self.insert(self.first_missing)
    }

    /// Returns the lowest packet number that has not arrived.
    pub(crate) fn first_missing(&self) -> u32 {
        self.first_missing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_total_survives_a_new_first_file() {
        let mut files = Files::new();
        for (file, packet, expected) in [(5, 0, 1), (5, 2, 1), (3, 0, 2), (5, 1, 4), (3, 0, 4)] {
            update(&mut files, (NodeId(0), file), |set| _ = set.insert(packet));
            assert_eq!(total(&files), expected);
        }
    }

    #[test]
    fn duplicates_are_detected_in_any_order() {
        let mut received = ReceivedSet::default();
        let inserted: Vec<bool> =
            [1, 3, 1, 0, 0, 2, 3, 4].map(|packet| received.insert(packet)).into();
        assert_eq!(inserted, [true, true, false, true, false, true, false, true]);
        assert_eq!((received.first_missing(), received.out_of_order.len()), (5, 0));
    }
}
