//! Headlines and evidence in text, JSON and the page.

use serde_json::json;

use crate::cli::support::{TestDir, repository};

fn case(name: &str) -> String {
    repository().join(format!("tests/cases/evidence/{name}.toml")).display().to_string()
}

/// Asserts the exit code and that all three outputs lead with `headline`. Returns the text.
#[track_caller]
fn run(args: &[&str], code: i32, headline: &str) -> String {
    let dir = TestDir::new();
    let text = dir.run(&[&["run", "--no-trace"], args].concat()).exits(code).out;
    let line = text.lines().nth(2).unwrap();
    assert!(line.contains(headline), "{text}");
    let report = text.lines().find_map(|line| line.strip_prefix("report ")).unwrap().trim();
    let page = dir.read(report);
    let badge = page.split("class=\"badge").nth(1).unwrap().split("</p>").next().unwrap();
    assert!(badge.contains(line), "{badge}");
    let json = dir.read(&report.replace("report.html", "run.json"));
    assert_eq!(serde_json::from_str::<serde_json::Value>(&json).unwrap()["headline"], line);
    text
}

#[test]
#[ignore = "full tier"]
fn a_job_without_results_is_inconclusive() {
    run(&[&case("job-hangs")], 3, "the job did not finish");
    run(&[&case("job-fails")], 3, "the job failed");
    run(&[&case("job-fails"), "--set", "expect=[]"], 3, "the job failed");
    run(&[&case("job-fails"), "--set", "expect=[{progress=true}]"], 1, "progress violated");
    run(&[&case("job-hangs"), "--set", "expect=[{metric.overcounted={max=0}}]"], 3, "not finish");
    run(&[&case("job-hangs"), "--set", "fault=[]"], 0, "1 expectation and 5 properties held");
}

#[test]
fn a_weaker_guarantee_has_its_own_name() {
    let mode = "dataflow.checkpointing.mode=at-least-once";
    let text = run(&["streams/word-count-crash", "--set", mode], 1, "overcounted: 166");
    assert!(text.contains("holds         at-least-once results "), "{text}");
    assert!(!text.contains("holds         results_exactly_once"), "{text}");
}

#[test]
fn losses_and_expected_violations_qualify_a_pass() {
    run(&[&case("ended-and-idle")], 0, "records dropped as late: 1700; results missing: 34");
    run(&["paxos/quorums-that-do-not-meet"], 0, "agreement violated, as expected");
}

#[test]
#[ignore = "full tier"]
fn requests_that_fail_are_an_outage() {
    let text = run(&[&case("all-requests-fail")], 1, "unavailable_at_most violated");
    assert!(text.contains("measured 14.904s · examined 399 operations"), "{text}");
    let progress = "expect=[{progress=true}]";
    run(&[&case("all-requests-fail"), "--set", progress], 1, "progress violated");
    for expect in [progress, "expect=[]"] {
        let headline = "progress violated; no operation succeeded";
        run(&[&case("balancer-outage"), "--set", expect], 1, headline);
    }
}

#[test]
fn json_has_the_evidence_apart_from_the_metrics() {
    let run = TestDir::new().run(&["run", &case("job-hangs"), "--json"]).exits(3).json();
    assert_eq!(
        run["evidence"]["properties"][0],
        json!({"name": "consistent_cut", "status": "holds", "examined": 5, "unit": "checkpoints"})
    );
    assert_eq!(run["evidence"]["properties"][1]["status"], "not_exercised");
    assert_eq!(run["evidence"]["expectations"][0]["examined"], 0);
    assert!(!run["metrics"].to_string().contains("evidence"));
}

#[test]
#[ignore = "full tier"]
fn many_runs_report_their_warnings() {
    let (dir, scenario) = (TestDir::new(), case("ended-and-idle"));
    for args in [["sweep", "--seeds", "0..2"], ["run", "--matrix", "duration=40s,41s"]] {
        let text = dir.run(&[&args[..], &[&scenario]].concat()).exits(0).out;
        let mut first = text.lines().take(8);
        assert!(first.any(|line| line.contains("records dropped as late (in ")), "{text}");
    }
}

#[test]
fn a_script_without_commands_is_inconclusive() {
    let dir = TestDir::new();
    dir.write("empty.txt", "cluster raft servers=3\n");
    assert!(dir.run(&["script", "empty.txt"]).exits(3).out.starts_with("INCONCLUSIVE"));
}

#[test]
#[ignore = "full tier"]
fn a_swarm_needs_evidence_in_some_seed() {
    // Each seed selects a balancing policy. `turns_are_even` applies only to round robin, so some
    // seeds do not exercise it.
    let sweep = |seeds: &str, code| {
        let expect = "expect=[{turns_are_even=true}]";
        let args = ["sweep", "load-balancing/swarm", "--set", expect, "--json", "--seeds", seeds];
        TestDir::new().run(&args).exits(code).json()
    };
    let all = sweep("0..20", 0);
    assert_eq!(all["unexercised_seeds"], all["inconclusive_seeds"]);
    sweep(&all["unexercised_seeds"][0].to_string(), 3);
}

#[test]
fn a_script_matches_a_reworded_command_description() {
    let dir = TestDir::new();
    for (usage, code) in [("fire NODE TIMER", 0), ("advance DURATION", 1)] {
        dir.write("old.txt", format!("cluster ping\n\nfire\n----\nerror: {usage}: older text\n"));
        dir.run(&["script", "old.txt"]).exits(code);
    }
}

#[test]
fn a_metric_is_reported_in_the_notation_of_its_bound() {
    let dir = TestDir::new();
    let run = |bound: &str| {
        let expect = format!("expect=[{{ metric.unavailable_ns = {{ max = {bound} }} }}]");
        dir.run(&["run", "ping.toml", "--no-trace", "--json", "--set", &expect]).exits(1).json()
    };
    let (number, duration) = (run("1000"), run("'1us'"));
    let ns = number["metrics"]["unavailable_ns"].as_u64().unwrap();
    assert_eq!(number["expectations"][0]["measured"], ns.to_string());
    let span = rehearsal::sim::time::Span(ns).to_string();
    assert_eq!(duration["expectations"][0]["measured"], span);
    assert!(duration["violations"][0]["message"].as_str().unwrap().ends_with(&span));
}
