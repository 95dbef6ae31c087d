//! Measures the CPU time of every protocol's starter scenario, with and without its trace, at its
//! own duration and at ten times that: `cargo bench --profile release --bench starters [NAME]...`.
//!
//! It exits with 1 if a starter misses a target of `docs/guides/performance.md`. It needs bash.

use std::path::Path;
use std::process::{Command, ExitCode};

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Request, load};
use rehearsal_test_support::bench::print_line;

const REPETITIONS: usize = 3;

/// Runs the program, and returns its user plus system time in seconds.
fn cpu_time(folder: &Path, args: &[&str]) -> f64 {
    let mut bash = Command::new("bash");
    bash.args(["-c", r#"time "$0" "$@" 2>&1"#, env!("CARGO_BIN_EXE_rehearsal")]).args(args);
    bash.env("TIMEFORMAT", "%U %S").env("LC_ALL", "C").current_dir(folder);
    let output = bash.output().expect("bash is installed");
    assert!(matches!(output.status.code(), Some(0 | 1 | 3)), "{args:?}: {output:?}");
    let times = String::from_utf8_lossy(&output.stderr);
    times.split_whitespace().map(|time| time.parse::<f64>().expect("bash prints numbers")).sum()
}

/// The least time without and with a trace, for the starter and for ten times its duration.
fn measure(protocol: &str) -> [[f64; 2]; 2] {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("starter.toml").display().to_string();
    cpu_time(folder.path(), &["new", protocol, "--out", &file]);
    let duration = load(&Request::of(&file), CATALOG).expect("the starter is valid").plan.duration;
    [duration, duration * 10].map(|duration| {
        let args = ["run", &file, &format!("--set=duration={duration}"), "--no-trace"];
        [&args[..], &args[..3]].map(|args| {
            (0..REPETITIONS).map(|_| cpu_time(folder.path(), args)).fold(f64::INFINITY, f64::min)
        })
    })
}

fn main() -> ExitCode {
    let (flags, mut names): (Vec<_>, Vec<_>) =
        std::env::args().skip(1).partition(|arg| arg.starts_with('-'));
    // `cargo test` omits this flag.
    if !flags.iter().any(|flag| flag == "--bench") {
        return ExitCode::SUCCESS;
    }
    if names.is_empty() {
        names.extend(CATALOG.iter().map(|entry| entry.name.to_owned()));
    }
    let (raft, mut exit) = (measure("raft"), ExitCode::SUCCESS);
    print_line("starter             CPU ms  /untraced  /raft  10x untraced  10x traced");
    for name in names {
        let [[untraced, traced], long] = if name == "raft" { raft } else { measure(&name) };
        let (tracing, relative) = (traced / untraced, traced / raft[0][1]);
        let growth = [long[0] / untraced, long[1] / traced];
        let mut line = format!(
            "{name:18} {:7.0} {tracing:10.1} {relative:6.1} {:13.1} {:11.1}",
            traced * 1e3,
            growth[0],
            growth[1]
        );
        if (tracing > 8.0 && relative > 2.0) || growth.iter().any(|ratio| *ratio > 15.0) {
            line += "  misses a target";
            exit = ExitCode::FAILURE;
        }
        print_line(&line);
    }
    exit
}
