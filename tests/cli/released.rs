//! Files written by a released version still open, and its flags are still accepted.

use std::fs;
use std::path::PathBuf;

use flate2::read::GzDecoder;
use rehearsal::reports::Replay;
use rehearsal::sim::record::RowKind::{Deliver, Note, SelfMessage, Send, View};
use rehearsal::sim::record::{Detail, Record};
use serde_json::{Value, json};

use crate::cli::support::{TestDir, repository};

const LEADER_CRASH: &str = "results/raft-leader-crash/1-30d76296";
const FIGURE_8: &str = "results/raft-figure-8/1-8a988099";
const RUNS: [&str; 3] = [LEADER_CRASH, FIGURE_8, "results/streams-word-count-crash/1-0bd5e07b"];
const SWEEP: &str = "results/raft-rolling-restarts/sweep-5c2a1dbf/sweep.json";

fn fixture(name: &str) -> PathBuf {
    repository().join("tests/released/2772f09").join(name)
}

/// Returns a working directory with a copy of each fixture.
fn dir_with(names: &[&str]) -> TestDir {
    let dir = TestDir::new();
    for name in names {
        dir.write(name, fs::read(fixture(name)).unwrap());
    }
    dir
}

fn truncate(dir: &TestDir, name: &str) {
    let bytes = fs::read(dir.path(name)).unwrap();
    dir.write(name, &bytes[..bytes.len() / 2]);
}

fn stored_record(run: &str) -> Value {
    let bytes = fs::read(fixture(run).join("record.json.gz")).unwrap();
    serde_json::from_reader(GzDecoder::new(&bytes[..])).unwrap()
}

/// Returns whether `new` has every value of `old`. Objects may have gained keys.
fn preserves(new: &Value, old: &Value) -> bool {
    match (new, old) {
        (Value::Object(new), Value::Object(old)) => {
            old.iter().all(|(key, old)| new.get(key).is_some_and(|new| preserves(new, old)))
        }
        (Value::Array(new), Value::Array(old)) => {
            new.len() == old.len() && new.iter().zip(old).all(|(new, old)| preserves(new, old))
        }
        _ => new == old,
    }
}

#[test]
fn records_deserialize_without_loss() {
    for run in RUNS {
        let mut stored = stored_record(run)["record"].take();
        let mut record: Record = serde_json::from_value(stored.clone()).unwrap();
        // Loading converts the engine's rows to typed ones with the current wording, so compare the
        // row texts separately.
        let [texts, indices] = ["texts", "says"]
            .map(|key| stored["trace"]["columns"].as_object_mut().unwrap().remove(key).unwrap());
        for (row, index) in record.trace.rows().zip(indices.as_array().unwrap()) {
            let old = texts[usize::try_from(index.as_u64().unwrap()).unwrap()].as_str().unwrap();
            let is_from_protocol = [Send, Deliver, SelfMessage, Note, View].contains(&row.kind);
            assert!(is_from_protocol || *row.detail() != Detail::Plain, "{run}: {old}");
            assert!(old.contains(row.payload()), "{run}: {old}");
            assert!(!is_from_protocol || row.kind == View || row.text() == old, "{run}: {old}");
        }
        assert!(preserves(&json!(record), &stored), "{run}");
        record.head.metrics.pop_last();
        assert!(!preserves(&json!(record), &stored), "{run} without one metric");
    }
}

#[test]
fn records_render_with_their_results_plots_and_replay() {
    for run in RUNS {
        let file = format!("{run}/record.json.gz");
        let dir = dir_with(&[&file]);
        let report = || dir.run(&["report", run, "--out", "-"]);
        // Reports group digits with no-break spaces.
        let page = report().exits(0).out.replace('\u{a0}', "");
        let stored = stored_record(run);
        let head = &stored["record"]["head"];
        // The replay is converted to the current format.
        let replay = json!(serde_json::from_value::<Replay>(stored["replay"].clone()).unwrap());
        assert_ne!(replay, stored["replay"], "{run}");
        let mut texts = vec![&head["title"], &head["digest"], &stored["reproduce"]["run"], &replay];
        for (list, key) in [("violations", "message"), ("expectations", "measured")] {
            texts.extend(head[list].as_array().unwrap().iter().map(|item| &item[key]));
        }
        for text in texts.iter().map(|text| text.as_str().unwrap()).chain(["<svg"]) {
            assert!(page.contains(text), "the report of {run} lacks {text:.80}");
        }

        truncate(&dir, &file);
        assert!(report().exits(2).err.contains("record.json.gz"));
    }
}

#[test]
fn summaries_appear_in_the_index() {
    let [passed, failed, streams] = RUNS.map(|run| format!("{run}/run.json"));
    let dir = dir_with(&[&passed, &failed, &streams, SWEEP]);
    let output = dir.run(&["report", "results"]).exits(0);
    assert!(output.out.contains("3 runs, 1 sweep") && output.err.is_empty(), "{output:?}");
    assert!(dir.read("results/index.html").contains("leader_completeness"));

    truncate(&dir, &failed);
    let output = dir.run(&["report", "results"]);
    assert!(output.out.contains("2 runs") && output.err.contains("1-8a988099"), "{output:?}");
}

#[test]
fn histories_are_checked_to_the_end() {
    for (extension, value) in [("edn", ":value "), ("json", "\"value\":"), ("jsonl", "\"value\":")]
    {
        let file = format!("{LEADER_CRASH}/history.{extension}");
        let dir = dir_with(&[&file]);
        let check = || dir.run(&["check", &file, "--model", "kv", "--json"]);
        assert_eq!(check().exits(0).json()["operations"], 390, "{file}");

        // Make the last successful read return a value that was never written.
        let text = dir.read(&file);
        let read = text.lines().rfind(|line| line.contains("ok") && line.contains("read")).unwrap();
        dir.write(&file, text.replace(read, &read.replace(value, &format!("{value}9999"))));
        assert_eq!(check().exits(1).json()["verdict"], "fail", "{file}");
    }
}

#[test]
fn a_counterexample_reproduces_its_violation() {
    let file = "results/raft-swarm/2-449be2bd/minimal.toml";
    let dir = dir_with(&[file]);
    let run = || dir.run(&["run", file, "--no-trace", "--json"]);
    let result = run().exits(1).json();
    assert_eq!(result["violations"][0]["property"], "one_vote");
    assert_eq!(result["violations"][0]["at_ns"].as_u64().unwrap() / 1000, 299_604);

    dir.write(file, dir.read(file).replace("bug = [\"vote-not-persisted\"]", ""));
    assert_eq!(run().json()["violations"], json!([]));
}

#[test]
#[ignore = "full tier"]
fn a_sweep_serves_as_a_baseline() {
    let dir = TestDir::new();
    dir.write("old.json", fs::read(fixture(SWEEP)).unwrap());
    let args =
        ["sweep", "raft/rolling-restarts", "--seeds", "0..6", "--against", "old.json", "--json"];
    let result = dir.run(&args).exits(0).json();
    assert_eq!(result["against"]["compared"], 6);
    assert_eq!(result["against"]["behave_differently"], 0);

    truncate(&dir, "old.json");
    assert!(dir.run(&args).exits(2).err.contains("old.json"));
}

#[test]
#[ignore = "full tier"]
fn flags_are_accepted() {
    let dir = TestDir::new();
    let accepts = |subcommand: &str, flag: &str| {
        let error = dir.run(&[subcommand, flag, "--help"]).err;
        !error.contains("unexpected argument") && !error.contains("unrecognized")
    };
    for line in fs::read_to_string(fixture("flags.txt")).unwrap().lines() {
        let (subcommand, flags) = line.split_once(' ').unwrap();
        for flag in flags.split_whitespace() {
            assert!(accepts(subcommand, flag), "{subcommand} {flag}");
        }
        assert!(!accepts(subcommand, "--no-such-flag"), "{subcommand}");
    }
    assert!(!accepts("no-such-subcommand", "--json"));
}

#[test]
fn shards_of_a_release_can_be_merged() {
    let shards = repository().join("tests/released/634c5499/shards");
    let output = TestDir::new().command(&["merge", "--json"]).arg(&shards).output().unwrap();
    let (out, err) =
        (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    let digest = fs::read_to_string(shards.join("digest.txt")).unwrap();
    assert!(output.status.success() && out.contains(digest.trim()), "{out}{err}");
    assert!(err.contains("another build ran these shards"), "{err}");
}

/// The script runs until results are consumed, so that it shows the events of every role.
#[test]
fn a_recorded_pipeline_script_still_matches() {
    let file = fs::File::open(fixture("../634c5499/pipeline-script.txt.gz")).unwrap();
    let script = std::io::read_to_string(GzDecoder::new(file)).unwrap();
    let dir = TestDir::new();
    dir.write("right.txt", &script);
    dir.run_line("script right.txt").exits(0);
    dir.write("wrong.txt", script.replacen("InputSent { id: 0,", "InputSent { id: 9,", 1));
    dir.run_line("script wrong.txt").exits(1);
}

#[test]
#[ignore = "full tier"]
fn python_and_go_programs_keep_their_digests() {
    let (dir, folder) = (TestDir::new(), fixture("../ffaa1096/programs"));
    let go = dir.program("go".as_ref(), &["env", "GOVERSION"]).output().expect("Go is installed");
    let go = String::from_utf8(go.stdout).unwrap();
    let pinned = fs::read_to_string(folder.join("digests.txt")).unwrap();
    if !pinned.contains(&go) {
        rehearsal_test_support::report_skip(&format!("broadcast has no digest for {}", go.trim()));
    }
    for line in pinned.lines().skip(1) {
        let words = Vec::from_iter(line.split(' '));
        let [program, scenario, seed, digest, ref version @ ..] = words[..] else {
            panic!("{line}")
        };
        if version.iter().all(|version| *version == go.trim()) {
            let program = folder.join(program).display().to_string();
            let args = ["run", scenario, "--seed", seed, "--json", "--no-trace", "--bin", &program];
            assert_eq!(dir.run(&args).exits(0).json()["digest"], digest, "{line}");
        }
    }
}
