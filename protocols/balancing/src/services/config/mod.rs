//! The `[services]` table.

mod cycles;
mod edge;
mod handlers;
mod ignored;
mod repeat;
mod review;
mod service;
mod vary;

use std::collections::BTreeMap;

use rehearsal_sim::protocol::{self, ConfigDiagnostic, NodeGroups, NodeId};
use rehearsal_sim::random::Stream;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(super) use edge::{Backoff, CircuitBreaker, Edge, Jitter, RetryBudget, Throttling};
pub(super) use handlers::{Handler, Handlers};
pub(super) use service::{CacheConfig, Discipline, Invalidation, Service, StoreKind};

use crate::load_balancing::{self, ServiceTime};

/// A call graph of replicated services: the `[services]` table.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(extend("x-unsupported" = {
    "max_connections": "needs a connection pool, which is not modelled: use the callee's `concurrency`, which queues \
                        excess calls as a pool does, and not `max_requests`, which rejects them",
    "least_request": "is Envoy's name for the less loaded of two random choices: use \"power_of_d\"",
    "autoscale": "is not modelled, and the number of replicas is fixed: use a [matrix] over `replicas` to compare sizes",
    "warm": "is not modelled, and a cache always starts empty: use `workload.pattern.ramp` to fill it before the full load",
}))]
pub struct Config {
    /// The call that a client makes for each operation of the workload.
    pub(super) client: Edge,
    /// The services, by name. The replicas of `web` are the nodes `web1`, `web2` and so on, and
    /// faults can target the service or a replica. Default: one service, `web`, with 3 replicas.
    #[schemars(with = "BTreeMap<String, Service>")]
    pub(super) graph: Graph,
    /// The measured end-to-end latency of the real system, which the report draws beside the
    /// simulated one. It does not affect the run. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) observed_latency: Option<ServiceTime>,
}

/// The services in the order of their names, which is also the order of their nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(from = "BTreeMap<String, Service>", into = "BTreeMap<String, Service>")]
pub(super) struct Graph {
    pub(super) names: Vec<String>,
    pub(super) services: Vec<Service>,
    pub(super) handlers: Vec<Handlers>,
    pub(super) has_store: bool,
    /// The policies' default parameters, which are too expensive to build at every boot.
    pub(super) balancing: load_balancing::Config,
}

impl From<BTreeMap<String, Service>> for Graph {
    fn from(services: BTreeMap<String, Service>) -> Graph {
        let has_store = services.values().any(|service| service.store.is_some());
        let handlers = services.values().map(Handlers::of).collect();
        let (names, services) = services.into_iter().unzip();
        Graph { names, services, handlers, has_store, balancing: load_balancing::Config::default() }
    }
}

impl From<Graph> for BTreeMap<String, Service> {
    fn from(graph: Graph) -> Self {
        graph.names.into_iter().zip(graph.services).collect()
    }
}

impl Default for Graph {
    fn default() -> Graph {
        BTreeMap::from([("web".to_owned(), Service { replicas: 3, ..Service::default() })]).into()
    }
}

impl Graph {
    /// The service that an edge calls. If the edge has no `to`, this is the entry service: the only
    /// service that no other service calls.
    pub(super) fn target(&self, edge: &Edge) -> Option<usize> {
        if let Some(name) = &edge.to {
            return self.names.binary_search(name).ok();
        }
        let mut is_root = vec![true; self.names.len()];
        for (from, handlers) in self.handlers.iter().enumerate() {
            let named = handlers.edges.iter().filter(|edge| edge.to.is_some());
            named.filter_map(|edge| self.target(edge)).for_each(|to| is_root[to] &= to == from);
        }
        let mut roots = (0..is_root.len()).filter(|service| is_root[*service]);
        roots.next().filter(|_| roots.next().is_none())
    }

    fn calls_store(&self, edge: &Edge) -> bool {
        self.target(edge).is_some_and(|to| self.services[to].store.is_some())
    }

    pub(super) fn first_node(&self, service: usize) -> u32 {
        self.services[..service].iter().map(|service| service.replicas).sum()
    }

    pub(super) fn nodes(&self, service: usize) -> impl Iterator<Item = NodeId> + use<> {
        let first = self.first_node(service);
        (first..first + self.services[service].replicas).map(NodeId)
    }

    /// The service that a node is a replica of; `None` for a client.
    pub(super) fn service_of(&self, node: NodeId) -> Option<usize> {
        let mut end = 0;
        self.services.iter().position(|service| {
            end += service.replicas;
            node.0 < end
        })
    }

    fn groups(&self) -> Vec<(String, u32)> {
        self.names.iter().cloned().zip(self.services.iter().map(|one| one.replicas)).collect()
    }
}

impl Config {
    /// The outgoing edges of a service, or of a client.
    pub(super) fn edges(&self, service: Option<usize>) -> &[Edge] {
        service.map_or(std::slice::from_ref(&self.client), |at| &self.graph.handlers[at].edges)
    }
}

impl protocol::Config for Config {
    const NODE_GROUPS: Option<fn(&Config) -> NodeGroups> =
        Some(|config| NodeGroups::new("graph", config.graph.groups()));
    const STARTER: Option<&'static str> = Some(include_str!("starter.toml"));

    fn review_nested(&self, round_trip: Span) -> Vec<(String, ConfigDiagnostic)> {
        review::graph(self, round_trip)
    }

    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        review::size(self, counts[1]).into_iter().collect()
    }

    fn review_beside(&self, common: &Config) -> Vec<ConfigDiagnostic> {
        review::node_override(&self.graph, &common.graph).into_iter().collect()
    }

    fn longest_wait(&self) -> Span {
        let calls = self.graph.handlers.iter().flat_map(|handlers| &handlers.edges);
        calls.map(Edge::longest_wait).fold(self.client.longest_wait(), Span::max)
    }

    fn vary(mut self, rng: &mut Stream, _: Span) -> Config {
        let graph = self.graph.clone();
        vary::edge(&mut self.client, &graph, rng);
        self.graph.services.iter_mut().for_each(|service| vary::service(service, &graph, rng));
        self.graph.handlers = self.graph.services.iter().map(Handlers::of).collect();
        self
    }
}
