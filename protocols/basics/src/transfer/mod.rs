//! File transfer with a sliding window.
//!
//! **Problem.** Send a file over shared links that have limited bandwidth and that drop, duplicate,
//! delay and reorder packets.
//!
//! **Idea.** Use selective repeat ARQ: number and acknowledge each packet, limit the packets in
//! flight to a window, and retransmit after a timeout. Textbook formulas give the transfer time
//! from bandwidth, latency and window size, so the `transfer/*` scenarios also validate the network
//! model.
//!
//! ```text
//!   n1         send --Packet 0--.--Packet 1--x  --Packet 2--.   (retry) --Packet 1--.
//!   receiver1                   '--Ack 0..1                 '--Ack 2..3             '--Ack 1..2
//! ```
//!
//! **What breaks without it.** Without sequence numbers, a duplicate is mistaken for a missing
//! packet. Without the timer, a lost packet stalls the transfer. Without the receiver's incarnation
//! in its acknowledgements, the sender does not retransmit packets that the receiver lost in a
//! crash.
//!
//! Not modelled: congestion control, round-trip time estimation, backoff, handshakes, files on
//! disk.

mod bugs;
mod config;
mod invariants;
mod received_set;
mod service;

use std::collections::BTreeMap;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{self, Boot, Input, NodeId, Probe, Protocol, RoleInfo, explorable};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::time::LocalTime;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::{View, join};
use rehearsal_sim::vocabulary::Vocabulary;
use rehearsal_sim::{kinds, mutant};

pub use bugs::Bug;
pub use config::{Acks, Config};
#[doc(hidden)]
pub use received_set::ReceivedSet;
pub use service::{Send, SendModel, SendService};

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Transfer {
    /// A sender, which transfers one file for each call.
    Sender {
        /// The number of the next file.
        next: u64,
        /// The files that are not yet fully acknowledged, by number.
        files: BTreeMap<u64, OutgoingFile>,
    },
    /// A receiver, which acknowledges packets.
    Receiver {
        /// The packets received so far, by sender and file number.
        files: BTreeMap<(NodeId, u64), ReceivedSet>,
    },
}
const _: () = explorable::<Transfer>();

/// The sender's state for one file transfer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub struct OutgoingFile {
    call: CallId,
    to: NodeId,
    /// The start of the transfer, on the sender's wall clock.
    began: LocalTime,
    /// The next packet to enter the window. It is reset to 0 when the receiver restarts.
    next: u32,
    /// The first packet that has never been sent. Sending any earlier one is a retransmission.
    first_unsent: u32,
    /// The packets that are sent but not acknowledged.
    in_flight: SortedSet<u32>,
    /// The highest incarnation of the receiver seen in an acknowledgement.
    receiver_incarnation: Option<u64>,
}

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Accepts calls and sends files.
    Sender,
    /// Receives files.
    Receiver,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Sender, RoleInfo::new("sender", "senders", 1).called()),
        (Role::Receiver, RoleInfo::new("receiver", "receivers", 1)),
    ];
}

/// The messages between senders and receivers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// One packet of a file.
    Packet {
        /// The file's number, which is unique per sender.
        file: u64,
        /// The packet's sequence number, starting at 0.
        packet: u32,
        /// The total number of packets in the file.
        packets: u32,
        /// The start of the transfer, on the sender's wall clock. The receiver uses it to measure
        /// the transfer time.
        began: LocalTime,
        /// The packet's size on the wire.
        bytes: u32,
    },
    /// Acknowledges the packets in `from..to`.
    Ack {
        /// The file's number.
        file: u64,
        /// The first acknowledged packet.
        from: u32,
        /// The exclusive end of the acknowledged range.
        to: u32,
        /// The receiver's incarnation number, which increases with each restart.
        life: u64,
        /// The acknowledgement's size on the wire.
        bytes: u32,
    },
}
kinds!(Message { Packet, Ack });
impl protocol::Message for Message {
    fn size(&self) -> u32 {
        let (Message::Packet { bytes, .. } | Message::Ack { bytes, .. }) = *self;
        bytes
    }
    fn digest(&self, digest: &mut Digest) {
        let words = match *self {
            Message::Packet { file, packet, packets, began, bytes: _ } => {
                [file, packet.into(), packets.into(), began.0]
            }
            Message::Ack { file, from, to, life, bytes: _ } => [file, from.into(), to.into(), life],
        };
        for word in words {
            digest.word(word);
        }
    }
}

/// Identifies one of a sender's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The retransmission timer of one packet. The fields are the file's number and the packet's
    /// sequence number.
    Again(u64, u32),
}
kinds!(Timer { Again });

/// The events that the invariant checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    /// A sender started a transfer.
    Began { file: u64, to: NodeId },
    /// A receiver accepted a packet as new data. `life` is the receiver's incarnation number.
    Took { from: NodeId, file: u64, packet: u32, life: u64 },
    /// A receiver has all packets of a file.
    Whole { from: NodeId, file: u64, packets: u32 },
    /// A sender has acknowledgements for all packets of a file.
    Done { file: u64 },
}
kinds!(Event { Began, Took, Whole, Done });

type Fx<'a> = Effects<'a, Transfer>;

impl Protocol for Transfer {
    const NAME: &'static str = "transfer";
    const VOCABULARY: Vocabulary = Vocabulary { timers: &[("Again", "Retry")], ..Vocabulary::NONE };
    const SUMMARY: &'static str = "file transfer with a sliding window and selective repeat";
    const INVARIANTS: &'static [Invariant<Event>] =
        &[invariants::received_once_and_whole::INVARIANT];
    const METRICS: &'static [&'static str] =
        &["packets", "retransmissions", "files", "transfers_ns", "transfer_ns_max"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("files", "files"),
        ("retransmissions", "retransmissions"),
        ("transfer_ns_max", "longest transfer"),
    ];
    const PROBES: &'static [Probe] = &[
        Probe { name: "duplicate_packet", sentence: "a duplicate packet arrived" },
        Probe { name: "receiver_forgot", sentence: "a receiver crashed during a transfer" },
    ];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = SendService;
    type Message = Message;
    type Timer = Timer;
    type Record = (); // nothing is written to disk
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .with(Feature::WallClock)
                .with(Feature::Keys)
                .hint(Feature::RequestSize, "set `transfer.packets` and `transfer.packet_size`"),
        )
    }

    fn boot(boot: Boot<'_, Transfer>, fx: &mut Fx<'_>) -> Transfer {
        match boot.role {
            Role::Sender => {
                Transfer::Sender { next: fx.incarnation() << 32, files: BTreeMap::new() }
            }
            Role::Receiver => Transfer::Receiver { files: BTreeMap::new() },
        }
    }

    fn step(&mut self, input: Input<Transfer>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Transfer::Sender { next, files }, Input::Call { id, operation }) => {
                let receivers: Vec<NodeId> = fx.all(Role::Receiver).collect();
                let place = operation.to.checked_rem(receivers.len() as u64);
                let to = place.and_then(|place| receivers.get(usize::try_from(place).ok()?));
                let Some(to) = to.copied() else {
                    fx.reply(id, Outcome::Failed); // there is no receiver
                    return;
                };
                let file = *next;
                *next += 1;
                fx.emit(Event::Began { file, to });
                let sending = files.entry(file).or_insert(OutgoingFile::new(id, to, fx.wall()));
                sending.fill_window(file, fx);
            }
            (Transfer::Sender { files, .. }, Input::Timer(Timer::Again(file, packet))) => {
                if let Some(sending) = files.get_mut(&file) {
                    sending.send(file, packet, fx);
                }
            }
            (Transfer::Sender { files, .. }, Input::Message { body, .. }) => {
                let Message::Ack { file, from, to, life, .. } = body else { return };
                let Some(sending) = files.get_mut(&file) else { return };
                if sending.on_ack(file, (from, to), life, fx) {
                    fx.emit(Event::Done { file });
                    fx.reply(sending.call, ());
                    files.remove(&file);
                }
            }
            (Transfer::Receiver { files }, Input::Message { from, body }) => {
                let Message::Packet { file, .. } = body else { return };
                received_set::update(files, (from, file), |set| on_packet(set, from, body, fx));
            }
            // A refused packet is retransmitted when its timer fires. Receivers have no timers and
            // accept no calls, and no node writes to disk.
            (_, Input::Refused { .. } | Input::WriteFailed { .. })
            | (Transfer::Receiver { .. }, Input::Timer(_) | Input::Call { .. }) => {}
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Transfer::Sender { files, .. } => {
                view.field_with("files", |out| {
                    join(out, "; ", files, |out, (file, sending)| {
                        write!(
                            out,
                            "{file}: {} sent, {} fly",
                            sending.next,
                            sending.in_flight.len()
                        )
                    })
                });
            }
            Transfer::Receiver { files } => {
                view.field("files", files.len());
                view.field("packets", received_set::total(files));
            }
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

impl OutgoingFile {
    fn new(call: CallId, to: NodeId, began: LocalTime) -> OutgoingFile {
        OutgoingFile {
            call,
            to,
            began,
            next: 0,
            first_unsent: 0,
            in_flight: SortedSet::new(),
            receiver_incarnation: None,
        }
    }

    /// Sends new packets until the window is full or the file ends.
    fn fill_window(&mut self, file: u64, fx: &mut Fx<'_>) {
        let (packets, window) = (fx.config().packets, fx.config().window as usize);
        while self.next < packets && (window == 0 || self.in_flight.len() < window) {
            let packet = self.next;
            self.next += 1;
            self.in_flight.insert(packet);
            self.send(file, packet, fx);
        }
    }

    fn send(&mut self, file: u64, packet: u32, fx: &mut Fx<'_>) {
        if packet < self.first_unsent {
            fx.count("retransmissions", 1);
        }
        self.first_unsent = self.first_unsent.max(packet + 1);
        fx.count("packets", 1);
        let &Config { packets, packet_size: bytes, timeout, .. } = fx.config();
        fx.send(self.to, Message::Packet { file, packet, packets, began: self.began, bytes });
        fx.arm(Timer::Again(file, packet), timeout);
    }

    /// Processes an acknowledgement of the packets `from..to`, and returns whether the file is
    /// fully acknowledged. If the receiver has restarted, the transfer starts over.
    fn on_ack(&mut self, file: u64, (from, to): (u32, u32), life: u64, fx: &mut Fx<'_>) -> bool {
        if self.receiver_incarnation.is_some_and(|known| life < known) {
            return false; // the receiver sent this before its last restart
        }
        if self.receiver_incarnation.is_some_and(|known| life > known) {
            fx.count("receiver_forgot", 1);
            for packet in std::mem::take(&mut self.in_flight) {
                fx.disarm(Timer::Again(file, packet));
            }
            self.next = 0;
        }
        self.receiver_incarnation = Some(life);
        let in_flight: Vec<u32> = self.in_flight.range(from..to.max(from)).copied().collect();
        for packet in in_flight {
            self.in_flight.remove(&packet);
            fx.disarm(Timer::Again(file, packet));
        }
        self.fill_window(file, fx);
        self.in_flight.is_empty()
    }
}

/// Records a packet at the receiver and acknowledges it, even if it is a duplicate.
fn on_packet(received: &mut ReceivedSet, from: NodeId, body: Message, fx: &mut Fx<'_>) {
    let Message::Packet { file, packet, packets, began, .. } = body else { return };
    let life = fx.incarnation();
    let is_new = mutant!(
        fx,
        Bug::CountsDuplicates,
        received.insert(packet),
        received.insert_first_missing()
    );
    if is_new {
        fx.emit(Event::Took { from, file, packet, life });
        if received.first_missing() == packets {
            fx.emit(Event::Whole { from, file, packets });
            let took = fx.wall().since(began).0;
            fx.count("files", 1);
            fx.count("transfers_ns", took);
            fx.gauge("transfer_ns", i64::try_from(took).unwrap_or(i64::MAX));
        }
    } else {
        fx.count("duplicate_packet", 1);
    }
    let (first, end) = match fx.config().acks {
        Acks::Each => (packet, packet + 1),
        Acks::Cumulative => (0, received.first_missing()),
    };
    let bytes = fx.config().ack_size;
    fx.send(from, Message::Ack { file, from: first, to: end, life, bytes });
}

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{OutgoingFile as Sending, ReceivedSet as Ticks};
