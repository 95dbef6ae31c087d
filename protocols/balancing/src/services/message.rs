//! Messages, timers and events.

use std::fmt;
use std::sync::Arc;

use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::time::{LocalTime, Span};

use super::config::RetryBudget;
use super::kubernetes::{PodSpec, PodStatus};
use super::operation::Operation;
use super::timing::Timing;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// One attempt of a call. `remaining` is the time left until the deadline, if the caller
    /// propagates it.
    Request {
        id: u64,
        operation: Operation,
        mode: Mode,
        remaining: Option<Span>,
    },
    Response {
        id: u64,
        status: Status,
        timing: Timing,
    },
    /// Asks a cache replica to drop a key.
    Invalidate {
        key: u64,
    },
    /// A load report: the number of requests that the sending replica holds.
    Load {
        requests: u32,
    },
    /// Opens a connection. The replica responds with `Accept` or `Refuse`.
    Connect,
    Accept,
    Refuse,
    /// Asks a node to run a pod, or to delete it.
    Pod {
        version: u64,
        spec: PodSpec,
    },
    PodStatus(PodStatus),
    /// Asks the control plane for the endpoints of a service.
    Watch {
        service: usize,
    },
    /// Whether each node of a service has a ready pod.
    Endpoints {
        service: usize,
        version: u64,
        ready: Arc<[bool]>,
    },
}
kinds!(Message {
    Request,
    Response,
    Invalidate,
    Load,
    Connect,
    Accept,
    Refuse,
    Pod,
    PodStatus,
    Watch,
    Endpoints
});

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        match self {
            Message::Request { operation, .. } => operation.size.saturating_add(64),
            _ => 64,
        }
    }

    fn quote(&self) -> u64 {
        if let Message::Request { id, .. } = self { *id } else { 0 }
    }

    fn fmt_message(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Request { id, operation, mode, remaining } => {
                write!(f, "Request {operation:?} | id={id}")?;
                match mode {
                    Mode::Plain => {}
                    Mode::ReadVersion => write!(f, " read_version")?,
                    Mode::IfVersion(version) => write!(f, " if_version={version}")?,
                    Mode::Operation(index) => write!(f, " operation={index}")?,
                }
                remaining.map_or(Ok(()), |remaining| write!(f, " remaining={remaining}"))
            }
            Message::Response { id, status, .. } => match status {
                Status::Ok(None) => write!(f, "Response ok | id={id}"),
                Status::Ok(Some(Value { version, is_cached, .. })) => {
                    write!(f, "Response ok | id={id} version={version} cached={is_cached}")
                }
                Status::Version(version) => write!(f, "Response version={version} | id={id}"),
                Status::Conflict => write!(f, "Response conflict | id={id}"),
                Status::Error => write!(f, "Response error | id={id}"),
            },
            Message::Endpoints { service, version, ready } => {
                let count = ready.iter().filter(|is_ready| **is_ready).count();
                write!(f, "Endpoints ready={count} | service={service} version={version}")
            }
            _ => fmt::Debug::fmt(self, f),
        }
    }
}

/// How the callee executes a request. An optimistic write is a `ReadVersion` request followed by an
/// `IfVersion` request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Mode {
    Plain,
    ReadVersion,
    IfVersion(u64),
    /// One of the callee's operations that have the same name as the one at this position.
    Operation(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Status {
    /// Success, with a value if the request reached a store.
    Ok(Option<Value>),
    /// The response to [`Mode::ReadVersion`].
    Version(u64),
    Conflict,
    Error,
}

/// A version of the requested key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Value {
    pub(super) store: NodeId,
    pub(super) version: u64,
    pub(super) is_cached: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A worker finishes processing.
    Work,
    /// The attempt with this ID times out.
    Timeout(u64),
    /// The backoff ends for the branch with this ID. A branch is the part of a call that needs one
    /// replica's response.
    Retry(u64),
    /// The branch with this ID sends its hedged request.
    Hedge(u64),
    LoadReport,
    /// A slowdown starts or ends.
    Slowdown,
    /// The `network_time` of the attempt with this ID has passed.
    Transmit(u64),
    /// In the pool for this callee, the waiter with this ID gives up.
    PoolTimeout(u32, u64),
    /// This edge's connection to this replica is requested again, or times out.
    Connect(u32, u32),
    /// This edge's outlier detection runs.
    Sweep(usize),
    /// A pod's startup ends.
    PodReady,
    Sigterm,
    Sigkill,
    /// The control plane repeats its messages about this service.
    Resync(usize),
    Rollout(usize),
    /// A change of this service's endpoints has been delayed long enough.
    Publish(usize),
    Scrape(usize),
    Autoscale(usize),
}
kinds!(Timer {
    Work,
    Timeout,
    Retry,
    Hedge,
    LoadReport,
    Slowdown,
    Transmit,
    PoolTimeout,
    Connect,
    Sweep,
    PodReady,
    Sigterm,
    Sigkill,
    Resync,
    Rollout,
    Publish,
    Scrape,
    Autoscale
});

/// An event for the invariants. Times are on the emitting node's clock, and `edge` is an index into
/// that node's configured calls.
#[derive(Clone, Debug)]
#[allow(private_interfaces, reason = "only the invariants read the fields")]
pub enum Event {
    /// The node restarted or started a pod, which resets its budgets, breakers, pools and cache.
    Restarted,
    /// A new call added tokens to the edge's retry budget.
    BudgetEarned {
        edge: usize,
    },
    BudgetSpent {
        edge: usize,
        budget: RetryBudget,
    },
    BreakerOpened {
        edge: usize,
        until: LocalTime,
    },
    /// An attempt was sent, or began to wait for a pooled connection. Emitted only if its call has a
    /// deadline, a circuit breaker or a pool.
    Sent {
        edge: usize,
        at: LocalTime,
        timeout: Span,
        deadline: Option<LocalTime>,
    },
    QuorumReached {
        replicas: Vec<NodeId>,
    },
    /// An optimistic write became durable.
    Committed {
        key: u64,
        read: u64,
        wrote: u64,
    },
    /// A cache stored a fetched value. If the cache uses leases, `leased` is the time at which the
    /// fetch started.
    CacheFilled {
        key: u64,
        expires: LocalTime,
        leased: Option<LocalTime>,
    },
    CacheHit {
        key: u64,
        at: LocalTime,
    },
    Invalidated {
        key: u64,
        at: LocalTime,
    },
    ReadStarted {
        call: u64,
        key: u64,
    },
    ReadEnded {
        call: u64,
        key: u64,
        value: Option<Value>,
    },
    WriteAcknowledged {
        key: u64,
        value: Value,
    },
    /// A cache started with entries, all of which expire by this time.
    CacheWarmed {
        expires: LocalTime,
    },
    /// An attempt was sent over a connection from the pool for this callee.
    Borrowed {
        callee: usize,
        size: u32,
    },
    /// An attempt with a pooled connection ended.
    Returned {
        callee: usize,
    },
    /// A caller ejected a replica. The count includes it.
    Ejected {
        ejected: u32,
        hosts: u32,
        max_percent: u32,
        always_one: bool,
    },
    /// A rollout deleted ready pods, and this many are left.
    RolledForward {
        ready: u32,
        minimum: u32,
    },
}
kinds!(Event {
    Restarted,
    BudgetEarned,
    BudgetSpent,
    BreakerOpened,
    Sent,
    QuorumReached,
    Committed,
    CacheFilled,
    CacheHit,
    Invalidated,
    ReadStarted,
    ReadEnded,
    WriteAcknowledged,
    CacheWarmed,
    Borrowed,
    Returned,
    Ejected,
    RolledForward,
});
