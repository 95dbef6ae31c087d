//! Describes a worker's tasks for the replay viewer: their progress, and their edges in the job
//! graph.

use std::sync::Arc;

use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::{Edge, Queue, View};

use super::graph::Graph;
use super::operator::State;
use super::task::Task;
use super::text;
use super::worker::Worker;
use crate::windowing::EventTime;

/// The maximum number of task-level edges shown for one worker. Above it, edges are merged by
/// operator.
const MAX_EDGES: usize = 32;

/// The replay draws single records up to this many channel ends per worker and records per channel.
const MAX_CHANNEL_ENDS: usize = 6;
const MAX_RECORDS: u64 = 99;

/// The display names of a task and its neighbours. They are computed in advance because
/// `Protocol::view` has no access to the job's configuration.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct TaskLabels {
    pub(super) own: Arc<str>,
    /// The name of the sender on each input channel.
    senders: Vec<String>,
    /// The name of the receiver on each output channel.
    receivers: Vec<String>,
    /// The capacity of each input in buffers, or `None` if it is unlimited.
    capacity: Option<u64>,
}

impl TaskLabels {
    pub(super) fn of(graph: &Graph, task: usize, capacity: u64) -> TaskLabels {
        let label = |task: Option<usize>| task.map_or(OUTSIDE.to_owned(), |task| name(graph, task));
        let plan = &graph.tasks[task];
        let channel = |channel: &usize| graph.channels[*channel];
        let outputs = plan.outputs.iter().flat_map(|output| &output.channels);
        TaskLabels {
            own: name(graph, task).into(),
            senders: plan.inputs.iter().map(|input| name(graph, channel(input).from)).collect(),
            receivers: outputs.map(|output| label(channel(output).to)).collect(),
            capacity: (capacity < u64::from(u32::MAX)).then_some(capacity),
        }
    }
}

/// The display name of the external system.
const OUTSIDE: &str = "outside";

/// Returns a task's display name, such as `words.2`, or just `words` if the operator has one task.
fn name(graph: &Graph, task: usize) -> String {
    let is_reserved = |letter: char| letter.is_whitespace() || matches!(letter, '>' | ',' | '.');
    let vertex = graph.vertex_of(task);
    let name = vertex.name.replace(is_reserved, "-");
    if vertex.parallelism > 1 { format!("{name}.{}", graph.tasks[task].part + 1) } else { name }
}

fn edges(task: &Task) -> impl Iterator<Item = Edge<'_>> + Clone {
    let labels = &*task.labels;
    let plain = Edge { to: &labels.own, ..Edge::default() };
    let inputs = task.inputs.iter().zip(&labels.senders).zip(&task.input_watermarks);
    let inputs = inputs.map(move |((input, from), (watermark, _))| Edge {
        from,
        queue: Some(Queue { length: input.len() as u64, room: labels.capacity }),
        barrier: input.is_blocked.then(|| task.barriers.newest()),
        watermark: (EventTime::MIN < *watermark && *watermark < EventTime::MAX)
            .then_some(watermark.0),
        ..plain
    });
    let full = task.outputs.iter().zip(&labels.receivers).filter(|(output, _)| !output.has_room());
    let outputs = full.map(move |(_, to)| Edge { from: &labels.own, to, is_full: true, ..plain });
    task.inputs.is_empty().then_some(plain).into_iter().chain(inputs).chain(outputs)
}

/// Shows source offsets, source lag and backpressure. Offsets roll back when a checkpoint is restored.
fn show_progress<'a>(tasks: impl Iterator<Item = &'a Task>, view: &mut View) {
    let (mut records, mut lag_ns, mut backpressured, mut total) = (0, 0, 0, 0);
    for task in tasks {
        if let State::Read(partitions) = &task.state {
            records += partitions.iter().map(|partition| partition.next).sum::<u64>();
        }
        lag_ns = task.source.lag.0.max(lag_ns);
        backpressured += usize::from(!task.has_room());
        total += 1;
    }
    let tenths = lag_ns / 100_000_000;
    view.replay_field("worker::source records read", records);
    view.replay_field("worker::source lag", format_args!("{}.{} s", tenths / 10, tenths % 10));
    view.replay_field("worker::backpressured tasks", format_args!("{backpressured} of {total}"));
}

/// Shows the tasks' progress, their input edges, and the output edges that are backpressured.
pub(super) fn show<'a>(tasks: impl Iterator<Item = &'a Task> + Clone, view: &mut View) {
    show_progress(tasks.clone(), view);
    let all = tasks.flat_map(edges);
    if all.clone().nth(MAX_EDGES).is_none() {
        return view.edges("edges", all);
    }
    let mut merged = SortedMap::<(&str, &str), Edge<'_>>::new();
    let operator = |name: &'a str| name.split_once('.').map_or(name, |(operator, _)| operator);
    for edge in all {
        let (from, to) = (operator(edge.from), operator(edge.to));
        let sum = merged.entry((from, to)).or_insert(Edge { from, to, queue: None, ..edge });
        if let Some(queue) = edge.queue {
            let before = sum.queue.unwrap_or(Queue { length: 0, room: Some(0) });
            let room = before.room.zip(queue.room).map(|(before, more)| before + more);
            sum.queue = Some(Queue { length: before.length + queue.length, room });
        }
        sum.barrier = sum.barrier.max(edge.barrier);
        sum.is_full |= edge.is_full;
        sum.watermark = sum.watermark.into_iter().chain(edge.watermark).min();
    }
    view.edges("edges", merged.into_values());
}

/// Shows each task's state. For a small job, also shows its snapshots and the records and barriers
/// that have passed each end of its channels. `reports/page/src/stage/flow.ts` reads these fields.
pub(super) fn show_flow(worker: &Worker, view: &mut View) {
    let tasks = worker.tasks.values();
    view.tasks(tasks.clone().map(|task| match text::state(&task.state) {
        Some(state) => format!("{}: {state}", task.labels.own),
        None => task.labels.own.to_string(),
    }));
    let ends: usize = tasks.clone().map(|task| task.inputs.len() + task.outputs.len()).sum();
    let mut channels = tasks.clone().flat_map(|task| &task.outputs);
    if ends > MAX_CHANNEL_ENDS || channels.any(|output| output.sent.records > MAX_RECORDS) {
        return view.replay_field("stage::outputs", "many");
    }
    let (mut inputs, mut outputs, mut saved) = (Vec::new(), Vec::new(), Vec::new());
    for task in tasks {
        let TaskLabels { own, senders, receivers, .. } = &*task.labels;
        let (checkpoint, snapshot) = (task.barriers.newest(), worker.current_snapshot(task));
        for (index, (input, from)) in task.inputs.iter().zip(senders).enumerate() {
            let (processed, waiting) = (input.heard.records, input.waiting_records());
            let passed = checkpoint.saturating_sub((!task.barriers.has_received(index)).into());
            inputs.push(format!("{from}>{own} {processed}+{waiting} |{passed}"));
        }
        for (index, (output, to)) in task.outputs.iter().zip(receivers).enumerate() {
            let barrier = snapshot.map(|of| format!(" |{checkpoint}@{}", of.fed[index].records));
            let written = output.written().records;
            outputs.push(format!("{own}>{to} {written}{}", barrier.unwrap_or_default()));
        }
        let state = snapshot.and_then(|snapshot| text::state(&snapshot.state));
        saved.extend(state.map(|state| format!("{own} |{checkpoint} {state}")));
    }
    for (name, list) in
        [("stage::inputs", inputs), ("stage::outputs", outputs), ("stage::snapshots", saved)]
    {
        view.replay_field(name, list.join(", "));
    }
}
