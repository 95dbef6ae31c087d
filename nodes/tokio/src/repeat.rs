//! Compares two runs of one seed, and names the likely source of a difference.

use std::any::TypeId;
use std::collections::BTreeSet;
use std::io::{Write as _, stderr};
use std::sync::Mutex;

use rehearsal_experiments::determinism;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Record, ViolationKind};

use crate::host::lock;
use crate::session::{FOREIGN_THREAD, Verbosity};

/// One seed in this many runs twice.
const INTERVAL: u64 = 16;
/// The number of trace rows searched for the first difference.
const ROWS: usize = 200_000;
/// The number of further runs that must agree before only the first is blamed.
const ATTEMPTS: usize = 6;

const THREAD: &str = "a thread that the program or a library started. Use \
    `tokio::spawn` or `spawn_blocking`";
const PLATFORM: &str = "`HashMap` order, `rand`, `Instant` or `SystemTime`, which are controlled \
    only on Linux with glibc";
const ONCE: &str = "a static that the first run fills, such as a cache or a `LazyLock`, because later \
    runs agree. Pass a cache as an argument, and initialize a `LazyLock` before the test";
const GLOBAL: &str = "state outside the simulation: a static counter or cache, a task ID, \
    `futures::select!`, a hasher seeded by addresses (ahash, foldhash) or `std::fs`";

/// Whether a run is repeated. It depends only on the run, so that every kind of campaign repeats
/// some, and a saved counterexample is repeated again. Both `0..n` and `1..n` include one.
/// A safety violation always counts, because state left by another run can cause it.
pub(crate) fn is_due(Record { head, .. }: &Record) -> bool {
    head.seed % INTERVAL == 1 || head.violations.iter().any(|it| it.kind == ViolationKind::Safety)
}

/// Whether this is the first run of a program in this process, which initializes its statics.
pub(crate) fn is_first<A: 'static>() -> bool {
    static STARTED: Mutex<BTreeSet<TypeId>> = Mutex::new(BTreeSet::new());
    lock(&STARTED).insert(TypeId::of::<A>())
}

/// Compares a program's first run with its repetition. A difference is only a warning, because it
/// depends on the order of tests and cannot be reproduced in this process.
pub(crate) fn warn_if_different(first: &Record, again: &Record) {
    if !is_same(first, again) {
        // The test harness would hide `eprintln!` in a passing test.
        _ = writeln!(
            stderr(),
            "warning: the first run of `{}` differed when repeated, so a replay may differ too. \
             Does a static, such as a `OnceLock`, keep state between runs?",
            first.head.protocol
        );
    }
}

/// Ignores the texts of errors, warnings and panics, which may contain task IDs.
fn is_same(one: &Record, other: &Record) -> bool {
    one.head.digest == other.head.digest && one.head.counters().eq(other.head.counters())
}

/// Adds a violation to `record` if `again` differs. `run` repeats the run to locate the difference.
pub(crate) fn compare(
    record: &mut Record,
    again: &Record,
    run: &dyn Fn(&RunOptions, Verbosity) -> Record,
) {
    if is_same(record, again) {
        return;
    }
    let options = RunOptions { trace_rows: ROWS, ..RunOptions::QUIET };
    let mut third = run(&options, Verbosity::Polls);
    let mut later = (0..ATTEMPTS).map(|_| run(&options, Verbosity::Polls));
    let different = later.find(|later| !is_same(&third, later));
    let has_thread = |run: &Record| run.head.warnings().iter().any(|it| it.text == FOREIGN_THREAD);
    let source = if [&*record, again, &third].into_iter().any(has_thread) {
        THREAD
    } else if !rehearsal_tokio_overrides::SUPPORTED {
        PLATFORM
    } else if different.is_none() {
        ONCE
    } else {
        GLOBAL
    };
    // Other violations of such a run could not be reproduced.
    record.head.violations.clear();
    if let Some(different) = different {
        determinism::compare(&mut third, &different);
        record.head.violations.extend(third.head.violations.pop());
        record.head.verdict = third.head.verdict;
    } else {
        determinism::compare(record, again);
    }
    for violation in &mut record.head.violations {
        violation.message += &format!(". The likely source is {source}.");
        violation.citation = "docs/guides/tokio.md, Determinism".to_owned();
        if let Some(explanation) = &mut violation.explanation {
            explanation.sentence.clone_from(&violation.message);
        }
    }
    // Tell the caller not to compare this run with another.
    record.head.metrics.insert("host_dependent".into(), 1);
}
