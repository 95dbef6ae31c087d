//! Replaces the aliases of keys, values, nodes, properties, messages and timers in a scenario.

use std::collections::BTreeMap;

use rehearsal_sim::catalog::{Entry, RoleInfo};
use rehearsal_sim::vocabulary::{Aliases, Vocabulary, is_same_name};
use serde_json::Value;

use crate::path::{Path, Step};
use crate::report::Finding;
use crate::schema_cursor::{Cursor, Schemas};
use crate::tree::{Data, Tree};

/// Rewrites `tree`, and the paths of the keys that the command line or the matrix sets. Returns an
/// error for each key that is set under two names.
pub(crate) fn resolve_names(
    tree: &mut Tree,
    fixed: &mut [Path],
    catalog: &[Entry],
) -> Vec<Finding> {
    let name = tree.get("protocol").and_then(Tree::as_str);
    let Some(entry) = name.and_then(|name| Entry::find(catalog, name)) else { return Vec::new() };
    let schemas = Schemas::of(tree, catalog);
    let places = ["places", "groups"].map(|key| tree.get("topology")?.get(key)?.table());
    let mut resolver = Resolver {
        entry,
        schemas: &schemas,
        vocabulary: entry.vocabulary(),
        roles: (entry.roles)(),
        places: places.into_iter().flatten().flat_map(BTreeMap::keys).cloned().collect(),
        fixed: fixed.to_vec(),
        findings: Vec::new(),
    };
    resolver.visit(tree, &schemas.top(), &Path::default());
    for path in fixed.iter_mut() {
        *path = resolver.path(path);
    }
    resolver.findings
}

struct Resolver<'a> {
    entry: &'a Entry,
    schemas: &'a Schemas,
    vocabulary: Vocabulary,
    roles: Vec<RoleInfo>,
    /// The names that `[topology]` defines, which take precedence over the aliases of nodes.
    places: Vec<String>,
    /// The keys that the command line or the matrix sets, as written.
    fixed: Vec<Path>,
    findings: Vec<Finding>,
}

impl Resolver<'_> {
    fn visit(&mut self, tree: &mut Tree, at: &Cursor<'_>, path: &Path) {
        match &mut tree.data {
            Data::Scalar(Value::String(text)) => {
                if let Some(canonical) = self.value(at, text) {
                    *text = canonical;
                }
            }
            Data::List(items) => {
                let inner = at.item();
                for (index, item) in items.iter_mut().enumerate() {
                    self.visit(item, &inner, &path.item(index));
                }
            }
            Data::Table(table) if at.keys() == ["expect", "where"] => self.conditions(table),
            Data::Table(table) if !at.is_product_table() => self.table(table, at, path),
            _ => {}
        }
    }

    fn table(&mut self, table: &mut BTreeMap<String, Tree>, at: &Cursor<'_>, path: &Path) {
        // The canonical name of each key, with its written name and its value.
        let mut entries: BTreeMap<String, (String, Tree)> = BTreeMap::new();
        for (written, mut value) in std::mem::take(table) {
            let name = self.key(at, &written).unwrap_or_else(|| written.clone());
            self.visit(&mut value, &at.key(&name), &path.key(&written));
            let entry = match entries.remove(&name) {
                Some(other) => self.merge(path, other, (written, value)),
                None => (written, value),
            };
            entries.insert(name, entry);
        }
        table.extend(entries.into_iter().map(|(name, (_, value))| (name, value)));
    }

    /// Combines the values of two names for one key, as if both had used the same name.
    fn merge(&mut self, table: &Path, a: (String, Tree), b: (String, Tree)) -> (String, Tree) {
        // Overrides come first, the last one foremost. A file comes before those that it extends.
        let precedence = |(name, value): &(String, Tree)| {
            let fixed = self.fixed.iter().rposition(|path| table.key(name).is_prefix_of(path));
            (fixed, std::cmp::Reverse(value.key.source))
        };
        let order = precedence(&a).cmp(&precedence(&b));
        let ((other, mut below), (name, above)) = if order.is_gt() { (b, a) } else { (a, b) };
        if order.is_eq() {
            let message = format!("`{name}` and `{other}` name the same key");
            let error = Finding::error(above.key.clone(), message);
            self.findings.push(error.also(below.key.clone(), "").help("use one of the two names"));
        }
        if self.fixed.contains(&table.key(&name)) {
            return (name, above);
        }
        below.overlay(above);
        (name, below)
    }

    /// Rewrites a `where` table like the settings that it is compared with.
    fn conditions(&mut self, table: &mut BTreeMap<String, Tree>) {
        for (mut name, mut wanted) in std::mem::take(table) {
            if let Some(written) = Path::parse(&name) {
                let path = self.path(&written);
                let at = self.schemas.at(&path);
                match &mut wanted.data {
                    Data::List(any) => any.iter_mut().for_each(|one| self.visit(one, &at, &path)),
                    _ => self.visit(&mut wanted, &at, &path),
                }
                if path != written {
                    name = path.to_string();
                }
            }
            table.insert(name, wanted);
        }
    }

    fn path(&self, written: &Path) -> Path {
        written.0.iter().fold(Path::default(), |path, step| match step {
            Step::Key(key) => {
                path.key(self.key(&self.schemas.at(&path), key).as_deref().unwrap_or(key))
            }
            Step::Index(index) => path.item(*index),
        })
    }

    /// The canonical name of a key in the table `at`, if it is an alias.
    fn key(&self, at: &Cursor<'_>, key: &str) -> Option<String> {
        if at.is_product_table() || at.fields().any(|(name, _)| name == key) {
            return None;
        }
        let is_key = |name: &str| is_same_name(name, key);
        if let Some((name, _)) =
            at.fields().find(|(name, alias)| is_key(name) || alias.is_some_and(is_key))
        {
            return Some(name.to_owned());
        }
        match at.keys()[..] {
            [] | ["node", _] => is_key(self.entry.name).then(|| self.entry.name.to_owned()),
            ["cluster"] | ["topology", "spread"] => released(self.vocabulary.roles, key),
            ["expect"] => self.property(key),
            ["node"] | ["step", "state"] => self.node(key),
            ["processor", "cost"] | ["node", _, "processor", "cost"] => {
                released(self.vocabulary.messages, key)
            }
            _ => None,
        }
    }

    /// The canonical form of a string, if it is an alias.
    fn value(&self, at: &Cursor<'_>, text: &str) -> Option<String> {
        let mut variants = at.variants();
        if !at.has_type("string") {
            // The error for a variant without its table then shows that table.
            variants.extend(at.fields().map(|(name, _)| name));
        }
        if !variants.is_empty() {
            return respelled(&variants, text);
        }
        match at.keys()[..] {
            ["expect", "violates"] => self.property(text),
            [
                "fault" | "ends_on" | "network" | "stage" | "step",
                ..,
                "message" | "messages" | "delivered",
            ] => released(self.vocabulary.messages, text),
            ["fault", "fire", "timer"] | ["stage", "timers"] => {
                released(self.vocabulary.timers, text)
            }
            ["fault" | "ends_on" | "network", ..]
            | ["topology", "places", _]
            | ["swarm", "roles"]
            | ["request", "client"]
            | ["stage", "nodes"]
            | ["step", "highlight"]
            | ["step", "event", "node" | "peer"] => self.node(text),
            _ => at.keyword("x-node").and_then(|_| self.node(text)),
        }
    }

    fn property(&self, name: &str) -> Option<String> {
        let known = Vec::from_iter((self.entry.invariants)().iter().map(|info| info.name));
        released(self.vocabulary.properties, name).or_else(|| respelled(&known, name))
    }

    /// The canonical name of a node or a role, such as `n1` for `backend1`.
    fn node(&self, name: &str) -> Option<String> {
        let role = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
        let number = &name[role.len()..];
        let prefix = match self.roles.iter().rposition(|info| info.singular == role) {
            Some(0) if !number.is_empty() => "n".to_owned(),
            _ => released(self.vocabulary.roles, role)?,
        };
        let may_be_taken = self.entry.has_node_groups()
            || self.entry.has_node_names()
            || self.places.iter().any(|place| place == name);
        (!may_be_taken).then(|| prefix + number)
    }
}

fn released(aliases: Aliases, name: &str) -> Option<String> {
    let found = aliases.iter().find(|(_, alias)| is_same_name(alias, name));
    found.map(|(released, _)| (*released).to_owned())
}

/// The known name that differs from `name` only in `-` and `_`.
fn respelled(known: &[&str], name: &str) -> Option<String> {
    let found = known.iter().find(|known| is_same_name(known, name));
    found.filter(|_| !known.contains(&name)).map(|found| (*found).to_owned())
}
