//! Formats violations with their causal chains.

use std::fmt::{self, Write as _};

use rehearsal_sim::record::{
    ChainStep, Record, RowKind, RunSummary, TraceRow, Violation, ViolationKind, readable,
};
use rehearsal_sim::time::SimTime;

use crate::text::{BOLD, PLAIN, RED, YELLOW, escape_controls, lines};

/// The violations of a traced run, each with its causal chain. `code` is the location of a panic.
pub fn violations(record: &Record, found: &[Violation], code: Option<&str>) -> String {
    with_chains(record, found, code, |record, step| {
        let (node, action) = record.describe(&step.row);
        (node, record.labelled(&step.annotate(action)))
    })
}

/// Like [`violations`], for the message of a failed test. It keeps the protocol's `Debug` output
/// verbatim, because tests search for that text.
pub(crate) fn for_test(record: &Record, found: &[Violation]) -> String {
    let mut text = with_chains(record, found, None, |record, step| {
        let (node, action) = record.describe_verbatim(&step.row);
        (node, step.annotate(action))
    });
    if found.iter().any(|violation| violation.property == "progress") {
        if record.head.operations.ok == 0 {
            text += "  note:     no operation succeeded in the whole run\n";
        }
        let states = record.final_states();
        if !states.is_empty() {
            text += &format!("  at the end:\n    {}\n", states.join("\n    "));
        }
    }
    text
}

type Describe = for<'r> fn(&'r Record, &ChainStep<'_>) -> (&'r str, String);

fn with_chains(
    record: &Record,
    found: &[Violation],
    code: Option<&str>,
    describe: Describe,
) -> String {
    let (mut out, mut previous) = (String::new(), Vec::new());
    for one in found {
        out.push('\n');
        let title = record.head.property_title(&one.property);
        violation(&mut out, &title, one, code).expect("writing to a String cannot fail");
        if let Some(cycle) =
            (one.property == "message_storm").then(|| record.message_cycle()).flatten()
        {
            out += &format!("  cycle:    {cycle}\n");
        }
        let mut chain = record.chain_steps(one);
        chain.retain(|step| step.row.kind != RowKind::Violation);
        if !chain.is_empty() {
            out += "  causal chain:";
            out += &if chain == previous {
                " as above\n".to_owned()
            } else {
                steps(record, &chain, describe)
            };
        }
        if record.trace.omitted > 0 && one.kind == ViolationKind::Safety {
            out +=
                "  note:     the trace omits part of this long run; shrink it to see every cause\n";
        }
        previous = chain;
    }
    out
}

fn violation(
    out: &mut String,
    title: &str,
    violation: &Violation,
    code: Option<&str>,
) -> fmt::Result {
    writeln!(out, "{RED}violated{PLAIN}: {BOLD}{title}{PLAIN}")?;
    if !violation.citation.is_empty() {
        writeln!(out, "  source:   {}", violation.citation)?;
    }
    let place = match violation.nodes.as_slice() {
        [] if violation.kind == ViolationKind::Expectation => " (checked at the end)".to_owned(),
        [] => String::new(),
        nodes => format!(" on {}", nodes.join(", ")),
    };
    writeln!(out, "  when:     {}{place}", SimTime(violation.at_ns))?;
    writeln!(out, "  what:     {}", lines(&violation.message).join("\n            "))?;
    if let Some(explanation) = &violation.explanation {
        for detail in &explanation.details {
            writeln!(out, "            {}", escape_controls(detail))?;
        }
    }
    match code {
        Some(code) if violation.kind == ViolationKind::Panic => {
            writeln!(out, "  code:     {}", escape_controls(code))
        }
        _ => Ok(()),
    }
}

/// The text of a trace row, without its time and node.
pub(crate) fn cell(row: &TraceRow) -> String {
    let text = readable(&row.text);
    escape_controls(&match row.kind {
        RowKind::Send => format!("-> {} {text}", row.address),
        RowKind::Deliver => format!("<- {}", row.address),
        RowKind::Drop | RowKind::Duplicate | RowKind::Refused => {
            format!("{} {text}", row.address)
        }
        RowKind::Note => format!("* {text}"),
        _ => text.into_owned(),
    })
}

/// Formats a causal chain with one line per step. Faults are marked with `!`.
fn steps(record: &Record, chain: &[ChainStep<'_>], describe: Describe) -> String {
    let width = chain.iter().map(|step| describe(record, step).0.len()).max().unwrap_or(0);
    let mut out = "\n".to_owned();
    for step in chain {
        let row = &step.row;
        let (time, (node, action)) = (SimTime(row.at_ns).to_string(), describe(record, step));
        let line = format!("{time:>11}  {node:<width$}  {}", escape_controls(&action));
        out += &if row.is_fault() || matches!(row.kind, RowKind::Drop | RowKind::Duplicate) {
            format!("  {YELLOW}!{line}{PLAIN}\n")
        } else {
            format!("   {line}\n")
        };
    }
    out
}

/// One line for each violation of a run, then one for each inconclusive expectation.
pub fn reasons(head: &RunSummary) -> impl Iterator<Item = String> {
    let violated = head.violations.iter().map(|one| format!("{}: {}", one.property, one.message));
    let inconclusive = head.expectations.iter().filter(|one| one.holds.is_none());
    violated.chain(inconclusive.map(|one| format!("{}: {}", one.expect, one.measured)))
}
