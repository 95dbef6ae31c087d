//! Improves the error for a bare variant name, such as `latency = "exponential"`, where a table
//! with parameters is required.

use rehearsal_sim::catalog::Entry;
use serde_json::Value;

use crate::path::{Path, Step};
use crate::report::{Finding, Severity};
use crate::schema::{alternatives, follow, forms_at, keys};
use crate::schema_cursor::PartialSchemas;
use crate::source::Site;
use crate::tree::{Data, Tree};
use crate::{diagnose, toml_text};

/// Limits the nesting of an example, which would be infinite for a recursive type.
const MAX_DEPTH: usize = 6;
/// The maximum number of errors to examine. Each costs a search of the whole tree, and far fewer
/// are displayed.
const MAX_ERRORS: usize = 200;

/// Replaces each error about a bare variant name with one that shows an example table from the
/// schema.
pub(crate) fn explain(findings: &mut [Finding], tree: &Tree, catalog: &[Entry]) {
    let mut schemas = PartialSchemas::default();
    let errors = findings.iter_mut().filter(|finding| finding.severity() == Severity::Error);
    for finding in errors.take(MAX_ERRORS) {
        let Some(site) = finding.site().cloned() else { continue };
        let Some((path, name)) = word_at(tree, &site) else { continue };
        let root = schemas.covering(&path, catalog);
        let forms = forms_at(root, &path);
        if let Some(form) = forms.into_iter().find(|form| form["properties"].get(name).is_some()) {
            let value = form["examples"][0].get(name).cloned();
            let value = value.unwrap_or_else(|| example(root, &form["properties"][name], 0));
            let table = toml_text::value(&Value::from_iter([(name, value)]));
            *finding = diagnose::variant_needs_table(site, &path, name, &table);
        }
    }
}

/// The string value at `site` and its path, if it starts with a letter.
fn word_at<'t>(tree: &'t Tree, site: &Site) -> Option<(Path, &'t str)> {
    let (step, (rest, word)) = match &tree.data {
        Data::Scalar(value) => {
            let word = value.as_str().filter(|word| word.starts_with(char::is_alphabetic))?;
            return (tree.site == *site).then(|| (Path::default(), word));
        }
        Data::List(items) => items.iter().enumerate().find_map(|(index, item)| {
            word_at(item, site).map(|found| (Step::Index(index), found))
        })?,
        Data::Table(table) => table.iter().find_map(|(key, value)| {
            word_at(value, site).map(|found| (Step::Key(key.clone()), found))
        })?,
    };
    Some((Path(vec![step]).join(&rest), word))
}

fn example(root: &Value, schema: &Value, depth: usize) -> Value {
    let form = alternatives(root, schema).last().copied().unwrap_or(schema);
    let given = [
        &schema["default"],
        &follow(root, schema)["examples"][0],
        &form["const"],
        &form["enum"][0],
    ];
    if let Some(value) = given.into_iter().find(|value| !value.is_null()) {
        return value.clone();
    }
    let nested = |schema| example(root, schema, depth + 1);
    match form["type"].as_str().filter(|_| depth < MAX_DEPTH) {
        Some("object") => {
            let is_shown = |(key, schema): &(&str, &Value)| match form["required"].as_array() {
                Some(required) => required.iter().any(|name| name == key),
                None => schema.get("default").is_some(),
            };
            keys(form)
                .into_iter()
                .filter(is_shown)
                .map(|(key, value)| (key, nested(value)))
                .collect()
        }
        Some("array") => match form["prefixItems"].as_array() {
            Some(items) => items.iter().map(nested).collect(),
            None => Value::Array(vec![nested(&form["items"])]),
        },
        Some("integer" | "number") => form["minimum"].as_u64().unwrap_or(1).max(1).into(),
        Some("boolean") => true.into(),
        _ => "...".into(),
    }
}
