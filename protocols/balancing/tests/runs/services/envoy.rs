//! Least-request balancing, connection setup and outlier detection.

use super::{metrics, outcomes, reads, run};

#[test]
fn least_request_samples_with_replacement() {
    // One of two replicas never responds, so it is picked only if every sample hits it.
    for (setting, per_thousand) in [
        ("choice_count = 2", 225..275),
        ("choice_count = 3", 105..145),
        ("selection_method = 'full_scan'", 0..3),
    ] {
        let record = run(
            10,
            &format!(
                "workload.rate = '300/s'
            network.link = [{{ between = ['clients', 'a'], latency = '0s' }}]
            services.client = {{ timeout = '1h', least_request.{setting} }}
            @a = {{ replicas = 2, service_time = '0s' }}
            node.a2.@a.service_time = '1h'"
            ),
        );
        let [attempts, served] = metrics(&record, ["attempts", "served"]);
        assert!(
            per_thousand.contains(&(1000 * (attempts - served) / attempts)),
            "{setting}: {served} of {attempts}"
        );
    }
}

#[test]
fn a_connection_is_opened_once_and_fails_its_pending_attempts_together() {
    let client = "services.client = { timeout = '9s', connect_timeout = '3s' }\n@a.concurrency = 2";
    assert_eq!(outcomes(&reads(&[0, 1, 100], client)), [(true, 5), (true, 5), (true, 103)]);
    for (fault, expected) in [
        ("power_off = 'a'", [(false, 3010), (false, 3010)]),
        ("kill = 'a'", [(false, 12), (false, 502)]),
        // The second retransmission finds the host up again.
        ("power_off = 'a', restart_after = '1500ms'", [(true, 2015), (true, 2015)]),
    ] {
        let settings = format!("{client}\nfault = [{{ at = '1ms', {fault} }}]");
        assert_eq!(outcomes(&reads(&[10, 500], &settings)), expected, "{fault}");
    }
}

#[test]
fn each_ejection_lasts_longer_up_to_the_maximum() {
    // The replica is ejected just after a sweep, so each ejection takes one more interval.
    let record = run(
        16,
        "workload.rate = '100/s'
        @a.replicas = 2
        node.a2.@a.error_rate = 1
        [services.client.outlier_detection]
        interval = '1s'
        base_ejection_time = '1s'
        max_ejection_time = '3s'
        always_eject_one_host = true",
    );
    let mut seconds: Vec<u64> =
        outcomes(&record).iter().filter(|(is_ok, _)| !is_ok).map(|(_, end)| end / 1000).collect();
    seconds.dedup();
    assert_eq!(seconds, [0, 2, 5, 9, 13]);
}

#[test]
fn the_limit_counts_the_replica_that_would_be_ejected() {
    for (percent, ejections) in [(24, 0), (25, 1), (49, 1), (50, 2)] {
        let record = run(
            2,
            &format!(
                "workload.rate = '100/s'
            services.client.outlier_detection.max_ejection_percent = {percent}
            @a = {{ replicas = 4, error_rate = 1 }}"
            ),
        );
        let [ejected, overflow] = metrics(&record, ["ejections", "ejections_overflow"]);
        assert!(ejected == ejections && overflow > 0, "{percent}: {ejected}");
    }
}

#[test]
fn the_success_rate_detector_needs_enough_replicas_and_requests() {
    for (replicas, volume, ejections) in [(5, 100, 1), (4, 100, 0), (5, 1000, 0)] {
        let record = run(
            11,
            &format!(
                "workload.rate = '100/s'
            @a.replicas = {replicas}
            node.a2.@a.error_rate = 0.2
            [services.client.outlier_detection]
            consecutive_5xx = 0
            max_ejection_percent = 50
            success_rate_request_volume = {volume}"
            ),
        );
        assert_eq!(metrics(&record, ["ejections"]), [ejections]);
    }
}

#[test]
fn every_policy_avoids_ejected_replicas_and_survives_an_empty_rotation() {
    let policies = "round_robin haproxy_static_rr nginx_round_robin random weighted_random \
        least_connections nginx_least_conn shortest_queue power_of_d ewma peak_ewma first \
        hash_modulo hash_ring hash_rendezvous hash_maglev haproxy_random";
    for policy in policies.split(' ') {
        let record = run(2, &format!("workload = {{ rate = '100/s', keys = 1000 }}
            services.client.policy = '{policy}'
            services.client.outlier_detection = {{ max_ejection_percent = 100, healthy_panic_threshold = 0 }}
            @a = {{ replicas = 3, error_rate = 1 }}"));
        let [ejections, served, rejected] =
            metrics(&record, ["ejections", "served", "no_healthy_upstream"]);
        assert!(ejections == 3 && served <= 20 && rejected > 100, "{policy}: {served}");
    }
}
