//! The states of a job's failover regions, as the coordinator tracks them.

use std::sync::Arc;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::time::{LocalTime, Span};

use super::message::Deployment;

/// A part of the job that starts and fails together.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Region {
    /// Has waited for slots since this time.
    Gathering(LocalTime),
    /// Waits until the tasks have restored their state, and then until they have begun.
    Deploying { of: Arc<Deployment>, is_going: bool, waiting: SortedSet<NodeId>, deploy: Rpc },
    /// Runs.
    Running(Arc<Deployment>),
    /// Waits for the restart delay, and for the cancellation of the failed attempt.
    Backing { attempt: u64, until: LocalTime, cancel: Rpc },
}

impl Region {
    pub(super) fn deployment(&self) -> Option<&Arc<Deployment>> {
        match self {
            Region::Deploying { of, .. } | Region::Running(of) => Some(of),
            Region::Gathering(_) | Region::Backing { .. } => None,
        }
    }
}

/// An RPC to several workers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Rpc {
    pub(super) unanswered: SortedSet<NodeId>,
    pub(super) timeout: LocalTime,
}

impl Rpc {
    /// When it times out, unless all workers have answered.
    pub(super) fn deadline(&self) -> Option<LocalTime> {
        (!self.unanswered.is_empty()).then_some(self.timeout)
    }
}

/// The time `span` after `time`, or the end of time.
pub(super) fn after(time: LocalTime, span: Span) -> LocalTime {
    LocalTime(time.0.saturating_add(span.0))
}

/// What a recovery is to, in pictures.
pub(super) fn goes_back_to(complete: Option<(u64, usize)>) -> Arc<str> {
    complete.map_or_else(|| "the beginning".into(), |(checkpoint, _)| lane(checkpoint))
}

/// A checkpoint's lane in pictures. Each life of a coordinator counts anew: `2.1` is the first of the third.
pub(super) fn lane(checkpoint: u64) -> Arc<str> {
    let (life, number) = (checkpoint >> 32, checkpoint & 0xffff_ffff);
    match life {
        0 => format!("checkpoint {number}").into(),
        _ => format!("checkpoint {life}.{number}").into(),
    }
}
