//! Loads and runs scenarios, and reduces a run to its measured result.

use std::cell::RefCell;
use std::collections::BTreeMap;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{self, Loaded, Report, Request, Severity};
use rehearsal::sim::catalog::Entry;
use rehearsal::sim::plan::RunOptions;
use rehearsal::sim::record::{Latency, OperationCounts, Record, RunVerdict};

/// Engine metrics that count events. Like the digest, they can change without any effect on users.
const EVENT_COUNTS: &[&str] = &["bug_evaluations", "timers_fired"];

/// The scenario that `rehearsal new` writes for a protocol, unless that departs from the defaults.
pub(crate) fn starter(entry: &Entry) -> String {
    thread_local!(static KNOWN: RefCell<BTreeMap<&'static str, String>> = RefCell::default());
    let write = || match entry.name {
        "dataflow" => include_str!("bases/dataflow.toml").to_owned(),
        "load-balancing" => include_str!("bases/load-balancing.toml").to_owned(),
        _ => scenarios::starter(entry).replace("crash = \"leader\"", "crash = \"n1\""),
    };
    KNOWN.with_borrow_mut(|known| known.entry(entry.name).or_insert_with(write).clone())
}

/// Loads a scenario text with overrides such as `network.loss=0.1`.
pub(crate) fn load_text(text: &str, set: &[String]) -> Result<Loaded, Report> {
    scenarios::load_text(text.as_bytes(), &Request { set, ..Request::of("guard") }, CATALOG)
}

/// Loads a scenario by name, with overrides. The name is that of a bundled scenario
/// (`raft/leader-crash`), of a matrix point (`raft/cluster-size#2`) or, for a starter, of a protocol.
pub(crate) fn load(name: &str, set: &[String]) -> Result<Loaded, Report> {
    if let Some(entry) = Entry::find(CATALOG, name) {
        return load_text(&starter(entry), set);
    }
    let (source, point) = name.split_once('#').map_or((name, None), |(source, point)| {
        (source, Some(point.parse().expect("a point number follows `#`")))
    });
    scenarios::load(&Request { set, point, ..Request::of(source) }, CATALOG)
}

/// The messages of the warnings that loading produced, each followed by its hints.
pub(crate) fn load_warnings(loaded: &Loaded) -> Vec<String> {
    let findings = loaded.remarks.findings().iter();
    let warnings = findings.filter(|finding| finding.severity() == Severity::Warning);
    warnings.map(|one| format!("{}: {}", one.message(), one.help_lines().join("; "))).collect()
}

/// Runs the scenario's own seed without a trace.
pub(crate) fn run(loaded: &Loaded) -> Record {
    let seed = loaded.plan.seed;
    let plan = loaded.plan_for(seed).unwrap_or_else(|report| panic!("{}\n{report}", loaded.name));
    (loaded.entry.run)(&plan, seed, &RunOptions::QUIET)
}

/// The warnings in a run's headline.
pub(crate) fn run_warnings(record: &Record) -> Vec<String> {
    record.head.warnings().iter().map(ToString::to_string).collect()
}

/// What a run measured. It omits the digest, event counts, evidence counts and warnings.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct MeasuredResult {
    pub(crate) verdict: RunVerdict,
    pub(crate) operations: OperationCounts,
    pub(crate) latency: Latency,
    /// The counters of the engine and the protocol, with the key figures that the run evaluated.
    pub(crate) counters: BTreeMap<String, i64>,
}

impl MeasuredResult {
    pub(crate) fn of(record: &Record) -> MeasuredResult {
        let head = &record.head;
        let counters = head.counters().filter(|(name, _)| {
            !EVENT_COUNTS.contains(name) && head.evaluated_metric(name).is_some()
        });
        MeasuredResult {
            verdict: head.verdict,
            operations: head.operations,
            latency: head.latency_ns,
            counters: counters.map(|(name, value)| (name.to_owned(), value)).collect(),
        }
    }
}
