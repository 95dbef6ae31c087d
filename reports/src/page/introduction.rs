//! The scenario's description and planted bugs, at the top of a report.

use maud::{Markup, html};
use rehearsal_sim::record::Narration;

pub(super) fn draw(narration: &Narration) -> Markup {
    html! {
        @for (name, description) in &narration.bugs {
            p class="note bug" { strong { "Planted bug " } code { (name) } ": " (prose(description)) }
        }
        @if !narration.description.is_empty() {
            div class="description" { @for paragraph in &narration.description { p { (prose(paragraph)) } } }
        }
    }
}

/// Renders the parts of a text that are between backticks as code.
fn prose(text: &str) -> Markup {
    if text.matches('`').count() % 2 == 1 {
        return html! { (text) };
    }
    html! {
        @for (index, part) in text.split('`').enumerate() {
            @if index % 2 == 0 { (part) } @else { code { (part) } }
        }
    }
}

/// Inserts the introduction into the header of a page that covers many runs. Not a stable API.
#[doc(hidden)]
pub fn with_introduction(page: &str, narration: &Narration) -> String {
    // Text from a run is HTML-escaped, so the first occurrence is the real tag.
    page.replacen("</header>", &format!("{}</header>", draw(narration).into_string()), 1)
}
