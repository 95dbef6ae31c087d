//! Random settings for swarm runs. The graph, its capacities and its timeouts stay as written.

use rehearsal_sim::random::Stream;

use super::{Discipline, Edge, Graph, Invalidation, Jitter, Service};
use crate::load_balancing::Policy;

fn choose<T: Copy>(rng: &mut Stream, options: &[T]) -> T {
    options[rng.index(options.len())]
}

pub(super) fn edge(edge: &mut Edge, graph: &Graph, rng: &mut Stream) {
    use Policy::{HashRendezvous, LeastConnections, NginxRoundRobin, PeakEwma, PowerOfD, Random};
    let others = [HashRendezvous, LeastConnections, NginxRoundRobin, PeakEwma, PowerOfD, Random];
    let other = choose(rng, &others);
    let policy = choose(rng, &[edge.policy, other, other]);
    if !graph.calls_store(edge) && edge.least_request.is_none() {
        edge.policy = policy;
    }
    edge.propagate_deadline = choose(rng, &[false, true]);
    edge.backoff.jitter =
        choose(rng, &[Jitter::None, Jitter::Full, Jitter::Equal, Jitter::Decorrelated]);
}

pub(super) fn service(service: &mut Service, graph: &Graph, rng: &mut Stream) {
    service.discipline = choose(rng, &[Discipline::Fifo, Discipline::Lifo]);
    let nested = service.operations.iter_mut().flat_map(|operation| &mut operation.calls);
    service.calls.iter_mut().chain(nested).for_each(|call| edge(call, graph, rng));
    if let Some(deployment) = &mut service.deployment {
        deployment.graceful_shutdown = choose(rng, &[false, true]);
    }
    if let Some(cache) = &mut service.cache {
        cache.coalesce = choose(rng, &[false, true]);
        cache.invalidation = choose(rng, &[cache.invalidation, Invalidation::Broadcast]);
    }
}
