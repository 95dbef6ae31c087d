//! Every bundled scenario passes with seeds 0..20, and has its golden digests.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::RangeInclusive;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::library::{self, Bundled};
use rehearsal::scenarios::{Request, load_all};
use rehearsal::sim::record::RunVerdict;
use rehearsal_experiments::evidence::is_unexercised;

use crate::suite::determinism::reruns;
use crate::suite::negative_controls;
use crate::suite::support::{bundled, golden, map_scenarios, run, run_expecting, scenario_args};

const GOLDEN_HEADER: &str = "\
# The digest of every bundled scenario under a few seeds; of one with a matrix those of its first and
# its last point.
#
# A digest covers every event of a run in order. It is the same whatever the build profile, the
# number of threads or the machine.
#
# Digests change when a scenario, the engine or a protocol does. If that was meant:
# REHEARSAL_REWRITE=1 cargo test --release --test main golden -- --ignored
";

/// Only the first and last points of a matrix have golden digests.
fn has_digests(index: usize, points: usize) -> bool {
    index == 0 || index + 1 == points
}

fn first_seeds(index: usize, points: usize) -> RangeInclusive<u64> {
    if has_digests(index, points) { 1..=3 } else { 1..=1 }
}

/// Runs one scenario with its first seeds, and returns its lines of the golden file.
fn check(scenario: &Bundled) -> String {
    let name = scenario.name;
    let variants =
        load_all(&Request::of(name), CATALOG).unwrap_or_else(|report| panic!("{name}\n{report}"));
    assert_eq!(variants.title, scenario.title(), "{name}");
    // Only this scenario warns on loading: it removes a server without `pre_vote` or
    // `leader_stickiness`.
    let warns = name == "raft/removed-and-needed";
    assert_eq!(!variants.remarks.is_empty(), warns, "{name}:\n{}", variants.remarks);
    let points = variants.points;
    let mut lines = String::new();
    for (index, loaded) in points.iter().enumerate() {
        let name = scenario_args(loaded);
        assert!(!loaded.plan.expectations.is_empty(), "{name} has no expectations");
        let run = |seed| run_expecting(RunVerdict::Pass, loaded, seed, "unchanged");
        let records: Vec<_> = first_seeds(index, points.len()).map(run).collect();
        if index == 0 {
            reruns::check(scenario.name, loaded, &records[0]);
        }
        if has_digests(index, points.len()) {
            assert_ne!(records[0].head.digest, records[1].head.digest, "{name} ignores its seed");
            for record in &records {
                writeln!(lines, "{name} {} {}", record.head.seed, record.head.digest).unwrap();
            }
        }
    }
    negative_controls::check(scenario, &points, &[1]);
    lines
}

/// Unlike the full tier, this also runs in the debug build, and on every platform.
#[test]
fn a_scenario_of_each_protocol_has_its_golden_digest() {
    let golden = include_str!("../golden/digests.txt");
    for entry in CATALOG {
        let loaded = &bundled(&format!("{}/explore", entry.name), &[])[0];
        let line = format!("\n{} 1 {}\n", scenario_args(loaded), run(loaded, 1).head.digest);
        assert!(golden.contains(&line), "digests.txt lacks{line}");
    }
}

#[test]
#[ignore = "full tier"]
fn scenarios_pass_repeatably_with_golden_digests() {
    let lines = map_scenarios(check).concat();
    golden("tests/golden/digests.txt", &format!("{GOLDEN_HEADER}{lines}"));
}

#[test]
#[ignore = "full tier"]
fn scenarios_pass_with_the_remaining_seeds() {
    map_scenarios(|scenario| {
        let points = bundled(scenario.name, &[]);
        for (index, loaded) in points.iter().enumerate() {
            for seed in (0..20).filter(|seed| !first_seeds(index, points.len()).contains(seed)) {
                let head = run(loaded, seed).head;
                // A seed of a swarm may leave an expectation unexercised. The first seeds
                // already show that each one is exercised.
                let is_excused = loaded.swarm.is_some() && is_unexercised(&head);
                let details = (scenario_args(loaded), seed, &head.expectations, &head.violations);
                assert!(head.verdict == RunVerdict::Pass || is_excused, "{details:#?}");
            }
        }
        negative_controls::check(scenario, &points, &[2, 3]);
    });
}

#[test]
fn titles_are_unique() {
    let mut titles = BTreeMap::new();
    for scenario in library::ALL {
        let (name, title) = (scenario.name, scenario.title());
        assert!(!title.is_empty(), "{name} has no title");
        assert_eq!(titles.insert(title, name), None, "{name} reuses the title {title:?}");
    }
}
