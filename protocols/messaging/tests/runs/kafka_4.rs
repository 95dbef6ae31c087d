//! The defaults of Kafka 4, and its consumer group protocol (KIP-848).

use rehearsal_protocols_messaging::entries::ALL;
use rehearsal_protocols_testing::scenarios::load;

use crate::kafka_operations::{SECOND, head};

/// Runs [`head`] with two members, a 1 s heartbeat and a 10 s session.
fn group(faults: &str, settings: &[&str]) -> impl Fn(&str) -> i64 + use<> {
    let common = [
        "cluster.consumers=2",
        "kafka.version=4.1",
        "kafka.consumer.group.protocol=consumer",
        "kafka.broker.group.consumer.heartbeat.interval.ms=1000",
        "kafka.broker.group.consumer.session.timeout.ms=10000",
    ];
    let head = head(faults, &[&common, settings].concat());
    move |name| head.metrics.get(name).copied().unwrap_or(0)
}

#[test]
#[ignore = "full tier"]
fn a_written_value_overrides_the_default_of_the_version() {
    let latency = |settings: &[&str]| head("", settings).metrics["latency_p50_ns"];
    let (old, new) = (latency(&[]), latency(&["kafka.version=4.0.1"]));
    assert!(new > old + 3_000_000, "{old} {new}");
    assert_eq!(latency(&["kafka.version=4.0", "kafka.producer.linger.ms=0"]), old);
    assert_eq!(latency(&["kafka.producer.linger.ms=5"]), new);
}

#[test]
fn an_unknown_version_is_refused_even_without_quotes() {
    for version in ["4.10.0", "4.10", "3.90", "3.8"] {
        let setting = format!("kafka.version={version}");
        let error =
            load(ALL, "kafka/broker-crash", &[&setting], &[]).map(drop).unwrap_err().to_string();
        assert!(error.contains("unknown Kafka version") && !error.contains("percent"), "{error}");
    }
}

#[test]
#[ignore = "full tier"]
fn a_member_that_stops_hands_over_without_a_repeat() {
    let manual = ["kafka.consumer.enable.auto.commit=false", "kafka.sink.process_time=10ms"];
    for settings in [&[][..], &manual, &["kafka.consumer.group.remote.assignor=range"]] {
        let metric = group("{ at = '7s', stop = 'consumer1', restart_after = '5s' }", settings);
        assert!(metric("stall_ns") < 2 * SECOND, "{settings:?}");
        assert_eq!(metric("records_delivered"), metric("records_sent"), "{settings:?}");
        assert_eq!([metric("records_duplicated"), metric("rebalances")], [0, 4], "{settings:?}");
    }
}

#[test]
fn a_frozen_member_is_fenced_after_the_brokers_session_timeout() {
    let metric = group("{ at = '7s', freeze = 'consumer1', for = '15s' }", &[]);
    assert!((9 * SECOND..12 * SECOND).contains(&metric("stall_ns")), "{}", metric("stall_ns"));
    assert_eq!(
        [metric("members_expired"), metric("rebalances"), metric("records_lost")],
        [1, 4, 0]
    );
}

#[test]
#[ignore = "full tier"]
fn a_static_member_can_return_only_if_it_left() {
    let restart = |action| {
        let fault = format!("{{ at = '7s', {action} = 'consumer1', restart_after = '2s' }}");
        let metric = group(&fault, &["kafka.consumer.group.instance.id=a"]);
        ["rebalances", "instance_ids_unreleased", "members_expired"].map(metric)
    };
    assert_eq!(restart("stop"), [2, 0, 0]);
    assert_eq!(restart("kill"), [3, 1, 1]);
}

#[test]
fn a_group_survives_the_failover_of_its_coordinator() {
    let metric = group("{ at = '7s', kill = 'n2' }", &[]);
    assert_eq!([metric("rebalances"), metric("members_expired")], [2, 0]);
    assert_eq!([metric("records_duplicated"), metric("records_in_flight")], [0, 0]);
}

#[test]
#[ignore = "full tier"]
fn by_duration_skips_only_older_records() {
    let skipped = |reset| {
        let delay = "kafka.broker.group.initial.rebalance.delay.ms=10000";
        head("", &[delay, reset]).metrics["records_lost_by_consumer"]
    };
    assert_eq!(skipped("kafka.consumer.auto.offset.reset=by_duration:PT1M"), 0);
    // The consumer skips about the first 6 s of records, at 30 per second.
    assert!((150..210).contains(&skipped("kafka.consumer.auto.offset.reset=by_duration:PT4S")));
}

#[test]
#[ignore = "full tier"]
fn a_member_that_does_not_revoke_is_fenced_after_its_rebalance_timeout() {
    // consumer1 is killed during a long poll, after a heartbeat asked it to revoke. Its session
    // outlasts the run.
    let faults = "{ at = '0s', kill = 'consumer2', restart_after = '5s' }, \
        { at = '8s', kill = 'consumer1' }";
    let expired = |interval: u32| {
        let settings = [
            "kafka.broker.group.consumer.session.timeout.ms=45000",
            "kafka.sink.process_time=10s",
            "kafka.consumer.max.poll.records=1",
            &format!("kafka.consumer.max.poll.interval.ms={interval}"),
        ];
        group(faults, &settings)("members_expired")
    };
    assert_eq!([expired(12_000), expired(40_000)], [1, 0]);
}
