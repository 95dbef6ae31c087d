//! Checks that every key in a protocol's table can change a measured result, and that a key
//! reported as having no effect changes none.
//!
//! A *witness* is a stored scenario with overrides that demonstrates this for one key.

mod keys;
mod sweep;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Loaded, Request, library, load_all, load_all_text};
use rehearsal::sim::record::{RunVerdict, ViolationKind};

use crate::guards::support::{self, MeasuredResult};
use crate::guards::witness::{Case, EXCEPTION, WitnessFile};

const FILE: &str = "settings";
const CHANGES: &str = "changes";
const WARNS: &str = "warns";
const HINT: &str = "run the sweep, as tests/guards/witnesses/README.md describes";

/// The parts of a run that these tests compare.
#[derive(Clone)]
struct Observation {
    result: MeasuredResult,
    ignored: Vec<String>,
    /// The number of simulated events, used as a measure of cost.
    events: u64,
}

impl Observation {
    fn of(case: &Case) -> Result<Observation, String> {
        let loaded = case.load().map_err(|report| report.render(false))?;
        let record = support::run(&loaded);
        let mut violations = record.head.violations.iter();
        if let Some(panic) = violations.find(|one| one.kind == ViolationKind::Panic) {
            return Err(format!("{case} panicked: {}", panic.message));
        }
        let (result, events) = (MeasuredResult::of(&record), record.head.events);
        Ok(Observation { result, ignored: ignored_settings(&loaded), events })
    }

    /// Classifies the effect of overriding `key`. `before` is the same run without the override.
    fn effect(&self, key: &str, before: &Observation) -> Effect {
        let warns = self.ignored.iter().any(|warning| is_about(warning, key));
        match (self.result != before.result, warns) {
            (true, false) => Effect::Changes,
            (true, true) => Effect::WarnsButChanges,
            (false, true) => Effect::Warns,
            (false, false) => Effect::Silent,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    Changes,
    Warns,
    WarnsButChanges,
    Silent,
}

/// Returns the warnings about settings that have no effect.
fn ignored_settings(loaded: &Loaded) -> Vec<String> {
    let mut warnings = support::load_warnings(loaded);
    warnings.retain(|warning| warning.contains("no effect"));
    warnings
}

/// Whether a warning names a key, or a table that holds it, before the words "no effect".
fn is_about(warning: &str, key: &str) -> bool {
    let subject = warning.split("no effect").next().unwrap_or_default();
    let last = key.rsplit('.').next().unwrap_or_default();
    subject.contains(&format!(".{last}`"))
        || key.split('.').any(|part| subject.contains(&format!("`{part}`")))
}

/// Runs a witness with and without its last override, which must set the key.
fn check(key: &str, kind: &str, witness: &str) -> Result<(), String> {
    let case = Case::parse(witness);
    let mut control = case.clone();
    if !control.set.pop().is_some_and(|last| keys::is_set_by(key, &last)) {
        return Err("the last override must set the key".into());
    }
    match (Observation::of(&case)?.effect(key, &Observation::of(&control)?), kind) {
        (Effect::Changes, CHANGES) | (Effect::Warns, WARNS) => Ok(()),
        (effect, _) => Err(format!("the effect is {effect:?}; {HINT}")),
    }
}

#[test]
fn every_key_has_a_witness() {
    let (file, keys) = (WitnessFile::read(FILE), CATALOG.iter().flat_map(keys::of));
    let (mut names, mut untested) = (Vec::new(), Vec::new());
    for key in keys {
        if key.is_conditional() && file.get(&key.name, WARNS).is_none() {
            untested.push(key.name.clone());
        }
        names.push(key.name);
    }
    file.assert_covers(&names, &[CHANGES, EXCEPTION], HINT);
    assert!(untested.is_empty(), "each needs a `{WARNS}` line: {untested:#?}\n{HINT}");
}

#[test]
#[ignore = "full tier"]
fn every_witness_holds() {
    WitnessFile::read(FILE).replay(check);
}

#[test]
#[ignore = "full tier"]
fn false_witnesses_are_rejected() {
    let rejects = |key, kind, witness, reason| {
        let error = check(key, kind, witness).unwrap_err();
        assert!(error.contains(reason), "{witness}: {error}");
    };
    // No request times out in this run, so changing the timeout affects timers but no result.
    let unused_timeout = r#"ping | fault=[] | network.loss=0 | ping.timeout="5s""#;
    rejects("ping.timeout", CHANGES, unused_timeout, "Silent");
    rejects("ping.timeout", WARNS, unused_timeout, "Silent");
    rejects("ping.timeout", WARNS, r#"ping | ping.timeout="5s""#, "Changes");
    rejects("ping.timeout", CHANGES, "ping | network.loss=0.5", "must set the key");
    rejects("dht.alpha", CHANGES, "dht | dht.algorithm=chord | dht.alpha=1", "Warns");
}

#[test]
#[ignore = "full tier"]
fn no_bundled_scenario_or_starter_has_an_ignored_setting() {
    let bundled = library::ALL.iter().map(|one| load_all(&Request::of(one.name), CATALOG));
    let starters = CATALOG.iter().map(|entry| support::load(entry.name, &[]).unwrap());
    let mut found = Vec::new();
    for loaded in bundled.flat_map(|variants| variants.unwrap().points).chain(starters) {
        found.extend(ignored_settings(&loaded).iter().map(|one| format!("{}: {one}", loaded.name)));
    }
    found.dedup();
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn an_ignored_setting_names_the_setting_that_it_needs() {
    let ignored = |header: &str, tables: &str| {
        let text = format!("{header}\nprotocol = 'raft'\nduration = '1s'\n{tables}");
        let variants = load_all_text(text.as_bytes(), &Request::of("case"), CATALOG).unwrap();
        variants.points.iter().flat_map(ignored_settings).collect::<Vec<_>>()
    };
    let tail = "raft.snapshot_tail = 5";
    let warning =
        "`raft.snapshot_tail` has no effect with these settings: it needs `snapshot_after`";
    assert_eq!(ignored("", tail), [warning]);
    assert_eq!(ignored("", &format!("node.n1.{tail}")), [warning]);
    assert_eq!(ignored("", &format!("{tail}\nmatrix.'network.loss' = [0.1]")), [warning]);
    for reason in [
        "raft.snapshot_after = 10",
        "node.n2.raft.snapshot_after = 10",
        "matrix.'raft.snapshot_after' = [10, 20]",
        "[swarm]",
    ] {
        assert_eq!(ignored("", &format!("{tail}\n{reason}")), [""; 0], "{reason}");
    }
    assert_eq!(ignored("generated = true", tail), [""; 0]);
    assert_eq!(ignored("", "raft.snapshot_chunk = 65536"), [""; 0], "the default");
}

#[test]
fn expected_rows_can_name_a_global_window() {
    let text = "protocol = 'dataflow'\nduration = '5s'\n[dataflow.operators]
        in.source.times = ['1s', '2s']
        all = { from = ['in'], window.windows = 'global' }
        out = { from = ['all'], sink = 'plain', rows = ['end: 1 2'] }
        [[expect]]
        rows_as_written = true";
    let head = support::run(&support::load_text(text, &[]).unwrap()).head;
    assert_eq!(head.verdict, RunVerdict::Pass, "{:?}", head.violations);
}
