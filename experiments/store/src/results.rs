//! Writes a run's result folder. The files are staged in a temporary folder and then renamed, so
//! readers never see a partial file.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::host::Host;
use rehearsal_experiments::text::{describe_io_error, display_path, escape_controls};
use rehearsal_formats::EventList;
use rehearsal_reports::{Replay, Reproduce};
use rehearsal_scenarios::SwarmScenario;
use rehearsal_sim::record::{Check, Record, RunSummary};
use serde::Serialize;

use crate::files::{probe_folder, unique_suffix, with_write_lock};
use crate::overwrite::{self, Kind};
use crate::{latest, record_file};

/// Maximum number of keys for which `--history` writes a separate file per key.
const MAX_KEY_HISTORIES: usize = 1_000;
/// The file name of the report in each result folder.
pub const PAGE: &str = "report.html";
/// The file name of the runnable scenario that a swarm generated for the run.
pub const GENERATED: &str = "drawn.toml";
/// The file name of the minimal failing scenario that shrinking produced.
pub const MINIMAL: &str = "minimal.toml";
/// The subfolder of a run's results that holds the stderr of its external programs.
pub const NODE_LOGS: &str = "node-logs";
/// Maximum length of a folder name, in bytes. File systems usually allow 255.
const MAX_NAME_BYTES: usize = 120;

/// The JSON object that `--json` prints and `run.json` contains.
#[derive(Serialize)]
struct Output<'a> {
    #[serde(flatten)]
    head: RunSummary,
    headline: String,
    warnings: Vec<String>,
    evidence: Checks,
    work: Option<rehearsal_sim::record::Work>,
    /// The entries of `metrics` that were not measured.
    metrics_without_data: Vec<&'a str>,
    /// The names of the files in the run's folder.
    files: &'a BTreeSet<&'a str>,
    host: Host,
}

#[derive(Serialize)]
struct Checks {
    properties: Vec<Check>,
    expectations: Vec<Check>,
}

/// The results of a run on disk.
#[non_exhaustive]
pub struct Results {
    /// The path of the HTML report.
    pub report: PathBuf,
    /// The command that runs the minimal failing scenario, if an earlier `shrink` stored one.
    pub minimal: Option<String>,
    /// The contents of `run.json`.
    pub json: String,
}

/// The folder for all results of one scenario: `<out>/<topic>-<name>`.
pub struct ResultsDir {
    folder: PathBuf,
    /// The node logs to write with the next run, by their paths in its folder.
    logs: Vec<(String, String)>,
}

impl ResultsDir {
    /// Returns the folder for scenario `name` under `out`. It checks that the folder is writable,
    /// so that a bad path fails before a long run instead of after it.
    pub fn new(out: &Path, name: &str) -> Result<ResultsDir, Failure> {
        let shelf = ResultsDir { folder: out.join(folder_name(name)), logs: Vec::new() };
        probe_folder(&shelf.folder).map_err(|error| shelf.unwritable(&error))?;
        let latest = shelf.folder.join("latest");
        if latest::is_foreign(&latest) {
            let kind = if latest.is_dir() { "folder" } else { "file" };
            return Err(Failure::new(
                format!("{} is a {kind}", display_path(&latest)),
                "this name is used for the link to the newest results; move it, or choose another --out DIR",
            ));
        }
        Ok(shelf)
    }

    /// Makes [`ResultsDir::write_run`] also write each node's log, given with the node's name.
    #[must_use]
    pub fn with_node_logs(self, logs: Vec<(String, String)>) -> ResultsDir {
        let path = |node: &str| format!("{NODE_LOGS}/{}.log", folder_name(node));
        let logs = logs.into_iter().map(|(node, text)| (path(&node), text)).collect();
        ResultsDir { logs, ..self }
    }

    /// Returns the folder's path.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns the path for a run's minimal failing scenario, inside that run's folder.
    pub fn minimal(&self, head: &RunSummary) -> PathBuf {
        self.folder.join(self.leaf(head)).join(MINIMAL)
    }

    /// Returns the name of a run's folder: `<seed>-<digest8>`.
    ///
    /// Runs with the same events but different expectations share a digest. If the folder holds
    /// different check results, the name gets a suffix such as `-2`.
    fn leaf(&self, head: &RunSummary) -> String {
        let name = format!("{}-{}", head.seed, &head.digest[..8]);
        let has_same_results = |leaf: &String| {
            // A folder without a readable `run.json` belongs to no other run, so it can be used.
            let facts = record_file::read_run_json(&self.folder.join(leaf).join("run.json"));
            facts.map_or(true, |found| {
                (found.verdict, &found.violations, &found.expectations)
                    == (head.verdict, &head.violations, &head.expectations)
            })
        };
        let numbered = (2_u64..).map(|number| format!("{name}-{number}"));
        let mut names = std::iter::once(name.clone()).chain(numbered);
        names.find(has_same_results).expect("the suffixes are unbounded")
    }

    /// Writes a run's results to its own folder, and points `latest` at it. `reproduce` builds the
    /// commands from the path of the minimal scenario, if one is stored.
    pub fn write_run(
        &self,
        record: &Record,
        drawn: Option<&SwarmScenario>,
        host: Host,
        reproduce: impl FnOnce(Option<&Path>) -> Reproduce,
    ) -> Result<Results, Failure> {
        let leaf = self.leaf(&record.head);
        // Keep the minimal scenario that an earlier `shrink` stored for this run.
        let minimal = self.folder.join(&leaf).join(MINIMAL);
        let smallest = std::fs::read(&minimal).ok();
        let reproduce = reproduce(smallest.is_some().then_some(&minimal));
        let replay = Replay::of(record);
        let page = rehearsal_reports::report_with(record, &reproduce, &replay);
        let mut files = vec![
            (PAGE, page.into_bytes()),
            (record_file::NAME, record_file::encode(record, &reproduce, &replay)),
        ];
        if let Some(drawn) = drawn {
            files.push((GENERATED, drawn.text.clone().into_bytes()));
        }
        files.extend(smallest.map(|text| (MINIMAL, text)));
        let mut per_key = Vec::new();
        if let Some(told) = &record.told {
            let written = EventList::of_run(told);
            files.push(("history.edn", written.edn().into_bytes()));
            files.push(("history.json", written.json().into_bytes()));
            files.push(("history.jsonl", written.json_lines().into_bytes()));
            per_key = written.by_key();
        }
        // Knossos and elle-cli treat a history file as one object, so each key also gets its own
        // file.
        if !(2..=MAX_KEY_HISTORIES).contains(&per_key.len()) {
            per_key.clear();
        }
        let paths = per_key.iter().map(|(key, _)| format!("history.key-{}.edn", key.edn()));
        let paths: Vec<String> = paths.collect();
        for (path, (_, history)) in paths.iter().zip(&per_key) {
            files.push((path, history.edn().into_bytes()));
        }
        let trace = trace_text(record);
        if !trace.is_empty() {
            files.push(("trace.txt", trace.into_bytes()));
        }
        files.extend(self.logs.iter().map(|(path, text)| (path.as_str(), text.clone().into())));
        let mut names = BTreeSet::new();
        names.extend(files.iter().map(|(name, _)| *name).chain(["run.json"]));
        let json = json(record, &names, host);
        files.push(("run.json", format!("{json}\n").into_bytes()));
        with_write_lock(|| self.write(&leaf, &files)).map_err(|error| self.unwritable(&error))?;
        let report = self.folder.join(leaf).join(PAGE);
        Ok(Results { report, json, minimal: reproduce.minimal })
    }

    /// Writes the files of a multi-run report to the subfolder `leaf`, and points `latest` at it.
    /// Returns the path of the report.
    pub fn write_page(&self, leaf: &str, files: &[(&str, Vec<u8>)]) -> Result<PathBuf, Failure> {
        with_write_lock(|| self.write(leaf, files)).map_err(|error| self.unwritable(&error))?;
        Ok(self.folder.join(leaf).join(PAGE))
    }

    fn write(&self, leaf: &str, files: &[(&str, Vec<u8>)]) -> io::Result<()> {
        let staging = self.folder.join(format!(".{leaf}.tmp-{}", unique_suffix()));
        let write_all = || {
            std::fs::create_dir_all(&staging)?;
            for (name, bytes) in files {
                std::fs::write(with_parent(staging.join(name))?, bytes)?;
            }
            publish(&staging, &self.folder.join(leaf), files)
        };
        let written = write_all();
        let _ = std::fs::remove_dir_all(&staging);
        written?;
        latest::update(&self.folder, leaf, &format!(".latest.tmp-{}", unique_suffix()))
    }

    fn unwritable(&self, error: &io::Error) -> Failure {
        let why = match error.kind() {
            ErrorKind::NotADirectory | ErrorKind::AlreadyExists => {
                "part of the path is not a folder".to_owned()
            }
            _ => describe_io_error(error),
        };
        Failure::new(
            format!("cannot write results to {}: {why}", display_path(&self.folder)),
            "choose another folder with --out DIR",
        )
    }
}

/// Converts a scenario name to a single path component: `raft/leader-crash` becomes
/// `raft-leader-crash`. No name can escape the output folder.
pub fn folder_name(name: &str) -> String {
    let plain = |c: char| if c.is_alphanumeric() || "-_.+".contains(c) { c } else { '-' };
    let mut folder: String = name.trim_start_matches('.').chars().map(plain).collect();
    let fits = (0..=MAX_NAME_BYTES.min(folder.len())).rev().find(|at| folder.is_char_boundary(*at));
    folder.truncate(fits.unwrap_or(0));
    if folder.is_empty() { "scenario".to_owned() } else { folder }
}

/// Serializes the contents of `run.json`.
fn json(record: &Record, files: &BTreeSet<&str>, host: Host) -> String {
    let head = &record.head;
    let metrics = head.counters().map(|(name, value)| (name.to_owned().into(), value)).collect();
    let output = Output {
        head: RunSummary { metrics, ..head.clone() },
        headline: head.headline(),
        warnings: head.warnings().iter().map(ToString::to_string).collect(),
        evidence: Checks {
            properties: head.property_checks(),
            expectations: head.expectation_checks(),
        },
        work: head.work(),
        metrics_without_data: head.metrics_without_data(),
        files,
        host,
    };
    serde_json::to_string(&output).expect("a summary serializes to JSON")
}

/// Renames the staging folder to `folder`. If that exists, moves the changed files into it and keeps
/// everything else in it.
fn publish(staging: &Path, folder: &Path, files: &[(&str, Vec<u8>)]) -> io::Result<()> {
    match std::fs::rename(staging, folder) {
        Err(_) if folder.is_dir() => {}
        renamed => return renamed,
    }
    let mut changed = Vec::new();
    for (name, bytes) in files {
        let path = folder.join(name);
        let same_size = path.metadata().is_ok_and(|found| found.len() == bytes.len() as u64);
        if same_size && std::fs::read(&path)? == *bytes {
            continue;
        }
        // Some history files cannot be recognized by their content, so the name determines their
        // kind.
        let checked = match name {
            _ if name.starts_with("history.") => overwrite::check(&path, Kind::History),
            // A log has whatever content its program wrote.
            _ if name.starts_with(NODE_LOGS) => Ok(()),
            _ => overwrite::check_content(&path, bytes),
        };
        checked.map_err(|error| {
            io::Error::other(format!(
                "cannot replace {}: {}",
                display_path(&path),
                describe_io_error(&error)
            ))
        })?;
        changed.push(name);
    }
    changed
        .iter()
        .try_for_each(|name| std::fs::rename(staging.join(name), with_parent(folder.join(name))?))
}

/// Creates the folder of a file, and returns the file's path.
fn with_parent(file: PathBuf) -> io::Result<PathBuf> {
    file.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    Ok(file)
}

/// Formats the trace with one line per row. Returns an empty string if the run has no violation.
fn trace_text(record: &Record) -> String {
    if record.head.violations.is_empty() {
        return String::new();
    }
    let mut text = String::new();
    if record.trace.omitted > 0 {
        let trace = &record.trace;
        text += &format!("# {} rows omitted; kept: {}\n", trace.omitted, trace.window);
    }
    for row in record.trace.rows() {
        let node = row.node.map_or("-", |id| record.nodes[id as usize].name.as_str());
        let at = rehearsal_sim::time::SimTime(row.at_ns);
        let (kind, address, description) = (row.kind.name(), row.address(), row.display());
        let _ =
            write!(text, "{at} {node:<8} {kind:<9} {address} {}", escape_controls(&description));
        text.truncate(text.trim_end().len());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folder_names_cannot_escape_the_output_folder() {
        assert_eq!(folder_name("raft/leader-crash"), "raft-leader-crash");
        assert_eq!(folder_name("../../etc/x y"), "-..-etc-x-y");
        assert_eq!(folder_name(".."), "scenario");
        assert_eq!(folder_name("/absolute\\path\n"), "-absolute-path-");
        assert_eq!(folder_name("straße/größe 5µs"), "straße-größe-5µs");
        let long = folder_name(&"ß".repeat(500));
        assert_eq!(long.len(), MAX_NAME_BYTES);
    }
}
