//! Flink's restart strategies, which decide whether a failed job restarts and after what delay.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::time::{LocalTime, Span, SpanRange};

use super::config::Restart;
use super::region::after;

/// The number of consecutive restarts without a checkpoint or commit that counts as a restart loop.
#[doc(hidden)]
pub const LOOP: i64 = 3;

/// Adds a warning about repeated restarts to the run's summary. The warning says "restart loop" if
/// the job never recovered. This is not a stable API.
#[doc(hidden)]
pub fn warn_of_restart_loop(run: &mut Assessment) {
    if run.metric("restart_loop") > 0 {
        run.warn_metric("consecutive_restarts_max", "restart loop, restarts without a commit");
    } else if run.metric("consecutive_restarts_max") >= LOOP {
        run.warn_fault_metric("consecutive_restarts_max", "restarts in a row");
    }
}

/// The failure history that the restart strategies need.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Restarts {
    /// The number of failures so far.
    count: u32,
    /// The previous exponential backoff before jitter, or zero before the first failure.
    backoff: Span,
    /// The time at which the job last started running.
    since: LocalTime,
    /// The times of the failures within the failure-rate interval.
    failures: Vec<LocalTime>,
    /// The time of the latest restart scheduled by exponential backoff, which may be in the future.
    next_restart: Option<LocalTime>,
}

impl Restarts {
    #[doc(hidden)]
    pub fn new(now: LocalTime) -> Restarts {
        Restarts {
            count: 0,
            backoff: Span::ZERO,
            since: now,
            failures: Vec::new(),
            next_restart: None,
        }
    }

    /// Records that the job has started running.
    #[doc(hidden)]
    pub fn on_running(&mut self, now: LocalTime) {
        self.since = now;
    }

    /// Records a failure. Returns the range from which to draw the restart delay, or `None` if the
    /// job must not restart.
    #[doc(hidden)]
    pub fn fail(&mut self, strategy: &Restart, now: LocalTime) -> Option<SpanRange> {
        self.count += 1;
        match *strategy {
            Restart::Never {} => None,
            Restart::FixedDelay { attempts, delay } => {
                (self.count <= attempts).then_some(delay.into())
            }
            Restart::FailureRate { failures, interval, delay } => {
                self.failures.push(now);
                self.failures.retain(|at| now.since(*at) < interval);
                (self.failures.len() <= failures as usize).then_some(delay.into())
            }
            Restart::Exponential { first, most, reset } => {
                let longer = Span(self.backoff.0.saturating_add(self.backoff.0 / 2));
                let is_first = self.backoff == Span::ZERO || now.since(self.since) >= reset;
                self.backoff = if is_first { first } else { longer.min(most) };
                let jitter = self.backoff.0 / 10;
                let (lo, hi) = (Span(self.backoff.0 - jitter), Span(self.backoff.0 + jitter));
                Some(SpanRange { lo, hi })
            }
        }
    }

    /// Returns the remaining time of the current exponential backoff, if any. A failure during the
    /// backoff shares the restart that is already scheduled.
    pub(super) fn pending_delay(&self, now: LocalTime) -> Option<Span> {
        self.next_restart.filter(|restart| now < *restart).map(|restart| restart.since(now))
    }

    /// Like [`Restarts::fail`], but returns one delay with the jitter applied, and grows an
    /// exponential backoff by `multiplier`. `pick(n)` returns a random number below `n`.
    pub(super) fn delay(
        &mut self,
        strategy: &Restart,
        multiplier: f64,
        now: LocalTime,
        pick: impl FnOnce(u64) -> u64,
    ) -> Option<Span> {
        let Restart::Exponential { first, most, reset } = *strategy else {
            return self.fail(strategy, now).map(|delay| delay.lo);
        };
        let is_first = self.next_restart.is_none_or(|restart| now.since(restart) >= reset);
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // Saturation is fine.
        let longer = Span((self.backoff.0 as f64 * multiplier) as u64);
        self.backoff = if is_first { first } else { longer };
        let jitter = self.backoff.0 / 10;
        let drawn = Span((self.backoff.0 - jitter).saturating_add(pick(2 * jitter + 1)));
        let delay = drawn.min(most).max(first);
        self.next_restart = Some(after(now, delay));
        Some(delay)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the mean restart delay in milliseconds after each failure. `failures` are times in
    /// seconds.
    fn waits(strategy: &Restart, failures: &[u64]) -> Vec<Option<u64>> {
        let mut restarts = Restarts::new(LocalTime(0));
        let at = |second: u64| LocalTime(Span::secs(second).0);
        let mut wait = |second: &u64| {
            let span = restarts.fail(strategy, at(*second))?;
            restarts.on_running(at(*second + 1));
            Some((span.lo.0 + span.hi.0) / 2_000_000)
        };
        failures.iter().map(&mut wait).collect()
    }

    #[test]
    fn exponential_delays_follow_the_multiplier_within_their_bounds() {
        let (second, at) = (Span::secs(1), |seconds| LocalTime(Span::secs(seconds).0));
        let strategy =
            Restart::Exponential { first: second, most: second * 20, reset: second * 60 };
        let mut restarts = Restarts::new(at(0));
        let mut shortest = |now| restarts.delay(&strategy, 3.0, at(now), |_| 0).unwrap().0;
        let delays = [0, 30, 60, 90, 200].map(|now| shortest(now) / 1_000_000);
        assert_eq!(delays, [1000, 2700, 8100, 20_000, 1000]);
        assert_eq!(restarts.pending_delay(at(200)), Some(second));
        assert_eq!(restarts.pending_delay(at(201)), None);
    }

    #[test]
    fn each_strategy_applies_its_delays_and_limits() {
        let second = Span::secs(1);
        assert_eq!(waits(&Restart::Never {}, &[1]), [None]);
        let fixed = Restart::FixedDelay { attempts: 2, delay: second };
        assert_eq!(waits(&fixed, &[1, 2, 3]), [Some(1000), Some(1000), None]);
        let rate = Restart::FailureRate { failures: 2, interval: Span::secs(10), delay: second };
        assert_eq!(
            waits(&rate, &[1, 2, 12, 13, 14]),
            [1000, 1000, 1000, 1000, 0].map(|ms| { (ms > 0).then_some(ms) })
        );
        let longer = Restart::Exponential { first: second, most: second * 2, reset: second * 60 };
        let expected = [1000, 1500, 2000, 2000, 1000].map(Some);
        assert_eq!(waits(&longer, &[1, 2, 3, 4, 100]), expected);
    }
}
