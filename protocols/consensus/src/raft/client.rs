//! The Raft client. [`LeaderClient`] implements leader discovery and retries; this file maps it to
//! Raft's messages and timers.

use rehearsal_protocols_common::leader_client::{self, LeaderBased, LeaderClient};
use rehearsal_protocols_common::session::Session;
use rehearsal_protocols_common::state_machine::{Machine, OperationOf};
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::time::{Span, SpanRange};
use rehearsal_sim::view::View;

use crate::raft::operator::Operator;
use crate::raft::settings::Settings;
use crate::raft::{Config, Fx, Message, Raft, Role, Timer};

/// A client node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Client<M: Machine> {
    leader_client: LeaderClient<M>,
    /// Submits the membership changes and leadership transfers of the `plan` setting. `None` except
    /// on the first client of a scenario with a plan.
    operator: Option<Operator>,
}

impl<M: Machine> LeaderBased<M> for Raft<M> {
    const SERVER: Role = Role::Server;
    fn request(session: Session, serial: u64, operation: OperationOf<M>) -> Message<M> {
        Message::Request { session, serial, operation }
    }
    fn retry(slot: u32) -> Timer {
        Timer::Retry(slot)
    }
    fn patience(config: &Config) -> (Span, SpanRange) {
        (config.request_timeout, config.redirect_backoff)
    }
    fn call_deadline(fx: &Fx<'_, M>) -> Option<Span> {
        fx.config_extension::<Settings>()?.deadline
    }
}

impl<M: Machine> Client<M> {
    pub(super) fn boot(fx: &mut Fx<'_, M>) -> Client<M> {
        let first =
            fx.all(Role::Server).next().unwrap_or_else(|| panic!("the cluster has no servers"));
        Client { leader_client: LeaderClient::boot(fx), operator: Operator::boot(first, fx) }
    }

    pub(super) fn step(&mut self, input: Input<Raft<M>>, fx: &mut Fx<'_, M>) {
        match input {
            Input::Call { id, operation } => self.leader_client.on_call(id, operation, fx),
            Input::Timer(Timer::Retry(slot)) => self.leader_client.on_retry(slot, fx),
            Input::Message { from, body: Message::Response { session, serial, reply } } => {
                self.leader_client.on_response(from, (session, serial), reply, fx);
            }
            Input::Message { from, body: Message::Redirect { session, serial, leader } } => {
                self.leader_client.on_redirect(from, (session, serial), leader, fx);
            }
            Input::Refused { to, .. } => self.leader_client.on_refusal(to, fx),
            other => self.operator.iter_mut().for_each(|operator| operator.step(&other, fx)),
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        self.leader_client.view(view);
        if let Some(operator) = &self.operator {
            operator.view(view);
        }
    }
}

/// Returns the server with the next higher ID, wrapping around to the first.
pub(super) fn server_after<M: Machine>(server: NodeId, fx: &Fx<'_, M>) -> NodeId {
    leader_client::server_after::<M, Raft<M>>(server, fx)
}
