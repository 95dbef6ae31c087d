//! The metrics and warnings of a run. `metrics.txt` defines the metrics.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::protocol::Probe;

use super::Config;

pub(super) const ALL: &[&str] = &[
    "records_sent",
    "records_acknowledged",
    "records_delivered",
    "records_failed",
    "records_aborted",
    "records_compacted",
    "records_blocked",
    "records_lost",
    "records_lost_by_broker",
    "records_lost_by_retention",
    "records_lost_by_consumer",
    "records_missing_from_log",
    "records_in_flight",
    "records_in_producer",
    "records_in_broker",
    "records_duplicated",
    "records_duplicated_by_producer",
    "records_duplicated_by_consumer",
    "records_reordered",
    "records_late",
    "aborted_reads",
    "keys_split",
    "anomaly_aborted_read",
    "anomaly_duplicate",
    "anomaly_inconsistent_offsets",
    "anomaly_lost_write",
    "anomaly_nonmonotonic_send",
    "latency_p50_ns",
    "latency_p99_ns",
    "stall_ns",
    "consumer_lag_max",
    "broker_batches_max",
    "batches_sent",
    "produce_retries",
    "records_too_large",
    "sends_timed_out",
    "joins_refused",
    "protocols_refused",
    "instance_ids_unreleased",
    "writeback_stalls",
    "partitions_reassigned",
    "reassignments_pending",
    "reassignment_ns",
    "leader_elections",
    "isr_shrinks",
    "isr_expands",
    "rebalances",
    "partitions_revoked",
    "assignment_skew_max",
    "transactions_committed",
    "transactions_aborted",
];

pub(super) const KEY_FIGURES: &[(&str, &str)] = &[
    ("records_delivered", "records delivered"),
    ("records_lost", "records lost"),
    ("records_duplicated", "records duplicated"),
    ("records_in_flight", "records in flight"),
    ("stall_ns", "longest stall"),
    ("consumer_lag_max", "largest consumer lag"),
    ("latency_p99_ns", "p99 end-to-end latency"),
];

const fn probe(name: &'static str, sentence: &'static str) -> Probe {
    Probe { name, sentence }
}

pub(super) const PROBES: &[Probe] = &[
    probe("truncations", "a follower truncated its log"),
    probe("unclean_elections", "a replica that may lack committed records became leader"),
    probe("elr_elections", "an eligible leader replica outside the ISR became leader"),
    probe("not_enough_replicas", "a write failed because the ISR was too small"),
    probe("batches_deduplicated", "a leader recognized a retried batch"),
    probe("retries_unrecognized", "a restarted leader did not recognize a retried batch"),
    probe("controlled_shutdowns", "a broker handed over its partitions before it stopped"),
    probe("members_expired", "a coordinator removed an unresponsive group member"),
    probe("commits_failed", "an offset commit failed because of a rebalance or an eviction"),
    probe("transactions_timed_out", "a coordinator aborted an expired transaction"),
    probe("producers_fenced", "a transactional producer was fenced"),
];

/// Adds a warning to the run's summary for each of Kafka's limits that the run reached.
pub fn warn_of_limits(run: &mut Assessment) {
    run.warn_metric("records_too_large", "records rejected by a size limit");
    run.warn_metric("sends_timed_out", "sends failed after blocking for `max.block.ms`");
    run.warn_metric("joins_refused", "consumers refused for their `session.timeout.ms`");
    run.warn_metric("protocols_refused", "consumers refused for their `group.protocol`");
    run.warn_metric(
        "instance_ids_unreleased",
        "consumers refused for a `group.instance.id` in use",
    );
    run.warn_metric("retries_unrecognized", "retries that a restarted leader did not recognize");
}

pub(super) fn assess(config: &Config, run: &mut Assessment) {
    run.accepts_any_reply();
    run.scheduled(
        "partition increases",
        config.topic.iter().filter_map(|topic| Some(topic.grow.as_ref()?.at)),
    );
    run.scheduled("reassignments", config.reassign.iter().map(|step| step.at));
    for (metric, text) in [
        ("records_missing_from_log", "acknowledged records missing from the log"),
        ("records_lost_by_retention", "records deleted before they were read"),
        ("records_lost_by_consumer", "records skipped by consumers"),
        ("records_duplicated_by_producer", "records duplicated by producers"),
        ("records_duplicated_by_consumer", "records reprocessed by consumers"),
        ("records_reordered", "records out of key order"),
        ("aborted_reads", "aborted records processed"),
        ("records_blocked", "records behind an open transaction after an unclean election"),
        ("records_late", "late records"),
        ("reassignments_pending", "partitions whose reassignment did not finish"),
    ] {
        run.warn_metric(metric, text);
    }
    warn_of_limits(run);
    if run.metric("records_delivered") == 0 {
        let names = [
            "records_duplicated",
            "records_duplicated_by_consumer",
            "records_reordered",
            "aborted_reads",
        ];
        run.lower_bound(&names, "no record was delivered");
    }
    if run.metric("records_sent") == 0 {
        let names =
            ["records_lost", "records_duplicated", "records_late", "stall_ns", "consumer_lag_max"];
        run.unchecked(&names, "no record was sent");
    }
}
