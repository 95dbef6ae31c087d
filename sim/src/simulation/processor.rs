//! A node's processor: one FIFO queue that feeds one or more cores.
//!
//! Two identities are asserted at the end of a run: Little's law, and that the cores' busy time
//! equals the work they did.

use std::collections::VecDeque;
use std::sync::Arc;

use rehearsal_core::sorted::SortedMap;

use super::host::{Input, State};
use super::littles_law::LittlesLawCheck;
use super::queue::Handle;
use crate::distribution::{Distribution, Sampler};
use crate::effects::BufferedEffect;
use crate::plan::{self, Cpu};
use crate::protocol::{Kinds as _, NodeId};
use crate::random::{Purpose, Seed, Stream};
use crate::time::{SimTime, Span};

/// A processor's settings, compiled once and shared by every seed.
#[derive(Debug)]
pub(crate) struct ProcessorModel {
    step: Option<Sampler>,
    costs: SortedMap<usize, Sampler>,
    cores: usize,
    queue: Option<u32>,
    cold_start: Option<Sampler>,
}

impl ProcessorModel {
    pub(crate) fn compile(plan: &plan::Processor, cpu: &Cpu) -> ProcessorModel {
        ProcessorModel {
            step: plan.step.as_ref().map(Distribution::compile),
            costs: cpu.costs.iter().map(|(kind, cost)| (*kind, cost.compile())).collect(),
            cores: cpu.cores.max(1) as usize,
            queue: plan.queue,
            cold_start: plan.cold_start.as_ref().map(Distribution::compile),
        }
    }
}

impl Default for ProcessorModel {
    fn default() -> ProcessorModel {
        ProcessorModel::compile(&plan::Processor::default(), &Cpu::default())
    }
}

/// What happens when a job completes.
#[derive(Debug)]
pub(crate) enum Task<P: State> {
    Step(Input<P>),
    /// The effects that are deferred until the step's declared processing time has passed.
    Output(Vec<BufferedEffect<P>>),
}

#[derive(Debug)]
pub(crate) struct Job<P: State> {
    pub(crate) task: Task<P>,
    /// The trace row of the input.
    pub(crate) row: Option<u64>,
    arrived: SimTime,
}

impl<P: State> Job<P> {
    fn timer(&self) -> Option<&P::Timer> {
        match &self.task {
            Task::Step(Input::Timer(timer)) => Some(timer),
            _ => None,
        }
    }

    fn peer(&self) -> Option<NodeId> {
        match self.task {
            Task::Step(
                Input::Message { from: peer, .. }
                | Input::Refused { to: peer, .. }
                | Input::Connection(peer, _)
                | Input::Stream(peer, ..),
            ) => Some(peer),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    /// Not started, or interrupted by a pause.
    Suspended,
    Running {
        since: SimTime,
        ends: Handle,
    },
    Done,
}

/// The progress of one busy core.
#[derive(Debug)]
struct Core {
    total: Span,
    /// The work that remained when the core last started or stopped running.
    left: Span,
    progress: Progress,
}

/// The busy cores of a processor, in the order in which their jobs began.
#[derive(Debug, Default)]
pub(crate) struct Cores {
    busy: Vec<Core>,
    busy_time: u128,
    work_done: u128,
}

impl Cores {
    /// The first suspended core and its remaining work.
    pub(crate) fn next_suspended(&self) -> Option<(usize, Span)> {
        let index = self.busy.iter().position(|core| core.progress == Progress::Suspended)?;
        Some((index, self.busy[index].left))
    }

    /// Runs a core until the event `ends`.
    pub(crate) fn run(&mut self, index: usize, now: SimTime, ends: Handle) {
        self.busy[index].progress = Progress::Running { since: now, ends };
    }

    /// Suspends all running cores, and returns the events to cancel.
    pub(crate) fn suspend(&mut self, now: SimTime) -> Vec<Handle> {
        (0..self.busy.len()).filter_map(|core| self.stop(core, now, Progress::Suspended)).collect()
    }

    /// Marks the core whose event has fired as done. Events of one instant fire in core order.
    pub(crate) fn complete(&mut self, now: SimTime) {
        let is_due = |core: &Core| match core.progress {
            Progress::Running { since, .. } => now.since(since) == core.left,
            _ => false,
        };
        let index = self.busy.iter().position(is_due).expect("a core finishes now");
        self.stop(index, now, Progress::Done);
    }

    fn stop(&mut self, index: usize, now: SimTime, next: Progress) -> Option<Handle> {
        let core = &mut self.busy[index];
        let Progress::Running { since, ends } = core.progress else { return None };
        let elapsed = now.since(since);
        self.busy_time += u128::from(elapsed.0);
        (core.left, core.progress) = (core.left - elapsed, next);
        Some(ends)
    }

    fn release(&mut self, index: usize) {
        self.work_done += u128::from(self.busy.remove(index).total.0);
    }

    /// Abandons all work, and returns the events to cancel.
    fn clear(&mut self, now: SimTime) -> Vec<Handle> {
        let events = self.suspend(now);
        for core in self.busy.drain(..) {
            self.work_done += u128::from((core.total - core.left).0);
        }
        events
    }

    fn close(&mut self, name: &str, now: SimTime) {
        self.clear(now);
        let Cores { busy_time, work_done, .. } = self;
        assert_eq!(
            busy_time, work_done,
            "utilisation of the processor of {name}: it was busy for {busy_time} ns and did \
             {work_done} ns of work"
        );
    }
}

#[derive(Debug)]
pub(crate) struct Processor<P: State> {
    model: Arc<ProcessorModel>,
    /// Active `slow` faults, oldest first. The last one applies.
    slow: Vec<(usize, Arc<Sampler>)>,
    rng: Stream,
    starts: Stream,
    pub(crate) cores: Cores,
    /// The job of each busy core.
    running: Vec<Job<P>>,
    waiting: VecDeque<Job<P>>,
    waiting_timers: usize,
    littles_law: LittlesLawCheck,
}

impl<P: State> Processor<P> {
    pub(crate) fn new(model: Arc<ProcessorModel>, rng_key: u32, seed: Seed) -> Processor<P> {
        Processor {
            model,
            slow: Vec::new(),
            rng: Stream::new(seed, Purpose::Processor, rng_key),
            starts: Stream::new(seed, Purpose::Start, rng_key),
            cores: Cores::default(),
            running: Vec::new(),
            waiting: VecDeque::new(),
            waiting_timers: 0,
            littles_law: LittlesLawCheck::default(),
        }
    }

    /// Whether an input can bypass the processor.
    pub(crate) fn is_instant(&self) -> bool {
        self.model.step.is_none()
            && self.running.is_empty()
            && self.slow.is_empty()
            && self.model.costs.is_empty()
    }

    /// Whether all cores are occupied.
    pub(crate) fn is_busy(&self) -> bool {
        self.running.len() >= self.model.cores
    }

    /// Whether the queue has no room for a message or a call.
    pub(crate) fn is_full(&self) -> bool {
        self.is_busy() && self.model.queue.is_some_and(|room| self.waiting() >= room as usize)
    }

    pub(crate) fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Samples the startup delay, if there is one.
    pub(crate) fn cold_start(&mut self) -> Option<Span> {
        let delay = self.model.cold_start.as_ref()?;
        Some(Span(delay.draw(self.starts.next_u64())))
    }

    /// Appends an input to the queue.
    pub(crate) fn enter(&mut self, now: SimTime, input: Input<P>, row: Option<u64>) {
        self.littles_law.enter(now);
        self.waiting_timers += usize::from(matches!(input, Input::Timer(_)));
        self.waiting.push_back(Job { task: Task::Step(input), row, arrived: now });
    }

    /// Assigns queued inputs to free cores, which start suspended.
    pub(crate) fn dispatch(&mut self) {
        while !self.is_busy()
            && let Some(job) = self.waiting.pop_front()
        {
            self.waiting_timers -= usize::from(job.timer().is_some());
            let by_kind = match &job.task {
                Task::Step(Input::Message { body, .. }) => self.model.costs.get(&body.kind()),
                _ => None,
            };
            let slow = self.slow.last().map(|(_, cost)| &**cost);
            let cost = slow.or(by_kind).or(self.model.step.as_ref());
            let work = cost.map_or(Span::ZERO, |cost| Span(cost.draw(self.rng.next_u64())));
            self.occupy(job, work);
        }
    }

    /// Keeps the core that ran the current step busy for the time that the step passed to
    /// `Effects::work`.
    pub(crate) fn extend(&mut self, now: SimTime, work: Span, task: Task<P>, row: Option<u64>) {
        self.littles_law.enter(now);
        self.occupy(Job { task, row, arrived: now }, work);
    }

    fn occupy(&mut self, job: Job<P>, work: Span) {
        self.running.push(job);
        self.cores.busy.push(Core { total: work, left: work, progress: Progress::Suspended });
    }

    /// Removes the oldest completed job. If `is_ordered` holds for a peer, its inputs complete in
    /// arrival order: a finished job keeps its core until the earlier jobs from that peer are
    /// removed.
    pub(crate) fn take_completed(
        &mut self,
        now: SimTime,
        is_ordered: impl Fn(NodeId) -> bool,
    ) -> Option<Job<P>> {
        let is_blocked = |index: usize| {
            self.running[index].peer().is_some_and(|peer| {
                self.running[..index].iter().any(|job| job.peer() == Some(peer)) && is_ordered(peer)
            })
        };
        let index = (0..self.running.len()).find(|index| {
            self.cores.busy[*index].progress == Progress::Done && !is_blocked(*index)
        })?;
        self.cores.release(index);
        let job = self.running.remove(index);
        self.littles_law.leave(now, job.arrived);
        Some(job)
    }

    /// Discards all jobs. Returns the events to cancel and the number of jobs.
    pub(crate) fn crash(&mut self, now: SimTime) -> (Vec<Handle>, usize) {
        let lost = self.running.len() + self.waiting.len();
        for job in self.running.iter().chain(&self.waiting) {
            self.littles_law.leave(now, job.arrived);
        }
        self.running.clear();
        self.waiting.clear();
        self.waiting_timers = 0;
        (self.cores.clear(now), lost)
    }

    /// Discards a timer that has fired, because it was cancelled or armed again before its step.
    pub(crate) fn forget(&mut self, now: SimTime, timer: &P::Timer) {
        if self.model.cores > 1 {
            for job in self.running.iter_mut().filter(|job| job.timer() == Some(timer)) {
                job.task = Task::Output(Vec::new());
            }
        }
        if self.waiting_timers == 0 {
            return;
        }
        self.waiting.retain(|job| {
            let is_cancelled = job.timer() == Some(timer);
            if is_cancelled {
                self.littles_law.leave(now, job.arrived);
                self.waiting_timers -= 1;
            }
            !is_cancelled
        });
    }

    /// Discards deferred `_synced` effects, whose writes may have failed.
    pub(crate) fn discard_synced_output(&mut self) {
        for job in &mut self.running {
            if let Task::Output(effects) = &mut job.task {
                effects.retain(|effect| !effect.held);
            }
        }
    }

    /// Begins a `slow` fault. It does not affect running jobs.
    pub(crate) fn slow_down(&mut self, occurrence: usize, cost: Arc<Sampler>) {
        self.slow.push((occurrence, cost));
    }

    /// Ends a `slow` fault.
    pub(crate) fn speed_up(&mut self, occurrence: usize) {
        self.slow.retain(|(slow, _)| *slow != occurrence);
    }

    /// Corrupts the accounting, to test that [`Processor::close`] detects it.
    #[cfg(test)]
    pub(crate) fn plant(&mut self, work: u128) {
        self.cores.work_done += work;
    }

    /// Asserts the accounting identities at the end of a run.
    /// Returns the mean busy time of a core.
    pub(crate) fn close(&mut self, name: &str, now: SimTime) -> Span {
        self.cores.close(name, now);
        let inside = self.running.iter().chain(&self.waiting).map(|job| job.arrived);
        self.littles_law.clone().close(&format!("the processor of {name}"), now, inside);
        Span(u64::try_from(self.cores.busy_time / self.model.cores as u128).unwrap_or(u64::MAX))
    }
}
