//! Compares the list-append checker with exhaustive search on random histories.

use rehearsal_check::transactions::{
    Anomaly, Level, MicroOp, RequiredEdges, Transactions, list_append,
};
use rehearsal_core::service::Outcome;

use crate::transactions::history::{Rng, case_count, names, passes, require, show};
use crate::transactions::oracle::{Ordering, is_serializable, is_snapshot};
use crate::transactions::store::{Shape, StoreKind, read_all, run};

/// Randomly truncates, reverses or clears some of the lists that were read.
fn corrupt(rng: &mut Rng, log: &mut Transactions) {
    for call in &mut log.calls {
        let Outcome::Ok(steps) = &mut call.outcome else { continue };
        for step in steps {
            if let MicroOp::ReadList { values: Some(values), .. } = step
                && rng.chance(12)
            {
                match rng.below(3) {
                    0 => {
                        values.pop();
                    }
                    1 => values.reverse(),
                    _ => values.clear(),
                }
            }
        }
    }
}

/// Whether every transaction committed and every appended value was read.
fn is_complete(log: &Transactions) -> bool {
    let mut missing = Vec::new();
    for call in &log.calls {
        let Outcome::Ok(steps) = &call.outcome else { return false };
        missing.extend(steps.iter().filter_map(|step| Some((step.key(), step.written()?))));
    }
    for step in log.calls.iter().filter_map(|call| match &call.outcome {
        Outcome::Ok(steps) => Some(steps),
        _ => None,
    }) {
        for micro in step {
            if let MicroOp::ReadList { key, values: Some(values) } = micro {
                missing.retain(|(k, value)| k != key || !values.contains(value));
            }
        }
    }
    missing.is_empty()
}

#[test]
#[allow(clippy::too_many_lines)] // one line for each anomaly
#[ignore = "full tier"]
fn list_append_agrees_with_exhaustive_search() {
    let count = case_count(30_000);
    let (mut passed, mut complete, mut strict, mut proven, mut snapshots) = (0, 0, 0, 0, 0);
    let (mut strictly, mut isolated) = (0, 0);
    for seed in 0..count {
        let mut rng = Rng(seed);
        let kind = rng.pick(&[
            StoreKind::Serializable,
            StoreKind::Snapshot,
            StoreKind::SnapshotIsolation,
            StoreKind::Uncommitted,
        ]);
        let shape = Shape {
            clients: 2 + rng.below(3),
            transactions: 2 + rng.below(5),
            keys: 1 + rng.below(3),
            steps: 1 + rng.below(4),
            is_list: true,
            unknown_percent: rng.pick(&[0, 0, 10, 30]),
        };
        let (mut log, state) = run(&mut rng, kind, shape);
        if rng.chance(50) {
            read_all(&mut log, &state, shape);
        }
        let is_corrupted = rng.chance(20);
        if is_corrupted {
            corrupt(&mut rng, &mut log);
        }
        let report = list_append(&log, require(Level::Serializable));
        let found = passes(&report);
        let truth = is_serializable(&log, Ordering::Nothing);
        assert!(found || !truth, "seed {seed}: {report:?} in {}", show(&log));
        let is_strict = passes(&list_append(&log, require(Level::StrictSerializable)));
        let strict_truth = truth && is_serializable(&log, Ordering::RealTime);
        assert!(is_strict || !strict_truth, "seed {seed}: {report:?} in {}", show(&log));
        assert!(!report.is_proof || found == truth, "seed {seed}: {}", show(&log));
        proven += u64::from(report.is_proof && found);
        let snapshot = list_append(&log, require(Level::SnapshotIsolation));
        let snapshot_truth = truth || is_snapshot(&log);
        assert!(passes(&snapshot) || !snapshot_truth, "seed {seed}: {}", show(&log));
        if snapshot.is_proof {
            assert_eq!(passes(&snapshot), snapshot_truth, "seed {seed}: {}", show(&log));
            snapshots += u64::from(snapshot_truth && !truth);
        }
        if is_complete(&log) {
            complete += 1;
            assert_eq!(found, truth, "seed {seed}: {:?} in {}", names(&report), show(&log));
            assert_eq!(
                is_strict,
                strict_truth,
                "seed {seed}: {:?} in {}",
                names(&report),
                show(&log)
            );
        }
        if kind == StoreKind::Serializable && !is_corrupted {
            assert_eq!(names(&report), [""; 0], "seed {seed}: {}", show(&log));
        }
        let in_time = |anomaly| matches!(anomaly, Anomaly::Cycle(_, RequiredEdges::RealTime));
        strict += u64::from(report.findings.iter().any(|f| in_time(f.anomaly)));
        passed += u64::from(found);
        strictly += u64::from(strict_truth);
        isolated += u64::from(snapshot_truth);
    }
    println!(
        "{passed} of {count} pass, {proven} of them proven; {complete} are complete; {strict} contradict \
         real time only, {snapshots} are snapshot isolated only"
    );
    for (level, held) in
        [("serializable", passed), ("strictly so", strictly), ("snapshot isolated", isolated)]
    {
        let is_mixed = held * 10 > count && (count - held) * 10 > count;
        assert!(is_mixed, "{held} of {count} are {level}");
    }
    assert!(complete * 10 > count, "{complete} of {count} are complete");
    assert!(proven * 2 > passed, "{proven} of {passed} are proven");
    assert!(snapshots > count / 1000, "{snapshots} of {count} are snapshot isolated only");
    assert!(strict > count / 200, "{strict} of {count} contradict real time");
}
