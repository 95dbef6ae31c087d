//! Runs the work queue under faults, with and without its planted bugs.

use rehearsal_protocols_testing::{assert_bug_detected, assert_holds_under_faults};
use rehearsal_sim::catalog::Entry;
use serde_json::json;

fn entry() -> &'static Entry {
    &rehearsal_protocols_messaging::entries::WORK_QUEUE
}

#[test]
#[ignore = "full tier"]
fn invariants_hold_under_faults() {
    assert_holds_under_faults(entry(), &[2, 3], &json!({ "timeout": "30ms" }));
}

#[test]
fn planted_bugs_are_detected_under_faults() {
    for bug in ["retry-served-twice", "answer-before-sync", "take-not-logged", "restored-backwards"]
    {
        assert_bug_detected(entry(), &[2, 3], &json!({ "timeout": "30ms" }), bug);
    }
}
