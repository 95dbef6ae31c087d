//! `dataflow` against Flink 2.3.0: cases measured on a cluster, and behaviour read from its source.

use std::path::Path;

use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::{RunSummary, RunVerdict};

use super::load;
use crate::suite::support::{bundled, run_expecting};

/// A keyed count on two workers, with a checkpoint every 5 s.
const JOB: &str = include_str!("../../cases/products/dataflow/kill-default-network.toml");

#[track_caller]
fn run(text: &str, set: &[&str]) -> RunSummary {
    let loaded = load(text, set).unwrap_or_else(|report| panic!("{report}"));
    (loaded.entry.run)(&loaded.plan, 1, &RunOptions::QUIET).head
}

/// Runs `JOB` for 90 s with other faults and settings, and returns the named metrics.
#[track_caller]
fn measure<const N: usize>(faults: &str, set: &[&str], names: [&str; N]) -> [i64; N] {
    let faults = format!("fault=[{faults}]");
    let head = run(JOB, &[&["expect=[]", "duration=90s", &faults], set].concat());
    assert!(head.violations.is_empty(), "{:?}", head.violations);
    names.map(|name| head.metrics[name])
}

/// Cuts n2 off from all other nodes at 12 s.
fn cut_off(length: &str) -> String {
    format!(
        "{{at='12s',for='{length}',partition=[['n2'],['n1','coordinator1','store1','outlet1']]}}"
    )
}

#[test]
fn every_process_fault_of_the_leader_starts_a_failover() {
    let millis = |signal| {
        let fault = format!("fault=[{{ at = '1500ms', {signal} = 'running' }}]");
        let text = include_str!("../../../scenarios/streams/standby.toml");
        run(text, &["expect=[]", "duration=6s", &fault]).metrics["failover_ns"] / 1_000_000
    };
    let [kill, freeze, stop] = ["kill", "freeze", "stop"].map(millis);
    assert!(kill > 2000 && freeze > 2000 && (1..kill).contains(&stop), "{kill} {freeze} {stop}");
}

#[test]
#[ignore = "full tier"]
fn measured_cases_have_flinks_outcome() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cases/products/dataflow");
    let files: Vec<_> = std::fs::read_dir(folder).unwrap().map(|one| one.unwrap().path()).collect();
    assert_eq!(files.len(), 26);
    for file in files {
        let head = run(&std::fs::read_to_string(&file).unwrap(), &[]);
        assert_eq!(head.verdict, RunVerdict::Pass, "{}: {:?}", file.display(), head.violations);
    }
}

#[test]
#[ignore = "full tier"]
fn a_dead_workers_slots_are_used_until_it_is_unregistered() {
    let failures = |fault, set| measure(fault, set, ["failures"])[0];
    let (kill, replace) = ("{at='12s',kill='n2'}", "{at='12s',kill='n2',restart_after='1ms'}");
    assert_eq!(failures(kill, &[]), 6);
    assert_eq!(failures(replace, &[]), 6);
    assert_eq!(failures(kill, &["dataflow.rpc_failure_threshold=1"]), 4);
    assert_eq!(failures(kill, &["dataflow.rpc_failure_threshold=-1"]), 8);
    assert_eq!(failures(kill, &["dataflow.backoff_multiplier=10"]), 3);
    assert_eq!(failures(replace, &["dataflow.fixed_resource_id=true"]), 1);
    assert_eq!(failures("{at='12s',stop='n2'}", &[]), 1);
}

#[test]
#[ignore = "full tier"]
fn tcp_backoff_decides_whether_a_partition_causes_a_restart() {
    let partition = |length| measure(&cut_off(length), &[], ["failures", "attempts"]);
    assert_eq!(partition("20s"), [0, 1]);
    // A 35 s partition also drops TCP's retransmission after 25.4 s, and the heartbeat timeout
    // expires before the next one.
    assert_eq!(partition("35s"), [1, 2]);
}

#[test]
fn a_partitioned_worker_registers_again() {
    let set = ["dataflow.slot_sharing=true", "dataflow.slots=1", "duration=150s"];
    let names = ["failures", "attempts", "slots_missing_max"];
    assert_eq!(measure(&cut_off("70s"), &set, names), [1, 2, 1]);
}

#[test]
#[ignore = "full tier"]
fn high_availability_recovers_the_job_after_the_lease() {
    let recover = |signal: &str, set: &str| {
        let fault = format!("{{at='12s',{signal}='leader',restart_after='1s'}}");
        let [attempts, lag] = measure(&fault, &[set], ["attempts", "lag_ms_max"]);
        assert_eq!(attempts, 2);
        lag / 1000
    };
    // The last checkpoint and the last renewal of the 15 s lease are at 10 s.
    for set in ["dataflow.high_availability=true", "cluster.coordinators=2"] {
        assert!((14..=15).contains(&recover("kill", set)));
        assert!(recover("stop", set) <= 3);
    }
    let set = ["cluster.coordinators=2", "dataflow.high_availability=false"];
    let fault = "{at='12s',kill='leader',restart_after='1s'}";
    assert_eq!(measure(fault, &set, ["attempts", "jobs_failed"]), [1, 1]);
}

#[test]
fn a_checkpoint_renews_the_lease() {
    // The last periodic renewal is at 6.7 s, but the checkpoint at 9 s renews the lease again, so
    // the 20 s lease expires at 29 s.
    let set =
        ["cluster.coordinators=2", "dataflow.lease=20s", "dataflow.checkpointing.interval=3s"];
    let [lag] = measure("{at='10s',kill='leader'}", &set, ["lag_ms_max"]);
    assert!((19_900..20_500).contains(&lag), "{lag}");
}

#[test]
fn restarts_are_a_loop_only_until_the_job_recovers() {
    let headline =
        |duration| run(JOB, &["expect=[]", "fault=[{at='12s',kill='n2'}]", duration]).headline();
    assert!(headline("duration=25s").contains("restart loop"));
    let recovered = headline("duration=60s");
    assert!(recovered.contains("restarts in a row") && !recovered.contains("loop"), "{recovered}");
}

#[test]
fn slot_groups_decide_whether_a_channel_crosses_workers() {
    let text = include_str!("../../cases/products/dataflow/backpressure-sender-buffers.toml");
    let seconds = |set: &[&str]| run(text, set).metrics["checkpoint_ms_max"] / 1000;
    let sharing = "dataflow.slot_sharing=true";
    assert_eq!(seconds(&[sharing]), 9);
    assert_eq!(seconds(&[sharing, "dataflow.tasks.counts.slot_group='rest'"]), 19);
}

#[test]
fn tasks_fail_without_slots() {
    let set =
        ["dataflow.slots=1", "dataflow.slot_request_timeout=10s", "dataflow.restart.never={}"];
    assert_eq!(measure("", &set, ["jobs_failed", "slots_missing_max"]), [1, 2]);
}

#[test]
fn one_operators_snapshot_time_delays_the_checkpoint() {
    let [longest] = measure("", &["dataflow.tasks.counts.copying=2s"], ["checkpoint_ms_max"]);
    assert!((2000..2100).contains(&longest), "{longest}");
}

#[test]
#[ignore = "full tier"]
fn planned_exceptions_restart_the_job_once_each() {
    let set = ["dataflow.tasks.counts.fail_at=['10s','20s']"];
    assert_eq!(measure("", &set, ["task_exceptions", "failures", "attempts"]), [2, 2, 3]);
    let during_restart = run(JOB, &["fault=[]", "dataflow.tasks.counts.fail_at=['10s','10500ms']"]);
    assert!(during_restart.headline().contains("`fail_at` time had no effect"));
}

#[test]
fn invalid_settings_name_their_cause() {
    for (set, message) in [
        ("tasks.nobody.poison=1", "no operator `nobody`"),
        ("tasks.counts.poison=1", "is not a source"),
        ("rpc_failure_threshold=0", "at least 1, or -1"),
        ("rpc_timeout=0s", "greater than zero"),
        ("backoff_multiplier=0.5", "between 1 and 1000"),
    ] {
        let report = load(JOB, &[&format!("dataflow.{set}")]).expect_err(set);
        assert!(report.contains(message), "{report}");
    }
}

#[test]
fn a_worker_registers_after_a_crash_has_lost_its_resource_id() {
    let swarm = &bundled("streams/swarm", &[])[0];
    for seed in [1087, 2670, 4903] {
        run_expecting(RunVerdict::Pass, swarm, seed, "");
    }
}

#[test]
fn a_delayed_write_does_not_replace_a_newer_checkpoint() {
    run_expecting(RunVerdict::Pass, &bundled("streams/swarm", &[])[0], 3388, "");
}
