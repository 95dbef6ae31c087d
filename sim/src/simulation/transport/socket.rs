//! The state of one end of a connection.

use rehearsal_core::sorted::SortedMap;

use crate::plan::Connections;
use crate::protocol::{ConnectionEvent, NodeId, StreamId};
use crate::simulation::held_messages::DropClass;
use crate::simulation::queue::Handle;
use crate::time::{SimTime, Span};

/// The retransmission timeout before a round trip has been measured (RFC 6298).
const HANDSHAKE_TIMEOUT: Span = Span::secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SocketId(pub(super) usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Connecting,
    Established,
    /// The process has closed the socket or died. Its host still sends the remaining data.
    Closing,
}

/// A unit of ordered, reliable delivery.
#[derive(Clone, Copy, Debug)]
pub(super) enum Segment {
    /// A message, by its slot number in `HeldMessages`.
    Message(u32),
    Keepalive,
    /// The end of the stream, with the event that the peer receives.
    Fin(ConnectionEvent),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timeout {
    Connect,
    User,
    Idle,
    Keepalive,
}

#[derive(Debug)]
pub(super) struct Socket {
    pub(super) node: NodeId,
    pub(super) peer: NodeId,
    /// `None` for the connection that two nodes share.
    pub(super) stream: Option<StreamId>,
    /// The connection's number in the trace.
    pub(super) number: u64,
    /// The socket's latest trace row.
    pub(super) row: Option<u64>,
    /// The peer's socket, which is known once either end has received a SYN. That socket may have
    /// been removed since.
    pub(super) remote: Option<SocketId>,
    pub(super) state: State,
    pub(super) received_syn: bool,
    /// False for an incoming handshake that the process has neither used nor been notified of.
    pub(super) is_in_use: bool,

    pub(super) next_to_send: u64,
    pub(super) acknowledged: u64,
    /// Segments to transmit, by sequence number, and whether each was lost before.
    pub(super) backlog: SortedMap<u64, (Segment, bool)>,
    /// Whether a segment reached the peer's host but was not acknowledged.
    pub(super) misses_ack: bool,
    /// Consecutive retransmission timeouts.
    pub(super) backoff: u32,
    /// Why the latest packet was dropped. Messages that a timeout discards are counted under this
    /// class.
    pub(super) last_drop: DropClass,
    pub(super) round_trip: Span,
    pub(super) retransmit_timer: Option<Handle>,

    pub(super) next_to_deliver: u64,
    pub(super) reorder_buffer: SortedMap<u64, Segment>,

    /// The start of the wait for the handshake, or for the next acknowledgement.
    pub(super) waiting_since: SimTime,
    pub(super) last_message: SimTime,
    pub(super) last_received: SimTime,
    /// Fires no later than [`Socket::next_timeout`].
    pub(super) timeout_timer: Option<(SimTime, Handle)>,
}

impl Socket {
    pub(super) fn new(node: NodeId, peer: NodeId, number: u64, now: SimTime) -> Socket {
        Socket {
            node,
            peer,
            stream: None,
            number,
            row: None,
            remote: None,
            state: State::Connecting,
            received_syn: false,
            is_in_use: false,
            next_to_send: 0,
            acknowledged: 0,
            backlog: SortedMap::new(),
            misses_ack: false,
            backoff: 0,
            last_drop: DropClass::Loss,
            round_trip: Span::ZERO,
            retransmit_timer: None,
            next_to_deliver: 0,
            reorder_buffer: SortedMap::new(),
            waiting_since: now,
            last_message: now,
            last_received: now,
            timeout_timer: None,
        }
    }

    pub(super) fn has_outstanding_data(&self) -> bool {
        self.acknowledged < self.next_to_send
    }

    pub(super) fn retransmit_timeout(&self, settings: &Connections) -> Span {
        let first = match self.state {
            State::Connecting => HANDSHAKE_TIMEOUT.0,
            _ => settings.retransmit_timeout.0.saturating_add(self.round_trip.0),
        };
        Span(first.saturating_mul(2u64.saturating_pow(self.backoff)))
            .min(settings.max_retransmit_timeout)
            .max(Connections::MIN_TIMEOUT)
    }

    pub(super) fn next_timeout(&self, settings: &Connections) -> Option<(SimTime, Timeout)> {
        if self.state == State::Connecting {
            return Some((self.waiting_since.after(settings.connect_timeout), Timeout::Connect));
        }
        let liveness = if self.has_outstanding_data() {
            Some((self.waiting_since.after(settings.user_timeout), Timeout::User))
        } else {
            let interval = settings.keepalive.map(|span| span.max(Connections::MIN_TIMEOUT));
            interval.map(|span| (self.last_received.after(span), Timeout::Keepalive))
        };
        let idle = settings.idle_timeout.filter(|_| self.state == State::Established);
        let idle = idle.map(|span| (self.last_message.after(span), Timeout::Idle));
        liveness.into_iter().chain(idle).min()
    }
}
