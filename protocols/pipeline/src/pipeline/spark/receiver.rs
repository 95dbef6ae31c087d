//! A DStream receiver: groups records into blocks and commits their offsets once a block is stored.

use rehearsal_protocols_messaging::kafka::Offsets;

use crate::pipeline::clients::{Clients, Reader, ingest, next_offset};
use crate::pipeline::config::JOB_GROUP;
use crate::pipeline::job::{Item, Items};
use crate::pipeline::{Fx, Message, Role};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Receiver {
    pub(super) reader: Reader,
    buffer: (Vec<Item>, Offsets),
    /// The block that is being stored.
    block: Option<(Items, Offsets)>,
    sequence: u64,
}

impl Receiver {
    pub(super) fn start(clients: &mut Clients, fx: &mut Fx<'_>) -> Receiver {
        let topics = vec![fx.config().topic("input")];
        let reader = clients.open_reader(fx.config().job_consumer(), fx, |consumer, fx| {
            consumer.subscribe(JOB_GROUP, topics, fx);
        });
        Receiver { reader, buffer: Default::default(), block: None, sequence: 0 }
    }

    pub(super) fn receive(&mut self, clients: &mut Clients, fx: &mut Fx<'_>) {
        for polled in clients.drain(self.reader, fx) {
            self.buffer.0.extend(ingest(&polled, u64::MAX, fx));
            self.buffer.1.insert(polled.partition, next_offset(&polled));
        }
        while clients.consumer(self.reader).next_event().is_some() {}
    }

    pub(super) fn tick(&mut self, receiver: u64, fx: &mut Fx<'_>) {
        if self.block.is_none() && !self.buffer.1.is_empty() {
            let (items, offsets) = std::mem::take(&mut self.buffer);
            self.block = Some((Items::from_iter(items), offsets));
        }
        for (driver, (items, _)) in fx.all(Role::Coordinator).zip(&self.block) {
            fx.send(
                driver,
                Message::AddBlock { receiver, sequence: self.sequence, items: items.clone() },
            );
        }
    }

    pub(super) fn on_stored(&mut self, sequence: u64, clients: &mut Clients, fx: &mut Fx<'_>) {
        if let Some((_, offsets)) = self.block.take_if(|_| sequence == self.sequence) {
            self.sequence += 1;
            clients.commit_offsets(self.reader, offsets, fx);
        }
    }
}
