//! The Multi-Paxos client. [`LeaderClient`] implements leader discovery and retries; this file maps
//! it to the protocol's messages and timers.

use rehearsal_protocols_common::leader_client::{LeaderBased, LeaderClient};
use rehearsal_protocols_common::session::{Request, Session};
use rehearsal_protocols_common::state_machine::{Machine, OperationOf};
use rehearsal_sim::protocol::Input;
use rehearsal_sim::time::{Span, SpanRange};
use rehearsal_sim::view::View;

use super::config::Settings;
use super::{Config, Fx, Message, MultiPaxos, Role, Timer};

/// A client node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Client<M: Machine> {
    leader_client: LeaderClient<M>,
}

impl<M: Machine> LeaderBased<M> for MultiPaxos<M> {
    const SERVER: Role = Role::Server;
    fn request(session: Session, serial: u64, operation: OperationOf<M>) -> Message<M> {
        Message::Request(Request { session, serial, operation })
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
        Client { leader_client: LeaderClient::boot(fx) }
    }

    pub(super) fn step(&mut self, input: Input<MultiPaxos<M>>, fx: &mut Fx<'_, M>) {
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
            // Clients ignore the timers and messages of servers, and never write to disk.
            Input::Timer(Timer::Election | Timer::Heartbeat)
            | Input::Message { .. }
            | Input::WriteFailed { .. } => {}
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        self.leader_client.view(view);
    }
}
