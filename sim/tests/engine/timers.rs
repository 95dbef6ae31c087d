//! Tests arming, re-arming and cancelling timers, and the detection of livelocks and message
//! storms.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::RunVerdict;
use rehearsal_sim::time::Span;

use crate::plans::*;
use crate::scripted_protocol::Body::Ping;
use crate::scripted_protocol::Timer::{Alpha, Zulu};
use crate::scripted_protocol::{Do, On, SCRIPTED};

#[test]
fn a_rearmed_timer_fires_once_at_the_new_time() {
    let plan = scripted(
        1,
        &[
            (0, On::Boot, &[Do::Arm(Zulu(0), 10), Do::Arm(Zulu(1), 5), Do::Arm(Zulu(2), 40)]),
            (
                0,
                On::Timer(Zulu(1)),
                &[Do::Arm(Zulu(0), 30), Do::Disarm(Zulu(2)), Do::Disarm(Zulu(9))],
            ),
        ],
    );
    let expected =
        ["5 Rang { bell: Zulu(1), clock: 5000000 }", "35 Rang { bell: Zulu(0), clock: 35000000 }"];
    assert_eq!(notes(&run(&plan), 0), expected);
}

#[test]
fn simultaneous_timers_keep_their_order_across_a_pause() {
    let set = [Do::Arm(Zulu(1), 10), Do::Arm(Alpha(0), 10), Do::Arm(Zulu(0), 10)];
    let mut plan = scripted(1, &[(0, On::Boot, &set)]);
    let fired = |plan: &_| -> Vec<String> {
        let text =
            |note: &String| note.split(['{', ',']).nth(1).expect("a timer event").trim().to_owned();
        notes(&run(plan), 0).iter().map(text).collect()
    };
    assert_eq!(fired(&plan), ["bell: Zulu(1)", "bell: Alpha(0)", "bell: Zulu(0)"]);
    // The order is the same after a pause.
    plan.faults = vec![fault(5, 50, rehearsal_sim::plan::Fault::Pause(nodes(&[0])))];
    assert_eq!(fired(&plan), ["bell: Zulu(1)", "bell: Alpha(0)", "bell: Zulu(0)"]);
}

#[test]
fn a_random_timeout_stays_within_its_range() {
    let arms: Vec<Do> = (0..100).map(|n| Do::ArmRange(Zulu(n), 10, 20)).collect();
    let plan = scripted(1, &[(0, On::Boot, &arms)]);
    let record = run(&plan);
    let times: Vec<u64> = notes(&record, 0)
        .iter()
        .map(|note| note.split(['.', ' ']).next().expect("a time").parse().expect("a number"))
        .collect();
    assert_eq!(times.len(), 100);
    assert!(times.iter().all(|at| (10..20).contains(at)), "{times:?}");
    assert!(times.iter().any(|at| *at < 13) && times.iter().any(|at| *at > 16));
}

#[test]
fn a_timer_in_the_far_future_never_fires() {
    let never = Do::Arm(Zulu(0), u64::MAX);
    let mut plan = scripted(1, &[(0, On::Boot, &[never, Do::Arm(Zulu(1), 1)])]);
    plan.faults = vec![fault(10, 10, rehearsal_sim::plan::Fault::Pause(nodes(&[0])))];
    plan.faults[0].lasts = Some(Span(u64::MAX));
    assert_eq!(notes(&run(&plan), 0).len(), 1);
    plan.faults[0].lasts = Some(Span(1));
    plan.duration = Span(u64::MAX / 2);
    assert_eq!(notes(&run(&plan), 0).len(), 1);
}

/// Each ping triggers two more, so without a limit the run would exhaust the host's memory.
#[test]
#[ignore = "full tier"]
fn exponential_message_growth_is_a_message_storm() {
    let breed: &[Do] = &[Do::Send(1, Ping(1)), Do::Send(1, Ping(1))];
    let back: &[Do] = &[Do::Send(0, Ping(1)), Do::Send(0, Ping(1))];
    let rules: &[(u32, On, &[Do])] =
        &[(0, On::Boot, breed), (0, On::Body(Ping(1)), breed), (1, On::Body(Ping(1)), back)];
    let record = (SCRIPTED.run)(&scripted(2, rules), 1, &RunOptions::QUIET);
    let [violation] = &record.head.violations[..] else { panic!("{:?}", record.head.violations) };
    assert_eq!(violation.property, "message_storm");
    assert!(record.head.messages.in_flight > 1_000_000);
}

#[test]
#[ignore = "full tier"]
fn endless_events_at_one_instant_are_a_livelock() {
    let mut plan = scripted(
        2,
        &[
            (1, On::Boot, &[Do::Arm(Zulu(0), 7)]),
            (1, On::Timer(Zulu(0)), &[Do::Send(1, Ping(1))]),
            (1, On::Body(Ping(1)), &[Do::Send(1, Ping(1))]),
        ],
    );
    let unmet =
        rehearsal_sim::plan::Expect::ThroughputAtLeast { operations: 1, per: Span::secs(1) };
    plan.expectations = vec![expecting(unmet)];
    let record = (SCRIPTED.run)(&plan, 1, &RunOptions::QUIET);
    assert_eq!(record.head.verdict, RunVerdict::Fail);
    let [violation] = &record.head.violations[..] else { panic!("{:?}", record.head.violations) };
    assert_eq!((violation.property.as_str(), violation.at_ns), ("livelock", 7 * MS));
    assert_eq!(violation.nodes, ["n2"]);
    assert_eq!(record.head.virtual_ns, 7 * MS);
    assert_eq!(record.head.expectations[0].holds, None, "an aborted run decides no expectation");
}

/// The message that is pending when the livelock is detected must still be counted as in flight.
#[test]
#[ignore = "full tier"]
fn messages_without_latency_are_a_livelock() {
    let mut plan = scripted(
        2,
        &[
            (0, On::Boot, &[Do::Send(1, Ping(1))]),
            (1, On::Body(Ping(1)), &[Do::Send(0, Ping(1))]),
            (0, On::Body(Ping(1)), &[Do::Send(1, Ping(1))]),
        ],
    );
    plan.network.latency = Distribution::Constant(Span::ZERO);
    let record = (SCRIPTED.run)(&plan, 1, &RunOptions::QUIET);
    let [violation] = &record.head.violations[..] else { panic!("{:?}", record.head.violations) };
    assert_eq!(violation.property, "livelock");
    assert_eq!(record.head.messages.in_flight, 1);
}
