//! Ordered channels between subtasks, with credit-based flow control.

use std::collections::VecDeque;

use rehearsal_protocols_streaming::windowing::EventTime;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;

use crate::pipeline::job::Items;
use crate::pipeline::{Fx, Message};

/// Flink's two exclusive and eight floating buffers.
const CREDITS: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ChannelId {
    pub(super) attempt: u64,
    pub(super) from: usize,
    pub(super) to: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Element {
    Records(Items),
    Watermark(EventTime),
    Barrier(u64),
}

/// Both directions of the exchange with one other subtask.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Channel {
    /// The outgoing direction.
    id: ChannelId,
    peer: NodeId,
    /// Sent elements that the peer has not consumed, starting at sequence number `credited`.
    sent: VecDeque<Element>,
    credited: u64,
    stalled_ticks: u32,
    received: SortedMap<u64, Element>,
    consumed: u64,
    /// Whether the input waits for barrier alignment.
    pub(super) is_blocked: bool,
}

impl Channel {
    pub(super) fn new(id: ChannelId, peer: NodeId) -> Channel {
        let (sent, received) = Default::default();
        Channel {
            id,
            peer,
            sent,
            credited: 0,
            stalled_ticks: 0,
            received,
            consumed: 0,
            is_blocked: false,
        }
    }

    pub(super) fn has_credit(&self) -> bool {
        self.sent.len() < CREDITS
    }

    pub(super) fn send(&mut self, element: Element, fx: &mut Fx<'_>) {
        let sequence = self.credited + self.sent.len() as u64;
        self.sent.push_back(element.clone());
        fx.send(self.peer, Message::Data { channel: self.id, sequence, element });
    }

    /// Retransmits after a stall, because the peer may have been deployed later or have reconnected.
    pub(super) fn tick(&mut self, fx: &mut Fx<'_>) {
        self.stalled_ticks = if self.sent.is_empty() { 0 } else { self.stalled_ticks + 1 };
        if self.stalled_ticks % 10 == 2 {
            for (sequence, element) in (self.credited..).zip(self.sent.iter().cloned()) {
                fx.send(self.peer, Message::Data { channel: self.id, sequence, element });
            }
        }
    }

    pub(super) fn on_credit(&mut self, consumed: u64) {
        while self.credited < consumed && self.sent.pop_front().is_some() {
            self.credited += 1;
            self.stalled_ticks = 0;
        }
    }

    pub(super) fn on_data(&mut self, sequence: u64, element: Element, fx: &mut Fx<'_>) {
        if sequence < self.consumed {
            self.grant(fx);
        } else {
            self.received.insert(sequence, element);
        }
    }

    pub(super) fn receive(&mut self, fx: &mut Fx<'_>) -> Option<Element> {
        if self.is_blocked {
            return None;
        }
        let element = self.received.remove(&self.consumed)?;
        self.consumed += 1;
        self.grant(fx);
        Some(element)
    }

    fn grant(&self, fx: &mut Fx<'_>) {
        fx.send(self.peer, Message::Credit { channel: self.id, consumed: self.consumed });
    }
}
