//! Analyses failed and timed-out operations, for latency bounds, recovery times and warnings.

use super::operation_log::{ALL_TIME, OperationLog, Row, Status, nearest_rank};
use super::progress::UNANSWERED;
use crate::record::{Warning, WarningKind};
use crate::time::{SimTime, Span};

/// The minimum number of failures for a warning. Fewer can occur by chance.
const NOTABLE: u64 = 20;

/// A service has not recovered if it has more than this many failures beyond the tolerated share.
const EXCESS: u64 = 5;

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

    /// The operations that were called from `healed` until the failure rate returned to about its
    /// level before `first_fault`. Empty if the rate was normal from `healed` on.
    ///
    /// The end is the change point of a cumulative sum (Page 1954): the result is the prefix in
    /// which failures exceed the tolerated share by the most.
    pub(super) fn aftermath(&self, first_fault: SimTime, healed: SimTime, end: SimTime) -> &[Row] {
        let index = |at: SimTime| self.rows.partition_point(|row| row.called < at);
        let before = &self.rows[..index(first_fault)];
        // Operations that were still pending at the first fault are not part of the baseline.
        let is_settled = |row: &&Row| row.status != Status::Open && row.ended < first_fault;
        let (all, lost) = before
            .iter()
            .filter(is_settled)
            .fold((0u64, 0u64), |(all, lost), row| (all + 1, lost + u64::from(row.is_lost(end))));
        let usual = lost * 1000 / all.max(1);
        let tolerated = (usual * 3 / 2 + 100).min((usual + 1000) / 2);
        let after = &self.rows[index(healed)..];
        let (mut lost, mut worst) = (0u64, (0, EXCESS * 1000));
        for (count, row) in (1..).zip(after) {
            lost += u64::from(row.is_lost(end));
            let excess = (lost * 1000).saturating_sub(count as u64 * tolerated);
            if excess > worst.1 {
                worst = (count, excess);
            }
        }
        &after[..worst.0]
    }

    /// Why a recovery that seems to take longer than `bound` from `healed` may not have: the run
    /// ended first, or nothing was called in time.
    pub(super) fn why_untested(
        &self,
        healed: SimTime,
        recovery: Option<Span>,
        bound: Span,
        end: SimTime,
    ) -> Option<String> {
        let first =
            self.rows.iter().find(|row| row.status == Status::Open || row.ended >= healed)?;
        let Some(recovery) = recovery else {
            let seen = end.since(healed);
            return (seen < bound).then(|| format!("the run ended {seen} after the last fault"));
        };
        let is_prompt = first.status == Status::Ok && first.latency() <= bound;
        (recovery > bound && is_prompt && first.ended >= healed.after(recovery)).then(|| {
            let idle = first.called.since(healed);
            format!("nothing was called for {idle} after the last fault; raise the workload's rate")
        })
    }

    /// Qualifies a recovery after which operations are much slower, or fail more often, than before
    /// `first_fault`.
    pub(super) fn lasting_damage(
        &self,
        first_fault: SimTime,
        recovered: SimTime,
    ) -> Option<String> {
        let summary = |(from, to)| {
            let rows = self.rows.iter().filter(|row| from <= row.called && row.ended < to);
            let ended: Vec<&Row> = rows.filter(|row| row.status != Status::Open).collect();
            let mut latencies: Vec<u64> = ended.iter().map(|row| row.latency().0).collect();
            latencies.sort_unstable();
            let failed = ended.iter().filter(|row| row.has_failed()).count();
            let p90 = nearest_rank(&latencies, 10).filter(|_| ended.len() as u64 >= NOTABLE)?;
            Some((Span(p90), 100 * failed / ended.len()))
        };
        let (before, after) =
            (summary((SimTime::ZERO, first_fault))?, summary((recovered, ALL_TIME.1))?);
        if after.1 > 2 * before.1 + 1 {
            return Some(format!(", but {}% still fail ({}% before)", after.1, before.1));
        }
        (after.0.0 / 3 > before.0.0)
            .then(|| format!(", but p90 is still {} ({} before)", after.0, before.0))
    }

    /// Whether the operations after a [period of raised failure rate](OperationLog::aftermath) show
    /// that the service has recovered.
    pub(super) fn is_over(&self, aftermath: &[Row]) -> bool {
        let (Some(failed), Some(last)) = (aftermath.last(), self.rows.last()) else { return true };
        let later = &self.rows[self.rows.partition_point(|row| row.called <= failed.called)..];
        // Require two seconds of later calls, because those of the last second are too recent to
        // count as unanswered.
        let is_long = last.called.since(failed.called).0 >= 2 * UNANSWERED.0;
        let unserved = later.iter().filter(|row| row.status != Status::Ok).count();
        later.len() >= 10 && (is_long || unserved * 10 <= later.len())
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
        if lost < NOTABLE || !(is_collapse || lost * 10 > counts.called) {
            return None;
        }
        let failed = counts.failed + self.abandoned();
        let pending = counts.unknown - self.abandoned();
        let (text, count) = if failed * 2 < lost && calm_since.is_some() && self.is_backlogged(end)
        {
            ("overloaded; operations still queued at the end", pending)
        } else if failed * 2 < lost {
            ("operations still pending at the end", pending)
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

    /// Whether operations still succeed at the end, but take much longer than the fastest did.
    fn is_backlogged(&self, end: SimTime) -> bool {
        let fastest = self.successes(ALL_TIME).map(Row::latency).min().unwrap_or_default();
        let slow = UNANSWERED.max(Span(fastest.0.saturating_mul(2)));
        let recently = (SimTime(end.0.saturating_sub(slow.0)), ALL_TIME.1);
        self.successes(recently).any(|row| row.latency() >= slow)
    }
}
