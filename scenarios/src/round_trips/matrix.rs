//! Parses a CSV matrix of round-trip times: a header of destinations, then a row for each source.

use std::collections::BTreeSet;

use rehearsal_sim::time::Span;

use super::{MAX_REGIONS, RoundTrips, normalized, parse};
use crate::data_file::rows::{self, Row};
use crate::data_file::{MAX_TITLE_ROWS, numbers};
use crate::diagnose;
use crate::report::Finding;
use crate::source::Site;

/// The cells that stand for a missing measurement.
const GAPS: [&str; 7] = ["", "-", "\u{2013}", "\u{2014}", "n/a", "na", "nan"];

pub(super) fn read(text: &str, source: usize) -> Result<RoundTrips, Finding> {
    let found = rows::delimiters(text).iter().find_map(|it| split(text, source, *it));
    let (header, body, delimiter) = found.ok_or_else(|| {
        let site = rows::first_line(text, &Site::new(source, 0..text.len()));
        Finding::error(site, "this file is not a matrix of round-trip times")
            .help("name the places in the first row and again in the first column: `ms,paris,tokyo`, then `paris,,230`")
    })?;
    let error = |row: &Row, text: String| Finding::error(row.site.clone(), text);
    if body.len().max(header.filled() - 1) > MAX_REGIONS {
        return Err(error(&header, format!("the matrix has more than {MAX_REGIONS} places")));
    }
    let columns = 1..header.filled();
    check_names(columns.clone().map(|column| (header.cell(column), &header)), "column")?;
    check_names(body.iter().map(|row| (row.cell(0), row)), "row")?;
    let mut cells = body.iter().flat_map(|row| columns.clone().map(|column| row.cell(column)));
    let (mark, unit) = (cells.find_map(numbers::implied_mark), unit(header.cell(0)));
    let mut table = RoundTrips::default();
    for row in &body {
        let (from, count) = (row.cell(0), row.cells.len());
        // A short row is ambiguous, unless it ends at the diagonal of a lower triangle.
        let is_own = |column| normalized(header.cell(column)) == normalized(from);
        if row.filled() > columns.end || count < columns.end && !(count - 1..=count).any(is_own) {
            let message = format!("this row has {count} cells, and the header has {}", columns.end);
            return Err(error(row, message));
        }
        for column in columns.clone() {
            let cell = row.cell(column);
            let time = if is_own(column) || GAPS.contains(&&*cell.to_lowercase()) {
                Span::ZERO
            } else {
                let number =
                    numbers::normalize(cell, mark, delimiter).map_err(|why| error(row, why))?;
                let unit = if number.ends_with(char::is_alphabetic) { "" } else { unit };
                parse(&(number + unit))
                    .ok_or_else(|| diagnose::invalid_round_trip(row.site.clone(), cell))?
            };
            table.insert(from, header.cell(column), time);
        }
    }
    Ok(table)
}

/// Finds the header, which is the first row that names a later row, and the rows below it.
fn split(text: &str, source: usize, delimiter: u8) -> Option<(Row, Vec<Row>, u8)> {
    let all = rows::rows(text, source, 0, delimiter).take(MAX_TITLE_ROWS + MAX_REGIONS + 1);
    let mut all = Vec::from_iter(all);
    let sources = BTreeSet::from_iter(all.iter().skip(1).map(|row| normalized(row.cell(0))));
    let is_source = |cell: &str| !cell.is_empty() && sources.contains(&normalized(cell));
    let is_header = |row: &Row| {
        let cells = || (1..row.filled().min(MAX_REGIONS)).map(|column| row.cell(column));
        cells().any(is_source) && cells().all(|cell| cell.parse::<f64>().is_err())
    };
    let header = all.iter().take(MAX_TITLE_ROWS).position(is_header)?;
    let body = all.split_off(header + 1);
    Some((all.pop()?, body, delimiter))
}

fn check_names<'a>(
    names: impl Iterator<Item = (&'a str, &'a Row)>,
    kind: &str,
) -> Result<(), Finding> {
    let mut seen = BTreeSet::new();
    for (name, row) in names {
        let message = match name {
            "" => format!("a {kind} has no name"),
            _ if seen.insert(normalized(name)) => continue,
            _ => format!("`{name}` has a second {kind}"),
        };
        return Err(Finding::error(row.site.clone(), message));
    }
    Ok(())
}

/// The unit that ends the corner cell, as in `rtt (us)`, or else milliseconds.
fn unit(corner: &str) -> &str {
    let last = corner.split(|c: char| !c.is_alphabetic()).rfind(|word| !word.is_empty());
    last.filter(|word| Span::parse(&format!("1{word}")).is_ok()).unwrap_or("ms")
}
