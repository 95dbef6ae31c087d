//! A data pipeline: producers, Kafka, a stream processing job, Kafka again, and consumers.
//!
//! ```text
//!   producers --> input topic --> job (Flink, Kafka Streams or Spark) --> output topic --> consumers
//! ```
//!
//! Brokers, controllers and clients are those of the `kafka` protocol. The three engines run the
//! same [`job`] and differ in how they make offsets, state and output durable. [`accounting`]
//! follows every record from its producer to a consumer.

mod accounting;
mod bugs;
mod clients;
mod config;
mod flink;
mod job;
mod membership;
mod message;
mod review;
mod settings;
mod sink;
mod source;
mod spark;
mod streams;
mod unused;
mod vary;

use rehearsal_protocols_messaging::kafka::{self, ClientInput, Kafka};
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::recover;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, Kinds, NodeId, NodeStatus, Protocol, RecoveredRecord,
    RoleInfo,
};
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;
use rehearsal_sim::{declare, kinds};

use accounting::Event;
use bugs::Bug;
use clients::with_kafka;
use config::Config;
use message::Message;
use settings::Engine;

type Fx<'a> = Effects<'a, Pipeline>;

/// The interval of retransmissions, Flink's watermarks and Spark's receiver blocks.
const TICK: Span = Span::millis(200);

/// A node of the pipeline.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Pipeline {
    Kafka(Box<Kafka>),
    Source(Box<source::Source>),
    Sink(sink::Sink),
    JobManager(flink::JobManager),
    TaskManager(flink::TaskManager),
    Streams(streams::Instance),
    Driver(spark::Driver),
    Executor(spark::Executor),
    /// The coordinator node of a Kafka Streams job, which has nothing to do.
    Unused,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Role {
    Broker,
    Controller,
    Producer,
    Worker,
    Coordinator,
    Consumer,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Broker, RoleInfo::new("broker", "brokers", 3)),
        (Role::Controller, RoleInfo::new("controller", "controllers", 1)),
        (Role::Producer, RoleInfo::new("producer", "producers", 1)),
        (Role::Worker, RoleInfo::new("worker", "workers", 2)),
        (Role::Coordinator, RoleInfo::new("coordinator", "coordinators", 1)),
        (Role::Consumer, RoleInfo::new("consumer", "consumers", 1)),
    ];
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    Kafka(kafka::Timer),
    JobTick,
    /// The next record, checkpoint, commit or batch is due.
    JobInterval,
    /// A worker has finished processing.
    JobWork,
    JobRestart,
}
kinds!(Timer { in Kafka(kafka::Timer), JobTick, JobInterval, JobWork, JobRestart });

/// A record on disk. The coordinator's disk is the job's checkpoint directory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Stored {
    Kafka(kafka::DiskRecord),
    Flink(flink::Metadata),
    Spark(spark::Logs),
}

impl From<kafka::DiskRecord> for Stored {
    fn from(record: kafka::DiskRecord) -> Stored {
        Stored::Kafka(record)
    }
}

/// A process that uses Kafka. The handlers record an input, and `advance` runs after each of them.
trait Application {
    fn on_kafka(&mut self, _input: &ClientInput, _fx: &mut Fx<'_>) {}
    fn on_message(&mut self, _from: NodeId, _message: Message, _fx: &mut Fx<'_>) {}
    fn on_timer(&mut self, _timer: Timer, _fx: &mut Fx<'_>) {}
    /// The connection to `peer` broke, or could not be established.
    fn on_disconnect(&mut self, _peer: NodeId, _fx: &mut Fx<'_>) {}
    fn on_write_failed(&mut self, fx: &mut Fx<'_>) {
        fx.exit("a checkpoint write failed");
    }
    fn stop(&mut self, fx: &mut Fx<'_>) {
        fx.exit("SIGTERM");
    }
    fn advance(&mut self, fx: &mut Fx<'_>);
}

impl Pipeline {
    fn application(&mut self) -> Option<&mut dyn Application> {
        Some(match self {
            Pipeline::Source(node) => &mut **node,
            Pipeline::Sink(node) => node,
            Pipeline::JobManager(node) => node,
            Pipeline::TaskManager(node) => node,
            Pipeline::Streams(node) => node,
            Pipeline::Driver(node) => node,
            Pipeline::Executor(node) => node,
            Pipeline::Kafka(_) | Pipeline::Unused => return None,
        })
    }

    fn boot_kafka(boot: &Boot<'_, Pipeline>, fx: &mut Fx<'_>) -> Pipeline {
        let unwrap = |record: &RecoveredRecord<Stored>| match record {
            RecoveredRecord::Intact(Stored::Kafka(record)) => {
                RecoveredRecord::Intact(record.clone())
            }
            RecoveredRecord::Torn => RecoveredRecord::Torn,
            _ => RecoveredRecord::Damaged,
        };
        let disk: Vec<_> = boot.disk.iter().map(unwrap).collect();
        let boot = Boot { role: clients::kafka_role(boot.role), disk: &disk };
        Pipeline::Kafka(Box::new(with_kafka(fx, |fx| Kafka::boot(boot, fx))))
    }

    fn step_kafka(&mut self, input: Input<Kafka>, fx: &mut Fx<'_>) {
        if let Pipeline::Kafka(node) = self {
            with_kafka(fx, |fx| node.step(input, fx));
        } else if let Some((node, input)) = self.application().zip(ClientInput::from_input(input)) {
            node.on_kafka(&input, fx);
        }
    }
}

impl Protocol for Pipeline {
    const INPUT_TABLES: &'static [&'static str] = &["input"];
    const VOCABULARY: Vocabulary = Vocabulary {
        messages: &[
            ("Produced", "ProduceResponse"),
            ("Fetched", "FetchResponse"),
            ("Joined", "JoinGroupResponse"),
        ],
        ..Vocabulary::NONE
    };
    declare!(
        "pipeline",
        "a data pipeline: Kafka with a Flink, Kafka Streams or Spark job",
        Bug = Bug, Config = Config, Role = Role, Message = Message, Timer = Timer,
        Record = Stored, Event = Event;
        INVARIANTS = accounting::INVARIANTS
    );
    const METRICS: &'static [&'static str] = accounting::METRICS;
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = accounting::KEY_FIGURES;
    const RANKS: &'static [&'static str] = &protocol::join::<{ Kafka::RANKS.len() + 4 }>(
        Kafka::RANKS,
        &["waiting", "restoring", "running", "failed"],
    );
    const IS_CONNECTED: bool = true;
    const USES_CONNECTIONS: bool = true;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Broker, Role::Controller, Role::Coordinator])
                .on(Feature::WallClock, &[Role::Broker, Role::Producer, Role::Consumer])
                .leader(&["leader"])
                .linux_tcp(),
        )
    }

    fn boot(boot: Boot<'_, Pipeline>, fx: &mut Fx<'_>) -> Pipeline {
        if matches!(boot.role, Role::Broker | Role::Controller) {
            return Pipeline::boot_kafka(&boot, fx);
        }
        let stored = recover(boot.disk, fx).pop();
        fx.arm(Timer::JobTick, Span::ZERO);
        match (boot.role, fx.config().engine) {
            (Role::Producer, _) => Pipeline::Source(Box::new(source::Source::boot(fx))),
            (Role::Consumer, _) => Pipeline::Sink(sink::Sink::boot(fx)),
            (Role::Worker, Engine::Flink) => Pipeline::TaskManager(flink::TaskManager::boot(fx)),
            (Role::Worker, Engine::KafkaStreams) => Pipeline::Streams(streams::Instance::boot(fx)),
            (Role::Worker, Engine::Spark) => Pipeline::Executor(Default::default()),
            (_, Engine::Flink) => Pipeline::JobManager(flink::JobManager::boot(stored, fx)),
            (_, Engine::KafkaStreams) => Pipeline::Unused,
            (_, Engine::Spark) => Pipeline::Driver(spark::Driver::boot(stored, fx)),
        }
    }

    fn step(&mut self, input: Input<Pipeline>, fx: &mut Fx<'_>) {
        match (input, self.application()) {
            (Input::Message { from, body: Message::Kafka(body) }, _) => {
                self.step_kafka(Input::Message { from, body }, fx);
            }
            (Input::Timer(Timer::Kafka(timer)), _) => self.step_kafka(Input::Timer(timer), fx),
            (Input::Refused { to, kind, quote }, _) if kind < Message::EMBEDDED => {
                self.step_kafka(Input::Refused { to, kind, quote }, fx);
            }
            (Input::WriteFailed { lost }, None) => self.step_kafka(Input::WriteFailed { lost }, fx),
            (Input::WriteFailed { .. }, Some(node)) => node.on_write_failed(fx),
            (Input::Refused { to, .. }, Some(node)) => node.on_disconnect(to, fx),
            (Input::Message { from, body }, Some(node)) => node.on_message(from, body, fx),
            (Input::Timer(timer), Some(node)) => {
                if timer == Timer::JobTick {
                    fx.arm(timer, TICK);
                }
                node.on_timer(timer, fx);
            }
            _ => return,
        }
        if let Some(node) = self.application() {
            node.advance(fx);
        }
    }

    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        if let Pipeline::Kafka(node) = self {
            with_kafka(fx, |fx| node.connection(peer, event, fx));
        } else if let Some((node, input)) =
            self.application().zip(ClientInput::from_connection(peer, event))
        {
            node.on_kafka(&input, fx);
            if matches!(
                event,
                ConnectionEvent::Reset
                    | ConnectionEvent::Refused
                    | ConnectionEvent::ConnectTimeout
                    | ConnectionEvent::TimedOut
            ) {
                node.on_disconnect(peer, fx);
            }
            node.advance(fx);
        }
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        if let Pipeline::Kafka(node) = self {
            with_kafka(fx, |fx| node.stop(fx));
        } else if let Some(node) = self.application() {
            node.stop(fx);
        } else {
            fx.exit("SIGTERM");
        }
    }

    fn is_healthy(&self) -> bool {
        match self {
            Pipeline::Kafka(node) => node.is_healthy(),
            Pipeline::JobManager(node) => node.status() == "running",
            Pipeline::TaskManager(node) => node.is_healthy(),
            Pipeline::Streams(node) => node.is_healthy(),
            Pipeline::Sink(node) => node.is_healthy(),
            _ => true,
        }
    }

    fn page_cache(&self) -> Vec<Stored> {
        let Pipeline::Kafka(node) = self else { return Vec::new() };
        node.page_cache().into_iter().map(Stored::Kafka).collect()
    }

    fn standing(&self) -> NodeStatus {
        let rank = match self {
            Pipeline::Kafka(node) => return node.standing(),
            Pipeline::JobManager(node) => node.status(),
            Pipeline::TaskManager(node) => node.status(),
            Pipeline::Streams(node) => node.status(),
            Pipeline::Driver(node) => node.status(),
            Pipeline::Executor(_) => "running",
            _ => "",
        };
        NodeStatus { rank, epoch: 0 }
    }

    fn fmt_event(event: &Self::Event, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        event.fmt_traced(f)
    }

    fn view(&self, view: &mut View) {
        match self {
            Pipeline::Kafka(node) => node.view(view),
            Pipeline::JobManager(node) => node.view(view),
            Pipeline::TaskManager(node) => node.view(view),
            Pipeline::Streams(node) => node.view(view),
            Pipeline::Driver(node) => node.view(view),
            Pipeline::Executor(node) => node.view(view),
            _ => {}
        }
    }

    fn assess(config: &Config, run: &mut Assessment) {
        accounting::assess(config, run);
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.include::<Kafka>();
        metrics.add(include_str!("metrics.txt"));
    }
}

/// This node's index among the nodes of its role, and their number.
fn position_in_role(fx: &Fx<'_>) -> (u64, u64) {
    let peers = || fx.all(fx.role_of(fx.me()));
    (peers().filter(|peer| *peer < fx.me()).count() as u64, peers().count() as u64)
}

/// Sets a gauge to a duration in milliseconds.
fn gauge_ms(name: &'static str, duration: Span, fx: &mut Fx<'_>) {
    fx.gauge(name, (duration.0 / 1_000_000).cast_signed());
}
