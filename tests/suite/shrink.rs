//! Checks that shrinking produces a valid, smaller scenario with the same violation.
//!
//! These tests take about four seconds of CPU time in a debug build.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::shrink::{Budget, ShrinkError, Shrunk, StopReason};
use rehearsal::scenarios::{Loaded, Request, load, load_text};
use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::{Record, RunVerdict, Violation};

fn loaded(source: &str, bug: &str) -> Loaded {
    let bug = [bug.to_owned()];
    load(&Request { bug: &bug, ..Request::of(source) }, CATALOG).expect("a bundled scenario")
}

/// Loads and runs a shrunk scenario from its text, as a user would.
fn rerun(small: &Shrunk) -> Record {
    let again = load_text(small.text.as_bytes(), &Request::of("small.toml"), CATALOG);
    let again = again.unwrap_or_else(|report| panic!("{report}\n{}", small.text));
    assert!(again.remarks.is_empty(), "{}\n{}", again.remarks, small.text);
    assert_eq!(again.plan.seed, small.seed);
    (again.entry.run)(&again.plan, again.plan.seed, &RunOptions::QUIET)
}

/// Asserts that a shrunk scenario reproduces its violation, and has no more faults, servers or
/// duration than the original.
#[track_caller]
fn assert_counterexample(small: &Shrunk, of: &str) {
    let record = rerun(small);
    let same = |one: &&Violation| {
        (&one.property, one.kind, one.at_ns)
            == (&small.violation.property, small.violation.kind, small.violation.at_ns)
    };
    assert!(record.head.violations.iter().any(|one| same(&one)), "{of}:\n{}", small.text);
    assert_eq!(record.head.events, small.after.events, "{of}");
    assert!(small.after.fault_operations <= small.before.fault_operations, "{of}");
    assert!(small.after.servers <= small.before.servers, "{of}");
    assert!(small.after.duration_ns <= small.before.duration_ns, "{of}");
}

/// The median counterexample must have at most six fault operations, over one or two failing seeds
/// of each of several planted bugs.
#[test]
#[ignore = "full tier"]
fn planted_bugs_shrink_to_few_fault_operations() {
    let known: [(&str, &str, &[u64]); 6] = [
        ("raft/swarm", "vote-not-persisted", &[2, 58]),
        ("raft/swarm", "ack-before-sync", &[93, 102]),
        ("raft/swarm", "damage-ignored", &[11, 56]),
        ("raft/swarm", "write-failure-ignored", &[6]),
        ("ping/lossy", "stale-answer", &[0]),
        ("transfer/lossy", "counts-duplicates", &[0]),
    ];
    let mut operations = Vec::new();
    for (source, bug, seeds) in known {
        for seed in seeds {
            let of = format!("{bug}, seed {seed}");
            let loaded = loaded(source, bug);
            let small = rehearsal::shrink_loaded(&loaded, *seed, CATALOG, Budget::default());
            let small = small.unwrap_or_else(|why| panic!("{of}: {why:?}"));
            assert_counterexample(&small, &of);
            assert_eq!(small.ended, StopReason::Smallest, "{of}");
            let (last, steps) = small.story.split_last().expect(&of);
            assert!(!steps.is_empty() && last.contains(&small.violation.message), "{of}: {last}");
            operations.push(small.after.fault_operations);
        }
    }
    operations.sort_unstable();
    assert!(operations[operations.len() / 2] <= 6, "{operations:?}");
}

/// Whenever the budget runs out, the best scenario so far must still reproduce the violation.
#[test]
#[ignore = "full tier"]
fn the_result_reproduces_the_violation_with_any_budget() {
    let loaded = loaded("raft/swarm", "write-failure-ignored");
    let mut found = 0;
    for seed in 0..90 {
        let budget = Budget { runs: 1 + seed * 3, ..Budget::default() };
        match rehearsal::shrink_loaded(&loaded, seed, CATALOG, budget) {
            Ok(small) => {
                assert_counterexample(&small, &format!("seed {seed}"));
                assert!(small.spent.runs <= budget.runs, "{:?}", small.spent);
                found += 1;
            }
            // The bug only shows in scenarios in which a write fails.
            Err(ShrinkError::Passes | ShrinkError::Inconclusive(_)) => {}
            Err(why) => panic!("seed {seed}: {why:?}"),
        }
    }
    assert!(found >= 4, "{found} of these seeds fail");
}

/// `standalone_text` resolves swarms, `extends` and overrides into one file, which must give the
/// same run.
#[test]
#[ignore = "full tier"]
fn a_self_contained_scenario_gives_the_same_run() {
    for (source, set) in [("raft/swarm", "disk.torn=0.5"), ("raft/leader-crash", "duration=12s")] {
        let set = [set.to_owned()];
        let whole = load(&Request { set: &set, ..Request::of(source) }, CATALOG).expect(source);
        let text = whole.standalone_text(5).expect("the scenario is valid");
        let alone = load_text(text.as_bytes(), &Request::of("alone.toml"), CATALOG);
        let alone = alone.unwrap_or_else(|report| panic!("{report}\n{text}"));
        assert_eq!(alone.plan.seed, 5);
        let plan = whole.plan_for(5).expect("the scenario is valid");
        let (one, other) = (
            (whole.entry.run)(&plan, 5, &RunOptions::QUIET),
            (alone.entry.run)(&alone.plan, 5, &RunOptions::QUIET),
        );
        assert_eq!(one.head.digest, other.head.digest, "{text}");
    }
}

/// `check` includes a shrunk scenario in its panic message. `try_check` does not shrink.
#[test]
fn a_failing_check_shows_the_smallest_scenario() {
    let text = "title = \"Ping\"\nprotocol = \"ping\"\nbug = \"stale-answer\"\nduration = \"1s\"\n\n\
                [workload]\nrate = \"50/s\"\n\n[[expect]]\nanswers_match = true\n";
    let check = || rehearsal::check(text, 3..9, CATALOG);
    let panic = std::panic::catch_unwind(check).expect_err("seed 3 fails");
    let message = panic.downcast_ref::<String>().expect("a message");
    let (_, small) = message
        .split_once("\nthe smallest scenario found with the same violation:\n\n")
        .expect(message);
    let small = small.split_once("\nreproduce: cargo run -- run FILE --seed 3\n").expect(message).0;
    let again = load_text(small.as_bytes(), &Request::of("small.toml"), CATALOG).expect(small);
    let record = (again.entry.run)(&again.plan, again.plan.seed, &RunOptions::QUIET);
    assert_eq!(record.head.verdict, RunVerdict::Fail);
    assert_eq!(record.head.operations.called, 1, "{small}");
    let quiet = rehearsal::try_check(text, 3..9, CATALOG).expect_err("seed 3 fails");
    assert!(!quiet.contains("the smallest scenario"), "{quiet}");
}

/// Shrinks a Raft scenario, and checks that the result has no repeating fault (`every`) and that
/// its workload, if any, uses one key.
fn shrink_raft(bug: &str, seed: u64, rest: &str) -> Shrunk {
    let text = format!("protocol = 'raft'\nbug = '{bug}'\n{rest}");
    let small = rehearsal::shrink(&text, seed, CATALOG, Budget::default()).expect("it fails");
    assert_counterexample(&small, bug);
    assert_eq!(small.ended, StopReason::Smallest, "{}", small.text);
    assert!(!small.text.contains("\nevery = "), "{}", small.text);
    let has_workload = small.text.contains("[workload]");
    assert!(!has_workload || small.text.contains("\nkeys = 1\n"), "{}", small.text);
    small
}

#[test]
#[ignore = "full tier"]
fn a_recurring_ring_is_expanded_and_reduced() {
    let scenario = r#"
        duration = "6s"
        cluster = { servers = 5, clients = 2 }
        workload = { rate = "10/s", keys = 50 }
        fault = [
            { every = "300ms..900ms", for = "500ms", ring = true },
            { every = "700ms..1s", for = "400ms", isolate = "leader" },
        ]
    "#;
    let small = shrink_raft("longest-log-wins", 4, scenario);
    assert!(small.after.servers == 3 && small.after.fault_operations <= 6, "{}", small.text);
}

#[test]
#[ignore = "full tier"]
fn short_filtered_faults_are_merged() {
    let cut = |nth: u64| {
        let (at, to) = (400 + nth / 2 * 30, 2 + nth % 2);
        let messages = "['AppendEntries', 'RequestVote', 'VoteReply']";
        format!(
            "{{ at = '{at}ms', for = '30ms', loss = 1, from = 'n1', to = 'n{to}', messages = {messages} }},"
        )
    };
    let scenario = format!(
        "duration = '2s'\ncluster = {{ servers = 3, clients = 1 }}\n\
         workload = {{ rate = '20/s', keys = 50, mix = {{ put = 1 }} }}\n\
         fault = [{{ at = '1ms', fire = {{ nodes = 'n1', timer = 'Election' }} }}, {}]",
        (0..40).map(cut).collect::<String>()
    );
    let small = shrink_raft("commits-alone", 1, &scenario);
    assert!(small.before.faults == 41 && small.after.faults <= 2, "{}", small.text);
}
