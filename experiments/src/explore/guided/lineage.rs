//! Infers whether replicated logs have diverged, from the epoch and index of their entries.

use std::collections::BTreeMap;

/// The epoch and the index of a log entry.
pub(super) type Position = (u64, u64);

/// How the log up to one entry relates to the log up to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Relation {
    Behind,
    Equal,
    Ahead,
    DivergedOlder,
    DivergedNewer,
}

/// For each epoch, the entry that precedes its first one.
#[derive(Default)]
pub(super) struct Lineage(BTreeMap<u64, Position>);

impl Lineage {
    /// Records that the end of a log has moved. The first log to reach an epoch is its leader's.
    pub(super) fn record(&mut self, before: Position, after: Position) {
        if before.0 < after.0 {
            self.0.entry(after.0).or_insert(before);
        }
    }

    /// Estimates the epoch of a committed entry: the latest one that started at or before it.
    pub(super) fn epoch_at(&self, index: u64) -> u64 {
        self.0.iter().rfind(|(_, parent)| parent.1 < index).map_or(0, |(epoch, _)| *epoch)
    }

    pub(super) fn relation(&self, a: Position, b: Position) -> Relation {
        let (older, mut newer) = (a.min(b), a.max(b));
        while newer.0 > older.0 {
            newer = self.0.get(&newer.0).copied().unwrap_or(older);
        }
        match (a < b, older <= newer) {
            _ if a == b => Relation::Equal,
            (true, true) => Relation::Behind,
            (false, true) => Relation::Ahead,
            (true, false) => Relation::DivergedOlder,
            (false, false) => Relation::DivergedNewer,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_diverge_after_the_start_of_a_later_epoch() {
        let mut lineage = Lineage::default();
        lineage.record((1, 4), (2, 5));
        lineage.record((1, 2), (2, 5));
        lineage.record((1, 6), (3, 7));
        assert_eq!(lineage.relation((1, 4), (2, 9)), Relation::Behind);
        assert_eq!(lineage.relation((1, 5), (2, 9)), Relation::DivergedOlder);
        assert_eq!(lineage.relation((3, 7), (1, 5)), Relation::Ahead);
        assert_eq!(lineage.relation((3, 7), (2, 5)), Relation::DivergedNewer);
        assert_eq!(lineage.relation((2, 5), (2, 5)), Relation::Equal);
    }
}
