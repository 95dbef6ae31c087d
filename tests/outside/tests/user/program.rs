//! Tests that a user's own binary has the subcommands and exit codes of `rehearsal`.

use std::process::{Command, Output};

const CRASHES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/scenarios/crashes.toml");

/// Runs the binary in a temporary directory, asserts its exit code, and returns its standard
/// output.
fn run(args: &[&str], code: i32) -> String {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut program = Command::new(env!("CARGO_BIN_EXE_rehearsal-outside"));
    let Output { status, stdout, stderr } =
        program.args(args).current_dir(&folder).output().expect("the program starts");
    let (out, err) = (String::from_utf8_lossy(&stdout), String::from_utf8_lossy(&stderr));
    assert_eq!(status.code(), Some(code), "{args:?}\n{out}\n{err}");
    out.into_owned()
}

#[test]
fn own_scenarios_are_run_and_swept() {
    assert!(run(&["run", CRASHES], 0).starts_with("PASS  Register: the server crashes twice"));
    let swept = run(&["sweep", CRASHES, "--seeds", "0..20"], 0);
    assert!(swept.contains("\n20 passed"), "{swept}");
}

#[test]
#[ignore = "full tier"]
fn failure_reports_name_this_binary() {
    let output = run(&["run", CRASHES, "--bug", "writes-again", "--seed", "1"], 1);
    assert!(output.contains("violated: written_once\n"), "{output}");
    assert!(output.contains("reproduce:    rehearsal-outside run "), "{output}");
    run(&["sweep", CRASHES, "--bug", "writes-again", "--seeds", "0..5"], 1);
    run(&["run", "nowhere.toml"], 2);
}

#[test]
#[ignore = "full tier"]
fn own_protocols_are_listed_with_the_bundled_ones() {
    let protocols = run(&["list", "protocols"], 0);
    assert!(protocols.starts_with("register "), "{protocols}");
    assert!(protocols.contains("\nraft ") && protocols.contains("\nping "), "{protocols}");
    assert!(run(&["list", "bugs"], 0).contains("writes-again"));
    assert!(run(&["schema", "--reference"], 0).contains("`[register]`"));
    run(&["run", "raft/steady-state"], 0);
    let starter = run(&["new", "register", "--out", "-"], 0);
    assert!(starter.contains("schema --reference"), "{starter}");
}
