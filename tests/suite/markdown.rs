//! Reads the Markdown documentation and its code blocks.

use std::path::PathBuf;

use crate::suite::support::{files, root};

/// Returns the path and text of the README and of every page in `docs/`, sorted by path.
pub(crate) fn documents() -> Vec<(PathBuf, String)> {
    let mut paths = files("docs");
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "md"));
    paths.push(root().join("README.md"));
    paths.sort();
    let read = |path: &PathBuf| std::fs::read_to_string(path).expect("documents are text");
    paths.iter().map(|path| (path.clone(), read(path))).collect()
}

/// A fenced block of a document, with the line before it.
pub(crate) struct Fence<'a> {
    pub(crate) before: &'a str,
    #[cfg_attr(not(unix), allow(dead_code, reason = "commands are run on Unix only"))]
    pub(crate) language: &'a str,
    pub(crate) lines: Vec<&'a str>,
}

pub(crate) fn fences(text: &str) -> Vec<Fence<'_>> {
    let mut fences = Vec::new();
    let mut open: Option<Fence<'_>> = None;
    let mut before = "";
    for line in text.lines() {
        match (&mut open, line.strip_prefix("```")) {
            (None, Some(language)) => open = Some(Fence { before, language, lines: Vec::new() }),
            (Some(_), Some(_)) => fences.extend(open.take()),
            (Some(fence), None) => fence.lines.push(line),
            (None, None) => {}
        }
        before = line;
    }
    assert!(open.is_none(), "a fence is not closed");
    fences
}
