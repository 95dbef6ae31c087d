//! Checks that writing an output preserves symlinks, pipes and devices, and never replaces an
//! input.
//!
//! The tests refer to devices through symlinks, so a bug that replaces the output path does no
//! harm.

use std::fs;
use std::os::unix::fs::{FileTypeExt as _, symlink};
use std::process::Command;
use std::thread;

use crate::cli::support::TestDir;

const HISTORY: &str = "\
{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
";

fn setup() -> TestDir {
    let dir = TestDir::new();
    dir.write("history.edn", HISTORY);
    dir.write("mine.toml", "bug = \"stale-answer\"\n".to_owned() + &dir.read("ping.toml"));
    dir
}

fn folder_of_the_run(dir: &TestDir) -> String {
    let tree = dir.tree("results");
    let run = tree.iter().find_map(|path| path.strip_suffix("/run.json")).expect("a run");
    format!("results/{run}")
}

/// Commands that write a file. Each test appends the file name.
const WRITERS: [&[&str]; 4] = [
    &["trace", "ping.toml", "--format", "chrome", "--out"],
    &["check", "history.edn", "--html"],
    &["sweep", "ping.toml", "--seeds", "0..2", "--junit"],
    &["shrink", "ping.toml", "--bug", "stale-answer", "--runs", "20", "--out"],
];

#[test]
#[ignore = "full tier"]
fn a_symlink_is_kept_and_its_target_is_replaced() {
    for args in WRITERS {
        let dir = setup();
        dir.write("far/target", "");
        symlink("far/target", dir.path("link")).unwrap();
        assert!(dir.run(&[args, &["link"]].concat()).code < Some(2), "{args:?}");
        assert_eq!(fs::read_link(dir.path("link")).unwrap().to_str(), Some("far/target"));
        assert!(dir.read("far/target").len() > 100, "{args:?}");
        symlink("far/new", dir.path("ahead")).unwrap();
        assert!(dir.run(&[args, &["ahead"]].concat()).code < Some(2), "{args:?}");
        assert_eq!(dir.read("far/new").len(), dir.read("ahead").len(), "{args:?}");
        assert_eq!(dir.tree("far"), ["new", "target"]);
    }
}

#[test]
#[ignore = "full tier"]
fn a_named_pipe_receives_the_output() {
    let dir = setup();
    dir.run(&["run", "ping.toml"]).exits(0);
    let folder = folder_of_the_run(&dir);
    let report = ["report", &folder, "--out"];
    for args in WRITERS.into_iter().chain([&report[..]]) {
        let pipe = dir.path("pipe");
        assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        let reader = thread::spawn({
            let pipe = pipe.clone();
            move || fs::read_to_string(pipe).unwrap()
        });
        assert!(dir.run(&[args, &["pipe"]].concat()).code < Some(2), "{args:?}");
        let is_pipe = fs::symlink_metadata(&pipe).unwrap().file_type().is_fifo();
        assert!(is_pipe, "{args:?}");
        assert!(reader.join().unwrap().len() > 100, "{args:?}");
        fs::remove_file(pipe).unwrap();
    }
}

/// When the output file is stdout, nothing else may be printed there, so that it can be piped.
#[test]
fn standard_output_can_be_the_output_file() {
    let dir = setup();
    symlink("/dev/stdout", dir.path("out")).unwrap();
    let trace = dir.run(&[WRITERS[0], &["out"]].concat()).exits(0);
    let json: Result<serde_json::Value, _> = serde_json::from_str(&trace.out);
    assert!(
        json.is_ok_and(|trace| trace["traceEvents"].is_array()),
        "stdout must contain only the trace"
    );
    let printed = fs::File::create(dir.path("printed")).unwrap();
    let mut command = dir.command(&[WRITERS[0], &["out"]].concat());
    assert!(command.stdout(printed).status().unwrap().success());
    assert_eq!(dir.read("printed"), trace.out);
}

#[cfg(target_os = "linux")]
#[test]
fn a_full_device_is_reported() {
    let dir = setup();
    symlink("/dev/full", dir.path("full")).unwrap();
    for args in WRITERS {
        let output = dir.run(&[args, &["full"]].concat()).exits(2);
        assert!(
            output.err.contains("cannot write full: no space left"),
            "{args:?}\n{}",
            output.err
        );
    }
}

#[test]
fn an_input_file_is_not_overwritten() {
    let dir = setup();
    dir.run(&["run", "mine.toml"]).exits(1);
    let folder = folder_of_the_run(&dir);
    let record = format!("{folder}/record.json.gz");
    symlink("mine.toml", dir.path("link.toml")).unwrap();
    let cases: [(&[&str], &str); 8] = [
        (&["check", "history.edn", "--html"], "./history.edn"),
        (&["shrink", "mine.toml", "--out"], "mine.toml"),
        (&["shrink", "link.toml", "--out"], "mine.toml"),
        (&["trace", "mine.toml", "--out"], "link.toml"),
        (&["trace", &folder, "--out"], &record),
        (&["trace", &record, "--out"], &record),
        (&["report", &folder, "--out"], &record),
        (&["sweep", "mine.toml", "--seeds", "0..2", "--junit"], "mine.toml"),
    ];
    for (args, file) in cases {
        let before = fs::read(dir.path(file)).unwrap();
        let output = dir.run(&[args, &[file]].concat()).exits(2);
        let messages = ["is an input and would be overwritten\nhelp: ", "written by rehearsal"];
        assert!(
            messages.iter().any(|expected| output.err.contains(expected)),
            "{args:?}\n{}",
            output.err
        );
        assert!(fs::read(dir.path(file)).unwrap() == before, "{args:?}");
    }
}
