//! Unavailability: the longest period in which operations wait or fail and none succeeds.

use super::operation_log::{ALL_TIME, Row, Status};
use crate::time::{SimTime, Span};

/// A change to the set of open operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Change {
    Called,
    Succeeded,
    /// An operation failed, or ended with an unknown outcome.
    Failed,
}

/// Tracks outages as operations begin and end. The order of changes within an instant does not matter.
#[derive(Clone, Debug)]
pub(super) struct Outages {
    window: (SimTime, SimTime),
    now: SimTime,
    /// The changes of this instant that are not applied yet, by kind.
    pending: [u64; 3],
    open: u64,
    /// The start of the current period in which operations have been pending and none has
    /// succeeded.
    waiting_since: SimTime,
    /// If operations have failed since the last success, the start of that outage and the time of
    /// its latest failure.
    failing: Option<(SimTime, SimTime)>,
    longest: Span,
}

impl Default for Outages {
    fn default() -> Outages {
        Outages {
            window: ALL_TIME,
            now: SimTime::ZERO,
            pending: [0; 3],
            open: 0,
            waiting_since: SimTime::ZERO,
            failing: None,
            longest: Span::ZERO,
        }
    }
}

impl Outages {
    /// Replays operations, counting only the part of each outage that lies in `window`.
    pub(super) fn replay(rows: &[Row], window: (SimTime, SimTime)) -> Outages {
        let mut changes = Vec::with_capacity(2 * rows.len());
        for row in rows {
            changes.push((row.called, Change::Called));
            match row.status {
                Status::Open => {}
                Status::Ok => changes.push((row.ended, Change::Succeeded)),
                Status::Failed | Status::Unknown => changes.push((row.ended, Change::Failed)),
            }
        }
        changes.sort_unstable();
        let mut outages = Outages { window, ..Outages::default() };
        for (at, change) in changes {
            outages.record(at, change);
        }
        outages
    }

    pub(super) fn record(&mut self, now: SimTime, change: Change) {
        if now != self.now {
            self.apply();
            self.now = now;
        }
        self.pending[change as usize] += 1;
    }

    /// The longest outage of a run that ends at `end`.
    pub(super) fn longest(mut self, end: SimTime) -> Span {
        self.apply();
        self.now = end;
        if self.open > 0 {
            self.measure_wait();
        }
        self.longest
    }

    fn apply(&mut self) {
        let [called, succeeded, failed] = std::mem::take(&mut self.pending);
        if self.open == 0 {
            self.waiting_since = self.now;
        }
        if failed > 0 {
            let start = self.failing.map_or(self.waiting_since, |(start, _)| start);
            self.failing = Some((start, self.now));
            self.measure(start);
        }
        if succeeded > 0 {
            self.measure_wait();
            (self.waiting_since, self.failing) = (self.now, None);
        }
        self.open = self.open + called - succeeded - failed;
    }

    /// Measures the outage formed by the current wait for a success. Earlier failures count as part
    /// of the same outage, unless the idle time since the last failure was longer than the wait. In
    /// that case, the service may have recovered while no client was calling.
    fn measure_wait(&mut self) {
        let (since, wait) = (self.waiting_since, self.now.since(self.waiting_since));
        let continued = self.failing.filter(|(_, last)| since <= last.after(wait));
        self.measure(continued.map_or(since, |(start, _)| start));
    }

    fn measure(&mut self, start: SimTime) {
        let (from, to) = (start.max(self.window.0), self.now.min(self.window.1));
        self.longest = self.longest.max(Span(to.0.saturating_sub(from.0)));
    }
}

#[cfg(test)]
mod tests {
    use super::Status::{Failed, Ok, Open, Unknown};
    use super::*;
    use crate::protocol::NodeId;

    fn longest_in(operations: &[(u64, u64, Status)], window: (SimTime, SimTime)) -> u64 {
        let row = |&(called, ended, status)| Row {
            called: SimTime(called),
            ended: SimTime(ended),
            client: NodeId(0),
            kind: 0,
            key: 0,
            status,
        };
        let rows: Vec<Row> = operations.iter().map(row).collect();
        Outages::replay(&rows, window).longest(SimTime(100)).0
    }

    fn longest(operations: &[(u64, u64, Status)]) -> u64 {
        longest_in(operations, ALL_TIME)
    }

    #[test]
    fn a_success_ends_a_wait() {
        let operations = [(10, 50, Ok), (20, 30, Ok), (70, 70, Open)];
        assert_eq!(longest(&operations[..2]), 20);
        assert_eq!(longest(&operations), 30);
        assert_eq!(longest_in(&operations, (SimTime(45), SimTime(80))), 10);
        assert_eq!(longest(&[(40, 90, Ok), (60, 60, Ok)]), 30);
    }

    #[test]
    fn consecutive_failures_are_one_outage() {
        let operations = [(10, 11, Failed), (30, 30, Failed), (60, 61, Unknown)];
        assert_eq!(longest(&operations), 51);
        assert_eq!(longest_in(&operations, (SimTime(20), SimTime(40))), 20);
        assert_eq!(longest(&[(10, 11, Failed), (30, 32, Ok), (60, 61, Failed)]), 2);
    }

    #[test]
    fn idle_time_after_a_failure_counts_only_before_a_longer_wait() {
        assert_eq!(longest(&[(10, 13, Failed), (90, 92, Ok)]), 3);
        assert_eq!(longest(&[(10, 13, Failed), (15, 40, Ok)]), 30);
        assert_eq!(longest(&[(10, 13, Failed), (15, 15, Open)]), 90);
    }
}
