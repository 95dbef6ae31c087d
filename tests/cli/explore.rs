//! Guided search, through `explore` and `hunt`.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Request, load};

use crate::cli::support::TestDir;

#[test]
#[ignore = "full tier"]
fn a_counterexample_reproduces_and_shrinks() {
    let dir = TestDir::new();
    let command = "explore work-queue/explore --bug take-not-logged --json";
    let found = dir.run_line(command).exits(1).json();
    let file = found["counterexample"]["file"].as_str().unwrap();
    let rerun = dir.run(&["run", file, "--json"]).exits(1).json();
    assert_eq!(rerun["digest"], found["counterexample"]["digest"]);
    assert_eq!(rerun["violations"], found["violations"]);
    dir.run(&["shrink", file, "--runs", "60", "--out", "small.toml"]).exits(1);
    dir.run_line("run small.toml").exits(1);
    let faults = |file| dir.read(file).matches("[[fault]]").count();
    assert!(faults("small.toml") < faults(file));

    let edited = dir.read(file) + "# a note\n";
    dir.write(file, &edited);
    dir.run_line(command).exits(1);
    assert_eq!(dir.read(file), edited);
}

#[test]
#[ignore = "full tier"]
fn the_result_depends_on_the_seed_but_not_on_threads() {
    let search = |flags| {
        TestDir::new()
            .run_line(&format!("explore rpc/explore --runs 140 --json {flags}"))
            .exits(0)
            .json()
    };
    let one = search("--jobs 1");
    assert_eq!(one["runs"], 140);
    assert_eq!(one, search("--jobs 5"));
    assert_ne!(one["evidence"], search("--seed 9")["evidence"]);
}

#[test]
#[ignore = "full tier"]
fn a_search_without_evidence_is_inconclusive() {
    let dir = TestDir::new();
    dir.write("idle.toml", "protocol = \"ping\"\nduration = \"1s\"\ncluster.clients = 0\n");
    let unreachable = r#"
        protocol = "kafka"
        duration = "4s"
        network.loss = 1
        workload.rate = "5/s"
    "#;
    dir.write("unreachable.toml", unreachable);
    for (arguments, reason) in [
        ("idle.toml", "nothing was checked"),
        ("unreachable.toml", "no operation succeeded in any run"),
        ("unreachable.toml", "not exercised progress"),
        ("raft/explore --check-budget 0", "undecided"),
        ("raft/explore --bug local-reads --set workload.mix={put=1}", "never reached"),
    ] {
        let out = dir.run_line(&format!("explore {arguments} --runs 5")).exits(3).out;
        assert!(out.contains(reason), "{out}");
    }
}

#[test]
#[ignore = "full tier"]
fn a_few_undecided_runs_are_reported_but_pass() {
    let out = TestDir::new().run_line("explore bank/explore --runs 200").exits(0).out;
    assert!(out.contains("undecided     a check in "), "{out}");
}

#[test]
#[ignore = "full tier"]
fn chord_may_rejoin_slowly_after_losing_all_successors() {
    TestDir::new().run_line("explore dht/explore --runs 1000").exits(0);
}

#[test]
fn performance_expectations_are_skipped() {
    let out = TestDir::new().run_line("explore ping/lossy --runs 5").exits(0).out;
    assert!(out.contains("skipped       p99_at_most"), "{out}");
    assert!(out.contains("checked       linearizable"), "{out}");
}

#[test]
fn expected_rows_are_replaced_by_the_reference_result() {
    let out = TestDir::new().run_line("explore streams/two-times --runs 5").exits(0).out;
    assert!(out.contains("skipped       expected_output"), "{out}");
    assert!(out.contains("checked       results_exactly_once"), "{out}");
}

#[test]
fn only_the_permitted_fault_families_are_injected() {
    let search = |family| {
        TestDir::new().run_line(&format!("explore work-queue/explore --bug take-not-logged --runs 40 --set swarm.families={family} --set swarm.profiles.calm=1"))
    };
    search("crash").exits(1);
    assert!(matches!(search("loss").code, Some(0 | 3)));
}

#[test]
#[ignore = "full tier"]
fn a_scenario_may_have_tables_of_other_protocols() {
    TestDir::new().run_line("explore consensus/failover --point 1 --runs 2").exits(0);
}

#[test]
fn invalid_flags_are_rejected() {
    for (command, hint) in [
        ("explore ping/explore --runs 0", "positive number"),
        ("hunt stale-answer --runs 5", "--strategy guided"),
        ("hunt stale-answer --strategy guided --seeds 0..5", "--runs N"),
    ] {
        assert!(TestDir::new().run_line(command).exits(2).err.contains(hint), "{command}");
    }
}

#[test]
fn hunt_compares_guided_search_with_the_swarm() {
    let dir = TestDir::new();
    let command = "hunt take-not-logged --strategy guided --swarm-runs 50 --out table --json";
    let row = &dir.run_line(command).exits(0).json()["rows"][0];
    let cells = format!("| {} | {} |\n", row["guided"], row["swarm"]);
    assert!(dir.read("table/guided-search.md").ends_with(&cells));
    dir.run_line(command).exits(0);
    dir.run_line("hunt older-term-counted --strategy guided --runs 3").exits(1);
}

#[test]
#[ignore = "full tier"]
fn hunt_does_not_credit_an_unrelated_violation() {
    let dir = TestDir::new();
    dir.write(
        "dead.toml",
        "protocol = \"ping\"\nduration = \"20s\"\nnetwork.loss = 1\nworkload.rate = \"2/s\"\n",
    );
    let output = dir.run_line("hunt stale-answer --strategy guided --scenario dead.toml").exits(3);
    assert!(output.err.contains("also fails without the bug"), "{output:?}");
}

#[test]
fn every_protocol_has_a_scenario_without_scripted_faults() {
    for entry in CATALOG {
        let loaded = load(&Request::of(&format!("{}/explore", entry.name)), CATALOG).unwrap();
        assert_eq!((loaded.entry.name, loaded.plan.faults.len()), (entry.name, 0));
    }
}

#[test]
#[ignore = "full tier"]
fn only_the_unsafe_protocols_fail() {
    for entry in CATALOG {
        let is_unsafe = ["naive-broadcast", "primary-backup"].contains(&entry.name);
        TestDir::new()
            .run_line(&format!("explore {}/explore --runs 200", entry.name))
            .exits(is_unsafe.into());
    }
}

#[test]
#[ignore = "full tier"]
fn figure_8_is_found_without_a_script() {
    TestDir::new().run_line("hunt older-term-counted --strategy guided").exits(0);
}

#[test]
#[ignore = "full tier"]
fn correct_runs_raise_no_false_alarm() {
    let dir = TestDir::new();
    // With this seed, a node crashes after it writes an event and before it reports the event.
    dir.run_line("sweep clocks/explore --seeds 1").exits(0);
    // With this seed, one of the two remaining voters has a damaged log.
    dir.run_line("sweep controller/explore --seeds 16").exits(0);
    dir.write("removed.toml", include_str!("../cases/raft-removed-server.toml"));
    dir.run_line("run removed.toml").exits(0);
    // A proposer backs off for more than 5 s.
    let backoff = r#"
        protocol = "paxos"
        duration = "11s"
        cluster = { acceptors = 4, learners = 0, proposers = 3 }
        network.latency.lognormal = { median = "25ms", p99 = "100ms" }
        paxos = { accept_quorum = 1, prepare_quorum = 4, backoff = "40ms..763ms", timeout = "1600ms" }
        workload = { keys = 12, mix = { propose = 1 }, rate = "20/s", stop = "3s" }
    "#;
    dir.write("backoff.toml", backoff);
    dir.run_line("sweep backoff.toml --seeds 207472905").exits(0);
}
