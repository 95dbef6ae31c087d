//! Finds the column of durations in a CSV file.

use std::cmp::Reverse;

use rehearsal_core::quantity::Decimal;
use rehearsal_sim::time::Span;

use super::File;
use super::options::{Options, unit_in, words};
use crate::data_file::column::Header;
use crate::data_file::rows::{
    Row, clean, comment_rows, delimiters, first_line, rows, starts_with_digit,
};
use crate::data_file::{MAX_TITLE_ROWS, numbers};
use crate::report::Finding;
use crate::source::Site;
use crate::suggest;

/// A column with one of these words in its name holds durations.
const DURATION_WORDS: [&str; 7] =
    ["latency", "latencies", "duration", "elapsed", "rtt", "delay", "took"];
/// So does one that names a time with one of these words, as `response_time` does.
const TIME_WORDS: [&str; 4] = ["response", "service", "request", "processing"];
/// A column with one of these words holds points in time or intervals, even if it has a unit.
const CLOCK_WORDS: [&str; 11] =
    ["at", "gap", "timestamp", "stamp", "ts", "epoch", "unix", "start", "end", "offset", "timeout"];
/// How tools write a value that was not measured, in lowercase.
const MISSING: [&str; 7] = ["", "-", "na", "n/a", "nan", "null", "none"];
const MAX_NAME_BYTES: usize = 200;

pub(super) fn is_missing(cell: &str) -> bool {
    MISSING.iter().any(|word| word.eq_ignore_ascii_case(cell))
}

/// Whether a cell is a number or a duration, with either decimal mark.
pub(super) fn is_value(cell: &str) -> bool {
    let cell = cell.strip_prefix(['-', '\u{2212}']).unwrap_or(cell);
    let mut readings =
        ['.', ','].into_iter().filter_map(|mark| numbers::normalize(cell, Some(mark), b',').ok());
    readings
        .any(|text| matches!(Decimal::split(&text), Some((_, ""))) || Span::parse(&text).is_ok())
}

/// Finds the column that `column` selects, or else the only one that holds durations.
pub(super) fn find(file: File<'_>, options: &Options<'_>) -> Result<Header, Finding> {
    let Some(column) = options.column else {
        let only = || by_position(file, 0).filter(|header| header.row.filled() == 1);
        return by_name(file, &duration_columns, options)?.or_else(only).ok_or_else(|| {
            not_found(file, options.error("has no recognizable column of durations"))
        });
    };
    let number = column.to_json().as_u64().and_then(|it| usize::try_from(it).ok()?.checked_sub(1));
    let found = match (column.as_str(), number) {
        (Some(name), _) => by_name(file, &|row| columns_named(row, name), options)?,
        (_, Some(index)) => by_position(file, index),
        _ => {
            return Err(Finding::error(column.site.clone(), "invalid value for `column`")
                .help("write the column's name, or its number from 1"));
        }
    };
    let message = format!("`{}` has no such column of durations", options.file);
    found.ok_or_else(|| not_found(file, Finding::error(column.site.clone(), message)))
}

fn not_found(file: File<'_>, error: Finding) -> Finding {
    let help =
        "set `column` to a name in the header or a number from 1, or use a name like latency_ms";
    let formats =
        "the formats are CSV, Prometheus text and the percentile output of HdrHistogram or wrk2";
    match rows(file.text, file.source, 0, b',').next() {
        Some(row) => error.also(first_line(file.text, &row.site), "the first row").help(help),
        None => error.help("the file has no rows"),
    }
    .help(formats)
}

/// The columns with this name. Case matters only if that selects a column.
pub(super) fn columns_named(row: &Row, name: &str) -> Vec<usize> {
    let (name, all) = (name.trim(), 0..row.cells.len());
    let exact: Vec<_> = all.clone().filter(|at| row.cell(*at) == name).collect();
    let similar = all.filter(|at| row.cell(*at).to_lowercase() == name.to_lowercase());
    if exact.is_empty() { similar.collect() } else { exact }
}

/// The columns whose names indicate durations or, if there are none, that have a unit of time.
fn duration_columns(row: &Row) -> Vec<usize> {
    let (mut named, mut with_unit) = (Vec::new(), Vec::new());
    for (index, name) in row.cells.iter().enumerate().filter(|(_, it)| it.len() <= MAX_NAME_BYTES) {
        let words = words(name);
        let has = |list: &[&str]| words.iter().any(|word| list.contains(&word.as_str()));
        let is_time_axis = words.first().is_some_and(|word| word == "time" || word == "t");
        if has(&DURATION_WORDS) || has(&TIME_WORDS) && has(&["time"]) && !has(&CLOCK_WORDS) {
            named.push(index);
        } else if unit_in(name).is_some() && !has(&CLOCK_WORDS) && !is_time_axis {
            with_unit.push(index);
        }
    }
    if named.is_empty() { with_unit } else { named }
}

/// Finds the header in which `select` finds columns. A title can have the same words, so it prefers a
/// row with a value below it. That row may be a comment, because NumPy starts its header with `#`.
fn by_name(
    file: File<'_>,
    select: &dyn Fn(&Row) -> Vec<usize>,
    options: &Options<'_>,
) -> Result<Option<Header>, Finding> {
    let File { text, source } = file;
    let top = text.split_inclusive('\n').take(MAX_TITLE_ROWS + 1);
    let top = top.take_while(|line| !starts_with_digit(line)).map(str::len).sum();
    let mut candidates = Vec::new();
    for &delimiter in delimiters(text) {
        let plain =
            rows(text, source, 0, delimiter).take(MAX_TITLE_ROWS + 1).map(|row| (row, false));
        let comments = comment_rows(text, source, 0..top, delimiter).map(|row| (row, true));
        for (row, is_comment) in plain.chain(comments).filter(|(row, _)| !is_data(row)) {
            let columns = select(&row);
            let Some(&index) = columns.first() else { continue };
            let next = rows(text, source, row.site.end, delimiter).next();
            let has_value = next.is_some_and(|next| {
                is_value(next.cell(index)) || is_missing(next.cell(index)) && is_data(&next)
            });
            if has_value || !is_comment {
                let rank = (!has_value, is_comment, row.site.start, Reverse(row.cells.len()));
                candidates.push((rank, Header { row, index, delimiter }, columns));
            }
        }
    }
    match candidates.into_iter().min_by_key(|(rank, ..)| *rank) {
        Some((_, header, columns)) if columns.len() > 1 => {
            let names = suggest::list(columns.iter().map(|index| header.row.cell(*index)));
            Err(options
                .error(&format!("has several columns of durations: {names}"))
                .help("select one with `column`, by its name or its number from 1"))
        }
        best => Ok(best.map(|(_, header, _)| header)),
    }
}

/// Whether a row has a number, which a header does not.
fn is_data(row: &Row) -> bool {
    row.cells.iter().any(|cell| is_value(clean(cell)))
}

/// Finds the first row with a value in the column `index`. The row above it is the header. If there
/// is none, the columns are named by their numbers.
fn by_position(file: File<'_>, index: usize) -> Option<Header> {
    // A comma comes last, because it can be a decimal mark in a file with another delimiter.
    let found = delimiters(file.text).iter().rev().filter_map(|&delimiter| {
        let mut above = None;
        for row in rows(file.text, file.source, 0, delimiter).take(MAX_TITLE_ROWS + 2) {
            if is_value(row.cell(index)) {
                return Some((above, row, delimiter));
            }
            above = Some(row);
        }
        None
    });
    let (above, first, delimiter) = found.min_by_key(|(_, first, delimiter)| {
        (first.cells.len() == 1).then_some(*delimiter != b',')
    })?;
    let fits =
        |row: &Row| row.cells.len() == first.cells.len() || row.cells.len() == 1 && index == 0;
    let name = |at: usize| if at <= first.filled() { at.to_string() } else { String::new() };
    let row = above.filter(fits).unwrap_or_else(|| Row {
        cells: (1..=first.cells.len()).map(name).collect(),
        site: Site::new(file.source, first.site.start..first.site.start),
    });
    Some(Header { row, index, delimiter })
}
