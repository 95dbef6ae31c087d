//! Process faults and unworkable settings in several bundled products.

use super::{load, traced};

#[test]
#[ignore = "full tier"]
fn a_killed_cassandra_cluster_keeps_its_commit_log() {
    let scenario = "protocol = 'cassandra'\nduration = '18s'\nworkload = { rate = '50/s', keys = 20, \
                    pattern.steps = [{ at = '3.8s', times = 0 }, { at = '5s', times = 1 }] }\n\
                    cassandra.skip_wait_for_gossip_to_settle = true\n\
                    cassandra.read_consistency = 'ALL'";
    for (kind, is_lost) in [("crash", true), ("kill", false), ("stop", false)] {
        let fault =
            format!("fault = [{{ at = '4s', {kind} = 'servers', restart_after = '500ms' }}]");
        assert_eq!(traced(scenario, &[&fault]).head.metrics["stale_reads"] > 0, is_lost, "{kind}");
    }
}

#[test]
fn a_rolling_restart_waits_for_an_akka_member_to_join() {
    let fault = "fault = [{ at = '3s', grace = '0s', rolling_restart = { nodes = ['n2', 'n3'] } }]";
    let stops =
        |set: &[&str]| traced("protocol = 'akka'\nduration = '4200ms'", set).head.metrics["stops"];
    assert_eq!(stops(&[fault]), 1);
    assert_eq!(stops(&[&fault.replace("] }", "], wait_for_health = false }")]), 2);
}

#[test]
fn flink_settings_that_prevent_commits_cause_a_warning() {
    let job = "operators.in.source.every = '1s'\noperators.out = { from = ['in'], sink = 'transactional' }";
    let dataflow = format!(
        "protocol = 'dataflow'\nduration = '1s'\n[dataflow]\ncheckpointing.interval = '1s'\n{job}"
    );
    let pipeline = "protocol = 'pipeline'\nduration = '1s'\npipeline.flink.sink.delivery-guarantee = 'exactly-once'";
    for (scenario, setting, warning) in [
        (&*dataflow, "dataflow.heartbeat_timeout=5s", "below `heartbeat`"),
        (&dataflow, "dataflow.checkpointing.timeout=0s", "below 10ms"),
        (&dataflow, "dataflow.checkpointing.interval=0s", "never commits"),
        (pipeline, "pipeline.flink.execution.checkpointing.timeout=0s", "below 10ms"),
        (pipeline, "pipeline.flink.execution.checkpointing.interval=0s", "never commits"),
    ] {
        let warns =
            |set: &[&str]| load(scenario, set).unwrap().remarks.to_string().contains(warning);
        assert!(warns(&[setting]) && !warns(&[]), "{setting}");
    }
}
