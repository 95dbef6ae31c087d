//! Tests closed pipes, a full disk behind stdout, and colour when the output is not a terminal.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use crate::cli::support::{CommandOutput, TestDir};

#[test]
#[ignore = "full tier"]
fn a_closed_stdout_is_not_an_error() {
    let dir = TestDir::new();
    let cases: [(&[&str], i32); 9] = [
        (&["--help"], 0),
        (&["list", "scenarios"], 0),
        (&["list", "properties"], 0),
        (&["schema"], 0),
        (&["new", "raft", "--out", "-"], 0),
        (&["run", "ping.toml"], 0),
        (&["run", "ping.toml", "--json", "--bug", "stale-answer"], 1),
        (&["run", "ping.toml", "--bug", "stale-answer"], 1),
        (&["sweep", "ping.toml", "--seeds", "0..3", "--bug", "stale-answer"], 1),
    ];
    for (args, code) in cases {
        let mut child = dir
            .command(args)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program starts");
        drop(child.stdout.take());
        let output = CommandOutput::of(&child.wait_with_output().unwrap()).exits(code);
        assert_eq!(output.err, "", "{args:?}");
    }
}

#[test]
fn closing_stdout_after_one_line_is_not_an_error() {
    let dir = TestDir::new();
    let mut child = dir.command(&["schema"]).stdout(Stdio::piped()).spawn().unwrap();
    let mut line = String::new();
    let mut reader = BufReader::with_capacity(1, child.stdout.take().unwrap());
    reader.read_line(&mut line).unwrap();
    drop(reader);
    assert_eq!(line, "{\n");
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

#[test]
fn a_closed_stderr_changes_no_exit_code() {
    let dir = TestDir::new();
    for (args, code) in [(["run", "missing.toml"], 2), (["script", "missing.txt"], 2)] {
        let mut child = dir.command(&args).stderr(Stdio::piped()).spawn().unwrap();
        drop(child.stderr.take());
        assert_eq!(child.wait().unwrap().code(), Some(code), "{args:?}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_write_error_on_stdout_is_reported() {
    let dir = TestDir::new();
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    let mut command = dir.command(&["run", "ping.toml"]);
    let output =
        CommandOutput::of(&command.stdout(full).stderr(Stdio::piped()).output().unwrap()).exits(2);
    assert!(
        output.err.contains("cannot write to standard output: no space left"),
        "{}",
        output.err
    );
}

#[test]
fn piped_output_has_no_colour_unless_forced() {
    let dir = TestDir::new();
    let cases: [&[&str]; 4] = [
        &["run", "ping.toml", "--bug", "stale-answer"],
        &["run", "missing.toml"],
        &["run", "--seed", "abc"],
        &["list", "properties"],
    ];
    for args in cases {
        let plain = dir.run(args);
        assert!(!plain.out.contains('\x1b') && !plain.err.contains('\x1b'), "{args:?}");
        let output = |variables: &[(&str, &str)]| {
            let mut command = dir.command(args);
            CommandOutput::of(&command.envs(variables.iter().copied()).output().unwrap())
        };
        let forced = output(&[("CLICOLOR_FORCE", "1")]);
        assert!(format!("{}{}", forced.out, forced.err).contains('\x1b'), "{args:?}");
        let without = output(&[("NO_COLOR", "1")]);
        assert!(!without.out.contains('\x1b') && !without.err.contains('\x1b'), "{args:?}");
    }
}
