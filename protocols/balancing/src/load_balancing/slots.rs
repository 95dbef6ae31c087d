//! Data structures for pending requests: a generational slot map and a timeout queue.
//!
//! A *ticket* is the ID that a request carries and its response echoes. It combines a slot index,
//! for constant-time lookup, with the slot's generation, so that a late response cannot match a
//! newer request in the same slot.

use rehearsal_sim::prefetch;
use rehearsal_sim::time::{LocalTime, Span};
use std::collections::VecDeque;

/// The number of low bits of a ticket that hold the slot index.
const INDEX_BITS: u32 = 24;
/// The number of low bits of a generation that count a slot's reuses. The higher bits hold the
/// node's incarnation number, which changes at each restart.
const GENERATION_BITS: u32 = 28;

/// A slot map from tickets to values. Free slots are reused in LIFO order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Slots<T> {
    slots: Vec<Slot<T>>,
    free: Vec<u32>,
    /// The initial generation of each slot.
    first_generation: u64,
}

/// A slot, aligned so that it spans as few cache lines as possible. Large runs have too many
/// pending requests to keep them all in the CPU cache.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[repr(align(64))]
struct Slot<T> {
    generation: u64,
    value: Option<T>,
}

impl<T> Slots<T> {
    /// Creates an empty map whose tickets differ from those of the node's previous 4,095
    /// incarnations.
    pub fn new(incarnation: u64) -> Slots<T> {
        Slots {
            slots: Vec::new(),
            free: Vec::new(),
            first_generation: (incarnation & 0xfff) << GENERATION_BITS,
        }
    }

    /// The number of stored values.
    pub fn count(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Stores a value and returns its ticket.
    pub fn insert(&mut self, value: T) -> u64 {
        let index = self.free.pop().unwrap_or_else(|| {
            assert!(
                self.slots.len() < 1 << INDEX_BITS,
                "16 million requests are in flight at one node"
            );
            self.slots.push(Slot { generation: self.first_generation, value: None });
            self.slots.len() as u32 - 1
        });
        let slot = &mut self.slots[index as usize];
        slot.value = Some(value);
        slot.generation << INDEX_BITS | u64::from(index)
    }

    fn slot_index(&self, ticket: u64) -> Option<usize> {
        let index = (ticket & ((1 << INDEX_BITS) - 1)) as usize;
        let slot = self.slots.get(index)?;
        (slot.generation == ticket >> INDEX_BITS && slot.value.is_some()).then_some(index)
    }

    /// Prefetches a ticket's slot into the CPU cache.
    #[inline]
    pub fn prefetch(&self, ticket: u64) {
        prefetch::element(&self.slots, (ticket & ((1 << INDEX_BITS) - 1)) as usize);
    }

    /// Whether the ticket is valid, meaning that its value has not been removed.
    pub fn contains(&self, ticket: u64) -> bool {
        self.slot_index(ticket).is_some()
    }

    /// Returns the value of a valid ticket.
    pub fn get_mut(&mut self, ticket: u64) -> Option<&mut T> {
        let index = self.slot_index(ticket)?;
        self.slots[index].value.as_mut()
    }

    /// Removes and returns a ticket's value, which invalidates the ticket.
    pub fn remove(&mut self, ticket: u64) -> Option<T> {
        let index = self.slot_index(ticket)?;
        self.slots[index].generation += 1;
        self.free.push(index as u32);
        self.slots[index].value.take()
    }

    /// Iterates over all valid tickets and their values, in slot order.
    pub fn iter(&self) -> impl Iterator<Item = (u64, &T)> {
        (0u64..).zip(&self.slots).filter_map(|(index, slot)| {
            slot.value.as_ref().map(|value| (slot.generation << INDEX_BITS | index, value))
        })
    }
}

/// A queue of timeouts of equal length. They expire in FIFO order, so one timer serves them all.
///
/// Timeouts are never cancelled. Instead, the `is_pending` callbacks identify stale tickets.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Deadlines {
    length: Span,
    /// The deadlines and their tickets, earliest first.
    queue: VecDeque<(LocalTime, u64)>,
    /// The queue length at which stale entries are next removed from the front.
    cleanup_len: usize,
    is_armed: bool,
}

/// The minimum queue length that triggers a cleanup.
const MIN_CLEANUP_LEN: usize = 16;

impl Deadlines {
    /// Creates an empty queue for timeouts of this length.
    pub fn new(length: Span) -> Deadlines {
        Deadlines { length, queue: VecDeque::new(), cleanup_len: MIN_CLEANUP_LEN, is_armed: false }
    }

    /// Starts a timeout for `ticket`. Returns the delay with which the caller must arm the timer,
    /// or `None` if the timer is already armed.
    ///
    /// This also removes stale entries in batches, so that the queue stays short.
    pub fn start(
        &mut self,
        now: LocalTime,
        ticket: u64,
        is_pending: impl Fn(u64) -> bool,
    ) -> Option<Span> {
        if self.queue.len() >= self.cleanup_len {
            self.drop_stale(is_pending);
            self.cleanup_len = MIN_CLEANUP_LEN.max(2 * self.queue.len());
        }
        self.queue.push_back((LocalTime(now.0.saturating_add(self.length.0)), ticket));
        (!std::mem::replace(&mut self.is_armed, true)).then_some(self.length)
    }

    fn drop_stale(&mut self, is_pending: impl Fn(u64) -> bool) {
        while self.queue.front().is_some_and(|(_, first)| !is_pending(*first)) {
            self.queue.pop_front();
        }
    }

    /// Removes and returns the next ticket whose deadline has passed. The ticket may be stale.
    pub fn pop_expired(&mut self, now: LocalTime) -> Option<u64> {
        let (at, ticket) = *self.queue.front()?;
        (at <= now).then(|| {
            self.queue.pop_front();
            ticket
        })
    }

    /// Returns the delay until the next pending deadline, if any. Call this after the timer has
    /// fired and all expired tickets have been popped.
    pub fn next_delay(&mut self, now: LocalTime, is_pending: impl Fn(u64) -> bool) -> Option<Span> {
        self.drop_stale(is_pending);
        let next = self.queue.front().map(|(at, _)| at.since(now));
        self.is_armed = next.is_some();
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removal_invalidates_a_ticket() {
        let mut slots = Slots::new(0);
        let (a, b) = (slots.insert('a'), slots.insert('b'));
        assert_eq!((slots.remove(a), slots.remove(a), slots.count()), (Some('a'), None, 1));
        let c = slots.insert('c');
        assert!(c != a && !slots.contains(a) && slots.contains(b));
        assert_eq!(slots.get_mut(c), Some(&mut 'c'));
        assert_eq!(slots.iter().map(|(ticket, _)| ticket).collect::<Vec<_>>(), [c, b]);
        let mut restarted = Slots::new(1);
        assert!(![a, b, c].contains(&restarted.insert('a')));
    }

    #[test]
    fn one_timer_serves_all_timeouts() {
        let mut timeouts = Deadlines::new(Span(10));
        assert_eq!(timeouts.start(LocalTime(0), 1, |_| true), Some(Span(10)));
        assert_eq!(timeouts.start(LocalTime(3), 2, |_| true), None);
        assert_eq!(timeouts.start(LocalTime(4), 3, |_| true), None);
        assert_eq!(
            (timeouts.pop_expired(LocalTime(10)), timeouts.pop_expired(LocalTime(10))),
            (Some(1), None)
        );
        assert_eq!(timeouts.next_delay(LocalTime(10), |ticket| ticket != 2), Some(Span(4)));
        assert_eq!(timeouts.pop_expired(LocalTime(14)), Some(3));
        assert_eq!(timeouts.next_delay(LocalTime(14), |_| true), None);
        assert_eq!(timeouts.start(LocalTime(20), 4, |_| true), Some(Span(10)));
    }
}
