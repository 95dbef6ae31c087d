//! Converts a recorded occurrence of a fault into `[[fault]]` tables with fixed times and targets.

use rehearsal_sim::record::{FaultAction, FaultOccurrence, Record};
use serde_json::{Value, json};

use super::candidate::{Table, duration_value, span};
use super::search::ShrinkSearch;

/// The keys that decide whether and when a fault occurs.
const TIMING_KEYS: [&str; 8] =
    ["at", "every", "on", "after", "times", "until", "budget", "optional"];
/// The fault types whose value is a table with a `nodes` key.
const WITH_NODES: [&str; 9] = [
    "slow",
    "rolling_restart",
    "crash_loop",
    "clock_jump",
    "clock_drift",
    "clock_offset",
    "fire",
    "disk_slow",
    "bit_rot",
];
/// The fault types whose value is the target itself, as in `crash = "n1"`.
pub(super) const WITH_NAMES: [&str; 17] = [
    "crash",
    "kill",
    "stop",
    "freeze",
    "power_off",
    "restart",
    "pause",
    "isolate",
    "swizzle",
    "bridge",
    "clock_freeze",
    "disk_stall",
    "disk_full",
    "write_error",
    "read_error",
    "misdirected_write",
    "wipe",
];

/// Maps the node ids in a run record to the names that scenarios use.
pub(super) struct NodeNames<'r> {
    record: &'r Record,
    /// The singular and plural name of each role.
    roles: Vec<(&'static str, &'static str)>,
}

impl<'r> NodeNames<'r> {
    pub(super) fn of(search: &'r ShrinkSearch<'_>) -> NodeNames<'r> {
        let roles = (search.entry.roles)();
        let roles = roles.iter().map(|role| (role.singular, role.plural)).collect();
        NodeNames { record: &search.best.record, roles }
    }

    fn list(&self, group: &[u32]) -> Vec<&str> {
        group.iter().map(|node| self.record.nodes[*node as usize].name.as_str()).collect()
    }

    /// Formats nodes as a fault target: the role's name if they form a whole role, otherwise one
    /// node name or a list.
    fn value(&self, group: &[u32]) -> Value {
        for (singular, plural) in &self.roles {
            let nodes = (0_u32..).zip(self.record.nodes.iter());
            let role: Vec<u32> =
                nodes.filter(|(_, node)| node.role == *singular).map(|(id, _)| id).collect();
            if role.len() > 1 && role == group {
                return json!(plural);
            }
        }
        match self.list(group)[..] {
            [one] => json!(one),
            ref many => json!(many),
        }
    }
}

/// Returns the `[[fault]]` tables that reproduce one occurrence of `fault`.
pub(super) fn to_tables(
    fault: &Table,
    occurrence: &FaultOccurrence,
    names: &NodeNames<'_>,
) -> Vec<Table> {
    if !occurrence.turns.is_empty() {
        return expand_actions(fault, &occurrence.turns, names);
    }
    let mut table: Table = fault
        .iter()
        .filter(|(key, _)| !TIMING_KEYS.contains(&key.as_str()))
        .map(clone_entry)
        .collect();
    // A triggered fault is injected after its triggering event, but a timed fault precedes the
    // other events of its instant. Add 1 ns to preserve the order.
    let delay = u64::from(fault.contains_key("on") && !fault.contains_key("after"));
    let at = occurrence.from_ns + delay;
    table.insert("at".to_owned(), duration_value(at));
    // For `stop`, `restart_after` counts from the process's exit, so it cannot be derived from the
    // recorded times.
    for key in ["for", "restart_after"].into_iter().filter(|_| !fault.contains_key("stop")) {
        let Some(lasts) = table.get(key).and_then(span) else { continue };
        // Keep the original duration if the fault outlasted the run. The control run, which has no
        // planted bug, runs for longer and may reach the fault's end.
        if let Some(to) = occurrence.to_ns.filter(|to| to - occurrence.from_ns != lasts.0) {
            table.insert(key.to_owned(), duration_value(to.saturating_sub(at).max(1)));
        }
    }
    // A fault without a duration may have been ended by `heal`. Make that end explicit.
    let lasts = ["for", "restart_after"].iter().any(|key| table.contains_key(*key));
    if let (false, Some(to)) = (lasts, occurrence.to_ns) {
        table.insert("for".to_owned(), duration_value(to.saturating_sub(at).max(1)));
    }
    fix_targets(&mut table, occurrence, names);
    // A protocol's own fault injector may turn `isolate = "minority"` into a ring, which has one
    // group.
    let is_ring = fault.get("isolate").is_some_and(|target| target == "minority")
        && matches!(&occurrence.groups[..], [ring] if ring.len() > 2);
    match (table.remove(if is_ring { "isolate" } else { "ring" }), occurrence.groups.first()) {
        (Some(_), Some(ring)) => links_of_ring(&table, ring, names),
        _ => vec![table],
    }
}

/// Expresses a ring partition as `one_way` faults. Each server receives only from a majority of
/// servers centered on it in the ring.
fn links_of_ring(timing: &Table, ring: &[u32], names: &NodeNames<'_>) -> Vec<Table> {
    let majority = ring.len() / 2 + 1;
    let cut = |first: usize| {
        let server = |offset: usize| ring[(first + offset) % ring.len()];
        let from: Vec<u32> = (majority..ring.len()).map(server).collect();
        let link =
            json!({ "from": names.value(&from), "to": names.value(&[server(majority / 2)]) });
        timing.clone().into_iter().chain([("one_way".to_owned(), link)]).collect()
    };
    (0..ring.len()).map(cut).collect()
}

fn clone_entry((key, value): (&String, &Value)) -> (String, Value) {
    (key.clone(), value.clone())
}

/// Replaces the fault's targets with the names of the nodes that this occurrence affected.
fn fix_targets(table: &mut Table, occurrence: &FaultOccurrence, names: &NodeNames<'_>) {
    let groups = &occurrence.groups;
    let Some(first) = groups.first() else { return };
    for key in WITH_NAMES {
        if let Some(value) = table.get_mut(key) {
            *value = names.value(first);
        }
    }
    for key in WITH_NODES {
        if let Some(Value::Object(parameters)) = table.get_mut(key) {
            parameters.insert("nodes".to_owned(), names.value(first));
        }
    }
    if let Some(value) = table.get_mut("partition") {
        *value = groups.iter().map(|group| json!(names.list(group))).collect();
    }
    // A node in no partition group reaches all groups, so omitting the bridge node has the same
    // effect.
    if let (Some(_), [half, _, other]) = (table.get("bridge"), &groups[..]) {
        table.remove("bridge");
        table.insert("partition".to_owned(), json!([names.list(half), names.list(other)]));
    }
    let ends: Vec<Value> = groups.iter().map(|group| names.value(group)).collect();
    for key in ["one_way", "clog"] {
        match (table.get_mut(key), &ends[..]) {
            (Some(Value::Object(link)), [from, to]) => {
                link.insert("from".to_owned(), from.clone());
                link.insert("to".to_owned(), to.clone());
            }
            (Some(value), [at]) => *value = at.clone(),
            _ => {}
        }
    }
    if let Some(value) = table.get_mut("between").filter(|_| ends.iter().all(Value::is_string)) {
        *value = json!(ends);
    }
    for (key, group) in [("from", 0), ("to", 1)] {
        if let (Some(value), Some(end)) = (table.get_mut(key), groups.get(group)) {
            *value = names.value(end);
        }
    }
}

/// Expands a crash loop into its individual crashes, or a swizzle into its individual clogs.
fn expand_actions(fault: &Table, actions: &[FaultAction], names: &NodeNames<'_>) -> Vec<Table> {
    let is_loop = fault.contains_key("crash_loop");
    let (kind, lasts) = if is_loop { ("crash", "restart_after") } else { ("clog", "for") };
    let mut all = Vec::new();
    for (index, action) in actions.iter().enumerate().filter(|(_, action)| action.begins) {
        let mut table = Table::new();
        table.insert("at".to_owned(), duration_value(action.at_ns));
        table.insert(kind.to_owned(), names.value(&[action.node]));
        let end = actions[index..].iter().find(|later| later.node == action.node && !later.begins);
        if let Some(end) = end {
            table.insert(lasts.to_owned(), duration_value((end.at_ns - action.at_ns).max(1)));
        }
        all.push(table);
    }
    all
}
