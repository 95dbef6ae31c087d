//! Model-checks the register.

use super::*;

#[test]
fn every_execution_of_two_calls_is_linearizable() {
    let scenario = r#"
        protocol = "abd"
        duration = "1s"
        cluster.peers = 2
        workload.rate = "10/s"
        exhaustive = { calls = 2, crashes = 1, timers = 0 }
        expect = [{ linearizable = true }]
    "#;
    let report = rehearsal::exhaustive::check(scenario, &[CatalogEntry::explorable::<Replica>()]);
    assert_eq!(report.checked, ["linearizable"]);
}
