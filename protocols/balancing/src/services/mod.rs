//! Service graphs: replicated services that call each other, and how they behave under overload.
//!
//! ```text
//!   caller:   deadline -> circuit breaker -> throttle -> balancer --Request--.
//!                ^-- backoff <- retry budget <- error or timeout             |
//!   replica:  Response <- calls <- cache or store <- worker <- queue <-------'
//! ```
//!
//! `caller.rs` and `replica.rs` implement these two paths. A replica that makes calls is also a
//! caller, so retries multiply from tier to tier. `docs/systems/services.md` describes the model and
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
mod message;
mod operation;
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
use config::{Config, Handler};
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
    Client(Box<Client>),
}

/// A node's role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// A replica of a service. The service graph determines the number of replicas.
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
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("retries", "retries"),
        ("timeouts", "timeouts"),
        ("shed", "requests shed"),
        ("queue_max", "longest queue"),
        ("cache_hits", "cache hits"),
        ("stale_reads", "stale reads"),
    ];

    fn uses(config: &Self::Config) -> Option<Uses> {
        let uses = Uses::default()
            .with(Feature::Keys)
            .with(Feature::RequestSize)
            .resets_on_kill()
            .hint(Feature::Disk, "only a service with `store` in `[services.graph]` has a disk");
        Some(if config.graph.has_store { uses.on(Feature::Disk, &[Role::Replica]) } else { uses })
    }

    fn boot(boot: Boot<'_, Services>, fx: &mut Fx<'_>) -> Services {
        if fx.incarnation() > 0 {
            fx.emit(Event::Restarted);
        }
        let log = recover(boot.disk, fx);
        Services(match fx.config().graph.service_of(fx.me()) {
            Some(service) => Node::Replica(Box::new(Replica::new(service, log, fx))),
            None => Node::Client(Box::new(Client::new(fx))),
        })
    }

    fn step(&mut self, input: Input<Services>, fx: &mut Fx<'_>) {
        match (&mut self.0, input) {
            (_, Input::WriteFailed { .. }) => return fx.exit("a write to the store's log failed"),
            (Node::Replica(replica), input) => replica.step(input, fx),
            (Node::Client(client), input) => client.step(input, fx),
        }
        self.settle(fx);
    }

    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        match &mut self.0 {
            _ if event == ConnectionEvent::Established => return,
            Node::Replica(replica) => replica.caller.on_disconnect(peer, fx),
            Node::Client(client) => client.caller.on_disconnect(peer, fx),
        }
        self.settle(fx);
    }

    fn view(&self, view: &mut View) {
        match &self.0 {
            Node::Replica(replica) => replica.view(view),
            Node::Client(client) => client.caller.view(view),
        }
    }

    /// Explains why operations cannot complete. There are no health checks, so any replica that is
    /// down can block the keys routed to it. A circuit breaker that a configured `error_rate` has
    /// opened also explains a stall.
    fn missing_quorum(reach: &Reachability<'_, Services>) -> Option<String> {
        let graph = &reach.config.graph;
        let down = graph.names.iter().enumerate().find_map(|(service, name)| {
            let down = graph.nodes(service).filter(|node| !(reach.up)(*node)).count();
            let replicas = graph.services[service].replicas;
            (down > 0).then(|| format!("{name} has {down} of {replicas} replicas down"))
        });
        down.or_else(|| {
            let nodes =
                (0..reach.roles.len() as u32).filter_map(|node| (reach.state)(NodeId(node)));
            let mut blocked = nodes.flat_map(|node| node.caller().blocked_services());
            let fails = |handler: &Handler| handler.error_rate != Probability::NEVER;
            let service = blocked.find(|service| graph.handlers[*service].all.iter().any(fails))?;
            Some(format!(
                "the `error_rate` of {} has opened a circuit breaker",
                graph.names[service]
            ))
        })
    }

    fn assess(config: &Config, run: &mut Assessment) {
        run.accepts_any_reply();
        let slowdowns = config.graph.services.iter().filter_map(|service| service.slowdown);
        run.scheduled("slowdowns", slowdowns.map(|slowdown| slowdown.at));
        if !config.graph.has_store {
            run.unchecked(&["stale_reads"], "the graph has no store");
        }
    }
}

impl Services {
    fn caller(&self) -> &Caller {
        match &self.0 {
            Node::Replica(replica) => &replica.caller,
            Node::Client(client) => &client.caller,
        }
    }

    fn settle(&mut self, fx: &mut Fx<'_>) {
        match &mut self.0 {
            Node::Replica(replica) => replica.settle(fx),
            Node::Client(client) => client.settle(fx),
        }
    }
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
