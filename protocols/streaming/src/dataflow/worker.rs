//! The worker (Flink's task manager): runs tasks, and dispatches messages and timers to them. Its
//! part in checkpoints is in `snapshots.rs`, and recovery is in `restore.rs`.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Kinds, NodeId, NodeStatus};
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::Span;

use super::barriers::PendingSnapshot;
use super::channel::Outgoing;
use super::large_state::{StateMessage, Transfers};
use super::message::{ChannelId, Deployment, Message, Snapshot, StoreAck};
use super::options::Options;
use super::record::{Barrier, Buffer};
use super::restore::Restore;
use super::session::Session;
use super::snapshots::SnapshotUpload;
use super::task::{Busy, Task};
use super::{Bug, DiskRecord, Fx, Role, Timer};
use crate::windowing::EventTime;

/// The state of a worker process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Worker {
    pub(super) session: Session,
    /// The latest deployment received for each failover region.
    pub(super) deployments: SortedMap<usize, Arc<Deployment>>,
    pub(super) tasks: SortedMap<usize, Task>,
    /// The deployed tasks that are still waiting for their snapshots.
    pub(super) fetching: SortedMap<usize, Restore>,
    /// The snapshots of checkpoints that are not known to be complete, keyed by checkpoint and
    /// task.
    pub(super) snapshots: SortedMap<(u64, usize), SnapshotUpload>,
    /// Each task's latest stored snapshot and its checkpoint number, as the base for incremental
    /// snapshots.
    pub(super) bases: SortedMap<usize, (u64, Arc<Snapshot>)>,
    /// Sink snapshots whose upload waits until the external system has acknowledged the output
    /// before the barrier, keyed by task and checkpoint.
    pub(super) unflushed: SortedMap<(usize, u64), PendingSnapshot>,
    pub(super) transfers: Transfers,
    /// The latest checkpoint that this worker knows to be complete.
    pub(super) complete: u64,
    /// The watermarks of cancelled tasks. Only the planted bug `LateAfterRestore` fills this.
    pub(super) stale_watermarks: SortedMap<usize, EventTime>,
}

/// Returns the timer that fires when a task's synchronous snapshot phase ends.
pub(super) fn copy_timer(task: usize) -> Timer {
    Timer::Again(task as u64)
}

/// Returns the timer that makes a task throw an exception planned with `fail_at`.
fn exception_timer(task: usize) -> Timer {
    Timer::Expire(task as u64)
}

fn task_id(timer: u64) -> usize {
    usize::try_from(timer).expect("the timer holds a task index")
}

impl Deployment {
    /// Sends a buffer to the node at the receiving end of a channel.
    pub(super) fn send(&self, channel: usize, number: u64, buffer: Buffer, fx: &mut Fx<'_>) {
        let to = match fx.config().graph(self.savepoints).channels[channel].to {
            Some(task) => self.workers[task],
            None => node_for(Role::Outlet, channel, fx),
        };
        fx.send(to, Message::Records { way: self.channel_id(channel), number, buffer });
    }

    fn channel_id(&self, channel: usize) -> ChannelId {
        let small =
            |number: usize| u32::try_from(number).expect("size limits keep this within a u32");
        let (savepoints, channel) = (small(self.savepoints), small(channel));
        ChannelId { attempt: self.attempt, savepoints, channel }
    }
}

/// Selects a node with the given role. The same `number` always selects the same node.
pub(super) fn node_for(role: Role, number: usize, fx: &Fx<'_>) -> NodeId {
    let count = fx.all(role).count();
    fx.all(role).nth(number % count.max(1)).expect("the cluster has a node with this role")
}

/// Sends a message to all coordinators. The leader handles it, and standbys ignore it.
pub(super) fn send_to_coordinators(message: &Message, fx: &mut Fx<'_>) {
    for one in fx.all(Role::Coordinator) {
        fx.send(one, message.clone());
    }
}

impl Worker {
    pub(super) fn boot(records: &[&DiskRecord], fx: &mut Fx<'_>) -> Worker {
        fx.arm(Timer::Resend, fx.config().resend);
        Worker { session: Session::boot(records, fx), ..Worker::default() }
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        if let Some(StateMessage::Response(part)) = StateMessage::of(&body) {
            return self.on_part_served(part, fx);
        }
        match body {
            Message::Hello => fx.send(from, Message::Here(self.session.process_id)),
            Message::Here(term) => self.on_heartbeat(from, term, fx),
            Message::Deploy(deployment) => self.on_deploy(from, &deployment, fx),
            Message::Got { checkpoint, task, snapshot } => {
                self.on_snapshot_fetched(checkpoint, task, &snapshot, fx);
            }
            Message::Go(attempt) => self.start_tasks(from, attempt, fx),
            Message::Cancel(attempt) => self.on_cancel(from, attempt, fx),
            Message::Lost { attempt, .. } => self.fail(attempt, fx),
            Message::Trigger(cut) => self.on_trigger(from, cut, fx),
            Message::Records { way, number, buffer } => self.on_records(way, number, buffer, fx),
            Message::Slowest { attempt, watermark } => {
                self.on_slowest_source(attempt, watermark, fx);
            }
            Message::Credit { way, heard, limit } => self.on_credit(from, way, heard, limit, fx),
            Message::Forget(checkpoint) if fx.role_of(from) == Role::Coordinator => {
                self.on_checkpoint_aborted(checkpoint, fx);
            }
            Message::Forget(checkpoint) => self.decline_checkpoint(checkpoint, fx),
            Message::Kept(StoreAck::Snapshot { checkpoint, task }) => {
                self.on_snapshot_stored(checkpoint, task, fx);
            }
            Message::Incomplete { checkpoint, task } => self.on_base_missing(checkpoint, task, fx),
            Message::Complete(cut) => self.on_checkpoint_complete(&cut, fx),
            _ => {} // The other messages are for other roles.
        }
    }

    /// Passes a buffer to the task at the receiving end of its channel. The buffer is dropped if
    /// this worker does not run that task in the buffer's attempt.
    fn on_records(&mut self, way: ChannelId, number: u64, buffer: Buffer, fx: &mut Fx<'_>) {
        let graph = fx.config().graph(way.savepoints as usize);
        let channel = way.channel as usize;
        let Some(id) = graph.channels[channel].to else { return };
        let Some(task) = self.running(id, way.attempt) else { return };
        let input = graph.tasks[id].inputs.binary_search(&channel);
        task.on_buffer(input.expect("the channel is an input of its receiver"), number, buffer, fx);
        self.process_inputs(id, fx);
    }

    /// Passes the lowest source watermark to an attempt's sources, which may let them resume
    /// reading under watermark alignment.
    fn on_slowest_source(&mut self, attempt: u64, watermark: EventTime, fx: &mut Fx<'_>) {
        let mut sources = Vec::new();
        for task in self.tasks.values_mut() {
            if task.deployment.attempt == attempt && task.inputs.is_empty() {
                task.source.slowest = Some(watermark);
                sources.push(task.id);
            }
        }
        for source in sources {
            self.read(source, fx);
        }
    }

    /// Returns a task if it is running on this worker as part of the given attempt.
    fn running(&mut self, task: usize, attempt: u64) -> Option<&mut Task> {
        self.tasks.get_mut(&task).filter(|task| task.deployment.attempt == attempt)
    }

    /// Starts this worker's tasks of an attempt, after all workers have restored theirs.
    fn start_tasks(&mut self, from: NodeId, attempt: u64, fx: &mut Fx<'_>) {
        if !self.hosts(attempt) {
            return fx.send(from, Message::Lost { attempt, by_itself: false });
        }
        fx.send(from, Message::Going(attempt));
        let waits = |task: &&mut Task| task.deployment.attempt == attempt && !task.is_running;
        let mut waiting = Vec::new();
        for task in self.tasks.values_mut().filter(waits) {
            task.is_running = true;
            waiting.push(task.id);
        }
        for id in waiting {
            // The task may be gone: a source started earlier in this loop can fail the whole
            // attempt by reading the record that `poison` names.
            let Some(task) = self.tasks.get(&id) else { return };
            let graph = task.graph(fx);
            if graph.vertex_of(id).action.uses_processing_time() {
                task.arm_window_timer(fx);
            }
            let planned = Options::of(fx).task(&graph.vertex_of(id).name).fail_at.iter();
            let next = planned.filter_map(|at| at.0.checked_sub(fx.now().0)).min();
            if let Some(wait) = next.filter(|_| graph.tasks[id].part == 0) {
                fx.arm(exception_timer(id), Span(wait));
            }
            self.read(id, fx);
            self.process_inputs(id, fx);
        }
    }

    /// Discards the tasks of the deployments that match `is_cancelled`, with their timers and
    /// pending snapshots.
    pub(super) fn cancel_tasks(
        &mut self,
        is_cancelled: impl Fn(&Deployment) -> bool,
        fx: &mut Fx<'_>,
    ) {
        self.fetching.retain(|_, restore| !is_cancelled(&restore.deployment));
        let cancelled = self.tasks.values().filter(|task| is_cancelled(&task.deployment));
        let cancelled: Vec<usize> = cancelled.map(|task| task.id).collect();
        for id in cancelled {
            let timers = [Timer::Work(id), Timer::Flush(id), Timer::Read(id), Timer::Ring(id)];
            timers
                .into_iter()
                .chain([copy_timer(id), exception_timer(id)])
                .for_each(|timer| fx.disarm(timer));
            self.bases.remove(&id);
            self.snapshots.retain(|(_, task), _| *task != id);
            self.unflushed.retain(|(task, _), _| *task != id);
            if let Some(task) = self.tasks.remove(&id) {
                let stale = mutant!(fx, Bug::LateAfterRestore, None, Some(task.state.watermark()));
                self.stale_watermarks.extend(stale.map(|watermark| (id, watermark)));
            }
        }
        self.update_transfers(fx);
    }

    /// Lets a task process its queued input, and sends the resulting messages.
    fn process_inputs(&mut self, id: usize, fx: &mut Fx<'_>) {
        if let Some(task) = self.tasks.get_mut(&id) {
            task.process_inputs(fx);
            self.after_task_work(id, fx);
        }
    }

    /// Handles a receiver's acknowledgement and new credit, which may end the sending task's
    /// backpressure.
    fn on_credit(&mut self, from: NodeId, way: ChannelId, heard: u64, limit: u64, fx: &mut Fx<'_>) {
        let graph = fx.config().graph(way.savepoints as usize);
        let channel = way.channel as usize;
        let id = graph.channels[channel].from;
        let mut channels = graph.tasks[id].outputs.iter().flat_map(|output| &output.channels);
        let output = channels
            .position(|known| *known == channel)
            .expect("the channel is an output of its sender");
        let Some(task) = self.running(id, way.attempt) else {
            // The producer task is gone, so fail the consumer as a connection reset would.
            if fx.role_of(from) == Role::Worker {
                fx.send(from, Message::Lost { attempt: way.attempt, by_itself: false });
            }
            return;
        };
        task.outputs[output].acknowledge(fx.now(), heard, limit);
        self.upload_flushed_snapshots(id, heard, fx);
        self.read(id, fx);
        self.process_inputs(id, fx);
        self.tasks.get(&id).into_iter().for_each(|task| Worker::report_sink_end(task, fx));
    }

    /// Notifies the coordinator if the task is a sink whose input has ended and whose output is
    /// fully acknowledged.
    pub(super) fn report_sink_end(task: &Task, fx: &mut Fx<'_>) {
        let is_sink = task.graph(fx).sink(task.id).is_some();
        if is_sink && task.has_ended() && task.outputs[0].is_flushed() {
            let (attempt, committed, task) = (task.deployment.attempt, task.committed, task.id);
            send_to_coordinators(&Message::Ended { attempt, task, committed }, fx);
        }
    }

    /// Does the I/O that follows any work by a task: uploads finished snapshots, sends output
    /// buffers, returns credit to upstream tasks, and arms the flush timer.
    pub(super) fn after_task_work(&mut self, id: usize, fx: &mut Fx<'_>) {
        let config = fx.config();
        self.upload_ready_snapshots(id, fx);
        let Some(task) = self.tasks.get_mut(&id) else { return };
        let graph = task.graph(fx);
        task.send_buffers(fx);
        for (at, channel) in graph.tasks[id].inputs.iter().enumerate() {
            let room = task.input_credits(at, config.channel_capacity());
            if let Some((heard, limit)) = task.inputs[at].credit_update(room) {
                let from = task.deployment.workers[graph.channels[*channel].from];
                let way = task.deployment.channel_id(*channel);
                fx.send(from, Message::Credit { way, heard, limit });
            }
        }
        if !task.is_flushing && task.outputs.iter().any(Outgoing::is_open) {
            task.is_flushing = true;
            fx.arm(Timer::Flush(id), config.buffer_timeout);
        }
    }

    /// Lets a running source task read its log, and schedules its next read. Does nothing for other
    /// tasks.
    pub(super) fn read(&mut self, id: usize, fx: &mut Fx<'_>) {
        let Some(task) = self.tasks.get_mut(&id) else { return };
        if !task.is_running || !task.inputs.is_empty() {
            return;
        }
        let mut again = task.read(fx);
        if task.source.is_poisoned {
            let attempt = task.deployment.attempt;
            fx.count("task_exceptions", 1);
            fx.count("poison_records_read", 1);
            return self.fail(attempt, fx);
        }
        if let Some(checkpoint) = task.has_read_batch() {
            task.source.batch = None;
            let latest = task.max_event_time();
            task.take_snapshot(Barrier { checkpoint, is_savepoint: false, latest }, fx);
            again = task.read(fx);
        }
        fx.gauge("lag_ms", (task.source.lag.0 / 1_000_000).cast_signed());
        match again {
            Some(after) => fx.arm(Timer::Read(id), after),
            None => fx.disarm(Timer::Read(id)),
        }
        self.after_task_work(id, fx);
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        match timer {
            Timer::Beat => self.disconnect(fx),
            Timer::Again(task) => self.after_task_work(task_id(task), fx),
            Timer::Expire(task) => {
                if let Some(attempt) =
                    self.tasks.get(&task_id(task)).map(|task| task.deployment.attempt)
                {
                    fx.count("task_exceptions", 1);
                    self.fail(attempt, fx);
                }
            }
            Timer::Resend => self.retransmit(fx),
            Timer::Read(task) => self.read(task, fx),
            Timer::Work(id) => {
                let Some(task) = self.tasks.get_mut(&id) else { return };
                if let Some(Busy::Records(input, buffer)) = task.busy.take() {
                    task.process(input, &buffer, fx);
                }
                self.read(id, fx);
                self.process_inputs(id, fx);
            }
            Timer::Flush(id) => {
                let Some(task) = self.tasks.get_mut(&id) else { return };
                task.is_flushing = false;
                task.outputs.iter_mut().for_each(Outgoing::flush);
                self.process_inputs(id, fx);
            }
            Timer::Ring(id) => {
                let Some(task) = self.tasks.get_mut(&id) else { return };
                task.fire_due_timers(fx);
                self.after_task_work(id, fx);
            }
            _ => {} // The other timers belong to the coordinator.
        }
    }

    /// Periodically retransmits unacknowledged buffers, requests and reports.
    fn retransmit(&mut self, fx: &mut Fx<'_>) {
        fx.arm(Timer::Resend, fx.config().resend);
        self.session.retransmit(fx);
        self.tasks.values_mut().for_each(|task| task.retransmit(fx));
        self.probe_producers(fx);
        self.fetch(fx);
        self.tasks.values().for_each(|task| task.report_alignment_watermark(fx));
        self.retransmit_snapshots(fx);
        self.transfers.retransmit(fx);
    }

    /// Repeats one credit message to each upstream worker as a liveness probe. A refusal models the
    /// connection reset by which a Flink consumer detects that its producer has died.
    fn probe_producers(&self, fx: &mut Fx<'_>) {
        let mut probed = SortedSet::new();
        for task in self.tasks.values().filter(|task| task.is_running) {
            let graph = task.graph(fx);
            for (at, channel) in graph.tasks[task.id].inputs.iter().enumerate() {
                let producer = task.deployment.workers[graph.channels[*channel].from];
                if producer != fx.me() && probed.insert((task.deployment.attempt, producer)) {
                    let credits = task.input_credits(at, fx.config().channel_capacity());
                    let (heard, limit) = task.inputs[at].credit(credits);
                    let way = task.deployment.channel_id(*channel);
                    fx.send(producer, Message::Credit { way, heard, limit });
                }
            }
        }
    }

    /// Fails an attempt if the connection for one of its credit messages was refused, which means
    /// that a producer has died. As in Flink, the death of a consumer does not fail its producer.
    pub(super) fn on_refused(&mut self, kind: usize, attempt: u64, fx: &mut Fx<'_>) {
        if Message::KINDS[kind] == "Credit" {
            self.fail(attempt, fx);
        }
    }

    /// Returns the worker's status for plots. It is `catching-up` while a source lags by more than
    /// a second.
    pub(super) fn standing(&self) -> NodeStatus {
        let epoch =
            self.deployments.values().map(|deployment| deployment.attempt).max().unwrap_or(0);
        let rank = match () {
            () if !self.fetching.is_empty() => "restoring",
            () if self.tasks.values().any(|task| task.source.lag > Span::secs(1)) => "catching-up",
            () if self.tasks.is_empty() => "idle",
            () => "working",
        };
        NodeStatus { rank, epoch }
    }

    pub(super) fn view(&self, view: &mut rehearsal_sim::view::View) {
        let attempts = self.deployments.values().map(|deployment| deployment.attempt.to_string());
        view.field("attempts", attempts.collect::<Vec<_>>().join(" "));
        super::view::show(self.tasks.values(), view);
        super::view::show_flow(self, view);
    }
}
