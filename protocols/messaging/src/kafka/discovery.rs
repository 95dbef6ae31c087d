//! A client's metadata cache, from which it finds leaders and coordinators.

use std::sync::Arc;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use super::api::{Request, Response};
use super::config::Millis;
use super::metadata::Metadata;
use super::network::{Lane, MIN_WAIT, Network};
use super::{Fx, Role, TopicId, TopicPartition};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Discovery {
    pub(super) metadata: Arc<Metadata>,
    pub(super) backoff: Span,
    max_age: Span,
    timeout: Span,
    is_stale: bool,
    refreshed: Option<LocalTime>,
    /// The broker whose request failed most recently.
    suspect: Option<NodeId>,
}

impl Discovery {
    pub(super) fn new(backoff: Millis, max_age: Millis, timeout: Millis) -> Discovery {
        let backoff = backoff.span().max(MIN_WAIT);
        Discovery {
            metadata: Arc::default(),
            backoff,
            max_age: max_age.span().max(backoff),
            timeout: timeout.span(),
            is_stale: true,
            refreshed: None,
            suspect: None,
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
        self.leader(self.metadata.coordinating(topic, id))
    }

    /// Schedules a refresh because a partition has no known leader.
    pub(super) fn expire(&mut self) {
        self.is_stale = true;
    }

    /// Schedules a refresh because a request to `broker` failed.
    pub(super) fn invalidate(&mut self, broker: NodeId) {
        (self.is_stale, self.suspect) = (true, Some(broker));
    }

    /// Asks a random broker when a refresh is due, and avoids the suspect if there is a choice.
    pub(super) fn refresh(&mut self, network: &mut Network, fx: &mut Fx<'_>) {
        let wait = if self.is_stale { self.backoff } else { self.max_age };
        if network.is_idle(Lane::Metadata)
            && self.refreshed.is_none_or(|at| network.alarm.is_due(at + wait, fx))
        {
            let others: Vec<_> =
                fx.all(Role::Broker).filter(|b| Some(*b) != self.suspect).collect();
            let broker = choose(&others, fx).unwrap_or(NodeId(0));
            network.send(broker, Lane::Metadata, Request::Metadata, self.timeout, fx);
        }
    }

    pub(super) fn on_response(&mut self, from: NodeId, response: &Response, fx: &Fx<'_>) {
        self.refreshed = Some(fx.now());
        match response {
            Response::Cluster(metadata) if metadata.version >= self.metadata.version => {
                (self.metadata, self.is_stale) = (metadata.clone(), false);
            }
            _ => self.invalidate(from),
        }
    }
}

/// Picks a random item.
pub(super) fn choose<T: Copy>(items: &[T], fx: &mut Fx<'_>) -> Option<T> {
    items.get(usize::try_from(fx.pick(items.len().max(1) as u64)).ok()?).copied()
}
