//! Checkpoint and restore times of declared state match sizes divided by bandwidths.

use serde_json::Value;

use crate::cli::support::{CommandOutput, TestDir};

/// A full transfer takes 10 s, and 1 GB changes between two checkpoints.
const JOB: &str = "protocol = 'dataflow'\nduration = '55s'\nnetwork.latency = '1ms'\n\
    cluster = { workers = 2, clients = 0 }\n\
    [dataflow]\nstore_bandwidth = '1GB/s'\ncheckpointing.interval = '20s'\n\
    restart.fixed_delay = { attempts = 100, delay = '1s' }\n\
    tasks.sums = { state_size = '10GB', state_change_rate = '50MB/s' }\n\
    [dataflow.operators]\nin.source = { every = '1s', watermark_every = '10s' }\n\
    sums = { from = ['in'], sum = {}, parallelism = 2 }\nout = { from = ['sums'], sink = 'plain' }";
const INCREMENTAL: &str = "dataflow.checkpointing.incremental=true";
const EXCEPTION: &str = "dataflow.tasks.sums.fail_at=['15s']";

struct Metrics(Value);

fn output(settings: &[&str]) -> CommandOutput {
    let dir = TestDir::new();
    dir.write("job.toml", JOB);
    let mut args = vec!["run", "job.toml", "--json", "--no-trace"];
    args.extend(settings.iter().flat_map(|setting| ["--set", setting]));
    dir.run(&args)
}

fn run(settings: &[&str]) -> Metrics {
    Metrics(output(settings).exits(0).json()["metrics"].take())
}

impl Metrics {
    #[track_caller]
    fn between(&self, metric: &str, least: f64, most: f64) -> &Metrics {
        let found = self.0[metric].as_f64().unwrap();
        assert!((least..=most).contains(&found), "{metric} is {found}, not {least} to {most}");
        self
    }

    #[track_caller]
    fn exactly(&self, metric: &str, expected: f64) -> &Metrics {
        self.between(metric, expected, expected)
    }

    /// Allows 2% for round trips and syncs.
    #[track_caller]
    fn about(&self, metric: &str, expected: f64) -> &Metrics {
        self.between(metric, expected * 0.98, expected * 1.02)
    }
}

#[test]
fn a_full_checkpoint_uploads_everything() {
    run(&[])
        .about("checkpoint_ms_max", 10e3)
        .exactly("checkpoint_bytes_max", 10e9)
        .exactly("state_uploaded_bytes", 30e9);
}

#[test]
fn an_incremental_checkpoint_uploads_the_changes() {
    run(&[INCREMENTAL]).about("incremental_ms_max", 1e3).about("state_uploaded_bytes", 12e9);
}

#[test]
#[ignore = "full tier"]
fn changes_lie_between_nothing_and_everything() {
    for (rate, total) in [("0B/s", 10e9), ("1TB/s", 30e9)] {
        run(&[INCREMENTAL, &format!("dataflow.tasks.sums.state_change_rate={rate}")])
            .exactly("checkpoints", 3.0)
            .exactly("state_uploaded_bytes", total);
    }
}

#[test]
#[ignore = "full tier"]
fn the_narrowest_resource_sets_the_time() {
    run(&["dataflow.operators.sums.parallelism=7"]).about("checkpoint_ms_max", 10e3);
    run(&["cluster.stores=2"]).about("checkpoint_ms_max", 5e3);
    // Each worker moves 5 GB over its own link.
    run(&["network.bandwidth=400MB/s", EXCEPTION])
        .about("checkpoint_ms_max", 12.5e3)
        .about("restore_ms_max", 12.5e3);
    // Here, the first parts time out although none is lost.
    run(&["network.bandwidth=20MB/s", "duration=260s"])
        .exactly("checkpoints", 1.0)
        .about("checkpoint_ms_max", 250e3);
}

#[test]
fn a_restore_downloads_everything_and_is_the_next_base() {
    // The job resumes at 26 s, and its next checkpoint is at 46 s.
    run(&[INCREMENTAL, EXCEPTION])
        .about("restore_ms_max", 10e3)
        .exactly("state_downloaded_bytes", 10e9)
        .about("state_uploaded_bytes", 11e9);
}

#[test]
fn a_savepoint_and_the_next_checkpoint_are_full_and_rescaling_reads_each_byte_once() {
    run(&[INCREMENTAL, "dataflow.savepoints=['18s']", "dataflow.operators.sums.rescale=[3]"])
        .exactly("state_downloaded_bytes", 10e9)
        .exactly("state_uploaded_bytes", 30e9);
}

#[test]
fn an_expired_checkpoint_stops_uploading_and_is_no_base() {
    let tolerant = "dataflow.checkpointing.tolerable_failures=9";
    // Each uploads for 4 s, and then the store serves at most 0.4 s of queued parts.
    run(&[INCREMENTAL, "dataflow.checkpointing.timeout=4s", tolerant])
        .exactly("checkpoints_expired", 3.0)
        .between("state_uploaded_bytes", 12e9, 13.2e9);
}

#[test]
fn an_unfinished_transfer_satisfies_no_upper_bound() {
    for (kind, setting, cut, reason) in [
        ("checkpoint", INCREMENTAL, "duration=8s", "the longest checkpoint did not finish"),
        ("restore", EXCEPTION, "duration=21s", "the longest restore did not finish"),
        ("checkpoint", INCREMENTAL, "dataflow.checkpointing.timeout=9s", "a checkpoint expired"),
    ] {
        let bound = format!("expect=[{{metric.{kind}_ms_max.max=60000}}]");
        assert!(!output(&[setting, &bound]).exits(0).out.contains(reason));
        let text = output(&[setting, &bound, cut]).exits(3).out;
        assert!(text.contains(reason), "{text}");
    }
}

#[test]
fn only_a_late_commit_counts_as_recovery_time() {
    let recover = |fault: &str| {
        let fault = format!("fault=[{{{fault}}}]");
        let sink = "dataflow.operators.out.sink=transactional";
        output(&["duration=150s", sink, &fault, "expect=[{recovered_within='2s'}]"])
    };
    // Checkpoints upload from 0 to 10 s in every 20 s.
    recover("at='73s',freeze='stores',for='1s'").exits(0);
    recover("at='63s',freeze='stores',for='4s'").exits(1);
}

#[test]
fn a_restart_loop_has_no_restore_time() {
    let dir = TestDir::new();
    dir.write("job.toml", JOB.replace("'plain'", "'transactional'"));
    let line = "run job.toml --json --no-trace --set dataflow.checkpointing.timeout=4s";
    let output = dir.run_line(line).json();
    assert!(output["metrics"]["failures"].as_u64() > Some(1));
    let recovery = &output["work"]["recovery"];
    assert!(recovery["detected_ns"].is_u64() && recovery["restored_ns"].is_null(), "{recovery}");
}

#[test]
fn a_queued_checkpoint_builds_on_the_one_that_it_waited_for() {
    // The last one starts at 54 s.
    run(&[INCREMENTAL, "dataflow.checkpointing.interval=6s"])
        .about("incremental_bytes_max", 10.0 * 50e6)
        .about("state_uploaded_bytes", 10e9 + 54.0 * 50e6);
}

#[test]
fn concurrent_checkpoints_share_the_bandwidth() {
    let [interval, two] =
        ["interval=6s", "max_concurrent=2"].map(|it| format!("dataflow.checkpointing.{it}"));
    // The first has 6 s alone, less at most 0.4 s of queued parts, and the rest at half the speed.
    run(&[INCREMENTAL, &interval, &two, "duration=15s"]).exactly("checkpoints", 1.0).between(
        "checkpoint_ms_max",
        13.5e3,
        14.1e3,
    );
}

#[test]
#[ignore = "full tier"]
fn a_transfer_waits_for_its_store() {
    run(&["fault=[{at='3s',freeze='stores',for='5s'}]"]).about("checkpoint_ms_max", 15e3);
    // The backoff can last as long again as the outage.
    run(&["fault=[{at='3s',crash='stores',restart_after='5s'}]"]).between(
        "checkpoint_ms_max",
        15e3,
        20e3,
    );
}

#[test]
fn invalid_settings_name_their_cause() {
    let dir = TestDir::new();
    for (from, to, cause) in [
        ("store_bandwidth = '1GB/s'", "", "requires `store_bandwidth`"),
        ("1GB/s", "0B/s", "between 1bit/s and 1TB/s"),
        ("10GB", "1001TB", "too large"),
        ("checkpointing.interval = '20s'", "execution = 'batch'", "does not apply to a batch job"),
        ("50MB/s", "50MB", "unknown unit"),
    ] {
        dir.write("job.toml", JOB.replace(from, to));
        let error = dir.run_line("run job.toml").exits(2).err;
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
#[ignore = "full tier"]
fn the_bundled_job_recovers_fastest_with_an_incremental_checkpoint_every_minute() {
    let dir = TestDir::new();
    for point in 1..=6 {
        let limit = "expect=[{recovered_within='8m'}]";
        let number = point.to_string();
        dir.run(&["run", "streams/large-state", "--no-trace", "--point", &number, "--set", limit])
            .exits(i32::from(point != 4));
    }
}
