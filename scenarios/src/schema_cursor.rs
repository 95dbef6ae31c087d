//! Follows a path of a scenario through the schemas of the language and of its protocol.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::LazyLock;

use rehearsal_sim::catalog::Entry;
use serde_json::Value;

use crate::path::{Path, Step};
use crate::schema::{alternatives, complete_schema, of_config};
use crate::tree::Tree;

/// The schema keyword that gives a key's standard name.
pub(crate) const ALIAS: &str = "x-alias";

static LANGUAGE: LazyLock<Value> = LazyLock::new(|| complete_schema(&[]));

/// Scenario schemas that each have at most one protocol, because one with all is slow to build.
#[derive(Default)]
pub(crate) struct PartialSchemas(BTreeMap<&'static str, Value>);

impl PartialSchemas {
    /// A schema that describes the value at `path`.
    pub(crate) fn covering(&mut self, path: &Path, catalog: &[Entry]) -> &Value {
        let table = match &path.0[..] {
            [Step::Key(node), _, Step::Key(table), ..] if node == "node" => table,
            [Step::Key(table), ..] => table,
            _ => "",
        };
        match catalog.iter().rfind(|entry| entry.name == table) {
            Some(entry) => self.0.entry(entry.name).or_insert_with(|| complete_schema(&[*entry])),
            None => &LANGUAGE,
        }
    }
}

/// The schemas of the protocols that a scenario selects or has a table for.
pub(crate) struct Schemas(Vec<(&'static str, Rc<Value>)>);

impl Schemas {
    pub(crate) fn of(tree: &Tree, catalog: &[Entry]) -> Schemas {
        let selected = tree.get("protocol").and_then(Tree::as_str);
        let is_used =
            |entry: &&Entry| selected == Some(entry.name) || tree.get(entry.name).is_some();
        Schemas(
            catalog.iter().filter(is_used).map(|entry| (entry.name, of_config(entry))).collect(),
        )
    }

    pub(crate) fn top(&self) -> Cursor<'_> {
        let root = &*LANGUAGE;
        Cursor { schemas: self, root, forms: vec![root], keys: Vec::new() }
    }

    pub(crate) fn at(&self, path: &Path) -> Cursor<'_> {
        path.0.iter().fold(self.top(), |cursor, step| match step {
            Step::Key(key) => cursor.key(key),
            Step::Index(_) => cursor.item(),
        })
    }
}

/// A position in a scenario.
pub(crate) struct Cursor<'s> {
    schemas: &'s Schemas,
    root: &'s Value,
    /// The schemas that describe the value: the key's own, then its type and its alternatives.
    pub(crate) forms: Vec<&'s Value>,
    /// The path without its list indexes.
    keys: Vec<String>,
}

impl<'s> Cursor<'s> {
    pub(crate) fn keys(&self) -> Vec<&str> {
        self.keys.iter().map(String::as_str).collect()
    }

    pub(crate) fn key(&self, key: &str) -> Cursor<'s> {
        let mut child =
            self.child(&|form| form["properties"].get(key).or(form.get("additionalProperties")));
        if let Some((_, root)) = self.schemas.0.iter().find(|(name, _)| *name == key)
            && matches!(self.keys()[..], [] | ["node", _])
        {
            (child.root, child.forms) = (root, alternatives(root, root));
        }
        child.keys.push(key.to_owned());
        child
    }

    pub(crate) fn item(&self) -> Cursor<'s> {
        self.child(&|form| form.get("items"))
    }

    fn child(&self, select: &dyn Fn(&'s Value) -> Option<&'s Value>) -> Cursor<'s> {
        let mut forms = Vec::new();
        for own in self.forms.iter().filter_map(|form| select(form)).filter(|own| own.is_object()) {
            forms.extend(own.get("$ref").map(|_| own));
            forms.extend(alternatives(self.root, own));
        }
        Cursor { forms, keys: self.keys.clone(), ..*self }
    }

    /// The first value of a schema keyword.
    pub(crate) fn keyword(&self, name: &str) -> Option<&'s Value> {
        self.forms.iter().map(|form| &form[name]).find(|value| !value.is_null())
    }

    /// The keys that a table here accepts, each with its alias.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&'s str, Option<&'s str>)> {
        let all = self.forms.iter().filter_map(|form| form["properties"].as_object()).flatten();
        all.map(|(name, schema)| (name.as_str(), schema[ALIAS].as_str()))
    }

    /// The fixed strings that are valid here.
    pub(crate) fn variants(&self) -> Vec<&'s str> {
        let listed = |form: &&'s Value| {
            form["enum"].as_array().into_iter().flatten().chain(form.get("const"))
        };
        self.forms.iter().flat_map(listed).filter_map(Value::as_str).collect()
    }

    pub(crate) fn has_type(&self, name: &str) -> bool {
        let is_listed = |types: &Vec<Value>| types.iter().any(|one| one == name);
        let mut types = self.forms.iter().map(|form| &form["type"]);
        types.any(|one| one == name || one.as_array().is_some_and(is_listed))
    }

    /// Whether this is a table of a real product's settings, whose names are exact.
    pub(crate) fn is_product_table(&self) -> bool {
        self.keyword(crate::properties::KEYWORD).is_some()
    }
}
