//! A scenario must fail once the cause that it demonstrates is removed. Otherwise its expectations
//! hold by accident.

use rehearsal::scenarios::Loaded;
use rehearsal::scenarios::library::{self, Bundled};
use rehearsal::sim::record::Judgement;
use rehearsal::sim::simulation::Laws;

use crate::support::{bundled, run_expecting};

/// Asserts that a scenario fails without its faults, without the fault that it is named after, and
/// with the setting in its `# Fails with:` comment.
pub(crate) fn check(scenario: &Bundled, points: &[Loaded], seeds: &[u64]) {
    let name = scenario.name;
    let fails = |loaded: &Loaded, variant: &str| {
        for seed in seeds {
            run_expecting(Judgement::Fail, loaded, *seed, variant);
        }
    };
    // A swarm generates its own faults, so only a setting can make it fail.
    for loaded in points.iter().filter(|one| one.swarm.is_none() && !one.plan.faults.is_empty()) {
        let mut control = loaded.clone();
        control.plan.laws = Laws::default();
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
            points.iter().all(|one| !one.plan.faults.is_empty()),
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
fn scenarios_named_after_a_fault_are_recognised() {
    let count = library::ALL.iter().filter_map(named_faults).count();
    assert!(count >= 33, "only {count} scenarios are named after their fault");
}
