//! Shutdowns, reassignments and the limits of Kafka's sizes, segments and disks.

use rehearsal_protocols_messaging::entries::ALL;
use rehearsal_protocols_messaging::kafka::Partitioner;
use rehearsal_protocols_testing::scenarios::{load, run};
use rehearsal_sim::record::{RunSummary, RunVerdict};

pub(crate) const SECOND: i64 = 1_000_000_000;

/// Runs three partitions at 30 records/s for 30 s, and checks the invariants.
pub(crate) fn head(faults: &str, settings: &[&str]) -> RunSummary {
    let faults = format!("fault=[{faults}]");
    let settings = [&[&faults, "expect=[]"], settings].concat();
    let head = run(&load(ALL, "kafka/broker-crash", &settings, &[]).unwrap(), 1);
    assert!(head.violations.iter().all(|it| it.property == "progress"), "{}", head.headline());
    head
}

#[test]
#[ignore = "full tier"]
fn every_role_stops_without_a_stall_a_loss_or_a_repeat() {
    let transactions = ["kafka.producer.transactional.id=a", "kafka.source.commit_interval=500ms"];
    let manual = ["kafka.consumer.enable.auto.commit=false", "kafka.sink.process_time=10ms"];
    for settings in [&[][..], &transactions, &manual, &["kafka.producer.linger.ms=500"]] {
        for target in ["leader", "n2", "active-controller", "producer1", "consumer1"] {
            let fault = format!("{{ at = '7s', stop = '{target}', restart_after = '100ms' }}");
            let head = head(&fault, settings);
            let metric = |name| head.metrics.get(name).copied().unwrap_or(0);
            assert!(metric("stall_ns") < 2 * SECOND, "{target} {settings:?}");
            assert_eq!(metric("records_delivered"), metric("records_sent"), "{target}");
            assert_eq!([metric("records_duplicated"), metric("stops_forced")], [0, 0], "{target}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn a_static_member_keeps_its_partitions_when_it_stops() {
    let stall = |setting| {
        let head = head("{ at = '7s', stop = 'consumer1' }", &["cluster.consumers=2", setting]);
        head.metrics["stall_ns"] / SECOND
    };
    assert!(stall("kafka.consumer.max.poll.records=500") <= 3);
    assert!(stall("kafka.consumer.group.instance.id=a") > 20);
}

#[test]
#[ignore = "full tier"]
fn a_consumer_revokes_its_partitions_when_it_closes() {
    let revoked = |fault| head(fault, &[]).metrics["partitions_revoked"];
    assert_eq!(revoked("{ at = '7s', stop = 'consumer1' }"), 3);
    assert_eq!(revoked("{ at = '7s', kill = 'consumer1' }"), 0);
}

#[test]
#[ignore = "full tier"]
fn a_stopping_controller_hands_over_at_once() {
    let stall = |action| {
        let faults = format!(
            "{{ at = '5s', {action} = 'active-controller' }}, {{ at = '5100ms', kill = 'n1' }}"
        );
        head(&faults, &[]).metrics["failover_ns"]
    };
    assert!(stall("stop") < 9 * SECOND + SECOND / 10);
    assert!(stall("kill") > 10 * SECOND);
}

#[test]
fn only_a_clean_shutdown_keeps_a_broker_eligible() {
    for (action, elections) in [("stop", 3), ("kill", 0)] {
        let faults = format!(
            "{{ at = '2s', stop = 'n3' }}, {{ at = '7s', {action} = 'n2', restart_after = '15s' }}, \
             {{ at = '17s', stop = 'n1' }}"
        );
        let head = head(&faults, &["kafka.broker.eligible.leader.replicas.enable=true"]);
        assert_eq!(head.metrics["elr_elections"], elections, "{action}");
    }
}

#[test]
#[ignore = "full tier"]
fn leaders_keep_serving_without_a_controller_quorum() {
    let quorum = "{ at = '3s', kill = ['controller1', 'controller2'] }";
    let idle = head(quorum, &[]).metrics;
    assert_eq!((idle["records_in_flight"], idle["stall_ns"] / SECOND), (0, 0));
    let stuck = head(&format!("{quorum}, {{ at = '8s', kill = 'n1' }}"), &[]).metrics;
    assert_eq!([stuck["leader_elections"], stuck["isr_shrinks"]], [0, 0]);
    assert!(stuck["stall_ns"] > 21 * SECOND);
}

#[test]
fn controllers_reconnect_soon_after_a_long_partition() {
    let faults = "{ at = '2s', for = '55s', partition = [['controller1'], ['controller2'], \
        ['controller3']] }, { at = '57s', kill = 'n1' }";
    let head = head(faults, &["duration=75s", "workload.rate=1/s"]);
    assert_eq!(head.metrics["leader_elections"], 1);
}

#[test]
fn a_reassignment_empties_a_broker() {
    let settings = [
        "cluster.brokers=4",
        "kafka.reassign=[{ at = '5s', replicas = ['n4', 'n3', 'n2'] }]",
        "kafka.broker.offsets.topic.replication.factor=1",
    ];
    let head = head("{ at = '10s', kill = 'n1' }", &settings);
    assert_eq!((head.verdict, head.metrics["partitions_reassigned"]), (RunVerdict::Pass, 3));
    assert_eq!((head.metrics["records_in_flight"], head.metrics["stall_ns"] / SECOND), (0, 0));
}

#[test]
fn a_reassignment_waits_for_its_new_broker() {
    let settings =
        ["cluster.brokers=4", "kafka.reassign=[{ at = '5s', partition = 0, replicas = ['n4'] }]"];
    let head = head("{ at = '1s', stop = 'n4' }", &settings);
    assert_eq!((head.metrics["reassignments_pending"], head.metrics["records_in_flight"]), (1, 0));
    assert!(head.headline().contains("did not finish"), "{}", head.headline());
}

#[test]
#[ignore = "full tier"]
fn a_bound_on_a_reassignment_needs_one_that_finished() {
    let settings = [
        "cluster.brokers=4",
        "expect=[{ metric.reassignment_ns = { max = '1h' } }]",
        "kafka.reassign=[{ at = '5s', partition = 0, replicas = ['n4'] }]",
    ];
    assert_eq!(head("", &settings).verdict, RunVerdict::Pass);
    assert_eq!(head("", &settings[..2]).verdict, RunVerdict::Inconclusive);
    assert_eq!(head("{ at = '1s', stop = 'n4' }", &settings).verdict, RunVerdict::Inconclusive);
}

#[test]
fn each_size_limit_rejects_records() {
    for limit in [
        "kafka.producer.max.request.size=150",
        "kafka.broker.message.max.bytes=150",
        "kafka.topic=[{max.message.bytes=150}]",
        "kafka.broker.log.segment.bytes=150",
    ] {
        let RunSummary { metrics: run, operations, .. } =
            head("", &[limit, "kafka.producer.batch.size=0"]);
        assert_eq!(operations.failed, operations.called, "{limit}");
        assert!(run["records_sent"] > 800);
        assert_eq!([run["records_too_large"], run["records_failed"]], [run["records_sent"]; 2]);
    }
}

#[test]
#[ignore = "full tier"]
fn a_call_has_failed_only_if_all_its_records_were_refused() {
    // A segment has room for a batch of two records.
    let settings = [
        "kafka.source.records_per_call=3",
        "kafka.producer.linger.ms=1",
        "kafka.producer.enable.idempotence=false",
        "kafka.broker.log.segment.bytes=300",
    ];
    let calls = |more: &[&str]| head("", &[&settings, more].concat()).operations;
    let whole = calls(&["kafka.broker.num.partitions=1"]);
    assert_eq!(whole.failed, whole.called);
    // A call's four records span two partitions. A 3:1 split fails in part, and a 2:2 split
    // succeeds.
    let split = calls(&["kafka.broker.num.partitions=2", "kafka.source.records_per_call=4"]);
    assert!(split.ok > 100 && split.unknown > 100, "{split:?}");
}

#[test]
fn a_send_that_times_out_while_blocked_has_failed() {
    let settings = ["kafka.producer.buffer.memory=16384", "kafka.producer.max.block.ms=10"];
    let run = head("{ at = '5s', freeze = 'brokers', for = '3s' }", &settings);
    assert!(run.metrics["sends_timed_out"] > 50);
    assert_eq!(i64::try_from(run.operations.failed), Ok(run.metrics["sends_timed_out"]));
}

#[test]
#[ignore = "full tier"]
fn only_closed_segments_expire_or_are_compacted_while_writes_continue() {
    for (policy, metric) in
        [("delete", "records_lost_by_retention"), ("compact", "records_compacted")]
    {
        let removed = |segments: &str| {
            let settings = [
                &format!("kafka.topic=[{{ cleanup.policy = '{policy}', {segments} }}]"),
                "kafka.broker.log.retention.ms=3000",
                "kafka.broker.log.retention.check.interval.ms=500",
            ];
            head("{ at = '2s', freeze = 'consumers', for = '20s' }", &settings).metrics[metric]
        };
        assert_eq!(removed("segment.ms = 60000"), 0);
        assert!(removed("segment.ms = 1000") > 100 && removed("segment.bytes = 2000") > 100);
    }
}

#[test]
fn a_stalled_disk_blocks_writes_at_the_dirty_page_limit() {
    // Each broker receives 30 batches of 161 bytes per second, which reach the limit in 10 s.
    let run =
        head("{ at = '2s', disk_stall = 'brokers', for = '20s' }", &["kafka.dirty_bytes=48300"]);
    assert!((10..16).contains(&(run.metrics["stall_ns"] / SECOND)), "{}", run.metrics["stall_ns"]);
    assert_eq!(run.metrics["records_delivered"], run.metrics["records_sent"]);
}

#[test]
fn a_cooperative_member_repeats_what_it_processed_during_the_rebalance() {
    let repeats = |strategy| {
        let strategy = format!("kafka.consumer.partition.assignment.strategy={strategy}");
        let settings = ["cluster.consumers=2", "network.latency=100ms", &strategy];
        let head = head("{ at = '0s', kill = 'consumer2', restart_after = '10s' }", &settings);
        head.metrics["records_duplicated_by_consumer"]
    };
    assert!(repeats("cooperative-sticky") > 0);
    assert_eq!(repeats("range"), 0);
}

#[test]
fn a_write_that_the_isr_shrink_overtakes_waits_and_uses_no_retries() {
    // The write cannot commit, because the frozen follower stays in the ISR until it is fenced.
    let settings = ["kafka.broker.default.replication.factor=2", "kafka.broker.num.partitions=1"];
    let failed = |fault| {
        let run = head(fault, &[&settings[..], &["kafka.producer.retries=1"]].concat()).metrics;
        assert!(run["isr_shrinks"] > 0);
        run["records_failed"]
    };
    assert_eq!(failed("{ at = '5s', freeze = 'n2', for = '18s' }"), 0);
    // If the follower leaves between two writes, the next one is refused instead.
    assert!(failed("{ at = '5020ms', stop = 'n2', restart_after = '15s' }") > 100);
}

#[test]
#[ignore = "full tier"]
fn a_write_waits_if_it_arrives_while_the_brokers_apply_the_isr_shrink() {
    // Writes are 33 ms apart, and the next one follows the stop by 13 ms.
    let failed = |setting| {
        let settings = [
            "kafka.broker.default.replication.factor=2",
            "kafka.broker.num.partitions=1",
            "kafka.producer.retries=1",
            setting,
        ];
        head("{ at = '5020ms', stop = 'n2', restart_after = '15s' }", &settings).metrics["records_failed"]
    };
    assert_eq!(failed("kafka.metadata_apply_time=40ms"), 0);
    assert!(failed("kafka.metadata_apply_time=2ms") > 100);
}

#[test]
#[ignore = "full tier"]
fn a_failover_waits_until_the_brokers_learn_of_the_election() {
    let failover = |delay: &str| {
        let setting = format!("kafka.metadata_delay={delay}");
        head("{ at = '5s', kill = 'n1' }", &[&setting]).metrics["failover_ns"]
    };
    assert_eq!(failover("400ms") - failover("0s"), 2 * SECOND / 5);
}

#[test]
fn a_restarted_broker_registers_with_exponential_backoff() {
    // The attempts follow the restart by 0, 0.1, 0.3, ..., 6.3 and 12.7 s. The session ends 7 to 9 s
    // after the kill, between the last two.
    let fault = "{ at = '5s', kill = 'n1', restart_after = '100ms' }";
    let settings =
        ["kafka.broker.default.replication.factor=1", "kafka.broker.min.insync.replicas=1"];
    let stall = head(fault, &settings).metrics["stall_ns"];
    assert!((25 * SECOND / 2..15 * SECOND).contains(&stall), "{stall}");
}

#[test]
fn a_throttled_move_has_no_initial_burst() {
    // The partition has about 100 kB and gains 10 kB/s: 2.5 s of copying, plus pauses of 1 s.
    let settings = [
        "cluster.brokers=4",
        "kafka.record_size=1000",
        "kafka.broker.replica.fetch.max.bytes=5000",
        "kafka.reassign=[{ at = '10s', partition = 0, replicas = ['n4'], throttle = 50000 }]",
    ];
    let time = head("", &settings).metrics["reassignment_ns"];
    assert!((2 * SECOND..7 * SECOND).contains(&time), "{time}");
}

#[test]
fn fnv1a_matches_the_test_vectors_of_librdkafka() {
    // The decimal keys of `unittest_fnv1a` in rdfnv1a.c.
    let vectors = [(1234, 0x023b_dd03), (234, 0x2dea_3cd2), (34, 0x740f_a83e), (4, 0x310c_a263)];
    for (key, hash) in vectors {
        for count in [7, 1000, u16::MAX] {
            let partition = Partitioner::Fnv1aRandom.partition(key, count);
            assert_eq!(u32::from(partition), hash % u32::from(count), "{key}");
        }
    }
}
