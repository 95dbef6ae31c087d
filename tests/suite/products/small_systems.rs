//! Akka, Resilience4j, Chord and SQS: measured or documented cases, and everyday operations.

use std::fs;

use rehearsal::sim::record::{Head, Judgement};

use super::load;
use crate::support::{root, run};

#[track_caller]
fn head(text: &str, set: &[&str], seed: u64) -> Head {
    run(&load(text, set).unwrap_or_else(|report| panic!("{report}")), seed).head
}

#[track_caller]
fn metrics<const N: usize>(text: &str, set: &[&str], names: [&str; N]) -> [i64; N] {
    let head = head(text, set, 1);
    assert_eq!(head.verdict, Judgement::Pass, "{set:?}: {}", head.headline());
    names.map(|name| head.metrics[name])
}

#[test]
fn every_case_file_holds() {
    for (folder, count) in [("akka", 9), ("services", 3), ("dht", 1), ("message-queue", 1)] {
        let files = fs::read_dir(root().join("tests/cases/products").join(folder)).unwrap();
        let paths = Vec::from_iter(files.map(|file| file.unwrap().path()));
        assert_eq!(paths.len(), count);
        for path in paths {
            let head = head(&fs::read_to_string(&path).unwrap(), &[], 1);
            assert_eq!(head.verdict, Judgement::Pass, "{}: {}", path.display(), head.headline());
        }
    }
}

#[test]
fn a_short_stable_after_survives_a_crash_on_every_seed() {
    let text = include_str!("../../cases/products/akka/akka-short-stable-after.toml");
    for seed in 0..10 {
        assert_eq!(head(text, &[], seed).metrics["members_downed"], 0, "{seed}");
    }
}

const AKKA: &str = "protocol = 'akka'\nduration = '70s'\nworkload.rate = '10/s'";

#[test]
fn a_rolling_restart_of_akka_hands_over_without_downing() {
    let fault = "fault = [{ at = '3s', rolling_restart = { nodes = 'members', down = '3s' } }]";
    let names = ["members_left", "hand_overs", "members_downed", "rolling_restarts"];
    assert_eq!(metrics(AKKA, &[fault], names), [5, 5, 0, 1]);
}

#[test]
fn a_wait_beyond_the_removal_margin_makes_a_rolling_restart_safe() {
    for (wait, expected) in [("0s", 1), ("20s", 0)] {
        let fault = format!(
            "fault = [{{ at = '3s', rolling_restart = {{ nodes = ['n1', 'n2'], wait = '{wait}' }} }}]"
        );
        assert_eq!(metrics(AKKA, &[&fault], ["hand_overs", "unsafe_hand_overs"]), [2, expected]);
    }
}

#[test]
fn a_hand_over_waits_for_the_removal_margin_of_the_previous_one() {
    let faults = "fault = [{ at = '3s', stop = 'n1' }, { at = '11s', stop = 'n2' }]";
    for (margin, hand_overs) in [("7s", 2), ("20s", 1)] {
        let set = [faults, &format!("akka.stable-after={margin}")];
        assert_eq!(metrics(AKKA, &set, ["hand_overs", "singleton_starts"]), [hand_overs, 3]);
    }
}

#[test]
fn all_akka_members_can_leave_together() {
    let fault = "fault = [{ at = '3s', stop = 'members', restart_after = '12s' }]";
    assert_eq!(metrics(AKKA, &[fault], ["members_left", "clusters_formed"]), [5, 1]);
}

#[test]
fn an_akka_member_cannot_hand_over_while_another_is_unreachable() {
    let faults = "fault = [{ at = '3s', kill = 'n5' }, { at = '4s', stop = 'n1' }]";
    let names = ["hand_overs", "stops_forced", "singleton_starts"];
    assert_eq!(metrics(AKKA, &[faults], names), [0, 0, 2]);
    assert_eq!(
        metrics(AKKA, &[faults, "akka.cluster-exiting-timeout=29s", "akka.stable-after=7s"], names),
        [1, 0, 2]
    );
}

#[test]
fn chord_keeps_its_keys_when_adjacent_nodes_leave_together() {
    let text = "protocol = 'dht'\nduration = '20s'\ncluster.peers = 6\ndht.replicas = 1\n\
                workload = { rate = '50/s', keys = 100, stop = '4s', mix = { put = 1 } }";
    for (kind, is_lost) in [("stop", false), ("kill", true)] {
        let fault = format!("fault = [{{ at = '5s', {kind} = ['n1', 'n2', 'n3', 'n4'] }}]");
        assert_eq!(metrics(text, &[&fault], ["keys_lost"])[0] > 0, is_lost, "{kind}");
    }
}

#[test]
fn chords_neighbours_close_the_gap_without_stabilising() {
    let text =
        "protocol = 'dht'\nduration = '3s'\ncluster.peers = 8\ndht.stabilize_interval = '24h'";
    for (kind, wrong) in [("stop", 0), ("kill", 1)] {
        let fault = format!("fault = [{{ at = '1s', {kind} = 'n1' }}]");
        assert_eq!(metrics(text, &[&fault], ["wrong_successors"]), [wrong], "{kind}");
    }
}

const QUEUE: &str = "protocol = 'message-queue'\nduration = '45s'\n\
                     workload = { rate = '5/s', start = '6s', stop = '8s' }";

#[test]
fn a_long_poll_ends_with_its_process_but_outlives_its_host() {
    for (kind, redeliveries) in [("kill", 0), ("crash", 0), ("stop", 0), ("power_off", 1)] {
        let fault = format!("fault = [{{ at = '5s', {kind} = 'consumer1' }}]");
        let set = [&fault, "message-queue.wait_time=20s"];
        assert_eq!(metrics(QUEUE, &set, ["redeliveries"]), [redeliveries], "{kind}");
    }
}

#[test]
fn a_queue_has_no_dead_letter_queue_by_default() {
    let set = ["message-queue.poison=1", "message-queue.visibility_timeout=1s"];
    let [accepted, dead, again] =
        metrics(QUEUE, &set, ["accepted", "dead_letters", "redeliveries"]);
    assert!(dead == 0 && again > 30 * accepted, "{dead} {again}");
}

#[test]
fn values_beyond_the_limits_of_sqs_cause_a_warning() {
    for (key, valid, invalid) in
        [("wait_time", ["0s", "20s"], "5m"), ("visibility_timeout", ["0s", "12h"], "48h")]
    {
        let warns = |value| {
            let loaded = load(QUEUE, &[&format!("message-queue.{key}={value}")]).unwrap();
            loaded.remarks.render(false).contains("SQS rejects")
        };
        assert!(!valid.into_iter().any(warns) && warns(invalid), "{key}");
    }
}

#[test]
fn a_killed_server_fails_its_requests_at_once_without_connections() {
    let services =
        "protocol = 'services'\nservices.graph.api = { concurrency = 100, service_time = '500ms' }";
    let balancing = "protocol = 'load-balancing'\ncluster.backends = 1\n\
                     load-balancing = { demand = '500ms', station.servers = 100, client.timeout = '1s' }";
    for (text, node, timeouts) in [
        (services, "api1", "timeouts"),
        (balancing, "n1", "client_timeouts"),
        (balancing, "balancer1", "client_timeouts"),
    ] {
        for (kind, is_silent) in [("kill", false), ("stop", false), ("crash", true)] {
            let fault = format!("fault = [{{ at = '1200ms', {kind} = '{node}' }}]");
            let set = [&fault, "duration=4s", "workload = { rate = '40/s', stop = '1100ms' }"];
            assert_eq!(head(text, &set, 1).metrics[timeouts] > 0, is_silent, "{kind} {node}");
        }
    }
}

#[test]
fn missing_features_do_not_read_as_typos() {
    for (protocol, setting, cause) in [
        ("services", "client.max_connections=10", "needs a connection pool"),
        ("services", "graph.a.calls=[{to='a',max_connections=10}]", "needs a connection pool"),
        ("services", "client.policy=least_request", "use \"power_of_d\""),
        ("services", "graph.a.autoscale={max=4}", "is not modelled"),
        ("services", "graph.a.cache.warm=true", "always starts empty"),
        ("load-balancing", "policy=least_request", "use \"power_of_d\""),
        ("load-balancing", "autoscale=true", "is not modelled"),
    ] {
        let text = format!("protocol = '{protocol}'\nduration = '1s'");
        let error = load(&text, &[&format!("{protocol}.{setting}")]).map(drop).unwrap_err();
        assert!(error.contains(cause) && !error.contains("did you mean"), "{error}");
        assert!(!error.contains("percent"), "{error}");
    }
}
