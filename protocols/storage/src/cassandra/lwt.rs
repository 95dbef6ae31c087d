//! Lightweight transactions: Paxos among a key's replicas, in four round trips.
//!
//! 1. Prepare: a quorum promises the ballot and reports what it accepted last.
//! 2. Read: the current cell is the newer of the stored one and the last accepted one.
//! 3. Propose: the update or, for a read or a failed condition, the current cell again. That
//!    completes an unfinished proposal that was seen, and overrides one that was not.
//! 4. Commit: a plain write of the chosen cell, unless the read found it stored.

use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::service::Sequential;
use rehearsal_sim::time::{LocalTime, Span};

use super::consistency::Level;
use super::coordinator::{Phase, Request};
use super::row::{Cell, Row};
use super::service::{Key, Reply, Tables};
use super::storage::Record;
use super::{Bug, Event, Fx, Message, Server, Timer};

#[derive(Debug)]
pub(super) struct Transaction {
    started: LocalTime,
    /// The current ballot or, during a backoff, the one that preempted it.
    pub(super) ballot: Ballot,
    /// The proposal with the highest ballot among the promises.
    accepted: Option<(Ballot, Cell)>,
    /// The cell that the proposal replaces.
    base: Cell,
    pub(super) proposal: Cell,
}

impl Transaction {
    pub(super) fn record(&mut self, response: &Message) {
        match *response {
            Message::Promise { accepted: Some(new), .. }
                if self.accepted.is_none_or(|(ballot, _)| ballot < new.0) =>
            {
                self.accepted = Some(new);
            }
            Message::Reject { promised, .. } => self.ballot = promised,
            _ => {}
        }
    }
}

impl Server {
    pub(super) fn prepare(&mut self, mut request: Box<Request>, fx: &mut Fx<'_>) {
        let transaction = request.transaction.get_or_insert_with(|| {
            let (started, base) = (fx.now(), Cell::default());
            Box::new(Transaction {
                started,
                ballot: Ballot::ZERO,
                accepted: None,
                base,
                proposal: base,
            })
        });
        if fx.now().since(transaction.started) >= fx.config().cas_contention_timeout {
            return request.fail("timeouts", fx);
        }
        let round = self.timestamp(fx).max(transaction.ballot.round + 1);
        (transaction.ballot, transaction.accepted) = (Ballot { round, node: fx.me() }, None);
        self.start_phase(request, Phase::Prepare, Level::Quorum, fx);
    }

    pub(super) fn back_off(&mut self, mut request: Box<Request>, fx: &mut Fx<'_>) {
        let (id, longest) = (self.next_id(), Span(fx.config().cas_contention_timeout.0 / 10));
        fx.count("cas_contentions", 1);
        fx.arm(Timer::RequestTimeout(id), Span::ZERO..longest);
        request.phase = Phase::Backoff;
        self.requests.insert(id, request);
    }

    /// Continues after a quorum has responded to a phase.
    pub(super) fn advance_transaction(&mut self, mut request: Box<Request>, fx: &mut Fx<'_>) {
        let Some(&Transaction { ballot, base, proposal, .. }) = request.transaction.as_deref()
        else {
            return;
        };
        match request.phase {
            Phase::Prepare => self.start_phase(request, Phase::Read, Level::Quorum, fx),
            Phase::Read => self.propose(request, fx),
            _ => {
                fx.note(Event::Chosen { key: request.operation.key, ballot, base, proposal });
                let is_stored = request.row.get(0).copied().unwrap_or_default() == proposal;
                if is_stored && request.reply != Reply::Applied {
                    return request.succeed(fx);
                }
                request.row = Row::One(proposal);
                self.start_phase(request, Phase::Write, fx.config().write_consistency, fx);
            }
        }
    }

    fn propose(&mut self, mut request: Box<Request>, fx: &mut Fx<'_>) {
        let Some(transaction) = &mut request.transaction else { return };
        let stored = request.row.get(0).copied().unwrap_or_default();
        let unfinished = transaction.accepted.filter(|(_, cell)| cell.supersedes(&stored));
        fx.count("unfinished_proposal", unfinished.is_some().into());
        let current = unfinished.map_or(stored, |(_, cell)| cell);
        if !request.may_take_effect {
            let (value, reply) = Tables::apply(&current.value, &request.operation);
            (request.reply, request.may_take_effect) = (reply, reply == Reply::Applied);
            let timestamp = transaction.ballot.round.max(current.timestamp + 1);
            let update = Cell { column: 0, timestamp, value };
            transaction.proposal = if request.may_take_effect { update } else { current };
        } else if current != transaction.base && current != transaction.proposal {
            // The preempted proposal may have been chosen and overwritten, so it cannot be retried.
            return request.fail("timeouts", fx);
        }
        transaction.base = current;
        let is_skipped = match request.reply {
            Reply::Applied => false,
            Reply::NotApplied => mutant!(fx, Bug::FailedCasSkipsPropose, false, true),
            _ => mutant!(fx, Bug::SerialReadSkipsPropose, false, true),
        };
        if is_skipped {
            return request.succeed(fx);
        }
        self.start_phase(request, Phase::Propose, Level::Quorum, fx);
    }

    /// Ballots come from clocks and can repeat, so an acceptor promises each one only once.
    pub(super) fn on_prepare(
        &mut self,
        from: NodeId,
        id: u64,
        key: Key,
        ballot: Ballot,
        fx: &mut Fx<'_>,
    ) {
        let paxos = &mut self.storage.partition(key, fx).paxos;
        if !paxos.prepare(ballot, true) {
            return fx.send_synced(from, Message::Reject { id, promised: paxos.promised });
        }
        fx.append(Record::Paxos(key, *paxos));
        fx.send_synced(from, Message::Promise { id, accepted: paxos.accepted });
    }

    pub(super) fn on_propose(
        &mut self,
        from: NodeId,
        id: u64,
        key: Key,
        (ballot, cell): (Ballot, Cell),
        fx: &mut Fx<'_>,
    ) {
        let paxos = &mut self.storage.partition(key, fx).paxos;
        let promised = paxos.promised;
        if !paxos.accept(ballot, cell) {
            return fx.send(from, Message::Reject { id, promised });
        }
        mutant!(fx, Bug::LwtAcceptKeepsPromise, (), paxos.promised = promised);
        fx.append(Record::Paxos(key, *paxos));
        fx.send_synced(from, Message::Accepted { id });
    }
}
