//! The settings of one service.

use rehearsal_protocols_common::limits;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::{Span, SpanRange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Edge;
use super::handlers::ServiceOperation;
use super::kubernetes::{Autoscaler, Deployment};
use crate::load_balancing::ServiceTime;

/// The maximum queue length, which bounds the memory of an overloaded replica.
const MAX_QUEUE: u32 = 1_000_000;

/// A service. A request waits for a worker, is processed for `service_time`, and then makes `calls`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Service {
    /// Number of replicas; with an `autoscaler`, the initial number. Default 1.
    #[schemars(range(min = 1, max = 10_000))]
    pub(crate) replicas: u32,
    /// Workers per replica. Default 1.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(crate) concurrency: u32,
    /// Cores that a replica's workers share equally. Default: one per worker.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(crate) cores: Option<u32>,
    /// Keep the worker during `calls`, like a thread-per-request server. Default false.
    pub(crate) blocking: bool,
    /// Processing time, sampled for each attempt. Default 1ms.
    pub(crate) service_time: ServiceTime,
    /// Probability that a request fails after processing. Default 0.
    pub(crate) error_rate: Probability,
    /// Maximum requests that wait for a worker. A full queue sheds the request that it would serve
    /// last. Default 1000000.
    #[schemars(range(max = MAX_QUEUE))]
    pub(crate) queue: u32,
    /// Order in which waiting requests are served. Default "fifo".
    pub(crate) discipline: Discipline,
    /// Shed requests that have waited longer than this. Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_queue_time: Option<Span>,
    /// Interval at which replicas report their load to callers, whose policies then use it instead of
    /// their own counts. Default: no reports.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(transform = limits::period)]
    pub(crate) load_reports: Option<Span>,
    /// A period of reduced capacity. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) slowdown: Option<Slowdown>,
    /// Calls to other services, in order. Default: none.
    pub(crate) calls: Vec<Edge>,
    /// In place of `service_time`, `error_rate` and `calls`: several kinds of request, which share
    /// the workers. Default: none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) operations: Vec<ServiceOperation>,
    /// Make at most one of `calls`, chosen by their probabilities. Default false: each is independent.
    pub(crate) exclusive: bool,
    /// Make each replica a read-through cache: a read that hits makes no calls. Default: no cache.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) cache: Option<CacheConfig>,
    /// Keep a version for each key on disk. Keys are sharded across the replicas. Default: stateless.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) store: Option<StoreKind>,
    /// Run the replicas as Kubernetes pods, with readiness, rolling updates and draining. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) deployment: Option<Deployment>,
    /// Scale the pods by their utilization. This implies `deployment`. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) autoscaler: Option<Autoscaler>,
}

impl Default for Service {
    fn default() -> Service {
        Service {
            replicas: 1,
            concurrency: 1,
            cores: None,
            blocking: false,
            service_time: Distribution::Constant(Span::millis(1)).into(),
            error_rate: Probability::NEVER,
            queue: MAX_QUEUE,
            discipline: Discipline::Fifo,
            max_queue_time: None,
            load_reports: None,
            slowdown: None,
            calls: Vec::new(),
            operations: Vec::new(),
            exclusive: false,
            cache: None,
            store: None,
            deployment: None,
            autoscaler: None,
        }
    }
}

impl Service {
    /// Whether the control plane starts and stops the replicas.
    pub(crate) fn is_managed(&self) -> bool {
        self.deployment.is_some() || self.autoscaler.is_some()
    }

    pub(super) fn most_replicas(&self) -> u32 {
        self.autoscaler.as_ref().and_then(|one| one.max_replicas).unwrap_or(self.replicas)
    }

    /// The number of nodes. In a rollout, all old pods can still be draining when the new ones run.
    pub(crate) fn nodes(&self) -> u32 {
        let has_rollouts = self.deployment.as_ref().is_some_and(|one| !one.rollouts.is_empty());
        self.most_replicas().saturating_mul(if has_rollouts { 2 } else { 1 })
    }

    /// The lists of calls, each with its path below the service's table.
    pub(super) fn call_lists(&self) -> Vec<(String, &[Edge])> {
        let operations = self.operations.iter().enumerate();
        let nested = operations.map(|(at, one)| (format!("operations[{at}].calls"), &*one.calls));
        nested.chain([("calls".to_owned(), &*self.calls)]).collect()
    }
}

/// The order in which waiting requests are served.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Discipline {
    /// Oldest first.
    Fifo,
    /// Newest first.
    Lifo,
}

/// A period in which the replicas process requests more slowly.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Slowdown {
    /// Start time.
    pub(crate) at: Span,
    /// Duration.
    #[serde(rename = "for")]
    pub(crate) duration: Span,
    /// Relative speed, in steps of 0.001: at 0.25 a request takes four times as long, and 0 stalls.
    #[schemars(range(min = 0, max = 1))]
    pub(crate) speed: f64,
}

/// How a store handles concurrent writes.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StoreKind {
    /// Every write succeeds.
    Plain,
    /// The caller reads the version and then writes. The store rejects the write if the version has
    /// changed.
    Optimistic,
}

/// An in-memory cache on each replica, which a crash empties.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct CacheConfig {
    /// Lifetime of an entry: a duration, or a range for random jitter. Default 60s.
    pub(crate) ttl: SpanRange,
    /// Maximum entries; the least recently used one is evicted. Default 10000.
    #[schemars(range(min = 1))]
    pub(crate) capacity: u32,
    /// Start the run with the keys below this number cached, at random ages. A replica that starts or
    /// restarts later is empty. Default 0.
    #[serde(skip_serializing_if = "is_zero")]
    pub(crate) warm_keys: u32,
    /// Let concurrent misses of a key share one fetch. Default false.
    pub(crate) coalesce: bool,
    /// Which replicas drop a key after a write passes through. Default "local".
    pub(crate) invalidation: Invalidation,
    /// Do not cache a fetched value if the key was invalidated during the fetch, like memcache's
    /// leases. Default false.
    #[schemars(extend("x-requires" = { "invalidation": ["local", "broadcast"] }))]
    pub(crate) leases: bool,
}

fn is_zero(count: &u32) -> bool {
    *count == 0
}

impl Default for CacheConfig {
    fn default() -> CacheConfig {
        CacheConfig {
            ttl: Span::secs(60).into(),
            capacity: 10_000,
            warm_keys: 0,
            coalesce: false,
            invalidation: Invalidation::Local,
            leases: false,
        }
    }
}

/// Which cache replicas drop a key after a write.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Invalidation {
    /// No replica: entries only expire.
    None,
    /// The replica that handled the write.
    Local,
    /// Every replica, through a message that is neither acknowledged nor retried.
    Broadcast,
}
