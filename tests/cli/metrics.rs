//! Metrics have one label and unit in every output, and no value where nothing was measured.

use serde_json::Value;

use crate::cli::plots::{column, with_job};
use crate::cli::support::{TestDir, after_label};

const RAFT: &str = r#"title = "Failover"
protocol = "raft"
duration = "4s"
cluster.servers = 3
workload = { rate = "20/s", start = "1s" }
fault = [{ at = "2s", crash = "leader" }]
"#;

fn with_raft() -> TestDir {
    let dir = TestDir::new();
    dir.write("raft.toml", RAFT);
    dir
}

fn named<'a>(list: &'a Value, key: &str, name: &str) -> &'a Value {
    list.as_array().unwrap().iter().find(|one| one[key] == name).expect(name)
}

/// The second line of the output, which must also open the page.
fn answer(dir: &TestDir, out: &str) -> String {
    let answer = out.lines().nth(1).unwrap();
    let page = dir.read(after_label("report ", out)).replace('\u{a0}', " ");
    assert!(page.split_once("</header>").unwrap().0.contains(answer), "{out}");
    answer.to_owned()
}

#[test]
fn list_prints_the_definitions() {
    let dir = TestDir::new();
    let out = dir.run_line("list metrics paxos").exits(0).out;
    assert!(out.contains("outbid (also ballots_preempted): ballots preempted"), "{out}");
    assert!(
        out.contains("ns · whole run · no data if no leader failed") && !out.contains("hedges")
    );
    let json = dir.run_line("list metrics load-balancing --json").exits(0).json();
    let busy = named(&json, "name", "busy_mean_milli");
    assert_eq!([&busy["unit"], &busy["per_node"]], ["thousandths", "busy_NODE_mean_milli"]);
}

#[test]
fn an_alias_bounds_the_same_metric() {
    let dir = with_raft();
    let run = |bound: &str| {
        dir.run_line(&format!("run raft.toml --no-trace --set expect=[{{metric.{bound}}}]"))
    };
    run("messages_to_crashed_nodes={min=1}").exits(0);
    run("messages_to_crashed_nodes={max=0}").exits(1);
    run("ballots_preempted={max=0}").exits(2);
    let out = run("failover_ns={max=1}").exits(1).out;
    assert!(out.contains("ms (longest failover)"), "{out}");
}

#[test]
fn the_first_election_is_no_failover() {
    let dir = with_raft();
    let run = "run raft.toml --no-trace --set 'fault=[{at=\"1ms\",kill=\"n2\"}]'";
    let json = dir.run_line(&format!("{run} --json")).exits(0).json();
    assert_eq!(json["metrics"]["failover_ns"], 0);
    assert!(json["metrics_without_data"].as_array().unwrap().contains(&"failover_ns".into()));
    let out = dir.run_line(run).exits(0).out;
    assert!(!out.contains("longest failover"), "{out}");
    assert!(dir.read(after_label("report ", &out)).contains("longest failover</dt><dd>no data"));
}

#[test]
fn a_report_shows_labels_and_tells_zero_from_no_data() {
    let dir = TestDir::new();
    dir.write(
        "lb.toml",
        "title = 'L'\nprotocol = 'load-balancing'\nduration = '1s'\nworkload.rate = '40/s'",
    );
    let page = dir.read(after_label("report ", &dir.run_line("run lb.toml").exits(0).out));
    for row in [
        "mean requests in service at n1</dt><dd>0.",
        "longest balancer queue</dt><dd>0<",
        "class 2 total queueing time</dt><dd>no data",
    ] {
        assert!(page.contains(row), "{row}");
    }
}

#[test]
#[ignore = "full tier"]
fn runs_without_data_are_left_out_of_statistics() {
    let dir = with_raft();
    let options = "raft.toml --seeds 0..8 --set fault[0].crash=n1 --json";
    let sweep = dir.run_line(&format!("sweep {options}")).exits(0).json();
    let [all, measured] =
        ["metrics", "measured"].map(|key| named(&sweep[key], "name", "failover_ns"));
    assert_eq!([&all["runs"], &all["least"]], [8, 0]);
    assert!(measured["runs"].as_u64() < Some(8) && measured["least"].as_u64() > Some(0));
    let compared = dir.run_line(&format!("compare {options} --set-b title=B")).exits(0).json();
    let pairs = |key| &named(&compared[key], "measure", "failover_ns")["pairs"];
    assert_eq!(
        [pairs("differences"), pairs("measured_differences")],
        [&all["runs"], &measured["runs"]]
    );
    assert_eq!(compared["a"]["measured"]["failover_ns"]["p5"].as_f64(), measured["least"].as_f64());
}

#[test]
#[ignore = "full tier"]
fn a_comparison_opens_with_the_better_side() {
    let dir = with_raft();
    for (change, opening) in [
        ("--set-a raft.election_timeout=600ms..900ms", "B is better: "),
        ("--set-b network.loss=0.001", "The difference is not significant in throughput, "),
        ("--set-b network.loss=0.001 --seeds 1", "One seed cannot"),
        ("--set-b fault=[]", "B has no data for longest failover. B leads in "),
        ("--set-b expect=[{metric.crashes={max=0}}]", "B fails 20 of 20 runs, and A fails 0."),
        ("--set-b raft.election_timeout=600ms..900ms", "A is better: "),
    ] {
        let out = dir.run_line(&format!("compare raft.toml {change}")).out;
        assert!(answer(&dir, &out).starts_with(opening), "{out}");
        assert_eq!(out.matches("\nthroughput").count(), 1, "{out}");
        assert!(!out.contains("_ns") && !out.contains("ok/s"), "{out}");
        let page = dir.read(after_label("report ", &out));
        if opening.contains("better") {
            assert!(page.split_once("<h2>").unwrap().1.starts_with("Change from A to B"));
            assert!(page.contains("B relative to A (ratio), log scale"));
        }
    }
}

#[test]
#[ignore = "full tier"]
fn matrices_and_sweeps_open_with_their_result() {
    let dir = with_raft();
    let opening = |line: &str| answer(&dir, &dir.run_line(line).exits(0).out);
    let matrix = "raft.toml --seeds 0..4 --matrix network.latency=1ms,10ms";
    let text = opening(&format!("run {matrix}"));
    assert!(text.contains("with latency = 1ms, and the worst is"), "{text}");
    assert_eq!(opening(&format!("sweep {matrix}")), text);
    let tie = opening("run raft.toml --seeds 0..1 --matrix network.latency=1000000ns,1000001ns");
    assert!(tie.contains("the same medians"), "{tie}");
    assert!(
        opening("sweep raft.toml --seeds 0..4")
            .starts_with("4 of 4 runs passed, with median throughput")
    );
}

#[test]
#[ignore = "full tier"]
fn a_comparison_of_jobs_opens_on_their_output() {
    let dir = with_job();
    let job = dir.read("job.toml").replace("600", "2400");
    dir.write(
        "job.toml",
        format!("{job}[[fault]]\nat = '3s'\ncrash = 'n1'\nrestart_after = '1s'\n"),
    );
    let compare = "compare job.toml --seeds 0..3 --set-b dataflow.checkpointing.interval=200ms";
    let out = dir.run_line(&format!("{compare} --export out")).exits(0).out;
    assert!(answer(&dir, &out).contains("end-to-end latency"), "{out}");
    let rows = out.lines().skip_while(|line| !line.starts_with("measure")).skip(1).take(4);
    let labels: Vec<_> = rows.map(|row| row.split("  ").next().unwrap()).collect();
    assert_eq!(
        labels,
        [
            "output throughput (records/s)",
            "p50 end-to-end latency",
            "p99 end-to-end latency",
            "recovery time"
        ]
    );
    assert!(dir.read("out/output-throughput-over-time.csv").contains("records/s"));
}

#[test]
#[ignore = "full tier"]
fn overlays_have_common_intervals_with_enough_samples() {
    let dir = with_raft();
    let options = "--set fault=[] --set duration=20s --set-b workload.rate=100/s --seeds 0..3";
    dir.run_line(&format!("compare raft.toml {options} --export out")).exits(0);
    let csv = dir.read("out/throughput-over-time.csv");
    let [starts, ends] = ["Simulated time", "Interval end"].map(|name| column(&csv, name));
    let widths: Vec<f64> = starts.iter().zip(ends).map(|(start, end)| end - start).collect();
    assert!(widths[0] >= 0.5 && widths.iter().all(|width| *width == widths[0]), "{csv}");
}
