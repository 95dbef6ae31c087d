//! What nodes say to each other, what may ring, and what observers may know.

use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::Span;

/// What nodes say to each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// Do this: from a client to a balancer, and from there to a backend.
    Request {
        /// The sender's number for it.
        ticket: u64,
        /// How long a backend of full speed works on it.
        demand: Span,
        /// What it is about.
        key: u64,
        /// How many bytes go with it.
        size: u32,
        /// Its class, the most urgent being 0.
        class: u8,
    },
    /// It is done, or not: the same way back.
    Response {
        /// The number that the request came with.
        ticket: u64,
        /// How it ended.
        status: Status,
    },
    /// A balancer asks a backend whether it lives.
    Check {
        /// The balancer's number for it.
        number: u64,
    },
    /// It does.
    Healthy {
        /// The number of the check.
        number: u64,
        /// Whether it wants no new requests.
        drains: bool,
    },
    /// A backend has so many requests.
    Load {
        /// Those that wait included.
        requests: u32,
    },
    /// A backend has nothing to do.
    Idle,
    /// A backend wants no new requests.
    Drain,
    /// A backend is there, and wants some.
    Ready,
}
kinds!(Message { Request, Response, Check, Healthy, Load, Idle, Drain, Ready });

/// How a request ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Status {
    /// It is done (200).
    Done,
    /// Nobody took it (503): it had no effect.
    Unavailable,
    /// The answer did not come, or not in time (502, 504): nobody knows whether it had an effect.
    Unknown,
}

/// What every message takes on the wire.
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
    fn digest(&self, digest: &mut Digest) {
        match *self {
            Message::Request { ticket, demand, key, class, .. } => {
                digest.word(ticket);
                digest.word(demand.0);
                // Its size is known from what the message takes on the wire.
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

/// What nodes may set to ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A backend is done with something.
    Service,
    /// The first answer is overdue.
    Timeout,
    /// The first request has waited too long for room.
    Queue,
    /// The first answer is late enough for a second copy.
    Hedge,
    /// This request is retried, or its connection attempt continues.
    Retry(u64),
    /// This backend is checked.
    Check(u32),
    /// The answer to that is overdue.
    NoHealth(u32),
    /// This backend was put aside long enough.
    Return(u32),
    /// This backend gets more weight.
    Warm(u32),
    /// A backend says how many requests it has.
    Report,
    /// It is this backend's turn to get the new version.
    Deploy,
    /// This backend has drained long enough.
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

/// What balancers tell observers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// A balancer boots, and has sent nothing yet.
    Began {
        /// What its policy promises.
        promise: Promise,
        /// Whether it goes by what backends report, and not by what it has sent them.
        by_reports: bool,
    },
    /// From now on it sends requests to this backend.
    Up {
        /// Which one.
        backend: NodeId,
        /// What it counts for, in sixteenths of a unit.
        weight: u32,
        /// The most requests that it gets at a time.
        most: u32,
    },
    /// It takes this backend for dead.
    Down {
        /// Which one.
        backend: NodeId,
    },
    /// This backend wants no new requests.
    Drains {
        /// Which one.
        backend: NodeId,
    },
    /// A backend said how many requests it has, and the policy compares that.
    Heard {
        /// Which one.
        backend: NodeId,
        /// How many.
        load: u32,
    },
    /// It sends a request to a backend.
    Dispatched {
        /// Which one.
        backend: NodeId,
        /// How many of its requests that backend has, with this one.
        in_flight: u32,
        /// Whether the policy chose it among all: not where the request had failed, or waited for room.
        is_picked: bool,
    },
    /// A request has ended there, done or not.
    Ended {
        /// Which one.
        backend: NodeId,
        /// How many of its requests that backend still has.
        in_flight: u32,
    },
}
kinds!(Event { Began, Up, Down, Drains, Heard, Dispatched, Ended });

/// What a policy promises, as far as observers hold it to that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Promise {
    /// Nothing.
    Nothing,
    /// Everybody gets requests in turn, by weight.
    Turns,
    /// The least load gets it: nobody's else is less.
    Least(Measure),
    /// Whoever has more than everybody else gets nothing.
    NeverTheFullest,
}

/// How loads are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Measure {
    /// Requests.
    Plain,
    /// Requests by weight.
    Weighted,
    /// Requests and one more, by weight; none is always the least (HAProxy).
    WeightedUnlessIdle,
}
