//! Tests a list with append and compare-and-clear. A failed comparison rules out one state, which
//! can constrain the order of appends that no read observes.

use rehearsal_check::{Budget, Engine, decide_object_with};
use rehearsal_core::history::{Call, CallId};
use rehearsal_core::service::{Accepts, Outcome, Sequential};
use rehearsal_core::time::SimTime;

use crate::linearizable::model::Rng;
use crate::linearizable::random::case_count;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Action {
    Append(u64),
    /// Clears the list if it equals this one.
    Empty(Vec<u64>),
}

/// The list model. Appends and successful comparisons return `true`.
#[derive(Debug)]
struct List;

impl Sequential for List {
    type Operation = Action;
    type Reply = bool;
    type State = Vec<u64>;
    fn initial() -> Vec<u64> {
        Vec::new()
    }
    fn apply(state: &Vec<u64>, operation: &Action) -> (Vec<u64>, bool) {
        match operation {
            Action::Append(value) => ([&state[..], &[*value]].concat(), true),
            Action::Empty(list) if list == state => (Vec::new(), true),
            Action::Empty(_) => (state.clone(), false),
        }
    }
    fn is_always_legal(operation: &Action) -> bool {
        matches!(operation, Action::Append(_))
    }
    fn accepts(operation: &Action, reply: &bool) -> Accepts<Vec<u64>> {
        match (operation, reply) {
            (Action::Empty(list), true) => Accepts::In(list.clone()),
            (Action::Empty(list), false) => Accepts::NotIn(list.clone()),
            (Action::Append(_), true) => Accepts::Everywhere,
            (Action::Append(_), false) => Accepts::Nowhere,
        }
    }
    fn origins(operation: &Action, after: &Vec<u64>) -> Option<Vec<Vec<u64>>> {
        match (operation, after.split_last()) {
            (Action::Append(value), Some((last, rest))) if last == value => {
                Some(vec![rest.to_vec()])
            }
            (Action::Empty(list), None) => Some(vec![list.clone()]),
            _ => Some(Vec::new()),
        }
    }
    fn appends(operation: &Action) -> Option<&[u64]> {
        match operation {
            Action::Append(value) => Some(std::slice::from_ref(value)),
            Action::Empty(_) => None,
        }
    }
    fn sequence(state: &Vec<u64>) -> Option<&[u64]> {
        Some(state)
    }
}

fn call(operation: Action, (called, ended): (u64, u64), reply: bool) -> Call<Action, bool> {
    Call {
        id: CallId(called),
        client: 0,
        operation,
        called: SimTime(called),
        ended: Some(SimTime(ended)),
        outcome: Outcome::Ok(reply),
    }
}

/// The append of 3 must be linearized first, because only `[3, 2]` differs from both `[2]` and `[2,
/// 3]`.
#[test]
fn an_unobserved_append_may_have_to_precede_another() {
    let calls = [
        call(Action::Append(3), (0, 10), true),
        call(Action::Append(2), (0, 1), true),
        call(Action::Empty(vec![2]), (2, 3), false),
        call(Action::Empty(vec![2, 3]), (4, 5), false),
    ];
    let calls: Vec<_> = calls.iter().collect();
    let found = decide_object_with::<List>(Engine::Frontier, &calls, Budget::default());
    assert_eq!(found, Some(true));
    let mut late = calls[0].clone();
    late.called = SimTime(2);
    let broken = [calls[1], &late, calls[2], &call(Action::Empty(vec![2, 3]), (11, 12), false)];
    let found = decide_object_with::<List>(Engine::Frontier, &broken, Budget::default());
    assert_eq!(found, Some(false));
}

/// Decides linearizability by exhaustive search.
fn holds(calls: &[&Call<Action, bool>], placed: u32, state: &Vec<u64>) -> bool {
    let is_placed = |index: usize| placed >> index & 1 == 1;
    let due = calls.iter().enumerate().filter(|(at, _)| !is_placed(*at));
    let Some(first) = due.filter_map(|(_, call)| call.ended).min() else { return true };
    calls.iter().enumerate().any(|(at, call)| {
        let (after, reply) = List::apply(state, &call.operation);
        let fits = match call.outcome {
            Outcome::Ok(must) => must == reply,
            _ => true,
        };
        !is_placed(at) && call.called <= first && fits && holds(calls, placed | 1 << at, &after)
    })
}

/// Generates a random history of appends and comparisons, with some pending operations and some
/// corrupted replies.
fn random_history(rng: &mut Rng) -> Vec<Call<Action, bool>> {
    let mut now = 0;
    let mut state = Vec::new();
    let mut seen = vec![Vec::new()];
    let mut calls = Vec::new();
    for _ in 0..3 + rng.below(6) {
        now += rng.below(3);
        let operation = match rng.below(2) {
            0 => Action::Append(rng.below(3)),
            _ => {
                Action::Empty(seen[usize::try_from(rng.below(seen.len() as u64)).unwrap()].clone())
            }
        };
        let (after, reply) = List::apply(&state, &operation);
        state = after;
        let mut other = state.clone();
        other.extend((0..rng.below(2)).map(|_| rng.below(3)));
        seen.extend([state.clone(), other]);
        let reply =
            if matches!(operation, Action::Empty(_)) && rng.chance(15) { !reply } else { reply };
        let mut call = call(operation, (now, now + rng.below(6)), reply);
        if rng.chance(20) {
            (call.ended, call.outcome) = (None, Outcome::Unknown);
        }
        calls.push(call);
    }
    calls
}

fn format_call(call: &Call<Action, bool>) -> String {
    let ended = call.ended.map_or("never".to_owned(), |ended| ended.0.to_string());
    format!("{:?} = {:?}  {} .. {ended}\n", call.operation, call.outcome, call.called.0)
}

#[test]
#[ignore = "full tier"]
fn list_comparisons_agree_with_exhaustive_search() {
    let count = case_count(60_000);
    let (mut passed, mut answers) = (0, [0; 2]);
    for seed in 0..count {
        let log = random_history(&mut Rng(seed));
        let calls: Vec<_> = log.iter().collect();
        let truth = holds(&calls, 0, &Vec::new());
        for (engine, sum) in [Engine::Frontier, Engine::Sweep].into_iter().zip(&mut answers) {
            let found = decide_object_with::<List>(engine, &calls, Budget::default());
            let format_call = || log.iter().map(format_call).collect::<String>();
            assert!(
                found.is_none_or(|found| found == truth),
                "seed {seed}: {engine:?} says {found:?}, truth {truth}\n{}",
                format_call()
            );
            *sum += u64::from(found.is_some());
        }
        passed += u64::from(truth);
    }
    assert!(passed * 10 > count && (count - passed) * 10 > count, "{passed} of {count} hold");
    assert!(answers.iter().all(|answers| *answers == count), "{answers:?}");
}
