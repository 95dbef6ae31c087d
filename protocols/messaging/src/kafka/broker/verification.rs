//! Transaction verification (KIP-890, part 1).
//!
//! A write that arrives after its transaction's marker would open a transaction that no coordinator
//! knows, and block the last stable offset. A leader therefore asks the coordinator first.

use std::sync::Arc;

use super::Broker;
use crate::kafka::api::{Error, Request, Response};
use crate::kafka::network::{Header, Lane};
use crate::kafka::record::{OFFSETS, TRANSACTIONS};
use crate::kafka::{Fx, ProducerId, TopicPartition};

/// A write that waits for the coordinator's response to `query`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Verification {
    query: Header,
    header: Header,
    request: Arc<Request>,
    producer: ProducerId,
    /// Each partition's latest marker. Another marker in the meantime voids the verification.
    markers: Vec<(TopicPartition, Option<u64>)>,
}

impl Broker {
    /// Takes over a request that would open a transaction, and returns whether it did.
    pub(super) fn start_verification(
        &mut self,
        header: Header,
        request: &Arc<Request>,
        fx: &mut Fx<'_>,
    ) -> bool {
        let config = &fx.config().broker;
        let (id, producer, partitions): (_, _, Vec<_>) = match &**request {
            Request::Produce { transactional_id: Some(id), batches, .. } => {
                let producer = batches[0].1.producer.expect("transactions are idempotent");
                (*id, producer, batches.iter().map(|(partition, _)| *partition).collect())
            }
            Request::TxnOffsetCommit { id, producer, member, .. } => {
                (*id, *producer, vec![self.metadata.coordinating(OFFSETS, member.group)])
            }
            _ => return false,
        };
        let opens = |id: &TopicPartition| {
            self.led(*id).is_some_and(|replica| !replica.log.producers.is_open(producer.id))
        };
        if !config.transaction_partition_verification_enable || !partitions.iter().any(opens) {
            return false;
        }
        let Some(coordinator) = self.metadata.leader(self.metadata.coordinating(TRANSACTIONS, id))
        else {
            self.sockets.respond(header, Response::Failed(Error::NotCoordinator), fx);
            return true;
        };
        let markers = partitions.iter().map(|id| (*id, self.last_marker(*id, producer))).collect();
        let (query, timeout) = (
            Request::VerifyTxn { id, producer, partitions },
            config.replica_socket_timeout_ms.span(),
        );
        let query = self.network.send(coordinator, Lane::Coordinator, query, timeout, fx);
        self.verifications.push(Verification {
            query,
            header,
            request: request.clone(),
            producer,
            markers,
        });
        true
    }

    pub(super) fn on_verified(&mut self, query: Header, response: &Response, fx: &mut Fx<'_>) {
        let Some(write) = self.verifications.extract_if(.., |write| write.query == query).next()
        else {
            return;
        };
        if let Response::Failed(_) = response {
            self.sockets.respond(write.header, response.clone(), fx);
        } else if write
            .markers
            .iter()
            .any(|(id, marker)| self.last_marker(*id, write.producer) != *marker)
        {
            self.sockets.respond(write.header, Response::Failed(Error::ConcurrentTransactions), fx);
        } else {
            self.handle(write.header, &write.request, fx);
        }
    }

    fn last_marker(&self, partition: TopicPartition, producer: ProducerId) -> Option<u64> {
        self.replicas.get(&partition)?.log.producers.last_marker(producer.id)
    }
}
