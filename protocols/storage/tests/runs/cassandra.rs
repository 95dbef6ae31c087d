//! Cassandra's settings, and behaviour that no bundled scenario asserts.

use rehearsal_protocols_storage::entries::ALL;
use rehearsal_protocols_testing::scenarios::run_text;
use rehearsal_sim::record::{Head, Judgement};

/// Runs 100 writes through n1 on four servers.
fn run(tables: &str) -> Result<Head, String> {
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
    assert_eq!(head.verdict, Judgement::Inconclusive);
}

#[test]
fn a_periodic_commit_log_qualifies_a_pass() {
    let headline = |sync: &str| {
        let text = format!(
            "protocol = 'cassandra'\nduration = '12s'\nworkload = {{ rate = '100/s', keys = 50 }}\n\
             fault = [{{ at = '5s', crash = 'servers', restart_after = '1s' }}]\n\
             [cassandra]\nread_consistency = 'QUORUM'\nwrite_consistency = 'QUORUM'\n\
             skip_wait_for_gossip_to_settle = true\ncommitlog_sync = '{sync}'"
        );
        run_text(ALL, &text).unwrap().headline()
    };
    assert!(headline("periodic").contains("stale reads after a restart"));
    assert!(!headline("batch").contains("stale reads"));
}
