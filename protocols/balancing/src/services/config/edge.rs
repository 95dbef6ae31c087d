//! The settings of a call from one service to another.

use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::envoy::{LeastRequest, OutlierDetection};
use super::repeat::{MAX_REPEAT, Repeat};
use crate::load_balancing::{Policy, ServiceTime};
use crate::services::operation::Kind;

/// A call to a service. Each calling node has its own balancer, retry budget, throttle and circuit
/// breaker for it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Edge {
    /// The service to call. Required in `calls`. The client's default is the one service that no
    /// other service calls.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) to: Option<String>,
    /// The name of one of the callee's `operations`. Default: any of them, by weight.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) operation: Option<String>,
    /// Time added to each attempt's round trip, on top of the `[network]` latency. It counts towards
    /// the timeout, and uses no worker of the callee. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) network_time: Option<ServiceTime>,
    /// In `calls`: the probability that a request makes this call. Default 1.
    pub(crate) probability: Probability,
    /// In `calls`: make this call only for this kind of operation. Default: for both.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) only: Option<Kind>,
    /// In `calls`: start together with the previous call instead of after it. Default false.
    pub(crate) parallel: bool,
    /// In `calls`: continue if this call fails. Default false: the request fails.
    pub(crate) optional: bool,
    /// In `calls`: start this call, but wait neither for it nor for its result. Default false.
    #[serde(rename = "async", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_async: bool,
    /// In `calls`: the number of times that a request makes this call, up to 100000. A table such as
    /// `{ 1 = 70, 5 = 30 }` gives random counts with their relative weights. Default 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) repeat: Option<Repeat>,
    /// In `calls`: the number of repeated calls that are in flight at once. Default 1: in sequence.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_REPEAT))]
    pub(crate) repeat_concurrency: Option<u32>,
    /// Number of distinct replicas to call in parallel. Default 1.
    #[schemars(range(min = 1, max = 10_000), extend("x-range" = "1 to the number of replicas"))]
    pub(crate) fan_out: u32,
    /// Number of those replicas that must succeed. Default: all.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 10_000), extend("x-range" = "1 to `fan_out`"))]
    pub(crate) quorum: Option<u32>,
    /// Load-balancing algorithm, other than `idle_queue`. Calls to a store are routed by key instead.
    /// Default "round_robin".
    pub(crate) policy: Policy,
    /// Envoy's least-request balancing, in place of `policy`; `{}` selects its defaults. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) least_request: Option<LeastRequest>,
    /// Envoy's ejection of failing replicas, and its panic mode. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) outlier_detection: Option<OutlierDetection>,
    /// Open a connection before the first attempt to a replica, and after a reset. The attempts that
    /// wait for it fail after this time, which is 5s in Envoy. Default: no connection setup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) connect_timeout: Option<Span>,
    /// A connection pool, from which each attempt borrows a connection before its `timeout` starts. A
    /// node's calls to the same service share it. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) pool: Option<ConnectionPool>,
    /// Maximum outstanding attempts from one caller to one replica (a bulkhead). Further attempts
    /// fail locally. Default: unlimited.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub(crate) max_requests: Option<u32>,
    /// Timeout of each attempt. Default 1s.
    pub(crate) timeout: Span,
    /// Time limit of the whole call, including retries and backoff. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) deadline: Option<Span>,
    /// Send the remaining time with each attempt, like gRPC's `grpc-timeout` header. The callee drops
    /// the request if it expires in the queue, and limits its own calls to that time. Default false.
    pub(crate) propagate_deadline: bool,
    /// Maximum retries after an error, a conflict or a timeout. Default 0.
    #[schemars(range(max = 1000))]
    pub(crate) retries: u32,
    /// Delay before each retry.
    #[schemars(extend("x-requires" = { "retries": true }))]
    pub(crate) backoff: Backoff,
    /// Limits retries and hedges to a fraction of the calls. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) retry_budget: Option<RetryBudget>,
    /// Adaptive client-side throttling. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) throttling: Option<Throttling>,
    /// Delay before a second copy of the first attempt is sent; the first success wins. Default: no
    /// hedging.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) hedge_after: Option<Span>,
    /// Fails calls locally while the service is failing. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) circuit_breaker: Option<CircuitBreaker>,
}

impl Default for Edge {
    fn default() -> Edge {
        Edge {
            to: None,
            operation: None,
            network_time: None,
            probability: Probability::ALWAYS,
            only: None,
            parallel: false,
            optional: false,
            is_async: false,
            repeat: None,
            repeat_concurrency: None,
            fan_out: 1,
            quorum: None,
            policy: Policy::RoundRobin,
            least_request: None,
            outlier_detection: None,
            connect_timeout: None,
            pool: None,
            max_requests: None,
            timeout: Span::secs(1),
            deadline: None,
            propagate_deadline: false,
            retries: 0,
            backoff: Backoff::default(),
            retry_budget: None,
            throttling: None,
            hedge_after: None,
            circuit_breaker: None,
        }
    }
}

impl Edge {
    pub(crate) fn balances_by_load(&self) -> bool {
        self.least_request.is_some()
            || matches!(
                self.policy,
                Policy::LeastConnections
                    | Policy::HaproxyLeastconn
                    | Policy::NginxLeastConn
                    | Policy::ShortestQueue
                    | Policy::PowerOfD
                    | Policy::Ewma
                    | Policy::PeakEwma
                    | Policy::HaproxyRandom
            )
    }

    pub(crate) fn applies_to(&self, kind: Kind) -> bool {
        self.only.is_none_or(|only| only == kind)
    }

    /// How long calls can stay pending, or fail locally, after the callee has recovered.
    pub(super) fn longest_wait(&self) -> Span {
        let pool = self.pool.map_or(0, |pool| pool.timeout().0);
        let attempt = self.timeout.0.saturating_add(self.backoff.cap().0).saturating_add(pool);
        let attempts = 1 + u64::from(self.retries) + u64::from(self.hedge_after.is_some());
        let call = attempt.saturating_mul(attempts).min(self.deadline.map_or(u64::MAX, |d| d.0));
        let open = self.circuit_breaker.map(|breaker| breaker.wait_duration_in_open_state);
        let ejected = self.outlier_detection.map(|outliers| {
            Span(outliers.longest_ejection().0.saturating_add(outliers.interval.0))
        });
        let local = open.max(self.throttling.map(|throttling| throttling.window)).max(ejected);
        Span(call.saturating_add(local.unwrap_or_default().0))
    }
}

/// A connection pool of fixed size, with the names and defaults of HikariCP 6.3.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ConnectionPool {
    /// Connections per calling node. Default 10.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(crate) maximum_pool_size: u32,
    /// Longest wait for a connection: at least 250ms, or 0 for no limit. Default 30s.
    #[schemars(extend("x-unit" = "ms"))]
    pub(crate) connection_timeout: u64,
}

impl ConnectionPool {
    pub(crate) fn timeout(self) -> Span {
        Span(self.connection_timeout.saturating_mul(1_000_000))
    }
}

impl Default for ConnectionPool {
    fn default() -> ConnectionPool {
        ConnectionPool { maximum_pool_size: 10, connection_timeout: 30_000 }
    }
}

/// Capped exponential backoff, with the names and defaults of Envoy 1.31's retry policy.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Backoff {
    /// Interval before the first retry, doubled for each later one. 0s retries at once. Default 25ms.
    pub(crate) base_interval: Span,
    /// Upper limit of the interval. Default: 10 times `base_interval`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_interval: Option<Span>,
    /// How the interval is randomized. Default "full".
    pub(crate) jitter: Jitter,
}

impl Default for Backoff {
    fn default() -> Backoff {
        Backoff { base_interval: Span::millis(25), max_interval: None, jitter: Jitter::Full }
    }
}

impl Backoff {
    pub(crate) fn cap(&self) -> Span {
        self.max_interval.unwrap_or(Span(self.base_interval.0.saturating_mul(10)))
    }
}

/// The variants in Brooker, *Exponential Backoff and Jitter*, AWS Architecture Blog, 2015.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Jitter {
    /// Exactly the interval.
    None,
    /// Uniform between zero and the interval.
    Full,
    /// Uniform between half of the interval and all of it.
    Equal,
    /// Uniform between `base_interval` and three times the previous delay.
    Decorrelated,
}

/// A token bucket: each call adds `ratio` tokens, and each retry or hedge takes one.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct RetryBudget {
    /// Retries allowed per call. Default 0.1 (Google, *Site Reliability Engineering*, 2016, chapter 21).
    pub(crate) ratio: Probability,
    /// Capacity of the bucket, which starts full. Default 10.
    #[schemars(range(min = 1))]
    pub(crate) max_tokens: u32,
}

impl Default for RetryBudget {
    fn default() -> RetryBudget {
        RetryBudget { ratio: Probability::from_f64(0.1).expect("a probability"), max_tokens: 10 }
    }
}

/// Rejects an attempt locally with probability (requests - k * accepts) / (requests + 1), as in
/// Google, *Site Reliability Engineering*, 2016, chapter 21.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Throttling {
    /// Attempts sent per successful attempt under overload. Default 2.
    #[schemars(range(min = 1, max = 1000))]
    pub(crate) k: f64,
    /// Period over which requests and accepts are counted. Default 120s.
    pub(crate) window: Span,
}

impl Default for Throttling {
    fn default() -> Throttling {
        Throttling { k: 2.0, window: Span::secs(120) }
    }
}

/// A circuit breaker, with the names and defaults of Resilience4j 2.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct CircuitBreaker {
    /// Percentage of failed attempts at which the breaker opens. Default 50.
    #[schemars(range(min = 1, max = 100))]
    pub(crate) failure_rate_threshold: u32,
    /// Percentage of slow attempts at which the breaker opens, whether they fail or succeed. Default
    /// 100 if `slow_call_duration_threshold` is set. With neither, slow attempts are not counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100))]
    pub(crate) slow_call_rate_threshold: Option<u32>,
    /// An attempt that takes longer than this is slow. Default 60s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) slow_call_duration_threshold: Option<Span>,
    /// The unit of `sliding_window_size`. Default "count_based".
    #[serde(skip_serializing_if = "WindowType::is_default")]
    pub(crate) sliding_window_type: WindowType,
    /// Number of recent attempts, or of seconds, that the rates cover. Default 100.
    #[schemars(range(min = 1, max = 100_000))]
    pub(crate) sliding_window_size: u32,
    /// Outcomes that a closed or half-open breaker needs before it evaluates the rate. It never needs
    /// more than a count-based window or its trial attempts. Default 100.
    #[schemars(range(min = 1))]
    pub(crate) minimum_number_of_calls: u32,
    /// Time until an open breaker becomes half-open. Default 60s.
    pub(crate) wait_duration_in_open_state: Span,
    /// Number of trial attempts, whose failure rate closes or reopens the breaker. Default 10.
    #[schemars(range(min = 1, max = 100_000))]
    pub(crate) permitted_number_of_calls_in_half_open_state: u32,
}

impl Default for CircuitBreaker {
    fn default() -> CircuitBreaker {
        CircuitBreaker {
            failure_rate_threshold: 50,
            slow_call_rate_threshold: None,
            slow_call_duration_threshold: None,
            sliding_window_type: WindowType::CountBased,
            sliding_window_size: 100,
            minimum_number_of_calls: 100,
            wait_duration_in_open_state: Span::secs(60),
            permitted_number_of_calls_in_half_open_state: 10,
        }
    }
}

impl CircuitBreaker {
    /// The duration above which an attempt is slow; `None` if slow attempts are not counted.
    pub(crate) fn slow_after(&self) -> Option<Span> {
        self.slow_call_duration_threshold.or(self.slow_call_rate_threshold.map(|_| Span::secs(60)))
    }
}

/// The outcomes that a closed circuit breaker considers.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum WindowType {
    /// Those of the last `sliding_window_size` attempts.
    CountBased,
    /// Those of the last `sliding_window_size` seconds.
    TimeBased,
}

impl WindowType {
    fn is_default(&self) -> bool {
        *self == WindowType::CountBased
    }
}
