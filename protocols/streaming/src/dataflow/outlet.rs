//! The world outside: where results go, and from where nobody can take them back.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::channel::Incoming;
use super::job::Sink;
use super::message::{Message, Way};
use super::oracle::{self, Table};
use super::record::{Buffer, Mark};
use super::{Bug, Config, Fx, Kept, judge};
use crate::windowing::EventTime;

/// What takes results: a database, a log, a mailbox.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Outlet {
    /// By the shape of the job and the channel of each sink.
    pipes: SortedMap<(u32, u32), Pipe>,
    /// What everybody can see, by sink.
    pub(super) tables: SortedMap<usize, Table>,
    /// Results that sinks without transactions have to give again, by sink.
    pub(super) again: SortedMap<usize, u64>,
    is_judged: bool,
    /// Records on its disk since that was written anew.
    written: u32,
}

/// How many buffers the disk keeps before it is written anew.
const COMPACT_EVERY: u32 = 1000;
/// How many barriers are remembered of a sink without transactions.
const BARRIERS: usize = 100;

/// What has come from a sink.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Pipe {
    attempt: u64,
    incoming: Incoming,
    /// Of a transaction that is still open, and since when it is.
    open: Vec<Buffer>,
    since: LocalTime,
    /// Of transactions that end with a checkpoint that may not be complete, and since when they were open.
    prepared: SortedMap<u64, (LocalTime, Vec<Buffer>)>,
    /// Without transactions: how many results have come, and how many had before a checkpoint.
    given: u64,
    barriers: SortedMap<u64, u64>,
    /// Whether the stream is over, and what was too late on the way here.
    ended: Option<i64>,
}

/// How a buffer came.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Arrival {
    way: Way,
    number: u64,
    at: LocalTime,
    /// How long a transaction may be open.
    patience: Span,
}

/// What a buffer changed.
#[derive(Debug, Default)]
struct Came {
    visible: Vec<Buffer>,
    /// How many of them, at the end, are of sinks from before a savepoint.
    former: usize,
    again: u64,
    timed_out: u64,
}

impl Pipe {
    /// Takes what comes next.
    fn take(&mut self, sink: Sink, buffer: Buffer, how: &Arrival) -> Came {
        let mut came = Came::default();
        let mark = buffer.mark;
        if sink == Sink::Transactional {
            self.open.push(buffer);
        } else {
            self.given += buffer.records.len() as u64;
            came.visible.push(buffer);
        }
        match mark {
            Some(Mark::Barrier(barrier)) if sink == Sink::Transactional => {
                let open = (self.since, std::mem::take(&mut self.open));
                self.prepared.insert(barrier.checkpoint, open);
                self.since = how.at;
            }
            Some(Mark::Barrier(barrier)) => {
                self.barriers.insert(barrier.checkpoint, self.given);
                while self.barriers.len() > BARRIERS {
                    self.barriers.pop_first();
                }
            }
            Some(Mark::Commit(upto)) => self.commit(upto, how, &mut came),
            Some(Mark::Resume(restored)) => {
                self.resume(restored, how, &mut came);
                self.barriers =
                    restored.map(|restored| (restored, self.given)).into_iter().collect();
                self.ended = None;
            }
            Some(Mark::End(lost)) => self.ended = Some(lost),
            Some(Mark::Watermark(_) | Mark::Idle) | None => {}
        }
        came
    }

    /// The job goes on from a checkpoint: what was given since then will be given again, or was given up.
    fn resume(&mut self, restored: Option<u64>, how: &Arrival, came: &mut Came) {
        let before = restored.and_then(|restored| self.barriers.get(&restored));
        came.again += self.given - before.copied().unwrap_or(0);
        if let Some(restored) = restored {
            self.commit(restored, how, came);
        }
        self.prepared.clear();
        self.open.clear();
        self.since = how.at;
    }

    fn commit(&mut self, upto: u64, how: &Arrival, came: &mut Came) {
        let later = self.prepared.split_off(&(upto + 1));
        for (since, buffers) in std::mem::replace(&mut self.prepared, later).into_values() {
            if how.at.since(since) > how.patience {
                came.timed_out += 1;
            } else {
                came.visible.extend(buffers);
            }
        }
    }

    /// Whether nothing more can come.
    fn is_over(&self) -> bool {
        let is_empty = |buffers: &[Buffer]| buffers.iter().all(|buffer| buffer.records.is_empty());
        let mut prepared = self.prepared.values();
        self.ended.is_some()
            && is_empty(&self.open)
            && prepared.all(|(_, buffers)| is_empty(buffers))
    }
}

impl Outlet {
    pub(super) fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Records { way, number, buffer } => self.take(from, way, number, buffer, fx),
            Message::Judge { salt, savepoints } => {
                if !self.is_judged && self.is_over(savepoints, fx) {
                    self.is_judged = true;
                    judge::judge(self, savepoints, salt, fx);
                }
                if self.is_judged {
                    fx.send(from, Message::Judged);
                }
            }
            Message::Ask { call, lookup } => {
                let of_key = (lookup.key, EventTime::MIN)..;
                let first = |table: &Table| {
                    let (of, row) = table.range(of_key.clone()).next()?;
                    (of.0 == lookup.key).then_some(row.greatest)
                };
                let value = self.tables.values().find_map(first).unwrap_or(0);
                fx.send(from, Message::Answer { call, value });
            }
            _ => {}
        }
    }

    /// What the disk kept: the state when it was written anew last, and what has come since.
    pub(super) fn boot(records: &[&Kept], config: &Config) -> Outlet {
        let mut outlet = Outlet::default();
        for record in records {
            match record {
                Kept::Results(kept) => outlet = (**kept).clone(),
                Kept::Taken(how, buffer) => drop(outlet.apply(config, how, buffer.clone(), false)),
                _ => {}
            }
        }
        outlet
    }

    fn take(&mut self, from: NodeId, way: Way, number: u64, buffer: Buffer, fx: &mut Fx<'_>) {
        let place = (way.savepoints, way.channel);
        let is_old = self.pipes.get(&place).is_some_and(|pipe| way.attempt < pipe.attempt);
        if is_old || self.pipes.keys().any(|(savepoints, _)| *savepoints > way.savepoints) {
            return; // of a sink that does not know that it was given up
        }
        let config = fx.config();
        let hurry = config.rhythm().unwrap_or_default();
        let patience = mutant!(fx, Bug::TransactionTimesOut, config.transaction_timeout, hurry);
        let how = Arrival { way, number, at: fx.now(), patience };
        fx.append(Kept::Taken(how, buffer.clone()));
        let appends = mutant!(fx, Bug::OverwritesAppend, false, true);
        let came = self.apply(config, &how, buffer, appends);
        let visible = came.visible.iter().map(|buffer| buffer.records.len() as u64);
        fx.count("results", visible.sum());
        fx.count("transactions_timed_out", came.timed_out);
        let graph = config.graph(way.savepoints as usize);
        let name = &graph.step(graph.channels[way.channel as usize].from).name;
        for buffer in &came.visible[..came.visible.len() - came.former] {
            let ages = buffer.born.ages(fx.now()).filter(|_| !buffer.records.is_empty());
            if let Some(ages) = ages {
                fx.spread_of(name, "latency_ns", buffer.records.len() as u64, ages);
            }
        }
        self.written += 1;
        if self.written >= COMPACT_EVERY {
            self.written = 0;
            fx.rewrite(vec![Kept::Results(Arc::new(self.clone()))]);
        }
        let pipe = self.pipes.get_mut(&place).expect("something was taken from it");
        if let Some((heard, limit)) = pipe.incoming.news(config.room()) {
            fx.send_synced(from, Message::Credit { way, heard, limit });
        }
    }

    /// Takes a buffer; gives back what became visible.
    fn apply(&mut self, config: &Config, how: &Arrival, buffer: Buffer, appends: bool) -> Came {
        let graph = config.graph(how.way.savepoints as usize);
        let from = graph.channels[how.way.channel as usize].from;
        let mut all = Came::default();
        let Some(sink) = graph.sink(from) else { return all };
        let operator = graph.tasks[from].operator;
        let pipe = self.pipes.entry((how.way.savepoints, how.way.channel)).or_default();
        if how.way.attempt > pipe.attempt {
            (pipe.attempt, pipe.incoming) = (how.way.attempt, Incoming::default());
        }
        pipe.incoming.take(how.number, buffer, |_| {});
        let mut resumes = None;
        while let Some(buffer) = pipe.incoming.pop() {
            if let Some(Mark::Resume(restored)) = buffer.mark {
                resumes = Some(restored);
            }
            let came = pipe.take(sink, buffer, how);
            all.visible.extend(came.visible);
            (all.again, all.timed_out) = (all.again + came.again, all.timed_out + came.timed_out);
        }
        self.show(operator, sink, &all, appends);
        if let Some(restored) = resumes {
            self.close_former(config, restored, how, &mut all);
        }
        all
    }

    /// Results are there for everybody to see.
    fn show(&mut self, operator: usize, sink: Sink, came: &Came, appends: bool) {
        let table = self.tables.entry(operator).or_default();
        let overwrites = sink == Sink::Idempotent && !appends;
        for buffer in &came.visible {
            buffer.records.iter().for_each(|record| oracle::add(table, record, overwrites));
        }
        *self.again.entry(operator).or_default() += came.again;
    }

    /// After a savepoint the job has other sinks: those before it end with it.
    fn close_former(
        &mut self,
        config: &Config,
        restored: Option<u64>,
        how: &Arrival,
        all: &mut Came,
    ) {
        let now = self.pipes.split_off(&(how.way.savepoints, 0));
        for ((savepoints, channel), mut pipe) in std::mem::replace(&mut self.pipes, now) {
            let graph = config.graph(savepoints as usize);
            let from = graph.channels[channel as usize].from;
            let (Some(sink), mut came) = (graph.sink(from), Came::default()) else { continue };
            pipe.resume(restored, how, &mut came);
            self.show(graph.tasks[from].operator, sink, &came, false);
            all.former += came.visible.len();
            all.visible.extend(came.visible);
            (all.again, all.timed_out) = (all.again + came.again, all.timed_out + came.timed_out);
        }
    }

    /// Whether everything has come that a job in this shape gives away.
    fn is_over(&self, savepoints: usize, fx: &Fx<'_>) -> bool {
        let graph = fx.config().graph(savepoints);
        let sinks = graph.channels.iter().filter(|channel| channel.to.is_none()).count();
        let is_current = |place: &(u32, u32)| place.0 as usize == savepoints;
        let pipes = self.pipes.iter().filter(|(place, _)| is_current(place));
        let over = pipes.filter(|(_, pipe)| pipe.is_over()).count();
        over == sinks
    }

    /// The worth of what was too late on the way to a sink, at most.
    pub(super) fn lost(&self, operator: usize, savepoints: usize, config: &Config) -> i64 {
        let graph = config.graph(savepoints);
        let is_its = |(shape, channel): &(u32, u32)| {
            let from = graph.channels.get(*channel as usize).map(|channel| channel.from);
            *shape as usize == savepoints
                && from.is_some_and(|from| graph.tasks[from].operator == operator)
        };
        let pipes = self.pipes.iter().filter(|(place, _)| is_its(place));
        pipes.filter_map(|(_, pipe)| pipe.ended).fold(0, i64::saturating_add)
    }

    pub(super) fn view(&self, view: &mut rehearsal_sim::view::View) {
        let rows = self.tables.values().flat_map(Table::values);
        let results: u64 = rows.map(|row| row.results).sum();
        view.field("results", results);
        view.replay_field("job::results", results);
    }
}
