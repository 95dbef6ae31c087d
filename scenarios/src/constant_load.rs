//! Derives scenarios with a constant load of any rate and without faults. Not a stable API.

use rehearsal_sim::time::Span;
use serde::Deserialize as _;
use serde_json::{Map, Value, json};

use crate::load::{Loaded, load_derived};
use crate::path::Path;
use crate::report::Report;
use crate::schema::{forms_at, of_config};
use crate::toml_text;
use crate::values::Rate;

/// The tables that do not apply under a constant load.
const OMITTED: [&str; 6] = ["fault", "swarm", "expect", "request", "heal", "ends_on"];
/// The keys of `[workload]` that the constant rate replaces.
const REPLACED: [&str; 5] = ["pattern", "recorded", "users", "think", "stop"];
/// The rate per second of a workload that does not state one.
const DEFAULT_RATE: f64 = 100.0;
/// The time that a cluster gets to elect a leader, unless its workload starts later.
const STARTUP: Span = Span::secs(2);

/// A scenario whose load can be set.
pub struct ConstantLoad<'a> {
    pub original: &'a Loaded,
    /// The scenario's own operations or input records per second.
    pub rate: f64,
    /// The keys of the scenario that were left out.
    pub omitted: Vec<String>,
    base: Map<String, Value>,
    /// The path of each of a job's input tables, and its records per second.
    inputs: Vec<(Vec<String>, f64)>,
}

impl<'a> ConstantLoad<'a> {
    /// Returns `None` if the scenario has neither a workload nor an input rate.
    pub fn of(original: &'a Loaded) -> Option<ConstantLoad<'a>> {
        let mut base = original.whole.as_object()?.clone();
        let removed =
            OMITTED.iter().filter(|key| base.remove(**key).is_some_and(|it| it != json!([])));
        let omitted = removed.map(|key| (*key).to_owned()).collect();
        let mut load = ConstantLoad { original, rate: 0.0, omitted, base, inputs: Vec::new() };
        if !original.entry.input_tables().is_empty() {
            load.find_inputs();
            return load.is_job().then_some(load);
        }
        let workload = load.base.get_mut("workload")?.as_object_mut()?;
        let replaced = REPLACED.iter().filter(|key| workload.remove(**key).is_some());
        load.omitted.extend(replaced.map(|key| format!("workload.{key}")));
        let rate = workload.remove("rate").and_then(|rate| Rate::deserialize(&rate).ok()?.gap());
        load.rate = rate.map_or(DEFAULT_RATE, |gap| 1e9 / gap.0 as f64);
        Some(load)
    }

    fn find_inputs(&mut self) {
        let entry = &self.original.entry;
        let mut paths = vec![vec![entry.name.to_owned()]];
        // A table at a fixed path has defaults. One below `*` exists only if it is written.
        let is_fixed = !entry.input_tables().contains(&"*");
        for step in entry.input_tables() {
            for path in std::mem::take(&mut paths) {
                let mut keys = Vec::from_iter(table_at(&mut self.base, &path).keys().cloned());
                keys.retain(|key| *step == "*" || key == step);
                keys.extend((is_fixed && keys.is_empty()).then(|| (*step).to_owned()));
                paths.extend(keys.into_iter().map(|key| [&path[..], &[key]].concat()));
            }
        }
        let schema = of_config(entry);
        for path in paths {
            let table = table_at(&mut self.base, &path);
            if table.contains_key("times") {
                continue;
            }
            self.omitted.extend(table.remove("records").map(|_| path.join(".") + ".records"));
            let inner = path[1..].iter().fold(Path::default(), |path, key| path.key(key));
            let forms = forms_at(&schema, &inner);
            let default = forms.iter().find_map(|form| form["properties"]["every"].get("default"));
            let every = table.remove("every").or(default.cloned());
            if let Some(every) = every.and_then(|every| Span::parse(every.as_str()?).ok()) {
                self.inputs.push((path, 1e9 / every.0 as f64));
            }
        }
        self.rate = self.inputs.iter().map(|(_, rate)| rate).sum();
    }

    /// Whether the load is a job's input, and not client operations.
    pub fn is_job(&self) -> bool {
        !self.inputs.is_empty()
    }

    /// Whether two scenarios differ only in their load, or in what was omitted.
    pub fn is_same_system(&self, other: &ConstantLoad<'_>) -> bool {
        self.base == other.base && (self.inputs.len() < 2 || self.inputs == other.inputs)
    }

    /// Loads the scenario with `rate` per second for `seconds`. A job's inputs keep their proportions.
    ///
    /// # Errors
    /// If the scenario is invalid at that rate.
    pub fn at(&self, rate: f64, seconds: f64) -> Result<Loaded, Report> {
        let (mut scenario, plan) = (self.base.clone(), &self.original.plan);
        let mut start = 0;
        for (path, own) in &self.inputs {
            let every = format!("{:.0}ns", 1e9 * self.rate / (own * rate));
            table_at(&mut scenario, path).insert("every".to_owned(), every.into());
        }
        if let Some(workload) = plan.workload.as_ref().filter(|_| !self.is_job()) {
            start = workload.start.0.max(STARTUP.0);
            scenario["workload"]["start"] = format!("{start}ns").into();
            scenario["workload"]["rate"] = format!("{rate}/s").into();
        }
        scenario["duration"] = format!("{:.0}ms", start as f64 / 1e6 + seconds * 1e3).into();
        let text = toml_text::document(&scenario);
        let mut loaded = load_derived(&text, &plan.scenario, &self.original.catalog)?;
        loaded.plan.settings_mut().measures_steady_state = true;
        Ok(loaded)
    }
}

/// The table at a path, which is created if it is missing.
fn table_at<'t>(root: &'t mut Map<String, Value>, path: &[String]) -> &'t mut Map<String, Value> {
    path.iter().fold(root, |table, key| {
        let inner = table.entry(key).or_insert_with(|| json!({}));
        inner.as_object_mut().expect("the scenario is valid")
    })
}
