//! Two operators that wait until the stream is complete, and so give the same results in whatever order records
//! come: a join with a table as it was when a record happened, and sums that a timer ends.

use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::Span;

use super::record::{Record, print_of};
use crate::windowing::EventTime;

/// What keys are worth, and since when: Flink's *temporal* table.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Table {
    worth: SortedMap<(u64, EventTime), i64>,
    /// Records whose time is not complete, with how many are equal.
    waiting: SortedMap<(EventTime, u64, i64), u32>,
    pub(super) watermark: EventTime,
    /// Whether something came when its time was thought to be complete.
    pub(super) is_late: bool,
}

impl Default for Table {
    fn default() -> Table {
        let (worth, waiting) = (SortedMap::new(), SortedMap::new());
        Table { worth, waiting, watermark: EventTime::MIN, is_late: false }
    }
}

impl Table {
    /// Takes records of the stream (port 0) or changes of the table (port 1). Of two changes at one moment the
    /// greater counts.
    pub(super) fn take(&mut self, port: usize, records: &[Record]) {
        for Record { key, value, time } in records {
            self.is_late |= *time < self.watermark;
            if port == 0 {
                *self.waiting.entry((*time, *key, *value)).or_default() += 1;
                continue;
            }
            let worth = self.worth.entry((*key, *time)).or_insert(*value);
            *worth = (*worth).max(*value);
            // Nobody asks any more for what was before the last change that all records have passed.
            let mut passed = self.worth.range((*key, EventTime::MIN)..=(*key, self.watermark));
            passed.next_back();
            let old: Vec<(u64, EventTime)> = passed.map(|(change, _)| *change).collect();
            for change in old {
                self.worth.remove(&change);
            }
        }
    }

    /// Joins the records from before the watermark.
    pub(super) fn pass(&mut self, watermark: EventTime, out: &mut Vec<Record>) {
        self.watermark = self.watermark.max(watermark);
        while let Some(first) = self.waiting.first_entry() {
            let (time, key, value) = *first.key();
            if time >= watermark {
                break;
            }
            let times = first.remove();
            let mut worth = self.worth.range((key, EventTime::MIN)..=(key, time));
            if let Some((_, worth)) = worth.next_back() {
                let joined = Record { key, value: value.wrapping_mul(*worth), time };
                out.extend((0..times).map(|_| joined));
            }
        }
    }

    pub(super) fn len(&self) -> usize {
        self.worth.len() + self.waiting.len()
    }

    pub(super) fn print(&self) -> u64 {
        let worth = self.worth.iter().map(|piece| print_of(&piece));
        worth.chain(self.waiting.iter().map(|piece| print_of(&piece))).fold(0, u64::wrapping_add)
    }

    pub(super) fn absorb(&mut self, other: Table) {
        self.is_late |= other.is_late;
        self.worth.extend(other.worth);
        self.waiting.extend(other.waiting);
        self.watermark = self.watermark.min(other.watermark);
    }

    pub(super) fn retain(&mut self, has_key: impl Fn(u64) -> bool) {
        self.worth.retain(|(key, _), _| has_key(*key));
        self.waiting.retain(|(_, key, _), _| has_key(*key));
    }
}

/// Sums by key, each with a timer that rings when nothing has come for a while. Records are taken in the order
/// in which they happened, once that is known.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Silences {
    waiting: SortedMap<(EventTime, u64), i64>,
    /// By key: the sum, and the last record.
    sums: SortedMap<u64, (i64, EventTime)>,
    timers: SortedSet<(EventTime, u64)>,
    pub(super) watermark: EventTime,
    /// The worth of what was too late.
    pub(super) lost: i64,
}

impl Default for Silences {
    fn default() -> Silences {
        let (waiting, sums) = (SortedMap::new(), SortedMap::new());
        Silences { waiting, sums, timers: SortedSet::new(), watermark: EventTime::MIN, lost: 0 }
    }
}

impl Silences {
    /// Takes records, but none from before the watermark: whoever rang by then has told his sum.
    pub(super) fn take(&mut self, records: &[Record], late: &mut Vec<Record>) {
        for record in records {
            let Record { key, value, time } = record;
            if *time < self.watermark {
                self.lost = self.lost.saturating_add(*value);
                late.push(*record);
                continue;
            }
            let waiting = self.waiting.entry((*time, *key)).or_default();
            *waiting = waiting.wrapping_add(*value);
        }
    }

    /// Goes through what happened before the watermark: a record at the very moment of a timer comes first.
    pub(super) fn pass(&mut self, gap: Span, watermark: EventTime, out: &mut Vec<Record>) {
        self.watermark = self.watermark.max(watermark);
        loop {
            let record = self.waiting.first_key_value().map(|((time, _), _)| *time);
            let timer = self.timers.first().map(|(time, _)| *time);
            let next = record.into_iter().chain(timer).min();
            let Some(next) = next.filter(|next| *next < watermark) else { break };
            if record == Some(next) {
                let ((time, key), value) = self.waiting.pop_first().expect("it is there");
                let (sum, last) = self.sums.entry(key).or_insert((0, time));
                self.timers.remove(&(last.plus(gap), key));
                (*sum, *last) = (sum.wrapping_add(value), time);
                self.timers.insert((time.plus(gap), key));
            } else {
                let (time, key) = self.timers.pop_first().expect("it is there");
                if let Some((value, _)) = self.sums.remove(&key) {
                    out.push(Record { key, value, time });
                }
            }
        }
    }

    /// Forgets the timers, which is a mistake.
    pub(super) fn forget_timers(&mut self) {
        self.timers.clear();
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.len() + self.sums.len() + self.timers.len()
    }

    pub(super) fn print(&self) -> u64 {
        let waiting = self.waiting.iter().map(|piece| print_of(&piece));
        let sums = self.sums.iter().map(|piece| print_of(&piece));
        let timers = self.timers.iter().map(print_of);
        waiting.chain(sums).chain(timers).fold(0, u64::wrapping_add)
    }

    pub(super) fn absorb(&mut self, other: Silences) {
        self.waiting.extend(other.waiting);
        self.sums.extend(other.sums);
        self.timers.extend(other.timers);
        self.lost = self.lost.saturating_add(other.lost);
        self.watermark = self.watermark.min(other.watermark);
    }

    pub(super) fn retain(&mut self, has_key: impl Fn(u64) -> bool) {
        self.waiting.retain(|(_, key), _| has_key(*key));
        self.sums.retain(|key, _| has_key(*key));
        self.timers.retain(|(_, key)| has_key(*key));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(key: u64, value: i64, time: i64) -> Record {
        Record { key, value, time: EventTime(time) }
    }

    #[test]
    fn a_record_is_worth_what_its_key_was_worth_when_it_happened() {
        let (mut table, mut out) = (Table::default(), Vec::new());
        table.take(0, &[record(1, 1, 150), record(1, 1, 50), record(2, 1, 60), record(1, 1, 250)]);
        table.take(1, &[record(1, 7, 200), record(1, 5, 100), record(2, 3, 60)]);
        table.pass(EventTime(200), &mut out);
        assert_eq!(
            out,
            [record(2, 3, 60), record(1, 5, 150)],
            "before 100 key 1 was worth nothing"
        );
        table.take(1, &[record(1, 9, 240)]);
        assert_eq!(table.len(), 1 + 3, "what was before 200 nobody asks for any more");
        table.pass(EventTime::MAX, &mut out);
        assert_eq!(out[2..], [record(1, 9, 250)]);
    }

    #[test]
    fn timers_ring_when_nothing_has_come_for_a_while() {
        let (mut silences, mut out) = (Silences::default(), Vec::new());
        let gap = Span::millis(10);
        let mut late = Vec::new();
        let records = [record(1, 1, 18), record(1, 1, 0), record(2, 1, 5), record(1, 1, 10)];
        silences.take(&records, &mut late);
        silences.pass(gap, EventTime(16), &mut out);
        assert_eq!(out, [record(2, 1, 15)], "a record at 10 keeps the timer of 10 from ringing");
        silences.take(&[record(1, 7, 15)], &mut late);
        assert_eq!((late.len(), silences.lost), (1, 7), "16 has passed");
        silences.pass(gap, EventTime::MAX, &mut out);
        assert_eq!(out[1..], [record(1, 3, 28)]);
        assert_eq!(silences.len(), 0);
    }
}
