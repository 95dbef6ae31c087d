//! The job's master schedules tasks near their input, and repeats those that are slow or lost.

use std::ops::Range;
use std::sync::Arc;

use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::task::{Running, Task};
use super::words::Counts;
use super::{Attempt, MapLocations, Progress, Status, TaskId};
use crate::hadoop::config::millis;
use crate::hadoop::hdfs::Version;
use crate::hadoop::hdfs::placement::Layout;
use crate::hadoop::{Event, Fx, Hadoop, Message, Record, Role, Timer};

#[derive(Clone, Debug, Default)]
struct Node {
    version: Option<Version>,
    /// `None` once the node has expired.
    last_status: Option<LocalTime>,
    running: Vec<Running>,
    /// The maps whose input is on this node.
    local: Vec<TaskId>,
}

/// The map tasks or the reduce tasks.
#[derive(Debug, Default)]
struct Stage {
    ids: Range<TaskId>,
    done: usize,
    /// No task below this ID is pending.
    cursor: TaskId,
    stragglers: Vec<TaskId>,
    /// The number and total duration of successful attempts.
    successes: u64,
    total_ns: u64,
}

#[derive(Debug)]
pub(crate) struct Master {
    layout: Layout,
    nodes: Vec<Node>,
    tasks: Vec<Task>,
    /// Indexed by whether the tasks are reduces.
    stages: [Stage; 2],
    locations: MapLocations,
    output: Counts,
    last_attempt: u64,
    has_splits: bool,
    has_ended: bool,
}

impl Master {
    /// A restarted master recovers finished tasks from the job history, and runs the rest again.
    pub(crate) fn new(history: Vec<Record>, layout: Layout, fx: &mut Fx<'_>) -> Master {
        let maps = fx.config().input_blocks;
        let all = maps + fx.config().reduces;
        let node = Node { last_status: Some(fx.now()), ..Node::default() };
        let mut master = Master {
            nodes: vec![node; layout.nodes as usize],
            layout,
            tasks: vec![Task::default(); all as usize],
            stages: [0..maps, maps..all].map(|ids| Stage {
                cursor: ids.start,
                ids,
                ..Stage::default()
            }),
            locations: MapLocations(vec![None; maps as usize].into()),
            output: Counts::new(),
            last_attempt: fx.incarnation() << 32,
            has_splits: false,
            has_ended: false,
        };
        for record in history {
            master.apply(record);
        }
        fx.count("jobs_submitted", u64::from(fx.incarnation() == 0));
        fx.arm(Timer::Schedule, Span::ZERO);
        master
    }

    fn apply(&mut self, record: Record) {
        let Record::TaskSucceeded { task, node, output } = record else {
            self.has_ended = true;
            return;
        };
        let is_reduce = self.stages[1].ids.contains(&task);
        let was_done = std::mem::replace(&mut self.tasks[task as usize].is_done, true);
        self.stages[usize::from(is_reduce)].done += usize::from(!was_done);
        if is_reduce {
            self.output.extend(output);
        } else {
            Arc::make_mut(&mut self.locations.0)[task as usize] = Some(node);
        }
    }

    fn log(&mut self, record: Record, fx: &mut Fx<'_>) {
        fx.append(record.clone());
        self.apply(record);
    }

    pub(crate) fn step(&mut self, input: &Input<Hadoop>, fx: &mut Fx<'_>) {
        match input {
            Input::Message { from, body: Message::TaskStatus(_) } if self.has_ended => {
                fx.send_synced(*from, Message::JobEnded);
            }
            _ if self.has_ended => {}
            Input::Message { from, body: Message::TaskStatus(status) }
                if self.has_splits && Some(status.version) > self.nodes[from.index()].version =>
            {
                self.update(*from, status, fx);
                if !self.has_ended {
                    self.assign(*from, status.version, fx);
                }
            }
            Input::Message { body: Message::Splits(splits), .. } if !self.has_splits => {
                self.has_splits = true;
                for (map, holders) in (0..).zip(splits) {
                    for node in holders {
                        self.nodes[node.index()].local.push(map);
                    }
                }
            }
            Input::Timer(Timer::Schedule) => self.tick(fx),
            _ => {}
        }
    }

    fn tick(&mut self, fx: &mut Fx<'_>) {
        fx.arm(Timer::Schedule, millis(fx.config().status_ms));
        if !self.has_splits {
            return fx.all(Role::NameNode).for_each(|to| fx.send(to, Message::GetSplits));
        }
        let (now, expiry) = (fx.now(), millis(fx.config().worker_expiry_ms));
        for node in (0..self.layout.nodes).map(NodeId) {
            if self.nodes[node.index()]
                .last_status
                .take_if(|last| now.since(*last) >= expiry)
                .is_some()
            {
                self.lose_node(node, fx);
            }
        }
        if self.stages[0].done < self.locations.0.len() {
            let running = self.nodes.iter_mut().flat_map(|node| &mut node.running);
            running
                .filter(|run| run.is_reduce && run.progress.is_none())
                .for_each(|run| run.start = now);
        }
        self.find_stragglers(false, fx.config().speculative_maps, now);
        self.find_stragglers(true, fx.config().speculative_reduces, now);
        self.plot(fx);
    }

    fn running(&self, is_reduce: bool) -> impl Iterator<Item = &Running> {
        self.nodes
            .iter()
            .flat_map(|node| &node.running)
            .filter(move |run| run.is_reduce == is_reduce)
    }

    fn plot(&self, fx: &mut Fx<'_>) {
        for (lane, is_reduce) in [("map", false), ("reduce", true)] {
            let count = self.running(is_reduce).count() as u64;
            fx.series_max_level(&lane.into(), "Running tasks (attempts)", count);
        }
    }

    fn find_stragglers(&mut self, is_reduce: bool, is_enabled: bool, now: LocalTime) {
        let stage = &self.stages[usize::from(is_reduce)];
        let Some(mean) = stage.total_ns.checked_div(stage.successes).filter(|_| is_enabled) else {
            return;
        };
        // Hadoop's default caps: 10 attempts, 1% of all tasks or 10% of those running.
        let cap = (stage.ids.len() / 100).max(self.running(is_reduce).count() / 10).max(10);
        let used = self.running(is_reduce).filter(|run| run.is_speculative).count();
        let slow = self.running(is_reduce).filter(|run| run.is_straggler(Span(mean), now));
        let tasks =
            slow.map(|run| run.attempt.task).filter(|id| self.tasks[*id as usize].nodes.len() == 1);
        self.stages[usize::from(is_reduce)].stragglers =
            tasks.take(cap.saturating_sub(used)).collect();
    }

    fn update(&mut self, from: NodeId, status: &Status, fx: &mut Fx<'_>) {
        let node = &mut self.nodes[from.index()];
        node.last_status = Some(fx.now());
        if node.version.replace(status.version).is_some_and(|old| old.0 < status.version.0) {
            self.lose_node(from, fx);
        }
        status.fetch_failures.iter().for_each(|(map, host)| self.lose_output(*map, *host, fx));
        for (attempt, progress) in &status.attempts {
            let running = &mut self.nodes[from.index()].running;
            let Some(run) = running.iter_mut().find(|run| run.attempt == *attempt) else {
                continue;
            };
            let task = attempt.task;
            match progress {
                Progress::Input => {}
                Progress::Computing(part) => {
                    if run.progress.replace(*part).is_none() && run.is_reduce && !run.is_speculative
                    {
                        run.plot("reduce", fx);
                    }
                }
                Progress::Succeeded(output) => {
                    let stage = &mut self.stages[usize::from(run.is_reduce)];
                    stage.successes += 1;
                    stage.total_ns = stage.total_ns.saturating_add(fx.now().since(run.start).0);
                    fx.count("speculative_wins", run.is_speculative.into());
                    self.log(
                        Record::TaskSucceeded { task, node: from, output: output.clone() },
                        fx,
                    );
                    for node in self.tasks[task as usize].nodes.clone() {
                        self.stop(
                            node,
                            Some(task),
                            if node == from { "succeeded" } else { "killed" },
                            fx,
                        );
                    }
                }
                Progress::Failed => {
                    let config = fx.config();
                    let limit =
                        if run.is_reduce { config.reduce_attempts } else { config.map_attempts };
                    self.stop(from, Some(task), "failed", fx);
                    fx.count("failed_attempts", 1);
                    self.tasks[task as usize].failures += 1;
                    if self.tasks[task as usize].failures >= limit {
                        return self.end("jobs_failed", fx);
                    }
                }
            }
        }
        if self.stages[1].done == self.stages[1].ids.len() {
            fx.gauge("job_ms", (fx.now().0 / 1_000_000) as i64);
            fx.gauge("words", self.output.iter().map(|(_, count)| *count as i64).sum());
            fx.emit(Event::JobSucceeded(self.output.clone()));
            self.end("jobs_succeeded", fx);
        }
    }

    fn end(&mut self, metric: &'static str, fx: &mut Fx<'_>) {
        fx.count(metric, 1);
        self.log(Record::JobEnded, fx);
        (0..self.layout.nodes).for_each(|node| self.stop(NodeId(node), None, "killed", fx));
        self.plot(fx);
    }

    /// Ends a node's attempt of one task, or all its attempts.
    fn stop(&mut self, node: NodeId, task: Option<TaskId>, outcome: &'static str, fx: &mut Fx<'_>) {
        let running = &mut self.nodes[node.index()].running;
        for run in running.extract_if(.., |run| task.is_none_or(|task| task == run.attempt.task)) {
            run.plot(outcome, fx);
            self.tasks[run.attempt.task as usize].nodes.retain(|other| *other != node);
            let stage = &mut self.stages[usize::from(run.is_reduce)];
            stage.cursor = stage.cursor.min(run.attempt.task);
        }
    }

    fn lose_node(&mut self, node: NodeId, fx: &mut Fx<'_>) {
        self.stop(node, None, "lost", fx);
        self.stages[0].ids.clone().for_each(|map| self.lose_output(map, node, fx));
    }

    fn lose_output(&mut self, map: TaskId, host: NodeId, fx: &mut Fx<'_>) {
        if self.locations.0[map as usize] == Some(host) {
            Arc::make_mut(&mut self.locations.0)[map as usize] = None;
            self.tasks[map as usize].is_done = false;
            self.stages[0].done -= 1;
            self.stages[0].cursor = self.stages[0].cursor.min(map);
            fx.count("maps_reexecuted", 1);
        }
    }

    /// Fills the node's free slots.
    fn assign(&mut self, node: NodeId, version: Version, fx: &mut Fx<'_>) {
        // `mapreduce.job.reduce.slowstart.completedmaps` is 0.05.
        let may_reduce = self.stages[0].done * 20 >= self.locations.0.len();
        let reduce_slots = if may_reduce { fx.config().reduce_slots } else { 0 };
        for (is_reduce, slots) in [(false, fx.config().map_slots), (true, reduce_slots)] {
            let used =
                self.nodes[node.index()].running.iter().filter(|run| run.is_reduce == is_reduce);
            for _ in used.count()..slots as usize {
                let Some(task) = self.next_task(node, is_reduce, fx) else { break };
                if !is_reduce {
                    fx.count(self.locality(task, node), 1);
                }
                self.last_attempt += 1;
                let attempt = Attempt { id: self.last_attempt, task };
                let run = Running::launch(attempt, &mut self.tasks[task as usize], node, fx);
                self.nodes[node.index()].running.push(run);
            }
        }
        let running = &self.nodes[node.index()].running;
        let maps = running.iter().any(|run| run.is_reduce).then(|| self.locations.clone());
        let attempts = running.iter().map(|run| run.attempt).collect();
        fx.send(node, Message::Assignment { version, attempts, maps });
    }

    /// The nearest pending task, or else a straggler on another node.
    fn next_task(&mut self, node: NodeId, is_reduce: bool, fx: &Fx<'_>) -> Option<TaskId> {
        let stage = &mut self.stages[usize::from(is_reduce)];
        let is_pending = |id: &TaskId| self.tasks[*id as usize].is_pending();
        let first = (stage.cursor..stage.ids.end).find(is_pending);
        stage.cursor = first.unwrap_or(stage.ids.end);
        match first {
            None => {
                let mut stragglers = stage.stragglers.iter().copied();
                stragglers
                    .find(|id| matches!(self.tasks[*id as usize].nodes[..], [only] if only != node))
            }
            Some(_) if is_reduce || !fx.config().locality => first,
            Some(_) => self.nearby(node).find(is_pending).or(first),
        }
    }

    /// The maps whose input is on the node, then those with input in its rack.
    fn nearby(&self, node: NodeId) -> impl Iterator<Item = TaskId> {
        let nodes = std::iter::once(node.0).chain(self.layout.rack(node));
        nodes.flat_map(|id| &self.nodes[id as usize].local).copied()
    }

    fn locality(&self, map: TaskId, node: NodeId) -> &'static str {
        match self.nearby(node).position(|id| id == map) {
            Some(at) if at < self.nodes[node.index()].local.len() => "data_local_maps",
            Some(_) => "rack_local_maps",
            None => "off_rack_maps",
        }
    }

    pub(crate) fn view(&self, view: &mut View) {
        for (name, stage) in ["maps done", "reduces done"].into_iter().zip(&self.stages) {
            view.field(name, format_args!("{} of {}", stage.done, stage.ids.len()));
        }
        let done = self.stages.iter().map(|stage| format!("{} of {}", stage.done, stage.ids.len()));
        view.values(["maps done", "reduces done"].into_iter().zip(done));
    }
}
