//! Messages in flight whose arrival cannot be scheduled when they are sent.
//!
//! A message is held here if it waits in a link queue or for a `clog` fault to end, crosses several
//! links, is corrupt, or is sent on a connection. The packets of connections are held here too. A
//! network with only latency and loss never uses this module.

use rehearsal_core::sort::CompactSort;
use rehearsal_core::sorted::SortedMap;

use super::engine::Engine;
use super::environment::{Environment, Tag};
use super::event::UntypedEvent;
use super::network::{DeliveryDecision, MessageId, NextHop, TransmitResult};
use crate::record::{Detail, DropReason, RowKind};
use crate::time::SimTime;

/// The progress of a held message. Its body is in `Simulation::held_bodies`, under the same slot
/// number.
#[derive(Clone, Copy, Debug)]
struct HeldMessage {
    msg_id: MessageId,
    sent: SimTime,
    bytes: u32,
    /// The site of the topology that the message is at or is travelling to.
    place: usize,
    /// The number of links that the message has crossed.
    hop: u32,
    stage: Stage,
    /// Whether this is a packet of a connection. The message counters ignore packets.
    is_packet: bool,
    /// Whether a partition began while the message was in flight. If so, it is dropped at the end
    /// of its current stage.
    is_severed: bool,
}

/// The counter that a dropped message adds to. The values are part of the digest.
#[derive(Clone, Copy, Debug)]
pub(super) enum DropClass {
    Loss = 1,
    Cut = 2,
    Down = 3,
    NoRoute = 4,
    Overflow = 5,
    Refused = 6,
    Corrupt = 7,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    /// At its sender, or travelling to the next site of the topology.
    Travelling,
    /// In the queue of the given link.
    Queued(NextHop),
    /// Waiting at its sender until a `clog` fault ends.
    Clogged,
    /// Corrupt, and to be dropped at the end of the current link.
    Corrupt,
    /// A packet on its last link.
    Arriving,
}

/// All held messages, by slot number. Slots are reused.
#[derive(Debug, Default)]
pub(crate) struct HeldMessages {
    slots: Vec<Option<HeldMessage>>,
    free: Vec<u32>,
    /// The sequence and slot numbers of clogged messages. They are grouped by link, kind and
    /// subtype, because a fault releases such a group together.
    clogged: SortedMap<(u64, usize), Vec<(u64, u32)>>,
    clogged_so_far: u64,
}

impl HeldMessages {
    /// The IDs of all held messages and packets.
    pub(super) fn ids(&self) -> Vec<MessageId> {
        self.slots.iter().flatten().map(|held| held.msg_id).collect()
    }

    fn insert(&mut self, held: HeldMessage) -> u32 {
        let number = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            u32::try_from(self.slots.len() - 1).expect("fewer than 2^32 messages are held")
        });
        self.slots[number as usize] = Some(held);
        number
    }

    fn take(&mut self, number: u32) -> HeldMessage {
        self.free.push(number);
        self.slots[number as usize].take().expect(SLOT_IS_OCCUPIED)
    }

    fn get_mut(&mut self, number: u32) -> &mut HeldMessage {
        self.slots[number as usize].as_mut().expect(SLOT_IS_OCCUPIED)
    }

    /// Removes a held message, and returns its ID and send time.
    pub(super) fn remove(&mut self, number: u32) -> (MessageId, SimTime) {
        let HeldMessage { msg_id, sent, .. } = self.take(number);
        (msg_id, sent)
    }

    pub(super) fn id_of(&self, number: u32) -> MessageId {
        self.slots[number as usize].as_ref().expect(SLOT_IS_OCCUPIED).msg_id
    }

    pub(super) fn bytes(&self, number: u32) -> u32 {
        self.slots[number as usize].as_ref().expect(SLOT_IS_OCCUPIED).bytes
    }

    /// The send times of the held messages, excluding packets.
    pub(super) fn sent(&self) -> impl Iterator<Item = SimTime> {
        self.slots.iter().flatten().filter(|held| !held.is_packet).map(|held| held.sent)
    }
}

const SLOT_IS_OCCUPIED: &str = "a slot is occupied until its message arrives or is dropped";

impl Environment {
    fn new_held_message(&self, msg_id: MessageId, bytes: u32) -> HeldMessage {
        let (sent, place, stage) = (self.now, self.network.place(msg_id.from()), Stage::Travelling);
        HeldMessage {
            msg_id,
            sent,
            bytes,
            place,
            hop: 0,
            stage,
            is_packet: false,
            is_severed: false,
        }
    }

    fn drop_in_flight(
        &mut self,
        msg_id: MessageId,
        sent: SimTime,
        class: DropClass,
        reason: DropReason,
    ) {
        let dropped = &mut self.messages.dropped;
        let counter = match class {
            DropClass::Loss => &mut dropped.loss,
            DropClass::Cut => &mut dropped.cut,
            DropClass::NoRoute => &mut dropped.no_route,
            DropClass::Overflow => &mut dropped.overflow,
            DropClass::Corrupt => &mut dropped.corrupt,
            DropClass::Down => &mut dropped.down,
            DropClass::Refused => &mut dropped.refused,
        };
        *counter += 1;
        self.littles_law.leave(self.now, sent);
        self.messages.in_flight -= 1;
        self.record_drop(msg_id, class as u64, reason);
    }
}

impl<'a> dyn Engine<'a> + '_ {
    /// Counts a new message as in flight and returns its slot number. The caller then sends it with
    /// `depart` or `send_on_connection`.
    pub(super) fn hold_message(
        &mut self,
        msg_id: MessageId,
        decision: &DeliveryDecision,
        bytes: u32,
    ) -> u32 {
        let env = self.env_mut();
        let now = env.now;
        env.littles_law.enter(now);
        env.messages.in_flight += 1;
        let stage = if matches!(decision, DeliveryDecision::Corrupt(_)) {
            Stage::Corrupt
        } else {
            Stage::Travelling
        };
        let held = HeldMessage { stage, ..env.new_held_message(msg_id, bytes) };
        env.held_messages.insert(held)
    }

    /// Like `hold_message`, for a packet of a connection.
    pub(super) fn add_packet(&mut self, msg_id: MessageId, bytes: u32) -> u32 {
        let env = self.env_mut();
        let held = HeldMessage { is_packet: true, ..env.new_held_message(msg_id, bytes) };
        env.held_messages.insert(held)
    }

    pub(super) fn schedule_packet(&mut self, arrival: SimTime, number: u32) {
        self.env_mut().held_messages.get_mut(number).stage = Stage::Arriving;
        self.schedule_hop(arrival, number);
    }

    /// Drops everything that is in flight between nodes that are partitioned.
    pub(super) fn drop_partitioned(&mut self) {
        for (handle, msg_id, sent) in self.scheduled_arrivals() {
            if self.env().network.is_partitioned(msg_id.from(), msg_id.to()) {
                let correlation_id = self.cancel_arrival(handle);
                self.env_mut().drop_in_flight(msg_id, sent, DropClass::Cut, DropReason::Severed);
                self.report_unreachable(msg_id, correlation_id);
            }
        }
        let env = self.env_mut();
        for held in env.held_messages.slots.iter_mut().flatten() {
            held.is_severed |= env.network.is_partitioned(held.msg_id.from(), held.msg_id.to());
        }
    }

    /// Starts a held message on its route. If it is corrupt, schedules its drop instead.
    pub(super) fn depart(&mut self, number: u32, decision: DeliveryDecision) {
        match decision {
            DeliveryDecision::Corrupt(at) => self.schedule_hop(at, number),
            _ => self.forward(number),
        }
    }

    fn schedule_hop(&mut self, at: SimTime, number: u32) {
        self.schedule(at, UntypedEvent::HopEnds(number));
    }

    /// Handles a held message at the end of a link: forwards it, delivers it or drops it.
    pub(super) fn on_hop_end(&mut self, number: u32) {
        let env = self.env_mut();
        let held = env.held_messages.get_mut(number);
        match held.stage {
            _ if held.is_severed => {
                self.drop_held_message(number, DropClass::Cut, DropReason::Severed);
            }
            Stage::Arriving => self.packet_arrives(number),
            Stage::Corrupt => {
                self.drop_held_message(number, DropClass::Corrupt, DropReason::Corrupt);
            }
            _ => self.forward(number),
        }
    }

    /// Passes a message to the next link of its route, unless it is blocked or has no route.
    fn forward(&mut self, number: u32) {
        let env = self.env_mut();
        let held = env.held_messages.get_mut(number);
        let (msg_id, bytes) = (held.msg_id, held.bytes);
        let next_hop = env.network.next_hop(msg_id, held.place, held.hop);
        match next_hop {
            NextHop::Cut => self.drop_held_message(number, DropClass::Cut, DropReason::Partition),
            NextHop::NoRoute => {
                self.drop_held_message(number, DropClass::NoRoute, DropReason::NoRoute);
            }
            NextHop::Clogged => {
                held.stage = Stage::Clogged;
                let HeldMessages { clogged, clogged_so_far, .. } = &mut env.held_messages;
                *clogged_so_far += 1;
                clogged
                    .entry((
                        msg_id.link,
                        msg_id.kind() << 8 | msg_id.subtype().map_or(0, |it| it + 1),
                    ))
                    .or_default()
                    .push((*clogged_so_far, number));
            }
            NextHop::Over(link) => {
                match env.network.transmit(env.now, (msg_id, link), number, bytes) {
                    TransmitResult::Immediate => self.propagate(number, next_hop),
                    TransmitResult::Queued(queue) => {
                        held.stage = Stage::Queued(next_hop);
                        self.schedule_link_queue(queue);
                    }
                    TransmitResult::QueueFull => {
                        self.drop_held_message(number, DropClass::Overflow, DropReason::QueueFull);
                    }
                }
            }
        }
    }

    /// Applies a link's loss, corruption and latency to a message that the link has transmitted.
    fn propagate(&mut self, number: u32, next_hop: NextHop) {
        let NextHop::Over(link) = next_hop else {
            unreachable!("a transmitted message is on a link")
        };
        let env = self.env_mut();
        let held = env.held_messages.get_mut(number);
        if held.is_severed {
            return self.drop_held_message(number, DropClass::Cut, DropReason::Severed);
        }
        let (decision, place) = env.network.propagate(env.now, held.msg_id, link, held.hop);
        match (decision, place) {
            (DeliveryDecision::Arrives(arrival), Some(place)) => {
                *held = HeldMessage { place, hop: held.hop + 1, stage: Stage::Travelling, ..*held };
                self.schedule_hop(arrival, number);
            }
            (DeliveryDecision::Arrives(arrival), None) if held.is_packet => {
                self.schedule_packet(arrival, number);
            }
            (DeliveryDecision::Arrives(arrival), None) => {
                let HeldMessage { msg_id, sent, .. } = env.held_messages.take(number);
                self.schedule_held_arrival(arrival, number, msg_id, sent);
            }
            (DeliveryDecision::Corrupt(arrival), _) => {
                held.stage = Stage::Corrupt;
                self.schedule_hop(arrival, number);
            }
            (DeliveryDecision::Lost, _) => {
                self.drop_held_message(number, DropClass::Loss, DropReason::Lost);
            }
            (DeliveryDecision::Cut, _) => {
                self.drop_held_message(number, DropClass::Cut, DropReason::LinkCut);
            }
            (DeliveryDecision::Undecided, _) => {
                unreachable!("`propagate` always reaches a decision")
            }
        }
    }

    /// Drops a message, or reports the loss of a packet to its connection.
    pub(super) fn drop_held_message(&mut self, number: u32, class: DropClass, reason: DropReason) {
        if self.env_mut().held_messages.get_mut(number).is_packet {
            return self.packet_lost(number, class, reason);
        }
        let correlation_id = self.discard_held_message(number);
        let env = self.env_mut();
        let (msg_id, sent) = env.held_messages.remove(number);
        env.drop_in_flight(msg_id, sent, class, reason);
        if matches!(class, DropClass::Cut | DropClass::NoRoute) {
            self.report_unreachable(msg_id, correlation_id);
        }
    }

    /// Takes the messages that a link queue has finished transmitting, and sends them across the
    /// link.
    pub(super) fn on_transmitted(&mut self, queue: u32) {
        let env = self.env_mut();
        let link_queue = env.network.link_queue(queue);
        link_queue.scheduled = None;
        for number in link_queue.take_completed(env.now) {
            let Stage::Queued(next_hop) = self.env_mut().held_messages.get_mut(number).stage else {
                unreachable!("a message in a link queue is in the queued stage");
            };
            self.propagate(number, next_hop);
        }
        self.schedule_link_queue(queue);
    }

    /// Keeps a link queue's event scheduled for the time at which its next transmission ends.
    fn schedule_link_queue(&mut self, number: u32) {
        let queue = self.env_mut().network.link_queue(number);
        let due = queue.next_completion();
        if queue.scheduled.as_ref().map(|(at, _)| *at) == due {
            return;
        }
        let before = queue.scheduled.take();
        self.unschedule(before.map(|(_, handle)| handle));
        if let Some(at) = due {
            let handle = self.schedule(at, UntypedEvent::Transmitted(number));
            self.env_mut().network.link_queue(number).scheduled = Some((at, handle));
        }
    }

    /// Updates link bandwidths and releases unclogged messages, after a network fault begins or
    /// ends.
    pub(super) fn on_network_change(&mut self) {
        let env = self.env_mut();
        for queue in env.network.update_bandwidths(env.now) {
            self.schedule_link_queue(queue);
        }
        let env = self.env_mut();
        let mut released = Vec::new();
        env.held_messages.clogged.retain(|_, waiting| {
            let first =
                env.held_messages.slots[waiting[0].1 as usize].as_ref().expect(SLOT_IS_OCCUPIED);
            if env.network.next_hop(first.msg_id, first.place, first.hop) != NextHop::Clogged {
                released.append(waiting);
            }
            !waiting.is_empty()
        });
        released.compact_sort_by(Ord::cmp);
        for (_, number) in released {
            self.forward(number);
        }
    }

    /// Drops a message whose receiver is down. If the host is up and refuses it, schedules a
    /// refusal for the sender.
    #[cold]
    pub(super) fn arrive_at_down_node(&mut self, msg_id: MessageId, correlation_id: u64) {
        let (is_off, was_killed) = (self.is_off(msg_id.to()), self.was_killed(msg_id.to()));
        let env = self.env_mut();
        if env.is_scripted || is_off || !(was_killed || env.network.refuses()) {
            env.messages.dropped.down += 1;
            env.record_drop(msg_id, 3, DropReason::ReceiverDown);
            return self.report_unreachable(msg_id, correlation_id);
        }
        env.messages.dropped.refused += 1;
        env.record_drop(msg_id, 6, DropReason::ProcessDown);
        if let Some(refused_at) = env.network.refusal(env.now, msg_id) {
            let incarnation = self.node(msg_id.from()).incarnation();
            self.schedule(refused_at, UntypedEvent::Refused(msg_id, incarnation, correlation_id));
            self.env_mut().causes(|causes| causes.on_refusal(msg_id));
        }
    }

    /// Delivers a refusal to the sender of a message, unless the sender has crashed in the
    /// meantime.
    pub(super) fn refused(&mut self, msg_id: MessageId, incarnation: u64, correlation_id: u64) {
        let node = self.node(msg_id.from());
        if node.is_up() && node.incarnation() == incarnation {
            let waits = node.wait_reason();
            let env = self.env_mut();
            env.digest_message(Tag::Refused, msg_id, 0);
            env.trace_message(RowKind::Refused, msg_id, Detail::Refused(waits));
            self.notify_refusal(msg_id, correlation_id);
        }
    }
}
