//! Simulates Multi-Paxos with and without faults.

use rehearsal_protocols_testing::{fault, leader_faults, plan};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Fault, Plan, RunOptions, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::Probability;
use rehearsal_sim::record::{Record, RunVerdict};
use serde_json::json;

fn entry() -> &'static Entry {
    &rehearsal_protocols_consensus::entries::MULTI_PAXOS
}

fn run(plan: &Plan, seed: u64) -> Record {
    (entry().run)(plan, seed, &RunOptions::QUIET)
}

#[test]
fn a_healthy_cluster_elects_once_and_answers_everything() {
    let mut plan = plan(entry(), &[5, 4], Vec::new());
    plan.network.loss = Probability::from_f64(0.0).unwrap();
    let head = run(&plan, 1).head;
    assert_eq!(head.verdict, RunVerdict::Pass, "{head:?}");
    assert!(head.operations.called > 1_500 && head.operations.ok == head.operations.called);
    assert!(head.metrics["elections"] <= 2, "{:?}", head.metrics);
    let appended = head.metrics["entries_appended"].unsigned_abs();
    assert_eq!(appended, head.operations.called, "each operation is proposed once");
}

#[test]
#[ignore = "full tier"]
fn safe_and_live_under_leader_faults() {
    let tables = [
        (3, json!({})),
        (3, json!({ "snapshot_after": 20, "max_batch": 2, "max_in_flight": 4 })),
        (5, json!({ "prepare_quorum": 4, "accept_quorum": 2, "snapshot_after": 50 })),
    ];
    for (servers, table) in tables {
        let mut plan = plan(entry(), &[servers, 4], leader_faults());
        plan.config = (entry().configure)(&table).unwrap();
        for seed in 0..8 {
            let head = run(&plan, seed).head;
            assert_eq!(head.verdict, RunVerdict::Pass, "{table}, seed {seed}: {head:#?}");
            assert_eq!(head.operations.ok, head.operations.called, "{table}, seed {seed}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn replicates_an_append_only_log() {
    fn log() -> &'static Entry {
        &rehearsal_protocols_consensus::entries::MULTI_PAXOS_LOG
    }
    assert_eq!(log().name, "multi-paxos-log");
    let plan = plan(log(), &[3, 4], leader_faults());
    for seed in 0..4 {
        let head = (log().run)(&plan, seed, &RunOptions::QUIET).head;
        assert_eq!(head.verdict, RunVerdict::Pass, "seed {seed}: {:?}", head.violations);
    }
}

/// With non-intersecting quorums, each half of a partitioned cluster can choose its own value.
#[test]
#[ignore = "full tier"]
fn non_intersecting_quorums_violate_agreement() {
    let halves = |names: [u32; 2]| vec![Target::Nodes(names.map(NodeId).to_vec())];
    let cut = Fault::Partition(vec![halves([0, 1]), halves([2, 3])]);
    let mut plan = plan(entry(), &[4, 4], vec![fault(500, 15_000, cut)]);
    let found = |plan: &Plan, name: &str| {
        (0..10)
            .filter(|seed| run(plan, *seed).head.violations.iter().any(|v| v.property == name))
            .count()
    };
    plan.config = (entry().configure)(&json!({ "prepare_quorum": 3, "accept_quorum": 2 })).unwrap();
    assert_eq!(found(&plan, "agreement"), 0);
    let table = json!({ "prepare_quorum": 2, "accept_quorum": 2, "unsafe_quorums": true });
    plan.config = (entry().configure)(&table).unwrap();
    let broken = found(&plan, "agreement") + found(&plan, "chosen_value_carried");
    assert!(broken >= 5, "{broken} of 10");
}
