//! Results that another version stored.

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};

use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Request, load_snapshot};
use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::simulation::Digest;
use serde_json::{Value, json};

use crate::cli::support::TestDir;

const OURS: &str = env!("CARGO_PKG_VERSION");
const OLD: &str = "0.0.9";

fn names_both_versions(text: &str) -> bool {
    text.contains(&format!("version {OLD}, and this is version {OURS}: see \"Corrected results\""))
}

fn only_file(dir: &TestDir, folder: &str, suffix: &str) -> String {
    let mut names = dir.tree(folder);
    names.retain(|name| name.ends_with(suffix));
    assert_eq!(names.len(), 1, "{names:?}");
    format!("{folder}/{}", names[0])
}

/// Stores a run as if `version` had computed another digest. Returns its folder.
fn store_other_run(dir: &TestDir, line: &str, version: &str) -> String {
    let run = dir.run_line(&format!("{line} --json --out old")).json();
    let edit = |text: &str| {
        let text =
            text.replace(&format!("\"version\":\"{OURS}\""), &format!("\"version\":\"{version}\""));
        text.replace(run["digest"].as_str().unwrap(), "0000000000000000")
    };
    let summary = only_file(dir, "old", "run.json");
    let record = std::fs::read(dir.path(&summary.replace("run.json", "record.json.gz"))).unwrap();
    let mut text = String::new();
    GzDecoder::new(&record[..]).read_to_string(&mut text).unwrap();
    let mut record = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    record.write_all(edit(&text).as_bytes()).unwrap();
    let folder = format!("results/{}/1-00000000", summary.split('/').nth(1).unwrap());
    dir.write(&format!("{folder}/record.json.gz"), record.finish().unwrap());
    dir.write(&format!("{folder}/run.json"), edit(&dir.read(&summary)));
    folder
}

#[test]
#[ignore = "full tier"]
fn a_result_that_differs_across_versions_points_to_the_corrections() {
    for version in [OLD, OURS] {
        let dir = TestDir::new();
        let folder = store_other_run(&dir, "run shared-set/half-way", version);
        for (line, compares) in [
            ("run shared-set/half-way --set title=other --no-trace --set network.loss=0.01", false),
            (&format!("replay {folder}"), true),
            ("replay shared-set/half-way", true),
            ("run shared-set/half-way", true),
            ("run shared-set/half-way", false),
        ] {
            let (error, expected) = (dir.run_line(line).err, compares && version == OLD);
            assert_eq!(names_both_versions(&error), expected, "{line}: {error}");
            assert_eq!(error.contains("a correction of shared-set/half-way"), expected, "{error}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn an_edited_scenario_is_not_blamed_on_the_version() {
    for edited in [None, Some("mine.toml"), Some("ping.toml")] {
        let dir = TestDir::new();
        dir.write("mine.toml", "extends = 'ping.toml'");
        let folder = store_other_run(&dir, "run mine.toml", OLD);
        let mut old = dir.run_line("sweep mine.toml --seeds 0..2 --json --out sweeps").json();
        (old["version"], old["digests"]) = (OLD.into(), json!(["0", "1"]));
        dir.write("old.json", old.to_string());
        if let Some(name) = edited {
            dir.write(name, dir.read(name) + "\n# An edit.\n");
            // Backdate the stored run, because file timestamps can be too coarse to show that the
            // edit came later.
            let stored = dir.path(&format!("{folder}/run.json"));
            let stored = std::fs::File::options().write(true).open(stored).unwrap();
            stored.set_modified(std::time::SystemTime::UNIX_EPOCH).unwrap();
        }
        for line in
            ["trace mine.toml", "run mine.toml", "sweep mine.toml --seeds 0..2 --against old.json"]
        {
            let output = dir.run_line(line).exits(0);
            assert_eq!(
                names_both_versions(&(output.err + &output.out)),
                edited.is_none(),
                "{line}"
            );
        }
    }
}

#[test]
#[ignore = "full tier"]
fn a_baseline_of_another_version_is_named_only_if_it_differs() {
    let dir = TestDir::new();
    let sweep = "sweep ping.toml --seeds 0..2";
    let original = dir.run_line(&format!("{sweep} --json")).exits(0).json();
    for (version, key, value, expected) in [
        (OLD, "failed_seeds", json!([]), false),
        (OLD, "digests", json!(["0", "1"]), true),
        (OLD, "failed_seeds", json!([1]), true),
        (OLD, "inconclusive_seeds", json!([1]), true),
        (OURS, "digests", json!(["0", "1"]), false),
    ] {
        let mut old = original.clone();
        (old["version"], old[key]) = (version.into(), value);
        dir.write("old.json", old.to_string());
        let text = dir.run_line(&format!("{sweep} --against old.json")).exits(0).out;
        assert_eq!(names_both_versions(&text), expected, "{text}");
        let error = dir.run_line(&format!("{sweep} --against old.json --json")).exits(0).err;
        assert_eq!(names_both_versions(&error), expected, "{error}");
    }
}

/// Rewrites a shard as if another build of `version` had run it, with `suffix` appended to the text
/// of each scenario source file.
fn rewrite_shard(dir: &TestDir, folder: &str, version: &str, suffix: &str) {
    let path = only_file(dir, folder, "shard.json");
    let mut manifest: Value = serde_json::from_str(&dir.read(&path)).unwrap();
    let mut sources: BTreeMap<String, String> =
        serde_json::from_value(manifest["sources"].take()).unwrap();
    for text in sources.values_mut() {
        text.push_str(suffix);
    }
    (manifest["version"], manifest["sources"]) = (version.into(), json!(sources));
    dir.write(&path, manifest.to_string());

    let loaded =
        load_snapshot(sources, &Request::of("raft/figure-8"), CATALOG).unwrap().points.remove(0);
    assert!(loaded.text.ends_with(suffix));
    let mut key = Digest::default();
    for text in &[version, "raft", &loaded.fingerprint] {
        key.text(text);
    }
    key.word(RunOptions::QUIET.check_budget);
    let owner = json!({ "key": key.to_string(), "scenario": "raft/figure-8", "version": version, "build": "other" });
    let mut check = Digest::default();
    check.text(&owner.to_string());
    let path = only_file(dir, folder, "journal.jsonl");
    let journal = dir.read(&path);
    let rows = journal.split_once('\n').unwrap().1;
    dir.write(&path, format!("{{\"check\":\"{check}\",\"line\":{owner}}}\n{rows}"));
}

#[test]
#[ignore = "full tier"]
fn shards_of_another_build_merge_but_never_mix_with_current_rows() {
    let sweep = "sweep raft/figure-8 --seeds 0..2";
    for (version, suffix) in [(OLD, "# An earlier text.\n"), (OURS, "")] {
        let dir = TestDir::new();
        let whole = dir.run_line(&format!("{sweep} --json --out whole")).exits(0).json();
        dir.run_line(&format!("{sweep} --shard 1/2 --out a")).exits(0);
        dir.run_line(&format!("{sweep} --shard 2/2 --out b")).exits(0);
        rewrite_shard(&dir, "a", version, suffix);
        assert!(dir.run_line("merge a b").exits(2).err.contains(version));
        rewrite_shard(&dir, "b", version, suffix);
        let merged = dir.run_line("merge a b --json").exits(0);
        assert!(merged.err.contains("another build ran these shards"), "{merged:?}");
        assert_eq!(names_both_versions(&merged.err), version == OLD, "{merged:?}");
        assert_eq!(merged.json()["digest"], whole["digest"]);
        assert_eq!(merged.json()["version"], version);

        let error = dir.run_line(&format!("{sweep} --resume")).err;
        let expected = if version == OLD { "resuming: 0 of 2" } else { "written by another build" };
        assert!(error.contains(expected), "{error}");
    }
}
