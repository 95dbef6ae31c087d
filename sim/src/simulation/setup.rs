//! Builds a simulation from a plan. Whatever does not need the protocol's types is compiled once.

use super::judge::LINEARIZABLE;
use super::versions::Versions;
use super::workload::{Book, Workload};
use super::world::{Words, World};
use super::{Compiled, Node, Simulation, Traced, Watcher, Wheel};
use crate::authoring::Checks;
use crate::invariant::Cluster;
use crate::plan::{Expect, Plan};
use crate::protocol::{Kinds, NodeId, Protocol, Role, RoleInfo};
use crate::random::Seed;
use crate::service::{Operation, Service};
use crate::uses::Uses;

impl<'a, P: Protocol> Simulation<'a, P> {
    /// Creates the nodes without booting them.
    pub(crate) fn new(plan: &'a Plan, seed: u64, trace_rows: usize) -> Simulation<'a, P> {
        let seed = Seed(seed);
        let mut world = world(plan, seed, |role| P::Role::ALL[role].1, words::<P>(), trace_rows);
        world.uses = Uses::of::<P>(plan);
        let count = plan.nodes.len();
        let mut simulation = Simulation {
            plan,
            roles: Vec::with_capacity(count),
            traced: world.is_observed.then(|| Box::new(Traced::new(count))),
            world,
            versions: Versions::new(plan),
            nodes: Vec::with_capacity(count),
            queue: Wheel::default(),
            book: Book::new(reads_history(plan)),
            watchers: Vec::with_capacity(P::INVARIANTS.len()),
            checks: Checks::declared(),
            notes: 0,
            armed: 0,
            buffer: Vec::new(),
            parcels: Vec::new(),
            parked: Vec::new(),
            inside: None,
            exiting: None,
        };
        let laws = &simulation.world.laws;
        for (index, planned) in plan.nodes.iter().enumerate() {
            let mut node = Node::new(laws.owners[index], seed);
            node.quirks = laws.machines.quirks(index, laws.owners[index], seed);
            // Only nodes with overrides look up their own version.
            if super::versions::has_own(planned) {
                node.quirks();
            }
            simulation.nodes.push(node);
            simulation.roles.push(P::Role::ALL[planned.role].0);
        }
        let cluster = cluster(plan, laws);
        for invariant in P::INVARIANTS {
            simulation.watchers.push(Watcher::new(invariant, &cluster));
        }
        simulation.engine().limit_disks();
        simulation
    }
}

fn world(
    plan: &Plan,
    seed: Seed,
    role: fn(usize) -> RoleInfo,
    words: Words,
    trace_rows: usize,
) -> World {
    let laws = Compiled::of(plan, role);
    let clients = (0u32..).zip(&plan.nodes).filter(|(_, node)| role(node.role).takes_calls);
    let clients: Vec<NodeId> = clients.map(|(id, _)| NodeId(id)).collect();
    let workload = laws.workload.clone().filter(|_| !clients.is_empty());
    let mut world = World::new(plan, seed, laws, words, trace_rows);
    world.workload = workload.map(|workload| Workload::new(workload, seed, clients));
    world
}

pub(super) fn cluster(plan: &Plan, laws: &Compiled) -> Cluster {
    let voters = plan.nodes.iter().filter(|node| node.role == 0).count();
    Cluster::new(laws.names.clone(), voters)
}

fn words<P: Protocol>() -> Words {
    Words {
        protocol: P::NAME,
        messages: P::Message::KINDS,
        timers: P::Timer::KINDS,
        operations: <<P::Service as Service>::Operation as Operation>::KINDS,
        ranks: P::RANKS,
        metrics: P::METRICS,
        probes: P::PROBES,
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
