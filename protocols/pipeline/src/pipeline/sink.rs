//! A consumer application that reads the output topic.

use rehearsal_protocols_messaging::kafka::{ClientInput, ConsumerEvent, Offsets};

use super::clients::{Clients, Reader};
use super::config::OUTPUT_GROUP;
use super::job::lineage;
use super::{Application, Event, Fx};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Sink {
    clients: Clients,
    reader: Reader,
    /// After SIGTERM, the offsets whose commit precedes the exit.
    closing: Option<Offsets>,
}

impl Sink {
    pub(super) fn boot(fx: &mut Fx<'_>) -> Sink {
        let (config, mut clients) = (fx.config(), Clients::default());
        let reader = clients.open_reader(config.consumer.clone(), fx, |consumer, fx| {
            consumer.subscribe(OUTPUT_GROUP, vec![config.topic("output")], fx);
        });
        Sink { clients, reader, closing: None }
    }

    fn exit(&mut self, fx: &mut Fx<'_>) {
        self.clients.close_reader(Some(self.reader), fx);
        fx.exit("SIGTERM");
    }
}

impl Application for Sink {
    fn on_kafka(&mut self, input: &ClientInput, fx: &mut Fx<'_>) {
        self.clients.step(input, fx);
    }

    /// Commits its positions and leaves the group.
    fn stop(&mut self, fx: &mut Fx<'_>) {
        let positions = self.clients.consumer(self.reader).positions();
        if positions.is_empty() {
            return self.exit(fx);
        }
        self.closing = Some(positions.clone());
        self.clients.commit_offsets(self.reader, positions, fx);
    }

    fn advance(&mut self, fx: &mut Fx<'_>) {
        if let Some(last) = &self.closing {
            let consumer = self.clients.consumer(self.reader);
            let is_done = std::iter::from_fn(|| consumer.next_event()).any(|event| match event {
                ConsumerEvent::Committed(offsets) => offsets == *last,
                _ => event == ConsumerEvent::CommitFailed,
            });
            if is_done {
                self.exit(fx);
            }
            return;
        }
        loop {
            let batches = self.clients.drain(self.reader, fx);
            if !batches.is_empty() && !fx.config().consumer.enable_auto_commit {
                let positions = self.clients.consumer(self.reader).positions();
                self.clients.commit_offsets(self.reader, positions, fx);
            }
            for polled in batches {
                let (lane, results) = ("results consumed".into(), polled.records());
                fx.sum_of(&lane, "records", results.len() as u64);
                for (_, created) in results.iter().flat_map(lineage) {
                    let latency = fx.wall().0.saturating_sub(created.0);
                    fx.spread_of(&lane, "latency_ns", 1, latency..=latency);
                }
                let (partition, offset) = (polled.partition.partition, polled.offset);
                fx.note(Event::ResultsConsumed {
                    partition,
                    offset,
                    results: results.iter().cloned().collect(),
                });
            }
            // A rebalance continues at the poll after its event.
            if self.clients.consumer(self.reader).next_event().is_none() {
                return;
            }
        }
    }
}
