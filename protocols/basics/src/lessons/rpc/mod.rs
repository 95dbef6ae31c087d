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
//! Not modelled: discarding acknowledged responses. See `protocols/common/src/clerk.rs` for that.

mod bugs;
mod invariants;

use rehearsal_protocols_common::limits;
use rehearsal_sim::check::model::{Counter, CounterOp, CounterReply, Keyed};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, Probe, Protocol, Reach, Remark, Standing, explorable,
};
use rehearsal_sim::random::Stream;
use rehearsal_sim::service::{Outcome, Sequential as _, Service as _};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::{kinds, mutant};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use bugs::Bug;

use rehearsal_protocols_common::counter::CounterService;
use rehearsal_protocols_common::roles::{Role, home};
use rehearsal_protocols_common::{disk, patience};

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
    fn review(&self, round_trip: Span) -> Vec<Remark> {
        patience::review(self.timeout, round_trip)
    }
    fn vary(self, dice: &mut Stream, round_trip: Span) -> Config {
        Config { timeout: patience::vary(dice, round_trip), ..self }
    }
}

/// What nodes say to each other. A request and its answer have the same number.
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
}

/// What a client may set to ring: nobody has answered the request of this number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Timer {
    Silence(u64),
}
kinds!(Timer { Silence });

/// What observers may know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    /// A client sends a request for an application.
    Asked { number: u64, call: CallId },
    /// A server has done what a request asks for, and has it on its disk.
    Done { client: NodeId, number: u64 },
}
kinds!(Event { Asked, Done });

/// A request as a server writes it down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Request {
    client: NodeId,
    number: u64,
    operation: Keyed<CounterOp>,
}

/// A node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Rpc {
    /// Counts.
    Server(Server),
    /// Asks servers to count.
    Client(Client),
    /// A server whose disk is damaged: it takes no part.
    Damaged,
}
const _: () = explorable::<Rpc>();

/// Counts, and remembers for whom.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Server {
    counters: SortedMap<u64, i64>,
    answers: SortedMap<(NodeId, u64), CounterReply>,
}

/// Asks servers to count.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Client {
    /// The next request's number.
    next: u64,
    /// The requests without an answer, by number.
    waiting: SortedMap<u64, (CallId, Keyed<CounterOp>)>,
}

type Fx<'a> = Effects<'a, Rpc>;

impl Server {
    /// Does what a request asks for, unless that is done already, and answers.
    fn serve(&mut self, request: Request, fx: &mut Fx<'_>) {
        let Request { client, number, .. } = request;
        let known = match fx.config().semantics {
            Semantics::ExactlyOnce => self.answers.get(&(client, number)).copied(),
            Semantics::AtMostOnce | Semantics::AtLeastOnce => None,
        };
        fx.count("answered_before", u64::from(known.is_some()));
        let reply = known.unwrap_or_else(|| {
            fx.append(request);
            fx.note_synced(Event::Done { client, number });
            let reply = self.carry_out(request);
            self.answers.insert((client, number), reply);
            reply
        });
        fx.gauge("counted", self.counters.values().sum());
        fx.send_synced(client, Message::Answer { number, reply });
    }

    fn carry_out(&mut self, request: Request) -> CounterReply {
        let counter = self.counters.entry(request.operation.key).or_default();
        let (next, reply) = Counter::apply(counter, &request.operation.operation);
        *counter = next;
        reply
    }

    /// Does everything again that is on its disk.
    fn boot(records: &[&Request], fx: &mut Fx<'_>) -> Server {
        let mut server = Server::default();
        for request in records {
            let reply = server.carry_out(**request);
            mutant!(
                fx,
                Bug::AnswersForgotten,
                {
                    server.answers.insert((request.client, request.number), reply);
                },
                ()
            );
        }
        fx.gauge("counted", server.counters.values().sum());
        server
    }
}

impl Client {
    fn ask(&mut self, call: CallId, operation: Keyed<CounterOp>, fx: &mut Fx<'_>) {
        let number = self.next;
        self.next += 1;
        self.waiting.insert(number, (call, operation));
        self.send(number, fx);
    }

    fn send(&self, number: u64, fx: &mut Fx<'_>) {
        let (call, operation) = self.waiting[&number];
        fx.note(Event::Asked { number, call });
        fx.send(home(Role::Server, operation.key, fx), Message::Request { number, operation });
        fx.arm(Timer::Silence(number), fx.config().timeout);
    }

    /// Nobody has answered. The timer runs only while the request waits.
    fn on_silence(&mut self, number: u64, fx: &mut Fx<'_>) {
        if fx.config().semantics == Semantics::AtMostOnce {
            let (call, _) = self.waiting.remove(&number).expect("it waits");
            fx.reply(call, Outcome::Unknown);
            return;
        }
        fx.count("retries", 1);
        mutant!(fx, Bug::NewNumber, self.send(number, fx), {
            let (call, operation) = self.waiting.remove(&number).expect("it waits");
            self.ask(call, operation, fx);
        });
    }

    fn on_answer(&mut self, number: u64, reply: CounterReply, fx: &mut Fx<'_>) {
        let Some((call, _)) = self.waiting.remove(&number) else { return }; // an answer that came twice
        fx.disarm(Timer::Silence(number));
        fx.reply(call, reply);
    }
}

impl Protocol for Rpc {
    const NAME: &'static str = "rpc";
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
            // Numbers of an earlier life are never used again.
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
            (Rpc::Client(client), Input::Call { id, operation }) => client.ask(id, operation, fx),
            (Rpc::Client(client), Input::Timer(Timer::Silence(number))) => {
                client.on_silence(number, fx);
            }
            (Rpc::Client(client), Input::Message { body, .. }) => {
                let Message::Answer { number, reply } = body else { return };
                client.on_answer(number, reply, fx);
            }
            _ => {} // clients write nothing, nobody calls servers, and a refusal is as good as silence
        }
    }

    fn standing(&self) -> Standing {
        match self {
            Rpc::Damaged => disk::STANDING_ASIDE,
            Rpc::Server(_) | Rpc::Client(_) => Standing::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Rpc::Server(server) => view.field("counters", format!("{:?}", server.counters)),
            Rpc::Client(client) => {
                view.field("waiting", format!("{:?}", client.waiting.keys().collect::<Vec<_>>()));
            }
            Rpc::Damaged => {}
        }
    }

    fn missing_quorum(reach: &Reach<'_, Rpc>) -> Option<String> {
        disk::missing_server(reach, Role::Server)
    }
}
