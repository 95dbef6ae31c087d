//! `--bin` and `grade`, with WASI modules and Go programs.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::cli::support::{CommandOutput, TestDir, repository, words};

const ECHO: &str = r#"
protocol = "maelstrom"
duration = "7s"
maelstrom.workload = "echo"
cluster.servers = 2
network.latency = "1ms"
workload.rate = "5/s"
expect = [{ valid_history = true }, { error_rate_at_most = 0 }]
"#;

/// One request at a time, with a round trip of 2 ms.
const IDS: &str = r#"
protocol = "maelstrom"
duration = "2s"
maelstrom.workload = "unique-ids"
cluster.servers = 2
network.latency = "1ms"
workload = { users = 1, think = "50ms" }
expect = [{ valid_history = true }]
"#;

const STARTER: &str = include_str!("../../scenarios/exercises/broadcast_starter.go");

/// The broadcast starter, completed by sending all messages again at every tick.
fn solution() -> String {
    let task = "// Your task: send again what a peer may have missed.";
    let resend = r#"for _, peer := range b.Peers { b.Send(peer, "gossip", Fields{"messages": b.messages}) }"#;
    STARTER.replace(task, resend)
}

/// Builds a file of `tests/nodes/wasi` as `node.wasm`, and returns the module.
fn compile(dir: &TestDir, line: &str, source: &str) -> Vec<u8> {
    let line = words(line);
    let mut command = Command::new(&line[0]);
    command.args(&line[1..]).arg("-o").arg(dir.path("node.wasm"));
    command.arg(repository().join("tests/nodes/wasi").join(source));
    let output = command.envs([("GOOS", "wasip1"), ("GOARCH", "wasm")]).output();
    CommandOutput::of(&output.expect("the compiler is installed")).exits(0);
    fs::read(dir.path("node.wasm")).unwrap()
}

/// Runs the echo scenario with one of the behaviours of `traps.go`.
fn run_trap(dir: &TestDir, module: &[u8], name: &str, flags: &str) -> CommandOutput {
    let placeholder = b"<name of a trap>";
    let at = module.windows(placeholder.len()).position(|bytes| bytes == placeholder).unwrap();
    let name = format!("{name:16}");
    dir.write("node.wasm", [&module[..at], name.as_bytes(), &module[at + name.len()..]].concat());
    dir.write("echo.toml", ECHO);
    dir.run_line(format!("run echo.toml --bin node.wasm --json --no-trace {flags}").trim_end())
}

#[test]
#[ignore = "full tier"]
fn go_programs_repeat_despite_the_traps() {
    let dir = TestDir::new();
    let module = compile(&dir, "go build -trimpath", "traps.go");
    let run = |name, flags| run_trap(&dir, &module, name, flags).exits(0).json();
    for name in ["log file", "data file", "isolation", "signal", "lockstep"] {
        run(name, "--twice");
    }
    run("large log", "--set maelstrom.step_limit=20s");
    assert!(!dir.path("written-by-node").exists());
    for (name, latency_ms) in [("timers", 252), ("clock wait", 52)] {
        let max = run(name, "--twice")["latency_ns"]["max"].as_u64().unwrap() / 1_000_000;
        assert!(max.abs_diff(latency_ms) <= 2, "{name}: {max}");
    }
    // Each life checks that its files start empty.
    let crashes = r#"--set 'fault=[{at="1s",every="2s",restart_after="1s",crash="n1"}]' --set 'expect=[{valid_history=true}]'"#;
    assert_eq!(run("data file", crashes)["digest"], run("data file", crashes)["digest"]);
}

#[test]
#[ignore = "full tier"]
fn a_failing_module_gets_a_clear_message() {
    let dir = TestDir::new();
    let module = compile(&dir, "go build -trimpath", "traps.go");
    let violation =
        |module, name| run_trap(&dir, module, name, "").exits(1).json()["violations"][0].take();
    for (name, property, text) in [
        ("flag loop", "node_responsive", "no preemption"),
        ("flag loop", "node_responsive", "entering the loop"),
        ("memory", "node_alive", "may use 256 MiB"),
        ("panic", "node_alive", "exited with code 2: panic: on purpose"),
        ("exit", "node_alive", "exited with code 7"),
        ("stdout", "node_protocol", "logs belong on stderr"),
        ("idle", "node_protocol", "did not start with an init_ok"),
        ("flood", "node_protocol", "over 16 MiB"),
        ("clock loop", "node_responsive", "polled the clock for 5s"),
    ] {
        let found = violation(&module, name);
        assert!(found["property"] == property && found.to_string().contains(text), "{found}");
    }
    let stripped = compile(&dir, "go build -trimpath -ldflags=-s", "traps.go");
    let found = violation(&stripped, "signal");
    assert!(found["message"].as_str().unwrap().contains("signal.Notify"), "{found}");
}

#[test]
#[ignore = "full tier"]
fn rust_and_c_run_in_virtual_time() {
    for (compiler, source) in [
        ("rustc --edition 2024 --target wasm32-wasip1 -D warnings", "ids.rs"),
        ("clang --target=wasm32-wasi -Wall -Wextra -Werror", "ids.c"),
    ] {
        let dir = TestDir::new();
        compile(&dir, compiler, source);
        dir.write("ids.toml", IDS);
        let run = dir.run_line("run ids.toml --bin node.wasm --json --twice").exits(0).json();
        assert_eq!(run["latency_ns"]["p50"].as_u64().unwrap() / 1_000_000, 22, "{source}");
    }
}

#[test]
fn a_file_that_is_not_a_module_is_refused() {
    let dir = TestDir::new();
    dir.write("node.wasm", b"\x7fELF");
    let err = dir.run_line("run maelstrom/echo --bin node.wasm").exits(2).err;
    assert!(err.contains("not WebAssembly"), "{err}");
}

#[test]
#[ignore = "full tier"]
fn a_module_that_is_not_a_wasi_command_is_refused() {
    let dir = TestDir::new();
    let importing = |module: &str| {
        let size = u8::try_from(module.len()).unwrap();
        let types = b"\0asm\x01\0\0\0\x01\x04\x01\x60\0\0";
        [types, &[2, size + 6, 1, size][..], module.as_bytes(), b"\x01f\0\0"].concat()
    };
    for (module, text) in [
        (b"\0asm\x01\0\0\0\x01".to_vec(), "not valid WebAssembly"),
        (b"\0asm\x0d\0\x01\0".to_vec(), "component"),
        (b"\0asm\x01\0\0\0".to_vec(), "exports `_start`"),
        (importing("gojs"), "use GOOS=wasip1"),
        (importing("env"), "imports `env.f`"),
    ] {
        dir.write("node.wasm", module);
        let err = dir.run_line("run maelstrom/echo --bin node.wasm").exits(2).err;
        assert!(err.contains(text), "{err}");
    }
}

#[test]
#[ignore = "full tier"]
fn a_go_package_is_built_again_after_any_change() {
    let dir = TestDir::new();
    let with_delay = |delay: &str| {
        dir.write("lab/delay/delay.go", format!("package delay\nconst Tick = {delay}"));
    };
    dir.write("lab/go.mod", "module lab\ngo 1.21");
    dir.write("lab/cmd/node/main.go", solution().replace("const tickInterval", "const _"));
    dir.write(
        "lab/cmd/node/tick.go",
        "package main\nimport \"lab/delay\"\nconst tickInterval = delay.Tick",
    );
    let sweep = "sweep maelstrom/broadcast --bin lab/cmd/node --seeds 0..2 --no-shrink --resume";
    with_delay("1e12");
    dir.run_line(sweep).exits(1);
    with_delay("2e9");
    dir.run_line(sweep).exits(0);
    let digest = |program: &str| {
        let line = format!("run maelstrom/broadcast --json --no-trace --bin {program}");
        dir.run_line(&line).exits(0).json()["digest"].take()
    };
    let first = digest("lab/cmd/node");
    fs::rename(dir.path("lab"), dir.path("moved")).unwrap();
    assert_eq!(digest("moved/cmd/node/main.go"), first);
}

#[test]
#[ignore = "full tier"]
fn real_time_is_offered_only_if_the_native_build_works() {
    let dir = TestDir::new();
    let line = "run maelstrom/broadcast --bin node.go --set fault=[] --set duration=1s --set maelstrom.recovery=100ms";
    let native = STARTER.replace("\"time\"", "\"time\"\n\"syscall\"") + "var _ = syscall.Flock";
    dir.write("node.go", &native);
    let err = dir.run_line(line).exits(2).err;
    assert!(err.contains("undefined: syscall.Flock") && err.contains("real_time=true"), "{err}");
    // The verdict of a real-time run depends on the machine's load.
    let out = dir.run_line(&format!("{line} --set maelstrom.real_time=true")).out;
    assert!(out.contains("not repeatable") && !out.contains("node_alive"), "{out}");
    dir.write("node.go", native + "\nvar _ = missing");
    let err = dir.run_line(line).exits(2).err;
    assert!(err.contains("undefined: missing") && !err.contains("real_time"), "{err}");
}

#[test]
#[ignore = "full tier"]
fn go_starters_run_and_fail_their_labs() {
    let dir = TestDir::new();
    for lab in ["broadcast", "register", "raft"] {
        dir.run_line(&format!("exercise {lab}-lab --language go --out {lab}")).exits(0);
        let out = dir.run_line(&format!("grade {lab}-lab {lab} --isolated")).exits(1).out;
        assert!(!out.contains("node_") && !out.contains("cannot run"), "{out}");
    }
}

#[test]
#[ignore = "full tier"]
fn go_submissions_are_built_separately() {
    let dir = TestDir::new();
    let solution = solution();
    let (library, main) = solution.split_at(solution.find("func main").unwrap());
    let main = format!("package main\n{main}");
    dir.write("class/a/node.go", library);
    dir.write("class/a/main.go", &main);
    // Two students' uploads in one folder, with the same declarations.
    for (student, library) in [("b_100", library), ("c_200", "package main\nsyntax error")] {
        dir.write(&format!("class/{student}_301_node.go"), library);
        dir.write(&format!("class/{student}_302_main.go"), &main);
    }
    dir.write("class/d/node.py", "open('escaped', 'w')");
    dir.write("class/e/node.go", "#!/bin/sh\ntouch escaped");
    dir.write("class/f/node.go", STARTER);
    dir.write("class/f/work.zip", "PK");
    let report = dir.run_line("grade broadcast-lab class --isolated --json").exits(3).json();
    let students = report["students"].as_array().unwrap().iter();
    let rows: Value = students.map(|one| json!([one["submission"], one["score"]])).collect();
    let flagged = json!(["unreadable", 0]);
    assert_eq!(rows, json!([["found", 3], ["found", 3], ["found", 0], flagged, flagged, flagged]));
    assert!(report.to_string().contains("syntax error") && !dir.path("escaped").exists());
}
