//! The interface through which the engine calls a protocol.
//!
//! The engine is generic over [`State`]. Each protocol is a `State`, which gives it its own copy of
//! the engine with static dispatch (`direct.rs`). One further `State` boxes any protocol, so that
//! many protocols can share one copy (`erased/`).

use std::fmt::{self, Debug};

use super::environment::Environment;
use super::script::Intervals;
use super::workload::NextOperation;
use crate::assessment::Assessment;
use crate::bug::BugSet;
use crate::check::{Budget, Verdict};
use crate::effects::{BufferedEffect, Payloads};
use crate::history::{CallId, ExportedHistory};
use crate::invariant::{Evidence, ObservedEvent};
use crate::protocol::{ConnectionEvent, Defect, NodeId, NodeStatus, RecoveredRecord, StreamId};
use crate::random::Stream;
use crate::service::Outcome;
use crate::time::{LocalTime, SimTime, Span};
use crate::view::View;

/// A node's in-memory state. The methods are those of [`Protocol`](crate::protocol::Protocol).
pub(crate) trait State: Payloads + Debug + Sized {
    type Operation: Debug;
    type Host<'a>: Host<Self> + ?Sized;

    /// `false` if the protocol is known not to embed another.
    const MAY_EMBED: bool;

    fn operation_kind(operation: &Self::Operation) -> usize;
    fn status(&self) -> NodeStatus;
    fn is_healthy(&self) -> bool;
    fn annotate(&self, run: &mut Assessment);
    fn view(&self, view: &mut View);
    fn prefetch(&self, from: NodeId, message: &Self::Message);
    fn unreachable_timer(&self, kind: usize, correlation_id: u64) -> Option<Self::Timer>;
}

/// A protocol's [`Input`](crate::protocol::Input), a connection event or SIGTERM.
#[derive(Debug)]
pub(crate) enum Input<P: State> {
    Message { from: NodeId, body: P::Message },
    Timer(P::Timer),
    Call { id: CallId, operation: P::Operation },
    Refused { to: NodeId, kind: usize, correlation_id: u64 },
    WriteFailed { lost: u64 },
    Connection(NodeId, ConnectionEvent),
    Stream(NodeId, StreamId, ConnectionEvent),
    Stop,
}

/// The part of a step's [`Effects`](crate::effects::Effects) that the engine provides.
pub(crate) struct Context<'a> {
    pub(super) me: NodeId,
    pub(super) now: LocalTime,
    pub(super) wall: LocalTime,
    pub(super) elapsed: Span,
    pub(super) incarnation: u64,
    /// Whether the node may override the cluster-wide settings or planted bugs.
    pub(super) may_differ: bool,
    pub(super) rng: &'a mut Stream,
    pub(super) inner_rng: Option<&'a mut Stream>,
}

/// The part of a [`Reachability`](crate::protocol::Reachability) that the engine provides.
pub(crate) struct Liveness<'a> {
    pub(super) up: &'a dyn Fn(NodeId) -> bool,
    pub(super) status: &'a dyn Fn(NodeId) -> NodeStatus,
    pub(super) passes: &'a dyn Fn(NodeId, NodeId) -> bool,
}

/// Returns a node's state, or `None` while it is down.
pub(crate) type States<'a, P> = &'a dyn Fn(NodeId) -> Option<&'a P>;

/// Holds what the nodes of a run share (roles, settings, invariants, the history), and calls their code.
pub(crate) trait Host<P: State> {
    fn checker(&self) -> &dyn Checker;
    fn checker_mut(&mut self) -> &mut dyn Checker;

    /// Moves the effects of a step that panicked to `out`, unless the step wrote them there.
    fn take_effects(&mut self, _out: &mut Vec<BufferedEffect<P>>) {}

    fn boot(
        &mut self,
        disk: &[RecoveredRecord<P::Record>],
        context: Context<'_>,
        out: &mut Vec<BufferedEffect<P>>,
    ) -> P;
    /// Returns the node's status after the step.
    fn step(
        &mut self,
        state: &mut P,
        input: Input<P>,
        context: Context<'_>,
        out: &mut Vec<BufferedEffect<P>>,
    ) -> NodeStatus;

    /// See [`Protocol::page_cache`](crate::protocol::Protocol::page_cache).
    fn page_cache(&self, state: &P) -> Vec<P::Record>;
    /// See [`Protocol::salvage`](crate::protocol::Protocol::salvage).
    fn salvage(&self, written: &P::Record, defect: Defect) -> Option<P::Record>;
    /// See [`Protocol::values_in_record`](crate::protocol::Protocol::values_in_record).
    fn values_in_record(&self, record: &P::Record) -> u64;
    /// A node's [`value_size`](crate::extension::ConfigExtension::value_size).
    fn value_size(&self, node: NodeId) -> u64;

    /// Builds an operation and adds it to the history. Clients are numbered from 1.
    fn begin_call(
        &mut self,
        call: CallId,
        client: u32,
        now: SimTime,
        next_operation: NextOperation,
    ) -> P::Operation;
    /// Adds an outcome to the digest and the history.
    fn end_call(&mut self, env: &mut Environment, call: CallId, outcome: Outcome<P::Reply>);

    /// Passes an event to the invariants.
    fn emit_event<'s>(
        &'s mut self,
        env: &mut Environment,
        observed: &ObservedEvent<'_, P::Event>,
        states: States<'s, P>,
    );
    /// See [`Protocol::fmt_event`](crate::protocol::Protocol::fmt_event).
    fn fmt_event(&self, event: &P::Event, f: &mut fmt::Formatter<'_>) -> fmt::Result;
    /// Whether any invariant is evaluated after every step.
    fn checks_states(&self) -> bool;
    /// Evaluates the invariants over node states, after a step of `node`.
    fn check_states<'s>(&'s mut self, env: &mut Environment, node: NodeId, states: States<'s, P>);
    fn missing_quorum<'s>(&'s self, nodes: &Liveness<'s>, states: States<'s, P>) -> Option<String>;
}

/// The part of a [`Host`] that needs none of the protocol's types.
pub(crate) trait Checker {
    fn keep_history(&mut self);
    fn disable_invariants(&mut self);
    fn crashed(&mut self, node: NodeId, now: SimTime);
    /// See [`Config::longest_wait`](crate::protocol::Config::longest_wait).
    fn longest_wait(&self) -> Span;
    /// The monitored invariants, and how much each has examined.
    fn invariant_evidence(&self) -> Vec<(&'static str, Evidence)>;
    /// Lets the monitors and the protocol add violations, metrics and warnings at the end of the
    /// run.
    fn assess(&mut self, env: &mut Environment, run: &mut Assessment);
    /// The planted bugs of all nodes.
    fn bugs(&self) -> BugSet;
    /// Checks the history, if it was kept. `intervals` replaces the times of its calls.
    fn linearizable(&self, intervals: Option<&Intervals>, budget: Budget) -> Option<Verdict>;
    /// Assigns `now` to the invocations and completions that have no time in `intervals` yet.
    fn stamp(&self, now: SimTime, intervals: &mut Intervals);
    /// Whether all successful operations are writes whose replies reveal no state.
    fn has_only_blind_writes(&self) -> bool;
    /// See [`is_read_back`](super::exposure::is_read_back).
    fn is_read_back(&self, restart: SimTime) -> Option<bool>;
    /// The history for export, if it was kept.
    fn export_history(&self) -> Option<ExportedHistory>;
}
