//! The discrete-event engine, which runs one plan with one seed.
//!
//! A run schedules the plan's faults, boots the nodes and starts the workload. The event loop then
//! pops the earliest event from the queue, advances simulated time to it and dispatches it. A
//! message, a timer or a client call becomes one *step* of a node: the engine calls the protocol,
//! which updates its state and buffers *effects*. The engine applies those in order. Sending a
//! message, arming a timer or writing to disk schedules further events, and an event that the
//! protocol emits goes to the invariants. The loop ends at the plan's duration, at its stop
//! condition or at the first violation. The engine then checks its own accounting, computes the
//! verdict and builds the [`Record`](crate::record::Record).
//!
//! A run is deterministic, because events with equal times are dispatched in the order in which
//! they were scheduled, and all randomness derives from the seed. The [`Digest`] hashes what
//! happens in a run, so that two runs can be compared cheaply.
//!
//! # Reading order
//!
//! 1. `event.rs` and `queue/`: the events, and the queue that orders them.
//! 2. `run.rs`: the event loop.
//! 3. `steps.rs`: a node's step and its effects.
//! 4. `node.rs` and `environment.rs`: the state of one node, and the state outside the nodes.
//! 5. `network/`, `disk/` and `workload.rs`: the basic models. `transport/`, `processor.rs` and
//!    `clock.rs` add connections, processing time and clock errors.
//! 6. `faults/`: fault injection.
//! 7. `verdict.rs` and `expectations.rs`: the checks at the end of a run.
//! 8. `engine.rs` and `host.rs`: the traits that keep most of the engine from being compiled again
//!    for each protocol.
//!
//! There are three other ways to run a protocol. `script/` executes commands instead of following
//! the clock, `determinism_check.rs` compares two runs in lockstep, and `model_check/` enumerates
//! executions.

mod arrivals;
mod availability;
mod calls;
mod causes;
mod checks;
mod checksum;
mod clock;
mod component_series;
mod determinism_check;
mod direct;
mod disk;
mod disk_events;
mod engine;
mod engine_impl;
mod environment;
mod erased;
mod event;
mod expectations;
mod exposure;
mod failures;
mod faults;
mod held_messages;
mod host;
mod leadership;
mod link_counters;
mod littles_law;
mod message_text;
mod metrics;
#[doc(hidden)]
pub mod model_check;
mod named_counters;
mod network;
mod node;
mod node_metrics;
mod node_overrides;
mod operation_log;
mod partial_outage;
mod place_metrics;
mod processor;
mod progress;
mod queue;
mod recovery;
mod run;
pub(crate) mod script;
mod setup;
mod slowest_request;
mod step_recorder;
mod steps;
#[cfg(test)]
mod tests;
mod timers;
mod trace;
mod trace_hooks;
mod transport;
mod verdict;
mod versions;
mod work;
mod workload;

use std::sync::Arc;

pub use crate::plan::cache::PlanCache;
pub(crate) use determinism_check::check_determinism;
pub(crate) use erased::Shared;
pub use queue::{EventQueue, Handle, HeapQueue, Wheel};
pub use rehearsal_core::digest::Digest;
pub(crate) use run::run;
pub(crate) use setup::{Build, Dedicated};

// A former name, kept for compatibility.
#[doc(hidden)]
pub use crate::plan::cache::Laws;

use environment::Environment;
use event::{Event, InFlightMessage, SelfMessage};
use faults::{CompiledFault, Faults};
use network::CompiledNetwork;
use node::Node;
use node_overrides::ClusterHardware;
use trace_hooks::TraceState;
use workload::CompiledWorkload;

use crate::distribution::Sampler;
use crate::effects::BufferedEffect;
use crate::plan::{self, Plan, PlannedFault, PlannedNode};
use crate::protocol::{ConnectionEvent, NodeId, RoleInfo};
use crate::record::NodeInfo;
use crate::time::{SimTime, Span};
use host::State;

/// The tables that are computed once from a plan and shared by all its seeds.
#[derive(Debug)]
pub(crate) struct CompiledPlan {
    of: PlanInputs,
    network: Arc<CompiledNetwork>,
    sync: Sampler,
    /// The sync latency of each node that overrides it. Empty if no node does.
    own_syncs: Vec<Option<Sampler>>,
    hardware: ClusterHardware,
    workload: Option<Arc<CompiledWorkload>>,
    /// Indexed like the plan's faults.
    faults: Vec<CompiledFault>,
    /// For each node, the number that selects its random streams.
    rng_keys: Arc<[u32]>,
    names: Arc<[String]>,
    /// Each node's client number, starting at 1, or 0 if the node accepts no calls.
    clients: Vec<u32>,
    /// Each node's name and role, for the run record.
    infos: Arc<[NodeInfo]>,
}

/// The parts of a plan that a [`CompiledPlan`] depends on, kept to detect a stale cache.
#[derive(Debug)]
struct PlanInputs {
    duration: Span,
    nodes: Vec<PlannedNode>,
    network: plan::Network,
    processor: plan::Processor,
    clock: plan::Clock,
    disk: plan::Disk,
    workload: Option<plan::Workload>,
    faults: Vec<PlannedFault>,
    settings: plan::Settings,
}

impl PlanInputs {
    fn of(plan: &Plan) -> PlanInputs {
        PlanInputs {
            duration: plan.duration,
            nodes: plan.nodes.clone(),
            network: plan.network.clone(),
            processor: plan.processor.clone(),
            clock: plan.clock,
            disk: plan.disk.clone(),
            workload: plan.workload.clone(),
            faults: plan.faults.clone(),
            settings: plan.settings().clone(),
        }
    }

    fn matches(&self, plan: &Plan) -> bool {
        self.duration == plan.duration
            && self.nodes == plan.nodes
            && self.network == plan.network
            && self.processor == plan.processor
            && self.clock == plan.clock
            && self.disk == plan.disk
            && self.workload == plan.workload
            && self.faults == plan.faults
            && self.settings == *plan.settings()
    }
}

impl CompiledPlan {
    /// The plan's cached tables, or new ones if the plan has changed since they were cached.
    fn of(plan: &Plan, role: fn(usize) -> RoleInfo) -> Arc<CompiledPlan> {
        let cached = plan.laws.get_or_init(|| CompiledPlan::new(plan, role, None));
        if cached.of.matches(plan) {
            cached
        } else {
            Arc::new(CompiledPlan::new(plan, role, Some(&cached)))
        }
    }

    /// The history checker names clients `client1`, `client2` and so on. Returns a line that maps
    /// the clients of a counterexample's operations (`bars`) to their nodes, unless the names are
    /// the same.
    fn caller_names(&self, bars: &[rehearsal_check::Bar]) -> Option<String> {
        let callers = self.clients.iter().zip(self.names.iter());
        let pairs: Vec<String> = callers
            .filter(|(number, _)| bars.iter().any(|bar| bar.client == **number))
            .filter(|(number, name)| **name != format!("client{number}"))
            .map(|(number, name)| format!("client{number} is {name}"))
            .collect();
        (!pairs.is_empty()).then(|| pairs.join(", "))
    }

    /// The sync latency of a node's disk.
    fn sync_of(&self, id: NodeId) -> &Sampler {
        self.own_syncs.get(id.index()).and_then(Option::as_ref).unwrap_or(&self.sync)
    }

    /// Compiles a plan. Reuses the large tables of `cached` if only faults or other small parts
    /// have changed.
    fn new(
        plan: &Plan,
        role: fn(usize) -> RoleInfo,
        cached: Option<&CompiledPlan>,
    ) -> CompiledPlan {
        let of = PlanInputs::of(plan);
        let cached = cached.filter(|CompiledPlan { of: old, .. }| {
            (old.duration, old.nodes.len(), &old.network, &old.disk, &old.workload)
                == (of.duration, of.nodes.len(), &of.network, &of.disk, &of.workload)
                && old.settings.has_round_trips == of.settings.has_round_trips
        });
        let end = SimTime::ZERO + of.duration;
        let workload = of.workload.as_ref();
        let info = |node: &PlannedNode| NodeInfo {
            name: node.name.clone(),
            role: role(node.role).singular.to_owned(),
        };
        let (network, sync, workload) = match cached {
            Some(old) => (Arc::clone(&old.network), old.sync.clone(), old.workload.clone()),
            None => (
                Arc::new(CompiledNetwork::compile(&of.network, of.nodes.len(), &of.settings)),
                of.disk.sync_latency.compile(),
                workload.map(|workload| Arc::new(CompiledWorkload::compile(workload, end))),
            ),
        };
        CompiledPlan {
            network,
            sync,
            own_syncs: own_syncs(&of.nodes),
            hardware: ClusterHardware::compile(plan),
            workload,
            faults: CompiledFault::compile(&of.faults),
            rng_keys: plan.stream_keys().into(),
            names: of.nodes.iter().map(|node| node.name.clone()).collect(),
            clients: clients(of.nodes.iter().map(|node| role(node.role).takes_calls)),
            infos: of.nodes.iter().map(info).collect(),
            of,
        }
    }
}

/// Numbers the nodes that accept calls, so that `client2` in a history is the node of that name.
fn clients(take_calls: impl Iterator<Item = bool>) -> Vec<u32> {
    let mut count = 0;
    let number = |takes_calls| {
        count += u32::from(takes_calls);
        if takes_calls { count } else { 0 }
    };
    take_calls.map(number).collect()
}

/// The sync latencies of nodes with disks of their own.
fn own_syncs(nodes: &[PlannedNode]) -> Vec<Option<Sampler>> {
    if nodes.iter().all(|node| node.disk.is_none()) {
        return Vec::new();
    }
    let own = |node: &PlannedNode| node.disk.as_ref().map(|disk| disk.sync_latency.compile());
    nodes.iter().map(own).collect()
}

/// The input that a node's step is handling. A `usize` is the index of a message, timer or
/// operation kind.
#[derive(Clone, Copy, Debug)]
pub(crate) enum StepCause {
    Boot,
    Message(NodeId, usize),
    Timer(usize),
    Call(usize),
    Refusal(NodeId, usize),
    Connection(NodeId, ConnectionEvent),
    WriteFailed,
    Stop,
}

/// Maps a kind to its bit in a 64-bit set. Kinds from 63 up share the last bit.
#[inline]
fn bit(kind: usize) -> u64 {
    1 << kind.min(63)
}

/// One run of one plan with one seed.
pub(crate) struct Simulation<'a, P: State> {
    plan: &'a Plan,
    env: Environment,
    nodes: Vec<Node<P>>,
    queue: Wheel<Event<P>>,
    host: Box<P::Host<'a>>,
    /// The number of protocol events emitted so far.
    emitted_events: u64,
    /// The number of timers armed so far, across all nodes.
    timers_armed: u64,
    buffer: Vec<BufferedEffect<P>>,
    /// The bodies of the messages in `HeldMessages`, by slot number.
    held_bodies: Vec<Option<P::Message>>,
    /// In a script, the messages that wait for a command, numbered in send order.
    parked: Vec<(u32, InFlightMessage<P::Message>)>,
    /// The running node and its input. Set around every call into the protocol, to distinguish the
    /// protocol's panics from the engine's.
    current_step: Option<(NodeId, StepCause)>,
    /// The exit reason, if the current step asked its process to exit once its effects are applied.
    exiting: Option<&'static str>,
    /// Present only if the run is traced or its steps are recorded.
    traced: Option<Box<TraceState<P>>>,
}
