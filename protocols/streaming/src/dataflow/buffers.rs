//! Network buffers: how many a channel has at each end, and which of them are in use.
//!
//! Each end of an edge has a pool with two buffers per channel and some floating ones (Flink 2.3,
//! `NettyShuffleUtils` and `InputGateSpecUtils`). Between tasks of one worker, the consumer reads the
//! producer's buffers directly, so only the producer's pool holds records.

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

/// The buffers of one channel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Capacity {
    /// Records per buffer.
    pub(super) records: usize,
    /// The most buffers at the sender. It is backpressured once it has begun the last one.
    pub(super) sender: usize,
    /// Buffers at the receiver, which are its credits. Zero on a local channel.
    pub(super) receiver: usize,
}

/// The sender's pool for the channels to one operator.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Pool {
    pub(super) channels: usize,
    pub(super) size: usize,
}

/// Sizes the pools and channels of a task's outputs.
pub(super) fn plan(id: usize, of: &Deployment, fx: &Fx<'_>) -> (Vec<Pool>, Vec<Capacity>) {
    let (config, graph) = (fx.config(), fx.config().graph(of.savepoints));
    let groups = Groups::of(graph, Options::of(fx));
    let (records, credits) = (config.full(), usize::try_from(config.room()).unwrap_or(usize::MAX));
    let exclusive = credits.min(EXCLUSIVE_BUFFERS);
    let (floating, senders) = (credits - exclusive, graph.step(id).parallelism);
    let mut hosted = SortedMap::<NodeId, usize>::new();
    for worker in &of.workers[id - graph.tasks[id].part..][..senders] {
        *hosted.entry(*worker).or_default() += 1;
    }
    let capacity = |channel: Channel| {
        let sender = credits.max(2);
        let Some(to) = channel.to.filter(|_| !config.has_batches()) else {
            let sender = if config.has_batches() { sender } else { 2 };
            return Capacity { records, sender, receiver: credits };
        };
        let (step, worker) = (graph.step(to), of.workers[to]);
        if groups.is_chained(graph.tasks[to].operator) {
            // Flink has no buffer in a chain. One batch of work is the least that the model can hold.
            let batch = config.buffer_timeout.0.checked_div(step.cost.0).unwrap_or(u64::MAX);
            let records = usize::try_from(batch).unwrap_or(records).clamp(1, records);
            return Capacity { records, sender: 2, receiver: 0 };
        }
        let remote = match step.is_one_to_one(senders) {
            true => 1,
            false => senders - hosted.get(&worker).unwrap_or(&0),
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

/// The network buffers that a channel's consumer has not finished. Messages are numbered, and
/// those that wait for credit together share a buffer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Usage {
    pub(super) capacity: Capacity,
    /// For each buffer, the number after its last message.
    ends: VecDeque<u64>,
    /// The last buffer's first message and its record count, while it can take more messages.
    tail: Option<(u64, usize)>,
}

impl Usage {
    pub(super) fn new(capacity: Capacity) -> Usage {
        Usage { capacity, ..Usage::default() }
    }

    /// The records that fit into the last buffer, if it is open. `unsent` is the next message to send.
    pub(super) fn space(&self, unsent: u64) -> Option<usize> {
        let (first, records) = self.tail?;
        let Capacity { records: full, receiver, .. } = self.capacity;
        // Watermarks take little space, but not none.
        let has_room = self.ends.back()? - first < 2 * full as u64;
        (has_room && (receiver == 0 || first >= unsent)).then(|| full.saturating_sub(records))
    }

    /// Adds the message `number`. A barrier ends its buffer.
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

    /// A barrier that needs no buffer has overtaken the messages from `number` on.
    pub(super) fn shift(&mut self, number: u64) {
        self.ends.iter_mut().filter(|end| **end > number).for_each(|end| *end += 1);
        self.tail = None;
    }

    /// Frees the buffers whose messages all lie before `consumed`.
    pub(super) fn free(&mut self, consumed: u64) {
        while self.ends.front().is_some_and(|end| *end <= consumed) {
            self.ends.pop_front();
        }
    }

    /// Whether the receiver has a buffer for a message.
    pub(super) fn has_credit(&self, number: u64) -> bool {
        let last = self.capacity.receiver.checked_sub(1).and_then(|last| self.ends.get(last));
        last.is_none_or(|end| number < *end)
    }

    /// The buffers that the sender holds.
    pub(super) fn held(&self) -> usize {
        self.ends.len().saturating_sub(self.capacity.receiver)
    }
}
