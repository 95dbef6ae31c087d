//! The Consul model, compared with measurements and the source of Consul 1.7.3.

use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::{RunSummary, RunVerdict};

use super::load;
use super::samples::{self, sorted};

const MEASURED: &[&str] = &["consul-agents-1.7.3.txt"];
const STALE_READS: &str =
    include_str!("../../cases/products/consul/consul-stale-read-after-restart.toml");
const CLUSTER: &str = "
protocol = 'consul'
duration = '30s'
network.latency = '100us'
";
const NO_APPS: &str = "cluster={ clients = 1, apps = 0, stores = 0 }";

fn run(text: &str, set: &[&str], seed: u64) -> RunSummary {
    let loaded = load(text, set).unwrap_or_else(|report| panic!("{report}"));
    (loaded.entry.run)(&loaded.plan, seed, &RunOptions::QUIET).head
}

/// Asserts that the simulated and measured medians differ by at most 15%, or by at most 50 ms to
/// allow for real processing time.
fn compare(name: &str, nanoseconds: impl Fn(u64) -> i64) {
    let real = samples::measured(MEASURED, name);
    let simulated = sorted((0..40).map(|seed| nanoseconds(seed) as f64 / 1e6));
    samples::print_row(name, &real, &simulated);
    let [real, simulated] = [real, simulated].map(|times| times[times.len() / 2]);
    assert!((real - simulated).abs() <= (0.15 * real).max(50.0), "{name}");
}

fn one_call(kind: &str, second: u32) -> String {
    let start = second - 1;
    format!(
        "workload={{ rate = '1/s', arrivals = 'constant', start = '{start}s', stop = '{second}.5s', \
         mix.{kind} = 1 }}"
    )
}

#[test]
#[ignore = "full tier"]
fn a_restarted_server_refuses_stale_reads_until_it_has_contact() {
    let head = run(STALE_READS, &[], 1);
    assert_eq!(head.verdict, RunVerdict::Pass, "{}", head.headline());
    let read = one_call("get", 26);
    compare(
        "stale-error-after-restart",
        |seed| run(STALE_READS, &[&read], seed).metrics["unavailable_ns"],
    );
    let survivor = run(STALE_READS, &[&read, "fault=[{ at = '10s', kill = ['n2', 'n3'] }]"], 1);
    assert_eq!(survivor.operations.ok, 1);
}

#[test]
#[ignore = "full tier"]
fn a_dead_leader_fails_writes_at_once_and_a_frozen_one_delays_them() {
    let write = one_call("put", 3);
    let after = |fault, seed| {
        let fault = format!("fault=[{{ at = '2s', {fault} = 'n1' }}]");
        run(CLUSTER, &[NO_APPS, &write, &fault, "duration=45s"], seed)
    };
    compare("write-error-after-kill", |seed| after("kill", seed).metrics["unavailable_ns"]);
    for (fault, waited_s) in [("kill", 0), ("crash", 0), ("stop", 0), ("freeze", 37)] {
        let head = after(fault, 1);
        assert_eq!(head.operations.unknown, 1, "{fault}");
        assert_eq!(head.metrics["unavailable_ns"] / 1_000_000_000, waited_s, "{fault}");
    }
}

#[test]
fn a_stopped_client_agent_leaves() {
    let agents = "cluster={ servers = 1, clients = 4, apps = 0, stores = 0 }";
    let stop = "fault=[{ at = '2s', stop = 'client1' }]";
    compare("leave-deregistered", |seed| {
        let end = "ends_on={ event = 'MemberLeft', node = 'n1' }";
        run(CLUSTER, &[agents, stop, end], seed).virtual_ns.cast_signed() - 2_000_000_000
    });
    for (leaves, expected) in [(true, [1, 0]), (false, [0, 1])] {
        let metrics =
            run(CLUSTER, &[stop, &format!("consul.leave_on_terminate={leaves}")], 1).metrics;
        assert_eq!([metrics["nodes_left"], metrics["nodes_failed"]], expected);
        assert_eq!(metrics["locks_lost"], 1);
    }
    let exits = samples::measured(MEASURED, "leave-exit");
    for (factor, forced) in [(0.85, 1), (1.15, 0)] {
        let grace = exits[exits.len() / 2] * factor;
        let stop = format!("fault=[{{ at = '2s', stop = 'client1', grace = '{grace:.0}ms' }}]");
        assert_eq!(run(CLUSTER, &[agents, &stop], 1).metrics["stops_forced"], forced);
    }
}

/// After two of five servers stop and a third is killed, the remaining two form a quorum only if
/// the first two were removed from the voters.
#[test]
fn servers_that_leave_or_are_cleaned_up_do_not_count_for_the_quorum() {
    let faults = "fault=[{ at = '2s', stop = ['n4', 'n5'] }, { at = '35s', kill = 'n3' }]";
    let common = [NO_APPS, "cluster.servers=5", "duration=50s", faults, &one_call("put", 40)];
    for (leaves, cleans_up, writes) in [(false, false, 0), (true, false, 1), (false, true, 1)] {
        let consul = format!(
            "consul={{ leave_on_terminate = {leaves}, autopilot.cleanup_dead_servers = {cleans_up} }}"
        );
        assert_eq!(
            run(CLUSTER, &[&common[..], &[&consul]].concat(), 1).operations.ok,
            writes,
            "{consul}"
        );
    }
}

#[test]
#[ignore = "full tier"]
fn a_rolling_restart_waits_until_each_server_votes_again() {
    let restart = "fault=[{ at = '2s', rolling_restart = { nodes = 'servers' } }]";
    for leaves in [false, true] {
        let consul =
            format!("consul={{ leave_on_terminate = {leaves}, performance.raft_multiplier = 1 }}");
        let head =
            run(CLUSTER, &[NO_APPS, restart, &consul, "duration=140s", &one_call("put", 135)], 1);
        assert_eq!((head.metrics["rolling_restarts"], head.operations.ok), (1, 1), "{consul}");
    }
}

#[test]
fn both_names_of_a_performance_setting_give_the_same_run() {
    let run =
        |consul| run(CLUSTER, &[consul, "fault=[{ at = '2s', freeze = 'leader' }]"], 1).digest;
    let short = run("consul={ raft_multiplier = 2, rpc_hold_timeout = '1s' }");
    assert_eq!(short, run("consul.performance={ raft_multiplier = 2, rpc_hold_timeout = '1s' }"));
    assert_ne!(short, run("consul={}"));
    for key in ["raft_multiplier=0", "rpc_hold_timeout=0s"] {
        let error = load(CLUSTER, &[&format!("consul.performance.{key}")]).err().unwrap();
        assert!(error.contains("cannot be zero"), "{error}");
    }
}
