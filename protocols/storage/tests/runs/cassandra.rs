//! Cassandra's settings, and behaviour that no bundled scenario asserts.

use rehearsal_protocols_storage::entries::ALL;
use rehearsal_protocols_testing::scenarios::{load, run_text};
use rehearsal_sim::random::{Purpose, Seed, Stream};
use rehearsal_sim::record::{RunSummary, RunVerdict};
use rehearsal_sim::time::Span;

/// Runs 100 writes through n1 on four servers.
fn run(tables: &str) -> Result<RunSummary, String> {
    let text = format!(
        "protocol = 'cassandra'\nduration = '32s'\ncluster = {{ servers = 4, clients = 1 }}\n\
         workload = {{ rate = '20/s', arrivals = 'constant', stop = '5.01s', mix.put = 1 }}\n\
         [cassandra]\nload_balancing = 'pinned'\n{tables}"
    );
    let head = run_text(ALL, &text)?;
    assert_eq!(head.violations, []);
    Ok(head)
}

#[test]
fn invalid_settings_name_their_cause() {
    for (settings, message) in [
        ("read_consistency = 'MOST'", "LOCAL_QUORUM"),
        ("read_consistency = 'ANY'", "cannot be ANY"),
        ("write_consistency = 0", "1 to 1000"),
        ("write_consistency = 4", "needs 4 replicas, but a key has 3"),
        ("datacenters = 2", "needs 6 servers with tokens, but the cluster has 4"),
        ("speculative_retry = '100p'", "a percentile below 100"),
        ("hinted_handoff_throttle = '1kB'", "KiB, MiB or GiB"),
        ("hinted_handoff_throttle = '1KiB'\nhinted_handoff_throttle_in_kb = 1", "the old name"),
        ("serial_consistency = 'QUORUM'", "SERIAL or LOCAL_SERIAL"),
        ("reconnection_max_delay = '1ms'", "shorter than `reconnection_base_delay`"),
        ("phi_convict_threshold = 4.5", "between 5 and 16"),
        ("skip_wait_for_gossip_to_settle = 'no'", "an integer or a boolean"),
        ("max_hint_window = '1h'\nmax_hint_window_in_ms = 1", "the old name of `max_hint_window`"),
        ("write_request_timeout_in_ms = -1", "cannot be negative"),
        ("write_request_timeout = '-1s'", "cannot be negative"),
        ("write_request_timeout_in_ms = 0", "cannot be zero"),
        ("racks = 0", "must be at least 1"),
        ("gossip_interval = '0s'", "cannot be zero"),
        ("replace_after = '1s'", "needs a server without tokens"),
        ("sloppy_quorum = true\nhinted_handoff_enabled = false", "needs hinted handoff"),
        ("[node.n1.cassandra]\nnum_tokens = 1", "applies to the whole cluster"),
    ] {
        let error = run(settings).expect_err(settings);
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn only_level_any_succeeds_without_replicas() {
    for (level, successes) in [("ANY", 100), ("ONE", 0)] {
        let head = run(&format!(
            "coordinator_only_nodes = 1\nwrite_consistency = '{level}'\n\
             [[fault]]\nat = '0s'\nfor = '8s'\npartition = [['n1'], ['n2', 'n3', 'n4']]"
        ));
        let head = head.unwrap();
        assert_eq!((head.operations.ok, head.metrics["hints_delivered"]), (successes, 300));
    }
}

#[test]
fn a_transaction_takes_four_round_trips_to_the_replicas() {
    let round_trips = |level| {
        let head = run(&format!("write_consistency = '{level}'")).unwrap();
        head.latency_ns.p50 / 2_000_000 - 1
    };
    assert_eq!([round_trips("QUORUM"), round_trips("SERIAL")], [1, 4]);
}

#[test]
fn a_replaced_server_is_no_longer_needed() {
    let head =
        run("coordinator_only_nodes = 1\nreplace_after = '1010ms'\nwrite_consistency = 'ALL'\n\
                    [[fault]]\nat = '2s'\ncrash = 'n4'");
    let head = head.unwrap();
    assert_eq!((head.operations.ok, head.metrics["divergent_rows"]), (100, 0));
}

#[test]
fn staleness_is_inconclusive_without_reads() {
    let head = run("[[expect]]\nmetric.stale_reads = { max = 0 }").unwrap();
    assert_eq!(head.verdict, RunVerdict::Inconclusive);
}

/// Restarts all servers just before the commit log's next marker, with the expectation that the
/// invariant `property` holds.
fn restart(fault: &str, settings: &str, mix: &str, property: &str) -> RunSummary {
    let text = format!(
        "protocol = 'cassandra'\nduration = '9s'\nexpect = [{{ {property} = true }}]\n\
         workload = {{ rate = '300/s', keys = 50, mix = {{ {mix} }} }}\n\
         fault = [{{ at = '1090ms', {fault} = 'servers', restart_after = '1s' }}]\n\
         [cassandra]\nread_consistency = 'QUORUM'\nskip_wait_for_gossip_to_settle = 0\n\
         reconnection_max_delay = '1s'\n{settings}"
    );
    run_text(ALL, &text).unwrap()
}

#[test]
#[ignore = "full tier"]
fn visibility_holds_only_if_no_read_missed_a_write() {
    let run = |fault, sync| {
        let settings = format!("write_consistency = 'QUORUM'\ncommitlog_sync = '{sync}'");
        restart(fault, &settings, "get = 1, put = 1", "quorum_visibility")
    };
    for (fault, sync) in [("stop", "periodic"), ("kill", "batch"), ("power_off", "batch")] {
        let head = run(fault, sync);
        assert_eq!((head.verdict, head.metrics["stale_reads"]), (RunVerdict::Pass, 0), "{fault}");
    }
    let [killed, crashed] = ["kill", "power_off"].map(|fault| run(fault, "periodic"));
    for head in [&killed, &crashed] {
        assert_eq!(head.verdict, RunVerdict::Inconclusive);
        assert!(head.headline().contains("periodic commit log"), "{}", head.headline());
    }
    // A kill loses only the writes after the last marker.
    assert!((1..crashed.metrics["stale_reads"] / 2).contains(&killed.metrics["stale_reads"]));
}

#[test]
fn visibility_is_still_checked_after_a_restart_with_a_periodic_log() {
    let text = "protocol = 'cassandra'\nduration = '6s'\nbug = 'batch-ack-before-sync'\n\
        disk.sync_latency = '300ms'\nnode.n1.cassandra.commitlog_sync = 'periodic'\n\
        workload = { rate = '200/s', keys = 50, mix = { get = 1, put = 1 } }\n\
        fault = [{ at = '100ms', kill = 'n1', restart_after = '10ms' }, { at = '1s', kill = 'n1' }, \
                 { at = '2s', crash = ['n2', 'n3'], restart_after = '10ms' }]\n\
        [cassandra]\nread_consistency = 'QUORUM'\nwrite_consistency = 'QUORUM'\n\
        commitlog_sync = 'batch'\nskip_wait_for_gossip_to_settle = 0\n\
        block_for_peers_timeout_in_secs = -1";
    assert_eq!(run_text(ALL, text).unwrap().violations[0].property, "quorum_visibility");
}

#[test]
#[ignore = "full tier"]
fn agreement_holds_only_if_no_transactions_conflict() {
    let verdict =
        |fault| restart(fault, "write_consistency = 'SERIAL'", "put = 1", "lwt_agreement").verdict;
    assert_eq!(["stop", "power_off"].map(verdict), [RunVerdict::Pass, RunVerdict::Inconclusive]);
}

#[test]
fn old_names_set_the_same_values() {
    let config = |setting: &str| {
        let setting = format!("cassandra.{setting}");
        let loaded = load(ALL, "cassandra/commit-log", &[&setting], &[]).unwrap();
        let mut random = Stream::new(Seed(1), Purpose::Pick, 0);
        (loaded.entry.vary)(&loaded.plan.config, &mut random, Span::ZERO, 3)
    };
    for name in [
        "read_request_timeout",
        "write_request_timeout",
        "cas_contention_timeout",
        "max_hint_window",
        "hints_flush_period",
        "commitlog_sync_period",
        "commitlog_sync_group_window",
        "periodic_commitlog_sync_lag_block",
        "dynamic_snitch_update_interval",
        "dynamic_snitch_reset_interval",
    ] {
        assert_eq!(config(&format!("{name}_in_ms=1500"))[name], "1500ms");
    }
    assert_eq!(config("cross_node_timeout=false")["internode_timeout"], false);
}

#[test]
fn a_fractional_phi_threshold_is_not_rounded() {
    let detection = |phi| {
        let settings = format!("phi_convict_threshold = {phi}\n[[fault]]\nat = '1s'\nkill = 'n4'");
        run(&settings).unwrap().metrics["detection_ms_max"]
    };
    assert!(["8", "8.5", "9"].map(detection).is_sorted_by(|a, b| a < b));
}

#[test]
fn a_group_commit_log_needs_a_window() {
    let warns = |window: &str| {
        let settings = ["cassandra.commitlog_sync=group", window];
        let loaded = load(ALL, "cassandra/write-timeout", &settings, &[]).unwrap();
        loaded.remarks.to_string().contains("Cassandra refuses to start")
    };
    assert!(warns("seed=1"));
    assert!(!warns("cassandra.commitlog_sync_group_window_in_ms=15.0"));
}
