//! Predicts the capacity and latency of the real application in `tests/products/three-tier` from its
//! traces at low load. `docs/reference/trace-prediction.md` has the results.

use serde_json::Value;

use crate::cli::support::{TestDir, repository};

const LIMITS: &str = include_str!("../products/three-tier/limits.txt");
const MEASUREMENTS: &str = include_str!("../products/three-tier/measurements.csv");
/// The load of the application's capacity test.
const SATURATED: [&str; 2] = ["workload={ think = '0s', users = 48 }", "duration=30s"];

/// Returns the rate per second, and p50 and p99 in milliseconds, of one phase of the measurement.
fn measured(phase: &str) -> [f64; 3] {
    let row = MEASUREMENTS.lines().find(|row| row.starts_with(phase)).unwrap();
    let cells: Vec<&str> = row.split(',').collect();
    [1, 4, 5].map(|column| cells[column].parse().unwrap())
}

/// Returns the same figures for the imported scenario, each as its median over the seeds.
fn predicted(dir: &TestDir, set: &[&str], seeds: usize) -> [f64; 3] {
    let run = |seed: usize| {
        let seed = seed.to_string();
        let mut args = vec!["run", "imported.toml", "--json", "--no-trace", "--seed", &seed];
        args.extend(LIMITS.lines().chain(set.iter().copied()).flat_map(|it| ["--set", it]));
        dir.run(&args).exits(0).json()
    };
    let runs: Vec<Value> = (1..=seeds).map(run).collect();
    [("/throughput_per_s", 1.0), ("/latency_ns/p50", 1e6), ("/latency_ns/p99", 1e6)].map(
        |(at, unit)| {
            let figure = |run: &Value| run.pointer(at).unwrap().as_f64().unwrap() / unit;
            let mut figures: Vec<f64> = runs.iter().map(figure).collect();
            figures.sort_by(f64::total_cmp);
            println!("{set:?} {at}: {figures:.1?}");
            figures[seeds / 2]
        },
    )
}

#[test]
#[ignore = "full tier"]
fn low_load_traces_predict_capacity_and_latency() {
    let dir = TestDir::new();
    let traces = repository().join("tests/products/three-tier/traces.jsonl.gz");
    dir.run(&["new", "services", "--from", traces.to_str().unwrap(), "--out", "imported.toml"])
        .exits(0);
    let ([capacity, ..], [rate, p50, p99]) = (measured("saturated"), measured("high"));
    let high = [&format!("workload.rate={rate}/s"), "duration=140s"];
    let error = |predicted: f64, measured: f64| (predicted / measured - 1.0).abs();

    let [throughput, ..] = predicted(&dir, &SATURATED, 5);
    assert!(error(throughput, capacity) <= 0.1, "{throughput}/s, measured {capacity}/s");
    let [_, median, tail] = predicted(&dir, &high, 5);
    assert!(error(median, p50) <= 0.2, "p50 {median} ms, measured {p50} ms");
    assert!(error(tail, p99) <= 0.2, "p99 {tail} ms, measured {p99} ms");

    // One database worker too many is enough to miss the capacity and the tail.
    let wrong = ["services.graph.database.concurrency=5"];
    assert!(error(predicted(&dir, &[&SATURATED[..], &wrong].concat(), 1)[0], capacity) > 0.1);
    assert!(error(predicted(&dir, &[&high[..], &wrong].concat(), 1)[2], p99) > 0.2);
}
