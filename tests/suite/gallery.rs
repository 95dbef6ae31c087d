//! Checks that the gallery has all its demos, and that each demo has the outcome it states.
//!
//! `scenarios.rs` checks that the unmodified scenarios pass with twenty seeds.

use std::collections::BTreeSet;
use std::ops::Range;

use rehearsal::scenarios::gallery::{BUILT_IN, DemoRun, Gallery};
use rehearsal::scenarios::library;
use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::RunVerdict;

use crate::suite::support::{bundled_with_bugs, plan_of, scenario_args};

fn gallery() -> Gallery {
    Gallery::read(BUILT_IN).unwrap_or_else(|why| panic!("{why}"))
}

#[test]
fn the_gallery_has_all_expected_demos() {
    let numbered = |letter: &str, numbers: &[u32]| {
        numbers.iter().map(|number| format!("{letter}{number}")).collect::<Vec<_>>()
    };
    let wanted = [
        numbered("T", &[1, 2, 3]),
        numbered("F", &[1, 2, 3, 4, 5]),
        numbered("P", &(1..=6).collect::<Vec<_>>()),
        numbered("R", &(1..=14).collect::<Vec<_>>()),
        numbered("K", &(1..=8).collect::<Vec<_>>()),
        numbered("S", &(1..=8).collect::<Vec<_>>()),
        numbered("DP", &(1..=8).collect::<Vec<_>>()),
        numbered("L", &(1..=12).collect::<Vec<_>>()),
        numbered("MQ", &[1]),
        numbered("H", &[1, 2, 3, 4, 5, 6, 7]),
        numbered("Q", &[1, 2, 3, 4, 5, 6, 9, 10]),
        numbered("Z", &[1, 2]),
        numbered("HD", &[1, 2, 3]),
        numbered("CO", &[1, 2, 3]),
        numbered("AK", &[1, 2, 3]),
        numbered("CA", &[1, 2, 3]),
    ];
    let wanted: BTreeSet<String> = wanted.concat().into_iter().collect();
    let found: BTreeSet<String> = gallery().demos.into_iter().map(|demo| demo.id).collect();
    assert_eq!(found, wanted);
}

/// Checks the runs that change a scenario and should still pass. No other test covers them.
fn check_passing_demos(seeds: &Range<u64>) {
    for demo in gallery().demos {
        for show in &demo.shows {
            let there = library::ALL.iter().any(|scenario| scenario.name == show.scenario);
            assert!(there, "{}: there is no scenario {}", demo.id, show.scenario);
            let is_changed = !show.set.is_empty() || !show.bug.is_empty();
            if is_changed && show.breaks.is_none() {
                check(&demo.id, show, seeds.clone());
            }
        }
    }
}

#[test]
#[ignore = "full tier"]
fn demos_pass() {
    check_passing_demos(&(0..1));
}

#[test]
#[ignore = "full tier"]
fn demos_pass_with_the_remaining_seeds() {
    check_passing_demos(&(1..20));
}

/// Each run that demonstrates a failure must violate the specific property that the gallery names.
#[test]
#[ignore = "full tier"]
fn failing_demos_violate_their_stated_property() {
    let mut count = 0;
    for demo in gallery().demos {
        for show in demo.shows.iter().filter(|show| show.breaks.is_some()) {
            check(&demo.id, show, 1..2);
            count += 1;
        }
    }
    assert!(count >= 15, "only {count} runs demonstrate a violation");
}

#[track_caller]
fn check(id: &str, show: &DemoRun, seeds: Range<u64>) {
    for loaded in bundled_with_bugs(&show.scenario, &show.set, &show.bug) {
        for seed in seeds.clone() {
            let record = (loaded.entry.run)(&plan_of(&loaded, seed), seed, &RunOptions::QUIET);
            let broken = || record.head.violations.iter().map(|one| one.property.as_str());
            let is_right = match &show.breaks {
                Some(property) => broken().any(|broken| broken == property),
                None => record.head.verdict == RunVerdict::Pass,
            };
            let broken: Vec<&str> = broken().collect();
            let name = scenario_args(&loaded);
            assert!(is_right, "{id}, {}: {name}, seed {seed} breaks {broken:?}", show.says);
        }
    }
}
