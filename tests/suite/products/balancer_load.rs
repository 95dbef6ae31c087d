//! Compares the scenarios in `tests/products/load` with their recordings on HAProxy and nginx.

use super::load;
use crate::suite::support::{root, run};

const RECORDINGS: &str = include_str!("../../products/load/recordings.csv");

/// The agreement rule of `tests/products/README.md`.
fn agrees(simulated: u64, real: u64) -> bool {
    (simulated == 0) == (real == 0) && simulated.abs_diff(real) <= (real / 10).max(2)
}

/// The recorded figures of a scenario that the simulation misses.
fn differences(name: &str, set: &[&str]) -> Vec<String> {
    let text = std::fs::read_to_string(root().join(format!("tests/products/load/{name}.toml")));
    let head = run(&load(&text.unwrap(), set).unwrap(), 1).head;
    let rows = RECORDINGS.lines().filter_map(|row| row.strip_prefix(name)?.strip_prefix(','));
    assert!(rows.clone().count() >= 4, "{name} has no recording");
    let difference = |row: &str| {
        let (figure, real) = row.split_once(',').unwrap();
        let simulated = match figure {
            "ok" => head.operations.ok,
            "errors" => head.operations.failed + head.operations.unknown,
            "mean_ms" => head.latency_ns.mean / 1_000_000,
            metric => head.metrics[metric].try_into().unwrap(),
        };
        (!agrees(simulated, real.parse().unwrap()))
            .then(|| format!("{name}: {figure} is {simulated}, really {real}"))
    };
    rows.filter_map(difference).collect()
}

#[test]
fn the_simulation_matches_the_recordings_under_load() {
    let mut all = Vec::new();
    for file in root().join("tests/products/load").read_dir().unwrap() {
        if let Some(name) = file.unwrap().file_name().to_str().unwrap().strip_suffix(".toml") {
            all.extend(differences(name, &[]));
        }
    }
    assert!(all.is_empty(), "{all:#?}");
}

#[test]
fn a_wrong_setting_does_not_match_under_load() {
    for (name, wrong) in [
        ("haproxy-overloaded-checks", "load-balancing.http_checks=false"),
        ("haproxy-full-backend", "load-balancing.retry_on=['conn-failure']"),
        ("nginx-blind-shedding", "load-balancing.coarse_fail_timeout=false"),
        ("nginx-killed-posts", "load-balancing.non_idempotent=0"),
    ] {
        assert!(!differences(name, &[wrong]).is_empty(), "{name}");
    }
}
