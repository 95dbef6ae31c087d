//! The in-memory log, its entries, and the entry batches that AppendEntries carries.

use std::fmt;
use std::sync::Arc;

use rehearsal_protocols_common::configuration::Configuration;
use rehearsal_protocols_common::digest;
use rehearsal_protocols_common::session::Session;
use rehearsal_protocols_common::state_machine::{Machine, OperationOf};

/// The payload of a log entry.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Command<M: Machine> {
    /// A no-op. A new leader appends one so that it has an entry of its own term to commit, which
    /// also commits all earlier entries (Section 8).
    Noop,
    /// A client operation. The state machine skips it if the session has already applied it.
    Apply {
        /// The client session that submitted the operation.
        session: Session,
        /// The operation's sequence number in its session.
        serial: u64,
        /// The operation.
        operation: OperationOf<M>,
    },
    /// A membership change: the voters from this entry on (Section 6). The state machine ignores
    /// it.
    Configure(Configuration),
}

impl<M: Machine> Command<M> {
    /// Returns the number of application values, for `value_size`.
    pub(super) fn value_count(&self) -> u64 {
        match self {
            Command::Apply { operation, .. } => M::values_in_operation(operation),
            Command::Noop | Command::Configure(_) => 0,
        }
    }

    /// Returns a stable digest of the command, which invariants use to compare logs.
    pub fn digest(&self) -> u64 {
        match self {
            Command::Noop => digest::of(&[0]),
            Command::Apply { session, serial, operation } => digest::of(&[
                u64::from(session.client.0),
                session.incarnation,
                u64::from(session.slot),
                *serial,
                M::digest(operation),
            ]),
            Command::Configure(configuration) => digest::of(&[1, configuration.digest()]),
        }
    }

    /// Returns the size on the wire in bytes. An operation has a 24-byte header for its session and
    /// sequence number.
    pub fn size(&self) -> u32 {
        match self {
            Command::Noop => 0,
            Command::Apply { operation, .. } => 24 + M::size(operation),
            Command::Configure(configuration) => configuration.size(),
        }
    }
}

impl<M: Machine> fmt::Debug for Command<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Command::Noop => f.write_str("noop"),
            Command::Apply { operation, .. } => write!(f, "{operation:?}"),
            Command::Configure(configuration) => write!(f, "voters {configuration:?}"),
        }
    }
}

/// A log entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry<M: Machine> {
    /// The term in which a leader created the entry.
    pub term: u64,
    /// The command to apply once the entry is committed.
    pub command: Command<M>,
}

/// The replicated log, `log[]` in Figure 2.
///
/// Indexes start at 1. An empty log has last index 0 and last term 0. After compaction (Section 7),
/// the log keeps the index and term of the last discarded entry, called its *base*.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Log<M: Machine> {
    /// The index and term of the last compacted entry.
    base: (u64, u64),
    entries: Vec<Entry<M>>,
}

impl<M: Machine> Default for Log<M> {
    fn default() -> Log<M> {
        Log::after_snapshot(0, 0)
    }
}

impl<M: Machine> Log<M> {
    /// Creates an empty log that follows a snapshot with the given last index and term.
    pub fn after_snapshot(index: u64, term: u64) -> Log<M> {
        Log { base: (index, term), entries: Vec::new() }
    }

    /// Returns the index of the last compacted entry, or 0 if the log was never compacted.
    pub fn base_index(&self) -> u64 {
        self.base.0
    }

    /// Returns the index of the last entry, even if it was compacted, or 0 for a new log.
    pub fn last_index(&self) -> u64 {
        self.base.0 + self.entries.len() as u64
    }

    /// Returns the term of the last entry, even if it was compacted, or 0 for a new log.
    pub fn last_term(&self) -> u64 {
        self.entries.last().map_or(self.base.1, |entry| entry.term)
    }

    /// Returns the entry at `index`, or `None` if it was compacted or is past the end.
    pub fn get(&self, index: u64) -> Option<&Entry<M>> {
        self.entries.get(self.position(index)?)
    }

    /// Returns the term of the entry at `index`, or `None` before the base or past the end. The
    /// term at index 0 of an uncompacted log is 0.
    pub fn term_at(&self, index: u64) -> Option<u64> {
        if index == self.base.0 {
            Some(self.base.1)
        } else {
            self.get(index).map(|entry| entry.term)
        }
    }

    /// Appends an entry and returns its index.
    pub fn push(&mut self, entry: Entry<M>) -> u64 {
        self.entries.push(entry);
        self.last_index()
    }

    /// Removes the entry at `from` and all later entries. Does nothing if `from` was compacted.
    pub fn truncate(&mut self, from: u64) {
        if let Some(keep) = self.position(from) {
            self.entries.truncate(keep);
        }
    }

    /// Discards the entries up to and including `index`, which a snapshot must cover.
    pub fn compact(&mut self, index: u64) {
        let (Some(term), Some(last)) = (self.term_at(index), self.position(index)) else { return };
        self.entries.drain(..=last);
        self.base = (index, term);
    }

    /// Copies at most `max` entries, starting at index `from`, for an AppendEntries request.
    pub fn batch(&self, from: u64, max: u32) -> Entries<M> {
        let rest =
            self.position(from).and_then(|start| self.entries.get(start..)).unwrap_or_default();
        Entries::of(&rest[..rest.len().min(max as usize)])
    }

    /// Iterates over the entries that have not been compacted.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Entry<M>> {
        self.entries.iter()
    }

    /// Converts a log index to a position in `entries`. Returns `None` for a compacted index.
    fn position(&self, index: u64) -> Option<usize> {
        usize::try_from(index.checked_sub(self.base.0 + 1)?).ok()
    }
}

/// The entries of an AppendEntries request. Clones share the entries, and the empty batch of a
/// heartbeat does not allocate.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Entries<M: Machine>(Option<Arc<[Entry<M>]>>);

impl<M: Machine> Entries<M> {
    /// Copies `entries` into a batch.
    pub fn of(entries: &[Entry<M>]) -> Entries<M> {
        Entries((!entries.is_empty()).then(|| entries.into()))
    }

    /// Returns the entries.
    pub fn as_slice(&self) -> &[Entry<M>] {
        self.0.as_deref().unwrap_or_default()
    }

    /// Returns the number of entries.
    pub fn len(&self) -> u64 {
        self.as_slice().len() as u64
    }

    /// Returns whether the batch is empty, as in a heartbeat.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rehearsal_protocols_common::kv::KeyValue;

    #[test]
    fn indexes_start_at_one_and_batches_end_with_the_log() {
        let mut log = Log::<KeyValue>::default();
        assert_eq!((log.last_index(), log.last_term(), log.term_at(0)), (0, 0, Some(0)));
        for term in [1, 1, 2] {
            log.push(Entry { term, command: Command::Noop });
        }
        assert_eq!((log.last_index(), log.last_term(), log.term_at(2)), (3, 2, Some(1)));
        assert_eq!(log.term_at(4), None);
        assert_eq!(log.batch(2, 64).len(), 2);
        assert_eq!(log.batch(1, 2).len(), 2);
        assert!(log.batch(4, 64).is_empty() && log.batch(9, 64).is_empty());
        log.truncate(2);
        assert_eq!(log.last_index(), 1);
    }

    #[test]
    fn compaction_keeps_the_last_index_and_term() {
        let mut log = Log::<KeyValue>::default();
        for term in [1, 1, 2, 3] {
            log.push(Entry { term, command: Command::Noop });
        }
        log.compact(3);
        assert_eq!((log.base_index(), log.last_index(), log.last_term()), (3, 4, 3));
        assert_eq!([2, 3, 4, 5].map(|index| log.term_at(index)), [None, Some(2), Some(3), None]);
        assert!(log.batch(3, 9).is_empty() && log.batch(4, 9).len() == 1);
        log.compact(2); // already compacted, so a no-op
        log.truncate(3);
        assert_eq!(
            (log.base_index(), log.last_index()),
            (3, 4),
            "compacted entries cannot be truncated"
        );
        log.truncate(4);
        assert_eq!((log.last_index(), log.last_term()), (3, 2));
        assert_eq!(log.push(Entry { term: 5, command: Command::Noop }), 4);
        assert_eq!(Log::<KeyValue>::after_snapshot(7, 2).last_index(), 7);
    }
}
