//! The leader's side of log replication and commitment (Sections 5.3 and 5.4.2).
//!
//! ```text
//!   n1 leader  5,6 --AppendEntries prev=4 [5 6]--.         .--*-- 7,8,9 arrived meanwhile: one batch
//!                                                |  match=6|  '--AppendEntries prev=6 [7 8 9]--.
//!   n2         ..................................*--fsync--'  .................................*
//! ```
//!
//! By default, replication to each follower is stop-and-wait: one batch of entries is in flight,
//! and the next carries everything that was appended meanwhile. Batches therefore grow with the
//! load. The next heartbeat retransmits a lost batch.

use std::collections::VecDeque;

use rehearsal_protocols_common::configuration::Configuration;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::session::Session;
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;

use super::membership::Change;
use super::rounds::Rounds;
use super::transfer::LeadershipTransfer;
use super::{RoleState, Server, planted};
use crate::raft::log::{Command, Entries, Entry};
use crate::raft::quorum_index::QuorumIndex;
use crate::raft::{Bug, Fx, Message, Role, probes};

/// The volatile state of a leader, reinitialised after each election (Figure 2). The vectors are
/// indexed by node ID.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Leader {
    // The state in Figure 2.
    /// For each server, the index of the next entry to send. This is an optimistic guess that
    /// rejections correct, and a wrong guess only costs time.
    pub(super) next_index: Vec<u64>,
    /// For each server, including the leader, the highest index known to be durably replicated. It
    /// starts at 0, never decreases, and determines the commit index.
    pub(super) match_index: Vec<u64>,

    // Bookkeeping for commitment and stop-and-wait replication.
    /// The highest `match_index` that a majority has reached.
    pub(super) quorum: QuorumIndex,
    /// For each server, the last index of each unacknowledged batch, oldest first.
    pub(super) in_flight: Vec<VecDeque<u64>>,

    // State of the extensions for pipelining, reads and leadership transfer.
    /// Pipelining: whether each server's match index has advanced since the last heartbeat.
    pub(super) made_progress: Vec<bool>,
    /// The heartbeat rounds for ReadIndex, leases and CheckQuorum.
    pub(super) rounds: Rounds,
    /// The leadership transfer in progress.
    pub(super) transfer: Option<LeadershipTransfer>,
    /// Whether the leader has sent `TimeoutNow` in this term, which invalidates its leases.
    pub(super) sent_timeout_now: bool,

    // Deduplication of client requests (Section 8), which is always enabled.
    /// For each session, the sequence number of its request that is in the log but not applied yet.
    /// A retry of that request is not appended again.
    pub(super) pending: SortedMap<Session, u64>,

    // State of the extension for membership changes.
    /// The membership change in progress.
    pub(super) change: Option<Change>,
    /// The index of the latest configuration whose commit has been broadcast.
    pub(super) announced_configuration: u64,
}

impl Leader {
    pub(super) fn new<M: Machine>(
        fx: &Fx<'_, M>,
        configuration: &Configuration,
        last_index: u64,
        pending: SortedMap<Session, u64>,
    ) -> Leader {
        let servers = fx.all(Role::Server).last().map_or(0, |last| last.index() + 1);
        Leader {
            next_index: vec![last_index + 1; servers],
            match_index: vec![0; servers],
            quorum: QuorumIndex::new(configuration, |_| 0),
            in_flight: vec![VecDeque::new(); servers],
            made_progress: vec![false; servers],
            rounds: Rounds::new(servers, configuration, fx.now()),
            transfer: None,
            sent_timeout_now: false,
            pending,
            change: None,
            announced_configuration: 0,
        }
    }

    /// Returns the first index that is neither acknowledged by `server` nor in flight to it.
    pub(super) fn next_to_send(&self, server: NodeId) -> u64 {
        let in_flight = self.in_flight[server.index()].back();
        in_flight.map_or(self.next_index[server.index()], |last| last + 1)
    }
}

impl<M: Machine> Server<M> {
    /// Leaders, rule 2: appends a command to the leader's log and starts replicating it (Figure 2).
    ///
    /// The leader sends the entry in parallel with its own disk write (thesis, 10.2.1). It counts
    /// its own copy like a follower's, through an acknowledgement that it sends itself after the
    /// sync.
    pub(super) fn append_and_replicate(&mut self, command: Command<M>, fx: &mut Fx<'_, M>) {
        let (term, me) = (self.current_term, fx.me());
        let index = self.append_entry(Entry { term, command }, fx);
        fx.count("entries_appended", 1);
        fx.emit_synced(Event::Stored { index, term });
        let own_ack = self.append_success(index - 1, index, 0);
        mutant!(fx, Bug::LeaderCountsUnsynced, fx.send_synced(me, own_ack), fx.send(me, own_ack));
        for peer in self.replication_targets(me) {
            self.replicate_to(peer, fx);
        }
    }

    /// Leaders, rule 1: repeats AppendEntries at every heartbeat interval, to prevent election
    /// timeouts (Figure 2).
    pub(super) fn send_heartbeats(&mut self, fx: &mut Fx<'_, M>) {
        if self.step_down_without_quorum(fx) {
            return; // Extension: CheckQuorum
        }
        self.continue_transfer(fx); // Extension: leadership transfer
        self.start_round(fx); // Extension: heartbeat rounds
        self.broadcast_append(fx);
        self.arm_heartbeat(fx);
    }

    /// Sends AppendEntries to every follower, starting at its `next_index`. This retransmits
    /// unacknowledged entries, and is an empty heartbeat for a follower that is up to date.
    pub(super) fn broadcast_append(&mut self, fx: &mut Fx<'_, M>) {
        for peer in self.replication_targets(fx.me()) {
            let RoleState::Leader(leader) = &mut self.role else { return };
            // Extension: a pipeline that is making progress needs no retransmission.
            if leader.poll_pipeline(peer, fx.config().max_in_flight) {
                self.send_empty_append(peer, fx);
                continue;
            }
            leader.in_flight[peer.index()].clear();
            self.send_next_batch(peer, fx);
        }
        self.after_broadcast(); // Extension: membership changes
    }

    /// Leaders, rule 3: "If last log index >= nextIndex for a follower: send AppendEntries RPC with
    /// log entries starting at nextIndex" (Figure 2).
    ///
    /// `window` is the limit on unacknowledged batches. It is 1 (stop-and-wait) unless the
    /// pipelining extension is enabled.
    fn replicate_to(&mut self, to: NodeId, fx: &mut Fx<'_, M>) {
        while let RoleState::Leader(leader) = &self.role
            && leader.in_flight[to.index()].len() < self.window(leader, to, fx)
            && leader.next_to_send(to) <= self.log.last_index()
        {
            self.send_next_batch(to, fx);
        }
    }

    /// Sends a follower up to `max_batch` entries that are neither acknowledged nor in flight. If
    /// there are none, the request is a heartbeat.
    pub(super) fn send_next_batch(&mut self, to: NodeId, fx: &mut Fx<'_, M>) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        let prev_index = leader.next_to_send(to) - 1;
        if self.log.term_at(prev_index).is_none() {
            return self.send_snapshot(to, fx); // Extension: the entries were compacted.
        }
        let entries = self.log.batch(prev_index + 1, fx.config().max_batch);
        if !entries.is_empty() {
            leader.in_flight[to.index()].push_back(prev_index + entries.len());
        }
        self.send_append(to, prev_index, entries, fx);
    }

    /// Sends an AppendEntries request with the entries that follow `prev_index`.
    pub(super) fn send_append(
        &self,
        to: NodeId,
        prev_index: u64,
        entries: Entries<M>,
        fx: &mut Fx<'_, M>,
    ) {
        let RoleState::Leader(leader) = &self.role else { return };
        let prev_term = self.log.term_at(prev_index).unwrap_or_else(|| {
            panic!("the log ends at {}, before {prev_index}", self.log.last_index())
        });
        let (term, commit, round) = (self.current_term, self.commit_index, leader.rounds.latest());
        let append = Message::AppendEntries { term, prev_index, prev_term, entries, commit, round };
        fx.send(to, append);
    }

    /// Leaders, rule 3: "If successful: update nextIndex and matchIndex for follower" (Figure 2).
    /// `last_index` is the last index at which the follower's log is known to match the leader's.
    pub(super) fn handle_append_success(
        &mut self,
        from: NodeId,
        term: u64,
        last_index: u64,
        fx: &mut Fx<'_, M>,
    ) {
        let is_current = mutant!(fx, Bug::OldAckCounted, term == self.current_term, true);
        let RoleState::Leader(leader) = &mut self.role else { return };
        if !is_current {
            return;
        }
        // The match index never decreases, so a delayed acknowledgement changes nothing. It also
        // cannot exceed the leader's own log.
        let follower = from.index();
        let previous = leader.match_index[follower];
        let matched = last_index.min(self.log.last_index()).max(previous);
        leader.match_index[follower] = matched;
        leader.next_index[follower] = leader.next_index[follower].max(matched + 1);

        // Update the highest index that a majority has stored, for `advance_commit_index`.
        let match_index = |node: NodeId| leader.match_index[node.index()];
        leader.quorum.update(self.membership.current(), from, previous, match_index);
        while leader.in_flight[follower].front().is_some_and(|last| *last <= matched) {
            leader.in_flight[follower].pop_front();
        }
        leader.made_progress[follower] |= matched > previous; // Extension: pipelining
        self.finish_snapshot_transfer(from, matched); // Extension: snapshots

        self.advance_commit_index(fx);
        self.advance_change(fx); // Extension: membership changes
        if from != fx.me() {
            self.replicate_to(from, fx);
            self.continue_transfer(fx); // Extension: leadership transfer
        }
    }

    /// Leaders, rule 3: "If AppendEntries fails because of log inconsistency: decrement nextIndex
    /// and retry" (Figure 2). `last_index` is the end of the follower's log.
    pub(super) fn handle_append_rejection(
        &mut self,
        from: NodeId,
        term: u64,
        prev_index: u64,
        last_index: u64,
        conflict: Option<(u64, u64)>,
        fx: &mut Fx<'_, M>,
    ) {
        // The rejected entries started at `prev_index + 1`, so this is the decremented `nextIndex`.
        let mut next = prev_index;
        if let Some(hint) = conflict {
            // Extension: a conflict hint skips a whole term.
            next = next.min(self.next_index_after_conflict(prev_index, hint));
        }

        let Some(leader) = self.leader_in(term) else { return };
        let follower = from.index();
        let matched = leader.match_index[follower];
        // Ignore a rejection that does not answer a request from the current `nextIndex`. Also
        // ignore one at an index that the follower has acknowledged: either it is delayed, or the
        // follower has lost entries, which Raft cannot repair within a term.
        if leader.next_index[follower] != prev_index + 1 || prev_index <= matched {
            self.restart_broken_pipeline(from, prev_index, fx); // Extension: pipelining
            return;
        }

        // If the follower's log is shorter, jump to its end. Never go back into the matched prefix.
        let next = next.min(last_index + 1).max(matched + 1);
        leader.next_index[follower] = mutant!(fx, Bug::NextIndexNeverFalls, next, prev_index + 1);
        leader.in_flight[follower].clear();
        fx.count("append_rejections", 1);
        self.send_next_batch(from, fx);
    }

    /// Leaders, rule 4: "If there exists an N such that N > commitIndex, a majority of
    /// `matchIndex[i] >= N`, and `log[N].term == currentTerm`: set commitIndex = N" (Figure 2).
    fn advance_commit_index(&mut self, fx: &mut Fx<'_, M>) {
        let RoleState::Leader(leader) = &self.role else { return };
        // N is the highest index that a majority has stored. `QuorumIndex` in
        // `raft/quorum_index.rs` computes it, and `handle_append_success` keeps it up to date.
        let mut index = self.quorum_progress(&leader.quorum, &leader.match_index, fx);
        planted::miscount_replicas(self, leader, &mut index, fx);
        if index <= self.commit_index {
            return;
        }

        // Entry N must be from the current term. An older entry can be overwritten even if a
        // majority stores it (Section 5.4.2, Figure 8), so it is committed only indirectly,
        // together with a later entry from the current term.
        let term = self.current_term;
        let mut is_current_term = self.log.term_at(index) == Some(term);
        planted::break_commit_term_check(self, &mut is_current_term, fx);
        if !is_current_term {
            fx.count(probes::COMMIT_HELD_BACK.name, 1);
            return;
        }

        self.commit_index = index;
        fx.emit(Event::Committed { index, term, leader: true });
        self.apply_committed(fx);
        self.start_read_round(fx); // Extension: ReadIndex
    }

    /// Returns the leader state if this server is the leader of `term`.
    pub(super) fn leader_in(&mut self, term: u64) -> Option<&mut Leader> {
        match &mut self.role {
            RoleState::Leader(leader) if term == self.current_term => Some(leader),
            _ => None,
        }
    }
}
