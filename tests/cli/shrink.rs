//! Checks that `shrink` reduces a failing run to a minimal scenario with the same violation.

use serde_json::Value;

use crate::cli::support::{TestDir, after_label, words};

/// Arguments for a swarm run that detects a planted bug. Shrinking it takes about half a second.
const FAILING_RUN: [&str; 5] = ["raft/swarm", "--seed", "2", "--bug", "vote-not-persisted"];
/// The property that `FAILING_RUN` violates.
const PROPERTY: &str = "one_vote";

fn shrink(dir: &TestDir, rest: &[&str]) -> Value {
    let args = [&["shrink"], &FAILING_RUN[..], rest, &["--json"]].concat();
    dir.run(&args).exits(1).json()
}

/// Runs a scenario file and returns the violated properties.
fn violated(dir: &TestDir, file: &str) -> Vec<String> {
    let output = dir.run(&["run", file, "--json", "--no-trace"]).json();
    let violations = output["violations"].as_array().expect("a list").iter();
    violations.map(|one| one["property"].as_str().expect("a name").to_owned()).collect()
}

/// Returns the scenario text without the `[[fault]]` table at the given index.
fn without_fault(text: &str, index: usize) -> String {
    let (head, rest) = text.split_once("[[fault]]").expect("there are faults");
    let (faults, expect) = rest.split_once("[[expect]]").expect("there are expectations");
    let faults = faults.split("[[fault]]").enumerate().filter(|(at, _)| *at != index);
    let faults: Vec<String> = faults.map(|(_, fault)| format!("[[fault]]{fault}")).collect();
    format!("{head}{}[[expect]]{expect}", faults.concat())
}

#[test]
#[ignore = "full tier"]
fn the_shrunk_scenario_fails_and_needs_every_fault() {
    let dir = TestDir::new();
    let output = shrink(&dir, &["--out", "small.toml"]);
    let size = |when: &str, what: &str| output[when][what].as_u64().expect("a number");
    assert_eq!(output["violation"]["property"], PROPERTY);
    assert_eq!(output["ended"], "smallest");
    assert!(size("before", "fault_operations") > 10, "{output}");
    assert!((1..=6).contains(&size("after", "fault_operations")), "{output}");
    assert_eq!(violated(&dir, "small.toml"), [PROPERTY]);

    let text = dir.read("small.toml");
    for left_out in 0..size("after", "faults") {
        let left_out = usize::try_from(left_out).expect("few faults");
        dir.write("fewer.toml", without_fault(&text, left_out));
        assert!(violated(&dir, "fewer.toml").is_empty(), "fault {left_out} is not needed");
    }
    // The planted bug causes the violation, so the scenario passes without it.
    dir.write("fixed.toml", text.replace("\"vote-not-persisted\"", ""));
    dir.run(&["run", "fixed.toml"]).exits(0);
    // The shrunk scenario loads without warnings.
    assert_eq!(dir.run(&["run", "small.toml"]).exits(1).err, "");
}

#[test]
#[ignore = "full tier"]
fn shrinking_is_deterministic() {
    let dir = TestDir::new();
    let (one, two) = (shrink(&dir, &["--out", "one.toml"]), shrink(&dir, &["--out", "two.toml"]));
    assert_eq!(dir.read("one.toml"), dir.read("two.toml"));
    for key in ["before", "after", "spent", "story", "minimal_seed"] {
        assert_eq!(one[key], two[key], "{key}");
    }
    let few = shrink(&dir, &["--out", "few.toml", "--runs", "9"]);
    assert_eq!((&few["ended"], &few["spent"]["runs"]), (&"budget".into(), &9.into()));
    assert_eq!(violated(&dir, "few.toml"), [PROPERTY]);
}

#[test]
#[ignore = "full tier"]
fn the_output_has_an_explanation_and_working_commands() {
    let dir = TestDir::new();
    let args = [&["shrink"], &FAILING_RUN[..]].concat();
    let output = dir.run(&args).exits(1).out;
    assert!(output.starts_with("one_vote is violated\nraft/swarm · seed 2\n"), "{output}");
    let explanation = output.split_once("\nexplanation\n").expect("an explanation").1;
    let explanation = explanation.split_once("\n\n").expect("lines after the explanation").0;
    let sentences: Vec<&str> = explanation.lines().collect();
    assert!(explanation.matches("emits VoteGranted").count() >= 2, "both votes: {explanation}");
    assert!(
        sentences.iter().all(|one| one.starts_with("  At ") && one.ends_with('.')),
        "{explanation}"
    );
    assert!(explanation.contains(" crashes"), "{explanation}");
    let last = sentences.last().expect("a last sentence");
    assert!(last.contains("one_vote is violated: n"), "{last}");

    for label in ["minimal:", "reproduce:"] {
        let line = words(after_label(label, &output));
        let args: Vec<&str> = line.iter().skip(1).map(String::as_str).collect();
        dir.run(&args).exits(1);
    }
    // The shrunk scenario is saved in the run's folder. A rerun keeps it, and refers to it in the
    // output and the report.
    let file = after_label("minimal:", &output).rsplit(' ').next().expect("a file").to_owned();
    assert!(file.starts_with("results/raft-swarm/2-") && file.ends_with("/minimal.toml"));
    let again = dir.run(&["run", "raft/swarm", "--seed", "2", "--bug", "vote-not-persisted"]);
    let again = again.exits(1);
    assert_eq!(after_label("minimal:", &again.out), after_label("minimal:", &output));
    assert!(dir.read(&file.replace("minimal.toml", "report.html")).contains(&file));
    assert!(dir.read(&file).contains("# At "), "the file includes the explanation");
}

#[test]
fn a_violated_metric_bound_keeps_its_workload() {
    let dir = TestDir::new();
    let text = dir.read("ping.toml") + "\n[[expect]]\nmetric.retries = { min = 1 }\n";
    dir.write("calm.toml", text);
    let output = dir.run(&["shrink", "calm.toml", "--json", "--out", "small.toml"]).exits(1).json();
    assert_eq!(output["violation"]["property"], "metric.retries");
    assert_eq!(output["before"]["operations"], output["after"]["operations"]);
    assert_eq!(violated(&dir, "small.toml"), ["metric.retries"]);
}

#[test]
fn a_run_that_does_not_fail_is_not_shrunk() {
    let dir = TestDir::new();
    let output = dir.run(&["shrink", "ping.toml", "--seed", "7"]).exits(0);
    let expected = "nothing to shrink: seed 7 passes\n`rehearsal sweep` finds seeds that fail\n";
    assert_eq!(output.out, expected);
    assert_eq!(dir.tree("results"), Vec::<String>::new());
    let output = dir.run(&["shrink", "ping.toml", "--json"]).exits(0).json();
    assert_eq!((&output["verdict"], &output["minimal"]), (&"pass".into(), &Value::Null));
    let output = dir.run(&["shrink", "raft.toml", "--check-budget", "1"]).exits(3);
    assert!(
        output.out.starts_with("nothing to shrink: seed 1 is inconclusive\n"),
        "{}",
        output.out
    );
}

#[test]
fn usage_errors_are_reported() {
    let dir = TestDir::new();
    dir.write("folder/x", "");
    let cases: [(&[&str], &str); 5] = [
        (&["shrink", "nowhere.toml"], "nowhere.toml"),
        (&["shrink", "raft/cluster-size"], "--point 1"),
        (&["shrink", "ping.toml", "--runs", "many"], "whole number"),
        (&["shrink", "ping.toml", "--budget", "10"], "has no unit"),
        (&["shrink", "ping.toml", "--bug", "stale-answer", "--out", "folder"], "folder"),
    ];
    for (args, expected) in cases {
        let output = dir.run(args).exits(2);
        assert!(output.err.contains(expected), "{args:?}: {}", output.err);
    }
    let none = ["shrink", "ping.toml", "--bug", "stale-answer", "--budget", "0s"];
    let output = dir.run(&none).exits(2);
    assert!(
        output.err.contains("the time limit expired before the first run finished"),
        "{}",
        output.err
    );
}

#[cfg(unix)]
#[test]
fn an_interrupt_saves_the_smallest_scenario_so_far() {
    use crate::cli::support::{CommandOutput, example, interrupt, spawn_until_stuck, words};

    let dir = TestDir::new();
    std::os::unix::fs::symlink(example("test-node"), dir.path("node")).unwrap();
    let command = |line: &str| {
        let mut command = dir.command(&[]);
        command.args(words(line)).env("NODE_BUG", "omits");
        command
    };
    let interrupt_after = |starts| {
        let line = "shrink maelstrom/echo --bin node --set maelstrom.step_limit=1h --out x.toml";
        let child = spawn_until_stuck(&dir, &mut command(line), starts);
        interrupt(&child);
        CommandOutput::of(&child.wait_with_output().unwrap()).exits(130).err
    };
    assert!(interrupt_after(1).contains("no smaller scenario was found"));
    assert!(!dir.path("x.toml").exists());
    let output = interrupt_after(5);
    assert!(output.contains("interrupted; saved the smallest scenario so far\n"), "{output}");
    assert_eq!(after_label("minimal:", &output), "rehearsal run x.toml --bin node");
    let rerun = CommandOutput::of(&command("run x.toml --bin node").output().unwrap());
    assert!(rerun.exits(1).out.contains("violated: node_protocol"));
}

#[test]
#[ignore = "full tier"]
fn a_sweep_shrinks_its_first_failures() {
    let dir = TestDir::new();
    let sweep = |jobs: &str, more: &[&str]| {
        let args = ["sweep", "ping.toml", "--seeds", "3..9", "--bug", "stale-answer", "--verbose"];
        dir.run(&[&args, &["--jobs", jobs][..], more].concat()).exits(1)
    };
    let one = sweep("1", &[]);
    let lines: Vec<&str> =
        one.out.lines().filter_map(|line| line.trim().strip_prefix("minimal:")).collect();
    assert_eq!(lines.len(), 3, "{}", one.out);
    let files: Vec<&str> = lines.iter().filter_map(|line| line.rsplit(' ').next()).collect();
    let texts = || files.iter().map(|file| dir.read(file)).collect::<Vec<String>>();
    let first = texts();
    for file in &files {
        assert_eq!(violated(&dir, file), ["answers_match"]);
    }
    let two = sweep("2", &[]);
    assert_eq!((one.stable_output(), first), (two.stable_output(), texts()));
    let json = sweep("2", &["--json"]).json();
    assert_eq!(json["failures"][0]["minimal"].as_str(), Some(lines[0].trim()));
    assert!(json["failures"][3].get("minimal").is_none());
    assert!(!sweep("2", &["--no-shrink"]).out.contains("minimal:"));
}
