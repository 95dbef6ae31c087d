//! The HTML skeleton and the parts that all pages share.

pub(crate) mod outcomes;
pub(crate) mod parts;

use maud::{DOCTYPE, Markup, PreEscaped, html};

/// The style sheet of all pages, for light and dark mode.
const STYLE: &str = include_str!("style.css");

const GENERATOR: &str = "rehearsal ";

/// Wraps `body` in a complete HTML document. `version` is the version that produced the results,
/// and `style` is appended to the shared style sheet.
pub(crate) fn shell(title: &str, version: &str, style: &str, body: &Markup) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                meta name="generator" content=(format!("{GENERATOR}{version}"));
                link rel="icon" href="data:,";
                title { (title) }
                style { (PreEscaped(STYLE)) (PreEscaped(crate::chart::theme())) (PreEscaped(style)) }
            }
            body { (body) }
        }
    };
    page.into_string()
}

/// Whether `text` is a page that any version of rehearsal generated, and that is therefore safe to
/// overwrite. Only the first kilobyte is searched.
pub fn is_page(text: &[u8]) -> bool {
    let mark = format!("<meta name=\"generator\" content=\"{GENERATOR}");
    text.windows(mark.len()).take(1_024).any(|window| window == mark.as_bytes())
}
