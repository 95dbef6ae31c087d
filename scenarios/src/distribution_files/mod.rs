//! Loads distributions of durations from files, as in `latency = { file = "latency.csv" }`.
//!
//! An inline distribution replaces the table in the scenario, so that derived scenarios are
//! self-contained. `docs/guides/input-files.md` describes the formats.

#[cfg(feature = "full")]
mod read;

use std::collections::BTreeMap;

use rehearsal_sim::catalog::Entry;
use serde_json::{Value, json};

use crate::language::{FILE, INLINE};
use crate::path::{Path, Step};
use crate::properties::Expander;
use crate::report::Finding;
use crate::schema::forms_at;
use crate::schema_cursor::PartialSchemas;
use crate::source::Site;
use crate::toml_text;
use crate::tree::{Data, Tree};

/// A string with one of these endings is taken for a file name that lacks its table.
const EXTENSIONS: [&str; 6] = [".csv", ".tsv", ".txt", ".prom", ".hgrm", ".log"];

/// Reads the distribution files of a scenario, each once for all matrix points.
#[derive(Default)]
pub(crate) struct DistributionFiles {
    schemas: PartialSchemas,
    /// The distribution and the diagnostics of each table, by the location and text of the table.
    known: BTreeMap<(Site, String), (Value, Vec<Finding>)>,
}

impl DistributionFiles {
    /// Replaces each distribution that names a file with the file's distribution.
    pub(crate) fn inline(&mut self, tree: &mut Tree, catalog: &[Entry], to: &mut Expander<'_>) {
        self.visit(tree, &mut Path::default(), catalog, to);
    }

    fn visit(
        &mut self,
        tree: &mut Tree,
        path: &mut Path,
        catalog: &[Entry],
        to: &mut Expander<'_>,
    ) {
        let is_name = |name: &str| EXTENSIONS.iter().any(|extension| name.ends_with(extension));
        let file = tree.get(FILE).or(tree.as_str().is_some_and(is_name).then_some(&*tree));
        if let Some(file) = file
            && self.is_distribution(path, catalog)
        {
            let key = (file.site.clone(), tree.to_json().to_string());
            let (value, findings) = self.known.entry(key).or_insert_with(|| load(tree, to));
            to.findings.extend_from_slice(findings);
            to.fingerprint.text(&value.to_string());
            tree.data = located(value, &tree.site).data;
            return;
        }
        let mut descend = |step, child: &mut Tree| {
            path.0.push(step);
            self.visit(child, path, catalog, to);
            path.0.pop();
        };
        match &mut tree.data {
            Data::Scalar(_) => {}
            Data::List(items) => {
                items.iter_mut().enumerate().for_each(|(at, item)| descend(Step::Index(at), item));
            }
            Data::Table(table) => {
                for (key, value) in table.iter_mut() {
                    descend(Step::Key(key.clone()), value);
                }
            }
        }
    }

    fn is_distribution(&mut self, path: &Path, catalog: &[Entry]) -> bool {
        let root = self.schemas.covering(path, catalog);
        forms_at(root, path).into_iter().any(is_inline_form)
    }
}

fn is_inline_form(schema: &Value) -> bool {
    schema["properties"][INLINE]["items"]["prefixItems"].is_array()
}

/// Reads the file that `table` names. After an error, it returns a valid distribution, so that no
/// further errors follow from it.
fn load(table: &Tree, to: &mut Expander<'_>) -> (Value, Vec<Finding>) {
    let mut findings = Vec::new();
    let loaded = match table.as_str() {
        Some(name) => Err(Finding::error(table.site.clone(), "a file must be named in a table")
            .help(format!("write {}", toml_text::value(&json!({ FILE: name }))))),
        #[cfg(feature = "full")]
        None => read::distribution(table, to.texts, to.sources, &mut findings),
        #[cfg(not(feature = "full"))]
        None => {
            let _ = (to, &mut findings);
            let message = "distribution files need the cargo feature `full`";
            Err(Finding::error(table.site.clone(), message))
        }
    };
    loaded.map_or_else(|error| (json!("1s"), vec![error]), |value| (value, findings))
}

/// Converts a value to a tree whose parts are all located at `site`.
pub(crate) fn located(value: &Value, site: &Site) -> Tree {
    let data = match value {
        Value::Array(items) => Data::List(items.iter().map(|item| located(item, site)).collect()),
        Value::Object(table) => {
            Data::Table(table.iter().map(|(key, it)| (key.clone(), located(it, site))).collect())
        }
        scalar => Data::Scalar(scalar.clone()),
    };
    Tree { data, site: site.clone(), key: site.clone() }
}

/// Extends the scenario's JSON Schema to accept a file wherever it accepts a distribution.
pub(crate) fn widen_schema(root: &mut Value) {
    add_choice(root);
    let key = |types: &[&str], meaning: &str| json!({ "type": types, "description": meaning });
    root["$defs"]["DistributionFile"] = json!({
        "description": "Durations from a file: samples in CSV, a Prometheus histogram, or the percentiles of HdrHistogram or wrk2.",
        "type": "object",
        "properties": {
            FILE: key(&["string"], "The file, in or below the scenario's folder."),
            "unit": key(&["string"], "The unit of plain numbers, such as `ms`, if the file does not state it."),
            "column": key(&["string", "integer"], "The CSV column, by name or by number from 1."),
            "metric": key(&["string"], "The name of the Prometheus histogram."),
            "where": key(&["object"], "The values that CSV columns or Prometheus labels must have."),
            "max": {
                "$ref": "#/$defs/Duration",
                "description": "The upper bound of a Prometheus histogram's `+Inf` bucket."
            }
        },
        "required": [FILE],
        "additionalProperties": false,
        "examples": [{ FILE: "latency.csv" }]
    });
}

fn add_choice(schema: &mut Value) {
    match schema {
        Value::Object(table) => table.values_mut().for_each(add_choice),
        Value::Array(choices) if choices.iter().any(is_inline_form) => {
            choices.push(json!({ "$ref": "#/$defs/DistributionFile" }));
        }
        Value::Array(items) => items.iter_mut().for_each(add_choice),
        _ => {}
    }
}
