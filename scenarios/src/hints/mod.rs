//! Suggests the key or syntax that an invalid scenario meant, with an example.
//!
//! One error often hides others: the keys of a misnamed table are not checked. The suggestions are
//! therefore applied to a copy of the scenario, whose errors are reported too. The copy never runs.

mod guesses;
mod keys;
mod values;

use rehearsal_sim::catalog::Entry;
use serde_json::Value;

use self::keys::{KeyFinder, Suggestion};
use crate::assign;
use crate::matrix::Matrix;
use crate::path::{Path, Step};
use crate::placeholder;
use crate::read::LoadContext;
use crate::report::{Finding, Subject};
use crate::schema_cursor::{ALIAS, Schemas};
use crate::tree::{Data, Tree};
use crate::{aliases, diagnose, resolve, suggest, toml_text};

/// The maximum number of times that the corrected copy is checked.
const MAX_ROUNDS: usize = 4;
/// The maximum number of errors that get a hint in one round. Fewer are displayed.
const MAX_ERRORS: usize = 50;

/// Adds hints to the errors of `tree`, and the errors that they hid. `base` is the scenario without
/// the settings of its matrix point.
pub(crate) fn add(
    findings: &mut Vec<Finding>,
    tree: &Tree,
    base: &Tree,
    matrix: Option<&Matrix>,
    catalog: &[Entry],
) {
    let Some(written) = tree.get("protocol") else { return };
    let name = written.as_str().unwrap_or_default();
    let Some(entry) = Entry::find(catalog, name).or_else(|| suggest::protocol(name, catalog))
    else {
        return;
    };
    let mut copy = tree.clone();
    put(&mut copy, &Path::of("protocol"), located(&entry.name.into(), written));
    let schemas = Schemas::of(&copy, catalog);
    let mut corrector = Corrector { tree: copy, base, matrix, entry, schemas: &schemas };
    if entry.name != name {
        // The keys of an expectation depend on the protocol, so they are checked again.
        let is_expectation = |path| Path::of("expect").is_prefix_of(&path);
        findings.retain(|one| !matches!(one.subject(), Some(Subject::Key(path, _)) if is_expectation(path.clone())));
    }
    let mut done = 0;
    for round in 0..=MAX_ROUNDS {
        findings[done..].iter_mut().take(MAX_ERRORS).for_each(|error| corrector.correct(error));
        done = findings.len();
        if round == MAX_ROUNDS || corrector.tree.to_json() == tree.to_json() {
            return;
        }
        let mut hidden = corrector.errors(catalog);
        hidden.retain(|error| {
            let is_same = |known: &Finding| {
                known.site() == error.site()
                    && (error.subject() != Some(&Subject::Other)
                        || known.subject() == error.subject())
            };
            !findings.iter().any(is_same)
        });
        if hidden.is_empty() {
            return;
        }
        findings.append(&mut hidden);
    }
}

struct Corrector<'a> {
    /// The scenario with the suggestions so far.
    tree: Tree,
    base: &'a Tree,
    matrix: Option<&'a Matrix>,
    entry: &'a Entry,
    schemas: &'a Schemas,
}

impl Corrector<'_> {
    /// The errors of the corrected copy, except those that a suggestion could have caused.
    fn errors(&mut self, catalog: &[Entry]) -> Vec<Finding> {
        aliases::resolve_names(&mut self.tree, &mut [], catalog);
        let mut ctx = LoadContext::new(&self.tree);
        resolve::plan(&mut ctx, catalog, "", true, true);
        let is_shown = |error: &Finding| match error.subject() {
            // Product settings are redacted, and files are read, only under their correct names.
            Some(Subject::Key(path, _) | Subject::Value(path)) => {
                (0..=path.0.len()).all(|length| {
                    let parent = Path(path.0[..length].to_vec());
                    !self.schemas.at(&parent).is_product_table()
                        && self.tree.at(&parent.key(crate::language::FILE)).is_none()
                })
            }
            subject => subject.is_some(),
        };
        ctx.findings.into_iter().filter(|one| one.is_error() && is_shown(one)).collect()
    }

    fn correct(&mut self, error: &mut Finding) {
        match error.subject().cloned() {
            Some(Subject::Key(path, accepted)) => self.correct_key(error, &path, &accepted),
            Some(Subject::Value(path)) => self.correct_value(error, &path),
            _ => None,
        };
    }

    fn correct_value(&mut self, error: &mut Finding, path: &Path) -> Option<()> {
        let (written, at) = (self.tree.at(path)?.clone(), self.schemas.at(path));
        if path.0.len() == 1 && written.table().is_some() && at.has_type("array") {
            put(&mut self.tree, path, Tree { data: Data::List(vec![written.clone()]), ..written });
            return Some(());
        }
        let (parent, Step::Key(key)) = path.split_last()? else { return None };
        let (table, json) = (self.schemas.at(&parent), written.to_json());
        // An unsupported name is no typing error, and its message has the right advice.
        let unsupported = table.keyword("x-unsupported");
        if unsupported.zip(json.as_str()).is_some_and(|(names, name)| names.get(name).is_some()) {
            return None;
        }
        let value = values::corrected(&at, &json)?;
        let key = at.keyword(ALIAS).and_then(Value::as_str).unwrap_or(key);
        let help = if self.is_axis(&written) {
            format!("write `{}`", toml_text::value(&value))
        } else {
            format!("write `{} = {}`", toml_text::key(key), toml_text::value(&value))
        };
        let lines = error.help_lines_mut();
        // The last hint lists the variants.
        let variants = lines.pop().filter(|_| !at.variants().is_empty());
        *lines = [help].into_iter().chain(variants).collect();
        put(&mut self.tree, path, located(&value, &written));
        Some(())
    }

    fn correct_key(&mut self, error: &mut Finding, path: &Path, accepted: &[String]) -> Option<()> {
        let (table, Step::Key(key)) = path.split_last()? else { return None };
        let written = self.tree.at(path)?.clone();
        let is_redacted = written.as_str().is_some_and(placeholder::is_placeholder);
        if is_redacted || self.schemas.at(&table).is_product_table() {
            return None;
        }
        let finder = KeyFinder { tree: &self.tree, entry: self.entry, schemas: self.schemas };
        let suggestion = finder.suggest(&table, key, accepted);
        // Without its count, a role would seem to lack the nodes that the scenario names.
        if suggestion.is_some() || table != Path::of("cluster") {
            remove(&mut self.tree, &table, key);
        }
        let help = match suggestion? {
            Suggestion::Text(help) => {
                // Later hints for this table may need the value.
                if guesses::is_part_of_typed_fault(key) {
                    put(&mut self.tree, path, written);
                }
                help
            }
            Suggestion::Key(target) => {
                if let Some(same) = self.base.at(path).filter(|same| same.key != written.key) {
                    *error = error.clone().also(same.key.clone(), "also here");
                }
                let near = suggest::nearest(key, accepted.iter().map(String::as_str));
                let value = written.to_json();
                let help = self.rename(&table, written, &target)?;
                let is_unchanged = self.tree.at(&target).map(Tree::to_json) == Some(value);
                if is_unchanged && near.is_some_and(|near| table.key(near) == target) {
                    // The error's own hint corrects a typo.
                    return None;
                }
                help
            }
        };
        // The last hint lists the table's keys.
        let lines = error.help_lines_mut();
        *lines = [help].into_iter().chain(lines.pop()).collect();
        Some(())
    }

    /// Moves a value from `table` to `target`, and returns the hint that asks the user to do so.
    fn rename(&mut self, table: &Path, mut written: Tree, target: &Path) -> Option<String> {
        let (at, shown) = (self.schemas.at(target), self.standard_path(target));
        let (shown_table, Step::Key(key)) = shown.split_last()? else { return None };
        let first = written.list().and_then(<[Tree]>::first).unwrap_or(&written);
        let is_section = first.table().is_some() && target.0.len() == 1;
        let help = if self.is_axis(&written) {
            format!("did you mean `{shown}`?")
        } else if is_section && at.has_type("array") {
            if written.table().is_some() {
                written.data = Data::List(vec![written.clone()]);
            }
            format!("did you mean `[[{shown}]]`?")
        } else if written.table().is_some()
            && (is_section || values::is_plain_table(&at))
            && at.keys().len() == target.0.len()
        {
            format!("did you mean `[{shown}]`?")
        } else {
            let value = values::adapted(&at, &written.to_json());
            if value != written.to_json() {
                written = located(&value, &written);
            }
            let place = match target.split_last()?.0 {
                home if home == *table => String::new(),
                home if home.0.is_empty() => " above the first [table]".to_owned(),
                _ => format!(" in {}", diagnose::table_label(&shown_table)),
            };
            format!("did you mean `{} = {}`{place}?", toml_text::key(key), toml_text::value(&value))
        };
        if let Some(mut present) = self.tree.at(target).cloned() {
            std::mem::swap(&mut written, &mut present);
            written.overlay(present);
        }
        put(&mut self.tree, target, written);
        Some(help)
    }

    /// A path with the standard name of each key.
    fn standard_path(&self, path: &Path) -> Path {
        let steps = path.0.iter().enumerate().map(|(depth, step)| {
            let alias = self.schemas.at(&Path(path.0[..=depth].to_vec())).keyword(ALIAS);
            alias.and_then(Value::as_str).map_or(step.clone(), |alias| Step::Key(alias.to_owned()))
        });
        Path(steps.collect())
    }

    fn is_axis(&self, value: &Tree) -> bool {
        self.matrix.is_some_and(|matrix| matrix.covers(&value.site))
    }
}

/// A tree for `value`, all of whose parts have the location of `like`.
fn located(value: &Value, like: &Tree) -> Tree {
    let data = match value {
        Value::Array(items) => Data::List(items.iter().map(|item| located(item, like)).collect()),
        Value::Object(table) => Data::Table(
            table.iter().map(|(key, value)| (key.clone(), located(value, like))).collect(),
        ),
        scalar => Data::Scalar(scalar.clone()),
    };
    Tree { data, site: like.site.clone(), key: like.key.clone() }
}

/// Sets a value, unless its path leads through something other than tables and existing items.
fn put(tree: &mut Tree, path: &Path, value: Tree) {
    let site = value.key.clone();
    _ = assign::put(tree, path, value, &site);
}

fn remove(tree: &mut Tree, table: &Path, key: &str) -> Option<Tree> {
    let table = table.0.iter().try_fold(tree, |tree, step| match (step, &mut tree.data) {
        (Step::Key(key), Data::Table(table)) => table.get_mut(key),
        (Step::Index(index), Data::List(items)) => items.get_mut(*index),
        _ => None,
    });
    table?.table_mut()?.remove(key)
}
