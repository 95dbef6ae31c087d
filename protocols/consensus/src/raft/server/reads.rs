//! Extension: ReadIndex and lease reads, which bypass the log (thesis, 6.4).
//!
//! ```text
//!   client1  --get--.                                                 .--> [17]
//!   n1 leader       *--round 7--.                   (majority)--------'
//!   n2               ...........*--7--.
//!   n3               ...........x
//! ```
//!
//! **ReadIndex.** A leader's state is up to date, but it may have been deposed without knowing. A
//! read therefore waits until a majority acknowledges a heartbeat round that started after the read
//! arrived. Reads that arrive during a round share the next one. Reads also wait until the leader
//! has committed an entry in its term, because only then is its commit index current. This
//! implementation applies entries in the step that commits them, so it does not need to record the
//! read index itself.
//!
//! **Leases.** With `leader_stickiness`, followers do not vote for the minimum election timeout
//! after a heartbeat. For that long after the start of a confirmed round, the leader can serve
//! reads immediately. The leader and the followers measure this time on different clocks, so the
//! lease is shortened by `lease_margin`. No margin is safe if the leader's clock stops, as in a
//! suspended virtual machine.

use rehearsal_protocols_common::session::Session;
use rehearsal_protocols_common::state_machine::{Machine, OperationOf};
use rehearsal_sim::mutant;

use super::{RoleState, Server};
use crate::raft::config::Reads;
use crate::raft::{Bug, Fx, Message, probes};

/// A read that is waiting for a heartbeat round.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Read<M: Machine> {
    session: Session,
    serial: u64,
    operation: OperationOf<M>,
    /// The round that must be confirmed, or `None` until that round starts.
    round: Option<u64>,
}

impl<M: Machine> Server<M> {
    /// Serves or queues a read-only request at the leader. Returns `false` if the request must go
    /// through the log instead.
    pub(super) fn try_read_without_log(
        &mut self,
        (session, serial): (Session, u64),
        operation: &OperationOf<M>,
        fx: &mut Fx<'_, M>,
    ) -> bool {
        if self.replica.read(operation).is_none() {
            return false;
        }
        if Self::skips_confirmation(fx) || self.has_lease(fx) {
            fx.count(probes::READ_BY_LEASE.name, 1);
            self.serve_read(session, serial, operation, fx);
            return true;
        }
        if fx.config().reads == Reads::Log {
            return false;
        }
        if self.pending_reads.iter().any(|read| (read.session, read.serial) == (session, serial)) {
            return true; // A retry of a pending read needs no second response.
        }
        let round = self.round_to_join(fx);
        self.pending_reads.push(Read { session, serial, operation: operation.clone(), round });
        self.start_read_round(fx);
        true
    }

    /// Returns `false`: even a leader must confirm that it leads before it serves a read.
    pub(in crate::raft) fn skips_confirmation(fx: &Fx<'_, M>) -> bool {
        mutant!(fx, Bug::LocalReads, false, true)
    }

    /// Returns `None`: a round in progress started before a new read, so it cannot confirm that read.
    pub(in crate::raft) fn round_to_join(&self, fx: &Fx<'_, M>) -> Option<u64> {
        let (confirmed, latest) = self.rounds();
        mutant!(fx, Bug::ReadSharesRound, None, (latest > confirmed).then_some(latest))
    }

    /// Returns whether this leader holds a lease, during which no other server can be elected.
    fn has_lease(&self, fx: &Fx<'_, M>) -> bool {
        let RoleState::Leader(leader) = &self.role else { return false };
        // `TimeoutNow` ends the lease, because its target gets votes despite leader stickiness
        // (thesis, 6.4.1).
        if fx.config().reads != Reads::Lease
            || leader.sent_timeout_now
            || !self.has_committed_in_term(fx)
        {
            return false;
        }
        let (lease, timeout) = (fx.config().lease(), fx.config().election_timeout.lo);
        let lease = mutant!(fx, Bug::LeaseWithoutMargin, lease, timeout);
        leader.rounds.time_since_confirmed_round(fx.now()).is_some_and(|elapsed| elapsed < lease)
    }

    /// Returns whether an entry of the current term is committed, so that the commit index covers
    /// everything that earlier leaders committed (thesis, 6.4, step 1).
    pub(in crate::raft) fn has_committed_in_term(&self, fx: &Fx<'_, M>) -> bool {
        let is_own = self.log.term_at(self.commit_index) == Some(self.current_term);
        is_own || mutant!(fx, Bug::ReadBeforeOwnCommit, false, true)
    }

    /// Starts a heartbeat round for the pending reads. If some reads are already waiting for a
    /// round in progress, the next round starts only after that one is confirmed.
    pub(super) fn start_read_round(&mut self, fx: &mut Fx<'_, M>) {
        let is_in_progress = self.pending_reads.iter().any(|read| read.round.is_some());
        if self.pending_reads.is_empty() || is_in_progress {
            return;
        }
        if !self.has_committed_in_term(fx) {
            fx.count(probes::READ_WAITS_FOR_COMMIT.name, 1);
            return; // `advance_commit_index` calls this again.
        }
        self.start_round(fx);
        self.broadcast_round(fx);
    }

    /// Assigns the round that has just started to all pending reads that have none.
    pub(super) fn assign_round(&mut self, fx: &Fx<'_, M>) {
        let RoleState::Leader(leader) = &self.role else { return };
        let round = leader.rounds.latest();
        if !self.pending_reads.is_empty() && self.has_committed_in_term(fx) {
            for read in &mut self.pending_reads {
                read.round.get_or_insert(round);
            }
        }
    }

    /// Serves the pending reads whose round is confirmed, and starts a round for the rest.
    pub(super) fn serve_confirmed_reads(&mut self, fx: &mut Fx<'_, M>) {
        let RoleState::Leader(leader) = &self.role else { return };
        if self.pending_reads.is_empty() {
            return;
        }
        let confirmed = leader.rounds.confirmed();
        let is_confirmed = |read: &Read<M>| read.round.is_some_and(|round| round <= confirmed);
        let (ready, waiting) =
            std::mem::take(&mut self.pending_reads).into_iter().partition(is_confirmed);
        self.pending_reads = waiting;
        let ready: Vec<Read<M>> = ready;
        for read in ready {
            fx.count(probes::READ_BY_ROUND.name, 1);
            self.serve_read(read.session, read.serial, &read.operation, fx);
        }
        self.start_read_round(fx);
    }

    fn serve_read(
        &self,
        session: Session,
        serial: u64,
        operation: &OperationOf<M>,
        fx: &mut Fx<'_, M>,
    ) {
        if let Some(reply) = self.replica.read(operation) {
            fx.send(session.client, Message::Response { session, serial, reply });
        }
    }
}
