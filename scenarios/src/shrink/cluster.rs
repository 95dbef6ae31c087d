//! The shrink pass that reduces the number of nodes.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::candidate::Candidate;
use super::search::ShrinkSearch;

/// The number of other seeds to try if no smaller cluster fails with the current seed.
const SEEDS: u64 = 6;

/// Reduces each role to the smallest permitted size that still fails.
pub(super) fn reduce_nodes(search: &mut ShrinkSearch<'_>) {
    let roles = (search.entry.roles)();
    for (number, role) in roles.iter().enumerate().skip(search.entry.has_node_groups().into()) {
        let count = search.best.plan.nodes.iter().filter(|node| node.role == number).count();
        let prefix = if number == 0 { "n" } else { role.singular };
        let fitted = |fewer: usize, search: &ShrinkSearch<'_>| {
            let name = |node: usize, size: usize| {
                let own = search.entry.node_name(&search.best.plan.config, (number, node, size));
                own.unwrap_or_else(|| format!("{prefix}{node}"))
            };
            let names: Vec<String> = (1..=count).map(|node| name(node, count)).collect();
            let number = |text: &str| match names.iter().position(|name| name == text) {
                Some(index) => Some(index + 1),
                None => text.strip_prefix(prefix)?.parse().ok(),
            };
            fit_to_size(&search.best.candidate, &number, &|node| name(node, fewer), fewer)
        };
        let least = usize::from(number == 0);
        let is_permitted = |fewer: &usize| {
            search.sizes.as_ref().is_none_or(|sizes| sizes.permits(number, role.plural, *fewer))
        };
        let counts: Vec<usize> = (least..count).filter(is_permitted).collect();
        let path = ["cluster", role.plural];
        let fits = |fewer: usize, search: &mut ShrinkSearch<'_>| {
            let candidates = fitted(fewer, search);
            candidates.iter().any(|candidate| search.attempt(&candidate.with(&path, json!(fewer))))
        };
        if counts.iter().any(|fewer| fits(*fewer, search)) {
            continue;
        }
        // As a last resort, try other seeds.
        let seed = search.best.plan.seed;
        let others = counts.into_iter().flat_map(|fewer| (1..=SEEDS).map(move |by| (fewer, by)));
        others.into_iter().any(|(fewer, by)| {
            let other = seed.wrapping_add(by);
            let candidates = fitted(fewer, search);
            candidates.iter().any(|candidate| {
                let candidate = candidate.with(&path, json!(fewer)).with(&["seed"], json!(other));
                search.attempt(&candidate)
            })
        });
    }
}

/// Adapts the faults and per-node tables to a role that has only `count` nodes. Returns up to two
/// candidates: one renumbers the referenced nodes from 1, and the other only drops the removed
/// nodes. `number` parses a name of the larger cluster, and `name_of` gives one of the smaller.
fn fit_to_size(
    candidate: &Candidate,
    number: &dyn Fn(&str) -> Option<usize>,
    name_of: &dyn Fn(usize) -> String,
    count: usize,
) -> Vec<Candidate> {
    let mut named = BTreeMap::new();
    for fault in candidate.faults() {
        for_each_string(&Value::Object(fault), &mut |name| {
            named.extend(number(name).map(|node| (node, 0)));
        });
    }
    let nodes = candidate.keys_of(&["node"]);
    named.extend(nodes.iter().filter_map(|name| Some((number(name)?, 0))));
    for (index, first) in named.values_mut().enumerate() {
        *first = index + 1;
    }
    let cut = |name: &str| match number(name) {
        Some(node) => (node <= count).then(|| name_of(node)),
        None => Some(name.to_owned()),
    };
    let moved = |name: &str| match number(name) {
        Some(node) => Some(named[&node]).filter(|to| *to <= count).map(name_of),
        None => Some(name.to_owned()),
    };
    let with = |rename: &dyn Fn(&str) -> Option<String>| {
        let faults =
            candidate.faults().into_iter().filter_map(|fault| renamed_fault(fault, rename));
        let mut fitted = candidate.with_faults(faults.collect());
        if let Some(Value::Object(tables)) = candidate.get(&["node"]) {
            let left = tables.iter().filter_map(|(name, own)| Some((rename(name)?, own.clone())));
            fitted = fitted.with(&["node"], Value::Object(left.collect()));
        }
        fitted
    };
    let mut both = vec![with(&moved), with(&cut)];
    both.dedup();
    both
}

/// Calls `found` for every string in `value`, recursively.
fn for_each_string(value: &Value, found: &mut impl FnMut(&str)) {
    match value {
        Value::String(name) => found(name),
        Value::Array(items) => items.iter().for_each(|item| for_each_string(item, found)),
        Value::Object(table) => table.values().for_each(|item| for_each_string(item, found)),
        _ => {}
    }
}

/// Renames or drops the nodes in a fault. Returns `None` if one of its targets becomes empty.
fn renamed_fault(
    fault: Map<String, Value>,
    rename: &dyn Fn(&str) -> Option<String>,
) -> Option<Map<String, Value>> {
    fault.into_iter().map(|(key, value)| Some((key, renamed(value, rename)?))).collect()
}

fn renamed(value: Value, rename: &dyn Fn(&str) -> Option<String>) -> Option<Value> {
    Some(match value {
        Value::String(name) => json!(rename(&name)?),
        Value::Array(items) => {
            let some = !items.is_empty();
            let left: Vec<Value> =
                items.into_iter().filter_map(|item| renamed(item, rename)).collect();
            if some && left.is_empty() {
                return None;
            }
            json!(left)
        }
        Value::Object(table) => Value::Object(renamed_fault(table, rename)?),
        other => other,
    })
}
