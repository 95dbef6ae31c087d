//! End-to-end accounting on each engine.

mod family;

use std::borrow::Cow;
use std::collections::BTreeMap;

use rehearsal_protocols_pipeline::entries::PIPELINE;
use rehearsal_protocols_testing::plan;
use rehearsal_sim::plan::{Fault, PlannedFault, RunOptions, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{SimTime, Span};
use serde_json::{Value, json};

const ENGINES: [&str; 3] = ["flink", "kafka-streams", "spark"];
const BROKER: NodeId = NodeId(0);
const WORKER: NodeId = NodeId(3);
const COORDINATOR: NodeId = NodeId(4);
const CONSUMER: NodeId = NodeId(5);

/// Sends 100 records from 8 s to 18 s, with one node per role.
fn run(
    engine: &str,
    faults: Vec<PlannedFault>,
    change: impl FnOnce(&mut Value),
) -> BTreeMap<Cow<'static, str>, i64> {
    let mut table = json!({
        "engine": engine,
        "input": { "start": "8s", "every": "100ms", "records": 100 },
        "broker": { "offsets.topic.replication.factor": 1, "group.min.session.timeout.ms": 4000 },
        "consumer": { "auto.offset.reset": "earliest", "session.timeout.ms": 4000 },
        "flink": { "heartbeat.interval": "1s" },
        "streams": { "commit.interval.ms": 1000 },
        "spark": { "trigger": "250ms" },
    });
    change(&mut table);
    let mut plan = plan(&PIPELINE, &[1; 6], faults);
    (plan.duration, plan.workload) = (Span::secs(30), None);
    plan.expectations.clear();
    plan.config = (PIPELINE.configure)(&table).unwrap();
    let head = (PIPELINE.run)(&plan, 1, &RunOptions::QUIET).head;
    assert!(head.violations.is_empty(), "{engine}: {:?}", head.violations);
    head.metrics
}

fn crash(node: NodeId, millis: u64, restarts: bool) -> PlannedFault {
    let fault = Fault::Crash(Target::Nodes(vec![node]));
    PlannedFault::once(
        SimTime::ZERO + Span::millis(millis),
        restarts.then_some(Span::secs(1)),
        fault,
    )
}

#[test]
#[ignore = "full tier"]
fn every_record_is_delivered_or_filtered() {
    for (engine, count) in ENGINES.into_iter().flat_map(|engine| [(engine, true), (engine, false)])
    {
        let metrics =
            run(engine, vec![], |table| table["job"] = json!({ "filter": 2, "count": count }));
        assert_eq!(metrics["delivered"] + metrics["filtered"], 100, "{engine}");
        assert!((30..70).contains(&metrics["filtered"]), "{engine}");
    }
}

#[test]
fn records_wait_in_front_of_the_stage_that_is_down() {
    for (node, stage) in [
        (BROKER, "in_flight_in_producer"),
        (WORKER, "in_flight_in_input"),
        (CONSUMER, "in_flight_in_output"),
    ] {
        let metrics = run("flink", vec![crash(node, 11_990, false)], |_| {});
        assert_eq!(["delivered", stage, "lost"].map(|name| metrics[name]), [40, 60, 0], "{stage}");
        assert_eq!(metrics["output_stall_ns"], 18_000_000_000);
    }
}

#[test]
fn a_restarted_consumer_rereads_from_its_committed_offset() {
    for (is_automatic, reread) in [(true, 40), (false, 0)] {
        let metrics = run("flink", vec![crash(CONSUMER, 11_990, true)], |table| {
            table["consumer"]["enable.auto.commit"] = json!(is_automatic);
            table["consumer"]["auto.commit.interval.ms"] = json!(60_000);
        });
        assert_eq!(
            [metrics["duplicated_by_consumer"], metrics["delivered"]],
            [reread, 100 - reread]
        );
    }
}

#[test]
fn at_least_once_replay_overcounts_only_with_a_changelog() {
    for (engine, overcounts) in [("flink", false), ("kafka-streams", true)] {
        let metrics = run(engine, vec![crash(WORKER, 11_850, true)], |table| {
            table["streams"]["statestore.cache.max.bytes"] = json!(0);
        });
        assert!(metrics["duplicated_by_job"] > 0, "{engine}");
        assert_eq!(metrics["overcounted"] > 0, overcounts, "{engine}");
    }
}

#[test]
fn a_failed_flink_job_stays_failed() {
    let faults = vec![crash(WORKER, 11_990, true), crash(COORDINATOR, 14_000, true)];
    let metrics = run("flink", faults, |table| {
        table["flink"] = json!({
            "restart-strategy": { "never": {} },
            "heartbeat.interval": "200ms",
            "high-availability.type": "kubernetes",
            "high-availability.kubernetes.leader-election.lease-duration": "1s",
        });
    });
    assert_eq!([metrics["jobs_failed"], metrics["delivered"]], [1, 40]);
}

/// A real Flink 2.3 job dropped five records of this input as late.
#[test]
fn flink_and_kafka_streams_drop_the_same_late_records() {
    let times = [
        1000, 4000, 9999, 3000, 10_000, 11_999, 12_000, 9000, 15_000, 14_000, 16_999, 17_000, 8000,
        9999, 19_000, 23_000, 25_000, 18_000, 5000,
    ];
    for engine in ["flink", "kafka-streams"] {
        let metrics = run(engine, vec![], |table| {
            table["input"] =
                json!({ "every": "500ms", "times": times.map(|time| format!("{time}ms")) });
            table["job"] = json!({ "window": "10s", "max_delay": "2s" });
        });
        assert_eq!(["late", "lost", "in_flight"].map(|name| metrics[name]), [5, 0, 0], "{engine}");
    }
}
