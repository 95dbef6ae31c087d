//! Logs, and the tasks that read them.
//!
//! A log is the world's: it is written from the start of the run on, whatever becomes of the job, and how much of
//! it is there a worker tells by its monotonic clock. A wall clock would do as well until it is set back.

use rehearsal_sim::random::scale;
use rehearsal_sim::sort::CompactSort;
use rehearsal_sim::time::{LocalTime, Span};

use super::graph::{Action, Log, spread};
use super::message::Message;
use super::operator::State;
use super::options::Options;
use super::record::{Born, Mark, Record};
use super::task::Task;
use super::worker::tell;
use super::{Execution, Fx};
use crate::windowing::{Disorder, EventTime};

/// How far one part of a log was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Reading {
    /// Which part.
    pub partition: u64,
    /// The next record.
    pub next: u64,
    /// The latest event time so far.
    pub latest: Disorder,
}

impl Log {
    fn place(&self, partition: u64, number: u64) -> u64 {
        number.saturating_mul(self.partitions).saturating_add(partition)
    }

    /// How many records a part will have; `u64::MAX` where the log never ends.
    pub(super) fn end(&self, partition: u64) -> u64 {
        let of = |all: u64| (all + self.partitions - 1 - partition) / self.partitions;
        self.source.count().map_or(u64::MAX, of)
    }

    /// How long after the beginning a record was written.
    pub(super) fn written(&self, partition: u64, number: u64) -> Span {
        let at = Span(self.place(partition, number).saturating_mul(self.source.every.0));
        match self.source.pause {
            Some(pause) if partition == 0 && at >= pause.from => {
                Span(at.0.saturating_add(pause.lasts.0))
            }
            _ => at,
        }
    }

    /// A record: the same whenever it is read.
    pub(super) fn read(&self, salt: u64, partition: u64, number: u64) -> Record {
        let place = self.place(partition, number);
        if let Some(time) = usize::try_from(place).ok().and_then(|at| self.source.times.get(at)) {
            return Record { key: 0, value: 1 << place, time: EventTime::default().plus(*time) };
        }
        let bits = spread(salt.wrapping_add(place));
        let more = spread(bits);
        let written = EventTime::default().plus(self.written(partition, number));
        let worth = match self.source.worth {
            1 => 1,
            worth => 1 + scale(spread(more), worth.into()).cast_signed(),
        };
        Record {
            key: self.keys.draw(bits),
            value: worth,
            time: written.minus(Span(self.delay.draw(more))),
        }
    }
}

/// What a source has told of event time, and what it is reading for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Clerk {
    /// The newest watermark told, and when.
    told: Option<(EventTime, LocalTime)>,
    /// Whether it has told that it is idle.
    is_idle: bool,
    /// When each part had a record last.
    heard: Vec<LocalTime>,
    /// How long the oldest record had been there when it read last.
    pub(super) lag: Span,
    /// Up to where the slowest source has read, if it waits for others and has heard of them.
    pub(super) slowest: Option<EventTime>,
    /// In batches: the checkpoint that ends this one, and up to where each part is read for it.
    pub(super) batch: Option<(u64, Vec<u64>)>,
    /// Whether it has tried to read the poison record.
    pub(super) is_poisoned: bool,
}

impl Task {
    /// Of a source: which parts of the log are there at all, and how far they were read.
    pub(super) fn open(&mut self, fx: &Fx<'_>) {
        let graph = fx.config().graph(self.of.savepoints);
        let (plan, step) = (&graph.tasks[self.id], graph.step(self.id));
        let (Action::Source(log), State::Read(parts)) = (&step.action, &mut self.state) else {
            return;
        };
        let parallelism = step.parallelism as u64;
        let mine = (0..log.partitions).filter(|part| part % parallelism == plan.part as u64);
        for partition in mine {
            if !parts.iter().any(|known| known.partition == partition) {
                parts.push(Reading { partition, next: 0, latest: Disorder::default() });
            }
        }
        parts.compact_sort_by_key(|part| part.partition);
        self.clerk.heard = vec![fx.now(); parts.len()];
    }

    /// Of a source: reads what was written up to now; gives back when to read again.
    pub(super) fn read(&mut self, fx: &mut Fx<'_>) -> Option<Span> {
        let graph = fx.config().graph(self.of.savepoints);
        let Action::Source(log) = &graph.step(self.id).action else { return None };
        if self.busy.is_some() {
            return None; // its timer will tell
        }
        let age = |written: Span| Span(fx.now().0.saturating_sub(written.0));
        self.clerk.lag = self.oldest_unread(fx).map_or(Span::ZERO, age);
        let may_read = !fx.config().has_batches() || self.clerk.batch.is_some();
        let one_by_one = log.source.watermark_every == Span::ZERO;
        let most = if one_by_one { 1 } else { fx.config().full().max(64) };
        while may_read
            && self.has_room()
            && !self.is_ahead(log, fx)
            && !self.clerk.is_poisoned
            && self.read_some(log, most.min(self.burst()) as u64, fx)
        {
            if one_by_one {
                self.tell_watermark(log, fx);
            }
            self.launch(fx);
        }
        let (again, now) = (self.tell_watermark(log, fx), Span(fx.now().0));
        let State::Read(parts) = &self.state else { return None };
        let is_over = parts.iter().all(|part| part.next >= log.end(part.partition));
        if is_over && self.ended.is_empty() && self.clerk.batch.is_none() {
            self.ended.insert(0, 0);
            self.mark(Mark::End(0));
        }
        if is_over || !may_read || !self.has_room() || self.is_ahead(log, fx) {
            return None; // there is nothing to read, no batch, or no room: others will tell
        }
        let State::Read(parts) = &self.state else { return None };
        let wait = |part: &Reading| {
            let full = part.next.saturating_add(fx.config().full() as u64);
            let end = log.end(part.partition);
            let fills = log.written(part.partition, end.min(full).saturating_sub(1));
            let waits = log
                .written(part.partition, part.next)
                .0
                .saturating_add(fx.config().buffer_timeout.0);
            fills.0.min(waits).saturating_sub(now.0)
        };
        let open = parts.iter().filter(|part| part.next < log.end(part.partition));
        let next = open.map(wait).min().unwrap_or(u64::MAX);
        Some(Span(next.min(again.map_or(u64::MAX, |span| span.0)).max(1)))
    }

    /// Of a source: when the oldest record that it has not read was written, or will be.
    pub(super) fn oldest_unread(&self, fx: &Fx<'_>) -> Option<Span> {
        let action = &fx.config().graph(self.of.savepoints).step(self.id).action;
        let (Action::Source(log), State::Read(parts)) = (action, &self.state) else { return None };
        let open = parts.iter().filter(|part| part.next < log.end(part.partition));
        open.map(|part| log.written(part.partition, part.next)).min()
    }

    /// Up to where it has read: the least of its parts that have not ended.
    fn reached(&self, log: &Log) -> EventTime {
        let State::Read(parts) = &self.state else { return EventTime::MAX };
        let open = parts.iter().filter(|part| part.next < log.end(part.partition));
        let reached = open.map(|part| part.latest.watermark(log.source.disorder)).min();
        reached.filter(|_| !self.clerk.is_idle).unwrap_or(EventTime::MAX)
    }

    /// Whether it waits for other sources. Before it has heard of them it reads once.
    fn is_ahead(&self, log: &Log, fx: &Fx<'_>) -> bool {
        let Some(drift) = log.source.drift.filter(|_| !fx.config().has_batches()) else {
            return false;
        };
        let reached = self.reached(log);
        let is_ahead = |slowest: EventTime| reached > slowest.plus(drift);
        reached < EventTime::MAX && self.clerk.slowest.map_or(self.clerk.told.is_some(), is_ahead)
    }

    /// Tells the coordinator up to where it has read, if others wait for that.
    pub(super) fn tell_reached(&self, fx: &mut Fx<'_>) {
        let graph = fx.config().graph(self.of.savepoints);
        let Action::Source(log) = &graph.step(self.id).action else { return };
        if log.source.drift.is_some() {
            let (attempt, task, watermark) = (self.of.attempt, self.id, self.reached(log));
            tell(&Message::Reached { attempt, task, watermark }, fx);
        }
    }

    /// Reads up to so many records of each part; gives back whether there were any.
    fn read_some(&mut self, log: &Log, most: u64, fx: &mut Fx<'_>) -> bool {
        let State::Read(parts) = &mut self.state else { return false };
        let (now, salt) = (Span(fx.now().0), self.of.salt);
        let (mut records, mut born) = (Vec::new(), Born::default());
        let name = &fx.config().graph(self.of.savepoints).step(self.id).name;
        let poison = Options::of(fx).task(name).poison;
        for (at, part) in parts.iter_mut().enumerate() {
            let planned = self.clerk.batch.as_ref().map_or(u64::MAX, |(_, ends)| ends[at]);
            let end = log.end(part.partition).min(planned);
            let (before, first) = (records.len(), part.next);
            while part.next < end
                && ((records.len() - before) as u64) < most
                && log.written(part.partition, part.next) <= now
            {
                if poison == Some(log.place(part.partition, part.next)) {
                    self.clerk.is_poisoned = true;
                    break;
                }
                let record = log.read(salt, part.partition, part.next);
                part.latest.see(record.time);
                part.next += 1;
                records.push(record);
            }
            if records.len() > before {
                self.clerk.heard[at] = fx.now();
                fx.sum_of_numbered(name, "records", part.partition, first..part.next);
                for number in [first, part.next - 1] {
                    born = born.with(Born::at(LocalTime(log.written(part.partition, number).0)));
                }
            }
        }
        if records.is_empty() {
            return false;
        }
        fx.count("records_read", records.len() as u64);
        self.cause(born, false);
        if std::mem::take(&mut self.clerk.is_idle) {
            // Whoever waits for a watermark has to wait for this one again, before the first record.
            let told = self.clerk.told.map_or(EventTime::MIN, |(told, _)| told);
            self.mark(Mark::Watermark(told));
        }
        self.emit(&records, false, fx);
        true
    }

    /// Tells how far the log is complete, if it is time for that: the least of its parts, without those that
    /// have ended or are idle. Gives back when it will be time.
    fn tell_watermark(&mut self, log: &Log, fx: &mut Fx<'_>) -> Option<Span> {
        let State::Read(parts) = &self.state else { return None };
        let now = fx.now();
        let rests = |at: usize| {
            let since = now.since(self.clerk.heard[at]);
            log.source.idle_after.map(|after| Span(after.0.saturating_sub(since.0)))
        };
        let open = parts.iter().enumerate().filter(|(_, part)| part.next < log.end(part.partition));
        let mut idle = open.clone().filter_map(|(at, _)| rests(at)).filter(|rest| rest.0 > 0);
        let (is_over, sleeps) = (open.clone().next().is_none(), idle.next());
        let sleeps = idle.chain(sleeps).min();
        let awake = open.filter(|(at, _)| rests(*at) != Some(Span::ZERO));
        let of = |(_, part): (usize, &Reading)| part.latest.watermark(log.source.disorder);
        let Some(watermark) = awake.map(of).min() else {
            if !is_over && !std::mem::replace(&mut self.clerk.is_idle, true) {
                self.mark(Mark::Idle);
            }
            return None;
        };
        let (told, at) = self.clerk.told.unwrap_or((EventTime::MIN, LocalTime(0)));
        if watermark <= told {
            return sleeps;
        }
        let every = log.source.watermark_every;
        let rest = Span(every.0.saturating_sub(now.since(at).0));
        if self.clerk.told.is_some() && rest > Span::ZERO {
            return sleeps.into_iter().chain([rest]).min();
        }
        self.clerk.told = Some((watermark, now));
        self.cause(Born::at(now), false);
        self.mark(Mark::Watermark(watermark));
        self.tell_behind(watermark, fx);
        sleeps
    }

    /// Begins a batch: everything that is there, or as much as one may have.
    pub(super) fn plan_batch(&mut self, checkpoint: u64, fx: &Fx<'_>) {
        let graph = fx.config().graph(self.of.savepoints);
        let Action::Source(log) = &graph.step(self.id).action else { return };
        let State::Read(parts) = &self.state else { return };
        let limit = match fx.config().execution {
            Execution::MicroBatch { records: Some(records), .. } => {
                records.div_ceil(log.partitions).max(1)
            }
            _ => u64::MAX,
        };
        let now = Span(fx.now().0);
        let end = |part: &Reading| {
            let end = log.end(part.partition);
            if fx.config().execution == Execution::Batch {
                return end;
            }
            let end = end.min(part.next.saturating_add(limit));
            let is_there = |number: &u64| log.written(part.partition, *number) <= now;
            (part.next..end).take_while(is_there).last().map_or(part.next, |last| last + 1)
        };
        self.clerk.batch = Some((checkpoint, parts.iter().map(end).collect()));
    }

    /// Whether the batch has been read.
    pub(super) fn has_read_batch(&self) -> Option<u64> {
        let (checkpoint, ends) = self.clerk.batch.as_ref()?;
        let State::Read(parts) = &self.state else { return None };
        let is_read = parts.iter().zip(ends).all(|(part, end)| part.next >= *end);
        is_read.then_some(*checkpoint)
    }

    /// Of a source: the latest event time that it has seen.
    pub(super) fn latest(&self) -> EventTime {
        let State::Read(parts) = &self.state else { return EventTime::MIN };
        let latest = parts.iter().map(|part| part.latest.watermark(Span::ZERO));
        latest.max().unwrap_or(EventTime::MIN)
    }
}
