//! The message and timer types of [`Requests`](super::Requests).

use std::fmt;

use rehearsal_core::digest::Digest;

use crate::embed::Wraps;
use crate::protocol::{Kinds, Message, StreamId};

/// Identifies a request among all that its sender makes, even across restarts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId {
    pub(super) incarnation: u64,
    pub(super) sequence: u64,
}

impl fmt::Debug for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.incarnation, self.sequence)
    }
}

/// An envelope that matches responses to requests. Its message kind and size are those of its body.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Rpc<B> {
    /// Sent by [`Requests`](super::Requests).
    Request(RequestId, B),
    /// The response to the request with this ID.
    Response(RequestId, B),
    /// A message that is not retried and has no response.
    OneWay(B),
}

impl<B> Rpc<B> {
    fn body(&self) -> &B {
        let (Rpc::Request(_, body) | Rpc::Response(_, body) | Rpc::OneWay(body)) = self;
        body
    }
}

impl<B: fmt::Debug> fmt::Debug for Rpc<B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Rpc::Request(id, body) => write!(f, "{body:?} (request {id:?})"),
            Rpc::Response(id, body) => write!(f, "{body:?} (response to {id:?})"),
            Rpc::OneWay(body) => body.fmt(f),
        }
    }
}

impl<B: Kinds> Kinds for Rpc<B> {
    const KINDS: &'static [&'static str] = B::KINDS;
    fn kind(&self) -> usize {
        self.body().kind()
    }
}

impl<B: Message> Message for Rpc<B> {
    fn size(&self) -> u32 {
        self.body().size()
    }
    fn quote(&self) -> u64 {
        self.body().quote()
    }
    fn is_datagram(&self) -> bool {
        self.body().is_datagram()
    }
    fn stream(&self) -> Option<StreamId> {
        self.body().stream()
    }
    fn digest(&self, digest: &mut Digest) {
        self.body().digest(digest);
    }
}

impl<B> Wraps<Self> for Rpc<B> {
    fn wrap(inner: Self) -> Self {
        inner
    }
    fn unwrap(self) -> Result<Self, Self> {
        Ok(self)
    }
}

/// The timer that resends a request. Combine it with other timers in an enum:
/// `kinds!(Timer { in Retry(Retry), Heartbeat })`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Retry(pub(super) RequestId);

impl Kinds for Retry {
    const KINDS: &'static [&'static str] = &["Retry"];
    fn kind(&self) -> usize {
        0
    }
}

impl Wraps<Self> for Retry {
    fn wrap(inner: Self) -> Self {
        inner
    }
    fn unwrap(self) -> Result<Self, Self> {
        Ok(self)
    }
}
