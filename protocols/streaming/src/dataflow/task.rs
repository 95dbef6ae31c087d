//! A task's processing loop: reads buffers from its inputs, runs the operator, and routes the
//! results to its outputs. Barrier handling is in `barriers.rs`, and source tasks are in
//! `source.rs`.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::barriers::Barriers;
use super::buffers::{self, Pool};
use super::channel::{Incoming, Outgoing};
use super::graph::{Action, Graph, Vertex, group_of, task_of};
use super::message::{Deployment, Snapshot};
use super::operator::{OperatorOutput, State};
use super::record::{Buffer, IngestTimes, Mark, Record};
use super::region::after;
use super::retry::TCP_RTO_MAX;
use super::source::SourceState;
use super::view::TaskLabels;
use super::{Bug, Event, Fx, Timer};
use crate::windowing::{EventTime, Profile, Watermarks};

/// A running instance of an operator on a worker, with its state and channels.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Task {
    pub(super) id: usize,
    pub(super) labels: Arc<TaskLabels>,
    /// The deployment that created this task.
    pub(super) deployment: Arc<Deployment>,
    is_sink: bool,
    pub(super) state: State,
    pub(super) inputs: Vec<Incoming>,
    /// All output channels, flattened in the order of [`super::graph::Task::outputs`].
    pub(super) outputs: Vec<Outgoing>,
    /// One buffer pool per downstream operator. Each covers a consecutive range of `outputs`.
    pools: Vec<Pool>,
    /// The counter for distributing records round-robin over output channels.
    round_robin: usize,
    /// The input to poll first, which rotates so that no input is starved.
    next_input: usize,
    watermarks: Watermarks,
    /// The latest watermark of each input and whether that input is idle, for the invariant
    /// checkers and the replay viewer.
    pub(super) input_watermarks: Vec<(EventTime, bool)>,
    /// The task's current output watermark.
    output_watermark: EventTime,
    /// The watermark in the snapshot that the task was restored from.
    restored_watermark: EventTime,
    pub(super) barriers: Barriers,
    /// The inputs that have ended, each with the total value of the records dropped as late
    /// upstream.
    pub(super) ended: SortedMap<usize, i64>,
    pub(super) busy: Option<Busy>,
    /// The time at which the current work ends, including any synchronous snapshot phase.
    pub(super) busy_until: LocalTime,
    /// The time at which the latest synchronous snapshot phase ends.
    pub(super) copy_until: LocalTime,
    /// Whether the timer that flushes partly filled buffers is armed.
    pub(super) is_flushing: bool,
    /// Whether the coordinator has started the task. Sources do not read before that, and stop
    /// again at a savepoint.
    pub(super) is_running: bool,
    pub(super) source: SourceState,
    /// The start of the backpressured time that has not been added to the time series yet, or
    /// `None` if the task is not backpressured.
    backpressured_since: Option<LocalTime>,
    /// For a sink, the latest checkpoint whose transaction it has asked the external system to
    /// commit.
    pub(super) committed: u64,
    /// The time since the start of the run at which the declared state matched the latest complete
    /// checkpoint. `None` if the next checkpoint must be full, as it must after a savepoint.
    pub(super) changed_since: Option<Span>,
}

/// The work that currently occupies a task and keeps it from reading more input.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Busy {
    /// The task is processing this buffer from the input with this index.
    Records(usize, Buffer),
    /// The task is copying its state in the synchronous phase of a snapshot.
    Copying,
}

impl Task {
    /// Creates a task from its snapshot, or with empty state if there is none. A sink also notifies
    /// the external system, which then resolves the transactions of the previous attempt.
    pub(super) fn new(
        id: usize,
        deployment: Arc<Deployment>,
        snapshot: Option<Snapshot>,
        fx: &mut Fx<'_>,
    ) -> Task {
        let config = fx.config();
        let graph = config.graph(deployment.savepoints);
        let plan = &graph.tasks[id];
        let (pools, capacities) = buffers::plan(id, &deployment, fx);
        let (inputs, outputs) = (plan.inputs.len(), capacities.len());
        let is_restored = snapshot.is_some();
        let snapshot = snapshot.unwrap_or_else(|| {
            Snapshot::of(State::new(&graph.vertex_of(id).action), inputs, outputs)
        });
        let heard = snapshot.heard.into_iter().zip(snapshot.waiting);
        let out = |(fed, capacity)| Outgoing::new(capacity, config.channel_capacity(), fed);
        let base =
            deployment.restore.filter(|(_, savepoints)| *savepoints == deployment.savepoints);
        let mut task = Task {
            id,
            labels: Arc::new(TaskLabels::of(graph, id, config.channel_capacity())),
            deployment,
            is_sink: graph.sink(id).is_some(),
            state: snapshot.state,
            inputs: heard.map(|(heard, waiting)| Incoming::new(heard, waiting)).collect(),
            outputs: snapshot.fed.into_iter().zip(capacities).map(out).collect(),
            pools,
            round_robin: 0,
            next_input: 0,
            watermarks: Watermarks::new(inputs),
            input_watermarks: vec![(EventTime::MIN, false); inputs],
            output_watermark: EventTime::MIN,
            restored_watermark: snapshot.watermark,
            barriers: Barriers::default(),
            ended: SortedMap::new(),
            busy: None,
            busy_until: LocalTime(0),
            copy_until: LocalTime(0),
            is_flushing: false,
            is_running: false,
            source: SourceState::default(),
            backpressured_since: None,
            committed: 0,
            changed_since: base.map(|_| fx.elapsed()),
        };
        if task.is_sink {
            let restored = task.deployment.restore.map(|(checkpoint, _)| checkpoint);
            task.committed = restored.unwrap_or(0);
            task.broadcast(Mark::Resume(restored));
        }
        let unsent = task.outputs.iter_mut().zip(&snapshot.unsent);
        unsent.for_each(|(output, unsent)| output.restore(unsent));
        task.assign_partitions(fx);
        if is_restored {
            task.report_restored(fx);
        }
        task
    }

    /// Returns the job graph of the task's deployment.
    pub(super) fn graph<'a>(&self, fx: &Fx<'a>) -> &'a Graph {
        fx.config().graph(self.deployment.savepoints)
    }

    /// Returns the operator that the task runs.
    pub(super) fn vertex<'a>(&self, fx: &Fx<'a>) -> &'a Vertex {
        self.graph(fx).vertex_of(self.id)
    }

    /// Reports the restored state to the invariant checkers.
    fn report_restored(&self, fx: &mut Fx<'_>) {
        let graph = self.graph(fx);
        let operator = graph.tasks[self.id].operator;
        fx.emit(Event::Restored {
            attempt: self.deployment.attempt,
            checkpoint: self.deployment.restore.map_or(0, |(checkpoint, _)| checkpoint),
            operator,
            tasks: graph.operators[operator].parallelism,
            pieces: self.state.fingerprint(),
            watermark: self.state.watermark(),
        });
    }

    /// Returns the output channels of each buffer pool, and the pool's number of free buffers.
    fn pools(&self) -> impl Iterator<Item = (&[Outgoing], usize)> {
        let mut rest = &self.outputs[..];
        self.pools.iter().map(move |pool| {
            let channels;
            (channels, rest) = rest.split_at(pool.channels);
            (channels, pool.size.saturating_sub(channels.iter().map(Outgoing::held).sum()))
        })
    }

    /// Whether every output has a free buffer. If not, the task is backpressured.
    pub(super) fn has_room(&self) -> bool {
        self.pools().all(|(channels, free)| free > 0 && channels.iter().all(Outgoing::has_room))
    }

    /// Returns how many records the task may emit before it must check for backpressure again.
    pub(super) fn burst(&self) -> usize {
        let bursts = self.pools().flat_map(|(to, free)| to.iter().map(move |to| to.burst(free)));
        bursts.min().unwrap_or(1)
    }

    /// Returns the number of buffers that an input can queue. A buffer that is being processed
    /// still uses one credit.
    pub(super) fn input_credits(&self, input: usize, credits: u64) -> u64 {
        credits - u64::from(matches!(self.busy, Some(Busy::Records(from, _)) if from == input))
    }

    /// Processes queued input buffers until none is ready, or the task is busy or backpressured.
    pub(super) fn process_inputs(&mut self, fx: &mut Fx<'_>) {
        self.report_backpressure(fx);
        let graph = self.graph(fx);
        let cost = graph.vertex_of(self.id).cost;
        let (count, in_batches) = (self.inputs.len(), fx.config().has_batches());
        while self.busy.is_none() && self.has_room() {
            // In batch execution, a stage starts only when every input has delivered the whole
            // batch.
            let has_batch = |at: usize| {
                let input = &self.inputs[at];
                input.is_blocked || input.has_batch() || self.ended.contains_key(&at)
            };
            if in_batches && !(0..count).all(has_batch) {
                break;
            }
            let mut ready = (0..count).map(|next| (self.next_input + next) % count);
            let Some(input) = ready.find(|input| self.inputs[*input].is_ready()) else { break };
            self.next_input = input + 1;
            let buffer = self.inputs[input].pop().expect("a ready input has a buffer");
            let duration = Span(cost.0.saturating_mul(buffer.records.len() as u64));
            if duration > Span::ZERO {
                self.busy = Some(Busy::Records(input, buffer));
                self.busy_until = after(fx.now(), duration);
                fx.busy(&self.labels.own, duration);
                fx.arm(Timer::Work(self.id), duration);
            } else {
                self.process(input, &buffer, fx);
            }
            self.send_buffers(fx);
        }
        self.report_backpressure(fx);
    }

    /// Adds the time spent backpressured since the previous call to the operator's time series.
    fn report_backpressure(&mut self, fx: &mut Fx<'_>) {
        let now = fx.now();
        let starts_now = (!self.has_room()).then_some(now);
        let since = std::mem::replace(&mut self.backpressured_since, starts_now);
        if let Some(held) = since.map(|since| now.since(since)).filter(|held| *held > Span::ZERO) {
            fx.series_add(&self.vertex(fx).name, "held_up_ns", held.0);
        }
    }

    /// Processes one input buffer: first its records, and then its control mark.
    pub(super) fn process(&mut self, input: usize, buffer: &Buffer, fx: &mut Fx<'_>) {
        self.inputs[input].heard.add(buffer);
        self.set_ingest_times(buffer.born, fx.config().has_batches());
        if !buffer.records.is_empty() {
            self.process_records(input, buffer, fx);
        }
        match buffer.mark {
            None => {}
            Some(Mark::Watermark(watermark)) => self.on_watermark(input, watermark, fx),
            Some(Mark::Idle) => self.on_idle(input, fx),
            Some(Mark::Barrier(barrier)) => self.align_barrier(input, barrier, fx),
            Some(Mark::End(lost)) => self.on_end_of_input(input, lost, fx),
            Some(Mark::Resume(_) | Mark::Commit(_)) => {
                unreachable!("only external sinks receive transaction marks")
            }
        }
    }

    /// Handles an input's watermark. The task's watermark is the minimum over its active inputs.
    fn on_watermark(&mut self, input: usize, watermark: EventTime, fx: &mut Fx<'_>) {
        let latest = &mut self.input_watermarks[input];
        *latest = (latest.0.max(watermark), false);
        let was_idle = self.watermarks.are_idle();
        let combined = self.watermarks.advance_input(input, watermark);
        if was_idle && combined.is_none() {
            // Signal downstream that this task is active again.
            self.broadcast(Mark::Watermark(self.output_watermark));
        }
        let advanced = mutant!(fx, Bug::LatestWatermark, combined, Some(watermark));
        self.advance_watermark(advanced, fx);
    }

    /// Excludes an idle input from the watermark. If all inputs are idle, the task is idle too.
    fn on_idle(&mut self, input: usize, fx: &mut Fx<'_>) {
        self.input_watermarks[input].1 = true;
        let advanced = mutant!(fx, Bug::IdleHoldsWatermark, self.watermarks.mark_idle(input), None);
        self.advance_watermark(advanced, fx);
        if self.watermarks.are_idle() {
            self.broadcast(Mark::Idle);
        }
    }

    /// Sets the range of ingest times that subsequent output inherits. With `in_batches`, it
    /// extends the current range instead of replacing it.
    pub(super) fn set_ingest_times(&mut self, ingested: IngestTimes, in_batches: bool) {
        for output in &mut self.outputs {
            output.input_ingested =
                if in_batches { output.input_ingested.with(ingested) } else { ingested };
        }
    }

    /// Runs the operator on a buffer's records, and emits the results.
    fn process_records(&mut self, input: usize, buffer: &Buffer, fx: &mut Fx<'_>) {
        let graph = self.graph(fx);
        let action = &graph.vertex_of(self.id).action;
        let channel = graph.tasks[self.id].inputs[input];
        let port = graph.channels[channel].port;
        let series_id = (self.deployment.savepoints as u64) << 32 | channel as u64;
        let upto = self.inputs[input].heard.records;
        let numbers = upto - buffer.records.len() as u64..upto;
        fx.series_add_numbered(&graph.vertex_of(self.id).name, "records", series_id, numbers);
        let mut out = OperatorOutput::default();
        let shifted = self.apply_window_bugs(action, &buffer.records, &mut out, fx);
        let records = shifted.as_ref().unwrap_or(&buffer.records);
        let when = (fx.now(), fx.config().has_batches());
        self.state.process(action, (port, records), when, &mut out);
        self.emit(&out.results, false, fx);
        if !out.late.is_empty() {
            self.emit_late(&out.late, fx);
        }
        if let Some(due) = self.state.next_timer() {
            fx.arm(Timer::Ring(self.id), due.since(fx.now()));
        }
    }

    /// Applies the two planted bugs in window operators, and does nothing unless one is enabled.
    /// Returns the records to process instead of `records`, if they differ.
    fn apply_window_bugs(
        &mut self,
        action: &Action,
        records: &[Record],
        out: &mut OperatorOutput,
        fx: &Fx<'_>,
    ) -> Option<Vec<Record>> {
        let Action::Window(rules) = action else { return None };
        let clock = EventTime::from_local_time(fx.now()).minus(rules.lateness);
        mutant!(fx, Bug::LateByTheClock, (), self.state.advance_watermark(action, clock, out));
        let shift =
            |record: &Record| Record { time: record.time.minus(Span::millis(1)), ..*record };
        mutant!(fx, Bug::WindowHasItsEnd, None, Some(records.iter().map(shift).collect()))
    }

    /// Sends late records to the side output, and reports them to the invariant checkers.
    fn emit_late(&mut self, late: &[Record], fx: &mut Fx<'_>) {
        fx.count("late_records", late.len() as u64);
        self.emit(late, true, fx);
        let action = &self.vertex(fx).action;
        let Action::Window(rules) = action else { return };
        if rules.profile != Profile::Flink {
            return; // The other profiles do not use the task's watermark.
        }
        let until = late.iter().map(|record| rules.late_from(record.time)).max();
        let complete = self.watermarks.combined().max(self.restored_watermark);
        if let Some(until) = until {
            fx.emit(Event::Late { task: self.id, until, complete });
        }
    }

    /// Fires the operator's processing-time timers that are due, and arms the next one.
    pub(super) fn fire_due_timers(&mut self, fx: &mut Fx<'_>) {
        let action = &self.vertex(fx).action;
        let mut out = OperatorOutput::default();
        self.set_ingest_times(IngestTimes::at(fx.now()), false);
        self.state.fire_due_timers(action, fx.now(), &mut out);
        self.emit(&out.results, false, fx);
        self.arm_window_timer(fx);
    }

    /// Arms the timer for the operator's next processing-time firing. One that fell due while the
    /// task was down fires immediately.
    pub(super) fn arm_window_timer(&self, fx: &mut Fx<'_>) {
        if let Some(due) = self.state.next_timer() {
            fx.arm(Timer::Ring(self.id), due.since(fx.now()).max(Span(1)));
        }
    }

    /// If the task's watermark has advanced, applies it to the operator and forwards it. Always
    /// reports the outcome to the invariant checkers.
    fn advance_watermark(&mut self, advanced: Option<EventTime>, fx: &mut Fx<'_>) {
        if let Some(advanced) = advanced {
            let action = &self.vertex(fx).action;
            let mut out = OperatorOutput::default();
            self.state.advance_watermark(action, advanced, &mut out);
            self.emit_closed(&out.results, advanced, fx);
            self.output_watermark = advanced;
            if advanced < EventTime::MAX {
                self.broadcast(Mark::Watermark(advanced));
                self.report_watermark_lag(advanced, fx);
            }
        }
        let heard = self.input_watermarks.clone();
        let (task, attempt) = (self.id, self.deployment.attempt);
        fx.emit(Event::Passed { task, attempt, heard, passed: self.output_watermark });
    }

    /// Records in the operator's time series how far the watermark lags behind processing time.
    pub(super) fn report_watermark_lag(&self, watermark: EventTime, fx: &mut Fx<'_>) {
        let clock = EventTime::default().plus(fx.elapsed());
        let lag = clock.0.saturating_sub(watermark.0).clamp(0, 1 << 40).cast_unsigned();
        let name = &self.vertex(fx).name;
        fx.series_max(name, "behind_ns", Span::millis(lag).0);
    }

    /// In batch execution, emits the results that the operator holds back until the batch ends.
    pub(super) fn end_batch(&mut self, latest: EventTime, fx: &mut Fx<'_>) {
        let mut out = OperatorOutput::default();
        let action = &self.vertex(fx).action;
        self.state.end_batch(action, latest, &mut out);
        self.emit(&out.results, false, fx);
    }

    /// Handles the end of an input. When the last input ends, the task ends its outputs too.
    fn on_end_of_input(&mut self, input: usize, lost: i64, fx: &mut Fx<'_>) {
        self.ended.insert(input, lost);
        self.input_watermarks[input] = (EventTime::MAX, false);
        let advanced = self.watermarks.advance_input(input, EventTime::MAX);
        self.advance_watermark(advanced, fx);
        if self.has_ended() {
            if fx.config().has_batches() {
                self.end_batch(EventTime::MIN, fx);
            }
            let lost = self
                .ended
                .values()
                .fold(self.state.late_value(), |all, one| all.saturating_add(*one));
            self.broadcast(Mark::End(lost));
        }
    }

    /// Appends a control mark to every output, after all records emitted so far. A sink flushes its
    /// output instead of forwarding a watermark or an idleness signal.
    pub(super) fn broadcast(&mut self, mark: Mark) {
        if self.is_sink && matches!(mark, Mark::Watermark(_) | Mark::Idle) {
            return self.outputs.iter_mut().for_each(Outgoing::flush);
        }
        self.outputs.iter_mut().for_each(|output| output.close(Some(mark)));
    }

    /// Writes records to the main outputs or, with `is_late`, to the late-record side outputs. They
    /// are partitioned by key for keyed operators, and round-robin otherwise.
    pub(super) fn emit(&mut self, records: &[Record], is_late: bool, fx: &Fx<'_>) {
        if records.is_empty() {
            return;
        }
        let plan = &self.graph(fx).tasks[self.id];
        let mut outputs = &mut self.outputs[..];
        for output in &plan.outputs {
            let count = output.channels.len();
            let (to, others) = outputs.split_at_mut(count);
            outputs = others;
            if output.is_late != is_late {
                continue;
            }
            match (to, output.groups) {
                ([to], _) => to.extend(records),
                (to, Some(groups)) => {
                    for record in records {
                        let group = group_of(record.key, groups);
                        to[task_of(group, groups, count)].push(*record);
                    }
                }
                (to, None) => {
                    for record in records {
                        self.round_robin += 1;
                        to[self.round_robin % count].push(*record);
                    }
                }
            }
        }
    }

    /// Sends the closed output buffers for which the receivers have granted credit.
    pub(super) fn send_buffers(&mut self, fx: &mut Fx<'_>) {
        let graph = self.graph(fx);
        let channels = graph.tasks[self.id].outputs.iter().flat_map(|output| &output.channels);
        for (channel, output) in channels.zip(&mut self.outputs) {
            while let Some((number, buffer)) = output.send(fx.now()) {
                self.deployment.send(*channel, number, buffer, fx);
            }
        }
    }

    /// Retransmits buffers whose timeout has expired. The timeout backs off between workers, as in
    /// TCP, but is constant towards the external system.
    pub(super) fn retransmit(&mut self, fx: &mut Fx<'_>) {
        let first = fx.config().resend;
        let graph = self.graph(fx);
        let channels = graph.tasks[self.id].outputs.iter().flat_map(|output| &output.channels);
        for (channel, output) in channels.zip(&mut self.outputs) {
            let max = graph.channels[*channel].to.map_or(first, |_| TCP_RTO_MAX);
            if let Some((number, buffer)) = output.on_timeout(fx.now(), first, max) {
                self.deployment.send(*channel, number, buffer, fx);
            }
        }
    }

    /// Whether all inputs have ended. This is always `false` for a source.
    pub(super) fn has_ended(&self) -> bool {
        !self.inputs.is_empty() && self.ended.len() == self.inputs.len()
    }
}
