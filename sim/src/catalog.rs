//! Catalog entries: type-erased protocols.

mod capabilities;

use std::sync::Arc;

use serde_json::Value;

use crate::authoring::Checks;
use crate::bug::{BugInfo, PlantedBug};
pub use crate::config_error::ConfigError;
use crate::config_error::parse;
use crate::divergence::Divergence;
use crate::extension::{self, downcast_config};
use crate::plan::{ErasedConfig, Plan, RunOptions};
pub use crate::property_info::PropertyInfo;
pub use crate::protocol::RoleInfo;
use crate::protocol::{Config, ConfigDiagnostic, Kinds, Probe, Protocol, Role};
use crate::random::Stream;
use crate::record::Record;
use crate::script::ScriptDriver;
use crate::service::{Operation, Service};
use crate::simulation::{self, Build, Dedicated, Shared};
use crate::time::Span;

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::ENGINE_METRICS as WORLD_METRICS;

/// A type-erased protocol, created by [`Entry::of`]. The command line, the scenario loader and
/// scripts access protocols only through this type.
#[derive(Clone, Copy)]
pub struct Entry {
    /// The protocol's name, which is also the name of its table in scenario files.
    pub name: &'static str,
    /// A one-sentence description.
    pub summary: &'static str,
    /// Returns the protocol's roles, in order.
    pub roles: fn() -> Vec<RoleInfo>,
    /// The names of the service's operations.
    pub operations: &'static [&'static str],
    /// Whether `rehearsal new` uses a closed-loop workload ([`Service::STARTS_CLOSED`]).
    pub starts_closed: bool,
    /// Whether the protocol assumes a reliable transport ([`Protocol::IS_CONNECTED`]).
    pub is_connected: bool,
    /// The names of the message kinds.
    pub messages: &'static [&'static str],
    /// The names of the timer kinds.
    pub timers: &'static [&'static str],
    /// The names of the event kinds.
    pub events: &'static [&'static str],
    /// The current roles, such as `leader`, that nodes can report ([`Protocol::RANKS`]).
    pub ranks: &'static [&'static str],
    /// The declared metrics ([`Protocol::METRICS`]).
    pub metrics: &'static [&'static str],
    /// The coverage probes.
    pub probes: &'static [Probe],
    /// Returns the protocol's invariants.
    pub invariants: fn() -> Vec<PropertyInfo>,
    /// Returns the planted bugs. [`Plan::bugs`] holds indexes into this list.
    pub bugs: fn() -> Vec<BugInfo>,
    /// Returns the JSON schema of the configuration.
    pub config_schema: fn() -> Value,
    /// Returns the default configuration.
    pub config_default: fn() -> Value,
    /// Parses the protocol's table of a scenario.
    pub configure: fn(&Value) -> Result<ErasedConfig, ConfigError>,
    /// Validates a configuration, given the network's median round-trip time.
    pub review: fn(&ErasedConfig, Span) -> Vec<ConfigDiagnostic>,
    /// Validates a configuration against the node count of each role.
    pub review_cluster: fn(&ErasedConfig, &[u32]) -> Vec<ConfigDiagnostic>,
    /// Validates one node's configuration (first argument) against the shared one (second).
    pub review_beside: fn(&ErasedConfig, &ErasedConfig) -> Vec<ConfigDiagnostic>,
    /// Returns a randomized configuration for swarm testing, given the median round-trip time and
    /// the node count of the first role.
    pub vary: fn(&ErasedConfig, &mut Stream, Span, u32) -> Value,
    /// Runs a plan with a seed.
    pub run: fn(&Plan, u64, &RunOptions) -> Record,
    /// Checks determinism by running a plan twice in lockstep with the same seed. Returns one of
    /// the records, or the first divergence.
    pub twins: fn(&Plan, u64, &RunOptions) -> Result<Record, Box<Divergence>>,
    /// Creates a cluster that a script drives step by step.
    pub stage: for<'a> fn(&'a Plan) -> Box<dyn ScriptDriver + 'a>,
}

/// The engine's own metrics, reported for every protocol even when zero.
pub const ENGINE_METRICS: &[&str] = &[
    "bandwidth_windows",
    "bug_evaluations",
    "burst_windows",
    "clock_faults",
    "clogs",
    "connections_closed",
    "connections_established",
    "connections_refused",
    "connections_reset",
    "connections_timed_out",
    "corrupt_windows",
    "crashes",
    "damage_withheld",
    "disk_windows",
    "disks_wiped",
    "duplicate_windows",
    "epochs_without_leader",
    "exits",
    "failover_ns",
    "faults_missed",
    "inputs_lost",
    "latency_windows",
    "leaderless_ns",
    "leaders_max",
    "links_cut",
    "loss_windows",
    "messages_corrupt",
    "messages_cut",
    "messages_duplicated",
    "messages_lost",
    "messages_overflowed",
    "messages_refused",
    "messages_sent",
    "messages_to_down",
    "messages_unroutable",
    "operations_abandoned",
    "packets_retransmitted",
    "partitions",
    "pauses",
    "processor_overflows",
    "processor_queue_max",
    "records_damaged",
    "records_misread",
    "restarts",
    "rolling_restarts",
    "slow_windows",
    "stale_deliveries",
    "stops",
    "stops_forced",
    "timers_fired",
    "unavailable_ns",
    "writes_failed",
    "writes_misdirected",
    "writes_survived",
    "writes_torn",
];

impl Entry {
    /// Creates the entry for a protocol.
    ///
    /// This instantiates the engine for the protocol. Keep the result in a `static`: a `const` is
    /// compiled again in every crate that uses it.
    pub const fn of<P: Protocol>() -> Entry {
        Entry::with_engine::<P, Dedicated<P>>()
    }

    /// Like [`Entry::of`], but uses a precompiled, type-erased engine. This reduces compile time
    /// and gives the same results, at the cost of boxing each message, timer and event. Use it for
    /// a catalog of many protocols.
    pub const fn shared<P: Protocol>() -> Entry {
        Entry::with_engine::<P, Shared<P>>()
    }

    const fn with_engine<P: Protocol, B: Build>() -> Entry {
        Entry {
            name: P::NAME,
            summary: P::SUMMARY,
            roles: roles::<P>,
            operations: <<P::Service as Service>::Operation as Operation>::KINDS,
            starts_closed: <P::Service as Service>::STARTS_CLOSED,
            is_connected: P::IS_CONNECTED,
            messages: <P::Message as Kinds>::KINDS,
            timers: <P::Timer as Kinds>::KINDS,
            events: <P::Event as Kinds>::KINDS,
            ranks: P::RANKS,
            metrics: P::METRICS,
            probes: P::PROBES,
            invariants: invariants::<P>,
            bugs: bugs::<P>,
            config_schema: config_schema::<P::Config>,
            config_default: config_default::<P::Config>,
            configure: capabilities::configure::<P>,
            review: review::<P::Config>,
            review_cluster: review_cluster::<P::Config>,
            review_beside: review_beside::<P::Config>,
            vary: vary::<P::Config>,
            run: run::<P, B>,
            twins: check_determinism::<P, B>,
            stage: script_driver::<P, B>,
        }
    }
}

/// One field of [`Protocol::WRAPPER`]. The constant lets the linker remove the code behind the others.
macro_rules! wrapper {
    ($protocol:ident, $field:ident) => {
        const { if let Some(entry) = $protocol::WRAPPER { Some(entry.$field) } else { None } }
    };
}

// The compiler shares instances of `#[inline(never)]` functions between crates. Without the
// attribute, a catalog that copies an entry from another crate would compile everything behind it
// again.

#[inline(never)]
fn run<P: Protocol, B: Build>(plan: &Plan, seed: u64, options: &RunOptions) -> Record {
    match wrapper!(P, run) {
        Some(wrapper) if extension::is_wrapped::<P>(&plan.config) => wrapper(plan, seed, options),
        _ => simulation::run::<B>(plan, seed, options),
    }
}

#[inline(never)]
fn check_determinism<P: Protocol, B: Build>(
    plan: &Plan,
    seed: u64,
    options: &RunOptions,
) -> Result<Record, Box<Divergence>> {
    match wrapper!(P, twins) {
        Some(wrapper) if extension::is_wrapped::<P>(&plan.config) => wrapper(plan, seed, options),
        _ => simulation::check_determinism::<B>(plan, seed, options),
    }
}

#[inline(never)]
fn script_driver<P: Protocol, B: Build>(plan: &Plan) -> Box<dyn ScriptDriver + '_> {
    match wrapper!(P, stage) {
        Some(wrapper) if extension::is_wrapped::<P>(&plan.config) => wrapper(plan),
        _ => simulation::script::script_driver::<B>(plan),
    }
}

#[inline(never)]
fn roles<P: Protocol>() -> Vec<RoleInfo> {
    P::Role::ALL.iter().map(|(_, info)| *info).collect()
}

#[inline(never)]
fn invariants<P: Protocol>() -> Vec<PropertyInfo> {
    let mut all: Vec<_> = P::INVARIANTS
        .iter()
        .map(|i| PropertyInfo { name: i.name, sentence: i.sentence, citation: i.citation })
        .collect();
    if const { P::CHECKS.is_some() } {
        all.extend(Checks::<P>::declared().infos());
    }
    all
}

#[inline(never)]
fn bugs<P: Protocol>() -> Vec<BugInfo> {
    P::Bug::ALL.iter().map(|bug| bug.info()).collect()
}

#[inline(never)]
fn config_schema<C: Config>() -> Value {
    match C::extension() {
        Some(extension) => (extension.schema)(),
        None => schemars::schema_for!(C).to_value(),
    }
}

#[inline(never)]
fn review<C: Config>(config: &ErasedConfig, round_trip: Span) -> Vec<ConfigDiagnostic> {
    let (base, extension) = extension::split::<C>(config);
    let mut diagnostics = base.review(round_trip);
    if let Some(extension) = extension {
        diagnostics.append(&mut extension.diagnostics(base));
    }
    diagnostics
}

#[inline(never)]
fn review_cluster<C: Config>(config: &ErasedConfig, counts: &[u32]) -> Vec<ConfigDiagnostic> {
    downcast_config::<C>(config).review_cluster(counts)
}

#[inline(never)]
fn review_beside<C: Config>(own: &ErasedConfig, common: &ErasedConfig) -> Vec<ConfigDiagnostic> {
    downcast_config::<C>(own).review_beside(downcast_config(common))
}

#[inline(never)]
fn config_default<C: Config>() -> Value {
    serde_json::to_value(C::default()).expect("a configuration is plain data")
}

#[inline(never)]
fn vary<C: Config>(config: &ErasedConfig, rng: &mut Stream, round_trip: Span, count: u32) -> Value {
    let (base, extension) = extension::split::<C>(config);
    let varied = base.clone().vary(rng, round_trip).vary_cluster(rng, count);
    match extension {
        Some(extension) => extension.varied_table(varied),
        None => serde_json::to_value(varied).expect("a configuration is plain data"),
    }
}

#[inline(never)]
fn configure<C: Config>(table: &Value) -> Result<ErasedConfig, ConfigError> {
    match C::extension() {
        Some(extension) => (extension.configure)(table),
        None => Ok(ErasedConfig(Arc::new(parse::<C>(table)?))),
    }
}
