//! Apache Kafka: a partitioned, replicated log with consumer groups and transactions.
//!
//! ```text
//!                      controllers (Raft): sessions, leaders, ISRs
//!                                   ^ heartbeat  | metadata
//!   producer --Produce--> leader <--Fetch-- followers
//!                           ^--Fetch-- consumer --JoinGroup, OffsetCommit--> coordinator
//! ```
//!
//! A partition's leader commits a record when every in-sync replica (ISR) has it. The controller
//! decides who is in the ISR and elects leaders from it, so the partition itself needs no majority.
//!
//! | directory | contents; start with |
//! |---|---|
//! | `broker/` | replication (`replica.rs`, `follower.rs`), storage, and the two coordinators |
//! | `controller/` | broker sessions and leader election (`election.rs`) |
//! | `producer/`, `consumer/` | the clients, which other protocols can use through `Effects::nest` |
//! | `apps/` | the applications that this protocol runs on the clients |
//! | `checks/` | invariants and end-to-end accounting |
//!
//! `docs/systems/kafka.md` lists the differences from Kafka.

mod api;
mod apps;
mod broker;
mod bugs;
pub mod checks;
mod config;
mod connection;
mod consumer;
mod controller;
mod discovery;
mod event;
mod message;
mod metadata;
mod metrics;
mod network;
mod partition_map;
mod producer;
mod record;

use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::{Checks, declare};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, NodeId, Probe, Protocol, Reach, RoleInfo, Standing,
};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;

pub use apps::SendRecords;
pub use bugs::Bug;
pub use config::{
    Acks, BrokerConfig, CleanupPolicy, CommitOrder, Config, ConsumerConfig, Growth, IsolationLevel,
    Millis, OffsetReset, Partitioner, ProducerConfig, Reassignment, SinkConfig, SourceConfig,
    Strategy, TopicConfig, Version, with_written_keys,
};
pub use consumer::{Assignor, Consumer, ConsumerEvent, GroupMember, Polled, Subscription};
pub use event::Event;
pub use message::{DiskRecord, Message, Timer};
pub use network::ClientInput;
pub use producer::{Producer, ProducerEvent};
pub use record::{Offsets, ProducerId, Record, TopicId, TopicPartition};

/// The effects of a Kafka node or client.
pub type Fx<'a> = Effects<'a, Kafka>;

/// A node of a Kafka deployment.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Kafka(Node);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Node {
    Broker(Box<broker::Broker>),
    Controller(Box<controller::Controller>),
    Producer(Box<apps::Source>),
    Consumer(Box<apps::Sink>),
}

/// A node's role. Brokers must have the lowest node IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Role {
    /// Stores partitions.
    Broker,
    /// Belongs to the metadata quorum.
    Controller,
    /// Sends the workload's records.
    Producer,
    /// Processes records as a member of the consumer group.
    Consumer,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Broker, RoleInfo::new("broker", "brokers", 3)),
        (Role::Controller, RoleInfo::new("controller", "controllers", 3)),
        (Role::Producer, RoleInfo::new("producer", "producers", 1).called()),
        (Role::Consumer, RoleInfo::new("consumer", "consumers", 1)),
    ];
}

impl Protocol for Kafka {
    declare!(
        "kafka", "a partitioned, replicated log with consumer groups and transactions",
        Bug = Bug, Config = Config, Role = Role, Service = SendRecords, Message = Message,
        Timer = Timer, Record = DiskRecord, Event = Event;
        INVARIANTS = checks::ALL
    );
    const CHECKS: Option<fn(&mut Checks<Self>)> = Some(checks::register);
    const METRICS: &'static [&'static str] = metrics::ALL;
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = metrics::KEY_FIGURES;
    const PROBES: &'static [Probe] = metrics::PROBES;
    const RANKS: &'static [&'static str] = &["follower", "leader", controller::ACTIVE, DAMAGED];
    const USES_CONNECTIONS: bool = true;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Broker, Role::Controller])
                .on(Feature::WallClock, &[Role::Broker, Role::Producer, Role::Consumer])
                .with(Feature::Keys)
                .leader(&["leader"])
                .linux_tcp()
                .hint(Feature::RequestSize, "set `kafka.record_size`"),
        )
    }

    fn boot(boot: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        Kafka(match boot.role {
            Role::Broker => Node::Broker(broker::Broker::boot(boot.disk, fx).into()),
            Role::Controller => {
                Node::Controller(controller::Controller::boot(boot.disk, fx).into())
            }
            Role::Producer => Node::Producer(apps::Source::boot(fx).into()),
            Role::Consumer => Node::Consumer(apps::Sink::boot(fx).into()),
        })
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        match &mut self.0 {
            Node::Broker(node) => node.step(input, fx),
            Node::Controller(node) => node.step(input, fx),
            Node::Producer(node) => node.step(input, fx),
            Node::Consumer(node) => node.step(input, fx),
        }
    }

    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        let Some(input) = ClientInput::from_connection(peer, event) else { return };
        match &mut self.0 {
            Node::Broker(node) if event != ConnectionEvent::Established => node.receive(&input, fx),
            Node::Broker(_) | Node::Controller(_) => {}
            Node::Producer(node) => node.receive(&input, fx),
            Node::Consumer(node) => node.receive(&input, fx),
        }
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        match &mut self.0 {
            Node::Broker(node) => node.stop(fx),
            Node::Controller(node) => node.stop(fx),
            Node::Producer(node) => node.stop(fx),
            Node::Consumer(node) => node.stop(fx),
        }
    }

    fn is_healthy(&self) -> bool {
        match &self.0 {
            Node::Broker(node) => node.is_healthy(),
            Node::Controller(node) => node.is_healthy(),
            Node::Producer(_) => true,
            Node::Consumer(node) => node.is_healthy(),
        }
    }

    fn page_cache(&self) -> Vec<DiskRecord> {
        if let Node::Broker(node) = &self.0 { node.page_cache() } else { Vec::new() }
    }

    fn standing(&self) -> Standing {
        match &self.0 {
            Node::Broker(node) => node.standing(),
            Node::Controller(node) => node.standing(),
            Node::Producer(_) | Node::Consumer(_) => Standing::NONE,
        }
    }

    fn fmt_event(event: &Self::Event, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        event.fmt_traced(f)
    }

    fn view(&self, view: &mut View) {
        match &self.0 {
            Node::Broker(node) => node.view(view),
            Node::Controller(node) => node.view(view),
            Node::Producer(node) => node.view(view),
            Node::Consumer(node) => node.view(view),
        }
    }

    fn missing_quorum(reach: &Reach<'_, Self>) -> Option<String> {
        reach.missing_majority_without(Role::Controller, DAMAGED).or_else(|| {
            (0..).map(NodeId).take(reach.roles.len()).find_map(|id| match &(reach.state)(id)?.0 {
                Node::Controller(node) => node.unavailable_partition(reach),
                _ => None,
            })
        })
    }

    fn assess(config: &Config, run: &mut Assessment) {
        metrics::assess(config, run);
    }
}
