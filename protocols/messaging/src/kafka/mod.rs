//! Apache Kafka: a partitioned, replicated log with consumer groups and transactions.
//!
//! # The idea
//!
//! ```text
//!                      controllers (Raft): sessions, leaders, ISRs
//!                                   ^ heartbeat  | metadata
//!   producer --Produce--> leader <--Fetch-- followers
//!                           ^--Fetch-- consumer --JoinGroup, OffsetCommit--> coordinator
//! ```
//!
//! Each partition is a log with one leader, from which followers fetch. The leader commits a record
//! once every member of the in-sync replica set (ISR) has it. The high watermark is the end of the
//! committed prefix, and consumers read only below it.
//!
//! The controller, which is replicated with Raft, approves each ISR change and elects leaders from
//! the ISR. Every ISR member has all committed records, so a partition needs no majority of its
//! own. Consumer groups and transactions keep their state in internal partitions, and so fail over
//! like any other partition.
//!
//! # Where each mechanism is implemented
//!
//! Replication, in `broker/`:
//!
//! | Mechanism | File | Function |
//! |---|---|---|
//! | `acks=all` waits for the high watermark | `produce.rs` | `on_produce`, `complete_responses` |
//! | `min.insync.replicas` | `replica.rs` | `append` |
//! | Followers pull from the leader | `follower.rs` | `fetch_from_leaders`, `replicate` |
//! | A fetch acknowledges earlier records | `replica.rs` | `on_follower_fetch` |
//! | The high watermark | `replica.rs` | `advance_high_watermark` |
//! | Leaving and rejoining the ISR | `replica.rs` | `shrink_isr`, `on_follower_fetch` |
//! | The leader detects divergence (KIP-101) | `fetch.rs` | `validate` |
//! | The follower truncates (KIP-279) | `follower.rs` | `replicate`, `common_end` |
//! | Fencing by leader epoch (KIP-320) | `fetch.rs` | `is_same_epoch` |
//! | Page cache and flushes | `journal.rs` | `flush` |
//! | Retention and compaction | `cleaner.rs` | `enforce_retention`, `compact` |
//!
//! Cluster metadata, in `controller/`:
//!
//! | Mechanism | File | Function |
//! |---|---|---|
//! | Metadata is committed with Raft (KRaft) | `mod.rs` | `propose`, `on_committed` |
//! | Broker sessions and their expiry | `active.rs` | `handle`, `check_deadlines` |
//! | Approval of ISR changes | `election.rs` | `alter` |
//! | Clean and unclean leader election | `election.rs` | `elect` |
//! | Eligible leader replicas (ELR, KIP-966) | `election.rs` | `change` |
//!
//! Delivery guarantees:
//!
//! | Mechanism | File | Function |
//! |---|---|---|
//! | Batching, sequence numbers and retries | `producer/sender.rs` | `produce`, `retry` |
//! | Idempotence (KIP-98) | `broker/producers.rs` | `check` |
//! | Transaction states, producer fencing | `broker/transaction.rs` | `handle`, `fence` |
//! | Commit and abort markers | `broker/transaction_coordinator.rs` | `send_markers` |
//! | `read_committed` | `broker/fetch.rs` | `readable`, `read` |
//! | Classic rebalances | `broker/group.rs` | `join`, `advance`, `sync` |
//! | Incremental rebalances (KIP-848) | `broker/consumer_group.rs` | `heartbeat`, `reconcile` |
//! | Offset commits | `broker/group_coordinator.rs` | `serve_group` |
//!
//! # Reading order
//!
//! 1. `record.rs`, `metadata.rs` and `broker/log.rs`: batches, partition state and offsets.
//! 2. `produce.rs`, `replica.rs`, `fetch.rs` and `follower.rs` in `broker/`: a write from append to
//!    commit. `run` in `broker/mod.rs` is the event loop that calls them.
//! 3. `controller/election.rs`: what happens when a broker fails.
//! 4. `producer/` and `consumer/`: the clients. `apps/` has the applications that use them here,
//!    and other protocols can use them through `Effects::nest`.
//! 5. The group and transaction coordinators in `broker/`.
//! 6. `checks/`: the guarantees as invariants, and end-to-end accounting.
//!
//! `mutant!(fx, bug, correct, faulty)` marks a planted [`Bug`]. On a first reading, follow only its
//! `correct` argument. `docs/systems/kafka-behaviour.md` lists the differences from Kafka.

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
mod text;

use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::{Checks, declare};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, RoleInfo,
};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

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
    const VOCABULARY: Vocabulary = Vocabulary {
        messages: &[
            ("Produced", "ProduceResponse"),
            ("Fetched", "FetchResponse"),
            ("Joined", "JoinGroupResponse"),
        ],
        ..Vocabulary::NONE
    };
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

    fn standing(&self) -> NodeStatus {
        match &self.0 {
            Node::Broker(node) => node.standing(),
            Node::Controller(node) => node.standing(),
            Node::Producer(_) | Node::Consumer(_) => NodeStatus::NONE,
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

    fn missing_quorum(reach: &Reachability<'_, Self>) -> Option<String> {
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

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.include::<controller::Raft>();
        metrics.add(include_str!("metrics.txt"));
    }
}
