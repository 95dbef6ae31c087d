//! What the products do by default, each value with its source.

use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::config::{Config, Policy};
use super::options::Options;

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

/// What a balancer does when things go wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Rules {
    /// How long it waits for an answer.
    ///
    /// HAProxy: `timeout server`, which has no default; 50 s is in the configuration that Debian ships.
    /// nginx: `proxy_read_timeout`, 60 s.
    pub timeout: Span,
    /// Whether a request that was not answered in time goes to another backend. nginx:
    /// `proxy_next_upstream error timeout`; HAProxy: `retry-on conn-failure`, so no.
    pub retries_silence: bool,
    /// How often a request is tried again; `None`: at every backend once.
    ///
    /// HAProxy: `retries`, 3. nginx: `proxy_next_upstream_tries`, 0, which is no bound.
    pub retries: Option<u32>,
    /// Whether a request that was refused goes to another backend. HAProxy: `option redispatch`, off.
    pub redispatch: bool,
    /// Whether it then avoids every backend that the request failed at, and not the last one only.
    pub avoids_all: bool,
    /// How long it waits before it tries the same backend again. HAProxy: the lesser of one second and
    /// `timeout connect` (state `SC_ST_TAR` in `backend.c`).
    pub turn_around: Span,
    /// How long a request waits that nobody has room for; `None`: it fails at once.
    ///
    /// HAProxy: `timeout queue`, by default `timeout connect`, 5 s in Debian's configuration. nginx: the
    /// queue is in its commercial version only.
    pub queue: Option<Span>,
    /// After how many failures a backend is put aside. nginx: `max_fails`, 1. HAProxy: `observe`, off.
    pub max_fails: u32,
}

impl Rules {
    /// Applies the timeouts that the scenario sets.
    pub(super) fn with(self, options: &Options) -> Rules {
        let connect = options.connect_timeout;
        Rules {
            turn_around: self.turn_around.min(connect.unwrap_or(self.turn_around)),
            queue: self.queue.map(|default| options.queue_timeout.or(connect).unwrap_or(default)),
            ..self
        }
    }
}

impl Profile {
    /// The default connect timeout. Debian's HAProxy configuration has 5 s. nginx needs none,
    /// because it handles connect and read timeouts alike and both default to 60 s.
    pub(super) fn connect_timeout(self, rules: &Rules) -> Option<Span> {
        (self == Profile::Haproxy26).then(|| Span::secs(5).min(rules.timeout))
    }

    /// The rules of a product, and what the scenario says otherwise.
    pub fn rules(self, config: &Config) -> Rules {
        let rules = match self {
            Profile::Haproxy26 => Rules {
                timeout: Span::secs(50),
                retries_silence: false,
                retries: Some(3),
                redispatch: false,
                avoids_all: false,
                turn_around: Span::secs(1),
                queue: Some(Span::secs(5)),
                max_fails: 0,
            },
            Profile::Nginx122 => Rules {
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
        Rules {
            timeout: config.timeout.unwrap_or(rules.timeout),
            retries: config.retries.or(rules.retries),
            redispatch: config.redispatch.unwrap_or(rules.redispatch),
            max_fails: config.max_fails.unwrap_or(rules.max_fails),
            ..rules
        }
    }

    /// What a policy is called exactly that products do in their own ways.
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
