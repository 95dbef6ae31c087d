//! Tests the session guarantee checker on examples and against exhaustive search over version
//! orders.

use std::collections::BTreeMap;

use rehearsal_check::model::{Register, RegisterOp, RegisterReply};
use rehearsal_check::{Guarantee, RegisterAccess, Sessions, Verdict, sessions};
use rehearsal_core::history::{Call, CallId};
use rehearsal_core::service::Outcome;
use rehearsal_core::time::SimTime;

use crate::monitors::generate::{Log, Rng, Shape, corrupt, linearizable_history};
use crate::monitors::random::{case_count, text};

fn access(operation: &RegisterOp, reply: Option<&RegisterReply>) -> (u64, RegisterAccess) {
    let access = match (operation, reply) {
        (RegisterOp::Write(value), _) => RegisterAccess::Write(*value),
        (RegisterOp::Read, Some(RegisterReply::Value(value))) => RegisterAccess::Read(*value),
        _ => RegisterAccess::Nothing,
    };
    (17, access)
}

/// Checks a history of non-overlapping `(client, access)` entries, one microsecond apart.
fn check(lines: &[(u32, RegisterAccess)]) -> Sessions {
    let mut log = Log::<Register>::default();
    for (at, &(client, access)) in (0..).zip(lines) {
        let (operation, reply) = match access {
            RegisterAccess::Write(value) => (RegisterOp::Write(value), RegisterReply::Done),
            RegisterAccess::Read(value) => (RegisterOp::Read, RegisterReply::Value(value)),
            RegisterAccess::Nothing => continue,
        };
        log.calls.push(Call {
            id: CallId(at),
            client,
            operation,
            called: SimTime(at * 1000),
            ended: Some(SimTime(at * 1000 + 500)),
            outcome: Outcome::Ok(reply),
        });
    }
    sessions(&log, access_of)
}

fn access_of(operation: &RegisterOp, reply: Option<&RegisterReply>) -> (u64, RegisterAccess) {
    access(operation, reply)
}

fn write(client: u32, value: u64) -> (u32, RegisterAccess) {
    (client, RegisterAccess::Write(value))
}

fn read(client: u32, value: u64) -> (u32, RegisterAccess) {
    (client, RegisterAccess::Read(Some(value)))
}

fn nothing(client: u32) -> (u32, RegisterAccess) {
    (client, RegisterAccess::Read(None))
}

/// Asserts that there is exactly one violation, and returns its guarantee, its two call IDs and its
/// message.
fn single_violation(lines: &[(u32, RegisterAccess)]) -> (Guarantee, u64, u64, String) {
    let report = check(lines);
    let [violation] = &report.violations[..] else { panic!("{report:#?}") };
    for guarantee in Guarantee::ALL {
        assert_eq!(report.keeps(guarantee), guarantee != violation.guarantee);
    }
    let Verdict::Fail(explanation) = &report.verdict else { panic!("{report:#?}") };
    assert!(explanation.sentence.starts_with(violation.guarantee.name()));
    assert_eq!(explanation.bars.len(), 2);
    (violation.guarantee, violation.earlier.0, violation.later.0, violation.sentence.clone())
}

#[test]
fn stale_but_monotonic_reads_pass() {
    // Client 2 reads stale values but never goes backwards.
    let good = [write(1, 5), nothing(2), write(1, 6), read(2, 5), read(1, 6), read(2, 6)];
    assert_eq!(check(&good).verdict, Verdict::Pass);
    // All clients observe two independent writes in the same order.
    let good = [write(1, 5), write(2, 6), read(1, 6), read(2, 6), read(3, 5), read(3, 6)];
    assert_eq!(check(&good).verdict, Verdict::Pass);
}

#[test]
fn each_violation_is_attributed_to_the_right_guarantee() {
    let (guarantee, earlier, later, why) =
        single_violation(&[write(1, 5), write(1, 6), read(1, 5)]);
    assert_eq!((guarantee, earlier, later), (Guarantee::ReadYourWrites, 1, 2));
    assert_eq!(
        why,
        "client1's read -> 5 on k17 is older than its own write(6) -> ok: client1 called \
         write(6) -> ok after observing write(5) -> ok"
    );
    let (guarantee, earlier, later, why) = single_violation(&[write(1, 5), nothing(1)]);
    assert_eq!((guarantee, earlier, later), (Guarantee::ReadYourWrites, 0, 1));
    assert_eq!(why, "client1 read no value from k17 after its own write(5) -> ok");

    let back = [write(1, 5), write(1, 6), read(2, 6), read(2, 5), read(3, 6)];
    let (guarantee, earlier, later, _) = single_violation(&back);
    assert_eq!((guarantee, earlier, later), (Guarantee::MonotonicReads, 2, 3));

    // 6 is never read again, so the writes count as permanently reordered.
    let (guarantee, earlier, later, why) =
        single_violation(&[write(1, 5), write(1, 6), read(2, 6), read(2, 5), read(3, 5)]);
    assert_eq!((guarantee, earlier, later), (Guarantee::MonotonicWrites, 0, 1));
    assert_eq!(
        why,
        "client1 called write(6) -> ok on k17 after write(5) -> ok of client1, but client2 \
         observed them in reverse order, and the newer value was never read again"
    );
    let (guarantee, earlier, later, _) = single_violation(&[
        write(1, 5),
        read(4, 5),
        write(4, 6),
        read(2, 6),
        read(2, 5),
        read(3, 5),
    ]);
    assert_eq!((guarantee, earlier, later), (Guarantee::WritesFollowReads, 0, 2));
}

#[test]
fn conflicting_read_orders_are_detected() {
    let lines = [write(1, 5), write(2, 6), read(3, 5), read(3, 6), read(4, 6), read(4, 5)];
    let (guarantee, earlier, later, why) = single_violation(&lines);
    assert_eq!((guarantee, earlier, later), (Guarantee::MonotonicReads, 4, 5));
    assert!(why.contains("client4 had read -> 6 and then read -> 5"), "{why}");
    assert!(why.contains("client3 had read -> 5 and then read -> 6"), "{why}");
}

#[test]
fn duplicate_writes_and_impossible_reads_are_reported() {
    assert!(matches!(check(&[write(1, 5), write(2, 5)]).verdict, Verdict::Inconclusive(_)));
    let Verdict::Fail(strange) = check(&[write(1, 5), read(2, 9)]).verdict else {
        panic!("9 was never written")
    };
    assert_eq!(strange.sentence, "client2's read -> 9 on k17: that value was never written");
    let Verdict::Fail(future) = check(&[read(2, 5), write(1, 5)]).verdict else {
        panic!("the read precedes the write")
    };
    assert_eq!(
        future.sentence,
        "client2's read -> 5 on k17: client1 wrote that value after the read completed"
    );
}

/// Whether some version order lets no client go backwards, by exhaustive search.
fn has_order(log: &Log<Register>) -> bool {
    let calls: Vec<_> =
        log.calls.iter().filter(|call| !matches!(call.outcome, Outcome::Failed)).collect();
    let mut writes: Vec<u64> = Vec::new();
    let mut called = BTreeMap::new();
    for call in &calls {
        if let RegisterOp::Write(value) = call.operation {
            writes.push(value);
            called.insert(value, call.called);
        }
    }
    let comes_true = calls.iter().all(|call| match &call.outcome {
        Outcome::Ok(RegisterReply::Value(Some(value))) => {
            called.get(value).is_some_and(|called| Some(*called) <= call.ended)
        }
        _ => true,
    });
    comes_true
        && can_follow(&calls)
        && permute(&mut writes, 0, &mut |order| never_goes_back(&calls, order))
}

/// Whether program order and reads-from together are acyclic.
fn can_follow(calls: &[&Call<RegisterOp, RegisterReply>]) -> bool {
    let mut is_done = vec![false; calls.len()];
    let finds = |call: &Call<RegisterOp, RegisterReply>| match call.outcome {
        Outcome::Ok(RegisterReply::Value(value)) => value,
        _ => None,
    };
    for _ in calls {
        for at in 0..calls.len() {
            let is_next =
                (0..at).all(|other| is_done[other] || calls[other].client != calls[at].client);
            let is_there = finds(calls[at]).is_none_or(|value| {
                (0..calls.len()).any(|other| {
                    is_done[other] && calls[other].operation == RegisterOp::Write(value)
                })
            });
            is_done[at] |= is_next && is_there;
        }
    }
    !is_done.contains(&false)
}

fn permute(items: &mut Vec<u64>, fixed: usize, is_it: &mut impl FnMut(&[u64]) -> bool) -> bool {
    if fixed == items.len() {
        return is_it(items);
    }
    (fixed..items.len()).any(|other| {
        items.swap(fixed, other);
        let found = permute(items, fixed + 1, is_it);
        items.swap(fixed, other);
        found
    })
}

fn never_goes_back(calls: &[&Call<RegisterOp, RegisterReply>], order: &[u64]) -> bool {
    let place = |value: u64| order.iter().position(|other| *other == value).map_or(0, |at| at + 1);
    let mut seen: BTreeMap<u32, usize> = BTreeMap::new();
    calls.iter().all(|call| {
        let seen = seen.entry(call.client).or_default();
        let is_sure = matches!(call.outcome, Outcome::Ok(_));
        let found = match (&call.operation, &call.outcome) {
            (RegisterOp::Write(value), _) => place(*value),
            (_, Outcome::Ok(RegisterReply::Value(value))) => value.map_or(0, place),
            _ => return true,
        };
        let is_right = found >= *seen;
        if is_sure {
            *seen = found;
        }
        is_right
    })
}

#[test]
#[ignore = "full tier"]
fn small_histories_agree_with_exhaustive_search() {
    let count = case_count(40_000);
    let mut passed = 0;
    for seed in 0..count {
        let mut rng = Rng(seed);
        let clients = 2 + rng.below(2);
        let shape = Shape {
            clients,
            count: 3 + rng.below(7),
            width: 1 + rng.below(9),
            pending_percent: 8,
            pauses: true,
        };
        let mut log = linearizable_history::<Register>(&mut rng, &shape, |rng, serial, _| {
            if rng.chance(40) { RegisterOp::Write(serial) } else { RegisterOp::Read }
        });
        let is_corrupted = seed % 5 != 0;
        if is_corrupted {
            let changes = 1 + rng.below(4);
            corrupt::<Register>(&mut rng, &mut log, changes);
        }
        if log.calls.iter().filter(|call| matches!(call.operation, RegisterOp::Write(_))).count()
            > 6
        {
            continue;
        }
        let truth = has_order(&log);
        assert!(is_corrupted || truth, "seed {seed}: {}", text::<Register>(&log));
        let report = sessions(&log, access_of);
        let found = report.verdict == Verdict::Pass;
        assert_eq!(found, truth, "seed {seed}: {report:#?}{}", text::<Register>(&log));
        passed += u64::from(truth);
    }
    println!("{passed} of {count} histories keep the session guarantees");
    assert!(passed * 10 > count && (count - passed) * 10 > count, "{passed} of {count} pass");
}
