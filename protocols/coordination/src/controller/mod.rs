//! Controller: the leader of an embedded Raft group sends commands to brokers, fenced by epoch.
//!
//! ```text
//!   n1 (leads term 3)  Order epoch=3 -->  broker1      n1 is cut off, n2 leads term 4
//!   n2 (leads term 4)  Order epoch=4 -->  broker1      ... and n1, unaware of this, continues:
//!   n1                 Order epoch=3 -->  broker1 rejects it: it has seen epoch 4
//! ```
//!
//! A deposed leader may keep sending commands, and no timeout can prevent that. Brokers therefore
//! reject commands with a stale epoch, which is the Raft term (Apache Kafka's `controller_epoch`;
//! fencing tokens, Kleppmann 2016). Elections, the log and the key-value store come from [`raft`],
//! embedded unchanged with [`rehearsal_sim::embed`].

use rehearsal_protocols_common::kv::{KeyValue, KeyValueService, Reply};
use rehearsal_protocols_consensus::raft;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::bug::NoBugs;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::embed::Embeds;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeStatus, Probe, Protocol, Reachability, RoleInfo,
};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

/// Interval at which the leader sends a command to every broker.
const COMMAND_INTERVAL: Span = Span::millis(100);

/// Raft's metrics, followed by those of the brokers.
const METRICS: [&str; Raft::METRICS.len() + 2] =
    protocol::join(Raft::METRICS, &["orders_obeyed", "orders_refused"]);

type Raft = raft::Raft<KeyValue>;
type Fx<'a> = Effects<'a, Controller>;

/// The state of one node: a Raft server, a Raft client or a broker.
#[allow(clippy::large_enum_variant)] // boxing would save little with so few nodes
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Controller {
    /// A Raft server or client. The leader also acts as the controller.
    Raft(Raft),
    /// A broker, with the highest controller epoch that it has seen.
    Broker(u64),
}

/// The role that a node is configured with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A Raft server, which is the controller while it is the leader.
    Server,
    /// A client of the key-value store.
    Client,
    /// Receives the controller's commands.
    Broker,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 3)),
        (Role::Client, RoleInfo::new("client", "clients", 2).called()),
        (Role::Broker, RoleInfo::new("broker", "brokers", 3)),
    ];
}

/// Messages between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// A message of the embedded Raft protocol.
    Raft(raft::Message<KeyValue>),
    /// A command to a broker. It carries the controller's epoch, which is its Raft term.
    Order(u64),
}

kinds!(Message { in Raft(raft::Message<KeyValue>), Order });

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        if let Message::Raft(inner) = self { inner.size() } else { 64 }
    }
    fn value_count(&self) -> u64 {
        if let Message::Raft(inner) = self { inner.value_count() } else { 0 }
    }
    fn digest(&self, digest: &mut Digest) {
        match self {
            Message::Raft(inner) => inner.digest(digest),
            Message::Order(epoch) => digest.word(*epoch),
        }
    }
}

/// Identifies one of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A timer of the embedded Raft protocol.
    Raft(raft::Timer),
    /// Triggers the leader's periodic commands.
    Order,
}

kinds!(Timer { in Raft(raft::Timer), Order });

impl Embeds<Raft> for Controller {
    fn config(config: &raft::Config) -> &raft::Config {
        config
    }
    fn role(role: Role) -> raft::Role {
        if role == Role::Server { raft::Role::Server } else { raft::Role::Client }
    }
    fn reply(inner: Reply) -> Option<Reply> {
        Some(inner)
    }
}

impl Protocol for Controller {
    const NAME: &'static str = "controller";
    const VOCABULARY: Vocabulary = Vocabulary { keywords: &[], ..Raft::VOCABULARY };
    const SUMMARY: &'static str =
        "a controller elected by Raft sends commands to brokers, fenced by epoch";
    const INVARIANTS: &'static [Invariant<Self::Event>] = Raft::INVARIANTS;
    const RANKS: &'static [&'static str] = Raft::RANKS;
    const METRICS: &'static [&'static str] = &METRICS;
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("elections", "elections won"),
        ("orders_obeyed", "commands accepted"),
        ("orders_refused", "commands rejected"),
    ];
    const PROBES: &'static [Probe] = Raft::PROBES;
    type Bug = NoBugs;
    type Config = raft::Config;
    type Role = Role;
    type Service = KeyValueService;
    type Message = Message;
    type Timer = Timer;
    type Record = raft::Record<KeyValue>;
    type Event = <Raft as Protocol>::Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Server])
                .with(Feature::Keys)
                .leader(&["leader"]),
        )
    }

    fn boot(boot: Boot<'_, Controller>, fx: &mut Fx<'_>) -> Controller {
        if boot.role == Role::Broker {
            return Controller::Broker(0);
        }
        if boot.role == Role::Server && fx.all(Role::Broker).next().is_some() {
            fx.arm(Timer::Order, COMMAND_INTERVAL);
        }
        let role = <Controller as Embeds<Raft>>::role(boot.role);
        let (node, _) = fx.embed(|fx| Raft::boot(Boot { role, disk: boot.disk }, fx));
        Controller::Raft(node)
    }

    fn step(&mut self, input: Input<Controller>, fx: &mut Fx<'_>) {
        match (self, Controller::inner(input)) {
            (Controller::Raft(node), Ok(input)) => _ = fx.embed(|fx| node.step(input, fx)),
            (Controller::Raft(node), Err(Input::Call { id, operation })) => {
                fx.embed(|fx| node.step(Input::Call { id, operation }, fx));
            }
            (Controller::Raft(node), Err(Input::Timer(Timer::Order))) => {
                let NodeStatus { rank, epoch } = node.standing();
                for broker in fx.all(Role::Broker).filter(|_| rank == "leader") {
                    fx.send(broker, Message::Order(epoch));
                }
                fx.arm(Timer::Order, COMMAND_INTERVAL);
            }
            (
                Controller::Broker(highest_epoch),
                Err(Input::Message { body: Message::Order(new), .. }),
            ) => {
                fx.count(if new < *highest_epoch { "orders_refused" } else { "orders_obeyed" }, 1);
                *highest_epoch = new.max(*highest_epoch);
            }
            _ => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        if let Controller::Raft(node) = self { node.standing() } else { NodeStatus::NONE }
    }

    fn assess(config: &Self::Config, run: &mut Assessment) {
        run.needs_role("broker");
        Raft::assess(config, run);
    }

    fn assess_node(&self, run: &mut Assessment) {
        if let Controller::Raft(node) = self {
            node.assess_node(run);
        }
    }

    fn values_in_record(record: &Self::Record) -> u64 {
        Raft::values_in_record(record)
    }

    fn view(&self, view: &mut View) {
        match self {
            Controller::Raft(node) => node.view(view),
            Controller::Broker(epoch) => view.field("epoch", epoch),
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Controller>) -> Option<String> {
        let Reachability { config, up, standing, passes, .. } = *reach;
        let roles: Vec<_> =
            reach.roles.iter().copied().map(<Controller as Embeds<Raft>>::role).collect();
        let state = |id| match (reach.state)(id)? {
            Controller::Raft(node) => Some(node),
            Controller::Broker(_) => None,
        };
        Raft::missing_quorum(&Reachability {
            roles: &roles,
            config,
            up,
            standing,
            state: &state,
            passes,
        })
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.include::<Raft>();
        metrics.add(include_str!("metrics.txt"));
    }
}
