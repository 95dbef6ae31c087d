//! Ping: an echo service with client retries.
//!
//! **Problem.** A client needs a response over a network that drops, delays and duplicates
//! messages.
//!
//! **Idea.** Give each ping a sequence number and retransmit it on a timer until its pong arrives.
//! The pong repeats the number, so the client can ignore late and duplicate pongs.
//!
//! ```text
//!   client1  call --Ping 0--x     (retry) --Ping 0--.              .--> reply
//!   n1                                              '-- Pong 0 ----'
//! ```
//!
//! **What breaks without it.** Without the timer, a lost message blocks a call forever. Without
//! sequence numbers, a late pong completes the wrong call. Without the incarnation in the number, a
//! restarted client accepts pongs for pings that it sent before the crash.

mod bugs;
mod invariants;
mod service;

use std::collections::BTreeMap;

use rehearsal_protocols_common::{limits, retry};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{self, Boot, Input, NodeId, Probe, Protocol, RoleInfo, explorable};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::Uses;
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;
use rehearsal_sim::{kinds, mutant};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use bugs::Bug;
pub use service::{Echo, EchoModel, EchoService};

/// The state of one node, with a variant for each role.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Ping {
    /// A server, which responds to each ping with a pong.
    Server {
        /// The previous ping's token. Only the planted bug reads it.
        previous: u64,
    },
    /// A client, which sends a ping for each call.
    Client {
        /// The sequence number of the next ping.
        next: u64,
        /// The pings that await a pong, by sequence number.
        waiting: BTreeMap<u64, (CallId, Echo)>,
    },
}
const _: () = explorable::<Ping>();

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Responds to pings.
    Server,
    /// Accepts calls and sends pings.
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 1)),
        (Role::Client, RoleInfo::new("client", "clients", 2).called()),
    ];
}

/// Ping client settings: the `[ping]` table.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Time that a client waits for a pong before it resends the ping. Must be positive, and should
    /// slightly exceed the round-trip time. Default 100ms.
    #[schemars(transform = limits::period)]
    pub timeout: Span,
}
impl Default for Config {
    fn default() -> Config {
        Config { timeout: Span::millis(100) }
    }
}
impl protocol::Config for Config {
    fn review(&self, _round_trip: Span) -> Vec<protocol::ConfigDiagnostic> {
        // Pass a round-trip time of zero to suppress the warning about short timeouts, which
        // scenarios use to demonstrate retries.
        retry::review(self.timeout, Span::ZERO)
    }
}

/// A ping or its pong. Both carry the sequence number and the token to echo.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Message {
    Ping { number: u64, token: u64 },
    Pong { number: u64, token: u64 },
}
kinds!(Message { Ping, Pong });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        let (Message::Ping { number, token } | Message::Pong { number, token }) = *self;
        digest.word(number);
        digest.word(token);
    }
}

/// A client's retransmission timer for the ping with this sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Timer {
    Again(u64),
}
kinds!(Timer { Again });

/// The events that the invariant checks. A client emits them when a call starts and completes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    Asked { number: u64, token: u64 },
    Answered { number: u64, token: u64 },
}
kinds!(Event { Asked, Answered });

impl Protocol for Ping {
    const NAME: &'static str = "ping";
    const VOCABULARY: Vocabulary = Vocabulary { timers: &[("Again", "Retry")], ..Vocabulary::NONE };
    const SUMMARY: &'static str = "servers echo a number, and clients retry until they receive it";
    const INVARIANTS: &'static [Invariant<Event>] = &[invariants::answers_match::INVARIANT];
    const METRICS: &'static [&'static str] = &["retries", "refusals"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[("retries", "retries")];
    const PROBES: &'static [Probe] =
        &[Probe { name: "late_pong", sentence: "a pong arrived after its ping had completed" }];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = EchoService;
    type Message = Message;
    type Timer = Timer;
    type Record = (); // nothing is written to disk
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default())
    }

    fn boot(boot: Boot<'_, Ping>, fx: &mut Effects<'_, Ping>) -> Ping {
        match boot.role {
            Role::Server => Ping::Server { previous: 0 },
            Role::Client => Ping::Client { next: fx.incarnation() << 32, waiting: BTreeMap::new() },
        }
    }

    fn step(&mut self, input: Input<Ping>, fx: &mut Effects<'_, Ping>) {
        match (self, input) {
            (Ping::Server { previous }, Input::Message { from, body }) => {
                let Message::Ping { number, token } = body else { return };
                let echo = mutant!(fx, Bug::StaleAnswer, token, *previous);
                *previous = token;
                fx.send(from, Message::Pong { number, token: echo });
            }
            (Ping::Client { next, waiting }, Input::Call { id, operation }) => {
                let number = *next;
                *next += 1;
                waiting.insert(number, (id, operation));
                fx.emit(Event::Asked { number, token: operation.token });
                send_ping(number, operation, fx);
            }
            (Ping::Client { waiting, .. }, Input::Timer(Timer::Again(number))) => {
                fx.count("retries", 1);
                send_ping(number, waiting[&number].1, fx); // the pong disarms this timer
            }
            (Ping::Client { waiting, .. }, Input::Message { body, .. }) => {
                let Message::Pong { number, token } = body else { return };
                let Some((call, _)) = waiting.remove(&number) else {
                    fx.count("late_pong", 1); // the call has already completed
                    return;
                };
                fx.disarm(Timer::Again(number));
                fx.emit(Event::Answered { number, token });
                fx.reply(call, token);
            }
            // The server is down. The timer resends the ping, possibly to another server.
            (Ping::Client { .. }, Input::Refused { .. }) => fx.count("refusals", 1),
            // Servers have no timers and accept no calls, and no node writes to disk.
            (Ping::Server { .. }, Input::Timer(_) | Input::Call { .. } | Input::Refused { .. })
            | (_, Input::WriteFailed { .. }) => {}
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Ping::Server { .. } => {}
            Ping::Client { waiting, .. } => {
                view.list("waiting", waiting.keys());
            }
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

/// Sends a ping to a random server and arms its retransmission timer.
fn send_ping(number: u64, Echo { token }: Echo, fx: &mut Effects<'_, Ping>) {
    let servers: Vec<NodeId> = fx.all(Role::Server).collect();
    let Ok(index) = usize::try_from(fx.pick(servers.len() as u64)) else { return };
    fx.send(servers[index], Message::Ping { number, token });
    fx.arm(Timer::Again(number), fx.config().timeout);
}
