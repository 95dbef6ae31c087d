//! Runs task attempts on a DataNode, and serves their map output.

use rehearsal_sim::protocol::{ConnectionEvent, Input, NodeId};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::shuffle::Shuffle;
use super::words::{self, Counts};
use super::{Attempt, MapLocations, Progress, Status, TaskId, partition};
use crate::hadoop::config::millis;
use crate::hadoop::hdfs::client::Client;
use crate::hadoop::hdfs::disk::Disk;
use crate::hadoop::hdfs::{Request, Version};
use crate::hadoop::{Fx, Hadoop, Message, Timer, is_failure, plot_transfer};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Reading,
    Shuffling,
    Computing { start: LocalTime, duration: Span },
    Spilling,
    Writing,
    Succeeded,
    Failed,
}

#[derive(Debug)]
struct Container {
    attempt: Attempt,
    /// The partition of a reduce task.
    partition: Option<u32>,
    phase: Phase,
    shuffle: Shuffle,
}

impl Container {
    /// Starts processing the input. The time varies at random by up to 10%.
    fn compute(&mut self, bytes: u64, fx: &mut Fx<'_>) {
        let duration = Span(1 + bytes * (900 + fx.pick(201)) / u64::from(fx.config().task_rate));
        self.phase = Phase::Computing { start: fx.now(), duration };
        fx.arm(Timer::Computed(self.attempt.id), duration);
    }

    fn continue_shuffle(&mut self, fx: &mut Fx<'_>) {
        self.shuffle.fetch(self.attempt, fx);
        if self.shuffle.is_complete() {
            self.compute(reduce_bytes(fx), fx);
        }
    }

    fn label(&self) -> String {
        let phase = match self.phase {
            Phase::Reading => ": reading",
            Phase::Shuffling => ": shuffling",
            Phase::Computing { .. } => "",
            Phase::Spilling | Phase::Writing => ": writing",
            Phase::Succeeded => ": done",
            Phase::Failed => ": failed",
        };
        let (kind, index) = self.partition.map_or(("map", self.attempt.task), |at| ("reduce", at));
        format!("{kind} {index}{phase}")
    }

    fn progress(&self, now: LocalTime) -> Progress {
        match self.phase {
            Phase::Reading | Phase::Shuffling => Progress::Input,
            Phase::Computing { start, duration } => {
                Progress::Computing((now.since(start).0 / duration.0.div_ceil(1000)).min(1000))
            }
            Phase::Spilling | Phase::Writing => Progress::Computing(1000),
            Phase::Succeeded => Progress::Succeeded(self.shuffle.counts.clone()),
            Phase::Failed => Progress::Failed,
        }
    }
}

fn reduce_bytes(fx: &Fx<'_>) -> u64 {
    fx.config().partition_bytes(fx.config().input_blocks as usize)
}

#[derive(Debug)]
pub(crate) struct Worker {
    master: NodeId,
    hdfs: Client,
    containers: Vec<Container>,
    /// Map output is not replicated, and a restart discards it.
    outputs: Vec<(TaskId, Counts)>,
    reported: Version,
    assigned: Version,
}

impl Worker {
    pub(crate) fn new(master: NodeId, hdfs: Client, fx: &mut Fx<'_>) -> Worker {
        fx.arm(Timer::TaskStatus, Span::ZERO..millis(fx.config().status_ms));
        let (version, (containers, outputs)) = ((fx.incarnation(), 0), Default::default());
        Worker { master, hdfs, containers, outputs, reported: version, assigned: version }
    }

    pub(crate) fn connection(
        &mut self,
        peer: NodeId,
        event: ConnectionEvent,
        disk: &mut Disk,
        fx: &mut Fx<'_>,
    ) {
        self.hdfs.connection(peer, event, fx);
        self.finish_io(disk, fx);
        if is_failure(event) {
            for id in Vec::from_iter(self.containers.iter().map(|c| c.attempt.id)) {
                self.fetched(id, peer, &[], fx);
            }
        }
    }

    fn finish_io(&mut self, disk: &mut Disk, fx: &mut Fx<'_>) {
        while let Some((id, outcome)) = self.hdfs.ended.pop() {
            self.advance(id, outcome == Outcome::Ok(()), disk, fx);
        }
    }

    pub(crate) fn step(&mut self, input: &Input<Hadoop>, disk: &mut Disk, fx: &mut Fx<'_>) {
        self.hdfs.step(input, fx);
        self.finish_io(disk, fx);
        match *input {
            Input::Timer(Timer::TaskStatus) => self.report(fx),
            Input::Timer(Timer::Computed(id)) => self.advance(id, true, disk, fx),
            Input::Refused { to, quote, .. } => self.fetched(quote, to, &[], fx),
            Input::Message { from, ref body } => match body {
                Message::Assignment { version, attempts, maps } if *version > self.assigned => {
                    self.assigned = *version;
                    self.assign(attempts, maps.as_ref(), fx);
                }
                Message::JobEnded => {
                    self.assign(&[], None, fx);
                    fx.disarm(Timer::TaskStatus);
                }
                Message::Fetch { attempt, maps } => {
                    let parts = self.parts(attempt.task, maps, fx);
                    let bytes = fx.config().partition_bytes(parts.len());
                    let read = disk.reserve(bytes, fx);
                    disk.send_at(
                        read,
                        from,
                        Message::MapOutput { attempt: attempt.id, parts, bytes },
                        fx,
                    );
                }
                Message::Streaming(id) => {
                    if let Some(reduce) = self.containers.iter_mut().find(|c| c.attempt.id == *id) {
                        reduce.shuffle.extend_deadline(from, fx);
                    }
                }
                Message::MapOutput { attempt, parts, bytes } => {
                    fx.count("shuffle_bytes", *bytes);
                    plot_transfer("shuffle", *bytes, fx);
                    self.fetched(*attempt, from, parts, fx);
                }
                _ => {}
            },
            _ => {}
        }
    }

    fn report(&mut self, fx: &mut Fx<'_>) {
        self.reported.1 += 1;
        let (mut attempts, mut fetch_failures) = (Vec::new(), Vec::new());
        for container in &mut self.containers {
            attempts.push((container.attempt, container.progress(fx.now())));
            fetch_failures.append(&mut container.shuffle.failures);
        }
        let status = Status { version: self.reported, attempts, fetch_failures };
        fx.send(self.master, Message::TaskStatus(status));
        fx.arm(Timer::TaskStatus, millis(fx.config().status_ms));
    }

    fn assign(&mut self, attempts: &[Attempt], maps: Option<&MapLocations>, fx: &mut Fx<'_>) {
        for killed in self.containers.extract_if(.., |c| !attempts.contains(&c.attempt)) {
            self.hdfs.cancel(killed.attempt.id);
            fx.disarm(Timer::Computed(killed.attempt.id));
        }
        for &attempt in attempts {
            if self.containers.iter().any(|container| container.attempt == attempt) {
                continue;
            }
            let partition = partition(attempt.task, fx);
            let (phase, maps) = if partition.is_some() {
                (Phase::Shuffling, fx.config().input_blocks)
            } else {
                self.hdfs.read(attempt.id, Request::LocateBlock(attempt.task), fx);
                (Phase::Reading, 0)
            };
            self.containers.push(Container {
                attempt,
                partition,
                phase,
                shuffle: Shuffle::new(maps),
            });
        }
        let Some(maps) = maps else { return };
        for container in self.containers.iter_mut().filter(|c| c.phase == Phase::Shuffling) {
            container.shuffle.update(container.attempt, maps, fx);
            container.continue_shuffle(fx);
        }
    }

    /// Ends an attempt's current phase.
    fn advance(&mut self, id: u64, is_ok: bool, disk: &mut Disk, fx: &mut Fx<'_>) {
        let Some(container) = self.containers.iter_mut().find(|c| c.attempt.id == id) else {
            return;
        };
        let (task, config) = (container.attempt.task, fx.config());
        container.phase = match container.phase {
            _ if !is_ok => Phase::Failed,
            Phase::Reading => return container.compute(config.block_size.into(), fx),
            Phase::Computing { .. } if partition(task, fx).is_some() => {
                // Each attempt writes its own file, whose ID is far above those of the workload's
                // files. The master commits one attempt per task.
                self.hdfs.append(id, u64::MAX - id, reduce_bytes(fx), 1, fx);
                Phase::Writing
            }
            Phase::Computing { .. } => {
                self.outputs.retain(|(map, _)| *map != task);
                self.outputs.push((task, words::map(task)));
                let written =
                    disk.reserve(config.partition_bytes(1) * u64::from(config.reduces), fx);
                fx.arm_synced(Timer::Computed(id), written.since(fx.now()));
                Phase::Spilling
            }
            _ => Phase::Succeeded,
        };
        if container.phase == Phase::Succeeded {
            self.report(fx);
        }
    }

    /// A reduce task's partition of those `maps` whose output is here.
    fn parts(&self, reduce: TaskId, maps: &[TaskId], fx: &Fx<'_>) -> Vec<(TaskId, Counts)> {
        let is_wanted =
            |word| Some(words::partition(word, fx.config().reduces)) == partition(reduce, fx);
        let part =
            |counts: &Counts| counts.iter().copied().filter(|pair| is_wanted(pair.0)).collect();
        let outputs = self.outputs.iter().filter(|(map, _)| maps.contains(map));
        outputs.map(|(map, counts)| (*map, part(counts))).collect()
    }

    fn fetched(&mut self, id: u64, host: NodeId, parts: &[(TaskId, Counts)], fx: &mut Fx<'_>) {
        let mut shuffling = self.containers.iter_mut().filter(|c| c.phase == Phase::Shuffling);
        if let Some(container) = shuffling.find(|container| container.attempt.id == id) {
            container.shuffle.receive(host, parts, fx);
            container.continue_shuffle(fx);
        }
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.queue("tasks", self.containers.len(), None);
        view.field("map outputs", self.outputs.len());
        view.tasks(self.containers.iter().map(Container::label));
    }
}
