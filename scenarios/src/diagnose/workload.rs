//! Diagnostics for the rate patterns, hot keys and recorded arrivals of `[workload]`.

use rehearsal_sim::time::Span;

use crate::report::Finding;
use crate::source::Site;

pub(crate) fn recorded_conflict([recorded, other]: [Site; 2], name: &str) -> Finding {
    Finding::error(recorded, "`recorded` cannot be combined with another source of arrivals")
        .also(other, format!("conflicts with `{name}`"))
        .help("remove one of them")
}

pub(crate) fn needs_rate(site: Site, key: &str) -> Finding {
    Finding::error(site, format!("`{key}` requires `rate`"))
        .help(format!("remove `{key}`, or replace `think` or `recorded` with rate = \"500/s\""))
}

pub(crate) fn empty_recording(site: Site) -> Finding {
    Finding::error(site, "the recording has no arrivals")
        .help("write at least one time, like [\"10ms\"]")
}

pub(crate) fn recorded_in_matrix(site: Site) -> Finding {
    Finding::error(site, "an arrivals file cannot be a matrix value")
        .help("set `workload.recorded` in separate scenarios, and use `rehearsal compare`")
}

pub(crate) fn no_time_column(site: Site) -> Finding {
    Finding::error(site, "this file has no header with a column of arrival times")
        .help("name a column `at` (arrival time) or `gap` (time since the previous arrival)")
        .help("for plain numbers, add the unit: at_s, at_ms, gap_us, gap_ns")
}

/// The error for an invalid cell in an arrivals file. `message` is the cause, optionally followed
/// by a colon and a hint.
pub(crate) fn invalid_cell(site: Site, message: &str) -> Finding {
    let (cause, hint) = super::serde_errors::split_hint(message);
    let default = "write durations, like 150ms, or numbers below a header with a unit, like at_ms";
    Finding::error(site, cause).help(hint.unwrap_or(default))
}

pub(crate) fn ragged_row(site: Site, found: usize, expected: usize) -> Finding {
    Finding::error(site, row_length(found, expected))
        .help("write one cell per column, and quote a cell that contains the delimiter")
}

pub(crate) fn short_row(site: Site, found: usize, expected: usize) -> Finding {
    Finding::warning(site, row_length(found, expected))
        .help("the first cell of a short row is read as its time; check that the file is complete")
}

fn row_length(found: usize, expected: usize) -> String {
    let cells = if found == 1 { "cell" } else { "cells" };
    format!("this row has {found} {cells}, but the header has {expected}")
}

pub(crate) fn summary_row(site: Site) -> Finding {
    Finding::warning(site, "the last row looks like a total, but it is read as an arrival")
        .help("remove the row if it is not a request")
}

pub(crate) fn commented_rows(site: Site, count: usize) -> Finding {
    let rows = if count == 1 { "row that starts" } else { "rows that start" };
    Finding::warning(site, format!("skipped {count} {rows} with `#` but may be data"))
        .help("put the first cell in quotes to read such a row, or a space after `#` for a comment")
}

pub(crate) fn conflicting_times(site: Site, used: &str, other: &str, column: usize) -> Finding {
    Finding::warning(site, format!("`{used}` and `{other}` give different times in this row")).help(
        format!("only `{used}` in column {column} is read; remove or rename the wrong column"),
    )
}

pub(crate) fn unclosed_quote(site: Site) -> Finding {
    Finding::error(site, "a quote in this row is not closed")
        .help("close it, and double every quote inside a quoted cell")
}

pub(crate) fn comma_in_number(site: Site) -> Finding {
    Finding::note(site, "the header has one column, so commas are read as part of the numbers")
}

pub(crate) fn absolute_arrivals(site: Site) -> Finding {
    Finding::note(site, "these times are absolute, so they count from the first arrival")
        .label("the workload starts here")
}

pub(crate) fn too_many_lines(site: Site, limit: usize, in_matrix: bool) -> Finding {
    let scope = if in_matrix { " for a matrix of this size" } else { "" };
    Finding::error(site, format!("this file exceeds the limit of {limit} lines{scope}"))
        .help("use a shorter part of the recording")
}

pub(crate) fn arrivals_after_end(site: Site, late: usize, all: usize, end: Span) -> Finding {
    let verb = if late == 1 { "lies" } else { "lie" };
    let message = format!("{late} of {all} arrivals {verb} at or after the end of the run ({end})");
    Finding::warning(site, message)
        .help("check their unit, increase `duration`, or set `workload.stop` to leave them out")
}

pub(crate) fn expected_one_pattern(site: Site) -> Finding {
    Finding::error(site, "`pattern` requires exactly one pattern type")
        .help("write one of `steps`, `ramp`, `spike`, `daily` and `bursts`")
}

pub(crate) fn pattern_without_arrivals(site: Site) -> Finding {
    Finding::error(site, "this pattern produces no arrivals")
        .help("use times = 1 for the base `rate`")
}

pub(crate) fn times_out_of_range(site: Site) -> Finding {
    Finding::error(site, "the rate multiplier must be from 0 to 1000000")
        .help("write times = 10 for ten times as many operations")
}

pub(crate) fn rate_too_high(site: Site) -> Finding {
    Finding::error(site, "the rate exceeds the limit of one operation per nanosecond")
        .help("lower `times` or the `rate`")
}

pub(crate) fn pattern_without_points(site: Site) -> Finding {
    Finding::error(site, "the pattern has no points").help("write [{ at = \"10s\", times = 5 }]")
}

pub(crate) fn points_out_of_order(site: Site) -> Finding {
    Finding::error(site, "pattern times must be strictly increasing")
        .help("sort the points by `at`")
}

pub(crate) fn zero_length(site: Site) -> Finding {
    Finding::error(site, "the duration must be greater than zero")
        .help("use a positive duration, like \"2s\"")
}

pub(crate) fn begins_after_end(site: Site, duration: Span) -> Finding {
    Finding::error(site, format!("the start time must be before the end of the run at {duration}"))
        .help("start earlier, or increase `duration`")
}

pub(crate) fn day_too_short(site: Site) -> Finding {
    Finding::error(site, "`day` must be at least 1us")
        .help("write a duration, like \"24h\" or \"60s\"")
}

pub(crate) fn low_above_high(site: Site) -> Finding {
    Finding::error(site, "`low` is greater than `high`").help("swap `low` and `high`")
}

pub(crate) fn too_few_phases(site: Site) -> Finding {
    Finding::error(site, "`bursts` requires at least two phases")
        .help("write [{ times = 0.5, lasts = \"2s\" }, { times = 10, lasts = \"100ms\" }]")
}

pub(crate) fn phase_out_of_range(site: Site) -> Finding {
    Finding::error(site, "the phase duration must be greater than zero and at most one year")
        .help("write a duration, like \"2s\"")
}

pub(crate) fn hot_keys_out_of_range(site: Site, count: u64) -> Finding {
    Finding::error(
        site,
        format!("the number of hot keys must be from 1 to {count}, the total number of keys"),
    )
    .help("use a number in that range, or increase `workload.keys`")
}
