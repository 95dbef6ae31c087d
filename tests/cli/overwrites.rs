//! No output replaces an input, another output or a file of a different kind.

use std::fs;
use std::os::unix::fs::symlink;

use crate::cli::support::{PING, TestDir};

const HISTORY: &str = "{:process 0, :type :invoke, :f :write, :value 1}\n\
                       {:process 0, :type :ok, :f :write, :value 1}\n";

const USER_FILES: [&str; 9] = [
    HISTORY,
    PING,
    "<!DOCTYPE html><html><title>My rehearsal notes</title></html>",
    "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"pytest\"/>",
    "{\"displayTimeUnit\":\"ns\",\"traceEvents\":[\n]}",
    "{\"id\":0,\"name\":\"mine\"}",
    "        time  cost\n          5s  12\n",
    "# Planted bugs\n\nMy notes.\n",
    "# A counterexample: mine\nprotocol = \"ping\"\n",
];

/// Commands that write different kinds of file, without the file name.
const WRITERS: [&str; 4] = [
    "check history.edn --html",
    "trace t/bug.toml --out",
    "sweep t/bug.toml --seeds 0 --no-shrink --junit",
    "shrink t/bug.toml --runs 2 --out",
];

fn setup() -> TestDir {
    let dir = TestDir::new();
    dir.write("history.edn", HISTORY);
    dir.write("t/bug.toml", format!("bug = \"stale-answer\"\n{PING}"));
    dir
}

#[track_caller]
fn accepted(dir: &TestDir, line: &str) {
    let output = dir.run_line(line);
    assert!(matches!(output.code, Some(0 | 1)), "{line}: {}", output.err);
}

#[track_caller]
fn refused(dir: &TestDir, line: &str, file: &str, reason: &str) {
    let state = || (fs::read(dir.path(file)).ok(), dir.tree("."));
    let before = state();
    let output = dir.run_line(line).exits(2);
    assert!(output.err.contains(reason) && output.out.is_empty(), "{line}: {output:?}");
    assert_eq!(state(), before, "{line}");
}

#[test]
#[ignore = "full tier"]
fn user_files_are_not_replaced() {
    let dir = setup();
    for text in USER_FILES {
        dir.write("mine", text);
        for line in WRITERS.into_iter().chain(["report t --out"]) {
            refused(&dir, &format!("{line} mine"), "mine", "written by rehearsal");
        }
        refused(&dir, "new ping --out mine", "mine", "already exists");
    }
}

#[test]
#[ignore = "full tier"]
fn an_output_replaces_only_its_own_kind() {
    let dir = setup();
    for line in WRITERS {
        dir.write("out", "");
        for target in ["out", "out", "-"] {
            accepted(&dir, &format!("{line} {target}"));
        }
        for other in WRITERS.into_iter().filter(|other| *other != line) {
            refused(&dir, &format!("{other} out"), "out", "written by rehearsal");
        }
    }
    assert!(!dir.path("-").exists());
    for format in ["jsonl", "chrome", "shiviz", "columns", "columns --from 1h", "jsonl"] {
        accepted(&dir, &format!("trace t/bug.toml --out trace --format {format}"));
    }
}

#[test]
fn an_input_of_the_same_kind_is_not_replaced() {
    let dir = setup();
    accepted(&dir, "shrink t/bug.toml --runs 2 --out t/base.toml");
    dir.write("t/middle.toml", "extends = \"base.toml\"\n");
    dir.write("top.toml", "extends = \"t/middle.toml\"\n[workload]\nrecorded = \"at.csv\"\n");
    dir.write("at.csv", "at\n1ms\n");
    symlink("t/base.toml", dir.path("soft")).unwrap();
    fs::hard_link(dir.path("t/base.toml"), dir.path("hard")).unwrap();
    for file in ["t/../t/base.toml", "soft", "hard", "at.csv"] {
        refused(&dir, &format!("shrink top.toml --out {file}"), file, "is an input");
    }
}

#[test]
fn two_outputs_cannot_share_a_path() {
    let dir = setup();
    symlink("x", dir.path("link")).unwrap();
    for outputs in ["x --out ./x", "x --out t/../x/below", "link --out x", "results"] {
        refused(&dir, &format!("sweep ping.toml --seeds 0 --junit {outputs}"), "x", "same path");
    }
}

#[test]
#[ignore = "full tier"]
fn every_file_in_an_output_folder_is_protected() {
    for line in [
        "run t/bug.toml --history --json",
        "compare t/bug.toml --set-b duration=1s --seeds 0 --json",
        "sweep t/bug.toml --seeds 0 --no-shrink",
        "hunt stale-answer --seeds 0 --no-shrink",
        "man",
    ] {
        let (dir, line) = (setup(), format!("{line} --out out"));
        accepted(&dir, &line);
        for file in dir.tree("out").iter().map(|name| format!("out/{name}")) {
            let Ok(ours) = fs::read(dir.path(&file)) else { continue };
            if !file.ends_with("journal.jsonl") {
                dir.write(&file, HISTORY);
                refused(&dir, &line, &file, "written by rehearsal");
                dir.write(&file, ours);
            }
        }
        accepted(&dir, &line);
    }
    let dir = setup();
    dir.write("t/validation.md", b"caf\xe9");
    refused(&dir, "validate kernel --out t", "t/validation.md", "not UTF-8");
    dir.write("results/t-bug/latest", "my notes");
    refused(&dir, "run t/bug.toml", "results/t-bug/latest", "latest is a file");
}

#[test]
fn a_sweep_keeps_its_baseline() {
    let dir = setup();
    accepted(&dir, "sweep ping.toml --seeds 0");
    let baseline = dir.tree(".").into_iter().find(|name| name.ends_with("sweep.json")).unwrap();
    let before = dir.read(&baseline);
    accepted(&dir, &format!("sweep ping.toml --seeds 0..2 --against {baseline}"));
    assert_eq!(dir.read(&baseline), before);
    assert!(dir.read(&baseline.replace("sweep.json", "sweep-new.json")).contains("[0,2]"));
}
