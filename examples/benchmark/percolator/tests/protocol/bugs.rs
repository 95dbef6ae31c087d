//! Each planted bug has a scenario that fails with the bug and passes without it.

use benchmark_percolator::{Bug, Percolator};
use rehearsal_experiments::authoring::*;
use rehearsal_experiments::try_check;

static CATALOG: &[Entry] = &[Entry::of::<Percolator>()];
const SEEDS: std::ops::Range<u64> = 0..12;

fn prove(bug: Bug) -> Result<(), String> {
    let BugInfo { slug, property, .. } = bug.info();
    let path = format!("{}/scenarios/{slug}.toml", env!("CARGO_MANIFEST_DIR"));
    let scenario = std::fs::read_to_string(path).expect("every bug has a scenario");
    try_check(&scenario, SEEDS, CATALOG).map_err(|e| format!("{slug} is disabled, but: {e}"))?;
    match try_check(&format!("bug = \"{slug}\"\n{scenario}"), SEEDS, CATALOG) {
        Err(failure) if failure.contains(&format!("violated: {property}")) => Ok(()),
        Err(failure) => Err(format!("{slug} did not violate {property}: {failure}")),
        Ok(_) => Err(format!("{slug} passed")),
    }
}

#[test]
fn every_bug_violates_its_property() {
    let failures: Vec<String> = Bug::ALL.iter().filter_map(|bug| prove(*bug).err()).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}
