//! Tests the checker on long histories from closed-loop clients.

use std::time::Instant;

use rehearsal_check::{Budget, Verdict, linearizable};
use rehearsal_core::history::{Call, CallId};
use rehearsal_core::service::Outcome;
use rehearsal_core::time::SimTime;

use crate::linearizable::model::{
    Action, FullHints, Log, Op, Reply, Rng, Value, apply, sort_and_renumber,
};

/// Generates a linearizable history in which half of the operations are reads. One operation in
/// fifty stays pending, and half of those never take effect.
fn closed_loop(rng: &mut Rng, clients: u32, keys: u64, operations: u64) -> Log {
    let mut drafts = Vec::new();
    let mut clocks: Vec<u64> = (0..clients).map(|_| rng.below(100)).collect();
    for serial in 1..=operations {
        let client = (0..clients).min_by_key(|&c| clocks[c as usize]).unwrap();
        let called = clocks[client as usize];
        let ended = called + 1 + rng.below(100);
        clocks[client as usize] = ended + 1 + rng.below(10);
        let effect = called + rng.below(ended - called + 1);
        drafts.push((effect, serial, client, called, ended, rng.below(keys), rng.below(100)));
    }
    drafts.sort();
    let mut states: Vec<Value> = vec![None; usize::try_from(keys).unwrap()];
    let mut log = Log::default();
    for (_, serial, client, called, ended, key, roll) in drafts {
        let state = &mut states[usize::try_from(key).unwrap()];
        let operation = match (roll % 50, state.as_deref()) {
            (0..25, _) => Action::Get,
            (25..40, _) => Action::Put(serial),
            (40..45, Some([value])) => Action::Cas(*value, serial),
            (40..45, _) => Action::Cas(1, serial),
            _ => Action::Append(serial),
        };
        let (after, reply) = apply(state, operation);
        let is_unknown = rng.chance(2);
        if !is_unknown || roll < 50 {
            *state = after;
        }
        log.calls.push(Call {
            id: CallId(0),
            client,
            operation: Op(key, operation),
            called: SimTime(called),
            ended: (!is_unknown).then_some(SimTime(ended)),
            outcome: if is_unknown { Outcome::Unknown } else { Outcome::Ok(reply) },
        });
    }
    sort_and_renumber(&mut log);
    log
}

/// Asserts that a generated history passes, and that it fails once a read is made stale.
fn check(clients: u32, keys: u64, operations: u64) {
    let mut log = closed_loop(&mut Rng(7), clients, keys, operations);
    let start = Instant::now();
    assert_eq!(linearizable::<FullHints>(&log, Budget::default()), Verdict::Pass);
    println!("{operations} operations of {clients} clients on {keys} keys: {:?}", start.elapsed());
    let reads: Vec<usize> = (0..log.calls.len())
        .filter(|&index| matches!(log.calls[index].outcome, Outcome::Ok(Reply::Is(Some(_)))))
        .collect();
    let early = log.calls[reads[reads.len() / 4]].clone();
    let is_same_key = |&&index: &&usize| log.calls[index].operation.0 == early.operation.0;
    let late = *reads[reads.len() / 2..].iter().find(is_same_key).unwrap();
    log.calls[late].outcome = early.outcome;
    let start = Instant::now();
    match linearizable::<FullHints>(&log, Budget::default()) {
        Verdict::Fail(explanation) => {
            assert_eq!(Some(SimTime(explanation.at_ns)), log.calls[late].ended);
        }
        other => panic!("{other:?}"),
    }
    println!("  with a stale read: {:?}", start.elapsed());
}

#[test]
fn a_history_with_many_keys_is_decided() {
    check(10, 100, 20_000);
}

#[test]
#[ignore = "full tier"]
fn one_key_with_many_clients_is_decided() {
    check(50, 1, 2_000);
}

#[test]
#[ignore = "full tier"]
fn one_key_with_few_clients_is_decided() {
    check(5, 1, 5_000);
}
