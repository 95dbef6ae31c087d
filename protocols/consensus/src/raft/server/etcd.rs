//! Extension: where etcd's Raft library (`raft.go`) differs from the paper, and what it offers to the
//! [member](crate::raft::etcd) that runs it.
//!
//! - A heartbeat carries no entries. Only a rejection causes a retransmission.
//! - The leader announces a new commit index at once, because followers answer clients too.
//! - A snapshot is one stream, which fails with its connection.
//! - Once per minimum election timeout, the leader checks its quorum and aborts any transfer.
//! - A server ignores a candidate from an older term, and any candidate while it has a leader.

use rehearsal_protocols_common::configuration::{Configuration, Members};
use rehearsal_protocols_common::session::Replica;
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::sorted::{SortedMap, SortedSet};

use super::replication::Leader;
use super::{RoleState, Server};
use crate::raft::log::{Command, Entries};
use crate::raft::ticker::election_ticks;
use crate::raft::{Fx, Message, Raft, Timer, probes};

/// What a leader keeps in addition to the paper's state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Library {
    pub(super) learners: Members,
    /// The ticks since the last quorum check (`electionElapsed`).
    ticks: u64,
    /// The servers that have replied since then (`RecentActive`).
    active: SortedSet<NodeId>,
    /// The heartbeat round of the last retransmission to each follower.
    retransmitted: SortedMap<NodeId, u64>,
}

impl<M: Machine> Server<M> {
    /// Makes a new server behave like etcd's. `voters` is empty unless it is an initial member.
    pub(in crate::raft) fn for_etcd(mut self, voters: Members) -> Server<M> {
        self.membership.install(0, Configuration::of(voters));
        self.etcd = Some(Box::default());
        self
    }

    fn library(&mut self) -> &mut Library {
        self.etcd.get_or_insert_default()
    }

    fn leading(&self) -> Option<&Leader> {
        if let RoleState::Leader(leader) = &self.role { Some(leader) } else { None }
    }

    /// Like [`Server::step`], with etcd's rules.
    pub(in crate::raft) fn step_as_etcd(&mut self, input: Input<Raft<M>>, fx: &mut Fx<'_, M>) {
        if self.leader().is_none() {
            self.last_leader_contact = None;
            let learners = self.library().learners.clone();
            *self.library() = Library { learners, ..Library::default() };
        }
        let commit = self.commit_index;
        match input {
            Input::Timer(Timer::Heartbeat) => self.tick(fx),
            Input::Message { from, ref body } if self.intercept(from, body, fx) => {}
            input => self.step(input, fx),
        }
        if self.commit_index > commit {
            for peer in self.replication_targets(fx.me()) {
                self.send_position(peer, fx);
            }
        }
    }

    /// Returns `true` if the paper's handler must not see this message.
    fn intercept(&mut self, from: NodeId, message: &Message<M>, fx: &mut Fx<'_, M>) -> bool {
        let (is_leader, current) = (self.leading().is_some(), self.current_term);
        match *message {
            Message::RequestVote { term, .. } if term < current => true,
            Message::RequestVote { term, transfer: false, .. } | Message::PreVote { term, .. } => {
                is_leader && term > current && fx.config().leader_stickiness
            }
            Message::AppendReply { term, success, prev_index, round, .. }
                if is_leader && term == current =>
            {
                self.library().active.insert(from);
                !success && self.retransmit(from, prev_index, round, fx)
            }
            Message::ChunkReply { term, .. } if term == current => {
                self.library().active.insert(from);
                false
            }
            Message::TransferLeadership { step, to } if is_leader => {
                let is_voter = self.voting_members().contains(to);
                if !is_voter {
                    fx.send(from, Message::AdminDone { step }); // "bad leader transferee"
                } else if !self.is_transferring() && to != fx.me() {
                    self.library().ticks = 0;
                }
                !is_voter
            }
            _ => false,
        }
    }

    /// Handles a rejection that shows a gap in the pipeline or the need for a snapshot, and returns
    /// `false` for any other. All messages after a gap are rejected, so only the first one counts.
    fn retransmit(&mut self, to: NodeId, prev_index: u64, round: u64, fx: &mut Fx<'_, M>) -> bool {
        let (RoleState::Leader(leader), Some(library)) = (&mut self.role, &mut self.etcd) else {
            return false;
        };
        let needs_snapshot = leader.next_to_send(to) <= self.log.base_index();
        if !needs_snapshot && !leader.in_flight[to.index()].contains(&prev_index) {
            return false;
        }
        if round == 0 || library.retransmitted.get(&to).is_none_or(|last| round > *last) {
            library.retransmitted.insert(to, leader.rounds.latest());
            leader.in_flight[to.index()].clear();
            self.send_next_batch(to, fx);
        }
        true
    }

    /// The leader's tick (`tickHeartbeat`).
    fn tick(&mut self, fx: &mut Fx<'_, M>) {
        if self.leading().is_none() {
            return;
        }
        let (me, library) = (fx.me(), self.library());
        library.ticks += 1;
        if library.ticks >= election_ticks(fx.config()).start {
            library.ticks = 0;
            let active = std::mem::take(&mut library.active);
            if fx.config().check_quorum
                && !self.is_quorum(|id| id == me || active.contains(&id), fx)
            {
                fx.count(probes::LEADER_DESERTED.name, 1);
                return self.become_follower(None, fx);
            }
            self.abort_transfer(fx);
        }
        self.start_round(fx);
        for peer in self.replication_targets(me) {
            self.send_position(peer, fx);
        }
        self.after_broadcast();
        self.arm_heartbeat(fx);
    }

    /// Sends an empty AppendEntries that follows the entries or the snapshot in flight.
    fn send_position(&self, to: NodeId, fx: &mut Fx<'_, M>) {
        let sent = self.leading().map_or(0, |leader| leader.next_to_send(to) - 1);
        self.send_append(to, sent.max(self.log.base_index()), Entries::of(&[]), fx);
    }

    /// Ends the snapshot transfers whose connection has failed (`ReportSnapshot`).
    pub(in crate::raft) fn abort_snapshots(&mut self, is_connected: impl Fn(NodeId) -> bool) {
        self.outgoing_snapshots.retain(|peer, _| is_connected(*peer));
    }

    /// Shortens the first election timeout, as if `ticks` had passed since the start.
    pub(in crate::raft) fn advance_ticks(&self, ticks: u64, fx: &mut Fx<'_, M>) {
        if let (RoleState::Follower { leader: None }, Some(ticker)) = (&self.role, self.ticker) {
            fx.arm(Timer::Election, ticker.remaining_timeout(fx.now(), ticks));
        }
    }

    /// Appends a command to the leader's log.
    pub(in crate::raft) fn propose(&mut self, command: Command<M>, fx: &mut Fx<'_, M>) {
        let Command::Configure(next) = command else {
            return self.append_and_replicate(command, fx);
        };
        // A new voter has had no time to reply.
        if let Some(added) = next.voters.iter().find(|id| !self.voting_members().contains(*id)) {
            self.library().active.insert(added);
        }
        self.append_configuration(next, fx);
    }

    /// Forgets what a server acknowledged as an earlier member, because it may have a new disk.
    pub(in crate::raft) fn reset_progress(&mut self, server: NodeId) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        leader.match_index[server.index()] = 0;
        leader.next_index[server.index()] = self.log.last_index() + 1;
        leader.in_flight[server.index()].clear();
        self.outgoing_snapshots.remove(&server);
    }

    /// Starts a heartbeat round for a ReadIndex request.
    pub(in crate::raft) fn confirm_leadership(&mut self, fx: &mut Fx<'_, M>) {
        self.start_round(fx);
        self.broadcast_round(fx);
    }

    /// Returns a leader's latest confirmed round, and the latest that it has started.
    pub(in crate::raft) fn rounds(&self) -> (u64, u64) {
        self.leading().map_or((0, 0), |leader| (leader.rounds.confirmed(), leader.rounds.latest()))
    }

    /// Returns the known leader, which may be this server.
    pub(in crate::raft) fn leader(&self) -> Option<NodeId> {
        self.leading().map(|_| self.membership.me).or(self.followed_leader())
    }

    pub(in crate::raft) fn is_transferring(&self) -> bool {
        self.leading().is_some_and(|leader| leader.transfer.is_some())
    }

    pub(in crate::raft) fn match_index(&self, server: NodeId) -> u64 {
        self.leading().map_or(0, |leader| leader.match_index[server.index()])
    }

    /// Returns the commit index, up to which all entries are also applied.
    pub(in crate::raft) fn commit_index(&self) -> u64 {
        self.commit_index
    }

    pub(in crate::raft) fn last_index(&self) -> u64 {
        self.log.last_index()
    }

    pub(in crate::raft) fn replica(&self) -> &Replica<M> {
        &self.replica
    }

    pub(in crate::raft) fn voting_members(&self) -> &Members {
        &self.membership.current().voters
    }

    pub(in crate::raft) fn set_learners(&mut self, learners: Members) {
        self.library().learners = learners;
    }

    /// Returns the log index of the latest configuration.
    pub(in crate::raft) fn configuration_index(&self) -> u64 {
        self.membership.latest_index()
    }

    /// Returns whether etcd would have applied the latest configuration, for which it needs only a
    /// majority of the previous voters.
    pub(in crate::raft) fn is_configuration_accepted(&self) -> bool {
        let index = self.configuration_index();
        index <= self.commit_index
            || self.membership.previous().has_quorum(|id| self.match_index(id) >= index)
    }
}
