//! `rehearsal curve` finds capacities that are known from theory.

use serde_json::Value;

use crate::cli::support::TestDir;

/// A queue with three servers of 100 requests per second each.
const QUEUE: &str = "protocol = 'load-balancing'\nduration = '20s'\ncluster.backends = 1\n\
    workload.rate = '50/s'\n[load-balancing]\nstation.servers = 3\n\
    service_time.exponential.mean = '10ms'";

/// A job whose sink takes 100 records per second, of which each input record yields two.
const JOB: &str = "protocol = 'dataflow'\nduration = '20s'\n[dataflow.operators]\n\
    in.source = { every = '10ms', records = 5 }\ntwice = { from = ['in'], split = 2 }\n\
    out = { from = ['twice'], sink = 'plain', cost = '10ms' }";

fn curves(scenario: &str, flags: &str, code: i32) -> Vec<Value> {
    let dir = TestDir::new();
    dir.write("a.toml", scenario);
    let output = dir.run_line(&format!("curve a.toml --json {flags}")).exits(code).json();
    output["curves"].as_array().unwrap().clone()
}

#[track_caller]
fn assert_limit(curve: &Value, capacity: f64, bottleneck: &str) {
    let (found, answer) = (curve["capacity_per_s"].as_f64().unwrap(), &curve["answer"]);
    assert!((found / capacity - 1.0).abs() < 0.05, "{answer}");
    assert!(curve["bottleneck"].as_str().is_some_and(|it| it.starts_with(bottleneck)), "{answer}");
}

#[test]
fn a_job_is_limited_by_its_slowest_task() {
    let dir = TestDir::new();
    dir.write("job.toml", JOB);
    let output = dir.run_line("curve job.toml --seeds 1 --json --export plots").exits(0).json();
    assert_limit(&output["curves"][0], 50.0, "the task `out`");
    assert_eq!(output["omitted"][0], "dataflow.operators.in.source.records");
    assert!(dir.read("plots/p99-latency-by-achieved-throughput.csv").contains("input records/s"));
    assert!(dir.run_line("report results").exits(0).out.contains("1 curve"));
}

#[test]
fn a_scenario_needs_a_load() {
    let dir = TestDir::new();
    dir.write("idle.toml", "protocol = 'raft'\nduration = '1s'");
    assert!(dir.run_line("curve idle.toml").exits(2).err.contains("no workload or input rate"));
}

#[test]
#[ignore = "full tier"]
fn the_capacity_of_a_queue_does_not_depend_on_the_initial_load() {
    for flags in ["--matrix workload.rate=50/s,60/s", "--set workload.rate=90000/s"] {
        let [curve] = &curves(QUEUE, flags, 0)[..] else { panic!("{flags}") };
        assert_limit(curve, 300.0, "the workers of n1");
        assert!(curve["knee_per_s"].as_f64() < curve["capacity_per_s"].as_f64());
    }
}

#[test]
#[ignore = "full tier"]
fn packet_loss_is_not_overload() {
    let flags = "--set network.loss=0.02 --set load-balancing.client.timeout=5s --set load-balancing.client.retries=0";
    let capacity = curves(QUEUE, flags, 0)[0]["capacity_per_s"].as_f64().unwrap();
    assert!((250.0..300.0).contains(&capacity), "{capacity}");
}

#[test]
#[ignore = "full tier"]
fn a_leader_is_limited_by_its_cost_per_request() {
    let text = "protocol = 'raft'\nduration = '5s'\ncluster.servers = 3\n\
        workload = { users = 4, think = '0s' }\nprocessor.cost.Request = '500us'";
    assert_limit(&curves(text, "--seeds 0..2", 0)[0], 2000.0, "the processor of the leader");
}

#[test]
#[ignore = "full tier"]
fn multi_paxos_keeps_up_with_raft_only_with_batches() {
    let text = include_str!("../../scenarios/consensus/raft-vs-paxos.toml");
    let capacity = |flags| {
        curves(text, &format!("--seeds 1 {flags}"), 0)[0]["capacity_per_s"].as_f64().unwrap()
    };
    let raft = capacity("--point 1");
    assert!((capacity("--point 2") / raft - 1.0).abs() < 0.15);
    // The leader then handles a request and three acceptances, at 100 us each.
    assert!((2375.0..2625.0).contains(&capacity("--point 2 --set multi-paxos.batching=false")));
}

#[test]
#[ignore = "full tier"]
fn no_capacity_is_claimed_without_a_cost_or_without_work() {
    let text = "protocol = 'ping'\nduration = '1s'\nworkload.rate = '40000/s'";
    for (flags, reason) in [
        ("--set network.loss=0", "no cost saturates"),
        ("--set network.loss=1", "nothing was completed"),
    ] {
        let curve = &curves(text, &format!("--seeds 1 {flags}"), 3)[0];
        assert!(curve["capacity_per_s"].is_null());
        assert!(curve["answer"].as_str().unwrap().contains(reason), "{curve}");
    }
}

#[test]
fn a_violation_comes_with_its_scenario() {
    let text = "protocol = 'paxos'\nduration = '2s'\nworkload = { rate = '40/s', keys = 1 }";
    let curve = &curves(text, "--seeds 1 --bug proposer-ignores-values", 1)[0];
    let dir = TestDir::new();
    dir.write("again.toml", curve["violation"]["scenario"].as_str().unwrap());
    let again = dir.run_line("run again.toml --seed 1 --json --no-trace").exits(1).json();
    assert_eq!(again["violations"][0]["property"], curve["violation"]["property"]);
}

#[test]
#[ignore = "full tier"]
fn every_saturated_backend_is_named() {
    let flags = "--seeds 1 --set cluster.backends=3 --set load-balancing.service_time=10ms";
    assert_limit(&curves(QUEUE, flags, 0)[0], 900.0, "the workers of n1, n2 and n3");
}

#[test]
#[ignore = "full tier"]
fn a_busy_disk_is_named_only_if_it_is_the_limit() {
    // A follower receives four entries for each round trip and sync. The leader's disk is always
    // syncing in both cases.
    let text = "protocol = 'raft'\nduration = '5s'\ncluster.servers = 3\nraft.max_batch = 4\n\
        workload = { rate = '200/s', mix.put = 1 }\nnetwork.latency = '10us'\n\
        disk.sync_latency = '10ms'";
    assert_limit(&curves(text, "--seeds 1", 0)[0], 400.0, "the disks of ");
    let flags = "--seeds 1 --set network.latency=10ms --set disk.sync_latency=500us \
        --set raft.max_batch=64 --set workload.rate=3000/s";
    let curve = &curves(text, flags, 0)[0];
    assert!(curve["bottleneck"].is_null(), "{}", curve["answer"]);
}

#[test]
#[ignore = "full tier"]
fn a_slow_disk_is_named_although_retransmissions_fill_the_links() {
    let text = "protocol = 'raft'\nduration = '6s'\ncluster = { servers = 3, clients = 4 }\n\
        raft = { max_in_flight = 4, value_size = '64KiB', deadline = '1s' }\n\
        network = { latency = '250us', bandwidth = '100MB/s' }\ndisk.bandwidth = '20MB/s'\n\
        workload = { rate = '300/s', start = '1s', keys = 1000, mix.put = 1 }";
    assert_limit(&curves(text, "--seeds 0..1", 0)[0], 20e6 / 65_536.0, "the disk");
}

#[test]
#[ignore = "full tier"]
fn a_retransmission_is_not_a_growing_lag() {
    let dir = TestDir::new();
    let starter = dir.run_line("new dataflow --out -").exits(0).out;
    // Two tasks spend 100 us on each of a record's four words.
    assert_limit(&curves(&starter, "--seeds 3..5", 0)[0], 5000.0, "the task");
}

#[test]
#[ignore = "full tier"]
fn a_saturated_link_is_named() {
    let text =
        JOB.replace("split = 2", "split = 2, parallelism = 2").replace(", cost = '10ms'", "");
    let curve = &curves(&text, "--seeds 1 --set network.bandwidth=48kB/s", 0)[0];
    // The sink sends two records of 24 bytes for each input record.
    assert_limit(curve, 1000.0, "the link from ");
}

#[test]
#[ignore = "full tier"]
fn a_collapse_is_reported_with_the_link_that_causes_it() {
    let text = "protocol = 'raft'\nduration = '2s'\ncluster = { servers = 3, clients = 4 }\n\
        raft.value_size = '1MB'\nnetwork.bandwidth = '50MB/s'\n\
        workload = { rate = '20/s', mix.put = 1 }";
    let curve = &curves(text, "--seeds 1", 0)[0];
    let cause = curve["bottleneck"].as_str().unwrap();
    assert!(curve["collapses"] == true && !cause.contains("client"), "{}", curve["answer"]);
    assert_eq!(curves(JOB, "--seeds 1", 0)[0]["collapses"], false);
}

#[test]
#[ignore = "full tier"]
fn a_job_without_a_cost_is_not_pushed_to_high_rates() {
    let dir = TestDir::new();
    dir.run_line("new pipeline --out a.toml").exits(0);
    let text = dir.run_line("curve a.toml --seeds 1").exits(3).out;
    assert!(text.contains("no cost saturates up to 200 input"), "{text}");
}

#[test]
#[cfg(unix)]
#[ignore = "full tier"]
fn a_program_is_measured_until_its_load_stops() {
    // This workload ends with a quiet period and final reads.
    let text = "protocol = 'maelstrom'\nduration = '2s'\nmaelstrom.workload = 'broadcast'\n\
        cluster.servers = 1\nworkload.rate = '2/s'\nprocessor.step = '500ms'\nmaelstrom.recovery = '300s'";
    let program = super::support::repository().join("scenarios/exercises/broadcast_starter.py");
    let curve = &curves(text, &format!("--seeds 1 --bin '{}'", program.display()), 0)[0];
    // Runs of a few hundred operations give only a rough capacity, but none above the service rate.
    assert!((1.0..=2.0).contains(&curve["capacity_per_s"].as_f64().unwrap()), "{curve}");
    assert_eq!(curve["bottleneck"], "the processor of n1");
}
