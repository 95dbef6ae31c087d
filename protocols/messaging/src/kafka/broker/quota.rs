//! Replication quotas (KIP-73), which throttle the replicas that a reassignment adds.

use std::collections::VecDeque;

use rehearsal_sim::time::{LocalTime, Span};

/// The defaults of `replication.quota.window.size.seconds` and `replication.quota.window.num`.
const WINDOW: Span = Span::secs(1);
const WINDOWS: u64 = 11;

/// The recent replication traffic of all throttled partitions, in one direction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Quota {
    /// The start and the bytes of each window.
    samples: VecDeque<(LocalTime, u64)>,
}

fn is_recent(start: LocalTime, now: LocalTime) -> bool {
    now.since(start) < WINDOW * WINDOWS
}

impl Quota {
    pub(super) fn record(&mut self, bytes: u64, now: LocalTime) {
        self.samples.retain(|(start, _)| is_recent(*start, now));
        match self.samples.back_mut() {
            Some((start, sum)) if now.since(*start) < WINDOW => *sum += bytes,
            _ => self.samples.push_back((now, bytes)),
        }
    }

    /// The rate is measured over at least ten windows, so an idle broker may start with a burst.
    pub(super) fn is_exceeded(&self, bytes_per_second: u64, now: LocalTime) -> bool {
        let recent = || self.samples.iter().filter(|(start, _)| is_recent(*start, now));
        let age = recent().next().map_or(0, |(start, _)| now.since(*start).0);
        let elapsed = (WINDOWS - 1) * WINDOW.0 + age % WINDOW.0;
        let bytes: u128 = recent().map(|(_, bytes)| u128::from(*bytes)).sum();
        bytes * u128::from(Span::secs(1).0) > u128::from(bytes_per_second) * u128::from(elapsed)
    }
}
