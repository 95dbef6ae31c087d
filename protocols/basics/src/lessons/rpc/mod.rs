//! Remote procedure calls: at-most-once, at-least-once and exactly-once semantics.
//!
//! **Problem.** A request to increment a counter times out. The client cannot determine whether the
//! request or the response was lost:
//!
//! ```text
//!   client  --add--.        (silence)          client  --add--.       .-- x  (silence)
//!                   x                                          \     /
//!   server                  counter: 0         server           '-add     counter: 1
//! ```
//!
//! **Idea.** [`Semantics`] selects one of three strategies. Without retries, a call executes at
//! most once. With retries, it executes at least once. If retries reuse the request ID and the
//! server deduplicates them, it executes exactly once (Birrell & Nelson 1984, *Implementing Remote
//! Procedure Calls*, ACM TOCS 2(1), section 3.2).
//!
//! **What breaks without it.** An increment is applied twice if a retry has a new ID
//! ([`Bug::NewNumber`]) or the server does not persist its deduplication table
//! ([`Bug::AnswersForgotten`]).
//!
//! Not modelled: discarding acknowledged responses. See `protocols/common/src/retrying_client.rs`.

mod bugs;
mod invariants;

use std::fmt;

use rehearsal_protocols_common::limits;
use rehearsal_sim::check::model::{Counter, CounterOp, CounterReply, Keyed};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConfigDiagnostic, Input, NodeId, NodeStatus, Probe, Protocol, Reachability,
    explorable,
};
use rehearsal_sim::random::Stream;
use rehearsal_sim::service::{Outcome, Sequential as _, Service as _};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;
use rehearsal_sim::{kinds, mutant};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use bugs::Bug;

use rehearsal_protocols_common::counter::CounterService;
use rehearsal_protocols_common::roles::{Role, home};
use rehearsal_protocols_common::{disk, retry};

/// The execution guarantee of a remote procedure call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Semantics {
    /// The client never retries. After a timeout it reports an unknown outcome.
    AtMostOnce,
    /// The client retries, and the server executes every copy of the request.
    AtLeastOnce,
    /// The client retries, and the server deduplicates requests.
    #[default]
    ExactlyOnce,
}

/// Remote procedure call settings: the `[rpc]` table.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Execution guarantee of each call. Default `exactly-once`.
    pub semantics: Semantics,
    /// Request timeout. Must be positive, and should exceed the round-trip time plus one disk
    /// write. Default 100ms.
    #[schemars(transform = limits::period)]
    pub timeout: Span,
}
impl Default for Config {
    fn default() -> Config {
        Config { semantics: Semantics::ExactlyOnce, timeout: Span::millis(100) }
    }
}
impl protocol::Config for Config {
    fn review(&self, round_trip: Span) -> Vec<ConfigDiagnostic> {
        retry::review(self.timeout, round_trip)
    }
    fn vary(self, rng: &mut Stream, round_trip: Span) -> Config {
        Config { timeout: retry::vary(rng, round_trip), ..self }
    }
}

/// A request or its response. `number` is the request ID, which the response repeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Message {
    Request { number: u64, operation: Keyed<CounterOp> },
    Answer { number: u64, reply: CounterReply },
}
kinds!(Message { Request, Answer });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        match *self {
            Message::Request { number, operation } => {
                digest.word(number);
                digest.word(operation.key);
            }
            Message::Answer { number, reply } => {
                digest.word(number);
                CounterService::digest(&reply, digest);
            }
        }
    }

    fn fmt_message(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Request { number, operation } => {
                write!(f, "Request id={number} {operation:?}")
            }
            Message::Answer { number, reply } => write!(f, "Answer id={number} {reply:?}"),
        }
    }
}

/// A client's timeout for the request with this ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Timer {
    Silence(u64),
}
kinds!(Timer { Silence });

/// The events that the invariant checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    /// A client sent or resent the request for a call.
    Asked { number: u64, call: CallId },
    /// A server executed a request and made it durable.
    Done { client: NodeId, number: u64 },
}
kinds!(Event { Asked, Done });

/// An executed request, as stored in a server's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Request {
    client: NodeId,
    number: u64,
    operation: Keyed<CounterOp>,
}

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Rpc {
    /// A server that stores counters.
    Server(Server),
    /// A client that forwards calls to the servers.
    Client(Client),
    /// A server whose disk is damaged. It ignores all input.
    Damaged,
}
const _: () = explorable::<Rpc>();

/// A server's counters, and its deduplication table of replies by client and request ID.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Server {
    counters: SortedMap<u64, i64>,
    replies: SortedMap<(NodeId, u64), CounterReply>,
    /// Whether `replies` is used to answer duplicates.
    deduplicates: bool,
}

/// A client's pending requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Client {
    /// The ID of the next request.
    next: u64,
    /// The requests that await a response, by ID.
    waiting: SortedMap<u64, (CallId, Keyed<CounterOp>)>,
}

type Fx<'a> = Effects<'a, Rpc>;

impl Server {
    /// Executes a request and responds once it is durable. With exactly-once semantics, a duplicate
    /// gets the stored reply instead of being executed again.
    fn serve(&mut self, request: Request, fx: &mut Fx<'_>) {
        let Request { client, number, .. } = request;
        let stored_reply =
            self.replies.get(&(client, number)).copied().filter(|_| self.deduplicates);
        fx.count("answered_before", u64::from(stored_reply.is_some()));
        let reply = stored_reply.unwrap_or_else(|| {
            fx.append(request);
            fx.emit_synced(Event::Done { client, number });
            let reply = self.apply(request);
            self.replies.insert((client, number), reply);
            reply
        });
        fx.gauge("counted", self.counters.values().sum());
        fx.send_synced(client, Message::Answer { number, reply });
    }

    fn apply(&mut self, request: Request) -> CounterReply {
        let counter = self.counters.entry(request.operation.key).or_default();
        let (next, reply) = Counter::apply(counter, &request.operation.operation);
        *counter = next;
        reply
    }

    /// Rebuilds the counters and the deduplication table by replaying the log.
    fn boot(records: &[&Request], fx: &mut Fx<'_>) -> Server {
        let deduplicates = fx.config().semantics == Semantics::ExactlyOnce;
        let mut server = Server { deduplicates, ..Server::default() };
        for request in records {
            let reply = server.apply(**request);
            mutant!(
                fx,
                Bug::AnswersForgotten,
                {
                    server.replies.insert((request.client, request.number), reply);
                },
                ()
            );
        }
        fx.gauge("counted", server.counters.values().sum());
        server
    }

    fn view(&self, view: &mut View) {
        view.map("counters", self.counters.iter());
        let counters = self.counters.iter().take(3);
        let mut values: Vec<_> =
            counters.map(|(key, count)| (format!("counter k{key}"), count.to_string())).collect();
        if values.is_empty() {
            values.push(("counters".to_owned(), "0".to_owned()));
        }
        if self.deduplicates {
            values.push(match self.replies.iter().next() {
                Some(((_, number), reply)) if self.replies.len() == 1 => {
                    (format!("saved for id {number}"), format!("{reply:?}"))
                }
                _ => ("saved answers".to_owned(), self.replies.len().to_string()),
            });
        }
        view.values(values);
    }
}

impl Client {
    fn start_call(&mut self, call: CallId, operation: Keyed<CounterOp>, fx: &mut Fx<'_>) {
        let number = self.next;
        self.next += 1;
        self.waiting.insert(number, (call, operation));
        self.send(number, fx);
    }

    fn send(&self, number: u64, fx: &mut Fx<'_>) {
        let (call, operation) = self.waiting[&number];
        fx.emit(Event::Asked { number, call });
        fx.send(home(Role::Server, operation.key, fx), Message::Request { number, operation });
        fx.arm(Timer::Silence(number), fx.config().timeout);
    }

    /// Handles a request timeout: gives up under at-most-once semantics, and retries otherwise.
    fn on_timeout(&mut self, number: u64, fx: &mut Fx<'_>) {
        if fx.config().semantics == Semantics::AtMostOnce {
            let (call, _) = self.waiting.remove(&number).expect("the request is pending");
            fx.reply(call, Outcome::Unknown);
            return;
        }
        fx.count("retries", 1);
        mutant!(fx, Bug::NewNumber, self.send(number, fx), {
            let (call, operation) = self.waiting.remove(&number).expect("the request is pending");
            self.start_call(call, operation, fx);
        });
    }

    fn on_response(&mut self, number: u64, reply: CounterReply, fx: &mut Fx<'_>) {
        // Ignore a duplicate response, or one that arrives after the client gave up.
        let Some((call, _)) = self.waiting.remove(&number) else { return };
        fx.disarm(Timer::Silence(number));
        fx.reply(call, reply);
    }
}

impl Protocol for Rpc {
    const NAME: &'static str = "rpc";
    const VOCABULARY: Vocabulary = Vocabulary {
        properties: &[("done_once", "at_most_once")],
        timers: &[("Silence", "Timeout")],
        bugs: &[("new-number", "retry-with-new-id")],
        notation: &[("counters = 0", "counters = 0: no counter has been incremented yet")],
        ..Vocabulary::NONE
    };
    const SUMMARY: &'static str =
        "remote procedure calls with at-most-once, at-least-once or exactly-once semantics";
    const INVARIANTS: &'static [Invariant<Event>] = &[invariants::done_once::INVARIANT];
    const METRICS: &'static [&'static str] = &["retries", "counted_max"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[("retries", "retries")];
    const PROBES: &'static [Probe] = &[Probe {
        name: "answered_before",
        sentence: "a server received a duplicate of a completed request",
    }];
    const RANKS: &'static [&'static str] = &[disk::DAMAGED];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = CounterService;
    type Message = Message;
    type Timer = Timer;
    type Record = Request;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default().on(Feature::Disk, &[Role::Server]).with(Feature::Keys))
    }

    fn boot(boot: Boot<'_, Rpc>, fx: &mut Fx<'_>) -> Rpc {
        if boot.role == Role::Client {
            // The incarnation in the high bits keeps request IDs unique across restarts.
            return Rpc::Client(Client { next: fx.incarnation() << 32, waiting: SortedMap::new() });
        }
        match disk::restore(boot.disk, fx) {
            Some(records) => Rpc::Server(Server::boot(&records, fx)),
            None => Rpc::Damaged,
        }
    }

    fn step(&mut self, input: Input<Rpc>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Rpc::Server(server), Input::Message { from, body }) => {
                let Message::Request { number, operation } = body else { return };
                server.serve(Request { client: from, number, operation }, fx);
            }
            (Rpc::Server(_), Input::WriteFailed { .. }) => fx.exit("the disk refused a write"),
            (Rpc::Client(client), Input::Call { id, operation }) => {
                client.start_call(id, operation, fx);
            }
            (Rpc::Client(client), Input::Timer(Timer::Silence(number))) => {
                client.on_timeout(number, fx);
            }
            (Rpc::Client(client), Input::Message { body, .. }) => {
                let Message::Answer { number, reply } = body else { return };
                client.on_response(number, reply, fx);
            }
            // Clients do not write to disk, and servers accept no calls. A refused connection needs
            // no handling, because the request will time out.
            _ => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Rpc::Damaged => disk::DAMAGED_STATUS,
            Rpc::Server(_) | Rpc::Client(_) => NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Rpc::Server(server) => server.view(view),
            Rpc::Client(client) => {
                view.list("waiting", client.waiting.keys());
            }
            Rpc::Damaged => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Rpc>) -> Option<String> {
        disk::missing_server(reach, Role::Server)
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
