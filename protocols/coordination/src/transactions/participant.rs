//! One shard, with strict two-phase locking and a write-ahead log.

use std::sync::Arc;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::view::View;

use super::bugs::Bug;
use super::message::{Decision, Event, Message, Record, Timer};
use super::service::{Txn, TxnId, key_of};
use super::store::Store;
use super::{Fx, Transactions, saga};

#[derive(Debug, Default)]
pub(crate) struct Participant {
    store: Store,
    /// Transactions that wait for a lock, oldest first.
    waiting: Vec<Arc<Txn>>,
    lane: Arc<str>,
}

/// Whether this participant rejects its part of the transaction.
pub(super) fn rejects(txn: &Txn, fx: &mut Fx<'_>) -> bool {
    txn.access(fx.me()).written().is_some() && fx.config().reject.hits(fx.pick(u64::MAX))
}

/// Emits an event and sends a message, either after the next sync or at once.
fn respond(to: NodeId, message: Message, event: Event, is_synced: bool, fx: &mut Fx<'_>) {
    let note = if is_synced { Effects::emit_synced } else { Effects::emit };
    let send = if is_synced { Effects::send_synced } else { Effects::send };
    note(fx, event);
    send(fx, to, message);
}

impl Participant {
    pub(super) fn new(records: Vec<Record>, fx: &mut Fx<'_>) -> Participant {
        let mut store = Store::default();
        for record in records {
            store.apply(record, fx.me());
        }
        for (id, prepared) in &mut store.prepared {
            prepared.termination.has_restarted = true;
            mutant!(fx, Bug::LocksNotRecovered, (), prepared.lock = None);
            fx.arm(Timer::Timeout(*id), fx.config().retry_interval);
        }
        let prepared = store.prepared.keys().copied().collect();
        fx.emit(Event::Recovered { prepared, committed: store.committed() });
        Participant { store, waiting: Vec::new(), lane: format!("n{}", fx.me().0 + 1).into() }
    }

    pub(super) fn step(&mut self, input: Input<Transactions>, fx: &mut Fx<'_>) {
        match input {
            Input::Message { from, body } => self.receive(from, body, fx),
            Input::Timer(Timer::LockWait(id)) => {
                if let Some(txn) = self.waiting.iter().find(|txn| txn.id == id).cloned() {
                    fx.count("lock_timeouts", 1);
                    self.decide(id, Decision::Abort, fx);
                    self.vote(&txn, fx);
                }
            }
            Input::Timer(Timer::Timeout(id)) => self.time_out(id, fx),
            _ => {}
        }
        while let Some(index) =
            self.waiting.iter().position(|txn| !self.store.is_locked(txn, fx.me()))
        {
            let txn = self.waiting.remove(index);
            fx.disarm(Timer::LockWait(txn.id));
            self.prepare(txn, fx);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        match message {
            Message::Prepare(txn) if self.has_voted(txn.id) => self.vote(&txn, fx),
            Message::Prepare(txn) if self.waiting.iter().all(|other| other.id != txn.id) => {
                self.prepare(txn, fx);
            }
            Message::Commit(id) => {
                self.decide(id, Decision::Commit, fx);
                let is_synced = mutant!(fx, Bug::CommitAckedBeforeSync, true, false);
                respond(from, Message::Ack(id), Event::Acknowledged(id), is_synced, fx);
            }
            Message::Abort(id) => self.decide(id, Decision::Abort, fx),
            Message::Query(txn) => self.report_decision(from, txn.id, fx),
            Message::StateRequest { id, .. }
            | Message::State(id, ..)
            | Message::PreCommit(id, _)
            | Message::PreAbort(id, _)
            | Message::PreAck(id, _) => match self.store.prepared.get_mut(&id) {
                Some(prepared) => prepared.termination.receive(&prepared.txn, from, &message, fx),
                None => self.report_decision(from, id, fx),
            },
            Message::Step(txn) => saga::execute(&mut self.store, &txn, fx),
            Message::Compensate(txn) => saga::compensate(&mut self.store, &txn, fx),
            _ => {}
        }
    }

    fn has_voted(&self, id: TxnId) -> bool {
        self.store.decision(id).is_some() || self.store.prepared.contains_key(&id)
    }

    fn prepare(&mut self, txn: Arc<Txn>, fx: &mut Fx<'_>) {
        if self.store.is_locked(&txn, fx.me()) {
            fx.arm(Timer::LockWait(txn.id), fx.config().lock_wait);
            return self.waiting.push(txn);
        }
        if rejects(&txn, fx) {
            self.decide(txn.id, Decision::Abort, fx);
            return self.vote(&txn, fx);
        }
        self.store.log(Record::Prepared(txn.clone(), fx.now()), fx);
        fx.arm(Timer::Timeout(txn.id), fx.config().decision_timeout);
        self.vote(&txn, fx);
        if mutant!(
            fx,
            Bug::LastParticipantCommitsEarly,
            false,
            txn.participants.last() == Some(&fx.me())
        ) {
            self.decide(txn.id, Decision::Commit, fx);
        }
    }

    fn vote(&self, txn: &Txn, fx: &mut Fx<'_>) {
        match self.store.decision(txn.id) {
            Some(Decision::Abort) => fx.send_synced(txn.coordinator, Message::No(txn.id)),
            Some(Decision::Commit) => {}
            None => {
                let yes = Message::Yes(txn.id, self.store.result(txn.access(fx.me())));
                let is_synced = mutant!(fx, Bug::YesSentBeforeSync, true, false);
                respond(txn.coordinator, yes, Event::VotedYes(txn.id), is_synced, fx);
            }
        }
    }

    /// Sends the decision, if there is one. A participant that has not voted aborts first.
    fn report_decision(&mut self, to: NodeId, id: TxnId, fx: &mut Fx<'_>) {
        if !self.has_voted(id) {
            self.decide(id, Decision::Abort, fx);
        }
        if let Some(decision) = self.store.decision(id) {
            fx.send_synced(to, decision.message(id));
        }
    }

    fn decide(&mut self, id: TxnId, decision: Decision, fx: &mut Fx<'_>) {
        if self.store.decision(id).is_some() {
            return;
        }
        self.plot(fx);
        let was_prepared = self.store.prepared.contains_key(&id);
        self.waiting.retain(|txn| txn.id != id);
        self.store.log(Record::Decided(id, decision), fx);
        fx.count(if decision == Decision::Commit { "local_commits" } else { "local_aborts" }, 1);
        if was_prepared {
            fx.disarm(Timer::Timeout(id));
            fx.emit(Event::Decided(id, decision));
            self.plot(fx);
        } else {
            // A unilateral abort is final only when it is durable.
            fx.emit_synced(Event::Decided(id, decision));
        }
    }

    fn time_out(&mut self, id: TxnId, fx: &mut Fx<'_>) {
        self.plot(fx);
        let Some(prepared) = self.store.prepared.get_mut(&id) else { return };
        fx.emit(Event::Blocked);
        if mutant!(fx, Bug::PreparedAbortsOnTimeout, false, true) {
            self.decide(id, Decision::Abort, fx);
        } else if fx.config().mode.is_three_phase() {
            prepared.termination.time_out(&prepared.txn, fx);
        } else if mutant!(fx, Bug::PreparedNeverResolved, true, false) {
            prepared
                .txn
                .coordinators(fx)
                .for_each(|to| fx.send(to, Message::Query(prepared.txn.clone())));
            fx.arm(Timer::Timeout(id), fx.config().retry_interval);
        }
    }

    /// Plots the age of the oldest transaction in doubt.
    fn plot(&self, fx: &mut Fx<'_>) {
        let oldest = self.store.prepared.values().next();
        let age = oldest.map_or(0, |prepared| fx.now().0.saturating_sub(prepared.since.0));
        fx.series_max_level(&self.lane, "time_in_doubt_ns", age);
    }

    pub(super) fn view(&self, view: &mut View) {
        view.queue("in doubt", self.store.prepared.len(), None);
        view.queue("waiting for locks", self.waiting.len(), None);
        if let Some((id, prepared)) = self.store.prepared.first_key_value() {
            let lock = prepared.lock.map(|row| (format!("k{}", key_of(row)), "locked"));
            view.values([(format!("{id:?}"), "voted yes")].into_iter().chain(lock));
        } else if let Some((id, decision)) = self.store.latest_decision() {
            view.values([(format_args!("{id:?}"), decision.outcome())]);
        }
    }
}
