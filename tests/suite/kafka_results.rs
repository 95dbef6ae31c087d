//! What Kafka and pipeline runs report about stalls, duplicates and replication.

use rehearsal::sim::record::{CheckStatus, RunSummary};

use crate::suite::support::{bundled, run};

fn head(scenario: &str, settings: &[&str]) -> RunSummary {
    let settings = Vec::from_iter(settings.iter().map(ToString::to_string));
    run(&bundled(scenario, &settings)[0], 1).head
}

fn warns(head: &RunSummary, text: &str) -> bool {
    head.warnings().iter().any(|warning| warning.text.contains(text))
}

#[test]
#[ignore = "full tier"]
fn stopped_consumers_cause_a_warning() {
    let kafka = |setting| head("kafka/broker-crash", &[setting]);
    assert!(warns(&kafka("fault=[{ at = '9s', crash = 'consumers' }]"), "delivery stalled"));
    assert!(warns(&kafka("kafka.consumer.auto.offset.reset=none"), "no record was delivered"));
    assert!(!warns(&kafka("workload.stop=30s"), "deliver"));
}

#[test]
fn queue_duplicates_cause_a_warning() {
    assert!(warns(&head("message-queue/visibility-timeout", &[]), "duplicates"));
}

#[test]
#[ignore = "full tier"]
fn six_requests_in_flight_disable_idempotence() {
    for (limit, duplicates) in [(5, false), (6, true)] {
        let limit = format!("kafka.producer.max.in.flight.requests.per.connection={limit}");
        let head = head("kafka/broker-crash", &[&limit, "kafka.producer.request.timeout.ms=1000"]);
        assert_eq!(head.metrics["records_duplicated_by_producer"] > 0, duplicates, "{limit}");
    }
}

#[test]
#[ignore = "full tier"]
fn a_crashed_instance_stalls_its_partitions_for_its_session_timeout() {
    let settings = [
        "fault=[{ at = '12s', crash = 'worker1' }]",
        "pipeline.job.split=1",
        "pipeline.streams.processing.guarantee=at_least_once",
        "pipeline.streams.session.timeout.ms=15000",
    ];
    let seconds =
        head("pipeline/kafka-streams", &settings).metrics["output_stall_ns"] / 1_000_000_000;
    assert!((14..18).contains(&seconds), "{seconds}");
}

#[test]
#[ignore = "full tier"]
fn a_pipeline_checks_the_replication_of_its_topics() {
    let head = head(
        "pipeline/flink",
        &["expect=[{ committed_survives = true }, { replicas_agree = true }]"],
    );
    let statuses = head.expectation_checks().into_iter().map(|check| check.status);
    assert_eq!(Vec::from_iter(statuses), [CheckStatus::Holds; 2]);
}
