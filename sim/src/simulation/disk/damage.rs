//! What a crash leaves of the writes under way, and what happens to records that were durable: what
//! faults and scripts do with a disk, for which it does not matter what is written there.

use std::fmt::Debug;

use super::troubles::Troubles;
use super::{Activity, Disk, Write};
use crate::protocol::Survivor;
use crate::random::{Chance, Stream, scale};
use crate::time::SimTime;

/// What a crash left of the sync that it interrupted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Remains {
    /// Writes that had reached the disk.
    pub(crate) kept: u64,
    /// Whether a half-written record stands behind them.
    pub(crate) torn: bool,
}

/// A disk, whatever is written to it. The only one that there is is [`Disk`].
pub(crate) trait Store {
    /// What is wrong with it, to be made worse or better.
    fn troubles_mut(&mut self) -> &mut Troubles;
    /// How many durable records there are.
    fn records(&self) -> usize;
    fn is_syncing(&self) -> bool;
    fn activity(&self) -> Activity;
    /// Whether a node that starts now finds an unreadable record.
    fn has_unreadable(&self) -> bool;
    /// Whether a durable record is unreadable or soon will be, or the disk was emptied.
    fn is_damaged(&self) -> bool;
    /// A crash is about to lose what is pending: some of what the sync under way covers has reached
    /// the disk already, in order, up to the first write that has not. That one, if it is an append,
    /// may be half-written.
    fn keep_some(
        &mut self,
        now: SimTime,
        survives: Chance,
        torn: Chance,
        draws: &mut Stream,
    ) -> Remains;
    /// A durable record, counted from 0, becomes unreadable; whether there is such a record.
    fn rot(&mut self, place: usize) -> bool;
    /// Bit rot: so many durable records, drawn, become unreadable. Gives back how many.
    fn rot_some(&mut self, records: u64, draws: &mut Stream) -> u64;
    /// Loses every record. Gives back how many.
    fn wipe(&mut self) -> usize;
    /// The sync under way fails. Gives back how many writes are lost, like [`Disk::end_sync`].
    fn fail_sync(&mut self, now: SimTime) -> u64;
    /// What it holds, and what it was handed and may still lose, a line each.
    fn lines(&self) -> Vec<String>;
}

impl<R: Debug, H> Store for Disk<R, H> {
    fn troubles_mut(&mut self) -> &mut Troubles {
        self.drive().troubles()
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
        let misreads = self.troubles().is_some_and(Troubles::misreads);
        self.durable().iter().any(|record| misreads || matches!(record, Survivor::Damaged))
    }

    fn is_damaged(&self) -> bool {
        let is_doomed = |troubles: &Troubles| troubles.wiped || troubles.misdirected.is_some();
        self.troubles().is_some_and(is_doomed)
            || self.durable().iter().any(|record| matches!(record, Survivor::Damaged))
    }

    fn keep_some(
        &mut self,
        now: SimTime,
        survives: Chance,
        torn: Chance,
        draws: &mut Stream,
    ) -> Remains {
        let mut remains = Remains::default();
        let Some(drive) = &mut self.0 else { return remains };
        let Some(upto) = drive.syncing else { return remains };
        let writes = upto - drive.synced;
        if drive.refuses(writes) {
            return remains; // nothing of it would ever have reached the disk
        }
        while remains.kept < writes && survives.hits(draws.next_u64()) {
            drive.write_next(now);
            remains.kept += 1;
        }
        let is_append = matches!(drive.pending.front(), Some((_, Write::Append(_))));
        if remains.kept < writes && is_append && torn.hits(draws.next_u64()) {
            drive.durable.push(Survivor::Torn);
            remains.torn = true;
        }
        remains
    }

    fn rot(&mut self, place: usize) -> bool {
        let record = self.0.as_mut().and_then(|drive| drive.durable.get_mut(place));
        record.map(|record| *record = Survivor::Damaged).is_some()
    }

    fn rot_some(&mut self, records: u64, draws: &mut Stream) -> u64 {
        let Some(drive) = &mut self.0 else { return 0 };
        let is_readable = |place: &usize| !matches!(drive.durable[*place], Survivor::Damaged);
        let mut places: Vec<usize> = (0..drive.durable.len()).filter(is_readable).collect();
        let mut rotten = 0;
        while rotten < records && !places.is_empty() {
            let drawn = scale(draws.next_u64(), places.len() as u64);
            let place = places.swap_remove(usize::try_from(drawn).expect("a place in a list"));
            drive.durable[place] = Survivor::Damaged;
            rotten += 1;
        }
        rotten
    }

    fn wipe(&mut self) -> usize {
        let drive = self.drive();
        drive.troubles().wiped = true;
        std::mem::take(&mut drive.durable).len()
    }

    fn fail_sync(&mut self, now: SimTime) -> u64 {
        self.0.as_mut().expect("a sync is under way").refuse(now)
    }

    fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for survivor in self.durable() {
            lines.push(match survivor {
                Survivor::Intact(record) => format!("durable: {record:?}"),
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
