//! Passes the workload's calls to client nodes, and records their outcomes.

use super::environment::Tag;
use super::event::UntypedEvent;
use super::host::{Host as _, Input, State};
use super::processor::Processor;
use super::queue::EventQueue;
use super::workload::NextOperation;
use super::{Event, Simulation};
use crate::history::CallId;
use crate::protocol::NodeId;
use crate::record::{CallOutcome, Detail, RowKind, ViolationKind};
use crate::service::Outcome;
use crate::simulation::operation_log::Status;
use crate::time::Span;

impl<P: State> Simulation<'_, P> {
    /// Invokes a workload operation on a client node.
    pub(super) fn call(
        &mut self,
        client: NodeId,
        user: Option<u32>,
        next_operation: NextOperation,
    ) {
        let now = self.env.now;
        let call = self.env.operation_log.call(now, client, user);
        let number = self.env.compiled.clients[client.index()];
        let operation = self.host.begin_call(call, number, now, next_operation);
        let kind = P::operation_kind(&operation);
        self.env.operation_log.classify_latest(kind, next_operation.key);
        self.env.digest(Tag::Call, u64::from(client.0), call.0, kind as u64);
        self.env.digest.word(next_operation.key);
        self.env.digest.word(next_operation.draw);
        next_operation.size.iter().for_each(|size| self.env.digest.word(*size));
        self.env.causes(|causes| causes.on_user_call(user));
        if self.env.is_observed {
            let detail =
                Detail::Call { id: call.0, wait: self.nodes[client.index()].wait_reason() };
            self.env.trace_value(RowKind::Call, client, detail, &operation);
        }
        if self.nodes[client.index()].is_up() && !self.rejects_call(client) {
            self.step(client, Input::Call { id: call, operation });
        } else {
            // The client is down or its queue is full, so the call certainly had no effect.
            self.end_call(client, call, Outcome::Failed);
        }
    }

    /// Handles a node's reply to a call. A reply from any node but the called one is a violation,
    /// because it would bypass the network's latency and faults.
    pub(super) fn reply(&mut self, node: NodeId, call: CallId, outcome: Outcome<P::Reply>) {
        match self.env.operation_log.client_of(call) {
            Some(client) if client == node => self.end_call(node, call, outcome),
            client => {
                let made = client.map_or("never made".to_owned(), |client| {
                    format!("made on {}", self.env.name(client))
                });
                let name = self.env.name(node);
                let message = format!("{name} replied to call {}, which was {made}", call.0);
                self.engine().stop_with_violation(
                    "panicked",
                    ViolationKind::Panic,
                    &[node],
                    message,
                );
            }
        }
    }

    pub(super) fn end_call(&mut self, node: NodeId, call: CallId, outcome: Outcome<P::Reply>) {
        let status = match &outcome {
            Outcome::Ok(_) => Status::Ok,
            Outcome::Failed => Status::Failed,
            Outcome::Unknown => Status::Unknown,
        };
        let now = self.env.now;
        let Some((client, user)) = self.env.operation_log.end(now, call, status) else { return };
        self.env.digest(Tag::Reply, u64::from(node.0), call.0, status as u64);
        if self.env.is_observed {
            let detail = |outcome| Detail::Reply { id: call.0, outcome };
            let (env, kind) = (&mut self.env, RowKind::Reply);
            match &outcome {
                Outcome::Ok(reply) => env.trace_value(kind, node, detail(CallOutcome::Ok), reply),
                Outcome::Failed => env.trace(kind, Some(node), detail(CallOutcome::Failed), ""),
                Outcome::Unknown => env.trace(kind, Some(node), detail(CallOutcome::Unknown), ""),
            }
        }
        self.host.end_call(&mut self.env, call, outcome);
        let Some(workload) = &mut self.env.workload else { return };
        if workload.release(client) {
            self.queue.push(now, Event::Untyped(UntypedEvent::Arrival));
        }
        if let Some(user) = user {
            let mut wait = workload.think(user);
            self.env.causes(|causes| causes.on_user_reply(user));
            let node = &self.nodes[client.index()];
            if !node.is_up() || node.processor().is_some_and(Processor::is_full) {
                wait = wait.max(MIN_RETRY_DELAY);
            }
            self.queue.push(now.after(wait), Event::Untyped(UntypedEvent::User(user)));
        }
    }
}

/// The minimum delay before a closed-loop user calls again while its client node is down or has a
/// full queue. Without it, a user with a think time of zero would retry forever at one instant.
const MIN_RETRY_DELAY: Span = Span::millis(1);
