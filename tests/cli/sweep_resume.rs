//! Checks that `sweep --resume` continues after a kill, an interrupt or a truncated journal. It
//! must lose no seed, repeat none, and print the same output as an uninterrupted sweep.

use std::collections::BTreeMap;
use std::process::Child;
use std::sync::OnceLock;

use serde_json::Value;

use crate::cli::support::{TestDir, example, spawn_until_stuck, wait_until};

/// A single-threaded sweep of a program that a test can stop at a known seed.
const SWEEP: [&str; 8] =
    ["sweep", "echo.toml", "--bin", "node.exe", "--seeds", "0..900", "--jobs", "1"];

const ECHO: &str = r#"
protocol = "maelstrom"
duration = "100ms"
maelstrom = { workload = "echo", step_limit = "1h" }
cluster = { servers = 1, clients = 1 }
workload = { users = 1, think = "30ms" }
expect = [{ valid_history = true }]
"#;

/// A folder with the files of [`SWEEP`].
fn setup() -> TestDir {
    let dir = TestDir::new();
    dir.write("echo.toml", ECHO);
    #[cfg(unix)]
    std::os::unix::fs::symlink(example("test-node"), dir.path("node.exe")).unwrap();
    #[cfg(not(unix))]
    std::fs::copy(example("test-node"), dir.path("node.exe")).unwrap();
    dir
}

/// Returns the output of an uninterrupted [`SWEEP`].
fn uninterrupted_output() -> &'static str {
    static WHOLE: OnceLock<String> = OnceLock::new();
    WHOLE.get_or_init(|| setup().run(&SWEEP).exits(0).stable_output())
}

/// Returns the path of the journal, if it exists yet.
fn journal(dir: &TestDir) -> Option<String> {
    let files = dir.tree("results");
    let file = files.iter().find(|path| path.ends_with("/journal.jsonl"))?;
    Some(format!("results/{file}"))
}

/// Counts the complete rows in the journal, excluding its header.
fn rows(dir: &TestDir) -> usize {
    let text = journal(dir).map(|path| dir.read(&path)).unwrap_or_default();
    text.matches('\n').count().saturating_sub(1)
}

/// Counts how often each seed occurs in the journal.
fn seeds(dir: &TestDir) -> BTreeMap<u64, usize> {
    let mut seeds = BTreeMap::new();
    for line in dir.read(&journal(dir).unwrap()).lines().skip(1) {
        let line: Value = serde_json::from_str(line).unwrap_or_else(|e| panic!("{e}: {line}"));
        *seeds.entry(line["line"]["seed"].as_u64().unwrap()).or_default() += 1;
    }
    seeds
}

/// Starts a sweep that gets stuck, and waits until it has added 20 rows to the journal.
fn spawn_until_rows(dir: &TestDir, args: &[&str]) -> Child {
    let before = rows(dir);
    let mut child = spawn_until_stuck(dir, &mut dir.command(args), 40);
    wait_until(&mut child, || rows(dir) >= before + 20);
    child
}

#[test]
#[ignore = "full tier"]
fn a_killed_sweep_resumes_with_the_same_output() {
    let dir = setup();
    let resumed = |jobs| [&SWEEP[..7], &[jobs, "--resume"]].concat();
    let mut least = 0;
    for jobs in ["2", "1", "1"] {
        let mut child = spawn_until_rows(&dir, &resumed(jobs));
        child.kill().unwrap(); // SIGKILL: no handler runs
        let output = child.wait_with_output().unwrap();
        let killed = if cfg!(windows) { Some(1) } else { None };
        assert_eq!(output.status.code(), killed, "it was killed before its end");
        let output = String::from_utf8(output.stderr).unwrap();
        assert!(resumed_seeds(&output) >= least, "{output}: {least} rows were on disk");
        least = rows(&dir);
    }
    let output = dir.run(&resumed("3")).exits(0);
    assert!(resumed_seeds(&output.err) == least && least < 900, "{}: {least} rows", output.err);
    assert_eq!(output.stable_output(), uninterrupted_output());
    let seeds = seeds(&dir);
    assert_eq!(seeds.keys().copied().collect::<Vec<_>>(), (0..900).collect::<Vec<_>>());
    assert!(seeds.values().all(|times| *times == 1), "nothing is run twice: {seeds:?}");
    // Resuming a finished sweep prints the same output without running any seed.
    let output = dir.run(&resumed("1")).exits(0);
    assert_eq!(
        (output.err.as_str(), output.stable_output().as_str()),
        ("resuming: 900 of 900 seeds already completed\n", uninterrupted_output())
    );
}

/// Parses the first number in `resuming: 30 of 900 seeds already completed`.
fn resumed_seeds(output: &str) -> usize {
    let rest = output.strip_prefix("resuming: ").unwrap_or_else(|| panic!("{output}"));
    rest.split(' ').next().unwrap().parse().unwrap()
}

#[test]
#[ignore = "full tier"]
fn seeds_with_truncated_or_corrupt_rows_are_rerun() {
    let dir = TestDir::new();
    let args = ["sweep", "ping.toml", "--seeds", "0..25", "--bug", "stale-answer"];
    let whole = dir.run(&args).exits(1).stable_output();
    let path = journal(&dir).unwrap();
    let text = dir.read(&path);
    let resume = || {
        let output = dir.run(&[&args[..], &["--resume"]].concat()).exits(1);
        assert_eq!(output.stable_output(), whole);
        assert_eq!(seeds(&dir).len(), 25);
        output.err
    };
    dir.write(&path, &text[..text.len() - 3]);
    assert_eq!(resume(), "resuming: 24 of 25 seeds already completed\n");
    dir.write(&path, &text[..text.len() / 2]);
    assert!(resumed_seeds(&resume()) < 24);
    dir.write(&path, "");
    assert_eq!(resume(), "resuming: 0 of 25 seeds already completed\n");
    dir.write(&path, "\0\0\0\0");
    assert_eq!(resume(), "resuming: 0 of 25 seeds already completed\n");
    std::fs::remove_file(dir.path(&path)).unwrap();
    assert_eq!(resume(), "resuming: 0 of 25 seeds already completed\n");

    // A row that was edited fails its checksum, so its seed is run again.
    let forged = text.replacen("\"verdict\":\"fail\"", "\"verdict\":\"pass\"", 1);
    assert_ne!(forged, text);
    dir.write(&path, forged);
    let output = dir.run(&[&args[..], &["--resume"]].concat()).exits(1);
    assert_eq!(output.stable_output(), whole);
    let expected =
        format!("resuming: 24 of 25 seeds already completed\nskipping 1 damaged line of {path}\n");
    assert_eq!(output.err, expected);
}

#[test]
#[ignore = "full tier"]
fn different_settings_use_a_separate_journal() {
    let dir = TestDir::new();
    dir.run(&["sweep", "ping.toml", "--seeds", "0..8"]).exits(0);
    let none = "resuming: 0 of 8 seeds already completed\n";
    for change in
        [&["--set", "network.loss=0.01"][..], &["--check-budget", "7"], &["--set", "title=x"]]
    {
        let args = [&["sweep", "ping.toml", "--seeds", "0..8", "--resume"], change].concat();
        assert_eq!(dir.run(&args).exits(0).err, none, "{change:?}");
    }
    let ping = ["sweep", "ping.toml", "--seeds", "0..8", "--resume"];
    assert_eq!(dir.run(&ping).exits(0).err, "resuming: 8 of 8 seeds already completed\n");
    dir.write("ping.toml", dir.read("ping.toml").replace("100/s", "101/s"));
    assert_eq!(dir.run(&ping).exits(0).err, none);
    dir.write("base.toml", dir.read("ping.toml"));
    dir.write("ping.toml", "extends = \"base.toml\"\n");
    assert_eq!(dir.run(&ping).exits(0).err, none);
    dir.write("base.toml", dir.read("base.toml").replace("101/s", "102/s"));
    assert_eq!(dir.run(&ping).exits(0).err, none, "the base scenario changed");
}

#[test]
#[ignore = "full tier"]
fn results_from_an_overlapping_seed_range_are_reused() {
    let sweep = |dir: &TestDir, seeds: &str| {
        dir.run(&["sweep", "ping.toml", "--seeds", seeds, "--resume"]).exits(0)
    };
    let whole = |seeds: &str| sweep(&TestDir::new(), seeds).stable_output();
    let dir = TestDir::new();
    sweep(&dir, "0..30");
    let more = sweep(&dir, "0..70");
    assert_eq!(more.err, "resuming: 30 of 70 seeds already completed\n");
    assert_eq!(more.stable_output(), whole("0..70"));
    // The determinism check covers every 20th seed from the start of the range: 10 and 30 here, but
    // 20 and 40 in the journal. These four seeds are run again.
    let part = sweep(&dir, "10..50");
    assert_eq!(part.err, "resuming: 36 of 40 seeds already completed\n");
    assert_eq!(part.stable_output(), whole("10..50"));
}

#[test]
fn without_resume_the_journal_is_discarded_with_a_notice() {
    let dir = TestDir::new();
    let args = ["sweep", "ping.toml", "--seeds", "0..6"];
    assert_eq!(dir.run(&args).exits(0).err, "");
    let path = journal(&dir).unwrap();
    let output = dir.run(&args).exits(0);
    let expected = format!(
        "restarting and discarding the 6 seeds in {path}; use --resume to continue a sweep\n"
    );
    assert_eq!(output.err, expected);
    assert_eq!(rows(&dir), 6);
}

#[test]
#[ignore = "full tier"]
fn concurrent_sweeps_cannot_share_a_journal() {
    let dir = setup();
    let mut first = spawn_until_rows(&dir, &SWEEP);
    let before = rows(&dir);
    let second = dir.run(&[&SWEEP[..], &["--resume"]].concat()).exits(2);
    assert!(second.err.starts_with("error: another sweep is writing results/"), "{}", second.err);
    assert!(second.err.contains("\nhelp: wait for it to finish"), "{}", second.err);
    assert!(rows(&dir) >= before);
    first.kill().unwrap();
    first.wait().unwrap();
}

#[cfg(unix)]
#[test]
#[ignore = "full tier"]
fn an_interrupted_sweep_keeps_its_seeds_and_prints_the_resume_command() {
    let dir = setup();
    let child = spawn_until_rows(&dir, &SWEEP);
    crate::cli::support::interrupt(&child);
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(130));
    assert!(output.stdout.is_empty());
    let output = String::from_utf8(output.stderr).unwrap();
    let (notice, line) =
        output.trim().split_once("\nresume with: ").unwrap_or_else(|| panic!("{output}"));
    assert_eq!(notice, format!("interrupted; {} of 900 seeds saved", rows(&dir)));
    assert_eq!(line, "rehearsal sweep echo.toml --bin node.exe --seeds 0..900 --jobs 1 --resume");
    let kept = rows(&dir);
    let words: Vec<&str> = line.split(' ').skip(1).collect();
    let output = dir.run(&words).exits(0);
    assert_eq!(resumed_seeds(&output.err), kept);
    assert_eq!(output.stable_output(), uninterrupted_output());
}
