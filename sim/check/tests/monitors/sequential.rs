//! Tests the sequential consistency checker on examples and against exhaustive search.

use rehearsal_check::model::{
    Keyed, MultiObject, Queue, QueueOp, Register, RegisterOp, RegisterReply,
};
use rehearsal_check::{Budget, Verdict, sequential_by};
use rehearsal_core::history::{Call, CallId};
use rehearsal_core::service::{Accepts, Outcome, Sequential};
use rehearsal_core::time::SimTime;

use crate::monitors::generate::{Log, Rng, Shape, corrupt, linearizable_history};
use crate::monitors::oracle::has_order;
use crate::monitors::random::{case_count, text};

/// Three registers modelled as one object, because the oracle handles only a single state.
struct ThreeRegisters;

impl Sequential for ThreeRegisters {
    type Operation = Keyed<RegisterOp>;
    type Reply = RegisterReply;
    type State = [Option<u64>; 3];
    fn initial() -> [Option<u64>; 3] {
        [None; 3]
    }
    fn apply(
        state: &[Option<u64>; 3],
        operation: &Keyed<RegisterOp>,
    ) -> ([Option<u64>; 3], RegisterReply) {
        let mut next = *state;
        let place = usize::try_from(operation.key).unwrap();
        let (after, reply) = Register::apply(&state[place], &operation.operation);
        next[place] = after;
        (next, reply)
    }
    fn is_read(operation: &Keyed<RegisterOp>) -> bool {
        Register::is_read(&operation.operation)
    }
}

/// A register model without hints.
struct NoHints;

impl Sequential for NoHints {
    type Operation = RegisterOp;
    type Reply = RegisterReply;
    type State = Option<u64>;
    fn initial() -> Option<u64> {
        None
    }
    fn apply(state: &Option<u64>, operation: &RegisterOp) -> (Option<u64>, RegisterReply) {
        Register::apply(state, operation)
    }
    fn accepts(_: &RegisterOp, _: &RegisterReply) -> Accepts<Option<u64>> {
        Accepts::Unknown
    }
}

fn key(operation: &Keyed<RegisterOp>) -> u64 {
    operation.key
}

/// Whether `a` precedes `b` in program order.
fn is_before<O, R>(a: &Call<O, R>, b: &Call<O, R>) -> bool {
    a.client == b.client && a.id < b.id && matches!(a.outcome, Outcome::Ok(_))
}

fn verdict(log: &Log<MultiObject<Register>>) -> Verdict {
    sequential_by::<MultiObject<Register>>(log, key, Budget::default())
}

/// Checks a history of non-overlapping `(client, key, operation, reply)` entries, and asserts that
/// the oracle agrees.
fn check(lines: &[(u32, u64, RegisterOp, RegisterReply)]) -> Verdict {
    let mut log = Log::<MultiObject<Register>>::default();
    for (at, (client, key, operation, reply)) in (0..).zip(lines) {
        log.calls.push(Call {
            id: CallId(at),
            client: *client,
            operation: Keyed { key: *key, operation: *operation },
            called: SimTime(at * 1000),
            ended: Some(SimTime(at * 1000 + 500)),
            outcome: Outcome::Ok(*reply),
        });
    }
    let found = verdict(&log);
    let truth = has_order::<ThreeRegisters>(&log, is_before);
    assert_eq!(found == Verdict::Pass, truth, "{found:?}");
    found
}

fn write(client: u32, key: u64, value: u64) -> (u32, u64, RegisterOp, RegisterReply) {
    (client, key, RegisterOp::Write(value), RegisterReply::Done)
}

fn read(
    client: u32,
    key: u64,
    value: impl Into<Option<u64>>,
) -> (u32, u64, RegisterOp, RegisterReply) {
    (client, key, RegisterOp::Read, RegisterReply::Value(value.into()))
}

#[test]
fn stale_reads_are_sequentially_consistent() {
    let stale = [write(1, 0, 5), read(2, 0, None), read(2, 0, 5)];
    assert_eq!(check(&stale), Verdict::Pass);
}

/// The store-buffering litmus test (Lamport 1979): each register alone is sequentially consistent,
/// but the pair is not.
#[test]
fn store_buffering_is_detected() {
    let lines = [write(1, 0, 5), write(2, 1, 6), read(1, 1, None), read(2, 0, None)];
    let Verdict::Fail(explanation) = check(&lines) else { panic!("expected a violation") };
    assert_eq!(
        explanation.sentence,
        "no total order matches both program order and the results: client1's k0 write(5) -> ok \
         comes before client1's k1 read -> nothing (program order); client1's k1 \
         read -> nothing comes before client2's k1 write(6) -> ok (read-write dependency); \
         client2's k1 write(6) -> ok comes before client2's k0 read -> nothing (program order); \
         client2's k0 read -> nothing comes before client1's k0 write(5) -> ok \
         (read-write dependency)"
    );
    assert_eq!(explanation.bars.len(), 4);
    assert_eq!(explanation.bars.iter().filter(|bar| bar.is_blamed).count(), 1);
}

#[test]
fn reordered_and_unwritten_values_are_detected() {
    let back = [write(1, 0, 5), write(1, 0, 6), read(2, 0, 6), read(2, 0, 5)];
    assert!(matches!(check(&back), Verdict::Fail(_)));
    let Verdict::Fail(nowhere) = check(&[write(1, 0, 5), read(2, 0, 9)]) else {
        panic!("9 was never written")
    };
    assert!(nowhere.sentence.contains("no operation produces that result"));
    let opposite = [
        write(1, 0, 5),
        write(2, 0, 6),
        read(3, 0, 5),
        read(3, 0, 6),
        read(4, 0, 6),
        read(4, 0, 5),
    ];
    assert!(matches!(check(&opposite), Verdict::Fail(_)));
}

#[test]
fn an_exhausted_budget_is_inconclusive() {
    let mut rng = Rng(5);
    let shape = Shape { clients: 5, count: 30, width: 9, pending_percent: 0, pauses: true };
    let mut log = linearizable_history::<NoHints>(&mut rng, &shape, |rng, serial, _| {
        if rng.chance(50) { RegisterOp::Write(serial % 3) } else { RegisterOp::Read }
    });
    corrupt::<NoHints>(&mut rng, &mut log, 9);
    let budget = Budget { configurations: 10 };
    let Verdict::Inconclusive(why) = sequential_by::<NoHints>(&log, |_| 0, budget) else {
        panic!("expected the budget to run out")
    };
    assert!(
        why.starts_with("the budget of 10 configurations was exhausted before an order of"),
        "{why}"
    );
}

#[test]
#[ignore = "full tier"]
fn register_histories_agree_with_exhaustive_search() {
    let count = case_count(30_000);
    let mut passed = 0;
    for seed in 0..count {
        let mut rng = Rng(seed);
        let (clients, keys) = (2 + rng.below(3), 1 + rng.below(3));
        let is_unique = rng.chance(60);
        let cas = rng.below(30);
        let (length, pending_percent) = (3 + rng.below(8), rng.below(2) * 15);
        // If a client's operations overlap, the checker cannot use its linearizability shortcut.
        let pauses = rng.chance(40);
        let shape =
            Shape { clients, count: length, width: 1 + rng.below(9), pending_percent, pauses };
        let mut log = linearizable_history::<ThreeRegisters>(&mut rng, &shape, |rng, serial, _| {
            let value = |rng: &mut Rng| if is_unique { serial } else { rng.below(2) };
            let operation = match rng.chance(50) {
                true if rng.chance(cas) => RegisterOp::Cas {
                    from: Some(rng.below(serial)).filter(|from| *from > 0),
                    to: value(rng),
                },
                true => RegisterOp::Write(value(rng)),
                false => RegisterOp::Read,
            };
            Keyed { key: rng.below(keys), operation }
        });
        if seed % 5 != 0 {
            let changes = 2 + rng.below(7);
            corrupt_reads(&mut rng, &mut log, changes);
        }
        let truth = has_order::<ThreeRegisters>(&log, is_before);
        assert!(truth || !pauses || seed % 5 != 0, "seed {seed}: {}", text::<ThreeRegisters>(&log));
        let found = verdict(&log);
        let is_right = match &found {
            Verdict::Pass => truth,
            Verdict::Fail(explanation) => !truth && !explanation.bars.is_empty(),
            Verdict::Inconclusive(_) => false,
        };
        assert!(is_right, "seed {seed}: {found:?} is not {truth}{}", text::<ThreeRegisters>(&log));
        passed += u64::from(truth);
    }
    println!("{passed} of {count} histories are sequentially consistent");
    assert!(passed * 10 > count && (count - passed) * 10 > count, "{passed} of {count} pass");
}

/// Corrupts reads by swapping their replies or substituting a written value, regardless of key.
fn corrupt_reads(rng: &mut Rng, log: &mut Log<ThreeRegisters>, changes: u64) {
    let is_read = |call: &Call<Keyed<RegisterOp>, RegisterReply>| {
        call.operation.operation == RegisterOp::Read && matches!(call.outcome, Outcome::Ok(_))
    };
    for _ in 0..changes {
        let (one, other) = (rng.index(log.calls.len()), rng.index(log.calls.len()));
        if is_read(&log.calls[one]) && is_read(&log.calls[other]) {
            let outcome = log.calls[other].outcome.clone();
            log.calls[other].outcome = std::mem::replace(&mut log.calls[one].outcome, outcome);
        } else if is_read(&log.calls[one])
            && let RegisterOp::Write(value) = log.calls[other].operation.operation
        {
            log.calls[one].outcome = Outcome::Ok(RegisterReply::Value(Some(value)));
        }
    }
}

/// Saturation applies neither to queues nor to registers without hints, so these exercise the
/// backtracking search.
#[test]
#[ignore = "full tier"]
fn other_models_agree_with_exhaustive_search() {
    let count = case_count(10_000);
    let mut passed = [0, 0];
    for seed in 0..count {
        let mut rng = Rng(seed);
        let shape = Shape {
            clients: 2 + rng.below(3),
            count: 3 + rng.below(6),
            width: 1 + rng.below(9),
            pending_percent: rng.below(2) * 15,
            pauses: rng.chance(40),
        };
        let mut queue = linearizable_history::<Queue>(&mut rng, &shape, |rng, serial, _| {
            if rng.chance(55) { QueueOp::Put(serial % 4) } else { QueueOp::Take }
        });
        let mut no_hints = linearizable_history::<NoHints>(&mut rng, &shape, |rng, serial, _| {
            if rng.chance(50) { RegisterOp::Write(serial % 3) } else { RegisterOp::Read }
        });
        corrupt::<Queue>(&mut rng, &mut queue, seed % 5 * 3);
        corrupt::<NoHints>(&mut rng, &mut no_hints, seed % 7 * 2);
        let budget = Budget::default();
        let results = [
            (sequential_by::<Queue>(&queue, |_| 0, budget), has_order::<Queue>(&queue, is_before)),
            (
                sequential_by::<NoHints>(&no_hints, |_| 0, budget),
                has_order::<NoHints>(&no_hints, is_before),
            ),
        ];
        for (passed, (found, truth)) in passed.iter_mut().zip(results) {
            let is_right = match found {
                Verdict::Pass => truth,
                Verdict::Fail(_) => !truth,
                Verdict::Inconclusive(_) => false,
            };
            assert!(
                is_right,
                "seed {seed}: {}{}",
                text::<Queue>(&queue),
                text::<NoHints>(&no_hints)
            );
            *passed += u64::from(truth);
        }
    }
    println!("{passed:?} of {count} queues and registers are sequentially consistent");
    for passed in passed {
        assert!(passed * 10 > count && (count - passed) * 10 > count, "{passed} of {count}");
    }
}
