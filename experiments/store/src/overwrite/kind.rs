//! Recognizes the files that rehearsal writes by their content, including those of earlier releases.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read as _};
use std::path::Path;

use rehearsal_sim::time::Span;

/// Number of leading bytes that identify a file.
const PREFIX: u16 = u16::MAX;
/// Maximum size of a [`Kind::Document`], in bytes.
const MAX_DOCUMENT: u64 = 64 << 20;

/// A kind of output file.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Kind {
    /// An HTML page.
    Page,
    /// An exported SVG plot.
    Chart,
    /// A JUnit XML report.
    JUnit,
    /// A trace in any format.
    Trace,
    /// A scenario or script that reproduces a violation.
    Counterexample,
    /// The scenario that a swarm generated for one seed.
    GeneratedScenario,
    /// An exported operation history.
    History,
    /// A compressed run record, or compressed plots.
    Record,
    /// `run.json`, `matrix.json` or `compare.json`.
    Summary,
    /// `sweep.json`.
    Sweep,
    /// The Markdown table of `hunt`.
    HuntTable,
    /// The JSON data of `hunt`.
    HuntData,
    /// A manual page.
    Manual,
    /// Grades as CSV.
    GradeTable,
    /// Grades in Gradescope's JSON format.
    Gradescope,
    /// A starter scenario. It is meant to be edited, so it is never replaced.
    Starter,
    /// UTF-8 text in which only marked sections are rewritten.
    Document,
}

impl Kind {
    /// The kind of an output that is about to be written.
    pub(super) fn of(bytes: &[u8]) -> Option<Kind> {
        let prefix = &bytes[..bytes.len().min(PREFIX.into())];
        let recognizable = [
            Kind::Page,
            Kind::Chart,
            Kind::JUnit,
            Kind::Trace,
            Kind::Counterexample,
            Kind::GeneratedScenario,
            Kind::Record,
            Kind::Sweep,
            Kind::Summary,
            Kind::History,
            Kind::HuntTable,
            Kind::HuntData,
            Kind::Manual,
            Kind::Gradescope,
        ];
        recognizable.into_iter().find(|kind| kind.matches(prefix))
    }

    /// Whether `path` is missing, empty, a device, a pipe or an earlier output of this kind.
    pub fn may_replace(self, path: &Path) -> io::Result<bool> {
        let Ok(found) = path.metadata() else { return Ok(true) };
        if found.is_dir() {
            return Err(ErrorKind::IsADirectory.into());
        }
        if !found.is_file() || found.len() == 0 {
            return Ok(true);
        }
        if let Kind::Document = self {
            return Ok(found.len() <= MAX_DOCUMENT && String::from_utf8(fs::read(path)?).is_ok());
        }
        let mut prefix = Vec::new();
        File::open(path)?.take(PREFIX.into()).read_to_end(&mut prefix)?;
        Ok(self.matches(&prefix))
    }

    /// Returns the reason why [`Kind::may_replace`] refuses a file, for an error message.
    pub(super) fn mismatch(self) -> String {
        let noun = match self {
            Kind::Page => "an HTML report",
            Kind::Chart => "a chart",
            Kind::JUnit => "a JUnit report",
            Kind::Trace => "a trace",
            Kind::Counterexample => "a counterexample",
            Kind::GeneratedScenario => "a generated scenario",
            Kind::History => "a history",
            Kind::Record => "a run record",
            Kind::Summary => "a result summary",
            Kind::Sweep => "a sweep summary",
            Kind::HuntTable | Kind::HuntData => "a hunt report",
            Kind::GradeTable | Kind::Gradescope => "a grade report",
            Kind::Manual => "a manual page",
            Kind::Starter => return "the file already exists".to_owned(),
            Kind::Document => {
                return format!("it is not UTF-8 text of at most {} MiB", MAX_DOCUMENT >> 20);
            }
        };
        format!("it is not {noun} written by rehearsal")
    }

    fn matches(self, prefix: &[u8]) -> bool {
        let text = &*String::from_utf8_lossy(prefix);
        let first_line = text.lines().next().unwrap_or_default();
        match self {
            Kind::Page => text.starts_with("<!DOCTYPE html>") && rehearsal_reports::is_page(prefix),
            Kind::Chart => text.starts_with(
                r#"<svg xmlns="http://www.w3.org/2000/svg" class="chart" role="img" aria-label="#,
            ),
            Kind::JUnit => text
                .lines()
                .nth(1)
                .is_some_and(|root| root.starts_with(r#"<testsuites name="rehearsal "#)),
            Kind::Trace => is_trace(text),
            Kind::Counterexample => {
                let titles = [": a counterexample to ", " is violated\""];
                let has_title = titles.iter().any(|title| text.contains(title));
                (text.starts_with("# A counterexample: ") && has_title)
                    || text.starts_with("# The graded run, with seed ")
                    || (text.starts_with("# The smallest ")
                        && first_line.ends_with(" was interrupted."))
            }
            Kind::GeneratedScenario => {
                text.starts_with("# ")
                    && [" for seed ", ": profile "].iter().all(|part| first_line.contains(part))
            }
            Kind::History => text.starts_with(['{', '[']) && text.contains("rehearsal-history"),
            // A gzip header without a file name, a time or an operating system.
            Kind::Record => matches!(prefix, [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, _, 0xff, ..]),
            Kind::Summary => has_keys(text, &["version", "verdict", "scenario", "title"]),
            Kind::Sweep => has_keys(text, &["scenario", "protocol", "fingerprint", "seeds"]),
            Kind::HuntTable => {
                matches!(first_line, "# Planted bugs" | "# Planted bugs: guided search")
                    && text.contains("\n| bug | hunted with |")
            }
            Kind::HuntData => has_keys(text, &["version", "seeds", "until_found", "rows"]),
            Kind::Manual => {
                let is_title =
                    |line: &str| line.starts_with(".TH ") && line.contains(" \"rehearsal ");
                text.starts_with(".ie ") && text.lines().any(is_title)
            }
            Kind::GradeTable => {
                first_line.starts_with("student,")
                    && first_line.trim_end_matches(",notes").ends_with(",score,max_score,verdict")
            }
            Kind::Gradescope => text.starts_with(r#"{"extra_data":{"grader":"rehearsal""#),
            Kind::Starter | Kind::Document => false,
        }
    }
}

fn has_keys(json: &str, keys: &[&str]) -> bool {
    json.starts_with('{') && keys.iter().all(|key| json.contains(&format!("\"{key}\":")))
}

fn is_trace(text: &str) -> bool {
    let (first, second) = (text.lines().next().unwrap_or_default(), text.lines().nth(1));
    let is_row = |line: &str| {
        let time = line.split_whitespace().next().unwrap_or_default();
        let has_micros = time.split_once('.').is_some_and(|(_, fraction)| fraction.len() > 6);
        has_micros && Span::parse(time).is_ok()
    };
    let columns =
        first.starts_with("        time") && second.map_or(first.trim() == "time", is_row);
    let jsonl = first.starts_with(r#"{"id":"#) && has_keys(first, &["at_ns", "peer", "cause"]);
    let chrome = first == r#"{"displayTimeUnit":"ns","traceEvents":["#
        && second.is_some_and(|process| process.contains(" seed "));
    let shiviz = first.starts_with("(?<event>") && text.lines().nth(2).is_none_or(is_row);
    let stored = (is_row(first) && first.contains(" boot "))
        || (first.starts_with("# ") && first.contains("; kept: "));
    columns || jsonl || chrome || shiviz || stored
}
