//! Parses a value from the command line, and assigns it at a path of a scenario tree.

use serde_json::{Number, Value};
use toml::de::DeValue;

use crate::path::{Path, Step};
use crate::report::Finding;
use crate::source::Site;
use crate::tree::{Data, Tree, has_unit};
use crate::{diagnose, syntax};

pub(crate) fn trimmed(source: usize, text: &str, from: usize, to: usize) -> Site {
    let part = &text[from..to];
    let start = from + part.len() - part.trim_start().len();
    let end = start + part.trim().len();
    Site::new(source, start..end)
}

/// Parses a command-line value as TOML, or else as an unquoted string. Invalid TOML that starts
/// with a quote, bracket or brace is an error.
pub(crate) fn read(value: &str, site: Site, findings: &mut Vec<Finding>) -> Option<Tree> {
    match DeValue::parse(value) {
        Ok(parsed) if has_unit(parsed.get_ref()) => Some(Tree::string(value, site)),
        Ok(parsed) => Tree::of_value(parsed, site.source, site.start, findings),
        Err(error) if value.starts_with(['"', '\'', '[', '{']) => {
            let message = error.message();
            findings.push(syntax::error(site.clone(), value_text(value, &site).as_str(), message));
            None
        }
        Err(_) => {
            // Accept `.5` as a number, although TOML requires `0.5`.
            let fraction = value.parse().ok().filter(|_| value.starts_with('.'));
            let scalar = fraction.and_then(Number::from_f64).map_or(value.into(), Value::Number);
            Some(Tree { data: Data::Scalar(scalar), key: site.clone(), site })
        }
    }
}

/// Pads `value` with spaces, so that its byte offsets match `site`.
fn value_text(value: &str, site: &Site) -> String {
    format!("{}{value}", " ".repeat(site.start))
}

pub(crate) fn put(tree: &mut Tree, path: &Path, value: Tree, site: &Site) -> Result<(), Finding> {
    let Some((parent, last)) = path.split_last() else { return Ok(()) };
    let mut at = tree;
    let mut walked = Path::default();
    for (index, step) in parent.0.iter().enumerate() {
        let below = walked.step(step.clone());
        // Indexing a missing list is an error. `descend` would wrongly create a table in its place.
        let is_list = matches!(path.0.get(index + 1), Some(Step::Index(_)));
        if let (true, Step::Key(key), Some(table)) = (is_list, step, at.table())
            && !table.contains_key(key)
        {
            return Err(diagnose::set_bad_index(site.clone(), &below, None));
        }
        at = descend(at, &walked, step, site)?;
        walked = below;
    }
    match last {
        Step::Index(_) => *descend(at, &walked, last, site)? = value,
        Step::Key(key) => {
            let is_list = at.list().is_some();
            let Some(table) = at.table_mut() else {
                return Err(diagnose::set_into_value(site.clone(), &walked, is_list));
            };
            table.insert(key.clone(), value);
        }
    }
    Ok(())
}

/// Returns the child of `at` for one path step. A missing key is created as an empty table.
fn descend<'t>(
    at: &'t mut Tree,
    walked: &Path,
    step: &Step,
    site: &Site,
) -> Result<&'t mut Tree, Finding> {
    let is_list = at.list().is_some();
    match (step, &mut at.data) {
        (Step::Key(key), Data::Table(table)) => Ok(table.entry(key.clone()).or_insert_with(|| {
            let data = Data::Table(std::collections::BTreeMap::new());
            Tree { data, site: site.clone(), key: site.clone() }
        })),
        (Step::Index(index), Data::List(items)) => {
            let length = items.len();
            items
                .get_mut(*index)
                .ok_or_else(|| diagnose::set_bad_index(site.clone(), walked, Some(length)))
        }
        (Step::Key(_), _) => Err(diagnose::set_into_value(site.clone(), walked, is_list)),
        (Step::Index(_), _) => Err(diagnose::set_bad_index(site.clone(), walked, None)),
    }
}
