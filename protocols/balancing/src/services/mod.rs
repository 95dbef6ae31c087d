//! Service graphs: replicated services that call each other, and how they behave under overload.
//!
//! ```text
//!   caller:   deadline -> circuit breaker -> throttle -> pool -> balancer --Request--.
//!                ^-- backoff <- retry budget <- error or timeout                     |
//!   replica:  Response <- calls <- cache or store <- worker <- queue <---------------'
//! ```
//!
//! `caller/` and `replica.rs` implement these two paths. A replica that makes calls is also a
//! caller, so retries multiply from tier to tier. `kubernetes/` starts and stops the replicas of
//! services with a deployment or an autoscaler. `docs/systems/services.md` describes the model and
//! its limits.

#![allow(
    clippy::cast_possible_truncation,
    reason = "validated settings bound the counts of nodes, requests and tokens"
)]

mod breaker;
mod bugs;
mod cache;
mod caller;
mod client;
mod config;
mod invariants;
mod kubernetes;
mod least_request;
mod message;
mod operation;
mod outliers;
mod repeats;
mod replica;
mod retry;
mod store;
mod throttle;
mod timing;
mod upstream;
mod workers;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::{Checks, recover};
use rehearsal_sim::declare;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, NodeId, Protocol, Reachability, RoleInfo, explorable,
};
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;

use bugs::Bug;
use caller::Caller;
use client::Client;
use config::{Config, Edge, Handler};
use kubernetes::{Controller, Pod};
use message::{Event, Message, Timer};
use replica::Replica;

type Fx<'a> = Effects<'a, Services>;

/// A node of the `services` protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Services(Node);
const _: () = explorable::<Services>();

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Node {
    Replica(Box<Replica>),
    Pod(Box<Pod>),
    Client(Box<Client>),
    Controller(Controller),
}

/// A node's role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// A replica of a service, or the control plane. The service graph determines their number.
    Replica,
    /// Receives the workload's operations.
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Replica, RoleInfo::new("replica", "replicas", 3)),
        (Role::Client, RoleInfo::new("client", "clients", 1).called()),
    ];
}

impl Protocol for Services {
    declare!(
        "services",
        "a call graph of services with queues, retries, circuit breakers and caches",
        Bug = Bug,
        Config = Config,
        Role = Role,
        Service = operation::Api,
        Message = Message,
        Timer = Timer,
        Record = store::Record,
        Event = Event,
    );
    const CHECKS: Option<fn(&mut Checks<Services>)> = Some(invariants::register);
    const IS_CONNECTED: bool = true;
    const METRICS: &'static [&'static str] = &[
        "calls",
        "attempts",
        "retries",
        "hedges",
        "failed_attempts",
        "failed_operations",
        "timeouts",
        "late_responses",
        "deadline_exceeded",
        "budget_exhausted",
        "throttled",
        "breaker_opens",
        "breaker_rejections",
        "bulkhead_rejections",
        "served",
        "shed",
        "busy_mean_milli",
        "waiting_mean_milli",
        "queue_max",
        "store_writes",
        "conflicts",
        "cache_hits",
        "cache_misses",
        "cache_evictions",
        "cache_invalidations",
        "coalesced",
        "stale_reads",
        "slow_calls",
        "pool_timeouts",
        "pool_waiting_max",
        "connect_timeouts",
        "ejections",
        "ejections_overflow",
        "panic_attempts",
        "no_healthy_upstream",
        "requests_refused",
        "requests_dropped",
        "pods_started",
        "ready_pods_mean_milli",
        "rollouts_finished",
        "scale_ups",
        "scale_downs",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("retries", "retries"),
        ("timeouts", "timeouts"),
        ("shed", "requests shed"),
        ("queue_max", "longest queue"),
        ("cache_hits", "cache hits"),
        ("stale_reads", "stale reads"),
        ("breaker_opens", "breaker openings"),
        ("breaker_rejections", "calls rejected by breakers"),
        ("slow_calls", "slow calls"),
        ("pool_timeouts", "pool timeouts"),
        ("pool_waiting_max", "longest pool queue"),
        ("ejections", "ejections"),
        ("requests_refused", "requests refused by pods"),
        ("requests_dropped", "requests dropped by pods"),
        ("scale_ups", "scale-ups"),
        ("scale_downs", "scale-downs"),
    ];

    fn uses(config: &Self::Config) -> Option<Uses> {
        let uses = Uses::default()
            .with(Feature::Keys)
            .with(Feature::RequestSize)
            .resets_on_kill()
            .hint(Feature::Disk, "only a service with `store` in `[services.graph]` has a disk");
        // The later kinds, from `Connect`, `Transmit` and `CacheWarmed` on, are optional.
        let uses = if config.has_optional_kinds() { uses } else { uses.first_kinds(4, 6, 13) };
        let has_disk = config.graph.has_store || config.graph.has_controller();
        Some(if has_disk { uses.on(Feature::Disk, &[Role::Replica]) } else { uses })
    }

    fn boot(boot: Boot<'_, Services>, fx: &mut Fx<'_>) -> Services {
        if fx.incarnation() > 0 {
            fx.emit(Event::Restarted);
        }
        let log = recover(boot.disk, fx);
        let graph = &fx.config().graph;
        Services(match graph.service_of(fx.me()) {
            Some(service) if graph.services[service].is_managed() => {
                Node::Pod(Box::new(Pod::new(service, fx)))
            }
            Some(service) => {
                let mut replica = Replica::new(service, log, fx.incarnation(), fx);
                if fx.incarnation() == 0 {
                    replica.warm_up(fx);
                }
                Node::Replica(Box::new(replica))
            }
            None if boot.role == Role::Client => Node::Client(Box::new(Client::new(fx))),
            None => Node::Controller(Controller::new(&log, fx)),
        })
    }

    fn step(&mut self, input: Input<Services>, fx: &mut Fx<'_>) {
        match (&mut self.0, input) {
            (_, Input::WriteFailed { .. }) => return fx.exit("a write to the store's log failed"),
            (Node::Replica(replica), input) => replica.step(input, fx),
            (Node::Pod(pod), input) => pod.step(input, fx),
            (Node::Client(client), input) => client.step(input, fx),
            (Node::Controller(controller), input) => _ = controller.step(&input, fx),
        }
        self.settle(fx);
    }

    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        match &mut self.0 {
            _ if event == ConnectionEvent::Established => return,
            Node::Replica(replica) => replica.caller.on_disconnect(peer, fx),
            Node::Pod(pod) => {
                pod.replica.iter_mut().for_each(|replica| replica.caller.on_disconnect(peer, fx));
            }
            Node::Client(client) => client.caller.on_disconnect(peer, fx),
            Node::Controller(controller) if event == ConnectionEvent::Reset => {
                controller.on_reset(peer, fx);
            }
            Node::Controller(_) => {}
        }
        self.settle(fx);
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        let Node::Pod(pod) = &mut self.0 else { return fx.exit("SIGTERM") };
        pod.stop(fx);
        pod.settle(fx);
    }

    fn is_healthy(&self) -> bool {
        if let Node::Pod(pod) = &self.0 { pod.is_healthy() } else { true }
    }

    fn view(&self, view: &mut View) {
        match &self.0 {
            Node::Replica(replica) => replica.view(view),
            Node::Pod(pod) => pod.view(view),
            Node::Client(client) => client.caller.view(view),
            Node::Controller(controller) => controller.view(view),
        }
    }

    /// Explains why operations cannot complete. Any replica that is
    /// down can block the keys routed to it. An open circuit breaker also explains a stall.
    fn missing_quorum(reach: &Reachability<'_, Services>) -> Option<String> {
        let graph = &reach.config.graph;
        let down = graph.names.iter().enumerate().find_map(|(service, name)| {
            let down = graph.nodes(service).filter(|node| !(reach.up)(*node)).count();
            let replicas = graph.services[service].nodes();
            (down > 0).then(|| format!("{name} has {down} of {replicas} replicas down"))
        });
        let is_unmanaged = graph.has_controller() && !(reach.up)(graph.controller());
        let callers = || {
            let nodes =
                (0..reach.roles.len() as u32).filter_map(|node| (reach.state)(NodeId(node)));
            nodes.filter_map(Services::caller)
        };
        let failing = || {
            let fails = |handler: &Handler| handler.error_rate != Probability::NEVER;
            let mut blocked = callers().flat_map(Caller::blocked_services);
            let service = blocked.find(|service| graph.handlers[*service].all.iter().any(fails))?;
            Some(format!(
                "the `error_rate` of {} has opened a circuit breaker",
                graph.names[service]
            ))
        };
        let rejected = || {
            let service = callers().find_map(Caller::rejected_service)?;
            Some(format!("a circuit breaker for {} is open", graph.names[service]))
        };
        down.or_else(|| is_unmanaged.then(|| "the control plane is down".to_owned()))
            .or_else(failing)
            .or_else(rejected)
    }

    fn assess(config: &Config, run: &mut Assessment) {
        run.accepts_any_reply();
        let slowdowns = config.graph.services.iter().filter_map(|service| service.slowdown);
        run.scheduled("slowdowns", slowdowns.map(|slowdown| slowdown.at));
        if !config.graph.has_store {
            run.unchecked(&["stale_reads"], "the graph has no store");
        }
        let deployments = config.graph.services.iter().filter_map(|one| one.deployment.as_ref());
        run.scheduled("rollouts", deployments.flat_map(|one| one.rollouts.iter().copied()));
        hide_unused_figures(config, run);
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

impl Services {
    fn caller(&self) -> Option<&Caller> {
        match &self.0 {
            Node::Replica(replica) => Some(&replica.caller),
            Node::Pod(pod) => pod.replica.as_ref().map(|replica| &replica.caller),
            Node::Client(client) => Some(&client.caller),
            Node::Controller(_) => None,
        }
    }

    fn settle(&mut self, fx: &mut Fx<'_>) {
        match &mut self.0 {
            Node::Replica(replica) => replica.settle(fx),
            Node::Pod(pod) => pod.settle(fx),
            Node::Client(client) => client.settle(fx),
            Node::Controller(_) => {}
        }
    }
}

/// Marks the figures of mechanisms that the graph does not use as not evaluated.
fn hide_unused_figures(config: &Config, run: &mut Assessment) {
    let any_call = |has: fn(&Edge) -> bool| config.all_edges().any(has);
    let counts_slow_calls =
        any_call(|edge| edge.circuit_breaker.and_then(|one| one.slow_after()).is_some());
    let has_autoscaler = config.graph.services.iter().any(|one| one.autoscaler.is_some());
    let mechanisms: [(bool, &[&str], &str); 5] = [
        (counts_slow_calls, &["slow_calls"], "no circuit breaker counts slow calls"),
        (
            any_call(|edge| edge.pool.is_some()),
            &["pool_timeouts", "pool_waiting_max"],
            "no call has a pool",
        ),
        (
            any_call(|edge| edge.outlier_detection.is_some()),
            &["ejections"],
            "no call has outlier detection",
        ),
        (
            config.graph.has_controller(),
            &["requests_refused", "requests_dropped"],
            "no service has a deployment",
        ),
        (has_autoscaler, &["scale_ups", "scale_downs"], "no service has an autoscaler"),
    ];
    for (is_used, metrics, reason) in mechanisms {
        // A single node may have settings of its own.
        if !is_used && metrics.iter().all(|metric| run.metric(metric) == 0) {
            run.unchecked(metrics, reason);
        }
    }
}

/// The nodes that call a service.
fn callers_of(service: usize, fx: &Fx<'_>) -> Vec<NodeId> {
    let (config, graph) = (fx.config(), &fx.config().graph);
    let calls =
        |caller| config.edges(caller).iter().any(|edge| graph.target(edge) == Some(service));
    let services = (0..graph.services.len()).filter(|caller| calls(Some(*caller)));
    let clients = calls(None).then(|| fx.all(Role::Client)).into_iter().flatten();
    services.flat_map(|caller| graph.nodes(caller)).chain(clients).collect()
}

fn after(time: LocalTime, span: Span) -> LocalTime {
    LocalTime(time.0.saturating_add(span.0))
}

/// A random duration in `low..high`, or `low` if they are equal.
fn uniform(low: Span, high: Span, fx: &mut Fx<'_>) -> Span {
    if low < high { low + Span(fx.pick((high - low).0)) } else { low }
}

/// A random number in `0.0..1.0`.
fn fraction(fx: &mut Fx<'_>) -> f64 {
    const STEPS: u64 = 1 << 53;
    fx.pick(STEPS) as f64 / STEPS as f64
}

fn occurs(chance: Probability, fx: &mut Fx<'_>) -> bool {
    chance == Probability::ALWAYS || chance != Probability::NEVER && chance.hits(fx.pick(u64::MAX))
}
