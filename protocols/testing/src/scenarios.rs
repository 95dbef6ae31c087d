//! Loads and runs scenario files against the catalog entries of one protocol family.

use std::path::Path;

use rehearsal_scenarios::{Loaded, Request, load_all, load_text};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{CheckStatus, RunSummary, RunVerdict, ViolationKind};
use serde_json::Value;

/// Loads a bundled scenario with overrides and planted bugs. Returns its first matrix point, or the
/// error message.
pub fn load(family: &[Entry], name: &str, set: &[&str], bug: &[&str]) -> Result<Loaded, String> {
    let [set, bug] = [set, bug].map(|list| Vec::from_iter(list.iter().map(ToString::to_string)));
    let variants = load_all(&Request { set: &set, bug: &bug, ..Request::of(name) }, family);
    Ok(variants.map_err(|report| report.render(false))?.points.swap_remove(0))
}

/// Runs one seed without a trace.
pub fn run(loaded: &Loaded, seed: u64) -> RunSummary {
    let plan = loaded.plan_for(seed).unwrap_or_else(|report| panic!("{report}"));
    (loaded.entry.run)(&plan, seed, &RunOptions::QUIET).head
}

/// Loads a scenario's text, or returns the error message.
pub fn parse(family: &[Entry], text: &str) -> Result<Loaded, String> {
    let loaded = load_text(text.as_bytes(), &Request::of("test.toml"), family);
    loaded.map_err(|report| report.render(false))
}

/// Runs seed 1 of a scenario's text, or returns the error message.
pub fn run_text(family: &[Entry], text: &str) -> Result<RunSummary, String> {
    Ok(run(&parse(family, text)?, 1))
}

/// Runs each protocol's `explore` scenario with a crash and a restart. Each run must make progress
/// and pass, except that the protocols named in `failing` must violate a property.
pub fn survive_faults(family: &[Entry], failing: &[&str]) {
    let crash = "fault=[{ at = '1s', crash = 'n1', restart_after = '500ms' }]";
    for Entry { name, .. } in family {
        let loaded = load(family, &format!("{name}/explore"), &[crash], &[]).unwrap();
        let head = run(&loaded, 1);
        let verdict = if failing.contains(name) { RunVerdict::Fail } else { RunVerdict::Pass };
        assert_eq!(head.verdict, verdict, "{name}: {:?}", head.violations);
        assert!(head.metrics["restarts"] > 0, "{name} had no fault");
        // A property holds only if its check examined something.
        let has_evidence = head.property_checks().iter().any(|c| c.status == CheckStatus::Holds);
        assert!(head.operations.ok > 0 || has_evidence, "{name} did no work");
    }
}

/// The safety and liveness properties that a run with a planted bug violates.
fn violated(family: &[Entry], scenario: &str, bug: &str, seed: u64) -> Vec<String> {
    let violations = run(&load(family, scenario, &[], &[bug]).unwrap(), seed).violations;
    let properties = violations.into_iter().filter(|one| one.kind != ViolationKind::Expectation);
    properties.map(|one| one.property).collect()
}

/// Reruns the first seed that detected each planted bug, as recorded by `rehearsal hunt --out
/// docs/reference`. A protocol with bugs but no recorded detection must expose one in its `explore`
/// scenario.
pub fn detect_planted_bugs(family: &[Entry]) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/planted-bugs.json");
    let table: Value = std::fs::read_to_string(path).unwrap().parse().unwrap();
    for entry in family {
        let mut is_detected = false;
        for row in table["rows"].as_array().unwrap() {
            let Some(seed) = row["first_seed"].as_u64().filter(|_| row["protocol"] == entry.name)
            else {
                continue;
            };
            let [bug, scenario] = ["bug", "scenario"].map(|key| row[key].as_str().unwrap());
            let (found, known) = (violated(family, scenario, bug, seed), &row["caught_by"]);
            assert!(!found.is_empty(), "seed {seed} no longer finds {bug}: hunt it again");
            for property in found {
                let is_known = known.as_array().unwrap().iter().any(|one| one[0] == property);
                assert!(is_known, "{bug} with seed {seed} violates {property}, not {known}");
            }
            is_detected = true;
        }
        let (bugs, explore) = ((entry.bugs)(), format!("{}/explore", entry.name));
        let finds =
            |seed| bugs.iter().any(|bug| !violated(family, &explore, bug.slug, seed).is_empty());
        assert!(is_detected || bugs.is_empty() || (0..10).any(finds), "{explore} finds no bug");
    }
}
