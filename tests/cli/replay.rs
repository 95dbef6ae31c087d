//! `replay` and `compare --replay`.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::Stdio;

use crate::cli::support::{CommandOutput, TestDir, after_label};

/// A run with lost messages and a crash.
pub(crate) const CRASH: &str = "\
title = \"Ping: <script>alert(1)</script>\"
protocol = \"ping\"
duration = \"2s\"

[network]
loss = 0.05

[workload]
rate = \"100/s\"

[[fault]]
at = \"1s\"
crash = \"n1\"
restart_after = \"200ms\"
";

/// Runs `replay` with `lines` piped to its standard input.
fn replay(dir: &TestDir, args: &[&str], lines: &str) -> CommandOutput {
    let mut command = dir.command(&[&["replay"][..], args].concat());
    let command = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdin.take().unwrap().write_all(lines.as_bytes()).unwrap();
    CommandOutput::of(&child.wait_with_output().unwrap())
}

/// Splits the output at each prompt. Element 0 is the banner, and element `i` has the `i`th command
/// and its output.
fn command_outputs(output: &CommandOutput) -> Vec<&str> {
    output.out.split("\n> ").collect()
}

#[test]
fn step_and_back_visit_the_same_states() {
    let dir = TestDir::new();
    let lines = "step\nstep\nstep\nback\nback\nstep\n# a remark\nstep 2 # and another\n";
    let output = replay(&dir, &["ping.toml"], lines).exits(0);
    let blocks = command_outputs(&output);
    assert!(
        blocks[0].contains("Ping: a small rehearsal") && blocks[0].contains("seed 1"),
        "{output:?}"
    );
    assert!(!output.out.contains('\u{1b}'), "no colours in a pipe: {}", output.out);
    let shown: Vec<&str> =
        blocks[1..].iter().map(|blocks| blocks.split_once('\n').unwrap().1).collect();
    assert_eq!(shown.len(), 7);
    assert_ne!(shown[0], shown[1]);
    assert_eq!([shown[3], shown[4], shown[5]], [shown[1], shown[0], shown[1]]);
    assert!(shown[6].trim_end().starts_with(shown[2].trim_end()), "{shown:?}");
    assert_eq!(replay(&dir, &["ping.toml"], lines).exits(0).out, output.out);
}

#[test]
fn until_finds_events_and_why_explains_them() {
    let dir = TestDir::new();
    dir.write("crash.toml", CRASH);
    let lines =
        "until n1 crashes\nstate client1\nuntil restarts\nback until Pong\nwhy\ndiff\nquit\nstep";
    let output = replay(&dir, &["crash.toml", "--until", "500ms"], lines).exits(0);
    let blocks = command_outputs(&output);
    assert_eq!(blocks.len(), 7, "commands after `quit` are ignored: {}", output.out);
    assert!(blocks[1].contains("crashes") && blocks[1].contains("1.0"), "{}", blocks[1]);
    assert!(blocks[2].starts_with("state client1\nclient1 at 1"), "{}", blocks[2]);
    assert!(blocks[3].contains("restarts with 0 records"), "{}", blocks[3]);
    assert!(blocks[5].contains("because"), "{}", blocks[5]);
    assert!(blocks[6].contains("from 1.2"), "{}", blocks[6]);
}

/// The state of a crashed node must be marked as stale, because it may still show the node as
/// leader.
#[test]
#[ignore = "full tier"]
fn the_state_of_a_crashed_node_is_marked_as_down() {
    let dir = TestDir::new();
    let lines = "until n2 crashes\nuntil 6s\nstate n2\nstate n3\nuntil n2 boots\nstate n2\n";
    let output = replay(&dir, &["raft/leader-crash"], lines).exits(0);
    let blocks = command_outputs(&output);
    let down = "\n  down since 5.000000s; last known state\n";
    assert!(blocks[3].contains(down) && blocks[3].contains("leader"), "{}", blocks[3]);
    assert!(!blocks[4].contains("down"), "{}", blocks[4]);
    assert!(!blocks[6].contains("down"), "{}", blocks[6]);
}

#[test]
fn one_command_jumps_to_the_first_violation() {
    let dir = TestDir::new();
    dir.run(&["run", "ping.toml", "--bug", "stale-answer", "--out", "results"]).exits(1);
    let output = replay(&dir, &["ping.toml", "--bug", "stale-answer"], "first violation\nback\n");
    let blocks = output.exits(0).out;
    assert!(blocks.contains("violation: ") && blocks.contains("because"), "{blocks}");
}

#[test]
fn invalid_commands_are_reported_with_their_line() {
    let dir = TestDir::new();
    for (lines, what) in [
        ("step\nstpe\n", "line 2: unknown command `stpe`\n"),
        ("stpe", "did you mean `step`?"),
        ("step many", "not a number of steps"),
        ("until the moon falls", "there is no `the moon falls` after"),
        ("until", "missing event"),
        ("state n7", "unknown node `n7`"),
        ("first violation", "nothing was violated"),
    ] {
        let output = replay(&dir, &["ping.toml"], lines).exits(2);
        assert!(output.err.contains(what), "{lines:?}: {}", output.err);
    }
}

/// Replays two runs side by side and returns the path of the page.
pub(crate) fn comparison_page(dir: &TestDir) -> PathBuf {
    let args = ["compare", "ping.toml", "--set-b", "network.latency=\"9ms\"", "--replay"];
    dir.path(after_label("report", &dir.run(&args).exits(0).out))
}

#[test]
fn two_runs_are_replayed_side_by_side() {
    let dir = TestDir::new();
    let text = std::fs::read_to_string(comparison_page(&dir)).unwrap();
    assert!(text.contains("Then in A:") && text.contains("Then in B:"));
}

/// Asserts that the terminal replay prints each of `expected`, ignoring alignment.
#[track_caller]
fn assert_prints(scenario: &str, commands: &str, expected: &[&str]) {
    let output = replay(&TestDir::new(), &[scenario], commands).exits(0).out;
    let words = output.split_whitespace().collect::<Vec<_>>().join(" ");
    for text in expected {
        assert!(words.contains(text), "`{text}` is missing from:\n{output}");
    }
}

#[test]
fn an_acceptor_shows_its_promise_and_its_accepted_value() {
    let expected = ["promised ballot 1.proposer2", "accepted value @ ballot 1 @ 1.proposer1"];
    assert_prints("paxos/chosen-value-survives", "until 110ms\nstate n2\n", &expected);
}

#[test]
fn raft_is_described_in_standard_terms() {
    let expected = ["of term 1", "timer Election fires", "receives VoteReply"];
    assert_prints("raft/figure-8", "until BecameLeader\nwhy\nstate n2\n", &expected);
}

#[test]
fn a_stream_job_shows_its_status_and_checkpoints() {
    let expected = ["job::status running", "landmark::checkpoint 5", "backpressured tasks 0 of 3"];
    let commands = "until n2 crashes\nstate coordinator1\nstate n1\n";
    assert_prints("streams/word-count-crash", commands, &expected);
}

#[test]
fn the_page_gets_the_layer_of_each_fault_and_the_sides_of_a_partition() {
    let dir = TestDir::new();
    let faults = [
        ("partition = [['n1', 'n3'], ['n2']], for = '50ms'", "cluster"),
        ("kill = 'n1', restart_after = '50ms'", "process"),
        ("stop = 'n1', restart_after = '50ms'", "process"),
        ("freeze = 'n1', for = '50ms'", "process"),
        ("disk_stall = 'n1', for = '50ms'", "host"),
        ("rolling_restart = { nodes = 'servers', down = '10ms' }", "cluster"),
    ];
    let tables =
        (1..).zip(faults).map(|(at, (fault, _))| format!("{{ at = '{at}00ms', {fault} }}"));
    let tables = tables.collect::<Vec<_>>().join(", ");
    dir.write("a.toml", format!("protocol = 'raft'\nduration = '1s'\nfault = [{tables}]"));
    let text = dir.run_line("run a.toml").out;
    let page = dir.read(crate::cli::support::after_label("report", &text));
    let facts = page.split("class=\"run-facts\">").nth(1).unwrap().split('<').next().unwrap();
    let facts: serde_json::Value = serde_json::from_str(facts).unwrap();
    for (index, (fault, layer)) in faults.into_iter().enumerate() {
        assert_eq!(facts["faults"][index]["layer"], layer, "{fault}");
    }
    assert_eq!(facts["faults"][0]["sides"], serde_json::json!([[0, 2], [1]]));
}
