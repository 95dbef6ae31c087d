//! Reads raw samples from a column of a CSV file.

use rehearsal_core::quantity::Decimal;
use rehearsal_sim::time::Span;

use super::options::{Options, unit_in, words};
use super::sample_column::{self, columns_named, is_missing, is_value};
use super::{File, Measured, counted, quantiles};
use crate::data_file::column::{Cell, Header};
use crate::data_file::numbers;
use crate::data_file::rows::Row;
use crate::report::Finding;
use crate::{diagnose, suggest};

/// A column with one of these names suggests that each row summarizes many samples.
const AGGREGATE_NAMES: &str = "count counts frequency weight percentile percentiles percent percentage \
                               quantile cdf le bucket bin";
const PERCENTILES_HELP: &str =
    "write percentiles in the scenario, like { empirical = [[0.5, \"1ms\"], [1.0, \"9ms\"]] }";

pub(super) fn read(
    file: File<'_>,
    options: &Options<'_>,
    findings: &mut Vec<Finding>,
) -> Result<Measured, Finding> {
    let header = sample_column::find(file, options)?;
    let name = header.row.cell(header.index);
    let unit = options.unit(unit_in(name), &header.row.site)?;
    let cells = selected_cells(file, &header, options, findings)?;
    reject_aggregates(&header, options, findings)?;
    reject_columns_with_spaces(&header, &cells)?;
    let (missing, cells): (Vec<_>, Vec<_>) = cells.iter().partition(|cell| is_missing(&cell.text));
    if let Some(first) = missing.first() {
        let message = format!("skipped {} without a duration", counted(missing.len(), "row"));
        let help = "if these requests timed out, the distribution lacks its slowest samples";
        findings.push(Finding::warning(first.site.clone(), message).help(help));
    }
    if cells.is_empty() {
        return Err(options.error("has no samples").help("write one duration per row"));
    }
    let mark = cells.iter().find_map(|cell| numbers::implied_mark(&cell.text));
    let (mut samples, mut has_plain_numbers) = (Vec::with_capacity(cells.len()), false);
    for cell in cells {
        let invalid = |problem: &str| {
            Finding::error(cell.site.clone(), format!("`{}` {problem}", cell.text))
                .help("correct the value, or remove the row")
        };
        if !is_value(&cell.text) {
            return Err(invalid("is not a number or a duration"));
        } else if cell.text.starts_with(['-', '\u{2212}']) {
            return Err(invalid("is a negative duration"));
        }
        let text = numbers::normalize(&cell.text, mark, header.delimiter)
            .map_err(|cause| diagnose::invalid_cell(cell.site.clone(), &cause))?;
        let nanos = if let Some((number, "")) = Decimal::split(&text) {
            has_plain_numbers = true;
            number.times(unit.ok_or_else(|| options.no_unit(&cell.site))?)
        } else {
            Span::parse(&text).ok().map(|span| span.0)
        };
        samples.push(nanos.unwrap_or(u64::MAX));
    }
    findings.extend(options.unused_unit().filter(|_| !has_plain_numbers));
    findings.extend(suspect_summary(&header, &samples));
    let description = format!("{} of column `{name}`", counted(samples.len(), "sample"));
    Ok(Measured { distribution: quantiles::of_samples(samples), description, mean: None })
}

/// Returns the column's cells in the rows that `where` selects, without a final total.
fn selected_cells(
    file: File<'_>,
    header: &Header,
    options: &Options<'_>,
    findings: &mut Vec<Finding>,
) -> Result<Vec<Cell>, Finding> {
    let mut wanted = Vec::new();
    for condition in &options.conditions {
        let [index] = columns_named(&header.row, condition.name)[..] else {
            let names = suggest::list((0..header.row.filled()).map(|at| header.row.cell(at)));
            let message = format!("`{}` does not name one column", condition.name);
            return Err(Finding::error(condition.tree.key.clone(), message)
                .help(format!("the columns are {names}")));
        };
        wanted.push((index, condition.value.as_str()));
    }
    let mut keep = |row: &Row, is_last: bool, findings: &mut Vec<Finding>| {
        if !wanted.iter().all(|(index, value)| row.cell(*index) == *value) {
            return false;
        }
        let is_total = is_last && row.is_summary();
        if is_total {
            let warning =
                Finding::warning(row.site.clone(), "skipped a row that looks like a total");
            findings.push(warning.help("remove the row, or rename its label if it is a sample"));
        }
        !is_total
    };
    let cells = header.cells(file.text, &is_value, &mut keep, findings)?;
    match options.conditions.first() {
        Some(first) if cells.is_empty() => {
            let message = format!("no row of `{}` matches `where`", options.file);
            Err(Finding::error(first.tree.site.clone(), message).help("values must match exactly"))
        }
        _ => Ok(cells),
    }
}

/// Rejects a table of percentiles or bucket counts. It is only a warning if `column` is set.
fn reject_aggregates(
    header: &Header,
    options: &Options<'_>,
    findings: &mut Vec<Finding>,
) -> Result<(), Finding> {
    let is_aggregate = |name: &&str| {
        words(name).first().is_some_and(|word| AGGREGATE_NAMES.split(' ').any(|it| it == word))
    };
    let mut names = (0..header.row.filled()).map(|at| header.row.cell(at));
    let Some(name) = names.find(is_aggregate) else { return Ok(()) };
    let message =
        format!("the column `{name}` suggests a summary, but each row must be one sample");
    if options.column.is_none() {
        return Err(Finding::error(header.row.site.clone(), message)
            .help(PERCENTILES_HELP)
            .help("set `column` if the rows are samples"));
    }
    findings.push(Finding::warning(header.row.site.clone(), message).help(PERCENTILES_HELP));
    Ok(())
}

/// Warns about a short, ascending column beside another one, such as percentiles or bucket bounds.
fn suspect_summary(header: &Header, samples: &[u64]) -> Option<Finding> {
    let is_short = (4..=50).contains(&samples.len());
    (is_short && header.row.filled() > 1 && samples.is_sorted_by(|a, b| a < b)).then(|| {
        let message = "the durations ascend like percentiles or buckets, but are read as samples";
        Finding::warning(header.row.site.clone(), message).help(PERCENTILES_HELP)
    })
}

/// Rejects a file such as `id latency_ms`, whose row `1 250` would be read as 1250.
fn reject_columns_with_spaces(header: &Header, cells: &[Cell]) -> Result<(), Finding> {
    let has_two =
        |cell: &Cell| cell.text.split_once(' ').is_some_and(|(_, it)| is_value(it.trim()));
    match cells.first() {
        Some(first) if header.row.filled() == 1 && cells.iter().all(has_two) => {
            Err(Finding::error(first.site.clone(), "spaces may separate columns or thousands here")
                .help("separate columns with commas, and write no thousands separators"))
        }
        _ => Ok(()),
    }
}
