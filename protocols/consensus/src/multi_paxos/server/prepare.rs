//! Phase 1, which runs once for all slots and elects a leader (Lamport 2001, sections 2.2 and 3;
//! Lamport 1998, section 3.1).
//!
//! ```text
//!   n1  (timeout) ballot 2.n1 --fsync--.-- Prepare 2.n1 from=4 --.                  .--*-- leader:
//!                                      '-- (own promise) --------|------------------|--' 4 again,
//!   n2  ........ accepted 4@1.n3, 6@1.n3 ....... promise --fsync-'                  |    5 no-op,
//!   n3  (down)                                   '-- Promise [4@1.n3, 6@1.n3] ------'    6 again
//! ```
//!
//! A slot may have been chosen without the candidate's knowledge. In that case a quorum has
//! accepted the value, so at least one of the promises reports it. Only the reported value with the
//! highest ballot can have been chosen, and the new leader proposes that value again. If no promise
//! reports a value for a slot, no lower ballot has chosen or can choose one, and a no-op fills the
//! gap.

use std::sync::Arc;

use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::view::View;

use super::accept::Leader;
use super::{RoleState, Server, peers, quorums};
use crate::multi_paxos::log::{Proposal, Snapshot, Value};
use crate::multi_paxos::message::Reports;
use crate::multi_paxos::{Bug, Fx, Message, Record, Timer, probes};

/// The volatile state of a candidate.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Candidate<M: Machine> {
    /// The servers that have promised the candidate's ballot.
    promises: SortedSet<NodeId>,
    /// The accepted proposals that their promises reported, by slot.
    reports: SortedMap<u64, Vec<Proposal<M>>>,
    /// The number of promises needed, and the number of servers. Only the view uses them.
    quorum: (usize, usize),
}

impl<M: Machine> Candidate<M> {
    pub(super) fn view(&self, view: &mut View) {
        view.field("promises", self.promises.len());
        view.tally("promises", self.promises.len(), self.quorum.0, self.quorum.1);
    }
}

impl<M: Machine> Server<M> {
    /// Phase 1a: on an election timeout, sends Prepare with a ballot higher than any seen.
    ///
    /// The requests wait until the ballot is durable, so that a crash cannot make the server reuse
    /// it. The candidate's own promise also counts only once it is durable.
    pub(super) fn become_candidate(&mut self, fx: &mut Fx<'_, M>) {
        if matches!(self.role, RoleState::Candidate(_)) {
            fx.count(probes::ELECTION_WITHOUT_WINNER.name, 1);
        }
        self.max_round_seen = self.max_round_seen.max(self.promised.round) + 1;
        let ballot = Ballot { round: self.max_round_seen, node: fx.me() };
        self.promised = ballot;
        let record = Record::Promised(ballot);
        mutant!(fx, Bug::BallotNotPersisted, fx.append(record), ());
        self.role = RoleState::Candidate(Candidate {
            promises: SortedSet::new(),
            reports: SortedMap::new(),
            quorum: (quorums(fx).prepare as usize, peers(fx).count() + 1),
        });
        fx.arm(Timer::Election, fx.config().election_timeout);
        fx.count("elections_started", 1);
        let first = self.commit + 1;
        for peer in peers(fx) {
            fx.send_synced(peer, Message::Prepare { ballot, first });
        }
        self.send_promise(fx.me(), first, fx);
    }

    /// Phase 1b: promises the ballot, unless a higher one was already promised.
    pub(super) fn handle_prepare(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        first: u64,
        fx: &mut Fx<'_, M>,
    ) {
        self.max_round_seen = self.max_round_seen.max(ballot.round);
        if ballot < self.promised {
            fx.count(probes::BALLOT_REFUSED.name, 1);
            fx.send(from, Message::Reject { ballot, promised: self.promised });
            return;
        }
        if ballot > self.promised {
            self.promised = ballot;
            let record = Record::Promised(ballot);
            mutant!(fx, Bug::PromiseNotPersisted, fx.append(record), ());
            self.become_follower(None, fx);
            // Give the candidate a full timeout to finish its election.
            fx.arm(Timer::Election, fx.config().election_timeout);
        }
        self.send_promise(from, first, fx);
    }

    /// Sends a promise for the current ballot once it is durable, with the proposals accepted in
    /// slot `first` and later.
    fn send_promise(&self, to: NodeId, first: u64, fx: &mut Fx<'_, M>) {
        let ballot = self.promised;
        let accepted: Reports<M> =
            self.log.from(first).map(|(slot, proposal)| (slot, proposal.clone())).collect();
        let snapshot = self.snapshot.as_ref().filter(|snapshot| snapshot.slot >= first).cloned();
        fx.emit_synced(Event::Promised { slot: None, ballot });
        fx.send_synced(to, Message::Promise { ballot, accepted, snapshot });
    }

    /// Collects a promise, and becomes leader once a quorum has promised.
    pub(super) fn handle_promise(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        accepted: &Reports<M>,
        snapshot: Option<&Arc<Snapshot<M>>>,
        fx: &mut Fx<'_, M>,
    ) {
        let is_mine = ballot == self.promised;
        let is_mine = mutant!(fx, Bug::OldPromiseCounted, is_mine, ballot.node == fx.me());
        let RoleState::Candidate(candidate) = &mut self.role else { return };
        if !is_mine || !candidate.promises.insert(from) {
            return;
        }
        for (slot, proposal) in accepted.iter() {
            candidate.reports.entry(*slot).or_default().push(proposal.clone());
        }
        let is_prepared = candidate.promises.len() >= quorums(fx).prepare as usize;
        if let Some(snapshot) = snapshot {
            fx.count(probes::PROMISE_WITH_SNAPSHOT.name, 1);
            self.install(snapshot, fx); // Extension: snapshots
        }
        if is_prepared {
            self.become_leader(fx);
        }
    }

    /// Completes phase 1, and starts phase 2 for every slot after the commit index that an earlier
    /// leader may have used.
    fn become_leader(&mut self, fx: &mut Fx<'_, M>) {
        let follower = RoleState::Follower { leader: None };
        let RoleState::Candidate(candidate) = std::mem::replace(&mut self.role, follower) else {
            return;
        };
        let mut reports = candidate.reports;
        let last = reports.keys().next_back().copied().unwrap_or(0).max(self.commit);
        let term = self.promised.number();
        fx.emit(Event::BecameLeader { term, last_index: last, last_term: 0 });
        fx.count("elections", 1);
        fx.disarm(Timer::Election);
        fx.arm(Timer::Heartbeat, fx.config().heartbeat);
        self.role = RoleState::Leader(Leader::new(fx, last + 1));
        let first = self.commit + 1;
        for slot in first..=last {
            let value = match reports.remove(&slot) {
                Some(reported) => highest_ballot_value(&reported, fx),
                // No promise reported a value, so none can have been chosen in this slot. Fill the
                // gap with a no-op, or it would block later slots.
                None => {
                    fx.count(probes::HOLE_FILLED.name, 1);
                    if mutant!(fx, Bug::HoleNotFilled, false, true) {
                        continue;
                    }
                    Value::Noop
                }
            };
            self.propose(slot, value, fx);
        }
        self.broadcast_accept(first, last, fx);
    }

    /// Steps down if this server's current ballot was rejected, and remembers the higher round.
    pub(super) fn handle_reject(&mut self, ballot: Ballot, promised: Ballot, fx: &mut Fx<'_, M>) {
        self.max_round_seen = self.max_round_seen.max(promised.round);
        let is_mine = ballot == self.promised && ballot.node == fx.me();
        if is_mine && !matches!(self.role, RoleState::Follower { .. }) {
            self.become_follower(None, fx);
        }
    }
}

/// Returns the reported value with the highest ballot, which is the only one that can have been
/// chosen in the slot (P2c).
fn highest_ballot_value<M: Machine>(reported: &[Proposal<M>], fx: &mut Fx<'_, M>) -> Value<M> {
    fx.count(probes::VALUE_INHERITED.name, 1);
    if reported.iter().any(|proposal| proposal.value != reported[0].value) {
        fx.count(probes::VALUES_DIFFERED.name, 1);
    }
    let highest = reported.iter().max_by_key(|proposal| proposal.ballot);
    let chosen = mutant!(fx, Bug::MostFrequentValue, highest, most_frequent(reported));
    let value = chosen.map_or(Value::Noop, |proposal| proposal.value.clone());
    mutant!(fx, Bug::ChosenValueIgnored, value, Value::Noop)
}

/// The wrong choice of [`Bug::MostFrequentValue`]: the value that was reported most often.
fn most_frequent<M: Machine>(reported: &[Proposal<M>]) -> Option<&Proposal<M>> {
    let count =
        |value: &Value<M>| reported.iter().filter(|proposal| proposal.value == *value).count();
    reported
        .iter()
        .max_by_key(|proposal| (count(&proposal.value), std::cmp::Reverse(proposal.ballot)))
}
