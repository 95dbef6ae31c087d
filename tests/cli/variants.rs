//! `run` of a scenario with a matrix, `--point`, and `compare`.

use std::fs;

use serde_json::{Value, json};

use crate::cli::support::{TestDir, after_label, words};

/// A matrix of six points. The three with the planted bug fail.
const GRID: &str = "\
title = \"Ping: a small matrix\"
protocol = \"ping\"
duration = \"1s\"

[workload]
rate = \"100/s\"

[matrix]
\"network.loss\" = [0.0, 0.1, 0.2]
bug = [[], \"stale-answer\"]
";

fn setup() -> TestDir {
    let dir = TestDir::new();
    dir.write("grid.toml", GRID);
    dir.write("loss.toml", GRID.replace("bug = [[], \"stale-answer\"]\n", ""));
    dir
}

/// Returns the name and contents of every file below a folder, skipping symlinks.
fn files(dir: &TestDir, folder: &str) -> Vec<(String, Vec<u8>)> {
    let names = dir.tree(folder).into_iter().filter(|name| !name.contains(" -> "));
    let names = names.filter(|name| !name.ends_with('/'));
    let read = |name: String| {
        let bytes = fs::read(dir.path(folder).join(&name)).unwrap();
        (name, bytes)
    };
    names.map(read).collect()
}

#[test]
fn every_point_runs_with_ten_seeds() {
    let dir = setup();
    let output = dir.run(&["run", "loss.toml"]).exits(0);
    assert_eq!(output.err, "");
    assert!(output.out.starts_with("PASS  Ping: a small matrix\n"), "{}", output.out);
    assert!(output.out.contains("loss.toml · 3 points · seeds 1..11 · 30 runs"), "{}", output.out);
    let rows: Vec<Vec<&str>> =
        output.out.lines().skip(4).take(4).map(|line| line.split_whitespace().collect()).collect();
    assert_eq!(rows[0][..3], ["point", "network.loss", "runs"]);
    assert_eq!(rows[0][3..7], ["throughput", "(ops/s)", "p50", "latency"]);
    for (at, loss) in ["0.0", "0.1", "0.2"].into_iter().enumerate() {
        assert_eq!(rows[at + 1][..4], [(at + 1).to_string().as_str(), loss, "10", "passed"]);
    }
    assert!(
        output.out.contains("Identical arrivals: for each seed, every point"),
        "{}",
        output.out
    );
    let report = after_label("report", &output.out);
    assert!(report.contains("loss/matrix-") && report.ends_with("/report.html"), "{report}");
    let page = dir.read(report);
    assert!(
        page.contains("p99 latency by network.loss")
            && page.contains("run loss.toml --seeds 1..11")
    );
    let latest = if cfg!(unix) { "/latest -> matrix-" } else { "/latest" };
    assert!(dir.tree("results").iter().any(|name| name.contains(latest)));
}

#[test]
#[ignore = "full tier"]
fn results_do_not_depend_on_the_thread_count() {
    let dir = setup();
    let args = ["--seeds", "3..9", "--json", "--out"];
    let run = |subcommand: &[&str], jobs: &str, out: &str, code: i32| {
        dir.run(&[subcommand, &args, &[out, "--jobs", jobs]].concat()).exits(code).out
    };
    for (subcommand, name, code) in [
        (&["run", "grid.toml"][..], "run", 1),
        (&["compare", "raft.toml", "--set-b", "raft.heartbeat=20ms"][..], "compare", 0),
    ] {
        let (one, two) = (format!("{name}-1"), format!("{name}-2"));
        assert_eq!(run(subcommand, "1", &one, code), run(subcommand, "2", &two, code), "{name}");
        let files = [files(&dir, &one), files(&dir, &two)];
        assert_eq!(files[0].len(), 3, "the page, its plots and the summary: {name}");
        assert!(files[0] == files[1], "{name}: bytes differ");
    }
}

#[test]
fn json_lists_the_points_in_order() {
    let dir = setup();
    let json = dir.run(&["run", "grid.toml", "--seeds", "5..8", "--json"]).exits(1).json();
    let keys: Vec<&str> = json.as_object().unwrap().keys().map(String::as_str).collect();
    let expected =
        ["arrivals", "axes", "files", "points", "scenario", "seeds", "title", "verdict", "version"];
    assert_eq!(keys, expected);
    assert_eq!((&json["seeds"], &json["verdict"]), (&json!([5, 8]), &json!("fail")));
    assert_eq!(json["arrivals"], json!({ "same": true, "because": [] }));
    assert_eq!(json["axes"][1], json!({ "key": "bug", "values": [[], "stale-answer"] }));
    assert_eq!(json["files"], json!(["matrix.json", "report.html"]));
    let points = json["points"].as_array().unwrap();
    assert_eq!(points.len(), 6);
    for (at, point) in points.iter().enumerate() {
        assert_eq!(point["point"], at + 1);
        assert_eq!(point["settings"]["network.loss"], json!([0.0, 0.1, 0.2][at / 2]));
        let is_broken = at % 2 == 1;
        let counts = if is_broken { [0, 3, 0] } else { [3, 0, 0] };
        let keys = ["passed", "failed", "inconclusive"];
        assert_eq!(keys.map(|key| point[key].as_u64().unwrap()), counts, "{point}");
        assert_eq!(point["failures"].as_array().unwrap().len() as u64, counts[1]);
        for (measure, numbers) in point["measures"].as_object().unwrap() {
            let [p5, median, p95] = ["p5", "median", "p95"].map(|key| numbers[key].as_f64());
            assert!(p5 <= median && median <= p95, "{measure}: {numbers}");
        }
        assert_eq!(point["measures"].as_object().unwrap().len(), 11);
    }
    // A failure's `reproduce` command is a single run that fails in the same way.
    let failure = &points[3]["failures"][0];
    assert_eq!(failure["seed"], 5);
    let line = failure["reproduce"].as_str().unwrap();
    assert_eq!(line, "rehearsal run grid.toml --seed 5 --point 4");
    let line = words(line);
    let args: Vec<&str> = line.iter().skip(1).map(String::as_str).collect();
    let output = dir.run(&args).exits(1);
    assert_eq!(after_label("reproduce:", &output.out), failure["reproduce"].as_str().unwrap());
    assert!(output.out.contains("(network.loss = 0.1, bug = stale-answer)"), "{}", output.out);
}

#[test]
#[ignore = "full tier"]
fn the_statistics_of_a_point_match_its_individual_runs() {
    let dir = setup();
    let json = dir
        .run(&["run", "raft.toml", "--matrix", "network.loss=0,0.1", "--seeds", "1..4", "--json"])
        .exits(0)
        .json();
    let alone = |seed: &str| {
        let args = ["run", "raft.toml", "--set", "network.loss=0.1", "--seed", seed, "--json"];
        dir.run(&args).exits(0).json()
    };
    let runs: Vec<Value> = ["1", "2", "3"].map(alone).to_vec();
    let mut p99: Vec<f64> =
        runs.iter().map(|run| run["latency_ns"]["p99"].as_f64().unwrap()).collect();
    p99.sort_by(f64::total_cmp);
    let expected = json!({ "median": p99[1], "p5": p99[0], "p95": p99[2] });
    assert_eq!(json["points"][1]["measures"]["p99_ns"], expected);
}

#[test]
fn one_point_is_an_ordinary_run() {
    let dir = setup();
    let output = dir.run(&["run", "grid.toml", "--point", "3", "--json"]).exits(0).json();
    assert_eq!(output["title"], "Ping: a small matrix (network.loss = 0.1, bug = [])");
    let set = ["run", "ping.toml", "--set", "duration=1s", "--set", "network.loss=0.1", "--json"];
    let plain = dir.run(&set).exits(0).json();
    assert_eq!(output["digest"], plain["digest"]);
    let swept = ["sweep", "grid.toml", "--point", "4", "--seeds", "1..3", "--json"];
    let swept = dir.run(&swept).exits(1).json();
    let line = "rehearsal run grid.toml --seed 1 --point 4";
    assert_eq!(swept["failures"][0]["reproduce"], line);
    let axis = ["run", "ping.toml", "--matrix", "bug=stale-answer,[]", "--point", "1"];
    let output = dir.run(&axis).exits(1);
    let line = "rehearsal run ping.toml --seed 1 --matrix 'bug=stale-answer,[]' --point 1";
    assert_eq!(after_label("reproduce:", &output.out), line);
}

#[test]
fn the_worst_verdict_determines_the_exit_code() {
    let dir = setup();
    dir.run(&["run", "loss.toml", "--seed", "3"]).exits(0);
    let inconclusive =
        ["run", "raft.toml", "--matrix", "network.loss=0,0.1", "--check-budget", "1"];
    let output = dir.run(&[&inconclusive[..], &["--seeds", "9"]].concat()).exits(3);
    assert!(output.out.starts_with("INCONCLUSIVE  "), "{}", output.out);
    assert!(output.out.contains(" --check-budget 1\n"), "{}", output.out);
    let output = dir.run(&["run", "grid.toml", "--seeds", "1..3", "--verbose"]).exits(1);
    assert!(output.out.contains("FAIL  point 2: network.loss = 0.0, bug = stale-answer, seed 1"));
    assert!(output.out.contains("\n3 more runs did not pass\n"), "{}", output.out);
    assert!(output.out.contains("\n6 runs stopped at violations. Their measurements cover less"));
}

#[test]
fn invalid_uses_of_a_matrix_are_refused() {
    let dir = setup();
    for (args, message) in [
        (&["trace", "grid.toml"][..], "--point 6 is network.loss = 0.2, bug = "),
        (
            &["run", "grid.toml", "--twice"],
            "two runs of one point, but this is a matrix of 6 points",
        ),
        (&["run", "ping.toml", "--matrix", "network.loss=0", "--history"], "a matrix of 1 point\n"),
        (&["run", "ping.toml", "--seeds", "0..3"], "or `sweep` for many seeds"),
        (&["run", "grid.toml", "--seeds", "0..99999999"], "too many for one page"),
        (&["run", "grid.toml", "--point", "7"], "points are numbered from 1 to 6"),
        (&["run", "grid.toml", "--point", "-1"], "expected a point number"),
        (&["run", "ping.toml", "--point", "1"], "requires a scenario with a [matrix]"),
        (&["run", "grid.toml", "--set", "network.loss=0.3"], "because it is a matrix axis"),
        (&["run", "ping.toml", "--matrix", "network.los=0,1"], "did you mean `loss`?"),
        (&["run", "ping.toml", "--matrix", "network.loss=0,2"], "invalid probability `2`"),
        (&["run", "grid.toml", "--seeds", "3..1"], "has no seeds"),
        (&["run", "grid.toml", "--seeds", "3..3"], "the end is exclusive"),
        (&["run", "grid.toml", "--seed", "18446744073709551615"], "add --point N for one point"),
        (&["run", "grid.toml", "--seeds", "0..=18446744073709551615"], "is the largest seed"),
        (&["run", "grid.toml", "--seeds", "1..3", "--seed", "1"], "cannot be used with"),
        (
            &["compare", "grid.toml", "ping.toml"],
            "6 points, but A must be a single point\nhelp: choose one",
        ),
        (&["compare", "ping.toml", "grid.toml"], "with --point-b N; point 1 is network.loss = 0.0"),
        (&["compare", "ping.toml"], "both candidates are the same"),
        (&["compare", "pong.toml", "ping.toml"], "did you mean"),
        (&["compare", "ping.toml", "--set-b", "network.loss=2"], "invalid probability `2`"),
        (&["compare", "ping.toml", "--set-b", "seed=2"], "cannot set a seed"),
        (&["compare", "ping.toml", "grid.toml", "--set-a", "seed = 2"], "cannot set a seed"),
        (
            &["compare", "ping.toml", "--set-b", "seed=2", "--replay", "--seeds", "1"],
            "cannot set a seed",
        ),
    ] {
        let output = dir.run(args).exits(2);
        assert!(output.err.contains(message), "{args:?}: {}", output.err);
        assert_eq!(output.out, "");
    }
    assert_eq!(dir.tree("results"), Vec::<String>::new());
}

/// A swarm keeps the values given by `--set` or `--matrix` instead of randomizing them.
#[test]
#[ignore = "full tier"]
fn a_swarm_does_not_randomize_overridden_settings() {
    let dir = setup();
    let generated = |rest: &[&str]| {
        let args = [&["run", "raft/swarm", "--no-trace", "--seed", "1"], rest].concat();
        let output = dir.run(&args).exits(0);
        dir.read(after_label("scenario  ", &output.out))
    };
    let plain = generated(&[]);
    assert_eq!(generated(&["--set", "workload.rate=30/s"]), plain, "the rate is not randomized");
    for (set, line) in [
        ("cluster.servers=9", "servers = 9"),
        ("network.latency=51ms", "latency = \"51ms\""),
        ("raft.election_timeout=5s..6s", "election_timeout = \"5s..6s\""),
        ("disk.torn=0.123", "torn = 0.123"),
    ] {
        assert!(!plain.contains(line), "{plain}");
        for args in [&["--set", set][..], &["--matrix", set, "--point", "1"]] {
            let scenario = generated(args);
            assert!(scenario.contains(&format!("\n{line}\n")), "{args:?}:\n{scenario}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn candidates_are_compared_seed_by_seed() {
    let dir = setup();
    let output = dir.run(&["compare", "raft.toml", "--set-b", "raft.heartbeat=10ms"]).exits(0);
    assert!(output.out.contains("seeds 1..21\n"), "{}", output.out);
    assert!(output.out.contains("\nB  raft.toml with raft.heartbeat=10ms: 20 passed\n"));
    assert!(output.out.contains("Identical arrivals: for each seed, both"), "{}", output.out);
    let row = |measure: &str| after_label(measure, &output.out).to_owned();
    assert!(row("messages sent").ends_with("higher"), "{}", output.out);
    assert!(row("failed").ends_with("the same in every seed"), "{}", output.out);
    let page = dir.read(after_label("report ", &output.out));
    assert!(page.contains("Change from A to B"));
    let again = "compare raft.toml --seeds 1..21 --set-b raft.heartbeat=10ms";
    assert!(page.contains(again), "the page has the reproduce command");

    let same = ["compare", "raft.toml", "raft.toml", "--seeds", "0..2", "--json"];
    let same = dir.run(&same).exits(0).json();
    for difference in same["differences"].as_array().unwrap() {
        assert_eq!(difference["b_is"], "the same in every seed", "{difference}");
        assert_eq!(difference["mean"], 0.0);
    }
    assert!(same["differences"].as_array().unwrap().len() > 11, "and metrics");
    assert_eq!(same["a"], same["b"]);
}

#[test]
fn a_comparison_reports_unpaired_runs_few_seeds_and_failures() {
    let dir = setup();
    let output =
        dir.run(&["compare", "ping.toml", "--set-b", "workload.rate=50/s", "--seeds", "7"]);
    let output = output.exits(0);
    assert!(output.out.contains("not paired, because the request rates"));
    assert!(output.out.contains("Fewer than 5 seeds"), "{}", output.out);
    assert!(output.out.contains("too few seeds"), "{}", output.out);
    let output = dir.run(&["compare", "ping.toml", "--bug-b", "stale-answer", "--seeds", "0..3"]);
    let output = output.exits(1);
    assert!(output.out.contains("\nA  ping.toml: 3 passed\n"), "{}", output.out);
    assert!(output.out.contains("\nB  ping.toml with bug stale-answer: 3 failed\n"));
    let line = "rehearsal run ping.toml --seed 0 --bug stale-answer";
    assert_eq!(after_label("reproduce:", &output.out), line);
    let points = ["compare", "grid.toml", "--point-a", "1", "--point-b", "5", "--seeds", "0..6"];
    let output = dir.run(&points).exits(0);
    assert!(
        output.out.contains("B  grid.toml with point 5: network.loss = 0.2, bug = []: 6 passed")
    );
    assert!(after_label("messages lost", &output.out).ends_with("higher"), "{}", output.out);
}

#[test]
fn two_points_of_a_command_line_matrix_can_be_compared() {
    let dir = setup();
    let matrix = ["compare", "ping.toml", "--matrix", "network.loss=0,0.2", "--seeds", "0..6"];
    let output = dir.run(&matrix).exits(2);
    assert!(
        output.err.contains("has a matrix of 2 points, but A must be a single point"),
        "{}",
        output.err
    );
    let points = [&matrix[..], &["--point-a", "1", "--point-b", "2"]].concat();
    let output = dir.run(&points).exits(0);
    assert!(output.out.contains("B  ping.toml with point 2: network.loss = 0.2: 6 passed"));
    assert!(after_label("messages lost", &output.out).ends_with("higher"), "{}", output.out);
    let page = dir.read(after_label("report ", &output.out));
    let again =
        "compare ping.toml --seeds 0..6 --matrix network.loss=0,0.2 --point-a 1 --point-b 2";
    assert!(page.contains(again), "the page has the reproduce command");
}

#[test]
fn a_matrix_prints_the_key_figures_that_differ() {
    let out = TestDir::new().run(&["run", "message-queue/poison", "--seeds", "0..1"]).out;
    assert!(out.contains("dead letters") && !out.contains("duplicates"), "{out}");
}

#[test]
#[ignore = "full tier"]
fn a_key_figure_that_was_not_evaluated_has_no_value_in_the_table() {
    let out =
        TestDir::new().run_line("run disaster-recovery/backup-or-mirror --verbose").exits(0).out;
    let rows = out.split_once("RTO, delete\n").expect(&out).1.lines();
    // Only the even points have a backup to restore.
    let is_blank: Vec<bool> = rows.take(4).map(|row| row.ends_with(" no data")).collect();
    assert_eq!(is_blank, [true, false, true, false], "{out}");
}

#[test]
fn a_matrix_shows_which_points_violate_a_property_and_what_they_contrast() {
    let dir = TestDir::new();
    let out = dir.run_line("run cassandra/cap --seeds 1..3").exits(0).out;
    assert!(out.contains("Longest outage: the lowest is "), "a violation is not best: {out}");
    let marked = |protocol: &str| {
        let row = out.lines().find(|line| line.contains(protocol) && line.contains("2 passed"));
        row.unwrap().contains("(violates linearizable)")
    };
    assert_eq!([marked("raft"), marked("cassandra")], [false, true]);
    let page = dir.read("results/cassandra-cap/latest/report.html");
    let summary =
        "is violated with <strong>cassandra</strong>, and holds with <strong>raft</strong>";
    assert!(page.contains(summary));
    let chart = |title: &str| page.find(&format!("{title} by protocol")).unwrap();
    assert!(chart("Longest outage") < chart("p99 latency"));
}

#[test]
fn a_failover_does_not_delay_the_detection_of_a_delete() {
    let dir = TestDir::new();
    dir.write(
        "late.toml",
        "protocol = 'disaster-recovery'\nduration = '30s'\nworkload.rate = '20/s'\n\
         disaster-recovery = { delete_at = '7s', detection_time = '10s', backup_retention = 10 }\n\
         fault = [{ at = '12s', crash = 'n1' }]\n\
         expect = [{ metric.delete_rto_ns = { min = 10_000_000_000, max = 13_000_000_000 } }]",
    );
    dir.run_line("run late.toml --no-trace").exits(0);
}
