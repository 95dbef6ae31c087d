//! The failure-handling defaults of HAProxy and nginx, each with its source.

use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::config::{Config, Policy};
use super::options::{Options, RetryOn};

/// The product whose behaviour and defaults the balancer emulates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Profile {
    /// HAProxy 2.6: retries a refused request on the same backend after one second, and queues
    /// requests when all backends are full.
    #[default]
    #[serde(rename = "haproxy-2.6")]
    Haproxy26,
    /// nginx 1.22: retries a failed request on the next backend immediately and marks the failed
    /// backend down. Rejects requests when all backends are full.
    #[serde(rename = "nginx-1.22")]
    Nginx122,
}

/// How a balancer handles failures and overload: a product's defaults plus the scenario's settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FailureRules {
    /// The time to wait for a backend's response.
    ///
    /// HAProxy: `timeout server`, which has no default. Debian's configuration sets 50 s. nginx:
    /// `proxy_read_timeout`, 60 s.
    pub timeout: Span,
    /// Whether a request that got no response is retried by default.
    ///
    /// HAProxy: no (`retry-on conn-failure`). nginx: yes (`proxy_next_upstream error timeout`).
    pub retries_silence: bool,
    /// The maximum number of retries. `None` means that each backend is tried once.
    ///
    /// HAProxy: `retries`, 3. nginx: `proxy_next_upstream_tries`, 0, which means no limit.
    pub retries: Option<u32>,
    /// Whether a retry can go to another backend. HAProxy: `option redispatch`, off. nginx: always.
    pub redispatch: bool,
    /// Whether a retry avoids all backends that failed (nginx), or only the last one (HAProxy).
    pub avoids_all: bool,
    /// The delay before the same backend is retried. HAProxy: one second, or `timeout connect` if
    /// that is shorter (the turn-around state `SC_ST_TAR` in `backend.c`).
    pub turn_around: Span,
    /// The time that a request may wait for a connection slot. `None` means that there is no queue.
    ///
    /// HAProxy: `timeout queue`, which defaults to `timeout connect`, 5 s in Debian's
    /// configuration. nginx: only the commercial version has a queue.
    pub queue: Option<Span>,
    /// The number of failed requests that mark a backend down, or 0 to disable passive health
    /// checks. nginx: `max_fails`, 1. HAProxy: `observe`, off.
    pub max_fails: u32,
}

impl FailureRules {
    /// Applies the timeouts that the scenario sets.
    pub(super) fn with(self, options: &Options) -> FailureRules {
        let connect = options.connect_timeout;
        FailureRules {
            turn_around: self.turn_around.min(connect.unwrap_or(self.turn_around)),
            queue: self.queue.map(|default| options.queue_timeout.or(connect).unwrap_or(default)),
            ..self
        }
    }
}

impl Profile {
    /// The connect timeout. Debian's HAProxy configuration has 5 s. nginx's default equals that of
    /// its read timeout, so it needs one only if the two failures can be retried differently.
    pub(super) fn connect_timeout(self, rules: &FailureRules, options: &Options) -> Option<Span> {
        let can_differ = options.non_idempotent.is_some() || options.retry_on.is_some();
        options.connect_timeout.or(match self {
            Profile::Haproxy26 => Some(Span::secs(5).min(rules.timeout)),
            Profile::Nginx122 => can_differ.then_some(rules.timeout),
        })
    }

    /// The failures that are retried: HAProxy's `retry-on`, or nginx's `proxy_next_upstream`.
    pub(super) fn retry_on(self, options: &Options) -> &[RetryOn] {
        options.retry_on.as_deref().unwrap_or(match self {
            Profile::Haproxy26 => &[RetryOn::ConnFailure],
            Profile::Nginx122 => &[RetryOn::Error, RetryOn::Timeout],
        })
    }

    /// Whether a non-idempotent request is retried after it was sent. HAProxy ignores the method.
    /// nginx exempts POST, LOCK and PATCH (`ngx_http_upstream_next`).
    pub(super) fn retries_non_idempotent(self, options: &Options) -> bool {
        options.retry_non_idempotent.unwrap_or(self == Profile::Haproxy26)
    }

    /// Returns the product's defaults, overridden by the settings in `config`.
    #[doc(hidden)]
    pub fn rules(self, config: &Config) -> FailureRules {
        let rules = match self {
            Profile::Haproxy26 => FailureRules {
                timeout: Span::secs(50),
                retries_silence: false,
                retries: Some(3),
                redispatch: false,
                avoids_all: false,
                turn_around: Span::secs(1),
                queue: Some(Span::secs(5)),
                max_fails: 0,
            },
            Profile::Nginx122 => FailureRules {
                timeout: Span::secs(60),
                retries_silence: true,
                retries: None,
                redispatch: true,
                avoids_all: true,
                turn_around: Span::ZERO,
                queue: None,
                max_fails: 1,
            },
        };
        FailureRules {
            timeout: config.timeout.unwrap_or(rules.timeout),
            retries: config.retries.or(rules.retries),
            redispatch: config.redispatch.unwrap_or(rules.redispatch),
            max_fails: config.max_fails.unwrap_or(rules.max_fails),
            ..rules
        }
    }

    /// Resolves `round_robin` and `least_connections` to this product's variant. Returns any other
    /// policy unchanged.
    pub fn policy(self, policy: Policy) -> Policy {
        match (policy, self) {
            (Policy::RoundRobin, Profile::Haproxy26) => Policy::HaproxyRoundrobin,
            (Policy::RoundRobin, Profile::Nginx122) => Policy::NginxRoundRobin,
            (Policy::LeastConnections, Profile::Haproxy26) => Policy::HaproxyLeastconn,
            (Policy::LeastConnections, Profile::Nginx122) => Policy::NginxLeastConn,
            (policy, _) => policy,
        }
    }
}
