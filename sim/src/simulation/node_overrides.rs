//! Optional per-node models: a processor that takes time, and clocks with offset or drift.
//!
//! A node without overrides bypasses them, which keeps its steps fast.

use std::sync::Arc;

use super::clock::Clocks;
use super::environment::Tag;
use super::event::UntypedEvent;
use super::host::{Input, State};
use super::network::MessageId;
use super::processor::{Processor, ProcessorModel, Task};
use super::queue::EventQueue;
use super::{Event, Node, Simulation};
use crate::effects::{BufferedEffect, Effect};
use crate::plan::WALL_START;
use crate::plan::{self, Plan};
use crate::protocol::{Message as _, NodeId};
use crate::random::{Purpose, Seed, Stream};
use crate::record::DropReason;
use crate::time::{LocalTime, SimTime, Span};

/// The optional processor and clock models of one node.
#[derive(Debug)]
pub(crate) struct NodeOverrides<P: State> {
    pub(crate) clocks: Option<Clocks>,
    pub(crate) processor: Option<Processor<P>>,
    /// While the process is starting, the index of the `FaultBand` that records the delay.
    pub(crate) starting: Option<usize>,
}

impl<P: State> Default for NodeOverrides<P> {
    fn default() -> NodeOverrides<P> {
        NodeOverrides { clocks: None, processor: None, starting: None }
    }
}

/// Each node's processor and clock settings from the plan. Empty if all nodes use the defaults.
#[derive(Debug)]
pub(crate) struct ClusterHardware(Vec<NodeHardware>);

#[derive(Debug)]
struct NodeHardware {
    processor: Option<Arc<ProcessorModel>>,
    clock: plan::Clock,
}

impl ClusterHardware {
    pub(crate) fn compile(plan: &Plan) -> ClusterHardware {
        let plain = (plan::Processor::default(), plan::Clock::default());
        let settings = plan.settings();
        let compile = |processor: &plan::Processor, cpu: &plan::Cpu| {
            (*processor != plain.0 || cpu.cores != 1 || !cpu.costs.is_empty())
                .then(|| Arc::new(ProcessorModel::compile(processor, cpu)))
        };
        let shared = compile(&plan.processor, &settings.cpu);
        let node_hardware = |node: &plan::PlannedNode| NodeHardware {
            processor: match (node.processor.as_ref(), settings.node_cpus.get(&node.name)) {
                (None, None) => shared.clone(),
                (own, cpu) => compile(own.unwrap_or(&plan.processor), cpu.unwrap_or(&settings.cpu)),
            },
            clock: node.clock.unwrap_or(plan.clock),
        };
        let hardware: Vec<NodeHardware> = plan.nodes.iter().map(node_hardware).collect();
        let is_plain = |node_hardware: &NodeHardware| {
            node_hardware.processor.is_none() && node_hardware.clock == plain.1
        };
        ClusterHardware(if hardware.iter().all(is_plain) { Vec::new() } else { hardware })
    }

    /// Creates a node's overrides at the start of a run, or returns `None` if it needs none.
    pub(crate) fn overrides<P: State>(
        &self,
        node: usize,
        rng_key: u32,
        seed: Seed,
    ) -> Option<Box<NodeOverrides<P>>> {
        let NodeHardware { processor, clock } = self.0.get(node)?;
        let processor = processor.clone().map(|compiled| Processor::new(compiled, rng_key, seed));
        let clocks = (*clock != plan::Clock::default()).then(|| {
            let mut stream = Stream::new(seed, Purpose::Clock, rng_key);
            let offset = clock.offset.draw(&mut stream);
            Clocks::new(offset, clock.drift.draw(&mut stream))
        });
        (processor.is_some() || clocks.is_some())
            .then(|| Box::new(NodeOverrides { clocks, processor, starting: None }))
    }
}

impl<P: State> Node<P> {
    pub(super) fn overrides(&mut self) -> &mut NodeOverrides<P> {
        self.overrides.get_or_insert_default()
    }

    pub(crate) fn processor(&self) -> Option<&Processor<P>> {
        self.overrides.as_ref()?.processor.as_ref()
    }

    pub(crate) fn processor_mut(&mut self) -> Option<&mut Processor<P>> {
        self.overrides.as_mut()?.processor.as_mut()
    }

    /// The offset and the drift of the node's clock; empty if it has neither.
    pub(super) fn clock_error(&self) -> String {
        let clocks = self.overrides.as_ref().and_then(|overrides| overrides.clocks.as_ref());
        clocks.map_or(String::new(), Clocks::describe_error)
    }

    /// Simulated time minus the time for which the monotonic clock was paused.
    #[inline(always)]
    pub(super) fn running_time(&self, now: SimTime) -> SimTime {
        SimTime(self.clock_stopped().unwrap_or(now).0 - self.paused_total.0)
    }

    #[cold]
    pub(crate) fn drifting_clock(&self, running_time: u64) -> LocalTime {
        let clocks = self.overrides.as_ref().and_then(|overrides| overrides.clocks.as_ref());
        clocks.map_or(LocalTime(running_time), |clocks| clocks.monotonic(SimTime(running_time)))
    }

    /// Reads the node's wall clock.
    #[inline(always)]
    pub(crate) fn wall(&self, now: SimTime) -> LocalTime {
        match &self.overrides {
            None => LocalTime(WALL_START.saturating_add(now.0)),
            Some(overrides) => overrides.wall(now),
        }
    }

    /// The first instant from `now` on at which the monotonic clock reaches `reading`, assuming no
    /// further pause.
    pub(crate) fn when(&self, now: SimTime, reading: LocalTime) -> SimTime {
        let running_time = self.running_time(now);
        let clocks = self.overrides.as_ref().and_then(|overrides| overrides.clocks.as_ref());
        let reached = clocks.map_or(SimTime(reading.0), |clocks| clocks.when(reading));
        now.after(Span(reached.0.saturating_sub(running_time.0)))
    }
}

impl<P: State> NodeOverrides<P> {
    #[cold]
    fn wall(&self, now: SimTime) -> LocalTime {
        let right = || LocalTime(WALL_START.saturating_add(now.0));
        self.clocks.as_ref().map_or_else(right, |clocks| clocks.wall(now))
    }
}

impl<P: State> Simulation<'_, P> {
    /// Delivers a message to a node with overrides, or drops it if the processor's queue is full.
    #[inline(never)]
    pub(super) fn arrive_with_overrides(&mut self, msg_id: MessageId, body: P::Message) {
        let id = msg_id.to();
        let env = &mut self.env;
        // A full queue drops only datagrams. A message on a connection is kept, as if it waited in
        // the socket's receive buffer.
        let is_full = self.nodes[id.index()].processor().is_some_and(Processor::is_full);
        if is_full
            && env.transport.as_ref().is_none_or(|it| it.has_streams && body.stream().is_none())
        {
            env.messages.dropped.overflow += 1;
            env.count("processor_overflows", 1);
            env.record_drop(msg_id, QUEUE_FULL_CODE, DropReason::InboxFull);
            return;
        }
        env.messages.delivered += 1;
        env.digest_message(Tag::Deliver, msg_id, 0);
        if env.tracer.is_some() {
            env.trace_delivery(msg_id, &body, self.nodes[id.index()].wait_reason());
        }
        if self.env.faults.triggers.on_messages {
            self.engine().message_delivered(msg_id);
        }
        self.enqueue_input(id, Input::Message { from: msg_id.from(), body });
    }

    /// Whether a node's processor queue is too full for a call. If so, counts an overflow.
    pub(super) fn rejects_call(&mut self, id: NodeId) -> bool {
        let is_full = self.nodes[id.index()].processor().is_some_and(Processor::is_full);
        if is_full {
            self.env.count("processor_overflows", 1);
        }
        is_full
    }

    /// Queues an input for a node's processor, or runs the step immediately if it takes no time.
    #[inline(never)]
    pub(super) fn enqueue_input(&mut self, id: NodeId, input: Input<P>) {
        let (now, row) = (self.env.now, self.row());
        let node = &mut self.nodes[id.index()];
        let paused = node.paused.is_some();
        let Some(processor) = node.processor_mut().filter(|p| paused || !p.is_instant()) else {
            return self.step_now(id, input);
        };
        processor.enter(now, input, row);
        self.run_processor(id);
        let waiting = self.nodes[id.index()].processor().map_or(0, Processor::waiting);
        if waiting as u64 > self.plan.limits.waiting {
            self.engine().report_inbox_limit(id);
        }
        let max = self.env.gauges.entry("processor_queue", 0);
        *max = (*max).max(i64::try_from(waiting).unwrap_or(i64::MAX));
    }

    /// Assigns queued inputs to free cores, and runs the cores unless the node is paused.
    pub(super) fn run_processor(&mut self, id: NodeId) {
        let (node, now) = (&mut self.nodes[id.index()], self.env.now);
        let paused = node.paused.is_some();
        let Some(processor) = node.processor_mut() else { return };
        processor.dispatch();
        self.env.node_metrics.processor_queue(now, id, processor.waiting());
        while !paused && let Some((core, left)) = processor.cores.next_suspended() {
            let ends = self.queue.push(now.after(left), Event::Untyped(UntypedEvent::Served(id)));
            processor.cores.run(core, now, ends);
        }
    }

    /// Handles a core that has finished: completes its job and any finished jobs that were ordered
    /// behind it, then starts the next queued inputs.
    pub(super) fn served(&mut self, id: NodeId) {
        let now = self.env.now;
        self.nodes[id.index()]
            .processor_mut()
            .expect("only a processor schedules this event")
            .cores
            .complete(now);
        while let Some(processor) = self.nodes[id.index()].processor_mut()
            && !self.env.stopped
        {
            let env = &self.env;
            let is_ordered = |peer| {
                peer == id
                    || env.transport.is_some()
                    || env.network.is_fifo(peer, id, env.metadata.messages.len())
            };
            let Some(job) = processor.take_completed(now, is_ordered) else { break };
            self.env.digest(Tag::Served, u64::from(id.0), processor.waiting() as u64, 0);
            self.env.causes(|causes| causes.set_current(job.row));
            match job.task {
                Task::Step(input) => self.step_now(id, input),
                Task::Output(effects) => self.apply_deferred(id, effects),
            }
        }
        self.run_processor(id);
    }

    /// Occupies a core for the processing time that a step declared. The step's remaining output is
    /// taken out of `rest` and deferred until then.
    #[cold]
    #[inline(never)]
    pub(super) fn begin_work(&mut self, id: NodeId, work: Span, rest: &mut [BufferedEffect<P>]) {
        if self.env.is_scripted {
            return;
        }
        let mut output = Vec::new();
        for recorded in rest {
            if let Effect::Send { .. }
            | Effect::Reply { .. }
            | Effect::Connect(_)
            | Effect::Close(_)
            | Effect::Stream(_)
            | Effect::Work(_) = recorded.effect
            {
                let done = BufferedEffect { effect: Effect::Done, held: false };
                output.push(std::mem::replace(recorded, done));
            }
        }
        self.engine().ensure_processor(id);
        let (now, row) = (self.env.now, self.row());
        let processor =
            self.nodes[id.index()].processor_mut().expect("the processor was just added");
        processor.extend(now, work, Task::Output(output), row);
        self.run_processor(id);
    }

    /// Discards the queued and running jobs of a process that has ended.
    pub(super) fn discard_processor_jobs(&mut self, id: NodeId) {
        let now = self.env.now;
        let Some(processor) = self.nodes[id.index()].processor_mut() else { return };
        let (ends, lost) = processor.crash(now);
        for event in ends {
            self.queue.cancel(event);
        }
        // These inputs were already delivered, so they do not count as dropped messages.
        if lost > 0 {
            self.env.count("inputs_lost", lost as u64);
        }
    }

    /// Discards a fired timer that is cancelled or re-armed while it waits for the processor.
    #[cold]
    pub(super) fn discard_fired_timer(&mut self, id: NodeId, timer: &P::Timer) {
        let now = self.env.now;
        if let Some(processor) = self.nodes[id.index()].processor_mut() {
            processor.forget(now, timer);
        }
    }
}

/// The digest's code for a message dropped at a full processor queue.
const QUEUE_FULL_CODE: u64 = 10;
