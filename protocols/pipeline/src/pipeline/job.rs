//! The job that every engine runs: stateless dataflow operators, a shuffle by key, and an aggregation.
//!
//! A result carries its *lineage*: the records that it includes for the first time. Only the
//! accounting and the latency plot read it.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use rehearsal_protocols_messaging::kafka;
use rehearsal_protocols_streaming::dataflow::graph::{Action, group_of, task_of};
use rehearsal_protocols_streaming::dataflow::operator::{OperatorOutput, State};
use rehearsal_protocols_streaming::dataflow::record::Record;
use rehearsal_protocols_streaming::windowing::EventTime;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::settings::Job;
use super::{Event, Fx, Timer};

/// Flink's default number of key groups.
pub(super) const KEY_GROUPS: u32 = 128;
/// The most items per input record. An item's ID is `record ID * MAX_SPLIT + index`.
pub(super) const MAX_SPLIT: u64 = 100;

/// A key and the last instant of its window, or `EventTime::MIN` without windows.
pub(super) type Row = (u64, EventTime);

/// A record after the stateless operators, such as one word of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Item {
    pub(super) id: u64,
    pub(super) created: LocalTime,
    pub(super) record: Record,
}

impl Item {
    pub(super) fn encode(&self) -> kafka::Record {
        let mut encoded = kafka::Record::new(Some(self.record.key), self.record.value);
        (encoded.id, encoded.created, encoded.timestamp) =
            (self.id, self.created, self.record.time.0);
        encoded
    }

    pub(super) fn decode(encoded: &kafka::Record) -> Item {
        let (key, time) = (encoded.key.unwrap_or(0), EventTime(encoded.timestamp));
        Item {
            id: encoded.id,
            created: encoded.created,
            record: Record { key, value: encoded.value, time },
        }
    }
}

/// A shared list that traces print as a count.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Items<T = Item>(Arc<[T]>);

impl<T> FromIterator<T> for Items<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        Items(items.into_iter().collect())
    }
}

impl<T> Deref for Items<T> {
    type Target = [T];
    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T> fmt::Debug for Items<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} records", self.len())
    }
}

/// Which of `tasks` keyed tasks receives an item.
pub(super) fn owner(item: &Item, tasks: usize) -> usize {
    task_of(group_of(item.record.key, KEY_GROUPS), KEY_GROUPS, tasks)
}

/// The ID and creation time of each item that a result includes for the first time.
pub(super) fn lineage(result: &kafka::Record) -> impl Iterator<Item = (u64, LocalTime)> {
    let pairs = result.payload.iter().flat_map(|words| words.chunks_exact(2));
    pairs.map(|pair| (pair[0], LocalTime(pair[1])))
}

fn encode_result(record: Record, lineage: Vec<u64>) -> kafka::Record {
    let mut result = Item { id: 0, created: LocalTime(0), record }.encode();
    result.payload = Some(Arc::new(lineage));
    result
}

impl Job {
    /// Applies the stateless operators to input records.
    pub(super) fn transform(&self, inputs: &[kafka::Record]) -> Vec<Item> {
        let apply = |action: Action, records: &[Record], out: &mut OperatorOutput| {
            out.results.clear();
            State::Nothing.process(&action, (0, records), (LocalTime(0), false), out);
        };
        let (mut items, mut parts, mut kept) =
            (Vec::new(), OperatorOutput::default(), OperatorOutput::default());
        for input in inputs.iter().map(Item::decode) {
            apply(Action::Split(self.split), &[input.record], &mut parts);
            apply(Action::Filter(self.filter), &parts.results, &mut kept);
            let numbered = (input.id * MAX_SPLIT..).zip(&kept.results);
            items.extend(numbered.map(|(id, record)| Item { id, record: *record, ..input }));
        }
        items
    }

    /// The items before the first one from the `poison` record, on which the job throws an
    /// exception.
    pub(super) fn before_poison<'a>(&self, items: &'a [Item]) -> &'a [Item] {
        let is_poison = |item: &Item| Some(item.id / MAX_SPLIT) == self.poison;
        &items[..items.iter().position(is_poison).unwrap_or(items.len())]
    }

    pub(super) fn row(&self, record: &Record) -> Row {
        let Some(size) = self.window else { return (record.key, EventTime::MIN) };
        let size = EventTime(0).plus(size).0;
        (record.key, EventTime(record.time.0 - record.time.0.rem_euclid(size) + size - 1))
    }
}

/// A worker's processing thread. Network requests and heartbeats continue while it is busy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Processor {
    pub(super) is_busy: bool,
}

impl Processor {
    /// Occupies the thread until [`Timer::JobWork`] fires.
    pub(super) fn charge(&mut self, cost: Span, records: usize, fx: &mut Fx<'_>) {
        let total = Span(cost.0.saturating_mul(records as u64));
        if total > Span::ZERO {
            self.is_busy = true;
            fx.busy(&"job".into(), total);
            fx.arm(Timer::JobWork, total);
        }
    }
}

/// One task's share of the keyed operator.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Aggregator {
    pub(super) state: State,
    /// The lineage of each row's next result.
    pub(super) unreported: SortedMap<Row, Vec<u64>>,
}

impl fmt::Debug for Aggregator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} rows", self.entries())
    }
}

impl Aggregator {
    pub(super) fn new(fx: &Fx<'_>) -> Aggregator {
        Aggregator { state: State::new(&fx.config().action), unreported: SortedMap::new() }
    }

    pub(super) fn entries(&self) -> usize {
        self.state.entries()
    }

    /// Adds items and calls `emit` with every update. With `is_batch`, sums are held back until the
    /// batch ends.
    pub(super) fn add(
        &mut self,
        items: &[Item],
        is_batch: bool,
        fx: &mut Fx<'_>,
        mut emit: impl FnMut(&mut Self, Record),
    ) {
        let (config, mut out) = (fx.config(), OperatorOutput::default());
        for item in items {
            self.state.process(&config.action, (0, &[item.record]), (fx.now(), is_batch), &mut out);
            if out.late.pop().is_some() {
                fx.emit(Event::DroppedLate { item: item.id });
                continue;
            }
            let row = config.job.row(&item.record);
            self.unreported.entry(row).or_default().extend([item.id, item.created.0]);
            out.results.drain(..).for_each(|result| emit(self, Record { time: row.1, ..result }));
        }
    }

    /// Adds items and returns the results.
    pub(super) fn process(
        &mut self,
        items: &[Item],
        is_batch: bool,
        fx: &mut Fx<'_>,
    ) -> Vec<kafka::Record> {
        let mut results = Vec::new();
        self.add(items, is_batch, fx, |this, result| results.push(this.report(result)));
        results
    }

    /// Advances event time with [`State::advance_watermark`] or [`State::end_batch`], and returns
    /// the results.
    pub(super) fn advance(
        &mut self,
        step: fn(&mut State, &Action, EventTime, &mut OperatorOutput),
        time: EventTime,
        fx: &Fx<'_>,
    ) -> Vec<kafka::Record> {
        let mut out = OperatorOutput::default();
        step(&mut self.state, &fx.config().action, time, &mut out);
        out.results.into_iter().map(|result| self.report(result)).collect()
    }

    /// Attaches its lineage to a result.
    pub(super) fn report(&mut self, result: Record) -> kafka::Record {
        encode_result(
            result,
            self.unreported.remove(&(result.key, result.time)).unwrap_or_default(),
        )
    }
}
