//! Builds a simulation from a plan. The parts that do not need the protocol's types are compiled
//! once.

use std::marker::PhantomData;

use super::direct::Direct;
use super::engine::Engine;
use super::environment::{Environment, ProtocolMetadata};
use super::host::State;
use super::transport::Transport;
use super::verdict::LINEARIZABLE;
use super::workload::Workload;
use super::{CompiledPlan, Node, Simulation, TraceState, Wheel};
use crate::invariant::Cluster;
use crate::plan::{Expect, Plan};
use crate::protocol::{Kinds, NodeId, Protocol, Role, RoleInfo};
use crate::random::Seed;
use crate::service::{Operation, Service};
use crate::uses::Uses;

/// Builds an engine for one protocol.
pub(crate) trait Build {
    /// Creates the nodes without booting them.
    fn build(plan: &Plan, seed: u64, trace_rows: usize) -> Box<dyn Engine<'_> + '_>;
}

/// Builds an engine that is compiled for the protocol `P` alone.
pub(crate) struct Dedicated<P>(PhantomData<P>);

impl<P: Protocol> Build for Dedicated<P> {
    #[inline(never)]
    fn build(plan: &Plan, seed: u64, trace_rows: usize) -> Box<dyn Engine<'_> + '_> {
        Box::new(Simulation::<P>::new(plan, seed, trace_rows))
    }
}

impl<'a, P: Protocol> Simulation<'a, P> {
    pub(super) fn new(plan: &'a Plan, seed: u64, trace_rows: usize) -> Self {
        let env = environment_of::<P>(plan, seed, trace_rows);
        let host = Box::new(Direct::new(plan, &env));
        Simulation::with(plan, env, host)
    }
}

impl<'a, P: State> Simulation<'a, P> {
    pub(super) fn with(plan: &'a Plan, env: Environment, host: Box<P::Host<'a>>) -> Self {
        let count = plan.nodes.len();
        let mut nodes = Vec::with_capacity(count);
        for (index, planned) in plan.nodes.iter().enumerate() {
            let rng_key = env.compiled.rng_keys[index];
            let mut node = Node::new(rng_key, &env);
            node.overrides = env.compiled.hardware.overrides(index, rng_key, env.seed);
            // A node uses its own settings and bugs only if its `overrides` is set, so create it.
            if super::versions::has_own(planned) {
                node.overrides();
            }
            nodes.push(node);
        }
        let mut simulation = Simulation {
            plan,
            traced: env.is_observed.then(|| Box::new(TraceState::new(count))),
            env,
            nodes,
            queue: Wheel::default(),
            host,
            emitted_events: 0,
            timers_armed: 0,
            buffer: Vec::new(),
            held_bodies: Vec::new(),
            parked: Vec::new(),
            current_step: None,
            exiting: None,
        };
        simulation.engine().limit_disks();
        simulation
    }
}

pub(super) fn environment_of<P: Protocol>(
    plan: &Plan,
    seed: u64,
    trace_rows: usize,
) -> Environment {
    let uses = Uses::of::<P>(plan);
    env(plan, Seed(seed), |role| P::Role::ALL[role].1, metadata::<P>(), uses, trace_rows)
}

fn env(
    plan: &Plan,
    seed: Seed,
    role: fn(usize) -> RoleInfo,
    metadata: ProtocolMetadata,
    uses: Option<Uses>,
    trace_rows: usize,
) -> Environment {
    let compiled = CompiledPlan::of(plan, role);
    let clients = (0u32..).zip(&plan.nodes).filter(|(_, node)| role(node.role).takes_calls);
    let clients: Vec<NodeId> = clients.map(|(id, _)| NodeId(id)).collect();
    let workload = compiled.workload.clone().filter(|_| !clients.is_empty());
    let mut env = Environment::new(plan, seed, compiled, metadata, trace_rows);
    env.uses = uses;
    env.transport = Transport::of(plan, &env);
    if let Some(tracer) = &mut env.tracer {
        tracer.keeps_first_failure = plan.faults.is_empty();
    }
    env.workload = workload.map(|workload| Workload::new(workload, seed, clients));
    if plan.settings().blocking_clients {
        env.workload.iter_mut().for_each(Workload::call_only_idle_clients);
    }
    env
}

pub(super) fn cluster(plan: &Plan, compiled: &CompiledPlan) -> Cluster {
    let voters = plan.nodes.iter().filter(|node| node.role == 0).count();
    Cluster::new(compiled.names.clone(), voters)
}

fn metadata<P: Protocol>() -> ProtocolMetadata {
    ProtocolMetadata {
        protocol: P::NAME,
        messages: P::Message::KINDS,
        timers: P::Timer::KINDS,
        digested_events: P::DIGESTED_EVENTS,
        embedded_timers: P::Timer::EMBEDDED,
        operations: <<P::Service as Service>::Operation as Operation>::KINDS,
        statuses: P::RANKS,
        metrics: P::METRICS,
        probes: P::PROBES,
        vocabulary: const { &P::VOCABULARY },
        uses_connections: P::USES_CONNECTIONS,
    }
}

/// Whether anything in the plan reads the operations' history.
pub(super) fn reads_history(plan: &Plan) -> bool {
    plan.expectations.iter().any(|expectation| match &expectation.expect {
        Expect::Linearizable => true,
        Expect::Holds(property) | Expect::Violates(property) => property == LINEARIZABLE,
        _ => false,
    })
}
