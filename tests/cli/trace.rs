//! Tests the four output formats, the filters and the errors of `trace`.

use crate::cli::support::{TestDir, after_label};

#[test]
fn a_run_is_shown_step_by_step() {
    let dir = TestDir::new();
    let output = dir.run(&["trace", "ping.toml", "--seed", "2"]).exits(0);
    assert!(output.out.starts_with("        time  n1"), "{}", output.out);
    assert!(output.out.contains("<n1 Pong#1") && output.out.contains("boots"), "{}", output.out);
    assert_eq!((output.err.as_str(), dir.tree("results")), ("", vec![]));
    let again = dir.run(&["trace", "ping.toml", "--seed", "2"]).exits(0);
    assert_eq!(again.out, output.out);
    let notes = ["trace", "ping.toml", "--kind", "note,timer", "--node", "client1"];
    let few = dir.run(&[&notes[..], &["--from", "500ms", "--to", "900ms"]].concat()).exits(0);
    assert!(few.out.contains("* Answered") && !few.out.contains("n1"), "{}", few.out);
    assert!(few.out.lines().count() < 60, "{}", few.out);
}

#[test]
fn each_export_format_is_written_to_a_file() {
    let dir = TestDir::new();
    for (format, begins) in
        [("jsonl", "{\"id\":0,"), ("chrome", "{\"displayTimeUnit\""), ("shiviz", "(?<event>.*)")]
    {
        let args = ["trace", "ping.toml", "--format", format, "--out", "it.txt"];
        let output = dir.run(&args).exits(0);
        assert_eq!(output.out, "trace         it.txt\n");
        assert!(dir.read("it.txt").starts_with(begins), "{format}");
    }
}

/// A failed run stores its trace up to the violation.
#[test]
fn a_stored_trace_is_shown() {
    let dir = TestDir::new();
    dir.run(&["run", "ping.toml", "--bug", "stale-answer"]).exits(1);
    let stored = dir.run(&["trace", "results/ping.toml/latest", "--format", "jsonl"]);
    let stored = if stored.code == Some(0) {
        stored
    } else {
        let run = dir.tree("results").into_iter().find(|path| path.ends_with("/run.json"));
        let folder = run.expect("a run").replace("/run.json", "");
        dir.run(&["trace", &format!("results/{folder}"), "--format", "jsonl"]).exits(0)
    };
    let bug = ["trace", "ping.toml", "--bug", "stale-answer", "--format", "jsonl"];
    assert_eq!(stored.out, dir.run(&bug).exits(0).out, "the same rows with the same causes");
}

#[test]
fn usage_errors_are_reported_with_a_hint() {
    let dir = TestDir::new();
    dir.run(&["run", "ping.toml"]).exits(0);
    let run = dir.tree("results").into_iter().find(|path| path.ends_with("/run.json"));
    let folder = format!("results/{}", run.expect("a run").replace("/run.json", ""));
    let refused = |args: &[&str], what: &str| {
        let output = dir.run(&[&["trace"][..], args].concat()).exits(2);
        assert!(output.err.contains(what) && output.out.is_empty(), "{args:?}\n{}", output.err);
        output.err
    };
    let err = refused(&[&folder], "no trace is stored in");
    let line = after_label("help: regenerate it with:", &err);
    assert_eq!(line, "rehearsal trace ping.toml --seed 1");
    refused(&[&folder, "--seed", "2"], "whose settings cannot be changed");
    refused(&["results"], "is not a run folder");
    dir.run(&["compare", "ping.toml", "--bug-b", "stale-answer", "--seeds", "0..2"]).exits(1);
    let latest =
        format!("{}/latest", folder.rsplit_once('/').expect("a run folder has a parent").0);
    refused(&[&latest], &format!("help: pass a run folder, like {folder}, or a scenario"));
    refused(&["missing"], "missing");
    refused(&["ping.toml", "--format", "colums"], "columns");
    refused(&["ping.toml", "--kind", "delivr"], "did you mean `deliver`?");
    refused(&["ping.toml", "--node", "cleint1"], "did you mean `client1`?");
    refused(&["ping.toml", "--node", "n9"], "the nodes are n1");
    refused(&["ping.toml", "--from", "2s", "--to", "1s"], "empty time window");
    refused(&["ping.toml", "--from", "soon"], "write a number and a unit");
    refused(&["ping.toml", "--out", "no/folder/it.txt"], "its folder does not exist");
}
