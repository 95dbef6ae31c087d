//! Channels: what one task hands on to another, in order, once, and never more than fits.
//!
//! A receiver has room for a number of buffers (*credits*), and the sender for some more. A sender whose buffers
//! are full waits, and so does whoever sends to it: backpressure. Messages are numbered, because networks lose,
//! duplicate and reorder them. What is not acknowledged in time is sent again, as TCP would.

use std::collections::VecDeque;

use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::buffers::{Capacity, Usage};
use super::record::{Barrier, Books, Born, Buffer, Mark, Record};
use super::retry::Retry;

/// The sender's end.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Outgoing {
    /// Records that wait for company, and since when they are under way.
    open: Vec<Record>,
    born: Born,
    /// The same of what the task is working on.
    pub(super) cause: Born,
    /// Buffers that are not acknowledged, with the number of the first.
    kept: VecDeque<Buffer>,
    first: u64,
    /// The first that was not sent yet.
    next: u64,
    /// The receiver's credit limit is this far ahead of what it has consumed.
    credits: u64,
    usage: Usage,
    /// How many records `open` may have, and whether they continue the last network buffer.
    fits: usize,
    continues: bool,
    /// A barrier that overtook: it needs no credit.
    urgent: Option<u64>,
    /// Since when the receiver owes an answer: it begins anew with every answer that brings news (RFC 6298).
    retry: Retry,
    /// Everything before this may be lost: it was on its way when nobody answered in time.
    doubtful: u64,
    /// Whether the first buffer is to be sent again at once: the one before it had been lost.
    is_due: bool,
    /// What was sent, for checkpoint accounting.
    pub(super) sent: Books,
}

impl Outgoing {
    pub(super) fn new(capacity: Capacity, credits: u64, sent: Books) -> Outgoing {
        Outgoing { usage: Usage::new(capacity), credits, sent, ..Outgoing::default() }
    }

    /// The network buffers that the sender holds.
    pub(super) fn held(&self) -> usize {
        self.usage.held() + usize::from(self.is_open() && !self.continues)
    }

    /// Whether the sender can begin another buffer for this channel.
    pub(super) fn has_room(&self) -> bool {
        self.held() < self.usage.capacity.sender
    }

    /// How many records may follow before the sender must check for room again. `spare` buffers are
    /// left in its pool.
    pub(super) fn burst(&self, spare: usize) -> usize {
        let Capacity { records, sender, .. } = self.usage.capacity;
        let space = match self.is_open() {
            true => self.fits - self.open.len(),
            false => self.usage.space(self.next).unwrap_or(0),
        };
        match spare.min(sender.saturating_sub(self.held())) {
            0 | 1 => space + 1,
            free => (free - 1).saturating_mul(records),
        }
    }

    /// Whether the receiver has everything.
    pub(super) fn is_flushed(&self) -> bool {
        self.first == self.end() && self.open.is_empty()
    }

    /// Whether the receiver has everything before a buffer.
    pub(super) fn is_heard(&self, upto: u64) -> bool {
        upto <= self.first
    }

    /// The number of the next buffer.
    pub(super) fn end(&self) -> u64 {
        self.first + self.kept.len() as u64
    }

    /// Adds a record; a full buffer is closed.
    #[inline]
    pub(super) fn push(&mut self, record: Record) {
        self.enter();
        self.open.push(record);
        if self.open.len() >= self.fits {
            self.close(None);
        }
    }

    /// A record follows that came of what the task is working on.
    #[inline]
    fn enter(&mut self) {
        if self.is_open() {
            self.born = self.born.with(self.cause);
        } else {
            let space = self.usage.space(self.next).filter(|space| *space > 0);
            (self.born, self.continues) = (self.cause, space.is_some());
            self.fits = space.unwrap_or(self.usage.capacity.records);
        }
    }

    /// Adds records.
    pub(super) fn extend(&mut self, mut records: &[Record]) {
        while !records.is_empty() {
            self.enter();
            let (now, later) = records.split_at(records.len().min(self.fits - self.open.len()));
            self.open.extend_from_slice(now);
            records = later;
            if self.open.len() >= self.fits {
                self.close(None);
            }
        }
    }

    /// Whether records wait for company.
    pub(super) fn is_open(&self) -> bool {
        !self.open.is_empty()
    }

    /// Closes the buffer, with a mark behind it.
    pub(super) fn close(&mut self, mark: Option<Mark>) {
        if !self.open.is_empty() || mark.is_some() {
            let born = if self.open.is_empty() { self.cause } else { self.born };
            let records = std::mem::take(&mut self.open);
            self.enqueue(Buffer::new(records, mark, born));
        }
    }

    /// Closes the buffer if it can leave. Behind others that wait for credit, it keeps filling.
    pub(super) fn flush(&mut self) {
        if self.next == self.end() {
            self.close(None);
        }
    }

    fn enqueue(&mut self, buffer: Buffer) {
        self.usage.add(self.end(), &buffer, self.next);
        self.kept.push_back(buffer);
    }

    /// Puts back what was on its way when a snapshot was taken.
    pub(super) fn restore(&mut self, unsent: &[Buffer]) {
        unsent.iter().for_each(|buffer| self.enqueue(buffer.clone()));
    }

    /// Puts a barrier before everything that was not sent yet, and gives that back: it belongs to the snapshot.
    /// The number is that of the buffer behind the barrier.
    pub(super) fn overtake(&mut self, barrier: Barrier) -> (Vec<Buffer>, u64) {
        self.close(None);
        let place = self.place(self.next);
        let unsent = self.kept.range(place..).filter_map(Buffer::without_barrier).collect();
        let barrier = Buffer::new(Vec::new(), Some(Mark::Barrier(barrier)), self.cause);
        self.kept.insert(place, barrier);
        self.usage.shift(self.next);
        self.urgent = Some(self.next);
        (unsent, self.next + 1)
    }

    /// What will have been sent when everything is.
    pub(super) fn fed(&self) -> Books {
        self.sent.with(self.kept.range(self.place(self.next)..))
    }

    /// The next buffer for which there is credit, and its number.
    pub(super) fn send(&mut self, now: LocalTime) -> Option<(u64, Buffer)> {
        if std::mem::take(&mut self.is_due) {
            self.retry = Retry::sent(now);
            return Some((self.first, self.kept[0].clone()));
        }
        let may = self.usage.has_credit(self.next) || self.urgent == Some(self.next);
        (may && self.next < self.end()).then(|| self.advance(now))
    }

    fn advance(&mut self, now: LocalTime) -> (u64, Buffer) {
        let (number, buffer) = (self.next, self.kept[self.place(self.next)].clone());
        if self.first == self.next {
            self.retry = Retry::sent(now);
        }
        self.next += 1;
        self.sent.enter(&buffer);
        (number, buffer)
    }

    fn place(&self, number: u64) -> usize {
        usize::try_from(number - self.first).expect("it is in memory")
    }

    /// The receiver has everything before `heard`, and room for everything before `limit`.
    pub(super) fn acknowledge(&mut self, now: LocalTime, heard: u64, limit: u64) {
        assert!(heard <= self.next, "{heard} acknowledged, but only {} sent", self.next);
        if self.first < heard || self.first == self.next {
            // As TCP does after a timeout (RFC 6582): whoever has heard what was sent again, and nothing of what
            // came after it, lacks that as well.
            self.is_due = self.first < heard && heard < self.doubtful;
            self.retry = Retry::sent(now);
        }
        while self.first < heard {
            self.kept.pop_front();
            self.first += 1;
        }
        self.usage.free(limit.saturating_sub(self.credits));
    }

    /// What to send after a timeout, which doubles from `first` to `most`: the oldest unacknowledged
    /// message, or an empty duplicate that asks for credit that may be lost (TCP's window probe).
    pub(super) fn again(
        &mut self,
        now: LocalTime,
        first: Span,
        most: Span,
    ) -> Option<(u64, Buffer)> {
        let is_waiting = self.first < self.end() || self.usage.held() > 0;
        if self.next == 0 || !is_waiting || !self.retry.fires(now, first, most) {
            return None;
        }
        if self.first == self.next {
            return Some((self.first - 1, Buffer::new(Vec::new(), None, Born::default())));
        }
        self.doubtful = self.next;
        Some((self.first, self.kept[0].clone()))
    }
}

/// The receiver's end.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Incoming {
    /// What was on its way when the snapshot was taken that the task continues with.
    restored: VecDeque<Buffer>,
    /// Buffers that came before others that are still missing.
    early: SortedMap<u64, Buffer>,
    /// The first that is missing.
    next: u64,
    waiting: VecDeque<Buffer>,
    /// How many of those that wait end a batch.
    batches: u32,
    /// Whether a barrier holds it back.
    pub(super) is_blocked: bool,
    /// What was worked off, for checkpoint accounting.
    pub(super) heard: Books,
    /// What the sender was told last.
    told: Option<(u64, u64)>,
}

fn ends_batch(buffer: &Buffer) -> bool {
    matches!(buffer.mark, Some(Mark::Barrier(_) | Mark::End(_)))
}

impl Incoming {
    pub(super) fn new(heard: Books, restored: Vec<Buffer>) -> Incoming {
        Incoming { heard, restored: restored.into(), ..Incoming::default() }
    }

    /// A buffer came; those whose turn it is now are shown, in order.
    pub(super) fn take(&mut self, number: u64, buffer: Buffer, mut show: impl FnMut(&Buffer)) {
        if number < self.next {
            self.told = None; // the sender has not heard that it came
            return;
        }
        let mut buffer = match number == self.next {
            true => Some(buffer),
            false => {
                self.early.insert(number, buffer);
                None
            }
        };
        while let Some(next) = buffer {
            self.next += 1;
            self.batches += u32::from(ends_batch(&next));
            show(&next);
            self.waiting.push_back(next);
            buffer = self.early.remove(&self.next);
        }
    }

    /// What the sender is to be told: everything before the first number has come, and there is room for
    /// everything before the second.
    pub(super) fn credit(&self, credits: u64) -> (u64, u64) {
        // Barriers that overtook take a place without credit.
        (self.next, (self.next + credits).saturating_sub(self.waiting.len() as u64))
    }

    /// The same, if the sender does not know it.
    pub(super) fn news(&mut self, credits: u64) -> Option<(u64, u64)> {
        let credit = Some(self.credit(credits)).filter(|credit| self.told != Some(*credit));
        self.told = credit.or(self.told);
        credit
    }

    /// Whether there is something to work on.
    pub(super) fn is_ready(&self) -> bool {
        !(self.is_blocked || self.waiting.is_empty() && self.restored.is_empty())
    }

    /// Whether a whole batch is there.
    pub(super) fn has_batch(&self) -> bool {
        self.batches > 0
    }

    /// The next buffer.
    pub(super) fn pop(&mut self) -> Option<Buffer> {
        if let Some(buffer) = self.restored.pop_front() {
            return Some(buffer);
        }
        let buffer = self.waiting.pop_front()?;
        self.batches -= u32::from(ends_batch(&buffer));
        Some(buffer)
    }

    /// What is on its way here and stands before a barrier, if that has come.
    pub(super) fn before(&self, checkpoint: u64) -> Vec<Buffer> {
        let is_other = |buffer: &&Buffer| !matches!(buffer.mark, Some(Mark::Barrier(barrier)) if barrier.checkpoint == checkpoint);
        let waiting = self.restored.iter().chain(&self.waiting).take_while(is_other);
        waiting.filter_map(Buffer::without_barrier).collect()
    }

    /// How many buffers wait.
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::windowing::EventTime;

    fn sender(records: usize, credits: u64) -> Outgoing {
        let capacity = Capacity { records, sender: 2, receiver: credits.try_into().unwrap() };
        Outgoing::new(capacity, credits, Books::default())
    }

    #[test]
    fn a_timeout_sends_no_records_without_credit() {
        let (mut sender, mut receiver) = (sender(1, 1), Incoming::default());
        (0..3).for_each(|key| sender.push(Record { key, value: 1, time: EventTime(0) }));
        let mut next = sender.send(LocalTime(0));
        for now in (1..50).map(LocalTime) {
            let (number, buffer) = next.expect("the sender keeps probing");
            receiver.take(number, buffer, |_| {});
            let (heard, limit) = receiver.news(1).expect("a probe is answered");
            sender.acknowledge(now, heard, limit);
            next = sender.send(now).or(sender.again(now, Span::ZERO, Span::ZERO));
        }
        assert_eq!((receiver.len(), sender.held()), (1, 2));
    }

    #[test]
    fn flushes_and_watermarks_share_a_buffer_while_it_waits_for_credit() {
        let mut sender = sender(10, 1);
        for key in 0..11 {
            sender.push(Record { key, value: 1, time: EventTime(0) });
            sender.close(Some(Mark::Watermark(EventTime(0))));
            while sender.send(LocalTime(0)).is_some() {}
        }
        assert_eq!((sender.sent.records, sender.held()), (1, 1));
        sender.push(Record { key: 11, value: 1, time: EventTime(0) });
        assert!(!sender.has_room());
    }

    #[test]
    fn buffers_arrive_once_and_in_order_and_never_more_than_fit() {
        let record = |key| Record { key, value: 1, time: EventTime(0) };
        let (mut sender, mut receiver) = (sender(2, 2), Incoming::default());
        (0..8).for_each(|key| sender.push(record(key)));
        let now = LocalTime(0);
        let first = sender.send(now).unwrap();
        let second = sender.send(now).unwrap();
        assert!(sender.send(now).is_none() && !sender.has_room(), "two credits, two buffers");
        receiver.take(second.0, second.1.clone(), |_| {});
        assert!(!receiver.is_ready(), "the first is missing");
        assert_eq!(receiver.credit(2), (0, 2));
        let (again, _) = sender.again(now, Span::ZERO, Span::ZERO).unwrap();
        assert_eq!(again, 0);
        receiver.take(first.0, first.1, |_| {});
        receiver.take(second.0, second.1, |_| {});
        assert_eq!((receiver.len(), receiver.credit(2)), (2, (2, 2)));
        assert_eq!(receiver.pop().unwrap().records[0].key, 0);
        let (heard, limit) = receiver.credit(2);
        sender.acknowledge(now, heard, limit);
        assert_eq!(sender.send(now).unwrap().0, 2);
        assert!(sender.send(now).is_none());
    }

    /// A receiver that has lost ten buffers gets them as fast as it answers, and not one with every timeout.
    #[test]
    fn what_was_lost_follows_at_once() {
        let record = |key| Record { key, value: 1, time: EventTime(0) };
        let (mut sender, now) = (sender(1, 20), LocalTime(0));
        (0..10).for_each(|key| sender.push(record(key)));
        while sender.send(now).is_some() {}
        let mut receiver = Incoming::default();
        let mut next = sender.again(now, Span::ZERO, Span::ZERO);
        for number in 0..10 {
            let (heard, buffer) = next.expect("there is more");
            assert_eq!(heard, number);
            receiver.take(heard, buffer, |_| {});
            let (heard, limit) = receiver.credit(20);
            sender.acknowledge(now, heard, limit);
            next = sender.send(now);
        }
        assert!(next.is_none() && sender.is_flushed());
    }

    /// Whoever goes on sending does not forget what was lost before.
    #[test]
    fn what_was_lost_is_sent_again_though_more_follows() {
        let record = |key| Record { key, value: 1, time: EventTime(0) };
        let mut sender = sender(1, 20);
        for at in 0..10 {
            sender.push(record(at));
            assert_eq!(sender.send(LocalTime(at)).map(|(number, _)| number), Some(at));
        }
        let again = sender.again(LocalTime(9), Span(4), Span(4)).map(|(number, _)| number);
        assert_eq!(again, Some(0));
    }

    #[test]
    fn a_barrier_that_overtakes_needs_no_credit() {
        let record = |key| Record { key, value: 1, time: EventTime(0) };
        let (mut sender, now) = (sender(1, 1), LocalTime(0));
        (0..3).for_each(|key| sender.push(record(key)));
        assert_eq!(sender.send(now).unwrap().0, 0);
        let barrier = Barrier { checkpoint: 7, is_savepoint: false, latest: EventTime(0) };
        let fed = sender.fed();
        let (unsent, _) = sender.overtake(barrier);
        assert_eq!(unsent.iter().map(|one| one.records[0].key).collect::<Vec<_>>(), [1, 2]);
        assert_eq!(sender.sent.with(&unsent), fed, "nothing is lost between the two");
        let (number, first) = sender.send(now).unwrap();
        assert_eq!((number, first.mark), (1, Some(Mark::Barrier(barrier))));
        assert!(sender.send(now).is_none(), "records need credit all the same");
        let mut receiver = Incoming::default();
        receiver.take(1, first, |_| panic!("the first is missing"));
        assert!(!receiver.is_ready());
    }
}
