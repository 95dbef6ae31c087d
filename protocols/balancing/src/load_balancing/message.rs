//! Messages, timers, and the events that the invariant monitors read.

use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::Span;

/// A message between clients, balancers and backends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// A request, from a client to a balancer or from a balancer to a backend.
    Request {
        /// The sender's ID for the request, which the response echoes.
        ticket: u64,
        /// The service time on a backend at full speed.
        demand: Span,
        /// The key that hash policies route by.
        key: u64,
        /// The payload size in bytes.
        size: u32,
        /// The priority class, where 0 is the highest. The top bit marks a non-idempotent request.
        class: u8,
    },
    /// The response to a request, which returns along the same path.
    Response {
        /// The ticket of the request.
        ticket: u64,
        /// The outcome of the request.
        status: Status,
    },
    /// An active health check, from a balancer to a backend.
    Check {
        /// The sequence number of the check.
        number: u64,
    },
    /// A backend's response to a health check.
    Healthy {
        /// The sequence number of the check. The top bit marks a 503 response to an HTTP check.
        number: u64,
        /// Whether the backend is draining.
        drains: bool,
    },
    /// A backend's periodic load report.
    Load {
        /// The number of requests at the backend, in service or queued.
        requests: u32,
    },
    /// A backend has become idle. Only the `idle_queue` policy uses this.
    Idle,
    /// A backend is draining, so balancers must not send it new requests.
    Drain,
    /// A backend has restarted during a deployment and accepts requests again.
    Ready,
}
kinds!(Message { Request, Response, Check, Healthy, Load, Idle, Drain, Ready });

// These are flags because `Message` is released, and cannot gain a field.
/// The bit of a request's `class` that marks it as non-idempotent.
pub(super) const NON_IDEMPOTENT: u8 = 1 << 7;
/// The bit of a check response's `number` that marks the check as rejected.
pub(super) const CHECK_REJECTED: u64 = 1 << 63;

/// The outcome of a request, with the corresponding HTTP status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Status {
    /// The request succeeded (200).
    Done,
    /// The request was rejected and had no effect (503).
    Unavailable,
    /// The connection broke or the response timed out, so the request may have had an effect (502,
    /// 504).
    Unknown,
}

/// The size of a message without its payload, in bytes.
const HEADERS: u32 = 64;

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        match self {
            Message::Request { size, .. } => HEADERS.saturating_add(*size),
            _ => HEADERS,
        }
    }
    fn quote(&self) -> u64 {
        match self {
            Message::Request { ticket, .. } | Message::Response { ticket, .. } => *ticket,
            Message::Check { number } | Message::Healthy { number, .. } => *number,
            Message::Load { .. } | Message::Idle | Message::Drain | Message::Ready => 0,
        }
    }
    fn fmt_message(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Message::Request { ticket, demand, key, size, class } => {
                let method = if class & NON_IDEMPOTENT == 0 { "" } else { " POST" };
                let class = class & !NON_IDEMPOTENT;
                write!(
                    f,
                    "Request{method} | key={key} demand={demand} ticket={ticket} size={size} class={class}"
                )
            }
            Message::Response { ticket, status } => {
                write!(f, "Response {status:?} | ticket={ticket}")
            }
            Message::Healthy { number, .. } if number & CHECK_REJECTED != 0 => {
                write!(f, "Healthy false | number={}", number & !CHECK_REJECTED)
            }
            _ => write!(f, "{self:?}"),
        }
    }
    fn digest(&self, digest: &mut Digest) {
        match *self {
            Message::Request { ticket, demand, key, class, .. } => {
                digest.word(ticket);
                digest.word(demand.0);
                // `size` is omitted, because the message's size on the network already reflects it.
                digest.word(key ^ u64::from(class) << 56);
            }
            Message::Response { ticket, status } => {
                digest.word(ticket);
                digest.word(match status {
                    Status::Done => 0,
                    Status::Unavailable => 1,
                    Status::Unknown => 2,
                });
            }
            Message::Check { number } => digest.word(number),
            Message::Healthy { number, drains } => {
                digest.word(number);
                digest.word(drains.into());
            }
            Message::Load { requests } => digest.word(requests.into()),
            Message::Idle | Message::Drain | Message::Ready => {}
        }
    }
}

/// Identifies one of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A backend completes its next request.
    Service,
    /// The oldest request of a client or balancer times out.
    Timeout,
    /// The oldest request in a balancer's queues times out.
    Queue,
    /// A client sends a hedged copy of its oldest unhedged request.
    Hedge,
    /// The request with this ticket is retried, or its connection attempt continues.
    Retry(u64),
    /// A balancer sends a health check to this backend.
    Check(u32),
    /// This backend's health check times out.
    NoHealth(u32),
    /// This backend's `fail_timeout` ends, so it returns to rotation.
    Return(u32),
    /// This backend's slow start reaches its next step.
    Warm(u32),
    /// A backend sends its load report.
    Report,
    /// A rolling deployment reaches this backend.
    Deploy,
    /// A backend's draining period ends, and the backend exits.
    End,
}
kinds!(Timer {
    Service,
    Timeout,
    Queue,
    Hedge,
    Retry,
    Check,
    NoHealth,
    Return,
    Warm,
    Report,
    Deploy,
    End,
});

/// An event that a balancer emits for the invariant monitors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// The balancer started, and has no requests in flight.
    Began {
        /// The guarantee that the balancer's policy gives.
        promise: PolicyGuarantee,
        /// Whether the policy compares reported loads instead of the balancer's in-flight counts.
        by_reports: bool,
    },
    /// A backend is in rotation, with this weight.
    Up {
        /// The backend.
        backend: NodeId,
        /// The effective weight, in sixteenths.
        weight: u32,
        /// The connection limit, or `u32::MAX` if there is none.
        most: u32,
    },
    /// The balancer marked a backend down.
    Down {
        /// The backend.
        backend: NodeId,
    },
    /// A backend is draining or has weight 0, so it must not receive new requests.
    Drains {
        /// The backend.
        backend: NodeId,
    },
    /// The balancer received a load report.
    Heard {
        /// The backend that sent the report.
        backend: NodeId,
        /// The reported number of requests.
        load: u32,
    },
    /// The balancer assigned a request to a backend.
    Dispatched {
        /// The backend.
        backend: NodeId,
        /// The balancer's in-flight count for the backend, including this request.
        in_flight: u32,
        /// Whether the policy's guarantee applies to this pick. It does not apply to a retry, to a
        /// queued request, or while nginx's round robin has reduced a backend's weight.
        is_picked: bool,
    },
    /// A request released its connection slot, after a response or a failure.
    Ended {
        /// The backend.
        backend: NodeId,
        /// The balancer's remaining in-flight count for the backend.
        in_flight: u32,
    },
}
kinds!(Event { Began, Up, Down, Drains, Heard, Dispatched, Ended });

/// The guarantee that a policy gives about its picks, which determines the invariant that checks
/// them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum PolicyGuarantee {
    /// The policy gives no guarantee.
    Nothing,
    /// Round robin: backends receive requests in proportion to their weights.
    Turns,
    /// Least load: no eligible backend has a lower load than the picked one.
    Least(LoadMetric),
    /// Power of d choices: the single most loaded backend is never picked.
    NeverTheFullest,
}

/// How a least-load policy compares backends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LoadMetric {
    /// By the number of requests.
    Plain,
    /// By requests / weight, as in nginx.
    Weighted,
    /// By (requests + 1) / weight, except that an idle backend always comes first, as in HAProxy.
    WeightedUnlessIdle,
}
