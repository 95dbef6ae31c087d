//! Runs load balancing in the simulator, and compares it with measurements of real products and
//! with queueing theory. Also checks that the planted bugs are detected.

use rehearsal_protocols_testing::{
    assert_bug_detected, assert_holds_under_faults, plan, view_values,
};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::{Distribution, KeyDistribution};
use rehearsal_sim::plan::{Fault, Load, Network, Plan, PlannedFault, RunOptions, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::{Record, RowKind, RunSummary, RunVerdict};
use rehearsal_sim::time::{SimTime, Span};
use serde_json::{Value, json};

fn entry() -> &'static Entry {
    &rehearsal_protocols_balancing::entries::LOAD_BALANCING
}

/// A plan with `backends` backends, one balancer and one client, on a lossless 10 us network.
fn lossless_plan(
    backends: u32,
    duration: Span,
    load: Load,
    config: &Value,
    faults: Vec<PlannedFault>,
) -> Plan {
    let mut plan = plan(entry(), &[backends, 1, 1], faults);
    plan.duration = duration;
    plan.config = (entry().configure)(config).unwrap();
    plan.network = Network {
        latency: Distribution::Constant(Span::micros(10)),
        refuse: true,
        ..Network::default()
    };
    plan.expectations.clear();
    let workload = plan.workload.as_mut().expect("the plan has a workload");
    (workload.start, workload.stop, workload.load) = (SimTime::ZERO, None, load);
    workload.keys = KeyDistribution::Uniform { count: 1_000 };
    plan
}

fn open(per_second: u64) -> Load {
    Load::Open { gap: Distribution::Exponential { mean: Span(1_000_000_000 / per_second) } }
}

fn run(plan: &Plan, seed: u64) -> RunSummary {
    let head = (entry().run)(plan, seed, &RunOptions::QUIET).head;
    assert_eq!(head.verdict, RunVerdict::Pass, "{:?}", head.violations);
    head
}

#[track_caller]
fn assert_near(what: &str, measured: f64, expected: f64, within: f64) {
    let off = (measured / expected - 1.0).abs();
    assert!(off <= within, "{what}: {measured}, not {expected} within {within}");
}

/// The expected throughputs were measured on HAProxy 2.6.12 over 8 s, including the ramp-up. There
/// are 60 clients without think time, and three servers with fixed latencies of 100, 100 and 500
/// ms. Round robin sends a third of the requests to the slow server, which ties up most of the
/// clients.
#[test]
fn closed_loop_throughput_matches_haproxy() {
    for (policy, choices, measured) in [
        ("round_robin", 2, 259.0),
        ("haproxy_random", 1, 238.0),
        ("haproxy_random", 2, 375.0),
        ("haproxy_random", 3, 419.0),
        ("least_connections", 2, 419.0),
    ] {
        let config = json!({
            "policy": policy, "choices": choices, "speeds": [1.0, 1.0, 0.2], "demand": "100ms",
            "station": { "servers": 1000 },
        });
        let load = Load::Closed { users: 60, think: Distribution::Constant(Span::ZERO) };
        let plan = lossless_plan(3, Span::secs(8), load, &config, Vec::new());
        let throughput = run(&plan, 1).throughput_per_s;
        assert_near(&format!("{policy} of {choices}"), throughput, measured, 0.05);
    }
}

fn texts(record: &Record, kind: RowKind) -> Vec<(u64, String)> {
    let rows = record.trace.rows().filter(|row| row.kind == kind);
    rows.map(|row| (row.at_ns, row.text().into_owned())).collect()
}

fn crash(at: Span, duration: Option<Span>) -> PlannedFault {
    PlannedFault::once(SimTime::ZERO + at, duration, Fault::Crash(Target::Nodes(vec![NodeId(0)])))
}

#[test]
fn a_traced_balancer_shows_a_queue_for_each_backend() {
    let config = json!({ "demand": "100ms", "station": { "servers": 1, "room": 4 } });
    let load = Load::Closed { users: 3, think: Distribution::Constant(Span::ZERO) };
    let plan = lossless_plan(2, Span::secs(2), load, &config, Vec::new());
    let record = (entry().run)(&plan, 1, &RunOptions::TRACED);
    let queues = view_values(&record, 2, "in flight");
    assert!(queues.contains(&"n1 [2/∞], n2 [1/∞]".to_owned()), "{queues:?}");
    assert!(view_values(&record, 0, "in service").iter().any(|busy| busy == "[1/1]"));
    assert!(view_values(&record, 0, "waiting").iter().any(|waiting| waiting == "[1/3]"));
}

/// With its defaults (`fall 3`, `rise 2`, `inter 2s`), HAProxy 2.6.12 took 4.7 to 5.1 s to mark a
/// crashed server down, and 2.8 to 4 s to mark it up again.
#[test]
fn crash_detection_time_matches_haproxy() {
    for tenths in 0..20 {
        let (dies, back) = (Span::millis(10_050 + 100 * tenths), Span::secs(20));
        let config = json!({ "checks": {} });
        let plan =
            lossless_plan(2, Span::secs(40), open(1), &config, vec![crash(dies, Some(back))]);
        let record = (entry().run)(&plan, 1, &RunOptions::TRACED);
        let notes = texts(&record, RowKind::Note);
        let when = |what: &str| {
            let found =
                notes.iter().rfind(|(_, text)| text.starts_with(what) && text.contains("n1"));
            Span(found.expect("the status changed").0)
        };
        let down = when("Down").0 - dies.0;
        let up = when("Up").0 - dies.0 - back.0;
        assert!((4_000_000_000..=6_000_000_000).contains(&down), "down after {down} ns");
        assert!((2_000_000_000..=4_000_000_000).contains(&up), "up after {up} ns");
    }
}

/// HAProxy 2.6.12 took 10.2 to 11.3 s to mark a hung server down, and 14.1 s with `timeout check
/// 3s`. The reason is that the next check starts one interval after the previous one ends.
#[test]
fn hang_detection_time_matches_haproxy() {
    for (checks, least) in [(json!({}), 10), (json!({ "timeout": "3s" }), 13)] {
        for tenths in 0..20 {
            let hangs = SimTime::ZERO + Span::millis(10_050 + 100 * tenths);
            let target = Target::Nodes(vec![NodeId(0)]);
            let fault = PlannedFault::once(hangs, None, Fault::Pause(target));
            let config = json!({ "checks": checks });
            let plan = lossless_plan(2, Span::secs(30), open(1), &config, vec![fault]);
            let record = (entry().run)(&plan, 1, &RunOptions::TRACED);
            let notes = texts(&record, RowKind::Note);
            let is_down =
                |(_, text): &&(u64, String)| text.starts_with("Down") && text.contains("n1");
            let down = notes.iter().find(is_down).expect("the status changed").0 - hangs.0;
            let range = Span::secs(least).0..=Span::secs(least + 2).0;
            assert!(range.contains(&down), "down after {down} ns");
        }
    }
}

/// Requests in flight to a crashed backend are lost. A refused health check reveals the crash, and
/// must release their connection slots.
#[test]
fn a_refused_check_releases_connection_slots() {
    let config = json!({ "checks": {}, "max_connections": 1 });
    let dies = vec![crash(Span::secs(10), Some(Span::secs(5)))];
    let head = run(&lossless_plan(1, Span::secs(40), open(50), &config, dies), 1);
    let longest = head.metrics["unavailable_ns"];
    assert!(longest < 10_000_000_000, "no answer for {longest} ns");
}

/// Ten single-slot backends without a queue form an M/M/10/10 system. At an offered load of 5, the
/// Erlang B formula gives a loss probability of 0.0184.
#[test]
#[ignore = "full tier"]
fn nginx_skips_full_backends_and_matches_erlang_b() {
    for policy in POLICIES {
        let config = json!({ "profile": "nginx-1.22", "policy": policy, "max_connections": 1 });
        let head = run(&lossless_plan(10, Span::secs(100), open(500), &config, Vec::new()), 1);
        #[allow(clippy::cast_precision_loss)]
        let lost = head.operations.failed as f64 / head.operations.called as f64;
        assert_near(policy, lost, 0.0184, 0.15);
    }
}

const POLICIES: [&str; 11] = [
    "round_robin",
    "least_connections",
    "haproxy_static_rr",
    "haproxy_leastconn",
    "random",
    "weighted_random",
    "haproxy_random",
    "power_of_d",
    "ewma",
    "first",
    "hash_ring",
];

#[test]
fn nginx_tries_each_backend_once() {
    for policy in POLICIES {
        let config = json!({
            "profile": "nginx-1.22", "policy": policy, "max_connections": 1000, "max_fails": 0,
        });
        let all = Fault::Crash(Target::Nodes(vec![NodeId(0), NodeId(1), NodeId(2)]));
        let dead = PlannedFault::once(SimTime::ZERO, None, all);
        let head = run(&lossless_plan(3, Span::secs(5), open(100), &config, vec![dead]), 1);
        let (called, failed) = (head.operations.called, head.operations.failed);
        assert!(called - failed <= 1, "{policy}: {failed} of {called} have failed");
        let retries = head.metrics["retries"].unsigned_abs();
        assert!(retries.abs_diff(2 * called) <= 2, "{policy}: {retries} retries of {called}");
    }
}

/// After fewer than `max_fails` failures, nginx temporarily reduces a server's weight. The fairness
/// invariant must tolerate that.
#[test]
fn a_recovering_server_may_get_less_than_its_share() {
    let config = json!({
        "profile": "nginx-1.22", "weights": [10, 10], "retries": 0, "max_fails": 2, "demand": "1ms",
    });
    let load = Load::Open { gap: Distribution::Constant(Span::millis(10)) };
    let dies = vec![crash(Span::secs(5), Some(Span::millis(20)))];
    run(&lossless_plan(2, Span::secs(20), load, &config, dies), 1);
}

/// If a server refuses connections, HAProxy 2.6.12 returns 503 after 3.01 s: for every request with
/// one server, and for every second request with two. With redispatch, or with nginx, no request
/// fails.
#[test]
fn refused_requests_match_haproxy_and_nginx() {
    let outcomes = |backends: u32, config: Value| {
        let dead = vec![crash(Span::ZERO, None)];
        let load = Load::Open { gap: Distribution::Constant(Span::millis(100)) };
        let mut plan = lossless_plan(backends, Span::secs(10), load, &config, dead);
        let workload = plan.workload.as_mut().unwrap();
        workload.start = SimTime::ZERO + Span::secs(1);
        workload.stop = Some(SimTime::ZERO + Span::secs(3));
        let record = (entry().run)(&plan, 1, &RunOptions::TRACED);
        let calls = texts(&record, RowKind::Call);
        let mut failed = Vec::new();
        for (at, text) in texts(&record, RowKind::Reply) {
            let name = |text: &str| text.split([':', ' ']).nth(1).map(str::to_owned);
            let called = calls.iter().find(|(_, call)| name(call) == name(&text)).unwrap().0;
            if text.contains("failed") {
                failed.push(at - called);
            } else {
                assert!(at - called < 1_000_000_000, "{text} after {} ns", at - called);
            }
        }
        assert!(failed.iter().all(|took| took.abs_diff(3_000_000_000) < 20_000_000), "{failed:?}");
        (calls.len(), failed.len())
    };
    let config = |more: Value| {
        let mut config = json!({ "demand": "1ms" });
        config.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        config
    };
    let (all, failed) = outcomes(1, config(json!({})));
    assert_eq!(all, failed);
    let (all, failed) = outcomes(2, config(json!({})));
    assert_eq!(failed, all.div_ceil(2)); // The first pick is the crashed backend.
    assert_eq!(outcomes(2, config(json!({ "redispatch": true }))).1, 0);
    assert_eq!(outcomes(2, config(json!({ "profile": "nginx-1.22" }))).1, 0);
}

/// Checks the mean sojourn time, in mean service times, of ten servers at utilisation 0.9. Random
/// selection gives M/M/1 queues and round robin E10/M/1 queues. The other values are from
/// independent simulations.
#[test]
#[ignore = "full tier"]
fn mean_latencies_match_queueing_theory() {
    for (policy, choices, expected, within) in [
        ("random", 1, 10.0, 0.15),
        ("round_robin", 1, 5.66, 0.1),
        ("power_of_d", 2, 2.99, 0.05),
        ("power_of_d", 3, 2.48, 0.05),
        ("idle_queue", 1, 2.41, 0.08),
        ("shortest_queue", 1, 1.91, 0.05),
    ] {
        let config = json!({ "policy": policy, "choices": choices });
        let plan = lossless_plan(10, Span::secs(300), open(900), &config, Vec::new());
        let mean = run(&plan, 1).latency_ns.mean;
        #[allow(clippy::cast_precision_loss)]
        let services = mean as f64 / 1e7;
        assert_near(&format!("{policy} of {choices}"), services, expected, within);
    }
}

#[test]
#[ignore = "full tier"]
fn invariants_hold_under_faults() {
    for policy in ["round_robin", "least_connections", "shortest_queue", "power_of_d", "peak_ewma"]
    {
        for profile in ["haproxy-2.6", "nginx-1.22"] {
            let config = json!({
                "policy": policy, "profile": profile, "timeout": "200ms", "max_connections": 3,
                "client": { "timeout": "300ms", "retries": 2 },
                "checks": { "interval": "100ms", "fall": 2, "rise": 1 }, "fail_timeout": "100ms",
            });
            assert_holds_under_faults(entry(), &[4, 2, 3], &config);
        }
    }
}

#[test]
fn planted_bugs_are_detected_under_faults() {
    for (bug, config) in [
        ("place-not-given-back", json!({ "timeout": "50ms" })),
        ("load-only-grows", json!({ "policy": "shortest_queue", "timeout": "50ms" })),
        ("down-stays-in-list", json!({ "checks": { "interval": "30ms", "fall": 1 } })),
        ("drain-ignored", json!({ "deploy": { "begin": "1500ms", "drain": "400ms" } })),
        ("schedule-begins-anew", json!({ "checks": { "interval": "100ms" } })),
        ("place-given-back-twice", json!({ "timeout": "20ms" })),
        (
            "queue-ignores-room",
            json!({ "max_connections": 1, "weights": [1, 0, 0, 0], "demand": "50ms" }),
        ),
        ("same-drawn-twice", json!({ "policy": "power_of_d" })),
    ] {
        assert_bug_detected(entry(), &[4, 2, 3], &config, bug);
    }
}
