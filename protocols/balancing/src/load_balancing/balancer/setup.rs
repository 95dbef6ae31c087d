//! A balancer's startup, and the simulator's hooks for prefetching and display.

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::view::{Queue, View};

use super::{
    Balancer, Bug, Deadlines, Event, Fx, Health, Message, NodeRange, Picker, Pool, Queues, Slots,
};
use crate::load_balancing::options::Options;
use crate::load_balancing::{Config, LoadMetric, Policy, PolicyGuarantee};

/// With more backends than this, a view shows only the total of the in-flight requests.
const MAX_BACKENDS_SHOWN: usize = 24;

impl Balancer {
    /// Starts a balancer that considers every backend healthy and idle.
    pub(in super::super) fn boot(backends: NodeRange, fx: &mut Fx<'_>) -> Balancer {
        let config = fx.config();
        let options = Options::of(fx);
        let rules = config.profile.rules(config).with(options);
        let max_connections = config.max_connections.unwrap_or(u32::MAX);
        let weights = (0..backends.count()).map(|backend| config.weight(backend));
        let by_reports = config.reports.is_some();
        let pool = Pool::new(weights, max_connections, by_reports);
        let mut picker = Picker::with_options(config, options, &pool);
        if let Picker::Choices(policy) = &mut picker {
            policy.may_repeat = mutant!(fx, Bug::SameDrawnTwice, false, true);
        }
        fx.emit(Event::Began { promise: guarantee(config), by_reports });
        let balancer = Balancer {
            backends,
            rules,
            connect_timeout: config.profile.connect_timeout(&rules, options),
            picker,
            health: Health::all(&pool),
            has_failures: false,
            requests: Slots::new(fx.incarnation()),
            timeouts: Deadlines::new(rules.timeout),
            queues: Queues::default(),
            queue_timeouts: Deadlines::new(rules.queue.unwrap_or_default()),
            pool,
        };
        for backend in 0..balancer.backends.count() {
            balancer.emit_status(backend, fx);
        }
        balancer.start_checks(fx);
        balancer
    }

    /// Prefetches the state that handling `message` will read. This affects only the run's speed.
    #[inline]
    pub(in super::super) fn prefetch(&self, from: NodeId, message: &Message) {
        if let Message::Response { ticket, .. } = message {
            self.requests.prefetch(*ticket);
            self.backends
                .index_of(from)
                .into_iter()
                .for_each(|backend| self.pool.prefetch(backend));
        } else if let Picker::HaproxyRoundRobin(policy) = &self.picker {
            policy.prefetch(&self.pool);
        }
    }

    pub(in super::super) fn view(&self, view: &mut View) {
        let members = self.pool.members();
        if members.len() <= MAX_BACKENDS_SHOWN {
            let limit = self.pool.max_connections();
            let room = (limit < u32::MAX).then_some(limit.into());
            let queue = |backend| {
                let length = self.pool.in_flight_to(backend).into();
                (self.backends.at(backend), Queue { length, room })
            };
            view.queues("in flight", (0..members.len()).map(queue));
        } else {
            view.queue("in flight", self.pool.in_flight() as usize, None);
        }
        view.field("usable", self.pool.usable().len());
        view.queue("queue", self.queues.total, None);
    }
}

/// The guarantee that the invariants check for the configured policy.
fn guarantee(config: &Config) -> PolicyGuarantee {
    match config.profile.policy(config.policy) {
        Policy::RoundRobin
        | Policy::HaproxyRoundrobin
        | Policy::HaproxyStaticRr
        | Policy::NginxRoundRobin
        | Policy::BlockRoundRobin => PolicyGuarantee::Turns,
        Policy::LeastConnections | Policy::HaproxyLeastconn => {
            PolicyGuarantee::Least(LoadMetric::WeightedUnlessIdle)
        }
        Policy::NginxLeastConn => PolicyGuarantee::Least(LoadMetric::Weighted),
        Policy::ShortestQueue => PolicyGuarantee::Least(LoadMetric::Plain),
        Policy::PowerOfD if config.choices > 1 => PolicyGuarantee::NeverTheFullest,
        _ => PolicyGuarantee::Nothing,
    }
}
