//! A producer application. It skips the records that are due while it is down.

use rehearsal_protocols_messaging::kafka::{self, ClientInput, Producer, ProducerEvent};
use rehearsal_protocols_streaming::dataflow::record::Record;
use rehearsal_protocols_streaming::windowing::EventTime;
use rehearsal_sim::time::{LocalTime, Span};

use super::clients::with_kafka;
use super::job::{Item, Items};
use super::{Application, Event, Fx, Timer, position_in_role};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Source {
    producer: Producer,
    /// The next record's ID. IDs are interleaved among the producers.
    next: u64,
    producers: u64,
    is_stopping: bool,
}

impl Source {
    pub(super) fn boot(fx: &mut Fx<'_>) -> Source {
        let (config, (index, producers)) = (fx.config(), position_in_role(fx));
        let missed = match fx.now().0.checked_sub(config.input.start.0) {
            Some(elapsed) if fx.incarnation() > 0 => elapsed / config.input.every.0 + 1,
            _ => 0,
        };
        fx.emit(Event::ProducerStarted(config.setup(fx)));
        let producer = with_kafka(fx, |fx| Producer::new(1, config.producer.clone(), None, fx));
        let next = missed.next_multiple_of(producers) + index;
        let source = Source { producer, next, producers, is_stopping: false };
        source.schedule(fx);
        source
    }

    fn schedule(&self, fx: &mut Fx<'_>) {
        let input = &fx.config().input;
        if self.next < input.count() {
            fx.arm(Timer::JobInterval, Span(input.due(self.next).0.saturating_sub(fx.now().0)));
        }
    }

    fn generate(&self, fx: &mut Fx<'_>) -> Record {
        let config = fx.config();
        if let Some(time) =
            usize::try_from(self.next).ok().and_then(|id| config.input.times.get(id))
        {
            return Record { key: 0, value: 1, time: EventTime(0).plus(*time) };
        }
        let (keys, delay) = config.samplers.as_ref().expect("the distributions were validated");
        let time = EventTime::from_local_time(LocalTime(config.input.due(self.next).0))
            .minus(Span(fx.sample(delay)));
        Record { key: keys.draw(fx.pick(u64::MAX)), value: 1, time }
    }
}

impl Application for Source {
    fn on_kafka(&mut self, input: &ClientInput, fx: &mut Fx<'_>) {
        with_kafka(fx, |fx| self.producer.step(input, fx));
    }

    fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        if timer != Timer::JobInterval || self.is_stopping {
            return;
        }
        let (config, id) = (fx.config(), self.next);
        let record = Item { id, created: fx.wall(), record: self.generate(fx) }.encode();
        let items = config.job.transform(std::slice::from_ref(&record));
        let (producer, partitions) = (&config.producer, config.broker.num_partitions);
        let key = record.key.filter(|_| !producer.partitioner_ignore_keys || partitions == 1);
        fx.emit(Event::InputSent {
            id,
            partition: key.map(|key| producer.partitioner.partition(key, partitions)),
            rows: items.iter().map(|item| config.job.row(&item.record)).collect(),
            watermark: config.watermark(EventTime(record.timestamp)),
        });
        if !with_kafka(fx, |fx| self.producer.send(config.topic("input"), None, record, fx)) {
            fx.emit(Event::InputFailed(Items::from_iter([id])));
        }
        self.next += self.producers;
        self.schedule(fx);
    }

    /// Closes the producer, which first delivers its buffered records.
    fn stop(&mut self, fx: &mut Fx<'_>) {
        self.is_stopping = true;
        fx.disarm(Timer::JobInterval);
        with_kafka(fx, |fx| self.producer.flush(fx));
        self.advance(fx);
    }

    fn advance(&mut self, fx: &mut Fx<'_>) {
        let ids = |records: &[kafka::Record]| records.iter().map(|record| record.id).collect();
        while let Some(event) = self.producer.next_event() {
            match event {
                ProducerEvent::Acked { partition, offset, records, .. } => {
                    fx.series_add(&"produced".into(), "records", records.len() as u64);
                    fx.emit(Event::InputAcked {
                        partition: partition.partition,
                        offset,
                        records: ids(&records),
                    });
                }
                ProducerEvent::Failed { records, .. } => fx.emit(Event::InputFailed(ids(&records))),
                _ => {}
            }
        }
        if self.is_stopping && self.producer.is_flushed() {
            fx.exit("SIGTERM");
        }
    }
}
