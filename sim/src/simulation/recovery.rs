//! The time that client operations take to recover from the last fault.

use super::engine::Engine;
use super::expectations::{Finding, format_against, operations};
use super::failures::NOTABLE;
use super::operation_log::{ALL_TIME, OperationLog, Row, Status, nearest_rank};
use super::progress::{DEADLINE, Progress, Stall, UNANSWERED};
use crate::time::{SimTime, Span};

/// A service has not recovered if it has more than this many failures beyond the tolerated share.
const EXCESS: u64 = 5;

/// How operations fared before the first fault.
struct Baseline {
    /// Three times the 99th percentile of latency.
    slow: Span,
    /// The share of failures that counts as normal, per thousand.
    tolerated: u64,
}

impl Baseline {
    fn of(log: &OperationLog, first_fault: SimTime) -> Baseline {
        let before = &log.rows[..log.rows.len() - log.called_since(first_fault).len()];
        let settled =
            before.iter().filter(|it| it.status != Status::Open && it.ended < first_fault);
        let failed = settled.clone().filter(|row| row.has_failed()).count();
        let usual = failed as u64 * 1000 / settled.count().max(1) as u64;
        // Many calls with hardly a failure justify a lower tolerance. A timeout can occur after the
        // fault, so this counts every call.
        let lost = before.iter().filter(|row| row.status != Status::Ok).count() as u64;
        let strict = 10 + 4000 * (lost + 3) / before.len().max(1) as u64;

        let mut latencies = log.latencies((SimTime::ZERO, first_fault));
        if (latencies.len() as u64) < NOTABLE {
            let latest = log.rows.iter().rev().filter(|row| row.status == Status::Ok);
            latencies.extend(latest.zip(0..NOTABLE).map(|(row, _)| row.latency().0).min());
        }
        latencies.sort_unstable();
        Baseline {
            slow: Span(nearest_rank(&latencies, 100).unwrap_or(0).saturating_mul(3)),
            tolerated: (usual * 3 / 2 + 100).min((usual + 1000) / 2).min(strict),
        }
    }
}

/// The operations from the end of the last fault until their failure rate returned to normal.
struct Aftermath<'a> {
    rows: &'a [Row],
    /// How many of them failed or waited too long.
    bad: usize,
    later: &'a [Row],
}

impl<'a> Aftermath<'a> {
    /// Finds the change point of a cumulative sum (Page 1954): the prefix of `rows` in which bad
    /// operations exceed the tolerated share by the most.
    fn of(rows: &'a [Row], tolerated: u64, is_bad: impl Fn(&Row) -> bool) -> Aftermath<'a> {
        let (mut bad, mut most, mut worst) = (0, EXCESS * 1000, (0, 0));
        for (count, row) in (1..).zip(rows) {
            bad += usize::from(is_bad(row));
            let excess = (bad as u64 * 1000).saturating_sub(count as u64 * tolerated);
            if excess > most {
                (most, worst) = (excess, (count, bad));
            }
        }
        let (rows, later) = rows.split_at(worst.0);
        Aftermath { rows, bad: worst.1, later }
    }

    /// Whether later operations confirm the recovery.
    fn is_confirmed(&self) -> bool {
        let Some(failed) = self.rows.last() else { return true };
        let later = &self.later[self.later.partition_point(|row| row.called <= failed.called)..];
        // Require two seconds of later calls, because those of the last second are too recent to
        // count as unanswered.
        let is_long =
            later.last().is_some_and(|last| last.called.since(failed.called).0 >= 2 * UNANSWERED.0);
        let unserved = later.iter().filter(|row| row.status != Status::Ok).count();
        let spacing = self.rows.len() / self.bad;
        later.len() >= (5 * spacing).max(10)
            && (is_long || unserved * (2 * spacing).max(10) <= later.len())
    }

    /// If the workload stopped during a backlog that was then served in full, the time of that.
    fn drained(&self) -> Option<SimTime> {
        let mut all = self.rows.iter().chain(self.later);
        all.try_fold(SimTime::ZERO, |at, row| (row.status == Status::Ok).then(|| at.max(row.ended)))
    }

    fn describe(&self, limit: Span) -> String {
        let what = match self.rows.iter().filter(|row| row.has_failed()).count() {
            0 => format!("waited over {limit}"),
            failed if failed == self.bad => "failed".to_owned(),
            _ => format!("failed or waited over {limit}"),
        };
        let (bad, all) = (self.bad, self.rows.len());
        format!("; {bad} of the first {all} operations after the last fault {what}")
    }
}

impl OperationLog {
    /// Why a recovery that seems to take longer than `bound` from `healed` may not have: the run
    /// ended first, or nothing was called in time.
    fn why_untested(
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

    /// Compares the later half of the calls since `healed` with those before `first_fault`.
    fn lasting_damage(&self, first_fault: SimTime, healed: SimTime) -> Option<Damage> {
        let summary = |rows: &[Row], until: SimTime| {
            let ended = rows.iter().filter(|row| row.status != Status::Open && row.ended < until);
            let mut latencies: Vec<u64> = ended.clone().map(|row| row.latency().0).collect();
            latencies.sort_unstable();
            let (failed, all) =
                (ended.filter(|row| row.has_failed()).count() as u64, latencies.len() as u64);
            (failed, all, nearest_rank(&latencies, 10).filter(|_| all >= NOTABLE).map(Span))
        };
        let (usual, earlier, before) = summary(&self.rows, first_fault);
        let after = self.called_since(healed);
        let late = &after[after.len() / 2..];
        let (failed, all, p90) = summary(late, ALL_TIME.1);
        let persists = late[late.len() / 2..].iter().any(Row::has_failed);
        if persists && failed > EXCESS && failed * earlier.max(1) > 4 * usual * all {
            return Some(Damage::Failures { after: [failed, all], before: [usual, earlier] });
        }
        let (after, before) = (p90?.min(summary(&late[late.len() / 2..], ALL_TIME.1).2?), before?);
        (after.0 / 3 > before.0).then_some(Damage::Latency { after, before })
    }
}

/// What stayed worse after a recovery.
enum Damage {
    /// The numbers of failed operations and of all.
    Failures { after: [u64; 2], before: [u64; 2] },
    /// The 90th percentile.
    Latency { after: Span, before: Span },
}

impl Damage {
    fn is_serious(&self, limit: Span) -> bool {
        !matches!(self, Damage::Latency { after, .. } if *after <= limit)
    }

    fn describe(&self) -> String {
        match self {
            Damage::Failures { after: [failed, all], before: [usual, earlier] } => {
                format!(", but {failed} of the last {all} failed ({usual} of {earlier} before)")
            }
            Damage::Latency { after, before } => {
                format!(", but p90 is still {after} ({before} before)")
            }
        }
    }
}

impl<'a> dyn Engine<'a> + '_ {
    /// The warning for a recovery whose bound holds although latency is still raised.
    pub(super) fn recovery_warning(&self) -> Option<&'static str> {
        let env = self.env();
        let first_fault = SimTime(env.bands.first()?.from_ns);
        let damage = env.operation_log.lasting_damage(first_fault, env.last_fault_end)?;
        matches!(damage, Damage::Latency { .. })
            .then_some("latency stayed raised after the last fault")
    }

    /// Checks `recovered_within`. A few successes before a lasting stall are no recovery.
    pub(super) fn recovered(&self, most: Span, stall: Option<&Stall>) -> Finding {
        let found = self.first_recovery(most);
        match stall.filter(|_| found.holds == Some(true)) {
            Some(Stall {
                progress: Progress::Excused(why) | Progress::Stuck(why), since, ..
            }) => {
                let lasted = self.now().since(self.env().last_fault_end.max(*since));
                let holds = (lasted > most.max(DEADLINE)).then_some(false);
                Finding { measured: why.clone(), holds, ..found }
            }
            _ => found,
        }
    }

    /// The time of a completed recovery does not depend on the bound.
    fn first_recovery(&self, most: Span) -> Finding {
        let env = self.env();
        let (log, healed) = (&env.operation_log, env.last_fault_end);
        let Some(first_fault) = env.bands.first().map(|band| SimTime(band.from_ns)) else {
            return Finding::unexamined("no fault was injected", "faults");
        };
        let evidence = operations(log.active((healed, ALL_TIME.1)));
        let baseline = Baseline::of(log, first_fault);
        let limit = baseline.slow.max(UNANSWERED);
        // Under a lasting fault, a higher latency can be the new normal.
        let after = log.called_since(healed);
        let latest = after
            .iter()
            .rev()
            .filter(|row| row.status == Status::Ok)
            .take(after.len().div_ceil(10));
        let normal = latest.map(Row::latency).max().filter(|_| self.has_lasting_fault());
        let is_bad = |row: &Row| match row.status {
            Status::Ok => row.latency() > limit && Some(Span(row.latency().0 / 2)) > normal,
            Status::Open => env.now.since(row.called) >= limit,
            Status::Failed | Status::Unknown => true,
        };
        let aftermath = Aftermath::of(after, baseline.tolerated, is_bad);
        let drained = aftermath.drained().filter(|_| !aftermath.is_confirmed());
        let is_over = aftermath.is_confirmed() || drained.is_some();
        let bad_until = drained.or(aftermath.rows.last().map(|row| row.called)).unwrap_or(healed);
        let successes = log.successes((bad_until, ALL_TIME.1));
        let recovery = successes.map(|row| row.ended.since(healed)).min();
        if let Some(reason) = log.why_untested(healed, recovery, most, env.now) {
            return Finding::undecided(&reason, evidence);
        }
        let Some(mut span) = recovery else {
            let measured = match log.successes((healed, ALL_TIME.1)).next() {
                Some(_) => format!("never{}", aftermath.describe(limit)),
                None => "nothing succeeded after the last fault".to_owned(),
            };
            return Finding::new(&measured, false, evidence);
        };
        let mut part = None;
        if let Some(late) = self.latest_recovery(baseline.slow, bad_until) {
            let (time, group) = (late.until.since(healed), self.describe_group(late.group));
            if late.is_ongoing && (is_over || (span <= most && time > most)) {
                let (span, time) = (time.max(span), format_against(time.max(span), most));
                let measured = format!("at least {time}: {group} did not succeed again");
                return Finding { measured, holds: (span > most).then_some(false), evidence };
            } else if time > span {
                (span, part) = (time, Some(group));
            }
        }
        let mut measured = format_against(span, most);
        if !is_over {
            let has_failures = aftermath.rows.iter().any(Row::has_failed);
            let what = if has_failures { "failures" } else { "the backlog" };
            measured = format!("at least {measured}, as {what} lasted until the end");
        } else if let Some(group) = part {
            measured += &format!(", for {group}");
        }
        if is_over && span <= most {
            let damage = log.lasting_damage(first_fault, healed.after(span));
            measured.extend(damage.as_ref().map(Damage::describe));
            if damage.is_some_and(|damage| damage.is_serious(limit)) && self.has_lasting_fault() {
                return Finding::undecided(&measured, evidence);
            }
        } else if !aftermath.rows.is_empty() {
            measured += &aftermath.describe(limit);
        }
        if span <= most && !is_over {
            Finding::undecided(&measured, evidence)
        } else {
            Finding::new(&measured, span <= most, evidence)
        }
    }
}
