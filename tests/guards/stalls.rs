//! A stall or an overload is reported as what it is.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::sim::record::{RunSummary, RunVerdict};
use rehearsal::sim::time::Span;

use crate::guards::support::{load, load_text, run};

fn owned(set: &[&str]) -> Vec<String> {
    set.iter().map(|one| (*one).to_owned()).collect()
}

fn of_text(text: &str, set: &[&str]) -> RunSummary {
    run(&load_text(text, &owned(set)).unwrap()).head
}

fn bundled(name: &str, set: &[&str]) -> RunSummary {
    run(&load(name, &owned(set)).unwrap()).head
}

#[test]
fn an_open_breaker_explains_a_stall() {
    let head = of_text(include_str!("cases/services-slow-breaker.toml"), &[]);
    assert_eq!(head.verdict, RunVerdict::Pass);
    assert!(!head.headline().contains("collapse"), "{}", head.headline());
    assert!(head.legally_stuck.unwrap().ends_with("a circuit breaker for api is open"));
}

#[test]
fn queued_requests_have_not_failed() {
    let set = ["workload.rate=45/s", "load-balancing.demand=100ms"];
    let head = of_text(include_str!("cases/load-balancing-overloaded.toml"), &set);
    assert_eq!(head.headline(), "overloaded; operations still queued at the end: 603");
    assert_eq!((head.operations.failed, head.operations.unknown), (0, 603));
}

#[test]
fn servers_that_are_all_apart_do_not_read_like_a_quorum() {
    let text = "protocol = 'raft'\nduration = '3s'\ncluster.servers = 3\nworkload.rate = '5/s'\n\
                topology.places = { a = ['n1', 'clients'], b = ['n2'], c = ['n3'] }";
    let why = of_text(text, &[]).legally_stuck.unwrap();
    assert!(why.ends_with("(n1 and n2 are disconnected from every other server)"), "{why}");
}

#[test]
fn random_backoff_lets_both_proposers_finish() {
    let head = bundled("paxos/duel-with-random-waits", &["duration=60s"]);
    assert_eq!((head.verdict, head.operations.ok), (RunVerdict::Pass, head.operations.called));
}

#[test]
fn a_starved_proposer_does_not_pass() {
    let head = bundled("paxos/duel-with-random-waits", &["workload.stop=10s"]);
    assert_eq!(head.verdict, RunVerdict::Inconclusive);
    assert!(head.pending_beyond_max_latency() > Some(Span::secs(9)));
    let figure = head.key_figures().remove(0);
    assert_eq!((figure.metric.as_str(), figure.value), ("values_decided", 1));
}

#[test]
fn a_violation_names_each_node_once() {
    let text = "protocol = 'paxos'\nduration = '2s'\nbug = 'proposer-ignores-values'\n\
                cluster.proposers = 1\nworkload = { rate = '10/s', keys = 1 }";
    assert_eq!(of_text(text, &[]).violations[0].nodes, ["proposer1"]);
}

#[test]
fn a_test_outlasts_bad_luck_with_a_bare_majority() {
    let text = include_str!("cases/bare-majority-under-loss.toml");
    let head = of_text(text, &[]);
    assert_eq!(head.violations[0].property, "progress");
    assert_eq!(rehearsal::try_check(text, [head.seed], CATALOG), Ok(()));
}
