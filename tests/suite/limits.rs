//! Limits on counts, sizes and rates, and node references in protocol tables.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Loaded, Report, Request, load_text};

use crate::suite::support;

fn load(protocol: &str, settings: &str) -> Result<Loaded, Report> {
    let text = format!("protocol = '{protocol}'\nduration = '20s'\n{settings}\n");
    load_text(text.as_bytes(), &Request::of("case"), CATALOG)
}

/// Asserts that `settings` load with `good` in place of `@`, and that `bad` gives an underlined error.
#[track_caller]
fn boundary(protocol: &str, settings: &str, [good, bad]: [&str; 2], message: &str) {
    if let Err(report) = load(protocol, &settings.replace('@', good)) {
        panic!("{report}");
    }
    let Err(report) = load(protocol, &settings.replace('@', bad)) else {
        panic!("{settings} accepts {bad}");
    };
    assert!(report.findings()[0].message().contains(message), "{report}");
    assert!(report.location(&report.findings()[0]).unwrap().line > 2, "{report}");
}

#[test]
fn required_roles_need_a_node() {
    for (protocol, settings) in [
        ("lock", "cluster.stores = @"),
        ("dataflow", "cluster.outlets = @"),
        ("dataflow", "cluster.coordinators = @"),
        ("dataflow", "cluster = { coordinators = 2, stores = @ }"),
        ("dataflow", "cluster.stores = @\ndataflow.checkpointing.interval = '1s'"),
    ] {
        boundary(protocol, settings, ["1", "0"], "must be at least 1");
    }
    assert!(load("dataflow", "cluster.stores = 0").is_ok());
}

#[test]
fn state_per_node_pair_is_limited() {
    boundary("pipeline", "pipeline.streams.transaction.timeout.ms = @", ["1", "0"], "at least 1");
    boundary("pipeline", "pipeline.broker.num.partitions = @", ["1024", "1025"], "limit is 1024");
    boundary("kafka", "kafka.broker.num.partitions = @", ["10000", "10001"], "limit is 10000");
    let two = "kafka.topic = [{ name = 'a', partitions = 9000 }, { name = 'b', partitions = @ }]";
    boundary("kafka", two, ["1000", "1001"], "10001 partitions; the limit is 10000");
    let wide =
        "cluster.brokers = 6\nkafka.topic = [{ partitions = 10000, replication.factor = @ }]";
    boundary("kafka", wide, ["5", "6"], "partition replicas; the limit is 50000");
    boundary("chandy-lamport", "cluster.processes = @", ["2000", "10000"], "limit is 4000000");
    assert!(
        load("chandy-lamport", "cluster.processes = 10000\nchandy-lamport.channels = 'ring'")
            .is_ok()
    );
    for (protocol, counts) in [
        ("raft", "servers = @"),
        ("multi-paxos", "servers = @"),
        ("primary-backup", "servers = @"),
        ("clocks", "processes = @"),
        ("heartbeat", "servers = @, watchers = @"),
        ("load-balancing", "backends = @, balancers = @"),
    ] {
        boundary(protocol, &format!("cluster = {{ {counts} }}"), ["3162", "3163"], "node pairs");
    }
    let ring = "cluster = { servers = 100, clients = @ }\nkey-placement.virtual_nodes = 10000";
    boundary("key-placement", ring, ["100", "101"], "limit is 100000000");
    let maglev = "cluster.balancers = @\nload-balancing.policy = 'hash_maglev'";
    boundary("load-balancing", maglev, ["1000", "2000"], "limit is 100000000");
}

#[test]
fn workloads_are_limited() {
    boundary(
        "raft",
        "workload = { think = '1ms', users = @ }",
        ["2000000", "4000000000"],
        "limit is 2000000",
    );
    for (settings, values) in [
        ("rate = '@/s'", ["10000000", "11000000"]),
        ("rate = '100000000/s'\nstop = '@s'", ["2", "3"]),
        ("rate = '100/s'\npattern.spike = { at = '1s', for = '@s', times = 1e6 }", ["1", "3"]),
        ("rate = '100/s'\npattern.ramp = [{ at = '@s', times = 1e6 }]", ["101", "99"]),
        ("rate = '@/s'\npattern.daily = { day = '2s', low = 0, high = 1e6 }", ["19", "21"]),
        (
            "rate = '@/s'\npattern.bursts = [{ times = 0, lasts = '1s' }, { times = 1e6, lasts = '1s' }]",
            ["19", "21"],
        ),
        ("rate = '1/s'\npattern.daily = { day = '@', low = 0, high = 1 }", ["1ms", "1us"]),
    ] {
        boundary("ping", &format!("[workload]\n{settings}"), values, "limit is 200000000");
    }
    assert!(load("raft", "ends_on.rank = 'leader'\nworkload.rate = '11000000/s'").is_ok());
}

#[test]
fn fault_occurrences_are_limited() {
    for (settings, values) in [
        ("crash = 'any'\nevery = '@'", ["4us", "1ns"]),
        ("crash = 'any'\nevery = '1ns'\ntimes = @", ["5000000", "5000001"]),
        ("at = '1s'\ncrash_loop = { nodes = 'n1', up = '@', down = '@' }", ["1ms", "1us"]),
    ] {
        boundary("raft", &format!("[[fault]]\n{settings}"), values, "limit is 5000000");
    }
}

#[test]
fn places_are_limited() {
    let places = |count| (1..count).map(|n| format!("p{n} = []")).collect::<Vec<_>>().join("\n");
    let settings = "[topology.places]\nrack = ['servers', 'clients']\n@";
    boundary("ping", settings, [&places(2000), &places(2001)], "limit is 2000 places");
}

#[test]
fn jobs_are_limited() {
    let job = |source: &str, step: &str, more: &str| {
        format!(
            "[dataflow]\nslots = 10000\n{more}\n[dataflow.operators]\nin = {{ {source} }}\n\
             step = {{ from = ['in'], {step} }}\nout = {{ from = ['step'], sink = 'plain' }}"
        )
    };
    let sliding = "window.windows.sliding = { size = '@d', every = '1s' }";
    for (job, values, message) in [
        (job("source.records = 1", "split = @", ""), ["1000000", "1000000000"], "limit is 1000000"),
        (job("source = {}", "split = @", ""), ["1000", "1001"], "per source record"),
        (job("source.partitions = @", "sum = {}", ""), ["32768", "32769"], "limit is 32768"),
        (
            job(
                "source = {}",
                "window = { windows.tumbling = '1s', trigger.early.every = '@s' }",
                "",
            ),
            ["1", "0"],
            "above zero",
        ),
        (job("source = {}", sliding, ""), ["1", "2"], "limit is 100000"),
        (
            job("source = {}, parallelism = 1000", "sum = {}, parallelism = @", ""),
            ["10", "3000"],
            "limit is 2500000",
        ),
        (
            job("source.every = '@ns'", "sum = {}", "execution.micro_batch = {}"),
            ["100", "1"],
            "no backpressure",
        ),
        (
            job("source = {}", "sum = {}", "[node.n1.dataflow.operators]\nstep.parallelism = @"),
            ["1", "2"],
            "same task graph",
        ),
    ] {
        boundary("dataflow", &job, values, message);
    }
}

#[test]
fn schema_limits_apply_to_nested_and_per_node_tables() {
    boundary(
        "load-balancing",
        "load-balancing.checks.fall = @",
        ["2147483647", "4294967295"],
        "limit is 2147483647",
    );
    boundary("raft", "node.n2.raft.heartbeat = '@'", ["1us", "999ns"], "limit is 1us");
    boundary("heartbeat", "heartbeat.detector.timeout = '@d'", ["182500", "182501"], "500 years");
    boundary("dataflow", "dataflow.checkpointing.interval = '@'", ["0s", "1ns"], "limit is 1us");
    boundary("ping", "ping.timeout = '@'", ["1us", "0s"], "greater than zero");
}

#[test]
#[ignore = "full tier"]
fn plans_name_existing_nodes() {
    for protocol in ["raft", "raft-log", "controller"] {
        for step in ["members = ['n1', '@']", "transfer = '@'"] {
            for prefix in ["", "node.client1."] {
                let plan = format!("{prefix}{protocol}.plan = [{{ at = '1s', {step} }}]");
                boundary(protocol, &plan, ["n3", "n9"], "unknown node `n9`");
            }
        }
    }
}

#[test]
fn generated_scenarios_may_name_missing_nodes() {
    let plan = "raft.plan = [{ at = '1s', transfer = 'n7' }]";
    let swarm = load("raft", &format!("{plan}\nswarm.sizes = [2]")).unwrap();
    assert!(swarm.remarks.to_string().contains("unknown node `n7`"));
    let text = swarm.swarm_scenario(1).unwrap().unwrap().text;
    assert!(text.contains("n7"));
    support::from_text("drawn", &text);
    let released_header = "# A day that raft/swarm drew for seed 1: profile calm, no family.";
    assert!(load("raft", &format!("{released_header}\n{plan}")).is_ok());
    assert!(load("raft", &format!("# A counterexample: one_vote is violated.\n{plan}")).is_ok());
}

#[test]
fn settings_for_more_nodes_than_exist_warn() {
    for (protocol, key, fits, exceeds) in [
        ("load-balancing", "speeds", "[0.2]", "[1, 1, 1, 1, 1, 0.1]"),
        ("load-balancing", "weights", "[1, 2, 3, 4]", "[1, 2, 3, 4, 5, 6]"),
        ("raft", "initial_members", "5", "6"),
    ] {
        let remarks =
            |value| load(protocol, &format!("{protocol}.{key} = {value}")).unwrap().remarks;
        assert!(remarks(fits).is_empty());
        assert!(remarks(exceeds).to_string().contains(&format!("{key}` covers 6")));
    }
}

#[test]
#[ignore = "full tier"]
fn swarms_generate_scenarios_for_short_runs_and_slow_networks() {
    for entry in CATALOG {
        let mut text =
            format!("protocol = '{}'\nduration = '2s'\nswarm.profiles.everything = 1", entry.name);
        if entry.name == "disaster-recovery" {
            text += "\nswarm.sizes = [2]";
        }
        for setting in ["duration=500ms", "duration=1us", "network.latency=50000d"] {
            let request = Request { set: &[setting.to_owned()], ..Request::of("case") };
            let loaded = load_text(text.as_bytes(), &request, CATALOG).unwrap();
            if let Err(report) = loaded.plan_for(1) {
                panic!("{} with {setting}: {report}", entry.name);
            }
        }
    }
}
