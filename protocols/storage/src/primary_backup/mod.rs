//! Primary-backup replication with timeout-based failover and no fencing.
//!
//! **Problem.** Replicate a state machine on two servers, where Raft needs three.
//!
//! **Idea.** The primary applies each request and replies once the backup has it. The backup takes
//! over if the primary times out. The primary continues alone if the backup times out; otherwise
//! the pair would be less available than one server.
//!
//! ```text
//!  n1 primary --*-- beat --*-- beat --x             goes on alone:  put 7 --> ok
//!  n2 backup  ..*..........*......... (cut off) ... takes over:     put 9 --> ok
//! ```
//!
//! **What is wrong.** Two servers cannot distinguish a crash from a partition. A partition causes
//! split brain: both act as primary and acknowledge writes. When it heals, one must discard
//! acknowledged writes. Safe failover needs a majority of at least three servers, and an epoch on
//! every write to fence the old primary. Raft's terms serve this purpose.
//!
//! There are no planted bugs, because the flaw is in the design.

mod config;
mod server;

use std::fmt;

use rehearsal_sim::bug::NoBugs;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Protocol, RoleInfo, explorable,
};
use rehearsal_sim::service::Service as _;
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::{Span, SpanRange};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

pub use config::Config;
#[doc(hidden)]
pub use server::Server;

use rehearsal_protocols_common::disk;
use rehearsal_protocols_common::events::consensus::{Event, Voter};
use rehearsal_protocols_common::kv::{KeyValue, KeyValueService, Operation, Reply};
use rehearsal_protocols_common::leader_client::{LeaderBased, LeaderClient};
use rehearsal_protocols_common::session::{Request, Session};
use rehearsal_protocols_consensus::invariants::state_machine_safety;

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum PrimaryBackup {
    /// A primary or a backup.
    Server(Box<Server>),
    /// A client of the key-value store.
    Client(LeaderClient<KeyValue>),
    /// A server that found its disk corrupted at startup and ignores all input.
    Damaged,
}
const _: () = explorable::<PrimaryBackup>();

type Fx<'a> = Effects<'a, PrimaryBackup>;

/// The role that a node is configured with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A primary or a backup.
    Server,
    /// A client of the key-value store.
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 2)),
        (Role::Client, RoleInfo::new("client", "clients", 3).called()),
    ];
}

/// Messages between nodes.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Message {
    /// A heartbeat from the primary.
    Beat {
        /// The sender's view number: the number of failovers that it knows of.
        view: u64,
    },
    /// Replicates a request from the primary to a backup.
    Copy {
        /// The request's log index, starting at 1.
        index: u64,
        /// The client request to append.
        request: Request<KeyValue>,
    },
    /// A backup acknowledges that its log is durable up to `index`.
    Have {
        /// The backup's last log index.
        index: u64,
    },
    /// A client request.
    Request(Request<KeyValue>),
    /// The response to a request that was applied.
    Response {
        /// The client session of the request.
        session: Session,
        /// The request's serial number within the session.
        serial: u64,
        /// The result of the operation.
        reply: Reply,
    },
    /// Rejects a request because the sender is not the primary.
    Redirect {
        /// The client session of the request.
        session: Session,
        /// The request's serial number within the session.
        serial: u64,
        /// The server that the sender believes to be the primary.
        primary: NodeId,
    },
}
kinds!(Message { Beat, Copy, Have, Request, Response, Redirect });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        match self {
            Message::Beat { view } => digest.word(*view),
            Message::Copy { index, request } => {
                digest.word(*index);
                digest.word(request.digest());
            }
            Message::Have { index } => digest.word(*index),
            Message::Request(request) => digest.word(request.digest()),
            Message::Response { serial, reply, .. } => {
                digest.word(*serial);
                KeyValueService::digest(reply, digest);
            }
            Message::Redirect { serial, primary, .. } => {
                digest.word(*serial);
                digest.word(primary.0.into());
            }
        }
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Beat { view } => write!(f, "Beat view={view}"),
            Message::Copy { index, request } => write!(f, "Copy {index} {request:?}"),
            Message::Have { index } => write!(f, "Have up to {index}"),
            Message::Request(Request { session, serial, operation }) => {
                write!(f, "Request {session:?}#{serial} {operation:?}")
            }
            Message::Response { session, serial, reply } => {
                write!(f, "Response {session:?}#{serial} {reply:?}")
            }
            Message::Redirect { session, serial, primary } => {
                write!(f, "Redirect {session:?}#{serial} to {}", Voter(*primary))
            }
        }
    }
}

/// Identifies one of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The primary's heartbeat interval.
    Beat,
    /// A backup's failover timeout, which each heartbeat resets.
    Failover,
    /// Retries the client request in this session slot.
    Retry(u32),
}
kinds!(Timer { Beat, Failover, Retry });

impl LeaderBased<KeyValue> for PrimaryBackup {
    const SERVER: Role = Role::Server;
    fn request(session: Session, serial: u64, operation: Operation) -> Message {
        Message::Request(Request { session, serial, operation })
    }
    fn retry(slot: u32) -> Timer {
        Timer::Retry(slot)
    }
    fn patience(config: &Config) -> (Span, SpanRange) {
        (config.request_timeout, SpanRange { lo: Span::millis(10), hi: Span::millis(50) })
    }
}

impl Protocol for PrimaryBackup {
    const NAME: &'static str = "primary-backup";
    const VOCABULARY: Vocabulary = Vocabulary {
        messages: &[("Beat", "Heartbeat"), ("Copy", "Replicate"), ("Have", "Ack")],
        timers: &[("Beat", "Heartbeat")],
        notation: &[rehearsal_protocols_common::session::Session::NOTATION],
        ..Vocabulary::NONE
    };
    const SUMMARY: &'static str =
        "primary-backup replication with timeout-based failover and no fencing";
    const INVARIANTS: &'static [Invariant<Event>] = &[state_machine_safety::INVARIANT];
    const RANKS: &'static [&'static str] = &["backup", "leader", disk::DAMAGED];
    const METRICS: &'static [&'static str] =
        &["alone", "redirects", "refusals", "retries", "takeovers"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] =
        &[("takeovers", "failovers"), ("retries", "retries")];
    type Bug = NoBugs;
    type Config = Config;
    type Role = Role;
    type Service = KeyValueService;
    type Message = Message;
    type Timer = Timer;
    type Record = Request<KeyValue>;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Server])
                .with(Feature::Keys)
                .leader(&["leader"]),
        )
    }

    fn boot(boot: Boot<'_, PrimaryBackup>, fx: &mut Fx<'_>) -> PrimaryBackup {
        if boot.role == Role::Client {
            return PrimaryBackup::Client(LeaderClient::boot(fx));
        }
        match disk::restore(boot.disk, fx) {
            Some(records) => PrimaryBackup::Server(Box::new(Server::boot(&records, fx))),
            None => {
                fx.emit(Event::FoundDamage { records: disk::damage(boot.disk) });
                PrimaryBackup::Damaged
            }
        }
    }

    fn step(&mut self, input: Input<PrimaryBackup>, fx: &mut Fx<'_>) {
        match (self, input) {
            (PrimaryBackup::Server(server), Input::Message { from, body }) => {
                server.on_message(from, body, fx);
            }
            (PrimaryBackup::Server(server), Input::Timer(Timer::Beat)) => {
                server.send_heartbeats(fx);
            }
            (PrimaryBackup::Server(server), Input::Timer(Timer::Failover)) => server.take_over(fx),
            (PrimaryBackup::Server(_), Input::WriteFailed { .. }) => {
                fx.exit("the disk refused a write");
            }
            (PrimaryBackup::Client(client), Input::Call { id, operation }) => {
                client.on_call(id, operation, fx);
            }
            (PrimaryBackup::Client(client), Input::Timer(Timer::Retry(slot))) => {
                client.on_retry(slot, fx);
            }
            (PrimaryBackup::Client(client), Input::Message { from, body }) => match body {
                Message::Response { session, serial, reply } => {
                    client.on_response(from, (session, serial), reply, fx);
                }
                Message::Redirect { session, serial, primary } => {
                    client.on_redirect(from, (session, serial), Some(primary), fx);
                }
                _ => {}
            },
            (PrimaryBackup::Client(client), Input::Refused { to, .. }) => client.on_refusal(to, fx),
            (PrimaryBackup::Damaged, _)
            | (PrimaryBackup::Client(_), Input::WriteFailed { .. } | Input::Timer(_))
            | (
                PrimaryBackup::Server(_),
                Input::Call { .. } | Input::Timer(_) | Input::Refused { .. },
            ) => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            PrimaryBackup::Damaged => disk::DAMAGED_STATUS,
            PrimaryBackup::Server(server) => server.standing(),
            PrimaryBackup::Client(_) => NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            PrimaryBackup::Server(server) => server.view(view),
            PrimaryBackup::Client(client) => client.view(view),
            PrimaryBackup::Damaged => {}
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(rehearsal_protocols_common::leader_client::METRICS);
        metrics.add(include_str!("metrics.txt"));
    }
}
