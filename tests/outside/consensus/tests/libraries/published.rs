//! Runs the default property test on a release with a published bug, and on the release that fixed it.
//! `published/run.py` does that for all bugs.

use rehearsal::essentials::{FaultKind, Scenarios};
use rehearsal::prelude::*;
use rehearsal::replicated_log::ReplicatedLog;
use rehearsal_consensus::OWN;

use crate::buggy_adapter::Noraft;

/// <https://github.com/sile/noraft/pull/22>: a vote compares the lengths of logs, but not their terms.
#[test]
fn noraft_0_4_elects_a_leader_without_a_committed_entry() {
    let test = Scenarios::of::<ReplicatedLog<Noraft>>().regressions(None);
    // `plain::noraft` reproduces these two other bugs.
    let failure = test.accept("message_storm").accept("progress").run().unwrap_err();
    assert_eq!(failure.property.as_deref(), Some("leader_completeness"), "{failure}");
    let (report, scenario) = (failure.to_string(), failure.scenario.unwrap());
    assert!(scenario.matches("[[fault]]").count() <= 4, "{report}");
    assert!(!report.contains("budget"), "{report}");
    assert!(report.contains("RequestVoteCall") && report.contains(" last="), "{report}");

    let fixed = load_text(scenario.as_bytes(), &Request::of("fixed"), OWN).unwrap();
    let head = (fixed.entry.run)(&fixed.plan, fixed.plan.seed, &RunOptions::QUIET).head;
    assert!(head.violations.is_empty(), "{:?}", head.violations);
}

#[test]
fn membership_changes_count_once_they_happen() {
    let test = |every: u32| {
        let tables = format!("[noraft]\nchange_voters_every = {every}");
        let test =
            Scenarios::of::<ReplicatedLog<Noraft>>().regressions(None).cases(1).max_faults(0);
        test.without(FaultKind::Duplication).tables(&tables).run().unwrap().missed_probes
    };
    assert!(test(0).contains(&"voter_changes") && !test(15).contains(&"voter_changes"));
}

#[test]
fn a_storm_is_reported_with_its_cycle() {
    let test = Scenarios::of::<ReplicatedLog<Noraft>>().regressions(None);
    let report =
        test.accept("leader_completeness").accept("progress").run().unwrap_err().to_string();
    let cycle = report.lines().find(|line| line.contains("cycle:")).expect(&report);
    assert!(cycle.contains("AppendEntriesReply from"), "{report}");
}
