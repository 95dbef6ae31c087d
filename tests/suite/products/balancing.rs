//! Timing and outcomes of failed, queued and hedged requests.

use rehearsal::sim::record::{RowKind, RunSummary, RunVerdict};

use super::traced;
use crate::suite::support::{bundled, run};

const LEASTCONN: &str = include_str!("../../cases/products/redispatch-leastconn.toml");
const FIRST: &str = include_str!("../../cases/products/redispatch-first.toml");
const MODULO: &str = include_str!("../../cases/products/redispatch-modulo.toml");
const SILENT: &str = include_str!("../../cases/products/silent-host.toml");
const SLOW_START: &str = include_str!("../../cases/products/slowstart.toml");

/// The longest latency in tenths of a second.
fn slowest(head: &RunSummary) -> u64 {
    head.latency_ns.max / 100_000_000
}

/// Thirty requests to three backends, with redispatch and these faults.
fn with_faults(faults: &str, set: &[&str]) -> RunSummary {
    let (healthy, _) = SILENT.split_once("[[fault]]").unwrap();
    traced(&format!("fault = [{faults}]\n{healthy}"), set).head
}

#[test]
fn only_hashed_requests_wait_for_a_refusing_backend() {
    for text in [LEASTCONN, FIRST] {
        assert_eq!(traced(text, &[]).head.verdict, RunVerdict::Pass);
    }
    assert_eq!(traced(MODULO, &[]).head.verdict, RunVerdict::Fail);
    for (policy, tenths) in [("haproxy_random", 0), ("power_of_d", 0), ("hash_ring", 20)] {
        let head = traced(MODULO, &[&format!("load-balancing.policy={policy}")]).head;
        assert_eq!((head.operations.ok, slowest(&head)), (30, tenths), "{policy}");
    }
}

#[test]
fn reordered_refusals_break_no_connections() {
    let set = ["network.latency=1ms..200ms", "workload.stop=4s"];
    let head = traced(FIRST, &set).head;
    assert!(head.metrics["refusals"] > 70, "{:?}", head.metrics);
    // Only requests sent within a round trip of the first refused one can count as broken.
    assert!(head.metrics["broken"] <= 8, "{:?}", head.metrics);
}

#[test]
fn an_unreachable_backend_costs_one_connect_timeout() {
    assert_eq!(traced(SILENT, &[]).head.verdict, RunVerdict::Pass);
    for fault in ["power_off = 'n1'", "crash = 'n1'", "partition = [['n1'], ['balancer1']]"] {
        for network in ["network.latency=1ms", "network.bandwidth=1Gbit/s"] {
            let set = ["network.refuse=false", network];
            let head = with_faults(&format!("{{ at = '1ms', {fault} }}"), &set);
            assert_eq!((head.operations.ok, slowest(&head)), (30, 50), "{fault}");
            assert_eq!(head.metrics["connect_timeouts"], 10, "{fault}");
        }
    }
}

#[test]
fn a_retransmission_reaches_a_host_that_returns() {
    for (outage, tenths) in [("500ms", 10), ("2s", 30)] {
        let fault = format!("{{ at = '1ms', power_off = 'n1', restart_after = '{outage}' }}");
        let head = with_faults(&fault, &[]);
        assert_eq!((head.operations.ok, slowest(&head), head.metrics["retries"]), (30, tenths, 0));
    }
}

#[test]
fn requests_fail_with_their_shared_connection() {
    let set = ["network.connections=true", "load-balancing.demand=1s"];
    let silent = with_faults("{ at = '1ms', power_off = 'n1' }", &set);
    assert_eq!((silent.operations.ok, silent.metrics["connect_timeouts"]), (30, 10));
    let crashed = with_faults("{ at = '2s', crash = 'n1' }", &set);
    assert_eq!((crashed.metrics["broken"], crashed.metrics["timeouts"]), (9, 0));
}

#[test]
fn a_slow_backend_is_not_subject_to_the_connect_timeout() {
    let head = with_faults("{ at = '1ms', pause = 'n1', for = '20s' }", &[]);
    assert_eq!((head.operations.ok, head.metrics["retries"]), (30, 0));
}

#[test]
fn backends_within_their_fail_timeout_do_not_violate_progress() {
    // With this seed, nginx marks every backend down shortly before the faults stop.
    let head = run(&bundled("load-balancing/swarm", &[])[0], 2085).head;
    assert!(head.operations.failed > 3000);
    assert!(head.violations.is_empty(), "{:?}", head.violations);
}

#[test]
#[ignore = "full tier"]
fn slow_start_limits_a_returning_backend() {
    // Real HAProxy sent 27 and 34 of 1000 requests to n1, the backend in slow start. The accepted
    // range is three standard deviations around 30.
    for policy in ["haproxy_random", "hash_ring", "hash_rendezvous", "hash_maglev"] {
        let record = traced(SLOW_START, &[&format!("load-balancing.policy={policy}")]);
        let notes = record.trace.rows().filter(|row| row.kind == RowKind::Note);
        let count = notes.filter(|row| row.text().starts_with("Dispatched { backend: n1")).count();
        println!("{policy}: {count}");
        assert!((14..=46).contains(&count), "{policy}: {count}");
    }
}

#[test]
fn redispatch_empties_the_queue_of_a_backend_that_is_marked_down() {
    let failed = |redispatch| {
        let set = [
            "load-balancing.policy=hash_modulo",
            "load-balancing.max_connections=1",
            "load-balancing.checks.interval=2s",
            redispatch,
        ];
        with_faults("{ at = '0s', pause = 'n1', for = '20s' }", &set).operations.failed
    };
    assert_eq!(failed("load-balancing.redispatch=true"), 0);
    assert!(failed("load-balancing.redispatch=false") > 0);
}

#[test]
fn a_rejected_retry_or_hedge_leaves_a_timed_out_request_unknown() {
    let rejected_after_timeout = [
        "cluster.backends=1",
        "workload.stop=60ms",
        "load-balancing.demand=10s",
        "load-balancing.timeout=1s",
        "load-balancing.max_connections=1",
        "load-balancing.station.room=1",
    ];
    for client in ["load-balancing.client.retries=1", "load-balancing.client.hedge_after=500ms"] {
        let head = with_faults("", &[&rejected_after_timeout[..], &[client]].concat());
        assert_eq!((head.operations.unknown, head.metrics["overflows"]), (1, 1), "{client}");
    }
}

#[test]
#[ignore = "full tier"]
fn hedging_shortens_the_tail_only_with_independent_demands() {
    let text = "protocol = 'load-balancing'\nduration = '5s'\n\
        workload = { rate = '1000/s', stop = '3s' }\n\
        [load-balancing]\nstation.servers = 100\nclient.hedge_after = '20ms'\n\
        demand.mixture = [{ share = 0.95, law = '1ms' }, { share = 0.05, law = '1s' }]";
    let same = traced(text, &["load-balancing.hedge_demand=same"]).head;
    let independent = traced(text, &["load-balancing.hedge_demand=independent"]).head;
    assert_eq!(same.digest, traced(text, &[]).head.digest);
    assert!(same.latency_ns.p99 >= 1_000_000_000);
    // The 25 ms are the sum of the hedge delay, four network hops and the service time.
    assert_eq!(independent.latency_ns.p99 / 1_000_000, 25);
}

#[test]
fn a_bound_on_active_checks_does_not_hold_while_passive_ones_eject() {
    let set = ["load-balancing.profile=nginx-1.22", "expect=[{metric.marked_down.max=0}]"];
    let head = with_faults("{ at = '1ms', kill = 'n1' }", &set);
    assert_eq!(head.expectations[0].holds, None);
    let figures = Vec::from_iter(head.key_figures().into_iter().map(|figure| figure.metric));
    assert_eq!(figures.last().unwrap(), "put_aside");
    assert!(!figures.contains(&"downs".to_owned()), "{figures:?}");
}

#[test]
fn only_http_checks_mark_overloaded_backends_down() {
    let text = include_str!("../../cases/products/overloaded-checks.toml");
    assert_eq!(traced(text, &[]).head.metrics["downs"], 0);
    let http = "load-balancing.http_checks=true";
    // The recording `haproxy-overloaded-checks` also has 6, once the queues have drained.
    assert_eq!(traced(text, &[http, "workload.stop=40s", "duration=60s"]).head.metrics["downs"], 6);
    assert_eq!(traced(text, &[http, "workload.rate=5/s"]).head.metrics["downs"], 0);
}

#[test]
fn a_non_idempotent_request_is_executed_once_unless_the_balancer_repeats_it() {
    let text = "protocol = 'load-balancing'\nduration = '20s'\ncluster.backends = 2\n\
        workload = { rate = '1/s', arrivals = 'constant', stop = '1.5s' }\n\
        [load-balancing]\nprofile = 'nginx-1.22'\ndemand = '2s'\ntimeout = '1s'\nmax_fails = 0\n\
        non_idempotent = 1\nclient = { retries = 1, hedge_after = '100ms' }";
    let counts = |set: &[&str]| {
        let metrics = traced(text, set).head.metrics;
        (metrics["served"], metrics["unsafe_retries"])
    };
    assert_eq!(counts(&[]), (1, 0));
    assert_eq!(counts(&["load-balancing.retry_non_idempotent=true"]), (2, 1));
    let repeated = traced(text, &["load-balancing.retry_non_idempotent=true"]).head;
    assert_eq!(repeated.metrics["retries"], 1, "there is no third backend to try");
    // Two attempts, each with two copies, each on two backends.
    assert_eq!(counts(&["load-balancing.non_idempotent=0"]), (8, 0));
}

#[test]
fn nginx_retries_a_post_that_never_connected() {
    let set = ["profile=nginx-1.22", "timeout=1s", "non_idempotent=1"]
        .map(|one| format!("load-balancing.{one}"));
    let head = with_faults("{ at = '1ms', power_off = 'n1' }", &set.each_ref().map(String::as_str));
    assert_eq!((head.operations.ok, head.metrics["unsafe_retries"]), (30, 0));
    assert!(head.metrics["retries"] > 0);
    // With this seed, a retry follows a connect timeout that counts as a 504.
    let set = ["load-balancing.service_time=1ms..100ms".to_owned()];
    let head = run(&bundled("load-balancing/swarm-http", &set)[0], 381).head;
    assert_eq!(head.metrics["unsafe_retries"], 0);
}

#[test]
fn the_products_names_are_accepted_or_explained() {
    let digest = |policy| {
        with_faults(
            "",
            &["load-balancing.weights=[5,2]", &format!("load-balancing.policy={policy}")],
        )
        .digest
    };
    for (theirs, ours) in [
        ("roundrobin", "haproxy_roundrobin"),
        ("static-rr", "haproxy_static_rr"),
        ("leastconn", "haproxy_leastconn"),
        ("least_conn", "nginx_least_conn"),
        ("ip_hash", "hash_modulo"),
    ] {
        assert_eq!(digest(theirs), digest(ours), "{theirs}");
    }
    let error = super::load(SILENT, &["load-balancing.profile=envoy"]).err().unwrap();
    assert!(error.contains("protocol = \"services\""), "{error}");
}
