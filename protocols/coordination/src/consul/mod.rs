//! One Consul datacenter: a key-value store, a service catalog and sessions, on Raft and SWIM.
//!
//! ```text
//!   app --HTTP--> client agent --RPC--> any server --forwards--> leader
//!    |  <--check--     '------- Serf gossip ------'
//!    '--write with the lock index--> store
//! ```

mod agent;
mod app;
mod autopilot;
mod bugs;
mod checks;
mod config;
mod leader;
mod lock;
mod message;
mod replica;
mod rpc;
mod serf;
mod server;
mod state;
mod store;

use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_protocols_consensus::raft::OUTSIDER;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::{Checks, KeyValueService};
use rehearsal_sim::declare;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, Kinds, NodeId, NodeStatus, Probe, Protocol, Reachability,
    RoleInfo,
};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;

use self::message::{Event, Message, Record, Timer};
use self::state::Response;
use crate::evidence::require;

type Fx<'a> = Effects<'a, Consul>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Server,
    Client,
    App,
    Store,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 3)),
        (Role::Client, RoleInfo::new("client", "clients", 3).called()),
        (Role::App, RoleInfo::new("app", "apps", 3)),
        (Role::Store, RoleInfo::new("store", "stores", 1)),
    ];
}

/// Assigns the nodes of one role to those of another in round-robin order.
fn assignments(from: Role, to: Role, fx: &Fx<'_>) -> Vec<(NodeId, NodeId)> {
    fx.all(from).zip(Vec::from_iter(fx.all(to)).into_iter().cycle()).collect()
}

/// The node of role `to` that this node is assigned to.
fn assigned(to: Role, fx: &Fx<'_>) -> NodeId {
    let mut pairs = assignments(fx.role_of(fx.me()), to, fx).into_iter();
    pairs.find(|(node, _)| *node == fx.me()).expect("the role has a node").1
}

#[derive(Debug)]
pub(crate) enum Consul {
    Server(Box<server::Server>),
    Client(Box<agent::Agent>),
    App(app::App),
    Store(store::Store),
}

impl Consul {
    fn fail_calls(&mut self, peer: NodeId, error: &Response, fx: &mut Fx<'_>) {
        match self {
            Self::Server(server) => server.fail_calls(peer, error, fx),
            Self::Client(agent) => agent.fail_calls(peer, error, fx),
            Self::App(app) => app.fail_calls(peer, fx),
            Self::Store(_) => {}
        }
    }
}

impl Protocol for Consul {
    declare!(
        "consul",
        "Consul: service discovery, a key-value store, sessions and locks, on Raft and SWIM.",
        Config = config::Config,
        Role = Role,
        Service = KeyValueService,
        Message = Message,
        Timer = Timer,
        Record = Record,
        Event = Event,
        Bug = bugs::Bug;
        INVARIANTS = &[checks::HOLDERS_WRITE_IN_ORDER]
    );
    const USES_CONNECTIONS: bool = true;
    const CHECKS: Option<fn(&mut Checks<Self>)> = Some(checks::register);
    const RANKS: &'static [&'static str] = &["follower", "candidate", "leader", DAMAGED, OUTSIDER];
    const METRICS: &'static [&'static str] = &[
        "elections",
        "rpc_responses",
        "rpc_retries",
        "sessions_opened",
        "nodes_left",
        "session_expiry_ns",
        "locks_acquired",
        "lock_handover_ns",
        "store_writes",
        "service_calls",
        "service_calls_failed",
    ];
    const PROBES: &'static [Probe] = &[
        Probe {
            name: "nodes_failed",
            sentence: "the leader marks a node's serfHealth check critical",
        },
        Probe { name: "sessions_expired", sentence: "a session's TTL runs out" },
        Probe { name: "locks_lost", sentence: "a holder stops without having released the lock" },
        Probe {
            name: "lock_delay_rejections",
            sentence: "an acquire is rejected during a lock-delay",
        },
        Probe { name: "writes_fenced", sentence: "the store rejects a write from a former holder" },
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("elections", "elections won"),
        ("nodes_failed", "nodes marked failed"),
        ("locks_acquired", "locks acquired"),
        ("lock_handover_ns", "longest lock hand-over"),
        ("writes_fenced", "writes fenced"),
        ("service_calls_failed", "failed service calls"),
    ];

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Server, Role::Store])
                .with(Feature::Keys)
                .leader(&["leader"]),
        )
    }

    fn boot(boot: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        match boot.role {
            Role::Server => Self::Server(Box::new(server::Server::new(boot.disk, fx))),
            Role::Client => Self::Client(Box::new(agent::Agent::new(fx))),
            Role::App => Self::App(app::App::new(fx)),
            Role::Store => Self::Store(store::Store::new(boot.disk, fx)),
        }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        if let Input::Refused { to, kind, .. } = input
            && Message::KINDS[kind] != "Serf"
        {
            return self.fail_calls(to, &Response::Error, fx);
        }
        match self {
            Self::Server(server) => server.step(input, fx),
            Self::Client(agent) => agent.step(input, fx),
            Self::App(app) => app.step(&input, fx),
            Self::Store(store) => store.step(&input, fx),
        }
    }

    /// Fails the calls on a broken connection. Consul retries a read if its connection is lost, but
    /// retries no request if it could not connect.
    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        match event {
            ConnectionEvent::Established => {}
            ConnectionEvent::Refused | ConnectionEvent::ConnectTimeout => {
                self.fail_calls(peer, &Response::Error, fx);
            }
            _ => self.fail_calls(peer, &Response::ConnectionLost, fx),
        }
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        match self {
            Self::Server(server) => server.serf.stop(fx),
            Self::Client(agent) => agent.serf.stop(fx),
            Self::App(_) | Self::Store(_) => fx.exit("SIGTERM"),
        }
    }

    fn is_healthy(&self) -> bool {
        match self {
            Self::Server(server) => server.is_healthy(),
            Self::Client(agent) => agent.is_healthy(),
            Self::App(_) | Self::Store(_) => true,
        }
    }

    fn standing(&self) -> NodeStatus {
        if let Self::Server(server) = self { server.replica.status() } else { NodeStatus::NONE }
    }

    fn view(&self, view: &mut View) {
        match self {
            Self::Server(server) => server.replica.view(view),
            Self::Client(agent) => agent.view(view),
            Self::App(app) => app.view(view),
            Self::Store(store) => view.field("highest lock index", store.highest),
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Self>) -> Option<String> {
        replica::missing_quorum(reach)
    }

    fn assess_node(&self, run: &mut Assessment) {
        if let Self::Server(server) = self {
            server.replica.raft.assess_node(run);
        }
    }

    fn assess(config: &config::Config, run: &mut Assessment) {
        match run.metric("session_expiry_ns_max") {
            0 => run.unchecked(&["session_expiry_ns"], "no session expired"),
            longest => run.set_metric("session_expiry_ns", longest.unsigned_abs()),
        }
        crate::fenced_store::assess_handover(run, "lock_handover_ns", lock::WRITE_INTERVAL);
        crate::fenced_store::assess_fencing(run, config.fencing);
        require(run, &["service_calls_failed"], "service_calls", "no service was called");
        require(run, &["rpc_retries"], "rpc_responses", "no RPC was answered");
        require(run, &["sessions_expired"], "sessions_opened", "no session was opened");
        require(run, &["nodes_failed", "nodes_left"], "elections", "no leader was elected");
        let of_locks = ["locks_lost", "lock_delay_rejections"];
        require(run, &of_locks, "locks_acquired", "the lock was never acquired");
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.include::<replica::Raft>();
        metrics.add(include_str!("metrics.txt"));
    }
}
