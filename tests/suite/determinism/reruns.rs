//! Threads, tracing, lockstep execution and checkers do not change a run.

use std::thread;

use rehearsal::scenarios::Loaded;
use rehearsal::sim::catalog::Entry;
use rehearsal::sim::plan::{Expect, Expectation, Plan, RunOptions};
use rehearsal::sim::record::Record;
use rehearsal::sim::time::Span;

use crate::suite::support::{bundled, plan_of, run, untraced};

const SEED: u64 = 1;

/// Runs all checks of this module on a scenario's first matrix point. `record` is an untraced run
/// of that point.
pub(crate) fn check(name: &str, loaded: &Loaded, record: &Record) {
    // Loaded again, so that the two runs share only the scenario's text.
    let reloaded = bundled(name, &[]).swap_remove(0);
    let repeated = thread::scope(|scope| {
        let thread = thread::Builder::new().stack_size(512 << 10).name("other".to_owned());
        thread.spawn_scoped(scope, || run(&reloaded, record.head.seed)).unwrap().join().unwrap()
    });
    assert_eq!(*record, repeated, "{name}: on another thread");
    check_tracing(loaded);
    check_lockstep(loaded, 300);
    check_observers(loaded);
}

/// The first five seconds of a scenario, because tracing is slow.
fn shortened(loaded: &Loaded) -> Plan {
    let mut plan = plan_of(loaded, SEED).into_owned();
    plan.duration = plan.duration.min(Span::secs(5));
    plan
}

fn check_tracing(loaded: &Loaded) {
    let (name, entry, plan) = (&loaded.name, &loaded.entry, &shortened(loaded));
    let quiet = (entry.run)(plan, SEED, &RunOptions::QUIET);
    let traced = (entry.run)(plan, SEED, &RunOptions::TRACED);
    assert!(!traced.trace.is_empty(), "{name}: the trace is empty");
    assert_eq!(traced.trace.violated_invariant(&traced.head.messages), None, "{name}: causality");
    assert_eq!(quiet, untraced(traced), "{name}: with a trace");
    let windowed = (entry.run)(plan, SEED, &RunOptions { trace_rows: 10, ..RunOptions::QUIET });
    assert_eq!(quiet, untraced(windowed), "{name}: with a trace of ten rows");
}

fn check_lockstep(loaded: &Loaded, trace_rows: usize) {
    let (name, plan) = (&loaded.name, shortened(loaded));
    let watch = RunOptions { trace_rows, ..RunOptions::QUIET };
    let lockstep = (loaded.entry.twins)(&plan, SEED, &watch)
        .unwrap_or_else(|divergence| panic!("{name}: {divergence:?}"));
    assert_eq!((loaded.entry.run)(&plan, SEED, &watch), lockstep, "{name}: in lockstep");
    assert_eq!(lockstep.trace.is_empty(), trace_rows == 0, "{name}");
}

/// Returns expectations that enable every checker: linearizability, progress, and each of the
/// protocol's invariants and metrics.
fn all_expectations(entry: &Entry) -> Vec<Expectation> {
    let invariants = (entry.invariants)().into_iter().map(|one| Expect::Holds(one.name.to_owned()));
    let metric = |name: &&str| Expect::Metric { name: (*name).to_owned(), min: Some(0), max: None };
    [Expect::Linearizable, Expect::Progress]
        .into_iter()
        .chain(invariants)
        .chain(entry.metrics.iter().map(metric))
        .map(|expect| Expectation { text: "observer".to_owned(), expect, during: None })
        .collect()
}

fn check_observers(loaded: &Loaded) {
    let (name, mut plan) = (&loaded.name, shortened(loaded));
    plan.expectations.clear();
    let plain = (loaded.entry.run)(&plan, SEED, &RunOptions::TRACED);
    plan.expectations = all_expectations(&loaded.entry);
    let watch = RunOptions { progress: Some(|_| ()), ..RunOptions::TRACED };
    let mut observed = (loaded.entry.run)(&plan, SEED, &watch);
    assert!(observed.head.expectations.len() >= 2, "{name}: nothing was checked");
    assert_eq!(observed.trace, plain.trace, "{name}: with checkers");
    observed.head.verdict = plain.head.verdict;
    observed.head.expectations.clone_from(&plain.head.expectations);
    observed.head.violations.clone_from(&plain.head.violations);
    assert!(observed.head.counters().eq(plain.head.counters()), "{name}: with checkers");
    observed.head.metrics.clone_from(&plain.head.metrics); // the evidence differs
    assert_eq!(untraced(observed), untraced(plain), "{name}: with checkers");
}

#[test]
fn lockstep_works_without_a_trace() {
    check_lockstep(&bundled("ping/lossy", &[])[0], 0);
}
