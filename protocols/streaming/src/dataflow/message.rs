//! What nodes say to each other.

use std::collections::BTreeMap;
use std::sync::Arc;

use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{self, NodeId};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::LocalTime;

use super::contender::Known;
use super::operator::State;
use super::record::{Books, Buffer};
use super::service::Lookup;
use crate::windowing::EventTime;

/// Where the tasks of a region run, and what they begin with.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Deployment {
    /// The attempt's number; later ones are greater, whatever their region.
    pub attempt: u64,
    /// The region.
    pub region: usize,
    /// How many savepoints the job has behind it, which says what graph it has.
    pub savepoints: usize,
    /// The worker of each task, by number; those of other regions are somewhere else.
    pub workers: Arc<Vec<NodeId>>,
    /// The life in which each of them is meant: one that has started anew since then has to say so first.
    pub lives: Arc<BTreeMap<NodeId, u64>>,
    /// The checkpoint whose state they continue with, and how many savepoints were behind the job then; none
    /// begins anew.
    pub restore: Option<(u64, usize)>,
    /// What makes this run's logs other than those of other seeds.
    pub salt: u64,
}

/// What a task was at a checkpoint.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Snapshot {
    /// What its operator remembers.
    pub state: State,
    /// What is to be in it (`State::print`), and how far the stream was complete: for those who check.
    pub pieces: u64,
    /// How far the stream was complete.
    pub watermark: EventTime,
    /// What was heard on each of its inputs.
    pub heard: Vec<Books>,
    /// What was fed into each of its outputs.
    pub fed: Vec<Books>,
    /// What a barrier overtook on each of its inputs.
    pub waiting: Vec<Vec<Buffer>>,
    /// What a barrier overtook on each of its outputs.
    pub unsent: Vec<Vec<Buffer>>,
}

impl Snapshot {
    /// Of a task that has heard nothing, with so many inputs and outputs.
    pub(super) fn of(state: State, inputs: usize, outputs: usize) -> Snapshot {
        let (heard, fed) = (vec![Books::default(); inputs], vec![Books::default(); outputs]);
        let (waiting, unsent) = (vec![Vec::new(); inputs], vec![Vec::new(); outputs]);
        let watermark = state.watermark();
        Snapshot { pieces: state.print(), watermark, state, heard, fed, waiting, unsent }
    }

    /// Records that were on their way.
    pub(super) fn in_flight(&self) -> u64 {
        let buffers = self.waiting.iter().chain(&self.unsent).flatten();
        buffers.map(|buffer| buffer.records.len() as u64).sum()
    }

    fn size(&self) -> u32 {
        let all = (self.state.entries() as u64).saturating_mul(16) + self.in_flight() * 24 + 64;
        u32::try_from(all).unwrap_or(u32::MAX)
    }
}

/// What a buffer travels on: a channel of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Way {
    /// The attempt.
    pub attempt: u64,
    /// How many savepoints its job has behind it.
    pub savepoints: u32,
    /// The channel.
    pub channel: u32,
}

impl Way {
    fn word(self) -> u64 {
        self.attempt << 32 ^ u64::from(self.savepoints) << 24 ^ u64::from(self.channel)
    }
}

/// A checkpoint, and the attempt of each region that it is about: what belongs to others takes no part.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Cut {
    /// The checkpoint.
    pub checkpoint: u64,
    /// Whether the job stops with it.
    pub is_savepoint: bool,
    /// By region.
    pub attempts: Arc<Vec<u64>>,
}

/// What a store is to keep.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)] // of fields
pub enum Put {
    /// A task's part of a checkpoint: the whole, or what has changed since an earlier one.
    Snapshot { checkpoint: u64, task: usize, base: Option<u64>, snapshot: Arc<Snapshot> },
    /// That this coordinator leads, or goes on with that: when it asked, by its clock, and the number of its lease.
    Lease { asked: LocalTime, leads: Option<u64> },
    /// From the leader: which checkpoint is the newest that is complete.
    Newest { epoch: u64, checkpoint: u64, savepoints: usize, is_savepoint: bool },
}

/// What a store has kept.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)] // of fields
pub enum Done {
    /// A task's part of a checkpoint.
    Snapshot { checkpoint: u64, task: usize },
    /// The coordinator leads, with this number.
    Lease { asked: LocalTime, epoch: u64, known: Known },
    /// This checkpoint is the newest.
    Newest(u64),
}

/// What nodes say to each other.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)] // of fields
pub enum Message {
    /// A new leader asks a worker to register.
    Hello,
    /// From the coordinator, a heartbeat request with its term. From a worker, a registration or
    /// heartbeat with its process ID.
    Here(u64),
    /// Coordinator to workers: run these tasks. The worker echoes it as an acknowledgement.
    Deploy(Arc<Deployment>),
    /// The tasks of an attempt are there.
    Ready(u64),
    /// Coordinator to workers: begin to read.
    Go(u64),
    /// They have begun.
    Going(u64),
    /// Coordinator to workers: cancel an attempt. The worker echoes it as an acknowledgement.
    /// With `u64::MAX`, either side disconnects. To the store, it releases a lease.
    Cancel(u64),
    /// Coordinator to workers: begin this checkpoint. The worker echoes it as an acknowledgement.
    Trigger(Cut),
    /// A task's part of a checkpoint is safe.
    Saved { attempt: u64, checkpoint: u64, task: usize },
    /// Coordinator to workers: a checkpoint is complete.
    Complete(Cut),
    /// Up to where a source has read, by event time.
    Reached { attempt: u64, task: usize, watermark: EventTime },
    /// From the coordinator, up to where the slowest has. With a worker's heartbeat, the time at
    /// which its oldest unread record was written.
    Slowest { attempt: u64, watermark: EventTime },
    /// A worker's tasks of an attempt have failed, or it has none. `by_itself` marks a failure that
    /// neither a fault nor a planned exception explains.
    Lost { attempt: u64, by_itself: bool },
    /// A sink has heard the end of its stream, and has committed everything up to this checkpoint.
    Ended { attempt: u64, task: usize, committed: u64 },
    /// Records on their way.
    Records { way: Way, number: u64, buffer: Buffer },
    /// What has come on a channel, and up to where there is room.
    Credit { way: Way, heard: u64, limit: u64 },
    /// To a store: keep this.
    Put(Put),
    /// It is kept.
    Kept(Done),
    /// Store to worker: the base snapshot is gone, so send the whole. Worker to coordinator: the
    /// task declines the checkpoint.
    Incomplete { checkpoint: u64, task: usize },
    /// What was kept?
    Get { checkpoint: u64, task: usize },
    /// This.
    Got { checkpoint: u64, task: usize, snapshot: Arc<Snapshot> },
    /// Coordinator to stores: discard older checkpoints. Store to worker: writing this one failed.
    Forget(u64),
    /// Coordinator to the world outside: the job is done, after so many savepoints; are its results right?
    Judge { salt: u64, savepoints: usize },
    /// They have been looked at.
    Judged,
    /// An application asks for a result.
    Ask { call: u64, lookup: Lookup },
    /// The result.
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
    /// In place of an attempt: the sender disconnects, which ends all attempts on the worker.
    pub(super) const EVERYTHING: u64 = u64::MAX;
}

impl protocol::Message for Message {
    fn size(&self) -> u32 {
        match self {
            Message::Records { buffer, .. } => buffer.size(),
            Message::Put(Put::Snapshot { snapshot, .. }) | Message::Got { snapshot, .. } => {
                snapshot.size()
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
            Message::Kept(Done::Snapshot { checkpoint, task })
            | Message::Incomplete { checkpoint, task }
            | Message::Get { checkpoint, task } => [*checkpoint, *task as u64, 0],
            Message::Put(Put::Snapshot { checkpoint, task, snapshot, .. })
            | Message::Got { checkpoint, task, snapshot } => {
                [*checkpoint, *task as u64, snapshot.state.entries() as u64]
            }
            Message::Put(Put::Lease { asked, leads }) => [asked.0, leads.unwrap_or(0), 1],
            Message::Put(Put::Newest { epoch, checkpoint, .. }) => [*epoch, *checkpoint, 2],
            Message::Kept(Done::Lease { asked, epoch, known }) => [asked.0, *epoch, known.salt],
            Message::Kept(Done::Newest(checkpoint)) => [*checkpoint, 0, 2],
            Message::Ask { call, lookup } => [*call, lookup.key, 0],
            Message::Answer { call, value } => [*call, value.cast_unsigned(), 0],
        };
        words.into_iter().for_each(|word| digest.word(word));
    }
}
