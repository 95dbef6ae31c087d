//! Parameters of process, processor, clock and timer faults.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::skew::{Drift, Offset};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::values::Names;

/// Parameters of a `slow` fault.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Slow {
    /// Target nodes.
    pub(crate) nodes: Names,
    /// Processing time of each input started during the fault. Replaces `processor.step` and
    /// `processor.cost`.
    #[schemars(extend("x-alias" = "processing_time"))]
    pub(crate) step: Distribution,
}

/// Parameters of a `crash_loop` fault.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CrashLoop {
    /// Target nodes.
    pub(crate) nodes: Names,
    /// Uptime before each crash, sampled per cycle; at least 1us.
    pub(crate) up: Distribution,
    /// Downtime before each restart, sampled per cycle; at least 1us.
    pub(crate) down: Distribution,
}

/// Parameters of a `rolling_restart` fault.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RollingRestart {
    /// Target nodes.
    pub(crate) nodes: Names,
    /// Time from each exit to the restart.
    #[schemars(extend("default" = "1s"))]
    pub(crate) down: Option<Distribution>,
    /// Time from one node's recovery to the next stop.
    #[schemars(extend("default" = "0s"))]
    pub(crate) wait: Option<Distribution>,
    /// If false, a node counts as recovered as soon as its process has started.
    #[schemars(extend("default" = true))]
    pub(crate) wait_for_health: Option<bool>,
}

/// Parameters of a `clock_jump` or `clock_offset` fault.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClockShift {
    /// Target nodes.
    pub(crate) nodes: Names,
    /// Offset to add. A negative value sets the clock back.
    pub(crate) by: Offset,
}

/// Parameters of a `clock_drift` fault.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClockDrift {
    /// Target nodes.
    pub(crate) nodes: Names,
    /// Drift to add to the node's own. A negative value slows the clocks.
    pub(crate) by: Drift,
}

/// Parameters of a `fire` fault.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Fire {
    /// Timer type. `rehearsal list protocols` shows the types.
    pub(crate) timer: String,
    /// Target nodes.
    pub(crate) nodes: Names,
}
