//! A scenario must fail once the cause that it demonstrates is removed. Otherwise its expectations
//! hold by accident.

use rehearsal::scenarios::Loaded;
use rehearsal::scenarios::library::{self, Bundled};
use rehearsal::sim::catalog::ENGINE_METRICS;
use rehearsal::sim::plan::Expect;
use rehearsal::sim::record::RunVerdict;

use crate::suite::support::{bundled, run_expecting};

/// Metrics that count injected faults.
const FAULT_COUNTERS: &[&str] = &[
    "bandwidth_windows",
    "burst_windows",
    "clock_faults",
    "clogs",
    "corrupt_windows",
    "crashes",
    "disk_windows",
    "disks_wiped",
    "duplicate_windows",
    "faults_missed",
    "latency_windows",
    "links_cut",
    "loss_windows",
    "partitions",
    "pauses",
    "records_damaged",
    "restarts",
    "rolling_restarts",
    "slow_windows",
    "stops",
    "timers_fired",
];

/// The one scenario that need not fail without its faults: no metric shows their effect on every
/// seed. Only its `# Fails with:` setting is checked.
const INCIDENTAL_FAULTS: &str = "lessons/small-talk";

/// Whether an expectation fails without faults regardless of what the protocol does.
fn requires_a_fault(expect: &Expect) -> bool {
    match expect {
        Expect::Metric { name, .. } => FAULT_COUNTERS.contains(&name.as_str()),
        Expect::RecoveredWithin(_) => true,
        _ => false,
    }
}

/// Asserts that a scenario fails without its faults, without the fault that it is named after, and
/// with the setting in its `# Fails with:` comment.
pub(crate) fn check(scenario: &Bundled, points: &[Loaded], seeds: &[u64]) {
    let name = scenario.name;
    let fails = |loaded: &Loaded, variant: &str| {
        for seed in seeds {
            run_expecting(RunVerdict::Fail, loaded, *seed, variant);
        }
    };
    let has_faults = |one: &Loaded| !one.plan.faults.is_empty() && name != INCIDENTAL_FAULTS;
    // Skip swarms: they generate faults for each seed, so clearing the plan's faults would not
    // remove them. Their negative control is the `# Fails with:` setting below.
    for loaded in points.iter().filter(|one| one.swarm.is_none() && has_faults(one)) {
        let mut control = loaded.clone();
        control.plan.expectations.retain(|one| !requires_a_fault(&one.expect));
        if let Some(is_named) = named_faults(scenario) {
            assert_eq!(control.plan.faults.len(), is_named.len(), "{name}");
            let mut is_named = is_named.into_iter();
            control.plan.faults.retain(|_| is_named.next() == Some(false));
            fails(&control, "without the fault in its name");
        }
        if !control.plan.faults.is_empty() {
            control.plan.faults.clear();
            fails(&control, "without faults");
        }
    }
    match scenario.text.lines().find_map(|line| line.strip_prefix("# Fails with: --set ")) {
        Some(setting) => {
            for control in bundled(name, &[setting.trim().to_owned()]) {
                fails(&control, &format!("with {setting}"));
            }
        }
        None => assert!(
            points.iter().all(has_faults),
            "{name} has no faults and no \"# Fails with: --set KEY=VALUE\""
        ),
    }
}

/// For `faults/KIND`, whether each `[[fault]]` table injects that kind. `None` if none does.
fn named_faults(scenario: &Bundled) -> Option<Vec<bool>> {
    let key = format!("{} = ", scenario.name.strip_prefix("faults/")?.replace('-', "_"));
    let has_key = |rest: &str| {
        let table = rest.split("\n[").next().unwrap_or_default();
        table.lines().any(|line| line.starts_with(&key))
    };
    let is_named: Vec<bool> = scenario.text.split("\n[[fault]]").skip(1).map(has_key).collect();
    is_named.contains(&true).then_some(is_named)
}

#[test]
fn fault_counters_are_engine_metrics() {
    for name in FAULT_COUNTERS {
        assert!(ENGINE_METRICS.contains(name), "{name}");
    }
}

#[test]
#[should_panic(expected = "without faults")]
fn counting_the_injected_fault_is_not_enough() {
    let scenario =
        library::ALL.iter().find(|one| one.name == "paxos/promise-after-a-crash").unwrap();
    let mut points = bundled(scenario.name, &[]);
    points[0].plan.expectations.retain(|one| one.text.starts_with("metric.restarts"));
    assert_eq!(points[0].plan.expectations.len(), 1);
    check(scenario, &points, &[1]);
}

#[test]
fn scenarios_named_after_a_fault_are_recognised() {
    let count = library::ALL.iter().filter_map(named_faults).count();
    assert!(count >= 37, "only {count} scenarios are named after their fault");
}
