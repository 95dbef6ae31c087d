//! Replication quotas (KIP-73), which throttle the replicas that a reassignment adds.

use std::collections::VecDeque;

use rehearsal_sim::time::{LocalTime, Span};

/// The defaults of `replication.quota.window.size.seconds` and `replication.quota.window.num`.
const WINDOW: Span = Span::secs(1);
const WINDOWS: u64 = 11;

/// The recent replication traffic of all throttled partitions, in one direction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Quota {
    samples: VecDeque<Sample>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Sample {
    start: LocalTime,
    updated: LocalTime,
    bytes: u64,
}

impl Sample {
    fn is_recent(&self, now: LocalTime) -> bool {
        now.since(self.updated) < WINDOW * WINDOWS
    }
}

impl Quota {
    pub(super) fn record(&mut self, bytes: u64, now: LocalTime) {
        match self.samples.back_mut() {
            Some(last) if now.since(last.start) < WINDOW => {
                (last.updated, last.bytes) = (now, last.bytes + bytes);
            }
            _ => {
                self.samples.retain(|sample| sample.is_recent(now));
                self.samples.push_back(Sample { start: now, updated: now, bytes });
            }
        }
    }

    /// Kafka's `SimpleRate`: the rate since the oldest sample began, over at least one window.
    pub(super) fn is_exceeded(&self, bytes_per_second: u64, now: LocalTime) -> bool {
        let recent = || self.samples.iter().filter(|sample| sample.is_recent(now));
        let elapsed = recent().next().map_or(WINDOW, |oldest| now.since(oldest.start).max(WINDOW));
        let bytes: u128 = recent().map(|sample| u128::from(sample.bytes)).sum();
        bytes * u128::from(Span::secs(1).0) > u128::from(bytes_per_second) * u128::from(elapsed.0)
    }
}
