//! When a run's output had caught up after a failure.

use rehearsal_core::sorted::SortedMap;

use super::Period;
use super::output::MeasuredOutput;
use super::output_log::OutputLog;
use crate::assessment::JobStatus;
use crate::record::{FaultBand, Recovery};
use crate::simulation::operation_log::ALL_TIME;
use crate::time::{SimTime, Span};

impl MeasuredOutput {
    /// Whether the run ended with a failed or restarting job, lost results or a backlog.
    pub(super) fn is_behind(&self, log: &OutputLog) -> bool {
        match self.job {
            Some(JobStatus::Finished) => false,
            Some(JobStatus::Failed) => true,
            _ if self.has_loss => true,
            _ => self.backlog.is_some() || log.restarts.last().is_some_and(|last| last.1.is_none()),
        }
    }

    /// When every partition had output the records created before `since`, and its latency was
    /// normal again or its output ended. `None` if nothing was output after `since`.
    pub(super) fn caught_up(&self, log: &OutputLog, since: SimTime) -> Option<SimTime> {
        let (mut is_late, mut time) = (SortedMap::<u32, bool>::new(), None);
        for batch in log.within((since, ALL_TIME.1)) {
            let (is_old, is_slow) = (batch.created() < since, batch.least > self.normal);
            let is_late = is_late.entry(batch.partition).or_insert_with(|| true);
            *is_late = is_old || (*is_late && is_slow);
            time = Some(if *is_late { batch.at } else { time.unwrap_or(since) });
        }
        time.map(|time| if self.commits_on_time(log, (since, time)) { since } else { time })
    }

    /// Whether every partition committed on schedule and with normal latency in a period without a
    /// restart. The wait for such a commit is no part of a recovery.
    fn commits_on_time(&self, log: &OutputLog, (from, to): Period) -> bool {
        let longest = Span(self.commit_interval.0.saturating_add(self.commit_interval.0 / 20));
        let earliest = SimTime(from.0.saturating_sub(longest.0));
        let mut previous = SortedMap::<u32, SimTime>::new();
        longest > Span::ZERO
            && log
                .restarts
                .iter()
                .all(|(at, restored)| *at > to || restored.is_some_and(|at| at < earliest))
            && log.within((earliest, to.after(Span(1)))).iter().all(|batch| {
                let previous = previous.insert(batch.partition, batch.at);
                let is_due = previous.is_some_and(|at| batch.at.since(at) <= longest);
                batch.at < from || is_due && batch.most <= self.normal
            })
    }

    /// The longest recovery from a fault or a restart. Those that overlap count as one.
    pub(super) fn longest_recovery(
        &self,
        log: &OutputLog,
        faults: &[FaultBand],
    ) -> Option<Recovery> {
        let caught_up = |since| self.caught_up(log, SimTime(since)).map(|at| at.0);
        let mut all: Vec<Recovery> = Vec::new();
        for (detected, restored) in &log.restarts {
            let restored_ns = restored.map(|at| at.0);
            let caught_up_ns = restored_ns.and_then(caught_up);
            let calm = all.last().map_or(0, |last| last.caught_up_ns.unwrap_or(u64::MAX));
            if let Some(last) = all.last_mut().filter(|_| detected.0 < calm) {
                *last = Recovery { restored_ns, caught_up_ns, ..*last };
                continue;
            }
            // The cause is the first fault from which the output had not recovered by then.
            let starts =
                faults.iter().map(|f| f.from_ns).filter(|at| (calm..=detected.0).contains(at));
            let cause = starts.clone().find(|at| caught_up(*at).is_none_or(|up| up > detected.0));
            let failed_ns = cause.or(starts.max()).unwrap_or(detected.0);
            all.push(Recovery {
                failed_ns,
                detected_ns: Some(detected.0),
                restored_ns,
                caught_up_ns,
            });
        }
        for failed_ns in faults.iter().map(|fault| fault.from_ns).filter(|at| *at < self.period.1.0)
        {
            let covers = |one: &Recovery| {
                (one.failed_ns..=one.caught_up_ns.unwrap_or(u64::MAX)).contains(&failed_ns)
            };
            if !all.iter().any(covers) {
                let caught_up_ns = caught_up(failed_ns);
                all.push(Recovery {
                    failed_ns,
                    detected_ns: None,
                    restored_ns: None,
                    caught_up_ns,
                });
            }
        }
        if self.is_behind(log) {
            let last = all.into_iter().max_by_key(|one| one.failed_ns)?;
            // In a series of restarts, the time until the last one is no restore time.
            let is_only_restart = log.restarts.last().map(|(at, _)| at.0) == last.detected_ns;
            let is_restored = is_only_restart && self.job != Some(JobStatus::Failed);
            let restored_ns = last.restored_ns.filter(|_| is_restored);
            return Some(Recovery { restored_ns, caught_up_ns: None, ..last });
        }
        all.into_iter().filter(|one| one.caught_up_ns.is_some()).max_by_key(Recovery::total_ns)
    }
}
