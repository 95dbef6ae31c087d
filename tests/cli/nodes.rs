//! `--bin`, with a node written in Rust.

use rehearsal::nodes::{ENTRY, Program};
use rehearsal::scenarios::library::PROGRAMS;
use rehearsal::scenarios::{Request, load};
use rehearsal::sim::plan::RunOptions;
use serde_json::Value;

use crate::cli::support::{CommandOutput, TestDir, after_label, example, words};

/// The bundled scenarios that are named after their workload.
fn workloads() -> impl Iterator<Item = &'static str> {
    PROGRAMS.iter().map(|one| one.name).filter(|name| *name != "maelstrom/explore")
}

/// Runs a command line that contains `--bin` already.
fn rerun(dir: &TestDir, bug: &str, line: &str) -> CommandOutput {
    let mut workloads = workloads().map(|name| name.trim_start_matches("maelstrom/"));
    let workload = workloads.find(|name| line.contains(name)).unwrap_or_default();
    let mut command = dir.command(&[]);
    command.args(words(line.trim_start_matches("rehearsal ")));
    CommandOutput::of(
        &command.env("NODE_BUG", bug).env("NODE_WORKLOAD", workload).output().unwrap(),
    )
}

fn run(dir: &TestDir, bug: &str, line: &str) -> CommandOutput {
    rerun(dir, bug, &format!("{line} --bin '{}'", example("test-node").display()))
}

#[track_caller]
fn violates(bug: &str, workload: &str, property: &str, text: &str) -> Value {
    let output = run(&TestDir::new(), bug, &format!("run maelstrom/{workload} --no-trace --json"));
    let violation = output.exits(1).json()["violations"][0].take();
    assert_eq!(violation["property"], property, "{violation}");
    assert!(violation["message"].as_str().unwrap().contains(text), "{violation}");
    violation
}

#[test]
#[ignore = "full tier"]
fn a_single_copy_passes_every_workload_without_faults() {
    assert_eq!(workloads().count(), 10);
    for name in workloads() {
        // Remove the faults, because a single copy is unavailable during a partition.
        let line = format!("run {name} --no-trace --set fault=[] --set duration=8s");
        assert_eq!(run(&TestDir::new(), "", &line).exits(0).err, "");
    }
}

#[test]
#[ignore = "full tier"]
fn traces_have_no_debug_notation() {
    for name in workloads() {
        let line = format!("trace {name} --format jsonl --set fault=[] --set duration=2s");
        let trace = run(&TestDir::new(), "", &line).exits(0).out;
        assert!(trace.contains("Completed #"), "{name}");
        for row in trace.lines() {
            assert_eq!(rehearsal_test_support::debug_notation(row), None, "{name}: {row}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn the_starter_runs_with_a_program() {
    let dir = TestDir::new();
    assert!(dir.run_line("new maelstrom --out lin-kv.toml").exits(0).out.contains("--bin"));
    let line = "run lin-kv.toml --no-trace --set fault=[] --set duration=2s";
    assert_eq!(run(&dir, "", line).exits(0).err, "");
    run(&dir, "unreplicated", line).exits(1);
}

#[test]
#[ignore = "full tier"]
fn every_workload_rejects_a_wrong_node() {
    violates("unreplicated", "lin-kv", "linearizable", "");
    for (bug, workload, text) in [
        ("garbles", "echo", "the echo of \"Please echo 1\" was"),
        ("unreplicated", "unique-ids", "was issued 3 times"),
        ("unreplicated", "broadcast", "did not converge"),
        ("unreplicated", "g-set", "did not converge"),
        ("unreplicated", "g-counter", "lower bound"),
        ("unreplicated", "pn-counter", "did not converge"),
        ("unreplicated", "kafka", "inconsistent-offsets"),
        ("rewinds", "kafka", "started at 0"),
        ("overcommits", "kafka", "continues at 1000"),
        ("dirty", "txn-rw-register", "G1b"),
        ("unreplicated", "txn-list-append", "incompatible-order"),
    ] {
        violates(bug, workload, "valid_history", text);
    }
}

#[test]
#[ignore = "full tier"]
fn a_run_without_evidence_is_inconclusive() {
    let dir = TestDir::new();
    let output = run(&dir, "read-only", "run maelstrom/lin-kv --no-trace --set fault=[]").exits(3);
    assert!(output.out.contains("all requests of one type failed"), "{}", output.out);
    let output =
        run(&dir, "", r#"run maelstrom/g-set --set 'fault=[{at="7s",crash="n2"}]'"#).exits(3);
    assert!(output.out.contains("returned no value for the final read"), "{}", output.out);
}

#[test]
#[ignore = "full tier"]
fn only_stored_state_survives_a_crash() {
    let crash =
        r#"unique-ids --set expect=[] --set 'fault=[{at="2s",crash="n1",restart_after="1s"}]'"#;
    run(&TestDir::new(), "", &format!("run maelstrom/{crash}")).exits(0);
    violates("volatile", crash, "valid_history", "was issued twice");
}

#[test]
#[ignore = "full tier"]
fn a_misbehaving_process_is_reported_with_its_stderr() {
    for (bug, property, text) in [
        ("exits", "node_alive", "n0 exited with code 7"),
        ("spins", "node_responsive", "n0 hung"),
        ("blocks", "node_responsive", "n0 hung"),
        ("floods", "node_protocol", "over 16 MiB"),
        ("logs", "node_protocol", "(logs belong on stderr): hello"),
        ("misroutes", "node_protocol", "unknown node `n9`"),
        ("omits", "node_protocol", "without a value in `echo`"),
    ] {
        assert_eq!(
            violates(bug, "echo", property, text)["explanation"]["details"][0],
            "stderr: last words"
        );
    }
    violates("silent", "echo", "node_responsive", "printed nothing");
    violates("", "echo --set maelstrom.max_events=9", "node_protocol", "past 9 steps");
}

#[test]
#[cfg(target_os = "linux")]
fn no_process_outlives_a_hang_or_a_killed_simulator() {
    use std::io::{BufRead, BufReader};
    use std::process::Stdio;

    for is_killed in [false, true] {
        let dir = TestDir::new();
        let mut command =
            dir.command(&["run", "maelstrom/echo", "--set", "maelstrom.log_stderr=true"]);
        command
            .args(is_killed.then_some("--set=maelstrom.step_limit=1h"))
            .arg("--bin")
            .arg(example("test-node"))
            .env("NODE_BUG", "forks")
            .env("NODE_SURVIVED", dir.path("survived"));
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let line = BufReader::new(child.stderr.take().unwrap()).lines().nth(1).unwrap().unwrap();
        if is_killed {
            child.kill().unwrap();
        }
        child.wait().unwrap();
        for pid in after_label("n0: pids", &line).split(' ') {
            while std::fs::read_link(format!("/proc/{pid}/exe")).is_ok() {
                std::thread::sleep(crate::cli::support::POLL_INTERVAL);
            }
            assert!(!dir.path("survived").exists(), "{pid} was not killed");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn runs_repeat_unless_the_program_differs() {
    let dir = TestDir::new();
    let digest = |seed| {
        run(&dir, "", &format!("run maelstrom/echo --json --seed {seed}")).json()["digest"].take()
    };
    assert_eq!(digest(1), digest(1));
    assert_ne!(digest(1), digest(2));
    assert!(
        run(&dir, "garbles", "run maelstrom/echo --twice").out.contains("violated: deterministic")
    );
}

#[test]
fn a_real_time_run_is_marked_and_not_repeated() {
    let (dir, scenario) = (TestDir::new(), "maelstrom/echo --set duration=500ms");
    let out = run(&dir, "real-time", &format!("sweep {scenario} --seeds 0")).out;
    assert!(out.contains("not repeatable") && out.contains("0 seeds run twice"), "{out}");
    assert!(run(&dir, "real-time", &format!("trace {scenario}")).err.contains("not repeatable"));
    for command in ["shrink", "explore", "run --twice"] {
        let err = run(&dir, "real-time", &format!("{command} maelstrom/echo")).exits(2).err;
        assert!(err.contains("does not use the lockstep extension"), "{err}");
    }
}

#[test]
#[cfg(unix)]
#[ignore = "full tier"]
fn a_run_that_lagged_fails_only_if_it_violated_safety() {
    let dir = TestDir::new();
    let line = "run maelstrom/echo --no-trace --set duration=2s";
    for (flags, excused) in [
        ("", ""),
        (" --set limits.in_flight=100", "which may have caused message_storm"),
        (" --set 'expect=[{throughput_at_least=\"1000/s\"}]'", "caused throughput_at_least"),
    ] {
        let out = run(&dir, "real-time-stalls", &format!("{line}{flags}")).exits(3).out;
        let words = Vec::from_iter(out.split_whitespace()).join(" ");
        assert!(words.contains("it lagged by") && words.contains(excused), "{out}");
    }
    let out = run(&dir, "real-time-stalls-and-garbles", line).exits(1).out;
    assert!(out.contains("valid_history violated") && out.contains("lagged far behind"), "{out}");
}

#[test]
#[ignore = "full tier"]
fn printed_commands_name_the_program() {
    let (dir, bug) = (TestDir::new(), "unreplicated");
    for (command, label) in [
        ("sweep --seeds 0", "minimal:"),
        ("shrink --runs 5", "minimal:"),
        ("explore", "reproduce:"),
    ] {
        let out = run(&dir, bug, &format!("{command} maelstrom/g-set")).exits(1).out;
        assert!(
            rerun(&dir, bug, after_label(label, &out)).exits(1).out.contains("did not converge")
        );
        assert_ne!(rerun(&dir, "", after_label(label, &out)).code, Some(1));
    }
    assert!(run(&dir, "", "trace maelstrom/echo").exits(0).out.contains("Request#1"));
    run(&dir, "exits", "run maelstrom/echo").exits(1);
    dir.run_line("replay results/maelstrom-echo/latest").exits(0);
}

#[test]
#[ignore = "full tier"]
fn only_the_command_line_names_a_program() {
    let dir = TestDir::new();
    run(&dir, "", "sweep maelstrom/echo --seeds 0..2 --shard 1/1 --out shard").exits(0);
    run(&dir, "", "merge shard").exits(0);
    run(&dir, "", "run ping.toml").exits(2);
    for (line, text) in [
        ("run maelstrom/echo", "add --bin PROGRAM"),
        ("merge shard", "add --bin PROGRAM"),
        ("run maelstrom/echo --set maelstrom.bin=x", "unknown key"),
        ("run maelstrom/echo --bin missing", "cannot run missing"),
        ("run maelstrom/echo --bin shard", "not a file"),
        ("run maelstrom/echo --set cluster.servers=101", "at most 100"),
        ("run maelstrom/echo --set maelstrom.workload=txn-list-append", "isolation level"),
    ] {
        let err = dir.run_line(line).exits(2).err;
        assert!(err.contains(text), "{err}");
    }
}

#[test]
fn a_binding_applies_only_to_its_thread_and_scope() {
    let plan = load(&Request::of("maelstrom/echo"), &[ENTRY]).unwrap().plan;
    let violations = || (ENTRY.run)(&plan, 1, &RunOptions::QUIET).head.violations;
    let is_unbound = || violations()[0].message.contains("has no program");
    Program::new(example("test-node")).unwrap().bind(|| {
        assert_eq!(violations(), []);
        assert!(std::thread::scope(|scope| scope.spawn(is_unbound).join().unwrap()));
    });
    assert!(is_unbound());
}

#[test]
#[ignore = "full tier"]
fn an_error_reply_is_shown() {
    let output = run(&TestDir::new(), "read-only", "run maelstrom/lin-kv --no-trace");
    assert!(output.out.contains("a node returned error 10 (no text)"), "{}", output.out);
}
