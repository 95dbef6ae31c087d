//! Extension: membership changes (Section 6; thesis, chapter 4).
//!
//! ```text
//!   single-server  n1,n2,n3 -------------> n1,n2,n3,n4 -----------> n1,n2,n4
//!                   majorities of consecutive configurations always intersect
//!
//!   joint          n1,n2,n3 -----> n1,n2,n3 to n1,n4,n5 --------> n1,n4,n5
//!                   C_old          C_old,new: a majority of each   C_new
//! ```
//!
//! A configuration is a log entry. A server uses the latest one in its log, committed or not, and
//! reverts to the previous one if that entry is truncated. To rule out disjoint majorities, a
//! leader follows three rules:
//!
//! - It adds or removes one server at a time, or goes through a joint configuration.
//! - It appends a configuration only after the previous one is committed.
//! - It first commits an entry in its own term (Ongaro, raft-dev mailing list, 2015). Otherwise an
//!   earlier leader's uncommitted configuration could still form a disjoint majority.
//!
//! New servers first catch up as non-voting learners, in rounds. Each round replicates the entries
//! that the leader had when the round began. The servers are added once a round takes less than an
//! election timeout (thesis, 4.2.1).
//!
//! A leader that removes itself keeps replicating, without counting itself, and steps down when the
//! change is committed (thesis, 4.2.2). Removed servers are sent that commit index once, without
//! retransmission.

use rehearsal_protocols_common::configuration::{Configuration, Members};
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::LocalTime;

use super::replication::Leader;
use super::{RoleState, Server};
use crate::raft::config::MembershipChange;
use crate::raft::log::Command;
use crate::raft::quorum_index::QuorumIndex;
use crate::raft::{Bug, Fx, Message, Role, probes};

/// The configurations in a server's snapshot and log, each with its log index.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Membership {
    pub(super) me: NodeId,
    /// The initial configuration, or that of the snapshot.
    base: (u64, Configuration),
    /// The configurations in the log, oldest first.
    later: Vec<(u64, Configuration)>,
    /// The configuration in use.
    current: Configuration,
    /// All voters of `current`, including the old ones of a joint configuration.
    all_voters: Members,
}

impl Membership {
    /// Returns the initial configuration: the first `initial_members` servers, or all servers. Any
    /// other server starts with an empty configuration.
    pub(super) fn initial<M: Machine>(fx: &Fx<'_, M>) -> Membership {
        let (me, count) = (fx.me(), fx.config().initial_members.unwrap_or(u32::MAX));
        let first = Members::of(fx.all(Role::Server).take(count as usize));
        let base = Configuration::of(if first.contains(me) { first } else { Members::default() });
        let all_voters = base.all_voters();
        Membership { me, base: (0, base.clone()), later: Vec::new(), current: base, all_voters }
    }

    /// Returns the configuration in use: the latest in the log, committed or not (Section 6).
    pub(super) fn current(&self) -> &Configuration {
        &self.current
    }

    /// Returns whether `votes` is less than half of the voters, which rules out a quorum in
    /// constant time.
    pub(super) fn is_below_half(&self, votes: usize) -> bool {
        votes * 2 < self.current.voters.len()
    }

    /// Returns the initial configuration, or that of the snapshot.
    pub(super) fn base(&self) -> &Configuration {
        &self.base.1
    }

    /// Returns the log index of the latest configuration.
    pub(super) fn latest_index(&self) -> u64 {
        self.later.last().map_or(self.base.0, |latest| latest.0)
    }

    /// Returns the configuration before the latest, or the latest if it is the only one.
    pub(super) fn previous(&self) -> &Configuration {
        let before = self.later.len().checked_sub(2).map(|position| &self.later[position].1);
        before.unwrap_or(&self.base.1)
    }

    /// Returns whether this server may campaign: it is a voter, or its removal is not committed
    /// yet. A server that is being removed may be the only one that can win, and must then commit
    /// its own removal (thesis, 4.2.2).
    pub(super) fn is_promotable(&self, commit_index: u64) -> bool {
        let is_leaving = || self.latest_index() > commit_index && self.previous().contains(self.me);
        self.current.contains(self.me) || is_leaving()
    }

    /// Switches to the latest configuration at or before `index`. Returns whether it changed.
    fn select_configuration(&mut self, index: u64) -> bool {
        let known = self.later.iter().rev().find(|(at, _)| *at <= index);
        let latest = &known.unwrap_or(&self.base).1;
        let has_changed = self.current != *latest;
        if has_changed {
            self.current = latest.clone();
            self.all_voters = latest.all_voters();
        }
        has_changed
    }

    /// Records a configuration entry that was appended to the log.
    pub(super) fn append(&mut self, index: u64, configuration: Configuration) {
        self.later.push((index, configuration));
    }

    /// Discards the configurations at index `from` and later.
    pub(super) fn truncate<M: Machine>(&mut self, from: u64, fx: &Fx<'_, M>) {
        let before = self.later.len();
        self.later.retain(|(index, _)| *index < from);
        if self.later.len() < before && self.later.is_empty() {
            let first = || (self.base.0, Membership::initial(fx).base.1);
            self.base = mutant!(fx, Bug::RollbackPastSnapshot, self.base.clone(), first());
        }
    }

    /// Discards the configurations up to `index`, keeping the last of them as the base.
    pub(super) fn compact(&mut self, index: u64) {
        while self.later.first().is_some_and(|(at, _)| *at <= index) {
            self.base = self.later.remove(0);
        }
    }

    /// Makes a received snapshot's configuration the base, and keeps the later configurations.
    pub(super) fn rebase(&mut self, index: u64, configuration: Configuration) {
        self.compact(index);
        self.base = (index, configuration);
    }

    /// Makes a snapshot's configuration the base, and discards all others.
    pub(super) fn install(&mut self, index: u64, configuration: Configuration) {
        self.base = (index, configuration);
        self.later.clear();
    }

    /// Implements [`Bug::JointLostOnRestart`]: drops the old voters from every joint configuration.
    fn forget_outgoing(&mut self) {
        self.base.1.outgoing = None;
        self.later.iter_mut().for_each(|(_, configuration)| configuration.outgoing = None);
    }
}

/// A membership change that the leader is working on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Change {
    /// The requested set of voters.
    target: Members,
    /// The operator to notify on completion, and the index of its plan step.
    requester: (NodeId, u64),
    /// The learners' current catch-up round: the index that they must reach, and its start time.
    round: Option<(u64, LocalTime)>,
}

impl Leader {
    /// Recounts the quorums after a membership change.
    fn reconfigure(&mut self, configuration: &Configuration) {
        self.quorum = QuorumIndex::new(configuration, |node| self.match_index[node.index()]);
        self.rounds.reconfigure(configuration);
    }
}

impl<M: Machine> Server<M> {
    /// Returns whether this server may campaign: it is a voter, or its removal is not committed yet
    /// (thesis, 4.2.2).
    pub(super) fn is_promotable(&self, fx: &Fx<'_, M>) -> bool {
        let is_promotable = self.membership.is_promotable(self.commit_index);
        let is_voter = self.membership.current().contains(fx.me());
        mutant!(fx, Bug::RemovedNeverCampaigns, is_promotable, is_voter)
    }

    /// Handles the election timeout of a server that may not campaign. Returns `false`, and does
    /// nothing, if it may.
    ///
    /// A removed server is not told about new leaders, so it forgets the last one instead of
    /// redirecting clients there forever. Its timer stays off until a leader contacts it.
    pub(super) fn idles_as_non_voter(&mut self, fx: &mut Fx<'_, M>) -> bool {
        let is_non_voter = !self.is_promotable(fx);
        if is_non_voter {
            self.become_follower(None, fx);
        }
        is_non_voter
    }

    /// Switches to the latest configuration in the log. Must be called after a configuration entry
    /// is appended or removed.
    pub(super) fn reconfigure(&mut self, fx: &mut Fx<'_, M>) {
        let newest = mutant!(fx, Bug::ChangeAtApply, u64::MAX, self.last_applied);
        if self.membership.select_configuration(newest) {
            let configuration = self.membership.current().clone();
            if let RoleState::Leader(leader) = &mut self.role {
                leader.reconfigure(&configuration);
            }
            fx.emit(Event::Configured { configuration });
        }
    }

    /// Selects the configuration after recovery, and reports it to the invariants unless it is the
    /// default of all servers.
    pub(super) fn configure_at_start(&mut self, fx: &mut Fx<'_, M>) {
        mutant!(fx, Bug::JointLostOnRestart, (), self.membership.forget_outgoing());
        let first = self.membership.current().clone();
        self.reconfigure(fx);
        if *self.membership.current() == first && fx.config().initial_members.is_some() {
            fx.emit(Event::Configured { configuration: first });
        }
    }

    /// Returns all voters, including the old ones of a joint configuration.
    fn voters(&self) -> Members {
        self.membership.all_voters.clone()
    }

    /// Returns all voters except `me`.
    pub(super) fn other_voters(&self, me: NodeId) -> impl Iterator<Item = NodeId> + use<M> {
        self.voters().except(me)
    }

    /// Returns the servers to which a leader replicates: the other voters, learners, and removed
    /// servers that have not been sent the commit of their removal. Empty if this server is not the
    /// leader.
    pub(super) fn replication_targets(&self, me: NodeId) -> impl Iterator<Item = NodeId> + use<M> {
        self.followers().except(me)
    }

    fn followers(&self) -> Members {
        let (voters, RoleState::Leader(leader)) = (self.voters(), &self.role) else {
            return Members::default();
        };
        let is_announced = leader.announced_configuration >= self.membership.latest_index();
        let lasting = self.etcd.as_ref().map(|etcd| &etcd.learners).filter(|all| !all.is_empty());
        let learners = leader.change.as_ref().map(|change| &change.target).or(lasting);
        if is_announced && learners.is_none() {
            return voters;
        }
        let leaving = (!is_announced).then(|| self.membership.previous().all_voters());
        let others = leaving.iter().chain(learners).flat_map(Members::iter);
        Members::of(voters.iter().chain(others))
    }

    /// Records that a broadcast has carried the commit of the latest configuration, so that the
    /// leader stops sending to removed servers.
    pub(super) fn after_broadcast(&mut self) {
        let latest = self.membership.latest_index();
        if let RoleState::Leader(leader) = &mut self.role
            && latest <= self.commit_index
        {
            leader.announced_configuration = latest;
        }
    }

    /// Starts the membership change that the operator requests, replacing any different change in
    /// progress.
    pub(super) fn handle_change_members(
        &mut self,
        from: NodeId,
        step: u64,
        members: Members,
        fx: &mut Fx<'_, M>,
    ) {
        let leader = match &mut self.role {
            RoleState::Leader(leader) => {
                match &mut leader.change {
                    Some(change) if change.target == members => change.requester = (from, step),
                    change => {
                        *change =
                            Some(Change { target: members, requester: (from, step), round: None });
                    }
                }
                self.advance_change(fx);
                return;
            }
            RoleState::Follower { leader } => *leader,
            RoleState::PreCandidate { .. } | RoleState::Candidate { .. } | RoleState::Damaged => {
                None
            }
        };
        fx.send(from, Message::AdminRedirect { step, leader });
    }

    /// Continues a membership change after the commit index has advanced.
    pub(super) fn advance_change_after_commit(&mut self, fx: &mut Fx<'_, M>) {
        self.reconfigure(fx);
        self.advance_change(fx);
    }

    /// Takes the next step of a membership change, if the rules in the module documentation allow
    /// it: leaves a joint configuration, reports completion, steps down, or appends the next
    /// configuration.
    pub(super) fn advance_change(&mut self, fx: &mut Fx<'_, M>) {
        let RoleState::Leader(leader) = &self.role else { return };
        let current = self.membership.current();
        let is_member = current.contains(fx.me());
        if leader.change.is_none() && current.outgoing.is_none() && is_member {
            return;
        }
        let is_committed = self.membership.latest_index() <= self.commit_index;
        if !mutant!(fx, Bug::ChangesOverlap, is_committed, true) {
            return;
        }
        let in_own_term = self.log.term_at(self.commit_index) == Some(self.current_term);
        if !mutant!(fx, Bug::ChangeBeforeCommit, in_own_term, true) {
            fx.count(probes::CHANGE_HELD_BACK.name, 1);
            return;
        }
        if current.outgoing.is_some() {
            let voters = current.voters.clone();
            return self.append_configuration(Configuration::of(voters), fx);
        }
        let done = leader.change.as_ref().filter(|change| change.target == current.voters);
        if let Some(Change { requester: (operator, step), .. }) = done {
            fx.send(*operator, Message::AdminDone { step: *step });
            if let RoleState::Leader(leader) = &mut self.role {
                leader.change = None;
            }
        }
        if !is_member {
            fx.count(probes::LEADER_REMOVED.name, 1);
            self.broadcast_append(fx); // Announce the commit before stepping down.
            self.become_follower(None, fx);
        } else if let Some(next) = self.next_configuration(fx) {
            self.append_configuration(next, fx);
        }
    }

    /// Returns the next configuration on the way to the target, or `None` while new servers are
    /// still catching up or if no change is in progress.
    fn next_configuration(&mut self, fx: &Fx<'_, M>) -> Option<Configuration> {
        let RoleState::Leader(leader) = &mut self.role else { return None };
        let change = leader.change.as_mut()?;
        let voters = &self.membership.current().voters;
        let is_new = |node: &NodeId| !voters.contains(*node);
        let at_once = match fx.config().membership {
            MembershipChange::Joint => usize::MAX,
            MembershipChange::SingleServer => 1,
        };
        let new = Members::of(change.target.iter().filter(is_new).take(at_once));
        let matches = |end: u64| new.iter().all(|node| leader.match_index[node.index()] >= end);
        let timeout = fx.config().election_timeout.lo;
        let is_ready = match change.round {
            _ if new.is_empty() => true,
            Some((end, _)) if !matches(end) => return None, // The round is not finished.
            Some((_, began)) => fx.now().since(began) < timeout,
            None => false,
        };
        if !is_ready {
            change.round = Some((self.log.last_index(), fx.now()));
            return None;
        }
        change.round = None;
        let both =
            || Configuration { voters: change.target.clone(), outgoing: Some(voters.clone()) };
        let swap = || Configuration::of(change.target.clone());
        match fx.config().membership {
            MembershipChange::Joint => Some(mutant!(fx, Bug::SwapWithoutJoint, both(), swap())),
            MembershipChange::SingleServer => {
                let leaves = |node: &NodeId| !change.target.contains(*node);
                let others = voters.iter().filter(leaves).filter(|node| *node != fx.me());
                let leaving = others.chain([fx.me()]).find(leaves);
                let added = new.iter().next().map(|node| voters.with(node));
                added.or(leaving.map(|node| voters.without(node))).map(Configuration::of)
            }
        }
    }

    pub(super) fn append_configuration(
        &mut self,
        configuration: Configuration,
        fx: &mut Fx<'_, M>,
    ) {
        fx.count("configurations_appended", 1);
        self.append_and_replicate(Command::Configure(configuration), fx);
    }
}
