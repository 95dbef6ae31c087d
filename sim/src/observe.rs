//! Compact summaries of a run's steps, which guided search uses as coverage. Unstable.
//!
//! Recording is much cheaper than tracing and does not affect the run. A step shows only a node's
//! behaviour, and nothing about planted bugs.

use crate::plan::{Plan, Watch};
use crate::protocol::{NodeId, Standing};
use crate::record::Record;
use crate::time::SimTime;

/// Runs a plan with a seed, without a trace, and also returns its steps.
pub type ObservedRun = fn(&Plan, u64, &Watch, Window) -> (Record, Vec<Step>);

/// The part of a run to record.
#[derive(Clone, Copy, Debug)]
pub struct Window {
    /// Later steps are not recorded.
    pub until: SimTime,
    /// The maximum number of steps to record.
    pub max_steps: usize,
    /// Ends the run after `until`, once the workload has stopped and no operation is pending.
    pub stop_when_idle: bool,
}

/// The input of a step. Kinds are indexes into the lists of the protocol's catalog entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cause {
    /// The process started.
    Boot,
    /// A message, with its sender and kind.
    Message(NodeId, usize),
    /// A timer, with its kind.
    Timer(usize),
    /// A call from the workload, with its kind.
    Call(usize),
    /// A notification from the network or the disk.
    Other,
}

/// One step of one node.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Step {
    /// The simulated time.
    pub at: SimTime,
    /// The node.
    pub node: NodeId,
    /// The input.
    pub cause: Cause,
    /// The node's status after the step.
    pub status: Standing,
    /// A bit for each kind of message sent to another node.
    pub sent: u64,
    /// A bit for each kind of event emitted.
    pub events: u64,
    /// A bit for each kind of timer set.
    pub timers: u64,
    /// A Bloom filter of the counters incremented.
    pub counters: u64,
    /// A bit for each kind of disk write: append, truncate and rewrite.
    pub writes: u8,
    /// The log in the node's view. Sampled only at boot and after a write or an event.
    pub log: Option<LogExtent>,
}

/// The indexes and epochs that a node's view reports for its log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogExtent {
    /// The first index that has not been compacted.
    pub first: u64,
    /// The last index.
    pub last: u64,
    /// The commit index.
    pub committed: u64,
    /// The epoch of the last entry, or 0 if unknown.
    pub last_epoch: u64,
    /// The epoch of the entry at the commit index, or 0 if unknown.
    pub committed_epoch: u64,
}

impl LogExtent {
    pub(crate) fn set_epochs(&mut self, newest_first: impl Iterator<Item = u64>) {
        let mut epochs = newest_first.peekable();
        self.last_epoch = epochs.peek().copied().unwrap_or(0);
        let uncommitted = usize::try_from(self.last.saturating_sub(self.committed));
        self.committed_epoch = uncommitted.ok().and_then(|count| epochs.nth(count)).unwrap_or(0);
    }
}
