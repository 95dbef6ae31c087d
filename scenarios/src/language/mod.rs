//! The serde types of a scenario file. The schema and `docs/reference/scenario/` are
//! generated from their doc comments.
//!
//! Keys that may be omitted are `Option`s, so that diagnostics can distinguish an omitted key from
//! an explicit default. The schema's `default` is documentation only; defaults are applied when the
//! plan is built. Protocol-specific keys (`[cluster]`, the protocol's table and its invariants in
//! `[[expect]]`) are added from the catalog.

mod clock;
mod disk;
mod exhaustive;
mod expect;
mod fault;
mod narration;
mod network;
mod node;
mod node_faults;
mod processor;
mod size;
mod swarm;
mod theory;
mod workload;

use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::Deserialize;

pub(crate) use clock::ClockTable;
pub(crate) use disk::{DiskTable, LimitsTable, SupervisorTable};
pub(crate) use exhaustive::ExhaustiveTable;
pub(crate) use expect::ExpectTable;
pub(crate) use fault::{
    BitRot, ClogEnds, DiskSlow, ENDPOINT_KEYS, FATAL_KINDS, FAULT_KINDS, FaultTable, INSTANT_KINDS,
    OnTable, OneWay,
};
pub(crate) use narration::{EventTable, StageTable, StepTable, VIEWS};
pub(crate) use network::{
    BurstTable, LinkTable, MAX_PLACES, NetworkTable, PlaceLinkTable, SharingName, TopologyTable,
};
pub(crate) use node::{NODE_KEYS, NodeTable};
pub(crate) use node_faults::{ClockDrift, ClockShift, CrashLoop, Fire, Slow};
pub(crate) use processor::{MAX_CORES, ProcessorTable};
pub(crate) use swarm::{Profiles, SwarmTable};
pub(crate) use theory::TheoryTable;
pub(crate) use workload::{
    Arrivals, BurstPhase, DailyTable, HotTable, MAX_USERS, PatternTable, PointTable, RequestTable,
    SpikeTable, WorkloadTable,
};

use crate::path::{Path, Step};
use crate::values::Names;

/// The key that names the file of a distribution.
pub(crate) const FILE: &str = "file";
/// The name of an inline form that only distributions of durations have.
pub(crate) const INLINE: &str = "empirical";

/// The top-level tables and arrays of tables, excluding protocol tables.
pub(crate) const SECTIONS: [&str; 19] = [
    "cluster",
    "network",
    "topology",
    "processor",
    "clock",
    "disk",
    "supervisor",
    "limits",
    "node",
    "workload",
    "request",
    "swarm",
    "exhaustive",
    "fault",
    "expect",
    "matrix",
    "theory",
    "stage",
    "step",
];

/// Returns the table in which a misplaced key belongs, or an empty string for the top level.
pub(crate) fn table_for_key(key: &str) -> Option<&'static str> {
    Some(match key {
        "title" | "protocol" | "duration" | "seed" | "heal" | "ends_on" | "extends" | "bug"
        | "generated" => "",
        "servers" | "clients" => "[cluster]",
        "latency" | "loss" | "duplicate" | "order" | "corrupt" | "burst" | "bandwidth"
        | "queue" | "sharing" | "refuse" | "connections" | "drop_in_flight" => "[network]",
        "places" | "groups" => "[topology]",
        "link" => "[network], as [[network.link]]",
        "in_flight" | "waiting" => "[limits]",
        "step" | "cold_start" | "exit_time" | "cores" => "[processor]",
        "offset" | "drift" => "[clock]",
        "sync_latency" | "survives" | "torn" | "capacity" | "damage" => "[disk]",
        "rate" | "arrivals" | "pattern" | "recorded" | "think" | "users" | "keys" | "hot"
        | "size" | "mix" => "[workload]",
        "restart_after" => "[[fault]]",
        kind if FAULT_KINDS.contains(&kind) => "[[fault]]",
        "linearizable" | "violates" | "progress" | "unavailable_at_most" => "[[expect]]",
        _ => return None,
    })
}

/// Returns an example assignment for a required key that is missing from `table`.
pub(crate) fn example_of(table: &Path, key: &str) -> Option<&'static str> {
    let is_in = |name: &str| table.0.last() == Some(&Step::Key(name.to_owned()));
    Some(match key {
        "at" => "at = \"5s\"",
        "mean" => "mean = \"5ms\"",
        "median" => "median = \"1ms\"",
        "p99" => "p99 = \"8ms\"",
        "count" => "count = 100",
        "exponent" if is_in("pareto") => "exponent = 1.5",
        "exponent" => "exponent = 0.99",
        "sd" => "sd = \"1ms\"",
        "shortest" => "shortest = \"1ms\"",
        "scale" => "scale = \"5ms\"",
        "shape" => "shape = 0.7",
        "share" => "share = 0.1",
        "times" => "times = 10",
        "low" => "low = 0.2",
        "high" => "high = 1.8",
        "lasts" => "lasts = \"2s\"",
        "for" => "for = \"2s\"",
        "smallest" => "smallest = \"100B\"",
        "law" => "law = \"40ms\"",
        "from" if is_in("uniform") => "from = \"1ms\"",
        "to" if is_in("uniform") => "to = \"10ms\"",
        "from" => "from = \"n1\"",
        "to" => "to = \"n2\"",
        "nodes" => "nodes = \"n2\"",
        "step" => "step = \"5ms\"",
        "up" => "up = \"1s\"",
        "down" => "down = \"200ms\"",
        "timer" => "timer = \"...\", with a timer type from `rehearsal list protocols`",
        "by" if table.0.last() == Some(&Step::Key("clock_drift".to_owned())) => "by = \"500ppm\"",
        "by" => "by = \"-5s\"",
        _ => return None,
    })
}

/// A scenario defines a cluster, its environment, a workload, faults and expectations.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RootTable {
    /// One-line description. Defaults to the scenario's name.
    pub(crate) title: Option<String>,
    /// Name of the protocol to run, as listed in the catalog.
    #[allow(dead_code)] // Read from the tree, even if other top-level keys are invalid.
    pub(crate) protocol: Option<String>,
    /// Length of the run in simulated time.
    #[schemars(extend("x-range" = "above 0, at most 10 years"))]
    pub(crate) duration: Option<Span>,
    /// Seed for all random choices. `--seed` overrides it.
    #[schemars(extend("default" = 1))]
    pub(crate) seed: Option<u64>,
    /// Start of the recovery phase, in which the protocol must make progress. Active faults end,
    /// and no further faults are injected except `restart`. Stopped processes stay down unless a
    /// restart is scheduled.
    #[schemars(extend("x-range" = "above 0, below `duration`"))]
    pub(crate) heal: Option<Span>,
    /// Trigger that ends the run before `duration`: `{ role = "leader" }`. To measure the time
    /// until an event, run many seeds and read each run's length from `virtual_ns`.
    pub(crate) ends_on: Option<OnTable>,
    /// Path of a base scenario, relative to this file. Tables are merged key by key, lists are
    /// replaced, and this file takes precedence.
    #[allow(dead_code)] // Resolved while the sources are merged, before deserialization.
    pub(crate) extends: Option<String>,
    /// A planted bug to enable, or a list of them, by slug or number. `--bug` overrides it.
    #[schemars(extend("default" = serde_json::json!([])))]
    pub(crate) bug: Option<Names>,
    /// Marks a file that a swarm, a search, a property test or the shrinker wrote. With `"faults"`,
    /// faults may overlap or have no effect. With `true`, the protocol's table may also name nodes
    /// that the cluster lacks.
    #[schemars(extend("default" = false, "anyOf" = [{ "type": "boolean" }, { "const": "faults" }]))]
    #[allow(dead_code)] // Read from the tree, before the other keys are checked.
    pub(crate) generated: Option<serde_json::Value>,
}
