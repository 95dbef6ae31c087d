//! Checks, for every protocol, that no expectation is reported to hold unless it examined
//! something.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::sim::catalog::Entry;
use rehearsal::sim::record::{CheckStatus, RunSummary, RunVerdict};

use crate::suite::support::{from_text, run};

const OF_OPERATIONS: [&str; 10] = [
    "linearizable = true",
    "p50_at_most = \"1h\"",
    "p999_at_most = \"1h\"",
    "p99_at_least = \"1ns\"",
    "throughput_at_least = \"1/h\"",
    "error_rate_at_most = 1",
    "unavailable_at_most = \"1h\"",
    "recovered_within = \"1h\"",
    "metric.unavailable_ns = { max = 9_000_000_000_000 }",
    "progress = true",
];
const LOAD: &str = "[workload]\nrate = \"10/s\"\n";

fn head(protocol: &str, tables: &str, expectations: &[&str]) -> RunSummary {
    let mut text = format!("protocol = \"{protocol}\"\nduration = \"10s\"\n{tables}");
    for line in expectations {
        text += &format!("\n[[expect]]\n{line}\n");
    }
    run(&from_text(protocol, &text), 1).head
}

/// Crashes the first role and every role that takes no calls.
fn all_servers_down(entry: &Entry, at: &str) -> String {
    let mut tables = String::new();
    for (index, role) in (entry.roles)().iter().enumerate() {
        if role.default_count > 0 && (index == 0 || !role.takes_calls) {
            tables += &format!("[[fault]]\nat = \"{at}\"\ncrash = \"{}\"\n", role.plural);
        }
    }
    tables
}

/// Crashes all servers of every protocol at `at`, and returns the checks that are still reported to
/// hold.
fn held_without_servers(at: &str) -> Vec<String> {
    let mut wrong = Vec::new();
    for (entry, load) in CATALOG.iter().flat_map(|entry| [(entry, LOAD), (entry, "")]) {
        let load = if entry.operations.is_empty() { "" } else { load };
        let invariants = (entry.invariants)().into_iter().map(|one| format!("{} = true", one.name));
        let metrics = entry.metrics.iter().map(|name| format!("metric.{name} = {{ max = 0 }}"));
        let own: Vec<String> = invariants.chain(metrics).collect();
        let mut lines: Vec<&str> = own.iter().map(String::as_str).collect();
        lines.extend(OF_OPERATIONS.iter().chain(&["leaders_at_most = 1"]));
        let head = head(entry.name, &(all_servers_down(entry, at) + load), &lines);
        assert_eq!(head.expectations.len(), lines.len());
        let checks = head.expectation_checks().into_iter().chain(head.property_checks());
        let held = checks.filter(|check| check.status == CheckStatus::Holds);
        wrong.extend(held.map(|check| format!("{}: {}", entry.name, check.name)));
    }
    wrong
}

#[test]
#[ignore = "full tier"]
fn nothing_holds_with_all_servers_down() {
    assert_eq!(held_without_servers("0s"), [""; 0]);
}

#[test]
#[ignore = "full tier"]
fn booting_does_not_count_as_evidence() {
    let mut held = held_without_servers("1ns");
    // Exclude `heartbeat`: its failure detector runs on the client, so it has something to check
    // even when all servers are down.
    held.retain(|check| !check.starts_with("heartbeat: "));
    // The protocols listed below have a leader from the start, so `leaders_at_most` is exercised.
    held.sort();
    held.dedup();
    assert_eq!(
        held,
        ["counter", "dataflow", "disaster-recovery", "kafka", "pipeline", "primary-backup"]
            .map(|name| format!("{name}: leaders_at_most = 1"))
    );
}

#[test]
fn expectations_about_operations_need_operations() {
    let fault = "[[fault]]\nat = \"1s\"\ncrash = \"n1\"\n";
    for (load, status) in [(LOAD, CheckStatus::Holds), ("", CheckStatus::Inconclusive)] {
        for check in head("raft", &format!("{fault}{load}"), &OF_OPERATIONS).expectation_checks() {
            assert_eq!(check.status, status, "{check:?}");
            assert_eq!(check.evidence.unwrap().count == 0, load.is_empty(), "{}", check.name);
        }
    }
}

#[test]
fn a_window_without_operations_is_inconclusive() {
    for line in &OF_OPERATIONS[1..7] {
        let line = format!("{line}\nduring = \"5s..9s\"");
        let head = head("ping", &format!("{LOAD}stop = \"2s\"\n"), &[&line]);
        assert_eq!(head.verdict, RunVerdict::Inconclusive, "{line}");
    }
}

#[test]
fn evidence_counts_what_the_check_tested() {
    let head = head("ping", LOAD, &["answers_match = true", "linearizable = true"]);
    for check in head.expectation_checks() {
        assert_eq!(check.evidence.unwrap().count, head.operations.ok, "{}", check.name);
    }
    assert_eq!(head.headline(), "2 expectations and 2 properties held");
}

#[test]
fn the_headline_reports_what_did_not_happen() {
    let crash = "[[fault]]\nat = \"0s\"\ncrash = \"leader\"\n";
    let never = "[[fault]]\non = { rank = \"leader\", nth = 99 }\ncrash = \"it\"\n";
    let lost = format!("{LOAD}[network]\nloss = 1\n");
    for (protocol, tables, headline) in [
        ("raft", crash, "faults that hit no node: 1"),
        ("raft", never, "faults never injected: 1"),
        (
            "raft",
            "[raft]\nplan = [{ at = '1m', transfer = 'n2' }]",
            "plan steps scheduled after the end: 1",
        ),
        ("load-balancing", &lost, "no operation succeeded; 1 expectation undecided"),
        ("ping", "", "nothing was checked"),
        ("ping", &lost, "progress violated; no operation succeeded"),
    ] {
        assert_eq!(head(protocol, tables, &[]).headline(), headline);
    }
}

#[test]
fn key_figures_keep_their_order_and_omit_what_was_not_measured() {
    let metrics = |tables| -> Vec<String> {
        head("raft", tables, &[]).key_figures().into_iter().map(|figure| figure.metric).collect()
    };
    assert_eq!(metrics(""), ["elections", "entries_appended"]);
    let crash = "[[fault]]\nat = \"2s\"\ncrash = \"leader\"\n";
    assert_eq!(metrics(crash), ["elections", "failover_ns", "entries_appended"]);
}

#[test]
fn a_where_clause_compares_values_and_warns_if_it_never_matches() {
    for (condition, matches) in [
        ("'network.loss' = 0.05", true),
        ("'network.latency' = ['1000us']", true),
        ("'workload.rate' = '600/min'", true),
        ("'workload.rate' = '601/min'", false),
    ] {
        let text = format!(
            "protocol = 'ping'\nduration = '1s'\n{LOAD}[network]\nloss = '5%'\nlatency = '1ms'\n\
             [[expect]]\nprogress = true\nwhere = {{ {condition} }}"
        );
        let loaded = from_text("where", &text);
        assert_eq!(loaded.plan.expectations.len(), usize::from(matches), "{condition}");
        assert_eq!(loaded.remarks.to_string().contains("is not checked"), !matches);
    }
}

#[test]
fn a_history_without_reads_gets_a_warning() {
    for (mix, warnings) in [("put = 1", 1), ("put = 1, get = 1", 0)] {
        let head = head("raft", &format!("{LOAD}mix = {{ {mix} }}\n"), &["linearizable = true"]);
        assert_eq!(head.warnings().len(), warnings, "{mix}");
    }
}

#[test]
fn a_figure_without_samples_is_inconclusive() {
    let (reads, writes) = (&format!("{LOAD}mix.get = 1"), &format!("{LOAD}mix.put = 1"));
    let wipe = |at: &str| {
        format!(
            "cluster.masters = 0\ndisk.damage = 'beyond_budget'\n\
             hadoop.dfs.heartbeat.interval = 1\nhadoop.dfs.namenode.redundancy.interval.seconds = 1\n\
             fault = [{{ at = '{at}', wipe = 'n1' }}]"
        )
    };
    let saga = |mix: &str| format!("transactions.mode = 'saga'\n{LOAD}mix = {{ {mix} }}");
    let lock = "cluster.contenders = 2";
    let expiry = "zookeeper.sessionTimeout = 4000\nfault = [{ at = '1s', crash = 'client1' }]";
    let delete = |at: &str| format!("disaster-recovery.delete_at = '{at}'\n{LOAD}");
    // In each row, `without` gives the check nothing to examine, and `with` gives it something.
    for (protocol, check, without, with) in [
        ("gossip", "rounds", "network.loss = 1", ""),
        ("zookeeper", "one_live_holder", expiry, lock),
        ("zookeeper", "handover_ns", "", lock),
        ("transactions", "isolation_anomalies", &saga("write = 1"), &saga("write = 1, read = 1")),
        ("transactions", "longest_in_doubt_ns", "", LOAD),
        ("dht", "wrong_successors", "dht.algorithm = 'kademlia'", ""),
        ("dht", "wrong_lookups", "", LOAD),
        ("dht", "keys_lost", reads, writes),
        ("cassandra", "shadowed_writes", reads, writes),
        ("cassandra", "divergent_rows", reads, writes),
        ("hadoop", "missing_blocks_max", &wipe("2s"), &wipe("11s")),
        ("disaster-recovery", "delete_lost_writes", &delete("11s"), &delete("6s")),
    ] {
        let line = match check {
            "one_live_holder" => format!("{check} = true"),
            "missing_blocks_max" => format!("metric.{check} = {{ max = 0 }}"),
            _ => format!("metric.{check} = {{ max = 9_000_000_000 }}"),
        };
        let status = |tables| head(protocol, tables, &[&line]).expectation_checks()[0].status;
        assert_eq!(status(without), CheckStatus::Inconclusive, "{check}");
        assert_eq!(status(with), CheckStatus::Holds, "{check}");
    }
}

#[test]
fn a_stall_is_dated_from_the_last_success() {
    let tables = format!(
        "akka = {{ downing = 'off', ask-timeout = '2s' }}\n{LOAD}arrivals = 'constant'\n\
         [[fault]]\nat = '2050ms'\ncrash = 'n1'\n"
    );
    let stall = head("akka", &tables, &[]).legally_stuck.unwrap();
    assert!(stall.contains("none succeeded since 2.100000s"), "{stall}");
}
