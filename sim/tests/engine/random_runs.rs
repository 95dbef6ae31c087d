//! Property tests on random plans: the accounting is consistent under any faults, and equal seeds
//! give equal runs.
//!
//! At the end of every run, the engine itself asserts conservation of messages, and Little's law
//! for messages, operations and disks. A failed assertion panics and fails the test.

use std::collections::BTreeMap;

use proptest::collection::vec;
use proptest::option::weighted;
use proptest::prelude::*;
use rehearsal_sim::distribution::{Distribution, KeyDistribution, Part, Quantile};
use rehearsal_sim::plan::{
    Burst, Change, Clock, Expect, Fault, LinkCapacity, LinkRule, LinkSelector, Load, NetworkChange,
    Order, Place, PlaceLink, Plan, PlannedFault, ProcessFault, Processor, RunOptions, Scope,
    Sharing, Target, Topology, Workload,
};
use rehearsal_sim::protocol::{NoConfig, NodeId};
use rehearsal_sim::record::{Health, Record, RowKind, RunVerdict, Trace};
use rehearsal_sim::skew::{Drift, Offset, Skew};
use rehearsal_sim::time::{SimTime, Span};

use crate::busy_protocol::BUSY;
use crate::plans::{erased, expecting, plan, probability};
use crate::scripted_protocol::{Body, Config, Do, On, SCRIPTED, Timer};

const END: u64 = 400;

fn span() -> impl Strategy<Value = Span> {
    prop_oneof![
        1 => Just(Span::ZERO),
        1 => Just(Span(1)),
        4 => (1u64..20).prop_map(Span::millis),
        1 => (20u64..500).prop_map(Span::millis),
    ]
}

fn distribution() -> impl Strategy<Value = Distribution> {
    let positive = || (1u64..20_000_000).prop_map(Span);
    prop_oneof![
        span().prop_map(Distribution::Constant),
        (span(), span()).prop_map(|(a, b)| Distribution::Uniform { from: a.min(b), to: a.max(b) }),
        positive().prop_map(|mean| Distribution::Exponential { mean }),
        (positive(), 1u64..30).prop_map(|(median, times)| Distribution::Lognormal {
            median,
            p99: Span(median.0 * times)
        }),
        (positive(), 0u64..=10).prop_map(|(mean, tenths)| Distribution::Normal {
            mean,
            sd: Span(mean.0 / 10 * tenths)
        }),
        (positive(), 0.5..3.0)
            .prop_map(|(shortest, exponent)| Distribution::Pareto { shortest, exponent }),
        (positive(), 0.2..3.0).prop_map(|(scale, shape)| Distribution::Weibull { scale, shape }),
        (span(), positive(), 0.1..0.9).prop_map(|(span, mean, share)| {
            let part = |share, law| Part { share: probability(share), law };
            let rest = Distribution::Exponential { mean };
            Distribution::Mixture(vec![
                part(share, Distribution::Constant(span)),
                part(1.0 - share, rest),
            ])
        }),
        (span(), span(), 0.0..0.9).prop_map(|(a, b, p)| {
            let row = |up_to, span| Quantile { up_to: probability(up_to), span };
            Distribution::Empirical(vec![row(p, a.min(b)), row(1.0, a.max(b))])
        }),
        vec(span(), 1..5).prop_map(Distribution::Samples),
    ]
}

fn any_probability() -> impl Strategy<Value = rehearsal_sim::random::Probability> {
    prop_oneof![3 => Just(0.0), 2 => 0.0..0.3, 1 => Just(1.0)].prop_map(probability)
}

fn order() -> impl Strategy<Value = Order> {
    prop_oneof![Just(Order::Fifo), Just(Order::Reordering)]
}

fn ids(count: u32) -> impl Strategy<Value = Vec<NodeId>> {
    vec((0..count).prop_map(NodeId), 0..4)
}

fn target(count: u32) -> impl Strategy<Value = Target> {
    prop_oneof![
        3 => ids(count).prop_map(Target::Nodes),
        1 => Just(Target::Leader),
        1 => Just(Target::Followers),
    ]
}

fn change() -> impl Strategy<Value = Change> {
    prop_oneof![
        any_probability().prop_map(Change::Loss),
        distribution().boxed().prop_map(Change::Latency),
        any_probability().prop_map(Change::Duplicate),
        any_probability().prop_map(Change::Corrupt),
        burst().prop_map(Change::Burst),
        wire().prop_map(|wire| Change::Bandwidth(wire.bandwidth)),
        Just(Change::Clog),
    ]
}

fn ends(count: u32) -> impl Strategy<Value = LinkSelector> {
    let some = move || vec(target(count), 0..3);
    prop_oneof![
        Just(LinkSelector::All),
        (some(), some()).prop_map(|(from, to)| LinkSelector::Directed { from, to }),
        (some(), some()).prop_map(|(a, b)| LinkSelector::Between(a, b)),
        some().prop_map(LinkSelector::At),
    ]
}

/// Generates the up or down time of a crash loop. The mean is at least 5 ms, so that the loop does
/// not dominate the run.
fn loop_time() -> impl Strategy<Value = Distribution> {
    (5u64..100).prop_map(|mean| Distribution::Exponential { mean: Span::millis(mean) })
}

fn node_fault(count: u32) -> impl Strategy<Value = Fault> {
    let offset = || (-2_000_000_000i64..2_000_000_000).prop_map(Offset);
    prop_oneof![
        (target(count), distribution().boxed())
            .prop_map(|(nodes, step)| Fault::Slow { nodes, step }),
        (target(count), loop_time(), loop_time()).prop_map(|(nodes, up, down)| Fault::CrashLoop {
            nodes,
            up,
            down
        }),
        (target(count), offset()).prop_map(|(nodes, by)| Fault::ClockJump { nodes, by }),
        (target(count), offset()).prop_map(|(nodes, by)| Fault::ClockOffset { nodes, by }),
        (target(count), -100_000i32..100_000)
            .prop_map(|(nodes, by)| Fault::ClockDrift { nodes, by: Drift(by) }),
        target(count).prop_map(Fault::ClockFreeze),
        (target(count), 0usize..2).prop_map(|(nodes, timer)| Fault::Fire { nodes, timer }),
    ]
}

fn fault(count: u32) -> impl Strategy<Value = PlannedFault> {
    let at = prop_oneof![
        1 => Just(0),
        1 => Just(END),
        // Use multiples of 20 ms, so that faults often coincide.
        4 => (0..END / 20).prop_map(|n| n * 20),
    ];
    let lasts = prop_oneof![
        1 => Just(None),
        1 => Just(Some(Span::ZERO)),
        1 => Just(Some(Span(u64::MAX))),
        6 => (1u64..10).prop_map(|n| Some(Span::millis(n * 20))),
    ];
    let what = prop_oneof![
        4 => target(count).prop_map(Fault::Crash),
        2 => target(count).prop_map(Fault::Restart),
        4 => target(count).prop_map(Fault::Pause),
        2 => vec(vec(target(count), 0..3), 0..4).prop_map(Fault::Partition),
        2 => (target(count), target(count)).prop_map(|(from, to)| Fault::OneWay { from, to }),
        1 => any_probability().prop_map(Fault::Loss),
        1 => distribution().boxed().prop_map(Fault::Latency),
        6 => (change().boxed(), ends(count).boxed(), vec(0usize..3, 0..2)).prop_map(|(change, ends, messages)| {
            Fault::Weather(NetworkChange { change, scope: Scope { ends, messages } })
        }),
        2 => vec(target(count), 0..3).prop_map(Fault::Swizzle),
        1 => target(count).prop_map(Fault::Bridge),
        1 => Just(Fault::Ring),
        2 => vec(0usize..12, 0..3).prop_map(Fault::CutLinks),
        6 => node_fault(count).boxed(),
    ];
    (at, lasts, what)
        .prop_map(|(at, lasts, fault)| PlannedFault::once(SimTime(at * 1_000_000), lasts, fault))
}

fn burst() -> impl Strategy<Value = Burst> {
    (any_probability(), any_probability(), any_probability())
        .prop_map(|(begins, ends, loss)| Burst { begins, ends, loss })
}

/// Generates link capacities that range from almost blocked to effectively unlimited for 64-byte
/// messages.
fn wire() -> impl Strategy<Value = LinkCapacity> {
    let bandwidth = prop_oneof![
        1 => Just(1u64), 1 => Just(u64::MAX), 4 => 1_000u64..1_000_000, 4 => 1_000_000u64..100_000_000,
    ];
    let queue = proptest::option::of(prop_oneof![Just(0u64), 64u64..2_000]);
    let sharing = prop_oneof![Just(Sharing::Fifo), Just(Sharing::Fair)];
    (bandwidth, queue, sharing).prop_map(|(bandwidth, queue, sharing)| LinkCapacity {
        bandwidth,
        queue,
        sharing,
    })
}

/// Generates a topology of up to four places, with randomly placed nodes and random links.
fn topology(count: u32) -> impl Strategy<Value = Topology> {
    let place_link = |places: usize| {
        let ends = (0..places, 0..places);
        let rest = (
            distribution().boxed(),
            any_probability(),
            any_probability(),
            proptest::option::of(burst()),
            proptest::option::of(wire()),
        );
        (ends, rest).prop_map(|((from, to), (latency, loss, corrupt, burst, wire))| PlaceLink {
            from,
            to,
            latency,
            loss,
            corrupt,
            burst,
            wire,
        })
    };
    (1usize..5).prop_flat_map(move |places| {
        let placement = vec(0..places, count as usize);
        (placement, vec(place_link(places).boxed(), 0..12)).prop_map(move |(placement, links)| {
            let at = |place: usize| {
                let nodes = (0u32..).zip(&placement).filter(|(_, at)| **at == place);
                Place {
                    name: format!("p{place}"),
                    nodes: nodes.map(|(id, _)| NodeId(id)).collect(),
                }
            };
            Topology { places: (0..places).map(at).collect(), links }
        })
    })
}

fn rule(count: u32) -> impl Strategy<Value = LinkRule> {
    let keys = (
        proptest::option::of(distribution().boxed()),
        proptest::option::of(any_probability()),
        proptest::option::of(any_probability()),
        proptest::option::of(order()),
    );
    let more = (
        vec(0usize..3, 0..2),
        proptest::option::of(any_probability()),
        proptest::option::of(burst()),
        proptest::option::of(wire()),
    );
    (ids(count), ids(count), keys, more).prop_map(|(from, to, keys, more)| {
        let (latency, loss, duplicate, order) = keys;
        let (messages, corrupt, burst, wire) = more;
        LinkRule {
            from,
            to,
            messages,
            latency,
            loss,
            duplicate,
            order,
            corrupt,
            burst,
            bandwidth: wire.map(|wire| wire.bandwidth),
            queue: wire.and_then(|wire| wire.queue),
            sharing: wire.map(|wire| wire.sharing),
        }
    })
}

fn workload() -> impl Strategy<Value = Option<Workload>> {
    let gaps = || {
        prop_oneof![
            (1u64..30).prop_map(|n| Distribution::Constant(Span::millis(n))),
            (1u64..30).prop_map(|n| Distribution::Exponential { mean: Span::millis(n) }),
        ]
    };
    let load = prop_oneof![
        gaps().prop_map(|gap| Load::Open { gap }),
        (0u32..5, gaps()).prop_map(|(users, think)| Load::Closed { users, think }),
    ];
    let mix = prop_oneof![Just(vec![(0, 1)]), Just(vec![(0, 2), (1, 3)])];
    let stop = proptest::option::of((0..END).prop_map(|n| SimTime(n * 1_000_000)));
    let all = (load, mix, 0u64..200, stop, 1u64..5);
    proptest::option::of(all.prop_map(|(load, mix, start, stop, count)| Workload {
        load,
        keys: KeyDistribution::Uniform { count },
        hot: None,
        size: None,
        mix,
        start: SimTime(start * 1_000_000),
        stop,
    }))
}

fn skew<T: Copy + Ord + Default + std::fmt::Debug>(
    most: T,
    range: impl Strategy<Value = T>,
) -> impl Strategy<Value = Skew<T>> {
    prop_oneof![
        2 => Just(Skew::default()),
        1 => Just(Skew { lo: T::default(), hi: most }),
        2 => range.prop_map(Skew::fixed),
    ]
}

/// Generates a node's processor and clock. Half of the values are the defaults.
fn hardware() -> impl Strategy<Value = (Processor, Clock)> {
    let processor = (
        proptest::option::of(distribution().boxed()),
        proptest::option::of(0u32..4),
        proptest::option::of(distribution().boxed()),
    );
    let clock = (
        skew(Offset::MAX, (-1_000_000_000i64..1_000_000_000).prop_map(Offset)),
        skew(Drift::MAX, (-100_000i32..100_000).prop_map(Drift)),
    );
    let hardware = (processor, clock).prop_map(|((step, queue, cold_start), (offset, drift))| {
        (Processor { step, queue, cold_start }, Clock { offset, drift })
    });
    prop_oneof![Just((Processor::default(), Clock::default())), hardware]
}

fn any_plan() -> impl Strategy<Value = Plan> {
    (0u32..5, 0u32..3).prop_filter("at least one node", |(s, c)| s + c > 0).prop_flat_map(
        |(servers, clients)| {
            let count = servers + clients;
            let network = (
                distribution().boxed(),
                any_probability(),
                any_probability(),
                order(),
                vec(rule(count).boxed(), 0..3),
            );
            let more = (
                any_probability(),
                weighted(0.3, burst().boxed()),
                weighted(0.3, wire().boxed()),
                weighted(0.5, topology(count).boxed()),
                any::<bool>(),
            );
            let rest = (
                distribution().boxed(),
                workload().boxed(),
                vec(fault(count).boxed(), 0..8),
                hardware().boxed(),
                hardware().boxed(),
            );
            (network, more, rest).prop_map(move |(network, more, rest)| {
                let (latency, loss, duplicate, order, links) = network;
                let (corrupt, burst, wire, topology, refuse) = more;
                let (sync_latency, workload, faults, all, first) = rest;
                let mut plan = plan(servers, clients, erased(NoConfig {}));
                plan.duration = Span::millis(END);
                plan.network.latency = latency;
                plan.network.loss = loss;
                plan.network.duplicate = duplicate;
                plan.network.order = order;
                plan.network.links = links;
                plan.network.corrupt = corrupt;
                plan.network.burst = burst;
                plan.network.wire = wire;
                plan.network.topology = topology;
                plan.network.refuse = refuse;
                plan.disk.sync_latency = sync_latency;
                (plan.processor, plan.clock) = all;
                (plan.nodes[0].processor, plan.nodes[0].clock) = (Some(first.0), Some(first.1));
                plan.workload = workload;
                plan.faults = faults;
                plan.expectations = vec![expecting(Expect::Metric {
                    name: "crashes".to_owned(),
                    min: Some(0),
                    max: None,
                })];
                plan
            })
        },
    )
}

/// Generates plans for scripted nodes that send, close, work and exit at random, with random
/// connection and CPU settings.
fn plan_with_settings() -> impl Strategy<Value = Plan> {
    let rules = vec((0u32..6, 0u8..5, vec((0u8..16, 0u32..6), 1..5)), 5..30);
    let timeouts = (span(), span(), span(), weighted(0.3, span()), weighted(0.3, span()));
    let flags = (proptest::bool::weighted(0.8), any::<bool>(), any::<bool>(), 1u32..4);
    (any_plan(), rules, timeouts, flags).prop_map(|(mut plan, rules, timeouts, flags)| {
        let count = u32::try_from(plan.nodes.len()).unwrap();
        let tick = Timer::Zulu(0);
        let rule = |(node, on, actions): (u32, u8, Vec<(u8, u32)>)| {
            let (on, body) = match on {
                0 => (On::Body(Body::Ping(0)), Body::Pong(0)),
                1 => (On::Established, Body::Bulk(100)),
                2 => (On::Stop, Body::Ping(0)),
                _ => (On::Timer(tick), Body::Ping(0)),
            };
            let action = |(action, n): (u8, u32)| match action {
                0 if on != On::Established => Do::Close(n % count),
                1 => Do::Connect(n % count),
                2 | 3 => Do::Work(n.into()),
                4 if n == 0 => Do::Exit,
                5 if n < 3 => Do::Append(n),
                _ => Do::Send(n % count, body),
            };
            (node % count, on, actions.into_iter().map(action).collect())
        };
        let ticks = |node| {
            [On::Boot, On::Timer(tick)].map(|on| (node, on, vec![Do::ArmRange(tick, 5, 60)]))
        };
        let rules: Vec<_> = rules.into_iter().map(rule).chain((0..count).flat_map(ticks)).collect();
        let reconnects = rules.iter().any(|(_, on, _)| *on == On::Established);
        plan.config = erased(Config { rules, needs_majority: false });
        plan.supervisor.restart_after = Some(Span::millis(7));
        plan.limits.waiting = 20_000;
        let (connections, drop_in_flight, power_off, cores) = flags;
        for planned in &mut plan.faults {
            if let (Fault::Crash(target), true) = (&planned.fault, power_off) {
                planned.fault = Fault::PowerOff(target.clone());
            }
        }
        let settings = plan.settings_mut();
        (settings.drop_in_flight, settings.cpu.cores) = (drop_in_flight, cores);
        let tcp = &mut settings.connections;
        tcp.enabled = Some(connections);
        (tcp.connect_timeout, tcp.user_timeout) = (timeouts.0 * 10, timeouts.1 * 10);
        if reconnects {
            // Without this minimum, two nodes could time out and reconnect every few nanoseconds
            // until the run ends.
            tcp.user_timeout = tcp.user_timeout.max(Span::millis(1));
        }
        (tcp.max_retransmit_timeout, tcp.keepalive) = (timeouts.2, timeouts.3);
        tcp.idle_timeout = timeouts.4.map(|span| span + Span::millis(5));
        plan
    })
}

/// Checks the consistency conditions that every record must satisfy.
fn check(plan: &Plan, record: &Record) -> Result<(), TestCaseError> {
    let (m, o) = (record.head.messages, record.head.operations);
    prop_assert_eq!(m.sent + m.duplicated, m.delivered + m.dropped.total() + m.in_flight);
    prop_assert_eq!(o.called, o.ok + o.failed + o.unknown);
    prop_assert_eq!(record.head.latency_ns.count, o.ok);
    let sums = |buckets: &[u64]| buckets.iter().sum::<u64>();
    let series = &record.series;
    let found = (sums(&series.called), sums(&series.ok), sums(&series.failed));
    prop_assert_eq!(found, (o.called, o.ok, o.failed));
    for band in &record.faults {
        let to = band.to_ns.unwrap_or(record.head.virtual_ns);
        prop_assert!(band.from_ns <= to && to <= record.head.virtual_ns, "{:?}", band);
    }
    let of_kind = |kind: &str| record.faults.iter().filter(|band| band.kind == kind).count();
    prop_assert!(of_kind("crash") <= usize::try_from(record.head.metrics["crashes"]).unwrap());
    prop_assert!(record.standings.is_sorted_by_key(|change| change.at_ns));
    // No node crashes twice without a restart. A node that ends the run down or paused is covered
    // by an unfinished fault.
    for node in 0..u32::try_from(plan.nodes.len()).unwrap() {
        let of = |change: &&rehearsal_sim::record::StatusChange| change.node == node;
        let health: Vec<Health> = record.standings.iter().filter(of).map(|c| c.health).collect();
        prop_assert_eq!(health[0], Health::Up);
        let twice_down = health.windows(2).any(|pair| pair == [Health::Down, Health::Down]);
        prop_assert!(!twice_down, "{:?}", health);
        let down = *health.last().unwrap() == Health::Down;
        let name = &plan.nodes[node as usize].name;
        let open = |kind: &str| {
            let mut bands = record.faults.iter().filter(|b| b.kind == kind && b.to_ns.is_none());
            bands.any(|band| band.nodes.contains(name))
        };
        prop_assert!(
            !down || ["crash", "cold-start", "crash-loop"].into_iter().any(open),
            "{} is down without an active crash or cold start",
            name
        );
        let paused = *health.last().unwrap() == Health::Paused;
        prop_assert!(!paused || open("pause"), "{} is paused without an active pause", name);
    }
    Ok(())
}

/// Checks conservation of messages on every link: each copy is delivered or dropped at most once,
/// and the remaining copies are in flight.
pub(crate) fn check_links(record: &Record) -> Result<(), TestCaseError> {
    let mut links: BTreeMap<String, i64> = BTreeMap::new();
    for row in record.trace.rows() {
        let change = match row.kind {
            RowKind::Send | RowKind::Duplicate => 1,
            RowKind::Deliver | RowKind::Drop => -1,
            _ => continue,
        };
        let address = row.address();
        let (link, _) = address.split_once(' ').expect("an address has a link");
        let in_flight = links.entry(link.to_owned()).or_default();
        *in_flight += change;
        prop_assert!(*in_flight >= 0, "{} delivered or dropped more copies than were sent", link);
    }
    let in_flight: i64 = links.values().sum();
    prop_assert_eq!(in_flight, i64::try_from(record.head.messages.in_flight).unwrap());
    Ok(())
}

/// Checks that the trace agrees with the counters, and that a crashed or paused node takes no
/// steps.
fn check_trace(plan: &Plan, record: &Record) -> Result<(), TestCaseError> {
    let rows = record.trace.rows();
    prop_assert!(rows.clone().is_sorted_by_key(|row| row.at_ns));
    let of = |kind| rows.clone().filter(|row| row.kind == kind).count() as u64;
    let (m, o) = (record.head.messages, record.head.operations);
    let found =
        (of(RowKind::Send), of(RowKind::Deliver), of(RowKind::Duplicate), of(RowKind::Drop));
    prop_assert_eq!(found, (m.sent, m.delivered, m.duplicated, m.dropped.total()));
    prop_assert_eq!(record.trace.violated_invariant(&m), None);
    check_links(record)?;
    prop_assert_eq!(of(RowKind::Call), o.called);
    let ended = of(RowKind::Reply);
    prop_assert!(o.ok + o.failed <= ended && ended <= o.called);
    let mut runs = vec![false; plan.nodes.len()];
    for row in rows {
        let Some(node) = row.node.map(|node| node as usize) else { continue };
        match (row.kind, &*row.text()) {
            (RowKind::Boot, _) => runs[node] = true,
            (RowKind::Fault, "resumes") => runs[node] = true,
            (RowKind::Fault, text) if text.starts_with("crashes") || text == "is paused" => {
                runs[node] = false;
            }
            (RowKind::Send | RowKind::Timer | RowKind::Note, _) => {
                prop_assert!(runs[node], "{:?}", row);
            }
            _ => {}
        }
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "full tier"]
    fn accounting_holds_and_runs_are_deterministic(plan in any_plan(), seed in any::<u64>()) {
        let traced = (BUSY.run)(&plan, seed, &RunOptions::TRACED);
        check(&plan, &traced)?;
        prop_assert_eq!(traced.trace.omitted, 0);
        if traced.head.violations.is_empty() {
            prop_assert_eq!(traced.head.verdict, RunVerdict::Pass);
        }
        check_trace(&plan, &traced)?;
        let quiet = (BUSY.run)(&plan, seed, &RunOptions::QUIET);
        let without = Record { trace: Trace::default(), by_node: Vec::new(), ..traced };
        prop_assert_eq!(&without, &quiet, "the trace changes nothing");
        let mut again = plan.clone();
        again.laws = Default::default();
        let again = (BUSY.run)(&again, seed, &RunOptions::QUIET);
        prop_assert_eq!(&again, &quiet, "a second run is identical");
        let lockstep = (BUSY.twins)(&plan, seed, &RunOptions::QUIET);
        prop_assert_eq!(lockstep.as_ref(), Ok(&quiet), "a lockstep run is identical");
    }

    #[test]
    #[ignore = "full tier"]
    fn accounting_holds_with_connections_and_cores(plan in plan_with_settings(), seed: u64) {
        let traced = (SCRIPTED.run)(&plan, seed, &RunOptions::TRACED);
        prop_assert_eq!(traced.trace.violated_invariant(&traced.head.messages), None);
        prop_assert_eq!(traced.head, (SCRIPTED.run)(&plan, seed, &RunOptions::QUIET).head);
    }

    #[test]
    #[ignore = "full tier"]
    fn accounting_holds_with_signals(mut plan in plan_with_settings(), kinds in vec(0u64..4, 16), seed: u64) {
        for (index, (planned, kind)) in plan.faults.clone().iter().zip(kinds).enumerate() {
            let grace = Span::millis(kind.saturating_sub(1) * 20);
            let refinement = match (&planned.fault, kind) {
                (Fault::Crash(_), 0) => ProcessFault::Kill,
                (Fault::Crash(_), _) => ProcessFault::Stop { grace },
                (Fault::Pause(_), 1..) => ProcessFault::Freeze,
                (Fault::CrashLoop { .. }, _) => {
                    ProcessFault::RollingRestart { grace, waits_for_health: kind % 2 == 0 }
                }
                _ => continue,
            };
            plan.settings_mut().process_faults.insert(index, refinement);
        }
        let traced = (SCRIPTED.run)(&plan, seed, &RunOptions::TRACED);
        prop_assert_eq!(traced.trace.violated_invariant(&traced.head.messages), None);
        prop_assert_eq!(traced.head, (SCRIPTED.run)(&plan, seed, &RunOptions::QUIET).head);
    }

    /// A bounded trace is a subsequence of the full trace, and reports how many rows it omits.
    #[test]
    #[ignore = "full tier"]
    fn a_bounded_trace_keeps_the_first_fault_and_the_end(plan in any_plan(), limit in 1usize..300) {
        let whole = (BUSY.run)(&plan, 1, &RunOptions::TRACED);
        let part = (BUSY.run)(&plan, 1, &RunOptions { trace_rows: limit, ..RunOptions::QUIET });
        prop_assert_eq!(&whole.head, &part.head);
        let (whole_head, whole, part) = (whole.head, whole.trace, part.trace);
        prop_assert!(part.len() <= limit);
        prop_assert_eq!(part.len() as u64 + part.omitted, whole.len() as u64);
        prop_assert_eq!(part.violated_invariant(&whole_head.messages), None);
        prop_assert_eq!(part.omitted == 0, part.window.is_empty());
        prop_assert_eq!(part.rows().last(), whole.rows().last());
        let first = |trace: &Trace| {
            trace.rows().find(|row| row.kind == RowKind::Fault).map(|row| row.to_row())
        };
        if limit >= 4 {
            prop_assert_eq!(first(&part), first(&whole));
        }
        let mut rest = whole.rows();
        prop_assert!(part.rows().all(|row| rest.any(|other| other == row)), "in order");
    }
}
