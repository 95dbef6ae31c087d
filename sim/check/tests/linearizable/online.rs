//! Tests the incremental linearizability checker.

use rehearsal_check::{Budget, Online, OnlineStatus};
use rehearsal_core::history::CallId;
use rehearsal_core::service::{Outcome, Sequential};

use crate::linearizable::generate::{corrupt, linearizable_history};
use crate::linearizable::model::{
    Action, BasicHints, FullHints, Log, NoHints, Op, Reply, Rng, apply,
};
use crate::linearizable::oracle::holds;

/// Feeds a history to the checker in time order, with invocations first on ties.
fn final_status<M: Sequential<Operation = Op, Reply = Reply>>(log: &Log) -> OnlineStatus {
    let mut online = Online::<M>::new(Budget::default());
    let mut events: Vec<(u64, bool, usize)> = Vec::new();
    for (index, call) in log.calls.iter().enumerate() {
        events.push((call.called.0, false, index));
        let end = call.ended.map_or(u64::MAX, |ended| ended.0);
        events.push((end, true, index));
    }
    events.sort();
    for (_, is_end, index) in events {
        let call = &log.calls[index];
        match &call.outcome {
            _ if !is_end => online.observe_call(call.id, call.operation),
            Outcome::Ok(reply) => {
                online.observe_return(call.id, reply.clone());
            }
            Outcome::Failed => {
                online.observe_failure(call.id);
            }
            Outcome::Unknown => {
                online.observe_unknown(call.id);
            }
        }
    }
    online.finish().clone()
}

#[test]
#[ignore = "full tier"]
fn online_checking_agrees_with_exhaustive_search() {
    let (mut passed, count) = (0, 20_000);
    for seed in 0..count {
        let mut rng = Rng(seed ^ 0x0111);
        let size = (2 + rng.below(4), 3 + rng.below(7));
        let unique = rng.chance(50);
        let mut log = linearizable_history(&mut rng, size, unique);
        if seed % 2 == 1 {
            corrupt(&mut rng, &mut log);
        }
        let truth = holds(&log);
        for found in [
            final_status::<FullHints>(&log),
            final_status::<BasicHints>(&log),
            final_status::<NoHints>(&log),
        ] {
            assert!(!matches!(found, OnlineStatus::Lost(_)), "seed {seed}: {found:?}");
            assert_eq!(found == OnlineStatus::Holds, truth, "seed {seed}: {found:?} {log:#?}");
        }
        passed += u64::from(truth);
    }
    assert!(passed * 10 > count && (count - passed) * 10 > count, "{passed} of {count} pass");
}

/// Runs a million operations with unique writes, four of them open at a time.
#[test]
#[ignore = "full tier"]
fn memory_stays_bounded_in_a_long_run() {
    let mut online = Online::<FullHints>::new(Budget::default());
    let mut state = None;
    let mut open = std::collections::VecDeque::new();
    let mut most = 0;
    for serial in 0..1_000_000_u64 {
        let operation = Op(0, if serial % 3 == 0 { Action::Put(serial) } else { Action::Get });
        online.observe_call(CallId(serial), operation);
        let (after, reply) = apply(&state, operation.1);
        state = after;
        open.push_back((CallId(serial), reply));
        if open.len() == 4 {
            let (id, reply) = open.pop_front().unwrap();
            assert_eq!(*online.observe_return(id, reply), OnlineStatus::Holds);
        }
        most = most.max(online.kept());
    }
    assert!(most < 2_000, "{most} kept");
    let last = open.pop_front().unwrap().0;
    let stale = Reply::Is(Some(vec![3]));
    assert_eq!(
        *online.observe_return(last, stale),
        OnlineStatus::Holds,
        "earlier invocations are still open"
    );
    assert_eq!(*online.finish(), OnlineStatus::Broken(last));
}
