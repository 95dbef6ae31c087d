//! Reports a server's state to the simulator, for traces, replays and health checks.

use rehearsal_protocols_common::configuration::Configuration;
use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_protocols_common::events::consensus::Voter;
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::protocol::{NodeId, NodeStatus};
use rehearsal_sim::record::WarningKind;
use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::view::View;

use super::{RoleState, Server};
use crate::raft::OUTSIDER;

impl<M: Machine> Server<M> {
    /// Returns the server's role and term. Two servers can be leaders at once in different terms,
    /// until the older one sees the higher term.
    pub(in crate::raft) fn status(&self) -> NodeStatus {
        let rank = match self.role {
            RoleState::Follower { .. } if !self.membership.is_promotable(self.commit_index) => {
                OUTSIDER
            }
            RoleState::Follower { .. } => "follower",
            RoleState::PreCandidate { .. } => "pre-candidate",
            RoleState::Candidate { .. } => "candidate",
            RoleState::Leader(_) => "leader",
            RoleState::Damaged => DAMAGED,
        };
        NodeStatus { rank, epoch: self.current_term }
    }

    /// Returns whether the server knows a leader, or is not a voter.
    pub(in crate::raft) fn is_healthy(&self) -> bool {
        matches!(self.role, RoleState::Leader(_) | RoleState::Follower { leader: Some(_) })
            || self.status().rank == OUTSIDER
    }

    /// Returns what decides an election: the term and index of the last entry, and the
    /// configuration. Returns `None` for a damaged server.
    pub(in crate::raft) fn election_view(&self) -> Option<((u64, u64), &Configuration)> {
        let last = (self.log.last_term(), self.log.last_index());
        (!matches!(self.role, RoleState::Damaged)).then(|| (last, self.membership.current()))
    }

    /// Returns whether a correct server in this state would start elections.
    pub(in crate::raft) fn may_campaign(&self) -> bool {
        self.membership.is_promotable(self.commit_index)
    }

    /// Returns whether a follower's log is empty although it acknowledged entries to this leader.
    pub(in crate::raft) fn has_lost_follower(&self, id: NodeId, follower: &Server<M>) -> bool {
        follower.log.last_index() == 0
            && matches!(&self.role, RoleState::Leader(leader) if leader.match_index[id.index()] > 0)
    }

    pub(in crate::raft) fn warn_if_not_refilled(&self, run: &mut Assessment) {
        let is_empty = self.log.last_index() == 0 && self.followed_leader().is_some();
        if is_empty && run.metric("disks_wiped") > 0 {
            let me = Voter(self.membership.me);
            let text = format!("{me} is still empty: only a new leader refills a wiped follower");
            run.warn_as(WarningKind::Fault, &text);
        }
    }

    pub(in crate::raft) fn view(&self, view: &mut View) {
        view.field("rank", self.status().rank);
        if let RoleState::Damaged = self.role {
            return; // A damaged server has not recovered any state.
        }
        view.field("current_term", self.current_term);
        let name = |view: &mut View, field, node| match node {
            Some(node) => view.field(field, Voter(node)),
            None => view.field(field, "nobody"),
        };
        name(view, "voted_for", self.voted_for);
        view.field("commit_index", self.commit_index);
        view.field("last_applied", self.last_applied);
        match &self.role {
            RoleState::Follower { leader } => name(view, "leader", *leader),
            RoleState::PreCandidate { votes } => view.field("pre_votes", votes.len()),
            RoleState::Candidate { votes } => {
                let count = votes.iter().collect::<SortedSet<_>>().len();
                view.field("votes", count);
                // Joint consensus needs two majorities, which one tally cannot show.
                let configuration = self.membership.current();
                if configuration.outgoing.is_none() {
                    let voters = configuration.voters.len();
                    view.tally("votes", count, voters / 2 + 1, voters);
                }
            }
            RoleState::Leader(leader) => {
                view.field("next_index", format_args!("{:?}", leader.next_index));
                view.field("match_index", format_args!("{:?}", leader.match_index));
                view.field("pending", leader.pending.len());
                if !self.pending_reads.is_empty() {
                    view.field("reads", self.pending_reads.len());
                }
            }
            RoleState::Damaged => {}
        }
        let cells = self.log.iter().map(|entry| format!("{} {:?}", entry.term, entry.command));
        view.log("log", self.log.base_index() + 1, cells, self.commit_index);
        let terms = self.log.iter().rev().map(|entry| entry.term);
        view.epochs_as("term", "entries", self.log.last_index(), terms);
    }
}
