//! Runs the ABD set under faults. These fault schedules rarely trigger its planted bugs, so the
//! workspace test suite replays a recorded seed for each bug instead.

use rehearsal_protocols_testing::assert_holds_under_faults;
use rehearsal_sim::catalog::Entry;
use serde_json::json;

fn entry() -> &'static Entry {
    &rehearsal_protocols_storage::entries::SHARED_SET
}

#[test]
#[ignore = "full tier"]
fn invariants_hold_under_faults() {
    assert_holds_under_faults(entry(), &[4, 4], &json!({ "timeout": "30ms" }));
}
