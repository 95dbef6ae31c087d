//! Compares the register checker with exhaustive search and with the axioms on random histories.

use rehearsal_check::transactions::{Anomaly, Level, MicroOp, Transactions, rw_register};
use rehearsal_core::service::Outcome;

use crate::transactions::axioms::{AxiomKind, holds};
use crate::transactions::history::{
    Rng, add, case_count, invocation, names, passes, require, show,
};
use crate::transactions::oracle::{Ordering, is_serializable, is_snapshot};
use crate::transactions::store::{Shape, StoreKind, read_all, run};

/// Makes some reads return another value that was written to the same key.
pub(crate) fn corrupt(rng: &mut Rng, log: &mut Transactions) {
    let written: Vec<(u64, u64)> = log
        .calls
        .iter()
        .flat_map(|call| &call.operation)
        .filter_map(|step| Some((step.key(), step.written()?)))
        .collect();
    for call in &mut log.calls {
        let Outcome::Ok(steps) = &mut call.outcome else { continue };
        for step in steps {
            if let MicroOp::Read { key, value } = step
                && rng.chance(25)
                && !written.is_empty()
            {
                let (of, other) = rng.pick(&written);
                if of == *key {
                    *value = Some(other);
                }
            }
        }
    }
}

/// Generates transactions whose reads return the final write of an arbitrary other transaction,
/// earlier or later.
fn arbitrary_history(rng: &mut Rng) -> Transactions {
    let (count, keys) = (3 + rng.below(4), 1 + rng.below(3));
    let mut plans: Vec<Vec<(u64, bool)>> = Vec::new();
    for _ in 0..count {
        let steps = (0..1 + rng.below(5)).map(|_| (rng.below(keys), rng.chance(45)));
        let mut plan: Vec<(u64, bool)> = Vec::new();
        for (key, is_write) in steps.collect::<Vec<_>>() {
            if !plan.contains(&(key, true)) {
                plan.push((key, is_write));
            }
        }
        plans.push(plan);
    }
    let mut log = Transactions::default();
    for (txn, plan) in (0..).zip(&plans) {
        let mut steps = Vec::new();
        for &(key, is_write) in plan {
            let writers: Vec<u64> = (0..)
                .zip(&plans)
                .filter(|(other, plan)| *other != txn && plan.contains(&(key, true)))
                .map(|(other, _)| other)
                .collect();
            let value =
                if writers.is_empty() || rng.chance(10) { None } else { Some(rng.pick(&writers)) };
            steps.push(if is_write {
                MicroOp::Write { key, value: txn }
            } else {
                MicroOp::Read { key, value }
            });
        }
        let client = u32::try_from(rng.below(4)).unwrap();
        add(
            &mut log,
            client,
            (txn * 10, Some(txn * 10 + 5)),
            invocation(&steps),
            Outcome::Ok(steps),
        );
    }
    log
}

pub(crate) fn shape(rng: &mut Rng, unknown_percent: u64) -> Shape {
    Shape {
        clients: 2 + rng.below(3),
        transactions: 3 + rng.below(4),
        keys: 1 + rng.below(2),
        steps: 2 + rng.below(3),
        is_list: false,
        unknown_percent,
    }
}

pub(crate) const KINDS: [StoreKind; 4] = [
    StoreKind::Serializable,
    StoreKind::Snapshot,
    StoreKind::SnapshotIsolation,
    StoreKind::Uncommitted,
];

#[test]
#[ignore = "full tier"]
fn registers_agree_with_exhaustive_search() {
    let count = case_count(20_000);
    let (mut passed, mut in_time, mut snapshots, mut by_search) = (0, 0, 0, 0);
    for seed in 0..count {
        let mut rng = Rng(seed);
        let kind = rng.pick(&KINDS);
        let unknown_percent = rng.pick(&[0, 0, 10, 30]);
        let shape = shape(&mut rng, unknown_percent);
        let (mut log, state) = run(&mut rng, kind, shape);
        if rng.chance(30) {
            read_all(&mut log, &state, shape);
        }
        if rng.chance(40) {
            corrupt(&mut rng, &mut log);
        }
        if rng.chance(20) {
            log = arbitrary_history(&mut rng);
        }
        let truth = is_serializable(&log, Ordering::Nothing);
        let report = rw_register(&log, require(Level::Serializable));
        assert_eq!(passes(&report), truth, "seed {seed}: {:?} in {}", names(&report), show(&log));
        assert!(report.is_proof || !truth, "seed {seed}");
        let strict_truth = truth && is_serializable(&log, Ordering::RealTime);
        let strict = rw_register(&log, require(Level::StrictSerializable));
        assert_eq!(
            passes(&strict),
            strict_truth,
            "seed {seed}: {:?} in {}",
            names(&strict),
            show(&log)
        );
        let snapshot_truth = truth || is_snapshot(&log);
        let snapshot = rw_register(&log, require(Level::SnapshotIsolation));
        assert_eq!(
            passes(&snapshot),
            snapshot_truth,
            "seed {seed}: {:?} in {}",
            names(&snapshot),
            show(&log)
        );
        passed += u64::from(truth);
        in_time += u64::from(strict_truth);
        snapshots += u64::from(snapshot_truth && !truth);
        let worst = report.findings.first().map(|finding| finding.anomaly);
        by_search += u64::from(worst == Some(Anomaly::NotSerializable));
    }
    println!(
        "{passed} of {count} are serializable, {in_time} strictly so; {snapshots} more are snapshot \
         isolated; {by_search} violations needed the search"
    );
    let isolated = passed + snapshots;
    for (level, held) in
        [("serializable", passed), ("strictly so", in_time), ("snapshot isolated", isolated)]
    {
        let is_mixed = held * 10 > count && (count - held) * 10 > count;
        assert!(is_mixed, "{held} of {count} are {level}");
    }
    assert!(snapshots * 400 > count, "{snapshots} of {count} are snapshot isolated only");
    assert!(by_search * 20 < count - passed, "{by_search} needed the search");
}

#[test]
#[ignore = "full tier"]
fn weak_levels_agree_with_their_axioms() {
    let count = case_count(20_000);
    let mut held = [0; 3];
    let mut checked = 0;
    for seed in 0..count {
        let mut rng = Rng(seed ^ 0xa3105);
        let kind = rng.pick(&KINDS);
        let shape = shape(&mut rng, 0);
        let (mut log, _) = run(&mut rng, kind, shape);
        if rng.chance(60) {
            corrupt(&mut rng, &mut log);
        }
        let is_arbitrary = rng.chance(70);
        if is_arbitrary {
            log = arbitrary_history(&mut rng);
        }
        let levels = [
            (Level::ReadCommitted, AxiomKind::ReadCommitted),
            (Level::ReadAtomic, AxiomKind::ReadAtomic),
            (Level::Causal, AxiomKind::Causal),
        ];
        // The axioms assume internally consistent transactions that read only final committed
        // writes, so skip other histories.
        let report = rw_register(&log, require(Level::ReadUncommitted));
        // In arbitrary histories, an internal anomaly is only a non-repeatable read of other
        // transactions' writes, which the axioms cover.
        let is_fit = |anomaly| match anomaly {
            Anomaly::Internal => is_arbitrary,
            Anomaly::CyclicVersions => true,
            other => other > Anomaly::Internal,
        };
        if !report.findings.iter().all(|finding| is_fit(finding.anomaly)) {
            continue;
        }
        checked += 1;
        for (at, (level, axiom)) in levels.into_iter().enumerate() {
            let truth = holds(&log, axiom, true);
            let report = rw_register(&log, require(level));
            assert_eq!(
                passes(&report),
                truth,
                "seed {seed}, {level:?}: {report:?} in {}",
                show(&log)
            );
            held[at] += u64::from(truth);
        }
    }
    println!("of {checked}, {held:?} are read committed, read atomic, causally consistent");
    assert!(checked * 3 > count, "{checked} of {count} are checked");
    for held in held {
        assert!(held * 10 > checked && (checked - held) * 10 > checked, "{held} of {checked}");
    }
}
