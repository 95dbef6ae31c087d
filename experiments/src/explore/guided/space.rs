//! Converts between the user's scenario and the schedules of the search.

use rehearsal_scenarios::{Loaded, SearchSpace};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::law::Law;
use rehearsal_sim::plan::{Plan, When};
use rehearsal_sim::time::Span;
use serde_json::{Map, Value, json};

use super::schedule::{Schedule, Setup};
use crate::error::Failure;
use crate::exec;

/// The lower bound of [`Setup::latency`], which scales the durations of faults.
const MIN_LATENCY: u64 = 100_000;
/// The invariant that compares a stream job's output with the `rows` in its scenario.
const EXPECTED_ROWS: &str = "rows_as_written";

pub(super) struct Space<'a> {
    loaded: &'a Loaded,
    base: Map<String, Value>,
    /// The time at which faults stop.
    pub(super) heal: u64,
    /// The permitted fault families.
    pub(super) families: Vec<&'static str>,
    /// The expectations that variants omit.
    pub(super) skipped: Vec<String>,
}

/// What a new schedule takes from `[swarm]`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Generated {
    Nothing,
    Settings,
    SettingsAndFaults,
}

impl<'a> Space<'a> {
    pub(super) fn new(loaded: &'a Loaded) -> Result<Space<'a>, Failure> {
        let source = SearchSpace(loaded);
        let mut base = source.base();
        list(&mut base, "fault");
        remove_expected_rows(&mut base);
        list(&mut base, "expect").retain_mut(|table| keep_properties(loaded, table));
        let (_, plan) = source.load(&base, loaded.plan.seed)?;
        let mut skipped: Vec<_> =
            loaded.plan.expectations.iter().map(|one| one.text.clone()).collect();
        skipped.retain(|text| plan.expectations.iter().all(|kept| kept.text != *text));
        // The default `heal` must not precede a scripted fault.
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
        Ok(Space { loaded, base, heal, families: source.families(), skipped })
    }

    pub(super) fn entry(&self) -> &Entry {
        &self.loaded.entry
    }

    pub(super) fn setup(&self, seed: u64, generated: Generated) -> Setup {
        let plan = &self.loaded.plan;
        let source = SearchSpace(self.loaded);
        let generated = match generated {
            Generated::Nothing if source.has_undeclared_size() => Generated::Settings,
            other => other,
        };
        let variant = source.generate(seed);
        let mut document = variant
            .filter(|_| generated != Generated::Nothing)
            .unwrap_or_else(|| self.base.clone());
        remove_expected_rows(&mut document);
        document.insert("expect".to_owned(), self.base["expect"].clone());
        document.insert("heal".to_owned(), json!(Span(self.heal)));
        if generated == Generated::Settings {
            document.insert("fault".to_owned(), self.base["fault"].clone());
        }
        let heal = json!(Span(self.heal));
        list(&mut document, "fault").retain(|fault| {
            fault["at"] != heal || fault["restart"] != (self.entry().roles)()[0].plural
        });
        let setting = |table: &str, key: &str| document.get(table)?.get(key).cloned();
        let written = plan.nodes.iter().filter(|node| node.role == 0).count();
        let servers = setting("cluster", (self.entry().roles)()[0].plural)
            .and_then(|count| serde_json::from_value(count).ok())
            .unwrap_or(written);
        let latency = setting("network", "latency")
            .and_then(|latency| serde_json::from_value::<Law>(latency).ok())
            .map_or_else(|| plan.network.latency.median(), |latency| latency.median());
        let name = |index: usize| {
            plan.nodes[..written]
                .get(index)
                .map_or_else(|| format!("n{}", index + 1), |node| node.name.clone())
        };
        let others = plan.nodes[written..].iter().map(|node| node.name.clone());
        let nodes = (0..servers).map(name).chain(others).collect();
        Setup { document, nodes, servers, latency: latency.0.max(MIN_LATENCY).min(self.heal / 16) }
    }

    /// The scenario file of a schedule, and its plan.
    pub(super) fn load(&self, schedule: &Schedule) -> Result<(String, Plan), Failure> {
        let mut document = schedule.setup.document.clone();
        document.insert("seed".to_owned(), json!(schedule.seed));
        let faults = list(&mut document, "fault");
        let servers = &schedule.setup.nodes[..schedule.setup.servers];
        let mut survivors: Vec<&String> = servers.iter().collect();
        for table in schedule.faults.iter().filter_map(|fault| fault.to_table(self.heal)) {
            // Only a minority of the servers may crash permanently.
            if let (Some(lost), None) = (table.get("crash"), table.get("restart_after")) {
                if survivors.len() <= servers.len() / 2 + 1 {
                    continue;
                }
                survivors.retain(|name| lost != *name);
            }
            faults.push(table);
        }
        // Restarts processes that exited. With `every`, the loader also accepts overlapping crashes.
        faults.push(
            json!({ "at": Span(self.heal), "every": "1s", "times": 1, "restart": survivors }),
        );
        let loaded = SearchSpace(self.loaded).load(&document, schedule.seed);
        loaded.map_err(|report| exec::invalid_swarm(schedule.seed, &report))
    }
}

fn list<'a>(document: &'a mut Map<String, Value>, key: &str) -> &'a mut Vec<Value> {
    document.entry(key).or_insert_with(|| json!([])).as_array_mut().expect("an array of tables")
}

/// A sink's `rows` hold for one schedule only: delays move records between processing-time windows
/// and change which records are late. A sink without them is compared with the reference result.
fn remove_expected_rows(document: &mut Map<String, Value>) {
    let job = document.get_mut("dataflow");
    let Some(Value::Object(operators)) = job.and_then(|job| job.get_mut("operators")) else {
        return;
    };
    for operator in operators.values_mut().filter_map(Value::as_object_mut) {
        operator.remove("rows");
    }
}

/// Removes the expectations that depend on the faults, and returns whether any remain. Upper bounds
/// on metrics remain in a scenario with `[swarm]`, where they are written for arbitrary faults.
fn keep_properties(loaded: &Loaded, table: &mut Value) -> bool {
    let Some(table) = table.as_object_mut() else { return false };
    let invariants = (loaded.entry.invariants)();
    let is_qualifier = |key: &str| ["during", "where"].contains(&key);
    let has_window = table.contains_key("during");
    table.retain(|key, value| match (key.as_str(), value) {
        ("linearizable", _) => true,
        (EXPECTED_ROWS, _) => false,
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
