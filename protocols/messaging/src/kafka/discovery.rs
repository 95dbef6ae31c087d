//! A client's metadata cache, from which it finds leaders and coordinators.

use std::sync::Arc;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use super::api::{Request, Response};
use super::config::ConnectionConfig;
use super::connection::{Connection, State};
use super::metadata::Metadata;
use super::network::{Lane, Network};
use super::{Fx, Role, TopicId, TopicPartition};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Discovery {
    pub(super) metadata: Arc<Metadata>,
    pub(super) backoff: Span,
    config: ConnectionConfig,
    is_stale: bool,
    /// Whether a coordinator must be looked up. A metadata request stands for FindCoordinator.
    lacks_coordinator: bool,
    /// Whether the latest metadata request was only a coordinator lookup.
    is_lookup: bool,
    refreshed: Option<LocalTime>,
    /// The number of consecutive refreshes that found no new leader.
    fruitless: u32,
    /// The backoff after the latest refresh, which grows with `fruitless`.
    pause: Span,
}

impl Discovery {
    pub(super) fn new(config: ConnectionConfig) -> Discovery {
        Discovery {
            metadata: Arc::default(),
            backoff: config.retry.initial,
            config,
            is_stale: true,
            lacks_coordinator: false,
            is_lookup: false,
            refreshed: None,
            fruitless: 0,
            pause: config.retry.initial,
        }
    }

    /// Returns a partition's leader, or schedules a refresh if none is known.
    #[inline]
    pub(super) fn leader(&mut self, partition: TopicPartition) -> Option<NodeId> {
        let leader = self.metadata.leader(partition);
        self.is_stale |= leader.is_none();
        leader
    }

    pub(super) fn coordinator(&mut self, topic: TopicId, id: u64) -> Option<NodeId> {
        let coordinator = self.metadata.leader(self.metadata.coordinating(topic, id));
        self.lacks_coordinator |= coordinator.is_none();
        coordinator
    }

    /// Schedules a lookup, because a request to a coordinator failed.
    pub(super) fn forget_coordinator(&mut self) {
        self.lacks_coordinator = true;
    }

    /// Schedules a refresh, because a request failed or a partition has no known leader.
    pub(super) fn expire(&mut self) {
        self.is_stale = true;
    }

    /// Requests the metadata if a refresh is due. Every lost connection causes one.
    pub(super) fn refresh(&mut self, network: &mut Network, fx: &mut Fx<'_>) {
        self.is_stale |= std::mem::take(&mut network.has_lost_connection);
        let max_age = self.config.metadata_max_age.max(self.backoff);
        let wait = if self.is_stale || self.lacks_coordinator { self.pause } else { max_age };
        if network.is_idle(Lane::Metadata)
            && self.refreshed.is_none_or(|at| network.alarm.is_due(at + wait, fx))
            && let Some(broker) = self.least_loaded(network, fx)
        {
            network.connection(broker).carries_data |= self.metadata.version > 0;
            if network.is_ready(broker, fx) {
                self.is_lookup = self.lacks_coordinator && !self.is_stale;
                let timeout = self.config.request_timeout;
                network.send(broker, Lane::Metadata, Request::Metadata, timeout, fx);
            }
        }
    }

    /// Like Java's `leastLoadedNode`, prefers a connected broker with few requests in flight, then
    /// one that is connecting, then the one that was tried longest ago. Fenced brokers are unknown.
    fn least_loaded(&self, network: &mut Network, fx: &mut Fx<'_>) -> Option<NodeId> {
        let known = &self.metadata.brokers;
        let is_bootstrap = known.iter().all(|broker| broker.is_fenced);
        let mut ranks = Vec::new();
        for broker in fx.all(Role::Broker).filter(|b| is_bootstrap || !known[b.index()].is_fenced) {
            let (load, connection) = (network.load(broker), network.connection(broker));
            let Connection { state, carries_data, attempted, .. } = *connection;
            let rank = match state {
                State::Ready if load >= self.config.max_in_flight => continue,
                State::Ready if carries_data => (0, load as u64),
                State::Connecting { .. } | State::Negotiating => (1, 0),
                State::Unused | State::Ready => (2, 0),
                State::Closed { until } if network.alarm.is_due(until, fx) => (3, attempted.0),
                State::Closed { .. } => continue,
            };
            ranks.push((rank, broker));
        }
        let best = ranks.iter().map(|(rank, _)| *rank).min()?;
        ranks.retain(|(rank, _)| *rank == best);
        choose(&ranks, fx).map(|(_, broker)| broker)
    }

    pub(super) fn on_response(&mut self, response: &Response, fx: &mut Fx<'_>) {
        let mut is_fruitless = self.is_stale || self.lacks_coordinator;
        match response {
            Response::Cluster(new) if new.version >= self.metadata.version => {
                let epoch = |id| self.metadata.partitions.get(&id).map(|old| old.leader_epoch);
                is_fruitless &= new.version == self.metadata.version
                    || new.partitions.iter().all(|(id, it)| epoch(id) == Some(it.leader_epoch));
                (self.metadata, self.is_stale, self.lacks_coordinator) =
                    (new.clone(), false, false);
            }
            // A failed coordinator lookup starts no retry backoff, so only the reconnect backoff
            // delays the next request.
            Response::Failed(_) if self.is_lookup => return,
            _ => self.expire(),
        }
        self.refreshed = Some(fx.now());
        (self.pause, self.fruitless) = if is_fruitless {
            (self.config.retry.after(self.fruitless, fx), self.fruitless + 1)
        } else {
            (self.backoff, 0)
        };
    }
}

/// Picks a random item.
pub(super) fn choose<T: Copy>(items: &[T], fx: &mut Fx<'_>) -> Option<T> {
    items.get(usize::try_from(fx.pick(items.len().max(1) as u64)).ok()?).copied()
}
