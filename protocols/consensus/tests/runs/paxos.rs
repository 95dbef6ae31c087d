//! Simulates single-decree Paxos with competing proposers and crashes.

use rehearsal_protocols_testing::plan;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Fault, PlannedFault, RunOptions, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::RunVerdict;
use rehearsal_sim::time::{SimTime, Span};
use serde_json::json;

fn entry() -> &'static Entry {
    &rehearsal_protocols_consensus::entries::PAXOS
}

/// Acceptors and proposers crash and restart in turn.
#[test]
#[ignore = "full tier"]
fn safe_and_live_under_crashes() {
    let crash = |n: u32| {
        let at = SimTime::ZERO + Span::millis(2_000 + u64::from(n) * 370);
        let who = Target::Nodes(vec![NodeId(n % 5)]);
        PlannedFault::once(at, Some(Span::millis(60)), Fault::Crash(who))
    };
    let mut plan = plan(entry(), &[3, 3, 1], (0..36).map(crash).collect());
    for table in [json!({ "timeout": "30ms" }), json!({ "prepare_quorum": 3, "accept_quorum": 1 })]
    {
        plan.config = (entry().configure)(&table).unwrap();
        for seed in 0..8 {
            let head = (entry().run)(&plan, seed, &RunOptions::QUIET).head;
            assert_eq!(head.verdict, RunVerdict::Pass, "{table}, {seed}: {:?}", head.violations);
            assert!(head.operations.ok > 1_000, "{:?}", head.operations);
            assert!(head.metrics["value_adopted"] > 100, "{:?}", head.metrics);
        }
    }
}
