//! The Gossip Glomers challenges accept right Go solutions and reject wrong ones.
//!
//! The solutions are in `tests/nodes/glomers`. By default, each run sends requests for 2 s.
//! `REHEARSAL_GLOMERS=full` runs the challenges as they are, with `--twice`, and also compares the
//! figures of a flooding broadcast with those in Maelstrom's guide.

use std::collections::BTreeSet;
use std::process::Command;

use rayon::prelude::*;
use rehearsal::scenarios::library::CHALLENGES;
use serde_json::Value;

use crate::cli::support::{TestDir, repository};

/// Each row has a challenge, a right solution, a wrong one, and text in the wrong one's violation.
/// A solution is named `SOLUTION` or `SOLUTION.BUG`.
const SOLUTIONS: [(&str, &str, &str, &str); 15] = [
    ("1", "echo", "", ""),
    ("2", "unique-ids", "unique-ids.timestamp", "was issued"),
    ("3a", "broadcast", "broadcast.keeps-5", "did not converge"),
    ("3b", "broadcast", "broadcast.no-relay", "did not converge"),
    ("3c", "broadcast", "broadcast.no-retry", "did not converge"),
    ("3d", "broadcast", "batched", "stable_latency_p50_ns"),
    ("3d-partitions", "batched", "broadcast.no-retry", "did not converge"),
    ("3e", "batched", "flood", "messages_per_op_milli"),
    ("4", "counter", "counter.no-cas", "lower bound"),
    ("5a", "kafka", "kafka.skips-first", "lost-write"),
    ("5b", "kafka-cas", "kafka-cas.no-cas", "inconsistent-offsets"),
    ("5c", "kafka", "kafka.no-owner", "inconsistent-offsets"),
    ("6a", "txn", "txn.zero-for-null", "garbage"),
    ("6b", "txn", "txn.one-leader", "error_rate_at_most"),
    ("6c", "txn", "txn.first-write", "G1b"),
];

/// From "Broadcast Performance" in Maelstrom's guide, for 25 nodes and 100 requests per second:
/// the topology, the latency, the messages per operation, and the median and maximum stable latency.
/// The flag is false for the known difference in docs/guides/maelstrom.md, which is only printed.
const GUIDE: [(&str, u32, [f64; 3], bool); 3] = [
    ("grid", 100, [27.8, 452.0, 791.0], true),
    ("tree4", 100, [12.0, 386.0, 505.0], true),
    ("line", 10, [12.0, 86.0, 224.0], false),
];

fn build(dir: &TestDir, name: &str) {
    let (solution, bug) = name.split_once('.').unwrap_or((name, ""));
    let status = Command::new("go")
        .args(["build", "-ldflags", &format!("-s -X main.solution={solution} -X main.bug={bug}")])
        .arg("-o")
        .arg(dir.path(&format!("{name}.wasm")))
        .envs([("GOOS", "wasip1"), ("GOARCH", "wasm")])
        .current_dir(repository().join("tests/nodes/glomers"))
        .status();
    assert!(status.expect("the full tier needs Go").success(), "{name}");
}

fn compare_with_the_guide(dir: &TestDir) {
    GUIDE.par_iter().for_each(|(topology, latency, published, must_agree)| {
        let line = format!(
            "maelstrom test -w broadcast --bin flood.wasm --node-count 25 --time-limit 20 \
             --rate 100 --topology {topology} --latency {latency} --json"
        );
        let metrics = dir.run_line(&line).exits(0).json()["metrics"].take();
        let measured = [
            ("messages_per_op_milli", 1e3),
            ("stable_latency_p50_ns", 1e6),
            ("stable_latency_max_ns", 1e6),
        ]
        .map(|(name, unit)| metrics[name].as_f64().unwrap() / unit);
        println!("{topology}: measured {measured:?}, published {published:?}");
        let is_close = |(ours, theirs): (&f64, &f64)| (ours / theirs - 1.0).abs() < 0.1;
        assert!(!must_agree || measured.iter().zip(published).all(is_close), "{topology}");
    });
}

#[test]
#[ignore = "full tier"]
fn challenges_accept_only_right_go_solutions() {
    assert_eq!(SOLUTIONS.len() + 1, CHALLENGES.len(), "all but glomers/base are listed");
    let is_full = std::env::var("REHEARSAL_GLOMERS").is_ok_and(|mode| mode == "full");
    let flags = if is_full { "--twice" } else { "--set duration=2s --no-trace" };
    let dir = TestDir::new();
    let names = SOLUTIONS.iter().flat_map(|(_, right, wrong, _)| [*right, *wrong]);
    let names = BTreeSet::from_iter(names.filter(|name| !name.is_empty()));
    // The first build fills Go's cache for the others.
    for name in &names {
        build(&dir, name);
    }
    SOLUTIONS.par_iter().for_each(|(challenge, right, wrong, reason)| {
        let violations = |name: &str, code| {
            let line = format!("run glomers/{challenge} --bin {name}.wasm {flags} --json");
            dir.run_line(&line).exits(code).json()["violations"].take()
        };
        assert_eq!(violations(right, 0), Value::Array(Vec::new()));
        if !wrong.is_empty() {
            let found = violations(wrong, 1);
            let message = found[0]["message"].as_str().unwrap();
            assert!(message.contains(reason), "{challenge}: {message}");
            assert!(!found.to_string().contains("deterministic"), "{challenge}: {found}");
        }
    });
    if is_full {
        compare_with_the_guide(&dir);
    }
}
