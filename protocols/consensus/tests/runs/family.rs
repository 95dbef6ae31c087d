//! Runs the standard fault and planted-bug checks on every protocol in this crate.

use rehearsal_protocols_consensus::entries::ALL;
use rehearsal_protocols_testing::scenarios;

#[test]
fn every_protocol_runs_under_faults() {
    scenarios::survive_faults(ALL, &["naive-broadcast"]);
}

#[test]
#[ignore = "full tier"]
fn planted_bugs_are_detected() {
    scenarios::detect_planted_bugs(ALL);
}
