use rehearsal::exhaustive;
use two_phase_commit::ENTRY;

const SCENARIO: &str = r#"
    protocol = "two-phase-commit"
    duration = "1s"
    cluster.participants = 2
    exhaustive = { timers = 1, crashes = 1 }
"#;

#[test]
fn every_execution_is_atomic() {
    assert_eq!(exhaustive::check(SCENARIO, &[ENTRY]).checked, ["atomicity"]);
}

#[test]
#[should_panic(expected = "violated: atomicity")]
fn announcing_before_logging_is_found() {
    exhaustive::check(&format!("{SCENARIO}bug = 'announce-before-logging'"), &[ENTRY]);
}
