//! The settings with everything derived from them: topics, client settings and guarantees.

use std::ops::Deref;

use rehearsal_protocols_messaging::kafka::{
    self, Acks, ConsumerConfig, IsolationLevel, Millis, OffsetReset, ProducerConfig, Strategy,
    TopicConfig, TopicId, TopicPartition,
};
use rehearsal_protocols_streaming::dataflow::graph::Action;
use rehearsal_protocols_streaming::windowing::{EventTime, Profile, Rules, Windows};
use rehearsal_sim::distribution::{KeySampler, Sampler};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::accounting::Setup;
use super::flink::settings::{Delivery, Mode};
use super::settings::{Engine, Settings};
use super::{Fx, Role};

/// The IDs of the topics that the accounting follows. The changelog has the ID 2.
pub(super) const INPUT: TopicId = 0;
pub(super) const OUTPUT: TopicId = 1;
pub(super) const REPARTITION: TopicId = 3;

pub(super) const JOB_GROUP: u64 = 1;
pub(super) const OUTPUT_GROUP: u64 = 2;

/// Data pipeline settings: the `[pipeline]` table.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(from = "Settings", into = "Settings")]
#[schemars(with = "Settings")]
pub(crate) struct Config {
    settings: Settings,
    pub(super) kafka: kafka::Config,
    /// The operator after the shuffle.
    pub(super) action: Action,
    /// The distributions of keys and delays, or the reason why one is invalid.
    pub(super) samplers: Result<(KeySampler, Sampler), String>,
}

impl From<Settings> for Config {
    fn from(settings: Settings) -> Config {
        let Settings { input, job, engine, .. } = &settings;
        let mut kafka = kafka::Config::default();
        kafka.version = settings.version;
        kafka.broker = settings.broker.clone();
        kafka.producer = settings.producer.clone();
        kafka.consumer = settings.consumer.clone();
        kafka.writeback = settings.writeback;
        let topic = |name| TopicConfig::new(name, settings.broker.num_partitions);
        kafka.topic = vec![topic("input"), topic("output")];
        if *engine == Engine::KafkaStreams && job.count {
            kafka.topic.push(topic("changelog").compacted());
        }
        if settings.repartitions() {
            let mut repartition = topic("repartition");
            repartition.cleanup_policy = Some(kafka::CleanupPolicy::Delete);
            (repartition.retention_ms, repartition.retention_bytes) = (Some(-1), Some(-1));
            kafka.topic.push(repartition);
        }
        let action = match (job.window.map(Windows::Tumbling).map(Rules::of), engine) {
            (None, _) if job.count => Action::Sum,
            (None, _) => Action::Filter(1),
            (Some(rules), Engine::Flink) => Action::Window(rules),
            (Some(rules), _) => {
                let profile =
                    if *engine == Engine::Spark { Profile::Spark } else { Profile::KafkaStreams };
                Action::Window(
                    Rules { profile, lateness: job.max_delay, ..rules }.with_profile_defaults(),
                )
            }
        };
        let checked =
            input.keys.check().and(input.delay.check()).map_err(|error| error.to_string());
        let samplers = checked.map(|()| (input.keys.compile(), input.delay.compile()));
        Config { settings, kafka, action, samplers }
    }
}

impl From<Config> for Settings {
    fn from(config: Config) -> Settings {
        config.settings
    }
}

impl Default for Config {
    fn default() -> Config {
        Settings::default().into()
    }
}

impl Deref for Config {
    type Target = Settings;
    fn deref(&self) -> &Settings {
        &self.settings
    }
}

impl Config {
    pub(super) fn topic(&self, name: &str) -> TopicId {
        self.kafka.topic_id(name).expect("the engine's topics exist")
    }

    pub(super) fn partitions_of(&self, name: &str) -> impl Iterator<Item = TopicPartition> {
        (0..self.broker.num_partitions)
            .map(|partition| TopicPartition::new(self.topic(name), partition))
    }

    pub(super) fn job_producer(&self) -> ProducerConfig {
        let mut config = ProducerConfig::default();
        config.request_timeout_ms = self.producer.request_timeout_ms;
        config.transaction_timeout_ms = self.flink.transaction_timeout;
        if self.engine == Engine::KafkaStreams {
            config.transaction_timeout_ms = self.streams.transaction_timeout;
            config.linger_ms = Millis(100);
            if self.is_transactional() {
                config.delivery_timeout_ms = Millis(i32::MAX.unsigned_abs().into());
            }
        }
        config
    }

    pub(super) fn job_consumer(&self) -> ConsumerConfig {
        let mut config = self.consumer.clone();
        config.enable_auto_commit = false;
        config.auto_offset_reset = OffsetReset::Earliest;
        config.isolation_level = IsolationLevel::ReadUncommitted;
        config.partition_assignment_strategy = Strategy::CooperativeSticky;
        if self.engine == Engine::KafkaStreams {
            let streams = &self.streams;
            if streams.is_exactly_once() {
                config.isolation_level = IsolationLevel::ReadCommitted;
            }
            if let Some(records) = streams.max_poll_records.filter(|records| *records > 0) {
                config.max_poll_records = records;
            } else if config.max_poll_records == ConsumerConfig::default().max_poll_records {
                config.max_poll_records = 1000;
            }
            config.session_timeout_ms =
                streams.session_timeout.unwrap_or(config.session_timeout_ms);
            config.heartbeat_interval_ms =
                streams.heartbeat_interval.unwrap_or(config.heartbeat_interval_ms);
            config.max_poll_interval_ms =
                streams.max_poll_interval.unwrap_or(config.max_poll_interval_ms);
            config.group_instance_id =
                streams.group_instance_id.clone().or(config.group_instance_id);
        }
        config
    }

    pub(super) fn is_transactional(&self) -> bool {
        match self.engine {
            Engine::Flink => self.flink.delivery == Delivery::ExactlyOnce,
            Engine::KafkaStreams => self.streams.is_exactly_once(),
            Engine::Spark => false,
        }
    }

    /// Derives the guarantees that the clients' and the job's settings promise. Broker settings do
    /// not weaken them, so a loss inside Kafka is a violation.
    pub(super) fn setup(&self, fx: &Fx<'_>) -> Setup {
        let may_skip = self.producer.acks == Acks::None
            || self.consumer.auto_offset_reset == OffsetReset::Latest
            || self.engine == Engine::Flink && self.flink.delivery == Delivery::None;
        let is_read_committed = self.consumer.isolation_level == IsolationLevel::ReadCommitted;
        let is_flink = self.engine == Engine::Flink;
        let recounts = is_flink && self.job.count && self.flink.mode == Mode::AtLeastOnce;
        let no_duplicates = self.is_transactional() && is_read_committed && !recounts;
        let has_receiver = self.engine == Engine::Spark && self.spark.receiver;
        let repeats_batches = self.engine == Engine::Spark && !has_receiver;
        let coordinator =
            fx.all(Role::Coordinator).next().filter(|_| self.engine != Engine::KafkaStreams);
        // The nodes whose crashes count as job restarts. Flink has none: its job manager counts
        // restarts itself, and the crash of an idle worker does not cause one.
        let job_nodes = fx.all(Role::Worker).chain(coordinator);
        Setup {
            no_loss: !may_skip,
            no_duplicates,
            exact_counts: self.job.count && (no_duplicates || repeats_batches),
            has_counts: self.job.count,
            is_read_committed,
            partitions: self.broker.num_partitions,
            buffers_input: has_receiver
                || self.repartitions()
                || is_flink && self.flink.is_unaligned(),
            volatile_blocks: coordinator.filter(|_| has_receiver && !self.spark.write_ahead_log),
            job_nodes: job_nodes.filter(|_| self.engine != Engine::Flink).collect(),
        }
    }

    /// The watermark after a record with this event time, or the maximum if results do not wait for
    /// their window to close.
    pub(super) fn watermark(&self, time: EventTime) -> EventTime {
        let emits_updates = self.engine == Engine::KafkaStreams && !self.streams.suppress;
        if emits_updates { EventTime::MAX } else { time.minus(self.job.max_delay) }
    }
}
