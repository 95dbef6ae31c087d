//! The standard checks, applied to every protocol in this crate.

use rehearsal_protocols_balancing::entries::ALL;
use rehearsal_protocols_testing::scenarios;

#[test]
fn every_protocol_runs_under_faults() {
    scenarios::survive_faults(ALL, &[]);
}

#[test]
#[ignore = "full tier"]
fn planted_bugs_are_detected() {
    scenarios::detect_planted_bugs(ALL);
}
