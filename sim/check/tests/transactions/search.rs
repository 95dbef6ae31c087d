//! Register histories that need the search: long ones, and those with repeated values.

use rehearsal_check::Verdict;
use rehearsal_check::transactions::{Level, MicroOp, Transactions, rw_register, rw_register_from};
use rehearsal_core::service::Outcome;

use crate::transactions::history::{Rng, case_count, consecutive, passes, r, require, show, w};
use crate::transactions::oracle::{Ordering, is_serializable, is_snapshot};
use crate::transactions::registers::{KINDS, corrupt, shape};
use crate::transactions::store::{Shape, StoreKind, run};

fn map_values(log: &Transactions, map: impl Fn(Option<u64>) -> Option<u64>) -> Transactions {
    let mut log = log.clone();
    let apply = |micro: &mut MicroOp| match micro {
        MicroOp::Write { value, .. } => *value = map(Some(*value)).unwrap(),
        MicroOp::Read { value, .. } => *value = map(*value),
        _ => unreachable!("a register history"),
    };
    for call in &mut log.calls {
        call.operation.iter_mut().for_each(apply);
        if let Outcome::Ok(reply) = &mut call.outcome {
            reply.iter_mut().for_each(apply);
        }
    }
    log
}

#[test]
#[ignore = "full tier"]
fn repeated_values_agree_with_the_oracles() {
    let (count, mut failures) = (case_count(3_000), 0);
    for seed in 0..count {
        let mut rng = Rng(seed);
        let (kind, unknown_percent) = (rng.pick(&KINDS), rng.pick(&[0, 20]));
        let shape = shape(&mut rng, unknown_percent);
        let (mut unique, _) = run(&mut rng, kind, shape);
        corrupt(&mut rng, &mut unique);
        let log = map_values(&unique, |value| value.map(|value| value % 3));
        let holds = |level| passes(&rw_register(&log, require(level)));
        let context = format!("seed {seed}\n{}", show(&log));
        let strict = is_serializable(&log, Ordering::RealTime);
        failures += u64::from(!strict);
        assert_eq!(holds(Level::StrictSerializable), strict, "{context}");
        assert_eq!(
            holds(Level::Serializable),
            is_serializable(&log, Ordering::Nothing),
            "{context}"
        );
        // `is_snapshot` detects write conflicts by comparing values, so it accepts too much when
        // values repeat. The implication therefore holds in only one direction.
        assert!(!holds(Level::SnapshotIsolation) || is_snapshot(&log), "{context}");
        // Merging values, including the initial one, cannot make a valid history invalid.
        let level = rng.pick(&Level::ALL);
        if passes(&rw_register(&unique, require(level))) {
            let zeroed = map_values(&log, |value| value.or(Some(0)));
            for merged in
                [rw_register(&log, require(level)), rw_register_from(&zeroed, require(level), 0)]
            {
                assert!(!matches!(merged.verdict, Verdict::Fail(_)), "{level:?}, {context}");
            }
        }
    }
    assert!(failures * 5 > count && failures * 5 < count * 4, "{failures} of {count} fail");
}

#[test]
fn a_distant_write_can_explain_a_read() {
    let (one, two, read) = ([w(1, 1)], [w(1, 2)], [r(1, 1)]);
    let mut log = consecutive(&[vec![&one[..]; 100], vec![&two, &read]].concat());
    assert!(!passes(&rw_register(&log, require(Level::StrictSerializable))));
    (log.calls[0].outcome, log.calls[0].ended) = (Outcome::Unknown, None);
    assert!(passes(&rw_register(&log, require(Level::StrictSerializable))));
}

/// Makes a new client read a value that another client has overwritten.
fn plant_stale_read(log: &mut Transactions) {
    let middle = log.calls.len() / 2;
    let committed =
        log.calls[middle..].iter_mut().filter(|call| matches!(call.outcome, Outcome::Ok(_)));
    let mut calls = committed.step_by(50);
    for micro in [w(99, 1), w(99, 2)] {
        let call = calls.next().unwrap();
        call.operation.push(micro.clone());
        if let Outcome::Ok(reply) = &mut call.outcome {
            reply.push(micro);
        }
    }
    let mut reader = calls.next().unwrap().clone();
    (reader.client, reader.operation) = (99, vec![r(99, None)]);
    reader.outcome = Outcome::Ok(vec![r(99, 1)]);
    log.calls.insert(usize::try_from(reader.id.0).unwrap(), reader);
}

fn decides_every_level(transactions: u64) {
    for (clients, unknown_percent, values) in [(1, 5, 3), (5, 5, u64::MAX), (3, 2, 5)] {
        let shape =
            Shape { clients, transactions, keys: 8, steps: 4, is_list: false, unknown_percent };
        let (log, _) = run(&mut Rng(1), StoreKind::Serializable, shape);
        let valid = map_values(&log, |value| value.map(|value| value % values));
        let mut stale = valid.clone();
        plant_stale_read(&mut stale);
        for level in Level::ALL {
            println!("{level:?}, {clients} clients");
            assert!(passes(&rw_register(&valid, require(level))));
            let forbids =
                matches!(level, Level::StrictSerializable | Level::StrongSnapshotIsolation);
            assert_eq!(passes(&rw_register(&stale, require(level))), !forbids);
        }
    }
}

#[test]
#[ignore = "full tier"]
fn histories_of_2_000_transactions_are_decided() {
    decides_every_level(2_000);
}

#[test]
#[ignore = "full tier"]
fn histories_of_100_000_transactions_are_decided() {
    decides_every_level(100_000);
}

/// Only a long chain of dependencies on another key shows that the read is stale.
#[test]
#[ignore = "full tier"]
fn a_read_that_is_thousands_of_transactions_stale_fails_without_real_time() {
    let mut txns: Vec<_> = (0..11_000_u64).map(|i| vec![r(1, i.checked_sub(1)), w(1, i)]).collect();
    txns[0].push(w(0, 1));
    txns[5_000].push(w(0, 2));
    for value in [1, 2] {
        txns[10_999] = vec![r(1, 10_998), r(0, value)];
        let log = consecutive(&txns.iter().map(Vec::as_slice).collect::<Vec<_>>());
        for level in [Level::SnapshotIsolation, Level::Serializable] {
            assert_eq!(passes(&rw_register(&log, require(level))), value == 2, "{level:?}");
        }
    }
}
