//! Rebuilds each partition's log from the brokers' events, and tracks the lag of its readers.
//!
//! No node can do this: a new leader does not know the position of a consumer that is down.

use std::ops::Range;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sort::CompactSort;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::SimTime;

use super::waits::Crashes;
use crate::kafka::broker::Log;
use crate::kafka::event::{Observed, ReplicaInfo};
use crate::kafka::record::{Batch, Body, Extent};
use crate::kafka::{Event, Offsets, Record, TopicPartition};

/// The explanation to report when [`Logs::may_be_destroyed`] makes the loss unknown.
pub const LOSS_UNKNOWN: &str =
    "loss is unknown, because a disk was wiped or damaged and a partition has no leader";

/// The state of a stored copy of a record, ordered from worst to best for its delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Place {
    /// A leader appended it, but the latest leader does not have it.
    Missing,
    /// Its transaction aborted, and the readers use `read_committed`.
    Aborted,
    /// Retention deleted it.
    Expired,
    /// The readers' position has passed it.
    Behind,
    /// The readers can still receive it.
    Ahead,
}

/// A stored copy of a record.
#[derive(Debug)]
#[non_exhaustive]
pub struct StoredCopy<'a, T> {
    /// The data that the caller chose to keep for the record.
    pub record: &'a T,
    /// The copy's offset in the partition.
    pub offset: u64,
    /// Whether readers can still receive the copy, and if not, why.
    pub place: Place,
    /// When its batch was first truncated, aborted, deleted or skipped; otherwise zero.
    pub dropped: SimTime,
}

#[derive(Debug)]
struct Stored<T> {
    extent: Extent,
    records: Vec<T>,
    /// The producer ID, if the batch is transactional or a marker.
    transaction: Option<u64>,
    /// Whether a marker commits its transaction.
    marker: Option<bool>,
    is_aborted: bool,
    dropped: Option<SimTime>,
}

/// The history of one partition, which one consumer group or job reads.
#[derive(Debug)]
pub struct PartitionLog<T> {
    /// The latest leader's batches by offset, including those that retention has deleted.
    batches: Vec<Stored<T>>,
    missing: Vec<Stored<T>>,
    /// The index of the first batch of each producer's open transaction.
    open: SortedMap<u64, usize>,
    leader_epoch: u64,
    /// The latest leader, and when it was last seen to have the log.
    leader: Option<(NodeId, SimTime)>,
    start: u64,
    high_watermark: u64,
    hides_aborted: bool,
    /// The next offset that the readers process.
    pub position: u64,
    /// The offset from which they would resume after a restart.
    pub committed: u64,
    /// The largest distance from `position` to the high watermark.
    pub max_lag: u64,
    /// The largest distance from `committed` to the high watermark.
    pub max_commit_lag: u64,
}

impl<T> PartitionLog<T> {
    fn new(hides_aborted: bool) -> Self {
        PartitionLog {
            batches: Vec::new(),
            missing: Vec::new(),
            open: SortedMap::new(),
            leader_epoch: 0,
            leader: None,
            start: 0,
            high_watermark: 0,
            hides_aborted,
            position: 0,
            committed: 0,
            max_lag: 0,
            max_commit_lag: 0,
        }
    }

    /// Every copy that a leader has appended, for readers at `position`.
    pub fn copies(&self, position: u64) -> impl Iterator<Item = StoredCopy<'_, T>> {
        let kept = self.batches.iter().map(|batch| (batch, true));
        let all = kept.chain(self.missing.iter().map(|batch| (batch, false)));
        all.flat_map(move |(batch, is_kept)| {
            (batch.extent.start..).zip(&batch.records).map(move |(offset, record)| {
                let place = match offset {
                    _ if !is_kept => Place::Missing,
                    _ if batch.is_aborted && self.hides_aborted => Place::Aborted,
                    _ if offset < self.start => Place::Expired,
                    _ if offset < position => Place::Behind,
                    _ => Place::Ahead,
                };
                StoredCopy { record, offset, place, dropped: batch.dropped.unwrap_or_default() }
            })
        })
    }

    /// Moves the readers' position. The records in between are skipped.
    pub fn seek(&mut self, offset: u64, now: SimTime) {
        self.mark_dropped(self.position..offset, now);
        self.position = offset;
        self.measure_lag();
    }

    /// Records that the readers processed these offsets.
    pub fn process(&mut self, offsets: Range<u64>, now: SimTime) {
        if offsets.start != self.position {
            self.seek(offsets.start, now);
        }
        self.position = offsets.end;
    }

    /// Sets the offset from which the readers would resume.
    pub fn commit(&mut self, offset: u64) {
        self.committed = offset;
        self.measure_lag();
    }

    /// The first offset of a transaction without a marker.
    pub(super) fn first_unstable(&self) -> Option<u64> {
        self.open.values().map(|first| self.batches[*first].extent.start).min()
    }

    /// The index of the first batch that ends after `offset`.
    fn index_of(&self, offset: u64) -> usize {
        self.batches.partition_point(|batch| batch.extent.end <= offset)
    }

    fn mark_dropped(&mut self, offsets: Range<u64>, now: SimTime) {
        let first = self.index_of(offsets.start);
        let is_inside =
            |batch: &&mut Stored<T>| batch.extent.start.max(offsets.start) < offsets.end;
        for batch in self.batches[first..].iter_mut().take_while(is_inside) {
            batch.dropped.get_or_insert(now);
        }
    }

    /// The lag of a reader at `offset`. Leading markers and aborted records do not count, because
    /// readers skip them without emitting an event.
    fn lag(&self, offset: u64) -> u64 {
        let is_hidden =
            |batch: &Stored<T>| batch.marker.is_some() || batch.is_aborted && self.hides_aborted;
        let next = self.batches[self.index_of(offset)..].iter().find(|batch| !is_hidden(batch));
        next.map_or(0, |batch| self.high_watermark.saturating_sub(offset.max(batch.extent.start)))
    }

    fn measure_lag(&mut self) {
        self.max_lag = self.max_lag.max(self.lag(self.position));
        self.max_commit_lag = self.max_commit_lag.max(self.lag(self.committed));
    }

    fn push(&mut self, mut batch: Stored<T>, now: SimTime) {
        batch.is_aborted = false;
        if let Some(producer) = batch.transaction {
            if batch.marker.is_none() {
                self.open.entry(producer).or_insert(self.batches.len());
            } else if let Some(first) = self.open.remove(&producer)
                && batch.marker == Some(false)
            {
                let later = self.batches[first..].iter_mut();
                for aborted in later.filter(|other| other.transaction == Some(producer)) {
                    aborted.is_aborted = true;
                    aborted.dropped = aborted.dropped.or(self.hides_aborted.then_some(now));
                }
            }
        }
        self.batches.push(batch);
    }

    fn discard(&mut self, batch: Stored<T>, now: SimTime) {
        self.missing.push(Stored { dropped: batch.dropped.or(Some(now)), ..batch });
    }

    /// Adopts a new leader's log. An unclean election can bring back batches that were missing.
    fn elect(&mut self, replica: &ReplicaInfo, log: &Log, now: SimTime) {
        (self.leader_epoch, self.start) = (replica.epoch, log.start);
        let is_covered = |batch: &Stored<T>| log.covers(batch.extent, replica.is_compacted);
        let (mut kept, lost): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.batches).into_iter().partition(is_covered);
        let is_back = |batch: &mut Stored<T>| batch.extent.end > log.start && is_covered(batch);
        kept.extend(self.missing.extract_if(.., is_back));
        kept.compact_sort_by_key(|batch| batch.extent.start);
        self.open.clear();
        for batch in kept {
            self.push(batch, now);
        }
        for batch in lost {
            self.discard(batch, now);
        }
        for offset in [&mut self.high_watermark, &mut self.position, &mut self.committed] {
            *offset = log.end().min(*offset);
        }
    }
}

/// The logs of all application topics. `T` is what is kept of each record.
#[derive(Debug)]
pub struct Logs<T> {
    partitions: SortedMap<TopicPartition, PartitionLog<T>>,
    /// The offset commits in each producer's open transaction.
    pending_commits: SortedMap<u64, Offsets>,
    shows_aborted: bool,
}

impl<T> Default for Logs<T> {
    fn default() -> Self {
        let (partitions, pending_commits) = Default::default();
        Logs { partitions, pending_commits, shows_aborted: false }
    }
}

impl<T> Logs<T> {
    /// Records that some reader uses `read_uncommitted`, and so sees aborted records.
    pub fn show_aborted(&mut self) {
        self.shows_aborted = true;
        self.partitions.values_mut().for_each(|log| log.hides_aborted = false);
    }

    /// The partitions of the application topics.
    pub fn iter(&self) -> impl Iterator<Item = (TopicPartition, &PartitionLog<T>)> {
        self.partitions.iter().map(|(id, log)| (*id, log)).filter(|(id, _)| !id.is_internal())
    }

    /// Returns a partition's log, or `None` if no event has mentioned it.
    pub fn get(&self, id: TopicPartition) -> Option<&PartitionLog<T>> {
        self.partitions.get(&id)
    }

    /// Returns a partition's log, creating an empty one if necessary.
    pub fn partition(&mut self, id: TopicPartition) -> &mut PartitionLog<T> {
        self.partitions.entry(id).or_insert_with(|| PartitionLog::new(!self.shows_aborted))
    }

    /// Whether a wiped or damaged disk may have held the only copy of a log. Only the next leader
    /// would show what is left of it.
    pub fn may_be_destroyed(&self, crashes: &Crashes, run: &Assessment) -> bool {
        let mut leaders = self.iter().filter_map(|(_, log)| log.leader);
        run.metric("disks_wiped") + run.metric("records_damaged") > 0
            && leaders.any(|(node, at)| !crashes.since(node, at).is_empty())
    }

    /// Applies a broker's event.
    pub fn read(&mut self, event: &Event, node: NodeId, now: SimTime, keep: impl Fn(&Record) -> T) {
        match &event.0 {
            Observed::Appended(id, batch) if id.is_internal() => self.read_offsets(*id, batch),
            Observed::Appended(id, batch) => {
                let marker = marker(batch);
                let producer =
                    batch.producer.filter(|_| batch.is_transactional || marker.is_some());
                let stored = Stored {
                    extent: batch.extent,
                    records: batch.records().map(|(_, record)| keep(record)).collect(),
                    transaction: producer.map(|producer| producer.id),
                    marker,
                    is_aborted: false,
                    dropped: None,
                };
                match self.partition(*id) {
                    log if batch.extent.epoch >= log.leader_epoch => {
                        log.leader = Some((node, now));
                        log.push(stored, now);
                    }
                    log => log.discard(stored, now),
                }
            }
            Observed::Elected(replica, elected) => {
                let log = self.partition(replica.partition);
                if replica.epoch > log.leader_epoch {
                    log.leader = log.leader.map(|_| (node, now));
                    log.elect(replica, elected, now);
                }
            }
            Observed::Committed(replica, extents) if replica.is_leader => {
                let log = self.partition(replica.partition);
                if let Some(last) = extents.last().filter(|_| replica.epoch >= log.leader_epoch) {
                    log.high_watermark = log.high_watermark.max(last.end);
                    log.measure_lag();
                }
            }
            Observed::Expired { partition, before } => {
                let log = self.partition(*partition);
                log.mark_dropped(log.start..*before, now);
                log.start = log.start.max(*before);
            }
            _ => {}
        }
    }

    fn read_offsets(&mut self, id: TopicPartition, batch: &Batch) {
        if batch.extent.epoch < self.partition(id).leader_epoch {
            return;
        }
        let committed = match (&batch.body, batch.producer) {
            (Body::Offsets(_, offsets), None) => Some(offsets.clone()),
            (Body::Offsets(_, offsets), Some(producer)) => {
                self.pending_commits.entry(producer.id).or_default().extend(offsets.clone());
                None
            }
            (Body::Marker { commit, .. }, Some(producer)) => {
                self.pending_commits.remove(&producer.id).filter(|_| *commit)
            }
            _ => None,
        };
        committed.into_iter().flatten().for_each(|(id, offset)| self.partition(id).commit(offset));
    }
}

fn marker(batch: &Batch) -> Option<bool> {
    if let Body::Marker { commit, .. } = batch.body { Some(commit) } else { None }
}
