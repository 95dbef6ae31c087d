//! `sweep --shard` and `merge`.

use serde_json::{Value, json};

use crate::cli::support::{CommandOutput, TestDir};

const SWEEP: &str = "sweep ping.toml --seeds 3..12 --set duration=200ms --jobs 1";

fn run(dir: &TestDir, line: &str) -> CommandOutput {
    dir.run(&line.split_whitespace().collect::<Vec<_>>())
}

/// The paths and contents of the files below `folder` whose names end with `suffix`.
fn files(dir: &TestDir, folder: &str, suffix: &str) -> Vec<(std::path::PathBuf, Vec<u8>)> {
    let names = dir.tree(folder).into_iter().filter(|name| name.ends_with(suffix));
    let paths = names.map(|name| dir.path(folder).join(name)).filter(|path| path.is_file());
    let found: Vec<_> = paths.map(|path| (path.clone(), std::fs::read(path).unwrap())).collect();
    assert!(!found.is_empty(), "no {suffix} in {folder}");
    found
}

fn without_host(value: Value) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(without_host).collect(),
        Value::Object(mut fields) => {
            fields.remove("host");
            fields.into_iter().map(|(key, value)| (key, without_host(value))).collect()
        }
        other => other,
    }
}

#[test]
#[ignore = "full tier"]
fn merged_shards_equal_the_whole_sweep() {
    for (options, shards, exit) in [
        ("ping.toml --seeds 3..45 --set duration=100ms", "1/2 2/3 3/3 4/4", 0),
        ("ping.toml --seeds 0..2", "1/3 2/3 3/3", 0),
        ("ping.toml --seeds 0..4 --bug stale-answer --failures 1", "1/2 2/2", 1),
        ("ping.toml --seeds 0..6 --bug stale-answer --fail-fast --no-shrink", "1/3 3/3", 1),
        ("ping.toml --seeds 0..2 --matrix network.loss=0,0.1", "1/3 2/3 3/3", 0),
        ("raft.toml --seeds 0..2 --check-budget 1", "1/2 2/2", 3),
        ("lock/swarm --seeds 0..2", "1/2 2/2", 0),
    ] {
        let dir = TestDir::new();
        let whole = run(&dir, &format!("sweep {options} --json")).exits(exit).json();
        let pages = files(&dir, "results", ".html");
        std::fs::remove_dir_all(dir.path("results")).unwrap();
        for shard in shards.split(' ') {
            run(&dir, &format!("sweep {options} --shard {shard} --out parts")).exits(exit);
        }
        let inputs = files(&dir, "parts", "");
        let merged = run(&dir, "merge parts ./parts --json").exits(exit).json();
        assert_eq!(without_host(merged), without_host(whole), "{options}");
        assert!(files(&dir, "results", ".html") == pages, "{options}");
        assert!(files(&dir, "parts", "") == inputs, "{options}");
    }
}

#[test]
fn merging_needs_no_scenario_files() {
    let dir = TestDir::new();
    let base = dir.read("ping.toml").replace("rate = \"100/s\"", "recorded = \"times.csv\"");
    dir.write("in/base.toml", format!("\u{feff}{}", base.replace('\n', "\r\n")));
    dir.write("in/times.csv", "at\n0ms\n10ms\n30ms\n");
    dir.write("in/top.toml", "extends = \"base.toml\"\n");
    let shard = run(&dir, "sweep in/top.toml --seeds 0..2 --shard 1/1 --json").exits(0);
    std::fs::remove_dir_all(dir.path("in")).unwrap();
    let merged = run(&dir, "merge results --json").exits(0);
    assert_eq!(merged.stable_output(), shard.stable_output());
}

#[test]
#[ignore = "full tier"]
fn missing_seeds_are_named_until_their_shards_are_resumed() {
    let dir = TestDir::new();
    run(&dir, &format!("{SWEEP} --shard 1/3 --out a")).exits(0);
    run(&dir, &format!("{SWEEP} --shard 2/3 --out b")).exits(0);
    let (journal, bytes) = files(&dir, "a", ".jsonl").remove(0);
    for (length, first_missing) in [(0, 3), (30, 3), (bytes.len() - 9, 5)] {
        std::fs::write(&journal, &bytes[..length]).unwrap();
        let merged = run(&dir, "merge a b --json").exits(3).json();
        assert_eq!(merged["points"][0]["missing_ranges"], json!([[first_missing, 6], [9, 12]]));
        assert_eq!(merged["incomplete_shards"], json!(["1/3", "3/3"]));
        assert_eq!(std::fs::read(&journal).unwrap(), bytes[..length]);
    }
    assert!(run(&dir, "merge a b").exits(3).out.contains("missing seeds 5, 9..12\n"));
    assert!(!dir.path("results").exists());

    let resumed = run(&dir, &format!("{SWEEP} --shard 1/3 --out a --resume")).exits(0);
    assert!(resumed.err.contains("2 of 3 seeds"), "{}", resumed.err);
    run(&dir, &format!("{SWEEP} --shard 3/3 --out b")).exits(0);
    run(&dir, "merge a b").exits(0);
    let longer = SWEEP.replace("3..12", "3..14") + " --resume";
    assert!(run(&dir, &longer).exits(0).err.contains("9 of 11 seeds"));
    let extended = files(&dir, "results", ".jsonl");
    run(&dir, "merge a b results").exits(0);
    assert!(files(&dir, "results", ".jsonl") == extended, "a merge keeps other seeds");
}

#[track_caller]
fn assert_refused(dir: &TestDir, line: &str, cause: &str) {
    let error = run(dir, line).exits(2).err;
    assert!(error.contains(cause), "{line}: {error}");
}

#[test]
#[ignore = "full tier"]
fn foreign_shards_are_refused_with_the_cause() {
    let dir = TestDir::new();
    run(&dir, &format!("{SWEEP} --shard 1/2 --out a")).exits(0);
    dir.write("ping.toml", dir.read("ping.toml").replace("100/s", "90/s"));
    for (sweep, cause) in [
        (SWEEP.replace("3..12", "3..9"), "--seeds differs (3..12 and 3..9)"),
        (SWEEP.replace("200ms", "100ms"), "--set differs"),
        (SWEEP.replace("ping.toml", "./ping.toml"), "the scenario differs"),
        (format!("{SWEEP} --check-budget 99"), "--check-budget differs"),
        (SWEEP.to_owned(), "the content of ping.toml differs"),
    ] {
        run(&dir, &format!("{sweep} --shard 2/2 --out b")).exits(0);
        assert_refused(&dir, "merge a b", cause);
        std::fs::remove_dir_all(dir.path("b")).unwrap();
    }
    run(&dir, &format!("{SWEEP} --out whole")).exits(0);
    assert_refused(&dir, "merge a whole", "belongs to another sweep");
    assert_refused(&dir, "merge whole", "found no shard.json");
    assert_refused(&dir, "merge a nowhere", "nowhere");
    dir.write("b/shard.json", "{");
    assert_refused(&dir, "merge a b", "cannot read b");
    for (shard, cause) in
        [("0/2", "1 to 2"), ("3/2", "1 to 2"), ("1/0", "at least 1"), ("2", "2/8")]
    {
        assert_refused(&dir, &format!("{SWEEP} --shard {shard}"), cause);
    }
}

#[test]
fn other_builds_and_conflicting_results_are_refused() {
    let dir = TestDir::new();
    run(&dir, &format!("{SWEEP} --shard 1/1 --out a")).exits(0);
    let journal = String::from_utf8(files(&dir, "a", ".jsonl").remove(0).1).unwrap();
    for (from, to, cause) in [
        ("\"build\":\"", "\"build\":\"0", "another build"),
        ("\"stuck\":false", "\"stuck\":true", "seed 3 has different results"),
    ] {
        let rewrite = |line: &str| {
            let body = line[..line.len() - 1].split_once("\"line\":").unwrap().1.replace(from, to);
            let mut check = rehearsal::sim::simulation::Digest::default();
            check.text(&body);
            format!("{{\"check\":\"{check}\",\"line\":{body}}}\n")
        };
        dir.write("b/journal.jsonl", journal.lines().map(rewrite).collect::<String>());
        assert_refused(&dir, "merge a b", cause);
    }
}
