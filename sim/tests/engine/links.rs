//! Tests link bandwidth, multi-hop routing and link faults. Every expected value can be derived
//! from the plan.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{
    Burst, Change, Fault, LinkCapacity, LinkRule, LinkSelector, NetworkChange, Place, PlaceLink,
    Plan, Scope, Sharing, Target, Topology,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::Probability;
use rehearsal_sim::record::{Record, RowKind};
use rehearsal_sim::time::Span;

use crate::plans::*;
use crate::scripted_protocol::Body::{Bulk, Ping, Pong};
use crate::scripted_protocol::Timer::Zulu;
use crate::scripted_protocol::{Do, On};

const MBIT: u64 = 1_000_000;

fn wire(bandwidth: u64, sharing: Sharing) -> Option<LinkCapacity> {
    Some(LinkCapacity { bandwidth, queue: None, sharing })
}

fn link(from: usize, to: usize, latency: u64) -> PlaceLink {
    PlaceLink {
        from,
        to,
        latency: Distribution::Constant(Span::millis(latency)),
        loss: Probability::NEVER,
        corrupt: Probability::NEVER,
        burst: None,
        wire: None,
    }
}

/// Builds a topology from named places with their nodes, and bidirectional links given as `(place,
/// place, latency in ms)`.
fn topology(places: &[(&str, &[u32])], links: &[(usize, usize, u64)]) -> Topology {
    let place = |(name, ids): &(&str, &[u32])| Place {
        name: (*name).to_owned(),
        nodes: ids.iter().map(|id| NodeId(*id)).collect(),
    };
    let both = |(a, b, ms): &(usize, usize, u64)| [link(*a, *b, *ms), link(*b, *a, *ms)];
    Topology {
        places: places.iter().map(place).collect(),
        links: links.iter().flat_map(both).collect(),
    }
}

/// The ID of each delivered message, with its arrival time in milliseconds.
fn arrivals(record: &Record) -> Vec<(String, u64)> {
    deliveries(record).into_iter().map(|(address, at)| (address, at / MS)).collect()
}

fn arrived(found: &[(&str, u64)]) -> Vec<(String, u64)> {
    found.iter().map(|(address, at)| ((*address).to_owned(), *at)).collect()
}

/// The ID of each dropped message with the reason, in trace order.
fn drops(record: &Record) -> Vec<String> {
    let rows = record.trace.rows().filter(|row| row.kind == RowKind::Drop);
    rows.map(|row| format!("{} {}", row.address(), row.text())).collect()
}

/// A plan in which n1 performs `actions` when it boots.
fn sends(servers: u32, actions: &[Do]) -> Plan {
    scripted(servers, &[(0, On::Boot, actions)])
}

/// Store-and-forward delay is `hops * (L/B + d) + (P - 1) * L/B`. With three hops, P = 10 packets
/// of L = 12 kbit, B = 1 Mbit/s and d = 10 ms, that is 174 ms. The same data in one message takes
/// 390 ms.
#[test]
fn packets_are_stored_and_forwarded() {
    let mut chain = topology(
        &[("a", &[0]), ("b", &[]), ("c", &[]), ("d", &[1])],
        &[(0, 1, 10), (1, 2, 10), (2, 3, 10)],
    );
    chain.links.iter_mut().for_each(|link| link.wire = wire(MBIT, Sharing::Fifo));
    let last = |actions: &[Do]| {
        let mut plan = sends(2, actions);
        plan.network.topology = Some(chain.clone());
        deliveries(&run(&plan)).last().expect("a delivery").1
    };
    assert_eq!(last(&[Do::Send(1, Bulk(1_500)); 10]), 174 * MS);
    assert_eq!(last(&[Do::Send(1, Bulk(15_000))]), 390 * MS);
}

/// Equal transfers finish together on a fairly shared link, and one after the other on a FIFO link.
/// Each also has 1 ms of latency.
#[test]
fn transfers_share_a_link_or_queue_for_it() {
    let mut plan =
        sends(3, &[Do::Send(1, Bulk(1_250)), Do::Send(1, Bulk(1_250)), Do::Send(2, Bulk(1_250))]);
    plan.network.wire = wire(MBIT, Sharing::Fifo);
    let one = [("n1->n2 Bulk#1", 11), ("n1->n3 Bulk#1", 11), ("n1->n2 Bulk#2", 21)];
    assert_eq!(arrivals(&run(&plan)), arrived(&one), "each link has its own bandwidth");
    plan.network.wire = wire(MBIT, Sharing::Fair);
    plan.laws = Default::default();
    let both = [("n1->n3 Bulk#1", 11), ("n1->n2 Bulk#1", 21), ("n1->n2 Bulk#2", 21)];
    assert_eq!(arrivals(&run(&plan)), arrived(&both));
}

#[test]
fn a_full_link_queue_drops_and_counts_messages() {
    let mut plan = sends(2, &[Do::Send(1, Bulk(1_000)); 5]);
    plan.network.wire =
        Some(LinkCapacity { bandwidth: MBIT, queue: Some(3_000), sharing: Sharing::Fifo });
    let record = run(&plan);
    let counts = (record.head.messages.delivered, record.head.messages.dropped.overflow);
    assert_eq!(counts, (3, 2));
    assert_eq!(record.head.metrics["messages_overflowed"], 2);
    let expected = [4, 5].map(|n| format!("n1->n2 Bulk#{n} the queue of the link is full"));
    assert_eq!(drops(&record), expected);
}

/// A bandwidth fault also slows transmissions that are in progress. If the link has no limit of its
/// own, queued messages are released when the fault ends.
#[test]
fn bandwidth_changes_while_messages_are_being_sent() {
    let change = |rate| {
        Fault::Weather(NetworkChange { change: Change::Bandwidth(rate), scope: Scope::default() })
    };
    // The message needs 10 ms at 1 Mbit/s. It gets 4 ms at full rate, 20 ms at a tenth of the rate,
    // and another 4 ms at full rate.
    let mut plan = sends(2, &[Do::Send(1, Bulk(1_250))]);
    plan.network.wire = wire(MBIT, Sharing::Fair);
    plan.faults = vec![fault(4, 20, change(MBIT / 10))];
    assert_eq!(arrivals(&run(&plan)), arrived(&[("n1->n2 Bulk#1", 29)]));

    let mut plan = scripted(
        2,
        &[
            (0, On::Boot, &[Do::Arm(Zulu(0), 2)]),
            (0, On::Timer(Zulu(0)), &[Do::Send(1, Bulk(1_250)), Do::Send(1, Bulk(1_250))]),
        ],
    );
    plan.faults = vec![fault(1, 20, change(MBIT))];
    let found = [("n1->n2 Bulk#1", 13), ("n1->n2 Bulk#2", 22)];
    assert_eq!(arrivals(&run(&plan)), arrived(&found));
}

#[test]
fn a_corrupt_message_is_dropped_on_arrival() {
    let mut plan = sends(3, &[Do::Send(1, Ping(1)), Do::Send(2, Ping(2))]);
    plan.network.links = vec![LinkRule {
        from: vec![NodeId(0)],
        to: vec![NodeId(1)],
        corrupt: Some(probability(1.0)),
        ..LinkRule::default()
    }];
    let record = run(&plan);
    assert_eq!(arrivals(&record), arrived(&[("n1->n3 Ping#1", 1)]));
    assert_eq!(drops(&record), ["n1->n2 Ping#1 it arrives corrupt"]);
    assert_eq!(record.head.messages.dropped.corrupt, 1);
    let dropped_row = record.trace.rows().find(|row| row.kind == RowKind::Drop).expect("a row");
    assert_eq!(dropped_row.at_ns, MS, "on arrival");
}

#[test]
fn link_rules_can_select_message_kinds() {
    let mut plan = sends(2, &[Do::Send(1, Ping(1)), Do::Send(1, Pong(1)), Do::Send(1, Bulk(9))]);
    let all = vec![NodeId(0), NodeId(1)];
    plan.network.links = vec![
        LinkRule {
            from: all.clone(),
            to: all.clone(),
            messages: vec![1, 2],
            latency: Some(Distribution::Constant(Span::millis(7))),
            ..LinkRule::default()
        },
        LinkRule {
            from: all.clone(),
            to: all,
            messages: vec![2],
            loss: Some(probability(1.0)),
            ..LinkRule::default()
        },
    ];
    let record = run(&plan);
    assert_eq!(arrivals(&record), arrived(&[("n1->n2 Ping#1", 1), ("n1->n2 Pong#1", 7)]));
    assert_eq!(drops(&record), ["n1->n2 Bulk#1 lost"]);
}

#[test]
fn a_live_host_refuses_messages_to_a_crashed_process() {
    let mut plan = scripted(
        3,
        &[
            (0, On::Incarnation(0), &[Do::Arm(Zulu(0), 20)]),
            (0, On::Timer(Zulu(0)), &[Do::Send(1, Pong(1))]),
            (0, On::Refused, &[Do::Send(2, Ping(2))]),
        ],
    );
    plan.network.refuse = true;
    plan.network.latency = Distribution::Constant(Span::millis(3));
    plan.faults = vec![fault(10, 0, Fault::Crash(nodes(&[1])))];
    let record = run(&plan);
    assert_eq!(
        arrivals(&record),
        arrived(&[("n1->n3 Ping#1", 29)]),
        "the refusal arrives at 26 ms"
    );
    let dropped = record.head.messages.dropped;
    assert_eq!((dropped.refused, dropped.down), (1, 0));
    let noted = notes(&record, 0).pop().expect("an event");
    assert!(noted.contains("Refused { to: 1, kind: 1, clock: 26000000 }"), "{noted}");

    // A sender that crashes before the refusal arrives does not receive it, even after a restart.
    plan.faults.push(fault(24, 1, Fault::Crash(nodes(&[0]))));
    assert!(arrivals(&run(&plan)).is_empty());
    // The refusal is also lost if the link back to the sender is cut.
    plan.faults.pop();
    plan.faults.push(fault(21, 50, Fault::OneWay { from: nodes(&[1]), to: nodes(&[0]) }));
    assert!(arrivals(&run(&plan)).is_empty());
    // Without `refuse`, the message is dropped silently.
    plan.faults.pop();
    plan.network.refuse = false;
    plan.laws = Default::default();
    let silent = run(&plan);
    assert!(arrivals(&silent).is_empty());
    assert_eq!((silent.head.messages.dropped.refused, silent.head.messages.dropped.down), (0, 1));
}

/// A topology with three routes from a to d: via b in 4 ms, via c in 6 ms, and a direct link of 9
/// ms.
fn square() -> Topology {
    topology(
        &[("a", &[0, 2]), ("b", &[]), ("c", &[]), ("d", &[1])],
        &[(0, 3, 9), (0, 2, 3), (2, 3, 3), (0, 1, 2), (1, 3, 2)],
    )
}

/// A plan on the square topology in which n1 sends to n2 at 10, 20 and 30 ms.
fn square_plan() -> Plan {
    let mut plan = scripted(
        3,
        &[
            (0, On::Boot, &[Do::Arm(Zulu(0), 10), Do::Send(2, Ping(0))]),
            (0, On::Timer(Zulu(0)), &[Do::Send(1, Ping(1)), Do::Arm(Zulu(1), 10)]),
            (0, On::Timer(Zulu(1)), &[Do::Send(1, Ping(2)), Do::Arm(Zulu(2), 10)]),
            (0, On::Timer(Zulu(2)), &[Do::Send(1, Ping(3))]),
        ],
    );
    plan.network.topology = Some(square());
    plan
}

/// A fault that cuts both directions of the given links, identified by their index in `square`.
fn cut(links: &[usize]) -> Fault {
    Fault::CutLinks(links.iter().flat_map(|link| [link * 2, link * 2 + 1]).collect())
}

#[test]
fn messages_take_the_shortest_remaining_route() {
    let mut plan = square_plan();
    let found = |plan: &Plan| arrivals(&run(plan));
    let at_home = ("n1->n3 Ping#1", 1);
    let times = |a, b, c| {
        arrived(&[at_home, ("n1->n2 Ping#1", a), ("n1->n2 Ping#2", b), ("n1->n2 Ping#3", c)])
    };
    assert_eq!(found(&plan), times(14, 24, 34));
    plan.faults = vec![fault(15, 10, cut(&[4]))];
    assert_eq!(found(&plan), times(14, 26, 34), "rerouted until the link heals");
    plan.faults.push(fault(25, 0, cut(&[2, 3])));
    assert_eq!(found(&plan), times(14, 26, 39));
    // All links from a are cut, so no route remains.
    plan.faults = vec![fault(15, 0, cut(&[0, 1, 3]))];
    let record = run(&plan);
    assert_eq!(arrivals(&record), arrived(&[at_home, ("n1->n2 Ping#1", 14)]));
    assert_eq!(record.head.messages.dropped.no_route, 2);
    assert_eq!(record.faults[0].kind, "cut");
}

/// When the message reaches b, the link to d has been cut. It returns to a and continues via c.
#[test]
fn each_hop_uses_the_current_routes() {
    let mut plan = square_plan();
    plan.faults = vec![fault(11, 0, cut(&[4]))];
    let first = ("n1->n2 Ping#1".to_owned(), 10 + 2 + 2 + 6);
    assert!(arrivals(&run(&plan)).contains(&first));
    // If no route remains from b, the message is dropped there.
    plan.faults = vec![fault(11, 0, cut(&[0, 1, 2, 4]))];
    let record = run(&plan);
    assert_eq!(drops(&record)[0], "n1->n2 Ping#1 no route leads to the receiver");
}

#[test]
fn route_ties_prefer_fewer_hops_and_then_plan_order() {
    let delivered = |links: &[(usize, usize, u64)]| {
        let mut plan = sends(2, &[Do::Send(1, Ping(1))]);
        let mut routes = topology(&[("a", &[0]), ("b", &[]), ("c", &[]), ("d", &[1])], links);
        // Messages routed via b are lost, which reveals the chosen route.
        let lossy = |link: &&mut PlaceLink| link.from == 1 || link.to == 1;
        routes.links.iter_mut().filter(lossy).for_each(|link| link.loss = Probability::ALWAYS);
        plan.network.topology = Some(routes);
        run(&plan).head.messages.delivered
    };
    assert_eq!(delivered(&[(0, 1, 2), (1, 3, 2), (0, 2, 2), (2, 3, 2)]), 0);
    assert_eq!(delivered(&[(0, 2, 2), (2, 3, 2), (0, 1, 2), (1, 3, 2)]), 1);
    assert_eq!(delivered(&[(0, 1, 2), (1, 3, 2), (0, 3, 4)]), 1, "fewer links");
    assert_eq!(
        delivered(&[(0, 1, 0), (1, 3, 0), (0, 3, 0)]),
        1,
        "fewer links, even with zero latency"
    );
}

/// A plan in which n1 sends to n2 and n3 at 1, 11 and 21 ms, and n2 sends to n1 at 1 and 11 ms.
fn exchange() -> Plan {
    let to_both = |n: u8| {
        let number = u32::from(n);
        [Do::Send(1, Ping(number)), Do::Send(2, Pong(number)), Do::Arm(Zulu(n), 10)]
    };
    scripted(
        3,
        &[
            (0, On::Boot, &[Do::Arm(Zulu(0), 1)]),
            (1, On::Boot, &[Do::Arm(Zulu(0), 1)]),
            (0, On::Timer(Zulu(0)), &to_both(1)),
            (0, On::Timer(Zulu(1)), &to_both(2)),
            (0, On::Timer(Zulu(2)), &to_both(3)[..2]),
            (1, On::Timer(Zulu(0)), &[Do::Send(0, Ping(1)), Do::Arm(Zulu(1), 10)]),
            (1, On::Timer(Zulu(1)), &[Do::Send(0, Ping(2))]),
        ],
    )
}

fn during(change: Change, ends: LinkSelector, messages: &[usize]) -> Plan {
    let scope = Scope { ends, messages: messages.to_vec() };
    let mut plan = exchange();
    plan.faults = vec![fault(10, 30, Fault::Weather(NetworkChange { change, scope }))];
    plan
}

#[test]
fn clogged_messages_wait_for_the_end_and_keep_their_order() {
    let found = |ends| {
        let record = run(&during(Change::Clog, ends, &[]));
        assert_eq!((record.head.messages.dropped.total(), record.head.metrics["clogs"]), (0, 1));
        arrivals(&record)
    };
    let before = [("n1->n2 Ping#1", 2), ("n1->n3 Pong#1", 2), ("n2->n1 Ping#1", 2)];
    let late = |rest: &[(&str, u64)]| {
        let mut all = arrived(&before);
        all.extend(arrived(rest));
        all.sort_by_key(|(_, at)| *at);
        all
    };
    let (two, three) = ("n1->n2 Ping#2", "n1->n2 Ping#3");
    let others = [("n1->n3 Pong#2", 12), ("n1->n3 Pong#3", 22)];
    let sorted = |mut found: Vec<(String, u64)>| {
        found.sort_by(|a, b| (a.1, &a.0).cmp(&(b.1, &b.0)));
        found
    };
    let at = LinkSelector::At(vec![nodes(&[1])]);
    let held = [(two, 41), ("n2->n1 Ping#2", 41), (three, 41), others[0], others[1]];
    assert_eq!(sorted(found(at)), sorted(late(&held)));
    let one_way = LinkSelector::Directed { from: vec![nodes(&[0])], to: vec![nodes(&[1])] };
    let held = [(two, 41), (three, 41), ("n2->n1 Ping#2", 12), others[0], others[1]];
    assert_eq!(sorted(found(one_way)), sorted(late(&held)));
}

#[test]
fn network_faults_affect_only_their_scope() {
    let slow = || Change::Latency(Distribution::Constant(Span::millis(5)));
    let count = |change: Change, ends: LinkSelector, messages: &[usize]| {
        let record = run(&during(change, ends, messages));
        arrivals(&record)
            .into_iter()
            .filter(|(_, at)| matches!(at, 16 | 26))
            .map(|(a, _)| a)
            .collect::<Vec<_>>()
    };
    let some = |ids: &[u32]| vec![nodes(ids)];
    assert_eq!(count(slow(), LinkSelector::All, &[]).len(), 5);
    assert_eq!(count(slow(), LinkSelector::All, &[1]), ["n1->n3 Pong#2", "n1->n3 Pong#3"]);
    let from_n2 = LinkSelector::Directed { from: some(&[1]), to: vec![] };
    assert_eq!(count(slow(), from_n2, &[]), ["n2->n1 Ping#2"]);
    let to_n2 = LinkSelector::Directed { from: vec![], to: some(&[1]) };
    assert_eq!(count(slow(), to_n2, &[]), ["n1->n2 Ping#2", "n1->n2 Ping#3"]);
    let between = LinkSelector::Between(some(&[0]), some(&[1]));
    assert_eq!(count(slow(), between.clone(), &[]).len(), 3);

    let counts = |change: Change| {
        let m = run(&during(change, between.clone(), &[])).head.messages;
        (m.sent, m.delivered, m.duplicated, m.dropped.loss, m.dropped.corrupt)
    };
    assert_eq!(counts(Change::Loss(probability(1.0))), (8, 5, 0, 3, 0));
    assert_eq!(counts(Change::Duplicate(probability(1.0))), (8, 11, 3, 0, 0));
    assert_eq!(counts(Change::Corrupt(probability(1.0))), (8, 5, 0, 0, 3));
    let burst = Burst { begins: probability(1.0), ends: probability(0.0), loss: probability(1.0) };
    assert_eq!(counts(Change::Burst(burst)), (8, 5, 0, 3, 0));
    // A fault whose scope matches no link counts as missed.
    let nobody = LinkSelector::Directed { from: vec![Target::Leader], to: vec![] };
    let record = run(&during(slow(), nobody, &[]));
    assert_eq!(record.head.metrics["faults_missed"], 1);
}

/// Each node's links are clogged from a random time in the first half of the fault until a random
/// time in the second half.
#[test]
fn a_swizzle_clogs_node_by_node() {
    for seed in 0..20 {
        let mut plan = exchange();
        let all = Target::Nodes((0..3).map(NodeId).collect());
        plan.faults = vec![fault(100, 100, Fault::Swizzle(vec![all]))];
        let record = run_seeded(&plan, seed);
        let of = |text: &str| {
            let rows = record.trace.rows();
            let rows = rows.filter(|row| row.kind == RowKind::Fault && row.text() == text);
            rows.map(|row| (row.at_ns, row.node)).collect::<Vec<_>>()
        };
        let (begun, ended) = (of("is clogged"), of("is unclogged"));
        assert_eq!((begun.len(), ended.len()), (3, 3));
        assert!(begun.iter().all(|(at, _)| (100 * MS..150 * MS).contains(at)), "{begun:?}");
        assert!(ended.iter().all(|(at, _)| (150 * MS..200 * MS).contains(at)), "{ended:?}");
        assert!(begun[0].0 < begun[2].0 && ended[0].0 < ended[2].0, "each at its own time");
        assert_eq!(record.head.metrics["clogs"], 3);
    }
}

/// Injects a fault, after which every server sends to every other. Returns, for each server, itself
/// and the servers whose messages it received.
fn connectivity(servers: u32, seed: u64, what: Fault) -> Vec<Vec<u32>> {
    let others = |me: u32| (0..servers).filter(move |to| *to != me);
    let rules: Vec<(u32, On, Vec<Do>)> = (0..servers)
        .flat_map(|me| {
            let sends = others(me).map(|to| Do::Send(to, Ping(me))).collect();
            [(me, On::Boot, vec![Do::Arm(Zulu(0), 20)]), (me, On::Timer(Zulu(0)), sends)]
        })
        .collect();
    let rules: Vec<(u32, On, &[Do])> = rules.iter().map(|(n, on, d)| (*n, *on, &d[..])).collect();
    let mut plan = scripted(servers, &rules);
    plan.faults = vec![fault(10, 0, what)];
    let record = run_seeded(&plan, seed);
    let number = |node: &str| node[1..].parse::<u32>().expect("a server") - 1;
    let mut received: Vec<Vec<u32>> = (0..servers).map(|me| vec![me]).collect();
    for (address, _) in deliveries(&record) {
        let (from, rest) = address.split_once("->").expect("an address");
        let to = rest.split(' ').next().expect("a receiver");
        received[number(to) as usize].push(number(from));
    }
    for received in &mut received {
        received.sort_unstable();
    }
    received
}

#[test]
fn a_ring_partition_gives_each_server_a_different_majority() {
    for (servers, seed) in [(3, 1), (4, 1), (5, 1), (5, 2), (6, 3), (7, 4)] {
        let mut received = connectivity(servers, seed, Fault::Ring);
        let most = servers as usize / 2 + 1;
        assert!(received.iter().all(|received| received.len() == most), "{received:?}");
        received.sort();
        received.dedup();
        assert_eq!(received.len(), servers as usize, "no two the same: {received:?}");
    }
    assert_ne!(
        connectivity(5, 1, Fault::Ring),
        connectivity(5, 2, Fault::Ring),
        "the ring order is random"
    );
    // With two servers, a majority is both of them, so no link is cut.
    assert_eq!(connectivity(2, 1, Fault::Ring), [[0, 1], [0, 1]]);
}

#[test]
fn only_the_bridge_node_reaches_both_halves() {
    for seed in 1..=5 {
        let received = connectivity(6, seed, Fault::Bridge(nodes(&[2])));
        assert_eq!(received[2], [0, 1, 2, 3, 4, 5]);
        let mut halves: Vec<&Vec<u32>> = [0, 1, 3, 4, 5].map(|n: usize| &received[n]).into();
        halves.sort();
        halves.dedup();
        let [a, b] = halves[..] else { panic!("two halves: {received:?}") };
        assert!(a.len() + b.len() == 7 && a.len().abs_diff(b.len()) == 1, "{received:?}");
        let both: Vec<&u32> = a.iter().filter(|n| b.contains(n)).collect();
        assert_eq!(both, [&2]);
    }
    assert_ne!(
        connectivity(6, 1, Fault::Bridge(nodes(&[2]))),
        connectivity(6, 2, Fault::Bridge(nodes(&[2]))),
        "the halves are random"
    );
}
