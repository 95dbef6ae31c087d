//! One caller's state for one edge of the call graph. It decides whether an attempt may be sent,
//! and to which replica.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::breaker::Breaker;
use super::config::{Edge, LeastRequest};
use super::message::{Event, Message, Timer};
use super::outliers::Outliers;
use super::retry::Budget;
use super::throttle::Throttle;
use super::{Bug, Fx, fraction, least_request};
use crate::load_balancing::policy::{PickContext, Picker, Pool};

/// The longest exclusion list to pass to a policy, which searches it linearly.
const MAX_EXCLUSIONS: usize = 16;
const BREAKER_PLOT: &str = "Circuit breaker open or half-open";

/// The connection to a replica, on an edge with a `connect_timeout`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Link {
    /// `pending` is the number of the `attempts` that have not ended yet.
    Opening {
        until: LocalTime,
        attempts: Vec<u64>,
        pending: u32,
    },
    Open,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Upstream {
    edge: usize,
    /// The edge's name in reports: `web -> db`.
    pub(super) label: Arc<str>,
    /// The name of this node's state in reports, if it is plotted: `web1 -> db`.
    lane: Option<Arc<str>>,
    pub(super) service: usize,
    /// The position of the callee's operation that the edge names.
    pub(super) operation: Option<usize>,
    first_node: u32,
    pub(super) replicas: u32,
    pool: Pool,
    picker: Picker,
    budget: Option<Budget>,
    throttle: Throttle,
    pub(super) breaker: Breaker,
    pub(super) links: SortedMap<u32, Link>,
    outliers: Option<Outliers>,
    is_in_panic: bool,
    /// If the callee is a deployment: whether each of its nodes has a ready pod, and the version of
    /// that list.
    endpoints: Option<(Arc<[bool]>, u64)>,
}

impl Upstream {
    pub(super) fn new(caller: &str, edge: usize, config: &Edge, fx: &mut Fx<'_>) -> Upstream {
        let graph = &fx.config().graph;
        let service = graph.target(config).expect("the graph was validated");
        let callee = &graph.services[service];
        let limit = config.max_requests.unwrap_or(u32::MAX);
        let pool = Pool::new((0..callee.nodes()).map(|_| 1), limit, callee.load_reports.is_some());
        let mut balancing = graph.balancing.clone();
        balancing.policy = config.policy;
        let label = format!("{caller} -> {}", graph.names[service]).into();
        // Register the edge, so that the report shows it even if it is never used.
        fx.series_add(&label, "edge_calls", 0);
        let has_state = config.pool.is_some()
            || config.circuit_breaker.is_some()
            || config.outlier_detection.is_some();
        let node = has_state.then(|| graph.plotted_name(fx.me())).flatten();
        let mut upstream = Upstream {
            edge,
            label,
            lane: node.map(|node| format!("{node} -> {}", graph.names[service]).into()),
            service,
            operation: config
                .operation
                .as_ref()
                .and_then(|name| graph.handlers[service].position(name)),
            first_node: graph.first_node(service),
            replicas: callee.nodes(),
            picker: Picker::new(&balancing, &pool),
            pool,
            budget: config.retry_budget.map(Budget::new),
            throttle: Throttle::default(),
            breaker: Breaker::default(),
            links: SortedMap::new(),
            outliers: config.outlier_detection.map(|_| Outliers::new(callee.nodes())),
            is_in_panic: false,
            endpoints: None,
        };
        if callee.is_managed() {
            let initial = (0..callee.nodes()).map(|node| node < callee.replicas).collect();
            upstream.on_endpoints(config, 0, &initial, fx);
            if fx.incarnation() > 0 {
                fx.send(graph.controller(), Message::Watch { service });
            }
        }
        upstream.sweep(config, fx);
        if config.circuit_breaker.is_some() {
            upstream.plot(BREAKER_PLOT, 0, fx);
        }
        upstream
    }

    pub(super) fn plot(&self, name: &'static str, value: u64, fx: &mut Fx<'_>) {
        if let Some(lane) = &self.lane {
            fx.series_max_level(lane, name, value);
        }
    }

    /// The index of the callee's replica that runs on this node.
    pub(super) fn replica_at(&self, node: NodeId) -> Option<u32> {
        node.0.checked_sub(self.first_node).filter(|replica| *replica < self.replicas)
    }

    pub(super) fn on_endpoints(
        &mut self,
        config: &Edge,
        version: u64,
        ready: &Arc<[bool]>,
        fx: &mut Fx<'_>,
    ) {
        if self.endpoints.as_ref().is_some_and(|(_, known)| version < *known) {
            return;
        }
        let previous = self.endpoints.replace((ready.clone(), version));
        if previous.is_none_or(|(previous, _)| previous != *ready) {
            self.outliers.iter_mut().for_each(|outliers| outliers.set_endpoints(ready));
            self.links.retain(|replica, link| ready[*replica as usize] || *link != Link::Open);
            self.update_rotation(config, fx);
        }
    }

    /// Runs the periodic part of outlier detection.
    pub(super) fn sweep(&mut self, config: &Edge, fx: &mut Fx<'_>) {
        if let (Some(outliers), Some(detection)) = (&mut self.outliers, &config.outlier_detection) {
            outliers.sweep(detection, fx);
            fx.arm(Timer::Sweep(self.edge), detection.interval);
            self.update_rotation(config, fx);
        }
    }

    /// Gives the policy the endpoints that are not ejected, or in panic mode all of them.
    fn update_rotation(&mut self, config: &Edge, fx: &mut Fx<'_>) {
        if let (Some(outliers), Some(detection)) = (&self.outliers, &config.outlier_detection) {
            self.is_in_panic = outliers.is_in_panic(detection);
            self.plot("Ejected replicas", outliers.counts().0.into(), fx);
        }
        let applied = self.outliers.as_ref().filter(|_| !self.is_in_panic);
        for replica in 0..self.replicas as usize {
            let is_usable = self.endpoints.as_ref().is_none_or(|(ready, _)| ready[replica])
                && !applied.is_some_and(|outliers| outliers.is_ejected(replica));
            if is_usable != self.pool.members()[replica].is_usable {
                self.pool.set_usable(replica, is_usable);
                self.picker.policy().standing_changed(&self.pool, replica);
            }
        }
    }

    /// Checks that a replica can be picked. If not, the error is the name of the metric to increment.
    pub(super) fn check_rotation(
        &self,
        config: &Edge,
        fx: &mut Fx<'_>,
    ) -> Result<(), &'static str> {
        if self.is_in_panic {
            fx.count("panic_attempts", 1);
            fx.series_add(&self.label, "Attempts in panic mode", 1);
        }
        let fails = self.is_in_panic
            && config.outlier_detection.is_some_and(|one| one.fail_traffic_on_panic);
        if fails || self.pool.usable().is_empty() { Err("no_healthy_upstream") } else { Ok(()) }
    }

    pub(super) fn node(&self, replica: u32) -> NodeId {
        NodeId(self.first_node + replica)
    }

    pub(super) fn earn_budget(&mut self, fx: &mut Fx<'_>) {
        if let Some(budget) = &mut self.budget {
            budget.deposit();
            fx.emit(Event::BudgetEarned { edge: self.edge });
        }
    }

    /// Takes a token from the retry budget, and returns whether the retry or hedge may be sent.
    /// Without a budget, always returns `true`.
    pub(super) fn spend_budget(&mut self, config: &Edge, fx: &mut Fx<'_>) -> bool {
        let (Some(tokens), Some(budget)) = (&mut self.budget, config.retry_budget) else {
            return true;
        };
        mutant!(fx, Bug::RetryEarnsBudget, (), tokens.deposit());
        let is_paid = tokens.withdraw();
        if is_paid {
            fx.emit(Event::BudgetSpent { edge: self.edge, budget });
        } else {
            fx.count("budget_exhausted", 1);
        }
        is_paid
    }

    /// Checks whether the circuit breaker and the throttle allow an attempt. If not, the error is
    /// the name of the metric to increment.
    pub(super) fn admit(
        &mut self,
        config: &Edge,
        is_retry: bool,
        fx: &mut Fx<'_>,
    ) -> Result<(), &'static str> {
        if let Some(breaker) = &config.circuit_breaker
            && !self.breaker.allows(breaker, fx.now())
            && mutant!(fx, Bug::RetryBypassesBreaker, true, !is_retry)
        {
            return Err("breaker_rejections");
        }
        if let Some(throttling) = &config.throttling
            && fraction(fx) < self.throttle.rejection_probability(throttling, fx.now())
        {
            self.throttle.record(throttling, fx.now(), false);
            return Err("throttled");
        }
        Ok(())
    }

    /// Picks a replica, other than the excluded ones if possible.
    pub(super) fn pick(
        &mut self,
        config: &Edge,
        key: u64,
        excluded: &[u32],
        fx: &mut Fx<'_>,
    ) -> Option<u32> {
        if self.replicas == 1 || fx.config().graph.services[self.service].store.is_some() {
            return Some((key % u64::from(self.replicas)) as u32);
        }
        if let Some(least) = &config.least_request {
            return self.pick_least_request(least, excluded, fx);
        }
        let mut pick = |tried: &[u32]| {
            let mut ctx = PickContext { key, tried, now: fx.now(), dice: &mut |n| fx.pick(n) };
            self.picker.policy().pick(&self.pool, &mut ctx)
        };
        pick(excluded).or_else(|| pick(&[])).map(|replica| replica as u32)
    }

    fn pick_least_request(
        &self,
        config: &LeastRequest,
        excluded: &[u32],
        fx: &mut Fx<'_>,
    ) -> Option<u32> {
        let active = |replica: u32| match self.links.get(&replica) {
            Some(Link::Opening { pending, .. }) if !config.count_pending_requests => {
                self.pool.load(replica as usize).saturating_sub(*pending)
            }
            _ => self.pool.load(replica as usize),
        };
        let (all, mut others) = (self.pool.usable(), Vec::new());
        if !excluded.is_empty() {
            others.extend(all.iter().filter(|replica| !excluded.contains(replica)));
        }
        least_request::pick(config, if others.is_empty() { all } else { &others }, active, fx)
    }

    /// Picks a replica that is below its request limit and is not yet in `used`.
    pub(super) fn pick_spare(
        &mut self,
        config: &Edge,
        key: u64,
        used: &SortedMap<u32, u32>,
        fx: &mut Fx<'_>,
    ) -> Option<u32> {
        let excluded =
            if used.len() <= MAX_EXCLUSIONS { used.keys().copied().collect() } else { Vec::new() };
        let choice = self.pick(config, key, &excluded, fx)?;
        // The policy may still choose an excluded replica, so search onwards from its choice.
        let mut spares = (choice..self.replicas)
            .chain(0..choice)
            .filter(|replica| !used.contains_key(replica) && self.has_room(*replica))
            .filter(|replica| self.pool.members()[*replica as usize].is_usable);
        if config.balances_by_load() && used.contains_key(&choice) {
            return spares.min_by_key(|replica| self.pool.load(*replica as usize));
        }
        spares.next()
    }

    pub(super) fn has_room(&self, replica: u32) -> bool {
        self.pool.has_room(replica as usize)
    }

    /// Records the start of an attempt in the replica's load.
    pub(super) fn acquire(&mut self, replica: u32) {
        self.change_load(replica as usize, 1);
    }

    pub(super) fn release(&mut self, replica: u32, latency: Span, fx: &Fx<'_>) {
        self.change_load(replica as usize, -1);
        self.picker.policy().answered(replica as usize, latency, fx.now());
    }

    pub(super) fn detect_outlier(
        &mut self,
        config: &Edge,
        replica: u32,
        has_failed: bool,
        fx: &mut Fx<'_>,
    ) {
        if let (Some(outliers), Some(detection)) = (&mut self.outliers, &config.outlier_detection)
            && outliers.record(detection, replica as usize, has_failed, fx)
        {
            self.update_rotation(config, fx);
        }
    }

    /// Records an attempt's outcome in the throttle and the circuit breaker.
    pub(super) fn record(
        &mut self,
        config: &Edge,
        has_failed: bool,
        duration: Span,
        fx: &mut Fx<'_>,
    ) {
        if let Some(throttling) = &config.throttling {
            self.throttle.record(throttling, fx.now(), !has_failed);
        }
        let Some(breaker) = &config.circuit_breaker else { return };
        if breaker.slow_after().is_some_and(|threshold| duration > threshold) {
            fx.count("slow_calls", 1);
        }
        let was_closed = self.breaker.is_closed();
        if let Some(until) = self.breaker.record(breaker, fx.now(), has_failed, duration) {
            fx.count("breaker_opens", 1);
            fx.emit(Event::BreakerOpened { edge: self.edge, until });
        }
        if was_closed != self.breaker.is_closed() {
            self.plot(BREAKER_PLOT, was_closed.into(), fx);
        }
    }

    pub(super) fn on_load_report(&mut self, from: NodeId, requests: u32) {
        if let Some(replica) = self.replica_at(from) {
            self.pool.set_reported_load(replica as usize, requests);
            self.picker.policy().load_changed(&self.pool, replica as usize);
        }
    }

    fn change_load(&mut self, replica: usize, by: i32) {
        self.pool.set_in_flight(replica, self.pool.in_flight_to(replica).saturating_add_signed(by));
        self.picker.policy().load_changed(&self.pool, replica);
    }
}
