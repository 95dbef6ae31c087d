//! The `[processor]` table of a scenario file.

use std::collections::BTreeMap;

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::Deserialize;

pub(crate) const MAX_CORES: u32 = 1024;

/// Processor model. Messages, timers and operations wait in one queue per node, and start in
/// arrival order as soon as a core is free. The step takes effect when processing completes. A
/// pause suspends processing; a crash discards the queue (`metric.inputs_lost`). Not simulated:
/// priorities, preemption and lock contention.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ProcessorTable {
    /// Processing time per input. Defaults to zero.
    #[schemars(extend("x-range" = "0s or more"))]
    #[schemars(extend("x-alias" = "processing_time"))]
    pub(crate) step: Option<Distribution>,
    /// Processing time by message type, as named by the protocol. Replaces `step` for that type.
    #[schemars(extend("examples" = [{ "AppendEntries": "50us" }]))]
    pub(crate) cost: Option<BTreeMap<String, Distribution>>,
    /// Number of inputs that a node processes at the same time.
    #[schemars(range(min = 1, max = MAX_CORES), extend("default" = 1))]
    pub(crate) cores: Option<u32>,
    /// Queue capacity, excluding the inputs being processed. When the queue is full, messages are
    /// dropped (`overflow`) and operations fail immediately. Timers, a node's messages to itself
    /// and messages on connections are always queued. Unlimited by default.
    pub(crate) queue: Option<u32>,
    /// Startup delay of a restarted process, during which it is still down. It does not apply at
    /// the start of the run. Defaults to zero.
    #[schemars(extend("x-range" = "0s or more"))]
    pub(crate) cold_start: Option<Distribution>,
    /// Time for which a process keeps its sockets open after a `kill`, while the kernel frees its
    /// memory. It answers nothing meanwhile, and `restart_after` counts from its exit. It does not
    /// apply to `stop` or `rolling_restart`.
    #[schemars(extend("default" = "0s"))]
    pub(crate) exit_time: Option<Span>,
}
