//! Tests each exit code. `interrupts.rs` covers 130, and `src/cli/mod.rs` covers 101 (an internal
//! error).

use crate::cli::support::TestDir;

#[test]
fn a_pass_exits_with_0() {
    let output = TestDir::new().run(&["run", "ping.toml"]).exits(0);
    assert!(output.out.starts_with("PASS  Ping: a small rehearsal\n"), "{}", output.out);
    assert!(output.err.is_empty(), "{}", output.err);
}

#[test]
fn a_violation_exits_with_1() {
    let output = TestDir::new().run(&["run", "ping.toml", "--bug", "stale-answer"]).exits(1);
    assert!(output.out.starts_with("FAIL  "), "{}", output.out);
}

#[test]
fn an_unmet_expectation_exits_with_1() {
    let dir = TestDir::new();
    let text = dir.read("ping.toml") + "\n[[expect]]\np99_at_most = \"1ns\"\n";
    dir.write("strict.toml", text);
    let output = dir.run(&["run", "strict.toml"]).exits(1);
    assert!(output.out.contains("violated: p99_at_most\n"), "{}", output.out);
}

#[test]
fn an_expected_violation_exits_with_0() {
    let dir = TestDir::new();
    let text = "protocol = \"ping\"\nduration = \"2s\"\nbug = \"stale-answer\"\n\
                [workload]\nrate = \"100/s\"\n[[expect]]\nviolates = \"answers_match\"\n";
    dir.write("expected.toml", text);
    dir.run(&["run", "expected.toml"]).exits(0);
}

#[test]
fn a_usage_error_exits_with_2() {
    TestDir::new().run(&["run"]).exits(2);
    TestDir::new().run(&["run", "ping.toml", "--set", "network.loss=2"]).exits(2);
}

#[test]
#[ignore = "full tier"]
fn an_inconclusive_run_exits_with_3() {
    let dir = TestDir::new();
    let output = dir.run(&["run", "raft.toml", "--check-budget", "1"]).exits(3);
    assert!(output.out.starts_with("INCONCLUSIVE  "), "{}", output.out);
    dir.run(&["run", "raft.toml"]).exits(0);
    let output = dir.run(&["sweep", "raft.toml", "--seeds", "0..3", "--check-budget", "1"]);
    let output = output.exits(3);
    assert!(output.out.contains("\n0 passed, 0 failed, 3 inconclusive\n"));
    assert!(
        output.out.contains("--check-budget 1\n"),
        "the command must include the budget: {}",
        output.out
    );
}

#[test]
#[ignore = "full tier"]
fn a_violation_takes_precedence_over_an_inconclusive_check() {
    let dir = TestDir::new();
    let text = dir.read("raft.toml") + "\n[[expect]]\np99_at_most = \"1ns\"\n";
    dir.write("strict.toml", text);
    dir.run(&["run", "strict.toml", "--check-budget", "1"]).exits(1);
    dir.run(&["sweep", "strict.toml", "--seeds", "0..2", "--check-budget", "1"]).exits(1);
}

#[test]
fn the_help_lists_the_exit_codes() {
    let output = TestDir::new().run(&["--help"]).exits(0);
    for code in ["0 passed", "1 a property", "2 invalid usage", "3 inconclusive", "101 ", "130 "] {
        assert!(output.out.contains(code), "{code}: {}", output.out);
    }
}
