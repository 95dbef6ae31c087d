//! `rehearsal explore --strategy exhaustive`.

use crate::cli::support::TestDir;

const PAXOS: &str = "explore paxos/exhaustive --strategy exhaustive";

/// Finds a violation, and replays its script without any further flag.
fn assert_found(dir: &TestDir, command: &str, settings: &str, property: &str) {
    let settings: String = settings.split(' ').flat_map(|one| [" --set ", one]).collect();
    let found = dir.run_line(&format!("{command}{settings} --json")).exits(1).json();
    let violation = &found["counterexample"]["violation"];
    assert_eq!(violation["property"], property, "{settings}");
    let replay =
        dir.run(&["script", found["counterexample"]["file"].as_str().unwrap()]).exits(1).out;
    assert!(replay.contains(&format!("violated: {property}: ")), "{replay}");
    assert!(replay.contains(": 0 of "), "the recorded output differs: {replay}");
}

#[test]
#[ignore = "full tier"]
fn planted_paxos_bugs_are_found_and_replayed() {
    let (dir, small) = (TestDir::new(), format!("{PAXOS} --set cluster.acceptors=2"));
    for (settings, property) in [
        ("bug=acceptor-answers-early", "learned_was_chosen"),
        ("node.n2.bug=acceptor-breaks-promise", "promises_kept"),
        ("bug=acceptor-forgets-promise exhaustive.crashes=1", "promises_kept"),
        (
            "bug=acceptor-does-not-raise exhaustive.calls=3 paxos.prepare_quorum=1",
            "chosen_value_carried",
        ),
        ("bug=proposer-ignores-values", "chosen_value_carried"),
        ("bug=proposer-reuses-round exhaustive.crashes=1", "one_value_a_ballot"),
        ("bug=proposer-half-quorum", "learned_was_chosen"),
        (
            "bug=proposer-counts-old-promises exhaustive.timers=1 cluster.acceptors=1",
            "chosen_value_carried",
        ),
        ("bug=learner-adds-up-ballots cluster.learners=1", "learned_was_chosen"),
        (
            "bug=read-unfinished workload.mix.read=1 exhaustive.calls=3 paxos.prepare_quorum=1",
            "linearizable",
        ),
    ] {
        assert_found(&dir, &small, settings, property);
    }
}

#[test]
#[ignore = "full tier"]
fn other_protocols_are_checked() {
    let (dir, command) = (TestDir::new(), "explore small.toml --strategy exhaustive --seed 7");
    dir.write(
        "small.toml",
        "protocol = 'raft'\nduration = '2s'\ncluster = { servers = 3, clients = 0 }",
    );
    dir.run_line(command).exits(0);
    dir.run_line(&format!("{command} --set protocol=multi-paxos")).exits(0);
    assert_found(
        &dir,
        &format!("{command} --bug vote-not-persisted"),
        "exhaustive.timers=2",
        "one_vote",
    );
    let broadcast =
        "protocol=naive-broadcast cluster.clients=2 workload.rate=1/s exhaustive.crashes=0";
    assert_found(&dir, command, broadcast, "state_machine_safety");
}

#[test]
fn exit_codes_distinguish_exhausted_incomplete_and_invalid() {
    let dir = TestDir::new();
    for (flags, code, text) in [
        ("--set cluster.acceptors=2", 0, "calls=2 concurrency=1 keys=1 timers=0 crashes=0"),
        ("--max-depth 5", 3, "the depth limit was reached"),
        ("--max-memory 1MB", 3, "the memory limit was reached"),
        ("--set exhaustive.calls=0", 3, "nothing was checked"),
        ("--set exhaustive.calls=1 --bug read-unfinished", 3, "reached the planted bug"),
        ("--max-memory 12", 2, "like 512MiB"),
        ("--set exhaustive.calls=256", 2, "255"),
        ("--set exhaustive.crash=1", 2, "crashes"),
        ("--runs 5", 2, "--runs"),
    ] {
        let output = dir.run_line(&format!("{PAXOS} {flags}")).exits(code);
        assert!(output.out.contains(text) || output.err.contains(text), "{output:?}");
    }
    dir.run_line("explore paxos/exhaustive --max-depth 5").exits(2);
    dir.write("ping.toml", crate::cli::support::PING);
    let refused = dir.run_line("explore ping.toml --strategy exhaustive").exits(2).err;
    assert!(refused.contains("Entry::explorable") && refused.contains("paxos"), "{refused}");
}

#[test]
#[ignore = "full tier"]
fn two_proposers_and_three_acceptors_are_exhausted() {
    let report = TestDir::new().run_line(&format!("{PAXOS} --json")).exits(0).json();
    assert_eq!(report["exhausted"], true);
    assert_eq!(report["unexercised"], serde_json::json!([]));
}
