//! Distributions from files: in the keys of every kind, and in results that outlive the file.

use std::fs;

use crate::cli::support::TestDir;

#[test]
#[ignore = "full tier"]
fn a_file_gives_the_same_run_as_its_samples() {
    let dir = TestDir::new();
    let digest = |scenario: &str, setting: &str, value: &str| {
        let setting = setting.replace('?', value);
        dir.run(&["run", scenario, "--json", "--no-trace", "--set", &setting]).json()["digest"]
            .take()
    };
    dir.write("a.csv", "latency_ms\n7\n30\n");
    for (base, setting) in [
        ("protocol = 'ping'", "network.latency=?"),
        (
            "protocol = 'ping'",
            "processor.step={ mixture = [{ share = 0.5, law = ? }, { share = 0.5, law = '1ms' }] }",
        ),
        ("protocol = 'ping'", "fault=[{ at = '0s', latency = ? }]"),
        ("protocol = 'raft'", "node.n1.disk.sync_latency=?"),
        ("protocol = 'load-balancing'", "load-balancing.demand=?"),
        ("protocol = 'services'\nservices.graph.file = {}", "services.graph.file.service_time=?"),
        ("protocol = 'services'\nservices.graph.a = {}", "node.a1.services.graph.a.service_time=?"),
        ("protocol = 'message-queue'", "message-queue.processing_time=?"),
        ("protocol = 'akka'", "akka.processing-time=?"),
        ("protocol = 'pipeline'\npipeline.job.window = '1s'", "pipeline.input.delay=?"),
    ] {
        let load = if base.contains("pipeline") { "" } else { "workload.rate = '10/s'" };
        dir.write("a.toml", format!("duration = '8s'\n{load}\n{base}"));
        let from_file = digest("a.toml", setting, "{ file = 'a.csv' }");
        assert_eq!(
            from_file,
            digest("a.toml", setting, "{ samples = ['7ms', '30ms'] }"),
            "{setting}"
        );
        assert_ne!(
            from_file,
            digest("a.toml", setting, "{ samples = ['7ms', '3s'] }"),
            "{setting}"
        );
    }
}

#[test]
#[ignore = "full tier"]
fn results_and_minimal_scenarios_do_not_need_the_file() {
    let dir = TestDir::new();
    let scenario = "protocol = 'ping'\nduration = '2s'\nworkload.rate = '100/s'\n\
                    network.latency = { file = 'a.csv' }\nexpect = [{ p99_at_most = '50ms' }]";
    dir.write("a.toml", scenario);
    dir.write("a.csv", "latency_ms\n1\n1\n1\n1\n60\n");
    dir.run_line("run a.toml").exits(1);
    dir.run_line("shrink a.toml --out minimal.toml").exits(1);
    for shard in ["1/2", "2/2"] {
        let out = format!("shard{}", &shard[..1]);
        dir.run(&[
            "sweep",
            "a.toml",
            "--seeds",
            "0..2",
            "--no-shrink",
            "--shard",
            shard,
            "--out",
            &out,
        ])
        .exits(1);
    }
    fs::remove_file(dir.path("a.csv")).unwrap();
    fs::rename(dir.path("results"), dir.path("moved")).unwrap();
    assert!(dir.run_line("run a.toml").exits(2).err.contains("`a.csv` not found"));

    assert!(dir.read("minimal.toml").contains("\"60ms\""), "{}", dir.read("minimal.toml"));
    dir.run_line("run minimal.toml").exits(1);
    dir.run_line("report moved").exits(0);
    dir.run_line("merge shard1 shard2").exits(1);
}
