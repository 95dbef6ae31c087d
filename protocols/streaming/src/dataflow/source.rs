//! Source tasks, and the replayable logs that they read.
//!
//! A log is external to the job: it grows from the start of the run, whether or not the job is
//! running. Its records are computed on demand from their position, so replay returns the same
//! records. Its length follows simulated time, whatever a worker's clocks show.

use rehearsal_sim::random::scale;
use rehearsal_sim::sort::CompactSort;
use rehearsal_sim::time::{LocalTime, Span};

use super::graph::{Action, Log, mix64};
use super::message::Message;
use super::operator::State;
use super::options::Options;
use super::record::{IngestTimes, Mark, Record};
use super::task::Task;
use super::worker::send_to_coordinators;
use super::{Execution, Fx};
use crate::compat::debug_as;
use crate::windowing::{BoundedOutOfOrderness, EventTime};

/// A source's position in one log partition, which checkpoints save.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct PartitionOffset {
    /// The partition's index.
    pub partition: u64,
    /// The offset of the next record to read.
    pub next: u64,
    /// The partition's watermark generator, which tracks the highest event time read.
    pub latest: BoundedOutOfOrderness,
}

debug_as!("Reading" for PartitionOffset { partition, next, latest });

impl Log {
    /// Returns a record's position in the whole log, which interleaves the partitions.
    fn position(&self, partition: u64, number: u64) -> u64 {
        number.saturating_mul(self.partitions).saturating_add(partition)
    }

    /// Returns the final number of records in a partition, or `u64::MAX` if the log is unbounded.
    pub(super) fn partition_len(&self, partition: u64) -> u64 {
        let share = |all: u64| (all + self.partitions - 1 - partition) / self.partitions;
        self.source.count().map_or(u64::MAX, share)
    }

    /// Returns the time at which a record is appended to the log, measured from the start of the
    /// run.
    pub(super) fn append_time(&self, partition: u64, number: u64) -> Span {
        let at = Span(self.position(partition, number).saturating_mul(self.source.every.0));
        match self.source.pause {
            Some(pause) if partition == 0 && at >= pause.from => {
                Span(at.0.saturating_add(pause.lasts.0))
            }
            _ => at,
        }
    }

    /// Returns the record at an offset of a partition. The same arguments always give the same
    /// record.
    pub(super) fn read(&self, salt: u64, partition: u64, number: u64) -> Record {
        let position = self.position(partition, number);
        if let Some(time) = usize::try_from(position).ok().and_then(|at| self.source.times.get(at))
        {
            return Record { key: 0, value: 1 << position, time: EventTime::default().plus(*time) };
        }
        let bits = mix64(salt.wrapping_add(position));
        let more = mix64(bits);
        let written = EventTime::default().plus(self.append_time(partition, number));
        let worth = match self.source.worth {
            1 => 1,
            worth => 1 + scale(mix64(more), worth.into()).cast_signed(),
        };
        Record {
            key: self.keys.draw(bits),
            value: worth,
            time: written.minus(Span(self.delay.draw(more))),
        }
    }
}

/// The state of a source task that checkpoints do not save.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct SourceState {
    /// The last watermark emitted, and the time at which it was emitted.
    emitted: Option<(EventTime, LocalTime)>,
    /// Whether the source has signalled downstream that it is idle.
    is_idle: bool,
    /// The time at which a record was last read from each partition, for idleness detection.
    last_read_at: Vec<LocalTime>,
    /// The age of the oldest unread record at the start of the last read.
    pub(super) lag: Span,
    /// With watermark alignment, the lowest source watermark that the coordinator has reported.
    pub(super) slowest: Option<EventTime>,
    /// In batch execution, the checkpoint that ends the current batch, and the batch's end offset
    /// in each partition.
    pub(super) batch: Option<(u64, Vec<u64>)>,
    /// Whether the source has reached the record that the `poison` setting names, which makes the
    /// task fail.
    pub(super) is_poisoned: bool,
}

impl Task {
    /// Assigns a source task its partitions. Those without a restored offset start at zero.
    pub(super) fn assign_partitions(&mut self, fx: &Fx<'_>) {
        let graph = self.graph(fx);
        let (plan, vertex) = (&graph.tasks[self.id], graph.vertex_of(self.id));
        let (Action::Source(log), State::Read(partitions)) = (&vertex.action, &mut self.state)
        else {
            return;
        };
        let parallelism = vertex.parallelism as u64;
        let mine = (0..log.partitions).filter(|part| part % parallelism == plan.part as u64);
        for partition in mine {
            if !partitions.iter().any(|known| known.partition == partition) {
                partitions.push(PartitionOffset {
                    partition,
                    next: 0,
                    latest: BoundedOutOfOrderness::default(),
                });
            }
        }
        partitions.compact_sort_by_key(|part| part.partition);
        self.source.last_read_at = vec![fx.now(); partitions.len()];
    }

    /// Reads and emits the records that are available to a source task. Returns the delay until the
    /// next read, or `None` if no timer is needed.
    pub(super) fn read(&mut self, fx: &mut Fx<'_>) -> Option<Span> {
        let graph = self.graph(fx);
        let Action::Source(log) = &graph.vertex_of(self.id).action else { return None };
        if self.busy.is_some() {
            return None; // `Timer::Work` resumes reading.
        }
        let age = |written: Span| Span(fx.elapsed().0.saturating_sub(written.0));
        self.source.lag = self.oldest_unread(fx).map_or(Span::ZERO, age);
        let may_read = !fx.config().has_batches() || self.source.batch.is_some();
        let one_by_one = log.source.watermark_every == Span::ZERO;
        let max = if one_by_one { 1 } else { fx.config().records_per_buffer().max(64) };
        while may_read
            && self.has_room()
            && !self.is_ahead(log, fx)
            && !self.source.is_poisoned
            && self.read_some(log, max.min(self.burst()) as u64, fx)
        {
            if one_by_one {
                self.emit_watermark(log, fx);
            }
            self.send_buffers(fx);
        }
        let (again, now) = (self.emit_watermark(log, fx), fx.elapsed());
        let State::Read(partitions) = &self.state else { return None };
        let is_over = partitions.iter().all(|part| part.next >= log.partition_len(part.partition));
        if is_over && self.ended.is_empty() && self.source.batch.is_none() {
            self.ended.insert(0, 0);
            self.broadcast(Mark::End(0));
        }
        if is_over || !may_read || !self.has_room() || self.is_ahead(log, fx) {
            return None; // The source is finished, or must wait for a message.
        }
        let State::Read(partitions) = &self.state else { return None };
        let wait = |part: &PartitionOffset| {
            let full = part.next.saturating_add(fx.config().records_per_buffer() as u64);
            let end = log.partition_len(part.partition);
            let fills = log.append_time(part.partition, end.min(full).saturating_sub(1));
            let waits = log
                .append_time(part.partition, part.next)
                .0
                .saturating_add(fx.config().buffer_timeout.0);
            fills.0.min(waits).saturating_sub(now.0)
        };
        let open = partitions.iter().filter(|part| part.next < log.partition_len(part.partition));
        let next = open.map(wait).min().unwrap_or(u64::MAX);
        Some(Span(next.min(again.map_or(u64::MAX, |span| span.0)).max(1)))
    }

    /// Returns the append time of a source task's oldest unread record, which may be in the future.
    pub(super) fn oldest_unread(&self, fx: &Fx<'_>) -> Option<Span> {
        let action = &self.vertex(fx).action;
        let (Action::Source(log), State::Read(partitions)) = (action, &self.state) else {
            return None;
        };
        let open = partitions.iter().filter(|part| part.next < log.partition_len(part.partition));
        open.map(|part| log.append_time(part.partition, part.next)).min()
    }

    /// Returns the watermark that the source reports for watermark alignment: the minimum over its
    /// unfinished partitions, or `EventTime::MAX` if it is idle or finished.
    fn alignment_watermark(&self, log: &Log) -> EventTime {
        let State::Read(partitions) = &self.state else { return EventTime::MAX };
        let open = partitions.iter().filter(|part| part.next < log.partition_len(part.partition));
        let reached = open.map(|part| part.latest.watermark(log.source.disorder)).min();
        reached.filter(|_| !self.source.is_idle).unwrap_or(EventTime::MAX)
    }

    /// Whether watermark alignment pauses this source because it is too far ahead of the slowest
    /// one. Until the coordinator first reports the slowest watermark, the source pauses as soon as
    /// it has emitted a watermark.
    fn is_ahead(&self, log: &Log, fx: &Fx<'_>) -> bool {
        let Some(drift) = log.source.drift.filter(|_| !fx.config().has_batches()) else {
            return false;
        };
        let reached = self.alignment_watermark(log);
        let is_ahead = |slowest: EventTime| reached > slowest.plus(drift);
        reached < EventTime::MAX
            && self.source.slowest.map_or(self.source.emitted.is_some(), is_ahead)
    }

    /// Sends the source's watermark to the coordinator, if the source uses watermark alignment.
    pub(super) fn report_alignment_watermark(&self, fx: &mut Fx<'_>) {
        let graph = self.graph(fx);
        let Action::Source(log) = &graph.vertex_of(self.id).action else { return };
        if log.source.drift.is_some() {
            let (attempt, task, watermark) =
                (self.deployment.attempt, self.id, self.alignment_watermark(log));
            send_to_coordinators(&Message::Reached { attempt, task, watermark }, fx);
        }
    }

    /// Reads and emits up to `max` records from each partition. Returns whether there were any.
    fn read_some(&mut self, log: &Log, max: u64, fx: &mut Fx<'_>) -> bool {
        let name = &self.vertex(fx).name;
        let State::Read(partitions) = &mut self.state else { return false };
        let (now, salt) = (fx.elapsed(), self.deployment.salt);
        let (mut records, mut ingested) = (Vec::new(), IngestTimes::default());
        let poison = Options::of(fx).task(name).poison;
        for (at, part) in partitions.iter_mut().enumerate() {
            let planned = self.source.batch.as_ref().map_or(u64::MAX, |(_, ends)| ends[at]);
            let end = log.partition_len(part.partition).min(planned);
            let (before, first) = (records.len(), part.next);
            while part.next < end
                && ((records.len() - before) as u64) < max
                && log.append_time(part.partition, part.next) <= now
            {
                if poison == Some(log.position(part.partition, part.next)) {
                    self.source.is_poisoned = true;
                    break;
                }
                let record = log.read(salt, part.partition, part.next);
                part.latest.observe(record.time);
                part.next += 1;
                records.push(record);
            }
            if records.len() > before {
                self.source.last_read_at[at] = fx.now();
                fx.series_add_numbered(name, "records", part.partition, first..part.next);
                for number in [first, part.next - 1] {
                    ingested = ingested.with(IngestTimes::at(LocalTime(
                        log.append_time(part.partition, number).0,
                    )));
                }
            }
        }
        if records.is_empty() {
            return false;
        }
        fx.count("records_read", records.len() as u64);
        self.set_ingest_times(ingested, false);
        if std::mem::take(&mut self.source.is_idle) {
            // Repeat the last watermark ahead of the records, so that downstream tasks treat this
            // input as active again.
            let emitted = self.source.emitted.map_or(EventTime::MIN, |(emitted, _)| emitted);
            self.broadcast(Mark::Watermark(emitted));
        }
        self.emit(&records, false, fx);
        true
    }

    /// Emits a watermark if one is due: the minimum over the partitions that are neither finished
    /// nor idle. Returns the delay until a watermark or an idleness timeout is next due.
    fn emit_watermark(&mut self, log: &Log, fx: &mut Fx<'_>) -> Option<Span> {
        let State::Read(partitions) = &self.state else { return None };
        let now = fx.now();
        let until_idle = |at: usize| {
            let since = now.since(self.source.last_read_at[at]);
            log.source.idle_after.map(|after| Span(after.0.saturating_sub(since.0)))
        };
        let open = partitions
            .iter()
            .enumerate()
            .filter(|(_, part)| part.next < log.partition_len(part.partition));
        let mut idle = open.clone().filter_map(|(at, _)| until_idle(at)).filter(|rest| rest.0 > 0);
        let (is_over, next_idle) = (open.clone().next().is_none(), idle.next());
        let next_idle = idle.chain(next_idle).min();
        let active = open.filter(|(at, _)| until_idle(*at) != Some(Span::ZERO));
        let watermark_of =
            |(_, part): (usize, &PartitionOffset)| part.latest.watermark(log.source.disorder);
        let Some(watermark) = active.map(watermark_of).min() else {
            if !is_over && !std::mem::replace(&mut self.source.is_idle, true) {
                self.broadcast(Mark::Idle);
            }
            return None;
        };
        let (emitted, at) = self.source.emitted.unwrap_or((EventTime::MIN, LocalTime(0)));
        if watermark <= emitted {
            return next_idle;
        }
        let every = log.source.watermark_every;
        let rest = Span(every.0.saturating_sub(now.since(at).0));
        if self.source.emitted.is_some() && rest > Span::ZERO {
            return next_idle.into_iter().chain([rest]).min();
        }
        self.source.emitted = Some((watermark, now));
        self.set_ingest_times(IngestTimes::at(LocalTime(fx.elapsed().0)), false);
        self.broadcast(Mark::Watermark(watermark));
        self.report_watermark_lag(watermark, fx);
        next_idle
    }

    /// Starts a batch by fixing its end offset in each partition. A micro-batch takes the available
    /// records, up to its size limit.
    pub(super) fn plan_batch(&mut self, checkpoint: u64, fx: &Fx<'_>) {
        let graph = self.graph(fx);
        let Action::Source(log) = &graph.vertex_of(self.id).action else { return };
        let State::Read(partitions) = &self.state else { return };
        let limit = match fx.config().execution {
            Execution::MicroBatch { records: Some(records), .. } => {
                records.div_ceil(log.partitions).max(1)
            }
            _ => u64::MAX,
        };
        let now = fx.elapsed();
        let end = |part: &PartitionOffset| {
            let end = log.partition_len(part.partition);
            if fx.config().execution == Execution::Batch {
                return end;
            }
            let end = end.min(part.next.saturating_add(limit));
            let is_appended = |number: &u64| log.append_time(part.partition, *number) <= now;
            (part.next..end).take_while(is_appended).last().map_or(part.next, |last| last + 1)
        };
        self.source.batch = Some((checkpoint, partitions.iter().map(end).collect()));
    }

    /// Returns the checkpoint that ends the current batch, once the whole batch has been read.
    pub(super) fn has_read_batch(&self) -> Option<u64> {
        let (checkpoint, ends) = self.source.batch.as_ref()?;
        let State::Read(partitions) = &self.state else { return None };
        let is_read = partitions.iter().zip(ends).all(|(part, end)| part.next >= *end);
        is_read.then_some(*checkpoint)
    }

    /// Returns the highest event time that a source task has read.
    pub(super) fn max_event_time(&self) -> EventTime {
        let State::Read(partitions) = &self.state else { return EventTime::MIN };
        let latest = partitions.iter().map(|part| part.latest.watermark(Span::ZERO));
        latest.max().unwrap_or(EventTime::MIN)
    }
}

// Names from earlier releases.
#[doc(hidden)]
pub use PartitionOffset as Reading;
#[doc(hidden)]
pub use SourceState as Clerk;
