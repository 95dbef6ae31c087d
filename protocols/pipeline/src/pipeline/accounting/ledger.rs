//! Follows each record through the pipeline, from events alone.

use rehearsal_protocols_messaging::kafka::checks::shared::Logs;
use rehearsal_protocols_messaging::kafka::{self, TopicPartition};
use rehearsal_protocols_streaming::windowing::EventTime;
use rehearsal_sim::invariant::{EventRef, Ghost, ObservedEvent};
use rehearsal_sim::protocol::{Kinds, NodeId};
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::SimTime;

use super::outcomes::Outcome;
use super::{Event, Setup};
use crate::pipeline::config::OUTPUT;
use crate::pipeline::job::{Item, MAX_SPLIT, Row, lineage};

/// A partition and an offset.
pub(super) type Position = (u16, u64);

#[derive(Debug)]
pub(super) struct RecordEntry {
    pub(super) producer: NodeId,
    pub(super) sent: SimTime,
    /// When the record was last acknowledged, failed or read.
    pub(super) settled: SimTime,
    /// The record's input partition. With the sticky partitioner, `None` until the record is
    /// acknowledged or read.
    pub(super) partition: Option<u16>,
    pub(super) has_failed: bool,
    /// The partition and offset of the acknowledgement. With `acks = 0`, there is no offset.
    pub(super) acked: Option<(u16, Option<u64>)>,
    pub(super) read: Option<Position>,
    pub(super) is_stored_twice: bool,
    /// The event that last acknowledged or read it.
    pub(super) event: EventRef,
    pub(super) items: Vec<ItemEntry>,
}

impl RecordEntry {
    fn fail(&mut self, now: SimTime) {
        if !self.has_failed && self.acked.is_none() && self.read.is_none() {
            (self.has_failed, self.settled) = (true, now);
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct ItemEntry {
    pub(super) row: Row,
    pub(super) is_late: bool,
    /// The worker that last sent its result to Kafka, and when.
    pub(super) written: Option<(NodeId, SimTime)>,
    /// Whether a commit covers that write, so that the job will not repeat it.
    pub(super) is_final: bool,
    pub(super) consumed: Option<(Position, SimTime)>,
    pub(super) duplicate: Option<Outcome>,
    /// The events of its latest write, its first delivery and its latest repeated delivery.
    pub(super) events: [EventRef; 3],
}

/// The counts of one row (a key and its window). `reported` is the highest count that consumers
/// saw. It is correct if it lies between `delivered`, the items whose results reached a consumer,
/// and `read`, the items that the job read.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Count {
    pub(super) reported: u64,
    pub(super) delivered: u64,
    pub(super) read: u64,
    /// The latest event that delivered the count.
    pub(super) event: EventRef,
}

#[derive(Debug, Default)]
pub(super) struct Ledger {
    pub(super) setup: Setup,
    pub(super) counts: SortedMap<Row, Count>,
    pub(super) records: SortedMap<u64, RecordEntry>,
    pub(super) logs: Logs<kafka::Record>,
    /// When the job completed each checkpoint, commit or batch.
    pub(super) commits: Vec<SimTime>,
    /// The nodes that have restarted the job repeatedly since their last commit.
    pub(super) looping: SortedSet<NodeId>,
    /// The highest offset that the job read from each partition.
    pub(super) read_offsets: SortedMap<u16, u64>,
    /// The highest record ID that the job read from each partition and producer.
    pub(super) read_ids: SortedMap<(u16, NodeId), u64>,
    /// The highest delivered offset of each input partition and row.
    pub(super) delivered_offsets: SortedMap<(u16, Row), u64>,
    /// Whether a restarted leader failed to recognize a retried batch. Even an idempotent producer
    /// then writes that batch twice.
    pub(super) has_unrecognized_retry: bool,
    /// The items that were written since the last commit.
    uncommitted: Vec<u64>,
    /// Each advance of the input's watermark, and when a producer sent it.
    watermarks: Vec<(EventTime, SimTime)>,
}

fn raise<K: Ord>(maxima: &mut SortedMap<K, u64>, key: K, value: u64) {
    let max = maxima.entry(key).or_default();
    *max = value.max(*max);
}

impl Ledger {
    fn record(&mut self, id: u64) -> &mut RecordEntry {
        self.records.get_mut(&id).expect("every record was sent")
    }

    fn item(&mut self, id: u64) -> &mut ItemEntry {
        &mut self.record(id / MAX_SPLIT).items[(id % MAX_SPLIT) as usize]
    }

    fn on_read(&mut self, id: u64, position: Position, note: &ObservedEvent<'_, Event>) {
        let record = self.records.get_mut(&id).expect("every record was sent");
        (record.settled, record.partition) = (note.at, Some(position.0));
        record.event = note.reference();
        if record.read.is_none() {
            record.items.iter().for_each(|item| self.counts.entry(item.row).or_default().read += 1);
        }
        record.is_stored_twice |= *record.read.get_or_insert(position) != position;
        raise(&mut self.read_offsets, position.0, position.1);
        raise(&mut self.read_ids, (position.0, record.producer), id);
    }

    fn on_consumed(
        &mut self,
        id: u64,
        position: Position,
        is_reread: bool,
        note: &ObservedEvent<'_, Event>,
    ) {
        let RecordEntry { read, is_stored_twice, .. } = *self.record(id / MAX_SPLIT);
        let item = self.item(id);
        if item.consumed.is_some() {
            item.events[2] = note.reference();
            item.duplicate = item.duplicate.max(Some(match (is_reread, is_stored_twice) {
                (true, _) => Outcome::DuplicatedByConsumer,
                (false, true) => Outcome::DuplicatedByProducer,
                (false, false) => Outcome::DuplicatedByJob,
            }));
        } else if let Some((partition, offset)) = read {
            (item.consumed, item.events[1]) = (Some((position, note.at)), note.reference());
            let row = item.row;
            self.counts.entry(row).or_default().delivered += 1;
            raise(&mut self.delivered_offsets, (partition, row), offset);
        }
    }

    fn on_results(
        &mut self,
        (partition, first): Position,
        results: &[kafka::Record],
        note: &ObservedEvent<'_, Event>,
    ) {
        let log = self.logs.partition(TopicPartition::new(OUTPUT, partition));
        log.process(first..first + results.len() as u64, note.at);
        for (offset, result) in (first..).zip(results) {
            let (record, position) = (Item::decode(result).record, (partition, offset));
            let count = self.counts.entry((record.key, record.time)).or_default();
            count.reported = count.reported.max(record.value.unsigned_abs());
            count.event = note.reference();
            let is_reread = lineage(result)
                .any(|(id, _)| self.item(id).consumed.is_some_and(|(first, _)| first == position));
            lineage(result).for_each(|(id, _)| self.on_consumed(id, position, is_reread, note));
        }
    }

    /// Marks the items that a commit covers: those in `written`, or else all uncommitted ones.
    fn finalize(&mut self, written: Option<&[u64]>) {
        let all = std::mem::take(&mut self.uncommitted);
        for id in written.unwrap_or(&all) {
            self.item(*id).is_final = true;
        }
    }

    fn advance_watermark(&mut self, watermark: EventTime, sent: SimTime) {
        if self.watermarks.last().is_none_or(|(last, _)| *last < watermark) {
            self.watermarks.push((watermark, sent));
        }
    }

    /// When the input that closes a row's window was sent, if it was.
    pub(super) fn closed(&self, (_, last): Row) -> Option<SimTime> {
        let index = self.watermarks.partition_point(|(watermark, _)| *watermark <= last);
        self.watermarks.get(index).map(|(_, sent)| *sent)
    }

    /// Every item with its ID and its record.
    pub(super) fn items(&self) -> impl Iterator<Item = (u64, &RecordEntry, &ItemEntry)> {
        self.records.iter().flat_map(|(id, record)| {
            (id * MAX_SPLIT..).zip(&record.items).map(move |(id, item)| (id, record, item))
        })
    }
}

impl Ghost<Event> for Ledger {
    fn read(&mut self, note: &ObservedEvent<'_, Event>) {
        match note.event {
            Event::Kafka(event) => {
                self.has_unrecognized_retry |=
                    kafka::Event::KINDS[event.kind()] == "RetryUnrecognized";
                self.logs.read(event, note.node, note.at, Clone::clone);
            }
            Event::ProducerStarted(setup) => {
                self.setup = setup.clone();
                if !setup.is_read_committed {
                    self.logs.show_aborted();
                }
                let own = self.records.values_mut().filter(|record| record.producer == note.node);
                own.for_each(|record| record.fail(note.at));
            }
            Event::InputSent { id, partition, rows, watermark } => {
                self.advance_watermark(*watermark, note.at);
                let items =
                    rows.iter().map(|row| ItemEntry { row: *row, ..Default::default() }).collect();
                let record = RecordEntry {
                    producer: note.node,
                    sent: note.at,
                    settled: note.at,
                    partition: *partition,
                    has_failed: false,
                    acked: None,
                    read: None,
                    is_stored_twice: false,
                    event: EventRef::default(),
                    items,
                };
                self.records.insert(*id, record);
            }
            Event::InputAcked { partition, offset, records } => {
                for (index, id) in (0..).zip(records.iter()) {
                    let record = self.record(*id);
                    record.acked = Some((*partition, offset.map(|first| first + index)));
                    (record.settled, record.partition) = (note.at, Some(*partition));
                    record.event = note.reference();
                }
            }
            Event::InputFailed(records) => {
                records.iter().for_each(|id| self.record(*id).fail(note.at));
            }
            Event::InputRead { partition, offset, records } => {
                for (offset, id) in (*offset..).zip(records.iter()) {
                    self.on_read(*id, (*partition, offset), note);
                }
            }
            Event::DroppedLate { item } => self.item(*item).is_late = true,
            Event::ResultsWritten(items) => {
                for id in items.iter() {
                    let item = self.item(*id);
                    (item.written, item.events[0]) = (Some((note.node, note.at)), note.reference());
                }
                self.uncommitted.extend(items.iter());
            }
            Event::RestartLoop => _ = self.looping.insert(note.node),
            Event::JobCommitted { offsets, written } => {
                self.looping.remove(&note.node);
                self.commits.push(note.at);
                offsets.iter().for_each(|(id, offset)| self.logs.partition(*id).commit(*offset));
                self.finalize(written.as_deref());
            }
            Event::ResultsConsumed { partition, offset, results } => {
                self.on_results((*partition, *offset), results, note);
            }
            _ => {}
        }
    }
}
