//! Checks that Ctrl-C gives exit code 130 and leaves no partially written files.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::thread::sleep;
use std::time::Duration;

use crate::cli::support::{TestDir, interrupt};

/// A long scenario that prints a warning when it is loaded. Tests wait for the warning before they
/// interrupt it.
const LONG_WITH_WARNING: &str = "\
protocol = \"ping\"
duration = \"10h\"

[workload]
rate = \"100/s\"

[[fault]]
at = \"1001h\"
crash = \"n1\"
";

#[test]
fn an_interrupted_command_exits_with_130_and_leaves_nothing() {
    let cases: [&[&str]; 2] = [&["run", "long.toml"], &["run", "long.toml", "--json", "--twice"]];
    for args in cases {
        let dir = TestDir::new();
        dir.write("long.toml", LONG_WITH_WARNING);
        let mut command = dir.command(args);
        let mut child = command
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program starts");
        let mut stderr = BufReader::new(child.stderr.take().unwrap());
        let mut line = String::new();
        stderr.read_line(&mut line).unwrap();
        assert!(line.starts_with("warning: "), "{line}");
        sleep(Duration::from_millis(100));
        assert!(child.try_wait().unwrap().is_none(), "{args:?} ended early");
        interrupt(&child);
        let rest: Vec<String> = stderr.lines().map_while(Result::ok).collect();
        let output = child.wait_with_output().unwrap();
        assert_eq!(output.status.code(), Some(130), "{args:?}: {rest:?}");
        assert_eq!(rest.last().map(String::as_str), Some(INTERRUPTED), "{args:?}");
        assert!(output.stdout.is_empty(), "{args:?}");
        assert_eq!(dir.tree("results"), Vec::<String>::new(), "{args:?}");
    }
}

const INTERRUPTED: &str = "interrupted; no partial files were written";

/// Sends the interrupt at 24 points of a short run, including while it writes its results.
#[test]
fn an_interrupt_at_any_time_leaves_all_results_or_none() {
    let dir = TestDir::new();
    let begun = std::time::Instant::now();
    dir.run(&["run", "raft.toml", "--out", "whole"]).exits(0);
    let length = begun.elapsed();
    let whole = dir.tree("whole");
    let mut ends = Vec::new();
    for round in 1..=24 {
        let mut command = dir.command(&["run", "raft.toml"]);
        let mut child = command
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("the program starts");
        sleep(length * round / 20);
        interrupt(&child);
        let status = child.wait().unwrap();
        // A signal that arrives before the handler is installed kills the process without an exit
        // code.
        assert!(matches!(status.code(), Some(0 | 130) | None), "{status}");
        ends.push(status.code());
        let left = dir.tree("results");
        assert!(left.is_empty() || left == whole, "round {round}, {status}: {left:#?}");
        assert!(!dir.tree(".").iter().any(|path| path.contains(".tmp")), "round {round}");
        let _ = std::fs::remove_dir_all(dir.path("results"));
    }
    assert!(ends.contains(&Some(130)) || ends.contains(&None), "{ends:?}");
}
