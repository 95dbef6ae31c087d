//! The consumer client.

#![allow(
    unpredictable_function_pointer_comparisons,
    reason = "a consumer's assignor never changes"
)]

mod assignor;
mod fetcher;
mod membership;
mod shutdown;

use std::collections::VecDeque;

pub use assignor::{Assignor, Subscription};
pub use fetcher::Polled;
pub use membership::GroupMember;

use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::LocalTime;

use super::api::Request;
use super::config::ConsumerConfig;
use super::discovery::Discovery;
use super::network::Network;
use super::partition_map::sorted;
use super::{ClientInput, Fx, Offsets, TopicPartition};

/// Reads the partitions that a group or the application assigns to it.
///
/// Pass every [`ClientInput`] of the node to [`Consumer::step`]. While the application is idle, call
/// [`Consumer::poll`] after every step, and drain [`Consumer::next_event`] before using its records.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Consumer {
    config: ConsumerConfig,
    network: Network,
    discovery: Discovery,
    group: membership::Membership,
    /// The deadline of a graceful close that has begun.
    closing: Option<LocalTime>,
    assignor: Option<Assignor>,
    user_data: Vec<u64>,
    cursors: SortedMap<TopicPartition, fetcher::Cursor>,
    /// The partitions with buffered records, oldest first.
    arrivals: Vec<TopicPartition>,
    events: VecDeque<ConsumerEvent>,
}

/// An event that the consumer reports to the application.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ConsumerEvent {
    /// A rebalance ended and added these partitions.
    Assigned(Vec<TopicPartition>),
    /// These partitions go back to the group. Their offsets can be committed until the next poll.
    Revoked(Vec<TopicPartition>),
    /// The consumer was removed from the group, and these partitions may have new owners.
    Lost(Vec<TopicPartition>),
    /// These offsets are committed.
    Committed(Offsets),
    /// An offset commit failed, because the consumer was not a member of the group's current
    /// generation or a rebalance was in progress.
    CommitFailed,
}

impl Consumer {
    /// Starts a consumer. `client` must differ from that of every other client of this process.
    pub fn new(client: u32, config: ConsumerConfig, fx: &mut Fx<'_>) -> Self {
        let mut consumer = Consumer {
            network: Network::new(client, config.connections()),
            discovery: Discovery::new(config.connections()),
            config,
            group: Default::default(),
            closing: None,
            assignor: None,
            user_data: Vec::new(),
            cursors: SortedMap::new(),
            arrivals: Vec::new(),
            events: VecDeque::new(),
        };
        consumer.run(fx);
        consumer
    }

    /// Overrides the configured assignor. Later rebalances use the cooperative protocol.
    pub fn set_assignor(&mut self, assignor: Assignor) {
        self.assignor = Some(assignor);
    }

    /// Sets [`Subscription::user_data`] for later rebalances.
    pub fn set_user_data(&mut self, data: Vec<u64>) {
        self.user_data = data;
    }

    /// Replaces the assignment, without a group. Partitions that stay keep their positions.
    pub fn assign(&mut self, partitions: &[TopicPartition], fx: &mut Fx<'_>) {
        let kept = sorted(partitions);
        self.cursors.retain(|partition, _| kept.binary_search(partition).is_ok());
        for partition in partitions {
            _ = self.cursors.entry(*partition).or_default();
        }
        self.run(fx);
    }

    /// Sets the position of an assigned partition.
    pub fn seek(&mut self, partition: TopicPartition, offset: u64, fx: &mut Fx<'_>) {
        self.cursors.entry(partition).and_modify(|cursor| cursor.seek(Some(offset)));
        self.run(fx);
    }

    /// Pauses or resumes an assigned partition.
    pub fn set_paused(&mut self, partition: TopicPartition, is_paused: bool) {
        self.cursors.entry(partition).and_modify(|cursor| cursor.is_paused = is_paused);
    }

    /// Returns buffered records without blocking, and advances rebalances, commits and fetches.
    pub fn poll(&mut self, fx: &mut Fx<'_>) -> Vec<Polled> {
        self.poll_group(fx);
        let records = self.take_records();
        self.send_fetches(fx);
        self.run(fx);
        records
    }

    /// The offset of the next record that a poll can return.
    pub fn position(&self, partition: TopicPartition) -> Option<u64> {
        self.cursors.get(&partition)?.position()
    }

    /// All known positions.
    pub fn positions(&self) -> Offsets {
        self.cursors.iter().filter_map(|(id, cursor)| Some((*id, cursor.position()?))).collect()
    }

    /// The high watermark and the last stable offset, as of the last fetch.
    pub fn end_offsets(&self, partition: TopicPartition) -> Option<(u64, u64)> {
        self.cursors.get(&partition)?.end_offsets
    }

    /// Removes and returns the oldest pending event.
    pub fn next_event(&mut self) -> Option<ConsumerEvent> {
        self.events.pop_front()
    }

    /// Leaves the group without committing. Drop the consumer afterwards.
    pub fn close(&mut self, fx: &mut Fx<'_>) {
        self.leave(fx);
        self.network.close(fx);
    }

    /// Handles an input if it concerns this client.
    pub fn step(&mut self, input: &ClientInput, fx: &mut Fx<'_>) {
        let Some(completed) = self.network.receive(input, fx) else { return };
        for (call, response) in completed {
            match &*call.request {
                Request::Metadata => self.discovery.on_response(&response, fx),
                Request::Fetch(fetch) => self.on_fetched(fetch, &response, fx),
                _ => self.on_coordinator_response(&call, &response, fx),
            }
        }
        self.run(fx);
    }

    fn run(&mut self, fx: &mut Fx<'_>) {
        self.continue_close(fx);
        self.contact_coordinator(fx);
        self.discovery.refresh(&mut self.network, fx);
    }
}
