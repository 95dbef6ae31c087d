//! Runs raft-rs and OmniPaxos in fixed scenarios, with and without the kit's planted bug.

use rehearsal::prelude::*;
use rehearsal_consensus::OWN;

#[test]
fn quiet() {
    rehearsal::check_file("scenarios/quiet.toml", 0..1, OWN);
}

#[test]
fn crashes() {
    rehearsal::check_file("scenarios/crashes.toml", 0..2, OWN);
}

#[test]
fn lost_writes() {
    rehearsal::check_file("scenarios/lost-writes.toml", 0..2, OWN);
}

#[test]
fn loss() {
    rehearsal::check_file("scenarios/loss.toml", 0..2, OWN);
}

#[test]
fn partitions() {
    rehearsal::check_file("scenarios/partitions.toml", 0..2, OWN);
}

#[test]
fn reordering() {
    rehearsal::check_file("scenarios/reordering.toml", 0..2, OWN);
}

/// OmniPaxos requires FIFO links. With reordering it returns no wrong results, but soon stops
/// making progress.
#[test]
fn omnipaxos_stalls_if_messages_are_reordered() {
    let text = include_str!("../../scenarios/reordering.toml").replace("raft-rs", "omnipaxos");
    let loaded = rehearsal::scenarios::load_text(text.as_bytes(), &Request::of("reordering"), OWN)
        .expect("a scenario");
    for seed in [0, 2] {
        let head = (loaded.entry.run)(&loaded.plan, seed, &RunOptions::QUIET).head;
        assert_eq!(head.violations[0].property, "progress");
    }
    let failure = rehearsal::try_check(&text, [0], OWN).expect_err("the stall must last");
    assert!(failure.contains("violated: progress"), "{failure}");
}

/// Converts a scenario with a matrix over both libraries into one for `protocol` alone. `bug` is a
/// TOML line to add, or empty.
fn for_protocol(text: &str, protocol: &str, bug: &str) -> String {
    let (head, rest) = text.split_once("[matrix]\n").expect("the scenario has a matrix");
    let (_, rest) = rest.split_once('\n').expect("the matrix has a line of protocols");
    format!("protocol = \"{protocol}\"\n{bug}\n{head}{rest}")
}

#[test]
fn an_adapter_that_sends_before_it_writes_is_caught() {
    let text = include_str!("../../scenarios/lost-writes.toml");
    // OmniPaxos asserts that it has lost no decided entry.
    let decided = if cfg!(debug_assertions) { "panicked" } else { "state_machine_safety" };
    for (protocol, property) in [("raft-rs", "leader_completeness"), ("omnipaxos", decided)] {
        let planted = for_protocol(text, protocol, "bug = \"send-before-sync\"");
        let failure = rehearsal::try_check(&planted, 0..20, OWN).expect_err(protocol);
        assert!(failure.contains(&format!("violated: {property}")), "{failure}");
    }
}

#[test]
fn guided_search_works_without_cloning_nodes() {
    let text = for_protocol(
        include_str!("../../scenarios/swarm.toml"),
        "raft-rs",
        "bug = \"send-before-sync\"",
    );
    let loaded = load_text(text.as_bytes(), &Request::of("guided"), OWN).expect("a scenario");
    let result =
        rehearsal::explore::Guided::default().runs(2_000).search(&loaded).expect("the search runs");
    let found = result.counterexample.expect("the bug is found");
    // raft-rs itself panics if it is told to commit an entry that it acknowledged and then lost.
    let Violation { kind, message, .. } = &found.record.head.violations[0];
    assert!(*kind == ViolationKind::Safety || message.contains("to_commit"), "{message}");
}

/// Neither library lets a random number or the real clock affect a run.
#[test]
fn equal_seeds_give_equal_runs() {
    let text = include_str!("../../scenarios/lost-writes.toml");
    for protocol in ["raft-rs", "omnipaxos"] {
        let text = for_protocol(text, protocol, "");
        let loaded = load_text(text.as_bytes(), &Request::of("twice"), OWN).expect("a scenario");
        let run = |seed| (loaded.entry.run)(&loaded.plan, seed, &RunOptions::QUIET).head;
        let (first, second, other) = (run(3), run(3), run(4));
        assert_eq!(first.digest, second.digest, "{protocol}");
        assert_eq!(first.events, second.events, "{protocol}");
        assert_ne!(first.digest, other.digest, "{protocol}");
    }
}
