use rehearsal::essentials::*;
use two_phase_commit::ENTRY;

#[test]
#[ignore = "full tier"]
fn transactions_are_atomic() {
    let coverage = Scenarios::new(ENTRY).try_check().unwrap_or_else(|failure| panic!("{failure}"));
    assert!(coverage.is_complete(), "{coverage}");
}

#[test]
#[ignore = "full tier"]
fn announcing_before_logging_is_found() {
    for seed in 0..10 {
        let test = Scenarios::new(ENTRY).bug("announce-before-logging").seed(seed);
        let failure = test.try_check().unwrap_err();
        assert!(failure.contains("violated: atomicity"), "{failure}");
        let chain = failure.split_once("causal chain:").unwrap().1.split_once("\n\n").unwrap().0;
        let steps = ["), true)", "losing", "restarts", "), false)", "commit: false"];
        let positions = steps.map(|step| chain.find(step).expect(chain));
        assert!(positions.is_sorted() && chain.contains("commit: true"), "{chain}");
        println!("generator seed {seed}: {}", failure.lines().next().unwrap());
    }
}

#[test]
#[ignore = "full tier"]
fn sparing_the_coordinator_hides_the_bug_and_is_reported() {
    let test = Scenarios::new(ENTRY).bug("announce-before-logging").spare("coordinators");
    assert_eq!(test.cases(32).try_check().unwrap().missed_roles, ["coordinators"]);
}
