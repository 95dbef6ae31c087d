//! Each planted bug has a scenario that fails with the bug and passes without it.

use benchmark_fast_paxos::{Bug, FastPaxos};
use rehearsal_experiments::authoring::*;
use rehearsal_experiments::try_check;

static CATALOG: &[Entry] = &[Entry::of::<FastPaxos>()];

fn check(bug: Bug) {
    let BugInfo { slug, property, .. } = bug.info();
    let path = format!("{}/scenarios/{slug}.toml", env!("CARGO_MANIFEST_DIR"));
    let scenario = std::fs::read_to_string(path).expect("the scenario exists");
    try_check(&scenario, 0..8, CATALOG).unwrap_or_else(|failure| panic!("{failure}"));
    let failure = try_check(&format!("bug = \"{slug}\"\n{scenario}"), 0..8, CATALOG)
        .expect_err("the scenario fails with the bug");
    assert!(failure.contains(&format!("violated: {property}")), "{failure}");
}

#[test]
fn session_reused() {
    check(Bug::SessionReused);
}

#[test]
fn fast_quorum_rounded_down() {
    check(Bug::FastQuorumRoundedDown);
}

#[test]
fn recovery_without_quorum() {
    check(Bug::RecoveryWithoutQuorum);
}

#[test]
fn classic_selection_rule() {
    check(Bug::ClassicSelectionRule);
}

#[test]
fn recovery_round_conflated() {
    check(Bug::RecoveryRoundConflated);
}

#[test]
fn fast_vote_before_sync() {
    check(Bug::FastVoteBeforeSync);
}

#[test]
fn snapshot_without_sessions() {
    check(Bug::SnapshotWithoutSessions);
}

#[test]
fn any_outlives_ballot() {
    check(Bug::AnyOutlivesBallot);
}

#[test]
fn compaction_drops_promise() {
    check(Bug::CompactionDropsPromise);
}

#[test]
fn prepare_before_sync() {
    check(Bug::PrepareBeforeSync);
}
