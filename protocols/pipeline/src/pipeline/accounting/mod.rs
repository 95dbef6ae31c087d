//! End-to-end accounting. When a run ends, every record has exactly one outcome.

mod checks;
mod delays;
mod ledger;
mod outcomes;
mod replication;
mod text;

use rehearsal_protocols_messaging::kafka::checks::shared::warn_of_limits;
use rehearsal_protocols_messaging::kafka::{self, Offsets};
use rehearsal_protocols_streaming::dataflow::restarts::{LOOP, warn_of_restart_loop};
use rehearsal_protocols_streaming::windowing::EventTime;
use rehearsal_sim::assessment::{Assessment, JobStatus};
use rehearsal_sim::kinds;
use rehearsal_sim::protocol::NodeId;

pub(super) use checks::INVARIANTS;

use super::job::{Items, Row};
use super::{Config, Fx};

/// The guarantees that the settings promise, and the other settings that the accounting needs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Setup {
    pub(super) no_loss: bool,
    pub(super) no_duplicates: bool,
    pub(super) exact_counts: bool,
    pub(super) has_counts: bool,
    pub(super) is_read_committed: bool,
    pub(super) partitions: u16,
    /// Whether the job commits input offsets before it has processed the records.
    pub(super) buffers_input: bool,
    /// The node, if any, that holds committed but unprocessed records only in memory.
    pub(super) volatile_blocks: Option<NodeId>,
    pub(super) job_nodes: Vec<NodeId>,
}

#[derive(Clone)]
pub(crate) enum Event {
    Kafka(kafka::Event),
    ProducerStarted(Setup),
    /// A producer sent a record. `rows` holds, for each of the record's items, the key and window
    /// in which the job must count it.
    InputSent {
        id: u64,
        partition: Option<u16>,
        rows: Vec<Row>,
        /// With this record, the results of all windows that end earlier are due.
        watermark: EventTime,
    },
    InputAcked {
        partition: u16,
        offset: Option<u64>,
        records: Items<u64>,
    },
    InputFailed(Items<u64>),
    InputRead {
        partition: u16,
        offset: u64,
        records: Items<u64>,
    },
    DroppedLate {
        item: u64,
    },
    /// The job sent results to Kafka. Holds the IDs of the items that they include for the first
    /// time.
    ResultsWritten(Items<u64>),
    ResultsConsumed {
        partition: u16,
        offset: u64,
        results: Items<kafka::Record>,
    },
    SnapshotTaken {
        checkpoint: u64,
    },
    StoreRestored {
        partition: u16,
    },
    BatchPlanned,
    /// A checkpoint, commit or batch is complete.
    JobCommitted {
        /// The input offsets, unless they are committed to Kafka.
        offsets: Offsets,
        /// The items whose results it covers; `None` for all that were written so far.
        written: Option<Items<u64>>,
    },
    /// The node has restarted its part of the job repeatedly since its last commit.
    RestartLoop,
}
kinds!(Event {
    in Kafka(kafka::Event),
    ProducerStarted, InputSent, InputAcked, InputFailed, InputRead, DroppedLate, ResultsWritten,
    ResultsConsumed, SnapshotTaken, StoreRestored, BatchPlanned, JobCommitted, RestartLoop,
});

impl From<kafka::Event> for Event {
    fn from(event: kafka::Event) -> Event {
        Event::Kafka(event)
    }
}

/// Counts a restart of the job. `consecutive` is the number of restarts since the node's last
/// commit.
pub(super) fn count_restart(consecutive: i64, fx: &mut Fx<'_>) {
    fx.count("job_restarts", 1);
    fx.gauge("consecutive_restarts", consecutive);
    if consecutive >= LOOP {
        fx.emit(Event::RestartLoop);
    }
}

pub(super) const METRICS: &[&str] = &[
    "sent",
    "delivered",
    "filtered",
    "late",
    "unacknowledged",
    "in_open_windows",
    "duplicated",
    "duplicated_by_producer",
    "duplicated_by_job",
    "duplicated_by_consumer",
    "lost",
    "lost_in_input",
    "lost_in_job",
    "lost_in_output",
    "in_flight",
    "in_flight_in_producer",
    "in_flight_in_input",
    "in_flight_in_job",
    "in_flight_in_output",
    "overcounted",
    "undercounted",
    "latency_p50_ns",
    "latency_p99_ns",
    "output_stall_ns",
    "input_lag_max",
    "output_lag_max",
    "consumer_lag_max",
    "job_commits",
    "commit_ms_max",
    "checkpoints_failed",
    "checkpoints_expired",
    "job_restarts",
    "consecutive_restarts_max",
    "restart_loop",
    "jobs_failed",
    "sink_commits_failed",
    "restored_records",
    "restore_ms_max",
    "tasks_recomputed",
    "scheduling_delay_ms_max",
];

pub(super) const KEY_FIGURES: &[(&str, &str)] = &[
    ("sent", "records sent"),
    ("delivered", "delivered once"),
    ("duplicated", "duplicated"),
    ("lost", "lost after acknowledgement"),
    ("late", "dropped as late"),
    ("in_flight", "still in flight"),
    ("latency_p50_ns", "p50 end-to-end latency"),
    ("latency_p99_ns", "p99 end-to-end latency"),
    ("output_stall_ns", "longest output stall"),
    ("input_lag_max", "largest input lag"),
    ("job_commits", "checkpoints or commits"),
];

pub(super) fn assess(config: &Config, run: &mut Assessment) {
    let count = config.input.count();
    run.output().open_partitions.extend((count == u64::MAX).then_some(0));
    run.scheduled("`fail_at` times", config.flink.fail_at.iter().copied());
    if run.metric("jobs_failed") > 0 {
        run.job(JobStatus::Failed);
    } else if count < u64::MAX {
        let is_drained = run.metric("in_flight") == 0
            && run.metric("sent") > run.metric("unacknowledged")
            && config.input.due(count.saturating_sub(1)) < run.duration();
        run.job(if is_drained { JobStatus::Finished } else { JobStatus::Unfinished });
        // A Flink job without checkpoints never commits, so its restarts always look consecutive.
        // If it has drained the input, it has recovered and is not in a restart loop.
        if is_drained && !config.flink.has_checkpoints() && run.metric("restart_loop") > 0 {
            run.set_metric("restart_loop", 0);
        }
    }
    warn_of_restart_loop(run);
    if run.metric("sent") == 0 {
        run.warn("no record was sent");
        run.unchecked(METRICS, "no record was sent");
    }
    if run.metric("delivered") == 0 {
        let names = [
            "duplicated",
            "duplicated_by_job",
            "duplicated_by_consumer",
            "overcounted",
            "undercounted",
            "output_lag_max",
        ];
        run.lower_bound(&names, "no record was delivered");
    }
    run.warn_metric("overcounted", "overcounted");
    run.warn_metric("undercounted", "undercounted");
    warn_of_limits(run);
}
