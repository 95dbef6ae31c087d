//! A client: it uses one coordinator, fails over within its datacenter, and never retries.

use std::collections::VecDeque;

use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::Span;
use rehearsal_sim::view::View;

use super::service::Reply;
use super::{Cassandra, Fx, Message, Role, Timer};

const RECONNECT_DELAY: Span = Span::secs(1);

#[derive(Debug)]
pub(crate) struct Client {
    /// n1 for client1, n2 for client2, and so on.
    preferred: NodeId,
    coordinator: NodeId,
    /// The last known generation of each server.
    generations: Vec<u64>,
    /// Calls in order, each with its coordinator.
    pending: VecDeque<(CallId, NodeId)>,
}

impl Client {
    pub(super) fn new(fx: &Fx<'_>) -> Client {
        let servers = fx.all(Role::Server).last().map_or(1, |last| last.0 + 1);
        let preferred = NodeId(fx.me().0 % servers);
        let generations = vec![0; servers as usize];
        Client { preferred, coordinator: preferred, generations, pending: VecDeque::new() }
    }

    pub(super) fn step(&mut self, input: &Input<Cassandra>, fx: &mut Fx<'_>) {
        match *input {
            Input::Call { id: call, operation } => {
                let generation = self.generations[self.coordinator.index()];
                self.pending.push_back((call, self.coordinator));
                fx.send(self.coordinator, Message::Query { call, generation, operation });
                fx.arm(Timer::ClientTimeout(call), fx.config().client_timeout);
            }
            Input::Message { body: Message::Result { call, ref outcome }, .. } => {
                self.complete(call, outcome.clone(), fx);
            }
            Input::Message { from, body: Message::Ready { generation } } => {
                self.generations[from.index()] = generation;
                if from == self.preferred {
                    self.coordinator = from;
                }
            }
            Input::Timer(Timer::ClientTimeout(call)) => self.fail_over(call, fx),
            Input::Refused { quote, .. } => self.fail_over(CallId(quote), fx),
            Input::Timer(Timer::Reconnect) if self.coordinator != self.preferred => {
                fx.send(self.preferred, Message::Connect);
                fx.arm(Timer::Reconnect, RECONNECT_DELAY);
            }
            _ => {}
        }
    }

    /// Returns the call's coordinator, if the call was pending.
    fn complete(
        &mut self,
        call: CallId,
        outcome: Outcome<Reply>,
        fx: &mut Fx<'_>,
    ) -> Option<NodeId> {
        let index = self.pending.iter().position(|(pending, _)| *pending == call)?;
        fx.disarm(Timer::ClientTimeout(call));
        fx.reply(call, outcome);
        self.pending.remove(index).map(|(_, coordinator)| coordinator)
    }

    fn fail_over(&mut self, call: CallId, fx: &mut Fx<'_>) {
        if self.complete(call, Outcome::Unknown, fx) == Some(self.coordinator) {
            self.coordinator.0 += fx.config().datacenters;
            if self.coordinator.index() >= self.generations.len() {
                self.coordinator.0 %= fx.config().datacenters;
            }
            fx.send(self.coordinator, Message::Connect);
            fx.arm(Timer::Reconnect, RECONNECT_DELAY);
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("coordinator", format_args!("{:?}", self.coordinator));
        view.field("pending", self.pending.len());
    }
}
