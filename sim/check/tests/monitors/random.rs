//! Compares each monitor with exhaustive search on many small random histories.

use rehearsal_check::model::{
    Counter, CounterOp, Lock, LockOp, PriorityQueue, Queue, QueueOp, Set, SetOp, Stack,
};
use rehearsal_check::monitor::{Decision, decide};
use rehearsal_check::{ContainerOp, WithPeek};
use rehearsal_core::history::Call;
use rehearsal_core::service::Sequential;

use crate::monitors::generate::{Log, Rng, Shape, corrupt, linearizable_history};
use crate::monitors::oracle::is_linearizable;

/// The number of histories that the monitor accepted, rejected and left undecided.
#[derive(Debug, Default)]
struct Counts {
    holds: u64,
    breaks: u64,
    undecided: u64,
}

/// The number of histories to test: `REHEARSAL_HISTORIES` if set, otherwise `default`.
pub(crate) fn case_count(default: u64) -> u64 {
    let text = std::env::var("REHEARSAL_HISTORIES").ok();
    text.map_or(default, |text| text.parse().expect("a number of histories"))
}

/// The first seed to test: `REHEARSAL_FIRST` if set, otherwise 0.
fn first() -> u64 {
    std::env::var("REHEARSAL_FIRST").map_or(0, |text| text.parse().expect("a seed"))
}

fn decision<M: Sequential>(log: &Log<M>) -> Option<Decision> {
    decide::<M>(&log.calls.iter().collect::<Vec<_>>())
}

/// Formats a history with one line per operation.
pub(crate) fn text<M: Sequential>(log: &Log<M>) -> String {
    let line = |call: &Call<M::Operation, M::Reply>| {
        let Call { operation, outcome, called, ended, client, .. } = call;
        let ended = ended.map_or("...".to_owned(), |ended| ended.0.to_string());
        format!("\n  client{client} {}..{ended} {operation:?} = {outcome:?}", called.0)
    };
    log.calls.iter().map(line).collect()
}

/// Compares a monitor with exhaustive search. In half of the histories, `pending_percent` of the
/// operations stay pending. The monitor may leave at most `undecided` percent of the histories
/// undecided.
fn compare<M: Sequential>(
    name: &str,
    (pending_percent, undecided): (u64, u64),
    operation: impl Fn(&mut Rng, u64, u64, u64) -> M::Operation,
) {
    let count = case_count(40_000);
    let mut counts = Counts::default();
    for seed in first()..first() + count {
        let mut rng = Rng(seed);
        let clients = 2 + rng.below(4);
        let shape = Shape {
            clients,
            count: 3 + rng.below(8),
            width: 1 + rng.below(9),
            pending_percent: if rng.chance(50) { pending_percent } else { 0 },
            pauses: false,
        };
        let variant = rng.next();
        let mut log = linearizable_history::<M>(&mut rng, &shape, |rng, serial, client| {
            operation(rng, variant, serial, client)
        });
        let is_corrupted = seed % 5 != 0;
        if is_corrupted {
            let changes = 2 + rng.below(8);
            corrupt::<M>(&mut rng, &mut log, changes);
        }
        let truth = is_linearizable::<M>(&log);
        assert!(
            is_corrupted || truth,
            "seed {seed} generated an invalid history: {}",
            text::<M>(&log)
        );
        match decision::<M>(&log) {
            None => counts.undecided += 1,
            Some(found) => {
                assert_eq!(found, truth.into(), "{name}, seed {seed}: {}", text::<M>(&log));
                *(if truth { &mut counts.holds } else { &mut counts.breaks }) += 1;
            }
        }
    }
    println!("{name}: {counts:?}");
    assert!(counts.holds * 10 > count && counts.breaks * 10 > count, "{name}: {counts:?}");
    assert!(counts.undecided * 100 <= count * undecided, "{name}: {counts:?}");
}

/// Generates a put or a take. `variant` sets their ratio and permutes the values.
fn put_or_take(rng: &mut Rng, variant: u64, serial: u64) -> QueueOp {
    if rng.chance(30 + variant % 40) { QueueOp::Put(serial ^ (variant % 8)) } else { QueueOp::Take }
}

#[test]
#[ignore = "full tier"]
fn queues() {
    compare::<Queue>("queue", (25, 0), |rng, variant, serial, _| put_or_take(rng, variant, serial));
}

#[test]
#[ignore = "full tier"]
fn stacks() {
    compare::<Stack>("stack", (25, 1), |rng, variant, serial, _| put_or_take(rng, variant, serial));
}

#[test]
#[ignore = "full tier"]
fn priority_queues() {
    let operation = |rng: &mut Rng, variant, serial, _| put_or_take(rng, variant, serial);
    compare::<PriorityQueue>("priority queue", (25, 1), operation);
}

#[test]
fn sets() {
    compare::<Set>("set", (25, 25), |rng, variant, _, _| {
        let element = rng.below(1 + variant % 3);
        match rng.below(4) {
            0 if variant / 8 % 3 == 0 => SetOp::Put(element),
            0 => SetOp::Add(element),
            1 if variant / 8 % 12 == 0 => SetOp::Put(element),
            1 | 2 => SetOp::Remove(element),
            _ => SetOp::Contains(element),
        }
    });
}

#[test]
#[ignore = "full tier"]
fn grow_only_sets() {
    compare::<Set>("growing set", (25, 5), |rng, variant, serial, _| {
        match rng.chance(20 + variant % 60) {
            true if variant % 2 == 0 => SetOp::Put(serial),
            true => SetOp::Add(serial),
            false => SetOp::Read,
        }
    });
}

#[test]
#[ignore = "full tier"]
fn counters() {
    compare::<Counter>("counter", (25, 20), |rng, variant, _, _| {
        let unit = [1, 2, -3][usize::try_from(variant % 3).unwrap()];
        match rng.below(8) {
            0..3 => CounterOp::Add(unit),
            3 if variant / 3 % 8 == 0 => CounterOp::Add(unit * 2),
            3 => CounterOp::Add(0),
            4 | 5 if variant / 32 % 2 == 0 => CounterOp::AddAndGet(unit),
            _ => CounterOp::Read,
        }
    });
}

#[test]
#[ignore = "full tier"]
fn locks() {
    compare::<Lock>("lock", (15, 35), |rng, variant, _, client| {
        let holder = if variant % 5 == 0 && rng.chance(5) { 0 } else { client };
        if rng.chance(55) { LockOp::Acquire(holder) } else { LockOp::Release(holder) }
    });
}

#[test]
#[ignore = "full tier"]
fn containers_with_peek_match_exhaustive_search() {
    let operation = |rng: &mut Rng, _: u64, serial: u64, _: u64| match rng.below(10) {
        0..4 => ContainerOp::Update(QueueOp::Put(rng.below(100) * 100 + serial)),
        4..6 => ContainerOp::Update(QueueOp::Take),
        _ => ContainerOp::Peek,
    };
    compare::<WithPeek<Queue>>("queue with peek", (15, 1), operation);
    compare::<WithPeek<Stack>>("stack with peek", (15, 1), operation);
    compare::<WithPeek<PriorityQueue>>("priority queue with peek", (15, 1), operation);
}
