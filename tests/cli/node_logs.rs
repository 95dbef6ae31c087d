//! `--bin` programs with a replicated log: their reports, message types, disks and clocks.

use crate::cli::support::{CommandOutput, TestDir, interrupt, repository, wait_until, words};

const STORE: &str = r#"
protocol = "maelstrom"
duration = "3s"
maelstrom.workload = "lin-kv"
network.latency = "1ms..3ms"
network.order = "fifo"
workload = { rate = "20/s", keys = 2, mix = { read = 1, write = 1 } }
expect = [{ linearizable = true }]
"#;

fn command(dir: &TestDir, flaw: &str, line: &str) -> std::process::Command {
    dir.write("store.toml", STORE);
    let mut command = dir.command(&[]);
    command.args(words(line)).arg("--bin").arg(repository().join("tests/nodes/primary.py"));
    command.env("NODE_FLAW", flaw);
    command
}

fn run(flaw: &str, flags: &str) -> CommandOutput {
    let line = format!("run store.toml --no-trace {flags}");
    CommandOutput::of(&command(&TestDir::new(), flaw, &line).output().unwrap())
}

#[test]
#[ignore = "full tier"]
fn reported_facts_are_checked_and_absent_ones_named() {
    let out = run("", "--verbose").exits(0).out;
    let absent = out.lines().find(|line| line.starts_with("not exercised")).unwrap();
    assert!(absent.contains("leader_completeness") && !absent.contains("safety"), "{out}");
    for (flaw, property) in [
        ("two-leaders", "election_safety"),
        ("diverges", "state_machine_safety"),
        ("uncommits", "monotonic_commit"),
    ] {
        assert_eq!(run(flaw, "--json").exits(1).json()["violations"][0]["property"], property);
    }
    run("two-leaders", "--set maelstrom.one_leader_per_term=false").exits(0);
}

#[test]
#[ignore = "full tier"]
fn an_invalid_report_is_explained() {
    for (report, reason) in [
        (r#"{"type":"applied","index":1,"cmd":2}"#, "unknown field `cmd`"),
        (r#"{"type":"applied","index":1}"#, "missing field `command`"),
        (r#"{"type":"applied","index":0,"command":2}"#, "expected a nonzero"),
        (r#"{"type":"log","index":1,"terms":[]}"#, "only a leader"),
        (r#"{"type":"status","role":"Leader","term":1}"#, "`role` must be"),
        (r#"{"type":"append","value":1,"async":"yes"}"#, "`async` must be"),
    ] {
        let violation = run(report, "--json").exits(1).json()["violations"][0].take();
        assert!(violation["message"].as_str().unwrap().contains(reason), "{violation}");
    }
}

#[test]
#[ignore = "full tier"]
fn faults_select_messages_by_their_type_without_changing_random_numbers() {
    let with = |fault: &str| run("", &format!("--json --set 'fault=[{{ {fault} }}]'"));
    let lose =
        |names: &str| with(&format!("at = \"0s\", for = \"1s\", loss = 0.5, messages = {names}"));
    let [both, all] = ["[\"forward\", \"replicate\"]", "\"Peer\""].map(|names| lose(names).json());
    assert_eq!(both["messages"], all["messages"]);
    assert_eq!(both["latency_ns"], all["latency_ns"]);
    let one = lose("\"forward\"").json()["messages"]["dropped"]["loss"].as_u64().unwrap();
    assert!(0 < one && one < all["messages"]["dropped"]["loss"].as_u64().unwrap());
    assert_eq!(lose("\"forwrad\"").exits(3).json()["verdict"], "inconclusive");
    let crash = with("on = { delivered = \"replicate\" }, crash = \"it\"").json();
    assert_eq!(crash["metrics"]["crashes"], 1);
}

#[test]
#[ignore = "full tier"]
fn an_asynchronous_write_is_acknowledged_when_it_is_durable() {
    let flags = "--set disk.sync_latency=50ms --json";
    let median = run("async", flags).exits(0).json()["latency_ns"]["p50"].as_u64().unwrap();
    assert!(median < 20_000_000, "replies waited for the disk");
    assert_eq!(run("blocking", flags).exits(1).json()["violations"][0]["property"], "node_alive");
}

/// Without the restart the store would stall too, but by no fault of its own.
#[test]
#[ignore = "full tier"]
fn shrinking_a_stall_keeps_a_majority_running() {
    let dir = TestDir::new();
    let line = "shrink store.toml --out small.toml --runs 24 --set duration=8s \
                --set workload.rate=3/s --set maelstrom.timeout=200ms \
                --set 'fault=[{at=\"1s\",crash=[\"n1\",\"n2\"],restart_after=\"10ms\"}]'";
    CommandOutput::of(&command(&dir, "wedges", line).output().unwrap()).exits(1);
    assert!(dir.read("small.toml").contains("restart_after"), "{}", dir.read("small.toml"));
}

#[test]
#[ignore = "full tier"]
fn every_clock_is_virtual() {
    run("clocks", "--twice").exits(0);
    let node = repository().join("tests/nodes/clocks.mjs");
    TestDir::new()
        .run(&["run", "glomers/1", "--no-trace", "--bin", node.to_str().unwrap()])
        .exits(0);
}

#[test]
#[ignore = "full tier"]
fn the_bundled_search_finds_a_store_that_forgets_its_data() {
    let dir = TestDir::new();
    let line = "explore maelstrom/explore --runs 12 --keep-going --json --set 'workload.mix={read=1,write=1}'";
    let result = CommandOutput::of(&command(&dir, "", line).output().unwrap()).exits(1).json();
    let found = result["counterexamples"].as_array().unwrap();
    assert!(!found.is_empty() && result["runs"] == 12, "{result}");
    for one in found {
        let line = format!("run {} --json --no-trace", one["file"].as_str().unwrap());
        let rerun = CommandOutput::of(&command(&dir, "", &line).output().unwrap()).exits(1).json();
        assert_eq!(rerun["digest"], one["digest"]);
    }
}

#[test]
fn an_interrupted_search_reports_what_it_has() {
    let dir = TestDir::new();
    let mut command = dir.command(&[]);
    command.args(words(
        "explore work-queue/explore --bug take-not-logged --keep-going --budget 1000h",
    ));
    let mut child =
        command.stderr(std::fs::File::create(dir.path("log")).unwrap()).spawn().unwrap();
    wait_until(&mut child, || dir.read("log").contains("saved as"));
    interrupt(&child);
    assert_eq!(child.wait().unwrap().code(), Some(130));
    let log = dir.read("log");
    let report = log.split_once("interrupted after ").expect(&log).1;
    assert!(report.contains(" run") && report.contains("saved as results/"), "{log}");
}
