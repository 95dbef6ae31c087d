//! The Kafka clients of one process.

use std::collections::VecDeque;

use rehearsal_protocols_messaging::kafka::{
    self, ClientInput, Consumer, ConsumerConfig, Kafka, Offsets, Polled, Producer, ProducerEvent,
    ProducerId, TopicId, TopicPartition,
};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::sorted::SortedMap;

use super::job::{Item, Items, lineage};
use super::{Event, Fx, Role};

type KafkaFx<'a> = Effects<'a, Kafka>;

pub(super) fn kafka_role(role: Role) -> kafka::Role {
    match role {
        Role::Broker => kafka::Role::Broker,
        Role::Controller => kafka::Role::Controller,
        _ => kafka::Role::Consumer,
    }
}

pub(super) fn with_kafka<R>(fx: &mut Fx<'_>, code: impl FnOnce(&mut KafkaFx<'_>) -> R) -> R {
    // Passing a trait object keeps the compiler from instantiating `nest` for every closure.
    let (mut code, mut result) = (Some(code), None);
    let call: &mut dyn FnMut(&mut KafkaFx<'_>) =
        &mut |fx| result = code.take().map(|code| code(fx));
    fx.nest(&fx.config().kafka, kafka_role, call);
    result.expect("`nest` calls its closure")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Writer(u32);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Reader(u32);

/// The state of a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Status {
    Open,
    Committing,
    /// It lost a record or its transaction, and must be replaced.
    Failed,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Clients {
    last_id: u32,
    producers: SortedMap<Writer, (Producer, Status)>,
    consumers: SortedMap<Reader, Consumer>,
    /// The items whose results each producer has sent since the last commit.
    written: SortedMap<Writer, Vec<u64>>,
}

impl Clients {
    pub(super) fn step(&mut self, input: &ClientInput, fx: &mut Fx<'_>) {
        with_kafka(fx, |fx| {
            for (producer, status) in self.producers.values_mut() {
                producer.step(input, fx);
                update(producer, status);
            }
            self.consumers.values_mut().for_each(|consumer| consumer.step(input, fx));
        });
    }

    fn add_writer(&mut self, producer: Producer) -> Writer {
        self.last_id += 1;
        self.producers.insert(Writer(self.last_id), (producer, Status::Open));
        Writer(self.last_id)
    }

    pub(super) fn open_writer(&mut self, transactional_id: Option<u64>, fx: &mut Fx<'_>) -> Writer {
        let (id, config) = (self.last_id + 1, fx.config().job_producer());
        self.add_writer(with_kafka(fx, |fx| Producer::new(id, config, transactional_id, fx)))
    }

    /// Takes over a transaction that another process began.
    pub(super) fn resume(
        &mut self,
        transactional_id: u64,
        producer: ProducerId,
        fx: &mut Fx<'_>,
    ) -> Writer {
        let (id, config) = (self.last_id + 1, fx.config().job_producer());
        self.add_writer(with_kafka(fx, |fx| {
            Producer::resume(id, config, transactional_id, producer, fx)
        }))
    }

    pub(super) fn close_writer(&mut self, writer: Writer, fx: &mut Fx<'_>) {
        self.written.remove(&writer);
        if let Some((mut producer, _)) = self.producers.remove(&writer) {
            with_kafka(fx, |fx| producer.close(fx));
        }
    }

    pub(super) fn status(&self, writer: Writer) -> Status {
        self.producers[&writer].1
    }

    /// Whether a send waits for memory or metadata, which blocks the thread that called it.
    pub(super) fn is_blocked(&self, writer: Writer) -> bool {
        self.producers[&writer].0.is_blocked()
    }

    pub(super) fn producer_id(&self, writer: Writer) -> Option<ProducerId> {
        self.producers[&writer].0.producer_id()
    }

    /// Whether every record and commit has been acknowledged.
    pub(super) fn is_flushed(&self, writer: Writer) -> bool {
        self.status(writer) == Status::Open && self.producers[&writer].0.is_flushed()
    }

    pub(super) fn with_producer(
        &mut self,
        writer: Writer,
        fx: &mut Fx<'_>,
        code: impl FnOnce(&mut Producer, &mut Status, &mut KafkaFx<'_>),
    ) {
        if let Some((producer, status @ Status::Open)) = self.producers.get_mut(&writer) {
            with_kafka(fx, |fx| code(producer, status, fx));
            update(producer, status);
        }
    }

    pub(super) fn send(
        &mut self,
        writer: Writer,
        topic: TopicId,
        partition: Option<u16>,
        records: Vec<kafka::Record>,
        fx: &mut Fx<'_>,
    ) {
        self.with_producer(writer, fx, |producer, status, fx| {
            if !producer.send_all(topic, partition, records.into_iter(), fx) {
                *status = Status::Failed;
            }
        });
    }

    /// Sends results to the output topic.
    pub(super) fn emit(&mut self, writer: Writer, results: Vec<kafka::Record>, fx: &mut Fx<'_>) {
        if !results.is_empty() {
            let items: Items<u64> = results.iter().flat_map(lineage).map(|(id, _)| id).collect();
            self.written.entry(writer).or_default().extend(items.iter());
            fx.emit(Event::ResultsWritten(items));
            fx.series_add(&"results written".into(), "records", results.len() as u64);
            self.send(writer, fx.config().topic("output"), None, results, fx);
        }
    }

    /// Returns the items whose results a producer has sent since the last call.
    pub(super) fn take_written(&mut self, writer: Writer) -> Items<u64> {
        self.written.remove(&writer).into_iter().flatten().collect()
    }

    pub(super) fn commit(&mut self, writer: Writer, fx: &mut Fx<'_>) {
        self.with_producer(writer, fx, |producer, status, fx| {
            *status = Status::Committing;
            producer.commit(fx);
        });
    }

    pub(super) fn open_reader(
        &mut self,
        config: ConsumerConfig,
        fx: &mut Fx<'_>,
        setup: impl FnOnce(&mut Consumer, &mut KafkaFx<'_>),
    ) -> Reader {
        self.last_id += 1;
        with_kafka(fx, |fx| {
            let mut consumer = Consumer::new(self.last_id, config, fx);
            setup(&mut consumer, fx);
            self.consumers.insert(Reader(self.last_id), consumer);
        });
        Reader(self.last_id)
    }

    /// Opens a consumer outside any group.
    pub(super) fn read_from(&mut self, offsets: &Offsets, fx: &mut Fx<'_>) -> Reader {
        self.open_reader(fx.config().job_consumer(), fx, |consumer, fx| {
            consumer.assign(&Vec::from_iter(offsets.keys().copied()), fx);
            offsets.iter().for_each(|(partition, offset)| consumer.seek(*partition, *offset, fx));
        })
    }

    /// Looks up log start offsets or high watermarks. Returns `None` while the lookup is in
    /// progress: call it again with the same `request`.
    pub(super) fn list_offsets(
        &mut self,
        which: kafka::OffsetReset,
        request: &mut Option<Reader>,
        partitions: &[TopicPartition],
        fx: &mut Fx<'_>,
    ) -> Option<Offsets> {
        let reader = *request.get_or_insert_with(|| {
            let mut config = fx.config().job_consumer();
            config.auto_offset_reset = which;
            config.isolation_level = kafka::IsolationLevel::ReadUncommitted;
            self.open_reader(config, fx, |consumer, fx| {
                consumer.assign(partitions, fx);
                for partition in partitions {
                    consumer.set_paused(*partition, true);
                }
            })
        });
        self.poll(reader, fx);
        let position = |partition: &TopicPartition| {
            Some((*partition, self.consumers[&reader].position(*partition)?))
        };
        let offsets = partitions.iter().map(position).collect::<Option<_>>()?;
        self.close_reader(request.take(), fx);
        Some(offsets)
    }

    pub(super) fn close_reader(&mut self, reader: Option<Reader>, fx: &mut Fx<'_>) {
        if let Some(mut consumer) = reader.and_then(|reader| self.consumers.remove(&reader)) {
            with_kafka(fx, |fx| consumer.close(fx));
        }
    }

    pub(super) fn consumer(&mut self, reader: Reader) -> &mut Consumer {
        self.consumers.get_mut(&reader).expect("the reader is open")
    }

    /// Whether a group member has its assignment.
    pub(super) fn is_stable(&self, reader: Reader) -> bool {
        self.consumers[&reader].is_stable()
    }

    pub(super) fn poll(&mut self, reader: Reader, fx: &mut Fx<'_>) -> Vec<Polled> {
        with_kafka(fx, |fx| self.consumer(reader).poll(fx))
    }

    /// Returns all records that have been fetched.
    pub(super) fn drain(&mut self, reader: Reader, fx: &mut Fx<'_>) -> Vec<Polled> {
        std::iter::repeat_with(|| self.poll(reader, fx))
            .take_while(|polled| !polled.is_empty())
            .flatten()
            .collect()
    }

    /// Plots the distance from the job's committed offsets to the latest fetched high watermarks.
    pub(super) fn report_lags(&self, reader: Reader, committed: &Offsets, fx: &mut Fx<'_>) {
        for (partition, offset) in committed {
            if let Some((end, _)) = self.consumers[&reader].end_offsets(*partition) {
                report_lag(*partition, end.saturating_sub(*offset), fx);
            }
        }
    }

    pub(super) fn commit_offsets(&mut self, reader: Reader, offsets: Offsets, fx: &mut Fx<'_>) {
        with_kafka(fx, |fx| self.consumer(reader).commit(offsets, fx));
    }
}

fn update(producer: &mut Producer, status: &mut Status) {
    while let Some(event) = producer.next_event() {
        match event {
            ProducerEvent::Committed if *status == Status::Committing => *status = Status::Open,
            ProducerEvent::Failed { .. } | ProducerEvent::Aborted | ProducerEvent::Fenced => {
                *status = Status::Failed;
            }
            _ => {}
        }
    }
}

pub(super) fn report_lag(partition: TopicPartition, lag: u64, fx: &mut Fx<'_>) {
    let topic = &fx.config().kafka.topic[usize::from(partition.topic)].name;
    let lane = format!("{topic}-{}", partition.partition).into();
    fx.series_max_level(&lane, "Job commit lag (records)", lag);
}

pub(super) fn next_offset(polled: &Polled) -> u64 {
    polled.offset + polled.records().len() as u64
}

/// Removes up to `count` consecutive records, unless there are none or `count` is 0.
pub(super) fn take_front(batches: &mut VecDeque<Polled>, count: usize) -> Option<Polled> {
    let front = batches.front_mut().filter(|_| count > 0)?;
    if count < front.records().len() { Some(front.take(count)) } else { batches.pop_front() }
}

/// Passes the input records below the offset `end` through the job's stateless operators.
pub(super) fn ingest(polled: &Polled, end: u64, fx: &mut Fx<'_>) -> Vec<Item> {
    let count = usize::try_from(end.saturating_sub(polled.offset)).unwrap_or(usize::MAX);
    let records = polled.records().get(..count).unwrap_or(polled.records());
    let (partition, offset) = (polled.partition.partition, polled.offset);
    fx.emit(Event::InputRead {
        partition,
        offset,
        records: records.iter().map(|record| record.id).collect(),
    });
    fx.series_add_numbered(
        &"read by job".into(),
        "records",
        partition.into(),
        offset..offset + records.len() as u64,
    );
    fx.config().job.transform(records)
}
