//! Compares transfer times with textbook formulas, and checks delivery under loss and crashes.

use rehearsal_protocols_testing::plan;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::{Distribution, KeyDistribution};
use rehearsal_sim::plan::{
    Fault, LinkCapacity, Load, Network, Place, PlaceLink, Plan, PlannedFault, RunOptions, Sharing,
    Target, Topology,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::Probability;
use rehearsal_sim::record::{Record, RunVerdict};
use rehearsal_sim::time::{SimTime, Span};
use serde_json::{Value, json};

fn transfer() -> &'static Entry {
    &rehearsal_protocols_basics::entries::TRANSFER
}
const MBIT: u64 = 1_000_000;
const MS: i64 = 1_000_000;

/// Each sender transfers one file to a single receiver, starting at 1 s, over a lossless network.
fn one_file_each(senders: u32, config: &Value) -> Plan {
    let mut plan = plan(transfer(), &[senders, 1], Vec::new());
    plan.config = (transfer().configure)(config).unwrap();
    plan.network = Network::default();
    let workload = plan.workload.as_mut().expect("the plan has a workload");
    workload.load = Load::Closed { users: senders, think: Distribution::Constant(Span::secs(1)) };
    (workload.start, workload.stop) = (SimTime::ZERO, Some(SimTime::ZERO + Span::millis(1001)));
    workload.keys = KeyDistribution::Uniform { count: 1 };
    plan
}

fn bandwidth(bandwidth: u64, sharing: Sharing) -> Option<LinkCapacity> {
    Some(LinkCapacity { bandwidth, queue: None, sharing })
}

/// Sets a linear topology of `links` hops, with the senders at one end and the receiver at the
/// other.
fn chain(plan: &mut Plan, links: usize, latency: Span, wire: Option<LinkCapacity>) {
    let last = u32::try_from(plan.nodes.len() - 1).unwrap();
    let at = |place: usize| match place {
        0 => (0..last).map(NodeId).collect(),
        place if place == links => vec![NodeId(last)],
        _ => Vec::new(),
    };
    let places = (0..=links).map(|n| Place { name: format!("place{n}"), nodes: at(n) }).collect();
    let link = |from: usize, to: usize| PlaceLink {
        from,
        to,
        latency: Distribution::Constant(latency),
        loss: Probability::NEVER,
        corrupt: Probability::NEVER,
        burst: None,
        wire,
    };
    let links = (0..links).flat_map(|n| [link(n, n + 1), link(n + 1, n)]).collect();
    plan.network.topology = Some(Topology { places, links });
}

fn run(plan: &Plan, files: i64) -> Record {
    let record = (transfer().run)(plan, 1, &RunOptions::QUIET);
    let head = &record.head;
    assert_eq!(head.verdict, RunVerdict::Pass, "{:?}", head.violations);
    assert_eq!(metric(&record, "files"), files);
    assert_eq!(metric(&record, "retransmissions"), 0);
    record
}

fn metric(record: &Record, name: &str) -> i64 {
    record.head.metrics[name]
}

/// With store-and-forward, P packets of L bits take hops * (L/B + d) + (P - 1) * L/B on links with
/// bandwidth B and latency d.
#[test]
fn transfer_time_matches_store_and_forward() {
    let time = |hops: usize, packets: i64, bytes: i64, latency: u64| {
        let config = json!({ "packets": packets, "packet_size": bytes, "ack_size": 0 });
        let mut plan = one_file_each(1, &config);
        chain(&mut plan, hops, Span::millis(latency), bandwidth(MBIT, Sharing::Fifo));
        let record = run(&plan, 1);
        let (hops, latency) = (i64::try_from(hops).unwrap(), i64::try_from(latency).unwrap() * MS);
        let transmission_ns = bytes * 8_000; // L/B in ns at 1 Mbit/s
        let took = metric(&record, "transfer_ns_max");
        assert_eq!(took, hops * (transmission_ns + latency) + (packets - 1) * transmission_ns);
        // Acknowledgements have size zero, so they take only the propagation delay.
        let whole = i64::try_from(record.head.latency_ns.max).unwrap();
        assert_eq!(whole, took + hops * latency);
        took
    };
    assert_eq!(time(3, 10, 1_500, 10), 174 * MS);
    assert_eq!(time(3, 1, 15_000, 10), 390 * MS);
    time(1, 7, 1, 3);
    time(5, 23, 977, 1);
}

/// A window of W bits limits throughput to min(B, W/RTT), where B is the bandwidth. The round-trip
/// time is one packet's transmission time plus twice the latency.
#[test]
fn the_window_limits_throughput() {
    let time = |window: i64, rounds: i64, bytes: i64, rate: u64, latency: i64| {
        let packets = window * rounds;
        let config = json!({
            "packets": packets, "packet_size": bytes, "ack_size": 0, "window": window,
            "timeout": "10s",
        });
        let mut plan = one_file_each(1, &config);
        plan.network.latency = Distribution::Constant(Span(u64::try_from(latency).unwrap()));
        plan.network.wire = bandwidth(rate, Sharing::Fifo);
        let transmission_ns = bytes * 8 * 1_000_000_000 / i64::try_from(rate).unwrap();
        let round_trip = transmission_ns + 2 * latency;
        let took = metric(&run(&plan, 1), "transfer_ns_max");
        let expected = if window * transmission_ns <= round_trip {
            // The sender transmits one window, then idles for the rest of the round trip.
            (rounds - 1) * round_trip + window * transmission_ns + latency
        } else {
            packets * transmission_ns + latency // the link is never idle
        };
        assert_eq!(took, expected, "window {window}, {rate} bit/s");
    };
    for window in [1, 2, 5, 10, 11, 12, 20, 51] {
        time(window, 8, 1_250, 8 * MBIT, 5 * MS); // 1.25 ms to send, 11.25 ms round trip
        time(window, 8, 1_250, 1_000 * MBIT, 50 * MS);
    }
    // A window of 65535 bytes with a 100 ms round trip and unlimited bandwidth gives 5.243 Mbit/s.
    let config = json!({ "packets": 510, "packet_size": 1285, "window": 51, "ack_size": 0 });
    let mut plan = one_file_each(1, &config);
    plan.network.latency = Distribution::Constant(Span::millis(50));
    let record = run(&plan, 1);
    let (bits, ns) = (510 * 1285 * 8, record.head.latency_ns.max);
    assert_eq!((ns, bits * 1_000_000_000 / ns), (1_000_000_000, 5_242_800));
}

/// When n files of size S use one link of bandwidth B, fair sharing completes all at n * S/B. With
/// FIFO, the mean completion time is (n + 1)/2 * S/B.
#[test]
fn completion_times_match_fair_and_fifo_sharing() {
    for senders in [1u32, 2, 3, 7, 10] {
        let n = i64::from(senders);
        let config = json!({ "packets": 20, "packet_size": 500, "ack_size": 0, "timeout": "10s" });
        let alone = 20 * 4 * MS; // S/B
        let mut plan = one_file_each(senders, &config);
        chain(&mut plan, 1, Span::ZERO, bandwidth(MBIT, Sharing::Fair));
        let record = run(&plan, n);
        assert_eq!(metric(&record, "transfer_ns_max"), n * alone);
        assert_eq!(metric(&record, "transfers_ns"), n * n * alone, "all end together");
        chain(&mut plan, 1, Span::ZERO, bandwidth(MBIT, Sharing::Fifo));
        let record = run(&plan, n);
        assert_eq!(metric(&record, "transfer_ns_max"), n * alone);
        assert_eq!(metric(&record, "transfers_ns") * 2, n * (n + 1) * alone);
    }
}

/// A light load with packet loss, duplication, and crashes of senders and receivers.
fn faulty_plan(acks: &str, window: u32) -> Plan {
    let crash = |at: u64, node: u32| {
        let target = Target::Nodes(vec![NodeId(node)]);
        let at = SimTime::ZERO + Span::millis(at);
        PlannedFault::once(at, Some(Span::millis(50)), Fault::Crash(target))
    };
    let faults = (0..20).map(|n| crash(2_000 + n * 700, u32::try_from(n % 4).unwrap())).collect();
    let mut plan = plan(transfer(), &[2, 2], faults);
    let config = json!({ "acks": acks, "window": window, "timeout": "30ms" });
    plan.config = (transfer().configure)(&config).unwrap();
    plan.network.loss = Probability::from_f64(0.1).unwrap();
    plan.network.duplicate = Probability::from_f64(0.1).unwrap();
    plan
}

#[test]
#[ignore = "full tier"]
fn packets_are_accepted_exactly_once_under_faults() {
    for (acks, window) in [("each", 0), ("each", 3), ("cumulative", 0), ("cumulative", 4)] {
        let record = (transfer().run)(&faulty_plan(acks, window), 1, &RunOptions::QUIET);
        assert_eq!(record.head.verdict, RunVerdict::Pass, "{:?}", record.head.violations);
        assert!(record.head.operations.ok > 1_000, "{:?}", record.head.operations);
        for name in ["retransmissions", "duplicate_packet", "receiver_forgot"] {
            assert!(metric(&record, name) > 0, "{acks}, {window}: no {name}");
        }
    }
}

#[test]
fn counts_duplicates_bug_is_detected() {
    for acks in ["each", "cumulative"] {
        let mut plan = faulty_plan(acks, 0);
        plan.bugs = vec![0];
        let record = (transfer().run)(&plan, 1, &RunOptions::QUIET);
        assert_eq!(record.head.violations[0].property, "received_once_and_whole");
    }
}
