//! The workload, which decides when clients call which operations, and the history of those calls.
//!
//! The workload is not a node. It invokes operations on client nodes and receives their replies. An
//! open-loop operation counts from its arrival, whether or not its client can accept it.

use std::collections::VecDeque;
use std::sync::Arc;

use rehearsal_core::sorted::SortedMap;

use super::arrivals::{Arrivals, CompiledArrivals};
use crate::distribution::{KeySampler, Sampler};
use crate::history::{Call, CallId, History};
use crate::plan::{HotKeys, Load, Workload as Plan};
use crate::protocol::NodeId;
use crate::random::{Purpose, Seed, Stream};
use crate::service::{OperationParams, Outcome, Sequential, Service};
use crate::time::{SimTime, Span};

/// The distributions of a plan's workload, compiled once and shared by every seed.
#[derive(Debug)]
pub(crate) struct CompiledWorkload {
    keys: KeySampler,
    /// The number of keys.
    count: u64,
    hot: Option<HotKeys>,
    size: Option<Sampler>,
    source: ArrivalSource,
    mix: Vec<(usize, u64)>,
    /// The sum of the weights in `mix`.
    weights: u64,
    pub(crate) start: SimTime,
    stop: SimTime,
}

/// Determines when operations are invoked: by an arrival process, or by users with think times.
#[derive(Debug)]
enum ArrivalSource {
    Open(CompiledArrivals),
    Closed { users: u32, think: Sampler },
}

/// The sampled parameters of the next operation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NextOperation {
    pub(crate) kind: usize,
    pub(crate) key: u64,
    /// A random number that the service can use to generate the operation.
    pub(crate) draw: u64,
    pub(crate) size: Option<u64>,
}

impl CompiledWorkload {
    pub(crate) fn compile(plan: &Plan, end: SimTime) -> CompiledWorkload {
        let source = match (&plan.load, CompiledArrivals::compile(&plan.load)) {
            (_, Some(arrivals)) => ArrivalSource::Open(arrivals),
            (Load::Closed { users, think }, None) => {
                ArrivalSource::Closed { users: *users, think: think.compile() }
            }
            (load, None) => unreachable!("an open loop without arrivals: {load:?}"),
        };
        CompiledWorkload {
            keys: plan.keys.compile(),
            count: plan.keys.count(),
            hot: plan.hot,
            size: plan.size.as_ref().map(|size| size.0.compile()),
            source,
            mix: plan.mix.clone(),
            weights: plan.mix.iter().map(|(_, weight)| weight).sum(),
            start: plan.start,
            stop: plan.stop.unwrap_or(end),
        }
    }
}

/// An operation that writes. It is tracked until it ends, to update `last_written`.
#[derive(Debug)]
struct PendingWrite {
    call: u64,
    key: u64,
    is_open: bool,
}

/// The workload generator of one run.
#[derive(Debug)]
pub(crate) struct Workload {
    compiled: Arc<CompiledWorkload>,
    clients: Vec<NodeId>,
    next_client: usize,
    /// With blocking clients, those without a pending operation, longest idle first.
    idle: Option<VecDeque<NodeId>>,
    /// Whether an arrival is waiting for an idle client.
    is_blocked: bool,
    /// `None` in a closed loop.
    arrivals: Option<Arrivals>,
    mix: Stream,
    keys: Stream,
    hot: Stream,
    sizes: Stream,
    params_rng: Stream,
    think_rngs: Vec<Stream>,
}

/// Generates a service's operations and, if requested, records their history.
#[derive(Debug)]
pub(crate) struct ClientHistory<S: Service> {
    /// The writes from the oldest pending one to the latest, in call order.
    writes: VecDeque<PendingWrite>,
    /// The number of calls so far.
    called: u64,
    last_written: SortedMap<u64, u64>,
    history: Option<History<S::Operation, S::Reply>>,
}

impl<S: Service> ClientHistory<S> {
    pub(crate) fn new(keep_history: bool) -> ClientHistory<S> {
        let history = keep_history.then(History::default);
        ClientHistory {
            writes: VecDeque::new(),
            called: 0,
            last_written: SortedMap::new(),
            history,
        }
    }

    /// Enables the history. Must be called before the first operation.
    pub(crate) fn keep_history(&mut self) {
        self.history.get_or_insert_default();
    }

    /// Generates the operation for a call and adds it to the history. `client` is the client's
    /// number.
    pub(crate) fn compose(
        &mut self,
        call: CallId,
        client: u32,
        now: SimTime,
        NextOperation { kind, key, draw, size }: NextOperation,
    ) -> S::Operation {
        let last_written = self.last_written.get(&key).copied();
        // Serials start at 1: a zero reads like an empty value.
        let ask = OperationParams { kind, key, serial: call.0 + 1, last_written, draw, size };
        let operation = S::compose(&ask);
        if let Some(history) = &mut self.history {
            history.calls.push(Call {
                id: call,
                client,
                operation: operation.clone(),
                called: now,
                ended: None,
                outcome: Outcome::Unknown,
            });
        }
        assert_eq!(call.0, self.called, "call IDs are consecutive");
        if !S::Model::is_read(&operation) {
            self.writes.push_back(PendingWrite { call: call.0, key, is_open: true });
        }
        self.called += 1;
        operation
    }

    /// Records the outcome of a pending call.
    pub(crate) fn end(&mut self, call: CallId, now: SimTime, outcome: Outcome<S::Reply>) {
        if let Ok(index) = self.writes.binary_search_by_key(&call.0, |write| write.call) {
            let write = &mut self.writes[index];
            write.is_open = false;
            if matches!(outcome, Outcome::Ok(_)) {
                self.last_written.insert(write.key, call.0 + 1);
            }
            while self.writes.front().is_some_and(|first| !first.is_open) {
                self.writes.pop_front();
            }
        }
        if let Some(history) = &mut self.history {
            let index = usize::try_from(call.0).expect("calls fit in memory");
            history.calls[index].ended = Some(now);
            history.calls[index].outcome = outcome;
        }
    }

    /// Whether no write is being tracked.
    #[cfg(test)]
    pub(crate) fn is_empty(&self) -> bool {
        self.writes.is_empty()
    }

    pub(crate) fn history(&self) -> Option<&History<S::Operation, S::Reply>> {
        self.history.as_ref()
    }
}

impl Workload {
    pub(crate) fn new(
        compiled: Arc<CompiledWorkload>,
        seed: Seed,
        clients: Vec<NodeId>,
    ) -> Workload {
        let times = (compiled.start, compiled.stop);
        let (users, arrivals) = match &compiled.source {
            ArrivalSource::Open(arrivals) => (0, Some(Arrivals::new(arrivals, seed, times))),
            ArrivalSource::Closed { users, .. } => (*users, None),
        };
        Workload {
            clients,
            next_client: 0,
            idle: None,
            is_blocked: false,
            arrivals,
            mix: Stream::new(seed, Purpose::Mix, 0),
            keys: Stream::new(seed, Purpose::Key, 0),
            hot: Stream::new(seed, Purpose::HotKey, 0),
            sizes: Stream::new(seed, Purpose::Size, 0),
            params_rng: Stream::new(seed, Purpose::Ask, 0),
            think_rngs: (0..users).map(|user| Stream::new(seed, Purpose::Think, user)).collect(),
            compiled,
        }
    }

    /// Applies [`Settings::blocking_clients`](crate::plan::Settings::blocking_clients).
    pub(crate) fn call_only_idle_clients(&mut self) {
        self.idle = self.arrivals.is_some().then(|| self.clients.clone().into());
    }

    /// Records that a client's operation has ended. Returns whether an arrival was waiting for it.
    pub(crate) fn release(&mut self, client: NodeId) -> bool {
        let Some(idle) = &mut self.idle else { return false };
        idle.push_back(client);
        std::mem::take(&mut self.is_blocked)
    }

    /// The number of users in a closed loop, or `None` in an open loop.
    pub(crate) fn users(&self) -> Option<u32> {
        match &self.compiled.source {
            ArrivalSource::Open(_) => None,
            ArrivalSource::Closed { users, .. } => Some(*users),
        }
    }

    pub(crate) fn start(&self) -> SimTime {
        self.compiled.start
    }

    /// Whether the workload still issues operations at `now`.
    pub(crate) fn is_open(&self, now: SimTime) -> bool {
        now < self.compiled.stop
    }

    /// When the next operation of an open loop arrives, if any does.
    pub(crate) fn next_arrival(&mut self, now: SimTime) -> Option<SimTime> {
        match (&self.compiled.source, &mut self.arrivals) {
            (ArrivalSource::Open(arrival_process), Some(arrivals)) => {
                // Recorded times may have passed while all clients were busy.
                arrivals.next(arrival_process, now).map(|at| at.max(now))
            }
            _ => None,
        }
    }

    /// Samples a user's think time before the next call.
    pub(crate) fn think(&mut self, user: u32) -> Span {
        match &self.compiled.source {
            ArrivalSource::Open(_) => Span::ZERO,
            ArrivalSource::Closed { think, .. } => {
                Span(think.draw(self.think_rngs[user as usize].next_u64()))
            }
        }
    }

    /// Picks the client node for the next operation: round-robin, or the user's fixed node in a
    /// closed loop. Returns `None` if clients block and all are busy.
    pub(crate) fn client(&mut self, user: Option<u32>) -> Option<NodeId> {
        if let Some(idle) = &mut self.idle {
            self.is_blocked = idle.is_empty();
            return idle.pop_front();
        }
        let turn = user.map_or(self.next_client, |user| user as usize);
        self.next_client += 1;
        Some(self.clients[turn % self.clients.len()])
    }

    /// Samples the next operation. All closed-loop users share the same random streams, in call
    /// order.
    pub(crate) fn next_operation(&mut self, now: SimTime) -> NextOperation {
        let kind = self.kind();
        let key = self.compiled.keys.draw(self.keys.next_u64());
        let key = self.hot_key(now).unwrap_or(key);
        self.operation(kind, key)
    }

    /// Samples the remaining parameters of an operation.
    #[inline(always)]
    pub(crate) fn operation(&mut self, kind: usize, key: u64) -> NextOperation {
        let size = self.compiled.size.as_ref().map(|sampler| sampler.draw(self.sizes.next_u64()));
        NextOperation { kind, key, draw: self.params_rng.next_u64(), size }
    }

    /// Samples the kind of the next operation from the weighted mix.
    fn kind(&mut self) -> usize {
        if let [(only, _)] = self.compiled.mix[..] {
            return only;
        }
        let mut point = self.mix.below(self.compiled.weights);
        let mut kind = 0;
        for (candidate, weight) in &self.compiled.mix {
            kind = *candidate;
            if point < *weight {
                break;
            }
            point -= weight;
        }
        kind
    }

    /// Returns a hot key if the next operation is chosen to use one.
    fn hot_key(&mut self, now: SimTime) -> Option<u64> {
        let hot = self.compiled.hot.as_ref()?;
        let is_hot = hot.from <= now && hot.to.is_none_or(|to| now < to);
        (is_hot && hot.share.hits(self.hot.next_u64()))
            .then(|| self.compiled.count - 1 - self.hot.below(hot.keys))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::distribution::{Distribution, KeyDistribution};
    use crate::plan::SizeDistribution;
    use crate::random::Probability;

    fn operations(plan: &Plan) -> Vec<NextOperation> {
        let compiled = Arc::new(CompiledWorkload::compile(plan, SimTime(100)));
        let mut workload = Workload::new(compiled, Seed(1), vec![NodeId(0)]);
        (0..100)
            .flat_map(|ms| (0..100).map(move |_| ms))
            .map(|ms| workload.next_operation(SimTime(ms)))
            .collect()
    }

    #[test]
    fn hot_keys_change_no_other_samples() {
        let plan = Plan {
            load: Load::Open { gap: Distribution::Constant(Span(1)) },
            keys: KeyDistribution::Uniform { count: 1_000 },
            hot: None,
            size: None,
            mix: vec![(0, 1), (1, 1)],
            start: SimTime::ZERO,
            stop: None,
        };
        let baseline = operations(&plan);
        let share = Probability::from_f64(0.8).unwrap();
        let hot = HotKeys { keys: 2, share, from: SimTime(50), to: Some(SimTime(60)) };
        let size = SizeDistribution(Distribution::Uniform { from: Span(100), to: Span(200) });
        let hot = operations(&Plan { hot: Some(hot), size: Some(size), ..plan });
        let is_hot = |operation: &&NextOperation| operation.key >= 998;
        let before = hot[..5_000].iter().filter(is_hot).count();
        let during = hot[5_000..6_000].iter().filter(is_hot).count();
        assert!(before < 30 && (750..850).contains(&during), "{before} and {during}");
        let of_last = hot[5_000..6_000].iter().filter(|operation| operation.key == 999).count();
        assert!((350..450).contains(&of_last), "hot keys are equally likely: {of_last}");
        let rest = |operation: &NextOperation| (operation.kind, operation.draw);
        assert!(baseline.iter().map(rest).eq(hot.iter().map(rest)));
        let cold = |(at, (a, b)): (usize, (&NextOperation, &NextOperation))| {
            a.key == b.key || (5_000..6_000).contains(&at) && b.key >= 998
        };
        assert!(baseline.iter().zip(&hot).enumerate().all(cold), "the others keep their keys");
        assert!(baseline.iter().all(|operation| operation.size.is_none()));
        let sizes: Vec<u64> = hot.iter().filter_map(|operation| operation.size).collect();
        assert!(sizes.len() == 10_000 && sizes.iter().all(|size| (100..200).contains(size)));
    }
}
