//! Checks that `run --twice` and a sweep's repeated seeds detect the nondeterminism in
//! `examples/leaks/`, report the first differing event, and raise no false alarms.

use crate::cli::support::{CommandOutput, TestDir, after_label, example, words};

const FILE: &str = "\
title = \"Leaks\"
protocol = \"leaky\"
duration = \"1s\"

[workload]
rate = \"20/s\"
";

/// The leaks that can be detected within one process. The last two do not differ between runs in
/// lockstep.
const LEAKS: [&str; 7] =
    ["hash-order", "instant", "system-time", "address", "counter", "thread", "cache"];

fn setup() -> TestDir {
    let dir = TestDir::new();
    dir.write("leaks.toml", FILE);
    dir
}

fn run(dir: &TestDir, args: &[&str]) -> CommandOutput {
    CommandOutput::of(&dir.program(&example("leaks"), args).output().expect("the example starts"))
}

/// Returns the rest of every line that starts with `label`.
fn all_after_label<'t>(label: &str, text: &'t str) -> Vec<&'t str> {
    text.lines().filter_map(|line| line.trim_start().strip_prefix(label)).map(str::trim).collect()
}

#[test]
#[ignore = "full tier"]
fn every_leak_is_caught_by_run_twice() {
    let dir = setup();
    for leak in LEAKS {
        let set = format!("leaky.leak={leak}");
        run(&dir, &["run", "leaks.toml", "--set", &set]).exits(0);
        let output = run(&dir, &["run", "leaks.toml", "--set", &set, "--twice"]).exits(1);
        assert_eq!(after_label("violated:", &output.out), "deterministic", "{leak}");
        assert!(after_label("when:", &output.out).ends_with("s on n2"), "{leak}: {}", output.out);
        let what = after_label("what:", &output.out);
        println!("{leak}: {what}");
        let in_lockstep = !["thread", "cache"].contains(&leak);
        assert_eq!(
            what.contains("differ in event 33 at 0.055485569s on n2: "),
            in_lockstep,
            "{what}"
        );
        assert_eq!(
            what.contains("agree with each other, not with this one"),
            !in_lockstep,
            "{what}"
        );
        let [both, first, second] =
            ["both:", "first:", "second:"].map(|label| all_after_label(label, &output.out));
        assert_eq!((both.len(), first.len(), second.len()), (10, 1, 1), "{leak}: {}", output.out);
        assert!(both[9].ends_with("timer Next fires"), "{leak}: {}", both[9]);
        assert!(first[0].contains("-> n2->n3 Number#6 Number("), "{leak}: {}", first[0]);
        assert_ne!(first[0], second[0], "{leak}");
        // The printed command reproduces the violation, and the JSON output has the full message.
        let again = words(after_label("reproduce:", &output.out));
        assert_eq!(again.last().map(String::as_str), Some("--twice"), "{again:?}");
        let again: Vec<&str> = again.iter().skip(1).map(String::as_str).chain(["--json"]).collect();
        let json = run(&dir, &again).exits(1).json();
        let violation = &json["violations"][0];
        assert_eq!(
            (&violation["property"], &violation["kind"]),
            (&"deterministic".into(), &"nondeterminism".into())
        );
        assert!(
            violation["message"].as_str().unwrap().contains("-> n2->n3 Number#6"),
            "{violation}"
        );
        assert_eq!(violation["nodes"], serde_json::json!(["n2"]));
        assert_eq!(violation["at_ns"], 55_485_569);
    }
}

#[test]
fn every_leak_is_caught_by_a_sweep() {
    let dir = setup();
    for leak in LEAKS {
        let set = format!("leaky.leak={leak}");
        let args = ["sweep", "leaks.toml", "--seeds", "0..3", "--jobs", "1", "--set", &set];
        let output = run(&dir, &args).exits(1);
        assert!(output.out.contains("\nseed 0: FAIL\nviolated: deterministic\n"), "{}", output.out);
        assert_eq!(all_after_label("first:", &output.out).len(), 1, "{leak}: {}", output.out);
        assert_eq!(all_after_label("second:", &output.out).len(), 1, "{leak}: {}", output.out);
        assert!(output.out.contains(" --twice\n"), "{leak}: {}", output.out);
    }
}

/// A leak may affect message contents, the digest, a timer's delay, a metric, a node's status or
/// whether the protocol panics.
#[test]
fn a_leak_is_caught_in_every_kind_of_output() {
    let dir = setup();
    let cases = [
        ("contents", "Number("),
        ("digest", "the digest is "),
        ("delay", "a timer fires on n2"),
        ("metric", "the metric leaked is "),
        ("rank", "n2 is member in epoch "),
        ("panic", "an odd number leaked"),
    ];
    for (into, expected) in cases {
        let set = format!("leaky.into={into}");
        let args = ["run", "leaks.toml", "--twice", "--set", "leaky.leak=counter", "--set", &set];
        let output = run(&dir, &args).exits(1);
        assert!(output.out.contains("violated: deterministic\n"), "{into}: {}", output.out);
        let lines =
            [all_after_label("first:", &output.out), all_after_label("second:", &output.out)]
                .concat();
        assert!(lines.iter().any(|line| line.contains(expected)), "{into}: {}", output.out);
    }
}

#[test]
fn a_panic_in_only_one_run_is_a_divergence() {
    let dir = setup();
    let set = ["--set", "leaky.leak=counter", "--set", "leaky.into=panic"];
    let output = run(&dir, &[&["run", "leaks.toml", "--twice"], &set[..]].concat()).exits(1);
    let [first, second] = ["first:", "second:"].map(|label| all_after_label(label, &output.out));
    let panics = |side: &[&str]| side.iter().any(|line| line.contains("an odd number leaked"));
    assert!(panics(&first) != panics(&second), "{}", output.out);
}

#[test]
#[ignore = "full tier"]
fn a_protocol_without_leaks_raises_no_false_alarm() {
    let dir = setup();
    for into in ["contents", "digest", "delay", "metric", "rank", "panic"] {
        let set = format!("leaky.into={into}");
        let output = run(&dir, &["sweep", "leaks.toml", "--seeds", "0..400", "--set", &set]);
        assert!(output.exits(0).out.contains("\n400 passed"), "{into}");
        for seed in ["0", "1", "18446744073709551615"] {
            let args = ["run", "leaks.toml", "--twice", "--seed", seed, "--set", &set];
            let output = run(&dir, &args).exits(0);
            assert!(
                after_label("twice", &output.out).starts_with("deterministic: "),
                "{}",
                output.out
            );
        }
    }
}

/// All runs in one process share its environment variables, so only a second process or the lints
/// can detect this leak.
#[test]
fn an_environment_leak_only_shows_across_processes() {
    let dir = setup();
    let set = ["--set", "leaky.leak=environment", "--set", "leaky.into=delay"];
    let digest = |value: &str| {
        let args = [&["run", "leaks.toml", "--twice", "--json"], &set[..]].concat();
        let mut command = dir.program(&example("leaks"), &args);
        let output =
            CommandOutput::of(&command.env("LEAK", value).output().expect("the example starts"));
        output.exits(0).json()["digest"].clone()
    };
    assert_eq!(digest("7"), digest("7"));
    assert_ne!(digest("7"), digest("8"));
}
