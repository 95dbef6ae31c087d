//! Formats the compact output that a sweep prints without `--verbose`.

use std::fmt::{self, Write as _};

use rehearsal_experiments::sweep::{Band, Outcome, Summary};
use rehearsal_experiments::violations::reasons;
use rehearsal_sim::record::Record;
use rehearsal_sim::vocabulary::labelled;

use super::{Finished, baseline, table};
use crate::cli::{console, print};

/// The number of lines to reserve for the footer, from the blank line above `reproduce:` to `took`.
const CLOSING_LINES: usize = 6;

/// Writes the output below the verdict counts. `failures` is the value of `--failures`, `first` the
/// traced rerun of the first seed that did not pass, and `code` the source location of its panic.
pub(super) fn details(
    out: &mut String,
    finished: &Finished<'_>,
    failures: Option<usize>,
    first: Option<&mut Record>,
    code: Option<&str>,
) -> fmt::Result {
    let summary = &finished.summary;
    let mut problems = String::new();
    table::unreached(&mut problems, summary)?;
    describe(&mut problems, summary, failures.unwrap_or(1), first, code)?;
    if summary.against.is_some() {
        // The comparison's heading, its counts and the header of its medians take six lines.
        let room = print::room(&[out, &problems], CLOSING_LINES + 6);
        baseline::text(out, summary, Some(room.max(3)))?;
    } else if summary.failures.is_empty() {
        let coverage = coverage(summary);
        let room = print::room(&[out, &problems, &coverage], CLOSING_LINES + 2);
        let bands = bands(finished, room.max(2));
        let width = table::name_width(summary, bands.iter().map(|band| band.name.as_str()));
        table::bands(out, summary, "per run", &bands, width)?;
        out.push_str(&coverage);
    }
    out.write_str(&problems)
}

/// Selects at most `limit` rows for the table: the main measures, then the protocol's key figures.
fn bands(finished: &Finished<'_>, limit: usize) -> Vec<Band> {
    let all = finished.summary.facts.shown();
    let find = |name| all.iter().find(|band| band.name == name).cloned();
    finished.report.leading().into_iter().filter_map(find).take(limit).collect()
}

/// Formats the coverage line: how many checks were exercised, which were not, and how many probes
/// were hit.
fn coverage(summary: &Summary) -> String {
    let checks = summary.evidence.expectations.iter().chain(&summary.evidence.properties);
    let unexercised = checks.clone().filter(|(_, total)| total.runs == 0);
    let unexercised: Vec<&str> = unexercised.map(|(name, _)| name.as_str()).collect();
    let all = checks.count();
    let mut text = format!("coverage      {} of {all} checks exercised", all - unexercised.len());
    if !unexercised.is_empty() {
        text += &format!(" (not {})", console::escape_controls(&unexercised.join(", ")));
    }
    if !summary.probes.is_empty() {
        let hit = summary.probes.iter().filter(|hits| hits.seeds > 0).count();
        text += &format!(" · {hit} of {} probes hit", summary.probes.len());
    }
    labelled(summary.labels, &text) + "\n"
}

/// Describes the first `count` runs that did not pass, adds a line for each further combination of
/// violated properties, and lists the seeds.
fn describe(
    out: &mut String,
    summary: &Summary,
    count: usize,
    mut first: Option<&mut Record>,
    code: Option<&str>,
) -> fmt::Result {
    let properties = |run: &Outcome| -> Vec<String> {
        run.head.violations.iter().map(|one| one.property.clone()).collect()
    };
    let mut seen = Vec::new();
    for (index, run) in summary.failures.iter().enumerate() {
        let head = &run.head;
        if index < count {
            let text =
                first.take().map(|record| print::short_violations(record, &head.violations, code));
            table::describe(out, run, text.as_deref().map(str::trim_start))?;
        } else if !seen.contains(&properties(run)) {
            let reasons: Vec<String> = reasons(head).take(head.violations.len().max(1)).collect();
            let reasons = print::lines(&head.labelled(&reasons.join("\n"))).join("\n  ");
            writeln!(out, "seed {}: {}  {reasons}", head.seed, print::badge(head.verdict))?;
        }
        seen.push(properties(run));
    }
    let facts = &summary.facts;
    let mut inconclusive = facts.inconclusive_seeds.clone();
    inconclusive.retain(|seed| summary.unexercised_seeds.binary_search(seed).is_err());
    if facts.failed_seeds.len() + inconclusive.len() > count.min(summary.failures.len()) {
        for (label, seeds) in [("failed", &facts.failed_seeds), ("inconclusive", &inconclusive)] {
            if !seeds.is_empty() {
                writeln!(out, "{label} seeds: {}", baseline::seed_list(seeds))?;
            }
        }
    }
    Ok(())
}
