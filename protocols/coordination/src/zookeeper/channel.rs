//! Sockets between a client and its server, or a follower and its leader.
//!
//! The engine has one connection per pair of nodes and reopens it on demand. ZooKeeper ties state
//! to each socket, so a channel discards frames of earlier sockets, and closes if a frame is
//! missing.

use std::fmt;

use rehearsal_sim::protocol::{self, Kinds, NodeId};

use super::Fx;
use super::message::{Message, Response};

#[derive(Clone)]
pub(crate) struct Frame {
    /// The ID of the receiving channel, or zero for a message that belongs to no channel.
    channel: u64,
    /// The frame's position in the channel, or `None` if it may be reordered.
    sequence: Option<u32>,
    pub(super) message: Message,
}

impl Frame {
    /// Represents a failed connection, which closes every channel to that peer.
    pub(super) const RESET: Frame = Frame::datagram(Message::Close);

    pub(super) const fn datagram(message: Message) -> Frame {
        Frame { channel: 0, sequence: None, message }
    }

    pub(super) fn is_reset(&self) -> bool {
        self.channel == 0 && matches!(self.message, Message::Close)
    }
}

impl fmt::Debug for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.message.fmt(f)
    }
}

impl Kinds for Frame {
    const KINDS: &'static [&'static str] = Message::KINDS;

    fn kind(&self) -> usize {
        self.message.kind()
    }
}

impl protocol::Message for Frame {
    fn size(&self) -> u32 {
        let payload = match &self.message {
            Message::NewLeader(diff) => 48 * diff.transactions.len(),
            Message::Pong { active_sessions } => 12 * active_sessions.len(),
            Message::Response { response: Response::Children(children), .. } => 24 * children.len(),
            _ => 0,
        };
        u32::try_from(64 + payload).unwrap_or(u32::MAX)
    }

    fn fmt_message(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.message.fmt_data_first(f)
    }
}

/// One end of a socket.
#[derive(Debug)]
pub(super) struct Channel {
    pub(super) peer: NodeId,
    /// The ID is even at the connecting end, and one higher at the accepting end. A node's later
    /// connections have higher IDs.
    pub(super) id: u64,
    pub(super) is_open: bool,
    sent: u32,
    received: u32,
}

impl Channel {
    pub(super) fn closed(peer: NodeId) -> Channel {
        Channel { peer, id: 0, is_open: false, sent: 0, received: 0 }
    }

    pub(super) fn connect(&mut self, peer: NodeId, greeting: Message, fx: &mut Fx<'_>) {
        let id = self.id.max(fx.incarnation() << 32) + 2;
        *self = Channel { id, is_open: true, ..Channel::closed(peer) };
        self.send(greeting, fx);
    }

    /// Replaces this channel if `frame` opens a newer one.
    pub(super) fn accept(&mut self, frame: &Frame) {
        let is_greeting =
            matches!(frame.message, Message::Connect { .. } | Message::FollowerInfo { .. });
        if is_greeting && frame.channel > self.id {
            *self = Channel { id: frame.channel, is_open: true, ..Channel::closed(self.peer) };
        }
    }

    pub(super) fn owns(&self, from: NodeId, frame: &Frame) -> bool {
        self.is_open && from == self.peer && (frame.channel == self.id || frame.is_reset())
    }

    /// Unwraps a frame that this channel owns. Returns `Close` if it is out of sequence.
    pub(super) fn receive(&mut self, frame: Frame, fx: &mut Fx<'_>) -> Message {
        if frame.sequence.is_some_and(|sequence| sequence != self.received) {
            self.close(fx);
            return Message::Close;
        }
        self.received = self.received.wrapping_add(frame.sequence.is_some().into());
        self.is_open = !matches!(frame.message, Message::Close);
        frame.message
    }

    pub(super) fn send(&mut self, message: Message, fx: &mut Fx<'_>) {
        if self.is_open {
            fx.send(self.peer, Frame { channel: self.id ^ 1, sequence: Some(self.sent), message });
            self.sent = self.sent.wrapping_add(1);
        }
    }

    /// Sends once the log is durable. Later messages may overtake this one.
    pub(super) fn send_synced(&self, message: Message, fx: &mut Fx<'_>) {
        fx.send_synced(self.peer, Frame { channel: self.id ^ 1, sequence: None, message });
    }

    pub(super) fn close(&mut self, fx: &mut Fx<'_>) {
        self.send(Message::Close, fx);
        self.is_open = false;
    }

    /// Closes the channel and the engine's connection, so that the next socket does not inherit its
    /// retransmission backoff.
    pub(super) fn hang_up(&mut self, fx: &mut Fx<'_>) {
        self.close(fx);
        fx.close(self.peer);
    }
}
