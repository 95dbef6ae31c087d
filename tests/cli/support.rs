//! Helpers that run the binary in a temporary directory and inspect its output.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

use tempfile::TempDir;

/// A scenario that passes and runs in milliseconds.
pub(crate) const PING: &str = "\
title = \"Ping: a small rehearsal\"
protocol = \"ping\"
duration = \"2s\"

[workload]
rate = \"100/s\"

[[expect]]
linearizable = true
";

/// A scenario with concurrent writes to two keys, so that checking its history takes some search.
pub(crate) const RAFT: &str = "\
title = \"Raft: a small rehearsal\"
protocol = \"raft\"
duration = \"3s\"

[cluster]
servers = 3
clients = 4

[workload]
rate = \"300/s\"
start = \"1s\"
keys = { uniform = { count = 2 } }
mix = { get = 0.5, put = 0.4, cas = 0.1 }

[[expect]]
linearizable = true
";

/// The exit code, stdout and stderr of a finished command.
#[derive(Debug)]
pub(crate) struct CommandOutput {
    pub(crate) code: Option<i32>,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl CommandOutput {
    pub(crate) fn of(output: &Output) -> CommandOutput {
        CommandOutput {
            code: output.status.code(),
            out: String::from_utf8(output.stdout.clone()).expect("stdout is text"),
            err: String::from_utf8(output.stderr.clone()).expect("stderr is text"),
        }
    }

    /// Asserts the exit code, and returns `self` for chaining.
    #[track_caller]
    pub(crate) fn exits(self, code: i32) -> CommandOutput {
        assert_eq!(self.code, Some(code), "stdout:\n{}\nstderr:\n{}", self.out, self.err);
        self
    }

    /// Returns a sweep's stdout without the timing and results paths, which differ between test
    /// runs.
    #[track_caller]
    pub(crate) fn stable_output(&self) -> String {
        if let Some((found, host)) = self.out.split_once(",\"host\":") {
            assert!(host.starts_with("{\"wall_ns\":") && host.ends_with("}}\n"), "{host}");
            return mask_result_folders(found);
        }
        let (found, last) = self.out.rsplit_once("\nresults       ").expect("a `results` line");
        let [results, took] = last.lines().collect::<Vec<_>>()[..] else { panic!("{last}") };
        assert!(results.ends_with("/sweep.json"), "{results}");
        assert!(took.starts_with("took  ") && took.contains(" seeds/s"), "{took}");
        mask_result_folders(found)
    }

    #[track_caller]
    pub(crate) fn json(&self) -> serde_json::Value {
        assert_eq!(self.out.lines().count(), 1, "one object on one line: {}", self.out);
        serde_json::from_str(&self.out).unwrap_or_else(|error| panic!("{error}: {}", self.out))
    }
}

/// Replaces the scenario folder in each results path with `*`, because its name includes the name
/// of the temporary directory.
fn mask_result_folders(text: &str) -> String {
    let mut parts = text.split(" results/");
    let first = parts.next().unwrap_or_default().to_owned();
    let rest = |part: &str| part.split_once('/').map(|(_, rest)| format!(" results/*/{rest}"));
    first + &parts.filter_map(rest).collect::<String>()
}

/// A temporary working directory for one test. It initially contains `ping.toml` and `raft.toml`.
pub(crate) struct TestDir(TempDir);

impl TestDir {
    pub(crate) fn new() -> TestDir {
        let dir = TestDir(tempfile::tempdir().expect("a temporary directory can be created"));
        dir.write("ping.toml", PING);
        dir.write("raft.toml", RAFT);
        dir
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Writes a file, creating its parent directories.
    pub(crate) fn write(&self, name: &str, text: impl AsRef<[u8]>) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().expect("the path has a parent")).unwrap();
        fs::write(path, text).unwrap();
    }

    pub(crate) fn read(&self, name: &str) -> String {
        let path = self.path(name);
        fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
    }

    /// Returns a command that runs `program` in this directory, without colour or backtrace
    /// settings.
    pub(crate) fn program(&self, program: &Path, args: &[&str]) -> Command {
        let mut command = Command::new(program);
        command.args(args).current_dir(self.0.path()).stdin(Stdio::null());
        command.env("REHEARSAL_NO_BUILD_NOTE", "1");
        for variable in ["NO_COLOR", "CLICOLOR", "CLICOLOR_FORCE", "RUST_BACKTRACE"] {
            command.env_remove(variable);
        }
        command
    }

    pub(crate) fn command(&self, args: &[&str]) -> Command {
        self.program(Path::new(env!("CARGO_BIN_EXE_rehearsal")), args)
    }

    pub(crate) fn run(&self, args: &[&str]) -> CommandOutput {
        CommandOutput::of(&self.command(args).output().expect("the program starts"))
    }

    /// Runs a command line, without the program name.
    pub(crate) fn run_line(&self, line: &str) -> CommandOutput {
        self.run(&words(line).iter().map(String::as_str).collect::<Vec<_>>())
    }

    /// Lists a folder recursively, in sorted order. Directories end in `/`, and symlinks appear as
    /// `name -> target`. A missing folder gives an empty list.
    pub(crate) fn tree(&self, folder: &str) -> Vec<String> {
        let mut found = Vec::new();
        walk(&self.path(folder), "", &mut found);
        found.sort();
        found
    }
}

fn walk(folder: &Path, prefix: &str, found: &mut Vec<String>) {
    let Ok(entries) = fs::read_dir(folder) else { return };
    for entry in entries.flatten() {
        let path = entry.path();
        let name = format!("{prefix}{}", path.file_name().unwrap().to_string_lossy());
        if let Ok(target) = fs::read_link(&path) {
            found.push(format!("{name} -> {}", target.display()));
        } else if path.is_dir() {
            found.push(format!("{name}/"));
            walk(&path, &format!("{name}/"), found);
        } else {
            found.push(name);
        }
    }
}

/// Returns the repository's root folder.
pub(crate) fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The binary of an example. Cargo builds examples only when no test target or name is selected.
pub(crate) fn example(name: &str) -> PathBuf {
    let file = format!("examples/{name}{}", std::env::consts::EXE_SUFFIX);
    let binary = Path::new(env!("CARGO_BIN_EXE_rehearsal")).with_file_name(file);
    let hint = "run `cargo test --no-run` with the same profile first";
    assert!(binary.is_file(), "{} is missing: {hint}", binary.display());
    binary
}

/// Waits for a condition without a time limit. Fails if the process ends first.
#[track_caller]
pub(crate) fn wait_until(child: &mut Child, condition: impl Fn() -> bool) {
    while !condition() {
        assert_eq!(child.try_wait().unwrap(), None, "the process ended early");
        std::thread::sleep(POLL_INTERVAL);
    }
}

pub(crate) const POLL_INTERVAL: std::time::Duration = std::time::Duration::from_millis(1);

/// Starts a command that runs `test-node`, and waits until it is stuck in the node process that
/// follows the first `starts`.
pub(crate) fn spawn_until_stuck(dir: &TestDir, command: &mut Command, starts: usize) -> Child {
    dir.write("starts", "");
    command.env("NODE_STARTS", starts.to_string()).env("NODE_COUNTER", dir.path("starts"));
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    wait_until(&mut child, || dir.read("starts").len() > starts);
    child
}

/// Sends SIGINT, as Ctrl-C does.
#[cfg(unix)]
pub(crate) fn interrupt(child: &Child) {
    // Minimal systems have `kill` only as a shell builtin.
    let kill = format!("kill -INT {}", child.id());
    assert!(Command::new("/bin/sh").args(["-c", &kill]).status().unwrap().success());
}

/// Splits a command line into words like a shell. Handles only single quotes and backslashes.
pub(crate) fn words(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quoted) = (Vec::new(), String::new(), false);
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '\'' => quoted = !quoted,
            '\\' if !quoted => word.extend(letters.next()),
            ' ' if !quoted => words.push(std::mem::take(&mut word)),
            _ => word.push(letter),
        }
    }
    words.push(word);
    words
}

/// Returns the rest of the first line that starts with `label`, trimmed. Panics if there is none.
#[track_caller]
pub(crate) fn after_label<'t>(label: &str, text: &'t str) -> &'t str {
    let line = text.lines().find_map(|line| line.trim_start().strip_prefix(label));
    line.unwrap_or_else(|| panic!("no {label} in:\n{text}")).trim()
}
