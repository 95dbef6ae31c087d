//! Warns about settings that have no effect.

use rehearsal_sim::protocol::ConfigDiagnostic;

use super::{Config, Deployment, Edge, Graph, Service};

/// A check for one setting: whether it has no effect, its name, the reason and a hint.
type Rule = (bool, &'static str, &'static str, &'static str);

/// The warnings, each with the path of its table.
pub(super) fn settings(config: &Config) -> Vec<(String, ConfigDiagnostic)> {
    let graph = &config.graph;
    let mut found = Vec::new();
    let mut check = |table: &str, rules: &[Rule]| {
        for &(_, key, reason, help) in rules.iter().filter(|(is_ignored, ..)| *is_ignored) {
            let (message, help) = (format!("`{key}` has no effect {reason}"), help.to_owned());
            found
                .push((table.to_owned(), ConfigDiagnostic { is_error: false, key, message, help }));
        }
    };
    check("client", &edge_rules(graph, &config.client));
    for (name, service) in graph.names.iter().zip(&graph.services) {
        check(&format!("graph.{name}"), &service_rules(service));
        let lists = service.call_lists();
        let indexed = lists.iter().flat_map(|list| (0..list.1.len()).map(move |at| (list, at)));
        for ((path, calls), index) in indexed {
            let (table, edge) = (format!("graph.{name}.{path}[{index}]"), &calls[index]);
            check(&table, &edge_rules(graph, edge));
            // `parallel` has no effect on the first call, but do not warn if the second call has it
            // too: the two then run in parallel as intended.
            let is_alone = index == 0 && !calls.get(1).is_some_and(|next| next.parallel);
            let is_ignored = edge.parallel && (is_alone || service.exclusive);
            let help = "set it on the later of two calls that start together";
            check(&table, &[(is_ignored, "parallel", "on a first or exclusive call", help)]);
        }
    }
    found.extend((0..graph.services.len()).filter_map(|at| unread_load_reports(config, at)));
    found
}

fn service_rules(service: &Service) -> [Rule; 4] {
    let deployment = service.deployment.as_ref();
    let never_deletes =
        deployment.filter(|one| one.rollouts.is_empty() && service.autoscaler.is_none());
    let grace = Deployment::default().termination_grace_period_seconds;
    let reason = "without `rollouts` or an `autoscaler`";
    let help = "a `stop` fault has its own `grace`";
    [
        (
            never_deletes.is_some_and(|one| one.pre_stop_sleep_seconds > 0),
            "deployment.pre_stop_sleep_seconds",
            reason,
            help,
        ),
        (
            never_deletes.is_some_and(|one| one.termination_grace_period_seconds != grace),
            "deployment.termination_grace_period_seconds",
            reason,
            help,
        ),
        (
            service.cores > Some(service.concurrency),
            "cores",
            "above `concurrency`",
            "raise `concurrency`: each worker uses at most one core",
        ),
        (
            service.blocking && service.call_lists().iter().all(|(_, calls)| calls.is_empty()),
            "blocking",
            "without `calls`",
            "remove it, or add a call",
        ),
    ]
}

/// Warns about load reports that no policy reads. They still add messages, so the warning differs
/// from those about settings without any effect.
fn unread_load_reports(config: &Config, at: usize) -> Option<(String, ConfigDiagnostic)> {
    let graph = &config.graph;
    let mut edges = config.all_edges();
    let reads_load = |edge: &Edge| edge.balances_by_load() && graph.target(edge) == Some(at);
    (graph.services[at].load_reports.is_some() && !edges.any(reads_load)).then(|| {
        let remark = ConfigDiagnostic {
            is_error: false,
            key: "load_reports",
            message: "`load_reports` only adds traffic: no caller's policy reads them".to_owned(),
            help: "call it with a `policy` such as `shortest_queue`".to_owned(),
        };
        (format!("graph.{}", graph.names[at]), remark)
    })
}

fn edge_rules(graph: &Graph, edge: &Edge) -> [Rule; 8] {
    let default = Edge::default();
    let has_one_attempt = edge.retries == 0 && edge.hedge_after.is_none();
    let is_repeated = edge.repeat.as_ref().is_some_and(|repeat| repeat.max() > 1);
    let slow_after = edge.circuit_breaker.and_then(|breaker| breaker.slow_after());
    [
        (
            edge.least_request.is_some() && graph.calls_store(edge),
            "least_request",
            "on a call to a store",
            "remove it: the key determines the replica",
        ),
        (
            edge.connect_timeout.is_none()
                && edge.least_request.is_some_and(|one| one.count_pending_requests),
            "least_request.count_pending_requests",
            "without `connect_timeout`",
            "set `connect_timeout`: only a request that waits for a connection is pending",
        ),
        (
            edge.pool.is_none() && slow_after > Some(edge.timeout),
            "circuit_breaker.slow_call_duration_threshold",
            "because attempts time out before they count as slow",
            "set it below `timeout`; their defaults are 60s and 1s",
        ),
        (
            edge.repeat_concurrency.is_some() && !is_repeated,
            "repeat_concurrency",
            "on a call that is made once",
            "set `repeat`",
        ),
        (
            edge.is_async && edge.optional && !is_repeated,
            "optional",
            "on an asynchronous call",
            "remove it: the request ignores the call's result",
        ),
        (
            edge.policy != default.policy && graph.calls_store(edge),
            "policy",
            "on a call to a store",
            "remove it: the key determines the replica",
        ),
        (
            has_one_attempt && edge.retry_budget.is_some(),
            "retry_budget",
            "without retries or hedging",
            "set `retries` or `hedge_after`",
        ),
        (
            has_one_attempt && edge.pool.is_none() && edge.deadline > Some(edge.timeout),
            "deadline",
            "because the only attempt times out first",
            "raise `timeout`, which is 1s by default, or set `retries`",
        ),
    ]
}
