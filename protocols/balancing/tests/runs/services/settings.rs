//! Errors and warnings about the settings.

use rehearsal_protocols_balancing::entries::ALL;
use rehearsal_protocols_testing::scenarios::parse;

use super::scenario;

/// Each line has settings, separated by `;`, and a part of their message. `#` is the client's table,
/// and `CALL(x)` gives service `a` a call with the settings `x`.
fn cases(table: &str) -> impl Iterator<Item = (String, &str)> {
    table.lines().map(|line| {
        let (settings, message) = line.trim().split_once(" => ").unwrap();
        let settings =
            settings.replace("CALL(", "@b = {};@a.calls = [{ to = 'b', ").replace(')', " }]");
        (scenario(5, &settings.replace(';', "\n").replace('#', "services.client.")), message)
    })
}

const INVALID: &str = "CALL(repeat = 0) => a count above 0
    CALL(repeat = -1) => a count
    CALL(repeat = 100001) => 100000
    CALL(repeat = { many = 1 }) => `many` is not a count
    CALL(repeat = { 2 = -1 }) => weight of the count 2
    CALL(repeat = [1, 2]) => counts with weights
    CALL(operation = 'x') => unknown operation \"x\"
    #repeat = 2 => does not apply
    @a.calls = [{ to = 'a', probability = 0.4, repeat = 3 }] => unbounded cycle
    @a.operations = [{ name = 'x', calls = [{ to = 'a', operation = 'x' }] }] => unbounded cycle
    @a.operations = [{ weight = 0 }] => `weight` is out of range
    @a = { operations = [{}], service_time = '2ms' } => cannot be combined
    #pool.maximum_pool_size = 0 => greater than zero
    #pool.connection_timeout = '249ms' => below 250ms
    #pool.connection_timeout = 249 => below 250ms
    #pool.minimum_idle = 2 => is not modelled
    CALL(pool = {} }, { to = 'b', pool.maximum_pool_size = 2) => share one pool
    #least_request.choice_count = 1 => at least 2
    #least_request = {};#policy = 'random' => replaces `policy`
    #connect_timeout = '0s' => greater than zero
    #outlier_detection.interval = '0s' => greater than zero
    #outlier_detection.max_ejection_percent = 101 => 100
    #outlier_detection.max_ejection_time = '1s' => less than `base_ejection_time`
    #outlier_detection = {};@a.store = 'plain' => cannot be ejected
    #outlier_detection = {};#fan_out = 3 => all replicas
    #circuit_breaker.slow_call_rate_threshold = 0 => greater than zero
    #circuit_breaker.slow_call_duration_threshold = '0s' => greater than zero
    CALL(timeout = '1s');@a.cache = { capacity = 1, warm_keys = 2 } => exceeds `capacity`
    @a.deployment = { max_surge = 0, max_unavailable = '0%' } => cannot both be 0
    @a.deployment.max_surge = '2.5%' => invalid `max_surge`
    @a.deployment.max_unavailable = '101%' => exceeds 100%
    @a.deployment.pre_stop_sleep_seconds = '31s' => killed before
    @a.deployment.unready_after = '1s' => at least 2s
    @a = { deployment = {}, store = 'plain' } => fixed shards
    @a = { deployment = {}, replicas = 3 };#fan_out = 2 => ready pods
    @kubernetes.deployment = {} => rename the service
    @a.deployment = {};node.a1.@a.deployment.startup_time = '1s' => must agree
    @a.autoscaler = {} => no `max_replicas`
    @a.autoscaler = { min_replicas = 3, max_replicas = 2 } => less than `min_replicas`
    @a.autoscaler = { min_replicas = 2, max_replicas = 3 } => outside the autoscaler's range
    @a.autoscaler = { max_replicas = 3, target_cpu_utilization_percentage = 0 } => greater than zero
    @a.autoscaler = { max_replicas = 3, sync_period = '0s' } => at least 1s
    @a.autoscaler = { max_replicas = 3, behavior.scale_up.policies = [] } => is empty";

#[test]
fn invalid_settings_are_rejected() {
    for (text, message) in cases(INVALID) {
        let error = parse(ALL, &text).map(drop).expect_err(&text);
        assert!(error.contains(message), "{text}\n{error}");
    }
}

#[test]
fn settings_without_effect_get_a_warning() {
    for (text, message) in cases(
        "CALL(repeat_concurrency = 2) => `repeat_concurrency` has no effect
        CALL(async = true, optional = true) => `optional` has no effect
        #outlier_detection = {} => nothing is ever ejected
        #least_request = {};@a.store = 'plain' => `least_request` has no effect
        #least_request.count_pending_requests = true => without `connect_timeout`
        #circuit_breaker.slow_call_rate_threshold = 50 => before they count as slow
        @a.autoscaler = { max_replicas = 9, target_cpu_utilization_percentage = 95 } => never adds
        @a.autoscaler.max_replicas = 9;@a.concurrency = 1000000 => stays near zero
        @a.deployment.max_surge = 2 => needs `rollouts`
        @a.deployment.pre_stop_sleep_seconds = 2 => without `rollouts`",
    ) {
        let warnings = parse(ALL, &text).unwrap().remarks.to_string();
        assert!(warnings.contains(message), "{text}\n{warnings}");
    }
}
