//! The report page for a checked history file.

use maud::{Markup, html};
use rehearsal_sim::check::{Explanation, Verdict};
use rehearsal_sim::record::RunVerdict;

use super::{Labels, draw};
use crate::html::parts::{Headline, tile};
use crate::html::shell;

/// A statistic that is shown as a tile at the top of the page.
#[derive(Clone, Debug)]
pub struct SummaryTile {
    /// The label, such as `operations`.
    pub name: String,
    /// The value, such as `85`.
    pub value: String,
    /// A short note that accompanies the value.
    pub detail: String,
}

/// The result of checking a history, as input for [`page`].
#[derive(Clone, Debug)]
pub struct CheckedHistory {
    /// The name of the history file.
    pub file: String,
    /// The checked guarantee and model, such as `linearizable register`.
    pub claim: String,
    /// The checker's verdict.
    pub verdict: Verdict,
    /// The tiles at the top of the page.
    pub facts: Vec<SummaryTile>,
    /// Notes on how the input was parsed.
    pub notes: Vec<String>,
    /// The time and client labels for the diagram.
    pub words: Labels,
    /// The version of rehearsal.
    pub version: String,
}

/// Renders a self-contained HTML page. The output is deterministic.
pub fn page(checked: &CheckedHistory) -> String {
    let title = format!("{}: {}", checked.file, checked.claim);
    let body = html! {
        main {
            (head(checked))
            @match &checked.verdict {
                Verdict::Pass => {}
                Verdict::Inconclusive(why) => p class="note" { strong { "Inconclusive: " } (why) },
                Verdict::Fail(explanation) => (failure(explanation, &checked.words)),
            }
            footer {
                h2 { "Input" }
                @for note in &checked.notes { p { (note) } }
            }
        }
    };
    shell(&title, &checked.version, "", &body)
}

fn head(checked: &CheckedHistory) -> Markup {
    let verdict = match checked.verdict {
        Verdict::Pass => RunVerdict::Pass,
        Verdict::Fail(_) => RunVerdict::Fail,
        Verdict::Inconclusive(_) => RunVerdict::Inconclusive,
    };
    let (title, facts) = (&checked.file, &[("property", checked.claim.as_str())]);
    html! {
        header {
            (Headline { title, facts, verdict, detail: "", has_warnings: false }.draw())
            dl class="tiles" {
                @for fact in &checked.facts { (tile(&fact.name, &fact.value, &fact.detail)) }
            }
        }
    }
}

fn failure(explanation: &Explanation, labels: &Labels) -> Markup {
    html! {
        section id="violation" {
            h2 { "Violation" }
            div class="violation" {
                p class="message" { (explanation.sentence) }
                @if explanation.bars.is_empty() && !explanation.expected.is_empty() {
                    p class="explanation" { (explanation.expected) }
                }
                @let names = explanation.bars.is_empty() || explanation.sentence.contains("T1");
                @if names && !explanation.details.is_empty() {
                    ol class="details" { @for line in &explanation.details { li { (line) } } }
                }
            }
            (draw(explanation, labels))
        }
    }
}
