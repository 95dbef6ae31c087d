//! Cassandra under faults: cases measured on 5.0.9, and mechanisms read from its source.

use std::fs;
use std::path::Path;

use rehearsal_protocols_storage::entries::ALL;
use rehearsal_protocols_testing::scenarios::run_text;
use rehearsal_sim::record::{RunSummary, RunVerdict};

/// Runs the scenarios in a folder. Each describes how real Cassandra behaves, and expects the same.
fn check_cases(folder: &str, count: usize) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/cases/products/cassandra");
    let files = fs::read_dir(root.join(folder)).unwrap();
    let paths = Vec::from_iter(files.map(|file| file.unwrap().path()));
    assert_eq!(paths.len(), count);
    for path in paths {
        let head = run_text(ALL, &fs::read_to_string(&path).unwrap()).unwrap();
        assert_eq!(head.verdict, RunVerdict::Pass, "{}: {}", path.display(), head.headline());
    }
}

#[test]
#[ignore = "full tier"]
fn the_driver_hints_and_commit_log_behave_as_measured() {
    check_cases("differ", 15);
}

#[test]
#[ignore = "full tier"]
fn replica_failures_behave_as_measured() {
    check_cases("agree", 6);
}

#[test]
#[ignore = "full tier"]
fn throttles_and_stalls_behave_as_in_the_source() {
    check_cases("source", 5);
}

const PINNED: &str = "load_balancing = 'pinned'";
const QUORUM: &str = "read_consistency = 'QUORUM'\nwrite_consistency = 'QUORUM'";

/// Runs one client with 20 calls a second of one kind.
fn run(seconds: u32, kind: &str, faults: &str, settings: &[&str]) -> RunSummary {
    let text = format!(
        "protocol = 'cassandra'\nduration = '{seconds}s'\ncluster.clients = 1\nfault = [{faults}]\n\
         workload = {{ rate = '20/s', arrivals = 'constant', keys = 100000, mix.{kind} = 1 }}\n\
         [cassandra]\n{}",
        settings.join("\n")
    );
    let head = run_text(ALL, &text).unwrap();
    assert_eq!(head.violations, []);
    head
}

#[test]
fn a_stopped_replica_is_marked_down_at_once_and_a_killed_one_is_not() {
    let errors = |signal| {
        let fault = format!("{{ at = '2010ms', {signal} = 'n3' }}");
        let head = run(10, "put", &fault, &[PINNED, "write_consistency = 'ALL'"]);
        ["timeouts", "unavailables"].map(|metric| head.metrics[metric] > 100)
    };
    assert_eq!(["stop", "kill"].map(errors), [[false, true], [true, false]]);
}

#[test]
fn a_restarted_server_takes_clients_only_after_gossip_has_settled() {
    let fault = "{ at = '1010ms', kill = 'n1', restart_after = '1s' }";
    let outage =
        |setting| run(20, "get", fault, &[PINNED, "reconnection_max_delay = '1s'", setting]);
    let seconds = |setting| outage(setting).metrics["unavailable_ns"] / 1_000_000_000;
    assert!((8..=10).contains(&seconds("")));
    assert_eq!(seconds("skip_wait_for_gossip_to_settle = -1"), seconds(""));
    assert_eq!(seconds("skip_wait_for_gossip_to_settle = 1"), seconds("") - 1);
    assert!(seconds("skip_wait_for_gossip_to_settle = 0") <= 3);
    assert!(seconds("skip_wait_for_gossip_to_settle = true") <= 3);
}

#[test]
fn the_driver_reconnects_when_a_peer_reports_a_server_as_up() {
    let faults = "{ at = '1s', kill = 'n1', restart_after = '1s' }, \
                  { at = '15010ms', kill = ['n2', 'n3'] }";
    let head = run(20, "get", faults, &["reconnection_base_delay = '60s'"]);
    assert!(head.operations.ok > 395, "{:?}", head.operations);
}

#[test]
fn only_idempotent_calls_survive_a_lost_connection() {
    let faults = "{ at = '1s', freeze = 'n1', for = '2s' }, { at = '2s', kill = 'n1' }";
    let unknown = |kind, setting| run(5, kind, faults, &[QUORUM, setting]).operations.unknown;
    assert!(unknown("put", "") > 0);
    assert_eq!(unknown("put", "default_idempotence = true"), 0);
    assert!(unknown("increment", "default_idempotence = true") > 0);
}

#[test]
fn the_driver_avoids_a_coordinator_without_peers() {
    let fault = "{ at = '10s', partition = [['n3'], ['n1', 'n2']] }";
    let settings = [QUORUM, "load_balancing = 'token-aware'", "client_timeout = '2s'"];
    let head = run(45, "put", fault, &settings);
    assert!((1..15).contains(&head.metrics["timeouts"]), "{}", head.metrics["timeouts"]);
    assert!(head.metrics["driver_retries"] > 50);
    assert_eq!(head.metrics["unavailables"], 0);
}

#[test]
fn a_frozen_server_marks_no_peer_down_when_it_resumes() {
    let head = run(50, "get", "{ at = '10s', freeze = 'n3', for = '30s' }", &[]);
    assert_eq!(head.metrics["marked_down"], 2);
}

#[test]
fn expired_writes_are_dropped_only_if_timestamps_are_trusted() {
    let fault = "{ at = '1s', freeze = 'n3', for = '5s' }";
    let dropped = |setting| run(7, "put", fault, &[PINNED, setting]).metrics["dropped_messages"];
    assert!((58..=62).contains(&dropped("")));
    assert_eq!(dropped("internode_timeout = false"), 0);
}

#[test]
fn a_kill_loses_the_hints_in_memory_and_a_stop_keeps_them() {
    let delivered = |signal| {
        let faults = format!(
            "{{ at = '10ms', stop = 'n3', restart_after = '10s' }}, \
             {{ at = '5010ms', {signal} = 'n1', restart_after = '1s' }}"
        );
        let settings = [PINNED, "hints_flush_period = '1d'", "hinted_handoff_throttle = '0KiB'"];
        run(35, "put", &faults, &settings).metrics["hints_delivered"]
    };
    assert_eq!(["kill", "stop"].map(delivered), [0, 100]);
}

#[test]
fn local_serial_needs_no_other_datacenter() {
    let successes = |level| {
        let text = format!(
            "protocol = 'cassandra'\nduration = '1s'\ncluster = {{ servers = 6, clients = 1 }}\n\
             workload = {{ rate = '20/s', mix.cas = 1 }}\n\
             fault = [{{ at = '0s', kill = ['n2', 'n4', 'n6'] }}]\n\
             cassandra = {{ datacenters = 2, serial_consistency = '{level}' }}"
        );
        run_text(ALL, &text).unwrap().operations.ok > 0
    };
    assert_eq!(["LOCAL_SERIAL", "SERIAL"].map(successes), [true, false]);
}

#[test]
fn transactions_wait_for_the_disk_only_with_a_batch_log() {
    let fault = "{ at = '0s', disk_slow = { nodes = 'servers', sync_latency = '100ms' } }";
    let median =
        |setting| run(3, "put", fault, &["write_consistency = 'SERIAL'", setting]).latency_ns.p50;
    assert!(median("") < 20_000_000);
    assert!(median("commitlog_sync = 'batch'") >= 300_000_000);
}
