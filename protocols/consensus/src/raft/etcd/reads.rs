//! Reads (`LinearizableReadLoop`).
//!
//! Any member serves a linearizable read: it asks the leader for a read index, and waits until it
//! has applied that entry. One request covers a batch of reads, and later reads form the next batch.
//! A serializable read skips all this.

use rehearsal_protocols_common::kv::{KeyValue, Operation};
use rehearsal_protocols_common::session::Request;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use super::member::Member;
use super::message::Error;
use super::{Fx, Message, RaftMessage, Timer, request_timeout, settings};
use crate::raft::{Server, config, probes};

/// `readIndexRetryTime`.
const RETRY: Span = Span::millis(500);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Idle,
    Requested {
        at: LocalTime,
    },
    Applying {
        index: u64,
    },
}

/// A ReadIndex request at the leader.
#[derive(Debug)]
struct IndexRequest {
    member: NodeId,
    id: u64,
    /// The round that must be confirmed, and the commit index when it started.
    round: Option<(u64, u64)>,
}

#[derive(Debug, Default)]
pub(super) struct Reads {
    phase: Phase,
    /// Identifies the current batch, also across restarts.
    id: u64,
    batch: Vec<Request<KeyValue>>,
    next_batch: Vec<Request<KeyValue>>,
    /// The leader and the term after the previous step.
    leadership: (Option<NodeId>, u64),
    requests: Vec<IndexRequest>,
}

impl Reads {
    pub(super) fn new(fx: &Fx<'_>) -> Reads {
        Reads { id: fx.incarnation() * 1_000_000_000, ..Reads::default() }
    }

    pub(super) fn on_index(&mut self, id: u64, index: u64, fx: &mut Fx<'_>) {
        if id == self.id && matches!(self.phase, Phase::Requested { .. }) {
            self.phase = Phase::Applying { index };
            fx.disarm(Timer::ReadIndexRetry);
        }
    }

    fn fail_batch(&mut self, error: Error, fx: &mut Fx<'_>) {
        self.phase = Phase::Idle;
        for Request { session, serial, .. } in self.batch.drain(..) {
            fx.send(session.client, Message::Error { session, serial, error });
        }
    }

    pub(super) fn cancel(&mut self, client: NodeId) {
        for batch in [&mut self.batch, &mut self.next_batch] {
            batch.retain(|request| request.session.client != client);
        }
    }

    pub(super) fn cancel_one(&mut self, request: &Request<KeyValue>) {
        for batch in [&mut self.batch, &mut self.next_batch] {
            if let Some(at) = batch.iter().position(|other| other == request) {
                batch.remove(at);
            }
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.batch.is_empty() && self.next_batch.is_empty()
    }
}

impl Member {
    /// Serves or queues a read. Returns `false` if the request must go through the log.
    pub(super) fn try_read(&mut self, request: &Request<KeyValue>, fx: &mut Fx<'_>) -> bool {
        if !matches!(request.operation, Operation::Get { .. }) {
            return false;
        }
        if settings(fx).serializable_reads == Some(true)
            || (self.is_leader() && self.with_server(fx, |_, fx| Server::skips_confirmation(fx)))
        {
            self.serve(request, fx);
        } else if fx.config().reads == config::Reads::Log {
            return false;
        } else {
            self.reads.next_batch.push(request.clone());
        }
        true
    }

    fn serve(&self, request: &Request<KeyValue>, fx: &mut Fx<'_>) {
        let Request { session, serial, .. } = *request;
        if let Some(reply) = self.server.replica().read(&request.operation) {
            fx.send(
                session.client,
                Message::Raft(RaftMessage::Response { session, serial, reply }),
            );
        }
    }

    pub(super) fn advance_reads(&mut self, fx: &mut Fx<'_>) {
        let leadership = (self.server.leader(), self.server.status().epoch);
        if std::mem::replace(&mut self.reads.leadership, leadership) != leadership {
            self.reads.requests.clear();
            if leadership.0.is_some() && matches!(self.reads.phase, Phase::Requested { .. }) {
                self.reads.fail_batch(Error::LeaderChanged, fx);
            }
        }
        if matches!(self.reads.phase, Phase::Applying { index } if index <= self.server.commit_index())
        {
            self.reads.phase = Phase::Idle;
            for request in std::mem::take(&mut self.reads.batch) {
                fx.count(probes::READ_BY_ROUND.name, 1);
                self.serve(&request, fx);
            }
        }
        if self.reads.phase == Phase::Idle && !self.reads.next_batch.is_empty() {
            self.reads.batch = std::mem::take(&mut self.reads.next_batch);
            self.reads.id += 1;
            self.reads.phase = Phase::Requested { at: fx.now() };
            self.retry_read_index(fx);
        }
    }

    /// Requests the current batch's read index, unless the batch has timed out.
    pub(super) fn retry_read_index(&mut self, fx: &mut Fx<'_>) {
        let Phase::Requested { at } = self.reads.phase else { return };
        let age = fx.now().since(at);
        if age >= request_timeout(fx) {
            fx.count("requests_timed_out", self.reads.batch.len() as u64);
            return self.reads.fail_batch(Error::TimedOut, fx);
        }
        self.on_read_index(self.me, self.reads.id, fx);
        fx.arm(Timer::ReadIndexRetry, RETRY.min(request_timeout(fx) - age));
    }

    pub(super) fn on_read_index(&mut self, member: NodeId, id: u64, fx: &mut Fx<'_>) {
        if self.is_leader() {
            let round = self.with_server(fx, |server, fx| server.round_to_join(fx));
            let round = round.map(|round| (round, self.server.commit_index()));
            self.reads.requests.push(IndexRequest { member, id, round });
        } else if let Some(leader) = self.server.leader() {
            fx.send(leader, Message::ReadIndex { member, id });
        }
    }

    /// The leader's part. It needs an entry of its own term to be committed, which `is_current` reports.
    pub(super) fn answer_read_indexes(&mut self, is_current: bool, fx: &mut Fx<'_>) {
        if is_current && self.reads.requests.iter().any(|request| request.round.is_none()) {
            self.with_server(fx, |server, fx| server.confirm_leadership(fx));
            for request in &mut self.reads.requests {
                request.round.get_or_insert((self.server.rounds().1, self.server.commit_index()));
            }
        }
        let (confirmed, _) = self.server.rounds();
        self.reads.requests.retain(|&IndexRequest { member, id, round }| {
            let Some((_, index)) = round.filter(|(round, _)| *round <= confirmed) else {
                return true;
            };
            fx.send(member, Message::ReadIndexReply { id, index });
            false
        });
    }
}
