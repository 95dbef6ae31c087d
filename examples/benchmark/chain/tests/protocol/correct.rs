//! The protocol passes generated scenarios when no bug is enabled.

use benchmark_chain::Chain;
use rehearsal_experiments::authoring::*;
use rehearsal_experiments::explore::Guided;

static CATALOG: &[Entry] = &[Entry::of::<Chain>()];

const SWARM: &str = r#"
    protocol = "chain"
    duration = "10s"
    heal = "4s"
    workload = { rate = "50/s", keys = 5 }
    swarm = { sizes = [3], roles = ["masters", "clients"] }
    expect = [{ linearizable = true }]
"#;

#[test]
fn generated_scenarios_pass() {
    Scenarios::of::<Chain>().regressions(None).check();
}

#[test]
#[ignore = "slow"]
fn guided_search_finds_nothing() {
    let loaded = load_text(SWARM.as_bytes(), &Request::of("guided"), CATALOG).expect("it is valid");
    let result = Guided::default().runs(3_000).search(&loaded).expect("the search runs");
    let violations = result.counterexample.map(|found| found.record.head.violations);
    assert!(violations.is_none(), "{violations:?}");
}
