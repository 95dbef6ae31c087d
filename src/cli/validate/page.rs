//! `validation.md`: a section for each topic, with tables and pictures.
//!
//! Topics and checks stand between marks, and only what stands there is written again: checks that did
//! not run, and what people wrote, stay as they are.

use std::path::Path;

use rehearsal_experiments::validate::{Row, Verdict, figure};
use rehearsal_reports::agreement::{self, Agreement, Expected, Measured};
use rehearsal_reports::distribution::{self, Distribution, Shares};
use rehearsal_scenarios::validation::{Check, Formula, Plot};

use crate::cli::print::grouped;
use crate::cli::{Failure, results};

const FILE: &str = "validation.md";
/// The folder of the pictures, beside the page.
const PICTURES: &str = "images/validation";

/// Writes what came of a check into the section of its topic, and its picture.
pub(super) fn write(folder: &Path, check: &Check, verdict: &Verdict) -> Result<(), Failure> {
    let path = folder.join(FILE);
    let page = std::fs::read_to_string(&path).unwrap_or_else(|_| "# Validation\n".to_owned());
    let pictures = folder.join(PICTURES);
    std::fs::create_dir_all(&pictures).map_err(|error| {
        let place = results::shown(&pictures);
        Failure::new(format!("can not make {place}: {error}"), "choose another folder with --out")
    })?;
    let (topic, name) = (&check.topic, &check.name);
    let mut text = chapter(check, verdict);
    if let Some(svg) = picture(check, verdict) {
        let file = format!("{topic}-{name}.svg");
        results::put_file(&pictures.join(&file), svg)?;
        text += &format!("\n![{}]({PICTURES}/{file})\n", check.title);
    }
    let heading = || format!("## Checks: {topic}\n\n`rehearsal validate {topic}` runs them.");
    let section = marked(&page, topic).map_or_else(heading, str::to_owned);
    let section = replaced(&section, &format!("{topic}/{name}"), &text);
    results::put_file(&path, replaced(&page, topic, &section))
}

/// The marks around what is written about something.
fn marks(of: &str) -> [String; 2] {
    ["begin", "end"].map(|word| format!("<!-- {word} {of}: written by rehearsal validate -->"))
}

/// What stands between the marks.
fn marked<'p>(page: &'p str, of: &str) -> Option<&'p str> {
    let [begin, end] = marks(of);
    let (_, rest) = page.split_once(&begin)?;
    rest.split_once(&end).map(|(text, _)| text.trim())
}

/// The page with another text between the marks, or with marks and text at its end.
fn replaced(page: &str, of: &str, text: &str) -> String {
    let [begin, end] = marks(of);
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
    text += "\n| | point | measure | expected | measured, 99 % | band | runs | events |\n";
    text += "|---|---|---|---|---|---|---:|---:|\n";
    for point in &verdict.points {
        for row in &point.expects {
            let mark = if row.holds { "✓" } else { "✗" };
            let cells = [
                mark.to_owned(),
                point.name.clone(),
                row.name.clone(),
                row.expected.clone(),
                row.measured.clone(),
                row.band.clone(),
                grouped(point.runs),
                grouped(point.events),
            ];
            let cells = cells.map(|cell| cell.replace('|', "\\|"));
            text += &format!("| {} |\n", cells.join(" | "));
        }
    }
    text
}

/// What was measured over what was expected, where the check says along what; or else the
/// distributions, where there are some.
fn picture(check: &Check, verdict: &Verdict) -> Option<String> {
    let Some(Plot { along: by, lines: split }) = &check.plot else {
        return distributions(check, verdict);
    };
    let mut lines: Vec<Expected> = Vec::new();
    for (point, judged) in check.points.iter().zip(&verdict.points) {
        let of = |formula: &Formula| formula.value(&|name| point.with.get(name).copied());
        let name = split
            .as_ref()
            .map(|split| format!("{} {}", split.text(), figure(of(split).unwrap_or(0.0), false)));
        let name = name.unwrap_or_default();
        let Some((at, point)) = of(by).zip(judged.expects.first().and_then(measured)) else {
            continue;
        };
        let point = Measured { at, ..point };
        match lines.iter_mut().find(|line| line.name == name) {
            Some(line) => line.points.push(point),
            None => lines.push(Expected { name, points: vec![point] }),
        }
    }
    lines.iter_mut().for_each(|line| line.points.sort_by(|a, b| a.at.total_cmp(&b.at)));
    let measure = verdict.points.first()?.expects.first()?.name.clone();
    let (about, along) = (check.title.clone(), by.text().to_owned());
    agreement::draw(&Agreement { about, along, measure, lines })
}

fn distributions(check: &Check, verdict: &Verdict) -> Option<String> {
    let rows = verdict.points.iter().flat_map(|point| {
        let rows = point.expects.iter().filter(|row| !row.drawn.is_empty());
        rows.map(|row| (point.name.clone(), row))
    });
    let rows: Vec<(String, &Row)> = rows.collect();
    let (_, first) = rows.first()?;
    let line = |(name, row): &(String, &Row)| Shares {
        name: name.clone(),
        measured: row.drawn.clone(),
        expected: row.curve.iter().map(|(share, value, _)| (*value, *share)).collect(),
    };
    // Times and counts do not stand on one axis.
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
    fn only_what_ran_is_replaced() {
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
        assert_eq!(put(&page, "raft", "raft/r1", "new"), page, "nothing is new");
    }
}
