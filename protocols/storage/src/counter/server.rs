//! A server in the replication chain.
//!
//! A server forwards an entry only after syncing it, so each log is a prefix of its predecessor's
//! log, even after crashes (the paper's Update Propagation Invariant). Acknowledgments also wait
//! for the sync. Unacknowledged entries are retransmitted.

use rehearsal_protocols_common::retrying_client::{ClientRequestId, DedupStatus, Sessions};
use rehearsal_protocols_common::roles::Role;
use rehearsal_sim::check::model::{CounterOp, CounterReply, Keyed};
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::service::Sequential as _;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::{Bug, CounterModel, Event, Fx, Message, Timer};

/// Maximum number of entries retransmitted per timeout.
const MAX_RETRANSMIT: u64 = 32;

/// A log entry: an update and the client request that it came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Entry {
    pub(super) client: NodeId,
    pub(super) ticket: ClientRequestId,
    pub(super) operation: Keyed<CounterOp>,
}

/// The state of one server in the chain.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Server {
    predecessor: Option<NodeId>,
    successor: Option<NodeId>,
    /// All updates in order, including those that are not yet synced.
    log: Vec<Entry>,
    /// Number of entries that the successor has acknowledged as durable.
    acknowledged: u64,
    counters: SortedMap<u64, i64>,
    sessions: Sessions<CounterReply>,
}

impl Server {
    pub(super) fn boot(records: &[&Entry], fx: &mut Fx<'_>) -> Server {
        let me = fx.me();
        let mut server = Server {
            predecessor: fx.all(Role::Server).filter(|other| *other < me).last(),
            successor: fx.all(Role::Server).find(|other| *other > me),
            log: Vec::new(),
            acknowledged: 0,
            counters: SortedMap::new(),
            sessions: Sessions::default(),
        };
        for entry in records {
            server.apply(**entry);
        }
        // The successor's progress is not persisted. Retransmit from the start of the log: the
        // first acknowledgment reports how much the successor has.
        if server.successor.is_some() && !server.log.is_empty() {
            fx.arm(Timer::PassAgain, fx.config().timeout);
        }
        server
    }

    pub(super) fn position_name(&self) -> &'static str {
        match (self.predecessor, self.successor) {
            (None, _) => "head",
            (Some(_), Some(_)) => "middle",
            (Some(_), None) => "tail",
        }
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Request { ticket, operation } => {
                let entry = Entry { client: from, ticket, operation };
                if CounterModel::is_read(&operation.operation) {
                    self.on_read(entry, fx);
                } else if self.predecessor.is_none() {
                    self.on_update(entry, fx);
                }
            }
            Message::Pass { index, entry } => {
                if index == self.next_index() {
                    self.append(entry, fx);
                } else if index > self.next_index() {
                    fx.count("gap", 1);
                }
                fx.send_synced(from, Message::Have { next: self.next_index() });
            }
            Message::Have { next } => {
                self.acknowledged = self.acknowledged.max(next.min(self.next_index()));
                if self.acknowledged == self.next_index() {
                    fx.disarm(Timer::PassAgain);
                }
            }
            Message::Remind { client, ticket } => {
                if let DedupStatus::Done(reply) = self.sessions.lookup(client, ticket) {
                    fx.count("reminded", 1);
                    fx.send_synced(client, Message::Answer { number: ticket.number, reply });
                }
            }
            Message::Answer { .. } => {} // only clients handle this
        }
    }

    /// Serves a read. The response waits for the disk sync, so it never exposes an update that a
    /// crash could still undo.
    fn on_read(&mut self, entry: Entry, fx: &mut Fx<'_>) {
        let value = self.counters.get(&entry.operation.key).copied().unwrap_or_default();
        let (_, reply) = CounterModel::apply(&value, &entry.operation.operation);
        fx.send_synced(entry.client, Message::Answer { number: entry.ticket.number, reply });
    }

    /// Appends a new update at the head, which fixes its position in the order. For a duplicate,
    /// asks the tail to resend the response, because only the tail knows that the update is
    /// committed.
    fn on_update(&mut self, entry: Entry, fx: &mut Fx<'_>) {
        let known = self.sessions.lookup(entry.client, entry.ticket);
        match mutant!(fx, Bug::RetryCountedTwice, known, DedupStatus::New) {
            DedupStatus::New => self.append(entry, fx),
            DedupStatus::Done(_) => {
                fx.count("retry_known", 1);
                let tail = fx.all(Role::Server).last().unwrap_or(fx.me());
                let (client, ticket) = (entry.client, entry.ticket);
                fx.send(tail, Message::Remind { client, ticket });
            }
            DedupStatus::Over => {}
        }
    }

    fn append(&mut self, entry: Entry, fx: &mut Fx<'_>) {
        let index = self.next_index();
        let Entry { client, ticket, .. } = entry;
        self.apply(entry);
        fx.append(entry);
        fx.emit_synced(Event::Appended { index, client, number: ticket.number });
        if self.predecessor.is_none() {
            fx.count("entries", 1);
        }
        let responds = mutant!(
            fx,
            Bug::HeadAnswers,
            self.successor.is_none(),
            self.successor.is_none() || self.predecessor.is_none()
        );
        if responds && let DedupStatus::Done(reply) = self.sessions.lookup(client, ticket) {
            fx.send_synced(client, Message::Answer { number: ticket.number, reply });
        }
        let Some(successor) = self.successor else {
            fx.emit_synced(Event::Counted { client, number: ticket.number, index });
            return;
        };
        let pass = Message::Pass { index, entry };
        mutant!(
            fx,
            Bug::PassedOnBeforeSync,
            fx.send_synced(successor, pass),
            fx.send(successor, pass)
        );
        // If an older entry is unacknowledged, the timer is already running.
        if self.acknowledged == index {
            fx.arm(Timer::PassAgain, fx.config().timeout);
        }
    }

    fn apply(&mut self, entry: Entry) {
        let counter = self.counters.entry(entry.operation.key).or_default();
        let (value, reply) = CounterModel::apply(counter, &entry.operation.operation);
        *counter = value;
        self.sessions.record(entry.client, entry.ticket, reply);
        self.log.push(entry);
    }

    /// Retransmits a batch of the entries that the successor has not acknowledged.
    pub(super) fn retransmit(&mut self, fx: &mut Fx<'_>) {
        let Some(successor) = self.successor else { return };
        let end = self.next_index().min(self.acknowledged + MAX_RETRANSMIT);
        for index in self.acknowledged..end {
            let entry = self.log[usize::try_from(index).expect("a log index fits in usize")];
            fx.count("passed_again", 1);
            fx.send_synced(successor, Message::Pass { index, entry });
        }
        if self.acknowledged < self.next_index() {
            fx.arm(Timer::PassAgain, fx.config().timeout);
        }
    }

    fn next_index(&self) -> u64 {
        self.log.len() as u64
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("rank", self.position_name());
        view.field("entries", self.log.len());
        view.field("passed", self.acknowledged);
        view.map("counters", self.counters.iter());
    }
}
