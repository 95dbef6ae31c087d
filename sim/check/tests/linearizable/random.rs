//! Compares the checker with exhaustive search on many small random histories.

use rehearsal_check::{Budget, Verdict, linearizable_by};
use rehearsal_core::service::{Operation, Sequential};

use crate::linearizable::generate::{corrupt, linearizable_history};
use crate::linearizable::model::{BasicHints, FullHints, Log, NoHints, Op, Reply, Rng};
use crate::linearizable::oracle::first_violation;

/// The response time of the first violation, if there is one. Returns an error if the budget runs
/// out.
fn first_violation_time<M>(log: &Log, configurations: u64) -> Result<Option<u64>, String>
where
    M: Sequential<Operation = Op, Reply = Reply>,
{
    match linearizable_by::<M>(log, Op::object, Budget { configurations }) {
        Verdict::Pass => Ok(None),
        Verdict::Fail(explanation) => Ok(Some(explanation.at_ns)),
        Verdict::Inconclusive(why) => Err(why),
    }
}

fn verdict<M: Sequential<Operation = Op, Reply = Reply>>(log: &Log) -> Option<u64> {
    first_violation_time::<M>(log, Budget::default().configurations).unwrap()
}

/// The number of histories to test: `REHEARSAL_HISTORIES` if set, otherwise `default`.
pub(crate) fn case_count(default: u64) -> u64 {
    let text = std::env::var("REHEARSAL_HISTORIES").ok();
    text.map_or(default, |text| text.parse().expect("a number of histories"))
}

#[test]
#[ignore = "full tier"]
fn small_histories_agree_with_exhaustive_search() {
    let count = case_count(30_000);
    let mut passed = 0;
    for seed in 0..count {
        let mut rng = Rng(seed);
        let unique = rng.chance(60);
        let size = if rng.chance(6) {
            (4 + rng.below(5), 7 + rng.below(5))
        } else {
            (2 + rng.below(3), 3 + rng.below(6))
        };
        let mut log = linearizable_history(&mut rng, size, unique);
        let is_corrupted = seed % 2 == 1;
        if is_corrupted {
            corrupt(&mut rng, &mut log);
        }
        let truth = first_violation(&log).map(|at| at.0);
        assert!(
            is_corrupted || truth.is_none(),
            "seed {seed} generated an invalid history: {log:#?}"
        );
        assert_eq!(verdict::<FullHints>(&log), truth, "seed {seed}: {log:#?}");
        assert_eq!(verdict::<BasicHints>(&log), truth, "seed {seed}, plain: {log:#?}");
        if seed % 4 < 2 {
            assert_eq!(verdict::<NoHints>(&log), truth, "seed {seed}, bare: {log:#?}");
        }
        passed += u64::from(truth.is_none());
    }
    println!("{passed} of {count} histories are linearizable");
    assert!(passed * 10 > count && (count - passed) * 10 > count, "{passed} of {count} pass");
}

/// These histories are too large for exhaustive search, so compare models with different hints
/// instead.
#[test]
#[ignore = "full tier"]
fn hints_do_not_change_the_verdict_on_larger_histories() {
    let count = case_count(40_000) / 10;
    let (mut passed, mut undecided) = (0, 0);
    for seed in 0..count {
        let mut rng = Rng(seed ^ 0x5eed);
        let size = (3 + rng.below(6), 10 + rng.below(20));
        let mut log = linearizable_history(&mut rng, size, true);
        if rng.chance(70) {
            corrupt(&mut rng, &mut log);
        }
        let full = verdict::<FullHints>(&log);
        match first_violation_time::<BasicHints>(&log, 20_000) {
            Ok(plain) => assert_eq!(full, plain, "seed {seed}: {log:#?}"),
            Err(_) => undecided += 1,
        }
        passed += u64::from(full.is_none());
    }
    println!("{passed} of {count} larger histories pass; without hints {undecided} take too long");
    assert!(passed * 10 > count && (count - passed) * 10 > count, "{passed} of {count} pass");
    assert!(undecided * 10 < count, "without hints {undecided} of {count} take too long");
}
