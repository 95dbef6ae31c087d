//! Kafka and pipeline runs whose lag, stalls, loss or warnings are known.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Request, Variants, load_all};
use rehearsal::sim::record::{CheckStatus, RunSummary, RunVerdict};

use crate::suite::support::{root, run};

const SECOND: i64 = 1_000_000_000;

/// Loads a bundled scenario, or a file in `tests/cases/kafka`.
fn load(name: &str, settings: &[&str], matrix: &[&str]) -> Variants {
    let file = root().join(format!("tests/cases/kafka/{name}.toml"));
    let source = if name.contains('/') { name } else { file.to_str().unwrap() };
    let [set, matrix] =
        [settings, matrix].map(|list| Vec::from_iter(list.iter().map(ToString::to_string)));
    load_all(&Request { set: &set, matrix: &matrix, ..Request::of(source) }, CATALOG).unwrap()
}

fn head(name: &str, settings: &[&str]) -> RunSummary {
    run(&load(name, settings, &[]).points[0], 1).head
}

fn warnings(name: &str, settings: &[&str]) -> String {
    load(name, settings, &[]).remarks.to_string()
}

#[test]
#[ignore = "full tier"]
fn lag_grows_while_no_consumer_reads() {
    let never_started = "fault=[{ at = '0s', crash = 'consumers' }]";
    let stuck = ["fault=[]", "kafka.sink.process_time=1000s"];
    for settings in [&[][..], &[never_started], &["fault=[]", "cluster.consumers=0"], &stuck] {
        let head = head("lag-after-failover", settings);
        let (lag, unread) = (head.metrics["consumer_lag_max"], head.metrics["records_in_broker"]);
        assert!(lag > 5000 && lag == unread, "{settings:?}: {lag}, {unread}");
        assert!(head.metrics["stall_ns"] > 109 * SECOND, "{settings:?}");
        assert_eq!(head.verdict, RunVerdict::Fail);
    }
    assert_eq!(head("lag-after-failover", &["fault=[]"]).verdict, RunVerdict::Pass);
}

#[test]
#[ignore = "full tier"]
fn the_latency_includes_records_that_still_wait() {
    assert!(head("lag-after-failover", &[]).metrics["latency_p99_ns"] > 100 * SECOND);
}

#[test]
#[ignore = "full tier"]
fn a_new_partition_stalls_until_its_first_delivery() {
    let head = head("new-partition-stall", &[]);
    assert!((280..295).contains(&(head.metrics["stall_ns"] / SECOND)));
    assert_eq!(head.verdict, RunVerdict::Fail);
}

#[test]
#[ignore = "full tier"]
fn a_stall_covers_records_that_expire_or_never_reach_a_leader() {
    let retention = [
        "fault=[{ at = '10s', pause = 'consumers', for = '40s' }]",
        "kafka.broker.log.roll.ms=500",
        "kafka.broker.log.retention.ms=5000",
        "kafka.broker.log.retention.check.interval.ms=1000",
    ];
    assert_eq!(head("lag-after-failover", &retention).metrics["stall_ns"] / SECOND, 40);
    for timeout in [30_000, 120_000] {
        let leaderless = [
            "fault=[{ at = '10s', crash = 'leader' }]",
            "kafka.broker.default.replication.factor=1",
            "kafka.broker.num.partitions=3",
            &format!("kafka.producer.delivery.timeout.ms={timeout}"),
        ];
        let head = head("lag-after-failover", &leaderless);
        assert!(head.metrics["stall_ns"] > 108 * SECOND, "{timeout}");
        assert!(head.headline().contains("stalled at the end"), "{}", head.headline());
    }
}

#[test]
fn records_that_a_dead_consumer_committed_are_lost() {
    let fault = "fault=[{ on = { event = 'Processed', nth = 250 }, crash = 'consumer1' }]";
    assert_eq!(head("kafka/commit-order", &[fault]).metrics["records_lost_by_consumer"], 250);
}

#[test]
#[ignore = "full tier"]
fn the_output_of_the_last_aborted_transaction_is_lost() {
    let copied = head("last-transaction-expires", &[]);
    let missing = 140 - copied.metrics["delivered"];
    assert!(missing > 0);
    assert_eq!(["lost_in_output", "in_flight"].map(|name| copied.metrics[name]), [missing, 0]);
    assert_eq!(copied.violations[0].property, "no_loss");
    let windows = ["pipeline.job.count=true", "pipeline.job.window=1s"];
    // The last window of one second, with 10 records, may still be open.
    assert!(head("last-transaction-expires", &windows).metrics["lost_in_output"] >= missing - 10);
    let patient =
        head("last-transaction-expires", &["pipeline.flink.transaction.timeout.ms=60000"]);
    assert_eq!((patient.verdict, patient.metrics["delivered"]), (RunVerdict::Pass, 140));
}

#[test]
#[ignore = "full tier"]
fn lost_input_makes_counts_too_low() {
    for fails in [true, false] {
        let head =
            head("counts-after-input-loss", &[&format!("pipeline.spark.failOnDataLoss={fails}")]);
        let [lost, low] = ["lost_in_input", "undercounted"].map(|name| head.metrics[name]);
        // With `failOnDataLoss`, the Spark query fails and loses all 560 records that follow the
        // crash.
        assert!(lost == low && lost > 300 && (lost == 560) == fails, "{lost}, {low}");
        assert_eq!(head.metrics.get("jobs_failed") == Some(&1), fails);
        assert_eq!(head.expectation_checks()[0].status, CheckStatus::Inconclusive);
        assert_eq!(head.verdict, RunVerdict::Fail);
        assert!(head.metrics["output_stall_ns"] >= 40 * SECOND);
    }
}

#[test]
#[ignore = "full tier"]
fn processing_cost_delays_results_but_not_commits() {
    for name in ["flink-cost-in-latency", "streams-slow-records"] {
        assert_eq!(head(name, &[]).verdict, RunVerdict::Pass, "{name}");
    }
}

#[test]
#[ignore = "full tier"]
fn the_last_records_can_be_lost_at_every_stage() {
    let down = |role| format!("fault=[{{ at = '20s', crash = '{role}' }}]");
    let input = head("counts-after-input-loss", &[&down("coordinators")]);
    assert!(input.metrics["lost_in_input"] > 540, "{:?}", input.metrics);
    let output = head("counts-after-input-loss", &[&down("consumers")]);
    assert!(output.metrics["lost_in_output"] > 530, "{:?}", output.metrics);
    let blocks = head("pipeline/receiver-wal", &["pipeline.input.records=65"]);
    assert!(blocks.metrics["lost_in_job"] > 20 && blocks.metrics["in_flight"] == 0);
}

#[test]
#[ignore = "full tier"]
fn the_headline_names_a_restart_loop_whose_lag_follows_commits() {
    let slow_checkpoints = [
        "fault=[]",
        "pipeline.job.cost=200ms",
        "pipeline.flink.execution.checkpointing.timeout=500ms",
    ];
    let flink = head("pipeline/flink", &slow_checkpoints);
    assert!(flink.metrics["input_lag_max"] > 150);
    let crashes =
        |role| format!("fault=[{{ every = '900ms', crash = '{role}', restart_after = '500ms' }}]");
    let spark = head("pipeline/spark", &[&crashes("coordinators")]);
    let dataflow = ["workers", "coordinators"].map(|role| {
        let rare_checkpoints = "dataflow.checkpointing.min_pause=1000s";
        let (available, lease) = ("dataflow.high_availability=true", "dataflow.lease=300ms");
        head("streams/word-count-crash", &[&crashes(role), rare_checkpoints, available, lease])
    });
    for looping in [flink, spark].iter().chain(&dataflow) {
        assert!(looping.headline().contains("restart loop"), "{}", looping.headline());
    }
    for name in
        ["pipeline/flink", "pipeline/kafka-streams", "pipeline/spark", "streams/word-count-crash"]
    {
        let headline = head(name, &[]).headline();
        assert!(
            !headline.contains("restart loop") && !headline.contains("model limit"),
            "{headline}"
        );
    }
}

#[test]
#[ignore = "full tier"]
fn settings_that_fail_in_kafka_warn_and_fail() {
    let one_replica = [
        "kafka.broker.offsets.topic.replication.factor=1",
        "kafka.broker.transaction.state.log.replication.factor=1",
    ];
    let cases: [(&str, &str, &[&str]); 3] = [
        (
            "session-below-broker-minimum",
            "group.min.session.timeout.ms",
            &["kafka.broker.group.min.session.timeout.ms=4000"],
        ),
        ("one-broker-defaults", "transaction.state.log.replication.factor", &one_replica),
        ("oversized-record", "max.request.size", &["kafka.record_size=1_000_000"]),
    ];
    for (name, cause, fix) in cases {
        assert!(warnings(name, &[]).contains(cause), "{name}");
        let refused = head(name, &[]);
        assert_eq!((refused.verdict, refused.metrics["records_delivered"]), (RunVerdict::Fail, 0));
        assert!(load(name, fix, &[]).remarks.is_empty(), "{name}");
        assert_eq!(head(name, fix).verdict, RunVerdict::Pass, "{name}");
    }
    let streams = warnings("pipeline/kafka-streams", &["pipeline.streams.session.timeout.ms=4000"]);
    assert!(streams.contains("group.min.session.timeout.ms"));
    let variable = "kafka.broker.group.min.session.timeout.ms=${env:MIN}";
    let text = warnings("session-below-broker-minimum", &[variable]);
    assert!(text.contains("does not let") && text.contains("invalid value"), "{text}");
}

#[test]
fn retention_is_not_blocked_by_an_open_transaction() {
    assert_eq!(head("retention-behind-open-transaction", &[]).verdict, RunVerdict::Pass);
}

#[test]
fn the_headline_reports_a_history_that_is_too_long_to_check() {
    let headline = head("kafka/broker-crash", &["kafka.history_limit=100"]).headline();
    assert!(headline.contains("history_limit"), "{headline}");
}

#[test]
#[ignore = "full tier"]
fn slow_records_add_latency_but_cause_no_restart() {
    for name in ["flink-cost-in-latency", "streams-slow-records"] {
        assert_eq!(head(name, &[]).verdict, RunVerdict::Pass, "{name}");
    }
}

/// Each row has a scenario, settings that make other settings ineffective, and those other
/// settings.
const UNUSED: &[(&str, &str, &str)] = &[
    (
        "kafka/broker-crash",
        "",
        "source.abort_every=2 source.commit_interval=1s sink.commit=before sink.background=true \
         producer.transaction.timeout.ms=10 consumer.isolation.level=read_committed \
         broker.transaction.version=2 broker.transaction.max.timeout.ms=5 \
         broker.transaction.partition.verification.enable=false \
         broker.transaction.abort.timed.out.transaction.cleanup.interval.ms=700",
    ),
    ("kafka/broker-crash", "producer.acks=0", "producer.retries=1"),
    (
        "kafka/broker-crash",
        "broker.log.roll.ms=500",
        "broker.log.roll.hours=1 producer.send.buffer.bytes=1",
    ),
    (
        "kafka/broker-crash",
        "producer={'partitioner.ignore.keys'=true}",
        "producer.partitioner=consistent_random",
    ),
    ("kafka/broker-crash", "broker.num.partitions=1", "producer.partitioner=consistent_random"),
    (
        "kafka/broker-crash",
        "consumer.enable.auto.commit=false",
        "consumer.auto.commit.interval.ms=70",
    ),
    (
        "kafka/broker-crash",
        "broker.auto.leader.rebalance.enable=false broker.log.retention.ms=5000",
        "broker.leader.imbalance.check.interval.seconds=1 broker.log.retention.hours=0 \
         broker.log.retention.minutes=0",
    ),
    (
        "kafka/broker-crash",
        "broker.log.flush.interval.messages=1",
        "writeback=1s broker.log.flush.interval.ms=5",
    ),
    ("kafka/broker-crash", "writeback=1s", "broker.log.flush.interval.ms=2000"),
    ("kafka/broker-crash", "broker.log.flush.interval.ms=500", "writeback=1s"),
    (
        "kafka/min-insync",
        "topic=[{partitions=1,cleanup.policy='compact'}]",
        "broker.num.partitions=5 broker.log.cleanup.policy=compact broker.log.retention.ms=1 \
         broker.log.retention.bytes=1 broker.log.retention.check.interval.ms=700 topic[0].retention.ms=1",
    ),
    (
        "pipeline/flink",
        "",
        "spark.trigger=5s streams.num.standby.replicas=1 job.max_delay=1s input.delay=1s \
         producer.transaction.timeout.ms=5",
    ),
    ("pipeline/flink", "flink.sink.delivery-guarantee=none", "flink.transaction.timeout.ms=5"),
    (
        "pipeline/kafka-streams",
        "job.count=false streams.processing.guarantee=at_least_once",
        "streams.transaction.timeout.ms=5 streams.num.standby.replicas=1 streams.restore_cost=1s \
         streams.statestore.cache.max.bytes=0",
    ),
    (
        "pipeline/spark",
        "",
        "spark.streaming.receiver.writeAheadLog.enable=true flink.parallelism.default=3 \
         consumer.isolation.level=read_committed",
    ),
    ("pipeline/batch-boundaries", "", "input.records=3 input.keys=2 input.delay=1s"),
];

#[test]
#[ignore = "full tier"]
fn a_setting_without_effect_warns_and_changes_no_result() {
    for (name, context, keys) in UNUSED {
        let protocol = name.split('/').next().unwrap();
        let observe = |extra: &str| {
            let all = context.split_whitespace().chain(extra.split_whitespace());
            let settings = Vec::from_iter(all.map(|setting| format!("{protocol}.{setting}")));
            let variants = load(name, &Vec::from_iter(settings.iter().map(String::as_str)), &[]);
            let head = run(&variants.points[0], 1).head;
            let counters = head.counters().filter(|(name, _)| *name != "timers_fired");
            let counters = Vec::from_iter(counters.map(|(name, value)| format!("{name}={value}")));
            (
                variants.remarks.to_string().matches("has no effect").count(),
                counters,
                head.latency_ns,
            )
        };
        let (known, counters, latency) = observe("");
        for key in keys.split_whitespace() {
            assert_eq!(observe(key), (known + 1, counters.clone(), latency), "{name} {key}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn a_setting_that_matters_somewhere_causes_no_warning() {
    let (name, abort) = ("kafka/broker-crash", "kafka.source.abort_every=2");
    assert_eq!(warnings(name, &[abort, "kafka.producer.transactional.id=a"]), "");
    assert_eq!(warnings(name, &[abort, "node.producer1.kafka.producer.transactional.id=a"]), "");
    let before = ["kafka.sink.commit=before"];
    assert!(
        load(name, &before, &["kafka.consumer.enable.auto.commit=true,false"]).remarks.is_empty()
    );
    assert!(!load(name, &before, &["network.loss=0,0.01"]).remarks.is_empty());
    assert!(!load(name, &[], &["kafka.sink.commit=before,after"]).remarks.is_empty());
    for swarm in ["kafka/swarm", "pipeline/swarm"] {
        let loaded = &load(swarm, &[], &[]).points[0];
        for seed in 0..30 {
            let text = loaded.swarm_scenario(seed).unwrap().unwrap().text;
            let remarks = crate::suite::support::from_text(swarm, &text).remarks.to_string();
            assert!(!remarks.contains("no effect") && !remarks.contains("Kafka"), "{remarks}");
        }
    }
}

/// The status of one expectation, which replaces those of the scenario.
fn status(name: &str, settings: &[&str], expectation: &str) -> CheckStatus {
    let expect = format!("expect=[{{ {expectation} }}]");
    head(name, &[settings, &[&expect]].concat()).expectation_checks()[0].status
}

#[test]
#[ignore = "full tier"]
fn loss_is_unknown_while_a_wiped_log_has_no_leader() {
    for (name, reader, expectations) in [
        (
            "unread-records",
            "consumers",
            ["metric.records_lost.max=0", "metric.records_missing_from_log.max=0"],
        ),
        ("unread-input", "workers", ["metric.lost.max=0", "no_loss=true"]),
    ] {
        for (action, is_unknown) in [("wipe", true), ("crash", false)] {
            let fault =
                format!("fault=[{{at='7s',crash='{reader}'}},{{at='12s',{action}='leader'}}]");
            for expectation in expectations {
                let status = status(name, &[&fault], expectation);
                assert_eq!(
                    status == CheckStatus::Inconclusive,
                    is_unknown,
                    "{action} {expectation}"
                );
            }
        }
    }
}

#[test]
#[ignore = "full tier"]
fn records_in_a_window_that_never_closes_stall() {
    let idle =
        ["pipeline.job.window=1s", "pipeline.broker.num.partitions=4", "pipeline.input.keys=1"];
    let head = head("unread-input", &idle);
    assert_eq!(head.metrics["delivered"], 0);
    assert!(head.metrics["output_stall_ns"] > 14 * SECOND);
}

#[test]
#[ignore = "full tier"]
fn records_that_wait_beyond_the_deadline_are_late() {
    let (name, crash) = ("unread-records", "fault=[{ at = '6s', crash = 'consumers' }]");
    assert_eq!(status(name, &[], "metric.records_late.max=0"), CheckStatus::Inconclusive);
    assert_eq!(head(name, &["kafka.sink.deadline=5s"]).metrics["records_late"], 0);
    let late = head(name, &["kafka.sink.deadline=5s", crash]).metrics["records_late"];
    assert!((445..=455).contains(&late), "9 s of records at 50/s: {late}");
}

#[test]
#[ignore = "full tier"]
fn failed_sends_do_not_improve_the_latency() {
    let cut = "fault=[{ at = '8s', partition = [['producers'], ['brokers']] }]";
    for (name, context) in [
        (
            "unread-records",
            &["kafka.producer={delivery.timeout.ms=1000,request.timeout.ms=900}"][..],
        ),
        ("unread-input", &["pipeline.producer={delivery.timeout.ms=1000,request.timeout.ms=900}"]),
        ("unprocessed-messages", &[]),
    ] {
        let bound = "metric.latency_p99_ns.max=100_000_000_000";
        assert_ne!(status(name, context, bound), CheckStatus::Inconclusive, "{name}");
        let settings = [context, &[cut]].concat();
        assert_eq!(status(name, &settings, bound), CheckStatus::Inconclusive, "{name}");
    }
}
