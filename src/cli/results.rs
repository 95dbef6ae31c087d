//! The folder of a run's results: written aside, then renamed, so that nothing half-written is ever
//! found under its name.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use rehearsal_experiments::files::sync_folder_of;
use rehearsal_experiments::host::Host;
pub(crate) use rehearsal_experiments::text::shown;
use rehearsal_reports::{Replay, Reproduce};
use rehearsal_scenarios::Drawn;
use rehearsal_sim::record::{Check, Head, Record};
use serde::Serialize;

use super::overwrite::{self, Kind};
use super::{Failure, interrupt, latest, options, say, stored, trace};
use crate::formats::Written;

/// The most keys for which `--history` writes a history per key.
const MAX_KEY_HISTORIES: usize = 1_000;
/// The page in each result folder.
pub(crate) const PAGE: &str = "report.html";
/// The scenario that a swarm drew, as a file that can be run.
pub(crate) const DRAWN: &str = "drawn.toml";
/// The smallest scenario that fails like a run, as a file that can be run.
pub(crate) const MINIMAL: &str = "minimal.toml";
/// The longest name of a folder, in bytes; systems allow 255.
const LONGEST_NAME: usize = 120;

/// The one JSON object that `--json` prints and `run.json` holds.
#[derive(Serialize)]
pub(crate) struct Output<'a> {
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
pub(crate) struct Results {
    pub(crate) report: PathBuf,
    /// The line that runs the smallest scenario that fails the same, if one was found before.
    pub(crate) minimal: Option<String>,
    /// The JSON object, as `run.json` holds it.
    pub(crate) json: String,
}

/// Where the results of a scenario go: `<out>/<topic>-<name>`.
pub(crate) struct Shelf {
    folder: PathBuf,
}

impl Shelf {
    /// The shelf of a scenario below `out`. Says at once, and not after a long run, when nothing
    /// can be written there.
    pub(crate) fn below(out: &Path, name: &str) -> Result<Shelf, Failure> {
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
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Where the smallest scenario that fails like a run lies, beside the results of that run.
    pub(crate) fn minimal(&self, head: &Head) -> PathBuf {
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
    pub(crate) fn put(
        &self,
        record: &Record,
        drawn: Option<&Drawn>,
        host: Host,
        reproduce: &str,
    ) -> Result<Results, Failure> {
        let leaf = self.leaf(&record.head);
        // What was found by `shrink` belongs to the same run, and stays.
        let minimal = self.folder.join(&leaf).join(MINIMAL);
        let smallest = std::fs::read(&minimal).ok();
        let minimal = smallest.as_ref().map(|_| run_line(&minimal));
        let by_hand = trace::again(reproduce, "replay");
        let reproduce = Reproduce { run: reproduce.to_owned(), minimal, replay: by_hand };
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
        interrupt::hold(|| self.write(&leaf, &files)).map_err(|error| self.unwritable(&error))?;
        let report = self.folder.join(leaf).join(PAGE);
        Ok(Results { report, json, minimal: reproduce.minimal })
    }

    /// Writes a page over many runs, with what belongs to it, into the folder `leaf`, and lets
    /// `latest` point there; gives back where the page is.
    pub(crate) fn put_page(
        &self,
        leaf: &str,
        files: &[(&str, Vec<u8>)],
    ) -> Result<PathBuf, Failure> {
        interrupt::hold(|| self.write(leaf, files)).map_err(|error| self.unwritable(&error))?;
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
            _ => say::why(error),
        };
        Failure::new(
            format!("cannot write results to {}: {why}", shown(&self.folder)),
            "choose another folder with --out DIR",
        )
    }
}

/// `raft/leader-crash` as the name of one folder: whatever the scenario is called, the results stay
/// below the folder the user named.
fn folder_name(name: &str) -> String {
    let plain = |c: char| if c.is_alphanumeric() || "-_.+".contains(c) { c } else { '-' };
    let mut folder: String = name.trim_start_matches('.').chars().map(plain).collect();
    let fits = (0..=LONGEST_NAME.min(folder.len())).rev().find(|at| folder.is_char_boundary(*at));
    folder.truncate(fits.unwrap_or(0));
    if folder.is_empty() { "scenario".to_owned() } else { folder }
}

/// Puts one file in place, all of it or nothing, and for good.
pub(crate) fn put_file(path: &Path, text: impl AsRef<[u8]>) -> Result<(), Failure> {
    if is_stdout(path) {
        return say::out(&String::from_utf8_lossy(text.as_ref()));
    }
    let write = || write_file(path, text.as_ref());
    // A pipe may wait for its reader for ever, and an interrupt must not.
    let written = if replaced(path).is_some() { interrupt::hold(write) } else { write() };
    written.map_err(|error| unwritable_file(path, &error))
}

/// Checks that a folder can be created or written to, without creating it.
pub(crate) fn probe_folder(folder: &Path) -> io::Result<()> {
    let existing = folder.ancestors().find(|folder| folder.symlink_metadata().is_ok());
    let probe = existing.unwrap_or(Path::new(".")).join(format!(".probe.tmp-{}", unique()));
    interrupt::hold(|| std::fs::create_dir(&probe).and_then(|()| std::fs::remove_dir(&probe)))
}

/// Checks in advance that an output of this kind can be written to `path`.
pub(crate) fn probe_output(path: &Path, kind: Kind) -> Result<(), Failure> {
    if !is_stdout(path) {
        overwrite::check(path, kind).map_err(|error| unwritable_file(path, &error))?;
    }
    probe_file(path, &[])
}

/// Fails if writing to `path` would replace one of the inputs.
pub(crate) fn check_not_input(path: &Path, inputs: &[&Path]) -> Result<(), Failure> {
    if replaced(path).is_some() && inputs.iter().any(|input| overwrite::is_same_file(input, path)) {
        return Err(Failure::new(
            format!("{} is an input and would be overwritten", shown(path)),
            "choose another output path",
        ));
    }
    Ok(())
}

/// Checks in advance that `path` is writable and is not one of the inputs.
pub(crate) fn probe_file(path: &Path, inputs: &[&Path]) -> Result<(), Failure> {
    if path.is_dir() {
        return Err(unwritable_file(path, &ErrorKind::IsADirectory.into()));
    }
    let Some(file) = replaced(path) else { return Ok(()) };
    check_not_input(path, inputs)?;
    let aside = aside(&file);
    let probe = || {
        std::fs::File::create_new(&aside)?;
        std::fs::remove_file(&aside)
    };
    interrupt::hold(probe).map_err(|error| unwritable_file(path, &error))
}

/// Whether a path is standard output, which may be a file that others write to as well, or a link to it.
pub(crate) fn is_stdout(path: &Path) -> bool {
    let stdout = Path::new("/dev/stdout");
    path.as_os_str() == "-"
        || path == stdout
        || path.read_link().is_ok_and(|target| target == stdout)
}

/// The file that is replaced when a path is written to: where that is a link, what it leads to.
/// `None` for what is written through: devices, pipes, links that lead to nothing yet.
fn replaced(path: &Path) -> Option<PathBuf> {
    match path.symlink_metadata() {
        _ if is_stdout(path) => None,
        Ok(found) if !found.is_file() => path.canonicalize().ok().filter(|file| file.is_file()),
        _ => Some(path.to_owned()),
    }
}

fn aside(path: &Path) -> PathBuf {
    path.with_file_name(format!(".file.tmp-{}", unique()))
}

fn unwritable_file(path: &Path, error: &io::Error) -> Failure {
    let (why, help) = match error.kind() {
        ErrorKind::NotFound => ("its folder does not exist".to_owned(), "create the folder first"),
        _ => (say::why(error), "choose another output path"),
    };
    Failure::new(format!("cannot write {}: {why}", shown(path)), help)
}

/// The command line that runs a scenario file.
pub(crate) fn run_line(file: &Path) -> String {
    let bin = super::bin::option().map_or_else(String::new, |option| format!(" {option}"));
    format!("{} run {}{bin}", options::program(), options::file(&file.display().to_string()))
}

/// Distinct for every call of every process on this machine.
fn unique() -> String {
    static CALLS: AtomicU64 = AtomicU64::new(0);
    format!("{}-{}", std::process::id(), CALLS.fetch_add(1, Ordering::Relaxed))
}

/// The JSON object of a run.
pub(crate) fn json(record: &Record, files: &BTreeSet<&str>, host: Host) -> String {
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

/// Writes a file atomically and durably, unless that would replace a file of another kind.
pub(crate) fn write_file(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if is_stdout(path) {
        return io::stdout().write_all(bytes);
    }
    let Some(path) = replaced(path) else {
        let through = std::fs::OpenOptions::new().append(true).create(true).open(path);
        return through?.write_all(bytes);
    };
    overwrite::check_content(&path, bytes)?;
    let aside = aside(&path);
    let write = || {
        let mut file = std::fs::File::create_new(&aside)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        std::fs::rename(&aside, &path)
    };
    write().inspect_err(|_| {
        let _ = std::fs::remove_file(&aside);
    })?;
    sync_folder_of(&path)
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
            io::Error::other(format!("cannot replace {}: {}", shown(&path), say::why(&error)))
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
        let (kind, address, says) = (row.kind.name(), row.address(), row.text());
        let _ = write!(text, "{at} {node:<8} {kind:<9} {address} {}", say::clean(&says));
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
