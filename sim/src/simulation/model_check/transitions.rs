//! Computes the successors of a global state from cached results alone.

use super::history::Invocation;
use super::intern::map_bytes;
use super::node::{Input, Output, Status, Step};
use super::state::{Budget, State};
use super::{Bounds, Observed};
use rehearsal_core::hash::Map;

/// One step of an execution. Nodes are indexes; messages and timers are interned.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Boot,
    Call(Invocation),
    Deliver(u32),
    /// Delivers a message and leaves a copy in flight.
    Duplicate(u32),
    Drop(u32),
    Sync(usize),
    Fire(usize, u32),
    Crash(usize),
    Restart(usize),
}

/// The key of a result that is not cached yet.
#[derive(PartialEq, Eq)]
pub(super) enum Miss {
    Step(u32, Input),
    Monitors(u32, u32),
    Checks(u32, Option<u32>, Box<[Option<u32>]>),
    Calls(u32),
    Completion(u32, u32),
}

enum Stop {
    Miss(Miss),
    Violation(&'static str),
}

/// The part of a node's state that enables actions or is visible to invariants.
pub(super) struct NodeSummary {
    pub(super) status: Status,
    pub(super) is_syncing: bool,
    pub(super) timers: Box<[u32]>,
}

/// The delivery information of a message, including its channel. Only the oldest message of a
/// channel can be delivered. A FIFO link is one channel. On other links, each distinct message has
/// its own channel.
#[derive(Clone, Copy)]
pub(super) struct Route {
    pub(super) to: usize,
    pub(super) channel: u32,
    pub(super) is_fifo: bool,
}

/// The cached results of the invariants declared with `Checks`, for one state of those invariants
/// and one event.
#[derive(Default)]
pub(super) struct CheckResults {
    /// The result for all node states. Set only if the invariants read no node state.
    pub(super) always: Option<Observed>,
    pub(super) by_memories: Map<Box<[Option<u32>]>, Observed>,
}

/// The cached results of protocol steps and checks.
#[derive(Default)]
pub struct Transitions {
    node_count: usize,
    limits: [u8; 4],
    pub(super) nodes: Vec<NodeSummary>,
    pub(super) routes: Vec<Route>,
    pub(super) steps: Map<(u32, Input), Step>,
    pub(super) monitors: Map<(u32, u32), Observed>,
    pub(super) checks: Map<(u32, Option<u32>), CheckResults>,
    pub(super) check_bytes: usize,
    pub(super) calls: Map<u32, Vec<Invocation>>,
    pub(super) completions: Map<(u32, u32), Observed>,
}

/// A reusable buffer for the successors of one state.
#[derive(Default)]
pub struct Successors {
    bytes: Vec<u8>,
    /// The action that leads to each successor, and the successor's end in `bytes`.
    pub(super) edges: Vec<(Action, usize)>,
    pub(super) violation: Option<(u32, &'static str, Action)>,
    pub(super) misses: Vec<Miss>,
    next: State,
    current: State,
    /// The messages that the last action sent.
    pub(super) sent: Vec<u32>,
    memories: Vec<Option<u32>>,
}

impl Successors {
    /// The encoded successors that violate no property.
    #[inline]
    pub fn states(&self) -> impl Iterator<Item = &[u8]> {
        let mut start = 0;
        self.edges
            .iter()
            .map(move |(_, end)| &self.bytes[std::mem::replace(&mut start, *end)..*end])
    }

    /// The violated property, if any, and the number of faults and timeouts in the execution that
    /// violates it.
    pub fn violation(&self) -> Option<(u32, &'static str)> {
        self.violation.map(|(faults, property, _)| (faults, property))
    }
}

impl Transitions {
    pub(super) fn new(node_count: usize, bounds: Bounds) -> Transitions {
        let limits = [bounds.crashes, bounds.timers, bounds.duplicates, bounds.drops];
        Transitions { node_count, limits, ..Transitions::default() }
    }

    /// Computes the successors of an encoded state. Returns false if a result is not cached.
    pub fn expand(&self, encoded: &[u8], out: &mut Successors) -> bool {
        out.bytes.clear();
        out.edges.clear();
        out.misses.clear();
        out.violation = None;
        let mut state = std::mem::take(&mut out.current);
        state.decode(encoded, self.node_count);
        match self.calls.get(&state.observers.history) {
            Some(calls) => self.try_enabled(&state, calls, out),
            None => out.misses.push(Miss::Calls(state.observers.history)),
        }
        out.current = state;
        out.misses.is_empty()
    }

    /// Repeats an action of the last expansion, to fill [`Successors::sent`].
    pub(super) fn repeat(&self, action: Action, out: &mut Successors) {
        self.try_action(&std::mem::take(&mut out.current), action, None, out);
    }

    fn try_enabled(&self, state: &State, calls: &[Invocation], out: &mut Successors) {
        let mut enable = |action, budget: Option<Budget>| {
            if budget.is_none_or(|kind| state.used[kind as usize] < self.limits[kind as usize]) {
                self.try_action(state, action, budget, out);
            }
        };
        let summary = |node: usize| &self.nodes[state.nodes[node] as usize];
        for node in 0..self.node_count {
            let NodeSummary { status, is_syncing, timers } = summary(node);
            match status {
                Status::New => return enable(Action::Boot, None),
                Status::Up(_) => enable(Action::Crash(node), Some(Budget::Crashes)),
                Status::Crashed => enable(Action::Restart(node), None),
                Status::Exited => enable(Action::Restart(node), Some(Budget::Crashes)),
            }
            if *is_syncing {
                enable(Action::Sync(node), None);
            }
            timers.iter().for_each(|id| enable(Action::Fire(node, *id), Some(Budget::Timers)));
        }
        for call in calls.iter().filter(|call| summary(call.node.index()).status.memory().is_some())
        {
            enable(Action::Call(*call), None);
        }
        let mut previous = None;
        for &message in &state.messages {
            let route = self.route(message);
            if previous.replace(route.channel) != Some(route.channel) {
                enable(Action::Deliver(message), None);
                enable(Action::Duplicate(message), Some(Budget::Duplicates));
                if route.is_fifo {
                    enable(Action::Drop(message), Some(Budget::Drops));
                }
            }
        }
    }

    fn try_action(
        &self,
        state: &State,
        action: Action,
        budget: Option<Budget>,
        out: &mut Successors,
    ) {
        out.next.copy_from(state);
        out.sent.clear();
        if let Some(kind) = budget {
            out.next.used[kind as usize] += 1;
        }
        match self.apply(action, out) {
            Ok(()) if self.is_ignored_delivery(state, action, out) => {}
            Ok(()) => {
                self.update_network(action, out);
                out.next.encode(&mut out.bytes);
                out.edges.push((action, out.bytes.len()));
            }
            Err(Stop::Miss(miss)) if out.misses.contains(&miss) => {}
            Err(Stop::Miss(miss)) => out.misses.push(miss),
            Err(Stop::Violation(property)) => {
                let faults = out.next.used.into_iter().map(u32::from).sum();
                if out.violation.is_none_or(|(fewest, ..)| faults < fewest) {
                    out.violation = Some((faults, property, action));
                }
            }
        }
    }

    /// Whether an action is a delivery that the search can skip. A delivery that changes nothing
    /// only removes a message. Unless that unblocks a FIFO link, everything that can happen
    /// afterwards can also happen without the delivery.
    fn is_ignored_delivery(&self, state: &State, action: Action, out: &Successors) -> bool {
        let (Action::Deliver(message) | Action::Duplicate(message)) = action else { return false };
        let Route { to, is_fifo, .. } = self.route(message);
        !is_fifo
            && out.sent.is_empty()
            && (out.next.nodes[to], out.next.observers) == (state.nodes[to], state.observers)
    }

    fn update_network(&self, action: Action, out: &mut Successors) {
        let messages = &mut out.next.messages;
        if let Action::Deliver(message) | Action::Drop(message) = action {
            let oldest = messages.iter().position(|other| *other == message);
            messages.remove(oldest.expect("the message is in flight"));
        }
        for &message in &out.sent {
            let channel = self.route(message).channel;
            let end = messages.partition_point(|other| self.route(*other).channel <= channel);
            messages.insert(end, message);
        }
    }

    fn apply(&self, action: Action, out: &mut Successors) -> Result<(), Stop> {
        let (node, input) = match action {
            Action::Boot => {
                return (0..self.node_count).try_for_each(|node| self.step(node, Input::Boot, out));
            }
            Action::Call(call) => {
                out.next.observers.history = call.history;
                (call.node.index(), call.input)
            }
            Action::Deliver(id) | Action::Duplicate(id) => (self.route(id).to, Input::Message(id)),
            Action::Drop(_) => return Ok(()),
            Action::Sync(node) => (node, Input::Sync),
            Action::Fire(node, timer) => (node, Input::Timer(timer)),
            Action::Crash(node) => (node, Input::Crash),
            Action::Restart(node) => (node, Input::Boot),
        };
        self.step(node, input, out)
    }

    fn step(&self, node: usize, input: Input, out: &mut Successors) -> Result<(), Stop> {
        let Successors { next: State { nodes, observers, .. }, sent, memories, .. } = out;
        let Some(step) = self.steps.get(&(nodes[node], input)) else {
            return Err(Stop::Miss(Miss::Step(nodes[node], input)));
        };
        nodes[node] = step.next;
        for output in &step.outputs {
            match *output {
                Output::Send(message) => sent.push(message),
                Output::Monitor(event) => {
                    let found = self.monitors.get(&(observers.monitors, event));
                    observe(&mut observers.monitors, found, |id| Miss::Monitors(id, event))?;
                }
                Output::Complete(completion) => {
                    let found = self.completions.get(&(observers.history, completion));
                    observe(&mut observers.history, found, |id| Miss::Completion(id, completion))?;
                }
                Output::Check { event, memory } => {
                    memories.clear();
                    memories
                        .extend(nodes.iter().map(|id| self.nodes[*id as usize].status.memory()));
                    memories[node] = memory;
                    let found = self.checks.get(&(observers.checks, event)).and_then(|results| {
                        results.always.as_ref().or_else(|| results.by_memories.get(&memories[..]))
                    });
                    let miss = |id| Miss::Checks(id, event, memories[..].into());
                    observe(&mut observers.checks, found, miss)?;
                }
                Output::Violation(property) => return Err(Stop::Violation(property)),
            }
        }
        Ok(())
    }

    fn route(&self, message: u32) -> Route {
        self.routes[message as usize]
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&*self.nodes)
            + map_bytes(&self.steps)
            + map_bytes(&self.monitors)
            + map_bytes(&self.checks)
            + self.check_bytes
            + map_bytes(&self.calls)
            + map_bytes(&self.completions)
    }
}

/// Advances `id`, the state of the monitors, `Checks` or history, to its cached next state.
#[inline]
fn observe(
    id: &mut u32,
    found: Option<&Observed>,
    miss: impl FnOnce(u32) -> Miss,
) -> Result<(), Stop> {
    *id = found.ok_or_else(|| Stop::Miss(miss(*id)))?.map_err(Stop::Violation)?;
    Ok(())
}
