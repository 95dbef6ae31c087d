//! Rollouts, readiness and autoscaling.

use rehearsal_sim::record::Record;

use super::{metrics, outcomes, reads, run};

/// The distinct successive values of a plotted gauge.
fn steps(record: &Record, name: &str) -> Vec<u64> {
    let series = record.courses.iter().find(|one| one.name == name).expect(name);
    let mut values = series.lanes[0].1.clone();
    values.dedup();
    values
}

#[test]
fn a_rollout_proceeds_in_batches_within_its_limits() {
    // Ten pods take 10 s each to start. By default, the surge is 3 and 2 may be unavailable.
    for (limits, batches, fewest) in [
        ("", 2, 8),
        ("max_surge = 1, max_unavailable = 0,", 10, 10),
        ("max_surge = 0, max_unavailable = '40%',", 3, 6),
        ("max_surge = '0%', max_unavailable = '5%',", 10, 9),
        ("max_surge = '100%', max_unavailable = 0,", 1, 10),
    ] {
        let graph =
            format!("@a = {{ replicas = 10, deployment = {{ {limits} rollouts = ['1s'] }} }}");
        let [early, late] = [0, 2].map(|extra| run(10 * batches + extra, &graph));
        assert_eq!(metrics(&early, ["rollouts_finished"]), [0], "{limits}");
        assert_eq!(metrics(&late, ["rollouts_finished", "pods_started"]), [1, 10], "{limits}");
        assert_eq!(steps(&late, "Ready pods:min").iter().min(), Some(&fewest), "{limits}");
    }
}

#[test]
fn the_grace_period_ends_a_drain() {
    for (grace, outcome) in [(30, (true, 5002)), (2, (false, 3002))] {
        let record = reads(
            &[0],
            &format!(
                "services.client.timeout = '1m'
            @a.service_time = '5s'
            [@a.deployment]
            rollouts = ['1s']
            max_unavailable = 1
            graceful_shutdown = true
            termination_grace_period_seconds = {grace}"
            ),
        );
        let (is_ok, end) = outcomes(&record)[0];
        assert!(is_ok == outcome.0 && end.abs_diff(outcome.1) < 50, "{grace}: {is_ok} {end}");
    }
}

#[test]
fn a_stop_fault_drains_a_pod() {
    for graceful in [false, true] {
        let record = reads(
            &[0],
            &format!(
                "fault = [{{ at = '100ms', stop = 'a' }}]
            @a = {{ service_time = '500ms', deployment.graceful_shutdown = {graceful} }}"
            ),
        );
        assert_eq!(outcomes(&record)[0].0, graceful);
        assert_eq!(metrics(&record, ["stops", "stops_forced"]), [1, 0]);
    }
}

#[test]
fn a_dead_pod_leaves_the_endpoints_and_returns_after_its_startup() {
    // An exit is noticed at once, and silence after 30 s. A timeout takes another second.
    for (fault, last_failure) in [("kill", 5900..6100), ("power_off", 34_900..37_100)] {
        let record = run(
            70,
            &format!(
                "workload.rate = '50/s'
            fault = [{{ at = '5s', {fault} = 'a2', restart_after = '45s' }}]
            @a = {{ replicas = 2, deployment = {{}} }}"
            ),
        );
        let failures = outcomes(&record).into_iter().filter(|(is_ok, end)| !is_ok && *end < 70_000);
        let last = failures.map(|(_, end)| end).max().unwrap();
        assert!(last_failure.contains(&last), "{fault}: {last}");
        assert_eq!(steps(&record, "Ready pods:min"), [2, 1, 2]);
    }
}

#[test]
fn the_autoscaler_settles_at_the_size_that_meets_its_target() {
    // The load needs 2.6 cores, which is 52 % of five pods.
    let settings = "workload.rate = '26/s'
        services.client = { timeout = '5s', least_request = {} }
        @a.service_time = '100ms'
        @a.max_queue_time = '1s'
        @a.autoscaler = { max_replicas = 20, target_cpu_utilization_percentage = 55, metric_resolution = '60s' }";
    let sizes = steps(&run(450, settings), "Desired pods");
    assert!(sizes.starts_with(&[1, 2, 4]) && (5..=6).contains(sizes.last().unwrap()), "{sizes:?}");
}

#[test]
fn a_restart_of_the_control_plane_loses_nothing() {
    let record = run(
        60,
        "workload = { rate = '50/s', stop = '55s' }
        fault = [{ at = '15s', crash = 'kubernetes', restart_after = '10s' }]
        @a.replicas = 4
        @a.deployment = { rollouts = ['1s'], pre_stop_sleep_seconds = 2 }",
    );
    let found = metrics(&record, ["pods_started", "rollouts_finished", "failed_operations"]);
    assert_eq!(found, [4, 1, 0]);
}
