//! Tests histories in which an outage leaves many operations open on one key.

use std::time::{Duration, Instant};

use rehearsal_check::{Budget, Verdict, linearizable};
use rehearsal_core::service::Outcome;
use rehearsal_core::time::SimTime;

use crate::linearizable::model::{
    Action, FullHints, Log, Reply, Rng, Value, add_call, apply, is, sort_and_renumber,
};
use Reply::Done;

/// The time at which the outage ends.
const OUTAGE_END: u64 = 1_000;
/// The time by which all delayed responses have arrived.
const ALL_RETURNED: u64 = 10_000;

/// The kinds of operations that are open during the outage.
#[derive(Clone, Copy, Debug)]
enum Mix {
    Puts,
    PutsAndGets,
    Everything,
}

/// How the responses arrive after the outage.
#[derive(Clone, Copy, Debug)]
enum Arrival {
    /// Roughly in linearization order.
    InOrder,
    /// In random order.
    Shuffled,
    /// Clients invoke further operations while others are still open.
    ThenMore,
    /// Two out of three operations never get a response.
    MostlyUnknown,
}

/// Each client invokes an operation during the outage, and all of them take effect afterwards in
/// random order. Returns the history and the final value.
fn outage(rng: &mut Rng, clients: u32, mix: Mix, arrival: Arrival) -> (Log, Value) {
    let mut log = Log::default();
    add_call(&mut log, 0, Action::Put(1), (0, 10), Done);
    let mut state = Some(vec![1]);
    let mut serial = 1;
    let mut turns: Vec<(u32, u64)> = (1..=clients).map(|c| (c, 100 + rng.below(900))).collect();
    rng.shuffle(&mut turns);
    let more = if matches!(arrival, Arrival::ThenMore) { 2 * turns.len() } else { 0 };
    let mut expected = 1;
    let mut step = 0;
    let mut at = OUTAGE_END;
    while step < turns.len() {
        let (client, called) = turns[step];
        at = (at + 1).max(called);
        serial += 1;
        let operation = match (mix, rng.below(10)) {
            (Mix::Puts, _) | (Mix::PutsAndGets, 0..5) | (_, 0..3) => Action::Put(serial),
            (Mix::PutsAndGets, _) | (_, 3..6) => Action::Get,
            (_, 6..8) => Action::Append(serial),
            _ => Action::Cas(if rng.chance(50) { expected } else { 1 }, serial),
        };
        let (after, reply) = apply(&state, operation);
        if let (Some([value]), true) = (after.as_deref(), after != state) {
            expected = *value;
        }
        state = after;
        let ended = match arrival {
            Arrival::InOrder => at + rng.below(4),
            Arrival::ThenMore => at + rng.below(60),
            _ => at + rng.below(ALL_RETURNED - 1 - at),
        };
        match arrival {
            Arrival::MostlyUnknown if rng.chance(66) => {
                add_call(&mut log, client, operation, (called, None), Outcome::Unknown);
            }
            _ => add_call(&mut log, client, operation, (called, ended), reply),
        }
        step += 1;
        if turns.len() < more + clients as usize && step <= more {
            turns.push((client, ended + 1));
            turns[step..].sort_by_key(|turn| turn.1);
        }
    }
    sort_and_renumber(&mut log);
    (log, state)
}

/// Checks `log`, asserts that the default budget suffices, and prints the time if it was slow.
#[track_caller]
fn check(log: &Log, what: &str) -> Verdict {
    let start = Instant::now();
    let verdict = linearizable::<FullHints>(log, Budget::default());
    let took = start.elapsed();
    if took > Duration::from_millis(50) {
        println!("{what}: {} operations in {took:?}", log.calls.len());
    }
    assert!(!matches!(verdict, Verdict::Inconclusive(_)), "{what}: {verdict:?}");
    verdict
}

/// Asserts that a final read passes with the correct value and fails with incorrect ones.
fn check_final_reads(log: &mut Log, state: &Value, what: &str) {
    add_call(log, 99, Action::Get, (ALL_RETURNED, ALL_RETURNED + 10), Reply::Is(state.clone()));
    assert_eq!(check(log, what), Verdict::Pass, "{what}");
    for wrong in [is(&[1]), is(&[777_777]), Reply::Is(None)] {
        let last = log.calls.len() - 1;
        log.calls[last].outcome = Outcome::Ok(wrong.clone());
        let verdict = check(log, &format!("{what}, {wrong:?}"));
        // The first value written remains a valid result unless a completed update overwrote it.
        if *state != Some(vec![1]) && (wrong != is(&[1]) || is_overwritten(log)) {
            assert!(matches!(verdict, Verdict::Fail(_)), "{what}, {wrong:?}: {verdict:?}");
        }
    }
    log.calls.pop();
}

fn is_overwritten(log: &Log) -> bool {
    let mut changes = log.calls.iter().filter(|call| call.called > SimTime(0));
    changes.any(|call| {
        matches!(
            (&call.outcome, call.operation.1),
            (Outcome::Ok(Reply::Done | Reply::Swapped(true)), _)
        )
    })
}

/// Corrupts a few replies and returns whether the history still passes. Most such histories fail
/// partway through.
fn check_corrupted(rng: &mut Rng, log: &Log, what: &str) -> bool {
    let mut log = log.clone();
    for _ in 0..=rng.below(3) {
        let index = usize::try_from(rng.below(log.calls.len() as u64)).unwrap();
        let other = usize::try_from(rng.below(log.calls.len() as u64)).unwrap();
        let found = log.calls[other].outcome.clone();
        let outcome = &mut log.calls[index].outcome;
        match (&*outcome, found) {
            (Outcome::Ok(Reply::Is(_)), Outcome::Ok(Reply::Is(value))) => {
                *outcome = Outcome::Ok(Reply::Is(value));
            }
            (Outcome::Ok(Reply::Swapped(is)), _) => {
                *outcome = Outcome::Ok(Reply::Swapped(!is));
            }
            (Outcome::Ok(Reply::Done), _) if rng.chance(30) => *outcome = Outcome::Failed,
            _ => {}
        }
    }
    check(&log, &format!("{what}, corrupted")) == Verdict::Pass
}

fn outages(clients: u32, rounds: u32) {
    let mut rng = Rng(u64::from(clients));
    let mut corrupted_pass = 0;
    for mix in [Mix::Puts, Mix::PutsAndGets, Mix::Everything] {
        for arrival in
            [Arrival::InOrder, Arrival::Shuffled, Arrival::ThenMore, Arrival::MostlyUnknown]
        {
            for round in 0..rounds {
                let what = format!("{clients} clients, {mix:?}, {arrival:?}, round {round}");
                let (mut log, state) = outage(&mut rng, clients, mix, arrival);
                check_final_reads(&mut log, &state, &what);
                corrupted_pass += u32::from(check_corrupted(&mut rng, &log, &what));
            }
        }
    }
    println!("{corrupted_pass} of {} corrupted outages pass", 12 * rounds);
}

fn rounds(default: u32) -> u32 {
    let text = std::env::var("REHEARSAL_OUTAGES").ok();
    text.map_or(default, |text| text.parse().expect("a number of outages of each kind"))
}

#[test]
#[ignore = "full tier"]
fn outages_with_64_open_operations_are_decided() {
    outages(64, rounds(4));
}

#[test]
#[ignore = "full tier"]
fn outages_with_200_open_operations_are_decided() {
    outages(200, rounds(1));
}

#[test]
fn each_of_many_pending_writes_takes_effect_at_most_once() {
    for clients in [64, 200] {
        let mut log = Log::default();
        for client in 1..=clients {
            let serial = u64::from(client);
            let operation =
                if client % 4 == 0 { Action::Append(serial) } else { Action::Put(serial) };
            add_call(&mut log, client, operation, (serial, None), Outcome::Unknown);
        }
        for (step, seen) in [vec![5], vec![7], vec![9, 4], vec![9, 4, 8]].into_iter().enumerate() {
            let at = ALL_RETURNED + 10 * step as u64;
            add_call(&mut log, 99, Action::Get, (at, at + 5), is(&seen));
        }
        assert_eq!(check(&log, "reads of new values"), Verdict::Pass);
        add_call(&mut log, 99, Action::Get, (ALL_RETURNED + 50, ALL_RETURNED + 55), is(&[7]));
        match check(&log, "a read of an old value") {
            Verdict::Fail(explanation) => assert_eq!(explanation.at_ns, ALL_RETURNED + 55),
            other => panic!("{other:?}"),
        }
    }
}
