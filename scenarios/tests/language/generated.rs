//! Tests the generated JSON Schema, reference page and starter scenarios.

use std::collections::BTreeSet;

use rehearsal_scenarios::{reference, schema, starter};
use serde_json::Value;

use crate::catalog::{CATALOG, text};

/// Every key that a scenario of the test catalog can have.
const KEYS: &[&str] = &[
    "after",
    "answer",
    "arrivals",
    "ask",
    "at",
    "bandwidth",
    "before",
    "begins",
    "between",
    "bit_rot",
    "bridge",
    "budget",
    "bug",
    "burst",
    "bursts",
    "by",
    "calls",
    "calm",
    "capacity",
    "cas",
    "choices",
    "client",
    "clients",
    "clock",
    "clock_drift",
    "clock_freeze",
    "clock_jump",
    "clock_offset",
    "clog",
    "cluster",
    "cold_start",
    "column",
    "concurrency",
    "connect_timeout",
    "connections",
    "constant",
    "cores",
    "corrupt",
    "cost",
    "count",
    "crash",
    "crash_loop",
    "crashes",
    "cut",
    "daily",
    "damage",
    "day",
    "delivered",
    "disk",
    "disk_full",
    "disk_slow",
    "disk_stall",
    "down",
    "drift",
    "drop_in_flight",
    "drops",
    "duplicate",
    "duplicates",
    "duration",
    "during",
    "election_safety",
    "election_timeout",
    "empirical",
    "ends",
    "ends_on",
    "error_rate_at_most",
    "event",
    "every",
    "everything",
    "exhaustive",
    "exit_time",
    "expect",
    "exponent",
    "exponential",
    "extends",
    "families",
    "fault",
    "fields",
    "file",
    "fire",
    "for",
    "freeze",
    "from",
    "get",
    "gossip",
    "grace",
    "generated",
    "groups",
    "has",
    "heal",
    "heartbeat",
    "high",
    "highlight",
    "hot",
    "idle_timeout",
    "in_flight",
    "isolate",
    "keepalive",
    "key",
    "keys",
    "kill",
    "kind",
    "lasts",
    "latency",
    "law",
    "leaders_at_most",
    "limits",
    "linearizable",
    "link",
    "log_matching",
    "lognormal",
    "loss",
    "low",
    "matrix",
    "max",
    "max_retransmit_timeout",
    "mean",
    "median",
    "message",
    "messages",
    "metric",
    "min",
    "misdirected_write",
    "mix",
    "mixture",
    "multi-paxos",
    "network",
    "node",
    "nodes",
    "normal",
    "nth",
    "offset",
    "on",
    "one_way",
    "operation",
    "optional",
    "order",
    "p50",
    "p50_at_least",
    "p50_at_most",
    "p90",
    "p90_at_most",
    "p95_at_least",
    "p95_at_most",
    "p99",
    "p999",
    "p999_at_most",
    "p99_at_least",
    "p99_at_most",
    "pareto",
    "partition",
    "pattern",
    "pause",
    "peer",
    "peers",
    "places",
    "points",
    "power_off",
    "processing_time",
    "processor",
    "profiles",
    "progress",
    "protocol",
    "put",
    "queue",
    "raft",
    "ramp",
    "rank",
    "rate",
    "reaches",
    "read_error",
    "recorded",
    "records",
    "recovered_within",
    "refuse",
    "request",
    "restart",
    "restart_after",
    "retransmit_timeout",
    "ring",
    "role",
    "roles",
    "rolling_restart",
    "round_trips",
    "samples",
    "say",
    "scale",
    "sd",
    "seed",
    "servers",
    "shape",
    "share",
    "sharing",
    "shortest",
    "size",
    "sizes",
    "slow",
    "smallest",
    "snapshots",
    "spike",
    "spread",
    "stage",
    "start",
    "state",
    "step",
    "steps",
    "stop",
    "supervisor",
    "survives",
    "swarm",
    "swizzle",
    "sync",
    "sync_latency",
    "theory",
    "think",
    "throughput_at_least",
    "timer",
    "timers",
    "times",
    "title",
    "to",
    "topology",
    "torn",
    "unavailable_at_most",
    "uniform",
    "unit",
    "until",
    "up",
    "user_timeout",
    "users",
    "views",
    "violates",
    "wait",
    "wait_for_health",
    "waiting",
    "weibull",
    "where",
    "wipe",
    "with",
    "without",
    "workload",
    "write_error",
    "zipf",
];

fn walk(value: &Value, visit: &mut impl FnMut(&str, &Value)) {
    match value {
        Value::Object(table) => {
            for (key, value) in table {
                visit(key, value);
                walk(value, visit);
            }
        }
        Value::Array(items) => items.iter().for_each(|item| walk(item, visit)),
        _ => {}
    }
}

#[test]
fn the_schema_has_every_key_and_no_other() {
    let schema = schema(CATALOG);
    let mut keys = BTreeSet::new();
    walk(&schema, &mut |key, value| {
        if let ("properties", Value::Object(table)) = (key, value) {
            keys.extend(table.keys().cloned());
        }
    });
    let expected: BTreeSet<String> = KEYS.iter().map(|key| (*key).to_owned()).collect();
    assert_eq!(keys, expected);
}

#[test]
fn schema_references_resolve_and_nothing_is_null() {
    let schema = schema(CATALOG);
    assert_eq!(schema["$schema"], "https://json-schema.org/draft/2020-12/schema");
    walk(&schema, &mut |key, value| {
        if let ("$ref", Value::String(target)) = (key, value) {
            let pointer = target.strip_prefix('#').expect("references are local");
            assert!(schema.pointer(pointer).is_some(), "{target} does not resolve");
        }
        assert!(!value.is_null() && value != "null", "{key}: TOML has no null");
    });
}

/// The reference page is generated from these descriptions, so every key needs one.
#[test]
fn every_key_has_a_description() {
    walk(&schema(CATALOG), &mut |key, value| {
        if let ("properties", Value::Object(table)) = (key, value) {
            for (name, property) in table {
                let explained = property["description"].is_string()
                    || property["items"]["description"].is_string()
                    || property["const"].is_boolean();
                let operation = ["get", "put", "cas"];
                let is_name = operation.contains(&name.as_str());
                assert!(explained || is_name, "{name} has no description: {property}");
            }
        }
    });
}

#[test]
fn the_reference_has_every_key() {
    let page = reference(CATALOG);
    let inside = ["get", "put", "cas", "min", "max", "every"];
    for key in KEYS.iter().filter(|key| !inside.contains(key)) {
        let row = format!("`{key}");
        let heading = format!("{key}]");
        let nested = format!(".{key}`");
        let named = format!("[{key}."); // As in `[node.n3]`.
        let any = [row, heading, nested, named].iter().any(|form| page.contains(form));
        assert!(any, "the reference does not mention {key}");
    }
    for row in page.lines().filter(|line| line.starts_with("| ")) {
        let cells = row.replace("\\|", "").matches('|').count();
        assert!((4..=6).contains(&cells), "a broken row: {row}");
    }
    assert_eq!(page, reference(CATALOG), "the reference is deterministic");
}

#[test]
fn starters_load_without_diagnostics() {
    for entry in CATALOG {
        let starter = starter(entry);
        let loaded =
            text(&starter).unwrap_or_else(|report| panic!("{starter}\n{}", report.render(false)));
        assert_eq!(loaded.entry.name, entry.name);
        assert!(loaded.remarks.is_empty(), "{starter}\n{}", loaded.remarks.render(false));
        assert_eq!(loaded.plan.faults.len(), 1);
        let is_called = !entry.operations.is_empty() && entry.name != "dataflow";
        assert_eq!(loaded.plan.workload.is_some(), is_called);
    }
}
