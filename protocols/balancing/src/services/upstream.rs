//! One caller's state for one edge of the call graph. It decides whether an attempt may be sent,
//! and to which replica.

use std::sync::Arc;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;

use super::breaker::Breaker;
use super::config::Edge;
use super::message::Event;
use super::retry::Budget;
use super::throttle::Throttle;
use super::{Bug, Fx, fraction};
use crate::load_balancing::policy::{PickContext, Picker, Pool};

/// The longest exclusion list to pass to a policy, which searches it linearly.
const MAX_EXCLUSIONS: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Upstream {
    edge: usize,
    /// The edge's name in reports: `web -> db`.
    pub(super) label: Arc<str>,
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
}

impl Upstream {
    pub(super) fn new(caller: &str, edge: usize, config: &Edge, fx: &mut Fx<'_>) -> Upstream {
        let graph = &fx.config().graph;
        let service = graph.target(config).expect("the graph was validated");
        let callee = &graph.services[service];
        let limit = config.max_requests.unwrap_or(u32::MAX);
        let pool = Pool::new((0..callee.replicas).map(|_| 1), limit, callee.load_reports.is_some());
        let mut balancing = graph.balancing.clone();
        balancing.policy = config.policy;
        let label = format!("{caller} -> {}", graph.names[service]).into();
        // Register the edge, so that the report shows it even if it is never used.
        fx.series_add(&label, "edge_calls", 0);
        Upstream {
            edge,
            label,
            service,
            operation: config
                .operation
                .as_ref()
                .and_then(|name| graph.handlers[service].position(name)),
            first_node: graph.first_node(service),
            replicas: callee.replicas,
            picker: Picker::new(&balancing, &pool),
            pool,
            budget: config.retry_budget.map(Budget::new),
            throttle: Throttle::default(),
            breaker: Breaker::default(),
        }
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
        match is_paid {
            true => fx.emit(Event::BudgetSpent { edge: self.edge, budget }),
            false => fx.count("budget_exhausted", 1),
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
    pub(super) fn pick(&mut self, key: u64, excluded: &[u32], fx: &mut Fx<'_>) -> Option<u32> {
        if self.replicas == 1 || fx.config().graph.services[self.service].store.is_some() {
            return Some((key % u64::from(self.replicas)) as u32);
        }
        let mut pick = |tried: &[u32]| {
            let mut ctx = PickContext { key, tried, now: fx.now(), dice: &mut |n| fx.pick(n) };
            self.picker.policy().pick(&self.pool, &mut ctx)
        };
        pick(excluded).or_else(|| pick(&[])).map(|replica| replica as u32)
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
        let choice = self.pick(key, &excluded, fx)?;
        // The policy may still choose an excluded replica, so search onwards from its choice.
        let mut spares = (choice..self.replicas)
            .chain(0..choice)
            .filter(|replica| !used.contains_key(replica) && self.has_room(*replica));
        if config.balances_by_load() && used.contains_key(&choice) {
            return spares.min_by_key(|replica| self.pool.load(*replica as usize));
        }
        spares.next()
    }

    pub(super) fn has_room(&self, replica: u32) -> bool {
        self.pool.has_room(replica as usize)
    }

    /// Records the start of an attempt in the replica's load and in the circuit breaker.
    pub(super) fn acquire(&mut self, replica: u32) {
        self.change_load(replica as usize, 1);
        self.breaker.acquire();
    }

    pub(super) fn release(&mut self, replica: u32, latency: Span, fx: &Fx<'_>) {
        self.change_load(replica as usize, -1);
        self.picker.policy().answered(replica as usize, latency, fx.now());
    }

    pub(super) fn record(&mut self, config: &Edge, has_failed: bool, fx: &mut Fx<'_>) {
        if let Some(throttling) = &config.throttling {
            self.throttle.record(throttling, fx.now(), !has_failed);
        }
        if let Some(breaker) = &config.circuit_breaker
            && let Some(until) = self.breaker.record(breaker, fx.now(), has_failed)
        {
            fx.count("breaker_opens", 1);
            fx.emit(Event::BreakerOpened { edge: self.edge, until });
        }
    }

    pub(super) fn on_load_report(&mut self, from: NodeId, requests: u32) {
        if let Some(replica) = from.0.checked_sub(self.first_node).filter(|at| *at < self.replicas)
        {
            self.pool.set_reported_load(replica as usize, requests);
            self.picker.policy().load_changed(&self.pool, replica as usize);
        }
    }

    fn change_load(&mut self, replica: usize, by: i32) {
        self.pool.set_in_flight(replica, self.pool.in_flight_to(replica).saturating_add_signed(by));
        self.picker.policy().load_changed(&self.pool, replica);
    }
}
