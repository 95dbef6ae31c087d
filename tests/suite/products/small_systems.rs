//! Akka, Resilience4j, Chord and SQS: measured or documented cases, and everyday operations.

use std::fs;

use rehearsal::sim::record::{RunSummary, RunVerdict};

use super::load;
use crate::suite::support::{root, run};

#[track_caller]
fn head(text: &str, set: &[&str], seed: u64) -> RunSummary {
    run(&load(text, set).unwrap_or_else(|report| panic!("{report}")), seed).head
}

#[track_caller]
fn metrics<const N: usize>(text: &str, set: &[&str], names: [&str; N]) -> [i64; N] {
    let head = head(text, set, 1);
    assert_eq!(head.verdict, RunVerdict::Pass, "{set:?}: {}", head.headline());
    names.map(|name| head.metrics[name])
}

#[test]
#[ignore = "full tier"]
fn every_case_file_passes() {
    for (folder, count) in [("akka", 9), ("services", 3), ("dht", 1), ("message-queue", 1)] {
        let files = fs::read_dir(root().join("tests/cases/products").join(folder)).unwrap();
        let paths = Vec::from_iter(files.map(|file| file.unwrap().path()));
        assert_eq!(paths.len(), count);
        for path in paths {
            let head = head(&fs::read_to_string(&path).unwrap(), &[], 1);
            assert_eq!(head.verdict, RunVerdict::Pass, "{}: {}", path.display(), head.headline());
        }
    }
}

#[test]
#[ignore = "full tier"]
fn a_short_stable_after_survives_a_crash_on_every_seed() {
    let text = include_str!("../../cases/products/akka/akka-short-stable-after.toml");
    for seed in 0..10 {
        assert_eq!(head(text, &[], seed).metrics["members_downed"], 0, "{seed}");
    }
}

const AKKA: &str = "protocol = 'akka'\nduration = '70s'\nworkload.rate = '10/s'";

#[test]
fn a_rolling_restart_of_akka_hands_over_without_downing() {
    let fault = "fault = [{ at = '3s', rolling_restart = { nodes = 'members', down = '5s', wait = '7s' } }]";
    let names = ["members_left", "hand_overs", "members_downed", "unsafe_hand_overs"];
    assert_eq!(
        metrics(AKKA, &[fault, "akka.stable-after=7s", "duration=100s"], names),
        [5, 5, 0, 0]
    );
}

#[test]
fn a_rolling_restart_within_the_removal_margin_runs_two_singletons() {
    let fault = "fault = [{ at = '3s', rolling_restart = { nodes = ['n1', 'n2'], down = '5s' } }]";
    let violation = &head(AKKA, &[fault], 1).violations[0];
    assert_eq!(violation.property, "one_singleton");
    assert!(violation.message.starts_with("n3 started the singleton while it still runs on n2"));
    // With unsafe hand-overs allowed, the old host stops once it finds its successor.
    let names = ["unsafe_hand_overs", "hand_overs", "members_left"];
    assert_eq!(metrics(AKKA, &[fault, "akka.allow-unsafe-hand-overs=true"], names), [1, 2, 2]);
    let with_wait = fault.replace("down", "wait = '20s', down");
    assert_eq!(metrics(AKKA, &[&with_wait], names), [0, 2, 2]);
}

/// The restarted node's first join attempt marks its old incarnation as down. The second is
/// admitted, and the new process then confirms the hand-over. Waiting for the removal margin would
/// take 20 s.
#[test]
fn the_singleton_moves_once_its_killed_host_has_rejoined() {
    for (restart, retry) in [(1, 10), (8, 10), (1, 5)] {
        let fault = format!("fault = [{{ at = '3s', kill = 'n1', restart_after = '{restart}s' }}]");
        let set = [&fault, &format!("akka.retry-unsuccessful-join-after={retry}s"), "duration=30s"];
        let [outage, unsafe_ones] = metrics(AKKA, &set, ["unavailable_ns", "unsafe_hand_overs"]);
        let after_admission = outage / 1_000_000 - (restart + retry) * 1000;
        assert!(
            (0..6000).contains(&after_admission) && unsafe_ones == 0,
            "{restart} {retry}: {outage}"
        );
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
fn a_queue_warns_if_its_consumers_stop_receiving() {
    let busy = "workload={ rate = '5/s', stop = '40s' }";
    let slow = "message-queue.processing_time=20s";
    for (set, warns) in [
        ([busy, "fault=[{ at = '9s', kill = 'consumers' }]"], true),
        ([busy, "fault=[{ at = '9s', freeze = 'consumers' }]"], true),
        ([busy, "fault=[{ at = '9s', kill = 'consumers', restart_after = '20s' }]"], false),
        ([busy, "fault=[{ at = '9s', kill = 'consumer1' }]"], false),
        ([busy, slow], false),
        (["message-queue.poison=0.5", "fault=[]"], false),
        (["message-queue.poison=0.5", "fault=[{ at = '9s', kill = 'consumers' }]"], true),
    ] {
        let head = head(QUEUE, &[&set[..], &["message-queue.wait_time=1s"]].concat(), 1);
        assert_eq!(head.headline().contains("no consumer was receiving"), warns, "{set:?}");
    }
}

#[test]
fn a_plain_number_is_in_seconds_as_in_sqs() {
    for key in ["visibility_timeout", "wait_time"] {
        let set = |value| format!("message-queue = {{ poison = 1, {key} = {value} }}");
        let digest = |value| head(QUEUE, &[&set(value), "duration=12s"], 1).digest;
        assert_eq!([digest("2"), digest("'2'")], [digest("'2s'"), digest("'2s'")], "{key}");
        assert_ne!(digest("2"), digest("3"), "{key}");
        for invalid in ["-1", "0.5"] {
            assert!(load(QUEUE, &[&set(invalid)]).is_err_and(|error| error.contains("seconds")));
        }
    }
}

#[test]
fn a_failure_counter_needs_the_activity_in_which_it_can_rise() {
    let calls = "workload.rate = '10/s'";
    let no_quorum = "fault = [{ at = '0s', kill = ['n1', 'n2'] }]";
    let watch = format!("zookeeper.watch = 'repeat'\n{calls}\nworkload.keys = 1");
    let limit = format!("message-queue.max_receive_count = 3\n{calls}");
    let no_consumer = format!("{limit}\nfault = [{{ at = '0s', kill = 'consumers' }}]");
    let moves = "fault = [{ at = '1s', stop = 'n1' }]";
    // In each row, `without` has settings under which the counted activity cannot occur, and `with`
    // has settings under which it can.
    for (protocol, counters, without, with) in [
        ("consul", "service_calls_failed writes_fenced locks_lost", no_quorum, ""),
        ("consul", "lock_delay_rejections sessions_expired nodes_failed", no_quorum, ""),
        ("consul", "writes_fenced", "consul.fencing = false", "consul.fencing = true"),
        ("consul", "rpc_retries", "fault = [{ at = '0s', kill = 'clients' }]", calls),
        ("zookeeper", "sessions_expired sessions_lost disconnects", no_quorum, ""),
        ("zookeeper", "writes_fenced", "", "cluster.contenders = 2"),
        ("zookeeper", "updates_missed", calls, &watch),
        ("akka", "ask_timeouts dead_letters actor_failures actor_restarts", "", calls),
        ("akka", "unsafe_hand_overs", "", moves),
        ("message-queue", "redeliveries dead_letters", &no_consumer, &limit),
        ("message-queue", "dead_letters", calls, &limit),
    ] {
        let bound = |name| format!("[[expect]]\nmetric.{name} = {{ max = 1000 }}\n");
        let bounds = String::from_iter(counters.split(' ').map(bound));
        for (tables, holds) in [(without, None), (with, Some(true))] {
            let text = format!("protocol = '{protocol}'\nduration = '8s'\n{tables}\n{bounds}");
            for found in head(&text, &[], 1).expectations {
                assert_eq!(found.holds, holds, "{protocol}: {tables}: {found:?}");
            }
        }
    }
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
fn missing_features_are_not_reported_as_typos() {
    for (protocol, setting, cause) in [
        ("services", "client.max_connections=10", "needs a connection pool"),
        ("services", "graph.a.calls=[{to='a',max_connections=10}]", "needs a connection pool"),
        ("services", "client.policy=least_request", "set `least_request = {}`"),
        ("services", "graph.a.autoscale={max=4}", "named `autoscaler`"),
        ("services", "graph.a.cache.warm=true", "set `cache.warm_keys`"),
        ("load-balancing", "policy=least_request", "use \"power_of_d\""),
        ("load-balancing", "autoscale=true", "is not modelled"),
    ] {
        let text = format!("protocol = '{protocol}'\nduration = '1s'");
        let error = load(&text, &[&format!("{protocol}.{setting}")]).map(drop).unwrap_err();
        assert!(error.contains(cause) && !error.contains("did you mean"), "{error}");
        assert!(!error.contains("percent"), "{error}");
    }
}
