//! Barrier handling in a task: alignment, and the snapshot of the task's state.
//!
//! **Aligned.** A barrier divides a channel's records into those that a checkpoint reflects and
//! those that it does not. A task blocks each input when the barrier arrives there, and takes its
//! snapshot once the barrier has arrived on all of them. The state then reflects exactly the
//! records before the barriers, so no channel contents need to be saved (Carbone et al.,
//! *Lightweight Asynchronous Snapshots for Distributed Dataflows*, 2015).
//!
//! **At least once.** The task still waits for all barriers, but does not block its inputs. The
//! snapshot can then include records from after a barrier, which recovery processes a second time.
//!
//! **Unaligned.** The task takes its snapshot as soon as the first barrier arrives, and forwards
//! the barrier ahead of all queued records. The records that it overtakes are saved with the state
//! (Flink's FLIP-76). This is close to the original Chandy-Lamport algorithm.
//!
//! In this example, `|` is the barrier, and the task has processed nothing yet:
//!
//! ```text
//!   input 1:  d c | b a  --.               aligned:    processes a b e f, then saves the state
//!                           +--> task
//!   input 2:  h g | f e  --'               unaligned:  saves the state at once, with a b e f
//! ```

use rehearsal_sim::mutant;
use rehearsal_sim::sorted::SortedSet;
use rehearsal_sim::time::{LocalTime, Span};

use super::channel::Outgoing;
use super::large_state::DeclaredSnapshot;
use super::message::Snapshot;
use super::operator::State;
use super::options::Options;
use super::record::{Barrier, Buffer, ChannelCounters, IngestTimes, Mark};
use super::region::after;
use super::task::{Busy, Task};
use super::{Bug, Event, Fx, Mode, Timer};
use crate::windowing::EventTime;

/// A task's progress through the current checkpoint.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Barriers {
    /// The latest checkpoint for which the task has received or injected a barrier.
    newest: u64,
    /// The inputs on which that checkpoint's barrier has arrived.
    received: SortedSet<usize>,
    /// The highest event time carried by those barriers, for Spark-style watermarks.
    max_event_time: Option<EventTime>,
    /// The time at which the task processed the first of those barriers.
    alignment_start: LocalTime,
    /// An unaligned snapshot that is still recording the inputs whose barrier has not arrived.
    recording: Option<PendingSnapshot>,
    /// Finished snapshots that the worker has yet to upload.
    to_upload: Vec<PendingSnapshot>,
}

/// A snapshot that a task has taken, but whose upload has not started.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PendingSnapshot {
    pub(super) checkpoint: u64,
    pub(super) snapshot: Snapshot,
    pub(super) declared: Option<DeclaredSnapshot>,
    /// For a sink, the barrier's sequence number plus one. The upload waits until the external
    /// system has acknowledged all buffers below this number.
    pub(super) flushed: u64,
    /// The time at which the synchronous phase ends, so that the upload can start.
    ready_at: LocalTime,
}

/// The position of a barrier in a task's output channels.
#[derive(Default)]
struct BarrierPosition {
    /// For each output, the count and digest of the records ahead of the barrier.
    ahead: Vec<ChannelCounters>,
    /// For each output, the unsent buffers that an unaligned barrier overtook.
    overtaken: Vec<Vec<Buffer>>,
    /// The barrier's sequence number on the task's last output, plus one. Only sinks use it, and
    /// they have exactly one output.
    next_number: u64,
}

impl Barriers {
    /// Returns the latest checkpoint for which the task has received or injected a barrier.
    pub(super) fn newest(&self) -> u64 {
        self.newest
    }

    /// Whether the barrier of that checkpoint has reached the task on an input.
    pub(super) fn has_received(&self, input: usize) -> bool {
        self.received.contains(&input)
    }

    /// Removes and returns the snapshots whose synchronous phase has ended.
    pub(super) fn take_ready(&mut self, now: LocalTime) -> Vec<PendingSnapshot> {
        self.to_upload.extract_if(.., |pending| pending.ready_at <= now).collect()
    }

    /// Returns the time at which the next snapshot's synchronous phase ends.
    pub(super) fn next_ready(&self) -> Option<LocalTime> {
        self.to_upload.iter().map(|pending| pending.ready_at).min()
    }
}

/// Aligned checkpoints: the basic algorithm.
impl Task {
    /// Handles a barrier that has reached the front of an input queue. Blocks that input until the
    /// barrier has arrived on all inputs, and then takes the snapshot.
    pub(super) fn align_barrier(&mut self, input: usize, barrier: Barrier, fx: &mut Fx<'_>) {
        if is_unaligned(barrier, fx) {
            return; // `on_buffer` handled this barrier when it arrived.
        }
        if barrier.checkpoint < self.barriers.newest {
            return; // The task has abandoned this checkpoint for a newer one.
        }
        if barrier.checkpoint > self.barriers.newest {
            self.begin_checkpoint(barrier.checkpoint);
            self.barriers.alignment_start = fx.now();
        }
        self.barriers.max_event_time = self.barriers.max_event_time.max(Some(barrier.latest));
        self.barriers.received.insert(input);

        let received = self.barriers.received.len();
        let required = mutant!(fx, Bug::NoAlignment, self.inputs.len(), 1);
        if received != required {
            // The records behind this barrier belong to the next checkpoint, so they must not
            // affect the state before the snapshot is taken.
            self.inputs[input].is_blocked = received < required && blocks_input(barrier, fx);
            return;
        }

        self.unblock_inputs();
        let alignment = fx.now().since(self.barriers.alignment_start);
        fx.series_max(&self.vertex(fx).name, "alignment_ns", alignment.0);
        let latest = self.barriers.max_event_time.unwrap_or(EventTime::MIN);
        self.take_snapshot(Barrier { latest, ..barrier }, fx);
    }

    /// Forwards the barrier on all outputs, and copies the task's state for the worker to upload.
    /// A source does this when it is triggered, and any other task when its inputs are aligned.
    pub(super) fn take_snapshot(&mut self, barrier: Barrier, fx: &mut Fx<'_>) {
        if fx.config().has_batches() {
            self.end_batch(barrier.latest, fx);
        }
        let position = if is_unaligned(barrier, fx) {
            self.overtake_outputs(barrier)
        } else {
            self.forward_barrier(barrier)
        };
        let pending = self.build_snapshot(barrier, position, fx);
        if fx.config().has_batches() {
            self.set_ingest_times(IngestTimes::default(), false);
        }
        self.barriers.newest = self.barriers.newest.max(barrier.checkpoint);
        self.barriers.to_upload.push(pending);
    }

    /// Appends the barrier to every output, behind all records emitted so far.
    fn forward_barrier(&mut self, barrier: Barrier) -> BarrierPosition {
        self.broadcast(Mark::Barrier(barrier));
        BarrierPosition {
            ahead: self.outputs.iter().map(Outgoing::written).collect(),
            overtaken: vec![Vec::new(); self.outputs.len()],
            next_number: self.outputs.last().map_or(0, Outgoing::next_number),
        }
    }

    /// The synchronous phase of a snapshot: copies the operator state and the channel counters.
    fn build_snapshot(
        &mut self,
        Barrier { checkpoint, is_savepoint, .. }: Barrier,
        position: BarrierPosition,
        fx: &mut Fx<'_>,
    ) -> PendingSnapshot {
        let mut state = self.state.clone();
        self.apply_snapshot_bugs(&mut state, fx);
        let snapshot = Snapshot {
            state,
            pieces: self.state.fingerprint(),
            watermark: self.state.watermark(),
            heard: self.inputs.iter().map(|input| input.heard).collect(),
            fed: position.ahead,
            waiting: vec![Vec::new(); self.inputs.len()],
            unsent: position.overtaken,
        };
        let ready_at = self.pause_for_copy(fx);
        let has_declared = Options::of(fx).task(&self.vertex(fx).name).state_bytes() > 0;
        let declared = has_declared.then(|| DeclaredSnapshot::new(is_savepoint, fx));
        PendingSnapshot { checkpoint, snapshot, declared, flushed: position.next_number, ready_at }
    }

    /// Starts tracking a newer checkpoint, and abandons any that is still waiting for barriers.
    fn begin_checkpoint(&mut self, checkpoint: u64) {
        self.unblock_inputs();
        let to_upload = std::mem::take(&mut self.barriers.to_upload);
        self.barriers = Barriers { newest: checkpoint, to_upload, ..Barriers::default() };
    }

    fn unblock_inputs(&mut self) {
        self.inputs.iter_mut().for_each(|input| input.is_blocked = false);
    }
}

/// Whether an input is blocked after this barrier. At-least-once checkpoints do not block, but
/// savepoints and batches always do.
fn blocks_input(barrier: Barrier, fx: &Fx<'_>) -> bool {
    let config = fx.config();
    config.checkpointing.mode == Mode::ExactlyOnce || barrier.is_savepoint || config.has_batches()
}

/// Whether this barrier overtakes queued records. A savepoint's barrier never does.
fn is_unaligned(barrier: Barrier, fx: &Fx<'_>) -> bool {
    fx.config().checkpointing.unaligned && !barrier.is_savepoint
}

/// Unaligned checkpoints: an extension that keeps backpressure from delaying barriers.
impl Task {
    /// Queues a buffer from the network. With unaligned checkpoints, also handles a barrier
    /// immediately, and records the in-flight data on inputs whose barrier has not arrived.
    pub(super) fn on_buffer(&mut self, input: usize, number: u64, buffer: Buffer, fx: &mut Fx<'_>) {
        if !fx.config().checkpointing.unaligned {
            self.inputs[input].receive(number, buffer, |_| {});
            return;
        }
        let mut queued = Vec::new();
        self.inputs[input].receive(number, buffer, |buffer| queued.push(buffer.clone()));
        for buffer in queued {
            match buffer.mark {
                Some(Mark::Barrier(barrier)) if !barrier.is_savepoint => {
                    self.on_unaligned_barrier(input, barrier, fx);
                }
                _ if self.barriers.received.contains(&input) => {}
                _ => {
                    if let Some(pending) = &mut self.barriers.recording {
                        pending.snapshot.waiting[input].extend(buffer.without_barrier());
                    }
                }
            }
        }
    }

    /// Applies the marker-receiving rule of Chandy and Lamport. The first barrier of a checkpoint
    /// takes the snapshot, and each barrier ends the recording of its input.
    fn on_unaligned_barrier(&mut self, input: usize, barrier: Barrier, fx: &mut Fx<'_>) {
        if barrier.checkpoint > self.barriers.newest {
            self.begin_checkpoint(barrier.checkpoint);
            let position = self.overtake_outputs(barrier);
            let mut pending = self.build_snapshot(barrier, position, fx);
            self.save_unprocessed_input(&mut pending);
            self.barriers.recording = Some(pending);
        }
        if barrier.checkpoint == self.barriers.newest {
            self.barriers.received.insert(input);
            if self.barriers.received.len() >= self.inputs.len() {
                self.finish_recording(fx);
            }
        }
    }

    /// Inserts the barrier ahead of the unsent buffers on every output.
    fn overtake_outputs(&mut self, barrier: Barrier) -> BarrierPosition {
        let mut position = BarrierPosition::default();
        for output in &mut self.outputs {
            let (overtaken, next_number) = output.overtake(barrier);
            position.ahead.push(output.sent);
            position.overtaken.push(overtaken);
            position.next_number = next_number;
        }
        position
    }

    /// Adds the input buffers that precede the barrier to the snapshot, because the state does not
    /// reflect them yet. That includes the buffer on which the task is busy.
    fn save_unprocessed_input(&self, pending: &mut PendingSnapshot) {
        if let Some(Busy::Records(input, buffer)) = &self.busy {
            pending.snapshot.waiting[*input].extend(buffer.without_barrier());
        }
        for (saved, input) in pending.snapshot.waiting.iter_mut().zip(&self.inputs) {
            saved.extend(input.queued_before(pending.checkpoint));
        }
    }

    /// Queues an unaligned snapshot for upload, after its barrier has arrived on all inputs.
    fn finish_recording(&mut self, fx: &Fx<'_>) {
        let Some(mut pending) = self.barriers.recording.take() else { return };
        let is_sink = self.graph(fx).sink(self.id).is_some();
        if is_sink && mutant!(fx, Bug::SinkAssumesAlignment, false, true) {
            pending.snapshot.waiting.iter_mut().for_each(Vec::clear);
        }
        self.barriers.to_upload.push(pending);
    }
}

/// Simulation support: timing, planted bugs, and events for the invariant checkers.
impl Task {
    /// Keeps the task busy for the configured duration of a snapshot's synchronous phase, and
    /// returns the time at which that ends.
    fn pause_for_copy(&mut self, fx: &mut Fx<'_>) -> LocalTime {
        let own = Options::of(fx).task(&self.vertex(fx).name).copying;
        let (copying, now) = (own.unwrap_or(fx.config().checkpointing.copying), fx.now());
        if copying == Span::ZERO {
            return now;
        }
        self.copy_until = after(self.copy_until.max(now), copying);
        self.busy_until = after(self.busy_until.max(now), copying);
        self.busy.get_or_insert(Busy::Copying);
        fx.arm(Timer::Work(self.id), self.busy_until.since(now));
        self.copy_until
    }

    /// Applies the planted bugs that corrupt a copy of the state. Does nothing unless one of them
    /// is enabled.
    fn apply_snapshot_bugs(&self, state: &mut State, fx: &Fx<'_>) {
        if self.vertex(fx).action.uses_processing_time() || matches!(state, State::Silences(_)) {
            mutant!(fx, Bug::TimersNotSaved, (), state.forget_timers());
        }
        match state {
            State::Read(partitions) => {
                let skipped = mutant!(fx, Bug::OffsetBeforeState, 0, 1);
                for partition in partitions.iter_mut() {
                    partition.next += skipped;
                }
            }
            State::Windows(..) => {
                mutant!(fx, Bug::WatermarkNotSaved, (), state.set_watermark(EventTime::MIN));
            }
            _ => {}
        }
    }

    /// Describes a stored snapshot for the invariant checkers.
    pub(super) fn snapshot_event(
        &self,
        checkpoint: u64,
        snapshot: &Snapshot,
        fx: &Fx<'_>,
    ) -> Event {
        let plan = &self.graph(fx).tasks[self.id];
        let inputs = plan.inputs.iter().zip(&snapshot.heard).zip(&snapshot.waiting);
        let outputs = plan.outputs.iter().flat_map(|output| &output.channels);
        Event::Snapshot {
            checkpoint,
            operator: plan.operator,
            pieces: snapshot.pieces,
            watermark: snapshot.watermark,
            heard: inputs.map(|((channel, done), saved)| (*channel, done.with(saved))).collect(),
            fed: outputs.copied().zip(snapshot.fed.iter().copied()).collect(),
        }
    }
}

// Names from earlier releases.
#[doc(hidden)]
pub use PendingSnapshot as Taken;
