//! Sorts the invocations and responses of one object into a timeline, and groups its pending
//! operations.

use rehearsal_core::service::{Accepts, Outcome};
use rehearsal_core::sort::CompactSort;
use rehearsal_core::time::SimTime;

use crate::group_equal::group_equal;
use crate::linearizable::erased::{Call, Model, State, Value};

/// The response index of a pending operation.
pub(in crate::linearizable) const NEVER: usize = usize::MAX;

/// An operation with the model's hints about it and its position in the timeline.
pub(in crate::linearizable) struct Op<'h> {
    pub(in crate::linearizable) call: &'h Call<'h>,
    /// The recorded reply, or `None` for a pending operation, which need not be linearized.
    pub(in crate::linearizable) reply: Option<&'h dyn Value>,
    pub(in crate::linearizable) is_read: bool,
    pub(in crate::linearizable) is_blind: bool,
    /// Whether the recorded reply is valid in every state.
    pub(in crate::linearizable) is_legal: bool,
    /// The states in which the recorded reply is valid.
    pub(in crate::linearizable) accepts: Accepts<State>,
    /// The event index of the invocation.
    pub(in crate::linearizable) called: usize,
    /// The event index of the response, or [`NEVER`].
    pub(in crate::linearizable) returned: usize,
}

impl Op<'_> {
    /// Whether this is a no-op that is valid in every state but one, like a failed compare-and-set.
    pub(in crate::linearizable) fn is_failed_cas(&self) -> bool {
        matches!(self.accepts, Accepts::NotIn(_))
    }
}

/// An event of the operation with the given index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::linearizable) enum Event {
    /// The invocation: the earliest possible linearization point.
    Call(usize),
    /// The response: the latest possible linearization point.
    Return(usize),
}

/// The operations of one object, and their events in time order.
pub(in crate::linearizable) struct Timeline<'h> {
    pub(super) model: Model,
    pub(in crate::linearizable) ops: Vec<Op<'h>>,
    pub(in crate::linearizable) events: Vec<Event>,
}

impl<'h> Timeline<'h> {
    /// Builds the timeline, omitting failed calls and pending reads. Invocations sort before
    /// responses at equal times, so such operations count as concurrent.
    pub(in crate::linearizable) fn new(model: Model, calls: &'h [Call<'h>]) -> Timeline<'h> {
        let mut ops = Vec::new();
        let mut timeline = Vec::new();
        for call in calls {
            let Some(op) = op(model, call) else { continue };
            let index = ops.len();
            timeline.push((call.called, Event::Call(index)));
            if op.reply.is_some() {
                let ended = call.ended.unwrap_or(SimTime(u64::MAX)).max(call.called);
                timeline.push((ended, Event::Return(index)));
            }
            ops.push(op);
        }
        timeline.sort();
        for (number, (_, event)) in timeline.iter().enumerate() {
            match *event {
                Event::Call(op) => ops[op].called = number,
                Event::Return(op) => ops[op].returned = number,
            }
        }
        let events = timeline.into_iter().map(|(_, event)| event).collect();
        Timeline { model, ops, events }
    }
}

fn op<'h>(model: Model, call: &'h Call<'h>) -> Option<Op<'h>> {
    let operation = call.operation;
    let is_read = model.is_read(operation);
    let reply = match call.outcome {
        Outcome::Ok(reply) => Some(reply),
        Outcome::Failed => return None,
        Outcome::Unknown if is_read => return None,
        Outcome::Unknown => None,
    };
    let accepts = match reply {
        None => Accepts::Everywhere,
        Some(reply) if model.is_always_legal(operation) => {
            if model.step(&model.initial(), operation, Some(reply)).is_some() {
                Accepts::Everywhere
            } else {
                Accepts::Nowhere
            }
        }
        Some(reply) => model.accepts(operation, reply),
    };
    Some(Op {
        call,
        reply,
        is_read,
        is_blind: model.is_blind_write(operation),
        is_legal: accepts == Accepts::Everywhere,
        accepts,
        called: 0,
        returned: NEVER,
    })
}

/// A class of identical pending operations. Each may take effect once, at any time after its
/// invocation, or never.
pub(in crate::linearizable) struct Class {
    /// The index of a representative operation.
    pub(in crate::linearizable) op: usize,
    /// The event indices of the members' invocations, in ascending order.
    pub(in crate::linearizable) calls: Vec<usize>,
}

/// The pending operations, grouped into classes of identical ones.
pub(in crate::linearizable) struct Classes {
    pub(in crate::linearizable) list: Vec<Class>,
    /// The class of each operation, or `None` if it is not pending.
    pub(in crate::linearizable) of: Vec<Option<usize>>,
}

impl Classes {
    /// Groups pending blind writes by the state that they produce, and other pending operations by
    /// equality.
    pub(in crate::linearizable) fn new(
        timeline: &Timeline,
        written_states: &[Option<usize>],
    ) -> Classes {
        let ops = &timeline.ops;
        let pending = (0..ops.len()).filter(|index| ops[*index].reply.is_none()).collect();
        let kind = |index: usize| {
            (
                written_states[index],
                written_states[index].is_none().then_some(ops[index].call.operation),
            )
        };
        let mut classes = group_equal(pending, &|a, b| kind(a).cmp(&kind(b)));
        classes.compact_sort_by_key(|members| members[0]);
        let mut of = vec![None; ops.len()];
        let mut list = Vec::new();
        for (class, members) in classes.into_iter().enumerate() {
            for index in &members {
                of[*index] = Some(class);
            }
            let mut calls: Vec<usize> = members.iter().map(|index| ops[*index].called).collect();
            calls.sort();
            list.push(Class { op: members[0], calls });
        }
        Classes { list, of }
    }
}
