//! The external system that receives a job's output, such as a database or a Kafka topic. Output
//! that has become visible there cannot be rolled back.
//!
//! For a transactional sink, this is the participant in a two-phase commit. The sink's barrier
//! pre-commits the open transaction (`Pipe::pre_commit`), and the completion of that checkpoint
//! commits it (`Pipe::commit`). After a failure, `Pipe::recover` commits the transactions that the
//! restored checkpoint covers and aborts the rest.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::assessment::output_partition;
use super::channel::Incoming;
use super::job::Sink;
use super::message::{ChannelId, Message};
use super::oracle::{self, Table};
use super::record::{Buffer, Mark};
use super::{Bug, Config, DiskRecord, Fx, result_check};
use crate::compat::debug_as;
use crate::windowing::EventTime;

/// The state of an external system that receives the output of sink tasks.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct ExternalSink {
    /// The connection from each sink task, keyed by job graph version and channel index. The
    /// version is the number of completed savepoints, because each savepoint replaces the graph.
    pipes: SortedMap<(u32, u32), Pipe>,
    /// The visible output of each sink operator.
    pub(super) tables: SortedMap<usize, Table>,
    /// For each non-transactional sink operator, the number of results that were written after a
    /// checkpoint that the job later restored. Replay writes them again.
    pub(super) again: SortedMap<usize, u64>,
    is_judged: bool,
    /// The number of disk records appended since the last compaction.
    written: u32,
}

debug_as!("Outlet" for ExternalSink { pipes, tables, again, is_judged, written });

/// The number of appended buffers after which the log on disk is compacted.
const COMPACT_EVERY: u32 = 1000;
/// The number of recent barriers whose positions are remembered for a non-transactional sink.
const MAX_BARRIERS: usize = 100;

/// The connection from one sink task, and that task's transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Pipe {
    attempt: u64,
    incoming: Incoming,
    /// The buffers of the open transaction, which began at `since`.
    open: Vec<Buffer>,
    since: LocalTime,
    /// The pre-committed transactions, by checkpoint, each with its start time and buffers.
    prepared: SortedMap<u64, (LocalTime, Vec<Buffer>)>,
    /// For a non-transactional sink, the number of results received. `barriers` maps each recent
    /// checkpoint to that number when its barrier arrived.
    given: u64,
    barriers: SortedMap<u64, u64>,
    /// The total value of the records that upstream operators dropped as late. It is `None` until
    /// the stream ends.
    ended: Option<i64>,
}

/// A buffer's channel, sequence number and arrival time, and the transaction timeout. They are
/// logged with the buffer, so that replaying the log gives the same state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Arrival {
    way: ChannelId,
    number: u64,
    at: LocalTime,
    /// The transaction timeout.
    patience: Span,
}

/// The effects of a received buffer on the external system's output.
#[derive(Debug, Default)]
struct SinkUpdate {
    visible: Vec<Buffer>,
    /// The number of buffers at the end of `visible` that come from sink tasks of an earlier job
    /// graph.
    from_old_graph: usize,
    replayed: u64,
    timed_out: u64,
}

impl Pipe {
    /// Handles the next buffer from the sink task: first its records, and then its mark.
    fn process(&mut self, sink: Sink, buffer: Buffer, arrival: &Arrival) -> SinkUpdate {
        let mut update = SinkUpdate::default();
        let mark = buffer.mark;
        if sink == Sink::Transactional {
            self.open.push(buffer);
        } else {
            self.given += buffer.records.len() as u64;
            update.visible.push(buffer);
        }
        match mark {
            Some(Mark::Barrier(barrier)) if sink == Sink::Transactional => {
                self.pre_commit(barrier.checkpoint, arrival);
            }
            Some(Mark::Barrier(barrier)) => {
                self.barriers.insert(barrier.checkpoint, self.given);
                while self.barriers.len() > MAX_BARRIERS {
                    self.barriers.pop_first();
                }
            }
            Some(Mark::Commit(upto)) => self.commit(upto, arrival, &mut update),
            Some(Mark::Resume(restored)) => {
                self.recover(restored, arrival, &mut update);
                self.barriers =
                    restored.map(|restored| (restored, self.given)).into_iter().collect();
                self.ended = None;
            }
            Some(Mark::End(lost)) => self.ended = Some(lost),
            Some(Mark::Watermark(_) | Mark::Idle) | None => {}
        }
        update
    }

    /// The first phase of the commit: moves the open transaction to `prepared`, where its records
    /// stay invisible until `checkpoint` is committed, and opens the next transaction.
    fn pre_commit(&mut self, checkpoint: u64, arrival: &Arrival) {
        self.prepared.insert(checkpoint, (self.since, std::mem::take(&mut self.open)));
        self.since = arrival.at;
    }

    /// The second phase of the commit: makes the pre-committed transactions up to checkpoint `upto`
    /// visible. One that has exceeded the transaction timeout is aborted, and its records are lost.
    fn commit(&mut self, upto: u64, arrival: &Arrival, update: &mut SinkUpdate) {
        let later = self.prepared.split_off(&(upto + 1));
        for (since, buffers) in std::mem::replace(&mut self.prepared, later).into_values() {
            if arrival.at.since(since) > arrival.patience {
                update.timed_out += 1;
            } else {
                update.visible.extend(buffers);
            }
        }
    }

    /// Handles a sink that restarts from a checkpoint. Commits any pre-committed transactions that
    /// the checkpoint covers, and aborts all later ones.
    fn recover(&mut self, restored: Option<u64>, arrival: &Arrival, update: &mut SinkUpdate) {
        let before = restored.and_then(|restored| self.barriers.get(&restored));
        update.replayed += self.given - before.copied().unwrap_or(0);
        if let Some(restored) = restored {
            self.commit(restored, arrival, update);
        }
        self.prepared.clear();
        self.open.clear();
        self.since = arrival.at;
    }

    /// Whether the stream has ended and none of its records is still uncommitted.
    fn is_complete(&self) -> bool {
        let is_empty = |buffers: &[Buffer]| buffers.iter().all(|buffer| buffer.records.is_empty());
        let mut prepared = self.prepared.values();
        self.ended.is_some()
            && is_empty(&self.open)
            && prepared.all(|(_, buffers)| is_empty(buffers))
    }
}

impl ExternalSink {
    pub(super) fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Records { way, number, buffer } => {
                self.on_records(from, way, number, buffer, fx);
            }
            Message::Judge { salt, savepoints } => {
                if !self.is_judged && self.is_complete(savepoints, fx) {
                    self.is_judged = true;
                    result_check::check_results(self, savepoints, salt, fx);
                }
                if self.is_judged {
                    fx.send(from, Message::Judged);
                }
            }
            Message::Ask { call, lookup } => {
                let of_key = (lookup.key, EventTime::MIN)..;
                let first = |table: &Table| {
                    let ((key, _), row) = table.range(of_key.clone()).next()?;
                    (*key == lookup.key).then_some(row.greatest)
                };
                let value = self.tables.values().find_map(first).unwrap_or(0);
                fx.send(from, Message::Answer { call, value });
            }
            _ => {}
        }
    }

    /// Recovers from disk by loading the last compacted state and replaying the buffers logged
    /// after it.
    pub(super) fn boot(records: &[&DiskRecord], config: &Config) -> ExternalSink {
        let mut outlet = ExternalSink::default();
        for record in records {
            match record {
                DiskRecord::Results(kept) => outlet = (**kept).clone(),
                DiskRecord::Taken(arrival, buffer) => {
                    drop(outlet.apply(config, arrival, buffer.clone(), false));
                }
                _ => {}
            }
        }
        outlet
    }

    /// Logs and applies a buffer from a sink task, and acknowledges it once it is durable.
    fn on_records(
        &mut self,
        from: NodeId,
        way: ChannelId,
        number: u64,
        buffer: Buffer,
        fx: &mut Fx<'_>,
    ) {
        let key = (way.savepoints, way.channel);
        let is_old = self.pipes.get(&key).is_some_and(|pipe| way.attempt < pipe.attempt);
        if is_old || self.pipes.keys().any(|(savepoints, _)| *savepoints > way.savepoints) {
            return; // Fence off sink tasks of cancelled attempts.
        }
        let config = fx.config();
        let too_short = config.checkpoint_interval().unwrap_or_default();
        let patience = mutant!(fx, Bug::TransactionTimesOut, config.transaction_timeout, too_short);
        let arrival = Arrival { way, number, at: fx.now(), patience };
        fx.append(DiskRecord::Taken(arrival, buffer.clone()));
        let appends = mutant!(fx, Bug::OverwritesAppend, false, true);
        let update = self.apply(config, &arrival, buffer, appends);
        let visible = update.visible.iter().map(|buffer| buffer.records.len() as u64);
        fx.count("results", visible.sum());
        fx.count("results_replayed", update.replayed);
        fx.count("transactions_timed_out", update.timed_out);
        let graph = config.graph(way.savepoints as usize);
        let task = graph.channels[way.channel as usize].from;
        let (name, partition) = (&graph.vertex_of(task).name, output_partition(graph, task));
        for buffer in &update.visible[..update.visible.len() - update.from_old_graph] {
            let latencies = buffer
                .born
                .latencies(LocalTime(fx.elapsed().0))
                .filter(|_| !buffer.records.is_empty());
            if let Some(latencies) = latencies {
                fx.output(name, partition, buffer.records.len() as u64, latencies);
            }
        }
        self.written += 1;
        if self.written >= COMPACT_EVERY {
            self.written = 0;
            fx.rewrite(vec![DiskRecord::Results(Arc::new(self.clone()))]);
        }
        let pipe = self.pipes.get_mut(&key).expect("`apply` creates the pipe");
        if let Some((heard, limit)) = pipe.incoming.credit_update(config.channel_capacity()) {
            fx.send_synced(from, Message::Credit { way, heard, limit });
        }
    }

    /// Applies a received buffer, and any out-of-order buffers that it unblocks. Returns their
    /// effects.
    fn apply(
        &mut self,
        config: &Config,
        arrival: &Arrival,
        buffer: Buffer,
        appends: bool,
    ) -> SinkUpdate {
        let graph = config.graph(arrival.way.savepoints as usize);
        let from = graph.channels[arrival.way.channel as usize].from;
        let mut all = SinkUpdate::default();
        let Some(sink) = graph.sink(from) else { return all };
        let operator = graph.tasks[from].operator;
        let pipe = self.pipes.entry((arrival.way.savepoints, arrival.way.channel)).or_default();
        if arrival.way.attempt > pipe.attempt {
            (pipe.attempt, pipe.incoming) = (arrival.way.attempt, Incoming::default());
        }
        pipe.incoming.receive(arrival.number, buffer, |_| {});
        let mut resumes = None;
        while let Some(buffer) = pipe.incoming.pop() {
            if let Some(Mark::Resume(restored)) = buffer.mark {
                resumes = Some(restored);
            }
            let update = pipe.process(sink, buffer, arrival);
            all.visible.extend(update.visible);
            (all.replayed, all.timed_out) =
                (all.replayed + update.replayed, all.timed_out + update.timed_out);
        }
        self.publish(operator, sink, &all, appends);
        if let Some(restored) = resumes {
            self.close_old_pipes(config, restored, arrival, &mut all);
        }
        all
    }

    /// Adds the newly visible records to a sink operator's table.
    fn publish(&mut self, operator: usize, sink: Sink, update: &SinkUpdate, appends: bool) {
        let table = self.tables.entry(operator).or_default();
        let overwrites = sink == Sink::Idempotent && !appends;
        for buffer in &update.visible {
            buffer.records.iter().for_each(|record| oracle::add(table, record, overwrites));
        }
        *self.again.entry(operator).or_default() += update.replayed;
    }

    /// Closes the connections of sink tasks from before a rescaling, and resolves their
    /// transactions as after a failure.
    fn close_old_pipes(
        &mut self,
        config: &Config,
        restored: Option<u64>,
        arrival: &Arrival,
        all: &mut SinkUpdate,
    ) {
        let now = self.pipes.split_off(&(arrival.way.savepoints, 0));
        for ((savepoints, channel), mut pipe) in std::mem::replace(&mut self.pipes, now) {
            let graph = config.graph(savepoints as usize);
            let from = graph.channels[channel as usize].from;
            let (Some(sink), mut update) = (graph.sink(from), SinkUpdate::default()) else {
                continue;
            };
            pipe.recover(restored, arrival, &mut update);
            self.publish(graph.tasks[from].operator, sink, &update, false);
            all.from_old_graph += update.visible.len();
            all.visible.extend(update.visible);
            (all.replayed, all.timed_out) =
                (all.replayed + update.replayed, all.timed_out + update.timed_out);
        }
    }

    /// Whether the output of every sink task in the current job graph is complete.
    fn is_complete(&self, savepoints: usize, fx: &Fx<'_>) -> bool {
        let graph = fx.config().graph(savepoints);
        let sinks = graph.channels.iter().filter(|channel| channel.to.is_none()).count();
        let is_current = |key: &(u32, u32)| key.0 as usize == savepoints;
        let pipes = self.pipes.iter().filter(|(key, _)| is_current(key));
        let over = pipes.filter(|(_, pipe)| pipe.is_complete()).count();
        over == sinks
    }

    /// Returns an upper bound on the total value of the records dropped as late upstream of a sink
    /// operator.
    pub(super) fn late_value(&self, operator: usize, savepoints: usize, config: &Config) -> i64 {
        let graph = config.graph(savepoints);
        let is_of_operator = |(version, channel): &(u32, u32)| {
            let from = graph.channels.get(*channel as usize).map(|channel| channel.from);
            *version as usize == savepoints
                && from.is_some_and(|from| graph.tasks[from].operator == operator)
        };
        let pipes = self.pipes.iter().filter(|(key, _)| is_of_operator(key));
        pipes.filter_map(|(_, pipe)| pipe.ended).fold(0, i64::saturating_add)
    }

    pub(super) fn view(&self, view: &mut rehearsal_sim::view::View) {
        let rows = self.tables.values().flat_map(Table::values);
        let results: u64 = rows.map(|row| row.results).sum();
        view.field("results", results);
        view.replay_field("job::results", results);
    }
}

// Names from earlier releases.
#[doc(hidden)]
pub use ExternalSink as Outlet;
