//! `rehearsal list metrics`: prints the definitions of metrics.

use std::collections::BTreeSet;

use rehearsal_sim::catalog::{ENGINE_METRICS, Entry};
use rehearsal_sim::metrics::{MetricDefinition, MetricDefinitions};
use serde_json::json;

use super::{Item, alias_suffix};
use crate::cli::console;
use crate::cli::print::{DIM, PLAIN};

/// The metrics of each protocol, then the standard measures and the simulator's metrics.
pub(super) fn items(catalog: &[Entry]) -> Vec<Item> {
    let mut items = Vec::new();
    for entry in catalog {
        let definitions = entry.metric_definitions();
        let probes: Vec<&str> = entry.probes.iter().map(|probe| probe.name).collect();
        let declared = [entry.metrics, &probes, ENGINE_METRICS].concat();
        let others = definitions.names().filter(|name| !declared.contains(name));
        let others = Vec::from_iter(others.collect::<BTreeSet<_>>());
        for (kind, heading, names) in [
            ("protocol", "", entry.metrics),
            ("probe", ": coverage probes", &probes[..]),
            ("undeclared", ": reported only if counted", &others[..]),
        ] {
            let heading = format!("{}{heading}", entry.name);
            let all = names.iter().map(|name| definitions.get(name));
            items.extend(all.map(|metric| item(&metric, kind, Some(entry.name)).under(&heading)));
        }
    }
    let common = |name, kind| item(&MetricDefinitions::default().get(name), kind, None);
    let measures = MetricDefinitions::measures().map(|name| common(name, "measure"));
    items.extend(measures.map(|item| item.under("standard measures of sweeps and comparisons")));
    items.extend(ENGINE_METRICS.iter().map(|name| common(name, "engine").under("every protocol")));
    items
}

fn item(metric: &MetricDefinition, kind: &str, protocol: Option<&str>) -> Item {
    let MetricDefinition { name, label, unit, meaning, window, no_data, .. } = metric;
    for option in &metric.unknown_options {
        console::warn(&format!("the definition of `{name}` has the unknown option `{option}`"));
    }
    let aliases = Vec::from_iter(metric.alias.as_deref());
    let stem = name.trim_end_matches("_mean_milli");
    let per_node = metric.is_per_node.then(|| format!("{stem}_NODE{}", &name[stem.len()..]));
    let mut facts = vec![unit.clone(), window.clone()];
    facts.extend(no_data.iter().map(|condition| format!("no data if {condition}")));
    facts.extend(per_node.iter().map(|pattern| format!("per node: {pattern}")));
    let mut text = format!("  {name}{}: {label}\n", alias_suffix(&aliases));
    if !meaning.is_empty() {
        text += &format!("      {meaning}\n");
    }
    text += &format!("      {DIM}{}{PLAIN}\n", facts.join(" · "));
    let fields = json!({
        "protocol": protocol, "kind": kind, "label": label, "unit": unit, "window": window,
        "no_data": no_data, "aliases": aliases, "per_node": per_node,
        "better": metric.is_lower_better.map(|is_lower| if is_lower { "lower" } else { "higher" }),
    });
    Item::new(name, meaning, fields, text)
}
