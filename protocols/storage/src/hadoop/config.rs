//! The `[hadoop]` table.

use rehearsal_protocols_common::limits;
use rehearsal_sim::protocol::{self, Remark};
use rehearsal_sim::random::Stream;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::hdfs::placement::Policy;

/// Declares the settings. Each line is `"name" field: Type = default, min..=max;`.
macro_rules! settings {
    ($($(#[$doc:meta])* $name:literal $field:ident: $type:ty = $default:expr $(, $min:tt..=$max:tt)?;)*) => {
        /// Names that start with `dfs`, `ha`, `mapreduce` or `yarn` have the units and defaults of
        /// Apache Hadoop 3.4. The others describe the hardware, the data and the job.
        #[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields, default)]
        #[schemars(extend("x-properties" = "fs.* io.* dfs.namenode.name.dir dfs.datanode.data.dir"))]
        pub(crate) struct Config {
            $(
                $(#[$doc])*
                #[serde(rename = $name)]
                $(#[schemars(range(min = $min, max = $max))])?
                pub(super) $field: $type,
            )*
        }

        impl Default for Config {
            fn default() -> Config {
                Config { $($field: $default,)* }
            }
        }

        impl Config {
            /// The name, value and minimum of every setting.
            fn values(&self) -> Vec<(&'static str, u32, u32)> {
                vec![$(($name, self.$field as u32, 0 $(+ $min)?)),*]
            }
        }
    };
}

settings! {
    /// Number of racks. Consecutive DataNodes share a rack. With 1, HDFS is not rack-aware.
    "racks" racks: u32 = 3, 1..=10_000;
    /// The block placement policy.
    "placement" placement: Policy = Policy::RackAware;
    /// With `window` or `copyset` placement, the number of nodes that hold copies of a node's blocks.
    "scatter_width" scatter_width: u32 = 4, 1..=200;
    /// Blocks that exist at the start, one in each of the first files. They are the job's input.
    "input_blocks" input_blocks: u32 = 24, 1..=100_000;
    /// A DataNode's disk bandwidth in MB/s, shared by reads, writes, re-replication and shuffle.
    "disk_mb_per_s" disk_rate: u32 = 100, 1..=1_000_000;
    /// Block size in bytes.
    "dfs.blocksize" block_size: u32 = 134_217_728, 512..=2_147_483_648_u32;
    /// Replicas of each block.
    "dfs.replication" replication: u32 = 3, 1..=16;
    /// Seconds between a DataNode's heartbeats.
    #[schemars(extend("x-unit" = "s"))]
    "dfs.heartbeat.interval" heartbeat_s: u32 = 3, 1..=86_400;
    /// In milliseconds. A DataNode is dead after twice this time plus ten heartbeat intervals.
    #[schemars(extend("x-unit" = "ms"))]
    "dfs.namenode.heartbeat.recheck-interval" recheck_ms: u32 = 300_000, 1..=86_400_000;
    /// Milliseconds without a heartbeat after which a DataNode is stale.
    #[schemars(extend("x-requires" = {
        "dfs.namenode.avoid.read.stale.datanode": true,
        "dfs.namenode.avoid.write.stale.datanode": true
    }))]
    #[schemars(extend("x-unit" = "ms"))]
    "dfs.namenode.stale.datanode.interval" stale_ms: u32 = 30_000, 1..=86_400_000;
    /// Whether readers try stale DataNodes last.
    "dfs.namenode.avoid.read.stale.datanode" avoid_stale_reads: bool = false;
    /// Whether new replicas avoid stale DataNodes.
    "dfs.namenode.avoid.write.stale.datanode" avoid_stale_writes: bool = false;
    /// Seconds between rounds of re-replication and lease checks.
    #[schemars(extend("x-unit" = "s"))]
    "dfs.namenode.redundancy.interval.seconds" redundancy_s: u32 = 3, 1..=86_400;
    /// Transfers started in one round, per live DataNode.
    "dfs.namenode.replication.work.multiplier.per.iteration" work_multiplier: u32 = 2, 1..=1000;
    /// Concurrent re-replication transfers from one DataNode.
    "dfs.namenode.replication.max-streams" max_streams: u32 = 2, 1..=1000;
    /// Seconds after which an unconfirmed transfer is scheduled again.
    #[schemars(extend("x-unit" = "s"))]
    "dfs.namenode.reconstruction.pending.timeout-sec" transfer_timeout_s: u32 = 300, 1..=86_400;
    /// A DataNode's limit on outgoing re-replication, in bytes per second. 0 is unlimited.
    "dfs.datanode.data.transfer.bandwidthPerSec" transfer_rate: u32 = 0, 0..=4_000_000_000_u32;
    /// Milliseconds that a restarted NameNode stays in safe mode, at least.
    #[schemars(extend("x-unit" = "ms"))]
    "dfs.namenode.safemode.extension" safe_mode_ms: u32 = 30_000, 0..=86_400_000;
    /// Seconds without renewal after which the NameNode recovers a lease. Another writer can
    /// trigger recovery after 60 s.
    #[schemars(extend("x-unit" = "s"))]
    "dfs.namenode.lease-hard-limit-sec" lease_hard_limit_s: u32 = 1200, 1..=86_400;
    /// Milliseconds that a client waits for a DataNode or a NameNode.
    #[schemars(extend("x-unit" = "ms"))]
    "dfs.client.socket-timeout" socket_timeout_ms: u32 = 60_000, 1..=86_400_000;
    /// Retries of NameNode requests in one operation.
    "dfs.client.failover.max.attempts" max_retries: u32 = 15, 0..=100;
    /// Base of the exponential backoff between those retries, in milliseconds. The cap is 30 times this.
    #[schemars(extend("x-unit" = "ms"))]
    "dfs.client.failover.sleep.base.millis" backoff_ms: u32 = 500, 1..=86_400_000;
    /// Milliseconds without a journal quorum after which the active NameNode steps down.
    #[schemars(extend("x-unit" = "ms"))]
    "dfs.qjournal.write-txns.timeout.ms" journal_timeout_ms: u32 = 20_000, 10..=86_400_000;
    /// Milliseconds of silence from the active NameNode after which a standby takes over.
    #[schemars(extend("x-unit" = "ms"))]
    "ha.zookeeper.session-timeout.ms" session_timeout_ms: u32 = 10_000, 10..=86_400_000;
    /// Concurrent map tasks on one node.
    "job.map_slots" map_slots: u32 = 2, 1..=100;
    /// Concurrent reduce tasks on one node.
    "job.reduce_slots" reduce_slots: u32 = 1, 1..=100;
    /// Mean processing speed of a task in MB/s. Lower it on one node to make a straggler.
    "job.task_mb_per_s" task_rate: u32 = 10, 1..=1_000_000;
    /// Size of the map output, and of the job's output, in percent of the input.
    "job.shuffle_percent" shuffle_percent: u32 = 1, 0..=100;
    /// Whether the scheduler prefers maps whose input is on the node or in its rack.
    "job.locality" locality: bool = true;
    /// Number of reduce tasks.
    "mapreduce.job.reduces" reduces: u32 = 1, 1..=10_000;
    /// Whether a slow map gets a second attempt.
    "mapreduce.map.speculative" speculative_maps: bool = true;
    /// Whether a slow reduce gets a second attempt.
    "mapreduce.reduce.speculative" speculative_reduces: bool = true;
    /// Failures of one map after which the job fails.
    "mapreduce.map.maxattempts" map_attempts: u32 = 4, 1..=1000;
    /// Failures of one reduce after which the job fails.
    "mapreduce.reduce.maxattempts" reduce_attempts: u32 = 4, 1..=1000;
    /// Concurrent fetches of one reduce task.
    "mapreduce.reduce.shuffle.parallelcopies" parallel_copies: u32 = 5, 1..=1000;
    /// Milliseconds that a reduce task waits for map output.
    #[schemars(extend("x-unit" = "ms"))]
    "mapreduce.reduce.shuffle.read.timeout" fetch_timeout_ms: u32 = 180_000, 1..=86_400_000;
    /// Milliseconds between a node's task reports.
    #[schemars(extend("x-unit" = "ms"))]
    "yarn.resourcemanager.nodemanagers.heartbeat-interval-ms" status_ms: u32 = 1000, 10..=86_400_000;
    /// Milliseconds without a report after which a node's tasks and map outputs are lost.
    #[schemars(extend("x-unit" = "ms"))]
    "yarn.nm.liveness-monitor.expiry-interval-ms" worker_expiry_ms: u32 = 600_000, 1..=86_400_000;
}

/// The settings that may differ between nodes.
const PER_NODE: [&str; 3] =
    ["disk_mb_per_s", "job.task_mb_per_s", "dfs.datanode.data.transfer.bandwidthPerSec"];

pub(super) fn millis(count: u32) -> Span {
    Span::millis(count.into())
}

pub(super) fn secs(count: u32) -> Span {
    Span::secs(count.into())
}

impl Config {
    pub(super) fn dead_interval(&self) -> Span {
        millis(self.recheck_ms) * 2 + secs(self.heartbeat_s) * 10
    }

    pub(super) fn lease_soft_limit(&self) -> Span {
        secs(self.lease_hard_limit_s.min(60))
    }

    /// The wait for an acknowledgement from `nodes` DataNodes. It grows upstream (by 5 s with the
    /// defaults), so the node just before a failed one times out first.
    pub(super) fn pipeline_timeout(&self, nodes: usize) -> Span {
        Span(millis(self.socket_timeout_ms).0 / 12 * (12 + nodes as u64))
    }

    /// The time between the progress reports of a slow transfer.
    pub(super) fn streaming_interval(&self) -> Span {
        millis((self.socket_timeout_ms.min(self.fetch_timeout_ms) / 3).max(100))
    }

    /// The bytes that `maps` map tasks produce for one reduce task.
    pub(super) fn partition_bytes(&self, maps: usize) -> u64 {
        maps as u64 * u64::from(self.block_size) * u64::from(self.shuffle_percent)
            / u64::from(100 * self.reduces)
    }

    fn differences(&self, other: &Config) -> impl Iterator<Item = &'static str> + use<> {
        self.values().into_iter().zip(other.values()).filter(|(a, b)| a != b).map(|(a, _)| a.0)
    }
}

fn error(key: &'static str, problem: &str, help: &str) -> Remark {
    Remark { is_error: true, key, message: format!("`{key}` {problem}"), help: help.to_owned() }
}

fn warning(key: &'static str, problem: &str, help: &str) -> Remark {
    Remark { is_error: false, ..error(key, problem, help) }
}

impl protocol::Config for Config {
    const STARTER: Option<&'static str> = Some(
        "\n[hadoop]\n\
         racks = 3\n\
         input_blocks = 24         # one map task each\n\
         dfs.blocksize = 8_388_608\n\
         dfs.replication = 3\n\
         dfs.client.socket-timeout = 2000\n\
         mapreduce.job.reduces = 2\n\
         mapreduce.reduce.shuffle.read.timeout = 2000\n\
         \n[[expect]]                # the job finishes with the right result\n\
         word_count = true\n",
    );

    fn review(&self, _: Span) -> Vec<Remark> {
        let mut remarks = Vec::new();
        for (key, _, min) in self.values().into_iter().filter(|(_, value, min)| value < min) {
            let help = "remove the setting to use the default";
            remarks.push(error(key, &format!("must be at least {min}"), help));
        }
        let is_unused = self.placement == Policy::RackAware;
        if is_unused && self.scatter_width != Config::default().scatter_width {
            let help = "set `placement` to \"window\" or \"copyset\"";
            remarks.push(warning("scatter_width", "has no effect on rack-aware placement", help));
        }
        remarks
    }

    fn review_cluster(&self, counts: &[u32]) -> Vec<Remark> {
        let &[datanodes, namenodes, journalnodes, masters, _] = counts else { return Vec::new() };
        let mut remarks = Vec::new();
        for (key, count, min, max) in [
            ("cluster.namenodes", namenodes, 1, 5),
            ("cluster.journalnodes", journalnodes, 1, 9),
            ("cluster.masters", masters, 0, 1),
        ] {
            if !(min..=max).contains(&count) {
                let help = "remove the setting to use the default";
                remarks.push(error(key, &format!("must be from {min} to {max}"), help));
            }
        }
        for (key, value) in [("racks", self.racks), ("dfs.replication", self.replication)] {
            if value > datanodes {
                let help = "lower it, or raise `cluster.datanodes`";
                remarks.push(warning(key, "exceeds the number of DataNodes", help));
            }
        }
        if masters == 0 {
            let of_job =
                |key: &&str| ["job", "mapreduce", "yarn"].iter().any(|p| key.starts_with(p));
            for key in self.differences(&Config::default()).filter(of_job) {
                remarks.push(warning(
                    key,
                    "has no effect without a job",
                    "set `cluster.masters = 1`",
                ));
            }
        } else {
            let (key, tasks) = ("mapreduce.job.reduces", [self.input_blocks, self.reduces]);
            remarks.extend(limits::product(key, "map output partitions", &tasks, 10_000_000));
        }
        remarks
    }

    fn review_beside(&self, common: &Config) -> Vec<Remark> {
        let shared = self.differences(common).filter(|key| !PER_NODE.contains(key));
        shared
            .map(|key| error(key, "applies to the whole cluster", "set it in `[hadoop]`"))
            .collect()
    }

    fn longest_wait(&self) -> Span {
        let failover = millis(self.session_timeout_ms) + millis(self.safe_mode_ms);
        let pipeline = self.pipeline_timeout(self.replication as usize) * self.replication.into();
        failover + pipeline + millis(self.backoff_ms) * 45
    }

    fn vary(self, random: &mut Stream, _: Span) -> Config {
        Config {
            racks: [1, 2, 3][random.index(3)],
            max_streams: [1, 2, 8][random.index(3)],
            avoid_stale_reads: random.below(2) == 0,
            avoid_stale_writes: random.below(2) == 0,
            lease_hard_limit_s: [1, 2, 5][random.index(3)],
            session_timeout_ms: [1000, 2000, 3000][random.index(3)],
            ..self
        }
    }
}
