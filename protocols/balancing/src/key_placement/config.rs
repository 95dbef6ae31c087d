//! The `[key-placement]` table of a scenario.

use rehearsal_protocols_common::{limits, retry};
use rehearsal_sim::protocol::{self, ConfigDiagnostic};
use rehearsal_sim::random::Stream;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The hashing algorithm that maps keys to caches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Algorithm {
    /// The key's hash modulo the number of caches. Adding or removing a cache remaps almost every
    /// key.
    Modulo,
    /// Consistent hashing: a key belongs to the next virtual node clockwise on a ring (Karger et
    /// al., STOC 1997).
    Ring,
    /// Jump consistent hashing over numbered buckets (Lamping & Veach, arXiv:1406.2294).
    Jump,
    /// Rendezvous (highest random weight) hashing: a key belongs to the cache with the highest
    /// score for it (Thaler & Ravishankar 1998).
    Rendezvous,
    /// Maglev hashing: caches take turns to claim entries of a lookup table (Eisenbud et al.,
    /// NSDI 2016).
    Maglev,
}

impl Algorithm {
    /// Whether a key moves only when its old cache leaves or its new cache joins.
    #[must_use]
    pub fn is_consistent(self) -> bool {
        matches!(self, Algorithm::Ring | Algorithm::Jump | Algorithm::Rendezvous)
    }
}

/// Settings for distributing keys over caches: the `[key-placement]` table.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Hashing algorithm that maps keys to caches. Default `ring`.
    pub algorithm: Algorithm,
    /// Virtual nodes per cache, for `ring` only. Higher values distribute keys more evenly. 1
    /// to 10000. Default 100.
    #[schemars(range(min = 1, max = 10_000))]
    #[schemars(extend("x-requires" = { "algorithm": ["ring"] }))]
    pub virtual_nodes: u32,
    /// Lookup table size, for `maglev` only. 1 to 1000000, rounded up to a prime. Default 65537
    /// (Maglev's small table).
    #[schemars(range(min = 1, max = 1_000_000))]
    #[schemars(extend("x-requires" = { "algorithm": ["maglev"] }))]
    pub table_size: u32,
    /// Treat each key as a precomputed hash and do not hash it again. Default false.
    pub hashed_keys: bool,
    /// Enables consistent hashing with bounded loads. Limits each cache to this percentage of its
    /// fair share of a client's outstanding requests; excess requests go to the next candidate
    /// (Mirrokni et al., SODA 2018; HAProxy's `hash-balance-factor`). 100 to 10000, or 0 for no
    /// limit. Default 0.
    #[schemars(range(max = 10_000), extend("x-range" = "0, or 100 to 10000"))]
    pub balance_factor: u32,
    /// Number of candidate caches per key. A client picks the candidate at which it has the fewest
    /// outstanding requests (Azar et al. 1999). 1 to 100. Default 1.
    #[schemars(range(min = 1, max = 100))]
    pub choices: u32,
    /// Number of sample keys that a client places to measure balance and remapping, once its set of
    /// live caches has been stable for `silence`. Results appear in `surveyed`, `moved` and related
    /// metrics. For this sample, `balance_factor` and `choices` measure load in keys instead of
    /// requests. 0 to 10000000. Default 0.
    #[schemars(range(max = 10_000_000))]
    pub survey: u32,
    /// Time to load a value on a cache miss. Default 10ms.
    pub load_time: Span,
    /// Interval between a cache's heartbeats. Must be positive. Default 100ms.
    #[schemars(transform = limits::period)]
    pub heartbeat: Span,
    /// Failure detection timeout: a client stops using a cache that has been silent for this long.
    /// Must exceed `heartbeat`. Default 350ms.
    #[schemars(extend("x-alias" = "heartbeat_timeout"))]
    pub silence: Span,
    /// Time that a client waits for a response before it retries. Must be positive, and should
    /// exceed the round-trip time plus `load_time`. Default 100ms.
    #[schemars(transform = limits::period)]
    pub timeout: Span,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            algorithm: Algorithm::Ring,
            virtual_nodes: 100,
            table_size: rehearsal_protocols_common::hashing::maglev::SMALL_TABLE_SIZE,
            hashed_keys: false,
            balance_factor: 0,
            choices: 1,
            survey: 0,
            load_time: Span::millis(10),
            heartbeat: Span::millis(100),
            silence: Span::millis(350),
            timeout: Span::millis(100),
        }
    }
}

impl protocol::Config for Config {
    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        let [servers, clients] = *counts else { return Vec::new() };
        let tables = match self.algorithm {
            Algorithm::Ring => limits::hash_entries(
                "virtual_nodes",
                clients,
                servers.saturating_mul(self.virtual_nodes),
            ),
            Algorithm::Maglev => limits::hash_entries("table_size", clients, self.table_size),
            _ => None,
        };
        limits::pairs("cluster.clients", clients, servers).or(tables).into_iter().collect()
    }

    fn review(&self, round_trip: Span) -> Vec<ConfigDiagnostic> {
        let mut remarks = retry::review(self.timeout, round_trip);
        let mut refuse = |key, message: String, help: &str| {
            remarks.push(ConfigDiagnostic { is_error: true, key, message, help: help.to_owned() });
        };
        let ranges = [
            ("virtual_nodes", self.virtual_nodes, 1, 10_000),
            ("table_size", self.table_size, 1, 1_000_000),
            ("choices", self.choices, 1, 100),
            ("survey", self.survey, 0, 10_000_000),
        ];
        for (key, value, min, max) in ranges {
            if !(min..=max).contains(&value) {
                refuse(
                    key,
                    format!("{value} is out of range"),
                    &format!("use a value from {min} to {max}"),
                );
            }
        }
        if self.balance_factor != 0 && !(100..=10_000).contains(&self.balance_factor) {
            let message = format!("a load limit of {}% is out of range", self.balance_factor);
            refuse("balance_factor", message, "use 100 to 10000, or 0 for no limit");
        }
        if self.balance_factor != 0 && self.choices > 1 {
            let message = "`choices` cannot be combined with `balance_factor`".to_owned();
            refuse("choices", message, "remove one of the two settings");
        }
        if self.heartbeat == Span::ZERO {
            let message = "`heartbeat` must be greater than zero";
            refuse("heartbeat", message.to_owned(), "use a duration such as \"100ms\"");
        } else if self.silence <= self.heartbeat {
            let message = "clients would mark healthy caches down between heartbeats".to_owned();
            refuse("silence", message, "set `silence` to at least twice `heartbeat`");
        }
        remarks
    }

    fn vary(self, rng: &mut Stream, round_trip: Span) -> Config {
        let all = [Algorithm::Ring, Algorithm::Jump, Algorithm::Rendezvous];
        let algorithm = all[usize::try_from(rng.below(3)).unwrap_or_default()];
        Config { algorithm, timeout: retry::vary(rng, round_trip), ..self }
    }
}
