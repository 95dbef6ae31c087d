//! Checks that `rehearsal search` finds the value at which a condition changes, or reports that
//! there is none.

use serde_json::{Value, json};

use crate::cli::support::{PING, TestDir};

/// A scenario in which each call takes exactly twice the network latency.
const ROUND_TRIP: &str = "\
title = \"Ping: as long as two ways\"
protocol = \"ping\"
duration = \"1s\"

[ping]
timeout = \"10s\"

[network]
latency = \"1ms\"

[workload]
rate = \"100/s\"
";

fn search(
    dir: &TestDir,
    vary: &str,
    until: &str,
    more: &[&str],
) -> crate::cli::support::CommandOutput {
    let mut args = vec!["search", "way.toml", "--vary", vary, "--until", until, "--seeds", "0..5"];
    args.extend(more);
    dir.run(&args)
}

fn setup() -> TestDir {
    let dir = TestDir::new();
    dir.write("way.toml", ROUND_TRIP);
    dir
}

/// A server with seven times more load than capacity answers only a few calls before they time out.
/// Their low latency must not satisfy the condition.
#[test]
fn low_latency_does_not_count_if_most_calls_fail() {
    let dir = TestDir::new();
    dir.write(
        "busy.toml",
        "protocol = \"load-balancing\"\nduration = \"2s\"\n[cluster]\nbackends = 1\n\
         [load-balancing]\ndemand = \"10ms\"\nclient = { timeout = \"45ms\" }\n\
         [network]\nlatency = \"100us\"\n[workload]\nrate = \"700/s\"\n",
    );
    let vary = "load-balancing.station.servers=1,20";
    let args = ["search", "busy.toml", "--vary", vary, "--until", "p99 < 50ms", "--seeds", "0..4"];
    let output = dir.run(&args).exits(0);
    assert!(output.out.contains("servers = 20"), "{}", output.out);
    assert!(output.out.contains("too many errors: 0.9"), "{}", output.out);
}

#[test]
fn the_boundary_is_found() {
    let dir = setup();
    // The round trip is 24 ms at a latency of 12 ms and 26 ms at 13 ms, so the boundary lies
    // between them.
    let vary = "network.latency=1ms,5ms,10ms,11ms,12ms,13ms,20ms,50ms";
    let output = search(&dir, vary, "p99 < 24500us", &[]).exits(0);
    assert!(
        output.out.starts_with("FOUND  p99 < 24500us up to network.latency = 12ms\n"),
        "{}",
        output.out
    );
    assert!(output.out.contains("reproduce: rehearsal run way.toml --set network.latency=12ms"));
    let rows = output.out.lines().filter(|line| line.contains(" of 5 ")).count();
    assert!((6..=8).contains(&rows), "{}", output.out);
    let found = search(&dir, vary, "p99 > 24500us", &["--json"]).exits(0).json();
    assert_eq!(
        (&found["verdict"], &found["holds_at"], &found["fails_at"]),
        (&json!("found"), &json!("13ms"), &json!("12ms"))
    );
    assert_eq!(found["seeds"], json!([0, 5]));
    let tried = found["tried"].as_array().unwrap();
    let at = |value: &str| tried.iter().find(|one| one["value"] == value).unwrap();
    assert_eq!((&at("13ms")["held"], &at("13ms")["measured"]), (&json!(5), &json!("26ms")));
    // The result does not depend on the number of threads.
    let again = search(&dir, vary, "p99 > 24500us", &["--json", "--jobs", "1"]).exits(0).json();
    assert_eq!(again, found);
}

#[test]
fn ranges_of_durations_and_numbers_are_searched() {
    let dir = setup();
    let found =
        search(&dir, "network.latency=1ms..100ms", "p50 > 50ms", &["--json"]).exits(0).json();
    let span =
        |value: &Value| value.as_str().unwrap().trim_end_matches("ms").parse::<f64>().unwrap();
    let (holds, fails) = (span(&found["holds_at"]), span(&found["fails_at"]));
    assert!(fails <= 25.0 && 25.0 < holds && holds < 26.5, "{fails} and {holds}");
    let output =
        search(&dir, "cluster.clients=1..9", "metric.messages_sent > 100000", &[]).exits(1);
    assert!(output.out.starts_with("NOWHERE  "), "{}", output.out);
    let output = search(&dir, "cluster.clients=1..9", "linearizable", &[]).exits(0);
    assert!(output.out.starts_with("HOLDS  linearizable everywhere"), "{}", output.out);
}

#[test]
fn a_non_monotone_condition_is_inconclusive() {
    let dir = setup();
    let vary = "network.latency=1ms,20ms,1ms,20ms,1ms";
    let output = search(&dir, vary, "p99 < 10ms", &[]).exits(3);
    assert!(output.out.contains("is not monotone: it changes between"), "{}", output.out);
    // Three seeds are too few to decide the condition.
    let output = dir
        .run(&["search", "way.toml", "--vary", vary, "--until", "p99 < 10ms", "--seeds", "0..3"])
        .exits(3);
    assert!(output.out.contains("Use more seeds"), "{}", output.out);
}

#[test]
fn typos_are_reported_before_any_run() {
    let dir = setup();
    dir.write("ping.toml", PING);
    for (vary, until, expected) in [
        ("network.latnecy=1ms..2ms", "p99 < 1s", "did you mean `latency`?"),
        ("network.latency=1ms..2parsecs", "p99 < 1s", "different units"),
        ("network.latency=1ms", "p99 < 1s", "needs at least two values"),
        ("network.loss=0..7", "p99 < 1s", "between 0 and 1"),
        ("network.loss=0..1", "p98 < 1s", "unknown metric \"p98\""),
        ("network.loss=0..1", "p99 < fast", "invalid duration `fast`"),
        ("network.loss=0..1", "metric.retriez < 3", "`retries`"),
        ("network.loss=0..1", "linearisable", "did you mean `linearizable`?"),
    ] {
        let output = dir.run(&["search", "ping.toml", "--vary", vary, "--until", until]).exits(2);
        assert!(
            output.err.contains(expected) && output.out.is_empty(),
            "{vary}, {until}: {}",
            output.err
        );
    }
}
