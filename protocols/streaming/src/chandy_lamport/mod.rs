//! Chandy-Lamport: consistent snapshots of a running system.
//!
//! **Problem.** Processes send each other money, and we want to know the total. Reading the
//! balances one by one misses some payments and counts others twice, and there is no global clock
//! for a simultaneous read.
//!
//! **Idea.** The initiator records its state and sends a *marker* on every channel before any other
//! message. Every other process does the same when it receives its first marker. After recording
//! its state, a process records the messages on each incoming channel until a marker arrives there.
//! Channels are FIFO, so a marker separates the messages sent before the snapshot from those sent
//! after it.
//!
//! ```text
//!       records balance 70    records 5 in flight    stops recording
//!   n1 ---------*----------------------o--------------------o------>
//!                \                    /                    /
//!                 \      .-----------'                    /
//!          marker  \    / payment of 5                   / marker
//!                   `--/----------------------.         /
//!                     /                        \       /
//!   n2 --------------o--------------------------*-----o------------>
//!                  pays 5               records balance 25
//!
//!   snapshot: 70 + 5 + 25 = 100
//! ```
//!
//! The recorded global state may never have occurred. However, it is reachable from the state in
//! which the snapshot started, and the state in which it finished is reachable from it. Snapshots
//! can therefore detect stable properties, such as deadlock and termination.
//!
//! # From the paper to the code
//!
//! Sections refer to Chandy & Lamport 1985, *Distributed Snapshots: Determining Global States of
//! Distributed Systems*, ACM TOCS 3(1). The functions are in `process.rs`.
//!
//! | Rule | Section | Code | Planted bug |
//! |---|---|---|---|
//! | Channels are reliable and FIFO | 2.1 | `on_message`, `channel.rs` | [`Bug::MarkerOvertakes`] |
//! | Any process can start a snapshot | 3.2 | `initiate_snapshot` | |
//! | Marker-sending rule: record the state, then send markers before anything else | 3.1 | `record_state` | [`Bug::PaysBeforeMarkers`] |
//! | Marker-receiving rule, first marker: record the state, and the channel as empty | 3.1 | `on_marker` | |
//! | Record the messages that arrive before a channel's marker | 3.1 | `on_payment` | [`Bug::ChannelNotRecorded`] |
//! | Marker-receiving rule, later markers: stop recording the channel | 3.1 | `on_marker`, `finish_channel` | [`Bug::SecondMarkerIgnored`], [`Bug::MarkersLookAlike`] |
//! | A process is done once it has a marker from every incoming channel | 3.2 | `report_if_complete` | |
//! | Collect the recorded states | 3.2 | `on_report` | [`Bug::SnapshotWithoutOne`] |
//! | The recorded state is consistent | 4 | checked in `invariants/` | |
//!
//! # Reading order
//!
//! 1. [`Message`], for the three messages of the algorithm: `Payment`, `Marker` and `Report`.
//! 2. The first `impl` block of `process.rs`, which is the whole algorithm.
//! 3. `invariants/cut_is_consistent.rs`, which defines a consistent snapshot.
//! 4. Optionally, the rest of `process.rs` and `channel.rs`. The paper assumes reliable channels
//!    and processes that do not fail. Here, processes retransmit, and persist their state before
//!    sending, so a crash is equivalent to a pause.
//!
//! In the code, `mutant!(fx, Bug::X, correct, wrong)` marks a planted bug. It evaluates `correct`
//! unless a scenario enables that [`Bug`], so read only that argument. `fx` is the node's interface
//! to the simulator; its `count` calls only record metrics.
//!
//! The scenario `chandy-lamport/markers-need-order` shows what happens without FIFO channels.
//! [`dataflow`](crate::dataflow) adapts the algorithm to stream processing.
//!
//! Not modelled: hop-by-hop collection (reports go directly to the initiator), topology changes.

mod bugs;
#[doc(hidden)]
pub mod channel;
mod config;
mod invariants;
#[doc(hidden)]
pub mod process;
mod service;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, RoleInfo, explorable,
};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

pub use bugs::Bug;
pub use config::{Channels, Config, Purse, Transport};
pub use service::{Audit, AuditModel, Audits, Surplus};

use process::Process;
use rehearsal_protocols_common::disk;

/// A node of the `chandy-lamport` protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ChandyLamport {
    /// A process that exchanges payments and takes part in snapshots.
    Process(Box<Process>),
    /// A node that found its disk damaged at startup. It ignores all input.
    Damaged,
}
const _: () = explorable::<ChandyLamport>();

/// The role of a node. This protocol has only one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A process. Any process can initiate a snapshot.
    Process,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] =
        &[(Role::Process, RoleInfo::new("process", "processes", 4).called())];
}

/// Identifies a snapshot, so that several can be in progress at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Cut {
    /// The process that started the snapshot.
    pub initiator: NodeId,
    /// The snapshot's number among those of its initiator, starting at 1.
    pub number: u64,
}

/// A payment from one process to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Money {
    /// The payment's number among those from its sender to its receiver, starting at 1.
    pub number: u64,
    /// The amount paid.
    pub amount: u64,
}

/// A message between processes.
///
/// The first field is a sequence number, which counts the messages from one sender to one receiver
/// starting at 1. It is 0 with [`Transport::Network`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// An application message that transfers money.
    Payment(u64, Money),
    /// A snapshot's marker. It separates the messages sent before the sender recorded its state
    /// from those sent afterwards.
    Marker(u64, Cut),
    /// Sends the initiator a process's share of a snapshot: its recorded balance plus the money
    /// recorded on its incoming channels.
    Report(u64, Cut, u64),
    /// Acknowledges all messages up to this sequence number.
    Heard(u64),
}
kinds!(Message { Payment, Marker, Report, Heard });

impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        let words = match *self {
            Message::Payment(sequence, money) => [sequence, money.number, money.amount, 0],
            Message::Marker(sequence, cut) => [sequence, cut.initiator.0.into(), cut.number, 0],
            Message::Report(sequence, cut, money) => {
                [sequence, cut.initiator.0.into(), cut.number, money]
            }
            Message::Heard(sequence) => [sequence, 0, 0, 0],
        };
        for word in words {
            digest.word(word);
        }
    }
}

/// Identifies one of a process's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Triggers the next payment.
    Pay,
    /// Triggers the retransmission of unacknowledged messages.
    Resend,
}
kinds!(Timer { Pay, Resend });

/// An event that a process reports to the invariant checkers.
///
/// A crash undoes any step that is not yet on disk, so the checkers act on an event only once a
/// [`Safe`](Event::Safe) or [`Began`](Event::Began) event covers it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)] // The variant docs describe the fields.
pub enum Event {
    /// The process has started or restarted. Its first `events` events are durable, and any later
    /// ones were lost.
    Began { events: u64 },
    /// The process's first `events` events are durable.
    Safe { events: u64 },
    /// The process has started for the first time, with this initial balance.
    Opened { balance: u64 },
    /// The process has sent a payment.
    Paid { to: NodeId, money: Money },
    /// The process has received a payment.
    Received { from: NodeId, money: Money },
    /// The process has recorded its balance for a snapshot.
    StateRecorded { cut: Cut, balance: u64 },
    /// The process has finished recording an incoming channel, on which `payments` were in flight.
    ChannelRecorded { cut: Cut, from: NodeId, payments: Vec<Money> },
    /// The initiator has the reports of all processes, which sum to `total`.
    Complete { cut: Cut, total: u64 },
}
kinds!(Event { Began, Safe, Opened, Paid, Received, StateRecorded, ChannelRecorded, Complete });

type Fx<'a> = Effects<'a, ChandyLamport>;

impl Protocol for ChandyLamport {
    const NAME: &'static str = "chandy-lamport";
    const VOCABULARY: Vocabulary = Vocabulary {
        properties: &[("channels_hold_what_is_under_way", "channel_state_recorded")],
        messages: &[("Heard", "Ack")],
        ..Vocabulary::NONE
    };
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
            Input::Call { id, .. } => process.initiate_snapshot(id, fx),
            Input::WriteFailed { .. } => fx.exit("the disk refused a write"),
            Input::Refused { .. } => {} // The channel retransmits.
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            ChandyLamport::Process(_) => NodeStatus::NONE,
            ChandyLamport::Damaged => disk::DAMAGED_STATUS,
        }
    }

    fn view(&self, view: &mut View) {
        if let ChandyLamport::Process(process) = self {
            process.view(view);
        }
    }

    fn missing_quorum(reach: &Reachability<'_, ChandyLamport>) -> Option<String> {
        disk::missing_server(reach, Role::Process)
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
