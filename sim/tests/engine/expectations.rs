//! Tests how the engine evaluates a scenario's expectations and decides the verdict.

use rehearsal_sim::plan::{Expect, Expectation, Fault, Plan, RunOptions};
use rehearsal_sim::record::{Measured, Record, RunVerdict, ViolationKind};
use rehearsal_sim::time::Span;

use crate::plans::*;
use crate::scripted_protocol::Timer::Zulu;
use crate::scripted_protocol::{Config, Do, On, SCRIPTED};

/// A plan with one client that is called every 100 ms and replies after 5 ms. It is down from 350
/// to 650 ms.
fn client_with_outage() -> Plan {
    let rules: &[(u32, On, &[Do])] =
        &[(0, On::Call, &[Do::Arm(Zulu(0), 5)]), (0, On::Timer(Zulu(0)), &[Do::Reply])];
    let mut plan = scripted_with_clients(0, 1, rules);
    plan.workload = Some(every(100));
    plan.faults = vec![fault(350, 300, Fault::Crash(nodes(&[0])))];
    plan
}

fn evaluate(plan: &Plan, expectation: Expectation) -> (Measured, Record) {
    let mut plan = plan.clone();
    plan.expectations = vec![expectation];
    let record = run(&plan);
    let measured = record.head.expectations[0].clone();
    let expected = match measured.holds {
        Some(true) => RunVerdict::Pass,
        Some(false) => RunVerdict::Fail,
        None => RunVerdict::Inconclusive,
    };
    assert_eq!(record.head.verdict, expected, "{measured:?}");
    assert_eq!(record.head.violations.is_empty(), measured.holds != Some(false));
    (measured, record)
}

/// Asserts that the expectation `holds` passes, that `fails` fails, and that both report the value
/// `measured`.
#[track_caller]
fn assert_threshold(plan: &Plan, holds: Expect, fails: Expect, measured: &str) {
    for (expect, outcome) in [(holds, true), (fails, false)] {
        let (found, record) = evaluate(plan, expecting(expect));
        assert_eq!((found.measured.as_str(), found.holds), (measured, Some(outcome)));
        if !outcome {
            let violation = &record.head.violations[0];
            assert_eq!(violation.property, "a_name");
            assert_eq!(violation.kind, ViolationKind::Expectation);
            let message = format!("expected a_name = 1, measured {measured}");
            assert_eq!(violation.message, message);
        }
    }
}

#[test]
fn latency_bounds_are_inclusive() {
    let bound = |one_in, ns| Expect::LatencyAtMost { one_in, bound: Span(ns) };
    assert_threshold(&client_with_outage(), bound(2, 5 * MS), bound(2, 5 * MS - 1), "5ms");
    let idle = scripted(1, &[]);
    let (found, _) = evaluate(&idle, expecting(bound(2, u64::MAX)));
    assert_eq!((found.measured.as_str(), found.holds), ("no operations to examine", None));
}

#[test]
fn throughput_counts_only_successes() {
    // Three of the nine calls fail.
    let at_least = |operations| Expect::ThroughputAtLeast { operations, per: Span::secs(1) };
    assert_threshold(&client_with_outage(), at_least(6), at_least(7), "6.0/s");
}

#[test]
fn error_rate_is_the_fraction_of_unsuccessful_calls() {
    let at_most = |p| Expect::ErrorRateAtMost(probability(p));
    assert_threshold(&client_with_outage(), at_most(0.34), at_most(0.33), "0.33333 (3 of 9)");
}

#[test]
fn error_rate_excludes_recent_pending_calls() {
    // The client is called every 100 ms for two seconds, and never replies. Calls from the first
    // second count as errors, and calls from the last second are not counted.
    let mut plan = scripted_with_clients(0, 1, &[]);
    plan.duration = Span::secs(2);
    plan.workload = Some(every(100));
    let (found, _) = evaluate(&plan, expecting(Expect::ErrorRateAtMost(probability(0.5))));
    assert_eq!(
        (found.measured.as_str(), found.holds),
        ("1.00000 (10 of 10, counting 10 still pending)", Some(false))
    );
    plan.duration = Span::millis(900);
    let (found, _) = evaluate(&plan, expecting(Expect::ErrorRateAtMost(probability(0.0))));
    assert_eq!((found.measured.as_str(), found.holds), ("no operations to examine", None));
}

#[test]
fn unavailability_spans_consecutive_failures() {
    let at_most = |ns| Expect::UnavailableAtMost(Span(ns));
    // The calls at 400, 500 and 600 ms fail immediately.
    assert_threshold(&client_with_outage(), at_most(200 * MS), at_most(200 * MS - 1), "200ms");
}

#[test]
fn recovery_is_measured_from_the_last_fault() {
    let within = |ns| Expect::RecoveredWithin(Span(ns));
    assert_threshold(&client_with_outage(), within(55 * MS), within(5 * MS - 1), "55ms");
    let mut plan = client_with_outage();
    // The first call comes after 50 ms, so the service may have recovered earlier.
    assert_eq!(evaluate(&plan, expecting(within(55 * MS - 1))).0.holds, None);
    plan.faults[0].lasts = None;
    assert_eq!(evaluate(&plan, expecting(within(u64::MAX))).0.holds, None);
    let (found, _) = evaluate(&plan, expecting(within(55 * MS)));
    let message = "nothing succeeded after the last fault";
    assert_eq!((found.measured.as_str(), found.holds), (message, Some(false)));
}

#[test]
fn leaders_are_counted_per_term_and_instant() {
    let mut plan = scripted(
        3,
        &[
            (0, On::Boot, &[Do::Lead(1)]),
            (1, On::Boot, &[Do::Lead(2), Do::Arm(Zulu(0), 50), Do::Arm(Zulu(1), 60)]),
            (1, On::Timer(Zulu(0)), &[Do::Lead(1)]),
            (1, On::Timer(Zulu(1)), &[Do::Follow(1)]),
        ],
    );
    let at_most = Expect::LeadersAtMost;
    assert_threshold(&plan, at_most(2), at_most(1), "2 concurrent leaders in a term");
    let in_window = |plan: &Plan, from, to| {
        let expectation = Expectation { during: Some((ms(from), ms(to))), ..expecting(at_most(1)) };
        evaluate(plan, expectation).0.measured.remove(0)
    };
    assert_eq!(in_window(&plan, 0, 50), '1');
    assert_eq!(in_window(&plan, 0, 51), '2');
    assert_eq!(in_window(&plan, 52, 55), '2', "nothing changes in the window");
    assert_eq!(in_window(&plan, 61, 100), '1');
    // A crashed node does not count as a leader.
    plan.faults = vec![fault(40, 0, Fault::Crash(nodes(&[0])))];
    assert_eq!(run(&plan).head.metrics["leaders_max"], 1);
}

#[test]
fn metric_bounds_apply_to_counters_and_gauges() {
    let plan = scripted(
        2,
        &[
            (0, On::Boot, &[Do::Count(2), Do::Gauge(-5), Do::Gauge(-7)]),
            (1, On::Boot, &[Do::Count(3), Do::Gauge(-6)]),
        ],
    );
    let metric = |name: &str, min, max| Expect::Metric { name: name.to_owned(), min, max };
    assert_threshold(
        &plan,
        metric("things", Some(5), Some(5)),
        metric("things", Some(6), None),
        "5",
    );
    assert_threshold(
        &plan,
        metric("depth_max", Some(-5), None),
        metric("depth_max", None, Some(-6)),
        "-5",
    );
    assert_threshold(
        &plan,
        metric("crashes", None, Some(0)),
        metric("crashes", Some(1), None),
        "0",
    );
    let metrics = run(&plan).head.metrics;
    assert!(!metrics.contains_key("depth") && !metrics.contains_key("bug_evaluations"));
}

#[test]
fn invariants_can_be_expected_to_hold_or_fail() {
    let good = scripted(2, &[(1, On::Boot, &[Do::Mark(1)])]);
    let bad = scripted(2, &[(1, On::Boot, &[Do::Mark(666)])]);
    let holds = || expecting(Expect::Holds("nothing_evil".to_owned()));
    let violates = || expecting(Expect::Violates("nothing_evil".to_owned()));
    assert_eq!(evaluate(&good, holds()).0.measured, "it held");
    let (found, record) = evaluate(&bad, holds());
    assert_eq!((found.measured.as_str(), found.holds), ("violated at 0.000000s", Some(false)));
    let [violation] = &record.head.violations[..] else { panic!("expected exactly one violation") };
    assert_eq!(violation.property, "nothing_evil");
    assert_eq!(violation.kind, ViolationKind::Safety);
    assert_eq!(
        (&violation.nodes[..], violation.message.as_str()),
        (&["n2".to_owned()][..], "n2 says 666")
    );
    assert_eq!(violation.citation, "Revelation 13:18");
    assert_eq!(evaluate(&bad, violates()).0.holds, Some(true));
    assert_eq!(evaluate(&good, violates()).0.holds, Some(false));
    // An invariant is checked even if no expectation names it.
    assert_eq!(run(&bad).head.verdict, RunVerdict::Fail);
    // Expecting an unknown property is inconclusive, and must not pass silently.
    let (found, _) = evaluate(&good, expecting(Expect::Holds("nothing_evill".to_owned())));
    assert_eq!(
        (found.measured.as_str(), found.holds),
        ("there is no property nothing_evill", None)
    );
}

#[test]
fn an_aborted_run_leaves_other_expectations_undecided() {
    let mut plan = scripted(2, &[(1, On::Boot, &[Do::Mark(666)])]);
    let metric = Expect::Metric { name: "crashes".to_owned(), min: None, max: None };
    plan.expectations = vec![expecting(metric)];
    let head = run(&plan).head;
    assert_eq!((head.expectations[0].holds, head.verdict), (None, RunVerdict::Fail));
    // The metric is undecided even if the violation was expected, because the violation still ends
    // the run early.
    plan.expectations.push(expecting(Expect::Violates("nothing_evil".to_owned())));
    let head = run(&plan).head;
    assert_eq!((head.expectations[0].holds, head.verdict), (None, RunVerdict::Inconclusive));
    plan.expectations.remove(0);
    assert_eq!(run(&plan).head.verdict, RunVerdict::Pass);
}

#[test]
fn an_unreached_planted_bug_is_inconclusive() {
    let mut plan = scripted(1, &[(0, On::Timer(Zulu(0)), &[Do::Decide])]);
    plan.bugs = vec![0];
    let head = run(&plan).head;
    assert_eq!((head.verdict, head.metrics["bug_evaluations"]), (RunVerdict::Inconclusive, 0));
    let violates = || expecting(Expect::Violates("nothing_evil".to_owned()));
    let (found, _) = evaluate(&plan, violates());
    assert_eq!(found.measured, "not violated, and the planted bug was never reached");

    let mut plan = scripted(1, &[(0, On::Boot, &[Do::Decide])]);
    assert_eq!(run(&plan).head.verdict, RunVerdict::Pass, "no bug is enabled");
    plan.bugs = vec![1];
    assert_eq!(
        run(&plan).head.verdict,
        RunVerdict::Inconclusive,
        "the enabled bug is never reached"
    );
    plan.bugs = vec![0];
    let head = run(&plan).head;
    assert_eq!((head.verdict, head.metrics["bug_evaluations"]), (RunVerdict::Fail, 1));
    assert_eq!(evaluate(&plan, violates()).0.holds, Some(true));
}

/// A plan with one client that is called for 10 s, but replies only once, at 150 ms.
fn stalled(servers: u32) -> Plan {
    let rules = vec![
        (servers, On::Boot, vec![Do::Arm(Zulu(0), 150)]),
        (servers, On::Timer(Zulu(0)), vec![Do::Reply]),
    ];
    let config = Config { rules, needs_majority: true };
    let mut plan = plan(servers, 1, erased(config));
    plan.workload = Some(every(100));
    plan.duration = Span::secs(10);
    plan
}

#[test]
fn a_stall_with_a_quorum_violates_progress() {
    let plan = stalled(3);
    let record = run(&plan);
    assert_eq!(record.head.verdict, RunVerdict::Fail);
    let [violation] = &record.head.violations[..] else { panic!("one violation") };
    assert_eq!(
        (violation.property.as_str(), violation.kind),
        ("progress", ViolationKind::Liveness)
    );
    let message = "98 operations are pending and none succeeded since 0.200000s";
    assert_eq!(violation.message, message);
    let (found, record) = evaluate(&plan, expecting(Expect::Progress));
    assert_eq!(
        (found.measured.as_str(), record.head.violations.len()),
        (message, 1),
        "reported once"
    );
    assert_eq!(
        evaluate(&plan, expecting(Expect::Violates("progress".to_owned()))).0.holds,
        Some(true)
    );
}

#[test]
fn a_short_stall_leaves_progress_undecided() {
    let mut plan = stalled(3);
    plan.duration = Span::secs(5);
    let (found, _) = evaluate(&plan, expecting(Expect::Progress));
    let message = "48 operations are pending and none succeeded since 0.200000s; this was observed \
                for 4.8s without faults, and a verdict needs 5s";
    assert_eq!((found.measured.as_str(), found.holds), (message, None));
    // An operation that has been pending for less than a second does not count as stalled.
    plan.duration = Span::secs(1);
    let (found, _) = evaluate(&plan, expecting(Expect::Progress));
    assert_eq!((found.measured.as_str(), found.holds), ("no operation is stalled", Some(true)));
}

/// One client replies to its calls, and the other ignores them.
#[test]
fn a_starved_operation_violates_progress() {
    let mut plan = scripted_with_clients(0, 2, &[(0, On::Call, &[Do::Reply])]);
    plan.workload = Some(every(100));
    plan.duration = Span::secs(9);
    assert_eq!(
        run(&plan).head.verdict,
        RunVerdict::Pass,
        "no call ten seconds later has succeeded"
    );
    plan.duration = Span::secs(20);
    let record = run(&plan);
    let [violation] = &record.head.violations[..] else { panic!("{:?}", record.head.violations) };
    assert_eq!(violation.property, "progress");
    assert!(violation.message.contains("called more than 10s later"), "{}", violation.message);
}

#[test]
fn the_starvation_threshold_allows_for_slow_successes() {
    // One client replies immediately. The other replies once, after twelve seconds.
    let late = &[Do::Arm(Zulu(0), 12_000)];
    let rules: [(u32, On, &[Do]); 3] =
        [(0, On::Call, &[Do::Reply]), (1, On::Boot, late), (1, On::Timer(Zulu(0)), &[Do::Reply])];
    let mut plan = scripted_with_clients(0, 2, &rules);
    plan.workload = Some(every(100));
    plan.duration = Span::secs(22);
    assert_eq!(run(&plan).head.verdict, RunVerdict::Pass);
    plan.duration = Span::secs(30);
    assert_eq!(run(&plan).head.verdict, RunVerdict::Fail);
    // An active fault also excuses a starved operation, unless the scenario explicitly expects
    // progress.
    plan.faults = vec![fault(100, 0, Fault::Loss(probability(0.5)))];
    let record = run(&plan);
    assert_eq!(record.head.verdict, RunVerdict::Pass);
    let why = record.head.legally_stuck.expect("operations are stalled");
    assert!(why.ends_with("later succeeded, while a fault is active: loss 50 %"), "{why}");
    assert_eq!(evaluate(&plan, expecting(Expect::Progress)).0.holds, Some(false));
}

#[test]
fn a_stall_is_allowed_while_all_servers_are_down() {
    let mut plan = scripted_with_clients(2, 1, &[]);
    plan.workload = Some(every(100));
    plan.duration = Span::secs(10);
    plan.faults = vec![fault(100, 0, Fault::Crash(nodes(&[0])))];
    assert_eq!(run(&plan).head.verdict, RunVerdict::Fail, "one server is still up");
    plan.faults = vec![fault(100, 0, Fault::Crash(nodes(&[0, 1])))];
    let why = run(&plan).head.legally_stuck.expect("operations are stalled");
    assert!(why.ends_with(": all servers are down"), "{why}");
}

#[test]
fn a_stall_without_a_quorum_is_allowed_unless_progress_is_expected() {
    let mut plan = stalled(3);
    plan.faults = vec![fault(100, 0, Fault::Crash(nodes(&[0, 1])))];
    let record = run(&plan);
    let why = "98 operations are pending and none succeeded since 0.200000s: a majority of 2 of \
               3 servers is needed, at most 1 are up and connected";
    assert_eq!(record.head.legally_stuck.as_deref(), Some(why));
    assert_eq!(record.head.verdict, RunVerdict::Pass);
    let (found, record) = evaluate(&plan, expecting(Expect::Progress));
    assert_eq!((found.measured.as_str(), found.holds), (why, Some(false)));
    assert_eq!(record.head.violations[0].kind, ViolationKind::Liveness);

    // A permanent pause or partition also removes the quorum.
    let parts = Fault::Partition(vec![vec![nodes(&[0])], vec![nodes(&[1])], vec![nodes(&[2])]]);
    for fault in [fault(100, 0, Fault::Pause(nodes(&[0, 1]))), fault(100, 0, parts)] {
        plan.faults = vec![fault];
        assert!(run(&plan).head.legally_stuck.is_some());
    }
}

#[test]
fn a_stall_is_allowed_during_an_active_fault() {
    let mut plan = stalled(3);
    plan.faults = vec![fault(100, 0, Fault::Loss(probability(1.0)))];
    let record = run(&plan);
    let why = "98 operations are pending and none succeeded since 0.200000s, while a fault is \
               active: loss 100 %";
    assert_eq!(record.head.legally_stuck.as_deref(), Some(why));
    assert_eq!(record.head.verdict, RunVerdict::Pass);
    let (found, _) = evaluate(&plan, expecting(Expect::Progress));
    assert_eq!((found.measured.as_str(), found.holds), (why, Some(false)));
    // The stall becomes a violation once it has lasted five seconds beyond the end of the fault.
    plan.faults = vec![fault(100, 4_800, Fault::Loss(probability(1.0)))];
    assert_eq!(run(&plan).head.verdict, RunVerdict::Fail);
    plan.faults = vec![fault(100, 5_000, Fault::Loss(probability(1.0)))];
    assert_eq!(run(&plan).head.verdict, RunVerdict::Pass);
}

#[test]
fn expectations_can_apply_to_a_time_window() {
    let plan = client_with_outage();
    let during = |expect, from, to| {
        evaluate(&plan, Expectation { during: Some((ms(from), ms(to))), ..expecting(expect) }).0
    };
    let throughput = || Expect::ThroughputAtLeast { operations: 1, per: Span::secs(1) };
    assert_eq!(during(throughput(), 0, 350).measured, "8.6/s");
    assert_eq!(during(throughput(), 400, 600).holds, Some(false));
    assert_eq!(during(throughput(), 2_000, 3_000).holds, None, "beyond the end");
    let errors = || Expect::ErrorRateAtMost(probability(0.5));
    assert_eq!(during(errors(), 400, 700).measured, "1.00000 (3 of 3)");
    assert_eq!(during(errors(), 0, 400).measured, "0.00000 (0 of 3)");
    let latency = || Expect::LatencyAtMost { one_in: 2, bound: Span::secs(1) };
    assert_eq!(during(latency(), 400, 700).measured, "no operation succeeded");
    let gap = || Expect::UnavailableAtMost(Span::ZERO);
    assert_eq!(during(gap(), 100, 103).measured, "3ms");
    assert_eq!(during(gap(), 400, 600).measured, "200ms", "calls fail at once");
}

#[test]
fn linearizability_is_checked_on_request() {
    let plan = client_with_outage();
    for expect in [Expect::Linearizable, Expect::Holds("linearizable".to_owned())] {
        let mut plan = plan.clone();
        plan.expectations = vec![expecting(expect)];
        let record = (SCRIPTED.run)(&plan, 1, &RunOptions::QUIET);
        let found = &record.head.expectations[0];
        assert_eq!((found.measured.as_str(), found.holds), ("linearizable", Some(true)));
    }
}

#[test]
fn levels_are_time_averaged_and_per_node_counts_have_a_fairness_index() {
    // In a run of 1,000 ms, n1 has level 3 for 600 ms, until it crashes, and n2 has level 1 for 250
    // ms.
    let rules: &[(u32, On, &[Do])] = &[
        (0, On::Boot, &[Do::Level(3), Do::Share(5)]),
        (1, On::Boot, &[Do::Arm(Zulu(0), 750), Do::Share(15)]),
        (1, On::Timer(Zulu(0)), &[Do::Level(1)]),
    ];
    let mut plan = scripted(3, rules);
    plan.faults = vec![fault(600, 0, Fault::Crash(nodes(&[0])))];
    let metrics = run(&plan).head.metrics;
    let found = |name: &str| metrics.get(name).copied();
    assert_eq!(found("busy_mean_milli"), Some(2_050));
    assert_eq!(found("busy_n1_mean_milli"), Some(1_800));
    assert_eq!(found("busy_n3_mean_milli"), Some(0));
    assert_eq!((found("served"), found("served_n2")), (Some(20), Some(15)));
    // Jain's fairness index: 20^2 / (3 * (5^2 + 15^2)) = 0.533.
    assert_eq!(found("served_fairness_milli"), Some(533));
    let metric = |min| Expect::Metric { name: "served_n2".into(), min: Some(min), max: None };
    assert_threshold(&plan, metric(15), metric(16), "15");
    assert_eq!(run(&scripted(1, &[])).head.metrics.get("served"), None);
}
