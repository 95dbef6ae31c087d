//! `--bin`, with Python and JavaScript programs.

use crate::cli::support::{CommandOutput, TestDir, after_label, repository, words};

/// One request at a time, with a round trip of 2 ms.
const IDS: &str = r#"
protocol = "maelstrom"
duration = "2s"
maelstrom.workload = "unique-ids"
cluster.servers = 1
network.latency = "1ms"
workload = { users = 1, think = "50ms" }
expect = [{ valid_history = true }]
"#;

fn run(file: &str, style: &str, flags: &str) -> CommandOutput {
    let dir = TestDir::new();
    dir.write("ids.toml", IDS);
    let mut command = dir.command(&["run", "ids.toml", "--bin"]);
    command.arg(repository().join("tests/nodes").join(file)).args(words(flags));
    CommandOutput::of(&command.env("NODE_STYLE", style).output().unwrap())
}

#[test]
#[ignore = "full tier"]
fn every_style_of_io_repeats_in_virtual_time() {
    for (file, styles, latency_ms) in [
        ("styles.py", "loop bytes fileinput poll selector executor pipes callback", 22),
        ("styles.py", "lockstep", 2),
        ("styles.mjs", "readline data iterator", 22),
        ("styles.mjs", "sync", 2),
    ] {
        for style in styles.split(' ') {
            let [first, second] =
                ["--json", "--json --twice"].map(|flags| run(file, style, flags).exits(0).json());
            assert_eq!(first["digest"], second["digest"], "{style}");
            assert_eq!(
                first["latency_ns"]["p50"].as_u64().unwrap() / 1_000_000,
                latency_ms,
                "{style}"
            );
        }
    }
}

#[test]
#[ignore = "full tier"]
fn threads_run_in_real_time_and_exceptions_are_shown() {
    for (file, exception) in [("styles.py", "KeyError"), ("styles.mjs", "TypeError")] {
        // A run that the machine stalled has no verdict, so wait for one that has.
        let mut runs = (0..100).map(|_| run(file, "threads", "--no-trace"));
        let decided = runs.find(|run| run.code != Some(3) || !run.out.contains("lagged"));
        assert!(decided.expect("every run lagged").exits(0).out.contains("not repeatable"));
        assert!(run(file, "threads", "--twice").exits(2).err.contains("uses threads"));
        let out = run(file, "unknown", "--no-trace").exits(1).out;
        assert!(out.contains("n1 exited with code 1") && out.contains(exception), "{out}");
    }
}

#[test]
#[ignore = "full tier"]
fn broadcast_fails_without_retries_and_passes_with_them() {
    let dir = TestDir::new();
    let install = |file: &str| {
        let source = repository().join(file);
        dir.write("node", std::fs::read(source).unwrap());
    };
    let sweep = "sweep maelstrom/broadcast --bin node --seeds 0..20 --failures 1 --resume";
    install("scenarios/exercises/broadcast_starter.py");
    let out = dir.run_line(sweep).exits(1).out;
    assert!(out.contains("20 failed"), "{out}");
    let minimal = after_label("minimal:", &out).replacen("rehearsal run", "run --json", 1);
    assert_eq!(dir.run_line(&minimal).exits(1).json()["operations"]["called"], 1);
    // Replace the program with a correct one. The sweep must run it, and not reuse the old results.
    install("examples/labs/broadcast.py");
    dir.run_line(&minimal).exits(0);
    dir.run_line(sweep).exits(0);
}

#[test]
#[ignore = "full tier"]
fn the_launcher_replaces_the_read_only_clock_of_node_18() {
    let dir = TestDir::new();
    dir.write("ids.toml", IDS);
    dir.write("v18.cjs", "Object.freeze(Object.getPrototypeOf(performance));");
    let mut command = dir.command(&["run", "ids.toml", "--twice", "--bin"]);
    command.arg(repository().join("tests/nodes/styles.mjs"));
    command.env("NODE_STYLE", "readline").env("NODE_OPTIONS", "--require ./v18.cjs");
    CommandOutput::of(&command.output().unwrap()).exits(0);
}
