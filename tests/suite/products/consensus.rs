//! What an operator asks of any replicated log: deadlines, value sizes and the outcome of a plan.

use rehearsal::sim::record::RunVerdict;

use super::etcd_server::{case, summary, warns};
use super::load;

const PROTOCOLS: [&str; 4] = ["raft", "multi-paxos", "raft-log", "multi-paxos-log"];

fn cluster(protocol: &str) -> String {
    format!(
        "protocol = '{protocol}'\nduration = '4s'\ncluster = {{ servers = 3, clients = 1 }}\n\
         workload = {{ rate = '10/s', arrivals = 'constant', start = '1s', mix = {{ append = 1 }} }}"
    )
}

#[test]
fn a_client_gives_up_at_its_deadline() {
    for protocol in PROTOCOLS {
        let outage = "fault=[{ at='1950ms', kill='followers' }]";
        let abandoned =
            |set: &[&str]| summary(&cluster(protocol), set).metrics["operations_abandoned"];
        assert_eq!(abandoned(&[outage]), 0);
        // The calls from 2 s to 3.3 s.
        assert_eq!(abandoned(&[outage, &format!("{protocol}.deadline=690ms")]), 14, "{protocol}");
    }
}

#[test]
fn a_value_crosses_two_links_and_one_disk() {
    for protocol in PROTOCOLS {
        let millis = |set: &[&str]| summary(&cluster(protocol), set).latency_ns.p50 / 1_000_000;
        let size = format!("{protocol}.value_size=100kB");
        let [link, disk] = ["network.bandwidth=20MB/s", "disk.bandwidth=25MB/s"];
        let small = millis(&[link, disk]);
        assert_eq!(
            [millis(&[&size, link]) - small, millis(&[&size, disk]) - small],
            [10, 4],
            "{protocol}"
        );
    }
}

#[test]
fn a_key_for_the_other_role_has_a_warning() {
    for protocol in PROTOCOLS {
        for (node, key, is_unused) in [
            ("n1", "deadline", true),
            ("client1", "deadline", false),
            ("n1", "heartbeat", false),
            ("client1", "heartbeat", true),
        ] {
            let loaded = load(&cluster(protocol), &[&format!("node.{node}.{protocol}.{key}=40ms")]);
            let remarks = loaded.unwrap().remarks.to_string();
            assert_eq!(remarks.contains("has no effect"), is_unused, "{node} {key}: {remarks}");
        }
    }
}

#[test]
fn a_short_overloaded_run_reports_its_pending_operations() {
    let is_reported = |rate| {
        let set =
            ["duration=1800ms", "processor.cost.Request=5ms", "raft.request_timeout=5s", rate];
        warns(&summary(&cluster("raft"), &set), "still pending")
    };
    assert!(is_reported("workload.rate=400/s") && !is_reported("workload.rate=100/s"));
}

#[test]
fn a_delayed_message_on_a_fifo_link_extends_its_fault() {
    let fault = "fault=[{at='2s',for='1s',latency='20s'}]";
    let head = summary(&cluster("raft"), &["duration=15s", "network.order=fifo", fault]);
    assert_eq!(head.verdict, RunVerdict::Pass);
    assert!(warns(&head, "not succeeding at the end"), "{}", head.headline());
}

#[test]
fn an_unfinished_step_is_reported() {
    for (name, warning) in
        [("add-unstarted", "step did not finish"), ("transfer-to-dead", "1 of 2 plan steps")]
    {
        assert!(warns(&case(name, &["raft.etcd_server=false"]), warning), "{name}");
        assert!(
            !warns(&case(name, &["raft.etcd_server=false", "fault=[]"]), "did not finish"),
            "{name}"
        );
    }
}

#[test]
fn a_follower_that_is_not_refilled_is_reported() {
    let head = case("wiped-follower", &[]);
    assert!(warns(&head, "n3 is still empty") && warns(&head, "stalled"));
    let new_leader = "raft.plan=[{ at='1s', transfer='n1' }, { at='8s', transfer='n2' }]";
    assert!(case("wiped-follower", &[new_leader]).warnings().is_empty());
}

#[test]
#[ignore = "full tier"]
fn a_deadline_prevents_a_retry_storm() {
    let set = [
        "raft.deadline=2s",
        "raft.etcd_server=false",
        "processor.cost.Request=2ms",
        "duration=60s",
        "expect=[]",
    ];
    let (limited, unlimited) = (case("quorum-loss", &set), case("quorum-loss", &set[1..]));
    assert_eq!((limited.verdict, unlimited.verdict), (RunVerdict::Pass, RunVerdict::Fail));
    assert!(warns(&unlimited, "retries") && !warns(&limited, "retries"));
}

#[test]
fn a_client_with_a_short_deadline_keeps_its_leader_until_that_fails() {
    for protocol in PROTOCOLS {
        // An operation takes 4.2 ms, so one that needs a redirect is too late.
        let deadline = format!("{protocol}.deadline=5ms");
        assert!(summary(&cluster(protocol), &[&deadline]).operations.ok >= 28, "{protocol}");
        let crash = "fault=[{ at='1500ms', crash='leader' }]";
        assert!(summary(&cluster(protocol), &[&deadline, crash]).operations.ok >= 20, "{protocol}");
    }
}
