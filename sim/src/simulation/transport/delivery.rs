//! Ordered, reliable delivery: sequencing, acknowledgement and retransmission.

use super::packets::Payload;
use super::socket::{Segment, Socket, SocketId, State};
use crate::protocol::StreamId;
use crate::record::{ConnectionChange, DropReason};
use crate::simulation::engine::Engine;
use crate::simulation::event::UntypedEvent;
use crate::simulation::held_messages::DropClass;
use crate::time::SimTime;

/// Once a socket's backlog has this many segments, new data joins the backlog instead of being sent
/// at once.
const CONGESTED: usize = 10;
/// The number of backlog segments that each acknowledgement releases.
const SEGMENTS_PER_ACK: usize = 4;

impl<'a> dyn Engine<'a> + '_ {
    /// Sends a held message. The shared connection opens on demand, but a stream must be open.
    pub(in crate::simulation) fn send_on_connection(
        &mut self,
        message: u32,
        stream: Option<StreamId>,
    ) {
        let (msg_id, now) = (self.env().held_messages.id_of(message), self.now());
        let id = match stream.filter(|_| self.transport().has_streams) {
            None => Some(self.open(msg_id.from(), msg_id.to(), None)),
            stream => self.current_socket(msg_id.from(), msg_id.to(), stream),
        };
        let Some(id) = id else {
            return self.drop_held_message(
                message,
                DropClass::Refused,
                DropReason::ConnectionClosed,
            );
        };
        self.socket(id).last_message = now;
        self.send_segment(id, Segment::Message(message));
    }

    pub(super) fn send_segment(&mut self, id: SocketId, segment: Segment) {
        let now = self.now();
        let socket = self.socket(id);
        let is_connecting = socket.state == State::Connecting;
        if !is_connecting && !socket.has_outstanding_data() {
            socket.waiting_since = now;
        }
        let sequence = socket.next_to_send;
        socket.next_to_send += 1;
        if is_connecting || socket.backoff > 0 || socket.backlog.len() >= CONGESTED {
            socket.backlog.insert(sequence, (segment, false));
        } else {
            self.transmit(id, Payload::Data(sequence, segment));
        }
        self.schedule_timeout(id);
    }

    /// Transmits the oldest segments of the backlog.
    fn send_backlog(&mut self, id: SocketId, limit: usize) {
        // A lost segment returns to the backlog at once, so the batch is taken out first.
        let backlog = &mut self.socket(id).backlog;
        let batch: Vec<_> = std::iter::from_fn(|| backlog.pop_first()).take(limit).collect();
        for (sequence, (segment, was_lost)) in batch {
            let payload = Payload::Data(sequence, segment);
            if was_lost { self.retransmit(id, payload) } else { self.transmit(id, payload) }
        }
    }

    fn retransmit(&mut self, id: SocketId, payload: Payload) {
        self.env_mut().count("packets_retransmitted", 1);
        self.trace_socket(id, ConnectionChange::Retransmitted, Some(payload));
        self.transmit(id, payload);
    }

    /// Starts the retransmission timer, unless it is running.
    pub(super) fn start_retransmit_timer(&mut self, id: SocketId, from: SimTime) {
        let (now, settings) = (self.now(), self.transport().settings);
        let socket = self.socket(id);
        if socket.retransmit_timer.is_none() {
            let at = from.after(socket.retransmit_timeout(&settings)).max(now);
            self.socket(id).retransmit_timer =
                Some(self.schedule(at, UntypedEvent::Retransmit(id)));
        }
    }

    pub(in crate::simulation) fn retransmit_timer_fires(&mut self, id: SocketId) {
        let row = self.socket(id).row;
        self.set_cause(row);
        let socket = self.socket(id);
        socket.retransmit_timer = None;
        socket.backoff = socket.backoff.saturating_add(1);
        if socket.state == State::Connecting {
            let payload = if socket.received_syn { Payload::SynAck } else { Payload::Syn };
            self.retransmit(id, payload);
        } else if !socket.backlog.is_empty() {
            self.send_backlog(id, 1);
        } else if socket.misses_ack {
            self.retransmit(id, Payload::Probe);
        } else {
            socket.backoff = 0;
            return;
        }
        let now = self.now();
        self.transport().last_timeout = now;
        self.start_retransmit_timer(id, now);
    }

    /// Handles an acknowledgement during loss recovery: retransmits without waiting for the timer.
    pub(super) fn recover(&mut self, id: SocketId) {
        self.resume_sending(id, SEGMENTS_PER_ACK);
    }

    /// Ends the backoff and transmits up to `limit` segments of the backlog.
    pub(super) fn resume_sending(&mut self, id: SocketId, limit: usize) {
        let socket = self.socket(id);
        socket.backoff = 0;
        let timer = socket.retransmit_timer.take();
        self.unschedule(timer);
        self.send_backlog(id, limit);
        let socket = self.socket(id);
        if socket.misses_ack || !socket.backlog.is_empty() {
            self.start_retransmit_timer(id, self.now());
        }
    }

    pub(super) fn miss_ack(&mut self, id: SocketId) {
        self.socket(id).misses_ack = true;
        self.start_retransmit_timer(id, self.now());
    }

    /// Acknowledges everything that a socket has received in order.
    pub(super) fn acknowledge(&mut self, id: SocketId) {
        let Socket { node, peer, remote, next_to_deliver, .. } = *self.socket(id);
        let Some(remote) = remote.filter(|remote| self.try_socket(*remote).is_some()) else {
            return;
        };
        if !self.env().network.reaches(node, peer) {
            return self.miss_ack(remote);
        }
        let now = self.now();
        let sender = self.socket(remote);
        (sender.misses_ack, sender.last_received) = (false, now);
        if sender.acknowledged < next_to_deliver {
            (sender.acknowledged, sender.waiting_since) = (next_to_deliver, now);
        }
        if sender.retransmit_timer.is_some() {
            self.transmit(id, Payload::Ack);
        }
        self.schedule_timeout(remote);
    }

    /// Buffers a segment and delivers all that are now in order.
    pub(super) fn receive(&mut self, id: SocketId, sequence: u64, segment: Segment) {
        let socket = self.socket(id);
        socket.reorder_buffer.insert(sequence, segment);
        if sequence > socket.next_to_deliver {
            self.trace_socket(
                id,
                ConnectionChange::OutOfOrder,
                Some(Payload::Data(sequence, segment)),
            );
        }
        self.establish(id);
        let now = self.now();
        while !self.env().stopped {
            let socket = self.socket(id);
            let Some(segment) = socket.reorder_buffer.remove(&socket.next_to_deliver) else {
                break;
            };
            socket.next_to_deliver += 1;
            match segment {
                Segment::Keepalive => {}
                Segment::Fin(event) => return self.receive_fin(id, event),
                Segment::Message(message) if socket.state == State::Closing => {
                    self.drop_held_message(message, DropClass::Refused, DropReason::ReceiverClosed);
                }
                Segment::Message(message) => {
                    socket.last_message = now;
                    if !self.is_current(id) {
                        self.env_mut().count("stale_deliveries", 1);
                    }
                    self.deliver_held_message(message);
                }
            }
        }
        self.acknowledge(id);
    }
}
