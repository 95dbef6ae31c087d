//! The `[dataflow]` table of a scenario file, and its validation.

use rehearsal_protocols_common::limits;
use rehearsal_sim::extension::Extension;
use rehearsal_sim::protocol::{self, ConfigDiagnostic};
use rehearsal_sim::random::Stream;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::graph::{Action, Graph, Vertex};
use super::job::{Operators, Sink};
use super::options::Options;
use super::{ignored_settings, random_job, size_limits};

/// Stream processing settings: the `[dataflow]` table. Defaults follow Flink 2.3 where it has an
/// equivalent.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// The job's operators, by name. Default: a word count job.
    pub operators: Operators,
    /// Execution mode: streaming, micro-batch or batch. Default `streaming`.
    pub execution: Execution,
    /// Task slots per worker. Each slot runs one chain of tasks, or several with `slot_sharing`.
    /// Default 8.
    #[schemars(range(min = 1))]
    pub slots: u32,
    /// Network buffer size, in records. At least 1. Default 1365, or 32 KiB (Flink 2.3,
    /// `taskmanager.memory.segment-size`).
    #[schemars(range(min = 1))]
    #[schemars(extend("x-requires" = { "buffer_timeout": true }))]
    pub buffer: u32,
    /// Maximum delay before a partly filled buffer is flushed. 0s flushes after every record.
    /// Default 100ms (Flink 2.3, `execution.buffer-timeout`).
    pub buffer_timeout: Span,
    /// The most network buffers at each end of a channel. Two belong to the channel, and the rest
    /// are shared by the channels between a task and one operator. A task that has no free output
    /// buffer is backpressured. At least 1. Default 10 (Flink 2.3).
    #[schemars(range(min = 1))]
    #[schemars(extend("x-requires" = { "execution": ["streaming"] }))]
    pub credits: u32,
    /// Retransmission timeout. Between Flink's processes, it doubles while a message stays
    /// unacknowledged. Default 200ms (TCP's minimum on Linux).
    #[schemars(transform = limits::period)]
    pub resend: Span,
    /// Interval between the coordinator's heartbeat requests. Default 10s (Flink 2.3).
    #[schemars(transform = limits::period)]
    pub heartbeat: Span,
    /// Time without a heartbeat before the coordinator considers a worker lost, and before a worker
    /// fails its tasks. Default 50s (Flink 2.3).
    pub heartbeat_timeout: Span,
    /// Leader lease duration with high availability. A standby or a restarted coordinator takes over
    /// when the lease expires. Default 15s (Flink 2.3,
    /// `high-availability.kubernetes.leader-election.lease-duration`).
    #[schemars(transform = limits::period)]
    #[schemars(extend("x-requires" = { "/cluster.coordinators": 2, "high_availability": true }))]
    pub lease: Span,
    /// Checkpoint interval, mode and limits.
    pub checkpointing: Checkpointing,
    /// Times at which the job stops with a savepoint and resumes with each operator's `rescale`
    /// parallelism. Default: none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub savepoints: Vec<Span>,
    /// Time after which the external system aborts a sink's open transaction. Default 15m
    /// (Kafka 3.9, `transaction.max.timeout.ms`; a broker with this default rejects the 1h that
    /// Flink's sink requests).
    #[schemars(extend("x-requires" = { "operators": ["transactional"] }))]
    pub transaction_timeout: Span,
    /// Restart strategy after a task failure. Default: `exponential` with checkpointing, otherwise
    /// `never` (Flink 2.3).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restart: Option<Restart>,
    /// Failover strategy, which selects the tasks to restart. Default `region` (Flink 2.3,
    /// `jobmanager.execution.failover-strategy`).
    pub failover: Failover,
}

/// The job's execution mode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Execution {
    /// Processes records continuously as they arrive, as in Flink.
    #[default]
    Streaming,
    /// Divides the input into micro-batches and processes each stage by stage, as in Spark. Every
    /// batch ends with a checkpoint.
    MicroBatch {
        /// Trigger interval: the minimum time between the starts of two batches. Batches never
        /// overlap. Default 0s: start as soon as the previous batch ends (Spark 4.0).
        #[serde(default)]
        every: Span,
        /// Maximum records per batch from each source, divided among its partitions and rounded up.
        /// Default: all available records (Spark 4.0, `maxOffsetsPerTrigger`).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        records: Option<u64>,
    },
    /// Processes the whole input as one batch. All sources must be bounded.
    Batch,
}

/// The failover strategy, which selects the tasks to restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Failover {
    /// Restarts the failed task's pipelined region: all tasks connected to it.
    #[default]
    Region,
    /// Restarts all tasks.
    Full,
}

/// Checkpoint settings: the `[dataflow.checkpointing]` table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Checkpointing {
    /// Checkpoint interval. 0s disables checkpointing. Default: disabled, as in Flink.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(transform = limits::period)]
    #[schemars(extend("x-requires" = {
        "/dataflow.execution": { "not": ["micro_batch", "batch"] }
    }))]
    pub interval: Option<Span>,
    /// Consistency guarantee for state after recovery. Default `exactly-once` (Flink 2.3).
    pub mode: Mode,
    /// Enable unaligned checkpoints: barriers overtake in-flight records, which become part of the
    /// checkpoint, so backpressure does not delay it. Requires streaming execution, `exactly-once`
    /// and `max_concurrent = 1`. Default `false` (Flink 2.3).
    #[schemars(extend("x-requires" = { "interval": true }))]
    pub unaligned: bool,
    /// Time after which an incomplete checkpoint is aborted. Default 10m (Flink 2.3).
    #[schemars(extend("x-requires" = [
        { "/dataflow.execution": { "not": ["micro_batch", "batch"] } }, { "interval": true }
    ]))]
    pub timeout: Span,
    /// Minimum time between the end of one checkpoint and the start of the next. Default 0s
    /// (Flink 2.3).
    #[schemars(extend("x-requires" = {
        "interval": true, "/dataflow.execution": ["micro_batch", "batch"]
    }))]
    pub min_pause: Span,
    /// Maximum concurrent checkpoints. At least 1. Default 1 (Flink 2.3).
    #[schemars(range(min = 1))]
    #[schemars(extend("x-requires" = {
        "interval": true, "/dataflow.execution": ["micro_batch", "batch"]
    }))]
    pub max_concurrent: u32,
    /// Consecutive expired or declined checkpoints to tolerate before the job restarts.
    /// Default 0 (Flink 2.3).
    #[schemars(extend("x-requires" = [
        { "/dataflow.execution": { "not": ["micro_batch", "batch"] } }, { "interval": true }
    ]))]
    pub tolerable_failures: u32,
    /// Upload only the state that changed since the previous checkpoint. Applies to `sum`
    /// operators and `tasks.NAME.state_size`; other state is saved in full. Default
    /// `false` (Flink 2.3).
    #[schemars(extend("x-requires" = {
        "interval": true, "/dataflow.execution": ["micro_batch", "batch"]
    }))]
    pub incremental: bool,
    /// Duration of a checkpoint's synchronous phase, in which a task pauses to copy its state.
    /// Default 0s, because Flink copies state asynchronously.
    #[schemars(extend("x-requires" = {
        "interval": true, "/dataflow.execution": ["micro_batch", "batch"]
    }))]
    #[schemars(extend("x-alias" = "synchronous_phase"))]
    pub copying: Span,
}

/// The consistency guarantee for state after recovery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    /// Each record affects state exactly once. A task aligns the barriers of all its inputs before
    /// it takes a snapshot.
    #[default]
    ExactlyOnce,
    /// Tasks skip barrier alignment. No record is lost, but some may be counted again after
    /// recovery.
    AtLeastOnce,
}

impl Default for Checkpointing {
    fn default() -> Checkpointing {
        Checkpointing {
            interval: None,
            mode: Mode::default(),
            unaligned: false,
            timeout: Span::secs(600),
            min_pause: Span::ZERO,
            max_concurrent: 1,
            tolerable_failures: 0,
            incremental: false,
            copying: Span::ZERO,
        }
    }
}

/// The restart strategy after a task failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Restart {
    /// The job fails without restarting.
    Never {},
    /// Restarts after a fixed delay, a limited number of times.
    FixedDelay {
        /// Maximum restart attempts. Default 1 (Flink 2.3).
        #[serde(default = "one")]
        attempts: u32,
        /// Delay before each restart. Default 1s (Flink 2.3).
        #[serde(default = "second")]
        delay: Span,
    },
    /// Restarts unless the failure rate exceeds a limit.
    FailureRate {
        /// Maximum restarts within `interval`. Default 1 (Flink 2.3).
        #[serde(default = "one")]
        failures: u32,
        /// Period over which failures are counted. Default 1m (Flink 2.3).
        #[serde(default = "minute")]
        interval: Span,
        /// Delay before each restart. Default 1s (Flink 2.3).
        #[serde(default = "second")]
        delay: Span,
    },
    /// Restarts with exponential backoff, using `backoff_multiplier` and 10% jitter.
    Exponential {
        /// Initial backoff. Default 1s (Flink 2.3).
        #[serde(default = "second")]
        first: Span,
        /// Maximum backoff. Default 1m (Flink 2.3).
        #[serde(default = "minute")]
        most: Span,
        /// Running time without a failure after which the backoff resets to `first`. Default 1h
        /// (Flink 2.3).
        #[serde(default = "hour")]
        reset: Span,
    },
}

fn one() -> u32 {
    1
}
fn second() -> Span {
    Span::secs(1)
}
fn minute() -> Span {
    Span::secs(60)
}
fn hour() -> Span {
    Span::secs(3600)
}

impl Config {
    /// Returns the job graph in effect after `savepoints` savepoints have completed.
    pub fn graph(&self, savepoints: usize) -> &Graph {
        let graphs = self.operators.graphs.as_ref();
        let graphs = graphs.expect("validation rejects invalid jobs before the run");
        &graphs[savepoints.min(graphs.len() - 1)]
    }

    /// Returns the configured restart strategy, or Flink's default if none is set.
    pub fn restart(&self) -> Restart {
        let by_default = match self.checkpoint_interval() {
            None => Restart::Never {},
            Some(_) => Restart::Exponential { first: second(), most: minute(), reset: hour() },
        };
        self.restart.clone().unwrap_or(by_default)
    }

    /// Whether the job runs in batch or micro-batch mode, in which stages run one after another.
    pub fn has_batches(&self) -> bool {
        self.execution != Execution::Streaming
    }

    /// Returns the interval between checkpoints, or `None` if they are disabled. In batch and
    /// micro-batch mode, every batch ends with a checkpoint.
    pub fn checkpoint_interval(&self) -> Option<Span> {
        match self.execution {
            Execution::Streaming => self.checkpointing.interval.filter(|span| *span > Span::ZERO),
            Execution::MicroBatch { every, .. } => Some(every.max(Span::millis(1))),
            Execution::Batch => Some(Span::millis(1)),
        }
    }

    /// Returns the number of buffers that a channel's receiver accepts. It is effectively unlimited
    /// in batch and micro-batch mode, where a channel must hold a whole batch.
    pub fn channel_capacity(&self) -> u64 {
        if self.has_batches() { u64::from(u32::MAX) } else { self.credits.into() }
    }

    /// Returns the number of records per buffer, which is 1 if `buffer_timeout` is zero.
    pub fn records_per_buffer(&self) -> usize {
        if self.buffer_timeout == Span::ZERO { 1 } else { self.buffer as usize }
    }
}

impl Default for Config {
    fn default() -> Config {
        Config {
            operators: Operators::default(),
            execution: Execution::Streaming,
            slots: 8,
            buffer: 1365,
            buffer_timeout: Span::millis(100),
            credits: 10,
            resend: Span::millis(200),
            heartbeat: Span::secs(10),
            heartbeat_timeout: Span::secs(50),
            lease: Span::secs(15),
            checkpointing: Checkpointing::default(),
            savepoints: Vec::new(),
            transaction_timeout: Span::secs(900),
            restart: None,
            failover: Failover::Region,
        }
    }
}

impl Config {
    /// Returns warnings for settings that are accepted but prevent the job from working as
    /// intended.
    fn warnings(&self, graph: &Graph) -> Vec<ConfigDiagnostic> {
        let is_transactional =
            |vertex: &Vertex| matches!(vertex.action, Action::Sink(Sink::Transactional));
        let is_streaming = !self.has_batches() && self.execution != Execution::Batch;
        let rules = [
            (
                self.heartbeat > self.heartbeat_timeout,
                "heartbeat_timeout",
                "Flink rejects a `heartbeat_timeout` below `heartbeat`: healthy workers time out",
                "set a shorter `heartbeat`",
            ),
            (
                self.checkpoint_interval().is_some()
                    && self.checkpointing.timeout < Span::millis(10),
                "checkpointing",
                "Flink rejects a checkpoint `timeout` below 10ms",
                "use a longer timeout",
            ),
            (
                is_streaming
                    && self.checkpoint_interval().is_none()
                    && graph.operators.iter().any(is_transactional),
                "checkpointing",
                "a transactional sink never commits without checkpoints",
                "set `checkpointing.interval`, or use another sink",
            ),
        ];
        let broken = rules.into_iter().filter(|rule| rule.0);
        let warning = |(_, key, message, help)| ConfigDiagnostic {
            is_error: false,
            ..error(key, message, help)
        };
        broken.map(warning).collect()
    }
}

pub(super) fn error(key: &'static str, message: &str, help: &str) -> ConfigDiagnostic {
    ConfigDiagnostic { is_error: true, key, message: message.to_owned(), help: help.to_owned() }
}

impl protocol::Config for Config {
    const STARTER: Option<&'static str> = Some(include_str!("starter.toml"));

    fn extension() -> Option<Extension<Config>> {
        Some(Extension::of::<Options>())
    }

    fn review(&self, _: Span) -> Vec<ConfigDiagnostic> {
        let graphs = match &self.operators.graphs {
            Ok(graphs) => graphs,
            Err((message, help)) => return vec![error("operators", message, help)],
        };
        let zero = [
            ("buffer", self.buffer == 0),
            ("credits", self.credits == 0),
            ("slots", self.slots == 0),
            ("resend", self.resend == Span::ZERO),
            ("heartbeat", self.heartbeat == Span::ZERO),
            ("lease", self.lease == Span::ZERO),
        ];
        if let Some((key, _)) = zero.into_iter().find(|(_, is_zero)| *is_zero) {
            return vec![error(
                key,
                "this value must be greater than zero",
                "remove the setting to use the default",
            )];
        }
        let checkpointing = &self.checkpointing;
        if checkpointing.max_concurrent == 0 {
            let help = "to disable checkpointing, remove `interval` instead";
            return vec![error("checkpointing", "`max_concurrent` must be at least 1", help)];
        }
        let is_strict = checkpointing.mode == Mode::ExactlyOnce && !self.has_batches();
        if checkpointing.unaligned && !(is_strict && checkpointing.max_concurrent == 1) {
            let message = "unaligned checkpoints require streaming execution, `exactly-once` mode \
                and `max_concurrent = 1`";
            return vec![error("checkpointing", message, "remove `unaligned`")];
        }
        if self.checkpoint_interval().is_none() && !self.savepoints.is_empty() {
            let help = "set `checkpointing.interval`";
            return vec![error("savepoints", "savepoints require checkpointing", help)];
        }
        let never_ends = |graph: &Graph| graph.sources().any(|source| source.count().is_none());
        if self.execution == Execution::Batch && never_ends(&graphs[0]) {
            let help = "set `records` on every source";
            return vec![error("execution", "batch execution requires bounded sources", help)];
        }
        let capacity = match self.execution {
            Execution::MicroBatch { records: Some(records), .. } => records,
            _ => self.channel_capacity().saturating_mul(self.records_per_buffer() as u64),
        };
        match size_limits::check_records(&graphs[0].operators, capacity) {
            Ok(()) => {
                [ignored_settings::review(&self.operators, &graphs[0]), self.warnings(&graphs[0])]
                    .concat()
            }
            Err((message, help)) => vec![error("operators", &message, &help)],
        }
    }

    fn review_beside(&self, common: &Config) -> Vec<ConfigDiagnostic> {
        let layout = |config: &Config| -> Vec<_> {
            let graphs = config.operators.graphs.iter().flatten();
            graphs
                .flat_map(|graph| &graph.operators)
                .map(|vertex| (vertex.parallelism, vertex.from.clone()))
                .collect()
        };
        if layout(self) == layout(common) {
            return Vec::new();
        }
        let help = "set `parallelism`, `rescale` and `from` in [dataflow.operators]";
        vec![error("operators", "all nodes must use the same task graph", help)]
    }

    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        if let [_, coordinators, stores, outlets, ..] = *counts {
            let store =
                limits::required("cluster.stores", stores, "it holds checkpoints and leases")
                    .filter(|_| self.checkpoint_interval().is_some() || coordinators > 1);
            let missing =
                limits::required("cluster.coordinators", coordinators, "it starts the job")
                    .or(limits::required(
                        "cluster.outlets",
                        outlets,
                        "it receives the job's output",
                    ))
                    .or(store);
            if let Some(remark) = missing {
                return vec![remark];
            }
        }
        let (Ok(graphs), [workers, ..]) = (&self.operators.graphs, counts) else {
            return Vec::new();
        };
        // Even with slot sharing, the tasks of one operator need separate slots, so check the
        // highest parallelism. Other slot shortages are detected during the run.
        let operators = graphs.iter().flat_map(|graph| &graph.operators);
        let tasks = operators.map(|vertex| vertex.parallelism).max().unwrap_or(0);
        if tasks <= workers.saturating_mul(self.slots) as usize {
            return Vec::new();
        }
        let slots = self.slots;
        let message = format!(
            "an operator has {tasks} tasks, but there are only {workers} workers with {slots} slots each"
        );
        vec![error("slots", &message, "increase `slots`, add workers, or reduce `parallelism`")]
    }

    /// Generates a random job and random settings for one seed of a swarm test.
    fn vary(self, rng: &mut Stream, round_trip: Span) -> Config {
        random_job::config(self, rng, round_trip)
    }
}
