//! The test oracles: decide serializability and snapshot isolation of a small history by exhaustive
//! search.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_check::transactions::{MicroOp, Transactions};
use rehearsal_core::history::Call;
use rehearsal_core::service::Outcome;

/// Lists and registers by key; a register is a list of one element.
pub(crate) type State = BTreeMap<u64, Vec<u64>>;

type TxnCall = Call<Vec<MicroOp>, Vec<MicroOp>>;

/// The order that a serialization must respect, in addition to data dependencies.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ordering {
    Nothing,
    RealTime,
}

/// Applies a micro-operation. Returns `false` if `is_known` is set and a read's result does not
/// match.
fn step(state: &mut State, micro: &MicroOp, is_known: bool) -> bool {
    match micro {
        MicroOp::Append { key, value } => state.entry(*key).or_default().push(*value),
        MicroOp::Write { key, value } => {
            state.insert(*key, vec![*value]);
        }
        MicroOp::ReadList { key, values } if is_known => {
            let found = state.get(key).map_or(&[][..], |list| list);
            return found == values.as_deref().unwrap_or_default();
        }
        MicroOp::Read { key, value } if is_known => {
            return state.get(key).and_then(|list| list.last()) == value.as_ref();
        }
        _ => {}
    }
    true
}

/// Whether some serial order of the transactions explains their reads.
pub(crate) fn is_serializable(log: &Transactions, ordering: Ordering) -> bool {
    let known: Vec<&TxnCall> =
        log.calls.iter().filter(|call| call.outcome != Outcome::Failed).collect();
    place(&known, ordering, 0, &State::new(), &mut BTreeSet::new())
}

fn place(
    known: &[&TxnCall],
    ordering: Ordering,
    placed: u32,
    state: &State,
    failed: &mut BTreeSet<(u32, State)>,
) -> bool {
    let is_ok = |call: &TxnCall| matches!(call.outcome, Outcome::Ok(_));
    let left = || (0..known.len()).filter(|i| placed >> i & 1 == 0);
    if !left().any(|i| is_ok(known[i])) {
        return true;
    }
    if !failed.insert((placed, state.clone())) {
        return false;
    }
    left().any(|i| {
        let call = known[i];
        let waits = left().any(|j| {
            ordering == Ordering::RealTime
                && is_ok(known[j])
                && known[j].ended.is_some_and(|ended| ended < call.called)
        });
        let mut after = state.clone();
        let micros = match &call.outcome {
            Outcome::Ok(reply) => reply,
            _ => &call.operation,
        };
        !waits
            && micros.iter().all(|micro| step(&mut after, micro, is_ok(call)))
            && place(known, ordering, placed | 1 << i, &after, failed)
    })
}

/// Whether some commit order satisfies snapshot isolation: each transaction reads an earlier state,
/// and no key that it writes has changed since.
pub(crate) fn is_snapshot(log: &Transactions) -> bool {
    let known: Vec<&TxnCall> =
        log.calls.iter().filter(|call| call.outcome != Outcome::Failed).collect();
    commit(&known, 0, &mut vec![State::new()])
}

fn commit(known: &[&TxnCall], placed: u32, past: &mut Vec<State>) -> bool {
    let is_ok = |call: &TxnCall| matches!(call.outcome, Outcome::Ok(_));
    let left: Vec<usize> = (0..known.len()).filter(|i| placed >> i & 1 == 0).collect();
    if !left.iter().any(|&i| is_ok(known[i])) {
        return true;
    }
    for i in left {
        let call = known[i];
        let micros = match &call.outcome {
            Outcome::Ok(reply) => reply,
            _ => &call.operation,
        };
        let now = past.last().unwrap().clone();
        let can = past.iter().any(|snapshot| {
            let mut own = snapshot.clone();
            let is_fresh = |micro: &MicroOp| {
                micro.written().is_none() || snapshot.get(&micro.key()) == now.get(&micro.key())
            };
            micros.iter().all(|micro| step(&mut own, micro, is_ok(call)) && is_fresh(micro))
        });
        if can {
            let mut after = now;
            for micro in micros {
                step(&mut after, micro, false);
            }
            past.push(after);
            if commit(known, placed | 1 << i, past) {
                return true;
            }
            past.pop();
        }
    }
    false
}
