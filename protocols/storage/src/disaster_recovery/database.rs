//! The state that a log builds and a backup copies.

use std::fmt;
use std::sync::Arc;

use rehearsal_protocols_common::kv::{KeyValue, Operation, Reply};
use rehearsal_protocols_common::session::{Replica, Request};

#[derive(Clone, Debug)]
pub(crate) enum Entry {
    Request(Request<KeyValue>),
    DeleteAll,
    Restore(Arc<Database>),
}

impl Entry {
    pub(super) fn size(&self) -> u64 {
        if let Entry::Restore(backup) = self { backup.size() } else { 48 }
    }
}

/// The token that identifies a write.
pub(super) fn token(operation: &Operation) -> Option<u64> {
    match *operation {
        Operation::Get { .. } => None,
        Operation::Put { token, .. }
        | Operation::Cas { token, .. }
        | Operation::Append { token, .. } => Some(token),
    }
}

/// A bit set of tokens.
#[derive(Clone, Default)]
pub(super) struct Tokens(Vec<u64>);

impl Tokens {
    pub(super) fn insert(&mut self, token: u64) {
        let word = usize::try_from(token / 64).expect("tokens count the operations");
        self.0.resize(self.0.len().max(word + 1), 0);
        self.0[word] |= 1 << (token % 64);
    }

    pub(super) fn contains(&self, token: u64) -> bool {
        let word = usize::try_from(token / 64).ok().and_then(|word| self.0.get(word));
        word.is_some_and(|word| word >> (token % 64) & 1 == 1)
    }

    fn extend(&mut self, other: &Tokens) {
        self.0.resize(self.0.len().max(other.0.len()), 0);
        self.0.iter_mut().zip(&other.0).for_each(|(word, other)| *word |= other);
    }
}

#[derive(Clone, Default)]
pub(crate) struct Database {
    pub(super) data: Replica<KeyValue>,
    /// The number of log entries applied.
    pub(super) position: usize,
    /// Whether the mistaken delete is in effect.
    pub(super) is_deleted: bool,
    /// For measurement only: the writes that led to `data`, including overwritten ones.
    pub(super) writes: Tokens,
    pub(super) write_count: u64,
    /// For measurement only: the writes that the delete or a restore discarded.
    pub(super) discarded: Tokens,
}

impl Database {
    pub(super) fn apply(&mut self, entry: &Entry) {
        self.position += 1;
        match entry {
            Entry::Request(Request { session, serial, operation }) => {
                let reply = self.data.apply(*session, *serial, operation);
                if let (Some(Reply::Done), Some(token)) = (reply, token(operation)) {
                    self.writes.insert(token);
                    self.write_count += 1;
                }
            }
            Entry::DeleteAll => self.replace(Database { is_deleted: true, ..Database::default() }),
            Entry::Restore(backup) => self.replace(Database::clone(backup)),
        }
    }

    fn replace(&mut self, contents: Database) {
        let mut discarded = std::mem::take(&mut self.discarded);
        discarded.extend(&self.writes);
        discarded.0.iter_mut().zip(&contents.writes.0).for_each(|(word, kept)| *word &= !kept);
        *self = Database { position: self.position, discarded, ..contents };
    }

    pub(super) fn size(&self) -> u64 {
        self.data.size()
    }
}

impl fmt::Debug for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} writes at position {}", self.write_count, self.position)
    }
}
