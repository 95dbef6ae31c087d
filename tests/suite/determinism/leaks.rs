//! Tests the determinism checks on a protocol that leaks nondeterminism on purpose.
//!
//! Each leak is detected by two runs in lockstep, by a run on another thread or by an earlier run.
//! Each part of the comparison is shown to be necessary by a leak that only it detects.
//! `tests/cli/leaks.rs` tests the same leaks through the command line.

#[path = "../../../examples/leaks/leaky.rs"]
mod leaky;

use crate::suite::support::plan_of;
use std::thread;

use leaky::ENTRY;
use rehearsal::scenarios::{Loaded, Request, load_text};
use rehearsal::sim::divergence::Divergence;
use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::Record;

fn loaded(leak: &str, into: &str) -> Loaded {
    let text = format!(
        "protocol = \"leaky\"\nduration = \"1s\"\n[leaky]\nleak = \"{leak}\"\ninto = \"{into}\"\n\
         [workload]\nrate = \"20/s\"\n"
    );
    load_text(text.as_bytes(), &Request::of("a leak"), &[ENTRY])
        .unwrap_or_else(|report| panic!("{}", report.render(false)))
}

fn run(loaded: &Loaded, watch: &RunOptions) -> Record {
    (loaded.entry.run)(&plan_of(loaded, 1), 1, watch)
}

fn lockstep_divergence(loaded: &Loaded) -> Option<Divergence> {
    (loaded.entry.twins)(&plan_of(loaded, 1), 1, &RunOptions::TRACED)
        .err()
        .map(|divergence| *divergence)
}

/// The leaks that differ between two runs in lockstep on one thread.
const LOCKSTEP_LEAKS: [&str; 5] = ["hash-order", "instant", "system-time", "address", "counter"];

#[test]
fn lockstep_runs_diverge_at_the_first_leak() {
    for leak in LOCKSTEP_LEAKS {
        let divergence = lockstep_divergence(&loaded(leak, "contents"))
            .unwrap_or_else(|| panic!("{leak} was not detected"));
        println!("{leak}: event {:?} on node {:?}", divergence.event, divergence.node);
        // The divergence is reported at exactly the first step that reads the leak: when n2, whose
        // timer fires first, sends its sixth number.
        assert_eq!(divergence.node, Some(1), "{leak}");
        let [first] = &divergence.first.rows[..] else { panic!("one row differs: {divergence:?}") };
        let [second] = &divergence.second.rows[..] else {
            panic!("one row differs: {divergence:?}")
        };
        assert_eq!((&first.address, first.at_ns), (&second.address, second.at_ns), "{leak}");
        assert!(
            first.address.ends_with("->n3 Number#6") && first.text != second.text,
            "{divergence:?}"
        );
        assert_eq!(divergence.common.len(), 10, "{leak}: the last common rows");
        assert_eq!(divergence.common[9].text, "timer Next fires", "{leak}: the last common event");
        assert_eq!(divergence.at_ns, first.at_ns);
    }
}

/// These leaks only change message contents, which the digest does not cover. Detecting them
/// requires comparing trace rows.
#[test]
fn a_leak_into_message_contents_needs_the_trace_comparison() {
    for leak in LOCKSTEP_LEAKS {
        let loaded = loaded(leak, "contents");
        assert_eq!(run(&loaded, &RunOptions::QUIET), run(&loaded, &RunOptions::QUIET), "{leak}");
    }
}

/// A leaked thread ID is the same for all runs on one thread, even in lockstep. Detecting it
/// requires a run on another thread.
#[test]
fn a_thread_id_leak_needs_a_run_on_another_thread() {
    let loaded = loaded("thread", "contents");
    let here = run(&loaded, &RunOptions::TRACED);
    assert_eq!(Divergence::between(&here, &run(&loaded, &RunOptions::TRACED)), None);
    assert_eq!(lockstep_divergence(&loaded), None);
    let there = thread::scope(|scope| {
        scope.spawn(|| run(&loaded, &RunOptions::TRACED)).join().expect("nothing panics")
    });
    let divergence = Divergence::between(&here, &there).expect("runs on different threads diverge");
    assert_ne!(divergence.first.rows[0].text, divergence.second.rows[0].text);
}

/// Once a run has filled a global cache, later runs agree with each other. Detecting the leak
/// requires comparing them with that first run.
#[test]
fn a_cache_leak_needs_a_comparison_with_the_first_run() {
    let loaded = loaded("cache", "contents");
    let first = run(&loaded, &RunOptions::TRACED);
    let lockstep = (loaded.entry.twins)(&plan_of(&loaded, 1), 1, &RunOptions::TRACED)
        .expect("lockstep runs agree");
    let divergence = Divergence::between(&first, &lockstep).expect("the first run differs");
    assert_eq!(divergence.node, Some(1));
}

/// This leak changes only a metric. The trace and the digest stay the same.
#[test]
fn a_leak_into_a_metric_needs_the_metric_comparison() {
    let loaded = loaded("counter", "metric");
    let (a, b) = (run(&loaded, &RunOptions::TRACED), run(&loaded, &RunOptions::TRACED));
    assert_eq!((&a.trace, &a.head.digest), (&b.trace, &b.head.digest));
    let fact = lockstep_divergence(&loaded).expect("the counter is compared").first.fact;
    assert!(fact.starts_with("the metric leaked is "), "{fact}");
    let fact = Divergence::between(&a, &b).expect("the records differ").first.fact;
    assert!(fact.starts_with("metrics.leaked is "), "{fact}");
}

/// This leak changes only the digest. The trace and the metrics stay the same.
#[test]
fn a_leak_into_the_digest_needs_the_digest_comparison() {
    let loaded = loaded("counter", "digest");
    let (a, b) = (run(&loaded, &RunOptions::TRACED), run(&loaded, &RunOptions::TRACED));
    assert_eq!((&a.trace, &a.head.metrics), (&b.trace, &b.head.metrics));
    let divergence = lockstep_divergence(&loaded).expect("digests are compared");
    assert_eq!((divergence.event, divergence.node), (Some(33), Some(1)));
    let facts = [divergence.first.fact, divergence.second.fact];
    assert!(facts.iter().all(|fact| fact.starts_with("the digest is ")), "{facts:?}");
    let fact = Divergence::between(&a, &b).expect("the records differ").first.fact;
    assert!(fact.starts_with("the digest is "), "{fact}");
}

/// This leak changes only a node's status. The trace, the digest and the metrics stay the same.
#[test]
fn a_leak_into_node_status_needs_the_status_comparison() {
    let loaded = loaded("counter", "rank");
    let (a, b) = (run(&loaded, &RunOptions::TRACED), run(&loaded, &RunOptions::TRACED));
    assert_eq!((&a.trace, &a.head), (&b.trace, &b.head));
    let fact = lockstep_divergence(&loaded).expect("node status is compared").second.fact;
    assert!(fact.starts_with("n2 is member in epoch "), "{fact}");
    let fact = Divergence::between(&a, &b).expect("the records differ").first.fact;
    assert!(fact.starts_with("standings["), "{fact}");
}

/// A leak into a timer's delay leaves no trace row when the timer is set. It is detected when the
/// timer fires.
#[test]
fn a_leak_into_a_delay_is_detected_when_the_timer_fires() {
    let divergence = lockstep_divergence(&loaded("counter", "delay"))
        .expect("the timer fires at a different time");
    let facts = [divergence.first.fact, divergence.second.fact];
    assert!(facts.iter().all(|fact| fact.contains("a timer fires on n2")), "{facts:?}");
    assert_ne!(facts[0], facts[1]);
}

#[test]
#[ignore = "full tier"]
fn lockstep_runs_agree_without_a_leak() {
    for into in ["contents", "digest", "delay", "metric", "rank", "panic"] {
        let loaded = loaded("nothing", into);
        for seed in 0..20 {
            let traced = (loaded.entry.run)(&plan_of(&loaded, seed), seed, &RunOptions::TRACED);
            let lockstep = (loaded.entry.twins)(&plan_of(&loaded, seed), seed, &RunOptions::TRACED);
            assert_eq!(lockstep.expect("lockstep runs agree"), traced, "{into}, seed {seed}");
        }
    }
}
