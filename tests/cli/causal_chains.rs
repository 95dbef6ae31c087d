//! The causal chain of a violation in the terminal, in the report and after shrinking.

use crate::cli::support::{TestDir, after_label};

/// A partitioned leader keeps serving reads while its successor accepts writes.
const STALE_READ: &str = r#"
protocol = "raft"
bug = "local-reads"
duration = "2s"
cluster = { servers = 3, clients = 2 }
raft = { election_timeout = "10s..11s" }
workload = { rate = "100/s", keys = 3, mix = { get = 1, put = 1 } }
expect = [{ linearizable = true }]
fault = [
    { at = "10ms", fire = { nodes = "n1", timer = "Election" } },
    { at = "100ms", pause = "n3", for = "5ms" },
    { at = "300ms", partition = [["n1", "client1"], ["n2", "n3", "client2"]] },
    { at = "310ms", fire = { nodes = "n2", timer = "Election" } },
]
"#;

/// Asserts that the chain has `steps` in order and nothing `unrelated`, and that the report has them
/// too, even when it is regenerated from the stored record.
#[track_caller]
fn assert_chain(place: &TestDir, args: &[&str], steps: &[&str], unrelated: &[&str]) {
    let out = place.run(&[args, &["--verbose"]].concat()).exits(1).out;
    let chain = out.split_once("causal chain:\n").expect(&out).1.split_once("\n\n").unwrap().0;
    let report = after_label("report", &out);
    let page = place.read(report);
    let table = page.split_once("Causal chain").unwrap().1.split_once("</table>").unwrap().0;
    for text in [chain, table] {
        let mut rest = text;
        for step in steps {
            rest = rest.split_once(step).unwrap_or_else(|| panic!("no {step} in\n{text}")).1;
        }
        assert!(unrelated.iter().all(|step| !text.contains(step)), "{text}");
    }
    place.run(&["report", report.trim_end_matches("report.html"), "--out", "again.html"]).exits(0);
    assert!(place.read("again.html") == page);
}

#[test]
fn figure_8_shows_both_entries_and_the_commit() {
    assert_chain(
        &TestDir::new(),
        &["run", "raft/figure-8", "--bug", "older-term-counted"],
        &[
            "Appended 2@3",
            "crashes",
            "entries=[2@2 noop]",
            "Committed up to 2 term=4",
            "crashes",
            "restarts",
            "BecameLeader term=5",
        ],
        &["Heartbeat", "term=1", "…"],
    );
}

#[test]
#[ignore = "full tier"]
fn a_stale_read_shows_the_partition_and_both_operations() {
    let place = TestDir::new();
    place.write("stale.toml", STALE_READ);
    assert_chain(
        &place,
        &["run", "stale.toml"],
        &[
            "BecameLeader term=1",
            "partition: ",
            "BecameLeader term=2",
            "put(",
            "ends call",
            "get(",
            "ends call",
        ],
        &["paused"],
    );
    let args = ["run", "stale.toml", "--set", "network.connections=true"];
    assert_chain(&place, &args, &["partition: ", "dropped", "get("], &["paused"]);
    let shrunk = place.run(&["shrink", "stale.toml", "--json"]).exits(1).json();
    let operations = |when: &str| shrunk[when]["operations"].as_u64().unwrap();
    assert!(operations("before") > 150 && operations("after") <= 4, "{shrunk}");
    place.run(&["run", shrunk["file"].as_str().unwrap()]).exits(1);
}

#[test]
fn a_stale_list_shows_the_replication_of_only_its_last_elements() {
    let place = TestDir::new();
    place.write("list.toml", STALE_READ.replace("put = 1", "append = 1"));
    assert_chain(
        &place,
        &["run", "list.toml"],
        &[
            "call 3: append(k2, 4)",
            "ends call 3",
            "likely source of the result of call 118",
            "@1 append(k2, 25)",
            "call 118: get(k2)",
        ],
        &["@1 append(k2, 4)"],
    );
}

#[test]
#[ignore = "full tier"]
fn causes_long_before_the_violation_are_stored() {
    assert_chain(
        &TestDir::new(),
        &["run", "raft/swarm", "--seed", "0", "--bug", "local-reads"],
        &["call 7: put(k13, 8)", "ends call 7", "crashes", "call 267: get(k13)", "ends call 267"],
        &["#1 put(k10"],
    );
}

#[test]
fn a_cited_vote_is_found_among_later_events() {
    assert_chain(
        &TestDir::new(),
        &["run", "raft/swarm", "--seed", "11", "--bug", "damage-ignored"],
        &["VoteGranted term=4", "restarts", "Restored term=1"],
        &["Stored"],
    );
}

#[test]
fn paxos_is_explained_with_ballots() {
    let args = "shrink multi-paxos/swarm --seed 1 --bug accept-before-sync --runs 1";
    let out = TestDir::new().run(&args.split(' ').collect::<Vec<_>>()).exits(1).out;
    assert!(out.contains("ballot") && !out.contains("term"), "{out}");
}
