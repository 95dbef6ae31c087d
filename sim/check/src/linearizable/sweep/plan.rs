//! The operations of one object and their events in the order of time.

use rehearsal_core::service::{Accepts, Outcome};
use rehearsal_core::sort::CompactSort;
use rehearsal_core::time::SimTime;

use crate::alike::alike;
use crate::linearizable::erased::{Call, Model, State, Value};

/// The event number of a return that never comes.
pub(in crate::linearizable) const NEVER: usize = usize::MAX;

/// What one operation has to be placed as.
pub(in crate::linearizable) struct Op<'h> {
    pub(in crate::linearizable) call: &'h Call<'h>,
    /// The reply it must give; `None` when nobody knows, and then it need not be placed at all.
    pub(in crate::linearizable) reply: Option<&'h dyn Value>,
    pub(in crate::linearizable) is_read: bool,
    pub(in crate::linearizable) is_blind: bool,
    /// Gives the reply it must give from every state.
    pub(in crate::linearizable) is_legal: bool,
    /// In which states it gives that reply.
    pub(in crate::linearizable) accepts: Accepts<State>,
    /// The number of the event of its call.
    pub(in crate::linearizable) called: usize,
    /// The number of the event of its return, or [`NEVER`].
    pub(in crate::linearizable) returned: usize,
}

impl Op<'_> {
    /// Whether it can be placed everywhere but in certain states, and changes nothing.
    pub(in crate::linearizable) fn is_refusal(&self) -> bool {
        matches!(self.accepts, Accepts::NotIn(_))
    }
}

/// What happens at one instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::linearizable) enum Event {
    /// An operation may take effect from now on.
    Call(usize),
    /// An operation must have taken effect by now.
    Return(usize),
}

/// One object's share of a history.
pub(in crate::linearizable) struct Plan<'h> {
    pub(super) model: Model,
    pub(in crate::linearizable) ops: Vec<Op<'h>>,
    pub(in crate::linearizable) events: Vec<Event>,
}

impl<'h> Plan<'h> {
    /// Leaves out what certainly had no effect and the reads whose reply nobody knows. At equal
    /// times calls come before returns: only a strictly earlier end orders two operations.
    pub(in crate::linearizable) fn new(model: Model, calls: &'h [Call<'h>]) -> Plan<'h> {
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
        Plan { model, ops, events }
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
            match model.step(&model.initial(), operation, Some(reply)).is_some() {
                true => Accepts::Everywhere,
                false => Accepts::Nowhere,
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

/// Operations pending for ever that are interchangeable: each may take effect once, at any time
/// after its call, or never.
pub(in crate::linearizable) struct Class {
    /// Stands for all of them.
    pub(in crate::linearizable) op: usize,
    /// The events of their calls, ascending.
    pub(in crate::linearizable) calls: Vec<usize>,
}

/// The operations pending for ever.
pub(in crate::linearizable) struct Classes {
    pub(in crate::linearizable) list: Vec<Class>,
    /// The class of each operation that has one.
    pub(in crate::linearizable) of: Vec<Option<usize>>,
}

impl Classes {
    /// Sorts the operations pending for ever into classes: blind writes by where they lead, the
    /// others by what they are.
    pub(in crate::linearizable) fn new(plan: &Plan, goals: &[Option<usize>]) -> Classes {
        let ops = &plan.ops;
        let pending = (0..ops.len()).filter(|place| ops[*place].reply.is_none()).collect();
        let kind = |place: usize| {
            (goals[place], goals[place].is_none().then_some(ops[place].call.operation))
        };
        let mut classes = alike(pending, &|a, b| kind(a).cmp(&kind(b)));
        classes.compact_sort_by_key(|places| places[0]);
        let mut of = vec![None; ops.len()];
        let mut list = Vec::new();
        for (class, places) in classes.into_iter().enumerate() {
            places.iter().for_each(|place| of[*place] = Some(class));
            let mut calls: Vec<usize> = places.iter().map(|place| ops[*place].called).collect();
            calls.sort();
            list.push(Class { op: places[0], calls });
        }
        Classes { list, of }
    }
}
