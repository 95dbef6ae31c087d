//! MapReduce. Each worker reports its attempts to the master, which responds with those that it
//! should run. Both messages carry the whole state, so a lost one needs no retry.

pub(super) mod master;
mod shuffle;
mod task;
pub(super) mod words;
pub(super) mod worker;

use std::fmt;
use std::sync::Arc;

use rehearsal_sim::protocol::NodeId;

use super::Fx;
use super::hdfs::Version;

/// A map task has the ID of its input block. The reduce tasks follow.
pub(super) type TaskId = u32;

/// The node that has the output of each finished map.
#[derive(Clone)]
pub(crate) struct MapLocations(Arc<Vec<Option<NodeId>>>);

/// Prints only a count, because traces print every message and a job can have thousands of maps.
impl fmt::Debug for MapLocations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} finished", self.0.iter().flatten().count())
    }
}

/// One execution of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Attempt {
    pub(super) id: u64,
    task: TaskId,
}

/// The partition of a reduce task; `None` for a map.
fn partition(task: TaskId, fx: &Fx<'_>) -> Option<u32> {
    task.checked_sub(fx.config().input_blocks)
}

#[derive(Clone, Debug)]
enum Progress {
    /// Reading the input block or fetching map output.
    Input,
    /// The processed part of the input, in thousandths.
    Computing(u64),
    /// The attempt succeeded. Holds the output if the task is a reduce.
    Succeeded(words::Counts),
    Failed,
}

#[derive(Clone, Debug)]
pub(crate) struct Status {
    version: Version,
    attempts: Vec<(Attempt, Progress)>,
    fetch_failures: Vec<(TaskId, NodeId)>,
}

impl fmt::Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "task {}", self.task)
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.attempts.is_empty() {
            f.write_str("idle")?;
        }
        for (index, (attempt, progress)) in self.attempts.iter().enumerate() {
            write!(f, "{}{attempt} ", if index > 0 { ", " } else { "" })?;
            match progress {
                Progress::Input => f.write_str("reading"),
                Progress::Computing(thousandths) => write!(f, "at {}%", thousandths / 10),
                Progress::Succeeded(_) => f.write_str("done"),
                Progress::Failed => f.write_str("failed"),
            }?;
        }
        let mut failures = self.fetch_failures.iter();
        failures.try_for_each(|(map, node)| write!(f, ", cannot fetch map {map} from {node:?}"))
    }
}
