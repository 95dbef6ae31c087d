//! Applies the command-line overrides `--set a.b=value` and `--bug NAME` to a scenario tree.

use serde_json::{Number, Value};
use toml::de::DeValue;

use crate::diagnose;
use crate::matrix::Matrix;
use crate::report::Finding;
use crate::source::{Site, Sources};
use crate::tree::{Data, Path, Step, Tree, has_unit};

/// The source name of `--set` arguments in diagnostics.
pub(crate) const SOURCE: &str = "--set";

/// Applies one `--set` argument. The argument is registered as a source, so that diagnostics can
/// underline parts of it. A matrix axis cannot be overridden.
pub(crate) fn set(
    tree: &mut Tree,
    sources: &mut Sources,
    text: &str,
    matrix: Option<&Matrix>,
    findings: &mut Vec<Finding>,
) {
    let source = sources.add(SOURCE, text);
    let Some((key, value)) = text.split_once('=') else {
        findings.push(diagnose::set_without_value(Site::new(source, 0..text.len())));
        return;
    };
    let key_site = trimmed(source, text, 0, key.len());
    let value_site = trimmed(source, text, key.len() + 1, text.len());
    if value.trim().is_empty() {
        findings.push(diagnose::set_without_value(value_site));
        return;
    }
    let Some(path) = Path::parse(key.trim()) else {
        findings.push(diagnose::set_bad_key(key_site));
        return;
    };
    if path == Path::of("extends") {
        findings.push(diagnose::set_extends(key_site));
        return;
    }
    if path.0.first() == Some(&Step::Key("matrix".to_owned())) {
        findings.push(diagnose::set_matrix(key_site));
        return;
    }
    if let Some(axis) = matrix.and_then(|matrix| matrix.axis_over(&path)) {
        findings.push(diagnose::set_axis(key_site, &path, &axis));
        return;
    }
    if let Some(mut value) = read(value.trim(), value_site, findings) {
        value.key = key_site.clone();
        if let Err(finding) = put(tree, &path, value, &key_site) {
            findings.push(finding);
        }
    }
}

/// Replaces the scenario's planted bugs with the `--bug` arguments, if there are any.
pub(crate) fn bugs(
    tree: &mut Tree,
    sources: &mut Sources,
    bugs: &[String],
    matrix: Option<&Matrix>,
    findings: &mut Vec<Finding>,
) {
    let path = Path::of("bug");
    let mut list = Vec::new();
    for bug in bugs {
        let source = sources.add("--bug", bug);
        if let Some(axis) = matrix.and_then(|matrix| matrix.axis_over(&path)) {
            findings.push(diagnose::set_axis(Site::new(source, 0..bug.len()), &path, &axis));
        }
        list.push(Tree::string(bug, Site::new(source, 0..bug.len())));
    }
    if let (Some(first), Some(table)) = (list.first(), tree.table_mut()) {
        let (site, key) = (first.site.clone(), first.site.clone());
        table.insert("bug".to_owned(), Tree { data: Data::List(list), site, key });
    }
}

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
            findings.push(diagnose::syntax(
                site.clone(),
                value_text(value, &site).as_str(),
                message,
            ));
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
