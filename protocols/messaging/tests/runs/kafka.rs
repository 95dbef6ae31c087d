//! Kafka's accounting, memory use and configuration errors.

use std::borrow::Cow;
use std::collections::BTreeMap;

use rehearsal_protocols_messaging::entries::ALL;
use rehearsal_protocols_testing::scenarios::{load, run, run_text};
use rehearsal_sim::record::RunVerdict;

fn metrics(scenario: &str, settings: &[&str]) -> BTreeMap<Cow<'static, str>, i64> {
    run(&load(ALL, scenario, settings, &[]).unwrap(), 1).metrics
}

#[test]
#[ignore = "full tier"]
fn retention_bounds_broker_memory() {
    let batches = |seconds: u32, retention: i32| {
        let settings = [
            &format!("duration={seconds}s"),
            &format!("workload.stop={seconds}s"),
            &format!("kafka.broker.log.retention.ms={retention}"),
            "kafka.writeback=1s",
            "kafka.history_limit=0",
        ];
        metrics("kafka/retention", &settings)["broker_batches_max"]
    };
    let short = batches(40, 3000);
    assert!(batches(160, 3000) < short + short / 10);
    assert!(batches(160, -1) > 4 * short);
}

#[test]
#[ignore = "full tier"]
fn a_full_buffer_and_an_expired_batch_fail_without_loss() {
    let full = "kafka.producer={buffer.memory=50000,max.block.ms=10}";
    for limit in [full, "kafka.producer={delivery.timeout.ms=1000,request.timeout.ms=1000}"] {
        let run = metrics("kafka/broker-crash", &[limit]);
        assert!(run["records_failed"] > 20, "{limit}: {run:?}");
        assert_eq!(
            run["records_delivered"] + run["records_failed"],
            run["records_sent"],
            "{limit}"
        );
        assert_eq!(run["records_duplicated"], 0, "{limit}");
    }
}

#[test]
fn the_sticky_partitioner_makes_fewer_batches() {
    let batches = |keys| metrics("kafka/broker-crash", &[keys, "kafka.producer.linger.ms=500"])["batches_sent"];
    let sticky = batches("kafka.producer.partitioner.ignore.keys=true");
    assert!(2 * sticky < batches("kafka.producer.partitioner.ignore.keys=false"));
}

#[test]
fn invalid_settings_are_rejected_with_their_cause() {
    let cases: [(&[&str], &str); 15] = [
        (&["kafka.reassign=[{topic='x',replicas=['n1']}]"], "no topic"),
        (&["kafka.reassign=[{partition=3,replicas=['n1']}]"], "no partition 3"),
        (&["kafka.reassign=[{replicas=['n1','n1']}]"], "different brokers"),
        (&["kafka.reassign=[{replicas=['producer1']}]"], "different brokers"),
        (&["kafka.reassign=[{replicas=['n4']}]"], "names n4"),
        (
            &[
                "kafka.producer.max.in.flight.requests.per.connection=6",
                "kafka.producer.enable.idempotence=true",
            ],
            "at most 5 requests",
        ),
        (&["kafka.producer.acks=2"], "`acks` must be"),
        (
            &["kafka.producer.acks=1", "kafka.producer.enable.idempotence=true"],
            "idempotence requires",
        ),
        (&["kafka.producer.acks=1", "kafka.producer.transactional.id=a"], "require idempotence"),
        (&["kafka.consumer.partition.assignment.strategy=range,fair"], "unknown assignor `fair`"),
        (&["kafka.consumer.session.timeout.ms=3000"], "must exceed"),
        (&["kafka.broker.num.partitions=0"], "at least 1"),
        (&["kafka.broker.min.insync.replica=2"], "min.insync.replicas"),
        (&["kafka.topic=[{}, {}]"], "declared twice"),
        (&["cluster.brokers=2"], "replication factor of 3"),
    ];
    for (settings, cause) in cases {
        let error = load(ALL, "kafka/broker-crash", settings, &[]).expect_err(cause);
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn a_static_restart_between_cooperative_rounds_orphans_no_partition() {
    let faults = r#"fault=[
        { at = "0s", crash = "consumer2", restart_after = "2s" },
        { on = { message = "SyncGroup", from = "consumer1", nth = 2 }, crash = "it", restart_after = "1s" },
    ]"#;
    let settings = [
        faults,
        "cluster.consumers=2",
        "kafka.consumer.group.instance.id=a",
        "kafka.consumer.partition.assignment.strategy=cooperative-sticky",
    ];
    let run = metrics("kafka/broker-crash", &settings);
    assert_eq!((run["rebalances"], run["records_in_flight"]), (3, 0));
}

#[test]
fn a_restarted_controller_continues_from_the_latest_metadata() {
    let faults = r#"fault=[
        { at = "1s", crash = "n1" },
        { at = "12s", crash = "controller1", restart_after = "1s" },
    ]"#;
    let run = metrics("kafka/broker-crash", &[faults, "cluster.controllers=1"]);
    assert_eq!(run["leader_elections"], 1);
}

#[test]
#[ignore = "full tier"]
fn the_largest_topic_survives_a_broker_crash() {
    let text = "protocol = 'kafka'\nduration = '6s'\ncluster = { brokers = 4, consumers = 2 }\n\
        workload = { rate = '20/s', keys = 100000, stop = '3s' }\n\
        fault = [{ at = '2s', crash = 'n3' }]\n\
        [kafka]\ntopic = [{ partitions = 10000, replication.factor = 3 }]\n\
        broker.broker.heartbeat.interval.ms = 200\nbroker.broker.session.timeout.ms = 1000\n\
        broker.group.initial.rebalance.delay.ms = 0\nconsumer.auto.offset.reset = 'earliest'\n\
        consumer.heartbeat.interval.ms = 200\n\
        consumer.partition.assignment.strategy = 'cooperative-sticky'";
    let head = run_text(ALL, text).unwrap();
    assert_eq!((head.verdict, head.metrics["leader_elections"]), (RunVerdict::Pass, 2500));
    assert!(head.metrics["records_sent"] > 40);
    assert_eq!(head.metrics["records_delivered"], head.metrics["records_sent"]);
}
