//! Extension: leadership transfer (thesis, 3.10).
//!
//! ```text
//!   n1 leader  --entries--.      .--*--TimeoutNow--.             (term 1: follower)
//!   n2          ..........*------'                 *-- campaigns in term 2 immediately
//!   n3          ......................................*-- votes despite leader_stickiness
//! ```
//!
//! The leader stops accepting client requests, brings the target's log up to date, and sends it
//! `TimeoutNow`. If it still leads after the maximum election timeout, it aborts the transfer.

use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::LocalTime;

use super::{RoleState, Server};
use crate::raft::{Fx, Message, probes};

/// A leadership transfer in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct LeadershipTransfer {
    to: NodeId,
    since: LocalTime,
    /// The operator that requested the transfer, and the index of its plan step.
    requester: (NodeId, u64),
}

impl<M: Machine> Server<M> {
    /// Starts a leadership transfer to `to`, unless one is already in progress. The operator keeps
    /// retrying its request, and `to` reports completion when it receives the request as leader.
    pub(super) fn handle_transfer_leadership(
        &mut self,
        from: NodeId,
        step: u64,
        to: NodeId,
        fx: &mut Fx<'_, M>,
    ) {
        let (me, since) = (fx.me(), fx.now());
        let hint = match &mut self.role {
            RoleState::Leader(_) if to == me => return fx.send(from, Message::AdminDone { step }),
            RoleState::Leader(leader) => {
                let requester = (from, step);
                leader.transfer.get_or_insert(LeadershipTransfer { to, since, requester });
                return self.continue_transfer(fx);
            }
            RoleState::Follower { leader } => *leader,
            RoleState::PreCandidate { .. } | RoleState::Candidate { .. } | RoleState::Damaged => {
                None
            }
        };
        fx.send(from, Message::AdminRedirect { step, leader: hint });
    }

    /// Sends `TimeoutNow` if the target's log is up to date, or aborts a transfer that has timed
    /// out. Called on every heartbeat and acknowledgement.
    pub(super) fn continue_transfer(&mut self, fx: &mut Fx<'_, M>) {
        let (term, last_index) = (self.current_term, self.log.last_index());
        let RoleState::Leader(leader) = &mut self.role else { return };
        let Some(LeadershipTransfer { to, since, .. }) = leader.transfer else { return };
        if fx.now().since(since) >= fx.config().election_timeout.hi {
            self.abort_transfer(fx);
        } else if leader.match_index[to.index()] == last_index {
            leader.sent_timeout_now = true;
            fx.send(to, Message::TimeoutNow { term });
        }
    }

    /// Gives up the transfer in progress, if there is one.
    pub(super) fn abort_transfer(&mut self, fx: &mut Fx<'_, M>) {
        if let RoleState::Leader(leader) = &mut self.role
            && let Some(LeadershipTransfer { requester, .. }) = leader.transfer.take()
        {
            fx.count(probes::TRANSFER_GIVEN_UP.name, 1);
            fx.send(requester.0, Message::AdminDone { step: requester.1 });
        }
    }

    /// Starts an election at the current leader's request. A request from an earlier term is
    /// ignored, because the current leader may hold a lease.
    pub(super) fn handle_timeout_now(&mut self, from: NodeId, term: u64, fx: &mut Fx<'_, M>) {
        let is_follower =
            matches!(self.role, RoleState::Follower { leader } if leader == Some(from));
        if is_follower && term == self.current_term && self.is_promotable(fx) {
            fx.count(probes::LEADERSHIP_TRANSFERRED.name, 1);
            self.become_candidate(true, fx);
        }
    }
}
