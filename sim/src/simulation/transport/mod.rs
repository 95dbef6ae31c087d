//! A TCP-like transport on top of the datagram network.
//!
//! A connection is a pair of sockets. They exchange packets, which cross the network hop by hop and
//! are subject to all its faults. The message itself stays in `HeldMessages`, and counts as in
//! flight until it is delivered or its connection ends.
//!
//! The simulator knows which packets are lost, so a segment has exactly one owner: the sender's
//! backlog, a packet, or the receiver's reorder buffer. Acknowledgements travel as packets only
//! during the handshake and loss recovery, where their timing matters.

mod delivery;
mod lifecycle;
mod packets;
mod socket;
mod streams;

use rehearsal_core::sorted::{SortedMap, SortedSet};

use self::packets::Packet;
use self::socket::Socket;
pub(super) use self::socket::SocketId;
use super::engine::Engine;
use super::environment::Environment;
use super::link_counters::LinkCounters;
use crate::plan::{Connections, Plan};
use crate::protocol::{NodeId, StreamId};
use crate::record::{ConnectionChange, Detail, RowKind};
use crate::time::SimTime;

/// All connections of a run.
#[derive(Debug)]
pub(crate) struct Transport {
    settings: Connections,
    /// IDs are never reused, so a late packet cannot reach a newer socket.
    sockets: Vec<Option<Box<Socket>>>,
    by_node: Vec<SortedSet<SocketId>>,
    /// For each node, the socket on which it sends to each peer.
    current: Vec<SortedMap<NodeId, SocketId>>,
    /// Whether the protocol opens streams, and sends its other messages as datagrams.
    pub(super) has_streams: bool,
    /// The sockets of the streams that processes have open, by node, peer and stream.
    streams: SortedMap<(NodeId, NodeId, StreamId), SocketId>,
    /// The ports that accept streams.
    listening: SortedSet<(NodeId, u16)>,
    /// The number of connection attempts so far.
    attempts: u64,
    /// The packets in the network, by their slot number in `HeldMessages`.
    packets: Vec<Option<Packet>>,
    /// The number of packets sent per link and kind, which keys their random numbers.
    sent: LinkCounters,
    /// In a script, the packets that wait for a command, in send order.
    parked: Vec<u32>,
    /// When a timer last caused a retransmission.
    last_timeout: SimTime,
}

impl Transport {
    /// Returns `None` if connections are disabled.
    pub(super) fn of(plan: &Plan, env: &Environment) -> Option<Box<Transport>> {
        let (settings, nodes) = (plan.settings().connections, plan.nodes.len());
        let has_streams = env.uses.is_some_and(|uses| uses.has_streams());
        if !has_streams && !settings.enabled.unwrap_or(env.metadata.uses_connections) {
            return None;
        }
        Some(Box::new(Transport {
            settings,
            sockets: Vec::new(),
            by_node: vec![SortedSet::new(); nodes],
            current: vec![SortedMap::new(); nodes],
            has_streams,
            streams: SortedMap::new(),
            listening: SortedSet::new(),
            attempts: 0,
            packets: Vec::new(),
            sent: LinkCounters::new(nodes, env.metadata.messages.len() + 1),
            parked: Vec::new(),
            last_timeout: SimTime::ZERO,
        }))
    }

    /// The last time at which a connection was waiting to retransmit.
    pub(super) fn last_backoff(&self, now: SimTime) -> SimTime {
        let is_waiting = |socket: &Socket| socket.backoff > 0 && socket.retransmit_timer.is_some();
        if self.sockets.iter().flatten().any(|it| is_waiting(it)) { now } else { self.last_timeout }
    }
}

impl<'a> dyn Engine<'a> + '_ {
    fn transport(&mut self) -> &mut Transport {
        self.env_mut().transport.as_mut().expect("connections are enabled")
    }

    fn try_socket(&mut self, id: SocketId) -> Option<&mut Socket> {
        self.transport().sockets[id.0].as_deref_mut()
    }

    fn socket(&mut self, id: SocketId) -> &mut Socket {
        self.try_socket(id).expect("the socket exists")
    }

    /// The socket of a stream or, without one, of the connection that two nodes share.
    fn current_socket(
        &self,
        node: NodeId,
        peer: NodeId,
        stream: Option<StreamId>,
    ) -> Option<SocketId> {
        let transport = self.env().transport.as_ref()?;
        match stream {
            None => transport.current[node.index()].get(&peer).copied(),
            Some(stream) => transport.streams.get(&(node, peer, stream)).copied(),
        }
    }

    /// Whether a process sends its new messages on this socket.
    fn is_current(&mut self, id: SocketId) -> bool {
        let Socket { node, peer, stream, .. } = *self.socket(id);
        self.current_socket(node, peer, stream) == Some(id)
    }

    /// The trace row that is the cause of the following rows.
    fn cause(&self) -> Option<u64> {
        self.env().tracer.as_ref()?.causes.current()
    }

    fn set_cause(&mut self, row: Option<u64>) {
        self.env_mut().causes(|causes| causes.set_current(row));
    }

    /// Adds a trace row about a socket.
    fn trace_socket(
        &mut self,
        id: SocketId,
        change: ConnectionChange,
        packet: Option<packets::Payload>,
    ) {
        let Some(row) = self.env().tracer.as_ref().map(super::trace::Tracer::next) else {
            return;
        };
        let packet = packet.map(|packet| self.packet_name(packet)).unwrap_or_default();
        let socket = self.socket(id);
        socket.row = Some(row);
        let Socket { node, peer, number, .. } = *socket;
        let detail = Detail::Connection { number, peer: self.env().name(peer).to_owned(), change };
        self.env_mut().trace(RowKind::Note, Some(node), detail, &packet);
    }
}
