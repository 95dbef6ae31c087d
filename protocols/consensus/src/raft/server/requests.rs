//! Client requests, and applying committed entries to the state machine (Sections 5.3 and 8).
//!
//! ```text
//!   client1  --append 7--.            x--ok--.   (timeout)   --append 7--.        .--> ok
//!   n1       ............*--commit--apply 7--'  (crashes)                |        |
//!   n2       .....................apply 7 ...... leader .................*-cached-'
//! ```
//!
//! A client that times out cannot know whether its operation took effect, so it retries. The
//! replicated state ([`Replica`](rehearsal_protocols_common::session::Replica)) therefore includes
//! each session's latest sequence number and response. A retry gets the cached response, even from
//! another leader, and the operation takes effect only once (thesis, 6.3).

use rehearsal_protocols_common::events::consensus::{Base, Event};
use rehearsal_protocols_common::retrying_client::DedupStatus;
use rehearsal_protocols_common::session::Session;
use rehearsal_protocols_common::state_machine::{Machine, OperationOf};
use rehearsal_sim::sorted::SortedMap;

use super::{RoleState, Server, planted};
use crate::raft::log::Command;
use crate::raft::{Fx, Message, probes};

impl<M: Machine> Server<M> {
    /// Leaders, rule 2: "If command received from client: append entry to local log, respond after
    /// entry applied to state machine" (Figure 2). By default, reads also go through the log.
    ///
    /// A deposed leader may still accept a request, but it cannot commit it.
    pub(super) fn handle_client_request(
        &mut self,
        session: Session,
        serial: u64,
        operation: OperationOf<M>,
        fx: &mut Fx<'_, M>,
    ) {
        let RoleState::Leader(leader) = &self.role else {
            return self.redirect_client(session, serial, fx);
        };
        if leader.transfer.is_some() {
            return self.redirect_client(session, serial, fx); // Extension: leadership transfer
        }
        planted::forget_session(&mut self.replica, session, fx);
        match self.replica.lookup(session, serial) {
            DedupStatus::New => {}
            // The request was already applied: it is a duplicate, or its response was lost.
            DedupStatus::Done(reply) => {
                fx.count(probes::ANSWERED_FROM_SESSION.name, 1);
                return fx.send(session.client, Message::Response { session, serial, reply });
            }
            // A later request of this session has been applied, so nobody waits for this one.
            DedupStatus::Over => return,
        }
        if leader.pending.get(&session).is_some_and(|pending| *pending >= serial) {
            return; // The request is already in the log, and `apply_committed` will respond.
        }
        if self.try_read_without_log((session, serial), &operation, fx) {
            return; // Extension: ReadIndex and leases
        }
        if let RoleState::Leader(leader) = &mut self.role {
            leader.pending.insert(session, serial);
        }
        self.append_and_replicate(Command::Apply { session, serial, operation }, fx);
    }

    /// Rejects a client's request, and names the current leader if this server follows one.
    fn redirect_client(&self, session: Session, serial: u64, fx: &mut Fx<'_, M>) {
        let leader = self.followed_leader();
        fx.send(session.client, Message::Redirect { session, serial, leader });
    }

    /// All Servers, rule 1: "If commitIndex > lastApplied: increment lastApplied, apply
    /// `log[lastApplied]` to state machine" (Figure 2). The leader also responds to the client.
    pub(super) fn apply_committed(&mut self, fx: &mut Fx<'_, M>) {
        while self.last_applied < self.commit_index {
            let index = self.last_applied + 1;
            let Some(entry) = self.log.get(index) else {
                panic!("commit_index {} is beyond the end of the log", self.commit_index)
            };
            self.last_applied = index;
            // The digests and the `Applied` events are only for the invariants.
            let (term, command_digest) = (entry.term, entry.command.digest());
            self.applied_digest = Base::after(self.applied_digest, term, command_digest);
            let applied = |is_executed, responds_to_client| Event::Applied {
                index,
                term,
                command: command_digest,
                effect: is_executed,
                answers: responds_to_client,
            };
            let Command::Apply { session, serial, operation } = &entry.command else {
                // No-ops and configurations are not executed, and have no client to respond to.
                fx.emit(applied(false, false));
                continue;
            };
            let (session, serial) = (*session, *serial);
            planted::forget_session(&mut self.replica, session, fx);
            // A retried request can be in the log twice. The replica executes only the first copy.
            let is_executed = self.replica.lookup(session, serial) == DedupStatus::New;
            let reply = self.replica.apply(session, serial, operation);
            let responds_to_client = matches!(self.role, RoleState::Leader(_)) && reply.is_some();
            fx.emit(applied(is_executed, responds_to_client));
            if let (RoleState::Leader(leader), Some(reply)) = (&mut self.role, reply) {
                leader.pending.remove(&session);
                if self.etcd.is_some() {
                    continue; // Extension: in etcd, the member that received the request responds.
                }
                fx.send(session.client, Message::Response { session, serial, reply });
            }
        }
        self.advance_change_after_commit(fx); // Extension: membership changes
        self.compact_if_due(fx); // Extension: snapshots
    }

    /// Returns the sequence number of each session's request that is in the log but not applied.
    pub(super) fn unapplied_requests(&self) -> SortedMap<Session, u64> {
        let unapplied = (self.last_applied + 1..=self.log.last_index())
            .filter_map(|index| self.log.get(index))
            .filter_map(|entry| match &entry.command {
                Command::Apply { session, serial, .. } => Some((*session, *serial)),
                Command::Noop | Command::Configure(_) => None,
            });
        unapplied.collect()
    }
}
