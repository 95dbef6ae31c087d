//! The limits of gossip and DHT settings, and the metrics that use the true state of the cluster.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Request, load_all};

use crate::suite::support::{bundled, run};

fn metrics<const N: usize>(scenario: &str, settings: &[&str], names: [&str; N]) -> [i64; N] {
    let settings: Vec<_> = settings.iter().map(|setting| (*setting).to_owned()).collect();
    let head = run(&bundled(scenario, &settings)[0], 1).head;
    names.map(|name| head.metrics[name])
}

#[test]
fn a_crash_is_a_detection_and_a_pause_is_a_false_positive() {
    let counts = |fault: &str| {
        let settings = ["cluster.peers=4", "gossip.detector=timeout", fault];
        metrics(
            "gossip/swim",
            &settings,
            ["detections", "undetected", "false_positives", "wrongly_down"],
        )
    };
    assert_eq!(counts("fault=[{ at = '9s', crash = 'n1' }]"), [3, 0, 0, 0]);
    assert_eq!(counts("fault=[{ at = '29s', crash = 'n1' }]"), [0, 3, 0, 0]);
    assert_eq!(counts("fault=[{ at = '9s', pause = 'n1', for = '9s' }]"), [0, 0, 3, 0]);
    assert_eq!(counts("fault=[{ at = '9s', isolate = 'n1' }]"), [0, 0, 6, 6]);
}

#[test]
fn chord_restores_its_replicas_between_crashes() {
    let lost = |replicas: &str| {
        let crashes = "fault=[{ at = '15s', every = '5s', times = 10, crash = 'any' }]";
        let settings = [
            "duration=70s",
            "dht.converged=true",
            "dht.republish_interval=24h",
            "workload.stop=10s",
            crashes,
            replicas,
        ];
        metrics("dht/join", &settings, ["keys_lost"])[0]
    };
    assert!(lost("dht.replicas=1") > 10);
    assert_eq!(lost("dht.replicas=2"), 0);
}

#[test]
fn zero_counts_are_rejected() {
    for (scenario, keys) in [
        ("dht/join", "dht.successors dht.replicas dht.k dht.alpha dht.attempts"),
        ("gossip/swim", "gossip.fanout gossip.threshold gossip.swim.retransmit_mult"),
    ] {
        for key in keys.split(' ') {
            let request = Request { set: &[format!("{key}=0")], ..Request::of(scenario) };
            let error = load_all(&request, CATALOG).map(drop).expect_err(key).to_string();
            assert!(error.contains("at least"), "{key}: {error}");
        }
    }
}
