//! Applies the restart strategy.

use rehearsal_protocols_streaming::dataflow::config::Restart;
use rehearsal_protocols_streaming::dataflow::restarts::Restarts;
use rehearsal_sim::time::{LocalTime, Span};

use crate::pipeline::Fx;

pub(super) enum Decision {
    Restart(LocalTime),
    /// The failure becomes part of a restart that is already scheduled.
    Merge(LocalTime),
    GiveUp,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Backoff {
    limited: Restarts,
    /// Exponential backoff: the restarts since its last reset, and the time of the latest.
    attempts: u32,
    latest: Option<LocalTime>,
}

/// Multiplies a duration. The result is at most about 30 years.
#[allow(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn scale(span: Span, factor: f64) -> Span {
    Span((span.0 as f64 * factor).min(1e18) as u64)
}

impl Backoff {
    pub(super) fn new(now: LocalTime) -> Backoff {
        Backoff { limited: Restarts::new(now), attempts: 0, latest: None }
    }

    pub(super) fn on_failure(&mut self, fx: &mut Fx<'_>) -> Decision {
        let (config, now) = (&fx.config().flink, fx.now());
        let strategy = config.restart();
        let Restart::Exponential { first, most, reset } = strategy else {
            let delay = self.limited.fail(&strategy, now);
            return delay.map_or(Decision::GiveUp, |delay| Decision::Restart(now + delay.lo));
        };
        match self.latest {
            Some(latest) if now <= latest => return Decision::Merge(latest),
            Some(latest) if now.since(latest) >= reset => self.attempts = 0,
            _ => {}
        }
        let delay = (0..self.attempts).fold(first, |delay, _| scale(delay, config.multiplier));
        let jitter = scale(delay, config.jitter).0;
        let delay = Span(delay.0.saturating_sub(jitter) + fx.pick(2 * jitter + 1));
        let restart = now + delay.min(most).max(first);
        (self.attempts, self.latest) = (self.attempts + 1, Some(restart));
        if config.attempts.is_some_and(|limit| self.attempts > limit) {
            Decision::GiveUp
        } else {
            Decision::Restart(restart)
        }
    }
}
