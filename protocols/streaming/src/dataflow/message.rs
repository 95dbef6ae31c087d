//! The messages between coordinators, workers, stores, external sinks and clients.

use std::collections::BTreeMap;
use std::sync::Arc;

use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::LocalTime;

use super::large_state::StateMessage;
use super::leader_election::RecoveryMetadata;
use super::operator::State;
use super::record::{Buffer, ChannelCounters};
use super::service::Lookup;
use crate::compat::debug_as;
use crate::windowing::EventTime;

/// Describes one attempt to run a failover region: where its tasks run, and which checkpoint they
/// restore.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Deployment {
    /// The attempt number, which increases with every deployment of any region. Its upper 32 bits
    /// are the coordinator's term.
    pub attempt: u64,
    /// The index of the failover region.
    pub region: usize,
    /// The number of completed savepoints, which selects the version of the job graph.
    pub savepoints: usize,
    /// The worker of each task, by task index. Entries for tasks of other regions are meaningless.
    pub workers: Arc<Vec<NodeId>>,
    /// The process ID that each worker had when it was chosen. A worker that has restarted since
    /// then rejects the deployment.
    pub lives: Arc<BTreeMap<NodeId, u64>>,
    /// The checkpoint to restore, and the number of savepoints that preceded it. With `None`, tasks
    /// start with empty state.
    pub restore: Option<(u64, usize)>,
    /// The seed from which the records of the source logs are generated.
    pub salt: u64,
}

/// One task's part of a checkpoint.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Snapshot {
    /// The operator state.
    pub state: State,
    /// A fingerprint of the task's live state when the snapshot was taken. Only invariants use it.
    pub pieces: u64,
    /// The operator's watermark when the snapshot was taken.
    pub watermark: EventTime,
    /// The count and digest of the records processed from each input channel.
    pub heard: Vec<ChannelCounters>,
    /// The count and digest of the records written to each output channel ahead of the barrier.
    pub fed: Vec<ChannelCounters>,
    /// For an unaligned checkpoint, the unprocessed buffers that precede the barrier on each input.
    pub waiting: Vec<Vec<Buffer>>,
    /// For an unaligned checkpoint, the unsent buffers that the barrier overtook on each output.
    pub unsent: Vec<Vec<Buffer>>,
}

impl Snapshot {
    /// Returns a snapshot of `state` for a task whose channels have not carried any records yet.
    pub(super) fn of(state: State, inputs: usize, outputs: usize) -> Snapshot {
        let (heard, fed) =
            (vec![ChannelCounters::default(); inputs], vec![ChannelCounters::default(); outputs]);
        let (waiting, unsent) = (vec![Vec::new(); inputs], vec![Vec::new(); outputs]);
        let watermark = state.watermark();
        Snapshot { pieces: state.fingerprint(), watermark, state, heard, fed, waiting, unsent }
    }

    /// Returns the number of in-flight records stored in the snapshot.
    pub(super) fn in_flight(&self) -> u64 {
        let buffers = self.waiting.iter().chain(&self.unsent).flatten();
        buffers.map(|buffer| buffer.records.len() as u64).sum()
    }

    fn size(&self) -> u32 {
        let all = (self.state.entries() as u64).saturating_mul(16) + self.in_flight() * 24 + 64;
        u32::try_from(all).unwrap_or(u32::MAX)
    }
}

/// Identifies a channel within one attempt, so that traffic from cancelled attempts can be ignored.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct ChannelId {
    /// The attempt number.
    pub attempt: u64,
    /// The number of completed savepoints, which selects the version of the job graph.
    pub savepoints: u32,
    /// The channel's index in the job graph.
    pub channel: u32,
}

debug_as!("Way" for ChannelId { attempt, savepoints, channel });

impl ChannelId {
    fn word(self) -> u64 {
        self.attempt << 32 ^ u64::from(self.savepoints) << 24 ^ u64::from(self.channel)
    }
}

/// Identifies a checkpoint and the attempts that it covers. Tasks of other attempts ignore it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Cut {
    /// The checkpoint number.
    pub checkpoint: u64,
    /// Whether this is a savepoint, after which the job stops and is redeployed.
    pub is_savepoint: bool,
    /// The running attempt of each failover region.
    pub attempts: Arc<Vec<u64>>,
}

/// A write request to a store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)] // The variant docs describe the fields.
pub enum StoreRequest {
    /// Stores a task's snapshot. With a `base` checkpoint, it contains only the changes since then.
    Snapshot { checkpoint: u64, task: usize, base: Option<u64>, snapshot: Arc<Snapshot> },
    /// Requests the leader lease at local time `asked`. For a renewal, `leads` is the epoch of the
    /// lease that the coordinator holds.
    Lease { asked: LocalTime, leads: Option<u64> },
    /// Records the latest complete checkpoint. The store ignores it unless `epoch` is the current
    /// lease's.
    Newest { epoch: u64, checkpoint: u64, savepoints: usize, is_savepoint: bool },
}

/// A store's acknowledgement that a [`StoreRequest`] is durable.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)] // The variant docs describe the fields.
pub enum StoreAck {
    /// The task's snapshot is stored.
    Snapshot { checkpoint: u64, task: usize },
    /// Grants or renews the lease. `known` is the metadata from which a new leader recovers the
    /// job.
    Lease { asked: LocalTime, epoch: u64, known: RecoveryMetadata },
    /// The completion of this checkpoint is recorded.
    Newest(u64),
}

/// A message between the nodes of a dataflow cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)] // The variant docs describe the fields.
pub enum Message {
    /// Coordinator to worker: asks the worker to register.
    Hello,
    /// From the coordinator, a heartbeat request with its term. From a worker, a registration or
    /// heartbeat with its process ID.
    Here(u64),
    /// Coordinator to workers: run these tasks. The worker echoes it as an acknowledgement.
    Deploy(Arc<Deployment>),
    /// Worker to coordinator: the worker's tasks of this attempt have restored their state.
    Ready(u64),
    /// Coordinator to workers: all tasks of this attempt are restored, so sources may start
    /// reading.
    Go(u64),
    /// Worker to coordinator: the worker's tasks of this attempt are running.
    Going(u64),
    /// Coordinator to workers: cancel an attempt. The worker echoes it as an acknowledgement. With
    /// `u64::MAX`, it ends a worker's registration instead. Coordinator to store: release the lease
    /// with this epoch.
    Cancel(u64),
    /// Coordinator to workers: begin this checkpoint. The worker echoes it as an acknowledgement.
    Trigger(Cut),
    /// Worker to coordinator: acknowledges a checkpoint for one task, whose snapshot is durable.
    Saved { attempt: u64, checkpoint: u64, task: usize },
    /// Coordinator to workers: a checkpoint is complete, so transactional sinks may commit.
    Complete(Cut),
    /// Worker to coordinator: a source task's watermark, for watermark alignment.
    Reached { attempt: u64, task: usize, watermark: EventTime },
    /// Coordinator to worker: the lowest source watermark, for watermark alignment. Worker to
    /// coordinator: the append time of the worker's oldest unread record, for the lag metric.
    Slowest { attempt: u64, watermark: EventTime },
    /// Reports that an attempt has failed on the sending worker, or that the worker runs no tasks
    /// of it. `by_itself` is set if neither an injected fault nor a planned exception explains the
    /// failure.
    Lost { attempt: u64, by_itself: bool },
    /// Worker to coordinator: a sink has flushed the end of its stream, and has committed its
    /// output up to checkpoint `committed`.
    Ended { attempt: u64, task: usize, committed: u64 },
    /// Carries a buffer on a channel. `number` is its sequence number.
    Records { way: ChannelId, number: u64, buffer: Buffer },
    /// Receiver to sender: acknowledges the buffers numbered below `heard`, and grants credit for
    /// those below `limit`.
    Credit { way: ChannelId, heard: u64, limit: u64 },
    /// Worker or coordinator to store: a write request.
    Put(StoreRequest),
    /// Store to worker or coordinator: a write is durable.
    Kept(StoreAck),
    /// Store to worker: the base of an incremental snapshot is gone, so a full one is needed.
    /// Worker to coordinator: the task declines the checkpoint.
    Incomplete { checkpoint: u64, task: usize },
    /// Worker to store: requests a task's snapshot in order to restore it.
    Get { checkpoint: u64, task: usize },
    /// Store to worker: the snapshot requested with `Get`.
    Got { checkpoint: u64, task: usize, snapshot: Arc<Snapshot> },
    /// Coordinator to stores: discard the snapshots of checkpoints before this one. Store to
    /// worker: writing a snapshot of this checkpoint failed. Coordinator to worker, in a job with
    /// declared state: this checkpoint was aborted.
    Forget(u64),
    /// Coordinator to external sinks: the job has finished, so check its output against the oracle.
    Judge { salt: u64, savepoints: usize },
    /// External sink to coordinator: the output has been checked.
    Judged,
    /// Client to external sink: requests the result for a key.
    Ask { call: u64, lookup: Lookup },
    /// External sink to client: the result requested with `Ask`.
    Answer { call: u64, value: i64 },
}
kinds!(Message {
    Hello,
    Here,
    Deploy,
    Ready,
    Go,
    Going,
    Cancel,
    Trigger,
    Saved,
    Complete,
    Reached,
    Slowest,
    Lost,
    Ended,
    Records,
    Credit,
    Put,
    Kept,
    Incomplete,
    Get,
    Got,
    Forget,
    Judge,
    Judged,
    Ask,
    Answer,
});

impl Message {
    /// A reserved attempt number for `Cancel`. It ends a worker's registration, and with it all
    /// attempts on that worker.
    pub(super) const EVERYTHING: u64 = u64::MAX;
}

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        match self {
            Message::Records { buffer, .. } => buffer.size(),
            Message::Put(StoreRequest::Snapshot { snapshot, .. })
            | Message::Got { snapshot, .. } => {
                snapshot.size() + StateMessage::of(self).map_or(0, StateMessage::payload)
            }
            _ => 64,
        }
    }

    fn quote(&self) -> u64 {
        match self {
            Message::Deploy(of) => of.attempt,
            Message::Go(attempt) | Message::Cancel(attempt) => *attempt,
            Message::Trigger(cut) => cut.checkpoint,
            Message::Credit { way, .. } => way.attempt,
            _ => 0,
        }
    }

    fn fmt_message(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        super::text::write_message(self, f)
    }

    fn digest(&self, digest: &mut Digest) {
        let words = match self {
            Message::Hello | Message::Judged => [0; 3],
            Message::Here(number)
            | Message::Ready(number)
            | Message::Go(number)
            | Message::Going(number)
            | Message::Cancel(number)
            | Message::Forget(number) => [*number, 0, 0],
            Message::Reached { attempt, task, watermark } => {
                [*attempt, *task as u64, watermark.0.cast_unsigned()]
            }
            Message::Slowest { attempt, watermark } => [*attempt, watermark.0.cast_unsigned(), 0],
            Message::Lost { attempt, by_itself } => [*attempt, u64::from(*by_itself), 0],
            Message::Judge { salt, savepoints } => [*salt, *savepoints as u64, 0],
            Message::Deploy(of) => {
                [of.attempt, of.restore.map_or(0, |(checkpoint, _)| checkpoint), of.salt]
            }
            Message::Trigger(cut) | Message::Complete(cut) => {
                [cut.checkpoint, u64::from(cut.is_savepoint), cut.attempts.iter().sum()]
            }
            Message::Saved { attempt, checkpoint, task } => [*attempt, *checkpoint, *task as u64],
            Message::Ended { attempt, task, committed } => [*attempt, *task as u64, *committed],
            Message::Records { way, number, buffer } => [way.word(), *number, buffer.digest()],
            Message::Credit { way, heard, limit } => [way.word(), *heard, *limit],
            Message::Kept(StoreAck::Snapshot { checkpoint, task })
            | Message::Incomplete { checkpoint, task }
            | Message::Get { checkpoint, task } => [*checkpoint, *task as u64, 0],
            Message::Put(StoreRequest::Snapshot { checkpoint, task, snapshot, .. })
            | Message::Got { checkpoint, task, snapshot } => {
                [*checkpoint, *task as u64, snapshot.state.entries() as u64]
            }
            Message::Put(StoreRequest::Lease { asked, leads }) => [asked.0, leads.unwrap_or(0), 1],
            Message::Put(StoreRequest::Newest { epoch, checkpoint, .. }) => {
                [*epoch, *checkpoint, 2]
            }
            Message::Kept(StoreAck::Lease { asked, epoch, known }) => [asked.0, *epoch, known.salt],
            Message::Kept(StoreAck::Newest(checkpoint)) => [*checkpoint, 0, 2],
            Message::Ask { call, lookup } => [*call, lookup.key, 0],
            Message::Answer { call, value } => [*call, value.cast_unsigned(), 0],
        };
        for word in words {
            digest.word(word);
        }
    }
}

// Names from earlier releases.
#[doc(hidden)]
pub use ChannelId as Way;
#[doc(hidden)]
pub use StoreAck as Done;
#[doc(hidden)]
pub use StoreRequest as Put;
