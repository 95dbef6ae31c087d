//! The ZooKeeper model, compared with recordings and the documented behaviour of ZooKeeper 3.8.0.

use rehearsal::sim::plan::Watch;
use rehearsal::sim::record::Record;

use super::{load, traced};

const MEASURED: &str = include_str!("../../products/coordination/zookeeper-3.8.0.txt");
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
    (0..SEEDS).map(move |seed| (loaded.entry.run)(&loaded.plan, seed, &Watch::QUIET))
}

fn sorted(times: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut times: Vec<f64> = times.collect();
    times.sort_by(f64::total_cmp);
    times
}

/// Milliseconds from the fault to the end of each run.
fn after_fault(set: &[&str]) -> Vec<f64> {
    sorted(runs(set).map(|run| (run.head.virtual_ns - run.faults[0].from_ns) as f64 / 1e6))
}

fn measured(name: &str) -> Vec<f64> {
    let line = MEASURED.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    sorted(line.split_whitespace().map(|time| time.parse().unwrap()))
}

/// The two-sample Kolmogorov-Smirnov test at the 5% level.
fn agree(a: &[f64], b: &[f64]) -> bool {
    let cdf = |all: &[f64], at| all.partition_point(|time| *time <= at) as f64 / all.len() as f64;
    let critical = 1.36 * (1.0 / a.len() as f64 + 1.0 / b.len() as f64).sqrt();
    a.iter().chain(b).all(|at| (cdf(a, *at) - cdf(b, *at)).abs() < critical)
}

/// Prints the rows of the table in `docs/systems/zookeeper.md`.
fn print_rows(name: &str, simulated: &[f64]) {
    for (source, times) in [("real", &measured(name)[..]), ("simulated", simulated)] {
        let cell = |percent| format!("{:.0}", times[(times.len() - 1) * percent / 100]);
        println!("| `{name}` | {source} | {} |", [0, 10, 50, 90, 100].map(cell).join(" | "));
    }
}

#[test]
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
fn recorded_expiries_lie_within_the_simulated_range() {
    let real = measured("session-expiry");
    let covers = |times: &[f64]| times.first() <= real.first() && real.last() <= times.last();
    let simulated = after_fault(&[CRASH_AFTER_PING, EXPIRY]);
    print_rows("session-expiry", &simulated);
    assert!(covers(&simulated));
    assert!(!covers(&after_fault(&[CRASH_AFTER_PING, EXPIRY, "zookeeper.tickTime=1000"])));
}

#[test]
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
fn servers_grant_2_to_20_ticks() {
    for (requested, granted) in [(100, 400.0), (60_000, 4000.0)] {
        let timeout = format!("zookeeper.sessionTimeout={requested}");
        let times = after_fault(&[CRASH_AFTER_PING, EXPIRY, &timeout, "zookeeper.tickTime=200"]);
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
        ("zookeeper.reconnect_delay=0s", "is too short"),
        ("cluster.stores=0", "the lock protects a store"),
        ("cluster.servers=32", "the limit is 31"),
    ] {
        assert!(load(CLUSTER, &[setting]).is_err_and(|error| error.contains(cause)), "{setting}");
    }
}
