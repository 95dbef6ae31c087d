//! Key placement: clients hash each key to a cache.
//!
//! **Problem.** Values are slow to load. To load each one only once, all clients must map a key to
//! the same cache, and few keys should move when a cache joins or leaves.
//!
//! **Idea.** Each client computes a key's location from the key and the set of live caches
//! ([`hashing`](rehearsal_protocols_common::hashing)), so no directory is needed. Caches send
//! heartbeats, and a client excludes a cache whose heartbeats time out.
//!
//! ```text
//!   client1  get(7): 7 is n2's    --Get--.            .-Value-> ok       get(7): 7 is n3's  --Get--.
//!   n2       --Here--> ...               '-- loads --'   crashes                                   |
//!   n3       --Here--> ...                                                            loads it again
//! ```
//!
//! **What breaks without it.** With modulo hashing, one crash remaps almost every key and causes a
//! burst of cache misses ([`Bug::NoRing`]). Without a load bound, some caches receive well above
//! their share.
//!
//! Caches are simulated nodes, so the cost of remapping appears in request latency. Clients measure
//! the balance of the whole key space locally, without messages, because placement is a pure
//! function of the key and the membership.
//!
//! Not modelled: eviction, updates (see the key-value protocols), membership information other than
//! heartbeats.

mod bugs;
mod client;
mod config;
mod invariants;
mod server;
mod service;
mod survey;
mod table;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, Probe, Protocol, Reachability, explorable,
};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

pub use bugs::Bug;
#[doc(hidden)]
pub use client::Client;
pub use config::{Algorithm, Config};
#[doc(hidden)]
pub use server::Server;
pub use service::{Get, GetModel, GetService};
#[doc(hidden)]
pub use table::Table;

use rehearsal_protocols_common::roles::Role;

/// A node of the `key-placement` protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum KeyPlacement {
    /// A cache, which loads and serves values.
    Server(Server),
    /// A client, which routes each request to a cache.
    Client(Box<Client>),
}
const _: () = explorable::<KeyPlacement>();

/// A message between a client and a cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Message {
    /// A cache's heartbeat. Clients derive the placement from the `id`.
    Here { id: u32 },
    /// A client's request for the value of a key.
    Get { number: u64, key: u64 },
    /// The response to the `Get` with the same `number`.
    Value { number: u64, value: u64 },
}
kinds!(Message { Here, Get, Value });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        match *self {
            Message::Here { id } => digest.word(id.into()),
            Message::Get { number, key: word } | Message::Value { number, value: word } => {
                digest.word(number);
                digest.word(word);
            }
        }
    }
}

/// Identifies one of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A cache sends its next heartbeat.
    Beat,
    /// A cache finishes loading the value of this key.
    Loaded(u64),
    /// A client's failure detector for this cache times out.
    Silent(NodeId),
    /// A client retries the request with this number.
    Again(u64),
    /// A client's set of live caches has been unchanged for the `silence` timeout, so the client
    /// measures balance on sample keys (the `survey` setting).
    Settled,
}
kinds!(Timer { Beat, Loaded, Silent, Again, Settled });

/// An event that a client emits for the invariant monitor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    /// The client added a cache to its membership.
    Came { server: NodeId },
    /// The client removed a cache from its membership.
    Went { server: NodeId },
    /// The client requested a key from a cache. `stays` is true if the settings guarantee that the
    /// key moves only when its old or new cache joins or leaves.
    Asked { key: u64, server: NodeId, stays: bool },
}
kinds!(Event { Came, Went, Asked });

type Fx<'a> = Effects<'a, KeyPlacement>;

impl Protocol for KeyPlacement {
    const NAME: &'static str = "key-placement";
    const VOCABULARY: Vocabulary = Vocabulary {
        properties: &[("keys_stay", "minimal_disruption")],
        messages: &[("Here", "Heartbeat")],
        timers: &[("Beat", "Heartbeat"), ("Silent", "Timeout"), ("Again", "Retry")],
        keywords: &["hashing", "consistent-hashing"],
        ..Vocabulary::NONE
    };
    const SUMMARY: &'static str =
        "clients map keys to caches by consistent, rendezvous or modulo hashing";
    const INVARIANTS: &'static [Invariant<Event>] = &[invariants::keys_stay::INVARIANT];
    const METRICS: &'static [&'static str] = &[
        "loads",
        "retries",
        "surveyed",
        "moved",
        "moved_needlessly",
        "forwarded",
        "passed_on",
        "squares",
        "fullest_max",
        "keys",
        "keys_fairness_milli",
        "asked",
        "asked_fairness_milli",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] =
        &[("moved", "keys moved"), ("loads", "cache misses")];
    const PROBES: &'static [Probe] = &[
        Probe {
            name: "server_went",
            sentence: "a client removed a cache from its membership list",
        },
        Probe { name: "joined_load", sentence: "a key was requested while it was being loaded" },
        Probe { name: "no_server", sentence: "a client had no live cache" },
    ];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = GetService;
    type Message = Message;
    type Timer = Timer;
    type Record = u32; // A cache's ID.
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default().on(Feature::Disk, &[Role::Server]).with(Feature::Keys))
    }

    fn boot(boot: Boot<'_, KeyPlacement>, fx: &mut Fx<'_>) -> KeyPlacement {
        match boot.role {
            Role::Server => KeyPlacement::Server(Server::boot(boot.disk, fx)),
            Role::Client => KeyPlacement::Client(Box::new(Client::boot(fx))),
        }
    }

    fn step(&mut self, input: Input<KeyPlacement>, fx: &mut Fx<'_>) {
        match (self, input) {
            (KeyPlacement::Server(server), Input::Message { from, body }) => {
                if let Message::Get { number, key } = body {
                    server.on_get(from, number, key, fx);
                }
            }
            (KeyPlacement::Server(server), Input::Timer(Timer::Loaded(key))) => {
                server.on_loaded(key, fx);
            }
            (KeyPlacement::Server(server), Input::Timer(_)) => server.send_heartbeats(fx),
            (KeyPlacement::Server(_), Input::WriteFailed { .. }) => {
                fx.exit("the disk refused a write");
            }
            (KeyPlacement::Client(client), Input::Call { id, operation }) => {
                client.on_call(id, operation, fx);
            }
            (KeyPlacement::Client(client), Input::Message { from, body }) => match body {
                Message::Here { id } => client.on_heartbeat(from, id, fx),
                Message::Value { number, value } => client.on_value(number, value, fx),
                Message::Get { .. } => {}
            },
            (KeyPlacement::Client(client), Input::Timer(timer)) => match timer {
                Timer::Silent(server) => client.on_heartbeat_timeout(server, fx),
                Timer::Again(number) => client.retry(number, fx),
                Timer::Settled => client.run_survey(fx),
                Timer::Beat | Timer::Loaded(_) => {}
            },
            // Caches receive no application calls, and clients never write to disk. Refusals are
            // ignored, because the heartbeat timeout detects a crashed cache.
            (KeyPlacement::Server(_), Input::Call { .. } | Input::Refused { .. })
            | (KeyPlacement::Client(_), Input::WriteFailed { .. } | Input::Refused { .. }) => {}
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            KeyPlacement::Server(server) => server.view(view),
            KeyPlacement::Client(client) => client.view(view),
        }
    }

    /// One live cache is enough, because any cache can load any key.
    fn missing_quorum(reach: &Reachability<'_, KeyPlacement>) -> Option<String> {
        let is_server = |(_, role): &(u32, &Role)| **role == Role::Server;
        let mut servers = (0..).zip(reach.roles).filter(is_server).map(|(id, _)| NodeId(id));
        let none_is_up = !servers.any(|server| (reach.up)(server));
        none_is_up.then(|| "one cache is needed, and all are down".to_owned())
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
