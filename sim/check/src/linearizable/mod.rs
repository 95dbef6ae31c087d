//! Linearizability: every operation appears to take effect at one instant, its linearization point,
//! between its invocation and its response (Herlihy and Wing, 1990).
//!
//! Checking it is NP-complete even for a register (Gibbons and Korach, *Testing shared memories*,
//! 1997). Linearizability is compositional, so each object is checked separately (Horn and
//! Kroening, *Faster linearizability checking via P-compositionality*, 2015).
//!
//! # Terms
//!
//! - An operation is *open* between its invocation and its response.
//! - A *pending* operation has no response. It may take effect at any time after its invocation, or
//!   never.
//! - An *always-legal* operation returns the same reply in every state, as an append does. A *blind
//!   write* also produces the same state from every state.
//! - A *configuration* is an object state, the set of open operations already linearized, and the
//!   number of pending operations used. Its size does not depend on the length of the history.
//!
//! # Algorithms
//!
//! [`mod@decide`] uses the first algorithm that applies:
//!
//! | Module | Applies to | Cost |
//! |---|---|---|
//! | [`monitor`](crate::monitor) | queues, stacks, sets, counters and locks | near-linear |
//! | [`zones`] | registers with unique writes | `O(n log n)` |
//! | [`frontier`] | any model, at most 64 open operations | exponential in the worst case |
//! | [`lookahead`] | any model, any number of open operations | about 20 times that of `frontier` |
//!
//! Both searches refine that of Wing and Gong (*Testing and verifying concurrent objects*, 1993)
//! with just-in-time linearization (Lowe, *Testing for linearizability*, 2017). They process events
//! in time order, keep every possible configuration, and linearize an operation only when a
//! response requires it. These reductions keep the set of configurations small:
//!
//! - *No-ops*: an operation that is valid in the current state and does not change it is linearized
//!   immediately, without branching.
//! - *Hiding*: an always-legal update can be linearized just before a blind write, which overwrites
//!   it. Until it returns, the search may still apply it visibly instead.
//! - *Dominance*: of two configurations with the same state, one that has linearized more
//!   operations and used up fewer replaces the other.
//! - *Symmetry*: identical pending operations are interchangeable, so they are only counted.
//! - *Lazy writes*: a blind write is applied early only if that linearizes or enables another
//!   operation.
//! - *State merging*: all states that no reply observes are merged into one. This needs
//!   [`Sequential::accepts`] and [`Sequential::origins`]. Append-only objects use [`versions`].
//! - *Lookahead*: a configuration is dropped if it cannot explain a future reply, and dominance
//!   ignores writes that no future reply needs. This requires unique writes. The frontier search
//!   omits it, because the bookkeeping costs more than most histories take to check.

mod decide;
mod encoded;
pub(crate) mod erased;
mod explain;
mod frontier;
mod lookahead;
mod online;
pub(crate) mod table;
mod versions;
mod zones;

use rehearsal_core::history::History;
use rehearsal_core::service::{Operation, Sequential, Service};

use self::decide::{Decision, decide, locate_violation};
use self::lookahead::{Event, NEVER, Op, Timeline};
use super::group_equal::group_equal;
use super::{Explanation, Verdict};
use crate::linearizable::erased::{Call, Model, erase, model};

pub use self::decide::{Engine, decide_object, decide_object_with};
pub use self::online::{Online, OnlineStatus};

/// The amount of work that a checker may do before it returns [`Verdict::Inconclusive`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// The number of search configurations allowed for deciding one object, and again for locating
    /// its first violation. Batches of comparisons between configurations also count. Algorithms
    /// that do not search count one per operation.
    pub configurations: u64,
}

impl Default for Budget {
    /// Two million configurations: at worst a few seconds and a few hundred megabytes.
    fn default() -> Budget {
        Budget { configurations: 2_000_000 }
    }
}

/// Checks whether a service's history is linearizable.
pub fn linearizable<S: Service>(
    history: &History<S::Operation, S::Reply>,
    budget: Budget,
) -> Verdict {
    linearizable_by::<S::Model>(history, S::Operation::object, budget)
}

/// Checks whether a history is linearizable with respect to the model `M`. `object` maps each
/// operation to its object, and objects are checked independently. The earliest violation is
/// reported.
pub fn linearizable_by<M: Sequential>(
    history: &History<M::Operation, M::Reply>,
    object: impl Fn(&M::Operation) -> u64,
    budget: Budget,
) -> Verdict {
    let objects: Vec<u64> = history.calls.iter().map(|call| object(&call.operation)).collect();
    check_objects(model::<M>(), &objects, &|index| erase(&history.calls[index]), budget)
}

/// Checks a history whose n-th call is `call(n)` and operates on `objects[n]`.
pub(crate) fn check_objects<'h>(
    model: Model,
    objects: &[u64],
    call: &dyn Fn(usize) -> Call<'h>,
    budget: Budget,
) -> Verdict {
    let mut earliest: Option<Explanation> = None;
    let mut gave_up = None;
    for indices in group_equal((0..objects.len()).collect(), &|a, b| objects[a].cmp(&objects[b])) {
        let object = objects[indices[0]];
        let calls: Vec<_> = indices.into_iter().map(call).collect();
        match check_object(model, object, &calls, budget) {
            Verdict::Pass => {}
            Verdict::Fail(found) => {
                if earliest.as_ref().is_none_or(|known| found.at_ns < known.at_ns) {
                    earliest = Some(found);
                }
            }
            Verdict::Inconclusive(why) => gave_up = gave_up.or(Some(why)),
        }
    }
    match (earliest, gave_up) {
        (Some(explanation), _) => Verdict::Fail(explanation),
        (None, Some(why)) => Verdict::Inconclusive(why),
        (None, None) => Verdict::Pass,
    }
}

/// Checks one object and explains any violation.
fn check_object(model: Model, object: u64, calls: &[Call], budget: Budget) -> Verdict {
    let (decision, engine) = decide(model, calls, budget);
    match decision {
        Decision::Holds => Verdict::Pass,
        Decision::Exhausted { event } => Verdict::Inconclusive(format!(
            "the budget of {} configurations was exhausted before object {object} was decided: {}",
            budget.configurations,
            describe_progress(&Timeline::new(model, calls), event),
        )),
        Decision::Breaks => {
            let blamed = locate_violation(model, calls, engine, budget);
            Verdict::Fail(explain::explain(model, object, calls, blamed))
        }
    }
}

/// Describes how far the search got before its budget ran out at `event`.
fn describe_progress(timeline: &Timeline, event: usize) -> String {
    let returns =
        |events: &[Event]| events.iter().filter(|e| matches!(e, Event::Return(_))).count();
    let Some(&reached) = timeline.events.get(event) else {
        return "no operation was linearized".to_owned();
    };
    let is_open = |op: &&Op| op.called <= event && op.returned >= event && op.returned != NEVER;
    let open = timeline.ops.iter().filter(is_open).count();
    let (Event::Return(op) | Event::Call(op)) = reached;
    let call = timeline.ops[op].call;
    let at = match reached {
        Event::Return(_) => call.ended.unwrap_or(call.called),
        Event::Call(_) => call.called,
    };
    format!(
        "the search linearized {} of {} operations, up to {at} with {open} of them open",
        returns(&timeline.events[..event]),
        returns(&timeline.events),
    )
}
