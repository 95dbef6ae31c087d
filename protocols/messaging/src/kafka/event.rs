//! Events for the checks, for traces and for fault triggers.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use rehearsal_protocols_common::events::consensus;
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::Kinds;
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::Span;

use super::broker::Log;
use super::metadata::Metadata;
use super::producer::Route;
use super::record::{Batch, Extent};
use super::{Fx, Polled, Record, TopicPartition};

/// Traces list the record IDs of batches up to this size, which a default batch does not exceed.
const LISTED: usize = 200;

/// An event of a Kafka node.
#[derive(Clone)]
pub struct Event(pub(super) Observed);

#[derive(Clone, Debug)]
pub(super) enum Observed {
    // Events of controllers.
    Raft(consensus::Event),
    MetadataCommitted(Arc<Metadata>),
    // Events of brokers.
    Elected(ReplicaInfo, Arc<Log>),
    Appended(TopicPartition, Arc<Batch>),
    /// A replica's high watermark passed these batches.
    Committed(ReplicaInfo, Vec<Extent>),
    Truncated {
        replica: ReplicaInfo,
        to: u64,
        high_watermark: u64,
    },
    Expired {
        partition: TopicPartition,
        before: u64,
    },
    Compacted(Vec<u64>),
    /// A restarted leader rejected the retry of a batch that its log already has.
    RetryUnrecognized(TopicPartition),
    // Events of the producing application. Numbers are record IDs.
    ProducerStarted {
        is_durable: bool,
        is_idempotent: bool,
        is_transactional: bool,
        history_limit: u64,
    },
    Created(Range<u64>, Route),
    AddedToTransaction(Range<u64>),
    Acknowledged {
        partition: TopicPartition,
        offset: Option<u64>,
        records: Arc<[Record]>,
    },
    SendFailed(Vec<u64>),
    TransactionEnded(Outcome<()>),
    // Events of the consuming application.
    ConsumerStarted {
        may_skip: bool,
        is_read_committed: bool,
        deadline: Option<Span>,
    },
    Positioned {
        partition: TopicPartition,
        offset: u64,
    },
    Processed(Polled),
}

kinds!(Observed {
    Raft,
    MetadataCommitted,
    Elected,
    Appended,
    Committed,
    Truncated,
    Expired,
    Compacted,
    ProducerStarted,
    Created,
    AddedToTransaction,
    Acknowledged,
    SendFailed,
    TransactionEnded,
    ConsumerStarted,
    Positioned,
    Processed,
    RetryUnrecognized,
});

/// A replica's view of its partition.
#[derive(Clone)]
pub(super) struct ReplicaInfo {
    pub(super) partition: TopicPartition,
    pub(super) name: Arc<str>,
    pub(super) epoch: u64,
    pub(super) partition_epoch: u64,
    pub(super) unclean_epoch: u64,
    pub(super) is_leader: bool,
    pub(super) is_compacted: bool,
}

impl fmt::Debug for ReplicaInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in epoch {}", self.name, self.epoch)
    }
}

pub(super) fn observe(event: Observed, fx: &mut Fx<'_>) {
    fx.emit(Event(event));
}

impl Kinds for Event {
    const KINDS: &'static [&'static str] = Observed::KINDS;

    fn kind(&self) -> usize {
        self.0.kind()
    }
}

impl From<consensus::Event> for Event {
    fn from(event: consensus::Event) -> Self {
        Event(Observed::Raft(event))
    }
}

impl Event {
    /// Formats the event for a trace. Not a stable API.
    #[doc(hidden)]
    pub fn fmt_traced(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Observed::Appended(partition, batch)
                if (1..=LISTED).contains(&batch.records().count()) =>
            {
                let ids = Vec::from_iter(batch.records().map(|(_, record)| record.id));
                write!(f, "Appended({partition:?}, {batch:?}, ids={ids:?})")
            }
            Observed::MetadataCommitted(metadata) => {
                f.write_str("MetadataCommitted ")?;
                super::text::write_metadata(metadata, f)
            }
            Observed::Truncated { replica, to, high_watermark } => {
                write!(f, "Truncated {replica:?} to offset {to}, high watermark {high_watermark}")
            }
            _ => write!(f, "{self:?}"),
        }
    }
}

/// Script files record this `Debug` output as expected output, so it must not change.
impl fmt::Debug for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Observed::Raft(event) => write!(f, "Raft {event:?}"),
            Observed::Created(ids, _) => write!(f, "Created({ids:?})"),
            Observed::Compacted(ids) => write!(f, "Compacted records={}", ids.len()),
            Observed::Acknowledged { partition, records, .. } => {
                write!(f, "Acknowledged {partition:?} records={}", records.len())
            }
            Observed::RetryUnrecognized(partition) => write!(f, "RetryUnrecognized {partition:?}"),
            other => other.fmt(f),
        }
    }
}
