//! The values and captions of plots, and the summaries around them.

use rehearsal::protocols::catalog::CATALOG;

use crate::cli::support::{TestDir, after_label};

/// Adds `job.toml`, which reads 200 records per second for three seconds.
pub(crate) fn with_job() -> TestDir {
    let dir = TestDir::new();
    dir.write(
        "job.toml",
        r#"title = "Job"
protocol = "dataflow"
duration = "15s"
[dataflow]
checkpointing.interval = "1s"
[dataflow.operators]
words = { source = { every = "5ms", records = 600, keys = 100 } }
counts = { from = ["words"], sum = {}, parallelism = 3 }
out = { from = ["counts"], sink = "transactional" }
"#,
    );
    dir
}

fn with_balancer() -> TestDir {
    let dir = TestDir::new();
    dir.write(
        "lb.toml",
        r#"title = "Balancer"
protocol = "load-balancing"
duration = "4s"
cluster.backends = 4
load-balancing.demand = { constant = "10ms" }
workload.rate = "200/s"
"#,
    );
    dir
}

/// The values in the first column whose heading starts with `heading`.
pub(crate) fn column(csv: &str, heading: &str) -> Vec<f64> {
    let mut rows = csv.lines().map(|line| line.split(','));
    let index = rows.next().unwrap().position(|name| name.starts_with(heading)).expect(csv);
    rows.map(|mut row| row.nth(index).unwrap().parse().unwrap()).collect()
}

#[test]
#[ignore = "full tier"]
fn throughput_by_load_covers_the_active_period() {
    let dir = with_balancer();
    for (command, period) in [("run", "stop=2.01s"), ("run", "start=2s"), ("sweep", "stop=2s")] {
        let options = "--matrix workload.rate=200/s,500/s --seeds 1 --export out";
        dir.run_line(&format!("{command} lb.toml --set workload.{period} {options}")).exits(0);
        for (plot, heading) in [
            ("throughput-by-offered-load", "Throughput"),
            ("p99-latency-by-achieved-throughput", "Achieved"),
        ] {
            let rates = column(&dir.read(&format!("out/{plot}.csv")), heading);
            // The capacity is 400/s. Requests that complete from the backlog after the workload
            // ends must not raise the throughput above that.
            assert!(
                (180.0..220.0).contains(&rates[0]) && (380.0..=400.0).contains(&rates[1]),
                "{rates:?}"
            );
            assert!(dir.read(&format!("out/{plot}.svg")).contains("workload is active"));
        }
    }
}

#[test]
#[ignore = "full tier"]
fn operation_measures_are_omitted_without_operations() {
    let dir = with_job();
    let out = dir.run_line("sweep job.toml --seeds 0..2 --verbose").exits(0).out;
    assert!(!out.contains("operations") && out.contains("seed of max"), "{out}");
    let compare = "compare job.toml --set-b network.latency=2ms --seeds 0..2";
    assert!(!dir.run_line(compare).exits(0).out.contains("ops/s"));
    let json = dir.run_line(&format!("{compare} --json")).exits(0).json();
    assert_eq!(json["differences"][0]["measure"], "ok/s");
}

#[test]
#[ignore = "full tier"]
fn the_final_throughput_peak_comes_from_buffering() {
    let dir = with_job();
    for (timeout, has_peak) in [("100ms", true), ("0s", false)] {
        dir.run_line(&format!("run job.toml --set dataflow.buffer_timeout={timeout} --export out"))
            .exits(0);
        let rates = column(&dir.read("out/throughput.csv"), "Throughput");
        assert_eq!(
            rates.iter().sum::<f64>() / 5.0,
            3.0 * 600.0,
            "each record counts once per operator"
        );
        assert_eq!(rates.iter().rev().take(3).any(|rate| *rate > 210.0), has_peak);
        assert_eq!(dir.read("out/throughput.svg").contains("final peak"), has_peak);
    }
}

#[test]
fn failing_points_are_named_above_the_plots() {
    let dir = TestDir::new();
    for command in ["run", "sweep --no-shrink"] {
        let out = dir
            .run_line(&format!("{command} ping.toml --matrix bug=[],stale-answer --seeds 0..3"))
            .exits(1)
            .out;
        let page = dir.read(after_label("report ", &out));
        let top = page.split_once("<section").unwrap().0;
        assert!(top.contains("Point 2: bug = stale-answer") && !top.contains("Point 1"));
        let property = top.split_once("violating <code>").unwrap().1.split_once('<').unwrap().0;
        assert!(out.contains(&format!("{property}: ")), "{out}");
    }
}

#[test]
fn every_significant_change_is_drawn_and_every_change_exported() {
    let dir = with_balancer();
    let compare =
        "compare lb.toml --set-b load-balancing.policy=random --seeds 0..4 --export out --json";
    let json = dir.run_line(compare).exits(0).json();
    let [svg, csv] = ["svg", "csv"].map(|kind| dir.read(&format!("out/change-from-a-to-b.{kind}")));
    assert!(csv.lines().count() > 17);
    let balancer = rehearsal::sim::catalog::Entry::find(CATALOG, "load-balancing").unwrap();
    let (definitions, svg) = (balancer.metric_definitions(), svg.to_lowercase());
    for row in json["measured_differences"].as_array().unwrap() {
        let [name, verdict] = ["measure", "b_is"].map(|key| row[key].as_str().unwrap());
        if row["change"].is_number() && name.ends_with("_milli") && !verdict.contains("same") {
            assert!(csv.contains(&format!("\n{name},")), "{name}");
        }
        if ["higher", "lower"].contains(&verdict) {
            assert!(svg.contains(&definitions.get(name).label), "{name}");
        } else if name.starts_with("busy_n") {
            assert!(!svg.contains(&definitions.get(name).label), "{name}");
        }
    }
}

#[test]
fn an_edited_svg_is_not_replaced() {
    let dir = with_balancer();
    dir.run_line("run lb.toml --export out").exits(0);
    let edited = dir.read("out/latency.svg").replace(">Latency<", ">Delay<");
    dir.write("out/latency.svg", &edited);
    assert!(
        dir.run_line("run lb.toml --export out").exits(2).err.contains("latency.svg was edited")
    );
    assert_eq!(dir.read("out/latency.svg"), edited);
}

#[test]
fn an_even_load_has_a_ratio_of_one() {
    let dir = with_balancer();
    let out = dir.run_line("run lb.toml --set load-balancing.policy=round_robin").exits(0).out;
    assert!(dir.read(after_label("report ", &out)).contains("Max/mean: 1.00."));
}

#[test]
#[ignore = "full tier"]
fn slight_backpressure_does_not_fill_its_lane() {
    let dir = with_job();
    dir.run_line("run job.toml --export out --set dataflow.buffer_timeout=0s").exits(0);
    // The top of a plot's lane is at y = 4, which is 40 in the scaled coordinates of a series.
    let is_full = |plot: &str| dir.read(&format!("out/{plot}.svg")).contains(",40 ");
    assert!(is_full("watermark-lag") && !is_full("backpressure"));
}
