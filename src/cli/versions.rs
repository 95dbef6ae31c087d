//! Explains differences from results that another version of rehearsal stored.

use std::fs::Metadata;
use std::path::{Path, PathBuf};

use rehearsal_scenarios::Loaded;
use rehearsal_sim::record::RunSummary;

use super::results::display_path;
use super::{bin, console, record_file};

const OURS: &str = env!("CARGO_PKG_VERSION");
/// One line for each bundled scenario whose digest was corrected: its name, then the reason.
const CORRECTIONS: &str = include_str!("../../tests/golden/corrected.txt");

/// Formats an indented note that names both versions and points to the changelog's corrected
/// results. Returns `None` if `theirs` is this version.
pub(super) fn note(theirs: &str, scenario: &str) -> Option<String> {
    if theirs == OURS {
        return None;
    }
    let theirs = console::escape_controls(theirs);
    let newer = if numbers(&theirs) > numbers(OURS) { &theirs } else { OURS };
    let mut text = format!(
        "  stored by version {theirs}, and this is version {OURS}: see \"Corrected results\" for \
         {newer} in CHANGELOG.md"
    );
    let path = Path::new(scenario.strip_suffix(".toml").unwrap_or(scenario));
    for (name, reason) in CORRECTIONS.lines().filter_map(|line| line.split_once(' ')) {
        if path.ends_with(name) {
            text += &format!("\n  a correction of {name}: {}", reason.trim());
        }
    }
    Some(text)
}

fn numbers(version: &str) -> Vec<u64> {
    version.split(['.', '-', '+']).map_while(|part| part.parse().ok()).collect()
}

/// Warns if `folder` holds a run of the same command, stored by another version, with a different
/// digest or verdict. There is no warning if an edit may explain the difference: an input file is
/// newer than that run, or this version has already stored a run of the command.
pub(super) fn warn_if_changed(folder: &Path, loaded: &Loaded, head: &RunSummary, reproduce: &str) {
    let prefix = format!("{}-", head.seed);
    let entries = folder.read_dir().into_iter().flatten().flatten();
    let runs = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(&prefix));
    let mut runs: Vec<(PathBuf, RunSummary)> = runs
        .filter_map(|run| {
            Some((run.path(), record_file::read_run_json(&run.path().join("run.json")).ok()?))
        })
        .collect();
    if runs.iter().any(|(_, old)| (&old.digest, old.verdict) == (&head.digest, head.verdict)) {
        return;
    }
    runs.sort_by(|a, b| a.0.cmp(&b.0));
    let find = |is_ours: bool| {
        runs.iter().filter(|(_, old)| (old.version == OURS) == is_ours).find(|(run, _)| {
            record_file::read_summary(&run.join(record_file::NAME))
                .is_ok_and(|summary| arguments(&summary.reproduce.run) == arguments(reproduce))
        })
    };
    if let Some((run, old)) = find(false)
        && find(true).is_none()
        && !was_edited_since(loaded, &run.join("run.json"))
        && let Some(note) = note(&old.version, &head.scenario)
    {
        let what = if old.digest == head.digest { "verdict" } else { "digest" };
        console::warn(&format!(
            "this run's {what} differs from that of {}\n{note}",
            display_path(run)
        ));
    }
}

/// Whether the scenario, a file that it reads or the `--bin` program was modified after `file`. Stored
/// runs have no fingerprint of their inputs to compare.
fn was_edited_since(loaded: &Loaded, file: &Path) -> bool {
    let modified = |path: &Path| path.metadata().ok().filter(Metadata::is_file)?.modified().ok();
    let (stored, program) = (modified(file), bin::path());
    let mut inputs = loaded.remarks.source_names().chain(program.as_deref());
    // A Go program can consist of any number of files.
    program.as_deref().is_some_and(bin::is_go)
        || inputs.any(|name| modified(Path::new(name)) > stored)
}

/// The arguments of a `run` command line, without the program and the subcommand.
fn arguments(command: &str) -> &str {
    command.split_once(" run ").map_or(command, |(_, arguments)| arguments)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_note_points_to_the_newer_version_and_to_the_scenario_s_correction() {
        assert_eq!(note(OURS, "shared-set/half-way"), None);
        let older = note("0.0.10", "scenarios/shared-set/half-way.toml").unwrap();
        assert!(older.contains(&format!("for {OURS} in CHANGELOG.md")), "{older}");
        assert!(older.contains("a correction of shared-set/half-way: its partition"), "{older}");
        let newer = note("10.0.0", "my-shared-set/half-way").unwrap();
        assert!(newer.ends_with("for 10.0.0 in CHANGELOG.md"), "{newer}");
    }
}
