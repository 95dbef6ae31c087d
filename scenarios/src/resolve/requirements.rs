//! Warns about protocol settings that have no effect, given the other settings.
//!
//! A key declares what it needs with `#[schemars(extend("x-requires" = { KEY: CONDITION, ... }))]`.
//! It has an effect if any of the conditions holds. A list of such tables requires each of them.
//!
//! | `KEY` | refers to |
//! |---|---|
//! | `policy` | a key of the same table, or its default |
//! | `/cluster.stores` | a key that the scenario sets, by its full path |
//!
//! | `CONDITION` | holds if the value |
//! |---|---|
//! | `true` | is set, and is not false, zero or empty |
//! | `2` | is at least this number |
//! | `["ewma", "first"]` | is one of these, or is a table or list that contains one |
//! | `{ "not": ["first"] }` | is none of these |

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::time::Span;
use serde_json::{Map, Value};

use crate::path::Path;
use crate::read::LoadContext;
use crate::report::Finding;
use crate::schema::{alternatives, of_config};
use crate::tree::Tree;

/// Warns about each setting of a valid scenario whose requirements are unmet. A condition on a key
/// that one of the matrix `axes` varies counts as met.
pub(crate) fn warn_if_unmet(ctx: &mut LoadContext<'_>, entry: &Entry, axes: &[&Path]) {
    let (tree, root) = (ctx.tree, of_config(entry));
    let nodes = tree.get("node").and_then(Tree::table).into_iter().flat_map(|nodes| nodes.values());
    let tables: Vec<_> =
        std::iter::once(tree).chain(nodes).filter(|one| one.get(entry.name).is_some()).collect();
    let mut checker = Checker { root: &root, tables: &tables, tree, axes, findings: Vec::new() };
    for table in tables.iter().filter_map(|one| one.get(entry.name)) {
        checker.visit(table, &root, &Path::of(entry.name));
    }
    ctx.findings.append(&mut checker.findings);
}

struct Checker<'a> {
    root: &'a Value,
    /// The scenario and the per-node overrides, where they have a table for the protocol.
    tables: &'a [&'a Tree],
    tree: &'a Tree,
    axes: &'a [&'a Path],
    findings: Vec<Finding>,
}

impl<'a> Checker<'a> {
    fn visit(&mut self, tree: &Tree, schema: &'a Value, path: &Path) {
        for form in alternatives(self.root, schema) {
            if let Some(items) = form.get("items") {
                for (index, item) in tree.list().into_iter().flatten().enumerate() {
                    self.visit(item, items, &path.item(index));
                }
            }
            for (key, value) in tree.table().into_iter().flatten() {
                let property = form["properties"].get(key).unwrap_or(&form["additionalProperties"]);
                if let Some(unmet) = self.unmet(value, property, form, path) {
                    let message = format!("`{}` has no effect with these settings", path.key(key));
                    let needs: Vec<_> = unmet.iter().map(describe).collect();
                    let help = format!("it needs {}", needs.join("; or "));
                    self.findings.push(Finding::warning(value.site.clone(), message).help(help));
                } else if property.is_object() {
                    self.visit(value, property, &path.key(key));
                }
            }
        }
    }

    /// Returns the first unmet requirement of a value that differs from its default. `table` and
    /// `path` are the schema and path of the enclosing table.
    fn unmet(
        &self,
        value: &Tree,
        property: &'a Value,
        table: &Value,
        path: &Path,
    ) -> Option<&'a Map<String, Value>> {
        let declared =
            property.get("x-requires").filter(|_| value.to_json() != property["default"])?;
        let all = declared.as_array().map_or(std::slice::from_ref(declared), Vec::as_slice);
        let is_met = |(key, condition): (&String, &Value)| {
            let full = key.strip_prefix('/').map_or_else(|| format!("{path}.{key}"), str::to_owned);
            // If the path cannot be parsed, assume that the condition holds, to avoid a false
            // warning.
            let Some(full) = Path::parse(&full) else { return true };
            let default = || table["properties"][key]["default"].clone();
            let common = self.tree.at(&full).map_or_else(default, Tree::to_json);
            let own = self.tables.iter().filter_map(|one| one.at(&full)).map(Tree::to_json);
            self.axes.iter().any(|axis| axis.is_prefix_of(&full) || full.is_prefix_of(axis))
                || own.chain([common]).any(|value| holds(condition, &value))
        };
        all.iter().filter_map(Value::as_object).find(|any| !any.iter().any(is_met))
    }
}

fn holds(condition: &Value, value: &Value) -> bool {
    match (condition, value) {
        (Value::Object(_), _) => !holds(&condition["not"], value),
        (Value::Array(any), Value::Object(table)) => table
            .iter()
            .any(|(key, inner)| any.iter().any(|name| name == key) || holds(condition, inner)),
        (Value::Array(_), Value::Array(items)) => items.iter().any(|item| holds(condition, item)),
        (Value::Array(any), _) => any.contains(value),
        (Value::Number(least), _) => value.as_f64() >= least.as_f64(),
        (_, Value::Null) => false,
        (_, Value::Bool(is_on)) => *is_on,
        (_, Value::Number(number)) => number.as_f64() != Some(0.0),
        (_, Value::String(text)) => !Span::parse(text).is_ok_and(|span| span == Span::ZERO),
        (_, Value::Array(items)) => !items.is_empty(),
        (_, Value::Object(_)) => true,
    }
}

fn describe((key, condition): (&String, &Value)) -> String {
    let key = key.trim_start_matches('/');
    let list = |values: &Value| {
        let values = values.as_array().into_iter().flatten();
        values.map(Value::to_string).collect::<Vec<_>>().join(" or ")
    };
    match condition {
        Value::Array(_) => format!("`{key}` with {}", list(condition)),
        Value::Object(_) => format!("`{key}` other than {}", list(&condition["not"])),
        Value::Number(least) => format!("`{key}` of at least {least}"),
        _ => format!("`{key}`"),
    }
}
