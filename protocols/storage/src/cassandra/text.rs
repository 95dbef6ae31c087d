//! The text of messages and values in traces and the replay.

use std::fmt;

use rehearsal_protocols_common::gossiper;
use rehearsal_sim::protocol::Kinds;
use rehearsal_sim::service::Outcome;

use super::message::{Message, Refusal};
use super::row::{Cell, Row};
use super::service::{Key, Table};

/// Timestamps are shown modulo 1,000 s, which leaves the time since the start of a short run.
/// Smaller numbers are versions of counter shards.
const TIMESTAMP_PERIOD: u64 = 1_000_000_000;

/// A row as a client would read it.
pub(super) fn value(key: Key, row: &Row) -> String {
    match (key.table(), row.value(key.table())) {
        (Table::Registers, 0) => "deleted".to_owned(),
        (table, state) => format!("{:?}", table.reply(state)),
    }
}

fn write_cell(cell: &Cell, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    if cell.is_tombstone() { f.write_str("tombstone") } else { write!(f, "{}", cell.value) }?;
    if cell.timestamp < TIMESTAMP_PERIOD {
        return write!(f, " | version {}", cell.timestamp);
    }
    let micros = cell.timestamp % TIMESTAMP_PERIOD;
    let seconds = format!("{}.{:06}", micros / 1_000_000, micros % 1_000_000);
    write!(f, " | timestamp {}", seconds.trim_end_matches('0').trim_end_matches('.'))
}

fn write_row(row: &Row, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match row.cells() {
        [] => f.write_str("empty"),
        [cell] => write_cell(cell, f),
        cells => write!(f, "{} cells", cells.len()),
    }
}

pub(super) fn write_message(message: &Message, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    f.write_str(Message::KINDS[message.kind()])?;
    match message {
        Message::Gossip(gossip) => write!(f, " {}", gossiper::Message::KINDS[gossip.kind()]),
        Message::NodeUp(node) => write!(f, " {node:?}"),
        Message::Query { operation, .. } => write!(f, " {operation:?}"),
        Message::Result { outcome: Outcome::Ok(reply), .. } => write!(f, " {reply:?}"),
        Message::Result { outcome: Outcome::Failed, .. } => f.write_str(" failed"),
        Message::Result { outcome: Outcome::Unknown, .. } => f.write_str(" outcome unknown"),
        Message::Refused { cause: Refusal::Unavailable, .. } => f.write_str(" too few replicas"),
        Message::Refused { cause: Refusal::Overloaded, .. } => f.write_str(" overloaded"),
        Message::Write { key, row, commit, .. } => {
            write!(f, " {key:?} = ")?;
            write_row(row, f)?;
            commit.map_or(Ok(()), |ballot| write!(f, ", commits ballot {ballot:?}"))
        }
        Message::Read { key, .. } => write!(f, " {key:?}"),
        Message::ReadResponse { row, .. } => {
            f.write_str(if matches!(row, Row::One(_)) { " value " } else { " " })?;
            write_row(row, f)
        }
        Message::Prepare { key, ballot, .. } => write!(f, " {key:?}, ballot {ballot:?}"),
        Message::Promise { accepted, committed, .. } => {
            [("accepted", accepted), ("committed", committed)].into_iter().try_for_each(
                |(name, proposal)| match proposal {
                    Some((ballot, cell)) => write!(f, " {name} {} in {ballot:?}", cell.value),
                    None => Ok(()),
                },
            )
        }
        Message::Propose { key, ballot, cell, .. } => {
            write!(f, " {key:?} = {}, ballot {ballot:?}", cell.value)
        }
        Message::Reject { promised, .. } => write!(f, " promised {promised:?}"),
        Message::Hints { rows, .. }
        | Message::RepairSync { rows, .. }
        | Message::RepairRows { rows, .. } => match &rows[..] {
            [(key, row)] => {
                write!(f, " {key:?} = ")?;
                write_row(row, f)
            }
            rows => write!(f, " {} rows", rows.len()),
        },
        Message::Handover(records) => write!(f, " {} records", records.len()),
        _ => Ok(()),
    }
}
