//! Tests the faults that the scenario generators inject, and the coverage gaps that they report.

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use rehearsal_experiments::authoring::*;
use rehearsal_experiments::prop::FirstRoleScenarios;

use crate::authoring::poll::POLL;

fn scenarios() -> Scenarios {
    Scenarios::new(POLL[0]).regressions(None)
}

#[test]
#[ignore = "full tier"]
fn every_role_and_fault_kind_is_covered_by_default() {
    let coverage = scenarios().role("servers", 2..=5).role("clients", 0..=2).try_check().unwrap();
    let text = coverage.to_string();
    let gaps = "\n  message kinds never delivered: Cancelled\n  invariants never exercised: small";
    assert!(text.starts_with("poll: 128 generated scenarios passed in "), "{text}");
    assert!(text.ends_with(&format!("% did useful work{gaps}")), "{text}");
    assert!(!coverage.is_complete());
}

#[test]
#[ignore = "full tier"]
fn exclusions_are_reported() {
    let coverage = scenarios().spare("clients").without(FaultKind::Loss).try_check().unwrap();
    assert_eq!(coverage.missed_roles, ["clients"]);
    // Crashes during a sync are generated, but servers never write.
    assert_eq!(coverage.missed_faults, [FaultKind::CrashDuringSync, FaultKind::Loss]);
    let coverage = scenarios().max_faults(0).cases(2).try_check().unwrap();
    assert_eq!((coverage.missed_roles.len(), coverage.missed_faults.len()), (2, 9));
}

#[test]
#[should_panic(expected = "unknown role `client`")]
fn sparing_an_unknown_role_is_an_error() {
    scenarios().spare("client").check();
}

#[test]
fn a_test_that_checks_nothing_fails() {
    for test in [scenarios().cases(0), scenarios().cases(2).role("clients", 0..=0)] {
        assert!(test.try_check().unwrap_err().starts_with("inconclusive: nothing was checked"));
    }
}

#[test]
#[ignore = "full tier"]
fn a_failure_is_saved_and_replayed() {
    let folder = tempfile::tempdir().unwrap();
    let test = scenarios().regressions(Some(folder.path().to_owned()));
    let failure = test.clone().tables("[poll]\nquorum = 1").try_check().unwrap_err();
    assert!(failure.starts_with("generated scenario 1 failed"), "{failure}");
    assert!(test.try_check().unwrap_err().contains("poll-enough-votes.toml fails again"));
}

/// A register that a client keeps only in memory, so that a client crash loses it.
#[derive(Clone, Debug)]
struct Volatile(Option<u64>);
message!(Volatile);

impl Protocol for Volatile {
    declare!("volatile", Role = ClientServer, Service = RegisterService, Message = Volatile);

    fn boot(_: Boot<'_, Self>, _: &mut Effects<'_, Self>) -> Self {
        Volatile(None)
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        let Input::Call { id, operation } = input else { return };
        let reply;
        (self.0, reply) = RegisterService::apply(&self.0, &operation);
        fx.reply(id, reply);
    }
}

#[test]
#[ignore = "full tier"]
fn the_first_role_generator_reports_the_role_that_it_misses() {
    let entry = Entry::of::<Volatile>();
    let first_role =
        FirstRoleScenarios::of("volatile").role("clients", 1..=1).cases(32).without_regressions();
    let coverage = first_role.coverage(&[entry]).unwrap();
    assert_eq!(coverage.missed_roles, ["clients"]);
    assert_eq!(
        coverage.missed_faults,
        [FaultKind::CrashAfterSend, FaultKind::CrashDuringSync, FaultKind::DiskStall]
    );
    assert_eq!(coverage.missed_messages, ["Volatile"]);
    let test = Scenarios::new(entry).role("clients", 1..=1).regressions(None);
    assert!(test.try_check().unwrap_err().contains("violated: linearizable"));
}

#[test]
fn a_service_can_ask_for_a_closed_loop() {
    for starts_closed in [false, true] {
        let entry = Entry { starts_closed, ..Entry::of::<Volatile>() };
        let tree = Scenarios::new(entry).strategy().new_tree(&mut TestRunner::deterministic());
        let text = tree.unwrap().current().toml;
        assert_eq!(text.contains("users = 4"), starts_closed, "{text}");
        assert!(load_text(text.as_bytes(), &Request::of("test"), &[entry]).is_ok(), "{text}");
    }
}
