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
                            tr { (name(&check)) (measured_cell(record, measured)) (result(&check)) }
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
    html! {
        @if !checks.is_empty() {
            section id="properties" {
                h2 { "Properties" }
                table class="expectations" {
                    (headings(&["property", "examined", "verdict"]))
                    tbody { @for check in &checks { tr { (name(check)) (result(check)) } } }
                }
            }
        }
    }
}

fn headings(names: &[&str]) -> Markup {
    html! { thead { tr { @for name in names { th scope="col" { (name) } } } } }
}

fn name(check: &Check) -> Markup {
    let is_short = check.checked_as.is_none() && check.name.chars().count() <= MAX_UNWRAPPED;
    html! {
        td class=(if is_short { "short" } else { "long" }) {
            @if let Some(guarantee) = &check.checked_as { strong { (guarantee) } ", in place of " }
            code { (check.name) }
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
    html! {
        td { (check.evidence.as_ref().map_or("not recorded".to_owned(), ToString::to_string)) }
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
