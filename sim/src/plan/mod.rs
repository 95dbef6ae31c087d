//! The plan of a run: a scenario with all names resolved.
//!
//! A plan is plain data without the protocol's types; only [`Plan::config`] holds the protocol's
//! own parameters, behind `Any`. Many seeds share one plan.

mod arrival_rate;
pub(crate) mod cache;
mod clock;
mod disk;
mod expectation;
mod fault;
mod fault_check;
mod network;
mod network_change;
mod node;
mod process;
mod processor;
mod settings;
mod workload;

use std::any::Any;
use std::fmt;
use std::sync::Arc;

pub use arrival_rate::{ArrivalProcess, Curve, Frequency, Phase};
pub use cache::PlanCache;
pub use clock::Clock;
pub(crate) use clock::WALL_START;
pub use disk::{Damage, Disk};
pub use expectation::{Expect, Expectation};
pub use fault::{DiskFault, Fault, Occurrence, PlannedFault, StopCondition, Target, Trigger, When};
#[doc(hidden)]
pub use fault_check::{FaultCheck, OnMiss};
pub use network::{
    Burst, LinkCapacity, LinkRule, Network, Order, Place, PlaceLink, Sharing, Topology,
};
pub use network_change::{Change, LinkSelector, NetworkChange, Scope};
pub use node::PlannedNode;
pub use process::ProcessFault;
pub use processor::Processor;
pub use settings::{Connections, Cpu, Settings, TimedRequest};
pub use workload::{HotKeys, Load, SizeDistribution, Workload};

use crate::node_id::NodeId;
use crate::time::{SimTime, Span};

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{
    ArrivalProcess as Spread, LinkCapacity as Wire, LinkSelector as Ends, NetworkChange as Weather,
    RunOptions as Watch, SizeDistribution as SizeLaw, StopCondition as Ending,
};

/// A resolved scenario, ready to run with any seed.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The scenario's name (`raft/leader-crash`) or the path it was read from.
    pub scenario: String,
    /// The scenario's title.
    pub title: String,
    /// The default seed, which `--seed` overrides.
    pub seed: u64,
    /// The length of the run.
    pub duration: Span,
    /// Every node, in the order of the ids.
    pub nodes: Vec<PlannedNode>,
    /// The network model.
    pub network: Network,
    /// The default processing-time model. Nodes can override it.
    pub processor: Processor,
    /// The default clock error. Nodes can override it.
    pub clock: Clock,
    /// The default disk model. Nodes can override it.
    pub disk: Disk,
    /// The restart policy for processes that exit.
    pub supervisor: Supervisor,
    /// Resource limits that stop a run before it exhausts memory.
    pub limits: Limits,
    /// The client workload, if any.
    pub workload: Option<Workload>,
    /// The fault schedule, in file order.
    pub faults: Vec<PlannedFault>,
    /// The time at which active faults end and progress becomes required. Only `restart` faults
    /// occur afterwards, and crashed processes stay down unless a restart is scheduled. With
    /// `None`, each fault ends on its own schedule.
    pub heal: Option<SimTime>,
    /// A condition that ends the run early, after the step that satisfies it.
    pub ends_on: Option<StopCondition>,
    /// The expectations to check.
    pub expectations: Vec<Expectation>,
    /// The protocol's configuration. Nodes can override it.
    pub config: ErasedConfig,
    /// The enabled bugs, as indexes into the protocol's list. Nodes can override them.
    pub bugs: Vec<usize>,
    /// A cache of compiled distributions, shared by all seeds. Initialize it with
    /// `PlanCache::default()`. The first run fills it, and a run recompiles if the plan has
    /// changed.
    pub laws: PlanCache,
}

impl Plan {
    /// The settings for connections and processing cost.
    pub fn settings(&self) -> &Settings {
        &self.laws.settings
    }

    /// Mutable access to [`Plan::settings`].
    pub fn settings_mut(&mut self) -> &mut Settings {
        &mut self.laws.settings
    }

    /// The settings for detecting scripted faults that had no effect. Not a stable API.
    #[doc(hidden)]
    pub fn fault_check(&self) -> &FaultCheck {
        &self.laws.fault_check
    }

    /// Mutable access to [`Plan::fault_check`]. Not a stable API.
    #[doc(hidden)]
    pub fn fault_check_mut(&mut self) -> &mut FaultCheck {
        &mut self.laws.fault_check
    }

    /// Returns a node's disk model, which is the default unless the node overrides it.
    pub(crate) fn disk_of(&self, id: NodeId) -> &Disk {
        self.nodes[id.index()].disk.as_ref().unwrap_or(&self.disk)
    }

    /// Returns, for each node, the number that selects its random streams. It is made from the
    /// node's role and its index within that role. Adding a server therefore changes the clients'
    /// node IDs, but not their random numbers.
    pub(crate) fn stream_keys(&self) -> Vec<u32> {
        let mut counts = [0u32; 256];
        let owner = |node: &PlannedNode| {
            let count = &mut counts[node.role];
            *count += 1;
            u32::try_from(node.role).expect("there are at most 256 roles") << 24 | (*count - 1)
        };
        self.nodes.iter().map(owner).collect()
    }
}

/// A type-erased protocol configuration, created and read by the protocol's catalog entry.
#[derive(Clone)]
pub struct ErasedConfig(pub Arc<dyn Any + Send + Sync>);

/// Compares by pointer, because `Any` values cannot be compared.
impl PartialEq for ErasedConfig {
    fn eq(&self, other: &ErasedConfig) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for ErasedConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ErasedConfig(..)")
    }
}

/// Resource limits. Exceeding one ends the run with a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of messages in flight on all links (violation `message_storm`).
    pub in_flight: u64,
    /// The maximum number of inputs queued at a busy or paused node (violation `queue_growth`).
    pub waiting: u64,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { in_flight: 1_000_000, waiting: 1_000_000 }
    }
}

/// The restart policy for processes that call [`Effects::exit`](crate::effects::Effects::exit).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Supervisor {
    /// The restart delay. With `None`, only a `restart` fault restarts the process.
    pub restart_after: Option<Span>,
}

/// Tracing and checking options for a run. They do not affect simulated behaviour.
#[derive(Clone, Debug)]
pub struct RunOptions {
    /// The maximum number of trace rows to keep. 0 disables tracing.
    pub trace_rows: usize,
    /// The maximum number of search states that the linearizability checker may explore per object.
    pub check_budget: u64,
    /// Whether the record includes the operation history, for export to other checkers.
    pub keeps_history: bool,
    /// Whether to check the protocol's invariants. Disable this to measure their overhead.
    pub invariants: bool,
    /// Whether to record time series for plots.
    pub is_drawn: bool,
    /// A progress callback, called periodically with the simulated time.
    pub progress: Option<fn(SimTime)>,
}

impl RunOptions {
    /// A reserved value of `trace_rows`: the trace is a single row with a checksum of its contents.
    #[doc(hidden)]
    pub const CHECKSUM_ROWS: usize = usize::MAX - 2;
    /// The options for sweeps: no trace, no plots and the default checker budget.
    pub const QUIET: RunOptions = RunOptions {
        trace_rows: 0,
        check_budget: 2_000_000,
        keeps_history: false,
        invariants: true,
        is_drawn: false,
        progress: None,
    };
    /// The options for single runs: tracing and plots are enabled.
    pub const TRACED: RunOptions =
        RunOptions { trace_rows: 1_000_000, is_drawn: true, ..RunOptions::QUIET };
}
