//! Formats a trace as text that is 120 characters wide.
//!
//! Each node gets its own column if they all fit. With more nodes, each gets a narrow lane for a
//! marker, and the text follows the lanes. With still more, each line starts with the node's name.

use std::fmt::Write as _;

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::record::{Record, Row, RowKind};
use rehearsal_sim::time::SimTime;

use super::{Selection, contents, message, name, one_line};

/// The width of a line.
const WIDTH: usize = 120;
/// The width of the time column, including its trailing spaces.
const TIME_WIDTH: usize = 14;
/// The minimum readable width of a node's column.
const MIN_COLUMN_WIDTH: usize = 20;
/// The maximum width of a node's column.
const MAX_COLUMN_WIDTH: usize = 44;
/// The maximum total width of the lanes.
const MAX_LANES_WIDTH: usize = 60;

/// The way in which a line identifies its node.
enum Layout {
    /// Each node has a column of this width.
    Columns(usize),
    /// Each node has a lane for a marker. These are the lanes' widths.
    Lanes(Vec<usize>),
    /// Each line has the node's name, padded to this width.
    Names(usize),
}

/// Formats trace rows as lines of 120 characters, with a column per node if they fit.
pub struct Columns<'a> {
    record: &'a Record,
    nodes: Vec<u32>,
    layout: Layout,
}

impl<'a> Columns<'a> {
    /// Creates a formatter with columns for `nodes`, in the given order.
    pub fn new(record: &'a Record, nodes: Vec<u32>) -> Columns<'a> {
        let layout = Layout::of(record, &nodes);
        Columns { record, nodes, layout }
    }

    /// Returns the header line.
    pub fn head(&self) -> String {
        self.layout.head(self.record, &self.nodes).trim_end().to_owned()
    }

    /// Formats one row.
    pub fn line(&self, row: &Row<'_>) -> String {
        let line = match row.kind {
            RowKind::Fault | RowKind::Violation => rule(self.record, row),
            _ if row.node.is_none() => rule(self.record, row),
            _ => self.layout.line(self.record, &self.nodes, row),
        };
        line.trim_end().to_owned()
    }
}

pub(super) fn write(record: &Record, selection: &Selection) -> String {
    let mut nodes: Vec<u32> = selection.rows(record).filter_map(|row| row.node).collect();
    nodes.compact_sort_by(Ord::cmp);
    nodes.dedup();
    let columns = Columns::new(record, nodes);
    let mut out = columns.head() + "\n";
    for row in selection.rows(record) {
        out += &columns.line(&row);
        out.push('\n');
    }
    out
}

impl Layout {
    fn of(record: &Record, nodes: &[u32]) -> Layout {
        let column = (WIDTH - TIME_WIDTH) / nodes.len().max(1) - 1;
        let names = nodes.iter().map(|node| name(record, *node).chars().count());
        let lanes: Vec<usize> = names.clone().map(|length| length + 1).collect();
        if column >= MIN_COLUMN_WIDTH {
            Layout::Columns(column.min(MAX_COLUMN_WIDTH))
        } else if lanes.iter().sum::<usize>() <= MAX_LANES_WIDTH {
            Layout::Lanes(lanes)
        } else {
            Layout::Names(names.max().unwrap_or(0).min(MIN_COLUMN_WIDTH))
        }
    }

    fn head(&self, record: &Record, nodes: &[u32]) -> String {
        let mut head = format!("{:>12}  ", "time");
        for (place, node) in nodes.iter().enumerate() {
            let name = one_line(name(record, *node));
            match self {
                Layout::Columns(width) => write!(head, "{:<width$} ", shorten(&name, *width)),
                Layout::Lanes(widths) => write!(head, "{name:<0$}", widths[place]),
                Layout::Names(width) if place == 0 => write!(head, "{:<width$}", "node"),
                Layout::Names(_) => Ok(()),
            }
            .expect("writing to a String cannot fail");
        }
        head
    }

    fn line(&self, record: &Record, nodes: &[u32], row: &Row<'_>) -> String {
        let mut line = format!("{:>12}  ", SimTime(row.at_ns).to_string());
        let description = row_text(record, row);
        let here = |node: &u32| row.node == Some(*node);
        match self {
            Layout::Columns(width) => {
                let place = nodes.iter().position(here).unwrap_or(0);
                let text = shorten(&description, *width);
                write!(line, "{:1$}{text}", "", place * (width + 1))
            }
            Layout::Lanes(widths) => {
                for (node, width) in nodes.iter().zip(widths) {
                    let mark = if here(node) { mark(row.kind) } else { '·' };
                    write!(line, "{mark:<width$}").expect("writing to a String cannot fail");
                }
                let left = WIDTH - TIME_WIDTH - widths.iter().sum::<usize>();
                write!(line, "{}", shorten(&description, left))
            }
            Layout::Names(width) => {
                let name = row.node.map_or("?", |node| name(record, node));
                let name = shorten(&one_line(name), *width);
                write!(
                    line,
                    "{name:<width$} {}",
                    shorten(&description, WIDTH - TIME_WIDTH - width - 1)
                )
            }
        }
        .expect("writing to a String cannot fail");
        line
    }
}

/// Returns the marker that a row puts in its node's lane.
fn mark(kind: RowKind) -> char {
    match kind {
        RowKind::Send => '>',
        RowKind::Deliver => '<',
        RowKind::Drop => 'x',
        RowKind::Duplicate => '2',
        RowKind::Refused => 'r',
        RowKind::Note => '*',
        RowKind::View => '=',
        RowKind::Timer => 't',
        RowKind::Call => '?',
        RowKind::Reply => '!',
        RowKind::Sync => 'd',
        RowKind::Boot => '^',
        RowKind::SelfMessage => '@',
        RowKind::Fault | RowKind::Violation => '#',
    }
}

/// Returns a row's text, without its time and node.
fn row_text(record: &Record, row: &Row<'_>) -> String {
    let peer = || row.peer.map_or("?", |node| name(record, node));
    let text = row.display();
    let description = match row.kind {
        // Only the send shows a message's payload. Later rows identify the message by kind and
        // number.
        RowKind::Send => format!(">{} {} {}", peer(), message(row), contents(row)),
        RowKind::Deliver => format!("<{} {}", peer(), message(row)),
        RowKind::Drop => format!("x{} {} {text}", peer(), message(row)),
        RowKind::Duplicate => format!("2{} {} {text}", peer(), message(row)),
        RowKind::Refused => format!("r{} {} {text}", peer(), message(row)),
        RowKind::Note => format!("* {text}"),
        RowKind::View => format!("= {text}"),
        RowKind::SelfMessage => format!("@ {text}"),
        _ => text.into_owned(),
    };
    one_line(&record.labelled(&description))
}

/// Formats a fault, a violation or a row without a node as a horizontal rule across all columns.
fn rule(record: &Record, row: &Row<'_>) -> String {
    let place = row.node.map_or(String::new(), |node| format!(" {}", name(record, node)));
    let line = format!(
        "{:>12} ── {}:{place} {} ",
        SimTime(row.at_ns).to_string(),
        row.kind.name(),
        record.labelled(&row.display())
    );
    let line = shorten(&one_line(&line), WIDTH);
    let rest = WIDTH.saturating_sub(line.chars().count());
    line + &"─".repeat(rest)
}

/// Truncates a text to `max` characters, ending in an ellipsis if any were removed.
fn shorten(text: &str, max: usize) -> String {
    if text.chars().count() <= max {
        return text.to_owned();
    }
    text.chars().take(max.saturating_sub(1)).chain(['…']).collect()
}
