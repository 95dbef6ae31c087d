//! Each scenario fails with its planted bug and passes without it.

use benchmark_chain::{Bug, Chain};
use rehearsal_experiments::authoring::*;
use rehearsal_experiments::try_check;

static CATALOG: &[Entry] = &[Entry::of::<Chain>()];

fn check(bug: Bug) -> Result<(), String> {
    let BugInfo { slug, property, .. } = bug.info();
    let path = format!("{}/scenarios/{slug}.toml", env!("CARGO_MANIFEST_DIR"));
    let scenario = std::fs::read_to_string(path).expect("every bug has a scenario");
    try_check(&scenario, 0..8, CATALOG).map_err(|e| format!("{slug} is disabled, but: {e}"))?;
    match try_check(&format!("bug = \"{slug}\"\n{scenario}"), 0..8, CATALOG) {
        Err(failure) if failure.contains(&format!("violated: {property}")) => Ok(()),
        Err(failure) => Err(format!("{slug} did not violate {property}: {failure}")),
        Ok(()) => Err(format!("{slug} was not detected")),
    }
}

#[test]
fn every_bug_fails_its_scenario() {
    let errors: Vec<String> = Bug::ALL.iter().filter_map(|bug| check(*bug).err()).collect();
    assert!(errors.is_empty(), "{}", errors.join("\n\n"));
}
