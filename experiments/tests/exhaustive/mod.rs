//! Tests the exhaustive search on small models.

mod reference;
mod relay;

use rehearsal_experiments::exhaustive::{self, Error, ModelCheckReport, Options, explore};
use rehearsal_experiments::prelude::{Entry, Loaded, Request, RunVerdict, load_text};
use relay::Relay;

static HASHED: Entry = Entry::explorable::<Relay<true>>();
static OPAQUE: Entry = Entry::explorable::<Relay<false>>();

const BASE: &str = "protocol = 'relay'\nduration = '1s'\ncluster.peers = 2\n\
                    relay = { by = 'monitor', forbidden = 'x' }\nexhaustive = { timers = 0, crashes = 0 }";
const CALLS: &str = "workload.rate=1/s expect=[{linearizable=true}] exhaustive.concurrency=2";

fn load(entry: Entry, settings: &str) -> Loaded {
    let set: Vec<String> = settings.split_whitespace().map(str::to_owned).collect();
    let request = Request { set: &set, ..Request::of("test") };
    load_text(BASE.as_bytes(), &request, &[entry]).unwrap_or_else(|report| panic!("{report}"))
}

fn run_with(settings: &str, change: impl FnOnce(&mut Options)) -> ModelCheckReport {
    let mut options = Options::default();
    change(&mut options);
    explore(&load(HASHED, settings), &options).unwrap_or_else(|error| panic!("{error}"))
}

fn run(settings: &str) -> ModelCheckReport {
    run_with(settings, |_| {})
}

fn steps(report: &ModelCheckReport) -> Option<usize> {
    assert_ne!(report.verdict, RunVerdict::Inconclusive, "{report}");
    report.counterexample.as_ref().map(|found| found.steps)
}

/// Asserts that the model checker and the reference search agree, and returns the length of the
/// shortest counterexample.
fn compare(entry: Entry, settings: &str) -> Option<usize> {
    let loaded = load(entry, settings);
    let report = explore(&loaded, &Options::default()).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(steps(&report), reference::shortest(&loaded, report.bounds), "{settings}");
    steps(&report)
}

#[test]
#[ignore = "full tier"]
fn deduplication_changes_no_verdict_of_an_invariant() {
    for (settings, reachable, unreachable) in [
        ("", "ab ba", "aa"),
        ("exhaustive.timers=2", "abt bat tbta", "ttt"),
        ("exhaustive.duplicates=1", "aba baa", "aabb"),
        ("relay.action=log", "abAB baB bBa", "abB"),
        ("relay.action=log exhaustive.crashes=1", "ab0 abA1 baBA2 a0b", "ab1"),
    ] {
        for forbidden in reachable.split(' ').chain([unreachable]) {
            let settings = format!("{settings} relay.forbidden='{forbidden}'");
            let found = compare(HASHED, &settings);
            assert_eq!(found.is_none(), forbidden == unreachable, "{settings}");
            assert_eq!(compare(OPAQUE, &settings), found);
            assert_eq!(compare(HASHED, &format!("{settings} relay.by=closure")), found);
            compare(HASHED, &format!("{settings} relay.by=state"));
        }
    }
}

/// A read of an old value leads to the same node states whether or not it overlaps the write, so
/// deduplication must distinguish the histories.
#[test]
#[ignore = "full tier"]
fn deduplication_changes_no_verdict_of_a_history() {
    assert_eq!(compare(HASHED, CALLS), Some(5));
    assert_eq!(compare(HASHED, &format!("{CALLS} cluster.peers=1")), None);
    assert_eq!(compare(HASHED, &format!("{CALLS} cluster.peers=1 exhaustive.crashes=1")), Some(7));
}

#[test]
fn hashing_a_monitor_merges_orders_of_events() {
    // There is one state before boot. If the invariant's monitor is hashed, the other states are
    // the 4 subsets of the two messages. Otherwise they are the 5 possible delivery sequences.
    let states = |entry| exhaustive::check(BASE, &[entry]).statistics.states;
    assert_eq!([HASHED, OPAQUE].map(states), [1 + 4, 1 + 5]);
}

#[test]
fn fifo_links_keep_their_order_and_lose_a_bounded_number() {
    for fifo in ["network.order=fifo", "network.link=[{from='n2',to='n1',order='fifo'}]"] {
        let find = |settings| steps(&run(&format!("{fifo} {settings}")));
        assert_eq!(find("relay.forbidden=ba"), None);
        assert_eq!(find("relay.forbidden=aab network.duplicate=0.1"), Some(4));
        assert_eq!(find("relay.forbidden=aba network.duplicate=0.1"), None);
        let gap = "relay.forbidden=b relay.action=exit";
        assert_eq!(steps(&run(&format!("{fifo} {gap}"))), None);
        assert_eq!(steps(&run(&format!("{fifo} {gap} network.loss=0.1"))), Some(3));
    }
}

#[test]
fn panics_exits_random_choices_and_node_settings_are_replayed() {
    let found = run("node.n1.relay.action=panic").counterexample.unwrap();
    assert_eq!((found.violation.property.as_str(), found.steps), ("panicked", 2));
    assert_eq!(steps(&run("node.n2.relay.action=panic")), None);
    assert_eq!(steps(&run("relay.action=exit relay.forbidden=a0b")), None);
    assert_eq!(steps(&run("relay.action=exit relay.forbidden=a0b exhaustive.crashes=1")), Some(4));
    assert_eq!(steps(&run("relay.by=state relay.forbidden=''")), Some(1));
    assert_eq!(steps(&run(r#"relay.forbidden=a relay.action="two\u0020words""#)), Some(2));
    let pick =
        |digit| compare(HASHED, &format!("seed=7 relay.action=pick relay.forbidden=b{digit}"));
    assert!((0..10).filter_map(pick).any(|steps| steps == 3), "the second choice differs");
    assert!(run("seed=7 relay.action=pick").to_string().contains("fixed by seed 7"));
}

#[test]
fn a_search_that_leaves_something_unchecked_is_inconclusive() {
    for (settings, reason) in [
        ("relay.by=none", "nothing was checked"),
        ("expect=[{closure=true}]", "`closure` is expected"),
        (&format!("{CALLS} exhaustive.calls=0"), "`linearizable` is expected"),
        ("expect=[{metric.crashes={max=0}}]", "is not checked"),
        ("expect=[{violates='monitor'}]", "is not checked"),
        ("fault=[{at='1ms',crash='n1'}]", "`fault` is not modelled"),
        ("node.n2.disk.torn=0.5", "`node.n2.disk.torn` is not modelled"),
        ("network.refuse=true", "`network.refuse` is not modelled"),
    ] {
        let report = run(settings);
        assert_eq!(
            (report.verdict, report.exhausted),
            (RunVerdict::Inconclusive, true),
            "{settings}"
        );
        assert!(report.inconclusive.concat().contains(reason), "{report}");
    }
    assert_eq!(
        run("disk.torn=0 network.refuse=false network.latency=5ms").verdict,
        RunVerdict::Pass
    );
}

#[test]
fn limits_make_a_search_inconclusive() {
    let shallow = |depth| run_with("relay.forbidden=ab", |options| options.max_depth = Some(depth));
    assert_eq!(steps(&shallow(3)), Some(3));
    let small = run_with("cluster.peers=20", |options| options.max_memory = 1 << 20);
    assert!(small.statistics.memory_bytes < 5 << 18, "{small}");
    for report in [shallow(2), small] {
        assert_eq!((report.verdict, report.exhausted), (RunVerdict::Inconclusive, false));
    }
}

#[test]
fn the_state_limit_stops_only_a_larger_search() {
    let limited = |settings, limit| run_with(settings, |options| options.max_states = Some(limit));
    let whole = run("");
    assert_eq!(limited("", whole.statistics.states), whole);
    let report = limited("cluster.peers=20", 5_000);
    assert_eq!((report.verdict, report.exhausted), (RunVerdict::Inconclusive, false));
    assert_eq!(report.inconclusive, ["the state limit was reached"]);
    assert!((5_001..7_000).contains(&report.statistics.states), "{report}");
}

#[test]
#[ignore = "full tier"]
fn the_report_is_the_same_for_any_number_of_threads() {
    let settings = "cluster.peers=10 relay.forbidden=ababababa";
    let [one, three] = [1, 3].map(|jobs| run_with(settings, |options| options.jobs = jobs));
    assert!(one.statistics.states > 200_000, "too few states to start threads: {one}");
    assert_eq!(steps(&one), Some(10));
    assert_eq!(one, three);
}

#[test]
fn connections_are_refused() {
    let loaded = load(HASHED, "network.connections=true");
    assert_eq!(explore(&loaded, &Options::default()), Err(Error::Connections));
}

#[test]
fn a_protocol_must_opt_in() {
    let loaded = load(Entry::of::<Relay<true>>(), "");
    assert_eq!(explore(&loaded, &Options::default()), Err(Error::NotExplorable("relay")));
}

#[test]
#[should_panic(expected = "deliver n2->n1 Letter#2")]
fn check_panics_with_the_counterexample() {
    exhaustive::check(&BASE.replace("'x'", "'b'"), &[HASHED]);
}
