//! The storage that OmniPaxos uses: an in-memory copy of the state, and a queue of records for the disk.

use std::cell::RefCell;
use std::rc::Rc;

use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{NoSnapshot, StopSign, Storage, StorageOp, StorageResult};

use super::Proposal;

const UNSUPPORTED: &str = "the adapter neither compacts nor reconfigures";

/// One change to the stored state. All changes in a record are atomic.
#[derive(Clone, Debug)]
pub enum Write {
    /// Appends entries, after truncating the log to this length if one is given.
    Log(Option<usize>, Vec<Proposal>),
    /// Sets the promised ballot.
    Promised(Ballot),
    /// Sets the ballot in which the log was accepted.
    Accepted(Ballot),
    /// Sets the number of decided entries.
    Decided(usize),
}

#[derive(Default)]
struct State {
    log: Vec<Proposal>,
    promised: Option<Ballot>,
    accepted: Option<Ballot>,
    decided: usize,
    unwritten: Vec<Vec<Write>>,
}

/// The stored state. The library and the adapter share it, but never borrow it at the same time.
#[derive(Clone, Default)]
pub struct Store(Rc<RefCell<State>>);

impl Store {
    pub(super) fn of(disk: Vec<Vec<Write>>) -> Store {
        let store = Store::default();
        disk.into_iter().flatten().for_each(|write| store.apply(write));
        store
    }

    pub(super) fn take_unwritten(&self) -> Vec<Vec<Write>> {
        std::mem::take(&mut self.0.borrow_mut().unwritten)
    }

    fn apply(&self, write: Write) {
        let state = &mut *self.0.borrow_mut();
        match write {
            Write::Log(kept, entries) => {
                state.log.truncate(kept.unwrap_or(usize::MAX));
                state.log.extend(entries);
            }
            Write::Promised(ballot) => state.promised = Some(ballot),
            Write::Accepted(ballot) => state.accepted = Some(ballot),
            Write::Decided(decided) => state.decided = decided,
        }
    }
}

impl Storage<Proposal> for Store {
    fn write_atomically(&mut self, operations: Vec<StorageOp<Proposal>>) -> StorageResult<()> {
        let write = |operation| match operation {
            StorageOp::AppendEntry(entry) => Ok(Write::Log(None, vec![entry])),
            StorageOp::AppendEntries(entries) => Ok(Write::Log(None, entries)),
            StorageOp::AppendOnPrefix(kept, entries) => Ok(Write::Log(Some(kept), entries)),
            StorageOp::SetPromise(ballot) => Ok(Write::Promised(ballot)),
            StorageOp::SetAcceptedRound(ballot) => Ok(Write::Accepted(ballot)),
            StorageOp::SetDecidedIndex(decided) => Ok(Write::Decided(decided)),
            _ => Err(UNSUPPORTED),
        };
        let record: Vec<_> = operations.into_iter().map(write).collect::<Result<_, _>>()?;
        for write in &record {
            self.apply(write.clone());
        }
        self.0.borrow_mut().unwritten.push(record);
        Ok(())
    }

    fn append_entry(&mut self, entry: Proposal) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendEntry(entry)])
    }
    fn append_entries(&mut self, entries: Vec<Proposal>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendEntries(entries)])
    }
    fn append_on_prefix(&mut self, kept: usize, entries: Vec<Proposal>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendOnPrefix(kept, entries)])
    }
    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetPromise(ballot)])
    }
    fn set_decided_idx(&mut self, decided: usize) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetDecidedIndex(decided)])
    }
    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetAcceptedRound(ballot)])
    }

    fn get_decided_idx(&self) -> StorageResult<usize> {
        Ok(self.0.borrow().decided)
    }
    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.0.borrow().accepted)
    }
    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.0.borrow().promised)
    }
    fn get_log_len(&self) -> StorageResult<usize> {
        Ok(self.0.borrow().log.len())
    }
    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Proposal>> {
        Ok(self.0.borrow().log.get(from..to).unwrap_or_default().to_vec())
    }
    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Proposal>> {
        Ok(self.0.borrow().log.get(from..).unwrap_or_default().to_vec())
    }

    fn set_stopsign(&mut self, _: Option<StopSign>) -> StorageResult<()> {
        Err(UNSUPPORTED.into())
    }
    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(None)
    }
    fn trim(&mut self, _: usize) -> StorageResult<()> {
        Err(UNSUPPORTED.into())
    }
    fn set_compacted_idx(&mut self, _: usize) -> StorageResult<()> {
        Err(UNSUPPORTED.into())
    }
    fn get_compacted_idx(&self) -> StorageResult<usize> {
        Ok(0)
    }
    fn set_snapshot(&mut self, _: Option<NoSnapshot>) -> StorageResult<()> {
        Err(UNSUPPORTED.into())
    }
    fn get_snapshot(&self) -> StorageResult<Option<NoSnapshot>> {
        Ok(None)
    }
}
