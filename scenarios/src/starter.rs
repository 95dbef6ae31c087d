//! Generates the starter scenario of `rehearsal new`, which lists a protocol's settings with their
//! defaults.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::uses::Feature;
use rehearsal_sim::vocabulary::alias;
use serde_json::Value;

use crate::published_schema::schema;
use crate::schema::{follow, keys};
use crate::toml_text;

/// Returns a commented scenario for a protocol, which is valid without edits.
pub fn starter(entry: &Entry) -> String {
    let mut text = format!(
        "# {}\n\
         title = {}\n\
         protocol = {}\n\
         duration = \"20s\"\n\
         seed = 1                  # --seed overrides this\n\
         # `rehearsal schema --reference` documents every key.\n",
        entry.summary,
        toml_text::value(&Value::from(format!("{}: starter scenario", entry.name))),
        toml_text::value(&Value::from(entry.name)),
    );
    cluster(&mut text, entry);
    let root = schema(&[*entry]);
    let section = follow(&root, &root["properties"][entry.name]);
    if let Some(settings) = entry.starter_settings() {
        text.push_str(settings);
    } else {
        table(&mut text, &root, section, &(entry.config_default)(), entry.name);
        node_override_example(&mut text, section, entry);
    }
    text.push_str(
        "\n[network]\n\
         latency = { lognormal = { median = \"1ms\", p99 = \"8ms\" } }\n",
    );
    text.push_str(if entry.is_connected {
        "refuse = true             # hosts refuse messages to crashed processes\n"
    } else {
        "loss = 0.001              # probability that a message is lost\n"
    });
    if entry.prefers_fifo() {
        text.push_str(
            "order = \"fifo\"            # the protocol is slow if links reorder messages\n",
        );
    }
    // If the protocol's starter settings define a workload or a fault, they also define their
    // expectations.
    let is_complete = text.contains("\n[[fault]]");
    let has_workload = !is_complete
        && !entry.operations.is_empty()
        && (entry.roles)().iter().any(|r| r.takes_calls)
        && !text.contains("\n[workload]\n");
    if has_workload {
        workload(&mut text, entry);
    }
    if !is_complete {
        fault(&mut text, entry);
    }
    expectations(&mut text, entry, has_workload);
    text
}

fn fault(text: &mut String, entry: &Entry) {
    let target = match (entry.ranks.contains(&"leader"), uses(entry, Feature::Leader)) {
        (true, true) => r#""leader"          # or "n1", a list, a role, "any""#,
        (_, true) => r#""n1"              # or a list, a role, "any", "leader""#,
        _ => r#""n1"              # or a list, a role, "any", "minority""#,
    };
    text.push_str(&format!(
        "\n[[fault]]                 # one table per fault\n\
         at = \"5s\"\n\
         crash = {target}\n\
         restart_after = \"3s\"\n",
    ));
}

/// Whether the protocol uses `feature`. One that does not declare its features is assumed to use
/// all of them.
fn uses(entry: &Entry, feature: Feature) -> bool {
    entry.default_uses().is_none_or(|uses| uses.has(feature))
}

fn cluster(text: &mut String, entry: &Entry) {
    text.push_str("\n[cluster]\n");
    for (at, role) in (entry.roles)().iter().enumerate().skip(entry.has_node_groups().into()) {
        let prefix = if at == 0 { "n" } else { role.singular };
        let line = format!(
            "{} = {}",
            toml_text::key(role.plural),
            role.default_count.max(u32::from(at == 0 || role.takes_calls))
        );
        text.push_str(&format!("{line:<26}# named {prefix}1, {prefix}2, ...\n"));
    }
}

/// Appends a table with the default value of every key, followed by its subtables.
fn table(text: &mut String, root: &Value, section: &Value, defaults: &Value, name: &str) {
    let is_table = |value: &Value, schema: &Value| {
        value.is_object() && follow(root, schema)["properties"].is_object()
    };
    let written = keys(section)
        .into_iter()
        .filter_map(|(key, schema)| Some((key, schema, defaults.get(key)?)))
        .filter(|(_, _, value)| !value.is_null());
    let (tables, plain): (Vec<_>, Vec<_>) =
        written.partition(|(_, schema, value)| is_table(value, schema));
    if !plain.is_empty() {
        text.push_str(&format!("\n[{name}]\n"));
    }
    for (key, schema, value) in plain {
        for line in schema["description"].as_str().unwrap_or_default().lines() {
            text.push_str(format!("# {line}").trim_end());
            text.push('\n');
        }
        text.push_str(&format!("{} = {}\n", toml_text::key(key), toml_text::value(value)));
    }
    for (key, schema, value) in tables {
        let name = format!("{name}.{}", toml_text::key(key));
        table(text, root, follow(root, schema), value, &name);
    }
}

/// Appends a commented-out example of a per-node parameter override.
fn node_override_example(text: &mut String, section: &Value, entry: &Entry) {
    let defaults = (entry.config_default)();
    let first = keys(section).into_iter().find_map(|(key, _)| Some((key, defaults.get(key)?)));
    let Some((key, value)) = first.filter(|(_, value)| !value.is_object()) else { return };
    text.push_str(&format!(
        "\n# Per-node overrides, for example to model a rolling upgrade:\n\
         # [node.n1.{}]\n\
         # {} = {}\n",
        entry.name,
        toml_text::key(key),
        toml_text::value(value)
    ));
}

fn workload(text: &mut String, entry: &Entry) {
    let mix: Vec<String> =
        entry.operations.iter().map(|kind| format!("{} = 1", toml_text::key(kind))).collect();
    let load = if entry.starts_closed {
        "users = 4                 # closed loop; for an open loop, use rate = \"200/s\" instead\n\
         think = \"20ms\"\n"
    } else {
        "rate = \"200/s\"            # open loop; for a closed loop, use think = \"10ms\" instead\n"
    };
    let keys = if uses(entry, Feature::Keys) { "keys = 100\n" } else { "" };
    text.push_str(&format!(
        "\n[workload]\n\
         {load}{keys}\
         mix = {{ {} }}    # relative weights\n",
        mix.join(", ")
    ));
}

fn expectations(text: &mut String, entry: &Entry, has_workload: bool) {
    let invariants = (entry.invariants)();
    if !invariants.is_empty() {
        text.push_str(
            "\n# These invariants are always checked. To require that the run exercises one, add an\n\
             # [[expect]] table with `NAME = true`.\n",
        );
    }
    for invariant in invariants {
        text.push_str(&format!(
            "#   {}: {}\n",
            alias(entry.vocabulary().properties, invariant.name).unwrap_or(invariant.name),
            invariant.sentence.replace('\n', " ")
        ));
    }
    // Expect linearizability, unless the protocol's starter settings already state another
    // guarantee.
    if has_workload && !text.contains("\n[[expect]]") {
        text.push_str(
            "\n[[expect]]                # each operation appears to take effect atomically\n\
             linearizable = true\n",
        );
    }
    if has_workload {
        text.push_str(
            "\n[[expect]]                # the longest interval without a successful operation\n\
             unavailable_at_most = \"5s\"\n",
        );
    }
}
