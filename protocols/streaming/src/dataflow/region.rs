//! What a coordinator knows of the parts of its job, and of checkpoints under way.

use std::sync::Arc;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::time::LocalTime;

use super::graph::Graph;
use super::message::{Cut, Deployment};

/// A part of the job that starts and fails together.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Region {
    /// Waits for workers.
    Gathering(LocalTime),
    /// Waits until the tasks are there, and then until they have begun.
    Deploying { of: Arc<Deployment>, is_going: bool, waiting: SortedSet<NodeId> },
    /// Runs.
    Running(Arc<Deployment>),
    /// Waits before it starts again.
    Backing,
}

impl Region {
    pub(super) fn deployment(&self) -> Option<&Arc<Deployment>> {
        match self {
            Region::Deploying { of, .. } | Region::Running(of) => Some(of),
            Region::Gathering(_) | Region::Backing => None,
        }
    }
}

/// A checkpoint under way.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Pending {
    pub(super) cut: Cut,
    pub(super) since: LocalTime,
    /// Tasks that have not saved their part.
    pub(super) missing: SortedSet<usize>,
}

/// Who does the work of a region's tasks.
pub(super) fn workers_of<'a>(
    graph: &'a Graph,
    of: &'a Deployment,
) -> impl Iterator<Item = NodeId> + use<'a> {
    let tasks = graph.tasks.iter().zip(of.workers.iter());
    tasks.filter(|(task, _)| task.region == of.region).map(|(_, worker)| *worker)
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
