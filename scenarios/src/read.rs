//! Deserializes sections of the scenario tree with serde, and reports all their errors instead of
//! only the first.

use std::collections::BTreeSet;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::parse::{ParseError, Problem, Segment, parse};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::diagnose;
use crate::path::{Path, Step};
use crate::report::Finding;
use crate::source::Site;
use crate::tree::Tree;

/// Parsing of a table stops after about this many errors.
const MAX_ERRORS: usize = 50;

/// The merged scenario tree and the diagnostics collected so far.
pub(crate) struct LoadContext<'a> {
    pub(crate) tree: &'a Tree,
    pub(crate) findings: Vec<Finding>,
    /// The message subtypes that faults and triggers have named so far.
    pub(crate) subtypes: Vec<String>,
}

/// A deserialization error: the path within the section, and the text of a [`Problem`].
pub(crate) struct DeserializeError {
    pub(crate) path: Path,
    pub(crate) message: String,
}

impl<'a> LoadContext<'a> {
    pub(crate) fn new(tree: &'a Tree) -> LoadContext<'a> {
        LoadContext { tree, findings: Vec::new(), subtypes: Vec::new() }
    }

    /// The number by which a fault or trigger selects the messages with this name. If the protocol
    /// has subtypes, any name that is not a kind is one of those.
    pub(crate) fn message_selector(&mut self, entry: &Entry, name: &str) -> Option<usize> {
        let mut known = entry.messages.iter().copied().chain(self.subtypes.iter().map(|it| &**it));
        let next = entry.messages.len() + self.subtypes.len();
        known.position(|known| known == name).or_else(|| {
            let is_new = entry.has_subtypes() && self.subtypes.len() < usize::from(u8::MAX);
            is_new.then(|| self.subtypes.push(name.to_owned())).map(|()| next)
        })
    }

    pub(crate) fn report(&mut self, finding: Finding) {
        self.findings.push(finding);
    }

    pub(crate) fn site(&self, path: &Path) -> Site {
        self.tree.site(path)
    }

    pub(crate) fn key_site(&self, path: &Path) -> Site {
        self.tree.key_site(path)
    }

    /// Deserializes the table at `path`. A missing table counts as empty. If it is invalid, reports
    /// the errors and returns `None`.
    pub(crate) fn read<T: DeserializeOwned>(&mut self, path: &Path) -> Option<T> {
        self.read_without(path, &BTreeSet::new(), &[])
    }

    /// Like [`Self::read`], but skips the `excluded` keys, which the caller reads itself. `known`
    /// lists additional valid keys for spelling suggestions.
    pub(crate) fn read_without<T: DeserializeOwned>(
        &mut self,
        path: &Path,
        excluded: &BTreeSet<String>,
        known: &[&str],
    ) -> Option<T> {
        let value = self.table_without(path, excluded)?;
        self.parse_collecting_errors(path, value, known, deserialize)
    }

    pub(crate) fn table_without(
        &mut self,
        path: &Path,
        excluded: &BTreeSet<String>,
    ) -> Option<Value> {
        let mut value = self.table_value(path)?;
        value.as_object_mut().expect("a table").retain(|key, _| !excluded.contains(key));
        Some(value)
    }

    /// Returns the table at `path` as JSON. A missing table counts as empty, and any other type of
    /// value is reported as an error.
    pub(crate) fn table_value(&mut self, path: &Path) -> Option<Value> {
        match self.tree.at(path) {
            None => Some(Value::Object(serde_json::Map::new())),
            Some(tree) if tree.table().is_some() => Some(tree.to_json()),
            Some(tree) => {
                let finding = diagnose::table_expected(tree, path);
                self.report(finding);
                None
            }
        }
    }

    /// Parses `value` with `attempt`, or reports all its errors.
    pub(crate) fn parse_collecting_errors<T>(
        &mut self,
        base: &Path,
        value: Value,
        known: &[&str],
        mut attempt: impl FnMut(&Value) -> Result<T, DeserializeError>,
    ) -> Option<T> {
        let parsed = attempt(&value).ok();
        if parsed.is_none() {
            self.report_errors(base, value, known, &mut |value| attempt(value).err());
        }
        parsed
    }

    /// Reports an error, removes the offending key and retries, so that one error does not hide the
    /// next. Takes a trait object so that it is compiled once for all tables.
    fn report_errors(
        &mut self,
        base: &Path,
        mut value: Value,
        known: &[&str],
        first_error: &mut dyn FnMut(&Value) -> Option<DeserializeError>,
    ) {
        let mut removed: Vec<Path> = Vec::new();
        while removed.len() <= MAX_ERRORS
            && let Some(mut error) = first_error(&value)
        {
            error.path = self.tree.nearest(base).with_dotted_keys(&error.path);
            let problem = Problem::from_message(&error.message);
            let is_caused_by_removal = match &problem {
                Problem::MissingKey(key) => removed.contains(&error.path.key(key)),
                _ => removed.iter().any(|path| error.path.is_prefix_of(path)),
            };
            if !is_caused_by_removal {
                let at = base.join(&error.path);
                let is_here = match error.path.0.as_slice() {
                    [] => true,
                    [Step::Key(key)] => problem.unknown_key() == Some(key),
                    _ => false,
                };
                let known = if is_here { known } else { &[] };
                let finding = diagnose::deserialize_error(self.tree, &at, &error.message, known);
                self.report(finding);
            }
            let mut offending = error.path;
            if let Some(field) = problem.unknown_key() {
                let last = offending.0.last();
                if last != Some(&Step::Key(field.to_owned())) {
                    offending = offending.key(field);
                }
            }
            let Some(offending) = remove(&mut value, offending) else { return };
            removed.push(offending);
        }
    }
}

/// Deserializes a value. Use this throughout the crate: every other deserializer type compiles
/// another copy of the derived code.
pub(crate) fn deserialize<T: DeserializeOwned>(value: &Value) -> Result<T, DeserializeError> {
    parse(value).map_err(DeserializeError::from)
}

impl From<ParseError> for DeserializeError {
    fn from(error: ParseError) -> DeserializeError {
        let step = |segment| match segment {
            Segment::Index(index) => Some(Step::Index(index)),
            Segment::Key(key) => Some(Step::Key(key)),
            _ => None,
        };
        let path = Path(error.path.into_iter().filter_map(step).collect());
        DeserializeError { path, message: error.problem.to_string() }
    }
}

/// Removes the value at `path` from its table, and returns the path that was removed. For a list
/// item, it removes the whole list, so that the remaining indexes still match the source text.
fn remove(value: &mut Value, mut path: Path) -> Option<Path> {
    loop {
        let (parent, last) = path.split_last()?;
        if let Step::Key(key) = last {
            let pointer = |tree: &'_ mut Value| -> bool {
                let mut at = tree;
                for step in &parent.0 {
                    let next = match step {
                        Step::Key(key) => at.get_mut(key),
                        Step::Index(index) => at.get_mut(index),
                    };
                    match next {
                        Some(next) => at = next,
                        None => return false,
                    }
                }
                at.as_object_mut().is_some_and(|table| table.remove(key).is_some())
            };
            if pointer(value) {
                return Some(path);
            }
        }
        path = parent;
    }
}
