//! Reliable FIFO channels between tasks, with credit-based flow control.
//!
//! The receiver grants one *credit* for each free buffer, and the sender transmits only while it
//! has credit. When the sender's own buffers fill up too, it stops processing its input, so
//! backpressure spreads upstream. The simulated network can lose, duplicate and reorder messages,
//! so buffers carry sequence numbers and are retransmitted until acknowledged, as in TCP.

use std::collections::VecDeque;

use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::buffers::{Capacity, Usage};
use super::record::{Barrier, Buffer, ChannelCounters, IngestTimes, Mark, Record};
use super::retry::Retry;

/// The sending end of a channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Outgoing {
    /// The records of the buffer that is being filled. `ingested` is the range of their ingest
    /// times.
    open: Vec<Record>,
    ingested: IngestTimes,
    /// The ingest times of the input that the task is processing. New output records inherit them.
    pub(super) input_ingested: IngestTimes,
    /// Closed buffers that are unsent or unacknowledged. The first has the sequence number `first`.
    queue: VecDeque<Buffer>,
    first: u64,
    /// The sequence number of the first unsent buffer.
    next_unsent: u64,
    /// The receiver's window size, in buffers. Subtracting it from the limit in a credit message
    /// gives the number of buffers that the receiver has consumed.
    credits: u64,
    usage: Usage,
    /// The maximum length of `open`. If `continues` is set, `open` fills the rest of the newest
    /// network buffer instead of starting a new one.
    fits: usize,
    continues: bool,
    /// The sequence number of the latest unaligned barrier, which is sent without credit.
    unaligned_barrier: Option<u64>,
    /// The retransmission timer. It restarts whenever new data is acknowledged (RFC 6298).
    retry: Retry,
    /// The value of `next_unsent` at the last timeout. Any unacknowledged buffer below it may be lost.
    recovery_end: u64,
    /// Whether to retransmit the oldest unacknowledged buffer without waiting for a timeout.
    must_retransmit: bool,
    /// The count and digest of the records sent so far, which snapshots include.
    pub(super) sent: ChannelCounters,
}

impl Outgoing {
    pub(super) fn new(capacity: Capacity, credits: u64, sent: ChannelCounters) -> Outgoing {
        Outgoing { usage: Usage::new(capacity), credits, sent, ..Outgoing::default() }
    }

    /// Returns the number of network buffers in use at the sender.
    pub(super) fn held(&self) -> usize {
        self.usage.held() + usize::from(self.is_open() && !self.continues)
    }

    /// Whether the sender can start another buffer for this channel.
    pub(super) fn has_room(&self) -> bool {
        self.held() < self.usage.capacity.sender
    }

    /// Returns how many records the task may emit before it must check for backpressure again.
    /// `spare` is the number of free buffers in this channel's pool.
    pub(super) fn burst(&self, spare: usize) -> usize {
        let Capacity { records, sender, .. } = self.usage.capacity;
        let space = if self.is_open() {
            self.fits - self.open.len()
        } else {
            self.usage.space(self.next_unsent).unwrap_or(0)
        };
        match spare.min(sender.saturating_sub(self.held())) {
            0 | 1 => space + 1,
            free => (free - 1).saturating_mul(records),
        }
    }

    /// Whether the receiver has acknowledged everything written to the channel.
    pub(super) fn is_flushed(&self) -> bool {
        self.first == self.next_number() && self.open.is_empty()
    }

    /// Whether the receiver has acknowledged all buffers numbered below `upto`.
    pub(super) fn is_acknowledged(&self, upto: u64) -> bool {
        upto <= self.first
    }

    /// Returns the sequence number that the next closed buffer will get.
    pub(super) fn next_number(&self) -> u64 {
        self.first + self.queue.len() as u64
    }

    /// Appends a record to the open buffer, and closes the buffer if it is full.
    #[inline]
    pub(super) fn push(&mut self, record: Record) {
        self.prepare_open();
        self.open.push(record);
        if self.open.len() >= self.fits {
            self.close(None);
        }
    }

    /// Prepares the open buffer for more records, starting a new one if necessary, and updates its
    /// ingest times.
    #[inline]
    fn prepare_open(&mut self) {
        if self.is_open() {
            self.ingested = self.ingested.with(self.input_ingested);
        } else {
            let space = self.usage.space(self.next_unsent).filter(|space| *space > 0);
            (self.ingested, self.continues) = (self.input_ingested, space.is_some());
            self.fits = space.unwrap_or(self.usage.capacity.records);
        }
    }

    /// Appends records, closing each buffer as it fills up.
    pub(super) fn extend(&mut self, mut records: &[Record]) {
        while !records.is_empty() {
            self.prepare_open();
            let (now, later) = records.split_at(records.len().min(self.fits - self.open.len()));
            self.open.extend_from_slice(now);
            records = later;
            if self.open.len() >= self.fits {
                self.close(None);
            }
        }
    }

    /// Whether a partly filled buffer is waiting for more records.
    pub(super) fn is_open(&self) -> bool {
        !self.open.is_empty()
    }

    /// Closes the open buffer and queues it for sending. A `mark` is placed after its records.
    pub(super) fn close(&mut self, mark: Option<Mark>) {
        if !self.open.is_empty() || mark.is_some() {
            let ingested = if self.open.is_empty() { self.input_ingested } else { self.ingested };
            let records = std::mem::take(&mut self.open);
            self.enqueue(Buffer::new(records, mark, ingested));
        }
    }

    /// Closes the open buffer, unless earlier buffers are still waiting for credit. In that case
    /// the open buffer could not be sent yet, so it stays open for more records.
    pub(super) fn flush(&mut self) {
        if self.next_unsent == self.next_number() {
            self.close(None);
        }
    }

    fn enqueue(&mut self, buffer: Buffer) {
        self.usage.add(self.next_number(), &buffer, self.next_unsent);
        self.queue.push_back(buffer);
    }

    /// Queues the in-flight buffers saved in an unaligned snapshot.
    pub(super) fn restore(&mut self, unsent: &[Buffer]) {
        for buffer in unsent {
            self.enqueue(buffer.clone());
        }
    }

    /// Inserts an unaligned barrier ahead of all unsent buffers. Returns the overtaken buffers,
    /// which belong in the snapshot, and the barrier's sequence number plus one.
    pub(super) fn overtake(&mut self, barrier: Barrier) -> (Vec<Buffer>, u64) {
        self.close(None);
        let index = self.index(self.next_unsent);
        let unsent = self.queue.range(index..).filter_map(Buffer::without_barrier).collect();
        let barrier = Buffer::new(Vec::new(), Some(Mark::Barrier(barrier)), self.input_ingested);
        self.queue.insert(index, barrier);
        self.usage.shift(self.next_unsent);
        self.unaligned_barrier = Some(self.next_unsent);
        (unsent, self.next_unsent + 1)
    }

    /// Returns the count and digest of the records in all closed buffers, whether sent or not.
    pub(super) fn written(&self) -> ChannelCounters {
        self.sent.with(self.queue.range(self.index(self.next_unsent)..))
    }

    /// Returns the next buffer to transmit and its sequence number, if flow control allows one.
    pub(super) fn send(&mut self, now: LocalTime) -> Option<(u64, Buffer)> {
        if std::mem::take(&mut self.must_retransmit) {
            self.retry = Retry::sent(now);
            return Some((self.first, self.queue[0].clone()));
        }
        let may = self.usage.has_credit(self.next_unsent)
            || self.unaligned_barrier == Some(self.next_unsent);
        (may && self.next_unsent < self.next_number()).then(|| self.advance(now))
    }

    fn advance(&mut self, now: LocalTime) -> (u64, Buffer) {
        let (number, buffer) = (self.next_unsent, self.queue[self.index(self.next_unsent)].clone());
        if self.first == self.next_unsent {
            self.retry = Retry::sent(now);
        }
        self.next_unsent += 1;
        self.sent.add(&buffer);
        (number, buffer)
    }

    fn index(&self, number: u64) -> usize {
        usize::try_from(number - self.first).expect("the queue index fits in a usize")
    }

    /// Handles a credit message: the receiver has all buffers numbered below `received`, and has
    /// space for those below `limit`.
    pub(super) fn acknowledge(&mut self, now: LocalTime, received: u64, limit: u64) {
        assert!(
            received <= self.next_unsent,
            "{received} acknowledged, but only {} sent",
            self.next_unsent
        );
        if self.first < received || self.first == self.next_unsent {
            // After a timeout, an acknowledgement that covers only part of the outstanding data
            // means that the next buffer was lost too (a partial acknowledgement, RFC 6582).
            self.must_retransmit = self.first < received && received < self.recovery_end;
            self.retry = Retry::sent(now);
        }
        while self.first < received {
            self.queue.pop_front();
            self.first += 1;
        }
        self.usage.free(limit.saturating_sub(self.credits));
    }

    /// Returns a buffer to send if the retransmission timeout has expired. The timeout doubles from
    /// `first` up to `max`.
    ///
    /// This is the oldest unacknowledged buffer or, if the sender only lacks credit, an empty
    /// duplicate that makes the receiver repeat its credit (TCP's window probe).
    pub(super) fn on_timeout(
        &mut self,
        now: LocalTime,
        first: Span,
        max: Span,
    ) -> Option<(u64, Buffer)> {
        let is_waiting = self.first < self.next_number() || self.usage.held() > 0;
        if self.next_unsent == 0 || !is_waiting || !self.retry.fires(now, first, max) {
            return None;
        }
        if self.first == self.next_unsent {
            return Some((self.first - 1, Buffer::new(Vec::new(), None, IngestTimes::default())));
        }
        self.recovery_end = self.next_unsent;
        Some((self.first, self.queue[0].clone()))
    }
}

/// The receiving end of a channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Incoming {
    /// In-flight buffers restored from an unaligned snapshot. They are processed before new ones.
    restored: VecDeque<Buffer>,
    /// Buffers that arrived out of order, by sequence number.
    early: SortedMap<u64, Buffer>,
    /// The next sequence number expected.
    next: u64,
    waiting: VecDeque<Buffer>,
    /// The number of buffers in `waiting` that end a batch.
    batches: u32,
    /// Whether barrier alignment has blocked this input.
    pub(super) is_blocked: bool,
    /// The count and digest of the records processed so far, which snapshots include.
    pub(super) heard: ChannelCounters,
    /// The acknowledgement and credit limit last sent to the sender.
    told: Option<(u64, u64)>,
}

fn ends_batch(buffer: &Buffer) -> bool {
    matches!(buffer.mark, Some(Mark::Barrier(_) | Mark::End(_)))
}

impl Incoming {
    pub(super) fn new(heard: ChannelCounters, restored: Vec<Buffer>) -> Incoming {
        Incoming { heard, restored: restored.into(), ..Incoming::default() }
    }

    /// Accepts a buffer from the network. Calls `on_queued` for each buffer that this adds to the
    /// in-order queue.
    pub(super) fn receive(
        &mut self,
        number: u64,
        buffer: Buffer,
        mut on_queued: impl FnMut(&Buffer),
    ) {
        if number < self.next {
            self.told = None; // A duplicate: repeat the acknowledgement.
            return;
        }
        let mut buffer = if number == self.next {
            Some(buffer)
        } else {
            self.early.insert(number, buffer);
            None
        };
        while let Some(next) = buffer {
            self.next += 1;
            self.batches += u32::from(ends_batch(&next));
            on_queued(&next);
            self.waiting.push_back(next);
            buffer = self.early.remove(&self.next);
        }
    }

    /// Returns the contents of a credit message: the next sequence number expected, and the first
    /// one for which there is no space.
    pub(super) fn credit(&self, credits: u64) -> (u64, u64) {
        // Unaligned barriers need no credit, so the queue can be longer than `credits`.
        (self.next, (self.next + credits).saturating_sub(self.waiting.len() as u64))
    }

    /// Returns the contents of a credit message if they differ from the last one sent.
    pub(super) fn credit_update(&mut self, credits: u64) -> Option<(u64, u64)> {
        let credit = Some(self.credit(credits)).filter(|credit| self.told != Some(*credit));
        self.told = credit.or(self.told);
        credit
    }

    /// Whether this input is unblocked and has a buffer to process.
    pub(super) fn is_ready(&self) -> bool {
        !(self.is_blocked || self.waiting.is_empty() && self.restored.is_empty())
    }

    /// Whether a complete batch is queued.
    pub(super) fn has_batch(&self) -> bool {
        self.batches > 0
    }

    /// Removes and returns the next buffer to process.
    pub(super) fn pop(&mut self) -> Option<Buffer> {
        if let Some(buffer) = self.restored.pop_front() {
            return Some(buffer);
        }
        let buffer = self.waiting.pop_front()?;
        self.batches -= u32::from(ends_batch(&buffer));
        Some(buffer)
    }

    /// Returns the queued buffers that precede the barrier of `checkpoint`, or all of them if that
    /// barrier has not arrived.
    pub(super) fn queued_before(&self, checkpoint: u64) -> Vec<Buffer> {
        let is_other = |buffer: &&Buffer| !matches!(buffer.mark, Some(Mark::Barrier(barrier)) if barrier.checkpoint == checkpoint);
        let waiting = self.restored.iter().chain(&self.waiting).take_while(is_other);
        waiting.filter_map(Buffer::without_barrier).collect()
    }

    /// Returns the number of received buffers that are waiting to be processed.
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Returns the number of records in those buffers.
    pub(super) fn waiting_records(&self) -> usize {
        self.waiting.iter().map(|buffer| buffer.records.len()).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::windowing::EventTime;

    fn sender(records: usize, credits: u64) -> Outgoing {
        let capacity = Capacity { records, sender: 2, receiver: credits.try_into().unwrap() };
        Outgoing::new(capacity, credits, ChannelCounters::default())
    }

    #[test]
    fn a_timeout_sends_no_records_without_credit() {
        let (mut sender, mut receiver) = (sender(1, 1), Incoming::default());
        (0..3).for_each(|key| sender.push(Record { key, value: 1, time: EventTime(0) }));
        let mut next = sender.send(LocalTime(0));
        for now in (1..50).map(LocalTime) {
            let (number, buffer) = next.expect("the sender keeps probing");
            receiver.receive(number, buffer, |_| {});
            let (received, limit) = receiver.credit_update(1).expect("a probe is answered");
            sender.acknowledge(now, received, limit);
            next = sender.send(now).or(sender.on_timeout(now, Span::ZERO, Span::ZERO));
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
    fn buffers_arrive_once_in_order_and_within_credit() {
        let record = |key| Record { key, value: 1, time: EventTime(0) };
        let (mut sender, mut receiver) = (sender(2, 2), Incoming::default());
        (0..8).for_each(|key| sender.push(record(key)));
        let now = LocalTime(0);
        let first = sender.send(now).unwrap();
        let second = sender.send(now).unwrap();
        assert!(sender.send(now).is_none() && !sender.has_room(), "two credits, two buffers");
        receiver.receive(second.0, second.1.clone(), |_| {});
        assert!(!receiver.is_ready(), "buffer 0 is missing");
        assert_eq!(receiver.credit(2), (0, 2));
        let (again, _) = sender.on_timeout(now, Span::ZERO, Span::ZERO).unwrap();
        assert_eq!(again, 0);
        receiver.receive(first.0, first.1, |_| {});
        receiver.receive(second.0, second.1, |_| {});
        assert_eq!((receiver.len(), receiver.credit(2)), (2, (2, 2)));
        assert_eq!(receiver.pop().unwrap().records[0].key, 0);
        let (received, limit) = receiver.credit(2);
        sender.acknowledge(now, received, limit);
        assert_eq!(sender.send(now).unwrap().0, 2);
        assert!(sender.send(now).is_none());
    }

    /// After one timeout, ten lost buffers are retransmitted at one per round trip, not one per
    /// timeout.
    #[test]
    fn lost_buffers_are_retransmitted_without_further_timeouts() {
        let record = |key| Record { key, value: 1, time: EventTime(0) };
        let (mut sender, now) = (sender(1, 20), LocalTime(0));
        (0..10).for_each(|key| sender.push(record(key)));
        while sender.send(now).is_some() {}
        let mut receiver = Incoming::default();
        let mut next = sender.on_timeout(now, Span::ZERO, Span::ZERO);
        for number in 0..10 {
            let (received, buffer) = next.expect("the next buffer is retransmitted");
            assert_eq!(received, number);
            receiver.receive(received, buffer, |_| {});
            let (received, limit) = receiver.credit(20);
            sender.acknowledge(now, received, limit);
            next = sender.send(now);
        }
        assert!(next.is_none() && sender.is_flushed());
    }

    /// Sending new buffers does not restart the retransmission timer of an earlier one.
    #[test]
    fn new_buffers_do_not_delay_a_retransmission() {
        let record = |key| Record { key, value: 1, time: EventTime(0) };
        let mut sender = sender(1, 20);
        for at in 0..10 {
            sender.push(record(at));
            assert_eq!(sender.send(LocalTime(at)).map(|(number, _)| number), Some(at));
        }
        let again = sender.on_timeout(LocalTime(9), Span(4), Span(4)).map(|(number, _)| number);
        assert_eq!(again, Some(0));
    }

    #[test]
    fn an_unaligned_barrier_needs_no_credit() {
        let record = |key| Record { key, value: 1, time: EventTime(0) };
        let (mut sender, now) = (sender(1, 1), LocalTime(0));
        (0..3).for_each(|key| sender.push(record(key)));
        assert_eq!(sender.send(now).unwrap().0, 0);
        let barrier = Barrier { checkpoint: 7, is_savepoint: false, latest: EventTime(0) };
        let fed = sender.written();
        let (unsent, _) = sender.overtake(barrier);
        assert_eq!(unsent.iter().map(|one| one.records[0].key).collect::<Vec<_>>(), [1, 2]);
        assert_eq!(sender.sent.with(&unsent), fed, "each record is sent or saved");
        let (number, first) = sender.send(now).unwrap();
        assert_eq!((number, first.mark), (1, Some(Mark::Barrier(barrier))));
        assert!(sender.send(now).is_none(), "records still need credit");
        let mut receiver = Incoming::default();
        receiver.receive(1, first, |_| panic!("buffer 0 is missing"));
        assert!(!receiver.is_ready());
    }
}
