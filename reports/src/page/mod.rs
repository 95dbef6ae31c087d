//! The report of one run.

mod answer;
mod checks;
mod head;
mod introduction;
mod tables;
mod violation;

use maud::{Markup, html};
use rehearsal_sim::record::Record;
use serde::{Deserialize, Serialize};

pub use self::introduction::with_introduction;
use crate::format;
use crate::html::{parts, shell};
use crate::plot::{self, Position};
use crate::replay::{self, Replay};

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
