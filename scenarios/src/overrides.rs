//! Applies the command-line overrides `--set a.b=value` and `--bug NAME` to a scenario tree.

use crate::assign::{put, read, trimmed};
use crate::diagnose;
use crate::matrix::Matrix;
use crate::path::{Path, Step};
use crate::report::Finding;
use crate::source::{Site, Sources};
use crate::tree::{Data, Tree};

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
