//! The page cache: what has changed since the last sync, and when it reaches the disk.
//!
//! The engine makes every record durable as soon as it can, so unsynced changes wait here. Changes
//! to names and lengths form one journal, which reaches the disk in order, as on ext4 and XFS. Data
//! is written back for each file separately.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::protocol::{Defect, RecoveredRecord};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::{Span, SpanRange};
use tokio::sync::oneshot;

use super::record::Record;
use super::tree::{Change, Extent, Ino, Tree};
use crate::host::{Engine, Timer};
use crate::session::{Session, Verbosity};

/// The delay of a journal commit that no sync requested. ext4 commits every 5 s.
const COMMIT: SpanRange = SpanRange { lo: Span::ZERO, hi: Span::secs(5) };
/// The delay of a file's writeback. Linux's `vm.dirty_expire_centisecs` is 30 s.
const WRITEBACK: SpanRange = SpanRange { lo: Span::ZERO, hi: Span::secs(30) };

/// A sync in progress.
struct Waiter {
    serial: u64,
    /// The number of records that must be durable.
    records: usize,
    succeeded: oneshot::Sender<bool>,
}

/// How often a file has lost data in a failed sync, and how many of those a sync has reported.
#[derive(Clone, Copy, Default)]
pub(super) struct Failures {
    pub(super) count: u64,
    pub(super) reported: u64,
}

/// The file system of one node.
pub(crate) struct Fs {
    pub(super) tree: Tree,
    /// All records on the engine's disk or on their way there. It has the first `appended`.
    pub(super) log: Vec<Record>,
    appended: usize,
    journal: Vec<Record>,
    /// The unsynced writes of each file whose writeback timer is armed.
    dirty: BTreeMap<Ino, Vec<Extent>>,
    pub(super) failures: BTreeMap<Ino, Failures>,
    waiters: VecDeque<Waiter>,
    syncs: u64,
    is_commit_armed: bool,
    /// The timers to arm at the end of the step.
    timers: Vec<Timer>,
    /// The step's unsynced changes, if the run is traced.
    notes: Option<Vec<Record>>,
    seed: u64,
}

impl Fs {
    pub(crate) fn boot<P: Engine>(disk: &[RecoveredRecord<Record>], fx: &mut Effects<'_, P>) -> Fs {
        let salvaged = |record: &RecoveredRecord<Record>| match record {
            RecoveredRecord::Intact(record) => record.clone(),
            _ => unreachable!("every defective record is salvaged"),
        };
        let log: Vec<Record> = disk.iter().map(salvaged).collect();
        let mut tree = Tree::new();
        for record in log.iter() {
            record.replay(&mut tree);
        }
        let mut fs = Fs {
            tree,
            appended: log.len(),
            log,
            journal: Vec::new(),
            dirty: BTreeMap::new(),
            failures: BTreeMap::new(),
            waiters: VecDeque::new(),
            syncs: 0,
            is_commit_armed: false,
            timers: Vec::new(),
            notes: (Session::current().verbosity > Verbosity::Quiet).then(Vec::new),
            seed: fx.pick(u64::MAX),
        };
        fs.apply_damage();
        fs
    }

    /// Whether the disk has a corrupt or unreadable record. A torn one is normal after a crash.
    pub(crate) fn is_damaged(&self) -> bool {
        self.log.iter().any(|record| record.defect.is_some_and(|defect| defect != Defect::Torn))
    }

    /// Damages one byte for each defective record. A record may hold metadata or overwritten data,
    /// so the byte is chosen among those that the program can still read. Corruption is logged, so
    /// that it happens once and stays in place.
    fn apply_damage(&mut self) {
        let with = |defect| self.log.iter().filter(move |record| record.defect == Some(defect));
        let is_logged = |record: &&Record| matches!(*record.change, Change::Corrupt(_));
        let logged = self.log.iter().filter(is_logged).count();
        let byte = |record: &Record| self.tree.random_byte(record.random);
        let corrupt: Vec<_> = with(Defect::Corrupt).skip(logged).filter_map(byte).collect();
        let unreadable: Vec<_> = with(Defect::Unreadable).filter_map(byte).collect();
        for (ino, offset) in corrupt {
            let record = self.record(ino, Change::Corrupt(offset));
            self.tree.apply(ino, &record.change);
            self.submit(record);
        }
        for (ino, offset) in unreadable {
            self.tree.inodes[ino].unreadable.push(offset);
        }
    }

    /// A random number that depends only on `key` and on this boot.
    pub(super) fn random(&self, key: &[u8]) -> u64 {
        let mut digest = Digest::default();
        digest.bytes(key);
        digest.word(self.seed);
        digest.word(0);
        digest.value()
    }

    fn record(&self, ino: Ino, change: Change) -> Record {
        let label = match &change {
            Change::Create { at, .. } => self.tree.path(at).into(),
            _ => self.tree.inodes[ino].label.clone(),
        };
        Record { ino, change: Arc::new(change), label, random: self.seed, defect: None }
    }

    fn submit(&mut self, record: Record) {
        let random = self.random(&(self.log.len() as u64).to_le_bytes());
        self.log.push(Record { random, defect: None, ..record });
    }

    /// Changes a name or a length.
    pub(super) fn change(&mut self, ino: Ino, change: Change) {
        // The journal reaches the disk first, so earlier writes must not undo a truncation.
        if let (Change::Resize(len), Some(dirty)) = (&change, self.dirty.get_mut(&ino)) {
            dirty.retain(|extent| extent.offset < *len);
            for extent in dirty.iter_mut() {
                extent.data.truncate(len - extent.offset);
            }
        }
        let record = self.record(ino, change);
        self.tree.apply(ino, &record.change);
        self.notes.iter_mut().for_each(|notes| notes.push(record.clone()));
        self.journal.push(record);
    }

    pub(super) fn write(&mut self, ino: Ino, offset: usize, data: &[u8]) {
        if data.is_empty() {
            return;
        }
        self.tree.inodes[ino].write(offset, data);
        let extent = || Extent { offset, data: data.to_vec() };
        if self.notes.is_some() {
            let note = self.record(ino, Change::Write(extent()));
            self.notes.get_or_insert_default().push(note);
        }
        let dirty = self.dirty.entry(ino).or_insert_with(|| {
            self.timers.push(Timer::Writeback(ino));
            Vec::new()
        });
        match dirty.last_mut() {
            Some(last) if last.end() == offset => last.data.extend_from_slice(data),
            _ => dirty.push(extent()),
        }
    }

    /// Starts an `fsync`. The receiver gets whether it succeeded.
    pub(super) fn sync(&mut self, ino: Ino) -> oneshot::Receiver<bool> {
        self.write_back(ino);
        let (succeeded, receiver) = oneshot::channel();
        self.syncs += 1;
        self.waiters.push_back(Waiter { serial: self.syncs, records: self.log.len(), succeeded });
        self.timers.push(Timer::Synced(self.syncs));
        receiver
    }

    /// Submits the journal up to the last change that belongs to an inode, and then its data.
    fn write_back(&mut self, ino: Ino) {
        let last = self.journal.iter().rposition(|record| record.is_synced_with(ino));
        self.commit(last.map_or(0, |last| last + 1));
        for extent in self.dirty.get_mut(&ino).map(std::mem::take).unwrap_or_default() {
            self.submit(self.record(ino, Change::Write(extent)));
        }
    }

    fn commit(&mut self, changes: usize) {
        let rest = self.journal.split_off(changes);
        for record in std::mem::replace(&mut self.journal, rest) {
            self.submit(record);
        }
    }

    /// Handles [`Timer::Synced`].
    pub(crate) fn synced(&mut self, serial: u64) {
        let done = self.waiters.partition_point(|waiter| waiter.serial <= serial);
        for waiter in self.waiters.drain(..done) {
            _ = waiter.succeeded.send(true);
        }
    }

    /// Handles [`Timer::Commit`].
    pub(crate) fn commit_is_due(&mut self) {
        self.is_commit_armed = false;
        self.commit(self.journal.len());
    }

    /// Handles [`Timer::Writeback`].
    pub(crate) fn writeback_is_due(&mut self, ino: Ino) {
        if self.dirty.get(&ino).is_some_and(|dirty| !dirty.is_empty()) {
            self.write_back(ino);
        }
        self.dirty.remove(&ino);
    }

    /// Handles the loss of the last `lost` records. As on Linux, their data stays readable but is no
    /// longer dirty, so a second sync succeeds without writing it. The journal is retried.
    pub(crate) fn write_failed(&mut self, lost: u64) {
        self.appended -= usize::try_from(lost).expect("it is at most the length of the log");
        let mut retried = Vec::new();
        for record in self.log.split_off(self.appended) {
            match *record.change {
                Change::Write(_) => self.failures.entry(record.ino).or_default().count += 1,
                Change::Corrupt(_) => {}
                _ => retried.push(record),
            }
        }
        self.journal.splice(..0, retried);
        for waiter in self.waiters.drain(..) {
            _ = waiter.succeeded.send(waiter.records <= self.appended);
        }
    }

    /// Passes the step's records and timers to the engine.
    pub(crate) fn flush<P: Engine>(&mut self, fx: &mut Effects<'_, P>) {
        for note in self.notes.iter_mut().flat_map(std::mem::take) {
            fx.log(format!("unsynced: {note:?}").into());
        }
        self.log[self.appended..].iter().for_each(|record| fx.append(record.clone()));
        self.appended = self.log.len();
        if !self.journal.is_empty() && !std::mem::replace(&mut self.is_commit_armed, true) {
            fx.arm(Timer::Commit, COMMIT);
        }
        for timer in self.timers.drain(..) {
            match timer {
                Timer::Synced(_) => fx.arm_synced(timer, Span::ZERO),
                _ => fx.arm(timer, WRITEBACK),
            }
        }
    }

    /// The unsynced changes, which outlive a killed process.
    pub(crate) fn page_cache(&self) -> Vec<Record> {
        let mut records = self.journal.clone();
        for (ino, dirty) in &self.dirty {
            records.extend(dirty.iter().map(|one| self.record(*ino, Change::Write(one.clone()))));
        }
        records
    }
}
