//! Every commit protocol under crashes, and three-phase commit under a partition.

use rehearsal_protocols_coordination::entries::TRANSACTIONS;
use rehearsal_protocols_testing::{fault, plan};
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Disk, Fault, Load, Network, Plan, PlannedFault, RunOptions, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::RunVerdict;
use rehearsal_sim::time::{SimTime, Span};
use serde_json::json;

fn nodes(ids: &[u32]) -> Target {
    Target::Nodes(ids.iter().copied().map(NodeId).collect())
}

/// Three participants, three coordinators and a client, on a reliable network.
fn cluster(mode: &str, faults: Vec<PlannedFault>) -> Plan {
    Plan {
        config: (TRANSACTIONS.configure)(&json!({ "mode": mode })).unwrap(),
        network: Network { latency: Distribution::Constant(Span::millis(5)), ..Network::default() },
        disk: Disk::new(Distribution::Constant(Span::millis(1))),
        ..plan(&TRANSACTIONS, &[3, 3, 1], faults)
    }
}

#[test]
#[ignore = "full tier"]
fn every_mode_resolves_all_transactions_after_crashes() {
    for (mode, recovery) in [
        ("2pc", "presumed_aborts"),
        ("2pc-raft", "takeovers"),
        ("3pc", "terminations"),
        ("3pc-quorum", "terminations"),
        ("saga", "sagas_resumed"),
    ] {
        let crash = |n: u32| fault((2000 + n * 450).into(), 700, Fault::Crash(nodes(&[n * 5 % 6])));
        let head =
            (TRANSACTIONS.run)(&cluster(mode, (0..24).map(crash).collect()), 1, &RunOptions::QUIET)
                .head;
        assert_eq!(head.verdict, RunVerdict::Pass, "{mode}: {:?}", head.violations);
        assert_eq!(head.metrics["in_doubt_at_end"], 0, "{mode}");
        assert!(head.metrics["commits"] > 300 && head.metrics[recovery] > 0, "{mode}");
    }
}

#[test]
fn a_partition_after_one_precommit_splits_3pc_unless_it_uses_quorums() {
    let run = |mode| {
        // The only transaction starts at 2 s, and its votes are in flight from 2021 to 2026 ms.
        let sides = vec![vec![nodes(&[0, 3])], vec![nodes(&[1, 2])]];
        let mut plan = cluster(mode, vec![fault(2023, 3000, Fault::Partition(sides))]);
        let workload = plan.workload.as_mut().unwrap();
        workload.load = Load::Open { gap: Distribution::Constant(Span::secs(1)) };
        workload.stop = Some(SimTime::ZERO + Span::millis(2500));
        // A violation ends the run, so n1 must be the last to decide.
        plan.faults.push(fault(2100, 100, Fault::Pause(nodes(&[0]))));
        let head = (TRANSACTIONS.run)(&plan, 1, &RunOptions::QUIET).head;
        let is_split = head.violations.iter().any(|violation| violation.property == "atomicity");
        (is_split, head.metrics["local_commits"], head.metrics["local_aborts"])
    };
    assert_eq!(run("3pc"), (true, 1, 2));
    assert_eq!(run("3pc-quorum"), (false, 0, 3));
}
