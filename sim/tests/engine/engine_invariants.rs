//! Tests the engine's own invariants on runs that use every feature: conservation of messages,
//! Little's law, independence from observers, and the order of simultaneous events.
//!
//! The engine asserts conservation and Little's law at the end of every run, and panics if either
//! fails. `sim/src/simulation/tests/conservation.rs` shows that those assertions detect errors.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{
    Burst, Expect, Fault, LinkCapacity, LinkRule, Order, Place, PlaceLink, Plan, RunOptions,
    Sharing, Topology,
};
use rehearsal_sim::protocol::{NoConfig, NodeId};
use rehearsal_sim::record::{Record, RowKind};
use rehearsal_sim::skew::{Drift, Offset, Skew};
use rehearsal_sim::time::Span;

use crate::beacon::{BEACON, Config, beacon};
use crate::busy_protocol::BUSY;
use crate::plans::*;
use crate::random_runs::check_links;
use crate::scripted_protocol::Body::Ping;
use crate::scripted_protocol::Timer::{Alpha, Zulu};
use crate::scripted_protocol::{Do, On, Timer};

/// A plan for the busy protocol with a multi-hop topology, limited processors, clock skew and many
/// kinds of fault.
fn everything() -> Plan {
    let mut plan = plan(4, 2, erased(NoConfig {}));
    plan.duration = Span::secs(4);
    let burst =
        |loss| Burst { begins: probability(0.01), ends: probability(0.3), loss: probability(loss) };
    let wire = |bandwidth, sharing| LinkCapacity { bandwidth, queue: Some(4_000), sharing };
    let network = &mut plan.network;
    network.latency = Distribution::Exponential { mean: Span::millis(2) };
    (network.loss, network.duplicate) = (probability(0.02), probability(0.05));
    (network.corrupt, network.burst) = (probability(0.01), Some(burst(0.9)));
    network.wire = Some(wire(4_000_000, Sharing::Fifo));
    network.refuse = true;
    network.links = vec![LinkRule {
        from: vec![NodeId(0)],
        to: vec![NodeId(1)],
        order: Some(Order::Fifo),
        sharing: Some(Sharing::Fair),
        ..LinkRule::default()
    }];
    let link = |from: usize, to: usize, sharing| PlaceLink {
        from,
        to,
        latency: Distribution::Uniform { from: Span::micros(200), to: Span::millis(2) },
        loss: probability(0.01),
        corrupt: probability(0.01),
        burst: Some(burst(0.5)),
        wire: Some(wire(600_000, sharing)),
    };
    let place = |name: &str, nodes: &[u32]| Place {
        name: name.to_owned(),
        nodes: nodes.iter().copied().map(NodeId).collect(),
    };
    network.topology = Some(Topology {
        places: vec![place("east", &[0, 1]), place("core", &[]), place("west", &[2, 3, 4, 5])],
        links: vec![
            link(0, 1, Sharing::Fifo),
            link(1, 0, Sharing::Fair),
            link(1, 2, Sharing::Fair),
            link(2, 1, Sharing::Fifo),
        ],
    });
    plan.processor.step = Some(Distribution::Exponential { mean: Span::micros(900) });
    plan.processor.queue = Some(6);
    plan.processor.cold_start = Some(Distribution::Constant(Span::millis(5)));
    let max_offset = 5_000_000;
    plan.clock.offset = Skew { lo: Offset(-max_offset), hi: Offset(max_offset) };
    plan.clock.drift = Skew { lo: Drift(-500), hi: Drift(500) };
    plan.disk.sync_latency = Distribution::Exponential { mean: Span::millis(3) };
    (plan.disk.survives, plan.disk.torn) = (probability(0.5), probability(0.5));
    plan.workload = Some(every(3));
    let group = |ids: &[u32]| vec![nodes(ids)];
    plan.faults = vec![
        fault(300, 400, Fault::Crash(nodes(&[1]))),
        fault(600, 300, Fault::Pause(nodes(&[2]))),
        fault(900, 300, Fault::Partition(vec![group(&[0]), group(&[2, 3])])),
        fault(
            1_300,
            300,
            Fault::Slow { nodes: nodes(&[3]), step: Distribution::Constant(Span::millis(9)) },
        ),
        fault(1_700, 300, Fault::CutLinks(vec![0, 1])),
        fault(2_100, 0, Fault::ClockJump { nodes: nodes(&[0]), by: Offset(1_000_000_000) }),
        fault(2_200, 300, Fault::Loss(probability(0.3))),
        fault(2_500, 300, Fault::Crash(nodes(&[0, 4]))),
        fault(3_900, 0, Fault::Pause(nodes(&[3]))),
    ];
    plan
}

/// The engine asserts its accounting in every run. This test checks that the runs exercise every
/// cause of message loss.
#[test]
#[ignore = "full tier"]
fn accounting_holds_when_every_feature_is_used() {
    let mut in_flight = 0;
    for seed in 0..10 {
        let record = (BUSY.run)(&everything(), seed, &RunOptions::TRACED);
        let m = record.head.messages;
        let d = m.dropped;
        let all = [d.loss, d.cut, d.no_route, d.down + d.refused, d.corrupt, d.overflow];
        assert!(all.into_iter().all(|count| count > 0), "seed {seed}: {m:?}");
        assert!(m.duplicated > 0, "{m:?}");
        in_flight += m.in_flight;
        assert!(record.head.operations.ok > 100, "{:?}", record.head.operations);
    }
    assert!(in_flight > 0, "some run must end with messages in flight");
}

/// Checks conservation of messages from the trace, both for each link and in total for each cause
/// of loss.
#[test]
#[ignore = "full tier"]
fn messages_are_conserved_on_each_link() {
    for seed in 0..5 {
        let record = (BUSY.run)(&everything(), seed, &RunOptions::TRACED);
        assert_eq!(record.trace.omitted, 0);
        check_links(&record).unwrap();
        assert_eq!(record.trace.violated_invariant(&record.head.messages), None);
    }
}

/// Twenty messages arrive at once, and each needs 3 ms of processing. The run ends during the fifth
/// step, so the engine's check of busy time must account for unfinished work.
#[test]
fn a_saturated_processor_runs_steps_back_to_back() {
    let sends: Vec<Do> = (0..20).map(|n| Do::Send(1, Ping(n))).collect();
    let mut plan = scripted(2, &[(0, On::Boot, &sends)]);
    plan.nodes[1].processor = Some(rehearsal_sim::plan::Processor {
        step: Some(Distribution::Constant(Span::millis(3))),
        ..Default::default()
    });
    plan.duration = Span::millis(14); // The messages arrive at 1 ms.
    let events = notes(&run(&plan), 1);
    let at: Vec<&str> = events.iter().map(|note| note.split(' ').next().unwrap()).collect();
    assert_eq!(at, ["4", "7", "10", "13"]);
}

/// Adding an idle node, adding an expectation or disabling the trace does not change the execution.
#[test]
fn an_idle_node_and_an_expectation_do_not_change_the_run() {
    let config = Config { gap: Span::millis(1), poisson: true };
    let latency = Distribution::Exponential { mean: Span::millis(3) };
    let plan = beacon(config, latency, Span::secs(1));
    let record = (BEACON.run)(&plan, 1, &RunOptions::TRACED);
    assert!(deliveries(&record).len() > 900);
    let mut with_idle = plan.clone();
    with_idle.nodes.push(rehearsal_sim::plan::PlannedNode::new("n3".to_owned(), 0));
    with_idle.laws = Default::default();
    let with_idle = (BEACON.run)(&with_idle, 1, &RunOptions::TRACED);
    assert_eq!(deliveries(&with_idle), deliveries(&record));
    let mut measured = plan.clone();
    let name = "overtaken".to_owned();
    measured.expectations =
        vec![expecting(Expect::Metric { name, min: Some(0), max: Some(1_000) })];
    let measured = (BEACON.run)(&measured, 1, &RunOptions::QUIET);
    assert_eq!(measured.head.digest, record.head.digest);
    assert_eq!(measured.head.expectations.len(), 1);
}

/// The timers that fired on the first node, in order.
fn fired_timers(record: &Record) -> Vec<String> {
    let name = |note: &String| {
        let (_, rest) = note.split_once("bell: ").expect("a timer event");
        rest.split_once(',').expect("a clock field").0.to_owned()
    };
    notes(record, 0).iter().map(name).collect()
}

/// Timers that are due at the same time fire in the order in which they were armed, regardless of
/// their names. A cancelled timer never fires, and a re-armed timer moves to the end.
#[test]
fn simultaneous_timers_fire_in_arming_order() {
    let mut state = 1u64;
    let mut below = |n: usize| {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(state >> 33).unwrap() % n
    };
    for n in 1..=8u8 {
        for _ in 0..40 {
            let mut left: Vec<Timer> =
                (0..n).map(|k| if k % 2 == 0 { Zulu(k) } else { Alpha(k) }).collect();
            let (mut actions, mut order) = (Vec::new(), Vec::new());
            while !left.is_empty() {
                let timer = left.swap_remove(below(left.len()));
                actions.push(Do::Arm(timer, 7));
                order.push(timer);
            }
            for _ in 0..below(3) {
                let timer = order[below(order.len())];
                order.retain(|other| *other != timer);
                if below(2) == 0 {
                    actions.push(Do::Disarm(timer));
                } else {
                    actions.push(Do::Arm(timer, 7));
                    order.push(timer);
                }
                if order.is_empty() {
                    break;
                }
            }
            let record = run(&scripted(1, &[(0, On::Boot, &actions)]));
            let expected: Vec<String> = order.iter().map(|timer| format!("{timer:?}")).collect();
            assert_eq!(fired_timers(&record), expected, "{actions:?}");
        }
    }
}

/// Messages that are due at the same time arrive in the order in which they were sent, even on
/// different links.
#[test]
fn simultaneous_messages_arrive_in_sending_order() {
    let rules: Vec<(u32, On, Vec<Do>)> = (0..6)
        .map(|me| {
            (me, On::Boot, (0..6).rev().map(|to| Do::Send((me + to) % 6, Ping(to))).collect())
        })
        .collect();
    let rules: Vec<(u32, On, &[Do])> = rules.iter().map(|(n, on, d)| (*n, *on, &d[..])).collect();
    let record = run(&scripted(6, &rules));
    let of = |kind: RowKind| -> Vec<String> {
        record.trace.rows().filter(|row| row.kind == kind).map(|row| row.address()).collect()
    };
    assert_eq!(of(RowKind::Deliver).len(), 30);
    assert_eq!(of(RowKind::Deliver), of(RowKind::Send));
}

/// Trace rows are ordered by time, and none is later than the end of the run.
#[test]
#[ignore = "full tier"]
fn time_is_monotonic() {
    for seed in 0..5 {
        let record = (BUSY.run)(&everything(), seed, &RunOptions::TRACED);
        let rows = record.trace.rows();
        assert!(rows.clone().count() > 5_000);
        assert!(rows.clone().is_sorted_by_key(|row| row.at_ns), "seed {seed}");
        assert!(rows.last().unwrap().at_ns <= record.head.virtual_ns);
    }
}
