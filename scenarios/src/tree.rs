//! A TOML tree in which every key and value keeps its source location, even after several sources
//! are merged.

use std::collections::BTreeMap;

use serde_json::{Number, Value};
use toml::Spanned;
use toml::de::{DeInteger, DeTable, DeValue};

use crate::path::{Path, Step};
use crate::report::Finding;
use crate::source::{Site, Sources};
use crate::syntax;

/// A TOML value with the source locations of the value and of its key.
#[derive(Clone, Debug)]
pub(crate) struct Tree {
    pub(crate) data: Data,
    /// The location of the value, or of the header for a table that has one.
    pub(crate) site: Site,
    /// The location of the key. A list item has no key, so this is the location of its value.
    pub(crate) key: Site,
}

#[derive(Clone, Debug)]
pub(crate) enum Data {
    Scalar(Value),
    List(Vec<Tree>),
    Table(BTreeMap<String, Tree>),
}

impl Tree {
    /// Parses one source as TOML. Returns `None` after a syntax error or an unsupported value, such
    /// as a date or `nan`, because a partial tree would cause spurious errors about missing keys.
    pub(crate) fn parse(
        sources: &Sources,
        source: usize,
        findings: &mut Vec<Finding>,
    ) -> Option<Tree> {
        let text = sources.text(source);
        match DeTable::parse(text) {
            Ok(table) => {
                let start = Site::new(source, 0..0);
                let before = findings.len();
                let data = table_data(table.into_inner(), source, findings);
                let tree = Tree { data, site: start.clone(), key: start };
                (findings.len() == before).then_some(tree)
            }
            Err(error) => {
                let site = syntax_site(source, text, &error);
                findings.push(syntax::error(site, text, error.message()));
                None
            }
        }
    }

    /// Converts a TOML value that was parsed separately and starts `offset` bytes into its source.
    pub(crate) fn of_value(
        value: Spanned<DeValue<'_>>,
        source: usize,
        offset: usize,
        findings: &mut Vec<Finding>,
    ) -> Option<Tree> {
        let before = findings.len();
        let mut tree = value_tree(value, source, findings)?;
        tree.shift(offset);
        (findings.len() == before).then_some(tree)
    }

    pub(crate) fn string(text: &str, site: Site) -> Tree {
        Tree { data: Data::Scalar(Value::from(text)), key: site.clone(), site }
    }

    fn shift(&mut self, offset: usize) {
        for site in [&mut self.site, &mut self.key] {
            site.start += offset;
            site.end += offset;
        }
        match &mut self.data {
            Data::Scalar(_) => {}
            Data::List(items) => items.iter_mut().for_each(|item| item.shift(offset)),
            Data::Table(table) => table.values_mut().for_each(|value| value.shift(offset)),
        }
    }

    /// Converts the value to JSON, for deserialization with serde.
    pub(crate) fn to_json(&self) -> Value {
        match &self.data {
            Data::Scalar(value) => value.clone(),
            Data::List(items) => items.iter().map(Tree::to_json).collect(),
            Data::Table(table) => {
                Value::Object(table.iter().map(|(k, v)| (k.clone(), v.to_json())).collect())
            }
        }
    }

    pub(crate) fn table(&self) -> Option<&BTreeMap<String, Tree>> {
        match &self.data {
            Data::Table(table) => Some(table),
            _ => None,
        }
    }

    pub(crate) fn table_mut(&mut self) -> Option<&mut BTreeMap<String, Tree>> {
        match &mut self.data {
            Data::Table(table) => Some(table),
            _ => None,
        }
    }

    pub(crate) fn list(&self) -> Option<&[Tree]> {
        match &self.data {
            Data::List(items) => Some(items),
            _ => None,
        }
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        match &self.data {
            Data::Scalar(Value::String(text)) => Some(text),
            _ => None,
        }
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Tree> {
        self.table()?.get(key)
    }

    pub(crate) fn step(&self, step: &Step) -> Option<&Tree> {
        match step {
            Step::Key(key) => self.get(key),
            Step::Index(index) => self.list()?.get(*index),
        }
    }

    /// Returns the value at `path`, if it exists.
    pub(crate) fn at(&self, path: &Path) -> Option<&Tree> {
        self.exactly_at(path).or_else(|| self.exactly_at(&self.with_dotted_keys(path)))
    }

    fn exactly_at(&self, path: &Path) -> Option<&Tree> {
        path.0.iter().try_fold(self, |tree, step| tree.step(step))
    }

    /// Joins the final steps of `path` if the tree has them as one quoted key, such as
    /// `"min.insync.replicas"`.
    pub(crate) fn with_dotted_keys(&self, path: &Path) -> Path {
        let mut tree = self;
        for (depth, step) in path.0.iter().enumerate().take(path.0.len().saturating_sub(1)) {
            if let Some(next) = tree.step(step).filter(|next| !matches!(next.data, Data::Scalar(_)))
            {
                tree = next;
                continue;
            }
            let key = Path(path.0[depth..].to_vec()).to_string();
            if tree.get(&key).is_some() {
                return Path(path.0[..depth].to_vec()).key(&key);
            }
            break;
        }
        path.clone()
    }

    /// Returns the value at `path` or, if it is missing, its deepest existing ancestor.
    pub(crate) fn nearest(&self, path: &Path) -> &Tree {
        let mut tree = self;
        for step in &self.with_dotted_keys(path).0 {
            match tree.step(step) {
                Some(next) => tree = next,
                None => break,
            }
        }
        tree
    }

    /// Returns the location to underline in an error about the value at `path`.
    pub(crate) fn site(&self, path: &Path) -> Site {
        self.nearest(path).site.clone()
    }

    /// Returns the location to underline in an error about the key at `path`.
    pub(crate) fn key_site(&self, path: &Path) -> Site {
        self.nearest(path).key.clone()
    }

    /// Merges `over` into this tree. Tables are merged key by key, and all other values are
    /// replaced.
    pub(crate) fn overlay(&mut self, over: Tree) {
        match (&mut self.data, over.data) {
            (Data::Table(below), Data::Table(above)) => {
                for (key, value) in above {
                    match below.get_mut(&key) {
                        Some(present) => present.overlay(value),
                        None => {
                            below.insert(key, value);
                        }
                    }
                }
            }
            (below, above) => *below = above,
        }
        self.site = over.site;
        self.key = over.key;
    }
}

fn syntax_site(source: usize, text: &str, error: &toml::de::Error) -> Site {
    let span = error.span().unwrap_or(0..0);
    // Round down to a character boundary, because slicing a string elsewhere panics.
    let floor = |mut at: usize| {
        at = at.min(text.len());
        while !text.is_char_boundary(at) {
            at -= 1;
        }
        at
    };
    let start = floor(span.start);
    Site::new(source, start..floor(span.end).max(start))
}

/// Whether the TOML parser took something like `1_000/s` for a number.
pub(crate) fn has_unit(value: &DeValue<'_>) -> bool {
    match value {
        DeValue::Integer(integer) => {
            let digits = integer.as_str().trim_start_matches(['+', '-']);
            !digits.chars().all(|digit| digit.is_digit(integer.radix()))
        }
        DeValue::Float(float) => float.as_str().parse::<f64>().is_err(),
        _ => false,
    }
}

fn value_tree(
    value: Spanned<DeValue<'_>>,
    source: usize,
    findings: &mut Vec<Finding>,
) -> Option<Tree> {
    let site = Site::new(source, value.span());
    if has_unit(value.get_ref()) {
        findings.push(syntax::unquoted_quantity(site));
        return None;
    }
    let data = match value.into_inner() {
        DeValue::String(text) => Data::Scalar(Value::String(text.into_owned())),
        DeValue::Boolean(flag) => Data::Scalar(Value::Bool(flag)),
        DeValue::Integer(integer) => match whole_number(&integer) {
            Some(number) => Data::Scalar(Value::Number(number)),
            None => {
                findings.push(syntax::integer_too_large(site));
                return None;
            }
        },
        DeValue::Float(float) => {
            let number = float.as_str().parse().ok().and_then(Number::from_f64);
            match number {
                Some(number) => Data::Scalar(Value::Number(number)),
                None => {
                    findings.push(syntax::unsupported_number(site, float.as_str()));
                    return None;
                }
            }
        }
        DeValue::Datetime(_) => {
            findings.push(syntax::date(site));
            return None;
        }
        DeValue::Array(items) => Data::List(
            items.into_iter().filter_map(|item| value_tree(item, source, findings)).collect(),
        ),
        DeValue::Table(table) => table_data(table, source, findings),
    };
    Some(Tree { data, key: site.clone(), site })
}

fn table_data(table: DeTable<'_>, source: usize, findings: &mut Vec<Finding>) -> Data {
    let mut entries = BTreeMap::new();
    for (key, value) in table {
        let key_site = Site::new(source, key.span());
        if let Some(mut value) = value_tree(value, source, findings) {
            value.key = key_site;
            entries.insert(key.into_inner().into_owned(), value);
        }
    }
    Data::Table(entries)
}

/// Parses an integer as `i64` or else `u64`. TOML only guarantees `i64`, but seeds use the whole
/// `u64` range.
fn whole_number(integer: &DeInteger<'_>) -> Option<Number> {
    let (text, radix) = (integer.as_str(), integer.radix());
    let signed = i64::from_str_radix(text, radix).map(Number::from);
    signed.or_else(|_| u64::from_str_radix(text, radix).map(Number::from)).ok()
}
