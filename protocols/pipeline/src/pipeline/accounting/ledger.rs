//! Follows each record through the pipeline, from events alone.
//!
//! The pipeline preserves order within a partition and key. An acknowledged record is therefore
//! lost, rather than in flight, once a later one has overtaken it.

use rehearsal_protocols_streaming::windowing::EventTime;
use rehearsal_sim::invariant::{Ghost, Note};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::SimTime;

use super::{Event, Guarantees};
use crate::pipeline::job::{Item, MAX_SPLIT, Row, lineage};

/// A partition and an offset.
type Position = (u16, u64);

/// A record has the last of its items' outcomes in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    Filtered,
    Delivered,
    Late,
    InOpenWindow,
    InOutput,
    InJob,
    InInput,
    InProducer,
    Unacknowledged,
    DuplicatedByConsumer,
    DuplicatedByJob,
    DuplicatedByProducer,
    LostInOutput,
    LostInJob,
    LostInInput,
}

impl Outcome {
    /// The metrics that count this outcome, and its description.
    pub(super) fn names(self) -> (&'static [&'static str], &'static str) {
        match self {
            Self::Filtered => (&["filtered"], "filtered out"),
            Self::Delivered => (&["delivered"], "delivered"),
            Self::Late => (&["late"], "dropped as late"),
            Self::InOpenWindow => (&["in_open_windows"], "waiting for a window result"),
            Self::InOutput => (&["in_flight", "in_flight_in_output"], "still in the output topic"),
            Self::InJob => (&["in_flight", "in_flight_in_job"], "still in the job"),
            Self::InInput => (&["in_flight", "in_flight_in_input"], "still in the input topic"),
            Self::InProducer => (&["in_flight", "in_flight_in_producer"], "still in a producer"),
            Self::Unacknowledged => (&["unacknowledged"], "never acknowledged"),
            Self::DuplicatedByConsumer => {
                (&["duplicated", "duplicated_by_consumer"], "read again by a consumer")
            }
            Self::DuplicatedByJob => {
                (&["duplicated", "duplicated_by_job"], "duplicated by the job")
            }
            Self::DuplicatedByProducer => {
                (&["duplicated", "duplicated_by_producer"], "duplicated by a producer")
            }
            Self::LostInOutput => (&["lost", "lost_in_output"], "lost in the output topic"),
            Self::LostInJob => (&["lost", "lost_in_job"], "lost in the job"),
            Self::LostInInput => (&["lost", "lost_in_input"], "lost in the input topic"),
        }
    }
}

#[derive(Debug)]
struct RecordEntry {
    producer: NodeId,
    sent: SimTime,
    has_failed: bool,
    /// With `acks = 0`, there is no offset.
    acked: Option<(u16, Option<u64>)>,
    read: Option<Position>,
    is_stored_twice: bool,
    items: Vec<ItemEntry>,
}

#[derive(Debug, Default)]
struct ItemEntry {
    row: Row,
    is_late: bool,
    is_written: bool,
    consumed: Option<(Position, SimTime)>,
    duplicate: Option<Outcome>,
}

/// The highest count that consumers saw for a row, and the bounds of the correct count.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Count {
    pub(super) reported: u64,
    pub(super) delivered: u64,
    pub(super) read: u64,
}

#[derive(Debug, Default)]
pub(super) struct Ledger {
    pub(super) guarantees: Guarantees,
    pub(super) counts: SortedMap<Row, Count>,
    records: SortedMap<u64, RecordEntry>,
    /// The highest offset that the job read from each partition.
    read_offsets: SortedMap<u16, u64>,
    /// The highest record ID that it read from each partition and producer.
    read_ids: SortedMap<(u16, NodeId), u64>,
    /// The highest delivered offset of each input partition and row.
    delivered_offsets: SortedMap<(u16, Row), u64>,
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

    fn on_read(&mut self, id: u64, position: Position) {
        let record = self.records.get_mut(&id).expect("every record was sent");
        if record.read.is_none() {
            record.items.iter().for_each(|item| self.counts.entry(item.row).or_default().read += 1);
        }
        record.is_stored_twice |= *record.read.get_or_insert(position) != position;
        raise(&mut self.read_offsets, position.0, position.1);
        raise(&mut self.read_ids, (position.0, record.producer), id);
    }

    fn on_consumed(&mut self, id: u64, position: Position, is_reread: bool, now: SimTime) {
        let RecordEntry { read, is_stored_twice, .. } = *self.record(id / MAX_SPLIT);
        let item = self.item(id);
        if item.consumed.is_some() {
            item.duplicate = item.duplicate.max(Some(match (is_reread, is_stored_twice) {
                (true, _) => Outcome::DuplicatedByConsumer,
                (false, true) => Outcome::DuplicatedByProducer,
                (false, false) => Outcome::DuplicatedByJob,
            }));
        } else if let Some((partition, offset)) = read {
            item.consumed = Some((position, now));
            let row = item.row;
            self.counts.entry(row).or_default().delivered += 1;
            raise(&mut self.delivered_offsets, (partition, row), offset);
        }
    }

    /// Each record's ID and outcome.
    pub(super) fn outcomes(&self) -> impl Iterator<Item = (u64, Outcome)> {
        self.records.iter().map(|(id, record)| (*id, self.outcome(*id, record)))
    }

    fn outcome(&self, id: u64, record: &RecordEntry) -> Outcome {
        if let Some(position) = record.read {
            return record
                .items
                .iter()
                .map(|item| self.item_outcome(item, position))
                .max()
                .unwrap_or(Outcome::Filtered);
        }
        let is_overtaken = match record.acked {
            None if record.has_failed => return Outcome::Unacknowledged,
            None => return Outcome::InProducer,
            Some((partition, Some(offset))) => self.read_offsets.get(&partition) >= Some(&offset),
            Some((partition, None)) => self.read_ids.get(&(partition, record.producer)) > Some(&id),
        };
        if is_overtaken { Outcome::LostInInput } else { Outcome::InInput }
    }

    fn item_outcome(&self, item: &ItemEntry, (partition, offset): Position) -> Outcome {
        if item.consumed.is_some() {
            return item.duplicate.unwrap_or(Outcome::Delivered);
        }
        let mut later_rows = self
            .delivered_offsets
            .range((partition, item.row)..=(partition, (item.row.0, EventTime::MAX)));
        match (later_rows.any(|(_, delivered)| *delivered > offset), item.is_written) {
            _ if item.is_late => Outcome::Late,
            (true, true) => Outcome::LostInOutput,
            (true, false) => Outcome::LostInJob,
            (false, true) => Outcome::InOutput,
            (false, false) if item.row.1 > EventTime::MIN => Outcome::InOpenWindow,
            (false, false) => Outcome::InJob,
        }
    }

    /// The longest time in which records of one [`Scope`] were in flight and consumers received none.
    pub(super) fn longest_stall(&self, end: SimTime) -> u64 {
        let mut journeys = SortedMap::<_, Vec<_>>::new();
        let mut output_of_key = SortedMap::new();
        for (id, record) in &self.records {
            let input = record.read.map(|read| read.0).or(record.acked.map(|acked| acked.0));
            for item in &record.items {
                let outcome = record.read.map_or_else(
                    || self.outcome(*id, record),
                    |read| self.item_outcome(item, read),
                );
                let arrived = match item.consumed {
                    Some(((partition, _), at)) => {
                        output_of_key.insert(item.row.0, partition);
                        at
                    }
                    None if (Outcome::InOutput..=Outcome::InProducer).contains(&outcome) => end,
                    None => continue,
                };
                let output = output_of_key.get(&item.row.0).copied();
                let scopes = [Some(Scope::All), input.map(Scope::Input), output.map(Scope::Output)];
                for scope in scopes.into_iter().flatten() {
                    journeys.entry(scope).or_default().push((arrived.0, record.sent.0));
                }
            }
        }
        journeys.into_values().map(longest_gap).max().unwrap_or(0)
    }
}

/// What can stall: the whole pipeline, or one partition of its input or output.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    All,
    Input(u16),
    Output(u16),
}

/// The longest time without an arrival while an item was under way. Pairs are arrival and send times.
fn longest_gap(mut journeys: Vec<(u64, u64)>) -> u64 {
    journeys.sort_unstable();
    let (mut longest, mut oldest) = (0, u64::MAX);
    while let Some((arrived, sent)) = journeys.pop() {
        oldest = oldest.min(sent);
        let previous = journeys.last().map_or(0, |(arrived, _)| *arrived);
        longest = longest.max(arrived.saturating_sub(previous.max(oldest)));
    }
    longest
}

impl Ghost<Event> for Ledger {
    fn read(&mut self, note: &Note<'_, Event>) {
        match note.event {
            Event::ProducerStarted(guarantees) => {
                self.guarantees = *guarantees;
                self.records
                    .values_mut()
                    .for_each(|record| record.has_failed |= record.producer == note.node);
            }
            Event::InputSent { id, rows } => {
                let items =
                    rows.iter().map(|row| ItemEntry { row: *row, ..Default::default() }).collect();
                let record = RecordEntry {
                    producer: note.node,
                    sent: note.at,
                    has_failed: false,
                    acked: None,
                    read: None,
                    is_stored_twice: false,
                    items,
                };
                self.records.insert(*id, record);
            }
            Event::InputAcked { partition, offset, records } => {
                for (index, id) in (0..).zip(records.iter()) {
                    self.record(*id).acked = Some((*partition, offset.map(|first| first + index)));
                }
            }
            Event::InputFailed(records) => {
                records.iter().for_each(|id| self.record(*id).has_failed = true);
            }
            Event::InputRead { partition, offset, records } => {
                for (offset, id) in (*offset..).zip(records.iter()) {
                    self.on_read(*id, (*partition, offset));
                }
            }
            Event::DroppedLate { item } => self.item(*item).is_late = true,
            Event::ResultsWritten(items) => {
                items.iter().for_each(|id| self.item(*id).is_written = true);
            }
            Event::ResultsConsumed { partition, offset, results } => {
                for (offset, result) in (*offset..).zip(results.iter()) {
                    let (record, position) = (Item::decode(result).record, (*partition, offset));
                    let count = self.counts.entry((record.key, record.time)).or_default();
                    count.reported = count.reported.max(record.value.unsigned_abs());
                    let is_reread = lineage(result).any(|(id, _)| {
                        self.item(id).consumed.is_some_and(|(first, _)| first == position)
                    });
                    lineage(result)
                        .for_each(|(id, _)| self.on_consumed(id, position, is_reread, note.at));
                }
            }
            _ => {}
        }
    }
}
