//! Sends packets into the network, and handles their arrival or loss.

use super::Transport;
use super::socket::{Segment, Socket, SocketId, State};
use crate::protocol::{ConnectionEvent, NodeId};
use crate::record::{ConnectionChange, DropReason};
use crate::simulation::engine::Engine;
use crate::simulation::held_messages::{DropClass, HeldMessages};
use crate::simulation::network::{DeliveryDecision, MessageId};
use crate::time::{SimTime, Span};

/// The size of a packet without a message: an IPv4 and a TCP header.
const HEADER_BYTES: u32 = 40;

#[derive(Clone, Copy, Debug)]
pub(super) enum Payload {
    Syn,
    SynAck,
    Ack,
    /// Requests an acknowledgement. It stands in for retransmitting a segment that has already
    /// arrived.
    Probe,
    Reset,
    /// A segment and its sequence number.
    Data(u64, Segment),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Packet {
    /// The sending socket or, for a reset, the socket that is being reset.
    socket: SocketId,
    /// The receiving socket, if the sender knew it.
    to: Option<SocketId>,
    payload: Payload,
    sent: SimTime,
    cause: Option<u64>,
}

impl Payload {
    fn message(self) -> Option<u32> {
        match self {
            Payload::Data(_, Segment::Message(message)) => Some(message),
            _ => None,
        }
    }
}

impl Transport {
    /// In a script, the packets that wait for a command, with the IDs of their messages.
    pub(in crate::simulation) fn parked(
        &self,
        held_messages: &HeldMessages,
    ) -> Vec<(u32, MessageId)> {
        let entry = |packet: &u32| (*packet, held_messages.id_of(self.message_in(*packet)));
        self.parked.iter().map(entry).collect()
    }

    pub(in crate::simulation) fn message_in(&self, parked: u32) -> u32 {
        let packet = self.packets[parked as usize];
        packet.and_then(|packet| packet.payload.message()).expect("only messages are parked")
    }
}

impl<'a> dyn Engine<'a> + '_ {
    /// Sends a packet. This never calls the protocol or removes a socket.
    pub(super) fn transmit(&mut self, id: SocketId, payload: Payload) {
        let Socket { node, peer, remote, .. } = *self.socket(id);
        let (sent, cause) = (self.now(), self.cause());
        self.send_packet(node, peer, Packet { socket: id, to: remote, payload, sent, cause });
    }

    fn send_packet(&mut self, from: NodeId, to: NodeId, packet: Packet) {
        let env = self.env();
        let message = packet.payload.message();
        let (kind, bytes) = match message {
            Some(message) => {
                (env.held_messages.id_of(message).kind(), env.held_messages.bytes(message))
            }
            None => (env.metadata.messages.len(), HEADER_BYTES),
        };
        let subtype = message.and_then(|message| env.held_messages.id_of(message).subtype());
        let is_scripted = env.is_scripted && !env.network.is_cut(from, to);
        let kind = u16::try_from(kind).expect("a protocol has few kinds of messages");
        let (nth, _) = self.transport().sent.increment(from.0, to.0, kind);
        let msg_id = MessageId::new(from, to, kind, nth).with_subtype(subtype);
        self.env_mut().network.observe_message(msg_id);
        let number = self.add_packet(msg_id, bytes);
        let transport = self.transport();
        if transport.packets.len() <= number as usize {
            transport.packets.resize(number as usize + 1, None);
        }
        transport.packets[number as usize] = Some(packet);
        match (is_scripted, message) {
            (false, _) => self.depart(number, DeliveryDecision::Undecided),
            (true, Some(_)) => transport.parked.push(number),
            (true, None) => self.schedule_packet(packet.sent, number),
        }
    }

    fn take_packet(&mut self, number: u32) -> (MessageId, Packet) {
        let (msg_id, _) = self.env_mut().held_messages.remove(number);
        let transport = self.transport();
        transport.parked.retain(|parked| *parked != number);
        (msg_id, transport.packets[number as usize].take().expect("the slot holds a packet"))
    }

    pub(in crate::simulation) fn packet_lost(
        &mut self,
        number: u32,
        class: DropClass,
        reason: DropReason,
    ) {
        let (_, packet) = self.take_packet(number);
        let id = packet.socket;
        if self.try_socket(id).is_none() {
            if let Some(message) = packet.payload.message() {
                self.drop_held_message(message, class, reason);
            }
            return;
        }
        if !matches!(packet.payload, Payload::Ack | Payload::Reset) {
            self.socket(id).last_drop = class;
            let step = self.cause();
            self.set_cause(packet.cause);
            self.trace_socket(id, ConnectionChange::Dropped(reason), Some(packet.payload));
            self.set_cause(step);
        }
        if let Payload::Data(sequence, segment) = packet.payload {
            self.socket(id).backlog.insert(sequence, (segment, true));
            self.start_retransmit_timer(id, packet.sent);
        }
    }

    pub(in crate::simulation) fn packet_arrives(&mut self, number: u32) {
        let host = self.env().held_messages.id_of(number).to();
        let is_up = self.node(host).is_up();
        if !is_up && self.is_off(host) {
            return self.packet_lost(number, DropClass::Down, DropReason::HostDown);
        }
        let (msg_id, mut packet) = self.take_packet(number);
        let now = self.now();
        self.set_cause(packet.cause);
        let awaits_boot = !is_up && self.node(host).incarnation() == 0;
        let accepts =
            is_up && matches!(packet.payload, Payload::Syn) && self.has_listener(packet.socket);
        let sender = self.try_socket(packet.socket);
        match (packet.payload, sender) {
            (Payload::Reset, _) => return self.reset(packet.socket),
            (Payload::Syn, None) => return,
            // A script boots nodes one by one, and the receiver has not booted yet. The SYN is sent
            // again when it does.
            (Payload::Syn, _) if awaits_boot => return,
            (Payload::Syn, Some(sender)) if sender.remote.is_none() && accepts => {
                return self.accept(packet.socket);
            }
            (_, Some(sender)) => {
                sender.round_trip = Span(now.since(packet.sent).0.saturating_mul(2));
                packet.to = sender.remote;
            }
            (_, None) => {}
        }
        let Some(id) = packet.to.filter(|id| self.try_socket(*id).is_some()) else {
            return self.reject(msg_id, packet);
        };
        let socket = self.socket(id);
        socket.last_received = now;
        match packet.payload {
            Payload::Syn => self.transmit(id, Payload::SynAck),
            Payload::SynAck => {
                self.transmit(id, Payload::Ack);
                self.establish(id);
            }
            Payload::Ack if socket.state == State::Connecting => self.establish(id),
            Payload::Ack => self.recover(id),
            Payload::Probe => self.acknowledge(id),
            Payload::Data(sequence, segment) => self.receive(id, sequence, segment),
            Payload::Reset => unreachable!("a reset is handled above"),
        }
    }

    /// Sends a reset in response to a packet for which the host has no socket.
    fn reject(&mut self, msg_id: MessageId, packet: Packet) {
        if let Some(message) = packet.payload.message() {
            self.drop_held_message(message, DropClass::Refused, DropReason::NoConnection);
        }
        if self.try_socket(packet.socket).is_none() {
            return;
        }
        if let Payload::Data(..) = packet.payload {
            self.miss_ack(packet.socket);
        }
        let reset = Packet { payload: Payload::Reset, sent: self.now(), ..packet };
        self.send_packet(msg_id.to(), msg_id.from(), reset);
    }

    /// Takes the message out of a parked packet for a script to drop. A connection loses data only
    /// by failing, so both ends are reset.
    pub(in crate::simulation) fn break_connection(&mut self, parked: u32) -> u32 {
        let message = self.transport().message_in(parked);
        let (msg_id, packet) = self.take_packet(parked);
        for socket in [packet.socket].into_iter().chain(packet.to) {
            let reset = Packet { socket, payload: Payload::Reset, sent: self.now(), ..packet };
            // The script injects this reset, so partitions must not block it.
            self.send_packet(msg_id.from(), msg_id.from(), reset);
        }
        message
    }

    pub(super) fn packet_name(&self, payload: Payload) -> String {
        let name = match payload {
            Payload::Syn => "SYN",
            Payload::SynAck => "SYN-ACK",
            Payload::Ack => "ACK",
            Payload::Probe => "unacknowledged data",
            Payload::Reset | Payload::Data(_, Segment::Fin(ConnectionEvent::Reset)) => "RST",
            Payload::Data(_, Segment::Fin(_)) => "FIN",
            Payload::Data(_, Segment::Keepalive) => "keepalive",
            Payload::Data(_, Segment::Message(message)) => {
                let msg_id = self.env().held_messages.id_of(message);
                return format!("{}#{}", self.env().metadata.messages[msg_id.kind()], msg_id.nth());
            }
        };
        name.to_owned()
    }
}
