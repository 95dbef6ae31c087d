//! Naive broadcast: replication by majority acknowledgement, which is often mistaken for consensus.
//!
//! **Problem.** Replicate a state machine, as Raft does.
//!
//! **Idea.** The server that receives a request broadcasts the operation. Once a majority has
//! acknowledged it, the server broadcasts Apply.
//!
//! ```text
//!  client1 -- put 7 --> n1 -- Propose --*-- Ack --.-- Apply 7 --*---------------*
//!  n2                      .............*-- Ack --'             * 7 ........... * 9
//!  n3                      .............*-- Ack --.             * 9 ........... * 7   another order
//!  client2 -- put 9 --> n3 -- Propose --*-- Ack --'-- Apply 9 --*---------------*
//! ```
//!
//! **What is wrong.** There are no slots, ballots or leader, so nothing orders the operations.
//! Servers apply concurrent operations in different orders even without faults. A lost Apply is
//! never detected or repaired.
//!
//! The design itself is incorrect, so there are no planted bugs.

mod config;
mod server;

use std::fmt;

use rehearsal_sim::bug::NoBugs;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, Boot, Input, NodeId, Protocol, Reachability, explorable};
use rehearsal_sim::service::Service as _;
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

pub use config::Config;
pub use server::{Command, Server};

use crate::invariants::state_machine_safety;
use rehearsal_protocols_common::disk;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::kv::{KeyValue, KeyValueService, Operation, Reply};
use rehearsal_protocols_common::quorum;
use rehearsal_protocols_common::retrying_client::{
    ClientRequestId, RetryingClient, RetryingProtocol,
};
use rehearsal_protocols_common::roles::Role;
use rehearsal_protocols_common::state_machine::Machine as _;

/// A node of a naive broadcast cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum NaiveBroadcast {
    /// A server, which broadcasts operations and applies them to its replica.
    Server(Box<Server>),
    /// A client, which sends each request to a random server and retries on timeout.
    Client(RetryingClient<Operation>),
    /// A server that found a corrupt record on its disk and has stopped participating.
    Damaged,
}
const _: () = explorable::<NaiveBroadcast>();

type Fx<'a> = Effects<'a, NaiveBroadcast>;

/// A naive broadcast message.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Message {
    /// A client request, or a retry of one.
    Request {
        /// The request's ID, used for deduplication.
        ticket: ClientRequestId,
        /// The operation to apply.
        operation: Operation,
    },
    /// Announces an operation to all servers.
    Propose(Command),
    /// Acknowledges a `Propose`.
    Ack {
        /// The client that submitted the operation.
        client: NodeId,
        /// The client's request number.
        number: u64,
    },
    /// Instructs all servers to apply an operation that a majority has acknowledged.
    Apply(Command),
    /// The response to a client request.
    Answer {
        /// The client's request number.
        number: u64,
        /// The result of the operation.
        reply: Reply,
    },
}
kinds!(Message { Request, Propose, Ack, Apply, Answer });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        match self {
            Message::Request { ticket, operation } => {
                ticket.digest(digest);
                digest.word(KeyValue::digest(operation));
            }
            Message::Propose(command) | Message::Apply(command) => digest.word(command.digest()),
            Message::Ack { client, number } => {
                digest.word(client.0.into());
                digest.word(*number);
            }
            Message::Answer { number, reply } => {
                digest.word(*number);
                KeyValueService::digest(reply, digest);
            }
        }
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Request { ticket, operation } => {
                write!(f, "Request {} {operation:?}", ticket.number)
            }
            Message::Propose(command) => write!(f, "Propose {command:?}"),
            Message::Ack { client, number } => write!(f, "Ack {client:?}.{number}"),
            Message::Apply(command) => write!(f, "Apply {command:?}"),
            Message::Answer { number, reply } => write!(f, "Answer {number} {reply:?}"),
        }
    }
}

/// A client's timer. `Again` retries the request with the given number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Timer {
    Again(u64),
}
kinds!(Timer { Again });

impl RetryingProtocol for NaiveBroadcast {
    /// Picks a random server, because there is no leader.
    fn server(_: &Operation, fx: &mut Fx<'_>) -> NodeId {
        let servers: Vec<NodeId> = fx.all(Role::Server).collect();
        let position = usize::try_from(fx.pick(servers.len() as u64)).unwrap_or_default();
        servers[position]
    }
    fn request(ticket: ClientRequestId, operation: &Operation) -> Message {
        Message::Request { ticket, operation: *operation }
    }
    fn again(number: u64) -> Timer {
        Timer::Again(number)
    }
    fn timeout(config: &Config) -> Span {
        config.timeout
    }
}

impl Protocol for NaiveBroadcast {
    const NAME: &'static str = "naive-broadcast";
    const VOCABULARY: Vocabulary = Vocabulary { timers: &[("Again", "Retry")], ..Vocabulary::NONE };
    const SUMMARY: &'static str = "majority broadcast without ordering, which is not consensus";
    const INVARIANTS: &'static [Invariant<Event>] = &[state_machine_safety::INVARIANT];
    const RANKS: &'static [&'static str] = &[disk::DAMAGED];
    type Bug = NoBugs;
    type Config = Config;
    type Role = Role;
    type Service = KeyValueService;
    type Message = Message;
    type Timer = Timer;
    type Record = Command;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default().on(Feature::Disk, &[Role::Server]).with(Feature::Keys))
    }

    fn boot(boot: Boot<'_, NaiveBroadcast>, fx: &mut Fx<'_>) -> NaiveBroadcast {
        if boot.role == Role::Client {
            return NaiveBroadcast::Client(RetryingClient::boot(fx));
        }
        match disk::restore(boot.disk, fx) {
            Some(records) => NaiveBroadcast::Server(Box::new(Server::boot(&records, fx))),
            None => {
                fx.emit(Event::FoundDamage { records: disk::damage(boot.disk) });
                NaiveBroadcast::Damaged
            }
        }
    }

    fn step(&mut self, input: Input<NaiveBroadcast>, fx: &mut Fx<'_>) {
        match (self, input) {
            (NaiveBroadcast::Server(server), Input::Message { from, body }) => {
                server.on_message(from, &body, fx);
            }
            (NaiveBroadcast::Server(_), Input::WriteFailed { .. }) => {
                fx.exit("the disk refused a write");
            }
            (NaiveBroadcast::Client(clerk), Input::Call { id, operation }) => {
                clerk.call(id, operation, fx);
            }
            (NaiveBroadcast::Client(clerk), Input::Timer(Timer::Again(number))) => {
                clerk.send_request(number, fx);
            }
            (NaiveBroadcast::Client(clerk), Input::Message { body, .. }) => {
                if let Message::Answer { number, reply } = body {
                    clerk.on_response(number, reply, fx);
                }
            }
            (NaiveBroadcast::Damaged, _)
            | (NaiveBroadcast::Client(_), Input::WriteFailed { .. })
            | (NaiveBroadcast::Server(_), Input::Call { .. } | Input::Timer(_))
            | (_, Input::Refused { .. }) => {}
        }
    }

    fn standing(&self) -> protocol::NodeStatus {
        match self {
            NaiveBroadcast::Damaged => disk::DAMAGED_STATUS,
            _ => protocol::NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            NaiveBroadcast::Server(server) => server.view(view),
            NaiveBroadcast::Client(clerk) => view.field("waiting", clerk.waiting()),
            NaiveBroadcast::Damaged => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, NaiveBroadcast>) -> Option<String> {
        let majority = quorum::nodes(reach, Role::Server).count() / 2 + 1;
        quorum::missing(reach, (Role::Server, disk::DAMAGED), Role::Server, majority)
    }
}
