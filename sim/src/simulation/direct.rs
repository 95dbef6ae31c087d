//! Calls a protocol with its concrete types, using static dispatch.

use std::fmt;

use super::checks::{self, ActiveMonitor};
use super::environment::Environment;
use super::host::{Checker, Context, Host, Input, Liveness, State, States};
use super::script::Intervals;
use super::setup::{cluster, reads_history};
use super::versions::Versions;
use super::workload::{ClientHistory, NextOperation};
use crate::assessment::Assessment;
use crate::authoring::{Checks, ClusterState};
use crate::bug::BugSet;
use crate::check::{Budget, Verdict, linearizable};
use crate::effects::{BufferedEffect, Effects};
use crate::history::{CallId, ExportedHistory};
use crate::invariant::{Evidence, ObservedEvent};
use crate::plan::Plan;
use crate::protocol::{
    self, Boot, Config as _, Defect, Kinds, NodeId, NodeStatus, OperationOf, Protocol,
    Reachability, RecoveredRecord, ReplyOf, Role,
};
use crate::record::ViolationKind;
use crate::service::{Operation as _, Outcome, Sequential as _, Service};
use crate::time::{SimTime, Span};
use crate::view::View;

impl<P: Protocol> State for P {
    type Operation = OperationOf<P>;
    type Host<'a> = Direct<'a, P>;

    const MAY_EMBED: bool = <P as Protocol>::Timer::EMBEDDED > 0;

    #[inline(always)]
    fn operation_kind(operation: &OperationOf<P>) -> usize {
        operation.kind()
    }

    #[inline(always)]
    fn status(&self) -> NodeStatus {
        Protocol::standing(self)
    }

    fn is_healthy(&self) -> bool {
        Protocol::is_healthy(self)
    }

    fn annotate(&self, run: &mut Assessment) {
        self.assess_node(run);
    }

    #[inline(always)]
    fn view(&self, view: &mut View) {
        Protocol::view(self, view);
    }

    #[inline(always)]
    fn prefetch(&self, from: NodeId, message: &<P as Protocol>::Message) {
        Protocol::prefetch(self, from, message);
    }

    #[inline(always)]
    fn unreachable_timer(
        &self,
        kind: usize,
        correlation_id: u64,
    ) -> Option<<P as Protocol>::Timer> {
        Protocol::unreachable_timer(self, kind, correlation_id)
    }
}

/// The [`Host`] of a protocol.
pub(crate) struct Direct<'a, P: Protocol> {
    pub(super) roles: Vec<P::Role>,
    pub(super) versions: Versions<'a, P>,
    pub(super) client_history: ClientHistory<P::Service>,
    pub(super) monitors: Vec<ActiveMonitor<P::Event>>,
    checks: Checks<P>,
}

impl<'a, P: Protocol> Direct<'a, P> {
    pub(super) fn new(plan: &'a Plan, env: &Environment) -> Self {
        let mut host = Direct {
            roles: Vec::new(),
            versions: Versions::new(plan),
            client_history: ClientHistory::new(reads_history(plan)),
            monitors: Vec::new(),
            checks: Checks::declared(),
        };
        for node in &plan.nodes {
            host.roles.push(P::Role::ALL[node.role].0);
        }
        let cluster = cluster(plan, &env.compiled);
        for invariant in P::INVARIANTS {
            host.monitors.push(ActiveMonitor::new(invariant, &cluster));
        }
        host
    }

    #[inline(always)]
    fn effects<'s>(
        &'s self,
        context: Context<'s>,
        out: &'s mut Vec<BufferedEffect<P>>,
    ) -> Effects<'s, P> {
        let Context { me, now, wall, elapsed, incarnation, may_differ, rng, inner_rng } = context;
        let version = if may_differ { self.versions.of(me) } else { &self.versions.common };
        Effects {
            me,
            config: version.config,
            extension: version.extension,
            roles: &self.roles,
            now,
            wall,
            elapsed,
            incarnation,
            bugs: &version.bugs,
            rng,
            inner_rng,
            out,
        }
    }

    /// Evaluates the invariants declared with `Checks`, for an event or, without one, for the
    /// cluster's state.
    fn evaluate<'s>(
        &'s mut self,
        env: &mut Environment,
        node: NodeId,
        event: Option<&ObservedEvent<'_, P::Event>>,
        state: States<'s, P>,
    ) {
        let cluster =
            ClusterState { roles: &self.roles, config: self.versions.common.config, state };
        for (property, message, cited) in self.checks.evaluate(event, &cluster) {
            checks::report(env, node, property, message);
            env.cite(&cited);
        }
        self.checks.take_counted().for_each(|metric| env.count(metric, 1));
    }
}

impl<P: Protocol> Host<P> for Direct<'_, P> {
    fn checker(&self) -> &dyn Checker {
        self
    }

    fn checker_mut(&mut self) -> &mut dyn Checker {
        self
    }

    fn boot(
        &mut self,
        disk: &[RecoveredRecord<P::Record>],
        context: Context<'_>,
        out: &mut Vec<BufferedEffect<P>>,
    ) -> P {
        let role = self.roles[context.me.index()];
        P::boot(Boot { role, disk }, &mut self.effects(context, out))
    }

    #[inline(always)]
    fn step(
        &mut self,
        state: &mut P,
        input: Input<P>,
        context: Context<'_>,
        out: &mut Vec<BufferedEffect<P>>,
    ) -> NodeStatus {
        let fx = &mut self.effects(context, out);
        let input = match input {
            Input::Message { from, body } => protocol::Input::Message { from, body },
            Input::Timer(timer) => protocol::Input::Timer(timer),
            Input::Call { id, operation } => protocol::Input::Call { id, operation },
            Input::Refused { to, kind, correlation_id } => {
                protocol::Input::Refused { to, kind, quote: correlation_id }
            }
            Input::WriteFailed { lost } => protocol::Input::WriteFailed { lost },
            Input::Connection(peer, event) => {
                state.connection(peer, event, fx);
                return Protocol::standing(state);
            }
            Input::Stream(peer, stream, event) => {
                state.stream_event(peer, stream, event, fx);
                return Protocol::standing(state);
            }
            Input::Stop => {
                state.stop(fx);
                return Protocol::standing(state);
            }
        };
        state.step(input, fx);
        Protocol::standing(state)
    }

    fn page_cache(&self, state: &P) -> Vec<P::Record> {
        state.page_cache()
    }

    fn salvage(&self, written: &P::Record, defect: Defect) -> Option<P::Record> {
        P::salvage(written, defect)
    }

    fn values_in_record(&self, record: &P::Record) -> u64 {
        P::values_in_record(record)
    }

    fn value_size(&self, node: NodeId) -> u64 {
        self.versions.of(node).value_size
    }

    fn begin_call(
        &mut self,
        call: CallId,
        client: u32,
        now: SimTime,
        next_operation: NextOperation,
    ) -> OperationOf<P> {
        self.client_history.compose(call, client, now, next_operation)
    }

    fn end_call(&mut self, env: &mut Environment, call: CallId, outcome: Outcome<ReplyOf<P>>) {
        if let Outcome::Ok(reply) = &outcome {
            P::Service::digest(reply, &mut env.digest);
        }
        self.client_history.end(call, env.now, outcome);
    }

    #[inline(always)]
    fn emit_event<'s>(
        &'s mut self,
        env: &mut Environment,
        observed: &ObservedEvent<'_, P::Event>,
        states: States<'s, P>,
    ) {
        checks::monitor(&mut self.monitors, env, observed);
        if const { P::CHECKS.is_some() } {
            self.evaluate(env, observed.node, Some(observed), states);
        }
    }

    fn fmt_event(&self, event: &P::Event, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        P::fmt_event(event, f)
    }

    #[inline(always)]
    fn checks_states(&self) -> bool {
        (const { P::CHECKS.is_some() }) && self.checks.reads_states()
    }

    fn check_states<'s>(&'s mut self, env: &mut Environment, node: NodeId, states: States<'s, P>) {
        if const { P::CHECKS.is_some() } {
            self.evaluate(env, node, None, states);
        }
    }

    fn missing_quorum<'s>(&'s self, nodes: &Liveness<'s>, state: States<'s, P>) -> Option<String> {
        let Liveness { up, status, passes } = *nodes;
        let config = self.versions.common.config;
        P::missing_quorum(&Reachability {
            roles: &self.roles,
            config,
            up,
            standing: status,
            state,
            passes,
        })
    }
}

impl<P: Protocol> Checker for Direct<'_, P> {
    fn keep_history(&mut self) {
        self.client_history.keep_history();
    }

    fn disable_invariants(&mut self) {
        self.monitors.clear();
        self.checks.clear();
    }

    fn crashed(&mut self, node: NodeId, now: SimTime) {
        self.monitors.iter_mut().for_each(|active| active.monitor.crashed(node, now));
    }

    fn longest_wait(&self) -> Span {
        self.versions.common.config.longest_wait()
    }

    fn invariant_evidence(&self) -> Vec<(&'static str, Evidence)> {
        let mut all = Vec::new();
        for active in &self.monitors {
            let events = Evidence::new(active.events, "events");
            all.push((active.invariant.name, active.monitor.examined().unwrap_or(events)));
        }
        if const { P::CHECKS.is_some() } {
            all.extend(self.checks.evidence());
        }
        all
    }

    fn assess(&mut self, env: &mut Environment, run: &mut Assessment) {
        run.key_figures = P::KEY_FIGURES;
        run.define_metrics = P::define_metrics;
        run.label_properties(P::VOCABULARY.properties);
        let kind = ViolationKind::Safety;
        let was_safe = env.violations.iter().all(|violation| violation.kind != kind);
        for active in &mut self.monitors {
            if let Err(breach) = active.monitor.finish(run)
                && was_safe
            {
                let (name, citation) = (active.invariant.name, active.invariant.citation);
                env.violate(name, kind, &breach.nodes, breach.message, citation);
                env.cite(&active.monitor.cited_events());
            }
        }
        P::assess(self.versions.common.config, run);
    }

    fn bugs(&self) -> BugSet {
        self.versions.bugs()
    }

    fn linearizable(&self, intervals: Option<&Intervals>, budget: Budget) -> Option<Verdict> {
        let mut history = std::borrow::Cow::Borrowed(self.client_history.history()?);
        if let Some(intervals) = intervals {
            for (call, interval) in history.to_mut().calls.iter_mut().zip(intervals) {
                (call.called, call.ended) = *interval;
            }
        }
        Some(linearizable::<P::Service>(&history, budget))
    }

    fn stamp(&self, now: SimTime, intervals: &mut Intervals) {
        let calls = &self.client_history.history().expect("a script keeps its history").calls;
        intervals.resize(calls.len(), (now, None));
        for (call, (_, ended)) in calls.iter().zip(intervals) {
            *ended = ended.or(call.ended.and(Some(now)));
        }
    }

    fn has_only_blind_writes(&self) -> bool {
        type Model<P> = <<P as Protocol>::Service as Service>::Model;
        let mut calls =
            self.client_history.history().into_iter().flat_map(|history| &history.calls);
        calls.all(|call| match &call.outcome {
            Outcome::Ok(reply) => {
                !Model::<P>::is_read(&call.operation)
                    && Model::<P>::apply(&Model::<P>::initial(), &call.operation).1 == *reply
            }
            _ => true,
        })
    }

    fn is_read_back(&self, restart: SimTime) -> Option<bool> {
        super::exposure::is_read_back::<P::Service>(self.client_history.history()?, restart)
    }

    fn export_history(&self) -> Option<ExportedHistory> {
        self.client_history.history().map(ExportedHistory::of::<P::Service>)
    }
}
