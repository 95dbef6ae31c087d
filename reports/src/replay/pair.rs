//! A page that replays two runs side by side, opening at the first event in which they differ.

use maud::{Markup, PreEscaped, html};
use rehearsal_sim::record::{Record, Row};

use super::{Replay, SCRIPT, STYLE, run};
use crate::format::{count, instant};
use crate::html::shell;
use crate::trace::sentence;

/// One of the two runs on a side-by-side page.
#[derive(Clone, Copy, Debug)]
pub struct Side<'a> {
    /// A label that distinguishes the run, such as `raft/leader-crash with bug vote-not-persisted`.
    pub name: &'a str,
    /// The run, with its trace.
    pub record: &'a Record,
}

/// Renders a self-contained page that replays two runs in sync. Both records need a trace.
pub fn side_by_side(a: Side<'_>, b: Side<'_>) -> String {
    let position = first_difference(a.record, b.record);
    let title = format!("{} | {}", a.name, b.name);
    let body = html! {
        main {
            header class="pair" {
                h1 class=[(title.chars().count() > 70).then_some("long")] { (a.record.head.title) }
                (difference(a, b, position))
            }
            section id="replay" class="two" {
                @for (label, side) in [("A", a), ("B", b)] {
                    div class="side" {
                        h2 { (label) " " span { (side.name) } }
                        (run(side.record, &Replay::of(side.record), position))
                    }
                }
            }
        }
        script { (PreEscaped(SCRIPT)) }
    };
    shell(&title, &a.record.head.version, STYLE, &body)
}

/// Returns the position of the first row that differs, or `None` if the traces are identical.
fn first_difference(a: &Record, b: &Record) -> Option<usize> {
    let same = |(a, b): &(Row<'_>, Row<'_>)| {
        (a.at_ns, a.kind, a.node, a.peer) == (b.at_ns, b.kind, b.node, b.peer)
            && a.text() == b.text()
            && a.address() == b.address()
    };
    let position = a.trace.rows().zip(b.trace.rows()).take_while(same).count();
    (position < a.trace.len().max(b.trace.len())).then_some(position)
}

fn difference(a: Side<'_>, b: Side<'_>, position: Option<usize>) -> Markup {
    let Some(position) = position else {
        return html! { p class="note" { "The two traces are identical." } };
    };
    let describe = |side: Side<'_>| match side.record.trace.rows().nth(position) {
        Some(row) => format!("{} {}", instant(row.at_ns), sentence(side.record, &row)),
        None => "the trace ends".to_owned(),
    };
    html! {
        p class="note" {
            @if position == 0 { "The traces differ from the first event." } @else {
                "The first " (count(position as u64)) " trace events are identical."
            }
            br; strong { "Then in A: " } (describe(a))
            br; strong { "Then in B: " } (describe(b))
        }
    }
}
