//! The coordinator of two-phase and three-phase commit.
//!
//! The modes differ in where a commit becomes final: in the local log, in Raft, or in the
//! participants' pre-commit records. With presumed abort, the coordinator logs nothing before that
//! point, and aborts are not acknowledged.

use std::sync::Arc;

use rehearsal_sim::authoring::{backoff, recover};
use rehearsal_sim::check::transactions::MicroOp;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId, NodeStatus, RecoveredRecord};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::bugs::Bug;
use super::message::{Ballot, Decision, Event, Message, Record, Timer, TxnResult};
use super::replicated_log::ReplicatedLog;
use super::service::{Txn, TxnId};
use super::{Fx, Mode, Transactions};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Voting,
    /// Waiting for the disk or for Raft.
    Logging,
    PreCommitting,
    /// Asking the participants how a three-phase commit from before a restart ended.
    Querying,
    Committing,
}

#[derive(Debug)]
struct Active {
    txn: Arc<Txn>,
    results: Vec<MicroOp>,
    started: LocalTime,
    phase: Phase,
    /// The participants that have not responded in this phase.
    awaited: Vec<NodeId>,
    retries: u32,
}

impl Active {
    fn enter(&mut self, phase: Phase, fx: &mut Fx<'_>) {
        (self.phase, self.retries) = (phase, 0);
        self.awaited.clone_from(&self.txn.participants);
        self.send(fx);
    }

    fn view(&self, view: &mut View) {
        let (id, total) = (self.txn.id, self.txn.participants.len());
        view.field("oldest", format_args!("{id:?} {:?}", self.phase));
        let (state, replies) = match self.phase {
            Phase::Voting => ("voting", Some("yes votes")),
            Phase::Logging => ("logging", None),
            Phase::PreCommitting => ("pre-commit", None),
            Phase::Querying => ("unknown", None),
            Phase::Committing => (Decision::Commit.outcome(), Some("acks")),
        };
        view.values([(format_args!("{id:?}"), state)]);
        if let Some(replies) = replies {
            view.tally(replies, total - self.awaited.len(), total, total);
        }
    }

    fn send(&self, fx: &mut Fx<'_>) {
        let id = self.txn.id;
        let message = match self.phase {
            Phase::Voting => Message::Prepare(self.txn.clone()),
            Phase::Logging => return,
            Phase::PreCommitting => Message::PreCommit(id, Ballot::COORDINATOR),
            Phase::Querying => Message::Query(self.txn.clone()),
            Phase::Committing => Message::Commit(id),
        };
        self.awaited.iter().for_each(|to| fx.send(*to, message.clone()));
        fx.arm(Timer::Resend(id), backoff(fx.config().retry_interval, self.retries));
    }
}

#[derive(Debug, Default)]
pub(crate) struct Coordinator {
    active: SortedMap<TxnId, Active>,
    /// The results, indexed by transaction ID, for answering retries and queries.
    results: Vec<Option<TxnResult>>,
    raft: Option<ReplicatedLog>,
}

impl Coordinator {
    pub(super) fn new(disk: &[RecoveredRecord<Record>], fx: &mut Fx<'_>) -> Coordinator {
        let mut coordinator = Coordinator::default();
        if fx.config().mode == Mode::Replicated {
            return Coordinator { raft: Some(ReplicatedLog::new(disk, fx)), ..coordinator };
        }
        for record in recover(disk, fx) {
            if let Record::Commit(txn) = record {
                *txn.id.entry(&mut coordinator.results) =
                    Some((Decision::Commit, txn.accesses[..].into()));
                coordinator.open(txn, fx);
            } else if let Record::End(id) = record {
                coordinator.active.remove(&id);
            }
        }
        fx.count("commits_resumed", coordinator.active.len() as u64);
        coordinator.active.values_mut().for_each(|active| active.enter(Phase::Committing, fx));
        coordinator
    }

    pub(super) fn status(&self) -> NodeStatus {
        self.raft.as_ref().map_or(NodeStatus::NONE, ReplicatedLog::status)
    }

    /// The coordinator's Raft term or, without Raft, its incarnation. `None` on a Raft follower.
    fn epoch(&self, fx: &Fx<'_>) -> Option<u64> {
        match self.raft.as_ref().map(ReplicatedLog::status) {
            Some(NodeStatus { rank, epoch }) => (rank == "leader").then_some(epoch),
            None => Some(fx.incarnation()),
        }
    }

    pub(super) fn step(&mut self, input: Input<Transactions>, fx: &mut Fx<'_>) {
        let epoch = self.epoch(fx);
        match (input, &mut self.raft, epoch) {
            (Input::Message { from, body: Message::Raft(body) }, Some(raft), _) => {
                if let Some((id, decision)) = raft.receive(from, body, fx) {
                    self.decide(id, decision, fx);
                }
            }
            (Input::Timer(Timer::Raft(timer)), Some(raft), _) => raft.step(Input::Timer(timer), fx),
            (Input::Message { from, body }, _, Some(epoch)) => self.receive(from, body, epoch, fx),
            (Input::Timer(Timer::Synced(id)), ..) => self.decide(id, Decision::Commit, fx),
            (Input::Timer(Timer::Timeout(id)), ..) => self.abort_voting(id, fx),
            (Input::Timer(Timer::Resend(id)), ..) => self.resend(id, fx),
            _ => {}
        }
        if self.epoch(fx) != epoch {
            self.active.clear();
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, epoch: u64, fx: &mut Fx<'_>) {
        match message {
            Message::Begin(id) => fx.send(from, Message::Begun { id, epoch }),
            Message::Submit(txn) | Message::Query(txn) => match txn.id.entry(&mut self.results) {
                Some(result) if from == txn.client => {
                    fx.send(from, Message::Result(txn.id, result.clone()));
                }
                Some((decision, _)) => fx.send(from, decision.message(txn.id)),
                None if self.active.contains_key(&txn.id) => {}
                None if from == txn.client && txn.epoch == epoch => {
                    fx.arm(Timer::Timeout(txn.id), fx.config().vote_timeout);
                    self.open(txn, fx).enter(Phase::Voting, fx);
                }
                None => self.resolve(txn, fx),
            },
            Message::Yes(id, result) => self.count_vote(from, id, result, fx),
            Message::No(id) => self.abort_voting(id, fx),
            Message::PreAck(id, _) => {
                let Some(active) = self.responded(from, id, Phase::PreCommitting) else { return };
                let count = active.txn.participants.len();
                if count - active.awaited.len() >= fx.config().mode.quorum(count) {
                    self.decide(id, Decision::Commit, fx);
                }
            }
            Message::Commit(id) => self.decide(id, Decision::Commit, fx),
            Message::Abort(id) => self.decide(id, Decision::Abort, fx),
            Message::Ack(id) => {
                let Some(active) = self.responded(from, id, Phase::Committing) else { return };
                if active.awaited.is_empty() {
                    self.close(id, fx);
                    if fx.config().mode == Mode::TwoPhase {
                        fx.append(Record::End(id));
                    }
                }
            }
            _ => {}
        }
    }

    fn open(&mut self, txn: Arc<Txn>, fx: &Fx<'_>) -> &mut Active {
        self.active.entry(txn.id).or_insert(Active {
            results: txn.accesses.clone(),
            txn,
            started: fx.now(),
            phase: Phase::Logging,
            awaited: Vec::new(),
            retries: 0,
        })
    }

    fn close(&mut self, id: TxnId, fx: &mut Fx<'_>) {
        self.active.remove(&id);
        fx.disarm(Timer::Resend(id));
        fx.disarm(Timer::Timeout(id));
    }

    /// Records a response, if the transaction is still in that phase.
    fn responded(&mut self, from: NodeId, id: TxnId, phase: Phase) -> Option<&mut Active> {
        let active = self.active.get_mut(&id).filter(|active| active.phase == phase)?;
        active.awaited.retain(|node| *node != from);
        Some(active)
    }

    fn count_vote(&mut self, from: NodeId, id: TxnId, result: MicroOp, fx: &mut Fx<'_>) {
        let Some(active) = self.responded(from, id, Phase::Voting) else { return };
        active.results[active.txn.position(from)] = result;
        if !active.awaited.is_empty() {
            return;
        }
        fx.count("voting_total_ns", fx.now().since(active.started).0);
        if fx.config().mode.is_three_phase() {
            return active.enter(Phase::PreCommitting, fx);
        }
        active.phase = Phase::Logging;
        let record = Record::Commit(active.txn.clone());
        if let Some(raft) = &mut self.raft {
            return raft.propose(id, Decision::Commit, fx);
        }
        fx.append(record);
        mutant!(
            fx,
            Bug::CommitSentBeforeSync,
            fx.arm_synced(Timer::Synced(id), Span::ZERO),
            self.decide(id, Decision::Commit, fx)
        );
    }

    fn abort_voting(&mut self, id: TxnId, fx: &mut Fx<'_>) {
        if self.active.get(&id).is_some_and(|active| active.phase == Phase::Voting) {
            self.decide(id, Decision::Abort, fx);
        }
    }

    /// Finishes a transaction of another epoch, of which this coordinator has no record.
    fn resolve(&mut self, txn: Arc<Txn>, fx: &mut Fx<'_>) {
        let id = txn.id;
        let active = self.open(txn, fx);
        if fx.config().mode.is_three_phase() {
            active.enter(Phase::Querying, fx);
        } else if let Some(raft) = &mut self.raft {
            fx.count("takeovers", 1);
            mutant!(
                fx,
                Bug::NewLeaderPresumesAbort,
                raft.propose(id, Decision::Abort, fx),
                self.decide(id, Decision::Abort, fx)
            );
        } else {
            fx.count("presumed_aborts", 1);
            self.decide(id, Decision::Abort, fx);
        }
    }

    fn decide(&mut self, id: TxnId, decision: Decision, fx: &mut Fx<'_>) {
        let active = self.active.get_mut(&id).filter(|active| active.phase != Phase::Committing);
        let Some(active) = active else { return };
        let result = (decision, std::mem::take(&mut active.results).into());
        let result = id.entry(&mut self.results).insert(result);
        fx.emit(Event::Decided(id, decision));
        fx.send(active.txn.client, Message::Result(id, result.clone()));
        if decision == Decision::Commit {
            return active.enter(Phase::Committing, fx);
        }
        active.txn.participants.iter().for_each(|to| fx.send(*to, Message::Abort(id)));
        self.close(id, fx);
    }

    fn resend(&mut self, id: TxnId, fx: &mut Fx<'_>) {
        let Some(active) = self.active.get_mut(&id) else { return };
        active.retries += 1;
        active.send(fx);
        if active.phase == Phase::Committing
            && mutant!(fx, Bug::DecisionExpires, false, active.retries > 1)
        {
            *id.entry(&mut self.results) = None;
            self.close(id, fx);
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.queue("active", self.active.len(), None);
        if let Some((_, active)) = self.active.first_key_value() {
            return active.view(view);
        }
        let replicated = self.raft.as_ref().and_then(ReplicatedLog::latest_decision);
        let own = TxnId::last_entry(&self.results).map(|(id, result)| (id, result.0));
        view.values(
            replicated.max(own).map(|(id, decision)| (format!("{id:?}"), decision.outcome())),
        );
    }
}
