//! Tests how guided and exhaustive search report planted bugs.

use rehearsal_experiments::exhaustive;
use rehearsal_experiments::explore::{Exploration, Guided};
use rehearsal_experiments::prelude::*;

use crate::planted::latch::{LATCH, assert_counterexample, assert_no_detection, loaded, scenario};

pub(crate) fn guided(rest: &str) -> Exploration {
    Guided::default().runs(128).jobs(1).search(&loaded(&scenario(rest))).unwrap()
}

#[test]
#[ignore = "full tier"]
fn guided_search_reports_only_what_the_bug_causes() {
    for (rest, reason) in [
        ("bug = 'unreachable'", "never reached"),
        ("bug = 'unreachable'\nlatch.fragile = true", "also fails without the bug"),
        ("bug = 'harmless'\nlatch.fragile = true", "also fails without the bug"),
    ] {
        let result = guided(rest);
        assert_eq!(result.verdict(), RunVerdict::Inconclusive, "{rest}");
        assert!(result.why_inconclusive().unwrap().contains(reason), "{result:?}");
    }
    assert_eq!(guided("bug = 'harmless'\nswarm.sizes = [2]").runs, 64);
    assert_eq!(guided("bug = 'harmless'").verdict(), RunVerdict::Pass);
    assert_eq!(guided("latch.fragile = true").verdict(), RunVerdict::Fail);
}

#[test]
fn guided_search_continues_past_other_failures() {
    let found = guided("bug = 'damaging'\nswarm.sizes = [1, 1, 1, 1, 4]").counterexample;
    assert_counterexample(&found.unwrap().scenario, 4);
}

#[test]
fn exhaustive_search_reports_only_what_the_bug_causes() {
    let explore =
        |rest| exhaustive::explore(&loaded(&scenario(rest)), &Default::default()).unwrap();
    for (rest, reason) in [
        ("bug = 'unreachable'", "no execution reached the planted bug"),
        ("bug = 'unreachable'\nlatch.fragile = true", "also fails without the bug"),
        ("bug = 'harmless'\nlatch.fragile = true", "also fails without the bug"),
    ] {
        let report = explore(rest);
        assert_eq!((report.verdict, report.counterexample), (RunVerdict::Inconclusive, None));
        assert_no_detection(reason, || exhaustive::check(&scenario(rest), LATCH));
    }
    assert_eq!(explore("bug = 'damaging'").verdict, RunVerdict::Fail);
    assert_eq!(explore("latch.fragile = true").verdict, RunVerdict::Fail);
}
