//! A Raft server: the state of Figure 2, message dispatch, and the rules for terms (Section 5.1).
//!
//! ```text
//!                      election timeout                  majority of votes
//!     boot --> Follower ----------------> Candidate ----------------------> Leader
//!               ^    ^                     |    '-- timeout: new election     |
//!               |    '---------------------'                                  |
//!               |     current leader found, or higher term seen               |
//!               '-------------------------------------------------------------'
//!                                      higher term seen
//! ```
//!
//! The role is not persisted, so a server always restarts as a follower. The [module guide](super)
//! maps each rule of the paper to its function.

// The basic algorithm.
mod append_entries;
mod election;
mod replication;
mod requests;
mod storage;

// Extensions.
mod check_quorum;
mod compaction;
mod conflict_hints;
mod etcd;
mod membership;
mod pipelining;
mod pre_vote;
mod reads;
mod rounds;
mod ticks;
mod transfer;

// Support code that is not part of Raft.
mod embedding;
mod planted;
mod status;

use std::sync::Arc;

use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::session::Replica;
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::{LocalTime, Span};

use crate::raft::log::Log;
use crate::raft::quorum_index::QuorumIndex;
use crate::raft::snapshot::Snapshot;
use crate::raft::ticker::Ticker;
use crate::raft::{Bug, Fx, Message, Raft, Timer, probes};
use append_entries::AppendRequest;
use compaction::SnapshotTransfer;
use membership::Membership;
use reads::Read;
use replication::Leader;

/// A Raft server. Its fields follow the "State" box of Figure 2.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Server<M: Machine> {
    // Persistent state on all servers. `storage.rs` writes and recovers it.
    /// The latest term that this server has seen.
    current_term: u64,
    /// The candidate that received this server's vote in the current term.
    voted_for: Option<NodeId>,
    /// The log entries. The newest ones may not be durable yet.
    log: Log<M>,

    // Volatile state on all servers.
    /// The highest index known to be committed.
    commit_index: u64,
    /// The highest index applied to the state machine.
    last_applied: u64,
    /// Follower, candidate or leader, with the volatile state of that role.
    role: RoleState,
    /// The state machine and the client sessions.
    replica: Replica<M>,
    /// A digest of the applied entries. Only the invariants use it.
    applied_digest: u64,

    // State of the extensions.
    /// The cluster configuration. Without membership changes, all servers are voters.
    membership: Membership,
    /// The time of the last message from a current leader, or of startup. `None` if no enabled
    /// extension uses it.
    last_leader_contact: Option<LocalTime>,
    /// The ReadIndex reads that are waiting for a heartbeat round.
    pending_reads: Vec<Read<M>>,
    /// The latest snapshot, which is persisted with the log.
    snapshot: Option<Arc<Snapshot<M>>>,
    /// The incomplete snapshot that a follower is receiving.
    incoming_snapshot: Option<SnapshotTransfer<M>>,
    /// The snapshots that a leader is sending, by follower.
    outgoing_snapshots: SortedMap<NodeId, SnapshotTransfer<M>>,
    /// The constant election timeout of [`Bug::TimeoutDrawnOnce`]. `None` without that bug.
    fixed_timeout: Option<Span>,
    /// The logical clock of the etcd profile. `None` if timers are exact.
    ticker: Option<Ticker>,
    /// The state that etcd's Raft library adds. `None` unless an etcd member runs this server.
    etcd: Option<Box<etcd::Library>>,
}

/// A server's role in its current term (Figure 4).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum RoleState {
    /// Responds to leaders and candidates until its election timeout expires.
    Follower {
        /// The leader of the current term, if known.
        leader: Option<NodeId>,
    },
    /// With `pre_vote`: checks whether it could win an election, before it increments its term.
    PreCandidate {
        /// The servers that have granted a pre-vote.
        votes: SortedSet<NodeId>,
    },
    /// Collects votes for the current term.
    Candidate {
        /// The senders of the granted votes. A duplicated reply appears twice.
        votes: Vec<NodeId>,
    },
    /// Handles client requests and replicates the log.
    Leader(Box<Leader>),
    /// Has found a corrupt record on its disk, and ignores all input.
    Damaged,
}

impl<M: Machine> Server<M> {
    /// Handles one timer, message or disk error. Each handler checks the server's role itself,
    /// because a reply can arrive after the role has changed.
    pub(super) fn step(&mut self, input: Input<Raft<M>>, fx: &mut Fx<'_, M>) {
        if let RoleState::Damaged = self.role {
            return;
        }
        match input {
            Input::Timer(Timer::Election) => self.handle_election_timeout(fx),
            Input::Timer(Timer::Heartbeat) => self.send_heartbeats(fx),
            Input::Message { from, body } => self.handle_message(from, body, fx),
            // After a failed write, memory and disk differ in unknown ways. Exit, and recover from
            // the disk on restart.
            Input::WriteFailed { .. } => {
                mutant!(fx, Bug::WriteFailureIgnored, fx.exit("the disk refused a write"), ());
            }
            // Only clients have these timers and receive calls. A refused connection is treated
            // like a lost message, because Raft detects failures by timeout.
            Input::Timer(Timer::Retry(_) | Timer::Plan)
            | Input::Call { .. }
            | Input::Refused { .. } => {}
        }
    }

    /// Dispatches a message (Followers, rule 1). For the RPCs of the paper and their replies, the
    /// server first adopts the sender's term if that is higher (All Servers, rule 2).
    fn handle_message(&mut self, from: NodeId, body: Message<M>, fx: &mut Fx<'_, M>) {
        match body {
            // This handler adopts the term itself, to persist the term and the vote in one write.
            Message::RequestVote { term, last_index, last_term, transfer } => {
                self.handle_request_vote(from, term, (last_index, last_term), transfer, fx);
            }
            Message::VoteReply { term, granted } => {
                self.observe_term(term, fx);
                self.handle_vote_reply(from, term, granted, fx);
            }
            Message::AppendEntries { term, prev_index, prev_term, entries, commit, round } => {
                self.observe_term(term, fx);
                let request = AppendRequest { term, prev_index, prev_term, entries, commit, round };
                self.handle_append_entries(from, &request, fx);
            }
            Message::AppendReply { term, success, prev_index, last_index, round, conflict } => {
                self.observe_term(term, fx);
                self.acknowledge_round(from, term, round, fx); // Extension: heartbeat rounds
                // `last_index` is the last matching index on success, and the end of the follower's
                // log on rejection.
                if success {
                    self.handle_append_success(from, term, last_index, fx);
                } else {
                    self.handle_append_rejection(from, term, prev_index, last_index, conflict, fx);
                }
            }
            Message::Request { session, serial, operation } => {
                self.handle_client_request(session, serial, operation, fx);
            }

            // The remaining messages belong to extensions.
            Message::PreVote { term, last_index, last_term } => {
                self.handle_pre_vote(from, term, (last_index, last_term), fx);
            }
            Message::PreVoteReply { term, granted: true } => {
                self.handle_pre_vote_grant(from, term, fx);
            }
            Message::PreVoteReply { term, granted: false } => self.observe_term(term, fx),
            Message::TimeoutNow { term } => self.handle_timeout_now(from, term, fx),
            Message::TransferLeadership { step, to } => {
                self.handle_transfer_leadership(from, step, to, fx);
            }
            Message::InstallSnapshot { term, offset, length, snapshot } => {
                self.observe_term(term, fx);
                self.handle_install_snapshot(from, term, (offset, length), &snapshot, fx);
            }
            Message::ChunkReply { term, index, arrived } => {
                self.observe_term(term, fx);
                self.handle_chunk_reply(from, term, index, arrived, fx);
            }
            Message::ChangeMembers { step, members } => {
                self.handle_change_members(from, step, members, fx);
            }

            // Only clients receive these.
            Message::Response { .. }
            | Message::Redirect { .. }
            | Message::AdminDone { .. }
            | Message::AdminRedirect { .. } => {}
        }
    }

    /// All Servers, rule 2: "If RPC request or response contains term T > currentTerm: set
    /// currentTerm = T, convert to follower" (Figure 2; Section 5.1).
    fn observe_term(&mut self, term: u64, fx: &mut Fx<'_, M>) {
        if self.update_term(term, fx) {
            self.persist_hard_state(fx);
        }
    }

    /// If `term` is higher than the current term, adopts it, becomes a follower and returns `true`.
    /// The caller must then persist the new term.
    fn update_term(&mut self, term: u64, fx: &mut Fx<'_, M>) -> bool {
        let is_higher = term > self.current_term;
        if is_higher {
            self.current_term = term;
            self.voted_for = None;
            self.become_follower(None, fx);
            self.reset_ticker(fx); // Extension: etcd's ticks
        }
        is_higher
    }

    /// Becomes or remains a follower in the current term.
    ///
    /// A follower or candidate keeps its election timer running, because a higher term does not
    /// mean that there is a leader. A leader has no election timer, so it starts one.
    fn become_follower(&mut self, leader: Option<NodeId>, fx: &mut Fx<'_, M>) {
        if matches!(self.role, RoleState::Leader(_)) {
            fx.emit(Event::SteppedDown { term: self.current_term });
            fx.count(probes::LEADER_DEPOSED.name, 1);
            fx.disarm(Timer::Heartbeat);
            self.reset_election_timer(fx);
            self.pending_reads.clear(); // Extension: ReadIndex
        }
        if !matches!(self.role, RoleState::Follower { .. }) {
            self.reset_ticker(fx); // Extension: etcd's ticks
        }
        self.role = RoleState::Follower { leader };
    }

    /// Recognises the sender of a request as the leader of the current term. A candidate converts
    /// to follower (Candidates, rule 3), and the election timeout restarts (Followers, rule 2).
    fn on_leader_contact(&mut self, leader: NodeId, fx: &mut Fx<'_, M>) {
        self.become_follower(Some(leader), fx);
        self.record_leader_contact(fx); // Extension: leader stickiness
        self.reset_election_timer(fx);
    }

    /// Restarts the election timer with a new random timeout from the configured range, so that
    /// servers that split one vote are unlikely to split the next (Section 5.2).
    fn reset_election_timer(&self, fx: &mut Fx<'_, M>) {
        if let Some(timeout) = self.preset_timeout(fx) {
            return fx.arm(Timer::Election, timeout); // Extension: etcd's ticks, or a planted bug
        }
        fx.arm(Timer::Election, fx.config().election_timeout);
    }

    /// Schedules the next heartbeat after the configured interval.
    fn arm_heartbeat(&self, fx: &mut Fx<'_, M>) {
        if let Some(ticker) = self.ticker {
            return fx.arm(Timer::Heartbeat, ticker.after(fx.now(), 1)); // Extension: etcd's ticks
        }
        fx.arm(Timer::Heartbeat, fx.config().heartbeat);
    }

    /// Returns whether the servers for which `agrees` holds are a majority of the voters. A joint
    /// configuration needs majorities of both the old and the new voters.
    fn is_quorum(&self, agrees: impl Fn(NodeId) -> bool, fx: &Fx<'_, M>) -> bool {
        let configuration = self.membership.current();
        if planted::half_is_majority(fx) {
            return planted::has_half(configuration, agrees);
        }
        configuration.has_quorum(&agrees)
    }

    /// Returns the highest value that a majority has reached. `reached` holds each server's match
    /// index or heartbeat round, and `quorum` maintains the result incrementally.
    fn quorum_progress(&self, quorum: &QuorumIndex, reached: &[u64], fx: &Fx<'_, M>) -> u64 {
        if planted::half_is_majority(fx) {
            return planted::reached_by_half(self, quorum, reached, fx);
        }
        quorum.get()
    }
}
