//! Checks that the workload has its own random streams, so that two designs see the same requests.

use std::collections::BTreeSet;

use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::RowKind;

use crate::suite::support::bundled;

/// Returns the time, client and operation of every call in a run. The expected value of a `cas` is
/// omitted, because it depends on earlier replies.
fn calls(set: &[&str]) -> Vec<(u64, String, String)> {
    let set: Vec<String> = set.iter().map(|setting| (*setting).to_owned()).collect();
    let loaded = bundled("raft/lossy", &set).swap_remove(0);
    let record = (loaded.entry.run)(&loaded.plan, 7, &RunOptions::TRACED);
    assert_eq!(record.trace.omitted, 0, "the trace is complete");
    let rows = record.trace.rows().filter(|row| row.kind == RowKind::Call);
    let calls: Vec<_> = rows
        .map(|row| {
            let client = row.node.expect("a call is made on a node") as usize;
            let text = row.text();
            let (what, rest) = text.split_once([',', ')']).expect("an operation on a key");
            let token = rest.rsplit(' ').next().unwrap_or_default();
            (row.at_ns, record.nodes[client].name.clone(), format!("{what} {token}"))
        })
        .collect();
    assert_eq!(calls.len() as u64, record.head.operations.called);
    calls
}

#[test]
#[ignore = "full tier"]
fn arrivals_do_not_depend_on_the_protocol_network_or_faults() {
    let plain = calls(&[]);
    assert!(plain.len() > 500, "{} calls", plain.len());
    let clients: BTreeSet<&str> = plain.iter().map(|(_, client, _)| client.as_str()).collect();
    assert_eq!(clients.len(), 4);
    for kind in [": get(k", ": put(k", ": cas(k"] {
        assert!(plain.iter().any(|(_, _, what)| what.contains(kind)), "{kind}: {:?}", plain[0]);
    }
    let others: &[&[&str]] = &[
        // Protocol settings and a planted bug.
        &["raft.heartbeat=20ms", "raft.election_timeout=150ms..300ms"],
        &["raft.max_batch=1", "raft.request_timeout=1s"],
        &["bug=ack-before-sync"],
        // Network and disk settings.
        &["network.latency=30ms", "network.loss=0.3", "network.duplicate=0"],
        &["network.order=fifo"],
        &["disk.sync_latency=20ms"],
        // More or fewer servers.
        &["cluster.servers=6"],
        &["cluster.servers=3"],
        // Faults.
        &["fault=[{ at = \"3s\", crash = \"leader\", restart_after = \"2s\" }]"],
        &["fault=[{ at = \"3s\", partition = [[\"n1\", \"n2\"], [\"n3\"]], for = \"2s\" }]"],
    ];
    for set in others {
        assert!(calls(set) == plain, "{set:?} changes the arrivals");
    }
}

/// A control for the test above: `calls` does detect a change in the workload.
#[test]
#[ignore = "full tier"]
fn workload_settings_change_the_arrivals() {
    let plain = calls(&[]);
    for setting in ["workload.rate=101/s", "workload.keys=21", "cluster.clients=5"] {
        assert!(calls(&[setting]) != plain, "{setting} changes nothing");
    }
}
