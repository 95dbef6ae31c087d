//! Client operations: which can be invoked next, and whether their history is linearizable.

use super::intern::Interner;
use super::node::Input;
use super::typed::Host;
use super::{Bounds, Observed};
use crate::check::Verdict;
use crate::history::{Call, CallId};
use crate::plan::Plan;
use crate::protocol::NodeId;
use crate::service::{OperationParams, Outcome};
use crate::simulation::setup::reads_history;
use crate::simulation::verdict::LINEARIZABLE;
use crate::time::SimTime;

/// An operation that a client can invoke.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Invocation {
    pub(super) node: NodeId,
    pub(super) kind: usize,
    pub(super) key: u8,
    pub(super) input: Input,
    /// The history after the invocation.
    pub(super) history: u32,
}

/// Ends one call of a node or, without an ID, all its pending calls.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct Completion {
    pub(super) node: NodeId,
    pub(super) call: Option<CallId>,
    pub(super) outcome: Outcome<u32>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct Operation {
    node: NodeId,
    operation: u32,
    written_key: Option<u8>,
    /// For a completed operation, the number of calls that began before it ended, and its outcome.
    /// The number determines the real-time order.
    end: Option<(usize, Outcome<u32>)>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct History {
    operations: Vec<Operation>,
    /// [`OperationParams::last_written`] for each key. Cleared after the last call that the bounds
    /// allow.
    last_written: Vec<Option<u64>>,
}

pub(super) struct Histories<'a> {
    plan: &'a Plan,
    bounds: Bounds,
    all: Interner<History>,
    pub(super) is_checked: bool,
    pub(super) has_success: bool,
    pub(super) undecided: Option<String>,
}

impl<'a> Histories<'a> {
    pub(super) fn new(plan: &'a Plan, bounds: Bounds) -> Histories<'a> {
        let mut all = Interner::default();
        all.intern(History {
            operations: Vec::new(),
            last_written: vec![None; bounds.keys.into()],
        });
        let is_checked = reads_history(plan);
        Histories { plan, bounds, all, is_checked, has_success: false, undecided: None }
    }

    /// The operations that can follow a history.
    pub(super) fn calls(&mut self, host: &mut dyn Host, id: u32) -> Vec<Invocation> {
        let history = self.all[id].clone();
        let count = u8::try_from(history.operations.len()).expect("calls are bounded");
        let Some(workload) = self.plan.workload.as_ref().filter(|_| count < self.bounds.calls)
        else {
            return Vec::new();
        };
        let mut calls = Vec::new();
        for node in (0..).map(NodeId).take(self.plan.nodes.len()) {
            let pending =
                history.operations.iter().filter(|op| op.node == node && op.end.is_none());
            let is_busy = pending.count() >= self.bounds.concurrency.into();
            if is_busy || host.env().compiled.clients[node.index()] == 0 {
                continue;
            }
            for &(kind, _) in workload.mix.iter().filter(|(_, weight)| *weight > 0) {
                for (key, &last_written) in (0..=u8::MAX).zip(&history.last_written) {
                    let serial = u64::from(count) + 1;
                    let ask = OperationParams {
                        kind,
                        key: key.into(),
                        serial,
                        last_written,
                        draw: 0,
                        size: None,
                    };
                    let (operation, is_read) = host.compose(&ask);
                    let written_key = (!is_read).then_some(key);
                    let mut next = history.clone();
                    next.operations.push(Operation { node, operation, written_key, end: None });
                    if count + 1 == self.bounds.calls {
                        next.last_written.clear();
                    }
                    let input = Input::Call { id: count.into(), operation };
                    calls.push(Invocation {
                        node,
                        kind,
                        key,
                        input,
                        history: self.all.intern(next),
                    });
                }
            }
        }
        calls
    }

    pub(super) fn complete(
        &mut self,
        host: &dyn Host,
        id: u32,
        completion: &Completion,
    ) -> Observed {
        let Completion { node, call, outcome } = completion;
        let mut history = self.all[id].clone();
        let end = if self.is_checked {
            (history.operations.len(), outcome.clone())
        } else {
            (0, Outcome::Unknown)
        };
        let mut matching = (0..)
            .zip(&mut history.operations)
            .filter(|(id, op)| op.node == *node && call.is_none_or(|call| call.0 == *id))
            .peekable();
        if call.is_some() && matching.peek().is_none() {
            // The node replied to a call that was not made on it. A normal run also reports this as
            // `panicked`.
            return Err("panicked");
        }
        for (id, operation) in matching.filter(|(_, operation)| operation.end.is_none()) {
            operation.end = Some(end.clone());
            if let Outcome::Ok(_) = outcome {
                self.has_success = true;
                if let Some(key) = operation.written_key
                    && let Some(last) = history.last_written.get_mut(usize::from(key))
                {
                    *last = Some(id + 1);
                }
            }
        }
        if self.is_checked {
            match host.linearizable(&history.timed()) {
                Verdict::Pass => {}
                Verdict::Fail(_) => return Err(LINEARIZABLE),
                Verdict::Inconclusive(why) => self.undecided = Some(why),
            }
        }
        Ok(self.all.intern(history))
    }

    pub(super) fn bytes(&self) -> usize {
        self.all.bytes()
    }
}

impl History {
    /// Returns the calls with synthetic times that preserve their real-time order. Invocations get
    /// odd times, and completions even times.
    fn timed(&self) -> Vec<Call<u32, u32>> {
        let call = |(id, operation): (u64, &Operation)| Call {
            id: CallId(id),
            client: operation.node.0,
            operation: operation.operation,
            called: SimTime(2 * id + 1),
            ended: operation.end.as_ref().map(|(calls, _)| SimTime(2 * *calls as u64)),
            outcome: operation.end.clone().map_or(Outcome::Unknown, |(_, outcome)| outcome),
        };
        (0..).zip(&self.operations).map(call).collect()
    }
}
