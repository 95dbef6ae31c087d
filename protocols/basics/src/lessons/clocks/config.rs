//! The settings in a scenario's `[clocks]` table.

use rehearsal_protocols_common::limits;
use rehearsal_sim::protocol::{self, ConfigDiagnostic};
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Settings for the logical clocks lesson: the `[clocks]` table.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Clock used to sort all events into a total order. Default `lamport`.
    pub order: Order,
    /// Scripted messages and local events, such as `[{ at = "1s", from = 1, to = 2 }]`. They occur
    /// in addition to the workload's messages. Default: none.
    pub plan: Vec<ScriptedEvent>,
}

/// The clock that assigns a scalar timestamp to each event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Order {
    /// Each process's time-of-day clock.
    WallClock,
    /// Lamport timestamps, with ties broken by process number.
    #[default]
    Lamport,
}

/// A scripted message or local event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename = "Say")]
pub struct ScriptedEvent {
    /// Time of the event, on the sender's clock.
    pub at: Span,
    /// Sending process, numbered from 1.
    #[schemars(range(min = 1), extend("x-range" = "1 to the number of processes"))]
    pub from: u32,
    /// Receiving process. Omit it for a local event.
    #[schemars(range(min = 1), extend("x-range" = "1 to the number of processes"))]
    pub to: Option<u32>,
}

impl protocol::Config for Config {
    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        let count = counts.first().copied().unwrap_or(0);
        let all =
            self.plan.iter().flat_map(|scripted| [Some(scripted.from), scripted.to]).flatten();
        let unknown = all.into_iter().find(|process| !(1..=count).contains(process));
        let remark = |process| ConfigDiagnostic {
            is_error: true,
            key: "plan",
            message: format!("process {process} does not exist: the cluster size is {count}"),
            help: "processes are numbered from 1".to_owned(),
        };
        unknown
            .map(remark)
            .or(limits::pairs("cluster.processes", count, count))
            .into_iter()
            .collect()
    }
}
