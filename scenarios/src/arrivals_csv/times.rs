//! Converts the cells of a time column to times since the start of the workload.

use rehearsal_core::quantity::Decimal;
use rehearsal_sim::time::Span;
use time::OffsetDateTime;
use time::format_description::well_known::Iso8601;

use super::table::{Kind, TimeColumn};
use crate::data_file::column::Cell;
use crate::data_file::numbers;
use crate::diagnose;
use crate::report::Finding;

/// Times from this value on are Unix timestamps, because no run can last this long.
const EARLIEST_UNIX_TIME: Span = Span::secs(10 * 366 * 86_400);

/// The reference point of a time value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Base {
    Relative,
    Utc,
    Local,
}

impl Base {
    fn name(self) -> &'static str {
        match self {
            Base::Relative => "a relative time",
            Base::Utc => "an absolute time",
            Base::Local => "a time without a UTC offset",
        }
    }
}

pub(super) fn arrivals(
    column: &TimeColumn,
    cells: &[Cell],
    findings: &mut Vec<Finding>,
) -> Result<Vec<Span>, Finding> {
    let mark = cells.iter().find_map(|cell| numbers::implied_mark(&cell.text));
    let mut first_base = None;
    let mut times: Vec<Span> = Vec::with_capacity(cells.len());
    for cell in cells {
        let invalid = |cause: &str| diagnose::invalid_cell(cell.site.clone(), cause);
        let (base, time) = parse(&cell.text, column.unit, mark, column.header.delimiter)
            .map_err(|cause| invalid(&cause))?;
        let first = *first_base.get_or_insert(base);
        if base != first {
            let (found, expected) = (base.name(), first.name());
            return Err(invalid(&format!(
                "this is {found}, but the first row has {expected}: use one form throughout"
            )));
        }
        times.push(match (column.kind, base) {
            (Kind::Gap, Base::Relative) => {
                let sum = time.0.checked_add(times.last().map_or(0, |last| last.0));
                Span(sum.ok_or_else(|| invalid("the gaps add up to more than 584 years"))?)
            }
            (Kind::Gap, _) => {
                return Err(invalid("a gap cannot be an absolute time: name the column `at`"));
            }
            (Kind::Timestamp, Base::Relative) => {
                return Err(invalid("this is not an absolute time: name the column `at` or `gap`"));
            }
            _ => time,
        });
    }
    if first_base != Some(Base::Relative)
        && let Some((&earliest, cell)) = times.iter().zip(cells).min_by_key(|(time, _)| **time)
    {
        findings.push(diagnose::absolute_arrivals(cell.site.clone()));
        for time in &mut times {
            *time = *time - earliest;
        }
    }
    Ok(times)
}

/// Parses a cell with each decimal mark in turn, and returns the valid results.
fn readings(cell: &str, unit: Option<u64>) -> Vec<(Base, Span)> {
    ['.', ','].into_iter().filter_map(|mark| parse(cell, unit, Some(mark), b',').ok()).collect()
}

pub(super) fn is_time(cell: &str, unit: Option<u64>) -> bool {
    !readings(cell, unit).is_empty()
}

/// Whether two cells, each with its column's unit, hold different times with the same base.
pub(super) fn disagree(one: (&str, Option<u64>), other: (&str, Option<u64>)) -> bool {
    let (one, other) = (readings(one.0, one.1), readings(other.0, other.1));
    one.first().zip(other.first()).is_some_and(|(a, b)| a.0 == b.0)
        && !one.iter().any(|time| other.contains(time))
}

fn parse(
    cell: &str,
    unit: Option<u64>,
    mark: Option<char>,
    delimiter: u8,
) -> Result<(Base, Span), String> {
    if cell.is_empty() {
        return Err("the time is missing in this row".to_owned());
    }
    if cell.starts_with(['-', '\u{2212}']) && cell.contains(|c: char| c.is_ascii_digit()) {
        return Err(format!("the time `{cell}` is negative"));
    }
    if cell.starts_with(|c: char| c.is_ascii_digit())
        && (cell.contains([':', '/', 'T']) || cell.matches('-').count() > 1)
    {
        return iso_8601(cell).ok_or_else(|| {
            format!("`{cell}` is not an ISO 8601 date and time: write it like 2024-03-31T12:00:00Z")
        });
    }
    let text = numbers::normalize(cell, mark, delimiter)?;
    let time = match Decimal::split(&text) {
        Some((number, "")) => {
            let unit = unit.or_else(|| unix_unit(&number));
            let unit = unit.ok_or_else(|| format!("`{cell}` has no unit"))?;
            let too_large = || format!("`{cell}` is more than 584 years in the column's unit");
            Span(number.times(unit).ok_or_else(too_large)?)
        }
        Some(_) => Span::parse(&text)?,
        None => return Err(format!("`{cell}` is not a time")),
    };
    if time < EARLIEST_UNIX_TIME {
        return Ok((Base::Relative, time));
    }
    // Spreadsheets save long integers as 1.70001E+12.
    if text.find("E+").is_some_and(|mantissa| mantissa <= 10) {
        return Err(format!("the Unix time `{cell}` was rounded: write all of its digits"));
    }
    Ok((Base::Utc, time))
}

/// The unit, from seconds to nanoseconds, that makes a number a Unix time between 2001 and 2286.
fn unix_unit(number: &Decimal) -> Option<u64> {
    let fits = |unit: &u64| number.times(*unit).and_then(u64::checked_ilog10) == Some(18);
    [1_000_000_000, 1_000_000, 1_000, 1].into_iter().find(fits)
}

/// Parses an ISO 8601 date and time. Logs mix the basic and extended formats (`12:00:00 +0100`), so
/// both are converted to the basic format first.
fn iso_8601(cell: &str) -> Option<(Base, Span)> {
    let cell = cell.to_uppercase().replace("UTC", "Z");
    let (date, clock) = cell.split_once(['T', ' '])?;
    let widths: Vec<usize> = date.split(['-', '/']).map(str::len).collect();
    if !matches!(widths[..], [8] | [4, 2, 2]) {
        return None;
    }
    let padding = if clock.find(':') == Some(1) { "0" } else { "" };
    let (date, clock) = (date.replace(['-', '/'], ""), clock.replace([':', ' '], ""));
    let (base, zone) =
        if clock.contains(['Z', '+', '-']) { (Base::Utc, "") } else { (Base::Local, "Z") };
    let time = OffsetDateTime::parse(&format!("{date}T{padding}{clock}{zone}"), &Iso8601::PARSING);
    Some((base, Span(time.ok()?.unix_timestamp_nanos().try_into().ok()?)))
}
