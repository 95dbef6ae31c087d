//! Gives each record its outcome when the run ends.
//!
//! An acknowledged record is lost, rather than in flight, if nothing holds it any more, or if a later
//! one has overtaken it: the pipeline preserves order within a partition and key.

use rehearsal_protocols_messaging::kafka::TopicPartition;
use rehearsal_protocols_messaging::kafka::checks::shared::{Crashes, Place, TRANSIT};
use rehearsal_protocols_streaming::windowing::EventTime;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::SimTime;

use super::ledger::{ItemEntry, Ledger, Position, RecordEntry};
use crate::pipeline::config::{INPUT, OUTPUT};
use crate::pipeline::job::{MAX_SPLIT, lineage};

/// The outcome of an item. A record takes the greatest outcome among its items.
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

/// For each ID, the best `Place` among its copies in a topic, and when the last copy was dropped.
type Copies = SortedMap<u64, (Place, SimTime)>;

/// The ledger at the end of a run.
pub(super) struct Outcomes<'a> {
    pub(super) ledger: &'a Ledger,
    pub(super) crashes: &'a Crashes,
    pub(super) end: SimTime,
    /// The copies in the input topic, by record ID.
    input: Copies,
    /// The copies in the output topic, by item ID.
    output: Copies,
}

impl<'a> Outcomes<'a> {
    pub(super) fn new(ledger: &'a Ledger, crashes: &'a Crashes, end: SimTime) -> Self {
        let (mut input, mut output) = (Copies::new(), Copies::new());
        for (partition, log) in ledger.logs.iter() {
            let position = match partition.topic {
                INPUT => log.committed,
                OUTPUT => log.committed.max(log.position),
                _ => continue,
            };
            for copy in log.copies(position) {
                let add = |copies: &mut Copies, id| {
                    let best = copies.entry(id).or_insert((copy.place, copy.dropped));
                    *best = (best.0.max(copy.place), best.1.max(copy.dropped));
                };
                if partition.topic == INPUT {
                    add(&mut input, copy.record.id);
                } else {
                    lineage(copy.record).for_each(|(id, _)| add(&mut output, id));
                }
            }
        }
        Outcomes { ledger, crashes, end, input, output }
    }

    /// Each record's ID and outcome.
    pub(super) fn all(&self) -> impl Iterator<Item = (u64, Outcome)> {
        self.ledger.records.iter().map(|(id, record)| {
            let items = (id * MAX_SPLIT..).zip(&record.items);
            let worst = items.map(|(id, item)| self.of_item(id, record, item).0).max();
            let without_items = || match record.read {
                Some(_) => Outcome::Filtered,
                None => self.of_unread(*id, record).0,
            };
            (*id, worst.unwrap_or_else(without_items))
        })
    }

    /// Whether the input has records that the job has not committed.
    pub(super) fn has_backlog(&self) -> bool {
        self.input.values().any(|(place, _)| *place == Place::Ahead)
    }

    fn crash(&self, node: NodeId, since: SimTime) -> Option<SimTime> {
        self.crashes.since(node, since).first().copied()
    }

    /// An item's outcome, and when it stopped waiting for its delivery.
    pub(super) fn of_item(
        &self,
        id: u64,
        record: &RecordEntry,
        item: &ItemEntry,
    ) -> (Outcome, SimTime) {
        let Some(position) = record.read else { return self.of_unread(id / MAX_SPLIT, record) };
        if let Some((_, at)) = item.consumed {
            return (item.duplicate.unwrap_or(Outcome::Delivered), at);
        }
        let (partition, offset) = position;
        let rows = (partition, item.row)..=(partition, (item.row.0, EventTime::MAX));
        let is_overtaken =
            self.ledger.delivered_offsets.range(rows).any(|(_, last)| *last > offset);
        let copy = self.output.get(&id);
        match item.written {
            _ if item.is_late => (Outcome::Late, record.settled),
            Some((worker, at)) => {
                let crash = self.crash(worker, at);
                let is_gone = copy.map_or(crash.is_some(), |(place, _)| *place != Place::Ahead);
                let is_final = item.is_final || self.is_released(item, position);
                let dropped = copy.map(|(_, dropped)| *dropped).or(crash);
                if is_overtaken || is_gone && is_final {
                    (Outcome::LostInOutput, dropped.map_or(at, |dropped| dropped.max(at)))
                } else {
                    (Outcome::InOutput, self.end)
                }
            }
            None if is_overtaken || self.is_released(item, position) => {
                (Outcome::LostInJob, record.settled)
            }
            None => match self.loss_of_block(record, position) {
                Some(crash) => (Outcome::LostInJob, crash),
                _ if item.row.1 > EventTime::MIN => (Outcome::InOpenWindow, self.end),
                _ => (Outcome::InJob, self.end),
            },
        }
    }

    fn is_committed(&self, (partition, offset): Position) -> bool {
        let log = self.ledger.logs.get(TopicPartition::new(INPUT, partition));
        log.is_some_and(|log| offset < log.committed)
    }

    /// Whether the job has committed an item's offset, and has no buffer or window that could still
    /// hold the item.
    fn is_released(&self, item: &ItemEntry, position: Position) -> bool {
        !self.ledger.setup.buffers_input
            && item.row.1 == EventTime::MIN
            && self.is_committed(position)
    }

    /// The time of the Spark driver's crash that erased this record from memory, if its offset is
    /// committed.
    fn loss_of_block(&self, record: &RecordEntry, position: Position) -> Option<SimTime> {
        let driver = self.ledger.setup.volatile_blocks.filter(|_| self.is_committed(position))?;
        self.crash(driver, record.settled)
    }

    fn of_unread(&self, id: u64, record: &RecordEntry) -> (Outcome, SimTime) {
        let Some((partition, offset)) = record.acked else {
            let crash = self.crash(record.producer, record.sent);
            return if record.has_failed {
                (Outcome::Unacknowledged, crash.map_or(record.settled, |at| at.min(record.settled)))
            } else {
                (Outcome::InProducer, crash.unwrap_or(self.end))
            };
        };
        let is_overtaken = match offset {
            Some(offset) => self.ledger.read_offsets.get(&partition) >= Some(&offset),
            None => self.ledger.read_ids.get(&(partition, record.producer)) > Some(&id),
        };
        let in_network = (offset.is_none() && record.settled.after(TRANSIT) > self.end)
            .then_some((Place::Ahead, SimTime::ZERO));
        match self.input.get(&id).copied().or(in_network) {
            Some((Place::Ahead, _)) if !is_overtaken => (Outcome::InInput, self.end),
            copy => {
                (Outcome::LostInInput, copy.map_or(record.settled, |c| c.1.max(record.settled)))
            }
        }
    }
}
