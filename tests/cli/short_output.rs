//! The default output of `run` and `sweep`, and `--verbose`.

use rehearsal::scenarios::library;

use crate::cli::support::{TestDir, after_label};

const FIGURE_8: &str = "raft/figure-8 --bug older-term-counted";

#[track_caller]
fn assert_short(out: &str) {
    assert!(out.lines().count() <= 24, "{out}");
    assert!(out.contains("digest ") && out.contains("reproduce: "), "{out}");
}

#[test]
#[ignore = "full tier"]
fn details_are_shown_only_with_verbose() {
    let dir = TestDir::new();
    let matrix = "ping.toml --set duration=100ms --matrix cluster.clients=1..30 --seeds 0";
    for (line, code, detail) in [
        ("run raft/figure-8".to_owned(), 0, "monotonic_terms"),
        (format!("run {FIGURE_8}"), 1, "causal chain:"),
        (format!("run {matrix}"), 0, "\n   30  30 "),
        ("sweep raft/figure-8 --seeds 0..3".to_owned(), 0, "never hit"),
        (format!("sweep {FIGURE_8} --seeds 0..9 --no-shrink"), 1, "\nseed 4: FAIL"),
        (format!("sweep {matrix}"), 0, "cluster.clients = 30"),
    ] {
        let short = dir.run_line(&line).exits(code).out;
        assert_short(&short);
        assert!(short.contains("add --verbose") && !short.contains(detail), "{short}");
        let long = dir.run_line(&format!("{line} --verbose")).exits(code).out;
        assert!(long.contains(detail) && !long.contains("add --verbose"), "{long}");
        assert_eq!(short.lines().next(), long.lines().next());
        assert_eq!(after_label("reproduce:", &short), after_label("reproduce:", &long));
    }
}

#[test]
#[ignore = "full tier"]
fn every_bundled_scenario_has_a_short_output() {
    for name in library::ALL.iter().map(|scenario| scenario.name) {
        assert_short(&TestDir::new().run_line(&format!("run {name} --seed 1 --no-trace")).out);
        // Also sweep the swarms, because they produce the most warnings.
        if name.ends_with("/swarm") {
            assert_short(&TestDir::new().run_line(&format!("sweep {name} --seeds 1..4")).out);
        }
    }
}

#[test]
#[ignore = "full tier"]
fn every_failed_expectation_seed_and_point_is_named() {
    let dir = TestDir::new();
    let json = dir.run_line(&format!("run {FIGURE_8} --json")).exits(1).json();
    let out = dir.run_line(&format!("run {FIGURE_8}")).exits(1).out;
    let open = json["expectations"].as_array().unwrap().iter().filter(|one| one["holds"] != true);
    for one in open {
        let key = one["expect"].as_str().unwrap().split(' ').next().unwrap();
        assert!(out.contains(key), "{key}: {out}");
    }

    let bounds = "expect=[{p50_at_most=\"1ns\"},{p99_at_most=\"1ns\"}]";
    let out = dir.run(&["run", "ping.toml", "--set", bounds]).exits(1).out;
    assert!(
        out.contains("violated: p50_at_most") && out.contains("violated: p99_at_most"),
        "{out}"
    );

    let out = dir.run_line(&format!("sweep {FIGURE_8} --seeds 0..9 --no-shrink")).exits(1).out;
    assert_eq!(after_label("failed seeds:", &out), "0, 1, 2, 3, 4, 5, 6, 7, 8");

    for subcommand in ["run", "sweep --no-shrink"] {
        let axes = "--matrix bug=[],stale-answer --matrix cluster.clients=1..12";
        let line = format!("{subcommand} ping.toml --set duration=500ms {axes} --seeds 0");
        let out = dir.run_line(&line).exits(1).out;
        assert!((13..=24).all(|point| out.contains(&format!("\n   {point}  "))), "{out}");
        assert!(out.contains("and 12 more that passed"), "{out}");
    }
}

#[test]
#[ignore = "full tier"]
fn a_violation_is_shown_before_inconclusive_runs() {
    let dir = TestDir::new();
    let swarm = "sweep raft/swarm --seeds 80..94 --bug ack-before-sync --no-shrink --failures 1";
    let out = dir.run_line(swarm).exits(1).out;
    assert!(out.contains("seed 93: FAIL") && out.contains("inconclusive seeds: 8"), "{out}");

    // The first point ends before a leader is elected, so only the second can exceed the bound.
    let scenario = "protocol = 'raft'\nduration = '1s'\nworkload.rate = '100/s'\n\
                    [[expect]]\np50_at_least = '1h'\n";
    dir.write("slow.toml", scenario);
    for command in ["run", "sweep"] {
        let line = format!("{command} slow.toml --matrix duration=1us,2s --seeds 0..2");
        let out = dir.run_line(&line).exits(1).out;
        assert!(out.contains("FAIL  point 2") && !out.contains("INCONCLUSIVE  point 1"), "{out}");
        let long = dir.run_line(&format!("{line} --verbose")).exits(1).out;
        assert!(long.contains("INCONCLUSIVE  point 1"), "{long}");
    }
}

#[test]
fn a_matrix_names_every_violated_property() {
    let dir = TestDir::new();
    let scenario = "protocol = 'ping'\nduration = '1s'\nworkload.rate = '50/s'\n\
                    [[expect]]\np50_at_least = '1ms'\n[[expect]]\np99_at_most = '50ms'\n";
    dir.write("ping.toml", scenario);
    for command in ["run", "sweep"] {
        let line = format!("{command} ping.toml --matrix network.latency=1us,40ms --seeds 0..2");
        let out = dir.run_line(&line).exits(1).out;
        let names = ["violated: p50_at_least (point 1", ", p99_at_most (point 2"];
        assert!(names.iter().all(|name| out.contains(name)), "{out}");
    }
}

#[test]
fn a_mistyped_exercise_gets_a_hint() {
    let output = TestDir::new().run_line("exercise raft-lb").exits(2);
    assert!(output.err.contains("did you mean `raft-lab`"), "{output:?}");
}

#[test]
fn the_heading_names_the_overrides() {
    let dir = TestDir::new();
    let heading = |line: &str| dir.run_line(line).out.lines().next().unwrap().to_owned();
    for subcommand in ["run", "replay", "sweep --seeds 0 --no-shrink", "run --matrix duration=1s"] {
        let line = format!("{subcommand} lessons/lost-answer");
        let changed =
            heading(&format!("{line} --set rpc.semantics=at-least-once --bug new-number"));
        assert!(
            changed.ends_with(" (with rpc.semantics=at-least-once, bug new-number)"),
            "{changed}"
        );
        assert!(!heading(&line).contains("(with"));
    }
    assert_eq!(heading("run lessons/lost-answer --set title=Retry"), "PASS  Retry");
}

#[test]
#[ignore = "full tier"]
fn json_has_the_warnings_about_the_scenario() {
    let dir = TestDir::new();
    for command in ["run", "run --matrix network.loss=0 --seed 1", "sweep --seeds 0"] {
        let line = format!("{command} ping.toml --json");
        assert!(dir.run_line(&line).exits(0).json().get("load_warnings").is_none());
        let output = dir.run_line(&format!("{line} --set disk.torn=0.5")).exits(0);
        let json = output.json();
        let warning = json["load_warnings"][0].as_str().expect(&output.out);
        assert!(warning.contains("has no effect") && output.err.contains(warning), "{output:?}");
    }
}
