//! Building blocks that several kinds of page share.

use maud::{Markup, html};
use rehearsal_sim::record::RunVerdict;

/// A page's title, facts and verdict.
pub(crate) struct Headline<'a> {
    pub(crate) title: &'a str,
    /// The name and value pairs shown below the title.
    pub(crate) facts: &'a [(&'a str, &'a str)],
    pub(crate) verdict: RunVerdict,
    pub(crate) detail: &'a str,
    pub(crate) has_warnings: bool,
}

impl Headline<'_> {
    pub(crate) fn draw(&self) -> Markup {
        let (class, mark, word) = match self.verdict {
            RunVerdict::Pass if self.has_warnings => ("pass qualified", "✓", "pass"),
            RunVerdict::Pass => ("pass", "✓", "pass"),
            RunVerdict::Fail => ("fail", "✗", "fail"),
            RunVerdict::Inconclusive => ("inconclusive", "?", "inconclusive"),
        };
        html! {
            div class="headline" {
                div {
                    h1 class=[(self.title.chars().count() > 70).then_some("long")] { (self.title) }
                    p class="facts" {
                        @for (name, value) in self.facts { span { (name) " " strong { (value) } } }
                    }
                }
                p class=(format!("badge {class}")) {
                    span class="word" { span aria-hidden="true" { (mark) " " } (word) }
                    span class="detail" { (self.detail) }
                }
            }
        }
    }
}

/// Renders one statistic, for use inside `<dl class="tiles">`.
pub(crate) fn tile(name: &str, value: &str, detail: &str) -> Markup {
    html! {
        div {
            dt { (name) }
            dd { span class="value" { (value) } span class="detail" { (detail) } }
        }
    }
}

/// Labelled command lines. Empty ones are skipped.
pub(crate) fn commands(lines: &[(&str, &str)]) -> Markup {
    html! {
        dl class="commands" {
            @for (label, line) in lines.iter().filter(|(_, line)| !line.is_empty()) {
                div { dt { (label) ":" } dd { code { (line) } } }
            }
        }
    }
}

/// A table that scrolls sideways in a narrow window.
pub(crate) fn scrollable(label: &str, headings: &Markup, rows: &Markup) -> Markup {
    html! {
        div class="scroll" tabindex="0" role="region" aria-label=(label) {
            table class="points" { thead { tr { (headings) } } tbody { (rows) } }
        }
    }
}
