//! The results of a run, as serializable data independent of the protocol's types.
//!
//! The command line prints the [`RunSummary`] as JSON, and reports plot the rest. Deserialization
//! rejects unknown fields, because a report would silently omit them.

mod causal_chain;
mod evidence;
mod load;
mod measured;
mod metric_values;
mod narration;
mod notation;
mod steady_state;
mod trace;
mod work;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

#[doc(hidden)]
pub use causal_chain::ChainStep;
pub(crate) use evidence::EvidenceWriter;
#[doc(hidden)]
pub use evidence::WarningKind;
pub use evidence::{Check, CheckStatus, KeyFigure, Warning};
#[doc(hidden)]
pub use measured::TimedViolation;
#[doc(hidden)]
pub use narration::{Glossary, NarratedStep, Narration, StageOptions};
pub use notation::readable;
#[doc(hidden)]
pub use steady_state::{ResourceKind, ResourceUsage, SteadyState};
pub use trace::{
    CallOutcome, CloseReason, ConnectionChange, Detail, DropReason, FaultScope, FaultType,
    NodeFault, Row, RowKind, Trace, TraceRow, UnsyncedWrites, Wait,
};
pub(crate) use trace::{Citation, CountdownLog, MessageFilter, NewRow, Part, StatusStep};
#[doc(hidden)]
pub use trace::{Countdown, is_outdated_output};
pub(crate) use work::WorkWriter;
#[doc(hidden)]
pub use work::{Recovery, Work, WorkUnit};

use crate::check::Explanation;
pub use crate::field_change::FieldChange;
use crate::history::ExportedHistory;
use crate::metrics::Histogram;
pub use crate::metrics::latency::Latency;

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{
    ComponentSeries as Course, FaultAction as Turn, FaultOccurrence as Strike, RunSummary as Head,
    RunVerdict as Judgement, StatusChange as StandingChange,
};

/// The results of a run. Times are nanoseconds of simulated time since the start.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Record {
    /// The summary that `--json` prints.
    pub head: RunSummary,
    /// The planned length of the run. [`RunSummary::virtual_ns`] is less if the run ended early.
    pub duration_ns: u64,
    /// The nodes in order of their ids: `n1`, `n2`, ..., `client1`, ...
    pub nodes: Arc<[NodeInfo]>,
    /// The intervals during which faults were active, in order of start time.
    pub faults: Vec<FaultBand>,
    /// Counts and latencies of operations in equal buckets of time.
    pub series: Series,
    /// The fault occurrences that had a target, in order of start time. Not serialized.
    #[serde(skip)]
    pub strikes: Vec<FaultOccurrence>,
    /// Per-node time series, such as queue lengths. Empty if plots are disabled or the cluster is
    /// large.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub by_node: Vec<NodeSeries>,
    /// Time series of components other than nodes. Empty if plots are disabled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub courses: Vec<ComponentSeries>,
    /// Stage changes of activities such as checkpoints, in order. Empty if plots are disabled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stages: Vec<StageChange>,
    /// Latency by percentile, from the median to the last percentile that has samples beyond it.
    pub latency_curve: Vec<CurvePoint>,
    /// The latency histogram of successful operations, for merging across runs. Not serialized.
    #[serde(skip)]
    pub latencies: Histogram,
    /// Every change of a node's current role, epoch or health, in order.
    pub standings: Vec<StatusChange>,
    /// The operation history, if requested. Not serialized.
    #[serde(skip)]
    pub told: Option<ExportedHistory>,
    /// The event trace. Empty if tracing is disabled.
    pub trace: Trace,
}

/// The summary of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "Head", expecting = "struct Head")]
pub struct RunSummary {
    /// The scenario's name (`raft/leader-crash`) or the path it was read from.
    pub scenario: String,
    /// The scenario's title.
    pub title: String,
    /// The protocol's name.
    pub protocol: String,
    /// The seed.
    pub seed: u64,
    /// The version of the simulator.
    pub version: String,
    /// The verdict over all properties and expectations.
    pub verdict: RunVerdict,
    /// The violations, with the primary one first.
    pub violations: Vec<Violation>,
    /// The expectations and their measured values.
    pub expectations: Vec<Measured>,
    /// A description of the missing quorum, if that explains why operations were stalled at the
    /// end.
    pub legally_stuck: Option<String>,
    /// A hash of every event that the engine processed, as 16 hexadecimal digits.
    pub digest: String,
    /// The number of events that the engine processed.
    pub events: u64,
    /// The simulated time reached.
    pub virtual_ns: u64,
    /// Message counts by outcome.
    pub messages: MessageCounts,
    /// Operation counts by outcome.
    pub operations: OperationCounts,
    /// Latencies of the operations that succeeded, from their intended start.
    pub latency_ns: Latency,
    /// Successful operations per second of simulated time.
    pub throughput_per_s: f64,
    /// The metrics of the engine (`crashes`, `messages_lost`) and of the protocol (`elections`).
    /// The map also stores check results under a reserved prefix, which [`RunSummary::counters`]
    /// omits.
    pub metrics: BTreeMap<Cow<'static, str>, i64>,
}

/// The verdict of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Judgement", rename_all = "snake_case")]
pub enum RunVerdict {
    /// Every property and expectation held.
    Pass,
    /// At least one property or expectation was violated.
    Fail,
    /// No violation was found, but at least one check was undecided.
    Inconclusive,
}

/// The category of a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ViolationKind {
    /// A safety property was violated.
    Safety,
    /// The system did not make progress in time.
    Liveness,
    /// An expectation of the scenario was not met.
    Expectation,
    /// The protocol panicked.
    Panic,
    /// Two runs of the same seed differed.
    Nondeterminism,
}

/// A violated property or expectation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Violation {
    /// The property's name, as used in `[[expect]]`.
    pub property: String,
    /// The category of the violation.
    pub kind: ViolationKind,
    /// The time of detection.
    pub at_ns: u64,
    /// The names of the nodes involved.
    pub nodes: Vec<String>,
    /// A one-sentence description.
    pub message: String,
    /// The property's source, such as a paper and section.
    pub citation: String,
    /// For a history check, the offending operation and its context.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explanation: Option<Explanation>,
}

/// One expectation of the scenario with its measurement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Measured {
    /// The expectation as written: `unavailable_at_most = "1s"`.
    pub expect: String,
    /// The measured value, such as `412ms`.
    pub measured: String,
    /// Whether the expectation holds; `null` if undecided.
    pub holds: Option<bool>,
}

/// Counts of messages between distinct nodes. In every run,
/// `sent + duplicated = delivered + dropped + in_flight`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MessageCounts {
    /// Messages that nodes sent to other nodes.
    pub sent: u64,
    /// Messages and duplicates that reached their receiver.
    pub delivered: u64,
    /// Duplicates that the network created.
    pub duplicated: u64,
    /// Messages and duplicates that were in flight when the run ended.
    pub in_flight: u64,
    /// Dropped messages, by cause.
    pub dropped: DropCounts,
}

/// Dropped messages, by cause.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DropCounts {
    /// Lost at random.
    pub loss: u64,
    /// Sent across a partition.
    pub cut: u64,
    /// Sent where the topology has no route.
    pub no_route: u64,
    /// Arrived while the receiver was down.
    pub down: u64,
    /// Refused by a live host whose process was down.
    pub refused: u64,
    /// Dropped because a bounded queue was full.
    pub overflow: u64,
    /// Dropped on arrival because they were corrupt.
    pub corrupt: u64,
}

impl DropCounts {
    /// The total number of dropped messages, saturating on overflow.
    pub fn total(&self) -> u64 {
        let causes = [
            self.loss,
            self.cut,
            self.no_route,
            self.down,
            self.refused,
            self.overflow,
            self.corrupt,
        ];
        causes.into_iter().fold(0, u64::saturating_add)
    }
}

/// Operation counts by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OperationCounts {
    /// Operations called.
    pub called: u64,
    /// Completed successfully.
    pub ok: u64,
    /// Failed without taking effect.
    pub failed: u64,
    /// Still pending at the end, or abandoned with an unknown outcome.
    pub unknown: u64,
}

/// A node's name and role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeInfo {
    /// The name, such as `n1` or `client2`.
    pub name: String,
    /// The role, such as `server` or `client`.
    pub role: String,
}

/// The interval during which a fault was active.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultBand {
    /// The fault type, such as `crash`, `pause`, `partition` or `loss`. Reports show one lane per
    /// type.
    pub kind: String,
    /// A display label: `n3`, `n1 n2 | n3 n4 n5`, `n1 -/-> n2`, `loss 20 %`.
    pub label: String,
    /// The start time.
    pub from_ns: u64,
    /// The end time, or `None` if the fault lasted until the end of the run.
    pub to_ns: Option<u64>,
    /// The names of the affected nodes. Empty for a network-wide fault.
    pub nodes: Vec<String>,
}

impl FaultBand {
    pub(crate) const BETWEEN_SIDES: &str = " | ";

    /// The node names in each group of a partition, which the label lists as `n1 n2 | n3`. Empty
    /// for other faults.
    #[doc(hidden)]
    pub fn sides(&self) -> Vec<Vec<String>> {
        let groups = self.label.split(Self::BETWEEN_SIDES).filter(|_| self.kind == "partition");
        groups.map(|group| group.split_whitespace().map(str::to_owned).collect()).collect()
    }
}

/// One occurrence of a planned fault, with its resolved times and targets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultOccurrence {
    /// The fault's index in [`Plan::faults`](crate::plan::Plan::faults).
    pub fault: usize,
    /// The start time.
    pub from_ns: u64,
    /// The end time. `None` if the run ended first, another fault took over its nodes, or the fault
    /// is instantaneous.
    pub to_ns: Option<u64>,
    /// The targets, as groups of indexes into [`Record::nodes`]. Depending on the fault, these are
    /// a single group, the sides of a partition, the senders and receivers, or two sides and their
    /// bridge. Empty for network-wide faults.
    pub groups: Vec<Vec<u32>>,
    /// The per-node actions, such as the crashes and restarts of a crash loop or the clogs of a
    /// swizzle.
    pub turns: Vec<FaultAction>,
}

/// An action on one node within a fault occurrence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultAction {
    /// The simulated time.
    pub at_ns: u64,
    /// The node, an index into [`Record::nodes`].
    pub node: u32,
    /// `true` if the action injects the fault, `false` if it recovers from it.
    pub begins: bool,
}

impl FaultOccurrence {
    /// The number of fault operations: one for the start and one for the end, if it was reached. An
    /// occurrence with per-node actions counts one per action.
    pub fn operations(&self) -> u64 {
        match self.turns.len() as u64 {
            0 => 1 + u64::from(self.to_ns.is_some()),
            turns => turns,
        }
    }
}

/// Operation counts and latencies in equal time buckets. Bucket `i` covers the simulated time `i *
/// bucket_ns .. (i + 1) * bucket_ns`. Results count in the bucket in which the operation completed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Series {
    /// The width of a bucket.
    pub bucket_ns: u64,
    /// Operations that were called in each bucket (by intended start).
    pub called: Vec<u64>,
    /// Operations that succeeded.
    pub ok: Vec<u64>,
    /// Operations that failed.
    pub failed: Vec<u64>,
    /// The median latency of successful operations, or `None` for a bucket without any.
    pub p50_ns: Vec<Option<u64>>,
    /// The 99th percentile latency of successful operations.
    pub p99_ns: Vec<Option<u64>>,
    /// The maximum latency of successful operations.
    pub max_ns: Vec<Option<u64>>,
}

/// A per-node metric in equal time buckets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeSeries {
    /// The metric's name, such as `waiting` or `served`.
    pub name: String,
    /// Whether each bucket holds a gauge's mean in thousandths, rather than a counter's sum.
    pub is_level: bool,
    /// The width of a bucket.
    pub bucket_ns: u64,
    /// The buckets of each reporting node, by index into [`Record::nodes`].
    pub nodes: Vec<(u32, Vec<u64>)>,
}

/// A per-component metric in equal time buckets, for components other than nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "Course", expecting = "struct Course")]
pub struct ComponentSeries {
    /// The name, such as `records`. Names ending in `_ns` are durations.
    pub name: String,
    /// Whether each bucket holds the sum of its values, rather than the maximum.
    pub is_sum: bool,
    /// If set, each bucket holds this percentile instead, or 0 if it has no samples.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percentile: Option<u32>,
    /// The width of a bucket.
    pub bucket_ns: u64,
    /// The buckets of each named component, up to its last sample.
    pub lanes: Vec<(String, Vec<u64>)>,
    /// The reprocessed part of each sum, in the same layout as `lanes`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub again: Vec<(String, Vec<u64>)>,
}

/// An activity's transition to a new stage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StageChange {
    /// The simulated time.
    pub at_ns: u64,
    /// The activity, such as `checkpoint 3`.
    pub of: String,
    /// The new stage. An activity's last stage is its outcome.
    pub stage: String,
    /// If set, this entry is the start (`true`) or end (`false`) of a shaded interval in the lane
    /// named `stage`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub begins: Option<bool>,
}

/// One point of the latency-by-percentile curve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CurvePoint {
    /// The percentile, expressed as one slower sample in this many: 2 is the median, and 100 the
    /// 99th percentile.
    pub one_in: u64,
    /// The latency at that percentile.
    pub latency_ns: u64,
    /// The number of slower samples. A small number makes the estimate unreliable.
    pub beyond: u64,
}

/// The state of a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Health {
    /// Running.
    Up,
    /// Crashed.
    Down,
    /// Paused.
    Paused,
}

/// A change in a node's status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "StandingChange", expecting = "struct StandingChange")]
pub struct StatusChange {
    /// The simulated time.
    pub at_ns: u64,
    /// The node, an index into [`Record::nodes`].
    pub node: u32,
    /// The new state of the node's process.
    pub health: Health,
    /// The new current role (`leader`, `candidate`, `follower`), or empty.
    pub rank: String,
    /// The new term, ballot or epoch; 0 if there is none.
    pub epoch: u64,
}
