//! Tests that random choices are independent: adding or removing one element of a run leaves the
//! other random outcomes unchanged.

use std::collections::BTreeMap;

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Fault, LinkRule, Plan};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::{Record, RowKind};
use rehearsal_sim::time::Span;

use crate::plans::*;
use crate::scripted_protocol::Body::{Ping, Pong};
use crate::scripted_protocol::Timer::Zulu;
use crate::scripted_protocol::{Do, On};

/// A plan in which each of three nodes pings the other two every 10 ms, 20 times, over a network
/// with loss and duplication. `more` adds further rules.
fn ping_mesh(servers: u32, more: &[(u32, On, &[Do])]) -> Plan {
    let mut rules = Vec::new();
    for node in 0..3 {
        rules.push((node, On::Boot, vec![Do::Arm(Zulu(0), 10)]));
        for n in 0..20 {
            let sends = (0..3).filter(|to| *to != node).map(|to| Do::Send(to, Ping(n.into())));
            let actions = sends.chain([Do::Arm(Zulu(n + 1), 10)]).collect();
            rules.push((node, On::Timer(Zulu(n)), actions));
        }
    }
    rules.extend(more.iter().map(|(node, on, actions)| (*node, *on, actions.to_vec())));
    let rules: Vec<(u32, On, &[Do])> = rules.iter().map(|(n, on, d)| (*n, *on, &d[..])).collect();
    let mut plan = scripted(servers, &rules);
    plan.network.latency =
        Distribution::Lognormal { median: Span::millis(5), p99: Span::millis(50) };
    plan.network.loss = probability(0.1);
    plan.network.duplicate = probability(0.1);
    plan
}

/// For each message ID, the outcome of each copy: when it arrived, or why it was dropped.
type Outcomes = BTreeMap<String, Vec<String>>;

fn outcomes(record: &Record) -> Outcomes {
    let mut outcomes = Outcomes::new();
    for row in record.trace.rows() {
        let outcome = match row.kind {
            RowKind::Deliver => format!("arrives at {}", row.at_ns),
            RowKind::Drop => format!("{} at {}", row.text(), row.at_ns),
            RowKind::Duplicate => "gets a copy".to_owned(),
            _ => continue,
        };
        outcomes.entry(row.address()).or_default().push(outcome);
    }
    outcomes
}

/// The IDs of the messages whose outcomes differ between two runs.
fn changed(a: &Outcomes, b: &Outcomes) -> Vec<String> {
    let all: std::collections::BTreeSet<&String> = a.keys().chain(b.keys()).collect();
    all.into_iter().filter(|address| a.get(*address) != b.get(*address)).cloned().collect()
}

fn all_on(changed: &[String], links: &[&str]) -> bool {
    changed.iter().all(|address| links.iter().any(|link| address.starts_with(link)))
}

#[test]
fn the_baseline_loses_and_duplicates_messages() {
    let record = run(&ping_mesh(3, &[]));
    let m = record.head.messages;
    assert_eq!(m.sent, 120);
    assert!(m.dropped.loss > 3 && m.duplicated > 3, "{m:?}");
}

#[test]
fn a_link_rule_affects_only_its_link() {
    let baseline = outcomes(&run(&ping_mesh(3, &[])));
    let mut plan = ping_mesh(3, &[]);
    plan.network.links = vec![LinkRule {
        from: vec![NodeId(0)],
        to: vec![NodeId(1)],
        latency: Some(Distribution::Constant(Span::millis(77))),
        loss: Some(probability(0.5)),
        duplicate: Some(probability(0.5)),
        ..LinkRule::default()
    }];
    let changed = changed(&baseline, &outcomes(&run(&plan)));
    assert!(changed.len() >= 15 && all_on(&changed, &["n1->n2 "]), "{changed:?}");
}

#[test]
fn a_partition_affects_only_the_messages_it_drops() {
    let baseline = outcomes(&run(&ping_mesh(3, &[])));
    let mut plan = ping_mesh(3, &[]);
    let cut = Fault::OneWay { from: nodes(&[0]), to: nodes(&[1]) };
    plan.faults = vec![fault(55, 50, cut)];
    let changed = changed(&baseline, &outcomes(&run(&plan)));
    let expected: Vec<String> = [10, 6, 7, 8, 9].map(|n| format!("n1->n2 Ping#{n}")).to_vec();
    assert_eq!(changed, expected);
}

/// Dropping any single message leaves the outcome of every other message unchanged.
#[test]
#[ignore = "full tier"]
fn dropping_one_message_affects_no_other() {
    let baseline = outcomes(&run(&ping_mesh(3, &[])));
    let links = (0..3).flat_map(|from| (0..3).map(move |to| (from, to)));
    for (from, to) in links.filter(|(from, to)| from != to) {
        for n in 1..=20 {
            let mut plan = ping_mesh(3, &[]);
            let cut = Fault::OneWay { from: nodes(&[from]), to: nodes(&[to]) };
            plan.faults = vec![fault(10 * n, 1, cut)];
            let expected = format!("n{}->n{} Ping#{n}", from + 1, to + 1);
            assert_eq!(changed(&baseline, &outcomes(&run(&plan))), [expected]);
        }
    }
}

#[test]
fn loss_on_one_link_only_removes_messages_there() {
    let baseline = outcomes(&run(&ping_mesh(3, &[])));
    let mut plan = ping_mesh(3, &[]);
    plan.network.links = vec![LinkRule {
        from: vec![NodeId(0)],
        to: vec![NodeId(1)],
        loss: Some(probability(0.6)),
        ..LinkRule::default()
    }];
    let lossy = outcomes(&run(&plan));
    let changed = changed(&baseline, &lossy);
    assert!(changed.len() >= 5 && all_on(&changed, &["n1->n2 "]), "{changed:?}");
    for address in changed {
        // A copy that still arrives does so at the same time as without the extra loss.
        let arrives = |outcome: &&String| outcome.starts_with("arrives");
        let left: Vec<&String> = lossy[&address].iter().filter(arrives).collect();
        assert!(
            left.iter().all(|outcome| baseline[&address].contains(outcome)),
            "{address}: {left:?}"
        );
    }
}

#[test]
fn every_copy_is_delivered_dropped_or_in_flight() {
    let mut plan = ping_mesh(3, &[]);
    plan.duration = Span::millis(180);
    plan.faults = vec![fault(55, 50, Fault::Crash(nodes(&[2])))];
    let record = run(&plan);
    let (mut copies, mut ended) = (BTreeMap::new(), BTreeMap::new());
    for row in record.trace.rows() {
        let count = match row.kind {
            RowKind::Send | RowKind::Duplicate => &mut copies,
            RowKind::Deliver | RowKind::Drop => &mut ended,
            _ => continue,
        };
        *count.entry(row.address()).or_insert(0u64) += 1;
    }
    let remaining = |(address, copies): (&String, &u64)| {
        let ended = ended.get(address).copied().unwrap_or(0);
        copies.checked_sub(ended).unwrap_or_else(|| panic!("{address}: {ended} of {copies}"))
    };
    let in_flight: u64 = copies.iter().map(remaining).sum();
    let m = record.head.messages;
    assert_eq!((in_flight, copies.values().sum::<u64>()), (m.in_flight, m.sent + m.duplicated));
    let all_kinds = [m.in_flight, m.duplicated, m.dropped.loss, m.dropped.down, m.delivered];
    assert!(all_kinds.iter().all(|count| *count > 0), "{m:?}");
}

#[test]
fn metrics_and_events_affect_no_message() {
    let baseline = run(&ping_mesh(3, &[]));
    let run_with = |what: &[Do]| {
        let more: Vec<(u32, On, &[Do])> = (0..20).map(|n| (0, On::Timer(Zulu(n)), what)).collect();
        run(&ping_mesh(3, &more))
    };
    // Counters and gauges are not events, so they change neither the trace nor the digest.
    let measured = run_with(&[Do::Count(3), Do::Gauge(9)]);
    assert_eq!((measured.head.metrics["things"], measured.head.metrics["depth_max"]), (60, 9));
    assert_eq!((&measured.trace, &measured.head.digest), (&baseline.trace, &baseline.head.digest));
    // Emitted events change the digest, but not the outcome of any message.
    let with_events = run_with(&[Do::Mark(5)]);
    assert_ne!(with_events.head.digest, baseline.head.digest);
    assert_eq!(changed(&outcomes(&baseline), &outcomes(&with_events)), Vec::<String>::new());
}

#[test]
fn a_loss_fault_only_removes_messages() {
    let baseline = outcomes(&run(&ping_mesh(3, &[])));
    let mut plan = ping_mesh(3, &[]);
    plan.faults = vec![fault(55, 50, Fault::Loss(probability(0.5)))];
    let lossy = outcomes(&run(&plan));
    let changed = changed(&baseline, &lossy);
    assert!(changed.len() > 5);
    for address in changed {
        let lost = lossy[&address].iter().filter(|outcome| outcome.contains("lost")).count();
        let before = baseline[&address].iter().filter(|outcome| outcome.contains("lost")).count();
        assert!(lost > before, "{address}: {:?} {:?}", baseline[&address], lossy[&address]);
    }
}

#[test]
fn a_crash_affects_only_the_messages_of_its_node() {
    let baseline = outcomes(&run(&ping_mesh(3, &[])));
    let mut plan = ping_mesh(3, &[]);
    plan.faults = vec![fault(55, 0, Fault::Crash(nodes(&[2])))];
    let changed = changed(&baseline, &outcomes(&run(&plan)));
    assert!(changed.len() > 20 && all_on(&changed, &["n3->", "n1->n3 ", "n2->n3 "]), "{changed:?}");
}

#[test]
fn other_message_kinds_and_idle_nodes_have_no_effect() {
    let baseline = outcomes(&run(&ping_mesh(3, &[])));
    // n1 also sends pongs on the same links at the same times, makes random choices and arms random
    // timers.
    let pongs: &[Do] =
        &[Do::Send(1, Pong(1)), Do::Send(2, Pong(2)), Do::Pick(6), Do::ArmRange(Zulu(99), 1, 9)];
    let more: Vec<(u32, On, &[Do])> = (0..20).map(|n| (0, On::Timer(Zulu(n)), pongs)).collect();
    let with_pongs = outcomes(&run(&ping_mesh(3, &more)));
    let changed_by_pongs = changed(&baseline, &with_pongs);
    assert!(
        changed_by_pongs.iter().all(|address| address.contains("Pong")),
        "{changed_by_pongs:?}"
    );
    assert_eq!(changed_by_pongs.len(), 40);
    assert_eq!(changed(&baseline, &outcomes(&run(&ping_mesh(4, &[])))), Vec::<String>::new());
}

#[test]
fn an_extra_message_affects_only_later_ones_of_its_kind_and_link() {
    let baseline = outcomes(&run(&ping_mesh(3, &[])));
    let extra: &[Do] = &[Do::Send(1, Ping(999))];
    let with = outcomes(&run(&ping_mesh(3, &[(0, On::Timer(Zulu(10)), extra)])));
    let changed = changed(&baseline, &with);
    let later: Vec<u32> =
        changed.iter().map(|a| a.strip_prefix("n1->n2 Ping#").unwrap().parse().unwrap()).collect();
    assert!(later.iter().all(|n| *n > 11) && later.len() >= 8, "{changed:?}");
}

#[test]
fn picks_are_independent_of_other_nodes_and_of_timers() {
    let picks = |more: &[(u32, On, &[Do])]| {
        let pick: &[Do] = &[Do::Pick(1_000_000), Do::Pick(1_000_000)];
        let later: &[Do] = &[Do::Arm(Zulu(9), 50)];
        let mut rules = vec![(0, On::Boot, later), (1, On::Boot, later)];
        rules.extend([(0, On::Timer(Zulu(9)), pick), (1, On::Timer(Zulu(9)), pick)]);
        rules.extend(more);
        let record = run(&scripted(2, &rules));
        let picked = |node| -> Vec<String> {
            let notes = notes(&record, node).into_iter();
            notes.filter(|note| note.contains("Picked")).collect()
        };
        (picked(0), picked(1))
    };
    let (first, second) = picks(&[]);
    assert_ne!(first[0], first[1]);
    assert_ne!(first, second);
    let busy: &[Do] = &[Do::ArmRange(Zulu(0), 1, 9), Do::Append(1), Do::Send(1, Ping(1))];
    assert_eq!(picks(&[(0, On::Boot, busy)]), (first.clone(), second.clone()));
    let (longer, same) = picks(&[(0, On::Timer(Zulu(9)), &[Do::Pick(5)])]);
    assert_eq!((&longer[..2], same), (&first[..], second));
}

/// Adding a server shifts the node IDs of all clients. Their random streams do not change, because
/// streams are keyed by role and index within the role.
#[test]
fn adding_a_server_does_not_change_client_randomness() {
    let with_servers = |servers: u32| {
        let client = servers;
        let actions: Vec<Do> =
            (0..30).map(|n| Do::Send(0, Ping(n))).chain([Do::Pick(1_000)]).collect();
        let mut plan = scripted_with_clients(servers, 1, &[(client, On::Boot, &actions)]);
        plan.network.latency =
            Distribution::Lognormal { median: Span::millis(5), p99: Span::millis(50) };
        plan.network.loss = probability(0.3);
        let record = run(&plan);
        (outcomes(&record), notes(&record, client))
    };
    let three = with_servers(3);
    assert!(three.0.len() == 30 && !three.1.is_empty(), "{three:?}");
    assert_eq!(three, with_servers(4));
}

/// A plan caches its compiled distributions and shares them with its clones. A modified plan must
/// not use the stale cache.
#[test]
fn a_modified_plan_does_not_use_a_stale_cache() {
    let mut plan = ping_mesh(3, &[]);
    let before = run(&plan);
    plan.network.loss = probability(1.0);
    let after = run(&plan);
    assert!(before.head.messages.delivered > 0);
    assert_eq!((after.head.messages.delivered, after.head.messages.dropped.loss > 0), (0, true));
    let copy = plan.clone();
    plan.network.loss = probability(0.0);
    assert_eq!(run(&plan).head.messages.dropped.loss, 0);
    assert_eq!(run(&copy).head.digest, after.head.digest);
}
