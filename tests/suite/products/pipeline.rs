//! Pipelines, compared with Flink 2.3.0, Kafka Streams 3.9.1 and the documented behaviour of Spark.
//!
//! Each case file states its measurement. Results that comments attribute to Flink were measured on
//! a real cluster.

use std::fs;

use rehearsal::sim::record::{RunSummary, RunVerdict};

use super::load;
use crate::suite::support::{root, run};

const JOB: &str = include_str!("../../cases/products/pipeline/_job.toml");
const SECOND: i64 = 1_000_000_000;
const KILL: &str = "{ at = '12s', kill = 'worker2' }";
/// Input at twice the capacity, in buffers that hold one second of work.
const OVERLOAD: &str = "input={every='50ms',records=3000} job.cost=100ms \
    flink.records_per_buffer=10 flink.parallelism.default=1";

/// Converts space-separated settings of `[pipeline]` into overrides. `ck.` abbreviates
/// `flink.execution.checkpointing.`.
fn overrides(settings: &str) -> Vec<String> {
    let settings = settings.replace("ck.", "flink.execution.checkpointing.");
    let qualify = |key: &str| {
        if key.starts_with("duration") { key.to_owned() } else { format!("pipeline.{key}") }
    };
    settings.split_whitespace().map(qualify).collect()
}

fn job(faults: &str, settings: &str) -> RunSummary {
    let set = [overrides(settings), vec![format!("fault=[{faults}]")]].concat();
    let loaded = load(JOB, &Vec::from_iter(set.iter().map(String::as_str)));
    let head = run(&loaded.unwrap_or_else(|report| panic!("{report}")), 1).head;
    assert!(head.violations.is_empty(), "{:?}", head.violations);
    head
}

fn figures<const N: usize>(head: &RunSummary, names: [&str; N]) -> [i64; N] {
    names.map(|name| head.metrics.get(name).copied().unwrap_or(0))
}

/// The errors or warnings that settings cause.
fn diagnostics(settings: &str) -> Result<String, String> {
    let set = overrides(settings);
    load(JOB, &Vec::from_iter(set.iter().map(String::as_str))).map(|it| it.remarks.to_string())
}

#[test]
#[ignore = "full tier"]
fn the_measured_cases_pass() {
    let files = fs::read_dir(root().join("tests/cases/products/pipeline")).unwrap();
    let mut paths = Vec::from_iter(files.map(|file| file.unwrap().path()));
    paths.retain(|path| !path.ends_with("_job.toml"));
    assert_eq!(paths.len(), 7);
    for path in paths {
        let head = run(&load(&fs::read_to_string(&path).unwrap(), &[]).unwrap(), 1).head;
        assert_eq!(head.verdict, RunVerdict::Pass, "{}: {}", path.display(), head.headline());
    }
}

#[test]
#[ignore = "full tier"]
fn restarts_reuse_a_killed_workers_slots() {
    // Flink had 5 or 6 restarts and stalled for 13 to 22 s, even with an immediate replacement
    // worker.
    for fault in [KILL, "{ at = '12s', kill = 'worker2', restart_after = '100ms' }"] {
        let [restarts, stall] = figures(&job(fault, ""), ["job_restarts", "output_stall_ns"]);
        assert!((5..=6).contains(&restarts) && (13..=22).contains(&(stall / SECOND)), "{fault}");
    }
    let fixed =
        "flink.restart-strategy.type=fixed-delay flink.restart-strategy.fixed-delay.attempts=3";
    assert_eq!(figures(&job(KILL, fixed), ["job_restarts", "jobs_failed"]), [3, 1]);
    let prompt = job(KILL, &format!("{fixed} flink.heartbeat.interval=1s"));
    assert_eq!(figures(&prompt, ["jobs_failed", "in_flight"]), [0, 0]);
    let patient = job(KILL, "duration=90s flink.heartbeat.rpc-failure-threshold=-1");
    assert!(patient.metrics["output_stall_ns"] > 48 * SECOND);
}

#[test]
fn restarts_are_a_loop_only_until_the_job_recovers() {
    assert!(job(KILL, "duration=25s").headline().contains("restart loop"));
    let recovered = job(KILL, "").headline();
    assert!(recovered.contains("restarts in a row") && !recovered.contains("loop"), "{recovered}");
}

#[test]
#[ignore = "full tier"]
fn a_checkpoint_renews_a_zookeeper_session_but_not_a_kubernetes_lease() {
    let stall = |service: &str| {
        let settings = format!(
            "duration=60s ck.interval=3s flink.sink.delivery-guarantee=exactly-once \
             consumer.isolation.level=read_committed flink.high-availability.{service}"
        );
        let head = job("{ at = '13s', kill = 'coordinators', restart_after = '1s' }", &settings);
        head.metrics["output_stall_ns"] / SECOND
    };
    let session = "type=zookeeper flink.high-availability.zookeeper.client.session-timeout=21s";
    let lease =
        "type=kubernetes flink.high-availability.kubernetes.leader-election.lease-duration=21s";
    // The Kubernetes lease was last renewed at 7 s, but the checkpoint at 12 s renews the ZooKeeper
    // session. The session therefore expires about 5 s later.
    assert!((4..=6).contains(&(stall(session) - stall(lease))));
}

#[test]
fn a_stopped_worker_costs_one_restart() {
    let head = job("{ at = '12s', stop = 'worker2' }", "");
    assert_eq!(head.metrics["job_restarts"], 1);
    assert!(head.metrics["output_stall_ns"] < 2 * SECOND);
}

#[test]
fn a_job_waits_for_slots() {
    let one = "flink.taskmanager.numberOfTaskSlots=1";
    assert!(job(KILL, one).metrics["in_flight"] > 200);
    let replaced = job("{ at = '12s', kill = 'worker2', restart_after = '30s' }", one);
    assert_eq!(figures(&replaced, ["in_flight", "lost"]), [0, 0]);
}

#[test]
#[ignore = "full tier"]
fn back_pressure_bounds_the_checkpoint_time() {
    // On Flink, the checkpoint time levels off at 9.0 s, and unaligned ones take at most 0.16 s.
    let longest = |more| job("", &format!("{OVERLOAD} {more}")).metrics["commit_ms_max"];
    assert!((8500..9500).contains(&longest("duration=150s")));
    assert!(longest("ck.unaligned.enabled=true") < 160);
}

#[test]
fn an_unaligned_checkpoint_restores_the_records_that_it_overtook() {
    let settings = "duration=70s job.cost=300ms flink.records_per_buffer=2 ck.unaligned.enabled=true \
        flink.fail_at=['22s'] flink.sink.delivery-guarantee=exactly-once input.records=200 \
        consumer.isolation.level=read_committed";
    let names = ["job_restarts", "delivered", "overcounted", "undercounted"];
    assert_eq!(figures(&job("", settings), names), [1, 200, 0, 0]);
}

#[test]
#[ignore = "full tier"]
fn tolerable_failures_are_counted_again_after_a_restart() {
    // Flink had 19 expired checkpoints and 6 restarts.
    let settings =
        format!("{OVERLOAD} duration=150s ck.timeout=5s ck.tolerable-failed-checkpoints=2");
    let [expired, restarts] = figures(&job("", &settings), ["checkpoints_expired", "job_restarts"]);
    assert_eq!((restarts, expired / 3), (6, 6));
}

#[test]
#[ignore = "full tier"]
fn a_trigger_that_times_out_is_not_counted() {
    let freeze = "{ at = '12s', freeze = 'worker2', for = '38s' }";
    let names = ["checkpoints_expired", "job_restarts"];
    assert_eq!(figures(&job(freeze, "ck.timeout=30s"), names), [0, 0]);
    assert_eq!(figures(&job(freeze, "ck.timeout=30s flink.pekko.ask.timeout=60s"), names), [1, 1]);
}

#[test]
fn a_restart_waits_until_a_frozen_worker_is_lost() {
    let settings = "duration=80s ck.timeout=5s flink.restart-strategy.type=fixed-delay";
    let head = job("{ at = '12s', freeze = 'worker2' }", settings);
    assert_eq!(figures(&head, ["job_restarts", "jobs_failed", "in_flight"]), [1, 0, 0]);
}

#[test]
#[ignore = "full tier"]
fn a_frozen_worker_stops_its_peer_only_at_an_aligned_barrier() {
    let duplicates = |more| {
        let settings = format!("duration=70s input.keys=100 {more}");
        job("{ at = '12s', freeze = 'worker2' }", &settings).metrics["duplicated"]
    };
    // Behind an aligned barrier, at most one interval's 50 records are duplicated. Without
    // alignment, the peer also processes a quarter of the next 200.
    assert!(duplicates("") <= 50);
    for mode in ["ck.unaligned.enabled=true", "ck.mode=AT_LEAST_ONCE"] {
        assert!(duplicates(mode) > duplicates("") + 30, "{mode}");
    }
}

#[test]
fn the_synchronous_phase_counts_towards_the_timeout() {
    // On Flink, no checkpoint completed, 23 or 24 expired, and the job restarted 5 or 6 times.
    let settings = "ck.interval=2s ck.timeout=1s ck.tolerable-failed-checkpoints=3 \
        flink.sync_duration=1500ms flink.restart-strategy.fixed_delay.attempts=100";
    let names = ["job_commits", "checkpoints_expired", "job_restarts"];
    assert_eq!(figures(&job("", settings), names), [0, 24, 6]);
}

#[test]
#[ignore = "full tier"]
fn checkpoints_resume_after_storage_errors() {
    // Flink had 3 restarts, or none when tolerating 5 failures, and completed 10 or 11 checkpoints.
    let errors = "{ at = '19s', write_error = 'coordinators', for = '12s' }";
    for (tolerated, restarts) in [(0, 2..=3), (5, 0..=0)] {
        let head = job(errors, &format!("ck.tolerable-failed-checkpoints={tolerated}"));
        let [count, commits] = figures(&head, ["job_restarts", "job_commits"]);
        assert!(restarts.contains(&count) && (9..=11).contains(&commits), "{count}, {commits}");
    }
}

#[test]
#[ignore = "full tier"]
fn only_the_failed_region_of_a_job_without_a_shuffle_restarts() {
    let region = job(KILL, "job.count=false");
    let full = job(KILL, "job.count=false flink.jobmanager.execution.failover-strategy=full");
    // Flink restarted once, 17 to 18 s after the kill.
    assert_eq!([&region, &full].map(|head| head.metrics["job_restarts"]), [1, 1]);
    assert!(region.metrics["duplicated"] <= 20 && full.metrics["duplicated"] > 60);
}

#[test]
#[ignore = "full tier"]
fn a_job_survives_its_coordinator_only_with_high_availability() {
    let (kill, input) =
        ("{ at = '12s', kill = 'coordinators', restart_after = '5s' }", "input.records=700");
    let gone = job(kill, &format!("duration=90s {input}"));
    // The workers stop at 60 s, which is 50 s after the last heartbeat. The input began at 5 s, so
    // they process 55 s of it.
    assert_eq!(figures(&gone, ["jobs_failed", "job_restarts"]), [1, 0]);
    assert!((545..=555).contains(&gone.metrics["delivered"]));
    let recovered = job(kill, "flink.high-availability.type=kubernetes");
    assert_eq!(figures(&recovered, ["jobs_failed", "job_restarts", "in_flight"]), [0, 1, 0]);
}

#[test]
#[ignore = "full tier"]
fn a_poison_record_stops_every_engine() {
    let flink = job("", "job.poison=100");
    assert!(flink.headline().contains("restart loop") && flink.metrics["in_flight"] > 0);
    assert_eq!(
        figures(&job("", "job.poison=100 engine=spark"), ["jobs_failed", "delivered"]),
        [1, 100]
    );
    let streams = job("", "job.poison=100 engine=kafka-streams streams.commit.interval.ms=0");
    assert!(streams.metrics["output_stall_ns"] > 44 * SECOND);
}

#[test]
#[ignore = "full tier"]
fn a_stopped_streams_instance_commits_but_stays_in_its_group() {
    let settings = "duration=70s engine=kafka-streams streams.statestore.cache.max.bytes=0";
    let stopped = job("{ at = '12s', stop = 'worker2' }", settings);
    assert_eq!(stopped.metrics["delivered"], 300);
    assert!(stopped.metrics["output_stall_ns"] > 42 * SECOND);
    assert!(job(KILL, settings).metrics["duplicated"] > 0);
}

#[test]
#[ignore = "full tier"]
fn stopped_clients_neither_lose_nor_repeat_records() {
    let consumer = job("{ at = '12s', stop = 'consumers', restart_after = '1s' }", "");
    assert_eq!(consumer.metrics["delivered"], 300);
    assert!(consumer.metrics["output_stall_ns"] < 6 * SECOND);
    let unsent = |signal| {
        let fault = format!("{{ at = '12s', {signal} = 'producers', restart_after = '1s' }}");
        figures(&job(&fault, "producer.linger.ms=5000"), ["unacknowledged"])[0]
    };
    assert!(unsent("stop") == 0 && unsent("kill") > 0);
}

#[test]
fn a_killed_broker_keeps_its_page_cache() {
    let fault = "{ at = '12s', kill = 'brokers', restart_after = '1s' }";
    assert_eq!(figures(&job(fault, ""), ["lost", "in_flight"]), [0, 0]);
}

#[test]
#[ignore = "full tier"]
fn a_new_spark_query_skips_existing_records() {
    let late = "fault=[{ at = '0s', kill = 'coordinators', restart_after = '9950ms' }]";
    for (start, skipped) in [("latest", 50), ("earliest", 0)] {
        let offsets = format!("pipeline.spark.startingOffsets={start}");
        let head = run(&load(JOB, &[late, "pipeline.engine=spark", &offsets]).unwrap(), 1).head;
        assert_eq!(figures(&head, ["lost_in_input", "delivered"]), [skipped, 300 - skipped]);
    }
}

#[test]
#[ignore = "full tier"]
fn the_kafka_version_and_group_protocol_reach_the_clients() {
    let median = |settings| job("", settings).metrics["latency_p50_ns"];
    // In Kafka 4.1, the input's producer and the job's producer each linger for 5 ms by default.
    assert!(median("version=4.1") >= median("") + SECOND / 100);
    assert!(median("version=4.1 producer.linger.ms=0") < median("version=4.1"));
    for engine in ["flink", "kafka-streams"] {
        let modern =
            format!("duration=65s engine={engine} version=4.1 consumer.group.protocol=consumer");
        assert_eq!(job("", &modern).metrics["delivered"], 300);
        assert!(!diagnostics(&modern).unwrap().contains("refuses"), "{engine}");
    }
}

#[test]
fn real_setting_names_and_values_load() {
    for settings in [
        "flink.restart-strategy=fixed-delay flink.high-availability=zookeeper",
        "flink.restart-strategy.type=none flink.akka.ask.timeout=20s ck.min-pause=1min",
        "flink.restart-strategy.exponential-delay.backoff-multiplier=2",
        "flink.restart-strategy={never={}}",
    ] {
        assert_eq!(diagnostics(settings).unwrap(), "", "{settings}");
    }
    let streams = "engine=kafka-streams streams.processing.guarantee=exactly_once";
    assert!(diagnostics(streams).unwrap().contains("simulated as `exactly_once_v2`"));
}

#[test]
fn invalid_and_unused_settings_are_explained() {
    for (settings, error) in [
        ("flink.heartbeat.interval=60s", "must not exceed `heartbeat.timeout`"),
        ("flink.heartbeat.rpc-failure-threshold=0", "at least 1, or -1"),
        ("ck.unaligned.enabled=true ck.max-concurrent-checkpoints=2", "must be 1 with unaligned"),
        ("flink.restart-strategy.exponential-delay.backoff-multiplier=1", "above 1"),
    ] {
        assert!(diagnostics(settings).unwrap_err().contains(error), "{settings}");
    }
    for (settings, warning) in [
        ("flink.restart-strategy.fixed-delay.attempts=3", "no effect with another strategy"),
        ("flink.taskmanager.numberOfTaskSlots=1 flink.parallelism.default=3", "fewer slots"),
        ("flink.taskmanager.numberOfTaskSlots=many", "unless it is a positive number"),
        ("ck.interval=0s ck.min-pause=1s", "without checkpoints"),
        ("ck.incremental=true", "execution.checkpointing.incremental"),
    ] {
        assert!(diagnostics(settings).unwrap().contains(warning), "{settings}");
    }
}
