//! Chandy-Lamport: consistent snapshots of a running system.
//!
//! **Problem.** Processes send each other money. Reading their balances one by one misses some
//! payments and counts others twice, and there is no global clock for a simultaneous read.
//!
//! **Idea.** The initiator records its state and sends a *marker* on every channel before any other
//! message. A process does the same when it receives its first marker. It then records the messages
//! on each other incoming channel until a marker arrives there. Channels are FIFO, so markers
//! separate the messages sent before the snapshot from those sent after it.
//!
//! ```text
//!   n1  has 70 |--marker--.    |  what n2 sent before its own marker is in the channel: 5
//!                          \   | /
//!   n2  ---------- 5 -------\--+'   has 25 |--marker-->
//!                            '------------'     70 + 5 + 25 = 100
//! ```
//!
//! The recorded global state may never have occurred. However, it is reachable from the state in
//! which the snapshot started, and the state in which it finished is reachable from it (Chandy &
//! Lamport 1985, *Distributed Snapshots: Determining Global States of Distributed Systems*, ACM
//! TOCS 3(1), section 4). Snapshots can therefore detect stable properties, such as deadlock and
//! termination.
//!
//! **What breaks without it.** Without channel state, payments in flight are missed
//! ([`Bug::ChannelNotRecorded`]). A payment sent between recording and the marker is counted twice
//! ([`Bug::PaysBeforeMarkers`]). Reordering can cause both errors: see
//! `chandy-lamport/markers-need-order`.
//!
//! [`process`] implements the two marker rules of section 3.1, and [`channel`] the reliable FIFO
//! channels that the paper assumes. The paper also assumes that processes do not fail. Here they
//! persist their state before sending, so a crash is equivalent to a pause.
//!
//! Not modelled: hop-by-hop collection (reports go directly to the initiator), topology changes.

mod bugs;
pub mod channel;
mod config;
mod invariants;
pub mod process;
mod service;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, Probe, Protocol, Reach, RoleInfo, Standing, explorable,
};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;

pub use bugs::Bug;
pub use config::{Channels, Config, Purse, Transport};
pub use service::{Audit, AuditModel, Audits, Surplus};

use process::Process;
use rehearsal_protocols_common::disk;

/// A node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ChandyLamport {
    /// Passes money on, and takes part in snapshots.
    Process(Box<Process>),
    /// Has a damaged disk, and takes no part.
    Damaged,
}
const _: () = explorable::<ChandyLamport>();

/// What a node is started as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// All of them are alike, and each may begin a snapshot.
    Process,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] =
        &[(Role::Process, RoleInfo::new("process", "processes", 4).called())];
}

/// A snapshot: who began it, and which of his it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Cut {
    /// Who began it.
    pub initiator: NodeId,
    /// Counts the snapshots that it began, from 1.
    pub number: u64,
}

/// A payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Money {
    /// Counts the payments from one process to another, from 1.
    pub number: u64,
    /// How much.
    pub amount: u64,
}

/// What processes say to each other. The first number is the message's place among all from its sender to
/// its receiver, from 1; 0 where the network keeps the order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// Money.
    Payment(u64, Money),
    /// What comes behind it does not belong to the snapshot.
    Marker(u64, Cut),
    /// So much money belongs to a process's part of a snapshot.
    Report(u64, Cut, u64),
    /// Everything up to this number has come.
    Heard(u64),
}
kinds!(Message { Payment, Marker, Report, Heard });

impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        let words = match *self {
            Message::Payment(place, money) => [place, money.number, money.amount, 0],
            Message::Marker(place, cut) => [place, cut.initiator.0.into(), cut.number, 0],
            Message::Report(place, cut, money) => {
                [place, cut.initiator.0.into(), cut.number, money]
            }
            Message::Heard(place) => [place, 0, 0, 0],
        };
        words.into_iter().for_each(|word| digest.word(word));
    }
}

/// What a process may set to ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// It pays somebody.
    Pay,
    /// It sends again what nobody has heard.
    Resend,
}
kinds!(Timer { Pay, Resend });

/// What observers may know. A process that crashes forgets what it has not written down; so observers believe
/// what is [`Safe`](Event::Safe).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)] // of fields
pub enum Event {
    /// A process starts, for the first time or again, and knows of so many of its events.
    Began { events: u64 },
    /// So many events of a process are written down.
    Safe { events: u64 },
    /// A process begins its life with so much money.
    Opened { balance: u64 },
    /// Money leaves.
    Paid { to: NodeId, money: Money },
    /// Money comes.
    Received { from: NodeId, money: Money },
    /// A process writes down what it has.
    StateRecorded { cut: Cut, balance: u64 },
    /// A process writes down what was under way to it.
    ChannelRecorded { cut: Cut, from: NodeId, payments: Vec<Money> },
    /// Whoever began a snapshot has all its parts.
    Complete { cut: Cut, total: u64 },
}
kinds!(Event { Began, Safe, Opened, Paid, Received, StateRecorded, ChannelRecorded, Complete });

type Fx<'a> = Effects<'a, ChandyLamport>;

impl Protocol for ChandyLamport {
    const NAME: &'static str = "chandy-lamport";
    const SUMMARY: &'static str = "consistent snapshots of processes that exchange money";
    const INVARIANTS: &'static [Invariant<Event>] = &[
        invariants::cut_is_consistent::INVARIANT,
        invariants::channels_hold_what_is_under_way::INVARIANT,
        invariants::snapshot_has_all_money::INVARIANT,
    ];
    const METRICS: &'static [&'static str] =
        &["payments", "snapshots", "markers", "money_in_channels", "sent_again"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("snapshots", "snapshots"),
        ("markers", "markers"),
        ("money_in_channels", "money recorded in channels"),
    ];
    const PROBES: &'static [Probe] = &[
        Probe { name: "channel_not_empty", sentence: "a snapshot recorded money in flight" },
        Probe {
            name: "snapshots_overlap",
            sentence: "a process took part in two concurrent snapshots",
        },
        Probe { name: "came_early", sentence: "a message arrived out of order" },
    ];
    const RANKS: &'static [&'static str] = &[disk::DAMAGED];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = Audits;
    type Message = Message;
    type Timer = Timer;
    type Record = Process;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default().with(Feature::Disk))
    }

    fn boot(boot: Boot<'_, ChandyLamport>, fx: &mut Fx<'_>) -> ChandyLamport {
        match disk::restore(boot.disk, fx) {
            Some(records) => {
                ChandyLamport::Process(Box::new(Process::boot(records.last().copied(), fx)))
            }
            None => ChandyLamport::Damaged,
        }
    }

    fn step(&mut self, input: Input<ChandyLamport>, fx: &mut Fx<'_>) {
        let ChandyLamport::Process(process) = self else { return };
        match input {
            Input::Message { from, body } => process.on_message(from, body, fx),
            Input::Timer(Timer::Pay) => process.on_pay(fx),
            Input::Timer(Timer::Resend) => process.on_resend(fx),
            Input::Call { id, .. } => process.begin(id, fx),
            Input::WriteFailed { .. } => fx.exit("the disk refused a write"),
            Input::Refused { .. } => {} // it is sent again
        }
    }

    fn standing(&self) -> Standing {
        match self {
            ChandyLamport::Process(_) => Standing::NONE,
            ChandyLamport::Damaged => disk::STANDING_ASIDE,
        }
    }

    fn view(&self, view: &mut View) {
        if let ChandyLamport::Process(process) = self {
            process.view(view);
        }
    }

    fn missing_quorum(reach: &Reach<'_, ChandyLamport>) -> Option<String> {
        disk::missing_server(reach, Role::Process)
    }
}
