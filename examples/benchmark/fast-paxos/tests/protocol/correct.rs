//! The protocol passes generated scenarios when no bug is enabled.

use benchmark_fast_paxos::FastPaxos;
use rehearsal_experiments::authoring::*;
use rehearsal_experiments::explore::Guided;

static CATALOG: &[Entry] = &[Entry::of::<FastPaxos>()];

const SWARM: &str = r#"
protocol = "fast-paxos"
duration = "9s"
heal = "3s"
workload = { rate = "40/s", keys = 5 }
swarm = { sizes = [5], roles = ["clients"], without = ["damage"] }
expect = [{ linearizable = true }]
"#;

#[test]
fn generated_scenarios_pass() {
    Scenarios::of::<FastPaxos>().regressions(None).check();
}

#[test]
#[ignore = "slow"]
fn guided_search_finds_no_violation() {
    let loaded = load_text(SWARM.as_bytes(), &Request::of("swarm"), CATALOG).expect("a scenario");
    let result = Guided::default().runs(2_000).search(&loaded).expect("the search runs");
    if let Some(found) = result.counterexample {
        panic!("{:?}", found.record.head.violations);
    }
}
