//! The violations of a run, with the events that led to the first.

use maud::{Markup, html};
use rehearsal_sim::record::{ChainStep, Record, RowKind, Trace, Violation, ViolationKind};

use super::{Reproduce, commands};
use crate::format::{instant, plural};
use crate::history_diagram;

/// Maximum number of violations shown. Any others are only counted.
const MAX_VIOLATIONS: usize = 10;

/// Whether the violations section already contains `text`.
pub(crate) fn contains_text(record: &Record, text: &str) -> bool {
    record.head.violations.iter().take(MAX_VIOLATIONS).any(|violation| {
        let explained = violation.explanation.as_ref().map(|explanation| &explanation.sentence);
        violation.message.contains(text)
            || explained.is_some_and(|sentence| sentence.contains(text))
    })
}

/// Renders the violations section, or nothing if there are no violations.
pub(crate) fn draw(record: &Record, reproduce: &Reproduce) -> Markup {
    let violations = &record.head.violations;
    let Some(first) = violations.first() else { return html! {} };
    html! {
        section id="violation" {
            h2 { @if violations.len() == 1 { "Violation" } @else { "Violations" } }
            (card(record, first))
            (causal_chain(record, first))
            (commands(reproduce))
            @if violations.len() > 1 {
                h3 { "Other violations" }
                @for violation in violations.iter().skip(1).take(MAX_VIOLATIONS - 1) { (card(record, violation)) }
                @if let Some(more @ 1..) = violations.len().checked_sub(MAX_VIOLATIONS) {
                    p class="nothing" { "… and " (plural(more as u64, "further violation")) "." }
                }
            }
        }
    }
}

fn card(record: &Record, violation: &Violation) -> Markup {
    let kind = match violation.kind {
        ViolationKind::Safety => "safety",
        ViolationKind::Liveness => "liveness",
        ViolationKind::Expectation => "expectation",
        ViolationKind::Panic => "panic",
        ViolationKind::Nondeterminism => "nondeterminism",
    };
    html! {
        div class="violation" {
            p class="property" { strong { (record.head.property_title(&violation.property)) } " " span class="kind" { (kind) } }
            p class="message" { (violation.message) }
            p class="where" {
                "at " (instant(violation.at_ns))
                @if !violation.nodes.is_empty() { " on " (violation.nodes.join(", ")) }
            }
            @if !violation.citation.is_empty() { p class="citation" { (violation.citation) } }
            @if let Some(explanation) = &violation.explanation {
                @if !violation.message.contains(&explanation.sentence) {
                    p class="explanation" { (explanation.sentence) }
                }
                @if explanation.bars.is_empty() && !explanation.details.is_empty() {
                    ol class="details" {
                        @for line in &explanation.details { li { (line) } }
                    }
                }
            }
        }
        @if let Some(explanation) = &violation.explanation {
            (history_diagram::draw(explanation, &history_diagram::Labels::plain(explanation)))
        }
    }
}

fn causal_chain(record: &Record, violation: &Violation) -> Markup {
    if matches!(violation.kind, ViolationKind::Expectation | ViolationKind::Nondeterminism) {
        return html! {};
    }
    let rows = record.chain_steps(violation);
    if rows.is_empty() {
        return html! {
            p class="nothing" {
                "The preceding events were not stored. Run it with a trace, or shrink a long run."
            }
        };
    }
    html! {
        h3 { "Causal chain" }
        div class="scroll" tabindex="0" role="region" aria-label="Causal chain" {
            table class="trace" {
                thead {
                    tr {
                        th scope="col" { "time" }
                        th scope="col" { "node" }
                        th scope="col" { "event" }
                    }
                }
                tbody { @for row in &rows { (trace_row(record, row)) } }
            }
        }
        @if record.trace.omitted > 0 {
            p class="nothing" {
                (omission_note(&record.trace))
            }
        }
    }
}

/// Describes a truncated trace: `The trace omits 500 events; it keeps the last rows of the run.`
fn omission_note(trace: &Trace) -> String {
    let mut sentence = format!("The trace omits {}", plural(trace.omitted, "event"));
    let kept = trace.window.trim().trim_end_matches('.');
    if !kept.is_empty() {
        sentence += &format!("; it keeps {kept}");
    }
    sentence + "."
}

fn trace_row(record: &Record, step: &ChainStep<'_>) -> Markup {
    let row = &step.row;
    let (node, action) = record.describe(row);
    let action = record.labelled(&step.annotate(action));
    let class = match row.kind {
        RowKind::Violation => Some("broken"),
        RowKind::Drop | RowKind::Duplicate => Some("harm"),
        _ => row.is_fault().then_some("harm"),
    };
    let is_outcome = matches!(row.kind, RowKind::Note | RowKind::Call | RowKind::Reply);
    html! {
        tr class=[class] {
            th scope="row" { (instant(row.at_ns)) }
            td { (node) }
            td class="step" { @if is_outcome { strong { (action) } } @else { (action) } }
        }
    }
}
