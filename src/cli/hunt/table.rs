//! Formats the results of a hunt as a terminal table, Markdown or JSON.

use rehearsal_experiments::hunt::{Outcome, Row};
use rehearsal_experiments::statistics::{Proportion, Ratio};
use rehearsal_experiments::table;
use rehearsal_sim::record::ViolationKind;
use rehearsal_sim::sort::CompactSort;
use rehearsal_sim::vocabulary::labelled;
use serde::Serialize;

use crate::cli::print;

/// The results of a hunt, with one row per planted bug.
#[derive(Serialize)]
pub(super) struct Table {
    pub(super) version: &'static str,
    /// The start and the exclusive end of the seed range.
    pub(super) seeds: [u64; 2],
    /// Whether the search for each bug stopped at its first detection.
    pub(super) until_found: bool,
    /// The value of `--rare`: the seed up to which the search continued for bugs that `seeds`
    /// missed.
    pub(super) rare: Option<u64>,
    pub(super) rows: Vec<Row>,
}

fn first(row: &Row) -> String {
    row.first_seed.map_or_else(|| "-".to_owned(), |seed| seed.to_string())
}

/// Formats the "caught by" cell: the row's main property, then the other violated properties by
/// descending seed count. The counts are shown only if there are several properties.
fn caught(row: &Row, quote: &str) -> String {
    match row.outcome {
        Outcome::Found => {}
        Outcome::NotFound => return "not found".to_owned(),
        Outcome::NeverReached => return "never reached".to_owned(),
        Outcome::FailsWithoutBug => return "fails without the bug".to_owned(),
    }
    let is_first = |name: &str| row.property.as_deref() == Some(name);
    let mut all: Vec<&(String, u64)> = row.caught_by.iter().collect();
    all.compact_sort_by_key(|(name, seeds)| (!is_first(name), std::cmp::Reverse(*seeds)));
    let count = |seeds: u64| match all.len() {
        1 => String::new(),
        _ => format!(" {}", print::grouped(seeds)),
    };
    let word = |(name, seeds): &&(String, u64)| format!("{quote}{name}{quote}{}", count(*seeds));
    labelled(row.labels, &all.iter().map(word).collect::<Vec<_>>().join(", "))
}

fn kind(row: &Row) -> &'static str {
    match row.kind {
        None => "",
        Some(ViolationKind::Safety) => "safety",
        Some(ViolationKind::Liveness) => "liveness",
        Some(ViolationKind::Expectation) => "expectation",
        Some(ViolationKind::Panic) => "panic",
        Some(ViolationKind::Nondeterminism) => "nondeterminism",
    }
}

fn rate(row: &Row) -> String {
    let Proportion { share, low, high } = row.rate;
    let percent = |part: f64| format!("{:.1}", part * 100.0);
    format!("{} % ({}..{})", percent(share), percent(low), percent(high))
}

fn plan(row: &Row) -> String {
    let shortest = row.shortest.as_ref();
    shortest.map_or_else(|| "-".to_owned(), |found| found.fault_operations.to_string())
}

/// Formats the first `limit` fault families with their effect on the detection rate: `crash x4.2,
/// loss x2.0`.
fn families(ratios: &[Ratio], limit: usize) -> String {
    let shown = ratios.iter().take(limit);
    let words: Vec<String> = shown.map(|one| format!("{} x{:.1}", one.family, one.ratio)).collect();
    if words.is_empty() { "-".to_owned() } else { words.join(", ") }
}

const MAX_FAMILIES: usize = 3;

impl Table {
    pub(super) fn json(&self) -> String {
        serde_json::to_string(self).expect("a table is plain data") + "\n"
    }

    /// Formats the table as JSON with one value per line, which gives readable diffs.
    pub(super) fn pretty(&self) -> String {
        serde_json::to_string_pretty(self).expect("a table is plain data") + "\n"
    }

    fn cells(&self, quote: &str) -> (Vec<&'static str>, Vec<Vec<String>>) {
        let head = vec![
            "bug",
            "hunted with",
            "caught by",
            "kind",
            "first seed",
            "found in (99 %)",
            "executions",
            "shortest plan",
            "triggers",
            "suppressors",
        ];
        let row = |row: &Row| {
            vec![
                row.bug.to_owned(),
                row.scenario.clone(),
                caught(row, quote),
                kind(row).to_owned(),
                first(row),
                rate(row),
                print::grouped(row.evaluations),
                plan(row),
                families(&row.triggers, MAX_FAMILIES),
                families(&row.suppressors, MAX_FAMILIES),
            ]
        };
        (head, self.rows.iter().map(row).collect())
    }

    /// Formats the table as aligned columns for a terminal.
    pub(super) fn text(&self) -> String {
        let (head, mut rows) = self.cells("");
        let columns = table::fitted(&vec![true; head.len()]);
        rows.insert(0, head.into_iter().map(str::to_owned).collect());
        let lines = table::lines(&columns, &rows);
        format!("{}{}\n{}{}\n", print::BOLD, lines[0], print::PLAIN, lines[1..].join("\n"))
    }

    /// Formats the table as the page `planted-bugs.md`.
    pub(super) fn markdown(&self) -> String {
        let (head, rows) = self.cells("`");
        let [from, to] = self.seeds;
        let rare = self.rare.map_or_else(String::new, |rare| {
            format!(
                "For bugs that these seeds missed, the search continued to the first detection or \
                 seed {rare}.\n"
            )
        });
        let mut out = format!(
            "# Planted bugs\n\n\
             Planted bugs test the checkers. Each row is one bug, run with seeds {from}..{to} of its scenario.\n\
             `rehearsal list bugs` describes them.\n\n\
             - Caught by: the violated properties, with seed counts if there are several.\n\
             - Found in: the detection rate, with its 99 % Wilson interval.\n\
             - Executions: how often the faulty code ran, over all seeds.\n\
             - Shortest plan: the number of fault operations after shrinking the first failure.\n\
             - Triggers and suppressors: the factor by which a fault family changes the detection rate\n  \
             (99.99 % confidence, over runs that enable each family independently).\n\n\
             {rare}[hunting.md](../guides/hunting.md) explains how to regenerate this page; `planted-bugs.json` has the full data.\n\n"
        );
        let line = |cells: Vec<&str>| format!("| {} |\n", cells.join(" | "));
        out += &line(head.clone());
        out += &format!("|{}\n", "---|".repeat(head.len()));
        for row in &rows {
            let mut cells: Vec<String> = row.clone();
            for name in [0, 1] {
                cells[name] = format!("`{}`", cells[name]);
            }
            out += &line(cells.iter().map(String::as_str).collect());
        }
        out
    }
}
