//! The shrinker keeps the declared cluster sizes, the failure and its cause.

use rehearsal_experiments::scenarios::shrink::{Budget, Shrunk};

use crate::planted::latch::{LATCH, RESTART, assert_counterexample, loaded, scenario};
use crate::planted::searches::guided;

const SWARM: &str = "bug = 'damaging'\nswarm.sizes = [4, 7, 7, 7, 7, 7, 7, 7]\n";

fn shrink(text: &str) -> Shrunk {
    rehearsal_experiments::shrink(text, loaded(text).plan.seed, LATCH, Budget::default()).unwrap()
}

#[test]
fn a_swarm_and_the_files_saved_from_it_keep_its_sizes() {
    let swarm = scenario(&format!("{SWARM}swarm.profiles.calm = 1\n{RESTART}"));
    let generated = loaded(&swarm).standalone_text(loaded(&swarm).plan.seed).unwrap();
    for text in [swarm, generated, guided(SWARM).counterexample.unwrap().scenario] {
        let small = shrink(&text);
        assert_eq!(small.before.servers, 7, "{text}");
        assert_counterexample(&small.text, 4);
        assert_counterexample(&shrink(&small.text).text, 4);
    }
}

#[test]
fn a_generated_file_without_usable_sizes_keeps_its_size() {
    let text = scenario(&format!("bug = 'damaging'\n{RESTART}"));
    for header in ["# Scenario generated from a for seed 1: profile guided.", "# cluster-sizes: 3"]
    {
        assert_counterexample(&shrink(&format!("{header}\n{text}")).text, 5);
    }
}

#[test]
fn the_result_passes_without_the_bug() {
    let written = scenario(&format!("bug = 'damaging'\n{RESTART}"));
    for text in [written, guided("bug = 'damaging'").counterexample.unwrap().scenario] {
        assert_counterexample(&shrink(&text).text, 3);
    }
}

#[test]
fn a_bug_that_does_not_cause_the_failure_is_removed() {
    let small = shrink(&scenario(&format!("bug = 'harmless'\nlatch.fragile = true\n{RESTART}")));
    assert!(loaded(&small.text).plan.bugs.is_empty(), "{}", small.text);
    assert_eq!(small.story[0], "The same violation occurs without the planted bug.");
}

#[test]
fn one_panic_is_not_exchanged_for_another() {
    let small = shrink(&scenario(&format!("latch.panics = true\n{RESTART}")));
    assert!(small.violation.message.contains("recovery failed"), "{}", small.text);
    assert_eq!(small.after.servers, 3);
}
