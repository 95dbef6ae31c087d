//! Analyses failed and timed-out operations, for latency bounds and warnings.

use super::operation_log::{ALL_TIME, OperationLog, Row, Status};
use super::progress::UNANSWERED;
use crate::record::{Warning, WarningKind};
use crate::time::{SimTime, Span};

/// The minimum number of failures for a warning. Fewer can occur by chance.
pub(super) const NOTABLE: u64 = 20;
const PENDING: &str = "operations still pending at the end";

impl Row {
    /// Whether the operation failed, timed out, or is still unanswered at `end`.
    fn is_lost(&self, end: SimTime) -> bool {
        match self.status {
            Status::Ok => false,
            Status::Open => end.since(self.called) >= UNANSWERED,
            Status::Failed | Status::Unknown => true,
        }
    }
}

/// The share of operations that failed, timed out or are unanswered at `end`, per thousand.
fn lost_per_mille(rows: &[Row], end: SimTime) -> u64 {
    let lost = rows.iter().filter(|row| row.is_lost(end)).count() as u64;
    lost * 1000 / rows.len().max(1) as u64
}

/// The mean time that operations had waited by `end`, in nanoseconds.
fn mean_wait(rows: &[Row], end: SimTime) -> u64 {
    let wait =
        |row: &Row| if row.status == Status::Open { end.since(row.called) } else { row.latency() };
    rows.iter().map(|row| wait(row).0 / rows.len() as u64).sum()
}

impl OperationLog {
    /// The operations that were called in a window, and that failed, timed out, or succeeded only
    /// after the window. Each comes with the time that it waited in the window, which is a lower
    /// bound on its latency.
    pub(super) fn unserved(
        &self,
        window: (SimTime, SimTime),
    ) -> impl Iterator<Item = (&Row, Span)> {
        let is_unserved = move |row: &&Row| match row.status {
            Status::Open => false,
            Status::Ok => row.ended >= window.1,
            Status::Failed | Status::Unknown => true,
        };
        let rows = self.rows.iter().filter(move |row| row.is_called_in(window));
        rows.filter(is_unserved).map(move |row| (row, row.ended.min(window.1).since(row.called)))
    }

    /// Returns a warning if the failure rate rose sharply by the end of the run, or if a large
    /// share of all operations failed. `calm_since` is the time from which no fault explains
    /// failures, or `None` if a fault is still active.
    pub(super) fn failure_warning(
        &self,
        calm_since: Option<SimTime>,
        end: SimTime,
    ) -> Option<Warning> {
        let counts = self.counts();
        if counts.ok == 0 || counts.called - counts.ok < NOTABLE {
            return None;
        }
        let lost = self.rows.iter().filter(|row| row.is_lost(end)).count() as u64;
        let tenth = self.rows.len() / 10;
        let (first, last) = (&self.rows[..tenth], &self.rows[self.rows.len() - 2 * tenth..]);
        let is_calm = calm_since.zip(last.first()).is_some_and(|(since, row)| since <= row.called);
        let at_the_end = lost_per_mille(last, end);
        let is_collapse =
            is_calm && at_the_end >= 250 && at_the_end > 4 * lost_per_mille(first, end);
        let failed = counts.failed + self.abandoned();
        let is_overloaded = failed * 2 < lost && calm_since.is_some() && self.is_backlogged(end);
        let is_growing =
            || is_overloaded && is_calm && mean_wait(last, end) / 3 > mean_wait(first, end);
        let pending = counts.unknown - self.abandoned();
        if lost < NOTABLE || !(is_collapse || lost * 10 > counts.called || is_growing()) {
            // A short run can end before its queue is old enough to count as lost.
            let is_slow = |oldest: &Row| end.since(oldest.called).0 / 10 > self.fastest().0;
            let is_piling_up = pending >= NOTABLE
                && pending * 4 > counts.called
                && self.open().next().is_some_and(is_slow);
            return is_piling_up
                .then(|| Warning::new(PENDING, Some(pending), WarningKind::Outcome));
        }
        let (text, count) = if is_overloaded {
            ("overloaded; operations still queued at the end", pending)
        } else if failed * 2 < lost {
            (PENDING, pending)
        } else if is_collapse {
            ("collapse without an active fault; operations that failed or timed out", failed)
        } else if failed * 2 > counts.called {
            ("most operations failed or timed out", failed)
        } else if lost * 2 > counts.called {
            ("most operations failed, timed out or are still pending", lost)
        } else if failed * 10 > counts.called {
            ("10% to 50% of the operations failed or timed out", failed)
        } else {
            ("10% to 50% of the operations failed, timed out or are still pending", lost)
        };
        let is_ordinary = failed * 2 >= lost && !is_collapse && lost * 2 <= counts.called;
        let kind = if is_ordinary { WarningKind::Fault } else { WarningKind::Outcome };
        Some(Warning::new(text, Some(count), kind))
    }

    /// The lowest latency of a successful operation.
    fn fastest(&self) -> Span {
        self.successes(ALL_TIME).map(Row::latency).min().unwrap_or_default()
    }

    /// Whether operations still succeed at the end, but take much longer than the fastest did.
    fn is_backlogged(&self, end: SimTime) -> bool {
        let slow = UNANSWERED.max(Span(self.fastest().0.saturating_mul(2)));
        let recently = (SimTime(end.0.saturating_sub(slow.0)), ALL_TIME.1);
        self.successes(recently).any(|row| row.latency() >= slow)
    }
}
