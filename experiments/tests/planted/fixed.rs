//! Tests how `check`, `check_file` and `try_check` report planted bugs.

use rehearsal_experiments::{check, check_file, try_check};

use crate::planted::latch::{LATCH, RESTART, assert_no_detection, scenario};

/// A recurring crash whose first occurrence falls within the run for only some seeds.
const SOMETIMES: &str = "[[fault]]\nevery = '100ms..12s'\ncrash = 'n1'\nrestart_after = '10ms'\n";

#[test]
fn seeds_that_miss_the_bug_are_skipped() {
    let text = scenario(&format!("bug = 'damaging'\n{SOMETIMES}"));
    let is_reached =
        |seed: &u64| std::panic::catch_unwind(|| try_check(&text, [*seed], LATCH)).is_ok();
    let (reaching, missing): (Vec<u64>, Vec<u64>) = (0..20).partition(is_reached);
    let seeds = [missing[0], reaching[0]];
    let failure = try_check(&text, seeds, LATCH).unwrap_err();
    assert!(failure.contains(&format!("(seed {})\n\nviolated: intact", seeds[1])), "{failure}");
    assert_eq!(try_check(&text.replace("damaging", "harmless"), seeds, LATCH), Ok(()));
}

#[test]
fn anything_but_a_detection_panics() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("latch.toml");
    for (rest, reason) in [
        ("bug = 'damaging'", "never reached in 3 seeds"),
        ("node.n2.bug = 'damaging'", "never reached"),
        ("bug = 'unreachable'\nlatch.fragile = true", "never reached"),
        ("bug = 'harmless'\nlatch.fragile = true", "also fails without the bug"),
        ("bug = 'harmless'\nnode.n1.bug = ['harmless', 'damaging']", "also fails without"),
        ("bug = ['harmless', 'unreachable']", "undecided"),
        ("bug = 'misspelt'", "misspelt"),
        ("bug = 'damaging'\nnetwork.los = 1", "los"),
    ] {
        let faults = if rest == "bug = 'damaging'" { "" } else { RESTART };
        let text = scenario(&format!("{rest}\n{faults}"));
        std::fs::write(&file, &text).unwrap();
        assert_no_detection(reason, || try_check(&text, 0..3, LATCH));
        assert_no_detection(reason, || check(&text, 0..3, LATCH));
        assert_no_detection(reason, || check_file(file.to_str().unwrap(), 0..3, LATCH));
    }
    assert_no_detection("no seeds", || try_check(&scenario("bug = 'damaging'"), 0..0, LATCH));
}

#[test]
fn a_later_matrix_point_can_find_the_bug() {
    let text = scenario(&format!("matrix.bug = ['unreachable', 'damaging']\n{RESTART}"));
    let failure = try_check(&text, 0..2, LATCH).unwrap_err();
    assert!(
        failure.contains("violated: intact") && failure.contains("replay_point(\"FILE\", 2, 0, "),
        "{failure}"
    );
}

#[test]
fn an_unrepeatable_failure_is_not_a_detection() {
    let text = scenario(&format!("bug = 'harmless'\nlatch.flaky = true\n{RESTART}"));
    assert_no_detection("a second run differed", || try_check(&text, 0..3, LATCH));
}

#[test]
fn an_expected_violation_must_need_the_bug() {
    let text = |rest| scenario(&format!("expect = [{{ violates = 'intact' }}]\n{rest}\n{RESTART}"));
    assert_eq!(try_check(&text("bug = 'damaging'"), 0..3, LATCH), Ok(()));
    let error =
        try_check(&text("bug = 'harmless'\nlatch.fragile = true"), 0..3, LATCH).unwrap_err();
    assert!(error.contains("also fails without the bug"), "{error}");
}
