//! Runs chain replication under faults, with and without its planted bugs.

use rehearsal_protocols_testing::{assert_bug_detected, assert_holds_under_faults};
use rehearsal_sim::catalog::Entry;
use serde_json::json;

fn entry() -> &'static Entry {
    &rehearsal_protocols_storage::entries::COUNTER
}

#[test]
#[ignore = "full tier"]
fn invariants_hold_under_faults() {
    assert_holds_under_faults(entry(), &[3, 4], &json!({ "timeout": "30ms" }));
}

#[test]
fn planted_bugs_are_detected_under_faults() {
    for bug in ["retry-counted-twice", "reads-anywhere", "head-answers", "passed-on-before-sync"] {
        assert_bug_detected(entry(), &[3, 4], &json!({ "timeout": "30ms" }), bug);
    }
}
