//! The disk operations for faults and scripts, such as torn writes and bit rot. Their interface
//! does not depend on the type of the records.

use std::fmt::Debug;

use super::active_faults::ActiveDiskFaults;
use super::{Activity, Disk, Write};
use crate::protocol::{Defect, RecoveredRecord};
use crate::random::{Probability, Stream, scale};
use crate::time::SimTime;

/// The part of an interrupted sync that survived a crash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CrashOutcome {
    /// The number of writes that reached the disk.
    pub(crate) kept: u64,
    /// Whether a torn record follows those writes.
    pub(crate) torn: bool,
}

/// A disk with records of any type. [`Disk`] is the only implementation.
pub(crate) trait DynDisk {
    /// The disk's fault state, which is created on first use.
    fn faults_mut(&mut self) -> &mut ActiveDiskFaults;
    /// The number of durable records.
    fn records(&self) -> usize;
    fn is_syncing(&self) -> bool;
    fn activity(&self) -> Activity;
    /// Whether a node that boots at this point would find an unreadable record.
    fn has_unreadable(&self) -> bool;
    /// Whether a durable record is unreadable, a misdirected write is pending, or the disk was
    /// wiped.
    fn is_damaged(&self) -> bool;
    /// Makes a random prefix of the sync in progress durable, just before a crash. If the first
    /// lost write is an append, it may leave a torn record.
    fn persist_prefix(
        &mut self,
        now: SimTime,
        survives: Probability,
        torn: Probability,
        rng: &mut Stream,
    ) -> CrashOutcome;
    /// Makes the durable record at an index unreadable. Returns `false` if there is none.
    fn rot(&mut self, index: usize) -> bool;
    /// Makes up to `records` random durable records unreadable, and returns their number.
    fn rot_some(&mut self, records: u64, rng: &mut Stream) -> u64;
    /// Erases all durable records, and returns their number.
    fn wipe(&mut self) -> usize;
    /// Fails the sync in progress, and returns the number of lost writes.
    fn fail_sync(&mut self, now: SimTime) -> u64;
    /// Formats the durable records and the pending writes, one per line.
    fn lines(&self) -> Vec<String>;
}

impl<R: Clone + Debug, H> DynDisk for Disk<R, H> {
    fn faults_mut(&mut self) -> &mut ActiveDiskFaults {
        self.drive().faults()
    }

    fn records(&self) -> usize {
        self.durable().len()
    }

    fn is_syncing(&self) -> bool {
        self.0.as_ref().is_some_and(|drive| drive.syncing.is_some())
    }

    fn activity(&self) -> Activity {
        let Some(drive) = &self.0 else { return Activity::default() };
        Activity { is_awaited: !drive.held.is_empty(), ..drive.activity }
    }

    fn has_unreadable(&self) -> bool {
        let misreads = self.faults().is_some_and(ActiveDiskFaults::has_read_error);
        self.durable().iter().any(|record| misreads || matches!(record, RecoveredRecord::Damaged))
    }

    fn is_damaged(&self) -> bool {
        let has_damage = |faults: &ActiveDiskFaults| faults.wiped || faults.misdirected.is_some();
        self.faults().is_some_and(has_damage)
            || self.durable().iter().any(|record| matches!(record, RecoveredRecord::Damaged))
    }

    fn persist_prefix(
        &mut self,
        now: SimTime,
        survives: Probability,
        torn: Probability,
        rng: &mut Stream,
    ) -> CrashOutcome {
        let mut outcome = CrashOutcome::default();
        let Some(drive) = &mut self.0 else { return outcome };
        let Some(upto) = drive.syncing else { return outcome };
        let writes = upto - drive.synced;
        if drive.would_fail(writes) {
            return outcome; // none of these writes would have reached the disk
        }
        while outcome.kept < writes && survives.hits(rng.next_u64()) {
            drive.write_next(now);
            outcome.kept += 1;
        }
        if let Some((_, Write::Append(written))) = drive.pending.front()
            && outcome.kept < writes
            && torn.hits(rng.next_u64())
        {
            drive.defects.push((drive.durable.len(), written.clone(), Defect::Torn));
            drive.durable.push(RecoveredRecord::Torn);
            outcome.torn = true;
        }
        outcome
    }

    fn rot(&mut self, index: usize) -> bool {
        let drive = self.0.as_mut().filter(|drive| index < drive.durable.len());
        drive.map(|drive| drive.damage(index)).is_some()
    }

    fn rot_some(&mut self, records: u64, rng: &mut Stream) -> u64 {
        let Some(drive) = &mut self.0 else { return 0 };
        let is_readable =
            |index: &usize| !matches!(drive.durable[*index], RecoveredRecord::Damaged);
        let mut indices: Vec<usize> = (0..drive.durable.len()).filter(is_readable).collect();
        let mut rotten = 0;
        while rotten < records && !indices.is_empty() {
            let samples = scale(rng.next_u64(), indices.len() as u64);
            let index = indices
                .swap_remove(usize::try_from(samples).expect("the index is within the list"));
            drive.damage(index);
            rotten += 1;
        }
        rotten
    }

    fn wipe(&mut self) -> usize {
        let drive = self.drive();
        drive.faults().wiped = true;
        std::mem::take(&mut drive.durable).len()
    }

    fn fail_sync(&mut self, now: SimTime) -> u64 {
        self.0.as_mut().expect("a sync is in progress").discard_pending(now)
    }

    fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for survivor in self.durable() {
            lines.push(match survivor {
                RecoveredRecord::Intact(record) => format!("durable: {record:?}"),
                unreadable => format!("durable: {unreadable:?}"),
            });
        }
        for write in self.pending() {
            lines.push(match write {
                Write::Append(record) => format!("not yet: {record:?}"),
                Write::Truncate { keep } => {
                    format!("not yet: keeps {keep} records, drops the rest")
                }
                Write::Rewrite(records) => {
                    format!("not yet: {} records replace all", records.len())
                }
            });
        }
        lines
    }
}
