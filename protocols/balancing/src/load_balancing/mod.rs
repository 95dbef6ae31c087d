//! Load balancing: choosing a backend for each request, as HAProxy and nginx do.
//!
//! # The idea
//!
//! Arrivals and service times vary, so a poor choice queues a request at one backend while another
//! is idle. A balancer keeps a *pool* with each backend's weight, health and in-flight requests,
//! and a *policy* picks from that pool. The more a policy knows, the shorter the queues. For ten
//! backends at 90 % utilisation, with exponential arrivals and service times:
//!
//! | Policy | Information used | Mean latency, in service times |
//! |---|---|---|
//! | random | none | 10.0 |
//! | round robin | its own previous picks | 5.7 |
//! | power of two choices | two loads | 3.0 |
//! | shortest queue | all loads | 1.9 |
//!
//! Each rule has a weakness. Round robin keeps sending to a slow backend. With stale load reports,
//! shortest queue herds all requests onto one backend (Mitzenmacher, *How Useful Is Old
//! Information?*, 2000). The client samples each request's service time, so all policies can be
//! compared on identical work.
//!
//! # The path of one request
//!
//! ```text
//!   client1     1 --Request--.                                   .--> 6
//!   balancer1                '--> 2 --Request--.             5 --'
//!   n2                                         '--> 3 ... 4 -'
//! ```
//!
//! | Step | What happens | Code |
//! |---|---|---|
//! | 1 | The client samples a service time and sends the request. | `client.rs`: `on_call` |
//! | 2 | The balancer picks a backend, takes a connection slot and forwards the request. | `balancer/mod.rs`: `dispatch`, `assign`, `transmit` |
//! | 3 | The request waits for one of the backend's servers. | `backend.rs`: `on_request` |
//! | 4 | Its service completes, and the backend responds. | `backend.rs`: `complete_requests` |
//! | 5 | The balancer relays the response and releases the slot. | `balancer/mod.rs`: `on_response`, `release` |
//! | 6 | The client replies to the application. | `client.rs`: `end_attempt` |
//!
//! # Policies
//!
//! The files below are in `policy/`. A policy implements the trait `Pick`, whose `pick` function
//! chooses the backend. Some policies keep the backends sorted, so `pick` only takes the first
//! eligible one and the rule is in the ordering: for `haproxy_leastconn`, read `sort_key`.
//! `round_robin` and `least_connections` stand for the variant of the product in [`Profile`].
//!
//! | [`Policy`] | Picks | Source | File |
//! |---|---|---|---|
//! | `random`, `weighted_random` | at random, uniformly or by weight | Mitzenmacher 2001 | `random.rs` |
//! | `haproxy_static_rr` | the next entry of a fixed schedule | HAProxy `static-rr` | `static_rr.rs` |
//! | `haproxy_roundrobin` | the backend due next, every total / weight picks | HAProxy `roundrobin` | `haproxy_roundrobin.rs` |
//! | `nginx_round_robin` | the highest accumulated weight | nginx's default | `nginx.rs` |
//! | `haproxy_leastconn` | the lowest (load + 1) / weight, idle backends first | HAProxy `leastconn` | `haproxy_leastconn.rs` |
//! | `nginx_least_conn` | the lowest load / weight | nginx `least_conn` | `nginx.rs` |
//! | `shortest_queue` | the lowest load | Winston 1977 | `shortest_queue.rs` |
//! | `power_of_d` | the least loaded of d samples | Azar et al. 1999; Envoy `LEAST_REQUEST` | `power_of_d.rs` |
//! | `haproxy_random` | the least loaded of d points on a hash ring | HAProxy `random` | `haproxy_random.rs` |
//! | `ewma`, `peak_ewma` | the lowest latency score of d samples | ingress-nginx; Finagle | `ewma.rs` |
//! | `idle_queue` | a backend that reported being idle | Lu et al. 2011 | `idle_queue.rs` |
//! | `first` | the first backend with a free slot | HAProxy `first` | `first.rs` |
//! | `hash_modulo`, `hash_ring` | the owner of the request's key | HAProxy `hash-type`; nginx `hash` | `hash.rs`, `nginx_hash.rs` |
//! | `hash_rendezvous`, `hash_maglev` | the owner of the request's key | Thaler & Ravishankar 1998; Eisenbud et al. 2016 | `hash.rs` |
//! | `block_round_robin` | each backend n times in a row (incorrect) | a formula in some articles | `block_round_robin.rs` |
//!
//! # Failures and overload
//!
//! The path above needs none of these. `profile.rs` has each product's defaults.
//!
//! | Rule | Source | Code |
//! |---|---|---|
//! | At the connection limit, queue or reject. | HAProxy `maxconn`; nginx `max_conns` | `balancer/queues.rs`: `enqueue_or_reject`, `dispatch_queued` |
//! | Retry a failed attempt, possibly elsewhere. | HAProxy `retries`, `option redispatch`; nginx `proxy_next_upstream` | `balancer/retries.rs`: `fail`, `schedule_retry` |
//! | Retry only some failures and methods. | HAProxy `retry-on`; nginx `proxy_next_upstream` | `balancer/retries.rs`: `is_retryable` |
//! | Queue a probe like a request. | HAProxy `option httpchk` | `backend.rs`: `on_message` |
//! | Mark a backend down after failed probes. | HAProxy `check`, `fall`, `rise` | `balancer/active_checks.rs`: `on_check_result` |
//! | Mark a backend down after failed requests. | nginx `max_fails`, `fail_timeout` | `balancer/passive_checks.rs`: `record_failure` |
//! | Drain a backend before it shuts down. | HAProxy's `drain` state | `balancer/health.rs`: `set_draining`; `backend.rs`: `start_shutdown` |
//! | Ramp up a recovered backend's weight. | HAProxy `slowstart` | `balancer/slow_start.rs`: `ramp_weight` |
//! | Retry from the client, with backoff. | Brooker, *Exponential Backoff and Jitter*, 2015 | `client.rs`: `schedule_retry` |
//! | Send a second copy of a slow request. | Dean & Barroso, *The Tail at Scale*, 2013 | `client.rs`: `on_hedge_timer` |
//!
//! Not modelled: connection pools, sticky sessions and backup servers.
//!
//! # Reading order
//!
//! 1. `policy/mod.rs` and `policy/pool.rs`: what a policy implements, and what it can see.
//! 2. `policy/random.rs`, `policy/power_of_d.rs` and `policy/haproxy_leastconn.rs`: three short
//!    policies.
//! 3. `balancer/mod.rs`, from `dispatch` to `release`, and then `backend.rs` and `client.rs`.
//! 4. `balancer/health.rs`, and any row of the last table.
//! 5. `invariants/mod.rs` and `bugs.rs`: the invariants of every run, and the bugs they detect.
//!
//! Handlers perform no I/O. They record messages, timers, metrics and events for the invariants in
//! `fx`, and the simulator carries these out.
//!
//! `mutant!(fx, Bug::X, correct, buggy)` marks a planted [`Bug`]. It evaluates `correct`, unless
//! the scenario enables bug `X`. To follow the algorithm, read only `correct`.

#![allow(
    clippy::cast_possible_truncation,
    reason = "node counts and per-node request counts are far below 2^32"
)]

mod backend;
mod balancer;
mod bugs;
mod client;
mod config;
mod invariants;
mod message;
mod node_range;
mod options;
#[doc(hidden)]
pub mod policy;
mod profile;
mod service;
mod slots;
mod vocabulary;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, Kinds, NodeId, Probe, Protocol, RoleInfo, explorable,
};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

pub use bugs::Bug;
pub use config::{Checks, Class, Config, Deploy, Policy, ServiceTime};
pub use message::{Event, LoadMetric, Message, PolicyGuarantee, Status, Timer};
pub use profile::Profile;
pub use service::{Request, Requests};

// Internals, which are public only because a release exported them.
#[doc(hidden)]
pub use self::{
    backend::Backend,
    balancer::{Balancer, Health},
    client::Client,
    node_range::NodeRange,
    profile::FailureRules,
    slots::{Deadlines, Slots},
};

/// A node of the `load-balancing` protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LoadBalancing {
    /// A backend, which serves requests.
    Backend(Box<Backend>),
    /// A balancer, which picks a backend for each request.
    Balancer(Box<Balancer>),
    /// A client, which sends the workload's requests to the balancers.
    Client(Box<Client>),
}
const _: () = explorable::<LoadBalancing>();

/// A node's role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Serves requests.
    Backend,
    /// Picks a backend for each request.
    Balancer,
    /// Sends the workload's requests to the balancers.
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Backend, RoleInfo::new("backend", "backends", 4)),
        (Role::Balancer, RoleInfo::new("balancer", "balancers", 1)),
        (Role::Client, RoleInfo::new("client", "clients", 1).called()),
    ];
}

type Fx<'a> = Effects<'a, LoadBalancing>;

impl Protocol for LoadBalancing {
    const NAME: &'static str = "load-balancing";
    const VOCABULARY: Vocabulary = vocabulary::VOCABULARY;
    const SUMMARY: &'static str = "load balancers distribute client requests across backends";
    const INVARIANTS: &'static [Invariant<Event>] = invariants::ALL;
    const METRICS: &'static [&'static str] = &[
        "dispatched",
        "served",
        "served_fairness_milli",
        "busy_mean_milli",
        "waiting_mean_milli",
        "retries",
        "unsafe_retries",
        "redispatches",
        "refusals",
        "broken",
        "timeouts",
        "connect_timeouts",
        "queued",
        "unavailable",
        "overflows",
        "late_answers",
        "client_retries",
        "client_timeouts",
        "hedges",
        "downs",
        "ups",
        "put_aside",
        "balancer_queue_max",
        "backend_requests_max",
        "class1_served",
        "class1_waited_ns",
        "class2_served",
        "class2_waited_ns",
        "class3_served",
        "class3_waited_ns",
        "class4_served",
        "class4_waited_ns",
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("served", "requests served"),
        ("retries", "retries"),
        ("timeouts", "balancer timeouts"),
        ("client_timeouts", "client timeouts"),
        ("backend_requests_max", "most requests at a backend"),
        ("downs", "backends marked down"),
        ("put_aside", "passive ejections"),
    ];
    const PROBES: &'static [Probe] = &[];
    const IS_CONNECTED: bool = true;
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = Requests;
    type Message = Message;
    type Timer = Timer;
    type Record = (); // Nothing is written to disk.
    type Event = Event;

    fn uses(config: &Self::Config) -> Option<Uses> {
        let uses = Uses::default()
            .with(Feature::Keys)
            .with(Feature::RequestSize)
            .resets_on_kill()
            .on(Feature::Leader, &[Role::Balancer]);
        Some(if config.deploy.is_some() { uses.with(Feature::Exit) } else { uses })
    }

    fn boot(boot: Boot<'_, LoadBalancing>, fx: &mut Fx<'_>) -> LoadBalancing {
        let balancers = NodeRange::of(Role::Balancer, fx);
        match boot.role {
            Role::Backend => LoadBalancing::Backend(Box::new(Backend::boot(balancers, fx))),
            Role::Balancer => {
                let backends = NodeRange::of(Role::Backend, fx);
                LoadBalancing::Balancer(Box::new(Balancer::boot(backends, fx)))
            }
            Role::Client => LoadBalancing::Client(Box::new(Client::boot(balancers, fx))),
        }
    }

    fn step(&mut self, input: Input<LoadBalancing>, fx: &mut Fx<'_>) {
        match (self, input) {
            (LoadBalancing::Backend(backend), Input::Message { from, body }) => {
                backend.on_message(from, body, fx);
            }
            (LoadBalancing::Backend(backend), Input::Timer(timer)) => backend.on_timer(timer, fx),
            (LoadBalancing::Balancer(balancer), Input::Message { from, body }) => {
                balancer.on_message(from, body, fx);
            }
            (LoadBalancing::Balancer(balancer), Input::Timer(timer)) => {
                balancer.on_timer(timer, fx);
            }
            (LoadBalancing::Balancer(balancer), Input::Refused { to, kind, quote }) => {
                balancer.on_refusal(to, kind, quote, fx);
            }
            (LoadBalancing::Client(client), Input::Call { id, operation }) => {
                client.on_call(id, operation, fx);
            }
            (LoadBalancing::Client(client), Input::Message { from, body }) => {
                client.on_message(from, body, fx);
            }
            (LoadBalancing::Client(client), Input::Timer(timer)) => client.on_timer(timer, fx),
            (LoadBalancing::Client(client), Input::Refused { to, quote, .. }) => {
                client.on_refusal(to, quote, fx);
            }
            // A backend ignores a refused response. Only clients receive calls, and no node uses a
            // disk.
            (LoadBalancing::Backend(_), Input::Refused { .. })
            | (LoadBalancing::Backend(_) | LoadBalancing::Balancer(_), Input::Call { .. })
            | (_, Input::WriteFailed { .. }) => {}
        }
    }

    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        match self {
            LoadBalancing::Balancer(balancer) => balancer.on_connection(peer, event, fx),
            LoadBalancing::Client(client) => client.on_connection(peer, event, fx),
            LoadBalancing::Backend(_) => {}
        }
    }

    fn unreachable_timer(&self, kind: usize, quote: u64) -> Option<Timer> {
        match (self, Message::KINDS[kind]) {
            (LoadBalancing::Balancer(balancer), "Request") => balancer.unreachable_timer(quote),
            _ => None,
        }
    }

    #[inline]
    fn prefetch(&self, from: NodeId, message: &Message) {
        match self {
            LoadBalancing::Backend(backend) => backend.prefetch(),
            LoadBalancing::Balancer(balancer) => balancer.prefetch(from, message),
            LoadBalancing::Client(client) => client.prefetch(message),
        }
    }

    fn assess(config: &Self::Config, run: &mut Assessment) {
        run.scheduled("deployments", config.deploy.iter().map(|deploy| deploy.begin));
        run.warn_fault_metric("unsafe_retries", "retries of requests that must not be repeated");
        if config.checks.is_none() && run.metric("downs") == 0 && run.metric("put_aside") > 0 {
            let reason =
                "there are no active `checks`; the metric for `max_fails` is `passive_ejections`";
            run.unchecked(&["downs", "ups"], reason);
        }
        run.accepts_any_reply();
    }

    fn missing_quorum(reach: &protocol::Reachability<'_, LoadBalancing>) -> Option<String> {
        let any_up =
            |role| (0..).zip(reach.roles).any(|(id, of)| *of == role && (reach.up)(NodeId(id)));
        let mut roles = [Role::Backend, Role::Balancer].into_iter();
        let down = roles.find(|role| reach.roles.contains(role) && !any_up(*role))?;
        Some(format!("all {} are down", protocol::Role::info(down).plural))
    }

    fn view(&self, view: &mut View) {
        match self {
            LoadBalancing::Backend(backend) => backend.view(view),
            LoadBalancing::Balancer(balancer) => balancer.view(view),
            LoadBalancing::Client(client) => client.view(view),
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

// Former names, kept for compatibility.
#[doc(hidden)]
pub use FailureRules as Rules;
#[doc(hidden)]
pub use LoadMetric as Measure;
#[doc(hidden)]
pub use NodeRange as Nodes;
#[doc(hidden)]
pub use PolicyGuarantee as Promise;
#[doc(hidden)]
pub use ServiceTime as Demand;
