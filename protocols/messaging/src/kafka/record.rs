//! Records, and the batches in which they are sent and stored.

use std::fmt;
use std::sync::Arc;

use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::LocalTime;

use super::broker::{ConsumerGroupState, GroupSnapshot, Transaction};

/// A topic's index in [`Config::topic`](super::Config::topic).
pub type TopicId = u16;
/// The internal topic of the group coordinators.
pub(super) const OFFSETS: TopicId = TopicId::MAX - 1;
/// The internal topic of the transaction coordinators.
pub(super) const TRANSACTIONS: TopicId = TopicId::MAX;

/// Bytes of a batch header in message format 2.
pub(super) const BATCH_HEADER: u64 = 61;

/// The next offset to read in each partition.
pub type Offsets = SortedMap<TopicPartition, u64>;

/// Identifies a partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct TopicPartition {
    /// The topic.
    pub topic: TopicId,
    /// The partition's number in the topic.
    pub partition: u16,
}

impl TopicPartition {
    /// Creates the identifier.
    pub const fn new(topic: TopicId, partition: u16) -> Self {
        TopicPartition { topic, partition }
    }

    /// The partition that the replay draws, and whose leader the fault target `leader` selects.
    pub(super) const FIRST: TopicPartition = TopicPartition::new(0, 0);

    pub(super) fn is_internal(self) -> bool {
        self.topic >= OFFSETS
    }
}

impl fmt::Debug for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.topic {
            OFFSETS => write!(f, "__consumer_offsets-{}", self.partition),
            TRANSACTIONS => write!(f, "__transaction_state-{}", self.partition),
            topic => write!(f, "t{topic}-{}", self.partition),
        }
    }
}

/// An application's record. Kafka reads only the key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Record {
    /// The key. Partitioners hash its decimal digits.
    pub key: Option<u64>,
    /// The value.
    pub value: i64,
    /// Identifies the original record, for end-to-end accounting.
    pub id: u64,
    /// The wall-clock time at which the original record was created.
    pub created: LocalTime,
    /// The event time in milliseconds.
    pub timestamp: i64,
    /// Further application data.
    pub payload: Option<Arc<Vec<u64>>>,
}

impl Record {
    /// Creates a record whose other fields are zero.
    pub fn new(key: Option<u64>, value: i64) -> Self {
        Record { key, value, ..Record::default() }
    }
}

/// A producer ID and its epoch. A higher epoch fences all lower ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProducerId {
    pub(super) id: u64,
    pub(super) epoch: u64,
}

impl ProducerId {
    /// The epoch, which is 0 for the first user of a transactional ID.
    pub fn epoch(self) -> u64 {
        self.epoch
    }
}

impl fmt::Debug for ProducerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "pid {:04x} epoch {}", self.id & 0xffff, self.epoch)
    }
}

/// A batch's offsets and the leader epoch in which it was appended, which together identify it.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct Extent {
    pub(super) start: u64,
    pub(super) end: u64,
    pub(super) epoch: u64,
}

impl fmt::Debug for Extent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "offsets {}..{} of epoch {}", self.start, self.end, self.epoch)
    }
}

/// The unit of replication. The leader sets `extent` and `appended`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Batch {
    pub(super) extent: Extent,
    pub(super) appended: LocalTime,
    pub(super) bytes: u64,
    pub(super) producer: Option<ProducerId>,
    /// The sequence number of the first record, if the producer is idempotent.
    pub(super) sequence: Option<u64>,
    pub(super) is_transactional: bool,
    pub(super) body: Body,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Body {
    /// Records at consecutive offsets.
    Records(Arc<[Record]>),
    /// The records that compaction kept, with their offsets.
    Compacted(Vec<(u64, Record)>),
    /// Ends the producer's transaction in this partition.
    Marker { commit: bool, coordinator_epoch: u64, bumps_epoch: bool },
    /// A group's committed offsets.
    Offsets(u64, Offsets),
    /// A group's members and assignment.
    Group(u64, Arc<GroupSnapshot>),
    /// A group's members and assignment under the consumer protocol (KIP-848).
    ConsumerGroup(u64, Arc<ConsumerGroupState>),
    /// The state of a transactional ID.
    Transaction(u64, Arc<Transaction>),
}

impl Batch {
    pub(super) fn new(body: Body) -> Batch {
        Batch {
            extent: Extent::default(),
            appended: LocalTime(0),
            bytes: BATCH_HEADER,
            producer: None,
            sequence: None,
            is_transactional: false,
            body,
        }
    }

    /// The application's records, with their offsets.
    pub(super) fn records(&self) -> impl Iterator<Item = (u64, &Record)> {
        let (dense, sparse): (&[Record], &[(u64, Record)]) = match &self.body {
            Body::Records(records) => (records, &[]),
            Body::Compacted(records) => (&[], records),
            _ => (&[], &[]),
        };
        (self.extent.start..).zip(dense).chain(sparse.iter().map(|(at, record)| (*at, record)))
    }

    /// The number of records, counting a marker or a coordinator's entry as one.
    pub(super) fn count(&self) -> u64 {
        match &self.body {
            Body::Records(records) => records.len() as u64,
            Body::Compacted(records) => records.len() as u64,
            _ => 1,
        }
    }
}

impl fmt::Debug for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.body {
            Body::Records(_) | Body::Compacted(_) => write!(f, "records={}", self.count())?,
            Body::Marker { commit, .. } => f.write_str(if *commit { "COMMIT" } else { "ABORT" })?,
            Body::Offsets(_, offsets) => write!(f, "{offsets:?}")?,
            Body::Group(group, _) | Body::ConsumerGroup(group, _) => write!(f, "group {group}")?,
            Body::Transaction(id, state) => write!(f, "transaction {id} {:?}", state.status)?,
        }
        if let Some(sequence) = self.sequence {
            write!(f, " seq={sequence}")?;
        }
        if self.extent.end > 0 { write!(f, " at {:?}", self.extent) } else { Ok(()) }
    }
}
