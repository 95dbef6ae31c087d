//! Divides an operator's declared state among its tasks.

use std::ops::Range;

use rehearsal_sim::time::Span;

use crate::dataflow::Fx;
use crate::dataflow::graph::Graph;
use crate::dataflow::options::Options;

pub(crate) const MB: u64 = 1_000_000;
/// Bits per byte, times nanoseconds per second.
pub(super) const BIT_NANOS: u64 = 8_000_000_000;

/// Returns `value * times / over`, saturating on overflow.
pub(super) fn scaled(value: u64, times: u64, over: u64) -> u64 {
    u64::try_from(u128::from(value) * u128::from(times) / u128::from(over)).unwrap_or(u64::MAX)
}

/// A task's range of its operator's `total` bytes. Keyed state is spread evenly over the key groups.
fn share(graph: &Graph, task: usize, total: u64) -> Range<u64> {
    let (vertex, part) = (graph.vertex_of(task), graph.tasks[task].part as u64);
    let tasks = vertex.parallelism as u64;
    let groups = if vertex.action.is_keyed() { vertex.groups.into() } else { tasks };
    let start = |part: u64| scaled(total, (part * groups).div_ceil(tasks), groups);
    start(part)..start(part + 1)
}

/// The bytes that a task uploads: the changes over `period`, or without one, all of its state.
pub(super) fn upload(graph: &Graph, task: usize, period: Option<Span>, fx: &Fx<'_>) -> u64 {
    let options = Options::of(fx).task(&graph.vertex_of(task).name);
    let changes = options.state_change_rate.zip(period);
    let changed = changes.map_or(u64::MAX, |(rate, period)| scaled(rate.0, period.0, BIT_NANOS));
    let own = share(graph, task, options.state_bytes().min(changed));
    own.end - own.start
}

/// The bytes that a task downloads from the snapshot of an `earlier` task of its operator. Each is
/// given with its job graph.
pub(crate) fn download(task: (&Graph, usize), earlier: (&Graph, usize), fx: &Fx<'_>) -> u64 {
    let total = Options::of(fx).task(&task.0.vertex_of(task.1).name).state_bytes();
    let (own, saved) = (share(task.0, task.1, total), share(earlier.0, earlier.1, total));
    own.end.min(saved.end).saturating_sub(own.start.max(saved.start))
}
