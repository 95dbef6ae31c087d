//! The generator of fault schedules, and swarms that use it.

use rehearsal::scenarios::schedule::{Generator, Kind, Rng, Schedule, Space};
use rehearsal::sim::record::Record;

use crate::suite::support::{bundled, from_text, run};

const FAMILIES: &str = "loss latency partition one-way crash crash-of-many pause burst duplicate corrupt \
    bandwidth clog swizzle bridge ring slow clock-drift clock-jump disk-slow disk-stall write-error \
    damage fire wipe kill stop freeze rolling-restart";

/// Guided search runs a schedule directly but saves it as text, so both forms must give the same
/// plan.
#[test]
#[ignore = "full tier"]
fn written_schedules_load_as_the_same_faults() {
    let kinds = Kind::of_families(&FAMILIES.split_whitespace().collect::<Vec<_>>());
    for rest in ["'raft'\ncluster.servers = 5", "'raft'\ncluster.servers = 1", "'transactions'"] {
        let text = format!("# cluster-sizes: {{}}\nduration = '9s'\nprotocol = {rest}\n");
        let base = from_text("base", &text);
        let space = Space::new(base.entry, &base.plan, kinds.clone(), 3_000_000_000);
        for seed in 0..150 {
            let mut schedule =
                Schedule { injections: Vec::new(), budget: [None, Some(1)][seed % 2] };
            let rng = &mut Rng::new(seed as u64);
            Generator { space: &space, rng, schedule: &mut schedule }.fill(0, space.heal);
            let mut plan = base.plan.clone();
            schedule.add_to(&mut plan, &space);
            let loaded = from_text("written", &(text.clone() + &schedule.tables(&space))).plan;
            assert_eq!(loaded.faults, plan.faults, "seed {seed}");
            assert_eq!(loaded.settings(), plan.settings(), "seed {seed}");
        }
    }
}

/// The largest number of servers that were crashed at once.
fn most_crashed(record: &Record) -> usize {
    let crashes = || record.faults.iter().filter(|band| band.kind == "crash");
    let down_at = |at: u64| {
        let active =
            crashes().filter(|band| band.from_ns <= at && band.to_ns.is_none_or(|to| at < to));
        active.flat_map(|band| &band.nodes).filter(|node| node.starts_with('n')).count()
    };
    crashes().map(|band| down_at(band.from_ns)).max().unwrap_or(0)
}

#[test]
#[ignore = "full tier"]
fn a_swarm_keeps_its_budget_in_most_runs() {
    let set =
        ["budget=1", "sizes=[5]", "families=['crash','crash-of-many']", "profiles.everything=1"];
    let loaded = &bundled("raft/explore", &set.map(|key| format!("swarm.{key}")))[0];
    let mut runs = [0; 2];
    for seed in 0..64 {
        let drawn = loaded.swarm_scenario(seed).unwrap().unwrap();
        let record = run(loaded, seed);
        assert_eq!(run(&from_text("drawn", &drawn.text), seed).head.digest, record.head.digest);
        let exceeds = most_crashed(&record) > 1;
        assert!(!exceeds || !drawn.text.contains("budget = 1"), "{}", drawn.text);
        runs[usize::from(exceeds)] += 1;
    }
    assert!(runs[0] >= 48 && runs[1] > 0, "{runs:?}");
}
