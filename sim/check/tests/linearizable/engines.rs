//! Compares each linearizability algorithm with exhaustive search.
//!
//! For more cases, run `REHEARSAL_HISTORIES=10000000 cargo test -p rehearsal-check
//! --release -- --include-ignored linearizable::engines`.

use rehearsal_check::{Budget, Engine, Verdict, decide_object_with, linearizable_by};
use rehearsal_core::service::{Operation, Outcome, Sequential};

use crate::linearizable::generate::{corrupt, linearizable_history};
use crate::linearizable::model::{
    Action, BasicHints, FullHints, Log, NoHints, Op, Reply, Rng, SequenceHints, add_call, is,
};
use crate::linearizable::oracle::holds;
use crate::linearizable::random::case_count;

const BUDGET: Budget = Budget { configurations: 200_000 };

/// Returns whether `engine` decides the history, and asserts that any answer equals `truth`.
#[track_caller]
fn agrees<M>(engine: Engine, log: &Log, truth: bool, seed: u64) -> bool
where
    M: Sequential<Operation = Op, Reply = Reply>,
{
    let calls: Vec<_> = log.calls.iter().collect();
    let found = decide_object_with::<M>(engine, &calls, BUDGET);
    assert!(found.is_none_or(|found| found == truth), "seed {seed}, {engine:?}: {log:#?}");
    found.is_some()
}

#[test]
#[ignore = "full tier"]
fn engines_agree_with_exhaustive_search() {
    let count = case_count(150_000);
    let (mut passed, mut answers) = (0, [0; 8]);
    for seed in 0..count {
        let mut rng = Rng(seed);
        let unique = rng.chance(60);
        let size = if rng.chance(6) {
            (4 + rng.below(5), 7 + rng.below(5))
        } else {
            (2 + rng.below(3), 3 + rng.below(6))
        };
        let mut log = linearizable_history(&mut rng, size, unique);
        if seed % 2 == 1 {
            corrupt(&mut rng, &mut log);
        }
        let truth = holds(&log);
        let answered = [
            agrees::<FullHints>(Engine::Zones, &log, truth, seed),
            agrees::<SequenceHints>(Engine::Zones, &log, truth, seed),
            agrees::<FullHints>(Engine::Frontier, &log, truth, seed),
            agrees::<BasicHints>(Engine::Frontier, &log, truth, seed),
            agrees::<NoHints>(Engine::Frontier, &log, truth, seed),
            agrees::<SequenceHints>(Engine::Frontier, &log, truth, seed),
            seed % 8 < 2 && agrees::<FullHints>(Engine::Sweep, &log, truth, seed),
            seed % 8 < 2 && agrees::<SequenceHints>(Engine::Sweep, &log, truth, seed),
        ];
        for (sum, one) in answers.iter_mut().zip(answered) {
            *sum += u64::from(one);
        }
        passed += u64::from(truth);
    }
    println!("{passed} of {count} hold; answers of the engines: {answers:?}");
    assert!(passed * 10 > count && (count - passed) * 10 > count, "{passed} of {count} pass");
    assert!(answers[0] * 10 > count * 3, "zones decide {} of {count}", answers[0]);
    assert!(answers[2..6].iter().all(|answers| *answers == count), "{answers:?}");
    assert!(answers[6..].iter().all(|answers| *answers * 4 == count), "{answers:?}");
}

/// Of two identical appends, one may be overwritten by a put while the other must remain visible.
/// The search has to try both roles.
#[test]
fn either_of_two_identical_appends_can_be_overwritten() {
    let mut log = Log::default();
    add_call(&mut log, 1, Action::Append(0), (0, 0), Reply::Done);
    add_call(&mut log, 2, Action::Append(1), (1, 3), Reply::Done);
    add_call(&mut log, 4, Action::Put(1), (1, 1), Reply::Done);
    add_call(&mut log, 5, Action::Get, (1, 4), is(&[1, 1]));
    add_call(&mut log, 0, Action::Append(1), (2, 3), Reply::Done);
    add_call(&mut log, 4, Action::Cas(1, 0), (2, 2), Reply::Swapped(false));
    add_call(&mut log, 2, Action::Get, (4, 6), is(&[1, 1]));
    assert!(holds(&log));
    assert!(agrees::<SequenceHints>(Engine::Frontier, &log, true, 0));
    assert!(agrees::<FullHints>(Engine::Frontier, &log, true, 0));
}

/// A long single-key history that is linearizable except for one stale read.
fn stale(operations: u64, appends: bool) -> Log {
    let mut rng = Rng(operations);
    let mut log = linearizable_history(&mut rng, (5, operations), true);
    log.calls.retain(|call| match call.operation.1 {
        Action::Get | Action::Put(_) => true,
        Action::Append(_) => appends,
        Action::Cas(..) => false,
    });
    let mut state = None;
    let mut seen = Vec::new();
    for (index, call) in log.calls.iter_mut().enumerate() {
        let at = 10 * index as u64;
        (call.called.0, call.ended) = (at, Some(rehearsal_core::time::SimTime(at + 15)));
        let (after, reply) = crate::linearizable::model::apply(&state, call.operation.1);
        (state, call.outcome) = (after, Outcome::Ok(reply.clone()));
        if matches!(&reply, Reply::Is(Some(_))) {
            seen.push((index, reply));
        }
    }
    let early = seen[seen.len() / 3].1.clone();
    let late = seen[seen.len() - 3].0;
    log.calls[late].outcome = Outcome::Ok(early);
    log
}

#[test]
fn a_long_history_shrinks_to_a_few_operations() {
    for appends in [false, true] {
        let log = stale(9_000, appends);
        let size = log.calls.len();
        assert!(size >= if appends { 6_000 } else { 4_000 }, "{size}");
        match linearizable_by::<SequenceHints>(&log, Op::object, Budget::default()) {
            Verdict::Fail(explanation) => {
                let bars = &explanation.bars;
                assert!((2..=12).contains(&bars.len()), "{size}: {explanation:#?}");
                assert_eq!(bars.iter().filter(|bar| bar.is_blamed).count(), 1);
                let places = bars.iter().filter(|bar| bar.place.is_some()).count();
                assert_eq!(places, bars.len() - 1, "{explanation:#?}");
                assert!(!explanation.expected.is_empty(), "{explanation:#?}");
            }
            other => panic!("{size}: {other:?}"),
        }
    }
}
