//! Work queue: durable FIFO queues that deliver each element once.
//!
//! **Problem.** Producers enqueue work and consumers dequeue it. No element may be lost or
//! delivered twice, despite message loss and broker crashes.
//!
//! **Idea.** Each queue belongs to one broker, which logs every operation before replying and
//! replays the log on restart. Clients retry with the same request ID, so the broker can
//! deduplicate.
//!
//! ```text
//!   client1  put 7 --.                    (timeout) put 7 --.               .--> ok
//!   n1               '*-- logged --x crash, replay          '-- duplicate --'
//! ```
//!
//! **What breaks without it.** Without deduplication, an element is enqueued twice
//! ([`Bug::RetryServedTwice`]). Replying before the sync loses acknowledged operations
//! ([`Bug::AnswerBeforeSync`]). An unlogged dequeue causes redelivery ([`Bug::TakeNotLogged`]).
//! Recovery must preserve queue order ([`Bug::RestoredBackwards`]).
//!
//! Not modelled: visibility timeouts, dead-letter queues, replication.

mod bugs;
mod invariants;

use std::collections::VecDeque;

use rehearsal_sim::check::model::{Keyed, QueueOp, QueueReply};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, explorable,
};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::{View, join};
use rehearsal_sim::vocabulary::Vocabulary;
use rehearsal_sim::{kinds, mutant};

pub use bugs::Bug;
pub use rehearsal_sim::authoring::QueueService;

use rehearsal_protocols_common::disk;
use rehearsal_protocols_common::retry::RetryConfig;
use rehearsal_protocols_common::retrying_client::{
    ClientRequestId, DedupStatus, RetryingClient, RetryingProtocol, Sessions,
};
use rehearsal_protocols_common::roles::{Role, home};

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum WorkQueue {
    /// A server that owns a shard of the queues.
    Broker(Broker),
    /// A client that enqueues and dequeues elements.
    Client(RetryingClient<Keyed<QueueOp>>),
    /// A broker that found its disk corrupted at startup and ignores all input.
    Damaged,
}
const _: () = explorable::<WorkQueue>();

/// The state of a broker, which it rebuilds from its log after a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub struct Broker {
    /// The queues by key, each with its oldest element at the front.
    queues: SortedMap<u64, VecDeque<u64>>,
    sessions: Sessions<QueueReply>,
}

/// A record in a broker's log: an executed operation and the request that it came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub struct Record {
    client: NodeId,
    ticket: ClientRequestId,
    operation: Keyed<QueueOp>,
}

/// Messages between clients and brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Message {
    Request { ticket: ClientRequestId, operation: Keyed<QueueOp> },
    Answer { number: u64, reply: QueueReply },
}
kinds!(Message { Request, Answer });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        match *self {
            Message::Request { ticket, operation: Keyed { key, operation } } => {
                ticket.digest(digest);
                digest.word(key);
                digest.word(match operation {
                    QueueOp::Put(value) => value,
                    QueueOp::Take => 0,
                });
            }
            Message::Answer { number, reply } => {
                digest.word(number);
                <QueueService as rehearsal_sim::service::Service>::digest(&reply, digest);
            }
        }
    }
}

/// A client's timer: retries the request with this number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Timer {
    Again(u64),
}
kinds!(Timer { Again });

/// Events for the invariant check and traces. A broker emits `Kept` once an enqueue is durable,
/// `HandedOut` once a dequeue is durable, and `Restored` after replaying its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    Kept { value: u64 },
    HandedOut { value: u64, to: NodeId },
    Restored { elements: u64 },
}
kinds!(Event { Kept, HandedOut, Restored });

type Fx<'a> = Effects<'a, WorkQueue>;

impl RetryingProtocol for WorkQueue {
    /// Queues are sharded across the brokers by key.
    fn server(operation: &Keyed<QueueOp>, fx: &mut Fx<'_>) -> NodeId {
        home(Role::Server, operation.key, fx)
    }
    fn request(ticket: ClientRequestId, operation: &Keyed<QueueOp>) -> Message {
        Message::Request { ticket, operation: *operation }
    }
    fn again(number: u64) -> Timer {
        Timer::Again(number)
    }
    fn timeout(config: &RetryConfig) -> Span {
        config.timeout
    }
}

impl Protocol for WorkQueue {
    const NAME: &'static str = "work-queue";
    const VOCABULARY: Vocabulary = Vocabulary { timers: &[("Again", "Retry")], ..Vocabulary::NONE };
    const SUMMARY: &'static str = "durable work queues that deliver each element once";
    const INVARIANTS: &'static [Invariant<Event>] = &[invariants::handed_out_once::INVARIANT];
    const METRICS: &'static [&'static str] = &["elements", "handed_out"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] =
        &[("elements", "enqueued"), ("handed_out", "dequeued")];
    const PROBES: &'static [Probe] = &[
        Probe {
            name: "retry_known",
            sentence: "a broker received a duplicate of a completed request",
        },
        Probe {
            name: "late_request",
            sentence: "a request arrived after its client had acknowledged the response",
        },
        Probe { name: "restored_elements", sentence: "a broker restarted with non-empty queues" },
    ];
    const RANKS: &'static [&'static str] = &[disk::DAMAGED];
    type Bug = Bug;
    type Config = RetryConfig;
    type Role = Role;
    type Service = QueueService;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default().on(Feature::Disk, &[Role::Server]).with(Feature::Keys))
    }

    fn boot(boot: Boot<'_, WorkQueue>, fx: &mut Fx<'_>) -> WorkQueue {
        if boot.role == Role::Client {
            return WorkQueue::Client(RetryingClient::boot(fx));
        }
        let Some(records) = disk::restore(boot.disk, fx) else { return WorkQueue::Damaged };
        WorkQueue::Broker(Broker::restore(&records, fx))
    }

    fn step(&mut self, input: Input<WorkQueue>, fx: &mut Fx<'_>) {
        match (self, input) {
            (WorkQueue::Broker(broker), Input::Message { from, body }) => {
                if let Message::Request { ticket, operation } = body {
                    broker.on_request(Record { client: from, ticket, operation }, fx);
                }
            }
            (WorkQueue::Broker(_), Input::WriteFailed { .. }) => {
                fx.exit("the disk refused a write");
            }
            (WorkQueue::Client(client), Input::Call { id, operation }) => {
                client.call(id, operation, fx);
            }
            (WorkQueue::Client(client), Input::Timer(Timer::Again(number))) => {
                client.send_request(number, fx);
            }
            (WorkQueue::Client(client), Input::Message { body, .. }) => {
                if let Message::Answer { number, reply } = body {
                    client.on_response(number, reply, fx);
                }
            }
            // Clients have no disk writes, and brokers have no timers and receive no calls. A
            // refused connection is handled by the retry timer.
            (WorkQueue::Damaged, _)
            | (WorkQueue::Client(_), Input::WriteFailed { .. })
            | (WorkQueue::Broker(_), Input::Timer(_) | Input::Call { .. })
            | (_, Input::Refused { .. }) => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            WorkQueue::Damaged => disk::DAMAGED_STATUS,
            _ => NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            WorkQueue::Broker(broker) => {
                view.field_with("queues", |out| {
                    join(out, "; ", &broker.queues, |out, (key, queue)| {
                        write!(out, "{key}: [")?;
                        join(out, ", ", queue, |out, item| write!(out, "{item}"))?;
                        out.write_str("]")
                    })
                });
            }
            WorkQueue::Client(client) => view.field("waiting", client.waiting()),
            WorkQueue::Damaged => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, WorkQueue>) -> Option<String> {
        disk::missing_server(reach, Role::Server)
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

impl Broker {
    /// Rebuilds the queues and the session table by replaying the log.
    fn restore(records: &[&Record], fx: &mut Fx<'_>) -> Broker {
        let mut broker = Broker::default();
        for record in records {
            let reply = broker.apply(record.operation);
            broker.sessions.record(record.client, record.ticket, reply);
        }
        for queue in broker.queues.values_mut() {
            mutant!(fx, Bug::RestoredBackwards, (), queue.make_contiguous().reverse());
        }
        let elements: usize = broker.queues.values().map(VecDeque::len).sum();
        fx.count("restored_elements", u64::from(elements > 0));
        fx.emit(Event::Restored { elements: elements as u64 });
        broker
    }

    fn apply(&mut self, Keyed { key, operation }: Keyed<QueueOp>) -> QueueReply {
        let queue = self.queues.entry(key).or_default();
        match operation {
            QueueOp::Put(value) => {
                queue.push_back(value);
                QueueReply::Done
            }
            QueueOp::Take => QueueReply::Took(queue.pop_front()),
        }
    }

    fn on_request(&mut self, record: Record, fx: &mut Fx<'_>) {
        let Record { client, ticket, .. } = record;
        let known = self.sessions.lookup(client, ticket);
        let reply = match mutant!(fx, Bug::RetryServedTwice, known, DedupStatus::New) {
            DedupStatus::New => self.execute(record, fx),
            DedupStatus::Done(reply) => {
                fx.count("retry_known", 1);
                reply
            }
            DedupStatus::Over => {
                fx.count("late_request", 1);
                return;
            }
        };
        let answer = Message::Answer { number: ticket.number, reply };
        mutant!(fx, Bug::AnswerBeforeSync, fx.send_synced(client, answer), fx.send(client, answer));
    }

    /// Executes and logs a request that is not a duplicate.
    fn execute(&mut self, record: Record, fx: &mut Fx<'_>) -> QueueReply {
        let reply = self.apply(record.operation);
        let is_take = record.operation.operation == QueueOp::Take;
        if mutant!(fx, Bug::TakeNotLogged, true, !is_take) {
            fx.append(record);
        }
        match (record.operation.operation, reply) {
            (QueueOp::Put(value), _) => {
                fx.count("elements", 1);
                fx.emit_synced(Event::Kept { value });
            }
            (QueueOp::Take, QueueReply::Took(Some(value))) => {
                fx.count("handed_out", 1);
                fx.emit_synced(Event::HandedOut { value, to: record.client });
            }
            (QueueOp::Take, _) => {}
        }
        self.sessions.record(record.client, record.ticket, reply);
        reply
    }
}
