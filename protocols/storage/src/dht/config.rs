//! The `[dht]` table.

use rehearsal_protocols_common::limits;
use rehearsal_sim::protocol::{self, ConfigDiagnostic};
use rehearsal_sim::random::Stream;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(crate) enum Algorithm {
    /// A key belongs to the next node clockwise.
    Chord,
    /// A key belongs to the nodes at the smallest XOR distance.
    Kademlia,
}

/// Chord (Stoica et al., 2001) or Kademlia (Maymounkov & Mazières, 2002).
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Config {
    /// The routing algorithm.
    pub(super) algorithm: Algorithm,
    /// Start with correct routing tables. Otherwise all nodes join through `n1` at time zero.
    pub(super) converged: bool,
    /// Selects the hash function that places the nodes. The run's seed does not move them.
    pub(super) id_seed: u32,
    /// Chord: the length of the successor list, `r`.
    #[schemars(range(min = 1, max = 64))]
    pub(super) successors: usize,
    /// Chord: the copies of each key, at most `successors`.
    #[schemars(range(min = 1, max = 64))]
    pub(super) replicas: usize,
    /// Chord: the interval between checks of the successor. The default is the paper's.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) stabilize_interval: Span,
    /// Kademlia: the bucket size, and the copies of each key. The default is the paper's.
    #[schemars(range(min = 1, max = 64))]
    pub(super) k: usize,
    /// Kademlia: the parallel requests of a lookup. The default is the paper's.
    #[schemars(range(min = 1, max = 64))]
    pub(super) alpha: usize,
    /// The interval at which a node refreshes one finger or bucket.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) refresh_interval: Span,
    /// The interval at which keys are stored again at their current replicas. The default is Kademlia's.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) republish_interval: Span,
    /// The wait for a response.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) timeout: Span,
    /// The unanswered transmissions of a request after which its receiver is considered failed.
    #[schemars(range(min = 1, max = 100))]
    pub(super) attempts: u32,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            algorithm: Algorithm::Chord,
            converged: true,
            id_seed: 0,
            successors: 8,
            replicas: 3,
            stabilize_interval: Span::secs(30),
            k: 20,
            alpha: 3,
            refresh_interval: Span::secs(30),
            republish_interval: Span::secs(3600),
            timeout: Span::millis(500),
            attempts: 2,
        }
    }
}

impl protocol::Config for Config {
    const STARTER: Option<&'static str> = Some(
        r#"
[dht]
algorithm = "chord"       # or "kademlia"
stabilize_interval = "1s"
refresh_interval = "1s"
attempts = 3              # with 2, message loss sometimes evicts a live successor

[[expect]]                # every successor pointer is correct at the end
metric.wrong_successors = { max = 0 }
where = { "dht.algorithm" = "chord" }

[[expect]]                # lookups are correct again soon after the restart
metric.last_wrong_lookup_ms = { max = 15_000 }
"#,
    );

    fn review(&self, _: Span) -> Vec<ConfigDiagnostic> {
        let intervals = [
            ("stabilize_interval", self.stabilize_interval),
            ("refresh_interval", self.refresh_interval),
            ("republish_interval", self.republish_interval),
            ("timeout", self.timeout),
        ];
        let mut remarks: Vec<_> =
            intervals.into_iter().filter_map(|(key, span)| limits::interval(key, span)).collect();
        for (key, count) in [("replicas", self.replicas), ("k", self.k), ("alpha", self.alpha)] {
            remarks.extend(limits::required(
                key,
                u32::from(count > 0),
                "an operation needs a node to contact",
            ));
        }
        remarks.extend(limits::required(
            "attempts",
            self.attempts,
            "it includes the first transmission",
        ));
        let default = Config::default();
        let chord = [
            ("successors", self.successors != default.successors),
            ("replicas", self.replicas != default.replicas),
            ("stabilize_interval", self.stabilize_interval != default.stabilize_interval),
        ];
        let kademlia = [("k", self.k != default.k), ("alpha", self.alpha != default.alpha)];
        let (unused, other) = match self.algorithm {
            Algorithm::Chord => (&kademlia[..], "kademlia"),
            Algorithm::Kademlia => (&chord[..], "chord"),
        };
        remarks.extend(unused.iter().filter(|(_, is_set)| *is_set).map(|(key, _)| {
            ConfigDiagnostic {
                is_error: false,
                key,
                message: format!("`{key}` has no effect"),
                help: format!("it applies only with `algorithm = \"{other}\"`"),
            }
        }));
        if self.replicas > self.successors {
            remarks.push(ConfigDiagnostic {
                is_error: true,
                key: if self.successors == default.successors { "replicas" } else { "successors" },
                message: format!("{} replicas need at least as many successors", self.replicas),
                help: "increase `successors` or reduce `replicas`".to_owned(),
            });
        }
        remarks
    }

    fn review_beside(&self, common: &Config) -> Vec<ConfigDiagnostic> {
        let differences = [
            ("algorithm", self.algorithm != common.algorithm),
            ("converged", self.converged != common.converged),
            ("id_seed", self.id_seed != common.id_seed),
            ("successors", self.successors != common.successors),
        ];
        limits::cluster_wide("dht", &differences)
    }

    /// In the worst case, a lookup times out on every node of a successor list or bucket.
    fn longest_wait(&self) -> Span {
        let peers = if self.algorithm == Algorithm::Chord { self.successors } else { self.k };
        // A node may lose every peer that it knows, and then fail to join until it starts an overlay.
        let lookups = peers as u64 + 1 + u64::from(super::maintenance::JOIN_ATTEMPTS);
        self.timeout * u64::from(self.attempts) * lookups
    }

    fn vary(mut self, random: &mut Stream, round_trip: Span) -> Config {
        self.id_seed = u32::try_from(random.below(1000)).unwrap_or(0);
        // A timeout within the tail of the latency would keep evicting live nodes.
        self.timeout = self.timeout.max(round_trip.min(Span::millis(20)) * 50);
        match self.algorithm {
            Algorithm::Chord => {
                Config { successors: 2 + random.index(4), replicas: 1 + random.index(2), ..self }
            }
            Algorithm::Kademlia => {
                Config { k: 2 + random.index(3), alpha: 1 + random.index(3), ..self }
            }
        }
    }
}
