//! One parallel instance of the job's operators.

use std::sync::Arc;

use super::channel::{Channel, ChannelId, Element};
use super::sink::KafkaSink;
use super::{Deployment, Snapshot, SourceState};
use crate::pipeline::clients::{Clients, Reader, ingest, next_offset};
use crate::pipeline::job::{Aggregator, shuffle};
use crate::pipeline::{Event, Fx, Message, Role};
use rehearsal_protocols_streaming::dataflow::operator::State;
use rehearsal_protocols_streaming::windowing::{EventTime, Watermarks};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Subtask {
    attempt: u64,
    index: usize,
    reader: Reader,
    source: SourceState,
    /// The last checkpoint triggered here, and the source's state at its barrier.
    triggered: (u64, SourceState),
    pub(super) channels: Vec<Channel>,
    watermarks: Watermarks,
    pub(super) aggregator: Aggregator,
    pub(super) sink: KafkaSink,
    last_snapshot: Option<Arc<Snapshot>>,
}

impl Subtask {
    pub(super) fn restore(
        deployment: &Deployment,
        index: usize,
        clients: &mut Clients,
        fx: &mut Fx<'_>,
    ) -> Subtask {
        let Deployment { attempt, ref workers, ref snapshots } = *deployment;
        let Snapshot { source, aggregator, sink, .. } = match snapshots.get(index) {
            Some(snapshot) => Snapshot::clone(snapshot),
            None => {
                let partitions =
                    fx.config().partitions_of("input").skip(index).step_by(workers.len());
                let source = SourceState {
                    offsets: partitions.map(|partition| (partition, 0)).collect(),
                    ..Default::default()
                };
                Snapshot {
                    checkpoint: 0,
                    source,
                    aggregator: Aggregator::new(fx),
                    sink: Default::default(),
                }
            }
        };
        let channel =
            |to: usize| Channel::new(ChannelId { attempt, from: index, to }, workers[to].0);
        Subtask {
            attempt,
            index,
            reader: clients.read_from(&source.offsets, fx),
            source,
            triggered: Default::default(),
            channels: (0..workers.len()).map(channel).collect(),
            watermarks: Watermarks::new(workers.len()),
            aggregator,
            sink: KafkaSink::restore(attempt, index, &sink, clients, fx),
            last_snapshot: None,
        }
    }

    pub(super) fn tick(&mut self, fx: &mut Fx<'_>) {
        let (job, source) = (&fx.config().job, &self.source);
        let times = source
            .offsets
            .keys()
            .map(|partition| *source.max_times.get(partition).unwrap_or(&EventTime::MIN));
        let watermark = times.min().unwrap_or(EventTime::MAX).minus(job.max_delay);
        for channel in &mut self.channels {
            channel.tick(fx);
            if job.window.is_some() && channel.has_credit() {
                channel.send(Element::Watermark(watermark), fx);
            }
        }
    }

    pub(super) fn trigger(&mut self, checkpoint: u64, fx: &mut Fx<'_>) {
        if checkpoint <= self.triggered.0 {
            return self.acknowledge(fx);
        }
        self.triggered = (checkpoint, self.source.clone());
        self.last_snapshot = None;
        self.channels.iter_mut().for_each(|channel| channel.send(Element::Barrier(checkpoint), fx));
    }

    fn acknowledge(&self, fx: &mut Fx<'_>) {
        for (manager, snapshot) in fx.all(Role::Coordinator).zip(self.last_snapshot.clone()) {
            fx.send(
                manager,
                Message::AcknowledgeCheckpoint {
                    attempt: self.attempt,
                    subtask: self.index,
                    snapshot,
                },
            );
        }
    }

    /// Reads from Kafka until the source is backpressured.
    pub(super) fn read(&mut self, clients: &mut Clients, fx: &mut Fx<'_>) {
        while self.channels.iter().all(Channel::has_credit) {
            let (batches, mut items) = (clients.poll(self.reader, fx), Vec::new());
            if batches.is_empty() {
                return;
            }
            for polled in batches {
                self.source.offsets.insert(polled.partition, next_offset(&polled));
                let max = self.source.max_times.entry(polled.partition).or_insert(EventTime::MIN);
                max.0 =
                    polled.records().iter().fold(max.0, |max, record| max.max(record.timestamp));
                items.extend(ingest(&polled, u64::MAX, fx));
            }
            for to in 0..self.channels.len() {
                let share = shuffle(&items, to, self.channels.len());
                if !share.is_empty() {
                    self.channels[to].send(Element::Records(share), fx);
                }
            }
        }
    }

    /// Processes one element of each input. Returns the number of records, or `None` if all inputs wait.
    pub(super) fn process(&mut self, clients: &mut Clients, fx: &mut Fx<'_>) -> Option<usize> {
        if self.channels.iter().all(|channel| channel.is_blocked) {
            let sink = self.sink.snapshot(self.triggered.0, clients, fx)?;
            let ((checkpoint, source), aggregator) =
                (self.triggered.clone(), self.aggregator.clone());
            self.last_snapshot = Some(Arc::new(Snapshot { checkpoint, source, aggregator, sink }));
            fx.note(Event::SnapshotTaken { checkpoint });
            self.acknowledge(fx);
            self.channels.iter_mut().for_each(|channel| channel.is_blocked = false);
        }
        let (mut processed, mut results) = (None, Vec::new());
        for (input, channel) in self.channels.iter_mut().enumerate() {
            let Some(element) = channel.receive(fx) else { continue };
            let count = processed.get_or_insert(0);
            match element {
                Element::Records(items) => {
                    *count += items.len();
                    results.extend(self.aggregator.process(&items, false, fx));
                }
                Element::Watermark(time) => {
                    if let Some(time) = self.watermarks.hear(input, time) {
                        results.extend(self.aggregator.advance(State::pass, time, fx));
                    }
                }
                Element::Barrier(_) => channel.is_blocked = true,
            }
        }
        self.sink.write(results, clients, fx);
        processed
    }
}
