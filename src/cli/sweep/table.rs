//! Formats the terminal output of a sweep: verdicts, percentiles over the seeds, probes and
//! failures.

use std::fmt::{self, Write as _};

use rehearsal_experiments::determinism::REPEAT_INTERVAL;
use rehearsal_experiments::sweep::{Band, Hits, Outcome, Summary, Unit};
use rehearsal_experiments::table::{Column, line};
use rehearsal_reports::comparison;
use rehearsal_sim::metrics::{MetricDefinition, MetricDefinitions, NO_DATA};
use rehearsal_sim::record::Record;
use rehearsal_sim::time::SimTime;
use rehearsal_sim::vocabulary::labelled;

use super::baseline;
use crate::cli::console;
use crate::cli::print::{self, BOLD, DIM, PLAIN, RED, YELLOW};
use crate::cli::variants::{answer_line, shown, shown_metric};

/// The minimum and maximum width of the name column.
const NAME_WIDTHS: (usize, usize) = (20, 40);
pub(super) const NUMBER: Column = Column::right(1, 10);
const SEED: Column = Column::left(2, 0);

/// Writes the `--verbose` output below the verdict counts. `first` is the traced rerun of the first
/// seed that did not pass, and `code` the source location of its panic.
pub(super) fn details(
    out: &mut String,
    summary: &Summary,
    is_idle: bool,
    first: Option<&Record>,
    code: Option<&str>,
) -> fmt::Result {
    let mut metrics = summary.facts.shown();
    let names = metrics.iter().map(|band| band.name.as_str());
    let probe_widths = summary.probes.iter().map(|hits| hits.name.len().min(NAME_WIDTHS.1));
    let width = probe_widths.fold(name_width(summary, names), usize::max);
    let take = |name| Some(metrics.remove(metrics.iter().position(|band| band.name == name)?));
    let mut measures: Vec<Band> = MetricDefinitions::measures().filter_map(take).collect();
    let has_operations =
        measures.iter().any(|band| band.name == "operations_called" && band.most > 0);
    measures.retain(|band| has_operations || band.most > 0 || band.name == "output_per_s");
    bands(out, summary, "measures", &measures, width)?;
    if has_operations {
        pooled_latency(out, summary)?;
    }
    metrics.sort_by_key(|band| band.runs == 0);
    bands(out, summary, "metrics", &metrics, width)?;
    evidence(out, summary)?;
    probes(out, summary, width)?;
    unreached(out, summary)?;
    baseline::text(out, summary, None)?;
    for failure in &summary.failures {
        let traced = first.filter(|record| record.head.seed == failure.head.seed);
        let violations =
            traced.map(|record| print::violations(record, &failure.head.violations, code));
        describe(out, failure, violations.as_deref())?;
    }
    let shown = summary.failures.len() as u64;
    let all = summary.failed + summary.inconclusive - summary.unexercised_seeds.len() as u64;
    if shown < all && !is_idle {
        writeln!(out, "\n{} more; raise --failures to see them", print::grouped(all - shown))?;
    }
    Ok(())
}

/// Lists the coverage targets that no seed reached.
pub(super) fn unreached(out: &mut String, summary: &Summary) -> fmt::Result {
    match summary.unreached.join(", ").as_str() {
        "" => Ok(()),
        names => writeln!(out, "\n{RED}not reached{PLAIN}  {names}: no seed exercised these cases"),
    }
}

/// Writes the header: the verdict, the digest, the warnings and the number of seeds with each
/// verdict.
pub(super) fn head(
    out: &mut String,
    summary: &Summary,
    overrides: &str,
    answer: &str,
) -> fmt::Result {
    let facts = &summary.facts;
    let [from, to] = facts.seeds;
    let (badge, scenario) =
        (print::badge(summary.verdict()), console::escape_controls(&facts.scenario));
    writeln!(out, "{badge}  {BOLD}{scenario}{PLAIN}, seeds {from}..{to}{overrides}")?;
    out.push_str(&answer_line(answer));
    writeln!(
        out,
        "{DIM}{} run twice and compared, one in {REPEAT_INTERVAL} · digest over all seeds {}{PLAIN}",
        print::counted(summary.repeated, "seed"),
        summary.digest
    )?;
    out.push_str(&labelled(
        summary.labels,
        &print::warnings(&summary.evidence, facts.digests.len()),
    ));
    if let Some([from, to]) = facts.asked {
        writeln!(out, "{DIM}stopped at the first failure; requested {from}..{to}{PLAIN}")?;
    }
    let stalled = match summary.legally_stuck {
        0 => String::new(),
        runs => format!(" ({} stalled with a known cause)", print::grouped(runs)),
    };
    writeln!(
        out,
        "{} passed{stalled}, {} failed, {} inconclusive",
        print::grouped(summary.passed),
        print::grouped(summary.failed),
        print::grouped(summary.inconclusive)
    )?;
    if let Some(first) = summary.unexercised_seeds.first() {
        let seeds = print::counted(summary.unexercised_seeds.len() as u64, "inconclusive seed");
        writeln!(out, "{seeds} (first: {first}) only lacked evidence that other seeds provide")?;
    }
    Ok(())
}

/// Writes a table of how many seeds exercised each check, and how many items it examined.
fn evidence(out: &mut String, summary: &Summary) -> fmt::Result {
    let checks = summary.evidence.expectations.iter().chain(&summary.evidence.properties);
    let checks = checks.map(|(name, total)| (labelled(summary.labels, name), total));
    let width = checks.clone().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    let columns = |style| [Column::left(0, width).styled(style), NUMBER, SEED];
    writeln!(out, "\n{}", line(&columns(BOLD), &["checks", "seeds", "examined"]))?;
    for (name, total) in checks {
        let examined = match total.runs {
            0 => "not exercised".to_owned(),
            _ => format!("{} {}", print::grouped(total.examined), total.unit),
        };
        writeln!(
            out,
            "{}",
            line(
                &columns(""),
                &[&console::escape_controls(&name), &print::grouped(total.runs), &examined]
            )
        )?;
    }
    Ok(())
}

/// Writes a table with the percentiles of each measure over the seeds.
pub(super) fn bands(
    out: &mut String,
    summary: &Summary,
    title: &str,
    bands: &[Band],
    width: usize,
) -> fmt::Result {
    let label = |band: &Band| {
        let label = console::escape_controls(&summary.definitions.get(&band.name).heading());
        let is_partial = (1..summary.facts.digests.len() as u64).contains(&band.runs);
        if is_partial { format!("{label} ({})", print::counted(band.runs, "run")) } else { label }
    };
    let width = bands.iter().map(|band| label(band).chars().count()).fold(width, usize::max);
    let columns = |style| {
        [Column::left(0, width).styled(style), NUMBER, NUMBER, NUMBER, NUMBER, NUMBER, SEED]
    };
    let header = [title, "5 %", "median", "95 %", "min", "max", "seed of max"];
    writeln!(out, "\n{}", line(&columns(BOLD), &header))?;
    for band in bands {
        let metric = summary.definitions.get(&band.name);
        let name: &str = &label(band);
        if band.runs == 0 {
            writeln!(
                out,
                "{}",
                line(&[Column::left(0, width), NUMBER.styled(DIM)], &[name, NO_DATA])
            )?;
            continue;
        }
        let cells = [band.p5, band.median, band.p95, band.least, band.most];
        let [p5, median, p95, least, most] =
            cells.map(|cell| metric_value(&metric, cell, band.unit));
        let seed = band.most_seed.map_or("-".to_owned(), |seed| seed.to_string());
        writeln!(out, "{}", line(&columns(""), &[name, &p5, &median, &p95, &least, &most, &seed]))?;
    }
    Ok(())
}

/// Writes the latency percentiles over the operations of all runs combined.
fn pooled_latency(out: &mut String, summary: &Summary) -> fmt::Result {
    let runs: u64 = summary.facts.digests.len() as u64;
    let without = runs - summary.facts.measures.first().map_or(runs, |band| band.runs);
    if without > 0 {
        writeln!(
            out,
            "{YELLOW}{without} of {runs}{PLAIN} runs have no latency because no operation succeeded"
        )?;
    }
    let l = &summary.latency_ns;
    if l.count == 0 {
        return Ok(());
    }
    // The histogram's buckets are 3 % wide, so only two digits are significant.
    let [p50, p90, p99, p999] = [l.p50, l.p90, l.p99, l.p999].map(two_digits);
    writeln!(
        out,
        "{} operations across all seeds: p50 {p50} · p90 {p90} · p99 {p99} · p99.9 {p999}",
        print::grouped(l.count)
    )
}

fn two_digits(ns: u64) -> String {
    let unit = 10u64.pow(ns.checked_ilog10().unwrap_or(0).saturating_sub(1));
    print::rounded(ns.saturating_add(unit / 2) / unit * unit)
}

/// Writes a table of how often each coverage probe was hit, and highlights those that never were.
fn probes(out: &mut String, summary: &Summary, width: usize) -> fmt::Result {
    if summary.probes.is_empty() {
        return Ok(());
    }
    let runs = summary.facts.digests.len() as u64;
    let missed = summary.probes.iter().filter(|hits| hits.seeds == 0).count();
    let all = summary.probes.len();
    let columns = |style| [Column::left(0, width).styled(style), NUMBER, NUMBER, NUMBER, SEED];
    let title = format!("probes ({} of {all} hit)", all - missed);
    let header = [&title, "seeds", "share", "hits", "seed of max"];
    writeln!(out, "\n{}", line(&columns(BOLD), &header))?;
    for Hits { name, seeds, hits, most_seed, .. } in &summary.probes {
        let Some(seed) = most_seed else {
            writeln!(out, "{YELLOW}{}{PLAIN}", line(&columns(""), &[name, "never hit"]))?;
            continue;
        };
        let share = share(*seeds, runs);
        let (seeds, hits) = (print::grouped(*seeds), value(*hits, Unit::Count));
        writeln!(out, "{}", line(&columns(""), &[name, &seeds, &share, &hits, &seed.to_string()]))?;
    }
    Ok(())
}

/// Formats `part / all` as a percentage. It prints 0 % and 100 % only if they are exact.
fn share(part: u64, all: u64) -> String {
    let all = u128::from(all.max(1));
    let tenths = (u128::from(part) * 1000 + all / 2) / all;
    match tenths {
        0 if part > 0 => "< 0.1 %".to_owned(),
        1000 if u128::from(part) < all => "> 99.9 %".to_owned(),
        _ => format!("{}.{} %", tenths / 10, tenths % 10),
    }
}

/// The width of a column that holds the labels of `names`.
pub(super) fn name_width<'n>(summary: &Summary, names: impl Iterator<Item = &'n str>) -> usize {
    let widths = names.map(|name| summary.definitions.get(name).heading().chars().count());
    widths.max().unwrap_or(0).clamp(NAME_WIDTHS.0, NAME_WIDTHS.1)
}

/// Formats a value that a sweep stores in `unit` as the metric's definition requires.
pub(super) fn metric_value(metric: &MetricDefinition, stored: i64, unit: Unit) -> String {
    match unit {
        Unit::Count if metric.unit != "count" => shown_metric(metric, Some(stored as f64)),
        _ => value(stored, unit),
    }
}

/// Formats a value in its unit for the terminal.
fn value(value: i64, unit: Unit) -> String {
    let sign = if value < 0 { "-" } else { "" };
    let size = value.unsigned_abs();
    let text = match unit {
        Unit::Ns => print::rounded(size),
        Unit::Count => print::grouped(size),
        Unit::MilliPerS => shown(comparison::Unit::Rate, size as f64 / 1e3),
    };
    format!("{sign}{text}")
}

/// Describes a run that did not pass. If `violations` is given, it replaces the default of one line
/// per violation.
pub(super) fn describe(
    out: &mut String,
    failure: &Outcome,
    violations: Option<&str>,
) -> fmt::Result {
    let head = &failure.head;
    writeln!(out, "\nseed {}: {}", head.seed, print::badge(head.verdict))?;
    if let Some(violations) = violations {
        out.push_str(violations);
    } else {
        for violation in &head.violations {
            let at = SimTime(violation.at_ns);
            let message = print::lines(&violation.message).join("\n    ");
            writeln!(out, "  {} at {at}: {message}", head.property_title(&violation.property))?;
        }
    }
    // A violation that ends a run leaves many expectations inconclusive for the same reason, so
    // list those on one line.
    let open: Vec<_> = head.expectations.iter().filter(|one| one.holds.is_none()).collect();
    for same in open.chunk_by(|a, b| a.measured == b.measured) {
        let names: Vec<&str> = same.iter().map(|one| one.expect.as_str()).collect();
        writeln!(
            out,
            "  {}: {}",
            console::escape_controls(&head.labelled(&names.join(", "))),
            console::escape_controls(&same[0].measured)
        )?;
    }
    writeln!(out, "  reproduce: {}", failure.reproduce)?;
    match &failure.minimal {
        Some(minimal) => writeln!(out, "  minimal:   {minimal}"),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_formatted_in_their_unit() {
        assert_eq!(value(-1_234_567, Unit::Ns), "-1.23ms");
        assert_eq!(value(0, Unit::Ns), "0s");
        assert_eq!(value(12_345, Unit::Count), "12 345");
        assert_eq!(value(499_949, Unit::MilliPerS), "500");
        assert_eq!(value(-50, Unit::MilliPerS), "-0.05");
        assert_eq!(value(i64::MIN, Unit::Count), "-9 223 372 036 854 775 808");
        assert_eq!(two_digits(4_849_999), "4.8ms");
        assert_eq!((two_digits(0), two_digits(7)), ("0s".to_owned(), "7ns".to_owned()));
        two_digits(u64::MAX);
    }

    #[test]
    fn percentages_do_not_round_to_zero_or_one_hundred() {
        assert_eq!(share(0, 7), "0.0 %");
        assert_eq!(share(1, 1_000_000), "< 0.1 %");
        assert_eq!(share(999_999, 1_000_000), "> 99.9 %");
        assert_eq!(share(2, 3), "66.7 %");
        assert_eq!(share(7, 7), "100.0 %");
    }
}
