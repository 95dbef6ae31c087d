//! HDFS's client, failover and restarts, against measurements and the sources of Hadoop 3.5.0.

use std::fs;
use std::path::Path;

use rehearsal_protocols_storage::entries::ALL;
use rehearsal_protocols_testing::scenarios::run_text;
use rehearsal_sim::record::{RunSummary, RunVerdict};

/// Runs the scenarios in a folder. Each describes a measurement of real HDFS, and expects the same.
/// Those in `failing` must fail: they expect no errors where the real client reports some.
fn check_cases(folder: &str, count: usize, failing: &[&str]) {
    let cases = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/cases/products/hdfs");
    let paths =
        Vec::from_iter(fs::read_dir(cases.join(folder)).unwrap().map(|f| f.unwrap().path()));
    assert_eq!(paths.len(), count);
    for path in paths {
        let head = run_text(ALL, &fs::read_to_string(&path).unwrap()).unwrap();
        let fails = failing.iter().any(|name| path.ends_with(name));
        let verdict = if fails { RunVerdict::Fail } else { RunVerdict::Pass };
        assert_eq!(head.verdict, verdict, "{}: {}", path.display(), head.headline());
    }
}

#[test]
#[ignore = "full tier"]
fn timeouts_repair_and_safe_mode_behave_as_measured() {
    check_cases("agree", 7, &[]);
}

#[test]
#[ignore = "full tier"]
fn pipelines_retries_and_failovers_behave_as_measured() {
    check_cases("differ", 14, &["only-namenode-errors.toml", "three-datanodes-small-append.toml"]);
}

/// Runs HDFS with blocks of 1 MiB, and checks the invariants.
fn run(settings: &str, faults: &str) -> RunSummary {
    let text = format!(
        "protocol = 'hadoop'\nduration = '200s'\ncluster.masters = 0\n\
         hadoop.dfs.blocksize = 1_048_576\nfault = [{faults}]\n{settings}"
    );
    let head = run_text(ALL, &text).unwrap();
    assert!(head.violations.is_empty(), "{}", head.headline());
    head
}

fn metric(head: &RunSummary, name: &str) -> i64 {
    head.metrics.get(name).copied().unwrap_or(0)
}

fn seconds(head: &RunSummary, name: &str) -> i64 {
    head.metrics[name] / 1_000_000_000
}

/// Settings for one append on three DataNodes, whose file is open from 1 s to 7 s.
const SLOW_APPEND: &str = "cluster.datanodes = 3\nhadoop.append = { writes = 4, pause = '2s' }\n\
                           workload = { think = '1s', stop = '2s', mix = { append = 1 } }\n";

#[test]
fn the_replacement_policy_decides_whether_a_write_survives() {
    let policy = "hadoop.dfs.client.block.write.replace-datanode-on-failure";
    for (setting, successes) in [
        ("enable = true", 0),
        ("enable = false", 1),
        ("policy = 'NEVER'", 1),
        ("best-effort = true", 1),
        ("min-replication = 2", 1),
        ("min-replication = 3", 0),
    ] {
        let head = run(&format!("{SLOW_APPEND}{policy}.{setting}"), "{ at = '4s', kill = 'n2' }");
        assert_eq!(head.operations.ok, successes, "{setting}");
    }
}

#[test]
fn a_flushed_write_replaces_a_failed_datanode() {
    let settings = SLOW_APPEND.replace("datanodes = 3", "datanodes = 4");
    let head = run(&settings, "{ on = { delivered = 'Packet' }, after = '1s', kill = 'it' }");
    assert_eq!((head.operations.ok, metric(&head, "blocks_replicated")), (1, 1));
}

#[test]
fn a_write_survives_lost_datagrams() {
    let settings = format!("{SLOW_APPEND}network.connections = false");
    for kind in ["Packet", "PacketAck"] {
        let fault = format!("{{ at = '2s', for = '2s', loss = 1, messages = '{kind}' }}");
        assert_eq!(run(&settings, &fault).operations.ok, 1, "{kind}");
    }
}

#[test]
fn a_client_closes_its_file_when_it_stops() {
    for (action, recoveries) in [("stop", 0), ("kill", 1)] {
        let settings = format!("{SLOW_APPEND}hadoop.dfs.namenode.lease-hard-limit-sec = 40");
        let head = run(&settings, &format!("{{ at = '4s', {action} = 'client1' }}"));
        assert_eq!(metric(&head, "lease_recoveries"), recoveries, "{action}");
    }
}

#[test]
fn only_a_power_failure_loses_data_in_the_page_cache() {
    for (sync, action, at, missing) in [
        ("hflush", "power_off", 10, 1),
        ("hflush", "power_off", 40, 0),
        ("hflush", "kill", 10, 0),
        ("hsync", "power_off", 10, 0),
    ] {
        let settings = SLOW_APPEND.replace("writes = 4", &format!("sync = '{sync}', writes = 4"));
        let fault = format!("{{ at = '{at}s', {action} = 'datanodes', restart_after = '1s' }}");
        assert_eq!(metric(&run(&settings, &fault), "missing_blocks_max"), missing, "{fault}");
    }
}

#[test]
fn the_kind_of_failure_decides_when_the_standby_takes_over() {
    // Measured: 49.7 to 51.2 s for a silent host, and 71.9 s for a frozen process.
    for (action, setting, from, to) in [
        ("kill", "", 1, 2),
        ("power_off", "", 46, 52),
        ("power_off", "dfs.ha.fencing.methods = \"sshfence\\nshell(/bin/true)\"", 76, 82),
        ("freeze", "", 70, 71),
        ("freeze", "dfs.ha.zkfc.nn.http.timeout.ms = 0", 50, 51),
    ] {
        let fault = format!("{{ at = '10s', {action} = 'active' }}");
        let failovers = |seconds: u32| {
            let text = format!(
                "protocol = 'hadoop'\nduration = '{}ms'\ncluster.masters = 0\n\
                 fault = [{fault}]\n[hadoop]\n{setting}",
                10_000 + seconds * 1000 + u32::from(seconds == to) * 100
            );
            metric(&run_text(ALL, &text).unwrap(), "namenode_failovers")
        };
        assert_eq!([failovers(from), failovers(to)], [0, 1], "{action} {setting}");
    }
}

#[test]
fn a_retry_policy_hides_the_restart_of_the_only_namenode() {
    let failures = |is_enabled: bool| {
        let settings = format!(
            "cluster.namenodes = 1\nhadoop.dfs.client.retry.policy.enabled = {is_enabled}\n\
             workload = {{ think = '2s', stop = '90s', mix = {{ append = 1 }} }}"
        );
        let head = run(&settings, "{ at = '5s', kill = 'namenodes', restart_after = '5s' }");
        assert!(seconds(&head, "unavailable_ns") >= 32);
        head.operations.failed + head.operations.unknown
    };
    assert!(failures(false) >= 16);
    assert_eq!(failures(true), 0);
}

#[test]
fn a_rolling_restart_that_waits_for_health_fails_no_read() {
    // A NameNode is in safe mode for 30 s, and a JournalNode waits for the next roll.
    for (nodes, failovers) in [("datanodes", 0), ("journalnodes", 0), ("namenodes", 2)] {
        let settings = "hadoop.dfs.ha.log-roll.period = 30\n\
                        workload = { think = '1s', stop = '150s', keys = 24, mix = { read = 1 } }";
        let head = run(settings, &format!("{{ at = '5s', rolling_restart.nodes = '{nodes}' }}"));
        assert_eq!(metric(&head, "rolling_restarts"), 1, "{nodes}");
        assert_eq!(metric(&head, "namenode_failovers"), failovers, "{nodes}");
        assert_eq!(head.operations.failed, 0, "{nodes}");
    }
}

#[test]
fn deprecated_names_set_the_current_ones() {
    let fault = "{ at = '1s', kill = 'n1' }";
    let [old, new] = ["heartbeat.recheck.interval", "dfs.namenode.heartbeat.recheck-interval"]
        .map(|name| seconds(&run(&format!("hadoop.{name} = 1000"), fault), "dead_after_ns"));
    assert!(old == new && (32..=37).contains(&new), "{old} {new}");
}

#[test]
fn a_restarted_datanode_serves_nothing_until_it_has_registered() {
    // The only read starts at 5 s, and is not repeated.
    let settings = "cluster.datanodes = 1\ncluster.namenodes = 1\n\
                    network.max_retransmit_timeout = '1s'\n\
                    hadoop.dfs.client.max.block.acquire.failures = 0\n\
                    workload = { think = '5s', stop = '6s', keys = 1, mix = { read = 1 } }";
    let read = |cut: &str| {
        let faults = format!(
            "{{ at = '1s', partition = [['n1'], ['namenode1']], for = '{cut}' }}, \
             {{ at = '2s', kill = 'n1', restart_after = '1s' }}"
        );
        let head = run(settings, &faults);
        (head.operations.ok, head.latency_ns.max / 1_000_000_000)
    };
    assert_eq!(read("1s"), (1, 0));
    assert!(matches!(read("10s"), (1, 6..=9)), "{:?}", read("10s"));
    assert_eq!(read("40s").0, 0);
}

#[test]
fn a_retry_policy_keeps_a_client_on_a_dead_namenode() {
    let outage = |is_enabled: bool| {
        let settings = format!(
            "hadoop.dfs.client.retry.policy.enabled = {is_enabled}\n\
             workload = {{ think = '2s', stop = '20s', keys = 24, mix = {{ read = 1 }} }}"
        );
        seconds(&run(&settings, "{ at = '5s', kill = 'active' }"), "unavailable_ns")
    };
    assert!(outage(false) < 5 && outage(true) > 150);
}

#[test]
fn a_busy_datanode_gets_no_new_replica() {
    // With one reader on three DataNodes, a node often has all of the load.
    let repairs = |setting: &str| {
        let settings = format!(
            "cluster.datanodes = 3\nhadoop.dfs.namenode.redundancy.{setting}\n\
             workload = {{ think = '2s', keys = 24 }}"
        );
        metric(&run(&settings, ""), "blocks_replicated")
    };
    assert!(repairs("considerLoad = true") > 0);
    assert_eq!([repairs("considerLoad = false"), repairs("considerLoad.factor = 3.0")], [0, 0]);
}

#[test]
fn a_flush_fails_after_the_write_timeout() {
    // The flush at 5 s waits for 19 s, and three nodes add 15 s to the timeout.
    for (timeout, successes) in [("3s", 0), ("5s", 1)] {
        let settings =
            format!("{SLOW_APPEND}hadoop.dfs.datanode.socket.write.timeout = '{timeout}'");
        let head = run(&settings, "{ at = '4s', freeze = 'n2', for = '20s' }");
        assert_eq!(head.operations.ok, successes, "{timeout}");
    }
}
