//! `maelstrom test`, and the figures and logs of a run, with the solutions written in Rust.

use rehearsal::scenarios::library::CHALLENGES;
use serde_json::Value;

use crate::cli::support::{CommandOutput, TestDir, after_label, example};

const TOTAL: &str = "--rate 1000 --concurrency 2n --availability total --consistency-models";

/// Runs a command line with a variant of `tests/nodes/solutions`, such as `broadcast.right`.
fn run(dir: &TestDir, solution: &str, line: &str) -> CommandOutput {
    if !dir.path(solution).exists() {
        std::os::unix::fs::symlink(example("test-solution"), dir.path(solution)).unwrap();
    }
    dir.run_line(&format!("{line} --bin {solution}"))
}

/// The JSON result of a test that passes.
fn test(solution: &str, options: &str) -> Value {
    let workload = solution.split('.').next().unwrap();
    let line = format!("maelstrom test -w {workload} --json {options}");
    run(&TestDir::new(), solution, &line).exits(0).json()
}

#[test]
#[ignore = "full tier"]
fn each_challenge_is_the_test_with_its_published_options() {
    let large = "--node-count 25 --rate 100 --latency 100";
    let kafka = "--concurrency 2n --rate 1000 --node-count";
    let partition = "--node-count 2 --nemesis partition";
    let challenges = [
        ("1", "echo", "--node-count 1".to_owned()),
        ("2", "unique-ids", "--node-count 3 --rate 1000 --nemesis partition".to_owned()),
        ("3a", "broadcast", "--node-count 1 --rate 10".to_owned()),
        ("3b", "broadcast", "--node-count 5 --rate 10".to_owned()),
        ("3c", "broadcast", "--node-count 5 --rate 10 --nemesis partition".to_owned()),
        ("3d", "broadcast", large.to_owned()),
        ("3d-partitions", "broadcast", format!("{large} --nemesis partition")),
        ("3e", "broadcast", large.to_owned()),
        ("4", "g-counter", "--node-count 3 --rate 100 --nemesis partition".to_owned()),
        ("5a", "kafka", format!("{kafka} 1")),
        ("5b", "kafka", format!("{kafka} 2")),
        ("5c", "kafka", format!("{kafka} 2")),
        ("6a", "txn-rw-register", format!("--node-count 1 {TOTAL} read-uncommitted")),
        ("6b", "txn-rw-register", format!("{partition} {TOTAL} read-uncommitted")),
        ("6c", "txn-rw-register", format!("{partition} {TOTAL} read-committed")),
    ];
    assert_eq!(challenges.len() + 1, CHALLENGES.len(), "all but glomers/base are listed");
    for (name, workload, options) in challenges {
        let (dir, solution) = (TestDir::new(), format!("{workload}.local"));
        let [test, scenario] = [
            format!("maelstrom test -w {workload} {options} --time-limit 1"),
            format!("run glomers/{name} --set duration=1s --no-trace"),
        ]
        .map(|line| run(&dir, &solution, &format!("{line} --json")).json());
        assert!(test["operations"]["ok"].as_u64() > Some(0), "{name}: {test}");
        assert_eq!(test["digest"], scenario["digest"], "{name}");
    }
}

#[test]
#[ignore = "full tier"]
fn the_printed_command_repeats_a_test_pasted_with_an_en_dash() {
    let dir = TestDir::new();
    let line = "test -w broadcast --time-limit 5 --rate 20 \u{2013}-nemesis partition \
                --latency 10 --latency-dist exponential --topology tree --json";
    let output = run(&dir, "broadcast.no-retry", line).exits(1);
    assert!(output.err.contains("typographic dash as a hyphen in `--nemesis`"), "{}", output.err);
    let equivalent = after_label("equivalent:", &output.err).trim_start_matches("rehearsal ");
    assert_eq!(dir.run_line(equivalent).exits(1).json()["digest"], output.json()["digest"]);
    assert!(output.json()["metrics"]["lost_values"].as_u64() > Some(0));
}

#[test]
fn unsupported_options_are_refused_and_unused_ones_reported() {
    let dir = TestDir::new();
    for (options, code, text) in [
        ("--nemesis partition,kill", 2, "only `partition` is supported"),
        ("--log-net-recv", 2, "trace --kind send,deliver"),
        ("--nodes n1,n3", 2, "the node name `n3` is not supported"),
        ("--no-ssh", 2, "SSH options"),
        ("extra", 2, "use a wrapper script"),
        ("--availability 2", 2, "expected `total` or a number from 0 to 1"),
        ("--concurrency 0n", 2, "2n for two per node"),
        ("--consistency-models linearizable", 2, "expected one of read-uncommitted"),
        ("--rate NaN", 2, "expected a number"),
        ("--topology line", 0, "--topology has no effect on the echo workload"),
        ("--nemesis-interval 1", 0, "has no effect without --nemesis"),
        ("--nemesis partition --nodes n1", 0, "--nemesis has no effect on one node"),
        ("--rate 0", 3, "before the workload starts"),
    ] {
        let line = format!("maelstrom test -w echo --time-limit 2 {options}");
        let err = run(&dir, "echo.right", &line).exits(code).err;
        assert!(err.contains(text), "{options}: {err}");
    }
    assert!(dir.run_line("maelstrom serve").exits(2).err.contains("report results --open"));
}

#[test]
fn latency_spares_clients_and_service_traffic_counts() {
    let options = "--node-count 3 --time-limit 5 --latency 100";
    let local = test("g-set.right", options);
    assert_eq!(local["latency_ns"]["max"], 0);
    assert!(local["metrics"]["stale_values"].as_u64() > Some(0), "{local}");
    let remote = test("g-counter.seq-kv", options);
    assert_eq!(remote["metrics"]["server_messages"], 0);
    assert!(remote["metrics"]["messages_per_op_milli"].as_u64() > Some(1000), "{remote}");
}

#[test]
#[ignore = "full tier"]
fn final_polls_reach_every_key_that_was_replaced() {
    let line = "maelstrom test -w kafka --node-count 2 --time-limit 2 --rate 200 \
                --max-writes-per-key 1 --json";
    let result = run(&TestDir::new(), "kafka.right", line).exits(0).json();
    // About 200 keys hold one record each, and both servers return it twice.
    assert!(result["evidence"]["expectations"][0]["examined"].as_u64() > Some(600), "{result}");
    run(&TestDir::new(), "kafka.hides-newest", line).exits(1);
}

#[test]
#[ignore = "full tier"]
fn a_challenge_fails_without_storage_although_keys_are_replaced() {
    let dir = TestDir::new();
    for (solution, line, message) in [
        ("kafka.forgets-commits", "run glomers/5a --set duration=3s", "committed offset"),
        ("txn-rw-register.forgets", "run glomers/6a --set workload.rate=50/s", "no transaction"),
        ("txn-rw-register.forgets", "run glomers/6c --set workload.rate=50/s", "no transaction"),
    ] {
        let out = run(&dir, solution, &format!("{line} --no-trace")).exits(1).out;
        assert!(out.contains(message), "{out}");
    }
}

#[test]
fn a_challenge_fails_if_updates_stop_being_acknowledged() {
    let dir = TestDir::new();
    let line = "run glomers/4 --set workload.rate=10/s --no-trace";
    let out = run(&dir, "g-counter.serves-first", line).exits(1).out;
    assert!(out.contains("no update succeeded after"), "{out}");
}

#[test]
#[ignore = "full tier"]
fn clients_wait_for_their_replies() {
    let options = "--node-count 2 --time-limit 2 --latency 100 --rate 1000 --concurrency";
    let called = |clients: u64| {
        let result = test("kafka.fixed-0", &format!("{options} {clients}"));
        result["operations"]["called"].as_u64().unwrap()
    };
    // The first client's node forwards requests, which takes 100 ms. The second's replies at once.
    assert_eq!(called(1), 20);
    assert!(called(2) > 1500);
}

#[test]
#[ignore = "full tier"]
fn random_partitions_take_every_shape_and_shrink() {
    let dir = TestDir::new();
    let line = "maelstrom test -w g-set --node-count 7 --time-limit 4 --nemesis partition \
                --nemesis-interval 0.05 --json";
    let output = run(&dir, "g-set.right", line).exits(0);
    let equivalent = after_label("equivalent:", &output.err);
    let trace = equivalent.replace("rehearsal run", "trace --kind fault").replace(" --json", "");
    let trace = dir.run_line(&format!("{trace} --format jsonl")).exits(0).out;
    assert!(trace.contains("ring") && trace.contains("partition"), "{trace}");
    let line = "shrink glomers/3c --set duration=4s --out small.toml --runs 100";
    let out = run(&dir, "broadcast.no-retry", line).exits(1).out;
    assert!(dir.read("small.toml").contains("servers = 2"), "{out}");
    assert!(dir.read("small.toml").contains("zero_based_ids = true"), "{out}");
    run(&dir, "broadcast.no-retry", "run small.toml").exits(1);
    run(&dir, "broadcast.right", "run small.toml").exits(0);
}

#[test]
#[ignore = "full tier"]
fn results_name_nodes_as_programs_do_and_keep_their_stderr() {
    let dir = TestDir::new();
    let digests = ["n0", "n2"].map(|name| {
        let line = format!(
            "run maelstrom/echo --set cluster.servers=2 --set duration=1s --set expect=[] \
             --set 'fault=[{{at=\"500ms\",crash=\"{name}\",restart_after=\"1ms\"}}]' --bin '{}'",
            example("test-node").display()
        );
        let out = dir.run_line(&line).exits(0).out;
        assert!(out.contains("crash n0 from") && out.contains("node-logs"), "{out}");
        dir.run_line(&format!("{line} --json")).json()
    });
    assert_eq!(digests[0]["digest"], digests[1]["digest"]);
    let lines = ["n0", "n1"].map(|node| {
        dir.read(&format!("results/maelstrom-echo/latest/node-logs/{node}.log")).lines().count()
    });
    // The node logs one line for each request.
    assert!(lines[0] > 0 && lines[1] > 0, "{lines:?}");
    assert_eq!(digests[0]["operations"]["ok"], lines[0] + lines[1]);
    let trace = |nodes: &str, code| {
        let line = format!("trace maelstrom/echo --set cluster.servers=2 --to 1s --node {nodes}");
        run(&dir, "echo.right", &line).exits(code).out
    };
    assert_eq!(trace("n0,c1", 0), trace("n2,client1", 0));
    trace("n3", 2);
}
