//! Polls every broker, processes one message at a time, and deletes it afterwards.

use std::collections::VecDeque;
use std::sync::Arc;

use rehearsal_sim::authoring::{Received, Requests, Rpc};
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::time::Span;
use rehearsal_sim::view::View;

use super::bugs::Bug;
use super::{Event, Fx, Item, Message, MessageQueue, Role, Timer};

/// How long after its wait time a poll is considered lost.
const RESPONSE_TIMEOUT: Span = Span::secs(1);
/// The pause after a poll has failed.
const RETRY_DELAY: Span = Span::millis(100);

#[derive(Debug)]
pub(crate) struct Consumer {
    /// Messages with their brokers. The first is being processed.
    received: VecDeque<(NodeId, Item)>,
    /// The brokers that have not answered a poll yet.
    polls: SortedSet<NodeId>,
    deletes: Requests<Message, ()>,
    pending_deletes: usize,
    is_stopping: bool,
    lane: Arc<str>,
}

impl Consumer {
    pub(super) fn new(fx: &mut Fx<'_>) -> Consumer {
        let mut consumer = Consumer {
            received: VecDeque::new(),
            polls: SortedSet::new(),
            deletes: Requests::new(),
            pending_deletes: 0,
            is_stopping: false,
            lane: "consumers".into(),
        };
        fx.all(Role::Broker).for_each(|broker| consumer.poll(broker, fx));
        consumer
    }

    pub(super) fn step(&mut self, input: Input<MessageQueue>, fx: &mut Fx<'_>) {
        match self.deletes.receive(input, fx) {
            Received::Quorum(..) => self.pending_deletes -= 1,
            Received::Other(Input::Message { from, body: Rpc::OneWay(body) }) => {
                let was_polling = self.polls.remove(&from);
                match body {
                    Message::Deliver(item) => self.receive(from, item, fx),
                    _ if !was_polling => {}
                    _ if fx.config().wait_time > Span::ZERO => self.poll(from, fx),
                    _ => fx.arm(Timer::Poll(from), fx.config().poll_interval),
                }
            }
            Received::Other(Input::Timer(Timer::Poll(broker))) => self.poll(broker, fx),
            Received::Other(Input::Timer(Timer::Processed)) => self.finish(fx),
            Received::Other(Input::Refused { to, .. }) => self.disconnected(to, fx),
            _ => {}
        }
        self.exit_if_drained(fx);
    }

    pub(super) fn disconnected(&mut self, broker: NodeId, fx: &mut Fx<'_>) {
        if self.polls.remove(&broker) {
            fx.arm(Timer::Poll(broker), RETRY_DELAY);
        }
    }

    /// Stops polling, and exits once pending work is done. Abandoning an open poll could hide a
    /// message until its visibility timeout.
    pub(super) fn stop(&mut self, fx: &mut Fx<'_>) {
        self.is_stopping = true;
        self.exit_if_drained(fx);
    }

    fn exit_if_drained(&self, fx: &mut Fx<'_>) {
        if self.is_stopping && self.polls.len() + self.received.len() + self.pending_deletes == 0 {
            fx.exit("SIGTERM");
        }
    }

    fn poll(&mut self, broker: NodeId, fx: &mut Fx<'_>) {
        if self.is_stopping {
            self.polls.remove(&broker);
            return;
        }
        let wait = fx.config().wait_time;
        self.polls.insert(broker);
        fx.send(broker, Rpc::OneWay(Message::Receive(wait)));
        fx.arm(Timer::Poll(broker), Span(wait.0.saturating_add(RESPONSE_TIMEOUT.0)));
    }

    fn receive(&mut self, broker: NodeId, item: Item, fx: &mut Fx<'_>) {
        fx.disarm(Timer::Poll(broker));
        mutant!(fx, Bug::DeleteOnReceipt, (), self.delete(broker, item, fx));
        if self.received.is_empty() {
            let delay = fx.config().processing_time.next(fx);
            fx.arm(Timer::Processed, delay);
        }
        self.received.push_back((broker, item));
    }

    fn finish(&mut self, fx: &mut Fx<'_>) {
        let Some((broker, item)) = self.received.pop_front() else { return };
        if !item.is_poison {
            let latency = fx.wall().0.saturating_sub(item.created.0);
            fx.series_samples(&self.lane, "latency_ns", 1, latency..=latency);
            fx.series_add(&self.lane, "Processing rate (messages)", 1);
            fx.count("processed", 1);
            fx.emit(Event::Processed { id: item.id, key: item.key });
            self.delete(broker, item, fx);
        }
        if self.received.iter().all(|(from, _)| *from != broker) {
            self.poll(broker, fx);
        }
        if !self.received.is_empty() {
            let delay = fx.config().processing_time.next(fx);
            fx.arm(Timer::Processed, delay);
        }
    }

    fn delete(&mut self, broker: NodeId, item: Item, fx: &mut Fx<'_>) {
        self.pending_deletes += 1;
        self.deletes.send([broker], 1, Message::Delete(item.id), (), fx);
    }

    pub(super) fn view(&self, view: &mut View) {
        view.queue("received", self.received.len(), None);
    }
}
