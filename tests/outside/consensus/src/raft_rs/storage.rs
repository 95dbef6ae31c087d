//! The storage that raft-rs reads: an in-memory copy of the records on disk.

use std::fmt;

use raft::eraftpb::{ConfState, Entry, HardState, Snapshot};
use raft::storage::MemStorage;
use raft::{GetEntriesContext, RaftState, Storage};
use rehearsal::replicated_log;

const IN_MEMORY: &str = "the log in memory accepts what the library returned";

/// The writes of one `Ready`.
#[derive(Clone)]
pub struct Record {
    pub(super) snapshot: Option<Snapshot>,
    pub(super) entries: Vec<Entry>,
    pub(super) state: Option<HardState>,
}

/// The search compares this text to see which servers have the same entries.
impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match (self.entries.last(), &self.state) {
            (Some(last), _) => write!(f, "entries up to {}@{}", last.index, last.term),
            (None, state) => write!(f, "{state:?}"),
        }
    }
}

/// `MemStorage` with the data of the latest snapshot.
pub(super) struct Store {
    log: MemStorage,
    pub(super) snapshot: Snapshot,
}

impl Store {
    pub(super) fn new(voters: Vec<u64>) -> Store {
        let log = MemStorage::new_with_conf_state((voters, Vec::new()));
        Store { log, snapshot: Snapshot::default() }
    }

    pub(super) fn apply(&mut self, record: &Record) {
        let mut log = self.log.wl();
        if let Some(snapshot) = &record.snapshot {
            log.apply_snapshot(snapshot.clone()).expect(IN_MEMORY);
            self.snapshot = snapshot.clone();
        }
        log.append(&record.entries).expect(IN_MEMORY);
        record.state.iter().for_each(|state| log.set_hardstate(state.clone()));
    }

    /// Discards the entries that a snapshot covers, and returns the records of what remains.
    pub(super) fn compact(
        &mut self,
        state: &replicated_log::Snapshot,
        voters: ConfState,
    ) -> Vec<Record> {
        let mut snapshot = Snapshot { data: state.to_bytes().into(), ..Snapshot::default() };
        let metadata = snapshot.mut_metadata();
        (metadata.index, metadata.term) = (state.index(), state.term());
        metadata.set_conf_state(voters);
        let (from, to) = (state.index() + 1, self.last_index().expect(IN_MEMORY) + 1);
        let context = GetEntriesContext::empty(false);
        let entries = (from < to).then(|| self.entries(from, to, None, context).expect(IN_MEMORY));
        let state = Some(self.log.rl().hard_state().clone());
        let record =
            Record { snapshot: Some(snapshot), entries: entries.unwrap_or_default(), state };
        self.apply(&record);
        vec![record]
    }
}

impl Storage for Store {
    fn initial_state(&self) -> raft::Result<RaftState> {
        self.log.initial_state()
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        self.log.entries(low, high, max_size, context)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        self.log.term(index)
    }

    fn first_index(&self) -> raft::Result<u64> {
        self.log.first_index()
    }

    fn last_index(&self) -> raft::Result<u64> {
        self.log.last_index()
    }

    fn snapshot(&self, _request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        Ok(self.snapshot.clone())
    }
}
