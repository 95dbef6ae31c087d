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

/// Two backends that serve 20 requests per second each, and receive 30 together.
const POOL: &str = "protocol = 'load-balancing'\nduration = '22s'\ncluster.backends = 2\n\
    workload = { rate = '30/s', arrivals = 'constant' }\n\
    load-balancing = { policy = 'round_robin', service_time = '50ms', client.timeout = '30s' }";

/// Whether each expectation holds on `POOL`, and what the first measured.
fn pool(set: &[&str]) -> (Vec<Option<bool>>, String) {
    let mut found = of_text(POOL, set).expectations;
    (found.iter().map(|one| one.holds).collect(), found.remove(0).measured)
}

#[test]
fn recovery_includes_draining_a_backlog() {
    // A wait of 3 s shrinks by a quarter of a second each second, so it takes 8 s to reach 1 s.
    let fault = "fault=[{ at = '3s', for = '4s', freeze = 'backends' }]";
    let bounds = "expect=[{ recovered_within = '7500ms' }, { recovered_within = '9s' }]";
    let (holds, measured) = pool(&[fault, bounds]);
    assert_eq!(holds, [Some(false), Some(true)], "{measured}");
    assert!(measured.ends_with("waited over 1s"), "{measured}");
    let (holds, measured) = pool(&[fault, bounds, "duration=13s"]);
    assert_eq!(holds, [None, None], "{measured}");
    for stop in ["workload.stop=6s", "workload.stop=8s"] {
        assert_eq!(pool(&[fault, bounds, stop]).0, [Some(true); 2]);
    }
    let lasting = fault.replace(']', ", { at = '3s', slow = { nodes = 'n1', step = '1us' } }]");
    assert_eq!(pool(&[&lasting, bounds]).0, [Some(false), Some(true)]);
}

#[test]
fn the_recovery_time_does_not_depend_on_its_bound() {
    let fault = "fault=[{ at = '3s', for = '1s', freeze = 'backends' }]";
    let bounds = "expect=[{ recovered_within = '200ms' }, { recovered_within = '9s' }]";
    let found = of_text(POOL, &[fault, bounds]).expectations;
    assert_eq!([found[0].holds, found[1].holds], [Some(false), Some(true)]);
    assert_eq!(found[0].measured, found[1].measured);
}

#[test]
fn a_small_share_of_lasting_failures_is_no_recovery() {
    let set = |fault| {
        let client = "load-balancing.client={ timeout = '1s', retries = 0 }";
        let bound = "expect=[{ recovered_within = '2s' }]";
        pool(&["cluster.backends=12", "workload.rate=60/s", client, bound, fault]).0
    };
    assert_eq!(set("fault=[{ at = '10s', crash = 'n1' }]"), [Some(false)]);
    assert_eq!(set("fault=[{ at = '300ms', crash = 'n1' }]"), [None], "the baseline is too short");
    assert_eq!(set("fault=[{ at = '10s', crash = 'n1', restart_after = '3s' }]"), [Some(true)]);
}

#[test]
fn a_slow_service_recovers_to_its_own_latency() {
    let slow = ["network.latency=600ms", "expect=[{ recovered_within = '4s' }]"];
    for at in ["1s", "8s"] {
        let fault = format!("fault=[{{ at = '{at}', for = '200ms', freeze = 'backends' }}]");
        let (holds, measured) = pool(&[slow[0], slow[1], &fault]);
        assert_eq!(holds, [Some(true)], "{measured}");
    }
}

#[test]
fn an_outage_that_outlasts_the_workload_is_undecided() {
    let head = |stop, lasts| {
        let fault = format!("fault=[{{ at = '5s', crash = 'n1' {lasts} }}]");
        let client = "load-balancing.client={ timeout = '1s', retries = 0 }";
        let bound = "expect=[{ unavailable_at_most = '3s' }]";
        of_text(POOL, &["cluster.backends=1", "workload.rate=10/s", client, bound, stop, &fault])
    };
    assert_eq!(head("workload.stop=6s", "").verdict, RunVerdict::Inconclusive);
    assert_eq!(head("workload.stop=9s", "").verdict, RunVerdict::Fail);
    assert_eq!(head("workload.stop=9s", ", restart_after = '1s'").verdict, RunVerdict::Pass);
    let idle = head("workload.stop=4s", "");
    assert_eq!(idle.expectations[0].measured, "nothing was called after the fault at 5s");
    assert!(idle.headline().contains("a fault began after the last operation"));
}

#[test]
fn a_slowly_growing_queue_is_an_overload() {
    let is_overloaded = |rate| of_text(POOL, &[rate]).headline().contains("overloaded");
    assert_eq!(["workload.rate=39/s", "workload.rate=44/s"].map(is_overloaded), [false, true]);
}

#[test]
fn a_job_that_never_kept_up_is_overloaded() {
    let is_overloaded = |cost| {
        let text = format!(
            "protocol = 'dataflow'\nduration = '20s'\n[dataflow.operators]\nin.source.every = '20ms'\n\
             out = {{ from = ['in'], sink = 'plain', cost = '{cost}' }}"
        );
        of_text(&text, &[]).headline().contains("behind its input")
    };
    assert_eq!(["19ms", "25ms"].map(is_overloaded), [false, true]);
}

#[test]
fn a_short_backlog_that_never_drains_is_in_the_headline() {
    let warns = |rate| {
        let fault = "fault=[{ at = '3s', for = '600ms', freeze = 'backends' }]";
        let head = of_text(POOL, &[rate, fault, "expect=[{ recovered_within = '5s' }]"]);
        head.headline().contains("latency stayed raised")
    };
    assert_eq!(["workload.rate=30/s", "workload.rate=40/s"].map(warns), [false, true]);
}

#[test]
fn stalled_users_leave_a_latency_bound_undecided() {
    let set = ["workload={ users = 2, think = '0s' }", "expect=[{ p95_at_most = '1s' }]"];
    assert_eq!(pool(&set).0, [Some(true)]);
    assert_eq!(pool(&[set[0], set[1], "fault=[{ at = '5s', freeze = 'backends' }]"]).0, [None]);
}

#[test]
fn progress_allows_an_ordinary_wait_but_no_unseen_outage() {
    let progress = "expect=[{ progress = true }]";
    let slow = ["workload.rate=15/m", "load-balancing.service_time=3s", "duration=30s", progress];
    assert_eq!(pool(&slow).0, [Some(true)]);
    let late = "fault=[{ at = '5s', crash = 'backends' }]";
    assert_eq!(pool(&["workload.stop=4s", late, progress]).0, [None]);
}

#[test]
fn a_success_before_a_stall_or_a_growing_queue_is_no_recovery() {
    let bound = "expect=[{ recovered_within = '1s' }]";
    let users = "workload={ users = 2, think = '10ms' }";
    assert_eq!(pool(&[bound, users, "fault=[{ at = '5s', freeze = 'n1' }]"]).0, [Some(false)]);
    let slow = "fault=[{ at = '5s', slow = { nodes = 'n1', step = '75ms' } }]";
    assert_eq!(pool(&[bound, slow]).0, [None]);
}
