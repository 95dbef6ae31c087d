//! Helpers that the tests and benchmarks of several crates share.

pub mod bench;
pub mod statistics;

use std::io::Write as _;
use std::path::PathBuf;

/// The path in an environment variable. If it is unset, reports that the test is skipped.
pub fn path_or_skip(variable: &str) -> Option<PathBuf> {
    let path = std::env::var_os(variable).map(PathBuf::from);
    if path.is_none() {
        // Unlike `eprintln!`, this is not captured by the test harness.
        let _ = writeln!(std::io::stderr(), "skipped: {variable} is not set");
    }
    path
}
