//! The `[disk]`, `[limits]` and `[supervisor]` tables of a scenario file.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::Damage;
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::data_units::Bandwidth;

/// Disk model. Each node has a log of records with write-behind caching and at most one sync in
/// progress. Reading the disk at startup takes no time.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DiskTable {
    /// Duration of a sync, which makes all previously submitted writes durable.
    #[schemars(extend("default" = "200us"))]
    pub(crate) sync_latency: Option<Distribution>,
    /// Write bandwidth. A sync also takes the size of its values divided by this. Requires the
    /// protocol's `value_size`. Unlimited by default.
    pub(crate) bandwidth: Option<Bandwidth>,
    /// Probability that each write in a sync interrupted by a crash has already reached the disk.
    /// Writes persist in order: the first lost write also loses all later ones, and writes outside
    /// the sync are always lost. With 0, only durable data survives a crash.
    #[schemars(extend("default" = 0))]
    pub(crate) survives: Option<Probability>,
    /// Probability that the first lost append is partially written, leaving a torn record at the
    /// end of the log.
    #[schemars(extend("default" = 0))]
    pub(crate) torn: Option<Probability>,
    /// Disk capacity in records. A sync that would exceed it fails entirely: its writes are lost
    /// and the node receives an error. Unlimited by default.
    #[schemars(extend("x-range" = "above 0"))]
    pub(crate) capacity: Option<u64>,
    /// Limits how many disks of the protocol's first role `bit_rot`, `misdirected_write` and `wipe`
    /// may damage. A quorum protocol can keep its guarantees while a majority is undamaged; beyond
    /// that, it can only detect the damage.
    #[schemars(extend("default" = "within_budget"))]
    pub(crate) damage: Option<DamageName>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "Damage")]
pub(crate) enum DamageName {
    /// A majority stays undamaged. Further damage is skipped and counted in
    /// `metric.damage_withheld`, and in `metric.faults_missed` if the fault then affects no node.
    WithinBudget,
    /// Any number of disks may be damaged.
    BeyondBudget,
}

impl From<DamageName> for Damage {
    fn from(name: DamageName) -> Damage {
        match name {
            DamageName::WithinBudget => Damage::WithinBudget,
            DamageName::BeyondBudget => Damage::BeyondBudget,
        }
    }
}

/// Resource limits. Exceeding one ends the run with a violation, which reports problems such as
/// unbounded message amplification before memory runs out.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LimitsTable {
    /// Maximum number of messages in flight across all links. Exceeding it violates
    /// `message_storm`.
    #[schemars(range(min = 1), extend("default" = 1_000_000))]
    pub(crate) in_flight: Option<u64>,
    /// Maximum number of inputs queued at one busy or paused node. Exceeding it violates
    /// `queue_growth`.
    #[schemars(range(min = 1), extend("default" = 1_000_000))]
    pub(crate) waiting: Option<u64>,
}

/// Restart policy for processes that exit on their own, for example after a failed disk write. It
/// does not apply to processes crashed by a fault.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SupervisorTable {
    /// Delay before an exited process is restarted. If omitted, only a `restart` fault restarts it.
    #[schemars(extend("x-range" = "above 0"))]
    pub(crate) restart_after: Option<Span>,
}
