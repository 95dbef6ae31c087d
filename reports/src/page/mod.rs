//! The report of one run, and the HTML skeleton that all pages share.

mod answer;
mod checks;
mod head;
mod introduction;
pub(crate) mod outcomes;
pub(crate) mod parts;
mod tables;
mod violation;

use maud::{DOCTYPE, Markup, PreEscaped, html};
use rehearsal_sim::record::Record;
use serde::{Deserialize, Serialize};

pub use self::introduction::with_introduction;
use crate::format;
use crate::plot::{self, Position};
use crate::replay::{self, Replay};

/// The style sheet of all pages, for light and dark mode.
const STYLE: &str = include_str!("style.css");

/// A report with at most this many operations starts with its replay.
const FEW_OPERATIONS: u64 = 10;

/// The commands that reproduce a run. They are not in the record, because they depend on where the
/// scenario was loaded from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reproduce {
    /// The command that repeats the run, such as `rehearsal run raft/leader-crash --seed 7`.
    pub run: String,
    /// The command that runs the minimal failing scenario, if shrinking has produced one.
    pub minimal: Option<String>,
    /// The command that steps through the run, such as `rehearsal replay raft/leader-crash --seed
    /// 7`.
    pub replay: Option<String>,
}

/// Renders the report of a run as a self-contained HTML page. The output is deterministic.
pub fn report(record: &Record, reproduce: &Reproduce) -> String {
    report_with(record, reproduce, &Replay::of(record))
}

/// Like [`report`], but uses a stored replay, for a record whose trace was truncated.
pub fn report_with(record: &Record, reproduce: &Reproduce, replay: &Replay) -> String {
    let head = &record.head;
    let title = format!("{} · {} · seed {}", head.title, head.scenario, head.seed);
    // Narration explains a run, and plots say little about one with few operations.
    let is_replay_first = !record.trace.narration().steps.is_empty()
        || (1..=FEW_OPERATIONS).contains(&head.operations.called);
    let body = html! {
        main {
            (head::verdict(record))
            @if is_replay_first { (replay::section(record, replay)) }
            (violation::draw(record, reproduce))
            (head::key_figures(record))
            (tables::places(record))
            (plot::sections(record, Position::BeforeReplay))
            @if !is_replay_first { (replay::section(record, replay)) }
            (plot::sections(record, Position::AfterReplay))
            (checks::expectations(record))
            (checks::properties(record))
            (tables::metrics(record))
            (tables::messages(record))
            (tables::nodes(record))
            (footer(record, reproduce))
        }
        (replay::script(replay))
    };
    let style = if replay.is_empty() { "" } else { replay::STYLE };
    shell(&title, &head.version, style, &body)
}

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

fn commands(reproduce: &Reproduce) -> Markup {
    parts::commands(&[
        ("reproduce", &reproduce.run),
        ("minimal", reproduce.minimal.as_deref().unwrap_or_default()),
        ("step through", reproduce.replay.as_deref().unwrap_or_default()),
    ])
}

fn footer(record: &Record, reproduce: &Reproduce) -> Markup {
    let head = &record.head;
    html! {
        footer {
            h2 { "Reproduce" }
            (commands(reproduce))
            p {
                "This simulation processed " (format::plural(head.events, "event")) ", whose digest is "
                code { (head.digest) } ". The same scenario, seed and version (" (head.version)
                ") give the same digest on any machine."
            }
        }
    }
}
