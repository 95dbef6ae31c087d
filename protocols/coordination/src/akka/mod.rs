//! An Akka cluster that runs one supervised singleton actor.
//!
//! ```text
//!   ask --> proxy (every member) --Envelope--> mailbox --> actor (oldest member) --> store
//!
//!   heartbeats stop --> unreachable --> down --> removed --> the next oldest starts the actor
//!            phi accrual      stable-after   convergence   down-removal-margin
//! ```

mod actor;
mod bugs;
mod checks;
mod cluster;
mod config;
mod downing;
mod heartbeats;
mod joining;
mod leaving;
mod member;
mod membership;
mod message;
mod proxy;
mod service;
mod singleton;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::Checks;
use rehearsal_sim::declare;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, RoleInfo,
};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;

use self::member::Member;
use self::message::{Event, Message, Timer};
use crate::evidence::require;

type Fx<'a> = Effects<'a, Akka>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Member,
    /// A database that the actor writes to.
    Store,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Member, RoleInfo::new("member", "members", 5).called()),
        (Role::Store, RoleInfo::new("store", "stores", 0)),
    ];
}

#[derive(Debug)]
pub(crate) enum Akka {
    Member(Box<Member>),
    Store,
}

impl Protocol for Akka {
    declare!(
        "akka",
        "Akka: mailboxes, supervision, a cluster singleton and the split brain resolver.",
        Config = config::Config,
        Role = Role,
        Service = service::Request,
        Message = Message,
        Timer = Timer,
        Event = Event,
        Bug = bugs::Bug,
    );
    const CHECKS: Option<fn(&mut Checks<Self>)> = Some(checks::register);
    const IS_CONNECTED: bool = true;
    const USES_CONNECTIONS: bool = true;
    const RANKS: &'static [&'static str] = &["up", "joining", "singleton", "downed", "leaving"];
    const METRICS: &'static [&'static str] = &[
        "processed",
        "ask_timeouts",
        "mailbox_max",
        "actor_failures",
        "singleton_starts",
        "unsafe_hand_overs",
    ];
    const PROBES: &'static [Probe] = &[
        Probe { name: "dead_letters", sentence: "a message is dropped as a dead letter" },
        Probe { name: "actor_restarts", sentence: "the supervisor restarts the actor" },
        Probe { name: "members_downed", sentence: "a downed member shuts down" },
        Probe { name: "members_joined", sentence: "the leader moves a joining member up" },
        Probe { name: "members_left", sentence: "a stopped member leaves the cluster in time" },
        Probe { name: "hand_overs", sentence: "an exiting member hands over the singleton" },
        Probe {
            name: "clusters_formed",
            sentence: "a new cluster forms after all members have stopped",
        },
        Probe {
            name: "unstable_shutdowns",
            sentence: "the resolver downs all members because it cannot decide in time",
        },
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("ask_timeouts", "ask timeouts"),
        ("dead_letters", "dead letters"),
        ("mailbox_max", "largest mailbox"),
        ("actor_restarts", "actor restarts"),
        ("singleton_starts", "singleton starts"),
        ("members_downed", "members shut down"),
    ];

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default().with(Feature::Exit).leader(&["singleton"]))
    }

    fn boot(boot: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        match boot.role {
            Role::Member => Self::Member(Box::new(Member::new(fx))),
            Role::Store => Self::Store,
        }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Self::Member(member), input) => member.step(input, fx),
            (Self::Store, Input::Message { from, body: Message::Write(id) }) => {
                fx.send(from, Message::Written(id));
            }
            (Self::Store, _) => {}
        }
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        if let Self::Member(member) = self { member.stop(fx) } else { fx.exit("SIGTERM") }
    }

    fn standing(&self) -> NodeStatus {
        let Self::Member(member) = self else { return NodeStatus::NONE };
        NodeStatus { rank: member.status(), epoch: 0 }
    }

    fn is_healthy(&self) -> bool {
        if let Self::Member(member) = self { member.is_up() } else { true }
    }

    fn view(&self, view: &mut View) {
        if let Self::Member(member) = self {
            member.view(view);
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Self>) -> Option<String> {
        let nodes = || (0..).map(NodeId).zip(reach.roles);
        let is_down = |role| nodes().any(|(node, other)| *other == role && !(reach.up)(node));
        let is_up =
            |node| (reach.up)(node) && matches!((reach.standing)(node).rank, "up" | "singleton");
        let reason = if is_down(Role::Store) {
            "the store is down"
        } else if !is_down(Role::Member) {
            return None;
        } else if !nodes().any(|(node, _)| is_up(node)) {
            "no member is up, and a new cluster needs every node"
        } else if reach.config.downing == config::Downing::Off {
            "a member has stopped, and downing is off"
        } else {
            return None;
        };
        Some(reason.to_owned())
    }

    fn assess(config: &config::Config, run: &mut Assessment) {
        run.accepts_any_reply();
        run.warn_fault_metric("dead_letters", "dead letters");
        run.warn_metric("unsafe_hand_overs", "hand-overs that skipped an older member");
        if config.allow_unsafe_hand_overs && run.metric("unsafe_hand_overs") > 0 {
            run.checked_as("one_singleton", "one singleton outside unsafe hand-overs");
        }
        let of_messages = ["ask_timeouts", "dead_letters", "actor_failures"];
        require(run, &of_messages, "processed", "no message was processed");
        if run.metric("actor_failures") == 0 {
            require(
                run,
                &["actor_restarts", "mailbox_max"],
                "processed",
                "no message was processed",
            );
        }
        if run.metric("singleton_starts") < 2 {
            run.unchecked(&["unsafe_hand_overs"], "the singleton never moved");
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
