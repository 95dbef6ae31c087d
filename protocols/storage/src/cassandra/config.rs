//! The `[cassandra]` table.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::consistency::Level;

/// A cluster with one keyspace. Names and defaults follow Cassandra 4.1's `cassandra.yaml` and table
/// options where they exist.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Config {
    /// Replicas of each key in each datacenter (N).
    #[schemars(range(min = 1, max = 100), extend("x-range" = "1 to 100, with a server for each replica"))]
    pub(super) replication_factor: u32,
    /// Consistency level of reads, or a number of replicas (R). `ANY` is for writes only.
    pub(super) read_consistency: Level,
    /// Consistency level of writes, or a number of replicas (W). With `SERIAL`, `put` and `delete`
    /// are lightweight transactions, like `cas`.
    pub(super) write_consistency: Level,
    /// Virtual nodes per server.
    #[schemars(range(min = 1, max = 1536))]
    pub(super) num_tokens: u32,
    /// Number of datacenters. Servers are assigned in turn: with 2, the first has n1, n3 and so on.
    #[schemars(range(min = 1, max = 10), extend("x-range" = "1 to 10, with a server for each replica"))]
    pub(super) datacenters: u32,
    /// Racks per datacenter. A datacenter's servers are assigned to them in turn.
    #[schemars(range(min = 1, max = 100))]
    pub(super) racks: u32,
    /// Number of servers, from n1 on, that own no tokens (`join_ring=false`).
    #[schemars(range(max = 1000), extend("x-range" = "0 or more, leaving a server for each replica"))]
    pub(super) coordinator_only_nodes: u32,
    /// Uptime after which n1, a coordinator-only node, takes over the last server's tokens and data.
    pub(super) replace_after: Option<Span>,
    /// How long a coordinator waits for a read.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) read_request_timeout: Span,
    /// How long a coordinator waits for a write or a Paxos phase.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) write_request_timeout: Span,
    /// How long a contended lightweight transaction is retried. Each backoff is at most a tenth of it.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) cas_contention_timeout: Span,
    /// How long a client waits before it gives up and changes its coordinator.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) client_timeout: Span,
    /// Delay before a read also goes to the remaining replicas. With "0s" it goes to all at once, as
    /// in Dynamo. Cassandra's default is the measured 99th percentile.
    pub(super) speculative_retry: Span,
    /// What a read does if its replicas disagree.
    pub(super) read_repair: ReadRepair,
    /// When the commit log is synced.
    pub(super) commitlog_sync: CommitLogSync,
    /// Interval between syncs in `periodic` mode.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) commitlog_sync_period: Span,
    /// Whether coordinators keep the writes that a replica missed, and deliver them later.
    pub(super) hinted_handoff_enabled: bool,
    /// No hints are stored for a replica that has been marked down for longer than this.
    pub(super) max_hint_window: Span,
    /// Hint delivery rate to one replica, in KiB per second. A register's hint has 64 bytes.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(super) hinted_handoff_throttle_in_kb: u32,
    /// Interval at which each server runs a Merkle repair with its next peer. Disabled by default.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) repair_interval: Option<Span>,
    /// Age at which tombstones can be purged and hints expire.
    #[schemars(range(max = 1_000_000_000))]
    #[schemars(extend("x-unit" = "s"))]
    pub(super) gc_grace_seconds: u32,
    /// Interval between compactions, which purge tombstones and shorten the log.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) compaction_interval: Span,
    /// Interval between gossip rounds.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) gossip_interval: Span,
    /// A peer is marked down after a silence of 2.3 times this many mean heartbeat intervals.
    #[schemars(range(min = 5, max = 16))]
    pub(super) phi_convict_threshold: u32,
    /// Whether the next live servers on the ring substitute for replicas that are marked down. Dynamo
    /// does this; Cassandra does not.
    pub(super) sloppy_quorum: bool,
    /// Whether reads and writes go to only R or W random replicas, as in a probabilistic quorum
    /// system. Not a Cassandra feature.
    pub(super) random_quorums: bool,
    /// Whether a server's timestamps exceed all that it has stored or read (a hybrid logical clock).
    /// Not a Cassandra feature.
    pub(super) hybrid_clock: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum ReadRepair {
    /// It updates the stale replicas before it returns.
    Blocking,
    /// It returns the merged row and updates no replica.
    None,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(super) enum CommitLogSync {
    /// On a timer. A crash loses the writes acknowledged since the last sync.
    Periodic,
    /// Before each acknowledgement.
    Batch,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            replication_factor: 3,
            read_consistency: Level::LocalOne,
            write_consistency: Level::LocalOne,
            num_tokens: 16,
            datacenters: 1,
            racks: 1,
            coordinator_only_nodes: 0,
            replace_after: None,
            read_request_timeout: Span::secs(5),
            write_request_timeout: Span::secs(2),
            cas_contention_timeout: Span::secs(1),
            client_timeout: Span::secs(12),
            speculative_retry: Span::millis(50),
            read_repair: ReadRepair::Blocking,
            commitlog_sync: CommitLogSync::Periodic,
            commitlog_sync_period: Span::secs(10),
            hinted_handoff_enabled: true,
            max_hint_window: Span::secs(3 * 3600),
            hinted_handoff_throttle_in_kb: 1024,
            repair_interval: None,
            gc_grace_seconds: 864_000,
            compaction_interval: Span::secs(60),
            gossip_interval: Span::secs(1),
            phi_convict_threshold: 8,
            sloppy_quorum: false,
            random_quorums: false,
            hybrid_clock: false,
        }
    }
}

impl Config {
    /// The replicas of a key in all datacenters together.
    pub(super) fn replicas(&self) -> u32 {
        self.replication_factor * self.datacenters
    }

    pub(super) fn datacenter(&self, server: NodeId) -> u32 {
        server.0 % self.datacenters
    }

    /// Rack numbers are unique across datacenters.
    pub(super) fn rack(&self, server: NodeId) -> u32 {
        server.0 % (self.datacenters * self.racks)
    }

    pub(super) fn is_batch(&self) -> bool {
        self.commitlog_sync == CommitLogSync::Batch
    }

    /// Whether every read reaches a replica of every acknowledged write.
    pub(super) fn quorums_intersect(&self) -> bool {
        match (self.read_consistency, self.write_consistency) {
            _ if self.sloppy_quorum => false,
            (_, Level::Any) => false,
            (Level::LocalQuorum, Level::EachQuorum) | (Level::EachQuorum, Level::LocalQuorum) => {
                true
            }
            (read, write) => read.required(self) + write.required(self) > self.replicas(),
        }
    }
}
