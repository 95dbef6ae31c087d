//! Connection pools, and their comparison with HikariCP.

use super::{metrics, outcomes, reads};

const RECORDING: &str = include_str!("../../golden/hikaricp-6.3.0/calls.txt");
/// Half a step of the recorder's grid. A larger error would be a different order of events.
const TOLERANCE_MS: u64 = 125;

/// Simulates one recorded case. In `model`, `POOL` stands for the recorded settings. Returns the
/// number of calls whose outcome or end differs.
fn differences(line: &str, model: &str) -> usize {
    let words: Vec<&str> = line.split(' ').collect();
    let [pool, query, stall_at, stall_for, ref calls @ ..] = words[..] else { panic!("{line}") };
    let parse = |call: &&str| {
        let [arrival, outcome, end] = call.split(':').collect::<Vec<_>>()[..] else { panic!() };
        (arrival.parse::<u64>().unwrap(), (outcome == "ok", end.parse::<u64>().unwrap()))
    };
    let (arrivals, real): (Vec<_>, Vec<_>) = calls.iter().map(parse).unzip();
    let settings = format!(
        "services.client = {{ timeout = '1h', {} }}
        network.link = [{{ between = ['clients', 'db'], latency = '0s' }}]
        @db.concurrency = 1000
        @db.service_time = '{query}ms'
        @db.slowdown = {{ at = '{stall_at}ms', for = '{stall_for}ms', speed = 0 }}",
        model.replace("POOL", pool)
    );
    let ours = outcomes(&reads(&arrivals, &settings));
    assert_eq!(ours.len(), real.len());
    let differs = |(ours, real): &(&(bool, u64), &(bool, u64))| {
        ours.0 != real.0 || ours.1.abs_diff(real.1) >= TOLERANCE_MS
    };
    ours.iter().zip(&real).filter(differs).count()
}

#[test]
fn every_call_ends_as_in_hikaricp() {
    assert!(RECORDING.matches(":timeout:").count() > 100);
    let found: Vec<_> = RECORDING.lines().map(|line| differences(line, "pool = POOL")).collect();
    assert_eq!(found, [0; 7]);
}

#[test]
fn the_recording_rejects_wrong_pools() {
    let defaults = RECORDING.lines().find(|line| line.starts_with("{} ")).unwrap();
    for model in [
        "max_requests = 10",
        "pool.maximum_pool_size = 11",
        "pool.connection_timeout = '29s'",
        "pool.connection_timeout = '0s'",
        // The timeout also covers the query.
        "pool = {}, deadline = '30s'",
    ] {
        assert!(differences(defaults, model) > 0, "{model}");
    }
}

#[test]
fn the_timeout_starts_after_the_wait_and_the_deadline_before_it() {
    for (limit, second) in
        [("timeout = '150ms'", (true, 204)), ("deadline = '150ms'", (false, 150))]
    {
        let settings = format!(
            "services.client = {{ pool.maximum_pool_size = 1, {limit} }}\n@a.service_time = '100ms'"
        );
        assert_eq!(outcomes(&reads(&[0, 0], &settings)), [(true, 102), second]);
    }
}

#[test]
fn calls_to_the_same_service_share_a_pool() {
    let call = "{ to = 'b', parallel = true, pool.maximum_pool_size = 1 }";
    let graph =
        format!("@a.calls = [{call}, {call}]\n@b = {{ concurrency = 2, service_time = '10ms' }}");
    assert_eq!(outcomes(&reads(&[0], &graph)), [(true, 27)]);
}

#[test]
fn a_pool_timeout_is_retried_and_counts_in_the_breaker() {
    let pool = "@a.service_time = '400ms'
        services.client.pool = { maximum_pool_size = 1, connection_timeout = '250ms' }";
    let record = reads(&[0, 0], &format!("{pool}\nservices.client.retries = 1"));
    assert_eq!(metrics(&record, ["pool_timeouts", "retries", "failed_operations"]), [1, 1, 0]);
    let breaker = "services.client.circuit_breaker.sliding_window_size = 1";
    let record = reads(&[0, 0, 300], &format!("{pool}\n{breaker}"));
    assert_eq!(metrics(&record, ["breaker_opens", "breaker_rejections"]), [1, 1]);
}
