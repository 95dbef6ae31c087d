//! Simulates the lessons, with and without their planted bugs.

mod rpc {
    use rehearsal_sim::catalog::Entry;
    use serde_json::json;

    use rehearsal_protocols_testing::{assert_bug_detected, assert_holds_under_faults};

    fn entry() -> &'static Entry {
        &rehearsal_protocols_basics::entries::RPC
    }

    #[test]
    #[ignore = "full tier"]
    fn it_holds_under_faults() {
        assert_holds_under_faults(entry(), &[3, 4], &json!({ "timeout": "30ms" }));
    }

    #[test]
    fn its_bugs_are_found_under_faults() {
        for bug in (entry().bugs)() {
            assert_bug_detected(entry(), &[3, 4], &json!({ "timeout": "30ms" }), bug.slug);
        }
    }
}

mod clocks {
    use rehearsal_sim::catalog::Entry;
    use serde_json::json;

    use rehearsal_protocols_testing::{assert_bug_detected, assert_holds_under_faults};

    fn entry() -> &'static Entry {
        &rehearsal_protocols_basics::entries::CLOCKS
    }

    #[test]
    #[ignore = "full tier"]
    fn it_holds_under_faults() {
        assert_holds_under_faults(entry(), &[3, 1], &json!({}));
    }

    #[test]
    fn its_bugs_are_found_under_faults() {
        for bug in (entry().bugs)() {
            assert_bug_detected(entry(), &[3, 1], &json!({}), bug.slug);
        }
    }
}

mod heartbeat {
    use rehearsal_sim::catalog::Entry;
    use serde_json::{Value, json};

    use rehearsal_protocols_testing::{assert_bug_detected, assert_holds_under_faults};

    fn entry() -> &'static Entry {
        &rehearsal_protocols_basics::entries::HEARTBEAT
    }

    /// Returns settings whose heartbeat timeout is short enough to detect the test plan's crashes,
    /// which last 60 ms.
    fn short_timeout() -> Value {
        json!({ "every": "4ms", "detector": { "timeout": "16ms" } })
    }

    #[test]
    #[ignore = "full tier"]
    fn it_holds_under_faults() {
        assert_holds_under_faults(entry(), &[3, 1], &short_timeout());
    }

    #[test]
    fn its_bugs_are_found_under_faults() {
        for bug in (entry().bugs)() {
            assert_bug_detected(entry(), &[3, 1], &short_timeout(), bug.slug);
        }
    }
}
