//! Checks that every kind of expectation can fail, and that no bound holds during an outage.

use rayon::prelude::*;
use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios;
use rehearsal::sim::catalog::Entry;
use rehearsal::sim::record::Measured;

use crate::guards::support::{load, run};

const OUTAGE: &str = "fault=[{at=\"3s\",crash=\"servers\"}]";
const SHORT_OUTAGE: &str = "fault=[{at=\"3s\",crash=\"majority\",restart_after=\"3s\"}]";
const SLOW: &str = "network.latency=20ms";
const FAST: &str = "network.latency=1us; disk.sync_latency=1us";
const STALE_READS: &str = "protocol=consul; cluster={}; consul.consistency=stale; network.latency=1ms..50ms; workload.keys=1";

/// Each row has an expectation, overrides of the Raft starter under which it holds, and overrides
/// under which it fails.
const CASES: [(&str, &str, &str); 17] = [
    ("linearizable=true", "", STALE_READS),
    ("violates=\"linearizable\"", STALE_READS, ""),
    ("progress=true", "", OUTAGE),
    ("p50_at_most=\"50ms\"", "", SLOW),
    ("p90_at_most=\"50ms\"", "", SLOW),
    ("p95_at_most=\"50ms\"", "", SLOW),
    ("p99_at_most=\"1s\"", "", SHORT_OUTAGE),
    ("p999_at_most=\"1s\"", "", SHORT_OUTAGE),
    ("p50_at_least=\"1ms\"", "", FAST),
    ("p95_at_least=\"50ms\"", SLOW, ""),
    ("p99_at_least=\"1s\"", SHORT_OUTAGE, ""),
    ("throughput_at_least=\"150/s\"", "", OUTAGE),
    ("error_rate_at_most=0.01", "", OUTAGE),
    ("unavailable_at_most=\"1s\"", "", SHORT_OUTAGE),
    ("recovered_within=\"2s\"", SHORT_OUTAGE, OUTAGE),
    ("leaders_at_most=0", "fault=[{at=\"0s\",crash=\"majority\"}]", ""),
    ("metric.leaderless_ns={max=2_000_000_000}", "", "fault=[{at=\"3s\",pause=\"servers\"}]"),
];

fn measure(protocol: &str, expectations: &[&str], settings: &str) -> Vec<Measured> {
    let tables: Vec<String> = expectations.iter().map(|line| format!("{{{line}}}")).collect();
    let mut set = vec!["fault=[]".to_owned(), format!("expect=[{}]", tables.join(","))];
    set.extend(settings.split("; ").filter(|one| !one.is_empty()).map(str::to_owned));
    let loaded = load(protocol, &set).unwrap_or_else(|report| panic!("{protocol}: {report}"));
    run(&loaded).head.expectations[..expectations.len()].to_vec()
}

#[test]
#[ignore = "full tier"]
fn every_kind_of_expectation_can_hold_and_can_fail() {
    let schema = scenarios::schema(&[]);
    for kind in schema["properties"]["expect"]["items"]["x-order"].as_array().unwrap() {
        let kind = kind.as_str().unwrap();
        let is_tried = CASES.iter().any(|(line, ..)| line.split(['=', '.']).next() == Some(kind));
        assert!(is_tried || ["during", "where"].contains(&kind), "no run fails `{kind}`");
    }
    for (line, healthy, troubled) in CASES {
        for (settings, holds) in [(healthy, true), (troubled, false)] {
            let found = &measure("raft", &[line], &format!("duration=10s; {settings}"))[0];
            assert_eq!(found.holds, Some(holds), "{settings}: {found:?}");
        }
    }
}

fn held(entry: &Entry, expectations: &[&str], settings: &str) -> Vec<String> {
    let mut all = measure(entry.name, expectations, settings);
    all.retain(|one| one.holds == Some(true));
    all.iter().map(|one| format!("{}: {}: {}", entry.name, one.expect, one.measured)).collect()
}

/// Protocols whose clients answer calls from their own clock or state, without a server.
const LOCAL: [&str; 2] = ["clock-sync", "heartbeat"];

/// Depending on the protocol, calls wait, time out or are refused during the outage. In each case,
/// no expectation on latency, errors or availability may hold.
#[test]
#[ignore = "full tier"]
fn no_bound_holds_when_every_node_but_the_callers_stops() {
    let bounds = [
        "p50_at_most=\"10s\"",
        "p99_at_most=\"100ms\"",
        "error_rate_at_most=0.5",
        "unavailable_at_most=\"5s\"",
        "recovered_within=\"1h\"",
        "progress=true",
    ];
    let check = |entry: &Entry| {
        let roles = (entry.roles)();
        let nodes = load(entry.name, &[]).unwrap().plan.nodes;
        let stopped = nodes.iter().filter(|node| !roles[node.role].takes_calls);
        let stopped: Vec<&String> = stopped.map(|node| &node.name).collect();
        // If the first role accepts calls itself, they may succeed without any other node.
        if roles[0].takes_calls || entry.operations.is_empty() || LOCAL.contains(&entry.name) {
            return Vec::new();
        }
        let fault = format!("fault=[{{at=\"2s\",power_off={stopped:?}}}]");
        // Latency bounds ignore timeouts if the scenario also bounds the error rate, so check the
        // two latency bounds in a separate run.
        let settings = format!("duration=30s; workload={{rate=\"20/s\"}}; {fault}");
        [held(entry, &bounds[..2], &settings), held(entry, &bounds[2..], &settings)].concat()
    };
    let held: Vec<String> = CATALOG.par_iter().flat_map_iter(check).collect();
    assert_eq!(held, [""; 0]);
}

#[test]
#[ignore = "full tier"]
fn no_leadership_bound_holds_when_every_node_is_down() {
    let bounds =
        ["metric.leaderless_ns={max=5_000_000_000}", "metric.failover_ns={max=5_000_000_000}"];
    let check = |entry: &Entry| {
        let nodes = load(entry.name, &[]).unwrap().plan.nodes;
        let names: Vec<&String> = nodes.iter().map(|node| &node.name).collect();
        held(entry, &bounds, &format!("duration=10s; fault=[{{at=\"2s\",crash={names:?}}}]"))
    };
    let held: Vec<String> = CATALOG.par_iter().flat_map_iter(check).collect();
    assert_eq!(held, [""; 0]);
}
