//! Follows every record from the producing application to the consuming one.

use std::ops::Range;

use rehearsal_sim::invariant::{Ghost, Note};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::service::Outcome;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{SimTime, Span};

use crate::kafka::event::Observed;
use crate::kafka::record::Extent;
use crate::kafka::{Event, Polled, TopicPartition};

/// The events that the ledger reads.
pub(super) const KINDS: &[&str] = &[
    "Elected",
    "Appended",
    "Expired",
    "Compacted",
    "ProducerStarted",
    "Created",
    "AddedToTransaction",
    "Acknowledged",
    "SendFailed",
    "TransactionEnded",
    "ConsumerStarted",
    "Positioned",
    "Processed",
];

/// Key order is tracked for keys below this, in a table.
const TRACKED_KEYS: u64 = 1 << 16;

/// What the producing application knows about a record.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Status {
    /// The workload called a producer that was down.
    #[default]
    NotCreated,
    Pending,
    Acknowledged,
    Aborted,
    /// The send failed, or the producer crashed or was fenced first.
    Failed,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Entry {
    pub(super) created: SimTime,
    /// The offset at which it was first processed.
    pub(super) processed_at: u64,
    pub(super) producer: u32,
    pub(super) status: Status,
    pub(super) is_processed: bool,
    pub(super) is_duplicated: bool,
    pub(super) is_compacted: bool,
}

/// A batch that some leader appended.
pub(super) struct Stored {
    pub(super) extent: Extent,
    pub(super) ids: Vec<u64>,
    /// The producer ID, if the batch is transactional or a marker. A marker has no records.
    pub(super) transaction: Option<u64>,
    /// Whether the latest leader has it, or had it before retention.
    pub(super) survives: bool,
}

#[derive(Default)]
pub(super) struct Partition {
    pub(super) stored: Vec<Stored>,
    pub(super) log_start: u64,
    /// The consumer group's latest position.
    pub(super) consumed: u64,
    pub(super) last_processed: Option<SimTime>,
    leader_epoch: u64,
}

impl Partition {
    /// The first offset of a transaction without a marker.
    pub(super) fn first_unstable(&self) -> Option<u64> {
        let mut open = SortedMap::new();
        for stored in self.stored.iter().filter(|stored| stored.survives) {
            match stored.transaction {
                Some(producer) if stored.ids.is_empty() => _ = open.remove(&producer),
                Some(producer) => _ = open.entry(producer).or_insert(stored.extent.start),
                None => {}
            }
        }
        open.into_values().min()
    }
}

/// The guarantees that some client's settings, or an event, have waived.
#[derive(Default)]
pub(super) struct Waived {
    pub(super) durability: bool,
    pub(super) idempotence: bool,
    pub(super) isolation: bool,
    pub(super) completeness: bool,
    /// An unclean election voids all of them.
    pub(super) all: bool,
}

#[derive(Default)]
pub(super) struct Ledger {
    /// By record ID.
    pub(super) entries: Vec<Entry>,
    pub(super) partitions: SortedMap<TopicPartition, Partition>,
    pub(super) waived: Waived,
    /// The records in the open transaction of each transactional producer.
    pub(super) open: SortedMap<NodeId, Vec<u64>>,
    pub(super) ended: Vec<(Vec<u64>, Outcome<()>)>,
    /// The records sent with `acks = 0`, and when.
    pub(super) unconfirmed: Vec<(SimTime, u64)>,
    pub(super) duplicated_by_producer: u64,
    pub(super) duplicated_by_consumer: u64,
    pub(super) reordered: u64,
    pub(super) late: u64,
    pub(super) has_consumers: bool,
    pub(super) longest_stall: Span,
    /// By topic and key.
    pub(super) keys: SortedMap<u16, Vec<KeyHistory>>,
    deadline: Option<Span>,
}

#[derive(Clone, Default)]
pub(super) struct KeyHistory {
    partition: Option<u16>,
    pub(super) is_split: bool,
    /// The newest processed record of each producer.
    newest: Vec<(u32, u64)>,
}

pub(super) fn index(id: u64) -> usize {
    usize::try_from(id).expect("records fit into memory")
}

impl Ghost<Event> for Ledger {
    fn read(&mut self, note: &Note<'_, Event>) {
        match &note.event.0 {
            Observed::ProducerStarted { is_durable, is_idempotent, is_transactional, .. } => {
                self.waived.durability |= !is_durable;
                self.waived.idempotence |= !is_idempotent;
                if *is_transactional {
                    self.end_transaction(note.node, &Outcome::Unknown);
                }
                let own = self.entries.iter_mut().filter(|entry| entry.producer == note.node.0);
                own.filter(|entry| entry.status == Status::Pending)
                    .for_each(|entry| entry.status = Status::Failed);
            }
            Observed::Created(Range { start, end }) => {
                let entry = Entry {
                    created: note.at,
                    producer: note.node.0,
                    status: Status::Pending,
                    ..Entry::default()
                };
                self.entries.resize(self.entries.len().max(index(*end)), Entry::default());
                self.entries[index(*start)..index(*end)].fill(entry);
            }
            Observed::AddedToTransaction(ids) => {
                self.open.entry(note.node).or_default().extend(ids.clone());
            }
            Observed::Acknowledged { records, offset, .. }
                if !self.open.contains_key(&note.node) =>
            {
                self.set(records.iter().map(|record| record.id), Status::Acknowledged);
                if offset.is_none() {
                    self.unconfirmed.extend(records.iter().map(|record| (note.at, record.id)));
                }
            }
            Observed::SendFailed(ids) => self.set(ids.iter().copied(), Status::Failed),
            Observed::TransactionEnded(outcome) => self.end_transaction(note.node, outcome),
            Observed::ConsumerStarted { may_skip, is_read_committed, deadline } => {
                self.waived.completeness |= may_skip;
                self.waived.isolation |= !is_read_committed;
                (self.deadline, self.has_consumers) = (*deadline, true);
            }
            Observed::Positioned { partition, offset } => {
                self.partition(*partition).consumed = *offset;
            }
            Observed::Processed(polled) => self.process(polled, note.at),
            other => self.read_broker_event(other),
        }
    }
}

impl Ledger {
    fn read_broker_event(&mut self, event: &Observed) {
        match event {
            Observed::Appended(id, batch) if !id.is_internal() => {
                let (partition, extent) = (self.partition(*id), batch.extent);
                let ids = batch.records().map(|(_, record)| record.id).collect();
                partition.stored.push(Stored {
                    extent,
                    ids,
                    transaction: batch
                        .producer
                        .filter(|_| batch.is_transactional || batch.sequence.is_none())
                        .map(|p| p.id),
                    survives: extent.epoch >= partition.leader_epoch,
                });
            }
            Observed::Elected(replica, log) => {
                // Losing committed offsets only repeats records, which is always permitted.
                self.waived.all |= replica.unclean_epoch > 0
                    && (!replica.partition.is_internal() || !self.open.is_empty());
                let partition = self.partition(replica.partition);
                if replica.epoch > partition.leader_epoch {
                    (partition.leader_epoch, partition.log_start) = (replica.epoch, log.start);
                    for stored in
                        partition.stored.iter_mut().filter(|stored| stored.extent.end > log.start)
                    {
                        stored.survives = log.covers(stored.extent, replica.is_compacted);
                    }
                }
            }
            Observed::Expired { partition, before } => {
                self.waived.completeness = true;
                self.partition(*partition).log_start = *before;
            }
            Observed::Compacted(ids) => {
                self.waived.completeness = true;
                ids.iter().for_each(|id| self.entries[index(*id)].is_compacted = true);
            }
            _ => {}
        }
    }

    fn partition(&mut self, id: TopicPartition) -> &mut Partition {
        self.partitions.entry(id).or_default()
    }

    fn set(&mut self, ids: impl Iterator<Item = u64>, status: Status) {
        ids.for_each(|id| self.entries[index(id)].status = status);
    }

    fn end_transaction(&mut self, producer: NodeId, outcome: &Outcome<()>) {
        let ids = std::mem::take(self.open.entry(producer).or_default());
        let status = match outcome {
            Outcome::Ok(()) => Status::Acknowledged,
            Outcome::Failed => Status::Aborted,
            Outcome::Unknown => Status::Failed,
        };
        self.set(ids.iter().copied(), status);
        self.ended.push((ids, outcome.clone()));
    }

    fn process(&mut self, polled: &Polled, now: SimTime) {
        let partition = self.partitions.entry(polled.partition).or_default();
        let keys = self.keys.entry(polled.partition.topic).or_default();
        partition.consumed = polled.offset + polled.records().len() as u64;
        for (offset, record) in (polled.offset..).zip(polled.records()) {
            let entry = &mut self.entries[index(record.id)];
            if entry.is_processed {
                if !std::mem::replace(&mut entry.is_duplicated, true) {
                    self.duplicated_by_consumer += u64::from(offset == entry.processed_at);
                    self.duplicated_by_producer += u64::from(offset != entry.processed_at);
                }
                continue;
            }
            (entry.is_processed, entry.processed_at) = (true, offset);
            self.late +=
                u64::from(self.deadline.is_some_and(|limit| now.since(entry.created) > limit));
            if let Some(previous) = partition.last_processed.replace(now) {
                self.longest_stall = self.longest_stall.max(now.since(previous.max(entry.created)));
            }
            if let Some(key) = record.key.filter(|key| *key < TRACKED_KEYS).map(index) {
                if key >= keys.len() {
                    keys.resize(key + 1, KeyHistory::default());
                }
                self.reordered += u64::from(!keys[key].advance(
                    polled.partition.partition,
                    entry.producer,
                    record.id,
                ));
            }
        }
    }
}

impl KeyHistory {
    /// Adds a record, and returns whether it is its producer's newest for this key.
    fn advance(&mut self, partition: u16, producer: u32, id: u64) -> bool {
        self.is_split |= *self.partition.get_or_insert(partition) != partition;
        let Some((_, newest)) = self.newest.iter_mut().find(|(other, _)| *other == producer) else {
            self.newest.push((producer, id));
            return true;
        };
        *newest = id.max(*newest);
        *newest == id
    }
}
