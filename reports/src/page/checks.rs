//! The tables of expectations and properties, with the evidence for each.

use maud::{Markup, html};
use rehearsal_sim::record::{Check, CheckStatus, Measured, Record};

use super::violation::contains_text;

/// Maximum length, in characters, of an expectation that is kept on one line.
const MAX_UNWRAPPED: usize = 40;
/// A measurement with more characters is truncated if the violations section has its full text.
const LONG_TEXT: usize = 80;

/// Renders the scenario's expectations with their measured values.
pub(crate) fn expectations(record: &Record) -> Markup {
    let head = &record.head;
    html! {
        @if !head.expectations.is_empty() {
            section id="expectations" {
                h2 { "Expectations" }
                table class="expectations" {
                    (headings(&["expected", "measured", "examined", "verdict"]))
                    tbody {
                        @for (measured, check) in head.expectations.iter().zip(head.expectation_checks()) {
                            tr { (name(&check, &head.labelled(&check.name))) (measured_cell(record, measured)) (result(&check)) }
                        }
                    }
                }
            }
        }
    }
}

/// Renders the properties that are checked in every run.
pub(crate) fn properties(record: &Record) -> Markup {
    let checks = record.head.property_checks();
    // Records of earlier releases have no descriptions.
    let descriptions = &record.trace.narration().glossary.properties;
    let mut columns = vec!["property", "examined", "verdict"];
    if !descriptions.is_empty() {
        columns.insert(1, "description");
    }
    html! {
        @if !checks.is_empty() {
            section id="properties" {
                h2 { "Properties" }
                table class="expectations" {
                    (headings(&columns))
                    tbody {
                        @for check in &checks {
                            @let found = descriptions.iter().find(|(name, _)| *name == check.name);
                            tr {
                                (name(check, &record.head.labelled(&check.name)))
                                @if !descriptions.is_empty() { (description(found.map_or("", |(_, text)| text))) }
                                (result(check))
                            }
                        }
                    }
                }
            }
        }
    }
}

fn headings(names: &[&str]) -> Markup {
    html! { thead { tr { @for name in names { th scope="col" { (name) } } } } }
}

fn description(text: &str) -> Markup {
    html! {
        td {
            @for (index, part) in text.split('`').enumerate() {
                @if index % 2 == 0 { (part) } @else { code { (part) } }
            }
        }
    }
}

fn name(check: &Check, label: &str) -> Markup {
    let is_short = check.checked_as.is_none() && label.chars().count() <= MAX_UNWRAPPED;
    html! {
        td class=(if is_short { "short" } else { "long" }) {
            @if let Some(guarantee) = &check.checked_as { strong { (guarantee) } ", in place of " }
            code title=[(label != check.name).then_some(&check.name)] { (label) }
        }
    }
}

fn result(check: &Check) -> Markup {
    let (class, mark, word) = match check.status {
        CheckStatus::Holds => ("pass", "✓", "holds"),
        CheckStatus::Violated => ("fail", "✗", "does not hold"),
        CheckStatus::ViolatedAsExpected => ("inconclusive", "✗", "violated, as expected"),
        CheckStatus::NotExercised => ("idle", "–", "not exercised"),
        _ => ("inconclusive", "?", "inconclusive"),
    };
    let examined = match &check.evidence {
        Some(evidence) if evidence.count > 0 && Measured::bounded_metric(&check.name).is_some() => {
            "the whole run".to_owned()
        }
        Some(evidence) => evidence.to_string(),
        None => "not recorded".to_owned(),
    };
    html! {
        td { (examined) }
        td class=(format!("verdict {class}")) { span aria-hidden="true" { (mark) } " " (word) }
    }
}

fn measured_cell(record: &Record, expectation: &Measured) -> Markup {
    let measured = record.head.describe_measured(expectation);
    html! {
        td {
            @match shorten(&measured).filter(|_| contains_text(record, &expectation.measured)) {
                Some(start) => { (start) "… " a href="#violation" { "in full above" } }
                None => (measured),
            }
        }
    }
}

/// Truncates a long text at a word boundary. Returns `None` if it is already short.
fn shorten(text: &str) -> Option<&str> {
    let (end, _) = text.char_indices().nth(LONG_TEXT)?;
    let start = &text[..end];
    Some(start.rsplit_once(' ').map_or(start, |(words, _)| words).trim_end_matches([',', ':', ' ']))
}
