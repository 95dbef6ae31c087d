//! Tests how the scenario generators and their regression files report planted bugs.

use rehearsal_experiments::authoring::*;
use rehearsal_experiments::prop::FirstRoleScenarios;

use crate::planted::latch::{LATCH, RESTART, assert_counterexample, assert_no_detection, scenario};

type Generator = fn(bug: &str, tables: &str) -> Result<(), String>;

const GENERATORS: [Generator; 2] = [
    |bug, tables| scenarios().bug(bug).tables(tables).try_check().map(drop),
    |bug, tables| first_role().without_regressions().bug(bug).tables(tables).try_check(LATCH),
];

fn scenarios() -> Scenarios {
    let test = Scenarios::new(LATCH[0]).role("peers", 4..=6).max_faults(1).cases(48);
    test.expect("intact = true").regressions(None)
}

fn first_role() -> FirstRoleScenarios {
    FirstRoleScenarios::of("latch")
        .role("peers", 4..=6)
        .max_faults(1)
        .cases(48)
        .expect("intact = true")
}

fn minimal(failure: &str) -> &str {
    failure.split_once("has this text:\n").expect(failure).1
}

#[test]
#[ignore = "full tier"]
fn the_search_continues_to_a_case_that_reaches_the_bug() {
    let mut later_cases = 0;
    for seed in 0..4 {
        let failure = scenarios().seed(seed).bug("damaging").try_check().unwrap_err();
        assert!(failure.contains("violated: intact"), "{failure}");
        later_cases += u32::from(!failure.starts_with("generated scenario 1 "));
    }
    assert!(later_cases > 0);
}

#[test]
#[ignore = "full tier"]
fn a_mutant_with_identical_arms_is_not_found() {
    for generator in GENERATORS {
        assert_eq!(generator("harmless", ""), Ok(()));
    }
}

#[test]
#[ignore = "full tier"]
fn anything_but_a_detection_panics() {
    for generator in GENERATORS {
        for (bug, tables, reason) in [
            ("unreachable", "", "never reached in 48 generated scenarios"),
            ("unreachable", "[latch]\nfragile = true", "never reached"),
            ("harmless", "[latch]\nfragile = true", "also fails without the bug"),
            ("misspelt", "", "invalid scenario"),
            ("damaging", "[latch]\nfrail = true", "invalid scenario"),
        ] {
            assert_no_detection(reason, || generator(bug, tables));
        }
    }
    assert_no_detection("never reached", || scenarios().bug("damaging").cases(0).try_check());
    let in_one_node = scenarios().tables("[node.n1]\nbug = 'unreachable'");
    assert_no_detection("never reached", || in_one_node.try_check());
    let unexamined = scenarios().bug("harmless").expect("idle = true");
    assert_no_detection("examined nothing", || unexamined.try_check());
}

#[test]
#[ignore = "full tier"]
fn shrinking_stays_within_the_declared_range() {
    for generator in GENERATORS {
        assert_counterexample(minimal(&generator("damaging", "").unwrap_err()), 4);
    }
    let failure = scenarios().tables("[latch]\nfragile = true").try_check().unwrap_err();
    assert!(failure.contains("peers = 4\n"), "{failure}");
}

#[test]
#[ignore = "full tier"]
fn failures_without_the_bug_are_neither_reported_nor_shrunk_to() {
    for seed in 0..4 {
        let test = scenarios().role("peers", 1..=4).seed(seed).bug("damaging");
        assert_counterexample(minimal(&test.try_check().unwrap_err()), 3);
    }
}

#[test]
#[ignore = "full tier"]
fn only_a_regression_file_with_the_same_bug_detects_it() {
    let folder = tempfile::tempdir().unwrap();
    let save = |rest: &str| {
        std::fs::write(folder.path().join("a.toml"), scenario(&format!("{rest}\n{RESTART}")))
            .unwrap();
    };
    let test = |bug| first_role().regressions(folder.path()).bug(bug).try_check(LATCH);
    for rest in
        ["latch.fragile = true", "bug = 'damaging'", "bug = 'harmless'\nlatch.fragile = true"]
    {
        save(rest);
        assert_eq!(test("harmless"), Ok(()), "{rest}");
        let failure = first_role().regressions(folder.path()).try_check(LATCH).unwrap_err();
        assert!(failure.contains("a.toml fails again"), "{failure}");
    }
    save("bug = 'damaging'");
    assert!(test("damaging").unwrap_err().contains("a.toml fails again"));
    save("bug = 'removed'");
    assert_no_detection("cannot run regression case", || test("damaging"));
}

#[test]
fn an_inconclusive_case_is_not_saved_as_a_counterexample() {
    let folder = tempfile::tempdir().unwrap();
    let test = first_role().regressions(folder.path()).bug("unreachable");
    assert_no_detection("never reached", || test.try_check(LATCH));
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
}
