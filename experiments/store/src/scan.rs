//! Scans a results folder recursively to build its index.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::{counted, describe_io_error, display_path, escape_controls};
use rehearsal_reports::index::{Index, Page, Run, ScenarioResults, Sweep, Unreadable};
use rehearsal_sim::sort::CompactSort;
use serde_json::Value;

use crate::files::is_stdout;
use crate::{latest, record_file};

/// Maximum depth of the scan.
const MAX_DEPTH: usize = 8;
/// Maximum number of folders to scan. A larger tree is probably not a results folder.
const MAX_FOLDERS: usize = 200_000;
/// Maximum size of the summary of a sweep, matrix or comparison, in bytes.
const MAX_SUMMARY: u64 = 64 << 20;
/// The name prefixes of matrix and comparison folders.
const PAGE_PREFIXES: [&str; 3] = ["matrix-", "compare-", "curve-"];
/// The name prefix of sweep folders.
const SWEEP_PREFIX: &str = "sweep-";

/// Indexes all results under `folder`. `base` is the relative URL from the index page to that
/// folder.
pub fn build_index(folder: &Path, base: &str) -> Result<Index, Failure> {
    let mut scanner = Scanner { root: folder, base, shelves: BTreeMap::new(), errors: Vec::new() };
    scanner.walk()?;
    Ok(Index { shelves: scanner.shelves.into_values().collect(), unreadable: scanner.errors })
}

/// A folder's subfolders, and which result files it contains.
#[derive(Default)]
struct Listing {
    folders: Vec<PathBuf>,
    has_record: bool,
    has_summary: bool,
    has_report: bool,
    has_sweep: bool,
}

impl Listing {
    /// Lists a folder. Symbolic links are skipped so that no result is found twice. Hidden folders
    /// are skipped because they hold unfinished writes.
    fn of(folder: &Path) -> io::Result<Listing> {
        let mut listing = Listing::default();
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let name = entry.file_name();
            let kind = entry.file_type()?;
            if kind.is_dir() && !name.as_encoded_bytes().starts_with(b".") {
                listing.folders.push(entry.path());
            } else if kind.is_file() {
                listing.has_record |= name == record_file::NAME;
                listing.has_summary |= name == "run.json";
                listing.has_report |= name == "report.html";
                listing.has_sweep |= name == "sweep.json";
            }
        }
        listing.folders.compact_sort();
        Ok(listing)
    }
}

struct Scanner<'a> {
    root: &'a Path,
    base: &'a str,
    shelves: BTreeMap<PathBuf, ScenarioResults>,
    errors: Vec<Unreadable>,
}

impl Scanner<'_> {
    fn walk(&mut self) -> Result<(), Failure> {
        let mut open = vec![(self.root.to_owned(), 0)];
        let mut count = 0_usize;
        while let Some((folder, depth)) = open.pop() {
            count += 1;
            if count > MAX_FOLDERS {
                return Err(Failure::new(
                    format!("{} has more than {MAX_FOLDERS} subfolders", display_path(self.root)),
                    "pass the output folder of `run`",
                ));
            }
            let listing = match Listing::of(&folder) {
                Ok(listing) => listing,
                Err(error) => {
                    self.unreadable(&folder, describe_io_error(&error));
                    continue;
                }
            };
            if !self.add_folder(&folder, &listing) && depth < MAX_DEPTH {
                open.extend(listing.folders.into_iter().map(|inner| (inner, depth + 1)));
            }
        }
        Ok(())
    }

    /// Adds a folder's results to the index. Returns `true` for the folder of a single run, whose
    /// subfolders need no scan.
    fn add_folder(&mut self, folder: &Path, listing: &Listing) -> bool {
        let name = folder.file_name().unwrap_or_default();
        if has_prefix(name, SWEEP_PREFIX) {
            if listing.has_sweep {
                self.sweep(folder, listing);
            }
        } else if let Some(kind) = PAGE_PREFIXES.iter().find(|start| has_prefix(name, start)) {
            if listing.has_report {
                self.page(folder, kind.trim_end_matches('-'));
            }
        } else if listing.has_record || listing.has_summary {
            self.run(folder, listing);
            return true;
        }
        false
    }

    fn run(&mut self, folder: &Path, listing: &Listing) {
        let (file, read) = if listing.has_record {
            let file = folder.join(record_file::NAME);
            let read = record_file::read_summary(&file).map(|summary| {
                let run = summary.reproduce.run.clone();
                (summary.into_head(), run)
            });
            (file, read)
        } else {
            let file = folder.join("run.json");
            let read = record_file::read_run_json(&file).map(|head| (head, String::new()));
            (file, read)
        };
        match read {
            Err(error) => self.unreadable(&file, error.why),
            Ok((head, reproduce)) => {
                let run = Run {
                    folder: self.name(folder),
                    report: listing.has_report.then(|| self.link(folder, "report.html")),
                    head,
                    reproduce,
                    is_latest: latest::points_to(folder),
                };
                self.scenario_of(folder).runs.push(run);
            }
        }
    }

    fn sweep(&mut self, folder: &Path, listing: &Listing) {
        let file = folder.join("sweep.json");
        let numbers = match read_json(&file) {
            Ok(numbers) => numbers,
            Err(why) => return self.unreadable(&file, why),
        };
        let page = if listing.has_report { "report.html" } else { "sweep.json" };
        let count = |key: &str| numbers.get(key).and_then(Value::as_u64);
        let sweep = Sweep {
            folder: self.name(folder),
            link: self.link(folder, page),
            scenario: numbers.get("scenario").and_then(Value::as_str).unwrap_or("").to_owned(),
            seeds: numbers.get("seeds").map(seeds).unwrap_or_default(),
            passed: count("passed"),
            failed: count("failed"),
            inconclusive: count("inconclusive"),
        };
        self.scenario_of(folder).sweeps.push(sweep);
    }

    /// Adds a matrix or comparison page, with details from the JSON summary beside it. The page is
    /// linked even if that summary is missing.
    fn page(&mut self, folder: &Path, kind: &str) {
        let file = folder.join(format!("{kind}.json"));
        let mut page = Page {
            folder: self.name(folder),
            link: self.link(folder, "report.html"),
            ..Page::default()
        };
        match file.is_file().then(|| read_json(&file)) {
            None => {}
            Some(Err(why)) => self.unreadable(&file, why),
            Some(Ok(summary)) if kind != "compare" => matrix(&mut page, &summary),
            Some(Ok(summary)) => candidates(&mut page, &summary),
        }
        self.scenario_of(folder).pages.push(page);
    }

    fn unreadable(&mut self, file: &Path, why: String) {
        self.errors.push(Unreadable { file: self.name(file), why });
    }

    /// Returns the results of the scenario that `folder` belongs to. The scenario's folder is the
    /// nearest ancestor that is not a sweep, matrix or comparison.
    fn scenario_of(&mut self, folder: &Path) -> &mut ScenarioResults {
        let inside = |folder: &Path| {
            let name = folder.file_name().unwrap_or_default();
            PAGE_PREFIXES.iter().chain([&SWEEP_PREFIX]).any(|start| has_prefix(name, start))
        };
        let mut place = folder.strip_prefix(self.root).unwrap_or(folder).parent();
        while let Some(parent) = place.filter(|place| inside(place)) {
            place = parent.parent();
        }
        let place = place.unwrap_or(Path::new("")).to_owned();
        let name = place.display().to_string();
        self.shelves
            .entry(place)
            .or_insert_with(|| ScenarioResults { folder: name, ..ScenarioResults::default() })
    }

    /// Formats `path` relative to the scanned folder, for display.
    fn name(&self, path: &Path) -> String {
        let below = path.strip_prefix(self.root).unwrap_or(path);
        if below.as_os_str().is_empty() { ".".to_owned() } else { below.display().to_string() }
    }

    fn link(&self, folder: &Path, file: &str) -> String {
        let below = folder.strip_prefix(self.root).unwrap_or(folder).join(file);
        let parts: Vec<String> =
            below.components().map(|part| percent_encode(part.as_os_str())).collect();
        format!("{}{}", self.base, parts.join("/"))
    }
}

fn has_prefix(name: &OsStr, start: &str) -> bool {
    name.as_encoded_bytes().starts_with(start.as_bytes())
}

/// Returns the relative URL from the page `file` to `folder`, such as `../results/`.
pub fn link_prefix(file: &Path, folder: &Path) -> Result<String, Failure> {
    if is_stdout(file) {
        return Ok(String::new());
    }
    let parent = file.parent().filter(|parent| !parent.as_os_str().is_empty());
    let from = parent.unwrap_or(Path::new(".")).canonicalize().map_err(|error| {
        Failure::new(
            format!("cannot write {}: {}", display_path(file), describe_io_error(&error)),
            "create its folder first, or choose another --out FILE",
        )
    })?;
    let to = folder.canonicalize().map_err(|error| {
        Failure::new(
            format!("cannot read {}: {}", display_path(folder), describe_io_error(&error)),
            "pass another folder",
        )
    })?;
    relative(&from, &to).ok_or_else(|| {
        Failure::new(
            format!(
                "there is no relative path from {} to {}",
                display_path(&from),
                display_path(&to)
            ),
            "choose an --out FILE on the same drive",
        )
    })
}

/// Returns the relative URL between two absolute folder paths, or `None` if they are on different
/// drives.
fn relative(from: &Path, to: &Path) -> Option<String> {
    let (from, to): (Vec<Component>, Vec<Component>) =
        (from.components().collect(), to.components().collect());
    let shared = from.iter().zip(&to).take_while(|(a, b)| a == b).count();
    let absolute =
        |parts: &[Component]| parts.iter().any(|part| !matches!(part, Component::Normal(_)));
    if absolute(&from[shared..]) || absolute(&to[shared..]) {
        return None;
    }
    let mut link = "../".repeat(from.len() - shared);
    for part in &to[shared..] {
        link += &percent_encode(part.as_os_str());
        link.push('/');
    }
    Some(link)
}

/// Percent-encodes a file name as a URL path segment.
fn percent_encode(name: &OsStr) -> String {
    let mut link = String::new();
    for byte in name.as_encoded_bytes() {
        if byte.is_ascii_alphanumeric() || b"-_.~".contains(byte) {
            link.push(char::from(*byte));
        } else {
            link += &format!("%{byte:02X}");
        }
    }
    link
}

fn read_json(file: &Path) -> Result<serde_json::Map<String, Value>, String> {
    let text = rehearsal_scenarios::text::read_file(file, MAX_SUMMARY)
        .map_err(|error| describe_io_error(&error))?;
    match serde_json::from_str(&text) {
        Ok(Value::Object(numbers)) => Ok(numbers),
        Ok(_) => Err("it is not a JSON object".to_owned()),
        Err(error) => Err(format!("it is not valid JSON: {}", escape_controls(&error.to_string()))),
    }
}

/// Fills in an index entry from `matrix.json` or `curve.json`.
fn matrix(page: &mut Page, summary: &serde_json::Map<String, Value>) {
    let points: Vec<&Value> =
        summary.get("points").and_then(Value::as_array).into_iter().flatten().collect();
    let axes = summary.get("axes").and_then(Value::as_array).into_iter().flatten();
    let keys: Vec<&str> = axes.filter_map(|axis| axis.get("key")?.as_str()).collect();
    page.scenario = summary.get("scenario").and_then(Value::as_str).unwrap_or("").to_owned();
    page.seeds = summary.get("seeds").map(seeds).unwrap_or_default();
    if !keys.is_empty() {
        page.what = format!("{}: {}", counted(points.len() as u64, "point"), keys.join(", "));
    }
    if let Some(curves) = summary.get("curves").and_then(Value::as_array) {
        page.what = counted(curves.len() as u64, "capacity curve");
    }
    sum_verdicts(page, &points);
}

/// Fills in an index entry from `compare.json`.
fn candidates(page: &mut Page, summary: &serde_json::Map<String, Value>) {
    let sides: Vec<&Value> = ["a", "b"].iter().filter_map(|side| summary.get(*side)).collect();
    let names = |key: &str| -> Vec<&str> {
        sides.iter().filter_map(|side| side.get(key)?.as_str()).collect()
    };
    page.seeds = summary.get("seeds").map(seeds).unwrap_or_default();
    page.what = names("name").join(" vs. ");
    let mut scenarios = names("scenario");
    scenarios.dedup();
    page.scenario = scenarios.join(" vs. ");
    sum_verdicts(page, &sides);
}

/// Sums the verdict counts of all variants.
fn sum_verdicts(page: &mut Page, variants: &[&Value]) {
    let sum = |key: &str| {
        let counts: Option<Vec<u64>> =
            variants.iter().map(|variant| variant.get(key)?.as_u64()).collect();
        let counts = counts.filter(|counts| !counts.is_empty())?;
        Some(counts.into_iter().fold(0, u64::saturating_add))
    };
    (page.passed, page.failed) = (sum("passed"), sum("failed"));
    page.inconclusive = sum("inconclusive");
}

/// Formats a JSON seed range: `[0, 200]` becomes `0..200`. Strings and single seeds are unchanged.
fn seeds(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(seed) => seed.to_string(),
        Value::Array(ends) if ends.len() == 2 && ends.iter().all(Value::is_u64) => {
            format!("{}..{}", ends[0], ends[1])
        }
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_urls_between_folders() {
        let url = |from: &str, to: &str| relative(Path::new(from), Path::new(to)).unwrap();
        assert_eq!(url("/a/b", "/a/b"), "");
        assert_eq!(url("/a", "/a/b c/d"), "b%20c/d/");
        assert_eq!(url("/a/x/y", "/a/b"), "../../b/");
        assert_eq!(relative(Path::new("a"), Path::new("/a")), None);
    }

    #[test]
    fn special_characters_are_percent_encoded() {
        assert_eq!(percent_encode(OsStr::new("raft-leader-crash")), "raft-leader-crash");
        assert_eq!(percent_encode(OsStr::new("a b#c?d%é")), "a%20b%23c%3Fd%25%C3%A9");
    }

    #[test]
    fn a_malformed_summary_leaves_the_entry_empty() {
        for odd in [serde_json::json!({}), serde_json::json!({"points": 3, "a": {"passed": -1}})] {
            let (mut one, mut other) = (Page::default(), Page::default());
            matrix(&mut one, odd.as_object().unwrap());
            candidates(&mut other, odd.as_object().unwrap());
            assert_eq!((one, other), (Page::default(), Page::default()), "{odd}");
        }
    }

    #[test]
    fn seeds_read_like_those_of_the_command_line() {
        assert_eq!(seeds(&serde_json::json!([0, 200])), "0..200");
        assert_eq!(seeds(&serde_json::json!("5..=7")), "5..=7");
        assert_eq!(seeds(&serde_json::json!(4)), "4");
        for odd in [serde_json::json!([1]), serde_json::json!(null), serde_json::json!([1, "x"])] {
            assert_eq!(seeds(&odd), "");
        }
    }
}
