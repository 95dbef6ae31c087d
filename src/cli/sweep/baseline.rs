//! `sweep --against`: prints the differences from a baseline sweep.

use std::fmt::{self, Write as _};

use rehearsal_experiments::sweep::{Median, Summary};
use rehearsal_experiments::table::{Column, line};
use rehearsal_scenarios::library;
use rehearsal_sim::metrics::MetricDefinition;

use super::table::{self, NUMBER};
use crate::cli::print::{self, BOLD, DIM, GREEN, PLAIN, RED};
use crate::cli::{console, versions};

/// The maximum number of seeds that a list names.
const MAX_LISTED_SEEDS: usize = 12;

/// If the results differ from a baseline that another version of rehearsal stored, returns a note
/// that points to the changelog.
pub(super) fn version_note(summary: &Summary) -> Option<String> {
    let against = summary.against.as_ref().filter(|old| old.version != summary.facts.version)?;
    // If the user edited the scenario, that explains the difference, so no note is needed. This
    // does not apply to a bundled scenario, whose text can change with the version.
    if against.changed_scenario && library::ALL.iter().all(|one| one.name != summary.facts.scenario)
    {
        return None;
    }
    let differs = against.behave_differently > 0
        || !(against.newly_failing.is_empty() && against.newly_passing.is_empty())
        || against.changed_inconclusive > 0
        || (against.same_seeds && against.medians.iter().any(|median| median.difference != 0));
    // Either the baseline or this sweep may come from another version, because a sweep that is
    // merged from shards keeps the version that ran them.
    let note = |version| versions::note(version, &summary.facts.scenario);
    note(&against.version).or_else(|| note(&summary.facts.version)).filter(|_| differs)
}

/// Writes the comparison with the baseline, if there is one. With `limit`, it lists only medians
/// that changed, and at most that many.
pub(super) fn text(out: &mut String, summary: &Summary, limit: Option<usize>) -> fmt::Result {
    let Some(against) = &summary.against else { return Ok(()) };
    let [first, end] = against.seeds;
    let version = console::escape_controls(&against.version);
    writeln!(out, "\n{BOLD}against{PLAIN} seeds {first}..{end} of version {version}")?;
    if against.changed_scenario {
        writeln!(out, "  the scenario or its overrides changed")?;
    }
    let compared = against.compared;
    let differ = match against.behave_differently {
        0 => format!("{GREEN}same behaviour{PLAIN}: {compared} of {compared} digests equal"),
        n => format!("{n} of {compared} seeds behave differently"),
    };
    writeln!(out, "  {differ}")?;
    list(out, RED, "newly failing", &against.newly_failing)?;
    list(out, GREEN, "newly passing", &against.newly_passing)?;
    if against.changed_inconclusive > 0 {
        let seeds = print::counted(against.changed_inconclusive, "seed");
        writeln!(out, "  newly or no longer inconclusive: {seeds}")?;
    }
    if let Some(note) = version_note(summary) {
        writeln!(out, "{note}")?;
    }
    let medians = against.shown.iter().filter(|one| limit.is_none() || one.difference != 0);
    let medians: Vec<&Median> = medians.take(limit.unwrap_or(usize::MAX)).collect();
    if medians.is_empty() {
        return Ok(());
    }
    if !against.same_seeds {
        writeln!(out, "  the seed ranges differ; each median covers all seeds of its sweep")?;
    }
    let names = medians.iter().map(|median| median.name.as_str());
    let columns =
        [Column::left(0, table::name_width(summary, names)), NUMBER, NUMBER, Column::right(1, 12)];
    writeln!(out, "{}", line(&columns, &["medians", "before", "now", "difference"]))?;
    for median in medians {
        let metric = summary.definitions.get(&median.name);
        let name = &console::escape_controls(&metric.heading());
        let [old, new] =
            [median.old, median.new].map(|value| table::metric_value(&metric, value, median.unit));
        let difference = difference(&metric, median);
        let (dim, plain) = if median.difference == 0 { (DIM, PLAIN) } else { ("", "") };
        writeln!(out, "{dim}{}{plain}", line(&columns, &[name, &old, &new, &difference]))?;
    }
    Ok(())
}

fn list(out: &mut String, colour: &str, what: &str, seeds: &[u64]) -> fmt::Result {
    if seeds.is_empty() {
        return writeln!(out, "  {what}: none");
    }
    let count = print::counted(seeds.len() as u64, "seed");
    writeln!(out, "  {colour}{what}{PLAIN}: {count}: {}", seed_list(seeds))
}

/// Lists the first few seeds, and counts the rest.
pub(super) fn seed_list(seeds: &[u64]) -> String {
    let named: Vec<String> = seeds.iter().take(MAX_LISTED_SEEDS).map(u64::to_string).collect();
    match seeds.len().saturating_sub(MAX_LISTED_SEEDS) {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

fn difference(metric: &MetricDefinition, median: &Median) -> String {
    match median.difference {
        0 => "same".to_owned(),
        less @ ..0 => table::metric_value(metric, less, median.unit),
        more => format!("+{}", table::metric_value(metric, more, median.unit)),
    }
}
