//! Tests that a small example of each anomaly is reported under the right name.

use rehearsal_check::Verdict;
use rehearsal_check::transactions::{
    Anomaly, Axiom, Cycle, IsolationRequirement, Level, RequiredEdges, Transactions, list_append,
    rw_register,
};
use rehearsal_core::service::Outcome;

use crate::transactions::history::{
    Rng, a, add, by_one_client, case_count, concurrent, consecutive, invocation, l, names, r,
    require, show, w,
};
use crate::transactions::store::{Shape, StoreKind, run};

fn found(log: &Transactions) -> Vec<String> {
    let report = list_append(log, require(Level::StrictSerializable));
    check_explanations(&report);
    names(&report)
}

/// Prints each explanation, and asserts that it is short and complete.
fn check_explanations(report: &rehearsal_check::transactions::IsolationReport) {
    for finding in &report.findings {
        let explanation = &finding.explanation;
        println!("{}", explanation.sentence);
        for line in &explanation.details {
            println!("    {line}");
        }
        assert!(!explanation.expected.is_empty());
        assert!((1..=6).contains(&explanation.bars.len()), "{:?}", explanation.bars);
        assert_eq!(explanation.bars.iter().filter(|bar| bar.is_blamed).count(), 1);
    }
}

/// The anomalies found when checking a register history for serializability.
fn in_registers(log: &Transactions) -> Vec<String> {
    let report = rw_register(log, require(Level::Serializable));
    check_explanations(&report);
    names(&report)
}

/// Marks the first transaction as aborted.
fn first_fails(mut log: Transactions) -> Transactions {
    log.calls[0].outcome = Outcome::Failed;
    log
}

#[test]
fn list_dependency_cycles_are_classified() {
    let g0 =
        concurrent(&[&[a(1, 1), a(2, 1)], &[a(1, 2), a(2, 2)], &[l(1, &[1, 2]), l(2, &[2, 1])]]);
    assert_eq!(found(&g0)[0], "G0");
    let g1c = concurrent(&[&[a(1, 1), l(2, &[1])], &[a(2, 1), l(1, &[1])]]);
    assert_eq!(found(&g1c), ["G1c"]);
    let single = concurrent(&[&[a(1, 1), a(2, 1)], &[l(1, &[]), l(2, &[1])], &[l(1, &[1])]]);
    assert_eq!(found(&single), ["G-single"]);
    let fork =
        concurrent(&[&[a(1, 1)], &[a(2, 1)], &[l(1, &[1]), l(2, &[])], &[l(1, &[]), l(2, &[1])]]);
    assert_eq!(found(&fork), ["long-fork"]);
    let apart = concurrent(&[
        &[l(1, &[]), a(4, 2)],
        &[a(1, 1), a(3, 1)],
        &[a(3, 2), l(2, &[])],
        &[a(2, 1), a(4, 1)],
        &[l(3, &[1, 2]), l(4, &[1, 2])],
    ]);
    assert_eq!(found(&apart), ["G-nonadjacent"]);
    let skew = concurrent(&[&[l(1, &[]), a(2, 1)], &[l(2, &[]), a(1, 1)]]);
    assert_eq!(found(&skew), ["G2-item"]);
    let lost = concurrent(&[&[l(1, &[]), a(1, 1)], &[l(1, &[]), a(1, 2)], &[l(1, &[1, 2])]]);
    assert_eq!(found(&lost), ["G-single", "lost-update"]);
}

#[test]
fn cycles_through_session_order_are_classified() {
    let g0 = by_one_client(&[&[a(1, 1)], &[a(1, 2)], &[l(1, &[2, 1])]]);
    let mut g0_of_three = g0.clone();
    g0_of_three.calls[2].client = 1;
    let check = |log: &Transactions| {
        let requirement =
            IsolationRequirement { level: Level::StrongSessionSerializable, has_real_time: false };
        names(&list_append(log, requirement))
    };
    assert_eq!(check(&g0_of_three), ["G0-process"]);
    let single = by_one_client(&[&[a(1, 1)], &[l(1, &[])], &[l(1, &[1])]]);
    assert_eq!(check(&single), ["G-single-process"]);
    let g1c = by_one_client(&[&[l(1, &[1])], &[a(1, 1)]]);
    assert_eq!(check(&g1c), ["G1c-process"]);
}

#[test]
fn cycles_through_real_time_order_are_classified() {
    assert_eq!(found(&consecutive(&[&[a(1, 1)], &[a(1, 2)], &[l(1, &[2, 1])]])), ["G0-realtime"]);
    assert_eq!(
        found(&consecutive(&[&[a(1, 1)], &[l(1, &[])], &[l(1, &[1])]])),
        ["G-single-realtime"]
    );
    assert_eq!(found(&consecutive(&[&[l(1, &[1])], &[a(1, 1)]])), ["G1c-realtime"]);
    assert_eq!(found(&consecutive(&[&[a(1, 1)], &[l(1, &[1])]])), [""; 0]);
}

#[test]
fn non_cycle_list_anomalies_are_classified() {
    let aborted = first_fails(consecutive(&[&[a(1, 1)], &[l(1, &[1])]]));
    assert_eq!(found(&aborted), ["G1a"]);
    let dirty = first_fails(consecutive(&[&[a(1, 1)], &[a(1, 2)], &[l(1, &[1, 2])]]));
    assert_eq!(found(&dirty), ["G1a", "dirty-update"]);
    let middle = concurrent(&[&[a(1, 1), a(1, 2)], &[l(1, &[1])], &[l(1, &[1, 2])]]);
    assert_eq!(found(&middle), ["G1b"]);
    assert_eq!(found(&concurrent(&[&[l(1, &[5])]])), ["garbage-read"]);
    assert_eq!(found(&concurrent(&[&[a(1, 1)], &[l(1, &[1, 1])]])), ["duplicate-elements"]);
    let torn = concurrent(&[&[a(1, 1)], &[a(1, 2)], &[l(1, &[1, 2])], &[l(1, &[2])]]);
    assert_eq!(found(&torn), ["incompatible-order"]);
    assert_eq!(found(&concurrent(&[&[l(1, &[1]), a(1, 1)]])), ["future-read"]);
    assert_eq!(found(&concurrent(&[&[a(1, 1), l(1, &[])]])), ["internal"]);
    let twice = concurrent(&[&[l(1, &[]), l(1, &[1])], &[a(1, 1)]]);
    assert_eq!(found(&twice), ["internal", "G-single"]);
}

#[test]
fn an_observed_transaction_with_unknown_outcome_counts_as_committed() {
    let mut log = consecutive(&[&[a(1, 1), a(2, 1)], &[l(1, &[1]), l(2, &[])]]);
    log.calls[0].outcome = Outcome::Unknown;
    log.calls[0].ended = None;
    assert_eq!(found(&log), ["G-single"]);
    log.calls[1].outcome = Outcome::Ok(vec![l(1, &[]), l(2, &[])]);
    assert_eq!(found(&log), [""; 0]);
    add(&mut log, 3, (100, None), invocation(&[l(1, &[])]), Outcome::Unknown);
    assert_eq!(found(&log), [""; 0]);
}

#[test]
fn register_dependency_cycles_are_classified() {
    let g1c = concurrent(&[&[w(1, 1), r(2, 1)], &[w(2, 1), r(1, 1)]]);
    assert_eq!(in_registers(&g1c), ["G1c", "not-read-committed"]);
    let single = concurrent(&[&[w(1, 1), w(2, 1)], &[r(1, None), r(2, 1)]]);
    assert_eq!(in_registers(&single), ["G-single", "fractured-read"]);
    let fork =
        concurrent(&[&[w(1, 1)], &[w(2, 1)], &[r(1, 1), r(2, None)], &[r(1, None), r(2, 1)]]);
    assert_eq!(in_registers(&fork), ["long-fork"]);
    let skew = concurrent(&[&[r(1, None), w(2, 1)], &[r(2, None), w(1, 1)]]);
    assert_eq!(in_registers(&skew), ["G2-item"]);
    let lost = concurrent(&[&[w(1, 1)], &[r(1, 1), w(1, 2)], &[r(1, 1), w(1, 3)]]);
    assert_eq!(in_registers(&lost), ["G2-item", "lost-update"]);
    let versions = concurrent(&[&[r(1, 2), w(1, 1)], &[r(1, 1), w(1, 2)]]);
    assert_eq!(in_registers(&versions), ["cyclic-versions", "G1c", "not-read-committed"]);
}

#[test]
fn non_cycle_register_anomalies_are_classified() {
    let aborted = first_fails(consecutive(&[&[w(1, 1)], &[r(1, 1)]]));
    assert_eq!(in_registers(&aborted), ["G1a"]);
    assert_eq!(in_registers(&concurrent(&[&[w(1, 1), w(1, 2)], &[r(1, 1)]])), ["G1b"]);
    assert_eq!(in_registers(&concurrent(&[&[r(1, 5)]])), ["garbage-read"]);
    assert_eq!(in_registers(&concurrent(&[&[r(1, 1), w(1, 1)]])), ["future-read"]);
    assert_eq!(in_registers(&concurrent(&[&[w(1, 1), r(1, None)]])), ["internal"]);
}

#[test]
fn axioms_of_weak_levels() {
    // The reader sees one key from each writer, so each writer would have to precede the other.
    let fractured = concurrent(&[&[w(1, 1), w(2, 1)], &[w(1, 2), w(2, 2)], &[r(1, 1), r(2, 2)]]);
    let check = |log: &Transactions, level| {
        let report = rw_register(log, require(level));
        check_explanations(&report);
        names(&report).pop()
    };
    let expected = |name: &str| Some(name.to_owned());
    assert_eq!(check(&fractured, Level::ReadCommitted), None);
    assert_eq!(check(&fractured, Level::ReadAtomic), expected("fractured-read"));
    let back = concurrent(&[&[w(1, 1)], &[r(1, 1), w(1, 2)], &[r(1, 2), r(1, 1)]]);
    assert_eq!(check(&back, Level::ReadUncommitted), expected("G-single"));
    let forgets = concurrent(&[&[w(1, 1)], &[r(1, 1), w(2, 1)], &[r(2, 1), r(1, None)]]);
    assert_eq!(check(&forgets, Level::ReadAtomic), expected("G-single"));
    assert_eq!(check(&forgets, Level::Causal), expected("not-causal"));
    let mut own = by_one_client(&[&[w(1, 1)], &[w(2, 1)], &[r(1, None)]]);
    own.calls[1].client = 1;
    assert_eq!(check(&own, Level::SnapshotIsolation), None);
    let sessions = IsolationRequirement { level: Level::Causal, has_real_time: false };
    assert_eq!(names(&rw_register(&own, sessions)).pop(), expected("fractured-read-process"));
}

/// Each transaction has its own client, so only real-time order shows that the read is stale. The
/// history is too long for exhaustive search.
#[test]
fn real_time_order_reveals_a_stale_read() {
    let steps = |value: u64| if value < 30 { vec![w(1, value)] } else { vec![r(1, 28)] };
    let transactions: Vec<_> = (0..31).map(steps).collect();
    let transactions: Vec<&[_]> = transactions.iter().map(|steps| &steps[..]).collect();
    let stale = consecutive(&transactions);
    let check = |log: &Transactions, has_real_time| {
        let report = rw_register(
            log,
            IsolationRequirement { level: Level::StrictSerializable, has_real_time },
        );
        check_explanations(&report);
        names(&report)
    };
    assert_eq!(check(&stale, true), ["not-causal-realtime"]);
    assert_eq!(check(&stale, false), [""; 0]);
    let mut fresh = stale.clone();
    fresh.calls[30].outcome = Outcome::Ok(vec![r(1, 29)]);
    assert_eq!(check(&fresh, true), [""; 0]);
    assert_eq!(check(&concurrent(&transactions), true), [""; 0]);
}

#[test]
fn levels_forbid_their_defining_anomalies() {
    let cycle = |cycle| Anomaly::Cycle(cycle, RequiredEdges::Data);
    for (level, forbidden) in [
        (Level::ReadUncommitted, 1),
        (Level::ReadCommitted, 2),
        (Level::ReadAtomic, 2),
        (Level::SnapshotIsolation, 5),
        (Level::RepeatableRead, 6),
        (Level::Serializable, 6),
    ] {
        let cycles = [
            Cycle::G0,
            Cycle::G1c,
            Cycle::GSingle,
            Cycle::LongFork,
            Cycle::GNonadjacent,
            Cycle::G2Item,
        ];
        for (at, one) in cycles.into_iter().enumerate() {
            assert_eq!(level.forbids(cycle(one)), at < forbidden, "{level:?} {one:?}");
            let later = Anomaly::Cycle(one, RequiredEdges::RealTime);
            assert!(!level.forbids(later) && Level::StrictSerializable.forbids(later));
        }
        assert_eq!(Level::named(level.name()), Some(level));
        assert_eq!(level.forbids(Anomaly::AbortedRead), level > Level::ReadUncommitted);
    }
    let causal = |needs| Anomaly::Axiom(Axiom::Causal, needs);
    assert!(Level::Causal.forbids(causal(RequiredEdges::Process)));
    assert!(Level::Serializable.forbids(causal(RequiredEdges::Data)));
    assert!(!Level::Serializable.forbids(causal(RequiredEdges::Process)));
    assert!(Level::StrongSessionSerializable.forbids(causal(RequiredEdges::Process)));
    assert!(!Level::ReadAtomic.forbids(causal(RequiredEdges::Data)));
}

#[test]
fn unsupported_histories_are_inconclusive() {
    let twice = concurrent(&[&[a(1, 1)], &[a(1, 1)]]);
    let report = list_append(&twice, require(Level::Serializable));
    let Verdict::Inconclusive(why) = report.verdict else { panic!("{report:?}") };
    assert!(why.contains("1 is written to k1 twice"), "{why}");
    let mixed = concurrent(&[&[a(1, 1), w(2, 1)]]);
    let report = list_append(&mixed, require(Level::Serializable));
    let Verdict::Inconclusive(why) = report.verdict else { panic!("{report:?}") };
    assert!(why.contains("write(k2, 1)"), "{why}");
    // A history that is too large for exhaustive search, with 31 concurrent transactions, must
    // still be decided.
    let mut open: Vec<_> = (0..30).map(|key| vec![w(key, 1), w(key + 1, 2)]).collect();
    open.push(vec![r(0, 1), r(1, 2), r(30, 2)]);
    let open: Vec<&[_]> = open.iter().map(|steps| &steps[..]).collect();
    let report = rw_register(&concurrent(&open), require(Level::Serializable));
    assert_eq!((report.verdict, report.is_proof), (Verdict::Pass, true));
}

/// Uses histories from correct stores that are too large for exhaustive search.
#[test]
#[ignore = "full tier"]
fn correct_stores_have_no_anomalies() {
    let (mut unproven, mut unordered) = (0, 0);
    let count = case_count(100_000) / 10;
    for seed in 0..count {
        let mut rng = Rng(seed);
        let shape = Shape {
            clients: 2 + rng.below(8),
            transactions: 20 + rng.below(40),
            keys: 1 + rng.below(5),
            steps: 1 + rng.below(6),
            is_list: seed % 2 == 0,
            unknown_percent: rng.pick(&[0, 5, 20]),
        };
        let (log, _) = run(&mut rng, StoreKind::Serializable, shape);
        let level = require(Level::StrictSerializable);
        let report =
            if shape.is_list { list_append(&log, level) } else { rw_register(&log, level) };
        assert_eq!(names(&report), [""; 0], "seed {seed}: {}", show(&log));
        let is_open = matches!(report.verdict, Verdict::Inconclusive(_));
        assert!(report.verdict == Verdict::Pass || is_open, "seed {seed}: {}", show(&log));
        assert_eq!(report.is_proof, !is_open);
        unproven += u64::from(is_open);
        let snapshot = if shape.is_list {
            list_append(&log, require(Level::SnapshotIsolation))
        } else {
            rw_register(&log, require(Level::SnapshotIsolation))
        };
        assert!(!matches!(snapshot.verdict, Verdict::Fail(_)), "seed {seed}: {}", show(&log));
        let weak = require(rng.pick(&[Level::ReadCommitted, Level::ReadAtomic, Level::Causal]));
        let report = if shape.is_list { list_append(&log, weak) } else { rw_register(&log, weak) };
        assert_eq!(names(&report), [""; 0], "seed {seed}: {}", show(&log));
        // The hardest case: registers, whose version order is unknown, on a store with only
        // snapshot isolation.
        let shape = Shape { is_list: false, ..shape };
        let (log, _) = run(&mut rng, StoreKind::SnapshotIsolation, shape);
        let report = rw_register(&log, require(Level::SnapshotIsolation));
        assert!(!matches!(report.verdict, Verdict::Fail(_)), "seed {seed}: {}", show(&log));
        unordered += u64::from(report.verdict != Verdict::Pass);
    }
    println!("no snapshot order found for {unordered} of {count}");
    assert!(unordered * 20 < count, "no snapshot order found for {unordered} of {count}");
    println!("no order found for {unproven} of {count}");
    assert!(unproven * 20 < count, "no order found for {unproven} of {count}");
}
