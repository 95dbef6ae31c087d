//! The broker's disk and page cache. All partitions share one journal of log changes.
//!
//! Kafka relies on replication instead of `fsync`: by default a write stays in the page cache, and a
//! crash loses it. With `log.flush.interval.messages`, the broker stops serving during each sync.

use std::sync::Arc;

use rehearsal_sim::authoring::disk::damage;
use rehearsal_sim::protocol::Survivor;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::LocalTime;

use super::Broker;
use super::log::{Change, Log};
use crate::kafka::message::{Frame, Stored};
use crate::kafka::{DiskRecord, Fx, Message, TopicPartition};

/// A shorter journal is not worth rewriting.
const MIN_REWRITE: usize = 1000;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(in crate::kafka) enum JournalEntry {
    /// A change, and the high watermark after it.
    Change(TopicPartition, Change, u64),
    Snapshot(TopicPartition, Arc<Log>),
    /// Recovery discarded durable entries.
    Damaged,
}

impl From<JournalEntry> for DiskRecord {
    fn from(entry: JournalEntry) -> Self {
        DiskRecord(Stored::Broker(entry))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Journal {
    page_cache: Vec<JournalEntry>,
    dirty_since: Option<LocalTime>,
    unsynced_records: u64,
    /// Changes on disk since the last rewrite.
    length: usize,
    was_damaged: bool,
    pub(super) is_syncing: bool,
}

impl Journal {
    /// Replays the journal up to its first unreadable entry, and discards the rest.
    pub(super) fn recover(
        disk: &[Survivor<DiskRecord>],
        fx: &mut Fx<'_>,
    ) -> (Journal, SortedMap<TopicPartition, Log>) {
        let (mut journal, mut logs) = (Journal::default(), SortedMap::<_, Log>::new());
        let mut intact = Vec::new();
        for record in disk {
            let Survivor::Intact(DiskRecord(Stored::Broker(entry))) = record else { break };
            intact.push(entry.clone().into());
            match entry {
                JournalEntry::Change(partition, change, high_watermark) => {
                    let log = logs.entry(*partition).or_default();
                    log.apply(change);
                    log.high_watermark = log.end().min(*high_watermark);
                }
                JournalEntry::Snapshot(partition, log) => {
                    _ = logs.insert(*partition, (**log).clone());
                }
                JournalEntry::Damaged => journal.was_damaged = true,
            }
        }
        journal.length = intact.len();
        if damage(disk) > 0 || (disk.is_empty() && fx.incarnation() > 0) {
            journal.was_damaged = true;
            intact.push(JournalEntry::Damaged.into());
            fx.rewrite(intact);
        } else if intact.len() < disk.len() {
            fx.truncate(intact.len());
        }
        (journal, logs)
    }

    pub(super) fn write(&mut self, partition: TopicPartition, log: &mut Log, change: Change) {
        log.apply(&change);
        self.unsynced_records +=
            if let Change::Append(batch) = &change { batch.count().max(1) } else { 1 };
        self.page_cache.push(JournalEntry::Change(partition, change, log.high_watermark));
    }

    /// Whether this broker may have acknowledged writes before a crash that it no longer has.
    pub(super) fn may_have_lost_writes(&self, fx: &Fx<'_>) -> bool {
        self.was_damaged || fx.config().broker.log_flush_interval_messages != Some(1)
    }
}

impl Broker {
    /// Writes the page cache to disk if that is due.
    pub(super) fn flush(&mut self, fx: &mut Fx<'_>) {
        let (journal, config) = (&mut self.journal, fx.config());
        if journal.page_cache.is_empty() {
            return;
        }
        let must_sync = config
            .broker
            .log_flush_interval_messages
            .is_some_and(|limit| journal.unsynced_records >= limit);
        let interval = config.broker.log_flush_interval_ms;
        let delay = interval.map_or(config.writeback, |ms| ms.span().min(config.writeback));
        let dirty_since = *journal.dirty_since.get_or_insert(fx.now());
        if !must_sync
            && !self.network.alarm.is_due(LocalTime(dirty_since.0.saturating_add(delay.0)), fx)
        {
            return;
        }
        journal.dirty_since = None;
        journal.length += journal.page_cache.len();
        let live: usize = self.replicas.values().map(|replica| replica.log.batches.len()).sum();
        let held = journal.length + live;
        fx.gauge("broker_batches", i64::try_from(held).unwrap_or(i64::MAX));
        if journal.length > MIN_REWRITE.max(2 * live) {
            let logs = self
                .replicas
                .iter()
                .map(|(id, replica)| JournalEntry::Snapshot(id, Arc::new(replica.log.clone())));
            let damaged = journal.was_damaged.then_some(JournalEntry::Damaged);
            fx.rewrite(logs.chain(damaged).map(Into::into).collect());
            journal.page_cache.clear();
            journal.length = 0;
        }
        journal.page_cache.drain(..).for_each(|entry| fx.append(entry.into()));
        if must_sync {
            (journal.is_syncing, journal.unsynced_records) = (true, 0);
            fx.send_synced(fx.me(), Message(Frame::Synced));
        }
    }
}
