//! etcd's server and client. `recordings.rs` compares them with the product.

use rehearsal::consensus::RAFT;
use rehearsal::exhaustive::{Options, explore};
use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::{RunSummary, RunVerdict};

use super::load;
use crate::suite::support::{root, run};

const CLUSTER: &str = "protocol = 'raft'\nduration = '12s'\ncluster = { servers = 3, clients = 3 }\n\
    raft = { profile = 'etcd-3.7', plan = [{ at = '2s', transfer = 'n1' }] }\n\
    workload = { rate = '20/s', start = '4s', keys = 2, mix = { put = 1 } }";

pub(super) fn summary(text: &str, set: &[&str]) -> RunSummary {
    run(&load(text, set).unwrap_or_else(|report| panic!("{report}")), 1).head
}

pub(super) fn case(name: &str, set: &[&str]) -> RunSummary {
    let path = root().join(format!("tests/cases/core/{name}.toml"));
    summary(&std::fs::read_to_string(path).unwrap(), set)
}

pub(super) fn warns(head: &RunSummary, text: &str) -> bool {
    head.warnings().iter().any(|warning| warning.to_string().contains(text))
}

#[test]
fn the_server_decides_each_verdict() {
    for (name, passes) in [
        ("add-unstarted", false),
        ("sigterm", true),
        ("remove-degraded", true),
        ("transfer-to-dead", true),
    ] {
        let verdicts = ["raft.profile=etcd-3.4", "raft.profile=etcd-3.7", "raft.etcd_server=false"]
            .map(|set| case(name, &[set]).verdict);
        let (with, without) = if passes {
            (RunVerdict::Pass, RunVerdict::Fail)
        } else {
            (RunVerdict::Fail, RunVerdict::Pass)
        };
        assert_eq!(verdicts, [with, with, without], "{name}");
    }
}

#[test]
fn writes_time_out_without_a_quorum_and_cause_no_retry_storm() {
    let head = case("quorum-loss", &["processor.cost.Request=2ms"]);
    let properties = Vec::from_iter(head.violations.iter().map(|it| it.property.to_string()));
    assert_eq!(properties, ["error_rate_at_most"]);
    // 20 calls per second for 30 s, less those of the last 7 s, which outlast the outage.
    assert!((420..=520).contains(&head.metrics["requests_timed_out"]));
    assert!((6_800..7_020).contains(&(head.latency_ns.max / 1_000_000)));
}

#[test]
#[ignore = "full tier"]
fn pipelining_fills_a_long_link() {
    assert_eq!(case("wan-throughput", &[]).verdict, RunVerdict::Pass);
    assert_eq!(
        case("wan-throughput", &["raft.max_in_flight=1", "raft.max_batch=64"]).verdict,
        RunVerdict::Fail
    );
}

#[test]
fn a_wiped_follower_exits() {
    let wipe = |kind| {
        summary(CLUSTER, &[&format!("fault=[{{ at='6s', {kind}='n3', restart_after='1s' }}]")])
    };
    assert_eq!(["wipe", "crash"].map(|kind| wipe(kind).metrics["exits"]), [1, 0]);
}

#[test]
fn a_distant_follower_catches_up_from_one_snapshot() {
    // The snapshot has over 30 chunks, and the leader takes a new one every five round trips.
    let head = summary(
        CLUSTER,
        &[
            "network={ latency='50ms', bandwidth='5MB/s' }",
            "raft.snapshot_after=10",
            "raft.value_size=50kB",
            "workload.keys=100",
            "fault=[{ at='4s', kill='n3', restart_after='3s' }, { at='10s', kill='n2' }]",
        ],
    );
    assert_eq!(head.metrics["snapshots_installed"], 1);
    assert!(head.metrics["unavailable_ns"] < 500_000_000);
}

#[test]
fn exhaustive_search_leaves_out_the_server_and_says_so() {
    let text = "protocol = 'raft'\nduration = '1s'\ncluster = { servers = 1, clients = 0 }\n\
        raft.profile = 'etcd-3.4'\nexhaustive.crashes = 0";
    let search = |set: &[&str]| explore(&load(text, set).unwrap(), &Options::default()).unwrap();
    let report = search(&[]).to_string();
    assert!(report.contains("`raft.etcd_server` is off"), "{report}");
    let report = search(&["raft.serializable_reads=true"]).to_string();
    assert!(report.contains("`raft.serializable_reads` is not modelled"), "{report}");
}

#[test]
fn only_serializable_reads_are_stale() {
    for (serializable, verdict) in [(false, RunVerdict::Pass), (true, RunVerdict::Fail)] {
        let set = [
            "workload.mix={ get=1, put=1 }",
            "fault=[{ at='6s', for='2s', partition=[['n3'], ['n1', 'n2']] }]",
            "expect=[{ linearizable=true }]",
            &format!("raft.serializable_reads={serializable}"),
        ];
        assert_eq!(summary(CLUSTER, &set).verdict, verdict);
    }
}

#[test]
fn a_learner_never_counts_towards_the_quorum() {
    let is_stalled = |set: &str, down: &str| {
        let fault = format!("fault=[{{ at='6s', kill={down} }}]");
        summary(CLUSTER, &["cluster.servers=4", set, &fault]).metrics["unavailable_ns"]
            > 5_000_000_000
    };
    assert!(is_stalled("raft.learners=[]", "['n3', 'n4']"));
    assert!(!is_stalled("raft.learners=['n4']", "['n3', 'n4']"));
    assert!(is_stalled("raft.learners=['n4']", "['n2', 'n3']"));
}

#[test]
fn a_stalled_disk_deposes_the_leader_but_not_through_a_follower() {
    let elections = |node| {
        summary(CLUSTER, &[&format!("fault=[{{ at='6s', for='3s', disk_stall='{node}' }}]")])
            .metrics["elections"]
    };
    assert_eq!(elections("n1"), elections("n2") + 1);
}

#[test]
fn the_plain_entry_runs_the_server_too() {
    let loaded = load(CLUSTER, &[]).unwrap();
    let direct = (RAFT.run)(&loaded.plan, 1, &RunOptions::QUIET).head;
    assert!(direct.metrics["proposals_forwarded"] > 0);
    assert_eq!(direct.digest, run(&loaded, 1).head.digest);
}

#[test]
fn a_wiped_member_can_be_removed_and_added_again() {
    let head = summary(
        CLUSTER,
        &[
            "raft.plan=[{ at='2s', transfer='n1' }, { at='6s', members=['n1', 'n2'] }, { at='7s', members=['n1', 'n2', 'n3'] }]",
            "fault=[{ at='5s', wipe='n3', restart_after='3s' }, { at='10s', kill='n2' }]",
        ],
    );
    assert_eq!((head.metrics["exits"], head.metrics["plan_steps_finished"]), (0, 3));
    assert!(head.metrics["unavailable_ns"] < 500_000_000);
}

#[test]
fn impossible_settings_are_refused() {
    for (set, expected) in [
        (&["node.client1.raft.serializable_reads=true"][..], "cannot differ between nodes"),
        (&["node.n2.raft.value_size=1kB"], "cannot differ between nodes"),
        (&["raft.learners=['n1']"], "n1 cannot be a learner"),
        (&["raft.learners=['n3']", "raft.plan[0].transfer=n3"], "names only `learners`"),
        (&["raft.deadline=0s"], "greater than zero"),
        (&["raft.value_size=2GiB"], "at most 1GiB"),
    ] {
        let error = load(CLUSTER, set).expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn settings_that_differ_from_any_real_cluster_have_a_warning() {
    let warnings = |set: &[&str]| load(CLUSTER, set).unwrap().remarks.to_string();
    for (set, expected) in [
        (&["raft.heartbeat=201ms"][..], "less than five heartbeat intervals"),
        (&["raft.election_timeout=1s..5s"], "twice that"),
        (&["raft.learners=['n3']", "raft.initial_members=2"], "n3 is never a member"),
    ] {
        assert!(warnings(set).contains(expected), "{}", warnings(set));
    }
    assert_eq!(warnings(&["raft.heartbeat=200ms", "raft.learners=['n3']"]), "");
    let error = load(CLUSTER, &["raft.profile=etcd-3.5"]).unwrap_err();
    assert!(error.contains("use \"etcd-3.7\"") && !error.contains("3.4"), "{error}");
}
