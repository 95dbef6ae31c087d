//! Checks the histories in Porcupine's test data against its published verdicts.

use rehearsal_check::model::Register;
use rehearsal_check::{Budget, Engine, Verdict, decide_object_with, linearizable_by};
use rehearsal_core::service::Operation;

use crate::linearizable::model::{FullHints, Op, SequenceHints};
use crate::linearizable::recorded::{LINEARIZABLE, etcd, key_value, read};

#[test]
#[ignore = "full tier"]
fn the_etcd_histories_have_the_published_verdicts() {
    let Some(folder) = rehearsal_test_support::path_or_skip("REHEARSAL_PUBLIC_HISTORIES") else {
        return;
    };
    let mut sizes = Vec::new();
    for file in (0..103).filter(|file| *file != 95) {
        let history = etcd(&read(&folder, &format!("jepsen/etcd_{file:03}.log")));
        assert!(history.calls.len() > 60, "etcd_{file:03} has {} calls", history.calls.len());
        let calls: Vec<_> = history.calls.iter().collect();
        let is_good = LINEARIZABLE.contains(&file);
        for engine in [Engine::Frontier, Engine::Sweep] {
            let found = decide_object_with::<Register>(engine, &calls, Budget::default());
            assert_eq!(found, Some(is_good), "etcd_{file:03} by {engine:?}");
        }
        match linearizable_by::<Register>(&history, |_| 0, Budget::default()) {
            Verdict::Pass => assert!(is_good, "etcd_{file:03}"),
            Verdict::Fail(explanation) => {
                assert!(!is_good, "etcd_{file:03}: {explanation:?}");
                sizes.push(explanation.bars.len());
                assert_eq!(explanation.bars.iter().filter(|bar| bar.is_blamed).count(), 1);
            }
            Verdict::Inconclusive(why) => panic!("etcd_{file:03}: {why}"),
        }
    }
    // A few hard histories have large counterexamples, but most shrink to a few operations.
    sizes.sort_unstable();
    let large = sizes.iter().filter(|size| **size > 12).count();
    assert!(sizes[sizes.len() / 2] <= 6 && large <= 8, "counterexample sizes: {sizes:?}");
}

#[test]
#[ignore = "full tier"]
fn the_key_value_histories_have_the_published_verdicts() {
    let Some(folder) = rehearsal_test_support::path_or_skip("REHEARSAL_PUBLIC_HISTORIES") else {
        return;
    };
    for clients in ["c01", "c10", "c50"] {
        for (kind, is_good) in [("ok", true), ("bad", false)] {
            let log = key_value(&read(&folder, &format!("kv/{clients}-{kind}.txt")));
            let seq = linearizable_by::<SequenceHints>(&log, Op::object, Budget::default());
            assert_eq!(seq == Verdict::Pass, is_good, "{clients}-{kind}: {seq:?}");
            let full = linearizable_by::<FullHints>(&log, Op::object, Budget::default());
            assert_eq!(full == Verdict::Pass, is_good, "{clients}-{kind}: {full:?}");
        }
    }
}
