//! Checks that the table of planted bugs in `docs/reference/planted-bugs.json` is up to date.

use std::collections::BTreeMap;

use rayon::prelude::*;
use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::shrink::Budget;
use rehearsal::scenarios::{Request, load, load_text};
use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::RunVerdict;
use serde_json::Value;

use crate::suite::support::{plan_of, root};

/// The planted bugs that `rehearsal hunt` does not detect.
const NOT_FOUND: [&str; 2] = ["timeout-drawn-once", "vote-keeps-timer"];

/// Reads the table, keyed by bug.
fn rows() -> BTreeMap<String, Value> {
    let path = root().join("docs/reference/planted-bugs.json");
    let text =
        std::fs::read_to_string(&path).expect("docs/guides/hunting.md shows how to write it");
    let table: Value = serde_json::from_str(&text).expect("it is JSON");
    let rows = table["rows"].as_array().expect("it has rows").iter();
    rows.map(|row| (row["bug"].as_str().expect("a name").to_owned(), row.clone())).collect()
}

/// This only checks that the rows exist. The tests of each protocol family rerun them.
#[test]
fn every_planted_bug_has_a_row() {
    let rows = rows();
    let (mut found, mut missed) = (0, Vec::new());
    // Several catalog entries can share a protocol and its bugs. The table uses the first one.
    let mut slugs = std::collections::BTreeSet::new();
    for (entry, bug) in
        CATALOG.iter().flat_map(|entry| (entry.bugs)().into_iter().map(move |bug| (entry, bug)))
    {
        let slug = bug.slug;
        if !slugs.insert(slug) {
            continue;
        }
        let row = rows.get(slug).unwrap_or_else(|| {
            panic!("{slug} of {} has no row in docs/reference/planted-bugs.json", entry.name)
        });
        if row["first_seed"].is_u64() {
            found += 1;
        } else {
            assert_ne!(row["outcome"], "found", "{slug}");
            missed.push(slug);
        }
        assert_eq!(row["protocol"], entry.name, "{slug}");
    }
    assert_eq!(found + missed.len(), rows.len(), "a row without a bug: {:?}", rows.keys());
    assert!(found >= 80, "{found} bugs are found");
    missed.sort_unstable();
    assert_eq!(missed, NOT_FOUND);
}

/// Shrinks the first run that detects a bug. Returns an error message if the result does not pass
/// without the bug, or has a cluster size that the scenario does not allow.
fn shrinking_defect(row: &Value, budget: Budget) -> Option<String> {
    let (bug, seed) = ([row["bug"].as_str()?.to_owned()], row["first_seed"].as_u64()?);
    let request = Request { bug: &bug, ..Request::of(row["scenario"].as_str()?) };
    let loaded = load(&request, CATALOG).expect("a bundled scenario");
    let small = rehearsal::shrink_loaded(&loaded, seed, CATALOG, budget).expect("a failure");
    let text = small.text.as_bytes();
    let mut plan = load_text(text, &Request::of("small.toml"), CATALOG).expect("valid").plan;
    let has_bug = !std::mem::take(&mut plan.bugs).is_empty();
    let control = (loaded.entry.run)(&plan, plan.seed, &RunOptions::QUIET).head.verdict;
    let servers = |seed| plan_of(&loaded, seed).nodes.iter().filter(|node| node.role == 0).count();
    let is_declared = loaded.swarm.is_none()
        || loaded.entry.has_node_groups()
        || (0..200).any(|seed| servers(seed) as u64 == small.after.servers);
    (!has_bug || control != RunVerdict::Pass || !is_declared).then(|| {
        format!("{}: {} servers, {control:?} without the bug", bug[0], small.after.servers)
    })
}

/// `REHEARSAL_FULL_SHRINK=1` selects the budget of `rehearsal shrink`.
#[test]
#[ignore = "full tier"]
fn every_shrunk_detection_has_a_declared_size_and_passes_without_its_bug() {
    let budget = match std::env::var_os("REHEARSAL_FULL_SHRINK") {
        Some(_) => Budget::default(),
        None => Budget { runs: 150, events: 150_000 },
    };
    let defects: Vec<String> =
        rows().par_iter().filter_map(|(_, row)| shrinking_defect(row, budget)).collect();
    assert!(defects.is_empty(), "{}", defects.join("\n"));
}
