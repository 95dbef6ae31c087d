//! The transmit queue of a link with limited bandwidth, served in FIFO order or by fair sharing.
//!
//! Work is counted in billionths of a bit, so a link of `n` bits per second does exactly `n` units
//! of work per nanosecond. Only completion times are rounded, up to a whole nanosecond.

use std::collections::VecDeque;

use rehearsal_core::sorted::SortedMap;

use super::link_config::LinkQueueConfig;
use crate::plan::Sharing;
use crate::simulation::littles_law::LittlesLawCheck;
use crate::simulation::queue::Handle;
use crate::time::{SimTime, Span};

/// The units of work in one byte.
const BYTE: u128 = 8_000_000_000;

/// A message that is queued or in transmission.
#[derive(Debug)]
struct Job {
    message: u32,
    bytes: u64,
    /// The time at which the message entered the queue.
    entered: SimTime,
    /// The value of [`LinkQueue::service`] when its transmission began.
    start: u128,
}

/// The transmit queue of one link.
#[derive(Debug)]
pub(crate) struct LinkQueue {
    sharing: Sharing,
    /// The capacity in bytes, including the messages in transmission.
    capacity: Option<u64>,
    /// Bits per second, or `None` for no limit.
    rate: Option<u64>,
    /// The messages that wait for transmission, in arrival order.
    waiting: VecDeque<Job>,
    /// The messages in transmission, ordered by the `service` at which they finish and then by
    /// arrival.
    sending: SortedMap<(u128, u64), Job>,
    /// The number of transmissions begun so far.
    begun: u64,
    /// The total size of the messages that are waiting or in transmission.
    bytes: u64,
    /// The virtual time of fair sharing: the work that a message would have received if it had been
    /// in transmission since the start of the run.
    service: u128,
    /// The remainder from dividing the work evenly among the messages in transmission.
    rest: u128,
    /// The time at which `service` was last updated.
    updated: SimTime,
    stats: LinkQueueStats,
    /// The time and the event of the next completion.
    pub(crate) scheduled: Option<(SimTime, Handle)>,
}

/// Both sides of the two identities that are asserted for every link queue.
#[derive(Debug, Default)]
struct LinkQueueStats {
    /// Little's law, for the messages that are waiting or in transmission.
    littles_law: LittlesLawCheck,
    /// The time since which the link has been busy at its current rate.
    busy_since: Option<SimTime>,
    busy_time: Span,
    /// The link's capacity over its busy time. It must equal `served`, the work that messages
    /// received.
    offered: u128,
    served: u128,
}

impl LinkQueue {
    pub(super) fn new(link_config: LinkQueueConfig, rate: Option<u64>) -> LinkQueue {
        LinkQueue {
            sharing: link_config.sharing,
            capacity: link_config.queue,
            rate,
            waiting: VecDeque::new(),
            sending: SortedMap::new(),
            begun: 0,
            bytes: 0,
            service: 0,
            rest: 0,
            updated: SimTime::ZERO,
            stats: LinkQueueStats::default(),
            scheduled: None,
        }
    }

    pub(super) fn rate(&self) -> Option<u64> {
        self.rate
    }

    /// Whether the link has no bandwidth limit and nothing left to send.
    pub(super) fn is_idle_and_instant(&self) -> bool {
        self.rate.is_none() && self.sending.is_empty()
    }

    /// Adds a message. Returns `false` if it does not fit.
    pub(super) fn enqueue(&mut self, now: SimTime, message: u32, bytes: u32) -> bool {
        self.advance(now);
        let bytes = u64::from(bytes);
        if self.capacity.is_some_and(|capacity| self.bytes + bytes > capacity) {
            return false;
        }
        self.bytes += bytes;
        self.stats.littles_law.enter(now);
        let job = Job { message, bytes, entered: now, start: 0 };
        if self.sharing == Sharing::Fifo && !self.sending.is_empty() {
            self.waiting.push_back(job);
        } else {
            self.begin(now, &job);
        }
        true
    }

    fn begin(&mut self, now: SimTime, job: &Job) {
        self.stats.busy_since.get_or_insert(now);
        let end = self.service + u128::from(job.bytes) * BYTE;
        self.sending.insert((end, self.begun), Job { start: self.service, ..*job });
        self.begun += 1;
    }

    /// Advances `service` to `now`.
    fn advance(&mut self, now: SimTime) {
        let passed = u128::from(now.since(self.updated).0);
        self.updated = now;
        let active = self.sending.len() as u128;
        if let (Some(rate), 1..) = (self.rate, active) {
            let work = passed * u128::from(rate) + self.rest;
            self.service += work / active;
            self.rest = work % active;
        }
    }

    /// The time at which the next transmission ends.
    pub(crate) fn next_completion(&self) -> Option<SimTime> {
        let ((end, _), _) = self.sending.first_key_value()?;
        let Some(rate) = self.rate else { return Some(self.updated) };
        let work = end.saturating_sub(self.service) * self.sending.len() as u128;
        let takes = work.saturating_sub(self.rest).div_ceil(u128::from(rate));
        Some(self.updated.after(Span(u64::try_from(takes).unwrap_or(u64::MAX))))
    }

    /// Removes and returns the messages whose transmission has ended by `now`, in order.
    pub(crate) fn take_completed(&mut self, now: SimTime) -> Vec<u32> {
        self.advance(now);
        let mut sent = Vec::new();
        while let Some(first) = self.sending.first_entry() {
            if self.rate.is_some() && first.key().0 > self.service {
                break;
            }
            let job = first.remove();
            self.bytes -= job.bytes;
            self.stats.served += self.service - job.start;
            self.stats.littles_law.leave(now, job.entered);
            sent.push(job.message);
            if let (true, Some(next)) = (self.sending.is_empty(), self.waiting.pop_front()) {
                self.begin(now, &next);
            }
        }
        if self.sending.is_empty() {
            self.end_busy_period(now);
        }
        sent
    }

    /// Ends the current busy period, and adds its capacity to the statistics.
    fn end_busy_period(&mut self, now: SimTime) {
        if let Some(since) = self.stats.busy_since.take() {
            self.stats.busy_time.0 += now.since(since).0;
            let busy = u128::from(now.since(since).0);
            self.stats.offered += busy * u128::from(self.rate.unwrap_or(0));
            if self.sending.is_empty() {
                self.stats.served += std::mem::take(&mut self.rest);
            }
        }
    }

    /// Changes the bandwidth, including for the messages in transmission.
    pub(super) fn set_rate(&mut self, now: SimTime, rate: Option<u64>) {
        self.advance(now);
        self.end_busy_period(now);
        self.rate = rate;
        if !self.sending.is_empty() {
            self.stats.busy_since = Some(now);
        }
    }

    /// Asserts the utilisation law and Little's law at the end of the run. Returns the busy time.
    ///
    /// Panics if either fails, which indicates a bug in the simulator.
    pub(super) fn close(mut self, what: &str, now: SimTime) -> Span {
        self.advance(now);
        self.end_busy_period(now);
        let in_progress: u128 = self.sending.values().map(|job| self.service - job.start).sum();
        let (offered, served) = (self.stats.offered, self.stats.served + in_progress + self.rest);
        assert_eq!(
            offered, served,
            "utilisation of {what}: it did {offered} units of work, but messages received {served}"
        );
        let inside = self.sending.values().chain(&self.waiting).map(|job| job.entered);
        self.stats.littles_law.close(what, now, inside);
        self.stats.busy_time
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MBIT: u64 = 1_000_000;

    fn queue_with(sharing: Sharing, capacity: Option<u64>) -> LinkQueue {
        let link_config = LinkQueueConfig { bandwidth: Some(MBIT), queue: capacity, sharing };
        LinkQueue::new(link_config, link_config.bandwidth)
    }

    /// Runs a queue until it is empty. Returns each message with its completion time.
    fn ends(queue: &mut LinkQueue) -> Vec<(u32, u64)> {
        let mut ends = Vec::new();
        while let Some(at) = queue.next_completion() {
            ends.extend(queue.take_completed(at).into_iter().map(|message| (message, at.0)));
        }
        ends
    }

    /// With fair sharing, n transfers of size S at bandwidth B all end at n S/B. In FIFO order,
    /// they end at (n+1)/2 S/B on average. Here, S/B is 125 bytes at 1 Mbit/s, or 1 ms.
    #[test]
    fn equal_transfers_share_or_queue_exactly() {
        for n in [1u32, 2, 3, 7, 10] {
            let mut fair = queue_with(Sharing::Fair, None);
            let mut fifo = queue_with(Sharing::Fifo, None);
            for message in 0..n {
                assert!(fair.enqueue(SimTime::ZERO, message, 125));
                assert!(fifo.enqueue(SimTime::ZERO, message, 125));
            }
            let all = u64::from(n) * 1_000_000;
            assert_eq!(ends(&mut fair), (0..n).map(|p| (p, all)).collect::<Vec<_>>());
            let queued = ends(&mut fifo);
            assert_eq!(
                queued,
                (0..n).map(|p| (p, u64::from(p + 1) * 1_000_000)).collect::<Vec<_>>()
            );
            let sum: u64 = queued.iter().map(|(_, end)| end).sum();
            assert_eq!(sum * 2, u64::from(n) * u64::from(n + 1) * 1_000_000);
            fair.close("fair", SimTime(all));
            fifo.close("fifo", SimTime(all));
        }
    }

    /// Each message gets half of the bandwidth while both are in transmission.
    #[test]
    fn a_later_message_shares_the_bandwidth() {
        let mut queue = queue_with(Sharing::Fair, None);
        assert!(queue.enqueue(SimTime::ZERO, 0, 250));
        assert!(queue.enqueue(SimTime(1_000_000), 1, 250));
        // The first message's second half takes 2 ms shared. The second message's then takes 1 ms
        // alone.
        assert_eq!(ends(&mut queue), [(0, 3_000_000), (1, 4_000_000)]);
        queue.close("fair", SimTime(9_000_000));
    }

    #[test]
    fn ends_are_rounded_up_to_whole_nanoseconds() {
        let link_config =
            LinkQueueConfig { bandwidth: Some(3_000_000_000), ..LinkQueueConfig::default() };
        let mut queue = LinkQueue::new(link_config, link_config.bandwidth);
        (0..3).for_each(|message| assert!(queue.enqueue(SimTime::ZERO, message, 1)));
        // Each message is 8 bits, at 3 bits per nanosecond.
        assert_eq!(ends(&mut queue), [(0, 3), (1, 6), (2, 9)]);
        queue.close("fifo", SimTime(9));
    }

    #[test]
    fn a_full_queue_rejects_messages() {
        let mut queue = queue_with(Sharing::Fifo, Some(250));
        assert!(queue.enqueue(SimTime::ZERO, 0, 125));
        assert!(queue.enqueue(SimTime::ZERO, 1, 125));
        assert!(!queue.enqueue(SimTime::ZERO, 2, 1), "the message in transmission counts");
        assert_eq!(queue.take_completed(SimTime(1_000_000)), [0]);
        assert!(queue.enqueue(SimTime(1_000_000), 3, 125));
        assert_eq!(ends(&mut queue), [(1, 2_000_000), (3, 3_000_000)]);
        queue.close("fifo", SimTime(3_000_000));
    }

    /// A new rate applies to the remaining bytes, and removing the limit completes all messages at
    /// once.
    #[test]
    fn the_rate_can_change_during_a_transmission() {
        for sharing in [Sharing::Fifo, Sharing::Fair] {
            let mut queue = queue_with(sharing, None);
            assert!(queue.enqueue(SimTime::ZERO, 0, 125));
            queue.set_rate(SimTime(500_000), Some(MBIT / 10));
            assert_eq!(queue.next_completion(), Some(SimTime(5_500_000)));
            assert!(queue.enqueue(SimTime(1_000_000), 1, 125));
            queue.set_rate(SimTime(2_000_000), None);
            assert_eq!(queue.next_completion(), Some(SimTime(2_000_000)));
            assert_eq!(queue.take_completed(SimTime(2_000_000)), [0, 1]);
            assert!(queue.is_idle_and_instant());
            queue.close("a wire", SimTime(3_000_000));
        }
    }

    #[test]
    #[should_panic(expected = "utilisation of a wire")]
    fn a_utilisation_mismatch_is_caught() {
        let mut queue = queue_with(Sharing::Fair, None);
        assert!(queue.enqueue(SimTime::ZERO, 0, 125));
        queue.stats.served += 1;
        queue.close("a wire", SimTime(10));
    }
}
