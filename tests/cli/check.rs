//! Tests the exit codes, output and error messages of `check`.

use std::io::Write as _;
use std::process::Stdio;

use crate::cli::support::{CommandOutput, TestDir};

const STALE: &str = "\
{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 0, :type :invoke, :f :write, :value 2}
{:process 0, :type :ok, :f :write, :value 2}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value 1}
";

const REMOVED: &str = "\
{:process 0, :type :invoke, :f :add, :value 3}
{:process 0, :type :ok, :f :add, :value 3}
{:process 0, :type :invoke, :f :remove, :value 3}
{:process 0, :type :ok, :f :remove, :value 3}
";

fn setup() -> TestDir {
    let dir = TestDir::new();
    dir.write("bad/stale.edn", STALE);
    dir.write("good.edn", STALE.replace(":read, :value 1", ":read, :value 2"));
    dir
}

#[test]
fn the_verdict_determines_the_exit_code() {
    let dir = setup();
    let good = dir.run(&["check", "good.edn"]).exits(0);
    assert!(good.out.starts_with("PASS  good.edn: linearizable register\n"), "{}", good.out);
    let bad = dir.run(&["check", "bad/stale.edn"]).exits(1);
    assert!(bad.out.contains("FAIL") && bad.out.contains("line 6"), "{}", bad.out);
    assert!(bad.out.contains("dialect       jepsen: "), "{}", bad.out);
    let session = dir.run(&["check", "bad/stale.edn", "--consistency", "session"]).exits(0);
    assert!(session.out.contains("session register"), "{}", session.out);
    dir.run(&["check", "good.edn", "--model", "stack"]).exits(2);
    let output = dir.run(&["check", "good.edn", "--level", "serializable"]).exits(2);
    assert!(output.err.contains("--level does not apply to the register model"));
}

/// In Jepsen's format, a completed `remove` repeats the element instead of reporting whether it was
/// present.
#[test]
fn a_set_removal_may_omit_whether_the_element_was_present() {
    let dir = setup();
    let read = |found: &str| {
        let read =
            "{:process 1, :type :invoke, :f :read}\n{:process 1, :type :ok, :f :read, :value []}";
        REMOVED.to_owned() + &read.replace("[]", found)
    };
    dir.write("empty.edn", read("#{}"));
    dir.write("kept.edn", read("#{3}"));
    let output = dir.run(&["check", "empty.edn"]).exits(0);
    assert!(output.out.contains("linearizable set"), "{}", output.out);
    dir.run(&["check", "kept.edn"]).exits(1);
}

#[test]
fn several_files_have_a_line_each_and_a_summary() {
    let dir = setup();
    let output = dir.run(&["check", "good.edn", "bad"]).exits(1);
    assert_eq!(output.out.lines().count(), 4, "{}", output.out);
    assert!(output.out.ends_with("2 files: 1 held, 1 violated\n"), "{}", output.out);
    dir.write("bad/broken.edn", "{:process 0");
    let output = dir.run(&["check", "good.edn", "bad"]).exits(2);
    assert!(output.out.contains("1 could not be read"), "{}", output.out);
    assert!(output.err.contains("bad/broken.edn:1:12: "), "{}", output.err);
    dir.write("empty/readme.rst", "");
    let output = dir.run(&["check", "empty"]).exits(2);
    assert!(output.err.contains("no histories in empty"), "{}", output.err);
}

#[test]
fn a_failure_is_reported_as_json_and_as_an_html_page() {
    let dir = setup();
    let output = dir.run(&["check", "bad/stale.edn", "--json", "--html", "page.html"]).exits(1);
    let json = output.json();
    assert_eq!(json["verdict"], "fail");
    assert_eq!((&json["model"], &json["format"]), (&"register".into(), &"jepsen".into()));
    assert_eq!(json["operations"], 3);
    assert!(json["explanation"]["sentence"].as_str().unwrap().contains("line 6"), "{json}");
    let page = dir.read("page.html");
    assert!(page.contains("stale.edn") && page.contains("✗"), "{page}");
    assert!(!page.contains("http://") && !page.contains("https://"), "a page needs no network");
}

#[test]
fn a_dash_reads_standard_input() {
    let dir = setup();
    let mut command = dir.command(&["check", "-"]);
    let command = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdin.take().unwrap().write_all(STALE.as_bytes()).unwrap();
    let output = CommandOutput::of(&child.wait_with_output().unwrap()).exits(1);
    assert!(output.out.contains("standard input: linearizable register"), "{}", output.out);
}

#[test]
fn errors_have_a_location_and_a_hint() {
    let dir = setup();
    for (text, expected) in [
        (
            "{:process 0, :type :ok, :f :read}\n{:process 0, :type :invoke, :f :read}\n",
            "1:1: process 0 completes",
        ),
        (&STALE.replacen(":ok", ":okay", 1), "2:1: unknown :type `:okay`"),
        (
            &STALE.replacen(":process 1", ":process 0", 1).replacen(
                ":ok, :f :write, :value 2",
                ":invoke, :f :write, :value 2",
                1,
            ),
            "4:1: process 0 invokes",
        ),
        (&STALE.replacen(":ok, :f :write", ":ok, :f :read", 1), "2:1: process 0 completes `read`"),
        ("hello\n", "1:1: unrecognised history format"),
        (&REMOVED.replace(":remove", ":contains"), "4:1: the result of `contains` is missing"),
        ("# queue\nenq 1 5 2\n", "2:7: this operation ends at 2, before"),
    ] {
        dir.write("wrong.edn", text);
        let output = dir.run(&["check", "wrong.edn"]).exits(2);
        assert!(output.err.contains(&format!("wrong.edn:{expected}")), "{text}\n{}", output.err);
        assert!(output.err.contains("help"), "{}", output.err);
    }
    let output = dir.run(&["check", "good.edn", "--model", "regster"]).exits(2);
    assert!(output.err.contains("did you mean `register`?"), "{}", output.err);
    let output = dir.run(&["check", "good.edn", "--format", "jpsen"]).exits(2);
    assert!(output.err.contains("did you mean `jepsen`?"), "{}", output.err);
    dir.write("binary.edn", [0x7b, 0x0a, 0xff, 0xfe]);
    let output = dir.run(&["check", "binary.edn"]).exits(2);
    assert!(output.err.contains("line 2 is not valid UTF-8"), "{}", output.err);
    dir.run(&["check", "nowhere.edn"]).exits(2);
}

#[test]
#[ignore = "full tier"]
fn the_history_of_a_run_is_exported_and_checked() {
    let dir = setup();
    dir.run(&["run", "raft.toml", "--history", "--seed", "2"]).exits(0);
    let tree = dir.tree("results");
    for name in ["history.edn", "history.json", "history.jsonl"] {
        let file = tree.iter().find(|path| path.ends_with(&format!("/{name}"))).expect(name);
        let output = dir.run(&["check", &format!("results/{file}")]).exits(0);
        assert!(output.out.contains("linearizable kv"), "{}", output.out);
        assert!(output.out.contains("dialect       rehearsal"), "{}", output.out);
    }
    let folder = tree.iter().find_map(|path| path.strip_suffix("/history.edn")).expect("a run");
    let output = dir.run(&["check", &format!("results/{folder}")]).exits(0);
    assert!(output.out.contains("/history.edn: linearizable kv"), "{}", output.out);
    assert_eq!(
        dir.run(&["check", "results"]).exits(0).out.lines().next(),
        output.out.lines().next()
    );
    dir.run(&["run", "raft.toml", "--seed", "2"]).exits(0);
    dir.run(&["check", "results"]).exits(0); // a repeated run keeps the history
    dir.run(&["run", "raft.toml", "--out", "other"]).exits(0);
    let output = dir.run(&["check", "other"]).exits(2);
    assert!(output.err.contains("no histories in other") && output.err.contains("`run --history`"));
}

#[test]
fn an_exported_history_selects_its_model_or_is_refused() {
    let dir = TestDir::new();
    let history = |protocol: &str| {
        let text = format!(
            "protocol = \"{protocol}\"\nduration = \"3s\"\n[workload]\nrate = \"20/s\"\nkeys = 3\n"
        );
        dir.write("it.toml", text);
        dir.run(&["run", "it.toml", "--history", "--out", protocol]).exits(0);
        let tree = dir.tree(protocol);
        let file = tree.iter().find(|path| path.ends_with("/history.edn")).expect("it is written");
        format!("{protocol}/{file}")
    };
    for (protocol, model) in
        [("work-queue", "queue"), ("counter", "counter"), ("shared-set", "set")]
    {
        let output = dir.run(&["check", &history(protocol)]).exits(0);
        assert!(output.out.contains(&format!("linearizable {model}")), "{}", output.out);
    }
    let output = dir.run(&["check", &history("raft-log")]).exits(2);
    assert!(output.err.contains("`check` has no model for this service"), "{}", output.err);
}
