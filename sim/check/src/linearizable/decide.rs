//! Decides linearizability of one object with the cheapest applicable algorithm, and locates the
//! first violation.

use rehearsal_core::history;
use rehearsal_core::service::{Outcome, Sequential};
use rehearsal_core::time::SimTime;

use super::super::monitor;
use super::Budget;
use super::encoded::{EncodedHistory, NEVER, Op, Rule};
use super::frontier;
use super::lookahead::{LookaheadAnswer, LookaheadSearch, Timeline};
use super::zones;
use crate::linearizable::erased::{Call, Model, erase_all, model};

/// The frontier search, which runs before the lookahead search, gets the budget divided by this
/// number.
const FRONTIER_BUDGET_DIVISOR: u64 = 4;

/// The algorithm that decided linearizability of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Engine {
    /// A specialized [monitor](crate::monitor) for a standard data type. Takes near-linear time.
    Monitor,
    /// Gibbons and Korach's zone algorithm for a register with unique writes. Takes `O(n log n)`
    /// time.
    Zones,
    /// A just-in-time linearization search for any model, limited to 64 concurrent operations.
    Frontier,
    /// A slower search that prunes by lookahead and allows any number of concurrent operations.
    Sweep,
}

/// The result of checking one object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// The history is linearizable.
    Holds,
    /// The history is not linearizable.
    Breaks,
    /// The budget ran out.
    Exhausted {
        /// The index of the invocation or response that the search had reached.
        event: usize,
    },
}

/// Checks one object's history, trying the algorithms from cheapest to most general.
pub(super) fn decide(model: Model, calls: &[Call], budget: Budget) -> (Decision, Engine) {
    // Monitors and the zone algorithm do not search, so they are charged one configuration per
    // operation.
    let within_budget = |decision| {
        if calls.len() as u64 > budget.configurations {
            Decision::Exhausted { event: 0 }
        } else {
            decision
        }
    };
    if let Some(known) = monitor::decide_erased(model, calls) {
        return (within_budget(Decision::from(known == monitor::Decision::Holds)), Engine::Monitor);
    }
    let mut encoded = EncodedHistory::new(model, calls);
    if let Some(holds) = zones::decide(&encoded.ops, encoded.states(), encoded.initial) {
        return (within_budget(Decision::from(holds)), Engine::Zones);
    }
    let mut budget_left = budget.configurations / FRONTIER_BUDGET_DIVISOR;
    match frontier::decide(&mut encoded, &mut budget_left) {
        frontier::Answer::Holds => return (Decision::Holds, Engine::Frontier),
        frontier::Answer::Breaks { .. } => return (Decision::Breaks, Engine::Frontier),
        frontier::Answer::Exhausted { .. } | frontier::Answer::TooConcurrent => {}
    }
    let decision = match search_with_lookahead(model, calls, budget) {
        LookaheadAnswer::Holds => Decision::Holds,
        LookaheadAnswer::Breaks { .. } => Decision::Breaks,
        LookaheadAnswer::Exhausted { event } => Decision::Exhausted { event },
    };
    (decision, Engine::Sweep)
}

impl From<bool> for Decision {
    fn from(holds: bool) -> Decision {
        if holds { Decision::Holds } else { Decision::Breaks }
    }
}

/// Returns the index of the call whose response first makes the history non-linearizable, or `None`
/// if the budget runs out. `calls` must be a non-linearizable history of one object.
pub(super) fn locate_violation(
    model: Model,
    calls: &[Call],
    engine: Engine,
    budget: Budget,
) -> Option<usize> {
    let mut encoded = EncodedHistory::new(model, calls);
    if engine == Engine::Monitor {
        return locate_by_bisection(model, calls, budget);
    }
    let by_zones = (engine == Engine::Zones).then(|| locate_by_zones(&encoded)).flatten();
    by_zones
        .or_else(|| locate_by_frontier(&mut encoded, budget))
        .or_else(|| locate_by_bisection(model, calls, budget))
}

fn search_with_lookahead(model: Model, calls: &[Call], budget: Budget) -> LookaheadAnswer {
    let timeline = Timeline::new(model, calls);
    LookaheadSearch::new(&timeline, budget).decide()
}

/// Binary search for the shortest failing prefix among `count` prefixes, of which the last must
/// fail. Returns `None` if a prefix cannot be decided.
fn first_failing_prefix(
    count: usize,
    mut breaks: impl FnMut(usize) -> Option<bool>,
) -> Option<usize> {
    let (mut low, mut high) = (0, count.checked_sub(1)?);
    while low < high {
        let middle = low + (high - low) / 2;
        if breaks(middle)? { high = middle } else { low = middle + 1 }
    }
    Some(high)
}

/// The prefix of the history up to the response `until` (time and call index). Operations still
/// open at that point become pending.
fn prefix(ops: &[Op], until: (u64, u32)) -> Vec<Op> {
    let cut = |op: &Op| {
        let has_returned = !op.is_pending() && (op.ended, op.source) <= until;
        let rule = match op.rule {
            rule if has_returned => rule,
            Rule::Read(_) | Rule::ReadNot(_) | Rule::Impossible => return None,
            Rule::Swap(from, to) => Rule::PendingSwap(from, to),
            rule => rule,
        };
        let ended = if has_returned { op.ended } else { NEVER };
        (op.called <= until.0).then_some(Op { rule, ended, ..*op })
    };
    ops.iter().filter_map(cut).collect()
}

fn locate_by_zones(encoded: &EncodedHistory) -> Option<usize> {
    let mut ends: Vec<(u64, u32)> =
        encoded.ops.iter().filter(|op| !op.is_pending()).map(|op| (op.ended, op.source)).collect();
    ends.sort();
    let first = first_failing_prefix(ends.len(), |index| {
        let ops = prefix(&encoded.ops, ends[index]);
        zones::decide(&ops, encoded.states(), encoded.initial).map(|holds| !holds)
    })?;
    usize::try_from(ends[first].1).ok()
}

fn locate_by_frontier(encoded: &mut EncodedHistory, budget: Budget) -> Option<usize> {
    let mut budget_left = budget.configurations / FRONTIER_BUDGET_DIVISOR;
    match frontier::decide(encoded, &mut budget_left) {
        frontier::Answer::Breaks { op } => usize::try_from(encoded.ops[op].source).ok(),
        _ => None,
    }
}

/// Locates the first violation by bisecting prefixes, for algorithms that return only a verdict.
fn locate_by_bisection(model: Model, calls: &[Call], budget: Budget) -> Option<usize> {
    let mut ends: Vec<(SimTime, usize)> = calls
        .iter()
        .enumerate()
        .filter(|(_, call)| matches!(call.outcome, Outcome::Ok(_)))
        .map(|(index, call)| (call.ended.unwrap_or(SimTime(u64::MAX)).max(call.called), index))
        .collect();
    ends.sort();
    let first = first_failing_prefix(ends.len(), |index| {
        let (until, _) = ends[index];
        let open: Vec<Call> = calls
            .iter()
            .enumerate()
            .filter(|(_, call)| call.called <= until && call.outcome != Outcome::Failed)
            .map(|(number, call)| {
                let has_returned = matches!(call.outcome, Outcome::Ok(_))
                    && (call.ended.unwrap_or(SimTime(u64::MAX)).max(call.called), number)
                        <= ends[index];
                let mut call = call.clone();
                if !has_returned {
                    (call.ended, call.outcome) = (None, Outcome::Unknown);
                }
                call
            })
            .collect();
        match decide(model, &open, budget).0 {
            Decision::Holds => Some(false),
            Decision::Breaks => Some(true),
            Decision::Exhausted { .. } => None,
        }
    })?;
    Some(ends[first].1)
}

/// Returns whether the history of one object is linearizable, and which algorithm was used. The
/// answer is `None` if the budget ran out.
pub fn decide_object<M: Sequential>(
    calls: &[&history::Call<M::Operation, M::Reply>],
    budget: Budget,
) -> (Option<bool>, Engine) {
    let (decision, engine) = decide(model::<M>(), &erase_all(calls), budget);
    let is_known = match decision {
        Decision::Holds => Some(true),
        Decision::Breaks => Some(false),
        Decision::Exhausted { .. } => None,
    };
    (is_known, engine)
}

/// Returns whether the history of one object is linearizable, using only `engine`. Returns `None`
/// if that algorithm does not apply or exhausts the budget. Intended for comparing algorithms in
/// tests.
pub fn decide_object_with<M: Sequential>(
    engine: Engine,
    calls: &[&history::Call<M::Operation, M::Reply>],
    budget: Budget,
) -> Option<bool> {
    decide_with(model::<M>(), engine, &erase_all(calls), budget)
}

fn decide_with(model: Model, engine: Engine, calls: &[Call], budget: Budget) -> Option<bool> {
    match engine {
        Engine::Monitor => {
            monitor::decide_erased(model, calls).map(|known| known == monitor::Decision::Holds)
        }
        Engine::Zones => {
            let encoded = EncodedHistory::new(model, calls);
            zones::decide(&encoded.ops, encoded.states(), encoded.initial)
        }
        Engine::Frontier => {
            let mut budget_left = budget.configurations;
            match frontier::decide(&mut EncodedHistory::new(model, calls), &mut budget_left) {
                frontier::Answer::Holds => Some(true),
                frontier::Answer::Breaks { .. } => Some(false),
                frontier::Answer::Exhausted { .. } | frontier::Answer::TooConcurrent => None,
            }
        }
        Engine::Sweep => match search_with_lookahead(model, calls, budget) {
            LookaheadAnswer::Holds => Some(true),
            LookaheadAnswer::Breaks { .. } => Some(false),
            LookaheadAnswer::Exhausted { .. } => None,
        },
    }
}
