//! Checks that `rehearsal hunt` detects planted bugs, and reports those that it misses.

use serde_json::Value;

use crate::cli::support::TestDir;

/// A scenario without restarts, so it never reaches a bug in the brokers' recovery code.
const QUIET: &str = "\
title = \"Work queue: nothing goes wrong\"
protocol = \"work-queue\"
duration = \"2s\"

[workload]
users = 2
think = \"50ms\"

[[expect]]
linearizable = true
";

fn rows(json: &Value) -> &Vec<Value> {
    json["rows"].as_array().expect("rows")
}

#[test]
#[ignore = "full tier"]
fn a_bug_is_found_and_described() {
    let dir = TestDir::new();
    let args = ["hunt", "stale-answer", "take-not-logged", "--seeds", "0..12"];
    let text = dir.run(&args).exits(0).out;
    for word in ["stale-answer", "answers_match", "safety", "take-not-logged", "handed_out_once"] {
        assert!(text.contains(word), "no {word} in\n{text}");
    }
    let json = dir.run(&[&args[..], &["--json", "--no-shrink"]].concat()).exits(0).json();
    let [ping, queue] = &rows(&json)[..] else { panic!("two rows: {json}") };
    assert_eq!((&ping["found"], &ping["first_seed"]), (&12.into(), &0.into()), "{ping}");
    assert!(ping["rate"]["low"].as_f64().unwrap() > 0.5, "{ping}");
    assert_eq!(queue["scenario"], "work-queue/swarm");
    assert!(queue["evaluations"].as_u64().unwrap() > 0, "{queue}");
    assert!(queue["shortest"].is_null(), "{queue}");
}

#[test]
#[ignore = "full tier"]
fn the_output_does_not_depend_on_the_thread_count() {
    let dir = TestDir::new();
    for how in ["--no-shrink", "--until-found"] {
        let hunt = |jobs: &str| {
            let args =
                ["hunt", "lease-forgotten", "--seeds", "0..40", "--json", "--jobs", jobs, how];
            dir.run(&args).exits(0).out
        };
        assert_eq!(hunt("1"), hunt("3"), "{how}");
    }
}

#[test]
#[ignore = "full tier"]
fn until_found_stops_at_the_lowest_failing_seed() {
    let dir = TestDir::new();
    let hunt = |how: &[&str]| {
        let args = ["hunt", "quorum-of-half", "--seeds", "0..60", "--json", "--no-shrink"];
        let json = dir.run(&[&args[..], how].concat()).exits(0).json();
        let row = rows(&json)[0].clone();
        (row["first_seed"].as_u64().unwrap(), row["seeds"].as_u64().unwrap())
    };
    let (first, all) = hunt(&[]);
    assert_eq!(all, 60);
    assert_eq!(hunt(&["--until-found"]), (first, first + 1));
}

#[test]
fn the_table_is_written() {
    let dir = TestDir::new();
    let args = ["hunt", "stale-answer", "--seeds", "0..3", "--out", "table"];
    dir.run(&args).exits(0);
    assert_eq!(dir.tree("table"), ["planted-bugs.json", "planted-bugs.md"]);
    let page = dir.read("table/planted-bugs.md");
    assert!(
        page.contains(
            "| `stale-answer` | `ping/lossy` | `answers_match` 3, `linearizable` 3 | safety | 0 |"
        ),
        "{page}"
    );
    let json: Value = serde_json::from_str(&dir.read("table/planted-bugs.json")).unwrap();
    assert_eq!(json["rows"][0]["outcome"], "found");
    let shortest = &json["rows"][0]["shortest"];
    assert_eq!(shortest["fault_operations"], 0, "this bug needs no fault: {shortest}");
}

#[test]
fn an_undetected_bug_is_reported() {
    let dir = TestDir::new();
    let output = dir.run(&["hunt", "vote-not-persisted", "--seeds", "0..1"]).exits(1);
    assert!(
        output.err.contains("not found with the seeds 0..1: vote-not-persisted"),
        "{}",
        output.err
    );
    assert!(output.out.contains("not found"), "{}", output.out);
}

#[test]
fn a_bug_that_is_never_reached_is_inconclusive() {
    let dir = TestDir::new();
    dir.write("quiet.toml", QUIET);
    let args = ["hunt", "restored-backwards", "--scenario", "quiet.toml", "--seeds", "0..3"];
    let output = dir.run(&args).exits(3);
    assert!(output.err.contains("never reached"), "{}", output.err);
    assert!(output.out.contains("never reached"), "{}", output.out);
}

#[test]
fn usage_errors_are_reported() {
    let dir = TestDir::new();
    let output = dir.run(&["hunt", "stale-answers"]).exits(2);
    assert!(output.err.contains("did you mean `stale-answer`"), "{}", output.err);
    let output = dir.run(&["hunt", "stale-answer", "--scenario", "nowhere.toml"]).exits(2);
    assert!(output.err.contains("to hunt stale-answer"), "{}", output.err);
    let output = dir.run(&["hunt", "stale-answer", "--seeds", "9..3"]).exits(2);
    assert!(output.err.contains("smaller number first"), "{}", output.err);
}

#[test]
#[ignore = "full tier"]
fn an_unrelated_failure_does_not_count_as_a_detection() {
    let dir = TestDir::new();
    // With every message lost, no operation succeeds. The run fails and executes the bug's code,
    // but the bug is not the cause.
    let scenario = "protocol = 'raft'\nduration = '8s'\nnetwork.loss = 1\nworkload.rate = '5/s'\n";
    dir.write("lossy.toml", scenario);
    let hunt = "hunt vote-not-persisted --scenario lossy.toml";
    let output = dir.run_line(&format!("{hunt} --seeds 0..3 --json")).exits(3);
    let row = &output.json()["rows"][0];
    assert_eq!((&row["found"], &row["unrelated_failures"]), (&0.into(), &3.into()), "{row}");
    assert_eq!(row["outcome"], "fails_without_bug");
    assert!(output.err.contains("3 of 3 seeds also fail without the bug"), "{}", output.err);

    let guided = format!("{hunt} --strategy guided --runs 3 --swarm-runs 3 --json");
    let row = &dir.run_line(&guided).exits(3).json()["rows"][0];
    assert!(row["guided"].is_null() && row["swarm"].is_null(), "{row}");

    for (command, code) in [("explore --runs 6", 3), ("sweep --seeds 0..3 --no-shrink", 1)] {
        let line = format!("{command} lossy.toml --bug vote-not-persisted");
        let out = dir.run_line(&line).exits(code).out;
        assert!(out.contains("also fails without the bug"), "{out}");
    }
}
