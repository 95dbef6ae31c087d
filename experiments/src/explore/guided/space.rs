//! Derives the setups of the search from the user's scenario.

use std::sync::Arc;

use rehearsal_scenarios::schedule::{Kind, Space};
use rehearsal_scenarios::{Loaded, SearchSpace};
use rehearsal_sim::plan::When;
use rehearsal_sim::time::Span;
use serde_json::{Map, Value, json};

use crate::error::Failure;
use crate::exec;
use crate::explore::engine::{SEEDS, Search, Setup};

/// The schema keyword for a setting that holds an expected result, which is valid only for the
/// scenario's own faults. Its value names the invariant that checks that result.
const EXPECTED_BY: &str = "x-expected-by";

/// The schema keyword for a setting with which the protocol makes progress only if other settings
/// have certain values. Its value is a table of those values.
const SEARCH_SETS: &str = "x-search-sets";

/// The number of random schedules that run first, to find the subtypes of a protocol's messages.
const DISCOVERY_RUNS: u64 = 3;
/// Further subtypes are selected only by their kind. A step's coverage has 64 bits for both.
const MAX_SUBTYPES: usize = 48;

pub(super) struct Setups<'a> {
    loaded: &'a Loaded,
    base: Map<String, Value>,
    /// The time at which faults stop.
    heal: u64,
    /// The settings that hold an expected result, each with its invariant.
    expected: Vec<(String, Value)>,
    /// The settings marked with `x-search-sets`, each with the table of values that it requires.
    needs: Vec<(String, Value)>,
    /// The expectations that the search does not check, because injected faults can legitimately
    /// violate them.
    pub(super) skipped: Vec<String>,
    /// The protocol's message kinds, followed by their subtypes, if they have any.
    message_names: Option<&'static [&'static str]>,
}

impl<'a> Setups<'a> {
    pub(super) fn new(loaded: &'a Loaded) -> Result<Setups<'a>, Failure> {
        let source = SearchSpace(loaded);
        let (mut base, schema) = (source.base(), (loaded.entry.config_schema)());
        let [expected, needs] = [EXPECTED_BY, SEARCH_SETS].map(|keyword| marked(&schema, keyword));
        list(&mut base, "fault");
        if let Some(table) = base.get_mut(loaded.entry.name) {
            remove_keys(table, &expected);
        }
        list(&mut base, "expect").retain_mut(|table| keep_properties(loaded, table, &expected));
        let (_, plan) = source.load(&base, loaded.plan.seed)?;
        let mut skipped: Vec<_> =
            loaded.plan.expectations.iter().map(|one| one.text.clone()).collect();
        skipped.retain(|text| plan.expectations.iter().all(|kept| kept.text != *text));
        // If the default `heal` would precede a scripted fault, move it to halfway between the last
        // such fault and the end of the run.
        let starts = plan.faults.iter().map(|fault| match &fault.when {
            When::At(at) => at.0,
            When::Every { first, .. } => first.map_or(0, |first| first.0),
            When::On(trigger) => trigger.from.0,
        });
        let heal = match starts.filter(|start| *start < plan.duration.0).max() {
            Some(last) if plan.heal.is_none() && last >= source.heal().0 => {
                last.midpoint(plan.duration.0)
            }
            _ => source.heal().0,
        };
        Ok(Setups { loaded, base, heal, expected, needs, skipped, message_names: None })
    }

    /// Finds the subtypes of messages, such as a program's `body.type`, so that faults can select them.
    pub(super) fn find_subtypes(&mut self, seed: u64) -> Result<(), Failure> {
        let entry = self.loaded.entry;
        if !entry.has_subtypes() {
            return Ok(());
        }
        let (mut search, mut found) = (Search::new(seed), Vec::new());
        for _ in 0..DISCOVERY_RUNS {
            let setup = self.get(search.rng.below(SEEDS), false)?;
            let candidate = search.random(setup);
            let plan = search.prepare(candidate).plan;
            // Those that the scenario's own faults name come first, and keep their numbers.
            let named = plan.settings().message_subtypes.iter().cloned();
            let limit = MAX_SUBTYPES.max(named.len());
            for name in named.chain((entry.stage)(&plan).subtypes_in(&plan)) {
                if !found.contains(&name)
                    && !entry.messages.contains(&&*name)
                    && found.len() < limit
                {
                    found.push(name);
                }
            }
        }
        // Catalog entries hold static names. This leaks a few of them per search.
        let found = found.into_iter().map(|name| &*name.leak());
        self.message_names =
            Some(Vec::from_iter(entry.messages.iter().copied().chain(found)).leak());
        Ok(())
    }

    /// Whether setups differ in more than their seed.
    pub(super) fn vary(&self) -> bool {
        self.loaded.swarm.is_some()
    }

    /// The settings that `[swarm]` generates for a seed, or those that the scenario states.
    pub(super) fn get(&self, seed: u64, as_written: bool) -> Result<Arc<Setup>, Failure> {
        let (source, entry) = (SearchSpace(self.loaded), self.loaded.entry);
        let variant = source.generate(seed).filter(|_| !as_written || source.has_undeclared_size());
        let variant = variant.map(|variant| self.with_needs(variant));
        let mut document = variant.unwrap_or_else(|| self.base.clone());
        if let Some(table) = document.get_mut(entry.name) {
            remove_keys(table, &self.expected);
        }
        for key in ["expect", "fault"] {
            document.insert(key.to_owned(), self.base[key].clone());
        }
        document.insert("heal".to_owned(), json!(Span(self.heal)));
        document.insert("seed".to_owned(), json!(seed));
        let loaded = source.load(&document, seed);
        let (text, mut plan) = loaded.map_err(|report| exec::invalid_swarm(seed, &report))?;
        let mut space = Space::new(entry, &plan, Kind::of_families(&source.families()), self.heal);
        space.restarts_at_heal = true;
        if let Some(names) = self.message_names {
            space.set_message_names(names);
            let subtypes = names[entry.messages.len()..].iter().map(|name| (*name).to_owned());
            plan.settings_mut().message_subtypes = subtypes.collect();
        }
        let budget = source.budget().unwrap_or(u32::MAX).min(space.minority());
        Ok(Arc::new(Setup { text, plan, space, budget }))
    }

    /// Applies the values that the variant's settings require through `x-search-sets`, except for
    /// keys that the command line or the matrix sets.
    fn with_needs(&self, mut variant: Map<String, Value>) -> Map<String, Value> {
        let protocol = self.loaded.entry.name;
        let Some(Value::Object(table)) = variant.get_mut(protocol) else { return variant };
        for (key, needed) in &self.needs {
            if table.get(key).is_some_and(|value| !value.is_null()) {
                let needed = needed.as_object().cloned().unwrap_or_default().into_iter();
                table.extend(
                    needed.filter(|(key, _)| !SearchSpace(self.loaded).is_fixed(protocol, key)),
                );
            }
        }
        variant
    }
}

fn list<'a>(document: &'a mut Map<String, Value>, key: &str) -> &'a mut Vec<Value> {
    document.entry(key).or_insert_with(|| json!([])).as_array_mut().expect("an array of tables")
}

/// The settings in a schema that have a keyword, each with its value.
fn marked(schema: &Value, keyword: &str) -> Vec<(String, Value)> {
    let mut found = Vec::new();
    for (key, inner) in schema.as_object().into_iter().flatten() {
        found.extend(inner.get(keyword).map(|value| (key.clone(), value.clone())));
        found.extend(marked(inner, keyword));
    }
    found
}

fn remove_keys(table: &mut Value, expected: &[(String, Value)]) {
    let Value::Object(table) = table else { return };
    table.retain(|key, value| value.is_object() || expected.iter().all(|(other, _)| key != other));
    table.values_mut().for_each(|inner| remove_keys(inner, expected));
}

/// Removes the expectations that depend on the faults, and returns whether any remain. Upper bounds
/// on metrics remain in a scenario with `[swarm]`, where they are written for arbitrary faults.
fn keep_properties(loaded: &Loaded, table: &mut Value, expected: &[(String, Value)]) -> bool {
    let Some(table) = table.as_object_mut() else { return false };
    let invariants = (loaded.entry.invariants)();
    let is_qualifier = |key: &str| ["during", "where"].contains(&key);
    let has_window = table.contains_key("during");
    table.retain(|key, value| match (key.as_str(), value) {
        ("linearizable", _) => true,
        (key, _) if expected.iter().any(|(_, invariant)| invariant == key) => false,
        ("leaders_at_most", limit) => !has_window && *limit != 0,
        ("metric", Value::Object(metrics)) if loaded.swarm.is_some() => {
            metrics.retain(|_, bounds| bounds.get("min").is_none());
            !metrics.is_empty()
        }
        (key, _) => is_qualifier(key) || invariants.iter().any(|invariant| invariant.name == key),
    });
    table.remove("during");
    !table.keys().all(|key| is_qualifier(key))
}
