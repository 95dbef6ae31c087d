//! What flows: records, and the marks between them.

use std::hash::{Hash, Hasher};
use std::ops::{Deref, RangeInclusive};
use std::sync::Arc;

use rehearsal_protocols_common::digest::mix;
use rehearsal_sim::time::LocalTime;

use crate::windowing::EventTime;

/// One record. A word, a click, a measurement: which one is its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Record {
    /// Whom it is about: keyed operators hold a state for each key.
    pub key: u64,
    /// How much: 1 for a word; of a result the sum.
    pub value: i64,
    /// When it happened; of a window's result the last moment of the window, of a sum nothing.
    pub time: EventTime,
}

/// What separates the records that belong to a checkpoint from those that do not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Barrier {
    /// The checkpoint.
    pub checkpoint: u64,
    /// Whether the job stops with it, to go on in another shape: nothing may overtake then.
    pub is_savepoint: bool,
    /// The latest event time that the sources had seen by then: what Spark's driver knows between batches.
    pub latest: EventTime,
}

/// What stands between records, at one place of every channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Mark {
    /// No record from before this time is expected any more.
    Watermark(EventTime),
    /// Nothing is expected for now: nobody needs to wait for a watermark.
    Idle,
    /// What comes before belongs to a checkpoint, what comes after does not.
    Barrier(Barrier),
    /// From a sink to the world outside: the attempt begins, with the state of this checkpoint.
    Resume(Option<u64>),
    /// From a sink to the world outside: this checkpoint is complete.
    Commit(u64),
    /// Nothing comes any more. On the way here records were too late for their windows, worth so much.
    End(i64),
}

/// When the records were written of which something came, or the watermark was told: the first and the last of them,
/// by the clocks of those who read them. It is there for pictures, and nothing may depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Born {
    /// The first.
    pub first: LocalTime,
    /// The last.
    pub last: LocalTime,
}

impl Default for Born {
    /// Of nothing.
    fn default() -> Born {
        Born { first: LocalTime(u64::MAX), last: LocalTime(0) }
    }
}

impl Born {
    /// Of this moment.
    pub(super) fn at(now: LocalTime) -> Born {
        Born { first: now, last: now }
    }

    /// Of both.
    #[must_use]
    pub(super) fn with(self, other: Born) -> Born {
        Born { first: self.first.min(other.first), last: self.last.max(other.last) }
    }

    /// How old the last and the first are now.
    pub(super) fn ages(self, now: LocalTime) -> Option<RangeInclusive<u64>> {
        let age = |born: LocalTime| now.0.saturating_sub(born.0);
        (self.first <= self.last).then(|| age(self.last)..=age(self.first))
    }
}

/// Records that travel together, and the mark behind the last of them.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct Parcel {
    /// The records, in order.
    pub records: Vec<Record>,
    /// What follows them.
    pub mark: Option<Mark>,
    /// A digest of the records.
    pub print: u64,
    /// Since when they are under way.
    pub born: Born,
}

/// A parcel that may be in several places at once: on its way, in a snapshot, on a disk.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Buffer(Arc<Parcel>);

impl Buffer {
    pub(super) fn new(records: Vec<Record>, mark: Option<Mark>, born: Born) -> Buffer {
        let print = records.iter().fold(0, |print, record| {
            // One multiplication for three words: they are tried for difference, not for secrecy.
            let word = record.key ^ record.value.cast_unsigned().rotate_left(20);
            let word = word ^ record.time.0.cast_unsigned().rotate_left(40);
            (print ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29)
        });
        Buffer(Arc::new(Parcel { records, mark, print, born }))
    }

    /// For the digest of the run: the records, and the mark with its kind in the lowest bits.
    pub(super) fn digest(&self) -> u64 {
        let mark = match self.mark {
            None => 0,
            Some(Mark::Watermark(time)) => time.0.cast_unsigned() << 3 | 1,
            Some(Mark::Barrier(barrier)) => barrier.checkpoint << 3 | 2,
            Some(Mark::Resume(checkpoint)) => checkpoint.unwrap_or(0) << 3 | 3,
            Some(Mark::Commit(checkpoint)) => checkpoint << 3 | 4,
            Some(Mark::End(lost)) => lost.cast_unsigned() << 3 | 5,
            Some(Mark::Idle) => 6,
        };
        mix(self.print, mark)
    }

    /// What is left of it in a snapshot: barriers are of their own time, and so is what sinks tell.
    pub(super) fn without_barrier(&self) -> Option<Buffer> {
        match self.mark {
            Some(Mark::Barrier(_) | Mark::Resume(_) | Mark::Commit(_)) => {
                let records = self.records.clone();
                (!records.is_empty()).then(|| Buffer::new(records, None, self.born))
            }
            _ => Some(self.clone()),
        }
    }

    /// Bytes on the wire: 24 for a record, 16 for a mark, 24 before them.
    pub(super) fn size(&self) -> u32 {
        let records = u32::try_from(self.records.len()).unwrap_or(u32::MAX);
        records.saturating_mul(24).saturating_add(40)
    }
}

impl Deref for Buffer {
    type Target = Parcel;
    fn deref(&self) -> &Parcel {
        &self.0
    }
}

/// The first records only: a trace has no use for a thousand.
impl std::fmt::Debug for Buffer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for record in self.records.iter().take(3) {
            write!(f, "{}:{} ", record.key, record.value)?;
        }
        if self.records.len() > 3 {
            write!(f, ".. {} records ", self.records.len())?;
        }
        match self.mark {
            Some(mark) => write!(f, "| {mark:?}"),
            None => f.write_str("|"),
        }
    }
}

/// What has gone through one end of a channel: how many records, and a digest of them in their order. Where two
/// ends agree nothing was lost, doubled or overtaken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Books {
    /// How many records.
    pub records: u64,
    /// Their digest.
    pub print: u64,
}

impl Books {
    /// Enters a buffer.
    pub(super) fn enter(&mut self, buffer: &Buffer) {
        if !buffer.records.is_empty() {
            self.records += buffer.records.len() as u64;
            self.print = mix(self.print, buffer.print);
        }
    }

    /// The same with these buffers behind it.
    pub(super) fn with<'a>(mut self, buffers: impl IntoIterator<Item = &'a Buffer>) -> Books {
        buffers.into_iter().for_each(|buffer| self.enter(buffer));
        self
    }
}

/// A digest of any value by its derived `Hash`: equal for equal values, and worth something within a run only.
pub(super) fn print_of(value: &impl Hash) -> u64 {
    struct Print(u64);
    impl Hasher for Print {
        fn write(&mut self, bytes: &[u8]) {
            for bytes in bytes.chunks(8) {
                let mut word = [0; 8];
                word[..bytes.len()].copy_from_slice(bytes);
                self.write_u64(u64::from_le_bytes(word));
            }
        }
        fn write_u64(&mut self, word: u64) {
            self.0 = mix(self.0, word);
        }
        fn finish(&self) -> u64 {
            self.0
        }
    }
    let mut print = Print(0);
    value.hash(&mut print);
    print.finish()
}
