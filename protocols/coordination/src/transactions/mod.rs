//! Distributed transactions over sharded data: two-phase commit, three-phase commit and sagas.
//!
//! ```text
//!   client       Begin --.   .-- Submit --.                          .--> Result
//!   coordinator          '---'            '- Prepare -.   .- log ----+- Commit -.   .- end
//!   participants                            lock, log '---' Yes     log, unlock '---' Ack
//! ```
//!
//! A participant is *in doubt* from its vote until it learns the decision, and keeps its locks.

mod bugs;
mod checks;
mod client;
mod config;
mod coordinator;
mod message;
mod participant;
mod replicated_log;
mod saga;
mod service;
mod store;
mod termination;

use rehearsal_protocols_common::disk::{DAMAGED, missing_server};
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::recover;
use rehearsal_sim::declare;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeStatus, Probe, Protocol, Reachability, RoleInfo,
};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;

use self::client::Client;
use self::config::Mode;
use self::coordinator::Coordinator;
use self::participant::Participant;
use self::saga::Orchestrator;

type Fx<'a> = Effects<'a, Transactions>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Participant,
    Coordinator,
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Participant, RoleInfo::new("participant", "participants", 3)),
        (Role::Coordinator, RoleInfo::new("coordinator", "coordinators", 1)),
        (Role::Client, RoleInfo::new("client", "clients", 2).called()),
    ];
}

#[derive(Debug)]
pub(crate) enum Transactions {
    Participant(Participant),
    Coordinator(Coordinator),
    Orchestrator(Orchestrator),
    Client(Client),
}

impl Protocol for Transactions {
    declare!(
        "transactions",
        "Distributed transactions: two-phase commit, three-phase commit, a coordinator on Raft, and sagas.",
        Config = config::Config,
        Role = Role,
        Service = service::Request,
        Message = message::Message,
        Timer = message::Timer,
        Record = message::Record,
        Event = message::Event,
        Bug = bugs::Bug;
        INVARIANTS = checks::ALL
    );
    const RANKS: &'static [&'static str] = &["follower", "candidate", "leader", DAMAGED];
    const METRICS: &'static [&'static str] = &[
        "commits",
        "aborts",
        "local_commits",
        "local_aborts",
        "longest_in_doubt_ns",
        "in_doubt_at_end",
        "isolation_anomalies",
        "voting_total_ns",
    ];
    const PROBES: &'static [Probe] = &[
        Probe { name: "lock_timeouts", sentence: "a participant gave up waiting for a lock" },
        Probe { name: "presumed_aborts", sentence: "a coordinator found no commit record" },
        Probe { name: "commits_resumed", sentence: "a restarted coordinator resent a commit" },
        Probe {
            name: "takeovers",
            sentence: "a Raft leader resolved an earlier term's transaction",
        },
        Probe { name: "terminations", sentence: "participants decided without the coordinator" },
        Probe { name: "compensations", sentence: "a saga step was undone" },
        Probe { name: "sagas_resumed", sentence: "a restarted orchestrator continued a saga" },
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("commits", "committed"),
        ("aborts", "aborted"),
        ("longest_in_doubt_ns", "longest time in doubt"),
        ("lock_timeouts", "lock timeouts"),
        ("compensations", "compensations"),
        ("isolation_anomalies", "kinds of isolation anomaly"),
    ];

    fn uses(config: &Self::Config) -> Option<Uses> {
        let uses = Uses::default()
            .on(Feature::Disk, &[Role::Participant, Role::Coordinator])
            .with(Feature::Keys);
        Some(match config.mode {
            Mode::Replicated => uses.leader(&["leader"]),
            _ => uses.on(Feature::Leader, &[Role::Coordinator]),
        })
    }

    fn boot(boot: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        match boot.role {
            Role::Participant => Self::Participant(Participant::new(recover(boot.disk, fx), fx)),
            Role::Coordinator if fx.config().mode == Mode::Saga => {
                Self::Orchestrator(Orchestrator::new(recover(boot.disk, fx), fx))
            }
            Role::Coordinator => Self::Coordinator(Coordinator::new(boot.disk, fx)),
            Role::Client => Self::Client(Client::default()),
        }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        match self {
            _ if matches!(input, Input::WriteFailed { .. }) => fx.exit("cannot write the log"),
            Self::Participant(participant) => participant.step(input, fx),
            Self::Coordinator(coordinator) => coordinator.step(input, fx),
            Self::Orchestrator(orchestrator) => orchestrator.step(input, fx),
            Self::Client(client) => client.step(input, fx),
        }
    }

    fn standing(&self) -> NodeStatus {
        if let Self::Coordinator(coordinator) = self {
            coordinator.status()
        } else {
            NodeStatus::NONE
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Self::Participant(participant) => participant.view(view),
            Self::Coordinator(coordinator) => coordinator.view(view),
            Self::Orchestrator(orchestrator) => orchestrator.view(view),
            Self::Client(_) => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Self>) -> Option<String> {
        let down = |role, text: &str| missing_server(reach, role).map(|_| text.to_owned());
        down(Role::Participant, "a participant is down").or_else(|| match reach.config.mode {
            Mode::Replicated => reach.missing_majority_without(Role::Coordinator, DAMAGED),
            _ => down(Role::Coordinator, "a coordinator is down"),
        })
    }

    fn assess(config: &config::Config, run: &mut Assessment) {
        run.accepts_any_reply();
        if config.mode != Mode::Replicated {
            let leader_metrics = ["failover_ns", "leaderless_ns"];
            for name in &leader_metrics {
                run.set_metric(name, 0);
            }
            run.unchecked(&leader_metrics, "only `2pc-raft` has a leader");
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.include::<replicated_log::Raft>();
        metrics.add(include_str!("metrics.txt"));
    }
}
