//! Describes the keys of a schema as the rows of a Markdown table.

use serde_json::Value;

use crate::schema::{ORDER, alternatives, follow, keys};
use crate::schema_cursor::ALIAS;
use crate::toml_text;

/// The value types that many keys share, as schema name and display name, in page order.
pub(super) const VALUES: [(&str, &str); 15] = [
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
    // A service time has the same forms as any distribution.
    let name = if name == "Demand" { "Law" } else { name };
    VALUES.iter().find(|(definition, _)| *definition == name).map(|(_, words)| *words)
}

/// The key of a row, and its type, range, default and meaning.
pub(super) type Cells = (String, [String; 4]);

pub(super) fn cells(root: &Value, rows: Vec<Row>) -> Vec<Cells> {
    let of_row = |Row { key, schema, default }| {
        (key, [kind(root, &schema), range(root, &schema), default, meaning(root, &schema)])
    };
    rows.into_iter().map(of_row).collect()
}

pub(super) fn write_cells(page: &mut String, rows: &[Cells]) {
    page.push_str("| Key | Type | Range | Default | Meaning |\n|---|---|---|---|---|\n");
    for (key, cells) in rows {
        page.push_str(&format!("| `{key}` | {} |\n", cells.join(" | ")));
    }
}

pub(crate) fn table(page: &mut String, root: &Value, rows: Vec<Row>) {
    write_cells(page, &cells(root, rows));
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
