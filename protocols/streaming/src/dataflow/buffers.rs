//! Sizes the network buffer pools of a task, and tracks how many buffers each channel uses.
//!
//! Each end of an edge has a pool with two exclusive buffers per channel and some shared, floating
//! ones (Flink 2.3, `NettyShuffleUtils` and `InputGateSpecUtils`). Between tasks on one worker, the
//! consumer reads the producer's buffers directly, so only the producer's pool holds records.

use std::collections::VecDeque;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;

use super::Fx;
use super::graph::Channel;
use super::message::Deployment;
use super::options::Options;
use super::record::{Buffer, Mark};
use super::slots::Groups;

const EXCLUSIVE_BUFFERS: usize = 2;

/// The size and number of the network buffers available to one channel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Capacity {
    /// The number of records that fit in one buffer.
    pub(super) records: usize,
    /// The maximum number of buffers at the sender. The sender is backpressured once it starts
    /// filling the last one.
    pub(super) sender: usize,
    /// The number of buffers at the receiver, each of which is one credit. It is zero if both tasks
    /// run on the same worker.
    pub(super) receiver: usize,
}

/// The sender's buffer pool, shared by its channels to one downstream operator.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Pool {
    pub(super) channels: usize,
    pub(super) size: usize,
}

/// Sizes the pools and channels of a task's outputs.
pub(super) fn plan(id: usize, deployment: &Deployment, fx: &Fx<'_>) -> (Vec<Pool>, Vec<Capacity>) {
    let (config, graph) = (fx.config(), fx.config().graph(deployment.savepoints));
    let groups = Groups::of(graph, Options::of(fx));
    let (records, credits) = (
        config.records_per_buffer(),
        usize::try_from(config.channel_capacity()).unwrap_or(usize::MAX),
    );
    let exclusive = credits.min(EXCLUSIVE_BUFFERS);
    let (floating, senders) = (credits - exclusive, graph.vertex_of(id).parallelism);
    let mut hosted = SortedMap::<NodeId, usize>::new();
    for worker in &deployment.workers[id - graph.tasks[id].part..][..senders] {
        *hosted.entry(*worker).or_default() += 1;
    }
    let capacity = |channel: Channel| {
        let sender = credits.max(2);
        let Some(to) = channel.to.filter(|_| !config.has_batches()) else {
            let sender = if config.has_batches() { sender } else { 2 };
            return Capacity { records, sender, receiver: credits };
        };
        let (vertex, worker) = (graph.vertex_of(to), deployment.workers[to]);
        if groups.is_chained(graph.tasks[to].operator) {
            // Flink has no buffer between chained operators, but this model needs one. Limit it to
            // the records that the consumer can process in one buffer timeout.
            let batch = config.buffer_timeout.0.checked_div(vertex.cost.0).unwrap_or(u64::MAX);
            let records = usize::try_from(batch).unwrap_or(records).clamp(1, records);
            return Capacity { records, sender: 2, receiver: 0 };
        }
        let remote = if vertex.is_one_to_one(senders) {
            1
        } else {
            senders - hosted.get(&worker).unwrap_or(&0)
        };
        let receiver = if worker == fx.me() { 0 } else { exclusive + floating / remote };
        Capacity { records, sender, receiver }
    };
    let outputs = &graph.tasks[id].outputs;
    let pool = |channels: usize| Pool {
        channels,
        size: (channels * exclusive).saturating_add(floating).max(channels + 1),
    };
    let channels = outputs.iter().flat_map(|output| &output.channels);
    (
        outputs.iter().map(|output| pool(output.channels.len())).collect(),
        channels.map(|channel| capacity(graph.channels[*channel])).collect(),
    )
}

/// Tracks a channel's network buffers until the consumer has processed them.
///
/// The simulation sends each flush or watermark as a separate message. Consecutive messages that
/// wait for credit together count as one network buffer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Usage {
    pub(super) capacity: Capacity,
    /// One entry per network buffer in use, oldest first. A buffer holds a range of consecutively
    /// numbered messages, and the entry is that range's exclusive end.
    ends: VecDeque<u64>,
    /// The sequence number of the first message in the newest buffer, and that buffer's record
    /// count. It is `None` if a barrier has closed the buffer.
    tail: Option<(u64, usize)>,
}

impl Usage {
    pub(super) fn new(capacity: Capacity) -> Usage {
        Usage { capacity, ..Usage::default() }
    }

    /// Returns how many more records fit in the last buffer, or `None` if it is closed. `unsent` is
    /// the sequence number of the next message to send.
    pub(super) fn space(&self, unsent: u64) -> Option<usize> {
        let (first, records) = self.tail?;
        let Capacity { records: full, receiver, .. } = self.capacity;
        // Limit the number of messages too, so that watermarks alone eventually fill a buffer.
        let has_room = self.ends.back()? - first < 2 * full as u64;
        (has_room && (receiver == 0 || first >= unsent)).then(|| full.saturating_sub(records))
    }

    /// Accounts for a new message, in the last buffer if it fits. A barrier closes its buffer.
    pub(super) fn add(&mut self, number: u64, message: &Buffer, unsent: u64) {
        let records = message.records.len();
        let fits = self.space(unsent).is_some_and(|space| records <= space);
        let (first, before) = self.tail.filter(|_| fits).unwrap_or((number, 0));
        if fits {
            self.ends.pop_back();
        }
        self.ends.push_back(number + 1);
        let is_barrier = matches!(message.mark, Some(Mark::Barrier(_)));
        self.tail = (!is_barrier).then_some((first, before + records));
    }

    /// Renumbers the messages from `number` on, because an unaligned barrier was inserted ahead of
    /// them. The barrier itself uses no buffer.
    pub(super) fn shift(&mut self, number: u64) {
        self.ends.iter_mut().filter(|end| **end > number).for_each(|end| *end += 1);
        self.tail = None;
    }

    /// Frees the buffers whose messages all have sequence numbers below `consumed`.
    pub(super) fn free(&mut self, consumed: u64) {
        while self.ends.front().is_some_and(|end| *end <= consumed) {
            self.ends.pop_front();
        }
    }

    /// Whether the receiver has a free buffer for the message with this sequence number.
    pub(super) fn has_credit(&self, number: u64) -> bool {
        let last = self.capacity.receiver.checked_sub(1).and_then(|last| self.ends.get(last));
        last.is_none_or(|end| number < *end)
    }

    /// Returns the number of buffers in use at the sender.
    pub(super) fn held(&self) -> usize {
        self.ends.len().saturating_sub(self.capacity.receiver)
    }
}
