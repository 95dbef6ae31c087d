//! Fetches records ahead of the application, and tracks its position in each partition.

use std::collections::VecDeque;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use rehearsal_sim::time::LocalTime;

use super::Consumer;
use crate::kafka::api::{Data, Fetch, Position, Reader, Request, Response};
use crate::kafka::config::{IsolationLevel, OffsetReset};
use crate::kafka::network::Lane;
use crate::kafka::record::{Batch, Body};
use crate::kafka::{Fx, Record, Role, TopicPartition};

/// Records at consecutive offsets of one partition.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Polled {
    /// The partition.
    pub partition: TopicPartition,
    /// The offset of the first record.
    pub offset: u64,
    batch: Arc<[Record]>,
    range: Range<usize>,
}

impl Polled {
    /// The records.
    pub fn records(&self) -> &[Record] {
        &self.batch[self.range.clone()]
    }

    /// Removes and returns up to `count` records from the front.
    #[must_use]
    pub fn take(&mut self, count: usize) -> Polled {
        let count = count.min(self.range.len());
        let front = Polled { range: self.range.start..self.range.start + count, ..self.clone() };
        self.range.start += count;
        self.offset += count as u64;
        front
    }
}

impl fmt::Debug for Polled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {}..{}", self.partition, self.offset, self.offset + self.range.len() as u64)
    }
}

/// The state of an assigned partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Cursor {
    /// The next offset to fetch; `None` until it is looked up or reset.
    next: Option<u64>,
    last_epoch: Option<u64>,
    buffer: VecDeque<Polled>,
    retry_at: LocalTime,
    pub(super) needs_committed_offset: bool,
    pub(super) is_paused: bool,
    pub(super) end_offsets: Option<(u64, u64)>,
}

impl Cursor {
    pub(super) fn position(&self) -> Option<u64> {
        self.buffer.front().map(|polled| polled.offset).or(self.next)
    }

    pub(super) fn seek(&mut self, offset: Option<u64>) {
        (self.next, self.last_epoch, self.needs_committed_offset) = (offset, None, false);
        self.buffer.clear();
    }

    fn wants_fetch(&self) -> bool {
        self.buffer.is_empty()
            && !self.needs_committed_offset
            && (!self.is_paused || self.next.is_none())
    }

    fn push(&mut self, partition: TopicPartition, batch: &Batch) {
        let next = self.next.unwrap_or(0);
        if let Body::Records(records) = &batch.body {
            let offset = next.max(batch.extent.start);
            let range = (batch.extent.start..offset).count()..records.len();
            self.buffer.push_back(Polled { partition, offset, batch: records.clone(), range });
        } else {
            for (offset, record) in batch.records().filter(|(offset, _)| *offset >= next) {
                self.buffer.push_back(Polled {
                    partition,
                    offset,
                    batch: [record.clone()].into(),
                    range: 0..1,
                });
            }
        }
        (self.next, self.last_epoch) = (Some(batch.extent.end), Some(batch.extent.epoch));
    }
}

impl Consumer {
    /// Takes up to `max.poll.records`, from the partitions in the order in which their data arrived.
    pub(super) fn take_records(&mut self) -> Vec<Polled> {
        let (mut taken, mut room) = (Vec::new(), self.config.max_poll_records as usize);
        self.arrivals.retain(|partition| {
            let Some(cursor) = self.cursors.get_mut(partition) else { return false };
            while let Some(front) =
                cursor.buffer.front_mut().filter(|_| room > 0 && !cursor.is_paused)
            {
                let polled = front.take(room);
                room -= polled.range.len();
                taken.push(polled);
                if front.range.is_empty() {
                    cursor.buffer.pop_front();
                }
            }
            !cursor.buffer.is_empty()
        });
        taken
    }

    /// Keeps one fetch in flight to each leader, for the partitions whose buffers are empty.
    pub(super) fn send_fetches(&mut self, fx: &mut Fx<'_>) {
        let mut fetchable = None;
        for broker in fx.all(Role::Broker) {
            if self.network.load(broker) > 0 {
                continue;
            }
            let mut positions = Vec::new();
            let fetchable = fetchable.get_or_insert_with(|| {
                let wanted = self.cursors.iter().filter(|(_, cursor)| cursor.wants_fetch());
                Vec::from_iter(wanted.map(|(id, cursor)| (self.discovery.leader(*id), *id, cursor)))
            });
            for &(leader, partition, cursor) in &*fetchable {
                if leader == Some(broker) && self.network.alarm.is_due(cursor.retry_at, fx) {
                    let leader_epoch = self.discovery.metadata.partitions[&partition].leader_epoch;
                    positions.push(Position {
                        partition,
                        leader_epoch,
                        offset: cursor.next,
                        last_epoch: cursor.last_epoch,
                    });
                }
            }
            if !positions.is_empty() && self.network.is_ready(broker, fx) {
                let request = Request::Fetch(Fetch {
                    reader: Reader::Consumer(self.config.isolation_level),
                    max_wait: self.config.fetch_max_wait_ms.span(),
                    min_bytes: self.config.fetch_min_bytes,
                    max_bytes: self.config.max_partition_fetch_bytes,
                    reset_to: match self.config.auto_offset_reset {
                        OffsetReset::ByDuration(age) => {
                            Some(LocalTime(fx.wall().0.saturating_sub(age.0)))
                        }
                        _ => None,
                    },
                    positions,
                });
                self.network.send(
                    broker,
                    Lane::Data,
                    request,
                    self.config.request_timeout_ms.span(),
                    fx,
                );
            }
        }
    }

    pub(super) fn on_fetched(&mut self, fetch: &Fetch, response: &Response, fx: &mut Fx<'_>) {
        for (index, &Position { partition, offset, .. }) in fetch.positions.iter().enumerate() {
            let cursor = self.cursors.get_mut(&partition);
            let Some(cursor) = cursor.filter(|c| c.next == offset && !c.needs_committed_offset)
            else {
                continue;
            };
            let Some(fetched) = response.fetched(index) else {
                cursor.retry_at = fx.now() + self.discovery.backoff;
                self.discovery.expire();
                continue;
            };
            cursor.end_offsets = Some((fetched.high_watermark, fetched.last_stable));
            match &fetched.data {
                Data::Batches(batches) => {
                    for batch in batches {
                        cursor.push(partition, batch);
                    }
                    self.arrivals.push(partition);
                }
                // An unclean election removed records that this consumer had read (KIP-320).
                Data::Diverging { end, .. } => cursor.seek(offset.min(Some(*end))),
                Data::OutOfRange => {
                    match (self.config.auto_offset_reset, self.config.isolation_level) {
                        (OffsetReset::Earliest, _) => cursor.seek(Some(fetched.log_start)),
                        (OffsetReset::Latest, IsolationLevel::ReadCommitted) => {
                            cursor.seek(Some(fetched.last_stable.max(fetched.log_start)));
                        }
                        (OffsetReset::Latest, _) => cursor.seek(Some(fetched.high_watermark)),
                        (OffsetReset::ByDuration(_), _) => {
                            cursor.seek(fetched.reset_offset);
                            // If no record is recent enough, the Java client repeats the lookup
                            // after a request timeout.
                            if fetched.reset_offset.is_none() {
                                cursor.retry_at = fx.now() + self.config.request_timeout_ms.span();
                            }
                        }
                        (OffsetReset::None, _) => {
                            return fx.exit("no valid offset, and auto.offset.reset is none");
                        }
                    }
                }
            }
        }
    }
}
