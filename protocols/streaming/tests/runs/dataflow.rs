//! Runs dataflow jobs in the simulator, with and without faults.

use rehearsal_protocols_testing::{plan, view_values};
use rehearsal_sim::bug::BugInfo;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Fault, Plan, PlannedFault, RunOptions, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::{RunSummary, RunVerdict};
use rehearsal_sim::time::{SimTime, Span};
use serde_json::{Value, json};

fn entry() -> &'static Entry {
    &rehearsal_protocols_streaming::entries::DATAFLOW
}
const WORKERS: [NodeId; 3] = [NodeId(0), NodeId(1), NodeId(2)];
const OUTLET: NodeId = NodeId(5);

fn operator(from: &[&str], key: &str, what: Value, parallelism: u64) -> Value {
    let mut operator = json!({ "from": from, "parallelism": parallelism });
    operator[key] = what;
    operator
}

fn at(millis: u64) -> SimTime {
    SimTime::ZERO + Span::millis(millis)
}

/// Returns a word count job with ten seconds of input on three workers. One worker crashes at 4.5 s
/// and restarts a second later. `change` edits the job's settings.
fn job(change: impl FnOnce(&mut Value)) -> Plan {
    let mut table = json!({
        "slots": 16, "heartbeat": "1s", "heartbeat_timeout": "5s",
        "checkpointing": { "interval": "1s" },
        "operators": {
            "lines": operator(&[], "source", json!({ "every": "2ms", "records": 5000 }), 2),
            "words": operator(&["lines"], "split", json!(3), 2),
            "counts": operator(&["words"], "sum", json!({}), 3),
            "out": operator(&["counts"], "sink", json!("transactional"), 2),
        },
    });
    change(&mut table);
    let crash = Fault::Crash(Target::Nodes(vec![WORKERS[1]]));
    let faults = vec![PlannedFault::once(at(4_500), Some(Span::secs(1)), crash)];
    let mut plan = plan(entry(), &[3, 1, 1, 1, 0], faults);
    plan.duration = Span::secs(30);
    plan.workload = None;
    plan.expectations.clear();
    plan.config = (entry().configure)(&table).expect("a job");
    plan
}

fn run(plan: &Plan, seed: u64) -> RunSummary {
    (entry().run)(plan, seed, &RunOptions::QUIET).head
}

#[test]
#[ignore = "full tier"]
fn traced_workers_show_the_edges_of_the_job() {
    let record = (entry().run)(&job(|_| {}), 1, &RunOptions::TRACED);
    let shown_edges: Vec<String> =
        (0..3).flat_map(|worker| view_values(&record, worker, "edges")).collect();
    let has =
        |what: &str| shown_edges.iter().any(|edges| edges.split(", ").any(|edge| edge == what));
    for edge in [">lines.1", "words.2>counts.3 [0/10]"] {
        assert!(has(edge), "{edge}: {:?}", shown_edges.last());
    }
    let is_held = |edge: &str| edge.starts_with("words.") && edge.contains("/10] |");
    assert!(
        shown_edges.iter().any(|edges| edges.split(", ").any(is_held)),
        "no edge shows alignment"
    );
    // With high parallelism, the view merges the edges between tasks into edges between operators.
    let many = |table: &mut Value| {
        table["slots"] = json!(64);
        for operator in ["words", "counts"] {
            table["operators"][operator]["parallelism"] = json!(12);
        }
    };
    let record = (entry().run)(&job(many), 1, &RunOptions::TRACED);
    let edges = view_values(&record, 0, "edges").into_iter().map(|edges| edges.split(", ").count());
    assert!(edges.max() <= Some(32));
}

/// Runs the plan with `seeds` seeds, and asserts that every run passes and its job finishes.
#[track_caller]
fn holds(plan: &Plan, seeds: u64) -> Vec<RunSummary> {
    let heads: Vec<RunSummary> = (0..seeds).map(|seed| run(plan, seed)).collect();
    for (seed, head) in heads.iter().enumerate() {
        assert_eq!(head.verdict, RunVerdict::Pass, "seed {seed}: {:?}", head.violations);
        assert_eq!(head.metrics["jobs_judged"], 1, "seed {seed}: {:?}", head.metrics);
    }
    heads
}

#[test]
#[ignore = "full tier"]
fn every_word_counts_once_though_a_worker_crashes() {
    for unaligned in [false, true] {
        let plan = job(|table| table["checkpointing"]["unaligned"] = json!(unaligned));
        for head in holds(&plan, 10) {
            let metric = |name: &str| head.metrics[name];
            assert_eq!((metric("failures"), metric("results_repeated")), (1, 0));
            assert_eq!(metric("results"), 15_000);
            assert!(metric("records_read") > 5000, "some lines are read again");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn at_least_once_counts_some_words_again() {
    let plan = job(|table| table["checkpointing"]["mode"] = json!("at-least-once"));
    let heads = holds(&plan, 10);
    assert!(heads.iter().any(|head| head.metrics["overcounted"] > 0), "some words count twice");
}

#[test]
fn without_checkpoints_a_crash_ends_the_job() {
    let plan = job(|table| table["checkpointing"]["interval"] = json!("0s"));
    let head = run(&plan, 1);
    assert_eq!((head.metrics["jobs_failed"], head.metrics["jobs_finished"]), (1, 0));
}

/// The job has two disconnected pipelines, so region failover restarts only the one that failed.
#[test]
#[ignore = "full tier"]
fn region_failover_restarts_only_connected_tasks() {
    let parts = |failover: &str| {
        let plan = job(|table| {
            table["failover"] = json!(failover);
            let log = json!({ "every": "2ms", "records": 5000 });
            table["operators"] = json!({
                "a": operator(&[], "source", log.clone(), 1),
                "a-out": operator(&["a"], "sink", json!("plain"), 1),
                "b": operator(&[], "source", log, 1),
                "b-out": operator(&["b"], "sink", json!("plain"), 1),
            });
        });
        // Each pipeline is one operator chain, and the second runs on the worker that crashes.
        let heads = holds(&plan, 5);
        heads.iter().map(|head| head.metrics["records_read"]).max().unwrap_or(0)
    };
    let (region, full) = (parts("region"), parts("full"));
    assert!(region < full, "region failover read {region} records, and full failover {full}");
}

#[test]
#[ignore = "full tier"]
fn a_job_scales_up_and_down_through_savepoints() {
    let plan = job(|table| {
        table["savepoints"] = json!(["2s", "7s"]);
        for (name, rescale) in [("lines", [1, 2]), ("counts", [5, 2]), ("out", [1, 3])] {
            table["operators"][name]["rescale"] = json!(rescale);
        }
    });
    for head in holds(&plan, 10) {
        assert_eq!((head.metrics["savepoints"], head.metrics["results"]), (2, 15_000));
    }
}

#[test]
#[ignore = "full tier"]
fn all_execution_modes_give_the_same_results() {
    let executions =
        [json!("streaming"), json!({ "micro_batch": { "every": "1s" } }), json!("batch")];
    for execution in executions {
        let plan = job(|table| {
            table["execution"] = execution.clone();
            let window = json!({ "windows": { "tumbling": "1s" } });
            table["operators"]["scores"] = operator(&["lines"], "window", window, 2);
            table["operators"]["out"]["from"] = json!(["counts", "scores"]);
        });
        for head in holds(&plan, 3) {
            assert_eq!((head.metrics["overcounted"], head.metrics["undercounted"]), (0, 0));
        }
    }
}

#[test]
#[ignore = "full tier"]
fn incremental_snapshots_restore_the_full_state() {
    let plan = job(|table| {
        table["checkpointing"]["incremental"] = json!(true);
        table["operators"]["lines"]["source"]["keys"] = json!(2000);
    });
    holds(&plan, 10);
}

/// Returns a job and a fault schedule that expose the planted bug `slug`.
fn plan_exposing(slug: &str) -> Plan {
    let mut plan = job(|table| {
        let window = json!({ "windows": { "tumbling": "1s" } });
        let operators = &mut table["operators"];
        operators["scores"] = operator(&["lines"], "window", window, 2);
        operators["quiet"] = operator(&["lines"], "silence", json!("100ms"), 2);
        operators["out"]["from"] = json!(["counts", "scores", "quiet"]);
        operators["newest"] = operator(&["counts"], "sink", json!("idempotent"), 1);
        match slug {
            "sink-assumes-alignment" => {
                operators["out"]["cost"] = json!("300us");
                table["checkpointing"]["unaligned"] = json!(true);
            }
            "idle-holds-watermark" => {
                let source = &mut operators["lines"]["source"];
                source["idle_after"] = json!("300ms");
                source["pause"] = json!({ "from": "2s", "lasts": "2s" });
            }
            "saved-before-flushed" => table["checkpointing"]["interval"] = json!("100ms"),
            "successor-begins-anew" => table["lease"] = json!("2s"),
            _ => {}
        }
    });
    if slug == "saved-before-flushed" {
        // Cut the sinks off from the external system, from before the crash until the tasks are
        // cancelled. A correct job completes no checkpoint during that time.
        let (from, to) = (Target::Nodes(WORKERS.to_vec()), Target::Nodes(vec![OUTLET]));
        let silence = Fault::OneWay { from, to };
        plan.faults.push(PlannedFault::once(at(4_000), Some(Span::secs(2)), silence));
    }
    if slug == "successor-begins-anew" {
        // Use two coordinators, and crash the leader permanently.
        plan.nodes = rehearsal_protocols_testing::plan(entry(), &[3, 2, 1, 1, 0], Vec::new()).nodes;
        let crash = Fault::Crash(Target::Nodes(vec![NodeId(3)]));
        plan.faults = vec![PlannedFault::once(at(4_500), None, crash)];
    }
    plan
}

#[test]
#[ignore = "full tier"]
fn planted_bugs_are_found() {
    for (index, BugInfo { slug, property, .. }) in (entry().bugs)().into_iter().enumerate() {
        let mut plan = plan_exposing(slug);
        let head = run(&plan, 0);
        assert_eq!(head.verdict, RunVerdict::Pass, "without {slug}: {:?}", head.violations);
        plan.bugs = vec![index];
        let is_found = |seed| {
            let violations = run(&plan, seed).violations;
            violations.iter().any(|violation| violation.property == property)
        };
        assert!((0..50).any(is_found), "{slug} breaks {property} on some seed");
    }
}

#[test]
fn a_bounded_job_takes_its_last_checkpoint_at_once() {
    // The first periodic checkpoint is due `min_pause` after the job starts.
    for (pause, checkpoints) in [("0s", 2), ("5m", 1)] {
        let mut plan =
            job(|table| table["checkpointing"] = json!({ "interval": "20m", "min_pause": pause }));
        plan.faults.clear();
        plan.duration = Span::secs(11);
        assert_eq!(holds(&plan, 1)[0].metrics["checkpoints"], checkpoints);
    }
}

#[test]
fn a_due_checkpoint_starts_when_the_previous_one_completes() {
    let mut plan = job(|table| {
        table["operators"]["lines"]["source"] = json!({ "every": "100ms" });
    });
    plan.faults.clear();
    plan.network.latency = Span::millis(160).into();
    plan.network.loss = rehearsal_sim::random::Probability::NEVER;
    // Each checkpoint takes longer than the interval, so the next one falls due while it is in
    // progress. If that request were dropped instead of queued, only 15 checkpoints would complete.
    let metrics = run(&plan, 1).metrics;
    assert!((1001..2000).contains(&metrics["checkpoint_ms_max"]), "{metrics:?}");
    assert!((21..=23).contains(&metrics["checkpoints"]), "{metrics:?}");
}

#[test]
fn a_failed_job_stays_failed_under_a_new_coordinator() {
    for coordinators in [1, 2] {
        let mut failing = job(|table| {
            table["restart"] = json!({ "never": {} });
            table["lease"] = json!("2s");
        });
        let crash = Fault::Crash(Target::Nodes((3..3 + coordinators).map(NodeId).collect()));
        failing.faults.push(PlannedFault::once(at(12_000), Some(Span::secs(1)), crash));
        failing.nodes = plan(entry(), &[3, coordinators, 1, 1, 0], Vec::new()).nodes;
        let metrics = run(&failing, 1).metrics;
        assert_eq!(
            ["jobs_failed", "jobs_finished", "attempts"].map(|name| metrics[name]),
            [1, 0, 1]
        );
    }
}

#[test]
fn kafka_streams_merges_sessions_that_are_exactly_one_gap_apart() {
    for (second, row) in [("4s", "7s: 1 2"), ("4001ms", "7.001s: 2")] {
        let rules = json!({ "windows": { "session": "3s" }, "profile": "kafka-streams-3.9" });
        let plan = job(|table| {
            table["operators"] = json!({
                "clicks": { "source": { "times": ["1s", second] } },
                "sessions": { "from": ["clicks"], "window": rules },
                "out": { "from": ["sessions"], "sink": "plain", "rows": ["4s: 1", row] },
            });
        });
        holds(&plan, 1);
    }
}
