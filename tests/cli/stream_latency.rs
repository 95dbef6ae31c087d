//! The end-to-end latency metrics of stream jobs.

use crate::cli::plots::{column, with_job};

#[test]
#[ignore = "full tier"]
fn latency_follows_the_checkpoint_interval_in_every_command() {
    let dir = with_job();
    let job = dir.read("job.toml").replace("[dataflow]", "[dataflow]\nbuffer_timeout = \"20ms\"");
    dir.write("job.toml", job);
    let matrix = "run job.toml --matrix dataflow.checkpointing.interval=500ms,1s --seeds 1";
    let all = dir.run_line(&format!("{matrix} --json --export out")).exits(0).json();
    let csv = dir.read("out/p50-end-to-end-latency-by-dataflow-checkpointing-interval.csv");
    // The input lasts 3 s, and its first 200 ms are committed when the job starts. The rest spans 6
    // or 3 checkpoints, so the median latency is 1300 ms / 6 or 1300 ms / 3, plus the transit time.
    let medians = column(&csv, "p50");
    assert!((217.0..237.0).contains(&medians[0]) && (433.0..453.0).contains(&medians[1]), "{csv}");
    let traced = dir.run_line("run job.toml --seed 1 --json").exits(0).json();
    for metric in ["latency_p50_ns", "latency_p99_ns"] {
        assert_eq!(traced["metrics"][metric], all["points"][1]["metrics"][metric]);
    }
    dir.run_line("sweep job.toml --seeds 0..2 --export sweep").exits(0);
    assert!(dir.tree("sweep").iter().any(|name| name.contains("end-to-end-latency")));
}

#[test]
fn a_latency_bound_needs_output() {
    let dir = with_job();
    let job = dir.read("job.toml").replace("records = 600, ", "");
    dir.write("job.toml", job + "[[expect]]\nmetric.latency_p99_ns = { max = 1000 }\n");
    dir.run_line("run job.toml --set duration=2s").exits(1);
    let uncommitted = "run job.toml --set duration=500ms --set dataflow.checkpointing.min_pause=1s";
    let out = dir.run_line(uncommitted).exits(3).out;
    assert!(out.contains("no latency was measured"), "{out}");
}
