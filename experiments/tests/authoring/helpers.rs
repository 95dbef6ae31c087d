//! Tests the helpers for protocol authors: quorums, retries, recovery and state invariants.

use rehearsal_experiments::authoring::*;
use rehearsal_experiments::sim::record::RunSummary;

use crate::authoring::poll::POLL;

fn scenario(settings: &str, faults: &[&str]) -> Result<Loaded, String> {
    let faults: Vec<_> = faults.iter().map(|fault| format!("{{ {fault} }}")).collect();
    let faults = faults.join(", ");
    let text = format!(
        "protocol = 'poll'\nduration = '5s'\ncluster.clients = 1\nfault = [{faults}]\n{settings}"
    );
    load_text(text.as_bytes(), &Request::of("test"), POLL).map_err(|report| report.to_string())
}

fn run(settings: &str, faults: &[&str]) -> RunSummary {
    let loaded = scenario(settings, faults).unwrap();
    (loaded.entry.run)(&loaded.plan, 1, &RunOptions::QUIET).head
}

fn completed(settings: &str, faults: &[&str]) -> i64 {
    let head = run(settings, faults);
    assert_eq!(head.violations, []);
    head.metrics["completed"]
}

const TWO_DOWN: &str = "at = '1us', crash = ['n1', 'n2']";
const RESTART: &str = "at = '1s', crash = 'client1', restart_after = '1ms'";

#[test]
fn a_quorum_counts_distinct_nodes_and_completes_once() {
    assert_eq!(completed("network.duplicate = 0.99", &[]), 1);
    assert_eq!(completed("network.duplicate = 0.99", &[TWO_DOWN]), 0);
    assert_eq!(completed("cluster.servers = 4", &[TWO_DOWN]), 0);
    assert_eq!(completed("cluster.servers = 5", &[TWO_DOWN]), 1);
}

#[test]
fn an_empty_quorum_completes_and_an_impossible_one_panics() {
    let message =
        |settings| run(settings, &["at = '1us', crash = 'servers'"]).violations.remove(0).message;
    assert!(message("poll.quorum = 0").contains("with 0 of 2 votes"));
    assert!(message("poll.quorum = 4").contains("a quorum of 4 is impossible with 3 recipients"));
}

#[test]
fn requests_are_retried_until_cancelled() {
    let outage = [TWO_DOWN, "at = '2s', restart = 'n1'"];
    assert_eq!(completed("poll.deadline = '3s'", &outage), 1);
    assert_eq!(completed("poll.deadline = '1s'", &outage), 0);
}

#[test]
fn retries_back_off_and_skip_nodes_that_responded() {
    // Three requests, one response, and retries to the two crashed servers at 50, 150 and 350 ms
    // and then every 400 ms.
    assert_eq!(run("", &[TWO_DOWN]).messages.sent, 3 + 1 + 2 * (3 + 11));
}

#[test]
fn responses_from_before_a_restart_are_ignored() {
    assert_eq!(completed("network.latency = '600ms'", &[RESTART]), 1);
}

#[test]
fn synced_requests_wait_for_the_disk() {
    assert_eq!(run("disk.sync_latency = '6s'", &[]).messages.sent, 0);
    assert_eq!(run("disk.sync_latency = '4s'", &[]).messages.sent, 6);
}

#[test]
fn recovery_truncates_a_torn_write() {
    let tear = "at = '100us', crash = 'client1', restart_after = '1ms'";
    let head = run("disk.torn = 1", &[tear, RESTART]);
    assert_eq!(["writes_torn", "boots", "recovered"].map(|name| head.metrics[name]), [1, 3, 1]);
}

#[test]
fn a_node_with_a_corrupt_record_exits_without_any_effect() {
    let head = run("", &["at = '500ms', bit_rot = { nodes = 'client1' }", RESTART]);
    assert_eq!(["exits", "boots", "completed"].map(|name| head.metrics[name]), [1, 1, 1]);
}

#[test]
fn a_state_invariant_needs_evidence() {
    let expect = "[[expect]]\nenough_votes = true";
    let head = run(expect, &[]);
    assert_eq!(head.verdict, RunVerdict::Pass);
    assert_eq!(head.expectation_checks()[0].evidence.as_ref().unwrap().unit, "states");
    assert_eq!(run(expect, &[TWO_DOWN]).verdict, RunVerdict::Inconclusive);
}

#[test]
fn a_violation_names_its_nodes_and_can_be_expected() {
    let [violation] = &run("poll.quorum = 1", &[]).violations[..] else {
        panic!("expected one violation")
    };
    assert_eq!(violation.message, "client1 completed its poll with 1 of 2 votes");
    assert_eq!(violation.nodes, ["client1"]);
    assert_eq!(violation.citation, "the definition of a poll");
    let expected = "poll.quorum = 1\n[[expect]]\nviolates = 'enough_votes'";
    assert_eq!(run(expected, &[]).verdict, RunVerdict::Pass);
}

#[test]
fn a_panic_in_an_invariant_is_a_violation() {
    let head = run("cluster.servers = 9\npoll.quorum = 9", &[]);
    assert_eq!(head.violations[0].message, "the invariant panicked: 10 nodes");
}

#[test]
fn a_protocol_without_a_service_rejects_a_workload() {
    let error = scenario("workload.rate = '5/s'", &[]).err().unwrap();
    assert!(error.contains("operations"), "{error}");
}
