//! Phase 2: the leader proposes a value for each slot, and a quorum accepts it (Lamport 2001,
//! sections 2.2 and 3).
//!
//! ```text
//!   n1 leader  -- Accept 5 --.-- Accept 6 --.-- Accept 7 --.      .--*-- 6 and 7 are chosen; 5 not yet
//!   n2         ..............x .............*--------------*------'
//!   n3         ..............*.............x ..............*......
//! ```
//!
//! The leader does not wait for earlier slots. Values can therefore be chosen in any order, but they
//! are applied in slot order. `catch_up.rs` retransmits lost messages.
//!
//! At most `max_in_flight / max_batch` batches are in flight. An idle leader sends each value at
//! once, and a busy one collects the requests that arrive until a batch is applied.

use std::collections::VecDeque;

use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::session::{Request, Session};
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::{RoleState, Server, peers, quorums};
use crate::multi_paxos::config::Settings;
use crate::multi_paxos::log::{Proposal, Value, Values};
use crate::multi_paxos::{Bug, Fx, Message, Record, Role, Timer, probes};

/// The volatile state of a leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Leader<M: Machine> {
    /// The next unused slot.
    pub(super) next_slot: u64,
    /// The slots that have been proposed but not applied. A chosen slot stays here until all
    /// earlier slots are chosen.
    pub(super) open: SortedMap<u64, OpenSlot>,
    /// The progress of each server, indexed by node ID.
    pub(super) followers: Vec<Progress>,
    /// The commit index and the last proposed slot at the previous heartbeat. Only slots up to
    /// these are old enough to retransmit.
    pub(super) at_last_heartbeat: (u64, u64),
    /// For each session, the sequence number of its request that is proposed or queued but not
    /// applied yet. A retry of that request is not proposed again.
    pub(super) pending: SortedMap<Session, u64>,
    /// The requests that wait because too many slots or batches are proposed but not applied.
    queue: VecDeque<Request<M>>,
    /// The last slot of each batch of requests that is in flight.
    batches: Vec<u64>,
}

/// The acceptances of a slot that has not been applied yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct OpenSlot {
    /// The servers that have accepted the proposal, sorted. Only a planted bug adds duplicates.
    pub(super) accepted: Vec<NodeId>,
    /// Whether a quorum has accepted the proposal.
    is_chosen: bool,
}

/// The leader's view of one server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Progress {
    /// The commit index that the server reported last. It decreases if the server restarts.
    pub(super) commit: u64,
    /// The first slot of the unacknowledged catch-up batch, or 0 if a snapshot was sent instead.
    /// `None` if no catch-up message is outstanding.
    pub(super) catch_up: Option<u64>,
}

impl<M: Machine> Leader<M> {
    pub(super) fn new(fx: &Fx<'_, M>, next_slot: u64) -> Leader<M> {
        let servers = fx.all(Role::Server).count();
        Leader {
            next_slot,
            open: SortedMap::new(),
            followers: vec![Progress { commit: 0, catch_up: None }; servers],
            at_last_heartbeat: (0, 0),
            pending: SortedMap::new(),
            queue: VecDeque::new(),
            batches: Vec::new(),
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("next", self.next_slot);
        let open = self.open.iter().map(|(slot, open)| (slot, open.accepted.len()));
        view.map("accepted", open);
        view.field("pending", self.pending.len());
    }
}

impl<M: Machine> Server<M> {
    /// Proposes a request in the next slot, or queues it if the window is full.
    pub(super) fn submit(&mut self, request: Request<M>, fx: &mut Fx<'_, M>) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        leader.pending.insert(request.session, request.serial);
        leader.queue.push_back(request);
        if leader.open.len() >= fx.config().max_in_flight as usize {
            fx.count(probes::WINDOW_FULL.name, 1);
        }
        self.propose_queued(fx);
    }

    /// Proposes as many queued requests as the window allows.
    fn propose_queued(&mut self, fx: &mut Fx<'_, M>) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        let (window, size) = (fx.config().max_in_flight as usize, fx.config().max_batch as usize);
        let is_batching =
            fx.config_extension::<Settings>().and_then(|it| it.batching) != Some(false);
        let mut count = leader.queue.len().min(window.saturating_sub(leader.open.len()));
        let first = leader.next_slot;
        if is_batching {
            leader.batches.retain(|last| *last > self.commit);
            count = count.min((window.div_ceil(size) - leader.batches.len()).saturating_mul(size));
            let ends = (1..=count.div_ceil(size)).map(|batch| count.min(batch * size));
            leader.batches.extend(ends.map(|end| first + end as u64 - 1));
        }
        if count == 0 {
            return;
        }
        leader.next_slot += count as u64;
        for (slot, request) in (first..).zip(Vec::from_iter(leader.queue.drain(..count))) {
            fx.count("entries_appended", 1);
            self.propose(slot, Value::Request(request), fx);
        }
        self.broadcast_accept(first, first + count as u64 - 1, fx);
    }

    /// Opens `slot` with `value`, and accepts the proposal locally. The leader counts its own
    /// acceptance through a message that it sends itself after the sync.
    pub(super) fn propose(&mut self, slot: u64, value: Value<M>, fx: &mut Fx<'_, M>) {
        let (ballot, quorum) = (self.promised, quorums(fx).accept);
        if value == Value::Noop {
            fx.count("no_ops", 1);
        }
        if let (RoleState::Leader(leader), Value::Request(request)) = (&mut self.role, &value) {
            leader.pending.insert(request.session, request.serial);
        }
        fx.emit(Event::Proposed { slot, ballot, value: value.digest(), quorum });
        self.store_proposal(slot, Proposal { ballot, value }, fx);
        if let RoleState::Leader(leader) = &mut self.role {
            leader.open.insert(slot, OpenSlot::default());
        }
        let own = Message::Accepted { ballot, first: slot, count: 1, commit: self.commit };
        fx.send_synced(fx.me(), own);
    }

    /// Phase 2a: sends the proposals in slots `first..=last` to all other servers, or a heartbeat
    /// if the range is empty. A proposal is not an acceptance, so it need not wait for the leader's
    /// disk.
    pub(super) fn broadcast_accept(&mut self, first: u64, last: u64, fx: &mut Fx<'_, M>) {
        for peer in peers(fx) {
            let mut from = first;
            loop {
                let values = self.batch(from, last, fx);
                let (ballot, commit, count) = (self.promised, self.commit, values.len());
                fx.send(peer, Message::Accept { ballot, first: from, values, commit });
                from += count;
                if from > last || count == 0 {
                    break;
                }
            }
        }
    }

    /// Returns the values of up to `max_batch` consecutive slots in `first..=last`.
    pub(super) fn batch(&self, first: u64, last: u64, fx: &Fx<'_, M>) -> Values<M> {
        let slots = (first..=last).take(fx.config().max_batch as usize);
        let proposed = slots.map_while(|slot| self.log.get(slot));
        Values::of(proposed.map(|proposal| proposal.value.clone()).collect())
    }

    /// Phase 2b: accepts the leader's proposals, unless this server has promised a higher ballot.
    pub(super) fn handle_accept(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        first: u64,
        values: &Values<M>,
        commit: u64,
        fx: &mut Fx<'_, M>,
    ) {
        if !self.check_leader_ballot(from, ballot, fx) {
            return;
        }
        for (slot, value) in (first..).zip(values.as_slice()) {
            // A slot that is known to be chosen need not be accepted again.
            if slot > self.commit {
                self.store_proposal(slot, Proposal { ballot, value: value.clone() }, fx);
            }
        }
        self.learn_up_to(commit, ballot, fx);
        let (count, commit) = (values.len(), self.commit);
        let reply = Message::Accepted { ballot, first, count, commit };
        mutant!(fx, Bug::AcceptBeforeSync, fx.send_synced(from, reply), fx.send(from, reply));
    }

    /// Rejects a leader's message and returns `false` if a higher ballot was promised. Otherwise
    /// follows that leader.
    ///
    /// Accepting also raises the promise. If it did not, a delayed proposal with a lower ballot
    /// could overwrite the accepted one.
    pub(super) fn check_leader_ballot(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        fx: &mut Fx<'_, M>,
    ) -> bool {
        self.max_round_seen = self.max_round_seen.max(ballot.round);
        let is_stale = mutant!(fx, Bug::PromiseIgnored, ballot < self.promised, false);
        if is_stale {
            fx.count(probes::OLD_PROPOSAL_REFUSED.name, 1);
            fx.send(from, Message::Reject { ballot, promised: self.promised });
            return false;
        }
        if ballot > self.promised {
            mutant!(fx, Bug::AcceptDoesNotRaise, self.promised = ballot, ());
            fx.append(Record::Promised(self.promised));
        }
        self.become_follower(Some(from), fx);
        fx.arm(Timer::Election, fx.config().election_timeout);
        true
    }

    /// Stores a proposal in the log and writes it to disk, unless it is already there.
    fn store_proposal(&mut self, slot: u64, proposal: Proposal<M>, fx: &mut Fx<'_, M>) {
        let (ballot, value) = (proposal.ballot, proposal.value.digest());
        if self.log.get(slot).is_none_or(|known| known.ballot != ballot) {
            self.log.put(slot, proposal.clone());
            fx.append(Record::Accepted { slot, proposal });
            fx.emit_synced(Event::Accepted { slot, ballot, value });
        }
    }

    /// Counts acceptances. A value is chosen once a quorum has accepted it in the leader's ballot.
    pub(super) fn handle_accepted(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        (first, count): (u64, u64),
        commit: u64,
        fx: &mut Fx<'_, M>,
    ) {
        let is_current = ballot == self.promised;
        let is_current = mutant!(fx, Bug::OldAcceptanceCounted, is_current, true);
        let RoleState::Leader(leader) = &mut self.role else { return };
        let servers = leader.followers.len();
        let needed = fx.config().quorums(servers).accept as usize;
        let needed = mutant!(fx, Bug::AcceptQuorumOfHalf, needed, servers.div_ceil(2));
        if !is_current {
            return;
        }
        // Count distinct acceptors, because the network can duplicate a reply.
        let mut is_out_of_order = false;
        for (slot, open) in leader.open.range_mut(first..first.saturating_add(count)) {
            let found = open.accepted.binary_search(&from);
            if !mutant!(fx, Bug::AcceptanceCopyCounted, found.is_ok(), false) {
                let (Ok(position) | Err(position)) = found;
                open.accepted.insert(position, from);
            }
            if !open.is_chosen && open.accepted.len() >= needed {
                open.is_chosen = true;
                is_out_of_order |= *slot > self.commit + 1;
            }
        }
        let needs_catch_up = leader.record_progress(from, first, commit);
        self.apply_chosen(fx);
        if is_out_of_order
            && matches!(&self.role, RoleState::Leader(leader) if !leader.open.is_empty())
        {
            fx.count(probes::CHOSEN_OUT_OF_ORDER.name, 1);
        }
        if needs_catch_up {
            self.send_catch_up(from, commit, fx);
        }
        self.propose_queued(fx);
    }

    /// Applies the chosen slots in order, up to the first one that is not chosen yet.
    fn apply_chosen(&mut self, fx: &mut Fx<'_, M>) {
        while let RoleState::Leader(leader) = &mut self.role
            && leader.open.get(&(self.commit + 1)).is_some_and(|open| open.is_chosen)
        {
            leader.open.remove(&(self.commit + 1));
            self.apply_next_slot(fx);
        }
    }
}
