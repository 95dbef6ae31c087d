//! The ZooKeeper model, compared with recordings and the documented behaviour of ZooKeeper.

use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::{Record, RunVerdict};

use super::samples::{self, agree, sorted};
use super::{load, traced};

const MEASURED: &[&str] = &["zookeeper-3.8.0.txt", "zookeeper-clients-3.9.3.txt"];
const SEEDS: u64 = 300;
/// The recorded cluster, with the same network and disk as in the comparison with etcd.
const CLUSTER: &str = "
protocol = 'zookeeper'
duration = '30s'
cluster = { clients = 0, contenders = 2 }
zookeeper = { sessionTimeout = 4000, hold_time = '1m', write_interval = '1s' }
network.latency = '100us..500us'
disk.sync_latency = '1ms'
";
const NEXT_LEADER: &str = "ends_on={ event = 'BecameLeader', nth = 2 }";
const NEXT_HOLDER: &str = "ends_on={ event = 'Acquired', nth = 2 }";
const EXPIRY: &str = "ends_on={ event = 'SessionExpired' }";
const CRASH_AFTER_PING: &str = "fault=[{ at = '5s', on.message = 'Request', crash = 'it' }]";

fn runs(set: &[&str]) -> impl Iterator<Item = Record> + use<> {
    let loaded = load(CLUSTER, set).unwrap();
    (0..SEEDS).map(move |seed| (loaded.entry.run)(&loaded.plan, seed, &RunOptions::QUIET))
}

/// Milliseconds from the last fault to the end of each run.
fn after_fault(set: &[&str]) -> Vec<f64> {
    sorted(
        runs(set)
            .map(|run| (run.head.virtual_ns - run.faults.last().unwrap().from_ns) as f64 / 1e6),
    )
}

fn measured(name: &str) -> Vec<f64> {
    samples::measured(MEASURED, name)
}

fn print_rows(name: &str, simulated: &[f64]) {
    samples::print_row(name, &measured(name), simulated);
}

fn case(name: &str) -> String {
    let path = format!("tests/cases/products/zookeeper/zookeeper-{name}.toml");
    std::fs::read_to_string(crate::suite::support::root().join(path)).unwrap()
}

#[test]
#[ignore = "full tier"]
fn calls_fail_within_seconds_without_a_quorum() {
    let head = traced(&case("quorum-loss-no-errors"), &[]).head;
    let calls = head.operations;
    assert_eq!(head.verdict, RunVerdict::Fail);
    assert!((0.6..0.72).contains(&((calls.failed + calls.unknown) as f64 / calls.called as f64)));
    assert!(head.latency_ns.max < 2_500_000_000, "{:?}", head.latency_ns);
}

#[test]
#[ignore = "full tier"]
fn stalled_followers_and_frozen_hosts_behave_as_measured() {
    for name in ["stalled-followers", "pause-keeps-sessions"] {
        let head = traced(&case(name), &[]).head;
        assert_eq!(head.verdict, RunVerdict::Pass, "{name}: {}", head.headline());
    }
}

#[test]
#[ignore = "full tier"]
fn the_java_client_gives_up_as_recorded() {
    let fault = |more| {
        format!("fault=[{{ at = '3s', kill = 'n1' }}, {{ at = '6s', kill = 'n2' }}, {more}]")
    };
    let client =
        ["cluster={ clients = 1 }", "zookeeper={ sessionTimeout = 12000 }", "duration=45s"];
    let one_call =
        "workload={ rate = '1/s', arrivals = 'constant', start = '14s', stop = '15500ms' }";
    let errors = |delay| {
        let (fault, delay) = (fault(""), format!("zookeeper.reconnect_delay={delay}"));
        let runs = runs(&[&client[..], &[&fault, one_call, "duration=19s", &delay]].concat());
        sorted(runs.map(|run| run.head.metrics["unavailable_ns"] as f64 / 1e6))
    };
    let (last, lost) = (fault("{ at = '18500ms', kill = 'n3' }"), "ends_on.event=SessionLost");
    let expiries = after_fault(&[&client[..], &[&last, lost]].concat());
    for (name, simulated) in [("connection-loss", errors("0s..1s")), ("client-expiry", expiries)] {
        print_rows(name, &simulated);
        assert!(agree(&measured(name), &simulated), "{name}");
    }
    assert!(!agree(&measured("connection-loss"), &errors("0s..2s")));
}

/// The measured times also include the time that the JVM takes to exit, so the simulated times must
/// be shorter.
#[test]
#[ignore = "full tier"]
fn the_clients_of_a_killed_follower_reconnect_over_a_second() {
    // The partition makes the client connect to a follower. Only followers forward writes, so the
    // fault on `Forward` kills the client's server.
    let faults = "fault=[{ at = '0s', for = '5s', partition = [['client1'], ['n3']] }, \
        { at = '6s', on.message = 'Forward', kill = 'it' }]";
    let writes = "workload={ rate = '200/s', arrivals = 'constant', start = '6s', mix.put = 1 }";
    let runs = runs(&[
        "cluster={ clients = 1 }",
        "zookeeper={ sessionTimeout = 4000 }",
        "duration=7200ms",
        faults,
        writes,
    ]);
    let simulated = sorted(runs.map(|run| run.head.metrics["unavailable_ns"] as f64 / 1e6));
    print_rows("reconnect", &simulated);
    let (real, last) = (measured("reconnect"), simulated.len() - 1);
    assert!((100.0..150.0).contains(&simulated[0]) && (1050.0..1110.0).contains(&simulated[last]));
    assert!(simulated[last / 2] < real[real.len() / 2]);
}

#[test]
fn a_stopped_holder_frees_the_lock_at_once_only_if_it_closes_its_session() {
    for (closes, expired, handover_ms) in [(true, 0, 0..1100), (false, 1, 2600..8100)] {
        let closes = format!("zookeeper.close_on_stop={closes}");
        let metrics =
            traced(CLUSTER, &["fault=[{ at = '5s', stop = 'holder' }]", &closes]).head.metrics;
        assert_eq!((metrics["sessions_expired"], metrics["stops_forced"]), (expired, 0));
        assert!(handover_ms.contains(&(metrics["handover_ns"] / 1_000_000)), "{metrics:?}");
    }
}

#[test]
fn a_rolling_restart_waits_until_each_server_serves() {
    let restart = "fault=[{ at = '5s', rolling_restart = { nodes = 'servers' } }]";
    let metrics = traced(CLUSTER, &[restart]).head.metrics;
    let counts = ["rolling_restarts", "elections", "sessions_expired"].map(|name| metrics[name]);
    assert_eq!(counts, [1, 2, 0]);
}

#[test]
#[ignore = "full tier"]
fn timeouts_match_the_recordings() {
    let pause = "fault=[{ every = '5s..9s', times = 1, pause = 'leader' }]";
    let crash = "fault=[{ every = '5s..9s', times = 1, crash = 'holder' }]";
    for (name, fault, end, wrong) in [
        ("failover-pause", pause, NEXT_LEADER, "zookeeper.syncLimit=4"),
        ("handover-silent", crash, NEXT_HOLDER, "zookeeper.tickTime=1000"),
    ] {
        let simulated = after_fault(&[fault, end]);
        print_rows(name, &simulated);
        assert!(agree(&measured(name), &simulated), "{name}");
        assert!(!agree(&measured(name), &after_fault(&[fault, end, wrong])), "{name}: {wrong}");
    }
}

/// The recorded sessions share one leader and one phase of its ticks, so they are not independent.
#[test]
#[ignore = "full tier"]
fn recorded_expiries_lie_within_the_simulated_range() {
    let real = measured("session-expiry");
    let covers = |times: &[f64]| times.first() <= real.first() && real.last() <= times.last();
    let simulated = after_fault(&[CRASH_AFTER_PING, EXPIRY]);
    print_rows("session-expiry", &simulated);
    assert!(covers(&simulated));
    assert!(!covers(&after_fault(&[CRASH_AFTER_PING, EXPIRY, "zookeeper.tickTime=1000"])));
}

#[test]
#[ignore = "full tier"]
fn times_without_processing_cost_are_lower_bounds() {
    let failover = after_fault(&["fault=[{ at = '5s', crash = 'leader' }]", NEXT_LEADER]);
    let until = |end| runs(&["zookeeper.hold_time=3s", end]).map(|run| run.head.virtual_ns);
    let pairs = until("ends_on.event=Released").zip(until(NEXT_HOLDER));
    let release = sorted(pairs.map(|(released, acquired)| (acquired - released) as f64 / 1e6));
    // An election takes at least `finalizeWait`, and a release at least one disk sync.
    for (name, simulated, least) in
        [("failover-kill", failover, 200.0), ("handover-release", release, 1.0)]
    {
        print_rows(name, &simulated);
        let real = measured(name);
        assert!(simulated[0] > least, "{name}");
        assert!(simulated[simulated.len() / 2] < real[real.len() / 2], "{name}");
    }
}

#[test]
#[ignore = "full tier"]
fn servers_grant_a_timeout_within_their_limits() {
    for (requested, limit, granted) in [
        (300, "syncLimit=5", 400.0),
        (60_000, "syncLimit=5", 4000.0),
        (300, "minSessionTimeout=-1", 400.0),
        (60_000, "maxSessionTimeout=-1", 4000.0),
        (300, "minSessionTimeout=2s", 2000.0),
        (60_000, "maxSessionTimeout=9s", 9000.0),
    ] {
        let [timeout, limit] =
            [&format!("sessionTimeout={requested}"), limit].map(|set| format!("zookeeper.{set}"));
        let times =
            after_fault(&[CRASH_AFTER_PING, EXPIRY, &timeout, &limit, "zookeeper.tickTime=200"]);
        assert!(times.iter().all(|time| (granted..granted + 310.0).contains(time)), "{times:?}");
    }
}

#[test]
fn sequential_znodes_have_ten_digits_from_zero() {
    let record = format!("{:?}", traced(CLUSTER, &["duration=3s"]));
    assert!(record.contains("[/lock/lock-0000000000, /lock/lock-0000000001]"));
}

#[test]
fn invalid_settings_name_the_cause() {
    for (setting, cause) in [
        ("zookeeper.tickTime=0", "tickTime"),
        ("zookeeper.syncLimit=0", "syncLimit"),
        ("zookeeper.syncLimit=10s", "a number of ticks"),
        ("zookeeper.initLimit=-1", "a number of ticks"),
        ("zookeeper.maxSessionTimeout=1s", "the minimum is 4s"),
        ("zookeeper.minSessionTimeout=-2", "or -1 for the default"),
        ("zookeeper.maxSessionTimeout=0", "cannot be 0"),
        ("zookeeper.fastleader.maxNotificationInterval=0", "cannot be zero"),
        ("zookeeper.reconnect_delay=0s", "is too short"),
        ("cluster.stores=0", "the lock protects a store"),
        ("cluster.servers=32", "the limit is 31"),
    ] {
        assert!(load(CLUSTER, &[setting]).is_err_and(|error| error.contains(cause)), "{setting}");
    }
}
