//! Apache ZooKeeper 3.9 (Hunt et al., USENIX ATC 2010) and its atomic broadcast protocol, ZAB
//! (Junqueira, Reed and Serafini, DSN 2011).
//!
//! # The idea
//!
//! Every server holds a replica of a small tree of znodes. One leader orders all updates and
//! numbers each with a zxid, a pair of epoch and counter. An update commits once a majority has
//! logged it. Reads are served from the local replica, so they are fast but may be stale.
//!
//! A new leader first gets a majority to accept a higher epoch, which fences the old leader. It
//! then copies its history to a majority, and only after that proposes new updates.
//!
//! ```text
//!                   follower                     leader
//! election          Notification      <------>   Notification   the most recent history wins
//! discovery         FollowerInfo      ------->
//!                                     <-------   LeaderInfo     a new epoch
//!                   AckEpoch          ------->
//! synchronisation                     <-------   NewLeader      the leader's history
//!                   AckNewLeader      ------->
//!                                     <-------   UpToDate       clients may connect
//! broadcast                           <-------   Proposal
//!                   Ack               ------->
//!                                     <-------   Commit
//! ```
//!
//! Clients hold sessions. When a session expires, its ephemeral znodes are deleted and their
//! watches fire. The lock and leader election recipes use this to replace a failed holder.
//!
//! # Where each rule is implemented
//!
//! ZAB, in `server/`:
//!
//! | Rule | File | Function |
//! |---|---|---|
//! | Vote for the highest (epoch, zxid, server ID) | `election.rs` | `receive`, `count_votes` |
//! | Choose an epoch above those that a quorum accepted | `leader.rs` | `receive`, `advance` |
//! | Persist the new epoch, and reject lower ones | `follower.rs` | `receive` (`LeaderInfo`) |
//! | Do not count a follower with a newer history | `leader.rs` | `receive` (`AckEpoch`) |
//! | Adopt the leader's history (DIFF, TRUNC) | `replica.rs` | `diff`, `adopt` |
//! | Serve once a quorum has persisted that history | `leader.rs` | `advance` |
//! | Propose updates in zxid order | `leader.rs` | `propose` |
//! | Log a proposal before acknowledging it | `follower.rs` | `receive` (`Proposal`) |
//! | Commit what a quorum has acknowledged | `leader.rs` | `on_ack` |
//! | Apply committed transactions in order | `replica.rs` | `commit` |
//! | Step down without a quorum | `leader.rs` | `ping` |
//! | Start an election when the leader times out | `follower.rs` | `on_timer` |
//!
//! The service:
//!
//! | Mechanism | File | Function |
//! |---|---|---|
//! | Local reads in FIFO client order | `server/clients.rs` | `receive`, `answer_queries` |
//! | A client never sees an older state | `server/clients.rs` | `receive` (`Connect`) |
//! | `sync` | `server/leader.rs` | `submit` |
//! | One-shot watches, sent before the new data | `server/clients.rs` | `apply` |
//! | Session expiry | `server/leader.rs` | `expire_sessions` |
//! | Ephemeral and sequential znodes | `tree.rs` | `apply` |
//! | Client pings and timeouts | `client/session.rs` | `keep_alive`, `check_timeouts` |
//! | Lock and leader election recipes | `client/recipe.rs` | `contend`, `on_event` |
//! | Fencing tokens | `store.rs` | `write` |
//!
//! # Reading order
//!
//! 1. `message.rs` and `server/replica.rs`: zxids, messages and the persistent state.
//! 2. `server/mod.rs`: the transitions between looking, following and leading.
//! 3. `server/follower.rs`, then `server/leader.rs`: the three phases of ZAB.
//! 4. `server/election.rs`: how the candidate for leader is chosen.
//! 5. `tree.rs`, `server/clients.rs` and `client/`: sessions, watches and recipes.
//! 6. `checks.rs`: the guarantees as invariants.
//!
//! `mutant!(fx, bug, correct, faulty)` marks a planted bug from `bugs.rs`. On a first reading,
//! follow only its `correct` argument.

mod bugs;
mod channel;
mod checks;
mod client;
mod config;
mod message;
mod server;
mod store;
mod tree;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::{Checks, KeyValueService, recover};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, RoleInfo,
};
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::{declare, kinds};

use self::client::{Client, Contender};
use self::message::{SessionId, Transaction, Zxid};
use self::server::Server;
use self::store::Store;
use crate::evidence::require;

type Fx<'a> = Effects<'a, ZooKeeper>;

/// An exiting JVM halts its threads, and waits this long for those that are blocked on sockets
/// (`VM_Exit::wait_for_threads_in_native_to_block`).
const JVM_EXIT_WAIT: Span = Span::millis(300);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Server,
    Client,
    Contender,
    Store,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 3)),
        (Role::Client, RoleInfo::new("client", "clients", 3).called()),
        (Role::Contender, RoleInfo::new("contender", "contenders", 0)),
        (Role::Store, RoleInfo::new("store", "stores", 1)),
    ];
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    ResendVote,
    FinalizeVote,
    JoinLeader,
    LeaderTimeout,
    PingFollowers,
    ExpireSessions,
    Connect,
    KeepAlive,
    Write,
    Release,
    CleanUp,
    FollowerTimeout(NodeId),
    LogFlushed,
    Exit,
}
kinds!(Timer {
    ResendVote,
    FinalizeVote,
    JoinLeader,
    LeaderTimeout,
    PingFollowers,
    ExpireSessions,
    Connect,
    KeepAlive,
    Write,
    Release,
    CleanUp,
    FollowerTimeout,
    LogFlushed,
    Exit,
});

#[derive(Clone, Copy, Debug)]
pub(crate) enum Record {
    Transaction(Transaction),
    /// Truncates the history to this length.
    Truncate(usize),
    AcceptedEpoch(u32),
    CurrentEpoch(u32),
    /// The store's highest fencing token.
    Fence(u64),
}

#[derive(Debug)]
pub(crate) enum Event {
    BecameLeader { epoch: u32 },
    Applied { index: usize, zxid: Zxid },
    SessionExpired { session: SessionId },
    Response { session: SessionId, xid: u64, zxid: Zxid },
    ReadWatched { watched_version: u64, version: u64 },
    Listed { own_znodes: usize },
    Acquired { session: SessionId },
    Released { session: SessionId },
    Wrote { writer: NodeId, token: u64 },
    SessionClosed { session: SessionId },
    SessionLost,
}
kinds!(Event {
    BecameLeader,
    Applied,
    SessionExpired,
    Response,
    ReadWatched,
    Listed,
    Acquired,
    Released,
    Wrote,
    SessionClosed,
    SessionLost,
});

#[derive(Debug)]
pub(crate) enum ZooKeeper {
    Server(Box<Server>),
    Client(Client),
    Contender(Contender),
    Store(Store),
    /// The process has received SIGTERM. Its sockets are open, but it does not respond.
    Exiting,
}

impl Protocol for ZooKeeper {
    declare!(
        "zookeeper",
        "ZAB, sessions, ephemeral znodes and watches, with lock and leader election recipes.",
        Config = config::Config,
        Role = Role,
        Service = KeyValueService,
        Message = channel::Frame,
        Timer = Timer,
        Record = Record,
        Event = Event,
        Bug = bugs::Bug;
        INVARIANTS = &[checks::WRITES_FOLLOW_TOKENS]
    );
    const USES_CONNECTIONS: bool = true;
    const CHECKS: Option<fn(&mut Checks<Self>)> = Some(checks::register);
    const RANKS: &'static [&'static str] = &["looking", "syncing", "follower", "leader", "holder"];
    const METRICS: &'static [&'static str] = &[
        "elections",
        "entries_appended",
        "sessions_opened",
        "sessions_expired",
        "sessions_lost",
        "disconnects",
        "watch_events",
        "updates_missed",
        "acquisitions",
        "store_writes",
        "writes_fenced",
        "handover_ns",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("elections", "elections won"),
        ("failover_ns", "longest failover"),
        ("sessions_expired", "sessions expired"),
        ("watch_events", "watch events"),
        ("acquisitions", "lock acquisitions"),
        ("handover_ns", "longest lock hand-over"),
        ("writes_fenced", "writes fenced"),
    ];
    const PROBES: &'static [Probe] = &[
        Probe { name: "history_truncated", sentence: "a follower discarded uncommitted proposals" },
        Probe { name: "session_moved", sentence: "a request came from a replaced connection" },
        Probe { name: "client_ahead", sentence: "a server refused a client with a newer zxid" },
    ];

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Server, Role::Store])
                .with(Feature::Keys)
                .leader(&["leader"])
                .linux_tcp(),
        )
    }

    fn boot(boot: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        match boot.role {
            Role::Server => Self::Server(Box::new(Server::new(&recover(boot.disk, fx), fx))),
            Role::Client => Self::Client(Client::new(fx)),
            Role::Contender => Self::Contender(Contender::new(fx)),
            Role::Store => Self::Store(Store::new(&recover(boot.disk, fx), fx)),
        }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        match (self, input) {
            (_, Input::WriteFailed { .. }) => fx.exit("a disk write failed"),
            (Self::Exiting, Input::Timer(Timer::Exit)) => fx.exit("SIGTERM"),
            (Self::Exiting, _) => {}
            (Self::Server(server), input) => server.step(input, fx),
            (Self::Client(client), input) => client.step(input, fx),
            (Self::Contender(contender), input) => contender.step(input, fx),
            (Self::Store(store), input) => store.step(&input, fx),
        }
    }

    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        if event != ConnectionEvent::Established {
            return self.step(Input::Message { from: peer, body: channel::Frame::RESET }, fx);
        }
        match self {
            Self::Server(server) => server.connected(peer, fx),
            Self::Client(client) => client.session.accepted(peer, fx),
            Self::Contender(contender) => contender.session.accepted(peer, fx),
            Self::Store(_) | Self::Exiting => {}
        }
    }

    /// Handles SIGTERM. A ZooKeeper server has no shutdown hook, so a leader exits without
    /// transferring leadership.
    fn stop(&mut self, fx: &mut Fx<'_>) {
        let closes = fx.config().close_on_stop;
        match self {
            Self::Client(client) if closes => client.session.close(fx),
            Self::Contender(contender) if closes => contender.close(fx),
            Self::Store(_) => fx.exit("SIGTERM"),
            _ => {
                *self = Self::Exiting;
                fx.arm(Timer::Exit, JVM_EXIT_WAIT);
            }
        }
    }

    fn is_healthy(&self) -> bool {
        match self {
            Self::Server(server) => server.is_serving(),
            Self::Client(client) => client.session.is_connected(),
            Self::Contender(contender) => contender.session.is_connected(),
            Self::Store(_) => true,
            Self::Exiting => false,
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Self::Server(server) => server.status(),
            Self::Contender(contender) => contender.status(),
            Self::Client(_) | Self::Store(_) | Self::Exiting => NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Self::Server(server) => server.view(view),
            Self::Client(client) => client.view(view),
            Self::Contender(contender) => contender.view(view),
            Self::Store(store) => store.view(view),
            Self::Exiting => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Self>) -> Option<String> {
        reach.missing_majority(Role::Server)
    }

    fn assess(config: &config::Config, run: &mut Assessment) {
        crate::fenced_store::assess_handover(run, "handover_ns", config.write_interval);
        crate::fenced_store::assess_fencing(run, config.fencing);
        let of_sessions =
            ["sessions_expired", "sessions_lost", "disconnects", "session_moved", "client_ahead"];
        require(run, &of_sessions, "sessions_opened", "no session was opened");
        require(run, &["updates_missed"], "watch_events", "no watch fired");
        require(run, &["history_truncated"], "entries_appended", "nothing was proposed");
        if run.metric("acquisitions") == 0 {
            run.unchecked(&["one_live_holder"], "the lock was never acquired");
        }
        if run.metric("elections") == 0 {
            run.warn("no leader was elected");
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
