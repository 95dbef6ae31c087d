//! Formats violations with the trace rows that precede them.

use std::fmt::{self, Write as _};

use rehearsal_sim::record::{Head, Record, Row, RowKind, TraceRow, Violation, ViolationKind};
use rehearsal_sim::time::SimTime;

use crate::table::{self, Column};
use crate::text::{BOLD, PLAIN, RED, clean, lines, shorten};

/// Rows of trace that a failure shows.
const LAST_ROWS: usize = 10;

/// Maximum width of a node's column.
const COLUMN: usize = 44;

/// The violations of a run, with the steps before them; `code` is where a panic came from.
pub fn violations(record: &Record, found: &[Violation], code: Option<&str>) -> String {
    let mut out = String::new();
    let mut shown = None;
    for one in found {
        out.push('\n');
        violation(&mut out, one, code).expect("a string takes text");
        let steps = last_rows(record, one.at_ns);
        // Where two runs part, the steps that both took are told already.
        let is_told = one.kind == ViolationKind::Nondeterminism && one.explanation.is_some();
        if one.kind == ViolationKind::Expectation || is_told || steps.is_empty() {
            continue;
        }
        if shown.replace(one.at_ns) == Some(one.at_ns) {
            out.push_str("  the last steps before it: as above\n");
        } else {
            out.push_str("  the last steps before it:\n");
            out.push_str(&columns(record, &steps));
        }
    }
    out
}

fn violation(out: &mut String, violation: &Violation, code: Option<&str>) -> fmt::Result {
    writeln!(out, "{RED}violated{PLAIN}: {BOLD}{}{PLAIN}", violation.property)?;
    if !violation.citation.is_empty() {
        writeln!(out, "  source:   {}", violation.citation)?;
    }
    let place = match violation.nodes.as_slice() {
        [] => String::new(),
        nodes => format!(" on {}", nodes.join(", ")),
    };
    writeln!(out, "  when:     {}{place}", SimTime(violation.at_ns))?;
    writeln!(out, "  what:     {}", lines(&violation.message).join("\n            "))?;
    if let Some(explanation) = &violation.explanation {
        for detail in &explanation.details {
            writeln!(out, "            {}", clean(detail))?;
        }
    }
    match code {
        Some(code) if violation.kind == ViolationKind::Panic => {
            writeln!(out, "  code:     {}", clean(code))
        }
        _ => Ok(()),
    }
}

/// The last rows up to an instant that belong to a node, oldest first.
fn last_rows(record: &Record, at_ns: u64) -> Vec<TraceRow> {
    let tells = |row: &Row<'_>| row.node.is_some() && row.kind != RowKind::Violation;
    // A step goes on after the event that broke a property; what it did then is no cause.
    let is_it = |row: &Row<'_>| row.kind == RowKind::Violation && row.at_ns == at_ns;
    let until = record.trace.rows().take_while(|row| row.at_ns <= at_ns && !is_it(row));
    let rows: Vec<Row<'_>> = until.filter(tells).collect();
    rows[rows.len().saturating_sub(LAST_ROWS)..].iter().map(Row::to_row).collect()
}

/// The text of a trace row, without its time and node.
pub(crate) fn cell(row: &TraceRow) -> String {
    clean(&match row.kind {
        RowKind::Send => format!("-> {} {}", row.address, row.text),
        RowKind::Deliver => format!("<- {}", row.address),
        RowKind::Drop | RowKind::Duplicate | RowKind::Refused => {
            format!("{} {}", row.address, row.text)
        }
        RowKind::Note => format!("* {}", row.text),
        _ => row.text.clone(),
    })
}

/// A table with one column per node that takes part.
fn columns(record: &Record, rows: &[TraceRow]) -> String {
    let mut nodes: Vec<u32> = rows.iter().filter_map(|row| row.node).collect();
    nodes.sort_unstable();
    nodes.dedup();
    let mut columns = vec![Column::right(2, 12)];
    let mut header = vec!["time".to_owned()];
    for (index, node) in nodes.iter().enumerate() {
        let name = &record.nodes[*node as usize].name;
        columns.push(Column::left(if index == 0 { 2 } else { 1 }, name.len()).fitted());
        header.push(name.clone());
    }
    let mut cells = vec![header];
    for row in rows {
        let text = |node: &u32| {
            if row.node == Some(*node) { shorten(&cell(row), COLUMN) } else { String::new() }
        };
        let time = SimTime(row.at_ns).to_string();
        cells.push([time].into_iter().chain(nodes.iter().map(text)).collect());
    }
    table::lines(&columns, &cells).join("\n") + "\n"
}

/// One line for each violation of a run, then one for each inconclusive expectation.
pub fn reasons(head: &Head) -> impl Iterator<Item = String> {
    let violated = head.violations.iter().map(|one| format!("{}: {}", one.property, one.message));
    let inconclusive = head.expectations.iter().filter(|one| one.holds.is_none());
    violated.chain(inconclusive.map(|one| format!("{}: {}", one.expect, one.measured)))
}
