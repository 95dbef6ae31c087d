//! Writes `validation.md`, which has a section of tables and plots for each topic.
//!
//! Only the text between a check's markers is replaced. Other checks and hand-written text are
//! kept.

use std::path::Path;

use rehearsal_experiments::validate::{Method, Row, Verdict, figure};
use rehearsal_reports::agreement::{self, Agreement, Expected, Measured};
use rehearsal_reports::distribution::{self, Cdf, Distribution};
use rehearsal_scenarios::validation::{Check, Formula, Plot};
use rehearsal_sim::sort::CompactSort;

use super::table;
use crate::cli::print::grouped;
use crate::cli::{Failure, results};

const FILE: &str = "validation.md";
const MAX_PAGE_BYTES: u64 = 64 << 20;
/// The folder of the plots, relative to the page.
const PLOTS_FOLDER: &str = "images/validation";

/// Writes a check's table and plot into the section of its topic.
pub(super) fn write(folder: &Path, check: &Check, verdict: &Verdict) -> Result<(), Failure> {
    let path = folder.join(FILE);
    let page = match rehearsal_scenarios::text::read_file(&path, MAX_PAGE_BYTES) {
        Ok(page) => page,
        Err(_) if !path.exists() => "# Validation\n".to_owned(),
        Err(error) => {
            let message = format!("cannot read {}: {error}", results::display_path(&path));
            return Err(Failure::new(message, "choose another folder with --out"));
        }
    };
    let pictures = folder.join(PLOTS_FOLDER);
    std::fs::create_dir_all(&pictures).map_err(|error| {
        let place = results::display_path(&pictures);
        Failure::new(format!("cannot create {place}: {error}"), "choose another folder with --out")
    })?;
    let (topic, name) = (&check.topic, &check.name);
    let mut text = chapter(check, verdict);
    if let Some(svg) = picture(check, verdict) {
        let file = format!("{topic}-{name}.svg");
        results::put_file(&pictures.join(&file), svg)?;
        text +=
            &format!("\n![{}]({PLOTS_FOLDER}/{file})\n", check.title.replace(['<', '[', ']'], " "));
    }
    let heading = || format!("## Checks: {topic}\n\n`rehearsal validate {topic}` runs them.");
    let section = marked(&page, topic).map_or_else(heading, str::to_owned);
    let section = replaced(&section, &format!("{topic}/{name}"), &text);
    results::put_file(&path, replaced(&page, topic, &section))
}

/// The markers around a generated section.
fn markers(of: &str) -> [String; 2] {
    ["begin", "end"].map(|word| format!("<!-- {word} {of}: written by rehearsal validate -->"))
}

/// The text between the markers of the section `of`, if the page has them.
fn marked<'p>(page: &'p str, of: &str) -> Option<&'p str> {
    let [begin, end] = markers(of);
    let (_, rest) = page.split_once(&begin)?;
    rest.split_once(&end).map(|(text, _)| text.trim())
}

/// Replaces a section, or appends it if it is missing.
fn replaced(page: &str, of: &str, text: &str) -> String {
    let [begin, end] = markers(of);
    let text = format!("{begin}\n{}\n{end}", text.trim());
    let place = page.find(&begin).zip(page.find(&end)).filter(|(from, to)| from < to);
    match place {
        Some((from, to)) => format!("{}{text}{}", &page[..from], &page[to + end.len()..]),
        None => format!("{}\n\n{text}\n", page.trim_end()),
    }
}

fn chapter(check: &Check, verdict: &Verdict) -> String {
    let holds = if verdict.holds { "" } else { " (does not hold)" };
    let mut text = format!(
        "\n### {}: {}{holds}\n\nSource: {}.\n",
        check.id,
        check.title,
        check.source.trim_end_matches('.')
    );
    if !check.conventions.is_empty() {
        text += &format!("{}\n", check.conventions.trim());
    }
    text.push('\n');
    for note in table::notes(verdict) {
        text += &format!("- {note}\n");
    }
    text += "\n| | point | measure | expected | measured, 99 % | band | method | runs | events |\n";
    text += "|---|---|---|---|---|---|---|---:|---:|\n";
    for point in &verdict.points {
        for row in &point.expects {
            let mark = if row.holds { "✓" } else { "✗" };
            let events = if row.method == Method::Simulator {
                grouped(point.events)
            } else {
                "-".to_owned()
            };
            let cells = table::cells(point, row).map(|cell| cell.replace('|', "\\|"));
            text += &format!("| {mark} | {} | {events} |\n", cells.join(" | "));
        }
    }
    // Text from a check file must not open an HTML tag or forge a section marker.
    text.replace('<', "&lt;")
}

/// Plots measured against expected values if the check has a `[plot]`, and otherwise its distributions.
fn picture(check: &Check, verdict: &Verdict) -> Option<String> {
    let Some(Plot { along: by, lines: split }) = &check.plot else {
        return distributions(check, verdict);
    };
    let mut lines: Vec<Expected> = Vec::new();
    for (point, result) in check.points.iter().zip(&verdict.points) {
        let of = |formula: &Formula| formula.value(&|name| point.with.get(name).copied());
        let name = split
            .as_ref()
            .map(|split| format!("{} {}", split.text(), figure(of(split).unwrap_or(0.0), false)));
        let name = name.unwrap_or_default();
        let Some((at, point)) = of(by).zip(result.expects.first().and_then(measured)) else {
            continue;
        };
        let point = Measured { at, ..point };
        match lines.iter_mut().find(|line| line.name == name) {
            Some(line) => line.points.push(point),
            None => lines.push(Expected { name, points: vec![point] }),
        }
    }
    for line in &mut lines {
        line.points.compact_sort_by(|a, b| a.at.total_cmp(&b.at));
    }
    let measure = verdict.points.first()?.expects.first()?.name.clone();
    let (about, along) = (check.title.clone(), by.text().to_owned());
    agreement::draw(&Agreement { about, along, measure, lines })
}

fn distributions(check: &Check, verdict: &Verdict) -> Option<String> {
    let rows = verdict.points.iter().flat_map(|point| {
        let rows = point.expects.iter().filter(|row| !row.empirical_cdf.is_empty());
        rows.map(|row| (point.name.clone(), row))
    });
    let rows: Vec<(String, &Row)> = rows.collect();
    let (_, first) = rows.first()?;
    let line = |(name, row): &(String, &Row)| Cdf {
        name: name.clone(),
        measured: row.empirical_cdf.clone(),
        expected: row.curve.iter().map(|(share, value, _)| (*value, *share)).collect(),
    };
    // Durations and counts cannot share an axis.
    let alike = rows.iter().filter(|(_, row)| row.is_span == first.is_span);
    distribution::draw(&Distribution {
        about: check.title.clone(),
        measure: first.name.clone(),
        is_span: first.is_span,
        lines: alike.map(line).collect(),
    })
}

fn measured(row: &Row) -> Option<Measured> {
    let interval = [row.low?, row.high?];
    Some(Measured { at: 0.0, expected: row.value?, found: row.estimate?, interval })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_sections_of_the_checks_that_ran_are_replaced() {
        let put = |page: &str, topic: &str, check: &str, text: &str| {
            let section = marked(page, topic).unwrap_or("heading").to_owned();
            replaced(page, topic, &replaced(&section, check, text))
        };
        let page = put("# Title\n\nBy hand.\n", "raft", "raft/r1", "old");
        let page = put(&page, "raft", "raft/r2", "second");
        let page = put(&page, "paxos", "paxos/p1", "other");
        let page = put(&page, "raft", "raft/r1", "new");
        assert!(page.starts_with("# Title\n\nBy hand.\n\n<!-- begin raft: "), "{page}");
        let places = ["heading", "new", "second", "heading", "other"];
        let mut rest = page.as_str();
        for text in places {
            rest = rest.split_once(text).unwrap_or_else(|| panic!("{text}: {page}")).1;
        }
        assert!(!page.contains("old"), "{page}");
        assert_eq!(put(&page, "raft", "raft/r1", "new"), page, "rewriting is idempotent");
    }
}
