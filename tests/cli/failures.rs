//! Tests the output for a violation: the property, its source, the time and nodes, the causal
//! chain, and the command that reproduces it.

use crate::cli::support::{TestDir, after_label, words};

fn digest(text: &str) -> &str {
    let line = text.lines().find(|line| line.contains(" · digest ")).expect("a digest");
    line.split(" · digest ").nth(1).unwrap().split(' ').next().unwrap()
}

#[test]
fn a_failure_shows_the_property_time_nodes_and_causal_chain() {
    let dir = TestDir::new();
    let output = dir.run_line("run ping.toml --seed 3 --bug stale-answer --verbose").exits(1);
    let (_, failure) = output.out.split_once("\nviolated: ").expect("a `violated:` line");
    let lines: Vec<&str> = failure.lines().collect();
    assert_eq!(lines[0], "answers_match");
    assert!(lines[1].starts_with("  source:   ") && lines[1].len() > 20, "{failure}");
    assert!(lines[2].starts_with("  when:     0.") && lines[2].contains(" on client"), "{failure}");
    assert!(lines[3].starts_with("  what:     "), "{failure}");
    assert_eq!(lines[4], "  causal chain:");
    let steps: Vec<_> = lines[5..].iter().take_while(|line| !line.is_empty()).collect();
    assert!(steps[0].contains("starts call 0"), "{failure}");
    assert!(steps.last().unwrap().contains(" emits "), "{failure}");
}

#[test]
fn the_reproduce_line_runs_and_gives_the_same_digest() {
    let dir = TestDir::new();
    dir.write("it's odd/ping 1.toml", dir.read("ping.toml"));
    let cases: &[&[&str]] = &[
        &["ping.toml", "--bug", "stale-answer"],
        &["it's odd/ping 1.toml", "--bug", "stale-answer", "--seed", "18446744073709551615"],
        &["ping.toml", "--set", "bug=stale-answer", "--set", "title=it's a $HOME \"title\""],
        &[
            "./ping.toml",
            "--set",
            "cluster.clients=7",
            "--bug",
            "stale-answer",
            "--seed",
            "5",
            "--check-budget",
            "77",
        ],
    ];
    for case in cases {
        let output = dir.run(&[&["run"], *case].concat()).exits(1);
        let line = after_label("reproduce:", &output.out);
        let mut again = words(line);
        assert_eq!(again.remove(0), "rehearsal", "{line}");
        let again: Vec<&str> = again.iter().map(String::as_str).collect();
        let repeated = dir.run(&again).exits(1);
        assert_eq!(digest(&repeated.out), digest(&output.out), "{line}");
        assert_eq!(after_label("reproduce:", &repeated.out), line);
    }
}

#[cfg(unix)]
#[test]
fn the_reproduce_line_works_in_a_shell() {
    let dir = TestDir::new();
    dir.write("it's.toml", dir.read("ping.toml"));
    let output = dir.run(&["run", "it's.toml", "--bug", "stale-answer"]).exits(1);
    let line = after_label("reproduce:", &output.out);
    let binary = std::path::Path::new(env!("CARGO_BIN_EXE_rehearsal")).parent().unwrap();
    let script = format!("PATH='{}' {line}", binary.display());
    let mut shell = dir.program(std::path::Path::new("/bin/sh"), &["-c", &script]);
    let again = crate::cli::support::CommandOutput::of(&shell.output().unwrap()).exits(1);
    assert_eq!(digest(&again.out), digest(&output.out));
}

#[test]
fn a_sweep_details_the_first_failure_and_summarizes_the_others() {
    let dir = TestDir::new();
    let args = ["sweep", "ping.toml", "--seeds", "4..8", "--bug", "stale-answer"];
    let output = dir.run(&[&args[..], &["--failures", "2", "--verbose"]].concat()).exits(1);
    let (first, others) = output.out.split_once("\nseed 5:").unwrap();
    assert!(
        first.contains("causal chain:\n") && !others.contains("causal chain"),
        "{}",
        output.out
    );
    assert!(output.out.contains("\nseed 4: FAIL\n\nviolated: answers_match\n"), "{}", output.out);
    assert!(output.out.contains("\nseed 5: FAIL\n  answers_match at 0."), "{}", output.out);
    let found = output.stable_output();
    assert!(found.contains("\n2 more; raise --failures to see them\n"), "{found}");
    let line = "  reproduce: rehearsal run ping.toml --seed 5 --bug stale-answer\n";
    assert!(output.out.contains(line), "{}", output.out);
}
