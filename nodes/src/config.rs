//! The `[maelstrom]` table.

use rehearsal_sim::check::transactions::Level;
use rehearsal_sim::protocol::{self, ConfigDiagnostic, NodePosition};
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Limits the cluster size, because each server runs as a separate process.
const MAX_SERVERS: u32 = 100;

/// Settings for nodes that run the program given with `--bin`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Config {
    /// The requests that clients send and the check of their replies. Required.
    pub(crate) workload: Option<Workload>,
    /// The isolation level, such as `"read-committed"`. Required for the transaction workloads.
    pub(crate) consistency: Option<String>,
    /// The neighbors that the broadcast workload suggests.
    pub(crate) topology: Topology,
    /// Whether the last server is named `n0`, so that IDs start at 0 as in Maelstrom.
    pub(crate) zero_based_ids: bool,
    /// How long a client waits for a reply.
    pub(crate) timeout: Span,
    /// Whether an `isolate = "minority"` that recurs without a limit varies in length, isolates each
    /// server in turn and outlasts the last request.
    pub(crate) nemesis: bool,
    /// Whether that fault follows Maelstrom's schedule instead: partitions of random shapes, whose
    /// lengths and gaps are uniform from 0 to twice the fault's. Their availability is not checked.
    pub(crate) random_partitions: bool,
    /// Whether each client waits for a reply before its next request, as in Maelstrom. The rate then
    /// drops while all clients wait.
    pub(crate) blocking_clients: bool,
    /// The maximum number of reads and writes in a transaction.
    #[schemars(range(min = 1, max = 1000))]
    pub(crate) max_txn_length: u64,
    /// For kafka and transactions, the number of writes after which a new key replaces a key.
    /// Unlimited by default.
    #[schemars(range(min = 1))]
    pub(crate) max_writes_per_key: Option<u64>,
    /// For sets, counters, broadcast and kafka, the quiet period before the final reads.
    pub(crate) recovery: Span,
    /// For sets, counters and broadcast, whether servers that are down at the end need no final read,
    /// and may lose the updates that they acknowledged.
    pub(crate) survivors_only: bool,
    /// Whether two servers that report `leader` in the same term violate `election_safety`.
    pub(crate) one_leader_per_term: bool,
    /// The CPU time after which a step counts as hung. Starting a process may take three times as long.
    pub(crate) step_limit: Span,
    /// The maximum number of steps and messages of all programs in one run. Timers of 1 ms or more
    /// do not count.
    #[schemars(range(min = 1))]
    pub(crate) max_events: u64,
    /// Whether to run Python and JavaScript programs without a launcher, in real time.
    pub(crate) real_time: bool,
    /// Whether to print what the programs write to stderr.
    pub(crate) log_stderr: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Workload {
    Echo,
    UniqueIds,
    Broadcast,
    GSet,
    GCounter,
    PnCounter,
    LinKv,
    Kafka,
    TxnRwRegister,
    TxnListAppend,
}

impl Workload {
    pub(crate) fn has_final_reads(self) -> bool {
        self.converges() || self == Self::Kafka
    }

    pub(crate) fn has_keys(self) -> bool {
        matches!(self, Self::LinKv | Self::Kafka | Self::TxnRwRegister | Self::TxnListAppend)
    }

    /// Whether clients add elements to a set.
    pub(crate) fn has_elements(self) -> bool {
        matches!(self, Self::Broadcast | Self::GSet)
    }

    /// Whether every server must end with the same value.
    pub(crate) fn converges(self) -> bool {
        matches!(self, Self::Broadcast | Self::GSet | Self::GCounter | Self::PnCounter)
    }

    pub(crate) fn has_transactions(self) -> bool {
        matches!(self, Self::TxnRwRegister | Self::TxnListAppend)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Topology {
    Grid,
    Line,
    Total,
    Tree2,
    Tree3,
    Tree4,
}

impl Topology {
    /// Whether the servers at two positions among `count` are neighbors.
    pub(crate) fn links(self, a: usize, b: usize, count: usize) -> bool {
        let (low, high) = (a.min(b), a.max(b));
        let width = (count - 1).isqrt() + 1;
        low != high
            && match self {
                Topology::Grid => high == low + width || (high == low + 1 && high % width != 0),
                Topology::Line => high == low + 1,
                Topology::Total => true,
                Topology::Tree2 => (high - 1) / 2 == low,
                Topology::Tree3 => (high - 1) / 3 == low,
                Topology::Tree4 => (high - 1) / 4 == low,
            }
    }
}

impl Default for Config {
    fn default() -> Config {
        Config {
            // `workload` and `consistency` have no default, so that the shrinker cannot change what
            // is checked by resetting them.
            workload: None,
            consistency: None,
            topology: Topology::Grid,
            zero_based_ids: false,
            timeout: Span::secs(5),
            nemesis: false,
            random_partitions: false,
            blocking_clients: false,
            max_txn_length: 4,
            max_writes_per_key: None,
            recovery: Span::secs(10),
            survivors_only: false,
            one_leader_per_term: true,
            step_limit: Span::secs(2),
            max_events: 500_000,
            real_time: false,
            log_stderr: false,
        }
    }
}

impl Config {
    pub(crate) fn level(&self) -> Option<Level> {
        Level::named(self.consistency.as_ref()?)
    }
}

fn error(key: &'static str, message: &str, help: &str) -> ConfigDiagnostic {
    ConfigDiagnostic { is_error: true, key, message: message.to_owned(), help: help.to_owned() }
}

impl protocol::Config for Config {
    const STARTER: Option<&'static str> = Some(
        "\n[maelstrom]               # run this file with --bin PROGRAM\n\
         workload = \"lin-kv\"\n\
         zero_based_ids = true     # the last server is named n0\n",
    );

    // Results use the names that programs see.
    const NODE_NAME: Option<fn(&Config, NodePosition) -> Option<String>> =
        Some(|config, (role, number, count)| match role {
            0 if config.zero_based_ids && number == count => Some("n0".to_owned()),
            1 => Some(format!("c{number}")),
            _ => None,
        });

    fn review(&self, _: Span) -> Vec<ConfigDiagnostic> {
        let Some(workload) = self.workload else {
            let help = "add `workload = \"broadcast\"`, or another workload, to [maelstrom]";
            return vec![error("workload", "the Maelstrom workload is missing", help)];
        };
        let (mut remarks, default) = (Vec::new(), Config::default());
        if workload.has_transactions() && self.level().is_none() {
            let help = format!("set it to one of {}", Level::ALL.map(Level::name).join(", "));
            remarks.push(error("consistency", "`consistency` must name an isolation level", &help));
        }
        for (key, span, min) in [
            ("timeout", self.timeout, Span::millis(1)),
            ("recovery", self.recovery, Span::millis(1)),
            ("step_limit", self.step_limit, Span::millis(100)),
        ] {
            if span < min || span > Span::secs(3600) {
                let help = format!("use {min} to 1h");
                remarks.push(error(key, &format!("`{key}` is out of range"), &help));
            }
        }
        if self.nemesis && self.random_partitions {
            let message = "`nemesis` and `random_partitions` are different schedules";
            remarks.push(error("random_partitions", message, "set one of them to false"));
        }
        let rotates = workload.has_transactions() || workload == Workload::Kafka;
        let has_own_length = self.max_txn_length != default.max_txn_length;
        for (key, is_ignored) in [
            ("max_txn_length", has_own_length && !workload.has_transactions()),
            ("max_writes_per_key", self.max_writes_per_key.is_some() && !rotates),
            ("consistency", self.consistency.is_some() && !workload.has_transactions()),
            ("topology", self.topology != default.topology && workload != Workload::Broadcast),
            ("recovery", self.recovery != default.recovery && !workload.has_final_reads()),
            ("survivors_only", self.survivors_only && !workload.converges()),
        ] {
            if is_ignored {
                let message = format!("`{key}` has no effect on this workload");
                remarks.push(ConfigDiagnostic {
                    is_error: false,
                    ..error(key, &message, "remove it")
                });
            }
        }
        remarks
    }

    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        let limits = [
            ("cluster.servers", counts[0] > MAX_SERVERS, "use at most 100: each is a process"),
            ("cluster.clients", counts[1] == 0, "use at least 1"),
            ("cluster.services", counts[2] != 1, "use 1: one node hosts all services"),
        ];
        let broken = limits.into_iter().filter(|limit| limit.1);
        broken.map(|(key, _, help)| error(key, &format!("`{key}` is out of range"), help)).collect()
    }

    fn review_beside(&self, common: &Config) -> Vec<ConfigDiagnostic> {
        let message = "[maelstrom] settings cannot differ between nodes";
        Vec::from_iter((self != common).then(|| error("workload", message, "remove the override")))
    }

    fn longest_wait(&self) -> Span {
        self.timeout
    }
}

#[cfg(test)]
mod tests {
    use super::Topology;

    #[test]
    fn topologies_link_the_right_neighbors() {
        let of_2 = |shape: Topology| Vec::from_iter((0..7).filter(|b| shape.links(2, *b, 7)));
        assert_eq!(of_2(Topology::Grid), [1, 5]);
        assert_eq!(of_2(Topology::Line), [1, 3]);
        assert_eq!(of_2(Topology::Tree2), [0, 5, 6]);
        assert_eq!(of_2(Topology::Total), [0, 1, 3, 4, 5, 6]);
    }
}
