//! Raft: a replicated log with an elected leader.
//!
//! "Section" and "Figure" refer to Ongaro & Ousterhout, *In Search of an Understandable Consensus
//! Algorithm* (USENIX ATC 2014, extended version), and "thesis" to Ongaro's dissertation.
//!
//! # The idea
//!
//! Raft replicates a state machine despite crashes and message loss, by making all servers apply
//! the same log in the same order. A leader, elected by a majority, orders the entries. An entry of
//! the leader's term is *committed* once a majority has stored it. Any two majorities intersect,
//! and a server votes only for a candidate whose log is at least as up to date as its own, so every
//! new leader has all committed entries.
//!
//! ```text
//!  client1 --put--.                                                          .--> ok
//!  n1 leader      '*--append--.-fsync-.          *(majority) commit, apply --'
//!                  |                  '(self)--.  ^
//!  n2              '--AppendEntries--*--fsync--|--'  commit and apply with the next message
//!  n3              '--AppendEntries--x  (lost; the next heartbeat retransmits it)
//! ```
//!
//! # Reading order
//!
//! Apart from counting majorities, the basic algorithm is in six files of `raft/server/`:
//!
//! 1. `mod.rs`: the state, message dispatch and terms.
//! 2. `election.rs`: RequestVote, from both sides.
//! 3. `append_entries.rs`: the follower's side of AppendEntries.
//! 4. `replication.rs`: the leader's side, and commitment.
//! 5. `requests.rs`: client requests and the state machine.
//! 6. `storage.rs`: persistence and crash recovery.
//!
//! On a first reading, skip the statements that are marked `// Extension` or that call `planted::`.
//! If such a statement is the whole body of an `if`, skip the `if`. With the default settings, they
//! do not affect the algorithm. Read `mutant!(fx, bug, correct, wrong)` as `correct`; the
//! [crate documentation](crate#notation) explains it and `fx`.
//!
//! # Figure 2 in the code
//!
//! All files are in `raft/server/`. The paper does not number the rules for servers, so the
//! comments number them in the paper's order.
//!
//! | State | File | Field | Written by |
//! |---|---|---|---|
//! | `currentTerm`, `votedFor` (persistent) | `mod.rs` | `Server::current_term`, `voted_for` | `storage.rs`: `persist_hard_state` |
//! | `log[]` (persistent) | `mod.rs` | `Server::log` | `storage.rs`: `append_entry`, `truncate_log` |
//! | Persistent state is "updated on stable storage before responding to RPCs" | `election.rs`, `append_entries.rs` | | Replies use `fx.send_synced`, which waits for all earlier writes |
//! | `commitIndex` | `mod.rs` | `Server::commit_index` | AppendEntries step 5; Leaders rule 4 |
//! | `lastApplied` | `mod.rs` | `Server::last_applied` | All Servers rule 1 |
//! | `nextIndex[]`, `matchIndex[]` | `replication.rs` | `Leader::next_index`, `match_index` | `Leader::new` after an election; Leaders rule 3 |
//! | Initial values, and recovery after a crash | `storage.rs` | | `Server::new`, `boot` |
//!
//! The RPCs' arguments and results are [`Message::AppendEntries`], [`Message::AppendReply`],
//! [`Message::RequestVote`] and [`Message::VoteReply`].
//!
//! | RPC receiver step | File | Function |
//! |---|---|---|
//! | **AppendEntries** 1. Reply false if `term < currentTerm` | `append_entries.rs` | `handle_append_entries` |
//! | 2. Reply false if the entry at `prevLogIndex` does not have `prevLogTerm` | `append_entries.rs` | `has_previous_entry` |
//! | 3. Delete a conflicting entry and all that follow it | `append_entries.rs` | `merge_entries` |
//! | 4. Append the entries that are not in the log | `append_entries.rs` | `merge_entries` |
//! | 5. Advance `commitIndex` towards `leaderCommit` | `append_entries.rs` | `handle_append_entries` |
//! | **RequestVote** 1. Reply false if `term < currentTerm` | `election.rs` | `handle_request_vote` |
//! | 2. Vote if `votedFor` is null or the candidate, and its log is up to date | `election.rs` | `handle_request_vote`, `is_up_to_date` |
//!
//! | Rule for servers | File | Function |
//! |---|---|---|
//! | **All Servers** 1. Apply entries while `commitIndex > lastApplied` | `requests.rs` | `apply_committed` |
//! | 2. On a higher term, adopt it and convert to follower | `mod.rs` | `observe_term`, `update_term` |
//! | **Followers** 1. Respond to RPCs | `mod.rs` | `handle_message` |
//! | 2. On election timeout, convert to candidate | `election.rs` | `handle_election_timeout` |
//! | ... unless the current leader sent AppendEntries | `mod.rs` | `on_leader_contact` |
//! | ... or the server granted a vote | `election.rs` | `handle_request_vote` |
//! | **Candidates** 1. Increment the term, vote for self, reset the timer, send RequestVote | `election.rs` | `become_candidate` |
//! | 2. With a majority of votes, become leader | `election.rs` | `handle_vote_reply` |
//! | 3. On AppendEntries from a new leader, convert to follower | `mod.rs` | `on_leader_contact` |
//! | 4. On election timeout, start a new election | `election.rs` | `handle_election_timeout` |
//! | **Leaders** 1. Upon election, send AppendEntries to each server | `election.rs` | `become_leader` |
//! | ... and repeat it as a heartbeat | `replication.rs` | `send_heartbeats` |
//! | 2. Append a client's command to the log | `requests.rs`, `replication.rs` | `handle_client_request`, then `append_and_replicate` |
//! | ... and respond after it is applied | `requests.rs` | `apply_committed` |
//! | 3. If the last log index is at least `nextIndex`, send entries | `replication.rs` | `replicate_to`, then `send_next_batch` |
//! | ... on success, update `nextIndex` and `matchIndex` | `replication.rs` | `handle_append_success` |
//! | ... on log inconsistency, decrement `nextIndex` and retry | `replication.rs` | `handle_append_rejection` |
//! | 4. Commit an entry of the current term that a majority has stored | `replication.rs` | `advance_commit_index` |
//! | ... the highest `matchIndex` of a majority | `../quorum_index.rs` | `QuorumIndex` |
//!
//! With the default settings, the code differs from Figure 2 in these ways:
//!
//! - Replies are separate messages, so they repeat the indexes that they answer.
//! - Disk writes are asynchronous, so replies wait for a sync. A server counts its own vote and
//!   entries through synced messages to itself.
//! - Replication is stop-and-wait. While a batch to a follower is unacknowledged, new entries wait
//!   for the acknowledgement or the next heartbeat.
//! - A request carries at most `max_batch` entries, and the leader ignores outdated rejections.
//! - If a follower rejects entries because its log is too short, `nextIndex` jumps to just past the
//!   end of that log, instead of decreasing by one.
//! - A new leader's first AppendEntries carries a no-op (Section 8). With
//!   `noop_at_term_start = false`, it is empty, as in Figure 2.
//! - Client sessions deduplicate retries (Section 8).
//!
//! # What breaks without each rule
//!
//! Every run checks the five properties of Figure 3 and five more ([`invariants`]). A planted
//! [`Bug`] removes one rule. For example:
//!
//! - If votes are not persisted, a server can vote twice in a term and elect two leaders
//!   ([`Bug::VoteNotPersisted`]).
//! - If entries are acknowledged before they are durable, a crash can lose a committed entry
//!   ([`Bug::AckBeforeSync`]).
//! - If entries from earlier terms are committed by counting replicas, a later leader can overwrite
//!   them ([`Bug::OlderTermCounted`]; scenario `raft/figure-8`).
//! - Without client sessions, a retried operation is applied twice ([`Bug::SessionsIgnored`]).
//!
//! # Extensions
//!
//! Each is off by default. The scenarios in `scenarios/raft/` show their effects.
//!
//! | Setting | Effect | File in `raft/server/` | Source | Scenarios |
//! |---|---|---|---|---|
//! | `pre_vote` | A server that cannot win does not increment its term | `pre_vote.rs` | thesis 9.6 | `disruptive-server`, `election-livelock`, `pre-vote-terms` |
//! | `leader_stickiness` | Servers with an active leader ignore candidates | `check_quorum.rs` | thesis 4.2.3 | `lease-and-drift` |
//! | `check_quorum` | A leader without a quorum steps down | `check_quorum.rs`, `rounds.rs` | thesis 6.2 | `leader-steps-down` |
//! | `conflict_hints` | One rejection skips a whole conflicting term | `conflict_hints.rs` | Section 5.3 | `slow-catch-up` |
//! | `max_in_flight` | Pipelined replication | `pipelining.rs` | thesis 10.2 | `long-link` |
//! | `reads` | ReadIndex or lease reads bypass the log | `reads.rs`, `rounds.rs` | thesis 6.4 | `read-index`, `lease-and-drift` |
//! | `snapshot_after`, `snapshot_tail` | Log compaction and InstallSnapshot | `compaction.rs` | Section 7 | `far-behind`, `slightly-behind` |
//! | `plan` with `members`, `membership` | Adds and removes voters | `membership.rs` | Section 6; thesis 4 | `members-change`, `removed-server`, `removed-and-needed` |
//! | `plan` with `transfer` | Leadership transfer | `transfer.rs` | thesis 3.10 | `transfer-under-load` |
//! | `initial_logs` | Servers start with divergent logs | `storage.rs` | Figure 7 | `figure-7` |
//! | `profile` | etcd's timers, server and client | `ticks.rs`, `etcd.rs`, `../etcd/` | etcd 3.4 and 3.7 | `etcd-restart` |
//!
//! With `pre_vote` or `leader_stickiness`, a server can have a higher term than the active leader.
//! It rejects the leader's entries, and the leader steps down on seeing that term.
//!
//! # Disk faults
//!
//! Raft assumes that synced writes are durable.
//!
//! - A torn write at the end of the log was never acknowledged, and is discarded.
//! - A corrupt record may have been acknowledged, so the server permanently stops voting and
//!   replicating (status `damaged`; Alagappan et al., *Protocol-Aware Recovery for Consensus-Based
//!   Storage*, USENIX FAST 2018). No acknowledged entry is lost while a majority is undamaged.
//! - After a failed write, the server exits and recovers from its disk (Rebello et al., *Can
//!   Applications Recover from fsync Failures?*, USENIX ATC 2020).
//! - A *wiped* disk is indistinguishable from a new one. A wiped server that rejoins under its old
//!   identity can violate safety. Only the next leader refills it, because `matchIndex` never falls.

pub mod admin_plan;
pub mod bugs;
#[doc(hidden)]
pub mod client;
pub mod config;
mod etcd;
pub mod initial_logs;
pub mod invariants;
#[doc(hidden)]
pub mod log;
pub mod message;
mod missing_quorum;
mod operator;
#[doc(hidden)]
pub mod probes;
mod quorum_index;
mod removal;
#[doc(hidden)]
pub mod server;
mod settings;
#[doc(hidden)]
pub mod snapshot;
mod ticker;
mod vocabulary;

use std::fmt;
use std::sync::Arc;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, RoleInfo, explorable,
};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

pub use bugs::Bug;
pub use client::Client;
pub use config::Config;
pub use message::Message;
pub use server::Server;

// Former names, kept for compatibility.
#[doc(hidden)]
pub use {admin_plan as plan, initial_logs as past};

use log::Entry;
use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_protocols_common::events::consensus::{Event, Voter};
use rehearsal_protocols_common::kv::KeyValue;
use rehearsal_protocols_common::state_machine::Machine;
use snapshot::Snapshot;

/// The status of a server that is not a voter, because it has not been added yet or was removed.
pub const OUTSIDER: &str = "outsider";

/// A node of a Raft cluster that replicates the state machine `M`.
#[allow(clippy::large_enum_variant)] // Most nodes are servers, so boxing would save little.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Raft<M: Machine> {
    /// A server, which replicates the log.
    Server(Server<M>),
    /// A client, which submits the workload's operations to the leader.
    Client(Client<M>),
}

const _: () = explorable::<Raft<KeyValue>>();

/// The handle through which a node sends messages, writes to disk and sets timers.
pub(crate) type Fx<'a, M> = Effects<'a, Raft<M>>;

/// The kind of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A server, which replicates the log.
    Server,
    /// A client, which submits operations.
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 5)),
        (Role::Client, RoleInfo::new("client", "clients", 4).called()),
    ];
}

/// Identifies one of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The election timeout of a follower or candidate.
    Election,
    /// The leader's heartbeat interval.
    Heartbeat,
    /// A client's timeout or backoff for one request. The number identifies the client's session.
    Retry(u32),
    /// The operator's timer for starting or retrying a step of the plan.
    Plan,
}

kinds!(Timer { Election, Heartbeat, Retry, Plan });

/// A record in a server's write-ahead log.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Record<M: Machine> {
    /// The persistent `currentTerm` and `votedFor`, which etcd calls `HardState`. The last such
    /// record applies.
    Ballot {
        /// The current term.
        term: u64,
        /// The candidate that the server voted for in that term, if any.
        voted_for: Option<NodeId>,
    },
    /// A log entry. On replay it replaces any earlier entry at the same index and all entries after
    /// that, so truncation needs no record of its own.
    Entry {
        /// The entry's log index.
        index: u64,
        /// The entry.
        entry: Entry<M>,
    },
    /// A snapshot, which replaces the entries up to its last index. Later entries follow as
    /// separate records.
    Snapshot(Arc<Snapshot<M>>),
}

impl<M: Machine> fmt::Debug for Record<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Record::Ballot { term, voted_for: Some(node) } => {
                write!(f, "Ballot term={term} voted_for={}", Voter(*node))
            }
            Record::Ballot { term, voted_for: None } => write!(f, "Ballot term={term}"),
            Record::Entry { index, entry } => {
                write!(f, "Entry {index}@{} {:?}", entry.term, entry.command)
            }
            Record::Snapshot(snapshot) => write!(f, "{snapshot:?}"),
        }
    }
}

impl<M: Machine> Protocol for Raft<M> {
    const NAME: &'static str = M::RAFT;
    const VOCABULARY: Vocabulary = vocabulary::VOCABULARY;
    const SUMMARY: &'static str = "a replicated log with an elected leader";
    const INVARIANTS: &'static [Invariant<Event>] = invariants::ALL;
    const RANKS: &'static [&'static str] =
        &["follower", "candidate", "leader", DAMAGED, "pre-candidate", OUTSIDER];
    const METRICS: &'static [&'static str] = &[
        "append_rejections",
        "elections",
        "elections_started",
        "entries_appended",
        "plan_steps_finished",
        "redirects",
        "refusals",
        "retries",
        "snapshots_installed",
        "snapshots_sent",
        "snapshots_taken",
        "configurations_appended",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("elections", "elections won"),
        ("failover_ns", "longest failover"),
        ("entries_appended", "entries appended"),
    ];
    const PROBES: &'static [Probe] = probes::ALL;
    const WRAPPER: Option<&'static rehearsal_sim::catalog::Entry> = Some(&etcd::ENTRY);
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = M::Service;
    type Message = Message<M>;
    type Timer = Timer;
    type Record = Record<M>;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Server])
                .with(Feature::Keys)
                .hint(Feature::RequestSize, crate::call_settings::SIZE_HINT)
                .leader(&["leader"]),
        )
    }

    fn boot(boot: Boot<'_, Raft<M>>, fx: &mut Fx<'_, M>) -> Raft<M> {
        match boot.role {
            Role::Server => Raft::Server(Server::new(fx).boot(boot.disk, fx)),
            Role::Client => Raft::Client(Client::boot(fx)),
        }
    }

    fn step(&mut self, input: Input<Raft<M>>, fx: &mut Fx<'_, M>) {
        match self {
            Raft::Server(server) => server.step(input, fx),
            Raft::Client(client) => client.step(input, fx),
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Raft::Server(server) => server.status(),
            Raft::Client(_) => NodeStatus::NONE,
        }
    }

    fn is_healthy(&self) -> bool {
        match self {
            Raft::Server(server) => server.is_healthy(),
            Raft::Client(_) => true,
        }
    }

    fn assess(config: &Self::Config, run: &mut Assessment) {
        operator::assess(&config.plan, run);
        rehearsal_protocols_common::leader_client::warn_about_retry_storm(run);
    }

    fn assess_node(&self, run: &mut Assessment) {
        if let Raft::Server(server) = self {
            server.warn_if_not_refilled(run);
        }
    }

    fn values_in_record(record: &Record<M>) -> u64 {
        match record {
            Record::Ballot { .. } => 0,
            Record::Entry { entry, .. } => entry.command.value_count(),
            Record::Snapshot(snapshot) => snapshot.replica.machine().stored_values(),
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Raft::Server(server) => server.view(view),
            Raft::Client(client) => client.view(view),
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Raft<M>>) -> Option<String> {
        let all_vote = reach.config.initial_members.is_none() && reach.config.plan.is_empty();
        missing_quorum::explain(reach, all_vote, &|id| match (reach.state)(id)? {
            Raft::Server(server) => Some(server),
            Raft::Client(_) => None,
        })
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(rehearsal_protocols_common::leader_client::METRICS);
        metrics.add(include_str!("metrics.txt"));
    }
}
