//! The `[services]` table.

mod cycles;
mod edge;
mod envoy;
mod handlers;
mod ignored;
mod kubernetes;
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

pub(super) use edge::{
    Backoff, CircuitBreaker, ConnectionPool, Edge, Jitter, RetryBudget, Throttling, WindowType,
};
pub(super) use envoy::{LeastRequest, OutlierDetection, SelectionMethod};
pub(super) use handlers::{Handler, Handlers};
pub(super) use kubernetes::{
    Autoscaler, Deployment, ScalingBehavior, ScalingPolicy, ScalingRules, ScalingUnit, SelectPolicy,
};
pub(super) use service::{CacheConfig, Discipline, Invalidation, Service, StoreKind};

use super::operation::Kind;
use crate::load_balancing::{self, ServiceTime};

/// The name of the node group that runs deployments and autoscalers.
pub(super) const CONTROLLER: &str = "kubernetes";
const PLOTTED_NODES: u32 = 4;

/// A call graph of replicated services: the `[services]` table.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(extend("x-unsupported" = {
    "max_connections": "needs a connection pool: set `pool = { maximum_pool_size = 10 }` on the call",
    "least_request": "is a table of a call, not a `policy`: set `least_request = {}` for Envoy's defaults",
    "autoscale": "is a table of a service, named `autoscaler`: set `autoscaler = { max_replicas = 10 }`",
    "hpa": "is a table of a service, named `autoscaler`: set `autoscaler = { max_replicas = 10 }`",
    "warm": "needs the number of keys to load: set `cache.warm_keys`",
    "minimum_idle": "is not modelled: a pool always has `maximum_pool_size` connections",
    "idle_timeout": "is not modelled: a pool always has `maximum_pool_size` connections",
    "max_lifetime": "is not modelled: a pool never replaces its connections",
    "max_wait_duration_in_half_open_state": "is not modelled: a half-open breaker waits for its trial attempts",
    "automatic_transition_from_open_to_half_open_enabled": "is not modelled: the next call ends the open state",
    "consecutive_gateway_failure": "is not modelled: every failure counts towards `consecutive_5xx`",
    "consecutive_local_origin_failure": "is not modelled: every failure counts towards `consecutive_5xx`",
    "split_external_local_origin_errors": "is not modelled: every failure counts towards `consecutive_5xx`",
    "failure_percentage_threshold": "is not modelled: use `consecutive_5xx` or the success-rate detector",
    "enforcing_failure_percentage": "is not modelled: use `consecutive_5xx` or the success-rate detector",
    "health_checks": "is not modelled: use `outlier_detection`, or the readiness of a `deployment`",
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
    /// The deployment of a service that only has an autoscaler.
    default_deployment: Deployment,
}

impl From<BTreeMap<String, Service>> for Graph {
    fn from(services: BTreeMap<String, Service>) -> Graph {
        let has_store = services.values().any(|service| service.store.is_some());
        let handlers = services.values().map(Handlers::of).collect();
        let (names, services) = services.into_iter().unzip();
        Graph {
            names,
            services,
            handlers,
            has_store,
            balancing: load_balancing::Config::default(),
            default_deployment: Deployment::default(),
        }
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
        self.services[..service].iter().map(Service::nodes).sum()
    }

    pub(super) fn nodes(&self, service: usize) -> impl Iterator<Item = NodeId> + use<> {
        let first = self.first_node(service);
        (first..first + self.services[service].nodes()).map(NodeId)
    }

    /// The service that a node is a replica of; `None` for a client or the control plane.
    pub(super) fn service_of(&self, node: NodeId) -> Option<usize> {
        let mut end = 0;
        self.services.iter().position(|service| {
            end += service.nodes();
            node.0 < end
        })
    }

    pub(super) fn has_controller(&self) -> bool {
        self.services.iter().any(Service::is_managed)
    }

    /// The node of the control plane, if there is one. It follows those of the services.
    pub(super) fn controller(&self) -> NodeId {
        NodeId(self.first_node(self.services.len()))
    }

    pub(super) fn deployment(&self, service: usize) -> &Deployment {
        self.services[service].deployment.as_ref().unwrap_or(&self.default_deployment)
    }

    /// The name of a node, if it is one of the first of its group, whose state the report plots.
    pub(super) fn plotted_name(&self, node: NodeId) -> Option<String> {
        let (name, first) = match self.service_of(node) {
            Some(service) => (self.names[service].as_str(), self.first_node(service)),
            None => ("client", self.controller().0 + u32::from(self.has_controller())),
        };
        let separator = if name.ends_with(|last: char| last.is_ascii_digit()) { "_" } else { "" };
        let number = node.0 - first + 1;
        (number <= PLOTTED_NODES).then(|| format!("{name}{separator}{number}"))
    }

    /// The first store that a read at this service can reach.
    pub(super) fn backing_store(&self, service: usize) -> Option<usize> {
        let (mut stack, mut is_seen) = (vec![service], vec![false; self.services.len()]);
        while let Some(at) = stack.pop() {
            if self.services[at].store.is_some() {
                return Some(at);
            }
            if !std::mem::replace(&mut is_seen[at], true) {
                let reads = self.handlers[at].edges.iter().filter(|one| one.applies_to(Kind::Read));
                stack.extend(reads.rev().filter_map(|edge| self.target(edge)));
            }
        }
        None
    }

    fn groups(&self) -> Vec<(String, u32)> {
        let services = self.names.iter().cloned().zip(self.services.iter().map(Service::nodes));
        let has_name = self.names.iter().any(|name| name == CONTROLLER);
        let controller = (self.has_controller() && !has_name).then(|| (CONTROLLER.to_owned(), 1));
        services.chain(controller).collect()
    }
}

impl Config {
    pub(super) fn all_edges(&self) -> impl Iterator<Item = &Edge> {
        self.graph.handlers.iter().flat_map(|handlers| &handlers.edges).chain([&self.client])
    }

    /// Whether a mechanism with its own messages, timers or events is enabled.
    pub(super) fn has_optional_kinds(&self) -> bool {
        let mut caches = self.graph.services.iter().flat_map(|service| &service.cache);
        self.graph.has_controller()
            || caches.any(|cache| cache.warm_keys > 0)
            || self.all_edges().any(|edge| {
                edge.pool.is_some()
                    || edge.outlier_detection.is_some()
                    || edge.connect_timeout.is_some()
                    || edge.network_time.is_some()
            })
    }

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
        let call = calls.map(Edge::longest_wait).fold(self.client.longest_wait(), Span::max);
        let managed =
            (0..self.graph.services.len()).filter(|at| self.graph.services[*at].is_managed());
        let restart = managed.map(|at| self.graph.deployment(at).longest_restart()).max();
        Span(call.0.saturating_add(restart.unwrap_or_default().0))
    }

    fn vary(mut self, rng: &mut Stream, _: Span) -> Config {
        let graph = self.graph.clone();
        vary::edge(&mut self.client, &graph, rng);
        self.graph.services.iter_mut().for_each(|service| vary::service(service, &graph, rng));
        self.graph.handlers = self.graph.services.iter().map(Handlers::of).collect();
        self
    }
}
