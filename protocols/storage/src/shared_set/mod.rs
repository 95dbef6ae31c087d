//! Shared set: leaderless quorum replication with the ABD algorithm (Attiya, Bar-Noy & Dolev,
//! *Sharing Memory Robustly in Message-Passing Systems*, JACM 1995, with multiple writers as in
//! Lynch & Shvartsman 1997).
//!
//! **Problem.** Clients add, remove and look up elements. The set must be linearizable, and
//! available while a majority of servers is up.
//!
//! **Idea.** Each element is a timestamped Boolean register. A writer queries a majority for the
//! latest timestamp, then stores a higher one on a majority. A reader takes the latest value from a
//! majority. Majorities intersect, so a read sees every completed write.
//!
//! ```text
//!   client1  add 7:  --Ask-->  n1, n2, n3 ..x     <-- stamp 4, 5      (a majority: 5 is the latest)
//!                    --Store 6, in-->  n1, n2, n3 ..x  <-- stored, stored  --> ok
//! ```
//!
//! **What breaks without it.** A reader must write back a partially replicated value, or a later
//! read can be stale ([`Bug::ReadWithoutWriteBack`]). Two halves of a cluster need not intersect
//! ([`Bug::QuorumOfHalf`]). Losing an acknowledged write breaks its quorum
//! ([`Bug::StoreAckedBeforeSync`]). A retry must keep its timestamp ([`Bug::RetryWithANewStamp`]).
//!
//! `add` and `remove` do not report whether they changed the set, because that requires consensus
//! (Herlihy 1991, *Wait-Free Synchronization*). Not modelled: garbage collection of tombstones.

mod bugs;
mod client;
mod invariants;

use std::fmt;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, explorable,
};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;
use rehearsal_sim::{kinds, mutant};

pub use bugs::Bug;
#[doc(hidden)]
pub use client::Client;
pub use rehearsal_sim::authoring::set::{ElementModel, Operation, Reply, SetAction, SetService};

// A former name, kept for compatibility.
#[doc(hidden)]
pub use SetAction as Act;

use rehearsal_protocols_common::disk;
use rehearsal_protocols_common::retry::RetryConfig;
use rehearsal_protocols_common::roles::Role;

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SharedSet {
    /// A server that replicates the set.
    Server(Server),
    /// A client that adds, removes and looks up elements.
    Client(Client),
    /// A server that found its disk corrupted at startup and ignores all input.
    Damaged,
}
const _: () = explorable::<SharedSet>();

/// The logical timestamp of a write. Timestamps are ordered by counter, with ties broken by client
/// ID and then by operation number.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[doc(hidden)]
pub struct Stamp {
    counter: u64,
    client: u32,
    number: u64,
}

impl fmt::Debug for Stamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.counter, self.client, self.number)
    }
}

/// The value of an element's register: whether the element is in the set, and the timestamp of that
/// write.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[doc(hidden)]
pub struct Cell {
    stamp: Stamp,
    is_in: bool,
}

impl fmt::Debug for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} by {:?}", if self.is_in { "in" } else { "out" }, self.stamp)
    }
}

/// The state of a server: one register per element.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub struct Server {
    cells: SortedMap<u64, Cell>,
}

/// Messages between nodes. `Ask` and its response `Cell` form the query phase. `Store` and its
/// response `Stored` form the store phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Message {
    Ask { round: Round, element: u64 },
    Cell { round: Round, cell: Cell },
    Store { round: Round, element: u64, cell: Cell },
    Stored { round: Round },
}
kinds!(Message { Ask, Cell, Store, Stored });

/// Identifies one phase of one of a client's operations, to match responses to requests.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[doc(hidden)]
pub struct Round {
    number: u64,
    round: u64,
}

impl fmt::Debug for Round {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.number, self.round)
    }
}

impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        let (Message::Ask { round, .. }
        | Message::Cell { round, .. }
        | Message::Store { round, .. }
        | Message::Stored { round }) = *self;
        digest.word(round.number);
        digest.word(round.round);
        if let Message::Ask { element, .. } | Message::Store { element, .. } = *self {
            digest.word(element);
        }
        if let Message::Cell { cell, .. } | Message::Store { cell, .. } = *self {
            let Stamp { counter, client, number } = cell.stamp;
            let words = [counter, client.into(), number, cell.is_in.into()];
            for word in words {
                digest.word(word);
            }
        }
    }
}

/// A client's timer: retries the operation with this number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Timer {
    Again(u64),
}
kinds!(Timer { Again });

/// Events for the invariant check. A server emits `Stored` once a write is durable, and `Restored`
/// for each element that it recovers at startup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    Stored { element: u64, stamp: Stamp },
    Restored { element: u64, stamp: Stamp },
}
kinds!(Event { Stored, Restored });

type Fx<'a> = Effects<'a, SharedSet>;

impl Protocol for SharedSet {
    const NAME: &'static str = "shared-set";
    const VOCABULARY: Vocabulary = Vocabulary {
        properties: &[("stamps_grow", "monotonic_timestamps")],
        timers: &[("Again", "Retry")],
        ..Vocabulary::NONE
    };
    const ALIASES: &'static [&'static str] = &["abd"];
    const SUMMARY: &'static str = "a set with leaderless quorum replication (ABD)";
    const INVARIANTS: &'static [Invariant<Event>] = &[invariants::stamps_grow::INVARIANT];
    const METRICS: &'static [&'static str] = &["asked_again", "written_back"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] =
        &[("written_back", "write-backs"), ("asked_again", "retries")];
    const PROBES: &'static [Probe] = &[
        Probe { name: "half_way", sentence: "a reader found a partially replicated write" },
        Probe { name: "old_store", sentence: "a server received a write with a stale timestamp" },
    ];
    const RANKS: &'static [&'static str] = &[disk::DAMAGED];
    type Bug = Bug;
    type Config = RetryConfig;
    type Role = Role;
    type Service = SetService;
    type Message = Message;
    type Timer = Timer;
    type Record = (u64, Cell);
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default().on(Feature::Disk, &[Role::Server]).with(Feature::Keys))
    }

    fn boot(boot: Boot<'_, SharedSet>, fx: &mut Fx<'_>) -> SharedSet {
        if boot.role == Role::Client {
            return SharedSet::Client(Client::boot(fx));
        }
        let Some(records) = disk::restore(boot.disk, fx) else { return SharedSet::Damaged };
        let cells: SortedMap<u64, Cell> = records.into_iter().copied().collect();
        for (element, cell) in &cells {
            fx.emit(Event::Restored { element: *element, stamp: cell.stamp });
        }
        SharedSet::Server(Server { cells })
    }

    fn step(&mut self, input: Input<SharedSet>, fx: &mut Fx<'_>) {
        match (self, input) {
            (SharedSet::Server(server), Input::Message { from, body }) => {
                server.on_message(from, body, fx);
            }
            (SharedSet::Server(_), Input::WriteFailed { .. }) => {
                fx.exit("the disk refused a write");
            }
            (SharedSet::Client(client), input) => client.step(&input, fx),
            // Servers have no timers and receive no calls.
            (SharedSet::Damaged, _)
            | (
                SharedSet::Server(_),
                Input::Timer(_) | Input::Call { .. } | Input::Refused { .. },
            ) => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            SharedSet::Damaged => disk::DAMAGED_STATUS,
            _ => NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            SharedSet::Server(server) => {
                let elements = server.cells.iter().filter(|(_, cell)| cell.is_in);
                view.list("elements", elements);
            }
            SharedSet::Client(client) => view.field("waiting", client.waiting()),
            SharedSet::Damaged => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, SharedSet>) -> Option<String> {
        reach.missing_majority_without(Role::Server, disk::DAMAGED)
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

impl Server {
    fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Ask { round, element } => {
                // The value need not be durable yet, because a reader writes it back to a majority
                // before returning it.
                let cell = self.cells.get(&element).copied().unwrap_or_default();
                fx.send(from, Message::Cell { round, cell });
            }
            Message::Store { round, element, cell } => {
                let known = self.cells.entry(element).or_default();
                if cell.stamp > known.stamp {
                    *known = cell;
                    fx.append((element, cell));
                } else if cell.stamp < known.stamp {
                    fx.count("old_store", 1);
                }
                fx.emit_synced(Event::Stored { element, stamp: known.stamp });
                let stored = Message::Stored { round };
                mutant!(
                    fx,
                    Bug::StoreAckedBeforeSync,
                    fx.send_synced(from, stored),
                    fx.send(from, stored)
                );
            }
            Message::Cell { .. } | Message::Stored { .. } => {} // only clients handle these
        }
    }
}
