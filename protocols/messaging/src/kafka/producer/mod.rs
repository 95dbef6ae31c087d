//! The producer client.

mod accumulator;
mod partitioner;
mod sender;
mod transaction;

use std::collections::VecDeque;
use std::sync::Arc;

use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::LocalTime;

use super::api::Request;
use super::config::{Acks, ProducerConfig};
use super::discovery::Discovery;
use super::limits::Limit;
use super::network::Network;
use super::partition_map::{ByLeader, PartitionMap};
use super::{ClientInput, Fx, ProducerId, Record, TopicId, TopicPartition};
pub(super) use partitioner::Route;
use transaction::Transaction;

/// Batches records and sends them to partition leaders.
///
/// Pass every [`ClientInput`] of the node to [`Producer::step`], and drain [`Producer::next_event`]
/// after every call. A transaction begins with its first record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Producer {
    config: ProducerConfig,
    network: Network,
    discovery: Discovery,
    id: Option<ProducerId>,
    transaction: Option<Transaction>,
    /// Records that wait for the first metadata.
    unrouted: Vec<(TopicId, Option<u16>, Record)>,
    sticky: SortedMap<TopicId, partitioner::Sticky>,
    partitions: PartitionMap<accumulator::Accumulator>,
    /// The partitions that have batches, by their leader in the current metadata.
    queued: ByLeader,
    /// No batch was created before this time.
    oldest: LocalTime,
    /// The number of records that are neither acknowledged nor failed.
    buffered: u64,
    events: VecDeque<ProducerEvent>,
    is_closed: bool,
}

/// A result for the application.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ProducerEvent {
    /// The producer is initialized, and has fenced earlier users of its transactional ID.
    Ready,
    /// A batch was acknowledged.
    Acked {
        /// Its partition.
        partition: TopicPartition,
        /// The first record's offset, unless `acks = 0`.
        offset: Option<u64>,
        /// Its records.
        records: Arc<[Record]>,
    },
    /// The producer gave up on a batch, which may nevertheless be in the log.
    Failed {
        /// Its partition.
        partition: TopicPartition,
        /// Its records.
        records: Arc<[Record]>,
    },
    /// The transaction committed.
    Committed,
    /// The transaction aborted, on request or because one of its writes failed.
    Aborted,
    /// Another producer took over, or the transaction timed out. This producer is closed.
    Fenced,
}

impl Producer {
    /// Starts a producer. `client` must differ from that of every other client of this process.
    pub fn new(
        client: u32,
        mut config: ProducerConfig,
        transactional_id: Option<u64>,
        fx: &mut Fx<'_>,
    ) -> Self {
        if transactional_id.is_some() {
            (config.acks, config.enable_idempotence) = (Acks::All, Some(true));
        }
        let picks_id = config.is_idempotent() && transactional_id.is_none();
        let mut producer = Producer {
            network: Network::new(client),
            discovery: Discovery::new(
                config.retry_backoff_ms,
                config.metadata_max_age_ms,
                config.request_timeout_ms,
            ),
            config,
            id: picks_id.then(|| ProducerId { id: fx.pick(u64::MAX), epoch: 0 }),
            transaction: transactional_id.map(Transaction::new),
            unrouted: Vec::new(),
            sticky: SortedMap::new(),
            partitions: PartitionMap::default(),
            queued: ByLeader::default(),
            oldest: fx.now(),
            buffered: 0,
            events: transactional_id
                .is_none()
                .then_some(ProducerEvent::Ready)
                .into_iter()
                .collect(),
            is_closed: false,
        };
        producer.run(fx);
        producer
    }

    /// Takes over another process's flushed, non-empty transaction in order to commit it.
    pub fn resume(
        client: u32,
        config: ProducerConfig,
        transactional_id: u64,
        id: ProducerId,
        fx: &mut Fx<'_>,
    ) -> Self {
        let mut producer = Producer::new(client, config, Some(transactional_id), fx);
        producer.id = Some(id);
        producer.current().is_started = true;
        producer
    }

    /// Sends a record, or returns `false` if `buffer.memory` is full.
    pub fn send(
        &mut self,
        topic: TopicId,
        partition: Option<u16>,
        record: Record,
        fx: &mut Fx<'_>,
    ) -> bool {
        self.send_all(topic, partition, [record].into_iter(), fx)
    }

    /// Sends all of the records, or none if they do not fit into `buffer.memory`.
    pub fn send_all(
        &mut self,
        topic: TopicId,
        partition: Option<u16>,
        records: impl ExactSizeIterator<Item = Record>,
        fx: &mut Fx<'_>,
    ) -> bool {
        let buffered = self.buffered + records.len() as u64;
        let is_full = buffered * fx.config().record_size > self.config.buffer_memory;
        Limit::FullBuffer.record_if(is_full, fx);
        Limit::RecordSize.record_if(fx.config().has_oversized_records(), fx);
        if is_full {
            return false;
        }
        self.buffered = buffered;
        self.route(topic, partition, records, fx);
        self.run(fx);
        true
    }

    fn route(
        &mut self,
        topic: TopicId,
        partition: Option<u16>,
        records: impl IntoIterator<Item = Record>,
        fx: &mut Fx<'_>,
    ) {
        let (metadata, config) = (&self.discovery.metadata, &self.config);
        let count = metadata.partition_count(topic);
        if count == 0 {
            return self
                .unrouted
                .extend(records.into_iter().map(|record| (topic, partition, record)));
        }
        for record in records {
            let number = match (partition, record.key) {
                (Some(number), _) => number,
                (_, Some(key)) if !config.partitioner_ignore_keys => {
                    config.partitioner.partition(key, count)
                }
                _ => self.sticky.entry(topic).or_default().next(topic, metadata, config, fx),
            };
            let id = TopicPartition::new(topic, number);
            let queue = self.partitions.get_or_insert_with(id, Default::default);
            if queue.oldest().is_none() {
                self.queued.insert(metadata.leader(id), id);
            }
            queue.push(record, config, fx);
        }
    }

    /// Ends the linger of all batches.
    pub fn flush(&mut self, fx: &mut Fx<'_>) {
        for id in self.queued.iter() {
            if let Some(queue) = self.partitions.get_mut(&id).filter(|q| !q.open.is_empty()) {
                queue.seal();
            }
        }
        self.run(fx);
    }

    /// Whether every record is acknowledged or has failed.
    pub fn is_flushed(&self) -> bool {
        self.buffered == 0
    }

    /// The number of records that are neither acknowledged nor failed.
    pub fn buffered(&self) -> u64 {
        self.buffered
    }

    /// The producer's ID and epoch, if it is idempotent and initialized.
    pub fn producer_id(&self) -> Option<ProducerId> {
        self.id
    }

    /// Returns the oldest unread result.
    pub fn next_event(&mut self) -> Option<ProducerEvent> {
        self.events.pop_front()
    }

    /// Stops at once. An open transaction stays open.
    pub fn close(&mut self, fx: &mut Fx<'_>) {
        self.is_closed = true;
        self.network.close(fx);
    }

    /// Handles an input if it concerns this client.
    pub fn step(&mut self, input: &ClientInput, fx: &mut Fx<'_>) {
        let Some(completed) = self.network.receive(input, fx) else { return };
        if let Some(broker) =
            input.disconnected().filter(|peer| fx.role_of(*peer) == super::Role::Broker)
        {
            self.discovery.invalidate(broker);
        }
        for (call, response) in completed {
            match &*call.request {
                Request::Metadata => {
                    self.discovery.on_response(call.to, &response, fx);
                    for id in std::mem::take(&mut self.queued).iter() {
                        self.queued.insert(self.discovery.metadata.leader(id), id);
                    }
                    for (topic, partition, record) in std::mem::take(&mut self.unrouted) {
                        self.route(topic, partition, [record], fx);
                    }
                }
                Request::Produce { batches, .. } => self.on_produced(&call, batches, &response, fx),
                _ => self.on_coordinator_response(&call, &response, fx),
            }
        }
        self.run(fx);
    }

    fn run(&mut self, fx: &mut Fx<'_>) {
        if !self.is_closed {
            self.expire_batches(fx);
            self.advance_transaction(fx);
            self.send_batches(fx);
            self.discovery.refresh(&mut self.network, fx);
        }
    }
}
