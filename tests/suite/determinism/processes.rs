//! The process, its environment, its build profile and its thread count do not change a run.

use std::collections::BTreeMap;
use std::process::Command;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::Loaded;
use serde_json::{Value, json};

use crate::suite::support::{bundled, map_scenarios, path_or_skip, program, run, scenario_args};

/// Runs a subcommand on a bundled scenario and returns its standard output.
fn stdout(command: &mut Command, args: &[&str], loaded: &Loaded) -> String {
    let (folder, name) = (tempfile::tempdir().unwrap(), scenario_args(loaded));
    command.args(args).args(name.split(' ')).arg("--out").arg(folder.path());
    let output = command.output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{name}: {}\n{errors}", output.status);
    String::from_utf8(output.stdout).unwrap()
}

/// The JSON of seed 1, without the machine-dependent `host` field.
fn run_json(command: &mut Command, loaded: &Loaded) -> Value {
    let text = stdout(command, &["run", "--seed", "1", "--json"], loaded);
    let mut json: Value = serde_json::from_str(&text).unwrap();
    assert!(json.as_object_mut().unwrap().remove("host").is_some());
    json
}

fn assert_matches_this_process(command: &mut Command, loaded: &Loaded) {
    let mut json = run_json(command, loaded);
    assert!(json.as_object_mut().unwrap().remove("files").is_some());
    json.as_object_mut().unwrap().remove("load_warnings");
    let head = run(loaded, 1).head;
    let mut expected = json!(head);
    expected["metrics"] = head.counters().collect();
    expected["metrics_without_data"] = head.metrics_without_data().into();
    expected["work"] = serde_json::from_str(&json!(head.work()).to_string()).unwrap();
    expected["headline"] = head.headline().into();
    expected["warnings"] = head.warnings().iter().map(ToString::to_string).collect();
    expected["evidence"] =
        json!({ "properties": head.property_checks(), "expectations": head.expectation_checks() });
    assert_eq!(json, expected, "{}", scenario_args(loaded));
}

/// The JSON of a sweep, without `host`. A sweep repeats its first seed and compares whole traces.
fn sweep_json(loaded: &Loaded, jobs: &str) -> String {
    let args = ["sweep", "--seeds", "0..3", "--json", "--jobs", jobs];
    let text = stdout(&mut program(), &args, loaded);
    let (json, _) = text.rsplit_once(",\"host\":").unwrap();
    assert!(json.len() > 500, "{}: {json}", scenario_args(loaded));
    json.to_owned()
}

#[test]
#[ignore = "full tier"]
fn a_run_does_not_depend_on_environment_locale_or_folder() {
    let folder = tempfile::tempdir().unwrap();
    let variables = [
        ("LANG", "tr_TR.UTF-8"),
        ("LC_ALL", "de_DE.UTF-8"),
        ("TZ", "Pacific/Apia"),
        ("HOME", "/nowhere"),
        ("TMPDIR", "/nowhere"),
        ("RUST_BACKTRACE", "full"),
        ("RAYON_NUM_THREADS", "7"),
        ("MALLOC_PERTURB_", "165"),
        ("MALLOC_ARENA_MAX", "1"),
        ("REHEARSAL_SEED", "99"),
    ];
    for name in ["raft/lossy", "ping/server-restarts"] {
        let loaded = &bundled(name, &[])[0];
        let plain = run_json(&mut program(), loaded);
        assert_eq!(plain, run_json(program().env_clear(), loaded), "{name}: empty environment");
        let changed = run_json(program().envs(variables).current_dir(&folder), loaded);
        assert_eq!(plain, changed, "{name}: changed environment");
    }
}

#[test]
#[ignore = "full tier"]
fn results_do_not_depend_on_the_process_or_thread_count() {
    let sweeps = map_scenarios(|scenario| {
        let loaded = bundled(scenario.name, &[]).swap_remove(0);
        assert_matches_this_process(&mut program(), &loaded);
        (loaded.entry.name, (sweep_json(&loaded, "2"), loaded))
    });
    // One scenario per protocol.
    for (two_threads, loaded) in BTreeMap::from_iter(sweeps).into_values() {
        assert_eq!(sweep_json(&loaded, "1"), two_threads, "{}", scenario_args(&loaded));
    }
}

/// `REHEARSAL_OTHER_BUILD` names a `rehearsal` binary built with another profile. It may be slow, so
/// it runs one scenario per protocol: a swarm if there is one, otherwise the one with most faults.
#[test]
#[ignore = "full tier"]
fn a_run_does_not_depend_on_the_build_profile() {
    let Some(binary) = path_or_skip("REHEARSAL_OTHER_BUILD") else { return };
    let mut points = map_scenarios(|scenario| bundled(scenario.name, &[])).concat();
    points.sort_by_key(|loaded| (loaded.swarm.is_some(), loaded.plan.faults.len()));
    let last: BTreeMap<_, _> = points.iter().map(|loaded| (loaded.entry.name, loaded)).collect();
    for entry in CATALOG {
        let loaded =
            last.get(entry.name).unwrap_or_else(|| panic!("{} has no scenario", entry.name));
        assert_matches_this_process(&mut Command::new(&binary), loaded);
    }
}
