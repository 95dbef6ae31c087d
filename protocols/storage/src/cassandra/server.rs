//! A server's state and its dispatch of inputs. Every server is a coordinator, and one that owns
//! tokens is also a replica.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;
use rehearsal_sim::view::View;

use super::coordinator::Request;
use super::hints::Hints;
use super::membership::Membership;
use super::ring::TokenRing;
use super::row::Row;
use super::service::Key;
use super::storage::{Record, Storage};
use super::{Bug, Cassandra, Fx, Message, Role, Timer};

/// IDs start with the server's generation, so they keep increasing across restarts.
const SEQUENCE_BITS: u32 = 36;

#[derive(Debug)]
pub(crate) struct Server {
    /// The label of this server in plots.
    pub(super) name: Arc<str>,
    pub(super) membership: Membership,
    pub(super) storage: Storage,
    pub(super) hints: Hints,
    /// The requests that this server coordinates, by the ID of their current phase.
    pub(super) requests: SortedMap<u64, Box<Request>>,
    /// One bit per call, to discard duplicated queries.
    pub(super) seen_calls: Vec<u64>,
    pub(super) last_repair_peer: NodeId,
    last_id: u64,
    last_timestamp: u64,
}

impl Server {
    pub(super) fn new(records: &[&Record], fx: &mut Fx<'_>) -> Server {
        let config = fx.config();
        let servers = fx.all(Role::Server).last().map_or(1, |last| last.0 + 1);
        let mut server = Server {
            name: format!("n{}", fx.me().0 + 1).into(),
            membership: Membership::new(servers, fx),
            storage: Storage::new(TokenRing::new(servers, config)),
            hints: Hints::new(servers),
            requests: SortedMap::new(),
            seen_calls: Vec::new(),
            last_repair_peer: fx.me(),
            last_id: fx.incarnation() << SEQUENCE_BITS,
            last_timestamp: 0,
        };
        server.replay(records, fx);
        fx.arm(Timer::Gossip, Span::ZERO..config.gossip_interval);
        for (timer, delay) in [
            (Timer::Compaction, Some(config.compaction_interval)),
            (Timer::CommitLogSync, (!config.is_batch()).then_some(config.commitlog_sync_period)),
            (Timer::Repair, config.repair_interval),
            (Timer::Replace, config.replace_after),
        ] {
            if let Some(delay) = delay {
                fx.arm(timer, delay);
            }
        }
        server
    }

    pub(super) fn step(&mut self, input: Input<Cassandra>, fx: &mut Fx<'_>) {
        match input {
            Input::Message { from, body } => self.on_message(from, body, fx),
            Input::Timer(Timer::RequestTimeout(id)) => self.on_timeout(id, fx),
            Input::Timer(Timer::SpeculativeRetry(id)) => self.speculate(id, fx),
            Input::Timer(Timer::Gossip) => {
                self.membership.gossip(&self.name, fx);
                self.deliver_hints(fx);
            }
            Input::Timer(Timer::CommitLogSync) => self.storage.sync(fx),
            Input::Timer(Timer::Compaction) => self.compact(fx),
            Input::Timer(Timer::Repair) => self.start_repair(fx),
            Input::Timer(Timer::Replace) => self.membership.request_handover(fx),
            Input::WriteFailed { .. } => fx.exit("a commit log write failed"),
            _ => {}
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        let sender = self.membership.position(from);
        match message {
            Message::Gossip(message) => self.membership.on_gossip(from, message, fx),
            Message::Connect => fx.send(from, Message::Ready { generation: fx.incarnation() }),
            Message::Query { call, generation, operation } => {
                self.on_query(from, call, generation, operation, fx);
            }
            Message::WriteAck { id }
            | Message::ReadResponse { id, .. }
            | Message::Promise { id, .. }
            | Message::Accepted { id }
            | Message::Reject { id, .. } => self.on_response(sender, id, &message, fx),
            Message::HintsAck { id } => self.on_hints_ack(sender, id, fx),
            Message::Replace => self.hand_over(from, fx),
            Message::Handover(records) => self.take_over(&records, fx),
            _ if self.membership.is_replica => self.on_replica_message(from, message, fx),
            _ => {}
        }
    }

    fn on_replica_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        match message {
            Message::Write { id, replica, key, row } => {
                if replica == self.membership.position(fx.me()) {
                    self.apply(key, &row, fx);
                } else {
                    self.store_hint(replica, key, &row, fx);
                    fx.count("sloppy_writes", 1);
                }
                let ack = Message::WriteAck { id };
                mutant!(fx, Bug::BatchAckBeforeSync, respond(from, ack, fx), fx.send(from, ack));
            }
            Message::Read { id, replica, key } => {
                let row = if replica == self.membership.position(fx.me()) {
                    self.storage.partition(key, fx).row.clone()
                } else {
                    self.hints.read(replica, key)
                };
                respond(from, Message::ReadResponse { id, row }, fx);
            }
            Message::Prepare { id, key, ballot } => self.on_prepare(from, id, key, ballot, fx),
            Message::Propose { id, key, ballot, cell } => {
                self.on_propose(from, id, key, (ballot, cell), fx);
            }
            Message::Hints { id, rows } => {
                self.apply_missed(&rows, "hints", fx);
                respond(from, Message::HintsAck { id }, fx);
            }
            _ => self.on_repair_message(from, message, fx),
        }
    }

    /// Applies rows from hints or a repair, and returns how many of them this replica lacked.
    pub(super) fn apply_missed(
        &mut self,
        rows: &[(Key, Row)],
        source: &str,
        fx: &mut Fx<'_>,
    ) -> u64 {
        let count = rows.iter().filter(|(key, row)| self.apply(*key, row, fx)).count() as u64;
        plot_repairs(source, count, fx);
        count
    }

    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// A write timestamp in microseconds, which increases until the process restarts.
    pub(super) fn timestamp(&mut self, fx: &Fx<'_>) -> u64 {
        self.last_timestamp = (fx.wall().0 / 1000).max(self.last_timestamp + 1);
        self.last_timestamp
    }

    /// Advances the hybrid clock, if it is enabled, past a row's timestamps.
    pub(super) fn observe(&mut self, row: &Row, fx: &Fx<'_>) {
        if fx.config().hybrid_clock {
            let timestamps = row.cells().iter().map(|cell| cell.timestamp);
            self.last_timestamp = timestamps.fold(self.last_timestamp, u64::max);
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("requests", self.requests.len());
        view.field("hints", self.hints.len());
        self.membership.view(view);
        self.storage.view(view);
    }
}

/// Sends a replica's response, which waits for the disk only in batch mode.
fn respond(to: NodeId, message: Message, fx: &mut Fx<'_>) {
    if fx.config().is_batch() { fx.send_synced(to, message) } else { fx.send(to, message) }
}

pub(super) fn plot_repairs(source: &str, rows: u64, fx: &mut Fx<'_>) {
    fx.sum_of(&source.into(), "Repairs (rows)", rows);
}
