//! The active faults of a disk: lack of space, stalls, slow syncs, I/O errors and misdirected
//! writes.
//!
//! A failed sync models an `fsync` error. Its writes are neither on the disk nor dirty in the
//! cache, so a retry would succeed without writing them (Rebello et al., *Can Applications Recover
//! from fsync Failures?*, USENIX ATC 2020).

use std::sync::Arc;

use super::{Disk, Drive, Write};
use crate::distribution::Sampler;
use crate::protocol::{Defect, RecoveredRecord};
use crate::random::scale;
use crate::time::SimTime;

/// The fault state of a disk. Faults of the same kind can overlap, so they are counted.
#[derive(Debug, Default)]
pub(crate) struct ActiveDiskFaults {
    /// The maximum number of records.
    capacity: Option<u64>,
    /// The number of active faults that make the disk full.
    full: u32,
    /// The number of active faults that make every sync fail.
    write_errors: u32,
    /// The number of active faults that keep syncs from completing.
    stalls: u32,
    /// Whether a stall has kept the sync in progress from completing on time.
    overdue: bool,
    /// The sync latency of each active slowdown, by fault occurrence. The last one applies.
    slow: Vec<(usize, Arc<Sampler>)>,
    /// The active read errors, by fault occurrence. Each has a random number that selects the
    /// record.
    unreadable: Vec<(usize, u64)>,
    /// If the next append is misdirected, a random number that selects the record it overwrites.
    pub(super) misdirected: Option<u64>,
    /// Whether the disk has ever been wiped.
    pub(super) wiped: bool,
}

impl ActiveDiskFaults {
    /// Limits the disk to this number of records.
    pub(crate) fn limit(&mut self, records: u64) {
        self.capacity = Some(records);
    }

    /// Begins or ends a fault that makes the disk full.
    pub(crate) fn set_full(&mut self, begins: bool) {
        count(&mut self.full, begins);
    }

    /// Begins or ends a fault that makes every sync fail.
    pub(crate) fn set_write_error(&mut self, begins: bool) {
        count(&mut self.write_errors, begins);
    }

    /// Begins or ends a fault that keeps syncs from completing.
    pub(crate) fn set_stalled(&mut self, begins: bool) {
        count(&mut self.stalls, begins);
    }

    /// Whether a stalled sync can complete, because all stalls have ended.
    pub(crate) fn is_overdue(&self) -> bool {
        self.overdue && self.stalls == 0
    }

    /// Begins a fault that overrides the sync latency.
    pub(crate) fn slow_down(&mut self, occurrence: usize, sampler: Arc<Sampler>) {
        self.slow.push((occurrence, sampler));
    }

    /// Ends a fault that overrides the sync latency.
    pub(crate) fn speed_up(&mut self, occurrence: usize) {
        self.slow.retain(|(other, _)| *other != occurrence);
    }

    /// Begins a read error on one record, which the random number `draw` selects.
    pub(crate) fn begin_read_error(&mut self, occurrence: usize, draw: u64) {
        self.unreadable.push((occurrence, draw));
    }

    /// Whether a read error is active.
    pub(super) fn has_read_error(&self) -> bool {
        !self.unreadable.is_empty()
    }

    /// Ends a read error.
    pub(crate) fn end_read_error(&mut self, occurrence: usize) {
        self.unreadable.retain(|(other, _)| *other != occurrence);
    }

    /// Makes the next append overwrite an earlier record, which the random number `draw` selects.
    pub(crate) fn misdirect(&mut self, draw: u64) {
        self.misdirected = Some(draw);
    }
}

impl<R, H> Disk<R, H> {
    pub(super) fn drive(&mut self) -> &mut Drive<R, H> {
        self.0.get_or_insert_with(Box::default)
    }

    /// Returns whether a stall blocks the sync that is due. If so, marks the sync as overdue.
    #[inline]
    pub(crate) fn check_stall(&mut self) -> bool {
        let faults = self.0.as_mut().and_then(|drive| drive.faults.as_mut());
        let Some(faults) = faults.filter(|faults| faults.stalls > 0) else { return false };
        faults.overdue = true;
        true
    }

    /// The sync latency of the latest active slowdown, if any.
    #[inline]
    pub(crate) fn sync_latency_override(&self) -> Option<&Sampler> {
        self.faults()?.slow.last().map(|(_, sampler)| &**sampler)
    }

    /// The records that a node would read without read errors.
    fn cached(&self) -> Vec<RecoveredRecord<R>>
    where
        R: Clone,
    {
        let mut read = self.durable().to_vec();
        // A process that was killed leaves its writes in the page cache.
        for write in self.pending() {
            match write {
                Write::Append(record) => read.push(RecoveredRecord::Intact(record.clone())),
                Write::Truncate { keep } => read.truncate(*keep),
                Write::Rewrite(records) => {
                    read = records.iter().cloned().map(RecoveredRecord::Intact).collect();
                }
            }
        }
        read
    }

    /// The records that a node reads when it boots.
    pub(crate) fn read(&self) -> Vec<RecoveredRecord<R>>
    where
        R: Clone,
    {
        let mut read = self.cached();
        for (_, draw) in self.faults().iter().flat_map(|faults| &faults.unreadable) {
            let index = usize::try_from(scale(*draw, read.len() as u64))
                .expect("the index is within the log");
            if let Some(record) = read.get_mut(index) {
                *record = RecoveredRecord::Damaged;
            }
        }
        read
    }

    /// Replaces each defective record in `read` with what `salvage` makes of its original contents.
    #[cold]
    pub(crate) fn salvage(
        &self,
        read: &mut [RecoveredRecord<R>],
        salvage: impl Fn(&R, Defect) -> Option<R>,
    ) where
        R: Clone,
    {
        let Some(drive) = &self.0 else { return };
        let mut cached = None;
        for (index, record) in read.iter_mut().enumerate() {
            if matches!(record, RecoveredRecord::Intact(_)) {
                continue;
            }
            let salvaged = match &cached.get_or_insert_with(|| self.cached())[index] {
                RecoveredRecord::Intact(written) => salvage(written, Defect::Unreadable),
                _ => {
                    let latest = drive.defects.iter().rfind(|(at, ..)| *at == index);
                    latest.and_then(|(_, written, defect)| salvage(written, *defect))
                }
            };
            if let Some(salvaged) = salvaged {
                *record = RecoveredRecord::Intact(salvaged);
            }
        }
    }

    /// The number of records in `read` that are unreadable only because of a read error.
    pub(crate) fn count_read_errors(&self, read: &[RecoveredRecord<R>]) -> u64 {
        if self.faults().is_none_or(|faults| faults.unreadable.is_empty()) {
            return 0;
        }
        let is_damaged = |record: &RecoveredRecord<R>| matches!(record, RecoveredRecord::Damaged);
        let pairs = read.iter().zip(self.durable());
        pairs.filter(|(read, durable)| is_damaged(read) && !is_damaged(durable)).count() as u64
    }

    pub(super) fn faults(&self) -> Option<&ActiveDiskFaults> {
        self.0.as_ref()?.faults.as_deref()
    }

    /// Marks a failed sync as reported to the node. Discards the writes submitted since the
    /// failure, and returns their number.
    pub(crate) fn acknowledge_failure(&mut self, now: SimTime) -> u64 {
        let Some(drive) = self.0.as_mut().filter(|drive| drive.unreported_failure) else {
            return 0;
        };
        drive.unreported_failure = false;
        drive.discard_pending(now)
    }
}

fn count(faults: &mut u32, begins: bool) {
    *faults = if begins { *faults + 1 } else { faults.saturating_sub(1) };
}

impl<R, H> Drive<R, H> {
    pub(super) fn faults(&mut self) -> &mut ActiveDiskFaults {
        self.faults.get_or_insert_with(Box::default)
    }

    /// Clears the overdue flag when a sync completes, fails or is interrupted.
    #[inline]
    pub(super) fn clear_overdue(&mut self) {
        if let Some(faults) = &mut self.faults {
            faults.overdue = false;
        }
    }

    /// Whether a sync of the next `writes` pending writes would fail. They succeed or fail
    /// together.
    #[cold]
    pub(super) fn would_fail(&self, writes: u64) -> bool {
        let Some(faults) = &self.faults else { return false };
        if faults.write_errors > 0 {
            return true;
        }
        let capacity = faults.capacity.unwrap_or(u64::MAX);
        let mut records = self.durable.len() as u64;
        let writes = usize::try_from(writes).expect("the count of pending writes fits in usize");
        for (_, write) in self.pending.iter().take(writes) {
            let before = records;
            match write {
                Write::Append(_) => records += 1,
                Write::Truncate { keep } => records = records.min(*keep as u64),
                Write::Rewrite(all) => records = all.len() as u64,
            }
            if records > before && (faults.full > 0 || records > capacity) {
                return true;
            }
        }
        false
    }

    /// Discards the pending writes and the effects that wait for them, and returns the number of
    /// writes. Effects that wait only for durable writes are kept.
    #[cold]
    pub(super) fn discard_pending(&mut self, now: SimTime) -> u64 {
        let lost = self.pending.len() as u64;
        while let Some((since, _)) = self.pending.pop_front() {
            self.littles_law.leave(now, since);
        }
        let synced = self.synced;
        self.held.retain(|(waits_for, _)| *waits_for <= synced);
        self.syncing = None;
        self.submitted = synced;
        lost
    }

    /// Misdirects the latest append if such a fault is pending.
    ///
    /// The write overwrites another record and leaves its own position unwritten. Both read as
    /// damaged, assuming that checksums cover a record's address (Bairavasundaram et al., *An
    /// Analysis of Data Corruption in the Storage Stack*, USENIX FAST 2008).
    #[inline]
    pub(super) fn misdirect_last(&mut self) {
        let Some(faults) = &mut self.faults else { return };
        let Some(draw) = faults.misdirected.take() else { return };
        let last = self.durable.len() - 1;
        self.damage(
            usize::try_from(scale(draw, last as u64)).expect("the index is within the log"),
        );
        self.damage(last);
    }

    /// Makes a durable record unreadable.
    #[cold]
    pub(super) fn damage(&mut self, index: usize) {
        let before = std::mem::replace(&mut self.durable[index], RecoveredRecord::Damaged);
        if let RecoveredRecord::Intact(written) = before {
            self.defects.push((index, written, Defect::Corrupt));
        }
    }
}
