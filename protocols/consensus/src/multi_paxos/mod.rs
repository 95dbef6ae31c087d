//! Multi-Paxos: a replicated log with one Paxos instance per slot (Lamport, *The Part-Time
//! Parliament*, ACM TOCS 1998, section 3; *Paxos Made Simple*, 2001, section 3).
//!
//! # The idea
//!
//! Multi-Paxos replicates a state machine by choosing its commands one slot at a time. Each slot is
//! an instance of [single-decree Paxos](crate::paxos), which is best read first. Phase 1 does not
//! depend on the value, so a candidate runs it for *all* slots with one ballot: a quorum promises
//! to reject lower ballots and reports the values it has accepted. The new leader proposes the
//! value with the highest ballot in each slot, and fills gaps with no-ops. Each later command needs
//! only phase 2, which is one round trip.
//!
//! ```text
//!  client1 --put--.                                                             .--> ok
//!  n1 leader      '*-- Accept 7 --.-fsync-.             *(quorum) chosen, apply-'
//!                  |              |       '(self)--.    ^
//!  n2              '-- Accept 7 --*-- fsync -------|----'  learns with the next message
//!  n3              '-- Accept 7 --x  (lost; slot 8 does not wait for it)
//! ```
//!
//! # Reading order
//!
//! In `multi_paxos/server/`, read `mod.rs` (state and dispatch), `prepare.rs` (phase 1),
//! `accept.rs` (phase 2) and `learn.rs` (the state machine). `catch_up.rs` and `storage.rs` then
//! add message loss and crashes. Snapshots, in `compaction.rs`, are optional, so skip the lines
//! marked `// Extension`. Read `mutant!(fx, bug, correct, wrong)` as `correct`; the [crate
//! documentation](crate#notation) explains it and `fx`.
//!
//! # The paper in the code
//!
//! Sections are those of *Paxos Made Simple*, and files are in `multi_paxos/server/`.
//!
//! | Rule | Section | File | Function |
//! |---|---|---|---|
//! | Elect a leader by random timeouts | 2.4 | `mod.rs` | `step`, on `Timer::Election` |
//! | Phase 1a: send one Prepare for all slots not known to be chosen | 2.2, 3 | `prepare.rs` | `become_candidate` |
//! | Phase 1b: promise, and report the accepted proposals | 2.2, 3 | `prepare.rs` | `handle_prepare`, `send_promise` |
//! | Wait for a quorum of promises | 2.2 | `prepare.rs` | `handle_promise` |
//! | In each slot, propose the reported value with the highest ballot (P2c) | 2.2 | `prepare.rs` | `become_leader`, `highest_ballot_value` |
//! | Fill gaps with no-ops | 3 | `prepare.rs` | `become_leader` |
//! | Abandon a ballot when a higher one appears | 2.2 | `prepare.rs` | `handle_reject` |
//! | Assign each client command the next slot, at most α slots ahead | 3 | `learn.rs`, `accept.rs` | `handle_client_request`, `propose_queued` |
//! | Phase 2a: send Accept | 2.2 | `accept.rs` | `propose`, `broadcast_accept` |
//! | Phase 2b: accept unless a higher ballot was promised (P1a) | 2.2 | `accept.rs` | `handle_accept`, `check_leader_ballot` |
//! | A value is chosen when a quorum has accepted it | 2.2, 2.3 | `accept.rs` | `handle_accepted` |
//! | The leader informs the other learners | 2.3 | `learn.rs` | `learn_up_to` |
//! | Execute commands in slot order | 3 | `accept.rs`, `learn.rs` | `apply_chosen`, `apply_next_slot` |
//! | Recover promises and acceptances from stable storage | 2.5 | `storage.rs` | `boot`, `replay` |
//!
//! α is [`Config::max_in_flight`]. The two phases may use different quorum sizes (Howard, Malkhi &
//! Spiegelman, *Flexible Paxos*, 2016).
//!
//! # What breaks without each rule
//!
//! A leader that ignores accepted values overwrites chosen ones ([`Bug::ChosenValueIgnored`]). An
//! unfilled gap blocks the log ([`Bug::HoleNotFilled`]). An acceptor that loses a promise or an
//! acceptance allows two values to be chosen ([`Bug::PromiseNotPersisted`],
//! [`Bug::AcceptBeforeSync`]). A follower that commits a value from an older ballot diverges
//! ([`Bug::CommitWithoutBallot`]).
//!
//! # Comparison with Raft
//!
//! The service, client, sessions and setting names are the same, so one scenario runs both. A Raft
//! leader must have every committed entry *before* its election, and its log has no gaps. In
//! Multi-Paxos any server can lead, and it recovers missing entries in phase 1. A Raft entry keeps
//! its original term, whereas a Paxos value is accepted again in the new ballot.
//!
//! Disk faults are handled as in [`crate::raft`]. Membership changes, reads that bypass the log,
//! leases and chunked snapshots are not modelled. Chandra, Griesemer & Redstone, *Paxos Made Live*,
//! PODC 2007, describe a production implementation.

pub mod bugs;
#[doc(hidden)]
pub mod client;
pub mod config;
#[doc(hidden)]
pub mod log;
pub mod message;
#[doc(hidden)]
pub mod probes;
#[doc(hidden)]
pub mod server;
mod vocabulary;

use std::fmt;
use std::sync::Arc;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeStatus, Probe, Protocol, Reachability, RoleInfo, explorable,
};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

pub use bugs::Bug;
pub use client::Client;
pub use config::Config;
pub use message::Message;
pub use server::Server;

use crate::invariants::{PAXOS, election_safety, state_machine_safety};
use log::{Proposal, Snapshot};
use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::kv::KeyValue;
use rehearsal_protocols_common::quorum;
use rehearsal_protocols_common::state_machine::Machine;

/// A node of a Multi-Paxos cluster that replicates the state machine `M`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(clippy::large_enum_variant, reason = "released variants cannot be boxed")]
pub enum MultiPaxos<M: Machine> {
    /// A server, which acts as proposer, acceptor and learner.
    Server(Server<M>),
    /// A client, which submits the workload's operations to the leader.
    Client(Client<M>),
}

const _: () = explorable::<MultiPaxos<KeyValue>>();

/// The handle through which a node sends messages, writes to disk and sets timers.
pub(crate) type Fx<'a, M> = Effects<'a, MultiPaxos<M>>;

/// The kind of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A server, which acts as proposer, acceptor and learner.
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
}

kinds!(Timer { Election, Heartbeat, Retry });

/// A record on a server's disk.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Record<M: Machine> {
    /// A promise to reject lower ballots in all slots.
    Promised(Ballot),
    /// An accepted proposal. It replaces any earlier record for the same slot.
    Accepted {
        /// The slot.
        slot: u64,
        /// The proposal.
        proposal: Proposal<M>,
    },
    /// A snapshot, which replaces the records of all slots that it covers.
    Snapshot(Arc<Snapshot<M>>),
}

impl<M: Machine> fmt::Debug for Record<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Record::Promised(ballot) => write!(f, "Promised {ballot:?}"),
            Record::Accepted { slot, proposal } => {
                write!(f, "Accepted {slot}@{:?} {:?}", proposal.ballot, proposal.value)
            }
            Record::Snapshot(snapshot) => write!(f, "Snapshot up to {}", snapshot.slot),
        }
    }
}

impl<M: Machine> Protocol for MultiPaxos<M> {
    const NAME: &'static str = M::MULTI_PAXOS;
    const VOCABULARY: Vocabulary = vocabulary::VOCABULARY;
    const SUMMARY: &'static str = "a replicated log with one Paxos instance per slot";
    const INVARIANTS: &'static [Invariant<Event>] = &{
        let [agreement, validity, learned, integrity, carried, promises, ballots] = PAXOS;
        let (elections, machines) = (election_safety::FOR_BALLOTS, state_machine_safety::INVARIANT);
        [agreement, validity, learned, integrity, carried, promises, ballots, elections, machines]
    };
    const RANKS: &'static [&'static str] = &["follower", "candidate", "leader", DAMAGED];
    const METRICS: &'static [&'static str] = &[
        "elections",
        "elections_started",
        "entries_appended",
        "no_ops",
        "redirects",
        "refusals",
        "repairs",
        "retries",
        "values_decided",
        "snapshots_sent",
        "snapshots_taken",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("elections", "elections won"),
        ("failover_ns", "longest failover"),
        ("entries_appended", "entries appended"),
    ];
    const PROBES: &'static [Probe] = probes::ALL;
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

    fn boot(boot: Boot<'_, MultiPaxos<M>>, fx: &mut Fx<'_, M>) -> MultiPaxos<M> {
        match boot.role {
            Role::Server => MultiPaxos::Server(Server::boot(boot.disk, fx)),
            Role::Client => MultiPaxos::Client(Client::boot(fx)),
        }
    }

    fn step(&mut self, input: Input<MultiPaxos<M>>, fx: &mut Fx<'_, M>) {
        match self {
            MultiPaxos::Server(server) => server.step(input, fx),
            MultiPaxos::Client(client) => client.step(input, fx),
        }
    }

    fn values_in_record(record: &Record<M>) -> u64 {
        match record {
            Record::Promised(_) => 0,
            Record::Accepted { proposal, .. } => proposal.value.value_count(),
            Record::Snapshot(snapshot) => snapshot.replica.machine().stored_values(),
        }
    }

    fn assess(_: &Config, run: &mut Assessment) {
        rehearsal_protocols_common::leader_client::warn_about_retry_storm(run);
    }

    fn standing(&self) -> NodeStatus {
        match self {
            MultiPaxos::Server(server) => server.status(),
            MultiPaxos::Client(_) => NodeStatus::NONE,
        }
    }

    fn fmt_event(event: &Self::Event, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        crate::ballots::fmt_event(event, f)
    }

    fn view(&self, view: &mut View) {
        match self {
            MultiPaxos::Server(server) => server.view(view),
            MultiPaxos::Client(client) => client.view(view),
        }
    }

    fn missing_quorum(reach: &Reachability<'_, MultiPaxos<M>>) -> Option<String> {
        let servers = reach.roles.iter().filter(|role| **role == Role::Server).count();
        let needed = reach.config.quorums(servers).larger();
        quorum::missing(reach, (Role::Server, DAMAGED), Role::Server, needed)
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(rehearsal_protocols_common::leader_client::METRICS);
        metrics.add(include_str!("metrics.txt"));
    }
}
