//! Property tests of the four main systems, small enough for the quick tier.

use std::cell::Cell;

use proptest::test_runner::{Config, TestRunner};
use rehearsal::authoring::{RunVerdict, Scenarios};
use rehearsal::protocols::catalog::CATALOG;

use crate::suite::support::{from_text, run};

fn scenarios(protocol: &str) -> Scenarios {
    Scenarios::new(*CATALOG.iter().find(|entry| entry.name == protocol).unwrap())
}

/// Asserts that no generated scenario fails, and that the same scenarios detect a planted bug.
#[track_caller]
fn check(scenarios: &Scenarios, bug: &str) {
    let cases = std::env::var("PROPTEST_CASES").map_or(12, |cases| cases.parse().unwrap());
    let config = Config { cases, failure_persistence: None, ..Config::default() };
    let is_detected = Cell::new(false);
    let result = TestRunner::new(config).run(&scenarios.strategy(), |scenario| {
        let run = |text: &str| run(&from_text("generated.toml", text), scenario.seed).head;
        let head = run(&scenario.toml);
        proptest::prop_assert_eq!(head.violations, []);
        if !is_detected.get() && head.verdict == RunVerdict::Pass {
            let planted = run(&format!("bug = '{bug}'\n{}", scenario.toml));
            is_detected.set(planted.verdict == RunVerdict::Fail);
        }
        Ok(())
    });
    result.unwrap_or_else(|failure| panic!("{failure}"));
    assert!(is_detected.get(), "no scenario detects {bug}");
}

#[test]
fn raft_is_linearizable() {
    check(&scenarios("raft"), "term-not-persisted");
}

#[test]
fn paxos_chooses_one_value() {
    check(&scenarios("paxos"), "proposer-ignores-values");
}

#[test]
fn a_load_balancer_accounts_for_every_request() {
    let settings = "[load-balancing]\ndemand = '1ms..50ms'\ntimeout = '200ms'";
    let test = scenarios("load-balancing").tables(settings).expect("requests_add_up = true");
    check(&test, "place-not-given-back");
}

#[test]
fn checkpoint_recovery_gives_each_result_once() {
    let job = "[dataflow]
        lease = '1s'
        heartbeat = '200ms'
        heartbeat_timeout = '1s'
        restart.fixed_delay = { attempts = 1_000_000, delay = '200ms' }
        checkpointing.interval = '300ms'
        operators.events.source = { every = '20ms', records = 150, keys = 5 }
        operators.counts = { from = ['events'], sum = {}, parallelism = 2 }
        operators.out = { from = ['counts'], sink = 'transactional' }";
    let test = scenarios("dataflow").tables(job).expect("results_exactly_once = true");
    check(&test, "offset-before-state");
}
