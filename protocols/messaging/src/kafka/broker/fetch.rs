//! Serves fetches as long polls. Followers read to the log end, consumers to the high watermark, and
//! `read_committed` consumers to the last stable offset.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::time::LocalTime;

use super::Broker;
use super::log::Log;
use super::replica::Replica;
use crate::kafka::api::{Data, Error, Fetch, Fetched, Position, Reader, Response};
use crate::kafka::config::IsolationLevel::ReadCommitted;
use crate::kafka::network::{Header, MIN_WAIT};
use crate::kafka::record::{Batch, Body};
use crate::kafka::{Bug, Fx, TopicPartition};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct DelayedFetch {
    header: Header,
    fetch: Fetch,
    deadline: LocalTime,
    /// Partitions without an open transaction when the fetch arrived. Only a planted bug fills this.
    assumed_stable: Vec<TopicPartition>,
}

/// Leader and follower both discard fetches from another leader epoch (KIP-320).
pub(super) fn is_same_epoch(position: &Position, replica: &Replica, fx: &Fx<'_>) -> bool {
    mutant!(fx, Bug::FetchNotFenced, position.leader_epoch == replica.state.leader_epoch, true)
}

/// Returns the offset to read from, or the response that corrects the reader's position.
fn validate(position: &Position, log: &Log) -> Result<u64, Data> {
    let offset = position.offset.filter(|offset| *offset >= log.start).ok_or(Data::OutOfRange)?;
    if let Some(last_epoch) = position.last_epoch {
        let (epoch, end) = log.end_of_epoch(last_epoch);
        if epoch < last_epoch || end < offset {
            return Err(Data::Diverging { epoch, end });
        }
    }
    if offset > log.end() { Err(Data::OutOfRange) } else { Ok(offset) }
}

impl Broker {
    pub(super) fn on_fetch(&mut self, header: Header, fetch: &Fetch, fx: &mut Fx<'_>) {
        let mut assumed_stable = Vec::new();
        for position in &fetch.positions {
            let replica = self.replicas.get_mut(&position.partition);
            let Some(replica) = replica.filter(|r| is_same_epoch(position, r, fx)) else {
                continue;
            };
            let valid = validate(position, &replica.log).ok();
            if let Reader::Follower { broker_epoch } = fetch.reader {
                if let Some(offset) = mutant!(fx, Bug::CountsDivergingFetch, valid, position.offset)
                {
                    replica.on_follower_fetch(
                        header.socket.node,
                        broker_epoch,
                        offset,
                        &self.metadata,
                        fx,
                    );
                }
            } else if replica.leader.is_some() {
                replica.consumed = valid.or(replica.consumed);
                replica.report_lag(fx);
                if mutant!(
                    fx,
                    Bug::StaleLastStableOffset,
                    false,
                    replica.log.last_stable() == replica.log.end()
                ) {
                    assumed_stable.push(replica.id);
                }
            }
        }
        let deadline = fx.now() + fetch.max_wait.max(MIN_WAIT);
        self.fetches.push(DelayedFetch { header, fetch: fetch.clone(), deadline, assumed_stable });
    }

    /// Responds to the fetches that have enough data, an error or an expired deadline.
    pub(super) fn complete_fetches(&mut self, fx: &mut Fx<'_>) {
        let mut fetches = std::mem::take(&mut self.fetches);
        fetches.retain(|delayed| {
            let (mut bytes, positions) = (0, &delayed.fetch.positions);
            let is_ready =
                positions.iter().any(|position| match self.read(delayed, position, fx) {
                    Ok(fetched @ Fetched { data: Data::Batches(_), .. }) => {
                        bytes += fetched.bytes();
                        bytes >= delayed.fetch.min_bytes.max(1)
                    }
                    _ => true,
                });
            if !is_ready && !self.network.alarm.is_due(delayed.deadline, fx) {
                return true;
            }
            let results = positions.iter().map(|at| self.read(delayed, at, fx)).collect();
            self.sockets.respond(delayed.header, Response::Fetched(results), fx);
            false
        });
        self.fetches = fetches;
    }

    fn read(
        &self,
        delayed: &DelayedFetch,
        position: &Position,
        fx: &Fx<'_>,
    ) -> Result<Fetched, Error> {
        let replica = self.led(position.partition).ok_or(Error::NotLeader)?;
        if !is_same_epoch(position, replica, fx) {
            return Err(Error::FencedLeaderEpoch);
        }
        let (log, reader) = (&replica.log, delayed.fetch.reader);
        let (high_watermark, last_stable) = (log.high_watermark, log.last_stable());
        let is_read_committed = matches!(reader, Reader::Consumer(ReadCommitted));
        let limit = match reader {
            Reader::Follower { .. } => log.end(),
            // A new leader's high watermark may be lower than one that consumers saw (KIP-207).
            _ if replica
                .leader
                .as_ref()
                .is_some_and(|leader| high_watermark < leader.epoch_start) =>
            {
                return Err(Error::OffsetNotAvailable);
            }
            _ if is_read_committed && !delayed.assumed_stable.contains(&replica.id) => last_stable,
            Reader::Consumer(_) => high_watermark,
        };
        let data = validate(position, log).map(|offset| {
            let (mut batches, mut bytes) = (Vec::new(), 0);
            for batch in log.read(offset, limit) {
                bytes += batch.bytes;
                if bytes > delayed.fetch.max_bytes && !batches.is_empty() {
                    break;
                }
                // Kafka sends aborted records too, with a list from which the consumer drops them.
                batches.push(if is_read_committed && log.producers.is_aborted(batch) {
                    Arc::new(Batch { body: Body::Compacted(Vec::new()), ..**batch })
                } else {
                    batch.clone()
                });
            }
            Data::Batches(batches)
        });
        let (Ok(data) | Err(data)) = data;
        Ok(Fetched {
            log_start: log.start,
            last_stable,
            high_watermark,
            consumed: replica.consumed,
            data,
        })
    }
}
