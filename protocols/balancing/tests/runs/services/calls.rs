//! Repeated and asynchronous calls, operations and warm caches.

use super::{metrics, outcomes, reads, run};

const CALLEE: &str = "@b = { concurrency = 10, service_time = '10ms' }";

#[test]
fn repeats_run_in_lanes_and_their_critical_path_is_attributed() {
    for (lanes, rounds) in [(1, 5), (2, 3), (5, 1), (9, 1)] {
        let call = format!("{{ to = 'b', repeat = 5, repeat_concurrency = {lanes} }}");
        let record = reads(&[0], &format!("@a.calls = [{call}]\n{CALLEE}"));
        assert_eq!(outcomes(&record), [(true, 3 + 12 * rounds)]);
        assert_eq!(metrics(&record, ["served_b1"]), [5]);
        let slowest = record.courses.iter().find(|one| one.name == "slowest_request_ns").unwrap();
        let processing = slowest.lanes.iter().find(|lane| lane.0 == "b: processing").unwrap();
        assert_eq!(processing.1.iter().max(), Some(&(rounds * 10_000_000)));
    }
}

#[test]
fn a_failure_ends_a_series_unless_it_is_optional() {
    for (optional, served) in [(false, 1), (true, 4)] {
        let call = format!("{{ to = 'b', repeat = 4, optional = {optional} }}");
        let record = reads(&[0], &format!("@a.calls = [{call}]\n@b.error_rate = 1"));
        assert_eq!((outcomes(&record)[0].0, metrics(&record, ["served_b1"])), (optional, [served]));
    }
}

#[test]
fn counts_and_operations_follow_their_weights() {
    let record = run(
        10,
        "workload.rate = '200/s'
        services.client.operation = 'get'
        @a.operations = [
            { name = 'put', calls = [{ to = 'c' }] },
            { name = 'get', weight = 3 },
            { name = 'get', calls = [{ to = 'b', repeat = { 0 = 1, 2 = 1, 10 = 2 } }] },
        ]
        @b = { concurrency = 100 }
        @c = {}",
    );
    let [requests, repeated, other] = metrics(&record, ["served_a1", "served_b1", "served_c1"]);
    // A quarter of the requests make 5.5 calls on average.
    assert!((120..155).contains(&(100 * repeated / requests)), "{repeated} of {requests}");
    assert_eq!(other, 0);
}

#[test]
fn nobody_waits_for_an_asynchronous_call() {
    let record = reads(
        &[0, 0],
        "services.client = { timeout = '20ms', propagate_deadline = true }
        @a = { blocking = true, calls = [{ to = 'b', async = true, repeat = 3, optional = true }] }
        @b = { service_time = '50ms', error_rate = 1 }",
    );
    assert_eq!(outcomes(&record), [(true, 3), (true, 4)]);
    assert_eq!(metrics(&record, ["served_b1"]), [6]);
}

#[test]
fn parallel_groups_follow_each_other() {
    let group = "{ to = 'b' }, { to = 'b', parallel = true }";
    let record = reads(&[0], &format!("@a.calls = [{group}, {group}]\n{CALLEE}"));
    assert_eq!(outcomes(&record), [(true, 27)]);
}

#[test]
fn a_service_can_call_another_of_its_operations() {
    let record = reads(
        &[0],
        "services.client.operation = 'outer'
        @a.operations = [
            { name = 'outer', calls = [{ to = 'a', operation = 'inner', network_time = '7ms' }] },
            { name = 'inner', service_time = '20ms' },
        ]",
    );
    assert_eq!(outcomes(&record), [(true, 30)]);
}

#[test]
fn a_cache_is_warm_only_at_the_start_of_the_run() {
    let record = reads(
        &[0, 200],
        "fault = [{ at = '50ms', crash = 'a', restart_after = '50ms' }]
        @a = { cache = { ttl = '1h', warm_keys = 1 }, calls = [{ to = 'b' }] }
        @b = {}",
    );
    assert_eq!(metrics(&record, ["cache_hits", "cache_misses"]), [1, 1]);
}

#[test]
fn a_warm_entry_can_be_stale() {
    let record = run(
        2,
        "workload = { rate = '100/s', keys = 1 }
        @a.cache = { ttl = '1h', warm_keys = 1, invalidation = 'none' }
        @a.calls = [{ to = 'b' }]
        @b = { store = 'plain', replicas = 2 }",
    );
    let [misses, stale] = metrics(&record, ["cache_misses", "stale_reads"]);
    assert!(misses == 0 && stale > 50, "{misses} {stale}");
}
