//! A node's durable log, and the effects that wait for it.
//!
//! A write is *pending* until a sync makes it durable. One sync runs at a time, and covers the
//! writes submitted before it began. A crash loses the pending writes and the effects that wait for
//! them. Disk faults are in `active_faults.rs` and `damage.rs`. They cost a healthy disk only a few
//! branches per sync.

mod active_faults;
mod damage;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use active_faults::ActiveDiskFaults;
pub(crate) use damage::{CrashOutcome, DynDisk};

use super::littles_law::LittlesLawCheck;
use crate::protocol::{Defect, RecoveredRecord};
use crate::time::SimTime;

/// A write that is submitted to the disk.
#[derive(Debug)]
pub(crate) enum Write<R> {
    Append(R),
    Truncate { keep: usize },
    Rewrite(Vec<R>),
}

/// Counters that show whether a fault of a disk affected its node.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Activity {
    /// Whether an effect is waiting for a sync. Only [`DynDisk::activity`] sets this.
    pub(crate) is_awaited: bool,
    /// The number of effects that had to wait for a sync.
    pub(crate) waits: u64,
    pub(crate) failed_syncs: u64,
    /// The number of crashes that lost pending writes.
    pub(crate) lossy_crashes: u64,
}

/// The disk of one node, with records `R` and held effects `H`. It is allocated on first use.
#[derive(Debug)]
pub(crate) struct Disk<R, H>(Option<Box<Drive<R, H>>>);

#[derive(Debug)]
struct Drive<R, H> {
    durable: Vec<RecoveredRecord<R>>,
    /// The index and original contents of each record that was torn or damaged, oldest first.
    defects: Vec<(usize, R, Defect)>,
    /// The writes that are not durable yet, with their submission times.
    pending: VecDeque<(SimTime, Write<R>)>,
    /// The number of writes submitted since the last crash.
    submitted: u64,
    /// The number of writes submitted since the last crash that are durable.
    synced: u64,
    /// While a sync is in progress, the value that `synced` will have when it completes.
    syncing: Option<u64>,
    /// The held effects, each with the value of `synced` that releases it.
    held: VecDeque<(u64, H)>,
    littles_law: LittlesLawCheck,
    /// `None` unless the disk has a capacity limit or has had a fault.
    faults: Option<Box<ActiveDiskFaults>>,
    /// Whether a sync has failed and the node has not been notified yet.
    unreported_failure: bool,
    activity: Activity,
}

impl<R, H> Default for Disk<R, H> {
    fn default() -> Disk<R, H> {
        Disk(None)
    }
}

impl<R, H> Disk<R, H> {
    pub(crate) fn submit_write(&mut self, now: SimTime, write: Write<R>) {
        let drive = self.0.get_or_insert_with(Box::default);
        drive.littles_law.enter(now);
        drive.pending.push_back((now, write));
        drive.submitted += 1;
    }

    /// Holds an effect until all writes submitted so far are durable. Returns it if they already
    /// are.
    pub(crate) fn hold(&mut self, effect: H) -> Option<H> {
        let Some(drive) = self.0.as_mut().filter(|drive| drive.synced < drive.submitted) else {
            return Some(effect);
        };
        drive.held.push_back((drive.submitted, effect));
        drive.activity.waits += 1;
        None
    }

    /// Begins a sync if writes are pending and none is in progress. Returns whether it did.
    #[inline(always)]
    pub(crate) fn begin_sync(&mut self) -> bool {
        self.0.as_mut().is_some_and(|drive| drive.begin_sync())
    }

    /// Completes the sync in progress, and returns the number of writes that became durable.
    ///
    /// If the sync fails, all pending writes and the effects that wait for them are lost. The error
    /// is the number of lost writes.
    pub(crate) fn end_sync(&mut self, now: SimTime) -> Result<u64, u64> {
        self.0.as_mut().expect("a sync is in progress").end_sync(now)
    }

    /// Removes and returns the oldest held effect, if its writes are durable.
    pub(crate) fn release(&mut self) -> Option<H> {
        let drive = self.0.as_mut()?;
        let (waits_for, _) = drive.held.front()?;
        (*waits_for <= drive.synced)
            .then(|| drive.held.pop_front().expect("the queue is not empty").1)
    }

    /// Discards the pending writes and held effects, and returns the number of lost writes.
    pub(crate) fn crash(&mut self, now: SimTime) -> usize {
        self.0.as_mut().map_or(0, |drive| drive.crash(now))
    }

    /// Discards the effects that wait for a sync. The pending writes stay, as in a page cache,
    /// unless they follow a failed sync.
    pub(crate) fn lose_process(&mut self, now: SimTime) {
        self.acknowledge_failure(now);
        self.0.iter_mut().for_each(|drive| drive.held.clear());
    }

    pub(super) fn durable(&self) -> &[RecoveredRecord<R>] {
        self.0.as_ref().map_or(&[], |drive| &drive.durable)
    }

    /// The writes that are not durable yet, oldest first.
    fn pending(&self) -> impl Iterator<Item = &Write<R>> {
        self.0.iter().flat_map(|drive| drive.pending.iter().map(|(_, write)| write))
    }

    /// The records of the writes that are not durable yet.
    pub(crate) fn pending_records(&self) -> impl Iterator<Item = &R> {
        self.pending().flat_map(|write| match write {
            Write::Append(record) => std::slice::from_ref(record),
            Write::Rewrite(records) => records,
            Write::Truncate { .. } => &[],
        })
    }

    /// Asserts Little's law for the pending writes at the end of the run.
    pub(crate) fn close(&self, name: &str, now: SimTime) {
        if let Some(drive) = &self.0 {
            let pending = drive.pending.iter().map(|(at, _)| *at);
            drive.littles_law.clone().close(&format!("the disk of {name}"), now, pending);
        }
    }
}

impl<R, H> Default for Drive<R, H> {
    fn default() -> Drive<R, H> {
        Drive {
            durable: Vec::new(),
            defects: Vec::new(),
            pending: VecDeque::new(),
            submitted: 0,
            synced: 0,
            syncing: None,
            held: VecDeque::new(),
            littles_law: LittlesLawCheck::default(),
            faults: None,
            unreported_failure: false,
            activity: Activity::default(),
        }
    }
}

impl<R, H> Drive<R, H> {
    fn begin_sync(&mut self) -> bool {
        let begins =
            self.syncing.is_none() && self.synced < self.submitted && !self.unreported_failure;
        if begins {
            self.syncing = Some(self.submitted);
        }
        begins
    }

    fn end_sync(&mut self, now: SimTime) -> Result<u64, u64> {
        let upto = self.syncing.take().expect("a sync is in progress");
        self.clear_overdue();
        let writes = upto - self.synced;
        if self.faults.is_some() && self.would_fail(writes) {
            let lost = self.discard_pending(now);
            self.activity.failed_syncs += 1;
            // Until the node is notified of the failure, its actions may depend on the lost writes.
            // Block further syncs, and count one write as pending so that new `_synced` effects are
            // held back.
            self.unreported_failure = true;
            self.submitted = self.synced + 1;
            return Err(lost);
        }
        for _ in 0..writes {
            self.write_next(now);
        }
        self.synced = upto;
        Ok(writes)
    }

    /// Makes the oldest pending write durable.
    #[inline]
    fn write_next(&mut self, now: SimTime) {
        let (since, write) = self.pending.pop_front().expect("a sync covers pending writes");
        self.littles_law.leave(now, since);
        match write {
            Write::Append(record) => {
                self.durable.push(RecoveredRecord::Intact(record));
                self.misdirect_last();
            }
            Write::Truncate { keep } => self.durable.truncate(keep),
            Write::Rewrite(records) => {
                self.durable = records.into_iter().map(RecoveredRecord::Intact).collect();
            }
        }
    }

    fn crash(&mut self, now: SimTime) -> usize {
        let lost = self.pending.len();
        self.activity.lossy_crashes += u64::from(lost > 0);
        while let Some((since, _)) = self.pending.pop_front() {
            self.littles_law.leave(now, since);
        }
        self.held.clear();
        self.syncing = None;
        self.clear_overdue();
        self.unreported_failure = false;
        (self.submitted, self.synced) = (0, 0);
        lost
    }
}
