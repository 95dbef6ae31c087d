//! Opens, closes and times out connections.

use super::packets::Payload;
use super::socket::{Segment, Socket, SocketId, State, Timeout};
use crate::protocol::{ConnectionEvent, NodeId, StreamId};
use crate::record::{CloseReason, ConnectionChange, DropReason};
use crate::simulation::engine::Engine;
use crate::simulation::environment::Tag;
use crate::simulation::event::UntypedEvent;
use crate::simulation::held_messages::DropClass;

/// An event for a process, which is delivered once the transport's state is consistent.
#[derive(Clone, Copy)]
struct Notification {
    node: NodeId,
    peer: NodeId,
    stream: Option<StreamId>,
    event: ConnectionEvent,
    row: Option<u64>,
}

impl<'a> dyn Engine<'a> + '_ {
    pub(in crate::simulation) fn connect(&mut self, node: NodeId, peer: NodeId) {
        if self.env().transport.is_some() && node != peer {
            self.open(node, peer, None);
        }
    }

    /// Returns a node's current socket for a peer, and starts a handshake if there is none.
    pub(super) fn open(
        &mut self,
        node: NodeId,
        peer: NodeId,
        stream: Option<StreamId>,
    ) -> SocketId {
        let id = self.current_socket(node, peer, stream).unwrap_or_else(|| {
            self.transport().attempts += 1;
            let number = self.transport().attempts;
            let id = self.add_socket(node, peer, stream, number);
            self.trace_socket(id, ConnectionChange::Connecting, None);
            self.transmit(id, Payload::Syn);
            id
        });
        self.socket(id).is_in_use = true;
        id
    }

    /// In a script, continues the handshakes that waited for a node's first boot.
    pub(in crate::simulation) fn listen(&mut self, node: NodeId) {
        for peer in self.all() {
            if let Some(id) = self.current_socket(peer, node, None) {
                self.transmit(id, Payload::Syn);
            }
        }
    }

    fn add_socket(
        &mut self,
        node: NodeId,
        peer: NodeId,
        stream: Option<StreamId>,
        number: u64,
    ) -> SocketId {
        let now = self.now();
        let socket = Socket { row: self.cause(), stream, ..Socket::new(node, peer, number, now) };
        let transport = self.transport();
        let id = SocketId(transport.sockets.len());
        transport.sockets.push(Some(Box::new(socket)));
        transport.by_node[node.index()].insert(id);
        match stream {
            None => transport.current[node.index()].insert(peer, id),
            Some(stream) => transport.streams.insert((node, peer, stream), id),
        };
        self.schedule_timeout(id);
        self.start_retransmit_timer(id, now);
        id
    }

    /// Answers the first SYN of `remote`. Simultaneous attempts merge into one connection. An older
    /// connection is no longer used for new messages, but still delivers its data.
    pub(super) fn accept(&mut self, remote: SocketId) {
        let Socket { node: peer, peer: node, stream, number, .. } = *self.socket(remote);
        let (id, replaced) = match self.current_socket(node, peer, stream) {
            Some(id) if self.socket(id).remote.is_none() => {
                self.trace_socket(id, ConnectionChange::Merged(number), None);
                (id, None)
            }
            old => {
                let change = ConnectionChange::Ended(CloseReason::Replaced);
                let replaced = old.and_then(|id| self.report(id, ConnectionEvent::Reset, change));
                (self.add_socket(node, peer, stream, number), replaced)
            }
        };
        self.socket(remote).remote = Some(id);
        let socket = self.socket(id);
        (socket.remote, socket.number, socket.received_syn) = (Some(remote), number, true);
        self.transmit(id, Payload::SynAck);
        self.notify(replaced);
    }

    /// Marks a connecting socket as established. Does nothing in any other state.
    pub(super) fn establish(&mut self, id: SocketId) {
        let now = self.now();
        let socket = self.socket(id);
        if socket.state != State::Connecting {
            return;
        }
        (socket.state, socket.is_in_use) = (State::Established, true);
        (socket.waiting_since, socket.last_message) = (now, now);
        let notification =
            self.report(id, ConnectionEvent::Established, ConnectionChange::Established);
        self.resume_sending(id, usize::MAX);
        self.schedule_timeout(id);
        self.notify(notification);
    }

    pub(in crate::simulation) fn disconnect(&mut self, node: NodeId, peer: NodeId) {
        if let Some(id) = self.current_socket(node, peer, None) {
            self.trace_socket(id, ConnectionChange::Closed, None);
            self.shut_down(id, ConnectionEvent::Closed);
        }
    }

    /// Closes the sockets of a process that died, as its operating system would.
    pub(in crate::simulation) fn close_sockets(&mut self, node: NodeId) {
        if let Some(transport) = &mut self.env_mut().transport {
            transport.listening.retain(|(listener, _)| *listener != node);
        }
        for id in self.sockets_of(node) {
            // As on Linux, the peer of a stream cannot distinguish this from an orderly close.
            let is_stream = self.socket(id).stream.is_some();
            self.shut_down(
                id,
                if is_stream { ConnectionEvent::Closed } else { ConnectionEvent::Reset },
            );
        }
    }

    /// Discards the sockets of a host that lost power. Their peers are left half-open.
    pub(in crate::simulation) fn lose_sockets(&mut self, node: NodeId) {
        for id in self.sockets_of(node) {
            self.remove_socket(id, DropClass::Down, DropReason::PowerLoss);
        }
    }

    fn sockets_of(&self, node: NodeId) -> Vec<SocketId> {
        let transport = self.env().transport.iter();
        transport.flat_map(|transport| &transport.by_node[node.index()]).copied().collect()
    }

    /// Ends the stream after the data that was sent. The peer then receives `event`.
    pub(super) fn shut_down(&mut self, id: SocketId, event: ConnectionEvent) {
        match self.socket(id).state {
            State::Connecting => {
                self.remove_socket(id, DropClass::Loss, DropReason::HandshakeAbandoned);
            }
            State::Established => {
                self.detach(id);
                self.socket(id).state = State::Closing;
                self.send_segment(id, Segment::Fin(event));
            }
            State::Closing => {}
        }
    }

    pub(super) fn receive_fin(&mut self, id: SocketId, event: ConnectionEvent) {
        let remote = self.socket(id).remote;
        if let Some(remote) = remote.filter(|remote| self.try_socket(*remote).is_some()) {
            self.remove_socket(remote, DropClass::Refused, DropReason::ConnectionClosed);
        }
        let reason = match event {
            ConnectionEvent::Reset if self.socket(id).stream.is_some() => CloseReason::Reset,
            ConnectionEvent::Reset => CloseReason::PeerDied,
            _ => CloseReason::ClosedByPeer,
        };
        self.abort(id, event, DropClass::Refused, reason);
    }

    /// Handles a reset packet.
    pub(super) fn reset(&mut self, id: SocketId) {
        let Some(socket) = self.try_socket(id) else { return };
        if socket.remote.is_some() {
            return self.abort(id, ConnectionEvent::Reset, DropClass::Refused, CloseReason::Reset);
        }
        let (node, backlog) = (socket.node, std::mem::take(&mut socket.backlog));
        let incarnation = self.node(node).incarnation();
        let mut refused = Vec::new();
        for (segment, _) in backlog.into_values() {
            let Segment::Message(message) = segment else { continue };
            let msg_id = self.env().held_messages.id_of(message);
            refused.push((msg_id, self.held_correlation_id(message)));
            self.drop_held_message(
                message,
                DropClass::Refused,
                DropReason::ConnectionEnded(CloseReason::Refused),
            );
            self.env_mut().causes(|causes| causes.on_refusal(msg_id));
        }
        self.abort(id, ConnectionEvent::Refused, DropClass::Refused, CloseReason::Refused);
        for (msg_id, correlation_id) in refused {
            if !self.env().stopped {
                self.refused(msg_id, incarnation, correlation_id);
            }
        }
    }

    /// Ensures that the socket's timer fires no later than its next timeout.
    pub(super) fn schedule_timeout(&mut self, id: SocketId) {
        let (now, settings) = (self.now(), self.transport().settings);
        let socket = self.socket(id);
        let Some((at, _)) = socket.next_timeout(&settings) else { return };
        let timer = socket.timeout_timer;
        if timer.is_none_or(|(scheduled, _)| at < scheduled) {
            self.unschedule(timer.map(|(_, handle)| handle));
            let handle = self.schedule(at.max(now), UntypedEvent::SocketTimeout(id));
            self.socket(id).timeout_timer = Some((at, handle));
        }
    }

    pub(in crate::simulation) fn timeout_timer_fires(&mut self, id: SocketId) {
        let (now, settings) = (self.now(), self.transport().settings);
        let socket = self.socket(id);
        socket.timeout_timer = None;
        let Some((_, timeout)) = socket.next_timeout(&settings).filter(|(at, _)| *at <= now) else {
            return self.schedule_timeout(id);
        };
        let Socket { row, last_drop, .. } = *socket;
        self.set_cause(row);
        match timeout {
            Timeout::Connect => {
                self.abort(
                    id,
                    ConnectionEvent::ConnectTimeout,
                    last_drop,
                    CloseReason::HandshakeTimeout,
                );
            }
            Timeout::User => {
                self.abort(id, ConnectionEvent::TimedOut, last_drop, CloseReason::DataTimeout);
            }
            Timeout::Idle => {
                let change = ConnectionChange::Ended(CloseReason::IdleTimeout);
                let notification = self.report(id, ConnectionEvent::IdleTimeout, change);
                self.shut_down(id, ConnectionEvent::Closed);
                self.notify(notification);
            }
            Timeout::Keepalive => self.send_segment(id, Segment::Keepalive),
        }
    }

    /// Removes a socket and notifies its process.
    fn abort(
        &mut self,
        id: SocketId,
        event: ConnectionEvent,
        class: DropClass,
        reason: CloseReason,
    ) {
        let notification = self.report(id, event, ConnectionChange::Ended(reason));
        self.remove_socket(id, class, DropReason::ConnectionEnded(reason));
        self.notify(notification);
    }

    /// Stops using a socket for new messages.
    fn detach(&mut self, id: SocketId) {
        let Socket { node, peer, stream, .. } = *self.socket(id);
        if self.is_current(id) {
            match stream {
                None => self.transport().current[node.index()].remove(&peer),
                Some(stream) => self.transport().streams.remove(&(node, peer, stream)),
            };
        }
    }

    /// Removes a socket and drops the messages that it buffers. Its packets stay in flight.
    fn remove_socket(&mut self, id: SocketId, class: DropClass, reason: DropReason) {
        self.detach(id);
        let transport = self.transport();
        let socket = transport.sockets[id.0].take().expect("the socket exists");
        transport.by_node[socket.node.index()].remove(&id);
        self.unschedule(socket.retransmit_timer);
        self.unschedule(socket.timeout_timer.map(|(_, handle)| handle));
        let backlog = socket.backlog.values().map(|(segment, _)| segment);
        for segment in backlog.chain(socket.reorder_buffer.values()) {
            if let Segment::Message(message) = segment {
                self.drop_held_message(*message, class, reason);
            }
        }
    }

    /// Traces an event. Returns a notification if the process is using the socket.
    fn report(
        &mut self,
        id: SocketId,
        event: ConnectionEvent,
        change: ConnectionChange,
    ) -> Option<Notification> {
        self.trace_socket(id, change, None);
        let Socket { node, peer, stream, row, is_in_use, .. } = *self.socket(id);
        (is_in_use && self.is_current(id)).then_some(Notification {
            node,
            peer,
            stream,
            event,
            row,
        })
    }

    fn notify(&mut self, notification: Option<Notification>) {
        let Some(Notification { node, peer, stream, event, row }) = notification else { return };
        let metric = match event {
            ConnectionEvent::Established => "connections_established",
            ConnectionEvent::Refused => "connections_refused",
            ConnectionEvent::Reset => "connections_reset",
            ConnectionEvent::Closed | ConnectionEvent::IdleTimeout => "connections_closed",
            ConnectionEvent::ConnectTimeout | ConnectionEvent::TimedOut => "connections_timed_out",
        };
        let env = self.env_mut();
        env.count(metric, 1);
        env.digest(Tag::Connection, u64::from(node.0), u64::from(peer.0), event as u64);
        self.set_cause(row);
        match stream {
            None => self.connection_event(node, peer, event),
            Some(stream) => self.stream_event(node, peer, stream, event),
        }
    }
}
