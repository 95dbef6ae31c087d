//! Regression files: scenarios that failed once, which a property test replays first.

use std::io::{Write as _, stderr};
use std::path::{Path, PathBuf};

use rehearsal_scenarios::control::has_bugs;
use rehearsal_scenarios::text::{MAX_SOURCE_BYTES, read_file};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::Violation;
use rehearsal_sim::sort::CompactSort;

use super::failure::TestFailure;
use super::generated_scenario::GeneratorConfig;
use super::run::Run;
use crate::case::{CaseOutcome, InconclusiveRuns};
use crate::page;
use crate::property::Source;

/// The scenario files in a folder, sorted by name.
fn files(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(folder) else { return Vec::new() };
    let mut files: Vec<PathBuf> = entries
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|path| path.extension().is_some_and(|extension| extension == "toml"))
        // macOS stores metadata in binary `._NAME` files.
        .filter(|path| {
            !path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"._"))
        })
        .collect();
    files.compact_sort();
    files
}

/// Replays the regression files of a protocol, each with its own seed. A test with a planted bug counts
/// only the files that detect that bug. `report` gets each failure, and its error ends the replay.
pub(super) fn replay(
    folder: &Path,
    config: &GeneratorConfig,
    catalog: &[Entry],
    mut report: impl FnMut(&[Violation], TestFailure) -> Result<(), TestFailure>,
) -> Result<(), TestFailure> {
    let mut misses = InconclusiveRuns::default();
    for path in files(folder) {
        let name = format!("regression case {}", path.display());
        let (text, run) = match run_file(&path, &config.protocol, catalog) {
            Ok(Some(replayed)) => replayed,
            Ok(None) => continue,
            Err(why) => return Err(TestFailure::invalid(format!("cannot run {name}: {why}"))),
        };
        let head = &run.record.head;
        let has_failed = if config.has_bug() {
            matches!(run.case, CaseOutcome::Violated(..)) && has_same_bug(&run, config)
        } else {
            !head.violations.is_empty()
        };
        if has_failed {
            let failure = Source::name_file(&run.describe(&text), &path.display().to_string());
            let page = page::beside(&path, &text, catalog);
            let message = format!("{name} fails again.\n\n{failure}{page}");
            report(&head.violations, TestFailure::violated(message, head, text, Some(path)))?;
        } else if !config.has_bug() {
            let file = path.display().to_string();
            misses.add(&run.case, head, &name, || Source::File(&file).reproduce(head, None));
        }
    }
    misses
        .why_inconclusive(false, "the regression cases")
        .map(TestFailure::inconclusive)
        .map_or(Ok(()), Err)
}

/// The text of a file and its run; `None` if it belongs to another protocol.
fn run_file(
    path: &Path,
    protocol: &str,
    catalog: &[Entry],
) -> Result<Option<(String, Run)>, String> {
    let text = read_file(path, MAX_SOURCE_BYTES).map_err(|error| error.to_string())?;
    match protocol_of(&text) {
        Some(named) if named == protocol => {}
        Some(_) => return Ok(None),
        None => {
            // A file without a protocol may be a base for `extends`, so only warn. Write to stderr
            // directly, because the test harness captures `eprintln!`.
            let name = path.display();
            let _ = writeln!(stderr(), "warning: {name} names no protocol, so it is not replayed");
            return Ok(None);
        }
    }
    Run::of(&text, catalog, false).map(|run| Some((text, run)))
}

fn has_same_bug(Run { entry, plan, .. }: &Run, config: &GeneratorConfig) -> bool {
    let known = (entry.bugs)();
    match (plan.bugs.as_slice(), config.bug.as_deref()) {
        ([index], Some(name)) => entry.names_bug(name, &known[*index]),
        ([], None) => has_bugs(plan),
        _ => false,
    }
}

fn protocol_of(text: &str) -> Option<&str> {
    let mut settings = text.lines().filter_map(|line| line.split_once('='));
    settings.find(|(key, _)| key.trim() == "protocol")?.1.split(['"', '\'']).nth(1)
}

/// Where a counterexample is saved. `earlier` has the test's other failures, whose files it avoids.
pub(super) fn path(
    folder: &Path,
    protocol: &str,
    property: &str,
    earlier: &[TestFailure],
) -> PathBuf {
    let slug = |text: &str| -> String {
        let plain = text.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '-' });
        plain.collect::<String>().trim_matches('-').to_lowercase()
    };
    let name = format!("{}-{}", slug(protocol), slug(property));
    let numbered = (2..).map(|nth| format!("{name}-{nth}"));
    let mut paths = [name.clone()].into_iter().chain(numbered).map(|it| folder.join(it + ".toml"));
    let is_free =
        |path: &PathBuf| earlier.iter().all(|failure| failure.file.as_ref() != Some(path));
    paths.find(is_free).expect("the numbers do not end")
}

/// Saves a failing scenario and adds its path to the failure message.
pub(super) fn keep(
    path: &Path,
    property: &str,
    text: &str,
    failure: &str,
    catalog: &[Entry],
) -> String {
    let kept = format!(
        "# Violates: {property}\n# Regression case saved by a property test, which replays it \
         first.\n{text}"
    );
    let written = path.parent().map_or(Ok(()), std::fs::create_dir_all);
    let written = written.and_then(|()| std::fs::write(path, kept));
    let name = path.display();
    match written {
        Ok(()) => {
            let failure = Source::name_file(failure, &name.to_string());
            let page = page::beside(path, text, catalog);
            format!("{failure}{page}\nSaved as a regression case, which future runs replay first.")
        }
        Err(error) => format!("{failure}\nCould not save the regression case to {name}: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::prop::FirstRoleScenarios;

    #[test]
    fn a_damaged_file_names_no_protocol() {
        assert_eq!(protocol_of("seed = 1\nprotocol = 'raft' # a"), Some("raft"));
        assert_eq!(["", "protocol =", "# protocol = 'raft'"].map(protocol_of), [None; 3]);
    }

    #[test]
    fn a_resaved_or_unreadable_file_is_not_skipped() {
        let folder = tempfile::tempdir().unwrap();
        let replayed = |bytes: &[u8]| {
            std::fs::write(folder.path().join("a.toml"), bytes).unwrap();
            replay(folder.path(), &FirstRoleScenarios::of("ping").config, &[], |_, it| Err(it))
                .map_err(|it| it.to_string())
        };
        assert_eq!(replayed(b"protocol = \"raft\""), Ok(()));
        assert!(
            replayed(b"\xef\xbb\xbfprotocol='ping' # a\r\n")
                .unwrap_err()
                .contains("invalid scenario")
        );
        assert!(replayed(b"\n# \xfc").unwrap_err().contains("line 2"));
    }
}
