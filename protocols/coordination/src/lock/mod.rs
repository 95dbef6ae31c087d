//! Distributed locks with leases and fencing tokens.
//!
//! **Problem.** Concurrent read-modify-write cycles lose updates, so clients acquire a lock first.
//! A holder can crash, pause or be partitioned, so the lock must expire. But an expired holder may
//! still write.
//!
//! **Idea.** Each grant has a lease and an increasing fencing token. The store rejects any token
//! below the highest it has seen. Clocks therefore affect only waiting time, never safety.
//!
//! ```text
//!   client1  Acquire --> Granted 7 --(paused)----------------------- Write 7 -->  refused
//!   client2                  Acquire ... lease of 7 ends --> Granted 8 -- Write 8 --> written
//! ```
//!
//! **What breaks without it.** A store that ignores tokens accepts stale writes
//! ([`Bug::TokenNotChecked`]). A late or duplicate release frees the next holder's lock unless it
//! identifies its grant ([`Bug::UnlocksSuccessor`]). A restarted server must recover its last token
//! ([`Bug::TokenForgotten`]) and its unexpired leases ([`Bug::LeaseForgotten`]).
//!
//! A rejected write has an unknown outcome, because an earlier attempt may have succeeded. Not
//! modelled: lease renewal, wait queues, replicated lock servers.

mod bugs;
mod client;
mod config;
mod invariants;
mod server;
mod service;
mod store;

use rehearsal_sim::assessment::Assessment;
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
#[doc(hidden)]
pub use client::Client;
pub use config::Config;
#[doc(hidden)]
pub use server::{Grant, Server};
pub use service::LockedCounterService;
#[doc(hidden)]
pub use store::{Cell, Store};

use rehearsal_protocols_common::disk;

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Lock {
    /// A lock server.
    Server(Server),
    /// A store for the data that the locks protect.
    Store(Store),
    /// A client that increments and reads counters.
    Client(Client),
    /// A server or store that found its disk corrupted at startup and ignores all input.
    Damaged,
}
const _: () = explorable::<Lock>();

/// The role that a node is configured with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A lock server.
    Server,
    /// A store for the data that the locks protect.
    Store,
    /// A client that increments and reads counters.
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 1)),
        (Role::Store, RoleInfo::new("store", "stores", 1)),
        (Role::Client, RoleInfo::new("client", "clients", 3).called()),
    ];
}

/// Messages between nodes. `number` identifies a client's attempt, and `token` is a fencing token.
/// Each lock protects the cell that has the same key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Message {
    Acquire { number: u64, lock: u64 },
    Granted { number: u64, lock: u64, token: u64 },
    Release { lock: u64, token: u64 },
    Fetch { number: u64, cell: u64, token: u64 },
    Fetched { number: u64, token: u64, value: i64 },
    Write { number: u64, cell: u64, token: u64, value: i64 },
    Written { number: u64, token: u64 },
    Refused { number: u64, token: u64 },
}
kinds!(Message { Acquire, Granted, Release, Fetch, Fetched, Write, Written, Refused });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        let words = match *self {
            Message::Acquire { number, lock } => [number, lock, 0, 0],
            Message::Granted { number, lock, token } => [number, lock, token, 0],
            Message::Release { lock, token } => [lock, token, 0, 0],
            Message::Fetch { number, cell, token } => [number, cell, token, 0],
            Message::Fetched { number, token, value } => [number, token, value.cast_unsigned(), 0],
            Message::Write { number, cell, token, value } => {
                [number, cell, token, value.cast_unsigned()]
            }
            Message::Written { number, token } | Message::Refused { number, token } => {
                [number, token, 0, 0]
            }
        };
        for word in words {
            digest.word(word);
        }
    }
}

/// A client's timer: resends the current request of the attempt with this number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Timer {
    Again(u64),
}
kinds!(Timer { Again });

/// Events for the invariant checks. Servers emit `Granted` and `Expired`, clients emit `Released`,
/// and stores emit `Wrote`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    Granted { lock: u64, token: u64, to: NodeId },
    Released { lock: u64, token: u64 },
    Expired { lock: u64, token: u64 },
    Wrote { cell: u64, token: u64 },
}
kinds!(Event { Granted, Released, Expired, Wrote });

/// A record in the log of a server or a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Record {
    /// A server granted a lock.
    Grant(Grant),
    /// A server released a lock.
    Freed {
        /// The lock's key.
        lock: u64,
        /// The fencing token of the released grant.
        token: u64,
    },
    /// A store updated a cell.
    Cell {
        /// The cell's key.
        name: u64,
        /// The cell's new state.
        cell: Cell,
    },
}

pub(crate) type Fx<'a> = Effects<'a, Lock>;

impl Protocol for Lock {
    const NAME: &'static str = "lock";
    const VOCABULARY: Vocabulary = Vocabulary {
        properties: &[("tokens_grow", "monotonic_tokens")],
        timers: &[("Again", "Retry")],
        ..Vocabulary::NONE
    };
    const SUMMARY: &'static str =
        "distributed locks with leases and fencing tokens that protect a store";
    const INVARIANTS: &'static [Invariant<Event>] = &[
        invariants::granted_when_free::INVARIANT,
        invariants::tokens_grow::INVARIANT,
        invariants::writes_follow_tokens::INVARIANT,
    ];
    const METRICS: &'static [&'static str] = &["asked_again", "grants"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] =
        &[("grants", "grants"), ("asked_again", "retries")];
    const PROBES: &'static [Probe] = &[
        Probe { name: "lease_ended", sentence: "a lock was granted because a lease had expired" },
        Probe {
            name: "late_release",
            sentence: "a release did not match the lock's current grant",
        },
        Probe { name: "fenced_fetch", sentence: "a store rejected a read with a stale token" },
        Probe { name: "fenced_write", sentence: "a store rejected a write with a stale token" },
        Probe { name: "restarted_held", sentence: "a server restarted while a lock was held" },
    ];
    const RANKS: &'static [&'static str] = &[disk::DAMAGED];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = LockedCounterService;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Event = Event;

    fn assess(_: &Self::Config, run: &mut Assessment) {
        // Plain reads take no lock.
        run.needs_role("server");
    }

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Server, Role::Store])
                .with(Feature::Keys)
                .on(Feature::Leader, &[Role::Server]),
        )
    }

    fn boot(boot: Boot<'_, Lock>, fx: &mut Fx<'_>) -> Lock {
        if boot.role == Role::Client {
            return Lock::Client(Client::boot(fx));
        }
        let Some(records) = disk::restore(boot.disk, fx) else { return Lock::Damaged };
        match boot.role {
            Role::Store => Lock::Store(Store::boot(&records)),
            _ => Lock::Server(Server::boot(&records, fx)),
        }
    }

    fn step(&mut self, input: Input<Lock>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Lock::Server(server), Input::Message { from, body }) => {
                server.on_message(from, body, fx);
            }
            (Lock::Store(store), Input::Message { from, body }) => store.on_message(from, body, fx),
            (Lock::Server(_) | Lock::Store(_), Input::WriteFailed { .. }) => {
                fx.exit("the disk refused a write");
            }
            (Lock::Client(client), input) => client.step(&input, fx),
            // Only clients set timers and take calls.
            (Lock::Damaged, _)
            | (
                Lock::Server(_) | Lock::Store(_),
                Input::Timer(_) | Input::Call { .. } | Input::Refused { .. },
            ) => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Lock::Damaged => disk::DAMAGED_STATUS,
            _ => NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Lock::Server(server) => server.view(view),
            Lock::Store(store) => store.view(view),
            Lock::Client(client) => client.view(view),
            Lock::Damaged => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Lock>) -> Option<String> {
        disk::missing_server(reach, Role::Server)
            .or_else(|| disk::missing_server(reach, Role::Store))
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
