//! Passive health checks: the balancer infers a backend's health from ordinary requests.
//!
//! After `max_fails` failed attempts, a backend is marked down for `fail_timeout`. It then gets one
//! trial request, and returns to rotation if it responds. Envoy calls this outlier detection.
//!
//! Source: nginx 1.22, `max_fails` and `fail_timeout`, in `ngx_http_upstream_round_robin.c`.

use rehearsal_sim::time::{LocalTime, Span};

use super::{Balancer, Fx, Timer};
use crate::load_balancing::options::Options;

/// How long the `fail_timeout` that starts at `start` lasts. nginx tests
/// `now - checked <= fail_timeout` in whole seconds, which holds until the last second has ended.
fn fail_timeout(start: LocalTime, fx: &Fx<'_>) -> Span {
    let (timeout, second) = (fx.config().fail_timeout, Span::secs(1).0);
    match Options::of(fx).coarse_fail_timeout {
        Some(true) => Span(timeout.0.saturating_add(second - start.0 % second)),
        _ => timeout,
    }
}

impl Balancer {
    /// Counts a failed attempt, and marks the backend down if it has reached `max_fails`.
    pub(super) fn record_failure(&mut self, backend: usize, fx: &mut Fx<'_>) {
        let max_fails = self.rules.max_fails;
        self.has_failures = true;
        self.picker.policy().failed(&self.pool, backend, max_fails);
        let health = &mut self.health[backend];
        health.fails += 1;
        (health.failed_at, health.checked_at) = (fx.now(), fx.now());
        // nginx never marks a backend down if it is the only one configured.
        if max_fails > 0 && health.fails >= max_fails && self.backends.count() > 1 {
            self.mark_down(backend, fx);
        }
    }

    /// Takes a backend out of rotation for `fail_timeout`.
    fn mark_down(&mut self, backend: usize, fx: &mut Fx<'_>) {
        fx.arm(Timer::Return(backend as u32), fail_timeout(fx.now(), fx));
        if !std::mem::replace(&mut self.health[backend].is_passively_down, true) {
            fx.count("put_aside", 1);
            self.on_health_change(backend, fx);
        }
    }

    /// Returns a backend to rotation for a trial request.
    pub(super) fn on_fail_timeout(&mut self, backend: usize, fx: &mut Fx<'_>) {
        self.health[backend].is_passively_down = false;
        self.on_health_change(backend, fx);
    }

    /// Records that a backend got a request. If this is a trial request, the backend is marked down
    /// again until it responds.
    pub(super) fn record_dispatch(&mut self, backend: usize, fx: &mut Fx<'_>) {
        let max_fails = self.rules.max_fails;
        // Until some attempt has failed, `checked_at` need not be updated: a failure overwrites it.
        if max_fails == 0 || !self.has_failures {
            return;
        }
        let health = &mut self.health[backend];
        if fx.now().since(health.checked_at) > fail_timeout(health.checked_at, fx) {
            health.checked_at = fx.now();
        }
        if health.fails >= max_fails && self.backends.count() > 1 {
            self.mark_down(backend, fx);
        }
    }

    /// Records a response from a backend. This resets the backend's failure count only if a request
    /// was dispatched to it more than `fail_timeout` after its latest failure.
    pub(super) fn record_success(&mut self, backend: usize, fx: &mut Fx<'_>) {
        if !self.has_failures {
            return;
        }
        let health = &mut self.health[backend];
        if health.fails == 0 || health.failed_at >= health.checked_at {
            return;
        }
        health.fails = 0;
        if std::mem::replace(&mut health.is_passively_down, false) {
            fx.disarm(Timer::Return(backend as u32));
            self.on_health_change(backend, fx);
        }
    }
}
