//! Small example histories with known verdicts.

use rehearsal_check::{Budget, Explanation, Verdict, check_model_hints, linearizable};
use rehearsal_core::service::{OperationParams, Outcome, Service};
use rehearsal_core::time::SimTime;

use crate::linearizable::model::{
    Action, BasicHints, FullHints, Log, NoHints, Op, Reply, SequenceHints, add_call, is,
};
use Action::{Append, Cas, Get, Put};
use Reply::{Done, Swapped};

fn check(log: &Log) -> Verdict {
    linearizable::<FullHints>(log, Budget::default())
}

#[track_caller]
fn passes(log: &Log) {
    assert_eq!(check(log), Verdict::Pass);
}

#[track_caller]
fn fails(log: &Log) -> Explanation {
    match check(log) {
        Verdict::Fail(explanation) => explanation,
        other => panic!("{other:?}"),
    }
}

#[test]
fn model_hints_are_correct() {
    let states = [None, Some(vec![]), Some(vec![1]), Some(vec![2]), Some(vec![1, 2])];
    let dos = [Get, Put(1), Put(2), Append(1), Append(2), Cas(1, 2), Cas(2, 1), Cas(1, 1)];
    let operations = dos.map(|operation| Op(0, operation));
    check_model_hints::<FullHints>(&states, &operations);
    check_model_hints::<BasicHints>(&states, &operations);
    check_model_hints::<NoHints>(&states, &operations);
    check_model_hints::<SequenceHints>(&[vec![], vec![1], vec![2], vec![1, 2]], &operations);
    let ask =
        OperationParams { kind: 3, key: 4, serial: 5, last_written: Some(6), draw: 0, size: None };
    assert_eq!(FullHints::compose(&ask), Op(4, Cas(6, 5)));
}

#[test]
fn the_empty_history_is_linearizable() {
    passes(&Log::default());
}

#[test]
fn a_stale_read_is_found_and_explained() {
    let mut log = Log::default();
    add_call(&mut log, 1, Put(3), (0, 1_000), Done);
    add_call(&mut log, 1, Put(5), (2_000, 3_000), Done);
    add_call(&mut log, 3, Put(7), (3_500, 9_000_000), Done);
    add_call(&mut log, 2, Get, (4_001_000, 4_010_000), is(&[3]));
    add_call(&mut log, 2, Get, (5_000_000, 5_010_000), is(&[9]));
    let explanation = fails(&log);
    assert_eq!(explanation.at_ns, 4_010_000);
    assert_eq!(
        explanation.sentence,
        "client2's Op(17, Get) -> Is(Some([3])) (4.001ms .. 4.01ms) cannot be linearized: \
         client1's \
         Op(17, Put(5)) -> Done had already completed at 3us, and no later operation restores \
         Some([3]); Op(17, Get) could only have returned Is(Some([5])) or Is(Some([7]))"
    );
    assert_eq!(
        explanation.expected,
        "Op(17, Get) could only have returned Is(Some([5])) or Is(Some([7]))"
    );
    assert_eq!(
        explanation.details,
        [
            "client1  Op(17, Put(3)) -> Done  0s .. 1us",
            "client1  Op(17, Put(5)) -> Done  2us .. 3us",
            "client2  Op(17, Get) -> Is(Some([3]))  4.001ms .. 4.01ms <- cannot be linearized",
        ]
    );
    let bars = explanation.bars;
    let places: Vec<Option<u32>> = bars.iter().map(|bar| bar.place).collect();
    assert_eq!(places, [Some(1), Some(2), None]);
    assert_eq!(bars[1].state_after.as_deref(), Some("Some([5])"));
    assert_eq!((bars[1].called_ns, bars[1].ended_ns), (2_000, Some(3_000)));
    assert_eq!(bars.iter().map(|bar| bar.is_blamed).collect::<Vec<_>>(), [false, false, true]);
}

#[test]
fn a_response_and_an_invocation_at_the_same_time_are_concurrent() {
    let mut log = Log::default();
    add_call(&mut log, 1, Put(1), (0, 10), Done);
    add_call(&mut log, 2, Get, (10, 20), Reply::Is(None));
    passes(&log);
    log.calls[1].called.0 = 11;
    fails(&log);
}

#[test]
fn a_lost_update_is_found() {
    let mut log = Log::default();
    add_call(&mut log, 1, Append(1), (0, 10), Done);
    add_call(&mut log, 2, Append(2), (5, 15), Done);
    add_call(&mut log, 1, Get, (20, 30), is(&[2]));
    assert_eq!(fails(&log).at_ns, 30);
}

#[test]
fn only_one_of_two_conflicting_compare_and_sets_succeeds() {
    let mut log = Log::default();
    add_call(&mut log, 1, Put(1), (0, 10), Done);
    add_call(&mut log, 1, Cas(1, 2), (20, 40), Swapped(true));
    add_call(&mut log, 2, Cas(1, 3), (20, 50), Swapped(false));
    passes(&log);
    log.calls[2].outcome = Outcome::Ok(Swapped(true));
    assert_eq!(fails(&log).at_ns, 50);
}

#[test]
fn a_value_that_was_never_written_cannot_be_read() {
    let mut log = Log::default();
    add_call(&mut log, 1, Put(1), (0, 10), Done);
    add_call(&mut log, 2, Get, (0, 10), is(&[8]));
    assert_eq!(fails(&log).at_ns, 10);
    add_call(&mut log, 3, Put(8), (1, 10), Outcome::Failed);
    fails(&log);
    log.calls[2].outcome = Outcome::Unknown;
    passes(&log);
}

#[test]
fn a_pending_write_takes_effect_at_most_once() {
    let mut log = Log::default();
    add_call(&mut log, 1, Put(1), (0, 10), Done);
    add_call(&mut log, 2, Put(2), (0, None), Outcome::Unknown);
    add_call(&mut log, 3, Get, (20, 30), is(&[1]));
    add_call(&mut log, 3, Get, (40, 50), is(&[2]));
    passes(&log);
    add_call(&mut log, 3, Get, (60, 70), is(&[1]));
    assert_eq!(fails(&log).at_ns, 70);
    add_call(&mut log, 4, Put(1), (0, None), Outcome::Unknown);
    passes(&log);
    add_call(&mut log, 3, Get, (80, 90), is(&[2]));
    assert_eq!(fails(&log).at_ns, 90);
}

#[test]
fn reads_during_a_write_cannot_return_to_the_old_value() {
    let mut log = Log::default();
    add_call(&mut log, 1, Put(1), (0, 100), Done);
    add_call(&mut log, 2, Get, (10, 20), is(&[1]));
    passes(&log);
    add_call(&mut log, 3, Get, (30, 40), Reply::Is(None));
    assert_eq!(fails(&log).at_ns, 40);
}

#[test]
fn an_open_write_can_take_effect_after_a_concurrent_put() {
    let mut log = Log::default();
    add_call(&mut log, 1, Put(1), (0, 100), Done);
    add_call(&mut log, 2, Put(2), (0, 10), Done);
    add_call(&mut log, 3, Get, (20, 30), is(&[2]));
    add_call(&mut log, 3, Get, (150, 160), is(&[1]));
    passes(&log);
    add_call(&mut log, 3, Get, (170, 180), is(&[2]));
    assert_eq!(fails(&log).at_ns, 180);
}

#[test]
fn an_open_append_can_take_effect_after_a_concurrent_put() {
    let mut log = Log::default();
    add_call(&mut log, 1, Append(1), (0, 100), Done);
    add_call(&mut log, 2, Put(2), (0, 10), Done);
    add_call(&mut log, 3, Get, (20, 30), is(&[2]));
    add_call(&mut log, 3, Get, (150, 160), is(&[2, 1]));
    passes(&log);
    log.calls[0].ended = Some(SimTime(15));
    assert_eq!(fails(&log).at_ns, 160);
    log.calls[3].outcome = Outcome::Ok(is(&[2]));
    passes(&log);
}

#[test]
fn a_failed_compare_and_set_requires_a_different_value() {
    let mut log = Log::default();
    add_call(&mut log, 1, Put(1), (0, 10), Done);
    add_call(&mut log, 2, Cas(1, 2), (20, 30), Swapped(false));
    assert_eq!(fails(&log).at_ns, 30);
    add_call(&mut log, 3, Append(4), (25, None), Outcome::Unknown);
    passes(&log);
    add_call(&mut log, 4, Get, (40, 50), is(&[1]));
    fails(&log);
}

#[test]
fn the_earliest_violation_of_all_objects_is_reported() {
    let mut log = Log::default();
    add_call(&mut log, 1, Get, (0, 50), is(&[1]));
    add_call(&mut log, 2, Get, (0, 40), is(&[2]));
    log.calls[1].operation.0 = 18;
    assert_eq!(fails(&log).at_ns, 40);
}

#[test]
fn an_exhausted_budget_reports_progress() {
    let mut log = Log::default();
    add_call(&mut log, 1, Append(1), (0, 10_000), Done);
    add_call(&mut log, 2, Get, (20_000, 30_000), is(&[1]));
    assert_eq!(
        linearizable::<FullHints>(&log, Budget { configurations: 1 }),
        Verdict::Inconclusive(
            "the budget of 1 configurations was exhausted before object 17 was decided: the \
             search linearized 0 of 2 \
             operations, up to 0.000010s with 1 of them open"
                .to_owned()
        )
    );
}
