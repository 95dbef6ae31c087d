//! Property tests of the register, with fixed and generated scenarios.

use proptest::prelude::*;
use rehearsal::prelude::*;
use rehearsal::prop::FirstRoleScenarios;
use rehearsal_outside::{Access, OWN, RegisterService};

#[test]
fn crashes_lose_nothing() {
    rehearsal::check_file("scenarios/crashes.toml", 0..40, OWN);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, failure_persistence: None, ..Default::default() })]

    #[test]
    fn the_register_is_linearizable_under_random_faults(
        clients in 1u32..6,
        loss in 0u32..30,
        duplicate in 0u32..30,
        crash in 100u64..1500,
        down in 1u64..400,
        seed: u64,
    ) {
        let scenario = format!(
            r#"
            title = "Register: random faults"
            protocol = "register"
            duration = "2s"
            cluster.clients = {clients}
            network.loss = 0.{loss:02}
            network.duplicate = 0.{duplicate:02}
            workload.rate = "100/s"
            fault = [{{ at = "{crash}ms", crash = "n1", restart_after = "{down}ms" }}]
            expect = [{{ linearizable = true }}, {{ written_once = true }}]
            "#
        );
        rehearsal::check(&scenario, [seed], OWN);
    }
}

/// The scenario generator for the register. It keeps the single server, because clients contact
/// only the first.
fn scenarios() -> FirstRoleScenarios {
    FirstRoleScenarios::of("register")
        .role("clients", 1..=5)
        .expect("linearizable = true")
        .expect("written_once = true")
        .tables("[register]\ntimeout = \"40ms\"")
}

#[test]
#[ignore = "full tier"]
fn generated_scenarios_pass() {
    scenarios().cases(48).check(OWN);
}

#[test]
#[ignore = "full tier"]
fn the_planted_bug_is_found_and_minimized() {
    let failure = scenarios().bug("writes-again").without_regressions().try_check(OWN).unwrap_err();
    assert!(failure.contains("violated: written_once"), "{failure}");
    assert!(failure.matches("[[fault]]").count() <= 1, "{failure}");
    assert!(failure.contains("clients = 1\n"), "{failure}");
}

#[test]
#[ignore = "full tier"]
fn a_failing_scenario_is_saved_and_replayed() {
    let folder = tempfile::tempdir().unwrap();
    let check = |scenarios: FirstRoleScenarios| scenarios.regressions(folder.path()).try_check(OWN);
    let failure = check(scenarios().bug("writes-again")).unwrap_err();
    let saved = folder.path().join("register-written-once.toml");
    assert!(
        failure.contains(&format!("reproduce: cargo run -- run {}", saved.display())),
        "{failure}"
    );
    let text = std::fs::read_to_string(&saved).unwrap();
    assert!(text.starts_with("# Violates: written_once\n"), "{text}");
    // The saved scenario is replayed even if none are generated, and it passes once the bug is
    // removed.
    let failure = check(scenarios().cases(0)).unwrap_err();
    assert!(failure.contains("register-written-once.toml fails again"), "{failure}");
    std::fs::write(&saved, text.replace("bug = \"writes-again\"\n", "")).unwrap();
    check(scenarios().cases(0)).unwrap();
}

#[test]
fn an_unknown_protocol_is_reported() {
    let failure =
        FirstRoleScenarios::of("registr").without_regressions().try_check(OWN).unwrap_err();
    assert!(failure.contains("registr") && failure.contains("register"), "{failure}");
}

#[test]
fn a_server_without_deduplication_is_caught() {
    let scenario = include_str!("../../scenarios/crashes.toml");
    let planted = format!("bug = \"writes-again\"\n{scenario}");
    let failure = rehearsal::try_check(&planted, 0..10, OWN).unwrap_err();
    assert!(failure.contains("violated: written_once"), "{failure}");
}

#[test]
fn the_models_hints_are_correct() {
    let operations = [Access::Read, Access::Write(1), Access::Write(2)];
    check_model_hints::<RegisterService>(&[3], &operations);
}

#[test]
fn a_reliable_network_needs_no_retries() {
    let text = b"protocol = \"register\"\nduration = \"2s\"\nworkload.rate = \"50/s\"\n";
    let loaded = load_text(text, &Request::of("quiet"), OWN).unwrap();
    for seed in 0..10 {
        let record: Record = (loaded.entry.run)(&loaded.plan, seed, &RunOptions::QUIET);
        assert_eq!(record.head.verdict, RunVerdict::Pass);
        let (sent, called) = (record.head.messages.sent, record.head.operations.called);
        assert!(sent <= 2 * called, "seed {seed}: {sent} messages for {called} calls");
    }
}

#[test]
fn a_property_test_must_exercise_its_expectations() {
    let generated = |invariant| {
        let scenarios =
            FirstRoleScenarios::of("load-balancing").max_faults(0).cases(3).without_regressions();
        scenarios
            .tables("[load-balancing]\npolicy = \"round_robin\"")
            .expect(invariant)
            .try_check(rehearsal::protocols::catalog::CATALOG)
    };
    assert_eq!(generated("turns_are_even = true"), Ok(()));
    let failure = generated("least_is_least = true").unwrap_err();
    assert!(failure.contains("examined nothing in 3 generated scenarios"), "{failure}");
}
