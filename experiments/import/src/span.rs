//! The part of a span that the importer keeps, in any input format.

use crate::names::Name;

/// The role of a span, as in OpenTelemetry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Internal,
    Client,
    Producer,
    Server,
    Consumer,
}

impl Kind {
    pub(crate) fn sends(self) -> bool {
        matches!(self, Kind::Client | Kind::Producer)
    }

    pub(crate) fn receives(self) -> bool {
        matches!(self, Kind::Server | Kind::Consumer)
    }
}

/// Times are in nanoseconds, on the clock of the host that recorded the span.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    pub(crate) trace: u128,
    pub(crate) id: u64,
    pub(crate) parent: Option<u64>,
    pub(crate) start: u64,
    pub(crate) duration: u64,
    /// Whether `start` and `duration` are known.
    pub(crate) is_timed: bool,
    pub(crate) service: Name,
    pub(crate) operation: Name,
    /// The service that a client span says it calls.
    pub(crate) peer: Name,
    pub(crate) kind: Kind,
    pub(crate) failed: bool,
    /// Whether the reference to the parent is Jaeger's `FOLLOWS_FROM`.
    pub(crate) follows: bool,
}

impl Span {
    pub(crate) fn end(&self) -> u64 {
        self.start + self.duration
    }
}
