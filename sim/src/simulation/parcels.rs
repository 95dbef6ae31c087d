//! Copies under way that more happens to than that they arrive: they wait for a wire or for a clog to
//! end, go from place to place, or arrive corrupt. Plain networks have none.

use rehearsal_core::sort::CompactSort;
use rehearsal_core::sorted::SortedMap;

use super::engine::Engine;
use super::event::Due;
use super::network::{Address, Fate, Sent, Way};
use super::world::{Tag, World};
use crate::record::{Detail, DropReason, RowKind};
use crate::time::SimTime;

/// A copy under way, aside of the queue. What it says lies with the protocol's types, under the same
/// number.
#[derive(Clone, Copy, Debug)]
struct Parcel {
    at: Address,
    sent: SimTime,
    bytes: u32,
    /// The place it is at, or comes to next.
    place: usize,
    /// How many links it has behind it.
    hop: u32,
    /// Where it is.
    stage: Stage,
    /// Whether it is a packet of a connection, which the message counters ignore.
    is_packet: bool,
    /// Whether a partition caught it in flight. It is dropped at the end of its current stage.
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
    /// At its sender, or on its way to a place.
    Goes,
    /// On a wire: the way it takes.
    OnWire(Way),
    /// At its sender, until a clog ends.
    Clogged,
    /// On its way to be thrown away.
    Spoilt,
    /// A packet on its last link.
    Arriving,
}

/// All of them, by number; numbers are used again.
#[derive(Debug, Default)]
pub(crate) struct Parcels {
    slots: Vec<Option<Parcel>>,
    free: Vec<u32>,
    /// Clogged messages by link and kind, which a fault treats alike. Each has its sequence number.
    clogged: SortedMap<(u64, usize), Vec<(u64, u32)>>,
    clogged_so_far: u64,
}

impl Parcels {
    /// The addresses of all messages and packets that are held here.
    pub(super) fn addresses(&self) -> Vec<Address> {
        self.slots.iter().flatten().map(|parcel| parcel.at).collect()
    }

    fn put(&mut self, parcel: Parcel) -> u32 {
        let number = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            u32::try_from(self.slots.len() - 1).expect("fewer copies than would be a storm")
        });
        self.slots[number as usize] = Some(parcel);
        number
    }

    fn take(&mut self, number: u32) -> Parcel {
        self.free.push(number);
        self.slots[number as usize].take().expect(IS_THERE)
    }

    fn of(&mut self, number: u32) -> &mut Parcel {
        self.slots[number as usize].as_mut().expect(IS_THERE)
    }

    /// Removes a parcel, and returns its address and send time.
    pub(super) fn remove(&mut self, number: u32) -> (Address, SimTime) {
        let Parcel { at, sent, .. } = self.take(number);
        (at, sent)
    }

    pub(super) fn address(&self, number: u32) -> Address {
        self.slots[number as usize].as_ref().expect(IS_THERE).at
    }

    pub(super) fn bytes(&self, number: u32) -> u32 {
        self.slots[number as usize].as_ref().expect(IS_THERE).bytes
    }

    /// When each copy was sent that is aside.
    pub(super) fn sent(&self) -> impl Iterator<Item = SimTime> {
        self.slots.iter().flatten().filter(|parcel| !parcel.is_packet).map(|parcel| parcel.sent)
    }
}

const IS_THERE: &str = "a parcel is there until it arrives or dies";

impl World {
    fn new_parcel(&self, at: Address, bytes: u32) -> Parcel {
        let (sent, place, stage) = (self.now, self.network.place(at.from()), Stage::Goes);
        Parcel { at, sent, bytes, place, hop: 0, stage, is_packet: false, is_severed: false }
    }

    fn drop_in_flight(&mut self, at: Address, sent: SimTime, class: DropClass, reason: DropReason) {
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
        self.wire.leave(self.now, sent);
        self.messages.in_flight -= 1;
        self.drops(at, class as u64, reason);
    }
}

impl<'a> dyn Engine<'a> + '_ {
    /// A copy that is sent now does not simply arrive. Gives back its number; what becomes of it is
    /// decided by [`Engine::depart`].
    pub(super) fn put_aside(&mut self, at: Address, fate: &Fate, bytes: u32) -> u32 {
        let world = self.world_mut();
        let now = world.now;
        world.wire.enter(now);
        world.messages.in_flight += 1;
        let stage = if matches!(fate, Fate::Spoils(_)) { Stage::Spoilt } else { Stage::Goes };
        let parcel = Parcel { stage, ..world.new_parcel(at, bytes) };
        world.parcels.put(parcel)
    }

    /// Like `put_aside`, for a packet of a connection.
    pub(super) fn add_packet(&mut self, at: Address, bytes: u32) -> u32 {
        let world = self.world_mut();
        let parcel = Parcel { is_packet: true, ..world.new_parcel(at, bytes) };
        world.parcels.put(parcel)
    }

    pub(super) fn schedule_packet(&mut self, arrival: SimTime, number: u32) {
        self.world_mut().parcels.of(number).stage = Stage::Arriving;
        self.queue_parcel(arrival, number);
    }

    /// Drops everything that is in flight between nodes that are now partitioned.
    pub(super) fn drop_partitioned(&mut self) {
        for (handle, at, sent) in self.under_way() {
            if self.world().network.is_partitioned(at.from(), at.to()) {
                let quote = self.cancel_arrival(handle);
                self.world_mut().drop_in_flight(at, sent, DropClass::Cut, DropReason::Severed);
                self.report_unreachable(at, quote);
            }
        }
        let world = self.world_mut();
        for parcel in world.parcels.slots.iter_mut().flatten() {
            parcel.is_severed |= world.network.is_partitioned(parcel.at.from(), parcel.at.to());
        }
    }

    /// A copy that was put aside leaves its sender.
    pub(super) fn depart(&mut self, number: u32, fate: Fate) {
        match fate {
            Fate::Spoils(at) => self.queue_parcel(at, number),
            _ => self.send_on(number),
        }
    }

    fn queue_parcel(&mut self, at: SimTime, number: u32) {
        self.schedule(at, Due::Parcel(number));
    }

    /// What was waited for comes to pass: a copy reaches a place, or is seen to be corrupt.
    pub(super) fn parcel(&mut self, number: u32) {
        let world = self.world_mut();
        let parcel = world.parcels.of(number);
        match parcel.stage {
            _ if parcel.is_severed => self.drop_parcel(number, DropClass::Cut, DropReason::Severed),
            Stage::Arriving => self.packet_arrives(number),
            Stage::Spoilt => self.drop_parcel(number, DropClass::Corrupt, DropReason::Corrupt),
            _ => self.send_on(number),
        }
    }

    /// A copy leaves its sender, or a place.
    fn send_on(&mut self, number: u32) {
        let world = self.world_mut();
        let parcel = world.parcels.of(number);
        let (at, bytes) = (parcel.at, parcel.bytes);
        let way = world.network.way(at, parcel.place, parcel.hop);
        match way {
            Way::Cut => self.drop_parcel(number, DropClass::Cut, DropReason::Partition),
            Way::Nowhere => {
                self.drop_parcel(number, DropClass::NoRoute, DropReason::NoRoute);
            }
            Way::Clogged => {
                parcel.stage = Stage::Clogged;
                let Parcels { clogged, clogged_so_far, .. } = &mut world.parcels;
                *clogged_so_far += 1;
                clogged.entry((at.link, at.kind())).or_default().push((*clogged_so_far, number));
            }
            Way::Over(line) => match world.network.transmit(world.now, (at, line), number, bytes) {
                Sent::AtOnce => self.emerge(number, way),
                Sent::Later(wire) => {
                    parcel.stage = Stage::OnWire(way);
                    self.schedule_wire(wire);
                }
                Sent::Overflows => {
                    self.drop_parcel(number, DropClass::Overflow, DropReason::QueueFull);
                }
            },
        }
    }

    /// A link has sent a copy.
    fn emerge(&mut self, number: u32, way: Way) {
        let Way::Over(line) = way else { unreachable!("only links send") };
        let world = self.world_mut();
        let parcel = world.parcels.of(number);
        if parcel.is_severed {
            return self.drop_parcel(number, DropClass::Cut, DropReason::Severed);
        }
        let (fate, place) = world.network.emerge(world.now, parcel.at, line, parcel.hop);
        match (fate, place) {
            (Fate::Arrives(arrival), Some(place)) => {
                *parcel = Parcel { place, hop: parcel.hop + 1, stage: Stage::Goes, ..*parcel };
                self.queue_parcel(arrival, number);
            }
            (Fate::Arrives(arrival), None) if parcel.is_packet => {
                self.schedule_packet(arrival, number);
            }
            (Fate::Arrives(arrival), None) => {
                let Parcel { at, sent, .. } = world.parcels.take(number);
                self.deliver_parcel(arrival, number, at, sent);
            }
            (Fate::Spoils(arrival), _) => {
                parcel.stage = Stage::Spoilt;
                self.queue_parcel(arrival, number);
            }
            (Fate::Lost, _) => self.drop_parcel(number, DropClass::Loss, DropReason::Lost),
            (Fate::Cut, _) => self.drop_parcel(number, DropClass::Cut, DropReason::LinkCut),
            (Fate::Undecided, _) => unreachable!("a link decides"),
        }
    }

    /// Drops a message, or reports the loss of a packet to its connection.
    pub(super) fn drop_parcel(&mut self, number: u32, class: DropClass, reason: DropReason) {
        if self.world_mut().parcels.of(number).is_packet {
            return self.packet_lost(number, class, reason);
        }
        let quote = self.forget_parcel(number);
        let world = self.world_mut();
        let (at, sent) = world.parcels.remove(number);
        world.drop_in_flight(at, sent, class, reason);
        if matches!(class, DropClass::Cut | DropClass::NoRoute) {
            self.report_unreachable(at, quote);
        }
    }

    /// A wire has sent what was due.
    pub(super) fn wire_sends(&mut self, wire: u32) {
        let world = self.world_mut();
        let due = world.network.wire(wire);
        due.scheduled = None;
        for number in due.sent(world.now) {
            let Stage::OnWire(way) = self.world_mut().parcels.of(number).stage else {
                unreachable!("only what is on a wire comes out of it");
            };
            self.emerge(number, way);
        }
        self.schedule_wire(wire);
    }

    /// Sees to it that something happens when a wire has sent its next copy, and not before.
    fn schedule_wire(&mut self, number: u32) {
        let wire = self.world_mut().network.wire(number);
        let due = wire.due();
        if wire.scheduled.as_ref().map(|(at, _)| *at) == due {
            return;
        }
        let before = wire.scheduled.take();
        self.unschedule(before.map(|(_, handle)| handle));
        if let Some(at) = due {
            let handle = self.schedule(at, Due::Wire(number));
            self.world_mut().network.wire(number).scheduled = Some((at, handle));
        }
    }

    /// Faults of the network began or ended: wires take up their new rates, and what waited for a
    /// clog to end leaves.
    pub(super) fn weather_changed(&mut self) {
        let world = self.world_mut();
        for wire in world.network.retune(world.now) {
            self.schedule_wire(wire);
        }
        let world = self.world_mut();
        let mut released = Vec::new();
        world.parcels.clogged.retain(|_, waiting| {
            let first = world.parcels.slots[waiting[0].1 as usize].as_ref().expect(IS_THERE);
            if world.network.way(first.at, first.place, first.hop) != Way::Clogged {
                released.append(waiting);
            }
            !waiting.is_empty()
        });
        released.compact_sort_by(Ord::cmp);
        for (_, number) in released {
            self.send_on(number);
        }
    }

    /// A copy arrives where nobody is.
    #[cold]
    pub(super) fn arrive_at_nobody(&mut self, at: Address, quote: u64) {
        let (is_off, was_killed) = (self.is_off(at.to()), self.was_killed(at.to()));
        let world = self.world_mut();
        if world.by_hand || is_off || !(was_killed || world.network.refuses()) {
            world.messages.dropped.down += 1;
            world.drops(at, 3, DropReason::ReceiverDown);
            return self.report_unreachable(at, quote);
        }
        world.messages.dropped.refused += 1;
        world.drops(at, 6, DropReason::ProcessDown);
        if let Some(heard) = world.network.refusal(world.now, at) {
            let incarnation = self.node(at.from()).incarnation();
            self.schedule(heard, Due::Refused(at, incarnation, quote));
            self.world_mut().causes(|causes| causes.refuses(at));
        }
    }

    /// The sender of a copy hears that it was turned away, if it has not crashed meanwhile.
    pub(super) fn refused(&mut self, at: Address, incarnation: u64, quote: u64) {
        let node = self.node(at.from());
        if node.is_up() && node.incarnation() == incarnation {
            let waits = node.waits();
            let world = self.world_mut();
            world.digest_address(Tag::Refused, at, 0);
            world.trace_message(RowKind::Refused, at, Detail::Refused(waits));
            self.hear_of_refusal(at, quote);
        }
    }
}
