//! Runs the Chandy-Lamport protocol in the simulator, with and without its planted bugs.

use rehearsal_protocols_testing::{assert_bug_detected, assert_holds_under_faults, plan};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Load, Order, RunOptions};
use rehearsal_sim::random::Probability;
use rehearsal_sim::record::{RunSummary, RunVerdict};
use rehearsal_sim::time::Span;
use serde_json::{Value, json};

fn entry() -> &'static Entry {
    &rehearsal_protocols_streaming::entries::CHANDY_LAMPORT
}

#[test]
#[ignore = "full tier"]
fn invariants_hold_under_faults() {
    assert_holds_under_faults(entry(), &[4], &json!({ "resend": "50ms" }));
}

#[test]
fn planted_bugs_are_found_under_faults() {
    for bug in (entry().bugs)().iter().filter(|bug| bug.property != "progress") {
        assert_bug_detected(entry(), &[4], &json!({ "resend": "50ms" }), bug.slug);
    }
}

/// If a marker is ignored, its channel is recorded forever and no snapshot completes. This needs no
/// faults.
#[test]
fn ignoring_later_markers_blocks_every_snapshot() {
    let mut plan = plan(entry(), &[4], Vec::new());
    let index = (entry().bugs)().iter().position(|bug| bug.slug == "second-marker-ignored");
    plan.bugs = vec![index.expect("the bug exists")];
    let think = Distribution::Constant(Span::millis(20));
    plan.workload.as_mut().expect("the plan has a workload").load =
        Load::Closed { users: 1, think };
    let head = (entry().run)(&plan, 1, &RunOptions::QUIET).head;
    let violated: Vec<&str> = head.violations.iter().map(|one| one.property.as_str()).collect();
    assert_eq!(violated, ["progress"]);
    assert_eq!(head.operations.ok, 0);
}

/// Runs five processes for twenty seconds on a network that neither loses nor duplicates messages.
fn run(config: &Value, order: Order) -> RunSummary {
    let mut plan = plan(entry(), &[5], Vec::new());
    plan.network.loss = Probability::NEVER;
    plan.network.duplicate = Probability::NEVER;
    plan.network.order = order;
    plan.config = (entry().configure)(config).expect("a configuration");
    (entry().run)(&plan, 1, &RunOptions::QUIET).head
}

#[test]
#[ignore = "full tier"]
fn a_snapshot_takes_one_marker_for_each_channel() {
    for (channels, count) in [(json!("complete"), 20), (json!("ring"), 5), (json!("line"), 8)] {
        let head = run(&json!({ "channels": channels }), Order::Reordering);
        assert_eq!(head.verdict, RunVerdict::Pass, "{channels}: {:?}", head.violations);
        let [snapshots, markers] = ["snapshots", "markers"].map(|name| head.metrics[name]);
        assert!(snapshots > 100, "{channels}: {snapshots} snapshots");
        assert_eq!(markers, snapshots * count, "{channels}");
    }
}

#[test]
#[ignore = "full tier"]
fn snapshots_are_wrong_without_fifo_channels() {
    let config = json!({ "transport": "network" });
    let head = run(&config, Order::Fifo);
    assert_eq!(head.verdict, RunVerdict::Pass, "{:?}", head.violations);
    let head = run(&config, Order::Reordering);
    assert_eq!(head.verdict, RunVerdict::Fail, "reordering breaks the marker rules");
}
