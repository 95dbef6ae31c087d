//! Checks that Ctrl-C gives exit code 130 and leaves no partially written files.

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::Stdio;

use crate::cli::support::{TestDir, interrupt, wait_until};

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

/// Interrupts 24 runs, each once it has created a given number of its files and folders.
#[test]
fn an_interrupt_at_any_time_leaves_all_results_or_none() {
    let dir = TestDir::new();
    dir.run(&["run", "ping.toml", "--out", "whole"]).exits(0);
    let whole = dir.tree("whole");
    // A run cannot end before its interrupt, because its output goes to a full socket.
    let (mut full, _reader) = UnixStream::pair().unwrap();
    full.set_nonblocking(true).unwrap();
    while full.write(&[0]).is_ok() {}
    full.set_nonblocking(false).unwrap();
    for created in (0..=whole.len()).cycle().take(24) {
        let mut command = dir.command(&["run", "ping.toml"]);
        command.stdout(OwnedFd::from(full.try_clone().unwrap())).stderr(Stdio::null());
        let mut child = command.spawn().expect("the program starts");
        wait_until(&mut child, || dir.tree("results").len() >= created);
        // In a shell's background job, SIGINT is ignored until the handler is installed.
        while child.try_wait().unwrap().is_none() {
            interrupt(&child);
        }
        let status = child.wait().unwrap();
        // A signal that arrives before the handler is installed kills the process without an exit
        // code.
        assert!(status.code().map_or(created == 0, |code| code == 130), "{status}");
        let left = dir.tree("results");
        assert!(left.is_empty() || left == whole, "after {created}, {status}: {left:#?}");
        assert!(!dir.tree(".").iter().any(|path| path.contains(".tmp")), "after {created}");
        let _ = std::fs::remove_dir_all(dir.path("results"));
    }
}
