//! Helpers that the tests and benchmarks of several crates share.

pub mod bench;
pub mod statistics;

use std::io::Write as _;
use std::path::PathBuf;

/// The path in an environment variable. If it is unset, reports that the test is skipped.
pub fn path_or_skip(variable: &str) -> Option<PathBuf> {
    let path = std::env::var_os(variable).map(PathBuf::from);
    if path.is_none() {
        report_skip(&format!("{variable} is not set"));
    }
    path
}

/// Reports that a test, or a part of it, did not run.
pub fn report_skip(reason: &str) {
    // Unlike `eprintln!`, this is not captured by the test harness.
    let _ = writeln!(std::io::stderr(), "skipped: {reason}");
}

/// The first piece of Rust's debug notation in a text, if there is any.
pub fn debug_notation(text: &str) -> Option<&'static str> {
    let is_struct = |(at, _): (usize, &str)| {
        let name = text[..at].rsplit(|c: char| !c.is_alphanumeric()).next();
        name.is_some_and(|name| name.starts_with(char::is_uppercase))
    };
    let has_none = || text.split(|c: char| !c.is_alphanumeric()).any(|word| word == "None");
    ["Some(", "Ok(", "Err(", "LocalTime(", "SimTime(", "Span(", "NodeId(", "CallId("]
        .into_iter()
        .find(|notation| text.contains(notation))
        .or_else(|| has_none().then_some("None"))
        .or_else(|| text.match_indices(" { ").any(is_struct).then_some("a struct's braces"))
}
