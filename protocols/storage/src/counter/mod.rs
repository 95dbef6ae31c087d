//! Counters with chain replication (van Renesse & Schneider, *Chain Replication for Supporting High
//! Throughput and Availability*, OSDI 2004).
//!
//! **Problem.** Counters must survive the loss of all disks but one, and reads must include every
//! acknowledged update.
//!
//! **Idea.** The head of the chain orders updates. Each server logs an entry and forwards it. The
//! tail receives an entry last, so it acknowledges updates and serves reads. No quorum is needed,
//! but updates stall while any server is down.
//!
//! ```text
//!   client1  add --.                                            .--> ok
//!   n1 (head)      '*-- log --.                                 |
//!   n2                        '-- Entry 4 -- log --.            |
//!   n3 (tail)                                      '-- log -----'
//! ```
//!
//! **What breaks without it.** Without request IDs, a retry is applied twice
//! ([`Bug::RetryCountedTwice`]). Servers before the tail hold uncommitted entries, so they must not
//! serve reads ([`Bug::ReadsAnywhere`]) or acknowledge updates ([`Bug::HeadAnswers`]). Logs diverge
//! if a server forwards an entry and then loses it in a crash ([`Bug::PassedOnBeforeSync`]).
//!
//! Not modelled: reconfiguration (the paper's master), snapshots.

mod bugs;
mod invariants;
mod server;

use rehearsal_sim::check::model::{CounterOp, CounterReply, Keyed};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, explorable,
};
use rehearsal_sim::service::{Sequential as _, Service as _};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;
use rehearsal_sim::{kinds, mutant};

pub use bugs::Bug;
pub use rehearsal_protocols_common::counter::CounterService;
#[doc(hidden)]
pub use server::{Entry, Server};

use rehearsal_protocols_common::disk;
use rehearsal_protocols_common::retry::RetryConfig;
use rehearsal_protocols_common::retrying_client::{
    ClientRequestId, RetryingClient, RetryingProtocol,
};
use rehearsal_protocols_common::roles::Role;

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Counter {
    /// A server in the chain.
    Server(Server),
    /// A client that updates and reads counters.
    Client(RetryingClient<Keyed<CounterOp>>),
    /// A server that found its disk corrupted at startup and ignores all input.
    Damaged,
}
const _: () = explorable::<Counter>();

/// Messages between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// A client request. Updates go to the head and reads go to the tail.
    Request {
        /// Identifies the request for deduplication.
        ticket: ClientRequestId,
        /// The counter's key and the operation on it.
        operation: Keyed<CounterOp>,
    },
    /// Forwards a log entry to the successor.
    Pass {
        /// The entry's log index, starting at 0.
        index: u64,
        /// The entry to append.
        entry: Entry,
    },
    /// Acknowledges to the predecessor that all entries below `next` are durable.
    Have {
        /// The index of the first entry that the sender lacks.
        next: u64,
    },
    /// Sent by the head when it receives a duplicate request. Asks the tail to resend the response,
    /// which may have been lost.
    Remind {
        /// The client that sent the request.
        client: NodeId,
        /// Identifies the request among those of `client`.
        ticket: ClientRequestId,
    },
    /// The response to a client request.
    Answer {
        /// The request number.
        number: u64,
        /// The result of the operation.
        reply: CounterReply,
    },
}
kinds!(Message { Request, Pass, Have, Remind, Answer });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        match *self {
            Message::Request { ticket, operation } => {
                ticket.digest(digest);
                digest.word(operation.key);
            }
            Message::Pass { index, entry } => {
                digest.word(index);
                entry.ticket.digest(digest);
            }
            Message::Have { next } => digest.word(next),
            Message::Remind { client, ticket } => {
                digest.word(client.0.into());
                ticket.digest(digest);
            }
            Message::Answer { number, reply } => {
                digest.word(number);
                CounterService::digest(&reply, digest);
            }
        }
    }
}

/// Identifies one of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retries the client request with this number.
    Again(u64),
    /// Retransmits the entries that the successor has not acknowledged.
    PassAgain,
}
kinds!(Timer { Again, PassAgain });

/// Events for the invariant checks. A server emits each one once the entry is durable. Every server
/// emits `Appended`, and only the tail emits `Counted`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    Appended { index: u64, client: NodeId, number: u64 },
    Counted { client: NodeId, number: u64, index: u64 },
}
kinds!(Event { Appended, Counted });

type Fx<'a> = Effects<'a, Counter>;

impl RetryingProtocol for Counter {
    fn server(operation: &Keyed<CounterOp>, fx: &mut Fx<'_>) -> NodeId {
        let servers: Vec<NodeId> = fx.all(Role::Server).collect();
        if !CounterModel::is_read(&operation.operation) {
            return servers[0];
        }
        let tail = servers.len() - 1;
        let index = mutant!(
            fx,
            Bug::ReadsAnywhere,
            tail,
            usize::try_from(fx.pick(servers.len() as u64)).unwrap_or(tail)
        );
        servers[index]
    }
    fn request(ticket: ClientRequestId, operation: &Keyed<CounterOp>) -> Message {
        Message::Request { ticket, operation: *operation }
    }
    fn again(number: u64) -> Timer {
        Timer::Again(number)
    }
    fn timeout(config: &RetryConfig) -> Span {
        config.timeout
    }
}

/// The sequential specification of one counter.
pub(crate) type CounterModel = rehearsal_sim::check::model::Counter;

impl Protocol for Counter {
    const NAME: &'static str = "counter";
    const VOCABULARY: Vocabulary = Vocabulary {
        messages: &[("Pass", "Forward"), ("Have", "Ack")],
        timers: &[("Again", "Retry"), ("PassAgain", "RetryForward")],
        ..Vocabulary::NONE
    };
    const ALIASES: &'static [&'static str] = &["chain-replication"];
    const PREFERS_FIFO: bool = true;
    const SUMMARY: &'static str = "counters with chain replication";
    const INVARIANTS: &'static [Invariant<Event>] =
        &[invariants::counted_once::INVARIANT, invariants::same_entries::INVARIANT];
    const METRICS: &'static [&'static str] = &["entries", "passed_again"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] =
        &[("entries", "entries"), ("passed_again", "retransmissions")];
    const PROBES: &'static [Probe] = &[
        Probe { name: "retry_known", sentence: "a retried request was already in the log" },
        Probe { name: "reminded", sentence: "the tail resent a lost response" },
        Probe { name: "gap", sentence: "an entry arrived out of order" },
    ];
    const RANKS: &'static [&'static str] = &["head", "middle", "tail", disk::DAMAGED];
    type Bug = Bug;
    type Config = RetryConfig;
    type Role = Role;
    type Service = CounterService;
    type Message = Message;
    type Timer = Timer;
    type Record = Entry;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Server])
                .with(Feature::Keys)
                .leader(&["head"]),
        )
    }

    fn boot(boot: Boot<'_, Counter>, fx: &mut Fx<'_>) -> Counter {
        if boot.role == Role::Client {
            return Counter::Client(RetryingClient::boot(fx));
        }
        match disk::restore(boot.disk, fx) {
            Some(records) => Counter::Server(Server::boot(&records, fx)),
            None => Counter::Damaged,
        }
    }

    fn step(&mut self, input: Input<Counter>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Counter::Server(server), Input::Message { from, body }) => {
                server.on_message(from, body, fx);
            }
            (Counter::Server(server), Input::Timer(_)) => server.retransmit(fx),
            (Counter::Server(_), Input::WriteFailed { .. }) => fx.exit("the disk refused a write"),
            (Counter::Client(client), Input::Call { id, operation }) => {
                client.call(id, operation, fx);
            }
            (Counter::Client(client), Input::Timer(Timer::Again(number))) => {
                client.send_request(number, fx);
            }
            (Counter::Client(client), Input::Message { body, .. }) => {
                if let Message::Answer { number, reply } = body {
                    client.on_response(number, reply, fx);
                }
            }
            // Clients have no disk writes and servers receive no calls. A refused connection is
            // handled by the retry timer.
            (Counter::Damaged, _)
            | (Counter::Client(_), Input::WriteFailed { .. } | Input::Timer(Timer::PassAgain))
            | (Counter::Server(_), Input::Call { .. })
            | (_, Input::Refused { .. }) => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Counter::Damaged => disk::DAMAGED_STATUS,
            Counter::Server(server) => NodeStatus { rank: server.position_name(), epoch: 0 },
            Counter::Client(_) => NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Counter::Server(server) => server.view(view),
            Counter::Client(client) => view.field("waiting", client.waiting()),
            Counter::Damaged => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Counter>) -> Option<String> {
        disk::missing_server(reach, Role::Server)
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
