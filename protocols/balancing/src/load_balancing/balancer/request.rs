//! A balancer's record of a request that it has not answered yet.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use super::Status;
use crate::load_balancing::message::NON_IDEMPOTENT;

/// The backend index of a request that has no backend.
pub(super) const UNASSIGNED: u32 = u32::MAX;

/// A client's request at the balancer. Together with the generation counter that `Slots` stores
/// beside it, it fills one CPU cache line.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct PendingRequest {
    pub(super) client: NodeId,
    /// The client's ID for the request. The balancer uses a new ID of its own for each transmission
    /// to a backend.
    pub(super) ticket: u64,
    pub(super) demand: Span,
    pub(super) key: u64,
    pub(super) size: u32,
    pub(super) class: u8,
    /// The assigned backend, or [`UNASSIGNED`].
    pub(super) backend: u32,
    pub(super) state: State,
    /// The time of the latest transmission.
    pub(super) sent: LocalTime,
    /// The request's failure history. `None` until an attempt fails or finds its backend
    /// unreachable.
    pub(super) retry_state: Option<Box<RetryState>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum State {
    /// The request is queued, or is waiting for a retry.
    Waiting,
    /// The backend's host has not acknowledged the connection.
    Connecting,
    /// The request is waiting for the backend's response.
    Sent,
}

/// The history of a request's failed attempts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct RetryState {
    /// The backends that the next pick should avoid.
    pub(super) tried: Vec<u32>,
    pub(super) retries: u32,
    /// Whether an earlier attempt may have been executed, so that an error must be reported as an
    /// unknown outcome.
    pub(super) is_ambiguous: bool,
    /// Whether an error is reported as 504 although no connection was made.
    pub(super) is_gateway_timeout: bool,
    /// The start of the current attempt, if it found the backend unreachable.
    pub(super) connecting_since: Option<LocalTime>,
}

impl PendingRequest {
    /// The backend whose connection slot the request holds.
    #[inline]
    pub(super) fn backend(&self) -> usize {
        assert!(self.backend != UNASSIGNED, "the request has no backend");
        self.backend as usize
    }

    #[inline]
    pub(super) fn tried(&self) -> &[u32] {
        self.retry_state.as_ref().map_or(&[], |state| &state.tried)
    }

    #[inline]
    pub(super) fn attempt_start(&self) -> LocalTime {
        self.retry_state.as_ref().and_then(|state| state.connecting_since).unwrap_or(self.sent)
    }

    #[inline]
    pub(super) fn is_idempotent(&self) -> bool {
        self.class & NON_IDEMPOTENT == 0
    }

    #[inline]
    pub(super) fn is_ambiguous(&self) -> bool {
        self.retry_state.as_ref().is_some_and(|state| state.is_ambiguous)
    }

    /// The status to send to the client. An error becomes `Unknown` if an earlier attempt may have
    /// been executed.
    #[inline]
    pub(super) fn final_status(&self, status: Status) -> Status {
        let is_unknown = self
            .retry_state
            .as_ref()
            .is_some_and(|state| state.is_ambiguous || state.is_gateway_timeout);
        if is_unknown && status != Status::Done { Status::Unknown } else { status }
    }
}
