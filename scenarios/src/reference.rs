//! Generates the scenario reference page from the schema: every key with its type, range, default
//! and meaning.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::vocabulary::Vocabulary;
use serde_json::Value;

use crate::language::SECTIONS;
use crate::schema::{ORDER, alternatives, complete_schema, follow, keys};
use crate::schema_cursor::ALIAS;
use crate::toml_text;

const INTRODUCTION: &str = "\
# Scenario reference

This page is generated from the scenario parser. `scenario.schema.json` provides the same information
for editors.

A scenario is a TOML file. Only `protocol` and `duration` are required. Durations are strings with a
unit, and unknown keys are errors. [Input files](../guides/input-files.md) describes the syntax of
values. In the keys below, `NAME` is a name that you choose and `[]` is a list entry.

A range applies to one key; combinations of keys have further limits. Where it has no upper end, most
integers must still fit in 32 bits, and a protocol's durations in 500 years.

On the command line, `--set network.loss=0.05` overrides a key. The value is parsed as TOML, or else
as an unquoted string. Use an index for a list entry: `fault[0].at=3s`. `--bug` overrides `bug`, and
`--seed` overrides `seed`.

`--set` takes precedence over the scenario file, which takes precedence over the file that it
`extends`. Tables are merged key by key, and lists are replaced.
";

const DISTRIBUTIONS: &str = "
### Distributions

A distribution is written as a table with one key, its name. Sampled durations are whole nanoseconds
and are identical on every machine. Quantiles from 0.000001 to 0.999999 are accurate to 0.1% (or one
nanosecond), and means to 0.01%.

A distribution of durations can also come from a `file` of samples, Prometheus buckets or HdrHistogram percentiles, as in
`{ file = \"latency.csv\" }`. [Input files](../guides/input-files.md#distributions) describes its keys `unit`, `column`,
`metric`, `where` and `max`.

| Distribution | Applies to | Meaning | Example |
|---|---|---|---|
";

/// The value types that many keys share, as schema name and display name, in page order.
const VALUES: [(&str, &str); 15] = [
    ("Duration", "duration"),
    ("DurationRange", "duration or range"),
    ("Law", "distribution"),
    ("KeyLaw", "keys"),
    ("Offset", "offset"),
    ("Drift", "drift"),
    ("OffsetRange", "offset or range"),
    ("DriftRange", "drift or range"),
    ("Chance", "probability"),
    ("Rate", "rate"),
    ("Bandwidth", "bandwidth"),
    ("Size", "size"),
    ("SizeLaw", "size or distribution"),
    ("Window", "window"),
    ("Names", "names"),
];

/// Returns the scenario reference in Markdown.
pub fn reference(catalog: &[Entry]) -> String {
    let root = complete_schema(catalog);
    let mut page = String::from(INTRODUCTION);
    values(&mut page, &root);
    distributions(&mut page, &root);
    heading(&mut page, 2, "Top-level keys", &root);
    let is_table =
        |key: &str| SECTIONS.contains(&key) || catalog.iter().any(|entry| entry.name == key);
    table(&mut page, &root, rows(&root, &root, &Value::Null, "", &|key| !is_table(key)));
    for name in SECTIONS {
        let section = &root["properties"][name];
        let named = &section["additionalProperties"];
        let (title, inner) = match &section["items"] {
            Value::Null if named[ORDER].is_array() => (format!("`[{name}.n3]`"), named),
            Value::Null => (format!("`[{name}]`"), section),
            items => (format!("`[[{name}]]`"), items),
        };
        let property = |key: &str| {
            catalog.iter().flat_map(|entry| (entry.invariants)()).any(|info| info.name == key)
        };
        heading(&mut page, 2, &title, inner);
        if inner["properties"].is_null() {
            examples(&mut page, name, inner);
            continue;
        }
        // Skip links, invariants and protocol tables, which have their own sections.
        let keep = |key: &str| {
            key != "link"
                && !(name == "expect" && property(key))
                && (name != "node" || !is_table(key) || SECTIONS.contains(&key))
        };
        table(&mut page, &root, rows(&root, inner, &Value::Null, "", &keep));
        let links = &inner["properties"]["link"]["items"];
        if !links.is_null() {
            heading(&mut page, 3, &format!("`[[{name}.link]]`"), links);
            table(&mut page, &root, rows(&root, links, &Value::Null, "", &|_| true));
        }
    }
    for entry in catalog {
        protocol(&mut page, &root, entry);
    }
    page
}

fn values(page: &mut String, root: &Value) {
    page.push_str("\n## Values\n\n| Type | Meaning | Examples |\n|---|---|---|\n");
    for (definition, name) in VALUES {
        let schema = &root["$defs"][definition];
        if schema.is_null() {
            continue;
        }
        let examples: Vec<String> = schema["examples"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|example| format!("`{}`", toml_text::value(example)))
            .collect();
        page.push_str(&format!(
            "| {name} | {} | {} |\n",
            text(&schema["description"]),
            examples.join(", ")
        ));
    }
}

/// Appends the table of distributions, each with an example.
fn distributions(page: &mut String, root: &Value) {
    page.push_str(DISTRIBUTIONS);
    for (definition, of) in [("Law", "durations"), ("KeyLaw", "keys"), ("SizeLaw", "sizes")] {
        let choices = root["$defs"][definition]["oneOf"].as_array().into_iter().flatten();
        for choice in choices.filter(|choice| choice["examples"].is_array()) {
            for (name, distribution) in choice["properties"].as_object().into_iter().flatten() {
                page.push_str(&format!(
                    "| `{name}` | {of} | {} | `{}` |\n",
                    text(&distribution["description"]),
                    toml_text::value(&choice["examples"][0])
                ));
            }
        }
    }
}

fn protocol(page: &mut String, root: &Value, entry: &Entry) {
    page.push_str(&format!("\n## `[{}]`\n\n{}\n", entry.name, entry.summary));
    let defaults = (entry.config_default)();
    let section = follow(root, &root["properties"][entry.name]);
    let rows = rows(root, section, &defaults, "", &|_| true);
    if !rows.is_empty() {
        page.push('\n');
        table(page, root, rows);
    }
    page.push('\n');
    let roles: Vec<String> = (entry.roles)()
        .iter()
        .map(|role| format!("`{}` ({})", role.plural, role.default_count))
        .collect();
    page.push_str(&format!("- Roles and default node counts: {}\n", roles.join(", ")));
    if !entry.operations.is_empty() {
        page.push_str(&format!(
            "- Operations: {}\n",
            crate::suggest::list(entry.operations.iter().copied())
        ));
    }
    for invariant in (entry.invariants)() {
        page.push_str(&format!(
            "- Property `{}`: {} ({})\n",
            invariant.name, invariant.sentence, invariant.citation
        ));
    }
    for bug in (entry.bugs)() {
        let id = bug.id.map(|id| format!(", `{id}`")).unwrap_or_default();
        page.push_str(&format!("- Bug `{}`{id}: {}\n", bug.slug, bug.sentence));
    }
    let Vocabulary { roles, properties, messages, timers, bugs, .. } = entry.vocabulary();
    let kinds = ["Role", "Property", "Message", "Timer", "Bug"];
    for (kind, aliases) in kinds.into_iter().zip([roles, properties, messages, timers, bugs]) {
        let pairs =
            Vec::from_iter(aliases.iter().map(|(name, alias)| format!("`{alias}` for `{name}`")));
        if !pairs.is_empty() {
            page.push_str(&format!("- {kind} aliases: {}\n", pairs.join(", ")));
        }
    }
}

fn heading(page: &mut String, level: usize, title: &str, schema: &Value) {
    let marks = "#".repeat(level);
    page.push_str(&format!("\n{marks} {title}\n\n{}\n\n", text(&schema["description"])));
}

/// Appends the examples of a table with user-defined keys, such as `[matrix]`.
fn examples(page: &mut String, name: &str, schema: &Value) {
    for example in schema["examples"].as_array().into_iter().flatten() {
        page.push_str(&format!("```toml\n[{name}]\n"));
        for (key, value) in example.as_object().into_iter().flatten() {
            let line = format!("{} = {}\n", toml_text::key(key), toml_text::value(value));
            page.push_str(&line);
        }
        page.push_str("```\n");
    }
}

/// One key's row in a reference table.
pub(crate) struct Row {
    pub(crate) key: String,
    schema: Value,
    default: String,
}

/// Returns a row for each key of `table` that `keep` accepts, including the keys of nested tables.
pub(crate) fn rows(
    root: &Value,
    table: &Value,
    defaults: &Value,
    prefix: &str,
    keep: &dyn Fn(&str) -> bool,
) -> Vec<Row> {
    let mut walk = KeyWalk { root, ancestors: Vec::new(), rows: Vec::new() };
    walk.table(table, defaults, prefix, keep);
    walk.rows
}

struct KeyWalk<'a> {
    root: &'a Value,
    /// The schemas on the current path, used to stop at recursive types.
    ancestors: Vec<&'a Value>,
    rows: Vec<Row>,
}

impl<'a> KeyWalk<'a> {
    fn table(
        &mut self,
        table: &'a Value,
        defaults: &Value,
        prefix: &str,
        keep: &dyn Fn(&str) -> bool,
    ) {
        for (key, schema) in keys(table).into_iter().filter(|(key, _)| keep(key)) {
            let known = Some(&defaults[key]).filter(|default| !default.is_null());
            let default = match known.or(schema.get("default")) {
                _ if follow(self.root, schema)[ORDER].is_array() => String::new(),
                _ if is_required(table, key) => "required".to_owned(),
                Some(value) => format!("`{}`", toml_text::value(value)),
                None => String::new(),
            };
            let path = format!("{prefix}{key}");
            self.rows.push(Row { key: path.clone(), schema: schema.clone(), default });
            self.value(schema, &defaults[key], &path);
        }
    }

    /// Adds the keys inside a value: those of its tables, variants, list items and map entries.
    fn value(&mut self, schema: &'a Value, defaults: &Value, path: &str) {
        let target = follow(self.root, schema);
        let is_recursive = self.ancestors.iter().any(|ancestor| std::ptr::eq(*ancestor, target));
        if !schema.is_object() || is_recursive || shared_type(schema).is_some() {
            return;
        }
        self.ancestors.push(target);
        for (index, form) in alternatives(self.root, schema).into_iter().enumerate() {
            let first = self.rows.len();
            self.table(form, defaults, &format!("{path}."), &|_| true);
            if index > 0 && keys(form).len() == 1 {
                // The only key of an enum variant is its name. It is one of several choices, so do
                // not show it as required.
                let row = &mut self.rows[first];
                row.default.clear();
                if let Some(schema) = row.schema.as_object_mut() {
                    schema.entry("description").or_insert(form["description"].clone());
                }
            }
            self.value(&form["items"], &Value::Null, &format!("{path}[]"));
            self.value(&form["additionalProperties"], &Value::Null, &format!("{path}.NAME"));
        }
        self.ancestors.pop();
    }
}

fn is_required(table: &Value, key: &str) -> bool {
    table["required"].as_array().is_some_and(|names| names.iter().any(|name| name == key))
}

/// The name of a type that the page describes once, under "Values".
fn shared_type(schema: &Value) -> Option<&'static str> {
    let name = schema["$ref"].as_str()?.rsplit(['/', '.']).next()?;
    VALUES.iter().find(|(definition, _)| *definition == name).map(|(_, words)| *words)
}

pub(crate) fn table(page: &mut String, root: &Value, rows: Vec<Row>) {
    page.push_str("| Key | Type | Range | Default | Meaning |\n|---|---|---|---|---|\n");
    for Row { key, schema, default } in rows {
        page.push_str(&format!(
            "| `{key}` | {} | {} | {} | {} |\n",
            kind(root, &schema),
            range(root, &schema),
            default,
            meaning(root, &schema)
        ));
    }
}

pub(crate) fn meaning(root: &Value, schema: &Value) -> String {
    let own = text(&schema["description"]);
    let choices = follow(root, schema)["oneOf"].as_array().into_iter().flatten();
    let choices: Vec<String> = choices
        .filter(|choice| choice["const"].is_string())
        .map(|choice| {
            format!("{}: {}", toml_text::value(&choice["const"]), text(&choice["description"]))
        })
        .collect();
    let alias = schema[ALIAS].as_str().map(|alias| format!("Alias: `{alias}`."));
    [own]
        .into_iter()
        .chain(choices)
        .chain(alias)
        .filter(|part| !part.is_empty())
        .collect::<Vec<_>>()
        .join(" ")
}

/// Describes a schema's type for the "Type" column.
pub(crate) fn kind(root: &Value, schema: &Value) -> String {
    if schema["$ref"].as_str().is_some_and(|target| target.starts_with("#/$defs/")) {
        return shared_type(schema).map_or_else(|| kind(root, follow(root, schema)), str::to_owned);
    }
    if let Some(value) = schema.get("const") {
        return format!("`{}`", toml_text::value(value));
    }
    let names = schema["enum"].as_array().into_iter().flatten();
    let mut choices: Vec<_> = names.map(|name| format!("`{}`", toml_text::value(name))).collect();
    for branch in schema["oneOf"].as_array().or(schema["anyOf"].as_array()).into_iter().flatten() {
        choices.push(match keys(branch)[..] {
            [(name, _)] => format!("`{{ {name} = ... }}`"),
            _ => kind(root, branch),
        });
    }
    if !choices.is_empty() {
        return choices.join(" or ");
    }
    match schema["type"].as_str() {
        Some("integer") => match schema[crate::durations::KEYWORD].as_str() {
            Some(crate::durations::BYTES) => "integer, or a size such as `\"128m\"`".into(),
            Some(unit) => format!("integer ({unit}) or duration"),
            None => "integer".into(),
        },
        Some("boolean") => "`true` or `false`".into(),
        Some("array") if schema["prefixItems"].is_array() => "tuple".into(),
        Some("array") => format!("list of {}", plural(&kind(root, &schema["items"]))),
        Some("object") => "table".into(),
        Some(other) => other.to_owned(),
        None => "any".into(),
    }
}

fn plural(words: &str) -> String {
    match words.strip_prefix("list ") {
        Some(rest) => format!("lists {rest}"),
        None if words.ends_with('`') => words.to_owned(),
        None => format!("{words}s"),
    }
}

pub(crate) fn range(root: &Value, schema: &Value) -> String {
    if let Some(words) = schema["x-range"].as_str() {
        return words.to_owned();
    }
    let inner = follow(root, schema);
    let bound = |key: &str| [schema, inner].into_iter().find_map(|s| s.get(key)).cloned();
    match (bound("minimum"), bound("maximum")) {
        (Some(min), Some(max)) => format!("{min} to {max}"),
        (Some(min), None) => format!("{min} or more"),
        (None, Some(max)) => format!("at most {max}"),
        (None, None) => String::new(),
    }
}

/// Formats a description as one cell of a Markdown table.
pub(crate) fn text(description: &Value) -> String {
    let words: Vec<&str> = description.as_str().unwrap_or_default().split_whitespace().collect();
    words.join(" ").replace('|', "\\|")
}
