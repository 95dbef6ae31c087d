//! Basic tests of `sweep`, `list`, `new`, `schema` and `script`, and of running bundled scenarios
//! from any folder.

use serde_json::Value;

use crate::cli::support::{CommandOutput, TestDir, repository};

#[test]
#[ignore = "full tier"]
fn a_sweep_prints_the_same_with_any_number_of_threads() {
    for (args, code) in [(vec![], 0), (vec!["--bug", "stale-answer"], 1), (vec!["--json"], 0)] {
        let sweep = |jobs: &str| {
            let args = [&["sweep", "ping.toml", "--seeds", "0..45", "--jobs", jobs], &args[..]];
            TestDir::new().run(&args.concat()).exits(code)
        };
        let (one, two) = (sweep("1"), sweep("2"));
        assert_eq!(one.stable_output(), two.stable_output());
        assert_eq!(
            (one.err.as_str(), two.err.as_str()),
            ("", ""),
            "no progress bar without a terminal"
        );
    }
}

#[test]
#[ignore = "full tier"]
fn a_seed_gives_the_same_run_in_a_sweep_and_alone() {
    let dir = TestDir::new();
    let swept = dir.run(&["sweep", "raft.toml", "--seeds", "9", "--json", "--check-budget", "1"]);
    let swept = swept.exits(3).json();
    let args = ["run", "raft.toml", "--seed", "9", "--json", "--twice", "--check-budget", "1"];
    let alone = dir.run(&args).exits(3).json();
    assert_eq!(swept["failures"][0]["head"]["digest"], alone["digest"]);
}

#[test]
fn everything_can_be_listed() {
    let dir = TestDir::new();
    let list = |what: &str| dir.run(&["list", what]).exits(0).out;
    let scenarios = list("scenarios");
    assert!(scenarios.contains("raft/leader-crash"), "{scenarios}");
    for line in scenarios.lines() {
        let (name, title) = line.split_once("  ").unwrap_or_else(|| panic!("{line}"));
        assert!(!name.is_empty() && !title.trim().is_empty(), "{line}");
    }
    let protocols = list("protocols");
    assert!(protocols.contains("\nping  ") && protocols.contains("  messages    Ping, Pong\n"));
    let properties = list("properties");
    for property in ["linearizable", "progress", "panicked", "livelock", "answers_match"] {
        assert!(properties.contains(&format!("\n  {property}\n")), "{property}: {properties}");
    }
    assert!(list("bugs").contains("\n  stale-answer"));
    let probes = list("probes");
    assert!(probes.contains("raft\n  split_vote\n") && probes.contains("ping\n  late_pong\n"));
    let commands = list("commands");
    for command in ["cluster", "boot", "call", "settle", "show"] {
        assert!(commands.lines().any(|line| line.split(' ').next() == Some(command)), "{command}");
    }
}

#[test]
#[ignore = "full tier"]
fn a_starter_runs_and_passes() {
    let dir = TestDir::new();
    let protocols = dir.run(&["list", "protocols"]).exits(0).out;
    let names = protocols.lines().filter(|line| !line.starts_with(' '));
    let names: Vec<&str> = names.map(|line| line.split(' ').next().unwrap()).collect();
    assert!(names.len() >= 2, "{names:?}");
    // The `maelstrom` starter needs an external program, so the tests of `--bin` cover it.
    for name in names.into_iter().filter(|name| *name != "maelstrom") {
        let file = format!("my {name}.toml");
        let output = dir.run(&["new", name, "--out", &file]).exits(0);
        assert_eq!(output.out, format!("wrote {file}; try: rehearsal run '{file}'\n"));
        // Naive broadcast is not a consensus protocol, so its starter is expected to fail.
        let fails = name == "naive-broadcast";
        let output = dir.run(&["run", &file]).exits(i32::from(fails));
        assert_eq!(output.err, "", "a starter causes no warnings");
        assert_eq!(dir.run(&["new", name, "--out", "-"]).exits(0).out, dir.read(&file));
    }
    dir.run(&["new", "ping", "--out", "x"]).exits(0);
    dir.run(&["run", "x"]).exits(0);
}

#[test]
fn the_schema_is_json_and_includes_the_protocols() {
    let dir = TestDir::new();
    let schema: Value = serde_json::from_str(&dir.run(&["schema"]).exits(0).out).unwrap();
    for protocol in ["raft", "ping"] {
        assert!(schema["properties"][protocol].is_object(), "{protocol}");
    }
    let reference = dir.run(&["schema", "--reference"]).exits(0).out;
    assert!(reference.starts_with('#') && reference.contains("election_timeout"));
}

const SCRIPT: &str = "\
# One ping.
cluster ping servers=1 clients=1

boot

call client1 echo k1
settle
";

#[test]
fn a_script_is_recorded_compared_and_checked() {
    let dir = TestDir::new();
    dir.write("one.txt", SCRIPT);
    let output = dir.run(&["script", "one.txt"]).exits(1);
    assert!(output.out.contains("+ n1 boots\n"), "{}", output.out);
    assert!(
        output.out.contains(
            "FAIL  one.txt: 2 of 3 blocks differ from the recorded output, 0 violations\n"
        )
    );
    assert_eq!(dir.read("one.txt"), SCRIPT, "nothing is written without --rewrite");

    dir.run(&["script", "one.txt", "--rewrite"]).exits(0);
    let output = dir.run(&["script", "one.txt"]).exits(0);
    assert_eq!(output.out, "PASS  one.txt: 3 blocks match the recorded output\n");
    let recorded = dir.read("one.txt");
    dir.run(&["script", "one.txt", "--rewrite"]).exits(0);
    assert_eq!(dir.read("one.txt"), recorded);
    assert_eq!(dir.tree("."), ["one.txt", "ping.toml", "raft.toml"]);

    let output = dir.run(&["script", "one.txt", "--bug", "stale-answer"]).exits(1);
    assert!(output.out.contains("violated: answers_match: "), "{}", output.out);
    dir.run(&["script", "one.txt", "--bug", "stale-answer", "--rewrite"]).exits(2);
}

#[test]
fn a_refused_script_command_is_part_of_the_recorded_output() {
    let dir = TestDir::new();
    dir.write("refused.txt", "cluster ping\n\ncrash n1\n----\nerror: n1 is down already\n");
    dir.run(&["script", "refused.txt"]).exits(0);
}

#[test]
#[ignore = "full tier"]
fn bundled_scenarios_run_anywhere_and_equal_their_files() {
    let dir = TestDir::new();
    let digest = |output: CommandOutput| output.exits(0).json()["digest"].clone();
    let bundled = digest(dir.run(&["run", "raft/leader-crash", "--json"]));
    let file = repository().join("scenarios/raft/leader-crash.toml");
    let by_path = digest(dir.run(&["run", file.to_str().unwrap(), "--json"]));
    let mut there = dir.command(&["run", "scenarios/raft/leader-crash.toml", "--json"]);
    let out = dir.path("results");
    let there = there.args(["--out", out.to_str().unwrap()]).current_dir(repository());
    assert_eq!(bundled, by_path);
    assert_eq!(digest(CommandOutput::of(&there.output().unwrap())), bundled);
    assert!(dir.path("results/raft-leader-crash/latest/report.html").exists());
}

/// Overriding `workload.recorded` works even if the file that the scenario names is missing.
#[test]
fn an_override_replaces_a_missing_arrivals_file() {
    let dir = TestDir::new();
    let text = dir.read("ping.toml").replace("rate = \"100/s\"", "recorded = \"gone.csv\"");
    dir.write("log.toml", text);
    let output = dir.run(&["run", "log.toml"]).exits(2);
    assert!(output.err.contains("gone.csv"), "{}", output.err);
    let set = ["run", "log.toml", "--json", "--set", "workload.recorded=[\"1s\", \"1500ms\"]"];
    assert_eq!(dir.run(&set).exits(0).json()["operations"]["called"], 2);
    dir.write("new.csv", "\u{feff}who,at_ms\r\n\"a, b\",7\r\n");
    let set = ["run", "log.toml", "--json", "--set", "workload.recorded=new.csv"];
    assert_eq!(dir.run(&set).exits(0).json()["operations"]["called"], 1);
    // With `extends`, the path is relative to the scenario file that contains it.
    dir.write("deep/base.toml", dir.read("log.toml").replace("gone", "here"));
    dir.write("deep/here.csv", "at\n1s\n");
    dir.write("over.toml", "extends = \"deep/base.toml\"\nduration = \"3s\"\n");
    let output = dir.run(&["run", "over.toml", "--json"]).exits(0);
    assert_eq!(output.json()["operations"]["called"], 1);
}

#[test]
#[ignore = "full tier"]
fn the_pipeline_starter_is_inconclusive_without_a_network() {
    let dir = TestDir::new();
    dir.run_line("new pipeline --out p.toml").exits(0);
    dir.run_line("run p.toml --no-trace").exits(0);
    dir.run_line("run p.toml --no-trace --set network.loss=1").exits(3);
}
