//! Simulates Raft's snapshots and membership changes.

use rehearsal_protocols_testing::{fault, plan};
use rehearsal_sim::plan::{Fault, Plan, PlannedFault, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::{Purpose, Seed, Stream};
use rehearsal_sim::record::RunVerdict;
use serde_json::{Value, json};

use super::{raft, run};

/// Generates a plan with random crashes, pauses and partitions, and the given Raft settings.
fn random_fault_plan(seed: u64, config: &Value) -> Plan {
    let mut rng = Stream::new(Seed(seed), Purpose::Pick, 7);
    let faults: Vec<PlannedFault> = (0..14)
        .map(|_| {
            let (at, lasts) = (1_500 + rng.below(11_000), 20 + rng.below(1_500));
            let target = match rng.below(4) {
                0 => Target::Leader,
                1 => Target::Minority,
                _ => Target::Nodes(vec![NodeId(u32::try_from(rng.below(5)).unwrap())]),
            };
            let kind = match rng.below(3) {
                0 => Fault::Crash(target),
                1 => Fault::Pause(target),
                _ => Fault::Partition(vec![vec![target], vec![Target::Others]]),
            };
            fault(at, lasts, kind)
        })
        .collect();
    let mut plan = plan(raft(), &[5, 3], faults);
    plan.config = (raft().configure)(config).unwrap();
    plan
}

/// Asserts that no seed fails, and returns a lookup of each metric summed over all seeds.
fn sums(seeds: std::ops::Range<u64>, config: impl Fn(u64) -> Value) -> impl Fn(&str) -> i64 {
    let mut sums = std::collections::BTreeMap::new();
    for seed in seeds {
        let head = run(&random_fault_plan(seed, &config(seed)), seed).head;
        // An inconclusive verdict is allowed: a run may end while an operation is still pending.
        assert_ne!(head.verdict, RunVerdict::Fail, "seed {seed}: {head:#?}");
        for (name, value) in &head.metrics {
            *sums.entry(name.to_string()).or_insert(0) += value;
        }
    }
    println!("{sums:?}");
    move |name| sums.get(name).copied().unwrap_or(0)
}

#[test]
#[ignore = "full tier"]
fn snapshots_are_safe_under_faults() {
    let sum = sums(
        0..40,
        |seed| json!({ "snapshot_after": 1 + seed * 7 % 90, "snapshot_tail": 0, "snapshot_chunk": 40 + seed * 97 % 3_000 }),
    );
    let reached = ["snapshots_taken", "snapshots_installed", "chunks_lost", "transfer_overtaken"];
    for name in reached {
        assert!(sum(name) > 0, "{name}");
    }
    assert!(sum("snapshots_installed") > 100);
}

/// Returns settings that switch to a random set of voters every 500 ms.
fn changes(seed: u64) -> Value {
    let mut rng = Stream::new(Seed(seed), Purpose::Pick, 8);
    let step = |n: u64| {
        let names = (1..=5).filter(|_| rng.below(2) == 1).map(|n| format!("n{n}"));
        let mut names: Vec<String> = names.collect();
        if names.is_empty() {
            names.push("n3".to_owned());
        }
        json!({ "at": format!("{}ms", 1_000 + n * 500), "members": names })
    };
    let plan: Vec<Value> = (0..25).map(step).chain([all_at("15s")]).collect();
    let membership = ["joint", "single-server"][usize::from(seed % 2 == 1)];
    json!({
        "plan": plan,
        "membership": membership,
        "initial_members": 1 + seed % 5,
        "snapshot_after": 10 + seed % 50,
        "snapshot_tail": seed % 3 * 10,
    })
}

fn all_at(at: &str) -> Value {
    json!({ "at": at, "members": ["n1", "n2", "n3", "n4", "n5"] })
}

#[test]
#[ignore = "full tier"]
fn membership_changes_are_safe_under_faults() {
    let sum = sums(0..60, changes);
    for name in ["change_held_back", "leader_removed", "snapshots_installed"] {
        assert!(sum(name) > 0, "{name}");
    }
    assert!(sum("configurations_appended") > 600);
}

/// A removed server is not told about new leaders. If it kept redirecting clients to the last
/// leader it knew, clients could loop between removed servers forever.
#[test]
#[ignore = "full tier"]
fn removed_servers_cause_no_redirect_loop() {
    let mut plan = plan(raft(), &[5, 3], Vec::new());
    for membership in ["joint", "single-server"] {
        let steps = json!([
            { "at": "2s", "members": ["n2", "n3", "n5"] },
            { "at": "2400ms", "members": ["n3"] },
        ]);
        let config = json!({ "plan": steps, "membership": membership, "leader_stickiness": true });
        plan.config = (raft().configure)(&config).unwrap();
        for seed in 0..10 {
            let head = run(&plan, seed).head;
            assert_eq!(head.verdict, RunVerdict::Pass, "{membership}, seed {seed}: {head:#?}");
        }
    }
}

/// With `snapshot_tail`, a follower that is slightly behind receives entries instead of a snapshot.
#[test]
#[ignore = "full tier"]
fn snapshot_tail_avoids_snapshot_transfers() {
    let cut = || Fault::Partition(vec![vec![Target::Nodes(vec![NodeId(4)])], vec![Target::Others]]);
    let faults = (0..10).map(|n| fault(3_000 + n * 1_000, 100, cut())).collect();
    let mut plan = plan(raft(), &[5, 3], faults);
    let sent = |tail: u32, plan: &mut Plan| {
        let config = json!({ "snapshot_after": 100, "snapshot_tail": tail });
        plan.config = (raft().configure)(&config).unwrap();
        let heads = (0..5).map(|seed| run(plan, seed).head);
        heads.map(|head| head.metrics.get("snapshots_sent").copied().unwrap_or(0)).sum::<i64>()
    };
    assert!(sent(0, &mut plan) >= 5);
    assert_eq!(sent(50, &mut plan), 0);
}
