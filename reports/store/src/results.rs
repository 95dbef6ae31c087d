//! The folder of a run's results: written aside, then renamed, so that nothing half-written is ever
//! found under its name.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::host::Host;
use rehearsal_experiments::text::{clean, shown, why};
use rehearsal_formats::Written;
use rehearsal_reports::{Replay, Reproduce};
use rehearsal_scenarios::Drawn;
use rehearsal_sim::record::{Check, Head, Record};
use serde::Serialize;

use crate::files::{hold, probe_folder, unique};
use crate::overwrite::{self, Kind};
use crate::{latest, stored};

/// The most keys for which `--history` writes a history per key.
const MAX_KEY_HISTORIES: usize = 1_000;
/// The page in each result folder.
pub const PAGE: &str = "report.html";
/// The scenario that a swarm drew, as a file that can be run.
pub const DRAWN: &str = "drawn.toml";
/// The smallest scenario that fails like a run, as a file that can be run.
pub const MINIMAL: &str = "minimal.toml";
/// The longest name of a folder, in bytes; systems allow 255.
const LONGEST_NAME: usize = 120;

/// The one JSON object that `--json` prints and `run.json` holds.
#[derive(Serialize)]
struct Output<'a> {
    #[serde(flatten)]
    head: Head,
    headline: String,
    warnings: Vec<String>,
    evidence: Checks,
    /// Relative to the results folder, sorted.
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
    /// The path of the page.
    pub report: PathBuf,
    /// The line that runs the smallest scenario that fails the same, if one was found before.
    pub minimal: Option<String>,
    /// The JSON object, as `run.json` holds it.
    pub json: String,
}

/// Where the results of a scenario go: `<out>/<topic>-<name>`.
pub struct Shelf {
    folder: PathBuf,
}

impl Shelf {
    /// The shelf of a scenario below `out`. Says at once, and not after a long run, when nothing
    /// can be written there.
    pub fn below(out: &Path, name: &str) -> Result<Shelf, Failure> {
        let shelf = Shelf { folder: out.join(folder_name(name)) };
        probe_folder(&shelf.folder).map_err(|error| shelf.unwritable(&error))?;
        let latest = shelf.folder.join("latest");
        if latest::is_foreign(&latest) {
            let kind = if latest.is_dir() { "folder" } else { "file" };
            return Err(Failure::new(
                format!("{} is a {kind}", shown(&latest)),
                "this name is used for the link to the newest results; move it, or choose another --out DIR",
            ));
        }
        Ok(shelf)
    }

    /// Where everything about the scenario goes.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Where the smallest scenario that fails like a run lies, beside the results of that run.
    pub fn minimal(&self, head: &Head) -> PathBuf {
        self.folder.join(self.leaf(head)).join(MINIMAL)
    }

    /// The name of a run's folder: `<seed>-<digest8>`, with `-2` behind it where the same steps were
    /// judged otherwise before, as something else was expected of them.
    fn leaf(&self, head: &Head) -> String {
        let name = format!("{}-{}", head.seed, &head.digest[..8]);
        let is_judged_alike = |leaf: &String| {
            // Without facts it is no other run's.
            let facts = stored::read_facts(&self.folder.join(leaf).join("run.json"));
            facts.map_or(true, |found| {
                (found.verdict, &found.violations, &found.expectations)
                    == (head.verdict, &head.violations, &head.expectations)
            })
        };
        let numbered = (2_u64..).map(|number| format!("{name}-{number}"));
        let mut names = std::iter::once(name.clone()).chain(numbered);
        names.find(is_judged_alike).expect("some number is free")
    }

    /// Writes the results of a run into a folder of its own, and lets `latest` point there.
    /// `reproduce` builds the commands from the path of the minimal scenario, if one is stored.
    pub fn put(
        &self,
        record: &Record,
        drawn: Option<&Drawn>,
        host: Host,
        reproduce: impl FnOnce(Option<&Path>) -> Reproduce,
    ) -> Result<Results, Failure> {
        let leaf = self.leaf(&record.head);
        // What was found by `shrink` belongs to the same run, and stays.
        let minimal = self.folder.join(&leaf).join(MINIMAL);
        let smallest = std::fs::read(&minimal).ok();
        let reproduce = reproduce(smallest.is_some().then_some(&minimal));
        let replay = Replay::of(record);
        let page = rehearsal_reports::report_with(record, &reproduce, &replay);
        let mut files = vec![
            (PAGE, page.into_bytes()),
            (stored::NAME, stored::encode(record, &reproduce, &replay)),
        ];
        if let Some(drawn) = drawn {
            files.push((DRAWN, drawn.text.clone().into_bytes()));
        }
        files.extend(smallest.map(|text| (MINIMAL, text)));
        let mut per_key = Vec::new();
        if let Some(told) = &record.told {
            let written = Written::of_run(told);
            files.push(("history.edn", written.edn().into_bytes()));
            files.push(("history.json", written.json().into_bytes()));
            files.push(("history.jsonl", written.json_lines().into_bytes()));
            per_key = written.by_key();
        }
        // Knossos and elle-cli check a file as one object, so each key also gets its own.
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
        let mut names = BTreeSet::new();
        names.extend(files.iter().map(|(name, _)| *name).chain(["run.json"]));
        let json = json(record, &names, host);
        files.push(("run.json", format!("{json}\n").into_bytes()));
        hold(|| self.write(&leaf, &files)).map_err(|error| self.unwritable(&error))?;
        let report = self.folder.join(leaf).join(PAGE);
        Ok(Results { report, json, minimal: reproduce.minimal })
    }

    /// Writes a page over many runs, with what belongs to it, into the folder `leaf`, and lets
    /// `latest` point there; gives back where the page is.
    pub fn put_page(&self, leaf: &str, files: &[(&str, Vec<u8>)]) -> Result<PathBuf, Failure> {
        hold(|| self.write(leaf, files)).map_err(|error| self.unwritable(&error))?;
        Ok(self.folder.join(leaf).join(PAGE))
    }

    fn write(&self, leaf: &str, files: &[(&str, Vec<u8>)]) -> io::Result<()> {
        let aside = self.folder.join(format!(".{leaf}.tmp-{}", unique()));
        let write_all = || {
            std::fs::create_dir_all(&aside)?;
            for (name, bytes) in files {
                std::fs::write(aside.join(name), bytes)?;
            }
            publish(&aside, &self.folder.join(leaf), files)
        };
        let written = write_all();
        let _ = std::fs::remove_dir_all(&aside);
        written?;
        latest::update(&self.folder, leaf, &format!(".latest.tmp-{}", unique()))
    }

    fn unwritable(&self, error: &io::Error) -> Failure {
        let why = match error.kind() {
            ErrorKind::NotADirectory | ErrorKind::AlreadyExists => {
                "part of the path is not a folder".to_owned()
            }
            _ => why(error),
        };
        Failure::new(
            format!("cannot write results to {}: {why}", shown(&self.folder)),
            "choose another folder with --out DIR",
        )
    }
}

/// `raft/leader-crash` as the name of one folder: whatever the scenario is called, the results stay
/// below the folder the user named.
pub fn folder_name(name: &str) -> String {
    let plain = |c: char| if c.is_alphanumeric() || "-_.+".contains(c) { c } else { '-' };
    let mut folder: String = name.trim_start_matches('.').chars().map(plain).collect();
    let fits = (0..=LONGEST_NAME.min(folder.len())).rev().find(|at| folder.is_char_boundary(*at));
    folder.truncate(fits.unwrap_or(0));
    if folder.is_empty() { "scenario".to_owned() } else { folder }
}

/// The JSON object of a run.
fn json(record: &Record, files: &BTreeSet<&str>, host: Host) -> String {
    let head = &record.head;
    let metrics = head.counters().map(|(name, value)| (name.to_owned().into(), value)).collect();
    let output = Output {
        head: Head { metrics, ..head.clone() },
        headline: head.headline(),
        warnings: head.warnings().iter().map(ToString::to_string).collect(),
        evidence: Checks {
            properties: head.property_checks(),
            expectations: head.expectation_checks(),
        },
        files,
        host,
    };
    serde_json::to_string(&output).expect("a record is plain data")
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
        // An exported history need not contain a marker.
        let checked = match name.starts_with("history.") {
            true => overwrite::check(&path, Kind::History),
            false => overwrite::check_content(&path, bytes),
        };
        checked.map_err(|error| {
            io::Error::other(format!("cannot replace {}: {}", shown(&path), why(&error)))
        })?;
        changed.push(name);
    }
    changed.iter().try_for_each(|name| std::fs::rename(staging.join(name), folder.join(name)))
}

/// The trace as text, when there is a violation to look at: a line per row.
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
        let (kind, address, says) = (row.kind.name(), row.address(), row.display());
        let _ = write!(text, "{at} {node:<8} {kind:<9} {address} {}", clean(&says));
        text.truncate(text.trim_end().len());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_folders_stay_where_they_are() {
        assert_eq!(folder_name("raft/leader-crash"), "raft-leader-crash");
        assert_eq!(folder_name("../../etc/x y"), "-..-etc-x-y");
        assert_eq!(folder_name(".."), "scenario");
        assert_eq!(folder_name("/absolute\\path\n"), "-absolute-path-");
        assert_eq!(folder_name("straße/größe 5µs"), "straße-größe-5µs");
        let long = folder_name(&"ß".repeat(500));
        assert_eq!(long.len(), LONGEST_NAME);
    }
}
