//! The keys of `[load-balancing]` that are stored in a config extension, because adding fields to
//! [`Config`] would break its released API.

use rehearsal_protocols_common::hashing::haproxy::Function;
use rehearsal_protocols_common::limits;
use rehearsal_sim::extension::ConfigExtension;
use rehearsal_sim::protocol::ConfigDiagnostic;
use rehearsal_sim::random::Probability;
use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Config, Fx, Policy, Profile};

#[derive(Serialize, Deserialize, JsonSchema)]
pub(super) struct Options {
    /// Time that a balancer tries to connect to an unreachable backend (HAProxy's
    /// `timeout connect`, nginx's `proxy_connect_timeout`). Default 5s for HAProxy (Debian's
    /// configuration), or `timeout` if that is shorter. For nginx, only `timeout` applies by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(transform = limits::period)]
    pub(super) connect_timeout: Option<Span>,
    /// Time that a request waits for a connection slot (HAProxy's `timeout queue`). Default:
    /// `connect_timeout` if set, otherwise 5s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) queue_timeout: Option<Span>,
    /// Hash function of HAProxy's `hash_modulo` and `hash_ring` (`hash-type`). Default "sdbm".
    #[serde(skip_serializing_if = "Option::is_none")]
    hash_function: Option<HashFunction>,
    /// Mix the result of `hash_function` (HAProxy's `avalanche` modifier). Default: true only for
    /// `hash_ring` without a `hash_function`, as in HAProxy.
    #[serde(skip_serializing_if = "Option::is_none")]
    hash_avalanche: Option<bool>,
    /// Backend addresses in node order, as in nginx's `server` directives: "10.0.0.1:8080". They
    /// determine the positions on nginx's `hash_ring`. Unlisted backends use their node names.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-per-node" = true))]
    addresses: Option<Vec<String>>,
    /// Service time of a hedged request (`client.hedge_after`). Default "same".
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-alias" = "hedge_service_time"))]
    pub(super) hedge_demand: Option<HedgeDemand>,
    /// Make each of the `checks` a request that waits in the backend's queue, so that overload can
    /// fail it (HAProxy's `option httpchk`). Default false: checks bypass the queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    http_checks: Option<bool>,
    /// Service time of an HTTP check on a backend with speed 1. Default 1ms.
    #[serde(skip_serializing_if = "Option::is_none")]
    check_service_time: Option<Span>,
    /// Measure `fail_timeout` with a clock that counts whole seconds, as nginx does. A backend then
    /// stays marked down for up to 1s longer. Default false.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) coarse_fail_timeout: Option<bool>,
    /// Failures that a balancer retries (HAProxy's `retry-on`, nginx's `proxy_next_upstream`).
    /// Default `["conn-failure"]` for HAProxy, `["error", "timeout"]` for nginx.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) retry_on: Option<Vec<RetryOn>>,
    /// Fraction of requests that must not be repeated, such as POST. Clients do not hedge them, and
    /// retry them only if no backend can have executed them. Default 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) non_idempotent: Option<Probability>,
    /// Apply `retry_on` to a `non_idempotent` request even after it was sent to a backend. Default
    /// true for HAProxy (false is `http-request disable-l7-retry if METH_POST`), false for nginx
    /// (true is `proxy_next_upstream non_idempotent`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) retry_non_idempotent: Option<bool>,
}

/// A class of failures to retry. Either profile accepts both products' names.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum RetryOn {
    /// A refused connection or a connect timeout (HAProxy).
    ConnFailure,
    /// A connection that broke before the response (HAProxy).
    EmptyResponse,
    /// A response timeout (HAProxy).
    ResponseTimeout,
    /// A refused or broken connection (nginx).
    Error,
    /// A connect timeout or a response timeout (nginx).
    Timeout,
    /// A rejection by a backend whose `station.room` is full (nginx; HAProxy's "503").
    #[serde(rename = "http_503", alias = "503")]
    Http503,
}

/// A hash function of HAProxy's `hash-type`.
#[derive(Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum HashFunction {
    /// The hash of the sdbm database library.
    Sdbm,
    /// Bernstein's hash.
    Djb2,
    /// HAProxy's own hash.
    Wt6,
    /// CRC-32, as in Ethernet.
    Crc32,
}

/// The service time of a hedged request.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum HedgeDemand {
    /// That of the original: an expensive request is slow on every backend.
    Same,
    /// A second sample of `demand`: slowness comes from the backend, such as a cache miss.
    Independent,
}

impl Options {
    pub(super) const UNSET: &Options = &Options {
        connect_timeout: None,
        queue_timeout: None,
        hash_function: None,
        hash_avalanche: None,
        addresses: None,
        hedge_demand: None,
        http_checks: None,
        check_service_time: None,
        coarse_fail_timeout: None,
        retry_on: None,
        non_idempotent: None,
        retry_non_idempotent: None,
    };

    pub(super) fn of<'a>(fx: &Fx<'a>) -> &'a Options {
        fx.config_extension().unwrap_or(Options::UNSET)
    }

    /// The service time of a health check, or `None` if checks bypass the backend's queue.
    pub(super) fn http_check(&self) -> Option<Span> {
        self.http_checks?.then(|| self.check_service_time.unwrap_or(Span::millis(1)))
    }

    /// Returns HAProxy's hash function, and whether the avalanche step follows it.
    pub(super) fn hash(&self, policy: Policy) -> (Function, bool) {
        let function = match self.hash_function {
            None | Some(HashFunction::Sdbm) => Function::Sdbm,
            Some(HashFunction::Djb2) => Function::Djb2,
            Some(HashFunction::Wt6) => Function::Wt6,
            Some(HashFunction::Crc32) => Function::Crc32,
        };
        let by_default = policy == Policy::HashRing && self.hash_function.is_none();
        (function, self.hash_avalanche.unwrap_or(by_default))
    }

    pub(super) fn address(&self, backend: usize) -> String {
        let listed = self.addresses.as_ref().and_then(|addresses| addresses.get(backend));
        listed.cloned().unwrap_or_else(|| format!("n{}", backend + 1))
    }

    fn errors(&self) -> Vec<ConfigDiagnostic> {
        let mut errors = Vec::new();
        let mut error = |key, message, help: &str| {
            errors.push(ConfigDiagnostic { is_error: true, key, message, help: help.to_owned() });
        };
        for (key, timeout) in
            [("connect_timeout", self.connect_timeout), ("queue_timeout", self.queue_timeout)]
        {
            if timeout == Some(Span::ZERO) {
                error(key, format!("`{key}` must be greater than zero"), "use 1ms or more");
            }
        }
        let mut seen = SortedSet::new();
        if let Some(address) = self.addresses.iter().flatten().find(|one| !seen.insert(*one)) {
            let message = format!("the address {address:?} is listed twice");
            error("addresses", message, "give each backend its own address");
        }
        errors
    }
}

impl ConfigExtension for Options {
    type Base = Config;

    fn review(&self, config: &Config) -> Vec<ConfigDiagnostic> {
        let mut remarks = self.errors();
        let mut needs = |key, is_set: bool, (is_met, condition): (bool, &str)| {
            if is_set && !is_met {
                let message = format!("`{key}` has no effect with these settings");
                let help = format!("it needs {condition}");
                remarks.push(ConfigDiagnostic { is_error: false, key, message, help });
            }
        };
        let is_hash = matches!(config.policy, Policy::HashModulo | Policy::HashRing);
        let haproxy_hash = (
            is_hash && !config.uses_nginx_hash(),
            "the HAProxy profile, with `hash_modulo` or `hash_ring`",
        );
        let nginx_ring = (
            config.policy == Policy::HashRing && config.uses_nginx_hash(),
            "the nginx profile, with `hash_ring`",
        );
        let queue = (config.profile == Profile::Haproxy26, "the HAProxy profile");
        let hedging = (config.client.hedge_after.is_some(), "`client.hedge_after`");
        needs("hash_function", self.hash_function.is_some(), haproxy_hash);
        needs("hash_avalanche", self.hash_avalanche.is_some(), haproxy_hash);
        needs("addresses", self.addresses.is_some(), nginx_ring);
        needs("queue_timeout", self.queue_timeout.is_some(), queue);
        needs("hedge_demand", self.hedge_demand.is_some(), hedging);
        needs("http_checks", self.http_checks.is_some(), (config.checks.is_some(), "`checks`"));
        let http = (self.http_check().is_some(), "`http_checks = true`");
        needs("check_service_time", self.check_service_time.is_some(), http);
        let passive = (config.profile.rules(config).max_fails > 0, "`max_fails` above 0");
        needs("coarse_fail_timeout", self.coarse_fail_timeout.is_some(), passive);
        let share = (self.non_idempotent.is_some(), "`non_idempotent`");
        needs("retry_non_idempotent", self.retry_non_idempotent.is_some(), share);
        remarks
    }
}
