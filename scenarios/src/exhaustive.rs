//! Derives the model checker's bounds from a scenario, and lists the settings that model checking
//! abstracts away or does not support.

use rehearsal_sim::random::Probability;
use rehearsal_sim::simulation::model_check::Bounds;
use serde::Deserialize;
use serde_json::Value;

use crate::language::ExhaustiveTable;
use crate::load::load_derived;
use crate::{Loaded, toml_text};

/// Settings that the model checker applies as written, or that do not affect a run.
const APPLIED: &str =
    "title protocol seed extends matrix theory exhaustive expect network.order workload.mix";
/// Settings for timing and probabilities. The model checker ignores their values and explores every
/// outcome within its bounds.
const ABSTRACTED: &str = "duration heal ends_on supervisor topology disk.sync_latency disk.damage \
    disk.bandwidth processor.step processor.cost processor.cores processor.cold_start \
    processor.exit_time network.latency network.loss network.duplicate \
    network.corrupt network.burst network.bandwidth network.queue network.sharing network.link \
    workload.rate workload.arrivals workload.pattern workload.recorded workload.think workload.users \
    workload.keys workload.hot workload.start workload.stop";

/// A scenario's settings for model checking.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Settings {
    /// The `[exhaustive]` table with its defaults.
    pub bounds: Bounds,
    /// The scenario keys that the model checker replaces with nondeterministic choices.
    pub abstracted: Vec<String>,
    /// The scenario keys that enable behavior that the model checker does not cover.
    pub unsupported: Vec<String>,
    /// The overrides that recreate the cluster in a script: `KEY=VALUE` without whitespace.
    pub overrides: Vec<String>,
}

impl Settings {
    /// Reads the bounds and classifies every key of a scenario.
    pub fn of(loaded: &Loaded) -> Settings {
        let mut settings = Settings { bounds: bounds(loaded), ..Settings::default() };
        for (key, value) in entries(&loaded.whole) {
            if key == "node" {
                for (node, table) in entries(value) {
                    for (key, value) in entries(table) {
                        settings.add(loaded.entry.name, &format!("node.{node}."), key, value);
                    }
                }
            } else {
                settings.add(loaded.entry.name, "", key, value);
            }
        }
        settings
    }

    fn add(&mut self, protocol: &str, prefix: &str, key: &str, value: &Value) {
        let is_in = |list: &str| list.split(' ').any(|listed| listed == key);
        let is_off =
            *value == false || *value == 0.0 || value.as_array().is_some_and(Vec::is_empty);
        let section = key.split('.').next().unwrap_or(key);
        if key == protocol || is_in("cluster network workload disk processor") {
            for (inner, value) in entries(value) {
                self.add(protocol, prefix, &format!("{key}.{inner}"), value);
            }
        } else if [protocol, "cluster", "bug"].contains(&section) || key == "network.connections" {
            self.overrides.push(format!("{prefix}{key}={}", compact_toml(value)));
        } else if is_in(ABSTRACTED) {
            self.abstracted.push(format!("{prefix}{key}"));
        } else if !is_in(APPLIED) && !is_off {
            self.unsupported.push(format!("{prefix}{key}"));
        }
    }
}

/// A scenario without its [wrapper](rehearsal_sim::extension::Wrapper), whose connections the model
/// checker does not cover. Not a stable API.
#[doc(hidden)]
pub struct Unwrapped {
    pub loaded: Loaded,
    /// The key that was set to `false`.
    pub switch: String,
    /// The keys that are set, and that only the wrapper reads.
    pub ignored: Vec<String>,
}

impl Unwrapped {
    /// Returns `None` if the scenario has no wrapper.
    pub fn of(wrapped: &Loaded) -> Option<Unwrapped> {
        let Loaded { entry, plan, catalog, .. } = wrapped;
        let wrapper =
            entry.selected_wrapper(&plan.config).filter(|_| entry.explorer().is_none())?;
        let mut whole = wrapped.whole.as_object()?.clone();
        let table = whole.get_mut(entry.name)?.as_object_mut()?;
        table.insert(wrapper.switch.to_owned(), false.into());
        let path = |key: &str| format!("{}.{key}", entry.name);
        let ignored = wrapper.keys.iter().filter(|key| table.remove(**key).is_some());
        let ignored = ignored.map(|key| path(key)).collect();
        let loaded = load_derived(&toml_text::document(&whole), &plan.scenario, catalog).ok()?;
        Some(Unwrapped { loaded, switch: path(wrapper.switch), ignored })
    }
}

fn entries(table: &Value) -> impl Iterator<Item = (&String, &Value)> {
    table.as_object().into_iter().flatten()
}

fn bounds(loaded: &Loaded) -> Bounds {
    let table = loaded.whole.get("exhaustive").map(ExhaustiveTable::deserialize);
    let table = table.transpose().expect("the loader has read the table").unwrap_or_default();
    let network = &loaded.plan.network;
    let (mut loss, mut duplicate) = (Some(network.loss), Some(network.duplicate));
    for link in &network.links {
        (loss, duplicate) = (loss.max(link.loss), duplicate.max(link.duplicate));
    }
    let mut bounds = Bounds::default();
    bounds.calls = if loaded.plan.workload.is_some() { table.calls.unwrap_or(2) } else { 0 };
    bounds.concurrency = table.concurrency.unwrap_or(1);
    bounds.keys = table.keys.unwrap_or(1);
    bounds.timers = table.timers.unwrap_or(1);
    bounds.crashes = table.crashes.unwrap_or(1);
    bounds.duplicates = table.duplicates.unwrap_or((duplicate > Some(Probability::NEVER)).into());
    bounds.drops = table.drops.unwrap_or((loss > Some(Probability::NEVER)).into());
    bounds
}

/// Formats a value as TOML without whitespace.
fn compact_toml(value: &Value) -> String {
    let escaped = |text: String| -> String {
        let escape =
            |c: char| if c.is_whitespace() { format!("\\u{:04x}", u32::from(c)) } else { c.into() };
        text.chars().map(escape).collect()
    };
    match value {
        Value::Array(items) => {
            format!("[{}]", Vec::from_iter(items.iter().map(compact_toml)).join(","))
        }
        Value::Object(table) => {
            let entry = |(key, value): (&String, _)| {
                format!("{}={}", escaped(toml_text::key(key)), compact_toml(value))
            };
            format!("{{{}}}", Vec::from_iter(table.iter().map(entry)).join(","))
        }
        _ => escaped(toml_text::value(value)),
    }
}
