//! Tests the page of a sweep.

use rehearsal_reports::sweep::{Sample, SweepReport};

use crate::exports::{assert_matches_page, names};
use crate::markup;

pub(crate) fn sample() -> SweepReport {
    let mut sweep = SweepReport::default();
    sweep.title = "A <sweep>".to_owned();
    sweep.has_faults = true;
    sweep.seeds = [0, 10];
    sweep.outcomes.verdicts = [10, 0, 0];
    sweep.key_figures = vec![("elections".to_owned(), "elections won".to_owned())];
    sweep.samples = vec![
        Sample::new("p99_ns", vec![(1e6, 5), (1.5e6, 4), (9e6, 1)], Some(7)),
        Sample::new("p50_ns", vec![(1e6, 10)], Some(0)),
        Sample::new("unavailable_ns", vec![(1e6, 9), (1e13, 1)], Some(0)),
        Sample::new("elections", vec![(1.0, 8), (3.0, 2)], Some(3)),
    ];
    sweep
}

#[test]
fn measures_that_vary_get_a_histogram() {
    let plots = sample().plots();
    assert_matches_page(&plots, &sample().page());
    let drawn = names(&plots).join(" ").replace("-across-seeds", "");
    assert_eq!(drawn, "p99-latency longest-outage longest-unavailability elections-won");
    assert_eq!(plots[0].csv, "p99 latency (ms),Interval end (ms),Seeds (count)\n1,2,9\n9,10,1\n");
    assert!(plots[0].svg.contains("median 1\u{a0}ms, maximum 9\u{a0}ms (seed 7)"));
    assert!(plots[1].csv.ends_with("\n1,10,9\n10000000,100000000,1\n"), "{}", plots[1].csv);
    assert!(plots[3].csv.ends_with("\n0.5,1.5,8\n2.5,3.5,2\n"), "{}", plots[3].csv);
}

#[test]
fn the_verdict_reflects_warnings_and_errors() {
    let badge = |sweep: &SweepReport| {
        let classes = markup::read(&sweep.page()).into_iter();
        let mut classes = classes.filter_map(|mut tag| tag.attributes.remove("class"));
        classes.find(|class| class.starts_with("badge")).unwrap()
    };
    let mut sweep = sample();
    assert_eq!(badge(&sweep), "badge pass");
    sweep.outcomes.warnings.insert("the job failed".to_owned(), 2);
    assert_eq!(badge(&sweep), "badge pass qualified");
    sweep.outcomes.verdicts = [9, 0, 1];
    assert_eq!(badge(&sweep), "badge inconclusive");
    sweep.outcomes.errors.push("No seed reached x.".to_owned());
    assert_eq!(badge(&sweep), "badge fail");
}

#[test]
fn evidence_is_summed() {
    let mut sweep = sample();
    for (check, runs, items) in [("safety", 3, 4), ("safety", 2, 5), ("unused", 0, 0)] {
        sweep.outcomes.add_evidence(check, runs, items, "elections");
    }
    let page = sweep.page().replace('\u{a0}', " ");
    assert!(page.contains("5 of 10 runs</td><td>9 elections"));
    assert!(page.contains("0 of 10 runs</td><td>not exercised"));
}
