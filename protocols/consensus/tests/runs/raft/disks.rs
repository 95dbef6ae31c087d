//! Simulates Raft with random disk faults. Safety must hold even if so many disks are damaged that
//! the cluster stalls.

use std::collections::BTreeMap;

use rehearsal_protocols_testing::{fault, plan};
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{
    Damage, DiskFault, Expect, Fault, Plan, PlannedFault, Supervisor, Target,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::{Probability, Purpose, Seed, Stream};
use rehearsal_sim::record::Record;
use rehearsal_sim::time::Span;

use super::{raft, run};

/// Generates a plan with crashes, torn writes, partitions and every disk fault that Raft can
/// detect.
fn disk_fault_plan(seed: u64, damage: Damage) -> Plan {
    let mut rng = Stream::new(Seed(seed), Purpose::Pick, 0);
    let servers = [3, 5][usize::from(rng.below(2) == 1)];
    let mut faults: Vec<PlannedFault> = (0..14).map(|_| any(&mut rng, servers)).collect();
    // Finally, restart all servers so that each must recover from its disk.
    faults.push(fault(15_000, 100, Fault::Crash(all(servers))));
    let mut plan = plan(raft(), &[servers, 3], faults);
    plan.disk.survives = Probability::from_f64(0.5).unwrap();
    plan.disk.torn = Probability::from_f64(0.5).unwrap();
    plan.disk.damage = damage;
    plan.supervisor = Supervisor { restart_after: Some(Span::millis(300)) };
    // Do not require progress: too few servers may have undamaged disks.
    plan.expectations.retain(|expectation| expectation.expect == Expect::Linearizable);
    plan
}

fn all(servers: u32) -> Target {
    Target::Nodes((0..servers).map(NodeId).collect())
}

fn any(rng: &mut Stream, servers: u32) -> PlannedFault {
    let (at, lasts) = (1_500 + rng.below(12_000), 20 + rng.below(1_500));
    let target = match rng.below(4) {
        0 => Target::Leader,
        1 => Target::Minority,
        2 => Target::Any,
        _ => all(servers),
    };
    let (lasts, disk) = match rng.below(10) {
        0 | 1 => return fault(at, lasts, Fault::Crash(target)),
        2 => {
            let groups = vec![vec![Target::Minority], vec![Target::Others]];
            return fault(at, lasts, Fault::Partition(groups));
        }
        3 => (lasts, DiskFault::Stall),
        4 => (lasts, DiskFault::Slow(Distribution::Exponential { mean: Span::millis(40) })),
        5 => (lasts, DiskFault::Full),
        6 => (lasts, DiskFault::WriteError),
        7 => (lasts, DiskFault::ReadError),
        8 => (0, DiskFault::BitRot { records: 1 + rng.below(3) }),
        _ => (0, DiskFault::MisdirectedWrite),
    };
    let disk = Fault::Disk { target, fault: disk };
    PlannedFault { lasts: (lasts > 0).then(|| Span::millis(lasts)), ..fault(at, 1, disk) }
}

/// Asserts that no seed violates safety, and returns each metric summed over all seeds.
fn run_and_sum_metrics(seeds: std::ops::Range<u64>, damage: Damage) -> BTreeMap<String, i64> {
    let mut sums = BTreeMap::new();
    for seed in seeds {
        let head = run(&disk_fault_plan(seed, damage), seed).head;
        assert!(head.violations.is_empty(), "seed {seed}: {:#?}", head.violations);
        for (name, value) in &head.metrics {
            *sums.entry(name.to_string()).or_default() += value;
        }
        *sums.entry("ok".to_owned()).or_default() += i64::try_from(head.operations.ok).unwrap();
        *sums.entry("stuck".to_owned()).or_default() += i64::from(head.legally_stuck.is_some());
    }
    sums
}

#[track_caller]
fn assert_at_least(sums: &BTreeMap<String, i64>, least: &[(&str, i64)]) {
    for (name, least) in least {
        let found = sums.get(*name).copied().unwrap_or(0);
        assert!(found >= *least, "only {found} {name}: {sums:?}");
    }
}

#[test]
#[ignore = "full tier"]
fn damage_within_the_budget_loses_no_acknowledged_entry() {
    let sums = run_and_sum_metrics(0..60, Damage::WithinBudget);
    let least = [
        ("ok", 30_000),
        ("exits", 60),
        ("writes_failed", 60),
        ("writes_torn", 10),
        ("writes_survived", 10),
        ("torn_tail_dropped", 10),
        ("server_damaged", 30),
        ("damage_withheld", 30),
        ("elections", 150),
    ];
    assert_at_least(&sums, &least);
}

#[test]
#[ignore = "full tier"]
fn damage_beyond_the_budget_preserves_safety() {
    let sums = run_and_sum_metrics(1_000..1_040, Damage::BeyondBudget);
    assert_at_least(&sums, &[("ok", 10_000), ("server_damaged", 40), ("stuck", 10)]);
    assert_eq!(sums["damage_withheld"], 0);
}

/// The random disk faults detect both `damage-ignored` and `write-failure-ignored`.
#[test]
#[ignore = "full tier"]
fn disk_faults_detect_the_disk_handling_bugs() {
    for bug in [2, 3] {
        let violated = |seed: u64| -> Option<Record> {
            let mut plan = disk_fault_plan(seed, Damage::WithinBudget);
            plan.bugs = vec![bug];
            Some(run(&plan, seed)).filter(|record| !record.head.violations.is_empty())
        };
        let found = (0..20).filter_map(violated).count();
        assert!(found > 0, "bug {bug} is found by no seed");
    }
}
