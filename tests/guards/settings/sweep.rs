//! Searches that maintain the witness files. They are run manually, on the protocols in
//! `REHEARSAL_SWEEP`: a comma-separated list, or `all`.

use std::collections::BTreeMap;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Request, library, load_all};
use rehearsal::sim::catalog::Entry;
use serde_json::Value;

use super::keys::{self, Key};
use super::{CHANGES, Effect, FILE, Observation, WARNS, check};
use crate::guards::support;
use crate::guards::witness::{Case, EXCEPTION, WitnessFile};

/// The maximum number of events in a witness's run. It bounds the time to replay all witnesses.
const MAX_WITNESS_EVENTS: u64 = 400_000;
/// The number of simulated events after which the search for one key gives up.
const MAX_SEARCH_EVENTS: u64 = 3_000_000;

fn selected_protocols() -> Vec<&'static Entry> {
    let Ok(names) = std::env::var("REHEARSAL_SWEEP") else {
        println!("skipped: REHEARSAL_SWEEP is not set");
        return Vec::new();
    };
    if names == "all" {
        return CATALOG.iter().collect();
    }
    let find = |name| Entry::find(CATALOG, name).unwrap_or_else(|| panic!("no protocol `{name}`"));
    names.split(',').map(find).collect()
}

/// A scenario in which to try overrides, and the protocol's settings as that scenario gives them.
struct Start {
    case: Case,
    table: Value,
}

fn merge(into: &mut Value, from: &Value) {
    match from {
        Value::Object(fields) if into.is_object() => {
            fields.iter().for_each(|(key, value)| merge(&mut into[key], value));
        }
        Value::Null => {}
        _ => *into = from.clone(),
    }
}

/// Each protocol's starter and bundled scenarios. A matrix gives its first and its last point.
fn starts() -> BTreeMap<&'static str, Vec<Start>> {
    let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let mut add = |entry: &Entry, name: &str, texts: &[&str]| {
        let mut table = Value::Null;
        for scenario in texts.iter().filter_map(|text| toml::from_str::<Value>(text).ok()) {
            merge(&mut table, &scenario[entry.name]);
        }
        all.entry(entry.name).or_default().push(Start { case: Case::parse(name), table });
    };
    for entry in CATALOG {
        add(entry, entry.name, &[&support::starter(entry)]);
    }
    for bundled in library::ALL {
        let variants = load_all(&Request::of(bundled.name), CATALOG).unwrap();
        let sources = variants.snapshot();
        let texts: Vec<_> = sources.values().map(String::as_str).chain([bundled.text]).collect();
        for (index, loaded) in variants.points.iter().enumerate() {
            if loaded.swarm.is_none() && [0, variants.points.len() - 1].contains(&index) {
                let point = loaded.point.as_ref().map(|point| format!("#{}", point.number));
                add(&loaded.entry, &(bundled.name.to_owned() + &point.unwrap_or_default()), &texts);
            }
        }
    }
    all
}

struct Sweep {
    file: WitnessFile,
    /// Cached control runs, without the override under test. `None` means that the scenario is
    /// invalid.
    controls: BTreeMap<Case, Option<Observation>>,
    events: u64,
    failures: Vec<String>,
}

impl Sweep {
    fn new() -> Sweep {
        let file = WitnessFile::read(FILE);
        Sweep { file, controls: BTreeMap::new(), events: 0, failures: Vec::new() }
    }

    fn control(&mut self, case: &Case) -> Option<Observation> {
        self.controls.entry(case.clone()).or_insert_with(|| Observation::of(case).ok()).clone()
    }

    /// Applies one override, and keeps the first witness of each kind.
    fn attempt(&mut self, key: &str, control: &Case, set: &str) -> Option<Effect> {
        let (before, case) = (self.control(control)?, control.with(set));
        let after = Observation::of(&case).ok()?;
        // Loading costs about as much as this many events.
        self.events += after.events + 5_000;
        let effect = after.effect(key, &before);
        if effect == Effect::WarnsButChanges {
            self.failures.push(format!("{key} warns, but changes the result: {case}"));
        } else if effect != Effect::Silent && after.events <= MAX_WITNESS_EVENTS {
            let kind = if effect == Effect::Changes { CHANGES } else { WARNS };
            self.file.lines.entry((key.into(), kind.into())).or_insert(case.to_string());
        }
        Some(effect)
    }

    fn is_covered(&self, key: &Key) -> bool {
        let has = |kind| self.file.get(&key.name, kind).is_some();
        (has(CHANGES) || has(EXCEPTION)) && (has(WARNS) || !key.is_conditional())
    }

    /// Tries other values of a key, alternating between scenarios that set it and those that do not.
    fn search(&mut self, entry: &Entry, key: &Key, starts: &[Start]) {
        let occurrences = starts.iter().flat_map(|start| {
            key.occurrences(entry.name, &start.table)
                .into_iter()
                .map(move |occurrence| (start, occurrence))
        });
        let (unset, set): (Vec<_>, Vec<_>) =
            occurrences.partition(|(_, occurrence)| occurrence.value.is_null());
        let mut order: Vec<_> = set.iter().enumerate().chain(unset.iter().enumerate()).collect();
        order.sort_by_key(|(rank, _)| *rank);
        self.events = 0;
        for (_, (start, occurrence)) in order {
            let values = key.other_values(occurrence);
            let mut sets = values.iter().map(|value| format!("{}={value}", occurrence.path));
            let first = occurrence.creates_table.then(|| sets.next()).flatten();
            let control = first.map_or_else(|| start.case.clone(), |set| start.case.with(&set));
            for set in sets {
                if self.is_covered(key) || self.events > MAX_SEARCH_EVENTS {
                    return;
                }
                self.attempt(&key.name, &control, &set);
            }
        }
    }

    fn finish(self) {
        assert!(self.failures.is_empty(), "{}", self.failures.join("\n"));
    }
}

/// Replaces the witnesses that no longer hold, and adds those that are missing.
#[test]
#[ignore = "runs by command"]
fn find_witnesses() {
    let (mut sweep, mut all_starts) = (Sweep::new(), None);
    for entry in selected_protocols() {
        let (mut keys, prefix) = (keys::of(entry), format!("{}.", entry.name));
        sweep.file.lines.retain(|(name, kind), witness| {
            let holds = || kind == EXCEPTION || check(name, kind, witness).is_ok();
            let is_kept =
                !name.starts_with(&prefix) || keys.iter().any(|key| key.name == *name) && holds();
            if !is_kept {
                println!("removed {name} {kind}: {witness}");
            }
            is_kept
        });
        keys.retain(|key| !sweep.is_covered(key));
        if !keys.is_empty() {
            let starts = all_starts.get_or_insert_with(starts).get_mut(entry.name).unwrap();
            let mut cost = |start: &Start| sweep.control(&start.case).unwrap().events;
            starts.retain(|start| cost(start) <= MAX_WITNESS_EVENTS);
            starts.sort_by_key(cost);
            for key in &keys {
                sweep.search(entry, key, starts);
            }
        }
        keys.retain(|key| !sweep.is_covered(key));
        sweep.failures.extend(keys.iter().map(|key| format!("write a witness for {}", key.name)));
        sweep.file.write();
    }
    sweep.finish();
}

/// Repeats each witness with every value of every boolean and enum key. Fails if a key is reported
/// as having no effect but changes the result. Prints the values that disable a key without a
/// warning, because the key may need `x-requires` in its schema.
#[test]
#[ignore = "runs by command"]
fn cross_check_choices() {
    let mut sweep = Sweep::new();
    for entry in selected_protocols() {
        let keys = keys::of(entry);
        for key in &keys {
            let Some(witness) = sweep.file.get(&key.name, CHANGES) else { continue };
            let mut control = Case::parse(witness);
            let set = control.set.pop().unwrap();
            let mut silent = Vec::new();
            for other in keys.iter().filter(|other| other.name != key.name) {
                let Some(occurrence) = other.occurrences(entry.name, &Value::Null).pop() else {
                    continue;
                };
                for choice in other.choices().iter().map(|one| format!("{}={one}", occurrence.path))
                {
                    let effect = sweep.attempt(&key.name, &control.with(&choice), &set);
                    silent.extend((effect == Some(Effect::Silent)).then_some(choice));
                }
            }
            if !silent.is_empty() {
                println!("{} is silent with {}", key.name, silent.join(", "));
            }
        }
        sweep.file.write();
    }
    sweep.finish();
}
