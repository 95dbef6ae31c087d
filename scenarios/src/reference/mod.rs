//! Generates the scenario reference from the schema: every key with its type, range, default and
//! meaning.

pub(crate) mod keys;
mod repeats;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::vocabulary::Vocabulary;
use serde_json::Value;

use self::keys::{Row, VALUES, cells, rows, text, write_cells};
use self::repeats::Listed;
use crate::language::SECTIONS;
use crate::published_schema::documented_schema;
use crate::schema::{ORDER, follow};
use crate::toml_text;

const INTRODUCTION: &str = "\
# Scenario reference

This reference is generated from the scenario parser. `scenario.schema.json` provides the same information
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

const INDEX: &str = "README.md";

/// Appends the keys of the table with this name to a page.
type TableWriter<'a> = dyn FnMut(&mut String, &str, Vec<Row>) + 'a;

/// Returns the scenario reference in Markdown.
pub fn reference(catalog: &[Entry]) -> String {
    let root = documented_schema(catalog);
    let table: &mut TableWriter<'_> = &mut |page, _, rows| keys::table(page, &root, rows);
    let mut page = common_keys(&root, catalog, table);
    for entry in catalog {
        page += &format!("\n## {}{}", settings(&root, entry, table), checks(entry));
    }
    page
}

/// The reference as Markdown files by name: an index with the common keys, and a page per protocol.
/// A table that occurs several times is listed once. Not a stable API.
#[doc(hidden)]
pub fn reference_pages(catalog: &[Entry]) -> Vec<(String, String)> {
    let (root, mut listed) = (documented_schema(catalog), Listed::default());
    let mut table = |file: &str, page: &mut String, name: &str, rows| {
        let (sentence, rows) = listed.shorten(file, name, &cells(&root, rows));
        if !sentence.is_empty() {
            *page += &format!("{sentence}\n{}", if rows.is_empty() { "" } else { "\n" });
        }
        if !rows.is_empty() {
            write_cells(page, &rows);
        }
    };
    let file_of = |entry: &Entry| format!("{}.md", entry.name);
    let links = catalog.iter().map(|entry| format!("[{}]({})", entry.name, file_of(entry)));
    let protocols = format!("\n## Protocols\n\n{}\n\n## Values", Vec::from_iter(links).join(",\n"));
    let index = common_keys(&root, catalog, &mut |page, name, rows| match name {
        "fault" => *page += "[Faults](../faults.md) lists the keys.\n",
        _ => table(INDEX, page, name, rows),
    });
    let index =
        index.replacen("\n## Values", &protocols, 1).replace("](../guides/", "](../../guides/");
    let mut pages = vec![(INDEX.to_owned(), index)];
    for (at, entry) in catalog.iter().enumerate() {
        let (file, own) = (file_of(entry), checks(entry));
        let settings =
            settings(&root, entry, &mut |page, name, rows| table(&file, page, name, rows));
        let original = catalog[..at].iter().find(|other| !own.is_empty() && checks(other) == own);
        let checks = original.map_or(own, |other| {
            format!("- Properties and bugs: as for [`{}`]({})\n", other.name, file_of(other))
        });
        pages.push((file, format!("# {settings}{checks}")));
    }
    pages
}

fn common_keys(root: &Value, catalog: &[Entry], table: &mut TableWriter<'_>) -> String {
    let mut page = String::from(INTRODUCTION);
    values(&mut page, root);
    distributions(&mut page, root);
    heading(&mut page, 2, "Top-level keys", root);
    let is_table =
        |key: &str| SECTIONS.contains(&key) || catalog.iter().any(|entry| entry.name == key);
    table(&mut page, "", rows(root, root, &Value::Null, "", &|key| !is_table(key)));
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
        table(&mut page, name, rows(root, inner, &Value::Null, "", &keep));
        let links = &inner["properties"]["link"]["items"];
        if !links.is_null() {
            heading(&mut page, 3, &format!("`[[{name}.link]]`"), links);
            table(
                &mut page,
                &format!("{name}.link"),
                rows(root, links, &Value::Null, "", &|_| true),
            );
        }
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

/// A protocol's title, summary, keys, roles and operations.
fn settings(root: &Value, entry: &Entry, table: &mut TableWriter<'_>) -> String {
    let mut page = format!("`[{}]`\n\n{}\n", entry.name, entry.summary);
    let defaults = (entry.config_default)();
    let section = follow(root, &root["properties"][entry.name]);
    let rows = rows(root, section, &defaults, "", &|_| true);
    if !rows.is_empty() {
        page.push('\n');
        table(&mut page, entry.name, rows);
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
    page
}

/// A protocol's properties, bugs and aliases.
fn checks(entry: &Entry) -> String {
    let mut page = String::new();
    for invariant in (entry.invariants)() {
        page.push_str(&format!(
            "- Property `{}`: {} ({})\n",
            invariant.name, invariant.sentence, invariant.citation
        ));
    }
    let slugs = Vec::from_iter((entry.bugs)().iter().map(|bug| format!("`{}`", bug.slug)));
    if !slugs.is_empty() {
        page.push_str(&format!(
            "- Bugs, which `rehearsal list bugs` describes: {}\n",
            slugs.join(", ")
        ));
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
    page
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
