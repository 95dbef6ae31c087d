//! Former names of methods, which released programs call.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use crate::load_balancing::{Deadlines, NodeRange, Slots};

impl NodeRange {
    #[doc(hidden)]
    pub fn place(&self, node: NodeId) -> Option<usize> {
        self.index_of(node)
    }
}

impl<T> Slots<T> {
    #[doc(hidden)]
    pub fn has(&self, ticket: u64) -> bool {
        self.contains(ticket)
    }
}

impl Deadlines {
    #[doc(hidden)]
    pub fn begin(
        &mut self,
        now: LocalTime,
        ticket: u64,
        is_pending: impl Fn(u64) -> bool,
    ) -> Option<Span> {
        self.start(now, ticket, is_pending)
    }

    #[doc(hidden)]
    pub fn over(&mut self, now: LocalTime) -> Option<u64> {
        self.pop_expired(now)
    }

    #[doc(hidden)]
    pub fn next(&mut self, now: LocalTime, is_pending: impl Fn(u64) -> bool) -> Option<Span> {
        self.next_delay(now, is_pending)
    }
}
