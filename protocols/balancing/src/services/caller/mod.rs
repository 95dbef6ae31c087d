//! A node's outgoing calls.
//!
//! A *call* has one *branch* for each replica of its fan-out, and a branch has one *attempt* for the
//! first request and for each retry or hedge. Attempts are never cancelled: those that are no longer
//! needed still load the callee, and their outcomes still reach the breaker and the throttle.

mod connect;
mod pool;

use std::collections::VecDeque;
use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, Kinds, NodeId};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::config::{Edge, StoreKind};
use super::message::{Event, Message, Mode, Status, Timer};
use super::operation::{Kind, Operation};
use super::timing::{Phase, Timing};
use super::upstream::{Link, Upstream};
use super::{Bug, Fx, Services, after, retry};
use crate::load_balancing::Slots;
use pool::Pool;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Call {
    /// Identifies the request or workload operation that waits for the call.
    pub(super) owner: u64,
    pub(super) edge: usize,
    pub(super) operation: Operation,
    pub(super) deadline: Option<LocalTime>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Completion {
    pub(super) call: Call,
    pub(super) status: Status,
    pub(super) timing: Timing,
}

/// The results so far of a call with several branches.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct FanOut {
    succeeded: Vec<NodeId>,
    failed: u32,
    /// Maps each replica that the call has used to the number of the branch that used it. Empty if
    /// the call goes to all replicas.
    owners: SortedMap<u32, u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Branch {
    call: Call,
    /// The ID of the [`FanOut`], and this branch's number. In a call to all replicas, the number
    /// determines the replica.
    fan_out: Option<(u64, u32)>,
    started: LocalTime,
    previous_replica: Option<u32>,
    previous_delay: Span,
    sent: u32,
    outstanding: u32,
    retries: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Attempt {
    branch: u64,
    edge: usize,
    operation: Operation,
    replica: u32,
    /// The time spent waiting for a pooled connection, before `sent`.
    waited: Span,
    /// Whether it is waiting for its connection to open.
    is_pending: bool,
    sent: LocalTime,
    expires: LocalTime,
    mode: Mode,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Caller {
    /// The node's own service; `None` for a client.
    service: Option<usize>,
    upstreams: Vec<Upstream>,
    /// The connection pools, by callee.
    pools: SortedMap<usize, Pool>,
    fan_outs: Slots<FanOut>,
    branches: Slots<Branch>,
    attempts: Slots<Attempt>,
    /// Completed calls, which the node handles before its step ends.
    pub(super) completed: VecDeque<Completion>,
}

impl Caller {
    /// `epoch` distinguishes this caller's IDs from those of the node's earlier callers.
    pub(super) fn new(service: Option<usize>, epoch: u64, fx: &mut Fx<'_>) -> Caller {
        let name = service.map_or("clients", |service| &fx.config().graph.names[service]);
        let mut caller = Caller {
            service,
            upstreams: Vec::new(),
            pools: SortedMap::new(),
            fan_outs: Slots::new(epoch),
            branches: Slots::new(epoch),
            attempts: Slots::new(epoch),
            completed: VecDeque::new(),
        };
        for (edge, config) in fx.config().edges(service).iter().enumerate() {
            caller.upstreams.push(Upstream::new(name, edge, config, fx));
            if let Some(pool) = config.pool {
                let callee = caller.upstreams[edge].service;
                caller.pools.entry(callee).or_insert_with(|| Pool::new(edge, pool, epoch));
                caller.report_pool(callee, fx);
            }
        }
        caller
    }

    fn config<'a>(&self, edge: usize, fx: &Fx<'a>) -> &'a Edge {
        &fx.config().edges(self.service)[edge]
    }

    pub(super) fn start(&mut self, mut call: Call, fx: &mut Fx<'_>) {
        let config = self.config(call.edge, fx);
        let own_deadline = config.deadline.map(|limit| after(fx.now(), limit));
        call.deadline = call.deadline.into_iter().chain(own_deadline).min();
        let upstream = &mut self.upstreams[call.edge];
        fx.series_add(&upstream.label, "edge_calls", config.fan_out.into());
        fx.count("calls", config.fan_out.into());
        let fan_out = (config.fan_out > 1).then(|| {
            let calls_all = config.fan_out == upstream.replicas;
            let first =
                if calls_all { upstream.pick(config, call.operation.key, &[], fx) } else { None };
            (self.fan_outs.insert(FanOut::default()), first.unwrap_or(0))
        });
        for index in 0..config.fan_out {
            self.upstreams[call.edge].earn_budget(fx);
            let id = self.branches.insert(Branch {
                call,
                fan_out: fan_out.map(|(id, first)| (id, first + index)),
                started: fx.now(),
                previous_replica: None,
                previous_delay: Span::ZERO,
                sent: 0,
                outstanding: 0,
                retries: 0,
            });
            if let Some(delay) = config.hedge_after {
                fx.arm(Timer::Hedge(id), delay);
            }
            self.attempt(id, fx);
        }
    }

    pub(super) fn step(&mut self, input: Input<Services>, fx: &mut Fx<'_>) {
        match input {
            Input::Message { body: Message::Response { id, status, timing }, .. } => match status {
                Status::Version(version) => self.write_if(id, version, fx),
                _ if self.attempts.contains(id) => self.end_attempt(id, status, timing, fx),
                _ => fx.count("late_responses", 1),
            },
            Input::Message { from, body: Message::Load { requests } } => {
                self.upstreams.iter_mut().for_each(|one| one.on_load_report(from, requests));
            }
            Input::Message { body: Message::Endpoints { service, version, ready }, .. } => {
                self.on_endpoints(service, version, &ready, fx);
            }
            Input::Message { from, body: Message::Accept } => self.on_accept(from, fx),
            Input::Message { from, body: Message::Refuse } => self.close_all(from, fx),
            Input::Refused { to, kind, quote } => {
                self.close_all(to, fx);
                if Message::KINDS[kind] == "Request" {
                    self.end_attempt(quote, Status::Error, Timing::default(), fx);
                }
            }
            Input::Timer(Timer::PoolTimeout(callee, id)) => {
                self.on_pool_timeout(callee as usize, id, fx);
            }
            Input::Timer(Timer::Connect(edge, replica)) => {
                self.on_connect_timer(edge as usize, replica, fx);
            }
            Input::Timer(Timer::Sweep(edge)) => {
                let config = self.config(edge, fx);
                self.upstreams[edge].sweep(config, fx);
            }
            Input::Timer(Timer::Timeout(id)) if self.attempts.contains(id) => {
                fx.count("timeouts", 1);
                self.end_attempt(id, Status::Error, Timing::default(), fx);
            }
            Input::Timer(Timer::Transmit(id)) => self.transmit(id, fx),
            Input::Timer(Timer::Retry(id)) if self.is_needed(id) => self.attempt(id, fx),
            Input::Timer(Timer::Retry(id)) => self.fail(id, fx),
            Input::Timer(Timer::Hedge(id)) if self.is_needed(id) => self.hedge(id, fx),
            _ => {}
        }
    }

    pub(super) fn on_endpoints(
        &mut self,
        service: usize,
        version: u64,
        ready: &Arc<[bool]>,
        fx: &mut Fx<'_>,
    ) {
        for (upstream, config) in self.upstreams.iter_mut().zip(fx.config().edges(self.service)) {
            if upstream.service == service {
                upstream.on_endpoints(config, version, ready, fx);
            }
        }
    }

    /// Fails the attempts that were sent over a connection that has ended.
    pub(super) fn on_disconnect(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        let is_lost =
            |attempt: &Attempt| self.upstreams[attempt.edge].node(attempt.replica) == peer;
        let lost = self.attempts.iter().filter_map(|(id, attempt)| is_lost(attempt).then_some(id));
        let lost: Vec<u64> = lost.collect();
        self.close_all(peer, fx);
        for id in lost {
            self.end_attempt(id, Status::Error, Timing::default(), fx);
        }
    }

    /// Whether this branch's call still needs its result.
    fn is_needed(&mut self, id: u64) -> bool {
        let is_open = |(fan_out, _)| self.fan_outs.contains(fan_out);
        self.branches.get_mut(id).is_some_and(|branch| branch.fan_out.is_none_or(is_open))
    }

    fn hedge(&mut self, id: u64, fx: &mut Fx<'_>) {
        let Some(&mut Branch { call, retries: 0, .. }) = self.branches.get_mut(id) else { return };
        let config = self.config(call.edge, fx);
        if self.upstreams[call.edge].spend_budget(config, fx) {
            self.attempt(id, fx);
        }
    }

    /// Starts a branch's next attempt.
    fn attempt(&mut self, id: u64, fx: &mut Fx<'_>) {
        let Some(&mut branch) = self.branches.get_mut(id) else { return };
        let Call { edge, deadline, .. } = branch.call;
        if deadline.is_some_and(|deadline| deadline <= fx.now()) {
            return self.reject(id, &branch, "deadline_exceeded", fx);
        }
        let config = self.config(edge, fx);
        if let Err(metric) = self.upstreams[edge].admit(config, branch.retries > 0, fx) {
            self.reject(id, &branch, metric, fx);
        } else if self.borrow(id, &branch, fx) {
            self.dispatch(id, None, fx);
        }
    }

    /// Sends an attempt that has been admitted and has a pooled connection, if it needs one.
    fn dispatch(&mut self, id: u64, waiting_since: Option<LocalTime>, fx: &mut Fx<'_>) {
        let Some(&mut branch) = self.branches.get_mut(id) else { return };
        let edge = branch.call.edge;
        match self.route(&branch, fx) {
            Ok(replica) => self.send(id, replica, waiting_since, fx),
            Err(metric) => {
                self.give_back(edge, fx);
                if waiting_since.is_some() {
                    self.upstreams[edge].breaker.release();
                }
                self.reject(id, &branch, metric, fx);
            }
        }
    }

    /// Rejects an attempt locally, for example because the circuit breaker is open. It is not retried.
    fn reject(&mut self, id: u64, branch: &Branch, metric: &'static str, fx: &mut Fx<'_>) {
        fx.count(metric, 1);
        fx.series_add(&self.upstreams[branch.call.edge].label, "edge_rejections", 1);
        if branch.outstanding == 0 {
            self.fail(id, fx);
        }
    }

    /// Picks the replica for the next attempt. If there is none, the error is the name of the metric
    /// to increment.
    fn route(&mut self, branch: &Branch, fx: &mut Fx<'_>) -> Result<u32, &'static str> {
        let config = self.config(branch.call.edge, fx);
        let upstream = &mut self.upstreams[branch.call.edge];
        upstream.check_rotation(config, fx)?;
        let (key, previous) = (branch.call.operation.key, branch.previous_replica);
        let replica = match branch.fan_out {
            None => upstream.pick(config, key, previous.as_slice(), fx),
            Some((id, number)) => {
                let replica = match self.fan_outs.get_mut(id) {
                    Some(FanOut { owners, .. }) if config.fan_out < upstream.replicas => {
                        // If no unused replica is left, reuse one that this branch has already
                        // tried, so that no two branches count the same replica towards the quorum.
                        let own = || {
                            let own = owners.iter().filter(|(_, owner)| **owner == number);
                            own.map(|(at, _)| *at).min_by_key(|at| Some(*at) <= previous)
                        };
                        let replica = upstream.pick_spare(config, key, owners, fx).or_else(own);
                        owners.extend(replica.map(|replica| (replica, number)));
                        replica
                    }
                    None if config.fan_out < upstream.replicas => {
                        upstream.pick(config, key, &[], fx)
                    }
                    _ => Some(number),
                };
                let offset = mutant!(fx, Bug::QuorumRetriesAnyReplica, 0, branch.sent);
                replica.map(|replica| (replica + offset) % upstream.replicas)
            }
        };
        replica.filter(|replica| upstream.has_room(*replica)).ok_or("bulkhead_rejections")
    }

    fn send(
        &mut self,
        branch_id: u64,
        replica: u32,
        waiting_since: Option<LocalTime>,
        fx: &mut Fx<'_>,
    ) {
        let Some(branch) = self.branches.get_mut(branch_id) else { return };
        let Call { edge, operation, deadline, .. } = branch.call;
        let (config, now) = (&fx.config().edges(self.service)[edge], fx.now());
        let upstream = &mut self.upstreams[edge];
        fx.count("attempts", 1);
        fx.series_add(&upstream.label, "edge_attempts", 1);
        if branch.sent > 0 || branch.retries > 0 {
            fx.count(if branch.retries > 0 { "retries" } else { "hedges" }, 1);
        }
        branch.sent += 1;
        branch.outstanding += 1;
        branch.previous_replica = Some(replica);
        let since = mutant!(fx, Bug::RetryRestartsDeadline, now, branch.started);
        let timeout = deadline.map_or(config.timeout, |end| end.since(since).min(config.timeout));
        if waiting_since.is_none() {
            upstream.breaker.acquire();
            if deadline.is_some() || config.circuit_breaker.is_some() {
                fx.emit(Event::Sent { edge, at: now, timeout, deadline });
            }
        }
        let callee = upstream.service;
        let mode = match (operation.kind, fx.config().graph.services[upstream.service].store) {
            (Kind::Write, Some(StoreKind::Optimistic)) => Mode::ReadVersion,
            _ => upstream.operation.map_or(Mode::Plain, Mode::Operation),
        };
        upstream.acquire(replica);
        let expires = after(now, timeout);
        let waited = now.since(waiting_since.unwrap_or(now));
        let attempt = Attempt {
            waited,
            is_pending: true,
            branch: branch_id,
            edge,
            operation,
            replica,
            sent: now,
            expires,
            mode,
        };
        let id = self.attempts.insert(attempt);
        fx.arm(Timer::Timeout(id), timeout);
        if let Some(pool) = config.pool {
            fx.emit(Event::Borrowed { callee, size: pool.maximum_pool_size });
            self.report_pool(callee, fx);
        }
        if self.connect(id, edge, replica, fx) {
            self.depart(id, fx);
        }
    }

    /// Transmits an attempt whose connection is open, after its `network_time`.
    fn depart(&mut self, id: u64, fx: &mut Fx<'_>) {
        let Some(attempt) = self.attempts.get_mut(id) else { return };
        attempt.is_pending = false;
        let config = &fx.config().edges(self.service)[attempt.edge];
        match config.network_time.as_ref().map(|time| Span(fx.sample(time.sampler()))) {
            Some(delay) => fx.arm(Timer::Transmit(id), delay),
            None => self.transmit(id, fx),
        }
    }

    fn transmit(&mut self, id: u64, fx: &mut Fx<'_>) {
        let Some(&mut attempt) = self.attempts.get_mut(id) else { return };
        let Attempt { edge, replica, operation, expires, mode, .. } = attempt;
        let remaining = self.config(edge, fx).propagate_deadline.then(|| expires.since(fx.now()));
        let request = Message::Request { id, operation, mode, remaining };
        fx.send(self.upstreams[edge].node(replica), request);
    }

    /// Sends the conditional write that follows the version read of an optimistic write, unless
    /// another attempt of the same branch has already succeeded.
    fn write_if(&mut self, id: u64, version: u64, fx: &mut Fx<'_>) {
        let Some(attempt @ Attempt { mode: Mode::ReadVersion, .. }) = self.attempts.get_mut(id)
        else {
            return;
        };
        (attempt.mode, attempt.sent) = (Mode::IfVersion(version), fx.now());
        if self.branches.contains(attempt.branch) {
            self.transmit(id, fx);
        } else {
            self.end_attempt(id, Status::Ok(None), Timing::default(), fx);
        }
    }

    fn end_attempt(&mut self, id: u64, status: Status, mut timing: Timing, fx: &mut Fx<'_>) {
        let Some(attempt) = self.attempts.remove(id) else { return };
        fx.disarm(Timer::Timeout(id));
        let (config, latency) = (self.config(attempt.edge, fx), fx.now().since(attempt.sent));
        let upstream = &mut self.upstreams[attempt.edge];
        upstream.release(attempt.replica, latency, fx);
        // A version conflict does not count as a failure, because the store is healthy.
        upstream.record(config, status == Status::Error, attempt.waited + latency, fx);
        upstream.detect_outlier(config, attempt.replica, status == Status::Error, fx);
        if attempt.is_pending
            && let Some(Link::Opening { pending, .. }) = upstream.links.get_mut(&attempt.replica)
        {
            *pending -= 1;
        }
        let callee = upstream.service;
        if matches!(status, Status::Ok(_)) {
            let network = Span(latency.0.saturating_sub(timing.total().0));
            timing.add(callee, Phase::Network, network);
            self.end_branch(attempt.branch, Some(&attempt), status, timing, fx);
        } else {
            fx.count("failed_attempts", 1);
            fx.series_add(&upstream.label, "edge_errors", 1);
            self.retry(attempt.branch, config, fx);
        }
        if config.pool.is_some() {
            fx.emit(Event::Returned { callee });
            self.give_back(attempt.edge, fx);
            self.serve_waiters(callee, fx);
        }
    }

    /// Handles a failed attempt of branch `id`. Once no other attempt is outstanding, schedules a
    /// retry or fails the branch.
    fn retry(&mut self, id: u64, config: &Edge, fx: &mut Fx<'_>) {
        let is_needed = self.is_needed(id);
        let Some(branch) = self.branches.get_mut(id) else { return };
        branch.outstanding -= 1;
        if branch.outstanding > 0 {
            return;
        }
        if is_needed && branch.retries < config.retries {
            let delay = retry::delay(&config.backoff, branch.retries, branch.previous_delay, fx);
            if branch.call.deadline.is_some_and(|deadline| deadline <= after(fx.now(), delay)) {
                fx.count("deadline_exceeded", 1);
            } else if self.upstreams[branch.call.edge].spend_budget(config, fx) {
                branch.retries += 1;
                branch.previous_delay = delay;
                return fx.arm(Timer::Retry(id), delay);
            }
        }
        self.fail(id, fx);
    }

    fn fail(&mut self, id: u64, fx: &mut Fx<'_>) {
        self.end_branch(id, None, Status::Error, Timing::default(), fx);
    }

    fn end_branch(
        &mut self,
        id: u64,
        winner: Option<&Attempt>,
        status: Status,
        mut timing: Timing,
        fx: &mut Fx<'_>,
    ) {
        let Some(Branch { call, fan_out, started, .. }) = self.branches.remove(id) else { return };
        let (config, upstream) = (self.config(call.edge, fx), &self.upstreams[call.edge]);
        if config.hedge_after.is_some() {
            fx.disarm(Timer::Hedge(id));
        }
        if let Some((id, _)) = fan_out {
            let Some(results) = self.fan_outs.get_mut(id) else { return };
            match winner {
                Some(attempt) => results.succeeded.push(upstream.node(attempt.replica)),
                None => results.failed += 1,
            }
            let needed = config.quorum.unwrap_or(config.fan_out);
            if results.succeeded.len() < needed as usize
                && results.failed <= config.fan_out - needed
            {
                return;
            }
            if winner.is_some() && config.quorum.is_some() {
                fx.emit(Event::QuorumReached { replicas: std::mem::take(&mut results.succeeded) });
            }
            self.fan_outs.remove(id);
        }
        let earlier = winner.map_or(fx.now(), |attempt| attempt.sent).since(started);
        let waited = winner.map_or(Span::ZERO, |attempt| attempt.waited);
        timing.add(upstream.service, Phase::EarlierAttempts, earlier - waited);
        timing.add(upstream.service, Phase::Pool, waited);
        self.completed.push_back(Completion { call, status, timing });
    }

    /// The callees whose breakers are open or half-open.
    pub(super) fn blocked_services(&self) -> impl Iterator<Item = usize> {
        self.upstreams.iter().filter(|one| !one.breaker.is_closed()).map(|one| one.service)
    }

    /// A service whose circuit breaker is open, and so rejects all calls.
    pub(super) fn rejected_service(&self) -> Option<usize> {
        self.upstreams.iter().find(|one| one.breaker.is_open()).map(|one| one.service)
    }

    pub(super) fn view(&self, view: &mut View) {
        if !self.upstreams.is_empty() {
            view.field("attempts in flight", self.attempts.count());
            view.field("open breakers", self.blocked_services().count());
        }
        if !self.pools.is_empty() {
            view.field(
                "waiting for a connection",
                self.pools.values().map(Pool::waiting).sum::<usize>(),
            );
        }
    }
}
