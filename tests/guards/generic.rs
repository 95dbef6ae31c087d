//! Checks that, for every protocol, each protocol-independent setting and fault kind either changes
//! a measured result or causes a warning, but not both. `generic.txt` lists the *probes*: the
//! overrides that test each one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use rayon::prelude::*;
use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{self, Loaded};
use rehearsal::sim::catalog::{ENGINE_METRICS, Entry};
use rehearsal::sim::plan::{OnMiss, RunOptions};
use rehearsal::sim::record::RunVerdict;

use crate::guards::support::{MeasuredResult, load_text, load_warnings, run_warnings, starter};
use crate::guards::witness::{EXCEPTION, WitnessFile};

/// Top-level scenario keys that need no probe: they do not configure the simulation, or other tests
/// cover them.
const NOT_PROBED: [&str; 15] = [
    "generated",
    "title",
    "protocol",
    "extends",
    "bug",
    "cluster",
    "node",
    "expect",
    "matrix",
    "theory",
    "swarm",
    "exhaustive",
    "request",
    "stage",
    "step",
];

/// The engine's metrics that describe the protocol's behaviour. The others count faults.
const BEHAVIOUR: [&str; 8] = [
    "connections_",
    "exits",
    "failover_ns",
    "leader",
    "messages_sent",
    "packets_retransmitted",
    "unavailable_ns",
    "epochs_",
];

static TABLE: LazyLock<String> = LazyLock::new(|| {
    std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/guards/generic.txt"))
        .unwrap()
});

/// Per-protocol base settings and exceptions, from `witnesses/generic/`.
static PER_PROTOCOL: LazyLock<WitnessFile> = LazyLock::new(|| WitnessFile::read("generic"));

/// The columns of each row in a section of `generic.txt`.
fn rows(section: &str) -> impl Iterator<Item = Vec<&'static str>> {
    let lines = TABLE.lines().skip_while(move |line| *line != section).skip(1);
    let lines = lines.take_while(|line| !line.starts_with('['));
    let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(|line| line.split('|').map(str::trim).collect())
}

#[derive(Clone, Copy)]
struct Probe {
    name: &'static str,
    context: &'static str,
    change: &'static str,
    /// The name of an engine counter. For this probe, a change in it counts as a changed result.
    counter: Option<&'static str>,
}

fn probes() -> impl Iterator<Item = Probe> {
    let probe = |row: Vec<_>| Probe {
        name: row[0],
        context: row[1],
        change: row[2],
        counter: row.get(3).copied(),
    };
    rows("[probes]").map(probe)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    /// The probe does not apply: the scenario is refused with an error.
    Refused,
    Silent,
    Warns,
    Changes,
    WarnsAndChanges,
}

/// A run's result and history, and its warnings about inputs that had no effect.
type Observed = ((MeasuredResult, String), BTreeSet<String>);

/// Runs variants of one protocol's starter scenario, and caches the results.
struct Runner {
    entry: Entry,
    base: Loaded,
    known: BTreeMap<String, Option<Observed>>,
}

impl Runner {
    fn new(entry: &Entry) -> Runner {
        let base = Runner::load(entry, "").expect("the starter is valid");
        Runner { entry: *entry, base, known: BTreeMap::new() }
    }

    fn load(entry: &Entry, settings: &str) -> Option<Loaded> {
        let text = starter(entry);
        let mut set =
            vec!["duration=8s".to_owned(), "expect=[{metric.messages_sent={min=0}}]".to_owned()];
        if text.contains("\nrate = \"200/s\"") {
            set.push("workload.rate=20/s".to_owned());
        }
        let base =
            PER_PROTOCOL.get(&format!("{}.starter", entry.name), "base").map_or("", String::as_str);
        let settings = format!("{base}; {settings}");
        let mut faults = Vec::new();
        for setting in settings.split(';').map(str::trim).filter(|setting| !setting.is_empty()) {
            match setting.strip_prefix("fault+=") {
                Some(fault) => faults.push(fault),
                None => set.push(setting.to_owned()),
            }
        }
        set.push(format!("fault=[{}]", faults.join(",")));
        load_text(&text, &set).ok()
    }

    fn observe(&mut self, settings: &str) -> Option<Observed> {
        let observe = || {
            let mut loaded = Runner::load(&self.entry, settings)?;
            // A fault without effect makes the run inconclusive, as it does in a scenario file.
            loaded.plan.fault_check_mut().on_miss = OnMiss::Inconclusive;
            let watch = RunOptions { keeps_history: true, ..RunOptions::QUIET };
            let record = (loaded.entry.run)(&loaded.plan, loaded.plan.seed, &watch);
            let result = (MeasuredResult::of(&record), format!("{:?}", record.told));
            let mut warnings = load_warnings(&loaded);
            warnings.extend(run_warnings(&record));
            warnings.retain(|warning| warning.contains(" no effect"));
            let undecided = record.head.expectations.iter().filter(|one| one.holds.is_none());
            warnings.extend(undecided.map(|one| one.expect.clone()));
            Some((result, warnings.into_iter().collect()))
        };
        self.known.entry(settings.to_owned()).or_insert_with(observe).clone()
    }

    fn compare(&mut self, context: &str, change: &str, counter: Option<&str>) -> Outcome {
        let Some((mut before, known)) = self.observe(context) else { return Outcome::Refused };
        let Some((mut after, warnings)) = self.observe(&format!("{context}; {change}")) else {
            return Outcome::Refused;
        };
        for (result, _) in [&mut before, &mut after] {
            // An ineffective fault turns a pass into an inconclusive verdict. That is not a change
            // in behaviour.
            result.verdict = if result.verdict == RunVerdict::Fail {
                RunVerdict::Fail
            } else {
                RunVerdict::Pass
            };
            result.counters.retain(|name, _| {
                !ENGINE_METRICS.contains(&name.as_str())
                    || BEHAVIOUR.iter().any(|prefix| name.starts_with(prefix))
                    || counter == Some(name)
            });
        }
        let key = format!("`{}` ", change.split('=').next().unwrap_or_default());
        let fault = format!("fault {} ", context.matches("fault+=").count() + 1);
        let is_about_it = |warning: &String| {
            if change.starts_with("fault+=") {
                warning.starts_with(&fault)
                    || (warning.starts_with('`') && !known.contains(warning))
            } else {
                warning.starts_with(&key)
            }
        };
        match (warnings.iter().any(is_about_it), before != after) {
            (false, false) => Outcome::Silent,
            (true, false) => Outcome::Warns,
            (false, true) => Outcome::Changes,
            (true, true) => Outcome::WarnsAndChanges,
        }
    }

    /// Expands the probe's placeholders into every role, node, message, timer and operation.
    fn expand(&self, probe: Probe) -> Vec<String> {
        let nodes = &self.base.plan.nodes;
        let mut all = Vec::new();
        for (index, role) in (self.entry.roles)().iter().enumerate() {
            let Some(node) = nodes.iter().find(|node| node.role == index) else { continue };
            let rest: Vec<_> = nodes.iter().map(|n| &n.name).filter(|n| **n != node.name).collect();
            let text = format!("{}|{}", probe.context, probe.change);
            let text = text.replace("ROLE", role.plural).replace("NODE", &node.name);
            all.push(text.replace("REST", &format!("{rest:?}")));
        }
        let Entry { messages, timers, operations, .. } = self.entry;
        for (name, kinds) in [("MESSAGE", messages), ("TIMER", timers), ("OPERATION", operations)] {
            // Skip `OPERATION` if the protocol has only one, because every operation mix is then
            // the same.
            if probe.change.contains(name) {
                let kinds = if name == "OPERATION" && kinds.len() < 2 { &[] } else { kinds };
                let each =
                    |text: &String| Vec::from_iter(kinds.iter().map(|k| text.replace(name, k)));
                all = all.iter().flat_map(each).collect();
            }
        }
        all.dedup();
        all
    }

    /// The most informative outcome over the probe's variants.
    fn try_probe(&mut self, probe: Probe) -> Outcome {
        // Whether a disk or clock setting has an effect depends on the role, so try every variant
        // of such a probe instead of stopping at the first change.
        let by_role =
            ["disk", "clock", "write", "read", "rot"].iter().any(|s| probe.name.contains(s));
        let mut best = Outcome::Refused;
        for variant in self.expand(probe) {
            let (context, change) = variant.split_once('|').expect("two parts");
            best = best.max(self.compare(context, change, probe.counter));
            if best >= Outcome::Changes && !by_role {
                break;
            }
        }
        best
    }
}

fn outcomes(entry: &Entry) -> BTreeMap<&'static str, Outcome> {
    let (mut runner, mut all) = (Runner::new(entry), BTreeMap::new());
    for probe in probes() {
        let best = all.entry(probe.name).or_insert(Outcome::Refused);
        if *best < Outcome::Changes {
            *best = runner.try_probe(probe).max(*best);
        }
    }
    all
}

#[test]
#[ignore = "full tier"]
fn generic_keys_and_faults_change_a_result_or_warn() {
    let all: Vec<_> = CATALOG.par_iter().with_max_len(1).map(outcomes).collect();
    let mut wrong = Vec::new();
    for (entry, outcomes) in CATALOG.iter().zip(&all) {
        for (probe, outcome) in outcomes {
            let is_exception =
                PER_PROTOCOL.get(&format!("{}.{probe}", entry.name), EXCEPTION).is_some();
            if *outcome == Outcome::WarnsAndChanges || (*outcome == Outcome::Silent) != is_exception
            {
                wrong.push(format!("{}: {probe}: {outcome:?}", entry.name));
            }
        }
    }
    for Probe { name, .. } in probes() {
        if all.iter().all(|outcomes| outcomes[name] <= Outcome::Silent) {
            wrong.push(format!("{name} works with no protocol"));
        }
    }
    assert!(
        wrong.is_empty(),
        "these are silently ignored, warn despite an effect, or are stale exceptions:\n{}",
        wrong.join("\n")
    );
}

#[test]
fn every_generic_key_and_fault_kind_has_a_probe() {
    let schema = scenarios::schema(&[]);
    let mut keys = Vec::new();
    for (key, table) in schema["properties"].as_object().unwrap() {
        if let Some(kinds) = table["items"]["oneOf"].as_array().filter(|_| key == "fault") {
            keys.extend(
                kinds.iter().map(|kind| format!("fault.{}", kind["required"][0].as_str().unwrap())),
            );
        } else if !NOT_PROBED.contains(&key.as_str()) {
            let named = table["$ref"].as_str().and_then(|name| schema.pointer(&name[1..]));
            match named.unwrap_or(table)["properties"].as_object() {
                Some(inner) if !probes().any(|probe| probe.name == key) => {
                    let own = inner.iter().filter(|(_, field)| field["x-alias-of"].is_null());
                    keys.extend(own.map(|(inner, _)| format!("{key}.{inner}")));
                }
                _ => keys.push(key.clone()),
            }
        }
    }
    assert!(keys.len() > 80, "{keys:?}");
    keys.retain(|key| !probes().any(|probe| probe.name == key));
    assert_eq!(keys, [""; 0], "add these to generic.txt");
}

#[test]
fn every_protocol_declares_what_it_uses() {
    for entry in CATALOG {
        assert!(entry.default_uses().is_some(), "{} does not implement `uses`", entry.name);
    }
}

#[test]
fn the_guard_distinguishes_all_outcomes() {
    let mut runner = Runner::new(Entry::find(CATALOG, "ping").unwrap());
    assert_eq!(runner.base.plan.faults.len(), 0);
    assert_eq!(runner.observe("").unwrap().0.0.verdict, RunVerdict::Pass);
    assert_eq!(runner.compare("", "network.latency=40ms", None), Outcome::Changes);
    assert_eq!(runner.compare("", "disk.sync_latency=1s", None), Outcome::Warns);
    assert_eq!(runner.compare("", "limits.waiting=999", None), Outcome::Silent);
    assert_eq!(runner.compare("", "network.latency=soon", None), Outcome::Refused);
    assert_eq!(runner.compare("", "disk.torn=1; network.loss=0.5", None), Outcome::WarnsAndChanges);
}
