//! Tests per-node hardware: processing time, input queues, cold starts, clock drift and disks.

use rehearsal_sim::distribution::{Distribution, KeyDistribution};
use rehearsal_sim::plan::{Clock, Disk, Fault, Load, Plan, Processor, RunOptions, Workload};
use rehearsal_sim::record::{Record, RowKind};
use rehearsal_sim::skew::{Drift, Offset, Skew};
use rehearsal_sim::time::{SimTime, Span};

use crate::plans::*;
use crate::scripted_protocol::Body::{Ping, Pong};
use crate::scripted_protocol::Timer::Zulu;
use crate::scripted_protocol::{Do, On, SCRIPTED};

fn takes(ms: u64) -> Processor {
    Processor { step: Some(Distribution::Constant(Span::millis(ms))), ..Processor::default() }
}

/// The messages that a node handled, each with its time in milliseconds.
fn received(record: &Record, node: u32) -> Vec<(u64, String)> {
    notes(record, node)
        .iter()
        .filter_map(|note| {
            let (at, text) = note.split_once(' ')?;
            let what = text.split_once("body: ")?.1.split_once(',')?.0;
            Some((at.parse().expect("whole milliseconds"), what.to_owned()))
        })
        .collect()
}

/// A plan in which n1 sends three pings to n2, which arrive at 1 ms.
fn three_pings(processor: Processor) -> Plan {
    let pings = [Do::Send(1, Ping(1)), Do::Send(1, Ping(2)), Do::Send(1, Ping(3))];
    let mut plan =
        scripted(2, &[(0, On::Boot, &pings), (1, On::Body(Ping(3)), &[Do::Send(0, Pong(1))])]);
    plan.nodes[1].processor = Some(processor);
    plan
}

#[test]
fn inputs_are_served_one_after_the_other() {
    let record = run(&three_pings(takes(10)));
    let served = [(11, "Ping(1)"), (21, "Ping(2)"), (31, "Ping(3)")];
    assert_eq!(received(&record, 1), served.map(|(at, what)| (at, what.to_owned())));
    assert_eq!(
        received(&record, 0),
        [(32, "Pong(1)".to_owned())],
        "effects happen at the end of a step"
    );
    assert_eq!(record.head.metrics["processor_queue_max"], 2);
    assert_eq!(record.head.messages.delivered, 4);
    // Without a processing time, no input is queued.
    let record = run(&three_pings(Processor::default()));
    assert_eq!(received(&record, 1).last(), Some(&(1, "Ping(3)".to_owned())));
    assert_eq!(record.head.metrics["processor_queue_max"], 0);
}

/// The trace attributes a step's effects to its own input, even if other steps ran while that input
/// was queued.
#[test]
fn the_cause_of_a_step_is_its_queued_input() {
    let record = run(&three_pings(takes(10)));
    let rows: Vec<_> = record.trace.rows().collect();
    let pong = rows.iter().find(|row| row.kind == RowKind::Send && row.node == Some(1));
    let cause = pong.and_then(|row| row.cause).expect("the send has a cause");
    let cause = rows.iter().find(|row| row.id == cause).expect("the trace is complete");
    assert_eq!((cause.kind, cause.address().as_str()), (RowKind::Deliver, "n1->n2 Ping#3"));
}

#[test]
fn a_full_input_queue_drops_messages() {
    let record = run(&three_pings(Processor { queue: Some(1), ..takes(10) }));
    assert_eq!(received(&record, 1).len(), 2);
    assert_eq!(record.head.messages.dropped.overflow, 1);
    assert_eq!(record.head.metrics["processor_overflows"], 1);
    let drops: Vec<String> = trace_lines(&record, 0, RowKind::Drop);
    assert_eq!(drops, ["1 n1->n2 Ping#3 the receiver's inbox is full"]);
    // A processor with a queue limit of zero still accepts an input when it is idle.
    let record = run(&three_pings(Processor { queue: Some(0), ..takes(10) }));
    assert_eq!((received(&record, 1).len(), record.head.messages.dropped.overflow), (1, 2));
}

#[test]
fn a_pause_stops_the_work() {
    let mut plan = three_pings(takes(10));
    // The pause begins 1 ms into the processing of the second ping.
    plan.faults = vec![fault(12, 100, Fault::Pause(nodes(&[1])))];
    let at: Vec<u64> = received(&run(&plan), 1).iter().map(|(at, _)| *at).collect();
    assert_eq!(at, [11, 121, 131]);
    // Processing of an input that arrives during a pause starts when the pause ends.
    plan.faults = vec![fault(0, 50, Fault::Pause(nodes(&[1])))];
    let at: Vec<u64> = received(&run(&plan), 1).iter().map(|(at, _)| *at).collect();
    assert_eq!(at, [60, 70, 80]);
}

#[test]
fn a_crash_loses_the_inbox() {
    let mut plan = three_pings(takes(10));
    plan.faults = vec![fault(12, 5, Fault::Crash(nodes(&[1])))];
    let record = run(&plan);
    assert_eq!(received(&record, 1), [(11, "Ping(1)".to_owned())]);
    // All three pings count as delivered, because they arrived before the crash.
    assert_eq!((record.head.messages.delivered, record.head.messages.dropped.down), (3, 0));
    assert_eq!(record.head.metrics["inputs_lost"], 2);
}

/// A timer that has expired but is still queued for the processor can be cancelled, as in a real
/// event loop.
#[test]
fn a_queued_timer_can_be_cancelled() {
    let rules: &[(u32, On, &[Do])] = &[
        (0, On::Boot, &[Do::Send(1, Ping(1))]),
        (1, On::Boot, &[Do::Arm(Zulu(0), 5), Do::Arm(Zulu(1), 6), Do::Arm(Zulu(2), 7)]),
        (1, On::Body(Ping(1)), &[Do::Disarm(Zulu(0)), Do::Arm(Zulu(1), 100)]),
    ];
    let mut plan = scripted(2, rules);
    plan.nodes[1].processor = Some(takes(10));
    let fired: Vec<String> =
        notes(&run(&plan), 1).into_iter().filter(|note| note.contains("Rang")).collect();
    let expected = [
        "21 Rang { bell: Zulu(2), clock: 21000000 }",
        "121 Rang { bell: Zulu(1), clock: 121000000 }",
    ];
    assert_eq!(fired, expected);
}

#[test]
fn a_full_input_queue_fails_calls_immediately() {
    let mut plan = scripted_with_clients(1, 1, &[(1, On::Call, &[Do::Reply])]);
    plan.workload = Some(every(4));
    plan.nodes[1].processor = Some(Processor { queue: Some(0), ..takes(10) });
    let record = run(&plan);
    let operations = record.head.operations;
    // Calls arrive every 4 ms and take 10 ms, so one in three finds the processor idle.
    assert_eq!((operations.called, operations.ok, operations.failed), (249, 83, 166));
    // A closed-loop user without think time must not retry forever at a single instant.
    let think = Distribution::Constant(Span::ZERO);
    plan.workload = Some(Workload { load: Load::Closed { users: 2, think }, ..every(1) });
    let record = run(&plan);
    assert!(record.head.violations.is_empty(), "{:?}", record.head.violations);
    assert!(record.head.operations.ok > 90);
}

#[test]
fn a_cold_start_delays_the_boot() {
    let mut plan = scripted(2, &[]);
    plan.processor.cold_start = Some(Distribution::Constant(Span::millis(200)));
    plan.nodes[1].processor = Some(Processor::default());
    plan.faults = vec![
        fault(100, 50, Fault::Crash(nodes(&[0, 1]))),
        // This restart has no effect, because the node is already starting.
        fault(200, 0, Fault::Restart(nodes(&[0]))),
    ];
    let record = run(&plan);
    let booted = |node| -> Vec<String> {
        boots(&record, node).iter().map(|boot| boot.split(' ').next().unwrap().to_owned()).collect()
    };
    assert_eq!(booted(0), ["0", "350"]);
    assert_eq!(booted(1), ["0", "150"]);
    let bands: Vec<(&str, u64, Option<u64>)> = record
        .faults
        .iter()
        .map(|band| (band.kind.as_str(), band.from_ns / MS, band.to_ns.map(|to| to / MS)))
        .collect();
    assert_eq!(bands, [("crash", 100, Some(150)), ("cold-start", 150, Some(350))]);
    assert_eq!(record.head.metrics["faults_missed"], 1);
}

#[test]
fn timers_fire_by_the_local_clock() {
    let mut plan = scripted(
        3,
        &[
            (0, On::Boot, &[Do::Arm(Zulu(0), 100)]),
            (1, On::Boot, &[Do::Arm(Zulu(0), 100)]),
            (2, On::Boot, &[Do::Arm(Zulu(0), 100)]),
        ],
    );
    let drift = |ppm| Clock { drift: Skew::fixed(Drift(ppm)), ..Clock::default() };
    plan.clock = drift(100_000);
    plan.nodes[1].clock = Some(drift(-100_000));
    plan.nodes[2].clock = Some(Clock::default());
    plan.faults = vec![fault(50, 30, Fault::Pause(nodes(&[1])))];
    let record = run(&plan);
    // The timers fire after 100 ms / 1.1, and after 100 ms / 0.9 plus the pause, rounded up to a
    // nanosecond. Each local clock then reads 100 ms.
    assert_eq!(notes(&record, 0), ["90.909091 Rang { bell: Zulu(0), clock: 100000000 }"]);
    assert_eq!(notes(&record, 1), ["141.111112 Rang { bell: Zulu(0), clock: 100000000 }"]);
    assert_eq!(notes(&record, 2), ["100 Rang { bell: Zulu(0), clock: 100000000 }"]);
}

/// Giving one node a skewed clock or a slow processor does not change another node's random values.
/// The skew itself is sampled anew for each seed.
#[test]
fn node_overrides_do_not_change_other_nodes_randomness() {
    let arms: Vec<Do> = (0..20).map(|n| Do::ArmRange(Zulu(n), 10, 500)).collect();
    let plain = scripted(2, &[(0, On::Boot, &arms), (1, On::Boot, &arms)]);
    let mut skewed = plain.clone();
    skewed.nodes[0].clock = Some(Clock {
        offset: Skew { lo: Offset(-5), hi: Offset(5) },
        drift: Skew { lo: Drift(-90_000), hi: Drift(-10) },
    });
    skewed.nodes[0].processor = Some(takes(3));
    let (before, after) = (run(&plain), run(&skewed));
    assert_eq!(notes(&before, 1), notes(&after, 1));
    assert_ne!(notes(&before, 0), notes(&after, 0));
    skewed.nodes[0].processor = None;
    let fired = |seed| notes(&(SCRIPTED.run)(&skewed, seed, &RunOptions::TRACED), 0);
    assert_ne!(fired(2), fired(3));
}

#[test]
fn a_node_can_override_the_disk_settings() {
    let write: &[Do] = &[Do::Append(1), Do::MarkSynced(1)];
    let mut plan = scripted(2, &[(0, On::Boot, write), (1, On::Boot, write)]);
    plan.nodes[1].disk = Some(Disk::new(Distribution::Constant(Span::millis(70))));
    let record = run(&plan);
    assert_eq!((markers(&record, 0), markers(&record, 1)), (vec![(10, 1)], vec![(70, 1)]));
}

/// Checks the mean waiting time of M/M/1 and M/D/1 queues at utilizations of 0.5 and 0.8. In units
/// of the mean service time, it is rho / (1 - rho) for M/M/1, and half of that for M/D/1.
#[test]
#[ignore = "full tier"]
fn processor_queues_match_mm1_and_md1() {
    let service = Span::millis(1);
    for (step, waits) in [
        (Distribution::Exponential { mean: service }, [(2_000, 1.0), (1_250, 4.0)]),
        (Distribution::Constant(service), [(2_000, 0.5), (1_250, 2.0)]),
    ] {
        for (gap_us, wait) in waits {
            let mut plan = scripted_with_clients(1, 1, &[(1, On::Call, &[Do::Reply])]);
            plan.duration = Span::secs(400);
            plan.nodes[1].processor =
                Some(Processor { step: Some(step.clone()), ..Processor::default() });
            plan.workload = Some(Workload {
                load: Load::Open { gap: Distribution::Exponential { mean: Span::micros(gap_us) } },
                keys: KeyDistribution::Uniform { count: 1 },
                hot: None,
                size: None,
                mix: vec![(0, 1)],
                start: SimTime::ZERO,
                stop: None,
            });
            let mean = (1..=3)
                .map(|seed| (SCRIPTED.run)(&plan, seed, &RunOptions::QUIET).head.latency_ns.mean)
                .sum::<u64>() as f64
                / 3.0;
            let measured = mean / service.0 as f64 - 1.0;
            println!("{step} every {gap_us} us: waits {measured:.4}, expected {wait}");
            assert!((measured / wait - 1.0).abs() < 0.03, "{step}, {gap_us} us: {measured}");
        }
    }
}
