//! A client turns each operation of the workload into a call to the entry service.

use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::Input;
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::Span;

use super::caller::{Call, Caller, Completion};
use super::message::{Event, Status};
use super::operation::{Kind, Operation};
use super::{Fx, Services};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Client {
    pub(super) caller: Caller,
    slowest: Span,
}

impl Client {
    pub(super) fn new(fx: &mut Fx<'_>) -> Client {
        if let Some(observed) = &fx.config().observed_latency {
            // Each lane holds the latency that one request in n exceeds.
            for n in [2, 4, 10, 20, 100, 1000] {
                let latency = observed.sampler().draw(u64::MAX - u64::MAX / n);
                fx.series_max(&n.to_string().into(), "observed_latency_ns", latency);
            }
        }
        Client { caller: Caller::new(None, fx.incarnation(), fx), slowest: Span::ZERO }
    }

    pub(super) fn step(&mut self, input: Input<Services>, fx: &mut Fx<'_>) {
        let Input::Call { id, operation } = input else { return self.caller.step(input, fx) };
        if operation.kind == Kind::Read && fx.config().graph.has_store {
            fx.emit(Event::ReadStarted { call: id.0, key: operation.key });
        }
        self.caller.start(Call { owner: id.0, edge: 0, operation, deadline: None }, fx);
    }

    /// Replies to the operations whose calls have completed.
    pub(super) fn settle(&mut self, fx: &mut Fx<'_>) {
        let graph = &fx.config().graph;
        while let Some(Completion { call, status, timing }) = self.caller.completed.pop_front() {
            let Operation { kind, key, .. } = call.operation;
            let (outcome, value) = match status {
                Status::Ok(value) => (Outcome::Ok(()), value),
                // A failed write has an unknown outcome: one of its attempts may have reached a
                // store.
                _ if kind == Kind::Write && graph.has_store => (Outcome::Unknown, None),
                _ => (Outcome::Failed, None),
            };
            if kind == Kind::Read && graph.has_store {
                fx.emit(Event::ReadEnded { call: call.owner, key, value });
            } else if let Some(value) = value {
                fx.emit(Event::WriteAcknowledged { key, value });
            }
            if outcome != Outcome::Ok(()) {
                fx.count("failed_operations", 1);
            } else if timing.total() > self.slowest {
                self.slowest = timing.total();
                fx.slow_request(&timing.labelled(graph));
            }
            fx.reply(CallId(call.owner), outcome);
        }
    }
}
