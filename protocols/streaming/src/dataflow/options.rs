//! Additional keys of the `[dataflow]` table. They live in a config extension because adding fields
//! to the released `Config` struct would break its users.

use std::collections::BTreeMap;

use rehearsal_protocols_common::limits;
use rehearsal_sim::data_units::{Bandwidth, Size};
use rehearsal_sim::extension::ConfigExtension;
use rehearsal_sim::protocol::ConfigDiagnostic;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::config::Execution;
use super::job::{Operator, Sink, Source};
use super::{Config, Fx, Role};

const MAX_STATE_BYTES: u64 = 1_000_000_000_000_000;
const MAX_STORE_BITS_PER_S: u64 = 8_000_000_000_000;

#[derive(Serialize, Deserialize, JsonSchema)]
pub(super) struct Options {
    /// Keep the job's metadata and a leader lease in the store, so that the job survives its
    /// coordinator. Without it, only the first coordinator is used. Default: `true` with several
    /// coordinators, otherwise `false` (Flink 2.3, `high-availability.type`).
    #[serde(skip_serializing_if = "Option::is_none")]
    high_availability: Option<bool>,
    /// Time that the coordinator waits for a worker to acknowledge a deployment, a cancellation or
    /// a checkpoint trigger. Default 10s (Flink 2.3, `pekko.ask.timeout`).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(transform = limits::period)]
    rpc_timeout: Option<Span>,
    /// Consecutive refused heartbeats after which a worker is considered lost. -1 leaves only
    /// `heartbeat_timeout`. Default 2 (Flink 2.3, `heartbeat.rpc-failure-threshold`).
    #[serde(skip_serializing_if = "Option::is_none")]
    rpc_failure_threshold: Option<i32>,
    /// Factor by which the `exponential` restart delay grows. 1 to 1000. Default 1.5 (Flink 2.3,
    /// `restart-strategy.exponential-delay.backoff-multiplier`).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    #[schemars(extend("x-requires" = {
        "restart": { "not": ["never", "fixed_delay", "failure_rate"] }
    }))]
    backoff_multiplier: Option<f64>,
    /// Let one task of every operator share a slot, which is Flink's default. Default `false`: only
    /// chained operators share a slot, so that a small job spreads over the workers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) slot_sharing: Option<bool>,
    /// Time that tasks wait for free slots before they fail. Default 5m (Flink 2.3,
    /// `slot.request.timeout`).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(transform = limits::period)]
    slot_request_timeout: Option<Span>,
    /// Whether a restarted worker keeps its ID, and so replaces its old registration at once
    /// (`taskmanager.resource-id`). Default: it gets a new ID after `kill` or `stop`, as in
    /// Flink 2.3, and keeps its ID after `crash` or `power_off`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) fixed_resource_id: Option<bool>,
    /// Bandwidth of each store, shared by all uploads and downloads of declared state. 1bit/s to
    /// 1TB/s. Required with `tasks.NAME.state_size`. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    store_bandwidth: Option<Bandwidth>,
    /// Placement, state size, snapshot time and exceptions of single operators, by operator name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    tasks: BTreeMap<String, TaskOptions>,
}

/// Settings for the tasks of one operator: a `[dataflow.tasks.NAME]` table.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct TaskOptions {
    /// Duration of a checkpoint's synchronous phase. Default: `checkpointing.copying`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-requires" = {
        "/dataflow.checkpointing.interval": true, "/dataflow.execution": ["micro_batch", "batch"]
    }))]
    #[schemars(extend("x-alias" = "synchronous_phase"))]
    pub(super) copying: Option<Span>,
    /// Size of the operator's state over all its tasks, up to 1000TB. Checkpoints and restores
    /// transfer that many bytes, which are never allocated. Default 0B.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-requires" = {
        "/dataflow.checkpointing.interval": true, "/dataflow.execution": ["micro_batch"]
    }))]
    state_size: Option<Size>,
    /// Rate at which that state changes, which sets the size of incremental checkpoints. Default:
    /// all of it changes between two checkpoints.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-requires" = { "/dataflow.checkpointing.incremental": true }))]
    pub(super) state_change_rate: Option<Bandwidth>,
    /// Slot sharing group. Only operators of the same group share a slot. Default: with
    /// `slot_sharing`, the group that all its inputs have, or "default".
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) slot_group: Option<String>,
    /// Times at which the operator's first task throws an exception, if it is running.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) fail_at: Vec<Span>,
    /// For a source: the number of a record, from 0, that makes the task throw whenever it is read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) poison: Option<u64>,
}

static UNSET: Options = Options {
    high_availability: None,
    rpc_timeout: None,
    rpc_failure_threshold: None,
    backoff_multiplier: None,
    slot_sharing: None,
    slot_request_timeout: None,
    fixed_resource_id: None,
    store_bandwidth: None,
    tasks: BTreeMap::new(),
};

static UNSET_TASK: TaskOptions = TaskOptions {
    copying: None,
    state_size: None,
    state_change_rate: None,
    slot_group: None,
    fail_at: Vec::new(),
    poison: None,
};

impl TaskOptions {
    pub(super) fn state_bytes(&self) -> u64 {
        self.state_size.map_or(0, |size| size.0)
    }
}

impl Options {
    pub(super) fn of<'a>(fx: &Fx<'a>) -> &'a Options {
        fx.config_extension().unwrap_or(&UNSET)
    }

    pub(super) fn is_highly_available(fx: &Fx<'_>) -> bool {
        let has_standby = fx.all(Role::Coordinator).nth(1).is_some();
        Options::of(fx).high_availability.unwrap_or(has_standby)
    }

    pub(super) fn rpc_timeout(&self) -> Span {
        self.rpc_timeout.unwrap_or(Span::secs(10))
    }

    /// Returns the number of consecutive refused heartbeats after which a worker is lost, or `None`
    /// if refusals are not counted.
    pub(super) fn rpc_failure_threshold(&self) -> Option<u32> {
        self.rpc_failure_threshold.unwrap_or(2).try_into().ok()
    }

    pub(super) fn backoff_multiplier(&self) -> f64 {
        self.backoff_multiplier.unwrap_or(1.5)
    }

    pub(super) fn slot_request_timeout(&self) -> Span {
        self.slot_request_timeout.unwrap_or(Span::secs(300))
    }

    pub(super) fn task(&self, operator: &str) -> &TaskOptions {
        self.tasks.get(operator).unwrap_or(&UNSET_TASK)
    }

    pub(super) fn planned_exceptions(&self) -> usize {
        self.tasks.values().map(|task| task.fail_at.len()).sum()
    }

    /// The declared state of all operators.
    pub(super) fn state_bytes(&self) -> u64 {
        self.tasks.values().map(TaskOptions::state_bytes).fold(0, u64::saturating_add)
    }

    pub(super) fn store_bits_per_s(&self) -> u64 {
        self.store_bandwidth.map_or(MAX_STORE_BITS_PER_S, |bandwidth| bandwidth.0)
    }

    fn review_state(&self, config: &Config) -> Vec<ConfigDiagnostic> {
        let mut remarks = Vec::new();
        let mut report = |is_error, key, message: &str, help: &str| {
            remarks.push(ConfigDiagnostic { is_error, ..super::config::error(key, message, help) });
        };
        let (key, declare) = ("store_bandwidth", "set `state_size` in [dataflow.tasks.NAME]");
        let example = "write `store_bandwidth = \"1GB/s\"` in [dataflow]";
        if !(1..=MAX_STORE_BITS_PER_S).contains(&self.store_bits_per_s()) {
            report(true, key, "the bandwidth must be between 1bit/s and 1TB/s", example);
        } else if self.store_bandwidth.is_some() && self.state_bytes() == 0 {
            report(false, key, "`store_bandwidth` has no effect without declared state", declare);
        }
        for (name, task) in &self.tasks {
            let (is_error, problem, help) = match (task.state_bytes(), task.state_change_rate) {
                (0, Some(_)) => {
                    (false, "`state_change_rate` has no effect without `state_size`", declare)
                }
                (bytes, _) if bytes > MAX_STATE_BYTES => {
                    (true, "`state_size` is too large", "use at most 1000TB")
                }
                (1.., _) if config.execution == Execution::Batch => (
                    true,
                    "`state_size` does not apply to a batch job, which checkpoints no state",
                    "remove the key, or use `micro_batch`",
                ),
                (1.., _) if self.store_bandwidth.is_none() => {
                    (true, "`state_size` requires `store_bandwidth`", example)
                }
                (1.., None) if config.checkpointing.incremental => (
                    false,
                    "every checkpoint uploads all of `state_size`",
                    "set `state_change_rate`",
                ),
                _ => continue,
            };
            report(is_error, "tasks", &format!("`{name}`: {problem}"), help);
        }
        remarks
    }

    fn review_tasks(&self, config: &Config) -> Vec<ConfigDiagnostic> {
        let operators = &config.operators.named;
        let mut remarks = Vec::new();
        let mut report = |is_error, message, help| {
            remarks.push(ConfigDiagnostic { is_error, key: "tasks", message, help });
        };
        for (name, task) in &self.tasks {
            let Some(operator) = operators.get(name) else {
                let known: Vec<&str> = operators.keys().map(String::as_str).collect();
                let help = format!("the job's operators are {}", known.join(", "));
                report(true, format!("the job has no operator `{name}`"), help);
                continue;
            };
            let Some(poison) = task.poison else { continue };
            match operator.source.as_ref().map(Source::count) {
                None => {
                    let message = format!("`{name}` is not a source, so it cannot have `poison`");
                    report(true, message, "set it on the source that reads the record".into());
                }
                Some(Some(count)) if poison >= count => {
                    let message = format!("`{name}`: `poison` has no effect past the last record");
                    report(false, message, format!("use a number below {count}"));
                }
                Some(_) => {}
            }
        }
        remarks
    }
}

impl ConfigExtension for Options {
    type Base = Config;

    fn review(&self, config: &Config) -> Vec<ConfigDiagnostic> {
        let positive = "this value must be greater than zero";
        let checks = [
            ("rpc_timeout", self.rpc_timeout() > Span::ZERO, positive),
            ("slot_request_timeout", self.slot_request_timeout() > Span::ZERO, positive),
            (
                "rpc_failure_threshold",
                matches!(self.rpc_failure_threshold, None | Some(-1 | 1..)),
                "the threshold must be at least 1, or -1 to disable it",
            ),
            (
                "backoff_multiplier",
                (1.0..=1000.0).contains(&self.backoff_multiplier()),
                "the multiplier must be between 1 and 1000",
            ),
        ];
        let help = "remove the setting to use the default";
        let errors = checks.into_iter().filter(|(_, is_valid, _)| !is_valid);
        errors
            .map(|(key, _, message)| super::config::error(key, message, help))
            .chain(self.review_tasks(config))
            .chain(self.review_state(config))
            .collect()
    }

    /// Adapts a randomly generated job to these settings. For each operator that `tasks` names but
    /// the job lacks, it adds a source of that name and a sink. A job with declared state is never
    /// a batch job.
    fn constrain(&self, varied: Config) -> Config {
        let mut job: BTreeMap<String, Operator> = varied.operators.into();
        for name in self.tasks.keys() {
            if !job.contains_key(name) {
                let (every, records) = (Span::millis(50), Some(200));
                let source = Some(Source { every, records, ..Source::default() });
                job.insert(name.clone(), Operator { source, ..Operator::default() });
                let (from, sink) = (vec![name.clone()], Some(Sink::Transactional));
                job.insert(format!("{name}-out"), Operator { from, sink, ..Operator::default() });
            }
        }
        let has_state = self.tasks.values().any(|task| task.state_bytes() > 0);
        let execution = match varied.execution {
            Execution::Batch if has_state => {
                Execution::MicroBatch { every: Span::ZERO, records: None }
            }
            drawn => drawn,
        };
        Config { operators: job.into(), execution, ..varied }
    }
}
