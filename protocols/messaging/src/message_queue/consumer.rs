//! Polls every broker, processes one message at a time, and deletes it afterwards.

use std::collections::VecDeque;
use std::sync::Arc;

use rehearsal_sim::authoring::{Received, Requests, Rpc};
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::view::View;

use super::bugs::Bug;
use super::{Event, Fx, Item, Message, MessageQueue, Role, Timer};

#[derive(Debug)]
pub(crate) struct Consumer {
    /// Messages with their brokers. The first is being processed.
    received: VecDeque<(NodeId, Item)>,
    deletes: Requests<Message, ()>,
    lane: Arc<str>,
}

impl Consumer {
    pub(super) fn new(fx: &mut Fx<'_>) -> Consumer {
        fx.all(Role::Broker).for_each(|broker| poll(broker, fx));
        Consumer { received: VecDeque::new(), deletes: Requests::new(), lane: "consumers".into() }
    }

    pub(super) fn step(&mut self, input: Input<MessageQueue>, fx: &mut Fx<'_>) {
        if let Input::Message { from, body: Rpc::OneWay(Message::Deliver(item)) } = input {
            fx.disarm(Timer::Poll(from));
            mutant!(fx, Bug::DeleteOnReceipt, (), self.delete(from, item, fx));
            if self.received.is_empty() {
                fx.arm(Timer::Processed, fx.config().processing_time);
            }
            return self.received.push_back((from, item));
        }
        match self.deletes.receive(input, fx) {
            Received::Other(Input::Timer(Timer::Poll(broker))) => poll(broker, fx),
            Received::Other(Input::Timer(Timer::Processed)) => self.finish(fx),
            _ => {}
        }
    }

    fn finish(&mut self, fx: &mut Fx<'_>) {
        let Some((broker, item)) = self.received.pop_front() else { return };
        if !item.is_poison {
            let latency = fx.wall().0.saturating_sub(item.created.0);
            fx.spread_of(&self.lane, "latency_ns", 1, latency..=latency);
            fx.sum_of(&self.lane, "Processing rate (messages)", 1);
            fx.count("processed", 1);
            fx.note(Event::Processed { id: item.id, key: item.key });
            self.delete(broker, item, fx);
        }
        if self.received.iter().all(|(from, _)| *from != broker) {
            poll(broker, fx);
        }
        if !self.received.is_empty() {
            fx.arm(Timer::Processed, fx.config().processing_time);
        }
    }

    fn delete(&mut self, broker: NodeId, item: Item, fx: &mut Fx<'_>) {
        self.deletes.send([broker], 1, Message::Delete(item.id), (), fx);
    }

    pub(super) fn view(&self, view: &mut View) {
        view.queue("received", self.received.len(), None);
    }
}

fn poll(broker: NodeId, fx: &mut Fx<'_>) {
    fx.send(broker, Rpc::OneWay(Message::Receive));
    fx.arm(Timer::Poll(broker), fx.config().wait_time);
}
