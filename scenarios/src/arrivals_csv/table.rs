//! Finds the delimiter, the header and the time column of an arrivals file.

use rehearsal_core::quantity;

use super::times;
use crate::data_file::MAX_TITLE_ROWS;
use crate::data_file::column::{Cell, Header};
use crate::data_file::rows::{
    Row, clean, comment_rows, delimiters, first_line, rows, starts_with_digit,
};
use crate::diagnose;
use crate::report::Finding;
use crate::source::Site;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Time since the start, or absolute time.
    At,
    /// Time since the previous arrival.
    Gap,
    /// A column that counts only if it holds absolute times, because small numbers in a column
    /// called `time` may be latencies.
    Timestamp,
}

pub(super) struct TimeColumn {
    pub(super) kind: Kind,
    /// The unit of plain numbers, in nanoseconds.
    pub(super) unit: Option<u64>,
    pub(super) header: Header,
    /// The index and unit of every other time column of the same kind.
    alternatives: Vec<(usize, Option<u64>)>,
}

impl TimeColumn {
    pub(super) fn cells(
        &self,
        text: &str,
        findings: &mut Vec<Finding>,
    ) -> Result<Vec<Cell>, Finding> {
        let mut conflict = None;
        let mut inspect = |row: &Row, is_last: bool, findings: &mut Vec<Finding>| {
            conflict = conflict.take().or_else(|| self.conflict(row));
            if is_last && row.is_summary() {
                findings.push(diagnose::summary_row(row.site.clone()));
            }
            true
        };
        let is_time = |cell: &str| times::is_time(cell, self.unit);
        let cells = self.header.cells(text, &is_time, &mut inspect, findings)?;
        findings.extend(conflict);
        Ok(cells)
    }

    fn parse(row: Row, delimiter: u8) -> Option<TimeColumn> {
        let names = row.cells.iter().enumerate();
        let columns = names.filter_map(|(index, name)| Some((column_name(name)?, index)));
        let ((_, kind, unit), index) =
            columns.clone().min_by_key(|((priority, ..), _)| *priority)?;
        let others = columns.filter(|((_, other, _), at)| *other == kind && *at != index);
        let alternatives = others.map(|((.., unit), at)| (at, unit)).collect();
        // A row such as `Time,12:00` is report metadata, not the header.
        let is_title =
            kind == Kind::Timestamp && row.cells.get(index + 1).is_some_and(starts_with_digit);
        let header = Header { row, index, delimiter };
        (!is_title).then_some(TimeColumn { kind, unit, header, alternatives })
    }

    /// Warns if another time column disagrees with the chosen one in this row.
    fn conflict(&self, row: &Row) -> Option<Finding> {
        let Header { row: names, index, .. } = &self.header;
        let (other, _) = self.alternatives.iter().find(|(other, unit)| {
            times::disagree((row.cell(*index), self.unit), (row.cell(*other), *unit))
        })?;
        let [used, other] = [*index, *other].map(|index| names.cell(index));
        Some(diagnose::conflicting_times(row.site.clone(), used, other, index + 1))
    }
}

/// Finds the header: the first row in which some delimiter yields a time column. If there is none,
/// it tries comment lines, because NumPy starts its header with `#`.
pub(super) fn time_column(text: &str, source: usize) -> Result<TimeColumn, Finding> {
    let delimiters = delimiters(text);
    let headers = delimiters.iter().filter_map(|&delimiter| {
        let mut rows = rows(text, source, 0, delimiter).take(MAX_TITLE_ROWS + 1);
        rows.find_map(|row| TimeColumn::parse(row, delimiter))
    });
    let order = |TimeColumn { header, .. }: &TimeColumn| {
        (header.row.site.start, usize::MAX - header.row.cells.len())
    };
    let commented = || {
        let top = text.split_inclusive('\n').take(MAX_TITLE_ROWS + 1);
        let end = top.take_while(|line| !starts_with_digit(line)).map(str::len).sum();
        let headers = delimiters.iter().flat_map(|&delimiter| {
            comment_rows(text, source, 0..end, delimiter)
                .filter_map(move |row| TimeColumn::parse(row, delimiter))
        });
        headers.min_by_key(|header| (header.kind == Kind::Timestamp, order(header)))
    };
    headers.min_by_key(order).or_else(commented).ok_or_else(|| {
        let first = rows(text, source, 0, b',').next().map(|row| first_line(text, &row.site));
        diagnose::no_time_column(first.unwrap_or(Site::new(source, 0..0)))
    })
}

/// Parses `at_ms` or `Gap (s)` to a priority (lowest wins), a kind and a unit.
fn column_name(name: &str) -> Option<(u8, Kind, Option<u64>)> {
    let name = clean(name);
    let lower = (name.len() <= 64).then(|| name.to_lowercase())?;
    let is_separator = |c: char| c.is_whitespace() || "_-()[]@".contains(c);
    let (priority, kind, rest) = [
        (1, Kind::At, "at"),
        (1, Kind::Gap, "gap"),
        (2, Kind::Timestamp, "timestamp"),
        (2, Kind::Timestamp, "datetime"),
        (3, Kind::Timestamp, "time"),
    ]
    .into_iter()
    .find_map(|(priority, kind, word)| {
        Some((priority, kind, lower.trim_start_matches('@').strip_prefix(word)?))
    })?;
    let unit = match rest.trim_matches(is_separator) {
        "" => None,
        // A unit needs a separator or two letters, so that `gaps` and `ATM` are not read as seconds
        // and minutes.
        _ if rest.len() == 1 => return None,
        unit => Some(quantity::time_unit(unit)?),
    };
    let is_canonical =
        priority == 1 && name == lower && ["", "_s", "_ms", "_us", "_ns"].contains(&rest);
    Some((priority - u8::from(is_canonical), kind, unit))
}
