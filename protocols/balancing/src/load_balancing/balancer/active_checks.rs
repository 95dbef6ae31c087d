//! Active health checks: the balancer probes each backend periodically.
//!
//! `fall` consecutive failures mark a backend down, and `rise` consecutive successes mark it up.
//! Like HAProxy, the balancer tracks both with one score per backend:
//!
//! ```text
//!   0 .. rise - 1                down: a success adds 1, and a failure resets the score to 0
//!   rise .. rise + fall - 1      up: a failure subtracts 1, and a success restores the maximum
//! ```
//!
//! A backend that changes state jumps to the far end of its new range.
//!
//! Source: HAProxy 2.6, `check`, `inter`, `fall` and `rise` in the manual.

use rehearsal_sim::mutant;
use rehearsal_sim::time::Span;

use super::health::UNCHECKED;
use super::{Balancer, Bug, Fx, Health, Message, Picker, Timer};
use crate::load_balancing::Checks;
use crate::load_balancing::message::CHECK_REJECTED;
use crate::load_balancing::options::Options;

impl Balancer {
    /// Schedules the first check of each backend. As in HAProxy, the checks are spread over one
    /// interval.
    pub(super) fn start_checks(&self, fx: &mut Fx<'_>) {
        let Some(checks) = &fx.config().checks else { return };
        let count = self.backends.count() as u64;
        for backend in 0..count {
            let offset = u128::from(checks.interval.0) * u128::from(backend) / u128::from(count);
            fx.arm(Timer::Check(backend as u32), Span(offset as u64));
        }
    }

    pub(super) fn send_check(&mut self, backend: usize, fx: &mut Fx<'_>) {
        let Some(checks) = &fx.config().checks else { return };
        let health = &mut self.health[backend];
        health.check += 1;
        (health.is_check_pending, health.check_sent) = (true, fx.now());
        fx.send(self.backends.at(backend), Message::Check { number: health.check });
        fx.arm(Timer::NoHealth(backend as u32), checks.timeout.unwrap_or(checks.interval));
    }

    /// Handles a backend's response to a check, unless that check has already timed out.
    pub(super) fn on_healthy(
        &mut self,
        backend: usize,
        number: u64,
        is_draining: bool,
        fx: &mut Fx<'_>,
    ) {
        let health = &self.health[backend];
        if !health.is_check_pending || health.check != number & !CHECK_REJECTED {
            return;
        }
        fx.disarm(Timer::NoHealth(backend as u32));
        self.set_draining(backend, is_draining, fx);
        self.on_check_result(backend, number & CHECK_REJECTED == 0, fx);
        mutant!(fx, Bug::ScheduleBeginsAnew, (), self.reset_policy(fx));
    }

    /// Handles a refused check. The backend's process is down, so the requests that were sent to it
    /// before the check are lost too.
    pub(super) fn on_refused_check(&mut self, backend: usize, number: u64, fx: &mut Fx<'_>) {
        let Health { is_check_pending, check, check_sent, .. } = self.health[backend];
        if is_check_pending && check == number {
            fx.disarm(Timer::NoHealth(backend as u32));
            self.on_check_result(backend, false, fx);
            self.reset_connections(backend, check_sent, fx);
        }
    }

    /// Updates a backend's score. The next check starts one interval after this one ends.
    pub(super) fn on_check_result(&mut self, backend: usize, is_healthy: bool, fx: &mut Fx<'_>) {
        let Some(checks) = &fx.config().checks else { return };
        fx.arm(Timer::Check(backend as u32), checks.interval);
        let health = &mut self.health[backend];
        let was_up = health.is_up;
        health.is_check_pending = false;
        health.score = next_score(health.score, is_healthy, checks);
        health.is_up = health.score >= checks.rise;
        if was_up && !health.is_up {
            fx.count("downs", 1);
            self.on_health_change(backend, fx);
        } else if !was_up && health.is_up {
            fx.count("ups", 1);
            self.start_slow_start(backend, fx);
            self.on_health_change(backend, fx);
        }
    }

    /// Discards the policy's state. Only the planted bug `schedule-begins-anew` does this.
    fn reset_policy(&mut self, fx: &Fx<'_>) {
        self.picker = Picker::with_options(fx.config(), Options::of(fx), &self.pool);
    }
}

/// Returns a backend's health score after a check. The initial score is `rise`, the lowest that
/// counts as up, so a backend that fails its very first check is marked down immediately.
fn next_score(score: u32, is_healthy: bool, checks: &Checks) -> u32 {
    let max_score = checks.rise + checks.fall - 1;
    let score = if score == UNCHECKED { checks.rise } else { score };
    match is_healthy {
        true if score + 1 >= checks.rise => max_score,
        true => score + 1,
        false if score > checks.rise => score - 1,
        false => 0,
    }
}
