//! Simulates clock synchronisation, with and without its planted bug.

use rehearsal_protocols_testing::plan;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Clock, Fault, LinkRule, Plan, PlannedFault, RunOptions, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::Probability;
use rehearsal_sim::record::{Record, RunVerdict};
use rehearsal_sim::skew::{Drift, Offset, Skew};
use rehearsal_sim::time::{SimTime, Span};
use serde_json::json;

fn clock_sync() -> &'static Entry {
    &rehearsal_protocols_basics::entries::CLOCK_SYNC
}

/// Returns a plan with one server and one client, in which a request has a latency of `request_ms`
/// and a response one of `response_ms`.
fn with_delays(method: &str, request_ms: u64, response_ms: u64) -> Plan {
    let mut plan = plan(clock_sync(), &[1, 1], Vec::new());
    plan.config = (clock_sync().configure)(&json!({ "method": method })).unwrap();
    plan.network.loss = Probability::NEVER;
    plan.network.duplicate = Probability::NEVER;
    plan.network.latency = Distribution::Constant(Span::millis(request_ms));
    plan.network.links = vec![LinkRule {
        from: vec![NodeId(0)],
        to: vec![NodeId(1)],
        messages: Vec::new(),
        latency: Some(Distribution::Constant(Span::millis(response_ms))),
        loss: None,
        duplicate: None,
        order: None,
        corrupt: None,
        burst: None,
        bandwidth: None,
        queue: None,
        sharing: None,
    }];
    plan
}

fn run(plan: &Plan) -> Record {
    (clock_sync().run)(plan, 1, &RunOptions::QUIET)
}

/// Returns the client's estimated offset. If the clocks agree, that is the estimate's error.
fn error(plan: &Plan) -> i64 {
    let record = run(plan);
    assert_eq!(record.head.verdict, RunVerdict::Pass, "{:?}", record.head.violations);
    let metric = |name: &str| record.head.metrics[name];
    assert_eq!(metric("estimate_ns_max"), -metric("estimate_back_ns_max"), "the offset varies");
    metric("estimate_ns_max")
}

/// NTP's error is half the difference between the two one-way delays. Cristian's is bounded by half
/// the round-trip time minus the minimum delay: 24 / 2 - 8 = 4 ms (Cristian 1989).
#[test]
fn error_is_half_the_delay_asymmetry() {
    assert_eq!(error(&with_delays("ntp", 10, 90)), -40_000_000);
    assert_eq!(error(&with_delays("ntp", 90, 10)), 40_000_000);
    assert_eq!(error(&with_delays("ntp", 30, 30)), 0);
    assert_eq!(error(&with_delays("cristian", 8, 16)), -4_000_000);
    assert_eq!(error(&with_delays("cristian", 16, 8)), 4_000_000);
}

#[test]
fn a_clock_offset_is_estimated_exactly() {
    let mut plan = with_delays("ntp", 5, 5);
    plan.nodes[1].clock =
        Some(Clock { offset: Skew::fixed(Offset(-3_000_000_000)), drift: Skew::default() });
    assert_eq!(error(&plan), 3_000_000_000);
}

#[test]
#[ignore = "full tier"]
fn error_bound_holds_while_clocks_drift_jump_and_freeze() {
    let all = || Target::Nodes(vec![NodeId(0), NodeId(1), NodeId(2)]);
    let at = |s: u64, lasts: u64, fault| {
        PlannedFault::once(SimTime(s * 1_000_000_000), Some(Span::secs(lasts)), fault)
    };
    let faults = vec![
        at(3, 4, Fault::ClockDrift { nodes: all(), by: Drift(-90_000) }),
        at(6, 3, Fault::ClockFreeze(Target::Nodes(vec![NodeId(1)]))),
        at(8, 1, Fault::ClockJump { nodes: all(), by: Offset(-20_000_000) }),
        at(10, 2, Fault::ClockOffset { nodes: all(), by: Offset(900_000_000) }),
        at(12, 2, Fault::Pause(Target::Nodes(vec![NodeId(2)]))),
        at(15, 2, Fault::Crash(all())),
    ];
    for method in ["ntp", "cristian"] {
        let mut plan = plan(clock_sync(), &[1, 2], faults.clone());
        plan.config =
            (clock_sync().configure)(&json!({ "method": method, "interval": "5ms" })).unwrap();
        plan.network.latency = Distribution::Exponential { mean: Span::millis(20) };
        plan.clock.drift = Skew { lo: Drift(-10_000), hi: Drift(10_000) };
        for seed in 0..20 {
            let head = (clock_sync().run)(&plan, seed, &RunOptions::QUIET).head;
            assert!(head.violations.is_empty(), "{method}, {seed}: {:?}", head.violations);
            assert!(head.metrics["answers"] > 1000, "{:?}", head.metrics);
        }
    }
}

#[test]
fn whole_round_trip_bug_is_detected() {
    let mut plan = plan(clock_sync(), &[1, 1], Vec::new());
    plan.config = (clock_sync().configure)(&json!({ "method": "cristian" })).unwrap();
    assert_eq!(run(&plan).head.violations, []);
    plan.bugs = vec![0];
    assert_eq!(run(&plan).head.violations[0].property, "error_within_half_the_round_trip");
}
