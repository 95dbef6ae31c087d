//! Retention and compaction. Both work on batches below the last stable offset.

use std::collections::VecDeque;
use std::sync::Arc;

use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::time::LocalTime;

use super::Broker;
use super::log::{Change, Log};
use crate::kafka::config::{CleanupPolicy, Policy};
use crate::kafka::event::{Observed, observe};
use crate::kafka::limits::Limit;
use crate::kafka::record::{BATCH_HEADER, Body};
use crate::kafka::{Fx, TopicPartition};

impl Broker {
    /// Deletes expired batches on leaders. Followers adopt the leader's start offset.
    pub(super) fn enforce_retention(&mut self, fx: &mut Fx<'_>) {
        for replica in self.replicas.values_mut().filter(|replica| replica.leader.is_some()) {
            let (log, now) = (&replica.log, fx.wall());
            let [start, in_kafka] = [log.last_stable(), log.high_watermark]
                .map(|limit| retained_from(log, &replica.policy, limit, now));
            Limit::RetentionBehindTransaction.record_if(start < in_kafka, fx);
            if start > replica.log.start {
                self.journal.write(replica.id, &mut replica.log, Change::DeleteBefore(start));
                observe(Observed::Expired { partition: replica.id, before: start }, fx);
            }
        }
    }

    pub(super) fn compact(&mut self, fx: &mut Fx<'_>) {
        let retention = fx.config().broker.log_cleaner_delete_retention_ms.span();
        let horizon = LocalTime(fx.wall().0.saturating_sub(retention.0));
        for replica in self.replicas.values_mut().filter(|replica| replica.is_compacted()) {
            let removed = compact(&mut replica.log, horizon);
            if !removed.is_empty() {
                observe(Observed::Compacted(removed), fx);
            }
        }
    }
}

/// The new start offset. The last batch stays, like Kafka's active segment.
fn retained_from(log: &Log, policy: &Policy, limit: u64, now: LocalTime) -> u64 {
    let (mut start, mut bytes) = (log.start, log.bytes);
    for batch in log.read(0, limit.min(log.end().saturating_sub(1))) {
        bytes -= batch.bytes;
        let is_expired = policy.retention.is_some_and(|age| now.since(batch.appended) > age)
            || policy.retention_bytes.is_some_and(|limit| bytes >= limit);
        if policy.cleanup == CleanupPolicy::Compact || !is_expired {
            break;
        }
        start = batch.extent.end;
    }
    start
}

/// Keeps the latest record of each key, and returns the IDs of the removed records. A marker goes
/// once it is older than `horizon` and its transaction has no records left.
fn compact(log: &mut Log, horizon: LocalTime) -> Vec<u64> {
    let stable = log.last_stable();
    let mut seen: SortedSet<(u64, Option<TopicPartition>)> = SortedSet::new();
    let (mut kept, mut removed) = (VecDeque::new(), Vec::new());
    for (index, batch) in log.batches.iter().enumerate().rev() {
        if batch.extent.end > stable {
            kept.push_front(batch.clone());
            continue;
        }
        let is_aborted = log.producers.is_aborted(batch);
        let mut is_latest = |key, partition| !is_aborted && seen.insert((key, partition));
        let mut cleaned = (**batch).clone();
        let is_live = match &batch.body {
            Body::Records(_) | Body::Compacted(_) => {
                let mut records: Vec<_> = batch.records().map(|(at, r)| (at, r.clone())).collect();
                records.reverse();
                let old =
                    records.extract_if(.., |(_, r)| r.key.is_some_and(|key| !is_latest(key, None)));
                removed.extend(old.map(|(_, record)| record.id));
                records.reverse();
                records.shrink_to_fit();
                let record_size = (batch.bytes - BATCH_HEADER) / batch.count().max(1);
                cleaned.bytes = BATCH_HEADER + record_size * records.len() as u64;
                cleaned.body = Body::Compacted(records);
                cleaned.count() > 0
            }
            Body::Offsets(group, offsets) => {
                offsets.keys().filter(|id| is_latest(*group, Some(**id))).count() > 0
            }
            Body::Group(id, _) | Body::Transaction(id, _) => is_latest(*id, None),
            Body::Marker { .. } => batch.appended >= horizon || log.producers.ends_records(batch),
        };
        // Divergence detection needs the first and last batch of each leader epoch.
        let is_boundary = [index.wrapping_sub(1), index + 1].into_iter().any(|neighbour| {
            log.batches.get(neighbour).is_none_or(|other| other.extent.epoch != batch.extent.epoch)
        });
        if is_live || is_boundary || batch.extent.end == stable || log.producers.remembers(batch) {
            kept.push_front(if cleaned.count() == batch.count() {
                batch.clone()
            } else {
                Arc::new(cleaned)
            });
        }
    }
    log.batches = kept;
    log.reindex();
    removed
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kafka::Record;
    use crate::kafka::record::{Batch, Extent};

    #[test]
    fn compaction_keeps_offsets_and_the_latest_committed_record_of_each_key() {
        let mut log = Log::default();
        for keys in [[1, 2, 1], [3, 2, 3], [1, 1, 1]] {
            let records = keys.map(|key| Record::new(Some(key), 0));
            let extent = Extent { start: log.end(), end: log.end() + 3, epoch: 0 };
            log.apply(&Change::Append(Arc::new(Batch {
                extent,
                ..Batch::new(Body::Records(records.into()))
            })));
        }
        log.high_watermark = 6;
        assert_eq!(compact(&mut log, LocalTime(0)).len(), 3);
        let offsets: Vec<_> =
            log.read(0, 9).flat_map(|batch| batch.records()).map(|(at, _)| at).collect();
        assert_eq!(offsets, [2, 4, 5, 6, 7, 8]);
    }
}
