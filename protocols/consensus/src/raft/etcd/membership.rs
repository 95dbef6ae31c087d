//! Adding, promoting and removing members (`mayAddMember`, `mayPromoteMember`, `mayRemoveMember`).
//!
//! Raft's configurations hold the voters. Like etcd's list of members, the learners are part of the
//! replicated state: each server has one of the highest keys, which is 1 while it is a learner.

use rehearsal_protocols_common::configuration::{Configuration, Members};
use rehearsal_protocols_common::kv::{KeyValue, Operation, Reply};
use rehearsal_protocols_common::session::Session;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::Span;

use super::member::Member;
use super::{Fx, Message, RaftMessage, is_initial_member, settings};
use crate::raft::Role;
use crate::raft::log::Command;
use crate::raft::settings::{JoinAs, Profile};

/// How long a peer must have been connected to count as healthy (`HealthInterval`).
const HEALTH_INTERVAL: Span = Span::secs(5);

#[derive(Debug, Default)]
pub(super) struct Membership {
    /// A promoted learner stays in this set until the next entry clears its key.
    pub(super) learners: Members,
    /// The highest log index at which, according to a leader, this server was not a member.
    removed_at: u64,
    /// The operator, its step, and the members that it has asked for.
    request: Option<(NodeId, u64, Members)>,
    /// The log index of this leader's latest change of a learner.
    learner_index: u64,
    /// The commit index, configuration index and `is_removed` that `learners` and the links reflect.
    refreshed: Option<(u64, u64, bool)>,
}

impl Membership {
    pub(super) fn request(&mut self, operator: NodeId, step: u64, members: Members) {
        self.request = Some((operator, step, members));
    }
}

#[derive(Clone, Copy)]
enum Change {
    AddVoter,
    AddLearner,
    Promote,
    RemoveLearner,
    RemoveVoter,
}

fn key_of(server: NodeId) -> u64 {
    u64::MAX - u64::from(server.0)
}

impl Member {
    pub(super) fn refresh_members(&mut self, fx: &mut Fx<'_>) {
        let state =
            (self.server.commit_index(), self.server.configuration_index(), self.is_removed());
        if self.membership.refreshed.replace(state) == Some(state) {
            return;
        }
        let is_learner =
            |id: &NodeId| match self.server.replica().read(&Operation::Get { key: key_of(*id) }) {
                Some(Reply::Value(value)) if !value.tokens().is_empty() => *value.tokens() == [1],
                _ => is_initial_member(*id, fx) && settings(fx).never_votes(*id),
            };
        self.membership.learners = Members::of(fx.all(Role::Server).filter(is_learner));
        self.server.set_learners(self.membership.learners.clone());
        let peers = if self.is_member() { self.members() } else { Members::default() };
        self.links.set_members(&peers, fx);
    }

    fn members(&self) -> Members {
        Members::of(self.server.voting_members().iter().chain(self.membership.learners.iter()))
    }

    pub(super) fn reject_if_removed(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        self.refresh_members(fx);
        let server = &self.server;
        let is_member =
            server.voting_members().contains(peer) || self.membership.learners.contains(peer);
        if !is_member
            && peer != self.me
            && server.is_established_leader()
            && server.is_configuration_accepted()
        {
            let index = server.commit_index().max(server.configuration_index());
            fx.send(peer, Message::Removed { index });
        }
    }

    pub(super) fn on_removed(&mut self, index: u64) {
        if index >= self.server.configuration_index() && !self.is_leader() {
            self.membership.removed_at = self.membership.removed_at.max(index);
        }
    }

    /// Returns whether this server was removed by an entry that it has not applied.
    pub(super) fn is_removed(&self) -> bool {
        self.membership.removed_at > self.server.commit_index()
    }

    /// Makes the next change that the operator's request needs. The operator repeats a refused request.
    pub(super) fn advance_change(&mut self, is_current: bool, fx: &mut Fx<'_>) {
        if !self.is_leader() {
            (self.membership.request, self.membership.learner_index) = (None, 0);
        }
        let Some((operator, step, target)) = self.membership.request.clone() else { return };
        let commit = self.server.commit_index();
        if !is_current || self.membership.learner_index > commit || self.server.is_transferring() {
            return;
        }
        let is_caught_up =
            |id| self.server.match_index(id) * 10 >= self.server.match_index(self.me) * 9;
        match self.next_change(&target, fx) {
            None if self.server.is_configuration_accepted() => {
                fx.send(operator, Message::Raft(RaftMessage::AdminDone { step }));
                self.membership.request = None;
            }
            None => {}
            Some(_) if self.server.configuration_index() > commit => {}
            Some((Change::Promote, learner)) if !is_caught_up(learner) => {}
            Some((change, server)) if self.is_safe(change, server, fx) => {
                if matches!(change, Change::AddVoter | Change::AddLearner) {
                    self.server.reset_progress(server);
                }
                let command = self.command_for(change, server);
                self.propose(command, fx);
            }
            Some(_) => {
                fx.count("membership_changes_refused", 1);
                self.membership.request = None;
            }
        }
    }

    /// Adds members before it removes any, and removes the leader last.
    fn next_change(&self, target: &Members, fx: &Fx<'_>) -> Option<(Change, NodeId)> {
        let (voters, learners, settings) =
            (self.server.voting_members(), &self.membership.learners, settings(fx));
        let addition = |id| match (voters.contains(id), learners.contains(id)) {
            (true, true) => Some((Change::RemoveLearner, id)),
            (true, false) => None,
            (false, true) => (!settings.never_votes(id)).then_some((Change::Promote, id)),
            _ if settings.never_votes(id) || settings.join_as == Some(JoinAs::Learner) => {
                Some((Change::AddLearner, id))
            }
            _ => Some((Change::AddVoter, id)),
        };
        target.iter().find_map(addition).or_else(|| {
            let members = self.members();
            let id = members
                .iter()
                .filter(|id| !target.contains(*id))
                .min_by_key(|id| *id == self.me)?;
            Some((
                if learners.contains(id) { Change::RemoveLearner } else { Change::RemoveVoter },
                id,
            ))
        })
    }

    /// `--strict-reconfig-check`.
    fn is_safe(&self, change: Change, server: NodeId, fx: &Fx<'_>) -> bool {
        let (voters, settings) = (self.server.voting_members(), settings(fx));
        let connected = || self.links.active().filter(|(id, _)| voters.contains(*id));
        let healthy =
            1 + connected().filter(|(_, since)| fx.now().since(*since) >= HEALTH_INTERVAL).count();
        match change {
            // etcd needs the old majority for a removal, even without the check.
            Change::RemoveVoter
                if voters.len() == 1 || connected().count() + 1 < voters.majority() =>
            {
                false
            }
            _ if settings.strict_reconfig_check == Some(false) => true,
            Change::Promote | Change::RemoveLearner => true,
            Change::AddVoter | Change::AddLearner => {
                let is_majority_enough = settings.profile != Some(Profile::Etcd34);
                healthy == voters.len()
                    || (is_majority_enough && healthy >= voters.with(server).majority())
            }
            Change::RemoveVoter => {
                let is_down = server != self.me && connected().all(|(id, _)| id != server);
                is_down || healthy > voters.without(server).majority()
            }
        }
    }

    fn command_for(&mut self, change: Change, server: NodeId) -> Command<KeyValue> {
        let voters = self.server.voting_members();
        let token = match change {
            Change::AddVoter | Change::Promote => {
                return Command::Configure(Configuration::of(voters.with(server)));
            }
            Change::RemoveVoter => {
                return Command::Configure(Configuration::of(voters.without(server)));
            }
            Change::AddLearner => 1,
            Change::RemoveLearner => 0,
        };
        let serial = self.server.last_index() + 1;
        self.membership.learner_index = serial;
        let session = Session { client: self.me, incarnation: self.server.status().epoch, slot: 0 };
        Command::Apply { session, serial, operation: Operation::Put { key: key_of(server), token } }
    }
}
