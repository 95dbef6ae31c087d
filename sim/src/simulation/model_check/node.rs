//! One node's process, timers and disk. Effects are applied in the same order as in `steps.rs`.

use std::collections::VecDeque;

use super::Property;
use super::history::Completion;
use super::intern::Interner;
use super::transitions::{NodeSummary, Route, Transitions};
use super::typed::{Host, Request};
use crate::history::CallId;
use crate::plan::{Order, Plan};
use crate::protocol::NodeId;
use crate::service::Outcome;
use crate::simulation::run::LIVELOCK_LIMIT;
use rehearsal_core::hash::Map;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Input {
    Boot,
    Message(u32),
    Timer(u32),
    Call { id: u32, operation: u32 },
    Sync,
    Crash,
}

/// An effect of a step that is visible outside its node.
#[derive(Clone, Copy)]
pub(super) enum Output {
    Send(u32),
    Monitor(u32),
    /// Evaluates the invariants declared with `Checks`, using `memory` as the node's in-memory
    /// state.
    Check {
        event: Option<u32>,
        memory: Option<u32>,
    },
    Complete(u32),
    Violation(&'static str),
}

/// The result of an input and of the messages that the node then sends to itself.
pub(super) struct Step {
    pub(super) next: u32,
    pub(super) outputs: Box<[Output]>,
}

/// An effect with interned contents.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Effect {
    Send(Envelope),
    Reply(CallId, Outcome<u32>),
    Note(u32),
    Arm(u32),
    Disarm(u32),
    Write(Write),
    Exit,
}

/// Truncates the log to `keep` records, then appends.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Write {
    pub(super) keep: usize,
    pub(super) records: Vec<u32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Envelope {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) kind: usize,
    pub(super) body: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Status {
    New,
    /// Running, with this in-memory state.
    Up(u32),
    Crashed,
    Exited,
}

impl Status {
    pub(super) fn memory(self) -> Option<u32> {
        if let Status::Up(memory) = self { Some(memory) } else { None }
    }
}

/// The state that the protocol's code depends on, apart from its input.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Process {
    pub(super) id: NodeId,
    pub(super) status: Status,
    pub(super) incarnation: u64,
    /// The position of the node's random streams.
    pub(super) streams: u32,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct Node {
    process: Process,
    durable: Vec<u32>,
    volatile: Volatile,
}

/// The timers, pending writes and held effects of a node, which a crash loses.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Volatile {
    /// The IDs of the armed timers, sorted.
    timers: Vec<u32>,
    pending: Vec<Write>,
    /// The number of pending writes that the sync in progress covers.
    syncing: usize,
    /// Effects, each with the number of pending writes that it waits for.
    held: Vec<(usize, Effect)>,
}

/// Every node state seen so far. The lowest IDs are the states of the nodes before they boot.
pub(super) struct Nodes<'a> {
    plan: &'a Plan,
    states: Interner<Node>,
    pub(super) envelopes: Interner<Envelope>,
    pub(super) completions: Interner<Completion>,
    /// The channel ID of each FIFO link, which is the ID of the first message seen on it.
    channels: Map<(NodeId, NodeId), u32>,
    output_bytes: usize,
}

impl<'a> Nodes<'a> {
    pub(super) fn new(plan: &'a Plan) -> Nodes<'a> {
        let (mut states, envelopes, completions, channels): (Interner<Node>, _, _, _) =
            Default::default();
        for id in (0..).map(NodeId).take(plan.nodes.len()) {
            let process = Process { id, status: Status::New, incarnation: 0, streams: id.0 };
            states.intern(Node { process, durable: Vec::new(), volatile: Volatile::default() });
        }
        Nodes { plan, states, envelopes, completions, channels, output_bytes: 0 }
    }

    pub(super) fn step(&mut self, host: &mut dyn Host, node: u32, input: Input) -> Step {
        let node = self.states[node].clone();
        let mut stepper =
            Stepper { all: self, host, node, outputs: Vec::new(), loopback: VecDeque::new() };
        let result = stepper.handle(input);
        let Stepper { node, mut outputs, .. } = stepper;
        outputs.extend(result.err().map(Output::Violation));
        self.output_bytes += size_of_val(&*outputs);
        Step { next: self.states.intern(node), outputs: outputs.into() }
    }

    /// Adds new node states and messages to the cache.
    pub(super) fn publish(&mut self, cache: &mut Transitions) {
        cache.nodes.extend(self.states.since(cache.nodes.len()).map(|node| NodeSummary {
            status: node.process.status,
            is_syncing: node.volatile.syncing > 0,
            timers: node.volatile.timers[..].into(),
        }));
        let (network, first) = (&self.plan.network, cache.routes.len());
        for (id, &Envelope { from, to, kind, .. }) in
            (0..).skip(first).zip(self.envelopes.since(first))
        {
            let rules = network.links.iter().filter(|rule| {
                (rule.from.contains(&from) && rule.to.contains(&to))
                    && (rule.messages.is_empty() || rule.messages.contains(&kind))
            });
            let is_fifo =
                rules.rev().find_map(|rule| rule.order).unwrap_or(network.order) == Order::Fifo;
            let channel = if is_fifo { *self.channels.entry((from, to)).or_insert(id) } else { id };
            cache.routes.push(Route { to: to.index(), channel, is_fifo });
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.states.bytes() + self.envelopes.bytes() + self.completions.bytes() + self.output_bytes
    }
}

/// A step in progress.
struct Stepper<'s, 'a> {
    all: &'s mut Nodes<'a>,
    host: &'s mut dyn Host,
    node: Node,
    outputs: Vec<Output>,
    /// Messages from the node to itself.
    loopback: VecDeque<Envelope>,
}

impl Stepper<'_, '_> {
    fn handle(&mut self, input: Input) -> Result<(), Property> {
        match input {
            Input::Boot => self.run(Request::Boot(&self.node.durable.clone()))?,
            Input::Message(_) if self.node.process.status.memory().is_none() => {}
            Input::Message(id) => self.run(Request::Message(self.all.envelopes[id]))?,
            Input::Timer(timer) => {
                self.apply(Effect::Disarm(timer));
                self.run(Request::Timer(timer))?;
            }
            Input::Call { id, operation } => {
                self.run(Request::Call(CallId(id.into()), operation))?;
            }
            Input::Sync => self.finish_sync(),
            Input::Crash => self.stop(Status::Crashed),
        }
        for _ in 0..LIVELOCK_LIMIT {
            let Some(envelope) = self.loopback.pop_front() else { return Ok(()) };
            self.run(Request::Message(envelope))?;
        }
        Err("livelock")
    }

    fn run(&mut self, request: Request<'_>) -> Result<(), Property> {
        let effects = self.host.run(&mut self.node.process, request)?;
        let exits = effects.iter().any(|(effect, _)| *effect == Effect::Exit);
        for (effect, is_held) in effects {
            let Volatile { pending, held, .. } = &mut self.node.volatile;
            if is_held && !pending.is_empty() {
                held.push((pending.len(), effect));
            } else {
                self.apply(effect);
            }
        }
        if exits {
            self.stop(Status::Exited);
        } else if self.node.volatile.syncing == 0 {
            self.node.volatile.syncing = self.node.volatile.pending.len();
        }
        self.check(None);
        Ok(())
    }

    fn apply(&mut self, effect: Effect) {
        let Volatile { timers, pending, .. } = &mut self.node.volatile;
        match effect {
            Effect::Send(envelope) if envelope.to == envelope.from => {
                self.loopback.push_back(envelope);
            }
            Effect::Send(envelope) => {
                self.outputs.push(Output::Send(self.all.envelopes.intern(envelope)));
            }
            Effect::Reply(call, outcome) => self.complete(Some(call), outcome),
            Effect::Note(event) => {
                self.outputs.push(Output::Monitor(event));
                self.check(Some(event));
            }
            Effect::Arm(timer) => {
                if let Err(index) = timers.binary_search(&timer) {
                    timers.insert(index, timer);
                }
            }
            Effect::Disarm(timer) => timers.retain(|other| *other != timer),
            Effect::Write(write) => pending.push(write),
            Effect::Exit => {}
        }
    }

    fn finish_sync(&mut self) {
        let Node { durable, volatile, .. } = &mut self.node;
        let synced = volatile.syncing;
        for Write { keep, records } in volatile.pending.drain(..synced) {
            durable.truncate(keep);
            durable.extend(records);
        }
        volatile.syncing = volatile.pending.len();
        for (awaited, effect) in std::mem::take(&mut volatile.held) {
            match awaited.saturating_sub(synced) {
                0 => self.apply(effect),
                left => self.node.volatile.held.push((left, effect)),
            }
        }
    }

    fn stop(&mut self, status: Status) {
        self.node.process.status = status;
        self.node.process.incarnation += 1;
        self.node.volatile = Volatile::default();
        self.loopback.clear();
        self.complete(None, Outcome::Unknown);
    }

    fn complete(&mut self, call: Option<CallId>, outcome: Outcome<u32>) {
        let completion = Completion { node: self.node.process.id, call, outcome };
        self.outputs.push(Output::Complete(self.all.completions.intern(completion)));
    }

    fn check(&mut self, event: Option<u32>) {
        if self.host.has_checks() {
            self.outputs.push(Output::Check { event, memory: self.node.process.status.memory() });
        }
    }
}
