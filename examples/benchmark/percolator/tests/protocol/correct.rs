//! The protocol passes generated scenarios and a guided search when no bug is enabled.

use benchmark_percolator::Percolator;
use rehearsal_experiments::authoring::*;
use rehearsal_experiments::explore::Guided;

static CATALOG: &[Entry] = &[Entry::of::<Percolator>()];

/// Corruption of durable data is outside the fault model.
const SWARM: &str = r#"
    protocol = "percolator"
    duration = "12s"
    heal = "5s"
    workload = { rate = "40/s", keys = 4 }
    swarm = { roles = ["oracles", "clients"], sizes = [3], without = ["damage"] }
    expect = [{ linearizable = true }]
"#;

#[test]
fn generated_scenarios_pass() {
    Scenarios::of::<Percolator>().regressions(None).check();
}

#[test]
#[ignore = "slow"]
fn guided_search_finds_nothing() {
    let loaded = load_text(SWARM.as_bytes(), &Request::of("swarm"), CATALOG).expect("a scenario");
    let result = Guided::default().runs(2000).search(&loaded).expect("the search runs");
    if let Some(found) = result.counterexample {
        panic!("{:?}", found.record.head.violations);
    }
}
