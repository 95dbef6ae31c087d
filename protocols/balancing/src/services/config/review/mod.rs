//! Validates a call graph.

mod products;

use rehearsal_protocols_common::hashing::maglev;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::protocol::ConfigDiagnostic;
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;

use super::{Config, Edge, Graph, Service, cycles, ignored};
use crate::load_balancing::{Policy, ServiceTime};
use crate::services::operation::Kind;

const MAX_SERVICES: usize = 500;
const MAX_OPERATIONS: usize = 5000;
/// The maximum total size of all balancers' state, counted in replicas and hash table entries.
const MAX_BALANCER_ENTRIES: u64 = 10_000_000;

fn error(key: &'static str, message: &str, help: &str) -> ConfigDiagnostic {
    ConfigDiagnostic { is_error: true, key, message: message.to_owned(), help: help.to_owned() }
}

pub(super) fn graph(config: &Config, round_trip: Span) -> Vec<(String, ConfigDiagnostic)> {
    let graph = &config.graph;
    let mut review = Review { graph, round_trip, table: String::new(), found: Vec::new() };
    if !(1..=MAX_SERVICES).contains(&graph.services.len()) {
        let message = format!("a graph needs 1 to {MAX_SERVICES} services");
        review.reject("graph", &message, "declare each in a table such as [services.graph.web]");
        return review.found;
    }
    if graph.services.iter().map(|one| one.operations.len()).sum::<usize>() > MAX_OPERATIONS {
        let message = format!("a graph can have at most {MAX_OPERATIONS} operations");
        review.reject("graph", &message, "merge operations that behave alike");
        return review.found;
    }
    review.distribution("observed_latency", config.observed_latency.as_ref());
    for ((name, service), handlers) in graph.names.iter().zip(&graph.services).zip(&graph.handlers)
    {
        review.table = format!("graph.{name}");
        review.service(service);
        review.warm_cache(service);
        review.kubernetes(service);
        review.operations(name, service);
        for (path, calls) in service.call_lists() {
            review.calls(&format!("graph.{name}.{path}"), calls, &handlers.edges);
        }
    }
    if review.is_valid() {
        review.cycles();
    }
    // Finding the entry service can fail just because a call is invalid. Skip the check in that
    // case, to avoid a second error for the same mistake.
    if review.is_valid() || config.client.to.is_some() {
        review.client(&config.client);
    }
    if review.is_valid() {
        review.found.extend(ignored::settings(config));
    }
    review.found
}

struct Review<'a> {
    graph: &'a Graph,
    round_trip: Span,
    /// The path of the TOML table that is being validated.
    table: String,
    found: Vec<(String, ConfigDiagnostic)>,
}

impl Review<'_> {
    fn is_valid(&self) -> bool {
        self.found.iter().all(|(_, remark)| !remark.is_error)
    }

    fn reject(&mut self, key: &'static str, message: &str, help: &str) {
        self.found.push((self.table.clone(), error(key, message, help)));
    }

    fn warn(&mut self, key: &'static str, message: &str, help: &str) {
        let warning = ConfigDiagnostic { is_error: false, ..error(key, message, help) };
        self.found.push((self.table.clone(), warning));
    }

    fn positive<T: Copy + Default + PartialEq>(&mut self, key: &'static str, value: Option<T>) {
        if value == Some(T::default()) {
            let message = format!("`{key}` must be greater than zero");
            self.reject(key, &message, "remove the setting to use the default");
        }
    }

    fn distribution(&mut self, key: &'static str, value: Option<&ServiceTime>) {
        if let Some(Err(why)) = value.map(|value| Distribution::from(value.clone()).check()) {
            self.reject(key, &why, "use a duration or a valid distribution");
        }
    }

    fn calls(&mut self, path: &str, calls: &[Edge], all: &[Edge]) {
        for (index, edge) in calls.iter().enumerate() {
            self.table = format!("{path}[{index}]");
            self.shared_pool(edge, all);
            match edge.to {
                Some(_) => self.edge(edge),
                None => self.reject("to", "this call has no `to`", "name the service to call"),
            }
        }
    }

    fn operations(&mut self, name: &str, service: &Service) {
        let [time, default] =
            [service, &Service::default()].map(|one| Distribution::from(one.service_time.clone()));
        for (key, is_set, help) in [
            ("service_time", time != default, "set it on each operation"),
            ("error_rate", service.error_rate != Probability::NEVER, "set it on each operation"),
            ("calls", !service.calls.is_empty(), "set it on each operation"),
            ("exclusive", service.exclusive, "give each alternative its own operation"),
            ("store", service.store.is_some(), "a store has only reads and writes"),
            ("cache", service.cache.is_some(), "give hits and misses their own operations"),
        ] {
            if is_set && !service.operations.is_empty() {
                self.reject(key, &format!("`{key}` cannot be combined with `operations`"), help);
            }
        }
        for (index, operation) in service.operations.iter().enumerate() {
            self.table = format!("graph.{name}.operations[{index}]");
            self.distribution("service_time", Some(&operation.service_time));
            if !(operation.weight > 0.0 && operation.weight <= 1e18) {
                self.reject(
                    "weight",
                    "`weight` is out of range",
                    "use a number above 0, up to 1e18",
                );
            }
        }
    }

    fn service(&mut self, service: &Service) {
        self.positive("replicas", Some(service.replicas));
        self.positive("concurrency", Some(service.concurrency));
        self.positive("cores", service.cores);
        self.positive("load_reports", service.load_reports);
        self.positive("cache.capacity", service.cache.map(|cache| cache.capacity));
        self.distribution("service_time", Some(&service.service_time));
        if service.slowdown.is_some_and(|slow| slow.speed != 0.0 && slow.speed < 0.001) {
            self.reject("slowdown.speed", "`speed` is out of range", "use 0, or 0.001 to 1");
        }
        if service.store.is_some() && !service.calls.is_empty() {
            self.reject("calls", "a store cannot make calls", "move them to the store's caller");
        }
        if service.cache.is_some() && service.calls.is_empty() && service.operations.is_empty() {
            self.reject("cache", "this cache has no service to fetch from", "add `calls`");
        }
        let total = |kind| -> f64 {
            let calls = service.calls.iter().filter(|edge| edge.applies_to(kind));
            calls.map(|edge| edge.probability.to_f64()).sum()
        };
        if service.exclusive && total(Kind::Read).max(total(Kind::Write)) > 1.0 + 1e-9 {
            let message = "the probabilities of exclusive calls add up to more than 1";
            self.reject("calls", message, "set a `probability` on each call");
        }
    }

    fn client(&mut self, edge: &Edge) {
        self.table = "client".to_owned();
        self.edge(edge);
        for (key, is_set) in [
            ("probability", edge.probability != Probability::ALWAYS),
            ("only", edge.only.is_some()),
            ("parallel", edge.parallel),
            ("optional", edge.optional),
            ("async", edge.is_async),
            ("repeat", edge.repeat.is_some()),
            ("repeat_concurrency", edge.repeat_concurrency.is_some()),
        ] {
            if is_set {
                let message = format!("`{key}` does not apply to the client's only call");
                self.reject(key, &message, "set it in the `calls` of a service");
            }
        }
    }

    fn edge(&mut self, edge: &Edge) {
        self.routing(edge);
        self.pool(edge);
        self.distribution("network_time", edge.network_time.as_ref());
        self.positive("timeout", Some(edge.timeout));
        self.positive("deadline", edge.deadline);
        self.positive("repeat_concurrency", edge.repeat_concurrency);
        self.positive("max_requests", edge.max_requests);
        self.positive("retry_budget.max_tokens", edge.retry_budget.map(|one| one.max_tokens));
        self.positive("throttling.window", edge.throttling.map(|one| one.window));
        if let Some(breaker) = edge.circuit_breaker {
            let trials = breaker.permitted_number_of_calls_in_half_open_state;
            for (key, value) in [
                ("circuit_breaker.failure_rate_threshold", breaker.failure_rate_threshold),
                ("circuit_breaker.sliding_window_size", breaker.sliding_window_size),
                ("circuit_breaker.minimum_number_of_calls", breaker.minimum_number_of_calls),
                ("circuit_breaker.permitted_number_of_calls_in_half_open_state", trials),
            ] {
                self.positive(key, Some(value));
            }
            self.positive(
                "circuit_breaker.slow_call_rate_threshold",
                breaker.slow_call_rate_threshold,
            );
            self.positive("circuit_breaker.slow_call_duration_threshold", breaker.slow_after());
        }
        if edge.throttling.is_some_and(|throttling| throttling.k < 1.0) {
            self.reject("throttling.k", "`k` must be at least 1", "the usual value is 2");
        }
        if edge.backoff.cap() < edge.backoff.base_interval {
            let message = "`max_interval` is less than `base_interval`";
            self.reject("backoff.max_interval", message, "lower `base_interval` as well");
        }
        if edge.hedge_after >= Some(edge.timeout.min(edge.deadline.unwrap_or(edge.timeout))) {
            let message = "the first attempt times out before it is hedged";
            self.warn("hedge_after", message, "use a delay near the p95 latency");
        }
        if Span::ZERO < edge.timeout && edge.timeout <= self.round_trip {
            let message = format!("attempts time out within the round trip of {}", self.round_trip);
            self.warn("timeout", &message, "set `timeout` above the round-trip time");
        }
    }

    fn routing(&mut self, edge: &Edge) {
        let graph = self.graph;
        let Some(target) = graph.target(edge) else {
            let message = match &edge.to {
                Some(name) => format!("unknown service {name:?}"),
                None => "the graph has no single entry service: set `client.to`".to_owned(),
            };
            let help = format!("the services are {}", graph.names.join(", "));
            return self.reject("to", &message, &help);
        };
        let (name, callee) = (&graph.names[target], &graph.services[target]);
        if let Some(operation) = &edge.operation
            && callee.operations.iter().all(|one| one.name != *operation)
        {
            let mut names: Vec<_> = callee.operations.iter().map(|one| &one.name).collect();
            names.dedup();
            let help = format!("the `operations` of `{name}` are {names:?}");
            self.reject("operation", &format!("unknown operation {operation:?}"), &help);
        }
        self.positive("fan_out", Some(edge.fan_out));
        self.positive("quorum", edge.quorum);
        if edge.fan_out > 1 && callee.store.is_some() {
            let message = format!("each key of the store `{name}` is on one replica");
            self.reject("fan_out", &message, "remove `fan_out`, or call a stateless service");
        } else if edge.fan_out > 1 && callee.is_managed() {
            let message = format!("the number of ready pods of `{name}` varies");
            self.reject("fan_out", &message, "use `repeat` and `repeat_concurrency`");
        } else if edge.fan_out > callee.replicas.max(1) {
            let message = format!("`fan_out` exceeds the replicas of `{name}`");
            self.reject("fan_out", &message, &format!("use at most {}", callee.replicas));
        }
        self.envoy(edge, target);
        if edge.quorum > Some(edge.fan_out) {
            self.reject("quorum", "`quorum` exceeds `fan_out`", "raise `fan_out`");
        }
        if edge.policy == Policy::IdleQueue {
            let message = "`idle_queue` needs idle notifications, which services do not send";
            self.reject("policy", message, "use `shortest_queue` or `power_of_d`");
        }
    }

    fn cycles(&mut self) -> Option<()> {
        let graph = self.graph;
        let find = |kind| Some((kind, cycles::unbounded(graph, kind)?));
        let (kind, cycle) = find(Kind::Read).or_else(|| find(Kind::Write))?;
        let is_feedback = |edge: &Edge| {
            let returns = |to: usize| {
                let mut handlers = graph.handlers[to].shares(edge.operation.as_deref());
                handlers.any(|(at, _)| cycle.contains(&(to, at)))
            };
            edge.applies_to(kind) && graph.target(edge).is_some_and(returns)
        };
        let (last, handler) = *cycle.last()?;
        let (path, calls) = graph.services[last].call_lists().swap_remove(handler);
        let index = calls.iter().position(is_feedback)?;
        self.table = format!("graph.{}.{path}[{index}]", graph.names[last]);
        let mut names: Vec<&str> = cycle.iter().map(|(at, _)| graph.names[*at].as_str()).collect();
        names.dedup();
        let help = "lower `probability` until a request returns less than once on average";
        self.reject("to", &format!("unbounded cycle of calls through {}", names.join(", ")), help);
        Some(())
    }
}

pub(super) fn size(config: &Config, clients: u32) -> Option<ConfigDiagnostic> {
    let graph = &config.graph;
    let entries = |edge: &Edge| {
        let replicas = graph.target(edge).map_or(0, |to| graph.services[to].nodes().into());
        match edge.policy {
            Policy::HashRing | Policy::HaproxyRandom => 16 * replicas,
            Policy::HashMaglev => u64::from(maglev::SMALL_TABLE_SIZE),
            _ => replicas,
        }
    };
    let of = |at: usize| {
        let edges = config.edges(Some(at));
        u64::from(graph.services[at].nodes()) * edges.iter().map(entries).sum::<u64>()
    };
    let of_clients = u64::from(clients) * entries(&config.client);
    let total = of_clients + (0..graph.services.len()).map(of).sum::<u64>();
    let message =
        format!("the balancers need {total} entries; the limit is {MAX_BALANCER_ENTRIES}");
    (total > MAX_BALANCER_ENTRIES)
        .then(|| error("graph", &message, "use fewer replicas or clients"))
}

pub(super) fn node_override(own: &Graph, common: &Graph) -> Option<ConfigDiagnostic> {
    let shared = |service: &Service| {
        let operations: Vec<_> = service.operations.iter().map(|one| one.name.clone()).collect();
        let managed = format!("{:?}", (&service.deployment, &service.autoscaler));
        (service.replicas, service.store, service.load_reports.is_some(), operations, managed)
    };
    let agrees = own.groups() == common.groups()
        && own.services.iter().map(shared).eq(common.services.iter().map(shared));
    let message = "all nodes must agree on the services, their `replicas`, `store`, \
        `load_reports`, `deployment` and `autoscaler`, and the names of their operations";
    (!agrees).then(|| error("graph", message, "set these in [services.graph]"))
}
