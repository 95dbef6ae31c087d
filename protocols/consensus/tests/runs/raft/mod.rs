//! Simulates Raft without faults, with faults, and with planted bugs.

mod disks;
mod members;
mod options;

use rehearsal_protocols_testing::{fault, leader_faults, plan};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Fault, Plan, RunOptions, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::Probability;
use rehearsal_sim::record::{Record, RunVerdict};
use rehearsal_sim::time::Span;

fn raft() -> &'static Entry {
    &rehearsal_protocols_consensus::entries::RAFT
}

fn run(plan: &Plan, seed: u64) -> Record {
    (raft().run)(plan, seed, &RunOptions::QUIET)
}

#[test]
fn a_healthy_cluster_elects_once_and_answers_everything() {
    let mut plan = plan(raft(), &[5, 4], Vec::new());
    plan.network.loss = Probability::from_f64(0.0).unwrap();
    let record = run(&plan, 1);
    assert_eq!(record.head.verdict, RunVerdict::Pass, "{:?}", record.head);
    let operations = &record.head.operations;
    assert!(operations.called > 1_500 && operations.ok == operations.called, "{operations:?}");
    let metric = |name: &str| record.head.metrics.get(name).copied().unwrap_or(0);
    assert!(metric("elections") <= 2, "{:?}", record.head.metrics);
    let appended = metric("entries_appended") - metric("elections");
    assert_eq!(appended.unsigned_abs(), operations.called, "each operation is in the log once");
}

#[test]
#[ignore = "full tier"]
fn safe_and_live_under_leader_faults() {
    for servers in [3, 5] {
        let plan = plan(raft(), &[servers, 4], leader_faults());
        for seed in 0..20 {
            let record = run(&plan, seed);
            let head = &record.head;
            assert_eq!(head.verdict, RunVerdict::Pass, "{servers} servers, seed {seed}: {head:#?}");
            assert_eq!(head.operations.ok, head.operations.called, "seed {seed}");
        }
    }
}

/// Runs a script of manual steps on a cluster, and returns the output lines.
fn run_script(plan: &Plan, script: &str) -> Vec<String> {
    let mut stage = (raft().stage)(plan);
    let mut output = Vec::new();
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let words: Vec<&str> = line.split_whitespace().collect();
        output.extend(stage.command(&words).unwrap_or_else(|why| panic!("{line}: {why}")));
    }
    output
}

/// Runs a script on three servers with the given planted bugs, and returns the violated properties.
fn script_violations(script: &str, bugs: &[usize]) -> Vec<String> {
    let mut plan = plan(raft(), &[3, 1], Vec::new());
    plan.bugs = bugs.to_vec();
    let mut stage = (raft().stage)(&plan);
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let output = stage.command(&words).unwrap_or_else(|why| panic!("{line}: {why}"));
        println!("> {line}\n{}", output.join("\n"));
    }
    stage.violations().iter().map(|violation| violation.property.clone()).collect()
}

/// A script in which n2 elects n1 and receives its no-op entry. All messages to n3 are dropped.
const ELECTED: &str = "
        boot
        fire n1 Election
        sync n1
        deliver n1->n2
        sync n2
        drop n1->n3
        deliver n2->n1
        sync n1
        drop n1->n3
        deliver n1->n2";

/// The shortest counterexample for `vote-not-persisted`: n2 votes for n1, loses the vote in a
/// crash, and votes for n3.
#[test]
fn a_vote_that_is_not_persisted_elects_two_leaders() {
    let script = "
        boot
        fire n1 Election
        sync n1
        deliver n1->n2
        sync n2
        crash n2
        restart n2
        fire n3 Election
        sync n3
        deliver n3->n2
        sync all
        deliver n2->n3
        deliver n2->n1";
    assert_eq!(script_violations(script, &[]), [""; 0]);
    assert_eq!(script_violations(script, &[0]), ["one_vote", "election_safety"]);
}

/// The shortest counterexample for `ack-before-sync`: n2 acknowledges an entry, which is then
/// committed. n2 loses it in a crash, and is elected by n3, which never received it.
#[test]
fn an_acknowledgement_before_the_sync_loses_a_committed_entry() {
    let forget = "
        crash n2
        restart n2
        fire n2 Election
        sync n2
        deliver n2->n3
        sync n3
        deliver n3->n2";
    let early = format!("{ELECTED}\ndeliver n2->n1\n{forget}");
    assert_eq!(script_violations(&early, &[1]), ["leader_completeness"]);
    // Without the bug, n2 crashes before it sends the acknowledgement, so nothing is committed.
    assert_eq!(script_violations(&format!("{ELECTED}\n{forget}"), &[]), [""; 0]);
}

/// A corrupt record may have been acknowledged, so the server must stop participating. With
/// `damage-ignored`, n2 discards a committed entry and is elected by n3, which never received it.
#[test]
fn a_damaged_server_stops_participating() {
    let script = &format!(
        "{ELECTED}
        sync n2
        deliver n2->n1
        crash n2
        rot n2 2
        restart n2"
    );
    let forget = "
        fire n2 Election
        sync n2
        deliver n2->n3
        sync n3
        deliver n3->n2";
    assert_eq!(script_violations(script, &[]), [""; 0]);
    assert_eq!(script_violations(&format!("{script}\n{forget}"), &[2]), ["leader_completeness"]);
    // A damaged server sets no timers and sends no replies.
    let plan = plan(raft(), &[3, 1], Vec::new());
    let output =
        run_script(&plan, &format!("{script}\nfire n3 Election\nsync n3\ndeliver n3->n2\nshow n2"));
    let last = &output[output.len() - 2..];
    assert!(last[0].contains("rank=damaged") && last[1] == "n2 timers: none", "{output:?}");
    assert!(!output.iter().any(|line| line.contains("n2->n3")), "{output:?}");
}

/// The shortest counterexample for `write-failure-ignored`: n2's write fails, n1 retransmits the
/// entry, and n2 acknowledges it from memory without writing it again.
#[test]
fn a_server_exits_after_a_failed_write() {
    let script = &format!(
        "{ELECTED}
        fail n2
        fire n1 Heartbeat
        drop n1->n3
        deliver n1->n2"
    );
    let forget = "
        deliver n2->n1
        crash n2
        restart n2
        fire n2 Election
        sync n2
        deliver n2->n3
        sync n3
        deliver n3->n2";
    assert_eq!(script_violations(script, &[]), [""; 0]);
    assert_eq!(script_violations(&format!("{script}\n{forget}"), &[3]), ["leader_completeness"]);
    let plan = plan(raft(), &[3, 1], Vec::new());
    let output = run_script(&plan, script);
    assert!(output.contains(&"n2 exits: the disk refused a write".to_owned()), "{output:?}");
    assert!(output.last().unwrap().ends_with("the receiver is down"), "{output:?}");
}

/// A torn write was never acknowledged, so the server can discard it.
#[test]
fn a_torn_tail_is_dropped_and_overwritten() {
    let mut plan = plan(raft(), &[3, 1], Vec::new());
    plan.disk.torn = Probability::ALWAYS;
    let output = run_script(
        &plan,
        "boot n1
        fire n1 Election
        crash n1
        disk n1
        restart n1
        sync n1
        disk n1
        fire n1 Election
        sync n1
        disk n1",
    );
    let disk: Vec<&String> =
        output.iter().filter(|line| line.contains("durable: ") || line.contains("empty")).collect();
    let ballot = "n1 durable: Ballot term=1 voted_for=n1";
    assert_eq!(disk, ["n1 durable: Torn", "n1 has an empty disk", ballot]);
}

/// Asserts that the plan passes with this seed, and violates the `expected` properties once `bug`
/// is enabled.
#[track_caller]
fn assert_catches(mut plan: Plan, seed: u64, bug: usize, expected: &[&str]) {
    let properties = |record: Record| -> Vec<String> {
        record.head.violations.into_iter().map(|violation| violation.property).collect()
    };
    assert_eq!(properties(run(&plan, seed)), [""; 0], "the correct protocol");
    plan.bugs = vec![bug];
    assert_eq!(properties(run(&plan, seed)), expected);
}

/// Frequent crashes, slow messages and a narrow election timeout range cause competing candidates.
/// About half of all seeds detect the bug.
#[test]
fn a_crash_loop_finds_the_vote_that_is_not_persisted() {
    let crash = |i: u64| {
        let victim = NodeId(u32::try_from(i * 7 % 3).unwrap());
        fault(100 + i * 173, 1 + i % 5, Fault::Crash(Target::Nodes(vec![victim])))
    };
    let mut plan = plan(raft(), &[3, 0], (0..109).map(crash).collect());
    plan.workload = None;
    plan.network.latency = Distribution::Exponential { mean: Span::millis(30) };
    let narrow = serde_json::json!({ "election_timeout": "150ms..180ms" });
    plan.config = (raft().configure)(&narrow).unwrap();
    assert_catches(plan, 6, 0, &["one_vote"]);
}

/// The leader is isolated three times while all followers crash. With slow disks, nearly every seed
/// detects the bug.
#[test]
fn a_power_failure_finds_the_acknowledgement_before_the_sync() {
    let cut = || Fault::Partition(vec![vec![Target::Leader], vec![Target::Followers]]);
    let faults = [3_000, 7_000, 11_000]
        .into_iter()
        .flat_map(|at| [fault(at, 1_500, cut()), fault(at, 50, Fault::Crash(Target::Followers))]);
    let mut plan = plan(raft(), &[5, 4], faults.collect());
    plan.disk.sync_latency = Distribution::Exponential { mean: Span::millis(20) };
    assert_catches(plan, 0, 1, &["leader_completeness", "acknowledged_survive"]);
}

/// With `ack-before-sync`, a follower can lose entries that it has acknowledged, and the leader
/// cannot repair its log in the same term. If the leader retried immediately after each rejection,
/// the two would exchange messages in a loop, and each duplicated message would start another loop.
#[test]
#[ignore = "full tier"]
fn a_follower_that_lost_entries_causes_no_message_storm() {
    let forgets = fault(5_000, 10, Fault::Crash(Target::Nodes(vec![NodeId(1)])));
    let mut plan = plan(raft(), &[5, 4], vec![forgets]);
    plan.disk.sync_latency = Distribution::Constant(Span::millis(40));
    plan.network.duplicate = Probability::from_f64(0.0).unwrap();
    plan.bugs = vec![1];
    let calm = Plan { faults: Vec::new(), ..plan.clone() };
    for seed in 0..10 {
        let messages = |plan| run(plan, seed).head.messages.sent;
        let (sent, calm) = (messages(&plan), messages(&calm));
        assert!(sent < calm + calm / 5, "seed {seed}: {sent} messages instead of {calm}");
    }
}
