//! The `[load-balancing]` table of a scenario.

use rehearsal_protocols_common::limits;
use rehearsal_protocols_common::station::StationConfig;
use rehearsal_sim::distribution::{Distribution, Sampler};
use rehearsal_sim::extension::Extension;
use rehearsal_sim::protocol::{self, ConfigDiagnostic};
use rehearsal_sim::random::Stream;
use rehearsal_sim::time::{Span, SpanRange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::options::Options;
use super::policy::pool::MAX_WEIGHT;
use super::policy::power_of_d::MAX_CHOICES;
use super::profile::Profile;

/// Settings for load balancers, backends and clients: the `[load-balancing]` table.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(extend("x-unsupported" = {
    "least_request": "is Envoy's name for the less loaded of two random choices: use \"power_of_d\"",
    "envoy": "is modelled by another protocol: use protocol = \"services\", which has `least_request` and `outlier_detection`",
    "autoscale": "is not modelled, and the number of backends is fixed: use a [matrix] over `cluster.backends` to compare sizes",
}))]
pub struct Config {
    /// Product to emulate. Selects the implementation of `round_robin`, `least_connections`,
    /// `hash_modulo` and `hash_ring`, and the defaults that differ between HAProxy and nginx.
    /// Default "haproxy-2.6".
    pub profile: Profile,
    /// Load-balancing algorithm. Also accepts HAProxy's "roundrobin", "static-rr", "leastconn",
    /// "source" and "uri", and nginx's "least_conn", "hash" and "ip_hash". Default "round_robin".
    pub policy: Policy,
    /// Number of backends that `power_of_d`, `ewma`, `peak_ewma` and `haproxy_random` sample and
    /// compare for each request. 1 to 16. Default 2.
    #[schemars(range(min = 1, max = MAX_CHOICES))]
    #[schemars(extend("x-requires" = {
        "policy": ["power_of_d", "ewma", "peak_ewma", "haproxy_random"]
    }))]
    pub choices: u32,
    /// Load bound for `hash_ring`, as a percentage of a backend's fair share of outstanding
    /// requests. Excess requests go to the next backend on the ring (HAProxy's
    /// `hash-balance-factor`). Must exceed 100. Default: unbounded.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 101))]
    #[schemars(extend("x-requires" = { "policy": ["hash_ring"] }))]
    pub hash_balance_factor: Option<u32>,
    /// Time constant of the latency average in `ewma` and `peak_ewma`: a sample's weight falls to
    /// 37% after this time. Default 10s (as in Finagle and ingress-nginx).
    #[schemars(extend("x-requires" = { "policy": ["ewma", "peak_ewma"] }))]
    pub decay: Span,
    /// Backend weights in node order, starting with `n1`. 0 to 256; a backend with weight 0
    /// receives no requests. Unlisted backends have weight 1.
    #[schemars(extend("x-per-node" = true))]
    #[schemars(extend("x-requires" = {
        "policy": {
            "not": ["random", "shortest_queue", "idle_queue", "ewma", "peak_ewma", "first"]
        },
        // nginx's fallback from a full or failed backend is weighted under every policy.
        "profile": ["nginx-1.22"],
        "weights": [0]
    }))]
    pub weights: Vec<u32>,
    /// Relative backend speeds in node order, starting with `n1`. At 0.2, a request takes five
    /// times as long. 0.001 to 1000. Unlisted backends have speed 1.
    #[schemars(extend("x-per-node" = true))]
    pub speeds: Vec<f64>,
    /// Service time distribution on a backend with speed 1. It is sampled when a request is
    /// created, so every policy is tested with the same requests. Default: exponential with a mean
    /// of 10ms.
    #[schemars(extend("x-alias" = "service_time"))]
    pub demand: ServiceTime,
    /// Additional service time per kilobyte of request payload (`size` in `[workload]`).
    /// Default 0s: size affects only network transmission time.
    #[schemars(extend("x-requires" = { "/workload.size": true }))]
    pub per_kilobyte: Span,
    /// Up to 4 request classes, highest priority first. Requests are assigned to classes at random,
    /// and a `station` with the `"priority"` discipline serves classes in this order. Metrics such
    /// as `class1_served` and `class1_waited_ns` give each class's request count and total queueing
    /// time at backends. Default: no classes.
    pub classes: Vec<Class>,
    /// Interval at which backends report their request counts to balancers. If set, policies use
    /// the reported load instead of the balancer's own count of outstanding requests. Default: no
    /// reports.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(transform = limits::period)]
    pub reports: Option<Span>,
    /// Maximum concurrent requests from one balancer to one backend (HAProxy's `maxconn`, nginx's
    /// `max_conns`). When all backends are full, HAProxy queues requests and nginx rejects them. At
    /// least 1. Default: unlimited.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_connections: Option<u32>,
    /// Time that a balancer waits for a backend's response. Default 50s for HAProxy
    /// (`timeout server` in Debian's configuration), 60s for nginx (`proxy_read_timeout`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// Maximum retries by a balancer after the failures in `retry_on`.
    /// Default 3 for HAProxy; nginx tries each backend once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retries: Option<u32>,
    /// Allow a failed connection to be retried on another backend (HAProxy's `option redispatch`).
    /// Default false for HAProxy, true for nginx.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub redispatch: Option<bool>,
    /// Passive health checks: this many failures within `fail_timeout` mark a backend down. 0
    /// disables them. Default 0 for HAProxy, 1 for nginx.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_fails: Option<u32>,
    /// Period over which `max_fails` is counted, and for which the backend then stays marked down.
    /// Default 10s (nginx 1.22).
    #[schemars(extend("x-requires" = { "max_fails": true, "profile": ["nginx-1.22"] }))]
    pub fail_timeout: Span,
    /// Time over which a recovered backend ramps up to its full weight (HAProxy's `slowstart`).
    /// HAProxy's static policies and nginx's policies ignore it. Default 0s: no ramp-up.
    #[schemars(extend("x-requires" = [
        { "policy": { "not": [
            "haproxy_static_rr", "nginx_round_robin", "nginx_least_conn", "block_round_robin",
            "static-rr", "least_conn"
        ] } },
        {
            "policy": { "not": ["random", "idle_queue", "ewma", "peak_ewma", "first"] },
            "profile": ["nginx-1.22"]
        },
        { "policy": { "not": ["round_robin", "least_connections"] }, "profile": ["haproxy-2.6"] }
    ]))]
    pub slow_start: Span,
    /// Queueing model of each backend: concurrency, queue discipline and capacity.
    #[schemars(extend("x-alias" = "server"))]
    pub station: StationConfig,
    /// Active health checks. Default: none, so balancers can send requests to backends that are
    /// down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checks: Option<Checks>,
    /// Client timeouts, retries and hedged requests.
    pub client: Client,
    /// Rolling deployment across the backends. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deploy: Option<Deploy>,
}

/// A request class with its own share of traffic and service time.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Class {
    /// Relative share of requests: two classes with shares 1 and 3 receive 25% and 75%. At least 1.
    /// Default 1.
    #[schemars(range(min = 1))]
    pub share: u32,
    /// Service time distribution of this class on a backend with speed 1. Default: the `demand` in
    /// `[load-balancing]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-alias" = "service_time"))]
    pub demand: Option<ServiceTime>,
}

impl Default for Class {
    fn default() -> Class {
        Class { share: 1, demand: None }
    }
}

/// The maximum number of request classes, which is limited by the per-class metric names.
pub(super) const MAX_CLASSES: usize = super::backend::CLASS_METRICS.len();

/// The algorithm that selects a backend for each request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Policy {
    /// Weighted round robin, as implemented by the product in `profile`.
    RoundRobin,
    /// HAProxy's `roundrobin`, which supports weight changes at run time.
    #[serde(alias = "roundrobin")]
    HaproxyRoundrobin,
    /// HAProxy's `static-rr`, which cycles through a precomputed schedule.
    #[serde(alias = "static-rr")]
    HaproxyStaticRr,
    /// nginx's smooth weighted round robin.
    NginxRoundRobin,
    /// A deliberately incorrect round robin, using the formula floor(i/n) + 1 found in some
    /// articles. It violates `turns_are_even`.
    BlockRoundRobin,
    /// Uniform random selection.
    Random,
    /// Random selection with probability proportional to weight.
    WeightedRandom,
    /// Weighted least connections, as implemented by the product in `profile`.
    LeastConnections,
    /// HAProxy's `leastconn`, which ignores weights among idle backends.
    #[serde(alias = "leastconn")]
    HaproxyLeastconn,
    /// nginx's `least_conn`.
    #[serde(alias = "least_conn")]
    NginxLeastConn,
    /// Join the shortest queue (JSQ). Ignores weights and breaks ties at random.
    ShortestQueue,
    /// Join the idle queue (JIQ): a backend that has reported itself idle, or a random one if there
    /// is none.
    IdleQueue,
    /// Power of d choices: the least loaded of `choices` random backends.
    PowerOfD,
    /// Samples `choices` backends and picks the lowest exponentially weighted moving average (EWMA)
    /// of latency.
    Ewma,
    /// Like `ewma`, but reacts to a latency spike immediately and accounts for outstanding
    /// requests.
    PeakEwma,
    /// The first backend with a free connection slot. Use with `max_connections`.
    First,
    /// HAProxy's `random`: the least loaded of `choices` backends sampled from its hash ring, whose
    /// shares are slightly uneven.
    HaproxyRandom,
    /// Modulo hashing of the request key (HAProxy's `hash-type map-based`, nginx's `hash`).
    #[serde(alias = "source", alias = "uri", alias = "hash", alias = "ip_hash")]
    HashModulo,
    /// Consistent hashing of the request key (HAProxy's `hash-type consistent`, nginx's
    /// `hash ... consistent`). Removing a backend remaps only its own keys.
    HashRing,
    /// Rendezvous hashing of the request key.
    HashRendezvous,
    /// Maglev hashing of the request key.
    HashMaglev,
}

/// Active health checks: each balancer probes every backend periodically.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Checks {
    /// Interval between checks. Default 2s (HAProxy 2.6, `inter`).
    #[schemars(transform = limits::period)]
    pub interval: Span,
    /// Time after which an unanswered check fails. Default: equal to `interval` (HAProxy 2.6).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// Consecutive failed checks that mark a backend down. At least 1. Default 3 (HAProxy 2.6,
    /// `fall`).
    #[schemars(range(min = 1, max = i32::MAX))]
    pub fall: u32,
    /// Consecutive successful checks that mark a backend up. At least 1. Default 2 (HAProxy 2.6,
    /// `rise`).
    #[schemars(range(min = 1, max = i32::MAX))]
    pub rise: u32,
}

impl Default for Checks {
    fn default() -> Checks {
        Checks { interval: Span::secs(2), timeout: None, fall: 3, rise: 2 }
    }
}

/// Client timeouts, retries and hedged requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Client {
    /// Timeout for each attempt. Default 60s (nginx 1.22 as a client, `proxy_read_timeout`).
    pub timeout: Span,
    /// Maximum retries after an error or a timeout. Default 0.
    pub retries: u32,
    /// Delay before the first retry, doubled for each later retry. A duration, or a range for
    /// random jitter. Default 25ms..75ms.
    #[schemars(extend("x-requires" = { "retries": true }))]
    pub backoff: SpanRange,
    /// Delay before the client sends a hedged (duplicate) request; the first response wins. Dean &
    /// Barroso (*The Tail at Scale*, 2013) use the 95th percentile latency. Default: no hedging.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hedge_after: Option<Span>,
}

impl Default for Client {
    fn default() -> Client {
        let backoff = SpanRange { lo: Span::millis(25), hi: Span::millis(75) };
        Client { timeout: Span::secs(60), retries: 0, backoff, hedge_after: None }
    }
}

/// A rolling deployment. Backends shut down one at a time, and the scenario's `[supervisor]` starts
/// the new version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Deploy {
    /// Time at which the deployment starts, with `n1`. Default 10s.
    pub begin: Span,
    /// Interval between successive backends. Default 5s.
    pub every: Span,
    /// Connection draining period: a backend asks balancers to stop sending new requests this long
    /// before it shuts down. Default 0s: no draining, so requests in progress fail.
    pub drain: Span,
}

impl Default for Deploy {
    fn default() -> Deploy {
        Deploy { begin: Span::secs(10), every: Span::secs(5), drain: Span::ZERO }
    }
}

/// A service time distribution.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(from = "Distribution", into = "Distribution")]
// The JSON schema keeps this type's former name, `Demand`.
#[schemars(with = "Distribution", rename = "Demand")]
pub struct ServiceTime {
    distribution: Distribution,
    /// The compiled distribution, which all runs of a scenario share. `None` if the distribution is
    /// invalid.
    sampler: Option<Sampler>,
}

impl ServiceTime {
    /// Returns the compiled distribution.
    ///
    /// # Panics
    /// If the distribution is invalid. Scenario validation rejects it before a run starts.
    pub fn sampler(&self) -> &Sampler {
        self.sampler.as_ref().expect("the distribution was validated")
    }
}

impl From<Distribution> for ServiceTime {
    fn from(distribution: Distribution) -> ServiceTime {
        let sampler = distribution.check().is_ok().then(|| distribution.compile());
        ServiceTime { distribution, sampler }
    }
}

impl From<ServiceTime> for Distribution {
    fn from(demand: ServiceTime) -> Distribution {
        demand.distribution
    }
}

impl Default for Config {
    fn default() -> Config {
        let demand = Distribution::Exponential { mean: Span::millis(10) };
        Config {
            profile: Profile::default(),
            policy: Policy::RoundRobin,
            choices: 2,
            hash_balance_factor: None,
            decay: Span::secs(10),
            weights: Vec::new(),
            speeds: Vec::new(),
            demand: demand.into(),
            per_kilobyte: Span::ZERO,
            classes: Vec::new(),
            reports: None,
            max_connections: None,
            timeout: None,
            retries: None,
            redispatch: None,
            max_fails: None,
            fail_timeout: Span::secs(10),
            slow_start: Span::ZERO,
            station: StationConfig::default(),
            checks: None,
            client: Client::default(),
            deploy: None,
        }
    }
}

impl Config {
    /// The configured weight of the backend with this index.
    pub fn weight(&self, backend: usize) -> u32 {
        self.weights.get(backend).copied().unwrap_or(1)
    }

    /// Whether the policy is one of nginx's hashes. Only HAProxy's ring supports bounded loads.
    pub(super) fn uses_nginx_hash(&self) -> bool {
        let is_plain_ring = self.policy == Policy::HashRing && self.hash_balance_factor.is_none();
        self.profile == Profile::Nginx122 && (self.policy == Policy::HashModulo || is_plain_ring)
    }

    /// The sum of the shares of all request classes, or 0 if there are no classes.
    pub(super) fn total_class_share(&self) -> u64 {
        self.classes.iter().map(|class| u64::from(class.share)).sum()
    }

    /// Maps a number below [`Config::total_class_share`] to a class index and its service time.
    pub(super) fn class_for(&self, mut point: u64) -> (u8, &ServiceTime) {
        for (number, class) in (0..).zip(&self.classes) {
            let share = u64::from(class.share);
            if point < share {
                return (number, class.demand.as_ref().unwrap_or(&self.demand));
            }
            point -= share;
        }
        unreachable!("the point lies below the sum of all shares")
    }

    /// The speed of the backend with this index, in thousandths of full speed.
    pub fn speed(&self, backend: usize) -> u32 {
        let speed = self.speeds.get(backend).copied().unwrap_or(1.0);
        thousandths(speed) as u32
    }

    fn first_error(&self) -> Option<ConfigDiagnostic> {
        let remark = |key, message: &str, help: &str| {
            Some(ConfigDiagnostic {
                is_error: true,
                key,
                message: message.to_owned(),
                help: help.to_owned(),
            })
        };
        let example = "use a distribution such as { exponential = { mean = \"10ms\" } }";
        if let Err(why) = self.demand.distribution.check() {
            return remark("demand", &why, example);
        }
        let service_times = self.classes.iter().filter_map(|class| class.demand.as_ref());
        if let Some(why) =
            service_times.filter_map(|demand| demand.distribution.check().err()).next()
        {
            return remark("classes", &why, example);
        }
        if self.classes.len() > MAX_CLASSES || self.classes.iter().any(|class| class.share == 0) {
            let message =
                format!("expected at most {MAX_CLASSES} classes, each with a positive `share`");
            return remark("classes", &message, "remove extra classes and any with `share = 0`");
        }
        if !(1..=MAX_CHOICES).contains(&(self.choices as usize)) {
            let message = format!("cannot sample {} backends per request", self.choices);
            return remark("choices", &message, &format!("use a value from 1 to {MAX_CHOICES}"));
        }
        if let Some(weight) = self.weights.iter().find(|weight| **weight > MAX_WEIGHT) {
            let message = format!("weight {weight} is out of range");
            return remark("weights", &message, "use 0 to 256; weights are relative");
        }
        if let Some(speed) = self.speeds.iter().find(|speed| !(0.001..=1000.0).contains(*speed)) {
            let message = format!("speed {speed} is out of range");
            return remark("speeds", &message, "use 0.001 to 1000, where 1 is normal speed");
        }
        if self.hash_balance_factor.is_some_and(|factor| factor <= 100) {
            let message = "`hash_balance_factor` must be greater than 100";
            return remark("hash_balance_factor", message, "use a percentage such as 125");
        }
        if self.max_connections == Some(0) {
            return remark(
                "max_connections",
                "`max_connections` must be at least 1",
                "remove the setting for no limit",
            );
        }
        if self.reports == Some(Span::ZERO) {
            return remark("reports", "`reports` must be greater than zero", "use 1ms or more");
        }
        if self.timeout == Some(Span::ZERO) {
            return remark("timeout", "`timeout` must be greater than zero", "use 1ms or more");
        }
        let checks = self.checks.clone().unwrap_or_default();
        if checks.timeout == Some(Span::ZERO) {
            return remark(
                "checks",
                "`checks.timeout` must be greater than zero",
                "use 1ms or more",
            );
        }
        if checks.interval == Span::ZERO || checks.fall == 0 || checks.rise == 0 {
            let message = "health check `interval`, `fall` and `rise` must be greater than zero";
            return remark("checks", message, "remove the setting to use HAProxy's default");
        }
        None
    }
}

/// Rounds a relative speed to the thousandths that a station uses.
fn thousandths(speed: f64) -> f64 {
    (speed * 1000.0).round().clamp(1.0, 1e6)
}

impl protocol::Config for Config {
    const STARTER: Option<&'static str> = Some(include_str!("starter.toml"));

    fn extension() -> Option<Extension<Config>> {
        Some(Extension::of::<Options>())
    }

    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        let [backends, balancers, ..] = *counts else { return Vec::new() };
        let entries = match self.policy {
            Policy::HashRing | Policy::HaproxyRandom => {
                let points_per_weight = if self.uses_nginx_hash() { 160 } else { 16 };
                let weights = (0..backends as usize).map(|n| self.weight(n).min(MAX_WEIGHT));
                weights.sum::<u32>().saturating_mul(points_per_weight)
            }
            Policy::HashMaglev => rehearsal_protocols_common::hashing::maglev::SMALL_TABLE_SIZE,
            _ => 0,
        };
        let tables = limits::hash_entries("cluster.balancers", balancers, entries);
        limits::pairs("cluster.balancers", balancers, backends).or(tables).into_iter().collect()
    }

    fn longest_wait(&self) -> Span {
        let client = Span(self.client.timeout.0.saturating_mul(1 + u64::from(self.client.retries)));
        // Passive health checks keep a recovered backend marked down for `fail_timeout`.
        if self.profile.rules(self).max_fails > 0 { client.max(self.fail_timeout) } else { client }
    }

    fn review(&self, round_trip: Span) -> Vec<ConfigDiagnostic> {
        let mut remarks: Vec<ConfigDiagnostic> = self.first_error().into_iter().collect();
        remarks.extend(self.station.review().into_iter().map(|remark| ConfigDiagnostic {
            message: format!("{}: {}", remark.key, remark.message),
            key: "station",
            ..remark
        }));
        let mut warn = |key, message: String, help: &str| {
            remarks.push(ConfigDiagnostic { is_error: false, key, message, help: help.to_owned() });
        };
        if self.policy == Policy::First && self.max_connections.is_none() {
            let message =
                "without a connection limit, the first backend gets every request".to_owned();
            warn("policy", message, "set `max_connections`");
        }
        let coarse = |speed: &&f64| (thousandths(**speed) / (**speed * 1000.0) - 1.0).abs() > 0.01;
        if let Some(speed) = self.speeds.iter().find(coarse) {
            let message = format!("speed {speed} is rounded to a multiple of 0.001");
            warn("speeds", message, "scale up `demand` and `speeds` by the same factor");
        }
        if self.client.timeout <= round_trip {
            let message =
                format!("requests will time out within the round-trip time of {round_trip}");
            warn("client", message, "set `client.timeout` above the round-trip time");
        }
        remarks
    }

    fn vary(self, rng: &mut Stream, _: Span) -> Config {
        self.randomized(rng)
    }
}

impl Config {
    /// Randomizes the policy, profile, weights, connection limit, retries and health checks for
    /// swarm testing. It never selects the deliberately incorrect `block_round_robin`.
    fn randomized(mut self, rng: &mut Stream) -> Config {
        const CORRECT: [Policy; 18] = [
            Policy::HaproxyRoundrobin,
            Policy::HaproxyStaticRr,
            Policy::NginxRoundRobin,
            Policy::Random,
            Policy::WeightedRandom,
            Policy::HaproxyLeastconn,
            Policy::NginxLeastConn,
            Policy::ShortestQueue,
            Policy::IdleQueue,
            Policy::PowerOfD,
            Policy::Ewma,
            Policy::PeakEwma,
            Policy::First,
            Policy::HaproxyRandom,
            Policy::HashModulo,
            Policy::HashRing,
            Policy::HashRendezvous,
            Policy::HashMaglev,
        ];
        self.policy = CORRECT[rng.index(CORRECT.len())];
        self.profile = if rng.below(2) == 0 { Profile::Haproxy26 } else { Profile::Nginx122 };
        let weights = rng.below(8);
        self.weights = (0..weights).map(|_| 1 + rng.below(5) as u32).collect();
        self.max_connections = (rng.below(3) == 0).then(|| 1 + rng.below(8) as u32);
        self.retries = (rng.below(2) == 0).then(|| rng.below(4) as u32);
        self.redispatch = (rng.below(2) == 0).then(|| rng.below(2) == 0);
        self.checks = (rng.below(4) > 0).then(|| Checks {
            interval: Span::millis(100 + rng.below(900)),
            timeout: None,
            fall: 1 + rng.below(3) as u32,
            rise: 1 + rng.below(3) as u32,
        });
        self
    }
}
