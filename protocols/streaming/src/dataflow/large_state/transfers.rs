//! A worker's transfers to and from the stores. They take turns in a window of parts for each store.
//!
//! Parts have no contents, so a new one can replace one that timed out. If the old one was only
//! delayed, both count, and a slow link is not filled with duplicates.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use super::message::{Part, StateMessage};
use super::sizes::{BIT_NANOS, scaled};
use crate::dataflow::options::Options;
use crate::dataflow::retry::TCP_RTO_MAX;
use crate::dataflow::{Fx, Role};

/// The parts that a worker has in flight to one store.
const WINDOW: usize = 4;
const MAX_PART_BYTES: u64 = 1 << 31;

/// The time in which a store serves the full windows of all workers. Deriving it from `resend` keeps
/// the number of events proportional to that of an idle cluster, whatever the size of the state.
fn round(fx: &Fx<'_>) -> u64 {
    2 * fx.config().resend.clamp(Span::millis(200), Span::secs(2)).0
}

/// What a transfer is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Purpose {
    Checkpoint(u64),
    Restore,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Transfer {
    task: usize,
    purpose: Purpose,
    store: NodeId,
    /// The bytes that the store has not confirmed.
    remaining: u64,
    /// The unanswered parts, with the times at which they were sent.
    parts: Vec<(Part, LocalTime)>,
    /// How many of the first `parts` have timed out.
    overdue: usize,
    /// The number of timeouts since the last response.
    backoff: u32,
}

impl Transfer {
    fn in_flight(&self) -> &[(Part, LocalTime)] {
        &self.parts[self.overdue..]
    }

    fn unsent(&self) -> u64 {
        let sent = self.in_flight().iter().map(|(part, _)| u64::from(part.bytes));
        self.remaining.saturating_sub(sent.sum())
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Transfers {
    /// In the order of their next turns.
    active: Vec<Transfer>,
    parts_sent: u64,
    /// The time from the request of the latest answered part to its response.
    round_trip: Span,
}

impl Transfers {
    /// Starts a transfer, unless it is empty.
    pub(crate) fn start(
        &mut self,
        (task, purpose): (usize, Purpose),
        store: NodeId,
        bytes: u64,
        fx: &mut Fx<'_>,
    ) {
        if bytes > 0 {
            let (remaining, parts, overdue, backoff) = (bytes, Vec::new(), 0, 0);
            self.active.push(Transfer { task, purpose, store, remaining, parts, overdue, backoff });
            self.fill_windows(fx);
        }
    }

    pub(crate) fn is_active(&self, task: usize, purpose: Purpose) -> bool {
        self.active.iter().any(|transfer| (transfer.task, transfer.purpose) == (task, purpose))
    }

    /// Cancels the transfers that are no longer needed. The stores still serve their parts in flight.
    pub(super) fn retain(&mut self, is_needed: impl Fn(usize, Purpose) -> bool, fx: &mut Fx<'_>) {
        self.active.retain(|transfer| is_needed(transfer.task, transfer.purpose));
        self.fill_windows(fx);
    }

    /// Returns the task and the purpose of the transfer that this response completes, if any.
    pub(super) fn on_response(&mut self, part: Part, fx: &mut Fx<'_>) -> Option<(usize, Purpose)> {
        let (at, transfer) = self.active.iter_mut().find_map(|transfer| {
            Some((transfer.parts.iter().position(|(sent, _)| *sent == part)?, transfer))
        })?;
        self.round_trip = fx.now().since(transfer.parts.remove(at).1);
        transfer.overdue -= usize::from(at < transfer.overdue);
        transfer.backoff = 0;
        transfer.remaining = transfer.remaining.saturating_sub(part.bytes.into());
        let completed = (transfer.remaining == 0).then_some((transfer.task, transfer.purpose));
        self.active.retain(|transfer| transfer.remaining > 0);
        self.fill_windows(fx);
        completed
    }

    /// Replaces the oldest part of each transfer if it has timed out.
    pub(crate) fn retransmit(&mut self, fx: &mut Fx<'_>) {
        for transfer in &mut self.active {
            let first = round(fx).max(self.round_trip.0).saturating_mul(2);
            let longer = first.saturating_mul(1 << transfer.backoff.min(32));
            let timeout = Span(longer.min(TCP_RTO_MAX.0).max(first));
            let oldest = transfer.in_flight().first();
            if oldest.is_some_and(|(_, sent)| fx.now().since(*sent) >= timeout) {
                transfer.overdue += 1;
                transfer.backoff += 1;
            }
        }
        self.fill_windows(fx);
    }

    fn may_send(&self, transfer: &Transfer) -> bool {
        let sharing = self.active.iter().filter(|other| other.store == transfer.store);
        transfer.unsent() > 0 && sharing.flat_map(Transfer::in_flight).count() < WINDOW
    }

    fn fill_windows(&mut self, fx: &mut Fx<'_>) {
        while let Some(next) = self.active.iter().position(|transfer| self.may_send(transfer)) {
            let mut transfer = self.active.remove(next);
            let time = round(fx) / (WINDOW * fx.all(Role::Worker).count()) as u64;
            let most = scaled(Options::of(fx).store_bits_per_s(), time, BIT_NANOS);
            let bytes = most.clamp(1, MAX_PART_BYTES).min(transfer.unsent());
            self.parts_sent += 1;
            let part = Part {
                id: (fx.incarnation() << 32) + self.parts_sent,
                bytes: bytes.try_into().expect("a part has at most 2 GiB"),
                is_upload: transfer.purpose != Purpose::Restore,
            };
            fx.send(transfer.store, StateMessage::Request(part).into());
            transfer.parts.push((part, fx.now()));
            self.active.push(transfer);
        }
    }
}
